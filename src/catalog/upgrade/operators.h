/*
 * catalog/upgrade/operators.h: the users' operators that stored text may mean without naming them.
 *
 * Format 4 stored CASE x WHEN, IN (SELECT ...) and USING without their operator, and found a user's = or <> on an extension's
 * type again by its name. The operators from that time are still found so. A later one must not be, or it would take over the
 * definitions of other roles. It is marked by a row of pg_depend that refers to the table pg_operator.
 */
#ifndef RDB_CATALOG_UPGRADE_OPERATORS_H
#define RDB_CATALOG_UPGRADE_OPERATORS_H

#include "catalog/objects/routine.h"

/*
 * Marks a new operator, where that is needed, so that stored text does not find it by name. Call it for each new row of
 * pg_operator, and for a shell operator that gets its function.
 */
STATUS operator_note_new(Ctx *cx, CatView *v, const HeapValue *row);
/*
 * Sets *out_may to whether stored text may mean the operator without naming it: it is = or <> on an extension's type,
 * and operator_note_new has not marked it.
 */
STATUS operator_may_be_unnamed(Ctx *cx, CatView *v, const OperRow *oper, bool *out_may);

#endif
