/*
 * plan/scan/tid_source.h: where a bitmap scan gets the addresses of its rows.
 *
 * Key idea: a source yields a set of TIDs that holds every row for which its condition is true, and perhaps others.
 * Sets are combined by AND and OR before any row is read, so each row is fetched once, in the order of the pages.
 *
 * A new kind of source is a TidOffer in plan/scan/scan_bitmap.c and a TidSourceClass in exec/scan/tid_source.c.
 */
#ifndef RDB_PLAN_TID_SOURCE_H
#define RDB_PLAN_TID_SOURCE_H

#include "plan/physical.h"

typedef enum TidSourceKind {
    TID_SOURCE_RANGES, /* key ranges of a B+tree index, given as for an INDEX_SCAN */
    TID_SOURCE_METHOD, /* a search by another index method, for the values of scan.bounds */
    TID_SOURCE_CTID,   /* scan.attributes[0] = the one value of scan.bounds, or = ANY of it if it is an array */
    TID_SOURCE_AND,
    TID_SOURCE_OR,
    TID_SOURCE_KIND_COUNT
} TidSourceKind;

typedef struct TidSource TidSource;
struct TidSource {
    TidSourceKind kind;
    uint32_t id;       /* a node number (P3 of physical.h), for EXPLAIN ANALYZE */
    PhysicalCost cost; /* of making the set; `rows` is the number of its TIDs */
    /*
     * A boolean over the scan's columns. `exact`: it is true for every row of the set. Otherwise the scan rechecks each
     * row.
     */
    const Expr *condition;
    bool exact;
    /*
     * All kinds but AND and OR: `relation`, `index`, and `bounds`, which are evaluated over nothing. RANGES also has
     * the fields that number them.
     */
    PhysicalScan scan;
    const void *search; /* METHOD: what the method's planning tells its execution; in the plan's arena */
    TidSource *members; /* AND, OR: at least two */
    uint32_t n_members;
    const bool *recheck_only; /* of the scan's own source, by the scan's columns: nothing but `condition` reads it */
};

/* Returns whether the source itself searches an index. An AND, an OR and a list of ctids do not. */
static inline bool tid_source_reads_index(const TidSource *s)
{
    return s->kind == TID_SOURCE_RANGES || s->kind == TID_SOURCE_METHOD;
}

#endif
