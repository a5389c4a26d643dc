/*
 * access/encoded/column_int.h: the format of an encoded column (COLUMNS.md), and what its writer and its readers share.
 *
 * Terms
 *   stored row  a row that has a value in the encoding: every row, or under NULLS_OMITTED every row that is not NULL
 *   list        the values: one for each stored row, or the entries of a dictionary
 *   code        with a dictionary, a stored row's index in the list; in a frame, a value's distance from the base in steps
 */
#ifndef RDB_ACCESS_ENCODED_COLUMN_INT_H
#define RDB_ACCESS_ENCODED_COLUMN_INT_H

#include "access/encoded/column.h"
#include "access/encoded/packed.h"
#include "access/encoded/symbol.h"

STATIC_ASSERT((int)PACKED_SLACK <= (int)COLUMN_SLACK, "the kernels stay within the slack");

/* The numbers of both enums are stored. */
typedef enum NullForm { NULLS_NONE, NULLS_MARKED, NULLS_OMITTED, NULLS_ALL } NullForm;
typedef enum ListForm { LIST_PLAIN, LIST_FRAME, LIST_STRINGS, LIST_SYMBOLS } ListForm;

typedef struct ColumnHead {
    uint8_t width;     /* HeapWidth */
    uint8_t null_form; /* NullForm */
    uint8_t list_form; /* ListForm */
    uint8_t list_bits; /* of a frame's codes, or of the offsets of strings */
    uint8_t has_dictionary;
    uint8_t zero[3];
    uint32_t n_stored;
    uint32_t n_values; /* of the list */
} ColumnHead;
STATIC_ASSERT(sizeof(ColumnHead) == 16 && sizeof(CodeScale) == 16, "on-disk format");

/* String i begins at i * length_min plus its offset. Under LIST_SYMBOLS lengths count codes. */
typedef struct StringsHead {
    uint32_t length_min;
    uint32_t n_bytes;
} StringsHead;
STATIC_ASSERT(sizeof(StringsHead) == 8, "on-disk format");

/* ---- bitmaps ---- */

static inline uint32_t bitmap_words(uint32_t n_bits)
{
    return (n_bits + 63) / 64;
}
static inline bool bitmap_has(const uint64_t *words, size_t i)
{
    return (words[i / 64] >> (i % 64) & 1) != 0;
}
static inline void bitmap_add(uint64_t *words, size_t i)
{
    words[i / 64] |= UINT64_C(1) << (i % 64);
}
/* These three read and write whole words, which have no bits from n_bits on. */
uint32_t bitmap_count(const uint64_t *words, uint32_t n_bits);
void bitmap_fill(uint64_t *out, uint32_t n_bits);
void bitmap_invert(uint64_t *io_words, uint32_t n_bits);
/* Bits first to first + n_bits - 1 of a stored bitmap. Loads a word beyond them. */
void bitmap_slice(const uint8_t *bitmap, uint32_t first, uint32_t n_bits, uint64_t *out);
/* Bit k of `out` is the bit of `words` at the place of the k-th set bit of `mask`; and the reverse. */
void bitmap_extract(const uint64_t *words, const uint64_t *mask, uint32_t n_bits, uint64_t *out);
void bitmap_deposit(const uint64_t *dense, const uint64_t *mask, uint32_t n_bits, uint64_t *out);
/* `first` plus the place of each set bit. Writes up to PACKED_SPARE more. */
void bitmap_places(const uint64_t *words, uint32_t n_bits, uint32_t first, uint32_t *out);

/* ---- writing ---- */

static inline bool column_is_null(const ColumnValues *values, uint32_t row)
{
    return values->nulls != NULL && bitmap_has(values->nulls, row);
}

static inline Str column_string(const HeapValue *value)
{
    return (Str){heap_view_ptr(&value->view), value->view.len};
}

/* A value of at most 8 bytes, extended by its sign. */
static inline int64_t column_signed(const void *value, unsigned value_bytes)
{
    switch (value_bytes) {
    case 1: return *(const int8_t *)value;
    case 2: return (int16_t)load_u16(value);
    case 4: return (int32_t)load_u32(value);
    default: return (int64_t)load_u64(value);
    }
}

/* Distinct values: sorted up to 8 bytes, else in the order of their first rows. A NULL has some entry's code. */
typedef struct ColumnDictionary {
    ColumnValues entries; /* n is 0 if there are too many */
    const uint64_t *codes;
} ColumnDictionary;
/* At least one value is not NULL. ST_OUT_OF_MEMORY. */
STATUS column_dictionary_build(Ctx *cx, Arena *arena, const ColumnValues *values, uint32_t entries_max,
                               ColumnDictionary *out);

/* Of `n_rows` rows, `n_nulls` are NULL; `values` has each value of the others at least once. */
void column_summarize(const ColumnValues *values, uint32_t n_rows, uint32_t n_nulls, ColumnSummary *out);

/* ---- reading ---- */

/* The offsets of an encoding's parts. A part that it lacks is empty. */
typedef struct ColumnLayout {
    uint32_t nulls;
    uint32_t codes;
    uint32_t list; /* a CodeScale or a StringsHead */
    uint32_t packed;
    uint32_t symbols;
    uint32_t values; /* plain ones, or the bytes of strings */
} ColumnLayout;
/* False if the head is malformed, or its parts do not fill `bytes`. Strings may have any number of bytes. */
MUST_CHECK bool column_layout(const ColumnHead *head, unsigned width, uint32_t n_rows, size_t bytes,
                              ColumnLayout *out_layout);

/* Everything up to `kernels` has been checked against the size of the encoding. */
struct ColumnReader {
    ColumnHead head;
    uint32_t n_rows;
    unsigned value_bytes;
    const uint8_t *nulls;
    Packed codes;         /* of a dictionary */
    const uint8_t *bytes; /* of plain values or of strings */
    Packed packed;        /* a frame's codes, or the offsets of strings */
    CodeScale scale;
    StringsHead strings;
    const SymbolTable *symbols;

    const PackedKernels *kernels;
    Arena *arena;
    const void *entries;   /* of a dictionary as an array; for strings NULL until it pays */
    uint32_t rows_decoded; /* while it is NULL */
    uint32_t rank_word;    /* NULLS_OMITTED: before this word of `nulls` ... */
    uint32_t rank;         /* ... so many rows are stored */
};

/* Some of at most HEAP_SLOTS_MAX consecutive rows, stored rows or values. */
typedef struct ColumnRows {
    uint32_t first;
    uint32_t n;
    const uint64_t *words; /* NULL: all */
    uint32_t n_selected;
} ColumnRows;

static inline ColumnRows column_rows(uint32_t first, uint32_t n, const uint64_t *words)
{
    const uint32_t n_selected = words == NULL ? n : bitmap_count(words, n);
    return (ColumnRows){first, n, n_selected == n ? NULL : words, n_selected};
}

/* Room for the codes of any ColumnRows. */
enum { COLUMN_CODES_ROOM = HEAP_SLOTS_MAX + PACKED_SPARE };

Status column_corrupted(Ctx *cx);
/* NULLS_OMITTED: the stored rows among n from `first` on, of which `present` marks those that are not NULL. ST_CORRUPTED. */
STATUS column_stored_range(Ctx *cx, ColumnReader *reader, uint32_t first, uint32_t n, const uint64_t *present,
                           uint32_t *out_first, uint32_t *out_n);
/* The selected values of a LIST_FRAME, cut or extended to `value_bytes`. */
void column_frame_decode(const ColumnReader *reader, ColumnRows values, unsigned value_bytes, void *out);

/* column_part.c. Bytes from .. to - 1 of a part of the encoding, which lies in source->room. */
STATUS column_fetch(const ColumnSource *source, const uint8_t *part, size_t from, size_t to);
STATUS column_fetch_rows(Ctx *cx, const ColumnSource *source, ColumnReader *reader, uint32_t first, uint32_t n);

/* Values of a list of strings: n from `first` on, or those that `indexes` names. */
typedef struct StringChoice {
    uint32_t first;
    uint32_t n;
    const uint32_t *indexes;
} StringChoice;
/* Both: ST_CORRUPTED, also for an index beyond the list; ST_OUT_OF_MEMORY. */
STATUS column_strings_decode(Ctx *cx, const ColumnReader *reader, StringChoice choice, Arena *arena, HeapView *out);
/* Bit i of `out_words` says whether the i-th string chosen passes. */
STATUS column_strings_test(Ctx *cx, const ColumnReader *reader, StringChoice choice, const HeapPredicate *pred,
                           uint64_t *out_words);

#endif
