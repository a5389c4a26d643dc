/*
 * types/extensions/postgis/library/plugin/plugin.cc: the only symbol that rustdb-spatial.so exports.
 */
#include "types/extensions/postgis/library/plugin/plugin.hh"
#include "types/extensions/postgis/library/plugin/workers.hh"

/* tools/gen_reference_systems.py writes these. */
extern "C" const StockSystem stock_systems[];
extern "C" const uint32_t stock_system_count;

static const char *start(const SpatialHost *host)
{
    static const char *const problem = [host]() -> const char * {
        workers::start(*host);
        return !meter::start()                              ? "GEOS's memory cannot be counted"
               : !transformations::start(host->proj_folder) ? "PROJ cannot open its file proj.db"
                                                            : nullptr;
    }();
    return problem;
}

static SpatialPlugin make_table() noexcept
{
    SpatialPlugin table = {};
    table.abi_version = SPATIAL_ABI_VERSION;
    table.start = start;
    table.geos_version = GEOSversion;
    table.proj_version = transformations::version;
    table.proj_data_bytes = &transformations::data_bytes;
    table.geos_enter = meter::enter;
    table.geos_leave = meter::leave;
    table.geos_suspend = meter::suspend;
#define MEMBER(name) table.name = GEOS##name##_r;
    SPATIAL_GEOS_ACCESSORS(MEMBER)
#undef MEMBER
    dispatch::fill(table);
    table.systems = stock_systems;
    table.n_systems = &stock_system_count;
    table.find = transformations::find;
    table.create = transformations::create;
    table.release = transformations::release;
    table.transform = transformations::transform;
    table.ellipsoid = transformations::ellipsoid;
    table.geodesic_init = geod_init;
    table.geodesic_inverse = geod_inverse;
    table.geodesic_direct = geod_direct;
    table.polygon_init = geod_polygon_init;
    table.polygon_add = geod_polygon_addpoint;
    table.polygon_compute = geod_polygon_compute;
    return table;
}

extern "C" __attribute__((visibility("default"))) const SpatialPlugin rdb_spatial = make_table();
