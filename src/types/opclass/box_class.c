/*
 * types/opclass/box_class.c: distances between bounding boxes, in a plane and on a globe (see box_keys.h).
 */
#include "base/minmax.h"
#include "base/try.h"
#include "types/extensions/extension.h"
#include "types/geometry/geometry.h"
#include "types/opclass/box_keys.h"

static const double DEGREE = M_PI / 180, ROUNDING = 1e-9;

static double greater(double a, double b)
{
    return MAX(a, b);
}

static double farthest_latitude(const Rect *r)
{
    return greater(-r->low[AXIS_Y], r->high[AXIS_Y]);
}

/* A circle of radius a around latitude b spans asin(sin a / cos b) of longitude each way, unless it holds a pole. */
static void widen_on_globe(const BoxClass *class, double radians, Rect *io)
{
    const double degrees = radians / DEGREE + class->margin, latitude = farthest_latitude(io);
    const double sideways =
        latitude + degrees < 90 ? asin(fmin(1, sin(degrees * DEGREE) / cos(latitude * DEGREE))) / DEGREE : 360;
    *io = (Rect){{io->low[AXIS_X] - sideways, io->low[AXIS_Y] - degrees},
                 {io->high[AXIS_X] + sideways, io->high[AXIS_Y] + degrees}};
    if (io->high[AXIS_X] - io->low[AXIS_X] >= 360) {
        io->low[AXIS_X] = -180;
        io->high[AXIS_X] = 180;
    } else if (io->low[AXIS_X] < -180) {
        io->low[AXIS_X] += 360;
        io->high[AXIS_X] += 360;
    }
}

Status box_reach(const BoxClass *class, FnCtx *fx, Oid type, const void *value, double distance, Rect *out)
{
    double radius = 1;
    TRY(class->rect(fx, type, value, out));
    if (!rect_exists(out)) {
        return ST_OK;
    }
    distance = isnan(distance) ? HUGE_VAL : greater(0, distance) * (1 + ROUNDING);
    if (class->globe_radius == NULL) {
        *out = (Rect){{out->low[AXIS_X] - distance, out->low[AXIS_Y] - distance},
                      {out->high[AXIS_X] + distance, out->high[AXIS_Y] + distance}};
        return ST_OK;
    }
    if (distance > 0) {
        TRY(class->globe_radius(fx, value, &radius));
    }
    widen_on_globe(class, distance / radius, out);
    return ST_OK;
}

unsigned box_turns(const BoxClass *class, const Rect *r, Rect out[BOX_TURNS_MAX])
{
    static const double turns[BOX_TURNS_MAX] = {0, 360, -360};
    const unsigned n = class->globe_radius == NULL ? 1 : r->high[AXIS_X] < 180 ? 2 : 3;
    for (unsigned i = 0; i < n; i++) {
        out[i] = (Rect){{r->low[AXIS_X] + turns[i], r->low[AXIS_Y]}, {r->high[AXIS_X] + turns[i], r->high[AXIS_Y]}};
    }
    return n;
}

static inline double gap(const BoxClass *class, const Rect *a, const Rect *b, unsigned axis, double turn)
{
    const double to = greater(a->low[axis] + turn, b->low[axis]);
    const double from = -greater(-a->high[axis] - turn, -b->high[axis]);
    return greater(to - from - box_margin(class, from) - box_margin(class, to), 0); /* 0 for NaN */
}

/* On a globe it is the haversine formula, with the least value of each term. */
double box_least_distance(const BoxClass *class, const Rect *a, const Rect *b)
{
    const double x = gap(class, a, b, AXIS_X, 0), y = gap(class, a, b, AXIS_Y, 0);
    if (class->globe_radius == NULL) {
        const double square = x * x + y * y;
        return (isfinite(square) ? sqrt(square) : hypot(x, y)) * (1 - ROUNDING);
    }
    const double around = fmin(x, fmin(gap(class, a, b, AXIS_X, 360), gap(class, a, b, AXIS_X, -360)));
    const double east = sin(fmin(180, around) * DEGREE / 2), north = sin(fmin(180, y) * DEGREE / 2);
    const double narrowing =
        cos(fmin(90, farthest_latitude(a)) * DEGREE) * cos(fmin(90, farthest_latitude(b)) * DEGREE);
    return 2 * asin(sqrt(fmin(1, north * north + narrowing * east * east)) * (1 - ROUNDING));
}

const IndexClass *box_class_of(Oid type)
{
    if (!oid_is_of_extension(type)) {
        const bool is_area = type == OID_BOX || type == OID_POLYGON || type == OID_CIRCLE;
        return is_area ? &INDEX_CLASS_BOX : type == OID_POINT ? &INDEX_CLASS_POINT : NULL;
    }
    const Extension *e = extension_of(type);
    for (uint32_t i = 0; i < e->n_classes; i++) {
        const ExtensionClass *c = &e->classes[i];
        if (c->row.type == type && c->row.method == METHOD_GIST && c->row.is_default) {
            return c->code != NULL && c->code->boxes != NULL ? c->code : NULL;
        }
    }
    return NULL;
}
