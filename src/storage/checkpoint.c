/*
 * storage/checkpoint.c: fuzzy, paced checkpoints.
 *
 * Begin at B = the log's end; the layers above append what they must find again; every page dirtied before B is written; the end
 * record names the position from which redo must start: the oldest first-dirty LSN still unwritten (pages dirtied since B), and
 * not after B. Only then the control file points to it, and the log before it is recycled, unless it is held
 * (archive/hold.h).
 *
 * C1  control.redo_lsn <= first-dirty LSN of every page whose newest content is not in place, for all time after the
 *     control file was written: recovery from it finds every change.
 *
 * A follower logs nothing. It makes a *restartpoint* of the leader's checkpoint that it has replayed last: it writes its own
 * older pages, and then the control file.
 */
#include "storage/checkpoint.h"

#include "base/observe/log_record.h"
#include "base/try.h"
#include "storage/archive/archive_int.h"
#include "storage/wal/checkpoint_log.h"
#include "storage/wal/checkpointer.h"
#include "storage/follow/follow_int.h"

enum { PACE_US = 2000 };

/* Has the log filled so much disk, or is space wanted and a checkpoint likely to free some? */
static bool due_by_space(Store *s)
{
    uint64_t segments = atomic_load_explicit(&s->wal->segment, memory_order_acquire) -
                        atomic_load_explicit(&s->last_checkpoint_segment, memory_order_relaxed);
    if (atomic_load_explicit(&s->wal->space_wanted, memory_order_acquire) && segments > 0) {
        return true;
    }
    if (atomic_load_explicit(&s->wal->kept_released, memory_order_relaxed)) {
        return true;
    }
    /* Small commits fill blocks badly: bytes on disk may be many times those of the log. */
    return segments > 1 && (segments - 1) * s->config.wal_segment_bytes >=
                               atomic_load_explicit(&s->checkpoint_wal_bytes, memory_order_relaxed);
}

void store_set_checkpoints(Store *s, uint64_t wal_bytes, int64_t every_us, bool log)
{
    /* Relaxed: the threads look at them again and again. */
    atomic_store_explicit(&s->checkpoint_wal_bytes, wal_bytes, memory_order_relaxed);
    atomic_store_explicit(&s->wal->cycle_bytes, wal_bytes, memory_order_relaxed);
    atomic_store_explicit(&s->checkpoint_every_us, every_us, memory_order_relaxed);
    atomic_store_explicit(&s->wal->period_us, every_us, memory_order_relaxed);
    atomic_store_explicit(&s->log_checkpoints, log, memory_order_relaxed);
}

static bool is_asked_for(Store *s)
{
    return atomic_load_explicit(&s->checkpoint_wanted, memory_order_acquire) >
           atomic_load_explicit(&s->checkpoint_begun, memory_order_acquire);
}

bool checkpoint_due(Store *s)
{
    if (atomic_load_explicit(&s->status, memory_order_acquire) != STORE_RUNNING) {
        return false;
    }
    if (store_is_follower(s)) { /* Relaxed: the position itself is read under the mutex. */
        return atomic_load_explicit(&s->following.restart_due, memory_order_relaxed) || is_asked_for(s);
    }
    uint64_t since = wal_end(s).v - atomic_load_explicit(&s->last_checkpoint_lsn, memory_order_relaxed);
    int64_t every_us = atomic_load_explicit(&s->checkpoint_every_us, memory_order_relaxed);
    if (since >= atomic_load_explicit(&s->checkpoint_wal_bytes, memory_order_relaxed) || due_by_space(s)) {
        return true;
    }
    if (every_us > 0 && since > 256 &&
        os_monotonic_us() - atomic_load_explicit(&s->last_checkpoint_us, memory_order_relaxed) >= every_us) {
        return true;
    }
    return is_asked_for(s);
}

static Lsn oldest_dirty(Store *s, Lsn begin)
{
    writer_lock(s);
    Lsn oldest = dirty_oldest_locked(&s->pool, begin);
    mutex_unlock(&s->writer.mutex);
    return oldest;
}

/* Somebody waits for the checkpoint, or new log piles up fast: no pause. */
static bool in_a_hurry(Store *s)
{
    uint64_t since = wal_end(s).v - atomic_load_explicit(&s->last_checkpoint_lsn, memory_order_relaxed);
    uint64_t limit = atomic_load_explicit(&s->checkpoint_wal_bytes, memory_order_relaxed); /* a setting */
    return !s->threads_running || atomic_load_explicit(&s->stop, memory_order_acquire) || since > limit + limit / 2 ||
           wal_length_bytes(s) > limit + limit / 2 ||
           atomic_load_explicit(&s->checkpoint_wanted, memory_order_acquire) >
               atomic_load_explicit(&s->checkpoint_done, memory_order_acquire);
}

static Status write_all_before(Ctx *cx, Store *s, Lsn begin)
{
    const uint32_t full = s->writer.batch_pages;
    const uint64_t first_bytes = wal_length_bytes(s), first_writes = atomic_load(&s->pool.writes);
    const uint64_t total = atomic_load(&s->pool.n_dirty);
    uint32_t written = full;
    atomic_store(&s->checkpointer.writes_below, begin.v);
    while (written >= full || oldest_dirty(s, begin).v < begin.v) {
        /* The page writer takes these pages first too, so its writes count. */
        throttle_advance(s, first_bytes, atomic_load(&s->pool.writes) - first_writes, total);
        Status st = writer_batch(cx, s, begin, &written);
        if (st == ST_OK && written == 0 && lsn_lt(oldest_dirty(s, begin), begin)) {
            /* What is left is latched, perhaps by somebody who waits for a clean frame: make some, look again. */
            uint32_t others;
            st = writer_batch(cx, s, LSN_MAX, &others);
            os_yield();
        }
        if (st != ST_OK) {
            return st;
        }
        count_own(&s->checkpoint_pages, written);
        if (written >= full && !in_a_hurry(s)) {
            os_sleep_us(PACE_US);
        }
    }
    throttle_advance(s, first_bytes, total, total);
    return ST_OK;
}

static Status log_plain(Ctx *cx, Store *s, uint8_t type, const void *body, uint32_t len, Lsn *out_end)
{
    StoreOp op;
    /* As a rollback: a checkpoint must go through on a full disk, it is what frees log space. */
    OpNeed need = {.wal_bytes = wal_record_bytes(0, len), .is_undo = true};
    Status st = op_begin(cx, s, &need, &op);
    if (st == ST_OK) {
        *out_end = store_log(&op, type, 0, TXN_NONE, NULL, 0, body, len);
        op_end(&op);
    }
    return st;
}

/* The pages are written, and the log is durable up to `end`. */
static Status point_control_to(Ctx *cx, Store *s, Lsn begin, Lsn redo, Lsn replay, Lsn end)
{
    SYNC_POINT("checkpoint.before_control");
    s->control.begin_lsn = begin.v;
    s->control.redo_lsn = redo.v;
    s->control.replay_lsn = replay.v;
    s->control.checkpoint_lsn = end.v;
    s->control.next_object = object_ids_promised(s);
    s->control.clean = 0;
    Status st = control_write(cx, s);
    if (st == ST_OK) {
        st = control_write(cx, s); /* the other copy too: the log that it names is about to go */
    }
    if (st == ST_OK) {
        st = wal_recycle(cx, s->wal, holds_keep_from(s, redo));
    }
    return st == ST_OK ? wal_trim(cx, s->wal) : st;
}

static Status checkpoint_locked(Ctx *cx, Store *s)
{
    if (atomic_load_explicit(&s->read_only, memory_order_acquire)) {
        return store_failed_error(s, cx->err);
    }
    Lsn begin = wal_end(s);
    Lsn needed = LSN_MAX;
    Lsn end;
    s->checkpointer.keeps_from = LSN_MAX;
    Status st = log_plain(cx, s, WAL_CHECKPOINT_BEGIN, &begin.v, sizeof begin.v, &end);
    if (st == ST_OK && s->wal->entries != NULL) {
        st = archive_state_log(cx, s, NULL);
    }
    if (st == ST_OK) {
        st = clock_log_write(cx, s);
    }
    if (st == ST_OK && s->registry.hooks.checkpoint != NULL) {
        st = s->registry.hooks.checkpoint(s->registry.hooks.arg, cx, begin, &needed);
    }
    if (st == ST_OK) {
        st = write_all_before(cx, s, begin);
    }
    if (st != ST_OK) {
        return st;
    }
    const Lsn replay = holds_lower_redo(s, lsn_min(needed, oldest_dirty(s, begin)));
    const Lsn redo = lsn_min(replay, s->checkpointer.keeps_from);
    uint64_t body[2] = {begin.v, redo.v};
    st = log_plain(cx, s, WAL_CHECKPOINT_END, body, sizeof body, &end);
    if (st == ST_OK) {
        st = wal_wait(cx, s, end);
    }
    if (st != ST_OK) {
        return st;
    }
    return point_control_to(cx, s, begin, redo, replay, end);
}

/* ---- restartpoints ---- */

void restartpoint_offer(Store *s, const WalRecord *checkpoint_end)
{
    const uint8_t *body = checkpoint_end->body;
    mutex_lock(&s->job_mutex);
    s->following.restart = (Restartpoint){{load_u64(body)}, {load_u64(body + 8)}, checkpoint_end->end};
    atomic_store_explicit(&s->following.restart_due, true, memory_order_relaxed); /* relaxed: under the mutex */
    checkpointer_wake_locked(s);
    mutex_unlock(&s->job_mutex);
}

static Status restart_at(Ctx *cx, Store *s, Restartpoint point)
{
    if (point.end.v <= s->control.checkpoint_lsn) {
        return ST_OK;
    }
    /* A new leader may name an older position than its predecessor did. That log is no longer here, and is not needed. */
    const Lsn redo = holds_lower_redo(s, lsn_max(point.redo, (Lsn){s->control.redo_lsn}));
    TRY(write_all_before(cx, s, redo));
    return point_control_to(cx, s, point.begin, redo, redo, point.end);
}

static Status restartpoint_locked(Ctx *cx, Store *s)
{
    Following *f = &s->following;
    mutex_lock(&s->job_mutex);
    const Restartpoint point = f->restart;
    mutex_unlock(&s->job_mutex);
    TRY(restart_at(cx, s, point));
    mutex_lock(&s->job_mutex);
    atomic_store_explicit(&f->restart_due, f->restart.end.v != point.end.v, memory_order_relaxed); /* likewise */
    mutex_unlock(&s->job_mutex);
    return ST_OK;
}

/* ---- running either ---- */

Status checkpoint_run(Ctx *cx, Store *s)
{
    mutex_lock(&s->checkpoint_mutex);
    uint64_t wanted = atomic_load_explicit(&s->checkpoint_wanted, memory_order_acquire);
    atomic_store_explicit(&s->checkpoint_begun, wanted, memory_order_release);
    uint64_t begin = wal_end(s).v;
    uint64_t segment = atomic_load_explicit(&s->wal->segment, memory_order_acquire);
    uint64_t last = atomic_load_explicit(&s->last_checkpoint_lsn, memory_order_relaxed);
    int64_t start_us = os_monotonic_us();
    const uint64_t synced_us = count_read(&s->data_sync_us);
    const bool is_forced = wanted > atomic_load_explicit(&s->checkpoint_done, memory_order_relaxed);
    bool asked = is_forced || due_by_space(s) ||
                 begin - last >= atomic_load_explicit(&s->checkpoint_wal_bytes, memory_order_relaxed);
    atomic_store_explicit(&s->wal->space_wanted, false, memory_order_release);
    atomic_store_explicit(&s->wal->kept_released, false, memory_order_relaxed);
    const bool follows = store_is_follower(s);
    const CheckpointStart start = checkpoint_log_start(s, is_forced ? "immediate force wait" : asked ? "wal" : "time");
    Status st = follows ? restartpoint_locked(cx, s) : checkpoint_locked(cx, s);
    begin = follows ? lsn_max((Lsn){last}, (Lsn){s->control.begin_lsn}).v : begin;
    count_own(asked ? &s->checkpoints_asked : &s->checkpoints_timed, 1);
    const uint64_t took_us = (uint64_t)(os_monotonic_us() - start_us), sync_us = count_read(&s->data_sync_us) - synced_us;
    count_own(&s->checkpoint_us, took_us);
    count_own(&s->checkpoint_sync_us, sync_us < took_us ? sync_us : took_us);
    if (st == ST_OK) {
        atomic_store_explicit(&s->last_checkpoint_segment, segment, memory_order_relaxed);
        atomic_store_explicit(&s->last_checkpoint_lsn, begin, memory_order_relaxed);
        atomic_store_explicit(&s->last_checkpoint_us, os_monotonic_us(), memory_order_relaxed);
    }
    if (st == ST_OK && log_is_postgres(s->log)) {
        checkpoint_log_complete(s, &start, took_us, sync_us < took_us ? sync_us : took_us, begin - last);
    } else if (st == ST_OK) {
        bool wanted_in_log = atomic_load_explicit(&s->log_checkpoints, memory_order_relaxed);
        log_line(s->log, wanted_in_log ? LOG_INFO : LOG_DEBUG,
                 "%s complete: %lld ms, %llu KiB of log since the last one; redo from %llu",
                 follows ? "restartpoint" : "checkpoint",
                 (long long)(os_monotonic_us() - start_us) / 1000, (unsigned long long)(begin - last) / 1024,
                 (unsigned long long)s->control.redo_lsn);
    }
    atomic_store(&s->checkpointer.writes_below, 0);
    throttle_end(s);
    mutex_unlock(&s->checkpoint_mutex);
    mutex_lock(&s->job_mutex);
    if (st == ST_OK && atomic_load_explicit(&s->checkpoint_done, memory_order_relaxed) < wanted) {
        atomic_store_explicit(&s->checkpoint_done, wanted, memory_order_release);
    }
    if (st != ST_OK) {
        s->checkpoint_errors++;
    }
    cond_broadcast(&s->checkpoint_cond);
    mutex_unlock(&s->job_mutex);
    return st;
}

enum { INTERRUPT_LOOK_US = 20 * 1000 };

Status store_checkpoint(Ctx *cx, Store *s)
{
    return store_checkpoint_until(cx, s, INT64_MAX);
}

Status store_checkpoint_until(Ctx *cx, Store *s, int64_t deadline_us)
{
    if (writer_is_caller(cx, s)) {
        atomic_fetch_add_explicit(&s->checkpoint_wanted, 1, memory_order_acq_rel);
        return checkpoint_run(cx, s);
    }
    SYNC_POINT("checkpoint.wait");
    ctx_wait_begin(cx, WAIT_CHECKPOINT);
    mutex_lock(&s->job_mutex);
    /* Before asking: the answer may be there before we look. */
    uint64_t errors = s->checkpoint_errors;
    uint64_t mine = atomic_fetch_add_explicit(&s->checkpoint_wanted, 1, memory_order_acq_rel) + 1;
    checkpointer_wake_locked(s);
    Status st = ST_OK;
    while (st == ST_OK && atomic_load_explicit(&s->checkpoint_done, memory_order_acquire) < mine &&
           s->checkpoint_errors == errors && !store_failed(s) &&
           !atomic_load_explicit(&s->read_only, memory_order_acquire)) {
        (void)cond_wait_for(&s->checkpoint_cond, &s->job_mutex, INTERRUPT_LOOK_US);
        st = ctx_interrupted(cx); /* ends the wait; the checkpoint goes on */
        if (st == ST_OK && os_monotonic_us() >= deadline_us) {
            st = ST_WOULD_BLOCK;
        }
    }
    bool done = atomic_load_explicit(&s->checkpoint_done, memory_order_acquire) >= mine;
    mutex_unlock(&s->job_mutex);
    ctx_wait_end(cx);
    if (done || st != ST_OK) {
        return st;
    }
    return store_failed(s) || atomic_load_explicit(&s->read_only, memory_order_acquire)
               ? store_failed_error(s, cx->err)
               : err_set(cx->err, ST_IO_ERROR, "the checkpoint failed; the log names the reason");
}

void store_stats(Store *s, StoreStats *out)
{
    Wal *w = s->wal;
    *out = (StoreStats){
        .log_bytes = wal_end(s).v - w->opened_at,
        .log_writes = count_read(&w->writes),
        .log_syncs = count_read(&w->syncs),
        .checkpoints_timed = count_read(&s->checkpoints_timed),
        .checkpoints_asked = count_read(&s->checkpoints_asked),
        .checkpoint_pages = count_read(&s->checkpoint_pages),
        .checkpoint_us = (int64_t)count_read(&s->checkpoint_us),
        .checkpoint_sync_us = (int64_t)count_read(&s->checkpoint_sync_us),
        .session_pages = count_read(&s->session_pages),
        .session_syncs = count_read(&s->session_syncs),
    };
    for (unsigned i = 0; i < WAL_SLOTS; i++) {
        out->log_records += count_read(&w->slots[i].records);
    }
}
