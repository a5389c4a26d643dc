/*
 * plan/subplan/not_in.c: NOT IN as a null-aware anti join (see subplan.h).
 *
 * A hashed subplan answers each batch at once, so beyond work_mem it reads a page of its file for nearly every row. A hash join
 * partitions both sides instead, and reads each once.
 */
#include <math.h>

#include "base/testing/code_paths.h"
#include "os/thread.h"
#include "plan/join/join.h"
#include "plan/scan/member_scan.h"
#include "plan/subplan/subplan.h"

enum { KEY_OVERHEAD_BYTES = 32, ROW_BYTES_MAX = 256 };

/* A cheap look, which spares planning a small subquery twice. */
static bool may_be_large(const Planner *p, const Logical *l)
{
    double pages, rows;
    if (l == NULL || !os_stack_ok(OS_STACK_RESERVE)) {
        return false;
    }
    if (l->kind != LOGICAL_SCAN) {
        return l->kind == LOGICAL_CTE_SCAN || l->kind == LOGICAL_FUNCTIONS || l->kind == LOGICAL_SOURCE ||
               may_be_large(p, l->left) || may_be_large(p, l->right);
    }
    plan_table_size(p, l->u.scan.relation, &pages, &rows);
    return l->u.scan.hierarchy != NULL || rows * ROW_BYTES_MAX > (double)p->settings->work_mem_bytes;
}

/* Returns a pessimistic row count that ignores filters: a join that turns out small costs no more than the subplan. */
static double rows_at_worst(const Planner *p, const Physical *n)
{
    double pages, rows;
    if (n == NULL || !os_stack_ok(OS_STACK_RESERVE)) {
        return 0;
    }
    if (n->kind == PHYSICAL_SEQ_SCAN) {
        plan_table_size(p, n->u.scan.relation, &pages, &rows);
        return rows;
    }
    if (n->kind == PHYSICAL_MEMBER_SCAN) {
        rows = 0;
        for (uint32_t i = 0; i < n->u.members->n_scans; i++) {
            rows += rows_at_worst(p, n->u.members->scans[i].node);
        }
        return rows;
    }
    return fmax(n->cost.rows, fmax(rows_at_worst(p, n->left), rows_at_worst(p, n->right)));
}

/* The ANY of a condition x NOT IN (SELECT ...) whose subquery names nothing from outside; NULL: it is another condition. */
static const Expr *link_of(const Planner *p, const Expr *cond)
{
    const Expr *link = cond->kind == EXPR_NOT ? cond->args[0] : NULL;
    if (link == NULL || link->kind != EXPR_SUBLINK || link->op != EXPR_SUBLINK_ANY || link->nargs != 1) {
        return NULL;
    }
    const LogicalQuery *q = link->u.sublink->query;
    const bool is_plain = (link->args[0]->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK)) == 0;
    return is_plain && q->n_outer == 0 && q->n_ctes == 0 && !q->shared && subplan_may_plan_again(p, link) &&
                   may_be_large(p, q->root)
               ? link
               : NULL;
}

Status not_in_plan(Planner *p, const Expr *cond, NotIn *out)
{
    /* Inside of what runs again, a subplan keeps its rows and a join in files does not. */
    const Expr *link = p->outer == NULL && p->settings->enable_hashjoin ? link_of(p, cond) : NULL;
    Outer outer = {0};
    Physical *rows;
    *out = (NotIn){0};
    if (link == NULL) {
        return ST_OK;
    }
    const LogicalQuery *q = link->u.sublink->query;
    TRY(build_query(p, q, &outer, &q->output, &rows));
    const double bytes = rows_at_worst(p, rows) * (KEY_OVERHEAD_BYTES + cost_type_width(&rows->types[0]));
    if (outer.params.n == 0 && bytes > (double)p->settings->work_mem_bytes && subplan_may_hash(rows, link)) {
        COUNT_PATH(plan_not_in_join);
        *out = (NotIn){link->args[0], rows};
    }
    return ST_OK;
}

Status not_in_join(Planner *p, const NotIn *test, Physical **io)
{
    ASSERT(test->rows != NULL);
    Physical *left = *io;
    const Expr *operand, *column;
    JoinKeys keys = {0};
    bool ok;
    TRY(place_expr(p, test->operand, &operand));
    TRY(expr_column(&p->b, test->rows->ids[0], &test->rows->types[0], -1, &column));
    TRY(place_one_type(p, &operand, &column, &ok));
    ASSERT(ok); /* subplan_may_hash */
    TRY(PUSH(p, &keys.left, operand));
    TRY(PUSH(p, &keys.right, column));
    TRY(join_make_hash(p, LOGICAL_ANTI, left, test->rows, &keys, io));
    (*io)->u.join.null_aware = true;
    (*io)->cost = join_hash_cost(p, &left->cost, &test->rows->cost, 1);
    (*io)->cost.rows = left->cost.rows > 2 ? left->cost.rows / 2 : 1;
    (*io)->cost.width = left->cost.width;
    return ST_OK;
}
