/*
 * catalog/objects/role_lock.c: see role_lock.h.
 */
#include "catalog/objects/role_lock.h"

#include "base/try.h"
#include "catalog/catalog_int.h"

Status catalog_keep_role(Ctx *cx, CatView *v, Oid role)
{
    const LockTag tag = lock_tag_object(0, cat_table_defs[CAT_pg_authid].oid, role);
    CatObject o;
    if (role < OID_FIRST_NORMAL) { /* cannot be dropped */
        return ST_OK;
    }
    TRY(lock_acquire(cx, txn_lock_owner(v->txn), &tag, LOCK_ACCESS_SHARE, LOCK_WAIT, -1));
    TRY(catalog_object(cx, v, CAT_ROLE, role, &o));
    return o.oid != 0 ? ST_OK : err_set(cx->err, ST_UNDEFINED_OBJECT, "role %u was concurrently dropped", role);
}
