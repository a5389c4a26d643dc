/*
 * plan/shard/session_functions.c: see session_functions.h.
 */
#include "plan/shard/session_functions.h"

#include "types/srf.h"
#include "types/user_fn.h"

/* Of the kernels above `types`. A new one needs the client until it is listed here. */
static bool works_in_participant(const FnRow *fn)
{
    static const char *const kernels[] = {"nextval_oid",
                                          "currval_oid",
                                          "lastval",
                                          "drandom",
                                          "random",
                                          "random_normal",
                                          "gen_random_uuid",
                                          "uuidv4",
                                          "uuidv7",
                                          "current_database",
                                          "current_schema",
                                          "current_user",
                                          "session_user",
                                          "show_config_by_name",
                                          "show_config_by_name_missing_ok",
                                          "pg_notify",
                                          "pg_sleep",
                                          "text_regclass",
                                          "satisfies_hash_partition",
                                          "rustdb_inherited_identity"};
    for (size_t i = 0; i < ARRAY_LEN(kernels); i++) {
        if (strcmp(fn->src, kernels[i]) == 0) {
            return true;
        }
    }
    return false;
}

bool function_needs_client(const Registry *registry, const FnRow *fn)
{
    const UserFn *user = user_fn(fn);
    if (fn == NULL || fn->volatility == 'i' || fn->oid == 0 || (user != NULL && user_fn_has_body(user))) {
        return false;
    }
    if (fn_gives_rows(fn)) {
        return srf_is_added(registry, fn);
    }
    const KernelDef *def = registry_kernel(registry, fn);
    return (def == NULL || registry_kernel_is_added(registry, def)) && !works_in_participant(fn);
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
