/*
 * catalog/objects/identity.h: the calls of nextval that fill identity columns.
 *
 * Such a call needs no privilege on the sequence: whoever may run the statement may have its numbers. The binder marks the
 * call by a type modifier on its argument. No SQL text can write that, since regclass takes none, and it travels with a
 * statement to other groups. A node of format 5 ignores it, and asks for the privilege.
 */
#ifndef RDB_CATALOG_OBJECTS_IDENTITY_H
#define RDB_CATALOG_OBJECTS_IDENTITY_H

#include "types/func.h"

enum { TYPMOD_OF_IDENTITY = INT32_MAX };

/* Returns whether this call of nextval fills an identity column. Returns false for NULL. */
static inline bool call_fills_identity(const FnCall *nextval)
{
    return nextval != NULL && nextval->args[0].typmod == TYPMOD_OF_IDENTITY;
}

#endif
