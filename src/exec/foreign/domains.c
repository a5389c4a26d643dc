/*
 * exec/foreign/domains.c: checks the values that a wrapper has read against the domains of their columns.
 *
 * The checks are bound for each execution, so they cost nothing for the columns that a statement does not read.
 */
#include "base/try.h"
#include "bind/input_check.h"
#include "exec/foreign/foreign.h"

static Status bind_checks(Exec *e, const ExprLayout *layout, const bool *is_read, const Expr **checks, uint32_t *out_n)
{
    for (uint32_t i = 0; i < layout->n; i++) {
        if (is_read[i] && layout->types[i].domain != 0) {
            TRY(bind_input_check(e->cx, e->env->view, e->env->registry, e->env->facts, &layout->types[i],
                                 layout->ids[i], &checks[(*out_n)++]));
        }
    }
    return ST_OK;
}

Status foreign_domains_open(Op *op, const ValueType *types, const bool *is_read, uint32_t n, OpExprs *out_checks)
{
    Ctx *cx = op->exec->cx;
    Arena *arena = op_arena(op), *outer = cx->arena;
    ColumnId *ids = ARENA_ARRAY(arena, ColumnId, n + 1);
    const Expr **checks = ARENA_ARRAY(arena, const Expr *, n + 1);
    PhysicalExprs *all = ARENA_NEW(arena, PhysicalExprs);
    if (ids == NULL || checks == NULL || all == NULL) {
        return ctx_nomem(cx, n * sizeof *checks);
    }
    for (uint32_t i = 0; i < n; i++) {
        ids[i] = i + 1;
    }
    const ExprLayout layout = {ids, types, n};
    *all = (PhysicalExprs){.exprs = checks};
    cx->arena = arena;
    const Status st = bind_checks(op->exec, &layout, is_read, checks, &all->n);
    cx->arena = outer;
    TRY(st);
    if (all->n > 0) {
        TRY(expr_compile(cx, arena, checks, all->n, &layout, &all->program));
    }
    return op_exprs_open(op, all, op->capacity, out_checks);
}
