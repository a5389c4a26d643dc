/*
 * http/route_query.c: POST /query: SQL in, and its result in the format that `Accept` names.
 */
#include "base/try.h"
#include "http/json_body.h"
#include "http/request_ids.h"
#include "http/routes.h"
#include "parse/scan.h"

/* The first is the default. */
static const struct {
    const char *media_type;
    const RowFormat *format;
} FORMATS[] = {
    {"application/json", &FORMAT_JSON},
    {"application/x-ndjson", &FORMAT_NDJSON},
    {"text/csv", &FORMAT_CSV},
    {"application/vnd.apache.arrow.stream", &FORMAT_ARROW},
};

typedef struct QueryState {
    JsonQuery query;
    bool has_query;
    SqlRun run;
} QueryState;

static Status choose_format(HttpExchange *x, const RowFormat **out_format)
{
    const char *types[ARRAY_LEN(FORMATS)];
    for (size_t i = 0; i < ARRAY_LEN(FORMATS); i++) {
        types[i] = FORMATS[i].media_type;
    }
    const unsigned chosen = http_accepted(x, types, ARRAY_LEN(FORMATS));
    if (chosen == ARRAY_LEN(FORMATS)) {
        const Status st = http_refuse(x, 406, ST_FEATURE_NOT_SUPPORTED, "the Accept header names no format of results");
        err_hint(http_error(x), "The formats are application/json, application/x-ndjson, text/csv and "
                                "application/vnd.apache.arrow.stream.");
        return st;
    }
    *out_format = FORMATS[chosen].format;
    return ST_OK;
}

/* `curl -d @file` drops line ends, so that a comment swallows the rest of the file, such as a WHERE clause. */
static Status refuse_joined_lines(HttpExchange *x, Str body)
{
    if (body.len == 0 || memchr(body.p, '\n', body.len) != NULL || memmem(body.p, body.len, "--", 2) == NULL) {
        return ST_OK;
    }
    Scanner s = scan_begin(body.p, body.len);
    for (ScanToken t = scan_next_raw(&s); t.kind != SCAN_END; t = scan_next_raw(&s)) {
        if (t.kind == SCAN_COMMENT && body.p[t.begin] == '-') {
            Error *err = http_ctx(x)->err;
            (void)err_set(err, ST_SYNTAX_ERROR, "the SQL has a -- comment, but no line end");
            err_hint(err,
                     "curl -d drops the line ends of a file. Use --data-binary, or end the comment with a line end.");
            return ST_SYNTAX_ERROR;
        }
    }
    return ST_OK;
}

static Status read_body(HttpExchange *x, JsonQuery *out_query)
{
    Str body = {0};
    TRY(http_body(x, &body));
    if (body.len >= 3 && memcmp(body.p, "\xEF\xBB\xBF", 3) == 0) { /* a file that was saved with a byte order mark */
        body = (Str){body.p + 3, body.len - 3};
    }
    if (!http_has_type(x, "application/json")) {
        out_query->request.query = body;
        return http_has_type(x, "application/x-www-form-urlencoded") ? refuse_joined_lines(x, body) : ST_OK;
    }
    TRY(json_body_check(x, body));
    return json_query_read(x, body, true, out_query);
}

static Status read_request(HttpExchange *x, QueryState *q)
{
    SqlRequest *request = &q->query.request;
    const RowFormat *format = NULL;
    TRY(choose_format(x, &format));
    TRY(http_parameter(x, "query", &request->query));
    const bool query_is_in_url = request->query.p != NULL; /* the body is then the data of COPY */
    if (!query_is_in_url) {
        TRY(read_body(x, &q->query));
    }
    request->format = format;
    request->flags = SQL_NOTICES | SQL_COPIES_OUT | (query_is_in_url ? SQL_COPIES_IN : 0);
    q->has_query = true;
    return ST_OK;
}

static Status step(HttpExchange *x)
{
    QueryState *q = http_state(x);
    if (q->run.phase == SQL_IDLE) {
        Session *session = NULL;
        TRY(http_login(x));
        if (!q->has_query) {
            TRY(read_request(x, q));
            TRY(http_claim_request_id(x));
        }
        TRY(http_session(x, &session));
        TRY(json_query_fit_arrays(x, session, &q->query));
        sql_run_begin(&q->run, x, session, &q->query.request);
    }
    return sql_run_advance(&q->run);
}

static void fail(HttpExchange *x)
{
    QueryState *q = http_state(x);
    if (sql_run_tell_error(&q->run)) {
        http_abort_at_end(x);
    } else {
        http_answer_problem(x, http_error_status(x));
    }
}

static void close_query(HttpExchange *x)
{
    QueryState *q = http_state(x);
    sql_run_done(&q->run);
}

const HttpRoute ROUTE_QUERY = {.method = "POST",
                               .path = "/query",
                               .state_bytes = sizeof(QueryState),
                               .step = step,
                               .fail = fail,
                               .close = close_query};
