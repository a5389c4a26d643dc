/*
 * access/btree/btree.c: handles, and the way from the root to a node.
 *
 * The way down has two forms. Optimistically, nothing is written: each node's version is taken, the child is found, the
 * child's version is taken, and only if the node is still valid then was it the child when its version was taken (Leis
 * et al., "Optimistic lock coupling", 2019). Under latches, a node is let go only after its child is latched. In
 * both ways a page that was given back is never mistaken for a node: nothing that is reached is still given.
 */
#include "access/btree/btree_int.h"
#include "base/try.h"
#include "storage/object/shrink.h"
#include "storage/pool/damage.h"
#include "storage/object/object_slot.h"

/* ---- errors ---- */

Status btree_damaged(Ctx *cx, const BTree *t, PageId page, const char *what)
{
    return err_set(cx->err, ST_INDEX_CORRUPTED, "index page %llu of object %llu is damaged: %s",
                   (unsigned long long)page.v, (unsigned long long)t->owner.id.v, what);
}

/* ---- under latches ---- */

static Status fix_node(Ctx *cx, BTree *t, PageId page, LatchMode mode, BufFrame **out_frame)
{
    Status st = buf_fix(cx, t->store, page, t->owner.id, mode, out_frame);
    if (UNLIKELY(st == ST_CORRUPTED)) {
        atomic_store_explicit(&t->unreadable, page.v, memory_order_relaxed); /* relaxed: read by the same thread */
    }
    return st;
}

Status btree_latch(Ctx *cx, BTree *t, PageId page, unsigned level, LatchMode mode, LatchedNode *out)
{
    LatchedNode l;
    if (page.v == 0 || page_space(page) != page_space(btree_root(t))) {
        return btree_damaged(cx, t, page, "a page of another space is named as a node");
    }
    Status st = fix_node(cx, t, page, mode, &l.frame);
    if (st != ST_OK) {
        return st;
    }
    if (!node_load(buf_page(l.frame), &l.node) || l.node.h.level != level) {
        buf_unfix(l.frame);
        return btree_damaged(cx, t, page, "not a node of the expected level");
    }
    *out = l;
    return ST_OK;
}

static Status latch_root(Ctx *cx, BTree *t, LatchMode mode, LatchedNode *out)
{
    LatchedNode l;
    ASSERT(!page_eq(btree_root(t), BTREE_ROOT_LATER));
    Status st = fix_node(cx, t, btree_root(t), mode, &l.frame);
    if (st != ST_OK) {
        return st;
    }
    if (!node_load(buf_page(l.frame), &l.node)) {
        buf_unfix(l.frame);
        return btree_damaged(cx, t, btree_root(t), "not a root");
    }
    *out = l;
    return ST_OK;
}

/* The root's level decides how it must be latched, and is known only once it is. */
static Status latch_root_for(Ctx *cx, BTree *t, unsigned level, LatchMode mode, LatchedNode *out)
{
    LatchedNode l;
    Status st = latch_root(cx, t, LATCH_SHARED, &l);
    if (st == ST_OK && mode == LATCH_EXCLUSIVE && l.node.h.level == level) {
        buf_unfix(l.frame);
        SYNC_POINT("btree.root.relatch");
        st = latch_root(cx, t, LATCH_EXCLUSIVE, &l);
        if (st == ST_OK && l.node.h.level > level) {
            buf_downgrade(l.frame); /* it grew in between: only passed through now */
        }
    }
    if (st != ST_OK) {
        return st;
    }
    if (l.node.h.level < level) {
        buf_unfix(l.frame);
        return ST_NOT_FOUND;
    }
    *out = l;
    return ST_OK;
}

Status btree_descend(Ctx *cx, BTree *t, NodeKey key, bool before, unsigned level, LatchMode mode, LatchedNode *out)
{
    LatchedNode node;
    Status st = latch_root_for(cx, t, level, mode, &node);
    while (st == ST_OK && node.node.h.level > level) {
        LatchedNode child;
        uint32_t slot;
        PageId id;
        unsigned below = node.node.h.level - 1u;
        if (!node_find_child(&node.node, key, before, &slot, &id)) {
            st = btree_damaged(cx, t, latched_id(&node), "no child for a key");
        } else {
            SYNC_POINT("btree.descend.before_child");
            st = btree_latch(cx, t, id, below, below == level ? mode : LATCH_SHARED, &child);
        }
        buf_unfix(node.frame);
        if (st == ST_OK) {
            node = child;
        }
    }
    if (st == ST_OK && !node_covers(&node.node, key, before)) {
        st = btree_damaged(cx, t, latched_id(&node), "its fences are not those of its parent");
        buf_unfix(node.frame);
    }
    if (st == ST_OK) {
        *out = node;
    }
    return st;
}

/* ---- optimistically ---- */

bool btree_opt_descend(Ctx *cx, BTree *t, NodeKey key, bool before, unsigned level, BufOpt *out_opt, Node *out)
{
    if (!buf_opt_begin(t->store, btree_root(t), out_opt)) {
        return false;
    }
    for (unsigned depth = 0; depth <= NODE_LEVEL_MAX; depth++) {
        BufOpt child;
        PageId id;
        uint32_t slot;
        if (!node_load(out_opt->page, out)) {
            return false;
        }
        if (out->h.level <= level) {
            ctx_count(cx, COUNT_PAGES_HIT, depth + 1); /* a descent that fails is counted when it is repeated */
            return true;
        }
        if (!node_find_child(out, key, before, &slot, &id)) {
            return false;
        }
        SYNC_POINT("btree.opt.before_child");
        /* First the child's version, then the parent's validity: so the child was the right one at its version. */
        if (!buf_opt_valid(out_opt) || !buf_opt_begin(t->store, id, &child) || !buf_opt_valid(out_opt)) {
            return false;
        }
        *out_opt = child;
    }
    return false;
}

/* Is the latched page, reached by an id that may be stale, the leaf that covers the key? Ranges of live leaves do not
 * overlap (B2), so nothing else has to be asked. */
static bool is_leaf_for(const BTree *t, NodeKey key, LatchedNode *l)
{
    const uint8_t *page = buf_page(l->frame);
    return page_header_const(page)->object == t->owner.id.v && node_load(page, &l->node) && l->node.h.level == 0 &&
           node_covers(&l->node, key, false);
}

/* The leaf that entries were appended to last, if it is that for the key. */
static bool latch_edge(Ctx *cx, BTree *t, NodeKey key, LatchedNode *out)
{
    PageId edge = {atomic_load_explicit(&t->edge, memory_order_relaxed)}; /* whatever it says, is_leaf_for decides */
    BufOpt look;
    Node n;
    if (edge.v == 0 || cx->err->status != ST_OK || !buf_opt_begin(t->store, edge, &look) || !node_load(look.page, &n) ||
        n.h.level != 0 || !node_high_inf(&n) || node_key_cmp(node_low(&n), key) > 0 || !buf_opt_valid(&look)) {
        return false;
    }
    if (buf_fix(cx, t->store, edge, OBJ_NONE, LATCH_EXCLUSIVE, &out->frame) != ST_OK) {
        err_clear(cx->err); /* the way from the root tells what is wrong, if anything is */
        return false;
    }
    if (!is_leaf_for(t, key, out)) {
        buf_unfix(out->frame);
        return false;
    }
    return true;
}

/* One try. ST_RETRY: the leaf moved away; ST_WOULD_BLOCK: the way is not in memory. */
static Status try_latch_leaf(Ctx *cx, BTree *t, NodeKey key, LatchedNode *out)
{
    BufOpt parent;
    Node n;
    uint32_t slot;
    PageId leaf = btree_root(t);
    if (!btree_opt_descend(cx, t, key, false, 1, &parent, &n)) {
        return ST_WOULD_BLOCK;
    }
    if ((n.h.level == 1 && !node_find_child(&n, key, false, &slot, &leaf)) || !buf_opt_valid(&parent)) {
        return ST_RETRY;
    }
    SYNC_POINT("btree.write.before_leaf");
    bool clean = cx->err->status == ST_OK;
    Status st = buf_fix(cx, t->store, leaf, OBJ_NONE, LATCH_EXCLUSIVE, &out->frame);
    if (st != ST_OK) {
        /* A page given back meanwhile may have become anything, unreadable too: then it is not damaged but not ours. */
        if (st == ST_CORRUPTED && clean) {
            err_clear(cx->err);
            return ST_WOULD_BLOCK; /* the descent under latches decides, and names the index */
        }
        return st;
    }
    if (!is_leaf_for(t, key, out)) {
        buf_unfix(out->frame);
        return ST_RETRY;
    }
    return ST_OK;
}

Status btree_latch_leaf(Ctx *cx, BTree *t, NodeKey key, LatchedNode *out)
{
    LatchedNode l;
    if (latch_edge(cx, t, key, &l)) {
        *out = l;
        return ST_OK;
    }
    for (int i = 0; i < BTREE_OPT_ATTEMPTS; i++) {
        Status st = try_latch_leaf(cx, t, key, &l);
        if (st == ST_OK) {
            *out = l;
        }
        if (st != ST_RETRY && st != ST_WOULD_BLOCK) {
            return st;
        }
        if (st == ST_WOULD_BLOCK) {
            break;
        }
    }
    return btree_descend(cx, t, key, false, 0, LATCH_EXCLUSIVE, out);
}

/* ---- handles ---- */

/* The root as a record's page: an empty leaf for everything. */
static void format_empty(uint8_t *page, ObjectRef object, NodeForm form)
{
    memset(page, 0, PAGE_BYTES);
    node_format(page, &(NodeSpec){.object_header = object.header.v, .high_inf = true, .form = form});
}

static Status log_root(Ctx *cx, StoreOp *op, ObjectRef object, TxnId txn)
{
    uint8_t page[PAGE_BYTES];
    uint8_t data[INIT_DATA_MAX];
    uint8_t body[INSERT_BODY_BYTES];
    BufFrame *frame;
    uint32_t ordinal;
    TRY(op_take_page(cx, op, &frame, &ordinal));
    ASSERT(ordinal == 0);
    format_empty(page, object, btree_plain_form(op->store, 0));
    store_u64(body, buf_page_id(frame).v);
    LogPage lp = {.frame = frame,
                  .redo = REDO_NODE_INIT,
                  .flags = WAL_PAGE_INIT,
                  .data = data,
                  .len = data_init(data, object.id, ordinal, page)};
    SYNC_POINT("btree.root.before_log");
    (void)store_log(op, WAL_BTREE_CREATE, 0, txn, &lp, 1, body, sizeof body);
    buf_unfix(frame);
    return ST_OK;
}

static Status make_root(Ctx *cx, StoreObject *o, void *txn)
{
    OpNeed need = {.wal_bytes = wal_record_bytes(1 + BTREE_SPACE_PAGES, INIT_DATA_BYTES + 256 + BTREE_SPACE_DATA),
                   .frames = 1 + BTREE_SPACE_PAGES,
                   .new_pages = 1,
                   .object = o};
    StoreOp op;
    TRY(op_begin(cx, object_store(o), &need, &op));
    const Status st = log_root(cx, &op, object_ref(o), *(const TxnId *)txn);
    op_end(&op);
    return st;
}

bool btree_look_for_root(BTree *t)
{
    PageId root;
    if (!object_page_at(t->object, 0, &root)) {
        return false;
    }
    atomic_store(&t->root, root.v);
    return true;
}

/* Like every change of shape, the root stays if the transaction of the first entry rolls back. */
Status btree_need_root(Ctx *cx, BTree *t)
{
    if (!btree_has_root(t)) {
        TRY(object_make_first_page(cx, t->object, make_root, &TXN_NONE));
        const bool has_root = btree_look_for_root(t);
        ASSERT(has_root);
    }
    return ST_OK;
}

/* Programs of format 3 need the root from the start, and look for it in the user area. */
static Status make_root_at_once(Ctx *cx, StoreObject *o, TxnId txn, PageId *out_root)
{
    uint8_t user[OBJECT_USER_BYTES] = {0};
    PageId root;
    TRY(make_root(cx, o, &txn));
    const bool has_root = object_page_at(o, 0, &root);
    ASSERT(has_root);
    store_u64(user, root.v);
    TRY(object_write_user(cx, o, txn, user));
    *out_root = root;
    return ST_OK;
}

Status btree_create(Ctx *cx, Store *s, const BTreeCreate *how, BTreeRef *out_ref, Lsn *out_lsn)
{
    uint8_t user[OBJECT_USER_BYTES] = {0};
    ObjectRef object;
    StoreObject *o;
    store_u64(user, BTREE_ROOT_LATER.v);
    TRY(object_create(cx, s, how->id, how->space, how->wal_type, how->txn, how->body, how->body_len, user, &object,
                      out_lsn));
    *out_ref = (BTreeRef){.object = object, .root = object_has_slot(object) ? BTREE_ROOT_LATER : PAGE_NONE};
    if (object_has_slot(object)) {
        return ST_OK;
    }
    TRY(object_open(cx, s, object, &o));
    const Status st = make_root_at_once(cx, o, how->txn, &out_ref->root);
    object_close(o);
    return st;
}

/* The log names only the root; the page says whose it is. ST_CORRUPTED: the page is unreadable or set aside. */
static Status ref_of_root(Ctx *cx, Store *s, PageId root, BTreeRef *out_ref)
{
    BufFrame *frame;
    Node n;
    Status st = buf_fix(cx, s, root, OBJ_NONE, LATCH_SHARED, &frame);
    if (st != ST_OK) {
        return st;
    }
    bool ok = node_load(buf_page(frame), &n);
    const PageHeader h = *page_header_const(buf_page(frame));
    buf_unfix(frame);
    if (!ok) {
        return err_set(cx->err, h.type == PAGE_LOST ? ST_CORRUPTED : ST_INDEX_CORRUPTED,
                       "page %llu is not the root of an index", (unsigned long long)root.v);
    }
    *out_ref = (BTreeRef){.object = {.id = {h.object}, .header = {n.h.object_header}}, .root = root};
    return ST_OK;
}

static bool root_is_unreadable(const Ctx *cx, const BTree *t)
{
    Error err;
    Ctx quiet;
    BTreeRef ref;
    err_clear(&err);
    ctx_init(&quiet, &err, cx->budget, NULL);
    return ref_of_root(&quiet, t->store, btree_root(t), &ref) == ST_CORRUPTED;
}

static Status check_root(Ctx *cx, BTree *t)
{
    LatchedNode l;
    Status st = latch_root(cx, t, LATCH_SHARED, &l);
    if (st != ST_OK) {
        return st;
    }
    if (l.node.h.object_header != t->owner.header.v || l.node.h.low_len != 0 || l.node.h.low_tid != 0 ||
        !node_high_inf(&l.node)) {
        st = btree_damaged(cx, t, btree_root(t), "not a root");
    }
    latched_done(&l);
    return st;
}

Status btree_open(Ctx *cx, Store *s, BTreeRef ref, BTree **out_tree)
{
    BTree *t = mem_alloc0(store_budget(s), sizeof *t);
    if (t == NULL) {
        return ctx_nomem(cx, sizeof *t);
    }
    t->store = s;
    t->owner = ref.object;
    atomic_init(&t->root, ref.root.v);
    Status st = object_open(cx, s, ref.object, &t->object);
    if (st == ST_OK && btree_has_root(t)) {
        st = check_root(cx, t);
        if (status_is_damage(st) && (store_is_salvaged(s) || root_is_unreadable(cx, t))) {
            err_clear(cx->err);
            st = ST_OK;
        }
    }
    if (st != ST_OK) {
        btree_close(t);
        return st;
    }
    object_allow_shrinking(t->object, false);
    *out_tree = t;
    return ST_OK;
}

Status btree_open_root(Ctx *cx, Store *s, PageId root, BTree **out_tree)
{
    BTreeRef ref = {.root = root};
    Status st = ref_of_root(cx, s, root, &ref);
    return st == ST_OK ? btree_open(cx, s, ref, out_tree) : st;
}

/* Nodes are reached from their parents only, so the entries below a node that is set aside are never found again. */
static Status pass_over_damage(Ctx *cx, BTree *t, Status st)
{
    if (st != ST_CORRUPTED && !(st == ST_INDEX_CORRUPTED && store_is_salvaged(t->store))) {
        return st;
    }
    return page_set_aside(cx, t->store, (PageId){atomic_load_explicit(&t->unreadable, memory_order_relaxed)},
                          t->owner.id);
}

Status btree_find_root(Ctx *cx, BTree *t)
{
    BTreeRef ref = btree_ref(t);
    TRY(ref.object.id.v == 0 ? ref_of_root(cx, t->store, ref.root, &ref) : ST_OK);
    t->owner = ref.object;
    return check_root(cx, t);
}

Status btree_undo_insert(Ctx *cx, Store *s, BTreeRef ref, TxnId txn, BTreeBytes data, Lsn lsn)
{
    BTree t = {.store = s, .owner = ref.object, .root = ref.root.v, .unreadable = ref.root.v};
    BTreeEntry e;
    Status st = btree_find_root(cx, &t);
    if (st != ST_OK) {
        return pass_over_damage(cx, &t, st);
    }
    while (st == ST_OK && btree_entry_next(&data, &e)) {
        BTreeWrite w;
        /* Only the last compensation ends the record. */
        BTreeDelete how = {.kind = BTREE_UNDO, .undoes = lsn, .more = data.len > 0};
        st = pass_over_damage(cx, &t, btree_delete(cx, &t, txn, e.key, e.tid, &how, &w));
    }
    object_close(t.object);
    return st == ST_OK && data.len > 0 ? err_set(cx->err, ST_CORRUPTED, "an undo record of index entries is damaged")
                                       : st;
}

void btree_close(BTree *t)
{
    if (t != NULL) {
        if (t->object != NULL) {
            object_close(t->object);
        }
        mem_free(store_budget(t->store), t, sizeof *t);
    }
}

BTreeRef btree_ref(const BTree *t)
{
    return (BTreeRef){t->owner, btree_root(t)};
}

StoreObject *btree_object(const BTree *t)
{
    return t->object;
}

void btree_cross_check(BTree *t, bool on)
{
    atomic_store_explicit(&t->cross_check, on, memory_order_relaxed);
}

Status btree_stats(Ctx *cx, BTree *t, BTreeStats *out)
{
    LatchedNode l;
    if (!btree_has_root(t)) {
        *out = (BTreeStats){.height = 0, .pages = object_page_count(t->object)};
        return ST_OK;
    }
    Status st = latch_root(cx, t, LATCH_SHARED, &l);
    if (st == ST_OK) {
        *out = (BTreeStats){.height = l.node.h.level + 1u, .pages = object_page_count(t->object)};
        latched_done(&l);
    }
    return st;
}
