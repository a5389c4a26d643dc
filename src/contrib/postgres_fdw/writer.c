/*
 * contrib/postgres_fdw/writer.c: changes rows one by one, with many statements in each round trip.
 *
 * batch_size says how many rows one INSERT has, which the server's statement triggers can see. However small it is,
 * the statements of a batch of the executor share their requests.
 */
#include "base/minmax.h"
#include "contrib/postgres_fdw/link.h"

enum { REQUEST_BYTES = 512 * 1024, PARAMETERS_MAX = UINT16_MAX, SCRATCH_BYTES = 8192 };

struct ForeignWriter {
    Session *session;
    const ForeignChange *change;
    const CatRelation *rel;
    SessionFacts facts;
    Link *link;        /* NULL until the first row */
    Arena arena;       /* as long as the writer */
    Arena scratch;     /* of one request */
    int16_t *sent;     /* the attributes that are parameters */
    int16_t *returned; /* those of RETURNING */
    int16_t *stored;   /* all */
    uint32_t n_sent, n_returned, n_stored;
    uint32_t batch_rows; /* of one statement */
    Str *texts;          /* of a row that comes back */
    StrBuf table, text;
    StrBuf whole_sql, rest_sql; /* for batch_rows, and for fewer */
    uint32_t rest_rows;         /* of rest_sql, if that is an INSERT */
    LinkKept whole, rest;
};

/* One request: some rows of a ForeignRows. */
typedef struct Portion {
    ForeignWriter *w;
    const uint16_t *sel;
    uint32_t n;
    Str *values; /* row by row */
    Chunk *returned;
    const int16_t *attributes; /* of a row that comes back */
    uint32_t n_attributes;
    uint32_t n_answered; /* statements */
    bool has_row;        /* the present one has returned a row */
    uint16_t *done;
    uint32_t n_done;
} Portion;

static uint32_t values_of_row(const ForeignWriter *w)
{
    return w->n_sent + (w->change->kind != LOGICAL_INSERT ? 2 : 0);
}

/* ---- statements ---- */

static void put_columns(const ForeignWriter *w, const int16_t *attributes, uint32_t n, StrBuf *out)
{
    strbuf_puts(out, n == 0 ? "NULL" : "");
    for (uint32_t i = 0; i < n; i++) {
        strbuf_puts(out, i > 0 ? ", " : "");
        pgfdw_put_column(w->change->relation, attributes[i], out);
    }
}

/* Appends the columns that are set, their values, or both as assignments. Parameters are numbered from *io_number. */
static void put_set(const ForeignWriter *w, bool has_names, uint32_t *io_number, StrBuf *out)
{
    const char *separator = "";
    for (const CatColumn *c = w->rel->columns; c < w->rel->columns + w->rel->n_columns; c++) {
        if (!w->change->is_set[c->attnum - 1] || c->dropped) {
            continue;
        }
        strbuf_puts(out, separator);
        separator = ", ";
        if (has_names) {
            pgfdw_put_column(w->change->relation, c->attnum, out);
            strbuf_puts(out, io_number != NULL ? " = " : "");
        }
        if (io_number != NULL && c->generated != '\0') {
            strbuf_puts(out, "DEFAULT");
        } else if (io_number != NULL) {
            strbuf_printf(out, "$%u", ++*io_number);
        }
    }
}

static void put_insert(const ForeignWriter *w, uint32_t n_rows, StrBuf *out)
{
    uint32_t number = 0;
    strbuf_printf(out, "INSERT INTO %s", w->table.p);
    if (w->n_stored == 0) {
        strbuf_puts(out, " DEFAULT VALUES");
    } else {
        strbuf_putc(out, '(');
        put_set(w, true, NULL, out);
        strbuf_putc(out, ')');
    }
    for (uint32_t i = 0; i < n_rows && w->n_stored > 0; i++) {
        strbuf_puts(out, i == 0 ? " VALUES (" : ", (");
        put_set(w, false, &number, out);
        strbuf_putc(out, ')');
    }
    strbuf_puts(out, w->change->ignores_conflicts ? " ON CONFLICT DO NOTHING" : "");
}

static void put_address(uint32_t n_before, StrBuf *out)
{
    strbuf_printf(out, " WHERE ctid = $%u AND tableoid = $%u", n_before + 1, n_before + 2);
}

static Status put_statement(const ForeignWriter *w, uint32_t n_rows, StrBuf *out)
{
    uint32_t number = 0;
    strbuf_reset(out);
    if (w->change->kind == LOGICAL_INSERT) {
        put_insert(w, n_rows, out);
    } else {
        strbuf_printf(out, w->change->kind == LOGICAL_UPDATE ? "UPDATE %s SET " : "DELETE FROM %s", w->table.p);
        put_set(w, true, &number, out);
        put_address(number, out);
    }
    if (w->change->is_returned != NULL) {
        strbuf_puts(out, " RETURNING ");
        put_columns(w, w->returned, w->n_returned, out);
    }
    return out->failed ? ctx_nomem(&w->session->cx, out->len) : ST_OK;
}

/* ---- opening ---- */

static Status list_attributes(ForeignWriter *w)
{
    const bool *is_returned = w->change->is_returned;
    const uint32_t n = w->rel->n_columns + 2u;
    w->sent = ARENA_ARRAY(&w->arena, int16_t, n);
    w->returned = ARENA_ARRAY(&w->arena, int16_t, n);
    w->stored = ARENA_ARRAY(&w->arena, int16_t, n);
    w->texts = ARENA_ARRAY(&w->arena, Str, n);
    if (w->sent == NULL || w->returned == NULL || w->stored == NULL || w->texts == NULL) {
        return ctx_nomem(&w->session->cx, n * sizeof *w->texts);
    }
    for (const CatColumn *c = w->rel->columns; c < w->rel->columns + w->rel->n_columns; c++) {
        w->sent[w->n_sent] = w->returned[w->n_returned] = w->stored[w->n_stored] = c->attnum;
        w->n_sent += !c->dropped && w->change->is_set[c->attnum - 1] && c->generated == '\0';
        w->n_returned += !c->dropped && is_returned != NULL && is_returned[c->attnum - 1];
        w->n_stored += !c->dropped;
    }
    w->returned[w->n_returned] = ATTRIBUTE_CTID;
    w->n_returned += is_returned != NULL && is_returned[w->rel->n_columns];
    return ST_OK;
}

Status pgfdw_open_writer(Ctx *cx, const ForeignChange *change, ForeignWriter **out_writer)
{
    Session *s = cx->session;
    ForeignWriter *w = mem_alloc0(&s->budget, sizeof *w);
    if (w == NULL) {
        return ctx_nomem(cx, sizeof *w);
    }
    *w = (ForeignWriter){.session = s,
                         .change = change,
                         .rel = change->relation->rel,
                         .facts = pgfdw_transfer_facts(s),
                         .batch_rows = 1,
                         .whole.slot = LINK_WHOLE_BATCH};
    *out_writer = w;
    arena_init(&w->arena, &s->budget, SCRATCH_BYTES / 8);
    arena_init(&w->scratch, &s->budget, SCRATCH_BYTES);
    StrBuf *texts[] = {&w->table, &w->text, &w->whole_sql, &w->rest_sql};
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        strbuf_init(texts[i], &s->budget);
    }
    TRY(list_attributes(w));
    if (change->kind == LOGICAL_INSERT && change->is_returned == NULL && w->n_sent > 0) {
        const double given = pgfdw_number(pgfdw_option(change->relation, "batch_size"), 1);
        w->batch_rows = MAX(1U, MIN((uint32_t)MIN(given, (double)VECTOR_SIZE), PARAMETERS_MAX / w->n_sent));
    }
    TRY(pgfdw_put_table(cx, change->relation, &w->table));
    return w->table.failed ? ctx_nomem(cx, w->table.len) : put_statement(w, w->batch_rows, &w->whole_sql);
}

void pgfdw_close_writer(ForeignWriter *w)
{
    link_release(w->link);
    strbuf_done(&w->table);
    strbuf_done(&w->text);
    strbuf_done(&w->whole_sql);
    strbuf_done(&w->rest_sql);
    arena_done(&w->scratch);
    arena_done(&w->arena);
    mem_free(&w->session->budget, w, sizeof *w);
}

/* ---- values ---- */

static Status text_of(ForeignWriter *w, const ValueType *type, const void *value, Str *out_text)
{
    FnCtx fx = {.cx = &w->session->cx, .arena = &w->scratch, .facts = &w->facts};
    strbuf_reset(&w->text);
    TRY(type_out(&fx, type, value, &w->text));
    *out_text = (Str){w->text.failed ? NULL : arena_strndup(&w->scratch, w->text.p, w->text.len), w->text.len};
    return out_text->p != NULL ? ST_OK : ctx_nomem(fx.cx, w->text.len);
}

static Status texts_of_address(ForeignWriter *w, ForeignAddress address, Str *out_values)
{
    const ValueType tid = value_type_of(OID_TID), oid = value_type_of(OID_OID);
    TRY(text_of(w, &tid, &address.ctid, &out_values[0]));
    return text_of(w, &oid, &address.table, &out_values[1]);
}

static Status texts_of_row(ForeignWriter *w, const ForeignRows *rows, uint16_t row, Str *out_values)
{
    for (uint32_t i = 0; i < w->n_sent; i++) {
        const Vector *v = &rows->values->columns[w->sent[i] - 1];
        out_values[i] = (Str){NULL, 0};
        if (!vec_is_null(v, row)) {
            TRY(text_of(w, &w->rel->columns[w->sent[i] - 1].value_type, vec_at(v, row), &out_values[i]));
        }
    }
    return w->change->kind != LOGICAL_INSERT ? texts_of_address(w, rows->addresses[row], out_values + w->n_sent)
                                             : ST_OK;
}

static Status take_row(Portion *p, Str body, uint16_t row)
{
    ForeignWriter *w = p->w;
    FnCtx fx = {.cx = &w->session->cx, .arena = &w->scratch, .facts = &w->facts};
    const ValueType tid = value_type_of(OID_TID);
    TRY(remote_split_row(body, MAX(p->n_attributes, 1U), fx.cx->err, w->texts));
    for (uint32_t i = 0; i < p->returned->ncolumns; i++) {
        vec_set_null(&p->returned->columns[i], row);
    }
    for (uint32_t i = 0; i < p->n_attributes; i++) {
        const int16_t attribute = p->attributes[i];
        Vector *v = &p->returned->columns[attribute > 0 ? (uint32_t)attribute - 1 : w->rel->n_columns];
        vec_set_not_null(v, row);
        const Status st =
            pgfdw_value_in(&fx, attribute > 0 ? &w->rel->columns[attribute - 1].value_type : &tid, w->texts[i], row, v);
        if (st != ST_OK) {
            pgfdw_name_column(fx.cx->err, w->change->relation, attribute);
            return st;
        }
    }
    p->done[p->n_done++] = row;
    return ST_OK;
}

/* ---- requests ---- */

static Status take_answer(void *arg, ClientMessage m)
{
    Portion *p = arg;
    if (m.type == 'C') {
        p->n_answered++;
        p->has_row = false;
        p->n_done += p->returned == NULL ? (uint32_t)link_rows_of_tag(m.body) : 0;
    }
    if (m.type != 'D' || p->returned == NULL || p->has_row || p->n_answered >= p->n) {
        return ST_OK;
    }
    p->has_row = true;
    return take_row(p, m.body, p->sel[p->n_answered]);
}

static void write_changes(void *arg, Link *link)
{
    const Portion *p = arg;
    ForeignWriter *w = p->w;
    for (uint32_t first = 0; first < p->n; first += w->batch_rows) {
        const uint32_t n_rows = MIN(w->batch_rows, p->n - first);
        if (n_rows < w->batch_rows) {
            link_put_kept_parse(link, strbuf_str(&w->rest_sql), &w->rest);
        } else if (w->batch_rows > 1) {
            link_put_kept_parse(link, strbuf_str(&w->whole_sql), &w->whole);
        } else if (first == 0) {
            link_put_parse(link, strbuf_str(&w->whole_sql), NULL, 0);
        }
        link_put_bind(link, "", (LinkValues){p->values + (size_t)first * values_of_row(w), n_rows * values_of_row(w)});
        link_put_execute(link, "", 0);
    }
}

static Status run(ForeignWriter *w, const StrBuf *sql, void (*write)(void *arg, Link *link), Portion *p)
{
    if (w->link == NULL) {
        TRY(link_acquire(w->session, w->change->relation, &w->link));
    }
    return link_run(w->link, &(LinkRequest){w->change->relation, sql->p, p, write, take_answer});
}

/* Takes as many of the rows from `first` on as make a request. */
static Status fill_portion(ForeignWriter *w, const ForeignRows *rows, uint32_t first, Portion *io)
{
    const uint32_t width = values_of_row(w);
    const uint32_t fitting =
        MAX(1U, REQUEST_BYTES / (uint32_t)sizeof(Str) / (width + 1) / w->batch_rows) * w->batch_rows;
    const uint32_t most = MIN(rows->n - first, fitting);
    arena_reset(&w->scratch);
    io->sel = rows->sel + first;
    io->values = arena_alloc(&w->scratch, ((size_t)most * width + 1) * sizeof(Str));
    if (io->values == NULL) {
        return ctx_nomem(&w->session->cx, (size_t)most * width * sizeof(Str));
    }
    io->n = io->n_answered = 0;
    for (size_t bytes = 0; io->n < most && bytes < REQUEST_BYTES; io->n++) {
        Str *values = io->values + (size_t)io->n * width;
        TRY(texts_of_row(w, rows, io->sel[io->n], values));
        for (uint32_t i = 0; i < width; i++) {
            bytes += values[i].len;
        }
    }
    const uint32_t rest_rows = io->n % w->batch_rows;
    if (rest_rows == 0 || rest_rows == w->rest_rows) {
        return ST_OK;
    }
    w->rest_rows = rest_rows;
    w->rest = (LinkKept){.slot = LINK_REST};
    return put_statement(w, rest_rows, &w->rest_sql);
}

Status pgfdw_write(ForeignWriter *w, const ForeignRows *rows, uint16_t *out_done, uint32_t *out_n)
{
    Portion p = {
        .w = w, .returned = rows->returned, .attributes = w->returned, .n_attributes = w->n_returned, .done = out_done};
    for (uint32_t first = 0; first < rows->n; first += p.n) {
        TRY(fill_portion(w, rows, first, &p));
        TRY(run(w, p.n < w->batch_rows ? &w->rest_sql : &w->whole_sql, write_changes, &p));
    }
    *out_n = p.n_done;
    return ST_OK;
}

static void write_fetch(void *arg, Link *link)
{
    const Portion *p = arg;
    link_put_parse(link, strbuf_str(&p->w->rest_sql), NULL, 0);
    link_put_bind(link, "", (LinkValues){p->values, 2});
    link_put_execute(link, "", 0);
}

Status pgfdw_fetch(ForeignWriter *w, ForeignAddress address, uint16_t number, Chunk *io_row, bool *out_found)
{
    Str values[2];
    uint16_t done = 0;
    Portion p = {.w = w,
                 .sel = &number,
                 .n = 1,
                 .values = values,
                 .returned = io_row,
                 .attributes = w->stored,
                 .n_attributes = w->n_stored,
                 .done = &done};
    StrBuf *sql = &w->rest_sql;
    w->rest_rows = 0;
    arena_reset(&w->scratch);
    TRY(texts_of_address(w, address, values));
    strbuf_reset(sql);
    strbuf_puts(sql, "SELECT ");
    put_columns(w, w->stored, w->n_stored, sql);
    strbuf_printf(sql, " FROM %s", w->table.p);
    put_address(0, sql);
    if (sql->failed) {
        return ctx_nomem(&w->session->cx, sql->len);
    }
    TRY(run(w, sql, write_fetch, &p));
    *out_found = p.n_done > 0;
    return ST_OK;
}
