/*
 * copy/copy_binary.c: COPY's binary format: a signature, flags, an extension; then tuples, each a count of fields and the fields with
 * their lengths, -1 for NULL; -1 for a count ends it. All integers big-endian.
 */
#include "copy/copy_int.h"

const char copy_signature[11] = "PGCOPY\n\377\r\n"; /* with its zero byte */

enum { HEADER_BYTES = sizeof copy_signature + 8 };

static Status fail(Copy *c, const char *text)
{
    return err_set(&c->s->error, ST_BAD_COPY_FILE_FORMAT, "%s", text);
}

static Status fail_row(Copy *c, const char *fmt, ...) PRINTF_LIKE(2, 3);
static Status fail_row(Copy *c, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    Status st = err_setv(&c->s->error, ST_BAD_COPY_FILE_FORMAT, fmt, ap);
    va_end(ap);
    copy_add_context(c, c->in.lines.number, NULL, NULL);
    return st;
}

static Status read_header(Copy *c, const char *p, size_t len, bool last, size_t *out_next)
{
    if (len < HEADER_BYTES && !last) {
        return ST_WOULD_BLOCK;
    }
    if (len < sizeof copy_signature || memcmp(p, copy_signature, sizeof copy_signature) != 0) {
        return fail(c, "COPY file signature not recognized");
    }
    if (len < HEADER_BYTES) {
        return fail(c, len < sizeof copy_signature + 4 ? "invalid COPY file header (missing flags)"
                                                       : "invalid COPY file header (missing length)");
    }
    uint32_t flags = load_be32(p + sizeof copy_signature), extension = load_be32(p + sizeof copy_signature + 4);
    if (flags & 1u << 16) {
        return fail(c, "invalid COPY file header (WITH OIDS)");
    }
    if (flags >> 16 != 0) {
        return fail(c, "unrecognized critical flags in COPY file header");
    }
    if (extension > INT32_MAX) {
        return fail(c, "invalid COPY file header (missing length)");
    }
    if (len - HEADER_BYTES < extension) {
        return last ? fail(c, "invalid COPY file header (wrong length)") : ST_WOULD_BLOCK;
    }
    c->in.header_seen = true;
    *out_next = HEADER_BYTES + extension;
    return ST_OK;
}

/* Is the whole tuple there? Looks at lengths only. */
static Status whole_tuple(Copy *c, const char *p, size_t len, bool last, size_t *out_bytes)
{
    size_t at = 2;
    for (uint32_t i = 0; i < c->n_columns; i++) {
        int32_t field = len - at >= 4 && len >= at ? (int32_t)load_be32(p + at) : 0;
        if (len < at + 4 || (field > 0 && len - at - 4 < (size_t)field)) {
            return last ? fail_row(c, "unexpected EOF in COPY data") : ST_WOULD_BLOCK;
        }
        if (field < -1) {
            return fail_row(c, "invalid field size");
        }
        at += 4 + (field > 0 ? (size_t)field : 0);
    }
    *out_bytes = at;
    return ST_OK;
}

static Status read_tuple(Copy *c, const char *p)
{
    Chunk *rows = &c->in.rows;
    FnCtx fx = {.cx = &c->s->cx, .arena = &c->in.batch, .facts = c->env.facts};
    p += 2;
    for (uint32_t i = 0; i < c->n_columns; i++) {
        int32_t len = (int32_t)load_be32(p);
        Vector *v = &rows->columns[i];
        p += 4;
        if (len < 0) {
            vec_set_null(v, rows->count);
            continue;
        }
        Status st = type_recv(&fx, &c->columns[i].type, (Str){p, (size_t)len}, &v->heap, vec_at(v, rows->count));
        if (st != ST_OK) {
            copy_add_context(c, c->in.lines.number, c->columns[i].name, NULL);
            return st;
        }
        p += len;
    }
    return ST_OK;
}

Status copy_binary_row(Copy *c, const char *p, size_t len, bool last, size_t *out_next, bool *out_row)
{
    *out_row = false;
    if (!c->in.header_seen) {
        return read_header(c, p, len, last, out_next);
    }
    if (len == 0) { /* the data may end here: some drivers, such as pgx, send no trailer */
        return ST_WOULD_BLOCK;
    }
    if (len < 2) {
        return !last ? ST_WOULD_BLOCK : fail_row(c, "unexpected EOF in COPY data");
    }
    int16_t n = (int16_t)load_be16(p);
    if (n == -1) {
        c->in.trailer_seen = true;
        *out_next = 2;
        return ST_OK;
    }
    if (n != (int64_t)c->n_columns) {
        return fail_row(c, "row field count is %d, expected %u", n, c->n_columns);
    }
    TRY(whole_tuple(c, p, len, last, out_next));
    *out_row = true;
    return read_tuple(c, p);
}

/* ---- out ---- */

static void put_be16(StrBuf *sb, uint16_t v)
{
    char b[2];
    store_be16(b, v);
    strbuf_append(sb, b, sizeof b);
}

static void put_be32(StrBuf *sb, uint32_t v)
{
    char b[4];
    store_be32(b, v);
    strbuf_append(sb, b, sizeof b);
}

/* As PostgreSQL sends it: the header comes with the first tuple, or with the trailer. chunk NULL: the trailer. */
Status copy_binary_out(Copy *c, const Chunk *chunk, uint32_t row)
{
    StrBuf *out = &c->to.out;
    FnCtx fx = {.cx = &c->s->cx, .arena = c->s->cx.arena, .facts = c->env.facts};
    if (!c->to.begun) {
        strbuf_append(out, copy_signature, sizeof copy_signature);
        put_be32(out, 0);
        put_be32(out, 0);
        c->to.begun = true;
    }
    ArenaMark mark = arena_mark(fx.arena); /* what types say of their parts is read for each value */
    put_be16(out, chunk != NULL ? (uint16_t)c->n_columns : UINT16_MAX);
    for (uint32_t i = 0; chunk != NULL && i < c->n_columns; i++) {
        const Vector *v = &chunk->columns[i];
        if (vec_is_null(v, row)) {
            put_be32(out, UINT32_MAX);
            continue;
        }
        size_t at = out->len;
        put_be32(out, 0);
        TRY(type_send(&fx, &c->columns[i].type, vec_at(v, row), out));
        if (!out->failed) {
            store_be32(out->p + at, (uint32_t)(out->len - at - 4));
        }
    }
    arena_rewind(fx.arena, mark);
    return ST_OK;
}
