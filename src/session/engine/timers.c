/*
 * session/engine/timers.c: statement_timeout, lock_timeout and transaction_timeout.
 *
 * Key idea: a session writes its deadlines into its own memory; one thread looks at all of them every 10 ms while there are any, and
 * sleeps when there are none. So a statement with a timeout costs a clock reading and a store, and no system call.
 *
 * TICKING -> (a pass without a deadline) -> ASLEEP, then one more pass: a deadline stored before ASLEEP could be seen is found by
 * that pass, one stored after it sees ASLEEP and wakes the thread (both sides are sequentially consistent).
 *
 * A deadline is 0 -> armed -> TIMER_FIRING -> TIMER_FIRED -> 0. The thread makes the two steps in the middle and sets the interrupt between
 * them; the session makes the others, and waits while it stands at TIMER_FIRING. So no interrupt comes after a timer was disarmed, where it
 * would meet the next statement or transaction.
 *
 * A session that waits for a lock, or is parked in the server, does not poll. It is woken after the pass, with no lock held; waking it late or
 * needlessly does no harm.
 */
#include "session/core.h"

enum { TICKING, ASLEEP };
enum { TIMER_FIRED = -2, TIMER_FIRING = -1 };
enum { TICK_US = 10 * 1000, WAKES_PER_PASS = 256 };

static const uint32_t interrupt_bits[TIMER_KINDS] = {[TIMER_STATEMENT] = INTR_STATEMENT_TIMEOUT,
                                                     [TIMER_LOCK] = INTR_LOCK_TIMEOUT,
                                                     [TIMER_TRANSACTION] = INTR_TRANSACTION_TIMEOUT};

typedef struct Pass {
    int64_t now_us;
    bool any; /* a deadline is set */
    uint32_t n_wakes;
    int32_t wakes[WAKES_PER_PASS]; /* pids */
} Pass;

static void look_at(void *arg, Session *s)
{
    Pass *p = arg;
    if (p->n_wakes == WAKES_PER_PASS) {
        return; /* another pass follows at once */
    }
    _Atomic bool *due = &s->own->timers.wake_is_due;
    bool wakes = atomic_load(due) && atomic_exchange(due, false);
    for (int kind = 0; kind < TIMER_KINDS; kind++) {
        int64_t deadline = atomic_load_explicit(&s->own->timers.deadline_us[kind], memory_order_seq_cst);
        if (deadline <= 0) {
            continue;
        }
        if (deadline > p->now_us) {
            p->any = true;
        } else if (atomic_compare_exchange_strong(&s->own->timers.deadline_us[kind], &deadline, TIMER_FIRING)) {
            atomic_fetch_or_explicit(&s->intr, interrupt_bits[kind], memory_order_relaxed);
            /* Release: who sees it sees the interrupt too. */
            atomic_store_explicit(&s->own->timers.deadline_us[kind], TIMER_FIRED, memory_order_release);
            wakes = true;
        }
    }
    if (wakes) {
        p->wakes[p->n_wakes++] = s->pid;
    }
}

static bool pass(Engine *e)
{
    Pass p;
    do {
        p = (Pass){.now_us = os_monotonic_us()};
        sessions_each(e, look_at, &p);
        for (uint32_t i = 0; i < p.n_wakes; i++) {
            (void)engine_interrupt(e, p.wakes[i], 0); /* the bits are set */
        }
    } while (p.n_wakes == WAKES_PER_PASS);
    return p.any;
}

static void timer_main(void *arg)
{
    Engine *e = arg;
    while (!atomic_load_explicit(&e->timer_stop, memory_order_acquire)) {
        if (pass(e)) {
            os_sleep_us(TICK_US);
            continue;
        }
        atomic_store_explicit(&e->timer_state, ASLEEP, memory_order_seq_cst);
        if (!pass(e) && !atomic_load_explicit(&e->timer_stop, memory_order_seq_cst)) {
            os_park(&e->timer_state, ASLEEP, -1);
        }
        atomic_store_explicit(&e->timer_state, TICKING, memory_order_seq_cst);
    }
}

static void wake(Engine *e)
{
    atomic_store_explicit(&e->timer_state, TICKING, memory_order_seq_cst);
    os_unpark(&e->timer_state, 1);
}

Status timers_start(Engine *e, Error *err)
{
    return os_thread_start("timers", timer_main, e, err, &e->timer_thread);
}

void timers_stop(Engine *e)
{
    if (e->timer_thread != NULL) {
        atomic_store_explicit(&e->timer_stop, true, memory_order_seq_cst);
        wake(e);
        os_thread_join(e->timer_thread);
        e->timer_thread = NULL;
    }
}

void timers_wake_session(Engine *e, Timers *t)
{
    atomic_store(&t->wake_is_due, true);
    wake(e);
}

void timer_disarm_armed(Timers *t, TimerKind kind)
{
    int64_t at = atomic_load_explicit(&t->deadline_us[kind], memory_order_relaxed);
    /* Acquire pairs with the release in look_at. */
    while (at == TIMER_FIRING || !atomic_compare_exchange_weak_explicit(&t->deadline_us[kind], &at, 0,
                                                                        memory_order_acquire, memory_order_relaxed)) {
        if (at == TIMER_FIRING) { /* for two instructions */
            os_yield();
            at = atomic_load_explicit(&t->deadline_us[kind], memory_order_relaxed);
        }
    }
    if (at == TIMER_FIRED) {
        atomic_fetch_and_explicit(t->intr, ~interrupt_bits[kind], memory_order_relaxed); /* relaxed: advisory */
    }
}

void timer_arm(Engine *e, Timers *t, TimerKind kind, int64_t timeout_us)
{
    timer_disarm(t, kind);
    atomic_store_explicit(&t->deadline_us[kind], os_monotonic_us() + timeout_us, memory_order_seq_cst);
    if (atomic_load_explicit(&e->timer_state, memory_order_seq_cst) == ASLEEP) {
        wake(e);
    }
}
