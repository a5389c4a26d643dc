/*
 * plan/join/join.c: tables that are joined: which of them hang together, and what is known of them.
 *
 * Inner joins, and the left sides of outer, semi and anti joins, are one *group* of leaves and conditions whose order is free (join.h). Full
 * joins are a group of two leaves whose order stands, and a leaf of the group around it.
 */
#include "plan/join/join.h"

#include "plan/order.h"

enum { SCRATCH_BYTES = 8192 };

/* ---- which leaves an expression names ---- */

typedef struct Mask {
    const Group *g;
    uint64_t leaves;
} Mask;

static void add_leaf(void *arg, const Column *c)
{
    Mask *m = arg;
    uint32_t low = 0;
    uint32_t high = m->g->n;
    while (low < high) {
        uint32_t mid = (low + high) / 2;
        if (c->place >= m->g->v[mid].rel->end) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    if (low < m->g->n && rel_has(m->g->v[low].rel, c->place)) {
        m->leaves |= UINT64_C(1) << low;
    }
}

Status join_leaves_of(const Group *g, const Expr *e, uint64_t *out)
{
    Mask m = {g, 0};
    TRY(rel_columns(g->p, e, add_leaf, &m));
    *out = m.leaves;
    return ST_OK;
}

bool join_may_try(const Group *g)
{
    bool only_filters = true;
    for (uint32_t i = 1; i < g->n; i++) {
        only_filters &= g->v[i].kind == LOGICAL_SEMI || g->v[i].kind == LOGICAL_ANTI;
    }
    return only_filters ? trial_may_nest(g->p) : trial_is_allowed(g->p);
}

/* ---- outer joins that are none: a condition above is never true for the rows they add ---- */

typedef struct Nulled {
    const Planner *p;
    const Rel *rel;
} Nulled;

static bool is_nulled(void *arg, ColumnId id)
{
    const Nulled *x = arg;
    return rel_has(x->rel, plan_column(x->p, id)->place);
}

static bool rejects(const Planner *p, const Exprs *conds, const Rel *side)
{
    Nulled x = {p, side};
    for (uint32_t i = 0; i < conds->n; i++) {
        if (expr_rejects_nulls(conds->v[i], is_nulled, &x)) {
            return true;
        }
    }
    return false;
}

static LogicalJoinKind reduced(const Planner *p, const Rel *r, const Exprs *conds)
{
    switch (r->join) {
    case LOGICAL_LEFT: return rejects(p, conds, r->right) ? LOGICAL_INNER : LOGICAL_LEFT;
    case LOGICAL_RIGHT: return rejects(p, conds, r->left) ? LOGICAL_INNER : LOGICAL_RIGHT;
    case LOGICAL_FULL: {
        bool keeps_left = rejects(p, conds, r->left); /* rows that only the right side has go */
        bool keeps_right = rejects(p, conds, r->right);
        return keeps_left && keeps_right ? LOGICAL_INNER
               : keeps_left              ? LOGICAL_LEFT
               : keeps_right             ? LOGICAL_RIGHT
                                         : LOGICAL_FULL;
    }
    default: return r->join;
    }
}

/* ---- groups ---- */

static Status add_conds(Planner *p, const Exprs *from, Exprs *to)
{
    for (uint32_t i = 0; i < from->n; i++) {
        const Expr *e;
        TRY(place_aliases(p, from->v[i], &e));
        TRY(PUSH(p, to, e));
    }
    return ST_OK;
}

/* Those from further down come first: they may be what keeps the others from failing. */
static Status add_inner_conds(Group *g, const Exprs *from)
{
    Exprs all = {0};
    if (from->n == 0) {
        return ST_OK;
    }
    TRY(add_conds(g->p, from, &all));
    TRY(plan_append(g->p, &all, &g->conds));
    g->conds = all;
    return ST_OK;
}

static void add_leaf_of(Group *g, const Rel *r, bool lateral)
{
    g->v[g->n++] = (Leaf){.rel = r, .lateral = lateral};
}

static Status collect(Group *g, const Rel *r, bool lateral, uint32_t waiting);

/* The side that keeps its rows is part of the group; the other one is a leaf. Its conditions wait in `conds` until all leaves are known. */
static Status collect_outer(Group *g, const Rel *r, LogicalJoinKind kind, bool lateral, uint32_t waiting)
{
    const bool turned = kind == LOGICAL_RIGHT;
    uint32_t leaf = g->n;
    uint32_t first = g->n + turned;
    if (turned) {
        add_leaf_of(g, r->left, lateral);
        TRY(collect(g, r->right, lateral || r->lateral, waiting));
    } else {
        TRY(collect(g, r->left, lateral, waiting + 1));
        leaf = g->n;
        add_leaf_of(g, r->right, lateral || r->lateral);
    }
    Leaf *l = &g->v[leaf];
    uint32_t end = turned ? g->n : leaf;
    l->kind = turned ? LOGICAL_LEFT : kind;
    for (uint32_t i = first; i < end; i++) {
        l->needs |= join_bit(i); /* for now: all of that side */
    }
    l->join = r;
    return ST_OK;
}

static bool any_volatile(const Exprs *conds)
{
    unsigned facts = 0;
    for (uint32_t i = 0; i < conds->n; i++) {
        facts |= conds->v[i]->facts;
    }
    return (facts & EXPR_HAS_VOLATILE) != 0;
}

/* Is the join's right side a function of a select list (bind_record_sets)? It runs for each row that WHERE has let through. */
static bool joins_select_list(const Rel *r)
{
    const Rel *right = r->right->kind == LOGICAL_FILTER ? r->right->left : r->right;
    return right->kind == LOGICAL_FUNCTIONS && right->l->u.functions.of_select_list;
}

/*
 * A built-in function with effects beside each row of the left side. It must not run unless there is such a row. Users' functions are
 * volatile by default, and keep their free place in the order.
 */
static bool acts_for_left_rows(const Rel *r)
{
    if (!r->lateral || r->conds.n > 0 || r->right->kind != LOGICAL_FUNCTIONS) {
        return false;
    }
    const LogicalExprs *calls = &r->right->l->u.functions.calls;
    bool acts = false;
    for (uint32_t i = 0; i < calls->n; i++) {
        const FnRow *fn = calls->v[i]->kind == EXPR_SET ? calls->v[i]->u.call->call.fn : NULL;
        acts |= fn != NULL && fn->oid < OID_FIRST_NORMAL && fn->volatility == 'v';
    }
    return acts;
}

/* `waiting` leaves at least will follow. */
static Status collect(Group *g, const Rel *r, bool lateral, uint32_t waiting)
{
    Planner *p = g->p;
    TRY(plan_deeper(p));
    /* A volatile condition is for the rows of its own join, not for those of the whole group. */
    if (g->n + waiting > 0 && any_volatile(&r->conds)) {
        add_leaf_of(g, r, lateral);
        return ST_OK;
    }
    if (r->kind == LOGICAL_FILTER && r->left->kind == LOGICAL_JOIN) {
        TRY(add_inner_conds(g, &r->conds));
        return collect(g, r->left, lateral, waiting);
    }
    if (r->kind != LOGICAL_JOIN || g->n + waiting + 2 > LEAVES_MAX) {
        add_leaf_of(g, r, lateral);
        return ST_OK;
    }
    LogicalJoinKind kind = reduced(p, r, &g->conds);
    if (kind == LOGICAL_INNER && (joins_select_list(r) || acts_for_left_rows(r))) {
        TRY(add_inner_conds(g, &r->conds));
        add_leaf_of(g, r->left, lateral);
        add_leaf_of(g, r->right, true);
        Leaf *function = &g->v[g->n - 1];
        function->needs = join_bit(g->n - 2);
        function->for_each_row = joins_select_list(r);
        function->named = function->for_each_row ? function->needs : 0;
        return ST_OK;
    }
    if (kind == LOGICAL_INNER) {
        TRY(add_inner_conds(g, &r->conds));
        TRY(collect(g, r->left, lateral, waiting + 1));
        return collect(g, r->right, lateral || r->lateral, waiting);
    }
    if (kind != LOGICAL_FULL) {
        return collect_outer(g, r, kind, lateral, waiting);
    }
    add_leaf_of(g, r, lateral);
    return ST_OK;
}

/* ---- conditions to the leaves they concern ---- */

bool join_may_be_key(const Expr *e)
{
    const bool not_distinct = e->kind == EXPR_DISTINCT && e->op == 1;
    return (join_is_equality(e) || not_distinct) && !(e->facts & EXPR_HAS_VOLATILE);
}

static Status add_edge(Group *g, const Expr *e, uint64_t leaves, uint32_t owner)
{
    Edge edge = {.cond = e, .leaves = leaves, .owner = owner, .selectivity = -1};
    if (join_may_be_key(e)) {
        Oid type = place_common_type(e->args[0]->type.oid, e->args[1]->type.oid);
        TRY(join_leaves_of(g, e->args[0], &edge.sides[0]));
        TRY(join_leaves_of(g, e->args[1], &edge.sides[1]));
        if (type == 0 || !type_is_hashable(type) || edge.sides[0] == 0 || edge.sides[1] == 0 ||
            (edge.sides[0] & edge.sides[1]) != 0) {
            edge.sides[0] = edge.sides[1] = 0;
        }
    } else if (join_comparison(e) != 0) {
        TRY(join_leaves_of(g, e->args[0], &edge.ends[0]));
        TRY(join_leaves_of(g, e->args[1], &edge.ends[1]));
    } else {
        TRY(join_box_operands(g, e, edge.boxes));
    }
    return PUSH(g->p, &g->edges, edge);
}

static uint32_t first_inner(const Group *g)
{
    uint32_t i = 0;
    while (g->v[i].kind != LOGICAL_INNER) {
        i++;
    }
    return i; /* there is one: the side that keeps its rows */
}

/* Of an outer, semi or anti join: what concerns its right side alone is tested there. A semi join's left side may be told, too. */
static Status distribute_own(Group *g, uint32_t leaf)
{
    Leaf *l = &g->v[leaf];
    Exprs own = {0};
    uint64_t named = 0;
    bool is_volatile = false;
    TRY(add_conds(g->p, &l->join->conds, &own));
    for (uint32_t i = 0; i < own.n; i++) {
        const Expr *e = own.v[i];
        uint64_t leaves;
        TRY(join_leaves_of(g, e, &leaves));
        if (e->facts & EXPR_HAS_VOLATILE) {
            is_volatile = true;
        } else if (leaves == join_bit(leaf)) {
            TRY(PUSH(g->p, &l->conds, e));
            continue;
        } else if (l->kind == LOGICAL_SEMI && leaves != 0 && !(leaves & join_bit(leaf))) {
            TRY(PUSH(g->p, &g->conds, e));
            continue;
        }
        named |= leaves & ~join_bit(leaf);
        TRY(add_edge(g, e, leaves | join_bit(leaf), leaf + 1));
    }
    l->needs = named != 0 && !is_volatile ? named : l->needs;
    return ST_OK;
}

/* A cast or a division. Sums in keys are common, and nobody guards them against overflow. */
static ExprVisit find_cast_or_division(void *found, const Expr *e)
{
    if (e->kind == EXPR_CALL && build_may_fail(e)) {
        const OperRow *oper = e->u.call->oper != 0 ? oper_by_oid(e->u.call->oper) : NULL;
        *(bool *)found |= e->op == EXPR_FORM_CAST_EXPLICIT || (oper != NULL && strchr("/%", oper->name[0]) != NULL);
    }
    return EXPR_DESCEND;
}

/*
 * PostgreSQL tests a table's own conditions before it joins the table. Here subqueries and volatile calls wait for fewer rows, but not if a
 * join may need them as its guard. A volatile call may have effects, so it must look like one: is_uuid(s) for a join on s::uuid.
 */
static Status take_guards(Group *g, Exprs *waiting)
{
    Exprs rest = {0};
    for (uint32_t i = 0; i < waiting->n; i++) {
        const Expr *guard = waiting->v[i];
        bool is_needed = false;
        uint64_t leaf;
        TRY(join_leaves_of(g, guard, &leaf));
        Leaf *own = leaf != 0 && join_is_lone(leaf) ? &g->v[join_first(leaf)] : NULL;
        for (uint32_t k = 0; k < g->edges.n && own != NULL && own->kind == LOGICAL_INNER && !is_needed; k++) {
            const Edge *e = &g->edges.v[k];
            if (guard->facts & EXPR_HAS_VOLATILE) {
                is_needed = build_looks_guarded(e->cond, guard);
            } else if (e->leaves & leaf) {
                TRY(expr_walk(e->cond, find_cast_or_division, &is_needed, g->p->cx->err));
            }
        }
        TRY(PUSH(g->p, is_needed ? &own->conds : &rest, guard));
    }
    *waiting = rest;
    return ST_OK;
}

/* The others: those that must be computed for each result row stay. */
static Status distribute(Group *g)
{
    Exprs top = {0};
    for (uint32_t i = 0; i < g->n; i++) {
        if (g->v[i].kind != LOGICAL_INNER) {
            TRY(distribute_own(g, i));
        }
    }
    for (uint32_t i = 0; i < g->conds.n; i++) {
        const Expr *e = g->conds.v[i];
        uint64_t leaves;
        if (e->facts & EXPR_HAS_VOLATILE) {
            TRY(PUSH(g->p, &top, e));
            continue;
        }
        TRY(join_leaves_of(g, e, &leaves));
        uint32_t leaf = leaves == 0 ? first_inner(g) : join_first(leaves);
        if (join_is_lone(leaves) && g->v[leaf].kind == LOGICAL_INNER) {
            const bool late = build_is_correlated(e);
            TRY(PUSH(g->p, late ? &g->v[leaf].late : &g->v[leaf].conds, e));
        } else {
            TRY(add_edge(g, e, leaves, 0));
        }
    }
    g->conds = top;
    for (uint32_t i = 0; i < g->n; i++) {
        TRY(take_guards(g, &g->v[i].late));
    }
    return take_guards(g, &g->conds);
}

/* ---- leaves ---- */

/* Plans the leaf on its own. What a lateral one names of other leaves become parameters, and say whom it must follow. */
static Status build_leaf(Group *g, Leaf *leaf)
{
    Planner *p = g->p;
    if (!leaf->lateral) {
        return build_rel(p, leaf->rel, leaf->conds, NULL, &leaf->plan);
    }
    place_begin(p, &leaf->outer, leaf->rel->first, leaf->rel->end, false);
    Status st = build_rel(p, leaf->rel, leaf->conds, NULL, &leaf->plan);
    place_end(p, &leaf->outer);
    Mask m = {g, 0};
    for (uint32_t i = 0; st == ST_OK && i < leaf->outer.params.n; i++) {
        add_leaf(&m, plan_column(p, leaf->outer.params.v[i].column));
    }
    leaf->needs |= m.leaves;
    leaf->named |= m.leaves;
    g->named |= leaf->named;
    TRY(st);
    return leaf->outer.params.n > 0 && !leaf->for_each_row ? join_may_memoize(p, leaf->plan, &leaf->may_memoize) : ST_OK;
}

static Status build_leaves(Group *g)
{
    for (uint32_t i = 0; i < g->n; i++) {
        TRY(build_leaf(g, &g->v[i]));
    }
    return ST_OK;
}

/* ---- everything ---- */

static Status join_full(Group *g, const Rel *r, Physical **out)
{
    Exprs own = {0};
    add_leaf_of(g, r->left, false);
    add_leaf_of(g, r->right, r->lateral);
    TRY(add_conds(g->p, &r->conds, &own));
    TRY(build_leaves(g));
    TRY(join_make_full(g, &own, out));
    return build_filter(g->p, &g->conds, out);
}

static Status join_group(Group *g, const Rel *r, const PlanOrder *order, Physical **out)
{
    const JoinTree *tree;
    TRY(collect(g, r, false, 0));
    TRY(distribute(g));
    join_find_anti_joins(g);
    TRY(join_imply(g));
    TRY(build_leaves(g));
    TRY(join_order(g, &tree));
    TRY(join_for_first_rows(g, order, &tree));
    join_place_late(g, tree);
    TRY(join_plan_row_numbers(g, tree));
    TRY(join_make(g, tree, out));
    if (g->n_sorted > 0) {
        order_promise(*out, order, g->n_sorted);
    }
    return build_filter(g->p, &g->conds, out);
}

Status build_join(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, Physical **out)
{
    Arena scratch;
    Group g = {.p = p, .v = ARENA_ARRAY(p->b.arena, Leaf, LEAVES_MAX), .scratch = &scratch, .first_part = 1};
    if (g.v == NULL) {
        return plan_nomem(p);
    }
    arena_init(&scratch, p->cx->budget, SCRATCH_BYTES);
    const bool in_join = p->in_join;
    p->in_join = true;
    Status st = add_conds(p, conds, &g.conds);
    if (st == ST_OK) {
        st = reduced(p, r, &g.conds) == LOGICAL_FULL ? join_full(&g, r, out) : join_group(&g, r, order, out);
    }
    p->in_join = in_join;
    arena_done(&scratch);
    return st;
}
