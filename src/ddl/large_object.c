/*
 * ddl/large_object.c: large objects as a class of objects, for GRANT, COMMENT, OWNER TO and what concerns their owners.
 */
#include "catalog/objects/large_object.h"

#include "ddl/object_class.h"

/* The grammar gives a number. */
static Status lookup(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, Oid *out_oid)
{
    (void)kind;
    (void)missing_ok;
    const ValueType oid = value_type_of(OID_OID);
    FnCtx fx = {.cx = d->cx, .arena = d->cx->arena, .facts = &session_facts_default};
    Str digits;
    CatRow row;
    TRY(ddl_option_text(d, &(AstDefElem){.arg = (AstNode *)(uintptr_t)name}, &digits));
    TRY(type_in(&fx, &oid, digits, d->cx->arena, out_oid));
    TRY(object_row(d, &LARGE_OBJECT_CLASS, *out_oid, &row));
    return row.values != NULL ? ST_OK
                              : ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "large object %u does not exist", *out_oid);
}

static Status must_own(Ddl *d, const HeapValue *row)
{
    const Oid oid = cat_get_oid(&row[pg_largeobject_metadata_oid]);
    bool owns = false;
    TRY(ddl_owns(d, oid, cat_get_oid(&row[pg_largeobject_metadata_lomowner]), &owns));
    return owns ? ST_OK : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "must be owner of large object %u", oid);
}

static Status drop(Ddl *d, const HeapValue *row)
{
    return large_object_remove(d->cx, d->v, cat_get_oid(&row[pg_largeobject_metadata_oid]));
}

const ObjectClass LARGE_OBJECT_CLASS = {.class_id = CLASS_LARGE_OBJECT,
                                        .table = CAT_pg_largeobject_metadata,
                                        .by_oid = pg_largeobject_metadata_oid_index,
                                        .kinds = {AST_OBJECT_LARGEOBJECT},
                                        .n_kinds = 1,
                                        .owner = pg_largeobject_metadata_lomowner,
                                        .acl = pg_largeobject_metadata_lomacl,
                                        .acl_kind = 'L',
                                        .any_oid = true,
                                        .lookup = lookup,
                                        .must_own = must_own,
                                        .drop = drop};
