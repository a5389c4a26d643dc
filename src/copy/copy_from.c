/*
 * copy/copy_from.c: COPY FROM: bytes as they come become chunks of rows, which the plan of an INSERT asks for.
 *
 * Bytes are copied once, into a buffer that keeps them until their rows have been inserted, so that errors can show the line. Nothing is
 * allocated for a row but the bytes of long strings. The chunk is fed when it is full or its lines take much room, and at the end.
 */
#include "copy/copy_int.h"
#include "exec/shard/route.h"
#include "expr/failure.h"

enum { PORTION_BYTES = 64 * 1024 };

static Status line_error(Copy *c, Str line, Status st)
{
    if (st != ST_OK) {
        copy_add_context(c, c->in.lines.number, NULL, &line);
    }
    return st;
}

/* ST_CHARACTER_NOT_IN_REPERTOIRE, in the words of the type text. */
static Status check_utf8(Copy *c, Str text)
{
    if (LIKELY(copy_is_utf8(text))) {
        return ST_OK;
    }
    StrView unused;
    FnCtx fx = {.cx = &c->s->cx, .arena = &c->in.batch, .facts = c->env.facts};
    ValueType t = value_type_of(OID_TEXT);
    return type_in(&fx, &t, text, &c->in.batch, &unused);
}

/* ---- the plan ---- */

/* PostgreSQL shows the line unless the error came from an index. */
static Status row_error(Copy *c, const char *lines, const CopyRowAt *row_at, uint32_t n_rows, Status st)
{
    uint64_t row = exec_row_fed(c->exec, exec_rows_changed(c->exec) - c->rows);
    if (row < n_rows) {
        const CopyRowAt *r = &row_at[row];
        Str line = {lines + r->at, r->len};
        copy_add_context(c, r->line, NULL, st == ST_UNIQUE_VIOLATION || copy_is_binary(c) ? NULL : &line);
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
            return row_error(c, c->in.buffer.p, c->in.row_at, c->in.rows.count, st);
        }
        if (answer == EXEC_DONE) {
            c->in.plan_ended = true;
            return references_settle(c->s);
        }
        if (answer == EXEC_BLOCKED && !end) {
            return ST_OK;
        }
        ASSERT(answer != EXEC_BLOCKED); /* it was told that there is no more */
    }
}

/* Keeps the lines of the chunk that has just been dealt out. */
static Status note_sent(Copy *c)
{
    const CopyFrom *in = &c->in;
    CopySent *sent = &c->in.sent;
    const size_t first = in->row_at[0].at;
    const CopyRowAt *last = &in->row_at[in->rows.count - 1];
    strbuf_reset(&sent->lines);
    strbuf_append(&sent->lines, in->buffer.p + first, last->at + last->len - first);
    for (uint32_t i = 0; i < in->rows.count; i++) {
        sent->row_at[i] = in->row_at[i];
        sent->row_at[i].at -= first;
    }
    sent->n_rows = in->rows.count;
    return sent->lines.failed ? ctx_nomem(&c->s->cx, last->at - first) : ST_OK;
}

static Status wait_for_sent(Copy *c)
{
    const CopySent *sent = &c->in.sent;
    const Status st = sent->n_rows > 0 ? exec_route_wait(c->exec) : ST_OK;
    return st != ST_OK ? row_error(c, sent->lines.p, sent->row_at, sent->n_rows, st) : ST_OK;
}

/* NULL ends the input. A plan whose condition holds for no row ends without asking for any. */
static Status give_to_plan(Copy *c, const Chunk *rows)
{
    if (!c->in.asked) {
        TRY(run_plan(c, false));
        c->in.asked = true;
    }
    if (c->in.plan_ended) {
        return ST_OK;
    }
    TRY(wait_for_sent(c));
    exec_feed(c->exec, rows);
    return run_plan(c, rows == NULL);
}

Status copy_feed(Copy *c)
{
    CopyFrom *in = &c->in;
    if (in->rows.count == 0) {
        return ST_OK;
    }
    if (c->exec == NULL) {
        in->is_paused = true;
        return ST_OK;
    }
    TRY(give_to_plan(c, &in->rows));
    TRY(in->sent.row_at != NULL ? note_sent(c) : ST_OK);
    c->rows = exec_rows_changed(c->exec);
    c->rows_filtered += in->rows.count;
    copy_show_progress(c);
    chunk_reset(&in->rows);
    arena_reset(&in->batch);
    return ctx_poll(&c->s->cx);
}

/* The row stands at in->at. */
static Status row_done(Copy *c, size_t len)
{
    CopyFrom *in = &c->in;
    in->row_at[in->rows.count++] = (CopyRowAt){.line = in->lines.number, .at = in->at, .len = len};
    return in->rows.count == in->rows.capacity || in->at - in->row_at[0].at > COPY_CHUNK_BYTES ? copy_feed(c) : ST_OK;
}

/* Takes back what was read of a skipped row. Its strings are freed with the chunk, so skipped lines fill a chunk too. */
static Status row_skipped(Copy *c)
{
    CopyFrom *in = &c->in;
    uint32_t row = in->rows.count;
    if (row == 0) {
        chunk_reset(&in->rows);
        arena_reset(&in->batch);
        return ctx_poll(&c->s->cx);
    }
    for (uint32_t i = 0; i < c->n_columns; i++) {
        Vector *v = &in->rows.columns[i];
        if (v->nulls != NULL) {
            v->nulls[row / 64] &= ~(UINT64_C(1) << (row % 64));
        }
    }
    return in->at - in->row_at[0].at > COPY_CHUNK_BYTES ? copy_feed(c) : ST_OK;
}

/* ---- lines ---- */

static Status fail_line(Copy *c, Str line, const char *fmt, ...) PRINTF_LIKE(3, 4);
static Status fail_line(Copy *c, Str line, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    Status st = err_setv(&c->s->error, ST_BAD_COPY_FILE_FORMAT, fmt, ap);
    va_end(ap);
    copy_hint_fields(c, line);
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
            return fail_line(c, line, "column name mismatch in header line field %u: got \"%.*s\", expected \"%s\"",
                             i + 1, (int)got.len, got.p, name);
        }
    }
    return ST_OK;
}

/* The line could not be decoded, or its end not found. Such a line is not shown. */
static Status bytes_error(Copy *c, Status st)
{
    copy_hint_bytes(c, st);
    copy_add_context(c, c->in.lines.number, NULL, NULL);
    return st;
}

/* A value of the line was refused: the COPY fails, or goes on without the row. */
static Status value_error(Copy *c, Str line, uint32_t column, Str text, bool may_skip, Status st)
{
    st = may_skip ? copy_skip_row(c, st, column, text) : st;
    if (st == ST_OK) {
        return row_skipped(c);
    }
    copy_hint_value(c, line, column, text);
    copy_add_context(c, c->in.lines.number, c->columns[column].name, &text);
    return st;
}

/* With the option DEFAULT the chunk has a second column for each field, which says whether it is the marker. */
static Status take_marker(Copy *c, Str line, uint32_t column, bool *out_is_marker)
{
    Chunk *rows = &c->in.rows;
    *out_is_marker = c->in.fields[column].text.p == c->o.marker.p;
    *(uint8_t *)vec_at(&rows->columns[c->n_columns + column], rows->count) = *out_is_marker;
    if (!*out_is_marker) {
        return ST_OK;
    }
    vec_set_null(&rows->columns[column], rows->count);
    return c->columns[column].has_default
               ? ST_OK
               : fail_line(c, line, "unexpected default marker in COPY data for column \"%s\", which has no default",
                           c->columns[column].name);
}

static Status take_row(Copy *c, Str line)
{
    CopyFrom *in = &c->in;
    FnCtx fx = {.cx = &c->s->cx, .arena = &in->batch, .facts = c->env.facts};
    uint32_t n;
    TRY(split(c, line, &n));
    if (n > c->n_columns && !(c->n_columns == 0 && line.len == 0)) {
        return fail_line(c, line, "extra data after last expected column");
    }
    for (uint32_t i = 0; i < c->n_columns; i++) {
        if (i == n) {
            return fail_line(c, line, "missing data for column \"%s\"", c->columns[n].name);
        }
        if (UNLIKELY(c->columns[i].flags & COPY_UNWANTED)) {
            vec_set_null(&in->rows.columns[i], in->rows.count);
            continue;
        }
        Str text = in->fields[i].text;
        bool is_marker = false;
        TRY(UNLIKELY(c->o.marker.p != NULL) ? take_marker(c, line, i, &is_marker) : ST_OK);
        if (is_marker) {
            continue;
        }
        if (in->lines.scan.has_backslash && text.p != NULL) { /* escapes may make any byte */
            TRY(line_error(c, line, check_utf8(c, text)));
        }
        text = copy_forced(c, &c->columns[i], text);
        const uint64_t n_effects = UNLIKELY(c->o.ignore_errors) ? expr_count_effects(fx.cx) : 0;
        Status st = copy_read_value(&fx, &c->columns[i], text, &in->rows.columns[i], in->rows.count);
        if (UNLIKELY(c->o.ignore_errors) && st == ST_OK) {
            st = copy_skip_check_domain(c, i, in->rows.count);
        }
        if (UNLIKELY(st != ST_OK)) { /* Skipping the row would keep what a domain's check has written. */
            return value_error(c, line, i, text, c->o.ignore_errors && expr_count_effects(fx.cx) == n_effects, st);
        }
    }
    return row_done(c, line.len);
}

Status copy_take_line(Copy *c, Str line)
{
    CopyFrom *in = &c->in;
    Status st = check_utf8(c, line);
    if (st != ST_OK) {
        return bytes_error(c, st);
    }
    bool is_header = in->headers_seen < c->o.header_lines;
    if (UNLIKELY(is_header || in->lines.first == 1 || in->lines.first != in->lines.number)) {
        copy_inspect_line(c, line);
    }
    if (LIKELY(!is_header)) {
        return take_row(c, line);
    }
    TRY(c->o.header_match ? match_header(c, line) : ST_OK);
    in->headers_seen++;
    return ST_OK;
}

/* The lines that are still ahead come before the error that has just been set: one of them may fail. */
static Status catch_up_before_error(Copy *c)
{
    Error held;
    err_copy(&held, &c->s->error);
    err_clear(&c->s->error);
    TRY(copy_ahead_catch_up(c));
    err_copy(&c->s->error, &held);
    return ST_OK;
}

/* Takes all lines (tuples) that are there as a whole. */
static Status take_lines(Copy *c, bool last)
{
    CopyFrom *in = &c->in;
    CopyLines *l = &in->lines;
    while (!l->ended && !in->is_paused && in->at < in->buffer.len) {
        size_t len, next;
        const char *p = in->buffer.p + in->at;
        Status st = copy_line_end(l, p, in->buffer.len - in->at, last, &len, &next);
        if (st == ST_WOULD_BLOCK) {
            return ST_OK;
        }
        if (st != ST_OK) {
            TRY(catch_up_before_error(c));
            return bytes_error(c, st);
        }
        if (!l->ended || len > 0) {
            TRY(copy_ahead_may_take(c) ? copy_ahead_take_line(c, (Str){p, len}) : copy_take_line(c, (Str){p, len}));
        }
        in->at += next;
        l->scan = (CopyScan){0};
        l->first = ++l->number;
    }
    return ST_OK;
}

static Status take_tuples(Copy *c, bool last)
{
    CopyFrom *in = &c->in;
    while (!in->trailer_seen) {
        size_t next;
        bool is_row;
        if (in->is_paused) {
            return ST_OK;
        }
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
    size_t gone = in->rows.count > 0 ? in->row_at[0].at : copy_ahead_first_byte(in);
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
    copy_ahead_moved(in, gone);
}

/* The lines before a character that cannot be converted come first: one of them may fail, or end the data. */
static Status conversion_error(Copy *c, Status st)
{
    Error held;
    err_copy(&held, &c->s->error);
    err_clear(&c->s->error);
    TRY(take_lines(c, false));
    TRY(copy_ahead_catch_up(c));
    if (c->in.lines.ended) {
        return ST_OK;
    }
    err_copy(&c->s->error, &held);
    return bytes_error(c, st);
}

/* Appends to the buffer, which holds UTF-8 unless the format is binary. */
static Status take_portion(Copy *c, Str portion, bool last)
{
    CopyFrom *in = &c->in;
    if (!c->converts) {
        strbuf_append(&in->buffer, portion.p, portion.len);
        return in->buffer.failed ? ctx_nomem(&c->s->cx, in->buffer.len + portion.len) : ST_OK;
    }
    Status st = converter_stream_to_utf8(&c->converter, &c->s->cx, portion, last, &in->partial, &in->buffer);
    return st == ST_CHARACTER_NOT_IN_REPERTOIRE || st == ST_UNTRANSLATABLE_CHARACTER ? conversion_error(c, st) : st;
}

Status copy_buffer_portion(Copy *c, Str portion, bool last)
{
    compact(&c->in);
    copy_inspect_portion(c, portion);
    return take_portion(c, portion, last);
}

Status copy_take_buffered(Copy *c, bool last)
{
    return c->o.format == COPY_BINARY ? take_tuples(c, last) : take_lines(c, last);
}

void copy_resume(Copy *c)
{
    c->in.is_paused = false;
    chunk_reset(&c->in.rows);
    arena_reset(&c->in.batch);
}

Status copy_write(Copy *c, const char *data, size_t len)
{
    CopyFrom *in = &c->in;
    c->progress.bytes_done += len;
    copy_show_progress(c);
    if (c->o.format == COPY_PARQUET) {
        return copy_parquet_receive(c, data, len);
    }
    while (len > 0 && !in->lines.ended) {
        size_t n = len < PORTION_BYTES ? len : PORTION_BYTES;
        copy_inspect_portion(c, (Str){data, n});
        TRY(take_portion(c, (Str){data, n}, false));
        data += n;
        len -= n;
        TRY(copy_take_buffered(c, false));
        compact(in);
    }
    return ST_OK;
}

Status copy_catch_up(Copy *c)
{
    TRY(copy_ahead_catch_up(c));
    return copy_feed(c);
}

Status copy_finish(Copy *c)
{
    TRY(c->converts && !c->in.lines.ended ? take_portion(c, STR_LIT(""), true) : ST_OK);
    TRY(c->o.format == COPY_PARQUET  ? copy_parquet_load(c)
        : c->o.format == COPY_BINARY ? take_tuples(c, true)
                                     : take_lines(c, true));
    TRY(copy_catch_up(c));
    TRY(give_to_plan(c, NULL));
    c->rows = exec_rows_changed(c->exec);
    copy_inspect_end(c);
    copy_skip_report(c);
    return ST_OK;
}

/* ---- life ---- */

Status copy_from_open(Copy *c)
{
    CopyFrom *in = &c->in;
    Ctx *cx = &c->s->cx;
    const uint32_t width = c->o.marker.p != NULL ? 2 * c->n_columns : c->n_columns;
    ValueType *types = ARENA_ARRAY(cx->arena, ValueType, width + 1u);
    in->fields = ARENA_ARRAY(cx->arena, CopyField, c->n_columns + 1u);
    in->row_at = ARENA_ARRAY(cx->arena, CopyRowAt, c->env.vector_size);
    const bool routes = c->exec != NULL && exec_routes(c->exec);
    in->sent.row_at = routes ? ARENA_ARRAY(cx->arena, CopyRowAt, c->env.vector_size) : NULL;
    if (types == NULL || in->fields == NULL || in->row_at == NULL || (routes && in->sent.row_at == NULL)) {
        return ctx_nomem(cx, c->n_columns * sizeof *types);
    }
    for (uint32_t i = 0; i < c->n_columns; i++) {
        types[i] = c->columns[i].type;
        c->columns[i].reader = copy_reader_of(&types[i]);
    }
    for (uint32_t i = c->n_columns; i < width; i++) {
        types[i] = value_type_of(OID_BOOL);
    }
    in->lines = (CopyLines){.o = &c->o, .err = &c->s->error, .number = 1, .first = 1};
    TRY(c->o.ignore_errors ? copy_skip_open(c) : ST_OK);
    in->ahead_from_line = c->exec != NULL ? copy_ahead_first_line(c) : UINT64_MAX;
    return chunk_init(&in->rows, types, width, c->env.vector_size, cx->arena) ? ST_OK : ctx_nomem(cx, c->n_columns);
}

void copy_from_done(Copy *c)
{
    CopyFrom *in = &c->in;
    copy_ahead_done(c);
    copy_skip_done(c);
    chunk_done(&in->rows);
    temp_free(in->upload);
    in->upload = NULL;
    strbuf_done(&in->buffer);
    strbuf_done(&in->sent.lines);
    mem_free(c->s->cx.budget, in->scratch, in->scratch_bytes);
    in->scratch = NULL;
    in->scratch_bytes = 0;
    arena_done(&in->batch);
}
