/*
 * incremental/projection/hub.c: the queue of projections that are due, and the life of its workers (hub.h).
 */
#include "incremental/projection/hub.h"

#include <limits.h>

#include "base/minmax.h"
#include "catalog/shard/database_owner.h"
#include "session/stats/metrics.h"
#include "storage/pool/damage.h"

/* Commits accumulate during the pause between two passes, so one pass applies many transactions of a busy table. */
enum { PASS_PAUSE_US = 5000, RETRY_PAUSE_US = 25000, RETRY_DOUBLINGS_MAX = 9, POLL_US = 20000 };
/* So many failures in a row take about six seconds. */
enum { OVERDUE_FAILURES = 7 };

static uint64_t key_of(Oid database, Oid view)
{
    return (uint64_t)database << 32 | view;
}

static HubEntry *find_locked(const ProjectionHub *hub, Oid database, Oid view)
{
    uint64_t address = 0;
    return u64map_get(&hub->entries, key_of(database, view), &address) ? (HubEntry *)(uintptr_t)address : NULL;
}

static HubEntry *next_locked(const ProjectionHub *hub, size_t *io_cursor)
{
    uint64_t key = 0, address = 0;
    return u64map_next(&hub->entries, io_cursor, &key, &address) ? (HubEntry *)(uintptr_t)address : NULL;
}

static void signal_word(_Atomic uint32_t *word, unsigned n_threads)
{
    atomic_fetch_add(word, 1);
    os_unpark(word, n_threads);
}

/* ---- the queue ---- */

static void enqueue_locked(HubEntry *entry)
{
    ProjectionHub *hub = entry->hub;
    entry->next = NULL;
    *(hub->last != NULL ? &hub->last->next : &hub->first) = entry;
    hub->last = entry;
}

static void make_due_locked(HubEntry *entry)
{
    if (!entry->is_due && !entry->is_running) {
        enqueue_locked(entry);
    }
    entry->is_due = true;
    entry->behind_since_us = entry->behind_since_us != 0 ? entry->behind_since_us : os_monotonic_us();
}

static void demand_locked(HubEntry *entry)
{
    make_due_locked(entry);
    entry->is_thorough = true;
    entry->not_before_us = 0;
}

static void woken(void *arg)
{
    HubEntry *entry = arg;
    ProjectionHub *hub = entry->hub;
    mutex_lock(&hub->mutex);
    make_due_locked(entry);
    mutex_unlock(&hub->mutex);
    signal_word(&hub->work, 1);
}

/* The first entry whose time has come, or NULL with the time of the next one in *io_wake_us. */
static HubEntry *dequeue_locked(ProjectionHub *hub, int64_t now_us, int64_t *io_wake_us)
{
    for (HubEntry *entry = hub->first, *before = NULL; entry != NULL; before = entry, entry = entry->next) {
        if (entry->not_before_us <= now_us) {
            *(before != NULL ? &before->next : &hub->first) = entry->next;
            hub->last = hub->last == entry ? before : hub->last;
            return entry;
        }
        *io_wake_us = MIN(entry->not_before_us, *io_wake_us);
    }
    return NULL;
}

bool hub_take(ProjectionHub *hub, int64_t patience_us, HubJob *out_job)
{
    const int64_t deadline_us = patience_us < 0 ? INT64_MAX : os_monotonic_us() + patience_us;
    *out_job = (HubJob){0};
    mutex_lock(&hub->mutex);
    for (int64_t now_us = os_monotonic_us(); !hub->is_stopping && now_us < deadline_us; now_us = os_monotonic_us()) {
        const uint32_t seen = atomic_load(&hub->work);
        int64_t wake_us = deadline_us;
        HubEntry *entry = dequeue_locked(hub, now_us, &wake_us);
        if (entry != NULL) {
            *out_job = (HubJob){.entry = entry,
                                .creator = entry->creator,
                                .is_thorough = entry->is_thorough,
                                .is_overdue = entry->n_failures >= OVERDUE_FAILURES,
                                .clock = ++hub->clock,
                                .started_us = now_us};
            entry->not_before_us = now_us; /* so that hub_back_off notices a demand */
            entry->is_due = entry->is_thorough = false;
            entry->is_running = true;
            break;
        }
        hub->n_idle++;
        mutex_unlock(&hub->mutex);
        os_park(&hub->work, seen, wake_us == INT64_MAX ? -1 : wake_us - now_us);
        mutex_lock(&hub->mutex);
        hub->n_idle--;
    }
    const bool goes_on = !hub->is_stopping, has_more = hub->first != NULL;
    mutex_unlock(&hub->mutex);
    if (has_more) { /* This job may take long, so another worker watches the queue. */
        signal_word(&hub->work, 1);
    }
    return goes_on;
}

static void end_job_locked(HubEntry *entry, int64_t pause_us)
{
    entry->is_running = false;
    entry->not_before_us = entry->is_thorough ? 0 : os_monotonic_us() + pause_us;
    if (entry->is_due) {
        enqueue_locked(entry);
    }
}

void hub_finish(const HubJob *job, Lsn position)
{
    HubEntry *entry = job->entry;
    ProjectionHub *hub = entry->hub;
    if (position.v != LSN_NONE.v) {
        feed_watch(engine_feed(hub->engine), &entry->watch, position);
    }
    mutex_lock(&hub->mutex);
    entry->served = job->is_thorough ? job->clock : entry->served;
    entry->n_failures = entry->n_errors = 0;
    entry->behind_since_us = entry->is_due ? job->started_us : 0;
    end_job_locked(entry, PASS_PAUSE_US);
    mutex_unlock(&hub->mutex);
    signal_word(&hub->progress, UINT_MAX);
}

unsigned hub_retry(const HubJob *job, bool was_locked_out)
{
    HubEntry *entry = job->entry;
    ProjectionHub *hub = entry->hub;
    mutex_lock(&hub->mutex);
    const unsigned n = entry->n_failures = was_locked_out ? 0 : entry->n_failures + 1;
    entry->is_due = true;
    end_job_locked(entry, (int64_t)RETRY_PAUSE_US << MIN(n, RETRY_DOUBLINGS_MAX));
    entry->is_thorough = true;
    mutex_unlock(&hub->mutex);
    return n;
}

void hub_back_off(const HubJob *job)
{
    static const int64_t pause_us_max = INT64_C(3600) * 1000 * 1000;
    HubEntry *entry = job->entry;
    ProjectionHub *hub = entry->hub;
    const int64_t took_us = MAX(os_monotonic_us() - job->started_us, (int64_t)RETRY_PAUSE_US);
    mutex_lock(&hub->mutex);
    const bool is_demanded = entry->not_before_us == 0;
    entry->served = job->is_thorough ? job->clock : entry->served;
    entry->n_failures = 0;
    entry->n_errors += entry->n_errors < RETRY_DOUBLINGS_MAX;
    entry->is_due = true;
    entry->is_thorough = false; /* or end_job_locked would not pause */
    end_job_locked(entry, is_demanded ? 0 : MIN(took_us << entry->n_errors, pause_us_max));
    entry->is_thorough = true;
    mutex_unlock(&hub->mutex);
    signal_word(&hub->progress, UINT_MAX);
}

void hub_put_off(const HubJob *job)
{
    enum { PAUSED_US = 2000000 };
    HubEntry *entry = job->entry;
    mutex_lock(&entry->hub->mutex);
    entry->is_due = true;
    end_job_locked(entry, PAUSED_US);
    entry->is_thorough = true;
    mutex_unlock(&entry->hub->mutex);
}

void hub_retire(const HubJob *job)
{
    HubEntry *entry = job->entry;
    ProjectionHub *hub = entry->hub;
    feed_unwatch(engine_feed(hub->engine), &entry->watch);
    mutex_lock(&hub->mutex);
    if (entry->is_due) {
        entry->served = job->is_thorough ? job->clock : entry->served;
        end_job_locked(entry, 0);
    } else {
        (void)u64map_remove(&hub->entries, key_of(entry->database, entry->view), NULL);
        mem_free(&hub->engine->budget, entry, sizeof *entry);
    }
    mutex_unlock(&hub->mutex);
    signal_word(&hub->progress, UINT_MAX);
}

/* ---- workers ---- */

Status hub_add_worker(ProjectionHub *hub, Error *err)
{
    mutex_lock(&hub->mutex);
    const unsigned n = hub->n_workers;
    const bool starts = !hub->is_starting && !hub->is_stopping && hub->n_idle == 0 && n < PROJECTION_WORKERS_MAX &&
                        n < hub->entries.count;
    hub->is_starting |= starts;
    mutex_unlock(&hub->mutex);
    if (!starts) {
        return ST_OK;
    }
    const Status st = os_thread_start("projection", worker_main, &hub->workers[n], err, &hub->workers[n].thread);
    mutex_lock(&hub->mutex);
    hub->n_workers += st == ST_OK;
    hub->is_starting = false;
    mutex_unlock(&hub->mutex);
    return st;
}

/* `database` 0: in all. */
static void end_sessions(ProjectionHub *hub, Oid database)
{
    for (const HubWorker *w = hub->workers; w < hub->workers + PROJECTION_WORKERS_MAX; w++) {
        mutex_lock(&hub->mutex);
        const int32_t pid = database == 0 || w->database == database ? w->pid : 0;
        mutex_unlock(&hub->mutex);
        if (pid != 0) {
            (void)engine_interrupt(hub->engine, pid, INTR_TERMINATE);
        }
    }
}

void projections_leave(Engine *e, Oid database)
{
    if (e->projections != NULL) {
        end_sessions(e->projections, database);
    }
}

/* ---- asking for a pass ---- */

static Status note(Ctx *cx, ProjectionHub *hub, Oid database, Oid view, TxnId creator, uint64_t *out_clock)
{
    Budget *budget = &hub->engine->budget;
    mutex_lock(&hub->mutex);
    HubEntry *entry = find_locked(hub, database, view);
    if (entry == NULL && u64map_reserve(&hub->entries, hub->entries.count + 1) &&
        (entry = mem_alloc0(budget, sizeof *entry)) != NULL) {
        *entry = (HubEntry){.hub = hub, .database = database, .view = view, .watch = {.wake = woken, .arg = entry}};
        const bool had_room = u64map_put(&hub->entries, key_of(database, view), (uintptr_t)entry);
        ASSERT(had_room);
    }
    if (entry != NULL) {
        entry->creator = creator.v != 0 ? creator : entry->creator;
        demand_locked(entry);
    }
    *out_clock = hub->clock;
    const bool has_worker = hub->n_workers > 0;
    mutex_unlock(&hub->mutex);
    signal_word(&hub->work, 1);
    TRY(entry != NULL ? ST_OK : ctx_nomem(cx, sizeof *entry));
    return has_worker ? ST_OK : hub_add_worker(hub, cx->err);
}

Status projections_note(Ctx *cx, Engine *e, Oid database, Oid view, TxnId creator)
{
    uint64_t clock = 0;
    return e->projections != NULL ? note(cx, e->projections, database, view, creator, &clock) : ST_OK;
}

void projections_look_again(Engine *e)
{
    ProjectionHub *hub = e->projections;
    size_t cursor = 0;
    if (hub == NULL) {
        return;
    }
    mutex_lock(&hub->mutex);
    for (HubEntry *entry; (entry = next_locked(hub, &cursor)) != NULL;) {
        make_due_locked(entry);
        entry->is_thorough = true;
    }
    const bool has_work = hub->first != NULL;
    mutex_unlock(&hub->mutex);
    if (has_work) {
        signal_word(&hub->work, 1);
    }
}

Status projections_await(Session *s, Oid view)
{
    ProjectionHub *hub = s->engine->projections;
    uint64_t asked = 0;
    if (hub == NULL) {
        return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "this engine runs no background workers");
    }
    TRY(note(&s->cx, hub, s->view.database, view, TXN_NONE, &asked));
    for (;;) {
        const uint32_t seen = atomic_load(&hub->progress);
        mutex_lock(&hub->mutex);
        const HubEntry *entry = find_locked(hub, s->view.database, view);
        const bool is_served = entry == NULL || entry->served > asked;
        mutex_unlock(&hub->mutex);
        if (is_served) {
            return ST_OK;
        }
        TRY(ctx_poll(&s->cx));
        ctx_wait_begin(&s->cx, WAIT_SLEEP);
        os_park(&hub->progress, seen, POLL_US);
        ctx_wait_end(&s->cx);
    }
}

/* ---- finding projections ---- */

/* Notes the projections of `database` as those of `as`, in a transaction of its own. */
static Status note_database(Ctx *cx, Engine *e, Oid database, Oid as, TxnId creator)
{
    CatView v;
    Txn *txn = NULL;
    const Oid *views = NULL;
    uint32_t n = 0;
    TRY(catalog_view_init(cx, e->catalog, database, OID_ADMIN, &v));
    Status st = txn_begin(cx, e->txns, TXN_READ_COMMITTED, true, 0, &txn);
    if (st == ST_OK) {
        txn_statement(txn);
        catalog_view_begin(&v, txn);
        st = catalog_projections(cx, &v, &views, &n);
        (void)catalog_abort(cx, &v);
    }
    catalog_view_done(&v);
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        st = projections_note(cx, e, as, views[i], creator);
    }
    return st;
}

Status projections_copied(Session *s, Oid template_database, Oid database)
{
    return template_database != 0 ? note_database(&s->cx, s->engine, template_database, database, txn_id(s->txn))
                                  : ST_OK;
}

static Status note_databases(void *arg, Ctx *cx, CatView *v)
{
    Engine *e = arg;
    CatRowSet databases = {0};
    TRY(cat_find(cx, v, pg_database_oid_index, NULL, 0, &databases));
    for (uint32_t i = 0; i < databases.n; i++) {
        const Oid oid = cat_get_oid(&databases.rows[i].values[pg_database_oid]);
        bool is_absent = false;
        Status st = catalog_database_is_absent(cx, v, oid, &is_absent);
        if (st == ST_OK && !is_absent) {
            st = note_database(cx, e, oid, oid, TXN_NONE);
        }
        TRY(status_is_damage(st) ? ST_OK : st);
        if (st != ST_OK) { /* One damaged catalog does not keep the other databases from opening. */
            log_error(e->log, LOG_WARNING, cx->err, "looking for projections");
            err_clear(cx->err);
        }
    }
    return ST_OK;
}

typedef struct Starting {
    Ctx *cx;
    Engine *engine;
} Starting;

/* A projection that a prepared transaction has created can be found only through its consumer. */
static Status note_consumer(void *arg, FeedConsumer *c)
{
    const Starting *s = arg;
    const FeedConsumerDef *def = feed_consumer_def(c);
    return def->kind == FEED_PROJECTION ? projections_note(s->cx, s->engine, def->database, def->relation, def->creator)
                                        : ST_OK;
}

/* ---- start and stop ---- */

static double read_count(void *arg)
{
    ProjectionHub *hub = ((Engine *)arg)->projections;
    if (hub == NULL) {
        return 0;
    }
    mutex_lock(&hub->mutex);
    const size_t n = hub->entries.count;
    mutex_unlock(&hub->mutex);
    return (double)n;
}

static double read_lag(void *arg)
{
    ProjectionHub *hub = ((Engine *)arg)->projections;
    if (hub == NULL) {
        return 0;
    }
    const int64_t now_us = os_monotonic_us();
    int64_t oldest_us = now_us;
    size_t cursor = 0;
    mutex_lock(&hub->mutex);
    for (const HubEntry *entry; (entry = next_locked(hub, &cursor)) != NULL;) {
        oldest_us =
            entry->behind_since_us != 0 && entry->behind_since_us < oldest_us ? entry->behind_since_us : oldest_us;
    }
    mutex_unlock(&hub->mutex);
    return (double)(now_us - oldest_us) / 1e6;
}

static bool add_metrics(ProjectionHub *hub, Metrics *m)
{
    hub->updates =
        counter_new(m, "rustdb_projection_updates_total", NULL, "Transactions that applied changes to a projection.");
    hub->rebuilds =
        counter_new(m, "rustdb_projection_rebuilds_total", NULL, "Projections that a worker computed anew.");
    hub->failures = counter_new(m, "rustdb_projection_failures_total", NULL, "Projections that an error has stopped.");
    hub->rows =
        counter_new(m, "rustdb_projection_rows_total", NULL, "Rows that workers added to projections or removed.");
    return hub->updates != NULL && hub->rebuilds != NULL && hub->failures != NULL && hub->rows != NULL &&
           gauge_new_fn(m, "rustdb_projections", NULL, "Projections that are being maintained.", read_count,
                        hub->engine) != NULL &&
           gauge_new_fn(m, "rustdb_projection_lag_seconds", NULL,
                        "For how long the slowest projection has been behind.", read_lag, hub->engine) != NULL;
}

Status projections_start(Ctx *cx, Engine *e)
{
    ProjectionHub *hub = mem_alloc0(&e->budget, sizeof *hub);
    if (hub == NULL) {
        return ctx_nomem(cx, sizeof *hub);
    }
    hub->engine = e;
    mutex_init(&hub->mutex, RANK_LEAF);
    u64map_init(&hub->entries, &e->budget);
    for (unsigned i = 0; i < PROJECTION_WORKERS_MAX; i++) {
        hub->workers[i].hub = hub;
    }
    e->projections = hub;
    TRY(add_metrics(hub, engine_metrics(e)) ? ST_OK : ctx_nomem(cx, sizeof *hub));
    return engine_follows(e) ? ST_OK : projections_find(cx, e);
}

Status projections_find(Ctx *cx, Engine *e)
{
    TRY(feed_consumer_each(cx, engine_feed(e), note_consumer, &(Starting){cx, e}));
    const Status st = engine_transact(cx, e, note_databases, e, NULL);
    if (status_is_damage(st)) {
        log_error(e->log, LOG_WARNING, cx->err, "looking for projections");
        err_clear(cx->err);
        return ST_OK;
    }
    return st;
}

void projections_stop(Engine *e)
{
    ProjectionHub *hub = e->projections;
    size_t cursor = 0;
    if (hub == NULL) {
        return;
    }
    for (bool is_starting = true; is_starting; os_sleep_us(is_starting ? POLL_US : 0)) {
        mutex_lock(&hub->mutex);
        hub->is_stopping = true;
        is_starting = hub->is_starting;
        mutex_unlock(&hub->mutex);
    }
    signal_word(&hub->work, UINT_MAX);
    end_sessions(hub, 0); /* A worker that logs in later sees is_stopping. */
    for (unsigned i = 0; i < hub->n_workers; i++) {
        os_thread_join(hub->workers[i].thread);
    }
    for (HubEntry *entry; (entry = next_locked(hub, &cursor)) != NULL;) {
        feed_unwatch(engine_feed(e), &entry->watch);
    }
    cursor = 0;
    for (HubEntry *entry; (entry = next_locked(hub, &cursor)) != NULL;) {
        mem_free(&e->budget, entry, sizeof *entry);
    }
    u64map_done(&hub->entries);
    mutex_done(&hub->mutex);
    mem_free(&e->budget, hub, sizeof *hub);
    e->projections = NULL;
}
