/*
 * exec/runtime/filter.h: runtime filters (sideways information passing). A hash join or a top-N sort, the filter's
 * *owner*, tells the scans below it which values can still matter. Private.
 *
 * Invariants
 *   F1  A filter is a hint. Its owner gives the same result whichever of the rows that fail the filter still reach it.
 *   F2  If a scan omits a row, the only effect up to the owner is that rows with that row's value are missing.
 *   F3  A filter changes only in steps of its owner, so never while parallel workers read it (exec/parallel/team.h).
 */
#ifndef RDB_EXEC_RUNTIME_FILTER_H
#define RDB_EXEC_RUNTIME_FILTER_H

#include "access/key_filter.h"
#include "exec/collect.h"

typedef enum RuntimeFilterKind { RUNTIME_NOTHING_YET, RUNTIME_KEYS, RUNTIME_BOUND } RuntimeFilterKind;

/* A filter on one value of the owner's input. */
typedef struct RuntimeFilter {
    RuntimeFilterKind kind;
    KeyFilter keys;      /* without words: every integer of the range */
    HeapPredicate bound; /* without its column */
    bool is_outrun;      /* chunk after chunk beats the bound: the best rows seem to lie at the table's end */
    uint32_t run;        /* how often the owner has started over */
    double scan_cost;    /* of the scans that listen; 0 = there are none */
    /* For scans of foreign tables, whatever `kind` is: a join's whole hash table, and the key's column. NULL = not now. */
    const Tuples *table;
    uint32_t table_column;
} RuntimeFilter;

/* A scan's column that a filter is about. */
typedef struct RuntimeLink {
    const struct RuntimeLink *next;
    const RuntimeFilter *filter;
    uint32_t column;
    /* The filter passes through a join's right side, whose hash table may be kept for later runs. */
    bool first_run_only;
    bool is_for_foreign_only; /* no scan of pages or files can test a key of this type */
} RuntimeLink;

/* ---- link.c ---- */

/*
 * Traces `value`, an expression over the owner's left child, down to the scans that it comes from, and attaches
 * `filter` to them. Sets filter->scan_cost. Call it when the owner is opened. A join's key that does not suit
 * runtime_keys_suit goes only to foreign scans.
 */
STATUS runtime_filter_link(Op *owner, const Expr *value, RuntimeFilter *filter);
/*
 * Attaches the filters of the MEMBER_SCAN `parent` to the new operator of one member. Column i of `parent` is column
 * columns[i] of `member`.
 */
STATUS runtime_filters_inherit(const Op *parent, Op *member, const uint32_t *columns, Arena *arena);
/* Attaches the filters of a NESTED_LOOP to `scan`, the new input of the fallback join that replaces its look-ups. */
STATUS runtime_filters_fall_back(const Op *loop, Op *scan);

/*
 * Returns whether the scan should read the table from its end, because a top-N sort keeps finding better rows. Only
 * that sort sees the order of the scan's rows.
 */
bool runtime_filters_are_outrun(const Op *scan);

/* ---- summaries.c ---- */

/* Returns whether the rows of a SEQ_SCAN go only into min and max of its columns (GroupQuery.wants_extremes). */
bool scan_wants_extremes(const Op *scan);
/*
 * Returns whether the rows of a SEQ_SCAN go only into count(*). It may then return chunks of any length whose columns
 * have no values.
 */
bool scan_wants_count(const Op *scan);

/* ---- join_keys.c ---- */

/* Returns whether join keys of this type can make a filter. They must be stored as integers of 2, 4 or 8 bytes. */
bool runtime_keys_suit(const ValueType *type);
static inline bool tuple_is_null(const Tuples *t, uint32_t column, const char *tuple)
{
    return t->columns[column].nulls && (tuple[t->nulls_at + column / 8] >> (column % 8) & 1) != 0;
}
/* Reads an integer `column` that is `bytes` wide from tuple `number` into *out_value. Returns false if it is NULL. */
static inline bool tuple_integer(const Tuples *t, uint32_t column, size_t bytes, uint32_t number, int64_t *out_value)
{
    const char *tuple = tuple_at(t, number);
    *out_value = key_filter_load(tuple + t->columns[column].at, bytes);
    return !tuple_is_null(t, column, tuple);
}
/* The least and the greatest of such values; min > max if there is none. */
typedef struct KeyRange {
    int64_t min, max;
} KeyRange;
/* Makes the `n` ranges empty. */
void key_ranges_clear(KeyRange *ranges, uint32_t n);
/* Widens `r` to include `other`. */
void key_range_join(KeyRange *r, KeyRange other);
/*
 * Widens `r` to include the values of `column` in the tuples from `first` on. Those must be few, since it does not poll
 * for interrupts.
 */
void key_range_add(KeyRange *r, const Tuples *t, uint32_t column, uint32_t first);
/* Returns whether a filter of `count` keys is worth building, given the cost of the scans that would use it. */
bool runtime_keys_pay(const RuntimeFilter *f, uint32_t count);
/*
 * Builds the filter from the values of `column` in a join's hash table, which lie in `range`. It becomes a range, a
 * bitmap or a Bloom filter. It stays empty if it would not pay or memory is short. Any thread may call it, with a Ctx
 * of its own.
 */
STATUS runtime_keys_collect(Ctx *cx, RuntimeFilter *f, const Tuples *table, uint32_t column, KeyRange range);
/*
 * Begins a Bloom filter of at most `bytes` for about `expected` keys, for a join that spills to files. The filter stays
 * empty if no scan uses it or memory is short.
 */
void runtime_keys_begin(RuntimeFilter *f, Budget *budget, double expected, size_t bytes);
/* Adds the selected keys, except NULLs, to the filter that runtime_keys_begin has begun. */
void runtime_keys_add(RuntimeFilter *f, const Vector *keys, const uint16_t *sel, uint32_t n);
/* Activates that filter after its last key, unless it is empty. */
void runtime_keys_finish(RuntimeFilter *f);
/* Deactivates a filter of join keys and frees its memory. */
void runtime_keys_clear(RuntimeFilter *f, Budget *budget);

/* ---- top_bound.c ---- */

/*
 * The best values of a sort's first key so far, as many as rows are wanted: the worst of them bounds the rows to come.
 */
typedef struct TopBound {
    RuntimeFilter filter;
    Op *sort;
    HeapOrder order;
    UInt128 *heap; /* ranks, the greatest first */
    uint32_t n, capacity;
    uint32_t n_beaten; /* chunks in a row that have replaced much of the heap */
} TopBound;

/*
 * Initializes `b` for `sort`. If that is a top-N sort with a suitable first key, attaches the filter to the scans below
 * it.
 */
STATUS top_bound_open(TopBound *b, Op *sort);
/*
 * Tightens the bound with the rows of `in`, whose sort keys are `keys`. `top` is the number of rows that the sort
 * returns at most.
 */
void top_bound_add(TopBound *b, uint64_t top, const Vector *const *keys, const Chunk *in);
/* Discards the bound and frees its heap. Call it when the sort restarts or ends. */
void top_bound_clear(TopBound *b);

/* ---- scan_tests.c, parameter_tests.c ---- */

enum { PARAMETER_TESTS_MAX = 16 };

/*
 * The predicates for a SEQ_SCAN's pages: those of its plan and its parameters, and the filters that have proved useful.
 * Starts as zeros.
 */
typedef struct ScanTests {
    const HeapPredicate *v;
    uint32_t n;
    const HeapPredicate *fixed; /* of the plan and the parameters */
    uint32_t n_fixed;
    bool decide_filter; /* a row that passes them unmarked passes the plan's filter */
    Arena arena;        /* of those of the parameters */
    struct ScanTrials *trials;
    bool awaits_values;       /* the filter has stable calls or subqueries whose values have not been used yet */
    uint32_t n_computed;      /* so many at the end of `fixed` were made from those values */
    uint64_t settings_serial; /* the settings under which they were computed */
} ScanTests;

/*
 * Sets up the page predicates of the plan, and derives more from the parameters' values unless the table's `n_pages`
 * are too few. Call it whenever the scan starts. It frees the predicates of an earlier start.
 */
STATUS scan_tests_start(Op *scan, uint32_t n_pages, ScanTests *t);
/*
 * Adds predicates from the stable calls and subqueries that `filter` has evaluated, and drops them again if settings
 * have changed. Call it between two reads of pages, after `filter` has seen rows.
 */
STATUS scan_tests_add_computed(Op *scan, const OpExprs *filter, ScanTests *t);
/*
 * Rebuilds t->v from the fixed predicates and the runtime filters that are ready and have proved useful. Call it before
 * pages are read, and after all rows of earlier pages have been observed.
 */
void scan_tests_refresh(Op *scan, ScanTests *t);
/*
 * Tries inactive runtime filters on a sample of `rows`, to learn whether they would remove enough. Call it for each
 * chunk that the scan returns.
 */
void scan_tests_observe(ScanTests *t, const Chunk *rows);
/* Frees the memory of `t` and zeroes it. */
void scan_tests_end(Op *scan, ScanTests *t);

#endif
