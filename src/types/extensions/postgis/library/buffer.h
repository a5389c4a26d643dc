/*
 * types/extensions/postgis/library/buffer.h: the style that ST_Buffer and ST_OffsetCurve share. Private.
 */
#ifndef RDB_TYPES_POSTGIS_BUFFER_H
#define RDB_TYPES_POSTGIS_BUFFER_H

#include "types/extensions/postgis/library/library_int.h"

typedef struct Buffer {
    Geom geom;
    double radius, quarter_segments, mitre_limit;
    int cap, join, side;
} Buffer;

/* Returns a buffer of this radius in the default style, without a geometry. */
Buffer buffer_of_radius(double radius);

/* Sets one option of the style. Returns false if its name or value is invalid. */
bool buffer_read_option(RowCall *r, Str name, Str value, Buffer *io);

/* Checks the numbers of a buffer before GEOS gets them. Fails as geos_number does. */
STATUS buffer_check(RowCall *r, Buffer *io);

#endif
