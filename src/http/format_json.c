/*
 * http/format_json.c: a result as one JSON document, or as NDJSON with an object on each line. Values are as
 * json_put_exact writes them.
 */
#include "base/text/distinct_names.h"
#include "base/try.h"
#include "http/row_format.h"
#include "session/reuse.h"
#include "types/json/json.h"
#include "types/json/json_exact.h"

static Status put_value(RowWriter *w, const Chunk *chunk, uint32_t row, uint32_t column)
{
    const Vector *v = &chunk->columns[column];
    const ValueType *type = &w->columns->v[column].type;
    if (vec_is_null(v, row)) {
        strbuf_puts(w->out, "null");
        return ST_OK;
    }
    switch (type->oid) {
    case OID_INT2:
    case OID_INT4:
    case OID_INT8: return type_out(&w->fx, type, vec_at(v, row), w->out);
    case OID_TEXT:
    case OID_VARCHAR: json_put_string(strview_str(vec_at(v, row)), w->out); return ST_OK;
    default: return json_put_exact(&w->fx, type, vec_at(v, row), w->out);
    }
}

static void put_error(RowWriter *w)
{
    strbuf_puts(w->out, "\"error\":");
    http_put_problem(http_error(w->x), http_error_status(w->x), w->out);
    strbuf_puts(w->out, "}\n");
}

/* ---- JSON ---- */

static Status json_begin(RowWriter *w)
{
    strbuf_puts(w->out, "{\"columns\":[");
    for (uint32_t i = 0; i < w->columns->n; i++) {
        strbuf_reset(w->text);
        TRY(session_type_name(w->session, &w->columns->v[i].type, w->text));
        strbuf_puts(w->out, i == 0 ? "{\"name\":" : ",{\"name\":");
        json_put_string(str_from(row_column_name(w, i)), w->out);
        strbuf_puts(w->out, ",\"type\":");
        json_put_string(strbuf_str(w->text), w->out);
        strbuf_putc(w->out, '}');
        TRY(w->text->failed ? ctx_nomem(w->fx.cx, w->text->len) : ST_OK);
    }
    strbuf_puts(w->out, "],\"rows\":[");
    return ST_OK;
}

static Status json_row(RowWriter *w, const Chunk *chunk, uint32_t row)
{
    strbuf_puts(w->out, w->rows == 0 ? "[" : ",[");
    for (uint32_t i = 0; i < w->columns->n; i++) {
        strbuf_append(w->out, ",", i > 0);
        TRY(put_value(w, chunk, row, i));
    }
    strbuf_putc(w->out, ']');
    return ST_OK;
}

static void json_end(RowWriter *w, const char *tag)
{
    strbuf_puts(w->out, "],\"tag\":");
    json_put_string(str_from(tag), w->out);
    strbuf_puts(w->out, "}\n");
}

static void json_fail(RowWriter *w)
{
    strbuf_puts(w->out, "],");
    put_error(w);
}

const RowFormat FORMAT_JSON = {
    .content_type = "application/json", .begin = json_begin, .row = json_row, .end = json_end, .fail = json_fail};

/* ---- NDJSON ---- */

typedef struct Ndjson {
    Str *names;
} Ndjson;

static Status ndjson_begin(RowWriter *w)
{
    Ctx *cx = http_ctx(w->x);
    const uint32_t n = w->columns->n;
    Str *names = ARENA_ARRAY(cx->arena, Str, n + 1);
    for (uint32_t i = 0; names != NULL && i < n; i++) {
        names[i] = str_from(row_column_name(w, i));
    }
    ((Ndjson *)w->state)->names = names;
    return names != NULL && names_make_distinct(names, n, cx->arena, cx->budget)
               ? ST_OK
               : ctx_nomem(w->fx.cx, n * sizeof *names);
}

static Status ndjson_row(RowWriter *w, const Chunk *chunk, uint32_t row)
{
    const Str *names = ((const Ndjson *)w->state)->names;
    const size_t from = w->out->len;
    strbuf_putc(w->out, '{');
    for (uint32_t i = 0; i < w->columns->n; i++) {
        strbuf_append(w->out, ",", i > 0);
        json_put_string(names[i], w->out);
        strbuf_putc(w->out, ':');
        TRY(put_value(w, chunk, row, i));
    }
    /* A value of type json keeps its white space, which may hold line ends. */
    for (char *p = w->out->p + from; (p = strpbrk(p, "\n\r")) != NULL;) {
        *p = ' ';
    }
    strbuf_puts(w->out, "}\n");
    return ST_OK;
}

static void ndjson_fail(RowWriter *w)
{
    strbuf_putc(w->out, '{');
    put_error(w);
}

const RowFormat FORMAT_NDJSON = {.content_type = "application/x-ndjson",
                                 .state_bytes = sizeof(Ndjson),
                                 .begin = ndjson_begin,
                                 .row = ndjson_row,
                                 .fail = ndjson_fail};
