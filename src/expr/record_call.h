/*
 * expr/record_call.h: the two forms of a call of a built-in function that returns one record (types/srf_record.h).
 *
 * expr_function makes an EXPR_SET of it, which gives FROM a column for each field. As an EXPR_CALL it is one value.
 */
#ifndef RDB_EXPR_RECORD_CALL_H
#define RDB_EXPR_RECORD_CALL_H

#include "expr/expr.h"

/* If *io is such a call, replaces it by its form `kind`: EXPR_SET or EXPR_CALL. Any other expression stays. */
STATUS expr_record_call_as(const ExprBuilder *b, ExprKind kind, const Expr **io);

#endif
