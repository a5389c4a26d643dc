/*
 * txn/purge/pace.c: see pace.h.
 */
#include "txn/purge/pace.h"

#include "base/minmax.h"
#include "base/try.h"
#include "os/thread.h"

enum { PACE_BATCH_US = 200000, PACE_ROWS_LEAST = 200 }; /* smaller batches measure little but fixed costs */
enum { PACE_ROW_NS_MAX = 20000000, DEBT_US_MAX = 2000000 };
enum { NS_PER_US = 1000, RENEW_US = 1000000, SLEEP_US_LEAST = 1000, SLEEP_US_MAX = 20000 };

static int64_t get(const _Atomic int64_t *from)
{
    return atomic_load_explicit(from, memory_order_relaxed);
}

static void set(_Atomic int64_t *to, int64_t value)
{
    atomic_store_explicit(to, value, memory_order_relaxed);
}

void pace_pass_begin(PurgePace *p, int64_t now_us)
{
    p->pass_began_us = now_us;
    if (get(&p->lag_since_us) == 0) {
        set(&p->lag_since_us, now_us - p->last_pass_us);
    }
}

void pace_pass_end(PurgePace *p, int64_t now_us, bool leaves_rows)
{
    p->last_pass_us = now_us - p->pass_began_us;
    if (!leaves_rows) {
        set(&p->lag_since_us, 0);
    }
}

int64_t pace_lag_us(const PurgePace *p, int64_t now_us)
{
    const int64_t since_us = get(&p->lag_since_us);
    return since_us != 0 && now_us > since_us ? now_us - since_us : 0;
}

/*
 * Writers get two thirds of the rate that the batch has at best. So a backlog soon shrinks to rows whose pages are still in the
 * pool, which cost far less.
 */
static int64_t measured_row_ns(const PurgePace *p, int64_t now_us)
{
    const int64_t took_us = now_us - get(&p->batch_began_us), rows = get(&p->batch_rows);
    if (took_us < PACE_BATCH_US || rows < PACE_ROWS_LEAST) {
        return 0;
    }
    const int64_t row_ns = took_us * NS_PER_US / rows * 3 / 2;
    return MIN(row_ns, PACE_ROW_NS_MAX);
}

void pace_batch_begin(PurgePace *p, size_t rows, int64_t now_us)
{
    set(&p->batch_began_us, now_us);
    set(&p->batch_rows, (int64_t)rows);
}

/* The pace of the batch before holds until this one proves slower, or ends. */
void pace_batch_check(PurgePace *p, int64_t now_us)
{
    const int64_t before = get(&p->row_ns), measured = measured_row_ns(p, now_us);
    if (get(&p->batch_rows) > 0 && (before != 0 || measured != 0)) {
        set(&p->until_us, now_us + RENEW_US);
        set(&p->row_ns, MAX(measured, before));
    }
}

void pace_batch_end(PurgePace *p, int64_t now_us)
{
    set(&p->until_us, now_us + RENEW_US);
    set(&p->row_ns, measured_row_ns(p, now_us));
    set(&p->batch_rows, 0);
}

void pace_batch_ignore(PurgePace *p)
{
    set(&p->batch_rows, 0);
}

int64_t pace_take_turn_us(PurgePace *p, int64_t now_us)
{
    const int64_t now_ns = now_us * NS_PER_US;
    if (now_us > get(&p->until_us)) {
        set(&p->row_ns, 0);
        return 0;
    }
    if (get(&p->next_turn_ns) < now_ns) {
        set(&p->next_turn_ns, now_ns);
    }
    const int64_t debt_us =
        (atomic_fetch_add_explicit(&p->next_turn_ns, get(&p->row_ns), memory_order_relaxed) - now_ns) / NS_PER_US;
    return debt_us > DEBT_US_MAX ? debt_us - DEBT_US_MAX : 0;
}

Status pace_wait(Ctx *cx, PurgePace *p)
{
    for (int64_t left_us = pace_take_turn_us(p, os_monotonic_us()); left_us >= SLEEP_US_LEAST;
         left_us -= SLEEP_US_MAX) {
        TRY(ctx_poll(cx));
        ctx_wait_begin(cx, WAIT_PURGE);
        os_sleep_us(MIN(left_us, SLEEP_US_MAX));
        ctx_wait_end(cx);
    }
    return ST_OK;
}
