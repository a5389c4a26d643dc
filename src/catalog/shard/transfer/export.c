/*
 * catalog/shard/transfer/export.c: the source's side of a transfer (see transfer.h).
 *
 * Apart from one batch, an export keeps a few numbers for each relation and each temporary object in memory.
 */
#include "base/sort.h"
#include "base/testing/planted.h"
#include "catalog/shard/transfer/transfer_int.h"

typedef struct Stored {
    ObjId object;
    Oid relation;
} Stored;

typedef struct Sequence {
    Oid oid;
    SequenceState *state;
    bool is_sent, called; /* the target has `last` and `called` */
    int64_t last;
} Sequence;

struct CatExport {
    Catalog *catalog;
    CatWatch *watch;
    U64Map temporary;
    bool has_begun;

    unsigned n_catalogs_done;
    uint32_t page; /* of the next catalog table */

    VEC(Stored) stored; /* by age, which orders the indexes of a table (I12 of the catalog's README) */
    size_t n_stored_done;
    VEC(Oid) tables;
    unsigned n_plain; /* of `tables`, at the front: those whose indexes call no function of a user */
    VEC(Sequence) sequences;
};

Status catalog_export_new(Ctx *cx, Catalog *c, Oid database, CatExport **out_export)
{
    CatExport *x = mem_alloc0(c->budget, sizeof *x);
    if (x == NULL) {
        return ctx_nomem(cx, sizeof *x);
    }
    x->catalog = c;
    x->stored.budget = x->tables.budget = x->sequences.budget = c->budget;
    u64map_init(&x->temporary, c->budget);
    const Status st = catalog_watch_new(cx, c, database, &x->watch);
    if (st != ST_OK) {
        catalog_export_free(x);
        return st;
    }
    *out_export = x;
    return ST_OK;
}

void catalog_export_free(CatExport *x)
{
    if (x == NULL) {
        return;
    }
    for (size_t i = 0; i < x->sequences.n; i++) {
        sequence_close(x->sequences.v[i].state);
    }
    catalog_watch_free(x->watch);
    u64map_done(&x->temporary);
    VEC_DONE(&x->stored);
    VEC_DONE(&x->tables);
    VEC_DONE(&x->sequences);
    mem_free(x->catalog->budget, x, sizeof *x);
}

Status catalog_export_check(Ctx *cx, CatExport *x)
{
    return catalog_watch_check(cx, x->watch);
}

CatOids catalog_export_tables(const CatExport *x, unsigned *out_n_plain)
{
    ASSERT(x->has_begun && x->n_stored_done == x->stored.n);
    *out_n_plain = x->n_plain;
    return (CatOids){x->tables.v, (unsigned)x->tables.n};
}

/* ---- the snapshot: catalog rows ---- */

typedef struct Rows {
    const CatExport *export;
    CatTableNo table;
    StrBuf *out;
} Rows;

/* pg_class changes places with the first table, because pg_shdepend's rows for a column depend on its table's owner. */
static CatTableNo catalog_at(unsigned place)
{
    return place == 0 ? CAT_pg_class : place == CAT_pg_class ? (CatTableNo)0 : (CatTableNo)place;
}

static Status put_row(void *arg, Ctx *cx, const CatRow *row)
{
    const Rows *r = arg;
    if (r->table == CAT_rdb_projection) { /* Positions belong to a group, so the view is computed anew. */
        for (unsigned i = rdb_projection_position; i <= rdb_projection_filled_at; i++) {
            row->values[i] = heap_i64(0);
        }
        row->values[rdb_projection_error] = heap_null();
    }
    if (!seed_is_temporary(&r->export->temporary, r->table, row->values)) {
        seed_put_row(r->export->catalog, r->table, row->values, r->out);
    }
    return r->out->failed ? ctx_nomem(cx, r->out->len) : ST_OK;
}

static Status put_catalog_pages(Ctx *cx, CatView *v, CatExport *x, size_t bytes, StrBuf *out)
{
    Rows rows = {x, catalog_at(x->n_catalogs_done), out};
    bool more = !cat_table_defs[rows.table].shared && rows.table != CAT_rdb_projection_state;
    if (more) {
        seed_put(out, TRANSFER_ROWS);
        seed_put(out, seed_table_stamp(x->catalog, rows.table));
        const size_t begin = seed_part_begin(out);
        do {
            TRY(cat_scan_page(cx, v, rows.table, x->page++, put_row, &rows, &more));
        } while (more && out->len < bytes);
        seed_part_end(out, begin);
    }
    if (!more) {
        x->page = 0;
        x->n_catalogs_done++;
    }
    return ST_OK;
}

/* ---- the snapshot: storage ---- */

static Status note_stored(void *export, Ctx *cx, const CatRow *row)
{
    CatExport *x = export;
    const Stored stored = {{row->values[rdb_storage_object].u64}, cat_get_oid(&row->values[rdb_storage_relid])};
    if (stored.relation < OID_FIRST_NORMAL || seed_is_temporary(&x->temporary, CAT_rdb_storage, row->values)) {
        return ST_OK;
    }
    return VEC_PUSH(&x->stored, stored) ? ST_OK : ctx_nomem(cx, x->stored.n * sizeof stored);
}

static int by_age(const void *left, const void *right, void *unused)
{
    const uint64_t x = ((const Stored *)left)->object.v, y = ((const Stored *)right)->object.v;
    (void)unused;
    return (x > y) - (x < y);
}

static Status list_objects(Ctx *cx, CatView *v, CatExport *x)
{
    const HeapValue key = cat_oid(v->database);
    TRY(seed_find_temporary(cx, v, &x->temporary));
    TRY(cat_find_each(cx, v, rdb_storage_relation_index, &key, 1, note_stored, x));
    x->has_begun = true;
    return sort_array(cx, x->stored.v, x->stored.n, sizeof *x->stored.v, by_age, NULL);
}

static Status note_if_function(void *io_calls, Ctx *cx, const CatRow *dependency)
{
    (void)cx;
    *(bool *)io_calls |= cat_get_oid(&dependency->values[pg_depend_refclassid]) == cat_table_defs[CAT_pg_proc].oid;
    return ST_OK;
}

static Status indexes_call_function(Ctx *cx, CatView *v, Oid table, bool *out_call)
{
    const HeapValue key = cat_oid(table);
    CatRowSet indexes;
    *out_call = false;
    TRY(cat_find(cx, v, pg_index_indrelid_index, &key, 1, &indexes));
    for (const CatRow *index = indexes.rows; index < indexes.rows + indexes.n; index++) {
        const HeapValue depender[] = {cat_oid(cat_table_defs[CAT_pg_class].oid), index->values[pg_index_indexrelid]};
        TRY(cat_find_each(cx, v, pg_depend_depender_index, depender, ARRAY_LEN(depender), note_if_function, out_call));
    }
    return ST_OK;
}

static Status note_table(Ctx *cx, CatView *v, CatExport *x, Oid table)
{
    bool calls_function = false;
    TRY(indexes_call_function(cx, v, table, &calls_function));
    if (!VEC_PUSH(&x->tables, table)) {
        return ctx_nomem(cx, x->tables.n * sizeof table);
    }
    if (!calls_function) {
        x->tables.v[x->tables.n - 1] = x->tables.v[x->n_plain];
        x->tables.v[x->n_plain++] = table;
    }
    return ST_OK;
}

static Status note_table_or_sequence(Ctx *cx, CatView *v, CatExport *x, Oid relation, ObjectRef object)
{
    const HeapValue key = cat_oid(relation);
    Sequence sequence = {.oid = relation};
    CatRow definition;
    TRY(cat_find_one(cx, v, pg_sequence_seqrelid_index, &key, 1, &definition));
    if (definition.values == NULL) {
        return note_table(cx, v, x, relation);
    }
    if (!VEC_RESERVE(&x->sequences, 1)) {
        return ctx_nomem(cx, x->sequences.n * sizeof sequence);
    }
    TRY(sequence_open(cx, x->catalog, object, &sequence.state));
    x->sequences.v[x->sequences.n++] = sequence;
    return ST_OK;
}

static Status put_storage(Ctx *cx, CatView *v, CatExport *x, Oid relation, StrBuf *out)
{
    StorageRow found;
    TRY(storage_find(cx, v, v->database, relation, &found));
    seed_put(out, TRANSFER_STORAGE);
    seed_put_row(x->catalog, CAT_rdb_storage, found.row.values, out);
    return found.storage.root.v == PAGE_NONE.v ? note_table_or_sequence(cx, v, x, relation, found.storage.object)
                                               : ST_OK;
}

static Status put_snapshot(Ctx *cx, CatView *v, CatExport *x, size_t bytes, StrBuf *out, bool *out_more)
{
    if (!x->has_begun) {
        TRY(list_objects(cx, v, x));
    }
    while (x->n_catalogs_done < CAT_TABLE_COUNT && out->len < bytes) {
        TRY(put_catalog_pages(cx, v, x, bytes, out));
    }
    /* An entry of storage is short, but makes the target create an object. */
    enum { STORED_AT_A_TIME = 1024 };
    for (unsigned n = 0; x->n_stored_done < x->stored.n && out->len < bytes && n < STORED_AT_A_TIME; n++) {
        const ArenaMark mark = arena_mark(cx->arena);
        TRY(put_storage(cx, v, x, x->stored.v[x->n_stored_done++].relation, out));
        arena_rewind(cx->arena, mark);
    }
    *out_more = x->n_catalogs_done < CAT_TABLE_COUNT || x->n_stored_done < x->stored.n;
    if (!*out_more) {
        seed_put(out, TRANSFER_COMPLETE);
    }
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

Status catalog_export_snapshot(Ctx *cx, CatView *v, CatExport *x, size_t bytes, StrBuf *out, bool *out_more)
{
    v->fresh++; /* No read takes a snapshot of its own. Nothing here uses the cache, which must not get old rows. */
    const Status st = put_snapshot(cx, v, x, bytes, out, out_more);
    v->fresh--;
    return st;
}

/* ---- changes ---- */

static Status put_key(Ctx *cx, CatView *v, const WatchedKey *key, StrBuf *out)
{
    const ArenaMark mark = arena_mark(cx->arena);
    CatRowSet set;
    TRY(transfer_find_key(cx, v, key, &set));
    seed_put(out, TRANSFER_KEY);
    seed_put(out, seed_table_stamp(v->catalog, key->table));
    seed_put(out, key->oid);
    seed_put(out, (uint32_t)key->page);
    const size_t begin = seed_part_begin(out);
    for (uint32_t i = 0; i < set.n; i++) {
        seed_put_row(v->catalog, key->table, set.rows[i].values, out);
    }
    seed_part_end(out, begin);
    arena_rewind(cx->arena, mark);
    return ctx_poll(cx);
}

static Status put_sequence_if_changed(Ctx *cx, CatView *v, Sequence *sequence, StrBuf *out)
{
    int64_t last = 0;
    bool called = false;
    TRY(sequence_read(cx, v, sequence->state, &last, &called));
    if (sequence->is_sent &&
        ((last == sequence->last && called == sequence->called) || PLANTED("move_misses_sequence"))) {
        return ST_OK;
    }
    *sequence = (Sequence){sequence->oid, sequence->state, .is_sent = true, .called = called, .last = last};
    seed_put(out, TRANSFER_SEQUENCE);
    seed_put(out, sequence->oid);
    seed_put(out, (uint64_t)last);
    seed_put(out, called);
    return ST_OK;
}

static bool is_same_key(const WatchedKey *a, const WatchedKey *b)
{
    return a->table == b->table && a->oid == b->oid && a->page == b->page && a->writer.v == b->writer.v;
}

Status catalog_export_changes(Ctx *cx, CatView *v, CatExport *x, size_t bytes, StrBuf *out, bool *out_more)
{
    WatchedKey key = {0}, last = {0};
    for (*out_more = true; *out_more && out->len < bytes && !out->failed; last = key) {
        catalog_watch_take(x->watch, v->txn, &key, out_more);
        if (*out_more && !is_same_key(&key, &last)) { /* ANALYZE notes a table once for each column. */
            TRY(put_key(cx, v, &key, out));
        }
    }
    for (size_t i = 0; !*out_more && i < x->sequences.n; i++) {
        TRY(put_sequence_if_changed(cx, v, &x->sequences.v[i], out));
    }
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}
