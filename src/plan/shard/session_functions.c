/*
 * plan/shard/session_functions.c: see session_functions.h.
 */
#include "plan/shard/session_functions.h"

#include "types/srf.h"
#include "types/user_fn.h"

bool function_needs_client(const Registry *registry, const FnRow *fn)
{
    const UserFn *user = user_fn(fn);
    if (fn == NULL || fn->volatility == 'i' || fn->oid == 0 || (user != NULL && user_fn_has_body(user))) {
        return false;
    }
    const uint32_t properties = fn_properties(registry, fn);
    if (properties & (FN_ANY_GROUP | FN_READS_SESSION)) {
        return !(properties & FN_ANY_GROUP);
    }
    return fn_gives_rows(fn) ? srf_is_added(registry, fn)
                             : registry_kernel_is_added(registry, registry_kernel(registry, fn));
}

typedef struct Search {
    const Registry *registry;
    bool is_found;
} Search;

static ExprVisit visit(void *search, const Expr *e)
{
    Search *s = search;
    s->is_found |= e->kind == EXPR_CALL && function_needs_client(s->registry, e->u.call->call.fn);
    return s->is_found ? EXPR_STOP : EXPR_DESCEND;
}

bool expr_needs_client(const Registry *registry, const Expr *e)
{
    Search search = {.registry = registry};
    Error too_deep;
    err_clear(&too_deep);
    return expr_walk(e, visit, &search, &too_deep) != ST_OK || search.is_found;
}
