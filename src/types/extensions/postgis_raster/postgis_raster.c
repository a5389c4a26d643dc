/*
 * types/extensions/postgis_raster/postgis_raster.c: PostGIS's rasters for those who create the extension and do not use it.
 *
 * Installers and dumps often name it beside postgis. It has no objects, so a column of the type raster is refused, and
 * its functions fail like the other st_ functions that postgis omits.
 */
#include "types/extensions/extension.h"

const Extension postgis_raster_extension = {
    .name = "postgis_raster",
    .version = "3.3.2",
    .comment = "lets schemas load that have PostGIS's rasters and do not use them",
    .format = 7,
    .requires = "postgis",
};
