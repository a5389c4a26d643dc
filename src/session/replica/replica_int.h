/*
 * session/replica/replica_int.h: a replica from inside, and its hooks in the rest of the session module. README.md has the invariants.
 */
#ifndef RDB_SESSION_REPLICA_REPLICA_INT_H
#define RDB_SESSION_REPLICA_REPLICA_INT_H

#include "session/core.h"
#include "session/replica/replica.h"
#include "txn/replay/replay.h"

/* The kinds of notes (txn/replay/replay.h). These numbers are in the log. */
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

/* What the transaction of a replica's session is to a change of role; SessionPrivate.cluster.replica_use. */
typedef enum ReplicaUse {
    USE_NONE,
    USE_AS_FOLLOWER,
    USE_AS_LEADER, /* a switchover waits for it */
    USE_WATCHED,   /* the same, and it has been open since engine_watch_transactions */
    USE_YIELDED,   /* session_yield_to_replay has rolled it back, and the client has yet to hear of that */
} ReplicaUse;

/* The thread that changes the role owns what is not atomic, but for `locks`, which is the replay thread's while that runs. */
typedef struct Replica {
    Engine *engine;
    struct EntryLog *log;
    bool leaves_archive;           /* EngineOptions */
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

STATUS replica_new(Engine *e, const EngineOptions *o, Error *err);
/* txn_open for a follower. */
STATUS replica_open_txns(Ctx *cx, Engine *e, const StoreConfig *store, const TxnConfig *config, const TxnHooks *hooks);
/* The last step of opening: replay begins. */
STATUS replica_start(Ctx *cx, Engine *e);
void replica_apply_settings(Engine *e);
/* The first step of closing, and the last. Both take a single server's engine too. */
void replica_stop(Engine *e);
void replica_free(Engine *e);

/* ---- admission of transactions (admission.c) ---- */

/* Before a session of a replica begins a transaction. It waits while transactions are held, and makes it read-only on a follower. */
STATUS replica_admit(Session *s);
void replica_set_admission(Replica *r, Admission to); /* ADMISSION_ENDED is final */
/* Brings the setting in_hot_standby up to date. */
void replica_show_role(Session *s);
/* Before a statement that may lock writers out: waits until the previous leader's transactions and temporary tables are gone. */
STATUS replica_await_settled(Session *s);

/* 25006 on a follower: "cannot execute <command> during recovery". */
static inline Status replica_refuse(Session *s, const char *command)
{
    return engine_follows(s->engine)
               ? err_set(&s->error, ST_READ_ONLY_SQL_TRANSACTION, "cannot execute %s during recovery", command)
               : ST_OK;
}

/* ---- what a leader logs for its followers (notes.c) ---- */

/* They do nothing on a single server. */
STATUS replica_note_announcement(Ctx *cx, Txn *t, unsigned did);
Status replica_note_exclusive(Ctx *cx, Txn *t, const LockTag *tag);
Status replica_note_barrier(Ctx *cx, TxnSystem *ts, const LockTag *table);
Status replica_note_keys(void *arg, Ctx *cx, Txn *t, Str keys); /* a CatCommitHook */
/* Logs the locks of the transactions that were prepared before the directory joined a cluster. No session is at work. */
STATUS replica_note_prepared(Ctx *cx, Engine *e);
/* The body of NOTE_EXCLUSIVE or NOTE_BARRIER; false if it is none. */
MUST_CHECK bool replica_read_tag(Str body, LockTag *out_tag);

/* ---- what a follower does with that (apply.c) ---- */

ReplayHooks replica_replay_hooks(Replica *r);

/* ---- sessions in the way (conflicts.c) ---- */

/*
 * They accompany an interrupt, and tell why it was sent. The session's error then becomes 40001 (replica_name_conflict). They lie above the
 * bits of base/ctx.h, and do nothing by themselves.
 */
enum {
    INTR_FOR_REPLAY = 1u << 24,
    INTR_FOR_PROMOTION = 1u << 25,
    INTR_FOR_REPLICA = INTR_FOR_REPLAY | INTR_FOR_PROMOTION
};

/* Takes the lock for replay. Readers that hold it have until txn_replay_deadline_us, and are then interrupted. */
STATUS conflicts_lock(Ctx *cx, Replica *r, const LockTag *tag);
/* Ends the sessions in a database, and waits until they are gone. */
STATUS conflicts_empty_database(Ctx *cx, Replica *r, Oid database);
/* Ends the transactions that sessions have begun on the follower. Admission is held. */
void conflicts_end_readers(Replica *r);
/* For a call that has failed with `st` while an interrupt is pending. Returns the status of its error. */
Status replica_name_conflict(Session *s, Status st);
/* For a statement in a failed block: 40001 if it is the first after session_yield_to_replay. */
STATUS replica_report_yield(Session *s);

/* ---- functions.c ---- */

STATUS replica_functions_register(Registry *registry, Error *err);

#endif
