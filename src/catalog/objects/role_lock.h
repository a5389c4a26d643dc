/*
 * catalog/objects/role_lock.h: keeps a role from being dropped while a transaction makes something depend on it.
 */
#ifndef RDB_CATALOG_OBJECTS_ROLE_LOCK_H
#define RDB_CATALOG_OBJECTS_ROLE_LOCK_H

#include "catalog/catalog.h"

/*
 * Takes a shared lock on the role, so that it cannot be dropped before the transaction ends. Fails with 42704 if the
 * role no longer exists. DROP ROLE takes the lock exclusively, and then looks for what depends on the role.
 */
STATUS catalog_keep_role(Ctx *cx, CatView *v, Oid role);

#endif
