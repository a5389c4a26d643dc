/*
 * access/btree/btree_int.h: what the files of the B+tree share. README.md has the invariants (B1..) and the latch order.
 */
#ifndef RDB_ACCESS_BTREE_INT_H
#define RDB_ACCESS_BTREE_INT_H

#include <stdatomic.h>

#include "access/btree/btree_node.h"
#include "access/btree/btree_redo.h"
#include "access/btree/btree_root.h"
#include "access/btree/btree_shared.h"
#include "storage/pool/page_stream.h"
#include "storage/store_feature.h"

/* Immutable after opening, but for the atomics. */
struct BTree {
    Store *store;
    StoreObject *object; /* NULL in btree_undo_insert until pages are to be merged */
    ObjectRef owner;
    _Atomic uint64_t root; /* BTREE_ROOT_LATER until this handle has met it; then it never changes */
    bool ascends;          /* btree_expect_ascending */
    bool repeats;          /* btree_expect_repeats */
    _Atomic bool cross_check;
    _Atomic uint64_t edge;       /* a hint: the tree's last leaf while entries are appended to it, otherwise 0 */
    _Atomic uint64_t unreadable; /* the page that a descent failed to read last; for btree_undo_insert */
};

static inline PageId btree_root(const BTree *t)
{
    return (PageId){atomic_load(&t->root)};
}

/* The form of a new plain node. */
static inline NodeForm btree_plain_form(const Store *s, unsigned level)
{
    return level == 0 && store_allows(s, STORE_SHARED_KEYS) ? FORM_SHORT_TIDS : FORM_WHOLE_TIDS;
}

/* Looks whether somebody has made the root, through this handle or another. */
bool btree_look_for_root(BTree *t);
/* Comes before every way down (B12). False: the tree has never had an entry. */
static inline bool btree_has_root(BTree *t)
{
    return LIKELY(!page_eq(btree_root(t), BTREE_ROOT_LATER)) || btree_look_for_root(t);
}
/* Makes the root unless there is one. No latch may be held. */
STATUS btree_need_root(Ctx *cx, BTree *t);

enum {
    BTREE_OPT_ATTEMPTS = 3,
    /* Space pages that taking or giving a page adds to a record, and their data. */
    BTREE_SPACE_PAGES = 4,
    BTREE_SPACE_DATA = BTREE_SPACE_PAGES * 64,
};

/* A latched node of the tree. */
typedef struct LatchedNode {
    BufFrame *frame;
    Node node;
} LatchedNode;

static inline PageId latched_id(const LatchedNode *l)
{
    return buf_page_id(l->frame);
}
static inline void latched_done(LatchedNode *l)
{
    if (l->frame != NULL) {
        buf_unfix(l->frame);
        l->frame = NULL;
    }
}

Status btree_too_long(Ctx *cx, BTreeBytes key, BTreeBytes payload); /* 54000 */
Status btree_damaged(Ctx *cx, const BTree *t, PageId page, const char *what);

/* Latches a page that is known to be a node of the tree at that level. */
STATUS btree_latch(Ctx *cx, BTree *t, PageId page, unsigned level, LatchMode mode, LatchedNode *out);

/*
 * Latches the node at `level` whose range holds key (`before`: that holds the greatest keys < key), coupling shared
 * latches from the root down. ST_NOT_FOUND, without an error, when the tree is not that high.
 */
STATUS btree_descend(Ctx *cx, BTree *t, NodeKey key, bool before, unsigned level, LatchMode mode, LatchedNode *out);

/*
 * The same without latches: *out is to be believed once buf_opt_valid(out_opt). Ends at the root when the tree is not
 * that high (out->h.level tells). False: try again or use btree_descend.
 */
MUST_CHECK bool btree_opt_descend(Ctx *cx, BTree *t, NodeKey key, bool before, unsigned level, BufOpt *out_opt,
                                  Node *out);

/* Latches the leaf that covers key exclusively; optimistic on the way down, which is saved where entries are appended. */
STATUS btree_latch_leaf(Ctx *cx, BTree *t, NodeKey key, LatchedNode *out);

/* For a tree without a handle: completes t->owner from its root page, and checks that page. */
STATUS btree_find_root(Ctx *cx, BTree *t);
/* After entries have left the latched leaf, which had `used_before` bytes in use: is btree_tidy due? */
bool btree_worth_tidying(const BTree *t, const LatchedNode *leaf, uint32_t used_before);

/* btree_ahead.c. For a walk from leaf to leaf, before it goes to the next one. No latch may be held. */
typedef struct LeafRange {
    NodeKey from;
    const NodeKey *to; /* NULL: the tree's end */
    bool backward;
    uint64_t leaves_done;
} LeafRange;
void btree_read_range_ahead(Ctx *cx, BTree *t, const LeafRange *range, ReadWindow *io_window);

/* btree_shape.c. No latch may be held. */

/* Splits what must be split for an entry to fit its leaf; others may have filled it again when this returns. */
STATUS btree_make_room(Ctx *cx, BTree *t, NodeKey key, uint32_t payload_len, bool bulk);
/* Merges the leaf that covers key with a neighbour if it has become small, and what is above it. Never fails: what
 * cannot be merged stays. */
void btree_tidy(Ctx *cx, BTree *t, NodeKey key);
/* Fewer bytes used than this: a node to be merged. */
enum { NODE_SMALL = NODE_SPACE / 3 };

#endif
