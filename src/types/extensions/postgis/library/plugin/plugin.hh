/*
 * types/extensions/postgis/library/plugin/plugin.hh: the functions behind the members of SpatialPlugin.
 */
#ifndef RDB_TYPES_POSTGIS_PLUGIN_HH
#define RDB_TYPES_POSTGIS_PLUGIN_HH

#include "types/extensions/postgis/library/plugin/abi.h"

namespace meter
{
/* Redirects GEOS's allocations and interrupt checks to the meter. Returns false if that fails. */
bool start();

/* Sets the calling thread's meter, which may be NULL, and returns its GEOS context, or NULL without memory. */
GEOSContextHandle_t enter(GeosMeter *meter);

/* Removes the calling thread's meter, and frees the blocks that GEOS has lost. See SpatialPlugin.geos_leave. */
void leave(bool keeps_objects);

/* Makes a call without the calling thread's meter, context and blocks. See SpatialPlugin.geos_suspend. */
void suspend(void (*call)(GeosMeter *meter));

/* Returns the calling thread's meter, or NULL. */
GeosMeter *of_thread();
} // namespace meter

namespace dispatch
{
/* Fills in the functions of GEOS that choose between this process and a worker. */
void fill(SpatialPlugin &table);
} // namespace dispatch

namespace transformations
{
extern uint64_t data_bytes;

/* Finds PROJ's database, in `folder` or the system's, and notes its version and size. Returns false without one. */
bool start(const char *folder);

/* Returns the version of the loaded PROJ. */
const char *version();

/* Takes a transformation between these systems from the idle pool, or returns NULL. */
Transformation *find(const char *from, const char *to);

/* Creates a transformation between these systems. On failure it returns NULL, and writes a message. */
Transformation *create(const char *from, const char *to, char *out_message);

/* Puts a transformation into the idle pool, and destroys the oldest one if the pool is full. */
void release(Transformation *t);

/* Transforms one point in place. On failure it returns false, and writes a message. */
bool transform(Transformation *t, double *io_xyz, char *out_message);

/* Gets the ellipsoid of the source system. The radius is 0 if the system has no longitudes and latitudes. */
void ellipsoid(const Transformation *t, double *out_radius, double *out_flattening);
} // namespace transformations

#endif
