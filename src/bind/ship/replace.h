/* bind/ship/replace.h: serializing a statement with some of its parts replaced. */
#ifndef RDB_BIND_SHIP_REPLACE_H
#define RDB_BIND_SHIP_REPLACE_H

#include "bind/ship/ship.h"

typedef struct ShipReplacements {
    const Expr *const *params; /* for each $n, an expression of its type without parameters; NULL = it stays */
    /* The condition of a filter above the LOGICAL_INPUT of that name; NULL = none. */
    const Expr *(*input_condition)(const void *arg, const char *name);
    const void *arg;
} ShipReplacements;

/*
 * Serializes a statement as ship_put_statement does, with the given replacements for parameters and input conditions.
 */
STATUS ship_put_replacing(Ctx *cx, const LogicalStatement *l, const ShipReplacements *replacements, StrBuf *out);

#endif
