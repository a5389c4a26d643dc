/*
 * storage/write_strategy.c: when dirty pages are written, beyond what checkpoints and the need for clean frames demand.
 *
 * Key idea: a strategy only names an LSN: "write the pages that have been dirty since before this". The writing is writer.c's batch, so the
 * WAL rule and the doublewrite area hold for all strategies, and recovery does not know which one ran. Write-back names none. Write-behind
 * names the end of the log at intervals. Write-through does that too, and at each commit, which waits.
 *
 * Commits write in groups: one finds the writer free and writes the pages of all, the others wait for the end of its batch.
 *
 * T1  Every change logged below writer.in_place is synced in the data file, unless its page was freed (D2).
 * T2  A commit that waits for its pages holds no latch and no lock.
 */
#include "storage/storage_int.h"

enum {
    BATCH_WAIT_US = 10000, /* A checkpoint takes the writer's mutex for a moment without a batch, and wakes nobody. */
    LATCHED_PAUSE_US = 50,
};

Lsn strategy_due(Store *s)
{
    Writer *wr = &s->writer;
    if (s->config.write_strategy == WRITE_BACK) {
        return LSN_NONE;
    }
    /* Relaxed, all: they decide only how early a page is written. */
    int64_t now = os_monotonic_us();
    if (now - atomic_load_explicit(&wr->due_since_us, memory_order_relaxed) >=
        atomic_load_explicit(&s->write_behind_us, memory_order_relaxed)) {
        atomic_store_explicit(&wr->due_since_us, now, memory_order_relaxed);
        atomic_store_explicit(&wr->due, wal_end(s).v, memory_order_relaxed);
    }
    /* It stays due, so a page that was latched is written in the next round and not a whole interval later. */
    return (Lsn){atomic_load_explicit(&wr->due, memory_order_relaxed)};
}

void strategy_note_batch_locked(Store *s)
{
    /* During redo the log has changes that no page has yet. */
    if (s->config.write_strategy == WRITE_THROUGH &&
        atomic_load_explicit(&s->status, memory_order_acquire) == STORE_RUNNING) {
        /* Release: after the sync that it tells of. */
        atomic_store_explicit(&s->writer.in_place, dirty_oldest_locked(&s->pool, wal_end(s)).v, memory_order_release);
    }
}

static bool is_in_place(const Store *s, Lsn lsn)
{
    return lsn.v <= atomic_load_explicit(&s->writer.in_place, memory_order_acquire);
}

static void wait_for_batch(Store *s, uint64_t batches_seen)
{
    mutex_lock(&s->job_mutex);
    if (count_read(&s->writer.batches) == batches_seen) {
        (void)cond_wait_for(&s->clean_cond, &s->job_mutex, BATCH_WAIT_US);
    }
    mutex_unlock(&s->job_mutex);
}

/* Commits that follow each other closely must not keep a checkpoint from its batches. */
static bool try_lock_in_turn(Writer *wr)
{
    if (!mutex_try_lock(&wr->turn)) {
        return false;
    }
    const bool is_locked = mutex_try_lock(&wr->mutex);
    mutex_unlock(&wr->turn);
    return is_locked;
}

/* Ends because a page that was written once can become dirty again only at a later LSN. */
static void write_through(Store *s, Lsn lsn)
{
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, s->budget, NULL);
    Lsn group = LSN_NONE;
    Status st = ST_OK;
    while (st == ST_OK && !is_in_place(s, lsn)) {
        uint64_t batches = count_read(&s->writer.batches);
        if (!try_lock_in_turn(&s->writer)) {
            wait_for_batch(s, batches);
            continue;
        }
        /* Fixed once: we take along those who committed meanwhile, but do not run after a bulk load. */
        group = group.v == 0 ? wal_end(s) : group;
        uint32_t written;
        st = writer_batch_and_unlock(&cx, s, group, &written);
        if (st == ST_OK && written == 0 && !is_in_place(s, lsn)) {
            os_sleep_us(LATCHED_PAUSE_US); /* What is left is latched, and a batch does not wait for that (P4). */
        }
    }
}

void store_after_commit(Ctx *cx, Store *s)
{
    if (s->config.write_strategy == WRITE_THROUGH) {
        Lsn end = wal_end(s);
        ctx_wait_begin(cx, WAIT_PAGE_WRITE);
        write_through(s, end);
        ctx_wait_end(cx);
    }
}
