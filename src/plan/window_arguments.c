/*
 * plan/window_arguments.c: see window_arguments.h.
 */
#include "plan/window_arguments.h"

#include "plan/build.h"

/* Is it a call of lag, first_value or their like whose value or default is volatile or has a correlated subquery? */
static bool must_defer(const Expr *call)
{
    if (build_window_function(call->u.aggregate->fn) < WINDOW_LAG) {
        return false;
    }
    const bool has_plain_offset = call->nargs < 2 || build_is_movable(call->args[1]); /* Each fetch repeats it. */
    const bool has_plain_default = call->nargs < 3 || build_is_movable(call->args[2]);
    return has_plain_offset && !(build_is_movable(call->args[0]) && has_plain_default);
}

Status window_arguments_defer(Planner *p, const Logical *window, WindowArguments *out)
{
    ASSERT(window->kind == LOGICAL_WINDOW);
    const LogicalExprs *written = &window->u.window.calls;
    const LogicalColumn *columns = window->columns.v + window->left->columns.n;
    WindowArguments a = {0};
    for (uint32_t i = 0; i < written->n; i++) {
        const Expr *call, *value;
        TRY(place_aliases(p, written->v[i], &call));
        if (!must_defer(call)) {
            TRY(PUSH(p, &a.calls.columns, columns[i]));
            TRY(PUSH(p, &a.calls.exprs, written->v[i]));
            continue;
        }
        TRY(place_expr(p, call, &call)); /* A subquery's outer columns are now its arguments, and can be replaced. */
        TRY(rel_split_window_call(p, call, &a.calls, &value));
        TRY(PUSH(p, &a.deferred.columns, columns[i]));
        TRY(PUSH(p, &a.deferred.exprs, value));
    }
    *out = a;
    return ST_OK;
}

Status window_arguments_compute(Planner *p, const WindowArguments *a, Physical **io)
{
    ASSERT((*io)->kind == PHYSICAL_WINDOW);
    if (a->deferred.exprs.n == 0) {
        return ST_OK;
    }
    ComputedColumns all = {0};
    TRY(build_possible_columns(p, *io, &all.exprs));
    for (uint32_t i = 0; i < all.exprs.n; i++) {
        const LogicalColumn passed = {.id = all.exprs.v[i]->u.column, .type = all.exprs.v[i]->type};
        TRY(PUSH(p, &all.columns, passed));
    }
    for (uint32_t i = 0; i < a->deferred.exprs.n; i++) {
        const Expr *value;
        TRY(place_expr(p, a->deferred.exprs.v[i], &value));
        TRY(PUSH(p, &all.columns, a->deferred.columns.v[i]));
        TRY(PUSH(p, &all.exprs, value));
    }
    cost_node(p, *io);
    TRY(build_node(p, PHYSICAL_PROJECT, *io, NULL, io));
    (*io)->u.project = (PhysicalExprs){.exprs = all.exprs.v, .n = all.exprs.n};
    return build_delivers_exprs(p, *io, &(LogicalColumns){all.columns.v, all.columns.n}, &(*io)->u.project);
}
