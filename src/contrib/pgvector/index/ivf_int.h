/*
 * contrib/pgvector/index/ivf_int.h: what the files of the vector index share. Private.
 */
#ifndef RDB_CONTRIB_PGVECTOR_IVF_INT_H
#define RDB_CONTRIB_PGVECTOR_IVF_INT_H

#include <math.h>
#include <stdatomic.h>

#include "base/min_heap.h"
#include "base/try.h"
#include "contrib/pgvector/index/kernels.h"
#include "os/thread.h"
#include "storage/object/object_cache.h"
#include "types/extensions/pgvector/distance.h"

enum { IVF_ARENA_BYTES = 64 * 1024 };

/* ---- space.c ---- */

/* Multiplies a point by `factor`, in place. */
void point_scale(float *io_point, size_t width, float factor);
/* Adds `point` to *io_sum, element by element. */
void point_add(float *restrict io_sum, const float *restrict point, size_t width);

/* ---- codes.c ---- */

/* One code by itself. Its first code_bytes are stored. */
typedef struct Code {
    Tid tid;
    float base, scale;
    uint8_t bits[IVF_WIDTH_MAX / 8];
} Code;
STATIC_ASSERT(offsetof(Code, bits) * BLOCK_CODES == sizeof(CodeBlock), "on-disk format");

/* Returns the stored size of one code for points of this width. */
static inline size_t code_bytes(size_t width)
{
    return offsetof(Code, bits) + width / 8;
}

/* Returns `n_codes` rounded up to a multiple of BLOCK_CODES. */
static inline size_t whole_blocks(size_t n_codes)
{
    return (n_codes + BLOCK_CODES - 1) / BLOCK_CODES * BLOCK_CODES;
}

/* Returns the block that has the code with this number. */
static inline CodeBlock *block_of(uint8_t *blocks, size_t width, size_t code)
{
    return (CodeBlock *)(void *)(blocks + code / BLOCK_CODES * BLOCK_CODES * code_bytes(width));
}

/* Quantizes a point relative to `centroid` into a code without a TID, whose estimates are squared distances. */
void code_of_point(size_t width, const float *point, const float *centroid, Code *out);
/*
 * Quantizes a row's point as code_of_point does, and sets its TID. Under IVF_PRODUCT the estimates are |q|^2 - 2 <q,
 * point> instead.
 */
void code_of_row(const IvfSpace *space, const float *point, const float *centroid, Tid tid, Code *out);
/* Stores a code at position `number` of the blocks. `code` points to the bytes of a Code, at any alignment. */
void code_put(uint8_t *blocks, size_t width, size_t number, const void *code);
/* Copies the code at position `number` out of the blocks. */
void code_get(uint8_t *blocks, size_t width, size_t number, Code *out);
/*
 * Prepares results that are `margin` standard deviations below the estimates. Returns the standard deviation of the
 * estimate for a code whose scale is 1.
 */
float probe_init(Probe *probe, size_t width, const float *query, const float *centroid, float margin);
/* Prepares results that are never above the true ones, for codes whose scale is at most `scale_max`. */
void probe_init_bound(Probe *probe, size_t width, const float *query, const float *centroid, float scale_max);

/* ---- stored.c: the tree's entries ---- */

typedef VEC(Tid) Tids;

typedef struct ListSize {
    uint32_t codes;
    uint32_t appended; /* of those, since the list was written */
    uint32_t parts;    /* entries of the tree; 0: the size is not known */
} ListSize;

/* The codes of one list, all in blocks. Zero at first, but for the budget of `bytes`. */
typedef struct ListCodes {
    VEC(uint8_t) bytes;
    uint8_t *blocks;
    ListSize size;
    float radius;     /* of a list to be added: the greatest distance of a point from the centroid */
    uint64_t version; /* of a directory that has the list to be read; 0: not known */
} ListCodes;

/* Reads the index's version, which rises whenever a list is added or removed. It is 0 for an empty tree. */
STATUS stored_version(Ctx *cx, const Ivf *x, uint64_t *out_version);
/* Reads the ids of all lists, in ascending order. */
STATUS stored_list_ids(Ctx *cx, const Ivf *x, Tids *out_ids);
/* Finds out whether the list `id` exists, or has been removed. */
STATUS stored_has_list(Ctx *cx, const Ivf *x, uint64_t id, bool *out_found);
/* Reads a list's centroid and radius. *out_found is false if the list has been removed. */
STATUS stored_centroid(Ctx *cx, const Ivf *x, uint64_t id, float *out_centroid, float *out_radius, bool *out_found);
/*
 * Reads all codes of a list into blocks, including the appended ones. *out_found is false if the list has been removed.
 */
STATUS stored_codes(Ctx *cx, const Ivf *x, uint64_t id, ListCodes *io_codes, bool *out_found);
/* Makes zeroed blocks for so many codes. */
STATUS list_codes_reset(Ctx *cx, size_t width, size_t n, ListCodes *io_codes);

/*
 * Stores a new list with this centroid and codes, and raises the version. Like all stored_*_locked functions it needs
 * the write lock, and after a failure stored_repair_locked must come before any other of them.
 */
STATUS stored_add_locked(Ctx *cx, const Ivf *x, const float *centroid, ListCodes *codes);
/* Appends one code to the list `id` as an entry of its own, and updates *io_size, which must be known. */
STATUS stored_append_locked(Ctx *cx, const Ivf *x, uint64_t id, const Code *code, ListSize *io_size);
/* Removes the list `id` with its entries, and raises the version. */
STATUS stored_remove_locked(Ctx *cx, const Ivf *x, uint64_t id);
/* Adds a row to the set of irregular rows of this kind, unless it is there. */
STATUS stored_add_irregular_locked(Ctx *cx, const Ivf *x, IvfKind kind, Tid tid);
/* Removes `n` rows from the set of irregular rows of this kind. */
STATUS stored_remove_irregular_locked(Ctx *cx, const Ivf *x, IvfKind kind, const Tid *tids, size_t n);
/* Raises the version, and removes the entries that an interrupted addition or removal of a list has left. */
STATUS stored_repair_locked(Ctx *cx, const Ivf *x);

/* ---- irregular.c: its parts of ivf_vacuum and ivf_copy ---- */

/*
 * Removes the rows that are gone from the sets of irregular rows. Unless the vacuum is thorough, it only cleans the
 * batches in which a sample finds such a row.
 */
STATUS irregular_vacuum(Ctx *cx, const Ivf *x, const IvfRows *rows, const IndexVacuum *how);
/* Copies the irregular rows in `moved` to the index `to`, under their new TIDs. */
STATUS irregular_copy(Ctx *cx, const Ivf *from, TidMap *moved, const Ivf *to);

/* ---- directory.c ---- */

/* There is one for each list, whichever directories have it. */
typedef struct List {
    uint64_t id;
    _Atomic uint32_t references;
    _Atomic bool is_claimed; /* by a thread that rewrites it; set under the write lock */
    ListSize size;           /* guarded by the write lock */
    float radius;            /* when it was written */
    float centroid[];
} List;

/* Never changes. */
typedef struct Directory {
    _Atomic uint32_t references;
    Arena arena;
    size_t width;
    uint64_t version;
    uint32_t n;
    List **lists;    /* by ascending id */
    float *norms;    /* the squares of the centroids' lengths */
    float *origin;   /* about the mean of the centroids */
    uint32_t n_new;  /* lists that were added since it was their mean */
    uint8_t *blocks; /* the codes of the centroids around the origin */
} Directory;

/* Of one index in one engine. Its two locks are flags, so that the wait for them can be interrupted. */
typedef struct IvfShared {
    ObjectCache cache;
    Budget *budget;
    size_t width;
    Mutex mutex; /* RANK_LEAF: the next four */
    Cond unlocked;
    bool write_lock, load_lock;
    Directory *directory; /* the newest; NULL: none yet */
    bool is_repaired;     /* guarded by the write lock */
    /* V6: a thread raises its count before it reads the other, and a rewrite steps back. */
    _Atomic uint32_t n_copies, n_rewrites;
} IvfShared;

/* Waits until *count is zero, or `cx` is interrupted. It is defined in write.c. */
STATUS ivf_await_zero(Ctx *cx, const _Atomic uint32_t *count);

/*
 * Returns a reference to the directory as the tree has it now, and loads it if the cached one is older. The caller
 * releases it.
 */
STATUS directory_acquire(Ctx *cx, const Ivf *x, Directory **out_directory);
/* Builds a directory of `n` centroids that belong to no index. The caller releases it. */
STATUS directory_of_centroids(Ctx *cx, size_t width, const float *centroids, uint32_t n, Directory **out_directory);
/* Drops a reference to a directory, which may be NULL, and frees it with the last. */
void directory_release(Directory *d);

/* Takes the index's write lock, and first repairs the tree if that is due. After a failure the lock is not held. */
STATUS ivf_lock(Ctx *cx, const Ivf *x);
/*
 * Releases the write lock. Returns `st`, the status of what was done under it. After a failure the next ivf_lock
 * repairs the tree.
 */
STATUS ivf_unlock(const Ivf *x, Status st);

/* ---- ranking.c ---- */

#define LIST_NONE UINT32_MAX

/*
 * Returns the index in d->lists of the list whose centroid is most likely the nearest to `point`, if its squared
 * distance is below `limit`. Otherwise returns LIST_NONE. The list `except`, which may be NULL, is left out.
 */
uint32_t nearest_list(const Directory *d, const float *point, float limit, const List *except);

/*
 * The lists of a directory by rising distance of their centroids, or by the greatest inner product that they promise.
 */
typedef struct Ranking {
    const Directory *directory;
    const float *query;
    bool by_product;
    float spread; /* then: the product of the query with a random direction, as a standard deviation */
    MinHeap heap; /* the caller sets its budget, and frees it */
} Ranking;

/* Estimates the priority of every list of the directory for the query, to prepare for ranking_next. */
STATUS ranking_begin(Ctx *cx, Ranking *r);
/* Returns the best list that has not been returned yet, or NULL at the end. */
List *ranking_next(Ranking *r);

/* ---- kmeans.c ---- */

typedef struct Clusters {
    size_t width;
    const float *points;
    uint32_t n, k;    /* 1 <= k <= n */
    uint32_t *labels; /* [n] */
    float *centroids; /* [k] */
    uint32_t *sizes;  /* [k] */
} Clusters;

/* Allocates and fills the three arrays. No cluster is empty. */
STATUS kmeans(Ctx *cx, Arena *arena, Clusters *io);
/* Sets sizes and centroids from the labels. That of an empty cluster is 0. */
void kmeans_update(Clusters *c);

/* ---- rewrite.c ---- */

/* Returns the number of codes that a list should have in an index of `n_lists` lists. */
uint32_t list_target(size_t n_lists);
/* Returns the number of codes that a list should have in an index of `n_rows` rows. */
uint32_t list_target_of_rows(size_t n_rows);

typedef struct Rewrite {
    const Ivf *x;
    const IvfRows *rows;
    uint32_t target;
    const Directory *others; /* rows go to these lists where they are nearer; NULL: they do not */
    const List *old;         /* but not to this one */
    List *overdue;           /* result: one of `others` that is due now; NULL: none */
    uint32_t n_written;      /* result: new lists */
} Rewrite;

/* Gives each of the rows that still exists a new code, mostly in new lists. */
STATUS rewrite_rows(Ctx *cx, Rewrite *r, const Tid *tids, size_t n);
/* Stores a new list, taking the write lock for that. */
STATUS list_add(Ctx *cx, const Ivf *x, const float *centroid, ListCodes *codes);
/*
 * Appends a code to a list, taking the write lock for that. out_size->codes is 0 if the list takes no code: it is
 * claimed or gone, or has `most` already.
 */
STATUS list_append(Ctx *cx, const Ivf *x, List *list, const Code *code, uint32_t most, ListSize *out_size);
/*
 * Returns whether a list should be rewritten: it has at least a block of appended codes, and these are a quarter of it
 * or it has twice the `target` size.
 */
bool list_is_due(ListSize size, uint32_t target);
/*
 * Returns whether the ranking goes by the list's radius while `point` lies well beyond it. Then the list should be
 * rewritten too.
 */
bool list_is_outgrown(const IvfSpace *space, const List *list, const float *point);

#endif
