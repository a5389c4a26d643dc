/*
 * catalog/method/family.h: looks up the members of user-defined operator classes. The code is in classes.c.
 */
#ifndef RDB_CATALOG_METHOD_FAMILY_H
#define RDB_CATALOG_METHOD_FAMILY_H

#include "catalog/method/method.h"
#include "types/extensions/extension.h"

enum { BTREE_STRATEGIES = 5, HASH_EXTENDED_FUNCTION = 2 };

/* Returns whether the OID is that of a user-defined operator class, rather than a built-in one or an extension's. */
static inline bool opclass_is_of_user(Oid oid)
{
    return oid >= OID_FIRST_NORMAL && oid < OID_EXTENSION_FIRST;
}

/* Finds the operator that the class's family has for this strategy and the class's type. The result is 0 if none. */
STATUS catalog_opclass_operator(Ctx *cx, CatView *v, Oid opclass, int16_t strategy, Oid *out_operator);
/*
 * Finds the support function of this number that the class's family has for the class's type. The result is 0 if none.
 */
STATUS catalog_opclass_function(Ctx *cx, CatView *v, Oid opclass, int16_t number, Oid *out_function);

#endif
