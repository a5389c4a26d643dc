/*
 * types/json/json_populate.c: json as a value of any type: json_populate_record, on which json_to_record and the sets of both stand (bind/json_record.c).
 *
 * Each member goes to the field of its name: as the text that the field's type reads, or, for arrays and composite types, part by part.
 */
#include "types/json/json_populate.h"

#include "os/thread.h"
#include "types/array/array.h"
#include "types/io.h"
#include "types/json/json.h"
#include "types/jsonb/jsonb.h"
#include "types/array/record.h"
#include "types/srf_rows.h"

/* ---- arrays ---- */

typedef struct Elements {
    FnCtx *fx;
    ValueType type;
    ArrayBuilder values;
    int32_t dims[ARRAY_DIMS_MAX]; /* -1 = not known yet */
    int ndim;
    int depth;
    int32_t n; /* members of the array that is walked */
    Status status;
} Elements;

static Status malformed(FnCtx *fx)
{
    Status st = err_set(fx->cx->err, ST_INVALID_TEXT_REPRESENTATION, "malformed JSON array");
    err_detail(fx->cx->err, "Multidimensional arrays must have sub-arrays with matching dimensions.");
    return st;
}

/* Arrays in arrays are dimensions as far down as the first elements are arrays. */
static Status count_dimensions(FnCtx *fx, Str json, int *out)
{
    for (*out = 0; json.p != NULL && json_first(json) == '['; ++*out) {
        if (*out == ARRAY_DIMS_MAX) {
            return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                           "number of array dimensions (%d) exceeds the maximum allowed (%d)", *out + 1,
                           ARRAY_DIMS_MAX);
        }
        Status st = json_member(fx->cx, json, NULL, 0, &json);
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

static void add_element(void *arg, const JsonMember *m);

static Status walk_dimension(Elements *e, Str json)
{
    int32_t outer = e->n;
    if (json_first(json) != '[') {
        return malformed(e->fx);
    }
    e->n = 0;
    e->depth++;
    Status st = json_members(e->fx->cx, json, add_element, e);
    st = st != ST_OK ? st : e->status;
    e->depth--;
    int32_t *length = &e->dims[e->depth];
    if (st == ST_OK && *length >= 0 && *length != e->n) {
        st = malformed(e->fx);
    }
    *length = e->n;
    e->n = outer;
    return st;
}

static void add_element(void *arg, const JsonMember *m)
{
    Elements *e = arg;
    uint64_t value[2] VALUE_ALIGNED;
    bool is_null = false;
    if (e->status != ST_OK) {
        return;
    }
    e->n++;
    if (e->depth < e->ndim) {
        e->status = walk_dimension(e, m->value);
        return;
    }
    e->status = json_take_value(e->fx, m->value, &e->type, e->fx->arena, value, &is_null);
    if (e->status == ST_OK && !array_builder_add(&e->values, is_null ? NULL : value, false)) {
        e->status = ctx_nomem(e->fx->cx, 0);
    }
}

static Status take_array(FnCtx *fx, Str json, const ValueType *t, Arena *heap, void *out)
{
    Elements e = {.fx = fx, .type = value_type_of(type_element(t->oid))};
    int32_t lower[ARRAY_DIMS_MAX];
    TRY(record_element_type(fx, t, &e.type));
    Status st = count_dimensions(fx, json, &e.ndim);
    for (int i = 0; i < ARRAY_DIMS_MAX; i++) {
        e.dims[i] = -1;
        lower[i] = 1;
    }
    e.type.typmod = t->typmod;
    array_builder_init(&e.values, fx->arena, e.type.oid);
    st = st != ST_OK ? st : walk_dimension(&e, json);
    if (st != ST_OK) {
        return st;
    }
    return e.values.n == 0 ? array_builder_finish(&e.values, fx->cx, heap, out)
                           : array_builder_finish_dims(&e.values, fx->cx, e.ndim, e.dims, lower, heap, out);
}

/* ---- records ---- */

static Status not_an_object(FnCtx *fx, Str json)
{
    return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "cannot call %s on %s", fx->call->fn->name,
                   json_first(json) == '[' ? "an array" : "a scalar");
}

static Status unknown_row_type(FnCtx *fx)
{
    const Status st = err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "could not determine row type for result of %s", fx->call->fn->name);
    err_hint(fx->cx->err, "Provide a non-null record argument, or call the function in the FROM clause using a column definition list.");
    return st;
}

static Status take_value(FnCtx *fx, Str json, const ValueType *t, const void *base, Arena *heap, void *out, bool *out_null);

/* One field: the member of its name, or what `base` has there. An object patches the record that `base` has. */
static Status take_field(FnCtx *fx, Str json, const ValueType *t, const char *name, bool is_named, const RecordField *base,
                         StrBuf *out)
{
    uint64_t value[2] VALUE_ALIGNED;
    const Str key = str_from(name);
    bool is_null = base->is_null;
    Str found;
    const void *v = base->value;
    Status st = json_member(fx->cx, json, &key, 0, &found);
    if (st == ST_OK && found.p != NULL) {
        st = take_value(fx, found, t, is_null ? NULL : v, fx->arena, value, &is_null);
        v = value;
    }
    if (st == ST_OK) {
        record_put(t, is_named ? name : NULL, is_null ? NULL : v, out);
    }
    return st;
}

/* The fields of ROW(...) are called f1, f2 and so on. NULL: there is no memory. */
static const char *own_name(FnCtx *fx, const RecordField *field, uint32_t index)
{
    return field->name.p != NULL ? arena_strndup(fx->arena, field->name.p, field->name.len)
                                 : arena_printf(fx->arena, "f%u", index + 1);
}

/* Fields of a composite type t, or, if t is none, of the record `base`, which brings them along. */
static Status take_fields(FnCtx *fx, Str json, const ValueType *t, const void *base, StrBuf *out)
{
    const bool is_declared = type_is_composite(t);
    RecordFields declared = {0};
    RecordWalk w = base != NULL ? record_walk(base) : (RecordWalk){0};
    if (!is_declared && base == NULL) {
        return unknown_row_type(fx);
    }
    TRY(is_declared ? record_type_fields(fx, t, &declared) : ST_OK);
    const uint32_t n = is_declared ? declared.n : w.left;
    record_begin(n, !is_declared, out);
    for (uint32_t i = 0; i < n; i++) {
        RecordField field = {.is_null = true};
        (void)record_next(&w, &field);
        const char *name = is_declared ? declared.names[i] : own_name(fx, &field, i);
        if (name == NULL) {
            return ctx_nomem(fx->cx, field.name.len);
        }
        TRY(take_field(fx, json, is_declared ? &declared.types[i] : &field.type, name, !is_declared, &field, out));
    }
    return ST_OK;
}

static Status take_record(FnCtx *fx, Str json, const ValueType *t, const void *base, Arena *heap, void *out)
{
    StrBuf sb;
    if (json_first(json) != '{') {
        return not_an_object(fx, json);
    }
    strbuf_init(&sb, fx->cx->budget);
    Status st = take_fields(fx, json, t, base, &sb);
    if (st == ST_OK && (sb.failed || !heap_str(heap, sb.p, sb.len, out))) {
        st = ctx_nomem(fx->cx, sb.len);
    }
    strbuf_done(&sb);
    return st;
}

/* ---- any value ---- */

/* `base`, unless NULL, is the value that this one replaces. */
static Status take_value(FnCtx *fx, Str json, const ValueType *t, const void *base, Arena *heap, void *out, bool *out_null)
{
    StrView text;
    char first = json_first(json);
    json = json_trim(json);
    *out_null = first == 'n';
    if (*out_null) {
        return ST_OK;
    }
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    if (t->oid == OID_JSON) {
        return heap_str(heap, json.p, json.len, out) ? ST_OK : ctx_nomem(fx->cx, json.len);
    }
    if (t->oid == OID_JSONB) {
        return jsonb_parse_into(fx, json, heap, out);
    }
    if (type_element(t->oid) != 0 && first != '"') {
        return first == '[' ? take_array(fx, json, t, heap, out)
                            : err_set(fx->cx->err, ST_INVALID_TEXT_REPRESENTATION, "expected JSON array");
    }
    if (t->oid == OID_RECORD && first != '"') {
        return take_record(fx, json, t, base, heap, out);
    }
    Status st = json_give(fx, json, true, fx->arena, &text, out_null);
    return st != ST_OK ? st : type_in(fx, t, strview_str(&text), heap, out);
}

Status json_take_value(FnCtx *fx, Str json, const ValueType *t, Arena *heap, void *out, bool *out_null)
{
    return take_value(fx, json, t, NULL, heap, out, out_null);
}

static Status check_row_type(FnCtx *fx)
{
    return fn_arg_type(fx->call, 0)->oid == OID_RECORD
               ? ST_OK
               : err_set(fx->cx->err, ST_DATATYPE_MISMATCH, "first argument of %s must be a row type",
                         fx->call->fn->name);
}

/* The second argument as json. The functions of jsonb read its text. */
static Status source_text(FnCtx *fx, const StrView *value, Str *out)
{
    *out = strview_str(value);
    if (fn_arg_type(fx->call, 1)->oid != OID_JSONB) {
        return ST_OK;
    }
    if (jsonb_is_container(*out)) {
        return jsonb_text(fx, *out, out);
    }
    *out = STR_LIT("0"); /* any scalar is refused */
    return ST_OK;
}

static Status populate(FnCtx *fx, const Vector *const *args, uint32_t row, Vector *out)
{
    const ValueType *t = fn_arg_type(fx->call, 0);
    const StrView *base = vec_is_null(args[0], row) ? NULL : vec_at(args[0], row);
    Status st = check_row_type(fx);
    if (st != ST_OK) {
        return st;
    }
    if (!vec_is_null(args[1], row)) {
        Str json;
        TRY(source_text(fx, vec_at(args[1], row), &json));
        return take_record(fx, json, t, base, &out->heap, vec_at(out, row));
    }
    if (base == NULL) {
        vec_set_null(out, row);
        return ST_OK;
    }
    return heap_str(&out->heap, strview_ptr(base), base->len, vec_at(out, row)) ? ST_OK : ctx_nomem(fx->cx, base->len);
}

KERNEL_FN(k_populate_record)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArenaMark mark = arena_mark(fx->arena);
        FAIL_IF(populate(fx, args, row, out));
        arena_rewind(fx->arena, mark);
    }
    return ST_OK;
}

Status json_populate_unchecked(FnCtx *fx, const StrView *base, const void *json, StrView *out_record)
{
    Str text = STR_LIT("{}");
    TRY(check_row_type(fx));
    TRY(json != NULL ? source_text(fx, json, &text) : ST_OK);
    return take_record(fx, text, fn_arg_type(fx->call, 0), base, fx->arena, out_record);
}

/* ---- the set ---- */

typedef struct Rows {
    FnCtx *fx;
    SrfState *state;
    const void *base;
    Status status;
} Rows;

static void add_row(void *arg, const JsonMember *m)
{
    Rows *r = arg;
    FnCtx *fx = r->fx;
    StrView record;
    if (r->status != ST_OK) {
        return;
    }
    if (json_first(m->value) != '{') {
        r->status = err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "argument of %s must be an array of objects",
                            fx->call->fn->name);
        return;
    }
    ArenaMark mark = arena_mark(fx->arena);
    r->status = take_record(fx, m->value, fn_arg_type(fx->call, 0), r->base, fx->arena, &record);
    const void *row[1] = {&record};
    r->status = r->status != ST_OK ? r->status : srf_add(fx, r->state, row);
    arena_rewind(fx->arena, mark);
}

Status json_populate_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    Rows r = {fx, state, values[0], ST_OK};
    Status st = check_row_type(fx);
    if (st != ST_OK || values[1] == NULL) {
        return st;
    }
    Str json;
    TRY(source_text(fx, values[1], &json));
    char first = json_first(json);
    if (first != '[') {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "cannot call %s on %s", fx->call->fn->name,
                       first == '{' ? "an object" : "a scalar");
    }
    st = json_members(fx->cx, json, add_row, &r);
    return st != ST_OK ? st : r.status;
}

/* With a column definition list, json_to_record and its set are bound as json_populate_record. These are the calls without one. */
Status json_untyped_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    (void)state, (void)values;
    return unknown_row_type(fx);
}
KERNEL0(k_untyped, StrView, FAIL_IF(json_untyped_rows(fx, NULL, NULL));)

KERNEL_LIST(json_populate_kernel_list,
            {.src = "json_populate_record", .kernel = k_populate_record, .flags = FN_READS_CLOCK | FN_READS_SETTINGS},
            K("jsonb_populate_record", k_populate_record, FN_READS_CLOCK | FN_READS_SETTINGS),
            K_F4("json_to_record", k_untyped, FN_READS_CLOCK | FN_READS_SETTINGS),
            K_F4("jsonb_to_record", k_untyped, FN_READS_CLOCK | FN_READS_SETTINGS))
