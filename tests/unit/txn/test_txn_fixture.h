/*
 * A transaction system on the simulated disk, with one table and one index, and no threads of its own.
 */
#ifndef RDB_TEST_TXN_FIXTURE_H
#define RDB_TEST_TXN_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "os/sim/simdisk.h"
#include "os/thread.h"
#include "txn/next.h"

/* id (8 bytes, indexed), amount (8), note (string) */
static const HeapColumn columns[] = {{.width = HEAP_W8}, {.width = HEAP_W8}, {.width = HEAP_STRING}};
static const HeapLayout layout = {.id = 1, .n_columns = 3, .columns = columns};
static const HeapLayout *const layouts[] = {&layout};
static const HeapShape shape = {.layouts = layouts, .n_layouts = 1};

typedef struct Fixture {
    Budget root;
    Error err;
    Ctx cx;
    Arena arena;
    SimDisk *disk;
    Vfs *vfs;
    Log *log; /* for the next opening */
    TxnSystem *ts;
    TxnTable *table;
    BTree *index;
    ObjectRef table_ref;
    BTreeRef index_ref;
    bool forgets_keys; /* keys that purge is told are computed, and wrong or not known any more */
    bool unreadable;   /* the table's definition */
    bool defers_losers; /* the next opening leaves them to a thread, and does not open the table */
} Fixture;

#define OK(f, call)                                                                                                    \
    do {                                                                                                               \
        if ((call) != ST_OK) {                                                                                         \
            fprintf(stderr, "%s: %s %s (%s)\n", #call, (f)->err.sqlstate, (f)->err.message ? (f)->err.message : "",    \
                    (f)->err.detail ? (f)->err.detail : "");                                                           \
            abort();                                                                                                   \
        }                                                                                                              \
    } while (0)

static inline Status hook_shape(void *arg, Ctx *cx, ObjectRef table, const HeapShape **out_shape)
{
    Fixture *f = arg;
    if (table.id.v != f->table_ref.id.v) {
        return ST_NOT_FOUND;
    }
    if (f->unreadable) {
        return err_set(cx->err, ST_CORRUPTED, "the definition is damaged");
    }
    *out_shape = &shape;
    return ST_OK;
}

static inline BTreeBytes key_of(uint64_t id, uint8_t buf[8])
{
    store_be64(buf, id);
    return (BTreeBytes){buf, 8};
}

static inline Status hook_keys(void *arg, Ctx *cx, const TxnPurgeRow *row, TxnPurgeEntry *entry, void *entry_arg)
{
    Fixture *f = arg;
    uint8_t buf[8];
    uint64_t id = row->values[0].u64;
    if (f->forgets_keys) {
        BTreeBytes key = id % 2 == 0 ? key_of(id + 1000000, buf) : (BTreeBytes){NULL, 0};
        return entry(entry_arg, cx, f->index, key, true);
    }
    return entry(entry_arg, cx, f->index, key_of(id, buf), false);
}

static inline Status hook_indexes(void *arg, Ctx *cx, Status (*index)(void *index_arg, Ctx *cx, BTree *tree),
                                  void *index_arg)
{
    return index(index_arg, cx, ((Fixture *)arg)->index);
}

static inline void open_system(Fixture *f, bool create)
{
    StoreConfig sc;
    TxnConfig tc;
    store_config_default(&sc);
    txn_config_default(&tc);
    sc.pool_bytes = 128 * PAGE_BYTES;
    sc.wal_ring_bytes = 1 << 20;
    sc.wal_segment_bytes = 1 << 20;
    sc.checkpoint_wal_bytes = 2 << 20;
    sc.direct_io = false;
    sc.background = false;
    tc.background = tc.defers_losers = f->defers_losers;
    tc.max_transactions = 64;
    TxnHooks hooks = {.arg = f, .shape = hook_shape, .purge_keys = hook_keys, .indexes = hook_indexes};
    OK(f, simdisk_vfs(f->disk, &f->err, &f->vfs));
    OK(f, txn_open(&f->cx, f->vfs, &f->root, f->log, &sc, &tc, &hooks, create, &f->ts));
    if (!create) {
        OK(f, f->defers_losers ? ST_OK : txn_table_open(&f->cx, f->ts, f->table_ref, &f->table));
        OK(f, btree_open(&f->cx, txn_store(f->ts), f->index_ref, &f->index));
        OK(f, txn_sweep(&f->cx, f->ts));
    }
}

static inline Txn *begin(Fixture *f, TxnIsolation iso)
{
    Txn *t;
    OK(f, txn_begin(&f->cx, f->ts, iso, false, 1, &t));
    txn_statement(t);
    return t;
}

static inline void commit(Fixture *f, Txn *t)
{
    Lsn gate;
    OK(f, txn_commit(&f->cx, t, &gate));
    OK(f, wal_wait(&f->cx, txn_store(f->ts), gate));
}

static inline void close_system(Fixture *f, bool checkpoint)
{
    btree_close(f->index);
    txn_table_close(f->table);
    f->index = NULL;
    f->table = NULL;
    txn_close(&f->cx, f->ts, checkpoint);
    vfs_free(f->vfs);
}

static inline int setup(void **state)
{
    Fixture *f = calloc(1, sizeof *f);
    budget_init(&f->root, "test", NULL, 0, 0);
    err_clear(&f->err);
    arena_init(&f->arena, &f->root, 65536);
    ctx_init(&f->cx, &f->err, &f->root, &f->arena);
    OK(f, simdisk_new(&f->root, &f->err, &f->disk));
    open_system(f, true);
    Txn *t = begin(f, TXN_READ_COMMITTED);
    OK(f, txn_create_table(&f->cx, t, &f->table_ref));
    OK(f, txn_create_index(&f->cx, t, &f->index_ref));
    OK(f, txn_table_open(&f->cx, f->ts, f->table_ref, &f->table));
    OK(f, btree_open(&f->cx, txn_store(f->ts), f->index_ref, &f->index));
    OK(f, txn_sweep(&f->cx, f->ts));
    commit(f, t);
    *state = f;
    return 0;
}

static inline int teardown(void **state)
{
    Fixture *f = *state;
    close_system(f, true);
    simdisk_free(f->disk);
    arena_done(&f->arena);
    budget_done(&f->root);
    free(f);
    return 0;
}

static inline Tid insert(Fixture *f, Txn *t, uint64_t id, int64_t amount, const char *note)
{
    HeapValue row[3] = {heap_i64((int64_t)id), heap_i64(amount), heap_string(note, (uint32_t)strlen(note))};
    Tid tid;
    uint8_t buf[8];
    Tid other;
    OK(f, txn_insert(&f->cx, t, f->table, &shape, row, &tid));
    OK(f, txn_index_insert(&f->cx, t, f->index, f->table, key_of(id, buf), tid, (BTreeBytes){NULL, 0}, true, &other));
    return tid;
}

static inline TxnRowResult update(Fixture *f, Txn *t, Tid tid, int64_t amount, const char *note)
{
    uint16_t cols[2] = {1, 2};
    HeapValue values[2] = {heap_i64(amount), heap_string(note, (uint32_t)strlen(note))};
    TxnRowResult r;
    Tid now;
    bool no_room;
    OK(f, txn_update(&f->cx, t, f->table, &shape, tid, cols, values, 2, (TxnSeen){TS_NONE}, &r, &now, &no_room));
    assert_false(no_room);
    return r;
}

/* -1: not visible */
static inline int64_t amount_of(Fixture *f, Txn *t, Tid tid)
{
    uint16_t col = 1;
    HeapValue v;
    bool found;
    OK(f, txn_fetch(&f->cx, t, f->table, &shape, tid, &col, 1, &v, &found));
    return found ? v.i64 : -1;
}

static inline uint64_t scan_sum(Fixture *f, Txn *t, unsigned *out_rows)
{
    static int64_t data[HEAP_SLOTS_MAX] __attribute__((aligned(16)));
    static uint64_t nulls[HEAP_WORDS_MAX];
    static char strings[PAGE_BYTES];
    static Tid tids[HEAP_SLOTS_MAX];
    static uint64_t recheck[HEAP_WORDS_MAX];
    uint64_t sum = 0;
    unsigned rows = 0;
    bool more = true;
    for (uint32_t i = 0; more; i++) {
        HeapColumnOut c = {.column = 1, .data = data, .nulls = nulls};
        HeapBatch b = {.strings = strings};
        OK(f, txn_scan_page(&f->cx, t, f->table, &shape, i, NULL, 0, &c, 1, &b, tids, recheck, &more));
        for (uint32_t k = 0; k < b.n_rows; k++) {
            sum += (uint64_t)data[k];
        }
        rows += b.n_rows;
    }
    *out_rows = rows;
    return sum;
}

#endif
