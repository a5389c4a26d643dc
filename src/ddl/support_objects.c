/*
 * ddl/support_objects.c: see support_objects.h.
 */
#include "ddl/support_objects.h"

#include "catalog/method/family.h"
#include "ddl/routine/routine_ddl.h"
#include "types/extensions/extension.h"

/* ---- names ---- */

static CatIndexNo index_by_name(AstObjectKind kind)
{
    switch (kind) {
    case AST_OBJECT_OPCLASS: return pg_opclass_am_name_nsp_index;
    case AST_OBJECT_OPFAMILY: return pg_opfamily_am_name_nsp_index;
    case AST_OBJECT_ACCESS_METHOD: return pg_am_name_index;
    case AST_OBJECT_TSPARSER: return pg_ts_parser_prsname_index;
    case AST_OBJECT_TSTEMPLATE: return pg_ts_template_tmplname_index;
    case AST_OBJECT_CONVERSION: return pg_conversion_name_nsp_index;
    case AST_OBJECT_FDW: return pg_foreign_data_wrapper_name_index;
    default: ASSERT(kind == AST_OBJECT_FOREIGN_SERVER); return pg_foreign_server_name_index;
    }
}

/* `method` and `schema` are 0 for a kind that has none. */
static Status find_in(Ddl *d, AstObjectKind kind, Oid method, Str name, Oid schema, Oid *out_oid)
{
    const HeapValue key[] = {cat_oid(method), cat_str(name), cat_oid(schema)};
    CatRow row;
    TRY(cat_find_one(d->cx, d->v, index_by_name(kind), key + (method == 0), 1U + (method != 0) + (schema != 0), &row));
    *out_oid = row.values != NULL ? cat_get_oid(&row.values[0]) : 0;
    return ST_OK;
}

static Status missing(Ddl *d, AstObjectKind kind, Str method, const AstNames *name, bool missing_ok)
{
    const char *written = routine_name_text(d, name);
    const char *place = method.p != NULL ? ddl_text(d, " for access method \"%s\"", method.p) : "";
    if (written == NULL || place == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    if (!missing_ok) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "%s \"%s\" does not exist%s", ast_object_name(kind), written,
                        place);
    }
    session_notice(d->s, "NOTICE", ST_OK, NULL, "%s \"%s\" does not exist%s, skipping", ast_object_name(kind), written,
                   place);
    return ST_OK;
}

Status support_find(Ddl *d, AstObjectKind kind, Str method, const AstNames *name, bool missing_ok, Oid *out_oid)
{
    const bool searches_path = object_class_of_kind(kind)->schema != 0 && name->count == 1;
    Oid method_oid = 0, schema = 0;
    bool no_schema = false;
    *out_oid = 0;
    TRY(method.p != NULL
            ? support_find(d, AST_OBJECT_ACCESS_METHOD, (Str){0}, &(AstNames){&method, 1}, false, &method_oid)
            : ST_OK);
    TRY(routine_named_schema(d, name, missing_ok, &schema, &no_schema));
    for (unsigned i = 0; !no_schema && *out_oid == 0 && i < (searches_path ? d->v->n_path : 1); i++) {
        TRY(find_in(d, kind, method_oid, name->items[name->count - 1], searches_path ? d->v->path[i] : schema,
                    out_oid));
    }
    return *out_oid != 0 || no_schema ? ST_OK : missing(d, kind, method, name, missing_ok);
}

/* The name of an operator class or family begins with its access method. */
Status support_lookup(Ddl *d, AstObjectKind kind, const AstNode *node, bool missing_ok, Oid *out_oid)
{
    Str word = node->tag == AST_STRING ? ((const AstString *)node)->text : (Str){0};
    const AstNames name = word.p != NULL ? (AstNames){&word, 1} : AST_CAST(node, Name, NAME)->names;
    return kind == AST_OBJECT_OPCLASS || kind == AST_OBJECT_OPFAMILY
               ? support_find(d, kind, name.items[0], &(AstNames){name.items + 1, name.count - 1}, missing_ok, out_oid)
               : support_find(d, kind, (Str){0}, &name, missing_ok, out_oid);
}

/* The server finds its code for an extension's object by the name. */
static Status keep_name(Ddl *d, const HeapValue *stored, Str name)
{
    return str_eq(cat_get_str(stored), name) ? ST_OK : ddl_unsupported(d, -1, "renaming this object of an extension");
}

/* The rows of pg_opclass and pg_opfamily begin alike. */
static Status check_name_in_method(Ddl *d, AstObjectKind kind, const HeapValue *row, Str name, Oid schema)
{
    const Oid method = cat_get_oid(&row[pg_opclass_opcmethod]);
    Str schema_name;
    Oid other = 0;
    TRY(opclass_is_of_user(cat_get_oid(&row[pg_opclass_oid])) ? ST_OK : keep_name(d, &row[pg_opclass_opcname], name));
    TRY(find_in(d, kind, method, name, schema, &other));
    TRY(ddl_schema_text(d, schema, &schema_name));
    return other == 0
               ? ST_OK
               : ddl_fail(d, -1, ST_DUPLICATE_OBJECT,
                          "%s \"%s\" for access method \"%s\" already exists in schema \"%s\"", ast_object_name(kind),
                          name.p, index_method(d->v->catalog, method)->name, schema_name.p);
}

static Status check_class_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    return check_name_in_method(d, AST_OBJECT_OPCLASS, row, name, schema);
}

static Status check_family_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    return check_name_in_method(d, AST_OBJECT_OPFAMILY, row, name, schema);
}

static Status check_template_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    Str schema_name;
    Oid other = 0;
    if (oid_is_of_extension(cat_get_oid(&row[pg_ts_template_oid]))) {
        TRY(keep_name(d, &row[pg_ts_template_tmplname], name));
    }
    TRY(find_in(d, AST_OBJECT_TSTEMPLATE, 0, name, schema, &other));
    TRY(ddl_schema_text(d, schema, &schema_name));
    return other == 0 ? ST_OK
                      : ddl_fail(d, -1, ST_DUPLICATE_OBJECT,
                                 "text search template \"%s\" already exists in schema \"%s\"", name.p, schema_name.p);
}

/* ---- the classes ---- */

static Status must_be_superuser(Ddl *d, const HeapValue *row)
{
    (void)row;
    return session_must_be_superuser(d->s, "must be superuser to change this object");
}

/* Those of an extension have no rows in pg_depend. */
static Status drop_family_operators(Ddl *d, const HeapValue *family)
{
    CatRowSet set;
    TRY(cat_find(d->cx, d->v, pg_amop_fam_strat_index, &family[pg_opfamily_oid], 1, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        TRY(cat_delete(d->cx, d->v, CAT_pg_amop, &set.rows[i]));
    }
    return ST_OK;
}

#define ROWS_OF(id, catalog) .class_id = (id), .table = CAT_##catalog, .by_oid = catalog##_oid_index
#define NAMED(id, catalog, prefix, kind)                                                                               \
    ROWS_OF(id, catalog), .kinds = {AST_OBJECT_##kind}, .n_kinds = 1, .name = catalog##_##prefix##name,                \
                          .lookup = support_lookup

const ObjectClass OPCLASS_CLASS = {NAMED(2616, pg_opclass, opc, OPCLASS), .schema = pg_opclass_opcnamespace,
                                   .owner = pg_opclass_opcowner, .check_name = check_class_name};
const ObjectClass OPFAMILY_CLASS = {NAMED(2753, pg_opfamily, opf, OPFAMILY), .schema = pg_opfamily_opfnamespace,
                                    .owner = pg_opfamily_opfowner, .check_name = check_family_name,
                                    .drop = drop_family_operators};
const ObjectClass FAMILY_OPERATOR_CLASS = {ROWS_OF(2602, pg_amop)};
const ObjectClass FAMILY_FUNCTION_CLASS = {ROWS_OF(2603, pg_amproc)};
const ObjectClass ACCESS_METHOD_CLASS = {NAMED(2601, pg_am, am, ACCESS_METHOD), .must_own = must_be_superuser};
const ObjectClass SEARCH_PARSER_CLASS = {NAMED(3601, pg_ts_parser, prs, TSPARSER), .schema = pg_ts_parser_prsnamespace,
                                         .must_own = must_be_superuser};
const ObjectClass SEARCH_TEMPLATE_CLASS = {NAMED(3764, pg_ts_template, tmpl, TSTEMPLATE),
                                           .schema = pg_ts_template_tmplnamespace, .must_own = must_be_superuser,
                                           .check_name = check_template_name};
