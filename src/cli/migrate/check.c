/*
 * cli/migrate/check.c: `rustdb migrate check`: asks the source about itself, and loads its schema into a temporary server.
 */
#include "cli/migrate/migrate.h"
#include "parse/parse.h"

enum { STATEMENT_BYTES_SHOWN = 300 };

/* ---- the application's statements ---- */

static Status name_hidden_statements(Migration *m, const char *schema)
{
    ClientRows roles;
    TRY(ASK(&m->source, &roles,
            "SELECT 'STATEMENTS of ' || userid::regrole, count(*) || ' were not checked, because the role may not read"
            " them' FROM %s.pg_stat_statements WHERE queryid IS NULL AND dbid = (SELECT oid" THIS_DATABASE
            ") GROUP BY 1 ORDER BY 1",
            schema));
    for (size_t i = 0; i < roles.n; i++) {
        report_finding(m->report, SEVERITY_NOTE, rows_text(&roles, i, 0), rows_text(&roles, i, 1),
                       "Grant pg_read_all_stats to the role of --from.");
    }
    return ST_OK;
}

/*
 * Each row has a statement, and a role as which the source may parse it. A typed literal is shown as `date $1`, which is
 * no valid SQL. M8: the parser runs a domain's checks when it reads a literal, and prepares them for SQL/JSON's
 * RETURNING. So such a statement gets no role. pg_dump's queries are left out: it words them for each server's version.
 */
static Status list_statements(Migration *m, ClientRows *out_statements)
{
    ClientRows schema;
    *out_statements = (ClientRows){0};
    TRY(ASK(&m->source, &schema,
            "SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'pg_stat_statements'"));
    const Status st =
        schema.n == 0 ? ST_OK
                      : ASK(&m->source, out_statements,
                            "SELECT regexp_replace(query, "
                            "'\\m(interval|date|time|timestamp|timestamptz|json|jsonb|uuid|numeric|text)"
                            " +([$][0-9]+)', '\\2::\\1', 'gi'), min(CASE WHEN pg_has_role(r.oid, 'MEMBER') THEN"
                            " rolname::text ELSE 'none' END) FILTER (WHERE query !~*"
                            " '['']|[$][^0-9]|json_(value|query|table|exists)') FROM %s.pg_stat_statements LEFT"
                            " JOIN pg_roles r ON r.oid = userid WHERE dbid = "
                            "(SELECT oid" THIS_DATABASE
                            ") AND queryid IS NOT NULL AND query !~ 'rustdb_|^SELECT [a-z]+[.]tableoid, [a-z]+[.]oid,'"
                            " GROUP BY 1 ORDER BY sum(calls) DESC",
                            rows_text(&schema, 0, 0));
    TRY(st == ST_OK || error_is_refusal(&m->err) ? ST_OK : st);
    if (schema.n == 0 || st != ST_OK) {
        report_finding(m->report, SEVERITY_NOTE, "EXTENSION pg_stat_statements",
                       "it is not in use, so no statements were checked",
                       "Run the application's tests against the target.");
    }
    err_clear(&m->err);
    return schema.n > 0 && st == ST_OK ? name_hidden_statements(m, rows_text(&schema, 0, 0)) : ST_OK;
}

static Status parse_in_source(Migration *m, const char *sql, const char *role)
{
    TRY(RUN(&m->source, "SET role = %L", role));
    return client_parse(m->source.client, sql, &m->err);
}

static const char *statement_object(Migration *m, const char *sql)
{
    return arena_printf(&m->arena, "STATEMENT %.*s", (int)utf8_clip(sql, strlen(sql), STATEMENT_BYTES_SHOWN), sql);
}

static void name_unchecked(Migration *m, const char *sql, const char *why, int64_t *io_unchecked)
{
    report_finding(m->report, SEVERITY_NOTE, statement_object(m, sql),
                   sql_format(&m->arena, "it was not checked: %s", why), NULL);
    ++*io_unchecked;
}

/* A server analyzes a command only when it runs it. Those that begin, end or configure something need no analysis. */
static bool is_only_parsed(Migration *m, const char *sql)
{
    static const AstTag others[] = {
        AST_SELECT_STMT,  AST_INSERT_STMT,      AST_UPDATE_STMT,       AST_DELETE_STMT,        AST_MERGE_STMT,
        AST_CALL_STMT,    AST_TRANSACTION_STMT, AST_VARIABLE_SET_STMT, AST_VARIABLE_SHOW_STMT, AST_DEALLOCATE_STMT,
        AST_DISCARD_STMT, AST_FETCH_STMT,       AST_CLOSE_PORTAL_STMT};
    const ArenaMark mark = arena_mark(&m->arena);
    AstStmtList *list = NULL;
    Error unwanted;
    Ctx cx;
    bool is = true;
    err_clear(&unwanted);
    ctx_init(&cx, &unwanted, &m->budget, &m->arena);
    const bool is_one = parse_sql(NULL, &cx, sql, strlen(sql), &list) == ST_OK && list->count == 1;
    for (size_t i = 0; is_one && i < ARRAY_LEN(others); i++) {
        is &= list->items[0].stmt->tag != others[i];
    }
    arena_rewind(&m->arena, mark);
    return is;
}

/* A normalized text need not be valid, and its tables may be gone. So it counts only if the source takes it. */
static Status check_statement(Migration *m, const char *sql, const char *role, int64_t *io_unchecked)
{
    Error refusal;
    err_clear(&refusal);
    Status st = client_parse(m->target.client, sql, &refusal);
    if (st == ST_OK && is_only_parsed(m, sql)) {
        name_unchecked(m, sql, "its syntax is valid, but only a run would show more", io_unchecked);
    }
    if (st == ST_OK || refusal.status != ST_INTERNAL) {
        err_copy(&m->err, &refusal);
        return st;
    }
    if (role == NULL && strcmp(refusal.sqlstate, "0A000") != 0) {
        name_unchecked(m, sql,
                       sql_format(&m->arena, "it may not be valid in the source; RustDB says: %s", refusal.message),
                       io_unchecked);
        return ST_OK;
    }
    st = role != NULL ? parse_in_source(m, sql, role) : ST_OK;
    TRY(st == ST_OK || m->err.status == ST_INTERNAL ? ST_OK : st);
    if (st == ST_OK) {
        report_difference(m, statement_object(m, sql), refusal.message,
                          "Rewrite it, if an application still sends it.");
    } else {
        name_unchecked(m, sql, sql_format(&m->arena, "the source refuses this text too: %s", m->err.message),
                       io_unchecked);
    }
    err_clear(&m->err);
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
        TRY(check_statement(m, rows_text(statements, i, 0), rows_value(statements, i, 1), &n_unchecked));
        report_advance(m->report, 1);
    }
    report_number(m->report, "statements_checked", (int64_t)statements->n - n_unchecked);
    report_number(m->report, "statements_not_checked", n_unchecked);
    return ST_OK;
}

/* ---- the temporary server ---- */

static Status create_database(Migration *m)
{
    const Status st = create_target(m, m->given->from != NULL);
    if (st == ST_OK || !error_is_refusal(&m->err)) {
        return st;
    }
    report_finding(m->report, SEVERITY_WARNING, "DATABASE", m->err.message,
                   "Create the target yourself, with another locale.");
    err_clear(&m->err);
    return create_target(m, false);
}

static Status load_schema(Migration *m, Trial *t, Script *script)
{
    unsigned n_refused = 0;
    TRY(trial_start(m, "trial", t, &m->to));
    TRY(create_database(m));
    TRY(open_target(m));
    TRY(m->given->dump != NULL ? script_of_file(m, m->given->dump, script)
                               : script_of_database(m, &m->source, &(ClientRows){0}, script));
    TRY(state_create(m));
    TRY(entries_store(m, script));
    TRY(m->given->dump != NULL ? RUN(&m->target, "RESET search_path") : ST_OK);
    for (Phase phase = PHASE_BEFORE_ROWS; phase <= PHASE_CONSISTENT; phase++) {
        TRY(entries_run(m, phase, true, &n_refused));
    }
    report_number(m->report, "objects_checked", (int64_t)script->n);
    return ST_OK;
}

static Status check(Migration *m, Trial *t, Script *script)
{
    ClientRows statements = {0};
    if (m->given->from != NULL) {
        TRY(open_source(m));
        TRY(source_require_known(m));
        TRY(RUN(&m->source, "SET default_transaction_read_only = on"));
        TRY(list_statements(m, &statements));
        TRY(rules_apply(m, AT_CHECK));
    }
    TRY(load_schema(m, t, script));
    TRY(differences_warn(m));
    TRY(m->given->from != NULL ? definitions_check_kept(m, script) : ST_OK);
    TRY(m->given->from != NULL && m->given->no_verify == NULL ? copy_on_trial(m) : ST_OK);
    TRY(statements.n > 0 ? check_statements(m, &statements) : ST_OK);
    return report_error_count(m->report) == 0
               ? ST_OK
               : err_set(&m->err, ST_FEATURE_NOT_SUPPORTED, "errors found: %u", report_error_count(m->report));
}

Status migrate_check(Migration *m)
{
    Trial t = {0};
    Script script = {.budget = &m->budget};
    const Status st = check(m, &t, &script);
    endpoint_close(&m->target);
    VEC_DONE(&script);
    trial_stop(&t);
    return st;
}
