/*
 * contrib/pgvector/index/ivf.h: the vector index, an inverted file of quantised codes in a B+tree (../README.md).
 *
 * Terms
 *   point      a value as the index sees it: floats, scaled as its metric needs, and rotated
 *   list       the rows whose points lie around one centroid
 *   code       a row's TID, and one bit for each dimension of its point minus the list's centroid
 *   irregular  a row whose distance may be NULL or NaN, or does not follow from its point
 *   directory  the centroids of all lists, in memory
 *
 * Codes belong to no transaction. A code may name a row that is gone, and a row may have several codes. So a search
 * only proposes rows; its caller decides which of them count, and computes their distances.
 *
 * All functions may run side by side on one index. None may be called with a latch held.
 */
#ifndef RDB_CONTRIB_PGVECTOR_IVF_H
#define RDB_CONTRIB_PGVECTOR_IVF_H

#include "access/btree/btree.h"
#include "base/map.h"
#include "catalog/method/method.h"
#include "types/extensions/pgvector/embedding.h"

/* ---- points (space.c) ---- */

enum { IVF_WIDTH_MAX = 4096 };

typedef struct IvfSpace {
    Oid type; /* vector, halfvec, sparsevec or bit */
    IvfMetric metric;
    uint32_t dimensions; /* of a value */
    uint32_t width;      /* floats of a point: a multiple of 32 */
} IvfSpace;

/* The numbers are stored. */
typedef enum IvfKind {
    IVF_REGULAR,
    IVF_NULL,
    IVF_EXTREME /* so long that its square may overflow, or under cosine of a length near 0 */
} IvfKind;

/* Returns the space, including the width of its points, for values of this type, metric and number of dimensions. */
IvfSpace ivf_space(Oid type, IvfMetric metric, uint32_t dimensions);
/* Writes `width` floats. False: the value has other dimensions, or no distance to any value (0 under cosine). */
MUST_CHECK bool ivf_point(const IvfSpace *space, Str value, float *out_point, IvfKind *out_kind);
/*
 * Returns whether the distance of two values follows from their points. Otherwise it only tends to rise with that of
 * the points.
 */
bool ivf_space_is_exact(const IvfSpace *space);

/* ---- an index ---- */

/* Needs no closing, and is valid as long as the tree is open. */
typedef struct Ivf {
    BTree *tree;
    IvfSpace space;
    struct IvfShared *shared;
} Ivf;

/*
 * Opens the vector index in `tree`; an empty tree is an empty index. Fails as a corrupted index if it is already open
 * with another width.
 */
STATUS ivf_open(Ctx *cx, BTree *tree, IvfSpace space, Ivf *out);

/*
 * The table, for one thread. `read` gives the point of the row at an address, whether or not any snapshot sees it.
 * *out_found false: the row is gone for good, or is not to be in the index. With out_point NULL, only whether it is
 * gone.
 */
typedef struct IvfRows {
    Status (*read)(void *arg, Ctx *cx, Tid tid, float *out_point, bool *out_found);
    void *arg;
} IvfRows;

/* ---- writing (write.c) ---- */

/* Adds a row that is in the table already. Now and then it also rewrites a few lists, and may wait a second for one. */
STATUS ivf_insert(Ctx *cx, const Ivf *x, const IvfRows *rows, const float *point, Tid tid);

/* Rewrites the lists that name rows which are gone. */
STATUS ivf_vacuum(Ctx *cx, const Ivf *x, const IvfRows *rows, const IndexVacuum *how);

/* ---- irregular rows (irregular.c, stored.c) ---- */

/* Gets from 1 to IVF_BATCH_MAX rows. */
typedef Status IvfTidsFn(void *arg, const Tid *tids, size_t n);

/* Adds a row that is in the table already to the set of its kind, unless that has it. */
STATUS ivf_add_irregular(Ctx *cx, const Ivf *x, IvfKind kind, Tid tid);
/* Finds out whether the set of irregular rows of this kind has `tid`. */
STATUS ivf_has_irregular(Ctx *cx, const Ivf *x, IvfKind kind, Tid tid, bool *out_found);
/* Passes all irregular rows of this kind to `fn`, in batches. */
STATUS ivf_each_irregular(Ctx *cx, const Ivf *x, IvfKind kind, IvfTidsFn *fn, void *arg);

/* ---- building (build.c) ---- */

typedef Status IvfTask(void *arg, Ctx *cx, const IvfRows *rows, size_t number);
typedef enum IvfPhase { IVF_TRAINING, IVF_ASSIGNING, IVF_WRITING } IvfPhase;

typedef struct IvfBuild {
    const Tid *tids; /* of the table's rows, in the order of its pages */
    size_t n_tids;
    IvfRows rows;
    size_t sample_bytes; /* of memory for training */
    /* Runs the task for each number below n, on any threads. A task that has failed may be run again. */
    Status (*run)(void *arg, IvfPhase phase, IvfTask *task, void *task_arg, size_t n);
    void *arg;
} IvfBuild;

/* Adds lists with these rows, beside those that the index may have. */
STATUS ivf_build(Ctx *cx, const Ivf *x, const IvfBuild *how);

/* ---- searching (search.c) ---- */

enum { IVF_BATCH_MAX = 64 };

typedef struct IvfSearch {
    Str query;
    uint64_t k;
    double effort;  /* above 0; 1 aims at a recall of at least 0.95 */
    bool is_exact;  /* no regular row within the bound may be missed */
    double ceiling; /* the greatest distance that counts; may be infinite */
    /* Gives the distances of up to IVF_BATCH_MAX rows, and NaN for one that does not count. */
    Status (*measure)(void *arg, const Tid *tids, uint32_t n, double *out_distances);
    void *arg;
    const double *bound; /* the k-th least distance so far, which `measure` keeps; at first the ceiling */
} IvfSearch;

/*
 * Passes candidate rows to search->measure until the k nearest are likely among them, or the index has no more.
 * *io_searcher is NULL at first; a further call for the same query and a greater k goes on from there. The caller frees
 * it, also after a failure. Returns the statuses of `measure`, and ST_END if the query is irregular or an exact search
 * is not possible.
 */
STATUS ivf_search(Ctx *cx, const Ivf *x, const IvfSearch *search, Budget *budget, void **io_searcher);
/* Frees the state that ivf_search has made. It must not be NULL. */
void ivf_searcher_free(void *searcher);
/* Estimates the share of the rows that an exact search within this distance measures; 1 if it is not possible. */
STATUS ivf_share_within(Ctx *cx, const Ivf *x, Str query, double ceiling, double *out_share);

/* ---- whole indexes (verify.c) ---- */

/*
 * Adds to io_tids the rows that have a code which fits their point. Nobody may change the index meanwhile.
 * ST_INDEX_CORRUPTED if a list is malformed.
 */
STATUS ivf_verify(Ctx *cx, const Ivf *x, const IvfRows *rows, U64Map *io_tids);
/* Copies the codes of the rows in `moved`. Inserts go on meanwhile, and rewrites of lists wait (V6). */
STATUS ivf_copy(Ctx *cx, const Ivf *from, TidMap *moved, const Ivf *to);

#endif
