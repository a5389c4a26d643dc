/*
 * exec/parallel/pipeline.c: see pipeline.h.
 *
 * A worker has no session, and what it did may be thrown away and done again. So it runs nothing volatile, no routine of a
 * user, and no function of a module above `types`, since those ask the session. Each worker runs the inner sides of nested
 * loops for itself, and the subqueries whose value the leader has not computed.
 */
#include "exec/parallel/pipeline.h"

#include "catalog/method/long_key.h"
#include "exec/repeat/keyed_scan.h"
#include "os/thread.h"
#include "plan/scan/member_scan.h"
#include "plan/scan/source_scan.h"
#include "plan/switch/plan_switch.h"

/* What each worker computes for itself may be this share of the pipeline's work. */
static const double REPEATED_SHARE_MAX = 0.25;
/* From this share on, subqueries of one value are worth a trial (gather.c). */
static const double CONSTANTS_SHARE_MIN = 0.03;

typedef struct Check {
    const Exec *exec;
    bool safe;
    bool names_outer_values;
    double repeated;  /* cost that is paid by each worker */
    double constants; /* cost of the subqueries that have one value */
} Check;

static void check_tree(Check *c, const Physical *node);
static void check_exprs(Check *c, const PhysicalExprs *exprs);

static bool needs_session(const Registry *registry, const FnCall *call)
{
    return (call->fn != NULL && ((call->fn->flags & FN_USER) != 0 || call->fn->parallel != 's')) ||
           (call->def != NULL && registry_kernel_is_added(registry, call->def));
}

static void check_subplan(Check *c, const PhysicalSubplan *subplan)
{
    c->safe &= !subplan->varies;
    *(subplan_is_constant(subplan) ? &c->constants : &c->repeated) +=
        subplan->n_params == 0 ? subplan->root->cost.total : 0;
    const double repeated = c->repeated; /* a reserve is hashed only by a worker that has spent as much without it */
    check_exprs(c, &subplan->test);
    c->repeated = repeated;
    check_exprs(c, &subplan->probe);
    check_tree(c, subplan->root);
}

static ExprVisit check_expr(void *arg, const Expr *e)
{
    Check *c = arg;
    switch ((ExprKind)e->kind) {
    case EXPR_CALL:
    case EXPR_DISTINCT:
    case EXPR_NULLIF:
    case EXPR_ANY_ALL:
    case EXPR_ARRAY:
    case EXPR_SUBSCRIPT:
    case EXPR_STORE: c->safe &= e->u.call == NULL || !needs_session(c->exec->env->registry, &e->u.call->call); break;
    case EXPR_PARAM: c->names_outer_values |= e->op == EXPR_PARAM_EXEC; break;
    case EXPR_SUBPLAN: check_subplan(c, &c->exec->plan->subplans[e->u.number]); break;
    default: break;
    }
    return c->safe ? EXPR_DESCEND : EXPR_STOP;
}

static void check_exprs(Check *c, const PhysicalExprs *exprs)
{
    for (uint32_t i = 0; i < exprs->n && c->safe; i++) {
        Error too_deep;
        err_clear(&too_deep);
        if ((exprs->exprs[i]->facts & EXPR_HAS_VOLATILE) != 0 ||
            expr_walk(exprs->exprs[i], check_expr, c, &too_deep) != ST_OK) {
            c->safe = false;
        }
    }
}

/* A scan computes long keys again (scan/index_ties.h). */
static void check_index(Check *c, const CatIndex *x)
{
    for (unsigned k = 0; x->computed != NULL && index_may_have_long_keys(x) && k <= x->n_keys; k++) {
        const Expr *e = k < x->n_keys ? x->computed->keys[k] : x->computed->predicate;
        check_exprs(c, &(PhysicalExprs){.exprs = &e, .n = e != NULL});
    }
}

/*
 * Clears c->safe unless a worker may run the scan. It may not if the rows' addresses are read, because those rows are
 * about to be changed or locked, or a cursor stands on them.
 */
static void check_scan(Check *c, const Physical *node)
{
    const PhysicalScan *scan = &node->u.scan;
    c->safe &= scan->cursor == NULL;
    for (uint32_t i = 0; i < node->n_columns; i++) {
        c->safe &= scan->attributes[i] != ATTRIBUTE_ROW;
    }
    check_exprs(c, &scan->recheck);
    check_exprs(c, &scan->filter);
    check_exprs(c, &scan->bounds);
    if (node->kind == PHYSICAL_INDEX_SCAN) {
        check_index(c, &scan->relation->indexes[scan->index]);
    }
}

/* Clears c->safe unless a worker may run a node of this kind and evaluate its expressions. */
static void check_node(Check *c, const Physical *n)
{
    switch (n->kind) {
    case PHYSICAL_RESULT: check_exprs(c, &n->u.result.computed); break;
    case PHYSICAL_SEQ_SCAN:
    case PHYSICAL_INDEX_SCAN: check_scan(c, n); break;
    case PHYSICAL_SOURCE_SCAN: check_exprs(c, &n->u.source->deferred); break;
    case PHYSICAL_MEMBER_SCAN:
        check_exprs(c, &n->u.members->values);
        for (uint32_t i = 0; i < n->u.members->n_scans && c->safe; i++) {
            check_tree(c, n->u.members->scans[i].node);
        }
        break;
    case PHYSICAL_FILTER:
        check_exprs(c, &n->u.filter.condition);
        check_exprs(c, &n->u.filter.lasting);
        break;
    case PHYSICAL_PROJECT: check_exprs(c, &n->u.project); break;
    case PHYSICAL_NESTED_LOOP:
    case PHYSICAL_HASH_JOIN:
    case PHYSICAL_MERGE_JOIN:
        c->safe &= !n->u.join.with_partner;
        check_exprs(c, &n->u.join.condition);
        check_exprs(c, &n->u.join.left_keys);
        check_exprs(c, &n->u.join.right_keys);
        break;
    case PHYSICAL_AGGREGATE:
        check_exprs(c, &n->u.aggregate.inputs);
        for (uint32_t i = 0; i < n->u.aggregate.n_calls; i++) {
            c->safe &= (n->u.aggregate.calls[i].call.fn->flags & FN_USER) == 0;
        }
        break;
    case PHYSICAL_DISTINCT: check_exprs(c, &n->u.distinct.keys); break;
    case PHYSICAL_SORT:
        check_exprs(c, &n->u.sort.keys);
        check_exprs(c, &n->u.sort.top);
        break;
    case PHYSICAL_LIMIT:
        check_exprs(c, &n->u.limit.count);
        check_exprs(c, &n->u.limit.offset);
        check_exprs(c, &n->u.limit.ties);
        break;
    case PHYSICAL_SWITCH:
        check_exprs(c, &n->u.plans->needed);
        check_tree(c, n->u.plans->fallback);
        break;
    case PHYSICAL_APPEND: break;
    default: c->safe = false; break;
    }
}

/* A serializable transaction records its reads on its own thread, and the leader can do that only for the source. */
static void check_tree(Check *c, const Physical *node)
{
    c->safe &= !c->exec->env->records_reads && os_stack_ok(OS_STACK_RESERVE);
    for (; node != NULL && c->safe; node = node->left) {
        check_node(c, node);
        if (node->right != NULL) {
            check_tree(c, node->right);
        }
    }
}

bool pipeline_node_is_safe(const Exec *e, const Physical *node)
{
    Check c = {.exec = e, .safe = true};
    check_node(&c, node);
    return c.safe;
}

bool pipeline_is_pure(const Exec *e, const Physical *root)
{
    Check c = {.exec = e, .safe = true};
    check_tree(&c, root);
    return c.safe;
}

bool pipeline_is_repeatable(const Exec *e, const Physical *root)
{
    Check c = {.exec = e, .safe = true};
    check_tree(&c, root);
    return c.safe && !c.names_outer_values;
}

static bool is_source(const Physical *node)
{
    if (node->kind != PHYSICAL_MEMBER_SCAN) {
        return node->kind == PHYSICAL_SEQ_SCAN || node->kind == PHYSICAL_SOURCE_SCAN;
    }
    const PhysicalMembers *members = node->u.members;
    bool by_pages = members->n_keys == 0 && !members->backward;
    for (uint32_t i = 0; i < members->n_scans && by_pages; i++) {
        by_pages = members->scans[i].node->kind == PHYSICAL_SEQ_SCAN;
    }
    return by_pages;
}

/* A nested loop without parameters would read its right side again for each morsel. */
static bool passes_rows_on(const Physical *node)
{
    switch (node->kind) {
    case PHYSICAL_FILTER: return !node->u.filter.once && node->u.filter.lasting.n == 0;
    case PHYSICAL_PROJECT: return !node->is_partner;
    case PHYSICAL_HASH_JOIN: return true;
    case PHYSICAL_NESTED_LOOP: return node->u.join.restarts;
    default: return false;
    }
}

double pipeline_work(const Physical *top)
{
    return top->cost.total - top->cost.startup;
}

static void check_pipeline(Check *c, const Physical *top)
{
    for (const Physical *node = top; c->safe && node != NULL; node = node->left) {
        check_node(c, node);
        if (node->kind == PHYSICAL_NESTED_LOOP) {
            check_tree(c, node->right);
        }
    }
}

bool pipeline_has_costly_constants(const Exec *e, const Physical *top)
{
    Check c = {.exec = e, .safe = e->plan->n_subplans > 0};
    check_pipeline(&c, top);
    return c.constants > (e->env->parallel.forced ? 0 : CONSTANTS_SHARE_MIN * pipeline_work(top));
}

bool pipeline_is_parallel(const Exec *e, const Physical *top)
{
    const ExecParallel *parallel = &e->env->parallel;
    if (!parallel->forced && pipeline_work(top) < 2 * parallel->worker_cost) {
        return false;
    }
    const Physical *source = top;
    while (passes_rows_on(source) && !keyed_scan_suits(e, source)) {
        source = source->left;
    }
    Check c = {.exec = e, .safe = is_source(source) && !keyed_scan_suits(e, source)};
    check_pipeline(&c, top);
    return c.safe && (parallel->forced || c.repeated <= REPEATED_SHARE_MAX * top->cost.total);
}
