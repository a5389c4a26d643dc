/*
 * access/btree/btree_shared.h: the deduplicated form of a leaf, which stores each key once. Identifiers call it a
 * *shared* leaf.
 *
 * All TIDs of the leaf are in one array, in the order of their entries. A *slot* is a position in that array, so WAL
 * records and the users of btree_node.h number entries as in a plain leaf. The entries of one key are its *run*
 * (PostgreSQL's posting list). A key's *suffix* is what follows the prefix that all keys of the leaf have in common. A
 * deduplicated leaf has no payloads and no dead bytes.
 *
 * The header and the fence keys are those of btree_node.h. The flags hold NODE_SHARED and the *width* of a TID, which
 * is 2 to 8 bytes.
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
 * As in btree_node.h, reading is safe on any bytes, even while they change. Functions return false if the page is
 * corrupted.
 */
#ifndef RDB_ACCESS_BTREE_SHARED_H
#define RDB_ACCESS_BTREE_SHARED_H

#include "access/btree/btree_node.h"

/* ---- sizes ---- */

/* The range of pages, and the bits for slot and generation, that cover all TIDs of a leaf. */
typedef struct TidBounds {
    uint64_t page_min, page_max;
    uint8_t slot_bits, generation_bits;
    uint8_t zero[6];
} TidBounds;
STATIC_ASSERT(sizeof(TidBounds) == SHARED_RUNS_AT - NODE_SLOTS_AT, "on-disk format");

/* The totals that decide how much space some entries take in a deduplicated leaf. It is all zero for no entries. */
typedef struct SharedSize {
    TidBounds bounds;
    uint32_t entries, keys, key_bytes;
} SharedSize;

/* Adds one entry to the totals. `key_len` counts only if the entry is the first of its key (`is_new_key`). */
void shared_size_add(SharedSize *size, uint64_t tid, bool is_new_key, uint32_t key_len);

/* Returns the bytes that the counted entries take in a deduplicated leaf, measured as node_used measures them. */
uint32_t shared_size_bytes(const SharedSize *size);

/*
 * Returns whether enough keys repeat for deduplication to be worthwhile. If so, the deduplicated form is the smaller
 * one, whatever the TIDs are.
 */
static inline bool shared_pays(uint32_t entries, uint32_t keys)
{
    return entries >= keys + sizeof(TidBounds) / SHARED_RUN_BYTES + keys / 4;
}

/* Tracks the space of a deduplicated leaf while the insertion of ascending entries is planned. */
typedef struct SharedRoom {
    SharedSize size;
    BTreeBytes last; /* the suffix of the previous entry */
} SharedRoom;

/* Initializes *out_room with the space that the entries of leaf `n` take now. */
void shared_room_begin(const Node *n, SharedRoom *out_room);

/*
 * Accounts for one more entry, which belongs at `slot` of the unchanged leaf. Returns false if the entry does not fit;
 * `room` must then not be used again. The leaf is not changed.
 */
MUST_CHECK bool shared_room_take(SharedRoom *room, const Node *n, uint32_t slot, const NodeEntry *e);

/* The state of a merge, which inserts the entries that a SharedRoom has accepted in one pass over the leaf. */
typedef struct SharedMerge {
    const Node *from;
    SharedSize size;                   /* of the result */
    uint32_t width;                    /* of its TIDs */
    uint32_t run, slot, suffix_bytes;  /* how much of `from` has been copied */
    uint32_t n_keys, count, key_bytes; /* of the copy so far */
    uint32_t delta;                    /* by which the sums of the following runs change */
    BTreeBytes last;                   /* the suffix of the previous entry */
    bool is_in_new_run;                /* the previous entry is in a run that `from` lacks */
    uint8_t page[PAGE_BYTES];
} SharedMerge;

/* Begins to merge the entries that `room` has accepted into leaf `n`. The leaf changes only in shared_merge_end. */
void shared_merge_begin(const Node *n, const SharedRoom *room, SharedMerge *out);

/*
 * Adds the next entry to the merge's private copy of the leaf. Entries and slots must be those that were passed to
 * shared_room_take, in the same order.
 */
void shared_merge_add(SharedMerge *m, uint32_t slot, const NodeEntry *e);

/* Copies the remaining old entries, and then writes the merged leaf to `page`. */
void shared_merge_end(SharedMerge *m, uint8_t *page);

/* Returns the slot after the last entry of `run`, which shared_cell has found. */
uint32_t shared_run_end(const Node *n, uint32_t run);

/*
 * Appends entries with these TIDs to the last run of a leaf that is not empty. Returns false, and changes nothing, if
 * they do not fit.
 */
MUST_CHECK bool shared_extend(uint8_t *page, const Tid *tids, uint32_t n_tids);

/* ---- the deduplicated variants of functions of btree_node.h, which call them ---- */

/*
 * Reads the key suffix, the TID and the size of the entry at `slot`. *io_run is a guess at the entry's run, and is set
 * to the right one. A key's bytes count toward the size of its first entry.
 */
MUST_CHECK bool shared_cell(const Node *n, uint32_t slot, uint32_t *io_run, NodeCell *out);

/* Decodes the TIDs of the slots `from` to `to` - 1 into `out`. Returns false if `to` exceeds the number of entries. */
MUST_CHECK bool shared_tids(const Node *n, uint32_t from, uint32_t to, Tid *out);

/* Returns how many consecutive entries from slot `from` on, at most `count`, have keys shorter than `len` bytes. */
uint32_t shared_count_shorter(const Node *n, uint32_t from, uint32_t count, uint32_t len);

/*
 * Finds by binary search the first slot, not before `first`, whose entry is at least `key`. *out_exact tells whether
 * that entry equals `key` in both key and TID.
 */
MUST_CHECK bool shared_find(const Node *n, uint32_t first, NodeKey key, uint32_t *out_slot, bool *out_exact);

/*
 * Compares the entry at `slot` with `key`, by key and then by TID. *out is negative if the entry is less, zero if it is
 * equal, and positive if it is greater.
 */
MUST_CHECK bool shared_cmp_entry(const Node *n, uint32_t slot, NodeKey key, int *out);

/*
 * Inserts an entry at `slot`, into the run of its key or as a new run, and widens the stored TIDs if necessary. Returns
 * false, and changes nothing, if it does not fit.
 */
MUST_CHECK bool shared_insert(uint8_t *page, uint32_t slot, const NodeEntry *e);

/* Removes the entry at `slot`, and its key too if it was the last entry of its run. */
MUST_CHECK bool shared_remove(uint8_t *page, uint32_t slot);

/*
 * Removes the entries at `n_slots` ascending slots in one pass. `slots` holds 16-bit numbers, and `n` describes `page`.
 */
MUST_CHECK bool shared_remove_many(const Node *n, uint8_t *page, const uint8_t *slots, uint32_t n_slots);

/*
 * Checks the runs and the TID bounds of a leaf. Returns a description of the first problem, or NULL if there is none.
 * node_problem checks the order of the entries.
 */
const char *shared_problem(const Node *n);

/*
 * Reads the entry at `slot` of a plain or deduplicated node, as node_cell does, but faster in a walk in either
 * direction. *io_run remembers the run between calls, and is 0 at first.
 */
static inline bool node_cell_near(const Node *n, uint32_t slot, uint32_t *io_run, NodeCell *out)
{
    return node_is_shared(n) ? shared_cell(n, slot, io_run, out) : node_cell(n, slot, out);
}

#endif
