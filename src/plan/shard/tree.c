/*
 * plan/shard/tree.c: making, copying and searching logical trees.
 */
#include "bind/derive/walk.h"
#include "expr/fold.h"
#include "plan/shard/cutter.h"

/* ---- nodes ---- */

static Status concatenate(Cutter *c, const LogicalColumns *a, LogicalColumns b, LogicalColumns *out)
{
    LogicalColumn *v = ARENA_ARRAY(c->p.b.arena, LogicalColumn, a->n + b.n);
    if (v == NULL) {
        return plan_nomem(&c->p);
    }
    for (uint32_t i = 0; i < a->n + b.n; i++) {
        v[i] = i < a->n ? a->v[i] : b.v[i - a->n];
    }
    *out = (LogicalColumns){v, a->n + b.n};
    return ST_OK;
}

static bool passes_columns(LogicalKind kind)
{
    return kind == LOGICAL_FILTER || kind == LOGICAL_SORT || kind == LOGICAL_LIMIT || kind == LOGICAL_DISTINCT ||
           kind == LOGICAL_LOCK;
}

Status tree_over(Cutter *c, const Logical *l, Logical *left, Logical *right, Logical **out)
{
    Logical *copy = arena_copy(c->p.b.arena, l, sizeof *l);
    if (copy == NULL) {
        return plan_nomem(&c->p);
    }
    copy->left = left;
    copy->right = right;
    *out = copy;
    if (passes_columns(l->kind)) {
        copy->columns = left->columns;
    } else if (l->kind == LOGICAL_JOIN) {
        return concatenate(c, &left->columns, right->columns, &copy->columns);
    } else if (l->kind == LOGICAL_WINDOW) {
        const uint32_t n = l->u.window.calls.n;
        return concatenate(c, &left->columns, (LogicalColumns){l->columns.v + (l->columns.n - n), n}, &copy->columns);
    }
    return ST_OK;
}

Status tree_node(Cutter *c, LogicalKind kind, Logical *left, Logical *right, Logical **out)
{
    return tree_over(c, &(Logical){.kind = kind}, left, right, out);
}

/* ---- copies with expressions of their own ---- */

typedef struct Copier {
    Arena *arena;
    bool failed;
} Copier;

static void *duplicate(Copier *k, const void *v, size_t bytes)
{
    void *copy = v != NULL && bytes > 0 ? arena_copy(k->arena, v, bytes) : NULL;
    k->failed |= v != NULL && bytes > 0 && copy == NULL;
    return copy;
}

#define OWN(k, v, n) ((v) = duplicate((k), (v), (size_t)(n) * sizeof *(v)))

/* Replaces the lists of `m`, including those of ON CONFLICT and MERGE, by copies that may be changed. */
static void own_modify(Copier *k, LogicalModify *m)
{
    OWN(k, m->set, m->n_set);
    OWN(k, m->generated, m->n_generated);
    OWN(k, m->checks, m->n_checks);
    OWN(k, m->returning.v, m->returning.n);
    LogicalConflict *conflict = duplicate(k, m->conflict, sizeof *conflict);
    if (conflict != NULL) {
        OWN(k, conflict->set, conflict->n_set);
        OWN(k, conflict->view_conditions, conflict->n_views);
    }
    m->conflict = conflict;
    LogicalMerge *merge = duplicate(k, m->merge, sizeof *merge);
    m->merge = merge;
    if (merge == NULL) {
        return;
    }
    LogicalWhen *whens = duplicate(k, merge->whens, merge->n_whens * sizeof *whens);
    for (uint32_t i = 0; whens != NULL && i < merge->n_whens; i++) {
        LogicalModify *action = duplicate(k, whens[i].action, sizeof *action);
        if (action != NULL) {
            own_modify(k, action);
        }
        whens[i].action = action;
    }
    merge->whens = whens;
}

static void own_lists(Copier *k, Logical *l)
{
    switch (l->kind) {
    case LOGICAL_VALUES: OWN(k, l->u.values.rows, (size_t)l->u.values.n_rows * l->columns.n); break;
    case LOGICAL_FUNCTIONS: OWN(k, l->u.functions.calls.v, l->u.functions.calls.n); break;
    case LOGICAL_PROJECT:
    case LOGICAL_SET_PROJECT: OWN(k, l->u.project.v, l->u.project.n); break;
    case LOGICAL_AGGREGATE:
        OWN(k, l->u.aggregate.keys.v, l->u.aggregate.keys.n);
        OWN(k, l->u.aggregate.aggregates.v, l->u.aggregate.aggregates.n);
        break;
    case LOGICAL_WINDOW:
        OWN(k, l->u.window.calls.v, l->u.window.calls.n);
        OWN(k, l->u.window.partition.v, l->u.window.partition.n);
        OWN(k, l->u.window.order, l->u.window.n_order);
        break;
    case LOGICAL_DISTINCT: OWN(k, l->u.distinct.on.v, l->u.distinct.on.n); break;
    case LOGICAL_SORT: OWN(k, l->u.sort.keys, l->u.sort.n); break;
    case LOGICAL_MODIFY: own_modify(k, &l->u.modify); break;
    default: break;
    }
}

Status tree_map(Cutter *c, const Logical *l, Logical *left, Logical *right, TreeExprFn *fn, void *arg, Logical **out)
{
    Copier k = {.arena = c->p.b.arena};
    Logical *copy;
    TRY(tree_over(c, l, left, right, &copy));
    own_lists(&k, copy);
    TRY(k.failed ? plan_nomem(&c->p) : logical_own_exprs(copy, fn, arg));
    *out = copy;
    return ST_OK;
}

/* ---- new operators ---- */

Status tree_conjunction(Cutter *c, const Exprs *conds, const Expr **out)
{
    *out = NULL;
    return conds->n > 0 ? expr_and(&c->p.b, conds->v, conds->n, out) : ST_OK;
}

Status tree_filter(Cutter *c, const Exprs *conds, Logical **io)
{
    if (conds->n == 0) {
        return ST_OK;
    }
    TRY(tree_node(c, LOGICAL_FILTER, *io, NULL, io));
    return tree_conjunction(c, conds, &(*io)->u.filter.condition);
}

Status tree_limit(Cutter *c, const Expr *count, Logical **io)
{
    TRY(tree_node(c, LOGICAL_LIMIT, *io, NULL, io));
    (*io)->u.limit.count = count;
    return ST_OK;
}

Status split_new_column(Cutter *c, const ValueType *type, const char *name, LogicalColumn *out_column)
{
    *out_column = (LogicalColumn){.type = *type, .name = name};
    return plan_new_column(&c->p, &out_column->id);
}

Status tree_project(Cutter *c, const Exprs *exprs, Logical **io)
{
    Columns columns = {0};
    for (uint32_t i = 0; i < exprs->n; i++) {
        LogicalColumn column;
        TRY(split_new_column(c, &exprs->v[i]->type, "?column?", &column));
        TRY(ADD(c, &columns, column));
    }
    TRY(tree_node(c, LOGICAL_PROJECT, *io, NULL, io));
    (*io)->columns = (LogicalColumns){columns.v, columns.n};
    (*io)->u.project = (LogicalExprs){exprs->v, exprs->n};
    return ST_OK;
}

/* `like` NULL: a query of its own, which gives all columns of the root. */
Status tree_as_query(Cutter *c, const LogicalQuery *like, Logical *root, LogicalQuery **out)
{
    LogicalQuery *q = ARENA_NEW(c->p.b.arena, LogicalQuery);
    if (q == NULL) {
        return plan_nomem(&c->p);
    }
    *q = like != NULL ? *like : (LogicalQuery){.output = root->columns, .finished = true};
    q->root = root;
    *out = q;
    return ST_OK;
}

Status tree_column(Cutter *c, const LogicalColumn *column, const Expr **out)
{
    return expr_column(&c->p.b, column->id, &column->type, -1, out);
}

typedef struct Conjuncts {
    Cutter *c;
    Exprs *to;
} Conjuncts;

static Status add_conjunct(void *arg, const Expr *e)
{
    const Conjuncts *k = arg;
    if (e->kind == EXPR_OR) {
        return or_factor(&k->c->p, e, k->to);
    }
    return expr_is_true(e) ? ST_OK : ADD(k->c, k->to, e);
}

Status tree_conjuncts(Cutter *c, const Expr *condition, Exprs *to)
{
    if (condition == NULL) {
        return ST_OK;
    }
    TRY(expr_fold(&c->p.b, NULL, condition, &condition));
    return expr_conjuncts(condition, add_conjunct, &(Conjuncts){c, to}, c->p.cx->err);
}

/* ---- columns that are named ---- */

uint32_t columns_find(const LogicalColumns *columns, ColumnId id)
{
    for (uint32_t i = 0; i < columns->n; i++) {
        if (columns->v[i].id == id) {
            return i;
        }
    }
    return NO_COLUMN;
}

typedef struct Naming {
    const LogicalColumns *columns;
    Named named;
} Naming;

static void note_name(Naming *n, ColumnId id)
{
    *(columns_find(n->columns, id) != NO_COLUMN ? &n->named.own : &n->named.other) = true;
}

static ExprVisit visit_names(void *arg, const Expr *e)
{
    if (e->kind == EXPR_COLUMN) {
        note_name(arg, e->u.column);
    } else if (e->kind == EXPR_SUBLINK) {
        const LogicalQuery *q = e->u.sublink->query;
        for (uint32_t i = 0; i < q->n_outer; i++) {
            note_name(arg, q->outer[i]);
        }
    }
    return e->facts & (EXPR_HAS_COLUMN | EXPR_HAS_SUBLINK) ? EXPR_DESCEND : EXPR_SKIP;
}

Status tree_names(Cutter *c, const Expr *e, const LogicalColumns *columns, Named *out)
{
    Naming n = {.columns = columns};
    TRY(expr_walk(e, visit_names, &n, c->p.cx->err));
    *out = n.named;
    return ST_OK;
}

/* ---- walks ---- */

static ExprVisit visit_expr(void *arg, const Expr *e)
{
    TreeWalk *w = arg;
    if (w->expr != NULL) {
        w->expr(w, e);
    }
    if (e->kind == EXPR_SUBLINK) {
        w->status = tree_walk(w, e->u.sublink->query);
    }
    if (w->status != ST_OK) {
        return EXPR_STOP;
    }
    return w->expr != NULL || (e->facts & EXPR_HAS_SUBLINK) ? EXPR_DESCEND : EXPR_SKIP;
}

static Status walk_expr(void *arg, const Expr **e)
{
    TreeWalk *w = arg;
    TRY(expr_walk(*e, visit_expr, w, w->c->p.cx->err));
    return w->status;
}

static Status walk_node(TreeWalk *w, const Logical *l)
{
    if (l == NULL) {
        return ST_OK;
    }
    Logical one = *l;
    TRY(plan_deeper(&w->c->p));
    TRY(walk_node(w, l->kind == LOGICAL_REMOTE && l->left == NULL ? ((const Gathered *)l->u.remote)->tree : l->left));
    TRY(walk_node(w, l->right));
    TRY(w->node != NULL ? w->node(w, l) : ST_OK);
    return logical_own_exprs(&one, walk_expr, w);
}

Status tree_walk(TreeWalk *w, const LogicalQuery *q)
{
    TRY(plan_deeper(&w->c->p));
    if (w->query != NULL) {
        w->query(w, q);
    }
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        TRY(tree_walk(w, q->ctes[i].query));
    }
    return walk_node(w, q->root);
}

void tree_produced(const Logical *l, void (*fn)(Cutter *c, ColumnId id), Cutter *c)
{
    for (uint32_t i = 0; i < l->columns.n && !passes_columns(l->kind) && l->kind != LOGICAL_JOIN; i++) {
        fn(c, l->columns.v[i].id);
    }
    if (l->kind != LOGICAL_MODIFY) {
        return;
    }
    const LogicalModify *m = &l->u.modify;
    for (uint32_t i = 0; i < m->system.n; i++) {
        fn(c, m->system.v[i].id);
    }
    for (uint32_t i = 0; i < m->relation->n_columns; i++) {
        fn(c, m->row_columns[i]);
        if (m->conflict != NULL && m->conflict->existing != NULL) {
            fn(c, m->conflict->existing[i]);
        }
    }
}

static void stamp_column(Cutter *c, ColumnId id)
{
    plan_column(&c->p, id)->at = c->stamp;
}

static Status stamp_node(TreeWalk *w, const Logical *l)
{
    tree_produced(l, stamp_column, w->c);
    return ST_OK;
}

static void stamp_ctes(TreeWalk *w, const LogicalQuery *q)
{
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        w->c->cte_facts[q->ctes[i].number].stamp = w->c->stamp;
    }
}

static Status find_foreign_cte(TreeWalk *w, const Logical *l)
{
    if (l->kind == LOGICAL_CTE_SCAN) {
        const CteFacts *cte = &w->c->cte_facts[l->u.cte_scan.number];
        *(bool *)w->arg &= cte->is_at_top || cte->stamp == w->c->stamp;
    }
    return ST_OK;
}

static void find_foreign_column(TreeWalk *w, const Expr *e)
{
    *(bool *)w->arg &= e->kind != EXPR_COLUMN || plan_column(&w->c->p, e->u.column)->at == w->c->stamp;
}

Status query_is_closed(Cutter *c, const LogicalQuery *q, bool *out)
{
    *out = q->n_outer == 0;
    if (!*out) {
        return ST_OK;
    }
    c->stamp++;
    TRY(tree_walk(&(TreeWalk){.c = c, .query = stamp_ctes, .node = stamp_node}, q));
    return tree_walk(&(TreeWalk){.c = c, .node = find_foreign_cte, .expr = find_foreign_column, .arg = out}, q);
}

Status tree_is_closed(Cutter *c, Logical *l, bool *out)
{
    return query_is_closed(c, &(LogicalQuery){.root = l}, out);
}

static void find_reader(TreeWalk *w, const Expr *e)
{
    *(bool *)w->arg |= effects_may_read(expr_is_hoisted(e) ? w->c->hoisted.v[e->u.number] : e);
}

Status query_follows_settings(Cutter *c, const LogicalQuery *q, bool *out)
{
    *out = false;
    return c->survey.may_set ? tree_walk(&(TreeWalk){.c = c, .expr = find_reader, .arg = out}, q) : ST_OK;
}

/* ---- where a column comes from ---- */

const Logical *tree_source_of(const Logical *l, ColumnId *io_id)
{
    if (l->kind == LOGICAL_JOIN) {
        return columns_find(&l->left->columns, *io_id) != NO_COLUMN ? l->left : l->right;
    }
    const uint32_t at = l->kind == LOGICAL_PROJECT ? columns_find(&l->columns, *io_id) : NO_COLUMN;
    if (at != NO_COLUMN && l->u.project.v[at]->kind == EXPR_COLUMN) {
        *io_id = l->u.project.v[at]->u.column;
        return l->left;
    }
    return passes_columns(l->kind) ? l->left : NULL;
}

const Logical *tree_scan_of(const Logical *l, ColumnId id, int16_t *out_attribute)
{
    while (l != NULL && l->kind != LOGICAL_SCAN) {
        l = tree_source_of(l, &id);
    }
    const uint32_t at = l != NULL ? columns_find(&l->columns, id) : NO_COLUMN;
    if (at == NO_COLUMN) {
        return NULL;
    }
    *out_attribute = l->u.scan.attributes[at];
    return l;
}
