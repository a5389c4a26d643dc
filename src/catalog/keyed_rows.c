/*
 * catalog/keyed_rows.c: single rows of shared private tables by keys of 64-bit integers (see keyed_rows.h).
 */
#include "catalog/keyed_rows.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "txn/snapshot.h"

enum { KEY_COLUMN_BYTES = 9, TIDS_AT_ONCE = 16 };

typedef struct Key {
    uint8_t bytes[CAT_KEYS_MAX * KEY_COLUMN_BYTES];
    uint32_t len;
} Key;

/* What cat_key_append makes of an int8, without a buffer that grows. The verifier proves that both agree. */
static void key_add(Key *key, const CatKeyColumn *column, const HeapValue *value)
{
    ASSERT(column->type.oid == OID_INT8 && value->state == HEAP_PRESENT);
    key->bytes[key->len] = 1;
    store_be64(key->bytes + key->len + 1, value->u64 ^ UINT64_C(1) << 63);
    key->len += KEY_COLUMN_BYTES;
}

static Status open_table(Ctx *cx, CatView *v, CatTableNo no, CatTable **out_table)
{
    ASSERT(cat_table_defs[no].shared && v->catalog->columns[no].n <= KEYED_COLUMNS_MAX);
    return table_handles(cx, v->catalog, v->catalog->shared, no, out_table);
}

/* ---- reading ---- */

typedef struct Search {
    Ctx *cx;
    Txn *txn;
    TxnTable *heap;
    BTree *tree;
    const CatShape *shape;
    KeyedRead how;
    Key key;
    KeyedRow *row;
} Search;

/* Takes the first of the entries whose row the snapshot sees. */
static Status take_first(const Search *s, const BTreeBatch *batch)
{
    static const uint16_t columns[KEYED_COLUMNS_MAX] = {0, 1, 2, 3};
    const unsigned n = s->shape->layout.n_columns;
    KeyedRow *row = s->row;
    TRY(txn_snapshot_check(s->cx, s->txn));
    for (uint32_t i = 0; i < batch->n && !row->found; i++) {
        const ArenaMark mark = arena_mark(s->cx->arena);
        row->tid = batch->tids[i];
        TRY(txn_fetch(s->cx, s->txn, s->heap, &s->shape->shape, row->tid, columns, n, row->values, &row->found));
        if (!row->found) {
            arena_rewind(s->cx->arena, mark);
        }
    }
    for (unsigned i = 0; i < n && row->found && s->how == KEYED_WHOLE; i++) {
        if (row->values[i].state == HEAP_OVERFLOW) {
            TRY(txn_fetch_overflow(s->cx, s->txn, s->heap, &row->values[i], s->cx->arena));
        }
    }
    return ST_OK;
}

static Status scan(const Search *s, BTreeEdge upper)
{
    const BTreeBytes key = {s->key.bytes, s->key.len};
    const BTreeRange range = {.lower = {.edge = BTREE_INCLUSIVE, .key = key}, .upper = {.edge = upper, .key = key}};
    Tid tids[TIDS_AT_ONCE];
    BTreeBatch batch = {.tids = tids, .max = TIDS_AT_ONCE};
    BTreeCursor *cursor = NULL;
    Status st = btree_cursor_open(s->cx, s->tree, &range, &cursor);
    do {
        st = st == ST_OK ? btree_cursor_next(s->cx, cursor, &batch) : st;
        st = st == ST_OK ? take_first(s, &batch) : st;
        st = st == ST_OK ? ctx_poll(s->cx) : st;
    } while (st == ST_OK && batch.n > 0 && !s->row->found);
    btree_cursor_close(cursor);
    return st;
}

static Status look_up(const Search *s)
{
    Tid tids[TIDS_AT_ONCE];
    BTreeBatch batch = {.tids = tids, .max = TIDS_AT_ONCE};
    bool more = false;
    TRY(btree_lookup(s->cx, s->tree, (BTreeBytes){s->key.bytes, s->key.len}, &batch, &more));
    return more ? scan(s, BTREE_INCLUSIVE) : take_first(s, &batch);
}

static Status search(Search *s, CatView *v, CatIndexNo index, const HeapValue *keys, bool exact)
{
    const CatIndexDef *def = &cat_index_defs[index];
    const unsigned x = (unsigned)index - v->catalog->indexes[def->table].first;
    CatTable *table = NULL;
    TRY(open_table(s->cx, v, (CatTableNo)def->table, &table));
    s->txn = v->txn;
    s->heap = table->heap;
    s->tree = table->index[x];
    s->shape = &v->catalog->shapes[def->table];
    s->row->found = false;
    for (unsigned k = 0; k < def->n_keys; k++) {
        key_add(&s->key, &s->shape->keys[x][k], &keys[k]);
    }
    const TxnFresh fresh = txn_fresh_begin(v->txn);
    const Status st = exact ? look_up(s) : scan(s, BTREE_UNBOUNDED);
    txn_fresh_end(v->txn, fresh);
    return st;
}

Status keyed_get(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, KeyedRead how, KeyedRow *out_row)
{
    return search(&(Search){.cx = cx, .how = how, .row = out_row}, v, index, keys, true);
}

Status keyed_seek(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, KeyedRead how, KeyedRow *out_row)
{
    return search(&(Search){.cx = cx, .how = how, .row = out_row}, v, index, keys, false);
}

/* ---- writing ---- */

Status keyed_append(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *values)
{
    const CatShape *shape = &v->catalog->shapes[table];
    const CatSpan indexes = v->catalog->indexes[table];
    CatTable *handles = NULL;
    Tid tid, other;
    TRY(open_table(cx, v, table, &handles));
    TRY(txn_insert(cx, v->txn, handles->heap, &shape->shape, values, &tid));
    for (unsigned x = 0; x < indexes.n; x++) {
        const CatIndexDef *def = &cat_index_defs[indexes.first + x];
        Key key = {.len = 0};
        ASSERT(!def->unique);
        for (unsigned k = 0; k < def->n_keys; k++) {
            key_add(&key, &shape->keys[x][k], &values[shape->keys[x][k].physical]);
        }
        TRY(txn_index_insert(cx, v->txn, handles->index[x], handles->heap, (BTreeBytes){key.bytes, key.len}, tid,
                             (BTreeBytes){NULL, 0}, false, &other));
    }
    return ST_OK;
}

Status keyed_delete(Ctx *cx, CatView *v, CatTableNo table, const KeyedRow *row)
{
    CatTable *handles = NULL;
    TxnRowResult result = TXN_ROW_OK;
    Tid tid;
    ASSERT(row->found);
    TRY(open_table(cx, v, table, &handles));
    const TxnFresh fresh = txn_fresh_begin(v->txn);
    const Status st = txn_delete(cx, v->txn, handles->heap, row->tid, (TxnSeen){TS_NONE}, &result, &tid);
    txn_fresh_end(v->txn, fresh);
    return st != ST_OK || result == TXN_ROW_OK
               ? st
               : err_set(cx->err, ST_SERIALIZATION_FAILURE, "tuple concurrently updated");
}
