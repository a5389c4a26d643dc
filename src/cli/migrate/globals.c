/*
 * cli/migrate/globals.c: entries for what pg_dump leaves out: roles, memberships, the database's rights, tablespaces
 * and settings.
 *
 * Each query gives an object and its statements. Those of both sides read alike if the objects are equal. The column
 * given.target is the name of the target, and `moved` has the roles that concern this migration.
 */
#include "cli/migrate/migrate.h"

static const char ROLES[] =
    "SELECT 'ROLE ' || rolname, format('CREATE ROLE %I', rolname) || concat(CASE WHEN rolsuper THEN ' SUPERUSER' END,"
    " CASE WHEN NOT rolinherit THEN ' NOINHERIT' END, CASE WHEN rolcreaterole THEN ' CREATEROLE' END,"
    " CASE WHEN rolcreatedb THEN ' CREATEDB' END, CASE WHEN rolcanlogin THEN ' LOGIN' END,"
    " CASE WHEN rolreplication THEN ' REPLICATION' END, CASE WHEN rolbypassrls THEN ' BYPASSRLS' END,"
    " ' CONNECTION LIMIT ' || rolconnlimit, ' VALID UNTIL ' || quote_literal(rolvaliduntil), ';',"
    " ' COMMENT ON ROLE ' || quote_ident(rolname) || ' IS ' || quote_literal(shobj_description(oid, 'pg_authid')))"
    " FROM pg_roles WHERE rolname !~ '^pg_' AND oid IN (TABLE moved) ORDER BY 1";

/* From PostgreSQL 16 on a membership has options, and a row for each grantor. */
static const char MEMBERSHIPS[] =
    "SELECT format('MEMBERSHIP of %s in %s', u.rolname, r.rolname), format('GRANT %I TO %I', r.rolname, u.rolname)"
    " || coalesce(' WITH ' || nullif(concat_ws(', ', CASE WHEN bool_or(admin_option) THEN 'ADMIN OPTION' END,"
    " 'INHERIT ' || nullif(bool_or((to_jsonb(a) ->> 'inherit_option')::bool), u.rolinherit),"
    " 'SET ' || nullif(bool_or((to_jsonb(a) ->> 'set_option')::bool), true)), ''), '')"
    " FROM pg_auth_members a JOIN pg_roles r ON r.oid = a.roleid JOIN pg_roles u ON u.oid = a.member"
    " WHERE u.rolname !~ '^pg_' AND u.oid IN (TABLE moved) GROUP BY r.rolname, u.rolname, u.rolinherit ORDER BY 1";

static const char DATABASE[] =
    "SELECT 'DATABASE', concat(format('ALTER DATABASE %I OWNER TO %s; ALTER DATABASE %1$I CONNECTION LIMIT %3$s;"
    " COMMENT ON DATABASE %1$I IS %4$L;', target, datdba::regrole, datconnlimit, shobj_description(oid,"
    " 'pg_database')), (SELECT format(' REVOKE ALL ON DATABASE %I FROM PUBLIC, %s;', target, datdba::regrole) ||"
    " coalesce(string_agg(format(' GRANT %s ON DATABASE %I TO %s%s;', privilege_type, target, CASE grantee WHEN 0"
    " THEN 'PUBLIC' ELSE grantee::regrole::text END, CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END), '' ORDER"
    " BY grantee::regrole::text COLLATE \"C\", privilege_type), '') FROM (SELECT grantee, privilege_type,"
    " bool_or(is_grantable) AS is_grantable FROM aclexplode(coalesce(datacl, acldefault('d', datdba))) GROUP BY 1, 2)"
    " a)) FROM pg_database, given WHERE datname = current_database()";

/* The parameter is an array of the source's tablespaces. A built-in one has an entry only for its options and rights. */
static const char TABLESPACES[] =
    "SELECT * FROM (SELECT 'TABLESPACE ' || spcname, concat(CASE WHEN oid >= 16384 THEN format('CREATE TABLESPACE"
    " %%I OWNER %%s LOCATION %%L; COMMENT ON TABLESPACE %%1$I IS %%4$L;', spcname, spcowner::regrole,"
    " regexp_replace(pg_tablespace_location(oid), '^(?!/)', '/'), shobj_description(oid, 'pg_tablespace')) END,"
    " (SELECT string_agg(format(' ALTER TABLESPACE %%I SET (%%I = %%L);', spcname, option_name, option_value), '')"
    " FROM pg_options_to_table(spcoptions)), (SELECT string_agg(format(' GRANT CREATE ON TABLESPACE %%I TO %%s%%s;',"
    " spcname, role, CASE WHEN may_grant THEN ' WITH GRANT OPTION' END), '' ORDER BY role COLLATE \"C\") FROM (SELECT"
    " coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'), bool_or(is_grantable) FROM aclexplode(spcacl) WHERE"
    " grantee <> spcowner GROUP BY 1) a (role, may_grant))) FROM pg_tablespace WHERE spcname = ANY (%L::name[]))"
    " t (object, sql) WHERE sql <> '' ORDER BY 1";

static const char TABLESPACE_OF_DATABASE[] =
    "SELECT 'TABLESPACE of the database', format('ALTER DATABASE %I SET TABLESPACE %I', target, spcname) FROM given,"
    " pg_tablespace WHERE oid >= 16384 AND oid IN (SELECT dattablespace" THIS_DATABASE ")";

/* No page moves in the target, so a relation gets its tablespace last, and a refusal costs nothing else. */
static const char TABLESPACES_OF_RELATIONS[] =
    "SELECT 'TABLESPACE of ' || c.oid::regclass, format('ALTER %s %s SET TABLESPACE %I', CASE WHEN relkind IN ('i', "
    "'I')"
    " THEN 'INDEX' ELSE 'TABLE' END, c.oid::regclass, spcname) FROM pg_class c JOIN pg_tablespace t ON t.oid ="
    " reltablespace JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_database ON datname = current_database()"
    " WHERE relkind IN ('r', 'p', 'm', 'i', 'I') AND t.oid <> dattablespace AND c.oid >= 16384"
    " AND nspname !~ '^(pg_|rustdb_migrate$)' ORDER BY 1";

static const char RIGHTS_ON_SETTINGS[] =
    "SELECT format('RIGHT to %s %s of %s', privilege_type, parname, role), format('GRANT %s ON PARAMETER %I TO %s%s',"
    " privilege_type, parname, role, CASE WHEN bool_or(is_grantable) THEN ' WITH GRANT OPTION' END)"
    " FROM pg_parameter_acl, aclexplode(paracl), coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC') role"
    " WHERE grantee = 0 OR grantee <> 10 AND grantee IN (TABLE moved) GROUP BY privilege_type, parname, role"
    " ORDER BY 1";

/* The settings of the server that change what statements mean. They become settings of the target database. */
#define FOR_CLIENTS                                                                                                    \
    "category ~ '^(Client Connection Defaults|Version and Platform)' AND context = 'user' AND name !~ "                \
    "'tablespace|client_encoding'"
/* The session's role or address has a value of its own. */
#define IS_HIDDEN "source IN ('user', 'database user', 'client')"

static const char OF_SERVER[] =
    " UNION ALL SELECT 0, 0, true, name, setting FROM usual"
    " WHERE source IN ('configuration file', 'command line', 'environment variable') AND " FOR_CLIENTS
    " UNION ALL SELECT 0, 0, true, 'client_encoding', getdatabaseencoding() WHERE getdatabaseencoding() NOT IN"
    " ('UTF8', 'SQL_ASCII', (SELECT target_encoding FROM given))"
    " UNION ALL SELECT 3, 0, true, 'postgres_version', version FROM given";

/* pg_settings lacks an application's own settings, such as app.region. */
static const char OF_FILES[] =
    " UNION ALL SELECT 0, 0, true, coalesce(s.name, f.name), f.setting FROM (SELECT DISTINCT ON (lower(name)) name,"
    " setting FROM pg_file_settings WHERE error IS NULL ORDER BY lower(name), seqno DESC) f"
    " LEFT JOIN (SELECT name, " IS_HIDDEN " AND " FOR_CLIENTS
    " FROM usual) s (name, is_wanted) ON lower(s.name) = lower(f.name) WHERE is_wanted"
    " OR f.name LIKE '%.%' AND lower(f.name) NOT IN (SELECT lower(name) FROM pg_settings)";

static const char STORED[] =
    "SELECT 1 + (setdatabase <> 0)::int, setrole, setdatabase <> 0 OR setrole = 0, split_part(c, '=', 1),"
    " substr(c, strpos(c, '=') + 1) FROM pg_db_role_setting, unnest(setconfig) c"
    " WHERE setdatabase IN (0, (SELECT oid" THIS_DATABASE ")) AND (setrole = 0 OR setrole IN (TABLE moved))"
    " AND c !~ '^rustdb[.]createrole_limits='"; /* The target adds that by itself. */

/*
 * The value of a list is stored with its quotes, so it goes through set_config. A source is often made read-only for the
 * switch, which the target must not inherit.
 */
static const char SETTINGS[] =
    " SELECT DISTINCT ON (1) concat('SETTING ', name, ' of ' || nullif(role, 0)::regrole, CASE WHEN NOT here THEN"
    " ' in all databases' END), format(CASE WHEN name ~ '^(search_path|temp_tablespaces|.*_preload_libraries)$' THEN"
    " 'SELECT pg_catalog.set_config(%2$L, %3$L, true); %1$s SET %2$I FROM CURRENT; SET search_path = '''''"
    " ELSE '%s SET %I = %L' END, CASE WHEN role = 0 THEN format('ALTER DATABASE %I', target) WHEN here THEN"
    " format('ALTER ROLE %s IN DATABASE %I', role::regrole, target) ELSE format('ALTER ROLE %s', role::regrole) END,"
    " name, value) FROM stored, given WHERE role <> 0 OR name <> 'default_transaction_read_only' ORDER BY 1, rank DESC";

/* The source may have dropped a role that was copied, and the target may have given one a new member. */
static const char COPIED_ROLES_AND_MEMBERS[] =
    " UNION SELECT unnest(ARRAY[r.oid, member]) FROM rustdb_migrate.entries JOIN pg_roles r ON object = 'ROLE ' ||"
    " rolname LEFT JOIN pg_auth_members ON roleid = r.oid WHERE outcome = 'done'";

static Encoding target_encoding(const Migration *m)
{
    return m->target.client != NULL ? m->target.encoding : ENC_UTF8;
}

static Status add_in_phase(Migration *m, Endpoint *c, const char *query, Phase phase, Script *io_script)
{
    ClientRows roles, rows;
    TRY(ASK(&m->source, &roles, "SELECT array_agg(rolname) FROM pg_roles"));
    TRY(ASK(c, &rows,
            "WITH given (target, version, target_encoding) AS (SELECT %L::text, %L::text, %L::text),"
            " moved AS (SELECT oid FROM pg_roles"
            " JOIN unnest(%L::name[]) r (rolname) USING (rolname) %s) %s",
            m->to.info.v[CONN_DATABASE], arena_printf(&m->arena, "%d", m->to.postgres_version),
            encoding_name(target_encoding(m)), rows_text(&roles, 0, 0), c == &m->target ? COPIED_ROLES_AND_MEMBERS : "",
            query));
    for (size_t i = 0; i < rows.n; i++) {
        const Entry entry = {rows_text(&rows, i, 0), rows_text(&rows, i, 1), phase, true};
        TRY(VEC_PUSH(io_script, entry) ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL));
    }
    return ST_OK;
}

static Status add_entries(Migration *m, Endpoint *c, const char *query, Script *io_script)
{
    return add_in_phase(m, c, query, PHASE_BEFORE_ROWS, io_script);
}

Status globals_list_tablespaces(Migration *m, Endpoint *c, Script *io_script)
{
    ClientRows names;
    TRY(ASK(&m->source, &names, "SELECT array_agg(spcname) FROM pg_tablespace"));
    TRY(add_entries(m, c, sql_format(&m->arena, TABLESPACES, rows_text(&names, 0, 0)), io_script));
    TRY(add_entries(m, c, TABLESPACE_OF_DATABASE, io_script));
    return add_in_phase(m, c, TABLESPACES_OF_RELATIONS, PHASE_AFTER_ROWS, io_script);
}

Status globals_list_roles(Migration *m, Endpoint *c, Script *io_script)
{
    TRY(add_entries(m, c, ROLES, io_script));
    TRY(add_entries(m, c, MEMBERSHIPS, io_script));
    TRY(add_entries(m, c, DATABASE, io_script));
    return c->client->version >= 15 ? add_entries(m, c, RIGHTS_ON_SETTINGS, io_script) : ST_OK;
}

/*
 * Gives the clause of WITH for `usual`: pg_settings without what this session has set. While that is read, the search path
 * is the database owner's choice (M8). The alias keeps a later check from taking the statement for an application's.
 */
static Status read_usual_settings(Endpoint *c, const char **out_clause)
{
    ClientRows all;
    TRY(ASK(c, &all,
            "BEGIN; RESET ALL; SELECT pg_catalog.json_agg(s) FROM (SELECT name, pg_catalog.current_setting(name) AS"
            " setting, source, category, context FROM pg_catalog.pg_settings WHERE context OPERATOR(pg_catalog.=)"
            " 'user') s; ROLLBACK"));
    *out_clause =
        sql_format(&c->arena, "usual AS (SELECT * FROM json_populate_recordset(NULL::pg_settings, %L) rustdb_settings)",
                   rows_text(&all, 0, 0));
    return ST_OK;
}

Status globals_list_settings(Migration *m, Endpoint *c, Script *io_script)
{
    static const char QUERY[] = "%s, stored (rank, role, here, name, value) AS (%s %s %s) %s";
    const char *usual = NULL;
    ClientRows files, hidden;
    if (c != &m->source) {
        return add_entries(m, c, sql_format(&m->arena, QUERY, "", STORED, "", "", SETTINGS), io_script);
    }
    if (byte_encoding(c->encoding) != NULL && c->encoding != target_encoding(m)) {
        report_finding(m->report, SEVERITY_WARNING, "DATABASE",
                       sql_format(&m->arena, "its encoding is %s, and becomes %s", encoding_name(c->encoding),
                                  encoding_name(target_encoding(m))),
                       "Lengths in bytes change. Text that cannot be converted stops the copy.");
    }
    TRY(read_usual_settings(c, &usual));
    TRY(ASK(c, &files,
            "SELECT WHERE has_table_privilege('pg_file_settings', 'SELECT')"
            " AND has_function_privilege('pg_show_all_file_settings()', 'EXECUTE')"));
    TRY(ASK(
        c, &hidden, "WITH %s SELECT 'SETTING ' || name FROM usual WHERE " IS_HIDDEN " AND " FOR_CLIENTS " %s", usual,
        files.n > 0 ? "AND lower(name) NOT IN (SELECT lower(name) FROM pg_file_settings WHERE error IS NULL)" : ""));
    for (size_t i = 0; i < hidden.n; i++) {
        report_finding(m->report, SEVERITY_WARNING, rows_text(&hidden, i, 0),
                       "the role or address of --from hides the server's value, so that is not copied",
                       "If the server has one, set it for the database on both sides.");
    }
    return add_entries(m, c,
                       sql_format(&m->arena, QUERY, sql_format(&m->arena, ", %s", usual), STORED, OF_SERVER,
                                  files.n > 0 ? OF_FILES : "", SETTINGS),
                       io_script);
}

Status globals_copy_passwords(Migration *m)
{
    ClientRows may, here, there;
    TRY(ASK(&m->source, &may, "SELECT has_table_privilege('pg_authid', 'SELECT')"));
    if (!rows_true(&may, 0, 0)) {
        return ST_OK;
    }
    TRY(ASK(
        &m->target, &here,
        "SELECT rolname, rolpassword, object FROM pg_authid JOIN rustdb_migrate.entries ON object = 'ROLE ' || rolname"
        " WHERE sql LIKE 'CREATE ROLE %%' AND outcome = 'done'"));
    TRY(ASK(&m->source, &there, "SELECT rolname, rolpassword FROM pg_authid WHERE rolpassword IS NOT NULL"));
    rows_sort(&there);
    for (size_t i = 0; i < here.n; i++) {
        const char *const *role = rows_find(&there, rows_text(&here, i, 0));
        const char *password = role != NULL ? role[1] : "", *object = rows_text(&here, i, 2);
        if (strcmp(password, rows_text(&here, i, 1)) == 0) {
            continue;
        }
        if (m->is_back || role == NULL) {
            report_finding(m->report, SEVERITY_WARNING, object, "its password differs", "Set it on both sides.");
        } else if (!text_begins(password, "SCRAM-")) {
            report_finding(m->report, SEVERITY_WARNING, object, "its MD5 password is not copied",
                           "Give it a password in the target.");
        } else {
            TRY(RUN(&m->target, "ALTER ROLE %I PASSWORD %L", role[0], password));
        }
    }
    return ST_OK;
}
