/*
 * plan/shard/strays.c: the test by which a scan skips the rows of shards that its group does not own.
 *
 * The group that runs a scan adds the test, so it never travels. It is leakproof and comes first, so no condition of the user sees a stray.
 */
#include "plan/shard/cutter.h"

bool table_has_strays(const CatRelation *rel, GroupId here)
{
    return cat_is_distributed(rel) && group_list_has(&colocation_of(rel)->with_strays, here);
}

/* aux[0] is the colocation, which lives as long as the statement holds its table; aux[1] is the group. */
static Status k_is_owned(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    const CatColocation *colocation = (const CatColocation *)(uintptr_t)fx->call->aux[0];
    uint8_t *owned = out->data;
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const void *key = vec_is_null(args[0], row) ? NULL : vec_at(args[0], row);
        owned[row] =
            colocation->owners[shard_of_key(&fx->call->args[0], key, colocation->n_shards)] == fx->call->aux[1];
    }
    return ST_OK;
}

Status strays_skip(Cutter *c, Logical **io_scan)
{
    static const Oid any[] = {OID_ANYELEMENT};
    static const KernelDef kernel = {.src = "shard_is_owned", .kernel = k_is_owned};
    static const FnRow fn = {.name = "shard_is_owned",
                             .src = "shard_is_owned",
                             .kind = 'f',
                             .volatility = 'i',
                             .parallel = 's',
                             .language = 'i',
                             .flags = FN_LEAKPROOF,
                             .nargs = 1,
                             .rettype = OID_BOOL,
                             .args = any};
    const CatRelation *rel = (*io_scan)->u.scan.relation;
    ExprCall *call = ARENA_NEW(c->p.b.arena, ExprCall);
    Expr *test = ARENA_NEW(c->p.b.arena, Expr);
    const Expr **key = ARENA_ARRAY(c->p.b.arena, const Expr *, 1);
    if (call == NULL || test == NULL || key == NULL) {
        return plan_nomem(&c->p);
    }
    TRY(scan_column(c, io_scan, rel->placement->key, key));
    call->call = (FnCall){.fn = &fn,
                          .def = &kernel,
                          .kernel = k_is_owned,
                          .nargs = 1,
                          .args = {key[0]->type},
                          .result = value_type_of(OID_BOOL),
                          .aux = {(int64_t)(uintptr_t)colocation_of(rel), c->options->here}};
    *test =
        (Expr){.kind = EXPR_CALL, .location = -1, .type = call->call.result, .nargs = 1, .args = key, .u.call = call};
    TRY(tree_node(c, LOGICAL_FILTER, *io_scan, NULL, io_scan));
    (*io_scan)->u.filter.condition = expr_seal(test);
    return ST_OK;
}
