/*
 * types/extensions/postgis/operands.h: the arguments that repeat at one call site, with their prepared forms.
 *
 * Key idea: a value is found by its length, its box and a few of its bytes, and confirmed by its serial
 * (types/call_site.h). All its bytes are compared only if the serial has changed. So the cost of a row does not depend on
 * the size of a repeated argument.
 *
 * A site keeps the last operand of each argument. It keeps more only after an evicted one has come back, which happens
 * when a join alternates between several values, and only while memory is plentiful.
 */
#ifndef RDB_TYPES_POSTGIS_OPERANDS_H
#define RDB_TYPES_POSTGIS_OPERANDS_H

#include "types/extensions/postgis/geometry.h"

typedef struct Operand {
    Str value;            /* a copy, in `arena` */
    Arena arena;          /* lives as long as the operand */
    SiteObject *prepared; /* NULL until the kernel sets it; its `free`, if any, runs before the arena is freed */
} Operand;

/*
 * Finds the operand for `value`, the stored geometry in argument 0 or 1 of a KERNEL_SITE kernel, which leaves its site
 * to this function. *out is NULL for a point, an empty value, and a value that has not yet repeated, unless
 * `keeps_at_once`. Otherwise it is valid until the next call for the same argument.
 */
STATUS operand_find(FnCtx *fx, unsigned arg, const StrView *value, bool keeps_at_once, Operand **out);

#endif
