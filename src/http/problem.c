/*
 * http/problem.c: errors as HTTP statuses and as application/problem+json (RFC 9457).
 */
#include "base/error_context.h"
#include "http/http_int.h"
#include "types/json/json.h"

const char *status_phrase(unsigned status)
{
    switch (status) {
    case 101: return "Switching Protocols";
    case 200: return "OK";
    case 204: return "No Content";
    case 304: return "Not Modified";
    case 400: return "Bad Request";
    case 401: return "Unauthorized";
    case 403: return "Forbidden";
    case 404: return "Not Found";
    case 405: return "Method Not Allowed";
    case 406: return "Not Acceptable";
    case 408: return "Request Timeout";
    case 409: return "Conflict";
    case 410: return "Gone";
    case 413: return "Content Too Large";
    case 415: return "Unsupported Media Type";
    case 426: return "Upgrade Required";
    case 429: return "Too Many Requests";
    case 431: return "Request Header Fields Too Large";
    case 500: return "Internal Server Error";
    case 501: return "Not Implemented";
    case 503: return "Service Unavailable";
    default: return "";
    }
}

Status http_refuse(HttpExchange *x, unsigned status, Status st, const char *fmt, ...)
{
    va_list ap;
    if (x->error.status == ST_OK) {
        x->error_status = status;
    }
    va_start(ap, fmt);
    (void)err_setv(&x->error, st, fmt, ap);
    va_end(ap);
    return st;
}

unsigned http_error_status(const HttpExchange *x)
{
    /* The first prefix that matches decides. Clients and balancers repeat a request after 503. */
    static const struct {
        const char *prefix;
        unsigned status;
    } by_sqlstate[] = {{"08004", 429}, {"08007", 500}, {"08P01", 400}, {"08", 503}, {"23", 409},
                       {"28", 401},    {"40", 409},    {"42501", 403}, {"53", 503}, {"57P0", 503},
                       {"58", 500},    {"72", 410},    {"F0", 500},    {"XX", 500}};
    if (x->error_status != 0) {
        return x->error_status;
    }
    for (size_t i = 0; i < ARRAY_LEN(by_sqlstate); i++) {
        if (strncmp(x->error.sqlstate, by_sqlstate[i].prefix, strlen(by_sqlstate[i].prefix)) == 0) {
            return by_sqlstate[i].status;
        }
    }
    return 400;
}

/* A message may quote bytes of the request that are no UTF-8. JSON cannot hold them, so they become '?'. */
static void put_member(const char *name, const char *text, StrBuf *out)
{
    size_t bad = 0;
    if (text == NULL) {
        return;
    }
    strbuf_printf(out, ",\"%s\":", name);
    size_t at = out->len;
    json_put_string(str_from(text), out);
    while (!utf8_valid(out->p + at, out->len - at, &bad)) {
        at += bad;
        out->p[at] = '?';
    }
}

void http_put_problem(const Error *problem, unsigned status, StrBuf *out)
{
    ErrorContext context;
    strbuf_printf(out, "{\"type\":\"about:blank\",\"title\":\"%s\",\"status\":%u", status_phrase(status), status);
    put_member("severity", "ERROR", out);
    put_member("code", problem->sqlstate, out);
    put_member("message", problem->message, out);
    put_member("detail", problem->detail, out);
    put_member("hint", problem->hint, out);
    if (problem->position != 0) {
        strbuf_printf(out, ",\"position\":%d", problem->position);
    }
    put_member("where", err_context_with_query(problem, &context), out);
    put_member("schema", problem->schema_name, out);
    put_member("table", problem->table_name, out);
    put_member("column", problem->column_name, out);
    put_member("dataType", problem->datatype_name, out);
    put_member("constraint", problem->constraint_name, out);
    put_member("routine", problem->routine, out);
    strbuf_putc(out, '}');
}

/* It would ask its user for a password, keep that, and send it with the requests of other sites' pages too. */
static bool is_from_browser(const HttpExchange *x)
{
    const Str agent = http_header(x, "user-agent"), browser = STR_LIT("Mozilla/");
    return http_header(x, "origin").p != NULL || http_header(x, "sec-fetch-mode").p != NULL ||
           http_header(x, "sec-fetch-site").p != NULL || http_header(x, "sec-fetch-dest").p != NULL ||
           (agent.len >= browser.len && memcmp(agent.p, browser.p, browser.len) == 0);
}

void http_answer_problem(HttpExchange *x, unsigned status)
{
    if (x->has_begun) {
        http_abort(x);
        return;
    }
    strbuf_done(&x->out);
    strbuf_init(&x->out, x->cx.budget);
    http_set_status(x, status);
    http_set_type(x, "application/problem+json");
    if (status == 401) {
        http_add_header(x, "www-authenticate", STR_LIT("Bearer"));
    }
    if (status == 401 && !is_from_browser(x)) {
        http_add_header(x, "www-authenticate", STR_LIT("Basic realm=\"rustdb\", charset=\"UTF-8\""));
    }
    http_put_problem(&x->error, status, &x->out);
    strbuf_putc(&x->out, '\n');
}
