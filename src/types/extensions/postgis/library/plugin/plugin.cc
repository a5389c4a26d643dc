/*
 * types/extensions/postgis/library/plugin/plugin.cc: the only symbol that rustdb-spatial.so exports.
 */
#include "types/extensions/postgis/library/plugin/plugin.hh"

/* tools/gen_reference_systems.py writes these. */
extern "C" const StockSystem stock_systems[];
extern "C" const uint32_t stock_system_count;

static const char *start(const char *proj_folder)
{
    static const char *const problem = !meter::start()                        ? "GEOS's memory cannot be counted"
                                       : !transformations::start(proj_folder) ? "PROJ cannot open its file proj.db"
                                                                              : nullptr;
    return problem;
}

#if GEOS_VERSION_MAJOR == 3 && GEOS_VERSION_MINOR < 11
#define GEOSLineMergeDirected_r nullptr
#endif
#define MEMBER(name) .name = GEOS##name##_r,

extern "C" __attribute__((visibility("default"))) const SpatialPlugin rdb_spatial = {
    .abi_version = SPATIAL_ABI_VERSION,
    .start = start,
    .geos_version = GEOSversion,
    .proj_version = transformations::version,
    .proj_data_bytes = &transformations::data_bytes,
    .geos_enter = meter::enter,
    SPATIAL_GEOS_FUNCTIONS(MEMBER).LineMergeDirected = GEOSLineMergeDirected_r,
    .systems = stock_systems,
    .n_systems = &stock_system_count,
    .find = transformations::find,
    .create = transformations::create,
    .release = transformations::release,
    .transform = transformations::transform,
    .ellipsoid = transformations::ellipsoid,
    .geodesic_init = geod_init,
    .geodesic_inverse = geod_inverse,
    .geodesic_direct = geod_direct,
    .polygon_init = geod_polygon_init,
    .polygon_add = geod_polygon_addpoint,
    .polygon_compute = geod_polygon_compute,
};
