/*
 * expr/earlier_program.h: programs that give the results of earlier releases (types/earlier_results.h).
 */
#ifndef RDB_EXPR_EARLIER_PROGRAM_H
#define RDB_EXPR_EARLIER_PROGRAM_H

#include "expr/eval.h"
#include "types/earlier_results.h"

/* As expr_compile, for these results. The program is for expr_eval and expr_project. */
STATUS expr_compile_earlier(Ctx *cx, Arena *arena, const Expr *const *exprs, uint32_t n, const ExprLayout *layout,
                            Results results, const ExprProgram **out_program);
bool expr_program_is_earlier(const ExprProgram *program); /* takes NULL */

#endif
