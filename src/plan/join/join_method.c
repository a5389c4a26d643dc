/*
 * plan/join/join_method.c: making the nodes of joins in the order that was chosen: hash joins, nested loops over rows that are kept, and
 * nested loops around an index scan, which takes its bounds from the left row.
 */
#include <math.h>

#include "base/testing/code_paths.h"
#include "plan/build.h"
#include "plan/join/join.h"

/* ---- what a join decides ---- */

Status join_conditions(const Group *g, uint64_t left, uint64_t right, Exprs *conds, Exprs *above)
{
    const bool outer = join_is_outer(g, right);
    uint64_t classes = 0;
    uint32_t next = 0;
    for (const Edge *e; (e = join_next_edge(g, left, right, outer, &next, &classes)) != NULL;) {
        TRY(PUSH(g->p, join_is_above(e, outer) ? above : conds, e->cond));
    }
    return ST_OK;
}

/* ---- hash joins ---- */

static Status add_key(Planner *p, JoinKeys *k, const Expr *e, const Expr *left, const Expr *right, bool *out_ok)
{
    bool distinct = e->kind == EXPR_DISTINCT;
    TRY(place_one_type(p, &left, &right, out_ok));
    *out_ok = *out_ok && type_is_hashable(left->type.oid);
    if (!*out_ok) {
        return ST_OK;
    }
    k->any_null_equal |= distinct;
    TRY(PUSH(p, &k->left, left));
    TRY(PUSH(p, &k->right, right));
    return PUSH(p, &k->null_equal, distinct);
}

Status join_keys(Group *g, const Exprs *conds, uint64_t left, uint64_t right, JoinKeys *out)
{
    Planner *p = g->p;
    for (uint32_t i = 0; i < conds->n; i++) {
        const Expr *e = conds->v[i];
        const Expr *placed;
        bool ok = false;
        TRY(place_expr(p, e, &placed));
        if (join_may_be_key(e) && placed->kind == e->kind) {
            uint64_t a;
            uint64_t b;
            TRY(join_leaves_of(g, e->args[0], &a));
            TRY(join_leaves_of(g, e->args[1], &b));
            if (a != 0 && b != 0 && !(a & ~left) && !(b & ~right)) {
                TRY(add_key(p, out, placed, placed->args[0], placed->args[1], &ok));
            } else if (a != 0 && b != 0 && !(a & ~right) && !(b & ~left)) {
                TRY(add_key(p, out, placed, placed->args[1], placed->args[0], &ok));
            }
        }
        if (!ok) {
            TRY(PUSH(p, &out->rest, placed));
        }
    }
    return ST_OK;
}

/* Gives all rows one key, for a join without an equality. */
static Status constant_key(Planner *p, JoinKeys *k)
{
    const Expr *one;
    bool ok;
    TRY(expr_const_bool(&p->b, true, &one));
    return add_key(p, k, one, one, one, &ok);
}

Status join_make_hash(Planner *p, LogicalJoinKind kind, Physical *left, Physical *right, const JoinKeys *k,
                        Physical **out)
{
    PhysicalExprs a = {.exprs = k->left.v, .n = k->left.n};
    PhysicalExprs b = {.exprs = k->right.v, .n = k->right.n};
    TRY(build_node(p, PHYSICAL_HASH_JOIN, left, right, out));
    (*out)->u.join = (PhysicalJoin){
        .kind = kind, .left_keys = a, .right_keys = b, .null_equal = k->any_null_equal ? k->null_equal.v : NULL};
    return build_condition(p, &k->rest, &(*out)->u.join.condition);
}

/* The left side is built: what was a left join is a right one. */
static Status hash_join_turned(Planner *p, LogicalJoinKind kind, Physical *left, Physical *right, const JoinKeys *k,
                               Physical **out)
{
    COUNT_PATH(plan_hash_join_turned);
    JoinKeys turned = *k;
    turned.left = k->right;
    turned.right = k->left;
    TRY(join_make_hash(p, kind == LOGICAL_LEFT ? LOGICAL_RIGHT : kind, right, left, &turned, out));
    (*out)->u.join.right_only = kind == LOGICAL_SEMI || kind == LOGICAL_ANTI;
    return ST_OK;
}

/* ---- nested loops ---- */

/* Parameters name columns until layout.c makes them positions. */
static Status loop_params(Planner *p, const Outer *o, PhysicalJoin *j)
{
    PhysicalParam *v = ARENA_ARRAY(p->b.arena, PhysicalParam, o->params.n);
    if (v == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < o->params.n; i++) {
        v[i] = (PhysicalParam){o->params.v[i].number, o->params.v[i].column};
    }
    j->params = v;
    j->n_params = o->params.n;
    j->restarts = j->n_params > 0;
    return ST_OK;
}

static Status nested_loop(Planner *p, LogicalJoinKind kind, Physical *left, Physical *right, const Outer *o,
                          const Exprs *conds, Physical **out)
{
    ASSERT(kind != LOGICAL_FULL && kind != LOGICAL_RIGHT);
    TRY(build_node(p, PHYSICAL_NESTED_LOOP, left, right, out));
    (*out)->u.join = (PhysicalJoin){.kind = kind};
    if (o != NULL) {
        TRY(loop_params(p, o, &(*out)->u.join));
    }
    return build_condition(p, conds, &(*out)->u.join.condition);
}

/* The leaf planned anew for one row of the left side at a time. */
static Status index_loop(Planner *p, LogicalJoinKind kind, Physical *left, const Leaf *leaf, const Exprs *conds,
                         Physical **out)
{
    COUNT_PATH(plan_index_loop);
    COUNT_PATH_IF(plan_keys_into_lateral, join_leaf_restarts(leaf));
    Outer o;
    Rel filter = {
        .kind = LOGICAL_FILTER, .left = (Rel *)(uintptr_t)leaf->rel, .first = leaf->rel->first, .end = leaf->rel->end};
    Exprs none = {0};
    Physical *right;
    TRY(plan_append(p, &filter.conds, &leaf->conds));
    Exprs rest = *conds; /* those that may fail wait for a partner; the others may spare the look-up */
    TRY(build_take_leakproof(p, &rest, &filter.conds));
    double loops = p->loops;
    p->loops = loops * left->cost.rows;
    place_begin(p, &o, leaf->rel->first, leaf->rel->end, false);
    Status st = build_rel(p, &filter, rest, NULL, &right);
    place_end(p, &o);
    p->loops = loops;
    TRY(st);
    TRY(nested_loop(p, kind, left, right, &o, &none, out));
    return p->plan->statement->read_only || join_leaf_restarts(leaf) ? join_plan_memo(p, &o, *out) : ST_OK;
}

/*
 * left IN (a few values): each of them once, and an index of the left side. The conditions compare left columns with the right
 * side's, so that a left row has at most one partner.
 */
static Status values_loop(Group *g, const Leaf *leaf, Physical *right, const JoinKeys *k, const Exprs *conds,
                          Physical **out)
{
    COUNT_PATH(plan_values_loop);
    Physical *values;
    TRY(build_node(g->p, PHYSICAL_DISTINCT, right, NULL, &values));
    values->u.distinct.keys = (PhysicalExprs){.exprs = k->right.v, .n = k->right.n};
    cost_node(g->p, values);
    return index_loop(g->p, LOGICAL_INNER, values, leaf, conds, out);
}

static Status place_all(Planner *p, const Exprs *conds, Exprs *out)
{
    for (uint32_t i = 0; i < conds->n; i++) {
        const Expr *e;
        TRY(place_expr(p, conds->v[i], &e));
        TRY(PUSH(p, out, e));
    }
    return ST_OK;
}

/* ---- one join ---- */

static Status make_by_keys(Group *g, const JoinTree *t, LogicalJoinKind kind, const Exprs *conds, Physical *left,
                           Physical *right, Physical **out)
{
    JoinKeys keys = {0};
    TRY(join_keys(g, conds, t->left->leaves, t->right->leaves, &keys));
    ASSERT(keys.left.n > 0 || t->method == JOIN_HASH); /* add_edge has asked the same */
    if (keys.left.n == 0) { /* The right side has a best row (join_extreme.h). */
        TRY(constant_key(g->p, &keys));
    }
    switch (t->method) {
    case JOIN_MERGE: return join_make_merge(g, t, kind, &keys, left, right, out);
    case JOIN_HASH:
        TRY(join_make_hash(g->p, kind, left, right, &keys, out));
        return join_add_extreme(g, t, &keys, *out);
    case JOIN_HASH_TURNED: return hash_join_turned(g->p, kind, left, right, &keys, out);
    default:
        TRY(values_loop(g, &g->v[join_first(t->left->leaves)], right, &keys, conds, out));
        return join_add_fallback(g, t, conds, *out);
    }
}

static Status make_join(Group *g, const JoinTree *t, LogicalJoinKind kind, const Exprs *conds, Physical **out)
{
    Planner *p = g->p;
    const Leaf *leaf = t->right->method == JOIN_LEAF ? &g->v[join_first(t->right->leaves)] : NULL;
    Physical *left = NULL;
    Physical *right = NULL;
    Exprs placed = {0};
    if (t->method != JOIN_VALUES) {
        TRY(join_make(g, t->left, &left));
    }
    if (t->method != JOIN_LOOKUP) {
        TRY(join_make(g, t->right, &right));
    }
    if (t->method == JOIN_LOOKUP) {
        TRY(index_loop(p, kind, left, leaf, conds, out));
        return join_add_fallback(g, t, conds, *out);
    }
    if (t->method != JOIN_LOOP) {
        return make_by_keys(g, t, kind, conds, left, right, out);
    }
    TRY(place_all(p, conds, &placed));
    const bool restarts = leaf != NULL && join_leaf_restarts(leaf);
    TRY(nested_loop(p, kind, left, right, restarts ? &leaf->outer : NULL, &placed, out));
    (*out)->u.join.restarts = restarts;
    const bool runs_once_per_row = restarts && leaf->row_numbers.n > 0;
    if (runs_once_per_row) {
        TRY(join_run_once_per_row(p, leaf, *out));
    } else if (restarts && leaf->may_memoize) {
        TRY(join_plan_memo(p, &leaf->outer, *out));
    }
    if (!restarts || runs_once_per_row) {
        TRY(join_add_band(g, t, conds, &placed, *out));
    }
    return join_add_fallback(g, t, conds, *out);
}

/* Where the estimates are equal, `above` still has fewer rows if it cannot repeat those of the leaf and adds a leaf with conditions. */
static bool has_fewer_rows(const Group *g, const JoinTree *above, const JoinTree *below, uint64_t leaf)
{
    bool filters = false;
    for (uint64_t rest = above->leaves & ~below->leaves; rest != 0; rest &= rest - 1) {
        const Leaf *l = &g->v[join_first(rest)];
        filters |= l->kind != LOGICAL_LEFT && (l->conds.n > 0 || l->rel->conds.n > 0);
    }
    return above->cost.rows < below->cost.rows || (above->cost.rows == below->cost.rows && filters && (above->once & leaf) != 0);
}

/* The sides that are read row by row have no place of their own for them. */
static const JoinTree *fewest_rows(const Group *g, const JoinTree *t, uint64_t leaf)
{
    const JoinTree *best = t;
    while (t->method != JOIN_LEAF) {
        bool right = (t->right->leaves & leaf) != 0;
        if (t->method == (right ? JOIN_LOOKUP : JOIN_VALUES)) {
            break;
        }
        t = right ? t->right : t->left;
        best = has_fewer_rows(g, best, t, leaf) ? best : t;
    }
    return best;
}

void join_place_late(Group *g, const JoinTree *root)
{
    for (uint32_t i = 0; i < g->n; i++) {
        g->v[i].late_at = g->v[i].late.n > 0 ? fewest_rows(g, root, join_bit(i)) : NULL;
    }
}

static Status test_late(Group *g, const JoinTree *t, Physical **io)
{
    for (uint64_t rest = t->leaves; rest != 0; rest &= rest - 1) {
        const Leaf *l = &g->v[join_first(rest)];
        TRY(l->late_at == t ? build_filter(g->p, &l->late, io) : ST_OK);
    }
    return ST_OK;
}

/* Tells a left join, and its fallback, that only its rows without a partner are wanted. */
static void make_anti(PhysicalJoin *j)
{
    COUNT_PATH(plan_left_join_as_anti);
    j->unmatched_only = true;
    if (j->fallback != NULL) {
        j->fallback->u.join.unmatched_only = true;
    }
}

Status join_make(Group *g, const JoinTree *t, Physical **out)
{
    Exprs conds = {0};
    Exprs above = {0};
    if (t->method == JOIN_LEAF) {
        *out = g->v[join_first(t->leaves)].plan;
        TRY(test_late(g, t, out));
        return join_number_rows(g, t, out);
    }
    const Leaf *needy = join_needy(g, t->right->leaves);
    TRY(plan_deeper(g->p));
    TRY(join_conditions(g, t->left->leaves, t->right->leaves, &conds, &above));
    TRY(make_join(g, t, needy != NULL ? needy->kind : LOGICAL_INNER, &conds, out));
    TRY(needy != NULL ? join_has_one_partner(g, t->right->leaves, &conds, &(*out)->u.join.at_most_one) : ST_OK);
    if (needy != NULL && needy->unmatched_only && (*out)->u.join.kind == LOGICAL_LEFT) {
        make_anti(&(*out)->u.join);
    }
    (*out)->cost = t->cost;
    (*out)->order = g->keeps_order ? (t->has_right_order ? (*out)->right : (*out)->left)->order : (PhysicalOrder){0};
    TRY(build_filter(g->p, &above, out));
    (*out)->cost = t->cost;
    TRY(test_late(g, t, out));
    return join_number_rows(g, t, out);
}

/* ---- full joins ---- */

Status join_make_full(Group *g, const Exprs *conds, Physical **out)
{
    JoinKeys keys = {0};
    Physical *left = g->v[0].plan;
    Physical *right = g->v[1].plan;
    const PhysicalCost *l = &left->cost;
    const PhysicalCost *r = &right->cost;
    double selectivity = 1;
    for (uint32_t i = 0; i < conds->n; i++) {
        selectivity *= join_selectivity(g->p, conds->v[i], l->rows, r->rows);
    }
    double rows = fmax(fmax(l->rows, r->rows), l->rows * r->rows * selectivity);
    TRY(join_keys(g, conds, 1, 2, &keys));
    if (keys.left.n == 0) {
        TRY(constant_key(g->p, &keys));
    }
    if (!g->p->settings->enable_hashjoin && g->p->settings->enable_mergejoin) {
        return join_make_merge(g, NULL, LOGICAL_FULL, &keys, left, right, out);
    }
    bool turned = l->rows < r->rows; /* the smaller side is built */
    TRY((turned ? hash_join_turned : join_make_hash)(g->p, LOGICAL_FULL, left, right, &keys, out));
    (*out)->cost = join_hash_cost(g->p, turned ? r : l, turned ? l : r, keys.left.n);
    (*out)->cost.rows = rows;
    (*out)->cost.total += rows * g->p->settings->cpu_tuple_cost;
    return ST_OK;
}
