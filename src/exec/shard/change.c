/*
 * exec/shard/change.c: statement triggers and late checks of changes that run in groups (see change.h).
 */
#include "exec/shard/change.h"

#include "base/try.h"
#include "catalog/shard/rules.h"
#include "exec/shard/remote.h"
#include "exec/shard/write_hooks.h"
#include "exec/write/batch.h"

static STATUS call_hooks(Op *op, const Logical *root, bool before)
{
    const ExecEnv *env = op->exec->env;
    if (root->kind != LOGICAL_MODIFY || !write_has_statement_hooks(env, root->u.modify.relation)) {
        return ST_OK;
    }
    return write_statement_elsewhere(op, &root->u.modify, before);
}

/* Only the WITH queries at the top of a statement can change rows. */
static STATUS call_all_hooks(Op *op, const Fragment *fragment, bool before)
{
    const LogicalQuery *q = fragment->statement->query;
    TRY(call_hooks(op, q->root, before));
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        TRY(call_hooks(op, q->ctes[i].query->root, before));
    }
    return ST_OK;
}

STATUS shard_change_begins(Op *op, const Fragment *fragment)
{
    return call_all_hooks(op, fragment, true);
}

/* One change may write the rows that another's foreign keys reference. */
static bool has_other_changes(const PhysicalPlan *plan)
{
    for (uint32_t i = 0; i < plan->n_ctes; i++) {
        if (plan->ctes[i].modifies) {
            return true;
        }
    }
    return false;
}

static ExprVisit find_seal(void *found, const Expr *e)
{
    *(bool *)found |= (expr_properties(e) & FN_USES_KEYS) && e->u.call->call.fn->volatility == 'v';
    return e->facts & EXPR_HAS_VOLATILE ? EXPR_DESCEND : EXPR_SKIP;
}

/* Only the coordinator can seal, and it does so once. Rows that shared the result would show that their secrets are equal. */
static STATUS seals_once(Op *op, const PhysicalCall *call, bool *out)
{
    *out = false;
    for (uint32_t i = 0; i < call->values.n; i++) {
        const Expr *e = call->values.exprs[i];
        TRY(e->facts & EXPR_HAS_VOLATILE ? expr_walk(e, find_seal, out, op->exec->cx->err) : ST_OK);
    }
    return ST_OK;
}

/*
 * Returns whether the statement may fire an AFTER row trigger, also through a cascade. Such a trigger may read any
 * group, and must find all changes of the statement there.
 */
static bool may_fire_after(const LogicalStatement *l)
{
    const Logical *root = l->query->root;
    const bool only_inserts =
        root->kind == LOGICAL_MODIFY && root->u.modify.kind == LOGICAL_INSERT && root->u.modify.conflict == NULL;
    for (uint32_t i = 0; i < l->n_relations; i++) {
        const CatRelation *rel = l->relations[i];
        if (l->lock_modes[i] >= LOCK_ROW_EXCLUSIVE &&
            (rel->fires.after_row != 0 || (rel->n_references > 0 && !only_inserts))) {
            return true;
        }
    }
    return false;
}

static bool changes_copies(const LogicalStatement *l)
{
    return l->query->root->kind == LOGICAL_MODIFY && cat_is_reference(l->query->root->u.modify.relation);
}

STATUS shard_change_starts(Op *op, const PhysicalCall *call, GroupId group, bool is_alone, bool *out_waits)
{
    const ExecEnv *env = op->exec->env;
    const Fragment *fragment = call->fragment;
    bool may_be_refused = false; /* at its end, so no group may commit by itself */
    TRY(seals_once(op, call, &may_be_refused));
    is_alone &= !changes_copies(fragment->statement);
    *out_waits = fragment->statement->changes && (may_be_refused || has_other_changes(op->exec->plan) ||
                                                  (!is_alone && may_fire_after(fragment->statement)));
    if (!fragment->statement->changes || group == env->remote->here) {
        return ST_OK;
    }
    return env->capture->shards->changes_in(env->capture->arg, group, *out_waits);
}

STATUS shard_change_ends(Op *op, const PhysicalCall *call, uint64_t changed)
{
    const Fragment *fragment = call->fragment;
    bool shares_seal = false;
    TRY(changed > 1 ? seals_once(op, call, &shares_seal) : ST_OK);
    if (shares_seal) {
        return placement_refuse(op->exec->cx, "Compute the values in a WITH query marked MATERIALIZED, and join it.",
                                "a statement that changes several rows in other groups cannot use rustdb_seal there");
    }
    return call_all_hooks(op, fragment, false);
}
