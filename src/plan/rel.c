/*
 * plan/rel.c: the first pass: from the logical tree to Rels (see plan_int.h).
 *
 * A subquery may pass through here several times, once for each form that is tried. Each time states anew what its columns are, and reads
 * nothing that an earlier time has left.
 */
#include "bind/derive/walk.h"
#include "base/testing/code_paths.h"
#include "expr/fold.h"
#include "plan/facts.h"
#include "plan/join/join.h"
#include "plan/shard/remote_plan.h"
#include "plan/shard/route.h"
#include "plan/shard/split.h"
#include "plan/subplan/decorrelate.h"

static Status new_rel(Planner *p, LogicalKind kind, const Logical *l, Rel **out)
{
    Rel *r = ARENA_NEW(p->b.arena, Rel);
    if (r == NULL) {
        return plan_nomem(p);
    }
    r->kind = kind;
    r->l = l;
    *out = r;
    return ST_OK;
}

/* ---- columns ---- */

static void produce(Planner *p, const Logical *l, uint32_t place)
{
    uint32_t passed = l->kind == LOGICAL_WINDOW ? l->left->columns.n : 0;
    for (uint32_t i = passed; i < l->columns.n; i++) {
        *plan_column(p, l->columns.v[i].id) = (Column){.producer = l, .place = place, .index = i};
    }
}

static void produce_ids(Planner *p, const Logical *l, const ColumnId *ids, uint32_t n, uint32_t place)
{
    for (uint32_t i = 0; ids != NULL && i < n; i++) {
        *plan_column(p, ids[i]) = (Column){.producer = l, .place = place, .index = i};
    }
}

typedef struct Walk {
    const Planner *p;
    void (*fn)(void *arg, const Column *c);
    void *arg;
    Status status;
} Walk;

static ExprVisit visit(void *arg, const Expr *e);

static void visit_column(Walk *w, ColumnId id)
{
    const Column *c = plan_column(w->p, id);
    if (c->alias == NULL || c->alias->kind == EXPR_COLUMN) {
        /* A plain alias may lead to another one; one of itself only tells the type. */
        if (c->alias != NULL && c->alias->u.column != id) {
            visit_column(w, c->alias->u.column);
        } else {
            w->fn(w->arg, c);
        }
    } else {
        w->status = expr_walk(c->alias, visit, w, w->p->cx->err);
    }
}

static ExprVisit visit(void *arg, const Expr *e)
{
    Walk *w = arg;
    if (e->kind == EXPR_COLUMN) {
        visit_column(w, e->u.column);
    } else if (e->kind == EXPR_SUBLINK) {
        const LogicalQuery *q = e->u.sublink->query;
        for (uint32_t i = 0; i < q->n_outer && w->status == ST_OK; i++) {
            visit_column(w, q->outer[i]);
        }
    }
    return w->status != ST_OK ? EXPR_STOP : EXPR_DESCEND;
}

Status rel_columns(const Planner *p, const Expr *e, void (*fn)(void *arg, const Column *c), void *arg)
{
    Walk w = {.p = p, .fn = fn, .arg = arg};
    if (!(e->facts & (EXPR_HAS_COLUMN | EXPR_HAS_SUBLINK))) {
        return ST_OK;
    }
    TRY(expr_walk(e, visit, &w, p->cx->err));
    return w.status;
}

typedef struct Inside {
    const Rel *r;
    bool yes;
} Inside;

static void is_inside(void *arg, const Column *c)
{
    Inside *i = arg;
    i->yes &= rel_has(i->r, c->place);
}

/* ---- conditions ---- */

typedef struct Conjuncts {
    Planner *p;
    Exprs *to;
} Conjuncts;

/* Is it NULL, or an AND with NULL? Folding has removed what is false. */
static bool is_null_arm(const Expr *arm)
{
    bool is_null = expr_is_null_const(arm);
    for (uint32_t i = 0; arm->kind == EXPR_AND && i < arm->nargs && !is_null; i++) {
        is_null = expr_is_null_const(arm->args[i]);
    }
    return is_null;
}

static Status add_conjunct(void *arg, const Expr *e);

/* An arm that is never true selects no row, and would keep the others from using an index. */
static Status add_disjunction(Conjuncts *c, const Expr *e)
{
    Exprs arms = {0};
    for (uint32_t i = 0; i < e->nargs; i++) {
        TRY(is_null_arm(e->args[i]) ? ST_OK : PUSH(c->p, &arms, e->args[i]));
    }
    if (arms.n == 0 || arms.n == e->nargs) {
        return or_factor(c->p, e, c->to);
    }
    TRY(plan_deeper(c->p));
    TRY(expr_or(&c->p->b, arms.v, arms.n, &e));
    return expr_conjuncts(e, add_conjunct, c, c->p->cx->err);
}

static Status add_conjunct(void *arg, const Expr *e)
{
    Conjuncts *c = arg;
    if (e->kind == EXPR_OR) {
        return add_disjunction(c, e);
    }
    return expr_is_true(e) ? ST_OK : PUSH(c->p, c->to, e);
}

static Status take_apart(Planner *p, const Expr *condition, Exprs *to)
{
    Conjuncts c = {p, to};
    if (condition == NULL) {
        return ST_OK;
    }
    TRY(params_put(p, condition, &condition));
    TRY(expr_fold(&p->b, NULL, condition, &condition));
    return expr_conjuncts(condition, add_conjunct, &c, p->cx->err);
}

/* ---- operators ---- */

/* What the project computes as this column; NULL: it is none of its columns. */
static const Expr *project_column(const Logical *project, const Expr *column)
{
    for (uint32_t i = 0; i < project->columns.n && column->kind == EXPR_COLUMN; i++) {
        if (project->columns.v[i].id == column->u.column) {
            return project->u.project.v[i];
        }
    }
    return NULL;
}

/* Is a sort key a column that a subquery computes? Then it is needed for all rows. */
static bool sorts_by_sublink(const Logical *l)
{
    for (uint32_t i = 0; i < l->u.sort.n && l->left->kind == LOGICAL_PROJECT; i++) {
        const Expr *key = project_column(l->left, l->u.sort.keys[i].key);
        if (key != NULL && (key->facts & EXPR_HAS_SUBLINK)) {
            return true;
        }
    }
    return false;
}

static void mark_columns(const Planner *p, const LogicalColumns *columns, uint32_t mark)
{
    for (uint32_t i = 0; i < columns->n; i++) {
        plan_column(p, columns->v[i].id)->at = mark;
    }
}

typedef struct Unmarked {
    const Planner *p;
    bool found;
} Unmarked;

static ExprVisit find_unmarked(void *arg, const Expr *e)
{
    Unmarked *u = arg;
    const LogicalQuery *q = e->kind == EXPR_SUBLINK ? e->u.sublink->query : NULL;
    u->found |= e->kind == EXPR_COLUMN && plan_column(u->p, e->u.column)->at == 0;
    for (uint32_t i = 0; q != NULL && i < q->n_outer; i++) {
        u->found |= plan_column(u->p, q->outer[i])->at == 0;
    }
    return EXPR_DESCEND;
}

/*
 * Does the select list below a LIMIT or OFFSET name columns from outside? A second look at a changed
 * row keeps what it has computed from the old version (partners.c), so it must not be computed above.
 */
static bool keeps_outer_values(const Planner *p, const Logical *limit)
{
    const Logical *l = limit->left;
    Unmarked outer = {.p = p};
    if (p->plan->statement->read_only || limit->u.limit.barrier) {
        return false;
    }
    while (l->kind == LOGICAL_SORT || l->kind == LOGICAL_LOCK) {
        l = l->left;
    }
    if (l->kind != LOGICAL_PROJECT) {
        return false;
    }
    mark_columns(p, &l->left->columns, 1);
    for (uint32_t i = 0; i < l->u.project.n && !outer.found; i++) {
        const bool is_too_deep = expr_walk(l->u.project.v[i], find_unmarked, &outer, NULL) != ST_OK;
        outer.found |= is_too_deep;
    }
    mark_columns(p, &l->left->columns, 0);
    return outer.found;
}

typedef struct Sought {
    bool (*is)(const Expr *e);
    bool found;
} Sought;

static ExprVisit seek(void *arg, const Expr *e)
{
    Sought *s = arg;
    s->found |= s->is(e);
    return EXPR_DESCEND;
}

static bool query_has(const LogicalQuery *q, bool (*is)(const Expr *e))
{
    Sought s = {.is = is};
    Error too_deep;
    err_clear(&too_deep);
    return logical_walk_exprs(q, seek, &s, &too_deep) != ST_OK || s.found;
}

/* Might its columns have other values if they were computed later, after set_config or the like? */
static bool reads_what_is_set(const Planner *p, const Logical *l)
{
    return !(l->kind == LOGICAL_LIMIT && l->u.limit.barrier) && query_has(&(LogicalQuery){.root = (Logical *)(uintptr_t)l}, effects_may_read) &&
           query_has(p->plan->statement->query, effects_may_set);
}

typedef struct Computed {
    const Logical *project;
    bool is_named;
} Computed;

static ExprVisit find_computed(void *arg, const Expr *e)
{
    Computed *c = arg;
    const Expr *value = project_column(c->project, e);
    c->is_named |= value != NULL && value->kind != EXPR_COLUMN && (value->facts & EXPR_HAS_COLUMN);
    return EXPR_DESCEND;
}

/*
 * Does a lateral side name a value that the select list below this LIMIT computes? It should then get that value as its parameter,
 * since its cache would miss for the columns that the value is made of. Subqueries in the list still wait for the LIMIT.
 */
static bool feeds_lateral(const Planner *p, const Logical *limit)
{
    Computed c = {.project = limit->left->kind == LOGICAL_SORT ? limit->left->left : limit->left};
    if (p->joins == NULL || limit->u.limit.barrier || c.project->kind != LOGICAL_PROJECT) {
        return false;
    }
    unsigned facts = 0;
    bool computes = false;
    for (uint32_t i = 0; i < c.project->u.project.n; i++) {
        facts |= c.project->u.project.v[i]->facts;
        computes |= c.project->u.project.v[i]->kind != EXPR_COLUMN;
    }
    for (const Logical *j = p->joins; computes && !(facts & EXPR_HAS_SUBLINK) && j->kind == LOGICAL_JOIN; j = j->left) {
        const bool may_be_cached = j->u.join.lateral && j->right->kind != LOGICAL_FUNCTIONS;
        if (may_be_cached && logical_walk_exprs(&(LogicalQuery){.root = j->right}, find_computed, &c, NULL) != ST_OK) {
            return false;
        }
    }
    return c.is_named;
}

/* What the parent `l`, which may be told `mode` itself, allows below its left (right) side. */
static RelMode mode_below(const Planner *p, const Logical *l, RelMode mode, bool right)
{
    const RelMode once = mode == REL_OUTPUT ? REL_ANY : mode;
    switch (l->kind) {
    case LOGICAL_LIMIT:
        if ((p->is_below_join && !l->u.limit.barrier && rel_has_costly_column(p, l->left)) || feeds_lateral(p, l)) {
            return REL_COLUMNS;
        }
        return mode == REL_OUTPUT || (mode == REL_ANY && !keeps_outer_values(p, l) && !reads_what_is_set(p, l)) ? mode : REL_COLUMNS;
    case LOGICAL_REMOTE:
    case LOGICAL_LOCK: return mode; /* computed above it */
    case LOGICAL_SORT: return sorts_by_sublink(l) || (mode != REL_OUTPUT && reads_what_is_set(p, l)) ? REL_COLUMNS : mode;
    case LOGICAL_FILTER:
    case LOGICAL_WINDOW: return once; /* both pass their input on */
    case LOGICAL_JOIN:
        if (l->u.join.kind == LOGICAL_INNER || l->u.join.kind == (right ? LOGICAL_RIGHT : LOGICAL_LEFT)) {
            return once;
        }
        return mode == REL_COLUMNS ? mode : REL_NULLABLE;
    case LOGICAL_DISTINCT: return REL_COLUMNS; /* computed once, not again for what is left */
    default: return REL_ANY;                   /* a project judges its columns by what they stand for in the end */
    }
}

/* ---- sublinks that become joins ---- */

Rel *rel_without_trimmings(Rel *r)
{
    for (;;) {
        bool limit = r->kind == LOGICAL_LIMIT && r->offset == NULL && r->count != NULL && expr_is_const(r->count) &&
                     r->count->u.value != NULL && r->count->u.value->i64 > 0;
        if (!limit && r->kind != LOGICAL_PROJECT && r->kind != LOGICAL_SORT && r->kind != LOGICAL_DISTINCT) {
            return r;
        }
        r = r->left;
    }
}

/* x = ANY (subquery): the pairs are conditions of the join. */
static Status pair_conditions(Planner *p, const Expr *e, const LogicalQuery *q, Exprs *to)
{
    for (uint32_t i = 0; i < e->nargs; i++) {
        const Expr *column;
        const Expr *pair;
        TRY(expr_column(&p->b, q->output.v[i].id, &q->output.v[i].type, -1, &column));
        TRY(expr_operator(&p->b, e->u.sublink->opers[i], e->args[i], column, OID_BOOL, 0, e->location, &pair));
        TRY(PUSH(p, to, pair));
    }
    return ST_OK;
}

static bool compares_by_hash(const Expr *e)
{
    for (uint32_t i = 0; i < e->nargs; i++) {
        const OperRow *op = e->u.sublink->opers[i];
        if (!op->can_hash || strcmp(op->name, "=") != 0 ||
            (e->args[i]->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK))) {
            return false;
        }
    }
    return true;
}

/*
 * EXISTS, NOT EXISTS and = ANY; what a join cannot say, or would not make faster, is left to subplans. Those end at the row that decides: so
 * EXISTS reads one row when it does not depend on the outer one, and rows are locked and numbers taken for those asked for only.
 *
 * Sublinks that share a query share its ColumnIds. Subplans can do that, because each is planned from start to end before the next. A join
 * cannot: its columns get their places in this pass and must keep them until it is built.
 */
static bool is_join(const Expr *e, const Expr **out_sublink)
{
    const Expr *link = e->kind == EXPR_NOT ? e->args[0] : e;
    *out_sublink = link;
    const LogicalQuery *q = link->kind == EXPR_SUBLINK ? link->u.sublink->query : NULL;
    if (q == NULL || q->shared || q->n_ctes > 0 || (q->n_outer > 0 && link->u.sublink->is_volatile)) {
        return false;
    }
    return (link->op == EXPR_SUBLINK_EXISTS && q->n_outer > 0) ||
           (link->op == EXPR_SUBLINK_ANY && e == link && compares_by_hash(link));
}

/* Does the equality have a unique column of the subquery on one side? */
static Status binds_unique_key(const Planner *p, const Rel *subquery, const Expr *equality, bool *io)
{
    for (uint32_t i = 0; i < 2; i++) {
        const Expr *key;
        int16_t attribute = 0;
        TRY(place_aliases(p, join_without_relabel(equality->args[i]), &key));
        const CatRelation *table = cost_table(p, key, &attribute);
        *io |= table != NULL && rel_has(subquery, plan_column(p, key->u.column)->place) && facts_is_unique(table, attribute);
    }
    return ST_OK;
}

/*
 * Is the decorrelated form of an EXISTS a join that no wrong estimate makes far slower than a subplan? A deep one is
 * the subplan's fallback instead (subplan/reserve.h). A subquery in a condition runs for all pairs with equal keys, so there
 * must be a key, and a unique one if that subquery could have selected the rows.
 */
static Status suits_join(const Planner *p, const Decorrelated *d, bool *out)
{
    bool has_key = false, has_unique_key = false, has_subquery = false;
    for (uint32_t i = 0; i < d->conds.n; i++) {
        const Expr *e = d->conds.v[i];
        has_subquery |= (e->facts & EXPR_HAS_SUBLINK) != 0;
        if (!(e->facts & EXPR_HAS_SUBLINK) && join_may_be_key(e)) {
            has_key = true;
            TRY(binds_unique_key(p, d->rel, e, &has_unique_key));
        }
    }
    *out = d->rel != NULL && !d->is_deep && (d->has_nested_semi_join ? has_unique_key : has_key || !has_subquery);
    COUNT_PATH_IF(plan_decorrelated_subquery_condition, *out && has_subquery);
    return ST_OK;
}

/* Returns whether the select list of the IN subquery `q` may raise an error for some row. */
static Status output_may_fail(Planner *p, const LogicalQuery *q, bool *out)
{
    *out = false;
    for (uint32_t i = 0; i < q->output.n && !*out; i++) {
        const Expr *e;
        TRY(expr_column(&p->b, q->output.v[i].id, &q->output.v[i].type, -1, &e));
        TRY(place_aliases(p, e, &e));
        *out = build_may_fail(e);
    }
    return ST_OK;
}

/* Puts the join for the condition `e` above *io, unless *out_is_made says that it is better left to a subplan. */
static Status make_semi_join(Planner *p, const Expr *e, const Expr *link, Rel **io, bool *out_is_made)
{
    const LogicalQuery *q = link->u.sublink->query;
    const bool exists = link->op == EXPR_SUBLINK_EXISTS;
    Rel *right;
    Decorrelated d = {0};
    TRY(rel_make(p, q->root, REL_ANY, &right));
    if (q->n_outer > 0) {
        TRY(decorrelate(p, exists ? rel_without_trimmings(right) : right, *io, DECORRELATE_JOIN, &d));
    }
    COUNT_PATH_IF(plan_stays_dependent, q->n_outer > 0 && d.rel == NULL);
    *out_is_made = true;
    bool key_may_fail = false;
    if (!exists && d.is_deep) {
        TRY(output_may_fail(p, q, &key_may_fail));
    }
    if (exists) {
        TRY(suits_join(p, &d, out_is_made));
    } else if (d.has_nested_semi_join || key_may_fail) {
        d = (Decorrelated){0};
    }
    if (!*out_is_made) {
        return ST_OK;
    }
    COUNT_PATH(plan_semi_join);
    COUNT_PATH_IF(plan_decorrelated_below_join, d.is_deep);
    Rel *r;
    TRY(new_rel(p, LOGICAL_JOIN, NULL, &r));
    r->join = e == link ? LOGICAL_SEMI : LOGICAL_ANTI;
    r->written = e;
    r->left = *io;
    r->right = d.rel != NULL ? d.rel : right;
    r->conds = d.conds;
    r->lateral = true; /* an IN that is still correlated takes parameters */
    r->first = (*io)->first;
    r->end = p->next_place;
    *io = r;
    return exists ? ST_OK : pair_conditions(p, link, q, &r->conds);
}

static Status make_filter(Planner *p, const Logical *l, Rel *left, Rel **out)
{
    Exprs conds = {0};
    Exprs rest = {0};
    TRY(take_apart(p, l->u.filter.condition, &conds));
    for (uint32_t i = 0; i < conds.n; i++) {
        const Expr *link;
        bool is_joined = false;
        if (is_join(conds.v[i], &link)) {
            TRY(make_semi_join(p, conds.v[i], link, &left, &is_joined));
        }
        if (!is_joined) {
            TRY(PUSH(p, &rest, conds.v[i]));
        }
    }
    *out = left;
    if (left->kind ==
        LOGICAL_FILTER) { /* of a view or a subquery: one filter, so that whoever looks for what it filters finds it */
        for (uint32_t i = 0; i < rest.n; i++) {
            TRY(PUSH(p, &left->conds, rest.v[i]));
        }
        return ST_OK;
    }
    if (rest.n > 0) {
        TRY(new_rel(p, LOGICAL_FILTER, NULL, out));
        (*out)->left = left;
        (*out)->conds = rest;
    }
    return ST_OK;
}

/* ---- LATERAL ---- */

/* Clears *io unless `r` only filters and joins tables, perhaps behind barriers, and calls nothing volatile. */
static Status only_joins_tables(const Planner *p, const Rel *r, bool *io)
{
    TRY(plan_deeper(p));
    const bool is_barrier = r->kind == LOGICAL_LIMIT && r->l->u.limit.barrier;
    *io &= is_barrier || r->kind == LOGICAL_FILTER || r->kind == LOGICAL_JOIN || r->kind == LOGICAL_SCAN ||
           r->kind == LOGICAL_SOURCE;
    for (uint32_t i = 0; i < r->conds.n; i++) {
        *io &= !(r->conds.v[i]->facts & EXPR_HAS_VOLATILE);
    }
    if (*io && r->left != NULL) {
        TRY(only_joins_tables(p, r->left, io));
    }
    return *io && r->right != NULL ? only_joins_tables(p, r->right, io) : ST_OK;
}

/*
 * Returns whether `d` can be the right side of a LEFT JOIN without a test of all pairs. The join order cannot take such
 * a side apart, so only a hash key selects the rows of its inner join.
 */
static bool suits_left_join(const Decorrelated *d)
{
    const Rel *r = d->rel;
    while (r->kind == LOGICAL_FILTER || r->kind == LOGICAL_LIMIT) {
        r = r->left;
    }
    bool are_keys = true;
    for (uint32_t i = 0; i < d->conds.n; i++) {
        are_keys &= join_may_be_key(d->conds.v[i]);
    }
    return r->kind != LOGICAL_JOIN || are_keys;
}

/* A LATERAL subquery that only filters and joins tables is an ordinary side of the join, with the conditions that name outer columns in ON. */
static Status merge_lateral(Planner *p, Rel *join)
{
    if (!join->lateral || (join->join != LOGICAL_INNER && join->join != LOGICAL_LEFT)) {
        return ST_OK;
    }
    bool may = true;
    Decorrelated d = {0};
    TRY(only_joins_tables(p, join->right, &may));
    if (may) {
        TRY(decorrelate(p, join->right, NULL, DECORRELATE_ROWS, &d));
    }
    if (d.rel == NULL || (join->join == LOGICAL_LEFT && !suits_left_join(&d))) {
        return ST_OK;
    }
    COUNT_PATH(plan_lateral_merged);
    COUNT_PATH_IF(plan_decorrelated_below_join, d.is_deep);
    TRY(plan_append(p, &d.conds, &join->conds));
    join->right = d.rel;
    join->conds = d.conds;
    join->lateral = false;
    return ST_OK;
}

static void is_any_inside(void *arg, const Column *c)
{
    Inside *i = arg;
    i->yes |= rel_has(i->r, c->place);
}

/*
 * In LATERAL (SELECT ... FROM f(t.x) r WHERE r.a = u.a), moves the conditions that compare the function's rows with outer columns to ON.
 * The function then depends only on the relations that its arguments name. Nothing moves if a condition that stays might need a guard.
 */
static Status lift_function_conditions(Planner *p, Rel *join)
{
    Rel *filter = join->right;
    if (!join->lateral || filter->kind != LOGICAL_FILTER || filter->left->kind != LOGICAL_FUNCTIONS ||
        (join->join != LOGICAL_INNER && join->join != LOGICAL_LEFT)) {
        return ST_OK;
    }
    Exprs lifted = {0}, rest = {0};
    for (uint32_t i = 0; i < filter->conds.n; i++) {
        const Expr *e;
        TRY(place_aliases(p, filter->conds.v[i], &e));
        Inside all = {filter, true}, any = {filter, false};
        TRY(rel_columns(p, e, is_inside, &all));
        TRY(rel_columns(p, e, is_any_inside, &any));
        const bool moves = any.yes && !all.yes;
        const bool is_plain = !(e->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK));
        if (!is_plain || (!moves && any.yes && !expr_is_leakproof(e))) {
            return ST_OK;
        }
        TRY(PUSH(p, moves ? &lifted : &rest, filter->conds.v[i]));
    }
    TRY(plan_append(p, &lifted, &join->conds));
    join->conds = lifted;
    filter->conds = rest;
    return ST_OK;
}

/*
 * A kept WITH query has rows for one set of outer values at a time (exec/cte.c). If it names columns of the left side, all
 * of the right side must run for one left row before the next. An empty LIMIT keeps its parts from moving out of it.
 */
static Status make_right(Planner *p, const Logical *l, const Rel *left, RelMode mode, Rel **out)
{
    Inside named = {left, false};
    for (uint32_t i = 0; l->kind == LOGICAL_JOIN && l->u.join.lateral && i < p->cte_names.n; i++) {
        const PlanCte *cte = &p->cte_names.v[i];
        for (uint32_t k = 0; k < cte->n_outer; k++) {
            TRY(rel_columns(p, cte->outer[k].expr, is_any_inside, &named));
        }
    }
    if (!named.yes || l->right->kind == LOGICAL_FUNCTIONS) {
        return rel_make(p, l->right, mode_below(p, l, mode, true), out);
    }
    const Logical limit = {.kind = LOGICAL_LIMIT, .columns = l->right->columns, .left = l->right};
    const Logical *kept = arena_copy(p->b.arena, &limit, sizeof limit);
    return kept != NULL ? rel_make(p, kept, REL_COLUMNS, out) : plan_nomem(p);
}

/* ---- everything ---- */

static Status fold_optional(const Planner *p, const Expr *e, const Expr **out)
{
    *out = NULL;
    TRY(e != NULL ? params_put(p, e, &e) : ST_OK);
    return e != NULL ? expr_fold(&p->b, NULL, e, out) : ST_OK;
}

/*
 * ORDER BY over a select list with volatile or set-returning functions, by columns that are free of them: rows are sorted first, so that with a LIMIT the
 * functions are called for the rows that are given out only (make_sort_input_target). The same holds for costly calls that the parent
 * will not compute.
 */
static bool sorts_first(const Planner *p, const Logical *l, RelMode mode)
{
    const Logical *project = l->left;
    unsigned facts = 0;
    if (l->kind != LOGICAL_SORT || (project->kind != LOGICAL_PROJECT && project->kind != LOGICAL_SET_PROJECT)) {
        return false;
    }
    for (uint32_t i = 0; i < project->u.project.n; i++) {
        facts |= project->u.project.v[i]->facts;
    }
    bool saves_calls = mode == REL_COLUMNS && rel_has_costly_column(p, project);
    for (uint32_t i = 0; i < l->u.sort.n; i++) {
        const Expr *key = project_column(project, l->u.sort.keys[i].key);
        if (key == NULL || (key->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK | EXPR_HAS_SET))) {
            return false;
        }
        saves_calls = saves_calls && !build_is_costly(key);
    }
    return saves_calls || (facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SET)) != 0;
}

/* The same with the sort below the project. */
static Status sort_first(Planner *p, const Logical *l, const Logical **out)
{
    COUNT_PATH(plan_sort_below_projection);
    const Logical *project = l->left;
    Logical *below = ARENA_NEW(p->b.arena, Logical);
    Logical *above = arena_copy(p->b.arena, project, sizeof *project);
    LogicalSort *keys = arena_copy(p->b.arena, l->u.sort.keys, l->u.sort.n * sizeof *keys);
    if (below == NULL || above == NULL || keys == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < l->u.sort.n; i++) {
        keys[i].key = project_column(project, keys[i].key);
    }
    below->kind = LOGICAL_SORT;
    below->columns = project->left->columns;
    below->left = project->left;
    below->u.sort.keys = keys;
    below->u.sort.n = l->u.sort.n;
    above->left = below;
    *out = above;
    return ST_OK;
}

static bool is_row_of_constants(const Logical *l)
{
    const uint16_t varying = EXPR_HAS_COLUMN | EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK | EXPR_HAS_SET;
    bool is = l->kind == LOGICAL_VALUES && l->u.values.n_rows == 1 && l->columns.n > 0;
    for (uint32_t i = 0; is && i < l->columns.n; i++) {
        is = (l->u.values.rows[i]->facts & varying) == 0;
    }
    return is;
}

static bool has_join(const Logical *l)
{
    while (l != NULL && l->kind != LOGICAL_JOIN) {
        l = l->left;
    }
    return l != NULL;
}

/* As a select list its values take the place of its columns in the conditions of a join, where they prune partitions. */
static Status row_as_select_list(Planner *p, const Logical **io)
{
    const Logical *values = *io;
    Logical *nothing = ARENA_NEW(p->b.arena, Logical), *project = ARENA_NEW(p->b.arena, Logical);
    if (nothing == NULL || project == NULL) {
        return plan_nomem(p);
    }
    *nothing = (Logical){.kind = LOGICAL_VALUES, .u.values.n_rows = 1};
    *project = (Logical){.kind = LOGICAL_PROJECT,
                         .columns = values->columns,
                         .left = nothing,
                         .u.project = {.v = values->u.values.rows, .n = values->columns.n}};
    *io = project;
    return ST_OK;
}

/* Is `l` one of the chain of joins down the left side of `joins`, which may be NULL? */
static bool is_on_left_of(const Logical *joins, const Logical *l)
{
    while (joins != NULL && joins != l && joins->kind == LOGICAL_JOIN) {
        joins = joins->left;
    }
    return joins == l;
}

Status rel_make(Planner *p, const Logical *l, RelMode mode, Rel **out)
{
    const LogicalStatement *s = p->plan->statement;
    if (s->late_env != NULL && (s->split == NULL || !s->split->is_cut) && is_row_of_constants(l) &&
        has_join(s->query->root)) {
        TRY(row_as_select_list(p, &l));
    }
    if (sorts_first(p, l, mode)) {
        TRY(sort_first(p, l, &l));
    }
    Rel *left = NULL;
    Rel *right = NULL;
    Rel *r;
    uint32_t first = p->next_place;
    TRY(plan_deeper(p));
    const bool was_below_join = p->is_below_join;
    const bool repeats_rows = l->kind == LOGICAL_JOIN || (l->kind == LOGICAL_SET_PROJECT && !p->settings->defers_large_columns);
    p->is_below_join = repeats_rows ? !p->settings->defers_costly_calls : was_below_join && l->kind != LOGICAL_AGGREGATE;
    if (l->left != NULL) {
        const Logical *joins = p->joins;
        const RelMode below = mode_below(p, l, mode, false);
        if (l->kind == LOGICAL_JOIN && !is_on_left_of(joins, l)) {
            p->joins = l;
        }
        TRY(rel_make(p, l->left, below, &left));
        p->joins = joins;
    }
    if (l->right != NULL) {
        TRY(make_right(p, l, left, mode, &right));
    }
    p->is_below_join = was_below_join;
    TRY(l->kind == LOGICAL_WINDOW && mode >= REL_ANY && !reads_what_is_set(p, l) ? rel_defer_window(p, l, &l) : ST_OK);
    TRY(l->kind == LOGICAL_PROJECT ? rel_defer_project(p, l, left, mode, &l) : ST_OK);
    if (l == NULL) {
        *out = left;
        return ST_OK;
    }
    if (l->kind == LOGICAL_FILTER) {
        TRY(make_filter(p, l, left, out));
        (*out)->first = first;
        (*out)->end = p->next_place;
        return ST_OK;
    } else {
        TRY(new_rel(p, l->kind, l, &r));
        r->left = left;
        r->right = right;
    }
    switch (l->kind) {
    case LOGICAL_JOIN:
        r->join = l->u.join.kind;
        r->lateral = l->u.join.lateral;
        TRY(take_apart(p, l->u.join.condition, &r->conds));
        TRY(merge_lateral(p, r));
        TRY(lift_function_conditions(p, r));
        break;
    case LOGICAL_LIMIT:
        cost_note_barriers(p, l->u.limit.barrier ? l : NULL, NULL);
        TRY(fold_optional(p, l->u.limit.count, &r->count));
        TRY(fold_optional(p, l->u.limit.offset, &r->offset));
        break;
    case LOGICAL_SORT:
    case LOGICAL_DISTINCT:
    case LOGICAL_LOCK: break;
    case LOGICAL_MODIFY:
        produce_ids(p, l, l->u.modify.row_columns, l->u.modify.relation->n_columns, p->next_place);
        for (uint32_t i = 0; i < l->u.modify.system.n; i++) {
            produce_ids(p, l, &l->u.modify.system.v[i].id, 1, p->next_place);
        }
        if (l->u.modify.conflict != NULL) {
            produce_ids(p, l, l->u.modify.conflict->existing, l->u.modify.relation->n_columns, p->next_place);
        }
        produce(p, l, p->next_place++);
        break;
    case LOGICAL_REMOTE: TRY(remote_produce(p, l, p->next_place++)); break;
    case LOGICAL_ROUTE:
        route_produce(p, l, p->next_place);
        produce(p, l, p->next_place++);
        break;
    default: produce(p, l, p->next_place++); break;
    }
    r->first = first;
    r->end = p->next_place;
    *out = r;
    return ST_OK;
}
