/*
 * types/extensions/postgis/index/index.h: the operator classes of geometry and geography.
 */
#ifndef RDB_TYPES_POSTGIS_INDEX_H
#define RDB_TYPES_POSTGIS_INDEX_H

#include "types/extensions/postgis/geometry.h"

extern const IndexClass INDEX_CLASS_GEOMETRY, INDEX_CLASS_GEOGRAPHY;

/*
 * Gets the bounding box of a stored value. Returns false if it has none, because it is empty or all its x or y are NaN.
 */
static inline bool float_box_of(Str value, FloatBox *out)
{
    if (stored_is_empty(value)) {
        return false;
    }
    *out = stored_box(value);
    return out->low[0] <= out->high[0] && out->low[1] <= out->high[1];
}

/* Returns whether two boxes overlap or touch. */
static inline bool float_boxes_meet(const FloatBox *a, const FloatBox *b)
{
    return a->low[0] <= b->high[0] && b->low[0] <= a->high[0] && a->low[1] <= b->high[1] && b->low[1] <= a->high[1];
}

/* Returns whether box `a` contains box `b`. Their edges may coincide. */
static inline bool float_box_holds(const FloatBox *a, const FloatBox *b)
{
    return a->low[0] <= b->low[0] && b->high[0] <= a->high[0] && a->low[1] <= b->low[1] && b->high[1] <= a->high[1];
}

#endif
