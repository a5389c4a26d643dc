/*
 * exec/scan/scan_reads.h: what a scan's condition asks for, once its parameters have values.
 */
#ifndef RDB_EXEC_SCAN_READS_H
#define RDB_EXEC_SCAN_READS_H

#include "exec/scan/scan.h"

/*
 * Replaces a parameter, external or exec, by a constant with its present value, and leaves other nodes alone. It is a
 * callback for expr_rewrite, with the ExprEnv as `arg`.
 */
STATUS scan_put_parameter(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out);
/*
 * Converts a condition on the scan's columns into page predicates as expr_heap_predicates does, after putting in the
 * present values of its parameters. *out_rest is the part that could not be converted.
 */
STATUS scan_predicates_now(Op *op, const Expr *condition, Arena *arena, HeapPredicate **out_preds, uint32_t *out_n,
                           const Expr **out_rest);

#endif
