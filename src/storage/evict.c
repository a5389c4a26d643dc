/*
 * storage/evict.c: eviction policies: which page gives up its frame when none is free.
 *
 * Key idea: a hit is the same for all policies. It copies the pool's current stamp to the frame unless the frame has it already
 * (frame_touch), and the policies differ only in what they do with stamps at a miss. The clock never changes the pool's stamp and ages those
 * of the frames it passes. Sampled LRU advances the pool's stamp, so that a frame's stamp is the time of its last use. Random ignores them.
 *
 * Under every policy a large scan takes the frames of pages that scans have passed, so it leaves the other pages alone.
 *
 * V1  Stamps are advice: no value of them makes a dirty or latched page go. So they are read and written relaxed, and without a latch.
 * V2  A policy gives up only after it has looked at every frame: its caller then waits for the page writer, which has nothing to do
 *     while many pages are clean.
 */
#include "base/rng.h"
#include "storage/storage_int.h"

enum {
    LRU_SAMPLE = 8,      /* The oldest of 8 belongs to the younger half of the pool once in 256 times. */
    TICKS_PER_POOL = 64, /* LRU's time advances so often while as many pages come in as the pool holds. */
    DRAWS_MAX = 64,      /* Enough for a sample: admission keeps about an eighth of the pool clean. */
    SAMPLES_MAX = 4,
};

static bool evictable(const BufFrame *f)
{
    return atomic_load_explicit(&f->page_id, memory_order_acquire) != FRAME_NO_PAGE &&
           atomic_load_explicit(&f->rec_lsn, memory_order_acquire) == 0 &&
           atomic_load_explicit(&f->writing, memory_order_acquire) == 0;
}

bool evict_try_seize(BufFrame *f)
{
    if (!frame_try_exclusive(f)) {
        return false;
    }
    if (!evictable(f)) {
        frame_unlatch(f);
        return false;
    }
    return true;
}

/* What the hand leaves of a stamp. A page that was read ahead and awaits its use outlasts one round more than a new one. */
static uint32_t aged(uint32_t stamp)
{
    if ((stamp & STAMP_USED) != 0) {
        return stamp & (STAMP_AHEAD | STAMP_ONCE | STAMP_LIVES);
    }
    return (stamp & STAMP_LIVES) != 0 ? stamp - STAMP_LIFE : STAMP_NONE;
}

/*
 * The generalized clock (Smith 1978). A page gets its lives when it is used again in a later round, so the several uses by one
 * statement count as one. Dirty pages age too: that tells the page writer which of them are worth cleaning.
 */
static BufFrame *clock_victim(BufPool *p)
{
    enum { ROUNDS = 2 + STAMP_LIVES / STAMP_LIFE };
    const uint32_t n_frames = pool_frames(p);
    uint32_t in_vain = 0; /* steps since the last evictable page: further rounds would only cost all pages their lives */
    for (uint64_t n = 0; n < (uint64_t)ROUNDS * n_frames && in_vain < n_frames; n++) {
        BufFrame *f = &p->frames[atomic_fetch_add_explicit(&p->hand, 1, memory_order_relaxed) % n_frames];
        const uint32_t stamp = atomic_load_explicit(&f->stamp, memory_order_relaxed);
        in_vain = evictable(f) ? 0 : in_vain + 1;
        if (stamp != STAMP_NONE) {
            atomic_store_explicit(&f->stamp, aged(stamp), memory_order_relaxed);
        } else if (in_vain == 0 && evict_try_seize(f)) {
            return f;
        }
    }
    return NULL;
}

/* The time since the frame's last use. Signed, because time wraps around and a hit may have seen a later time than we do. */
static int32_t age_of(const BufPool *p, const BufFrame *f)
{
    uint32_t stamp = atomic_load_explicit(&f->stamp, memory_order_relaxed);
    return stamp == STAMP_NONE ? INT32_MAX : (int32_t)(atomic_load_explicit(&p->stamp, memory_order_relaxed) - stamp);
}

static uint32_t draw_index(const BufPool *p, uint64_t *io_random)
{
    *io_random = mix64(*io_random);
    return (uint32_t)((*io_random >> 32) * pool_frames(p) >> 32);
}

/* The oldest of up to `size` evictable frames drawn at random; NULL when none was met. */
static BufFrame *oldest_of_sample(BufPool *p, unsigned size, uint64_t *io_random)
{
    BufFrame *oldest = NULL;
    for (unsigned draws = 0; draws < DRAWS_MAX && size > 0; draws++) {
        BufFrame *f = &p->frames[draw_index(p, io_random)];
        if (evictable(f)) {
            oldest = oldest == NULL || age_of(p, f) > age_of(p, oldest) ? f : oldest;
            size--;
        }
    }
    return oldest;
}

/* Psounis and Prabhakar 2001, without their memory of earlier samples. A sample of one is random replacement. */
static BufFrame *sampled_victim(BufPool *p, unsigned size)
{
    /* Seeded by a count, so that a run under the deterministic scheduler can be replayed. */
    uint64_t random = atomic_fetch_add_explicit(&p->hand, 1, memory_order_relaxed);
    for (unsigned i = 0; i < SAMPLES_MAX; i++) {
        BufFrame *f = oldest_of_sample(p, size, &random);
        if (f != NULL && evict_try_seize(f)) {
            return f;
        }
    }
    uint32_t first = draw_index(p, &random);
    const uint32_t n_frames = pool_frames(p);
    for (uint32_t i = 0; i < n_frames; i++) { /* V2 */
        BufFrame *f = &p->frames[(first + i) % n_frames];
        if (evictable(f) && evict_try_seize(f)) {
            return f;
        }
    }
    return NULL;
}

BufFrame *evict_victim(BufPool *p)
{
    switch (p->store->config.eviction) {
    case EVICT_CLOCK: return clock_victim(p);
    case EVICT_SAMPLED_LRU: return sampled_victim(p, LRU_SAMPLE);
    case EVICT_RANDOM: return sampled_victim(p, 1);
    }
    UNREACHABLE();
}

/* A page that was read ahead has been used once now, and by that alone does not outlive others. */
uint32_t evict_stamp_of_use(const BufPool *p, uint32_t was, uint32_t now)
{
    const bool is_clock = p->store->config.eviction == EVICT_CLOCK;
    if ((was & STAMP_AHEAD) != 0) {
        return is_clock && (was & STAMP_ONCE) == 0 ? now : STAMP_NONE;
    }
    return is_clock ? now | STAMP_LIVES : now;
}

void evict_note_arrival(BufFrame *f, BufUse use)
{
    BufPool *p = f->pool;
    uint32_t now = atomic_load_explicit(&p->stamp, memory_order_relaxed);
    const uint32_t flags = use == BUF_ONCE ? STAMP_AHEAD | STAMP_ONCE : use == BUF_AHEAD ? STAMP_AHEAD : 0;
    atomic_store_explicit(&f->stamp, now | flags, memory_order_relaxed);
    /* Time is counted in arrivals: while the working set fits, it stands still and hits write nothing. */
    if (p->store->config.eviction == EVICT_SAMPLED_LRU &&
        atomic_fetch_add_explicit(&p->arrivals, 1, memory_order_relaxed) % (pool_frames(p) / TICKS_PER_POOL) == 0) {
        atomic_fetch_add_explicit(&p->stamp, STAMP_TICK, memory_order_relaxed);
    }
}

/* ---- large scans ---- */

static PageId pop_scanned_locked(Scanned *q)
{
    const PageId id = q->pages[q->first];
    q->first = (q->first + 1) % SCANNED_MAX;
    q->n--;
    return id;
}

void evict_note_scanned(BufFrame *f)
{
    Scanned *q = &f->pool->scanned;
    const uint32_t most = 2 * page_stream_limit(f->pool->store); /* older ones have found free frames, and stay */
    ASSERT(most > 0 && most <= SCANNED_MAX);
    spin_lock(&q->lock);
    while (q->n >= most) {
        (void)pop_scanned_locked(q);
    }
    q->pages[(q->first + q->n++) % SCANNED_MAX] = buf_page_id(f);
    spin_unlock(&q->lock);
}

/* The newest stay: the statement may yet change their rows, and another scan may follow closely. */
PageId evict_next_scanned(BufPool *p)
{
    Scanned *q = &p->scanned;
    const uint32_t kept = page_stream_limit(p->store);
    spin_lock(&q->lock);
    const PageId id = q->n > kept ? pop_scanned_locked(q) : PAGE_NONE;
    spin_unlock(&q->lock);
    return id;
}
