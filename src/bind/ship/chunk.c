/*
 * bind/ship/chunk.c: rows and parameters as bytes (see ship.h). The README has the format.
 *
 * Without a selection the null bits and the values of a column of fixed width are copied as whole arrays. The receiver copies
 * them once more, for their alignment; long strings stay where they are.
 */
#include "access/numeric_view.h"
#include "base/try.h"
#include "bind/ship/ship_int.h"
#include "expr/long_ref.h"
#include "types/numeric/num_kernels.h"

enum { COLUMN_CONSTANT = 1, COLUMN_HAS_NULLS = 2 };
enum { COUNT_BYTES = 4, COLUMN_HEAD_BYTES = 4, LENGTH_BYTES = 4, NUMERIC_HEAD_BYTES = 4, HEAP_CHUNK_BYTES = 4096 };

/* Room for `len` more bytes, which the caller fills. NULL: no memory. */
static char *extend(StrBuf *b, size_t len)
{
    if (!strbuf_reserve(b, len)) {
        return NULL;
    }
    char *p = b->p + b->len;
    b->len += len;
    b->p[b->len] = '\0';
    return p;
}

static Status take_bytes(Ctx *cx, Str *io, size_t len, const char **out)
{
    if (len > io->len) {
        (void)ship_malformed(cx, "length");
        return ST_PROTOCOL_VIOLATION;
    }
    *out = io->p;
    *io = (Str){io->p + len, io->len - len};
    return ST_OK;
}

static Status take_string(Ctx *cx, Str *io, uint32_t len, StrView *out)
{
    const char *p = NULL;
    TRY(take_bytes(cx, io, len <= VALUE_BYTES_MAX ? len : SIZE_MAX, &p));
    *out = strview_make(p, len);
    return ST_OK;
}

/* Another process would take the reference for the value (L2 of exec/long_values). */
static Status refuse_reference(Ctx *cx)
{
    return err_set(cx->err, ST_INTERNAL, "a long value was to be sent to another group without being read");
}

/* ---- parameters ---- */

Status ship_put_params(Ctx *cx, const ValueType *types, const ExprParam *params, uint32_t n, StrBuf *out)
{
    for (uint32_t i = 0; i < n; i++) {
        const ExprValue *value = &params[i].value;
        if (param_is_long_ref(&types[i], &params[i])) {
            return refuse_reference(cx);
        }
        strbuf_putc(out, (char)params[i].is_null);
        if (!params[i].is_null && types[i].phys == P_STR) {
            strbuf_append(out, &value->str.len, LENGTH_BYTES);
            strbuf_append(out, strview_ptr(&value->str), value->str.len);
        } else if (!params[i].is_null) {
            strbuf_append(out, value, phys_bytes((PhysType)types[i].phys));
        }
    }
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

static Status take_param(Ctx *cx, PhysType phys, Str *io, ExprParam *out)
{
    const char *p = NULL;
    TRY(take_bytes(cx, io, 1, &p));
    *out = (ExprParam){.value.i128 = 0, .is_null = *p != 0};
    if (out->is_null) {
        return ST_OK;
    }
    TRY(take_bytes(cx, io, phys == P_STR ? LENGTH_BYTES : phys_bytes(phys), &p));
    if (phys == P_STR) {
        return take_string(cx, io, load_u32(p), &out->value.str);
    }
    memcpy(&out->value, p, phys_bytes(phys));
    return ST_OK;
}

Status ship_take_params(Ctx *cx, const ValueType *types, uint32_t n, Str *io_bytes, ExprParam *out_params)
{
    for (uint32_t i = 0; i < n; i++) {
        TRY(take_param(cx, (PhysType)types[i].phys, io_bytes, &out_params[i]));
    }
    return ST_OK;
}

/* ---- putting a chunk ---- */

/* The null bits of the rows, without gaps. False: none is set. */
static bool gather_nulls(const Vector *v, const uint16_t *sel, uint32_t n, uint64_t *out_words)
{
    const size_t n_words = vec_null_words(n);
    uint64_t any = 0;
    if (v->nulls == NULL) {
        return false;
    }
    if (sel == NULL) {
        memcpy(out_words, v->nulls, n_words * sizeof *out_words);
        out_words[n_words - 1] &= UINT64_MAX >> (n_words * 64 - n);
    } else {
        memset(out_words, 0, n_words * sizeof *out_words);
        for (uint32_t i = 0; i < n; i++) {
            out_words[i / 64] |= (v->nulls[sel[i] / 64] >> (sel[i] % 64) & 1) << (i % 64);
        }
    }
    for (size_t i = 0; i < n_words; i++) {
        any |= out_words[i];
    }
    return any != 0;
}

static inline void gather(char *to, const char *from, const uint16_t *sel, uint32_t n, size_t width)
{
    for (uint32_t i = 0; i < n; i++) {
        memcpy(to + i * width, from + sel[i] * width, width);
    }
}

static void put_fixed(const Vector *v, const uint16_t *sel, uint32_t n, StrBuf *out)
{
    const size_t width = phys_bytes((PhysType)v->phys);
    char *p = extend(out, n * width);
    if (p == NULL) {
        return;
    }
    /* A constant width makes each copy one instruction. */
    switch (sel != NULL ? width : 0) {
    case 0: memcpy(p, v->data, n * width); break;
    case 1: gather(p, v->data, sel, n, 1); break;
    case 2: gather(p, v->data, sel, n, 2); break;
    case 4: gather(p, v->data, sel, n, 4); break;
    case 8: gather(p, v->data, sel, n, 8); break;
    default: gather(p, v->data, sel, n, 16); break;
    }
}

static void put_strings(const Vector *v, const uint16_t *sel, uint32_t n, StrBuf *out)
{
    const StrView *views = v->data;
    const size_t lengths_at = out->len;
    char *lengths = extend(out, (size_t)n * LENGTH_BYTES);
    size_t total = 0;
    for (uint32_t i = 0; lengths != NULL && i < n; i++) {
        const uint32_t row = sel_row(sel, i), len = vec_is_null(v, row) ? 0 : views[row].len;
        store_u32(lengths + (size_t)i * LENGTH_BYTES, len);
        total += len;
    }
    char *p = lengths != NULL ? extend(out, total) : NULL;
    for (uint32_t i = 0; p != NULL && i < n; i++) {
        const uint32_t len = load_u32(out->p + lengths_at + (size_t)i * LENGTH_BYTES);
        if (len > 0) {
            memcpy(p, strview_ptr(&views[sel_row(sel, i)]), len);
            p += len;
        }
    }
}

static void put_column(const ValueType *type, const Vector *v, const uint16_t *sel, uint32_t n, StrBuf *out)
{
    uint64_t nulls[VECTOR_SIZE / 64];
    const bool is_constant = v->kind == VEC_CONSTANT;
    ASSERT(v->phys == type->phys);
    sel = is_constant ? NULL : sel;
    n = is_constant ? 1 : n;
    const bool has_nulls = gather_nulls(v, sel, n, nulls);
    const uint8_t head[COLUMN_HEAD_BYTES] = {
        type->phys, type->precision, (uint8_t)type->scale,
        (uint8_t)((is_constant ? COLUMN_CONSTANT : 0) | (has_nulls ? COLUMN_HAS_NULLS : 0))};
    strbuf_append(out, head, sizeof head);
    if (has_nulls) {
        strbuf_append(out, nulls, (n + 7) / 8);
    }
    if (type->phys == P_STR) {
        put_strings(v, sel, n, out);
    } else {
        put_fixed(v, sel, n, out);
    }
}

Status ship_put_chunk(Ctx *cx, const ValueType *types, uint32_t n_columns, const Chunk *chunk, StrBuf *out)
{
    const uint32_t n = chunk_rows(chunk);
    ASSERT(n <= VECTOR_SIZE && n_columns <= chunk->ncolumns);
    strbuf_append(out, &n, COUNT_BYTES);
    for (uint32_t i = 0; n > 0 && i < n_columns; i++) {
        for (uint32_t k = 0; types[i].phys == P_STR && k < n; k++) {
            if (vec_is_long_ref(&chunk->columns[i], sel_row(chunk->sel, k))) {
                return refuse_reference(cx);
            }
        }
        put_column(&types[i], &chunk->columns[i], chunk->sel, n, out);
    }
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

/* ---- taking a chunk ---- */

/* As vec_init, but the caller fills the values. */
static Status new_vector(Ctx *cx, Arena *arena, PhysType phys, uint32_t capacity, Vector *out)
{
    *out = (Vector){.phys = (uint8_t)phys, .capacity = capacity};
    out->data = out->own_data = arena_alloc(arena, phys_bytes(phys) * capacity);
    out->null_words = ARENA_ARRAY(arena, uint64_t, vec_null_words(capacity));
    arena_init(&out->heap, arena->budget, HEAP_CHUNK_BYTES);
    return out->data != NULL && out->null_words != NULL ? ST_OK : ctx_nomem(cx, phys_bytes(phys) * capacity);
}

static Status take_values(Ctx *cx, Str *io, uint32_t n, Vector *v)
{
    const size_t width = v->phys == P_STR ? LENGTH_BYTES : phys_bytes((PhysType)v->phys);
    const char *p = NULL;
    TRY(take_bytes(cx, io, n * width, &p));
    if (v->phys != P_STR) {
        memcpy(v->data, p, n * width);
        return ST_OK;
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(take_string(cx, io, load_u32(p + i * width), (StrView *)v->data + i));
    }
    return ST_OK;
}

/* The layout of types/numeric/numeric.h. */
static bool is_variable_numeric(const StrView *value)
{
    enum { KIND_SHIFT = 14, KIND_SPECIAL = 2, SPECIAL_LAST = KIND_SPECIAL << KIND_SHIFT | 2 };
    const char *p = strview_ptr(value);
    if (value->len == STRVIEW_INLINE && numeric_is_dense(p)) { /* Any such bytes are a number. */
        return true;
    }
    bool is = value->len >= NUMERIC_HEAD_BYTES && value->len % sizeof(uint32_t) == 0 && load_u16(p) <= SPECIAL_LAST;
    for (uint32_t at = NUMERIC_HEAD_BYTES; is && at < value->len; at += sizeof(uint32_t)) {
        const uint32_t limb = load_u32(p + at);
        is = limb < NUM_BASE && (limb != 0 || (at > NUMERIC_HEAD_BYTES && at + sizeof limb < value->len));
    }
    return is;
}

static Status convert_numeric(Ctx *cx, Arena *arena, const ValueType *from, const void *value, const ValueType *to,
                              void *out_value)
{
    Num number;
    if (from->phys == P_STR && !is_variable_numeric(value)) {
        return ship_malformed(cx, "numeric value");
    }
    TRY(num_load(cx, arena, from, value, &number));
    return num_store(cx, arena, to, &number, out_value);
}

static Status convert_numerics(Ctx *cx, Arena *arena, const ValueType *from, const ValueType *to, uint32_t n,
                               Vector *io)
{
    const Vector sent = *io;
    io->phys = to->phys;
    io->data = io->own_data = arena_array0(arena, io->capacity, phys_bytes((PhysType)to->phys));
    if (io->data == NULL) {
        return ctx_nomem(cx, io->capacity * phys_bytes((PhysType)to->phys));
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(vec_is_null(io, i) ? ST_OK : convert_numeric(cx, arena, from, vec_at(&sent, i), to, vec_at(io, i)));
    }
    return ST_OK;
}

static Status take_column(Ctx *cx, Arena *arena, const ValueType *type, uint32_t rows, Str *io, Vector *out)
{
    const char *p = NULL;
    TRY(take_bytes(cx, io, COLUMN_HEAD_BYTES, &p));
    const uint8_t *head = (const uint8_t *)p, flags = head[3];
    const ValueType sent = {.oid = type->oid, .typmod = -1, .phys = head[0], .precision = head[1], .scale = head[2]};
    const bool fits =
        type->oid == OID_NUMERIC ? ship_is_form(sent.phys, sent.precision, sent.scale) : rep_same(&sent, type);
    if (!fits || flags > (COLUMN_CONSTANT | COLUMN_HAS_NULLS)) {
        return ship_malformed(cx, "column");
    }
    const uint32_t n = (flags & COLUMN_CONSTANT) != 0 ? 1 : rows;
    TRY(new_vector(cx, arena, (PhysType)sent.phys, rows, out));
    out->kind = (flags & COLUMN_CONSTANT) != 0 ? VEC_CONSTANT : VEC_FLAT;
    if ((flags & COLUMN_HAS_NULLS) != 0) {
        TRY(take_bytes(cx, io, (n + 7) / 8, &p));
        out->nulls = memcpy(out->null_words, p, (n + 7) / 8);
    }
    TRY(take_values(cx, io, n, out));
    return rep_same(&sent, type) ? ST_OK : convert_numerics(cx, arena, &sent, type, n, out);
}

Status ship_take_chunk(Ctx *cx, Arena *arena, const ValueType *types, uint32_t n_columns, Str *io_bytes,
                       Chunk **out_chunk)
{
    const char *p = NULL;
    TRY(take_bytes(cx, io_bytes, COUNT_BYTES, &p));
    const uint32_t rows = load_u32(p), capacity = rows > 0 ? rows : 1;
    if (rows > VECTOR_SIZE) {
        return ship_malformed(cx, "number of rows");
    }
    Chunk *chunk = ARENA_NEW(arena, Chunk);
    Vector *columns = ARENA_ARRAY(arena, Vector, n_columns);
    uint16_t *sel_words = arena_alloc(arena, capacity * sizeof *sel_words);
    if (chunk == NULL || columns == NULL || sel_words == NULL) {
        return ctx_nomem(cx, n_columns * sizeof *columns);
    }
    for (uint32_t i = 0; i < n_columns; i++) {
        TRY(rows > 0 ? take_column(cx, arena, &types[i], rows, io_bytes, &columns[i])
                     : new_vector(cx, arena, (PhysType)types[i].phys, capacity, &columns[i]));
    }
    *chunk =
        (Chunk){.columns = columns, .ncolumns = n_columns, .capacity = capacity, .count = rows, .sel_words = sel_words};
    *out_chunk = chunk;
    return ST_OK;
}
