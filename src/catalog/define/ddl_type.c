/*
 * catalog/define/ddl_type.c: types that users define.
 */
#include "catalog/catalog_int.h"
#include "catalog/objects/collation.h"
#include "catalog/shard/oid_tape.h"
#include "types/range/range.h"

enum { OID_TYPE_CLASS = 1247, OID_CLASS_CLASS = 1259, OID_NAMESPACE_CLASS = 2615 };

/* The OID of an enum says that it is one (types/value.h): it is made of one that is given once like all others. */
static STATUS enum_oids(Ctx *cx, CatView *v, TypeNew *t)
{
    Oid number;
    Status st = catalog_draw_oid(cx, v, &number);
    if (st == ST_OK) {
        t->oid = OID_ENUM_FIRST + 2 * number;
        t->array = t->oid + 1;
        ASSERT(type_array(t->oid) == t->array && type_element(t->array) == t->oid);
    }
    return st;
}

static STATUS add_with_array(Ctx *cx, CatView *v, const TypeNew *t)
{
    Status st = type_add(cx, v, t);
    st = st == ST_OK ? depend_add(cx, v, OID_TYPE_CLASS, t->oid, 0, OID_NAMESPACE_CLASS, t->schema, 0, 'n') : st;
    return st == ST_OK ? type_add_array(cx, v, t) : st;
}

STATUS catalog_create_enum(Ctx *cx, CatView *v, Oid schema, Str name, const Str *labels, uint32_t n, Oid *out_oid)
{
    TypeNew t = {.schema = schema,
                 .name = name,
                 .kind = 'e',
                 .category = 'E',
                 .align = 'i',
                 .storage = 'p',
                 .len = 4,
                 .byval = true,
                 .functions = {"enum_in", "enum_out", "enum_recv", "enum_send"}};
    Status st = check_name(cx, name);
    st = st == ST_OK ? reject_duplicate_type(cx, v, schema, name, false) : st;
    st = st == ST_OK ? enum_oids(cx, v, &t) : st;
    st = st == ST_OK ? add_with_array(cx, v, &t) : st;
    st = st == ST_OK ? enum_create_labels(cx, v, t.oid, labels, n) : st;
    if (st == ST_OK) {
        *out_oid = t.oid;
    }
    return st;
}

STATUS catalog_create_domain(Ctx *cx, CatView *v, Oid schema, Str name, const CatDomainNew *domain, Oid *out_oid)
{
    ValueType base;
    CatDomainNew with = *domain;
    Status st = check_name(cx, name);
    st = st == ST_OK ? reject_duplicate_type(cx, v, schema, name, false) : st;
    st = st == ST_OK ? catalog_value_type(cx, v, domain->type, domain->typmod, &base) : st;
    if (st != ST_OK) {
        return st;
    }
    const TypeRow *row = type_by_oid(base.oid);
    with.collation = domain->collation != 0 ? domain->collation : base.collation;
    TypeNew t = {.schema = schema,
                 .name = name,
                 .kind = 'd',
                 .category = base.oid == OID_RECORD ? 'C' : base.oid == OID_RECORD_ARRAY ? 'A' : row->category,
                 .align = row->align,
                 .storage = row->storage,
                 .delimiter = row->delim,
                 .len = row->len,
                 .byval = row->byval,
                 .functions = {"domain_in", row->output, "domain_recv", row->send},
                 .domain = &with};
    st = catalog_draw_oid(cx, v, &t.oid);
    st = st == ST_OK ? catalog_draw_oid(cx, v, &t.array) : st;
    st = st == ST_OK ? add_with_array(cx, v, &t) : st;
    st = st == ST_OK ? depend_add(cx, v, OID_TYPE_CLASS, t.oid, 0, OID_TYPE_CLASS, domain->type, 0, 'n') : st;
    st = st == ST_OK ? catalog_depend_on_collation(cx, v, (CatAddress){OID_TYPE_CLASS, t.oid, 0}, with.collation) : st;
    if (st == ST_OK) {
        *out_oid = t.oid;
    }
    return st;
}

STATUS catalog_create_composite(Ctx *cx, CatView *v, Oid schema, Str name, const CatColumnNew *columns, unsigned n)
{
    Oid relation = 0;
    CatRelation *rel;
    ShapeColumn *shape = ARENA_ARRAY(cx->arena, ShapeColumn, n + 1u);
    Status st = shape != NULL ? reject_duplicate_type(cx, v, schema, name, false) : ctx_nomem(cx, n * sizeof *shape);
    st = st == ST_OK ? relation_create(cx, v, schema, name, 'c', columns, n, shape, &relation) : st;
    st = st == ST_OK ? catalog_relation(cx, v, relation, &rel) : st;
    if (st != ST_OK) {
        return st;
    }
    CatAddress whole = {OID_TYPE_CLASS, rel->row_type, 0}, part = {OID_CLASS_CLASS, relation, 0};
    CatAddress place = {OID_NAMESPACE_CLASS, schema, 0};
    catalog_release(rel);
    /* With tables it is the other way round. */
    st = catalog_independent(cx, v, whole, part);
    st = st == ST_OK ? catalog_independent(cx, v, part, place) : st;
    st = st == ST_OK ? catalog_depend(cx, v, part, whole, 'i') : st;
    return st == ST_OK ? catalog_depend(cx, v, whole, place, 'n') : st;
}

STATUS catalog_drop_composite(Ctx *cx, CatView *v, Oid relation)
{
    CatRelation *rel;
    Status st = catalog_relation(cx, v, relation, &rel);
    if (st == ST_OK) {
        st = class_drop(cx, v, rel);
        catalog_release(rel);
    }
    return st;
}

STATUS catalog_set_type(Ctx *cx, CatView *v, Oid type, unsigned column, HeapValue value)
{
    Oid array;
    return type_update(cx, v, type, column, value, &array);
}

STATUS catalog_drop_type(Ctx *cx, CatView *v, Oid type)
{
    Status st = type_is_enum(type) ? enum_drop_labels(cx, v, type) : ST_OK;
    const HeapValue key = cat_oid(type);
    if (st == ST_OK && type_is_range(type)) {
        st = delete_where(cx, v, pg_range_rngtypid_index, &key, 1);
        st = st == ST_OK ? type_drop(cx, v, multirange_type_of(type)) : st;
    }
    return st == ST_OK ? type_drop(cx, v, type) : st;
}

/* The type of its arrays is called after it. */
STATUS catalog_rename_type(Ctx *cx, CatView *v, Oid type, Str name)
{
    CatObject o;
    Oid array;
    char array_name[CAT_NAME_MAX + 1];
    Status st = catalog_object(cx, v, CAT_TYPE, type, &o);
    st = st == ST_OK ? check_name(cx, name) : st;
    st = st == ST_OK ? reject_duplicate_type(cx, v, o.schema, name, false) : st;
    st = st == ST_OK ? type_update(cx, v, type, pg_type_typname, cat_str(name), &array) : st;
    if (st != ST_OK || array == 0) {
        return st;
    }
    st = type_array_name(cx, v, o.schema, name, array_name);
    return st == ST_OK ? type_update(cx, v, array, pg_type_typname, cat_text(array_name), &array) : st;
}
