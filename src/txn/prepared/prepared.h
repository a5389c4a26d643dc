/*
 * txn/prepared/prepared.h: prepared transactions, the participant's side of two-phase commit. prepared/README.md has the invariants and the log format.
 *
 * Key idea: a prepared transaction is a running writer that belongs to no session and has no snapshot. Readers, writers, purge and
 * checkpoints treat it like any other, and it ends by txn_commit or txn_abort. All that is added is its *state* in the log: what
 * recovery needs, beside the undo records, to make it a running writer again.
 */
#ifndef RDB_TXN_PREPARED_H
#define RDB_TXN_PREPARED_H

#include "base/map.h"
#include "base/str.h"
#include "txn/txn.h"

enum { PREPARED_GID_BYTES = 200 }; /* with the terminating zero, as in PostgreSQL */

/* ---- the state: tagged sections of any length ---- */

/* These numbers are in the log. */
typedef enum PreparedTag {
    PREPARED_IDENTITY = 1, /* txn: owner, database, time, reserved log space, gid */
    PREPARED_LOCKS = 2,    /* txn: what it holds in the lock manager */
    PREPARED_FREES = 3,    /* txn: the objects and overflow chains that its commit frees */
    PREPARED_READS = 4,    /* txn: what it has read, if it was validated */
    PREPARED_MARK = 5,     /* txn: its mark, if it is part of a distributed transaction */
    PREPARED_CATALOG = 16, /* catalog: the cache keys that its commit invalidates */
    PREPARED_SESSION = 17, /* session: whether it changed definitions and types */
    PREPARED_COUNTS = 18,  /* session: how many rows it changed in which table */
    PREPARED_EVENTS = 19,  /* session: its CommitNote, if it wrote events */
    PREPARED_OUTBOX = 20,  /* session: its changes that home must record; from format 4 on */
} PreparedTag;

/* What is appended to `state` between the two calls is the section's content. Lack of memory shows in txn_prepare. */
MUST_CHECK size_t prepared_section_begin(StrBuf *state, PreparedTag tag);
void prepared_section_end(StrBuf *state, size_t begin);
void prepared_put_u64(StrBuf *state, uint64_t value);
/* A section of a claimed transaction, valid until that ends; empty if there is none. */
Str prepared_section(const Txn *t, PreparedTag tag);

/* ---- preparing and ending ---- */

typedef struct PreparedInfo {
    char gid[PREPARED_GID_BYTES];
    TxnId id;
    uint32_t owner, database; /* numbers of the caller's, not interpreted here */
    int64_t wall_us;          /* when it was prepared */
} PreparedInfo;

/*
 * Prepares the transaction under the global identifier `gid`; `sections` is the part of the state that the layers above have made.
 * On success *io_txn is NULL. On failure the caller must abort *io_txn, which may have moved to another address.
 * Statuses: 40001, 22023 (gid too long), 42710 (gid in use), 55000 and 53200 (TxnConfig.max_prepared), those of lock_transfer and op_begin.
 */
STATUS txn_prepare(Ctx *cx, Txn **io_txn, Str gid, uint32_t owner, uint32_t database, const StrBuf *sections);

/* Decides whether the caller may end the transaction. Runs under a leaf mutex. */
typedef Status PreparedPermit(void *arg, Ctx *cx, const PreparedInfo *info);
/*
 * Takes a prepared transaction in order to end it by txn_commit or txn_abort. After a commit that failed it is still prepared, and
 * prepared_unclaim gives it back. `permit` may be NULL. Statuses: 42704, 55000 (somebody else has claimed it), those of `permit`.
 */
STATUS prepared_claim(Ctx *cx, TxnSystem *ts, Str gid, PreparedPermit *permit, void *arg, Txn **out_txn);
void prepared_unclaim(Txn *t);

/*
 * What must be durable before a client hears anything about prepared transactions: that one was prepared, has ended, exists or does
 * not exist. To be asked after the call that found it out.
 */
Lsn prepared_gate(TxnSystem *ts);

/* Is it prepared, and has not ended yet? */
bool prepared_exists(TxnSystem *ts, TxnId id);

typedef Status PreparedVisit(void *arg, const PreparedInfo *info);
/* Calls fn for all prepared transactions in the order of their ids, with copies and no lock held, until it fails. */
STATUS prepared_each(Ctx *cx, TxnSystem *ts, PreparedVisit *fn, void *arg);

/* ---- for the verifier ---- */

/* What prepared transactions have put into the pages and no snapshot sees. All fields are private. */
typedef struct PreparedFootprint {
    U64Map objects;     /* created: id -> header page */
    U64Map inserted;    /* page and group of 64 slots -> a bit for each slot */
    U64Map rows;        /* table -> rows inserted */
    U64Map chain_pages; /* table -> pages of the overflow chains that only before images refer to */
} PreparedFootprint;

/* The engine must be at rest. footprint_done is needed after a failure too. */
STATUS footprint_take(Ctx *cx, TxnSystem *ts, PreparedFootprint *out);
void footprint_done(PreparedFootprint *f);
U64Map *footprint_objects(PreparedFootprint *f); /* id -> header page; the caller may add to it */
bool footprint_has_object(const PreparedFootprint *f, ObjectRef ref);
bool footprint_has_row(const PreparedFootprint *f, Tid tid);
/* Corrects what heap_check has counted in a table's pages to what is committed. */
void footprint_discount(const PreparedFootprint *f, const TxnTable *table, HeapCheck *io_check);

#endif
