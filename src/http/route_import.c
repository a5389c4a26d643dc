/*
 * http/route_import.c: POST /import: `rustdb import` for a file in the body, with the rights of the request's role.
 *
 * The importer reads a file several times, so the body first goes to a temporary file of the session. The survey
 * is a statement without a snapshot; CREATE TABLE and COPY are then one transaction. The importer has the session's Ctx.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/guard.h"
#include "base/try.h"
#include "http/http_int.h"
#include "http/request_ids.h"
#include "http/routes.h"
#include "http/sql_run.h"
#include "import/import.h"
#include "session/services.h"
#include "session/statement/work.h"
#include "settings/compatibility.h"
#include "types/json/json.h"

enum { SAMPLE_ROWS = 20, SAMPLE_VALUE_BYTES = 200 };

typedef struct ImportState {
    const char *name, *table_name, *dry_run, *database; /* parameters, beside `words` */
    ImportWords words;
    ImportOptions options;
    bool has_options;
    Session *session;
    TempFile *file;
    ImportSource source;
    ImportTable table;
    Import *import;
    StrBuf sql;
    SqlRun run;
} ImportState;

/* ---- parameters ---- */

#define AT(field) offsetof(ImportState, field)

/* Those beside the importer's own. They have the names of the command's options. */
static const struct {
    const char *name;
    ImportWordKind kind;
    size_t offset;
} PARAMETERS[] = {
    {"database", IMPORT_WORD_TEXT, AT(database)},
    {"name", IMPORT_WORD_TEXT, AT(name)},
    {"table", IMPORT_WORD_TEXT, AT(table_name)},
    {"dry-run", IMPORT_WORD_SWITCH, AT(dry_run)},
};

/* `capacity` is the number of all parameters. */
static Status add_to_list(Ctx *cx, ImportList *list, size_t capacity, const char *value)
{
    const char **v = list->n > 0 ? (const char **)list->v : ARENA_ARRAY(cx->arena, const char *, capacity);
    if (v == NULL) {
        return ctx_nomem(cx, capacity * sizeof *v);
    }
    v[list->n++] = value;
    list->v = v;
    return ST_OK;
}

static Status take_parameter(HttpExchange *x, Str name, Str value, size_t n_parameters)
{
    ImportState *s = http_state(x);
    ImportWordKind kind = IMPORT_WORD_TEXT;
    void *field = import_find_word(&s->words, name, &kind);
    for (size_t i = 0; i < ARRAY_LEN(PARAMETERS); i++) {
        if (str_eq(name, str_from(PARAMETERS[i].name))) {
            field = (char *)s + PARAMETERS[i].offset;
            kind = PARAMETERS[i].kind;
        }
    }
    if (field == NULL) {
        return err_set(http_error(x), ST_INVALID_PARAMETER_VALUE, "/import has no parameter \"%s\"", name.p);
    }
    if (kind == IMPORT_WORD_LIST) {
        return add_to_list(http_ctx(x), field, n_parameters, value.p);
    }
    const char **text = field;
    if (*text != NULL) {
        return err_set(http_error(x), ST_INVALID_PARAMETER_VALUE, "the parameter \"%s\" is given twice", name.p);
    }
    if (kind == IMPORT_WORD_SWITCH && value.len > 0 && !str_eq(value, STR_LIT("true"))) {
        return err_set(http_error(x), ST_INVALID_PARAMETER_VALUE, "the parameter \"%s\" takes no value but \"true\"",
                       name.p);
    }
    *text = value.p;
    return ST_OK;
}

static Status read_parameters(HttpExchange *x, ImportState *s)
{
    Str query = http_header(x, ":path"), pair, name, value;
    size_t n_parameters = 0;
    (void)list_next(&query, '?', &pair);
    for (Str rest = query; list_next(&rest, '&', &pair);) {
        n_parameters++;
    }
    while (list_next(&query, '&', &pair)) {
        if (pair.len > 0 && list_next(&pair, '=', &name)) {
            TRY(http_unescape(x, name, true, &name));
            TRY(http_unescape(x, pair, true, &value));
            TRY(take_parameter(x, name, value, n_parameters));
        }
    }
    TRY(import_options_read(&s->words, http_error(x), &s->options));
    s->source.name = s->name != NULL ? s->name : "";
    TRY(import_table_name(http_ctx(x), s->table_name, s->source.name, &s->table));
    s->has_options = true;
    return ST_OK;
}

/* ---- the file ---- */

static Status read_file(void *arg, uint64_t offset, char *out, size_t bytes, Error *err)
{
    const ImportState *s = http_state(arg);
    return temp_read(s->file, out, bytes, offset, err);
}

static Status receive_file(HttpExchange *x, ImportState *s)
{
    Str data = {0};
    TRY(s->file == NULL ? session_temp_create(s->session, http_error(x), &s->file) : ST_OK);
    do {
        TRY(http_body_next(x, &data));
        TRY(data.len > 0 ? temp_write(s->file, data.p, data.len, s->source.bytes, http_error(x)) : ST_OK);
        s->source.bytes += data.len;
    } while (data.len > 0);
    s->source.arg = x;
    s->source.read = read_file;
    return ST_OK;
}

/* ---- statements ---- */

/* Runs s->sql. Nothing is sent meanwhile, so it never waits for the client. */
static Status run_sql(HttpExchange *x, ImportState *s, SqlRequest request)
{
    if (s->sql.failed) {
        return ctx_nomem(http_ctx(x), s->sql.len);
    }
    request.query = strbuf_str(&s->sql);
    sql_run_begin(&s->run, x, s->session, &request);
    const Status st = sql_run_advance(&s->run);
    ASSERT(st != ST_WOULD_BLOCK);
    sql_run_done(&s->run);
    strbuf_reset(&s->sql);
    return st;
}

static Status keep_column(RowWriter *w, const Chunk *chunk, uint32_t row)
{
    ImportState *s = http_state(w->x);
    char name[IMPORT_NAME_BYTES_MAX];
    Str text = {0}, type = {0};
    Ctx cx;
    ctx_init(&cx, w->fx.cx->err, http_ctx(w->x)->budget, http_ctx(w->x)->arena);
    TRY(row_text(w, chunk, row, 0, &text));
    if (text.p != NULL) {
        ASSERT(text.len <= sizeof name);
        text.p = memcpy(name, text.p, text.len); /* the next call overwrites it */
    }
    TRY(row_text(w, chunk, row, 1, &type));
    return import_table_add(&cx, &s->table, text, type);
}

static Status look_up_table(HttpExchange *x, ImportState *s)
{
    static const RowFormat columns = {.row = keep_column};
    import_put_lookup(&s->table, &s->sql);
    return run_sql(x, s, (SqlRequest){.format = &columns});
}

/* Empty after the last rows. */
static Status next_rows(const ImportState *s, Str *out_data)
{
    *out_data = (Str){0};
    const Status st = import_next(s->import, out_data);
    return st == ST_END ? ST_OK : st;
}

static Status feed_copy(HttpExchange *x, Str *out_data)
{
    const ImportState *s = http_state(x);
    if (GUARDED(session_ctx(s->session), next_rows(s, out_data)) == ST_OK) {
        return ST_OK;
    }
    err_copy(http_error(x), session_error(s->session));
    session_fail(s->session, http_error(x));
    return http_batch_failed(x, s->session);
}

static Status run_work(HttpExchange *x, Status (*run)(void *exchange, Ctx *cx), Str audited)
{
    const ImportState *s = http_state(x);
    char text[IMPORT_NAME_BYTES_MAX + sizeof "POST /import?table=&dry-run"];
    (void)snprintf(text, sizeof text, "POST /import?table=%s%s", s->table.name, s->dry_run != NULL ? "&dry-run" : "");
    const SessionWork work = {str_from(text), audited, run, x};
    return session_run_work(s->session, &work) == ST_OK ? ST_OK : http_batch_failed(x, s->session);
}

/* Reads the file again, up to the row that COPY has refused. */
static Status locate_error(void *exchange, Ctx *cx)
{
    const ImportState *s = http_state(exchange);
    Error located;
    import_locate_error(s->import, http_error(exchange), &located);
    err_copy(http_error(exchange), &located);
    return cx->err->status;
}

static Status load(HttpExchange *x, ImportState *s)
{
    if (!s->table.exists) {
        import_put_create(s->import, &s->sql);
        strbuf_puts(&s->sql, "; ");
    }
    import_put_copy(s->import, &s->sql);
    const Status st = run_sql(x, s, (SqlRequest){.flags = SQL_NOTICES | SQL_COPIES_IN, .copy_source = feed_copy});
    if (st == ST_OK || session_ends_with(st)) {
        return st;
    }
    TRY(run_work(x, locate_error, (Str){0}));
    return st;
}

/* ---- the answer ---- */

static void put_member(const char *before, const char *text, StrBuf *out)
{
    strbuf_puts(out, before);
    if (text != NULL) {
        json_put_string(str_from(text), out);
    } else {
        strbuf_puts(out, "null");
    }
}

/* Leaves the object open. */
static void put_report(const ImportState *s, StrBuf *out)
{
    const ImportReport *r = import_report(s->import);
    put_member("{\"schema\":", s->table.schema, out);
    put_member(",\"table\":", s->table.name, out);
    strbuf_printf(out, ",\"existed\":%s,\"rows\":%" PRIu64 ",\"findings\":[", s->table.exists ? "true" : "false",
                  r->rows);
    for (uint32_t i = 0; i < r->n_findings; i++) {
        put_member(i > 0 ? ",{\"topic\":" : "{\"topic\":", r->findings[i].topic, out);
        put_member(",\"text\":", r->findings[i].text, out);
        strbuf_putc(out, '}');
    }
    strbuf_puts(out, "],\"columns\":[");
    for (uint32_t i = 0; i < r->n_columns; i++) {
        put_member(i > 0 ? ",{\"name\":" : "{\"name\":", r->columns[i].name, out);
        put_member(",\"type\":", r->columns[i].type, out);
        put_member(",\"remark\":", r->columns[i].remark, out);
        strbuf_putc(out, '}');
    }
    strbuf_putc(out, ']');
}

/* A value in COPY's text format, with the escapes that import_next writes. */
static void put_sample_value(Str field, StrBuf *out)
{
    char text[SAMPLE_VALUE_BYTES];
    size_t len = 0;
    if (str_eq(field, STR_LIT("\\N"))) {
        strbuf_puts(out, "null");
        return;
    }
    for (size_t i = 0; i < field.len && len < sizeof text; i++) {
        const bool is_escaped = field.p[i] == '\\';
        const char c = field.p[i += is_escaped];
        text[len++] = (char)(!is_escaped ? c : c == 'n' ? '\n' : c == 'r' ? '\r' : c == 't' ? '\t' : c);
    }
    json_put_string((Str){text, utf8_complete(text, len)}, out);
}

static void put_sample_rows(Str data, unsigned *io_rows, StrBuf *out)
{
    for (size_t at = 0, begin = 0; at < data.len && *io_rows < SAMPLE_ROWS; at++) {
        if (data.p[at] == '\t' || data.p[at] == '\n') {
            const bool begins_row = begin == 0 || data.p[begin - 1] == '\n';
            strbuf_puts(out, !begins_row ? "," : *io_rows > 0 ? ",[" : "[");
            put_sample_value((Str){data.p + begin, at - begin}, out);
            strbuf_append(out, "]", data.p[at] == '\n');
            *io_rows += data.p[at] == '\n';
            begin = at + 1;
        }
    }
}

/* Converts all rows, since a value may not fit its column. */
static Status put_sample(const ImportState *s, StrBuf *out)
{
    unsigned rows = 0;
    Str data = {0};
    strbuf_puts(out, ",\"sample\":[");
    do {
        TRY(next_rows(s, &data));
        put_sample_rows(data, &rows, out);
    } while (data.len > 0);
    strbuf_putc(out, ']');
    return ST_OK;
}

/* ---- the route ---- */

/* The answer is written before the load, because nothing may fail after the commit. An error replaces it. */
static Status survey(void *exchange, Ctx *cx)
{
    ImportState *s = http_state(exchange);
    StrBuf *out = http_out(exchange);
    TRY(import_open(cx, &s->source, &s->options, &s->table, &s->import));
    http_set_type(exchange, "application/json");
    put_report(s, out);
    TRY(s->dry_run != NULL ? put_sample(s, out) : ST_OK);
    strbuf_puts(out, "}\n");
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

static Status import_file(HttpExchange *x, ImportState *s)
{
    TRY(look_up_table(x, s));
    s->options.ignores_layout = !setting_has_behavior(s->session->settings, BEHAVIOR_sheet_layout);
    s->options.loads_numbered_line = !setting_has_behavior(s->session->settings, BEHAVIOR_numbered_headings);
    s->options.ignores_pandas_index = !setting_has_behavior(s->session->settings, BEHAVIOR_pandas_index);
    TRY(run_work(x, survey, str_from(s->table.name)));
    return s->dry_run != NULL ? ST_OK : load(x, s);
}

static Status step(HttpExchange *x)
{
    ImportState *s = http_state(x);
    TRY(http_login(x));
    if (!s->has_options) {
        TRY(read_parameters(x, s));
        TRY(http_claim_request_id(x));
    }
    TRY(http_session(x, &s->session));
    TRY(receive_file(x, s));
    strbuf_init(&s->sql, http_ctx(x)->budget);
    const Status st = import_file(x, s);
    import_free(s->import);
    strbuf_done(&s->sql);
    return st;
}

static void close_import(HttpExchange *x)
{
    const ImportState *s = http_state(x);
    if (s->file != NULL) {
        temp_free(s->file);
    }
}

const HttpRoute ROUTE_IMPORT = {
    .method = "POST", .path = "/import", .state_bytes = sizeof(ImportState), .step = step, .close = close_import};
