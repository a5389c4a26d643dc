/*
 * base/observe/relation_tally.h: what one session, or one parallel worker, has done with each table, index and routine.
 *
 * Key idea: as with a Tally, one thread writes and others only read. An operator looks its relation up when it is made,
 * and from then on counts by plain additions. Nothing is flushed at a commit: whoever wants the sums collects what has
 * been added since the last collection.
 *
 * Invariants
 *  C1  An entry stays where it is until relation_tally_clear, which needs `users` to be 0.
 *  C2  Counting never fails. A relation that there is no memory for has a NULL entry, which every function accepts.
 *  C3  Another thread uses only `first`, and of an entry `relation`, `next`, `n` and `collected`. The owner of the
 *      sums has a lock that keeps collectors from each other and from relation_tally_clear.
 */
#ifndef RDB_BASE_RELATION_TALLY_H
#define RDB_BASE_RELATION_TALLY_H

#include <string.h>

#include "base/ctx.h"
#include "base/map.h"

typedef enum RelationCount {
    RELATION_SCANS,
    RELATION_ROWS_READ,    /* of a table by sequential scans; of an index its entries */
    RELATION_ROWS_FETCHED, /* of a table by bitmap scans; of an index the rows that its other scans have found */
    RELATION_PAGES_HIT,
    RELATION_PAGES_READ,
    RELATION_INSERTED,
    RELATION_UPDATED,
    RELATION_UPDATED_IN_PLACE, /* those of the updates that needed no new index entries */
    RELATION_DELETED,
    RELATION_MOVED,       /* those of the updates that put the row on another page */
    RELATION_WORK_COUNTS, /* The counts above include rolled-back work. Those below change at a commit. */
    RELATION_CHANGED = RELATION_WORK_COUNTS,
    RELATION_LIVE, /* inserted less deleted, in two's complement */
    RELATION_COUNTS,
    /* An entry under the OID of a routine has only these. */
    ROUTINE_CALLS = RELATION_SCANS,
    ROUTINE_TOTAL_US,
    ROUTINE_SELF_US /* without the time in the counted routines that it has called */
} RelationCount;

/* What the running transaction will have done to a table if it commits. */
typedef struct RelationOutcome {
    int64_t rows; /* added, since it was emptied if `is_emptied` */
    uint64_t changed;
    bool is_emptied, is_dropped;
} RelationOutcome;

typedef struct RelationCounts {
    _Atomic uint64_t n[RELATION_COUNTS];
    struct RelationTally *tally;
    uint64_t transaction;                  /* the last one that has used the relation, */
    uint64_t before[RELATION_WORK_COUNTS]; /* and `n` when it first did */
    RelationOutcome outcome;
    bool is_pending;    /* it is in the list RelationTally.pending */
    uint32_t saved_for; /* the savepoint for which `outcome` has been saved */
    struct RelationCounts *next_pending;
    uint32_t relation;
    struct RelationCounts *next;
    uint64_t collected[RELATION_COUNTS];
} RelationCounts;

typedef struct RelationUndo {
    RelationCounts *counts;
    RelationOutcome outcome;
    uint32_t saved_for, savepoint;
} RelationUndo;

typedef struct RelationTally {
    _Atomic(RelationCounts *) first;
    U64Map by_relation;
    Arena arena;
    uint32_t users;       /* executions and calls, which keep pointers to entries */
    uint32_t ignored;     /* a relation for which relation_tally_find gives NULL; 0 = none */
    uint64_t transaction; /* the number of the one that runs */
    uint32_t savepoint;   /* the number of its innermost savepoint; 0 = none */
    RelationCounts *pending;
    VEC(RelationUndo) undo;
} RelationTally;

/* Initializes an empty tally. It allocates nothing. */
void relation_tally_init(RelationTally *t, Budget *budget);
/* Forgets all entries and frees all memory. The tally can be used again. */
void relation_tally_clear(RelationTally *t);
/*
 * Returns the relation's entry, and creates it if there is none. Returns NULL if `t` is NULL, the relation is ignored,
 * or memory runs out.
 */
RelationCounts *relation_tally_find(RelationTally *t, uint32_t relation);
/* Returns the relation's entry, or NULL if there is none. */
RelationCounts *relation_tally_peek(const RelationTally *t, uint32_t relation);
/* Adds the work of a parallel worker that has stopped to the running transaction. `to` may be NULL. */
void relation_tally_add(RelationTally *to, const RelationTally *from);

/* ---- counting ---- */

/*
 * Saves the counts as they stand when the running transaction first uses the relation. It must be called, once or more
 * often, before the transaction counts anything.
 */
static inline void relation_use(RelationCounts *c)
{
    if (c != NULL && c->transaction != c->tally->transaction) {
        c->transaction = c->tally->transaction;
        memcpy(c->before, (const void *)c->n, sizeof c->before); /* only this thread writes them */
    }
}

/* Adds `n` to one of the relation's counts. */
static inline void relation_count(RelationCounts *c, RelationCount kind, uint64_t n)
{
    if (c != NULL) {
        count_own(&c->n[kind], n);
    }
}

/* Counts one scan of the relation, after calling relation_use. */
static inline void relation_count_scan(RelationCounts *c)
{
    relation_use(c);
    relation_count(c, RELATION_SCANS, 1);
}

/* Where the thread's counts of pages stand. */
typedef struct PageMark {
    uint64_t hit, read;
} PageMark;

/* Returns the current counts of pages hit and read in cx->tally, or zeros without a tally. */
static inline PageMark page_mark(const Ctx *cx)
{
    const Tally *t = cx->tally;
    return t != NULL ? (PageMark){count_read(&t->counts[COUNT_PAGES_HIT]), count_read(&t->counts[COUNT_PAGES_READ])}
                     : (PageMark){0, 0};
}

/* Charges the relation with the pages that the thread has used since the mark. */
static inline void relation_count_pages(RelationCounts *c, const Ctx *cx, PageMark since)
{
    if (c != NULL) {
        const PageMark now = page_mark(cx);
        count_own(&c->n[RELATION_PAGES_HIT], now.hit - since.hit);
        count_own(&c->n[RELATION_PAGES_READ], now.read - since.read);
    }
}

/* Counts one index search that began at the mark, has read `entries` entries, and has found `rows` rows by them. */
void relation_count_lookup(RelationCounts *c, const Ctx *cx, PageMark since, uint64_t entries, uint64_t rows);
/*
 * Counts changed rows, also in the transaction's outcome. `kind` is one of RELATION_INSERTED to RELATION_DELETED. An
 * update in place counts as an update too.
 */
void relation_count_change(RelationCounts *c, RelationCount kind, uint64_t rows);
/* Returns how much the running transaction has added to a count. `kind` must be below RELATION_WORK_COUNTS. */
uint64_t relation_count_in_transaction(const RelationCounts *c, RelationCount kind);

/* ---- transactions ---- */

/*
 * Returns the running transaction's outcome for the relation, for the caller to change, after saving it for the current
 * savepoint. `c` must not be NULL.
 */
RelationOutcome *relation_outcome(RelationCounts *c);
/*
 * Records that a savepoint has been made or released. `innermost` is the number of the last that is left; numbers only
 * rise.
 */
void relation_tally_set_savepoint(RelationTally *t, uint32_t innermost);
/* Restores the outcomes that the relations had when `savepoint` was made. The counts of work stay. */
void relation_tally_roll_back_to(RelationTally *t, uint32_t savepoint);
/* Empties `pending`. If the transaction has committed, adds the outcomes to RELATION_LIVE and RELATION_CHANGED. */
void relation_tally_end(RelationTally *t, bool committed);

/* ---- for any thread (C3) ---- */

/* Returns the first entry of the tally's list, or NULL. */
static inline RelationCounts *relation_tally_first(RelationTally *t)
{
    return atomic_load_explicit(&t->first, memory_order_acquire); /* acquire: the entry is filled in */
}
/* Stores in `out_added` what has been counted since the last call. Returns false if that is nothing. */
bool relation_collect(RelationCounts *c, uint64_t out_added[RELATION_COUNTS]);

#endif
