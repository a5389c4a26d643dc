/*
 * plan/short_plan.c: see short_plan.h.
 */
#include "plan/short_plan.h"

#include "os/thread.h"
#include "plan/scan/scan_nearest.h"
#include "plan/subplan/subplan.h"
#include "plan/walk.h"
#include "types/opclass/box_keys.h"

enum { ROWS_MAX = 2 * VECTOR_SIZE };

/* Returns whether the node's rows come from outside in whole vectors, or its estimate means little. */
static bool needs_whole_vectors(const Physical *n)
{
    switch (n->kind) {
    case PHYSICAL_INPUT:
    case PHYSICAL_SOURCE_SCAN:
    case PHYSICAL_PAST_SCAN:
    case PHYSICAL_RECURSIVE:
    case PHYSICAL_REMOTE:
    case PHYSICAL_ROUTE: return true;
    case PHYSICAL_INDEX_SCAN:
        return n->u.scan.nearest != NULL && box_class_of(n->u.scan.nearest->bounds[NEAREST_QUERY]->type.oid) == NULL;
    default: return false;
    }
}

/* `ends_early`: a LIMIT above it takes few of its rows. */
static bool is_short(const Planner *p, const Physical *n, bool ends_early)
{
    const bool is_cheap = n->cost.total <= plan_threshold(p, WORTH_FULL_VECTORS);
    const bool has_few_rows = n->cost.rows <= plan_threshold(p, ROWS_MAX) && (is_cheap || n->kind != PHYSICAL_SEQ_SCAN);
    bool is = (ends_early || has_few_rows) && !needs_whole_vectors(n) && os_stack_ok(OS_STACK_RESERVE);
    const Physical *child;
    for (uint32_t i = 0; is && (child = physical_child(n, i)) != NULL; i++) {
        const bool is_fallback = child == physical_fallback_scan(n) || (n->kind == PHYSICAL_SWITCH && i > 0);
        is = is_short(p, child, ends_early || (n->kind == PHYSICAL_LIMIT && is_cheap) || is_fallback);
    }
    return is;
}

bool plan_is_short(const Planner *p)
{
    bool is = is_short(p, p->plan->root, false);
    for (uint32_t i = 0; is && i < p->ctes.n; i++) {
        is = is_short(p, p->ctes.v[i].root, false);
    }
    for (uint32_t i = 0; is && i < p->subplans.n; i++) {
        const PhysicalSubplan *s = &p->subplans.v[i];
        is = is_short(p, s->root, s->kind == EXPR_SUBLINK_EXISTS || subplan_is_reserve(p, i));
    }
    return is;
}
