/*
 * ddl/index/method.c: the method and the operator classes that an index definition names, and what tunes its keys.
 */
#include "catalog/index_state.h"
#include "catalog/method/family.h"
#include "ddl/index/index.h"

/* ---- methods ---- */

static const char *lacking_feature(const IndexMethod *method, const AstIndexStmt *q, bool for_exclusion)
{
    if (q->unique && !method->can_unique) {
        return "unique indexes";
    }
    if (q->including.count > 0 && !method->can_include) {
        return "included columns";
    }
    if (q->params.count > 1 && !method->can_multi_col) {
        return "multicolumn indexes";
    }
    if (for_exclusion && !method->can_exclude) {
        return "exclusion constraints";
    }
    for (uint32_t i = 0; !method->can_order && i < q->params.count; i++) {
        const AstIndexElem *key = AST_CAST(q->params.items[i], IndexElem, INDEX_ELEM);
        if (key->dir != AST_SORT_DEFAULT || key->nulls != AST_NULLS_DEFAULT) {
            return key->dir != AST_SORT_DEFAULT ? "ASC/DESC options" : "NULLS FIRST/LAST options";
        }
    }
    return NULL;
}

Status ddl_index_method(Ddl *d, const AstIndexStmt *q, bool for_exclusion, const IndexMethod **out_method)
{
    Str name = q->access_method.p != NULL ? q->access_method : STR_LIT("btree");
    if (str_eq(name, STR_LIT("rtree"))) {
        session_notice(d->s, "NOTICE", ST_OK, NULL,
                       "substituting access method \"gist\" for obsolete method \"rtree\"");
        name = STR_LIT("gist");
    }
    const HeapValue key = cat_str(name);
    CatRow row = {0}; /* the method of an extension has one only while that exists */
    TRY(cat_find_one(d->cx, d->v, pg_am_name_index, &key, 1, &row));
    const IndexMethod *method =
        row.values != NULL ? index_method(d->v->catalog, cat_get_oid(&row.values[pg_am_oid])) : NULL;
    if (method == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "access method \"%s\" does not exist", name.p);
    }
    const char *lacking = lacking_feature(method, q, for_exclusion);
    *out_method = method;
    return lacking == NULL
               ? ST_OK
               : ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "access method \"%s\" does not support %s", name.p, lacking);
}

Status ddl_check_method(Ddl *d, Oid table, Oid index, Oid method)
{
    const CatRelation *rel = NULL;
    if (index_method(d->v->catalog, method)->ops->check == NULL) {
        return ST_OK;
    }
    TRY(ddl_again(d, table, &rel));
    const CatIndex *x = catalog_index_of(rel, index);
    return x != NULL ? x->ops->check(d->cx, x) : ST_OK;
}

/* ---- operator classes ---- */

static Status find_class(Ddl *d, const IndexMethod *method, const AstNames *names, CatOpclass *out)
{
    const Str name = names->items[names->count - 1];
    const Str schema_name = names->count > 1 ? names->items[names->count - 2] : STR_LIT("");
    Oid schema = 0;
    TRY(names->count > 1 ? catalog_schema(d->cx, d->v, schema_name, &schema) : ST_OK);
    TRY(schema != 0 ? catalog_may_use_object(d->cx, d->v, CAT_SCHEMA, schema, ACL_USAGE) : ST_OK);
    TRY(catalog_opclass_named(d->cx, d->v, method->oid, schema, name, out));
    return out->oid != 0 ? ST_OK
                         : ddl_fail(d, -1, ST_UNDEFINED_OBJECT,
                                    "operator class \"%s%s%s\" does not exist for access method \"%s\"", schema_name.p,
                                    names->count > 1 ? "." : "", name.p, method->name);
}

Status ddl_key_class(Ddl *d, const IndexMethod *method, const AstIndexElem *key, Oid type, Oid *out_class)
{
    char text[TYPE_NAME_BYTES];
    CatOpclass opclass = {0};
    *out_class = 0;
    if (key->opclass.count == 0) {
        return ST_OK;
    }
    TRY(find_class(d, method, &key->opclass, &opclass));
    TRY(opclass_is_of_user(opclass.oid) ? ddl_unsupported(d, -1, "an index with a user's operator class") : ST_OK);
    const OpclassRow *order = method->oid == METHOD_BTREE ? opclass_by_oid(opclass.oid) : NULL;
    if (order != NULL ? opclass_orders(order, type) : method->oid != METHOD_BTREE && opclass_accepts(&opclass, type)) {
        *out_class = opclass.oid;
        return ST_OK;
    }
    type_name_text(type, text);
    /* PostgreSQL then orders by the other type's rules. The keys of a B-tree are made by the column's type here. */
    return opclass_accepts(&opclass, type)
               ? ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "operator class \"%s\" for data type %s is not supported",
                          opclass.name, text)
               : ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "operator class \"%s\" does not accept data type %s",
                          opclass.name, text);
}

/* NULL: it has none. */
static const IndexOption *options_of_class(const CatOpclass *opclass)
{
    static const IndexOption of_bloom[] = {
        {"n_distinct_per_range", OPTION_REAL, -1, INT32_MAX}, {"false_positive_rate", OPTION_REAL, 0.0001, 0.25}, {0}};
    static const IndexOption of_minmax[] = {{"values_per_range", OPTION_INT, 8, 256}, {0}};
    const ExtensionClass *own = extension_class(opclass->oid);
    if (own != NULL) {
        return own->options;
    }
    if (strcmp(opclass->name, "tsvector_ops") == 0 && opclass->method == METHOD_GIST) {
        return SIGNATURE_OPTIONS;
    }
    return strstr(opclass->name, "_bloom_ops") != NULL          ? of_bloom
           : strstr(opclass->name, "_minmax_multi_ops") != NULL ? of_minmax
                                                                : NULL;
}

Status ddl_set_class_options(Ddl *d, Oid table, Oid index, const AstList *keys)
{
    for (uint32_t i = 0; i < keys->count; i++) {
        const AstList *options = &AST_CAST(keys->items[i], IndexElem, INDEX_ELEM)->opclass_options;
        const CatRelation *rel = NULL;
        CatOpclass opclass;
        if (options->count == 0) {
            continue;
        }
        TRY(ddl_again(d, table, &rel));
        TRY(catalog_opclass(d->cx, d->v, catalog_index_of(rel, index)->columns[i].opclass, &opclass));
        const IndexOption *known = options_of_class(&opclass);
        if (known == NULL) {
            return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "operator class %s has no options", opclass.name);
        }
        TRY(ddl_set_key_options(d, index, (int16_t)(i + 1), known, options));
    }
    return ST_OK;
}

/* ---- statistics targets ---- */

Status ddl_set_key_statistics(Ddl *d, const CatRelation *index, const AstAlterTableCmd *cmd)
{
    const CatRelation *table = NULL;
    const bool is_numbered = cmd->number > 0 && cmd->number <= index->n_columns;
    const CatColumn *c = cmd->name.p != NULL ? ddl_column(index, cmd->name)
                         : is_numbered       ? &index->columns[cmd->number - 1]
                                             : NULL;
    if (c == NULL) {
        return cmd->name.p != NULL
                   ? ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                              cmd->name.p, index->name)
                   : ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column number %d of relation \"%s\" does not exist",
                              cmd->number, index->name);
    }
    TRY(ddl_again(d, index->index_of, &table));
    const CatIndex *x = catalog_index_of(table, index->oid);
    if (x == NULL || x->columns[c->attnum - 1].attnum == 0) {
        return ddl_tune_column(d, index, c, cmd);
    }
    const bool is_included = c->attnum > x->n_keys;
    Status st = ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot alter statistics on %s column \"%s\" of index \"%s\"",
                         is_included ? "included" : "non-expression", c->name, index->name);
    if (!is_included) {
        err_hint(d->cx->err, "Alter statistics on table column instead.");
    }
    return st;
}
