/*
 * access/encoded/column_int.h: the format of an encoded column (COLUMNS.md), and what its writer and readers share. A
 * *frame* is a frame-of-reference encoding.
 *
 * Terms
 *   stored row  a row that has a value in the encoding: every row, or under NULLS_OMITTED every row that is not NULL
 *   list        the values: one for each stored row, or the entries of a dictionary
 *   code        with a dictionary, a stored row's index in the list; in a frame, a value's distance from the base
 *               in steps
 */
#ifndef RDB_ACCESS_ENCODED_COLUMN_INT_H
#define RDB_ACCESS_ENCODED_COLUMN_INT_H

#include "access/encoded/column.h"
#include "access/encoded/packed.h"
#include "access/encoded/symbol.h"

STATIC_ASSERT((int)PACKED_SLACK <= (int)COLUMN_SLACK, "the kernels stay within the slack");

/* The numbers of both enums are stored on disk. */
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

/* Returns the number of 64-bit words that hold `n_bits` bits. */
static inline uint32_t bitmap_words(uint32_t n_bits)
{
    return (n_bits + 63) / 64;
}

/* Returns whether bit `i` is set. */
static inline bool bitmap_has(const uint64_t *words, size_t i)
{
    return (words[i / 64] >> (i % 64) & 1) != 0;
}

/* Sets bit `i`. */
static inline void bitmap_add(uint64_t *words, size_t i)
{
    words[i / 64] |= UINT64_C(1) << (i % 64);
}

/* Returns the number of set bits. It reads whole words, so no bit may be set from `n_bits` on. */
uint32_t bitmap_count(const uint64_t *words, uint32_t n_bits);

/* Sets the first `n_bits` bits, and clears the rest of the last word. */
void bitmap_fill(uint64_t *out, uint32_t n_bits);

/* Inverts the first `n_bits` bits, and clears the rest of the last word. */
void bitmap_invert(uint64_t *io_words, uint32_t n_bits);

/* Copies `n_bits` bits of a stored bitmap, from bit `first` on, to the start of `out`. It loads a word beyond them. */
void bitmap_slice(const uint8_t *bitmap, uint32_t first, uint32_t n_bits, uint64_t *out);

/* Gathers the bits of `words` that `mask` selects into consecutive bits of `out`, as the PEXT instruction does. */
void bitmap_extract(const uint64_t *words, const uint64_t *mask, uint32_t n_bits, uint64_t *out);

/*
 * Scatters consecutive bits of `dense` to the positions of the set bits of `mask`, as the PDEP instruction does. The
 * other bits of `out` are cleared.
 */
void bitmap_deposit(const uint64_t *dense, const uint64_t *mask, uint32_t n_bits, uint64_t *out);

/*
 * Writes to `out` the position of each set bit plus `first`, in ascending order. It may write up to PACKED_SPARE
 * further numbers.
 */
void bitmap_places(const uint64_t *words, uint32_t n_bits, uint32_t first, uint32_t *out);

/* ---- writing ---- */

/* Returns whether the value of `row` is NULL. */
static inline bool column_is_null(const ColumnValues *values, uint32_t row)
{
    return values->nulls != NULL && bitmap_has(values->nulls, row);
}

/* Returns the bytes of a string value, without copying them. */
static inline Str column_string(const HeapValue *value)
{
    return (Str){heap_view_ptr(&value->view), value->view.len};
}

/* Returns a value of at most 8 bytes as a sign-extended integer. */
static inline int64_t column_signed(const void *value, unsigned value_bytes)
{
    switch (value_bytes) {
    case 1: return *(const int8_t *)value;
    case 2: return (int16_t)load_u16(value);
    case 4: return (int32_t)load_u32(value);
    default: return (int64_t)load_u64(value);
    }
}

/*
 * The distinct values of a column, and a code for each row. Values of up to 8 bytes are sorted; wider ones are in the
 * order of their first rows. A NULL has the code of an arbitrary entry.
 */
typedef struct ColumnDictionary {
    ColumnValues entries; /* n is 0 if there are too many */
    const uint64_t *codes;
} ColumnDictionary;

/*
 * Builds the dictionary of `values` in `arena`. At least one value must not be NULL. If there are more than
 * `entries_max` distinct values, out->entries.n is 0. Fails only with ST_OUT_OF_MEMORY.
 */
STATUS column_dictionary_build(Ctx *cx, Arena *arena, const ColumnValues *values, uint32_t entries_max,
                               ColumnDictionary *out);

/*
 * Computes the summary (bounds and counts) of a column of `n_rows` rows, of which `n_nulls` are NULL. `values` must
 * have each value of the other rows at least once.
 */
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

/*
 * Validates the head of an encoding of `bytes` bytes and computes the offsets of its parts. Returns false if the head
 * is malformed or the parts do not add up to `bytes`. The part with the strings may have any size.
 */
MUST_CHECK bool column_layout(const ColumnHead *head, unsigned width, uint32_t n_rows, size_t bytes,
                              ColumnLayout *out_layout);

/* An opened encoding. The fields before `kernels` have been checked against the size of the encoding. */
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
    const void *entries;   /* the dictionary as an array; for strings, NULL until it is worth building */
    uint32_t rows_decoded; /* rows decoded while `entries` was NULL */
    uint32_t rank_word;    /* NULLS_OMITTED: before this word of `nulls` ... */
    uint32_t rank;         /* ... so many rows are stored */
};

/* A selection among at most HEAP_SLOTS_MAX consecutive rows, stored rows or values. */
typedef struct ColumnRows {
    uint32_t first;
    uint32_t n;
    const uint64_t *words; /* NULL: all */
    uint32_t n_selected;
} ColumnRows;

/*
 * Returns the ColumnRows for the bits of `words` (NULL: all) among `n` rows from `first` on. If all rows are selected,
 * the result's `words` is NULL.
 */
static inline ColumnRows column_rows(uint32_t first, uint32_t n, const uint64_t *words)
{
    const uint32_t n_selected = words == NULL ? n : bitmap_count(words, n);
    return (ColumnRows){first, n, n_selected == n ? NULL : words, n_selected};
}

/* Room for the codes of any ColumnRows. */
enum { COLUMN_CODES_ROOM = HEAP_SLOTS_MAX + PACKED_SPARE };

/* Reports a malformed encoded column in cx->err, and returns ST_CORRUPTED. */
Status column_corrupted(Ctx *cx);

/*
 * Translates the `n` rows from `first` on into a range of stored rows, for a column with NULLS_OMITTED. `present` marks
 * those of the rows that are not NULL. Fails with ST_CORRUPTED if the range exceeds the stored rows.
 */
STATUS column_stored_range(Ctx *cx, ColumnReader *reader, uint32_t first, uint32_t n, const uint64_t *present,
                           uint32_t *out_first, uint32_t *out_n);

/* Decodes the selected values of a LIST_FRAME densely into `out`, truncated or extended to `value_bytes` each. */
void column_frame_decode(const ColumnReader *reader, ColumnRows values, unsigned value_bytes, void *out);

/*
 * Reads bytes `from` to `to` - 1 of a part of the encoding, and up to COLUMN_SLACK bytes on either side, from the
 * source into their place in source->room. `part` points to the part's start in source->room.
 */
STATUS column_fetch(const ColumnSource *source, const uint8_t *part, size_t from, size_t to);

/* Reads from the source into source->room the bytes that `reader` needs to decode the `n` rows from `first` on. */
STATUS column_fetch_rows(Ctx *cx, const ColumnSource *source, ColumnReader *reader, uint32_t first, uint32_t n);

/* Selects values of a list of strings: `n` values from `first` on, or those that `indexes` names. */
typedef struct StringChoice {
    uint32_t first;
    uint32_t n;
    const uint32_t *indexes;
} StringChoice;

/*
 * Decodes the chosen strings into the views `out`. Compressed strings are expanded into `arena`. Fails with
 * ST_OUT_OF_MEMORY or ST_CORRUPTED, the latter also for an index beyond the list.
 */
STATUS column_strings_decode(Ctx *cx, const ColumnReader *reader, StringChoice choice, Arena *arena, HeapView *out);

/*
 * Evaluates `pred` on the chosen strings, and sets bit i of `out_words` if the i-th of them passes. Fails with
 * ST_OUT_OF_MEMORY or ST_CORRUPTED, the latter also for an index beyond the list.
 */
STATUS column_strings_test(Ctx *cx, const ColumnReader *reader, StringChoice choice, const HeapPredicate *pred,
                           uint64_t *out_words);

#endif
