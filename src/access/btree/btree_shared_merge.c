/*
 * access/btree/btree_shared_merge.c: adding or removing many entries of a shared leaf.
 *
 * Key idea: a change in place moves all that stands behind the entry. So for several entries the leaf is copied once, in
 * pieces, and the copy takes its place.
 *
 * This runs after the record is logged, so it refuses nothing that the writer has not tested. Damage stays within the page.
 */
#include "access/btree/btree_shared_int.h"

void shared_merge_begin(const Node *n, const SharedRoom *room, SharedMerge *out)
{
    out->from = n;
    out->size = room->size;
    out->width = width_for(&room->size.bounds);
    out->run = out->slot = out->suffix_bytes = out->delta = out->n_keys = out->count = out->key_bytes = 0;
    out->last = (BTreeBytes){0};
}

static uint8_t *merged_sums(SharedMerge *m, size_t run)
{
    return m->page + SHARED_RUNS_AT + run * SHARED_RUN_BYTES;
}

static void put_suffixes(SharedMerge *m, const uint8_t *p, uint32_t len)
{
    m->key_bytes += len;
    bytes_copy(m->page + m->from->cells_end - m->key_bytes, p, len);
}

/* Moves on to the suffix of `run`. Returns the bytes that it has passed. */
static uint32_t pass_suffixes(SharedMerge *m, uint32_t run)
{
    const uint32_t all = m->from->cells_end - m->from->h.heap_at, sum = sums_before(m->from->page, run) >> 16;
    const uint32_t len = sum >= m->suffix_bytes && sum <= all ? sum - m->suffix_bytes : 0;
    m->suffix_bytes += len;
    return len;
}

/* Copies the runs before `run`. */
static void copy_runs(SharedMerge *m, uint32_t run)
{
    const Node *n = m->from;
    if (run <= m->run) {
        return;
    }
    const uint32_t len = pass_suffixes(m, run);
    put_suffixes(m, n->page + n->cells_end - m->suffix_bytes, len);
    uint8_t *to = merged_sums(m, m->n_keys);
    const uint32_t delta = m->delta;
    for (uint32_t i = m->run; i < run; i++, to += SHARED_RUN_BYTES) {
        store_u32(to, sums_before(n->page, i + 1) + delta);
    }
    m->n_keys += run - m->run;
    m->run = run;
}

/* Copies the TIDs before `slot`. */
static void copy_tids(SharedMerge *m, const Codec *to, uint32_t slot)
{
    const Codec from = codec_of(m->from);
    const uint8_t *tids = m->from->page + tids_at(&m->from->h);
    uint8_t *merged = merged_sums(m, m->size.keys);
    ASSERT(m->slot <= slot && slot <= m->from->h.count);
    if (from.width == to->width && from.page_shift == to->page_shift) {
        memcpy(merged + (size_t)m->count * to->width, tids + (size_t)m->slot * from.width,
               (size_t)(slot - m->slot) * from.width);
    } else {
        for (uint32_t i = m->slot; i < slot; i++) {
            tid_write(to, merged, m->count + i - m->slot, (Tid){tid_read(&from, tids, i)});
        }
    }
    m->count += slot - m->slot;
    m->slot = slot;
}

static Codec merged_codec(const SharedMerge *m)
{
    return codec_for(&m->size.bounds, m->width);
}

void shared_merge_add(SharedMerge *m, uint32_t slot, const NodeEntry *e)
{
    const Codec c = merged_codec(m);
    uint32_t run = 0;
    if (m->count > m->slot && run_has_key(&(Run){.suffix = m->last}, e)) {
        run = m->run;
    } else {
        m->is_in_new_run = !joins_run(m->from, slot, e, &run);
        copy_runs(m, run);
        if (m->is_in_new_run) {
            put_suffixes(m, e->b.p, e->b.len);
            m->delta += e->b.len << 16;
            m->n_keys++;
        }
    }
    m->delta++;
    m->last = e->b;
    if (m->is_in_new_run) {
        store_u32(merged_sums(m, m->n_keys - 1), sums_before(m->from->page, run) + m->delta);
    }
    copy_tids(m, &c, slot);
    tid_write(&c, merged_sums(m, m->size.keys), m->count++, (Tid){e->tid});
}

void shared_merge_end(SharedMerge *m, uint8_t *page)
{
    const Codec c = merged_codec(m);
    const uint32_t cells_end = m->from->cells_end;
    NodeHeader h = m->from->h;
    copy_runs(m, h.n_keys);
    copy_tids(m, &c, h.count);
    ASSERT(m->count == m->size.entries && m->n_keys == m->size.keys);
    h.count = (uint16_t)m->count;
    h.n_keys = (uint16_t)m->n_keys;
    h.heap_at = (uint16_t)(cells_end - m->key_bytes);
    h.flags = (uint8_t)(h.flags % NODE_WIDTH_ONE + c.width * NODE_WIDTH_ONE);
    memcpy(page + PAGE_HEADER_BYTES, &h, sizeof h);
    memcpy(page + NODE_SLOTS_AT, &m->size.bounds, sizeof m->size.bounds);
    memcpy(page + SHARED_RUNS_AT, m->page + SHARED_RUNS_AT, node_front_end(&h) - SHARED_RUNS_AT);
    memcpy(page + h.heap_at, m->page + h.heap_at, m->key_bytes);
}

/* Finds the run of slots[0], and counts the slots of the list that are in it. Returns 0 if they do not ascend. */
static uint32_t count_in_run(const Node *n, const uint8_t *slots, uint32_t n_slots, uint32_t *io_run, Run *out)
{
    if (!run_near(n, load_u16(slots), io_run, out)) {
        return 0;
    }
    size_t i = 1;
    for (; i < n_slots && load_u16(slots + 2 * i) < out->end; i++) {
        if (load_u16(slots + 2 * i) <= load_u16(slots + 2 * (i - 1))) {
            return 0;
        }
    }
    return (uint32_t)i;
}

/* Takes `count` entries from a run. */
static void drop_from_run(SharedMerge *m, uint32_t run, const Run *r, uint32_t count)
{
    copy_runs(m, run);
    m->delta -= count;
    if (count == r->end - r->first && run == m->run) {
        m->delta -= pass_suffixes(m, ++m->run) << 16;
        m->size.keys--;
    }
}

/* B14 */
bool shared_remove_many(const Node *n, uint8_t *page, const uint8_t *slots, uint32_t n_slots)
{
    SharedMerge m;
    Run r;
    if (n_slots == 1) {
        return shared_remove(page, load_u16(slots));
    }
    shared_merge_begin(n, &(SharedRoom){.size = size_of(n)}, &m);
    m.width = node_tid_width(&n->h);
    const Codec c = merged_codec(&m);
    for (uint32_t i = 0, run = 0, count = 0; i < n_slots; i += count) {
        count = count_in_run(n, slots + (size_t)2 * i, n_slots - i, &run, &r);
        if (count == 0) {
            return false;
        }
        drop_from_run(&m, run, &r, count);
    }
    m.size.entries -= n_slots;
    for (size_t i = 0; i < n_slots; i++) {
        copy_tids(&m, &c, load_u16(slots + 2 * i));
        m.slot++;
    }
    shared_merge_end(&m, page);
    return true;
}
