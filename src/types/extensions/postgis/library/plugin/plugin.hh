/*
 * types/extensions/postgis/library/plugin/plugin.hh: the functions behind the members of SpatialPlugin.
 */
#ifndef RDB_TYPES_POSTGIS_PLUGIN_HH
#define RDB_TYPES_POSTGIS_PLUGIN_HH

#include "types/extensions/postgis/library/plugin/abi.h"

namespace meter
{
bool start();
GEOSContextHandle_t enter(GeosMeter *meter);
} // namespace meter

namespace transformations
{
extern uint64_t data_bytes;
bool start(const char *folder);
const char *version();
Transformation *find(const char *from, const char *to);
Transformation *create(const char *from, const char *to, char *out_message);
void release(Transformation *t);
bool transform(Transformation *t, double *io_xyz, char *out_message);
void ellipsoid(const Transformation *t, double *out_radius, double *out_flattening);
} // namespace transformations

#endif
