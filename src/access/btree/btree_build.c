/*
 * access/btree/btree_build.c: a tree from sorted entries.
 *
 * Key idea: each level gathers entries in memory until its next node is complete, writes the node, and hands the node's
 * low fence and page to the level above. A node is written when its high fence is known, so its prefix is final and
 * each page is logged once, whole. Since a fence that shares little with the keys before it can cost a node its
 * prefix, and so make it too big, a level keeps its last entry on call: if the node does not fit with the fence behind
 * that entry, it is closed before it, which was seen to fit.
 *
 * Until the last step the root is an empty leaf; then the topmost node becomes the root.
 */
#include "access/btree/btree_builder.h"
#include "access/btree/btree_int.h"
#include "base/map.h"
#include "base/try.h"
#include "os/thread.h"

enum {
    BUILD_FILL = NODE_SPACE / 10 * 9,
    /* Beyond this a node is never filled: what the last entry adds when its fence goes away (see finish_level). */
    BUILD_CAP = NODE_SPACE - 64,
};

/* An entry gathered; its key and payload lie in the level's bytes. */
typedef struct Gathered {
    uint32_t at;
    uint32_t key_len;
    uint32_t payload_len;
    uint64_t tid;
    PageId child;
    bool shares; /* a node that ends with it is a shared leaf */
} Gathered;

typedef struct Level {
    uint8_t level;
    NodeForm plain;
    bool may_share;  /* the store allows it, and no entry that was gathered has a payload */
    SharedSize size; /* of those entries, with whole keys, while may_share */
    uint64_t nodes;  /* written */
    PageId last;     /* the one written last */
    uint32_t n;      /* entries gathered */
    uint32_t sum;    /* bytes of their slots and cells with whole keys */
    KeyBuf low;      /* low fence of the node being gathered */
    KeyBuf high;     /* a candidate for its high fence */
    Gathered *entries;
    size_t entries_cap;
    uint8_t *bytes;
    size_t bytes_used;
    size_t bytes_cap;
} Level;

typedef struct Builder {
    BTree *tree;
    Budget *budget;
    uint64_t entries;
    uint64_t pages;
    uint8_t page[PAGE_BYTES];
    uint8_t data[INIT_DATA_MAX];
    Level *levels[NODE_LEVEL_MAX];
} Builder;

static BTreeBytes key_bytes(const Level *l, uint32_t i)
{
    return (BTreeBytes){l->bytes + l->entries[i].at, l->entries[i].key_len};
}

static BTreeBytes payload_bytes(const Level *l, uint32_t i)
{
    return (BTreeBytes){l->bytes + l->entries[i].at + l->entries[i].key_len, l->entries[i].payload_len};
}

static NodeEntry entry_at(const Level *l, uint32_t i, uint32_t skip)
{
    BTreeBytes key = key_bytes(l, i);
    if (l->level > 0 && i == 0) {
        return (NodeEntry){.child = l->entries[i].child}; /* the low fence is its key */
    }
    return (NodeEntry){.b = {key.p + skip, key.len - skip},
                       .tid = l->entries[i].tid,
                       .payload = payload_bytes(l, i),
                       .child = l->entries[i].child};
}

static uint32_t shared(const KeyBuf *a, const KeyBuf *b)
{
    return node_common_prefix(a->bytes, a->len, b->bytes, b->len);
}

/* Bytes of a node of all gathered entries with that high fence; NULL = infinite. */
static uint32_t size_with(const Level *l, const KeyBuf *high)
{
    const bool shares = l->entries[l->n - 1].shares;
    const uint32_t keys = shares ? l->size.keys : l->level > 0 ? l->n - 1 : l->n;
    const uint32_t sum = shares ? shared_size_bytes(&l->size) : l->sum;
    return high == NULL ? sum + l->low.len : sum + l->low.len + high->len - keys * shared(&l->low, high);
}

static void keybuf_set(KeyBuf *to, NodeKey k)
{
    bytes_copy(to->bytes, k.p, k.len);
    to->len = k.len;
    to->tid = k.tid;
}

/* The shortest separator before `key` as entry i of a leaf; before a child it is the child's fence. */
static void separator_before(const Level *l, uint32_t i, NodeKey key, KeyBuf *out)
{
    keybuf_set(out, key);
    if (l->level == 0) {
        BTreeBytes last = key_bytes(l, i - 1);
        uint32_t same = node_common_prefix(last.p, last.len, key.p, key.len);
        if (same < key.len) {
            out->len = same + 1;
            out->tid = 0;
        }
    }
}

/* ---- writing a node ---- */

/* Appends some of the entries after *io_at that have its key, and moves *io_at to the last of them. */
static bool extend_run(const Level *l, uint32_t keep, uint8_t *page, uint32_t *io_at)
{
    Tid tids[NODE_RUN_MAX];
    const Gathered *first = &l->entries[*io_at];
    uint32_t n = 0;
    for (const Gathered *g = first + 1; n < NODE_RUN_MAX && g < l->entries + keep && g->at == first->at && g->key_len == first->key_len; g++) {
        tids[n++].v = g->tid;
    }
    *io_at += n;
    return n == 0 || shared_extend(page, tids, n);
}

static bool build_page(const Level *l, uint32_t keep, const KeyBuf *high, ObjectRef object, uint8_t *page)
{
    NodeSpec spec = {.left = l->level == 0 ? l->last.v : 0,
                     .object_header = object.header.v,
                     .level = l->level,
                     .form = keep > 0 && l->entries[keep - 1].shares ? FORM_SHARED : l->plain,
                     .low = keybuf_key(&l->low),
                     .high_inf = high == NULL};
    if (high != NULL) {
        spec.high = keybuf_key(high);
    }
    memset(page, 0, PAGE_HEADER_BYTES);
    node_format(page, &spec);
    uint32_t skip = high == NULL ? 0 : shared(&l->low, high);
    for (uint32_t i = 0; i < keep; i++) {
        NodeEntry e = entry_at(l, i, skip);
        if (!node_insert(page, i, &e) || (spec.form == FORM_SHARED && !extend_run(l, keep, page, &i))) {
            return false;
        }
    }
    return true;
}

static Status log_new_node(Ctx *cx, Builder *b, Level *l, StoreOp *op)
{
    uint8_t link[LINK_DATA_BYTES];
    uint8_t body[INSERT_BODY_BYTES];
    LatchedNode left = {0};
    BufFrame *frame = NULL;
    uint32_t ordinal;
    LogPage pages[2];
    unsigned n = 1;
    Status st = ST_OK;
    if (l->level == 0 && l->nodes > 0) {
        st = btree_latch(cx, b->tree, l->last, 0, LATCH_EXCLUSIVE, &left);
    }
    if (st == ST_OK) {
        st = op_take_page(cx, op, &frame, &ordinal);
    }
    if (st == ST_OK) {
        PageId id = buf_page_id(frame);
        pages[0] = (LogPage){.frame = frame,
                             .redo = REDO_NODE_INIT,
                             .flags = WAL_PAGE_INIT,
                             .data = b->data,
                             .len = data_init(b->data, b->tree->owner.id, ordinal, b->page)};
        if (left.frame != NULL) {
            pages[n++] =
                (LogPage){.frame = left.frame, .redo = REDO_NODE_RIGHT, .data = link, .len = data_link(link, id)};
        }
        store_u64(body, btree_root(b->tree).v);
        (void)store_log(op, WAL_BTREE_BUILD, 0, TXN_NONE, pages, n, body, sizeof body);
        buf_unfix(frame);
        l->last = id;
    }
    latched_done(&left);
    return st;
}

/* Writes b->page as the level's next node. */
static Status write_node(Ctx *cx, Builder *b, Level *l)
{
    OpNeed need = {.wal_bytes = wal_record_bytes(2 + BTREE_SPACE_PAGES, INIT_DATA_MAX + LINK_DATA_BYTES +
                                                                            BTREE_SPACE_DATA + INSERT_BODY_BYTES),
                   .frames = 2 + BTREE_SPACE_PAGES,
                   .new_pages = 1,
                   .object = b->tree->object};
    StoreOp op;
    TRY(btree_need_root(cx, b->tree));
    Status st = op_begin(cx, b->tree->store, &need, &op);
    if (st != ST_OK) {
        return st;
    }
    st = log_new_node(cx, b, l, &op);
    op_end(&op);
    if (st == ST_OK) {
        l->nodes++;
        b->pages++;
        SYNC_POINT("btree.build");
        st = ctx_poll(cx);
    }
    return st;
}

static Status write_root(Ctx *cx, Builder *b, const Level *l)
{
    OpNeed need = {.wal_bytes = wal_record_bytes(1, NODE_IMAGE_MAX + INSERT_BODY_BYTES), .frames = 1};
    uint8_t body[INSERT_BODY_BYTES];
    StoreOp op;
    LatchedNode root;
    bool built = build_page(l, l->n, NULL, b->tree->owner, b->page);
    ASSERT(built);
    TRY(btree_need_root(cx, b->tree));
    Status st = op_begin(cx, b->tree->store, &need, &op);
    if (st != ST_OK) {
        return st;
    }
    st = btree_latch(cx, b->tree, btree_root(b->tree), 0, LATCH_EXCLUSIVE, &root);
    if (st == ST_OK) {
        LogPage lp = {
            .frame = root.frame, .redo = REDO_NODE_REPLACE, .data = b->data, .len = node_pack(b->page, b->data)};
        store_u64(body, btree_root(b->tree).v);
        (void)store_log(&op, WAL_BTREE_BUILD, 0, TXN_NONE, &lp, 1, body, sizeof body);
        latched_done(&root);
        b->pages++;
    }
    op_end(&op);
    return st;
}

/* ---- levels ---- */

static Status level_at(Ctx *cx, Builder *b, unsigned level, Level **out)
{
    if (level >= NODE_LEVEL_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "index is too deep");
    }
    if (b->levels[level] == NULL) {
        Level *l = mem_alloc0(b->budget, sizeof *l);
        if (l == NULL) {
            return ctx_nomem(cx, sizeof *l);
        }
        l->level = (uint8_t)level;
        l->plain = btree_plain_form(b->tree->store, level);
        b->levels[level] = l;
    }
    *out = b->levels[level];
    return ST_OK;
}

static void level_free(Budget *budget, Level *l)
{
    if (l != NULL) {
        mem_free(budget, l->entries, l->entries_cap * sizeof *l->entries);
        mem_free(budget, l->bytes, l->bytes_cap);
        mem_free(budget, l, sizeof *l);
    }
}

/* Counts the newest entry. A leaf stays shared once it has too many entries for the plain form. */
static void count_newest(Level *l, bool repeats)
{
    Gathered *g = &l->entries[l->n - 1];
    const NodeEntry e = entry_at(l, l->n - 1, 0);
    if (l->n == 1) {
        l->may_share = l->plain == FORM_SHORT_TIDS;
        l->size = (SharedSize){0};
    }
    l->sum += node_entry_bytes(l->level, l->plain, &e);
    l->may_share = l->may_share && g->payload_len == 0;
    if (l->may_share) {
        shared_size_add(&l->size, g->tid, !repeats, g->key_len);
    }
    g->shares = l->may_share && l->n > 1 && (shared_pays(l->n, l->size.keys) || (g[-1].shares && l->sum >= BUILD_FILL));
}

static Status gather(Ctx *cx, Builder *b, Level *l, NodeKey key, BTreeBytes payload, PageId child)
{
    const bool repeats = l->n > 0 && l->may_share && l->entries[l->n - 1].key_len == key.len &&
                         bytes_cmp(key_bytes(l, l->n - 1).p, key.p, key.len) == 0;
    l->bytes_used -= repeats ? key.len : 0; /* the entries of a run have one copy of their key */
    size_t need = l->bytes_used + key.len + payload.len;
    if (need > l->bytes_cap && !vec_grow(b->budget, (void **)&l->bytes, &l->bytes_cap, need, 1)) {
        return ctx_nomem(cx, need);
    }
    if (l->n == l->entries_cap &&
        !vec_grow(b->budget, (void **)&l->entries, &l->entries_cap, l->n + 1u, sizeof *l->entries)) {
        return ctx_nomem(cx, (l->n + 1u) * sizeof *l->entries);
    }
    l->entries[l->n] = (Gathered){
        .at = (uint32_t)l->bytes_used, .key_len = key.len, .payload_len = payload.len, .tid = key.tid, .child = child};
    bytes_copy(l->bytes + l->bytes_used, key.p, key.len);
    bytes_copy(l->bytes + l->bytes_used + key.len, payload.p, payload.len);
    l->bytes_used = need;
    l->n++;
    count_newest(l, repeats);
    return ST_OK;
}

/* Only the newest entry stays (or none), as the first of the next node. */
static void keep_newest(Level *l, bool keep, const KeyBuf *low)
{
    keybuf_set(&l->low, keybuf_key(low));
    l->sum = 0;
    if (!keep) {
        l->n = 0;
        l->bytes_used = 0;
        return;
    }
    Gathered e = l->entries[l->n - 1];
    memmove(l->bytes, l->bytes + e.at, e.key_len + e.payload_len);
    l->bytes_used = e.key_len + e.payload_len;
    e.at = 0;
    l->entries[0] = e;
    l->n = 1;
    count_newest(l, false);
}

static Status level_add(Ctx *cx, Builder *b, unsigned level, NodeKey key, BTreeBytes payload, PageId child);

/* Writes the first `keep` entries as a node that ends at `high` and tells the level above. */
static Status close_node(Ctx *cx, Builder *b, Level *l, uint32_t keep, const KeyBuf *high)
{
    bool built = build_page(l, keep, high, b->tree->owner, b->page);
    ASSERT(built); /* size_with has counted it */
    Status st = write_node(cx, b, l);
    if (st == ST_OK) {
        st = level_add(cx, b, l->level + 1u, keybuf_key(&l->low), (BTreeBytes){0}, l->last);
    }
    if (st == ST_OK && high != NULL) {
        keep_newest(l, keep < l->n, high);
    }
    return st;
}

static Status close_before_newest(Ctx *cx, Builder *b, Level *l)
{
    ASSERT(l->n >= 2);
    const uint32_t newest = l->n - 1;
    separator_before(l, newest, node_key(key_bytes(l, newest), (Tid){l->entries[newest].tid}), &l->high);
    return close_node(cx, b, l, newest, &l->high);
}

/* Recursion: one step a level, at most NODE_LEVEL_MAX. */
static Status level_add(Ctx *cx, Builder *b, unsigned level, NodeKey key, BTreeBytes payload, PageId child)
{
    Level *l = NULL;
    Status st = level_at(cx, b, level, &l);
    if (st != ST_OK) {
        return st;
    }
    /* No separator is longer than its key. */
    if (l->n > 0 && l->sum + l->low.len + key.len >= BUILD_FILL) {
        separator_before(l, l->n, key, &l->high);
        uint32_t size = size_with(l, &l->high);
        if (size > BUILD_CAP) {
            st = close_before_newest(cx, b, l);
        } else if (size >= BUILD_FILL) {
            st = close_node(cx, b, l, l->n, &l->high);
        }
        if (st != ST_OK) {
            return st;
        }
    }
    return gather(cx, b, l, key, payload, child);
}

/* ---- all of it ---- */

static Status refuse_unsorted(Ctx *cx)
{
    return err_set(cx->err, ST_INTERNAL, "entries for an index are not sorted");
}

static inline Status add_entry(Ctx *cx, Builder *b, const BTreeEntry *e)
{
    if (e->key.len > BTREE_ENTRY_MAX || e->payload.len > BTREE_ENTRY_MAX - e->key.len) {
        return btree_too_long(cx, e->key, e->payload);
    }
    const Level *l = b->levels[0];
    const NodeKey key = node_key(e->key, e->tid);
    ASSERT(e->tid.v != 0 && e->tid.v != UINT64_MAX);
    if (l != NULL && l->n > 0 && node_key_cmp(node_key(key_bytes(l, l->n - 1), (Tid){l->entries[l->n - 1].tid}), key) >= 0) {
        return refuse_unsorted(cx);
    }
    b->entries++;
    return level_add(cx, b, 0, key, e->payload, PAGE_NONE);
}

/* Gathers an entry with the key of the newest, if that can neither close the leaf nor change its form. */
static bool gather_repeat(Level *l, const BTreeEntry *e)
{
    Gathered g = l->entries[l->n - 1];
    if (!g.shares || l->sum < BUILD_FILL || e->payload.len > 0 || e->tid.v <= g.tid || l->n == l->entries_cap ||
        shared_size_bytes(&l->size) + l->low.len + g.key_len >= BUILD_FILL) {
        return false;
    }
    g.tid = e->tid.v;
    l->entries[l->n++] = g;
    l->sum += node_entry_bytes(0, l->plain, &(NodeEntry){.b = e->key, .tid = g.tid});
    shared_size_add(&l->size, g.tid, false, g.key_len);
    return true;
}

Status btree_builder_add_run(Ctx *cx, Builder *b, const BTreeEntry *entries, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        if (i > 0 && gather_repeat(b->levels[0], &entries[i])) {
            b->entries++;
        } else {
            TRY(add_entry(cx, b, &entries[i]));
        }
    }
    return ST_OK;
}

/* Writes the gathered entries, so that the next leaf begins at `fence`. */
static Status close_at(Ctx *cx, Builder *b, Level *l, NodeKey fence)
{
    if (node_key_cmp(node_key(key_bytes(l, l->n - 1), (Tid){l->entries[l->n - 1].tid}), fence) >= 0) {
        return refuse_unsorted(cx);
    }
    keybuf_set(&l->high, fence);
    if (size_with(l, &l->high) > BUILD_CAP) {
        TRY(close_before_newest(cx, b, l));
        keybuf_set(&l->high, fence);
    }
    return close_node(cx, b, l, l->n, &l->high);
}

Status btree_builder_add_leaf(Ctx *cx, Builder *b, const Node *leaf, bool *out_taken)
{
    Level *l = NULL;
    ASSERT(leaf->h.level == 0 && !node_high_inf(leaf));
    TRY(level_at(cx, b, 0, &l));
    if (l->n > 0) {
        TRY(close_at(cx, b, l, node_low(leaf)));
    }
    *out_taken = node_key_cmp(keybuf_key(&l->low), node_low(leaf)) == 0; /* B2 */
    if (!*out_taken) {
        return ST_OK;
    }
    NodeHeader h = leaf->h;
    h.left = l->last.v;
    h.right = 0;
    h.object_header = b->tree->owner.header.v;
    memcpy(b->page, leaf->page, PAGE_BYTES);
    memcpy(b->page + PAGE_HEADER_BYTES, &h, sizeof h);
    TRY(write_node(cx, b, l));
    b->entries += h.count;
    keybuf_set(&l->low, node_high(leaf));
    return level_add(cx, b, 1, node_low(leaf), (BTreeBytes){0}, l->last);
}

typedef struct Pulled {
    BTreeSource source;
    void *arg;
} Pulled;

static Status add_all(void *arg, Ctx *cx, Builder *b)
{
    const Pulled from = *(Pulled *)arg;
    for (;;) {
        BTreeEntry e = {0};
        const Status st = from.source(from.arg, cx, &e);
        if (st != ST_OK) {
            return st == ST_END ? ST_OK : st;
        }
        TRY(add_entry(cx, b, &e));
    }
}

/* The last node of each level is open to the right; the level that has only this one is the root. */
static Status finish(Ctx *cx, Builder *b, uint32_t *out_height)
{
    for (unsigned level = 0;; level++) {
        Level *l = NULL;
        Status st = level_at(cx, b, level, &l);
        if (st == ST_OK && l->n >= 2 && size_with(l, NULL) > NODE_SPACE) {
            st = close_before_newest(cx, b, l);
        }
        if (st != ST_OK) {
            return st;
        }
        if (l->nodes == 0) {
            *out_height = level + 1;
            return write_root(cx, b, l);
        }
        st = close_node(cx, b, l, l->n, NULL);
        if (st != ST_OK) {
            return st;
        }
    }
}

static Status check_empty(Ctx *cx, BTree *t)
{
    LatchedNode root;
    Status st = btree_latch(cx, t, btree_root(t), 0, LATCH_SHARED, &root);
    if (st != ST_OK) {
        return st;
    }
    ASSERT(root.node.h.count == 0);
    latched_done(&root);
    return ST_OK;
}

Status btree_build(Ctx *cx, BTree *t, BTreeSource source, void *arg, BTreeBuilt *out)
{
    return btree_build_with(cx, t, add_all, &(Pulled){source, arg}, out);
}

Status btree_build_with(Ctx *cx, BTree *t, BTreeFill *fill, void *arg, BTreeBuilt *out)
{
    Builder *b = mem_alloc0(cx->budget, sizeof *b);
    uint32_t height = 0;
    if (b == NULL) {
        return ctx_nomem(cx, sizeof *b);
    }
    b->tree = t;
    b->budget = cx->budget;
    Status st = btree_has_root(t) ? check_empty(cx, t) : ST_OK;
    if (st == ST_OK) {
        st = fill(arg, cx, b);
    }
    if (st == ST_OK && b->entries > 0) {
        st = finish(cx, b, &height);
    }
    if (st == ST_OK) {
        *out = (BTreeBuilt){.entries = b->entries, .pages = b->pages, .height = height};
        if (b->entries == 0) {
            out->pages = out->height = btree_has_root(t);
        }
    }
    for (unsigned i = 0; i < NODE_LEVEL_MAX; i++) {
        level_free(b->budget, b->levels[i]);
    }
    mem_free(b->budget, b, sizeof *b);
    return st;
}
