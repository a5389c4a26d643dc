/*
 * catalog/objects/constraint.c: see constraint.h.
 */
#include "catalog/objects/constraint.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/trigger.h"

void cat_exclusion_operators(const CatIndex *index, Oid *out_operators)
{
    ASSERT(index->exclusion != NULL);
    for (unsigned k = 0; k < index->n_keys; k++) {
        out_operators[k] = index->exclusion[k]->oid;
    }
}

Status catalog_set_enforced(Ctx *cx, CatView *v, Oid table, Oid constraint, bool is_enforced)
{
    const HeapValue key = cat_oid(constraint);
    HeapValue mark = heap_null();
    if (!is_enforced) {
        TRY(cat_vector(cx, OID_OID, 1, NULL, sizeof(Oid), 0, &mark));
        TRY(delete_where(cx, v, pg_trigger_tgconstraint_index, &key, 1));
    }
    TRY(catalog_set_constraint(cx, v, table, constraint, pg_constraint_conppeqop, mark));
    TRY(catalog_set_constraint(cx, v, table, constraint, pg_constraint_convalidated, cat_bool(is_enforced)));
    return catalog_add_triggers(cx, v, constraint);
}

Status catalog_is_enforced(Ctx *cx, CatView *v, Oid constraint, bool *out_is_enforced)
{
    const HeapValue key = cat_oid(constraint);
    CatRow row;
    TRY(cat_find_one(cx, v, pg_constraint_oid_index, &key, 1, &row));
    *out_is_enforced = row.values != NULL && !cat_row_is_not_enforced(row.values);
    return ST_OK;
}
