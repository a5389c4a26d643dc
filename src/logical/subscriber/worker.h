/*
 * logical/subscriber/worker.h: what the files of the subscriber share. Private. The invariants are in README.md.
 *
 * Terms
 *   worker   the thread of one subscription
 *   attempt  one session of a worker: it reads the subscription, copies tables, and follows the stream until it fails
 */
#ifndef RDB_LOGICAL_SUBSCRIBER_WORKER_H
#define RDB_LOGICAL_SUBSCRIBER_WORKER_H

#include "logical/subscriber/subscriber.h"
#include "session/core.h"

enum { COPIERS_MAX = 64, WORKER_ERROR_BYTES = 2048 };
#define NOT_PAUSED UINT64_MAX

typedef enum WorkerState {
    WORKER_STARTING,
    WORKER_COPYING,
    WORKER_FOLLOWING,
    WORKER_PAUSED,
    WORKER_FAILED
} WorkerState;

typedef struct StreamProgress {
    uint64_t received_lsn, applied_lsn, reported_lsn;
    int64_t sent_us, receipt_us, reported_us; /* as timestamps; 0 = never */
    int64_t transactions, changes, missing_rows;
} StreamProgress;

/* What the views show. */
typedef struct WorkerReport {
    WorkerState state;
    StreamProgress stream;
    int64_t apply_errors, copy_errors, reset_us;
    uint64_t error_lsn;
    char error[WORKER_ERROR_BYTES]; /* "" once the worker is past it */
    struct {
        int32_t pid;
        Oid table; /* 0 = it copies none */
    } copiers[COPIERS_MAX];
} WorkerReport;

typedef struct Worker {
    Engine *engine;
    Oid subscription, database;
    _Atomic int32_t pid;        /* of the attempt; 0 = none */
    _Atomic uint32_t wanted;    /* rises when the attempt is to end; changed under the mutex */
    _Atomic uint64_t pause_lsn; /* a transaction that commits here or later waits */
    /* Guarded by Subscriber.mutex: */
    OsThread *thread;
    uint32_t begun; /* `wanted` when the attempt began */
    bool is_done, is_dropped;
    int32_t paused_by;
    WorkerReport report;
    /* Of its thread: */
    uint64_t singly_up_to; /* transactions up to this position commit one by one */
    bool is_of_migration;  /* known from its first attempt on */
} Worker;

typedef struct Subscriber {
    Mutex mutex;
    U64Map workers; /* by subscription */
    _Atomic bool is_stopping;
    _Atomic uint32_t n_pauses; /* workers with `paused_by` */
} Subscriber;

typedef struct Attempt {
    Worker *worker;
    Session *session;
    Arena arena; /* of `sub` and `tables` */
    CatSubscription sub;
    CatSubscribed *tables; /* by rising OID */
    uint32_t n_tables;
    Oid origin;
    uint64_t start_lsn;
    Publisher publisher;
    WorkerState state;
    uint64_t failed_lsn; /* of the transaction that it was applying; 0 = none */
    bool failed_in_group;
} Attempt;

/* ---- workers.c ---- */

/* Locks Subscriber.mutex and returns the subscription's worker, or NULL if it has none. workers_leave must follow in
 * either case. */
Worker *workers_enter(Engine *e, Oid subscription);
/* Unlocks Subscriber.mutex. */
void workers_leave(Engine *e);
/* Locks Subscriber.mutex and returns the worker's report, for its own threads to use. workers_leave must follow. */
WorkerReport *worker_report(Worker *w);

/* ---- attempt.c ---- */

typedef enum AttemptEnd {
    ATTEMPT_AGAIN,    /* the next attempt begins at once */
    ATTEMPT_RESUME,   /* it begins wal_retrieve_retry_interval after the start of this one, which may be at once */
    ATTEMPT_LATER,    /* it begins wal_retrieve_retry_interval after the end of this one */
    ATTEMPT_DISABLED, /* from here on there is no next attempt */
    ATTEMPT_DROPPED,
} AttemptEnd;

/* Runs one attempt in a new session until it ends, and returns what the worker is to do next. */
AttemptEnd attempt_run(Worker *w);
/* Sets the state of the attempt, and publishes it in the worker's report. */
void attempt_set_state(Attempt *a, WorkerState state);
/* Opens a session of the first superuser with this pid, in which only replica triggers fire. */
STATUS worker_connect(Worker *w, int32_t pid, Error *err, Session **out_session);
/* Rolls back and closes the session. A failure `st` is returned, with the session's error in `err`. */
STATUS worker_disconnect(Session *s, Status st, Error *err);
/* Begins a READ COMMITTED transaction and a statement, which pg_stat_activity shows as `activity`. */
STATUS worker_begin_txn(Session *s, const char *activity);
/* Commits the transaction and marks the session as idle. */
STATUS worker_commit_txn(Session *s);
/* Returns the server-wide value of an integer setting. */
static inline int64_t worker_setting(const Worker *w, SettingId id)
{
    return server_setting(w->engine->settings, id).i;
}

/* ---- copy.c, stream.c, views.c ---- */

/* Copies the tables that are not ready, and notes that in a->tables. */
STATUS copy_tables(Attempt *a);
/* Receives and applies the publisher's stream of changes. It returns only with a failure. */
STATUS stream_follow(Attempt *a);
/* Registers the SQL functions for subscriptions and replication origins. */
STATUS subscriber_register(Registry *registry, Error *err);
/* Fails with 0A000 if a published column has money that would be read as another amount here. a->publisher must be
 * open. */
STATUS publisher_check_money(Attempt *a);

#endif
