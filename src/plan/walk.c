/*
 * plan/walk.c: see walk.h.
 */
#include "plan/walk.h"

#include "plan/foreign/foreign_scan.h"
#include "plan/scan/member_scan.h"
#include "plan/scan/past_scan.h"
#include "plan/scan/scan_nearest.h"
#include "plan/scan/tid_source.h"
#include "plan/shard/route.h"
#include "plan/switch/plan_switch.h"

Physical *physical_child(const Physical *n, uint32_t i)
{
    if (n->kind == PHYSICAL_MEMBER_SCAN) {
        return i < n->u.members->n_scans ? n->u.members->scans[i].node : NULL;
    }
    if (n->kind == PHYSICAL_SWITCH && i == 1) {
        return n->u.plans->fallback;
    }
    return i == 0 ? n->left : i == 1 ? n->right : i == 2 ? physical_fallback_scan(n) : NULL;
}

typedef struct Visitor {
    PhysicalExprsFn *visit;
    void *arg;
} Visitor;

static void visit_lists(const Visitor *v, PhysicalExprs *const *lists)
{
    for (; *lists != NULL; lists++) {
        v->visit(v->arg, *lists);
    }
}

#define VISIT(v, ...) visit_lists((v), (PhysicalExprs *const[]){__VA_ARGS__, NULL})

static void of_source(const Visitor *v, TidSource *source)
{
    VISIT(v, &source->scan.bounds);
    for (uint32_t i = 0; i < source->n_members; i++) {
        of_source(v, &source->members[i]);
    }
}

static void of_scan(const Visitor *v, PhysicalScan *s)
{
    VISIT(v, &s->bounds, &s->recheck, &s->filter);
    if (s->source != NULL) {
        of_source(v, s->source);
    }
    if (s->nearest != NULL) {
        VISIT(v, &s->nearest->distance);
    }
}

static void of_members(const Visitor *v, PhysicalMembers *m)
{
    VISIT(v, &m->values);
    for (uint32_t i = 0; i < m->n_scans; i++) {
        VISIT(v, &m->scans[i].keys);
    }
}

static void of_join(const Visitor *v, PhysicalJoin *j)
{
    VISIT(v, &j->left_keys, &j->right_keys, &j->condition);
    if (j->band != NULL) {
        VISIT(v, &j->band->ends, &j->band->bounds);
    }
    if (j->fallback != NULL) {
        of_join(v, &j->fallback->u.join);
    }
}

static void of_modify(const Visitor *v, PhysicalModify *m)
{
    PhysicalConflict *c = (PhysicalConflict *)(uintptr_t)m->conflict;
    VISIT(v, &m->values, &m->generated, &m->checks, &m->returning);
    if (c != NULL && c->update) {
        VISIT(v, &c->views, &c->condition, &c->values);
    }
}

static void of_merge_into(const Visitor *v, PhysicalMergeInto *m)
{
    VISIT(v, &m->has_source, &m->on);
    for (PhysicalWhen *w = m->whens; w < m->whens + m->n_whens; w++) {
        VISIT(v, &w->condition);
        if (w->action != NULL) {
            of_modify(v, w->action);
        }
    }
}

void physical_each_exprs(Physical *n, PhysicalExprsFn *visit, void *arg)
{
    const Visitor *v = &(Visitor){visit, arg};
    switch (n->kind) {
    case PHYSICAL_RESULT: VISIT(v, &n->u.result.computed); break;
    case PHYSICAL_SEQ_SCAN:
    case PHYSICAL_INDEX_SCAN:
    case PHYSICAL_BITMAP_SCAN: of_scan(v, &n->u.scan); break;
    case PHYSICAL_MEMBER_SCAN: of_members(v, n->u.members); break;
    case PHYSICAL_FUNCTION_SCAN:
    case PHYSICAL_SET_PROJECT: VISIT(v, &n->u.functions.args, &n->u.functions.output); break;
    case PHYSICAL_CTE_SCAN: VISIT(v, &n->u.cte.inputs); break;
    case PHYSICAL_FOREIGN_SCAN: VISIT(v, &n->u.foreign->params); break;
    case PHYSICAL_PAST_SCAN: VISIT(v, &n->u.past->key, &n->u.past->filter); break;
    case PHYSICAL_FILTER: VISIT(v, &n->u.filter.condition, &n->u.filter.lasting); break;
    case PHYSICAL_PROJECT: VISIT(v, &n->u.project); break;
    case PHYSICAL_NESTED_LOOP:
    case PHYSICAL_HASH_JOIN:
    case PHYSICAL_MERGE_JOIN: of_join(v, &n->u.join); break;
    case PHYSICAL_AGGREGATE: VISIT(v, &n->u.aggregate.inputs); break;
    case PHYSICAL_WINDOW: VISIT(v, &n->u.window.inputs, &n->u.window.start, &n->u.window.end); break;
    case PHYSICAL_DISTINCT: VISIT(v, &n->u.distinct.keys); break;
    case PHYSICAL_SORT:
    case PHYSICAL_MERGE_APPEND: VISIT(v, &n->u.sort.keys, &n->u.sort.top); break;
    case PHYSICAL_LIMIT: VISIT(v, &n->u.limit.count, &n->u.limit.offset, &n->u.limit.ties); break;
    case PHYSICAL_SWITCH: VISIT(v, &n->u.plans->needed); break;
    case PHYSICAL_MODIFY: of_modify(v, &n->u.modify); break;
    case PHYSICAL_MERGE_INTO: of_merge_into(v, &n->u.merge_into); break;
    case PHYSICAL_REMOTE: VISIT(v, &n->u.remote->early_keys, &n->u.remote->call.values); break;
    case PHYSICAL_ROUTE:
        VISIT(v, &n->u.route->keys, &n->u.route->call.values, &n->u.route->values, &n->u.route->returning);
        break;
    case PHYSICAL_INPUT:
    case PHYSICAL_SOURCE_SCAN:
    case PHYSICAL_WORK_SCAN:
    case PHYSICAL_APPEND:
    case PHYSICAL_SET_OPERATION:
    case PHYSICAL_RECURSIVE:
    case PHYSICAL_LOCK_ROWS:
    case PHYSICAL_KIND_COUNT: break;
    }
}
