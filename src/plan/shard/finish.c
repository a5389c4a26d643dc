/*
 * plan/shard/finish.c: the second pass, over the coordinator's tree and over each fragment's.
 *
 * An operator is finished before its inputs, and the right input before the left, which it may name. So when a column's producer is reached,
 * Column.uses says whether anything names it, and only such columns travel.
 */
#include "plan/shard/cutter.h"

/* ---- columns ---- */

static void use(Cutter *c, ColumnId id)
{
    plan_column(&c->p, id)->uses = 1;
}

void finish_use(Cutter *c, const LogicalColumns *columns)
{
    for (uint32_t i = 0; i < columns->n; i++) {
        use(c, columns->v[i].id);
    }
}

Status finish_used_columns(Cutter *c, const LogicalColumns *columns, LogicalColumns *out)
{
    Columns used = {0};
    for (uint32_t i = 0; i < columns->n; i++) {
        TRY(plan_column(&c->p, columns->v[i].id)->uses > 0 ? ADD(c, &used, columns->v[i]) : ST_OK);
    }
    *out = (LogicalColumns){used.v, used.n};
    return ST_OK;
}

static bool is_foreign(const Finishing *f, ColumnId id)
{
    return f->fragment != NULL && plan_column(&f->c->p, id)->place != f->fragment->serial;
}

/* ---- expressions ---- */

static Status as_parameter(Finishing *f, const Expr *e, const Expr **out)
{
    uint32_t index;
    TRY(fragment_value(f->c, f->fragment, e, &index));
    return expr_param(&f->c->p.b, EXPR_PARAM_EXTERN, index + 1, &e->type, e->location, out);
}

/*
 * Finishes the query of `link`, or finds the result of doing so earlier. Cutting may repeat a sublink, as in each side
 * of a UNION, and in several forms. All have the same columns, so they are marked as shared queries.
 */
static Status finish_sublink(Finishing *f, const Expr *link, const Expr **out)
{
    Cutter *c = f->c;
    const LogicalQuery *from = link->u.sublink->query, *to = NULL;
    const void *identity = expr_sublink_identity(link->u.sublink);
    const uint32_t serial = f->fragment != NULL ? f->fragment->serial : 0;
    LogicalQuery asked = *from;
    for (uint32_t i = 0; i < c->finished.n; i++) {
        const FinishedQuery *other = &c->finished.v[i];
        if ((other->from == from || other->identity == identity) && other->fragment == serial) {
            asked.shared = other->to->shared = true;
            if (other->from == from) {
                to = other->to;
            }
        }
    }
    if (to == NULL) {
        Finishing inner = *f;
        inner.repeats |= from->n_outer > 0 || link->nargs > 0;
        if (link->op == EXPR_SUBLINK_EXISTS) {
            asked.output.n = 0;
        }
        TRY(finish_query(&inner, &asked, &to));
        TRY(ADD(c, &c->finished, ((FinishedQuery){identity, from, (LogicalQuery *)(uintptr_t)to, serial})));
    }
    return sublink_with(c, link, to, out);
}

static Status finish_node(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    Finishing *f = arg;
    (void)b;
    *out = e;
    if (e->kind == EXPR_SUBLINK) {
        return finish_sublink(f, e, out);
    }
    if (e->kind == EXPR_COLUMN && !is_foreign(f, e->u.column)) {
        use(f->c, e->u.column);
        return ST_OK;
    }
    if (f->fragment != NULL) {
        return e->kind == EXPR_COLUMN || e->kind == EXPR_PARAM ? as_parameter(f, e, out) : ST_OK;
    }
    return expr_is_hoisted(e) ? finish_expr(&(Finishing){.c = f->c}, f->c->hoisted.v[e->u.number], out) : ST_OK;
}

Status finish_expr(Finishing *f, const Expr *e, const Expr **out)
{
    *out = e;
    if (f->fragment != NULL) {
        f->fragment->is_volatile |= (e->facts & EXPR_HAS_VOLATILE) != 0;
    }
    if (!(e->facts & (EXPR_HAS_COLUMN | EXPR_HAS_PARAM | EXPR_HAS_EXEC_PARAM | EXPR_HAS_SUBLINK))) {
        return ST_OK;
    }
    return expr_rewrite(&f->c->p.b, e, finish_node, f, out);
}

static Status finish_slot(void *arg, const Expr **io)
{
    return finish_expr(arg, *io, io);
}

/* ---- operators ---- */

static bool is_needed(Cutter *c, const LogicalColumn *column, const Expr *value)
{
    return plan_column(&c->p, column->id)->uses > 0 || (value->facts & EXPR_HAS_VOLATILE);
}

/* A subtree with a volatile call runs anew for each outer row as long as it names one, even in a column that nobody reads. */
static Status keep_outer_names(const Finishing *f, const Logical *l, const LogicalExprs *values, uint32_t first_column)
{
    for (uint32_t i = 0; f->c->split->is_volatile && i < values->n; i++) {
        Named named;
        TRY(tree_names(f->c, values->v[i], &l->left->columns, &named));
        if (named.other) {
            use(f->c, l->columns.v[first_column + i].id);
        }
    }
    return ST_OK;
}

/* Those that `keeps` does not name become NULL, so the others keep their positions. */
static Status without_unused(Cutter *c, const LogicalColumns *keeps, LogicalExprs *io)
{
    Exprs exprs = {0};
    for (uint32_t i = 0; i < io->n; i++) {
        const Expr *e = io->v[i];
        const bool stays = keeps != NULL && is_needed(c, &keeps->v[i], e);
        TRY(stays ? ST_OK : expr_const_null(&c->p.b, &e->type, &e));
        TRY(ADD(c, &exprs, e));
    }
    io->v = exprs.v;
    return ST_OK;
}

/* Removes the aggregate calls that nobody reads, which must neither be sent nor raise errors. */
static Status without_unused_aggregates(Cutter *c, Logical *io)
{
    LogicalAggregate *a = &io->u.aggregate;
    Exprs calls = {0};
    Columns columns = {0};
    for (uint32_t i = 0; i < io->columns.n; i++) {
        const Expr *call = i >= a->keys.n && i - a->keys.n < a->aggregates.n ? a->aggregates.v[i - a->keys.n] : NULL;
        if (call == NULL || is_needed(c, &io->columns.v[i], call)) {
            TRY(ADD(c, &columns, io->columns.v[i]));
            TRY(call != NULL ? ADD(c, &calls, call) : ST_OK);
        }
    }
    io->columns = (LogicalColumns){columns.v, columns.n};
    a->aggregates = (LogicalExprs){calls.v, calls.n};
    return ST_OK;
}

/* Marks as used the columns that the operator reads without an expression. */
static void use_implied(Cutter *c, const Logical *l)
{
    if (l->kind == LOGICAL_SET_OPERATION && l->u.set_operation.kind == LOGICAL_UNION_ALL &&
        l->left->kind == LOGICAL_PROJECT && l->right->kind == LOGICAL_PROJECT) { /* they keep their positions */
        for (uint32_t i = 0; i < l->columns.n; i++) {
            if (plan_column(&c->p, l->columns.v[i].id)->uses > 0) {
                use(c, l->left->columns.v[i].id);
                use(c, l->right->columns.v[i].id);
            }
        }
    } else if (l->kind == LOGICAL_SET_OPERATION || l->kind == LOGICAL_RECURSIVE) {
        finish_use(c, &(LogicalColumns){l->left->columns.v, l->columns.n});
        finish_use(c, &(LogicalColumns){l->right->columns.v, l->columns.n});
    } else if (l->kind == LOGICAL_DISTINCT && l->u.distinct.on.n == 0) {
        finish_use(c, &l->columns);
    } else if (l->kind == LOGICAL_MODIFY && logical_changes_by_address(l->u.modify.kind, l->u.modify.relation)) {
        use(c, l->u.modify.row);
    }
    for (uint32_t i = 0; l->kind == LOGICAL_LOCK && i < l->u.lock.n; i++) {
        use(c, l->u.lock.rows[i]);
    }
}

static bool is_shared_table(const CatRelation *rel)
{
    return cat_is_distributed(rel) || cat_is_home_table(rel);
}

static Status note_in_coordinator(Cutter *c, Logical **io)
{
    const Logical *l = *io;
    c->split->writes_here |= l->kind == LOGICAL_MODIFY || l->kind == LOGICAL_LOCK;
    if (l->kind != LOGICAL_SCAN) {
        return ST_OK;
    }
    c->split->reads_here |= is_shared_table(l->u.scan.relation);
    return table_has_strays(l->u.scan.relation, c->options->here) ? strays_skip(c, io) : ST_OK;
}

/* Runs the second pass on the subtree `l`: drops unused columns, and turns gathered subtrees into fragment calls. */
static Status finish_tree(Finishing *f, const Logical *l, Logical **out)
{
    Cutter *c = f->c;
    Logical *left = NULL, *right = NULL, *node, own = *l;
    Sent *sent = sent_of(c, l);
    TRY(plan_deeper(&c->p));
    if (l->kind == LOGICAL_REMOTE) {
        return finish_remote(f, (const Gathered *)l->u.remote, out);
    }
    if (sent != NULL) {
        return fragment_input(c, f->fragment, sent, out);
    }
    TRY(l->kind == LOGICAL_PROJECT ? keep_outer_names(f, l, &l->u.project, 0) : ST_OK);
    TRY(l->kind == LOGICAL_AGGREGATE ? keep_outer_names(f, l, &l->u.aggregate.aggregates, l->u.aggregate.keys.n)
                                     : ST_OK);
    TRY(l->kind == LOGICAL_PROJECT ? without_unused(c, &l->columns, &own.u.project) : ST_OK);
    TRY(l->kind == LOGICAL_AGGREGATE ? without_unused_aggregates(c, &own) : ST_OK);
    if (l->kind == LOGICAL_AGGREGATE && f->fragment != NULL) { /* only EXPLAIN reads them */
        TRY(without_unused(c, NULL, &own.u.aggregate.groupings));
    }
    use_implied(c, l);
    TRY(tree_map(c, &own, l->left, l->right, finish_slot, f, &node));
    Finishing again = *f;
    again.repeats |= l->kind == LOGICAL_RECURSIVE || (l->kind == LOGICAL_JOIN && l->u.join.lateral);
    TRY(l->right != NULL ? finish_tree(&again, l->right, &right) : ST_OK);
    TRY(l->left != NULL ? finish_tree(f, l->left, &left) : ST_OK);
    TRY(tree_over(c, node, left, right, out));
    return f->fragment != NULL ? fragment_note_node(c, f->fragment, l) : note_in_coordinator(c, out);
}

/* ---- queries ---- */

Status finish_query(Finishing *f, const LogicalQuery *q, const LogicalQuery **out)
{
    Cutter *c = f->c;
    PLAN_VEC(LogicalCte) ctes = {0};
    ColumnIds outer = {0};
    LogicalQuery *made;
    Logical *root;
    TRY(plan_deeper(&c->p));
    for (uint32_t i = 0; i < q->n_outer; i++) {
        use(c, q->outer[i]);
        TRY(is_foreign(f, q->outer[i]) ? ST_OK : ADD(c, &outer, q->outer[i]));
    }
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        LogicalCte cte = q->ctes[i];
        const LogicalQuery *query;
        if (f->fragment != NULL) {
            c->cte_facts[cte.number].fragment = f->fragment->serial;
        }
        TRY(finish_query(f, cte.query, &query));
        cte.query = (LogicalQuery *)(uintptr_t)query;
        TRY(ADD(c, &ctes, cte));
    }
    finish_use(c, &q->output);
    TRY(finish_tree(f, q->root, &root));
    TRY(tree_as_query(c, q, root, &made));
    made->ctes = ctes.v;
    made->outer = outer.v;
    made->n_outer = outer.n;
    *out = made;
    return ST_OK;
}

Status finish_add_cte(Cutter *c, const char *name, const LogicalQuery *q, uint32_t *out_number)
{
    *out_number = c->survey.cte_end + c->n_own_ctes++;
    return ADD(c, &c->ctes, ((LogicalCte){.name = name, .query = (LogicalQuery *)(uintptr_t)q, .number = *out_number}));
}
