/*
 * plan/build_source.c: where rows come from that are no tables: VALUES, functions, WITH queries, COPY.
 */
#include "expr/fold.h"
#include "plan/build.h"
#include "types/user_fn.h"

Status build_values(Planner *p, const Rel *r, Physical **out)
{
    const Logical *l = r->l;
    uint32_t width = l->columns.n;
    size_t n = (size_t)l->u.values.n_rows * width;
    const Expr **cells = ARENA_ARRAY(p->b.arena, const Expr *, n);
    Exprs computed = {0};
    if (cells == NULL) {
        return plan_nomem(p);
    }
    for (size_t i = 0; i < n; i++) {
        TRY(place_expr(p, l->u.values.rows[i], &cells[i]));
        TRY(expr_rep(&p->b, cells[i], &l->columns.v[i % width].type, &cells[i]));
        if (cells[i]->nargs > 0) {
            TRY(expr_fold(&p->b, NULL, cells[i], &cells[i]));
        }
        if (!expr_is_const(cells[i])) {
            TRY(PUSH(p, &computed, cells[i]));
        }
    }
    TRY(build_node(p, PHYSICAL_RESULT, NULL, NULL, out));
    (*out)->u.result.cells = cells;
    (*out)->u.result.n_rows = l->u.values.n_rows;
    (*out)->u.result.computed = (PhysicalExprs){.exprs = computed.v, .n = computed.n};
    return build_delivers(p, *out, &l->columns, NULL);
}

/* A call's arguments are appended to `args`. */
Status build_function(Planner *p, const Expr *call, uint32_t n_columns, Exprs *args, PhysicalFunction *out)
{
    *out = (PhysicalFunction){.call = call, .first_arg = args->n, .n_columns = n_columns};
    if (call->kind != EXPR_SET) {
        out->n_args = 1;
        return PUSH(p, args, call);
    }
    out->fn = call->u.call->call;
    out->def = srf_of(p->b.registry, out->fn.fn);
    if (out->def == NULL) {
        return err_set(p->cx->err, ST_FEATURE_NOT_SUPPORTED, "function %s is not supported", out->fn.fn->name);
    }
    out->n_args = call->nargs;
    for (uint32_t i = 0; i < call->nargs; i++) {
        TRY(PUSH(p, args, call->args[i]));
    }
    return ST_OK;
}

bool build_calls_matter(const PhysicalFunctions *functions)
{
    bool matter = false;
    for (uint32_t i = 0; i < functions->n; i++) {
        const Expr *call = functions->v[i].call;
        const FnRow *fn = call->kind == EXPR_SET || call->kind == EXPR_CALL ? call->u.call->call.fn : NULL;
        const bool is_routine = fn != NULL && user_fn(fn) != NULL && user_fn_has_body(user_fn(fn));
        const bool reads_database = (expr_properties(call) & (FN_READS_CATALOG | FN_READS_STORAGE)) != 0;
        matter |= is_routine || reads_database || (call->facts & EXPR_HAS_VOLATILE) != 0;
    }
    return matter;
}

/*
 * Should the scan keep its rows? As in PostgreSQL, a function in FROM whose arguments name no outer column runs once, however
 * often the subquery around it runs.
 */
static bool runs_once(const Planner *p, const LogicalFunctions *written, const PhysicalFunctions *scan)
{
    bool once = p->outer != NULL && !written->of_select_list && build_calls_matter(scan);
    for (uint32_t i = 0; i < scan->args.n; i++) {
        once &= (scan->args.exprs[i]->facts & EXPR_HAS_EXEC_PARAM) == 0;
    }
    return once;
}

Status build_functions(Planner *p, const Rel *r, Physical **out)
{
    const LogicalFunctions *f = &r->l->u.functions;
    PhysicalFunction *v = ARENA_ARRAY(p->b.arena, PhysicalFunction, f->calls.n);
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, r->l->columns.n);
    Exprs args = {0};
    if (v == NULL || types == NULL) {
        return plan_nomem(p);
    }
    uint32_t column = 0;
    for (uint32_t i = 0; i < f->calls.n; i++) {
        const Expr *call;
        TRY(place_expr(p, f->calls.v[i], &call));
        TRY(build_function(p, call, f->widths != NULL ? f->widths[i] : 1, &args, &v[i]));
        for (uint32_t k = 0; k < v[i].n_columns; k++, column++) {
            /* A set-returning function makes numbers in their variable form, a scalar one as its expression says. */
            types[column] = v[i].def != NULL ? value_type_of(r->l->columns.v[column].type.oid) : call->type;
        }
    }
    if (f->ordinality) {
        types[column++] = value_type_of(OID_INT8);
    }
    ASSERT(column == r->l->columns.n);
    TRY(build_node(p, PHYSICAL_FUNCTION_SCAN, NULL, NULL, out));
    (*out)->u.functions = (PhysicalFunctions){.v = v,
                                              .n = f->calls.n,
                                              .args = {.exprs = args.v, .n = args.n},
                                              .ordinality = f->ordinality,
                                              .alias = f->alias};
    (*out)->u.functions.runs_once = runs_once(p, f, &(*out)->u.functions);
    return build_delivers(p, *out, &r->l->columns, types);
}

static Status cte_inputs(Planner *p, const PlanCte *cte, Physical *io)
{
    const uint32_t n = cte->n_outer;
    const Expr **inputs = ARENA_ARRAY(p->b.arena, const Expr *, n);
    if (inputs == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(place_expr(p, cte->outer[i].expr, &inputs[i]));
        TRY(expr_rep(&p->b, inputs[i], &p->params.v[cte->outer[i].number], &inputs[i]));
    }
    io->u.cte.inputs = (PhysicalExprs){.exprs = inputs, .n = n};
    return ST_OK;
}

Status build_cte_scan(Planner *p, const Rel *r, Physical **out)
{
    const Logical *l = r->l;
    const PlanCte *cte = &p->cte_names.v[l->u.cte_scan.number];
    uint32_t *columns = ARENA_ARRAY(p->b.arena, uint32_t, l->columns.n);
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, l->columns.n);
    if (columns == NULL || types == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < l->columns.n; i++) {
        /* Nearly always in order, so the search begins there. */
        columns[i] = i < cte->columns.n && cte->columns.v[i].id == l->u.cte_scan.attributes[i] ? i : 0;
        while (columns[i] < cte->columns.n && cte->columns.v[columns[i]].id != l->u.cte_scan.attributes[i]) {
            columns[i]++;
        }
        ASSERT(columns[i] < cte->columns.n);
        types[i] = cte->types[columns[i]];
    }
    TRY(build_node(p, cte->round != NULL ? PHYSICAL_WORK_SCAN : PHYSICAL_CTE_SCAN, NULL, NULL, out));
    (*out)->u.cte.number = cte->number;
    (*out)->u.cte.columns = columns;
    (*out)->cost.rows = cte->rows;
    if (cte->round != NULL) {
        const Expr *param;
        TRY(place_outer(p, p->outer, cte->round, &param));
    } else if (cte->n_outer > 0) {
        TRY(cte_inputs(p, cte, *out));
    }
    return build_delivers(p, *out, &l->columns, types);
}

Status build_input(Planner *p, const Rel *r, Physical **out)
{
    TRY(build_node(p, PHYSICAL_INPUT, NULL, NULL, out));
    const double rows = (double)r->l->u.input_rows;
    (*out)->u.transition_table = r->l->u.transition_table;
    (*out)->cost = (PhysicalCost){.total = rows * p->settings->cpu_tuple_cost, .rows = rows};
    return build_delivers(p, *out, &r->l->columns, NULL);
}
