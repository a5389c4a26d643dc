/*
 * session/replica/replica_int.h: the internal state of a replica, and its hooks in the rest of the session module.
 * README.md has the invariants.
 */
#ifndef RDB_SESSION_REPLICA_REPLICA_INT_H
#define RDB_SESSION_REPLICA_REPLICA_INT_H

#include "session/core.h"
#include "session/replica/replica.h"
#include "txn/replay/replay.h"

/*
 * The kinds of *notes*: WAL records by which the leader tells followers of locks and invalidations
 * (txn/replay/replay.h). These numbers are stored in the WAL.
 */
typedef enum ReplicaNote {
    NOTE_EXCLUSIVE = 1,     /* a lock tag: the transaction holds it in ACCESS EXCLUSIVE mode */
    NOTE_BARRIER = 2,       /* of no transaction; a lock tag: nobody uses an earlier definition of the table any more */
    NOTE_INVALIDATE = 3,    /* keys of the catalog cache that the commit changes */
    NOTE_ANNOUNCE = 4,      /* one byte of DID_* bits: what else sessions have to look at again after the commit */
    NOTE_DROP_DATABASE = 5, /* its OID: no session is in it */
} ReplicaNote;

enum { REPLAY_PID = -1 }; /* what pg_locks calls the holder of the replayed locks; no session has it */

/* Whether sessions may begin transactions. */
typedef enum Admission { ADMISSION_OPEN, ADMISSION_HELD, ADMISSION_ENDED } Admission;

/* How a session's transaction affects a change of the engine's role (SessionPrivate.cluster.replica_use). */
typedef enum ReplicaUse {
    USE_NONE,
    USE_AS_FOLLOWER,
    USE_AS_LEADER, /* a switchover waits for it */
    USE_WATCHED,   /* the same, and it has been open since engine_watch_transactions */
    USE_YIELDED,   /* session_yield_to_replay has rolled it back, and the client has yet to hear of that */
} ReplicaUse;

/*
 * The thread that changes the role owns what is not atomic, but for `locks`, which is the replay thread's while that
 * runs.
 */
typedef struct Replica {
    Engine *engine;
    struct EntryLog *log;
    bool leaves_archive;           /* EngineOptions */
    _Atomic bool is_unconfirmed;   /* founding.h */
    _Atomic uint32_t admission;    /* parked on while it is held */
    _Atomic uint32_t owed_count;   /* engine_owe_answer */
    LockOwner locks;               /* holds what the leader's transactions have locked, in the scope of a session */
    _Atomic uint64_t last_commit;  /* the timestamp of the last commit that was replayed */
    Counter *conflicts;            /* transactions that were ended for being in the way */
    OsThread *settler;             /* cleans up after the previous leader */
    _Atomic uint32_t is_unsettled; /* it is not done; parked on */
    _Atomic uint32_t settler_intr;
} Replica;

/* ---- opening and closing (replica.c) ---- */

/* Allocates e->replica, and marks the engine as a follower. */
STATUS replica_new(Engine *e, const EngineOptions *o, Error *err);

/*
 * Opens the store and the transaction system of a follower, with the hooks for WAL replay. It takes the place of
 * txn_open.
 */
STATUS replica_open_txns(Ctx *cx, Engine *e, const StoreConfig *store, const TxnConfig *config, const TxnHooks *hooks);

/* Starts WAL replay, as the last step of opening. */
STATUS replica_start(Ctx *cx, Engine *e);

/* Passes max_standby_streaming_delay on to WAL replay. */
void replica_apply_settings(Engine *e);

/*
 * Refuses new transactions, and stops WAL replay and the cleanup after a promotion, as the first step of closing. It
 * does nothing on a single server.
 */
void replica_stop(Engine *e);

/* Frees e->replica, if there is one, as the last step of closing. */
void replica_free(Engine *e);

/* ---- admission of transactions (admission.c) ---- */

/*
 * Admits a transaction that a replica's session is about to begin. It waits while transactions are held, and makes the
 * transaction read-only on a follower.
 */
STATUS replica_admit(Session *s);

/* Sets whether transactions may begin, and wakes the sessions that wait. ADMISSION_ENDED is final. */
void replica_set_admission(Replica *r, Admission to);

/* Brings the setting in_hot_standby up to date. */
void replica_show_role(Session *s);

/*
 * Waits until the previous leader's transactions and temporary tables are gone. Call it before a statement that may
 * lock writers out.
 */
STATUS replica_await_settled(Session *s);

/* Fails with 25006, "cannot execute <command> during recovery", if the engine is a follower. */
static inline Status replica_refuse(Session *s, const char *command)
{
    return engine_follows(s->engine)
               ? err_set(&s->error, ST_READ_ONLY_SQL_TRANSACTION, "cannot execute %s during recovery", command)
               : ST_OK;
}

/* ---- what a leader logs for its followers (notes.c); a single server logs nothing ---- */

/*
 * Logs the transaction's DID_* bits, so that followers invalidate their caches at its commit. It logs nothing if `did`
 * is 0 or the transaction has not written.
 */
STATUS replica_note_announcement(Ctx *cx, Txn *t, unsigned did);

/* Logs that the transaction holds an ACCESS EXCLUSIVE lock, which followers then take too. */
Status replica_note_exclusive(Ctx *cx, Txn *t, const LockTag *tag);

/* Logs that followers must wait for the current readers of the table, as concurrent DDL has done on the leader. */
Status replica_note_barrier(Ctx *cx, TxnSystem *ts, const LockTag *table);

/* Logs the catalog cache keys that the transaction's commit invalidates. It is a CatCommitHook. */
Status replica_note_keys(void *arg, Ctx *cx, Txn *t, Str keys);

/*
 * Logs the locks of the transactions that were prepared before the directory joined a cluster. No session is at work.
 */
STATUS replica_note_prepared(Ctx *cx, Engine *e);

/* Decodes the lock tag in the body of a NOTE_EXCLUSIVE or NOTE_BARRIER. Returns false if the body is malformed. */
MUST_CHECK bool replica_read_tag(Str body, LockTag *out_tag);

/* ---- what a follower does with that (apply.c) ---- */

/* Returns the callbacks by which WAL replay applies notes, commits and the ends of transactions. */
ReplayHooks replica_replay_hooks(Replica *r);

/* ---- sessions in the way (conflicts.c) ---- */

/*
 * These bits accompany an interrupt, and tell why it was sent. The session's error then becomes 40001
 * (replica_name_conflict). They lie above the bits of base/ctx.h, and do nothing by themselves.
 */
enum {
    INTR_FOR_REPLAY = 1u << 24,
    INTR_FOR_PROMOTION = 1u << 25,
    INTR_FOR_REPLICA = INTR_FOR_REPLAY | INTR_FOR_PROMOTION
};

/*
 * Takes an ACCESS EXCLUSIVE lock for WAL replay. Readers that hold a conflicting lock have until
 * txn_replay_deadline_us, and are then interrupted.
 */
STATUS conflicts_lock(Ctx *cx, Replica *r, const LockTag *tag);

/* Ends the sessions in a database, and waits until they are gone. */
STATUS conflicts_empty_database(Ctx *cx, Replica *r, Oid database);

/* Ends the transactions that sessions have begun on the follower, for a promotion. New transactions must be held. */
void conflicts_end_readers(Replica *r);

/*
 * Replaces the error of a call that has failed with `st` by a recovery conflict (40001), if replay or a promotion has
 * sent the interrupt. Returns the status to report.
 */
Status replica_name_conflict(Session *s, Status st);

/*
 * Fails with 40001 for the first statement after session_yield_to_replay has rolled the transaction back. Call it in a
 * failed block.
 */
STATUS replica_report_yield(Session *s);

/* ---- functions.c ---- */

/* Registers pg_last_wal_receive_lsn, pg_last_wal_replay_lsn and pg_last_xact_replay_timestamp. */
STATUS replica_functions_register(Registry *registry, Error *err);

#endif
