/*
 * plan/build_nearest.c: a LIMIT over scans by distance.
 *
 * An approximate scan may find a row that is nearer than one which it has given. It gives that row out of order, so
 * that the sequence of its rows is the same for every page. Only the rows of a page are sorted, after the LIMIT has cut
 * them from the sequence. Where a node between the two needs the order, as groups do, the scan stays exact.
 */
#include <math.h>

#include "expr/fold.h"
#include "plan/build.h"
#include "plan/nearest.h"
#include "plan/order.h"
#include "plan/scan/member_scan.h"
#include "plan/scan/scan_nearest.h"

/* Returns number `i` of the inputs whose order the node passes on, or NULL if there are no more. */
static Physical *ordered_input(const Physical *n, uint32_t i)
{
    Physical *left = i == 0 ? n->left : NULL;
    switch (n->kind) {
    case PHYSICAL_MEMBER_SCAN: return i < n->u.members->n_scans ? n->u.members->scans[i].node : NULL;
    case PHYSICAL_MERGE_APPEND: return i == 1 ? n->right : left;
    case PHYSICAL_SORT: return n->u.sort.n_presorted > 0 ? left : NULL;
    case PHYSICAL_NESTED_LOOP:
        return i == 0 && n->order.n > 0 && n->order.keys == n->right->order.keys ? n->right : left;
    case PHYSICAL_PROJECT:
    case PHYSICAL_WINDOW:
    case PHYSICAL_FILTER:
    case PHYSICAL_DISTINCT:
    case PHYSICAL_LOCK_ROWS:
    case PHYSICAL_HASH_JOIN: return left;
    default: return NULL;
    }
}

static bool is_nearest(const Physical *n)
{
    return n->kind == PHYSICAL_INDEX_SCAN && n->u.scan.nearest != NULL && n->order.n > 0;
}

/* ---- thresholds above a barrier ---- */

/* It passes only the nodes in which no row has an effect on the others. */
static Status pass_threshold(Planner *p, const Expr *cond, Physical *n)
{
    const bool passes =
        n->kind == PHYSICAL_FILTER || n->kind == PHYSICAL_NESTED_LOOP || n->kind == PHYSICAL_MEMBER_SCAN;
    TRY(plan_deeper(p));
    for (uint32_t i = 0; passes && ordered_input(n, i) != NULL; i++) {
        TRY(pass_threshold(p, cond, ordered_input(n, i)));
    }
    return is_nearest(n) ? nearest_add_threshold(p, cond, &n->u.scan) : ST_OK;
}

Status nearest_pass_thresholds(Planner *p, Physical *filter)
{
    ASSERT(filter->kind == PHYSICAL_FILTER);
    const Expr *all = filter->u.filter.condition.exprs[0];
    for (uint32_t i = 0; i < (all->kind == EXPR_AND ? all->nargs : 1); i++) {
        TRY(pass_threshold(p, all->kind == EXPR_AND ? all->args[i] : all, filter->left));
    }
    return ST_OK;
}

/* ---- the LIMIT ---- */

typedef struct Limiting {
    Planner *p;
    const Rel *limit; /* NULL: the rows are grouped */
    bool sorts_again;
} Limiting;

/* What holds of the nodes from the LIMIT down to here. */
typedef struct Path {
    bool keeps_rows;
    bool is_direct; /* they are projects or ranks, and the LIMIT takes no ties */
    bool bears_disorder;
} Path;

static bool is_repeatable(const Expr *e)
{
    return e == NULL || (e->facts & EXPR_HAS_VOLATILE) == 0;
}

static bool has_count(const Rel *limit)
{
    return limit->count != NULL && is_repeatable(limit->count) && is_repeatable(limit->offset);
}

static Status tell_scan(Limiting *l, const Physical *n, Path path)
{
    PhysicalNearest *nearest = n->u.scan.nearest;
    if (n->order.is_approximate) {
        nearest->mode = path.is_direct ? NEAREST_PAGED : path.bears_disorder ? NEAREST_RELAXED : NEAREST_EXACT;
        l->sorts_again |= nearest->mode == NEAREST_RELAXED;
    }
    if (l->limit == NULL || !has_count(l->limit) || (!path.keeps_rows && nearest->mode != NEAREST_RELAXED)) {
        return ST_OK;
    }
    nearest->rows_wanted = INFINITY; /* a count that turns out to be NULL asks for all rows */
    TRY(place_expr(l->p, l->limit->count, &nearest->bounds[NEAREST_COUNT]));
    return l->limit->offset != NULL ? place_expr(l->p, l->limit->offset, &nearest->bounds[NEAREST_OFFSET]) : ST_OK;
}

/* Ranks depend on earlier rows only, and need no more of their order than that equal rows come together. */
static bool has_only_ranks(const PhysicalWindow *w)
{
    bool only = w->n_partition == 0;
    for (const PhysicalWindowCall *c = w->calls; c < w->calls + w->n_calls; c++) {
        only &= c->fn == WINDOW_ROW_NUMBER || c->fn == WINDOW_RANK || c->fn == WINDOW_DENSE_RANK;
    }
    return only;
}

static Status find_scans(Limiting *l, Physical *n, Path path);

/* A scan sorts its page itself, and a lower window gets its rows sorted. Other inputs need a page sort (exec/sort/sort.c). */
static bool needs_page_sort(const Physical *window)
{
    const Physical *source = window->left;
    while (source != NULL && source->kind == PHYSICAL_PROJECT) {
        source = source->left;
    }
    return source != NULL && !is_nearest(source) && source->kind != PHYSICAL_WINDOW && window->left->order.n > 0 &&
           window->left->order.n == window->u.window.n_order;
}

/* Lets the scans below a window of ranks be approximate, and sorts the page before it is ranked. */
static Status sort_page_below(const Limiting *l, Physical *window, bool keeps_rows)
{
    const PhysicalOrder given = window->left->order;
    const Expr *const top[2] = {l->limit->count, l->limit->offset};
    Limiting below = {.p = l->p, .limit = l->limit};
    Path path = {.keeps_rows = keeps_rows, .bears_disorder = true};
    for (uint32_t i = 0; i < given.n; i++) {
        path.bears_disorder &= is_repeatable(given.keys[i]);
    }
    TRY(find_scans(&below, window->left, path));
    if (!below.sorts_again) {
        return ST_OK;
    }
    TRY(build_node(l->p, PHYSICAL_SORT, window->left, NULL, &window->left));
    Physical *sort = window->left;
    sort->order = given;
    sort->u.sort = (PhysicalSort){.order = given.directions, .n_presorted = given.n};
    TRY(place_exprs(l->p, given.keys, given.n, &sort->u.sort.keys));
    cost_node(l->p, sort);
    return place_exprs(l->p, top, top[1] != NULL ? 2 : 1, &sort->u.sort.top);
}

/* Follows the order down to the scans that give it. */
static Status find_scans(Limiting *l, Physical *n, Path path)
{
    const bool is_window = n->kind == PHYSICAL_WINDOW, is_project = n->kind == PHYSICAL_PROJECT;
    const bool reorders =
        n->kind == PHYSICAL_SORT || n->kind == PHYSICAL_MEMBER_SCAN || n->kind == PHYSICAL_MERGE_APPEND;
    const Path below = {.keeps_rows = path.keeps_rows && (is_window || is_project || reorders),
                        .is_direct = path.is_direct && (is_window ? has_only_ranks(&n->u.window) : is_project),
                        .bears_disorder = path.bears_disorder && !is_window};
    TRY(plan_deeper(l->p));
    if (is_window && below.is_direct && !l->p->settings->only_plain_nearest && needs_page_sort(n)) {
        return sort_page_below(l, n, below.keeps_rows);
    }
    for (uint32_t i = 0; ordered_input(n, i) != NULL; i++) {
        TRY(find_scans(l, ordered_input(n, i), below));
    }
    return is_nearest(n) ? tell_scan(l, n, path) : ST_OK;
}

/*
 * Returns the ORDER BY of the LIMIT's own query or of the subquery that it filters, if its keys can be computed again.
 * Otherwise returns NULL.
 */
static const Logical *sort_of(const Rel *limit)
{
    const Logical *l = limit->l->left;
    while (l->kind == LOGICAL_DISTINCT || l->kind == LOGICAL_LOCK) {
        l = l->left;
    }
    const Rel *source = limit->left->kind == LOGICAL_FILTER ? limit->left->left : limit->left;
    if (source->kind == LOGICAL_SORT) {
        l = source->l;
    }
    bool serves = l->kind == LOGICAL_SORT && !limit->l->u.limit.with_ties;
    for (uint32_t i = 0; serves && i < l->u.sort.n; i++) {
        serves = is_repeatable(l->u.sort.keys[i].key);
    }
    return serves ? l : NULL;
}

/* Is it a group's share of a page, whose rows the coordinator cuts and sorts? put_share in shard/cut_output.c marks that. */
static bool is_share(const Planner *p, const Rel *limit)
{
    const Logical *root = p->plan->statement->query->root;
    return root->kind == LOGICAL_LIMIT && root->left == limit->l && root->u.limit.count == NULL &&
           root->u.limit.offset == NULL && !root->u.limit.barrier;
}

static Status is_by_distance(Planner *p, const Rel *limit, bool *out)
{
    const Logical *sort = sort_of(limit);
    const Expr *key = NULL;
    DistanceForm f;
    TRY(sort != NULL ? place_aliases(p, sort->u.sort.keys[0].key, &key) : ST_OK);
    const Column *c = key != NULL && key->kind == EXPR_COLUMN ? plan_column(p, key->u.column) : NULL;
    if (c != NULL && c->producer != NULL && c->producer->kind == LOGICAL_PROJECT) {
        key = c->producer->u.project.v[c->index];
    }
    c = key != NULL && key->kind == EXPR_COLUMN ? plan_column(p, key->u.column) : NULL;
    if (c != NULL && c->producer != NULL && c->producer->kind == LOGICAL_WINDOW && c->producer->u.window.n_order > 0) {
        TRY(place_aliases(p, c->producer->u.window.order[0].key, &key)); /* the order may be by a rank */
    }
    *out = key != NULL && form_of(key, &f) && form_is_of_vectors(&f);
    return ST_OK;
}

Status nearest_first_page(Planner *p, const Rel *limit, Rel *out_page)
{
    const Expr *sum = is_share(p, limit) ? limit->l->u.limit.count : NULL;
    const bool has_sum = sum != NULL && sum->kind == EXPR_CALL && sum->nargs == 2;
    bool applies = false;
    TRY(limit->offset != NULL || has_sum ? is_by_distance(p, limit, &applies) : ST_OK);
    *out_page = *limit;
    out_page->offset = applies ? NULL : limit->offset;
    if (!applies || !has_sum) {
        return ST_OK;
    }
    TRY(params_put(p, sum->args[0], &out_page->count));
    return expr_fold(&p->b, NULL, out_page->count, &out_page->count);
}

Status build_nearest(Planner *p, const Rel *limit, Physical **io)
{
    const Logical *sort = sort_of(limit);
    Limiting l = {.p = p, .limit = limit};
    PlanOrder order;
    const Path path = {.keeps_rows = has_count(limit),
                       .is_direct = has_count(limit) && !limit->l->u.limit.with_ties && !is_share(p, limit),
                       .bears_disorder = sort != NULL};
    TRY(find_scans(&l, (*io)->left, path));
    if ((*io)->order.is_approximate || l.sorts_again) {
        order_promise(*io, NULL, 0);
    }
    if (!l.sorts_again || is_share(p, limit)) {
        return ST_OK;
    }
    cost_node(p, *io);
    TRY(build_order_of(p, sort, &order));
    return order_complete(p, &order, io);
}

Status build_nearest_grouped(Planner *p, Physical *input)
{
    return find_scans(&(Limiting){.p = p}, input, (Path){0});
}
