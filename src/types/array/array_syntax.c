/*
 * types/array/array_syntax.c: what SQL's syntax does with arrays: casts, ARRAY[...], subscripts, op ANY and ALL.
 */
#include "types/array/array.h"
#include "types/kernels.h"
#include "types/user_fn.h"

/* ---- casts ---- */

/* One batch of elements through one or two calls; the vectors are of the batch. */
typedef struct ElementMap {
    const FnCall *calls[2]; /* the second may be NULL */
    Vector from;
    Vector mid;
    Vector to;
} ElementMap;

static bool map_init(ElementMap *m, const FnCall *first, const FnCall *second, Arena *arena)
{
    *m = (ElementMap){.calls = {first, second}};
    const FnCall *last = second != NULL ? second : first;
    return vec_init(&m->from, (PhysType)first->args[0].phys, VECTOR_SIZE, arena) &&
           vec_init(&m->mid, (PhysType)first->result.phys, VECTOR_SIZE, arena) &&
           vec_init(&m->to, (PhysType)last->result.phys, VECTOR_SIZE, arena);
}

static void map_done(ElementMap *m)
{
    vec_done(&m->from);
    vec_done(&m->mid);
    vec_done(&m->to);
}

static Status map_batch(FnCtx *fx, ElementMap *m, uint32_t n)
{
    FnCtx inner = *fx;
    const Vector *const from[1] = {&m->from};
    const Vector *const mid[1] = {&m->mid};
    if (m->calls[1] == NULL) {
        return fn_invoke(&inner, m->calls[0], from, NULL, n, &m->to);
    }
    Status st = fn_invoke(&inner, m->calls[0], from, NULL, n, &m->mid);
    return st != ST_OK ? st : fn_invoke(&inner, m->calls[1], mid, NULL, n, &m->to);
}

/* Applies the calls to every element of an array. */
static Status map_array(FnCtx *fx, ElementMap *m, const StrView *v, Oid elem, Arena *heap, StrView *out)
{
    ArrayView a;
    ArrayBuilder b;
    array_view(v, &a);
    array_builder_init(&b, fx->arena, elem);
    for (uint32_t at = 0; at < a.n;) {
        uint32_t n = a.n - at < VECTOR_SIZE ? a.n - at : VECTOR_SIZE;
        vec_reset(&m->from);
        vec_reset(&m->mid);
        vec_reset(&m->to);
        for (uint32_t i = 0; i < n; i++) {
            if (array_is_null(&a, at + i)) {
                vec_set_null(&m->from, i);
            } else {
                array_element(&a, at + i, vec_at(&m->from, i));
            }
        }
        Status st = map_batch(fx, m, n);
        st = st != ST_OK ? st : ctx_work(fx->cx, 16 * (size_t)n);
        if (st != ST_OK) {
            return st;
        }
        for (uint32_t i = 0; i < n; i++) {
            if (!array_builder_add(&b, vec_is_null(&m->to, i) ? NULL : vec_at(&m->to, i), true)) {
                return ctx_nomem(fx->cx, 0);
            }
        }
        at += n;
    }
    return array_builder_finish_dims(&b, fx->cx, a.ndim, a.dims, a.lower, heap, out);
}

static Status map_rows(FnCtx *fx, const FnCall *first, const FnCall *second, Oid elem, const Vector *arrays,
                       const uint16_t *sel, uint32_t n, Vector *out)
{
    ElementMap m;
    Status st = map_init(&m, first, second, fx->arena) ? ST_OK : ctx_nomem(fx->cx, 0);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint32_t row = sel_row(sel, i);
        fx->error_row = row;
        st = map_array(fx, &m, vec_at(arrays, row), elem, &out->heap, vec_at(out, row));
    }
    map_done(&m);
    return st;
}

Status k_array_cast(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    const FnCall *outer = fx->call;
    ValueType from = value_type_of(type_element(outer->args[0].oid));
    ValueType to = value_type_of(type_element(outer->result.oid));
    FnCall call;
    FnCall store;
    to.typmod = outer->result.typmod; /* only where the cast itself must know it: numbers as bits */
    Status st = cast_resolve(outer->registry, &from, &to, fx->cx->err, &call);
    if (st != ST_OK) {
        return st;
    }
    /* A cast that yields a fixed numeric is followed by one to the form arrays hold. */
    bool convert = !rep_same(&call.result, &to);
    if (convert && (st = rep_convert(&call.result, &to, fx->cx->err, &store)) != ST_OK) {
        return st;
    }
    return map_rows(fx, &call, convert ? &store : NULL, to.oid, args[0], sel, n, out);
}

Status k_array_typmod(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    const FnCall *outer = fx->call;
    Oid elem = type_element(outer->result.oid);
    ValueType from = value_type_of(elem);
    ValueType to = from;
    FnCall call;
    bool needed;
    to.typmod = outer->result.typmod;
    Status st = typmod_resolve(&from, &to, outer->aux[1] != 0, fx->cx->err, &needed, &call);
    if (st == ST_OK && needed && elem == OID_NUMERIC) {
        /* Elements stay in variable form, whatever the typmod allows. */
        call.result.phys = P_STR;
        call.result.precision = 0;
        call.result.scale = 0;
    }
    if (st != ST_OK) {
        return st;
    }
    if (!needed) {
        vec_ref(out, args[0]);
        return ST_OK;
    }
    return map_rows(fx, &call, NULL, elem, args[0], sel, n, out);
}

/* ---- ARRAY[...] ---- */

static Status ctor_mismatch(FnCtx *fx)
{
    Status st = err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR,
                        "multidimensional arrays must have array expressions with matching dimensions");
    return st;
}

/* Arguments are arrays themselves: one dimension is put before theirs. */
static Status ctor_nested(FnCtx *fx, const Vector *const *args, uint32_t row, Arena *heap, StrView *out)
{
    ArrayBuilder b;
    ArrayView first = {0};
    int32_t dims[ARRAY_DIMS_MAX] = {0};
    int32_t lower[ARRAY_DIMS_MAX];
    int32_t count = 0;
    bool empty = false;
    array_builder_init(&b, fx->arena, type_element(fx->call->result.oid));
    for (unsigned i = 0; i < fx->call->nargs; i++) {
        ArrayView a;
        if (vec_is_null(args[i], row)) {
            empty = true; /* as PostgreSQL: NULL sub-arrays count as empty */
            continue;
        }
        array_view(vec_at(args[i], row), &a);
        if (a.ndim == 0) {
            empty = true;
            continue;
        }
        if (count > 0 && (a.ndim != first.ndim || memcmp(a.dims, first.dims, sizeof a.dims) != 0 ||
                          memcmp(a.lower, first.lower, sizeof a.lower) != 0)) {
            return ctor_mismatch(fx);
        }
        first = count == 0 ? a : first;
        count++;
        Status st = array_builder_add_range(&b, fx->cx, &a, 0, a.n);
        if (st != ST_OK) {
            return st;
        }
    }
    if (count > 0 && empty) {
        return ctor_mismatch(fx);
    }
    if (first.ndim == ARRAY_DIMS_MAX) {
        return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                       "number of array dimensions (%d) exceeds the maximum allowed (%d)", ARRAY_DIMS_MAX + 1,
                       ARRAY_DIMS_MAX);
    }
    dims[0] = count;
    lower[0] = 1;
    memcpy(dims + 1, first.dims, sizeof *dims * (size_t)first.ndim);
    memcpy(lower + 1, first.lower, sizeof *lower * (size_t)first.ndim);
    return array_builder_finish_dims(&b, fx->cx, count == 0 ? 0 : first.ndim + 1, dims, lower, heap, out);
}

Status k_array_ctor(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    /* An int2vector or oidvector is an array within, but an element of its own array type. */
    const Oid first = fx->call->nargs > 0 ? fx->call->args[0].oid : 0;
    bool nested = type_element(first) != 0 && first != type_element(fx->call->result.oid);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArrayBuilder b;
        ArenaMark mark = arena_mark(fx->arena);
        if (nested) {
            FAIL_IF(ctor_nested(fx, args, row, &out->heap, vec_at(out, row)));
            arena_rewind(fx->arena, mark);
            continue;
        }
        array_builder_init(&b, fx->arena, type_element(fx->call->result.oid));
        for (unsigned k = 0; k < fx->call->nargs; k++) {
            if (!array_builder_add(&b, vec_is_null(args[k], row) ? NULL : vec_at(args[k], row), false)) {
                NOMEM();
            }
        }
        FAIL_IF(array_builder_finish(&b, fx->cx, &out->heap, vec_at(out, row)));
        arena_rewind(fx->arena, mark);
    }
    return ST_OK;
}

/* ---- subscripts ---- */

Status k_array_get(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    int subscripts = fx->call->nargs - 1;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArrayView a;
        bool is_null = false;
        uint64_t offset = 0;
        for (int k = 0; k <= subscripts; k++) {
            is_null = is_null || vec_is_null(args[k], row);
        }
        if (is_null) {
            NULL_RESULT
        }
        array_view(vec_at(args[0], row), &a);
        is_null = a.ndim != subscripts;
        for (int k = 0; k < subscripts && !is_null; k++) {
            int64_t index = (int64_t) * (const int32_t *)vec_at(args[k + 1], row) - a.lower[k];
            is_null = index < 0 || index >= a.dims[k];
            offset = offset * (uint64_t)a.dims[k] + (uint64_t)(is_null ? 0 : index);
        }
        if (is_null || array_is_null(&a, (uint32_t)offset)) {
            NULL_RESULT
        }
        array_element(&a, (uint32_t)offset, vec_at(out, row));
    }
    return ST_OK;
}

/* The elements inside the bounds, dimension by dimension. */
Status array_slice(FnCtx *fx, const ArrayView *a, const int32_t *from, const int32_t *to, Arena *heap, StrView *out)
{
    ArrayBuilder b;
    int32_t dims[ARRAY_DIMS_MAX];
    int32_t lower[ARRAY_DIMS_MAX];
    int32_t at[ARRAY_DIMS_MAX];
    array_builder_init(&b, fx->arena, a->elem);
    for (int k = 0; k < a->ndim; k++) {
        if (to[k] < from[k]) {
            return array_builder_finish_dims(&b, fx->cx, 0, NULL, NULL, heap, out);
        }
        dims[k] = to[k] - from[k] + 1;
        lower[k] = 1;
        at[k] = from[k] - a->lower[k];
    }
    for (bool more = a->ndim > 0; more;) {
        uint32_t offset = 0;
        for (int k = 0; k < a->ndim; k++) {
            offset = offset * (uint32_t)a->dims[k] + (uint32_t)at[k];
        }
        Status st = array_builder_add_range(&b, fx->cx, a, offset, offset + 1);
        if (st != ST_OK) {
            return st;
        }
        more = false;
        for (int k = a->ndim - 1; k >= 0 && !more; k--) {
            more = ++at[k] <= to[k] - a->lower[k];
            if (!more) {
                at[k] = from[k] - a->lower[k];
            }
        }
    }
    return array_builder_finish_dims(&b, fx->cx, a->ndim, dims, lower, heap, out);
}

Status k_array_slice(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    int pairs = (fx->call->nargs - 1) / 2;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArrayView a;
        int32_t from[ARRAY_DIMS_MAX];
        int32_t to[ARRAY_DIMS_MAX];
        bool is_null = false;
        for (int k = 0; k < fx->call->nargs; k++) {
            is_null = is_null || vec_is_null(args[k], row);
        }
        if (is_null) {
            NULL_RESULT
        }
        array_view(vec_at(args[0], row), &a);
        if (a.ndim < pairs) {
            a.ndim = 0; /* more subscripts than dimensions: empty */
            a.n = 0;
        }
        for (int k = 0; k < a.ndim; k++) {
            int32_t last = a.lower[k] + a.dims[k] - 1;
            bool given = k < pairs;
            from[k] = given ? *(const int32_t *)vec_at(args[1 + 2 * k], row) : ARRAY_FIRST;
            to[k] = given ? *(const int32_t *)vec_at(args[2 + 2 * k], row) : ARRAY_LAST;
            from[k] = from[k] < a.lower[k] ? a.lower[k] : from[k];
            to[k] = to[k] > last ? last : to[k];
        }
        FAIL_IF(array_slice(fx, &a, from, to, &out->heap, vec_at(out, row)));
    }
    return ST_OK;
}

/* ---- op ANY / ALL ---- */

enum {
    ANY_ROUND_ELEMENTS = 64, /* After so many elements of a constant array, the decided rows are left out. */
    ANY_FEW_ROWS = 8,        /* Fewer rows are each compared with a vector of the elements, if those are many. */
};

/* Three-valued OR (ANY) or AND (ALL) of one more result: 0 false, 1 true, 2 unknown. */
static uint8_t fold3(uint8_t have, uint8_t next, bool all)
{
    uint8_t decisive = all ? 0 : 1;
    return have == decisive || next == decisive ? decisive : have == 2 || next == 2 ? 2 : have;
}

/* A pattern may have to be compiled, and may be invalid. So none is tried for a row whose result is known. */
static bool takes_regex(const FnCall *inner)
{
    return (fn_call_properties(inner) & FN_COLLATES_MASK) == FN_COLLATES_REGEX;
}

static Status any_one_row(FnCtx *fx, const FnCall *inner, const Vector *scalar, uint32_t row, const ArrayView *a,
                          bool all, uint8_t *out_result)
{
    FnCtx ix = *fx;
    Vector elems;
    Vector result;
    Vector one = *scalar;
    uint64_t null_word = vec_is_null(scalar, row);
    uint8_t have = all;
    Status st = ST_OK;
    one.kind = VEC_CONSTANT;
    one.data = vec_at(scalar, row);
    one.nulls = null_word ? &null_word : NULL;
    uint32_t cap = a->n < VECTOR_SIZE ? (a->n > 0 ? a->n : 1) : VECTOR_SIZE;
    if (takes_regex(inner)) {
        cap = 1;
    }
    if (!vec_init(&elems, (PhysType)a->elem_phys, cap, fx->arena) || !vec_init(&result, P_BOOL, cap, fx->arena)) {
        return ctx_nomem(fx->cx, 0);
    }
    for (uint32_t at = 0; at < a->n && st == ST_OK && have != (all ? 0 : 1);) {
        uint32_t n = a->n - at < cap ? a->n - at : cap;
        vec_reset(&elems);
        vec_reset(&result);
        for (uint32_t i = 0; i < n; i++) {
            if (array_is_null(a, at + i)) {
                vec_set_null(&elems, i);
            } else {
                array_element(a, at + i, vec_at(&elems, i));
            }
        }
        const Vector *const pair[2] = {&one, &elems};
        st = fn_invoke(&ix, inner, pair, NULL, n, &result);
        st = st != ST_OK ? st : ctx_work(fx->cx, 2 * (size_t)n + 32);
        for (uint32_t i = 0; i < n && st == ST_OK; i++) {
            have = fold3(have, vec_is_null(&result, i) ? 2 : *(uint8_t *)vec_at(&result, i), all);
        }
        at += n;
    }
    vec_done(&elems);
    vec_done(&result);
    *out_result = have;
    return st;
}

/* Writes the rows whose result is still open to `out_open`, which may be `sel`. Returns their number. */
static uint32_t open_rows(const uint8_t *have, bool all, const uint16_t *sel, uint32_t n, uint16_t *out_open)
{
    const uint8_t decisive = all ? 0 : 1;
    uint32_t n_open = 0;
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        out_open[n_open] = (uint16_t)row;
        n_open += have[row] != decisive;
    }
    return n_open;
}

/* The array is one constant: a loop over its elements, each a vector operation over all rows. */
static Status any_constant(FnCtx *fx, const FnCall *inner, const Vector *scalar, const ArrayView *a, bool all,
                           const uint16_t *sel, uint32_t n, Vector *out)
{
    FnCtx ix = *fx;
    uint8_t have[VECTOR_SIZE];
    uint64_t value[2] VALUE_ALIGNED;
    uint64_t null_word = 1;
    Vector elem = {.phys = a->elem_phys, .kind = VEC_CONSTANT, .capacity = 1, .data = value};
    Vector result;
    Status st = ST_OK;
    uint32_t rows = sel_bound(sel, n);
    if (!vec_init(&result, P_BOOL, rows, fx->arena)) {
        return ctx_nomem(fx->cx, 0);
    }
    memset(have, all, rows);
    const bool skips_decided = takes_regex(inner);
    uint16_t open_room[VECTOR_SIZE];
    const uint16_t *open = sel;
    uint32_t n_open = n;
    for (uint32_t k = 0; k < a->n && n_open > 0 && st == ST_OK; k++) {
        elem.nulls = array_is_null(a, k) ? &null_word : NULL;
        array_element(a, k, value);
        vec_reset(&result);
        const Vector *const pair[2] = {scalar, &elem};
        st = fn_invoke(&ix, inner, pair, open, n_open, &result);
        st = st != ST_OK ? st : ctx_work(fx->cx, 2 * (size_t)n_open + 32);
        for (uint32_t i = 0; i < n_open && st == ST_OK; i++) {
            uint32_t row = sel_row(open, i);
            have[row] = fold3(have[row], vec_is_null(&result, row) ? 2 : *(uint8_t *)vec_at(&result, row), all);
        }
        if (skips_decided || (k + 1) % ANY_ROUND_ELEMENTS == 0) {
            n_open = open_rows(have, all, open, n_open, open_room);
            open = open_room;
        }
    }
    vec_done(&result);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint32_t row = sel_row(sel, i);
        ((uint8_t *)out->data)[row] = have[row] == 1;
        if (have[row] == 2) {
            vec_set_null(out, row);
        }
    }
    return st;
}

KERNEL_FN(k_array_any)
{
    const FnCall *outer = fx->call;
    FnCall inner;
    ValueType elem = value_type_of(type_element(outer->args[1].oid));
    ValueType pair[2] = {outer->args[0], elem};
    bool all = outer->aux[1] != 0;
    const FnRow *fn = outer->fn != NULL ? user_fn(outer->fn)->quantified : fn_by_oid((Oid)outer->aux[0]);
    Status st = fn_resolve(outer->registry, fn, pair, 2, OID_BOOL, fx->cx->err, &inner);
    if (st != ST_OK) {
        return st;
    }
    inner.locale = outer->locale;
    inner.has_postgres_regex = outer->has_postgres_regex;
    if (args[1]->kind == VEC_CONSTANT && vec_is_null(args[1], 0)) {
        out->kind = VEC_CONSTANT;
        vec_set_null(out, 0);
        return ST_OK;
    }
    if (args[1]->kind == VEC_CONSTANT && args[0]->kind == VEC_FLAT) {
        ArrayView a;
        array_view(args[1]->data, &a);
        if (n >= ANY_FEW_ROWS || a.n <= ANY_ROUND_ELEMENTS || takes_regex(&inner)) {
            return any_constant(fx, &inner, args[0], &a, all, sel, n, out);
        }
    }
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArrayView a;
        uint8_t result = 0;
        if (vec_is_null(args[1], row)) {
            NULL_RESULT
        }
        array_view(vec_at(args[1], row), &a);
        FAIL_IF(any_one_row(fx, &inner, args[0], row, &a, all, &result));
        *(uint8_t *)vec_at(out, row) = result == 1;
        if (result == 2) {
            vec_set_null(out, row);
        }
    }
    return ST_OK;
}

Status array_any_resolve(const Registry *r, const FnRow *fn, const ValueType *scalar, const ValueType *array, bool all,
                         Error *err, FnCall *out_call)
{
    ValueType elem = value_type_of(type_element(array->oid));
    ValueType pair[2] = {*scalar, elem};
    FnCall inner;
    Status st = fn_resolve(r, fn, pair, 2, OID_BOOL, err, &inner);
    if (st != ST_OK) {
        return st;
    }
    /* Elements come in the array's form, so both sides are asked for in it. */
    *out_call = (FnCall){.registry = r, .kernel = k_array_any, .nargs = 2, .result = value_type_of(OID_BOOL)};
    out_call->args[0] = scalar->oid == OID_NUMERIC ? value_type_of(OID_NUMERIC) : *scalar;
    out_call->args[1] = *array;
    out_call->flags = takes_regex(&inner) ? KERNEL_SITE : 0;
    out_call->aux[0] = fn->oid;
    out_call->aux[1] = all;
    return ST_OK;
}
