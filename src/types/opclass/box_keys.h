/*
 * types/opclass/box_keys.h: operator classes whose keys are bounding boxes.
 *
 * Key idea: such a class only says which box a value has, and what each of its functions implies for the boxes of two
 * values. Keys, searches, scans by distance, the join of exec/join/box_search.h and estimates all follow from that.
 *
 * A box is an interval in each dimension (interval.h). A key is the size class of the longer side, the lower left
 * corner in Z-order, and the upper right corner, unless the size class is 0. A value without a box has no key.
 */
#ifndef RDB_TYPES_OPCLASS_BOX_KEYS_H
#define RDB_TYPES_OPCLASS_BOX_KEYS_H

#include <math.h>

#include "types/opclass/opclass.h"

/* How the box of the indexed value lies to that of the other operand. Up to BOX_NEAR the two meet. */
typedef enum BoxStrategy {
    BOX_OVERLAPS,
    BOX_CONTAINS,
    BOX_CONTAINED,
    BOX_SAME,
    BOX_NEAR,       /* within the distance that is the function's third argument, a float8 */
    BOX_BEFORE = 6, /* from here on, AXIS_X or AXIS_Y is added */
    BOX_AFTER = 8,
    BOX_NOT_BEYOND_END = 10,
    BOX_NOT_BEYOND_START = 12
} BoxStrategy;
enum { AXIS_X, AXIS_Y, AXES };
enum { BOX_KEY_CORNER_BYTES = 17 }; /* the size class and the lower left corner */

typedef struct Rect {
    double low[AXES], high[AXES];
} Rect;

/* Returns whether `r` is a valid box. A NaN or a low corner above the high one stands for no box. */
static inline bool rect_exists(const Rect *r)
{
    return r->low[AXIS_X] <= r->high[AXIS_X] && r->low[AXIS_Y] <= r->high[AXIS_Y];
}

/* Returns whether two boxes overlap or touch. */
static inline bool rects_meet(const Rect *a, const Rect *b)
{
    return a->low[AXIS_X] <= b->high[AXIS_X] && b->low[AXIS_X] <= a->high[AXIS_X] &&
           a->low[AXIS_Y] <= b->high[AXIS_Y] && b->low[AXIS_Y] <= a->high[AXIS_Y];
}

/* `value` is a physical value that is not NULL, and fx->arena is scratch. */
typedef struct BoxClass {
    Status (*rect)(FnCtx *fx, Oid type, const void *value, Rect *out);
    /* The functions may take a coordinate c for any other within margin + |c| * relative_margin. */
    double margin, relative_margin;
    /* Otherwise a value without a box is only BOX_SAME as others of its kind, and is farther than all that have one. */
    bool boxless_may_match;
    /*
     * NULL: the boxes lie in a plane. Otherwise they are degrees of longitude and latitude, whose high[AXIS_X] is above
     * 180 across the antimeridian, and only BOX_OVERLAPS and BOX_NEAR apply. It gives the least length of a radian.
     */
    Status (*globe_radius)(FnCtx *fx, const void *value, double *out);
} BoxClass;

/* ---- box_keys.c ---- */

/* Adds the key of the value's bounding box, or nothing if it has no box. It implements IndexClass.keys. */
STATUS box_keys(const BoxClass *class, FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys);
/* Builds the test on keys for the condition in `s`. It implements IndexClass.search. */
STATUS box_search(const BoxClass *class, IndexSearch *s, KeyTest **out_test);
/* Writes the key of the point at the lower left corner of `r`. */
void box_corner_key(const Rect *r, char out_key[BOX_KEY_CORNER_BYTES]);
/* Returns a rectangle that covers the boxes of all keys from `low` to `high`. If both are the same pointer, the whole
 * key is used; otherwise only the size classes and lower left corners are. */
Rect box_keys_between(Str low, Str high);

/* ---- box_class.c ---- */

enum { BOX_TURNS_MAX = 3 };

/* Returns the tolerance of the class's functions at the coordinate `at`. */
static inline double box_margin(const BoxClass *class, double at)
{
    return class->margin + (isfinite(at) ? fabs(at) * class->relative_margin : 0);
}

/* Computes a box that meets the box of every value within `distance` of `value`; on a globe one of its box_turns does.
 * It does not include the margins. */
STATUS box_reach(const BoxClass *class, FnCtx *fx, Oid type, const void *value, double distance, Rect *out);
/* Writes the box and, on a globe, its copies shifted by 360 degrees east and west as needed. Returns their number. */
unsigned box_turns(const BoxClass *class, const Rect *r, Rect out[BOX_TURNS_MAX]);
/* Returns a lower bound on the distance between values in the two boxes; on a globe it is in radians. */
double box_least_distance(const BoxClass *class, const Rect *a, const Rect *b);
/* Returns the type's default gist operator class if its keys are bounding boxes, and otherwise NULL. */
const IndexClass *box_class_of(Oid type);

#endif
