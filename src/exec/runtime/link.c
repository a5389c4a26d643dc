/*
 * exec/runtime/link.c: following a value down to the scans that it comes from, as far as F2 of filter.h holds.
 *
 * The way ends at aggregates, windows and limits, and at the side of a join whose missing rows would show. It ends at volatile
 * expressions too, which must be evaluated for every row.
 */
#include "base/try.h"
#include "exec/foreign/foreign.h"
#include "exec/parallel/gather.h"
#include "exec/parallel/pipeline.h"
#include "exec/runtime/filter.h"
#include "os/thread.h"
#include "plan/cost/cost_model.h"
#include "plan/scan/member_scan.h"

typedef struct Way {
    RuntimeLink link;
    Arena *arena;
    bool widens; /* an integer may have been cast to a wider one */
    double scan_cost;
} Way;

static bool is_volatile(const PhysicalExprs *exprs)
{
    for (uint32_t i = 0; i < exprs->n; i++) {
        if ((exprs->exprs[i]->facts & EXPR_HAS_VOLATILE) != 0) {
            return true;
        }
    }
    return false;
}

static bool is_integer(const ValueType *t)
{
    return t->oid == OID_INT2 || t->oid == OID_INT4 || t->oid == OID_INT8;
}

/* Is the value of `e` that of its argument? */
static bool keeps_value(const Way *w, const Expr *e)
{
    if (e->kind != EXPR_CALL || e->nargs != 1) {
        return false;
    }
    const ValueType *from = &e->args[0]->type;
    if (e->u.call->relabel) {
        return from->phys == P_STR && e->type.phys == P_STR;
    }
    return w->widens && (e->op == EXPR_FORM_CAST_IMPLICIT || e->op == EXPR_FORM_CAST_EXPLICIT) && is_integer(from) &&
           is_integer(&e->type) && phys_bytes((PhysType)from->phys) < phys_bytes((PhysType)e->type.phys);
}

static Status follow(Way *w, Op *op, uint32_t column);

static Status follow_expr(Way *w, Op *child, const Expr *e)
{
    while (keeps_value(w, e)) {
        e = e->args[0];
    }
    for (uint32_t i = 0; e->kind == EXPR_COLUMN && i < child->node->n_columns; i++) {
        if (child->node->ids[i] == e->u.column) {
            return follow(w, child, i);
        }
    }
    return ST_OK;
}

static Status add_link(Way *w, Op *scan, uint32_t column, double cost)
{
    RuntimeLink *link = ARENA_NEW(w->arena, RuntimeLink);
    if (link == NULL) {
        return ctx_nomem(scan->exec->cx, sizeof *link);
    }
    *link = w->link;
    link->column = column;
    link->next = scan->runtime_links;
    scan->runtime_links = link;
    w->scan_cost += cost;
    return ST_OK;
}

static bool has_foreign_member(const Physical *scan)
{
    const Hierarchy *h = scan->u.members->hierarchy;
    bool has = false;
    for (uint32_t i = 0; i < h->n_members && !has; i++) {
        has = cat_is_foreign(h->members[i].rel);
    }
    return has;
}

static Status arrive(Way *w, Op *scan, uint32_t column)
{
    const double cost = scan->node->cost.total - scan->node->cost.startup;
    if (w->link.is_for_foreign_only) {
        return scan->class == &op_member_scan && has_foreign_member(scan->node) ? add_link(w, scan, column, 0) : ST_OK;
    }
    return cost < op_threshold(scan, WORTH_SCAN_FILTER) ? ST_OK : add_link(w, scan, column, cost);
}

/* A loop keeps a join's link for the large scan that may replace its look-ups. That is rare, so it is worth only a small filter. */
static Status wait_for_fallback(Way *w, Op *loop, uint32_t column)
{
    const PhysicalJoin *j = &loop->node->u.join;
    const bool pays = w->widens && !w->link.is_for_foreign_only && j->restarts && j->fallback != NULL &&
                      j->fallback->right->cost.total >= op_threshold(loop, WORTH_FALLBACK_FILTER);
    return pays ? add_link(w, loop, column, COST_FALLBACK_SCAN) : ST_OK;
}

static Status follow_join(Way *w, Op *op, uint32_t column)
{
    const PhysicalJoin *j = &op->node->u.join;
    const uint32_t at = j->output[column], n_left = op->node->left->n_columns;
    if (is_volatile(&j->condition) || is_volatile(&j->left_keys) || is_volatile(&j->right_keys)) {
        return ST_OK;
    }
    if (at < n_left) {
        const bool passes = j->kind != LOGICAL_RIGHT && j->kind != LOGICAL_FULL && !j->right_only;
        return passes ? follow(w, op->child[0], at) : ST_OK;
    }
    const bool passes = j->kind == LOGICAL_INNER || j->kind == LOGICAL_RIGHT || j->right_only;
    if (!passes || op->child[1] == NULL) {
        return ST_OK;
    }
    const bool before = w->link.first_run_only;
    w->link.first_run_only = true;
    const Status st =
        op->class == &op_hash_join ? follow(w, op->child[1], at - n_left) : wait_for_fallback(w, op, column);
    w->link.first_run_only = before;
    return st;
}

/*
 * Traces output `column` of `op` down to the scans that it comes from, and attaches the filter to them. Stops at any
 * operator below which omitting rows could change more than F2 allows.
 */
static Status follow(Way *w, Op *op, uint32_t column)
{
    const Physical *node = op->node;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return ST_OK;
    }
    if (op->class == &op_seq_scan) {
        return node->u.scan.attributes[column] > 0 && !is_volatile(&node->u.scan.filter) ? arrive(w, op, column)
                                                                                         : ST_OK;
    }
    if (op->class == &op_foreign_scan) {
        return foreign_gives_table_rows(node->u.foreign) ? add_link(w, op, column, 0) : ST_OK;
    }
    if (op->class == &op_member_scan || op->class == &op_source_scan) {
        return arrive(w, op, column);
    }
    if (op->class == &op_gather || (op->class == &op_filter && !is_volatile(&node->u.filter.condition))) {
        return follow(w, op->child[0], column);
    }
    if (op->class == &op_project && !is_volatile(&node->u.project)) {
        return follow_expr(w, op->child[0], node->u.project.exprs[column]);
    }
    if (op->class == &op_append) {
        TRY(follow(w, op->child[0], column));
        return follow(w, op->child[1], column);
    }
    const bool is_join =
        op->class == &op_hash_join || (node->kind == PHYSICAL_NESTED_LOOP && pipeline_is_pure(op->exec, node->right));
    return is_join ? follow_join(w, op, column) : ST_OK;
}

Status runtime_filter_link(Op *owner, const Expr *value, RuntimeFilter *filter)
{
    Way w = {.link.filter = filter, .arena = op_arena(owner), .widens = owner->node->kind == PHYSICAL_HASH_JOIN};
    w.link.is_for_foreign_only = w.widens && !runtime_keys_suit(&value->type);
    TRY(follow_expr(&w, owner->child[0], value));
    filter->scan_cost = w.scan_cost;
    return ST_OK;
}

Status runtime_filters_inherit(const Op *parent, Op *member, const uint32_t *columns, Arena *arena)
{
    for (const RuntimeLink *link = parent->runtime_links; link != NULL; link = link->next) {
        Way w = {.link = *link, .arena = arena};
        TRY(follow(&w, member, columns[link->column]));
    }
    return ST_OK;
}

Status runtime_filters_fall_back(const Op *loop, Op *scan)
{
    const Physical *join = loop->node->u.join.fallback;
    for (const RuntimeLink *link = loop->runtime_links; link != NULL; link = link->next) {
        Way w = {.link = *link, .arena = &loop->exec->arena};
        const uint32_t at = join->u.join.output[link->column];
        ASSERT(link->first_run_only && at >= join->left->n_columns);
        TRY(follow(&w, scan, at - join->left->n_columns));
    }
    return ST_OK;
}

bool runtime_filters_are_outrun(const Op *scan)
{
    const RuntimeLink *link = scan->runtime_links;
    while (link != NULL && !link->filter->is_outrun) {
        link = link->next;
    }
    return link != NULL && !link->first_run_only;
}
