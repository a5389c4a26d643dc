/*
 * cli/migrate/way_back.c: the source's subscription to the target (see migrate.h).
 */
#include "cli/migrate/migrate.h"
#include "os/thread.h"

enum { BACKLOG_WAIT_US = 10 * SECOND_US }; /* PostgreSQL may take 5 s to start a worker */

/* ---- opening and closing ---- */

/* M8. The target has every function that the source has or will get. Applied changes evaluate no default. */
static Status name_code(Migration *m)
{
    ClientRows functions, checks;
    TRY(ASK(&m->target, &functions,
            "SELECT DISTINCT 'CODE of ' || function::regprocedure FROM (" PLAIN_CODE
            ") u JOIN pg_proc p ON p.oid = function"
            " WHERE pg_get_userbyid(proowner) <> %L AND (classid IN ('pg_constraint'::regclass, 'pg_class'::regclass,"
            " 'pg_statistic_ext'::regclass) OR objid IN (SELECT d.oid FROM pg_attrdef d JOIN pg_attribute ON"
            " (attrelid, attnum) = (adrelid, adnum) WHERE attgenerated <> '' UNION ALL SELECT oid FROM pg_trigger"
            " WHERE tgenabled IN ('A', 'R') UNION ALL SELECT id FROM rustdb_migrate.suspended))",
            m->from.info.v[CONN_USER]));
    for (size_t i = 0; i < functions.n; i++) {
        report_difference(m, rows_text(&functions, i, 0),
                          "PostgreSQL would run it as the role of --from for the rows that go back",
                          "Make the function SECURITY DEFINER on both sides, or give --accept if you trust its owner.");
    }
    TRY(ASK(
        &m->target, &checks,
        "SELECT DISTINCT format('CODE of the check %%I of %%s', conname, coalesce(t.oid::regclass::text,"
        " contypid::regtype::text)) FROM pg_constraint c LEFT JOIN pg_class t ON t.oid = conrelid LEFT JOIN pg_type d"
        " ON d.oid = contypid JOIN pg_roles r ON r.oid = coalesce(relowner, typowner),"
        " regexp_matches(pg_get_constraintdef(c.oid), '([a-z0-9_]+)[(]', 'g') called WHERE contype = 'c' AND NOT"
        " rolsuper AND rolname <> %L AND called[1] IN (SELECT proname::text FROM pg_proc WHERE provolatile = 'v' AND"
        " NOT prosecdef AND proname <> 'clock_timestamp')",
        m->from.info.v[CONN_USER]));
    for (size_t i = 0; i < checks.n; i++) {
        report_difference(m, rows_text(&checks, i, 0),
                          "PostgreSQL would call its volatile function as the role of --from",
                          "Give --accept if you trust its owner.");
    }
    return ST_OK;
}

Status way_back_report_code(Migration *m)
{
    ClientRows as_superuser;
    TRY(ASK(&m->source, &as_superuser, "SELECT FROM pg_subscription WHERE subname = %L AND %s", m->back_name,
            m->source.client->version < 16 ? "true" : "subrunasowner"));
    return as_superuser.n > 0 ? name_code(m) : ST_OK;
}

Status way_back_refuse_code(Migration *m)
{
    const unsigned errors_before = report_error_count(m->report);
    TRY(name_code(m));
    return report_error_count(m->report) == errors_before
               ? ST_OK
               : err_set(&m->err, ST_INSUFFICIENT_PRIVILEGE,
                         "the way back would run code with more rights than its author has");
}

/*
 * From version 16 on PostgreSQL applies changes as their table's owner. It fails if a policy applies to that role, or if
 * the role has given up a privilege.
 */
static Status choose_applying_role(Migration *m, const char *name)
{
    ClientRows forced;
    TRY(ASK(&m->source, &forced,
            "SELECT 'TABLE ' || c.oid::regclass FROM pg_class c JOIN pg_roles r ON r.oid = relowner WHERE relkind = 'r'"
            " AND NOT rolsuper AND (relrowsecurity AND relforcerowsecurity AND NOT rolbypassrls OR false IN (SELECT"
            " has_table_privilege(r.oid, c.oid, unnest('{SELECT,INSERT,UPDATE,DELETE,TRUNCATE}'::text[])))) LIMIT 1"));
    if (m->source.client->version < 16 || forced.n == 0) {
        return ST_OK;
    }
    TRY(way_back_refuse_code(m));
    report_finding(m->report, SEVERITY_WARNING, rows_text(&forced, 0, 0),
                   "policies or privileges restrict its owner, so the source applies all changes of the way back as a "
                   "superuser",
                   "Use the way back only if you trust the code of the tables' owners.");
    return DEFINE(&m->source, "ALTER SUBSCRIPTION %I SET (run_as_owner = true)", name);
}

/*
 * PostgreSQL finds the row of a table without a key by comparing all columns, as DISTINCT does. It uses no deferrable key,
 * and is sent no generated column. A table with such a column in a chosen identity is not followed.
 */
static Status warn_of_unfindable_rows(Migration *m)
{
    ClientRows generated, keyless;
    TRY(ASK(
        &m->source, &generated,
        "SELECT DISTINCT 'TABLE ' || c.oid::regclass FROM pg_class c JOIN pg_index ON indrelid = c.oid JOIN"
        " pg_attribute ON attrelid = c.oid AND attnum = ANY (indkey::int2[]) WHERE relkind = 'r' AND relpersistence ="
        " 'p' AND relreplident <> 'i' AND indisprimary AND indimmediate AND attgenerated <> ''"));
    for (size_t i = 0; i < generated.n; i++) {
        report_finding(m->report, SEVERITY_WARNING, rows_text(&generated, i, 0),
                       "its key has a generated column, so an update or delete stops the way back",
                       "Give it another replica identity on both sides, unless rows are only added.");
    }
    TRY(ASK(&m->source, &keyless,
            "SELECT oid::regclass FROM pg_class c WHERE relkind = 'r' AND relpersistence = 'p' AND relnatts > 0"
            " AND oid >= 16384 AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indimmediate AND"
            " (indisprimary OR indisreplident))"));
    for (size_t i = 0; i < keyless.n; i++) {
        const char *sql = sql_format(&m->arena, "SELECT DISTINCT * FROM ONLY %s", rows_text(&keyless, i, 0));
        const Status st =
            sql != NULL ? client_parse(m->source.client, sql, &m->err) : err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
        TRY(st != ST_OK && error_is_refusal(&m->err) ? ST_OK : st);
        if (st != ST_OK && strcmp(m->err.sqlstate, "42883") == 0) {
            report_finding(m->report, SEVERITY_WARNING, sql_format(&m->arena, "TABLE %s", rows_text(&keyless, i, 0)),
                           "it has no key and a column without equality, so an update or delete stops the way back",
                           "Give it a primary key on both sides, unless rows are only added.");
        }
        err_clear(&m->err);
    }
    return ST_OK;
}

Status way_back_adapt_to_tables(Migration *m)
{
    TRY(choose_applying_role(m, m->back_name));
    return warn_of_unfindable_rows(m);
}

/* PostgreSQL would write the target's password into its log and into pg_stat_statements. The caller ends the transaction. */
static Status subscribe_source(Migration *m, const char *name, const char *address)
{
    TRY(RUN(&m->source,
            "BEGIN; SELECT set_config(name, value, true) FROM (VALUES ('log_statement', 'none'),"
            " ('log_min_error_statement', 'panic'), ('log_min_duration_statement', '-1'),"
            " ('log_min_duration_sample', '-1'), ('pg_stat_statements.track_utility', 'off')) s (name, value)"
            " JOIN pg_settings USING (name) WHERE %s",
            m->source.client->version >= 15 ? "has_parameter_privilege(name, 'SET')"
                                            : "current_setting('is_superuser')::bool"));
    const Status st = DEFINE(&m->source,
                             "CREATE SUBSCRIPTION %I CONNECTION %L PUBLICATION %I"
                             " WITH (create_slot = false, enabled = false, copy_data = false%s)",
                             name, address, name, m->source.client->version >= 14 ? ", streaming = off" : "");
    /* PostgreSQL 13 has no code for a failed connection. */
    if (st == ST_INTERNAL && (text_begins(m->err.sqlstate, "08") || text_begins(m->err.sqlstate, "XX"))) {
        err_hint(&m->err, "%s",
                 m->is_back
                     ? "PostgreSQL cannot log in to RustDB. Correct its subscription's address or password with "
                       "ALTER SUBSCRIPTION ... CONNECTION, or RustDB's host rules."
                     : "PostgreSQL must be able to log in to RustDB. Give the role of --to a password and put it "
                       "into the address, or add a trust rule to RustDB's hba_file. If PostgreSQL reaches RustDB "
                       "at another address, give that with --link.");
    }
    return st;
}

static Status address_of_target(Migration *m, const char **out_address)
{
    const char *address = NULL;
    TRY(link_address(m, &m->target, &address));
    /* Of a newer version a subscriber would ask what RustDB cannot answer. Before 15 it does not ask for exact texts. */
    *out_address = address_with_options(
        m->given->link != NULL ? &m->link : &m->to, address,
        "-c postgres_version=15 -c datestyle=ISO -c intervalstyle=postgres -c extra_float_digits=3", &m->arena);
    return ST_OK;
}

/* CREATE SUBSCRIPTION makes a replication connection from the server's own process. Without a slot it can be rolled back. */
Status way_back_check_login(Migration *m)
{
    const char *address = NULL;
    if (m->is_back) {
        ClientRows stored;
        TRY(ASK(&m->source, &stored, "SELECT subconninfo FROM pg_subscription WHERE subname = %L", m->back_name));
        address = rows_text(&stored, 0, 0);
    } else {
        TRY(address_of_target(m, &address));
    }
    TRY(subscribe_source(m, sql_format(&m->arena, "%s_login", m->name), address));
    return RUN(&m->source, "ROLLBACK");
}

/*
 * The subscription is disabled, and has no slot yet. So it cannot send the source's own changes back. That of a run
 * that has failed is replaced, because it would ignore the tables that are newer.
 */
Status way_back_prepare(Migration *m)
{
    const char *address = NULL;
    TRY(address_of_target(m, &address));
    const char *name = m->back_name;
    Tables tables = {0};
    TRY(rules_require(m, AT_WAY_BACK));
    TRY(m->source.client->version < 16 ? way_back_refuse_code(m) : ST_OK);
    TRY(replica_triggers_refuse(m));
    m->is_back = true;
    const Status listed = tables_to_move(m, TABLE_PRESENT, &tables);
    m->is_back = false;
    TRY(listed);
    for (size_t i = 0; i < tables.n; i++) {
        if (!tables.v[i].can_be_followed) {
            report_finding(m->report, SEVERITY_WARNING, sql_format(&m->arena, "TABLE %s", tables.v[i].label),
                           "its changes are not followed", "back copies its rows.");
        }
    }
    TRY(warn_of_unfindable_rows(m));
    TRY(publication_create(&m->target, name, &tables));
    TRY(way_back_note_versions(m, &tables));
    TRY(baseline_begin_way_back(m));
    TRY(drop_subscription(&m->source, name));
    TRY(subscribe_source(m, name, address));
    TRY(RUN(&m->source, "COMMIT"));
    return choose_applying_role(m, name);
}

/* M6. The slot of a run that has failed may hold changes that the target has applied since. */
Status way_back_create_slot(Migration *m)
{
    TRY(m->is_offline ? ST_OK : RUN(&m->target, "ALTER SUBSCRIPTION %I DISABLE", m->name));
    TRY(drop_slot(&m->target, m->back_name));
    return ensure_slot(&m->target, m->back_name, true);
}

/* An earlier release may have been interrupted before it had the slot. */
Status way_back_open(Migration *m)
{
    TRY(ensure_slot(&m->target, m->back_name, true));
    return DEFINE(&m->source, "ALTER SUBSCRIPTION %I ENABLE", m->back_name);
}

Status way_back_remove(Migration *m)
{
    TRY(m->target.client != NULL ? drop_slot(&m->target, m->back_name) : ST_OK);
    TRY(m->source.client != NULL ? drop_subscription(&m->source, m->back_name) : ST_OK);
    return m->target.client != NULL ? publication_remove(&m->target, m->back_name) : ST_OK;
}

Status way_back_require(Migration *m)
{
    ClientRows slot;
    TRY(ASK(&m->target, &slot, "SELECT FROM pg_replication_slots WHERE slot_name = %L", m->back_name));
    return m->stage == STAGE_FINISHED && slot.n > 0
               ? ST_OK
               : err_set(&m->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "this migration is %s, and has no open way back",
                         stage_name(m->stage));
}

/* ---- waiting ---- */

/* The worker applies messages in turn, so it has applied all before the position of the last keepalive that it has read. */
Status way_back_await(Migration *m, int64_t limit_us, bool *out_has_arrived)
{
    const int64_t end_us = os_monotonic_us() + limit_us;
    ClientRows position, worker;
    TRY(ASK(&m->target, &position, "SELECT pg_logical_emit_message(true, 'rustdb_migrate', '')"));
    for (;; os_sleep_us(POLL_US)) {
        const ArenaMark mark = arena_mark(&m->source.arena);
        TRY(ASK(
            &m->source, &worker,
            "SELECT FROM pg_stat_subscription WHERE subname = %L AND relid IS NULL AND latest_end_lsn >= %L"
            " AND NOT EXISTS (SELECT FROM pg_subscription_rel WHERE srsubid = subid AND srsubstate NOT IN ('s', 'r'))",
            m->back_name, rows_text(&position, 0, 0)));
        arena_rewind(&m->source.arena, mark);
        if (worker.n > 0 || os_monotonic_us() >= end_us) {
            *out_has_arrived = worker.n > 0;
            return ST_OK;
        }
    }
}

Status way_back_report_backlog(Migration *m, Severity severity)
{
    const int64_t wait_us = (int64_t)m->from.wait_s * SECOND_US;
    bool has_arrived = false;
    Tables tables;
    report_activity(m->report, "waiting until the source has applied the changes", NULL, 0);
    TRY(way_back_await(m, m->given->wait != NULL ? wait_us : BACKLOG_WAIT_US, &has_arrived));
    if (!has_arrived) {
        report_finding(m->report, severity, sql_format(&m->arena, "SUBSCRIPTION %s", m->back_name),
                       "the source has not applied all changes of the target",
                       "After a schema change, run start again. Otherwise the source's log has the cause.");
    }
    TRY(tables_to_move(m, TABLE_NEW | TABLE_ABSENT, &tables));
    for (const SourceTable *t = tables.v; t < tables.v + tables.n; t++) {
        report_finding(m->report, severity, sql_format(&m->arena, "ROWS of %s", t->label),
                       "the table is new, so they have not gone back",
                       severity == SEVERITY_ERROR ? "Run start again to follow it." : NULL);
    }
    return ST_OK;
}
