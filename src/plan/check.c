/*
 * plan/check.c: the verifier of plans: their columns, orders and parameters (P1 to P6 of physical.h).
 */
#include "plan/box_condition.h"
#include "plan/order.h"
#include "plan/scan/late_fetch.h"
#include "plan/scan/member_scan.h"
#include "plan/scan/past_scan.h"
#include "plan/scan/tid_source.h"
#include "plan/subplan/reserve.h"
#include "plan/switch/plan_switch.h"
#include "plan/walk.h"
#include "plan/window_hashed.h"

/* A nested loop whose right side is being checked. */
typedef struct Loop {
    const struct Loop *outer;
    const PhysicalJoin *join;
} Loop;

typedef struct Check {
    const PhysicalPlan *plan;
    uint32_t nodes;
    /* Who sets the exec parameters here: */
    const Loop *loops;
    const PhysicalSubplan *subplan; /* NULL = none */
    bool in_test;                   /* of that subplan */
    const PhysicalCte *cte;         /* NULL = none */
} Check;

static bool is_among(uint32_t number, const uint32_t *v, uint32_t n)
{
    while (n > 0 && v[n - 1] != number) {
        n--;
    }
    return n > 0;
}

static bool is_set(const Check *c, uint32_t number)
{
    const PhysicalSubplan *s = c->subplan;
    for (const Loop *l = c->loops; l != NULL; l = l->outer) {
        for (uint32_t i = 0; i < l->join->n_params; i++) {
            if (l->join->params[i].number == number) {
                return true;
            }
        }
    }
    if (s != NULL && c->in_test) { /* a reserve is evaluated where its EXISTS stands, with the parameters there */
        return subplan_reserve(s) != NULL || is_among(number, s->operands, s->n_operands);
    }
    if (c->cte != NULL) {
        return is_among(number, c->cte->params, c->cte->n_params) || is_among(number, c->cte->rounds, c->cte->n_rounds);
    }
    return s != NULL && is_among(number, s->params, s->n_params);
}

static void check_param(const Check *c, uint32_t number, const ValueType *type)
{
    ASSERT(number < c->plan->n_exec_params && rep_same(&c->plan->exec_params[number], type));
}

/* P6 */
static ExprVisit check_expr(void *check, const Expr *e)
{
    const Check *c = check;
    if (e->kind == EXPR_PARAM && e->op == EXPR_PARAM_EXEC) {
        check_param(c, e->u.number, &e->type);
        ASSERT(is_set(c, e->u.number));
    } else if (e->kind == EXPR_SUBPLAN) {
        ASSERT(e->u.number < c->plan->n_subplans);
        const PhysicalSubplan *s = &c->plan->subplans[e->u.number];
        ASSERT(e->nargs == s->n_params + s->n_operands);
        for (uint32_t i = 0; i < e->nargs; i++) {
            check_param(c, i < s->n_params ? s->params[i] : s->operands[i - s->n_params], &e->args[i]->type);
        }
    }
    return e->facts & (EXPR_HAS_EXEC_PARAM | EXPR_HAS_SUBLINK) ? EXPR_DESCEND : EXPR_SKIP;
}

/* P2: a program wherever there are expressions. Compiling has found each of their columns in the input. */
static void check_exprs(void *check, PhysicalExprs *e)
{
    ASSERT((e->n == 0) == (e->program == NULL));
    for (uint32_t i = 0; i < e->n; i++) {
        const Status st = expr_walk(e->exprs[i], check_expr, check, NULL);
        ASSERT(st == ST_OK || st == ST_STATEMENT_TOO_COMPLEX);
        ASSERT(!(e->exprs[i]->facts & (EXPR_HAS_AGGREGATE | EXPR_HAS_WINDOW)));
    }
}

/* ---- order (P5) ---- */

/* `directions` NULL: any. */
static bool is_sorted(const Physical *child, const PhysicalSortKey *directions, uint32_t n)
{
    return child->order.n >= n &&
           (n == 0 || directions == NULL || memcmp(child->order.directions, directions, n * sizeof *directions) == 0);
}

static void check_sorted(const Physical *child, const PhysicalSortKey *directions, uint32_t n)
{
    ASSERT(is_sorted(child, directions, n));
}

static void check_needed_order(const Physical *n)
{
    for (uint32_t i = 0; physical_child(n, i) != NULL; i++) {
        const Physical *child = physical_child(n, i);
        const PhysicalWindow *w = &n->u.window;
        switch (n->kind) {
        case PHYSICAL_SORT: check_sorted(child, n->u.sort.order, n->u.sort.n_presorted); break;
        case PHYSICAL_MERGE_APPEND: check_sorted(child, n->u.sort.order, n->u.sort.keys.n); break;
        case PHYSICAL_SWITCH:
        case PHYSICAL_MEMBER_SCAN: check_sorted(child, n->order.directions, n->order.n); break;
        case PHYSICAL_MERGE_JOIN: check_sorted(child, NULL, n->u.join.left_keys.n); break;
        case PHYSICAL_AGGREGATE: check_sorted(child, NULL, n->u.aggregate.sorted ? n->u.aggregate.n_keys : 0); break;
        case PHYSICAL_WINDOW: check_sorted(child, NULL, w->frame & WINDOW_FRAME_HASHED ? 0 : w->n_partition + w->n_order); break;
        default: break;
        }
    }
}

static void check_promised_order(const Physical *n)
{
    switch (n->kind) {
    case PHYSICAL_INDEX_SCAN:
    case PHYSICAL_FOREIGN_SCAN:
    case PHYSICAL_MEMBER_SCAN: break;
    case PHYSICAL_SORT:
    case PHYSICAL_MERGE_APPEND: ASSERT(n->order.n == n->u.sort.keys.n && n->order.directions == n->u.sort.order); break;
    case PHYSICAL_AGGREGATE: ASSERT(n->u.aggregate.sorted); break;
    case PHYSICAL_WINDOW: check_sorted(n->left, n->order.n > 1 ? n->order.directions : NULL, n->order.n); break; /* or a rank's */
    default:
        ASSERT(order_is_kept_by(n->kind) ||
               (n->kind == PHYSICAL_NESTED_LOOP && (n->u.join.fallback == NULL || n->u.join.restarts)));
        ASSERT(is_sorted(n->left, n->order.directions, n->order.n) ||
               (n->right != NULL && n->u.join.restarts && n->u.join.fallback == NULL &&
                is_sorted(n->right, n->order.directions, n->order.n)));
    }
}

/* ---- columns (P1), by kind ---- */

/* Column `from` of the left child's columns and then the right one's. */
static void check_passed(const Physical *n, uint32_t column, uint32_t from)
{
    const uint32_t n_left = n->left->n_columns;
    ASSERT(rep_same(&n->types[column], from < n_left ? &n->left->types[from] : &n->right->types[from - n_left]));
}

static void check_computed(const Physical *n, const PhysicalExprs *e)
{
    ASSERT(n->n_columns == e->n);
    for (uint32_t i = 0; i < e->n; i++) {
        ASSERT(rep_same(&n->types[i], &e->exprs[i]->type));
    }
}

static void check_condition(const PhysicalExprs *e)
{
    ASSERT(e->n <= 1 && (e->n == 0 || e->exprs[0]->type.oid == OID_BOOL));
}

static void check_passes(const Physical *n)
{
    ASSERT(n->n_columns == n->left->n_columns);
    for (uint32_t i = 0; i < n->n_columns; i++) {
        check_passed(n, i, i);
    }
}

/* Each column comes from the child or from one table. */
static void check_late(const Physical *n)
{
    const PhysicalLate *late = n->u.limit.late;
    for (uint32_t i = 0; i < n->n_columns; i++) {
        uint32_t n_origins = late->from[i] < n->left->n_columns;
        if (n_origins > 0) {
            check_passed(n, i, late->from[i]);
        }
        for (const LateTable *table = late->tables; table != NULL; table = table->next) {
            ASSERT(table->address < n->left->n_columns);
            n_origins += table->attributes[i] > 0;
        }
        ASSERT(n_origins == 1);
    }
}

static void check_ranges(const PhysicalScan *s)
{
    ASSERT(s->index < s->relation->n_indexes && s->n_page == 0);
    const uint32_t kinds = (uint32_t)s->not_null + (s->prefix >= 0) + (s->low >= 0 || s->high >= 0);
    const uint32_t more = s->n_more_low > s->n_more_high ? s->n_more_low : s->n_more_high;
    ASSERT(kinds <= 1 && s->n_equal + kinds + more <= s->relation->indexes[s->index].n_keys);
    ASSERT((s->n_more_low == 0 || s->low_inclusive) && (s->n_more_high == 0 || s->high_inclusive));
}

static void check_source(Check *c, const TidSource *s)
{
    ASSERT(s->id == c->nodes++ && s->condition != NULL); /* P3 */
    ASSERT(s->kind == TID_SOURCE_AND || s->kind == TID_SOURCE_OR ? s->n_members > 1 : s->n_members == 0);
    if (s->kind == TID_SOURCE_RANGES) {
        check_ranges(&s->scan);
    }
    for (uint32_t i = 0; i < s->n_members; i++) {
        check_source(c, &s->members[i]);
    }
}

static void check_scan(Check *c, const Physical *n)
{
    const PhysicalScan *s = &n->u.scan;
    check_condition(&s->recheck);
    check_condition(&s->filter);
    for (uint32_t i = 0; i < n->n_columns; i++) {
        ASSERT(s->attributes[i] != 0 && s->attributes[i] <= (int)s->relation->n_columns);
    }
    if (n->kind == PHYSICAL_INDEX_SCAN) {
        check_ranges(s);
    } else if (n->kind == PHYSICAL_BITMAP_SCAN) {
        ASSERT(s->recheck.n == 1);
        check_source(c, s->source);
    }
}

static void check_join(const Check *c, const Physical *n)
{
    const PhysicalJoin *j = &n->u.join;
    uint32_t all = n->left->n_columns + n->right->n_columns;
    check_condition(&j->condition);
    for (uint32_t i = 0; i < n->n_columns; i++) {
        ASSERT(j->output[i] < all);
        check_passed(n, i, j->output[i]);
    }
    for (uint32_t i = 0; i < j->n_params; i++) {
        const PhysicalParam *p = &j->params[i];
        ASSERT(p->number < c->plan->n_exec_params && p->column < n->left->n_columns);
        ASSERT(rep_same(&c->plan->exec_params[p->number], &n->left->types[p->column]));
    }
    for (uint32_t i = 0; i < j->n_row_numbers; i++) {
        ASSERT(j->restarts && j->fallback == NULL && (j->kind == LOGICAL_INNER || j->kind == LOGICAL_LEFT));
        ASSERT(j->row_numbers[i] < n->left->n_columns && n->left->types[j->row_numbers[i]].phys == P_I64);
    }
    ASSERT(!j->unmatched_only || j->kind == LOGICAL_LEFT);
    ASSERT(j->extreme == NULL || (!j->right_only && (j->kind == LOGICAL_SEMI || j->kind == LOGICAL_ANTI || j->unmatched_only)));
    ASSERT(j->memo == NULL || (j->restarts && j->n_params > 0 && j->n_row_numbers == 0));
    ASSERT(j->left_keys.n == j->right_keys.n && (n->kind == PHYSICAL_NESTED_LOOP) == (j->left_keys.n == 0));
    for (uint32_t i = 0; i < j->left_keys.n; i++) {
        ASSERT(rep_same(&j->left_keys.exprs[i]->type, &j->right_keys.exprs[i]->type));
    }
    ASSERT(n->kind != PHYSICAL_NESTED_LOOP || (j->kind != LOGICAL_RIGHT && j->kind != LOGICAL_FULL));
    for (uint32_t i = 0; j->band != NULL && !band_is_of_boxes(j->band) && i < 2; i++) {
        ASSERT(!j->restarts || j->n_row_numbers > 0);
        ASSERT(rep_same(&j->band->ends.exprs[i]->type, &j->band->bounds.exprs[i]->type));
    }
    if (j->fallback != NULL) {
        ASSERT(j->fallback->left == n->left && j->fallback->u.join.kind == j->kind && !j->with_partner);
        check_join(c, j->fallback);
    }
}

static void check_new_row(const PhysicalModify *m)
{
    for (uint32_t i = 0; i < m->n_set; i++) {
        const ValueType *column = &m->relation->columns[m->set[i].attribute - 1].value_type;
        uint32_t value = m->set[i].value;
        ASSERT(value < m->values.n + m->generated.n);
        ASSERT(rep_same(column, value < m->values.n ? &m->values.exprs[value]->type
                                                    : &m->generated.exprs[value - m->values.n]->type));
    }
}

static void check_modify(const Physical *n)
{
    const PhysicalModify *m = &n->u.modify;
    check_new_row(m);
    check_computed(n, &m->returning);
    ASSERT(!logical_changes_by_address(m->kind, m->relation) ||
           (m->row < n->left->n_columns && n->left->types[m->row].oid == OID_INT8));
}

static void check_merge_into(const Physical *n)
{
    const PhysicalMergeInto *m = &n->u.merge_into;
    ASSERT(!logical_changes_by_address(LOGICAL_MERGE, m->relation) ||
           (m->row < n->left->n_columns && m->attributes[m->row] == ATTRIBUTE_ROW));
    for (const PhysicalWhen *w = m->whens; w < m->whens + m->n_whens; w++) {
        if (w->action != NULL) {
            ASSERT(w->matched == (w->action->kind != LOGICAL_INSERT) && (!w->matched || m->on.n == 1));
            ASSERT(w->action->returning.n == n->n_columns);
            check_new_row(w->action);
        }
    }
}

static void check_window(const Physical *n)
{
    const PhysicalWindow *w = &n->u.window;
    for (uint32_t i = 0; i < n->n_columns; i++) {
        ASSERT(w->output[i] < n->left->n_columns + w->n_calls);
    }
    for (uint32_t i = 0; i < w->n_calls; i++) {
        ASSERT(w->calls[i].first_arg + w->calls[i].n_args <= w->inputs.n);
    }
}

static void check_cte_scan(const Check *c, const Physical *n)
{
    ASSERT(n->u.cte.number < c->plan->n_ctes);
    const PhysicalCte *cte = &c->plan->ctes[n->u.cte.number];
    ASSERT(n->u.cte.inputs.n == cte->n_params);
    for (uint32_t i = 0; i < cte->n_params; i++) {
        check_param(c, cte->params[i], &n->u.cte.inputs.exprs[i]->type);
    }
    for (uint32_t i = 0; i < n->n_columns; i++) {
        ASSERT(n->u.cte.columns[i] < cte->root->n_columns && rep_same(&n->types[i], &cte->root->types[n->u.cte.columns[i]]));
    }
}

static void check_sides(const Physical *n)
{
    ASSERT(n->left->n_columns == n->n_columns && n->right->n_columns == n->n_columns);
    for (uint32_t i = 0; i < n->n_columns; i++) {
        ASSERT(rep_same(&n->types[i], &n->left->types[i]) && rep_same(&n->types[i], &n->right->types[i]));
    }
}

static void check_switch(const Physical *n)
{
    for (uint32_t k = 0; k < SWITCH_PLANS; k++) {
        const Physical *plan = physical_child(n, k);
        for (uint32_t i = 0; i < n->n_columns; i++) {
            const uint32_t from = n->u.plans->columns[k][i];
            ASSERT(from < plan->n_columns && rep_same(&n->types[i], &plan->types[from]));
        }
    }
}

static void check_node(Check *c, Physical *n)
{
    ASSERT(n->id == c->nodes++ && n->kind < PHYSICAL_KIND_COUNT); /* P3 */
    ASSERT(n->cost.rows >= 0 && n->cost.total >= 0);
    for (uint32_t i = 0; physical_child(n, i) != NULL; i++) {
        const Loop loop = {c->loops, &n->u.join};
        c->loops = n->kind == PHYSICAL_NESTED_LOOP && i == 1 ? &loop : loop.outer;
        check_node(c, physical_child(n, i));
        c->loops = loop.outer;
    }
    physical_each_exprs(n, check_exprs, c);
    check_needed_order(n);
    if (n->order.n > 0) {
        check_promised_order(n);
    }
    switch (n->kind) {
    case PHYSICAL_SEQ_SCAN:
    case PHYSICAL_INDEX_SCAN:
    case PHYSICAL_BITMAP_SCAN: check_scan(c, n); break;
    case PHYSICAL_SET_PROJECT: check_computed(n, &n->u.functions.output); break;
    case PHYSICAL_CTE_SCAN: check_cte_scan(c, n); break;
    case PHYSICAL_PAST_SCAN: check_condition(&n->u.past->filter); break;
    case PHYSICAL_FILTER:
        check_condition(&n->u.filter.condition);
        check_passes(n);
        break;
    case PHYSICAL_PROJECT: check_computed(n, &n->u.project); break;
    case PHYSICAL_NESTED_LOOP:
    case PHYSICAL_HASH_JOIN:
    case PHYSICAL_MERGE_JOIN: check_join(c, n); break;
    case PHYSICAL_AGGREGATE:
        ASSERT(n->n_columns == n->u.aggregate.n_keys + n->u.aggregate.n_calls + n->u.aggregate.n_groupings);
        break;
    case PHYSICAL_WINDOW: check_window(n); break;
    case PHYSICAL_DISTINCT:
    case PHYSICAL_SORT:
    case PHYSICAL_LOCK_ROWS: check_passes(n); break;
    case PHYSICAL_LIMIT: (n->u.limit.late != NULL ? check_late : check_passes)(n); break;
    case PHYSICAL_APPEND:
    case PHYSICAL_MERGE_APPEND:
    case PHYSICAL_SET_OPERATION:
    case PHYSICAL_RECURSIVE: check_sides(n); break;
    case PHYSICAL_SWITCH: check_switch(n); break;
    case PHYSICAL_MODIFY: check_modify(n); break;
    case PHYSICAL_MERGE_INTO: check_merge_into(n); break;
    default: break;
    }
}

void plan_check(const PhysicalPlan *p)
{
    Check c = {.plan = p};
    for (uint32_t i = 0; i < p->n_ctes; i++) {
        c.cte = &p->ctes[i];
        check_node(&c, c.cte->root);
    }
    c.cte = NULL;
    for (uint32_t i = 0; i < p->n_subplans; i++) {
        const PhysicalSubplan *s = c.subplan = &p->subplans[i];
        PhysicalExprs test = s->test, probe = s->probe;
        check_node(&c, s->root);
        c.in_test = true;
        check_exprs(&c, &test);
        check_exprs(&c, &probe);
        c.in_test = false;
        check_condition(&s->test);
        ASSERT(!s->hashed || (s->n_params == 0 && s->probe.n == s->root->n_columns));
    }
    c.subplan = NULL;
    check_node(&c, p->root);
    ASSERT(c.nodes == p->n_nodes);
    ASSERT(p->root->n_columns >= p->output.n);
}
