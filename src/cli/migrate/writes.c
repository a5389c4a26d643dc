/*
 * cli/migrate/writes.c: notices writes to the source (see migrate.h).
 *
 * Key idea: the subscription counts the changes of followed tables. Every other table, the catalogs included, has a
 * *version*: a sum over the transaction IDs of its rows. An insert, update or delete changes that sum, and VACUUM does not.
 */
#include "cli/migrate/migrate.h"
#include "os/thread.h"

enum { QUIET_US = 200 * 1000 };

/* Queries that each give the names and versions of up to 100 relations. ANALYZE is no write. */
static const char VERSION_QUERIES[] =
    " SELECT string_agg(format('SELECT %L, ' || CASE relkind WHEN 'S' THEN 'concat(last_value, is_called)' ELSE"
    " 'sum(hashtextextended(xmin::text, 0))::text' END || ' FROM ONLY %1$s', name), ' UNION ALL ' ORDER BY name)"
    " || ' ORDER BY 1' FROM (SELECT oid::regclass AS name, relkind, row_number() OVER (ORDER BY oid) / 100 AS batch"
    " FROM pg_class WHERE relkind IN ('r', 'S') AND relpersistence <> 't' AND oid NOT IN (TABLE followed)"
    " AND (NOT relisshared OR relname IN ('pg_authid', 'pg_auth_members', 'pg_db_role_setting'))"
    " AND oid NOT IN ('pg_statistic'::regclass, 'pg_statistic_ext_data'::regclass)"
    " AND has_table_privilege(oid, 'SELECT') AND has_schema_privilege(relnamespace, 'USAGE')"
    " AND NOT row_security_active(oid)) s GROUP BY batch ORDER BY batch";

static Status append_versions(Migration *m, const ClientRows *versions, StrBuf *out)
{
    for (size_t i = 0; i < versions->n; i++) {
        strbuf_printf(out, "%s\t%s\n", rows_text(versions, i, 0), rows_text(versions, i, 1));
    }
    return out->failed ? err_set(&m->err, ST_OUT_OF_MEMORY, NULL) : ST_OK;
}

/* Only a superuser may read the table that holds large objects. */
static Status read_versions(Migration *m, StrBuf *out)
{
    ClientRows queries, versions, may;
    TRY(ASK(&m->source, &queries,
            "WITH followed AS (SELECT prrelid FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid"
            " WHERE pubname = %L) %s",
            m->name, VERSION_QUERIES));
    for (size_t i = 0; i < queries.n; i++) {
        TRY(ASK(&m->source, &versions, "%s", rows_text(&queries, i, 0)));
        TRY(append_versions(m, &versions, out));
    }
    TRY(ASK(&m->source, &may, "SELECT has_table_privilege('pg_largeobject', 'SELECT')"));
    if (rows_true(&may, 0, 0)) {
        return ST_OK;
    }
    TRY(large_objects_version(m, &versions));
    return append_versions(m, &versions, out);
}

/* A transaction that is not open any more at the first query shows in what is read after it. */
static Status look(Migration *m, Writes *out)
{
    const ArenaMark source_mark = arena_mark(&m->source.arena), target_mark = arena_mark(&m->target.arena);
    ClientRows open, applied;
    strbuf_reset(&out->versions);
    TRY(ASK(&m->source, &open,
            "SELECT FROM pg_stat_activity WHERE datname = current_database() AND backend_xid IS NOT NULL AND usesysid"
            " IS NOT NULL UNION ALL SELECT FROM pg_prepared_xacts WHERE database = current_database()"));
    out->has_open = open.n > 0;
    TRY(out->has_open ? ST_OK : read_versions(m, &out->versions));
    TRY(m->is_offline ? ST_OK : follow_catch_up(m));
    TRY(ASK(&m->target, &applied, "SELECT 'a followed table', changes FROM rustdb_subscriptions WHERE name = %L",
            m->name));
    TRY(append_versions(m, &applied, &out->versions));
    arena_rewind(&m->source.arena, source_mark);
    arena_rewind(&m->target.arena, target_mark);
    return ST_OK;
}

/* Replaces *io by the present state. *out_written is what has been written to between the two; empty: nothing. */
static Status look_again(Migration *m, Writes *io, Str *out_written)
{
    Writes before = *io;
    strbuf_init(&io->versions, &m->budget);
    const Status st = look(m, io);
    const char *was = before.versions.p, *is = io->versions.p, *line = is;
    for (; *is != '\0' && *is == *was; is++, was++) {
        line = *is == '\n' ? is + 1 : line;
    }
    *out_written = before.has_open || io->has_open ? STR_LIT("an open transaction")
                   : *is == *was                   ? STR_LIT("")
                   : *line == '\0'                 ? STR_LIT("a dropped table")
                                                   : (Str){line, strcspn(line, "\t")};
    strbuf_done(&before.versions);
    return st;
}

Status writes_await_quiet(Migration *m, Writes *io_writes)
{
    Str written;
    TRY(look(m, io_writes));
    do {
        report_activity(m->report, "waiting until the source is quiet", NULL, 0);
        os_sleep_us(QUIET_US);
        TRY(look_again(m, io_writes, &written));
    } while (written.len > 0);
    return ST_OK;
}

Status writes_refuse_newer(Migration *m, Writes *io_writes)
{
    Str written;
    TRY(look_again(m, io_writes, &written));
    if (written.len == 0) {
        return ST_OK;
    }
    (void)err_set(&m->err, ST_OBJECT_IN_USE, "the source has been written to meanwhile, so the migration goes on");
    err_detail(&m->err, "There are changes in %.*s.", (int)written.len, written.p);
    err_hint(&m->err, "Stop the applications, and run finish again.");
    return ST_OBJECT_IN_USE;
}
