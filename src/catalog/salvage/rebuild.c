/*
 * catalog/salvage/rebuild.c: new storage for a user's table or for some of its indexes, filled row by row.
 *
 * A salvage need not be atomic, so the work is committed and purged in batches and takes bounded memory.
 */
#include "base/try.h"
#include "catalog/method/method.h"
#include "catalog/index_state.h"
#include "catalog/salvage/salvage_int.h"

enum { BATCH_ROWS = 16384 };

typedef struct NewIndex {
    BTreeRef ref;
    BTree *tree;   /* NULL: this index stays */
    bool unfilled; /* its keys call a routine, which cannot run without a session */
} NewIndex;

typedef struct Builder {
    TxnSystem *ts;
    const CatRelation *rel;
    Rebuild *result;
    Txn *txn;
    uint32_t batch_rows;
    ObjectRef new_table;
    TxnTable *table; /* the new one, or the relation's own */
    NewIndex *indexes;
    CatKeys keys;
    CatEntries entries;
} Builder;

static Status begin_batch(Ctx *cx, Builder *b)
{
    TRY(txn_begin(cx, b->ts, TXN_READ_COMMITTED, false, 0, &b->txn));
    txn_statement(b->txn);
    b->batch_rows = 0;
    return ST_OK;
}

static Status end_batch(Ctx *cx, Builder *b)
{
    Lsn gate;
    uint64_t left;
    TRY(txn_commit(cx, b->txn, &gate));
    b->txn = NULL;
    TRY(store_tick(cx, txn_store(b->ts)));
    return txn_purge(cx, b->ts, &left);
}

/* An index that is not valid may lack entries, so it stays empty. */
static Status add_entries(Ctx *cx, Builder *b, const HeapValue *row, Tid tid)
{
    for (unsigned i = 0; i < b->rel->n_indexes; i++) {
        if (b->indexes[i].tree == NULL || !b->rel->indexes[i].valid || b->indexes[i].unfilled) {
            continue;
        }
        const IndexOps *ops = b->rel->indexes[i].ops;
        if (ops->refill != NULL) {
            TRY(ops->refill(cx, (IndexUse){b->txn, &b->keys, i, b->table, b->indexes[i].tree}, &row, &tid, 1));
            continue;
        }
        const Status st = catalog_index_whole_entries(cx, &b->keys, i, row, &b->entries);
        if (st == ST_EXTERNAL_ROUTINE_INVOCATION_EXCEPTION) {
            err_clear(cx->err);
            b->indexes[i].unfilled = true;
            b->result->unfilled++;
            continue;
        }
        TRY(st);
        for (size_t k = 0; k < b->entries.sorted.n; k++) {
            TRY(txn_index_insert(cx, b->txn, b->indexes[i].tree, b->table, b->entries.sorted.v[k], tid,
                                 b->entries.payload, b->entries.kind == CAT_KEY_ALONE, NULL));
        }
    }
    return ST_OK;
}

static Status add_row(void *arg, Ctx *cx, const HeapValue *row, Tid tid)
{
    Builder *b = arg;
    TxnSavepoint before;
    if (++b->batch_rows > BATCH_ROWS) {
        TRY(end_batch(cx, b));
        TRY(begin_batch(cx, b));
    }
    txn_savepoint(b->txn, &before);
    TRY(b->result->rows ? txn_insert(cx, b->txn, b->table, &b->rel->shape, row, &tid) : ST_OK);
    const Status st = add_entries(cx, b, row, tid);
    if (salvage_can_pass(st)) {
        err_clear(cx->err);
        b->result->refused++;
        return txn_rollback_to(cx, b->txn, &before);
    }
    b->result->kept++;
    return st;
}

static Status create_storage(Ctx *cx, Builder *b)
{
    const Rebuild *what = b->result;
    if (what->rows) {
        TRY(txn_create_table(cx, b->txn, &b->new_table));
        TRY(txn_table_open(cx, b->ts, b->new_table, &b->table));
    }
    for (unsigned i = 0; i < b->rel->n_indexes; i++) {
        if (what->rows || what->indexes == NULL || what->indexes[i]) {
            TRY(txn_create_index(cx, b->txn, &b->indexes[i].ref));
            TRY(btree_open(cx, txn_store(b->ts), b->indexes[i].ref, &b->indexes[i].tree));
        }
    }
    return ST_OK;
}

static Status fill_storage(Ctx *cx, Builder *b)
{
    RowReader r = {
        .store = txn_store(b->ts), .table = b->rel->object, .shape = &b->rel->shape, .fn = add_row, .arg = b};
    TRY(begin_batch(cx, b));
    TRY(create_storage(cx, b));
    TRY(salvage_read_rows(cx, &r));
    b->result->unreadable = r.unreadable;
    return end_batch(cx, b);
}

/* The old storage is not dropped: it is freed with all else that nothing names. */
static Status replace(Ctx *cx, CatView *v, Oid relid, const CatStorage *storage)
{
    StorageRow old;
    TRY(storage_find(cx, v, v->database, relid, &old));
    return storage_replace(cx, v, &old, storage, TS_NONE, &old.shape);
}

static Status put_in_place(Ctx *cx, CatView *v, const Builder *b)
{
    TRY(cat_changed_relation(cx, v, b->rel->oid));
    TRY(b->result->rows ? replace(cx, v, b->rel->oid, &(CatStorage){b->new_table, PAGE_NONE}) : ST_OK);
    for (unsigned i = 0; i < b->rel->n_indexes; i++) {
        const NewIndex *x = &b->indexes[i];
        TRY(x->tree != NULL ? replace(cx, v, b->rel->indexes[i].oid, &(CatStorage){x->ref.object, x->ref.root})
                            : ST_OK);
        TRY(x->unfilled ? catalog_set_index_state(cx, v, b->rel->oid, b->rel->indexes[i].oid, CAT_INDEX_LIVE) : ST_OK);
    }
    return ST_OK;
}

static void builder_done(Ctx *cx, Builder *b)
{
    if (b->txn != NULL) {
        (void)txn_abort(cx, b->txn); /* the caller has the status of what failed first */
    }
    for (unsigned i = 0; i < b->rel->n_indexes; i++) {
        btree_close(b->indexes[i].tree);
    }
    if (b->table != b->rel->table) {
        txn_table_close(b->table);
    }
    cat_entries_done(&b->entries);
    catalog_keys_close(&b->keys);
}

Status rebuild_relation(Ctx *cx, CatView *v, const CatRelation *rel, Rebuild *io)
{
    Builder b = {.ts = v->catalog->ts, .rel = rel, .result = io, .table = rel->table};
    b.indexes = ARENA_ARRAY(cx->arena, NewIndex, rel->n_indexes + 1U);
    if (b.indexes == NULL) {
        return ctx_nomem(cx, rel->n_indexes * sizeof *b.indexes);
    }
    TRY(catalog_keys_open(cx, rel, &b.keys));
    cat_entries_init(&b.entries, cx->budget);
    Status st = fill_storage(cx, &b);
    if (st == ST_OK && (io->rows || io->refused + io->unreadable == 0)) {
        st = put_in_place(cx, v, &b);
    }
    builder_done(cx, &b);
    return st;
}
