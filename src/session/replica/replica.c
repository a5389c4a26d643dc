/*
 * session/replica/replica.c: the life of an engine in a cluster: opening as a follower, promotion, the end.
 */
#include <limits.h>

#include "audit/health.h"
#include "catalog/following.h"
#include "feed/store.h"
#include "session/cluster/config_ops.h"
#include "session/engine/archiving.h"
#include "session/engine/part.h"
#include "session/replica/founding.h"
#include "session/replica/replica_int.h"
#include "session/stats/metrics.h"
#include "session/transaction/two_phase.h"
#include "txn/losers/losers.h"

enum { ARENA_BYTES = 4096 };

/* ---- the role ---- */

uint64_t engine_audit_failures(const Engine *e)
{
    return e->audit != NULL ? audit_failures(e->audit) : 0;
}

bool engine_is_follower(const Engine *e)
{
    return engine_follows(e);
}

const EngineCluster *engine_cluster(const Engine *e)
{
    return e->cluster;
}

TxnSystem *engine_txns(Engine *e)
{
    return e->txns;
}

Lsn engine_replayed_lsn(Engine *e)
{
    return lsn_min(txn_replayed_lsn(e->txns), wal_durable(engine_store(e)));
}

Status engine_wait_replayed(Ctx *cx, Engine *e, Lsn lsn, int64_t timeout_us)
{
    return txn_wait_replayed(cx, e->txns, lsn, timeout_us);
}

/* ---- opening ---- */

Status replica_new(Engine *e, const EngineOptions *o, Error *err)
{
    Replica *r = mem_alloc0(&e->budget, sizeof *r);
    if (r == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    r->engine = e;
    r->log = o->entry_log;
    r->leaves_archive = o->leaves_archive;
    e->replica = r;
    atomic_store(&e->is_follower, true);
    bool is_unconfirmed = false;
    TRY(vfs_exists(e->vfs, UNCONFIRMED_FILE, err, &is_unconfirmed));
    atomic_store(&r->is_unconfirmed, is_unconfirmed);
    if (is_unconfirmed) {
        log_line(e->log, LOG_NOTICE, UNCONFIRMED_TEXT ", so it takes no writes. " UNCONFIRMED_HINT);
    }
    return ST_OK;
}

Status replica_open_txns(Ctx *cx, Engine *e, const StoreConfig *store, const TxnConfig *config, const TxnHooks *hooks)
{
    Replica *r = e->replica;
    const ReplayHooks replay = replica_replay_hooks(r);
    engine_lend_master_keys(e, store->entry_log);
    TRY(txn_open_follower(cx, e->vfs, &e->budget, e->log, store, config, hooks, &replay, &e->txns));
    lock_owner_init(&r->locks, txn_locks(e->txns), REPLAY_PID);
    catalog_set_commit_hook(e->catalog, replica_note_keys, NULL);
    return ST_OK;
}

Status replica_start(Ctx *cx, Engine *e)
{
    Replica *r = e->replica;
    r->conflicts = counter_new(engine_metrics(e), "rustdb_replay_conflicts_total", NULL,
                               "Transactions that were ended for a lock that replay needed, or for a promotion.");
    return r->conflicts != NULL ? txn_replay_start(cx, e->txns) : ctx_nomem(cx, sizeof *r);
}

void replica_apply_settings(Engine *e)
{
    const int64_t delay_ms = server_setting(e->settings, SETTING_max_standby_streaming_delay).i;
    txn_set_replay_delay(e->txns, delay_ms < 0 ? -1 : delay_ms * 1000);
}

/* ---- promotion ---- */

typedef struct Job {
    Ctx cx;
    Arena arena;
} Job;

static void job_init(Job *job, Engine *e, Error *err)
{
    arena_init(&job->arena, &e->budget, ARENA_BYTES);
    ctx_init(&job->cx, err, &e->budget, &job->arena);
}

static Status clean_up(Ctx *cx, Engine *e)
{
    TRY(txn_wait_losers(cx, e->txns));
    return engine_sweep_temporary(cx, e);
}

static void report(Engine *e, Status st, Error *err, const char *doing)
{
    if (st != ST_OK && atomic_load(&e->replica->settler_intr) == 0 && engine_state(e, NULL) == ST_OK) {
        log_error(e->log, LOG_WARNING, err, doing);
    }
    err_clear(err);
}

/*
 * Cleans up after the previous leader, and resumes background work. A single server does this before its first session;
 * here only DDL waits for it (R6).
 */
static void settle(void *arg)
{
    Replica *r = arg;
    Engine *e = r->engine;
    Error err;
    Job job;
    err_clear(&err);
    job_init(&job, e, &err);
    job.cx.intr = &r->settler_intr;
    report(e, clean_up(&job.cx, e), &err, "dropping the temporary tables of the previous leader");
    report(e, parts_step(&job.cx, e, STEP_UPGRADE), &err, "binding the rules and routines of an earlier format");
    atomic_store(&r->is_unsettled, 0);
    os_unpark(&r->is_unsettled, UINT_MAX);
    report(e, e->has_threads ? parts_step(&job.cx, e, STEP_SETTLED) : ST_OK, &err, "resuming background work");
    report(e, parts_step(&job.cx, e, STEP_REBUILD), &err, "rebuilding what an earlier format has stored");
    arena_done(&job.arena);
}

static Status release_locks(void *arg, Ctx *cx)
{
    (void)cx;
    lock_release_session_all(&((Replica *)arg)->locks);
    return ST_OK;
}

/* The archive's settings may be read again at any time. */
static Status start_archiving(Ctx *cx, Engine *e)
{
    if (e->cluster != NULL && e->cluster->config != NULL) {
        e->cluster->config->promoting(e->cluster->config_arg);
    }
    mutex_lock(&e->reload_mutex);
    const Status st = archiving_start(cx, e, &(EngineOptions){.leaves_archive = e->replica->leaves_archive});
    mutex_unlock(&e->reload_mutex);
    return st;
}

/* Performs the steps of a promotion. All that a writer relies on is ready before the first one is admitted (R5). */
static Status take_over(Ctx *cx, Engine *e, Lsn log_end)
{
    Replica *r = e->replica;
    replica_set_admission(r, ADMISSION_HELD);
    conflicts_end_readers(r);
    TRY(txn_promote(cx, e->txns, log_end, release_locks, r));
    TRY(replica_note_prepared(cx, e));
    TRY(catalog_lead(cx, e->catalog));
    TRY(txn_sweep(cx, e->txns));
    TRY(feed_lead(cx, e->feed));
    TRY(start_archiving(cx, e));
    TRY(parts_step(cx, e, STEP_PROMOTE));
    atomic_store(&r->is_unsettled, 1);
    atomic_store(&e->is_follower, false);
    replica_set_admission(r, ADMISSION_OPEN);
    if (!e->has_threads) {
        settle(r);
        return ST_OK;
    }
    TRY(os_thread_start("settle", settle, r, cx->err, &r->settler));
    return parts_step(cx, e, STEP_LEAD);
}

Status engine_promote(Engine *e, Lsn log_end, Error *err)
{
    const int64_t begin_us = os_monotonic_us();
    Job job;
    ASSERT(engine_follows(e));
    job_init(&job, e, err);
    const Status st = take_over(&job.cx, e, log_end);
    arena_done(&job.arena);
    if (st != ST_OK) {
        engine_depose(e, "its promotion has failed");
        return st;
    }
    log_line(e->log, LOG_INFO, "the engine takes writes from %X/%X on, after a promotion of %lld ms",
             (unsigned)(log_end.v >> 32), (unsigned)log_end.v, (long long)((os_monotonic_us() - begin_us) / 1000));
    return ST_OK;
}

/* ---- the end ---- */

void engine_depose(Engine *e, const char *reason)
{
    Error err;
    err_clear(&err);
    if (engine_state(e, NULL) == ST_OK) {
        (void)err_set(&err, ST_CRASH_SHUTDOWN, "%s", reason);
        (void)store_stop(engine_store(e), "the engine of this node stops", &err);
    }
    replica_set_admission(e->replica, ADMISSION_ENDED);
}

void replica_stop(Engine *e)
{
    Replica *r = e->replica;
    if (r == NULL || e->txns == NULL) {
        return;
    }
    atomic_store(&r->settler_intr, INTR_TERMINATE);
    os_unpark(&r->settler_intr, UINT_MAX);
    replica_set_admission(r, ADMISSION_ENDED);
    if (r->settler != NULL) {
        os_thread_join(r->settler);
        r->settler = NULL;
    }
    txn_replay_stop(e->txns);
    lock_owner_done(&r->locks);
}

void replica_free(Engine *e)
{
    mem_free(&e->budget, e->replica, e->replica != NULL ? sizeof *e->replica : 0);
    e->replica = NULL;
}
