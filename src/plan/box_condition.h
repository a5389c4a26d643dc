/*
 * plan/box_condition.h: recognizes conditions that compare the bounding boxes of two values (types/opclass/box_keys.h),
 * for spatial joins.
 */
#ifndef RDB_PLAN_BOX_CONDITION_H
#define RDB_PLAN_BOX_CONDITION_H

#include "plan/physical.h"
#include "types/opclass/box_keys.h"

/*
 * Returns whether `e` is a call that can be true only if the bounding boxes of its first two arguments overlap. If the
 * call has further arguments, the boxes must instead be within the distance that the third one gives.
 */
bool box_condition_meets(const Expr *e);

/*
 * Returns whether `band`, which may be NULL, describes a spatial join and not a range join. Such a band has no lower or
 * upper limit. Its `ends` and its `bounds` each hold a value and a distance by which that value's box is widened.
 */
static inline bool band_is_of_boxes(const PhysicalBand *band)
{
    return band != NULL && !band->has_high && !band->has_low;
}

#endif
