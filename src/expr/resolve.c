/*
 * expr/resolve.c: finding the kernel of a call again (see resolve.h).
 *
 * Key idea: a kernel is chosen by the representations of the arguments, and asks for those that it works on. Given these, the
 * same choice is made again. The types may come from a peer, so what the resolvers assert is tested first.
 */
#include "expr/resolve.h"

#include "expr/expr_int.h"
#include "expr/require.h"
#include "types/array/array.h"
#include "types/srf_record.h"
#include "types/user_fn.h"

static unsigned typed_args(const FnCall *call)
{
    return call->nargs < FN_CALL_ARGS ? call->nargs : FN_CALL_ARGS;
}

static bool has_values(Oid type)
{
    const TypeRow *row = type_by_oid(type);
    return row != NULL && row->phys != P_NONE;
}

static bool has_usable_elements(Oid type)
{
    return type_element(type) == 0 || has_values(type_element(type));
}

/* Takes the kernel of `found`, if that works on the representations of the call. */
static bool adopt(const FnCall *found, FnCall *io)
{
    bool fits = found->nargs == io->nargs && rep_same(&found->result, &io->result);
    for (unsigned i = 0; i < typed_args(io); i++) {
        fits &= rep_same(&found->args[i], &io->args[i]);
    }
    if (fits) {
        io->def = found->def;
        io->registry = found->registry;
        io->kernel = found->kernel;
        io->flags = found->flags;
        io->strict = found->strict;
        memcpy(io->aux, found->aux, sizeof io->aux);
    }
    return fits;
}

static bool is_quantified(const FnCall *call)
{
    return call->nargs == 2 && has_values(type_element(call->args[1].oid));
}

static bool resolve_function(const Registry *registry, const ValueType *args, FnCall *io)
{
    FnCall found = {0};
    return fn_resolve(registry, io->fn, args, io->nargs, io->result.oid, NULL, &found) == ST_OK && adopt(&found, io);
}

bool expr_resolve_fn_call(const Registry *registry, FnCall *io_call)
{
    const FnCall *required = expr_require_call();
    if (io_call->fn == required->fn) {
        return adopt(required, io_call);
    }
    const UserFn *u = user_fn(io_call->fn);
    if (u != NULL && u->quantified != NULL &&
        (user_fn_casts_parts(u) ? io_call->nargs != 1 : !is_quantified(io_call))) {
        return false;
    }
    if (resolve_function(registry, io_call->args, io_call)) {
        return true;
    }
    /* A sum of fixed numerics asks for operands with the digit for the carry, and would add another. */
    ValueType narrower[FN_CALL_ARGS];
    memcpy(narrower, io_call->args, sizeof narrower);
    for (unsigned i = 0; i < typed_args(io_call); i++) {
        narrower[i].precision = (uint8_t)(narrower[i].precision - (narrower[i].precision > 1));
    }
    return resolve_function(registry, narrower, io_call);
}

/* `kernel` is NULL unless the call is that of one record, as a value. */
static bool resolve_set(const Registry *registry, FnKernel *kernel, FnCall *io)
{
    FnCall found;
    bool usable = io->fn != NULL && fn_gives_rows(io->fn) && has_values(io->result.oid);
    for (unsigned i = 0; i < typed_args(io); i++) {
        usable &= has_values(io->args[i].oid);
    }
    if (usable) {
        srf_call(srf_of(registry, io->fn), io->fn, io->args, io->nargs, io->result.oid, &found);
        found.registry = registry;
        found.kernel = kernel;
    }
    return usable && adopt(&found, io);
}

static bool resolve_conversion(const Registry *registry, unsigned form, ExprCall *io)
{
    const ValueType *from = &io->call.args[0], *to = &io->call.result;
    FnCall found = {0};
    bool needed = true;
    if (io->call.nargs != 1 || !has_usable_elements(from->oid) || !has_usable_elements(to->oid)) {
        return false;
    }
    const Status st = form == EXPR_FORM_REP ? rep_convert(from, to, NULL, &found)
                      : io->is_typmod       ? typmod_resolve(from, to, io->is_explicit, NULL, &needed, &found)
                                            : cast_resolve(registry, from, to, NULL, &found);
    return st == ST_OK && needed && found.fn == NULL && adopt(&found, &io->call);
}

static bool resolve_any_all(const Registry *registry, bool all, ExprCall *io)
{
    const OperRow *oper = oper_by_oid(io->oper);
    const ValueType *args = io->call.args;
    FnCall found;
    return oper != NULL && is_quantified(&io->call) &&
           array_any_resolve(registry, fn_by_oid(oper->fn), &args[0], &args[1], all, NULL, &found) == ST_OK &&
           adopt(&found, &io->call);
}

bool expr_resolve_call(const Registry *registry, ExprKind kind, unsigned op, ExprCall *io_call)
{
    FnCall *call = &io_call->call;
    switch (kind) {
    case EXPR_CALL:
        if (fn_gives_one_record(call->fn)) {
            return srf_of(registry, call->fn) != NULL && resolve_set(registry, srf_record_kernel, call);
        }
        return call->fn != NULL ? expr_resolve_fn_call(registry, call) : resolve_conversion(registry, op, io_call);
    case EXPR_DISTINCT:
    case EXPR_NULLIF:
        return call->fn != NULL && oper_by_oid(io_call->oper) != NULL && expr_resolve_fn_call(registry, call);
    case EXPR_ANY_ALL: return call->fn == NULL && resolve_any_all(registry, op != 0, io_call);
    case EXPR_SET: return resolve_set(registry, NULL, call);
    case EXPR_ARRAY:
    case EXPR_SUBSCRIPT:
    case EXPR_STORE:
        call->registry = registry;
        call->kernel = expr_syntax_kernel(kind, op != 0, call->args[0].oid);
        return call->fn == NULL;
    default: return false;
    }
}
