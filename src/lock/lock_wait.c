/*
 * lock/lock_wait.c: sleeping until a lock is granted or a transaction has ended.
 *
 * The protocol of sleeping and waking. A wait begins under a mutex (the partition's), where the owner is queued and its
 * park word's OVER bit cleared. It ends under the same mutex: whoever grants unqueues the owner, sets OVER and wakes it;
 * whoever gives up (timeout, interrupt, deadlock) unqueues himself. So exactly one of the two happens, and the queue
 * says which.
 *
 * L7  OVER is set exactly once for a wait that is granted, never for one given up. It is the last that a waker writes to the
 *     owner's memory, which may be gone when the wake-up itself comes.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdio.h>

#include "base/observe/log_record.h"
#include "lock/lock_int.h"

/* The pause after a search that could not decide doubles from the first of these up to the second. */
enum { SEARCH_PAUSE_US_MIN = 10 * 1000, SEARCH_PAUSE_US_MAX = 640 * 1000 };

typedef struct Sleep {
    LockWaitSettings settings;
    int64_t start_us;
    int64_t deadline_us;  /* INT64_MAX = none */
    int64_t search_at_us; /* INT64_MAX = not any more */
    int64_t pause_us;
    bool reported; /* "still waiting" was logged */
} Sleep;

static int64_t time_after(int64_t start_us, int64_t us)
{
    return us < 0 || us > INT64_MAX - start_us ? INT64_MAX : start_us + us;
}

static void log_wait(const LockOwner *owner, const Sleep *s, const char *what, const char *how, const char *detail)
{
    char text[LOCK_TAG_TEXT_BYTES];
    const LockWaiter *w = &owner->wait;
    int64_t us = os_monotonic_us() - s->start_us;
    char message[LOCK_TAG_TEXT_BYTES + 192];
    (void)snprintf(message, sizeof message, "process %" PRId32 " %s %s on %s%s after %" PRId64 ".%03d ms", owner->pid,
                   what, lock_mode_name(w->mode), lock_tag_text(&w->tag, text, sizeof text), how, us / 1000,
                   (int)(us % 1000));
    log_write(s->settings.log != NULL ? s->settings.log : owner->mgr->log,
               &(LogRecord){.level = LOG_ASKED, .message = message, .detail = detail, .wants_statement = true});
}

static void put_pids(const LockPids *pids, StrBuf *out)
{
    for (size_t i = 0; i < pids->n; i++) {
        strbuf_printf(out, "%s%" PRId32, i > 0 ? ", " : "", pids->v[i]);
    }
}

/* Without memory the line names nobody. */
static void log_still_waiting(const Ctx *cx, const LockOwner *owner, const Sleep *s)
{
    LockPids holders = {.budget = cx->budget}, queue = {.budget = cx->budget};
    StrBuf detail;
    strbuf_init(&detail, cx->budget);
    if (lock_who_blocks(owner->mgr, owner->pid, &holders, &queue) && VEC_PUSH(&queue, owner->pid)) {
        strbuf_printf(&detail, "Process%s holding the lock: ", holders.n == 1 ? "" : "es");
        put_pids(&holders, &detail);
        strbuf_puts(&detail, ". Wait queue: ");
        put_pids(&queue, &detail);
        strbuf_putc(&detail, '.');
    }
    log_wait(owner, s, "still waiting for", "", detail.failed || detail.len == 0 ? NULL : detail.p);
    strbuf_done(&detail);
    VEC_DONE(&holders);
    VEC_DONE(&queue);
}

/* The search that is due after deadlock_timeout. Not ST_OK: this owner is the victim and has left its queue. */
static Status look_for_deadlock(Ctx *cx, LockOwner *owner, Sleep *s)
{
    switch (lock_leave_if_victim(cx, owner) != ST_OK ? FOUND_VICTIM : lock_search(cx, owner)) {
    case FOUND_NOTHING: s->search_at_us = INT64_MAX; break;
    case FOUND_UNDECIDED:
        s->search_at_us = time_after(os_monotonic_us(), s->pause_us);
        s->pause_us *= s->pause_us < SEARCH_PAUSE_US_MAX ? 2 : 1;
        break;
    case FOUND_REORDERED:
        s->search_at_us = s->start_us;
        if (s->settings.log_waits) {
            log_wait(owner, s, "avoided deadlock for", " by rearranging queue order", NULL);
        }
        return ST_OK;
    case FOUND_VICTIM: log_wait(owner, s, "detected deadlock while waiting for", "", NULL); return ST_DEADLOCK_DETECTED;
    }
    bool over = (atomic_load_explicit(&owner->park, memory_order_relaxed) & PARK_OVER) != 0; /* relaxed: a log line */
    if (!over && !s->reported && s->settings.log_waits) {
        s->reported = true;
        log_still_waiting(cx, owner, s);
    }
    return ST_OK;
}

/* As lock_acquire had been refused: a lock granted while its owner gave up goes back. */
static void undo_grant(LockOwner *owner)
{
    LockHold *hold = owner->wait.hold;
    if (hold == NULL) {
        return;
    }
    LockPartition *p = lock_partition(owner->mgr, hold->hash);
    mutex_lock(&p->mutex);
    lock_ungrant_locked(owner->mgr, hold);
    lock_partition_unlock(p);
}

static void park(const LockOwner *owner, _Atomic uint32_t *word, uint32_t seen, const Sleep *s, bool interruptible)
{
    int64_t now_us = os_monotonic_us();
    int64_t until_us = s->deadline_us < s->search_at_us ? s->deadline_us : s->search_at_us;
    if (interruptible && until_us - now_us > owner->mgr->poll_us) {
        until_us = now_us + owner->mgr->poll_us;
    }
    SYNC_POINT("lock.before_park");
    if (until_us > now_us) {
        os_park(word, seen, until_us == INT64_MAX ? -1 : until_us - now_us);
    }
}

/*
 * Interrupts are asked for with ctx_interrupted: ctx_poll's hook, which may hand the processor on, is for those who
 * hold a run token, and the sleeper has given up its own.
 */
static Status sleep_until_over(Ctx *cx, LockOwner *owner, Sleep *s)
{
    for (;;) {
        /* Acquire: pairs with the waker's release, and with lock_owner_wake's. */
        uint32_t seen = atomic_load_explicit(&owner->park, memory_order_acquire);
        if ((seen & PARK_OVER) != 0) {
            ASSERT(!owner->wait.queued);
            return ST_OK;
        }
        Status st = ctx_interrupted(cx);
        if (st != ST_OK) {
            if (!lock_leave(owner)) {
                undo_grant(owner);
            }
            return st;
        }
        int64_t now_us = os_monotonic_us();
        if (now_us >= s->deadline_us) {
            if (!lock_leave(owner)) {
                return ST_OK;
            }
            lock_count_event(&owner->mgr->timeouts);
            return err_set(cx->err, ST_LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout");
        }
        /* Relaxed: the park word, read above, publishes it. */
        if (atomic_exchange_explicit(&owner->moved, false, memory_order_relaxed) || now_us >= s->search_at_us) {
            st = look_for_deadlock(cx, owner, s);
            if (st != ST_OK) {
                return st;
            }
            continue;
        }
        park(owner, &owner->park, seen, s, cx->intr != NULL);
    }
}

/* What others see that this thread waits for. */
static WaitEvent event_of(LockKind kind)
{
    static const WaitEvent events[] = {[LOCK_KIND_TABLE] = WAIT_LOCK_TABLE,
                                       [LOCK_KIND_ROW] = WAIT_LOCK_ROW,
                                       [LOCK_KIND_TRANSACTION] = WAIT_LOCK_TRANSACTION,
                                       [LOCK_KIND_OBJECT] = WAIT_LOCK_OBJECT,
                                       [LOCK_KIND_ADVISORY] = WAIT_LOCK_ADVISORY};
    return events[kind];
}

static LockWaitSettings wait_settings(const Ctx *cx, const LockManager *mgr)
{
    LockWaitSettings settings = mgr->defaults;
    if (mgr->host.wait_settings != NULL) {
        mgr->host.wait_settings(cx, &settings);
    }
    return settings;
}

STATUS lock_sleep(Ctx *cx, LockOwner *owner, int64_t timeout_us)
{
    LockManager *mgr = owner->mgr;
    SYNC_POINT("lock.queued");
    WaitEvent event = event_of(owner->wait.tag.kind);
    ctx_note_wait(cx, event); /* shown by the time that pg_blocking_pids knows of the wait */
    /* Relaxed: searches move only waits that they find in the registry. */
    atomic_store_explicit(&owner->moved, false, memory_order_relaxed);
    lock_note_wait(owner);
    ctx_wait_begin(cx, event);
    Sleep s = {.settings = wait_settings(cx, mgr), .start_us = os_monotonic_us(), .pause_us = SEARCH_PAUSE_US_MIN};
    s.deadline_us = time_after(s.start_us, owner->never_waits ? 0 : timeout_us);
    s.search_at_us = time_after(s.start_us, s.settings.deadlock_timeout_us);
    Status st = sleep_until_over(cx, owner, &s);
    if (st == ST_OK && s.reported) {
        log_wait(owner, &s, "acquired", "", NULL);
    }
    ctx_wait_end(cx);
    lock_unnote_wait(owner);
    return st;
}

STATUS lock_wait_txn(Ctx *cx, LockOwner *owner, TxnId id, bool (*still_running)(void *arg), void *arg,
                     int64_t timeout_us)
{
    /* Relaxed: own thread's. Waiting for oneself would last for ever. */
    ASSERT(id.v != 0 && id.v != atomic_load_explicit(&owner->txn, memory_order_relaxed));
    if (!still_running(arg)) {
        return ST_OK;
    }
    SYNC_POINT("lock.txn_wait.before_queue");
    lock_txn_queue(owner, id);
    SYNC_POINT("lock.txn_wait.queued");
    if (!still_running(arg)) {
        lock_leave(owner);
        return ST_OK;
    }
    return lock_sleep(cx, owner, timeout_us);
}
