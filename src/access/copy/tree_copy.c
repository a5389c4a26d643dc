/*
 * access/copy/tree_copy.c: see tree_copy.h.
 */
#include "access/copy/tree_copy.h"

#include "access/btree/btree_builder.h"
#include "access/btree/btree_int.h"
#include "base/try.h"

enum { BATCH_ENTRIES = 8192, BATCH_BYTES = 256 << 10 };
STATIC_ASSERT((int)BATCH_ENTRIES >= (int)NODE_COUNT_MAX, "no entry of a leaf that is taken whole can be late");

typedef struct Copying {
    BTree *from, *to;
    TidMap *map;
    BTreeBuilder *builder; /* NULL in the second pass */
    bool has_late;
    /* The batch has entries of `key`, whose TID is the highest of that key's earlier batches, or 0. */
    KeyBuf key;
    uint32_t n, n_bytes;
    bool is_unsorted;
    BTreeEntry batch[BATCH_ENTRIES], merging[BATCH_ENTRIES];
    uint8_t payloads[BATCH_BYTES + BTREE_ENTRY_MAX];
    /* The leaf that is being copied. */
    alignas(16) uint8_t page[PAGE_BYTES], changed[PAGE_BYTES];
    Tid tids[NODE_COUNT_MAX]; /* the new ones; TID_NONE: the row was not copied */
} Copying;

/* ---- the entries of one key ---- */

static uint32_t ascent_end(const Copying *c, uint32_t from)
{
    while (from + 1 < c->n && c->batch[from].tid.v <= c->batch[from + 1].tid.v) {
        from++;
    }
    return from < c->n ? from + 1 : from;
}

static void merge(Copying *c, uint32_t from, uint32_t middle, uint32_t end)
{
    const uint32_t n_left = middle - from;
    memcpy(c->merging, &c->batch[from], n_left * sizeof *c->batch);
    for (uint32_t left = 0, right = middle; left < n_left; from++) {
        const bool takes_right = right < end && c->batch[right].tid.v < c->merging[left].tid.v;
        c->batch[from] = takes_right ? c->batch[right++] : c->merging[left++];
    }
}

/* A natural merge sort: pages are taken by the extent, so the TIDs form a few ascending stretches. */
static void sort_batch(Copying *c)
{
    while (c->is_unsorted) {
        for (uint32_t from = 0, end = 0; from < c->n; from = end) {
            const uint32_t middle = ascent_end(c, from);
            end = ascent_end(c, middle);
            merge(c, from, middle, end);
            c->is_unsorted = from > 0;
        }
    }
}

static Status insert_late(Ctx *cx, Copying *c, uint32_t n)
{
    uint8_t logged[BTREE_RUN_BYTES];
    BTreeRun run;
    TRY(btree_run_begin(cx, c->batch, n, &run));
    for (run.bulk = true; run.n > 0;) {
        BTreeWrite written;
        TRY(btree_insert(cx, c->to, TXN_NONE, &run, logged, NULL, &written));
        op_release_undo(c->to->store, written.undo_wal_bytes);
    }
    return ST_OK;
}

static Status flush_batch(Ctx *cx, Copying *c)
{
    const uint32_t n = c->n;
    uint32_t n_late = 0;
    sort_batch(c);
    while (n_late < n && c->batch[n_late].tid.v < c->key.tid) {
        n_late++;
    }
    if (n_late < n) {
        c->key.tid = c->batch[n - 1].tid.v;
    }
    c->has_late |= n_late > 0;
    c->n = c->n_bytes = 0;
    if (c->builder != NULL) {
        return btree_builder_add_run(cx, c->builder, c->batch + n_late, n - n_late);
    }
    return n_late > 0 ? insert_late(cx, c, n_late) : ST_OK;
}

static bool has_key(const Node *leaf, BTreeBytes suffix, const KeyBuf *key)
{
    const BTreeBytes prefix = node_prefix(leaf);
    return prefix.len + suffix.len == key->len && bytes_cmp(suffix.p, key->bytes + prefix.len, suffix.len) == 0 &&
           bytes_cmp(prefix.p, key->bytes, prefix.len) == 0;
}

static Status enter_key(Ctx *cx, Copying *c, const Node *leaf, const NodeCell *cell)
{
    if (!has_key(leaf, cell->suffix, &c->key)) {
        TRY(flush_batch(cx, c));
        node_full_key(leaf, cell, &c->key);
        c->key.tid = 0;
    }
    return ST_OK;
}

/* ---- leaves ---- */

static Status damaged(Ctx *cx, const Copying *c)
{
    return btree_damaged(cx, c->from, (PageId){page_header_const(c->page)->id}, "an entry lies outside the node");
}

static Status add_entries(Ctx *cx, Copying *c, const Node *leaf, uint32_t first)
{
    NodeCell cell = {0};
    for (uint32_t slot = first, run = 0, cell_end = 0; slot < leaf->h.count; slot++) {
        if (tid_eq(c->tids[slot], TID_NONE)) {
            continue;
        }
        if (slot >= cell_end) {
            if (!node_cell_near(leaf, slot, &run, &cell)) {
                return damaged(cx, c);
            }
            cell_end = node_is_shared(leaf) ? shared_run_end(leaf, run) : slot + 1;
            TRY(enter_key(cx, c, leaf, &cell));
        }
        if (c->n == BATCH_ENTRIES || c->n_bytes >= BATCH_BYTES) {
            TRY(flush_batch(cx, c));
        }
        bytes_copy(c->payloads + c->n_bytes, cell.payload.p, cell.payload.len);
        c->is_unsorted |= c->n > 0 && c->batch[c->n - 1].tid.v > c->tids[slot].v;
        c->batch[c->n++] = (BTreeEntry){.key = {c->key.bytes, c->key.len},
                                        .tid = c->tids[slot],
                                        .payload = {c->payloads + c->n_bytes, cell.payload.len}};
        c->n_bytes += cell.payload.len;
    }
    return ST_OK;
}

/* A fence with a TID lies within the entries of one key, which may change sides. */
static Status try_whole(Ctx *cx, Copying *c, const Node *leaf, bool *out_taken)
{
    Node changed;
    if (node_is_shared(leaf) || node_high_inf(leaf) || leaf->h.low_tid != 0 || leaf->h.high_tid != 0 ||
        leaf->h.count == 0) {
        return ST_OK;
    }
    memcpy(c->changed, c->page, PAGE_BYTES);
    if (!node_set_tids(c->changed, c->tids) || node_problem(c->changed) != NULL || !node_load(c->changed, &changed)) {
        return ST_OK;
    }
    TRY(flush_batch(cx, c));
    return btree_builder_add_leaf(cx, c->builder, &changed, out_taken);
}

/* The leaf begins before `start` if it was merged with one that has been copied. */
static Status copy_leaf(Ctx *cx, Copying *c, const Node *leaf, NodeKey start)
{
    uint32_t first = 0;
    bool is_exact = false, is_taken = false;
    bool is_whole = c->builder != NULL && node_key_cmp(node_low(leaf), start) == 0;
    if (!node_find(leaf, 0, start, &first, &is_exact) || !node_tids(leaf, 0, leaf->h.count, c->tids)) {
        return damaged(cx, c);
    }
    for (Tid *tid = c->tids + first; tid < c->tids + leaf->h.count; tid++) {
        if (!tid_map_get(c->map, *tid, tid)) {
            *tid = TID_NONE;
            is_whole = false;
        }
    }
    if (is_whole) {
        TRY(try_whole(cx, c, leaf, &is_taken));
    }
    return is_taken ? ST_OK : add_entries(cx, c, leaf, first);
}

static Status read_leaf(Ctx *cx, Copying *c, NodeKey start, Node *out_leaf)
{
    LatchedNode latched;
    TRY(ctx_poll(cx));
    TRY(btree_descend(cx, c->from, start, false, 0, LATCH_SHARED, &latched));
    *out_leaf = latched.node;
    out_leaf->page = memcpy(c->page, latched.node.page, PAGE_BYTES);
    latched_done(&latched);
    return node_covers(out_leaf, start, false) ? ST_OK : damaged(cx, c);
}

static Status run_pass(void *arg, Ctx *cx, BTreeBuilder *builder)
{
    Copying *c = arg;
    KeyBuf start = {0};
    ReadAhead ahead = {0};
    c->builder = builder;
    c->key.tid = c->key.len = c->n = c->n_bytes = 0;
    c->has_late = c->is_unsorted = false;
    for (uint32_t ordinal = 0;; ordinal = page_header(c->page)->ordinal) {
        Node leaf = {0};
        TRY(read_leaf(cx, c, keybuf_key(&start), &leaf));
        TRY(copy_leaf(cx, c, &leaf, keybuf_key(&start)));
        if (node_high_inf(&leaf)) {
            return flush_batch(cx, c);
        }
        if (page_header(c->page)->ordinal == ordinal + 1) { /* the leaves lie in their order */
            object_read_ahead(cx, btree_object(c->from), &ahead, ordinal + 1);
        }
        const NodeKey high = node_high(&leaf);
        bytes_copy(start.bytes, high.p, high.len);
        start.len = high.len;
        start.tid = high.tid;
    }
}

Status tree_copy(Ctx *cx, BTree *from, TidMap *map, BTree *to)
{
    BTreeBuilt built;
    if (!btree_has_root(from)) {
        return ST_OK;
    }
    Copying *c = mem_alloc(cx->budget, sizeof *c);
    if (c == NULL) {
        return ctx_nomem(cx, sizeof *c);
    }
    c->from = from;
    c->to = to;
    c->map = map;
    Status st = btree_build_with(cx, to, run_pass, c, &built);
    if (st == ST_OK && c->has_late) {
        st = run_pass(c, cx, NULL);
    }
    mem_free(cx->budget, c, sizeof *c);
    return st;
}
