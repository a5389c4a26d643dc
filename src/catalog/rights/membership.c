/*
 * catalog/rights/membership.c: the rows of rdb_membership (membership.h).
 */
#include "catalog/rights/membership.h"

#include "base/try.h"
#include "catalog/upgrade/features.h"

/* Under an earlier format the table has no storage. */
static Status find(Ctx *cx, CatView *v, Oid role, Oid member, CatRow *out_row)
{
    const HeapValue key[] = {cat_oid(member), cat_oid(role)};
    *out_row = (CatRow){0};
    return feature_is_active(v->catalog, FEATURE_MEMBERSHIP_OPTIONS)
               ? cat_find_one(cx, v, rdb_membership_member_index, key, ARRAY_LEN(key), out_row)
               : ST_OK;
}

Status catalog_membership_options(Ctx *cx, CatView *v, Oid role, Oid member, MembershipOptions *out)
{
    CatRow row;
    TRY(find(cx, v, role, member, &row));
    *out = (MembershipOptions){0};
    if (row.values != NULL) {
        const HeapValue *inherits = &row.values[rdb_membership_inherits];
        out->inherits = inherits->state != HEAP_PRESENT ? INHERITS_BY_ATTRIBUTE
                        : inherits->u8 != 0             ? INHERITS_ALWAYS
                                                        : INHERITS_NEVER;
        out->no_set = row.values[rdb_membership_may_set].u8 == 0;
    }
    return ST_OK;
}

Status catalog_set_membership_options(Ctx *cx, CatView *v, Oid role, Oid member, MembershipOptions options)
{
    const bool by_attribute = options.inherits == INHERITS_BY_ATTRIBUTE;
    const HeapValue row[] = {cat_oid(member), cat_oid(role),
                             by_attribute ? heap_null() : cat_bool(options.inherits == INHERITS_ALWAYS),
                             cat_bool(!options.no_set)};
    CatRow old;
    TRY(find(cx, v, role, member, &old));
    if (by_attribute && !options.no_set) {
        return old.values != NULL ? cat_delete(cx, v, CAT_rdb_membership, &old) : ST_OK;
    }
    TRY(feature_require(v->catalog, FEATURE_MEMBERSHIP_OPTIONS, options.no_set ? "SET" : "INHERIT", cx->err));
    return old.values != NULL ? cat_update(cx, v, CAT_rdb_membership, &old, row)
                              : cat_insert(cx, v, CAT_rdb_membership, row);
}

static Status refuse_options(Ctx *cx, CatView *v, const CatRow *row)
{
    CatObject member, role;
    const HeapValue *inherits = &row->values[rdb_membership_inherits];
    const bool may_set = row->values[rdb_membership_may_set].u8 != 0;
    TRY(catalog_object(cx, v, CAT_ROLE, cat_get_oid(&row->values[rdb_membership_member]), &member));
    if (may_set && (inherits->state != HEAP_PRESENT || (inherits->u8 != 0) == member.inherit)) {
        return ST_OK;
    }
    TRY(catalog_object(cx, v, CAT_ROLE, cat_get_oid(&row->values[rdb_membership_role]), &role));
    const Status st = err_set(cx->err, ST_FEATURE_NOT_SUPPORTED,
                              "a dump for PostgreSQL 15 would lose the option %s of the membership of \"%s\" in \"%s\"",
                              may_set ? "INHERIT" : "SET", member.name, role.name);
    err_hint(cx->err, "Use pg_dumpall 17 or later, with PGOPTIONS='-c postgres_version=17'.");
    return st;
}

Status catalog_check_plain_memberships(Ctx *cx, CatView *v)
{
    CatRowSet set = {0};
    TRY(feature_is_active(v->catalog, FEATURE_MEMBERSHIP_OPTIONS)
            ? cat_find(cx, v, rdb_membership_member_index, NULL, 0, &set)
            : ST_OK);
    for (uint32_t i = 0; i < set.n; i++) {
        TRY(refuse_options(cx, v, &set.rows[i]));
    }
    return ST_OK;
}
