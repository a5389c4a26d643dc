/*
 * ddl/ddl_extension.c: extensions. There is plpgsql, as in every PostgreSQL, and none can be added: its rows in the catalog are what tools and
 * schema files ask for.
 */
#include "ddl/ddl_int.h"

STATUS ddl_find_extension(Ddl *d, Str name, Oid *out)
{
    CatRow row;
    HeapValue key = cat_str(name);
    TRY(cat_find_one(d->cx, d->v, pg_extension_name_index, &key, 1, &row));
    *out = row.values != NULL ? cat_get_oid(&row.values[pg_extension_oid]) : 0;
    return ST_OK;
}

STATUS ddl_create_extension(Ddl *d, const AstCreateExtensionStmt *q)
{
    Oid oid;
    TRY(ddl_find_extension(d, q->name, &oid));
    if (oid != 0 && q->if_not_exists) {
        session_notice(d->s, "NOTICE", ST_DUPLICATE_OBJECT, NULL, "extension \"%s\" already exists, skipping",
                       q->name.p);
        return ST_OK;
    }
    return oid != 0 ? ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "extension \"%s\" already exists", q->name.p)
                    : ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "extension \"%s\" is not available", q->name.p);
}

STATUS ddl_drop_extensions(Ddl *d, const AstDropStmt *q)
{
    for (uint32_t i = 0; i < q->objects.count; i++) {
        const AstNode *n = q->objects.items[i];
        Str name = n->tag == AST_STRING ? ((const AstString *)n)->text : AST_CAST(n, Name, NAME)->names.items[0];
        Oid oid;
        TRY(ddl_find_extension(d, name, &oid));
        if (oid != 0) {
            return ddl_unsupported(d, -1, "dropping an extension");
        }
        if (!q->missing_ok) {
            return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "extension \"%s\" does not exist", name.p);
        }
        session_notice(d->s, "NOTICE", ST_OK, NULL, "extension \"%s\" does not exist, skipping", name.p);
    }
    return ST_OK;
}
