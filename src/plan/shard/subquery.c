/*
 * plan/shard/subquery.c: the forms of a subquery: beside its outer rows, in the coordinator, sent, or forced into a group.
 *
 * Each form is made once, so sublinks that share a query go on sharing it, and nested subqueries are not cut again for each form of the outer one.
 */
#include "plan/build.h"
#include "plan/shard/cutter.h"

static const Exprs no_conds;

static Status own_ctes(Cutter *c, LogicalQuery *q, LogicalCte **out)
{
    *out = q->n_ctes > 0 ? arena_copy(c->p.b.arena, q->ctes, q->n_ctes * sizeof *q->ctes) : NULL;
    q->ctes = *out;
    return *out != NULL || q->n_ctes == 0 ? ST_OK : plan_nomem(&c->p);
}

/* Cuts a query, and leaves its result where it is computed. A query with WITH queries ends in the coordinator. */
static Status cut_query_part(Cutter *c, const LogicalQuery *q, Part *out_part, LogicalQuery **out)
{
    LogicalCte *ctes;
    TRY(plan_deeper(&c->p));
    TRY(tree_as_query(c, q, q->root, out));
    TRY(own_ctes(c, *out, &ctes));
    for (uint32_t i = 0; ctes != NULL && i < q->n_ctes; i++) {
        TRY(cut_query(c, q->ctes[i].query, &ctes[i].query));
    }
    TRY(cut_settled(c, q->root, &no_conds, out_part));
    TRY(q->n_ctes > 0 ? part_gather(c, out_part) : ST_OK);
    (*out)->root = out_part->tree;
    return ST_OK;
}

Status cut_query(Cutter *c, const LogicalQuery *q, LogicalQuery **out)
{
    Part part;
    TRY(cut_query_part(c, q, &part, out));
    TRY(part_gather(c, &part));
    (*out)->root = part.tree;
    return ST_OK;
}

static Status cut_subquery(Cutter *c, const LogicalQuery *q, bool pulls_once, Part *out_part, LogicalQuery **out)
{
    const bool pulled = c->pulls_once, sent = c->sends_always;
    c->pulls_once = pulls_once;
    c->sends_always = false;
    const Status st = cut_query_part(c, q, out_part, out);
    c->pulls_once = pulled;
    c->sends_always = sent;
    return st;
}

Status subquery_of(Cutter *c, const Expr *link, Subquery **out)
{
    const LogicalQuery *q = link->u.sublink->query;
    for (uint32_t i = c->subqueries.n; i-- > 0;) {
        if (c->subqueries.v[i]->original == q) {
            *out = c->subqueries.v[i];
            return ST_OK;
        }
    }
    Subquery *sub = *out = ARENA_NEW(c->p.b.arena, Subquery);
    if (sub == NULL) {
        return plan_nomem(&c->p);
    }
    sub->original = q;
    TRY(query_is_closed(c, q, &sub->is_closed));
    TRY(cut_subquery(c, q, false, &sub->part, &sub->inside));
    return ADD(c, &c->subqueries, sub);
}

/* It stays equal to the sublinks that it was equal to. */
Status sublink_with(Cutter *c, const Expr *link, const LogicalQuery *q, const Expr **out)
{
    ExprSublink sublink = *link->u.sublink;
    sublink.same_as = expr_sublink_identity(&sublink);
    sublink.query = q;
    Expr *e = arena_copy(c->p.b.arena, link, sizeof *link);
    const ExprSublink *own = arena_copy(c->p.b.arena, &sublink, sizeof sublink);
    if (e == NULL || own == NULL) {
        return plan_nomem(&c->p);
    }
    e->u.sublink = own;
    *out = expr_seal(e);
    return ST_OK;
}

static Status make_outside(Cutter *c, Subquery *sub, bool is_exists, bool pulls_once)
{
    const ValueType int8 = value_type_of(OID_INT8);
    const int64_t one = 1;
    Part part = sub->part;
    LogicalQuery *q = sub->inside;
    TRY(pulls_once ? cut_subquery(c, sub->original, true, &part, &q) : ST_OK);
    if (is_exists && part_is_remote(&part)) {
        const Expr *count;
        TRY(expr_const(&c->p.b, &int8, &one, -1, &count));
        TRY(tree_limit(c, count, &part.tree));
    }
    TRY(part_gather(c, &part));
    TRY(tree_as_query(c, q, part.tree, &q));
    sub->outside[pulls_once] = q;
    return ST_OK;
}

static bool has_outer_columns(const Logical *l, const LogicalQuery *q)
{
    bool has = l != NULL;
    for (uint32_t i = 0; has && i < q->n_outer; i++) {
        has = columns_find(&l->columns, q->outer[i]) != NO_COLUMN;
    }
    return has;
}

/*
 * Replaces *io_tree by its subtree with the fewest rows that has the outer columns of `q`. That bounds the runs of a
 * scalar subquery, because the executor memoizes its results.
 */
static Status narrow_to_outer_values(Cutter *c, const LogicalQuery *q, Logical **io_tree)
{
    double fewest = 0;
    for (Logical *l = *io_tree; has_outer_columns(l, q);) {
        double rows = 0;
        TRY(estimate_rows(c, l, &rows));
        if (l == *io_tree || rows < fewest) {
            fewest = rows;
            *io_tree = l;
        }
        l = l->kind == LOGICAL_REMOTE                       ? ((const Gathered *)l->u.remote)->tree
            : has_outer_columns(l->left, q)                 ? l->left
            : l->kind == LOGICAL_JOIN && !l->u.join.lateral ? l->right
                                                            : NULL;
    }
    return ST_OK;
}

Status subquery_outside(Cutter *c, const Part *over, const Expr *link, const LogicalQuery **out)
{
    const bool is_exists = link->op == EXPR_SUBLINK_EXISTS;
    Subquery *sub;
    bool repeats = true;
    TRY(subquery_of(c, link, &sub));
    if (sub->outside[0] != NULL || sub->outside[1] != NULL) {
        repeats = sub->outside[0] != NULL;
    } else {
        if (sub->original->n_outer > 0) {
            const bool remembers = !is_exists && link->nargs == 0 && !link->u.sublink->is_volatile;
            Part outer = over != NULL ? *over : (Part){0};
            TRY(remembers ? narrow_to_outer_values(c, sub->original, &outer.tree) : ST_OK);
            TRY(estimate_repeating_pays(c, &outer, sub->original, sub->part.spread.pins != NULL, is_exists, &repeats));
            TRY(repeats ? ST_OK : query_follows_settings(c, sub->original, &repeats));
        }
        TRY(make_outside(c, sub, is_exists, !repeats));
    }
    *out = sub->outside[!repeats];
    return ST_OK;
}

Status subquery_sent(Cutter *c, const Expr *link, uint32_t key, const LogicalQuery **out)
{
    Subquery *sub;
    TRY(subquery_of(c, link, &sub));
    const Sent *dealt = sub->sent[1] != NULL ? sent_of(c, sub->sent[1]->root) : NULL;
    if (sub->original->shared || (dealt != NULL && dealt->key != key)) {
        key = CALL_NO_KEY; /* another sublink, or another try of this one, compares another operand */
    }
    const LogicalQuery **made = &sub->sent[key != CALL_NO_KEY];
    if (*made == NULL) {
        const LogicalQuery *source;
        LogicalQuery *q;
        Sent *sent;
        TRY(subquery_outside(c, NULL, link, &source));
        Columns columns = {0}; /* new ones: the fragment may have the query itself too */
        for (uint32_t i = 0; i < source->output.n; i++) {
            TRY(ADD(c, &columns, source->output.v[i]));
            TRY(plan_new_column(&c->p, &columns.v[i].id));
        }
        TRY(sent_new(c, &(LogicalColumns){columns.v, columns.n}, source, key, &sent));
        TRY(tree_as_query(c, NULL, sent->scan, &q));
        q->shared = source->shared;
        *made = q;
    }
    *out = *made;
    return ST_OK;
}

/* ---- forcing ---- */

typedef struct Force {
    Cutter *c;
    const Part *host;
} Force;

static Status force_slot(void *arg, const Expr **io)
{
    const Force *f = arg;
    return fit_expr(f->c, f->host, *io, FIT_FORCED, io);
}

/* Does the work of force_tree for a filter. Conditions without outer references are tested before the rows are sent. */
static Status force_filter(Cutter *c, const Part *host, const Logical *l, Logical **out)
{
    Exprs all = {0}, below = {0}, above = {0};
    bool is_closed;
    TRY(tree_is_closed(c, l->left, &is_closed));
    TRY(tree_conjuncts(c, l->u.filter.condition, &all));
    for (uint32_t i = 0; i < all.n; i++) {
        const Expr *e = all.v[i];
        Named named;
        TRY(tree_names(c, e, &l->left->columns, &named));
        const bool goes = is_closed && !named.other && build_is_simple(e);
        TRY(goes ? ST_OK : fit_expr(c, host, e, FIT_FORCED, &e));
        TRY(exprs_add(c, goes ? &below : &above, e));
    }
    TRY(force_tree(c, host, l->left, &below, out));
    return tree_filter(c, &above, out);
}

static Status force_node(Cutter *c, const Part *host, const Logical *l, Logical **out)
{
    Logical *left = NULL, *right = NULL;
    if (l->kind == LOGICAL_LOCK) {
        return lock_refuse_spread(c);
    }
    if (l->kind == LOGICAL_FILTER) {
        return force_filter(c, host, l, out);
    }
    TRY(l->left != NULL ? force_tree(c, host, l->left, &no_conds, &left) : ST_OK);
    TRY(l->right != NULL ? force_tree(c, host, l->right, &no_conds, &right) : ST_OK);
    return tree_map(c, l, left, right, force_slot, &(Force){c, host}, out);
}

/* Only a closed tree comes with conditions. */
Status force_tree(Cutter *c, const Part *host, const Logical *l, const Exprs *conds, Logical **out)
{
    const bool pulled = c->pulls_once, sent = c->sends_always;
    Part part;
    bool stays, is_closed;
    c->pulls_once = false;
    c->sends_always = true;
    const Status st = cut_settled(c, l, conds, &part);
    c->pulls_once = pulled;
    c->sends_always = sent;
    TRY(st);
    TRY(spread_is_beside(c, &host->spread, &part.spread, &stays));
    TRY(tree_is_closed(c, part.tree, &is_closed));
    stays |= part.spread.site == SITE_ANY && (!part.is_unsettled || !is_closed || spread_is_single(&host->spread));
    if (!stays && !is_closed) {
        ASSERT(conds->n == 0);
        return force_node(c, host, l, out);
    }
    TRY(stays ? ST_OK : part_send(c, &part, &host->spread, NULL));
    *out = part.tree;
    return ST_OK;
}

static Status force_query(Cutter *c, const Part *host, const LogicalQuery *q, LogicalQuery **out)
{
    LogicalCte *ctes;
    TRY(plan_deeper(&c->p));
    TRY(tree_as_query(c, q, q->root, out));
    TRY(own_ctes(c, *out, &ctes));
    for (uint32_t i = 0; ctes != NULL && i < q->n_ctes; i++) {
        TRY(force_query(c, host, q->ctes[i].query, &ctes[i].query));
    }
    return force_tree(c, host, q->root, &no_conds, &(*out)->root);
}

Status subquery_forced(Cutter *c, const Part *host, const Expr *link, const LogicalQuery **out)
{
    Subquery *sub;
    TRY(subquery_of(c, link, &sub));
    if (sub->forced == NULL) {
        LogicalQuery *q;
        TRY(force_query(c, host, sub->original, &q));
        sub->forced = q;
    }
    *out = sub->forced;
    return ST_OK;
}
