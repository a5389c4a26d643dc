/*
 * exec/tuples.c: rows side by side in memory (see collect.h).
 *
 * Values are written and read column by column, so that each loop knows its type; a row's values share cache lines, which is what
 * access in random order wants. Columns are laid out by falling alignment: no padding between them.
 */
#include "base/allocator.h"
#include "exec/collect.h"
#include "expr/slices.h"
#include "types/text/collator.h"

#include <math.h>

enum { CHUNK_FEW = 64, TUPLES_FIRST = 64, STRINGS_CHUNK_BYTES = 4096 };

/*
 * jemalloc's calloc zeroes a large block by giving its pages back. Each page then costs a fault, and each call interrupts the
 * processors that other workers run on.
 */
void *table_alloc0(Budget *budget, size_t bytes)
{
    if (bytes < ALLOCATOR_MAPPED_BYTES) {
        void *block = mem_alloc(budget, bytes);
        return block != NULL ? memset(block, 0, bytes) : NULL;
    }
    void *block = mem_alloc0(budget, bytes);
    allocator_prefer_huge_pages(block, bytes);
    return block;
}

/* ---- layout ---- */

static uint32_t phys_align(uint8_t phys)
{
    return phys == P_STR ? _Alignof(StrView) : (uint32_t)phys_bytes((PhysType)phys);
}

static TupleEqual equality_of(const ValueType *t)
{
    switch (t->oid) {
    case OID_FLOAT4:
    case OID_FLOAT8: return TUPLE_EQ_FLOAT;
    case OID_TEXT:
    case OID_VARCHAR:
    case OID_NAME:
    case OID_BYTEA: return collator_is_deterministic(t->collator) ? TUPLE_EQ_STRING : TUPLE_EQ_COMPARE;
    case OID_INTERVAL: return TUPLE_EQ_COMPARE; /* a month is 30 days */
    default: return t->phys == P_STR ? TUPLE_EQ_COMPARE : TUPLE_EQ_BITS;
    }
}

Status tuples_open(Tuples *t, Op *op, Budget *budget, const ValueType *types, uint32_t n, bool heads, size_t tail_bytes)
{
    TupleColumn *columns = ARENA_ARRAY(op_arena(op), TupleColumn, n);
    if (columns == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *columns);
    }
    *t = (Tuples){.op = op, .budget = budget, .columns = columns, .n_columns = n};
    t->head_bytes = heads ? sizeof(TupleHead) : 0;
    uint32_t at = t->head_bytes;
    uint32_t align_max = heads ? _Alignof(TupleHead) : 1;
    for (uint32_t align = 16; align > 0; align /= 2) {
        for (uint32_t i = 0; i < n; i++) {
            if (phys_align(types[i].phys) != align) {
                continue;
            }
            columns[i] = (TupleColumn){
                .type = types[i],
                .at = at,
                .equal = (uint8_t)equality_of(&types[i]),
                .compare = type_compare(&types[i]),
            };
            at += (uint32_t)phys_bytes((PhysType)types[i].phys);
            align_max = align > align_max ? align : align_max;
        }
    }
    t->nulls_at = at;
    t->tail_at = (at + (n + 7) / 8 + 15) / 16 * 16;
    t->stride = tail_bytes > 0 ? t->tail_at + (uint32_t)((tail_bytes + 15) / 16 * 16)
                               : (at + (n + 7) / 8 + align_max - 1) / align_max * align_max;
    arena_init(&t->strings, budget, STRINGS_CHUNK_BYTES);
    return ST_OK;
}

void tuples_clear(Tuples *t)
{
    if (t->budget == NULL) { /* never opened */
        return;
    }
    mem_free(t->budget, t->rows, (size_t)t->capacity * t->stride);
    t->rows = NULL;
    t->count = t->capacity = 0;
    arena_done(&t->strings);
    arena_init(&t->strings, t->budget, STRINGS_CHUNK_BYTES);
    for (uint32_t i = 0; i < t->n_columns; i++) {
        t->columns[i].nulls = false;
    }
}

/* A mapped block ends where a huge page ends: the rest would lie in small pages. */
static uint64_t fit_huge_pages(const Tuples *t, uint64_t capacity, uint64_t need)
{
    const uint64_t bytes = capacity * t->stride, whole = bytes - bytes % ALLOCATOR_HUGE_PAGE_BYTES;
    if (bytes < ALLOCATOR_MAPPED_BYTES || whole == bytes) {
        return capacity;
    }
    const bool is_enough = whole / t->stride >= need && whole > ALLOCATOR_MAPPED_BYTES;
    return (is_enough ? whole : whole + ALLOCATOR_HUGE_PAGE_BYTES) / t->stride;
}

/* As mem_realloc, but the first mapped block has its huge pages before the rows are copied to it. */
static char *move_rows(const Tuples *t, size_t bytes)
{
    const size_t old_bytes = (size_t)t->capacity * t->stride;
    const bool is_first_mapped = old_bytes < ALLOCATOR_MAPPED_BYTES && bytes >= ALLOCATOR_MAPPED_BYTES;
    char *rows = is_first_mapped ? mem_alloc(t->budget, bytes) : mem_realloc(t->budget, t->rows, old_bytes, bytes);
    allocator_prefer_huge_pages(rows, bytes);
    if (is_first_mapped && rows != NULL && t->rows != NULL) {
        memcpy(rows, t->rows, old_bytes);
        mem_free(t->budget, t->rows, old_bytes);
    }
    return rows;
}

Status tuples_reserve(Tuples *t, uint32_t more)
{
    uint64_t need = (uint64_t)t->count + more;
    if (need <= t->capacity) {
        return ST_OK;
    }
    uint64_t capacity = t->capacity * UINT64_C(2) > need ? t->capacity * UINT64_C(2) : need;
    capacity = fit_huge_pages(t, capacity > TUPLES_FIRST ? capacity : TUPLES_FIRST, need);
    size_t bytes = (size_t)capacity * t->stride;
    char *rows = capacity < UINT32_MAX ? move_rows(t, bytes) : NULL;
    if (rows == NULL) {
        return ctx_nomem(t->op->exec->cx, bytes);
    }
    t->rows = rows;
    t->capacity = (uint32_t)capacity;
    return ST_OK;
}

void tuples_trim(Tuples *t)
{
    if (t->count == 0 || t->count >= t->capacity / 2) {
        return;
    }
    char *rows = mem_realloc(t->budget, t->rows, (size_t)t->capacity * t->stride, (size_t)t->count * t->stride);
    if (rows != NULL) {
        t->rows = rows;
        t->capacity = t->count;
    }
}

/* ---- writing ---- */

#define PUT_VALUES(T)                                                                                                  \
    for (uint32_t i = 0; i < n; i++, to += t->stride) {                                                                \
        *(T *)(void *)to = ((const T *)v->data)[sel_row(sel, i) & mask];                                               \
    }                                                                                                                  \
    break

/* Returns whether a long string equals that of the row before, as one that a join repeats does. They then share a copy. */
static bool repeats_long_string(const Tuples *t, const StrView *s, const char *to)
{
    return UNLIKELY(s->len > COMPUTED_LONG_BYTES) && to >= t->rows + t->stride &&
           strview_eq(s, (const StrView *)(const void *)(to - t->stride));
}

static bool put_strings(Tuples *t, char *to, const Vector *v, const uint16_t *sel, uint32_t n)
{
    const StrView *from = v->data;
    uint32_t mask = vec_mask(v);
    for (uint32_t i = 0; i < n; i++, to += t->stride) {
        uint32_t row = sel_row(sel, i);
        const StrView *s = &from[row & mask];
        StrView *dest = (StrView *)(void *)to;
        if (vec_is_null(v, row)) {
            *dest = (StrView){0};
        } else if (s->len <= STRVIEW_INLINE) {
            *dest = *s;
        } else if (repeats_long_string(t, s, to)) {
            memcpy(dest, to - t->stride, sizeof *dest);
        } else if (!heap_str(&t->strings, s->ptr, s->len, dest)) {
            return false;
        }
    }
    return true;
}

static void put_nulls(Tuples *t, uint32_t column, const Vector *v, const uint16_t *sel, uint32_t n)
{
    char *to = tuple_at(t, t->count) + t->nulls_at + column / 8;
    for (uint32_t i = 0; i < n; i++, to += t->stride) {
        if (vec_is_null(v, sel_row(sel, i))) {
            *to = (char)(*to | 1 << (column % 8));
            t->columns[column].nulls = true;
        }
    }
}

static bool put_column(Tuples *t, uint32_t column, const Vector *v, const uint16_t *sel, uint32_t n)
{
    char *to = tuple_at(t, t->count) + t->columns[column].at;
    uint32_t mask = vec_mask(v);
    ASSERT(v->phys == t->columns[column].type.phys);
    if (v->nulls != NULL) {
        put_nulls(t, column, v, sel, n);
    }
    switch (v->phys) {
    case P_STR: return put_strings(t, to, v, sel, n);
    case P_BOOL: PUT_VALUES(uint8_t);
    case P_I16: PUT_VALUES(uint16_t);
    case P_I32:
    case P_F32: PUT_VALUES(uint32_t);
    case P_I64:
    case P_F64: PUT_VALUES(uint64_t);
    default: PUT_VALUES(Int128);
    }
    return true;
}

Status tuples_add(Tuples *t, const Vector *const *columns, const uint16_t *sel, uint32_t n)
{
    Status st = tuples_reserve(t, n);
    if (st != ST_OK) {
        return st;
    }
    if (n > 0) {
        memset(tuple_at(t, t->count), 0, (size_t)n * t->stride);
    }
    for (uint32_t i = 0; i < t->n_columns; i++) {
        if (!put_column(t, i, columns[i], sel, n)) {
            return ctx_nomem(t->op->exec->cx, STRINGS_CHUNK_BYTES);
        }
    }
    t->count += n;
    return ST_OK;
}

/* ---- reading ---- */

#define GET_VALUES(T)                                                                                                  \
    for (uint32_t i = 0; i < n; i++) {                                                                                 \
        ((T *)out->data)[sel_row(out_rows, i)] = *(const T *)(const void *)(from + (size_t)numbers[i] * t->stride);    \
    }                                                                                                                  \
    break

void tuples_get(const Tuples *t, uint32_t column, const uint32_t *numbers, uint32_t n, const uint16_t *out_rows,
                Vector *out)
{
    const TupleColumn *c = &t->columns[column];
    const char *from = t->rows + c->at;
    ASSERT(out->phys == c->type.phys && out->kind == VEC_FLAT && out->data == out->own_data);
    ASSERT(out_rows != NULL || n <= out->capacity);
    switch (out->phys) {
    case P_BOOL: GET_VALUES(uint8_t);
    case P_I16: GET_VALUES(uint16_t);
    case P_I32:
    case P_F32: GET_VALUES(uint32_t);
    case P_I64:
    case P_F64: GET_VALUES(uint64_t);
    case P_STR: GET_VALUES(StrView);
    default: GET_VALUES(Int128);
    }
    if (!c->nulls) {
        return;
    }
    from = t->rows + t->nulls_at + column / 8;
    for (uint32_t i = 0; i < n; i++) {
        if (from[(size_t)numbers[i] * t->stride] >> (column % 8) & 1) {
            vec_set_null(out, sel_row(out_rows, i));
        }
    }
}

/* ---- comparing ---- */

static bool float_eq(double a, double b)
{
    return a == b || (isnan(a) && isnan(b));
}

static bool value_eq(const TupleColumn *c, const void *a, const void *b)
{
    switch (c->equal) {
    case TUPLE_EQ_STRING: return strview_eq(a, b);
    case TUPLE_EQ_FLOAT:
        return c->type.phys == P_F32 ? float_eq((double)*(const float *)a, (double)*(const float *)b)
                                     : float_eq(*(const double *)a, *(const double *)b);
    case TUPLE_EQ_COMPARE: return (c->type.phys == P_STR && strview_eq(a, b)) || c->compare(&c->type, a, b) == 0;
    default: break;
    }
    switch (c->type.phys) {
    case P_BOOL: return *(const uint8_t *)a == *(const uint8_t *)b;
    case P_I16: return load_u16(a) == load_u16(b);
    case P_I32: return load_u32(a) == load_u32(b);
    case P_I64: return load_u64(a) == load_u64(b);
    default: return memcmp(a, b, sizeof(Int128)) == 0;
    }
}

bool tuple_values_equal(const TupleColumn *c, const Vector *a, uint32_t i, const Vector *b, uint32_t k)
{
    bool null = vec_is_null(a, i);
    return null || vec_is_null(b, k) ? null && vec_is_null(b, k) : value_eq(c, vec_at(a, i), vec_at(b, k));
}

bool tuples_rows_equal(const Tuples *t, const char *a, const char *b, uint32_t first_column)
{
    for (uint32_t i = first_column; i < t->n_columns; i++) {
        const TupleColumn *c = &t->columns[i];
        const bool a_null = a[t->nulls_at + i / 8] >> (i % 8) & 1, b_null = b[t->nulls_at + i / 8] >> (i % 8) & 1;
        if (a_null || b_null ? a_null != b_null : !value_eq(c, a + c->at, b + c->at)) {
            return false;
        }
    }
    return true;
}

/* `bytes`: so many equal bytes are equal values, and for TUPLE_EQ_BITS no others are. Under a NULL they are garbage. */
static inline __attribute__((always_inline)) uint32_t match_sized(size_t bytes, const Tuples *t, uint32_t column,
                                                                  const Vector *v, const uint32_t *numbers,
                                                                  bool null_equal, uint16_t *rows, uint32_t n,
                                                                  uint16_t *misses, uint32_t *io_misses)
{
    const TupleColumn c = t->columns[column];
    const Tuples table = *t;
    const Vector values = *v;
    uint32_t kept = 0;
    uint32_t missed = *io_misses;
    for (uint32_t i = 0; i < n; i++) {
        const uint16_t row = rows[i];
        const char *tuple = tuple_at(&table, numbers[row]);
        const char *value = (const char *)values.data + (row & vec_mask(&values)) * bytes;
        const bool null = vec_is_null(&values, row);
        const bool tuple_null = tuple[table.nulls_at + column / 8] >> (column % 8) & 1;
        const bool neither = !(null | tuple_null);
        bool same = (neither & (memcmp(value, tuple + c.at, bytes) == 0)) | (null & tuple_null & null_equal);
        if (c.equal != TUPLE_EQ_BITS && neither && !same) {
            same = value_eq(&t->columns[column], value, tuple + c.at);
        }
        rows[kept] = row;
        kept += same;
        misses[missed] = row;
        missed += !same;
    }
    *io_misses = missed;
    return kept;
}

static uint32_t match_any(const Tuples *t, uint32_t column, const Vector *v, const uint32_t *numbers, bool null_equal,
                          uint16_t *rows, uint32_t n, uint16_t *misses, uint32_t *io_misses)
{
    switch (phys_bytes((PhysType)v->phys)) {
    case 1: return match_sized(1, t, column, v, numbers, null_equal, rows, n, misses, io_misses);
    case 2: return match_sized(2, t, column, v, numbers, null_equal, rows, n, misses, io_misses);
    case 4: return match_sized(4, t, column, v, numbers, null_equal, rows, n, misses, io_misses);
    case 8: return match_sized(8, t, column, v, numbers, null_equal, rows, n, misses, io_misses);
    default: return match_sized(16, t, column, v, numbers, null_equal, rows, n, misses, io_misses);
    }
}

/* Mostly all are equal, since their hashes are. From the first that is not, there are no branches. */
#define MATCH_VALUES(T)                                                                                                \
    while (kept < n && *(const T *)(const void *)(base + (size_t)numbers[rows[kept]] * t->stride) ==                   \
                           ((const T *)v->data)[rows[kept] & mask]) {                                                  \
        kept++;                                                                                                        \
    }                                                                                                                  \
    for (uint32_t i = kept; i < n; i++) {                                                                              \
        uint16_t row = rows[i];                                                                                        \
        T mine = *(const T *)(const void *)(base + (size_t)numbers[row] * t->stride);                                  \
        bool same = mine == ((const T *)v->data)[row & mask];                                                          \
        rows[kept] = row;                                                                                              \
        kept += same;                                                                                                  \
        misses[missed] = row;                                                                                          \
        missed += !same;                                                                                               \
    }                                                                                                                  \
    break

/* Up to 32 bytes are compared without a call. False may also mean that the strings are longer. */
static inline __attribute__((always_inline)) bool have_same_bytes(const StrView *a, const StrView *b)
{
    enum { HALF = 16 };
    const uint32_t len = b->len;
    if (len <= STRVIEW_INLINE) {
        return memcmp(a, b, sizeof *a) == 0;
    }
    if (len != a->len || len > 2 * HALF) {
        return len == a->len && a->ptr == b->ptr;
    }
    return len < HALF ? load_u64(a->ptr) == load_u64(b->ptr) && load_u64(a->ptr + len - 8) == load_u64(b->ptr + len - 8)
                      : memcmp(a->ptr, b->ptr, HALF) == 0 && memcmp(a->ptr + len - HALF, b->ptr + len - HALF, HALF) == 0;
}

/* Strings without NULLs. Equal ones are mostly the same in every byte, which is enough for any type. */
static uint32_t match_strings(const Tuples *t, uint32_t column, const Vector *v, const uint32_t *numbers,
                              uint16_t *rows, uint32_t n, uint16_t *misses, uint32_t *io_misses)
{
    const TupleColumn *c = &t->columns[column];
    const char *base = t->rows + c->at;
    uint32_t mask = vec_mask(v);
    uint32_t kept = 0;
    uint32_t missed = *io_misses;
    const size_t stride = t->stride;
    const StrView *values = v->data;
    while (kept < n && have_same_bytes((const StrView *)(const void *)(base + numbers[rows[kept]] * stride), &values[rows[kept] & mask])) {
        kept++; /* as in MATCH_VALUES */
    }
    for (uint32_t i = kept; i < n; i++) {
        uint16_t row = rows[i];
        const StrView *mine = (const StrView *)(const void *)(base + numbers[row] * stride);
        const StrView *other = &values[row & mask];
        if (LIKELY(have_same_bytes(mine, other)) || value_eq(c, other, mine)) {
            rows[kept++] = row;
        } else {
            misses[missed++] = row;
        }
    }
    *io_misses = missed;
    return kept;
}

uint32_t tuples_match(const Tuples *t, uint32_t column, const Vector *v, const uint32_t *numbers, bool null_equal,
                      uint16_t *rows, uint32_t n, uint16_t *misses, uint32_t *io_misses)
{
    const TupleColumn *c = &t->columns[column];
    ASSERT(v->phys == c->type.phys);
    if (v->phys == P_STR && !c->nulls && v->nulls == NULL) {
        return match_strings(t, column, v, numbers, rows, n, misses, io_misses);
    }
    if (c->nulls || v->nulls != NULL || c->equal != TUPLE_EQ_BITS) {
        return match_any(t, column, v, numbers, null_equal, rows, n, misses, io_misses);
    }
    const char *base = t->rows + c->at;
    uint32_t mask = vec_mask(v);
    uint32_t kept = 0;
    uint32_t missed = *io_misses;
    switch (v->phys) {
    case P_BOOL: MATCH_VALUES(uint8_t);
    case P_I16: MATCH_VALUES(uint16_t);
    case P_I32: MATCH_VALUES(uint32_t);
    case P_I64: MATCH_VALUES(uint64_t);
    default: MATCH_VALUES(Int128);
    }
    *io_misses = missed;
    return kept;
}

/* ---- vectors ---- */

Status chunk_room(Op *op, const ValueType *types, uint32_t n_columns, uint32_t rows, Chunk **io_chunk)
{
    Chunk *old = *io_chunk;
    Arena *a = op_arena(op);
    if (old != NULL && old->capacity >= rows) {
        return ST_OK;
    }
    uint32_t size = op->exec->env->vector_size;
    ASSERT(rows <= size);
    Chunk *c = ARENA_NEW(a, Chunk);
    if (c == NULL || !chunk_init(c, types, n_columns, rows > CHUNK_FEW || size < CHUNK_FEW ? size : CHUNK_FEW, a)) {
        return ctx_nomem(op->exec->cx, (size_t)n_columns * size * sizeof(uint64_t));
    }
    if (old != NULL) {
        chunk_done(old);
    }
    *io_chunk = c;
    return ST_OK;
}

#define GATHER_VALUES(T)                                                                                               \
    for (uint32_t i = 0; i < n; i++) {                                                                                 \
        ((T *)to->data)[i] = ((const T *)from->data)[rows[i] & mask];                                                  \
    }                                                                                                                  \
    break

void vec_gather(Vector *to, const Vector *from, const uint16_t *rows, uint32_t n)
{
    uint32_t mask = vec_mask(from);
    ASSERT(to->phys == from->phys && to->data == to->own_data && n <= to->capacity);
    switch (to->phys) {
    case P_BOOL: GATHER_VALUES(uint8_t);
    case P_I16: GATHER_VALUES(uint16_t);
    case P_I32:
    case P_F32: GATHER_VALUES(uint32_t);
    case P_I64:
    case P_F64: GATHER_VALUES(uint64_t);
    case P_STR: GATHER_VALUES(StrView);
    default: GATHER_VALUES(Int128);
    }
    for (uint32_t i = 0; i < n && from->nulls != NULL; i++) {
        if (vec_is_null(from, rows[i])) {
            vec_set_null(to, i);
        }
    }
}

Status key_type_check(const Op *op, const ValueType *t)
{
    char name[TYPE_NAME_BYTES];
    if (type_compare(t) != NULL) {
        return ST_OK;
    }
    type_name_text(t->oid, name);
    return err_set(op->exec->cx->err, ST_FEATURE_NOT_SUPPORTED, "comparing values of type %s is not supported", name);
}

void hash_keys(const Tuples *t, uint32_t n_keys, const Vector *const *keys, const uint16_t *sel, uint32_t n,
               uint64_t *out)
{
    bool same = n_keys == 0 || t->op->exec->env->all_hashes_equal;
    for (uint32_t i = 0; i < n && same; i++) {
        out[sel_row(sel, i)] = 0;
    }
    for (uint32_t k = 0; k < n_keys && !same; k++) {
        type_hash(&t->columns[k].type, keys[k], sel, n, k > 0, out);
    }
}
