/*
 * logical/dropped_access.c: see dropped_access.h.
 */
#include "logical/dropped_access.h"

#include "catalog/rights/policy.h"
#include "catalog/rights/role_rights.h"
#include "session/core.h"

/* catalog_rights looks up a long ACL in the catalog, so it is asked only for what needs no grant. */
static Status has_privilege(Session *s, char kind, Oid oid, const FeedGrants *grants, AclMode wanted, bool *out_has)
{
    const HeapValue no_acl = heap_null();
    const CatSecured object = {.kind = kind, .oid = oid, .owner = grants->owner, .acl = &no_acl};
    AclMode granted = 0, implied = 0;
    TRY(catalog_acl(&s->cx, &s->view, kind, grants->owner, &grants->acl, s->role, wanted, &granted, NULL));
    if (granted != wanted) {
        TRY(catalog_rights(&s->cx, &s->view, &object, s->role, wanted, &implied, NULL));
    }
    *out_has = (granted | implied) == wanted;
    return ST_OK;
}

static Status refuse(Session *s, const char *table, const char *detail, const char *remedy)
{
    (void)err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "permission denied for the changes of dropped table \"%s\"",
                  table);
    err_detail(&s->error, "%s", detail);
    err_hint(&s->error, "Give the role %s, or skip the transaction with pg_replication_slot_advance.", remedy);
    return ST_INSUFFICIENT_PRIVILEGE;
}

static Status check_recorded(Session *s, Oid table, const FeedDropped *d)
{
    const CatRelation last = {.oid = table,
                              .owner = d->on_table.owner,
                              .row_security = d->row_security,
                              .force_row_security = d->force_row_security};
    bool may_select = false, may_use_schema = true, is_secured = false;
    TRY(has_privilege(s, 'r', table, &d->on_table, ACL_SELECT, &may_select));
    if (d->schema != 0) {
        TRY(has_privilege(s, 'n', d->schema, &d->on_schema, ACL_USAGE, &may_use_schema));
    }
    if (!may_select || !may_use_schema) {
        return refuse(s, d->name, "No recorded privilege lets the role read the table.",
                      "membership in pg_read_all_data");
    }
    TRY(catalog_row_security(&s->cx, &s->view, &last, s->role, &is_secured));
    return is_secured ? refuse(s, d->name, "The table had row-level security, and its policies are gone.", "BYPASSRLS")
                      : ST_OK;
}

Status dropped_access_check(Session *s, Oid table, const FeedDropped *dropped, const FeedTable *changed)
{
    /* A description without an owner does not tell about row-level security either. */
    const FeedDropped assumed = {.name = changed->name,
                                 .on_table = {changed->owner != 0 ? changed->owner : OID_ADMIN, heap_null()},
                                 .row_security = changed->has_row_security || changed->owner == 0,
                                 .force_row_security = true};
    return check_recorded(s, table, dropped != NULL ? dropped : &assumed);
}
