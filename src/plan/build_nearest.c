/*
 * plan/build_nearest.c: a LIMIT over scans by distance.
 *
 * An approximate scan that is asked for more rows than it has searched for may find one that is nearer than a row which
 * it has given. Where the LIMIT gets every row of the scan, the scan is told the count, and searches once. Where a join
 * or the like lies between, the scan gives such a row out of order, and the rows of the LIMIT are sorted again.
 * Where neither is possible, as below groups or a window over a join, the scan is exact.
 */
#include <math.h>

#include "catalog/method/method.h"
#include "plan/build.h"
#include "plan/order.h"
#include "plan/scan/member_scan.h"
#include "plan/scan/scan_nearest.h"

typedef struct Limiting {
    Planner *p;
    const Rel *limit; /* NULL: the rows are grouped */
    bool sorts_again;
} Limiting;

/* What holds of the nodes from the LIMIT down to here. */
typedef struct Path {
    bool keeps_rows;
    bool bears_disorder;
} Path;

static bool is_repeatable(const Expr *e)
{
    return e == NULL || (e->facts & EXPR_HAS_VOLATILE) == 0;
}

static Status tell_scan(Limiting *l, const PhysicalScan *scan, Path path)
{
    PhysicalNearest *nearest = scan->nearest;
    const bool is_approximate = index_is_vector(&scan->relation->indexes[scan->index]);
    if (path.keeps_rows || (is_approximate && !path.bears_disorder)) {
        nearest->rows_wanted = INFINITY; /* a count that turns out to be NULL asks for all rows too */
    }
    if (path.keeps_rows) {
        TRY(place_expr(l->p, l->limit->count, &nearest->bounds[NEAREST_COUNT]));
        return l->limit->offset != NULL ? place_expr(l->p, l->limit->offset, &nearest->bounds[NEAREST_OFFSET]) : ST_OK;
    }
    nearest->is_sorted_again = path.bears_disorder && is_approximate;
    l->sorts_again |= nearest->is_sorted_again;
    return ST_OK;
}

/* Follows the order down to the scans that give it. */
static Status find_scans(Limiting *l, const Physical *n, Path path)
{
    TRY(plan_deeper(l->p));
    switch (n->kind) {
    case PHYSICAL_INDEX_SCAN: return n->u.scan.nearest != NULL ? tell_scan(l, &n->u.scan, path) : ST_OK;
    case PHYSICAL_MEMBER_SCAN:
        for (uint32_t i = 0; i < n->u.members->n_scans; i++) {
            TRY(find_scans(l, n->u.members->scans[i].node, path));
        }
        return ST_OK;
    case PHYSICAL_MERGE_APPEND: TRY(find_scans(l, n->right, path)); return find_scans(l, n->left, path);
    case PHYSICAL_PROJECT: return find_scans(l, n->left, path);
    case PHYSICAL_SORT: return n->u.sort.n_presorted > 0 ? find_scans(l, n->left, path) : ST_OK;
    case PHYSICAL_WINDOW: return find_scans(l, n->left, (Path){.keeps_rows = path.keeps_rows});
    case PHYSICAL_FILTER:
    case PHYSICAL_DISTINCT:
    case PHYSICAL_LOCK_ROWS:
    case PHYSICAL_NESTED_LOOP:
    case PHYSICAL_HASH_JOIN: return find_scans(l, n->left, (Path){.bears_disorder = path.bears_disorder});
    default: return ST_OK;
    }
}

/* The ORDER BY of the LIMIT's own query, if its keys can be computed again; otherwise NULL. */
static const Logical *sort_of(const Rel *limit)
{
    const Logical *l = limit->l->left;
    while (l->kind == LOGICAL_DISTINCT || l->kind == LOGICAL_LOCK) {
        l = l->left;
    }
    bool serves = l->kind == LOGICAL_SORT && !limit->l->u.limit.with_ties;
    for (uint32_t i = 0; serves && i < l->u.sort.n; i++) {
        serves = is_repeatable(l->u.sort.keys[i].key);
    }
    return serves ? l : NULL;
}

Status build_nearest(Planner *p, const Rel *limit, Physical **io)
{
    const Logical *sort = sort_of(limit);
    const bool has_count = limit->count != NULL && is_repeatable(limit->count) && is_repeatable(limit->offset);
    Limiting l = {.p = p, .limit = limit};
    PlanOrder order;
    TRY(find_scans(&l, (*io)->left, (Path){.keeps_rows = has_count, .bears_disorder = sort != NULL}));
    if ((*io)->order.is_approximate || l.sorts_again) {
        order_promise(*io, NULL, 0);
    }
    if (!l.sorts_again) {
        return ST_OK;
    }
    cost_node(p, *io);
    TRY(build_order_of(p, sort, &order));
    return order_complete(p, &order, io);
}

Status build_nearest_grouped(Planner *p, const Physical *input)
{
    return find_scans(&(Limiting){.p = p}, input, (Path){0});
}
