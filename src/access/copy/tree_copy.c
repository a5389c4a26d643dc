/*
 * access/copy/tree_copy.c: see tree_copy.h.
 */
#include "access/copy/tree_copy.h"

#include "base/sort.h"
#include "base/try.h"

enum { READ_ENTRIES = 512, BATCH_ENTRIES = 8192, BATCH_BYTES = 256 << 10 };

typedef struct Entries {
    TidMap *map;
    BTreeCursor *cursor;
    BTreeBatch read;
    uint32_t next_read;
    uint32_t n, n_late, next; /* of the batch, whose late entries come first */
    bool has_late;            /* in any batch so far */
    BTreeEntry highest;       /* of the earlier batches; TID_NONE: there was none */
    BTreeEntry batch[BATCH_ENTRIES];
    Tid read_tids[READ_ENTRIES];
    BTreeItem read_items[READ_ENTRIES];
    uint8_t read_bytes[PAGE_BYTES], highest_key[BTREE_ENTRY_MAX], bytes[BATCH_BYTES + BTREE_ENTRY_MAX];
} Entries;

static bool same_key(BTreeBytes a, BTreeBytes b)
{
    return a.len == b.len && (a.len == 0 || (a.p[a.len - 1] == b.p[a.len - 1] && memcmp(a.p, b.p, a.len) == 0));
}

static int by_tid(const void *a, const void *b, void *unused)
{
    const uint64_t x = ((const BTreeEntry *)a)->tid.v, y = ((const BTreeEntry *)b)->tid.v;
    (void)unused;
    return (x > y) - (x < y);
}

/* The next entry of a copied row, with its new TID; or ST_END. It stays the next until `next_read` is raised. */
static Status peek(Ctx *cx, Entries *e, BTreeEntry *out_entry)
{
    for (;; e->next_read++) {
        if (e->next_read == e->read.n) {
            e->next_read = 0;
            TRY(btree_cursor_next(cx, e->cursor, &e->read));
            if (e->read.n == 0) {
                return ST_END;
            }
        }
        *out_entry = btree_batch_entry(&e->read, e->next_read);
        if (tid_map_get(e->map, out_entry->tid, &out_entry->tid)) {
            return ST_OK;
        }
    }
}

static BTreeBytes keep(BTreeBytes bytes, uint8_t **io_at)
{
    const BTreeBytes kept = {*io_at, bytes.len};
    if (bytes.len > 0) {
        memcpy(*io_at, bytes.p, bytes.len);
        *io_at += bytes.len;
    }
    return kept;
}

static Status sort_from(Ctx *cx, Entries *e, uint32_t first)
{
    return sort_array(cx, &e->batch[first], e->n - first, sizeof *e->batch, by_tid, NULL);
}

/* A batch that is half full ends with its key, so only long runs of a key are cut. */
static Status fill_batch(Ctx *cx, Entries *e)
{
    uint8_t *at = e->bytes;
    uint32_t run = 0;
    bool is_sorted = true;
    for (e->n = 0; e->n < BATCH_ENTRIES && at < e->bytes + BATCH_BYTES; e->n++, e->next_read++) {
        BTreeEntry *entry = &e->batch[e->n];
        const Status st = peek(cx, e, entry);
        if (st == ST_END) {
            break;
        }
        TRY(st);
        if (e->n > 0 && same_key(entry->key, entry[-1].key)) {
            entry->key = entry[-1].key;
            is_sorted &= entry[-1].tid.v < entry->tid.v;
        } else if (e->n >= BATCH_ENTRIES / 2 || at >= e->bytes + BATCH_BYTES / 2) {
            break;
        } else {
            if (!is_sorted) {
                TRY(sort_from(cx, e, run));
            }
            run = e->n;
            is_sorted = true;
            entry->key = keep(entry->key, &at);
        }
        entry->payload = keep(entry->payload, &at);
    }
    return is_sorted ? ST_OK : sort_from(cx, e, run);
}

/* The batch is empty at the end. */
static Status next_batch(Ctx *cx, Entries *e)
{
    TRY(ctx_poll(cx));
    TRY(fill_batch(cx, e));
    e->n_late = 0;
    while (e->n_late < e->n && e->batch[e->n_late].tid.v < e->highest.tid.v &&
           same_key(e->batch[e->n_late].key, e->highest.key)) {
        e->n_late++;
    }
    if (e->n_late < e->n) {
        uint8_t *at = e->highest_key;
        e->highest = (BTreeEntry){.key = keep(e->batch[e->n - 1].key, &at), .tid = e->batch[e->n - 1].tid};
    }
    e->has_late |= e->n_late > 0;
    e->next = e->n_late;
    return ST_OK;
}

/* ---- the two passes ---- */

static Status next_in_order(void *arg, Ctx *cx, BTreeEntry *out_entry)
{
    Entries *e = arg;
    while (e->next == e->n) {
        TRY(next_batch(cx, e));
        if (e->n == 0) {
            return ST_END;
        }
    }
    *out_entry = e->batch[e->next++];
    return ST_OK;
}

static Status build(Ctx *cx, Entries *e, BTree *to)
{
    BTreeBuilt built;
    return btree_build(cx, to, next_in_order, e, &built);
}

static Status insert_late(Ctx *cx, Entries *e, BTree *to)
{
    uint8_t logged[BTREE_RUN_BYTES];
    do {
        BTreeRun run = {0};
        TRY(next_batch(cx, e));
        if (e->n_late > 0) {
            TRY(btree_run_begin(cx, e->batch, e->n_late, &run));
        }
        for (run.bulk = true; run.n > 0;) {
            BTreeWrite written;
            TRY(btree_insert(cx, to, TXN_NONE, &run, logged, NULL, &written));
            op_release_undo(object_store(btree_object(to)), written.undo_wal_bytes);
        }
    } while (e->n > 0);
    return ST_OK;
}

static Status run_pass(Ctx *cx, Entries *e, BTree *from, Status (*pass)(Ctx *, Entries *, BTree *), BTree *to)
{
    e->read = (BTreeBatch){.tids = e->read_tids,
                           .items = e->read_items,
                           .bytes = e->read_bytes,
                           .max = READ_ENTRIES,
                           .bytes_max = sizeof e->read_bytes};
    e->next_read = e->n = e->next = 0;
    e->has_late = false;
    e->highest = (BTreeEntry){.tid = TID_NONE};
    TRY(btree_cursor_open(cx, from, &(BTreeRange){.only_tid = TID_NONE}, &e->cursor));
    const Status st = pass(cx, e, to);
    btree_cursor_close(e->cursor);
    return st;
}

Status tree_copy(Ctx *cx, BTree *from, TidMap *map, BTree *to)
{
    Entries *e = mem_alloc(cx->budget, sizeof *e);
    if (e == NULL) {
        return ctx_nomem(cx, sizeof *e);
    }
    e->map = map;
    Status st = run_pass(cx, e, from, build, to);
    if (st == ST_OK && e->has_late) {
        st = run_pass(cx, e, from, insert_late, to);
    }
    mem_free(cx->budget, e, sizeof *e);
    return st;
}
