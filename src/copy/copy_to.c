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

static bool is_special_value(const Copy *c, Str text)
{
    return str_eq(text, c->o.null) || (c->n_columns == 1 && str_eq(text, STR_LIT("\\.")));
}

static bool has_special_byte(const CopyOptions *o, Str text)
{
    for (size_t i = 0; i < text.len; i++) {
        char b = text.p[i];
        if (b == o->delimiter || b == o->quote || b == '\n' || b == '\r') {
            return true;
        }
    }
    return false;
}

static void put_within_quotes(StrBuf *out, const CopyOptions *o, Str text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.p[i] == o->quote || text.p[i] == o->escape) {
            strbuf_putc(out, o->escape);
        }
        strbuf_putc(out, text.p[i]);
    }
}

static void put_csv(const Copy *c, StrBuf *out, Str text, bool forced)
{
    if (!forced && !is_special_value(c, text) && !has_special_byte(&c->o, text)) {
        strbuf_append(out, text.p, text.len);
        return;
    }
    strbuf_putc(out, c->o.quote);
    put_within_quotes(out, &c->o, text);
    strbuf_putc(out, c->o.quote);
}

/* ---- other encodings ----
 *
 * A field is converted first and escaped then, because SJIS writes the yen sign as a backslash. The second byte of a
 * character in SJIS, GBK and BIG5 can be a backslash or a delimiter too, but that one must not be escaped.
 */

/* Takes a run of ASCII characters off a converted text, and the character that follows the run, if any. */
static Str next_ascii_run(Encoding encoding, Str *io_text, Str *out_following)
{
    Str run = {io_text->p, ascii_prefix(*io_text)};
    Str rest = {run.p + run.len, io_text->len - run.len};
    *out_following = (Str){rest.p, rest.len > 0 ? encoding_char_bytes(encoding, rest) : 0};
    *io_text = (Str){rest.p + out_following->len, rest.len - out_following->len};
    return run;
}

static bool converted_needs_quotes(const Copy *c, Str text)
{
    bool needs = is_special_value(c, text);
    for (Str unused; !needs && text.len > 0;) {
        needs = has_special_byte(&c->o, next_ascii_run(c->o.encoding, &text, &unused));
    }
    return needs;
}

typedef void Escaper(StrBuf *out, const CopyOptions *o, Str text);

static void escape_converted(Copy *c, Escaper *escape, Str text)
{
    for (Str following; text.len > 0;) {
        escape(&c->to.out, &c->o, next_ascii_run(c->o.encoding, &text, &following));
        strbuf_append(&c->to.out, following.p, following.len);
    }
}

static Status convert_field(Copy *c, Str *io_text)
{
    strbuf_reset(&c->to.converted);
    TRY(converter_from_utf8(&c->converter, &c->s->cx, *io_text, &c->to.converted));
    *io_text = strbuf_str(&c->to.converted);
    return ST_OK;
}

static Status put_converted(Copy *c, Str text, bool forced)
{
    TRY(convert_field(c, &text));
    if (c->o.format == COPY_TEXT) {
        escape_converted(c, put_text, text);
    } else if (forced || converted_needs_quotes(c, text)) {
        strbuf_putc(&c->to.out, c->o.quote);
        escape_converted(c, put_within_quotes, text);
        strbuf_putc(&c->to.out, c->o.quote);
    } else {
        strbuf_append(&c->to.out, text.p, text.len);
    }
    return ST_OK;
}

/* ---- rows ---- */

static Status put_field(Copy *c, Str text, bool forced)
{
    if (UNLIKELY(c->converts)) {
        return put_converted(c, text, forced);
    }
    if (c->o.format == COPY_CSV) {
        put_csv(c, &c->to.out, text, forced);
    } else {
        put_text(&c->to.out, &c->o, text);
    }
    return ST_OK;
}

static Status put_header(Copy *c)
{
    for (uint32_t i = 0; i < c->n_columns; i++) {
        if (i > 0) {
            strbuf_putc(&c->to.out, c->o.delimiter);
        }
        TRY(put_field(c, str_from(c->columns[i].name), false));
    }
    strbuf_putc(&c->to.out, '\n');
    return ST_OK;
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
        return put_field(c, integer_text(v, digits), col->flags & COPY_FORCE_QUOTE);
    }
    case OID_TEXT:
    case OID_VARCHAR:
    case OID_JSON:
    case OID_BPCHAR: return put_field(c, strview_str(value), col->flags & COPY_FORCE_QUOTE);
    default: break;
    }
    FnCtx fx = {.cx = &c->s->cx, .arena = c->s->cx.arena, .facts = c->env.facts};
    ArenaMark mark = arena_mark(fx.arena);
    strbuf_reset(text);
    TRY(type_out(&fx, &col->type, value, text));
    arena_rewind(fx.arena, mark);
    Status st =
        text->failed ? ctx_nomem(&c->s->cx, text->len) : put_field(c, strbuf_str(text), col->flags & COPY_FORCE_QUOTE);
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
    copy_show_progress(c);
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

static Status finish_parquet(Copy *c)
{
    TRY(parquet_writer_finish(c->to.parquet, &c->to.out, &c->to.is_whole));
    for (uint32_t i = 0; c->to.is_whole && i < c->n_columns; i++) {
        const char *why = parquet_writer_why_text(c->to.parquet, i);
        if (why != NULL) {
            session_notice(c->s, "NOTICE", ST_OK, why, "the numbers of column \"%s\" are written as text", c->columns[i].name);
        }
    }
    return ST_OK;
}

/* Parquet has no rows to send. A row group goes out in pieces. */
static Status read_parquet(Copy *c, Str *out_data)
{
    enum { PIECE_BYTES = 512 * 1024 };
    CopyTo *to = &c->to;
    if (to->given == to->out.len) {
        to->given = to->out.len = 0; /* the memory is kept for the next row group */
    }
    while (to->out.len == 0 && !to->is_whole) {
        if (!to->ended && (to->chunk == NULL || to->row == chunk_rows(to->chunk))) {
            TRY(next_chunk(c));
            c->rows += to->ended ? 0 : chunk_rows(to->chunk);
        }
        TRY(to->ended ? finish_parquet(c)
                      : parquet_write(to->parquet, to->chunk, &to->row, &to->out));
    }
    const size_t left = to->out.len - to->given;
    *out_data = (Str){to->out.p + to->given, left < PIECE_BYTES ? left : PIECE_BYTES};
    to->given += out_data->len;
    return ST_OK;
}

static Status read_row(Copy *c, Str *out_data)
{
    CopyTo *to = &c->to;
    block_release(&to->long_row);
    strbuf_reset(&to->out);
    *out_data = (Str){"", 0};
    if (to->ended) {
        return ST_OK;
    }
    if (!to->begun && c->o.format != COPY_BINARY) {
        to->begun = true;
        if (c->o.header_lines > 0) {
            TRY(put_header(c));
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
    if (to->out.failed) {
        return ctx_nomem(&c->s->cx, to->out.len);
    }
    *out_data = strbuf_share(&to->out, &to->long_row);
    return ST_OK;
}

Status copy_read(Copy *c, Str *out_data)
{
    TRY((c->to.parquet != NULL ? read_parquet : read_row)(c, out_data));
    c->progress.bytes_done += out_data->len;
    return ST_OK;
}

static Status open_parquet(Copy *c)
{
    Ctx *cx = &c->s->cx;
    const char **names = ARENA_ARRAY(cx->arena, const char *, c->n_columns);
    if (names == NULL) {
        return ctx_nomem(cx, c->n_columns * sizeof *names);
    }
    for (uint32_t i = 0; i < c->n_columns; i++) {
        names[i] = c->columns[i].name;
    }
    const RecordFields columns = {c->n_columns, plan_physical(c->plan)->root->types, names};
    c->o.parquet.vfs = c->env.vfs;
    c->o.parquet.temp_quota = c->env.temp_quota;
    return parquet_writer_new(cx, c->env.facts, &columns, c->o.parquet, &c->to.parquet);
}

/* From here on the text of NULL is in the encoding of the output. */
Status copy_to_open(Copy *c)
{
    Str null = c->o.null;
    if (!c->converts) {
        return c->o.format == COPY_PARQUET ? open_parquet(c) : ST_OK;
    }
    TRY(convert_field(c, &null));
    c->o.null = (Str){arena_strndup(c->s->cx.arena, null.p, null.len), null.len};
    return c->o.null.p != NULL ? ST_OK : ctx_nomem(&c->s->cx, null.len);
}

void copy_to_done(Copy *c)
{
    parquet_writer_free(c->to.parquet);
    c->to.parquet = NULL;
    block_release(&c->to.long_row);
    strbuf_done(&c->to.out);
    strbuf_done(&c->to.value);
    strbuf_done(&c->to.converted);
}
