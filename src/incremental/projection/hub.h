/*
 * incremental/projection/hub.h: which projections an engine has, and which of them are due. Private.
 *
 * Concurrency: `mutex` guards everything below but where a field says otherwise. It has RANK_LEAF, because the event
 * store takes it to announce a commit. At most one worker runs an entry, and only that worker frees it.
 */
#ifndef RDB_INCREMENTAL_PROJECTION_HUB_H
#define RDB_INCREMENTAL_PROJECTION_HUB_H

#include "incremental/projection/projection_int.h"

enum { PROJECTION_WORKERS_MAX = 4 };

typedef struct ProjectionHub ProjectionHub;

typedef struct HubEntry {
    ProjectionHub *hub;
    Oid database, view;
    TxnId creator;
    FeedWatch watch;       /* of the worker that runs it */
    struct HubEntry *next; /* in the queue, where it stands if it is due and not running */
    bool is_due, is_running;
    bool is_thorough;        /* projection_pass */
    int64_t not_before_us;   /* monotonic */
    int64_t behind_since_us; /* 0: it has caught up */
    unsigned n_failures;     /* passes in a row that did not commit */
    unsigned n_errors;       /* passes in a row that left the projection failed */
    uint64_t served;         /* ProjectionHub.clock at the start of its last thorough pass that has committed */
} HubEntry;

typedef struct HubWorker {
    ProjectionHub *hub;
    OsThread *thread;
    Session *session; /* of its own thread; NULL = none */
    Oid database;     /* of the session, */
    int32_t pid;      /* which may still be logging in; 0 = none */
} HubWorker;

struct ProjectionHub {
    Engine *engine;
    Mutex mutex;
    U64Map entries; /* database and view -> HubEntry */
    HubEntry *first, *last;
    uint64_t clock;
    HubWorker workers[PROJECTION_WORKERS_MAX];
    unsigned n_workers, n_idle;
    bool is_starting; /* a thread is being started for workers[n_workers] */
    bool is_stopping;
    /* These rise, and are parked on: when there is work, and when a pass has ended. */
    _Atomic uint32_t work, progress;
    Counter *updates, *rebuilds, *failures, *rows;
};

/* ---- hub.c ---- */

/* What a worker is to do with an entry. */
typedef struct HubJob {
    HubEntry *entry; /* NULL: nothing is due */
    TxnId creator;
    bool is_thorough, is_overdue; /* projection_pass */
    uint64_t clock;
    int64_t started_us;
} HubJob;

/* Waits for a job, at most `patience_us` unless that is negative. False: the hub stops. */
bool hub_take(ProjectionHub *hub, int64_t patience_us, HubJob *out_job);
/* Ends a job whose pass has committed. The next pass is due at the first commit after `position`; with LSN_NONE no
 * commit makes it due. */
void hub_finish(const HubJob *job, Lsn position);
/*
 * Schedules the pass again. The pause grows with each failure, unless the pass has only failed to get a lock. Returns
 * the number of consecutive failures.
 */
unsigned hub_retry(const HubJob *job, bool was_locked_out);
/*
 * Ends a job whose pass has left the projection failed, and schedules another attempt. The pause is a multiple of the
 * time that this one took, and doubles each time. projections_note ends it.
 */
void hub_back_off(const HubJob *job);
/* Ends the job of a paused projection and schedules another pass in two seconds, since a session of any group can
 * resume it. */
void hub_put_off(const HubJob *job);
/* Forgets the entry, unless it has become due again. */
void hub_retire(const HubJob *job);
/* Starts another worker if none is idle and there are more projections than workers. */
Status hub_add_worker(ProjectionHub *hub, Error *err);

/* ---- worker.c ---- */

/* Runs a worker thread, whose HubWorker is `arg`: takes and runs jobs until the hub stops. */
void worker_main(void *arg);

#endif
