/*
 * access/encoded/column.h: the values of one column of a row group, encoded.
 *
 * Key idea: every encoding gives each row a code of a fixed number of bits, so any range of rows is decoded without the rows
 * before it, and a predicate is translated once into a test on codes. An encoding keeps every bit of every value.
 *
 * These functions work on plain memory. They know no pages and no latches.
 */
#ifndef RDB_ACCESS_ENCODED_COLUMN_H
#define RDB_ACCESS_ENCODED_COLUMN_H

#include "access/heap/heap.h"

enum {
    COLUMN_ROWS_MAX = 64 * HEAP_SLOTS_MAX,
    COLUMN_STRING_MAX = 16384, /* bytes of one value */
    COLUMN_SLACK = 64,         /* bytes that a reader may load, and ignore, beyond the end of an encoding */
};

/* ---- encoding ---- */

typedef struct ColumnValues {
    uint8_t width;         /* HeapWidth */
    uint32_t n;            /* 1..COLUMN_ROWS_MAX */
    const void *data;      /* n values, 16-byte aligned. Strings are HeapViews with pointers. A NULL's data are zero. */
    const uint64_t *nulls; /* a bit for each row, set = NULL; may be NULL */
} ColumnValues;

/* Bounds of a column's values, stored apart from its encoding. Has no padding and no pointers. */
typedef struct ColumnSummary {
    uint8_t bytes[40];
} ColumnSummary;

/* Chooses an encoding. The same values always give the same bytes. They and all scratch memory come from `arena`. ST_OUT_OF_MEMORY. */
STATUS column_encode(Ctx *cx, Arena *arena, const ColumnValues *values, Str *out_bytes, ColumnSummary *out_summary);

typedef enum ColumnVerdict { COLUMN_NONE_PASS, COLUMN_SOME_PASS, COLUMN_ALL_PASS } ColumnVerdict;
/* What the bounds tell about a predicate; COLUMN_SOME_PASS if nothing. pred->column is not looked at. */
ColumnVerdict column_summary_test(const ColumnSummary *summary, unsigned width, const HeapPredicate *pred);
/* The least and the greatest value as signed integers, of a width up to 8 bytes. False: all are NULL. */
bool column_summary_range(const ColumnSummary *summary, int64_t *out_min, int64_t *out_max);

/* ---- reading ---- */

typedef struct ColumnReader ColumnReader;

/*
 * `bytes` is 8-byte aligned, is followed by COLUMN_SLACK readable bytes, and outlives the reader and the strings that it gives.
 * Opening takes constant time; what many rows share, such as the views of a dictionary, is made in `arena` when it first pays.
 * No bytes make a reader leave its memory: they give ST_CORRUPTED, here or later, or some values.
 */
STATUS column_open(Ctx *cx, Arena *arena, Str bytes, unsigned width, uint32_t n_rows, ColumnReader **out_reader);

/* An encoding that lies elsewhere. */
typedef struct ColumnSource {
    Status (*read)(void *arg, uint32_t offset, uint32_t len, uint8_t *out_bytes);
    void *arg;
    uint32_t bytes;
    uint8_t *room; /* as `bytes` of column_open, but nothing need be in it */
} ColumnSource;
/* A reader for one column_decode of the n rows from `first` on. It reads only the bytes that those need. Also the statuses of `read`. */
STATUS column_open_rows(Ctx *cx, Arena *arena, const ColumnSource *source, unsigned width, uint32_t n_rows,
                        uint32_t first, uint32_t n, ColumnReader **out_reader);

/* One row's value. It needs no source->room. A string is in `arena`. Statuses as above. */
STATUS column_read_value(Ctx *cx, Arena *arena, const ColumnSource *source, unsigned width, uint32_t n_rows,
                         uint32_t row, HeapValue *out_value);

/*
 * The bytes that column_read_value may read, but for the entry of a large dictionary. Returns the number of spans. None
 * of them moves backwards as the row grows. The encoding comes from column_encode, and has a value that is not NULL.
 */
typedef struct ColumnSpan {
    uint32_t from, to;
} ColumnSpan;
enum { COLUMN_SPANS_MAX = 5 };
unsigned column_value_spans(Str encoding, uint32_t n_rows, uint32_t row, ColumnSpan out_spans[COLUMN_SPANS_MAX]);

/* A predicate in terms of one reader's codes. Lives in the reader's arena, and keeps `pred` by pointer. */
typedef struct ColumnTest ColumnTest;
STATUS column_test_new(Ctx *cx, ColumnReader *reader, const HeapPredicate *pred, ColumnTest **out_test);

/*
 * Bit i of a selection stands for row first + i, with i < n <= HEAP_SLOTS_MAX. It has (n + 63) / 64 words, and no bits from n on.
 * Clears the bits of the rows that fail, exactly as heap_value_may_pass decides.
 */
STATUS column_filter(Ctx *cx, ColumnTest *test, uint32_t first, uint32_t n, HeapSelection *io_selection);

/*
 * Decodes the selected rows, or all n if `selection` is NULL, densely into out->data. That is aligned to the width only, and
 * nothing is written beyond its HEAP_SLOTS_MAX values, or beyond n values when `selection` is NULL. Sets out->nulls (whole words,
 * zero beyond the rows), any_null and constant as heap_copy does. Strings point into the encoding, the reader's arena or `strings`.
 */
STATUS column_decode(Ctx *cx, ColumnReader *reader, uint32_t first, uint32_t n, const HeapSelection *selection,
                     Arena *strings, HeapColumnOut *out);

#endif
