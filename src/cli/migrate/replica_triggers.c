/*
 * cli/migrate/replica_triggers.c: triggers and rules that applied changes would fire a second time (M7).
 *
 * In the target they are ordinary ones until the migration ends; rustdb_migrate.suspended has their modes.
 */
#include "cli/migrate/migrate.h"

/* A partition has a row of its own for a trigger of its parent. Before PostgreSQL 15 that row is marked internal. */
static const char ALL[] =
    "WITH t (id, mode, kind, name, relation) AS (SELECT oid, tgenabled, 'TRIGGER', tgname, tgrelid::regclass"
    " FROM pg_trigger WHERE (NOT tgisinternal OR (tgparentid <> 0 AND tgconstrindid = 0))"
    " AND tgfoid NOT IN (SELECT objid FROM pg_depend JOIN pg_extension x ON x.oid = refobjid WHERE deptype = 'e'"
    " AND classid = 'pg_proc'::regclass AND extname = 'postgis')" /* These make copied reference systems usable. */
    " UNION ALL SELECT oid, ev_enabled, 'RULE', rulename, ev_class FROM pg_rewrite)";

/* The query gives statements, which run in one transaction. */
static Status run_listed(Migration *m, const char *query)
{
    ClientRows sql;
    TRY(ASK(&m->target, &sql, "%s SELECT string_agg(sql, ';') FROM (%s) s (sql)", ALL, query));
    return rows_value(&sql, 0, 0) != NULL ? RUN(&m->target, "%s", rows_text(&sql, 0, 0)) : ST_OK;
}

Status replica_triggers_suspend(Migration *m)
{
    return run_listed(m,
                      "SELECT format('ALTER TABLE ONLY %s ENABLE %s %I; INSERT INTO rustdb_migrate.suspended VALUES"
                      " (%s, %L) ON CONFLICT (id) DO UPDATE SET mode = excluded.mode', relation, kind, name, id, mode)"
                      " FROM t WHERE mode IN ('A', 'R')");
}

Status replica_triggers_restore(Migration *m)
{
    TRY(run_listed(m, "SELECT format('ALTER TABLE ONLY %s ENABLE %s %s %I', relation, CASE s.mode WHEN 'A' THEN"
                      " 'ALWAYS' ELSE 'REPLICA' END, kind, name) FROM t JOIN rustdb_migrate.suspended s USING (id)"
                      " WHERE t.mode = 'O'"));
    return RUN(&m->target, "DELETE FROM rustdb_migrate.suspended");
}

Status replica_triggers_statements(Migration *m, ClientRows *out_array)
{
    return ASK(
        &m->target, out_array,
        "%s SELECT ARRAY(SELECT format('ALTER TABLE %%s ENABLE %%s %%s %%I;', relation, CASE s.mode WHEN 'A' THEN"
        " 'ALWAYS' ELSE 'REPLICA' END, kind, name) FROM t JOIN rustdb_migrate.suspended s USING (id) WHERE t.mode ="
        " 'O')",
        ALL);
}

/* PostgreSQL applies changes without rules. The tables of extensions are not followed. */
Status replica_triggers_refuse(Migration *m)
{
    const unsigned errors_before = report_error_count(m->report);
    ClientRows triggers;
    TRY(ASK(sender_of(m), &triggers,
            "%s SELECT concat_ws(' ', 'FIRING of', kind, relation, name) FROM t WHERE mode IN ('A', 'R') AND kind = "
            "'TRIGGER'"
            " AND relation NOT IN (SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND deptype = 'e')",
            ALL));
    for (size_t i = 0; i < triggers.n; i++) {
        report_difference(m, rows_text(&triggers, i, 0),
                          "it would also fire in the source, for the changes that go back",
                          "Run ALTER TABLE ... ENABLE TRIGGER or DISABLE TRIGGER, and then start. Give --accept if the "
                          "trigger changes no rows.");
    }
    return report_error_count(m->report) == errors_before ? ST_OK
                                                          : err_set(&m->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                                                    "the way back would fire triggers a second time");
}
