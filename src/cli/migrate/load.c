/*
 * cli/migrate/load.c: the entries in the target: storing them, and running each once.
 */
#include "cli/migrate/migrate.h"

Status entries_store(Migration *m, const Script *script)
{
    Endpoint *c = &m->target;
    ClientRows first;
    TRY(ASK(c, &first,
            "DELETE FROM rustdb_migrate.entries WHERE outcome IS NULL; SELECT max(n) + 1 FROM rustdb_migrate.entries"));
    for (size_t i = 0; i < script->n; i++) {
        const Entry *e = &script->v[i];
        const ArenaMark mark = arena_mark(&c->arena);
        TRY(RUN(c, "INSERT INTO rustdb_migrate.entries VALUES (%s, %L, %L)",
                arena_printf(&c->arena, "%zu, %d", (size_t)rows_number(&first, 0, 0) + i, (int)e->phase), e->object,
                e->sql));
        arena_rewind(&c->arena, mark);
    }
    return ST_OK;
}

/* ---- running ---- */

static const char *advice_for(const char *object, const Error *err)
{
    if (text_begins(object, "EXTENSION ")) {
        return "Drop it from the source, or leave it out with start --accept. The manual lists the extensions.";
    }
    return strcmp(err->sqlstate, "0A000") == 0
               ? "Replace it in the source, or leave it out with start --accept."
               : "If it needs an object that was refused, mend that one. Or leave it out with start --accept.";
}

/* The statements that take the session's role from its default privileges to the built-in ones, and those that return. */
static const char DEFAULT_RIGHTS[] =
    "SELECT string_agg(sql, '' ORDER BY grants, n) FILTER (WHERE grants = is_built_in),"
    " string_agg(sql, '' ORDER BY grants, n) FILTER (WHERE grants <> is_built_in) FROM pg_default_acl"
    " JOIN (VALUES ('r', 'TABLES'), ('S', 'SEQUENCES'), ('f', 'FUNCTIONS'), ('T', 'TYPES'), ('n', 'SCHEMAS'))"
    " k (letter, kind) ON letter = defaclobjtype::text, unnest('{f,t}'::bool[]) grants, unnest('{f,t}'::bool[])"
    " is_built_in, aclexplode(CASE WHEN NOT is_built_in THEN defaclacl WHEN defaclnamespace = 0 THEN"
    " acldefault(replace(letter, 'S', 's')::\"char\", defaclrole) END) WITH ORDINALITY a (grantor, grantee, privilege,"
    " is_grantable, n), format(CASE WHEN grants THEN '%s GRANT %s ON %s TO %s%s;' ELSE '%s REVOKE %s ON %s FROM %s;'"
    " END, concat('ALTER DEFAULT PRIVILEGES', ' IN SCHEMA ' || nullif(defaclnamespace, 0)::regnamespace), privilege,"
    " kind, coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'), CASE WHEN is_grantable THEN ' WITH GRANT OPTION'"
    " END) sql WHERE pg_get_userbyid(defaclrole) = current_user";

Status entry_without_default_rights(Endpoint *c, const char *object, const char *sql, const char **out_sql)
{
    ClientRows around = {0};
    const bool creates = text_begins(sql, "CREATE ") || text_begins(object, "SEQUENCE ");
    TRY(creates ? endpoint_query(c, DEFAULT_RIGHTS, &around) : ST_OK);
    *out_sql = sql_format(&c->arena, "%s%s;%s", rows_text(&around, 0, 0), sql, rows_text(&around, 0, 1));
    return ST_OK;
}

static Status store_outcome(Migration *m, const char *number, const char *outcome, const char *sql)
{
    return RUN(&m->target, "UPDATE rustdb_migrate.entries SET outcome = %L WHERE n = %s; %s", outcome, number, sql);
}

/* A dump names roles that it does not create. True: the error was about one, which now exists. */
static bool create_missing_role(Migration *m)
{
    static const char before[] = "role \"", after[] = "\" does not exist";
    const char *message = m->err.message, *end = message != NULL ? strstr(message, after) : NULL;
    Error unwanted;
    err_clear(&unwanted);
    if (end == NULL || !text_begins(message, before) || end < message + strlen(before)) {
        return false;
    }
    const char *role = arena_strndup(&m->arena, message + strlen(before), (size_t)(end - message) - strlen(before));
    if (client_query(m->target.client, sql_format(&m->arena, "CREATE ROLE %I", role), NULL, &unwanted, NULL) != ST_OK) {
        return false;
    }
    err_clear(&m->err);
    return true;
}

/* The role of --to. If the source's role of that name is no superuser, its members and its functions gain rights. */
static bool is_own_superuser(const Migration *m, const char *object, const char *sql)
{
    return strcmp(object + strlen("ROLE "), m->to.info.v[CONN_USER]) == 0 && strstr(sql, " SUPERUSER ") != NULL;
}

/* M1: the statements of one query are one transaction. */
static Status run_entry(Migration *m, const ClientRows *entries, size_t i, bool leaves_out, unsigned *io_refused)
{
    const char *number = rows_text(entries, i, 0), *object = rows_text(entries, i, 1);
    const bool reads_rows = text_begins(object, "INDEX ") || text_begins(object, "CONSTRAINT ") ||
                            text_begins(object, "CHECK CONSTRAINT ") || text_begins(object, "MATERIALIZED VIEW ");
    const char *sql = NULL;
    TRY(entry_without_default_rights(&m->target, object, rows_text(entries, i, 2), &sql));
    sql = sql_format(&m->target.arena, "%s %s", reads_rows ? OWN_SETTINGS : "", sql);
    Status st = store_outcome(m, number, "done", sql);
    while (st != ST_OK && m->given->dump != NULL && create_missing_role(m)) {
        st = store_outcome(m, number, "done", sql);
    }
    if (st == ST_OK || !error_is_refusal(&m->err)) {
        return st;
    }
    const bool exists = text_begins(object, "ROLE ") && strcmp(m->err.sqlstate, "42710") == 0;
    const bool is_harmless = exists || text_begins(object, "SETTING ") || text_begins(object, "RIGHT ") ||
                             text_begins(object, "TABLESPACE ") || m->given->skip_refused != NULL ||
                             is_accepted(m, object);
    if (!exists) {
        report_finding(m->report, is_harmless ? SEVERITY_WARNING : SEVERITY_ERROR, object, m->err.message,
                       is_harmless ? "It is left out." : advice_for(object, &m->err));
    } else if (m->given->to != NULL && !is_own_superuser(m, object, rows_text(entries, i, 2))) {
        report_finding(m->report, SEVERITY_WARNING, object,
                       "it exists in the target, and keeps its attributes and password",
                       "See to it that it is the same role.");
    }
    err_clear(&m->err);
    *io_refused += !is_harmless && !leaves_out;
    TRY(m->target.client->state != 'I' ? RUN(&m->target, "ROLLBACK") : ST_OK);
    return is_harmless || leaves_out ? store_outcome(m, number, "left out", "") : ST_OK;
}

Status entries_run(Migration *m, Phase phase, bool leaves_out, unsigned *io_refused)
{
    static const char *const activities[] = {"creating roles and tables", "building indexes", "checking foreign keys"};
    ClientRows entries;
    TRY(ASK(&m->target, &entries,
            "SELECT n, object, sql FROM rustdb_migrate.entries WHERE outcome IS NULL AND phase = %s ORDER BY n",
            arena_printf(&m->arena, "%d", (int)phase)));
    report_activity(m->report, activities[phase], "objects", (int64_t)entries.n);
    for (size_t i = 0; i < entries.n; i++) {
        const ArenaMark mark = arena_mark(&m->target.arena);
        TRY(run_entry(m, &entries, i, leaves_out, io_refused));
        arena_rewind(&m->target.arena, mark);
        report_advance(m->report, 1);
    }
    return accepted_read(m);
}
