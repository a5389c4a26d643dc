/*
 * access/btree/btree_shared_int.h: access to the TIDs and runs (posting lists) of a deduplicated leaf. btree_shared.h
 * describes the format.
 */
#ifndef RDB_ACCESS_BTREE_SHARED_INT_H
#define RDB_ACCESS_BTREE_SHARED_INT_H

#include "access/btree/btree_shared.h"

/* ---- TIDs ---- */

/* Returns the number of bits that `value` needs, which is 0 for 0. */
static inline uint8_t bits_of(uint64_t value)
{
    return value == 0 ? 0 : (uint8_t)(64 - __builtin_clzll(value));
}

/* Returns the TID bounds that the leaf stores. */
static inline TidBounds bounds_of(const uint8_t *page)
{
    TidBounds b;
    memcpy(&b, page + NODE_SLOTS_AT, sizeof b);
    return b;
}

/* Extends the bounds so that they cover `tid`. With `is_first`, the earlier bounds are discarded. */
static inline void bounds_add(TidBounds *b, bool is_first, Tid tid)
{
    const uint64_t page = tid_page(tid).v;
    const uint8_t slot_bits = bits_of(tid_slot(tid)), generation_bits = bits_of(tid_generation(tid));
    if (is_first) {
        *b = (TidBounds){.page_min = page};
    }
    b->page_min = page < b->page_min ? page : b->page_min;
    b->page_max = page > b->page_max ? page : b->page_max;
    b->slot_bits = slot_bits > b->slot_bits ? slot_bits : b->slot_bits;
    b->generation_bits = generation_bits > b->generation_bits ? generation_bits : b->generation_bits;
}

/* Returns the bytes that each stored TID needs under these bounds. */
static inline uint32_t width_for(const TidBounds *b)
{
    const uint32_t width = (bits_of(b->page_max - b->page_min) + 7U + b->slot_bits + b->generation_bits) / 8;
    return width < SHARED_WIDTH_MIN ? SHARED_WIDTH_MIN : width > NODE_TID_BYTES ? NODE_TID_BYTES : width;
}

/* The parameters with which the TIDs of one leaf are encoded and decoded. */
typedef struct Codec {
    uint64_t page_min, page_mask;
    uint32_t width, slot_shift, page_shift;
} Codec;

/* Returns the codec for TIDs of `width` bytes under these bounds. Its shifts are defined even for corrupted bounds. */
static inline Codec codec_for(const TidBounds *b, uint32_t width)
{
    const uint32_t slot_shift = b->generation_bits & 15U, page_shift = slot_shift + (b->slot_bits & 31U);
    return (Codec){b->page_min, UINT64_MAX >> (64 - 8 * width) >> page_shift, width, slot_shift, page_shift};
}

/* Returns the codec for the TIDs of leaf `n`. */
static inline Codec codec_of(const Node *n)
{
    const TidBounds b = bounds_of(n->page);
    return codec_for(&b, node_tid_width(&n->h));
}

/* Returns the offset of the TID array in the page. */
static inline size_t tids_at(const NodeHeader *h)
{
    return SHARED_RUNS_AT + (size_t)h->n_keys * SHARED_RUN_BYTES;
}

/* Decodes the TID at `slot` of the array `tids`. It loads eight bytes, for which the page's trailer leaves room. */
static inline uint64_t tid_read(const Codec *c, const uint8_t *tids, size_t slot)
{
    const uint64_t word = load_u64(tids + slot * c->width);
    const uint64_t page = c->page_min + (((word >> c->page_shift) - c->page_min) & c->page_mask);
    const uint64_t low = word & ((UINT64_C(1) << c->page_shift) - 1);
    return tid_make((PageId){page}, (unsigned)(low >> c->slot_shift), (unsigned)low & ((1U << c->slot_shift) - 1)).v;
}

/* Encodes `tid`, which the codec's bounds must cover, into `slot` of the array `tids`. */
static inline void tid_write(const Codec *c, uint8_t *tids, size_t slot, Tid tid)
{
    const uint64_t word =
        tid_page(tid).v << c->page_shift | (uint64_t)tid_slot(tid) << c->slot_shift | tid_generation(tid);
    memcpy(tids + slot * c->width, &word, c->width);
}

/* ---- runs ---- */

typedef struct Run {
    uint32_t first, end; /* its first slot, and the slot after its last */
    BTreeBytes suffix;
} Run;

/*
 * Returns the number of entries (low 16 bits) and of suffix bytes (high 16 bits) in the runs before `run`, which is at
 * most n_keys. The load is relaxed: it only has to happen exactly once.
 */
static inline uint32_t sums_before(const uint8_t *page, size_t run)
{
    return __atomic_load_n((const uint32_t *)(const void *)(page + SHARED_RUNS_AT) + run - 1, __ATOMIC_RELAXED);
}

/* Reads the slots and the key suffix of `run`. Returns false if there is no such run or it is corrupted. */
static inline bool run_read(const Node *n, uint32_t run, Run *out)
{
    if (run >= n->h.n_keys) {
        return false;
    }
    const uint32_t before = sums_before(n->page, run), after = sums_before(n->page, run + 1);
    const uint32_t first = (uint16_t)before, end = (uint16_t)after, len = (after >> 16) - (before >> 16);
    if (first >= end || end > n->h.count || after >> 16 > n->cells_end - n->h.heap_at ||
        len > (uint32_t)BTREE_ENTRY_MAX - n->h.prefix_len) {
        return false;
    }
    *out = (Run){first, end, {n->page + n->cells_end - (after >> 16), len}};
    return true;
}

/* Returns the run that contains `slot`, or n_keys if none does. The search has no branch that depends on the page. */
static inline uint32_t run_of(const Node *n, uint32_t slot)
{
    uint32_t low = 0;
    if (slot >= n->h.count) {
        return n->h.n_keys;
    }
    for (uint32_t left = n->h.n_keys; left > 1; left -= left / 2) {
        const uint32_t middle = low + left / 2;
        low = (uint16_t)sums_before(n->page, middle) <= slot ? middle : low;
    }
    return low;
}

/*
 * Reads the run that contains `slot`, and sets *io_run to it. It tries *io_run and its neighbours before it searches.
 * Returns false if *io_run is no run, or no valid run contains the slot.
 */
static inline bool run_near(const Node *n, uint32_t slot, uint32_t *io_run, Run *out)
{
    if (!run_read(n, *io_run, out)) {
        return false;
    }
    if (slot >= out->first && slot < out->end) {
        return true;
    }
    *io_run = slot == out->end ? *io_run + 1 : slot + 1 == out->first ? *io_run - 1 : run_of(n, slot);
    return run_read(n, *io_run, out) && slot >= out->first && slot < out->end;
}

/* Returns whether the run's suffix equals the suffix of the entry's key. */
static inline bool run_has_key(const Run *r, const NodeEntry *e)
{
    return r->suffix.len == e->a.len + e->b.len && bytes_cmp(r->suffix.p, e->a.p, e->a.len) == 0 &&
           bytes_cmp(r->suffix.p + e->a.len, e->b.p, e->b.len) == 0;
}

/*
 * Returns whether an entry that is inserted at `slot` joins an existing run. *out_run is that run, or else the position
 * of the new run.
 */
static inline bool joins_run(const Node *n, uint32_t slot, const NodeEntry *e, uint32_t *out_run)
{
    Run r;
    const uint32_t run = run_of(n, slot);
    const bool joins_left = run > 0 && run_read(n, run - 1, &r) && r.end == slot && run_has_key(&r, e);
    *out_run = run - joins_left;
    return joins_left || (run_read(n, run, &r) && run_has_key(&r, e));
}

/* Returns the totals of the entries that leaf `n` has now. */
static inline SharedSize size_of(const Node *n)
{
    return (SharedSize){bounds_of(n->page), n->h.count, n->h.n_keys, n->cells_end - n->h.heap_at};
}

#endif
