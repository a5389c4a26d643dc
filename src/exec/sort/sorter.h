/*
 * exec/sort/sorter.h: rows in the order of their keys. Private.
 *
 * Key idea: a row's keys become one number of 96 bits, and bytes behind it where they do not fit. So most comparisons are of integers
 * that lie side by side, whatever the types are, and sorting moves 16 bytes a row:
 *
 *   bits 127..32  packed keys (fixed types, a null bit before each), then the first bytes of the others' memcmp keys
 *   bits  31..0   number of the row, which makes all entries different and equal rows stay in the order they came
 *
 * Past the memory given, what has been collected is sorted and written as a run; in the end the runs are merged.
 */
#ifndef RDB_EXEC_SORTER_H
#define RDB_EXEC_SORTER_H

#include "exec/collect.h"

typedef UInt128 SortEntry;

typedef struct SorterKey {
    ValueType type;
    bool descending;
    bool nulls_first;
    bool never_null;
} SorterKey;

typedef struct SorterRun {
    RowStore *rows; /* the sorter's columns, rest (unless all keys are packed), the entry without the row's number */
    RowReader reader;
    const Chunk *page; /* NULL: at its end */
    uint32_t row;      /* of the page: the next one */
} SorterRun;

typedef struct Sorter {
    Op *op;
    Budget budget; /* what is collected */
    size_t memory_bytes;
    const SorterKey *keys;
    uint32_t n_keys;
    uint32_t n_packed;     /* so many keys are packed, */
    uint32_t packed_bits;  /* into so many bits */
    uint32_t prefix_bytes; /* then come so many of the others' */
    uint32_t n_columns;    /* the caller's; one more if there are unpacked keys: their other bytes */
    bool has_rest;
    uint32_t number_bytes; /* of the unpacked keys, if all of them are numbers; otherwise 0 */
    const ValueType *run_types;
    bool unique;  /* of rows with equal keys the first one only */
    uint64_t top; /* no more rows than this are wanted */

    Tuples rows;
    SortEntry *entries;
    uint32_t n_entries;
    uint32_t entries_max;
    bool has_bound; /* `top` rows are known that come before all later rows whose keys are not less than these: */
    SortEntry bound;
    StrView bound_rest;
    StrBuf bound_text; /* holds bound_rest, unless that is another sorter's */

    /* Of one batch, as long as a vector: */
    SortEntry *batch;
    SortEntry *one_key; /* scratch of sort_key.c */
    uint16_t *sel;
    uint32_t *numbers;
    Vector rest;
    StrBuf text;
    const Vector **columns;

    SorterRun *runs;
    uint32_t n_runs;
    uint32_t runs_max;

    /* Reading: */
    Chunk *chunk; /* columns as of a run */
    Chunk out;    /* the caller's view of it */
    uint64_t given;
    uint32_t at;    /* without runs: next entry */
    uint32_t *heap; /* of runs, by their next rows */
    uint32_t n_heap;
    uint32_t heap_max;
    const Vector **sources; /* [vector_size] of the column being copied */
    uint32_t *from_run;     /* [vector_size] */
    bool has_last;
    SortEntry last; /* `unique`: the last one given */
    StrBuf last_rest;
} Sorter;

/* For `open` of an operator; `keys` and `types` live as long as the execution. */
STATUS sorter_open(Sorter *s, Op *op, const ValueType *types, uint32_t n_columns, const SorterKey *keys,
                   uint32_t n_keys, size_t memory_bytes);
void sorter_clear(Sorter *s); /* no rows and no memory; ready for others */
void sorter_end(Sorter *s);   /* also after a failed open, or none */
STATUS sorter_add(Sorter *s, const Vector *const *columns, const Vector *const *keys, const uint16_t *sel, uint32_t n);
/* The rows of the selection that are not beyond the bound of `other`, a sorter with the same keys. They are in s->sel. */
STATUS sorter_within_bound(Sorter *s, const Sorter *other, const Vector *const *keys, const uint16_t *sel, uint32_t *io_n);
/* All rows have been added: sorter_read gives them. */
STATUS sorter_finish(Sorter *s);
STATUS sorter_read(Sorter *s, Chunk **out_chunk); /* valid until the next call; NULL at the end */

/* ---- between the files of the sorter ---- */

/* sorter.c */
/* The next of the collected rows, in order, to s->chunk, their entries to s->batch; 0 = no more (or s->last_rest failed). */
uint32_t sort_next_collected(Sorter *s);
void sort_forget_rows(Sorter *s);
/* `unique`: is this another key than the last one for which this was true? */
bool sort_is_new(Sorter *s, SortEntry e, const StrView *rest);

/* sort_key.c: how the keys lie in an entry. */
void sort_keys_plan(Sorter *s);
/*
 * Entries (without numbers) of the rows to s->batch, in the order of the selection; other bytes to s->rest, by row. Rows that are seen to be beyond
 * s->bound or s->top may be left out of the selection, which then is s->sel. false: memory.
 */
MUST_CHECK bool sort_keys_make(Sorter *s, const Vector *const *keys, const uint16_t **io_sel, uint32_t *io_n);

/* sort_order.c. `spare` has room for n entries. Threads may work on different ranges, each with a Ctx of its own. */
enum { SORT_BUCKETS = 256 };
STATUS sort_range(const Sorter *s, Ctx *cx, SortEntry *e, SortEntry *spare, uint32_t n);
/*
 * One step of that: the entries of bucket i, from out_from[i] on, come before those of the next. *out_dealt is false if the
 * entries are in the order of their bits already.
 */
STATUS sort_deal(Ctx *cx, SortEntry *e, SortEntry *spare, uint32_t n, uint32_t out_from[SORT_BUCKETS + 1], bool *out_dealt);

/* sort_merge.c */
STATUS sort_run_write(Sorter *s);                      /* the sorted entries become a run, and are gone */
STATUS sort_merge_begin(Sorter *s);                    /* leaves as many runs as can be read at a time */
STATUS sort_merge_read(Sorter *s, uint32_t *out_rows); /* the next rows to s->chunk */
void sort_runs_clear(Sorter *s);

static inline bool sort_same_key(SortEntry a, SortEntry b)
{
    return a >> 32 == b >> 32;
}

#endif
