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

enum { SPATIAL_ABI_VERSION = 1, SPATIAL_MESSAGE_BYTES = 256 };

/* The functions GEOSname_r that the engine calls. They catch all exceptions. */
/* clang-format off */
#define SPATIAL_GEOS_FUNCTIONS(F) \
    F(BufferParams_create) F(BufferParams_destroy) F(BufferParams_setEndCapStyle) F(BufferParams_setJoinStyle) \
    F(BufferParams_setMitreLimit) F(BufferParams_setQuadrantSegments) F(BufferParams_setSingleSided) \
    F(BufferWithParams) F(ClipByRect) F(Contains) F(ConvexHull) F(CoordSeq_copyFromBuffer) F(CoordSeq_copyToBuffer) \
    F(CoordSeq_getSize) F(Covers) F(Crosses) F(Difference) F(DifferencePrec) F(Equals) F(Free) F(GeomTypeId) \
    F(Geom_createCollection) F(Geom_createEmptyLineString) F(Geom_createEmptyPoint) F(Geom_createEmptyPolygon) \
    F(Geom_createLineString) F(Geom_createLinearRing) F(Geom_createPoint) F(Geom_createPolygon) F(Geom_destroy) \
    F(Geom_getCoordSeq) F(Geom_setPrecision) F(GetCentroid) F(GetExteriorRing) F(GetGeometryN) F(GetInteriorRingN) \
    F(GetNumGeometries) F(GetNumInteriorRings) F(HasZ) F(Intersection) F(IntersectionPrec) F(Intersects) F(LineMerge) \
    F(MakeValidParams_create) F(MakeValidParams_destroy) F(MakeValidParams_setKeepCollapsed) \
    F(MakeValidParams_setMethod) F(MakeValidWithParams) F(Overlaps) F(PointOnSurface) \
    F(Prepare) F(PreparedContains) F(PreparedContainsProperly) F(PreparedCovers) F(PreparedGeom_destroy) \
    F(PreparedIntersects) F(RelateBoundaryNodeRule) F(RelatePattern) F(SymDifference) F(SymDifferencePrec) \
    F(TopologyPreserveSimplify) F(Touches) F(UnaryUnion) F(UnaryUnionPrec) F(Union) F(UnionPrec) F(isEmpty) \
    F(isSimple) F(isValidDetail) F(isValidReason) F(Buffer) \
    F(ConcaveHullOfAny) F(EnclosedPolygons) F(Node) F(Normalized) F(OffsetCurve) F(Snap)
/* clang-format on */

/* Accounts for the memory of one thread's work in GEOS, and lets the engine stop that work. */
typedef struct GeosMeter {
    /*
     * Called at each of GEOS's checks for interrupts, before an allocation that passes `allowed_bytes`, and before some
     * others. True makes the running function of GEOS fail.
     */
    bool (*must_stop)(struct GeosMeter *meter, bool is_allocation);
    int64_t used_bytes, allowed_bytes;
    char message[SPATIAL_MESSAGE_BYTES]; /* of GEOS's last error */
} GeosMeter;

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
     * Initializes both libraries. It must be called first, and any number of threads may do so. A NULL `proj_folder`
     * means the system's. Returns NULL, or an error message.
     */
    const char *(*start)(const char *proj_folder);
    const char *(*geos_version)(void);
    const char *(*proj_version)(void);
    const uint64_t *proj_data_bytes; /* of its database and grids, on which results depend too */

    /* Sets the calling thread's meter, which may be NULL, and returns its context; NULL = out of memory. */
    GEOSContextHandle_t (*geos_enter)(GeosMeter *meter);
#define MEMBER(name) __typeof__(GEOS##name##_r) *name; /* NOLINT(bugprone-macro-parentheses) */
    SPATIAL_GEOS_FUNCTIONS(MEMBER)
#undef MEMBER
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
