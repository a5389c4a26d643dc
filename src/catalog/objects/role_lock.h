/*
 * catalog/objects/role_lock.h: keeps a role from being dropped while a transaction makes something depend on it.
 */
#ifndef RDB_CATALOG_OBJECTS_ROLE_LOCK_H
#define RDB_CATALOG_OBJECTS_ROLE_LOCK_H

#include "catalog/catalog.h"

/* Fails with 42704 if the role is gone. DROP ROLE takes the lock alone, then looks for what depends on the role. */
STATUS catalog_keep_role(Ctx *cx, CatView *v, Oid role);

#endif
