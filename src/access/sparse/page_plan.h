/*
 * access/sparse/page_plan.h: which columns of a table page are sparse, how many slots it has, and how much of it inserts
 * leave to updates. README.md has the rules. All of it is estimated, and a wrong estimate costs only room.
 */
#ifndef RDB_ACCESS_SPARSE_PAGE_PLAN_H
#define RDB_ACCESS_SPARSE_PAGE_PLAN_H

#include "access/heap/heap.h"

enum { SAMPLE_ROWS = 16 };

/* Sums over some recent rows of a table. To begin, set n_rows to 0. */
typedef struct RowSample {
    uint32_t n_rows;
    uint32_t string_bytes;      /* of all strings, with their lengths */
    uint32_t out_of_line_bytes; /* of those that a view does not hold */
    bool has_long_value;
    uint8_t n_values[HEAP_COLUMNS_MAX]; /* rows in which the column is not NULL */
} RowSample;

/* Adds the last rows of a latched page, up to SAMPLE_ROWS in all. */
void row_sample_add_page(RowSample *sample, const HeapPage *p);

typedef struct PagePlan {
    unsigned capacity;
    bool has_tuples;
    uint64_t sparse[HEAP_COLUMNS_MAX / 64]; /* for heap_insert_use_tuples */
} PagePlan;

/* Plans a new page for n rows and those that follow. It adds them to the sample. The first of them fits the page. */
void page_plan_new(HeapTable *t, const HeapLayout *l, const HeapValue *const *rows, uint32_t n, RowSample *sample,
                   PagePlan *out_plan);

/* Bytes that a page keeps free for each row like this one: HeapInsert.headroom. */
uint32_t page_plan_headroom(const HeapTable *t, const HeapLayout *l, const HeapValue *row, bool has_tuples);
/* The same for all rows that the latched page has. It may be too high while half of the free bytes remain. */
uint32_t page_plan_held(const HeapTable *t, const HeapPage *p);

/* `refused` has taken no row. Returns a capacity at which the page takes it and enough others, or 0. */
unsigned page_plan_resize(const HeapPage *p, const HeapInsert *refused);
/* An update has found no room. Returns a capacity without most of the slots that were never used, or 0 if they are few. */
unsigned page_plan_shrink(const HeapPage *p);

/* The latched page had no room for this update. If that filled NULLs, later rows with those NULLs get more headroom. */
void page_plan_note_growth(HeapTable *t, const HeapPage *p, unsigned slot, const uint16_t *columns,
                           const HeapValue *values, unsigned n);

#endif
