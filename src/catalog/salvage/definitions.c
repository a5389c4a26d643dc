/*
 * catalog/salvage/definitions.c: making the catalog tables agree with each other after some have lost rows.
 *
 * Rows of users' tables are kept whenever their storage is known: a database, schema, table or column whose catalog row
 * is lost gets a new one, named "recovered_" and its number. Anything else that is incomplete is removed.
 */
#include <stdio.h>

#include "base/try.h"
#include "catalog/builtin/rows_int.h"
#include "catalog/rights/shared_depend.h"
#include "catalog/salvage/salvage_int.h"
#include "catalog/shard/database_owner.h"
#include "catalog/upgrade/upgrade_int.h"

enum { OID_CLASS_CLASS = 1259 };

typedef struct Mending {
    CatSalvage *salvage;
    CatView view;
    const char *where; /* names the database in reports */
} Mending;

typedef struct Name {
    char text[CAT_NAME_MAX + 1];
} Name;

static Name recovered_name(uint32_t number)
{
    Name name;
    (void)snprintf(name.text, sizeof name.text, "recovered_%u", number);
    return name;
}

/* *out_row.values is NULL if there is none. */
static Status find(Ctx *cx, Mending *m, CatIndexNo index, Oid oid, CatRow *out_row)
{
    const HeapValue key = cat_oid(oid);
    return cat_find_one(cx, &m->view, index, &key, 1, out_row);
}

/* ---- the shared catalogs ---- */

typedef struct Insertion {
    Ctx *cx;
    CatView *view;
} Insertion;

static Status insert_database(void *arg, const HeapValue *row)
{
    const Insertion *i = arg;
    return cat_insert(i->cx, i->view, CAT_pg_database, row);
}

static Status restore_database(Ctx *cx, Mending *m, Oid oid)
{
    CatSalvage *s = m->salvage;
    const char *name = oid == OID_TEMPLATE1 ? "template1" : oid == OID_POSTGRES_DB ? "postgres" : NULL;
    name = name != NULL ? name : arena_printf(&s->arena, "%s", recovered_name(oid).text);
    const char *row = name == NULL ? NULL
                                   : arena_printf(cx->arena, "%u|%s|10|6|c|%s|true|-1|3|1|1663|C|C|~|~|~\n", oid, name,
                                                  oid == OID_TEMPLATE1 ? "true" : "false");
    if (row == NULL || !u64map_put(&s->database_names, oid, (uintptr_t)name)) {
        return ctx_nomem(cx, CAT_NAME_MAX);
    }
    salvage_report(s->report, FINDING_LOSS, "Database %u has lost its name, owner and privileges. It is now \"%s\".",
                   oid, name);
    Insertion insertion = {cx, &m->view};
    return builtin_text_rows(&(BuiltinRows){cx, s->catalog, CAT_pg_database, "postgres", insert_database, &insertion},
                             str_from(row));
}

static Status mend_shared(Ctx *cx, Mending *m)
{
    CatSalvage *s = m->salvage;
    uint64_t name;
    for (size_t i = 0; i < s->placements.n; i++) {
        const Oid database = s->placements.v[i].database;
        TRY(database == 0 || u64map_get(&s->database_names, database, &name) ? ST_OK
                                                                             : restore_database(cx, m, database));
    }
    /* A deferred template1 had no placement. */
    TRY(u64map_get(&s->database_names, OID_TEMPLATE1, &name) ? ST_OK : restore_database(cx, m, OID_TEMPLATE1));
    return catalog_skip_oids(cx, &m->view, s->highest_oid);
}

/* ---- tables ---- */

static Oid type_of_width(unsigned width)
{
    static const Oid types[] = {[HEAP_W1] = OID_CHAR, [HEAP_W2] = OID_INT2,  [HEAP_W4] = OID_INT4,
                                [HEAP_W8] = OID_INT8, [HEAP_W16] = OID_UUID, [HEAP_STRING] = OID_BYTEA};
    return types[width];
}

static Status restore_column(Ctx *cx, Mending *m, Oid table, Str table_name, const ShapeColumn *column)
{
    const HeapValue key[] = {cat_oid(table), cat_int2(column->attnum)};
    const ValueType type = value_type_of(type_of_width(column->width));
    const Name name = recovered_name((uint32_t)column->attnum);
    CatRow row;
    TRY(cat_find_one(cx, &m->view, pg_attribute_relid_attnum_index, key, ARRAY_LEN(key), &row));
    if (row.values != NULL) {
        return ST_OK;
    }
    salvage_report(
        m->salvage->report, FINDING_LOSS,
        "Column %d of table \"%.*s\" in %s has lost its name and type. It is now \"%s\" and shows the stored bytes.",
        column->attnum, (int)table_name.len, table_name.p, m->where, name.text);
    return attribute_add(cx, &m->view, table, column->attnum, str_from(name.text), &type, false, false);
}

/* The layouts say what the rows hold. Columns beyond them were added after the end of the log. */
static Status restore_columns(Ctx *cx, Mending *m, const CatRow *class_row, const Shape *shape)
{
    const HeapValue *table = &class_row->values[pg_class_oid];
    CatRowSet columns;
    int16_t count = 0;
    for (unsigned i = 0; i < shape->n_columns; i++) {
        const ShapeColumn *c = &shape->columns[i];
        count = c->attnum > count ? c->attnum : count;
        TRY(c->attnum > 0
                ? restore_column(cx, m, cat_get_oid(table), cat_get_str(&class_row->values[pg_class_relname]), c)
                : ST_OK);
    }
    TRY(cat_find(cx, &m->view, pg_attribute_relid_attnum_index, table, 1, &columns));
    for (uint32_t i = 0; i < columns.n; i++) {
        const bool beyond = (int16_t)columns.rows[i].values[pg_attribute_attnum].u16 > count;
        TRY(beyond ? cat_delete(cx, &m->view, CAT_pg_attribute, &columns.rows[i]) : ST_OK);
    }
    const CatSet set = {pg_class_relnatts, cat_int2(count)};
    return cat_set(cx, &m->view, CAT_pg_class, class_row, &set, 1);
}

static Status restore_class(Ctx *cx, Mending *m, Oid table, CatRow *out_row)
{
    const Name name = recovered_name(table);
    salvage_report(m->salvage->report, FINDING_LOSS,
                   "Table %u in %s has lost its name, owner and privileges. It is now \"public.%s\".", table, m->where,
                   name.text);
    TRY(class_add(cx, &m->view, table, OID_PUBLIC, str_from(name.text), 0, METHOD_HEAP, 'r', 0));
    return find(cx, m, pg_class_oid_index, table, out_row);
}

/* One layout of the columns as they are defined, which is right unless one was added later with a default. */
static Status guess_layouts(Ctx *cx, Mending *m, const StorageRow *old, const CatRow *class_row)
{
    const Oid table = cat_get_oid(&class_row->values[pg_class_oid]);
    uint32_t id = 1;
    CatRelation *rel;
    TRY(catalog_relation(cx, &m->view, table, &rel));
    Shape shape = {.n_columns = rel->n_columns, .n_layouts = 1, .layout_ids = &id, .layout_columns = &shape.n_columns};
    shape.columns = ARENA_ARRAY(cx->arena, ShapeColumn, rel->n_columns + 1U);
    for (unsigned i = 0; shape.columns != NULL && i < rel->n_columns; i++) {
        shape.columns[i] = (ShapeColumn){rel->columns[i].attnum, heap_newest(&rel->shape)->columns[i].width,
                                         heap_newest(&rel->shape)->columns[i].fixed_scale, heap_null()};
    }
    catalog_release(rel);
    if (shape.columns == NULL || !u64map_put(&m->salvage->guessed, relation_key(m->view.database, table), 0)) {
        return ctx_nomem(cx, sizeof shape);
    }
    TRY(cat_changed_relation(cx, &m->view, table));
    return storage_replace(cx, &m->view, old, &old->storage, TS_NONE, &shape);
}

static Status mend_stored(Ctx *cx, Mending *m, Oid relid)
{
    StorageRow stored;
    CatRow class_row;
    TRY(storage_find(cx, &m->view, m->view.database, relid, &stored));
    TRY(find(cx, m, pg_class_oid_index, relid, &class_row));
    if (stored.shape.n_layouts > 0 && stored.storage.root.v == PAGE_NONE.v) {
        TRY(class_row.values == NULL ? restore_class(cx, m, relid, &class_row) : ST_OK);
        return restore_columns(cx, m, &class_row, &stored.shape);
    }
    if (class_row.values == NULL) {
        salvage_report(m->salvage->report, FINDING_LOSS, "%s %u in %s has lost its definition. It is removed.",
                       stored.storage.root.v != 0 ? "Index" : "Relation", relid, m->where);
        return cat_delete(cx, &m->view, CAT_rdb_storage, &stored.row);
    }
    return ST_OK;
}

static Status mend_all_stored(Ctx *cx, Mending *m)
{
    const HeapValue key = cat_oid(m->view.database);
    CatRowSet stored;
    TRY(cat_find(cx, &m->view, rdb_storage_relation_index, &key, 1, &stored));
    for (uint32_t i = 0; i < stored.n; i++) {
        const Oid relid = cat_get_oid(&stored.rows[i].values[rdb_storage_relid]);
        const ArenaMark mark = arena_mark(cx->arena);
        TRY(relid >= OID_FIRST_NORMAL ? mend_stored(cx, m, relid) : ST_OK);
        arena_rewind(cx->arena, mark);
    }
    return ST_OK;
}

/* A table whose row in rdb_storage is lost is found through its own indexes. Its layouts are guessed later. */
static Status restore_storage(void *arg, Ctx *cx, const CatRow *index_row)
{
    Mending *m = arg;
    Placement p = {.database = m->view.database, .relid = cat_get_oid(&index_row->values[pg_index_indrelid])};
    const Placement *index =
        placement_find(m->salvage, p.database, cat_get_oid(&index_row->values[pg_index_indexrelid]));
    if (p.relid < OID_FIRST_NORMAL || index == NULL || placement_find(m->salvage, p.database, p.relid) != NULL) {
        return ST_OK;
    }
    TRY(placement_by_index(cx, m->salvage, &index->storage, &p.storage.object));
    if (p.storage.object.id.v == 0) {
        return ST_OK;
    }
    TRY(placement_put(cx, m->salvage, p));
    return storage_add(cx, &m->view, p.database, p.relid, &p.storage, TS_NONE, NULL);
}

/* ---- removing ---- */

/* By its rows alone: the relation cannot be loaded. Its pages are freed with all others that nothing names. */
static Status delete_rows_of(Ctx *cx, Mending *m, Oid oid)
{
    static const CatIndexNo by_relation[] = {
        pg_attribute_relid_attnum_index,  pg_attrdef_adrelid_adnum_index,
        pg_statistic_relid_att_inh_index, pg_statistic_ext_relid_index,
        pg_index_indexrelid_index,        pg_rewrite_rel_rulename_index,
        pg_sequence_seqrelid_index,       pg_class_oid_index,
    };
    const HeapValue key = cat_oid(oid), stored[] = {cat_oid(m->view.database), key};
    const HeapValue address[] = {cat_oid(OID_CLASS_CLASS), key};
    TRY(cat_changed_relation(cx, &m->view, oid));
    for (size_t i = 0; i < ARRAY_LEN(by_relation); i++) {
        TRY(delete_where(cx, &m->view, by_relation[i], &key, 1));
    }
    TRY(delete_where(cx, &m->view, pg_depend_depender_index, address, ARRAY_LEN(address)));
    TRY(delete_where(cx, &m->view, pg_depend_reference_index, address, ARRAY_LEN(address)));
    return delete_where(cx, &m->view, rdb_storage_relation_index, stored, ARRAY_LEN(stored));
}

static Status remove_relation(Ctx *cx, Mending *m, Oid oid)
{
    CatRow row;
    TRY(find(cx, m, pg_index_indexrelid_index, oid, &row)); /* the table of an index may be in the cache with it */
    TRY(row.values != NULL ? cat_changed_relation(cx, &m->view, cat_get_oid(&row.values[pg_index_indrelid])) : ST_OK);
    TRY(find(cx, m, pg_class_oid_index, oid, &row));
    if (row.values != NULL) {
        const Str name = cat_get_str(&row.values[pg_class_relname]);
        const char kind = (char)row.values[pg_class_relkind].u8;
        const Oid type = cat_get_oid(&row.values[pg_class_reltype]);
        salvage_report(m->salvage->report, FINDING_LOSS,
                       "%s \"%.*s\" in %s has lost a part of its definition. It is removed.",
                       kind == 'i'   ? "Index"
                       : kind == 'S' ? "Sequence"
                       : kind == 'v' ? "View"
                       : kind == 'f' ? "Foreign table"
                                     : "Table",
                       (int)name.len, name.p, m->where);
        TRY(cat_changed_name(cx, &m->view, cat_get_oid(&row.values[pg_class_relnamespace]), name));
        TRY(type != 0 ? type_drop(cx, &m->view, type) : ST_OK);
    }
    return delete_rows_of(cx, m, oid);
}

static Status remove_indexes_of(Ctx *cx, Mending *m, Oid table)
{
    const HeapValue key = cat_oid(table);
    CatRowSet indexes;
    TRY(cat_changed_relation(cx, &m->view, table));
    TRY(cat_find(cx, &m->view, pg_index_indrelid_index, &key, 1, &indexes));
    for (uint32_t i = 0; i < indexes.n; i++) {
        TRY(remove_relation(cx, m, cat_get_oid(&indexes.rows[i].values[pg_index_indexrelid])));
    }
    return ST_OK;
}

static Status remove_incomplete_index(void *arg, Ctx *cx, const CatRow *row)
{
    Mending *m = arg;
    const Oid index = cat_get_oid(&row->values[pg_index_indexrelid]),
              table = cat_get_oid(&row->values[pg_index_indrelid]);
    CatRow own, of_table;
    StorageRow stored;
    if (index < OID_FIRST_NORMAL) {
        return ST_OK;
    }
    TRY(find(cx, m, pg_class_oid_index, index, &own));
    TRY(find(cx, m, pg_class_oid_index, table, &of_table));
    const Status st = storage_find(cx, &m->view, m->view.database, index, &stored);
    TRY(st == ST_NOT_FOUND ? ST_OK : st);
    if (st == ST_OK && own.values != NULL && of_table.values != NULL) {
        return of_table.values[pg_class_relhasindex].u8 != 0
                   ? ST_OK
                   : class_update(cx, &m->view, table, pg_class_relhasindex, cat_bool(true));
    }
    return remove_relation(cx, m, index);
}

/* ---- each relation ---- */

static Status restore_schema(Ctx *cx, Mending *m, Oid schema)
{
    CatRow row;
    TRY(find(cx, m, pg_namespace_oid_index, schema, &row));
    if (row.values != NULL) {
        return ST_OK;
    }
    const Name name = recovered_name(schema);
    const HeapValue values[CAT_COLUMNS_MAX] = {cat_oid(schema), cat_text(name.text), cat_oid(OID_ADMIN), heap_null()};
    salvage_report(m->salvage->report, FINDING_LOSS,
                   "Schema %u in %s has lost its name, owner and privileges. It is now \"%s\".", schema, m->where,
                   name.text);
    return cat_insert(cx, &m->view, CAT_pg_namespace, values);
}

static Status can_load(Ctx *cx, Mending *m, Oid oid, bool *out_can)
{
    CatRelation *rel;
    const Status st = catalog_relation(cx, &m->view, oid, &rel);
    *out_can = false;
    if (salvage_can_pass(st)) {
        err_clear(cx->err);
        return ST_OK;
    }
    TRY(st);
    *out_can = (rel->kind != 'i' || rel->index_of != 0) && (rel->kind != 'v' || rel->view_text != NULL);
    catalog_release(rel);
    return ST_OK;
}

static Status mend_relation(void *arg, Ctx *cx, const CatRow *row)
{
    Mending *m = arg;
    const Oid oid = cat_get_oid(&row->values[pg_class_oid]);
    const char kind = cat_plain_kind((char)row->values[pg_class_relkind].u8);
    StorageRow stored;
    bool loads;
    if (oid < OID_FIRST_NORMAL) {
        return ST_OK;
    }
    TRY(restore_schema(cx, m, cat_get_oid(&row->values[pg_class_relnamespace])));
    TRY(can_load(cx, m, oid, &loads));
    if (!loads) { /* an index may compute with a column that has lost its name */
        TRY(remove_indexes_of(cx, m, oid));
        TRY(can_load(cx, m, oid, &loads));
    }
    if (!loads) {
        return remove_relation(cx, m, oid);
    }
    if (kind != 'r' && kind != 'm') {
        return ST_OK;
    }
    TRY(storage_find(cx, &m->view, m->view.database, oid, &stored));
    return stored.shape.n_layouts == 0 ? guess_layouts(cx, m, &stored, row) : ST_OK;
}

static Status remove_dangling_constraint(void *arg, Ctx *cx, const CatRow *row)
{
    static const unsigned relations[] = {pg_constraint_conrelid, pg_constraint_confrelid, pg_constraint_conindid};
    Mending *m = arg;
    for (size_t i = 0; i < ARRAY_LEN(relations); i++) {
        const Oid oid = cat_get_oid(&row->values[relations[i]]);
        CatRow relation;
        if (oid < OID_FIRST_NORMAL) {
            continue;
        }
        TRY(find(cx, m, pg_class_oid_index, oid, &relation));
        if (relation.values == NULL) {
            const Str name = cat_get_str(&row->values[pg_constraint_conname]);
            salvage_report(m->salvage->report, FINDING_LOSS,
                           "Constraint \"%.*s\" in %s is removed with its table or index.", (int)name.len, name.p,
                           m->where);
            return constraint_delete(cx, &m->view, row);
        }
    }
    return ST_OK;
}

static Status mend_check_count(void *arg, Ctx *cx, const CatRow *row)
{
    Mending *m = arg;
    const Oid oid = cat_get_oid(&row->values[pg_class_oid]);
    return oid >= OID_FIRST_NORMAL && row->values[pg_class_relchecks].u16 != 0 ? recount_checks(cx, &m->view, oid)
                                                                               : ST_OK;
}

static Status mend_database(Ctx *cx, Mending *m)
{
    TRY(cat_scan(cx, &m->view, CAT_pg_index, restore_storage, m));
    TRY(mend_all_stored(cx, m));
    TRY(cat_scan(cx, &m->view, CAT_pg_index, remove_incomplete_index, m));
    TRY(cat_scan(cx, &m->view, CAT_pg_class, mend_relation, m));
    TRY(cat_scan(cx, &m->view, CAT_pg_constraint, remove_dangling_constraint, m));
    return cat_scan(cx, &m->view, CAT_pg_class, mend_check_count, m);
}

static Status mend_shared_dependencies(Ctx *cx, Mending *m)
{
    return shared_depend_rebuild(cx, &m->view);
}

static Status in_transaction(Ctx *cx, CatSalvage *s, Oid database, Status (*mend)(Ctx *cx, Mending *m))
{
    const ArenaMark mark = arena_mark(cx->arena);
    Mending m = {.salvage = s, .where = salvage_database_text(cx, s, database)};
    TRY(internal_begin(cx, s->catalog, database, &m.view));
    TRY(internal_end(cx, &m.view, mend(cx, &m)));
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

/* Another group has the catalog of a database that it owns. */
static Status mend_if_here(Ctx *cx, CatSalvage *s, Oid database)
{
    CatView shared;
    CatDatabaseOwner row = {0};
    TRY(internal_begin(cx, s->catalog, 0, &shared));
    TRY(internal_end(cx, &shared, catalog_database_owner(cx, &shared, database, &row)));
    if (row.owner != OWNER_NONE && row.owner != catalog_group(s->catalog)) {
        return ST_OK;
    }
    TRY(in_transaction(cx, s, database, mend_database));
    return in_transaction(cx, s, database, mend_shared_dependencies);
}

Status definitions_mend(Ctx *cx, CatSalvage *s)
{
    const size_t named = s->database_names.count;
    size_t cursor = 0;
    uint64_t database, name;
    bool complete;
    TRY(in_transaction(cx, s, 0, mend_shared));
    if (s->database_names.count > named) { /* catalog_open has not seen these */
        TRY(upgrade_catalog(cx, s->catalog, CATALOG_FORMAT, &complete));
    }
    while (u64map_next(&s->database_names, &cursor, &database, &name)) {
        TRY(mend_if_here(cx, s, (Oid)database));
    }
    return in_transaction(cx, s, 0, mend_shared_dependencies);
}
