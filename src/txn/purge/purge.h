/*
 * txn/purge/purge.h: what the files of a purge pass share: purge.c, dead_rows.c, sweep.c, prune.c and horizon.c. Private; a pass runs under purge_mutex.
 */
#ifndef RDB_TXN_PURGE_H
#define RDB_TXN_PURGE_H

#include "txn/txn_int.h"

/* How much of the sweep list, and of the cold and waiting rows, a pass works off. */
typedef enum SweepExtent { SWEEP_SLICE, SWEEP_ALL } SweepExtent;

/* The timestamps that anybody may still read at: those in `old`, and all from `young` on. */
typedef struct Census {
    uint64_t published;
    uint64_t horizon; /* the lowest of all */
    uint64_t second;  /* what the horizon would be without those who hold it */
    uint64_t young;
    uint64_t unlocked; /* the lowest of those who may come to an object without its lock (txn/objects.h) */
    VEC(uint64_t) old; /* ascending */
} Census;

typedef struct Purge {
    TxnSystem *ts;
    UndoReader reader;
    UndoReader second;
    Arena arena;
    uint8_t *buf;
    UndoRec *rec; /* copy of the record at hand: its chunk may be spilled meanwhile */
    Census census;
    Lsn durable;
    uint64_t unlinked_to; /* pruning has taken the records of all commits up to here out of their chains */
    bool carried_purged;  /* on all pages, since the horizon was taken */
    bool damage_logged;
    bool only_forgets; /* on a follower: versions go, and no page changes */
} Purge;

/* horizon.c */
/* The caller frees out->old. Without memory for it, `young` is the horizon. */
void census_take(TxnSystem *ts, Census *out);
/* After a pass: cancels the oldest snapshot if too much is kept for it, or the disk is full. */
void horizon_enforce_limits(TxnSystem *ts, const Census *census, bool disk_full);
/* The two steps of cancelling the snapshots below `oldest`: the second follows when all readers have left the epoch since the first. */
void horizon_invalidate(TxnSystem *ts, uint64_t oldest);
void horizon_revoke(TxnSystem *ts, uint64_t oldest);

/* purge.c */
/* False before txn_sweep, except on a follower, whose purge needs no hooks. */
bool purge_may_run(const TxnSystem *ts);
/* Takes purge_mutex for one pass; does nothing unless purge may run. *out_left as for txn_purge. */
STATUS purge_pass(Ctx *cx, TxnSystem *ts, SweepExtent sweep, uint64_t *out_left);
/* One pass of a follower. *out_horizon: no commit up to there has versions any more. */
STATUS purge_forget_locked(Ctx *cx, TxnSystem *ts, uint64_t *out_horizon);
/* The first of all lanes; new ones are only ever put in front. */
UndoLane *purge_lanes(TxnSystem *ts);
/* Copies a record of a lane to pg->rec. */
STATUS purge_read(Ctx *cx, Purge *pg, UndoPtr ptr);
/* Takes from the start of the lane what is not above the horizon or unlinked_to. */
STATUS purge_lane(Ctx *cx, Purge *pg, UndoLane *lane);

/* dead_rows.c */
/* Is the slot a deleted row that nobody sees? `ptr`: the record of its delete, 0 in a sweep. The page is latched. */
bool is_dead(const BufFrame *f, const HeapPage *p, unsigned slot, UndoPtr ptr);
/* Puts such a row on ts->dead, after freeing those that are there if the list is full. */
STATUS purge_deleted(Ctx *cx, Purge *pg, DeadRow row);
/* Frees the rows on ts->dead with their index entries. After a failure those of some tables are still listed. */
STATUS dead_rows_free(Ctx *cx, Purge *pg);

/* cold_rows.c: moves the cold rows from ts->dead to ts->cold, or all back if they are due. */
STATUS cold_rows_exchange(Ctx *cx, Purge *pg, SweepExtent extent);

/* waiting_rows.c */
/* Frees the rows that are due, or with SWEEP_ALL all. After a failure some still wait. */
STATUS waiting_rows_free(Ctx *cx, Purge *pg, SweepExtent extent);
STATUS waiting_rows_forget(Ctx *cx, TxnSystem *ts, ObjId table); /* before the object is freed */

/* sweep.c */
/* ts->dead is empty. Fails only for the machine's reasons (memory, disk) and for interrupts. */
STATUS sweep_some(Ctx *cx, Purge *pg, SweepExtent extent);
size_t sweep_begin_locked(TxnSystem *ts); /* makes the pages listed so far due, and returns their number */
size_t sweep_pages_left(const TxnSystem *ts);

/* prune.c */
bool prune_due(const Purge *pg);
/* If due, after all lanes were purged; every commit that the census has seen is durable. */
STATUS prune(Ctx *cx, Purge *pg);

#endif
