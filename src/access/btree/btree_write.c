/*
 * access/btree/btree_write.c: inserting and deleting entries.
 *
 * Both change exactly one leaf in one record: an insert puts as many entries of an ascending run into it as belong there and fit. A leaf that
 * has no room for the first of them is split before, in an operation of its own (btree_shape.c), and the insert starts over: so an insert's
 * admission is small and known, and nothing but the unique check is ever done while more than one leaf is latched.
 */
#include "access/btree/btree_fill.h"
#include "access/btree/btree_int.h"
#include "base/try.h"

/* ---- what to write ---- */

Status btree_too_long(Ctx *cx, BTreeBytes key, BTreeBytes payload)
{
    (void)err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "index row size %llu exceeds the maximum of %d bytes",
                  (unsigned long long)key.len + payload.len, BTREE_ENTRY_MAX);
    err_hint(cx->err, "Values larger than a quarter of a page cannot be indexed. Consider an index on a hash of the "
                      "value.");
    return ST_PROGRAM_LIMIT_EXCEEDED;
}

Status btree_run_begin(Ctx *cx, const BTreeEntry *entries, uint32_t n, BTreeRun *out_run)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < n; i++) {
        const BTreeEntry *e = &entries[i];
        ASSERT(e->tid.v != 0 && e->tid.v != UINT64_MAX);
        ASSERT_SLOW(i == 0 || node_key_cmp(node_key(e[-1].key, e[-1].tid), node_key(e->key, e->tid)) < 0);
        uint64_t len = (uint64_t)e->key.len + e->payload.len;
        if (len > BTREE_ENTRY_MAX) {
            return btree_too_long(cx, e->key, e->payload);
        }
        bytes += len;
    }
    *out_run = (BTreeRun){.entries = entries, .n = n, .bytes = bytes};
    return ST_OK;
}

uint32_t btree_undo_bytes(uint32_t key_len)
{
    return wal_record_bytes(1, LEAF_DATA_BYTES + key_len + DELETE_BODY_BYTES);
}

/* ---- into a latched leaf ---- */

/* What one record adds to a leaf. */
typedef struct Adding {
    uint8_t *data;
    uint32_t len;        /* of data */
    uint32_t taken;      /* entries of the run that are dealt with */
    uint32_t slot;       /* where the last one belongs: the next ones are not before it */
    uint32_t room;       /* bytes left in a plain leaf */
    SharedRoom *shared;  /* NULL for a plain one */
    uint32_t undo_bytes; /* of log */
} Adding;

/* Where the key belongs, at `first` or behind it; often just there, or at the tree's end. */
static bool find_from(const Node *n, uint32_t first, NodeKey key, uint32_t *out_slot, bool *out_exact)
{
    int c;
    if (first == n->h.count || (node_high_inf(n) && node_cmp_entry(n, n->h.count - 1u, key, &c) && c < 0)) {
        *out_slot = n->h.count;
        *out_exact = false;
        return true;
    }
    if (first > 0 && first < n->h.count && node_cmp_entry(n, first, key, &c) && c >= 0) {
        *out_slot = first;
        *out_exact = c == 0;
        return true;
    }
    return node_find(n, first, key, out_slot, out_exact);
}

/* Encodes the entry. ST_END: leaf or record have no room for it (not an error to be seen outside). */
static Status add_entry(Ctx *cx, BTree *t, const LatchedNode *leaf, const BTreeEntry *e, Adding *a)
{
    NodeKey key = node_key(e->key, e->tid);
    uint32_t skip = leaf->node.h.prefix_len;
    uint32_t slot;
    bool exact;
    if (!find_from(&leaf->node, a->slot, key, &slot, &exact)) {
        return btree_damaged(cx, t, latched_id(leaf), "an entry lies outside the node");
    }
    if (!exact) {
        NodeEntry entry = {.b = {key.p + skip, key.len - skip}, .tid = key.tid, .payload = e->payload};
        uint32_t bytes = a->shared == NULL ? node_entry_bytes(0, node_form(&leaf->node.h), &entry) : 0;
        const bool fits = a->shared == NULL ? bytes <= a->room : shared_room_take(a->shared, &leaf->node, slot, &entry);
        if (!fits || a->len + LEAF_DATA_BYTES + key.len + e->payload.len > BTREE_RUN_BYTES) {
            return ST_END;
        }
        a->room -= bytes;
        a->len += data_leaf(a->data + a->len, slot, key, e->payload);
        a->undo_bytes += btree_undo_bytes(key.len);
    }
    a->slot = slot;
    a->taken++;
    return ST_OK;
}

/*
 * The leaves that a unique insert holds: the first that may hold the key (it is what two inserts of one key meet at),
 * the one the entry belongs to, and the one being looked at. They may be the same.
 */
typedef struct UniqueWalk {
    LatchedNode first;
    LatchedNode target;
    LatchedNode current;
    uint32_t slot; /* of the target: the key is not before it */
} UniqueWalk;

static void walk_let_go(UniqueWalk *w, BufFrame *frame)
{
    if (frame != NULL && frame != w->first.frame && frame != w->target.frame) {
        buf_unfix(frame);
    }
}

static void walk_done(UniqueWalk *w)
{
    walk_let_go(w, w->current.frame);
    if (w->target.frame != w->first.frame) {
        latched_done(&w->target);
    }
    latched_done(&w->first);
}

static bool same_key(const Node *n, const NodeCell *c, NodeKey key)
{
    uint32_t skip = n->h.prefix_len;
    return c->suffix.len == key.len - skip && bytes_cmp(c->suffix.p, key.p + skip, c->suffix.len) == 0;
}

/*
 * Asks about the entries with the key in the leaf, which are not before *io_first; that moves up to them.
 * *out_on: they may go on in the next leaf.
 */
static Status check_leaf(Ctx *cx, BTree *t, const LatchedNode *leaf, uint32_t *io_first, NodeKey key, BTreeUnique *unique, bool *out_on)
{
    const uint32_t first = *io_first;
    uint32_t slot;
    bool exact;
    const Node *n = &leaf->node;
    NodeKey from = {key.p, key.len, 0};
    /* A further leaf of the walk begins within the run. */
    if (first == 0 && node_key_cmp(node_low(n), from) > 0) {
        from = node_low(n);
    }
    if (!find_from(n, first, from, &slot, &exact)) {
        return btree_damaged(cx, t, latched_id(leaf), "an entry lies outside the node");
    }
    for (*io_first = slot; slot < n->h.count; slot++) {
        NodeCell c;
        BTreeVerdict verdict = BTREE_IGNORE;
        if (!node_cell(n, slot, &c)) {
            return btree_damaged(cx, t, latched_id(leaf), "an entry lies outside the node");
        }
        if (!same_key(n, &c, key)) {
            *out_on = false;
            return ST_OK;
        }
        Status st = c.tid == key.tid ? ST_OK : unique->check(unique->arg, cx, (Tid){c.tid}, &verdict);
        if (st != ST_OK || verdict != BTREE_IGNORE) {
            unique->found = (Tid){c.tid};
            return st != ST_OK ? st : verdict == BTREE_WAIT ? ST_RETRY : ST_UNIQUE_VIOLATION;
        }
    }
    *out_on = !node_high_inf(n) && node_key_cmp(node_high(n), (NodeKey){key.p, key.len, UINT64_MAX}) <= 0;
    return ST_OK;
}

/* On success first and target are latched, nothing else. */
static Status unique_walk(Ctx *cx, BTree *t, NodeKey key, BTreeUnique *unique, UniqueWalk *w)
{
    Status st = btree_latch_leaf(cx, t, (NodeKey){key.p, key.len, 0}, &w->first);
    if (st != ST_OK) {
        return st;
    }
    w->current = w->first;
    for (;;) {
        bool on = false;
        if (node_covers(&w->current.node, key, false)) {
            w->target = w->current;
        }
        SYNC_POINT("btree.unique.before_check");
        uint32_t slot = 0;
        st = check_leaf(cx, t, &w->current, &slot, key, unique, &on);
        w->slot = w->current.frame == w->target.frame ? slot : w->slot;
        if (st != ST_OK || !on) {
            break;
        }
        LatchedNode next;
        st = btree_latch(cx, t, (PageId){w->current.node.h.right}, 0, LATCH_EXCLUSIVE, &next);
        if (st != ST_OK) {
            break;
        }
        if (!node_high_inf(&next.node) && node_key_cmp(node_high(&next.node), node_high(&w->current.node)) <= 0) {
            st = btree_damaged(cx, t, latched_id(&next), "leaves are not in order");
            latched_done(&next);
            break;
        }
        walk_let_go(w, w->current.frame);
        w->current = next;
    }
    if (st == ST_OK && w->target.frame == NULL) {
        st = btree_damaged(cx, t, latched_id(&w->current), "leaves do not cover a key");
    }
    return st;
}

/*
 * Does the next entry of the run belong to the leaf of the one before it? With `unique` so must all others with its key: then the leaf is their
 * first one as well (B10), because the key is another than the one before.
 */
static bool belongs_too(const Node *n, const BTreeEntry *e, bool unique)
{
    if (unique && e->key.len == e[-1].key.len && bytes_cmp(e->key.p, e[-1].key.p, e->key.len) == 0) {
        return false; /* the check has to see the one before */
    }
    return node_high_inf(n) || node_key_cmp(node_key(e->key, unique ? (Tid){UINT64_MAX} : e->tid), node_high(n)) < 0;
}

/* Who appends does so again. Stored only when it changes: others read the line. */
static void note_edge(BTree *t, const LatchedNode *leaf)
{
    uint64_t edge = node_high_inf(&leaf->node) ? latched_id(leaf).v : 0;
    if (atomic_load_explicit(&t->edge, memory_order_relaxed) != edge) {
        atomic_store_explicit(&t->edge, edge, memory_order_relaxed);
    }
}

/* The first entry has been checked. ST_END: there is no room for it. */
static Status add_run(Ctx *cx, BTree *t, const LatchedNode *leaf, const BTreeRun *run, BTreeUnique *unique, Adding *a)
{
    SharedRoom shared;
    if (node_is_shared(&leaf->node)) {
        shared_room_begin(&leaf->node, &shared);
        a->shared = &shared;
    }
    Status st = add_entry(cx, t, leaf, run->entries, a);
    while (st == ST_OK && a->taken < run->n && belongs_too(&leaf->node, &run->entries[a->taken], unique != NULL)) {
        const BTreeEntry *e = &run->entries[a->taken];
        bool on;
        if (unique != NULL) {
            st = check_leaf(cx, t, leaf, &a->slot, node_key(e->key, e->tid), unique, &on);
        }
        st = st == ST_OK ? add_entry(cx, t, leaf, e, a) : st;
    }
    a->shared = NULL;
    return st == ST_END && a->taken > 0 ? ST_OK : st;
}

/* A leaf is exclusively latched, so what was found in it still holds when the record is applied. */
static void log_run(BTree *t, StoreOp *op, const LatchedNode *leaf, TxnId txn, const Adding *a, BTreeWrite *out)
{
    uint8_t body[INSERT_BODY_BYTES];
    if (a->len == 0) {
        return;
    }
    SYNC_POINT("btree.insert.before_log");
    store_u64(body, btree_root(t).v);
    LogPage lp = {.frame = leaf->frame, .redo = REDO_LEAF_INSERT, .data = a->data, .len = a->len};
    out->lsn = store_log(op, WAL_BTREE_INSERT, 0, txn, &lp, 1, body, sizeof body);
    out->data_len = a->len;
    out->undo_wal_bytes = a->undo_bytes;
    out->done = true;
}

/* What the longest record that may come of the run takes. */
static OpNeed insert_need(const BTreeRun *run, const BTreeUnique *unique)
{
    uint32_t n = run->n < BTREE_RUN_BYTES / LEAF_DATA_BYTES ? run->n : BTREE_RUN_BYTES / LEAF_DATA_BYTES;
    uint32_t bytes = run->bytes < BTREE_RUN_BYTES ? (uint32_t)run->bytes : BTREE_RUN_BYTES;
    uint32_t data = n * LEAF_DATA_BYTES + bytes;
    return (OpNeed){.wal_bytes =
                        wal_record_bytes(1, (data < BTREE_RUN_BYTES ? data : BTREE_RUN_BYTES) + INSERT_BODY_BYTES),
                    .undo_wal_bytes = n * btree_undo_bytes(7) + bytes, /* each is padded to 8 */
                    .frames = (uint16_t)(unique == NULL ? 2 : 4 + unique->frames)};
}

static Status insert_once(Ctx *cx, BTree *t, TxnId txn, const BTreeRun *run, BTreeUnique *unique, Adding *a,
                          BTreeWrite *out)
{
    OpNeed need = insert_need(run, unique);
    NodeKey key = node_key(run->entries->key, run->entries->tid);
    StoreOp op;
    UniqueWalk w = {0};
    Status st = op_begin(cx, t->store, &need, &op);
    if (st != ST_OK) {
        return st;
    }
    if (unique != NULL) {
        st = unique_walk(cx, t, key, unique, &w);
    } else {
        st = btree_latch_leaf(cx, t, key, &w.first);
        w.target = w.first;
    }
    if (st == ST_OK) {
        note_edge(t, &w.target);
        a->room = node_room(&w.target.node);
        a->slot = w.slot;
        st = add_run(cx, t, &w.target, run, unique, a);
    }
    if (st == ST_OK) {
        log_run(t, &op, &w.target, txn, a, out);
    }
    walk_done(&w);
    op_end(&op);
    ASSERT(out->undo_wal_bytes <= need.undo_wal_bytes);
    op_release_undo(t->store, need.undo_wal_bytes - out->undo_wal_bytes);
    return st;
}

void btree_expect_ascending(BTree *t)
{
    t->ascends = true;
}

void btree_expect_repeats(BTree *t)
{
    t->repeats = true;
}

Status btree_insert(Ctx *cx, BTree *t, TxnId txn, BTreeRun *io_run, uint8_t data[BTREE_RUN_BYTES], BTreeUnique *unique,
                    BTreeWrite *out)
{
    BTreeWrite written = {0};
    Adding a;
    Status st;
    ASSERT(io_run->n > 0);
    TRY(btree_need_root(cx, t));
    for (;;) {
        a = (Adding){.data = data};
        st = insert_once(cx, t, txn, io_run, unique, &a, &written);
        if (st != ST_END) {
            break;
        }
        /* Every round that ends here found the leaf filled by others: somebody makes progress. */
        const BTreeEntry *e = io_run->entries;
        st = btree_make_room(cx, t, node_key(e->key, e->tid), e->payload.len, io_run->bulk || t->ascends);
        st = st == ST_OK ? ctx_poll(cx) : st;
        if (st != ST_OK) {
            break;
        }
    }
    if (st == ST_OK) {
        for (; a.taken > 0; a.taken--, io_run->n--, io_run->entries++) {
            io_run->bytes -= (uint64_t)io_run->entries->key.len + io_run->entries->payload.len;
        }
        *out = written;
    }
    return st;
}

/* ---- delete ---- */

static Status delete_from(Ctx *cx, BTree *t, StoreOp *op, LatchedNode *leaf, TxnId txn, NodeKey key,
                          const BTreeDelete *how, BTreeWrite *out)
{
    uint8_t data[LEAF_DATA_MAX];
    uint8_t body[DELETE_BODY_BYTES];
    uint32_t slot;
    bool exact;
    if (!node_find(&leaf->node, 0, key, &slot, &exact)) {
        return btree_damaged(cx, t, latched_id(leaf), "an entry lies outside the node");
    }
    if (!exact) {
        return ST_OK;
    }
    SYNC_POINT("btree.delete.before_log");
    store_u64(body, btree_root(t).v);
    store_u64(body + 8, how->undoes.v);
    store_u64(body + 16, how->newest.v);
    LogPage lp = {.frame = leaf->frame, .redo = REDO_LEAF_DELETE, .data = data};
    lp.len = data_leaf(data, slot, key, (BTreeBytes){0});
    uint8_t flags = how->kind == BTREE_UNDO ? BTREE_FLAG_UNDO : BTREE_FLAG_PURGE;
    flags |= how->more ? BTREE_FLAG_MORE : 0;
    out->lsn = store_log(op, WAL_BTREE_DELETE, flags, txn, &lp, 1, body, sizeof body);
    out->done = true;
    return ST_OK;
}

/*
 * Is it time to try a merge? When the node has become small, and then again only after some more bytes have gone: a
 * node that cannot be merged now is not to be tried at every delete.
 */
bool btree_worth_tidying(const BTree *t, const LatchedNode *leaf, uint32_t used_before)
{
    Node n;
    enum { STEP = NODE_SPACE / 16 };
    if (page_eq(latched_id(leaf), btree_root(t)) || !node_load(buf_page(leaf->frame), &n)) {
        return false;
    }
    uint32_t used = node_used(&n);
    return used < NODE_SMALL && (used_before >= NODE_SMALL || used / STEP != used_before / STEP || n.h.count == 0);
}

Status btree_delete(Ctx *cx, BTree *t, TxnId txn, BTreeBytes key, Tid tid, const BTreeDelete *how, BTreeWrite *out)
{
    BTreeWrite written = {0};
    NodeKey k = node_key(key, tid);
    if (key.len > BTREE_ENTRY_MAX || tid.v == 0 || !btree_has_root(t)) {
        *out = written; /* no such entry can be there */
        return ST_OK;
    }
    OpNeed need = {.wal_bytes = btree_undo_bytes(key.len), .frames = 2, .is_undo = how->kind == BTREE_UNDO};
    StoreOp op;
    LatchedNode leaf;
    bool tidy = false;
    Status st = op_begin(cx, t->store, &need, &op);
    if (st != ST_OK) {
        return st;
    }
    st = btree_latch_leaf(cx, t, k, &leaf);
    if (st == ST_OK) {
        uint32_t used = node_used(&leaf.node);
        st = delete_from(cx, t, &op, &leaf, txn, k, how, &written);
        tidy = written.done && btree_worth_tidying(t, &leaf, used);
        latched_done(&leaf);
    }
    op_end(&op);
    if (tidy) {
        btree_tidy(cx, t, k);
    }
    if (st == ST_OK) {
        *out = written;
    }
    return st;
}
