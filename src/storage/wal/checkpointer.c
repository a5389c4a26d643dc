/*
 * storage/wal/checkpointer.c: see checkpointer.h.
 */
#include "storage/wal/checkpointer.h"

#include "base/minmax.h"
#include "base/try.h"
#include "storage/frozen/frozen_int.h"

enum { SEGMENTS_LEAST = 4, INTERRUPT_LOOK_US = 20000, REPEAT_US = 10000000 };

/* ---- the thread ---- */

void checkpointer_wake_locked(Store *s)
{
    if (s->threads_running && checkpoint_due(s)) {
        cond_signal(&s->checkpointer.cond);
    }
}

void checkpointer_wake(Store *s)
{
    mutex_lock(&s->job_mutex);
    checkpointer_wake_locked(s);
    mutex_unlock(&s->job_mutex);
}

/* So that free space shows on the disk when CHECKPOINT returns. The page writer does the same, and reports failures. */
static void give_back_space(Ctx *cx, Store *s)
{
    bool has_more = false;
    if (space_reclaim(cx, s, false) != ST_OK || frozen_punch_some(cx, s, &has_more) != ST_OK) {
        err_clear(cx->err);
    }
}

/* Returns whether it has succeeded. Failures are logged every ten seconds at most. */
static bool run_checkpoint(Store *s, int64_t *io_quiet_until_us)
{
    Ctx *cx = &s->checkpointer.cx;
    if (atomic_load(&s->checkpoint_wanted) > atomic_load(&s->checkpoint_begun)) {
        give_back_space(cx, s);
    }
    const Status st = checkpoint_run(cx, s);
    if (st != ST_OK && st != ST_CRASH_SHUTDOWN && os_monotonic_us() >= *io_quiet_until_us) {
        log_error(s->log, LOG_WARNING, cx->err, "background writing");
        *io_quiet_until_us = os_monotonic_us() + REPEAT_US;
    }
    err_clear(cx->err);
    return st == ST_OK;
}

static void checkpointer_main(void *store)
{
    Store *s = store;
    int64_t quiet_until_us = 0;
    bool may_run = true;
    mutex_lock(&s->job_mutex);
    while (!atomic_load(&s->stop)) {
        if (may_run && !atomic_load(&s->read_only) && checkpoint_due(s)) {
            mutex_unlock(&s->job_mutex);
            may_run = run_checkpoint(s, &quiet_until_us);
            mutex_lock(&s->job_mutex);
        } else {
            cond_wait(&s->checkpointer.cond, &s->job_mutex);
            may_run = true;
        }
    }
    mutex_unlock(&s->job_mutex);
}

Status checkpointer_start(Ctx *cx, Store *s)
{
    Checkpointer *c = &s->checkpointer;
    err_clear(&c->err);
    ctx_init(&c->cx, &c->err, &s->job_budget, NULL);
    return os_thread_start("checkpointer", checkpointer_main, s, cx->err, &c->thread);
}

void checkpointer_join(Store *s)
{
    if (s->checkpointer.thread != NULL) {
        os_thread_join(s->checkpointer.thread);
        s->checkpointer.thread = NULL;
    }
}

/* ---- the length of the log ---- */

static uint64_t segments_filled(Store *s)
{
    const uint64_t first = atomic_load(&s->last_checkpoint_segment), current = atomic_load(&s->wal->segment);
    return current > first ? current - first : 0; /* a node's log can be cut back */
}

/* A checkpoint is due after half of max_wal_size. The cap keeps the sums of bytes from overflowing. */
static uint64_t segments_max(Store *s)
{
    const uint64_t cap = UINT64_MAX / 16, cycle_bytes = atomic_load(&s->checkpoint_wal_bytes);
    const uint64_t segments = 4 * MIN(cycle_bytes, cap) / s->config.wal_segment_bytes;
    return MAX(segments, SEGMENTS_LEAST);
}

uint64_t wal_length_bytes(Store *s)
{
    const uint64_t written = atomic_load(&s->wal->written), end = wal_end(s).v;
    return segments_filled(s) * s->config.wal_segment_bytes + (end > written ? end - written : 0);
}

uint64_t wal_segments_left(Store *s)
{
    const uint64_t used = segments_filled(s) + 1, most = segments_max(s);
    return most > used ? most - used : 0;
}

/* ---- slowing writers ---- */

/* An eighth of the bound, or a segment, is left for rollbacks and for operations that are admitted already. */
void throttle_advance(Store *s, uint64_t first_bytes, uint64_t done, uint64_t total)
{
    const uint64_t segments = segments_max(s), half = segments * s->config.wal_segment_bytes / 2;
    const uint64_t high = (segments - (segments + 7) / 8) * s->config.wal_segment_bytes;
    const uint64_t low = first_bytes < half ? half : MIN(first_bytes, high);
    atomic_store(&s->checkpointer.allowed_bytes, done < total ? low + (high - low) / total * done : high);
}

void throttle_end(Store *s)
{
    atomic_store(&s->checkpointer.allowed_bytes, 0);
}

bool throttle_holds(Store *s)
{
    const uint64_t allowed_bytes = atomic_load(&s->checkpointer.allowed_bytes);
    return allowed_bytes != 0 && wal_length_bytes(s) >= allowed_bytes;
}

Status throttle_wait(Ctx *cx, Store *s)
{
    while (throttle_holds(s) && !writer_is_caller(cx, s)) {
        TRY(store_state(s, cx->err));
        TRY(ctx_poll(cx));
        SYNC_POINT("checkpoint.throttled");
        ctx_wait_begin(cx, WAIT_CHECKPOINT);
        mutex_lock(&s->job_mutex);
        if (throttle_holds(s)) {
            (void)cond_wait_for(&s->checkpoint_cond, &s->job_mutex, INTERRUPT_LOOK_US);
        }
        mutex_unlock(&s->job_mutex);
        ctx_wait_end(cx);
    }
    return ST_OK;
}
