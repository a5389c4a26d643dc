/*
 * ddl/locale/conversion.c: CREATE CONVERSION, and conversions as an object class.
 *
 * No library is loaded, so a new conversion has the function of the built-in one between the same encodings. It thus
 * converts alike, and nothing that converts text has to look it up.
 */
#include "ddl/locale/conversion.h"

#include "catalog/shard/oid_tape.h"
#include "catalog/upgrade/features.h"
#include "ddl/routine/routine_ddl.h"
#include "ddl/support_objects.h"
#include "types/text/encoding.h"

enum { CLASS_CONVERSION = 2607 };
enum { CLAUSE_FOR, CLAUSE_TO, CLAUSE_FROM, CLAUSE_DEFAULT };

static Status check_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    const HeapValue key[] = {cat_str(name), cat_oid(schema)};
    CatRow other;
    Str schema_name;
    (void)row;
    TRY(cat_find_one(d->cx, d->v, pg_conversion_name_nsp_index, key, ARRAY_LEN(key), &other));
    TRY(ddl_schema_text(d, schema, &schema_name));
    return other.values == NULL ? ST_OK
                                : ddl_fail(d, -1, ST_DUPLICATE_OBJECT,
                                           "conversion \"%s\" already exists in schema \"%s\"", name.p, schema_name.p);
}

const ObjectClass CONVERSION_CLASS = {.class_id = CLASS_CONVERSION,
                                      .table = CAT_pg_conversion,
                                      .by_oid = pg_conversion_oid_index,
                                      .kinds = {AST_OBJECT_CONVERSION},
                                      .n_kinds = 1,
                                      .name = pg_conversion_conname,
                                      .schema = pg_conversion_connamespace,
                                      .owner = pg_conversion_conowner,
                                      .lookup = support_lookup,
                                      .check_name = check_name};

static const AstDefElem *clause(const AstDefineStmt *q, uint32_t index)
{
    ASSERT(index < q->definition.count);
    return AST_CAST(q->definition.items[index], DefElem, DEF_ELEM);
}

/* `side` is "source" or "destination". */
static Status read_encoding(Ddl *d, const AstDefElem *given, const char *side, Encoding *out_encoding)
{
    Str name;
    TRY(ddl_option_text(d, given, &name));
    if (!encoding_find(name, out_encoding)) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "%s encoding \"%s\" does not exist", side, name.p);
    }
    return *out_encoding != ENC_SQL_ASCII ? ST_OK
                                          : ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION,
                                                     "encoding conversion to or from \"SQL_ASCII\" is not supported");
}

/* Finds the default conversion of a schema between two encodings. out_row->values is NULL if there is none. */
static Status find_default(Ddl *d, Oid schema, Encoding source, Encoding target, CatRow *out_row)
{
    const HeapValue key[] = {cat_oid(schema), cat_int4((int32_t)source), cat_int4((int32_t)target)};
    CatRowSet set;
    TRY(cat_find(d->cx, d->v, pg_conversion_default_index, key, ARRAY_LEN(key), &set));
    *out_row = (CatRow){0};
    for (uint32_t i = 0; i < set.n; i++) {
        if (set.rows[i].values[pg_conversion_condefault].u8 != 0) {
            *out_row = set.rows[i];
        }
    }
    return ST_OK;
}

static Status find_function(Ddl *d, const AstDefElem *given, Encoding source, Encoding target, Oid *out_oid)
{
    const Oid arguments[] = {OID_INT4, OID_INT4, OID_CSTRING, OID_INTERNAL, OID_INT4, OID_BOOL};
    const AstNames *name = &AST_CAST(given->arg, Name, NAME)->names;
    CatRow function, built_in;
    TRY(routine_find_named(d, name, arguments, ARRAY_LEN(arguments), &function));
    const Oid oid = cat_get_oid(&function.values[pg_proc_oid]);
    if (oid >= OID_FIRST_NORMAL) {
        return ddl_unsupported(d, -1, "a conversion with a function of your own");
    }
    TRY(find_default(d, OID_PG_CATALOG, source, target, &built_in));
    if (built_in.values == NULL || cat_get_oid(&built_in.values[pg_conversion_conproc]) != oid) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "function %s does not convert from %s to %s",
                        name->items[name->count - 1].p, encoding_name(source), encoding_name(target));
    }
    *out_oid = oid;
    return ST_OK;
}

static Status refuse_second_default(Ddl *d, Oid schema, Encoding source, Encoding target)
{
    CatRow other;
    TRY(find_default(d, schema, source, target, &other));
    return other.values == NULL ? ST_OK
                                : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "default conversion for %s to %s already exists",
                                           encoding_name(source), encoding_name(target));
}

Status ddl_create_conversion(Ddl *d, const AstDefineStmt *q)
{
    const Str name = q->name.items[q->name.count - 1];
    const bool is_default = q->definition.count > CLAUSE_DEFAULT;
    Encoding source = ENC_UTF8, target = ENC_UTF8;
    Oid schema = 0, function = 0, oid = 0;
    TRY(feature_require(d->v->catalog, FEATURE_SUPPORT_OBJECTS, "CREATE CONVERSION", d->cx->err));
    TRY(ddl_type_schema(d, &q->name, &schema));
    if (schema == d->v->temp) {
        return ddl_unsupported(d, -1, "a temporary conversion");
    }
    TRY(read_encoding(d, clause(q, CLAUSE_FOR), "source", &source));
    TRY(read_encoding(d, clause(q, CLAUSE_TO), "destination", &target));
    TRY(find_function(d, clause(q, CLAUSE_FROM), source, target, &function));
    TRY(check_name(d, NULL, name, schema));
    if (is_default) {
        TRY(refuse_second_default(d, schema, source, target));
    }
    TRY(ddl_keep_role(d, d->v->role));
    TRY(catalog_draw_oid(d->cx, d->v, &oid));
    const HeapValue row[] = {[pg_conversion_oid] = cat_oid(oid),
                             [pg_conversion_conname] = cat_str(name),
                             [pg_conversion_connamespace] = cat_oid(schema),
                             [pg_conversion_conowner] = cat_oid(d->v->role),
                             [pg_conversion_conforencoding] = cat_int4((int32_t)source),
                             [pg_conversion_contoencoding] = cat_int4((int32_t)target),
                             [pg_conversion_conproc] = cat_oid(function),
                             [pg_conversion_condefault] = cat_bool(is_default)};
    TRY(cat_insert(d->cx, d->v, CAT_pg_conversion, row));
    return catalog_depend(d->cx, d->v, (CatAddress){CLASS_CONVERSION, oid, 0}, (CatAddress){CLASS_NAMESPACE, schema, 0},
                          'n');
}
