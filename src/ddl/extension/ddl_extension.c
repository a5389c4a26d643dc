/*
 * ddl/extension/ddl_extension.c: extensions as a class of objects, for DROP and COMMENT. extension/ has the other statements.
 */
#include "ddl/extension/extension.h"
#include "ddl/locale/text_search.h"

/* ---- the class ---- */

Status extension_find_row(Ddl *d, Str name, CatRow *out_row)
{
    const HeapValue key = cat_str(name);
    return cat_find_one(d->cx, d->v, pg_extension_name_index, &key, 1, out_row);
}

static Status lookup(Ddl *d, AstObjectKind kind, const AstNode *node, bool missing_ok, Oid *out_oid)
{
    (void)kind;
    const Str name =
        node->tag == AST_STRING ? ((const AstString *)node)->text : AST_CAST(node, Name, NAME)->names.items[0];
    CatRow row;
    TRY(extension_find_row(d, name, &row));
    *out_oid = row.values != NULL ? cat_get_oid(&row.values[pg_extension_oid]) : 0;
    if (*out_oid == 0 && !missing_ok) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "extension \"%s\" does not exist", name.p);
    }
    if (*out_oid == 0) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "extension \"%s\" does not exist, skipping", name.p);
    }
    return ST_OK;
}

/* The first superuser owns a resident extension, whoever has created it. Administrators count as its owners. */
static Status must_own(Ddl *d, const HeapValue *row)
{
    const Str name = cat_get_str(&row[pg_extension_extname]);
    const Extension *x = extension_named(name);
    const Oid oid = cat_get_oid(&row[pg_extension_oid]);
    const char *text = ddl_text(d, "%.*s", (int)name.len, name.p);
    bool may = false;
    TRY(text != NULL ? ST_OK : ST_OUT_OF_MEMORY);
    TRY(x != NULL && x->is_resident && oid >= OID_FIRST_NORMAL ? session_has_role(d->s, ROLE_ADMINISTRATOR, &may)
                                                               : ST_OK);
    return may ? ST_OK
               : ddl_must_own(d, oid, cat_get_oid(&row[pg_extension_extowner]), "extension", text);
}

/* Indexes can be built with the usual stemmers only when the row is gone. */
static Status drop(Ddl *d, const HeapValue *values)
{
    CatRow row;
    const Extension *x = extension_named(cat_get_str(&values[pg_extension_extname]));
    if (x == NULL || !x->stems_as_18) {
        return ST_OK;
    }
    TRY(object_row(d, &EXTENSION_CLASS, cat_get_oid(&values[pg_extension_oid]), &row));
    TRY(cat_delete(d->cx, d->v, CAT_pg_extension, &row));
    return ddl_stemmers_changed(d);
}

/* It has no column `schema`, because an extension is not in the schema of its members. */
const ObjectClass EXTENSION_CLASS = {.class_id = CLASS_EXTENSION,
                                     .table = CAT_pg_extension,
                                     .by_oid = pg_extension_oid_index,
                                     .kinds = {AST_OBJECT_EXTENSION},
                                     .n_kinds = 1,
                                     .name = pg_extension_extname,
                                     .owner = pg_extension_extowner,
                                     .lookup = lookup,
                                     .must_own = must_own,
                                     .drop = drop};

Status extension_open(Ddl *d, Str name, LockMode mode, CatRow *out_row)
{
    const AstString node = {.node = {AST_STRING, -1}, .text = name};
    Oid oid = 0;
    TRY(lookup(d, AST_OBJECT_EXTENSION, &node.node, false, &oid));
    if (oid >= OID_FIRST_NORMAL) {
        return object_open_owned(d, AST_OBJECT_EXTENSION, &node.node, false, mode, out_row);
    }
    TRY(object_row(d, &EXTENSION_CLASS, oid, out_row)); /* plpgsql, which nobody changes or drops */
    return must_own(d, out_row->values);
}
