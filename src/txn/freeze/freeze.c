/*
 * txn/freeze/freeze.c: the thread that freezes cold pages (freeze.h), and gives back empty ones (shrink/shrink.h).
 *
 * Pages have LSNs, not times. So the thread notes the end of the log at each tick, and a page is as old as the oldest note that
 * covers its LSN.
 */
#include "txn/freeze/freeze.h"

#include "base/minmax.h"
#include "base/try.h"
#include "txn/freeze/freeze_extent.h"
#include "txn/purge/purge.h"
#include "txn/replay/replay.h"
#include "txn/shrink/shrink.h"

enum {
    TICKS_PER_DELAY = 2,
    MIXED_DELAYS = 60,
    NOTES = TICKS_PER_DELAY * MIXED_DELAYS + 1,
    TICK_US_MIN = 10000,
    TABLE_EXTENTS_MIN = 4, /* a smaller table gains too little */
    SAY_EVERY_US = 60000000,
};

typedef struct Freezer {
    OsThread *thread;
    _Atomic uint32_t intr;
    _Atomic uint32_t wakes; /* rises when the delay changes, and at the stop */
    _Atomic bool replaces;
    CrashWatch *_Atomic watch; /* NULL = none; it publishes `key` */
    BackgroundKey key;
    /* The thread's own: */
    Lsn notes[NOTES]; /* a ring */
    uint64_t ticks;
    int64_t said_us;
    Shrinker shrinker;
} Freezer;

typedef struct Pass {
    FreezeRule rule;
    Shrinker *shrinker; /* has its ticks during a long pass too; NULL outside the thread */
    TxnSystem *ts;      /* with `shrinker` */
} Pass;

/* ---- tables ---- */

static Status freeze_object(void *arg, Ctx *cx, StoreObject *o)
{
    const Pass *pass = arg;
    if (object_is_unlogged(object_ref(o).id)) { /* row groups are logged */
        return ST_OK;
    }
    for (uint32_t start = GROUP_FIRST_ORDINAL; start < object_page_count(o); start += GROUP_PAGES) {
        bool has_worked = false;
        TRY(freeze_extent(cx, o, start, &pass->rule, &has_worked));
        if (has_worked && pass->shrinker != NULL) {
            TRY(shrinker_tick(cx, pass->ts, pass->shrinker));
        }
        TRY(has_worked ? ctx_poll(cx) : ST_OK);
    }
    return ST_OK;
}

static int64_t delay_of(TxnSystem *ts)
{
    return atomic_load_explicit(&ts->freeze_delay_us, memory_order_relaxed); /* relaxed: a setting */
}

static FreezeRule rule_of_now(TxnSystem *ts)
{
    const Lsn all = {LSN_MAX.v - 1}; /* but pages with versions */
    return (FreezeRule){.cold = all,
                        .long_cold = all,
                        .everything = delay_of(ts) == FREEZE_EVERYTHING,
                        .replaces = atomic_load(&ts->freezer->replaces)};
}

void txn_allow_freezing_again(TxnSystem *ts)
{
    atomic_store(&ts->freezer->replaces, true);
}

void txn_table_allow_freezing(TxnTable *tb)
{
    object_allow_freezing(tb->object, delay_of(tb->ts) == FREEZE_EVERYTHING);
}

Status txn_freeze_table(Ctx *cx, TxnTable *tb)
{
    FreezeRule rule = rule_of_now(tb->ts);
    rule.looks_again = true;
    return freeze_object(&(Pass){.rule = rule}, cx, tb->object);
}

Status txn_enter_group(Ctx *cx, Txn *t, GroupScan *g, const GroupQuery *query, uint32_t start, uint64_t *out_pages)
{
    ASSERT(t->snapshot != 0);
    TRY(group_scan_enter(cx, g, query, start, out_pages));
    return snapshot_valid(cx, t->ts, t->snapshot); /* afterwards: it is cancelled before its versions go */
}

/* An entry names a row in use (N1 of txn), and a page that was frozen before the entry was read has not lost that row since. */
Status txn_fetch_frozen(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, uint64_t indexed_since,
                        const uint16_t *columns, unsigned n, HeapValue *out_values, bool *out_found)
{
    const RowSource source = page_row_source(t->ts->store, tid_page(tid), indexed_since);
    if (LIKELY(source == ROW_FROM_PAGE)) {
        return ST_NOT_FOUND;
    }
    ASSERT(t->snapshot != 0 && (indexed_since == 0 || n == 0));
    *out_found = true;
    TRY(source == ROW_FROM_GROUP
            ? row_group_fetch(cx, tb->object, heap_newest(shape), tid, columns, n, out_values, out_found)
            : ST_OK);
    ctx_count(cx, COUNT_ROWS_FETCHED, *out_found);
    return snapshot_valid(cx, t->ts, t->snapshot);
}

/* ---- passes ---- */

static bool may_freeze(TxnSystem *ts)
{
    const CrashWatch *watch = atomic_load(&ts->freezer->watch);
    return !txn_is_follower(ts) && purge_may_run(ts) &&
           (watch == NULL || !crash_watch_is_paused(watch, ts->freezer->key));
}

static Status run_pass(Ctx *cx, TxnSystem *ts, FreezeRule rule, Shrinker *shrinker)
{
    return store_each_freezable(cx, ts->store, rule.everything ? 1 : TABLE_EXTENTS_MIN, freeze_object,
                                &(Pass){rule, shrinker, ts});
}

void txn_freeze_for_tests(TxnSystem *ts)
{
    Error err;
    Ctx cx;
    uint64_t left = 0;
    if (delay_of(ts) != FREEZE_EVERYTHING || !may_freeze(ts)) {
        return;
    }
    err_clear(&err);
    ctx_init(&cx, &err, ts->budget, NULL);
    Status st = wal_wait(&cx, ts->store, wal_end(ts->store));
    st = st == ST_OK ? txn_purge(&cx, ts, &left) : st;
    st = st == ST_OK ? run_pass(&cx, ts, rule_of_now(ts), NULL) : st;
    if (st != ST_OK) {
        log_error(ts->log, LOG_DEBUG, &err, "encoding all rows");
    }
}

static Lsn note_before(const Freezer *fr, uint64_t ticks)
{
    return fr->ticks > ticks ? fr->notes[(fr->ticks - 1 - ticks) % NOTES] : LSN_NONE;
}

static Status freeze_cold(Ctx *cx, TxnSystem *ts, Freezer *fr)
{
    fr->notes[fr->ticks++ % NOTES] = wal_end(ts->store);
    const FreezeRule aged = {.cold = note_before(fr, TICKS_PER_DELAY),
                             .long_cold = note_before(fr, NOTES - 1),
                             .replaces = atomic_load(&fr->replaces)};
    return run_pass(cx, ts, delay_of(ts) == FREEZE_EVERYTHING ? rule_of_now(ts) : aged, &fr->shrinker);
}

static void tick(TxnSystem *ts, Freezer *fr, bool freezes)
{
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, ts->budget, NULL);
    cx.intr = &fr->intr;
    const Status st = freezes ? freeze_cold(&cx, ts, fr) : shrinker_tick(&cx, ts, &fr->shrinker);
    if (st != ST_OK && st != ST_CRASH_SHUTDOWN && st != ST_ADMIN_SHUTDOWN &&
        (fr->said_us == 0 || os_monotonic_us() - fr->said_us >= SAY_EVERY_US)) {
        fr->said_us = os_monotonic_us();
        log_error(ts->log, LOG_WARNING, &err, freezes ? "encoding cold rows" : "giving back empty pages");
    }
}

static void watched_tick(TxnSystem *ts, Freezer *fr, bool freezes)
{
    CrashWatch *watch = atomic_load(&fr->watch);
    WatchedWork work;
    if (watch != NULL) {
        watched_work_begin(&work, watch, fr->key);
    }
    tick(ts, fr, freezes);
    if (watch != NULL) {
        watched_work_end(&work);
    }
}

static int64_t next_freeze_us(TxnSystem *ts)
{
    const int64_t delay_us = delay_of(ts), tick_us = delay_us / TICKS_PER_DELAY;
    return delay_us < 0 ? INT64_MAX : os_monotonic_us() + MAX(tick_us, TICK_US_MIN);
}

/* Until the delay changes, or the stop. */
static void run_ticks(TxnSystem *ts, Freezer *fr, uint32_t wakes)
{
    int64_t freeze_us = next_freeze_us(ts), shrink_us = os_monotonic_us() + SHRINK_TICK_US;
    while (atomic_load(&fr->wakes) == wakes) {
        const bool freezes = freeze_us < shrink_us;
        const int64_t wait_us = (freezes ? freeze_us : shrink_us) - os_monotonic_us();
        if (wait_us > 0) {
            os_park(&fr->wakes, wakes, wait_us);
            continue;
        }
        if (may_freeze(ts)) {
            watched_tick(ts, fr, freezes);
        }
        if (freezes) {
            freeze_us = next_freeze_us(ts);
        } else {
            shrink_us = os_monotonic_us() + SHRINK_TICK_US;
        }
    }
}

static void freezer_main(void *arg)
{
    TxnSystem *ts = arg;
    Freezer *fr = ts->freezer;
    for (uint32_t wakes = atomic_load(&fr->wakes); atomic_load(&fr->intr) == 0; wakes = atomic_load(&fr->wakes)) {
        run_ticks(ts, fr, wakes);
    }
}

/* ---- the thread's life ---- */

static void wake(Freezer *fr)
{
    atomic_fetch_add(&fr->wakes, 1);
    os_unpark(&fr->wakes, 1);
}

void txn_watch_freezing(TxnSystem *ts, CrashWatch *watch, BackgroundKey key)
{
    ts->freezer->key = key;
    atomic_store(&ts->freezer->watch, watch);
}

void txn_set_freeze_delay(TxnSystem *ts, int64_t delay_us)
{
    if (atomic_exchange(&ts->freeze_delay_us, delay_us) != delay_us && ts->freezer != NULL) {
        wake(ts->freezer);
    }
}

Status freezer_start(Ctx *cx, TxnSystem *ts, bool has_thread)
{
    ts->freezer = mem_alloc0(ts->budget, sizeof *ts->freezer);
    if (ts->freezer == NULL) {
        return ctx_nomem(cx, sizeof *ts->freezer);
    }
    return has_thread ? os_thread_start("freeze", freezer_main, ts, cx->err, &ts->freezer->thread) : ST_OK;
}

void txn_stop_freezing(TxnSystem *ts)
{
    Freezer *fr = ts->freezer;
    if (fr != NULL && fr->thread != NULL) {
        atomic_store(&fr->intr, INTR_TERMINATE);
        wake(fr);
        os_thread_join(fr->thread);
        fr->thread = NULL;
    }
}

void freezer_free(TxnSystem *ts)
{
    txn_stop_freezing(ts);
    mem_free(ts->budget, ts->freezer, ts->freezer != NULL ? sizeof *ts->freezer : 0);
    ts->freezer = NULL;
}
