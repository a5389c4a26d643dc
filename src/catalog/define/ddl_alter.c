/*
 * catalog/define/ddl_alter.c: changes of what a relation is called, whose it is, and how it is described.
 */
#include <stdlib.h>

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/frozen_xid.h"
#include "catalog/statistics/page_counts.h"

enum { OID_NAMESPACE_CLASS = 2615, OID_CLASS_CLASS = 1259, OID_TYPE_CLASS = 1247 };

STATUS catalog_set_relation(Ctx *cx, CatView *v, Oid oid, unsigned column, HeapValue value)
{
    return class_update(cx, v, oid, column, value);
}

STATUS catalog_touch_relation(Ctx *cx, CatView *v, Oid oid)
{
    return cat_changed_relation(cx, v, oid);
}

STATUS catalog_set_statistics(Ctx *cx, CatView *v, Oid oid, uint32_t pages, float rows)
{
    return catalog_set_page_counts(cx, v, oid, pages, pages, rows);
}

STATUS catalog_set_page_counts(Ctx *cx, CatView *v, Oid oid, uint32_t pages, uint32_t plain_pages, float rows)
{
    const uint32_t visible = plain_pages < pages ? plain_pages : 0;
    CatRow row;
    HeapValue key = cat_oid(oid);
    const CatSet sets[] = {{pg_class_relpages, cat_int4((int32_t)pages)},
                           {pg_class_reltuples, cat_float4(rows)},
                           {pg_class_relallvisible, cat_int4((int32_t)visible)},
                           {pg_class_relfrozenxid, cat_oid(CAT_FROZEN_XID)},
                           {pg_class_relminmxid, cat_oid(CAT_MIN_MULTIXACT)}};
    Status st = cat_find_one(cx, v, pg_class_oid_index, &key, 1, &row);
    if (st != ST_OK || row.values == NULL) {
        return st == ST_OK ? err_set(cx->err, ST_UNDEFINED_TABLE, "relation with OID %u does not exist", oid) : st;
    }
    const bool is_old = lacks_frozen_xid(&row);
    if (!is_old && row.values[pg_class_relpages].u32 == pages && row.values[pg_class_reltuples].f32 == rows &&
        row.values[pg_class_relallvisible].u32 == visible) {
        return ST_OK; /* plans that name the relation stay good */
    }
    st = cat_changed_relation(cx, v, oid);
    return st == ST_OK ? cat_set(cx, v, CAT_pg_class, &row, sets, is_old ? ARRAY_LEN(sets) : 3) : st;
}

STATUS catalog_set_type_owner(Ctx *cx, CatView *v, Oid type, Oid owner)
{
    CatRow row;
    const HeapValue key = cat_oid(type);
    TRY(cat_find_one(cx, v, pg_type_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    const Oid array = cat_get_oid(&row.values[pg_type_typarray]);
    CatSet sets[] = {{pg_type_typowner, cat_oid(owner)}, {pg_type_typacl, row.values[pg_type_typacl]}};
    TRY(acl_change_owner(cx, v, cat_get_oid(&row.values[pg_type_typowner]), owner, &sets[1].value));
    TRY(cat_set(cx, v, CAT_pg_type, &row, sets, ARRAY_LEN(sets)));
    return array != 0 ? catalog_set_type_owner(cx, v, array, owner) : ST_OK;
}

static STATUS columns_set_owner(Ctx *cx, CatView *v, Oid table, Oid from, Oid to)
{
    CatRowSet rows = {0};
    HeapValue key = cat_oid(table);
    Status st = cat_find(cx, v, pg_attribute_relid_attnum_index, &key, 1, &rows);
    for (uint32_t i = 0; st == ST_OK && i < rows.n; i++) {
        const HeapValue *r = rows.rows[i].values;
        HeapValue acl = r[pg_attribute_attacl];
        if (acl.state == HEAP_PRESENT) {
            st = acl_change_owner(cx, v, from, to, &acl);
            st = st == ST_OK ? catalog_set_attribute(cx, v, table, (int16_t)r[pg_attribute_attnum].u16,
                                                     pg_attribute_attacl, acl)
                             : st;
        }
    }
    return st;
}

/* Its ACLs, if it has any, say the same of the new owner. */
static STATUS class_set_owner(Ctx *cx, CatView *v, Oid oid, Oid from, Oid to)
{
    CatRow row;
    HeapValue key = cat_oid(oid), acl = {.state = HEAP_NULL};
    Status st = class_update(cx, v, oid, pg_class_relowner, cat_oid(to));
    st = st == ST_OK ? cat_find_one(cx, v, pg_class_oid_index, &key, 1, &row) : st;
    if (st == ST_OK && row.values != NULL) {
        acl = row.values[pg_class_relacl];
        st = acl_change_owner(cx, v, from, to, &acl);
    }
    st = st == ST_OK && acl.state == HEAP_PRESENT ? class_update(cx, v, oid, pg_class_relacl, acl) : st;
    return st == ST_OK ? columns_set_owner(cx, v, oid, from, to) : st;
}

STATUS catalog_set_owner(Ctx *cx, CatView *v, Oid table, Oid owner)
{
    CatRelation *rel;
    Status st = catalog_relation(cx, v, table, &rel);
    if (st != ST_OK) {
        return st;
    }
    st = class_set_owner(cx, v, table, rel->owner, owner);
    for (unsigned i = 0; st == ST_OK && i < rel->n_indexes; i++) {
        st = class_update(cx, v, rel->indexes[i].oid, pg_class_relowner, cat_oid(owner));
    }
    if (st == ST_OK && rel->row_type != 0) {
        st = catalog_set_type_owner(cx, v, rel->row_type, owner);
    }
    catalog_release(rel);
    return st;
}

/* ---- another schema ---- */

static STATUS move_type(Ctx *cx, CatView *v, Oid type, Oid schema)
{
    Oid array;
    Status st = type_update(cx, v, type, pg_type_typnamespace, cat_oid(schema), &array);
    return st == ST_OK && array != 0 ? move_type(cx, v, array, schema) : st;
}

static STATUS move_constraints(Ctx *cx, CatView *v, const CatRelation *rel, Oid schema)
{
    Status st = ST_OK;
    for (unsigned i = 0; st == ST_OK && i < rel->n_constraints; i++) {
        st = catalog_set_constraint(cx, v, rel->oid, rel->constraints[i].oid, pg_constraint_connamespace,
                                    cat_oid(schema));
    }
    return st;
}

static STATUS move_relation(Ctx *cx, CatView *v, Oid oid, Str name, Oid from, Oid to)
{
    Oid other;
    CatObject schema;
    Status st = catalog_relation_oid(cx, v, to, name, &other);
    if (st == ST_OK && other != 0) {
        st = catalog_object(cx, v, CAT_SCHEMA, to, &schema);
        return st == ST_OK ? err_set(cx->err, ST_DUPLICATE_TABLE, "relation \"%.*s\" already exists in schema \"%s\"",
                                     (int)name.len, name.p, schema.name)
                           : st;
    }
    st = st == ST_OK ? cat_changed_name(cx, v, from, name) : st;
    st = st == ST_OK ? cat_changed_name(cx, v, to, name) : st;
    return st == ST_OK ? class_update(cx, v, oid, pg_class_relnamespace, cat_oid(to)) : st;
}

STATUS catalog_set_schema(Ctx *cx, CatView *v, Oid oid, Oid schema)
{
    CatRelation *rel;
    const CatAddress object = {OID_CLASS_CLASS, oid, 0};
    Status st = catalog_relation(cx, v, oid, &rel);
    if (st != ST_OK) {
        return st;
    }
    st = move_relation(cx, v, oid, str_from(rel->name), rel->schema, schema);
    for (unsigned i = 0; st == ST_OK && i < rel->n_indexes; i++) {
        st = move_relation(cx, v, rel->indexes[i].oid, str_from(rel->indexes[i].name), rel->schema, schema);
    }
    if (st == ST_OK && rel->row_type != 0) {
        st = move_type(cx, v, rel->row_type, schema);
    }
    if (st == ST_OK) {
        st = move_constraints(cx, v, rel, schema);
    }
    if (st == ST_OK) {
        st = catalog_independent(cx, v, object, (CatAddress){OID_NAMESPACE_CLASS, rel->schema, 0});
    }
    if (st == ST_OK) {
        st = catalog_depend(cx, v, object, (CatAddress){OID_NAMESPACE_CLASS, schema, 0}, 'n');
    }
    catalog_release(rel);
    return st;
}

static STATUS move_checks(Ctx *cx, CatView *v, Oid domain, Oid schema)
{
    CatRowSet rows = {0};
    HeapValue key = cat_oid(domain);
    const CatSet set = {pg_constraint_connamespace, cat_oid(schema)};
    Status st = cat_find(cx, v, pg_constraint_contypid_index, &key, 1, &rows);
    for (uint32_t i = 0; st == ST_OK && i < rows.n; i++) {
        st = cat_set(cx, v, CAT_pg_constraint, &rows.rows[i], &set, 1);
    }
    return st;
}

STATUS catalog_move_type(Ctx *cx, CatView *v, Oid type, Oid schema)
{
    CatObject o;
    const CatAddress object = {OID_TYPE_CLASS, type, 0};
    Status st = catalog_object(cx, v, CAT_TYPE, type, &o);
    if (st == ST_OK && o.relation != 0) {
        st = move_relation(cx, v, o.relation, str_from(o.name), o.schema, schema);
    }
    st = st == ST_OK ? move_type(cx, v, type, schema) : st;
    st = st == ST_OK ? move_checks(cx, v, type, schema) : st;
    st = st == ST_OK ? catalog_independent(cx, v, object, (CatAddress){OID_NAMESPACE_CLASS, o.schema, 0}) : st;
    return st == ST_OK ? catalog_depend(cx, v, object, (CatAddress){OID_NAMESPACE_CLASS, schema, 0}, 'n') : st;
}

STATUS catalog_set_constraint(Ctx *cx, CatView *v, Oid table, Oid constraint, unsigned column, HeapValue value)
{
    CatRow row;
    HeapValue key = cat_oid(constraint);
    const CatSet set = {column, value};
    Status st = cat_find_one(cx, v, pg_constraint_oid_index, &key, 1, &row);
    if (st == ST_OK && row.values == NULL) {
        return err_set(cx->err, ST_UNDEFINED_OBJECT, "constraint %u does not exist", constraint);
    }
    if (st == ST_OK) {
        st = cat_changed_relation(cx, v, table);
    }
    st = st == ST_OK ? cat_set(cx, v, CAT_pg_constraint, &row, &set, 1) : st;
    return st == ST_OK ? triggers_follow_constraint(cx, v, constraint) : st;
}

STATUS catalog_rename_constraint(Ctx *cx, CatView *v, Oid table, Oid constraint, Str name)
{
    CatRow other;
    HeapValue named[3] = {cat_oid(table), cat_oid(0), cat_str(name)};
    Status st = check_name(cx, name);
    if (st == ST_OK) {
        st = cat_find_one(cx, v, pg_constraint_conrelid_contypid_conname_index, named, 3, &other);
    }
    if (st == ST_OK && other.values != NULL) {
        return err_set(cx->err, ST_DUPLICATE_OBJECT, "constraint \"%.*s\" already exists", (int)name.len, name.p);
    }
    return st == ST_OK ? catalog_set_constraint(cx, v, table, constraint, pg_constraint_conname, cat_str(name)) : st;
}
