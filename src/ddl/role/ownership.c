/*
 * ddl/role/ownership.c: whether the current role counts as an object's owner (catalog/rights/role_rights.h has the rules).
 */
#include "catalog/rights/role_rights.h"
#include "ddl/ddl_int.h"

Status ddl_owns(Ddl *d, Oid object, Oid owner, bool *out_owns)
{
    *out_owns = d->s->superuser || owner == d->s->role;
    return *out_owns ? ST_OK : catalog_acts_as_owner(d->cx, d->v, d->s->role, object, owner, out_owns);
}

Status ddl_must_own(Ddl *d, Oid object, Oid owner, const char *kind, const char *name)
{
    bool owns;
    TRY(ddl_owns(d, object, owner, &owns));
    return owns ? ST_OK : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "must be owner of %s %s", kind, name);
}

Status ddl_may_run_as_owner(Ddl *d, const CatRelation *rel)
{
    bool may;
    TRY(session_has_role(d->s, rel->owner, &may));
    TRY(may ? ST_OK : catalog_acts_for(d->cx, d->v, d->s->role, rel->owner, &may));
    if (may) {
        return ST_OK;
    }
    const Status st =
        ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "must be owner of %s %s", ddl_kind_name(rel->kind), rel->name);
    err_detail(d->cx->err, "Its query runs with the rights of its owner, which exceed those of an administrator.");
    err_hint(d->cx->err, "Give it another owner first.");
    return st;
}

Status ddl_grantor(Ddl *d, Oid object, Oid owner, const Acl *acl, AclMode want, Oid *out_grantor,
                   AclMode *out_grantable)
{
    bool is_member, owns;
    TRY(session_has_role(d->s, owner, &is_member));
    TRY(ddl_owns(d, object, owner, &owns));
    return acl_grantor(d->cx, d->v, owner, acl, owns && !is_member ? owner : d->s->role, want, out_grantor,
                       out_grantable);
}
