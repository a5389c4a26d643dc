/*
 * types/srf.c: set-returning functions (see srf.h).
 */
#include "types/srf.h"

#include "base/try.h"
#include "types/array/array.h"
#include "types/datetime/datetime.h"
#include "types/datetime/datetime_fn.h"
#include "types/datetime/infinity.h"
#include "types/datetime/timezone.h"
#include "types/extensions/added_srfs.h"
#include "types/extensions/extension.h"
#include "types/json/sql_json.h"
#include "types/kernels.h"
#include "types/numeric/num_kernels.h"
#include "types/srf_record.h"
#include "types/srf_rows.h"
#include "types/user_fn.h"

typedef struct SrfCell {
    uint8_t bytes[16] VALUE_ALIGNED;
    bool is_null;
} SrfCell;

struct SrfState {
    const SrfDef *def;
    const FnCall *call;
    Arena *arena;
    bool done;
    bool is_null_record; /* its one row of NULLs stands for the NULL of a function that returns no set */
    union {
        struct {
            int64_t at, stop, step;
        } ints;
        struct {
            Num at, stop, step;
        } nums;
        struct {
            int64_t at, stop;
            Interval step;
            int sign;
            const TimeZone *zone; /* if the call names one */
        } times;
        struct {
            ArrayView array;
            uint32_t at;
        } items;
        struct { /* of a `rows` function: n * n_columns cells */
            SrfCell *cells;
            size_t cap;
            size_t n;
            size_t at;
        } table;
        void *own; /* of a `next_row` function */
    };
    uint32_t n_columns;
    ValueType columns[SRF_COLUMNS_MAX];
};

static Status step_zero(FnCtx *fx)
{
    return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "step size cannot equal zero");
}

/* ---- generate_series over int4, int8 ---- */

static Status ints_start(FnCtx *fx, SrfState *s, const void *const *v)
{
    bool narrow = s->call->result.oid == OID_INT4;
    s->ints.at = narrow ? *(const int32_t *)v[0] : *(const int64_t *)v[0];
    s->ints.stop = narrow ? *(const int32_t *)v[1] : *(const int64_t *)v[1];
    s->ints.step = 1;
    if (s->call->nargs == 3) {
        s->ints.step = narrow ? *(const int32_t *)v[2] : *(const int64_t *)v[2];
    }
    return s->ints.step == 0 ? step_zero(fx) : ST_OK;
}

static Status ints_next(FnCtx *fx, SrfState *s, Vector *out, uint32_t capacity, uint32_t *out_n)
{
    uint32_t n = 0;
    bool narrow = s->call->result.oid == OID_INT4;
    (void)fx;
    while (n < capacity && !s->done) {
        if (s->ints.step > 0 ? s->ints.at > s->ints.stop : s->ints.at < s->ints.stop) {
            s->done = true;
            break;
        }
        if (narrow) {
            ((int32_t *)out->data)[n++] = (int32_t)s->ints.at;
        } else {
            ((int64_t *)out->data)[n++] = s->ints.at;
        }
        s->done = __builtin_add_overflow(s->ints.at, s->ints.step, &s->ints.at);
    }
    *out_n = n;
    return ST_OK;
}

/* ---- over numeric ---- */

static Status check_finite(FnCtx *fx, const Num *v, const char *what)
{
    if (!num_is_special(v)) {
        return ST_OK;
    }
    return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "%s cannot be %s", what,
                   v->kind == NUM_NAN ? "NaN" : "infinity");
}

static Status nums_start(FnCtx *fx, SrfState *s, const void *const *v)
{
    Num *parts[3] = {&s->nums.at, &s->nums.stop, &s->nums.step};
    static const char *const names[3] = {"start value", "stop value", "step size"};
    Status st = num_from_i128(fx->cx, s->arena, 1, 0, &s->nums.step);
    for (unsigned i = 0; i < s->call->nargs && st == ST_OK; i++) {
        st = num_from_view(fx->cx, s->arena, v[i], parts[i]);
        st = st != ST_OK ? st : check_finite(fx, parts[i], names[i]);
    }
    if (st != ST_OK) {
        return st;
    }
    return num_is_zero(&s->nums.step) ? step_zero(fx) : ST_OK;
}

static Status nums_next(FnCtx *fx, SrfState *s, Vector *out, uint32_t capacity, uint32_t *out_n)
{
    uint32_t n = 0;
    int sign = num_sign(&s->nums.step);
    while (n < capacity) {
        if (num_cmp(&s->nums.at, &s->nums.stop) * sign > 0) {
            break;
        }
        Status st = num_to_view(fx->cx, &out->heap, &s->nums.at, (StrView *)out->data + n);
        Num next;
        st = st != ST_OK ? st : num_add(fx->cx, fx->arena, &s->nums.at, &s->nums.step, &next);
        if (st != ST_OK) {
            return st;
        }
        n++;
        s->nums.at = next;
    }
    /* The current value moves from the batch's arena to the state's; its size is bounded by the operands', its count by
     * the batches. */
    if (n > 0 && s->nums.at.n > 0) {
        uint32_t *limbs = arena_copy(s->arena, s->nums.at.limbs, s->nums.at.n * sizeof *limbs);
        if (limbs == NULL) {
            return ctx_nomem(fx->cx, s->nums.at.n * sizeof *limbs);
        }
        s->nums.at.limbs = limbs;
    }
    *out_n = n;
    return ST_OK;
}

/* ---- over timestamps ---- */

static Status times_start(FnCtx *fx, SrfState *s, const void *const *v)
{
    s->times.at = *(const int64_t *)v[0];
    s->times.stop = *(const int64_t *)v[1];
    s->times.step = *(const Interval *)v[2];
    if (s->call->nargs == 4) {
        TimeZone *room = ARENA_NEW(s->arena, TimeZone);
        Status st = room != NULL ? time_zone_named(fx, v[3], room, &s->times.zone) : ctx_nomem(fx->cx, sizeof *room);
        if (st != ST_OK) {
            return st;
        }
    }
    if (interval_infinite(&s->times.step) != 0) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "step size cannot be infinite");
    }
    const Interval zero = {0, 0, 0};
    ValueType t = value_type_of(OID_INTERVAL);
    s->times.sign = type_cmp(&t, &s->times.step, &zero);
    return s->times.sign == 0 ? step_zero(fx) : ST_OK;
}

static Status times_next(FnCtx *fx, SrfState *s, Vector *out, uint32_t capacity, uint32_t *out_n)
{
    uint32_t n = 0;
    bool is_tz = s->call->result.oid == OID_TIMESTAMPTZ;
    while (n < capacity && !s->done) {
        if (s->times.sign > 0 ? s->times.at > s->times.stop : s->times.at < s->times.stop) {
            s->done = true;
            break;
        }
        ((int64_t *)out->data)[n++] = s->times.at;
        Status st = s->call->nargs == 4
                        ? timestamp_add_in_zone(fx, s->times.zone, s->times.at, &s->times.step, &s->times.at)
                        : timestamp_add(fx, is_tz, s->times.at, &s->times.step, &s->times.at);
        if (st != ST_OK) {
            return st;
        }
    }
    *out_n = n;
    return ST_OK;
}

/* ---- unnest ---- */

static Status unnest_start(FnCtx *fx, SrfState *s, const void *const *v)
{
    StrView *copy = ARENA_NEW(s->arena, StrView);
    const StrView *array = v[0];
    if (copy == NULL || !heap_str(s->arena, strview_ptr(array), array->len, copy)) {
        return ctx_nomem(fx->cx, array->len);
    }
    array_view(copy, &s->items.array);
    return ST_OK;
}

static Status unnest_next(FnCtx *fx, SrfState *s, Vector *out, uint32_t capacity, uint32_t *out_n)
{
    uint32_t n = 0;
    (void)fx;
    for (; n < capacity && s->items.at < s->items.array.n; n++, s->items.at++) {
        if (array_is_null(&s->items.array, s->items.at)) {
            vec_set_null(out, n);
        } else {
            array_element(&s->items.array, s->items.at, vec_at(out, n));
        }
    }
    *out_n = n;
    return ST_OK;
}

/* ---- generate_subscripts ---- */

static Status subscripts_start(FnCtx *fx, SrfState *s, const void *const *v)
{
    ArrayView a;
    int32_t dim = *(const int32_t *)v[1];
    bool reverse = s->call->nargs == 3 && *(const uint8_t *)v[2] != 0;
    (void)fx;
    array_view(v[0], &a);
    if (dim < 1 || dim > a.ndim) {
        s->done = true;
        return ST_OK;
    }
    int64_t first = a.lower[dim - 1];
    int64_t last = first + a.dims[dim - 1] - 1;
    s->ints.at = reverse ? last : first;
    s->ints.stop = reverse ? first : last;
    s->ints.step = reverse ? -1 : 1;
    return ST_OK;
}

/* ---- string_to_table: the array of string_to_array, unnested ---- */

static Status to_table_start(FnCtx *fx, SrfState *s, const void *const *v)
{
    StrView array;
    if (v[0] == NULL) {
        s->done = true;
        return ST_OK;
    }
    Status st = split_to_array(fx, s->arena, strview_str(v[0]), v[1], s->call->nargs > 2 ? v[2] : NULL, &array);
    const void *values[1] = {&array};
    return st != ST_OK ? st : unnest_start(fx, s, values);
}

#define SERIES(oid, name)                                                                                              \
    {                                                                                                                  \
        .fn = oid, .start = name##_start, .next = name##_next                                                          \
    }
static const SrfDef srf_defs[] = {
    SERIES(1066, ints),
    SERIES(1067, ints),
    SERIES(1068, ints),
    SERIES(1069, ints),
    SERIES(3259, nums),
    SERIES(3260, nums),
    SERIES(938, times),
    {.fn = 939, .start = times_start, .next = times_next, .flags = FN_READS_SETTINGS},
    SERIES(2331, unnest),
    {.fn = 1191, .start = subscripts_start, .next = ints_next},
    {.fn = 1192, .start = subscripts_start, .next = ints_next},
    {.fn = 6160, .start = to_table_start, .next = unnest_next, .flags = FN_COLLATES_SEARCH},
    {.fn = 6161, .start = to_table_start, .next = unnest_next, .flags = FN_COLLATES_SEARCH},
    {.fn = 1293, .rows = multirange_unnest_rows},
    {.fn = 2763, .rows = regexp_matches_rows, .flags = KERNEL_SITE | FN_COLLATES_REGEX},
    {.fn = 2764, .rows = regexp_matches_rows, .flags = KERNEL_SITE | FN_COLLATES_REGEX},
    {.fn = 2765, .rows = regexp_split_rows, .flags = KERNEL_SITE | FN_COLLATES_REGEX},
    {.fn = 2766, .rows = regexp_split_rows, .flags = KERNEL_SITE | FN_COLLATES_REGEX},
    {.fn = 3955, .rows = json_elements_rows},
    {.fn = 3969, .rows = json_elements_rows},
    {.fn = 3961, .rows = json_populate_rows, .flags = FN_READS_CLOCK | FN_READS_SETTINGS},
    {.fn = 3205, .rows = json_untyped_rows, .flags = FN_READS_CLOCK | FN_READS_SETTINGS, .since_format = 4},
    {.fn = 3491, .rows = json_untyped_rows, .flags = FN_READS_CLOCK | FN_READS_SETTINGS, .since_format = 4},
    {.fn = 2947, .rows = snapshot_running_rows},
    {.fn = 5064, .rows = snapshot_running_rows},
    {.fn = 3322, .rows = ts_unnest_rows},
    {.fn = 3713, .rows = ts_token_type_rows, .since_format = 4},
    {.fn = 3714, .rows = ts_token_type_rows, .flags = FN_READS_CATALOG, .since_format = 4},
    {.fn = 3715, .rows = ts_parse_rows},
    {.fn = 3716, .rows = ts_parse_rows, .flags = FN_READS_CATALOG},
    {.fn = 3957, .rows = json_keys_rows},
    {.fn = 3958, .rows = json_each_rows},
    {.fn = 3959, .rows = json_each_rows},
    {.fn = 3219, .rows = jsonb_elements_rows},
    {.fn = 3465, .rows = jsonb_elements_rows},
    {.fn = 3931, .rows = jsonb_keys_rows},
    {.fn = 3208, .rows = jsonb_each_rows},
    {.fn = 3932, .rows = jsonb_each_rows},
    {.fn = 3475, .rows = json_populate_rows, .flags = FN_READS_CLOCK | FN_READS_SETTINGS},
    {.fn = 4006, .rows = jsonb_path_query_rows},
    {.fn = 1179, .rows = jsonb_path_query_rows, .flags = FN_READS_SETTINGS},
    SERIES(16118, times),
    {.fn = PROC_JSON_ITEMS, .rows = json_table_rows},
    {.fn = PROC_XML_ROWS, .rows = xml_table_rows},
};

/* ---- functions that add all their rows at once ---- */

static Status table_grow(FnCtx *fx, SrfState *s)
{
    size_t cap = s->table.cap == 0 ? 16 * (size_t)s->n_columns : 2 * s->table.cap;
    SrfCell *cells = ARENA_ARRAY(s->arena, SrfCell, cap);
    if (cells == NULL) {
        return ctx_nomem(fx->cx, cap * sizeof *cells);
    }
    if (s->table.n > 0) {
        memcpy(cells, s->table.cells, s->table.n * sizeof *cells);
    }
    s->table.cells = cells;
    s->table.cap = cap;
    return ST_OK;
}

Status srf_add(FnCtx *fx, SrfState *s, const void *const *values)
{
    if (s->table.n + s->n_columns > s->table.cap) {
        Status st = table_grow(fx, s);
        if (st != ST_OK) {
            return st;
        }
    }
    for (uint32_t i = 0; i < s->n_columns; i++) {
        SrfCell *cell = &s->table.cells[s->table.n + i];
        cell->is_null = values[i] == NULL;
        if (values[i] == NULL) {
            continue;
        }
        const StrView *str = values[i];
        if (s->columns[i].phys != P_STR) {
            memcpy(cell->bytes, values[i], phys_bytes((PhysType)s->columns[i].phys));
        } else if (!heap_str(s->arena, strview_ptr(str), str->len, (StrView *)(void *)cell->bytes)) {
            return ctx_nomem(fx->cx, str->len);
        }
    }
    s->table.n += s->n_columns;
    return ST_OK;
}

static void table_next(SrfState *s, Vector *const *out, uint32_t capacity, uint32_t *out_n)
{
    uint32_t n = 0;
    for (; n < capacity && s->table.at < s->table.n; n++) {
        for (uint32_t i = 0; i < s->n_columns; i++) {
            const SrfCell *cell = &s->table.cells[s->table.at++];
            if (cell->is_null) {
                vec_set_null(out[i], n);
            }
            memcpy(vec_at(out[i], n), cell->bytes, phys_bytes((PhysType)out[i]->phys));
        }
    }
    *out_n = n;
}

Arena *srf_arena(SrfState *s)
{
    return s->arena;
}

void **srf_own(SrfState *s)
{
    return &s->own;
}

/* The rows end with the one whose strings reach STREAM_BYTES. */
static Status stream_next(FnCtx *fx, SrfState *s, Vector *const *out, uint32_t capacity, uint32_t *out_n)
{
    enum { STREAM_BYTES = 1024 * 1024 };
    uint32_t n = 0;
    for (size_t bytes = 0; n < capacity && bytes < STREAM_BYTES; n++) {
        const void *const *values;
        Status st = s->def->next_row(fx, s, &values);
        if (st != ST_OK) {
            s->done = true;
            *out_n = n;
            return st == ST_END ? ST_OK : st;
        }
        for (uint32_t i = 0; i < s->n_columns; i++) {
            if (values[i] == NULL) {
                vec_set_null(out[i], n);
            } else if (out[i]->phys != P_STR) {
                memcpy(vec_at(out[i], n), values[i], phys_bytes((PhysType)out[i]->phys));
            } else {
                const Str text = strview_str(values[i]);
                bytes += text.len;
                if (!heap_str(&out[i]->heap, text.p, text.len, vec_at(out[i], n))) {
                    return ctx_nomem(fx->cx, text.len);
                }
            }
        }
    }
    *out_n = n;
    return ST_OK;
}

static Str piece(const char **io_names)
{
    const char *p = *io_names;
    if (p == NULL) {
        return (Str){0};
    }
    size_t len = strcspn(p, ",");
    *io_names = p[len] == ',' ? p + len + 1 : p + len;
    return (Str){p, len};
}

/* Of an OUT argument; polymorphic ones follow from the first polymorphic input. */
static ValueType column_type(const FnCall *call, Oid declared)
{
    for (unsigned i = 0; i < call->fn->nargs && (declared == OID_ANYELEMENT || declared == OID_ANYARRAY); i++) {
        Oid given = call->fn->args[i], actual = fn_arg_type(call, i)->oid;
        if (given == declared) {
            return value_type_of(actual);
        }
        if (given == OID_ANYARRAY && type_element(actual) != 0) {
            return value_type_of(type_element(actual));
        }
        if (given == OID_ANYELEMENT && type_array(actual) != 0) {
            return value_type_of(type_array(actual));
        }
    }
    /* A value that only C can read, as of type pg_ddl_command, shows as a NULL text. */
    return value_type_of(type_by_oid(declared)->phys != P_NONE ? declared : OID_TEXT);
}

uint32_t srf_columns(const FnCall *call, ValueType *out_types, Str *out_names, uint32_t max)
{
    const FnRow *fn = call->fn;
    uint32_t n = 0;
    const char *names = fn->arg_names;
    for (uint32_t i = 0; fn->all_args != NULL && fn->all_args[i] != 0; i++) {
        Str name = piece(&names);
        if (strchr("obt", fn->modes[i]) != NULL) {
            if (n < max) {
                out_types[n] = column_type(call, fn->all_args[i]);
                out_names[n] = name;
            }
            n++;
        }
    }
    if (n <= 1) { /* one OUT argument gives the function's result its name */
        out_types[0] = call->result;
        out_names[0] = n == 1 ? out_names[0] : (Str){0};
        n = 1;
    }
    ASSERT(n <= max);
    return n;
}

/* Returns what a module above has registered for a function of an extension, or NULL. */
static const SrfDef *added_to_extension(const Registry *r, Oid fn)
{
    const Extension *x = oid_is_of_extension(fn) ? extension_of(fn) : NULL;
    for (uint32_t i = 0; x != NULL && i < r->n_extension_srfs; i++) {
        const SrfDef *defs = r->extension_srfs[i];
        for (uint32_t k = extension_of(defs->fn) == x ? extension_added_srf_count(x) : 0; k-- > 0;) {
            if (defs[k].fn == fn) {
                return &defs[k];
            }
        }
    }
    return NULL;
}

const SrfDef *srf_find(const Registry *r, Oid fn)
{
    const Extension *x = oid_is_of_extension(fn) ? extension_of(fn) : NULL;
    const SrfDef *added = added_to_extension(r, fn);
    if (added != NULL) {
        return added;
    }
    const FnRow *row = x == NULL ? fn_by_oid(fn) : NULL;
    if (row != NULL && r->fn_srfs[row - fn_rows] != NULL) {
        return r->fn_srfs[row - fn_rows];
    }
    const SrfDef *defs = x != NULL ? x->srfs : srf_defs;
    for (size_t i = 0; i < (x != NULL ? x->n_srfs : ARRAY_LEN(srf_defs)); i++) {
        if (defs[i].fn == fn) {
            return &defs[i];
        }
    }
    return NULL;
}

const SrfDef *srf_of_kernel(const Registry *r, const FnRow *fn)
{
    const bool is_alias = user_fn(fn) != NULL && fn->oid >= OID_FIRST_NORMAL;
    for (uint32_t i = 0; is_alias && i < fn_row_count; i++) { /* LANGUAGE internal: a fixed number, while binding */
        if (strcmp(fn_rows[i].src, fn->src) == 0) {
            return srf_find(r, fn_rows[i].oid);
        }
    }
    return srf_find(r, fn->oid);
}

const SrfDef *srf_of(const Registry *r, const FnRow *fn)
{
    const UserFn *u = user_fn(fn);
    return u != NULL && user_fn_needs_session(u) ? r->routine_srf : srf_of_kernel(r, fn);
}

bool srf_is_added(const Registry *r, const FnRow *fn)
{
    const SrfDef *def = srf_of_kernel(r, fn);
    const FnRow *row = def != NULL ? fn_by_oid(def->fn) : NULL;
    if (def != NULL && added_to_extension(r, def->fn) == def) {
        return true;
    }
    return row != NULL && def->fn < OID_FIRST_NORMAL && r->fn_srfs[row - fn_rows] == def;
}

const FnCall *srf_call_of(const SrfState *s)
{
    return s->call;
}

void srf_end(SrfState *s)
{
    if (s != NULL && s->def->end != NULL) {
        s->def->end(s);
    }
}

void srf_call(const SrfDef *def, const FnRow *fn, const ValueType *args, unsigned nargs, Oid result_oid, FnCall *out)
{
    *out = (FnCall){.fn = fn,
                    .flags = (uint8_t)(def != NULL ? def->flags & KERNEL_SITE : 0),
                    .nargs = (uint16_t)nargs,
                    .strict = (fn->flags & FN_STRICT) != 0,
                    .result = value_type_of(result_oid)};
    out->result.domain = user_fn(fn) != NULL ? user_fn(fn)->result.domain : 0;
    for (unsigned i = 0; i < nargs && i < FN_CALL_ARGS; i++) {
        out->args[i] = value_type_of(args[i].oid);
        out->args[i].typmod = args[i].typmod;
        out->args[i].domain = args[i].domain;
        type_copy_collation(&out->args[i], &args[i]);
    }
}

Status srf_start(FnCtx *fx, const FnCall *call, const SrfDef *def, const void *const *values, Arena *arena,
                 SrfState **out_state)
{
    SrfState *s = ARENA_NEW(arena, SrfState);
    if (s == NULL) {
        return ctx_nomem(fx->cx, sizeof *s);
    }
    *s = (SrfState){.def = def, .call = call, .arena = arena};
    fx->call = call;
    Str names[SRF_COLUMNS_MAX];
    s->n_columns = srf_columns(call, s->columns, names, SRF_COLUMNS_MAX);
    for (unsigned i = 0; i < call->nargs && call->strict; i++) {
        s->done = s->done || values[i] == NULL;
    }
    if (!s->done) {
        TRY(def->rows != NULL ? def->rows(fx, s, values) : def->start(fx, s, values));
    }
    s->is_null_record = (call->fn->flags & FN_RETSET) == 0 && (s->done || (def->rows != NULL && s->table.n == 0));
    *out_state = s;
    if (!s->is_null_record) {
        return ST_OK;
    }
    static const void *const nulls[SRF_COLUMNS_MAX];
    s->done = false;
    return srf_add(fx, s, nulls);
}

bool srf_is_null_record(const SrfState *s)
{
    return s->is_null_record;
}

Status srf_next(FnCtx *fx, SrfState *s, Vector *const *out, uint32_t capacity, uint32_t *out_n)
{
    ASSERT(capacity > 0 && capacity <= out[0]->capacity);
    *out_n = 0;
    if (s->done) {
        return ST_OK;
    }
    if (s->def->rows != NULL) {
        table_next(s, out, capacity, out_n);
        return ST_OK;
    }
    return s->def->next_row != NULL ? stream_next(fx, s, out, capacity, out_n)
                                    : s->def->next(fx, s, out[0], capacity, out_n);
}
