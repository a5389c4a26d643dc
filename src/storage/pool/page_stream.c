/*
 * storage/pool/page_stream.c: choosing the pages and frames of a stream (see page_stream.h).
 */
#include "storage/pool/page_stream.h"

#include "base/minmax.h"
#include "storage/frozen/frozen_int.h"
#include "storage/pool/readers.h"

enum {
    STREAM_POOL_SHARE = 16,
    STREAM_PAGES_MAX = 1024,
    SMALL_SCAN_POOL_SHARE = 4,
    KEPT_POOL_SHARE = 16,
    WINDOW_FIRST = 16,
    WINDOW_GROWTH = 8,
};

uint32_t page_stream_limit(Store *s)
{
    const uint32_t share = pool_frames(&s->pool) / STREAM_POOL_SHARE;
    return MIN(share, STREAM_PAGES_MAX);
}

/* No cache lies behind the pool. So a table that fits in it must get there, if only by repeated scans. */
BufUse page_stream_scan_use(Store *s, uint64_t pages, uint64_t pages_read)
{
    const uint32_t frames = pool_frames(&s->pool);
    const bool is_small = pages <= frames / SMALL_SCAN_POOL_SHARE;
    return is_small || (pages <= frames && pages_read < frames / KEPT_POOL_SHARE) ? BUF_AHEAD : BUF_ONCE;
}

void page_stream_init(PageStream *ps, Ctx *cx, Store *s, BufUse use)
{
    ps->cx = cx;
    ps->store = s;
    ps->use = use;
    ps->room = page_stream_limit(s);
    ps->n = ps->n_frozen = 0;
}

static BufFrame *take_frame(BufPool *p, BufUse use)
{
    BufFrame *f = use == BUF_ONCE ? pool_take_scanned(p) : NULL;
    return f != NULL ? f : pool_try_take(p);
}

static void claim_frames(PageStream *ps, ReadBatch *out_batch)
{
    Store *s = ps->store;
    const uint32_t admitted = readers_admit(s, ps->n);
    BufFrame *f;
    out_batch->use = ps->use;
    out_batch->n = 0;
    for (uint32_t i = 0; i < admitted && (f = take_frame(&s->pool, ps->use)) != NULL; i++) {
        if (pool_claim(f, ps->pages[i])) {
            frame_hand_to_read(f);
            out_batch->frames[out_batch->n++] = f;
        } else {
            pool_give_back(f);
        }
    }
    readers_release(s, admitted - out_batch->n);
    atomic_fetch_add_explicit(&s->pool.misses, out_batch->n, memory_order_relaxed); /* relaxed: a statistic */
    atomic_fetch_add_explicit(&s->pool.reads, out_batch->n > 0, memory_order_relaxed);
    ctx_count(ps->cx, COUNT_PAGES_READ, out_batch->n);
    ps->n = 0;
}

static void read_pages(PageStream *ps, bool in_background)
{
    ReadBatch batch;
    claim_frames(ps, &batch);
    if (batch.n > 0 && !(in_background && readers_take(ps->store, &batch))) {
        const bool has_yielded = pool_wait_begin(ps->cx, &ps->store->pool);
        read_batch(ps->store, &batch);
        pool_wait_end(ps->cx, &ps->store->pool, has_yielded);
    }
}

void page_stream_start(PageStream *ps)
{
    if (ps->n > 0) {
        read_pages(ps, true);
    }
}

void page_stream_finish(PageStream *ps)
{
    if (ps->n > 0) {
        read_pages(ps, false);
    }
}

static void add_missing(PageStream *ps, PageId id)
{
    if (ps->n == STREAM_BATCH_PAGES) {
        page_stream_start(ps);
    }
    uint32_t at = ps->n;
    while (at > 0 && ps->pages[at - 1].v > id.v) {
        at--;
    }
    if (at == 0 || !page_eq(ps->pages[at - 1], id)) {
        memmove(ps->pages + at + 1, ps->pages + at, (ps->n++ - at) * sizeof *ps->pages);
        ps->pages[at] = id;
        ps->room--;
    }
}

void page_stream_add(PageStream *ps, PageId id)
{
    if (buf_resident(ps->store, id) || ps->room == 0 || !page_eq(id, page_id(SPACE_MAIN, page_number(id)))) {
        return;
    }
    const FrozenExtent extent = frozen_get(ps->store, extent_of(id));
    if ((extent.frozen & page_bit(id)) == 0) {
        add_missing(ps, id);
        return;
    }
    ps->n_frozen++;
    if (!buf_resident(ps->store, extent.group)) {
        add_missing(ps, extent.group);
    }
}

Ctx *quiet_ctx(QuietCtx *q, const Ctx *cx)
{
    err_clear(&q->err);
    ctx_init(&q->cx, &q->err, cx->budget, NULL);
    q->cx.owner = cx->owner;
    q->cx.wait_begin = cx->wait_begin;
    q->cx.wait_end = cx->wait_end;
    return &q->cx;
}

/* A session goes by its own reads. Background work has no count of its own. Relaxed: a hint. */
static uint64_t count_reads(const Ctx *cx, Store *s)
{
    return cx->tally != NULL ? count_read(&cx->tally->counts[COUNT_PAGES_READ])
                             : atomic_load_explicit(&s->pool.misses, memory_order_relaxed);
}

uint32_t read_window_next(const Ctx *cx, Store *s, ReadWindow *w, uint64_t at, uint64_t n)
{
    if (at < w->end || at + 1 >= n) {
        return 0;
    }
    const uint64_t before = w->reads;
    w->reads = 1 + count_reads(cx, s);
    if (LIKELY(before == w->reads) || before == 0) {
        return 0;
    }
    const uint32_t limit = page_stream_limit(s), most = MIN(limit, READ_WINDOW_MAX);
    const uint32_t wanted = w->size == 0 ? WINDOW_FIRST : w->size * WINDOW_GROWTH;
    w->size = MIN(wanted, most);
    w->end = n - at < w->size ? n : at + w->size;
    return (uint32_t)(w->end - at);
}
