/*
 * access/btree/btree_shared.c: reading and changing a shared leaf; btree_shared.h has the format.
 */
#include "access/btree/btree_shared_int.h"

#include "base/minmax.h"

enum { SLOT_BITS_MAX = 16, GENERATION_BITS_MAX = 8, PAGE_BITS_MAX = 40 };

/* ---- reading ---- */

bool shared_cell(const Node *n, uint32_t slot, uint32_t *io_run, NodeCell *out)
{
    const Codec c = codec_of(n);
    Run r;
    if (!run_near(n, slot, io_run, &r)) {
        return false;
    }
    *out = (NodeCell){.suffix = r.suffix,
                      .tid = tid_read(&c, n->page + tids_at(&n->h), slot),
                      .bytes = c.width + (slot == r.first ? SHARED_RUN_BYTES + r.suffix.len : 0)};
    return true;
}

uint32_t shared_run_end(const Node *n, uint32_t run)
{
    ASSERT(run < n->h.n_keys);
    return (uint16_t)sums_before(n->page, run + 1);
}

bool shared_tids(const Node *n, uint32_t from, uint32_t to, Tid *out)
{
    const Codec c = codec_of(n);
    const uint8_t *tids = n->page + tids_at(&n->h);
    if (to > n->h.count) {
        return false;
    }
    for (uint32_t slot = from; slot < to; slot++) {
        out++->v = tid_read(&c, tids, slot);
    }
    return true;
}

uint32_t shared_count_shorter(const Node *n, uint32_t from, uint32_t count, uint32_t len)
{
    uint32_t end = from;
    Run r;
    for (uint32_t run = run_of(n, from); end < from + count; run++) {
        if (!run_read(n, run, &r) || n->h.prefix_len + r.suffix.len >= len || r.end <= end) {
            return end - from;
        }
        end = r.end;
    }
    return count;
}

static BTreeBytes suffix_of(const Node *n, NodeKey key)
{
    return (BTreeBytes){key.p + n->h.prefix_len, key.len - n->h.prefix_len};
}

/* Eight bytes at `p` can be read. Those of the key as a number, zero-padded: unequal heads order as their keys do. */
static inline uint64_t head_of(const uint8_t *p, uint32_t len)
{
    return load_be64(p) & (len < 8 ? ~(UINT64_MAX >> 8 * len) : UINT64_MAX);
}

static uint32_t find_tid(const Node *n, const Run *r, uint64_t tid, bool *out_exact)
{
    if (tid == 0 || tid == UINT64_MAX) { /* the two ends of a look-up */
        return tid == 0 ? r->first : r->end;
    }
    const Codec c = codec_of(n);
    uint32_t low = r->first, high = r->end;
    for (uint32_t middle = high - 1; low < high; middle = (low + high) / 2) { /* new rows mostly come last */
        const uint64_t found = tid_read(&c, n->page + tids_at(&n->h), middle);
        *out_exact |= found == tid;
        if (found < tid) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool shared_find(const Node *n, uint32_t first, NodeKey key, uint32_t *out_slot, bool *out_exact)
{
    const BTreeBytes wanted = suffix_of(n, key);
    uint8_t padded[8] = {0};
    uint32_t slot = n->h.count;
    bool exact = false;
    bytes_copy(padded, wanted.p, MIN(wanted.len, sizeof padded));
    const uint64_t wanted_head = load_be64(padded);
    for (uint32_t low = 0, high = n->h.n_keys; low < high;) {
        const uint32_t middle = (low + high) / 2;
        Run r;
        if (!run_read(n, middle, &r)) {
            return false;
        }
        const uint64_t head = head_of(r.suffix.p, r.suffix.len);
        int order = head < wanted_head ? -1 : 1;
        if (head == wanted_head) {
            order = node_key_cmp(node_key(r.suffix, TID_NONE), node_key(wanted, TID_NONE));
        }
        if (order < 0) {
            low = middle + 1;
        } else if (order > 0) {
            high = middle;
            slot = r.first;
        } else {
            slot = find_tid(n, &r, key.tid, &exact);
            break;
        }
    }
    *out_slot = MAX(slot, first);
    *out_exact = exact && slot >= first;
    return true;
}

bool shared_cmp_entry(const Node *n, uint32_t slot, NodeKey key, int *out)
{
    Run r;
    const uint32_t run = slot + 1 == n->h.count ? n->h.n_keys - 1U : run_of(n, slot);
    if (!run_read(n, run, &r) || slot < r.first || slot >= r.end) {
        return false;
    }
    *out = node_key_cmp(node_key(r.suffix, TID_NONE), node_key(suffix_of(n, key), TID_NONE));
    if (*out == 0) {
        const Codec c = codec_of(n);
        const uint64_t tid = tid_read(&c, n->page + tids_at(&n->h), slot);
        *out = (tid > key.tid) - (tid < key.tid);
    }
    return true;
}

/* ---- sizes ---- */

void shared_size_add(SharedSize *size, uint64_t tid, bool is_new_key, uint32_t key_len)
{
    bounds_add(&size->bounds, size->entries++ == 0, (Tid){tid});
    size->keys += is_new_key;
    size->key_bytes += is_new_key ? key_len : 0;
}

uint32_t shared_size_bytes(const SharedSize *size)
{
    return (uint32_t)sizeof(TidBounds) + size->keys * SHARED_RUN_BYTES + size->key_bytes +
           size->entries * width_for(&size->bounds);
}

static bool size_takes(SharedSize *size, const Node *n, bool is_new_key, const NodeEntry *e)
{
    shared_size_add(size, e->tid, is_new_key, e->a.len + e->b.len);
    return e->payload.len == 0 && NODE_SLOTS_AT + shared_size_bytes(size) <= n->cells_end;
}

void shared_room_begin(const Node *n, SharedRoom *out_room)
{
    *out_room = (SharedRoom){.size = size_of(n)};
}

bool shared_room_take(SharedRoom *room, const Node *n, uint32_t slot, const NodeEntry *e)
{
    uint32_t run = 0;
    ASSERT(e->a.len == 0);
    const bool repeats = room->size.entries > n->h.count && run_has_key(&(Run){.suffix = room->last}, e);
    room->last = e->b;
    return size_takes(&room->size, n, !repeats && !joins_run(n, slot, e, &run), e);
}

/* ---- changing: `n` describes `page`, and its header is stored at the end ---- */

/* Adds to both halves of the sums from a run on; `delta` may be negated. */
static void add_to_sums(const Node *n, uint8_t *page, size_t run, uint32_t delta)
{
    typedef uint32_t Sums __attribute__((vector_size(32), aligned(4), may_alias));
    uint8_t *at = page + SHARED_RUNS_AT + run * SHARED_RUN_BYTES;
    const uint8_t *end = page + tids_at(&n->h);
    for (; at + sizeof(Sums) <= end; at += sizeof(Sums)) {
        *(Sums *)(void *)at += delta;
    }
    for (; at < end; at += SHARED_RUN_BYTES) {
        store_u32(at, load_u32(at) + delta);
    }
}

/* From the last TID back, since none moves down. */
static void widen(Node *n, uint8_t *page, const TidBounds *bounds)
{
    const Codec from = codec_of(n), to = codec_for(bounds, width_for(bounds));
    uint8_t *tids = page + tids_at(&n->h);
    if (from.width != to.width || from.page_shift != to.page_shift) {
        for (uint32_t slot = n->h.count; slot-- > 0;) {
            tid_write(&to, tids, slot, (Tid){tid_read(&from, tids, slot)});
        }
    }
    memcpy(page + NODE_SLOTS_AT, bounds, sizeof *bounds);
    n->h.flags = (uint8_t)(n->h.flags % NODE_WIDTH_ONE + to.width * NODE_WIDTH_ONE);
}

/* Moves the bytes from..to-1 of the page. */
static void shift(uint8_t *page, size_t from, size_t to, ptrdiff_t by)
{
    if (from < to) {
        memmove(page + from + by, page + from, to - from);
    }
}

/* The new run has no entry yet. `key_end` is the offset behind its suffix. */
static void add_run(Node *n, uint8_t *page, size_t run, size_t key_end, const NodeEntry *e)
{
    const uint32_t len = e->a.len + e->b.len;
    shift(page, SHARED_RUNS_AT + run * SHARED_RUN_BYTES - SHARED_RUN_BYTES, node_front_end(&n->h), SHARED_RUN_BYTES);
    shift(page, n->h.heap_at, key_end, -(ptrdiff_t)len);
    bytes_copy(page + key_end - len, e->a.p, e->a.len);
    bytes_copy(page + key_end - e->b.len, e->b.p, e->b.len);
    n->h.heap_at = (uint16_t)(n->h.heap_at - len);
    n->h.n_keys++;
}

/* A node that is being built has no page header for node_load. */
static inline Node node_of(const uint8_t *page)
{
    Node n = {.page = page};
    memcpy(&n.h, page + PAGE_HEADER_BYTES, sizeof n.h);
    n.cells_end = (uint32_t)PAGE_BODY_END - n.h.low_len - n.h.high_len;
    return n;
}

bool shared_extend(uint8_t *page, const Tid *tids, uint32_t n_tids)
{
    Node n = node_of(page);
    ASSERT(node_is_shared(&n) && n.h.count > 0);
    SharedSize size = size_of(&n);
    for (uint32_t i = 0; i < n_tids; i++) {
        bounds_add(&size.bounds, false, tids[i]);
    }
    size.entries += n_tids;
    if (NODE_SLOTS_AT + shared_size_bytes(&size) > n.cells_end) {
        return false;
    }
    widen(&n, page, &size.bounds);
    const Codec c = codec_of(&n);
    for (uint32_t i = 0; i < n_tids; i++) {
        tid_write(&c, page + tids_at(&n.h), n.h.count++, tids[i]);
    }
    add_to_sums(&n, page, n.h.n_keys - 1U, n_tids);
    memcpy(page + PAGE_HEADER_BYTES, &n.h, sizeof n.h);
    return true;
}

bool shared_insert(uint8_t *page, uint32_t slot, const NodeEntry *e)
{
    Node n = node_of(page);
    uint32_t run = 0;
    ASSERT(node_is_shared(&n) && slot <= n.h.count);

    SharedSize size = size_of(&n);
    const bool is_new_key = !joins_run(&n, slot, e, &run);
    const uint32_t bytes_before = sums_before(page, run) >> 16;
    if (bytes_before > size.key_bytes || !size_takes(&size, &n, is_new_key, e)) {
        return false;
    }
    widen(&n, page, &size.bounds);
    if (is_new_key) {
        add_run(&n, page, run, n.cells_end - bytes_before, e);
    }
    const Codec c = codec_of(&n);
    shift(page, tids_at(&n.h) + (size_t)slot * c.width, node_front_end(&n.h), c.width);
    tid_write(&c, page + tids_at(&n.h), slot, (Tid){e->tid});
    add_to_sums(&n, page, run, 1 + (is_new_key ? (e->a.len + e->b.len) << 16 : 0));
    n.h.count++;
    memcpy(page + PAGE_HEADER_BYTES, &n.h, sizeof n.h);
    return true;
}

/* B14 */
bool shared_remove(uint8_t *page, uint32_t slot)
{
    Node n;
    Run r;
    uint32_t run = 0;
    if (!node_load(page, &n) || !run_near(&n, slot, &run, &r)) {
        return false;
    }
    const size_t width = node_tid_width(&n.h);
    const bool ends_run = r.end - r.first == 1;
    shift(page, tids_at(&n.h) + (slot + 1) * width, n.front_end, -(ptrdiff_t)width);
    n.h.count--;
    add_to_sums(&n, page, run, 0 - (1 + (ends_run ? r.suffix.len << 16 : 0)));
    if (ends_run) {
        shift(page, SHARED_RUNS_AT + ((size_t)run + 1) * SHARED_RUN_BYTES, node_front_end(&n.h), -SHARED_RUN_BYTES);
        shift(page, n.h.heap_at, (size_t)(r.suffix.p - page), r.suffix.len);
        n.h.heap_at = (uint16_t)(n.h.heap_at + r.suffix.len);
        n.h.n_keys--;
    }
    memcpy(page + PAGE_HEADER_BYTES, &n.h, sizeof n.h);
    return true;
}

/* ---- checking (B13) ---- */

static const char *bounds_problem(const Node *n)
{
    const TidBounds b = bounds_of(n->page), none = {0};
    const Codec c = codec_of(n);
    if (b.page_min > b.page_max || b.page_max >> PAGE_BITS_MAX != 0 || b.slot_bits > SLOT_BITS_MAX ||
        b.generation_bits > GENERATION_BITS_MAX || memcmp(b.zero, none.zero, sizeof b.zero) != 0 ||
        width_for(&b) != c.width) {
        return "the bounds of its TIDs make no sense";
    }
    for (uint32_t slot = 0; slot < n->h.count; slot++) {
        if (tid_page((Tid){tid_read(&c, n->page + tids_at(&n->h), slot)}).v - b.page_min > b.page_max - b.page_min) {
            return "a TID lies outside the bounds";
        }
    }
    return NULL;
}

const char *shared_problem(const Node *n)
{
    Run r = {0};
    for (uint32_t run = 0; run < n->h.n_keys; run++) {
        const NodeEntry before = {.b = r.suffix};
        if (!run_read(n, run, &r)) {
            return "a run lies outside the node";
        }
        if (run > 0 && run_has_key(&r, &before)) {
            return "a key has two runs";
        }
    }
    if (sums_before(n->page, n->h.n_keys) != ((n->cells_end - n->h.heap_at) << 16 | n->h.count)) {
        return "its runs leave entries or bytes unaccounted";
    }
    return bounds_problem(n);
}
