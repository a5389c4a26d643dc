/*
 * http/route_neon.c: POST /sql, the HTTP protocol of Neon's serverless driver.
 *
 * The driver parses values itself, so rows are arrays of PostgreSQL's texts. It reads the body of an error only with
 * status 400, and knows no error member: an error after the first MiB aborts the answer.
 */
#include "http/http_int.h"
#include "http/json_body.h"
#include "http/routes.h"
#include "types/json/json.h"

enum { BATCH_MAX = 65535 };

typedef struct NeonState {
    bool has_queries, is_batch, has_begun;
    JsonQuery *queries;
    uint32_t n_queries, next;
    const char *begin; /* of a batch */
    SqlRun run;
} NeonState;

/* ---- a result ---- */

static Status begin_result(RowWriter *w)
{
    strbuf_puts(w->out, "{\"fields\":[");
    for (uint32_t i = 0; i < w->columns->n; i++) {
        const LogicalColumn *column = &w->columns->v[i];
        const TypeRow *type = type_by_oid(column->type.oid);
        strbuf_puts(w->out, i == 0 ? "{\"name\":" : ",{\"name\":");
        json_put_string(str_from(row_column_name(w, i)), w->out);
        strbuf_printf(w->out,
                      ",\"dataTypeID\":%u,\"tableID\":%u,\"columnID\":%d,\"dataTypeSize\":%d,"
                      "\"dataTypeModifier\":%d,\"format\":\"text\"}",
                      type_is_composite_or_array(&column->type) ? column->type.domain : column->type.oid, column->table,
                      column->attribute, type != NULL ? type->len : -1, column->type.typmod);
    }
    strbuf_puts(w->out, "],\"rows\":[");
    return ST_OK;
}

static Status put_row(RowWriter *w, const Chunk *chunk, uint32_t row)
{
    strbuf_puts(w->out, w->rows == 0 ? "[" : ",[");
    for (uint32_t i = 0; i < w->columns->n; i++) {
        Str text = {0};
        TRY(row_text(w, chunk, row, i, &text));
        strbuf_append(w->out, ",", i > 0);
        if (text.p != NULL) {
            json_put_string(text, w->out);
        } else {
            strbuf_puts(w->out, "null");
        }
    }
    strbuf_putc(w->out, ']');
    return ST_OK;
}

/* As node-postgres reads a tag: its first word, and the number at its end. */
static void end_result(RowWriter *w, const char *tag)
{
    const char *last = strrchr(tag, ' ');
    strbuf_puts(w->out, "],\"command\":");
    json_put_string((Str){tag, strcspn(tag, " ")}, w->out);
    strbuf_puts(w->out, ",\"rowCount\":");
    strbuf_puts(w->out, last != NULL && ascii_digit(last[1]) ? last + 1 : "null");
    strbuf_puts(w->out, ",\"rowAsArray\":true}");
}

static const RowFormat FORMAT_NEON = {.begin = begin_result, .row = put_row, .end = end_result};

/* ---- the request ---- */

/* postgres://user:password@host/database?options. No error quotes it, because it holds the password. */
static Status read_connection_string(HttpExchange *x, Str url, Credentials *io_credentials)
{
    Str scheme = {0}, empty = {0}, authority = {0}, database = STR_LIT(""), user = {0};
    const bool is_url = list_next(&url, '/', &scheme) && list_next(&url, '/', &empty) && empty.len == 0 &&
                        (str_eq(scheme, STR_LIT("postgres:")) || str_eq(scheme, STR_LIT("postgresql:"))) &&
                        list_next(&url, '/', &authority);
    const char *at = is_url ? memrchr(authority.p, '@', authority.len) : NULL;
    if (at == NULL) {
        return err_set(&x->error, ST_INVALID_PARAMETER_VALUE,
                       "Neon-Connection-String is not of the form postgresql://user:password@host/database");
    }
    Str password = {authority.p, (size_t)(at - authority.p)};
    (void)list_next(&password, ':', &user);
    (void)list_next(&url, '?', &database);
    TRY(http_unescape(x, user, false, &io_credentials->user));
    TRY(http_unescape(x, database.len > 0 ? database : user, false, &io_credentials->database));
    if (io_credentials->kind == CREDENTIAL_TOKEN) { /* the driver's authToken */
        return ST_OK;
    }
    io_credentials->kind = CREDENTIAL_PASSWORD;
    return http_unescape(x, password, false, &io_credentials->secret);
}

static Status read_credentials(HttpExchange *x, Credentials *out_credentials)
{
    const Str url = http_header(x, "neon-connection-string");
    TRY(http_credentials(x, out_credentials));
    return url.p != NULL ? read_connection_string(x, url, out_credentials) : ST_OK;
}

static Status log_in(HttpExchange *x)
{
    Credentials credentials;
    TRY(read_credentials(x, &credentials));
    return http_login_as(x, &credentials);
}

typedef struct Mode {
    const char *value, *clause;
} Mode;

/* `modes` ends with a NULL value. */
static Status read_mode(HttpExchange *x, const char *header, const Mode *modes, const char **out_clause)
{
    const Str value = http_header(x, header);
    while (modes->value != NULL && !str_eq_ascii_nocase(value, str_from(modes->value))) {
        modes++;
    }
    if (value.p != NULL && modes->value == NULL) {
        return err_set(&x->error, ST_INVALID_PARAMETER_VALUE, "invalid value for header %s: \"%.*s\"", header,
                       (int)value.len, value.p);
    }
    *out_clause = modes->clause;
    return ST_OK;
}

static Status read_modes(HttpExchange *x, NeonState *n)
{
    static const Mode isolation[] = {{"Serializable", " ISOLATION LEVEL SERIALIZABLE"},
                                     {"RepeatableRead", " ISOLATION LEVEL REPEATABLE READ"},
                                     {"ReadCommitted", " ISOLATION LEVEL READ COMMITTED"},
                                     {"ReadUncommitted", " ISOLATION LEVEL READ UNCOMMITTED"},
                                     {NULL, ""}};
    static const Mode read_only[] = {{"true", " READ ONLY"}, {"false", " READ WRITE"}, {NULL, ""}};
    static const Mode deferrable[] = {{"true", " DEFERRABLE"}, {"false", " NOT DEFERRABLE"}, {NULL, ""}};
    const char *clauses[3] = {"", "", ""};
    TRY(read_mode(x, "Neon-Batch-Isolation-Level", isolation, &clauses[0]));
    TRY(read_mode(x, "Neon-Batch-Read-Only", read_only, &clauses[1]));
    TRY(read_mode(x, "Neon-Batch-Deferrable", deferrable, &clauses[2]));
    n->begin = arena_printf(&x->arena, "BEGIN%s%s%s", clauses[0], clauses[1], clauses[2]);
    return n->begin != NULL ? ST_OK : ctx_nomem(&x->cx, 100);
}

static Status read_queries(HttpExchange *x, NeonState *n)
{
    Str body = {0}, batch = {0};
    Str *objects = &body;
    TRY(http_body(x, &body));
    TRY(json_body_check(x, body));
    TRY(json_member(&x->cx, body, &STR_LIT("queries"), 0, &batch));
    n->is_batch = batch.p != NULL;
    n->n_queries = 1;
    if (n->is_batch) {
        TRY(read_modes(x, n));
        TRY(json_body_elements(x, batch, "queries", BATCH_MAX, &objects, &n->n_queries));
    }
    n->queries = ARENA_ARRAY(&x->arena, JsonQuery, n->n_queries);
    if (n->queries == NULL) {
        return ctx_nomem(&x->cx, n->n_queries * sizeof *n->queries);
    }
    for (uint32_t i = 0; i < n->n_queries; i++) {
        TRY(json_query_read(x, objects[i], false, &n->queries[i]));
        n->queries[i].request.format = &FORMAT_NEON;
        n->queries[i].request.flags = n->is_batch ? SQL_IN_BLOCK : 0;
    }
    n->has_queries = true;
    return ST_OK;
}

/* ---- the route ---- */

static Status run_queries(HttpExchange *x, Session *session, NeonState *n)
{
    for (; n->next < n->n_queries; n->next++) {
        if (n->run.phase == SQL_IDLE) {
            TRY(http_flush(x));
            TRY(json_query_fit_arrays(x, session, &n->queries[n->next]));
            strbuf_append(&x->out, ",", n->next > 0);
            sql_run_begin(&n->run, x, session, &n->queries[n->next].request);
        }
        TRY(sql_run_advance(&n->run));
        sql_run_done(&n->run);
    }
    return ST_OK;
}

static Status step(HttpExchange *x)
{
    NeonState *n = http_state(x);
    Session *session = NULL;
    if (!x->has_principal) {
        TRY(log_in(x));
    }
    if (!n->has_queries) {
        TRY(read_queries(x, n));
    }
    TRY(http_session(x, &session));
    http_set_type(x, "application/json");
    if (n->is_batch && !n->has_begun) {
        n->has_begun = true;
        strbuf_puts(&x->out, "{\"results\":[");
        TRY(sql_run_command(x, session, str_from(n->begin), SQL_IN_BLOCK));
    }
    TRY(run_queries(x, session, n));
    if (n->is_batch) {
        TRY(sql_run_command(x, session, STR_LIT("COMMIT"), 0));
        strbuf_puts(&x->out, "]}");
    }
    return ST_OK;
}

static void fail(HttpExchange *x)
{
    const unsigned status = http_error_status(x);
    http_answer_problem(x, x->error_status != 0 || status == 429 ? status : 400);
}

static void close_neon(HttpExchange *x)
{
    NeonState *n = http_state(x);
    sql_run_done(&n->run);
}

const HttpRoute ROUTE_NEON = {.method = "POST",
                              .path = "/sql",
                              .credentials = read_credentials,
                              .state_bytes = sizeof(NeonState),
                              .step = step,
                              .fail = fail,
                              .close = close_neon};
