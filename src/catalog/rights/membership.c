/*
 * catalog/rights/membership.c: the rows of rdb_membership (membership.h).
 */
#include "catalog/rights/membership.h"

#include "base/try.h"
#include "catalog/upgrade/upgrade.h"

enum { FORMAT_OF_OPTIONS = 4 };

/* Under an earlier format the table has no storage. */
static Status find(Ctx *cx, CatView *v, Oid role, Oid member, CatRow *out_row)
{
    const HeapValue key[] = {cat_oid(member), cat_oid(role)};
    *out_row = (CatRow){0};
    return catalog_active_format(v->catalog) >= FORMAT_OF_OPTIONS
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
    TRY(catalog_require_format(v->catalog, FORMAT_OF_OPTIONS, "the membership option",
                               options.no_set ? "SET" : "INHERIT", cx->err));
    return old.values != NULL ? cat_update(cx, v, CAT_rdb_membership, &old, row)
                              : cat_insert(cx, v, CAT_rdb_membership, row);
}
