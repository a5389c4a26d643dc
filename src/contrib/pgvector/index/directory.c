/*
 * contrib/pgvector/index/directory.c: what an index keeps in memory: its centroids, and its locks.
 *
 * Key idea: the tree is the only truth. Whoever needs the directory compares its version with the tree's, and if that is
 * newer makes a new directory, which shares the lists that remain. So a follower needs nothing but the replayed pages.
 */
#include "base/guard.h"
#include "contrib/pgvector/index/ivf_int.h"

/* ---- lists and directories ---- */

static size_t list_bytes(size_t width)
{
    return sizeof(List) + width * sizeof(float);
}

static void list_release(Directory *d, List *list)
{
    if (atomic_fetch_sub(&list->references, 1) == 1) {
        mem_free(d->arena.budget, list, list_bytes(d->width));
    }
}

void directory_release(Directory *d)
{
    if (d == NULL || atomic_fetch_sub(&d->references, 1) > 1) {
        return;
    }
    Budget *budget = d->arena.budget;
    for (uint32_t i = 0; i < d->n; i++) {
        list_release(d, d->lists[i]);
    }
    arena_done(&d->arena);
    mem_free(budget, d, sizeof *d);
}

/* An empty directory with room for n lists; NULL: no memory. */
static Directory *directory_new(Budget *budget, size_t width, size_t n)
{
    enum { ARENA_BYTES = 4096 };
    Directory *d = mem_alloc(budget, sizeof *d);
    if (d == NULL) {
        return NULL;
    }
    *d = (Directory){.references = 1, .width = width};
    arena_init(&d->arena, budget, ARENA_BYTES);
    d->origin = ARENA_ARRAY(&d->arena, float, width);
    d->lists = ARENA_ARRAY(&d->arena, List *, n);
    d->norms = ARENA_ARRAY(&d->arena, float, n);
    d->blocks = ARENA_ARRAY(&d->arena, uint8_t, whole_blocks(n) * code_bytes(width));
    if (d->origin == NULL || d->lists == NULL || d->norms == NULL || d->blocks == NULL) {
        directory_release(d);
        return NULL;
    }
    return d;
}

static Status add_list(Ctx *cx, Directory *d, uint64_t id, const float *centroid, float radius)
{
    List *list = mem_alloc(d->arena.budget, list_bytes(d->width));
    if (list == NULL) {
        return ctx_nomem(cx, list_bytes(d->width));
    }
    *list = (List){.id = id, .references = 1, .radius = radius};
    memcpy(list->centroid, centroid, d->width * sizeof *centroid);
    d->norms[d->n] = distance_kernels()->dot(centroid, centroid, d->width);
    d->lists[d->n++] = list;
    d->n_new++;
    return ST_OK;
}

static void share_list(Directory *d, const Directory *old, uint32_t at)
{
    Code code;
    code_get(old->blocks, d->width, at, &code);
    code_put(d->blocks, d->width, d->n, &code);
    atomic_fetch_add(&old->lists[at]->references, 1);
    d->norms[d->n] = old->norms[at];
    d->lists[d->n++] = old->lists[at];
}

/* The lists from `first` on have no code yet. Once a quarter of all is new, the origin moves and all get one. */
static void encode_centroids(Directory *d, uint32_t first)
{
    if (d->n > 0 && d->n_new > d->n / 4) {
        memset(d->origin, 0, d->width * sizeof *d->origin);
        for (uint32_t i = 0; i < d->n; i++) {
            point_add(d->origin, d->lists[i]->centroid, d->width);
        }
        point_scale(d->origin, d->width, 1 / (float)d->n);
        d->n_new = first = 0;
    }
    for (uint32_t i = first; i < d->n; i++) {
        Code code;
        code_of_point(d->width, d->lists[i]->centroid, d->origin, &code);
        code_put(d->blocks, d->width, i, &code);
    }
}

Status directory_of_centroids(Ctx *cx, size_t width, const float *centroids, uint32_t n, Directory **out_directory)
{
    Directory *d = directory_new(cx->budget, width, n);
    if (d == NULL) {
        return ctx_nomem(cx, n * code_bytes(width));
    }
    for (uint32_t i = 0; i < n; i++) {
        const Status st = add_list(cx, d, i, centroids + i * width, 0);
        if (st != ST_OK) {
            directory_release(d);
            return st;
        }
    }
    encode_centroids(d, 0);
    *out_directory = d;
    return ST_OK;
}

/* ---- the shared state and its locks ---- */

static void shared_free(ObjectCache *cache)
{
    IvfShared *s = (IvfShared *)cache;
    directory_release(s->directory);
    cond_done(&s->unlocked);
    mutex_done(&s->mutex);
    mem_free(s->budget, s, sizeof *s);
}

Status ivf_open(Ctx *cx, BTree *tree, IvfSpace space, Ivf *out)
{
    StoreObject *object = btree_object(tree);
    IvfShared *s = (IvfShared *)object_cache(object);
    if (s == NULL) {
        Budget *budget = store_budget(object_store(object));
        s = mem_alloc(budget, sizeof *s);
        if (s == NULL) {
            return ctx_nomem(cx, sizeof *s);
        }
        *s = (IvfShared){.cache = {shared_free}, .budget = budget, .width = space.width};
        mutex_init(&s->mutex, RANK_LEAF);
        cond_init(&s->unlocked);
        s = (IvfShared *)object_set_cache(object, &s->cache);
    }
    if (s->width != space.width) {
        return err_set(cx->err, ST_INDEX_CORRUPTED, "a vector index was built for another number of dimensions");
    }
    *out = (Ivf){tree, space, s};
    return ST_OK;
}

static Status take_lock(Ctx *cx, IvfShared *s, bool *lock)
{
    enum { POLL_US = 10000 };
    for (;;) {
        mutex_lock(&s->mutex);
        if (*lock) {
            (void)cond_wait_for(&s->unlocked, &s->mutex, POLL_US);
        }
        const bool was_free = !*lock;
        *lock = true;
        mutex_unlock(&s->mutex);
        if (was_free) {
            guard_hold();
            return ST_OK;
        }
        TRY(ctx_poll(cx));
    }
}

static void release_lock(IvfShared *s, bool *lock)
{
    guard_release();
    mutex_lock(&s->mutex);
    ASSERT(*lock);
    *lock = false;
    cond_broadcast(&s->unlocked);
    mutex_unlock(&s->mutex);
}

Status ivf_lock(Ctx *cx, const Ivf *x)
{
    TRY(take_lock(cx, x->shared, &x->shared->write_lock));
    const Status st = x->shared->is_repaired ? ST_OK : stored_repair_locked(cx, x);
    return st == ST_OK ? ST_OK : ivf_unlock(x, st);
}

Status ivf_unlock(const Ivf *x, Status st)
{
    x->shared->is_repaired = st == ST_OK;
    release_lock(x->shared, &x->shared->write_lock);
    return st;
}

/* ---- following the tree ---- */

/* *out_whole false: a list went meanwhile, so those that replace it may not be among the ids. */
static Status fill(Ctx *cx, const Ivf *x, const Directory *old, const Tids *ids, Directory *d, bool *out_whole)
{
    float centroid[IVF_WIDTH_MAX], radius = 0;
    if (old != NULL) {
        memcpy(d->origin, old->origin, d->width * sizeof *d->origin);
        d->n_new = old->n_new;
        for (uint32_t i = 0; i < old->n && d->n < ids->n; i++) {
            if (old->lists[i]->id == ids->v[d->n].v) {
                share_list(d, old, i);
            }
        }
    }
    const uint32_t n_shared = d->n; /* new ids are above all old ones */
    for (size_t i = n_shared; i < ids->n; i++) {
        bool found = false;
        TRY(stored_centroid(cx, x, ids->v[i].v, centroid, &radius, &found));
        TRY(found ? add_list(cx, d, ids->v[i].v, centroid, radius) : ST_OK);
    }
    encode_centroids(d, n_shared);
    *out_whole = d->n == ids->n;
    return ST_OK;
}

static Status replace_locked(Ctx *cx, const Ivf *x, uint64_t version, Tids *ids)
{
    IvfShared *s = x->shared;
    Directory *old = s->directory;
    bool is_whole = false;
    if (old != NULL && old->version >= version) {
        return ST_OK;
    }
    TRY(stored_list_ids(cx, x, ids));
    Directory *d = directory_new(s->budget, s->width, ids->n);
    if (d == NULL) {
        return ctx_nomem(cx, ids->n * code_bytes(s->width));
    }
    const Status st = fill(cx, x, old, ids, d, &is_whole);
    if (st == ST_OK) {
        d->version = is_whole ? version : 0;
        mutex_lock(&s->mutex);
        s->directory = d;
        mutex_unlock(&s->mutex);
    }
    directory_release(st == ST_OK ? old : d);
    return st;
}

/* A further round is caused by a writer that has removed a list which the round before had still to load. */
Status directory_acquire(Ctx *cx, const Ivf *x, Directory **out_directory)
{
    IvfShared *s = x->shared;
    uint64_t version = 0;
    TRY(stored_version(cx, x, &version));
    for (;;) {
        mutex_lock(&s->mutex);
        Directory *d = s->directory != NULL && s->directory->version >= version ? s->directory : NULL;
        if (d != NULL) {
            atomic_fetch_add(&d->references, 1);
        }
        mutex_unlock(&s->mutex);
        if (d != NULL) {
            *out_directory = d;
            return ST_OK;
        }
        Tids ids = {.budget = cx->budget};
        TRY(take_lock(cx, s, &s->load_lock));
        const Status st = replace_locked(cx, x, version, &ids);
        release_lock(s, &s->load_lock);
        VEC_DONE(&ids);
        TRY(st);
    }
}
