/*
 * storage/buf.c: the buffer pool: page id -> frame, reading, replacing the page that evict.c chooses.
 *
 * Key idea: the latch is the pin. A page is used only while its frame is latched, and a frame changes its page only
 * under the exclusive latch, so "latched and page_id is still mine" is all a reader has to check. Finding a frame takes
 * no lock: bucket chains are followed without one (frames are never unmapped; a chain that changes underneath at worst
 * hides a frame, and a miss is confirmed under the bucket's lock).
 *
 * B1  A frame is in the bucket of its page_id exactly when page_id is not FRAME_NO_PAGE; both change together under
 *     the bucket's lock and the frame's exclusive latch.
 * B2  A frame on the free list is exclusively latched by nobody, holds no page, is clean and has no versions.
 * B3  rec_lsn != 0 whenever the frame's content differs from what was last handed to the file.
 * B4  versions of a page are either on its resident frame or in the orphan table, never in both.
 * B5  A bare frame (page_id and versions, but not the page's bytes) is so only while it is exclusively latched: nobody else sees it.
 * B6  A frame's descriptor and page stay mapped until the pool closes, whatever its size becomes (pool_size.c).
 */
#include "base/cache.h"
#include "base/memory_fence.h"
#include "storage/follow/follow_int.h"
#include "base/rng.h"
#include "storage/frozen/frozen_int.h"
#include "storage/pool/page_hash.h"
#include "storage/pool/page_latch.h"
#include "storage/prefetch.h"
#include "storage/seal/encryption_int.h"

enum { CHAIN_LIMIT = 64, CLEAN_WAIT_US = 10000 };

/* ---- table ---- */

/* Acquire: the buckets of a larger table are filled before its mask is published. */
static uint32_t likely_bucket(const BufPool *p, uint64_t id)
{
    return page_hash(id) & atomic_load_explicit(&p->bucket_mask, memory_order_acquire);
}

static SpinLock *bucket_lock(BufPool *p, uint32_t bucket)
{
    return &p->locks[bucket % BUF_LOCKS];
}

/* Locks the page's bucket and returns it. */
static uint32_t lock_bucket(BufPool *p, uint64_t id)
{
    const uint32_t hash = page_hash(id);
    spin_lock(bucket_lock(p, hash));
    return hash & p->stripe_masks[hash % BUF_LOCKS];
}

/* Without the lock a NULL is only a hint (bounded walk over a chain that may change); with it, it is the truth. */
static BufFrame *table_find(BufPool *p, uint32_t bucket, uint64_t id, bool locked)
{
    uint32_t i = atomic_load_explicit(&p->buckets[bucket], memory_order_acquire);
    for (int steps = 0; i != FRAME_NIL && (locked || steps < CHAIN_LIMIT); steps++) {
        BufFrame *f = &p->frames[i];
        if (atomic_load_explicit(&f->page_id, memory_order_acquire) == id) {
            return f;
        }
        i = atomic_load_explicit(&f->next, memory_order_acquire);
    }
    return NULL;
}

static BufFrame *table_find_surely(BufPool *p, uint64_t id)
{
    const uint32_t bucket = lock_bucket(p, id);
    BufFrame *f = table_find(p, bucket, id, true);
    spin_unlock(bucket_lock(p, bucket));
    return f;
}

static void table_insert_locked(BufPool *p, uint32_t bucket, BufFrame *f, uint64_t id)
{
    atomic_store_explicit(&f->next, atomic_load_explicit(&p->buckets[bucket], memory_order_relaxed),
                          memory_order_release);
    atomic_store_explicit(&f->page_id, id, memory_order_release);
    /* Release: a reader that finds the frame through the bucket sees its page id and next. */
    atomic_store_explicit(&p->buckets[bucket], frame_index(f), memory_order_release);
}

static void table_remove_locked(BufPool *p, uint32_t bucket, BufFrame *f)
{
    uint32_t self = frame_index(f);
    _Atomic uint32_t *link = &p->buckets[bucket];
    while (atomic_load_explicit(link, memory_order_relaxed) != self) {
        uint32_t i = atomic_load_explicit(link, memory_order_relaxed);
        ASSERT(i != FRAME_NIL);
        link = &p->frames[i].next;
    }
    atomic_store_explicit(link, atomic_load_explicit(&f->next, memory_order_relaxed), memory_order_release);
    atomic_store_explicit(&f->page_id, FRAME_NO_PAGE, memory_order_release);
}

static void table_remove(BufPool *p, BufFrame *f)
{
    const uint32_t bucket = lock_bucket(p, buf_page_id(f).v);
    table_remove_locked(p, bucket, f);
    spin_unlock(bucket_lock(p, bucket));
    frame_dismiss_waiters(f);
}

static void rehash_stripe(BufPool *p, uint32_t stripe, uint32_t mask)
{
    spin_lock(&p->locks[stripe]);
    for (uint32_t bucket = stripe; bucket <= p->stripe_masks[stripe]; bucket += BUF_LOCKS) {
        /* Relaxed: the stripe's lock orders the writers of its chains. */
        uint32_t i = atomic_exchange_explicit(&p->buckets[bucket], FRAME_NIL, memory_order_relaxed);
        while (i != FRAME_NIL) {
            BufFrame *f = &p->frames[i];
            const uint64_t id = buf_page_id(f).v;
            i = atomic_load_explicit(&f->next, memory_order_relaxed);
            table_insert_locked(p, page_hash(id) & mask, f, id);
        }
    }
    p->stripe_masks[stripe] = mask;
    spin_unlock(&p->locks[stripe]);
}

void pool_grow_table(BufPool *p, uint32_t n_buckets)
{
    const uint32_t had = atomic_load_explicit(&p->bucket_mask, memory_order_relaxed) + 1; /* only we change it */
    ASSERT(had >= BUF_LOCKS && n_buckets >= had && (n_buckets & (n_buckets - 1)) == 0);
    for (uint32_t i = had; i < n_buckets; i++) {
        atomic_init(&p->buckets[i], FRAME_NIL);
    }
    for (uint32_t stripe = 0; n_buckets > had && stripe < BUF_LOCKS; stripe++) {
        rehash_stripe(p, stripe, n_buckets - 1);
    }
    atomic_store_explicit(&p->bucket_mask, n_buckets - 1, memory_order_release); /* see likely_bucket */
}

/* ---- versions of pages that are not resident ---- */

static BufVersions **orphan_bucket(OrphanStripe *o, uint64_t id)
{
    return o->n_buckets > 0 ? &o->buckets[mix64(id) / ORPHAN_STRIPES & (o->n_buckets - 1)] : &o->first;
}

static void orphan_push(BufVersions **head, BufVersions *v)
{
    v->next = *head;
    *head = v;
}

/* Empties the buckets into one list. */
static BufVersions *orphans_unlink(OrphanStripe *o)
{
    BufVersions *list = o->first;
    o->first = NULL;
    for (uint32_t i = 0; i < o->n_buckets; i++) {
        for (BufVersions *v = o->buckets[i]; v != NULL; v = o->buckets[i]) {
            o->buckets[i] = v->next;
            orphan_push(&list, v);
        }
    }
    return list;
}

/* Without memory the chains only get longer. */
static void orphans_grow(Budget *budget, OrphanStripe *o, uint32_t from)
{
    uint32_t n = from > 0 ? 2 * from : 16;
    BufVersions **spare = mem_alloc0(budget, n * sizeof(BufVersions *));
    if (spare == NULL) {
        return;
    }
    spin_lock(&o->lock);
    if (o->n_buckets == from) {
        BufVersions *list = orphans_unlink(o), **old = o->buckets;
        o->buckets = spare;
        o->n_buckets = n;
        spare = old;
        n = from;
        for (BufVersions *v = list; v != NULL; v = list) {
            list = v->next;
            orphan_push(orphan_bucket(o, v->page.v), v);
        }
    }
    spin_unlock(&o->lock);
    mem_free(budget, spare, n * sizeof(BufVersions *));
}

static void orphan_put(BufPool *p, BufVersions *v)
{
    OrphanStripe *o = &p->orphans[mix64(v->page.v) % ORPHAN_STRIPES];
    spin_lock(&o->lock);
    orphan_push(orphan_bucket(o, v->page.v), v);
    const uint32_t n_buckets = o->n_buckets, count = ++o->count;
    spin_unlock(&o->lock);
    if (count > 2 * n_buckets + 8) {
        orphans_grow(p->store->budget, o, n_buckets);
    }
}

static BufVersions *orphan_take(BufPool *p, uint64_t id)
{
    OrphanStripe *o = &p->orphans[mix64(id) % ORPHAN_STRIPES];
    spin_lock(&o->lock);
    BufVersions **at = orphan_bucket(o, id);
    while (*at != NULL && (*at)->page.v != id) {
        at = &(*at)->next;
    }
    BufVersions *v = *at;
    if (v != NULL) {
        *at = v->next;
        v->next = NULL;
        o->count--;
    }
    spin_unlock(&o->lock);
    return v;
}

BufVersions *buf_versions(const BufFrame *f)
{
    return f->versions;
}

void buf_set_versions(BufFrame *f, BufVersions *v)
{
    ASSERT(buf_latch_mode(f) == LATCH_EXCLUSIVE);
    if (v != NULL) {
        v->page.v = atomic_load_explicit(&f->page_id, memory_order_relaxed);
        v->next = NULL;
    }
    f->versions = v;
}

void store_each_versions(Store *s, void (*fn)(void *arg, BufVersions *v), void *arg)
{
    BufPool *p = &s->pool;
    for (uint32_t i = 0; i < pool_frames(p); i++) {
        BufVersions *v = p->frames[i].versions;
        p->frames[i].versions = NULL;
        if (v != NULL) {
            fn(arg, v);
        }
    }
    for (uint32_t i = 0; i < ORPHAN_STRIPES; i++) {
        p->orphans[i].count = 0;
        for (BufVersions *v = orphans_unlink(&p->orphans[i]), *next = NULL; v != NULL; v = next) {
            next = v->next;
            fn(arg, v);
        }
    }
}

/* ---- free frames and eviction ---- */

void pool_free_locked(BufFrame *f)
{
    BufPool *p = f->pool;
    const bool retires = frame_index(f) >= pool_frames(p);
    uint32_t *head = retires ? &p->retired_head : &p->free_head;
    atomic_store_explicit(&f->next, *head, memory_order_release); /* a reader of its old chain may follow it */
    *head = frame_index(f);
    if (retires) {
        p->n_retired++;
    } else {
        atomic_fetch_add_explicit(&p->n_free, 1, memory_order_relaxed);
    }
}

static void free_push(BufPool *p, BufFrame *f)
{
    ASSERT(f->versions == NULL && atomic_load_explicit(&f->rec_lsn, memory_order_relaxed) == 0);
    spin_lock(&p->free_lock);
    pool_free_locked(f);
    spin_unlock(&p->free_lock);
}

static BufFrame *free_pop(BufPool *p)
{
    BufFrame *f = NULL;
    if (atomic_load_explicit(&p->n_free, memory_order_relaxed) == 0) {
        return NULL;
    }
    spin_lock(&p->free_lock);
    if (p->free_head != FRAME_NIL) {
        f = &p->frames[p->free_head];
        p->free_head = atomic_load_explicit(&f->next, memory_order_relaxed);
    } else if (p->first_fresh < pool_frames(p)) {
        f = &p->frames[p->first_fresh++];
    }
    if (f != NULL) {
        atomic_fetch_sub_explicit(&p->n_free, 1, memory_order_relaxed);
    }
    spin_unlock(&p->free_lock);
    return f;
}

/* Empties a frame held exclusively: out of the table, versions kept aside (first, so that whoever reads the page again
 * finds them). */
void pool_empty_frame(BufFrame *f)
{
    BufPool *p = f->pool;
    if (f->versions != NULL) {
        orphan_put(p, f->versions);
        f->versions = NULL;
    }
    table_remove(p, f);
}

void pool_move_page(BufFrame *from, BufFrame *to)
{
    BufPool *p = from->pool;
    const uint64_t id = buf_page_id(from).v;
    /* Relaxed: the latches and writer.mutex keep out everybody who relies on these fields. */
    ASSERT(atomic_load_explicit(&from->writing, memory_order_relaxed) == 0);
    memcpy(to->page, from->page, PAGE_BYTES);
    to->frozen = from->frozen;
    to->versions = from->versions;
    from->versions = NULL;
    atomic_store_explicit(&to->stamp, atomic_load_explicit(&from->stamp, memory_order_relaxed), memory_order_relaxed);
    buf_mark_dirty_at(to, (Lsn){atomic_exchange_explicit(&from->rec_lsn, 0, memory_order_relaxed)});
    dirty_remove(from);
    /* Under one hold of the lock: whoever missed the page in between would read an old one from the file. */
    const uint32_t bucket = lock_bucket(p, id);
    table_remove_locked(p, bucket, from);
    table_insert_locked(p, bucket, to, id);
    spin_unlock(bucket_lock(p, bucket));
}

/* Empties the frame of a victim, which may be NULL, and returns it. */
static BufFrame *evict(BufPool *p, BufFrame *f)
{
    if (f != NULL) {
        pool_empty_frame(f);
        atomic_fetch_add_explicit(&p->evictions, 1, memory_order_relaxed);
    }
    return f;
}

/*
 * Notes a use, whatever the policy. Writes only at the first one since the clock's hand passed or LRU's time advanced. Relaxed: V1.
 * Returns whether it is a hit: the first use of a page that was read ahead has been counted as a miss.
 */
static inline bool frame_touch(const BufPool *p, BufFrame *f)
{
    uint32_t now = atomic_load_explicit(&p->stamp, memory_order_relaxed);
    uint32_t was = atomic_load_explicit(&f->stamp, memory_order_relaxed);
    if (UNLIKELY((was & ~(uint32_t)STAMP_LIVES) != now)) {
        atomic_store_explicit(&f->stamp, evict_stamp_of_use(p, was, now), memory_order_relaxed);
        if ((was & STAMP_ONCE) != 0) {
            evict_note_scanned(f);
        }
        return (was & STAMP_AHEAD) == 0;
    }
    return true;
}

/* Nothing is clean: wait for the page writer, or do its work when there is none or it is the caller. */
static Status wait_for_clean(Ctx *cx, Store *s)
{
    atomic_fetch_add_explicit(&s->pool.waits_for_clean, 1, memory_order_relaxed);
    if (store_failed(s) || atomic_load_explicit(&s->read_only, memory_order_acquire)) {
        return store_failed_error(s, cx->err);
    }
    if (writer_is_caller(cx, s)) {
        uint32_t written;
        return writer_try_batch(cx, s, &written);
    }
    mutex_lock(&s->job_mutex);
    cond_signal(&s->writer_cond);
    (void)cond_wait_for(&s->clean_cond, &s->job_mutex, CLEAN_WAIT_US);
    mutex_unlock(&s->job_mutex);
    return ST_OK;
}

BufFrame *pool_try_take(BufPool *p)
{
    BufFrame *f = free_pop(p);
    if (f == NULL) {
        return evict(p, evict_victim(p));
    }
    /* A stale reader may hold the latch for an instant, to find that the page is gone. */
    frame_latch(f, LATCH_EXCLUSIVE);
    return f;
}

/* If the frame has just changed its page, that one goes instead, which V1 allows. */
BufFrame *pool_take_scanned(BufPool *p)
{
    PageId id;
    while (atomic_load_explicit(&p->n_free, memory_order_relaxed) == 0 && (id = evict_next_scanned(p)).v != 0) {
        BufFrame *f = table_find(p, likely_bucket(p, id.v), id.v, false);
        if (f != NULL && frame_index(f) < pool_frames(p) && evict_try_seize(f)) {
            return evict(p, f);
        }
    }
    return NULL;
}

/* An empty frame, exclusively latched. */
static Status take_frame(Ctx *cx, Store *s, BufFrame **out_frame)
{
    for (;;) {
        BufFrame *f = pool_try_take(&s->pool);
        if (f != NULL) {
            *out_frame = f;
            return ST_OK;
        }
        Status st = wait_for_clean(cx, s);
        if (st != ST_OK) {
            return st;
        }
    }
}

void pool_give_back(BufFrame *f)
{
    frame_unlatch(f);
    free_push(f->pool, f);
}

static bool claim(BufFrame *f, PageId id)
{
    BufPool *p = f->pool;
    const uint32_t bucket = lock_bucket(p, id.v);
    bool ours = table_find(p, bucket, id.v, true) == NULL;
    if (ours) {
        table_insert_locked(p, bucket, f, id.v);
    }
    spin_unlock(bucket_lock(p, bucket));
    f->frozen = ours && page_is_frozen(p->store, id); /* only now: it changes under the page's latch */
    return ours;
}

bool pool_claim(BufFrame *f, PageId id)
{
    const bool ours = claim(f, id);
    if (f->frozen) {
        table_remove(f->pool, f);
    }
    return ours && !f->frozen;
}

void pool_unclaim(BufFrame *f)
{
    table_remove(f->pool, f);
    pool_give_back(f);
}

void pool_filled(BufFrame *f, BufUse use)
{
    f->versions = orphan_take(f->pool, atomic_load_explicit(&f->page_id, memory_order_relaxed));
    evict_note_arrival(f, use);
}

/* ---- reading ---- */

bool pool_wait_begin(Ctx *cx, BufPool *p)
{
    enum { FRAMES_PER_WAITER = 16 };
    const bool yields = atomic_fetch_add(&p->n_waiting, 1) < pool_frames(p) / FRAMES_PER_WAITER;
    (yields ? ctx_wait_begin : ctx_note_wait)(cx, WAIT_PAGE_READ);
    return yields;
}

void pool_wait_end(Ctx *cx, BufPool *p, bool has_yielded)
{
    atomic_fetch_sub(&p->n_waiting, 1);
    if (has_yielded) {
        ctx_wait_end(cx);
    } else {
        ctx_note_wait(cx, WAIT_NONE);
    }
}

static Status read_page(Ctx *cx, Store *s, BufFrame *f, PageId id, ObjId object)
{
    SYNC_POINT("buf.read");
    if (page_space(id) != SPACE_MAIN) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "space %u does not exist", page_space(id));
    }
    atomic_fetch_add_explicit(&s->pool.reads, 1, memory_order_relaxed);
    frame_hand_to_read(f);
    const bool has_yielded = pool_wait_begin(cx, f->pool);
    Status st = file_read(s->data, f->page, PAGE_BYTES, page_number(id) * PAGE_BYTES, cx->err);
    pool_wait_end(cx, f->pool, has_yielded);
    frame_take_from_read(f);
    if (st == ST_END) {
        err_clear(cx->err);
        return page_damaged(cx, s, id, object, "it lies beyond the end of the file");
    }
    return st;
}

static Status load_verified(Ctx *cx, Store *s, BufFrame *f, PageId id, ObjId object)
{
    for (;;) { /* again only while a conversion rewrites this very extent (X2) */
        const uint64_t mark = rewrite_mark(s), erasures = atomic_load(&s->space.erasures);
        Status st = read_page(cx, s, f, id, object);
        const bool was_read = st == ST_OK;
        st = was_read ? buf_verify(cx, s, f, id, object) : st;
        if (LIKELY(st != ST_CORRUPTED) || !rewrite_overlapped(s, mark, id)) {
            const bool may_be_torn = erasures % 2 != 0 || erasures != atomic_load(&s->space.erasures);
            if (st == ST_CORRUPTED && was_read && !may_be_torn && !page_all_zero(f->page)) {
                atomic_fetch_add(&s->damaged_reads, 1);
            }
            return st;
        }
        err_clear(cx->err);
    }
}

/* Damage is no error here. A page that fails its authentication was not torn, though, so that is reported. */
static Status load_for_redo(Ctx *cx, Store *s, BufFrame *f, PageId id, bool *out_valid)
{
    Status st;
    uint64_t mark;
    bool whole;
    do {
        mark = rewrite_mark(s);
        st = read_page(cx, s, f, id, OBJ_NONE);
        if (st == ST_CORRUPTED) { /* Beyond the end of the file: as if never written. */
            memset(f->page, 0, PAGE_BYTES);
        }
        whole = st == ST_OK && page_valid(f->page, id);
        st = whole ? page_open(cx, s, f->page, id, (ObjId){page_header_const(f->page)->object}) : st;
        if (st != ST_OK && st != ST_CORRUPTED) {
            return st;
        }
        *out_valid = whole && st == ST_OK;
        if (whole && st == ST_CORRUPTED && !rewrite_overlapped(s, mark, id)) {
            log_error(s->log, LOG_WARNING, cx->err, "reading a page; it stays unreadable");
        }
        err_clear(cx->err);
    } while (!*out_valid && rewrite_overlapped(s, mark, id));
    return ST_OK;
}

typedef enum FixHow { FIX_READ, FIX_ZERO, FIX_REDO, FIX_VERSIONS } FixHow;

/* The page is not resident as far as we saw: makes it so. ST_RETRY when somebody else did. Frame exclusively latched. */
static Status fix_miss(Ctx *cx, Store *s, PageId id, ObjId object, FixHow how, BufFrame **out_frame, bool *out_valid)
{
    BufFrame *f;
    Status st = take_frame(cx, s, &f);
    if (st != ST_OK) {
        return st;
    }
    if (!claim(f, id)) {
        pool_give_back(f);
        return ST_RETRY;
    }
    f->bare = how == FIX_VERSIONS;
    if (how == FIX_ZERO) {
        memset(f->page, 0, PAGE_BYTES);
    } else if (f->frozen && how == FIX_READ) {
        st = group_rebuild(cx, s, f, id, object);
    } else if (how != FIX_VERSIONS) {
        atomic_fetch_add_explicit(&s->pool.misses, 1, memory_order_relaxed);
        ctx_count(cx, COUNT_PAGES_READ, 1);
        st = how == FIX_REDO ? load_for_redo(cx, s, f, id, out_valid) : load_verified(cx, s, f, id, object);
    }
    if (st != ST_OK) {
        pool_unclaim(f);
        return st;
    }
    pool_filled(f, BUF_USED);
    *out_frame = f;
    return ST_OK;
}

static Status check_owner(Ctx *cx, BufFrame *f, PageId id, ObjId object)
{
    if (object.v == 0 || page_header_const(f->page)->object == object.v) {
        return ST_OK;
    }
    const bool lost = page_header_const(f->page)->type == PAGE_LOST;
    return page_damaged(cx, f->pool->store, id, object, lost ? "it was set aside" : "it belongs to another object");
}

void buf_prefetch(const Store *s, const PageId *ids, unsigned n)
{
    enum { HEAD_BYTES = 256 }; /* where every look into a page begins */
    const BufPool *p = &s->pool;
    for (unsigned i = 0; i < n; i++) {
        __builtin_prefetch(&p->buckets[likely_bucket(p, ids[i].v)]);
    }
    for (unsigned i = 0; i < n; i++) {
        /* Mostly the first of its chain, and where its page lies follows from its number. */
        uint32_t f = atomic_load_explicit(&p->buckets[likely_bucket(p, ids[i].v)], memory_order_relaxed);
        if (f == FRAME_NIL) {
            continue;
        }
        __builtin_prefetch(&p->frames[f]);
        for (unsigned at = 0; at < HEAD_BYTES; at += CACHE_PREFETCH_BYTES) {
            __builtin_prefetch(p->pages + (size_t)f * PAGE_BYTES + at);
        }
    }
}

bool buf_is_reused(Store *s, PageId id)
{
    const BufFrame *f = table_find(&s->pool, likely_bucket(&s->pool, id.v), id.v, false);
    return f != NULL && (s->config.eviction != EVICT_CLOCK || frame_has_lives(f));
}

bool buf_resident(Store *s, PageId id)
{
    return table_find(&s->pool, likely_bucket(&s->pool, id.v), id.v, false) != NULL;
}

static __attribute__((noinline)) bool latch_after_read(Ctx *cx, BufFrame *f, PageId id, LatchMode mode)
{
    const bool has_yielded = pool_wait_begin(cx, f->pool);
    const bool is_latched = frame_latch_page(f, id, mode);
    pool_wait_end(cx, f->pool, has_yielded);
    return is_latched;
}

/* The resident frame latched in `mode`, or NULL: not resident (or, with `try_only`, latched: *out_busy). cx may be NULL. */
static BufFrame *fix_resident(Ctx *cx, BufPool *p, PageId id, LatchMode mode, bool try_only, bool *out_busy)
{
    for (;;) {
        BufFrame *f = table_find(p, likely_bucket(p, id.v), id.v, false);
        if (UNLIKELY(f == NULL) && (f = table_find_surely(p, id.v)) == NULL) {
            return NULL;
        }
        if (!try_only) {
            const bool is_read = UNLIKELY(atomic_load_explicit(&f->reading, memory_order_relaxed)) && cx != NULL;
            if (UNLIKELY(!(is_read ? latch_after_read(cx, f, id, mode) : frame_latch_page(f, id, mode)))) {
                continue;
            }
        } else if (!(mode == LATCH_SHARED ? frame_try_shared(f) : frame_try_exclusive(f))) {
            *out_busy = true;
            return NULL;
        }
        if (LIKELY(atomic_load_explicit(&f->page_id, memory_order_relaxed) == id.v)) {
            return f;
        }
        frame_unlatch(f); /* The page was evicted, or has moved to another frame. */
    }
}

static Status fix(Ctx *cx, Store *s, PageId id, ObjId object, LatchMode mode, bool try_only, BufFrame **out_frame)
{
    for (;;) {
        bool busy = false;
        BufFrame *f = fix_resident(cx, &s->pool, id, mode, try_only, &busy);
        if (busy) {
            return ST_WOULD_BLOCK;
        }
        if (f == NULL) {
            Status st = fix_miss(cx, s, id, object, FIX_READ, &f, NULL);
            if (st == ST_RETRY) {
                continue;
            }
            if (st != ST_OK) {
                return st;
            }
            if (mode == LATCH_SHARED) {
                buf_downgrade(f);
            }
        } else if (frame_touch(&s->pool, f)) {
            struct BufHits *hits = &s->pool.hits[os_thread_index() % BUF_HIT_STRIPES];
            atomic_fetch_add_explicit(&hits->n, 1, memory_order_relaxed);
            ctx_count(cx, COUNT_PAGES_HIT, 1);
        }
        Status st = check_owner(cx, f, id, object);
        if (st != ST_OK) {
            frame_unlatch(f);
            return st;
        }
        *out_frame = f;
        return ST_OK;
    }
}

Status buf_fix(Ctx *cx, Store *s, PageId id, ObjId object, LatchMode mode, BufFrame **out_frame)
{
    return fix(cx, s, id, object, mode, false, out_frame);
}

Status buf_try_fix(Ctx *cx, Store *s, PageId id, ObjId object, LatchMode mode, BufFrame **out_frame)
{
    return fix(cx, s, id, object, mode, true, out_frame);
}

Status buf_fix_new(Ctx *cx, Store *s, PageId id, BufFrame **out_frame)
{
    for (;;) {
        bool busy = false;
        BufFrame *f = fix_resident(cx, &s->pool, id, LATCH_EXCLUSIVE, false, &busy);
        if (f != NULL) {
            ASSERT(f->versions == NULL);
            memset(f->page, 0, PAGE_BYTES);
            (void)frame_touch(&s->pool, f);
            *out_frame = f;
            return ST_OK;
        }
        Status st = fix_miss(cx, s, id, OBJ_NONE, FIX_ZERO, out_frame, NULL);
        if (st != ST_RETRY) {
            return st;
        }
    }
}

Status buf_fix_versions(Ctx *cx, Store *s, PageId id, BufFrame **out_frame)
{
    Status st = ST_RETRY;
    while (st == ST_RETRY) {
        bool busy = false;
        *out_frame = fix_resident(cx, &s->pool, id, LATCH_EXCLUSIVE, false, &busy);
        st = *out_frame != NULL ? ST_OK : fix_miss(cx, s, id, OBJ_NONE, FIX_VERSIONS, out_frame, NULL);
    }
    return st;
}

void buf_unfix_versions(BufFrame *f)
{
    if (!f->bare) {
        frame_unlatch(f);
        return;
    }
    f->bare = false;
    pool_empty_frame(f);
    pool_give_back(f);
}

Status buf_fix_redo(Ctx *cx, Store *s, PageId id, BufFrame **out_frame, bool *out_valid)
{
    for (;;) {
        bool busy = false;
        BufFrame *f = fix_resident(cx, &s->pool, id, LATCH_EXCLUSIVE, false, &busy);
        if (f != NULL) {
            *out_valid = page_header_const(f->page)->type != PAGE_FREE;
            *out_frame = f;
            return ST_OK;
        }
        Status st = fix_miss(cx, s, id, OBJ_NONE, FIX_REDO, out_frame, out_valid);
        if (st != ST_RETRY) {
            return st;
        }
    }
}

Status buf_fix_replay(Ctx *cx, Store *s, PageId id, bool init, bool waits, BufFrame **out_frame)
{
    Status st = ST_RETRY;
    while (st == ST_RETRY) {
        bool busy = false;
        *out_frame = fix_resident(cx, &s->pool, id, LATCH_EXCLUSIVE, !waits, &busy);
        if (*out_frame != NULL) {
            (void)frame_touch(&s->pool, *out_frame);
            return ST_OK;
        }
        st = busy ? ST_WOULD_BLOCK : fix_miss(cx, s, id, OBJ_NONE, init ? FIX_VERSIONS : FIX_READ, out_frame, NULL);
    }
    return st;
}

void buf_drop(BufFrame *f)
{
    ASSERT(buf_latch_mode(f) == LATCH_EXCLUSIVE && f->versions == NULL);
    ASSERT(atomic_load_explicit(&f->rec_lsn, memory_order_relaxed) == 0);
    pool_unclaim(f);
}

void buf_discard(Store *s, PageId id)
{
    bool busy = false;
    BufFrame *f = fix_resident(NULL, &s->pool, id, LATCH_EXCLUSIVE, false, &busy);
    if (f == NULL) {
        return;
    }
    if (atomic_load_explicit(&f->writing, memory_order_acquire) != 0) {
        /* The writer has a copy in flight; it ends without needing our latch (P4). */
        mutex_lock(&s->job_mutex);
        while (atomic_load_explicit(&f->writing, memory_order_acquire) != 0) {
            (void)cond_wait_for(&s->clean_cond, &s->job_mutex, CLEAN_WAIT_US);
        }
        mutex_unlock(&s->job_mutex);
    }
    ASSERT(f->versions == NULL);
    if (atomic_exchange_explicit(&f->rec_lsn, 0, memory_order_acq_rel) != 0) {
        dirty_remove(f);
    }
    buf_drop(f);
}

void buf_unfix(BufFrame *f)
{
    frame_unlatch(f);
}

uint8_t *buf_page(BufFrame *f)
{
    return f->page;
}

PageId buf_page_id(const BufFrame *f)
{
    return (PageId){atomic_load_explicit(&f->page_id, memory_order_relaxed)};
}

Lsn buf_page_lsn(const BufFrame *f)
{
    return (Lsn){page_header_const(f->page)->lsn};
}

void buf_mark_dirty(BufFrame *f)
{
    ASSERT(buf_latch_mode(f) == LATCH_EXCLUSIVE);
    if (atomic_load_explicit(&f->rec_lsn, memory_order_relaxed) == 0) {
        buf_mark_dirty_at(f, (Lsn){atomic_load_explicit(&f->pool->store->wal->reserved, memory_order_seq_cst)});
    }
}

void buf_mark_dirty_at(BufFrame *f, Lsn lsn)
{
    uint64_t rec = 0;
    /*
     * Before the record is reserved (seq_cst with it): a checkpoint that begins after the record's start sees it. Not a
     * plain store: the writer may be taking back a failed batch, and its older position must stay.
     */
    if (atomic_compare_exchange_strong_explicit(&f->rec_lsn, &rec, lsn.v, memory_order_seq_cst, memory_order_relaxed)) {
        dirty_add(f);
        frozen_note_change(f->pool->store, buf_page_id(f), lsn);
    }
}

void buf_hint_dirty(BufFrame *f)
{
    const Store *s = f->pool->store;
    if (!store_is_follower(s)) {
        buf_mark_dirty(f);
        return;
    }
    /* Just before a promotion the log's end is ahead of replay, which may yet change the page. Relaxed: see Following. */
    const Lsn replayed = {atomic_load_explicit(&s->following.position, memory_order_relaxed)};
    buf_mark_dirty_at(f, lsn_max(replayed, buf_page_lsn(f)));
}

/* ---- optimistic ---- */

#if defined(__SANITIZE_THREAD__) || defined(__SANITIZE_ADDRESS__)
#define RDB_NO_OPTIMISTIC 1
#elif defined(__has_feature)
#if __has_feature(thread_sanitizer) || __has_feature(address_sanitizer)
#define RDB_NO_OPTIMISTIC 1
#endif
#endif

const uint8_t *buf_peek(Store *s, PageId id)
{
#ifdef RDB_NO_OPTIMISTIC
    (void)s, (void)id;
    return NULL;
#else
    const BufFrame *f = table_find(&s->pool, likely_bucket(&s->pool, id.v), id.v, false);
    return f != NULL ? f->page : NULL;
#endif
}

bool buf_opt_begin(Store *s, PageId id, BufOpt *out)
{
#ifdef RDB_NO_OPTIMISTIC
    (void)s, (void)id, (void)out;
    return false;
#else
    BufFrame *f = table_find(&s->pool, likely_bucket(&s->pool, id.v), id.v, false);
    if (f == NULL) {
        return false;
    }
    uint64_t w = atomic_load_explicit(&f->latch, memory_order_acquire);
    if ((w & LATCH_EXCL) != 0 || atomic_load_explicit(&f->page_id, memory_order_acquire) != id.v) {
        return false;
    }
    (void)frame_touch(&s->pool, f); /* The inner nodes of an index are hardly ever used in another way. */
    out->frame = f;
    out->page = f->page;
    out->version = w / LATCH_VERSION_ONE;
    return true;
#endif
}

bool buf_opt_valid(const BufOpt *o)
{
#ifdef RDB_NO_OPTIMISTIC
    (void)o;
    return false;
#else
    /* The fence orders the reads of the page before the second look at the word (seqlock, Boehm 2012). */
    memory_fence_acquire();
    uint64_t w = atomic_load_explicit(&o->frame->latch, memory_order_relaxed);
    return (w & LATCH_EXCL) == 0 && w / LATCH_VERSION_ONE == o->version;
#endif
}

void buf_stats(Store *s, BufStats *out)
{
    BufPool *p = &s->pool;
    uint64_t hits = 0;
    for (size_t i = 0; i < ARRAY_LEN(p->hits); i++) {
        hits += atomic_load_explicit(&p->hits[i].n, memory_order_relaxed);
    }
    *out = (BufStats){
        .hits = hits,
        .misses = atomic_load_explicit(&p->misses, memory_order_relaxed),
        .reads = atomic_load_explicit(&p->reads, memory_order_relaxed),
        .evictions = atomic_load_explicit(&p->evictions, memory_order_relaxed),
        .writes = atomic_load_explicit(&p->writes, memory_order_relaxed),
        .waits_for_clean = atomic_load_explicit(&p->waits_for_clean, memory_order_relaxed),
        .frames = pool_frames(p),
        .dirty = atomic_load_explicit(&p->n_dirty, memory_order_relaxed),
        .free_frames = atomic_load_explicit(&p->n_free, memory_order_relaxed),
    };
}
