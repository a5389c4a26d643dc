/*
 * types/place.h: where a value stands among those of another type that is compared with it: what an index on int4 needs to know of an
 * int8. Of numbers that the other type holds exactly or less finely: the integers, float4; and dates and times among each other.
 */
#ifndef RDB_TYPES_PLACE_H
#define RDB_TYPES_PLACE_H

#include "types/func.h"

typedef enum TypePlace {
    PLACE_EQUAL,
    PLACE_BELOW,    /* below *out, above all that are less than that */
    PLACE_ABOVE_ALL /* *out is not set */
} TypePlace;

/* Which end of a range the value bounds. */
typedef enum TypeSide { SIDE_BOTH, SIDE_LOWER, SIDE_UPPER } TypeSide;

bool type_has_place(Oid from, Oid to);
/*
 * *Loose* pairs compare a moment with local times. Clocks that are put back and forth make their order differ from that of the local
 * times, so *out is some days off to the side asked for, and the comparison has to be repeated. SIDE_BOTH: about there, for estimates.
 */
bool type_place_is_loose(Oid from, Oid to);
/* Of a pair that has places: do they depend on the session's time zone, which a plan does not know? */
bool type_place_needs_zone(Oid from, Oid to);
/* *out becomes the least value of `to` that is not less than v, if there is one. `tz` NULL: UTC. */
TypePlace type_place(const TimeZone *tz, const ValueType *from, const void *v, Oid to, TypeSide side, void *out);

#endif
