/*
 * catalog/objects/nested_collation.c: see nested_collation.h.
 */
#include "catalog/objects/nested_collation.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/collation.h"
#include "catalog/upgrade/features.h"
#include "os/thread.h"

const Collator *catalog_locale_order(const CatView *v)
{
    return v->db != NULL ? collator_order(v->db->collator) : NULL;
}

bool catalog_has_nested_collations(const CatView *v)
{
    return feature_is_active(v->catalog, FEATURE_NESTED_COLLATIONS);
}

static Status collator_of_composite(Ctx *cx, CatView *v, Oid type, const Collator **out_collator)
{
    const Collator *locale = catalog_locale_order(v);
    CatComposite composite;
    bool has_order = false;
    TRY(catalog_composite(cx, v, cx->arena, type, &composite));
    CollatorField *fields = ARENA_ARRAY(cx->arena, CollatorField, composite.n + 1);
    if (fields == NULL) {
        return ctx_nomem(cx, composite.n * sizeof *fields);
    }
    for (uint32_t i = 0; i < composite.n; i++) {
        ValueType field = composite.types[i];
        TRY(type_nests_texts(field.oid) ? catalog_nested_collator(cx, v, &field, &field.collator)
                                        : catalog_collator(cx, v, field.collation, &field.collator));
        has_order |= collator_order(field.collator) != NULL;
        fields[i] = collator_field_of(&field, locale);
    }
    return collator_of_record(cx, has_order ? locale : NULL, fields, has_order ? composite.n : 0, out_collator);
}

/* Follows domains and arrays down to the composite type. */
static Status find_composite(Ctx *cx, CatView *v, Oid *io_type)
{
    for (Oid below = *io_type; below != 0;) { /* No type contains itself. */
        const HeapValue key = cat_oid(below);
        CatRow row;
        TRY(cat_find_one(cx, v, pg_type_oid_index, &key, 1, &row));
        if (row.values == NULL) {
            return err_set(cx->err, ST_UNDEFINED_OBJECT, "type with OID %u does not exist", below);
        }
        *io_type = below;
        below = cat_get_oid(&row.values[row.values[pg_type_typtype].u8 == 'd' ? pg_type_typbasetype : pg_type_typelem]);
    }
    return ST_OK;
}

Status catalog_nested_collator(Ctx *cx, CatView *v, const ValueType *t, const Collator **out_collator)
{
    ASSERT(type_nests_texts(t->oid));
    Oid type = t->domain;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(type_is_composite_or_array(t) ? find_composite(cx, v, &type) : ST_OK);
    if (!type_is_composite_or_array(t) || type == OID_RECORD) {
        *out_collator = catalog_locale_order(v);
        return ST_OK;
    }
    return collator_of_composite(cx, v, type, out_collator);
}
