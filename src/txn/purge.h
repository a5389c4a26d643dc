/*
 * txn/purge.h: what the files of a purge pass share: purge.c, prune.c and horizon.c. Private; all of it runs under purge_mutex.
 */
#ifndef RDB_TXN_PURGE_H
#define RDB_TXN_PURGE_H

#include "txn/txn_int.h"

/* The timestamps that anybody may still read at: those in `old`, and all from `young` on. */
typedef struct Census {
    uint64_t published;
    uint64_t horizon; /* the lowest of all */
    uint64_t second;  /* what the horizon would be without those who hold it */
    uint64_t young;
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
} Purge;

/* horizon.c */
/* The caller frees out->old. Without memory for it, `young` is the horizon. */
void census_take(TxnSystem *ts, Census *out);
/* After a pass: cancels the oldest snapshot if too much is kept for it, or the disk is full. */
void horizon_enforce_limits(TxnSystem *ts, const Census *census, bool disk_full);

/* purge.c */
/* The first of all lanes; new ones are only ever put in front. */
UndoLane *purge_lanes(TxnSystem *ts);
/* Copies a record of a lane to pg->rec. */
STATUS purge_read(Ctx *cx, Purge *pg, UndoPtr ptr);
/* Takes from the start of the lane what is not above the horizon or unlinked_to. */
STATUS purge_lane(Ctx *cx, Purge *pg, UndoLane *lane);

/* prune.c */
bool prune_due(const Purge *pg);
/* If due, after all lanes were purged; every commit that the census has seen is durable. */
STATUS prune(Ctx *cx, Purge *pg);

#endif
