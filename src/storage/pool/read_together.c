/*
 * storage/pool/read_together.c: see read_together.h.
 */
#include "storage/pool/read_together.h"

#include "base/observe/relation_tally.h"
#include "storage/object/page_owner.h"
#include "storage/storage_int.h"

enum { NEAR = 2 }; /* a page at most so far behind the last one continues it */

/* The longer the scan has followed the file, the further it is expected to. */
static void add_following(StoreObject *o, ReadTogether *state, PageStream *ps)
{
    const PageId first = ps->pages[0], last = ps->pages[ps->n - 1];
    const bool continues = first.v - state->last.v - 1 < NEAR && last.v - first.v < (uint64_t)NEAR * ps->n;
    state->stride = !continues ? 0 : state->stride < TOGETHER_MAX ? 2 * state->stride + 2 : state->stride;
    state->last = last;
    for (uint32_t i = 0; i < state->stride && ps->room > 0 && object_has_page(o, (PageId){state->last.v + 1}); i++) {
        page_stream_add(ps, (PageId){++state->last.v});
    }
}

void object_read_together(Ctx *cx, StoreObject *o, ReadTogether *io_state, const PageId *ids, unsigned n)
{
    Store *s = o->store;
    const uint64_t calm_at = 1 + atomic_load_explicit(&s->pool.misses, memory_order_relaxed); /* relaxed: a hint */
    PageStream stream;
    io_state->met_frozen = false;
    if (io_state->calm_at == calm_at) {
        return; /* while nobody reads from disk, a scan is spared the look-ups */
    }
    page_stream_init(&stream, cx, s, BUF_AHEAD);
    for (unsigned i = 0; i < n; i++) {
        if (i == 0 || !page_eq(ids[i - 1], ids[i])) {
            page_stream_add(&stream, ids[i]);
        }
    }
    const uint64_t before = io_state->own_reads;
    io_state->own_reads = 1 + page_mark(cx).read;
    io_state->met_frozen = stream.n_frozen > 0 && (stream.n > 0 || (before != 0 && before != io_state->own_reads));
    if (stream.n == 0) {
        io_state->calm_at = io_state->stride == 0 ? calm_at : 0;
        return;
    }
    add_following(o, io_state, &stream);
    page_stream_finish(&stream);
}
