/*
 * access/sparse/page_plan.h: choosing which columns of a table page are sparse, how many slots it has, and how much
 * free space (*headroom*) inserts leave for updates. README.md has the rules. All of it is estimated, and a wrong
 * estimate costs only space.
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

/* Adds the last rows of a latched page to the sample, until the sample has SAMPLE_ROWS rows. */
void row_sample_add_page(RowSample *sample, const HeapPage *p);

typedef struct PagePlan {
    unsigned capacity;
    bool has_tuples;
    uint64_t sparse[HEAP_COLUMNS_MAX / 64]; /* for heap_insert_use_tuples */
} PagePlan;

/*
 * Chooses the capacity and the sparse columns of a new page for the `n` > 0 rows and those that will follow. It adds
 * the rows to the sample first. The plan guarantees that the first row fits the page.
 */
void page_plan_new(HeapTable *t, const HeapLayout *l, const HeapValue *const *rows, uint32_t n, RowSample *sample,
                   PagePlan *out_plan);

/* Returns the bytes that a page keeps free for later updates of each row like this one (HeapInsert.headroom). */
uint32_t page_plan_headroom(const HeapTable *t, const HeapLayout *l, const HeapValue *row, bool has_tuples);

/*
 * Returns the bytes that the latched page keeps free for later updates of all the rows that it has. The result may be
 * an overestimate, but only while it is at most half of the page's free bytes.
 */
uint32_t page_plan_held(const HeapTable *t, const HeapPage *p);

/*
 * Returns a new capacity (number of slots) at which the page would take the row that it has refused, and enough others.
 * Returns 0 if there is none. `refused` is the insert, which has placed no row.
 */
unsigned page_plan_resize(const HeapPage *p, const HeapInsert *refused);

/*
 * Returns a lower capacity, without most of the slots that were never used, for a page on which an update has found no
 * room. Returns 0 if there are few such slots.
 */
unsigned page_plan_shrink(const HeapPage *p);

/*
 * Records that the latched page had no room for this update of `slot`. If the update replaces NULLs with values, later
 * rows with NULL in those columns get more headroom.
 */
void page_plan_note_growth(HeapTable *t, const HeapPage *p, unsigned slot, const uint16_t *columns,
                           const HeapValue *values, unsigned n);

#endif
