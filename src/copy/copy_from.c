/*
 * copy/copy_from.c: COPY FROM: bytes as they come become chunks of rows, which the plan of an INSERT asks for.
 *
 * Bytes are copied once, into a buffer that keeps them until their rows have been inserted, so that errors can show the line. Nothing is
 * allocated for a row but the bytes of long strings. The chunk is fed when it is full or its lines take much room, and at the end.
 */
#include <stdio.h>

#include "copy/copy_int.h"

enum { PORTION_BYTES = 64 * 1024, CHUNK_BYTES = 1024 * 1024, SHOWN_BYTES = 100 };

/* ---- contexts of errors ---- */

/* At most 100 bytes of the data, as PostgreSQL shows. */
static void add_context(Copy *c, uint64_t line, const char *column, const Str *data)
{
    unsigned long long number = line;
    Error *err = &c->s->error;
    char part[CAT_NAME_MAX + 16] = "";
    if (column != NULL) {
        (void)snprintf(part, sizeof part, ", column %s", column);
    }
    if (data == NULL) {
        err_context(err, "COPY %s, line %llu%s", c->table, number, part);
    } else if (data->p == NULL) {
        err_context(err, "COPY %s, line %llu%s: null input", c->table, number, part);
    } else {
        size_t shown = data->len <= SHOWN_BYTES ? data->len : utf8_clip(data->p, data->len, SHOWN_BYTES);
        err_context(err, "COPY %s, line %llu%s: \"%.*s%s\"", c->table, number, part, (int)shown, data->p,
                    shown < data->len ? "..." : "");
    }
}

static Status line_error(Copy *c, Str line, Status st)
{
    if (st != ST_OK) {
        add_context(c, c->in.lines.number, NULL, &line);
    }
    return st;
}

/* The first field of `line` was refused. A byte order mark before it is data, as in PostgreSQL, but no message lets one see it. */
static void hint_at_byte_order_mark(Copy *c, Str line)
{
    if (c->in.lines.number == 1 && line.len >= 3 && memcmp(line.p, "\xef\xbb\xbf", 3) == 0) {
        err_hint(&c->s->error,
                 "The input begins with an invisible byte order mark (bytes EF BB BF), which counts as data. "
                 "Save the file as UTF-8 without BOM.");
    }
}

/* ST_CHARACTER_NOT_IN_REPERTOIRE, in the words of the type text. */
static Status check_utf8(Copy *c, Str text)
{
    if (LIKELY(utf8_valid(text.p, text.len, NULL) && memchr(text.p, 0, text.len) == NULL)) {
        return ST_OK;
    }
    StrView unused;
    FnCtx fx = {.cx = &c->s->cx, .arena = &c->in.batch, .facts = c->env.facts};
    ValueType t = value_type_of(OID_TEXT);
    return type_in(&fx, &t, text, &c->in.batch, &unused);
}

/* ---- values ---- */

/* Digits alone, as nearly always; everything else is type_in's. */
static bool read_digits(Str text, unsigned max, int64_t *out)
{
    const char *p = text.p, *end = p + text.len;
    bool negative = text.len > 1 && *p == '-';
    int64_t v = 0;
    p += negative;
    if (p == end || (size_t)(end - p) > max) {
        return false;
    }
    for (; p < end; p++) {
        unsigned digit = (unsigned)(*p - '0');
        if (digit > 9) {
            return false;
        }
        v = v * 10 + digit;
    }
    *out = negative ? -v : v;
    return true;
}

/* text, varchar(n) and char(n) that is not too long; its encoding was checked with the line's. */
static bool read_text(const ValueType *t, Str text, Vector *v, uint32_t row)
{
    size_t chars = t->typmod >= 4 ? (size_t)t->typmod - 4 : VALUE_BYTES_MAX;
    StrView *out = (StrView *)v->data + row;
    if (text.len > chars) {
        return false;
    }
    size_t pad = t->oid == OID_BPCHAR && t->typmod >= 4 ? chars - utf8_length(text.p, text.len) : 0;
    if (pad == 0) {
        return heap_str(&v->heap, text.p, text.len, out);
    }
    char few[STRVIEW_INLINE];
    size_t len = text.len + pad;
    char *p = len <= sizeof few ? few : heap_bytes(&v->heap, len);
    if (p == NULL || len > VALUE_BYTES_MAX) {
        return false;
    }
    memcpy(p, text.p, text.len);
    memset(p + text.len, ' ', pad);
    *out = strview_make(p, (uint32_t)len);
    return true;
}

static bool read_fast(const CopyColumn *col, Str text, Vector *v, uint32_t row)
{
    int64_t i;
    switch (col->reader) {
    case COPY_READ_I16:
        if (read_digits(text, 4, &i)) {
            ((int16_t *)v->data)[row] = (int16_t)i;
            return true;
        }
        return false;
    case COPY_READ_I32:
        if (read_digits(text, 9, &i)) {
            ((int32_t *)v->data)[row] = (int32_t)i;
            return true;
        }
        return false;
    case COPY_READ_I64:
        if (read_digits(text, 18, &i)) {
            ((int64_t *)v->data)[row] = i;
            return true;
        }
        return false;
    case COPY_READ_TEXT: return read_text(&col->type, text, v, row);
    default: return false;
    }
}

static Status read_value(Copy *c, uint32_t i, Str text, uint32_t row)
{
    const CopyColumn *col = &c->columns[i];
    Vector *v = &c->in.rows.columns[i];
    if (text.p == NULL && col->flags & COPY_FORCE_NOT_NULL) {
        text = c->o.null;
    } else if (text.p != NULL && col->flags & COPY_FORCE_NULL && str_eq(text, c->o.null)) {
        text.p = NULL;
    }
    if (text.p == NULL) {
        vec_set_null(v, row);
        return ST_OK;
    }
    if (read_fast(col, text, v, row)) {
        return ST_OK;
    }
    FnCtx fx = {.cx = &c->s->cx, .arena = &c->in.batch, .facts = c->env.facts};
    Status st = type_in(&fx, &col->type, text, &v->heap, vec_at(v, row));
    if (st != ST_OK) {
        add_context(c, c->in.lines.number, col->name, &text);
    }
    return st;
}

/* ---- the plan ---- */

/* PostgreSQL shows the line unless the error came from an index. */
static Status row_error(Copy *c, Status st)
{
    const CopyFrom *in = &c->in;
    uint64_t row = exec_row_fed(c->exec, exec_rows_changed(c->exec) - c->rows);
    if (row < in->rows.count) {
        const CopyRowAt *r = &in->row_at[row];
        Str line = {in->buffer.p + r->at, r->len};
        add_context(c, r->line, NULL, st == ST_UNIQUE_VIOLATION || c->o.format == COPY_BINARY ? NULL : &line);
    }
    return st;
}

/* Lets the plan work until it wants more rows, or (`end`) to its end. */
static Status run_plan(Copy *c, bool end)
{
    for (;;) {
        Chunk *unused;
        ExecAnswer answer;
        Status st = exec_next(c->exec, &unused, &answer);
        if (st != ST_OK) {
            return row_error(c, st);
        }
        if (answer == EXEC_DONE) {
            return references_settle(c->s);
        }
        if (answer == EXEC_BLOCKED && !end) {
            return ST_OK;
        }
        ASSERT(answer != EXEC_BLOCKED); /* it was told that there is no more */
    }
}

static Status feed(Copy *c)
{
    CopyFrom *in = &c->in;
    if (in->rows.count == 0) {
        return ST_OK;
    }
    if (!in->asked) {
        TRY(run_plan(c, false));
        in->asked = true;
    }
    exec_feed(c->exec, &in->rows);
    TRY(run_plan(c, false));
    c->rows = exec_rows_changed(c->exec);
    chunk_reset(&in->rows);
    arena_reset(&in->batch);
    return ctx_poll(&c->s->cx);
}

/* The row stands at in->at. */
static Status row_done(Copy *c, size_t len)
{
    CopyFrom *in = &c->in;
    in->row_at[in->rows.count++] = (CopyRowAt){in->lines.number, in->at, len};
    return in->rows.count == in->rows.capacity || in->at - in->row_at[0].at > CHUNK_BYTES ? feed(c) : ST_OK;
}

/* ---- lines ---- */

static Status fail_line(Copy *c, Str line, const char *fmt, ...) PRINTF_LIKE(3, 4);
static Status fail_line(Copy *c, Str line, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    Status st = err_setv(&c->s->error, ST_BAD_COPY_FILE_FORMAT, fmt, ap);
    va_end(ap);
    return line_error(c, line, st);
}

static Status split(Copy *c, Str line, uint32_t *out_n)
{
    CopyFrom *in = &c->in;
    bool unterminated;
    if (line.len >= in->scratch_bytes) { /* also for an empty line: a text without address would be NULL */
        size_t bytes = line.len + line.len / 8 + 1;
        char *p = mem_realloc(c->s->cx.budget, in->scratch, in->scratch_bytes, bytes);
        if (p == NULL) {
            return ctx_nomem(&c->s->cx, bytes);
        }
        in->scratch = p;
        in->scratch_bytes = bytes;
    }
    *out_n = copy_line_fields(&in->lines, line, in->lines.scan.has_backslash, in->scratch, in->fields, c->n_columns,
                              &unterminated);
    return unterminated ? fail_line(c, line, "unterminated CSV quoted field") : ST_OK;
}

static Status match_header(Copy *c, Str line)
{
    uint32_t n;
    TRY(split(c, line, &n));
    if (n != c->n_columns) {
        return fail_line(c, line, "wrong number of fields in header line: got %u, expected %u", n, c->n_columns);
    }
    for (uint32_t i = 0; i < n; i++) {
        Str got = c->in.fields[i].text;
        const char *name = c->columns[i].name;
        if (got.p == NULL) {
            return fail_line(c, line,
                             "column name mismatch in header line field %u: got null value (\"%s\"), expected \"%s\"",
                             i + 1, c->o.null.p, name);
        }
        if (!str_eq(got, str_from(name))) {
            Status st =
                fail_line(c, line, "column name mismatch in header line field %u: got \"%.*s\", expected \"%s\"", i + 1,
                          (int)got.len, got.p, name);
            if (i == 0) {
                hint_at_byte_order_mark(c, line);
            }
            return st;
        }
    }
    return ST_OK;
}

static Status take_line(Copy *c, Str line)
{
    CopyFrom *in = &c->in;
    uint32_t n;
    Status st = check_utf8(c, line);
    if (st != ST_OK) { /* such a line is not shown */
        add_context(c, in->lines.number, NULL, NULL);
        return st;
    }
    if (!in->header_seen && c->o.header != COPY_HEADER_NONE) {
        in->header_seen = true;
        return c->o.header == COPY_HEADER_MATCH ? match_header(c, line) : ST_OK;
    }
    TRY(split(c, line, &n));
    if (n > c->n_columns && !(c->n_columns == 0 && line.len == 0)) {
        return fail_line(c, line, "extra data after last expected column");
    }
    for (uint32_t i = 0; i < c->n_columns; i++) {
        if (i == n) {
            return fail_line(c, line, "missing data for column \"%s\"", c->columns[n].name);
        }
        Str text = in->fields[i].text;
        if (in->lines.scan.has_backslash && text.p != NULL) { /* escapes may make any byte */
            TRY(line_error(c, line, check_utf8(c, text)));
        }
        st = read_value(c, i, text, in->rows.count);
        if (st != ST_OK && i == 0) {
            hint_at_byte_order_mark(c, line);
        }
        TRY(st);
    }
    return row_done(c, line.len);
}

/* Takes all lines (tuples) that are there as a whole. */
static Status take_lines(Copy *c, bool last)
{
    CopyFrom *in = &c->in;
    CopyLines *l = &in->lines;
    while (!l->ended && in->at < in->buffer.len) {
        size_t len, next;
        const char *p = in->buffer.p + in->at;
        Status st = copy_line_end(l, p, in->buffer.len - in->at, last, &len, &next);
        if (st == ST_WOULD_BLOCK) {
            return ST_OK;
        }
        if (st != ST_OK) {
            add_context(c, l->number, NULL, NULL);
            return st;
        }
        if (!l->ended || len > 0) {
            TRY(take_line(c, (Str){p, len}));
        }
        in->at += next;
        l->scan = (CopyScan){0};
        l->number++;
    }
    return ST_OK;
}

static Status take_tuples(Copy *c, bool last)
{
    CopyFrom *in = &c->in;
    while (!in->trailer_seen) {
        size_t next;
        bool is_row;
        Status st = copy_binary_row(c, in->buffer.p + in->at, in->buffer.len - in->at, last, &next, &is_row);
        if (st == ST_WOULD_BLOCK) {
            return ST_OK;
        }
        TRY(st);
        if (is_row) {
            TRY(row_done(c, next));
            in->lines.number++;
        }
        in->at += next;
    }
    return in->at == in->buffer.len
               ? ST_OK
               : err_set(&c->s->error, ST_BAD_COPY_FILE_FORMAT, "received copy data after EOF marker");
}

/* What is still needed moves to the front, once as much before it is not: so a byte moves once at most. */
static void compact(CopyFrom *in)
{
    size_t gone = in->rows.count > 0 ? in->row_at[0].at : in->at;
    size_t left = in->buffer.len - gone;
    if (gone < left || gone == 0) {
        return;
    }
    memcpy(in->buffer.p, in->buffer.p + gone, left);
    in->buffer.len = left;
    in->buffer.p[left] = '\0';
    in->at -= gone;
    for (uint32_t i = 0; i < in->rows.count; i++) {
        in->row_at[i].at -= gone;
    }
}

Status copy_write(Copy *c, const char *data, size_t len)
{
    CopyFrom *in = &c->in;
    bool binary = c->o.format == COPY_BINARY;
    while (len > 0 && !in->lines.ended) {
        size_t n = len < PORTION_BYTES ? len : PORTION_BYTES;
        strbuf_append(&in->buffer, data, n);
        if (in->buffer.failed) {
            return ctx_nomem(&c->s->cx, in->buffer.len + n);
        }
        data += n;
        len -= n;
        TRY(binary ? take_tuples(c, false) : take_lines(c, false));
        compact(in);
    }
    return ST_OK;
}

Status copy_finish(Copy *c)
{
    TRY(c->o.format == COPY_BINARY ? take_tuples(c, true) : take_lines(c, true));
    TRY(feed(c));
    if (!c->in.asked) {
        TRY(run_plan(c, false));
    }
    exec_feed(c->exec, NULL);
    TRY(run_plan(c, true));
    c->rows = exec_rows_changed(c->exec);
    return ST_OK;
}

/* ---- life ---- */

static uint8_t reader_of(const ValueType *t)
{
    switch (t->oid) {
    case OID_INT2: return COPY_READ_I16;
    case OID_INT4: return COPY_READ_I32;
    case OID_INT8: return COPY_READ_I64;
    case OID_TEXT:
    case OID_VARCHAR:
    case OID_BPCHAR: return COPY_READ_TEXT;
    default: return COPY_READ_TYPE;
    }
}

Status copy_from_open(Copy *c)
{
    CopyFrom *in = &c->in;
    Ctx *cx = &c->s->cx;
    ValueType *types = ARENA_ARRAY(cx->arena, ValueType, c->n_columns + 1u);
    in->fields = ARENA_ARRAY(cx->arena, CopyField, c->n_columns + 1u);
    in->row_at = ARENA_ARRAY(cx->arena, CopyRowAt, c->env.vector_size);
    if (types == NULL || in->fields == NULL || in->row_at == NULL) {
        return ctx_nomem(cx, c->n_columns * sizeof *types);
    }
    for (uint32_t i = 0; i < c->n_columns; i++) {
        types[i] = c->columns[i].type;
        c->columns[i].reader = reader_of(&types[i]);
    }
    in->lines = (CopyLines){.o = &c->o, .err = &c->s->error, .number = 1};
    return chunk_init(&in->rows, types, c->n_columns, c->env.vector_size, cx->arena) ? ST_OK
                                                                                     : ctx_nomem(cx, c->n_columns);
}

void copy_from_done(Copy *c)
{
    CopyFrom *in = &c->in;
    chunk_done(&in->rows);
    strbuf_done(&in->buffer);
    mem_free(c->s->cx.budget, in->scratch, in->scratch_bytes);
    in->scratch = NULL;
    in->scratch_bytes = 0;
    arena_done(&in->batch);
}
