/*
 * types/opclass/packed_tree.h: an R-tree in memory that is built once, from boxes in an order that keeps neighbours
 * together (Kamel and Faloutsos: On Packing R-trees, CIKM 1993).
 *
 * Each level is an array, and a node is the box around PACKED_FANOUT successive ones of the level below.
 */
#ifndef RDB_TYPES_OPCLASS_PACKED_TREE_H
#define RDB_TYPES_OPCLASS_PACKED_TREE_H

#include <math.h>

#include "base/map.h"
#include "base/str.h"

enum { PACKED_FANOUT = 8, PACKED_LEVELS_MAX = 12 };

/* No coordinate is NaN. Rounding to the nearest float keeps the order of numbers, so boxes that met still do. */
typedef struct PackedBox {
    float low[2], high[2];
} PackedBox;
#define PACKED_NOWHERE ((PackedBox){{INFINITY, INFINITY}, {-INFINITY, -INFINITY}})
#define PACKED_EVERYWHERE ((PackedBox){{-INFINITY, -INFINITY}, {INFINITY, INFINITY}})

/* Returns whether two boxes overlap or touch. */
static inline bool packed_meet(const PackedBox *a, const PackedBox *b)
{
    typedef float Floats __attribute__((vector_size(16)));
    typedef uint64_t Halves __attribute__((vector_size(16)));
    const Floats lows = (Floats)(Halves){load_u64(a->low), load_u64(b->low)};
    const Halves apart = (Halves)(lows > (Floats)(Halves){load_u64(b->high), load_u64(a->high)});
    return (apart[0] | apart[1]) == 0;
}

/* Enlarges *io so that it also covers `by`. */
static inline void packed_widen(PackedBox *io, const PackedBox *by)
{
    for (unsigned d = 0; d < 2; d++) {
        io->low[d] = by->low[d] < io->low[d] ? by->low[d] : io->low[d];
        io->high[d] = by->high[d] > io->high[d] ? by->high[d] : io->high[d];
    }
}

typedef struct PackedTree {
    VEC(PackedBox) boxes; /* the owner adds the leaves before packed_tree_build, and frees them */
    size_t level_at[PACKED_LEVELS_MAX + 1];
    unsigned top; /* the level that has at most PACKED_FANOUT nodes */
} PackedTree;

typedef struct PackedSearch {
    const PackedTree *tree;
    PackedBox wanted;
    unsigned level;
    size_t first;                         /* of the siblings on that level */
    uint8_t unvisited[PACKED_LEVELS_MAX]; /* a bit for each sibling that meets `wanted` */
} PackedSearch;

/* Builds the inner levels above the leaves that are in t->boxes. Returns false if out of memory. */
MUST_CHECK bool packed_tree_build(PackedTree *t);
/* Starts a search of a built tree for the leaves that overlap or touch `wanted`. */
void packed_search_begin(PackedSearch *s, const PackedTree *t, PackedBox wanted);
/* Finds the index of the next matching leaf, in the order in which leaves were added. Returns false at the end. */
bool packed_search_next(PackedSearch *s, size_t *out_leaf);

#endif
