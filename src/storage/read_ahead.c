/*
 * storage/read_ahead.c: pages that a scan is about to need.
 *
 * Key idea: an object's pages are neighbours in the file, 64 at a time, and one call reads such a run. The scan keeps several
 * runs under way ahead of itself. The first steps are small: somebody may want one row only.
 */
#include "storage/frozen/frozen_int.h"
#include "storage/object/rowless.h"

enum {
    STEP_FIRST = 2,
    STEP_MAX = 32,
    STEPS_AHEAD = 8,
    POOL_SHARE = 64, /* a step is at most this part of the pool */
};

typedef bool PageAt(StoreObject *o, uint32_t ordinal, PageId *out_id);

static void read_step(Ctx *cx, StoreObject *o, PageAt *page_at, ReadAhead *ra, bool is_needed_now)
{
    Store *s = o->store;
    PageStream stream;
    page_stream_init(&stream, cx, s, page_stream_scan_use(s, object_page_count(o), ra->n_read));
    for (uint32_t i = 0; i < ra->pages; i++) {
        PageId id;
        if (page_at(o, ra->end + i, &id)) {
            page_stream_add(&stream, id);
        }
    }
    ra->end += ra->pages;
    ra->n_read += stream.n;
    if (is_needed_now) {
        page_stream_finish(&stream);
    } else {
        page_stream_start(&stream);
    }
}

static void read_ahead(Ctx *cx, StoreObject *o, PageAt *page_at, ReadAhead *ra, uint32_t ordinal)
{
    if (ordinal + ra->lead < ra->end) {
        return;
    }
    const uint32_t share = pool_frames(&o->store->pool) / POOL_SHARE, step_max = share < STEP_MAX ? share : STEP_MAX;
    if (step_max < STEP_FIRST) {
        return;
    }
    const bool is_needed_now = ra->end <= ordinal;
    ra->pages = ra->pages == 0 ? STEP_FIRST : ra->pages * 2 < step_max ? ra->pages * 2 : step_max;
    ra->end = is_needed_now ? ordinal : ra->end;
    read_step(cx, o, page_at, ra, is_needed_now);
    /* The lead is half of what came from disk so far, so little is read in vain. */
    const uint32_t limit = page_stream_limit(o->store) / 2;
    const uint32_t lead_max = limit < STEPS_AHEAD * step_max ? limit : STEPS_AHEAD * step_max;
    ra->lead = ra->n_read < step_max ? 0 : ra->n_read / 2 < lead_max ? ra->n_read / 2 : lead_max;
}

void object_read_ahead(Ctx *cx, StoreObject *o, ReadAhead *ra, uint32_t ordinal)
{
    read_ahead(cx, o, object_page_at, ra, ordinal);
}

void object_read_rows_ahead(Ctx *cx, StoreObject *o, ReadAhead *ra, uint32_t ordinal)
{
    read_ahead(cx, o, object_row_page_at, ra, ordinal);
}
