/*
 * access/btree/btree_shared.h: the *shared* form of a leaf, which stores each key once.
 *
 * Key idea: all TIDs of the leaf stand in one array, in the order of their entries. A *slot* is a position in it, so
 * log records and the users of btree_node.h name entries as in a plain leaf. The entries of one key are its *run*.
 * A shared leaf has no payloads and no dead bytes.
 *
 * Header and fences are those of btree_node.h. The flags have NODE_SHARED, and the *width* of a TID, 2 to 8 bytes.
 *
 *   offset size  field
 *      104    8  lowest page      these four (TidBounds) cover all TIDs; only a rebuild narrows them
 *      112    8  highest page
 *      120    1  bits of a slot
 *      121    1  bits of a generation
 *      122    6  zero
 *      128       for each of n_keys runs: 2 the slot behind it, 2 the bytes of its suffix and of all before it
 *                then count TIDs
 *  heap_at       the suffixes, the last one first, up to the fences
 *
 * A TID is a little-endian number: generation, slot, and as many low bits of the page as are left. Those are enough to
 * tell the pages between the bounds apart. So the array is rewritten only when a number of bits grows.
 *
 * As in btree_node.h, reading is safe on any bytes, also while they change. Functions return false for damage.
 */
#ifndef RDB_ACCESS_BTREE_SHARED_H
#define RDB_ACCESS_BTREE_SHARED_H

#include "access/btree/btree_node.h"

/* ---- sizes ---- */

typedef struct TidBounds {
    uint64_t page_min, page_max;
    uint8_t slot_bits, generation_bits;
    uint8_t zero[6];
} TidBounds;
STATIC_ASSERT(sizeof(TidBounds) == SHARED_RUNS_AT - NODE_SLOTS_AT, "on-disk format");

/* What some entries take in a shared leaf. All zero for none. */
typedef struct SharedSize {
    TidBounds bounds;
    uint32_t entries, keys, key_bytes;
} SharedSize;

void shared_size_add(SharedSize *size, uint64_t tid, bool is_new_key, uint32_t key_len);
uint32_t shared_size_bytes(const SharedSize *size); /* as node_used counts */

/* Do enough keys repeat? Then the shared form is also the smaller one, whatever the TIDs are. */
static inline bool shared_pays(uint32_t entries, uint32_t keys)
{
    return entries >= keys + sizeof(TidBounds) / SHARED_RUN_BYTES + keys / 4;
}

/* Follows the room of a shared leaf while ascending entries are planned for it. */
typedef struct SharedRoom {
    SharedSize size;
    BTreeBytes last; /* the suffix of the entry before */
} SharedRoom;

void shared_room_begin(const Node *n, SharedRoom *out_room);
/* Counts an entry that belongs at `slot` of the leaf as it is. False: it does not fit, and `room` is spent. */
MUST_CHECK bool shared_room_take(SharedRoom *room, const Node *n, uint32_t slot, const NodeEntry *e);

/* Adds the entries that a SharedRoom has taken, in one pass. The leaf changes only in shared_merge_end. */
typedef struct SharedMerge {
    const Node *from;
    SharedSize size;                   /* of the result */
    uint32_t width;                    /* of its TIDs */
    uint32_t run, slot, suffix_bytes;  /* of `from` that are passed */
    uint32_t n_keys, count, key_bytes; /* of the copy so far */
    uint32_t delta;                    /* by which the sums of the following runs change */
    BTreeBytes last;                   /* the suffix of the entry before */
    bool is_in_new_run;                /* that entry */
    uint8_t page[PAGE_BYTES];
} SharedMerge;

void shared_merge_begin(const Node *n, const SharedRoom *room, SharedMerge *out);
void shared_merge_add(SharedMerge *m, uint32_t slot, const NodeEntry *e);
void shared_merge_end(SharedMerge *m, uint8_t *page);

/* The slot behind a run that shared_cell has found. */
uint32_t shared_run_end(const Node *n, uint32_t run);
/* Appends entries to the last run. False: no room, and nothing has changed. */
MUST_CHECK bool shared_extend(uint8_t *page, const Tid *tids, uint32_t n_tids);

/* ---- as their namesakes in btree_node.h, which call them ---- */

/* *io_run is a guess at the entry's run, and is set to it. A key's bytes count for its first entry. */
MUST_CHECK bool shared_cell(const Node *n, uint32_t slot, uint32_t *io_run, NodeCell *out);
MUST_CHECK bool shared_tids(const Node *n, uint32_t from, uint32_t to, Tid *out);
uint32_t shared_count_shorter(const Node *n, uint32_t from, uint32_t count, uint32_t len);
MUST_CHECK bool shared_find(const Node *n, uint32_t first, NodeKey key, uint32_t *out_slot, bool *out_exact);
MUST_CHECK bool shared_cmp_entry(const Node *n, uint32_t slot, NodeKey key, int *out);
MUST_CHECK bool shared_insert(uint8_t *page, uint32_t slot, const NodeEntry *e);
MUST_CHECK bool shared_remove(uint8_t *page, uint32_t slot);
MUST_CHECK bool shared_remove_many(const Node *n, uint8_t *page, const uint8_t *slots, uint32_t n_slots);
/* Checks runs and bounds. node_problem checks the order. */
const char *shared_problem(const Node *n);

/* node_cell for a walk in either direction. *io_run is 0 at first. */
static inline bool node_cell_near(const Node *n, uint32_t slot, uint32_t *io_run, NodeCell *out)
{
    return node_is_shared(n) ? shared_cell(n, slot, io_run, out) : node_cell(n, slot, out);
}

#endif
