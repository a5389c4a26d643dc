/*
 * logical/subscriber/copy.c: the first copy of tables, by several threads under one snapshot of the publisher.
 *
 * Key idea: the snapshot is that of a temporary slot, so its position is known. A table's rows commit together with that
 * position, and the stream later leaves out what the copy has (W2).
 */
#include <inttypes.h>
#include <stdlib.h>

#include "logical/subscriber/worker.h"
#include "session/engine/paused_work.h"

enum { PORTION_BYTES = 256 * 1024, WAIT_MS = 1000, POLL_US = 5000, ARENA_BYTES = 4096 };

typedef struct Copying {
    Attempt *attempt;
    const char *snapshot, *publications;
    uint64_t lsn;
    _Atomic uint32_t next; /* in attempt->tables */
} Copying;

typedef struct Copier {
    Copying *all;
    unsigned number;
    int32_t pid;
    OsThread *thread;
    _Atomic bool is_done;
    Status outcome;
    Error err;
    /* Of its thread: */
    Session *session;
    Publisher publisher;
    CatRelation *rel;
    Arena arena; /* of one table */
    StrBuf portion;
} Copier;

/* ---- one table ---- */

/* Begins a statement, and runs it until it is done or wants data. */
static Status submit(Session *s, const char *sql, Portal **out_portal)
{
    Chunk *chunk = NULL;
    PortalState state = PORTAL_READY;
    TRY(sql != NULL ? session_submit(s, sql, strlen(sql)) : ctx_nomem(&s->cx, 1));
    TRY(session_next_statement(s, out_portal));
    return portal_next(*out_portal, 0, &chunk, &state);
}

static Status run_command(Session *s, const char *sql)
{
    Portal *p = NULL;
    TRY(submit(s, sql, &p));
    return session_end_of_batch(s);
}

static bool is_generated(const CatRelation *rel, const char *column)
{
    for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
        if (c->generated != '\0' && !c->dropped && strcmp(c->name, column) == 0) {
            return true;
        }
    }
    return false;
}

static Status published_columns(Copier *c, const char *published, const char **out_list)
{
    Client *client = c->publisher.client;
    const char *list = "";
    /*
     * Before version 18, attnames has generated columns that are not sent. RustDB sends those of a column list under
     * every version.
     */
    const char *generated =
        client->version < 15
            ? "AND a.attgenerated = ''"
            : sql_format(&c->arena,
                         "AND (a.attgenerated = '' OR CASE WHEN to_regproc('pg_catalog.rustdb_format_version') IS NULL"
                         " THEN %s ELSE EXISTS (SELECT FROM pg_publication p, pg_get_publication_tables(p.pubname) g"
                         " WHERE p.pubname IN (%s) AND g.relid = a.attrelid AND a.attnum = ANY (g.attrs)) END)",
                         client->version >= 18 ? "true" : "false", c->all->publications);
    ClientRows rows;
    TRY(client_query(
        client,
        sql_format(&c->arena,
                   "SELECT a.attname FROM pg_attribute a WHERE a.attnum > 0 AND NOT a.attisdropped %s"
                   " AND a.attrelid = (SELECT format('%%I.%%I', schemaname, tablename) %s LIMIT 1)::regclass"
                   " AND a.attname IN (SELECT %s %s) ORDER BY a.attnum",
                   generated, published, client->version < 15 ? "a.attname" : "unnest(attnames)", published),
        &c->arena, &c->session->error, &rows));
    for (size_t i = 0; list != NULL && i < rows.n; i++) {
        if (!is_generated(c->rel, rows_text(&rows, i, 0))) {
            list = sql_format(&c->arena, "%s%s%I", list, list[0] != '\0' ? "," : "", rows_text(&rows, i, 0));
        }
    }
    *out_list = list;
    return list != NULL ? ST_OK : ctx_nomem(&c->session->cx, rows.n);
}

static Status begin_reading(Copier *c, const char *schema, const char **out_columns)
{
    Error *err = &c->session->error;
    const char *name = sql_format(&c->arena, "%I.%I", schema, c->rel->name);
    const char *published = sql_format(
        &c->arena, "FROM pg_publication_tables%s WHERE pubname IN (%s) AND schemaname = %L AND tablename = %L",
        c->publisher.client->version < 15 ? ", (SELECT NULL::text AS rowfilter) unfiltered" : "", c->all->publications,
        schema, c->rel->name);
    ClientRows facts;
    TRY(client_query(c->publisher.client,
                     sql_format(&c->arena,
                                "SELECT count(*), CASE WHEN bool_or(rowfilter IS NULL) THEN 'true'"
                                " ELSE string_agg('(' || rowfilter || ')', ' OR ') END,"
                                " (SELECT relkind FROM pg_class WHERE oid = to_regclass(%L)) %s",
                                name, published),
                     &c->arena, err, &facts));
    if (rows_value(&facts, 0, 1) == NULL) {
        (void)err_set(err, ST_UNDEFINED_TABLE, "table \"%s.%s\" is not published any more", schema, c->rel->name);
        err_hint(err, "Run ALTER SUBSCRIPTION ... REFRESH PUBLICATION.");
        return ST_UNDEFINED_TABLE;
    }
    TRY(published_columns(c, published, out_columns));
    return client_copy_begin(c->publisher.client,
                             sql_format(&c->arena, "COPY (SELECT %s FROM %s%s WHERE %s) TO STDOUT", *out_columns,
                                        rows_text(&facts, 0, 2)[0] == 'p' ? "" : "ONLY ", name,
                                        rows_text(&facts, 0, 1)),
                             err);
}

static Status pass_rows(Copier *c, Portal *p)
{
    Session *s = c->session;
    for (Status st = ST_OK; st != ST_END;) {
        Str row = {"", 0};
        st = client_copy_next(c->publisher.client, WAIT_MS, &s->error, &row);
        TRY(st == ST_END || st == ST_WOULD_BLOCK ? ST_OK : st);
        strbuf_append(&c->portion, row.p, row.len);
        TRY(c->portion.failed ? ctx_nomem(&s->cx, row.len) : ST_OK);
        if (c->portion.len >= PORTION_BYTES || st == ST_END) {
            TRY(portal_copy_data(p, c->portion.p, c->portion.len));
            strbuf_reset(&c->portion);
        }
    }
    Chunk *chunk = NULL;
    PortalState state = PORTAL_READY;
    TRY(portal_copy_end(p, NULL));
    TRY(portal_next(p, 0, &chunk, &state));
    ASSERT(state == PORTAL_DONE);
    return session_end_of_batch(s);
}

/* The code of the table's owner runs with that role's rights, as whenever a superuser starts it (access/authors.h). */
static Status copy_rows(Copier *c, CatSubscribed *table)
{
    Session *s = c->session;
    const char *columns = NULL;
    CatObject schema;
    Portal *p = NULL;
    TRY(catalog_object(&s->cx, &s->view, CAT_SCHEMA, c->rel->schema, &schema));
    TRY(begin_reading(c, schema.name, &columns));
    TRY(submit(s,
               sql_format(&c->arena, columns[0] != '\0' ? "COPY %I.%I (%s) FROM STDIN" : "COPY %I.%I FROM STDIN",
                          schema.name, c->rel->name, columns),
               &p));
    TRY(pass_rows(c, p));
    *table = (CatSubscribed){table->table, true, c->all->lsn};
    return catalog_store_subscribed(&s->cx, &s->view, c->all->attempt->sub.oid, *table);
}

static Status copy_table(Copier *c, CatSubscribed *table)
{
    Session *s = c->session;
    TRY(run_command(s, "BEGIN"));
    TRY(session_prepare(s));
    const Status st = catalog_open_oid(&s->cx, &s->view, table->table, LOCK_ROW_EXCLUSIVE, &c->rel);
    if (st == ST_UNDEFINED_TABLE) { /* it has been dropped meanwhile */
        err_clear(&s->error);
    } else {
        TRY(st);
        TRY(copy_rows(c, table));
    }
    TRY(run_command(s, "COMMIT"));
    atomic_store(&s->cx.intr_masked, 0);
    TRY(run_command(s, "RESET ALL")); /* a trigger may have changed how the next table's values are read */
    catalog_release(c->rel);
    c->rel = NULL;
    arena_reset(&c->arena);
    return ST_OK;
}

/* ---- one thread ---- */

static void show_table(const Copier *c, Oid table)
{
    Worker *w = c->all->attempt->worker;
    WorkerReport *report = worker_report(w);
    report->copiers[c->number].pid = c->pid;
    report->copiers[c->number].table = table;
    workers_leave(w->engine);
}

static Status copy_some(Copier *c)
{
    Attempt *a = c->all->attempt;
    atomic_store(&c->session->own->origin.id, a->origin); /* so that `origin = none` leaves the copied rows out */
    TRY(publisher_open(c->session, &a->sub, false, &c->publisher));
    TRY(client_query(c->publisher.client,
                     sql_format(&c->arena,
                                "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT %L",
                                c->all->snapshot),
                     NULL, &c->session->error, NULL));
    for (uint32_t i = atomic_fetch_add(&c->all->next, 1); i < a->n_tables; i = atomic_fetch_add(&c->all->next, 1)) {
        if (!a->tables[i].is_ready) {
            show_table(c, a->tables[i].table);
            TRY(copy_table(c, &a->tables[i]));
        }
    }
    return ST_OK;
}

static void copier_main(void *arg)
{
    Copier *c = arg;
    Worker *w = c->all->attempt->worker;
    WatchedWork work;
    background_begin(&work, w->engine, BACKGROUND_SUBSCRIPTION, w->database, w->subscription);
    arena_init(&c->arena, &w->engine->budget, ARENA_BYTES);
    strbuf_init(&c->portion, &w->engine->budget);
    c->outcome = worker_connect(w, c->pid, &c->err, &c->session);
    if (c->outcome == ST_OK) {
        const Status st = SESSION_GUARDED(c->session, copy_some(c));
        publisher_close(&c->publisher);
        catalog_release(c->rel);
        c->outcome = worker_disconnect(c->session, st, &c->err);
    }
    show_table(c, 0);
    strbuf_done(&c->portion);
    arena_done(&c->arena);
    watched_work_end(&work);
    atomic_store(&c->is_done, true);
}

/* ---- all threads ---- */

/* Once the worker is interrupted, so are the copiers. One that fails leaves the others to finish their tables. */
static Status await_copiers(Session *s, Copier *copiers, unsigned n, Status st)
{
    for (Copier *c = copiers; c < copiers + n; c++) {
        while (!atomic_load(&c->is_done)) {
            st = st == ST_OK ? ctx_poll(&s->cx) : st;
            (void)(st != ST_OK && engine_interrupt(s->engine, c->pid, INTR_TERMINATE));
            os_sleep_us(POLL_US);
        }
        os_thread_join(c->thread);
    }
    for (const Copier *c = copiers; st == ST_OK && c < copiers + n; c++) {
        st = c->outcome;
        if (st != ST_OK) {
            err_copy(&s->error, &c->err);
        }
    }
    return st;
}

static Status run_copiers(Copying *all, unsigned n)
{
    Session *s = all->attempt->session;
    Copier *copiers = ARENA_ARRAY(&all->attempt->arena, Copier, n);
    Status st = copiers != NULL ? ST_OK : ctx_nomem(&s->cx, n * sizeof *copiers);
    unsigned started = 0;
    while (st == ST_OK && started < n) {
        Copier *c = &copiers[started];
        c->all = all;
        c->number = started;
        c->pid = engine_new_pid(s->engine);
        err_clear(&c->err);
        st = os_thread_start("table copy", copier_main, c, &s->error, &c->thread);
        started += st == ST_OK;
    }
    return await_copiers(s, copiers, started, st);
}

static Status take_snapshot(Copying *all)
{
    Attempt *a = all->attempt;
    Session *s = a->session;
    uint64_t unique = 0;
    ClientRows slot;
    os_random_bytes(&unique, sizeof unique);
    TRY(publisher_open(s, &a->sub, true, &a->publisher));
    TRY(publisher_check_money(a));
    TRY(client_query(a->publisher.client,
                     arena_printf(&a->arena,
                                  "CREATE_REPLICATION_SLOT rustdb_copy_%" PRIx64
                                  " TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT",
                                  unique),
                     &a->arena, &s->error, &slot));
    all->lsn = lsn_from_text(rows_text(&slot, 0, 1));
    all->snapshot = rows_value(&slot, 0, 2);
    all->publications = publisher_name_list(&a->arena, &a->sub, "%L");
    return all->lsn != 0 && all->snapshot != NULL
               ? ST_OK
               : err_set(&s->error, ST_PROTOCOL_VIOLATION, "the publisher has exported no snapshot");
}

Status copy_tables(Attempt *a)
{
    Copying all = {.attempt = a};
    const int64_t allowed = worker_setting(a->worker, SETTING_max_sync_workers_per_subscription);
    unsigned n = 0;
    for (uint32_t i = 0; i < a->n_tables; i++) {
        n += !a->tables[i].is_ready && n < COPIERS_MAX && (n == 0 || n < allowed);
    }
    if (n == 0) {
        return ST_OK;
    }
    attempt_set_state(a, WORKER_COPYING);
    TRY(take_snapshot(&all));
    TRY(run_copiers(&all, n));
    publisher_close(&a->publisher);
    attempt_set_state(a, WORKER_STARTING);
    return ST_OK;
}
