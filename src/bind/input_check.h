/*
 * bind/input_check.h: the domains of a value that was read from text, whose input function knows only base types.
 */
#ifndef RDB_BIND_INPUT_CHECK_H
#define RDB_BIND_INPUT_CHECK_H

#include "bind/bind.h"

/*
 * Binds an expression over the column `id`, in cx->arena, that fails unless the column's value satisfies all domains in
 * `type`: its own, or those of its elements and fields. It is bound for the role view->role.
 */
STATUS bind_input_check(Ctx *cx, CatView *view, const Registry *registry, const SessionFacts *facts,
                        const ValueType *type, ColumnId id, const Expr **out_check);

#endif
