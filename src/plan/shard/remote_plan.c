/*
 * plan/shard/remote_plan.c: LOGICAL_REMOTE in the planner's passes (see remote_plan.h).
 */
#include "plan/shard/remote_plan.h"

#include <math.h>

#include "plan/build.h"
#include "types/user_fn.h"

bool logical_changes_rows(const Logical *l)
{
    return l->kind == LOGICAL_MODIFY || l->kind == LOGICAL_ROUTE ||
           (l->kind == LOGICAL_REMOTE && l->u.remote->call.fragment->statement->changes);
}

/* ---- columns ---- */

/* Estimates and EXPLAIN see through the node. A column of an input stays what the input's query has made it. */
static Status describe(Planner *p, const Logical *l)
{
    for (; l != NULL; l = l->left) {
        const bool computes = l->kind != LOGICAL_FILTER && l->kind != LOGICAL_JOIN && l->kind != LOGICAL_SORT &&
                              l->kind != LOGICAL_LIMIT && l->kind != LOGICAL_DISTINCT && l->kind != LOGICAL_LOCK;
        for (uint32_t i = l->kind == LOGICAL_WINDOW ? l->left->columns.n : 0; computes && i < l->columns.n; i++) {
            Column *c = plan_column(p, l->columns.v[i].id);
            if (l->kind != LOGICAL_INPUT || c->producer == NULL) {
                c->producer = l;
                c->index = i;
            }
        }
        TRY(plan_deeper(p));
        TRY(describe(p, l->right));
    }
    return ST_OK;
}

/* The query of an input has had the same ids, and was planned before. */
Status remote_produce(Planner *p, const Logical *l, uint32_t place)
{
    ASSERT(l->kind == LOGICAL_REMOTE);
    const Logical *root = l->right == NULL ? l->u.remote->call.fragment->statement->query->root : NULL;
    TRY(root != NULL ? describe(p, root) : ST_OK);
    cost_note_barriers(p, root, NULL);
    for (uint32_t i = 0; i < l->columns.n; i++) {
        Column *c = plan_column(p, l->columns.v[i].id);
        if (c->producer == NULL) {
            c->index = i;
            c->producer = l;
        }
        c->alias = NULL;
        c->place = place;
    }
    return ST_OK;
}

/* ---- nodes ---- */

/* The root of a WITH query is a project, and nobody else reads this one. */
static Status deliver_as(Planner *p, Physical *root, const FragmentInput *input)
{
    const Expr **exprs = (const Expr **)(uintptr_t)root->u.project.exprs;
    ValueType *types = (ValueType *)(uintptr_t)root->types;
    ASSERT(root->kind == PHYSICAL_PROJECT && root->n_columns == input->n_columns);
    for (uint32_t i = 0; i < input->n_columns; i++) {
        TRY(expr_rep(&p->b, exprs[i], &input->types[i], &exprs[i]));
        types[i] = exprs[i]->type;
    }
    return ST_OK;
}

Status build_call(Planner *p, const FragmentCall *call, PhysicalCall *out_call)
{
    const Fragment *fragment = call->fragment;
    CallInput *inputs = ARENA_ARRAY(p->b.arena, CallInput, fragment->n_inputs);
    Exprs values = {0};
    if (inputs == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < call->values.n; i++) {
        const ValueType *type = i < fragment->statement->n_params ? &fragment->statement->params[i] : NULL;
        TRY(build_input_expr(p, call->values.v[i], type, &values));
    }
    for (uint32_t i = 0; i < fragment->n_inputs; i++) {
        inputs[i] = call->inputs[i];
        if (inputs[i].cte != CALL_FED) {
            inputs[i].cte = p->cte_names.v[inputs[i].cte].number;
            TRY(deliver_as(p, p->ctes.v[inputs[i].cte].root, &fragment->inputs[i]));
        }
    }
    *out_call = (PhysicalCall){fragment, call->plan, {.exprs = values.v, .n = values.n}, inputs};
    return ST_OK;
}

static ExprVisit find_routine(void *arg, const Expr *e)
{
    *(bool *)arg |= e->kind == EXPR_CALL && user_fn(e->u.call->call.fn) != NULL;
    return EXPR_DESCEND;
}

/* Sets io->early_keys if all keys can be computed before the statement has its snapshot, when no routine may run. */
static Status find_early_keys(Planner *p, PhysicalRemote *io)
{
    Exprs keys = {0};
    ASSERT(io->logical->n_keys == 0 || io->call.values.exprs != NULL);
    for (uint32_t i = 0; i < io->logical->n_keys; i++) {
        const Expr *e = io->call.values.exprs[io->logical->keys[i].value];
        bool is_late = !expr_is_row_free(e) || (e->facts & EXPR_HAS_EXEC_PARAM);
        TRY(expr_walk(e, find_routine, &is_late, p->cx->err));
        if (is_late) {
            return ST_OK;
        }
        TRY(PUSH(p, &keys, e));
    }
    io->early_keys = (PhysicalExprs){.exprs = keys.v, .n = keys.n};
    return ST_OK;
}

Status build_remote(Planner *p, const Rel *r, Physical **out)
{
    const LogicalRemote *l = r->l->u.remote;
    const PhysicalCost *own = &l->call.plan->root->cost;
    PhysicalRemote *remote = ARENA_NEW(p->b.arena, PhysicalRemote);
    Physical *otherwise = NULL;
    if (remote == NULL) {
        return plan_nomem(p);
    }
    remote->logical = l;
    if (r->right != NULL) {
        TRY(build_rel(p, r->right, (Exprs){0}, NULL, &otherwise));
        TRY(build_columns(p, &l->otherwise, &r->l->columns, &otherwise));
    }
    p->calls = 1;
    TRY(build_call(p, &l->call, &remote->call));
    TRY(find_early_keys(p, remote));
    TRY(build_node(p, PHYSICAL_REMOTE, otherwise, NULL, out));
    const double rows = ceil(own->rows * l->times);
    (*out)->u.remote = remote;
    (*out)->cost = (PhysicalCost){COST_ROUND_TRIP + own->startup,
                                  COST_ROUND_TRIP + own->total + rows * COST_SENT_ROW * p->settings->cpu_tuple_cost,
                                  rows, own->width};
    return build_delivers(p, *out, &r->l->columns, NULL);
}
