/*
 * cli/migrate/copy.c: rows, sequences and materialized views, from the source into the target.
 */
#include "cli/migrate/migrate.h"

enum { PORTION_BYTES = 256 * 1024 };

/* ---- rows ---- */

static Status pass_rows(Job *job, StrBuf *portion)
{
    int64_t n_rows = 0;
    for (Status st = ST_OK; st != ST_END;) {
        Str row = {"", 0};
        st = client_copy_next(job->source.client, -1, &job->err, &row);
        TRY(st != ST_END ? endpoint_outcome(&job->source, st) : ST_OK);
        n_rows += st == ST_OK;
        strbuf_append(portion, row.p, row.len);
        TRY(portion->failed ? err_set(&job->err, ST_OUT_OF_MEMORY, NULL) : ST_OK);
        if (portion->len >= PORTION_BYTES || (st == ST_END && portion->len > 0)) {
            TRY(endpoint_outcome(&job->target,
                                 client_send(job->target.client, 'd', portion->p, portion->len, &job->err)));
            strbuf_reset(portion);
            report_advance(job->report, n_rows);
            n_rows = 0;
        }
    }
    return endpoint_outcome(&job->target, client_copy_end(job->target.client, &job->err));
}

static Status copy_rows(Job *job, const SourceTable *t)
{
    const char *columns = t->stored[0] != '\0' ? sql_format(&job->target.arena, "(%s)", t->stored) : "";
    StrBuf portion;
    TRY(endpoint_copy(&job->source, sql_format(&job->source.arena, "COPY (SELECT %s FROM ONLY %s %s) TO STDOUT",
                                               t->stored, t->name, t->filter)));
    TRY(endpoint_copy(&job->target, sql_format(&job->target.arena, "COPY %s %s FROM STDIN", t->name, columns)));
    strbuf_init(&portion, &job->target.budget);
    const Status st = pass_rows(job, &portion);
    strbuf_done(&portion);
    return st;
}

/* M2. The session of a command that was killed may still commit this table; the INSERT waits for it. */
static Status copy_once(Job *job, const SourceTable *t)
{
    const Jobs *all = job->all;
    ClientRows mine;
    TRY(ASK(&job->target, &mine,
            "BEGIN; INSERT INTO rustdb_migrate.copied VALUES (%L, nullif(%L, '')::pg_lsn) ON CONFLICT DO NOTHING"
            " RETURNING name",
            t->name, all->lsn != NULL ? all->lsn : ""));
    TRY(mine.n > 0 ? copy_rows(job, t) : ST_OK);
    if (mine.n > 0 && all->lsn != NULL) {
        TRY(RUN(&job->target, "SELECT rustdb_set_copy_position(%L, %L, %L)", all->migration->name, t->name, all->lsn));
    }
    return RUN(&job->target, "COMMIT");
}

static Status copy_anew(Job *job, const SourceTable *t)
{
    TRY(RUN(&job->target, "BEGIN; DELETE FROM ONLY %s %s", t->name, t->filter));
    TRY(copy_rows(job, t));
    return RUN(&job->target, "COMMIT");
}

static Status copy_all(Migration *m, const Tables *tables, bool with_position,
                       Status (*work)(Job *job, const SourceTable *t))
{
    Jobs jobs;
    Status st = jobs_open(m, tables, with_position, &jobs);
    st = st == ST_OK ? jobs_run(&jobs, "copying rows", work) : st;
    jobs_close(&jobs);
    return st;
}

Status copy_first(Migration *m)
{
    Tables tables;
    ClientRows copied;
    TRY(tables_to_move(m, &tables));
    TRY(ASK(&m->target, &copied, "SELECT name FROM rustdb_migrate.copied"));
    tables_keep(&tables, false);
    tables_remove(&tables, &copied, false);
    return copy_all(m, &tables, !m->is_offline, copy_once);
}

Status copy_rest(Migration *m)
{
    Tables tables;
    TRY(tables_to_move(m, &tables));
    tables_keep(&tables, true);
    return copy_all(m, &tables, false, copy_anew);
}

/* ---- sequences and materialized views ---- */

/* Only a query on the sequence itself tells the next value of one that has not been called. Each query reads 100. */
Status copy_sequences(Migration *m)
{
    ClientRows queries, values;
    TRY(ASK(&m->source, &queries,
            "SELECT string_agg(format('SELECT %%L, last_value, is_called FROM %%1$s', name), ' UNION ALL ') FROM"
            " (SELECT oid::regclass AS name, row_number() OVER () / 100 AS batch FROM pg_class WHERE relkind = 'S'"
            " AND relpersistence <> 't') s GROUP BY batch"));
    for (size_t i = 0; i < queries.n; i++) {
        TRY(ASK(&m->source, &values,
                "SELECT string_agg(format('(%%L, %%L::int8, %%L::bool)', name, value, is_called), ',')"
                " FROM (%s) s (name, value, is_called)",
                rows_text(&queries, i, 0)));
        TRY(RUN(&m->target,
                "SELECT setval(to_regclass(name), value, is_called) FROM (VALUES %s) s (name, value, is_called)",
                rows_text(&values, 0, 0)));
    }
    return ST_OK;
}

/* The order of their entries is that of their dependencies. Those without an entry are newer. */
Status refresh_views(Migration *m)
{
    ClientRows filled, views;
    TRY(ASK(&m->source, &filled,
            "SELECT coalesce(array_agg(schemaname || '.' || matviewname), '{}') FROM pg_matviews WHERE ispopulated"));
    TRY(ASK(&m->target, &views,
            "SELECT format('%%I.%%I', schemaname, matviewname) FROM pg_matviews LEFT JOIN rustdb_migrate.entries"
            " ON object = 'MATERIALIZED VIEW ' || schemaname || '.' || matviewname"
            " WHERE schemaname || '.' || matviewname = ANY (%L::text[]) ORDER BY n, to_regclass(format('%%I.%%I',"
            " schemaname, matviewname))::oid",
            rows_text(&filled, 0, 0)));
    for (size_t i = 0; i < views.n; i++) {
        if (i == 0) {
            report_activity(m->report, "refreshing materialized views", "views", (int64_t)views.n);
        }
        /* Their functions may rely on the usual search path, and their values on the time zone. */
        TRY(RUN(&m->target,
                "SET LOCAL search_path TO DEFAULT; SET LOCAL timezone TO DEFAULT; SET LOCAL row_security = on;"
                " REFRESH MATERIALIZED VIEW %s",
                rows_text(&views, i, 0)));
        report_advance(m->report, 1);
    }
    return ST_OK;
}
