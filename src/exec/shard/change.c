/*
 * exec/shard/change.c: statement triggers, late checks and counts of changes that run in groups (see change.h).
 */
#include "exec/shard/change.h"

#include "base/try.h"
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

STATUS shard_change_starts(Op *op, const Fragment *fragment, GroupId group, bool *out_waits)
{
    const ExecEnv *env = op->exec->env;
    *out_waits = fragment->statement->changes && has_other_changes(op->exec->plan);
    if (!fragment->statement->changes || group == env->remote->here) {
        return ST_OK;
    }
    return env->capture->shards->changes_in(env->capture->arg, group, *out_waits);
}

/* A group tells only how many rows a MERGE has changed: they count for its first action. */
static LogicalModifyKind counted_kind(const LogicalModify *m)
{
    for (uint32_t i = 0; m->merge != NULL && i < m->merge->n_whens; i++) {
        if (m->merge->whens[i].action != NULL) {
            return m->merge->whens[i].action->kind;
        }
    }
    return m->kind;
}

STATUS shard_change_ends(Op *op, const Fragment *fragment, uint64_t changed_elsewhere)
{
    const ExecEnv *env = op->exec->env;
    const Logical *root = fragment->statement->query->root;
    if (root->kind == LOGICAL_MODIFY && changed_elsewhere > 0 && env->changed != NULL) {
        env->changed(env->changed_arg, root->u.modify.relation, counted_kind(&root->u.modify), changed_elsewhere);
    }
    return call_all_hooks(op, fragment, false);
}
