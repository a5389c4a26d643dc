/*
 * plan/shard/estimate.c: how many rows a subtree gives, and which way they should travel.
 *
 * The estimates are the planner's formulas on the own group's statistics; plan_table_size scales a distributed table by that group's share.
 */
#include <math.h>

#include "plan/join/join.h"
#include "plan/shard/cutter.h"

enum {
    UNKNOWN_ROWS = 100,
    ROUND_TRIP_ROWS = 50, /* that travel in the time of one request */
    FEW_OUTER_ROWS = 10,
    KEPT_ROW_BYTES = 64,
};

double split_table_scale(const CatRelation *rel, GroupId here)
{
    if (!cat_is_distributed(rel)) {
        return 1;
    }
    const CatColocation *colocation = colocation_of(rel);
    uint32_t own = 0;
    for (uint32_t i = 0; i < colocation->n_shards; i++) {
        own += colocation->owners[i] == here;
    }
    return own > 0 ? (double)colocation->n_shards / own : colocation->groups.n;
}

void estimate_note_scan(Cutter *c, const Logical *scan)
{
    for (uint32_t i = 0; i < scan->columns.n; i++) {
        Column *column = plan_column(&c->p, scan->columns.v[i].id);
        column->producer = scan;
        column->index = i;
    }
}

static Status join_rows(Cutter *c, const Logical *join, const Expr *above, double *out_rows)
{
    Exprs conds = {0};
    double left, right;
    TRY(estimate_rows(c, join->left, &left));
    TRY(estimate_rows(c, join->right, &right));
    TRY(tree_conjuncts(c, join->u.join.condition, &conds));
    TRY(tree_conjuncts(c, above, &conds));
    *out_rows = fmin(left * right, 1e30);
    for (uint32_t i = 0; i < conds.n; i++) {
        *out_rows *= join_selectivity(&c->p, conds.v[i], left, right);
    }
    const LogicalJoinKind kind = join->u.join.kind;
    *out_rows = fmax(*out_rows, kind == LOGICAL_INNER ? 1 : kind == LOGICAL_RIGHT ? right : left);
    return ST_OK;
}

static double leaf_rows(Cutter *c, const Logical *l)
{
    double pages, rows = 0;
    switch (l->kind) {
    case LOGICAL_SCAN: plan_table_size(&c->p, l->u.scan.relation, &pages, &rows); break;
    case LOGICAL_VALUES: rows = l->u.values.n_rows; break;
    case LOGICAL_INPUT: rows = (double)l->u.input_rows; break;
    case LOGICAL_CTE_SCAN: rows = c->cte_facts[l->u.cte_scan.number].rows; break;
    default: break;
    }
    return rows > 0 ? rows : UNKNOWN_ROWS;
}

static Status unary_rows(Cutter *c, const Logical *l, double *io_rows)
{
    Exprs conds = {0};
    const Expr *count = l->kind == LOGICAL_LIMIT ? l->u.limit.count : NULL;
    double limit;
    if (l->kind == LOGICAL_FILTER) {
        TRY(tree_conjuncts(c, l->u.filter.condition, &conds));
        *io_rows *= cost_conditions(&c->p, &conds, *io_rows);
    } else if (l->kind == LOGICAL_AGGREGATE) {
        *io_rows = cost_groups(&c->p, l->u.aggregate.keys.v, l->u.aggregate.keys.n, *io_rows);
    } else if (count != NULL && !expr_is_null_const(count)) {
        *io_rows = fmin(*io_rows, cost_integer(key_operand(count), &limit) ? limit : UNKNOWN_ROWS);
    }
    *io_rows = fmax(1, *io_rows);
    return ST_OK;
}

Status estimate_rows(Cutter *c, const Logical *l, double *out_rows)
{
    double right = 0;
    TRY(plan_deeper(&c->p));
    if (l->kind == LOGICAL_REMOTE) {
        return estimate_rows(c, ((const Gathered *)l->u.remote)->tree, out_rows);
    }
    if (l->left == NULL) {
        *out_rows = leaf_rows(c, l);
        return ST_OK;
    }
    if (l->kind == LOGICAL_JOIN) {
        return join_rows(c, l, NULL, out_rows);
    }
    if (l->kind == LOGICAL_FILTER && l->left->kind == LOGICAL_JOIN) {
        return join_rows(c, l->left, l->u.filter.condition, out_rows);
    }
    TRY(estimate_rows(c, l->left, out_rows));
    TRY(l->right != NULL ? estimate_rows(c, l->right, &right) : ST_OK);
    *out_rows += right;
    return unary_rows(c, l, out_rows);
}

Status estimate_sending_pays(Cutter *c, const Logical *rows, const Part *to, bool is_dealt, bool *out)
{
    double sent, pulled;
    *out = c->sends_always || to->anchors > 0;
    if (*out) {
        return ST_OK;
    }
    TRY(estimate_rows(c, rows, &sent));
    TRY(estimate_rows(c, to->tree, &pulled));
    const double copies = is_dealt || spread_is_single(&to->spread) ? 1 : colocation_of(to->spread.relation)->groups.n;
    *out = sent * (copies + 1) < pulled; /* the rows are computed and kept before they are sent */
    return ST_OK;
}

static Status add_remote_rows(TreeWalk *w, const Logical *l)
{
    if (l->kind == LOGICAL_SCAN && site_is_remote(spread_of_table(w->c, l->u.scan.relation).site)) {
        *(double *)w->arg += leaf_rows(w->c, l);
    }
    return ST_OK;
}

/* Kept rows that do not fit into memory are read whole for each outer row, unless the planner makes a join of the subquery. */
Status estimate_repeating_pays(Cutter *c, const Part *outer, const LogicalQuery *q, bool is_pinned, bool is_joined,
                               bool *out)
{
    double runs = 1, pulled = 0;
    TRY(tree_walk(&(TreeWalk){.c = c, .node = add_remote_rows, .arg = &pulled}, q));
    TRY(outer != NULL && outer->tree != NULL && pulled > 0 ? estimate_rows(c, outer->tree, &runs) : ST_OK);
    const bool is_cheap = runs * ROUND_TRIP_ROWS < pulled && (is_pinned || runs <= FEW_OUTER_ROWS);
    const bool can_keep = is_joined || pulled * KEPT_ROW_BYTES <= (double)c->p.settings->work_mem_bytes;
    *out = pulled == 0 || runs <= 1 || is_cheap || !can_keep;
    return ST_OK;
}
