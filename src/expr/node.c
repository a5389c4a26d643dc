/*
 * expr/node.c: making nodes (see expr.h).
 *
 * Key idea: one function allocates, one computes facts and hash. Constructors of calls resolve the kernel from the
 * arguments' types and then bring the arguments to the representations it wants.
 */
#include "base/rng.h"
#include "base/try.h"
#include "expr/expr_int.h"
#include "types/binary_cast.h"
#include "types/io_functions.h"
#include "types/srf.h"
#include "types/user_fn.h"

/* ---- facts and hash ---- */

static uint16_t fn_facts(const FnRow *fn)
{
    unsigned facts = fn->volatility == 'v' ? EXPR_HAS_VOLATILE : fn->volatility == 's' ? EXPR_HAS_STABLE : 0;
    return (uint16_t)(facts | (fn->flags & FN_LEAKPROOF ? 0 : EXPR_HAS_LEAK));
}

static bool io_is_stable(Oid type, bool input)
{
    const TypeRow *row = type_by_oid(type);
    uint32_t first;
    if (row != NULL && type_element(type) != 0 && row->category == 'A') {
        return io_is_stable(type_element(type), input);
    }
    if (row == NULL || fn_by_name(str_from(input ? row->input : row->output), &first) == 0) {
        return true; /* unknown: the careful answer */
    }
    return fn_rows[fn_name_index[first]].volatility != 'i';
}

/* Of casts that are no functions. Only those by way of text depend on the session. */
static uint16_t conversion_facts(const Expr *e)
{
    const ExprCall *c = e->u.call;
    if (c->relabel || e->op == EXPR_FORM_REP) {
        return 0;
    }
    Oid from = c->call.args[0].oid;
    if (binary_cast_keeps_bits(from, e->type.oid)) {
        return 0;
    }
    bool stable = !c->is_typmod && (io_is_stable(from, false) || io_is_stable(e->type.oid, true));
    return (uint16_t)(EXPR_HAS_LEAK | (stable ? EXPR_HAS_STABLE : 0));
}

/* `text || value` is declared stable, but PostgreSQL inlines it and then judges by the value's cast to text. */
static bool is_immutable_concatenation(const FnCall *call)
{
    return call->def != NULL && (call->def->flags & FN_CASTS_TO_TEXT) && !io_is_stable(call->args[0].oid, false) &&
           !io_is_stable(call->args[1].oid, false);
}

static uint16_t call_facts(const Expr *e)
{
    const FnRow *fn = e->u.call->call.fn;
    if (fn != NULL) {
        return is_immutable_concatenation(&e->u.call->call) ? EXPR_HAS_LEAK : fn_facts(fn);
    }
    const OperRow *oper = oper_by_oid(e->u.call->oper);
    return oper != NULL ? fn_facts(fn_by_oid(oper->fn)) : conversion_facts(e);
}

uint32_t expr_properties(const Expr *e)
{
    if (e->kind != EXPR_CALL && e->kind != EXPR_SET && e->kind != EXPR_ANY_ALL && e->kind != EXPR_DISTINCT &&
        e->kind != EXPR_NULLIF) {
        return 0;
    }
    const FnCall *call = &e->u.call->call;
    if (call->fn != NULL) {
        return fn_call_properties(call);
    }
    const OperRow *oper = oper_by_oid(e->u.call->oper);
    if (oper != NULL) {
        return fn_properties(call->registry, fn_by_oid(oper->fn));
    }
    return conversion_facts(e) & EXPR_HAS_STABLE ? io_input_kernel(e->type.oid)->flags : 0;
}

static uint16_t own_facts(const Expr *e)
{
    switch (e->kind) {
    case EXPR_COLUMN: return EXPR_HAS_COLUMN;
    case EXPR_PARAM: return e->op == EXPR_PARAM_EXTERN ? EXPR_HAS_PARAM : EXPR_HAS_EXEC_PARAM;
    case EXPR_CASE_VALUE: return EXPR_HAS_CASE_VALUE;
    case EXPR_DOMAIN_VALUE: return EXPR_HAS_DOMAIN_VALUE;
    case EXPR_CALL:
    case EXPR_DISTINCT:
    case EXPR_NULLIF:
    case EXPR_ANY_ALL: return call_facts(e);
    case EXPR_SET: return (uint16_t)(call_facts(e) | EXPR_HAS_SET | EXPR_HAS_LEAK);
    case EXPR_SUBPLAN: /* Without inputs it is computed once, whoever asks. */
        return EXPR_HAS_SUBLINK | EXPR_HAS_LEAK | (e->op != 0 && e->nargs > 0 ? EXPR_HAS_VOLATILE : 0);
    case EXPR_SUBLINK: return EXPR_HAS_SUBLINK | EXPR_HAS_LEAK | (e->u.sublink->is_volatile ? EXPR_HAS_VOLATILE : 0);
    case EXPR_AGGREGATE: return EXPR_HAS_AGGREGATE | EXPR_HAS_LEAK;
    case EXPR_WINDOW: return EXPR_HAS_WINDOW | EXPR_HAS_LEAK;
    case EXPR_DOMAIN: return EXPR_HAS_STABLE | EXPR_HAS_LEAK; /* constraints may change between executions */
    default: return 0;
    }
}

static bool leaks_no_column(const Expr *e, unsigned levels_left)
{
    if (expr_is_leakproof(e) || !(e->facts & (EXPR_HAS_COLUMN | EXPR_HAS_EXEC_PARAM | EXPR_HAS_SUBLINK |
                                              EXPR_HAS_CASE_VALUE | EXPR_HAS_DOMAIN_VALUE))) {
        return true;
    }
    bool safe = levels_left > 0 && !(own_facts(e) & EXPR_HAS_LEAK);
    for (uint32_t i = 0; safe && i < e->nargs; i++) {
        safe = leaks_no_column(e->args[i], levels_left - 1);
    }
    return safe;
}

bool expr_leaks_no_column(const Expr *e)
{
    enum { LEVELS_MAX = 8 };
    return leaks_no_column(e, LEVELS_MAX);
}

/* The conditions of a simple CASE bind the case values below them, those of a domain its values (E4). */
static uint16_t child_facts(const Expr *e, uint32_t i)
{
    bool condition = e->kind == EXPR_CASE && e->op == 1 && i % 2 == 1 && i + 1 < e->nargs;
    unsigned facts = e->args[i]->facts;
    if (e->kind == EXPR_DOMAIN && i > 0) {
        return (uint16_t)(facts & ~(unsigned)EXPR_HAS_DOMAIN_VALUE);
    }
    return (uint16_t)(condition ? facts & ~(unsigned)EXPR_HAS_CASE_VALUE : facts);
}

static uint64_t value_hash(const ValueType *t, const ExprValue *v)
{
    uint64_t words[2] = {0, 0};
    if (v == NULL) {
        return 1;
    }
    if (t->phys != P_STR) {
        memcpy(words, v, phys_bytes((PhysType)t->phys));
        return mix64(words[0] ^ mix64(words[1]));
    }
    const char *p = strview_ptr(&v->str);
    uint64_t h = v->str.len;
    for (uint32_t i = 0; i < v->str.len; i++) {
        h = (h ^ (uint8_t)p[i]) * UINT64_C(0x100000001b3);
    }
    return mix64(h);
}

static uint64_t payload_hash(const Expr *e)
{
    switch (e->kind) {
    case EXPR_CONST: return value_hash(&e->type, e->u.value);
    case EXPR_COLUMN: return e->u.column;
    case EXPR_PARAM: return (uint64_t)e->u.number << 8 | e->op;
    case EXPR_CALL: return e->u.call->call.fn != NULL ? e->u.call->call.fn->oid : 0;
    case EXPR_SET: return e->u.call->call.fn->oid;
    case EXPR_ANY_ALL:
    case EXPR_DISTINCT:
    case EXPR_NULLIF: return (uint64_t)e->u.call->oper << 8 | e->op;
    case EXPR_AGGREGATE:
    case EXPR_WINDOW: return e->u.aggregate->fn->oid;
    case EXPR_SUBLINK: return (uint64_t)(uintptr_t)expr_sublink_identity(e->u.sublink) ^ e->op;
    case EXPR_SESSION:
    case EXPR_SUBPLAN:
    case EXPR_FIELD: return (uint64_t)e->u.number << 8 | e->op;
    default: return e->op;
    }
}

const Expr *expr_seal(Expr *e)
{
    unsigned facts = own_facts(e);
    uint64_t h = mix64(payload_hash(e) * 64 + e->kind) ^ ((uint64_t)e->type.oid << 32 | e->type.phys);
    for (uint32_t i = 0; i < e->nargs; i++) {
        facts |= child_facts(e, i);
        h = mix64(h * 31 + e->args[i]->hash);
    }
    e->facts = (uint16_t)facts;
    e->hash = (uint32_t)h;
    return e;
}

Expr *expr_new(const ExprBuilder *b, ExprKind kind, unsigned op, const ValueType *type, const Expr *const *args,
               uint32_t nargs, int32_t location)
{
    Expr *e = ARENA_NEW(b->arena, Expr);
    const Expr **copy = NULL;
    if (nargs > 0) {
        copy = arena_copy(b->arena, args, nargs * sizeof *args);
    }
    if (e == NULL || (nargs > 0 && copy == NULL)) {
        (void)ctx_nomem(b->cx, sizeof *e + nargs * sizeof *args);
        return NULL;
    }
    e->kind = (uint8_t)kind;
    e->op = (uint8_t)op;
    e->type = *type;
    e->location = location;
    e->nargs = nargs;
    e->args = copy;
    return e;
}

Status expr_plain(const ExprBuilder *b, ExprKind kind, unsigned op, const ValueType *type, const Expr *const *args,
                  uint32_t nargs, int32_t location, const Expr **out)
{
    Expr *e = expr_new(b, kind, op, type, args, nargs, location);
    if (e == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    *out = expr_seal(e);
    return ST_OK;
}

Status expr_numbered(const ExprBuilder *b, ExprKind kind, unsigned op, uint32_t number, const ValueType *type,
                     const Expr *const *args, uint32_t nargs, int32_t location, const Expr **out)
{
    Expr *e = expr_new(b, kind, op, type, args, nargs, location);
    if (e == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    e->u.number = number;
    *out = expr_seal(e);
    return ST_OK;
}

ValueType expr_bool_type(void)
{
    return (ValueType){.oid = OID_BOOL, .typmod = -1, .phys = P_BOOL};
}

/* ---- leaves ---- */

Status expr_const_shared(const ExprBuilder *b, const ValueType *type, const void *value, int32_t location,
                         const Expr **out)
{
    Expr *e = expr_new(b, EXPR_CONST, 0, type, NULL, 0, location);
    if (e == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    if (value != NULL) {
        ExprValue *v = ARENA_NEW(b->arena, ExprValue);
        if (v == NULL) {
            return expr_nomem(b);
        }
        memcpy(v, value, phys_bytes((PhysType)type->phys));
        e->u.value = v;
    }
    *out = expr_seal(e);
    return ST_OK;
}

Status expr_const(const ExprBuilder *b, const ValueType *type, const void *value, int32_t location, const Expr **out)
{
    StrView copy;
    if (value != NULL && type->phys == P_STR) {
        if (!heap_str(b->arena, strview_ptr(value), ((const StrView *)value)->len, &copy)) {
            return ctx_nomem(b->cx, ((const StrView *)value)->len);
        }
        value = &copy;
    }
    return expr_const_shared(b, type, value, location, out);
}

Status expr_const_bool(const ExprBuilder *b, bool value, const Expr **out)
{
    ValueType t = expr_bool_type();
    return expr_const(b, &t, &value, -1, out);
}

Status expr_const_null(const ExprBuilder *b, const ValueType *type, const Expr **out)
{
    return expr_const(b, type, NULL, -1, out);
}

Status expr_column(const ExprBuilder *b, ColumnId id, const ValueType *type, int32_t location, const Expr **out)
{
    return expr_numbered(b, EXPR_COLUMN, 0, id, type, NULL, 0, location, out);
}

Status expr_param(const ExprBuilder *b, ExprParamKind kind, uint32_t number, const ValueType *type, int32_t location,
                  const Expr **out)
{
    return expr_numbered(b, EXPR_PARAM, kind, number, type, NULL, 0, location, out);
}

Status expr_case_value(const ExprBuilder *b, const ValueType *type, const Expr **out)
{
    return expr_plain(b, EXPR_CASE_VALUE, 0, type, NULL, 0, -1, out);
}

/* ---- calls ---- */

Status expr_call_node(const ExprBuilder *b, ExprKind kind, unsigned op, const ExprCall *call, const ValueType *type,
                      const Expr *const *args, uint32_t nargs, int32_t location, const Expr **out)
{
    Expr *e = expr_new(b, kind, op, type, args, nargs, location);
    ExprCall *copy = arena_copy(b->arena, call, sizeof *call);
    if (e == NULL || copy == NULL) {
        return expr_nomem(b);
    }
    e->u.call = copy;
    *out = expr_seal(e);
    return ST_OK;
}

/* An earlier database is left as it is, because its indexes have keys that such calls have computed. */
void expr_inherit_database(const Expr *old, const Expr *made)
{
    const bool is_call = old->kind == EXPR_CALL || old->kind == EXPR_SET || old->kind == EXPR_ANY_ALL;
    if (is_call && made->kind == old->kind && old->u.call->call.has_postgres_regex &&
        !made->u.call->call.has_postgres_regex) {
        FnCall *call = (FnCall *)(uintptr_t)&made->u.call->call;
        call->has_postgres_regex = true;
        call->locale = old->u.call->call.locale;
    }
}

Status expr_wanted_args(const ExprBuilder *b, const FnCall *call, const Expr *const *args, uint32_t nargs,
                        const Expr ***out)
{
    const Expr **wanted = ARENA_ARRAY(b->arena, const Expr *, nargs + 1);
    if (wanted == NULL) {
        return expr_nomem(b);
    }
    for (uint32_t i = 0; i < nargs; i++) {
        const UserFn *u = user_fn(call->fn);
        const bool own_type = u != NULL && i >= FN_CALL_ARGS && i < u->row.nargs;
        Status st = expr_rep(b, args[i], own_type ? &u->args[i].type : fn_arg_type(call, i), &wanted[i]);
        if (st != ST_OK) {
            return st;
        }
    }
    *out = wanted;
    return ST_OK;
}

static Status too_many_arguments(const ExprBuilder *b)
{
    return err_set(b->cx->err, ST_TOO_MANY_ARGUMENTS, "cannot pass more than %d arguments to a function", FN_ARGS_MAX);
}

Status expr_resolve(const ExprBuilder *b, const FnRow *fn, const Expr *const *args, uint32_t nargs, Oid result,
                    FnCall *out)
{
    ValueType types[FN_ARGS_MAX];
    if (nargs > FN_ARGS_MAX) {
        return too_many_arguments(b);
    }
    for (uint32_t i = 0; i < nargs; i++) {
        types[i] = args[i]->type;
    }
    if (fn_gives_rows(fn)) {
        const SrfDef *def = srf_of(b->registry, fn);
        if (def == NULL) {
            return err_set(b->cx->err, ST_FEATURE_NOT_SUPPORTED, "function %s is not supported", fn->name);
        }
        srf_call(def, fn, types, nargs, result, out);
        out->registry = b->registry;
        return ST_OK;
    }
    return fn_resolve(b->registry, fn, types, nargs, result, b->cx->err, out);
}

Status expr_fn_node(const ExprBuilder *b, const FnRow *fn, Oid oper, unsigned form, const Expr *const *args,
                    uint32_t nargs, const ValueType *as, int32_t location, const Expr **out)
{
    ExprCall call = {.oper = oper};
    const Expr **wanted = NULL;
    Status st = expr_resolve(b, fn, args, nargs, as->oid, &call.call);
    if (st == ST_OK) {
        st = expr_wanted_args(b, &call.call, args, nargs, &wanted);
    }
    if (st != ST_OK) {
        return st;
    }
    ValueType type = call.call.result;
    type_copy_collation(&type, as);
    call.call.variadic = form == EXPR_FORM_VARIADIC && fn->variadic == OID_ANY;
    ExprKind kind = fn_gives_rows(fn) ? EXPR_SET : EXPR_CALL;
    return expr_call_node(b, kind, form, &call, &type, wanted, nargs, location, out);
}

Status expr_function(const ExprBuilder *b, const FnRow *fn, ExprForm form, const Expr *const *args, uint32_t nargs,
                     Oid result, Oid collation, int32_t location, const Expr **out)
{
    ValueType as = {.oid = result, .collation = collation};
    return expr_fn_node(b, fn, 0, form, args, nargs, &as, location, out);
}

Status expr_written(const ExprBuilder *b, const FnRow *fn, ExprForm form, const Expr *const *args, uint32_t nargs,
                    Oid result, int32_t location, const Expr **out)
{
    const ExprCall call = {.call = {.fn = fn}};
    ValueType type;
    Status st = value_type(result, -1, b->cx->err, &type);
    return st == ST_OK ? expr_call_node(b, EXPR_CALL, form, &call, &type, args, nargs, location, out) : st;
}

Status expr_operator(const ExprBuilder *b, const OperRow *op, const Expr *left, const Expr *right, Oid result,
                     Oid collation, int32_t location, const Expr **out)
{
    const Expr *args[2] = {left, right};
    ValueType as = {.oid = result, .collation = collation};
    return expr_fn_node(b, oper_function(op), user_operator(op) != NULL ? 0 : op->oid, EXPR_FORM_OPERATOR,
                        left != NULL ? args : args + 1, left != NULL ? 2 : 1, &as, location, out);
}

/* ---- representations ---- */

ValueType expr_common_rep(const ValueType *a, const ValueType *b)
{
    ValueType t = *a;
    t.domain = a->domain == b->domain ? a->domain : 0;
    t.typmod = a->typmod == b->typmod ? a->typmod : -1;
    if (a->oid != OID_NUMERIC) {
        return t;
    }
    if (a->precision == 0 || b->precision == 0 || a->scale != b->scale) {
        ValueType v = value_type_of(OID_NUMERIC); /* another scale would print other zeros */
        v.typmod = t.typmod;
        v.domain = t.domain;
        return v;
    }
    const ValueType *wider = a->precision >= b->precision ? a : b;
    t.precision = wider->precision;
    t.phys = a->phys == P_I128 ? a->phys : b->phys;
    return t;
}

static Status rep_constant(const ExprBuilder *b, const Expr *call, const Expr **out)
{
    const ExprValue *value;
    bool failed;
    Status st = expr_evaluate(b, &session_facts_default, call, &failed, &value);
    if (st != ST_OK || failed) {
        *out = call;
        return st;
    }
    const Expr *written = call->args[0];
    const ValueType *from = &written->type, *to = &call->type;
    const bool grows = to->oid == OID_NUMERIC && from->precision != 0 && to->precision != 0 && to->scale > from->scale;
    TRY(expr_const(b, to, value, call->location, out));
    ((Expr *)(uintptr_t)*out)->added_zeros = (uint8_t)(written->added_zeros + (grows ? to->scale - from->scale : 0));
    return ST_OK;
}

Status expr_rep(const ExprBuilder *b, const Expr *arg, const ValueType *to, const Expr **out)
{
    if (rep_same(&arg->type, to)) {
        *out = arg;
        return ST_OK;
    }
    ExprCall call = {0};
    ValueType type = *to;
    type_copy_collation(&type, &arg->type);
    type.typmod = arg->type.typmod;
    type.domain = arg->type.domain;
    if (expr_is_null_const(arg)) {
        return expr_const(b, &type, NULL, arg->location, out);
    }
    const Expr *node;
    Status st = rep_convert(&arg->type, to, b->cx->err, &call.call);
    if (st == ST_OK) {
        st = expr_call_node(b, EXPR_CALL, EXPR_FORM_REP, &call, &type, &arg, 1, arg->location, &node);
    }
    if (st == ST_OK && expr_is_const(arg)) {
        return rep_constant(b, node, out);
    }
    if (st == ST_OK) {
        *out = node;
    }
    return st;
}

Status expr_unify(const ExprBuilder *b, const Expr **args, uint32_t nargs)
{
    const ValueType *first = NULL;
    ValueType rep = {0};
    for (uint32_t i = 0; i < nargs; i++) {
        if (!expr_is_null_const(args[i])) {
            rep = first == NULL ? args[i]->type : expr_common_rep(&rep, &args[i]->type);
            first = &rep;
        }
    }
    for (uint32_t i = 0; i < nargs && first != NULL; i++) {
        Status st = expr_rep(b, args[i], &rep, &args[i]);
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

/* ---- casts ---- */

/* A cast between types that take collations keeps that of its operand. */
static const ValueType *cast_collation(const Expr *arg, const ValueType *to)
{
    return arg->type.collation != 0 && to->collation != 0 ? &arg->type : to;
}

Status expr_convert_node(const ExprBuilder *b, const Expr *arg, const ValueType *to, unsigned form, bool is_explicit,
                         int32_t location, const Expr **out)
{
    ExprCall call = {.is_explicit = is_explicit};
    Status st = cast_resolve(b->registry, &arg->type, to, b->cx->err, &call.call);
    if (st == ST_OK) {
        st = expr_rep(b, arg, &call.call.args[0], &arg);
    }
    if (st != ST_OK) {
        return st;
    }
    const CastRow *row = cast_find(arg->type.oid, to->oid);
    call.relabel = row != NULL && row->method == 'b';
    ValueType type = call.call.result;
    type.oid = to->oid;
    /* Only of numbers that become bits does the cast itself count them. */
    const bool arrays = type_element(to->oid) == OID_BIT && type_element(arg->type.oid) != 0;
    const Oid from = arrays ? type_element(arg->type.oid) : arg->type.oid;
    type.typmod = (arrays || to->oid == OID_BIT) && type_by_oid(from)->category == 'N' ? to->typmod : -1;
    type_copy_collation(&type, cast_collation(arg, to));
    return expr_call_node(b, EXPR_CALL, form, &call, &type, &arg, 1, location, out);
}

Status expr_typmod_node(const ExprBuilder *b, const Expr *arg, const ValueType *to, unsigned form, bool is_explicit,
                        int32_t location, const Expr **out)
{
    ExprCall call = {.is_typmod = true, .is_explicit = is_explicit};
    bool needed;
    Status st = typmod_resolve(&arg->type, to, is_explicit, b->cx->err, &needed, &call.call);
    if (st != ST_OK || !needed) {
        *out = st == ST_OK ? arg : *out;
        return st;
    }
    st = expr_rep(b, arg, &call.call.args[0], &arg);
    ValueType type = call.call.result;
    type.typmod = to->typmod;
    type_copy_collation(&type, cast_collation(arg, to));
    return st != ST_OK ? st : expr_call_node(b, EXPR_CALL, form, &call, &type, &arg, 1, location, out);
}

Status expr_cast(const ExprBuilder *b, const Expr *arg, const ValueType *to, ExprForm form, bool is_explicit,
                 int32_t location, const Expr **out)
{
    Status st = ST_OK;
    const Expr *converted = arg;
    if (arg->type.oid != to->oid) {
        /* A length coercion shows the cast for both, as in pg_get_expr. */
        st = expr_convert_node(b, arg, to, form, is_explicit, location, &converted);
    }
    const Expr *limited = converted;
    if (st == ST_OK) {
        st = expr_typmod_node(b, converted, to, form, is_explicit, location, &limited);
    }
    if (st == ST_OK && limited != converted && converted != arg) {
        Expr *hidden = (Expr *)(uintptr_t)converted; /* ours, not yet shown to anybody (E1) */
        hidden->op = EXPR_FORM_CAST_IMPLICIT;
    }
    if (st == ST_OK) {
        *out = limited;
    }
    return st;
}

/* ---- small helpers ---- */

const Expr *expr_strip(const Expr *e)
{
    while (e->kind == EXPR_COLLATE || (e->kind == EXPR_CALL && (e->op == EXPR_FORM_REP || e->u.call->relabel))) {
        e = e->args[0];
    }
    return e;
}

bool expr_is_constant_like(const Expr *e, bool *out_negated, Str *out_pattern)
{
    enum { TEXTLIKE = 850, TEXTNLIKE, NAMELIKE = 858, NAMENLIKE };
    Oid oid = e->kind == EXPR_CALL && e->u.call->call.fn != NULL ? e->u.call->call.fn->oid : 0;
    if (oid != TEXTLIKE && oid != TEXTNLIKE && oid != NAMELIKE && oid != NAMENLIKE) {
        return false;
    }
    const Expr *pattern = e->args[1];
    if (!expr_is_const(pattern) || pattern->u.value == NULL) {
        return false;
    }
    *out_negated = oid == TEXTNLIKE || oid == NAMENLIKE;
    *out_pattern = strview_str(&pattern->u.value->str);
    return out_pattern->len == 0 || out_pattern->p[out_pattern->len - 1] != '\\';
}

static Oid expr_btree_family(Oid type)
{
    const OpclassRow *c = opclass_default(opclass_type(type), METHOD_BTREE);
    return c != NULL ? c->family : 0;
}

int expr_btree_strategy(Oid oper, Oid left, Oid right)
{
    Oid family = expr_btree_family(left);
    for (int s = 1; s <= 5 && family != 0; s++) {
        if (amop_operator(family, opclass_type(left), opclass_type(right), s) == oper) {
            return s;
        }
    }
    return 0;
}
