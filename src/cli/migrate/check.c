/*
 * cli/migrate/check.c: `rustdb migrate check`: asks the source about itself, and loads its schema into a temporary server.
 */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "boot/boot.h"
#include "cli/migrate/migrate.h"
#include "net/server.h"
#include "pgwire/protocol.h"

enum { SOCKET_PORT = 5432, STATEMENT_BYTES_SHOWN = 300 };

/* ---- the source ---- */

/* Its query gives an object and its problem in each row. */
typedef struct Rule {
    Severity severity;
    bool only_online;
    const char *query, *advice;
} Rule;

#define USER_RELATIONS                                                                                                 \
    " FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname !~ '^pg_'"                             \
    " AND nspname <> 'information_schema' AND c.oid NOT IN (SELECT objid FROM pg_depend"                               \
    " WHERE classid = 'pg_class'::regclass AND deptype = 'e')"
#define THIS_DATABASE " FROM pg_database WHERE datname = current_database()"

static const Rule rules[] = {
    {SEVERITY_ERROR, true,
     "SELECT 'SETTING wal_level', 'it is ' || setting FROM pg_settings WHERE name = 'wal_level' AND setting <> "
     "'logical'",
     "Set it to logical and restart the source, or move with --offline."},
    {SEVERITY_ERROR, true, "SELECT 'SERVER', 'it is a standby' WHERE pg_is_in_recovery()",
     "Name the primary, or move with --offline."},
    {SEVERITY_ERROR, true,
     "SELECT 'SETTING max_replication_slots', 'fewer than 2 slots are free'"
     " WHERE current_setting('max_replication_slots')::int - (SELECT count(*) FROM pg_replication_slots) < 2"
     " UNION ALL SELECT 'SETTING max_wal_senders', 'fewer than 2 senders are free'"
     " WHERE current_setting('max_wal_senders')::int - (SELECT count(*) FROM pg_stat_replication) < 2",
     "Raise it, and restart the source."},
    {SEVERITY_ERROR, true,
     "SELECT 'PUBLICATION ' || pubname, 'another migration of this database has been started' FROM pg_publication"
     " WHERE pubname ~ '^rustdb_migrate_'",
     "Finish or abort that one first."},
    {SEVERITY_ERROR, true,
     "SELECT 'ROLE ' || rolname, 'it lacks REPLICATION' FROM pg_roles WHERE rolname = current_user"
     " AND NOT rolsuper AND NOT rolreplication AND NOT EXISTS (SELECT FROM pg_roles r WHERE r.rolname = "
     "'rds_replication'"
     " AND pg_has_role(r.oid, 'MEMBER')) UNION ALL SELECT 'ROLE ' || current_user, 'it lacks CREATE on the database'"
     " WHERE NOT has_database_privilege(current_database(), 'CREATE')",
     "Grant it, or connect as a superuser."},
    {SEVERITY_ERROR, true,
     "SELECT 'TABLE ' || c.oid::regclass, 'only its owner can publish it'" USER_RELATIONS
     " AND relkind = 'r' AND relpersistence = 'p' AND NOT pg_has_role(relowner, 'USAGE')",
     "Make the role a member of the owner, or connect as a superuser."},
    {SEVERITY_ERROR, false,
     "SELECT CASE relkind WHEN 'S' THEN 'SEQUENCE ' ELSE 'TABLE ' END || c.oid::regclass, 'the role may not read all of"
     " it'" USER_RELATIONS " AND relkind IN ('r', 'p', 'S') AND (NOT has_table_privilege(c.oid, 'SELECT')"
     " OR NOT has_schema_privilege(n.oid, 'USAGE') OR row_security_active(c.oid))",
     "Grant pg_read_all_data and BYPASSRLS, or connect as a superuser."},
    {SEVERITY_ERROR, false,
     "SELECT 'LARGE OBJECT ' || min(oid), format('the role may not read it, nor %s others', count(*) - 1)"
     " FROM pg_largeobject_metadata WHERE NOT pg_has_role(lomowner, 'USAGE') AND NOT EXISTS (SELECT FROM "
     "aclexplode(lomacl)"
     " WHERE privilege_type = 'SELECT' AND CASE grantee WHEN 0 THEN true ELSE pg_has_role(grantee, 'USAGE') END)"
     " HAVING count(*) > 0",
     "Make the role a member of their owners, or connect as a superuser."},
    {SEVERITY_WARNING, false,
     "SELECT 'ROLE ' || current_user, 'it may not read passwords, so the roles get none'"
     " WHERE NOT has_table_privilege('pg_authid', 'SELECT')",
     "Set them in the target, or connect as a superuser."},
    {SEVERITY_WARNING, false,
     "SELECT 'DATABASE', 'its encoding is ' || pg_encoding_to_char(encoding) || ', and becomes UTF8'" THIS_DATABASE
     " AND encoding <> 6",
     "Lengths in bytes change. Text that cannot be converted stops the copy."},
    {SEVERITY_WARNING, false,
     "SELECT object, 'RustDB sorts ' || locale || ' by ICU, whose order is not exactly that of libc' FROM"
     " (SELECT 'DATABASE', datcollate" THIS_DATABASE " AND datlocprovider = 'c' UNION SELECT 'COLLATION ' || collname,"
     " collcollate FROM pg_collation WHERE collprovider = 'c' AND oid IN (SELECT attcollation FROM pg_attribute))"
     " s (object, locale) WHERE locale !~ '^(C|POSIX)([.]|$)'",
     "Check queries and partition bounds that depend on the order of spaces and punctuation."},
    {SEVERITY_WARNING, false,
     "SELECT 'SUBSCRIPTION ' || subname, 'it is not copied' FROM pg_subscription WHERE subname !~ '^rustdb_migrate_'"
     " AND subdbid = (SELECT oid" THIS_DATABASE ") UNION ALL SELECT 'SLOT ' || slot_name, 'it is not copied'"
     " FROM pg_replication_slots WHERE database = current_database() AND slot_name !~ '^rustdb_'",
     "Create it in the target after finish."},
};

static Status check_tables(Migration *m)
{
    Tables tables;
    TRY(tables_list(&m->source, "", &tables));
    for (const SourceTable *t = tables.v; t < tables.v + tables.n; t++) {
        const char *object = sql_format(&m->arena, "TABLE %s", t->label);
        if (!t->can_be_followed) {
            report_finding(m->report, SEVERITY_NOTE, object,
                           "it is not followed: it is unlogged, belongs to an extension, or has a generated column in "
                           "its replica identity",
                           "finish copies it, which takes its time.");
        } else if (t->lacks_identity) {
            report_finding(m->report, SEVERITY_NOTE, object,
                           "it has no key, so it has REPLICA IDENTITY FULL during the move",
                           "If its rows are often updated or deleted, give it a primary key first.");
        }
    }
    return ST_OK;
}

Status check_source(Migration *m)
{
    const bool is_online = m->given->offline == NULL;
    for (const Rule *rule = rules; rule < rules + ARRAY_LEN(rules); rule++) {
        ClientRows rows = {0};
        TRY(is_online || !rule->only_online ? ASK(&m->source, &rows, "%s", rule->query) : ST_OK);
        for (size_t i = 0; i < rows.n; i++) {
            report_finding(m->report, rule->severity, rows_text(&rows, i, 0), rows_text(&rows, i, 1), rule->advice);
        }
    }
    return is_online ? check_tables(m) : ST_OK;
}

/* ---- the application's statements ---- */

/* A typed literal is shown as `date $1`, which is no valid SQL. */
static Status list_statements(Migration *m, ClientRows *out_statements)
{
    ClientRows schema;
    *out_statements = (ClientRows){0};
    TRY(ASK(&m->source, &schema,
            "SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'pg_stat_statements'"));
    const Status st =
        schema.n == 0
            ? ST_OK
            : ASK(&m->source, out_statements,
                  "SELECT regexp_replace(query, "
                  "'\\m(interval|date|time|timestamp|timestamptz|json|jsonb|uuid|numeric|text)"
                  " +([$][0-9]+)', '\\2::\\1', 'gi') FROM %s.pg_stat_statements WHERE dbid = (SELECT oid" THIS_DATABASE
                  ") AND queryid IS NOT NULL AND query !~ 'rustdb_' GROUP BY 1"
                  " ORDER BY sum(calls) DESC",
                  rows_text(&schema, 0, 0));
    TRY(st == ST_OK || error_is_refusal(&m->err) ? ST_OK : st);
    if (schema.n == 0 || st != ST_OK) {
        report_finding(m->report, SEVERITY_NOTE, "EXTENSION pg_stat_statements",
                       "it is not in use, so no statements were checked",
                       "Run the application's tests against the target.");
    }
    err_clear(&m->err);
    return ST_OK;
}

/* A normalized text need not be valid, and its tables may be gone. So it counts only if the source takes it. */
static Status check_statement(Migration *m, const char *sql, int64_t *io_unchecked)
{
    Error refusal;
    err_clear(&refusal);
    Status st = client_parse(m->target.client, sql, &refusal);
    if (st == ST_OK || refusal.status != ST_INTERNAL) {
        err_copy(&m->err, &refusal);
        return st;
    }
    st = client_parse(m->source.client, sql, &m->err);
    TRY(st == ST_OK || m->err.status == ST_INTERNAL ? ST_OK : st);
    err_clear(&m->err);
    *io_unchecked += st != ST_OK;
    if (st == ST_OK) {
        report_finding(
            m->report, SEVERITY_ERROR,
            arena_printf(&m->arena, "STATEMENT %.*s", (int)utf8_clip(sql, strlen(sql), STATEMENT_BYTES_SHOWN), sql),
            refusal.message, "Rewrite it, if an application still sends it.");
    }
    return ST_OK;
}

static Status check_statements(Migration *m, const ClientRows *statements)
{
    ClientRows path;
    int64_t n_unchecked = 0;
    report_activity(m->report, "analyzing statements", "statements", (int64_t)statements->n);
    TRY(ASK(&m->source, &path, "RESET search_path; SET lock_timeout = '1s'; SHOW search_path"));
    TRY(RUN(&m->target, "SET row_security = on; SELECT set_config('search_path', %L, false)", rows_text(&path, 0, 0)));
    for (size_t i = 0; i < statements->n; i++) {
        TRY(check_statement(m, rows_text(statements, i, 0), &n_unchecked));
        report_advance(m->report, 1);
    }
    report_number(m->report, "statements_checked", (int64_t)statements->n - n_unchecked);
    report_number(m->report, "statements_not_checked", n_unchecked);
    return ST_OK;
}

/* ---- the temporary server ---- */

typedef struct Trial {
    char folder[32]; /* of its socket, which only this user can reach; "" = none */
    Engine *engine;
    Server *server;
    Script script;
} Trial;

static Status start_server(Migration *m, Trial *t)
{
    static const Protocol *const protocols[] = {&PGWIRE_PROTOCOL, NULL};
    char folder[sizeof t->folder] = "/tmp/rustdb-check-XXXXXX";
    if (mkdtemp(folder) == NULL) {
        return err_set(&m->err, ST_IO_ERROR, "could not create a folder in /tmp: %s", strerror(errno));
    }
    memcpy(t->folder, folder, sizeof folder);
    TRY(engine_open(&(EngineOptions){0}, &m->err, &t->engine));
    const ServerOptions options = {
        .engine = t->engine, .listen = "", .port = SOCKET_PORT, .socket_dir = t->folder, .protocols = protocols};
    TRY(server_start(&options, &m->err, &t->server));
    const char *address = arena_printf(&m->arena, "host=%s port=%d user=postgres dbname=trial", folder, SOCKET_PORT);
    TRY(address != NULL ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL));
    return address_read("temporary server", address, false, &m->arena, &m->err, &m->to);
}

static Status create_database(Migration *m)
{
    const Status st = create_target(m);
    if (st == ST_OK || !error_is_refusal(&m->err)) {
        return st;
    }
    report_finding(m->report, SEVERITY_WARNING, "DATABASE", m->err.message,
                   "Create the target yourself, with another locale.");
    err_clear(&m->err);
    return conninfo_set(&m->to.info, CONN_DATABASE, "postgres", &m->err);
}

static Status load_schema(Migration *m, Trial *t)
{
    unsigned n_refused = 0;
    TRY(start_server(m, t));
    TRY(create_database(m));
    TRY(open_target(m));
    TRY(m->given->dump != NULL ? script_of_file(m, m->given->dump, &t->script) : script_of_source(m, &t->script));
    TRY(state_create(m));
    TRY(entries_store(m, &t->script));
    TRY(m->given->dump != NULL ? RUN(&m->target, "RESET search_path") : ST_OK);
    for (Phase phase = PHASE_BEFORE_ROWS; phase <= PHASE_CONSISTENT; phase++) {
        TRY(entries_run(m, phase, true, &n_refused));
    }
    report_number(m->report, "objects_checked", (int64_t)t->script.n);
    return ST_OK;
}

static Status check(Migration *m, Trial *t)
{
    ClientRows statements = {0};
    if (m->given->from != NULL) {
        TRY(open_source(m));
        TRY(RUN(&m->source, "SET default_transaction_read_only = on"));
        TRY(list_statements(m, &statements));
        TRY(check_source(m));
    }
    TRY(load_schema(m, t));
    if (statements.n > 0) {
        endpoint_close(&m->target); /* a new session has the source's postgres_version */
        TRY(open_target(m));
        TRY(check_statements(m, &statements));
    }
    return report_error_count(m->report) == 0
               ? ST_OK
               : err_set(&m->err, ST_FEATURE_NOT_SUPPORTED, "errors found: %u", report_error_count(m->report));
}

Status migrate_check(Migration *m)
{
    Trial t = {.script.budget = &m->budget};
    const Status st = check(m, &t);
    endpoint_close(&m->target);
    VEC_DONE(&t.script);
    if (t.server != NULL) {
        server_free(t.server);
    }
    if (t.engine != NULL) {
        engine_close(t.engine, false);
    }
    if (t.folder[0] != '\0') {
        (void)rmdir(t.folder);
    }
    return st;
}
