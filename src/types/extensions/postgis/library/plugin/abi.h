/*
 * types/extensions/postgis/library/plugin/abi.h: the interface between the engine and the plug-in rustdb-spatial.so.
 * Both C and C++ compile this file.
 */
#ifndef RDB_TYPES_POSTGIS_PLUGIN_ABI_H
#define RDB_TYPES_POSTGIS_PLUGIN_ABI_H

#define GEOS_USE_ONLY_R_API
#include <geodesic.h>
#include <geos_c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "types/extensions/postgis/library/geos_wrappers.h"

enum { SPATIAL_ABI_VERSION = 3, SPATIAL_MESSAGE_BYTES = 256 };

/* The lists name the functions GEOSname_r that the engine calls. They catch all exceptions. */
/* clang-format off */

/* These take linear time and do not recurse beyond the nesting of a geometry, so they always run in this process. */
#define SPATIAL_GEOS_ACCESSORS(F) \
    F(CoordSeq_copyFromBuffer) F(CoordSeq_copyToBuffer) F(CoordSeq_getSize) F(Free) F(GeomTypeId) \
    F(Geom_createCollection) F(Geom_createEmptyLineString) F(Geom_createEmptyPoint) F(Geom_createEmptyPolygon) \
    F(Geom_createLineString) F(Geom_createLinearRing) F(Geom_createPoint) F(Geom_createPolygon) F(Geom_destroy) \
    F(Geom_getCoordSeq) F(GetCentroid) F(GetExteriorRing) F(GetGeometryN) F(GetInteriorRingN) F(GetNumGeometries) \
    F(GetNumInteriorRings) F(HasZ) F(isEmpty)

/*
 * These run in a worker process if their inputs are large. arguments.hh has the types of parameters that they may have.
 * A parameter that multiplies the number of vertices must be known to `weight` in dispatch.cc.
 */
#define SPATIAL_GEOS_FUNCTIONS(F) \
    F(Buffer) F(ClipByRect) F(Contains) F(ConvexHull) F(Covers) F(Crosses) F(Difference) F(DifferencePrec) F(Equals) \
    F(Geom_setPrecision) F(Intersection) F(IntersectionPrec) F(Intersects) F(LineMerge) F(Overlaps) F(PointOnSurface) \
    F(RelateBoundaryNodeRule) F(RelatePattern) F(SymDifference) F(SymDifferencePrec) F(TopologyPreserveSimplify) \
    F(Touches) F(UnaryUnion) F(UnaryUnionPrec) F(Union) F(UnionPrec) F(isSimple) F(isValidDetail) F(isValidReason) \
    F(ConcaveHullOfAny) F(EnclosedPolygons) F(Node) F(Normalized) F(OffsetCurve) F(Snap)

/* These take the result of the table's Prepare. They run in this process if the geometry's index gives the answer. */
#define SPATIAL_GEOS_PREPARED_TESTS(F) \
    F(PreparedContains) F(PreparedContainsProperly) F(PreparedCovers) F(PreparedIntersects)

/* clang-format on */

/* What GEOSBufferParams holds besides the segments of a quarter circle. */
typedef struct BufferStyle {
    int cap, join;
    double mitre_limit;
    bool is_single_sided;
} BufferStyle;

typedef enum WorkerTrouble {
    WORKER_UNAVAILABLE, /* this installation or sandbox can have no worker, so the function runs in this process */
    WORKER_NOT_STARTED, /* for lack of processes, descriptors or memory; the number is an errno */
    WORKER_OUT_OF_STACK,
    WORKER_ENDED, /* the number is its signal, or 0 if that is unknown */
} WorkerTrouble;

/* Accounts for the memory of one thread's work in GEOS, and lets the engine stop that work. */
typedef struct GeosMeter {
    /*
     * Called at each of GEOS's checks for interrupts, before an allocation that passes `allowed_bytes`, before some
     * others, and each millisecond while a worker computes. True makes the running function of GEOS fail.
     */
    bool (*must_stop)(struct GeosMeter *meter, bool is_allocation);
    /* After any trouble but WORKER_UNAVAILABLE, the running function of GEOS fails. */
    void (*report)(struct GeosMeter *meter, WorkerTrouble trouble, int number);
    int64_t used_bytes, allowed_bytes;
    char message[SPATIAL_MESSAGE_BYTES]; /* of GEOS's last error */
} GeosMeter;

/* What the plug-in needs from the engine. */
typedef struct SpatialHost {
    const char *plugin_path; /* the worker's program is in the same folder */
    const char *proj_folder; /* NULL = the system's */
    /* Returns a descriptor that may stay open, in place of `fd`. Otherwise it closes `fd`, and returns -1. */
    int (*keep_descriptor)(int fd);
} SpatialHost;

/* A reference system of PROJ's database. Its code there is its SRID. */
typedef struct StockSystem {
    int32_t srid;
    const char *authority, *wkt, *proj4;
} StockSystem;

/* A coordinate transformation between two reference systems. It belongs to one thread until that releases it. */
typedef struct Transformation Transformation;

typedef struct SpatialPlugin {
    uint32_t abi_version;
    /*
     * Initializes both libraries. It must be called first, and any number of threads may do so. Returns NULL, or an
     * error message.
     */
    const char *(*start)(const SpatialHost *host);
    const char *(*geos_version)(void);
    const char *(*proj_version)(void);
    const uint64_t *proj_data_bytes; /* of its database and grids, on which results depend too */

    /* Sets the calling thread's meter, which may be NULL, and returns its context; NULL = out of memory. */
    GEOSContextHandle_t (*geos_enter)(GeosMeter *meter);
    /*
     * Removes the calling thread's meter. If an exception has passed through GEOS since geos_enter, it frees the blocks
     * that GEOS has allocated since then and still has, unless the caller `keeps_objects` of GEOS.
     */
    void (*geos_leave)(bool keeps_objects);
    /*
     * For `must_stop`: makes a call during which the thread has no meter, so that the call may use GEOS itself. It is
     * left out while GEOS initializes a static variable, for which that use could wait.
     */
    void (*geos_suspend)(void (*call)(GeosMeter *meter));
#define MEMBER(name) __typeof__(GEOS##name##_r) *name; /* NOLINT(bugprone-macro-parentheses) */
    SPATIAL_GEOS_ACCESSORS(MEMBER)
    SPATIAL_GEOS_FUNCTIONS(MEMBER)
    SPATIAL_GEOS_PREPARED_TESTS(MEMBER)
    MEMBER(Prepare)
    MEMBER(PreparedGeom_destroy)
#undef MEMBER
    /* GEOSBufferWithParams_r and GEOSMakeValidWithParams_r, with parameters that a worker can be sent. */
    GEOSGeometry *(*StyledBuffer)(GEOSContextHandle_t, const GEOSGeometry *, double width, int quarter_segments,
                                  BufferStyle style);
    GEOSGeometry *(*MakeValidBy)(GEOSContextHandle_t, const GEOSGeometry *, enum GEOSMakeValidMethods method,
                                 bool keeps_collapsed);
    __typeof__(GEOSLineMerge_r) *LineMergeDirected; /* NULL before GEOS 3.11 */

    const StockSystem *systems; /* sorted by SRID */
    const uint32_t *n_systems;

    /*
     * Takes a released transformation from the idle pool, or returns NULL. `from` and `to` each list definitions of one
     * system, separated by form feeds; the first that PROJ understands counts. If `to` is empty, the result serves only
     * for `ellipsoid`.
     */
    Transformation *(*find)(const char *from, const char *to);
    /* Creates a transformation, with arguments as for `find`. On failure it returns NULL, and writes a message. */
    Transformation *(*create)(const char *from, const char *to, char *out_message);
    /* Puts a transformation into the idle pool. */
    void (*release)(Transformation *t);
    /* Transforms one point in place. On failure it returns false, and writes a message. */
    bool (*transform)(Transformation *t, double *io_xyz, char *out_message);
    /* Gets the ellipsoid of the source system. The radius is 0 if the system has no longitudes and latitudes. */
    void (*ellipsoid)(const Transformation *t, double *out_radius, double *out_flattening);

    __typeof__(geod_init) *geodesic_init;
    __typeof__(geod_inverse) *geodesic_inverse;
    __typeof__(geod_direct) *geodesic_direct;
    __typeof__(geod_polygon_init) *polygon_init;
    __typeof__(geod_polygon_addpoint) *polygon_add;
    __typeof__(geod_polygon_compute) *polygon_compute;
} SpatialPlugin;

#endif
