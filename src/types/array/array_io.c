/*
 * types/array/array_io.c: arrays as text and as binary messages.
 */
#include "base/work.h"
#include "types/array/array.h"
#include "types/io.h"
#include "types/array/record.h"
#include "types/array/sent_type.h"
#include "types/text/text_format.h"

/* ---- text input ---- */

typedef struct ArrayParser {
    FnCtx *fx;
    Str text;
    size_t at;
    ValueType elem;
    char delim;
    ArrayBuilder builder;
    char *scratch; /* an element without its escapes */
    Arena *heap;
    int ndim; /* known once the first element was read; -1 before */
    int32_t dims[ARRAY_DIMS_MAX];
    int32_t lower[ARRAY_DIMS_MAX];
} ArrayParser;

static Status malformed(ArrayParser *p, const char *detail)
{
    Error *err = p->fx->cx->err;
    Status st =
        err_set(err, ST_INVALID_TEXT_REPRESENTATION, "malformed array literal: \"%.*s\"", (int)p->text.len, p->text.p);
    err_detail(err, "%s", detail);
    return st;
}

static void skip_space(ArrayParser *p)
{
    while (p->at < p->text.len && ascii_space(p->text.p[p->at])) {
        p->at++;
    }
}

static int peek(const ArrayParser *p)
{
    return p->at < p->text.len ? (uint8_t)p->text.p[p->at] : -1;
}

static bool parse_int_here(ArrayParser *p, int32_t *out)
{
    char buf[16];
    size_t n = 0;
    size_t i = p->at;
    if (i < p->text.len && (p->text.p[i] == '-' || p->text.p[i] == '+')) {
        buf[n++] = p->text.p[i++];
    }
    while (i < p->text.len && n < sizeof buf - 1 && p->text.p[i] >= '0' && p->text.p[i] <= '9') {
        buf[n++] = p->text.p[i++];
    }
    int64_t v;
    if (int_parse(NULL, (Str){buf, n}, INT32_MIN, INT32_MAX, "integer", &v) != ST_OK) {
        return false;
    }
    p->at = i;
    *out = (int32_t)v;
    return true;
}

/* "[1:2][0:3]=" before the braces; *out_n dimensions given. */
static Status parse_bounds(ArrayParser *p, int *out_n)
{
    int n = 0;
    skip_space(p);
    while (peek(p) == '[') {
        int32_t lower = 1;
        int32_t upper;
        if (n == ARRAY_DIMS_MAX) {
            return err_set(p->fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                           "number of array dimensions (%d) exceeds the maximum allowed (%d)", n + 1, ARRAY_DIMS_MAX);
        }
        p->at++;
        if (!parse_int_here(p, &upper)) {
            return malformed(p, "\"[\" must introduce explicitly-specified array dimensions.");
        }
        if (peek(p) == ':') {
            p->at++;
            lower = upper;
            if (!parse_int_here(p, &upper)) {
                return malformed(p, "Missing array dimension value.");
            }
        }
        if (peek(p) != ']') {
            return malformed(p, "Missing \"]\" after array dimensions.");
        }
        p->at++;
        if (upper < lower) {
            return err_set(p->fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "upper bound cannot be less than lower bound");
        }
        int64_t length = (int64_t)upper - lower + 1;
        if (length > ARRAY_ITEMS_MAX) {
            return err_set(p->fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "array size exceeds the maximum allowed (%d)",
                           ARRAY_ITEMS_MAX);
        }
        p->lower[n] = lower;
        p->dims[n++] = (int32_t)length;
        skip_space(p);
    }
    if (n > 0) {
        if (peek(p) != '=') {
            return malformed(p, "Missing \"=\" after array dimensions.");
        }
        p->at++;
        skip_space(p);
    }
    *out_n = n;
    return ST_OK;
}

/* One element: quoted or bare. Escapes are removed into scratch. */
static Status parse_element(ArrayParser *p)
{
    FnCtx *fx = p->fx;
    char *buf = p->scratch;
    size_t n = 0;
    size_t keep = 0; /* bare: bytes that trailing blanks must not take away */
    bool quoted = peek(p) == '"';
    bool escaped = false;
    p->at += quoted;
    for (;; p->at++) {
        int c = peek(p);
        if (c < 0) {
            return malformed(p, "Unexpected end of input.");
        }
        if (c == '\\') {
            p->at++;
            if (peek(p) < 0) {
                return malformed(p, "Unexpected end of input.");
            }
            buf[n++] = (char)peek(p);
            keep = n;
            escaped = true;
            continue;
        }
        if (quoted && c == '"') {
            p->at++;
            keep = n;
            break;
        }
        if (!quoted && (c == '"' || c == '{')) {
            return malformed(p, c == '"' ? "Unexpected array element." : "Unexpected \"{\" character.");
        }
        if (!quoted && (c == '}' || c == (uint8_t)p->delim)) {
            break;
        }
        buf[n++] = (char)c;
        if (!ascii_space((char)c)) {
            keep = n;
        }
    }
    n = quoted ? n : keep;
    if (!quoted && n == 0) {
        return malformed(p, p->at < p->text.len && p->text.p[p->at] == '}' ? "Unexpected \"}\" character."
                                                                           : "Unexpected \",\" character.");
    }
    if (!quoted && !escaped && str_eq_ascii_nocase((Str){buf, n}, STR_LIT("NULL"))) {
        return array_builder_add(&p->builder, NULL, false) ? ST_OK : ctx_nomem(fx->cx, 0);
    }
    uint64_t value[2] VALUE_ALIGNED;
    Status st = type_in(fx, &p->elem, (Str){buf, n}, fx->arena, value);
    st = st != ST_OK ? st : ctx_work(fx->cx, n + 32);
    if (st != ST_OK) {
        return st;
    }
    return array_builder_add(&p->builder, value, false) ? ST_OK : ctx_nomem(fx->cx, 0);
}

static Status ragged(ArrayParser *p)
{
    return malformed(p, "Multidimensional arrays must have sub-arrays with matching dimensions.");
}

/* What stands between braces at this depth; p->at is behind '{'. Depth is at most 6: no stack check needed. */
static Status parse_level(ArrayParser *p, int depth)
{
    int32_t count = 0;
    skip_space(p);
    if (peek(p) == '}' && depth == 0) {
        p->at++;
        return ST_OK;
    }
    for (;;) {
        Status st;
        skip_space(p);
        if (peek(p) == '{') {
            if (depth + 1 >= ARRAY_DIMS_MAX) {
                return err_set(p->fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                               "number of array dimensions (%d) exceeds the maximum allowed (%d)", depth + 2,
                               ARRAY_DIMS_MAX);
            }
            if (p->ndim >= 0 && depth + 1 >= p->ndim) {
                return malformed(p, "Unexpected \"{\" character.");
            }
            p->at++;
            st = parse_level(p, depth + 1);
        } else {
            if (p->ndim >= 0 && depth + 1 != p->ndim) {
                return ragged(p);
            }
            st = parse_element(p);
            p->ndim = depth + 1;
        }
        if (st != ST_OK) {
            return st;
        }
        count++;
        skip_space(p);
        if (peek(p) == (uint8_t)p->delim) {
            p->at++;
            continue;
        }
        if (peek(p) != '}') {
            return malformed(p, peek(p) < 0 ? "Unexpected end of input." : "Unexpected array element.");
        }
        p->at++;
        break;
    }
    if (p->dims[depth] != 0 && p->dims[depth] != count) {
        return ragged(p);
    }
    p->dims[depth] = count;
    return ST_OK;
}

Status array_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    ArrayParser p = {.fx = fx, .text = text, .heap = heap, .ndim = -1};
    int given = 0;
    Status st = value_type(type_element(t->oid), t->typmod, fx->cx->err, &p.elem);
    st = st == ST_OK ? record_element_type(fx, t, &p.elem) : st;
    if (st != ST_OK) {
        return st;
    }
    p.elem.phys = value_type_of(p.elem.oid).phys; /* numeric elements are in variable form */
    p.elem.precision = 0;
    p.elem.scale = 0;
    p.delim = type_by_oid(p.elem.oid)->delim;
    p.scratch = arena_alloc(fx->arena, text.len + 1);
    if (p.scratch == NULL) {
        return ctx_nomem(fx->cx, text.len);
    }
    array_builder_init(&p.builder, fx->arena, p.elem.oid);
    st = parse_bounds(&p, &given);
    if (st != ST_OK) {
        return st;
    }
    if (peek(&p) != '{') {
        return malformed(&p, given > 0 ? "Array contents must start with \"{\"."
                                       : "Array value must start with \"{\" or dimension information.");
    }
    int32_t want[ARRAY_DIMS_MAX];
    memcpy(want, p.dims, sizeof want);
    memset(p.dims, 0, sizeof p.dims);
    p.at++;
    st = parse_level(&p, 0);
    skip_space(&p);
    if (st == ST_OK && p.at != text.len) {
        st = malformed(&p, "Junk after closing right brace.");
    }
    if (st != ST_OK) {
        return st;
    }
    int ndim = p.ndim < 0 ? 0 : p.ndim;
    if (given > 0 && (given != ndim || memcmp(want, p.dims, sizeof *want * (size_t)ndim) != 0)) {
        return malformed(&p, "Specified array dimensions do not match array contents.");
    }
    for (int i = 0; i < ndim && given == 0; i++) {
        p.lower[i] = 1;
    }
    return array_builder_finish_dims(&p.builder, fx->cx, ndim, p.dims, p.lower, heap, out);
}

/* ---- text output ---- */

static bool needs_quotes(Str s, char delim)
{
    if (s.len == 0 || str_eq_ascii_nocase(s, STR_LIT("NULL"))) {
        return true;
    }
    for (size_t i = 0; i < s.len; i++) {
        char c = s.p[i];
        if (c == '"' || c == '\\' || c == '{' || c == '}' || c == delim || ascii_space(c)) {
            return true;
        }
    }
    return false;
}

static void put_element(StrBuf *sb, Str s, char delim)
{
    if (!needs_quotes(s, delim)) {
        strbuf_append(sb, s.p, s.len);
        return;
    }
    strbuf_putc(sb, '"');
    for (size_t i = 0; i < s.len; i++) {
        if (s.p[i] == '"' || s.p[i] == '\\') {
            strbuf_putc(sb, '\\');
        }
        strbuf_putc(sb, s.p[i]);
    }
    strbuf_putc(sb, '"');
}

static Status put_level(FnCtx *fx, const ArrayView *a, const ValueType *elem, char delim, int depth, uint32_t *io_next,
                        StrBuf *scratch, StrBuf *sb)
{
    strbuf_putc(sb, '{');
    for (int32_t i = 0; i < a->dims[depth]; i++) {
        Status st = ST_OK;
        if (i > 0) {
            strbuf_putc(sb, delim);
        }
        if (depth + 1 < a->ndim) {
            st = put_level(fx, a, elem, delim, depth + 1, io_next, scratch, sb);
        } else if (array_is_null(a, *io_next)) {
            strbuf_puts(sb, "NULL");
            ++*io_next;
        } else {
            uint64_t value[2] VALUE_ALIGNED;
            array_element(a, (*io_next)++, value);
            strbuf_reset(scratch);
            st = type_out(fx, elem, value, scratch);
            sb->failed |= scratch->failed; /* the next element resets it */
            put_element(sb, strbuf_str(scratch), delim);
            st = st != ST_OK ? st : ctx_work(fx->cx, scratch->len + 32);
        }
        if (st != ST_OK) {
            return st;
        }
    }
    strbuf_putc(sb, '}');
    return ST_OK;
}

Status array_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    ArrayView a;
    (void)t;
    array_view(value, &a);
    if (a.ndim == 0) {
        strbuf_puts(sb, "{}");
        return ST_OK;
    }
    ValueType elem = value_type_of(a.elem);
    bool plain_bounds = true;
    for (int i = 0; i < a.ndim; i++) {
        plain_bounds = plain_bounds && a.lower[i] == 1;
    }
    for (int i = 0; i < a.ndim && !plain_bounds; i++) {
        strbuf_printf(sb, "[%d:%d]", a.lower[i], a.lower[i] + a.dims[i] - 1);
    }
    if (!plain_bounds) {
        strbuf_putc(sb, '=');
    }
    StrBuf scratch;
    uint32_t next = 0;
    strbuf_init(&scratch, fx->cx->budget);
    Status st = put_level(fx, &a, &elem, type_by_oid(a.elem)->delim, 0, &next, &scratch, sb);
    if (st == ST_OK && scratch.failed) {
        st = ctx_nomem(fx->cx, scratch.len);
    }
    strbuf_done(&scratch);
    return st;
}

/* ---- binary ---- */

static Status bad_binary(FnCtx *fx, const char *what)
{
    return err_set(fx->cx->err, ST_INVALID_BINARY_REPRESENTATION, "%s", what);
}

static Status short_message(FnCtx *fx)
{
    return err_set(fx->cx->err, ST_PROTOCOL_VIOLATION, "insufficient data left in message");
}

static Status recv_head(FnCtx *fx, Str *io, Oid elem, Oid declared, int *out_ndim, int32_t *dims, int32_t *lower,
                        int64_t *out_n)
{
    if (io->len < 12) {
        return short_message(fx);
    }
    int32_t ndim = (int32_t)load_be32(io->p);
    uint32_t flags = load_be32(io->p + 4);
    Oid got = load_be32(io->p + 8);
    if (ndim < 0 || ndim > ARRAY_DIMS_MAX) {
        return ndim < 0
                   ? bad_binary(fx, "invalid number of dimensions")
                   : err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                             "number of array dimensions (%d) exceeds the maximum allowed (%d)", ndim, ARRAY_DIMS_MAX);
    }
    if (flags > 1) {
        return bad_binary(fx, "invalid array flags");
    }
    if (sent_type_conflicts(got, elem)) {
        return err_set(fx->cx->err, ST_DATATYPE_MISMATCH,
                       "binary data has array element type %u instead of expected %u", got, declared);
    }
    if (io->len - 12 < (size_t)ndim * 8) {
        return short_message(fx);
    }
    for (int i = 0; i < ndim; i++) {
        dims[i] = (int32_t)load_be32(io->p + 12 + 8 * i);
        lower[i] = (int32_t)load_be32(io->p + 16 + 8 * i);
    }
    uint32_t n;
    Status st = array_check_shape(fx->cx->err, ndim, dims, lower, &n);
    if (st != ST_OK) {
        return st;
    }
    io->p += 12 + 8 * ndim;
    io->len -= 12 + (size_t)ndim * 8;
    *out_ndim = n == 0 ? 0 : ndim;
    *out_n = n;
    return ST_OK;
}

/* What the elements are to others: the base type, or the domain. */
static Status declared_element(FnCtx *fx, const ValueType *t, Oid base, Oid *out)
{
    const NameHooks *names = fx->facts->names;
    RecordFields f = {0};
    Status st = t->domain != 0 && names != NULL && names->record_fields != NULL
                    ? names->record_fields(names->arg, fx, t->domain, &f)
                    : ST_OK;
    *out = f.n == 1 ? type_declared(&f.types[0]) : base;
    return st;
}

static Status recv_element(FnCtx *fx, Str *io, const ValueType *elem, ArrayBuilder *b)
{
    if (io->len < 4) {
        return short_message(fx);
    }
    int32_t len = (int32_t)load_be32(io->p);
    io->p += 4;
    io->len -= 4;
    uint64_t value[2] VALUE_ALIGNED;
    if (len == -1) {
        return array_builder_add(b, NULL, false) ? ST_OK : ctx_nomem(fx->cx, 0);
    }
    if (len < -1 || (size_t)len > io->len) {
        return bad_binary(fx, "insufficient data left in message");
    }
    Status st = type_recv(fx, elem, (Str){io->p, (size_t)len}, fx->arena, value);
    io->p += len;
    io->len -= (size_t)len;
    st = st != ST_OK ? st : ctx_work(fx->cx, (size_t)len / 4 + 32);
    return st != ST_OK ? st : array_builder_add(b, value, false) ? ST_OK : ctx_nomem(fx->cx, 0);
}

Status array_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out)
{
    ValueType elem = value_type_of(type_element(t->oid));
    elem.typmod = t->typmod;
    ArrayBuilder b;
    int ndim = 0;
    int64_t n = 0;
    int32_t dims[ARRAY_DIMS_MAX];
    int32_t lower[ARRAY_DIMS_MAX];
    Oid declared;
    Status st = declared_element(fx, t, elem.oid, &declared);
    st = st == ST_OK ? record_element_type(fx, t, &elem) : st;
    st = st == ST_OK ? recv_head(fx, &bytes, elem.oid, declared, &ndim, dims, lower, &n) : st;
    if (st != ST_OK) {
        return st;
    }
    array_builder_init(&b, fx->arena, elem.oid);
    for (int64_t i = 0; i < n && st == ST_OK; i++) {
        st = recv_element(fx, &bytes, &elem, &b);
    }
    if (st == ST_OK && bytes.len != 0) {
        st = bad_binary(fx, "incorrect binary data format");
    }
    bool is_vector = t->oid == OID_INT2VECTOR || t->oid == OID_OIDVECTOR;
    if (st == ST_OK && is_vector && (ndim != 1 || lower[0] != 0 || b.has_nulls)) {
        return bad_binary(fx, t->oid == OID_OIDVECTOR ? "invalid oidvector data" : "invalid int2vector data");
    }
    return st != ST_OK ? st : array_builder_finish_dims(&b, fx->cx, ndim, dims, lower, heap, out);
}

Status array_send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    ArrayView a;
    Oid declared;
    array_view(value, &a);
    ValueType elem = value_type_of(a.elem);
    Status found = declared_element(fx, t, a.elem, &declared);
    found = found == ST_OK ? record_element_type(fx, t, &elem) : found;
    if (found != ST_OK) {
        return found;
    }
    put_be32(sb, (uint32_t)a.ndim);
    put_be32(sb, a.nulls != NULL);
    put_be32(sb, declared);
    for (int i = 0; i < a.ndim; i++) {
        put_be32(sb, (uint32_t)a.dims[i]);
        put_be32(sb, (uint32_t)a.lower[i]);
    }
    for (uint32_t i = 0; i < a.n; i++) {
        if (array_is_null(&a, i)) {
            put_be32(sb, UINT32_MAX);
            continue;
        }
        uint64_t v[2] VALUE_ALIGNED;
        array_element(&a, i, v);
        size_t at = sb->len;
        put_be32(sb, 0);
        Status st = type_send(fx, &elem, v, sb);
        st = st != ST_OK ? st : ctx_work(fx->cx, 32);
        if (st != ST_OK) {
            return st;
        }
        if (!sb->failed) {
            store_be32(sb->p + at, (uint32_t)(sb->len - at - 4));
        }
    }
    return ST_OK;
}
