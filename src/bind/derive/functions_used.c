/*
 * bind/derive/functions_used.c: see functions_used.h.
 */
#include "bind/derive/functions_used.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "bind/bind_int.h"
#include "os/thread.h"

enum { NODES_MAX = 100000 }; /* shared subtrees are visited once for each use, which could take for ever */
enum { DEPTH_MAX = 128 };    /* of operators: so many frames fit into OS_STACK_RESERVE */

typedef struct Search {
    bool (*accepts)(const FnRow *fn); /* NULL: all */
    uint32_t visited, properties;
    uint64_t meaning;
} Search;

static bool goes_on(Search *s)
{
    return ++s->visited < NODES_MAX && os_stack_ok(OS_STACK_RESERVE);
}

static const FnRow *function_of(const Expr *e)
{
    switch ((ExprKind)e->kind) {
    case EXPR_CALL:
    case EXPR_DISTINCT:
    case EXPR_NULLIF:
    case EXPR_ANY_ALL:
    case EXPR_SET: return e->u.call->call.fn;
    case EXPR_AGGREGATE:
    case EXPR_WINDOW: return e->u.aggregate->fn;
    default: return NULL;
    }
}

static void mix(Search *s, const void *p, size_t bytes)
{
    s->meaning = XXH3_64bits_withSeed(p, bytes, s->meaning);
}

static void mix_constant(Search *s, const Expr *e)
{
    mix(s, &e->type.oid, sizeof e->type.oid);
    if (e->u.value != NULL && e->type.phys == P_STR) {
        mix(s, strview_ptr(&e->u.value->str), e->u.value->str.len);
    } else if (e->u.value != NULL) {
        mix(s, e->u.value, phys_bytes((PhysType)e->type.phys));
    }
}

static Status search_query(Search *s, const LogicalQuery *q);

/* ST_END: the answer is no. */
static Status search_expr(void *search, const Expr **slot)
{
    Search *s = search;
    const Expr *e = *slot;
    const FnRow *fn = function_of(e);
    if (!goes_on(s) || (e->facts & EXPR_HAS_VOLATILE) != 0 || (fn != NULL && s->accepts != NULL && !s->accepts(fn))) {
        return ST_END;
    }
    s->properties |= e->facts & EXPR_HAS_STABLE ? expr_properties(e) : 0;
    if (fn != NULL) {
        mix(s, &fn->oid, sizeof fn->oid);
    } else if (e->kind == EXPR_CONST) {
        mix_constant(s, e);
    }
    TRY(e->kind == EXPR_SUBLINK ? search_query(s, e->u.sublink->query) : ST_OK);
    for (uint32_t i = 0; i < e->nargs; i++) {
        const Expr *arg = e->args[i];
        TRY(search_expr(s, &arg));
    }
    return ST_OK;
}

/* logical_each_expr checks no stack without a binder. */
static bool is_shallow(Search *s, const Logical *l, unsigned depth)
{
    return l == NULL ||
           (depth < DEPTH_MAX && goes_on(s) && is_shallow(s, l->left, depth + 1) && is_shallow(s, l->right, depth + 1));
}

static Status search_query(Search *s, const LogicalQuery *q)
{
    TRY(is_shallow(s, q->root, 0) ? ST_OK : ST_END);
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        TRY(search_query(s, q->ctes[i].query));
    }
    return logical_each_expr(NULL, q->root, search_expr, s);
}

bool logical_calls_only(const LogicalStatement *s, bool (*accepts)(const FnRow *fn))
{
    return search_query(&(Search){.accepts = accepts}, s->query) == ST_OK;
}

uint32_t logical_properties(const LogicalStatement *s)
{
    Search search = {0};
    return search_query(&search, s->query) == ST_OK ? search.properties : UINT32_MAX;
}

uint64_t logical_meaning(const LogicalStatement *s)
{
    Search search = {0};
    for (uint32_t i = 0; i < s->n_relations; i++) {
        mix(&search, &s->relations[i]->oid, sizeof(Oid));
    }
    return search_query(&search, s->query) == ST_OK ? search.meaning | 1 : 0;
}
