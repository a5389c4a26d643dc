/*
 * catalog/define/ddl_rows.c: rows that several changes write: pg_class, pg_attribute, pg_type, pg_attrdef.
 */
#include "catalog/catalog_int.h"
#include "catalog/frozen_xid.h"
#include "catalog/shard/oid_tape.h"
#include "types/extensions/extension.h"

enum { OID_TYPE_CLASS = 1247, OID_CLASS_CLASS = 1259, OID_ATTRDEF_CLASS = 2604 };

/* PostgreSQL cuts names that are too long when it reads them; what comes here longer is an error of the caller. */
STATUS check_name(Ctx *cx, Str name)
{
    if (name.len == 0) {
        return err_set(cx->err, ST_INVALID_NAME, "zero-length name");
    }
    return name.len <= CAT_NAME_MAX
               ? ST_OK
               : err_set(cx->err, ST_NAME_TOO_LONG, "name \"%.*s\" is too long", (int)name.len, name.p);
}

/* ---- pg_class ---- */

STATUS class_add(Ctx *cx, CatView *v, Oid oid, Oid schema, Str name, Oid row_type, Oid method, char kind,
                 unsigned n_columns)
{
    HeapValue r[CAT_COLUMNS_MAX];
    cat_blank(v, CAT_pg_class, r);
    r[pg_class_oid] = cat_oid(oid);
    r[pg_class_relname] = cat_str(name);
    r[pg_class_relnamespace] = cat_oid(schema);
    r[pg_class_reltype] = cat_oid(row_type);
    r[pg_class_relowner] = cat_oid(v->role);
    r[pg_class_relam] = cat_oid(method);
    r[pg_class_relfilenode] = cat_oid(kind == 'v' || kind == 'c' || kind == 'f' ? 0 : oid);
    r[pg_class_reltuples] = cat_float4(kind == 'S' ? 1 : -1);
    r[pg_class_relpages] = cat_int4(kind == 'S');
    r[pg_class_relpersistence] = cat_char(schema != 0 && schema == v->temp ? 't' : 'p');
    r[pg_class_relkind] = cat_char(kind);
    r[pg_class_relnatts] = cat_int2((int16_t)n_columns);
    r[pg_class_relispopulated] = cat_bool(true);
    r[pg_class_relhasrules] = cat_bool(kind == 'v' || kind == 'm');
    r[pg_class_relreplident] = cat_char(kind == 'r' || kind == 'm' ? 'd' : 'n');
    r[pg_class_relfrozenxid] = cat_oid(relkind_has_frozen_xid(kind) ? CAT_FROZEN_XID : 0);
    r[pg_class_relminmxid] = cat_oid(relkind_has_frozen_xid(kind) ? CAT_MIN_MULTIXACT : 0);
    Status st = cat_changed_relation(cx, v, oid);
    if (st == ST_OK) {
        st = cat_changed_name(cx, v, schema, name);
    }
    if (st == ST_OK) {
        st = cat_insert(cx, v, CAT_pg_class, r);
    }
    if (st == ST_UNIQUE_VIOLATION) { /* another transaction was faster */
        err_clear(cx->err);
        return err_set(cx->err, ST_DUPLICATE_TABLE, "relation \"%.*s\" already exists", (int)name.len, name.p);
    }
    return st;
}

STATUS class_update(Ctx *cx, CatView *v, Oid oid, unsigned column, HeapValue value)
{
    CatRow row;
    HeapValue key = cat_oid(oid);
    const CatSet set = {column, value};
    Status st = cat_find_one(cx, v, pg_class_oid_index, &key, 1, &row);
    if (st != ST_OK || row.values == NULL) {
        return st == ST_OK ? err_set(cx->err, ST_UNDEFINED_TABLE, "relation with OID %u does not exist", oid) : st;
    }
    st = cat_changed_relation(cx, v, oid);
    return st == ST_OK ? cat_set(cx, v, CAT_pg_class, &row, &set, 1) : st;
}

STATUS type_update(Ctx *cx, CatView *v, Oid oid, unsigned column, HeapValue value, Oid *out_array)
{
    CatRow row;
    HeapValue key = cat_oid(oid);
    const CatSet set = {column, value};
    *out_array = 0;
    Status st = cat_find_one(cx, v, pg_type_oid_index, &key, 1, &row);
    if (st != ST_OK || row.values == NULL) {
        return st;
    }
    *out_array = cat_get_oid(&row.values[pg_type_typarray]);
    return cat_set(cx, v, CAT_pg_type, &row, &set, 1);
}

/* ---- pg_attribute ---- */

static int type_length(Oid oid, char *out_align, char *out_storage, bool *out_byval)
{
    const TypeRow *t = type_by_oid(oid);
    *out_align = t != NULL ? t->align : 'i';
    *out_storage = t != NULL ? t->storage : 'p';
    *out_byval = t != NULL && t->byval;
    return t != NULL ? t->len : 4;
}

static void put_type(const ValueType *t, HeapValue *r)
{
    char align, storage;
    bool byval;
    int len = type_length(t->oid, &align, &storage, &byval);
    r[pg_attribute_atttypid] = cat_oid(type_declared(t));
    r[pg_attribute_attlen] = cat_int2((int16_t)len);
    r[pg_attribute_attndims] = cat_int4(type_element(t->oid) != 0 && len == -1 ? 1 : 0);
    r[pg_attribute_atttypmod] = cat_int4(t->domain != 0 ? -1 : t->typmod); /* a domain has its own */
    r[pg_attribute_attbyval] = cat_bool(byval);
    r[pg_attribute_attalign] = cat_char(align);
    r[pg_attribute_attstorage] = cat_char(storage);
    r[pg_attribute_attcollation] = cat_oid(t->collation);
}

STATUS attribute_retype(Ctx *cx, CatView *v, Oid rel, int16_t attnum, const ValueType *t)
{
    CatRow row;
    HeapValue key[] = {cat_oid(rel), cat_int2(attnum)}, now[CAT_COLUMNS_MAX];
    Status st = cat_changed_relation(cx, v, rel);
    if (st == ST_OK) {
        st = cat_find_one(cx, v, pg_attribute_relid_attnum_index, key, ARRAY_LEN(key), &row);
    }
    if (st != ST_OK || row.values == NULL) {
        return st == ST_OK
                   ? err_set(cx->err, ST_UNDEFINED_COLUMN, "column %d of relation %u does not exist", attnum, rel)
                   : st;
    }
    memcpy(now, row.values, v->catalog->columns[CAT_pg_attribute].n * sizeof *now);
    put_type(t, now);
    st = cat_update(cx, v, CAT_pg_attribute, &row, now);
    if (st != ST_OK) {
        return st;
    }
    /* As in PostgreSQL, the row's xmin changes even if the type stays. That tells `rustdb migrate` of a USING clause. */
    return cat_renew(cx, v, CAT_pg_attribute, pg_attribute_relid_attnum_index, key, ARRAY_LEN(key),
                     pg_attribute_attlen);
}

STATUS attribute_add(Ctx *cx, CatView *v, Oid rel, int16_t attnum, Str name, const ValueType *t, bool not_null,
                     bool has_default)
{
    HeapValue r[CAT_COLUMNS_MAX];
    cat_blank(v, CAT_pg_attribute, r);
    r[pg_attribute_attrelid] = cat_oid(rel);
    r[pg_attribute_attname] = cat_str(name);
    put_type(t, r);
    r[pg_attribute_attstattarget] = cat_int4(attnum > 0 ? -1 : 0);
    r[pg_attribute_attnum] = cat_int2(attnum);
    r[pg_attribute_attcacheoff] = cat_int4(-1);
    r[pg_attribute_attcompression] = cat_char('\0');
    r[pg_attribute_attnotnull] = cat_bool(not_null);
    r[pg_attribute_atthasdef] = cat_bool(has_default);
    r[pg_attribute_attislocal] = cat_bool(true);
    return cat_insert(cx, v, CAT_pg_attribute, r);
}

/* ---- pg_attrdef ---- */

/* Replaces the default of a column; an empty text removes it. The flag in pg_attribute is the caller's. */
STATUS default_set(Ctx *cx, CatView *v, Oid rel, int16_t attnum, Str text)
{
    Oid oid;
    CatRow old;
    HeapValue key[2] = {cat_oid(rel), cat_int2(attnum)};
    Status st = cat_find_one(cx, v, pg_attrdef_adrelid_adnum_index, key, 2, &old);
    if (st == ST_OK && old.values != NULL) {
        st = depend_drop(cx, v, OID_ATTRDEF_CLASS, cat_get_oid(&old.values[pg_attrdef_oid]));
        if (st == ST_OK) {
            st = cat_delete(cx, v, CAT_pg_attrdef, &old);
        }
    }
    if (st != ST_OK || text.len == 0) {
        return st;
    }
    st = catalog_draw_oid(cx, v, &oid);
    if (st == ST_OK) {
        HeapValue r[] = {cat_oid(oid), cat_oid(rel), cat_int2(attnum), cat_str(text)};
        st = cat_insert(cx, v, CAT_pg_attrdef, r);
    }
    return st == ST_OK ? depend_add(cx, v, OID_ATTRDEF_CLASS, oid, 0, OID_CLASS_CLASS, rel, attnum, 'a') : st;
}

STATUS catalog_reword_default(Ctx *cx, CatView *v, Oid table, int16_t attnum, Str text)
{
    CatRow row;
    HeapValue key[2] = {cat_oid(table), cat_int2(attnum)};
    Status st = cat_changed_relation(cx, v, table);
    if (st == ST_OK) {
        st = cat_find_one(cx, v, pg_attrdef_adrelid_adnum_index, key, 2, &row);
    }
    if (st != ST_OK || row.values == NULL) {
        return st;
    }
    HeapValue now[] = {row.values[pg_attrdef_oid], key[0], key[1], cat_str(text)};
    return cat_update(cx, v, CAT_pg_attrdef, &row, now);
}

/* ---- pg_type: a type and that of its arrays ---- */

Oid cat_function_named(const char *name)
{
    uint32_t first;
    return fn_by_name(str_from(name), &first) > 0 ? fn_rows[fn_name_index[first]].oid : extension_function_named(name);
}

STATUS type_add(Ctx *cx, CatView *v, const TypeNew *t)
{
    HeapValue r[CAT_COLUMNS_MAX];
    bool is_array = t->element != 0;
    cat_blank(v, CAT_pg_type, r);
    r[pg_type_oid] = cat_oid(t->oid);
    r[pg_type_typname] = cat_str(t->name);
    r[pg_type_typnamespace] = cat_oid(t->schema);
    r[pg_type_typowner] = cat_oid(v->role);
    r[pg_type_typlen] = cat_int2(t->len);
    r[pg_type_typbyval] = cat_bool(t->byval);
    r[pg_type_typtype] = cat_char(t->kind);
    r[pg_type_typcategory] = cat_char(t->category);
    r[pg_type_typisdefined] = cat_bool(true);
    r[pg_type_typdelim] = cat_char(t->delimiter != 0 ? t->delimiter : ',');
    r[pg_type_typrelid] = cat_oid(t->relation);
    r[pg_type_typelem] = cat_oid(t->element);
    r[pg_type_typarray] = cat_oid(t->array);
    r[pg_type_typsubscript] = cat_oid(is_array ? cat_function_named("array_subscript_handler") : 0);
    r[pg_type_typinput] = cat_oid(cat_function_named(t->functions[0]));
    r[pg_type_typoutput] = cat_oid(cat_function_named(t->functions[1]));
    r[pg_type_typreceive] = cat_oid(cat_function_named(t->functions[2]));
    r[pg_type_typsend] = cat_oid(cat_function_named(t->functions[3]));
    r[pg_type_typanalyze] = cat_oid(is_array ? cat_function_named("array_typanalyze") : 0);
    r[pg_type_typalign] = cat_char(t->align);
    r[pg_type_typstorage] = cat_char(t->storage);
    r[pg_type_typtypmod] = cat_int4(-1);
    if (t->domain != NULL) {
        r[pg_type_typbasetype] = cat_oid(t->domain->type);
        r[pg_type_typtypmod] = cat_int4(t->domain->typmod);
        r[pg_type_typndims] = cat_int4(t->domain->dimensions);
        r[pg_type_typcollation] = cat_oid(t->domain->collation);
        r[pg_type_typnotnull] = cat_bool(t->domain->not_null);
    }
    if (t->domain != NULL && t->domain->default_text.len != 0) {
        r[pg_type_typdefaultbin] = cat_str(t->domain->default_text);
        r[pg_type_typdefault] = cat_str(t->domain->default_shown);
    }
    return cat_insert(cx, v, CAT_pg_type, r);
}

/* "_name", with more underscores and cut as need be until it is free. */
STATUS type_array_name(Ctx *cx, CatView *v, Oid schema, Str name, char out[CAT_NAME_MAX + 1])
{
    for (unsigned n = 1; n < CAT_NAME_MAX; n++) {
        CatRow row;
        memset(out, '_', n);
        size_t len = utf8_clip(name.p, name.len, CAT_NAME_MAX - n);
        memcpy(out + n, name.p, len);
        out[n + len] = '\0';
        HeapValue key[2] = {cat_text(out), cat_oid(schema)};
        Status st = cat_find_one(cx, v, pg_type_typname_nsp_index, key, 2, &row);
        if (st != ST_OK || row.values == NULL) {
            return st;
        }
    }
    return err_set(cx->err, ST_DUPLICATE_OBJECT, "could not form array type name for type \"%.*s\"", (int)name.len,
                   name.p);
}

STATUS type_add_array(Ctx *cx, CatView *v, const TypeNew *of)
{
    char name[CAT_NAME_MAX + 1];
    Status st = type_array_name(cx, v, of->schema, of->name, name);
    if (st == ST_OK) {
        TypeNew t = {.oid = of->array,
                     .element = of->oid,
                     .schema = of->schema,
                     .name = str_from(name),
                     .kind = 'b',
                     .category = 'A',
                     .align = of->align == 'd' ? 'd' : 'i',
                     .storage = 'x',
                     .delimiter = of->delimiter,
                     .len = -1,
                     .functions = {"array_in", "array_out", "array_recv", "array_send"}};
        st = type_add(cx, v, &t);
    }
    return st == ST_OK ? depend_add(cx, v, OID_TYPE_CLASS, of->array, 0, OID_TYPE_CLASS, of->oid, 0, 'i') : st;
}

STATUS reject_duplicate_type(Ctx *cx, CatView *v, Oid schema, Str name, bool of_relation)
{
    CatRow row;
    HeapValue key[2] = {cat_str(name), cat_oid(schema)};
    Status st = cat_find_one(cx, v, pg_type_typname_nsp_index, key, 2, &row);
    if (st == ST_OK && row.values != NULL) {
        st = err_set(cx->err, ST_DUPLICATE_OBJECT, "type \"%.*s\" already exists", (int)name.len, name.p);
        if (of_relation) {
            err_hint(cx->err, "A relation has an associated type of the same name, so you must use a name that doesn't "
                              "conflict with any existing type.");
        }
    }
    return st;
}

STATUS type_pair_create(Ctx *cx, CatView *v, Oid relation, Oid schema, Str name, Oid *out_type)
{
    TypeNew t = {.relation = relation,
                 .schema = schema,
                 .name = name,
                 .kind = 'c',
                 .category = 'C',
                 .align = 'd',
                 .storage = 'x',
                 .len = -1,
                 .functions = {"record_in", "record_out", "record_recv", "record_send"}};
    Status st = reject_duplicate_type(cx, v, schema, name, true);
    st = st == ST_OK ? catalog_draw_oid(cx, v, &t.oid) : st;
    st = st == ST_OK ? catalog_draw_oid(cx, v, &t.array) : st;
    st = st == ST_OK ? type_add(cx, v, &t) : st;
    st = st == ST_OK ? type_add_array(cx, v, &t) : st;
    *out_type = t.oid;
    return st == ST_OK ? depend_add(cx, v, OID_TYPE_CLASS, t.oid, 0, OID_CLASS_CLASS, relation, 0, 'i') : st;
}
