/*
 * types/extensions/earthdistance/earthdistance.c: distances on a sphere of the earth's size.
 *
 * A place is a cube of three dimensions, in metres from the centre; or a point of longitude and latitude, whose distances
 * are in statute miles. The functions on cubes are SQL, so that replacing earth() changes their unit.
 */
#include <math.h>

#include "base/minmax.h"
#include "types/extensions/declare.h"
#include "types/extensions/row.h"
#include "types/geometry/geometry.h"

#define THIS EXTENSION_earthdistance

static double radians(double degrees)
{
    return degrees / 360 * (2 * M_PI);
}

/* The haversine formula. */
ROW_FN(geo_distance)
{
    const double radius_miles = 3958.747716;
    Point a, b;
    memcpy(&a, r->args[0], sizeof a);
    memcpy(&b, r->args[1], sizeof b);
    const double apart = fabs(radians(a.x) - radians(b.x)), longitudes = apart > M_PI ? 2 * M_PI - apart : apart;
    const double across = sin(longitudes / 2), along = sin(fabs(radians(a.y) - radians(b.y)) / 2);
    const double half_chord = sqrt(along * along + cos(radians(a.y)) * cos(radians(b.y)) * across * across);
    r->value.f64 = 2 * radius_miles * asin(MIN(1, half_chord));
    return ST_OK;
}

KERNEL_LIST(earthdistance_kernel_list, K("geo_distance", k_geo_distance))

static const FnRow functions[] = {IMMUTABLE(0, "geo_distance", "geo_distance", OID_FLOAT8, ARGS(OID_POINT, OID_POINT))};
static const OperRow operators[] = {OPERATOR(1, OID_POINT, "<@>", OID_POINT, OID_FLOAT8, 0, 1)};

#define FORMULA " IMMUTABLE STRICT PARALLEL SAFE RETURN "

static const char script[] =
    "CREATE FUNCTION earth() RETURNS float8 IMMUTABLE PARALLEL SAFE RETURN 6378168::float8;\n"
    "CREATE DOMAIN earth AS cube\n"
    "  CONSTRAINT not_point CHECK (cube_is_point(VALUE))\n"
    "  CONSTRAINT not_3d CHECK (cube_dim(VALUE) <= 3)\n"
    "  CONSTRAINT on_surface CHECK (abs(cube_distance(VALUE, '(0)'::cube) / earth() - 1::float8) < 1e-6::float8);\n"
    "CREATE FUNCTION sec_to_gc(float8) RETURNS float8" FORMULA
    "  asin(least(greatest($1 / (2 * earth()), 0), 1)) * (2 * earth());\n"
    "CREATE FUNCTION gc_to_sec(float8) RETURNS float8" FORMULA
    "  sin(least(greatest($1 / earth(), 0), pi()) / 2) * (2 * earth());\n"
    "CREATE FUNCTION ll_to_earth(float8, float8) RETURNS earth" FORMULA
    "  cube(ARRAY[earth() * cos(radians($1)) * cos(radians($2)), earth() * cos(radians($1)) * sin(radians($2)),\n"
    "             earth() * sin(radians($1))])::earth;\n"
    "CREATE FUNCTION latitude(earth) RETURNS float8" FORMULA
    "  degrees(asin(least(greatest(cube_ll_coord($1::cube, 3) / earth(), -1), 1)));\n"
    "CREATE FUNCTION longitude(earth) RETURNS float8" FORMULA
    "  degrees(atan2(cube_ll_coord($1::cube, 2), cube_ll_coord($1::cube, 1)));\n"
    "CREATE FUNCTION earth_distance(earth, earth) RETURNS float8" FORMULA
    "  sec_to_gc(cube_distance($1::cube, $2::cube));\n"
    "CREATE FUNCTION earth_box(earth, float8) RETURNS cube" FORMULA "cube_enlarge($1::cube, gc_to_sec($2), 3);\n";

const Extension earthdistance_extension = {.name = "earthdistance",
                                           .version = "1.1",
                                           .comment = "distances between places on a spherical earth",
                                           .format = 4,
                                           .requires = "cube",
                                           .script = script,
                                           KERNELS(&earthdistance_kernel_list),
                                           LIST(functions),
                                           LIST(operators)};
