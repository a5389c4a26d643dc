/*
 * access/btree/btree_ahead.c: see btree_ahead.h. The ids of the pages come from their parents, which are few and mostly in the pool.
 */
#include "access/btree/btree_ahead.h"

#include "access/btree/btree_int.h"

enum { TIDS_PER_KEY = 4 };

static bool latch_node(const Ctx *cx, BTree *t, NodeKey key, bool before, unsigned level, LatchedNode *out)
{
    QuietCtx quiet;
    return btree_has_root(t) && btree_descend(quiet_ctx(&quiet, cx), t, key, before, level, LATCH_SHARED, out) == ST_OK;
}

/* ---- ascending keys ---- */

typedef struct Keys {
    const EntryList *list; /* or else: */
    const BTreeEntry *entries;
    size_t n;
} Keys;

static NodeKey key_at(const Keys *k, size_t i)
{
    const BTreeEntry e = k->list != NULL ? entry_list_at(k->list, i) : k->entries[i];
    return node_key(e.key, e.tid);
}

static bool is_beyond_child(const Node *n, uint32_t slot, NodeKey key)
{
    int order = 0;
    return !node_covers(n, key, false) ||
           (slot + 1 < n->h.count && (!node_cmp_entry(n, slot + 1, key, &order) || order <= 0));
}

/* The first key behind `at` that does not belong to the child. */
static size_t skip_child(const Node *n, uint32_t slot, const Keys *k, size_t at)
{
    size_t low = at + 1, high = k->n;
    for (size_t probe = low; low < high; probe = low + (high - low) / 2) {
        if (is_beyond_child(n, slot, key_at(k, probe))) {
            high = probe;
        } else {
            low = probe + 1;
        }
    }
    return low;
}

/* Reads up to `most` children of the nodes of a level, for the keys from `at` on. Returns the first key that is left. */
static size_t read_children(Ctx *cx, BTree *t, unsigned level, const Keys *k, size_t at, uint32_t most)
{
    PageStream stream;
    LatchedNode parent;
    bool is_sound = true;
    page_stream_init(&stream, cx, t->store, BUF_AHEAD);
    while (is_sound && at < k->n && most > 0 && latch_node(cx, t, key_at(k, at), false, level, &parent)) {
        do {
            uint32_t slot;
            PageId child;
            is_sound = node_find_child(&parent.node, key_at(k, at), false, &slot, &child);
            if (is_sound) {
                page_stream_add(&stream, child);
                at = skip_child(&parent.node, slot, k, at);
            }
        } while (is_sound && --most > 0 && at < k->n && node_covers(&parent.node, key_at(k, at), false));
        latched_done(&parent);
    }
    page_stream_finish(&stream);
    return most > 0 ? k->n : at;
}

static __attribute__((noinline)) size_t read_leaves(Ctx *cx, BTree *t, const Keys *k, size_t at, uint32_t most)
{
    (void)read_children(cx, t, 2, k, at, most);
    return read_children(cx, t, 1, k, at, most);
}

/* The window's size counts leaves, and its end keys. */
static void read_if_due(Ctx *cx, BTree *t, const Keys *k, size_t at, ReadWindow *w)
{
    const uint32_t most = read_window_next(cx, t->store, w, at, k->n);
    if (most > 0) {
        w->end = read_leaves(cx, t, k, at, most);
    }
}

void btree_read_listed_ahead(Ctx *cx, BTree *t, const EntryList *list, size_t at, ReadWindow *io_window)
{
    read_if_due(cx, t, &(Keys){.list = list, .n = list->entries.n}, at, io_window);
}

void btree_read_entries_ahead(Ctx *cx, BTree *t, const BTreeEntry *entries, size_t n, size_t at, ReadWindow *io_window)
{
    read_if_due(cx, t, &(Keys){.entries = entries, .n = n}, at, io_window);
}

static uint32_t tids_with_prefix(const Node *leaf, NodeKey prefix, Tid *out_tids, uint32_t max)
{
    KeyBuf key;
    NodeCell cell;
    uint32_t slot, n = 0;
    bool exact;
    if (!node_find(leaf, 0, prefix, &slot, &exact)) {
        return 0;
    }
    for (; n < max && n < TIDS_PER_KEY && slot < leaf->h.count && node_cell(leaf, slot, &cell); slot++) {
        node_full_key(leaf, &cell, &key);
        if (node_common_prefix(key.bytes, key.len, prefix.p, prefix.len) < prefix.len) {
            break;
        }
        out_tids[n++] = (Tid){cell.tid};
    }
    return n;
}

uint32_t btree_read_keys_ahead(Ctx *cx, BTree *t, EntryList *keys, Tid *out_tids, uint32_t max)
{
    const Keys k = {.list = keys, .n = keys->entries.n};
    LatchedNode leaf;
    uint32_t n = 0;
    entry_list_sort(keys);
    const size_t end = read_leaves(cx, t, &k, 0, page_stream_limit(t->store));
    for (size_t at = 0; at < end && n < max && latch_node(cx, t, key_at(&k, at), false, 0, &leaf);) {
        do {
            n += tids_with_prefix(&leaf.node, key_at(&k, at), out_tids + n, max - n);
        } while (++at < end && node_covers(&leaf.node, key_at(&k, at), false));
        latched_done(&leaf);
    }
    return n;
}

/* ---- ranges ---- */

/* Returns the number of leaves, which all have this parent. */
static uint32_t add_range(PageStream *stream, const Node *parent, const LeafRange *r, uint32_t most)
{
    uint32_t slot, last = r->backward ? 0 : parent->h.count - 1u, n = 0;
    PageId child;
    NodeCell cell;
    if (!node_find_child(parent, r->from, r->backward, &slot, &child) ||
        (r->to != NULL && node_covers(parent, *r->to, !r->backward) &&
         !node_find_child(parent, *r->to, !r->backward, &last, &child))) {
        return 0;
    }
    while (n < most && slot < parent->h.count && (r->backward ? slot >= last : slot <= last) &&
           node_cell(parent, slot, &cell)) {
        page_stream_add(stream, cell.child);
        slot = r->backward ? slot - 1 : slot + 1;
        n++;
    }
    return n;
}

static __attribute__((noinline)) uint32_t read_range(Ctx *cx, BTree *t, const LeafRange *r, uint32_t most)
{
    PageStream stream;
    LatchedNode parent;
    if (!latch_node(cx, t, r->from, r->backward, 1, &parent)) {
        return 0;
    }
    page_stream_init(&stream, cx, t->store, page_stream_scan_use(t->store, r->leaves_done, r->leaves_done));
    const uint32_t n = add_range(&stream, &parent.node, r, most);
    latched_done(&parent);
    page_stream_finish(&stream);
    return n;
}

/* A scan may end at any row, so it reads only a multiple of what it has used. */
void btree_read_range_ahead(Ctx *cx, BTree *t, const LeafRange *range, ReadWindow *io_window)
{
    enum { MULTIPLE = 4 };
    const uint64_t done = range->leaves_done;
    const uint32_t most = read_window_next(cx, t->store, io_window, done, done + MULTIPLE * done + 1);
    if (most > 0) {
        io_window->end = done + read_range(cx, t, range, most);
    }
}
