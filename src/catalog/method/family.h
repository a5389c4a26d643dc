/*
 * catalog/method/family.h: the members of operator classes that users have made. In classes.c.
 */
#ifndef RDB_CATALOG_METHOD_FAMILY_H
#define RDB_CATALOG_METHOD_FAMILY_H

#include "catalog/method/method.h"
#include "types/extensions/extension.h"

enum { BTREE_STRATEGIES = 5, HASH_EXTENDED_FUNCTION = 2 };

static inline bool opclass_is_of_user(Oid oid)
{
    return oid >= OID_FIRST_NORMAL && oid < OID_EXTENSION_FIRST;
}

/* What the class's family has under this number for the class's type; 0 = nothing. */
STATUS catalog_opclass_operator(Ctx *cx, CatView *v, Oid opclass, int16_t strategy, Oid *out_operator);
STATUS catalog_opclass_function(Ctx *cx, CatView *v, Oid opclass, int16_t number, Oid *out_function);

#endif
