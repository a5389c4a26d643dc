/*
 * exec/scan/scan_reads.h: what a scan's condition asks for, once its parameters have values.
 */
#ifndef RDB_EXEC_SCAN_READS_H
#define RDB_EXEC_SCAN_READS_H

#include "exec/scan/scan.h"

/* For expr_rewrite, with the ExprEnv as `arg`: a parameter becomes its value. */
STATUS scan_put_parameter(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out);
/* As expr_heap_predicates, for a condition on the columns of a scan with the present values of its parameters put in. */
STATUS scan_predicates_now(Op *op, const Expr *condition, Arena *arena, HeapPredicate **out_preds, uint32_t *out_n,
                           const Expr **out_rest);

#endif
