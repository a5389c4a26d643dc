/*
 * types/extensions/postgis/library/geos_wrappers.h: functions of GEOS in the usual form, which takes constant geometries
 * and numbers and returns a new geometry. They are named like GEOS's own, so that the list in plugin/abi.h can have them.
 * Only the plug-in calls them directly. Both C and C++ compile this file.
 */
#ifndef RDB_TYPES_POSTGIS_GEOS_WRAPPERS_H
#define RDB_TYPES_POSTGIS_GEOS_WRAPPERS_H

#ifndef GEOS_USE_ONLY_R_API
#define GEOS_USE_ONLY_R_API
#endif
#include <geos_c.h>
#include <stdbool.h>
#include <stddef.h>

#define SPATIAL_HAS_CONCAVE_HULL (GEOS_VERSION_MAJOR > 3 || GEOS_VERSION_MINOR >= 11)

/* Returns a copy of the geometry in its normal form. */
static inline GEOSGeometry *GEOSNormalized_r(GEOSContextHandle_t context, const GEOSGeometry *input)
{
    GEOSGeometry *copy = GEOSGeom_clone_r(context, input);
    if (copy != NULL && GEOSNormalize_r(context, copy) != 0) {
        GEOSGeom_destroy_r(context, copy);
        return NULL;
    }
    return copy;
}

/* Returns the collection of the polygons that the lines of one geometry enclose. */
static inline GEOSGeometry *GEOSEnclosedPolygons_r(GEOSContextHandle_t context, const GEOSGeometry *input)
{
    return GEOSPolygonize_r(context, &input, 1);
}

/* Returns the concave hull of an area, or of the vertices of any other geometry. It fails before GEOS 3.11. */
static inline GEOSGeometry *GEOSConcaveHullOfAny_r(GEOSContextHandle_t context, const GEOSGeometry *input, double ratio,
                                                   bool has_holes)
{
#if SPATIAL_HAS_CONCAVE_HULL
    const int type = GEOSGeomTypeId_r(context, input);
    const bool is_tight = false;
    double left = 0, bottom = 0, right = 0, top = 0;
    if (type != GEOS_POLYGON && type != GEOS_MULTIPOLYGON) {
        return GEOSConcaveHull_r(context, input, ratio, has_holes);
    }
    if (GEOSGeom_getExtent_r(context, input, &left, &bottom, &right, &top) == 0) {
        return NULL;
    }
    /* GEOS crashes if all outer rings lie in one point. */
    return left == right && bottom == top ? GEOSGeom_createEmptyPolygon_r(context)
                                          : GEOSConcaveHullOfPolygons_r(context, input, ratio, is_tight, has_holes);
#else
    (void)context, (void)input, (void)ratio, (void)has_holes;
    return NULL;
#endif
}

#endif
