/*
 * types/extensions/cube/value.c: the text and binary forms of cubes, and their order.
 *
 * Cubes are ordered by their lower corners, then by their upper corners, then by the number of dimensions. PostgreSQL
 * does the same for cubes of one number of dimensions and for points. Its rule for the rest is not transitive.
 */
#include <math.h>

#include "base/rng.h"
#include "types/extensions/cube/cube.h"
#include "types/io.h"
#include "types/text/text_format.h"

#define CUBE_POINT UINT32_C(0x80000000)

/* ---- the stored form ---- */

void cube_load(const StrView *value, Cube *out)
{
    const Str bytes = strview_str(value);
    const uint32_t header = load_u32(bytes.p);
    out->n = header & ~CUBE_POINT;
    const size_t corner_bytes = out->n * sizeof(double), second_at = (header & CUBE_POINT) != 0 ? 0 : corner_bytes;
    ASSERT(out->n <= CUBE_DIMENSIONS_MAX && bytes.len == sizeof header + second_at + corner_bytes);
    memcpy(out->first, bytes.p + sizeof header, corner_bytes);
    memcpy(out->second, bytes.p + sizeof header + second_at, corner_bytes);
}

bool cube_is_point(const Cube *c)
{
    bool is = true;
    for (unsigned i = 0; i < c->n; i++) {
        is &= c->first[i] == c->second[i] || (isnan(c->first[i]) && isnan(c->second[i]));
    }
    return is;
}

void cube_append(const Cube *c, StrBuf *out)
{
    const bool is_point = cube_is_point(c);
    const uint32_t header = c->n | (is_point ? CUBE_POINT : 0);
    strbuf_append(out, &header, sizeof header);
    strbuf_append(out, c->first, c->n * sizeof(double));
    strbuf_append(out, c->second, is_point ? 0 : c->n * sizeof(double));
}

static Status store(Ctx *cx, const Cube *c, Arena *heap, void *out)
{
    StrBuf bytes;
    strbuf_init(&bytes, cx->budget);
    cube_append(c, &bytes);
    const Status st = !bytes.failed && heap_str(heap, bytes.p, bytes.len, out) ? ST_OK : ctx_nomem(cx, sizeof *c);
    strbuf_done(&bytes);
    return st;
}

/* ---- text ---- */

typedef struct Reader {
    Error *err;
    Str rest;
} Reader;

static Status refuse(const Reader *r, const char *detail)
{
    const Status st = err_set(r->err, ST_INVALID_TEXT_REPRESENTATION, "invalid input syntax for cube");
    if (detail != NULL) {
        err_detail(r->err, "%s", detail);
    } else if (r->rest.len > 0) {
        err_detail(r->err, "syntax error at or near \"%.*s\"", (int)utf8_prefix_bytes(r->rest.p, r->rest.len, 1),
                   r->rest.p);
    } else {
        err_detail(r->err, "syntax error at end of input");
    }
    return st;
}

static bool accept(Reader *r, char c)
{
    r->rest = str_trim(r->rest);
    const bool is_next = r->rest.len > 0 && r->rest.p[0] == c;
    r->rest = (Str){r->rest.p + is_next, r->rest.len - is_next};
    return is_next;
}

static Status read_number(Reader *r, double *out)
{
    size_t len = 0;
    r->rest = str_trim(r->rest);
    while (len < r->rest.len && strchr(",()[]", r->rest.p[len]) == NULL && !ascii_space(r->rest.p[len])) {
        len++;
    }
    const Status st = float8_parse(r->err, (Str){r->rest.p, len}, out);
    if (st == ST_INVALID_TEXT_REPRESENTATION) {
        err_clear(r->err);
        return refuse(r, NULL);
    }
    r->rest = (Str){r->rest.p + len, r->rest.len - len};
    return st;
}

static Status read_numbers(Reader *r, double *out_numbers, unsigned *out_n)
{
    *out_n = 0;
    do {
        TRY(*out_n < CUBE_DIMENSIONS_MAX ? read_number(r, &out_numbers[(*out_n)++])
                                         : refuse(r, "A cube cannot have more than 100 dimensions."));
    } while (accept(r, ','));
    return ST_OK;
}

static Status read_corner(Reader *r, double *out_numbers, unsigned *out_n)
{
    *out_n = 0;
    TRY(accept(r, '(') ? ST_OK : refuse(r, NULL));
    if (accept(r, ')')) {
        return ST_OK;
    }
    TRY(read_numbers(r, out_numbers, out_n));
    return accept(r, ')') ? ST_OK : refuse(r, NULL);
}

/* "1, 2", "(1, 2)", "(1, 2),(3, 4)", or the last in square brackets. */
static Status read_cube(Reader *r, Cube *out)
{
    const bool has_brackets = accept(r, '['), is_bare = !has_brackets && (r->rest.len == 0 || r->rest.p[0] != '(');
    unsigned n_second = 0;
    TRY(is_bare ? read_numbers(r, out->first, &out->n) : read_corner(r, out->first, &out->n));
    if (is_bare || !accept(r, ',')) {
        memcpy(out->second, out->first, out->n * sizeof(double));
        return has_brackets || r->rest.len > 0 ? refuse(r, NULL) : ST_OK;
    }
    TRY(read_corner(r, out->second, &n_second));
    TRY((has_brackets && !accept(r, ']')) || r->rest.len > 0 ? refuse(r, NULL) : ST_OK);
    return n_second == out->n ? ST_OK : refuse(r, "The two corners have different numbers of dimensions.");
}

static Status input(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    (void)t;
    Cube c;
    TRY(check_utf8(fx->cx->err, text));
    TRY(read_cube(&(Reader){fx->cx->err, text}, &c));
    return store(fx->cx, &c, heap, out);
}

static void put_corner(const FnCtx *fx, const double *corner, unsigned n, StrBuf *out)
{
    strbuf_putc(out, '(');
    for (unsigned i = 0; i < n; i++) {
        char text[FLOAT_TEXT_BYTES];
        strbuf_puts(out, i > 0 ? ", " : "");
        strbuf_append(out, text, float8_text(corner[i], fx->facts->extra_float_digits, text));
    }
    strbuf_putc(out, ')');
}

static Status output(FnCtx *fx, const ValueType *t, const void *value, StrBuf *out)
{
    (void)t;
    Cube c;
    cube_load(value, &c);
    put_corner(fx, c.first, c.n, out);
    if (!cube_is_point(&c)) {
        strbuf_putc(out, ',');
        put_corner(fx, c.second, c.n, out);
    }
    return ST_OK;
}

/* ---- the binary form ---- */

static Status receive(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out)
{
    (void)t;
    const uint32_t header = bytes.len >= sizeof(uint32_t) ? load_be32(bytes.p) : 0;
    Cube c = {.n = header & ~CUBE_POINT};
    if (c.n > CUBE_DIMENSIONS_MAX) {
        return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "cube dimension is too large");
    }
    const size_t second_at = (header & CUBE_POINT) != 0 ? 0 : c.n * sizeof(double);
    TRY(recv_size(fx->cx->err, bytes, sizeof header + second_at + c.n * sizeof(double)));
    for (unsigned i = 0; i < c.n; i++) {
        const char *at = bytes.p + sizeof header + i * sizeof(double);
        store_u64(&c.first[i], load_be64(at));
        store_u64(&c.second[i], load_be64(at + second_at));
    }
    return store(fx->cx, &c, heap, out);
}

static Status send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *out)
{
    (void)fx, (void)t;
    const Str bytes = strview_str(value);
    put_be32(out, load_u32(bytes.p));
    for (size_t at = sizeof(uint32_t); at < bytes.len; at += sizeof(double)) {
        put_be64(out, load_u64(bytes.p + at));
    }
    return ST_OK;
}

/* ---- order ---- */

#define RANK_OF_ZERO (UINT64_C(1) << 63)

/* A coordinate of the lower or upper corner as a number of the same order. Both zeros are one, and NaN is the greatest. */
static uint64_t rank_of(const Cube *c, bool is_upper, unsigned i)
{
    const double x = is_upper ? cube_high(c, i) : cube_low(c, i), size = fabs(x);
    return isnan(x) ? UINT64_MAX : x < 0 ? RANK_OF_ZERO - load_u64(&size) : RANK_OF_ZERO + load_u64(&size);
}

static int compare(const ValueType *t, const void *left, const void *right)
{
    (void)t;
    Cube a, b;
    cube_load(left, &a);
    cube_load(right, &b);
    for (int is_upper = 0; is_upper < 2; is_upper++) {
        for (unsigned i = 0; i < a.n || i < b.n; i++) {
            const uint64_t x = rank_of(&a, is_upper, i), y = rank_of(&b, is_upper, i);
            if (x != y) {
                return x < y ? -1 : 1;
            }
        }
    }
    return (a.n > b.n) - (a.n < b.n);
}

static uint64_t hash(const ValueType *t, const void *value)
{
    (void)t;
    Cube c;
    cube_load(value, &c);
    uint64_t h = mix64(c.n);
    for (unsigned i = 0; i < c.n; i++) {
        h = mix64(mix64(h ^ rank_of(&c, false, i)) ^ rank_of(&c, true, i));
    }
    return h;
}

/*
 * A corner is its coordinates other than 0, each behind its sign and its dimension, and then a mark that lies between
 * the signs. So corners compare as if they went on with zeros.
 */
static void key(const ValueType *t, const void *value, StrBuf *out)
{
    enum { NEGATIVE = 1, END, POSITIVE };
    (void)t;
    Cube c;
    cube_load(value, &c);
    for (int is_upper = 0; is_upper < 2; is_upper++) {
        for (unsigned i = 0; i < c.n; i++) {
            const uint64_t rank = rank_of(&c, is_upper, i);
            if (rank != RANK_OF_ZERO) {
                strbuf_putc(out, rank < RANK_OF_ZERO ? NEGATIVE : POSITIVE);
                strbuf_putc(out, (char)(rank < RANK_OF_ZERO ? i : CUBE_DIMENSIONS_MAX - i));
                put_be64(out, rank);
            }
        }
        strbuf_putc(out, END);
    }
    strbuf_putc(out, (char)c.n);
}

const TypeOps CUBE_OPS = {
    .in = input, .recv = receive, .out = output, .send = send, .compare = compare, .hash = hash, .key = key};
