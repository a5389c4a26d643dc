/*
 * plan/box_condition.h: conditions that say how the bounding boxes of two values lie (types/opclass/box_keys.h).
 */
#ifndef RDB_PLAN_BOX_CONDITION_H
#define RDB_PLAN_BOX_CONDITION_H

#include "plan/physical.h"
#include "types/opclass/box_keys.h"

/* Does it hold only if the boxes of its first two arguments meet, or with further ones are within the third? */
bool box_condition_meets(const Expr *e);

/* Such a band has no limits. Its `ends` and its `bounds` are each a value and a distance by which its box is widened. */
static inline bool band_is_of_boxes(const PhysicalBand *band)
{
    return band != NULL && !band->has_high && !band->has_low;
}

#endif
