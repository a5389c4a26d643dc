/*
 * monitor/samples/sampler.c: the thread that takes a sample after each interval in which a client has worked.
 */
#include "base/minmax.h"
#include "os/usage.h"
#include "monitor/samples/sample_file.h"
#include "monitor/monitor_int.h"
#include "session/stats/counts.h"

enum { ARENA_BYTES = 16384 };

/* The clocks and counters at one moment. No counter falls (M3 of session/stats/README.md). */
typedef struct Reading {
    int64_t wall_us, boot_us;
    uint64_t counts[COUNTED_FIGURES];
    HistogramView durations;
} Reading;

enum { SIGNAL_WAKE = 1, SIGNAL_STOP = 2, SIGNAL_SAVE = 4 };

typedef struct Sampler {
    Engine *engine;
    OsThread *thread;
    int64_t interval_us;
    _Atomic uint32_t signals;
    Reading at_waking; /* written by the session that ends SAMPLER_ASLEEP, before it sets SIGNAL_WAKE */
    /* The thread's own. */
    Reading last;
    SampleFile file;
    bool has_file, is_failing;
} Sampler;

/* ---- figures ---- */

/* It does not touch the disk, so a session may call it. */
static Reading read_counters(Engine *e)
{
    const DatabaseCounts total = database_counts_total(e);
    const uint64_t *n = total.counts;
    const LockStats locks = lockmgr_stats(txn_locks(e->txns));
    StoreStats store;
    store_stats(engine_store(e), &store);
    Reading r = {.wall_us = os_wall_us() - EPOCH_2000_US,
                 .boot_us = os_boot_us(),
                 .counts = {[FIGURE_TRANSACTIONS] = n[COUNT_COMMITS] + n[COUNT_ROLLBACKS],
                            [FIGURE_ROLLBACKS] = n[COUNT_ROLLBACKS],
                            [FIGURE_ROWS_READ] = n[COUNT_ROWS_SCANNED] + n[COUNT_ROWS_FETCHED],
                            [FIGURE_ROWS_INSERTED] = n[COUNT_ROWS_INSERTED],
                            [FIGURE_ROWS_UPDATED] = n[COUNT_ROWS_UPDATED],
                            [FIGURE_ROWS_DELETED] = n[COUNT_ROWS_DELETED],
                            [FIGURE_BUFFER_HITS] = n[COUNT_PAGES_HIT],
                            [FIGURE_BUFFER_MISSES] = n[COUNT_PAGES_READ],
                            [FIGURE_TEMP_BYTES] = n[COUNT_TEMP_BYTES],
                            [FIGURE_WAL_BYTES] = store.log_bytes,
                            [FIGURE_LOCK_WAITS] = locks.waits,
                            [FIGURE_DEADLOCKS] = locks.deadlocks,
                            [FIGURE_CPU_US] = (uint64_t)os_usage().cpu_us}};
    histogram_read(e->stats.durations, &r.durations);
    r.counts[FIGURE_STATEMENTS] = r.durations.count;
    r.counts[FIGURE_STATEMENT_US] = r.durations.sum;
    for (unsigned i = 0; i < ERROR_CLASSES; i++) {
        r.counts[FIGURE_ERRORS] += count_read(&e->stats.errors[i]);
    }
    return r;
}

static Sample sample_between(const Reading *from, const Reading *to)
{
    Sample sample = {.start_us = to->wall_us - (to->boot_us - from->boot_us), .end_us = to->wall_us}; /* H3 */
    HistogramView durations = {.count = to->durations.count - from->durations.count};
    for (unsigned i = 0; i < FIGURES; i++) {
        sample.figures[i] = i < COUNTED_FIGURES ? (int64_t)(to->counts[i] - from->counts[i]) : FIGURE_UNKNOWN;
    }
    for (unsigned i = 0; i < HISTOGRAM_BUCKETS; i++) {
        durations.buckets[i] = to->durations.buckets[i] - from->durations.buckets[i];
    }
    if (durations.count > 0) {
        sample.figures[FIGURE_P99_US] = (int64_t)histogram_quantile(&durations, 0.99);
    }
    return sample;
}

static void read_gauges(Engine *e, const Census *census, int64_t figures[FIGURES])
{
    figures[FIGURE_SESSIONS] = census->active + census->idle + census->idle_in_transaction;
    figures[FIGURE_ACTIVE_SESSIONS] = census->active;
    figures[FIGURE_WAITING_SESSIONS] = census->waiting_for_lock;
    figures[FIGURE_IDLE_IN_TRANSACTION] = census->idle_in_transaction;
    figures[FIGURE_MEMORY_BYTES] = os_usage().resident_bytes;
    figures[FIGURE_DISK_AVAILABLE_BYTES] = os_disk_space(vfs_root(e->vfs)).available_bytes;
}

/* ---- recording ---- */

/* Goes on with the newest file, and removes the damaged ones. */
static Status resume_file(Ctx *cx, Sampler *s)
{
    Store *store = engine_store(s->engine);
    uint64_t newest = 0;
    for (uint32_t slot = 0; slot < SAMPLE_SLOTS; slot++) {
        const Status st = sample_file_read(cx, store, slot, &s->file);
        if (st == ST_OK) {
            newest = MAX(s->file.number, newest);
        } else if (st == ST_CORRUPTED || st == ST_IO_ERROR) {
            log_error(s->engine->log, LOG_WARNING, cx->err, "discarding a part of the metrics history");
            err_clear(cx->err);
            sample_slot_remove(store, slot);
        } else if (st != ST_END) {
            return st;
        }
    }
    const Status st = sample_file_read(cx, store, (uint32_t)(newest % SAMPLE_SLOTS), &s->file);
    s->has_file = st == ST_OK || st == ST_END;
    return s->has_file ? ST_OK : st;
}

static Status save(Ctx *cx, Sampler *s, const Sample *sample)
{
    StatementRows top = {0};
    if (!sample->is_idle) {
        TRY(statement_table_take_top(cx, &s->engine->stats.statements, &top));
    }
    if (!s->has_file) {
        TRY(resume_file(cx, s));
    }
    TRY(sample_file_add(cx, &s->file, sample, top));
    return sample_file_write(cx, engine_store(s->engine), &s->file);
}

/* Records the time since the last sample. `census` is NULL if that time was idle. */
static void record(Sampler *s, Reading now, const Census *census)
{
    Engine *e = s->engine;
    Sample sample = sample_between(&s->last, &now);
    Arena arena;
    Error err;
    Ctx cx;
    s->last = now;
    sample.is_idle = census == NULL;
    if (census != NULL) {
        read_gauges(e, census, sample.figures);
    }
    err_clear(&err);
    arena_init(&arena, &e->budget, ARENA_BYTES);
    ctx_init(&cx, &err, &e->budget, &arena);
    const bool fails = save(&cx, s, &sample) != ST_OK;
    if (fails && !s->is_failing) {
        log_error(e->log, LOG_WARNING, &err, "saving the metrics history");
    }
    s->is_failing = fails;
    arena_done(&arena);
}

/* ---- the thread ---- */

static void end_interval(Sampler *s)
{
    _Atomic uint32_t *state = &s->engine->stats.sampler_state;
    uint32_t quiet = SAMPLER_QUIET;
    if (atomic_compare_exchange_strong(state, &quiet, SAMPLER_ASLEEP)) {
        while (atomic_load(&s->signals) == 0) {
            os_park(&s->signals, 0, -1); /* H2 */
        }
        if ((atomic_fetch_and(&s->signals, ~(uint32_t)SIGNAL_WAKE) & SIGNAL_WAKE) != 0) {
            record(s, s->at_waking, NULL);
        }
        return;
    }
    atomic_store(state, SAMPLER_QUIET);
    const Census census = sessions_census(s->engine);
    if (census.has_working_client) {
        atomic_store(state, SAMPLER_BUSY);
    }
    record(s, read_counters(s->engine), &census);
}

static void sampler_main(void *arg)
{
    Sampler *s = arg;
    while (atomic_load(&s->signals) == 0) {
        const int64_t left_us = s->last.boot_us + s->interval_us - os_boot_us();
        if (left_us > 0) {
            os_park(&s->signals, 0, left_us);
        } else {
            end_interval(s);
        }
    }
    if ((atomic_load(&s->signals) & SIGNAL_SAVE) != 0) {
        const bool is_idle = atomic_load(&s->engine->stats.sampler_state) != SAMPLER_BUSY;
        record(s, read_counters(s->engine), is_idle ? NULL : &(Census){0});
    }
}

static void send_signals(Sampler *s, uint32_t signals)
{
    atomic_fetch_or(&s->signals, signals);
    os_unpark(&s->signals, 1);
}

/* The session reads the counters itself. The thread would come too late, and spread this request over the idle time. */
void sampler_note_first_request(Engine *e)
{
    if (atomic_exchange(&e->stats.sampler_state, SAMPLER_BUSY) == SAMPLER_ASLEEP) {
        e->stats.sampler->at_waking = read_counters(e);
        send_signals(e->stats.sampler, SIGNAL_WAKE);
    }
}

Status sampler_start(Engine *e, Error *err)
{
    const int64_t interval_us = engine_setting(e, "metrics_history_interval");
    if (!e->serves || !e->has_threads || interval_us == 0) {
        return ST_OK;
    }
    Sampler *s = mem_alloc0(&e->budget, sizeof *s);
    if (s == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    *s = (Sampler){.engine = e, .interval_us = interval_us, .last = read_counters(e)};
    sample_file_init(&s->file, &e->budget);
    e->stats.sampler = s;
    atomic_store(&e->stats.sampler_state, SAMPLER_QUIET);
    return os_thread_start("sampler", sampler_main, s, err, &s->thread);
}

void sampler_stop(Engine *e, bool is_clean_stop)
{
    Sampler *s = e->stats.sampler;
    if (s == NULL) {
        return;
    }
    if (s->thread != NULL) {
        const bool saves = is_clean_stop || atomic_load(&e->stats.are_kept);
        send_signals(s, saves ? SIGNAL_STOP | SIGNAL_SAVE : SIGNAL_STOP);
        os_thread_join(s->thread);
    }
    sample_file_done(&s->file);
    mem_free(&e->budget, s, sizeof *s);
}
