/*
 * plan/check.c: the invariants of plans.
 */
#include "plan/scan/member_scan.h"
#include "plan/scan/past_scan.h"
#include "plan/scan/tid_source.h"

typedef struct Check {
    const PhysicalPlan *plan;
    uint32_t nodes;
} Check;

/* P2: a program wherever there are expressions. */
static void check_exprs(const PhysicalExprs *e)
{
    ASSERT((e->n == 0) == (e->program == NULL));
    for (uint32_t i = 0; i < e->n; i++) {
        ASSERT(!(e->exprs[i]->facts & (EXPR_HAS_AGGREGATE | EXPR_HAS_WINDOW)));
    }
}

static void check_condition(const PhysicalExprs *e)
{
    check_exprs(e);
    ASSERT(e->n <= 1 && (e->n == 0 || e->exprs[0]->type.oid == OID_BOOL));
}

static void check_passes(const Physical *n)
{
    ASSERT(n->n_columns == n->left->n_columns);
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
    check_exprs(&s->scan.bounds);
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
    check_exprs(&s->bounds);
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
    check_exprs(&j->left_keys);
    check_exprs(&j->right_keys);
    for (uint32_t i = 0; i < n->n_columns; i++) {
        ASSERT(j->output[i] < all);
    }
    for (uint32_t i = 0; i < j->n_params; i++) {
        const PhysicalParam *p = &j->params[i];
        ASSERT(p->number < c->plan->n_exec_params && p->column < n->left->n_columns);
        ASSERT(rep_same(&c->plan->exec_params[p->number], &n->left->types[p->column]));
    }
    ASSERT(j->left_keys.n == j->right_keys.n && (n->kind == PHYSICAL_NESTED_LOOP) == (j->left_keys.n == 0));
    for (uint32_t i = 0; i < j->left_keys.n; i++) {
        ASSERT(rep_same(&j->left_keys.exprs[i]->type, &j->right_keys.exprs[i]->type));
    }
    ASSERT(n->kind != PHYSICAL_NESTED_LOOP || (j->kind != LOGICAL_RIGHT && j->kind != LOGICAL_FULL));
    for (uint32_t i = 0; j->band != NULL && i < 2; i++) {
        ASSERT(!j->restarts && rep_same(&j->band->ends.exprs[i]->type, &j->band->bounds.exprs[i]->type));
    }
    if (j->fallback != NULL) {
        ASSERT(j->fallback->left == n->left && j->fallback->u.join.kind == j->kind && !j->with_partner);
        check_join(c, j->fallback);
    }
}

static void check_new_row(const PhysicalModify *m)
{
    check_exprs(&m->values);
    check_exprs(&m->generated);
    check_exprs(&m->checks);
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
    check_exprs(&m->returning);
    ASSERT(n->n_columns == m->returning.n);
    ASSERT(!logical_changes_by_address(m->kind, m->relation) ||
           (m->row < n->left->n_columns && n->left->types[m->row].oid == OID_INT8));
}

static void check_merge_into(const Physical *n)
{
    const PhysicalMergeInto *m = &n->u.merge_into;
    ASSERT(!logical_changes_by_address(LOGICAL_MERGE, m->relation) ||
           (m->row < n->left->n_columns && m->attributes[m->row] == ATTRIBUTE_ROW));
    check_exprs(&m->on);
    for (const PhysicalWhen *w = m->whens; w < m->whens + m->n_whens; w++) {
        check_exprs(&w->condition);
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
    check_exprs(&w->inputs);
    check_exprs(&w->start);
    check_exprs(&w->end);
    for (uint32_t i = 0; i < n->n_columns; i++) {
        ASSERT(w->output[i] < n->left->n_columns + w->n_calls);
    }
    for (uint32_t i = 0; i < w->n_calls; i++) {
        ASSERT(w->calls[i].first_arg + w->calls[i].n_args <= w->inputs.n);
    }
}

static void check_sides(const Physical *n)
{
    ASSERT(n->left->n_columns == n->n_columns && n->right->n_columns == n->n_columns);
    for (uint32_t i = 0; i < n->n_columns; i++) {
        ASSERT(rep_same(&n->types[i], &n->left->types[i]) && rep_same(&n->types[i], &n->right->types[i]));
    }
}

static void check_node(Check *c, const Physical *n)
{
    ASSERT(n->id == c->nodes++ && n->kind < PHYSICAL_KIND_COUNT); /* P3 */
    ASSERT(n->cost.rows >= 0 && n->cost.total >= 0);
    for (uint32_t i = 0; n->kind == PHYSICAL_MEMBER_SCAN && i < n->u.members->n_scans; i++) {
        check_node(c, n->u.members->scans[i].node);
    }
    if (n->left != NULL) {
        check_node(c, n->left);
    }
    if (n->right != NULL) {
        check_node(c, n->right);
    }
    if (physical_fallback_scan(n) != NULL) {
        check_node(c, physical_fallback_scan(n));
    }
    switch (n->kind) {
    case PHYSICAL_RESULT: check_exprs(&n->u.result.computed); break;
    case PHYSICAL_SEQ_SCAN:
    case PHYSICAL_INDEX_SCAN:
    case PHYSICAL_BITMAP_SCAN: check_scan(c, n); break;
    case PHYSICAL_FUNCTION_SCAN:
    case PHYSICAL_SET_PROJECT:
        check_exprs(&n->u.functions.args);
        check_exprs(&n->u.functions.output);
        break;
    case PHYSICAL_CTE_SCAN:
        ASSERT(n->u.cte.number < c->plan->n_ctes);
        check_exprs(&n->u.cte.inputs);
        break;
    case PHYSICAL_PAST_SCAN:
        check_condition(&n->u.past->filter);
        check_exprs(&n->u.past->key);
        break;
    case PHYSICAL_FILTER:
        check_condition(&n->u.filter.condition);
        check_passes(n);
        break;
    case PHYSICAL_PROJECT:
        check_exprs(&n->u.project);
        ASSERT(n->n_columns == n->u.project.n);
        break;
    case PHYSICAL_NESTED_LOOP:
    case PHYSICAL_HASH_JOIN:
    case PHYSICAL_MERGE_JOIN: check_join(c, n); break;
    case PHYSICAL_AGGREGATE:
        check_exprs(&n->u.aggregate.inputs);
        ASSERT(n->n_columns == n->u.aggregate.n_keys + n->u.aggregate.n_calls + n->u.aggregate.n_groupings);
        break;
    case PHYSICAL_WINDOW: check_window(n); break;
    case PHYSICAL_DISTINCT:
        check_exprs(&n->u.distinct.keys);
        check_passes(n);
        break;
    case PHYSICAL_SORT:
        check_exprs(&n->u.sort.keys);
        check_exprs(&n->u.sort.top);
        check_passes(n);
        break;
    case PHYSICAL_LIMIT:
        check_exprs(&n->u.limit.count);
        check_exprs(&n->u.limit.offset);
        check_exprs(&n->u.limit.ties);
        check_passes(n);
        break;
    case PHYSICAL_APPEND:
    case PHYSICAL_MERGE_APPEND:
    case PHYSICAL_SET_OPERATION:
    case PHYSICAL_RECURSIVE: check_sides(n); break;
    case PHYSICAL_MODIFY: check_modify(n); break;
    case PHYSICAL_MERGE_INTO: check_merge_into(n); break;
    default: break;
    }
}

void plan_check(const PhysicalPlan *p)
{
    Check c = {.plan = p};
    for (uint32_t i = 0; i < p->n_ctes; i++) {
        check_node(&c, p->ctes[i].root);
    }
    for (uint32_t i = 0; i < p->n_subplans; i++) {
        const PhysicalSubplan *s = &p->subplans[i];
        check_node(&c, s->root);
        check_condition(&s->test);
        check_exprs(&s->probe);
        ASSERT(!s->hashed || (s->n_params == 0 && s->probe.n == s->root->n_columns));
    }
    check_node(&c, p->root);
    ASSERT(c.nodes == p->n_nodes);
    ASSERT(p->root->n_columns >= p->output.n);
}
