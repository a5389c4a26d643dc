/*
 * types/extensions/postgis/measures/edges.h: a bounding-box tree over the edges of a geometry, and the searches in it.
 * A *place* is a point as a Vec3.
 *
 * Key idea: the plane, space and the sphere all lie in three dimensions, so one tree of boxes serves them. On the
 * sphere a distance is the chord, which grows with the arc. A node is split when a search first enters it.
 */
#ifndef RDB_TYPES_POSTGIS_EDGES_H
#define RDB_TYPES_POSTGIS_EDGES_H

#include "types/extensions/postgis/measures/vec.h"

typedef enum Space { IN_PLANE, IN_SPACE, ON_SPHERE } Space;

typedef struct Bounds {
    Vec3 low, high;
} Bounds;

/* A polygon. A place is inside if a ray from it crosses the rings an odd number of times. */
typedef struct Face {
    const Vec3 *shell;
    uint32_t n;
    bool holds_ray_end; /* on the sphere, where that reverses the rule */
    uint64_t odd_ray;   /* equals EdgeTree.rays while the current ray has crossed it an odd number of times */
} Face;

/* a and b point into EdgeTree.vertices. A point is an edge with a == b. */
typedef struct Edge {
    const Vec3 *a, *b;
    Face *face; /* NULL: it is of no polygon */
} Edge;

typedef struct EdgeNode {
    Bounds bounds;
    Edge *edges;
    uint32_t n, depth;
    struct EdgeNode *halves; /* NULL: a leaf, or not yet split */
} EdgeNode;

/* Searches change it, and reorder its edges. */
typedef struct EdgeTree {
    Ctx *cx;
    Arena *arena;
    Space space;
    EdgeNode root;
    Vec3 *vertices;   /* in the order of the geometry */
    uint32_t *starts; /* the first vertex of each point, line and ring */
    Face *faces;
    uint32_t n_vertices, n_starts, n_faces, n_holding_ray_end;
    uint64_t rays;
} EdgeTree;

/* Builds the edge tree of a geometry in r->arena. The tree does not refer to `g` afterwards. */
STATUS edges_build(RowCall *r, const Geom *g, Space space, EdgeTree *out);

/*
 * Gets the edge trees of the call's first two arguments. A KERNEL_SITE kernel reuses a tree while its argument repeats.
 */
STATUS edges_of_args(RowCall *r, Space space, EdgeTree *out[2]);

/* Splits a node into two children, unless it has them already or is small enough to be a leaf. */
STATUS edges_split(EdgeTree *t, EdgeNode *node);

/* Returns the bounding box of n vertices. */
Bounds bounds_of(const Vec3 *vertices, size_t n);

/* Returns the bounding box of an edge, which on the sphere is an arc. */
Bounds edge_bounds(Space space, const Edge *edge);

/* Returns the shortest distance between two boxes, which is 0 if they overlap. */
double bounds_gap(const Bounds *a, const Bounds *b);

/* The arguments of edges_search. `visit` may lower *reach, and ends the search by setting it to -1. */
typedef struct EdgeSearch {
    Bounds bounds;
    const double *reach;
    Status (*visit)(void *arg, const Edge *edge);
    void *arg;
} EdgeSearch;

/* Calls search->visit for at least all edges that are within *search->reach of search->bounds. */
STATUS edges_search(EdgeTree *t, const EdgeSearch *search);

/*
 * Sets *out to whether the point is inside a polygon of the tree, which must not be IN_SPACE. The answer for a point on
 * a ring is arbitrary.
 */
STATUS edges_enclose(EdgeTree *t, Vec3 place, bool *out);

/*
 * Sets *out to whether a point in the plane of one face, which has this normal, is inside that face. It is for a tree
 * IN_SPACE.
 */
STATUS face_encloses(EdgeTree *t, const Face *face, Vec3 normal, Vec3 place, bool *out);

/* ---- nearest.c ---- */

typedef struct Nearest {
    double distance; /* infinite: no pair was found */
    Vec3 on[2];
} Nearest;

/*
 * Finds the closest pair of points of two geometries in the same space. It may miss a pair beyond `limit`, and stops at
 * the first within `enough`. If `enough` is negative, it finds the first of equally near pairs.
 */
STATUS edges_nearest(EdgeTree *const trees[2], double enough, double limit, Nearest *out);

/* Returns the point of the straight segment from `a` to `b` that is nearest to `place`. */
Vec3 segment_nearest(Vec3 a, Vec3 b, Vec3 place);

/* ---- covers.c ---- */

/* Sets *out to whether no point of `inner` lies outside `outer`. Both trees must be ON_SPHERE. */
STATUS sphere_covers(RowCall *r, EdgeTree *outer, EdgeTree *inner, bool *out);

#endif
