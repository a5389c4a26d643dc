/*
 * plan/shard/estimate.c: how many rows a subtree gives, and which way they should travel.
 *
 * The estimates are the planner's formulas on the statistics of all groups; plan_table_size scales a distributed table by the own group's share.
 */
#include <math.h>

#include "base/minmax.h"
#include "bind/range/source.h"
#include "plan/build.h"
#include "plan/join/join.h"
#include "plan/shard/cutter.h"

enum {
    UNKNOWN_ROWS = 100,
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

double split_rows_scale(const CatRelation *rel, GroupId here, double own_rows)
{
    const double by_shards = split_table_scale(rel, here), by_rows = rel->stat_rows / fmax(own_rows, 1);
    return cat_is_distributed(rel) && rel->partitioning == NULL && by_rows > 2 * by_shards ? by_rows : by_shards;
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
    case LOGICAL_SOURCE: rows = (double)l->u.source->table->n_rows; break;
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
        const Expr *condition = l->u.filter.condition;
        TRY(params_put(&c->p, condition, &condition));
        TRY(tree_conjuncts(c, condition, &conds));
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

/* ---- correlated subqueries ---- */

/* Of the tables of a subquery that have rows in other groups. */
typedef struct Pulling {
    Cutter *c;
    double rows;
    double spared;    /* of those, what their own conditions leave in the groups */
    double looked_up; /* of those, the rows of tables in which an index finds an outer value */
    uint32_t n_groups;
    LogicalColumns own; /* the columns of the join that is being looked at */
} Pulling;

static bool is_remote_scan(const Cutter *c, const Logical *l)
{
    return l->kind == LOGICAL_SCAN && site_is_remote(spread_of_table(c, l->u.scan.relation).site);
}

static Status add_remote_rows(TreeWalk *w, const Logical *l)
{
    Pulling *p = w->arg;
    if (is_remote_scan(w->c, l)) {
        const CatRelation *rel = l->u.scan.relation;
        const uint32_t n_groups = cat_is_distributed(rel) ? colocation_of(rel)->groups.n : 1;
        p->rows += leaf_rows(w->c, l);
        p->n_groups = MAX(n_groups, p->n_groups);
    }
    return ST_OK;
}

static bool leads_index(const CatRelation *rel, int16_t attribute)
{
    for (const CatIndex *x = rel->indexes; x < rel->indexes + rel->n_indexes; x++) {
        if (x->valid && x->computed == NULL && x->sections == NULL && x->columns[0].attnum == attribute) {
            return true;
        }
    }
    return false;
}

/* Finds the attribute of the scan that `cond` equates with an outer value. *out is 0 if there is none. */
static Status correlated_attribute(const Pulling *p, const Logical *scan, const Expr *cond, int16_t *out)
{
    *out = 0;
    for (uint32_t side = 0; side < 2 && is_key_equality(cond); side++) {
        const Expr *column = key_operand(cond->args[side]);
        const uint32_t at = column->kind == EXPR_COLUMN ? columns_find(&scan->columns, column->u.column) : NO_COLUMN;
        Named value;
        TRY(tree_names(p->c, cond->args[1 - side], &p->own, &value));
        if (at != NO_COLUMN && value.other && !value.own) {
            *out = scan->u.scan.attributes[at];
        }
    }
    return ST_OK;
}

/*
 * Adds to `p` the rows of a correlated scan that need not be gathered, and those that an index finds. Conditions that
 * compute wait for the correlated ones, and so are not tested in the groups.
 */
static Status weigh_scan(Pulling *p, const Logical *scan, const Exprs *conds)
{
    Exprs local = {0};
    bool is_keyed = false, is_indexed = false;
    for (uint32_t i = 0; i < conds->n; i++) {
        int16_t attribute;
        Named named;
        TRY(correlated_attribute(p, scan, conds->v[i], &attribute));
        TRY(tree_names(p->c, conds->v[i], &scan->columns, &named));
        TRY(named.own && !named.other && build_is_simple(conds->v[i]) ? ADD(p->c, &local, conds->v[i]) : ST_OK);
        is_keyed |= attribute != 0;
        is_indexed |= attribute != 0 && leads_index(scan->u.scan.relation, attribute);
    }
    const double rows = leaf_rows(p->c, scan);
    p->spared += is_keyed ? rows * (1 - cost_conditions(&p->c->p, &local, rows)) : 0;
    p->looked_up += is_indexed ? rows : 0;
    return ST_OK;
}

/*
 * Calls weigh_scan for the remote scans in `l`. `above` has the conditions of the filters and inner joins right above
 * `l`, and is NULL if there are no such operators.
 */
static Status weigh(Pulling *p, const Logical *l, const Exprs *above)
{
    const bool is_inner = l->kind == LOGICAL_JOIN && l->u.join.kind == LOGICAL_INNER && !l->u.join.lateral;
    const bool passes = is_inner || l->kind == LOGICAL_FILTER;
    const LogicalColumns outer = p->own;
    Exprs conds = {0};
    TRY(plan_deeper(&p->c->p));
    if (is_remote_scan(p->c, l)) {
        return above != NULL ? weigh_scan(p, l, above) : ST_OK;
    }
    TRY(passes ? tree_conjuncts(p->c, is_inner ? l->u.join.condition : l->u.filter.condition, &conds) : ST_OK);
    TRY(passes && above != NULL ? plan_append(&p->c->p, &conds, above) : ST_OK);
    if (above == NULL) {
        p->own = l->columns;
    }
    TRY(l->left != NULL ? weigh(p, l->left, passes ? &conds : NULL) : ST_OK);
    TRY(l->right != NULL ? weigh(p, l->right, passes ? &conds : NULL) : ST_OK);
    p->own = outer;
    return ST_OK;
}

/*
 * Without a pin or an index, each run reads the tables whole. So does each outer row with kept rows that do not fit into memory,
 * unless the planner makes a join of the subquery.
 */
Status estimate_repeating_pays(Cutter *c, const Part *outer, const LogicalQuery *q, bool is_pinned, bool is_joined,
                               bool *out)
{
    Pulling p = {.c = c};
    double runs = 1;
    TRY(tree_walk(&(TreeWalk){.c = c, .node = add_remote_rows, .arg = &p}, q));
    TRY(outer != NULL && outer->tree != NULL && p.rows > 0 ? estimate_rows(c, outer->tree, &runs) : ST_OK);
    TRY(runs > 1 ? weigh(&p, q->root, NULL) : ST_OK);
    const double pulled = p.rows - p.spared, requests = runs * (is_pinned ? 1 : p.n_groups);
    const bool reads_little = is_pinned || p.looked_up >= p.rows || runs <= FEW_OUTER_ROWS;
    const bool can_keep = is_joined || pulled * KEPT_ROW_BYTES <= (double)c->p.settings->work_mem_bytes;
    *out = runs <= 1 ||
           (reads_little && requests * plan_threshold(&c->p, COST_REQUEST) < pulled + p.spared * COST_UNSENT_ROW) ||
           !can_keep;
    return ST_OK;
}
