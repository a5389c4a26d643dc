/*
 * types/json/json_cast.c: see json_cast.h.
 */
#include "types/json/json_cast.h"

#include "base/try.h"
#include "base/work.h"
#include "os/thread.h"
#include "types/array/array.h"
#include "types/json/json.h"

enum { CAST_ARGS_MAX = 3 }; /* the value, the type modifier, and whether the cast is explicit */

typedef struct Caster {
    FnCtx *fx; /* its arena holds the values that are made for one row */
    Oid source;
    FnCall function;
    Vector result;
} Caster;

/* Replaces a value that is not NULL. *io_value has room for any physical value. */
static Status cast_value(Caster *c, const ValueType *t, void *io_value, bool *out_null);

Oid json_cast_result(Oid t, Oid source)
{
    return t == source ? OID_JSON : type_element(t) == source ? type_array(OID_JSON) : t;
}

static Status call_function(Caster *c, const ValueType *t, void *io_value, bool *out_null)
{
    FnCtx fx = {.cx = c->fx->cx, .arena = c->fx->arena, .facts = c->fx->facts};
    int32_t no_modifier = -1;
    uint8_t is_explicit = true;
    const Vector args[CAST_ARGS_MAX] = {{.phys = t->phys, .kind = VEC_CONSTANT, .capacity = 1, .data = io_value},
                                        {.phys = P_I32, .kind = VEC_CONSTANT, .capacity = 1, .data = &no_modifier},
                                        {.phys = P_BOOL, .kind = VEC_CONSTANT, .capacity = 1, .data = &is_explicit}};
    vec_reset(&c->result);
    TRY(fn_invoke(&fx, &c->function, (const Vector *const[]){&args[0], &args[1], &args[2]}, NULL, 1, &c->result));
    *out_null = vec_is_null(&c->result, 0);
    const Str json = *out_null ? STR_LIT("") : strview_str(vec_at(&c->result, 0));
    return heap_str(c->fx->arena, json.p, json.len, io_value) ? ST_OK : ctx_nomem(fx.cx, json.len);
}

static Status cast_elements(Caster *c, const ValueType *t, void *io_value)
{
    FnCtx *fx = c->fx;
    const StrView array = *(const StrView *)io_value; /* The view points into a short value. */
    ArrayView a;
    ArrayBuilder made;
    array_view(&array, &a);
    ValueType element = value_type_of(a.elem);
    TRY(record_element_type(fx, t, &element));
    array_builder_init(&made, fx->arena, json_cast_result(a.elem, c->source));
    for (uint32_t i = 0; i < a.n; i++) {
        uint64_t value[2] VALUE_ALIGNED;
        bool is_null = array_is_null(&a, i);
        if (!is_null) {
            array_element(&a, i, value);
            TRY(cast_value(c, &element, value, &is_null));
        }
        TRY(array_builder_add(&made, is_null ? NULL : value, false) ? ST_OK : ctx_nomem(fx->cx, sizeof value));
    }
    return array_builder_finish_dims(&made, fx->cx, a.ndim, a.dims, a.lower, fx->arena, io_value);
}

static Status put_fields(Caster *c, const ValueType *t, const void *record, StrBuf *out)
{
    RecordWalk w = record_walk(record);
    RecordField f;
    RecordFields declared;
    TRY(json_declared_fields(c->fx, t, &w, &declared));
    record_begin(w.left, true, out);
    for (uint32_t i = 0; record_next(&w, &f); i++) {
        const char *name = i < declared.n     ? declared.names[i]
                           : f.name.p != NULL ? arena_strndup(c->fx->arena, f.name.p, f.name.len)
                                              : "";
        f.type.domain = i < declared.n ? declared.types[i].domain : f.type.domain;
        TRY(name != NULL ? ST_OK : ctx_nomem(c->fx->cx, f.name.len));
        TRY(f.is_null ? ST_OK : cast_value(c, &f.type, f.value, &f.is_null));
        const ValueType made = value_type_of(json_cast_result(f.type.oid, c->source));
        record_put(&made, name, f.is_null ? NULL : f.value, out);
    }
    return ST_OK;
}

static Status cast_fields(Caster *c, const ValueType *t, void *io_value)
{
    StrBuf made;
    strbuf_init(&made, c->fx->cx->budget);
    Status st = put_fields(c, t, io_value, &made);
    if (st == ST_OK && (made.failed || !heap_str(c->fx->arena, made.p, made.len, io_value))) {
        st = ctx_nomem(c->fx->cx, made.len);
    }
    strbuf_done(&made);
    return st;
}

static Status cast_value(Caster *c, const ValueType *t, void *io_value, bool *out_null)
{
    const Oid element = type_element(t->oid);
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ctx_work(c->fx->cx, WORK_NODE)
                                      : err_set(c->fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    *out_null = false;
    return t->oid == c->source                             ? call_function(c, t, io_value, out_null)
           : t->oid == OID_RECORD                          ? cast_fields(c, t, io_value)
           : element == c->source || element == OID_RECORD ? cast_elements(c, t, io_value)
                                                           : ST_OK;
}

static Status cast_row(Caster *c, const Vector *values, uint32_t row, Vector *out)
{
    StrView value VALUE_ALIGNED = {0};
    bool is_null = false;
    memcpy(&value, vec_at(values, row), phys_bytes((PhysType)values->phys));
    TRY(cast_value(c, fn_arg_type(c->fx->call, 0), &value, &is_null));
    if (is_null) {
        vec_set_null(out, row);
        return ST_OK;
    }
    return heap_str(&out->heap, strview_ptr(&value), value.len, vec_at(out, row)) ? ST_OK
                                                                                  : ctx_nomem(c->fx->cx, value.len);
}

static Status resolve_function(const Registry *r, const UserFn *u, Error *err, FnCall *out_call)
{
    const ValueType args[CAST_ARGS_MAX] = {u->args[0].type, value_type_of(OID_INT4), value_type_of(OID_BOOL)};
    return u->quantified->nargs <= CAST_ARGS_MAX
               ? fn_resolve(r, u->quantified, args, u->quantified->nargs, OID_JSON, err, out_call)
               : err_set(err, ST_INVALID_OBJECT_DEFINITION, "cast function must take one to three arguments");
}

KERNEL_FN(k_json_cast_parts)
{
    const UserFn *u = user_fn(fx->call->fn);
    Caster c = {.fx = fx, .source = u->args[0].type.oid};
    TRY(resolve_function(fx->call->registry, u, fx->cx->err, &c.function));
    TRY(vec_init(&c.result, P_STR, 1, fx->arena) ? ST_OK : ctx_nomem(fx->cx, sizeof(StrView)));
    c.function.locale = fx->call->locale;
    Status st = ST_OK;
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        const ArenaMark mark = arena_mark(fx->arena);
        fx->error_row = sel_row(sel, i);
        st = cast_row(&c, args[0], fx->error_row, out);
        arena_rewind(fx->arena, mark);
    }
    vec_done(&c.result);
    return st;
}

Status json_cast_resolve(const Registry *r, const UserFn *u, const ValueType *arg, Error *err, FnCall *out_call)
{
    FnCall function;
    TRY(arg->oid == u->args[0].type.oid || arg->oid == OID_RECORD || type_element(arg->oid) != 0
            ? resolve_function(r, u, err, &function)
            : err_set(err, ST_DATATYPE_MISMATCH, "the value can hold nothing that the cast applies to"));
    *out_call = (FnCall){.fn = &u->row,
                         .registry = r,
                         .kernel = k_json_cast_parts,
                         .strict = true,
                         .nargs = 1,
                         .args = {*arg},
                         .result = value_type_of(json_cast_result(arg->oid, u->args[0].type.oid))};
    return ST_OK;
}
