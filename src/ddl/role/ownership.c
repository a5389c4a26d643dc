/*
 * ddl/role/ownership.c: whether the current role counts as an object's owner (catalog/rights/role_rights.h has the rules).
 */
#include "catalog/objects/routine.h"
#include "catalog/rights/authorship.h"
#include "catalog/rights/loan.h"
#include "catalog/rights/role_rights.h"
#include "ddl/role/handover.h"
#include "ddl/routine/routine_ddl.h"
#include "session/access/code_privileges.h"
#include "session/access/safe_path.h"

Status ddl_owns(Ddl *d, Oid object, Oid owner, bool *out_owns)
{
    *out_owns = d->s->superuser || owner == d->s->role;
    TRY(*out_owns || !d->maintains ? ST_OK : catalog_may_maintain(d->cx, d->v, d->s->role, object, out_owns));
    return *out_owns ? ST_OK : catalog_acts_as_owner(d->cx, d->v, d->s->role, object, owner, out_owns);
}

Status ddl_must_own(Ddl *d, Oid object, Oid owner, const char *kind, const char *name)
{
    bool owns;
    TRY(ddl_owns(d, object, owner, &owns));
    TRY(owns ? ST_OK : handover_claim(d, object, &owns));
    TRY(owns ? catalog_check_loans(d->cx, d->v, object, d->s->role) : ST_OK);
    return owns ? ST_OK : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "must be owner of %s %s", kind, name);
}

/* The right to a partitioned table extends to its partitions. */
Status ddl_begin_maintenance(Ddl *d, const CatRelation *table, bool refreshes, SafePath *out)
{
    bool acts_for_owner = false, maintains = false;
    *out = (SafePath){0};
    while (d->maintains) {
        TRY(session_has_role(d->s, table->owner, &acts_for_owner));
        TRY(acts_for_owner ? ST_OK : catalog_acts_for(d->cx, d->v, d->s->role, table->owner, &acts_for_owner));
        TRY(acts_for_owner ? ST_OK : catalog_may_maintain(d->cx, d->v, d->s->role, table->oid, &maintains));
        if (acts_for_owner || maintains || !table->is_partition) {
            break;
        }
        TRY(ddl_again(d, table->parents[0], &table));
    }
    return safe_path_begin(d->s, maintains, d->maintains && !refreshes, out);
}

Status ddl_may_run_as_owner(Ddl *d, const CatRelation *rel)
{
    bool may;
    TRY(session_has_role(d->s, rel->owner, &may));
    TRY(may || !d->maintains ? ST_OK : catalog_may_maintain(d->cx, d->v, d->s->role, rel->oid, &may));
    TRY(may ? ST_OK : catalog_acts_for(d->cx, d->v, d->s->role, rel->owner, &may));
    TRY(may || !d->maintains ? ST_OK : handover_claim(d, rel->oid, &may)); /* the label limits its query */
    if (may) {
        return ST_OK;
    }
    const Status st =
        ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "must be owner of %s %s", ddl_kind_name(rel->kind), rel->name);
    err_detail(d->cx->err, "Its query runs with the rights of its owner, which exceed those of an administrator.");
    err_hint(d->cx->err, "Give it another owner first.");
    return st;
}

/* *out is 0 if there is no such row. */
static Status oid_in_row(Ddl *d, CatIndexNo by_oid, Oid oid, unsigned column, Oid *out)
{
    const HeapValue key = cat_oid(oid);
    CatRow row;
    TRY(cat_find_one(d->cx, d->v, by_oid, &key, 1, &row));
    *out = row.values != NULL ? cat_get_oid(&row.values[column]) : 0;
    return ST_OK;
}

static Status is_protected(Ddl *d, Oid role, bool *out_is)
{
    RoleStanding standing = {0};
    TRY(role != 0 ? catalog_role_standing(d->cx, d->v, role, &standing) : ST_OK);
    *out_is = standing.is_protected;
    return ST_OK;
}

/* The owner of its source type if that is a lower role, otherwise of its target type (author_enter_cast). */
static Status author_of_cast(Ddl *d, Oid cast, Oid *out_author)
{
    static const uint8_t columns[] = {pg_cast_castsource, pg_cast_casttarget};
    bool of_protected = true;
    for (size_t i = 0; of_protected && i < ARRAY_LEN(columns); i++) {
        Oid type = 0;
        TRY(oid_in_row(d, pg_cast_oid_index, cast, columns[i], &type));
        TRY(oid_in_row(d, pg_type_oid_index, type, pg_type_typowner, out_author));
        TRY(is_protected(d, *out_author, &of_protected));
    }
    return ST_OK;
}

/* Of the table, domain or cast that the object is, or is a part of; 0 for other objects. */
static Status owner_of_holder(Ddl *d, CatAddress object, Oid *out_owner)
{
    if (object.class_id == CLASS_CAST) {
        return author_of_cast(d, object.oid, out_owner);
    }
    static const struct {
        Oid class_id;
        CatIndexNo by_oid;
        uint8_t relation;
    } parts[] = {{CLASS_CONSTRAINT, pg_constraint_oid_index, pg_constraint_conrelid},
                 {CLASS_DEFAULT, pg_attrdef_oid_index, pg_attrdef_adrelid},
                 {CLASS_POLICY, pg_policy_oid_index, pg_policy_polrelid},
                 {CLASS_STATISTICS, pg_statistic_ext_oid_index, pg_statistic_ext_stxrelid},
                 {CLASS_TRIGGER, pg_trigger_oid_index, pg_trigger_tgrelid}};
    Oid relation = object.class_id == CLASS_RELATION ? object.oid : 0;
    Oid type = object.class_id == CLASS_TYPE ? object.oid : 0;
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        if (parts[i].class_id == object.class_id) {
            TRY(oid_in_row(d, parts[i].by_oid, object.oid, parts[i].relation, &relation));
        }
    }
    if (object.class_id == CLASS_CONSTRAINT && relation == 0) {
        TRY(oid_in_row(d, pg_constraint_oid_index, object.oid, pg_constraint_contypid, &type));
    }
    return relation != 0 ? oid_in_row(d, pg_class_oid_index, relation, pg_class_relowner, out_owner)
                         : oid_in_row(d, pg_type_oid_index, type, pg_type_typowner, out_owner);
}

/*
 * The catalog does not say who has written a default or a trigger. So a call of a protected role's routine in a protected
 * role's table is trusted when it runs (session/access/authors.h), and no lower role may make one. A SECURITY DEFINER
 * routine gains nothing from its caller.
 */
Status ddl_may_choose(Ddl *d, CatAddress object, CatAddress routine)
{
    Oid function = routine.class_id == CLASS_FUNCTION ? routine.oid : 0, holder = 0;
    bool is_trusted = d->s->superuser || !code_privileges_bind_definitions(d->s);
    bool of_protected = false, in_protected = false;
    CatRow row;
    TRY(is_trusted ? ST_OK : is_protected(d, d->s->role, &is_trusted));
    if (is_trusted) {
        return ST_OK;
    }
    if (routine.class_id == CLASS_OPERATOR) {
        TRY(oid_in_row(d, pg_operator_oid_index, routine.oid, pg_operator_oprcode, &function));
    }
    const HeapValue key = cat_oid(function);
    TRY(cat_find_one(d->cx, d->v, pg_proc_oid_index, &key, 1, &row));
    if (row.values == NULL || function < OID_FIRST_NORMAL || catalog_routine_language(row.values) <= OID_LANGUAGE_C) {
        return ST_OK;
    }
    TRY(is_protected(d, cat_get_oid(&row.values[pg_proc_proowner]), &of_protected));
    TRY(of_protected ? owner_of_holder(d, object, &holder) : ST_OK);
    TRY(is_protected(d, holder, &in_protected));
    if (!in_protected) {
        return ST_OK;
    }
    if (row.values[pg_proc_prosecdef].u8 != 0) {
        return catalog_may_execute(d->cx, d->v, row.values);
    }
    const Str name = cat_get_str(&row.values[pg_proc_proname]);
    const Status st = ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied to use function %.*s here",
                               (int)name.len, name.p);
    err_detail(d->cx->err,
               "The function and the object both belong to protected roles, so it would run with their rights.");
    err_hint(d->cx->err, "Give one of them another owner first.");
    return authorship_explain(d->cx->err, st);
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
