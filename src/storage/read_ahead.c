/*
 * storage/read_ahead.c: pages that a scan is about to need, read in one go.
 *
 * Key idea: an object's pages are neighbours in the file, 64 at a time. A scan that reads them one by one waits for the disk and for its turn
 * on the processor at every page; read into as many frames by one call, they cost hardly more than one. The first steps are
 * small: somebody may want one row only.
 *
 * A1  While frames are latched here nothing is waited for but the read itself: a frame that is not to be had at once ends the run.
 * A2  A page that does not pass buf_verify is let go again; whoever wants it reads it and reports what is wrong.
 */
#include "storage/frozen/frozen_int.h"

enum {
    AHEAD_MAX = 32,  /* pages by one call */
    POOL_SHARE = 64, /* and at most this part of the pool */
    FIRST_STEP = 2,  /* pages of the first call */
};
STATIC_ASSERT((int)AHEAD_MAX <= (int)FILE_PIECES_MAX, "a run is one call");

/* Neighbouring pages, their frames exclusively latched and in the page table. */
typedef struct Run {
    PageId first;
    unsigned n;
    BufFrame *frames[AHEAD_MAX];
} Run;

/* Adds the page to the run unless it is resident or there is no frame for it. */
static bool run_add(Store *s, Run *r, PageId id)
{
    BufFrame *f = pool_try_take(&s->pool);
    if (f == NULL) {
        return false;
    }
    if (!pool_claim(f, id)) {
        pool_give_back(f);
        return false;
    }
    if (r->n == 0) {
        r->first = id;
    }
    r->frames[r->n++] = f;
    return true;
}

static void run_read(Ctx *caller, Store *s, Run *r)
{
    void *pages[AHEAD_MAX];
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, s->budget, NULL);
    for (unsigned i = 0; i < r->n; i++) {
        pages[i] = r->frames[i]->page;
    }
    ctx_note_wait(caller, WAIT_PAGE_READ);
    Status st = file_read_pieces(s->data, pages, r->n, PAGE_BYTES, page_number(r->first) * PAGE_BYTES, &err);
    ctx_note_wait(caller, WAIT_NONE);
    for (unsigned i = 0; i < r->n; i++) {
        BufFrame *f = r->frames[i];
        if (st == ST_OK && buf_verify(&cx, s, f, buf_page_id(f), OBJ_NONE) == ST_OK) {
            pool_filled(f, BUF_AHEAD);
            frame_unlatch(f);
        } else {
            pool_unclaim(f);
        }
    }
    atomic_fetch_add_explicit(&s->pool.misses, r->n, memory_order_relaxed);
    ctx_count(caller, COUNT_PAGES_READ, r->n);
    r->n = 0;
}

void buf_read_together(Ctx *cx, Store *s, const uint64_t *ids, unsigned n)
{
    const uint32_t share = pool_frames(&s->pool) / POOL_SHARE;
    const uint32_t most = share < AHEAD_MAX ? share : AHEAD_MAX;
    Run r;
    r.n = 0;
    for (unsigned i = 0; n > 1 && most > 1 && i < n; i++) {
        const PageId id = {ids[i]};
        if (r.n > 0 && (r.n == most || id.v != r.first.v + r.n)) {
            run_read(cx, s, &r);
        }
        if (!buf_resident(s, id) && !run_add(s, &r, id)) {
            break;
        }
    }
    if (r.n > 0) {
        run_read(cx, s, &r);
    }
}

void object_read_ahead(Ctx *cx, StoreObject *o, ReadAhead *ra, uint32_t ordinal)
{
    Store *s = o->store;
    Run r = {.n = 0};
    const uint32_t share = pool_frames(&s->pool) / POOL_SHARE;
    uint32_t most = share < AHEAD_MAX ? share : AHEAD_MAX;
    if (ordinal < ra->end || most < FIRST_STEP || page_space(object_header(o)) != SPACE_MAIN) {
        return;
    }
    ra->pages = ra->pages == 0 ? FIRST_STEP : ra->pages * 2 < most ? ra->pages * 2 : most;
    ra->end = ordinal + ra->pages;
    for (uint32_t i = ordinal; i < ra->end; i++) {
        PageId id;
        if (!object_page_at(o, i, &id) || (!buf_resident(s, id) && page_is_frozen(s, id))) {
            continue;
        }
        if (r.n > 0 && id.v != r.first.v + r.n) {
            run_read(cx, s, &r);
        }
        if (!buf_resident(s, id) && !run_add(s, &r, id)) {
            break;
        }
    }
    if (r.n > 0) {
        run_read(cx, s, &r);
    }
}
