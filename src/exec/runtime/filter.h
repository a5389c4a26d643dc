/*
 * exec/runtime/filter.h: what an operator has learnt while running, told to the scans below it. Private.
 *
 * Invariants
 *  F1  A filter is a hint. Its owner gives the same rows whichever of the rows that fail the filter still reach it.
 *  F2  Between the owner and a scan, leaving out a row of the scan only leaves out rows, all with that row's value.
 *  F3  A filter changes only in steps of its owner, so never while parallel workers read it (T1 of team.h).
 */
#ifndef RDB_EXEC_RUNTIME_FILTER_H
#define RDB_EXEC_RUNTIME_FILTER_H

#include "access/key_filter.h"
#include "exec/collect.h"

typedef enum RuntimeFilterKind { RUNTIME_NOTHING_YET, RUNTIME_KEYS, RUNTIME_BOUND } RuntimeFilterKind;

/* About one value of the owner's input. */
typedef struct RuntimeFilter {
    RuntimeFilterKind kind;
    KeyFilter keys;      /* without words: every integer of the range */
    HeapPredicate bound; /* without its column */
    bool is_outrun;      /* chunk after chunk beats the bound: the best rows seem to lie at the table's end */
    uint32_t run;        /* how often the owner has started over */
    double scan_cost;    /* of the scans that listen; 0 = there are none */
} RuntimeFilter;

/* A scan's column that a filter is about. */
typedef struct RuntimeLink {
    const struct RuntimeLink *next;
    const RuntimeFilter *filter;
    uint32_t column;
    /* The filter passes through a join's right side, whose hash table may be kept for later runs. */
    bool first_run_only;
} RuntimeLink;

/* ---- link.c ---- */

/* For `open` of the owner: links the filter to the scans that `value`, an expression over its left child, comes from. */
STATUS runtime_filter_link(Op *owner, const Expr *value, RuntimeFilter *filter);
/* Hands the links of a MEMBER_SCAN on to a member's new operator, whose column columns[i] is its column i. */
STATUS runtime_filters_inherit(const Op *parent, Op *member, const uint32_t *columns, Arena *arena);
/* Hands the links of a NESTED_LOOP on to the new operators that replace its look-ups. */
STATUS runtime_filters_fall_back(const Op *loop, Op *scan);

/* Is the scan better read from its end? Only a sort sees the order of its rows then. */
bool runtime_filters_are_outrun(const Op *scan);

/* ---- summaries.c ---- */

/* Do the rows of a SEQ_SCAN go only into min and max of its columns (GroupQuery.wants_extremes)? */
bool scan_wants_extremes(const Op *scan);
/* Do they go only into count(*)? The scan may then give chunks of any length whose columns have no values. */
bool scan_wants_count(const Op *scan);

/* ---- join_keys.c ---- */

/* Can keys of this type make a filter? */
bool runtime_keys_suit(const ValueType *type);
/* The value in a column of such a type, which has so many bytes. False: it is NULL. */
static inline bool tuple_integer(const Tuples *t, uint32_t column, size_t bytes, uint32_t number, int64_t *out_value)
{
    const char *tuple = tuple_at(t, number);
    *out_value = key_filter_load(tuple + t->columns[column].at, bytes);
    return !t->columns[column].nulls || (tuple[t->nulls_at + column / 8] >> (column % 8) & 1) == 0;
}
/* The least and the greatest of such values; min > max if there is none. */
typedef struct KeyRange {
    int64_t min, max;
} KeyRange;
void key_ranges_clear(KeyRange *ranges, uint32_t n);
void key_range_join(KeyRange *r, KeyRange other);
/* Widens the range to the values of the tuples from `first` on, which are few. */
void key_range_add(KeyRange *r, const Tuples *t, uint32_t column, uint32_t first);
/* Would a filter of so many keys pay? */
bool runtime_keys_pay(const RuntimeFilter *f, uint32_t count);
/*
 * The filter becomes the values in that column of a join's table, which have this range. It stays empty if it would not pay or memory
 * is short. Any thread may call it, with a Ctx of its own.
 */
STATUS runtime_keys_collect(Ctx *cx, RuntimeFilter *f, const Tuples *table, uint32_t column, KeyRange range);
/* The same for keys that pass by on their way to files, in at most `bytes`: about `expected` are added between begin and finish. */
void runtime_keys_begin(RuntimeFilter *f, Budget *budget, double expected, size_t bytes);
void runtime_keys_add(RuntimeFilter *f, const Vector *keys, const uint16_t *sel, uint32_t n);
void runtime_keys_finish(RuntimeFilter *f);
void runtime_keys_clear(RuntimeFilter *f, Budget *budget);

/* ---- top_bound.c ---- */

/* The best values of a sort's first key so far, as many as rows are wanted: the worst of them bounds the rows to come. */
typedef struct TopBound {
    RuntimeFilter filter;
    Op *sort;
    HeapOrder order;
    UInt128 *heap; /* ranks, the greatest first */
    uint32_t n, capacity;
    uint32_t n_beaten; /* chunks in a row that have replaced much of the heap */
} TopBound;

STATUS top_bound_open(TopBound *b, Op *sort);
/* `keys` are those of the chunk's rows, of which the sort gives no more than `top`. */
void top_bound_add(TopBound *b, uint64_t top, const Vector *const *keys, const Chunk *in);
void top_bound_clear(TopBound *b); /* for `restart` and `end` */

/* ---- scan_tests.c, parameter_tests.c ---- */

enum { PARAMETER_TESTS_MAX = 16 };

/* The predicates for a SEQ_SCAN's pages: those of its plan and its parameters, and the filters that have proved useful. Starts as zeros. */
typedef struct ScanTests {
    const HeapPredicate *v;
    uint32_t n;
    const HeapPredicate *fixed; /* of the plan and the parameters */
    uint32_t n_fixed;
    bool decide_filter; /* a row that passes them unmarked passes the plan's filter */
    Arena arena;        /* of those of the parameters */
    struct ScanTrials *trials;
    bool awaits_values;       /* the filter has stable calls or subqueries, which have not been looked at yet */
    uint32_t n_computed;      /* the last of `fixed` are made from their values, */
    uint64_t settings_serial; /* under these settings */
} ScanTests;

/* Whenever the scan starts. Predicates of an earlier start are freed. */
STATUS scan_tests_start(Op *scan, uint32_t n_pages, ScanTests *t);
/* Between two fills, after `filter` has seen rows: adds predicates from what it has computed once for all rows. */
STATUS scan_tests_add_computed(Op *scan, const OpExprs *filter, ScanTests *t);
/* Before pages are read, and after all rows of earlier pages have been observed. */
void scan_tests_refresh(Op *scan, ScanTests *t);
/* For each chunk that the scan gives. */
void scan_tests_observe(ScanTests *t, const Chunk *rows);
void scan_tests_end(Op *scan, ScanTests *t);

#endif
