/*
 * catalog/define/rewrite.c: new storage for tables and indexes that exist: TRUNCATE, and rewrites of all rows; new types for columns.
 *
 * Key idea: old and new storage are different objects, and rdb_storage says in the transaction which one it is. So a rollback, or a crash, leaves
 * the old one as it was, and the commit frees it. Who holds a CatRelation from before reads the old rows until then.
 */
#include "catalog/define/rewrite.h"

#include "access/heap/heap_width.h"
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/index_state.h"
#include "catalog/objects/oids.h"
#include "catalog/statistics/joint_statistics.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/shard/placement_int.h"
#include "txn/objects.h"

/* ---- storage ---- */

/* PostgreSQL's number of the file, which tells clients that the storage is another one. */
static STATUS new_filenode(Ctx *cx, CatView *v, Oid oid)
{
    const HeapValue key = cat_oid(oid);
    CatRow row = {0};
    Oid node = 0;
    Status st = v->oid_tape != NULL ? cat_find_one(cx, v, pg_class_oid_index, &key, 1, &row) : ST_OK;
    if (st == ST_OK) { /* one statement may renew temporary and permanent tables */
        const bool is_temporary = row.values != NULL && row.values[pg_class_relpersistence].u8 == 't';
        st = is_temporary ? catalog_new_local_oid(cx, v, &node) : catalog_draw_oid(cx, v, &node);
    }
    return st == ST_OK ? class_update(cx, v, oid, pg_class_relfilenode, cat_oid(node)) : st;
}

static STATUS swap_index(Ctx *cx, CatView *v, const CatRelation *table, const CatIndex *x, bool renumbers)
{
    StorageRow old;
    BTreeRef ref;
    Status st = storage_find(cx, v, v->database, x->oid, &old);
    if (st == ST_OK) {
        st = txn_create_index_as(cx, v->txn, txn_logging_of(table->object), &ref);
    }
    if (st == ST_OK) {
        CatStorage s = {ref.object, ref.root};
        st =
            storage_replace(cx, v, &old, &s, TS_NONE, index_new_shape(v->catalog, x->method, x->n_columns - x->n_keys));
    }
    if (st == ST_OK && renumbers) {
        st = new_filenode(cx, v, x->oid);
    }
    return st == ST_OK ? storage_free(cx, v, table, old.storage.object) : st;
}

/* `shape` NULL: as it was. `renumbers`: the table and its indexes get new file numbers. */
static STATUS swap_table(Ctx *cx, CatView *v, const CatRelation *rel, const Shape *shape, bool renumbers)
{
    StorageRow old;
    CatStorage s = {.root = PAGE_NONE};
    Status st = cat_changed_relation(cx, v, rel->oid);
    if (st == ST_OK) {
        st = storage_find(cx, v, v->database, rel->oid, &old);
    }
    if (st == ST_OK) {
        st = txn_create_table_as(cx, v->txn, txn_logging_of(rel->object), &s.object);
    }
    if (st == ST_OK) {
        st = storage_replace(cx, v, &old, &s, TS_NONE, shape != NULL ? shape : &old.shape);
    }
    if (st == ST_OK && renumbers) {
        st = new_filenode(cx, v, rel->oid);
    }
    if (st == ST_OK) {
        st = storage_free(cx, v, rel, old.storage.object);
    }
    for (unsigned i = 0; st == ST_OK && i < rel->n_indexes; i++) {
        st = swap_index(cx, v, rel, &rel->indexes[i], renumbers);
    }
    return st;
}

STATUS catalog_truncate(Ctx *cx, CatView *v, Oid oid)
{
    CatRelation *rel;
    Status st = catalog_relation(cx, v, oid, &rel);
    if (st == ST_OK) {
        st = swap_table(cx, v, rel, NULL, true);
        for (unsigned i = 0; st == ST_OK && i < rel->n_indexes; i++) {
            const CatIndex *x = &rel->indexes[i];
            /* No index of an empty table lacks a row; but as in PostgreSQL, uniqueness is not switched on in passing. */
            st = x->valid || x->unique ? ST_OK : catalog_set_index_state(cx, v, oid, x->oid, CAT_INDEX_VALID);
        }
        catalog_release(rel);
    }
    return st;
}

Status catalog_renew_objects(Ctx *cx, CatView *v, Oid table)
{
    CatRelation *rel = NULL;
    StorageRow was, now;
    TRY(storage_find(cx, v, v->database, table, &was));
    TRY(catalog_relation(cx, v, table, &rel));
    /* Only home draws OIDs, and it has sent none. */
    const Status st = swap_table(cx, v, rel, NULL, !tape_replays(v));
    catalog_release(rel);
    if (st != ST_OK || was.valid_from.v == TS_NONE.v) {
        return st;
    }
    /* The snapshots that the table's mark refuses would miss the same rows in a copy. */
    TRY(storage_find(cx, v, v->database, table, &now));
    return storage_replace(cx, v, &now, &now.storage, was.valid_from, &now.shape);
}

static Status clear_atthasmissing(Ctx *cx, CatView *v, Oid table)
{
    const HeapValue key = cat_oid(table);
    const CatSet cleared = {pg_attribute_atthasmissing, cat_bool(false)};
    CatRowSet attributes;
    TRY(cat_find(cx, v, pg_attribute_relid_attnum_index, &key, 1, &attributes));
    for (uint32_t i = 0; i < attributes.n; i++) {
        if (attributes.rows[i].values[pg_attribute_atthasmissing].u8 != 0) {
            TRY(cat_set(cx, v, CAT_pg_attribute, &attributes.rows[i], &cleared, 1));
        }
    }
    return ST_OK;
}

/* One layout, of the columns as they are now: nothing is filled in, and a dropped column takes a byte of NULL. */
STATUS catalog_renew_storage(Ctx *cx, CatView *v, Oid oid)
{
    CatRelation *rel;
    uint32_t id = 1;
    Status st = catalog_relation(cx, v, oid, &rel);
    if (st != ST_OK) {
        return st;
    }
    Shape shape = {.n_columns = rel->n_columns,
                   .columns = ARENA_ARRAY(cx->arena, ShapeColumn, rel->n_columns + 1u),
                   .n_layouts = 1,
                   .layout_ids = &id,
                   .layout_columns = &rel->n_columns};
    for (unsigned i = 0; shape.columns != NULL && i < rel->n_columns; i++) {
        const CatColumn *c = &rel->columns[i];
        shape.columns[i] = (ShapeColumn){.attnum = c->attnum,
                                         .width = c->dropped ? HEAP_W1 : (uint8_t)width_of_phys(c->value_type.phys),
                                         .fill = heap_null()};
    }
    st = shape.columns != NULL ? swap_table(cx, v, rel, &shape, true) : ctx_nomem(cx, rel->n_columns * sizeof(ShapeColumn));
    catalog_release(rel);
    return st == ST_OK ? clear_atthasmissing(cx, v, oid) : st;
}

/* ---- indexes that are marked ---- */

STATUS catalog_flag_index(Ctx *cx, CatView *v, const CatRelation *table, unsigned column, Oid index)
{
    Status st = cat_changed_relation(cx, v, table->oid);
    for (unsigned i = 0; st == ST_OK && i < table->n_indexes; i++) {
        const CatIndex *x = &table->indexes[i];
        const CatSet set = {column, cat_bool(x->oid == index)};
        st = index_set(cx, v, x->oid, &set, 1);
    }
    return st;
}

/* ---- types of columns ---- */

STATUS catalog_set_column_type(Ctx *cx, CatView *v, Oid table, int16_t attnum, const CatColumnNew *c)
{
    ValueType t;
    const HeapValue key[] = {cat_oid(table), cat_int2(attnum)};
    Status st = placement_keep_key(cx, v, table, attnum, "alter the type of");
    st = st == ST_OK ? column_value_type(cx, v, c, &t) : st;
    if (st == ST_OK) {
        st = attribute_retype(cx, v, table, attnum, &t);
    }
    if (st == ST_OK) {
        st = catalog_forget_joint_column(cx, v, table, attnum);
    }
    return st == ST_OK ? delete_where(cx, v, pg_statistic_relid_att_inh_index, key, ARRAY_LEN(key)) : st;
}

Status catalog_widen_column(Ctx *cx, CatView *v, Oid table, const CatColumn *was, const CatColumn *now)
{
    StorageRow s;
    TRY(cat_changed_relation(cx, v, table));
    TRY(storage_find(cx, v, v->database, table, &s));
    ASSERT(now->physical < s.shape.n_columns);
    ShapeColumn *column = &s.shape.columns[now->physical];
    const unsigned width = width_of_phys(now->value_type.phys);
    column->fixed_scale = width == HEAP_STRING ? (uint8_t)(1 + was->value_type.scale) : 0;
    const HeapColumn wider = {.width = (uint8_t)width, .fixed_scale = column->fixed_scale};
    const bool is_wider = width > column->width && heap_resize_value(column->width, &wider, &column->fill);
    ASSERT(is_wider && column->attnum == now->attnum);
    column->width = (uint8_t)width;
    return storage_replace(cx, v, &s, &s.storage, s.valid_from, &s.shape);
}

Status catalog_keep_index_keys(Ctx *cx, CatView *v, Oid table, const CatIndex *old)
{
    ShapeColumn keys[CAT_INDEX_COLUMNS_MAX];
    CatRelation *now = NULL;
    StorageRow s;
    bool is_narrow = false;
    TRY(storage_find(cx, v, v->database, old->oid, &s));
    TRY(catalog_relation(cx, v, table, &now));
    for (unsigned i = 0; i < old->n_keys; i++) {
        const CatKeyColumn *k = &old->columns[i];
        keys[i] = (ShapeColumn){k->attnum, (uint8_t)width_of_phys(k->type.phys), 0, heap_null()};
        is_narrow |= k->attnum > 0 && now->columns[k->attnum - 1].value_type.phys != k->type.phys;
    }
    catalog_release(now);
    if (!is_narrow || s.shape.n_columns > 0) { /* an earlier change has noted the widths */
        return ST_OK;
    }
    TRY(cat_changed_relation(cx, v, table));
    s.shape.n_columns = old->n_keys;
    s.shape.columns = keys;
    return storage_replace(cx, v, &s, &s.storage, s.valid_from, &s.shape);
}
