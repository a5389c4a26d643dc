/*
 * storage/pool/pool_size.c: the memory of the buffer pool: opening, growing, shrinking and closing it.
 *
 * Key idea: addresses are reserved for the largest size, so nothing ever moves or is unmapped (B6). Growing commits more
 * of them. Shrinking cuts frames off the end, a step at a time:
 *
 *   1. Take the admission permits of those frames, and wait for the operations that hold them.
 *   2. Lower n_frames. From now on a frame beyond it that becomes empty is retired instead of being used again.
 *   3. Empty the frames. A clean page is dropped. A dirty one moves to a frame that stays, because a page that changes
 *      all the time would never be clean.
 *   4. When all are retired, give their memory back. An optimistic reader then reads zeros and fails its validation.
 *
 * Nothing is logged, and no page is written but by the writer's batches, so recovery knows nothing of it.
 *
 * Z1  Outside of a step no frame is retired, and no frame beyond n_frames holds a page (asserts in cut_off, shrink_step).
 * Z2  A page moves only under writer.mutex, so a checkpoint finds its first-dirty LSN in one of the two frames (D2).
 * Z3  Descriptors keep their content when the pool shrinks: the version of a latch never repeats (L2).
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/storage_int.h"

enum {
    FRAMES_MIN = 64,
    FRAMES_MAX = INT32_MAX / 2,
    /* A frame has up to four buckets. Its bit in the dirty set is counted as a byte. */
    FRAME_CHARGE = PAGE_BYTES + sizeof(BufFrame) + 4 * sizeof(uint32_t) + 1,
    STEP_PART = 8, /* A step cuts off at most this part, so that the dirty pages never fill what is left. */
    PAUSE_US = 200,
};

/* A quarter of the frames is never admitted. */
static int32_t permits_for(uint32_t n_frames)
{
    return (int32_t)(n_frames - n_frames / 4);
}

static uint32_t buckets_for(uint32_t n_frames)
{
    uint32_t n = BUF_LOCKS;
    while (n < 2 * n_frames) {
        n *= 2;
    }
    return n;
}

static size_t dirty_bytes(uint32_t n_frames)
{
    return (n_frames + 63) / 64 * sizeof(uint64_t);
}

size_t store_pool_charge(size_t pool_bytes)
{
    return pool_bytes / PAGE_BYTES * FRAME_CHARGE;
}

size_t store_pool_capacity(const Store *s)
{
    return (size_t)s->pool.capacity * PAGE_BYTES;
}

/* ---- addresses ---- */

static void unreserve(BufPool *p)
{
    vmem_unreserve(p->pages, (size_t)p->capacity * PAGE_BYTES);
    vmem_unreserve(p->frames, p->capacity * sizeof(BufFrame));
    vmem_unreserve(p->buckets, buckets_for(p->capacity) * sizeof(uint32_t));
    vmem_unreserve(p->dirty, dirty_bytes(p->capacity));
    p->pages = NULL;
    p->frames = NULL;
    p->buckets = NULL;
    p->dirty = NULL;
}

static bool reserve(BufPool *p, uint32_t capacity)
{
    p->capacity = capacity;
    p->pages = vmem_reserve((size_t)capacity * PAGE_BYTES);
    p->frames = vmem_reserve(capacity * sizeof(BufFrame));
    p->buckets = vmem_reserve(buckets_for(capacity) * sizeof(uint32_t));
    p->dirty = vmem_reserve(dirty_bytes(capacity));
    if (p->pages == NULL || p->frames == NULL || p->buckets == NULL || p->dirty == NULL) {
        unreserve(p);
    }
    return p->pages != NULL;
}

/* As many as there are, down to what is needed now. */
static bool reserve_most(BufPool *p, uint32_t needed, size_t wanted)
{
    for (wanted = MIN(wanted, FRAMES_MAX); wanted > needed; wanted /= 2) {
        if (reserve(p, (uint32_t)wanted)) {
            return true;
        }
    }
    return reserve(p, needed);
}

/* ---- growing ---- */

static bool make_frames(BufPool *p, uint32_t n)
{
    const uint32_t made = pool_frames_made(p);
    if (n <= made) {
        return true;
    }
    if (!vmem_commit(p->pages, (size_t)n * PAGE_BYTES) || !vmem_commit(p->frames, n * sizeof(BufFrame)) ||
        !vmem_commit(p->buckets, buckets_for(n) * sizeof(uint32_t)) || !vmem_commit(p->dirty, dirty_bytes(n))) {
        return false;
    }
    for (uint32_t i = made; i < n; i++) {
        BufFrame *f = &p->frames[i];
        atomic_init(&f->page_id, FRAME_NO_PAGE);
        atomic_init(&f->next, FRAME_NIL);
        f->pool = p;
        f->page = p->pages + (size_t)i * PAGE_BYTES;
    }
    if (made == 0) {
        memset(p->buckets, 0xff, buckets_for(n) * sizeof(uint32_t)); /* FRAME_NIL */
        atomic_init(&p->bucket_mask, buckets_for(n) - 1);
        for (int i = 0; i < BUF_LOCKS; i++) {
            p->stripe_masks[i] = buckets_for(n) - 1;
        }
    }
    pool_grow_table(p, buckets_for(n));
    atomic_store_explicit(&p->n_made, n, memory_order_release); /* see pool_frames_made */
    return true;
}

static Status grow(Ctx *cx, Store *s, uint32_t to)
{
    BufPool *p = &s->pool;
    const uint32_t from = pool_frames(p);
    const size_t charge = (size_t)(to - from) * FRAME_CHARGE;
    if (mem_fault_fires(s->budget) || !budget_charge(s->budget, charge)) {
        return ctx_nomem(cx, charge);
    }
    if (!make_frames(p, to)) {
        budget_release(s->budget, charge);
        return ctx_nomem(cx, charge);
    }
    spin_lock(&p->free_lock);
    atomic_store_explicit(&p->n_frames, to, memory_order_release); /* see pool_frames */
    atomic_fetch_add_explicit(&p->n_free, to - from, memory_order_relaxed);
    spin_unlock(&p->free_lock);
    atomic_fetch_add_explicit(&p->permits, permits_for(to) - permits_for(from), memory_order_release); /* as op_end */
    return ST_OK;
}

Status pool_open(Ctx *cx, Store *s)
{
    BufPool *p = &s->pool;
    const uint32_t n_frames = (uint32_t)(s->config.pool_bytes / PAGE_BYTES);
    p->store = s;
    for (int i = 0; i < BUF_LOCKS; i++) {
        spin_init(&p->locks[i], RANK_BUF_TABLE);
    }
    for (size_t i = 0; i < ORPHAN_STRIPES; i++) {
        spin_init(&p->orphans[i].lock, RANK_VERSION_TABLE);
    }
    spin_init(&p->free_lock, RANK_BUF_FREE);
    spin_init(&p->scanned.lock, RANK_BUF_FREE);
    p->free_head = p->retired_head = FRAME_NIL;
    atomic_init(&p->stamp, STAMP_USED);
    if (!reserve_most(p, n_frames, s->config.pool_capacity_bytes / PAGE_BYTES)) {
        return ctx_nomem(cx, s->config.pool_bytes);
    }
    return grow(cx, s, n_frames);
}

void pool_close(Store *s)
{
    BufPool *p = &s->pool;
    budget_release(s->budget, (size_t)pool_frames(p) * FRAME_CHARGE);
    for (size_t i = 0; i < ORPHAN_STRIPES; i++) {
        mem_free(s->budget, p->orphans[i].buckets, p->orphans[i].n_buckets * sizeof(BufVersions *));
    }
    unreserve(p);
    memset(p, 0, sizeof *p);
}

/* ---- shrinking ---- */

static Status pause_or_give_up(Ctx *cx, Store *s)
{
    TRY(store_state(s, cx->err));
    TRY(ctx_poll(cx));
    os_sleep_us(PAUSE_US);
    return ST_OK;
}

/* Sorts a list of empty frames into the free and the retired ones, as the pool's size has it now. */
static void free_again_locked(BufPool *p, uint32_t list)
{
    while (list != FRAME_NIL) {
        BufFrame *f = &p->frames[list];
        list = atomic_load_explicit(&f->next, memory_order_relaxed); /* relaxed: free_lock orders it */
        pool_free_locked(f);
    }
}

/* Lowers the size to `to`. Returns the end of the frames that have been used, which are to be retired. */
static uint32_t cut_off(BufPool *p, uint32_t to)
{
    spin_lock(&p->free_lock);
    ASSERT(p->n_retired == 0 && p->retired_head == FRAME_NIL); /* Z1 */
    const uint32_t used_end = MAX(p->first_fresh, to);
    const uint32_t list = p->free_head;
    p->first_fresh = MIN(p->first_fresh, to);
    p->free_head = FRAME_NIL;
    atomic_store_explicit(&p->n_frames, to, memory_order_release);
    atomic_store_explicit(&p->n_free, to - p->first_fresh, memory_order_relaxed);
    free_again_locked(p, list);
    spin_unlock(&p->free_lock);
    return used_end;
}

/* Takes cut_off back. Some frame has been used beyond the lower size, so none below it is fresh. */
static void put_back(BufPool *p, uint32_t size, uint32_t used_end)
{
    spin_lock(&p->free_lock);
    const uint32_t list = p->retired_head;
    p->retired_head = FRAME_NIL;
    p->n_retired = 0;
    p->first_fresh = used_end;
    atomic_store_explicit(&p->n_frames, size, memory_order_release);
    atomic_fetch_add_explicit(&p->n_free, size - used_end, memory_order_relaxed);
    free_again_locked(p, list);
    spin_unlock(&p->free_lock);
}

/* Ends the step if so many frames are retired. */
static bool forget_retired(BufPool *p, uint32_t n)
{
    spin_lock(&p->free_lock);
    const bool all = p->n_retired == n;
    if (all) {
        p->retired_head = FRAME_NIL;
        p->n_retired = 0;
    }
    spin_unlock(&p->free_lock);
    return all;
}

/* Empties the frame, unless it is latched. False: its page is dirty, and there is no clean frame for it. */
static bool try_vacate_locked(BufFrame *f)
{
    if (!frame_try_exclusive(f)) { /* P4 */
        return true;
    }
    if (buf_page_id(f).v == FRAME_NO_PAGE) { /* whoever has emptied it retires it, or fills it for our next pass */
        frame_unlatch(f);
        return true;
    }
    if (atomic_load_explicit(&f->rec_lsn, memory_order_acquire) == 0) {
        pool_empty_frame(f);
    } else {
        BufFrame *other = pool_try_take(f->pool);
        if (other == NULL) {
            frame_unlatch(f);
            return false;
        }
        SYNC_POINT("pool.before_move");
        pool_move_page(f, other);
        frame_unlatch(other);
    }
    pool_give_back(f);
    return true;
}

static Status vacate_pass(Ctx *cx, Store *s, uint32_t from, uint32_t to)
{
    for (uint32_t i = from; i < to; i++) {
        BufFrame *f = &s->pool.frames[i];
        if (buf_page_id(f).v == FRAME_NO_PAGE) {
            continue;
        }
        writer_lock(s); /* Z2 */
        if (try_vacate_locked(f)) {
            mutex_unlock(&s->writer.mutex);
        } else {
            uint32_t written;
            TRY(writer_batch_and_unlock(cx, s, LSN_MAX, &written));
        }
    }
    return ST_OK;
}

static Status retire(Ctx *cx, Store *s, uint32_t from, uint32_t to)
{
    BufPool *p = &s->pool;
    const uint32_t used_end = cut_off(p, to);
    Status st = ST_OK;
    while (st == ST_OK) {
        st = vacate_pass(cx, s, to, used_end);
        if (st == ST_OK && forget_retired(p, used_end - to)) {
            return ST_OK;
        }
        st = st == ST_OK ? pause_or_give_up(cx, s) : st;
    }
    put_back(p, from, used_end);
    return st;
}

static Status shrink_step(Ctx *cx, Store *s, uint32_t to)
{
    BufPool *p = &s->pool;
    const uint32_t from = pool_frames(p);
    const int32_t permits = permits_for(from) - permits_for(to);
    Status st = ST_OK;
    /* Taken at once, even below zero, so that new operations cannot keep us waiting. Acquire: as in admission. */
    atomic_fetch_sub_explicit(&p->permits, permits, memory_order_acquire);
    while (st == ST_OK && pool_recall_permits(p) < 0) {
        st = pause_or_give_up(cx, s);
    }
    st = st == ST_OK ? retire(cx, s, from, to) : st;
    if (st != ST_OK) {
        atomic_fetch_add_explicit(&p->permits, permits, memory_order_release);
        return st;
    }
    ASSERT(dirty_next(p, to) == FRAME_NIL); /* Z1 */
    /* Frames retired earlier are included: one of the kernel's pages may hold frames on both sides of `from`. */
    vmem_discard(p->pages + (size_t)to * PAGE_BYTES, (size_t)(pool_frames_made(p) - to) * PAGE_BYTES);
    budget_release(s->budget, (size_t)(from - to) * FRAME_CHARGE);
    writer_kick(s); /* a larger part of the pool is dirty now */
    return ST_OK;
}

Status store_resize_pool(Ctx *cx, Store *s, size_t pool_bytes)
{
    BufPool *p = &s->pool;
    ASSERT(pool_bytes / PAGE_BYTES >= FRAMES_MIN && pool_bytes / PAGE_BYTES <= p->capacity);
    const uint32_t target = (uint32_t)(pool_bytes / PAGE_BYTES);
    if (target > pool_frames(p)) {
        return grow(cx, s, target);
    }
    for (uint32_t n = pool_frames(p); n > target; n = pool_frames(p)) {
        TRY(ctx_poll(cx));
        TRY(shrink_step(cx, s, MAX(n - n / STEP_PART, target)));
    }
    return ST_OK;
}
