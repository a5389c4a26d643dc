/*
 * http/json_body.c: statements and their parameters out of JSON, read by the parser of the type json.
 */
#include "http/json_body.h"

#include "base/try.h"
#include "types/io.h"
#include "types/json/json.h"

enum { PARAMS_MAX = 65535, ARRAY_DIMENSIONS_MAX = 6 };

static Status malformed(HttpExchange *x, const char *what)
{
    return err_set(http_error(x), ST_INVALID_PARAMETER_VALUE, "invalid request body: %s", what);
}

Status json_body_check(HttpExchange *x, Str body)
{
    if (!utf8_valid(body.p, body.len, NULL)) {
        return err_set(http_error(x), ST_CHARACTER_NOT_IN_REPERTOIRE,
                       "invalid byte sequence for encoding \"UTF8\" in the request body");
    }
    TRY(json_check(http_ctx(x), body));
    return json_first(body) == '{' ? ST_OK : malformed(x, "it must be a JSON object");
}

/* ---- arrays ---- */

typedef struct Elements {
    Str *v; /* NULL while they are counted */
    uint64_t n;
} Elements;

static void note_element(void *arg, const JsonMember *member)
{
    Elements *e = arg;
    if (e->v != NULL) {
        e->v[e->n] = json_trim(member->value);
    }
    e->n++;
}

Status json_body_elements(HttpExchange *x, Str array, const char *name, uint32_t max, Str **out_v, uint32_t *out_n)
{
    Ctx *cx = http_ctx(x);
    Elements e = {0};
    if (json_first(array) != '[') {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "invalid request body: \"%s\" must be an array", name);
    }
    TRY(json_members(cx, array, note_element, &e));
    if (e.n > max) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "\"%s\" can have at most %u elements", name, max);
    }
    e = (Elements){.v = ARENA_ARRAY(cx->arena, Str, e.n)};
    if (e.v == NULL) {
        return ctx_nomem(cx, array.len);
    }
    TRY(json_members(cx, array, note_element, &e));
    *out_v = e.v;
    *out_n = (uint32_t)e.n;
    return ST_OK;
}

/* A string without its quotes and escapes, NULL for null, and any other value as it is. */
static Status text_of(Ctx *cx, Str value, Str *out_text)
{
    if (value.p[0] != '"') {
        *out_text = str_eq(value, STR_LIT("null")) ? (Str){0} : value;
        return ST_OK;
    }
    if (memchr(value.p, '\\', value.len) == NULL) {
        *out_text = (Str){value.p + 1, value.len - 2};
        return ST_OK;
    }
    TRY(json_check_surrogates(cx, value));
    FnCtx fx = {.cx = cx, .arena = cx->arena};
    StrView *view = ARENA_NEW(cx->arena, StrView); /* a short string lies in its view */
    bool is_null = false;
    if (view == NULL) {
        return ctx_nomem(cx, sizeof *view);
    }
    TRY(json_give(&fx, value, true, cx->arena, view, &is_null));
    *out_text = strview_str(view);
    return ST_OK;
}

Status json_body_text(HttpExchange *x, Str value, Str *out_text)
{
    return text_of(http_ctx(x), value, out_text);
}

typedef struct Literal {
    Ctx *cx;
    StrBuf text;
    char delimiter;
    unsigned depth;
    Status status;
} Literal;

static Status put_array(Literal *l, Str array);

static Status put_scalar(Literal *l, Str value)
{
    Str text = {0};
    TRY(text_of(l->cx, value, &text));
    if (text.p == NULL) {
        strbuf_puts(&l->text, "NULL");
        return ST_OK;
    }
    strbuf_putc(&l->text, '"');
    for (size_t i = 0; i < text.len; i++) {
        strbuf_append(&l->text, "\\", text.p[i] == '"' || text.p[i] == '\\');
        strbuf_putc(&l->text, text.p[i]);
    }
    strbuf_putc(&l->text, '"');
    return ST_OK;
}

static void put_element(void *arg, const JsonMember *member)
{
    Literal *l = arg;
    const Str value = json_trim(member->value);
    if (l->status == ST_OK) {
        strbuf_append(&l->text, &l->delimiter, member->index > 0);
        l->status = value.p[0] == '[' ? put_array(l, value) : put_scalar(l, value);
    }
}

static Status put_array(Literal *l, Str array)
{
    if (++l->depth > ARRAY_DIMENSIONS_MAX) {
        return err_set(l->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                       "number of array dimensions exceeds the maximum allowed (%d)", ARRAY_DIMENSIONS_MAX);
    }
    strbuf_putc(&l->text, '{');
    TRY(json_members(l->cx, array, put_element, l));
    strbuf_putc(&l->text, '}');
    l->depth--;
    return l->status;
}

static Status rewrite_array(Ctx *cx, Oid type, SessionValue *io_value)
{
    const TypeRow *row = type_by_oid(type);
    Literal l = {.cx = cx, .delimiter = ','};
    if (row != NULL) {
        l.delimiter = row->delim;
    }
    strbuf_init(&l.text, cx->budget);
    Status st = put_array(&l, (Str){io_value->p, io_value->len});
    const char *copy = st == ST_OK && !l.text.failed ? arena_strndup(cx->arena, l.text.p, l.text.len) : NULL;
    if (copy != NULL) {
        *io_value = (SessionValue){.p = copy, .len = (uint32_t)l.text.len};
    } else if (st == ST_OK) {
        st = ctx_nomem(cx, l.text.len);
    }
    strbuf_done(&l.text);
    return st;
}

Status json_query_fit_arrays(HttpExchange *x, Session *session, JsonQuery *query)
{
    const SqlRequest *r = &query->request;
    const Oid *types = NULL;
    const LogicalColumns *columns = NULL;
    uint32_t n = 0;
    if (query->is_array == NULL) {
        return ST_OK;
    }
    if (session_parse(session, "", r->query.p, r->query.len, NULL, 0) != ST_OK ||
        session_describe_statement(session, "", &types, &n, &columns) != ST_OK) {
        return http_session_failed(x);
    }
    for (uint32_t i = 0; i < n && i < r->n_params; i++) {
        const bool takes_json =
            types[i] == OID_JSON || types[i] == OID_JSONB || types[i] == OID_TEXT || types[i] == OID_VARCHAR;
        if (query->is_array[i] && !takes_json) {
            TRY(rewrite_array(http_ctx(x), types[i], &r->params[i]));
        }
    }
    return ST_OK;
}

/* ---- a statement ---- */

typedef struct Members {
    Str query, params;
    Str unknown; /* the name of another member */
} Members;

static void note_member(void *arg, const JsonMember *member)
{
    Members *m = arg;
    if (str_eq(member->name, STR_LIT("\"query\""))) {
        m->query = json_trim(member->value);
    } else if (str_eq(member->name, STR_LIT("\"params\""))) {
        m->params = json_trim(member->value);
    } else {
        m->unknown = member->name;
    }
}

Status json_params_read(HttpExchange *x, Str array, JsonQuery *q)
{
    Ctx *cx = http_ctx(x);
    Str *values = NULL;
    uint32_t n = 0;
    TRY(json_body_elements(x, array, "params", PARAMS_MAX, &values, &n));
    SessionValue *params = ARENA_ARRAY(cx->arena, SessionValue, n);
    bool *is_array = ARENA_ARRAY(cx->arena, bool, n);
    if (params == NULL || is_array == NULL) {
        return ctx_nomem(cx, n * sizeof *params);
    }
    for (uint32_t i = 0; i < n; i++) {
        Str text = {0};
        TRY(text_of(cx, values[i], &text));
        params[i] = (SessionValue){.p = text.p, .len = (uint32_t)text.len};
        is_array[i] = values[i].p[0] == '[';
        q->is_array = is_array[i] ? is_array : q->is_array;
    }
    q->request.params = params;
    q->request.n_params = n;
    return ST_OK;
}

Status json_query_read(HttpExchange *x, Str object, bool is_strict, JsonQuery *out_query)
{
    Members m = {.query = {0}};
    JsonQuery q = {.is_array = NULL};
    if (json_first(object) != '{') {
        return malformed(x, "a statement must be a JSON object");
    }
    TRY(json_members(http_ctx(x), object, note_member, &m));
    if (is_strict && m.unknown.p != NULL) {
        const Status st =
            err_set(http_error(x), ST_INVALID_PARAMETER_VALUE, "invalid request body: unknown member %.*s",
                    (int)utf8_clip(m.unknown.p, m.unknown.len, 100), m.unknown.p);
        err_hint(http_error(x), "The members are \"query\" and \"params\".");
        return st;
    }
    if (m.query.p == NULL || m.query.p[0] != '"') {
        return malformed(x, "\"query\" must be a string");
    }
    TRY(text_of(http_ctx(x), m.query, &q.request.query));
    if (m.params.p != NULL && !str_eq(m.params, STR_LIT("null"))) {
        TRY(json_params_read(x, m.params, &q));
    }
    *out_query = q;
    return ST_OK;
}
