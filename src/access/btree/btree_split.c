/*
 * access/btree/btree_split.c: where to split a node.
 *
 * Key idea: walk the boundaries between the entries as they will be, with the new one among them, and take among
 * those near the middle the one with the shortest separator: that is what the levels above have to hold (Bayer and
 * Unterauer, "Prefix B-trees", 1977). btree_node.h proves that there is a boundary at which both halves fit.
 */
#include "access/btree/btree_node.h"
#include "access/btree/btree_shared.h"

/* Where to cut, as a walk over the entries with the new one among them (leaf) or without (inner node). */
typedef struct Cut {
    uint32_t at;       /* boundary: so many items stay left */
    uint32_t distance; /* of the left bytes from the target */
    uint32_t separator_len;
    bool near;
} Cut;

static bool cut_better(const Cut *a, const Cut *b)
{
    if (a->near != b->near) {
        return a->near;
    }
    if (a->near && a->separator_len != b->separator_len) {
        return a->separator_len < b->separator_len;
    }
    return a->distance < b->distance;
}

typedef struct Walk {
    const Node *n;
    NodeKey key;    /* of the new entry, after the node's prefix */
    uint32_t bytes; /* of the new entry */
    uint32_t place; /* of the new entry */
    uint32_t items;
    uint32_t total; /* bytes of all items */
    bool leaf;
    uint32_t *run; /* for node_cell_near */
} Walk;

/* Key (after the prefix) and bytes of item i. */
static bool walk_item(const Walk *w, uint32_t i, NodeKey *out_key, uint32_t *out_bytes)
{
    NodeCell c;
    if (w->leaf && i == w->place) {
        *out_key = w->key;
        *out_bytes = w->bytes;
        return true;
    }
    if (!node_cell_near(w->n, w->leaf && i > w->place ? i - 1 : i, w->run, &c)) {
        return false;
    }
    *out_key = (NodeKey){c.suffix.p, c.suffix.len, c.tid};
    *out_bytes = c.bytes + (node_is_shared(w->n) ? 0 : NODE_SLOT_BYTES);
    return true;
}

/* The shortest key that separates left from right (left < separator <= right); bytes point into right. */
static NodeKey separator_between(const Walk *w, NodeKey left, NodeKey right)
{
    if (!w->leaf) {
        return right; /* it moves up whole: it stands for the edge of the child below it */
    }
    uint32_t same = node_common_prefix(left.p, left.len, right.p, right.len);
    return same == right.len ? right : (NodeKey){right.p, same + 1, 0};
}

/* Do both halves fit? Counted with the old prefix: the new ones are at least as long. */
static inline bool cut_fits(const Walk *w, uint32_t left_bytes, uint32_t separator_len)
{
    uint32_t separator = w->n->h.prefix_len + separator_len;
    /* Both halves of a shared leaf have bounds, and the key of a run that is cut, which is then the separator. */
    const uint32_t space = NODE_SPACE - (node_is_shared(w->n) ? (uint32_t)sizeof(TidBounds) : 0);
    const uint32_t repeated = node_is_shared(w->n) ? SHARED_RUN_BYTES + separator_len : 0;
    return left_bytes + w->n->h.low_len + separator <= space &&
           w->total - left_bytes + repeated + w->n->h.high_len + separator <= space;
}

static bool walk_start(const Node *n, NodeKey key, uint32_t bytes, uint32_t *run, Walk *w)
{
    bool exact;
    bool leaf = n->h.level == 0;
    *w = (Walk){.n = n, .bytes = bytes, .leaf = leaf, .run = run, .items = n->h.count + (leaf ? 1u : 0u)};
    if (!node_find(n, leaf ? 0 : 1, key, &w->place, &exact)) {
        return false;
    }
    w->key = (NodeKey){key.p + n->h.prefix_len, key.len - n->h.prefix_len, key.tid};
    w->total = node_used(n) + (leaf ? bytes : 0) - (node_is_shared(n) ? (uint32_t)sizeof(TidBounds) : 0);
    return w->items >= 2;
}

/* A bulk insert never comes back to the entries before the new one: they stay together, up to 90 % of the node. */
static uint32_t bulk_target(const Walk *w)
{
    uint32_t before = w->total * w->place / w->items, least = w->total / 2, most = w->total / 10 * 9;
    return before < least ? least : before > most ? most : before;
}

static bool has_new_key(const Walk *w, uint32_t i)
{
    NodeKey key;
    uint32_t bytes;
    return walk_item(w, i, &key, &bytes) && key.len == w->key.len && bytes_cmp(key.p, w->key.p, key.len) == 0;
}

/* New rows mostly have higher TIDs, so such a run grows as in a bulk insert. Several writers come only near its end. */
static bool extends_long_run(const Walk *w)
{
    const uint32_t beyond = w->place + w->items / 8 + 1;
    return node_is_shared(w->n) && w->place > w->items / 2 && has_new_key(w, w->items / 2) &&
           (beyond < w->items ? !has_new_key(w, beyond) : w->n->h.high_tid == 0 || !has_new_key(w, w->items - 1));
}

static bool walk_cuts(const Walk *w, bool bulk, Cut *out)
{
    /* Ascending inserts at the right edge of the tree leave full pages behind instead of halves. */
    bool append = !bulk && node_high_inf(w->n) && w->place == w->n->h.count;
    uint32_t target = append ? w->total : bulk ? bulk_target(w) : w->total / 2;
    uint32_t window = append ? 0 : w->total / (bulk ? 32 : 8);
    Cut best = {.distance = UINT32_MAX};
    NodeKey left;
    uint32_t bytes;
    uint32_t left_bytes = 0;
    /* Then nothing is nearer than the last boundary that leaves room for the fence. */
    for (uint32_t at = w->items - 1, right_bytes = 0; append && at > 0; at--) {
        NodeKey last;
        if (!walk_item(w, at - 1, &left, &bytes) || !walk_item(w, at, &last, &bytes)) {
            return false;
        }
        right_bytes += bytes;
        *out = (Cut){.at = at, .separator_len = separator_between(w, left, last).len, .distance = right_bytes};
        if (cut_fits(w, w->total - right_bytes, out->separator_len)) {
            return true;
        }
    }
    if (!walk_item(w, 0, &left, &bytes)) {
        return false;
    }
    for (uint32_t at = 1; at < w->items; at++) {
        NodeKey right;
        left_bytes += bytes;
        if (!walk_item(w, at, &right, &bytes)) {
            return false;
        }
        Cut c = {.at = at, .separator_len = separator_between(w, left, right).len};
        c.distance = left_bytes > target ? left_bytes - target : target - left_bytes;
        c.near = c.distance <= window;
        if (best.near && !c.near) {
            break;
        }
        if (cut_fits(w, left_bytes, c.separator_len) && (best.at == 0 || cut_better(&c, &best))) {
            best = c;
        }
        left = right;
    }
    *out = best;
    return best.at > 0;
}

bool node_choose_split(const Node *n, NodeKey key, uint32_t bytes, bool bulk, NodeSplit *out)
{
    Walk w;
    Cut cut;
    NodeKey left, right;
    uint32_t unused, run = 0;
    if (!walk_start(n, key, bytes, &run, &w) || !walk_cuts(&w, bulk || extends_long_run(&w), &cut) ||
        !walk_item(&w, cut.at - 1, &left, &unused) ||
        !walk_item(&w, cut.at, &right, &unused)) {
        return false;
    }
    NodeKey separator = separator_between(&w, left, right);
    NodeCell as_cell = {.suffix = {separator.p, separator.len}, .tid = separator.tid};
    out->keep = w.leaf && cut.at > w.place ? cut.at - 1 : cut.at;
    if (n->h.prefix_len + separator.len > sizeof out->separator.bytes) {
        return false;
    }
    node_full_key(n, &as_cell, &out->separator);
    return true;
}
