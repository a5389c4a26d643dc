/*
 * contrib/pg_cron/scheduler.c: the thread that knows the schedules and starts the runs (see cron.h).
 *
 * It looks at the clock several times a second. After a definition has committed it reads the jobs again, at most once a
 * second. Only this thread touches `jobs` and `runs`.
 */
#include <stdlib.h>

#include "base/minmax.h"
#include "catalog/shard/database_owner.h"
#include "contrib/pg_cron/cron.h"
#include "session/cluster/cluster_wide.h"
#include "session/engine/engine_int.h"
#include "session/engine/paused_work.h"
#include "session/services.h"

enum { SECOND_US = 1000000, MINUTE_US = 60 * SECOND_US, TICK_US = 100000, STOP_POLL_US = 10000 };
/* A clock that jumps further has been set. The minutes between are then neither made up for nor waited out. */
enum { JUMP_MINUTES_MAX = 180 };

typedef struct Job {
    JobKey key;
    Schedule schedule;
    int64_t next_us; /* of one with an interval; by the monotonic clock */
    bool is_due, is_running;
    bool is_invalid;  /* its schedule was loaded past the trigger; one run records the error */
    bool is_foreign;  /* it runs in another database than the one that has its row */
    bool may_be_copy; /* it does not start until cron_detach_copies has succeeded */
} Job;
typedef VEC(Job) Jobs;

typedef enum CronState { CRON_IDLE, CRON_STARTING, CRON_RUNNING, CRON_STOPPED } CronState;

typedef struct Cron {
    CronWorker worker;
    _Atomic uint32_t state;    /* CronState */
    _Atomic bool is_stale;     /* the jobs are to be read again */
    _Atomic bool has_searched; /* for the extension, since the server has started or come to lead */
    _Atomic bool has_arrival;  /* a database has come from another group since the jobs were read */
    bool polls;                /* a table of jobs can change without its trigger */
    bool is_resuming;          /* the server has just started or come to lead, and the jobs have not been read since */
    Jobs jobs;                 /* sorted by key */
    VEC(CronRun *) runs;
    size_t next_to_start; /* so that all get their turn under cron.max_running_jobs */
    CronClock clock;
    int64_t saved_minute;  /* the `utc_minute` that this leader has stored last */
    int64_t failed_minute; /* the last that it has warned of */
} Cron;

static int by_key(const void *a, const void *b)
{
    const JobKey *x = &((const Job *)a)->key, *y = &((const Job *)b)->key;
    return x->database != y->database ? (x->database > y->database) - (x->database < y->database)
                                      : (x->id > y->id) - (x->id < y->id);
}

static Job *find_job(const Cron *c, JobKey key)
{
    return c->jobs.n > 0 ? bsearch(&(Job){.key = key}, c->jobs.v, c->jobs.n, sizeof(Job), by_key) : NULL;
}

/* ---- the databases that have the extension ---- */

typedef struct Search {
    Str only; /* cron.database_name */
    CronDatabases found;
} Search;

/* A database that is damaged, or has just been dropped, does not keep the jobs of the others from running. */
static Status search_databases(void *arg, Ctx *cx, CatView *v)
{
    Search *search = arg;
    CatRowSet all;
    TRY(cat_find(cx, v, pg_database_oid_index, NULL, 0, &all));
    for (const CatRow *row = all.rows; row < all.rows + all.n; row++) {
        const Str name = cat_get_str(&row->values[pg_database_datname]);
        const bool is_template = row->values[pg_database_datistemplate].u8 != 0;
        const CronDatabase database = {cat_get_oid(&row->values[pg_database_oid]), catalog_group(v->catalog),
                                       is_template,
                                       !is_template && (search->only.len == 0 || str_eq(search->only, name))};
        bool is_installed = false;
        const Status st = cron_is_installed(cx, v, database.oid, &is_installed);
        TRY(st == ST_OUT_OF_MEMORY ? st : ST_OK);
        err_clear(cx->err);
        TRY(!is_installed || VEC_PUSH(&search->found, database) ? ST_OK : ctx_nomem(cx, sizeof database));
    }
    return ST_OK;
}

Status cron_find_databases(Engine *e, Str only, Error *err, CronDatabases *out)
{
    Search search = {only, {.budget = &e->budget}};
    const Status st = cron_transact(e, search_databases, &search, err, &(Lsn){0});
    *out = search.found;
    return st;
}

/* ---- reading the jobs ---- */

typedef struct Loading {
    Cron *cron;
    Oid database;
    Jobs jobs;
    bool has_new_job, follows_arrival;
    Error err;
} Loading;

static Status add_job(Loading *l, Job job)
{
    return VEC_PUSH(&l->jobs, job) ? ST_OK : err_set(&l->err, ST_OUT_OF_MEMORY, NULL);
}

static Status take_job(void *arg, const Str *values)
{
    Loading *l = arg;
    Job job = {.key = {l->database, strtoll(values[0].p, NULL, 10)}};
    const Job *known = find_job(l->cron, job.key);
    job.is_invalid = !schedule_parse(values[1], &job.schedule);
    job.schedule = job.is_invalid ? (Schedule){0} : job.schedule;
    job.is_foreign = values[2].p[0] == 't';
    job.may_be_copy = job.is_foreign && (known == NULL || !known->is_foreign || known->may_be_copy);
    l->has_new_job |= known == NULL || job.may_be_copy;
    const bool keeps_interval = known != NULL && known->schedule.interval_s == job.schedule.interval_s;
    job.next_us = keeps_interval ? known->next_us : os_monotonic_us() + (int64_t)job.schedule.interval_s * SECOND_US;
    job.is_due = known != NULL ? known->is_due : job.schedule.at_start && l->cron->is_resuming;
    job.is_due |= job.is_invalid && (known == NULL || !known->is_invalid);
    return add_job(l, job);
}

/* A previous leader whose clock was ahead has dealt with minutes that have yet to come here. */
static Status take_last_minute(void *arg, const Str *values)
{
    Cron *c = arg;
    const int64_t ahead = strtoll(values[0].p, NULL, 10) - c->clock.utc_minute;
    if (ahead > 0 && ahead <= JUMP_MINUTES_MAX) {
        c->clock.utc_minute += ahead;
        c->clock.local_minute += ahead;
    }
    return ST_OK;
}

static Status take_trigger(void *arg, const Str *values)
{
    ((Cron *)arg)->polls |= values[0].p[0] != 't';
    return ST_OK;
}

static bool has_runs(const Cron *c, Oid database)
{
    bool has = false;
    for (size_t i = 0; i < c->runs.n && !has; i++) {
        has = c->runs.v[i]->job.database == database;
    }
    return has;
}

/* Records the end of the runs that another scheduler has started. */
static Status fail_runs(Session *s, const char *reason)
{
    return cron_query(s,
                      "UPDATE cron.job_run_details SET status = 'failed', return_message = $1 WHERE status = 'running'",
                      (const char *[]){reason, NULL}, NULL, NULL);
}

static Status read_jobs(Loading *l, Session *s)
{
    if (l->follows_arrival && !has_runs(l->cron, l->database)) {
        TRY(fail_runs(s, "database moved"));
    }
    if (l->cron->is_resuming) {
        TRY(fail_runs(s, "server restarted"));
        TRY(cron_query(s, "SELECT floor(extract(epoch FROM max(start_time)) / 60) FROM cron.job_run_details", NULL,
                       take_last_minute, l->cron));
    }
    TRY(cron_query(s,
                   "SELECT bool_or(tgenabled = 'A') FROM pg_trigger"
                   " WHERE tgrelid = 'cron.job'::regclass AND tgname = 'cron_job_cache_invalidate'",
                   NULL, take_trigger, l->cron));
    return cron_query(
        s, "SELECT jobid, schedule, database <> current_database() FROM ONLY cron.job WHERE active ORDER BY jobid",
        NULL, take_job, l);
}

/* A database that cannot be read now keeps the jobs that are known, and is read again. */
static Status load_database(Loading *l)
{
    Cron *c = l->cron;
    const size_t before = l->jobs.n;
    Session *s = NULL;
    Status st = cron_connect(&c->worker, l->database, &l->err, &s);
    st = st == ST_OK ? cron_disconnect(&c->worker, s, read_jobs(l, s), &l->err) : st;
    if (st == ST_OK || st == ST_END) {
        return ST_OK;
    }
    log_line(c->worker.engine->log, LOG_DEBUG, "reading the jobs of database %u: %s", l->database, l->err.message);
    err_clear(&l->err);
    atomic_store(&c->is_stale, true);
    l->jobs.n = before;
    for (size_t i = 0; i < c->jobs.n; i++) {
        TRY(c->jobs.v[i].key.database == l->database ? add_job(l, c->jobs.v[i]) : ST_OK);
    }
    return ST_OK;
}

/* A job that has been removed or deactivated is not listed as paused any more. */
static void forget_crashes_of_removed(const Cron *c)
{
    CrashWatch *watch = c->worker.engine->crash_watch;
    PausedWork work;
    for (const BackgroundKey *at = NULL; crash_watch_next_paused(watch, at, &work); at = &work.key) {
        if (work.key.kind == BACKGROUND_JOB && find_job(c, (JobKey){work.key.database, work.key.id}) == NULL &&
            crash_watch_resume(watch, work.key, NULL) != ST_OK) {
            return; /* the next load tries again */
        }
    }
}

/* A new job may be a copy, or the original of one. */
static void detach_copies(Loading *l, const CronDatabases *databases)
{
    Oid compared = 0;
    Status st = ST_OK;
    for (size_t i = 0; i < l->jobs.n; i++) {
        Job *job = &l->jobs.v[i];
        if (job->is_foreign && job->key.database != compared) {
            compared = job->key.database;
            st = cron_detach_copies(&l->cron->worker, databases, compared, &l->err);
            if (st != ST_OK) {
                log_error(l->cron->worker.engine->log, LOG_WARNING, &l->err, "looking for copies of jobs");
                err_clear(&l->err);
                atomic_store(&l->cron->is_stale, true);
            }
        }
        job->may_be_copy &= st != ST_OK;
    }
}

/* C6. After a longer pause than a clock may jump, as in a restored backup, nothing is made up for. */
static Status resume_due_jobs(Cron *c, Error *err)
{
    DueJobs due = {.keys.budget = &c->worker.engine->budget};
    const Status st = cron_due_load(c->worker.engine, err, &due);
    if (st == ST_OK && llabs(c->clock.utc_minute - due.clock.utc_minute) <= JUMP_MINUTES_MAX) {
        c->clock = due.clock;
        for (size_t i = 0; i < due.keys.n; i++) {
            Job *job = find_job(c, due.keys.v[i]);
            if (job != NULL) {
                job->is_due = true;
            }
        }
    }
    VEC_DONE(&due.keys);
    return st;
}

static void load(Cron *c, Str only)
{
    Engine *e = c->worker.engine;
    Loading l = {.cron = c, .jobs.budget = &e->budget, .follows_arrival = atomic_exchange(&c->has_arrival, false)};
    CronDatabases databases;
    err_clear(&l.err);
    c->polls = false;
    Status st = cron_find_databases(e, only, &l.err, &databases);
    for (size_t i = 0; st == ST_OK && i < databases.n; i++) {
        l.database = databases.v[i].oid;
        st = databases.v[i].runs_jobs ? load_database(&l) : ST_OK;
    }
    if (st == ST_OK && l.has_new_job) {
        detach_copies(&l, &databases);
    }
    VEC_DONE(&databases);
    if (st != ST_OK) {
        VEC_DONE(&l.jobs);
        atomic_store(&c->is_stale, true);
        return;
    }
    VEC_DONE(&c->jobs);
    c->jobs = l.jobs;
    if (c->is_resuming && cron_stores_due_jobs(e) && resume_due_jobs(c, &l.err) != ST_OK) {
        atomic_store(&c->is_stale, true);
        return;
    }
    c->is_resuming = false;
    if (!atomic_load(&c->is_stale)) {
        forget_crashes_of_removed(c);
    }
}

/* ---- the clock ---- */

static int64_t offset_minutes(Engine *e, int64_t utc_minute)
{
    const TimeZone *zone = NULL;
    const char *abbreviation = NULL;
    bool is_dst = false;
    TimeZone room;
    const Status st = tz_find(e->zones, server_setting(e->settings, SETTING_cron_timezone).s, NULL, &room, &zone);
    if (st != ST_OK || zone == NULL) {
        log_line(e->log, LOG_WARNING, "cron.timezone %s, so schedules are in UTC",
                 st != ST_OK ? "could not be read" : "names no time zone");
        return 0;
    }
    return tz_offset_at(zone, utc_minute * 60, &is_dst, &abbreviation) / 60;
}

/* Is one of the minutes behind `after`, up to `last`, in the schedule? */
static bool has_any(const Schedule *schedule, int64_t after, int64_t last)
{
    while (after < last && !schedule_has(schedule, after + 1)) {
        after++;
    }
    return after < last;
}

/* A fixed time that the local clock skips is made up for, and one that it repeats counts once. */
static void note_minutes(Cron *c)
{
    const int64_t utc = os_wall_us() / MINUTE_US;
    if (utc <= c->clock.utc_minute && c->clock.utc_minute - utc <= JUMP_MINUTES_MAX) {
        return;
    }
    const int64_t local = utc + offset_minutes(c->worker.engine, utc);
    const int64_t passed = llabs(utc - c->clock.utc_minute) <= JUMP_MINUTES_MAX ? utc - c->clock.utc_minute : 1;
    c->clock.local_minute =
        llabs(local - c->clock.local_minute) <= JUMP_MINUTES_MAX ? c->clock.local_minute : local - 1;
    for (size_t i = 0; i < c->jobs.n; i++) {
        Job *job = &c->jobs.v[i];
        job->is_due |=
            has_any(&job->schedule, schedule_is_fixed(&job->schedule) ? c->clock.local_minute : local - passed, local);
    }
    c->clock.utc_minute = utc;
    c->clock.local_minute = MAX(local, c->clock.local_minute);
}

static void note_intervals(Cron *c)
{
    const int64_t now_us = os_monotonic_us();
    for (size_t i = 0; i < c->jobs.n; i++) {
        Job *job = &c->jobs.v[i];
        const int64_t interval_us = (int64_t)job->schedule.interval_s * SECOND_US;
        if (interval_us > 0 && job->next_us <= now_us) {
            job->is_due = true;
            job->next_us += ((now_us - job->next_us) / interval_us + 1) * interval_us;
        }
    }
}

/* ---- runs ---- */

/* Its session may not be listed yet, so it is interrupted until it has ended. */
void cron_end_worker(CronWorker *w)
{
    atomic_store(&w->is_stopping, true);
    atomic_store(&w->intr, INTR_TERMINATE);
    while (!atomic_load(&w->is_done)) {
        const int32_t pid = atomic_load(&w->pid);
        (void)(pid != 0 && engine_interrupt(w->engine, pid, INTR_TERMINATE));
        os_sleep_us(STOP_POLL_US);
    }
    os_thread_join(w->thread);
}

/* Frees the runs that have ended, or with `all` ends the others too. The jobs of those that stay are marked (C3). */
static void reap(Cron *c, bool all)
{
    size_t kept = 0;
    for (size_t i = 0; i < c->runs.n; i++) {
        CronRun *run = c->runs.v[i];
        Job *job = find_job(c, run->job);
        const bool stays = !all && !atomic_load(&run->worker.is_done);
        if (job != NULL) {
            job->is_running = stays;
        }
        if (stays) {
            c->runs.v[kept++] = run;
        } else {
            cron_end_worker(&run->worker);
            mem_free(&c->worker.engine->budget, run, sizeof *run);
        }
    }
    c->runs.n = kept;
}

/* Without memory or threads the job stays due. */
static void start_run(Cron *c, Job *job)
{
    Engine *e = c->worker.engine;
    CronRun *run = VEC_RESERVE(&c->runs, 1) ? mem_alloc0(&e->budget, sizeof *run) : NULL;
    Error ignored;
    if (run == NULL) {
        return;
    }
    err_clear(&ignored);
    run->worker.engine = e;
    run->job = job->key;
    if (os_thread_start("cron job", cron_run_main, run, &ignored, &run->worker.thread) != ST_OK) {
        mem_free(&e->budget, run, sizeof *run);
        return;
    }
    c->runs.v[c->runs.n++] = run;
    job->is_due = false;
    job->is_running = true;
}

/* As in pg_cron, the scheduler counts as one of the background workers. */
static size_t running_jobs_max(ServerSettings *settings)
{
    const int64_t jobs = server_setting(settings, SETTING_cron_max_running_jobs).i;
    const int64_t workers = server_setting(settings, SETTING_max_worker_processes).i - 1;
    if (server_setting(settings, SETTING_cron_use_background_workers).i == 0 || jobs <= workers) {
        return (size_t)jobs;
    }
    return workers > 0 ? (size_t)workers : 1;
}

static void skip_paused(Cron *c)
{
    Engine *e = c->worker.engine;
    const bool launches = server_setting(e->settings, SETTING_cron_launch_active_jobs).i != 0;
    for (size_t i = 0; i < c->jobs.n; i++) {
        Job *job = &c->jobs.v[i];
        job->is_due =
            job->is_due && launches && !background_is_paused(e, BACKGROUND_JOB, job->key.database, job->key.id);
    }
}

/* A job that is running is removed by its run. */
static Status save_due_jobs(const Cron *c, DueJobs *added, DueJobs *removed, Error *err)
{
    size_t n_removed = 0;
    TRY(cron_due_load(c->worker.engine, err, removed));
    for (size_t i = 0; i < removed->keys.n; i++) {
        const Job *job = find_job(c, removed->keys.v[i]);
        if (job == NULL || (!job->is_due && !job->is_running)) {
            removed->keys.v[n_removed++] = removed->keys.v[i];
        }
    }
    removed->keys.n = n_removed;
    for (size_t i = 0; i < c->jobs.n; i++) {
        if (c->jobs.v[i].is_due && !VEC_PUSH(&added->keys, c->jobs.v[i].key)) {
            return err_set(err, ST_OUT_OF_MEMORY, NULL);
        }
    }
    return cron_due_save(c->worker.engine, added, removed, err);
}

/* C6. False: no job may start yet, because the next leader would start it again. */
static bool save_minute(Cron *c)
{
    Engine *e = c->worker.engine;
    if (c->saved_minute == c->clock.utc_minute || !cron_stores_due_jobs(e)) {
        return true;
    }
    DueJobs added = {c->clock, {.budget = &e->budget}}, removed = added;
    Error err;
    err_clear(&err);
    if (save_due_jobs(c, &added, &removed, &err) == ST_OK) {
        c->saved_minute = c->clock.utc_minute;
    } else if (c->failed_minute != c->clock.utc_minute && engine_state(e, NULL) == ST_OK) {
        c->failed_minute = c->clock.utc_minute;
        log_error(e->log, LOG_WARNING, &err, "no cron job starts until the due jobs can be stored");
    }
    VEC_DONE(&added.keys);
    VEC_DONE(&removed.keys);
    return c->saved_minute == c->clock.utc_minute;
}

static void start_runs(Cron *c)
{
    const size_t runs_max = running_jobs_max(c->worker.engine->settings);
    for (size_t i = 0; i < c->jobs.n && c->runs.n < runs_max; i++) {
        Job *job = &c->jobs.v[c->next_to_start++ % c->jobs.n];
        if (job->is_due && !job->is_running && !job->may_be_copy) {
            start_run(c, job);
        }
    }
}

static void scheduler_main(void *arg)
{
    Cron *c = arg;
    Engine *e = c->worker.engine;
    Str only = STR_LIT("");
    c->clock.utc_minute = os_wall_us() / MINUTE_US;
    c->clock.local_minute = c->clock.utc_minute + offset_minutes(e, c->clock.utc_minute);
    for (int64_t load_us = 0; !atomic_load(&c->worker.is_stopping); os_park(&c->state, CRON_RUNNING, TICK_US)) {
        const Str named = server_setting(e->settings, SETTING_cron_database_name).s;
        if (os_monotonic_us() >= load_us &&
            (atomic_exchange(&c->is_stale, false) || c->polls || !str_eq(named, only))) {
            only = named;
            load(c, only);
            load_us = os_monotonic_us() + SECOND_US;
        }
        if (c->is_resuming) {
            continue;
        }
        note_minutes(c);
        note_intervals(c);
        reap(c, false);
        skip_paused(c);
        if (save_minute(c)) {
            start_runs(c);
        }
    }
    reap(c, true);
    atomic_store(&c->worker.is_done, true);
}

/* ---- start and stop ---- */

static Status start(Cron *c, bool is_resuming, Error *err)
{
    uint32_t idle = CRON_IDLE;
    if (c == NULL || !atomic_compare_exchange_strong(&c->state, &idle, CRON_STARTING)) {
        return ST_OK;
    }
    c->is_resuming = is_resuming;
    atomic_store(&c->is_stale, true);
    const Status st = os_thread_start("cron", scheduler_main, c, err, &c->worker.thread);
    atomic_store(&c->state, st == ST_OK ? CRON_RUNNING : CRON_IDLE);
    return st;
}

Status cron_start(Engine *e, Error *err)
{
    /* On a new leader a session may come before start_if_installed. */
    return start(e->cron, e->cron != NULL && !atomic_load(&e->cron->has_searched), err);
}

bool cron_is_unused(const Engine *e)
{
    return e->cron != NULL && atomic_load(&e->cron->has_searched) && atomic_load(&e->cron->state) == CRON_IDLE;
}

static Status start_if_installed(Ctx *cx, Engine *e)
{
    CronDatabases databases;
    if (e->cron == NULL) {
        return ST_OK;
    }
    Status st = cron_find_databases(e, STR_LIT(""), cx->err, &databases);
    st = st == ST_OK && databases.n > 0 ? start(e->cron, true, cx->err) : st;
    VEC_DONE(&databases);
    atomic_store(&e->cron->has_searched, st == ST_OK);
    if (st != ST_OK) { /* the server is of use without its jobs */
        log_error(e->log, LOG_WARNING, cx->err, "starting the jobs of pg_cron");
        err_clear(cx->err);
    }
    return ST_OK;
}

static Status prepare(Ctx *cx, Engine *e)
{
    if (!e->serves || !e->has_threads || crash_watch_pauses_all(e->crash_watch)) {
        return ST_OK;
    }
    Cron *c = mem_alloc0(&e->budget, sizeof *c);
    TRY(c != NULL ? ST_OK : ctx_nomem(cx, sizeof *c));
    c->worker.engine = e;
    c->jobs.budget = c->runs.budget = &e->budget;
    e->cron = c;
    return ST_OK;
}

static void look_again(Engine *e)
{
    if (e->cron != NULL) {
        atomic_store(&e->cron->is_stale, true);
    }
}

static Status take_over_jobs(Session *s, Oid database)
{
    Cron *c = s->engine->cron;
    bool is_installed = false;
    TRY(cron_is_installed(&s->cx, &s->view, database, &is_installed));
    if (c == NULL || !is_installed) {
        return ST_OK;
    }
    atomic_store(&c->has_arrival, true);
    atomic_store(&c->is_stale, true);
    return cron_start(s->engine, &s->error);
}

static void stop(Engine *e)
{
    Cron *c = e->cron;
    uint32_t state = CRON_STARTING;
    while (c != NULL && (state == CRON_STARTING || !atomic_compare_exchange_strong(&c->state, &state, CRON_STOPPED))) {
        os_yield();
        state = atomic_load(&c->state);
    }
    if (c != NULL && state == CRON_RUNNING) {
        atomic_store(&c->worker.is_stopping, true);
        os_unpark(&c->state, 1);
        cron_end_worker(&c->worker);
    }
}

static void release(Engine *e)
{
    if (e->cron != NULL) {
        VEC_DONE(&e->cron->jobs);
        VEC_DONE(&e->cron->runs);
        mem_free(&e->budget, e->cron, sizeof *e->cron);
        e->cron = NULL;
    }
}

const Contrib pg_cron_contrib = {
    .part.steps[STEP_START] = prepare,
    .part.steps[STEP_SERVE] = start_if_installed,
    .part.steps[STEP_SETTLED] = start_if_installed,
    .part.stop = stop,
    .part.release = release,
    .part.definitions_changed = look_again,
    .part.database_arrived = take_over_jobs,
    .part.service = WIDE_CRON,
    .part.serve = cron_serve,
    .part.name_changed = cron_name_changed,
    .natives = (const Native[]){{"cron_job_changes", "", true, .run = cron_job_changes}, {0}},
};
