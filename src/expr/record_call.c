/*
 * expr/record_call.c: see record_call.h.
 */
#include "expr/record_call.h"

#include "expr/expr_int.h"
#include "types/srf_record.h"

Status expr_record_call_as(const ExprBuilder *b, ExprKind kind, const Expr **io)
{
    const Expr *e = *io;
    ASSERT(kind == EXPR_SET || kind == EXPR_CALL);
    if (e->kind != (kind == EXPR_SET ? EXPR_CALL : EXPR_SET) || !fn_gives_one_record(e->u.call->call.fn)) {
        return ST_OK;
    }
    ExprCall call = *e->u.call;
    call.call.kernel = kind == EXPR_CALL ? srf_record_kernel : NULL;
    return expr_call_node(b, kind, e->op, &call, &e->type, e->args, e->nargs, e->location, io);
}
