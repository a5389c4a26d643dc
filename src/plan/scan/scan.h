/*
 * plan/scan/scan.h: what the files that plan the reading of one table share. Private.
 *
 *   scan.c         the choice between pages, an index and a bitmap; making the node
 *   scan_match.c   what a B+tree index can do: bounds and order
 *   scan_bound.c   what one condition says about one key
 *   scan_skip.c    what tests of later keys cost, and when they skip
 *   scan_bitmap.c  sets of TIDs, with AND and OR
 *   scan_ctids.c   ranges of ctid
 */
#ifndef RDB_PLAN_SCAN_H
#define RDB_PLAN_SCAN_H

#include "plan/plan_int.h"
#include "plan/scan/tid_source.h"

enum { KEYS_MAX = 32 }; /* of an index */

typedef struct CtidRange {
    Exprs bounds; /* the lower ones first; none: there is no range */
    uint32_t n_lower;
    Exprs conds, others; /* with bounds: the conditions that they come from, and the rest */
    double share;        /* of the table's pages */
} CtidRange;

typedef struct Scan {
    Planner *p;
    const Rel *r;
    const CatRelation *relation;
    const Exprs *conds;     /* placed; all must hold */
    const PlanOrder *order; /* wanted by a sort above; NULL = any */
    double pages, rows;     /* of the table */
    double rebuilt;         /* the share of the pages that a look-up must rebuild */
    double rows_out;        /* after all conditions */
    double width;
    ColumnId *ids;      /* by attribute: its ColumnId + 1; 0 = not read */
    uint32_t n_bounded; /* B+tree indexes whose keys the conditions bound */
    const Expr *rare;   /* one of the conditions; an index has shown that no more than rare_rows satisfy it */
    double rare_rows;
    double first_rows;    /* only so many rows are wanted, in any order; < 0: that is not so */
    const Expr *common;   /* then: one of the conditions; a good part of the rows satisfies it, */
    double common_factor; /* which is so many times its selectivity */
    bool wants_params;
    CtidRange ctids;
} Scan;

/* A later key with conditions (key_test.h). */
typedef struct TestedKey {
    uint32_t key;
    double n_ranges;
    uint32_t n_conds; /* of Match.tested_conds, that are on this key or an earlier one */
} TestedKey;

/* What an index can do for the scan. */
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
    double part;       /* of the table's rows that the bounds leave */
    PhysicalCost cost;
    TidSource *source;               /* a bitmap scan; then `index` is NULL, */
    const bool *covered;             /* and source->condition says all that these conditions say */
    struct PhysicalNearest *nearest; /* `index` gives the rows by distance */
} Match;

/* ---- scan_bound.c ---- */

/* What a condition says about key k of m->index, as a bound of the column, or of the expression as if it were one. */
STATUS scan_bound(const Scan *s, const Match *m, uint32_t k, const Expr *cond, bool *out_found, ExprBound *out);
/*
 * A row comparison, or the OR that spells one out, as an inclusive bound of key k. The values with which it goes on to bound the following
 * keys are appended to `more`.
 */
STATUS scan_row_bound(const Scan *s, const Match *m, uint32_t k, const Expr *cond, bool *out_found, ExprBound *out,
                      Exprs *more);
/* Do the conditions leave the column one value? */
STATUS scan_is_fixed(const Scan *s, const Expr *column, bool *out);

/* ---- scan_match.c ---- */

/* Begins a match: what the index computes, in terms of the scan. *out_usable false: it is a partial one that may lack wanted rows. */
STATUS scan_match_computed(Scan *s, uint32_t number, Match *out, bool *out_usable);
/* Bounds, order and cost of a B+tree index; *out_useful false: it has nothing to offer. */
STATUS scan_match(Scan *s, uint32_t number, Match *out, bool *out_useful);
/* Can a scan take these attributes from the entries of the index? */
bool scan_is_index_only(const Planner *p, const CatIndex *x, const int16_t *attributes, uint32_t n);
STATUS scan_make_bounds(const Scan *s, const Match *m, PhysicalScan *io);
/* AND of the conditions that the bounds and the tests come from. */
STATUS scan_index_condition(const Scan *s, const Match *m, const Expr **out);
/* Pages read for each of `loops` scans that fetch `n` of `pages` at random. */
double scan_page_fetches(double pages, double n, double loops);
/* Of a page of the table or an index that is read at random. */
double scan_page_cost(const Scan *s);
/* What a page of the table costs more when an address leads to it, and not a scan. */
double scan_rebuild_cost(const Scan *s);
/* What it costs to take `entries` TIDs out of a B+tree of about as many entries as the table has rows. */
PhysicalCost scan_tree_cost(const Scan *s, double entries);
/* What a scan costs more under SERIALIZABLE when no key bounds it. */
double scan_unbounded_cost(const Scan *s);

/* ---- scan_skip.c ---- */

/* Corrects tree_cost, which is that of the bounds alone, by the tests of `m`. Sets `skips`. */
void scan_cost_tests(const Scan *s, Match *m);

/* ---- scan_bitmap.c ---- */

/*
 * Offers a source of TIDs that reads index `number` for some of s->conds. Sets *out_found, and if so the kind, cost, condition, exact, scan.bounds
 * and search of `out`, which comes zeroed but for scan.relation and scan.index. It sets out_covered[i] for each of s->conds that out->condition
 * includes; those come false. It is called for the whole scan and for each arm of an OR, and only for an index that scan_may_use.
 */
typedef Status TidOffer(Scan *s, uint32_t number, TidSource *out, bool *out_covered, bool *out_found);

/* scan_method.c: the offer of other methods than btree, and a look into their indexes that may correct s->rows_out. */
TidOffer scan_offer_method;
STATUS scan_count_keys(Scan *s);
/* Is this argument of the call key k of m->index? */
STATUS scan_is_method_key(const Scan *s, const Match *m, uint32_t k, const Expr *call, unsigned arg, bool *out);
/* scan_nearest.c: scan_match for those methods, whose only order is by distance. */
STATUS scan_match_nearest(Scan *s, uint32_t number, Match *out, bool *out_useful);

/* The cheapest bitmap scan; out->source NULL: there is none. */
STATUS scan_bitmap(Scan *s, Match *out);
/* Notes that the plan depends on the indexes that the source reads (P4 of physical.h). */
void scan_bitmap_taken(Planner *p, const TidSource *source);

/* ---- scan_ctids.c ---- */

STATUS scan_find_ctid_range(Scan *s); /* sets s->ctids */

/* ---- scan.c ---- */

void scan_index_taken(Planner *p, const CatIndex *x);

/* An ExprRewriteFn that replaces $n by its value in the array of ExprParam at `arg`. */
Status scan_put_extern_parameter(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out);

/* To be asked before the planner reads pages of the scan's table or of its indexes. */
static inline bool scan_may_probe(const Scan *s)
{
    const PlanStatistics *known = s->p->statistics;
    return s->relation->n_parents == 0 || known == NULL || known->may_read == NULL ||
           known->may_read(known->arg, s->relation);
}

#endif
