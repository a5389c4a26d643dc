/*
 * storage/wal.c: appending to the log buffer, and who waits for it to become durable.
 *
 * Key idea: reserving a place in the log is one atomic addition, copying happens side by side, and the flusher takes
 * everything below the oldest unfinished copy. An appender announces itself in a slot *before* it reserves, with a
 * lower bound of what it will get; so whoever reads first the end and then the slots never takes bytes not yet copied.
 *
 * W1  written <= complete <= reserved <= admitted <= written + ring_bytes: an append never waits for room.
 * W2  durable <= written; nothing that carries an LSN above durable leaves the engine (callers: op.c, writer.c, net).
 * W3  A slot's start is not above the start of the record being copied. It may be far below it, even below `written`: its
 *     owner was held up between reading the bound and announcing it. wal_complete never goes back behind `written`.
 */
#include "storage/wal/wal.h"

enum { NO_ROOM_US = 30000000, NO_ROOM_PAUSE_US = 20000 };

/* ---- slots ---- */

static unsigned slot_take(Wal *w)
{
    unsigned i = os_thread_index() % WAL_SLOTS;
    for (;;) {
        uint64_t idle = WAL_SLOT_IDLE;
        uint64_t bound = atomic_load_explicit(&w->reserved, memory_order_seq_cst);
        SYNC_POINT("wal.before_slot");
        /* seq_cst: ordered before the reservation below, see wal_complete. */
        if (atomic_compare_exchange_strong_explicit(&w->slots[i].start, &idle, bound, memory_order_seq_cst,
                                                    memory_order_relaxed)) {
            return i;
        }
        i = (i + 1) % WAL_SLOTS;
        if (i == os_thread_index() % WAL_SLOTS) {
            os_yield();
        }
    }
}

static void slot_release(Wal *w, unsigned slot)
{
    /* Release: the copied bytes are visible to the flusher that sees the slot idle. */
    atomic_store_explicit(&w->slots[slot].start, WAL_SLOT_IDLE, memory_order_release);
}

Lsn wal_complete(Wal *w)
{
    uint64_t end = atomic_load_explicit(&w->reserved, memory_order_seq_cst);
    for (unsigned i = 0; i < WAL_SLOTS; i++) {
        uint64_t start = atomic_load_explicit(&w->slots[i].start, memory_order_seq_cst);
        if (start < end) {
            end = start;
        }
    }
    /* Below it everything was complete once, and stays so. */
    uint64_t written = atomic_load_explicit(&w->written, memory_order_acquire);
    return (Lsn){end > written ? end : written};
}

void wal_copy_in(Wal *w, uint64_t at, const void *p, size_t len)
{
    if (len == 0) {
        return;
    }
    size_t off = (size_t)(at & (w->ring_bytes - 1));
    size_t first = len < w->ring_bytes - off ? len : (size_t)w->ring_bytes - off;
    memcpy(w->ring + off, p, first);
    if (UNLIKELY(len > first)) {
        memcpy(w->ring, (const uint8_t *)p + first, len - first);
    }
}

void wal_copy_out(const Wal *w, uint64_t at, uint8_t *to, size_t len)
{
    size_t off = (size_t)(at & (w->ring_bytes - 1));
    size_t first = len < w->ring_bytes - off ? len : (size_t)w->ring_bytes - off;
    memcpy(to, w->ring + off, first);
    memcpy(to + first, w->ring, len - first);
}

WalSpace wal_claim(Wal *w, uint32_t bytes)
{
    WalSpace space = {.slot = slot_take(w)};
    count_own(&w->slots[space.slot].records, 1);
    SYNC_POINT("wal.before_reserve");
    space.start.v = atomic_fetch_add_explicit(&w->reserved, bytes, memory_order_seq_cst);
    space.end.v = space.start.v + bytes;
    ASSERT(space.end.v <= atomic_load_explicit(&w->admitted, memory_order_relaxed));
    return space;
}

void wal_done(Wal *w, const WalSpace *space)
{
    slot_release(w, space->slot);
    /* Half of the ring is waiting to be written: start without being asked. */
    uint64_t written = atomic_load_explicit(&w->written, memory_order_relaxed);
    if (space->end.v - written > w->ring_bytes / 2 && written < space->end.v) {
        wal_ask(w, space->end);
    }
}

void wal_recall_leases(Wal *w)
{
    spin_lock(&w->recall_lock);
    const uint64_t undo_bytes = leases_recall(&w->undo_leases);
    const uint64_t before = atomic_fetch_sub(&w->undo_reserved, undo_bytes);
    ASSERT(before >= undo_bytes);
    atomic_fetch_sub(&w->admitted, leases_recall(&w->ring_leases));
    spin_unlock(&w->recall_lock);
}

/* ---- waiting ---- */

/* false: it is there already. */
static bool raise_to(_Atomic uint64_t *request, uint64_t lsn)
{
    uint64_t seen = atomic_load_explicit(request, memory_order_relaxed);
    while (seen < lsn &&
           !atomic_compare_exchange_weak_explicit(request, &seen, lsn, memory_order_seq_cst, memory_order_relaxed)) {
    }
    return seen < lsn;
}

void wal_ask(Wal *w, Lsn lsn)
{
    ASSERT(lsn.v <= wal_reserved_lsn(w).v); /* else it might never come */
    if (raise_to(&w->requested, lsn.v)) {
        wal_kick(w);
    }
}

void wal_ask_soon(Wal *w, Lsn lsn)
{
    ASSERT(lsn.v <= wal_reserved_lsn(w).v);
    /* seq_cst: either we see that the flusher rests, or it sees the request before it does. */
    if (raise_to(&w->requested_soon, lsn.v) && atomic_load_explicit(&w->flusher_rests, memory_order_seq_cst)) {
        wal_kick(w);
    }
}

void wal_kick(Wal *w)
{
    mutex_lock(&w->wait_mutex);
    const bool has_hook = w->on_request != NULL;
    if (has_hook) {
        w->on_request(w->on_request_arg);
    }
    mutex_unlock(&w->wait_mutex);
    if (!has_hook) { /* outside the mutex, at which the woken flusher would sleep again */
        cond_signal(&w->flusher_cond);
    }
}

Status wal_await(Ctx *cx, Wal *w, Lsn lsn)
{
    if (lsn_le(lsn, wal_durable_lsn(w))) {
        return ST_OK;
    }
    if (!w->has_flusher) {
        return wal_flush(cx, w, lsn);
    }
    wal_ask(w, lsn);
    ctx_wait_begin(cx, WAIT_LOG);
    mutex_lock(&w->wait_mutex);
    while (atomic_load_explicit(&w->durable, memory_order_acquire) < lsn.v && !wal_has_failed(w)) {
        cond_wait(&w->durable_cond, &w->wait_mutex);
    }
    mutex_unlock(&w->wait_mutex);
    ctx_wait_end(cx);
    return lsn_le(lsn, wal_durable_lsn(w)) ? ST_OK : wal_state(w, cx->err);
}

void wal_add_waiter(Wal *w, Lsn lsn, WalWaiter *waiter, void (*fn)(WalWaiter *w, bool durable))
{
    waiter->lsn = lsn;
    waiter->fn = fn;
    waiter->next = NULL;
    mutex_lock(&w->wait_mutex);
    bool durable = lsn.v <= atomic_load_explicit(&w->durable, memory_order_acquire);
    bool failed = wal_has_failed(w);
    if (!durable && !failed) {
        /* Callers arrive nearly in LSN order: the place is close to the end. */
        WalWaiter **at =
            w->waiters_tail != NULL && w->waiters_tail->lsn.v <= lsn.v ? &w->waiters_tail->next : &w->waiters;
        while (*at != NULL && (*at)->lsn.v <= lsn.v) {
            at = &(*at)->next;
        }
        waiter->next = *at;
        *at = waiter;
        if (waiter->next == NULL) {
            w->waiters_tail = waiter;
        }
    }
    mutex_unlock(&w->wait_mutex);
    if (durable || failed) {
        fn(waiter, durable);
        return;
    }
    wal_ask(w, lsn);
}

/* Takes the waiters that are satisfied (all, after a failure) and calls them outside the lock. */
void wal_run_waiters(Wal *w)
{
    mutex_lock(&w->wait_mutex);
    uint64_t durable = atomic_load_explicit(&w->durable, memory_order_acquire);
    bool failed = wal_has_failed(w) || w->closing;
    WalWaiter *list = w->waiters;
    WalWaiter *last = NULL;
    WalWaiter *n = list;
    while (n != NULL && (failed || n->lsn.v <= durable)) {
        last = n;
        n = n->next;
    }
    if (last != NULL) {
        last->next = NULL;
        w->waiters = n;
        if (n == NULL) {
            w->waiters_tail = NULL;
        }
    } else {
        list = NULL;
    }
    cond_broadcast(&w->durable_cond);
    cond_broadcast(&w->room_cond);
    mutex_unlock(&w->wait_mutex);
    while (list != NULL) {
        WalWaiter *next = list->next;
        list->fn(list, list->lsn.v <= durable);
        list = next;
    }
}

/* ---- the flusher ---- */

/*
 * The log cannot go on for lack of disk space or memory. Admission makes this rare: only what it does not foresee (many
 * small flushes while the disk is full) leads here. Nothing is lost while we wait, so those who wait for their commit
 * wait on; but not for ever, and not when the store is to be closed.
 */
static void flusher_no_room(Ctx *cx, Wal *w, int64_t *io_since_us)
{
    int64_t now = os_monotonic_us();
    if (*io_since_us == 0) {
        *io_since_us = now;
        log_error(w->log, LOG_ERROR, cx->err, "writing the log; commits wait");
    }
    if (now - *io_since_us >= NO_ROOM_US || atomic_load_explicit(&w->impatient, memory_order_acquire)) {
        (void)wal_fail(w, WAL_WRITE_FAILED, cx->err);
    } else {
        os_sleep_us(NO_ROOM_PAUSE_US);
    }
    err_clear(cx->err);
}

static bool flush_is_requested(const Wal *w)
{
    return atomic_load_explicit(&w->requested, memory_order_seq_cst) >
           atomic_load_explicit(&w->durable, memory_order_acquire);
}

/* Until somebody asks, with wait_mutex. What is only wanted soon is asked for when it has waited long enough. */
static void flusher_rest(Wal *w)
{
    uint64_t soon = atomic_load_explicit(&w->requested_soon, memory_order_seq_cst);
    if (soon > atomic_load_explicit(&w->durable, memory_order_acquire) && !wal_has_failed(w)) {
        /* Against a fixed time: a wake-up that brings no flush must not put it off. Relaxed: a setting. */
        int64_t left_us = atomic_load_explicit(&w->soon_us, memory_order_relaxed);
        int64_t until_us = os_monotonic_us() + left_us;
        while (left_us > 0 && !w->stop_flusher && !flush_is_requested(w)) {
            (void)cond_wait_for(&w->flusher_cond, &w->wait_mutex, left_us);
            left_us = until_us - os_monotonic_us();
        }
        /* Read anew: wal_lone_flush may have served the first request, and those after it have been waiting too. */
        (void)raise_to(&w->requested, atomic_load_explicit(&w->requested_soon, memory_order_seq_cst));
        return;
    }
    atomic_store_explicit(&w->flusher_rests, true, memory_order_seq_cst);
    if (atomic_load_explicit(&w->requested_soon, memory_order_seq_cst) == soon) {
        cond_wait(&w->flusher_cond, &w->wait_mutex);
    }
    atomic_store_explicit(&w->flusher_rests, false, memory_order_relaxed);
}

void wal_flusher_main(void *wal)
{
    Wal *w = wal;
    Error err;
    Ctx cx;
    int64_t no_room_since_us = 0;
    err_clear(&err);
    ctx_init(&cx, &err, w->files.budget, NULL);
    mutex_lock(&w->wait_mutex);
    while (!w->stop_flusher) {
        uint64_t wanted = atomic_load_explicit(&w->requested, memory_order_seq_cst);
        if (wanted <= atomic_load_explicit(&w->durable, memory_order_acquire) || wal_has_failed(w)) {
            flusher_rest(w);
            continue;
        }
        mutex_unlock(&w->wait_mutex);
        Status st = wal_flush(&cx, w, (Lsn){wanted});
        if (st == ST_DISK_FULL || st == ST_OUT_OF_MEMORY) {
            flusher_no_room(&cx, w, &no_room_since_us);
        } else {
            no_room_since_us = 0;
            err_clear(&err);
        }
        if (st == ST_OK && wal_durable_lsn(w).v < wanted) {
            /* Somebody is between reserving and copying: it takes microseconds. */
            os_yield();
        }
        mutex_lock(&w->wait_mutex);
    }
    mutex_unlock(&w->wait_mutex);
}
