/*
 * cli/migrate/writes.c: notices writes to the sender (see migrate.h).
 *
 * Key idea: the subscription counts the changes of followed tables. Every other table, the catalogs included, has a
 * *version*: a sum over the transaction IDs of its rows. An insert, update or delete changes that sum, and VACUUM does not.
 * In RustDB, and where a query would run a plain role's code (M8), the sum is over the texts of the rows.
 */
#include <inttypes.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "cli/migrate/migrate.h"
#include "os/thread.h"

enum { QUIET_US = 200 * 1000, NOTE_US = 5 * SECOND_US };

/* Queries that each give the names and versions of up to 100 relations. ANALYZE is no write. */
static const char VERSION_QUERIES[] =
    " SELECT string_agg(format('SELECT %L, ' || CASE relkind WHEN 'S' THEN 'concat(last_value, is_called)' ELSE"
    " 'sum(hashtextextended(xmin::text, 0))::text' END || ' FROM ONLY %1$s', name), ' UNION ALL ' ORDER BY name)"
    " || ' ORDER BY 1' FROM (SELECT oid::regclass AS name, relkind, row_number() OVER (ORDER BY oid) / 100 AS batch"
    " FROM pg_class WHERE relkind IN ('r', 'S') AND relpersistence <> 't' AND oid NOT IN (TABLE left_out)"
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

static Status append_digest(const Migration *m, Endpoint *c, const SourceTable *t, StrBuf *out)
{
    uint64_t sum = 0;
    Status st = table_read(m, c, t, t->stored, false);
    for (Str row; st == ST_OK && (st = client_copy_next(c->client, -1, c->err, &row)) == ST_OK;) {
        sum += XXH3_64bits(row.p, row.len);
    }
    strbuf_printf(out, "%s\t%" PRIx64 "\n", t->name, sum);
    return st == ST_END ? ST_OK : st;
}

/* Only a superuser of PostgreSQL may read the table that holds large objects. */
static Status read_versions(Migration *m, const Tables *tables, StrBuf *out)
{
    Endpoint *c = sender_of(m);
    const char *digested = "0";
    ClientRows queries, versions, may;
    for (const SourceTable *t = tables->v; t < tables->v + tables->n; t++) {
        if (!t->is_followed && (m->is_back || t->plan_runs_code)) {
            TRY(append_digest(m, c, t, out));
            digested = m->is_back ? digested : sql_format(&c->arena, "%s, %L::regclass", digested, t->name);
        }
    }
    TRY(ASK(c, &queries,
            "WITH left_out AS (SELECT prrelid FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid"
            " WHERE pubname = %L UNION ALL SELECT oid FROM pg_class WHERE relkind = 'r' AND (%s OR oid IN (%s))) %s",
            m->name, m->is_back ? "true" : "false", digested, VERSION_QUERIES));
    for (size_t i = 0; i < queries.n; i++) {
        TRY(ASK(c, &versions, "%s", rows_text(&queries, i, 0)));
        TRY(append_versions(m, &versions, out));
    }
    TRY(ASK(c, &may, "SELECT has_table_privilege('pg_largeobject', 'SELECT')"));
    if (rows_true(&may, 0, 0) && !m->is_back) {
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
    Tables tables;
    strbuf_reset(&out->versions);
    TRY(ASK(sender_of(m), &open,
            "SELECT format('the session %%s (%%s)', pid, " SESSION_TEXT "), xact_start FROM pg_stat_activity a"
            " WHERE datname = current_database() AND backend_xid IS NOT NULL AND usesysid IS NOT NULL UNION ALL"
            " SELECT 'the prepared transaction ' || gid, prepared FROM pg_prepared_xacts WHERE database ="
            " current_database() ORDER BY 2 LIMIT 1"));
    (void)snprintf(out->open, sizeof out->open, "%s", rows_text(&open, 0, 0));
    if (open.n == 0) {
        TRY(tables_list(sender_of(m), m->is_back ? m->back_name : m->name, &tables));
        tables_sort(&tables);
        TRY(read_versions(m, &tables, &out->versions));
    }
    TRY(follow_catch_up(m));
    TRY(m->is_back ? ASK(&m->source, &applied,
                         "SELECT 'a followed table', pg_replication_origin_progress('pg_' || oid, false)"
                         " FROM pg_subscription WHERE subname = %L",
                         m->back_name)
                   : ASK(&m->target, &applied,
                         "SELECT 'a followed table', changes FROM rustdb_subscriptions WHERE name = %L", m->name));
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
    *out_written = io->open[0] != '\0'      ? str_from(io->open)
                   : before.open[0] != '\0' ? STR_LIT("a transaction")
                   : *is == *was            ? STR_LIT("")
                   : *line == '\0'          ? STR_LIT("a dropped table")
                                            : (Str){line, strcspn(line, "\t")};
    strbuf_done(&before.versions);
    return st;
}

Status writes_await_quiet(Migration *m, Writes *io_writes)
{
    Str written;
    TRY(look(m, io_writes));
    int64_t due_us = 0;
    do {
        report_activity(
            m->report, m->is_back ? "waiting until the target is quiet" : "waiting until the source is quiet", NULL, 0);
        os_sleep_us(QUIET_US);
        TRY(look_again(m, io_writes, &written));
        if (written.len > 0 && os_monotonic_us() >= due_us) {
            report_finding(
                m->report, SEVERITY_NOTE, "DATABASE",
                arena_printf(&m->arena, "the step waits for the end of writes in %.*s", (int)written.len, written.p),
                NULL);
            due_us = os_monotonic_us() + NOTE_US;
        }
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
    (void)err_set(&m->err, ST_OBJECT_IN_USE, "the %s has been written to meanwhile, so the migration goes on",
                  sender_of(m)->address->role);
    err_detail(&m->err, "There are changes in %.*s.", (int)written.len, written.p);
    err_hint(&m->err, "Stop the applications, and run %s again.", m->given->step);
    return ST_OBJECT_IN_USE;
}
