/*
 * access/encoded/column.h: lightweight compression of one column of a row group, and reading and filtering of the
 * encoded values.
 *
 * Every encoding gives each row a code of a fixed number of bits. So any range of rows is decoded without the rows
 * before it, and a predicate is translated once into a test on codes. All encodings are lossless.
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

/* The bounds of a column's values (a zone map), stored apart from its encoding. It has no padding and no pointers. */
typedef struct ColumnSummary {
    uint8_t bytes[40];
} ColumnSummary;

/*
 * Chooses an encoding for the values, encodes them into *out_bytes, and computes their summary. The same values always
 * give the same bytes. The result and all scratch memory come from `arena`. Fails only with ST_OUT_OF_MEMORY.
 */
STATUS column_encode(Ctx *cx, Arena *arena, const ColumnValues *values, Str *out_bytes, ColumnSummary *out_summary);

typedef enum ColumnVerdict { COLUMN_NONE_PASS, COLUMN_SOME_PASS, COLUMN_ALL_PASS } ColumnVerdict;

/*
 * Returns whether the summary proves that no row, or that every row, passes `pred`. If it proves neither, the result is
 * COLUMN_SOME_PASS. pred->column is ignored.
 */
ColumnVerdict column_summary_test(const ColumnSummary *summary, unsigned width, const HeapPredicate *pred);

/*
 * Stores the least and the greatest value of a column of up to 8 bytes, as signed integers. Returns false if all values
 * are NULL.
 */
bool column_summary_range(const ColumnSummary *summary, int64_t *out_min, int64_t *out_max);

/* ---- reading ---- */

typedef struct ColumnReader ColumnReader;

/*
 * Creates a reader, in `arena`, for an encoded column that is in memory. `bytes` must be 8-byte aligned, be followed by
 * COLUMN_SLACK readable bytes, and outlive the reader and the strings that it returns.
 *
 * Opening takes constant time. What many rows share, such as the views of a dictionary, is built in `arena` once that
 * is worthwhile. Corrupted bytes never cause an access out of bounds: they give ST_CORRUPTED, here or later, or
 * arbitrary values.
 */
STATUS column_open(Ctx *cx, Arena *arena, Str bytes, unsigned width, uint32_t n_rows, ColumnReader **out_reader);

/* An encoded column that is not in memory. `read` fetches parts of its `bytes` bytes on demand. */
typedef struct ColumnSource {
    Status (*read)(void *arg, uint32_t offset, uint32_t len, uint8_t *out_bytes);
    void *arg;
    uint32_t bytes;
    uint8_t *room; /* a buffer like `bytes` of column_open; it need not be initialized */
} ColumnSource;

/*
 * Creates a reader that serves one column_decode of the `n` rows from `first` on, and reads only the bytes that those
 * rows need from `source`. Fails as column_open or source->read does.
 */
STATUS column_open_rows(Ctx *cx, Arena *arena, const ColumnSource *source, unsigned width, uint32_t n_rows,
                        uint32_t first, uint32_t n, ColumnReader **out_reader);

/*
 * Reads the value of one row from `source`, without a reader and without source->room. A string is allocated in
 * `arena`. Fails as column_open or source->read does.
 */
STATUS column_read_value(Ctx *cx, Arena *arena, const ColumnSource *source, unsigned width, uint32_t n_rows,
                         uint32_t row, HeapValue *out_value);

/* A range of bytes of an encoding, from `from` to `to` - 1. */
typedef struct ColumnSpan {
    uint32_t from, to;
} ColumnSpan;
enum { COLUMN_SPANS_MAX = 5 };

/*
 * Lists the byte ranges that column_read_value may read for `row`, except for the entry of a large dictionary, and
 * returns their number. No range moves backwards as `row` grows. The encoding must come from column_encode and have a
 * value that is not NULL.
 */
unsigned column_value_spans(Str encoding, uint32_t n_rows, uint32_t row, ColumnSpan out_spans[COLUMN_SPANS_MAX]);

/* A predicate in terms of one reader's codes. */
typedef struct ColumnTest ColumnTest;

/*
 * Translates `pred` into a test on the reader's codes, for column_filter. The test is allocated in the reader's arena,
 * and keeps a pointer to `pred`.
 */
STATUS column_test_new(Ctx *cx, ColumnReader *reader, const HeapPredicate *pred, ColumnTest **out_test);

/*
 * Clears in the selection the bits of the rows that fail the test, exactly as heap_value_may_pass decides. Bit i of a
 * selection stands for row first + i, with i < n <= HEAP_SLOTS_MAX. A selection has (n + 63) / 64 words, and no bit is
 * set from n on.
 */
STATUS column_filter(Ctx *cx, ColumnTest *test, uint32_t first, uint32_t n, HeapSelection *io_selection);

/*
 * Decodes the selected ones of the `n` rows from `first` on, or all of them if `selection` is NULL, densely into
 * out->data. That array need only be aligned to the width. Nothing is written beyond its HEAP_SLOTS_MAX values, or
 * beyond n values when `selection` is NULL. Sets out->nulls (whole words, zero beyond the rows), any_null and constant
 * as heap_copy does. Strings point into the encoding, the reader's arena or `strings`.
 */
STATUS column_decode(Ctx *cx, ColumnReader *reader, uint32_t first, uint32_t n, const HeapSelection *selection,
                     Arena *strings, HeapColumnOut *out);

#endif
