/*
 * ddl/role/grant_parameter.c: see grant_parameter.h.
 *
 * A parameter has a row in pg_parameter_acl while anybody but the first superuser, who counts as its owner, has a privilege on it.
 */
#include "ddl/role/grant_parameter.h"

#include "catalog/rights/parameter.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/upgrade/features.h"
#include "settings/value.h"

static Str name_in(const AstNode *node)
{
    return node->tag == AST_STRING ? ((const AstString *)node)->text : AST_CAST(node, Name, NAME)->names.items[0];
}

/* One lock for all of them and for all databases, since a parameter without a row has no OID. */
static Status lock_parameters(Ddl *d)
{
    const LockTag tag = lock_tag_object(0, cat_table_defs[CAT_pg_parameter_acl].oid, 0);
    return lock_acquire(d->cx, txn_lock_owner(d->v->txn), &tag, LOCK_EXCLUSIVE, LOCK_WAIT, -1);
}

static Status store(Ddl *d, Str name, const CatRow *row, const Acl *acl)
{
    const AclItem *first = acl->items;
    HeapValue values[] = {cat_oid(0), cat_str(name), cat_oid(0)};
    Oid oid = 0;
    if (acl->n == 1 && first->grantee == OID_ADMIN && first->granted == acl_default_owner('p')) {
        return row->values != NULL ? cat_delete(d->cx, d->v, CAT_pg_parameter_acl, row) : ST_OK;
    }
    TRY(acl_write(d->cx, acl, &values[pg_parameter_acl_paracl]));
    if (row->values != NULL) {
        const CatSet set = {pg_parameter_acl_paracl, values[pg_parameter_acl_paracl]};
        return cat_set(d->cx, d->v, CAT_pg_parameter_acl, row, &set, 1);
    }
    TRY(catalog_draw_oid(d->cx, d->v, &oid));
    values[pg_parameter_acl_oid] = cat_oid(oid);
    return cat_insert(d->cx, d->v, CAT_pg_parameter_acl, values);
}

static Status grant_on(Ddl *d, const GrantTerms *terms, Str name)
{
    const AclMode wanted = terms->all ? acl_default_owner('p') : terms->modes;
    const HeapValue key = cat_str(name), none = {.state = HEAP_NULL};
    AclMode modes = 0;
    Oid grantor = 0;
    CatRow row;
    Acl acl;
    TRY(cat_find_one(d->cx, d->v, pg_parameter_acl_parname_index, &key, 1, &row));
    if (row.values == NULL && !terms->q->is_grant) {
        return ST_OK;
    }
    if (setting_find(name) == SETTING_code_privileges) { /* an administrator could take the grantee over */
        session_notice(d->s, "WARNING", ST_PRIVILEGE_NOT_GRANTED, "Only a superuser can change this parameter.",
                       "no privileges were granted for \"%s\"", name.p);
        return ST_OK;
    }
    if (setting_find(name) == SETTING_COUNT && strchr(name.p, '.') == NULL) {
        return ddl_fail(d, -1, ST_INVALID_NAME, "invalid parameter name \"%s\"", name.p);
    }
    TRY(acl_read(d->cx, d->v, 'p', OID_ADMIN, row.values != NULL ? &row.values[pg_parameter_acl_paracl] : &none, &acl));
    TRY(acl_grantor(d->cx, d->v, OID_ADMIN, &acl, d->s->role, wanted, &grantor, &modes));
    if (modes == 0 || (modes != wanted && !terms->all)) {
        return ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied for parameter %s", name.p);
    }
    TRY(grant_change_acl(d, terms, modes, OID_ADMIN, grantor, &acl));
    return store(d, name, &row, &acl);
}

Status grant_on_parameters(Ddl *d, const AstGrantStmt *q)
{
    GrantTerms terms;
    TRY(grant_read_terms(d, q, acl_default_owner('p'), &terms));
    TRY(lock_parameters(d));
    for (uint32_t i = 0; i < q->objects.count; i++) {
        Str name;
        TRY(parameter_acl_name(d->cx, name_in(q->objects.items[i]), &name));
        TRY(feature_require(d->v->catalog, FEATURE_PARAMETER_RIGHTS, name.p, d->cx->err));
        TRY(grant_on(d, &terms, name));
    }
    return ST_OK;
}

Status parameter_forget_role(Ddl *d, Oid oid, Oid role, Oid heir)
{
    const HeapValue key = cat_oid(oid);
    bool is_named = false, changed = false;
    CatRow row;
    Acl acl;
    TRY(lock_parameters(d));
    TRY(cat_find_one(d->cx, d->v, pg_parameter_acl_oid_index, &key, 1, &row));
    if (row.values != NULL) {
        TRY(acl_mentions(d->cx, d->v, &row.values[pg_parameter_acl_paracl], role, &is_named));
    }
    if (!is_named) { /* Another transaction has revoked it meanwhile. */
        return ST_OK;
    }
    TRY(acl_read(d->cx, d->v, 'p', OID_ADMIN, &row.values[pg_parameter_acl_paracl], &acl));
    const GrantStrip strip = {role, heir, OID_ADMIN, cat_get_str(&row.values[pg_parameter_acl_parname]),
                              d->s->superuser};
    TRY(grant_strip_acl(d, &strip, &acl, &changed));
    return changed ? store(d, strip.name, &row, &acl) : ST_OK;
}
