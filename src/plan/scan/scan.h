/*
 * plan/scan/scan.h: what the files that plan the reading of one table share. Private.
 *
 *   scan.c         the choice between pages, an index and a bitmap; making the node
 *   scan_match.c   what a B+tree index can do: bounds and order
 *   scan_bound.c   what one condition says about one key
 *   scan_skip.c    what tests of later keys cost, and when they skip
 *   scan_bitmap.c  sets of TIDs, with AND and OR
 *   scan_ctids.c   ranges of ctid
 *   scan_fixed.c   what the conditions say of a column that an equality fixes
 */
#ifndef RDB_PLAN_SCAN_H
#define RDB_PLAN_SCAN_H

#include "plan/plan_int.h"
#include "plan/scan/tid_source.h"

enum { KEYS_MAX = 32 }; /* of an index */

enum { COMMON_ROWS_FOR_A_MATCH = 50 }; /* A condition is common if one row in so many satisfies it, or more. */

/* The conditions that restrict a scan to a range of ctids, as in PostgreSQL's TID range scan. */
typedef struct CtidRange {
    Exprs bounds; /* the lower ones first; none: there is no range */
    uint32_t n_lower;
    Exprs conds, others; /* with bounds: the conditions that they come from, and the rest */
    double share;        /* of the table's pages */
} CtidRange;

/* The state of planning the scan of one table. */
typedef struct Scan {
    Planner *p;
    const Rel *r;
    const CatRelation *relation;
    const Exprs *conds;     /* placed; all must hold */
    const PlanOrder *order; /* wanted by a sort above; NULL = any */
    double pages, rows;     /* of the table */
    double rebuilt;         /* the share of the pages that are frozen and that a look-up must rebuild */
    double rows_out;        /* after all conditions */
    double width;
    ColumnId *ids;      /* by attribute: its ColumnId + 1; 0 = not read */
    uint32_t n_bounded; /* B+tree indexes whose keys the conditions bound */
    const Expr *rare;   /* one of the conditions; an index has shown that no more than rare_rows satisfy it */
    double rare_rows;
    double first_rows;    /* only so many rows are wanted, in any order; < 0: that is not so */
    double subplans_cost; /* of the correlated ones among its conditions, whichever way the rows are found */
    const Expr *common;   /* under a limit: a condition that many rows satisfy */
    double common_factor; /* the share of those rows, divided by the estimated selectivity */
    bool wants_params;
    bool may_be_ordered; /* a B+tree could deliver the leading keys of `order` */
    CtidRange ctids;
} Scan;

/* A later key with conditions (key_test.h). */
typedef struct TestedKey {
    uint32_t key;
    double n_ranges;
    uint32_t n_conds; /* of Match.tested_conds, that are on this key or an earlier one */
} TestedKey;

/* One access path (PostgreSQL's Path): what an index can do for the scan, and at what cost. */
typedef struct Match {
    const CatIndex *index; /* NULL: read the pages */
    uint32_t number;
    uint32_t n_equal;
    ExprBound equal[KEYS_MAX];   /* of the first keys: EQ, NULL or IN */
    uint32_t lists;              /* bit k: equal[k] is IN */
    ExprBound low, high, prefix; /* of the next key; kind 0: none */
    bool not_null;               /* of the next key, which has no other bound */
    Exprs more_low, more_high;   /* a row comparison's values for the keys behind that one */
    uint32_t used[KEYS_MAX + 2]; /* conditions that the bounds come from, */
    uint32_t n_used;
    uint32_t done[KEYS_MAX + 2]; /* and those of them that the bounds decide completely */
    uint32_t n_done;
    PLAN_VEC(TestedKey) tested;
    Exprs tested_conds;
    uint64_t fixed;             /* bit k: a test leaves key k one value */
    bool skips;                 /* the tests are expected to spare the scan most entries */
    PhysicalCost tree_cost;     /* of finding the TIDs that the bounds and the tests leave */
    const Expr *keys[KEYS_MAX]; /* those that are computed, over the scan's columns; NULL = a column */
    const Expr *predicate;      /* of a partial index, likewise */
    bool one_row;               /* all keys of a unique index are given */
    bool backward, ordered;
    uint32_t n_sorted; /* leading keys of the wanted order that the rows come in */
    double part;       /* the selectivity of the bounds */
    PhysicalCost cost;
    TidSource *source;               /* a bitmap scan; then `index` is NULL, */
    const bool *covered;             /* by condition: source->condition includes it */
    struct PhysicalNearest *nearest; /* `index` gives the rows by distance */
} Match;

/* ---- scan_bound.c ---- */

/*
 * Sets *out_found to whether `cond` bounds key `k` of m->index, and if so stores the bound in *out. A key that is an
 * expression is treated as if it were a column.
 */
STATUS scan_bound(const Scan *s, const Match *m, uint32_t k, const Expr *cond, bool *out_found, ExprBound *out);
/*
 * Sets *out_found to whether `cond` is a row comparison, or an OR that spells one out, that bounds key `k`. If so, *out
 * is an inclusive bound of that key, and the values that bound the following keys are appended to `more`.
 */
STATUS scan_row_bound(const Scan *s, const Match *m, uint32_t k, const Expr *cond, bool *out_found, ExprBound *out,
                      Exprs *more);
/* Sets *out to whether the scan's conditions fix `column` to a single value, by an equality or by IS NULL. */
STATUS scan_is_fixed(const Scan *s, const Expr *column, bool *out);

/* ---- scan_match.c ---- */

/*
 * Initializes *out for index `number`, with the index's expressions and predicate rewritten over the scan's columns.
 * *out_usable is false for a partial index whose predicate the conditions do not imply.
 */
STATUS scan_match_computed(Scan *s, uint32_t number, Match *out, bool *out_usable);
/*
 * Matches index `number` with the scan's conditions and requested order, and stores its bounds, order and cost in *out.
 * *out_useful is false if the index is of no use. An index that is no B+tree goes to scan_match_nearest.
 */
STATUS scan_match(Scan *s, uint32_t number, Match *out, bool *out_useful);
/* Returns whether an index-only scan of `x` is enabled and can deliver all `n` attributes. */
bool scan_is_index_only(const Planner *p, const CatIndex *x, const int16_t *attributes, uint32_t n);
/* Writes the match into the plan node `io`: the index, the direction, the key ranges and the tests of later keys. */
STATUS scan_make_bounds(const Scan *s, const Match *m, PhysicalScan *io);
/* Sets *out to the AND of the conditions from which the bounds and the key tests of `m` come. */
STATUS scan_index_condition(const Scan *s, const Match *m, const Expr **out);
/*
 * Estimates how many pages each of `loops` scans reads if it fetches `n` random rows from a table of `pages` pages. A
 * page that is fetched again counts only once (Mackert and Lohman).
 */
double scan_page_fetches(double pages, double n, double loops);
/*
 * Returns the cost of reading one page of the table or an index at random. It is at most seq_page_cost for a small
 * table that is scanned repeatedly.
 */
double scan_page_cost(const Scan *s);
/* Returns the extra cost of fetching a table page by TID, which comes from rebuilding frozen pages. */
double scan_rebuild_cost(const Scan *s);
/* Returns the cost of reading `entries` TIDs from a B+tree that has about as many entries as the table has rows. */
PhysicalCost scan_tree_cost(const Scan *s, double entries);
/*
 * Returns the cost penalty of a scan that no key bounds under SERIALIZABLE, where it risks more conflicts. Otherwise
 * returns 0.
 */
double scan_unbounded_cost(const Scan *s);

/* ---- scan_skip.c ---- */

/*
 * Adjusts m->tree_cost, which is that of the bounds alone, for the tests of later keys. Sets m->skips if a skip scan is
 * expected. `m` must have at least one test.
 */
void scan_cost_tests(const Scan *s, Match *m);

/* ---- scan_bitmap.c ---- */

/*
 * A function that proposes a source of TIDs which reads index `number` for some of s->conds. It sets *out_found, and if
 * that is true, the kind, cost, condition, exact, scan.bounds and search of `out`. `out` comes zeroed, except for
 * scan.relation and scan.index. It sets out_covered[i], which comes false, for each of s->conds that out->condition
 * includes. It is called for the whole scan and for each arm of an OR, and only for an index that scan_may_use accepts.
 */
typedef Status TidOffer(Scan *s, uint32_t number, TidSource *out, bool *out_covered, bool *out_found);

/* Proposes a search of an index whose method is not btree. Defined in scan_method.c, like the next two. */
TidOffer scan_offer_method;
/*
 * Probes the table's inverted indexes to learn how many rows match the scan's conditions, and may correct s->rows_out.
 * It does so only for a large table of which only the first rows are wanted.
 */
STATUS scan_count_keys(Scan *s);
/* Sets *out to whether argument `arg` of `call` is key `k` of m->index, with the same collation. */
STATUS scan_is_method_key(const Scan *s, const Match *m, uint32_t k, const Expr *call, unsigned arg, bool *out);
/*
 * Does the work of scan_match for an index that is no B+tree: matches it with an ORDER BY distance or with a limit on
 * the distance. Defined in scan_nearest.c.
 */
STATUS scan_match_nearest(Scan *s, uint32_t number, Match *out, bool *out_useful);

/* Finds the cheapest bitmap scan and stores it in *out. out->source is NULL if there is none. */
STATUS scan_bitmap(Scan *s, Match *out);
/* Calls scan_index_taken for each index that `source` or its members read. */
void scan_bitmap_taken(Planner *p, const TidSource *source);

/* ---- scan_ctids.c ---- */

/*
 * Collects the conditions that bound the table's ctid in s->ctids, and estimates the share of the pages that they
 * leave.
 */
STATUS scan_find_ctid_range(Scan *s);

/* ---- scan_fixed.c ---- */

/* Appends to `out` conditions without columns that follow from `conds`, which are placed. None is the constant true. */
STATUS scan_find_consequences(Planner *p, const Exprs *conds, Exprs *out);

/* ---- scan.c ---- */

/*
 * Records that the plan uses index `x`, so that it is not run with a snapshot older than the index (P4 of
 * plan/physical.h).
 */
void scan_index_taken(Planner *p, const CatIndex *x);

/*
 * Replaces a parameter $n by a constant from the array of ExprParam at `arg`, and leaves other nodes alone. It is an
 * ExprRewriteFn.
 */
Status scan_put_extern_parameter(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out);

/* Returns whether only the first rows of the scan are wanted, in some order or in any. */
static inline bool scan_is_limited(const Scan *s)
{
    return s->first_rows >= 0 || (s->order != NULL && s->order->limit >= 0);
}

/* Returns whether the planner may read pages of the scan's table or of its indexes. Call it before any such read. */
static inline bool scan_may_probe(const Scan *s)
{
    const PlanStatistics *known = s->p->statistics;
    return s->relation->n_parents == 0 || known == NULL || known->may_read == NULL ||
           known->may_read(known->arg, s->relation);
}

#endif
