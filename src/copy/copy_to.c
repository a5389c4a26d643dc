/*
 * copy/copy_to.c: COPY TO: rows of a query as text, CSV or binary, one piece a row, as PostgreSQL sends them (psycopg 3 counts on it).
 */
#include "copy/copy_int.h"

/* ---- text ---- */

/* What a control character is called behind a backslash; '\0' = it has no name and stands as it is. */
static char escape_name(char c)
{
    switch (c) {
    case '\b': return 'b';
    case '\f': return 'f';
    case '\n': return 'n';
    case '\r': return 'r';
    case '\t': return 't';
    case '\v': return 'v';
    default: return '\0';
    }
}

static void put_text(StrBuf *out, const CopyOptions *o, Str text)
{
    size_t start = 0;
    for (size_t i = 0; i < text.len; i++) {
        char c = text.p[i];
        if (LIKELY((uint8_t)c >= 0x20 && c != '\\' && c != o->delimiter)) {
            continue;
        }
        char name = escape_name(c);
        if (name == '\0' && c != '\\' && c != o->delimiter) {
            continue;
        }
        strbuf_append(out, text.p + start, i - start);
        strbuf_putc(out, '\\');
        strbuf_putc(out, name != '\0' ? name : c);
        start = i + 1;
    }
    strbuf_append(out, text.p + start, text.len - start);
}

/* ---- CSV ---- */

static bool needs_quotes(const Copy *c, Str text)
{
    const CopyOptions *o = &c->o;
    if (str_eq(text, o->null) || (c->n_columns == 1 && str_eq(text, STR_LIT("\\.")))) {
        return true;
    }
    for (size_t i = 0; i < text.len; i++) {
        char b = text.p[i];
        if (b == o->delimiter || b == o->quote || b == '\n' || b == '\r') {
            return true;
        }
    }
    return false;
}

static void put_csv(const Copy *c, StrBuf *out, Str text, bool forced)
{
    if (!forced && !needs_quotes(c, text)) {
        strbuf_append(out, text.p, text.len);
        return;
    }
    strbuf_putc(out, c->o.quote);
    for (size_t i = 0; i < text.len; i++) {
        if (text.p[i] == c->o.quote || text.p[i] == c->o.escape) {
            strbuf_putc(out, c->o.escape);
        }
        strbuf_putc(out, text.p[i]);
    }
    strbuf_putc(out, c->o.quote);
}

/* ---- rows ---- */

static void put_field(Copy *c, Str text, bool forced)
{
    if (c->o.format == COPY_CSV) {
        put_csv(c, &c->to.out, text, forced);
    } else {
        put_text(&c->to.out, &c->o, text);
    }
}

static void put_header(Copy *c)
{
    for (uint32_t i = 0; i < c->n_columns; i++) {
        if (i > 0) {
            strbuf_putc(&c->to.out, c->o.delimiter);
        }
        put_field(c, str_from(c->columns[i].name), false);
    }
    strbuf_putc(&c->to.out, '\n');
}

enum { DIGITS_MAX = 20 };

/* Right-aligned in `out`; -2^63 has no positive twin, so the digits come from the unsigned value. */
static Str integer_text(int64_t v, char out[DIGITS_MAX])
{
    uint64_t u = v < 0 ? -(uint64_t)v : (uint64_t)v;
    char *p = out + DIGITS_MAX;
    do {
        *--p = (char)('0' + u % 10);
        u /= 10;
    } while (u != 0);
    if (v < 0) {
        *--p = '-';
    }
    return (Str){p, (size_t)(out + DIGITS_MAX - p)};
}

static Status put_value(Copy *c, const CopyColumn *col, const void *value)
{
    StrBuf *text = &c->to.value;
    switch (col->type.oid) {
    case OID_INT4:
    case OID_INT2:
    case OID_INT8: {
        char digits[DIGITS_MAX];
        int64_t v = col->type.oid == OID_INT4   ? *(const int32_t *)value
                    : col->type.oid == OID_INT8 ? *(const int64_t *)value
                                                : *(const int16_t *)value;
        put_field(c, integer_text(v, digits), col->flags & COPY_FORCE_QUOTE);
        return ST_OK;
    }
    case OID_TEXT:
    case OID_VARCHAR:
    case OID_BPCHAR: put_field(c, strview_str(value), col->flags & COPY_FORCE_QUOTE); return ST_OK;
    default: break;
    }
    FnCtx fx = {.cx = &c->s->cx, .arena = c->s->cx.arena, .facts = c->env.facts};
    ArenaMark mark = arena_mark(fx.arena);
    strbuf_reset(text);
    TRY(type_out(&fx, &col->type, value, text));
    arena_rewind(fx.arena, mark);
    put_field(c, strbuf_str(text), col->flags & COPY_FORCE_QUOTE);
    Status st = text->failed ? ctx_nomem(&c->s->cx, text->len) : ST_OK;
    strbuf_reset(text); /* frees it after a long value */
    return st;
}

static Status put_row(Copy *c, const Chunk *chunk, uint32_t row)
{
    if (c->o.format == COPY_BINARY) {
        return copy_binary_out(c, chunk, row);
    }
    for (uint32_t i = 0; i < c->n_columns; i++) {
        const Vector *v = &chunk->columns[i];
        if (i > 0) {
            strbuf_putc(&c->to.out, c->o.delimiter);
        }
        if (vec_is_null(v, row)) {
            strbuf_append(&c->to.out, c->o.null.p, c->o.null.len);
        } else {
            TRY(put_value(c, &c->columns[i], vec_at(v, row)));
        }
    }
    strbuf_putc(&c->to.out, '\n');
    return ST_OK;
}

/* ---- the query ---- */

static Status next_chunk(Copy *c)
{
    CopyTo *to = &c->to;
    Chunk *chunk = NULL;
    ExecAnswer answer;
    to->chunk = NULL;
    to->row = 0;
    while (to->chunk == NULL) {
        TRY(exec_next(c->exec, &chunk, &answer));
        if (answer == EXEC_DONE) {
            to->ended = true;
            return references_settle(c->s);
        }
        ASSERT(answer == EXEC_OUTPUT);
        to->chunk = chunk_rows(chunk) > 0 ? chunk : NULL;
    }
    return ST_OK;
}

Status copy_read(Copy *c, Str *out_data)
{
    CopyTo *to = &c->to;
    strbuf_reset(&to->out);
    *out_data = (Str){"", 0};
    if (to->ended) {
        return ST_OK;
    }
    if (!to->begun && c->o.format != COPY_BINARY) {
        to->begun = true;
        if (c->o.header != COPY_HEADER_NONE) {
            put_header(c);
            *out_data = strbuf_str(&to->out);
            return to->out.failed ? ctx_nomem(&c->s->cx, to->out.len) : ST_OK;
        }
    }
    if (to->chunk == NULL || to->row == chunk_rows(to->chunk)) {
        TRY(next_chunk(c));
    }
    if (!to->ended) {
        TRY(put_row(c, to->chunk, sel_row(to->chunk->sel, to->row++)));
        c->rows++;
    } else if (c->o.format == COPY_BINARY) {
        TRY(copy_binary_out(c, NULL, 0));
    }
    *out_data = strbuf_str(&to->out);
    return to->out.failed ? ctx_nomem(&c->s->cx, to->out.len) : ST_OK;
}

void copy_to_done(Copy *c)
{
    strbuf_done(&c->to.out);
    strbuf_done(&c->to.value);
}
