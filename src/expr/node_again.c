/*
 * expr/node_again.c: the same node with other children. Kernels are chosen by the forms of arguments: when these change, the
 * node is made again from what it was made of.
 */
#include "base/try.h"
#include "expr/expr_int.h"
#include "expr/record_call.h"
#include "types/numeric/num_kernels.h"

/* May the kernel chosen for `was` work on values of type `now`? A wider bound may need another one. */
static bool fits(const ValueType *now, const ValueType *was)
{
    return rep_same(now, was) && now->precision <= was->precision;
}

static const Expr *without_rep(const Expr *e)
{
    return e->kind == EXPR_CALL && e->op == EXPR_FORM_REP ? e->args[0] : e;
}

static bool call_still_fits(const Expr *e, const Expr *const *args)
{
    for (uint32_t i = 0; i < e->nargs; i++) {
        if (!fits(&args[i]->type, &e->args[i]->type)) {
            return false;
        }
    }
    return true;
}

static Status same_payload(const ExprBuilder *b, const Expr *e, const Expr *const *args, const Expr **out)
{
    Expr *copy = expr_new(b, (ExprKind)e->kind, e->op, &e->type, args, e->nargs, e->location);
    if (copy == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    copy->u = e->u;
    copy->derivation = e->derivation == EXPR_DERIVED_CONFLICT ? EXPR_NOT_DERIVED : e->derivation;
    *out = expr_seal(copy);
    return ST_OK;
}

/*
 * A numeric constant has taken the variable form of the operand beside it. If that operand has turned out to be fixed, as a sum
 * does, the constant follows: the operator then works on integers.
 */
static Status fix_constant(const ExprBuilder *b, const Expr *other, const Expr **io)
{
    const Expr *e = *io;
    if (other->type.oid != OID_NUMERIC || !num_is_fixed(&other->type) || !expr_is_const(e) || e->u.value == NULL ||
        e->type.oid != OID_NUMERIC || e->type.domain != 0 || e->type.typmod != -1 || num_is_fixed(&e->type) || e->u.value->str.len > STRVIEW_INLINE) {
        return ST_OK;
    }
    Num value;
    uint32_t limbs[NUM_PEEK_LIMBS_MIN];
    num_peek(&e->u.value->str, &value, limbs, ARRAY_LEN(limbs));
    const int32_t whole_digits = num_dweight(&value) < 0 ? 0 : num_dweight(&value) + 1;
    const ValueType form = num_form(whole_digits + value.dscale, value.dscale);
    if (num_is_special(&value) || !num_is_fixed(&form)) {
        return ST_OK;
    }
    ExprValue fixed = {0};
    TRY(num_store(b->cx, b->arena, &form, &value, &fixed));
    return expr_const(b, &form, &fixed, e->location, io);
}

static Status call_again(const ExprBuilder *b, const Expr *e, const Expr **args, const Expr **out)
{
    const ExprCall *c = e->u.call;
    if (e->op == EXPR_FORM_REP) {
        return expr_rep(b, args[0], &e->type, out);
    }
    if (c->call.fn != NULL) {
        for (uint32_t i = 0; i < 2 && c->oper != 0 && e->nargs == 2; i++) {
            TRY(fix_constant(b, args[1 - i], &args[i]));
        }
        TRY(expr_fn_node(b, c->call.fn, c->oper, e->op, args, e->nargs, &e->type, e->location, out));
        TRY(expr_record_call_as(b, (ExprKind)e->kind, out));
        expr_inherit_database(e, *out);
        return ST_OK;
    }
    return c->is_typmod ? expr_typmod_node(b, args[0], &e->type, e->op, c->is_explicit, e->location, out)
                        : expr_convert_node(b, args[0], &e->type, e->op, c->is_explicit, e->location, out);
}

static Status rebuild(const ExprBuilder *b, const Expr *e, const Expr **a, const Expr **out)
{
    switch (e->kind) {
    case EXPR_CALL:
    case EXPR_SET: return call_again(b, e, a, out);
    case EXPR_DISTINCT: return expr_distinct(b, oper_by_oid(e->u.call->oper), a[0], a[1], e->op, e->location, out);
    case EXPR_NULLIF:
        return expr_nullif(b, oper_by_oid(e->u.call->oper), a[expr_nullif_result(e)], a[1], e->location, out);
    case EXPR_ANY_ALL:
        TRY(expr_any_all(b, oper_by_oid(e->u.call->oper), e->op, a[0], a[1], e->location, out));
        expr_inherit_database(e, *out);
        return ST_OK;
    case EXPR_ARRAY: return expr_array(b, e->type.oid, a, e->nargs, e->location, out);
    case EXPR_SUBSCRIPT: return expr_subscript(b, a[0], e->op, a + 1, e->nargs - 1, e->location, out);
    case EXPR_STORE: return expr_store(b, a[0], a[1], e->op, a + 2, e->nargs - 2, e->location, out);
    case EXPR_CASE: { /* with an argument, its conditions know that in one form, too */
        Status st = e->op != 0 ? expr_rep(b, a[0], &e->args[0]->type, &a[0]) : ST_OK;
        return st == ST_OK ? expr_case(b, e->op, a, e->nargs, e->location, out) : st;
    }
    case EXPR_COALESCE: return expr_coalesce(b, a, e->nargs, e->location, out);
    case EXPR_MIN_MAX: return expr_min_max(b, e->op, a, e->nargs, e->location, out);
    case EXPR_ROW_COMPARE:
        return expr_row_compare(b, (ExprRowOp)e->op, a, a + e->nargs / 2, e->nargs / 2, e->location, out);
    case EXPR_DOMAIN: { /* its conditions know the value in one form */
        Status st = expr_rep(b, a[0], &e->type, &a[0]);
        return st == ST_OK ? same_payload(b, e, a, out) : st;
    }
    case EXPR_ONCE: return expr_once(b, a[0], e->u.number, out);
    case EXPR_SESSION: return expr_session(b, (ExprSessionOp)e->op, (int32_t)e->u.number - 1, a[0], e->location, out);
    default: return same_payload(b, e, a, out);
    }
}

Status expr_with_args(const ExprBuilder *b, const Expr *e, const Expr *const *args, const Expr **out)
{
    bool same = true;
    for (uint32_t i = 0; i < e->nargs; i++) {
        same = same && args[i] == e->args[i];
    }
    if (same) {
        *out = e;
        return ST_OK;
    }
    if (call_still_fits(e, args)) {
        return same_payload(b, e, args, out);
    }
    const Expr **bare = ARENA_ARRAY(b->arena, const Expr *, e->nargs);
    if (bare == NULL) {
        return expr_nomem(b);
    }
    for (uint32_t i = 0; i < e->nargs; i++) {
        bare[i] = without_rep(args[i]);
    }
    return rebuild(b, e, bare, out);
}
