/*
 * txn/purge/purge_job.c: purge in the background, and at a stop.
 *
 * A stop gives purge config.last_purge_us and then interrupts it. That leaves what a crash would leave: the last checkpoint lists the
 * pages with deleted rows and the pending frees, and the next run purges them (sweep.c).
 */
#include "txn/purge/purge.h"

#include "base/minmax.h"
#include "txn/ctid/watch_int.h"

enum {
    IDLE_TURNS =
        50, /* an end is counted a moment before its undo may go, and frees wait for others: look again, seldom */
    /*
     * While no transaction ends, each sleep is twice the last, up to IDLE_TURNS. This is the limit if something is left
     * that the last pass could not purge either.
     */
    STUCK_TURNS = 10,
    /* Waking up costs more than purging a few transactions, so a low rate of them is purged in larger batches. */
    BATCH_TRANSACTIONS = 64,
    BATCH_TURNS_MAX = 10,
    SAY_EVERY_US = 10000000,
    CHUNKS_PER_MB = (1 << 20) / UNDO_CHUNK_BYTES,
};

typedef struct PurgeJob {
    TxnSystem *ts;
    Ctx cx;
    Error err;
    _Atomic uint32_t intr;
    int64_t said_us; /* when the pass began, or last told of its progress */
    uint64_t left;   /* after the last pass */
} PurgeJob;

/* Ctx.poll_hook. Relaxed, all: a time, a flag of this thread, and a figure that is only shown. */
static void watch_clock(void *arg)
{
    PurgeJob *job = arg;
    TxnSystem *ts = job->ts;
    const int64_t now = os_monotonic_us();
    const int64_t until = atomic_load_explicit(&ts->purge_until_us, memory_order_relaxed);
    pace_batch_check(&ts->pace, now);
    if (until != 0 && now >= until) {
        atomic_store_explicit(&job->intr, INTR_TERMINATE, memory_order_relaxed);
    } else if (now - job->said_us >= SAY_EVERY_US) {
        const uint64_t megabytes = atomic_load_explicit(&ts->undo.live_chunks, memory_order_relaxed) / CHUNKS_PER_MB;
        job->said_us = now;
        if (megabytes > 0) {
            log_line(ts->log, LOG_INFO, "purge: %llu MB of undo are left", (unsigned long long)megabytes);
        }
    }
}

static void job_init(PurgeJob *job, TxnSystem *ts)
{
    job->ts = ts;
    job->left = 0;
    atomic_init(&job->intr, 0);
    err_clear(&job->err);
    ctx_init(&job->cx, &job->err, ts->budget, NULL);
    job->cx.intr = &job->intr;
    job->cx.owner = job;
    job->cx.poll_hook = watch_clock;
}

/* Runs one pass and logs its failure. Returns whether nothing is left to purge. */
static bool job_run(PurgeJob *job, SweepExtent sweep)
{
    uint64_t left = 1;
    job->said_us = os_monotonic_us();
    Status st = store_state(job->ts->store, &job->err);
    if (st == ST_OK) {
        st = purge_pass(&job->cx, job->ts, sweep, &left);
    }
    if (st != ST_OK && st != ST_CRASH_SHUTDOWN && st != ST_ADMIN_SHUTDOWN) {
        log_error(job->ts->log, LOG_WARNING, &job->err, "purging");
    }
    err_clear(&job->err);
    job->left = left;
    return st == ST_OK && left == 0;
}

/* Transactions that have ended so far. */
static uint64_t count_ended(TxnSystem *ts)
{
    return atomic_load_explicit(&ts->commits, memory_order_relaxed) +
           atomic_load_explicit(&ts->aborts, memory_order_relaxed);
}

/* The length of the next sleep, if `n_ended` transactions have ended during one of `turns`. */
static unsigned next_turns(unsigned turns, uint64_t n_ended)
{
    if (n_ended == 0) {
        return MIN(2 * turns, IDLE_TURNS);
    }
    const uint64_t turns_for_batch = (uint64_t)turns * BATCH_TRANSACTIONS / n_ended;
    return (unsigned)MAX(1, MIN(turns_for_batch, BATCH_TURNS_MAX));
}

void purge_main(void *arg)
{
    TxnSystem *ts = arg;
    uint64_t seen = UINT64_MAX; /* ended before a pass that left nothing */
    uint64_t ended = 0;
    unsigned idle = 0, turns = 1;
    PurgeJob job;
    job_init(&job, ts);
    mutex_lock(&ts->job_mutex);
    while (!ts->stop) {
        (void)cond_wait_for(&ts->job_cond, &ts->job_mutex, turns * ts->config.purge_every_us);
        if (ts->replayer != NULL) {
            mutex_unlock(&ts->job_mutex);
            watches_grant_requests(&job.cx, ts);
            mutex_lock(&ts->job_mutex);
        }
        const uint64_t ended_before = ended, left_before = job.left;
        ended = count_ended(ts);
        idle += turns;
        turns = next_turns(turns, ended - ended_before);
        if (ts->stop || (ended == seen && idle < IDLE_TURNS)) {
            continue;
        }
        mutex_unlock(&ts->job_mutex);
        const bool ready = purge_may_run(ts); /* a pass before txn_sweep says nothing of what is left */
        seen = ready && job_run(&job, SWEEP_SLICE) ? ended : UINT64_MAX;
        if (seen == UINT64_MAX) {
            turns = !ready || job.left != left_before ? 1 : MIN(turns, STUCK_TURNS);
        }
        idle = 0;
        mutex_lock(&ts->job_mutex);
    }
    mutex_unlock(&ts->job_mutex);
}

void purge_stop(TxnSystem *ts, bool last_pass)
{
    PurgeJob job;
    job_init(&job, ts);
    /* What committed last can be purged once it is durable. */
    last_pass = last_pass && ts->store != NULL && wal_wait(&job.cx, ts->store, wal_end(ts->store)) == ST_OK;
    const int64_t until = os_monotonic_us() + (last_pass ? ts->config.last_purge_us : 0);
    atomic_store_explicit(&ts->purge_until_us, until > 0 ? until : 1, memory_order_relaxed); /* relaxed: a time */
    if (ts->purge_thread != NULL) {
        mutex_lock(&ts->job_mutex);
        ts->stop = true;
        cond_broadcast(&ts->job_cond);
        mutex_unlock(&ts->job_mutex);
        os_thread_join(ts->purge_thread);
    }
    if (last_pass) {
        (void)job_run(&job, SWEEP_ALL);
    }
}
