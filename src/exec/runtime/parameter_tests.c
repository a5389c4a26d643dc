/*
 * exec/runtime/parameter_tests.c: conditions on a statement's parameters as predicates for pages (see filter.h).
 *
 * A kept plan has such conditions in its filter, as their values are unknown to it. When a scan starts, the values are put in and the
 * conditions taken apart as the planner does with constants. The filter stays, for the rows that the pages leave undecided.
 *
 * Row-level policies compare with a stable call or an uncorrelated subquery. Those may fail or have effects, so only the
 * filter evaluates them, for the first rows. Their values then become predicates for the remaining pages.
 */
#include "exec/runtime/filter.h"

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/scan/scan_reads.h"
#include "exec/subplan.h"
#include "expr/computed.h"

enum {
    PAGES_MIN = 8, /* a smaller table is filtered in less time than this takes */
    ARENA_BYTES = 4096,
};

typedef struct Binding {
    Op *scan;
    ScanTests *tests;
    bool takes_constants; /* conditions without parameters too: the planner has not seen their values */
} Binding;

static Status append(Binding *b, const HeapPredicate *preds, uint32_t n)
{
    COUNT_PATH(runtime_parameter_tests);
    ScanTests *t = b->tests;
    const size_t bytes = ((size_t)t->n_fixed + n) * sizeof *preds;
    HeapPredicate *all = arena_alloc(&t->arena, bytes);
    if (all == NULL) {
        return ctx_nomem(b->scan->exec->cx, bytes);
    }
    if (t->n_fixed > 0) {
        memcpy(all, t->fixed, t->n_fixed * sizeof *preds);
    }
    memcpy(all + t->n_fixed, preds, n * sizeof *preds);
    t->fixed = all;
    t->n_fixed += n;
    return ST_OK;
}

static Status bind_conjunct(void *arg, const Expr *conjunct)
{
    const unsigned never = EXPR_HAS_EXEC_PARAM | EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK;
    Binding *b = arg;
    HeapPredicate *preds = NULL;
    uint32_t n = 0;
    const Expr *rest = conjunct;
    if ((b->takes_constants || (conjunct->facts & EXPR_HAS_PARAM) != 0) && (conjunct->facts & never) == 0) {
        TRY(scan_predicates_now(b->scan, conjunct, &b->tests->arena, &preds, &n, &rest));
    }
    const bool fits = b->tests->n_fixed - b->scan->node->u.scan.n_page + n <= PARAMETER_TESTS_MAX;
    b->tests->decide_filter &= fits && rest == NULL;
    return fits && n > 0 ? append(b, preds, n) : ST_OK;
}

Status scan_tests_start(Op *scan, uint32_t n_pages, ScanTests *t)
{
    const PhysicalScan *plan = &scan->node->u.scan;
    const Expr *filter = plan->filter.n > 0 ? plan->filter.exprs[0] : NULL;
    t->fixed = plan->page;
    t->n_fixed = plan->n_page;
    t->n_computed = 0;
    const bool pays = filter != NULL && n_pages >= op_threshold(scan, PAGES_MIN) && !scan->skips_filter;
    t->decide_filter = pays && (filter->facts & EXPR_HAS_PARAM) != 0;
    t->awaits_values = pays && (filter->facts & (EXPR_HAS_STABLE | EXPR_HAS_SUBLINK)) != 0 &&
                       (filter->facts & EXPR_HAS_VOLATILE) == 0 && !plan->filter.in_turn;
    if (!t->decide_filter && !t->awaits_values) {
        return ST_OK;
    }
    if (t->arena.budget == NULL) {
        arena_init(&t->arena, &scan->exec->budget, ARENA_BYTES);
    }
    arena_reset(&t->arena);
    return expr_conjuncts(filter, bind_conjunct, &(Binding){scan, t, false}, scan->exec->cx->err);
}

Status scan_tests_add_computed(Op *scan, const OpExprs *filter, ScanTests *t)
{
    Exec *e = scan->exec;
    if (t->n_computed > 0 && t->settings_serial != e->expr.settings_serial) {
        t->n_fixed -= t->n_computed;
        t->n_computed = 0;
    }
    if (!t->awaits_values || t->decide_filter || scan->skips_filter) {
        return ST_OK;
    }
    t->awaits_values = false;
    const ExprBuilder b = {e->cx, &t->arena, e->env->registry};
    const Expr *planned = scan->node->u.scan.filter.exprs[0], *known = NULL;
    const uint32_t n_before = t->n_fixed;
    TRY(expr_put_computed(&b, filter->state, planned, &known));
    TRY(expr_rewrite(&b, known, subplan_put_answer, e, &known));
    const bool is_list = known->kind == EXPR_AND && planned->kind == EXPR_AND && known->nargs == planned->nargs;
    for (uint32_t i = 0; i < (is_list ? known->nargs : 1U); i++) {
        if (is_list ? known->args[i] != planned->args[i] : known != planned) {
            TRY(bind_conjunct(&(Binding){scan, t, true}, is_list ? known->args[i] : known));
        }
    }
    t->n_computed = t->n_fixed - n_before;
    t->settings_serial = e->expr.settings_serial;
    return ST_OK;
}
