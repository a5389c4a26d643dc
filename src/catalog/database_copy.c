/*
 * catalog/database_copy.c: CREATE DATABASE's copy of a template.
 *
 * Key idea: every object is rows in the catalogs and storage listed in rdb_storage. The copy takes all catalog rows with
 * their OIDs, and then all storage, so it does not need to know the kinds of objects.
 *
 * All is read by one snapshot (define/template_hold.h). A TID names a page of the whole store, so each row gets a new
 * one, and an index is built from the template's entries with the new TIDs. Temporary relations get empty storage, and
 * the caller drops them.
 */
#include "catalog/database_copy.h"

#include "base/sort.h"
#include "base/try.h"
#include "catalog/builtin/rows_int.h"
#include "catalog/define/template_hold.h"
#include "catalog/index_state.h"
#include "catalog/method/method.h"
#include "catalog/objects/collation.h"
#include "catalog/objects/libraries.h"
#include "catalog/rights/shared_depend.h"
#include "txn/copy_table.h"
#include "txn/snapshot.h"

typedef struct Copy {
    CatView *v;
    CatView *from; /* NULL: there is no template, only the built-in rows */
    CatDatabase *to;
    TemplateHold hold;
} Copy;

/* ---- catalog tables ---- */

typedef struct BuiltinFill {
    Ctx *cx;
    TableFill *fill;
} BuiltinFill;

static Status fill_builtin_row(void *arg, const HeapValue *row)
{
    const BuiltinFill *f = arg;
    return fill_add(f->cx, f->fill, row);
}

static Status fill_catalog(Ctx *cx, const Copy *c, CatTableNo no, TableFill *fill)
{
    BuiltinFill builtin = {cx, fill};
    const BuiltinRows rows = {cx, c->v->catalog, no, "", fill_builtin_row, &builtin};
    TRY(builtin_rows(&rows));
    return fill_finish(cx, fill);
}

static Status copy_catalog(Ctx *cx, const Copy *c, CatTableNo no)
{
    Catalog *catalog = c->v->catalog;
    CatTable *table = NULL;
    TableFill *fill = NULL;
    TRY(database_create_table(cx, catalog, c->v->txn, c->to, no));
    TRY(table_handles(cx, catalog, c->to, no, &table));
    if (c->from != NULL) {
        TableCopy what = {.catalog = catalog, .txn = c->v->txn, .no = no, .to = table};
        TRY(table_handles(cx, catalog, c->from->db, no, &what.from));
        return table_copy(cx, &what);
    }
    Status st = fill_new(cx, catalog, c->v->txn, table, no, &fill);
    st = st == ST_OK ? fill_catalog(cx, c, no, fill) : st;
    fill_free(cx, fill);
    return st;
}

typedef struct NoteStorage {
    Ctx *cx;
    const Copy *copy;
} NoteStorage;

static Status note_storage(void *arg, Oid relid, const CatStorage *s)
{
    const NoteStorage *n = arg;
    return storage_add(n->cx, n->copy->v, n->copy->to->oid, relid, s, TS_NONE, NULL);
}

/* ---- relations of users ---- */

static Status add_storage(Ctx *cx, const Copy *c, Oid oid, const CatStorage *storage, const StorageRow *old)
{
    TRY(storage_add(cx, c->v, c->to->oid, oid, storage, TS_NONE, &old->shape));
    TRY(storage_set_stamp(cx, c->v, c->to->oid, oid, storage_stamp(old->row.values)));
    return storage_set_results(cx, c->v, c->to->oid, oid, old->results);
}

/* `stored` is the tree that the snapshot sees. REINDEX may have given the index another since. */
static Status copy_entries(Ctx *cx, const Copy *c, const CatIndex *index, CatStorage stored, TidMap *moved,
                           BTreeRef ref)
{
    Store *store = txn_store(c->v->catalog->ts);
    BTree *from = NULL, *to = NULL;
    TRY(catalog_check_index_version(cx, index));
    TRY(btree_open(cx, store, (BTreeRef){stored.object, stored.root}, &from));
    Status st = btree_open(cx, store, ref, &to);
    if (st == ST_OK) {
        st = index->ops->copy(cx, index, from, moved, to);
    }
    btree_close(to);
    btree_close(from);
    return st;
}

static Status copy_index(Ctx *cx, const Copy *c, const CatRelation *source, const HeapValue *row, TidMap *moved)
{
    const Oid oid = cat_get_oid(&row[pg_index_indexrelid]);
    BTreeRef ref;
    StorageRow old;
    TRY(storage_find(cx, c->from, c->from->database, oid, &old));
    TRY(txn_create_index(cx, c->v->txn, &ref));
    TRY(add_storage(cx, c, oid, &(CatStorage){ref.object, ref.root}, &old));
    if (source == NULL || row[pg_index_indisready].u8 == 0) {
        return ST_OK;
    }
    const CatIndex *index = catalog_index_of(source, oid);
    if (index == NULL) {
        return err_set(cx->err, ST_OBJECT_IN_USE, "an index of \"%s\" was dropped during the copy", source->name);
    }
    return copy_entries(cx, c, index, old.storage, moved, ref);
}

static Status copy_rows(Ctx *cx, const Copy *c, const CatRelation *source, ObjectRef object, TidMap *moved)
{
    TxnTable *target = NULL;
    TRY(txn_table_open(cx, c->v->catalog->ts, object, &target));
    txn_table_set_relation(target, c->to->oid, source->oid, source->name);
    const Status st = txn_copy_table(cx, c->v->txn, source->table, &source->shape, target, moved);
    txn_table_close(target);
    return st;
}

/* Unique keys are checked in the order in which their trees were created (I12). */
static int by_index_oid(const void *a, const void *b, void *unused)
{
    const Oid x = cat_get_oid(&((const CatRow *)a)->values[pg_index_indexrelid]);
    const Oid y = cat_get_oid(&((const CatRow *)b)->values[pg_index_indexrelid]);
    (void)unused;
    return (x > y) - (x < y);
}

/* `source` NULL: the copy stays empty. */
static Status copy_table(Ctx *cx, const Copy *c, Oid oid, const CatRelation *source, uint32_t *io_copied)
{
    const HeapValue key = cat_oid(oid);
    StorageRow old;
    CatStorage storage = {.root = PAGE_NONE};
    CatRowSet indexes;
    TidMap moved;
    TRY(storage_find(cx, c->from, c->from->database, oid, &old));
    ASSERT(source == NULL || source->object.id.v == old.storage.object.id.v);
    TRY(txn_create_table(cx, c->v->txn, &storage.object));
    TRY(add_storage(cx, c, oid, &storage, &old));
    TRY(cat_find(cx, c->from, pg_index_indrelid_index, &key, 1, &indexes));
    TRY(sort_array(cx, indexes.rows, indexes.n, sizeof *indexes.rows, by_index_oid, NULL));
    *io_copied += indexes.n;
    tid_map_init(&moved, cx->budget);
    Status st = source != NULL ? copy_rows(cx, c, source, storage.object, &moved) : ST_OK;
    for (uint32_t i = 0; st == ST_OK && i < indexes.n; i++) {
        st = copy_index(cx, c, source, indexes.rows[i].values, &moved);
    }
    tid_map_done(&moved);
    return st;
}

/* The position is that of now, so it is not behind any row of the snapshot. */
static Status copy_sequence(Ctx *cx, const Copy *c, Oid oid, const CatRelation *source)
{
    CatStorage storage;
    int64_t last = 0;
    bool called = false;
    if (source != NULL) {
        TRY(catalog_sequence_state(cx, c->from, source, &last, &called));
    }
    TRY(sequence_new_storage(cx, c->v, last, called, &storage));
    return storage_add(cx, c->v, c->to->oid, oid, &storage, TS_NONE, NULL);
}

/* Adds to *io_copied how many pieces of storage it has copied. */
static Status copy_relation(Ctx *cx, const Copy *c, const StoredRelation *stored, uint32_t *io_copied)
{
    CatRelation *source = NULL;
    if (!stored->is_temporary) {
        TRY(catalog_relation(cx, c->from, stored->oid, &source));
    }
    const ArenaMark mark = arena_mark(cx->arena);
    const Status st = stored->kind == 'S' ? copy_sequence(cx, c, stored->oid, source)
                                          : copy_table(cx, c, stored->oid, source, io_copied);
    ++*io_copied;
    arena_rewind(cx->arena, mark);
    if (source != NULL) {
        catalog_release(source);
    }
    return st;
}

static Status copy_relations(Ctx *cx, const Copy *c)
{
    uint32_t copied = 0;
    for (size_t i = 0; i < c->hold.relations.n; i++) {
        TRY(copy_relation(cx, c, &c->hold.relations.v[i], &copied));
    }
    if (copied != c->hold.n_stored) {
        return err_set(cx->err, ST_CORRUPTED, "the template has storage that belongs to no relation");
    }
    return txn_snapshot_check(cx, c->v->txn); /* had it been cancelled, purge could have removed index entries */
}

/* ---- the whole ---- */

static Status copy_all(Ctx *cx, const Copy *c)
{
    NoteStorage note = {cx, c};
    for (unsigned no = 0; no < CAT_TABLE_COUNT; no++) {
        TRY(cat_table_defs[no].shared ? ST_OK : copy_catalog(cx, c, (CatTableNo)no));
    }
    TRY(database_each_storage(c->v->catalog, c->to, note_storage, &note));
    if (c->from == NULL) {
        return ST_OK;
    }
    TRY(shared_depend_copy(cx, c->v, c->from, c->to->oid));
    return copy_relations(cx, c);
}

static Status copy_template(Ctx *cx, Copy *c, Oid template_db)
{
    CatView from;
    TRY(shared_depend_begin_copy(cx, c->v));
    Status st = catalog_view_init(cx, c->v->catalog, template_db, c->v->role, &from);
    if (st == ST_OK) {
        catalog_view_begin(&from, c->v->txn); /* The transaction ends through the other view. */
        c->from = &from;
        st = template_hold(cx, &from, &c->hold);
        if (st == ST_OK) {
            SYNC_POINT("template.held");
            st = copy_all(cx, c);
            template_release(&from, &c->hold);
        }
        c->from = NULL;
        view_forget(&from);
        from.txn = NULL;
    }
    catalog_view_done(&from);
    return st;
}

Status database_copy(Ctx *cx, CatView *v, Oid template_db, Oid database)
{
    Copy c = {.v = v, .to = mem_alloc0(v->catalog->budget, sizeof *c.to)};
    if (c.to == NULL) {
        return ctx_nomem(cx, sizeof *c.to);
    }
    c.to->oid = database;
    const Status st = template_db != 0 ? copy_template(cx, &c, template_db) : copy_all(cx, &c);
    database_free(v->catalog, c.to);
    return st;
}

static Status create_tables(Ctx *cx, const Copy *c)
{
    for (unsigned no = 0; no < CAT_TABLE_COUNT; no++) {
        if (!cat_table_defs[no].shared) {
            TRY(database_create_table(cx, c->v->catalog, c->v->txn, c->to, (CatTableNo)no));
        }
    }
    return database_each_storage(c->v->catalog, c->to, note_storage, &(NoteStorage){cx, c});
}

Status database_create_empty(Ctx *cx, CatView *v, Oid database)
{
    const Copy c = {.v = v, .to = mem_alloc0(v->catalog->budget, sizeof *c.to)};
    if (c.to == NULL) {
        return ctx_nomem(cx, sizeof *c.to);
    }
    c.to->oid = database;
    const Status st = create_tables(cx, &c);
    database_free(v->catalog, c.to);
    return st;
}

Status catalog_database_has_storage(Ctx *cx, CatView *v, Oid database, bool *out_has)
{
    CatRowSet stored;
    const HeapValue key = cat_oid(database);
    TRY(cat_find_last(cx, v, rdb_storage_relation_index, &key, 1, 1, &stored));
    *out_has = stored.n > 0 && cat_get_oid(&stored.rows[0].values[rdb_storage_relid]) >= OID_FIRST_NORMAL;
    return ST_OK;
}
