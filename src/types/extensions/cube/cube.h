/*
 * types/extensions/cube/cube.h: the values of cube: points and boxes of up to 100 dimensions.
 *
 * A value is a P_STR (little-endian, no alignment), laid out as its binary form is:
 *     offset 0   u32     the number of dimensions, with CUBE_POINT if both corners are the same
 *     offset 4   double  the coordinates of the first corner, then, unless it is a point, those of the second
 * The corners stay in the order in which they were given. In a dimension that it lacks, a cube lies at 0.
 */
#ifndef RDB_TYPES_EXTENSIONS_CUBE_H
#define RDB_TYPES_EXTENSIONS_CUBE_H

#include "types/extensions/extension.h"
#include "types/extensions/row.h"

enum { OID_CUBE = EXTENSION_OID(EXTENSION_cube, BLOCK_TYPES, 0) };
enum { CUBE_DIMENSIONS_MAX = 100 };

typedef struct Cube {
    unsigned n;
    double first[CUBE_DIMENSIONS_MAX], second[CUBE_DIMENSIONS_MAX];
} Cube;

extern const TypeOps CUBE_OPS;
extern const IndexClass INDEX_CLASS_CUBE;

/* Decodes a stored cube. Both corners are filled in, also for a point. */
void cube_load(const StrView *value, Cube *out);
/* Appends the stored form of the cube. */
void cube_append(const Cube *c, StrBuf *out);
/* Returns whether both corners are the same; NaN counts as equal to NaN. */
bool cube_is_point(const Cube *c);

/* Returns the lower bound of the cube in dimension i, counted from 0, or 0 if it lacks that dimension. */
static inline double cube_low(const Cube *c, unsigned i)
{
    return i >= c->n ? 0 : c->first[i] < c->second[i] ? c->first[i] : c->second[i];
}

/* Returns the upper bound of the cube in dimension i, counted from 0, or 0 if it lacks that dimension. */
static inline double cube_high(const Cube *c, unsigned i)
{
    return i >= c->n ? 0 : c->first[i] > c->second[i] ? c->first[i] : c->second[i];
}

#endif
