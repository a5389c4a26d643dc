/*
 * maintenance/auto_analyze.c: tables of which many rows have changed are analysed by themselves, as PostgreSQL's autovacuum does it.
 *
 * A thread looks every autovacuum_naptime at what has been counted (table_counts.h). A table is due when more than autovacuum_analyze_threshold
 * rows and autovacuum_analyze_scale_factor of all have changed; storage parameters of its own can make that later, not earlier. It is analysed by a session like any other, which nobody ever waits for: it takes
 * a lock only if that is free, and gives up as soon as somebody wants one that it is in the way of (analyze_may_go_on).
 */
#include <stdio.h>
#include <stdlib.h>

#include "maintenance/maintenance.h"
#include "session/core.h"
#include "session/engine/paused_work.h"
#include "session/worker.h"

enum { WAITING, STOPPED };
enum { COMMAND_BYTES = 5 * CAT_NAME_MAX };

/* ---- whether ---- */

typedef struct Table {
    char command[COMMAND_BYTES];    /* "" = there is no such table any more */
    double rows;                    /* that pg_class knows of */
    double threshold, scale_factor; /* of its own; -1 = none */
    bool enabled;
} Table;

static bool is_due(const Engine *e, const TableCounts *c, const Table *t)
{
    double threshold =
        t->threshold >= 0 ? t->threshold : (double)server_setting(e->settings, SETTING_autovacuum_analyze_threshold).i;
    double scale =
        t->scale_factor >= 0 ? t->scale_factor : server_setting(e->settings, SETTING_autovacuum_analyze_scale_factor).r;
    return (double)c->n[RELATION_CHANGED] > threshold + scale * t->rows;
}

/* Schema, table, rows, storage parameters. */
static Status take_table(void *arg, const Str *v, uint32_t n)
{
    Table *t = arg;
    ASSERT(n == 6);
    (void)snprintf(t->command, sizeof t->command, "ANALYZE %.*s.%.*s", (int)v[0].len, v[0].p, (int)v[1].len, v[1].p);
    t->rows = strtod(v[2].p, NULL);
    t->enabled = v[3].p[0] == 't';
    t->threshold = strtod(v[4].p, NULL);
    t->scale_factor = strtod(v[5].p, NULL);
    return ST_OK;
}

static Status look_up(Session *s, Oid relation, Table *out)
{
    static const char query[] =
        "select quote_ident(n.nspname), quote_ident(c.relname), greatest(c.reltuples, 0)::text,"
        " coalesce((select split_part(o, '=', 2)::bool from unnest(c.reloptions) o where o like "
        "'autovacuum\\_enabled=%%'), true),"
        " coalesce((select split_part(o, '=', 2)::float8 from unnest(c.reloptions) o"
        " where o like 'autovacuum\\_analyze\\_threshold=%%'), -1),"
        " coalesce((select split_part(o, '=', 2)::float8 from unnest(c.reloptions) o"
        " where o like 'autovacuum\\_analyze\\_scale\\_factor=%%'), -1)"
        " from pg_class c join pg_namespace n on n.oid = c.relnamespace"
        " where c.oid = %u and c.relkind in ('r', 'm') and c.relpersistence <> 't'"; /* which are of one session alone */
    char sql[sizeof query + 16];
    *out = (Table){.enabled = false};
    (void)snprintf(sql, sizeof sql, query, relation);
    session_enter(s);
    Status st = session_prepare(s);
    st = st != ST_OK ? st : block_statement(s, NULL);
    st = st != ST_OK ? st : SESSION_GUARDED(s, frame_query(s, NULL, sql, take_table, out, NULL));
    st = session_leave(s, st);
    Status ended = session_end_of_batch(s);
    return st != ST_OK ? st : ended;
}

/* ---- doing it ---- */

static Status run(Session *s, const char *command)
{
    Portal *p;
    Status st = session_submit(s, command, strlen(command));
    while (st == ST_OK && (st = session_next_statement(s, &p)) == ST_OK) {
        Chunk *c;
        PortalState state;
        st = portal_next(p, 0, &c, &state);
    }
    Status ended = session_end_of_batch(s);
    return st != ST_END ? st : ended;
}

static void analyse(Engine *e, Session *s, const TableCounts *c)
{
    Table t;
    Status st = look_up(s, c->relation, &t);
    if (st == ST_OK && t.command[0] == '\0') {
        table_counts_forget(e, c->database, c->relation);
    } else if (st == ST_OK && t.enabled && is_due(e, c, &t)) {
        st = run(s, t.command);
    }
    if (st != ST_OK) { /* somebody needs the table, or it is gone: the next time */
        log_line(e->log, LOG_DEBUG, "automatic analyze of table %u of database %u: %s", c->relation, c->database,
                 session_error(s)->message);
    }
}

static Status open_session(Engine *e, Oid database, Error *err, Session **out)
{
    const SessionOptions options = {
        .application_name = "autovacuum worker", .pid = engine_new_pid(e), WORKER_SETTINGS("lock_timeout", "1")};
    atomic_store_explicit(&e->analyze_database, database, memory_order_relaxed); /* relaxed: the pid publishes it */
    atomic_store_explicit(&e->analyze_pid, options.pid, memory_order_seq_cst);
    return session_open_worker(e, database, &options, err, out);
}

static void analyse_tables(Engine *e, Session *s, const TableCounts *v, size_t n)
{
    for (size_t i = 0; i < n && !atomic_load_explicit(&e->analyze_stop, memory_order_seq_cst); i++) {
        if (!background_is_paused(e, BACKGROUND_ANALYZE, v[i].database, v[i].relation)) {
            WatchedWork work;
            background_begin(&work, e, BACKGROUND_ANALYZE, v[i].database, v[i].relation);
            analyse(e, s, &v[i]);
            watched_work_end(&work);
        }
    }
}

/* Gets the tables of the session's database. */
typedef void DatabaseWork(Engine *e, Session *s, const TableCounts *v, size_t n);

static void in_database(Engine *e, const TableCounts *v, size_t n, DatabaseWork *work)
{
    Error err;
    Session *s;
    err_clear(&err);
    if (open_session(e, v->database, &err, &s) != ST_OK) { /* it does not exist any more, or takes no connections */
        atomic_store_explicit(&e->analyze_pid, 0, memory_order_seq_cst);
        return;
    }
    work(e, s, v, n);
    atomic_store_explicit(&e->analyze_pid, 0, memory_order_seq_cst);
    session_close(s);
}

static int by_database(const void *a, const void *b)
{
    Oid x = ((const TableCounts *)a)->database;
    Oid y = ((const TableCounts *)b)->database;
    return (x > y) - (x < y);
}

static void each_database(Engine *e, TableCounts *v, size_t n, DatabaseWork *work)
{
    qsort(v, n, sizeof *v, by_database);
    for (size_t from = 0, to; from < n; from = to) {
        for (to = from; to < n && v[to].database == v[from].database;) {
            to++;
        }
        in_database(e, v + from, to - from, work);
    }
}

static void pass(Engine *e)
{
    TableCountsVec busy = {.budget = &e->budget};
    uint64_t least = (uint64_t)server_setting(e->settings, SETTING_autovacuum_analyze_threshold).i + 1;
    if (table_counts_busy(e, least, &busy) && busy.n > 0) {
        size_t due = 0;
        for (size_t i = 0; i < busy.n; i++) {
            busy.v[due] = busy.v[i];
            Table usual = {.rows = busy.v[i].rows, .threshold = -1, .scale_factor = -1};
            due += is_due(e, &busy.v[i], &usual);
        }
        each_database(e, busy.v, due, analyse_tables);
    }
    VEC_DONE(&busy);
}

/* ---- counts that no commit has removed: of dropped routines, and of relations that a rollback or replay has removed ---- */

static Status forget_if_gone(Session *s, const TableCounts *v, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const ArenaMark mark = arena_mark(s->cx.arena);
        const HeapValue key = cat_oid(v[i].relation);
        CatRow row = {0};
        TRY(ctx_poll(&s->cx));
        TRY(cat_find_one(&s->cx, &s->view, pg_class_oid_index, &key, 1, &row));
        if (row.values == NULL) {
            TRY(cat_find_one(&s->cx, &s->view, pg_proc_oid_index, &key, 1, &row));
        }
        if (row.values == NULL) {
            table_counts_forget(s->engine, v[i].database, v[i].relation);
        }
        arena_rewind(s->cx.arena, mark);
    }
    return ST_OK;
}

static void sweep_tables(Engine *e, Session *s, const TableCounts *v, size_t n)
{
    session_enter(s);
    Status st = session_prepare(s);
    st = session_leave(s, st != ST_OK ? st : SESSION_GUARDED(s, forget_if_gone(s, v, n)));
    if (session_end_of_batch(s) != ST_OK || st != ST_OK) {
        log_line(e->log, LOG_DEBUG, "sweeping the counts of database %u: %s", v->database, session_error(s)->message);
    }
}

static size_t count_tables(Engine *e)
{
    mutex_lock(&e->tables_mutex);
    const size_t n = e->tables.count;
    mutex_unlock(&e->tables_mutex);
    return n;
}

/* Looks only when their number has doubled since it left *io_kept. */
static void sweep(Engine *e, size_t *io_kept)
{
    enum { TABLES_MIN = 1024 };
    TableCountsVec all = {.budget = &e->budget};
    if (count_tables(e) > 2 * *io_kept + TABLES_MIN && table_counts_busy(e, 0, &all)) {
        each_database(e, all.v, all.n, sweep_tables);
        *io_kept = count_tables(e);
    }
    VEC_DONE(&all);
}

/* ---- the thread ---- */

static void analyze_main(void *arg)
{
    Engine *e = arg;
    size_t kept = 0;
    while (!atomic_load_explicit(&e->analyze_stop, memory_order_seq_cst)) {
        os_park(&e->analyze_state, WAITING, engine_setting(e, "autovacuum_naptime"));
        last_logins_save(e);
        sweep(e, &kept);
        if (!atomic_load_explicit(&e->analyze_stop, memory_order_seq_cst) &&
            server_setting(e->settings, SETTING_autovacuum).i != 0) {
            pass(e);
        }
    }
}

Status auto_analyze_start(Ctx *cx, Engine *e)
{
    return e->has_threads ? os_thread_start("analyze", analyze_main, e, cx->err, &e->analyze_thread) : ST_OK;
}

void auto_analyze_stop(Engine *e)
{
    if (e->analyze_thread != NULL) {
        atomic_store_explicit(&e->analyze_stop, true, memory_order_seq_cst);
        atomic_store_explicit(&e->analyze_state, STOPPED, memory_order_seq_cst);
        os_unpark(&e->analyze_state, 1);
        /* The thread sees `stop` after it has named the session, or we see the session. */
        int32_t pid = atomic_load_explicit(&e->analyze_pid, memory_order_seq_cst);
        if (pid != 0) {
            (void)engine_interrupt(e, pid, INTR_TERMINATE);
        }
        os_thread_join(e->analyze_thread);
        e->analyze_thread = NULL;
    }
}
