/*
 * cli/migrate/globals.c: entries for what pg_dump leaves out: roles, memberships, the database's rights, and settings.
 *
 * Each query gives an object and its statements. The column given.target is the name of the target.
 */
#include "cli/migrate/migrate.h"

static const char ROLES[] =
    "SELECT 'ROLE ' || rolname, format('CREATE ROLE %I', rolname) || concat(CASE WHEN rolsuper THEN ' SUPERUSER' END,"
    " CASE WHEN NOT rolinherit THEN ' NOINHERIT' END, CASE WHEN rolcreaterole THEN ' CREATEROLE' END,"
    " CASE WHEN rolcreatedb THEN ' CREATEDB' END, CASE WHEN rolcanlogin THEN ' LOGIN' END,"
    " CASE WHEN rolreplication THEN ' REPLICATION' END, CASE WHEN rolbypassrls THEN ' BYPASSRLS' END,"
    " ' CONNECTION LIMIT ' || rolconnlimit, ' VALID UNTIL ' || quote_literal(rolvaliduntil), ';',"
    " ' COMMENT ON ROLE ' || quote_ident(rolname) || ' IS ' || quote_literal(shobj_description(oid, 'pg_authid')))"
    " FROM pg_roles WHERE rolname !~ '^pg_' ORDER BY 1";

/* From PostgreSQL 16 on a membership has options, and a row for each grantor. */
static const char MEMBERSHIPS[] =
    "SELECT format('MEMBERSHIP of %s in %s', u.rolname, r.rolname), format('GRANT %I TO %I', r.rolname, u.rolname)"
    " || coalesce(' WITH ' || nullif(concat_ws(', ', CASE WHEN bool_or(admin_option) THEN 'ADMIN OPTION' END,"
    " 'INHERIT ' || nullif(bool_or((to_jsonb(a) ->> 'inherit_option')::bool), u.rolinherit),"
    " 'SET ' || nullif(bool_or((to_jsonb(a) ->> 'set_option')::bool), true)), ''), '')"
    " FROM pg_auth_members a JOIN pg_roles r ON r.oid = a.roleid JOIN pg_roles u ON u.oid = a.member"
    " WHERE u.rolname !~ '^pg_' GROUP BY r.rolname, u.rolname, u.rolinherit ORDER BY 1";

static const char DATABASE[] =
    "SELECT 'DATABASE', concat(format('ALTER DATABASE %I OWNER TO %s; ALTER DATABASE %1$I CONNECTION LIMIT %3$s;"
    " COMMENT ON DATABASE %1$I IS %4$L;', target, datdba::regrole, datconnlimit, shobj_description(oid, "
    "'pg_database')),"
    " (SELECT format(' REVOKE ALL ON DATABASE %I FROM PUBLIC;', target) || string_agg(format("
    "' GRANT %s ON DATABASE %I TO %s%s;', privilege_type, target, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE"
    " grantee::regrole::text END, CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END), ''"
    " ORDER BY grantee, privilege_type) FROM aclexplode(datacl)))"
    " FROM pg_database, given WHERE datname = current_database()";

/*
 * The server's defaults for clients become settings of the database. The value of a list is stored with its quotes, so
 * it goes through set_config. A source is often made read-only for the switch, which the target must not inherit.
 */
static const char SETTINGS[] =
    ", stored (rank, role, here, name, value) AS (SELECT 0, 0::oid, true, name, current_setting(name) FROM pg_settings"
    " WHERE source IN ('configuration file', 'command line') AND category LIKE 'Client Connection Defaults%'"
    " AND context = 'user' AND name !~ 'tablespace|client_encoding'"
    " UNION ALL SELECT 1 + (setdatabase <> 0)::int, setrole, setdatabase <> 0 OR setrole = 0, split_part(c, '=', 1),"
    " substr(c, strpos(c, '=') + 1) FROM pg_db_role_setting, unnest(setconfig) c"
    " WHERE setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))"
    " UNION ALL SELECT 3, 0, true, 'postgres_version', least(current_setting('server_version_num')::int / 10000, "
    "17)::text)"
    " SELECT DISTINCT ON (1) concat('SETTING ', name, ' of ' || nullif(role, 0)::regrole, CASE WHEN NOT here THEN"
    " ' in all databases' END), format(CASE WHEN name ~ '^(search_path|temp_tablespaces|.*_preload_libraries)$' THEN"
    " 'SELECT pg_catalog.set_config(%2$L, %3$L, true); %1$s SET %2$I FROM CURRENT; SET search_path = '''''"
    " ELSE '%s SET %I = %L' END, CASE WHEN role = 0 THEN format('ALTER DATABASE %I', target) WHEN here THEN"
    " format('ALTER ROLE %s IN DATABASE %I', role::regrole, target) ELSE format('ALTER ROLE %s', role::regrole) END,"
    " name, value) FROM stored, given WHERE role <> 0 OR name <> 'default_transaction_read_only' ORDER BY 1, rank DESC";

static Status add_entries(Migration *m, const ClientRows *rows, Phase phase, Script *io_script)
{
    for (size_t i = 0; i < rows->n; i++) {
        const Entry entry = {rows_text(rows, i, 0), rows_text(rows, i, 1), phase};
        TRY(VEC_PUSH(io_script, entry) ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL));
    }
    return ST_OK;
}

Status globals_list(Migration *m, Script *io_script)
{
    const char *given = sql_format(&m->arena, "WITH given (target) AS (SELECT %L::text)", m->to.info.v[CONN_DATABASE]);
    const char *const queries[] = {ROLES, MEMBERSHIPS, DATABASE};
    ClientRows rows;
    for (size_t i = 0; i < ARRAY_LEN(queries); i++) {
        TRY(ASK(&m->source, &rows, "%s %s", given, queries[i]));
        TRY(add_entries(m, &rows, PHASE_BEFORE_ROWS, io_script));
    }
    /* The settings of this session would hide those of the server. */
    TRY(ASK(&m->source, &rows, "BEGIN; RESET ALL; SET search_path = ''; %s %s; ROLLBACK", given, SETTINGS));
    return add_entries(m, &rows, PHASE_CONSISTENT, io_script);
}

Status globals_copy_passwords(Migration *m)
{
    ClientRows roles, may, passwords;
    TRY(ASK(&m->target, &roles,
            "SELECT array_agg(substr(object, 6)) FROM rustdb_migrate.entries WHERE object LIKE 'ROLE %%'"
            " AND outcome = 'done'"));
    TRY(ASK(&m->source, &may, "SELECT has_table_privilege('pg_authid', 'SELECT')"));
    if (rows_value(&roles, 0, 0) == NULL || !rows_true(&may, 0, 0)) {
        return ST_OK;
    }
    TRY(ASK(
        &m->source, &passwords,
        "SELECT 'ROLE ' || rolname, format('ALTER ROLE %%I PASSWORD %%L', rolname, CASE WHEN rolpassword LIKE"
        " 'SCRAM-%%' THEN rolpassword END), rolpassword LIKE 'md5%%' FROM pg_authid WHERE rolname = ANY (%L::text[])"
        " AND rolpassword IS NOT NULL",
        rows_text(&roles, 0, 0)));
    for (size_t i = 0; i < passwords.n; i++) {
        if (rows_true(&passwords, i, 2)) {
            report_finding(m->report, SEVERITY_WARNING, rows_text(&passwords, i, 0), "its MD5 password is not copied",
                           "Give it a password in the target.");
        } else {
            TRY(RUN(&m->target, "%s", rows_text(&passwords, i, 1)));
        }
    }
    return ST_OK;
}
