/*
 * storage/pool/inspect.c: see inspect.h.
 */
#include "storage/pool/inspect.h"

#include "base/minmax.h"
#include "base/try.h"
#include "storage/page.h"
#include "storage/storage_int.h"

enum { LATCH_TRIES = 100 };

static BufFrame *frame_at(Store *s, uint32_t frame)
{
    ASSERT(frame < pool_frames_made(&s->pool));
    return &s->pool.frames[frame];
}

uint32_t store_frame_count(Store *s)
{
    return pool_frames(&s->pool);
}

/* A change holds the exclusive latch for an instant, and a read until the disk has answered. */
static bool latch_soon(BufFrame *f)
{
    for (unsigned i = 0; i < LATCH_TRIES && !atomic_load(&f->reading); i++) {
        if (frame_try_shared(f)) {
            return true;
        }
        os_yield();
    }
    return false;
}

/* Scales the lives of the clock, or the age under LRU. The other policy rates all pages that were used alike. */
static uint32_t usage_of(Store *s, uint32_t stamp)
{
    enum { TICKS_PER_STEP = 16 }; /* of LRU's time, in which a quarter of the pool is replaced */
    const uint32_t steps = FRAME_USAGE_MAX - 1;
    if (stamp == STAMP_NONE || (stamp & STAMP_AHEAD) != 0) {
        return 0;
    }
    if (s->config.eviction == EVICT_SAMPLED_LRU) {
        const uint32_t age = (atomic_load(&s->pool.stamp) - stamp) / STAMP_TICK / TICKS_PER_STEP;
        return FRAME_USAGE_MAX - MIN(age, steps);
    }
    return 1 + steps * (stamp & STAMP_LIVES) / STAMP_LIVES;
}

FrameFacts store_frame_facts(Store *s, uint32_t frame)
{
    BufFrame *f = frame_at(s, frame);
    if (atomic_load(&f->page_id) == FRAME_NO_PAGE) {
        return (FrameFacts){.ordinal = ORDINAL_NONE};
    }
    const uint64_t latch = atomic_load(&f->latch);
    FrameFacts facts = {.is_used = true,
                        .is_dirty = atomic_load(&f->rec_lsn) != 0,
                        .usage = usage_of(s, atomic_load(&f->stamp)),
                        .holders = (latch & LATCH_EXCL) != 0 ? 1 : (uint32_t)(latch & LATCH_SHARED_MASK),
                        .ordinal = ORDINAL_NONE};
    if (latch_soon(f)) {
        if (atomic_load(&f->page_id) != FRAME_NO_PAGE && !f->bare) {
            const PageHeader *header = page_header_const(f->page);
            facts.object.v = header->object;
            facts.ordinal = header->ordinal;
        }
        frame_unlatch(f);
    }
    return facts;
}

const void *store_frame_memory(Store *s, uint32_t frame)
{
    return s->pool.pages + (size_t)frame * PAGE_BYTES;
}

/* Gives up once a batch finds nothing to write, because the page is latched. */
static Status write_page(Ctx *cx, Store *s, BufFrame *f, bool *out_is_written)
{
    const uint64_t since = atomic_load(&f->rec_lsn);
    for (uint32_t written = 1; since != 0 && written > 0 && atomic_load(&f->rec_lsn) == since;) {
        TRY(ctx_poll(cx));
        TRY(writer_batch(cx, s, (Lsn){since + 1}, &written));
    }
    *out_is_written = since != 0 && atomic_load(&f->rec_lsn) != since;
    if (atomic_load(&f->writing) != 0) { /* waits for the batch of another thread */
        writer_lock(s);
        writer_end_batch(s);
    }
    return ST_OK;
}

Status store_evict_frame(Ctx *cx, Store *s, uint32_t frame, Eviction *out_eviction)
{
    BufFrame *f = frame_at(s, frame);
    Eviction e = {0};
    TRY(write_page(cx, s, f, &e.is_flushed));
    e.is_evicted = evict_try_seize(f);
    if (e.is_evicted) {
        pool_empty_frame(f);
        pool_give_back(f);
    }
    *out_eviction = e;
    return ST_OK;
}
