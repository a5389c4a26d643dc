/*
 * catalog/upgrade/operators.c: see operators.h.
 */
#include "catalog/upgrade/operators.h"

#include "base/try.h"
#include "catalog/upgrade/features.h"
#include "types/extensions/extension.h"

static bool equates_extension_type(Str name, Oid left, Oid right)
{
    return (str_eq(name, STR_LIT("=")) || str_eq(name, STR_LIT("<>"))) && left != 0 &&
           (oid_is_of_extension(left) || oid_is_of_extension(right));
}

Status operator_note_new(Ctx *cx, CatView *v, const HeapValue *row)
{
    const Oid operators = cat_table_defs[CAT_pg_operator].oid, left_type = cat_get_oid(&row[pg_operator_oprleft]);
    const Oid right_type = cat_get_oid(&row[pg_operator_oprright]);
    ValueType left, right;
    if (left_type == 0 || right_type == 0 || !feature_is_active(v->catalog, FEATURE_NAMED_OPERATORS)) {
        return ST_OK;
    }
    TRY(catalog_parameter_type(cx, v, left_type, &left));
    TRY(catalog_parameter_type(cx, v, right_type, &right));
    /* catalog_depend records nothing that refers to a built-in object. */
    const HeapValue mark[] = {
        cat_oid(operators), row[pg_operator_oid], cat_int4(0),  cat_oid(cat_table_defs[CAT_pg_class].oid),
        cat_oid(operators), cat_int4(0),          cat_char('n')};
    return equates_extension_type(cat_get_str(&row[pg_operator_oprname]), left.oid, right.oid)
               ? cat_insert(cx, v, CAT_pg_depend, mark)
               : ST_OK;
}

Status operator_may_be_unnamed(Ctx *cx, CatView *v, const OperRow *oper, bool *out_may)
{
    const CatAddress self = {cat_table_defs[CAT_pg_operator].oid, oper->oid, 0};
    bool may = equates_extension_type(str_from(oper->name), oper->left, oper->right);
    CatDependency *on = NULL;
    uint32_t n = 0;
    TRY(may ? catalog_dependencies(cx, v, self, &on, &n) : ST_OK);
    for (uint32_t i = 0; i < n; i++) {
        may &= on[i].object.class_id != cat_table_defs[CAT_pg_class].oid;
    }
    *out_may = may;
    return ST_OK;
}
