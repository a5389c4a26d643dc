/*
 * access/btree/btree_remove.c: removing many entries, a leaf at a time (see btree_remove.h).
 *
 * Key idea: the record names slots, not keys. It is never undone, and redo meets the leaf as it was.
 *
 * Leaves that have become small are merged some leaves later. At once, each would take in its full right neighbour, whose entries
 * would be logged and copied just before they go.
 */
#include "access/btree/btree_remove.h"

#include "access/btree/btree_ahead.h"
#include "access/btree/btree_int.h"
#include "access/btree/btree_shared.h"
#include "base/cache.h"
#include "base/minmax.h"
#include "base/try.h"

enum { SMALL_MAX = 32, SMALL_KEY_BYTES = 2 * BTREE_ENTRY_MAX };

typedef struct Removal {
    BTree *tree;
    bool is_undo;
    StoreOp op;
    LatchedNode leaf;
    uint32_t n;   /* slots of the leaf that are to go */
    uint32_t run; /* for node_cell_near */
    uint8_t data[REMOVE_DATA_MAX];
    /* A key of each leaf that waits for a merge. */
    NodeKey small[SMALL_MAX];
    uint32_t n_small, small_bytes;
    uint8_t small_keys[SMALL_KEY_BYTES];
} Removal;

static void removal_init(Removal *r, BTree *t, bool is_undo)
{
    r->tree = t;
    r->is_undo = is_undo;
    r->n_small = r->small_bytes = 0;
}

/* ---- merging ---- */

/* The leaf that covers the key, if it is small. A guess, made without latches; the root stands for a leaf that is not in memory. */
static PageId small_leaf(Ctx *cx, BTree *t, NodeKey key)
{
    BufOpt opt;
    Node n;
    if (!btree_opt_descend(cx, t, key, false, 0, &opt, &n)) {
        return btree_root(t);
    }
    const PageId leaf = {page_header_const(opt.page)->id};
    return !buf_opt_valid(&opt) ? btree_root(t) : node_used(&n) < NODE_SMALL ? leaf : PAGE_NONE;
}

static void merge_small(Ctx *cx, Removal *r)
{
    PageId merged = PAGE_NONE; /* has taken in all the neighbours that it can */
    for (uint32_t i = 0; i < r->n_small; i++) {
        const PageId leaf = small_leaf(cx, r->tree, r->small[i]);
        if (leaf.v != 0 && (!page_eq(leaf, merged) || page_eq(leaf, btree_root(r->tree)))) {
            btree_tidy(cx, r->tree, r->small[i]);
            merged = i + 1 < r->n_small ? small_leaf(cx, r->tree, r->small[i]) : PAGE_NONE;
        }
    }
    r->n_small = r->small_bytes = 0;
}

/* There is room for one key of any length. */
static void note_small(Removal *r, NodeKey key)
{
    uint8_t *copy = r->small_keys + r->small_bytes;
    bytes_copy(copy, key.p, key.len);
    r->small[r->n_small++] = (NodeKey){copy, key.len, key.tid};
    r->small_bytes += key.len;
}

/* ---- one leaf ---- */

/* At most `most` entries will go. */
static Status leaf_begin(Ctx *cx, Removal *r, NodeKey key, size_t most)
{
    const uint32_t slots = most < NODE_COUNT_MAX ? (uint32_t)most : NODE_COUNT_MAX;
    const OpNeed need = {.wal_bytes = wal_record_bytes(1, remove_data_bytes(slots) + INSERT_BODY_BYTES),
                         .frames = 2,
                         .is_undo = r->is_undo};
    TRY(ctx_poll(cx));
    TRY(op_begin(cx, r->tree->store, &need, &r->op));
    const Status st = btree_latch_leaf(cx, r->tree, key, &r->leaf);
    if (st != ST_OK) {
        op_end(&r->op);
    }
    r->n = r->run = 0;
    return st;
}

static bool add_slot(Removal *r, uint32_t slot)
{
    NodeCell cell;
    if (r->n == NODE_COUNT_MAX || !node_cell_near(&r->leaf.node, slot, &r->run, &cell)) {
        return false;
    }
    store_u16(r->data + remove_data_bytes(r->n++), (uint16_t)slot);
    return true;
}

static void log_removal(Removal *r, NodeKey key)
{
    uint8_t body[INSERT_BODY_BYTES];
    const uint32_t used = node_used(&r->leaf.node);
    const LogPage page = {
        .frame = r->leaf.frame, .redo = REDO_LEAF_REMOVE, .data = r->data, .len = remove_data_bytes(r->n)};
    SYNC_POINT("btree.delete.before_log");
    store_u16(r->data, r->leaf.node.h.count);
    store_u64(body, btree_root(r->tree).v);
    (void)store_log(&r->op, WAL_BTREE_REMOVE, 0, TXN_NONE, &page, 1, body, sizeof body);
    if (btree_worth_tidying(r->tree, &r->leaf, used)) {
        note_small(r, key);
    }
}

/* `key` is one that the leaf covers. */
static Status leaf_end(Ctx *cx, Removal *r, NodeKey key, bool is_sound)
{
    const Status st =
        is_sound ? ST_OK : btree_damaged(cx, r->tree, latched_id(&r->leaf), "an entry lies outside the node");
    if (is_sound && r->n > 0) {
        log_removal(r, key);
    }
    latched_done(&r->leaf);
    op_end(&r->op);
    if (r->n_small == SMALL_MAX || r->small_bytes + BTREE_ENTRY_MAX > SMALL_KEY_BYTES) {
        merge_small(cx, r);
    }
    return st;
}

/* ---- by keys ---- */

static NodeKey listed_key(const EntryList *list, size_t i)
{
    const BTreeEntry e = entry_list_at(list, i);
    return node_key(e.key, e.tid);
}

/* When many go, the next one often stands at `first`. */
static bool find_slot(const Node *n, uint32_t first, NodeKey key, uint32_t *out_slot, bool *out_exact)
{
    int order;
    if (first < n->h.count && node_cmp_entry(n, first, key, &order) && order >= 0) {
        *out_slot = first;
        *out_exact = order == 0;
        return true;
    }
    return node_find(n, first, key, out_slot, out_exact);
}

/* Passes the entries that belong to the latched leaf, at least one. False: the leaf is damaged. */
static bool choose_listed(Removal *r, EntryList *list, size_t *io_at)
{
    enum { AHEAD = 8 }; /* the keys of a sorted list lie scattered */
    const Node *n = &r->leaf.node;
    const size_t end = list->entries.n;
    uint32_t slot = 0;
    do {
        ListedEntry *e = &list->entries.v[*io_at];
        if (*io_at + AHEAD < end) {
            cache_prefetch(list->keys.v + e[AHEAD].key_at);
        }
        if (!find_slot(n, slot, listed_key(list, *io_at), &slot, &e->found) || (e->found && !add_slot(r, slot++))) {
            return false;
        }
    } while (++*io_at < end && (node_high_inf(n) || node_key_cmp(listed_key(list, *io_at), node_high(n)) < 0));
    return true;
}

static Status remove_listed(Ctx *cx, Removal *r, EntryList *list, size_t *io_at)
{
    ReadWindow window = {0};
    while (*io_at < list->entries.n) {
        const NodeKey first = listed_key(list, *io_at);
        size_t at = *io_at;
        btree_read_listed_ahead(cx, r->tree, list, at, &window);
        TRY(leaf_begin(cx, r, first, list->entries.n - at));
        TRY(leaf_end(cx, r, first, choose_listed(r, list, &at)));
        *io_at = at;
    }
    merge_small(cx, r);
    return ST_OK;
}

Status btree_remove_listed(Ctx *cx, BTree *t, EntryList *list, size_t *io_at)
{
    Removal r;
    if (!btree_has_root(t)) {
        for (; *io_at < list->entries.n; ++*io_at) {
            list->entries.v[*io_at].found = false;
        }
        return ST_OK;
    }
    removal_init(&r, t, false);
    return remove_listed(cx, &r, list, io_at);
}

Status btree_undo_listed(Ctx *cx, Store *s, BTreeRef ref, EntryList *list)
{
    BTree t = {.store = s, .owner = ref.object, .root = ref.root.v};
    Removal r;
    size_t at = 0;
    removal_init(&r, &t, true);
    TRY(btree_find_root(cx, &t));
    const Status st = remove_listed(cx, &r, list, &at);
    object_close(t.object);
    return st;
}

/* ---- by TIDs ---- */

static bool choose_doomed(Removal *r, BTreeDoomed *doomed, const void *arg)
{
    enum { STEP = 128 };
    const Node *n = &r->leaf.node;
    Tid tids[STEP];
    for (uint32_t from = 0; from < n->h.count; from += STEP) {
        const uint32_t to = MIN(from + STEP, n->h.count);
        if (!node_tids(n, from, to, tids)) {
            return false;
        }
        for (uint32_t slot = from; slot < to; slot++) {
            if (doomed(arg, tids[slot - from]) && !add_slot(r, slot)) {
                return false;
            }
        }
    }
    return true;
}

/* Ends: a leaf covers the key by which it was found, so its high fence is greater. */
Status btree_remove_by_tid(Ctx *cx, BTree *t, BTreeDoomed *doomed, const void *arg)
{
    Removal r;
    KeyBuf keys[2];
    KeyBuf *low = &keys[0], *high = &keys[1];
    ReadWindow window = {0};
    uint64_t leaves_done = 0;
    removal_init(&r, t, false);
    low->len = 0;
    low->tid = 0;
    for (bool last = !btree_has_root(t); !last; leaves_done++) {
        btree_read_range_ahead(cx, t, &(LeafRange){.from = keybuf_key(low), .leaves_done = leaves_done}, &window);
        TRY(leaf_begin(cx, &r, keybuf_key(low), NODE_COUNT_MAX));
        last = node_high_inf(&r.leaf.node);
        const NodeKey fence = node_high(&r.leaf.node);
        bytes_copy(high->bytes, fence.p, fence.len);
        high->len = fence.len;
        high->tid = fence.tid;
        const bool ascends = last || node_key_cmp(keybuf_key(low), fence) < 0;
        TRY(leaf_end(cx, &r, keybuf_key(low), ascends && choose_doomed(&r, doomed, arg)));
        KeyBuf *used = low;
        low = high;
        high = used;
    }
    merge_small(cx, &r);
    return ST_OK;
}
