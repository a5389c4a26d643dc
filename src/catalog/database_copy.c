/*
 * catalog/database_copy.c: CREATE DATABASE's copy of a template.
 *
 * Key idea: every object is rows in the catalogs and storage listed in rdb_storage. The copy takes all catalog rows with
 * their OIDs, and then all storage, so it does not need to know the kinds of objects.
 *
 * A TID names a page of the whole store, so each row gets a new one. Users' rows are inserted anew. An index is built
 * from the template's entries with the new TIDs: no key is computed, whatever the index's method or expressions.
 */
#include "catalog/database_copy.h"

#include "base/sort.h"
#include "base/try.h"
#include "catalog/builtin/rows_int.h"
#include "catalog/method/vectors.h"
#include "catalog/objects/collation.h"

enum { BATCH_ROWS = 128, BATCH_BYTES = 1 << 20, BATCH_ENTRIES = 256 };

typedef struct Copy {
    CatView *v;
    CatView *from; /* NULL: there is no template, only the built-in rows */
    CatDatabase *to;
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

/* ---- rows ---- */

typedef struct Rows {
    Txn *txn;
    const CatRelation *source;
    TxnTable *target;
    U64Map moved; /* the new TID of each row, by its old one; only if the table has indexes */
    uint16_t n_columns, n_live;
    uint16_t *live; /* the physical columns that are not dropped */
    Arena arena;    /* of the batch: */
    const HeapValue *rows[BATCH_ROWS];
    Tid tids[BATCH_ROWS];
    uint32_t n;
    size_t bytes;
} Rows;

static Status write_batch(Ctx *cx, Rows *r)
{
    Tid now[BATCH_ROWS];
    const ArenaMark mark = arena_mark(cx->arena);
    TRY(r->n > 0 ? txn_insert_many(cx, r->txn, r->target, &r->source->shape, r->rows, r->n, now) : ST_OK);
    arena_rewind(cx->arena, mark);
    for (uint32_t i = 0; i < r->n && r->source->n_indexes > 0; i++) {
        TRY(u64map_put(&r->moved, r->tids[i].v, now[i].v) ? ST_OK : ctx_nomem(cx, r->moved.count * sizeof(Tid)));
    }
    r->n = 0;
    r->bytes = 0;
    arena_reset(&r->arena);
    return ST_OK;
}

static Status copy_row(Ctx *cx, Rows *r, Tid tid)
{
    const CatRelation *source = r->source;
    const HeapLayout *layout = heap_newest(&source->shape);
    HeapValue *row = ARENA_ARRAY(&r->arena, HeapValue, r->n_columns + 1U);
    HeapValue *read = ARENA_ARRAY(&r->arena, HeapValue, r->n_live + 1U);
    Ctx into_batch = *cx;
    bool found = false;
    if (row == NULL || read == NULL) {
        return ctx_nomem(cx, r->n_columns * sizeof *row);
    }
    into_batch.arena = &r->arena;
    TRY(txn_fetch(&into_batch, r->txn, source->table, &source->shape, tid, r->live, r->n_live, read, &found));
    if (!found) {
        return ST_OK;
    }
    for (uint16_t i = 0; i < r->n_columns; i++) {
        row[i] = heap_null();
    }
    for (uint16_t i = 0; i < r->n_live; i++) {
        HeapValue *value = &read[i];
        TRY(value->state == HEAP_OVERFLOW ? txn_fetch_overflow(cx, r->txn, source->table, value, &r->arena) : ST_OK);
        const bool is_string = value->state == HEAP_PRESENT && layout->columns[r->live[i]].width == HEAP_STRING;
        r->bytes += is_string ? value->view.len : 0;
        row[r->live[i]] = *value;
    }
    r->tids[r->n] = tid;
    r->rows[r->n++] = row;
    return r->n == BATCH_ROWS || r->bytes >= BATCH_BYTES ? write_batch(cx, r) : ST_OK;
}

static Status copy_rows(Ctx *cx, Rows *r)
{
    const CatRelation *source = r->source;
    const HeapLayout *layout = heap_newest(&source->shape);
    Tid *tids = ARENA_ARRAY(cx->arena, Tid, HEAP_SLOTS_MAX);
    bool more = true;
    r->n_columns = layout->n_columns;
    r->live = ARENA_ARRAY(cx->arena, uint16_t, r->n_columns + 1U);
    if (tids == NULL || r->live == NULL) {
        return ctx_nomem(cx, HEAP_SLOTS_MAX * sizeof *tids);
    }
    for (uint16_t i = 0; i < r->n_columns; i++) {
        r->live[r->n_live] = i;
        r->n_live = (uint16_t)(r->n_live + !layout->columns[i].dropped);
    }
    for (uint32_t page = 0; more; page++) {
        HeapBatch batch = {.strings = NULL};
        uint64_t recheck[HEAP_WORDS_MAX] = {0};
        TRY(txn_scan_page(cx, r->txn, source->table, &source->shape, page, NULL, 0, NULL, 0, &batch, tids, recheck,
                          &more));
        for (uint32_t i = 0; i < batch.n_rows; i++) {
            TRY(copy_row(cx, r, tids[i]));
        }
        TRY(ctx_poll(cx));
    }
    return write_batch(cx, r);
}

/* ---- indexes ---- */

/* The template's entries in order. Those of one key are sorted by their new TIDs, so a batch ends with a whole key. */
typedef struct Entries {
    const U64Map *moved;
    BTreeCursor *cursor;
    BTreeBatch read;
    uint32_t next_read;
    Arena arena; /* of the run: */
    VEC(BTreeEntry) run;
    size_t next;
} Entries;

static bool same_bytes(BTreeBytes a, BTreeBytes b)
{
    return str_eq((Str){(const char *)a.p, a.len}, (Str){(const char *)b.p, b.len});
}

static bool keep_bytes(Arena *arena, BTreeBytes *io)
{
    io->p = io->len > 0 ? arena_copy(arena, io->p, io->len) : (const uint8_t *)"";
    return io->p != NULL;
}

static int by_tid(const void *a, const void *b, void *unused)
{
    const uint64_t x = ((const BTreeEntry *)a)->tid.v;
    const uint64_t y = ((const BTreeEntry *)b)->tid.v;
    (void)unused;
    return (x > y) - (x < y);
}

/* An entry whose row was not copied belongs to a deleted row that purge has not come to yet. */
static Status add_to_run(Ctx *cx, Entries *e, BTreeEntry entry)
{
    if (!u64map_get(e->moved, entry.tid.v, &entry.tid.v)) {
        return ST_OK;
    }
    entry.key = e->run.n > 0 ? e->run.v[0].key : entry.key;
    const bool kept = (e->run.n > 0 || keep_bytes(&e->arena, &entry.key)) && keep_bytes(&e->arena, &entry.payload);
    return kept && VEC_PUSH(&e->run, entry) ? ST_OK : ctx_nomem(cx, e->run.n * sizeof entry);
}

/* Reads the entries of the next key; none at the end. */
static Status read_run(Ctx *cx, Entries *e)
{
    e->run.n = e->next = 0;
    arena_reset(&e->arena);
    for (;; e->next_read++) {
        if (e->next_read == e->read.n) {
            e->next_read = 0;
            TRY(ctx_poll(cx));
            TRY(btree_cursor_next(cx, e->cursor, &e->read));
        }
        if (e->read.n == 0) {
            break;
        }
        const BTreeEntry entry = btree_batch_entry(&e->read, e->next_read);
        if (e->run.n > 0 && !same_bytes(entry.key, e->run.v[0].key)) {
            break;
        }
        TRY(add_to_run(cx, e, entry));
    }
    return e->run.n > 1 ? sort_array(cx, e->run.v, e->run.n, sizeof *e->run.v, by_tid, NULL) : ST_OK;
}

static Status next_entry(void *arg, Ctx *cx, BTreeEntry *out_entry)
{
    Entries *e = arg;
    TRY(e->next == e->run.n ? read_run(cx, e) : ST_OK);
    if (e->next == e->run.n) {
        return ST_END;
    }
    *out_entry = e->run.v[e->next++];
    return ST_OK;
}

static Status build_tree(Ctx *cx, const CatIndex *source, const U64Map *moved, BTree *target)
{
    BTreeBuilt built;
    Entries e = {.moved = moved,
                 .read = {.tids = ARENA_ARRAY(cx->arena, Tid, BATCH_ENTRIES),
                          .items = ARENA_ARRAY(cx->arena, BTreeItem, BATCH_ENTRIES),
                          .bytes = arena_alloc(cx->arena, PAGE_BYTES),
                          .max = BATCH_ENTRIES,
                          .bytes_max = PAGE_BYTES},
                 .run = {.budget = cx->budget}};
    if (e.read.tids == NULL || e.read.items == NULL || e.read.bytes == NULL) {
        return ctx_nomem(cx, PAGE_BYTES);
    }
    TRY(btree_cursor_open(cx, source->tree, &(BTreeRange){.only_tid = TID_NONE}, &e.cursor));
    arena_init(&e.arena, cx->budget, PAGE_BYTES);
    const Status st = btree_build(cx, target, next_entry, &e, &built);
    VEC_DONE(&e.run);
    arena_done(&e.arena);
    btree_cursor_close(e.cursor);
    return st;
}

static Status copy_index(Ctx *cx, const Copy *c, const CatIndex *source, const U64Map *moved)
{
    BTreeRef ref;
    BTree *tree = NULL;
    StorageRow old;
    TRY(storage_find(cx, c->v, c->from->database, source->oid, &old));
    TRY(catalog_check_index_version(cx, source));
    TRY(txn_create_index(cx, c->v->txn, &ref));
    TRY(storage_add(cx, c->v, c->to->oid, source->oid, &(CatStorage){ref.object, ref.root}, TS_NONE, &old.shape));
    TRY(storage_set_corrected(cx, c->v, c->to->oid, source->oid, old.is_corrected));
    if (moved->count == 0 && !index_is_vector(source)) {
        return ST_OK;
    }
    TRY(btree_open(cx, txn_store(c->v->catalog->ts), ref, &tree));
    const Status st =
        index_is_vector(source) ? vector_copy(cx, source, moved, tree) : build_tree(cx, source, moved, tree);
    btree_close(tree);
    return st;
}

/* ---- relations of users ---- */

static Status copy_table(Ctx *cx, const Copy *c, const CatRelation *source)
{
    StorageRow old;
    CatStorage storage = {.root = PAGE_NONE};
    Rows r = {.txn = c->v->txn, .source = source};
    TRY(storage_find(cx, c->v, c->from->database, source->oid, &old));
    TRY(txn_create_table(cx, r.txn, &storage.object));
    TRY(storage_add(cx, c->v, c->to->oid, source->oid, &storage, TS_NONE, &old.shape));
    TRY(storage_set_corrected(cx, c->v, c->to->oid, source->oid, old.is_corrected));
    TRY(txn_table_open(cx, c->v->catalog->ts, storage.object, &r.target));
    txn_table_set_relation(r.target, c->to->oid, source->oid, source->name);
    u64map_init(&r.moved, cx->budget);
    arena_init(&r.arena, cx->budget, PAGE_BYTES);
    Status st = copy_rows(cx, &r);
    for (uint16_t i = 0; st == ST_OK && i < source->n_indexes; i++) {
        st = copy_index(cx, c, &source->indexes[i], &r.moved);
    }
    arena_done(&r.arena);
    u64map_done(&r.moved);
    txn_table_close(r.target);
    return st;
}

static Status copy_sequence(Ctx *cx, const Copy *c, const CatRelation *source)
{
    CatStorage storage;
    int64_t last = 0;
    bool called = false;
    TRY(catalog_sequence_state(cx, c->from, source, &last, &called));
    TRY(sequence_new_storage(cx, c->v, last, called, &storage));
    return storage_add(cx, c->v, c->to->oid, source->oid, &storage, TS_NONE, NULL);
}

/* Adds to *io_copied how many pieces of storage it has copied. */
static Status copy_relation(Ctx *cx, const Copy *c, Oid oid, uint32_t *io_copied)
{
    CatRelation *source = NULL;
    TRY(catalog_relation(cx, c->from, oid, &source));
    const ArenaMark mark = arena_mark(cx->arena);
    const Status st = source->sequence != NULL ? copy_sequence(cx, c, source) : copy_table(cx, c, source);
    *io_copied += 1U + source->n_indexes;
    arena_rewind(cx->arena, mark);
    catalog_release(source);
    return st;
}

static bool is_of_user(const CatRow *storage)
{
    return cat_get_oid(&storage->values[rdb_storage_relid]) >= OID_FIRST_NORMAL;
}

static Status find_storage(Ctx *cx, CatView *v, Oid database, CatRowSet *out_rows)
{
    const HeapValue key = cat_oid(database);
    return cat_find(cx, v, rdb_storage_relation_index, &key, 1, out_rows);
}

static Status copy_relations(Ctx *cx, const Copy *c)
{
    CatRowSet stored;
    uint32_t listed = 0;
    uint32_t copied = 0;
    TRY(find_storage(cx, c->v, c->from->database, &stored));
    for (uint32_t i = 0; i < stored.n; i++) {
        const HeapValue *row = stored.rows[i].values;
        listed += is_of_user(&stored.rows[i]);
        if (is_of_user(&stored.rows[i]) &&
            row[rdb_storage_root].u64 == PAGE_NONE.v) { /* An index goes with its table. */
            TRY(copy_relation(cx, c, cat_get_oid(&row[rdb_storage_relid]), &copied));
        }
    }
    return copied == listed ? ST_OK
                            : err_set(cx->err, ST_CORRUPTED, "the template has storage that belongs to no relation");
}

/* ---- the whole ---- */

static Status copy_all(Ctx *cx, const Copy *c)
{
    NoteStorage note = {cx, c};
    for (unsigned no = 0; no < CAT_TABLE_COUNT; no++) {
        TRY(cat_table_defs[no].shared ? ST_OK : copy_catalog(cx, c, (CatTableNo)no));
    }
    TRY(database_each_storage(c->v->catalog, c->to, note_storage, &note));
    return c->from != NULL ? copy_relations(cx, c) : ST_OK;
}

static Status copy_template(Ctx *cx, Copy *c, Oid template_db)
{
    CatView from;
    Status st = catalog_view_init(cx, c->v->catalog, template_db, c->v->role, &from);
    if (st == ST_OK) {
        /* The statement's snapshot may be older than the last session of the template. */
        const TxnFresh fresh = txn_fresh_begin(c->v->txn);
        catalog_view_begin(&from, c->v->txn); /* The transaction ends through the other view. */
        c->from = &from;
        st = copy_all(cx, c);
        c->from = NULL;
        view_forget(&from);
        from.txn = NULL;
        txn_fresh_end(c->v->txn, fresh);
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

Status catalog_database_has_storage(Ctx *cx, CatView *v, Oid database, bool *out_has)
{
    CatRowSet stored;
    TRY(find_storage(cx, v, database, &stored));
    *out_has = stored.n > 0 && is_of_user(&stored.rows[stored.n - 1]); /* They are in the order of their OIDs. */
    return ST_OK;
}
