/*
 * types/extensions/postgis/index/classes.c: the boxes by which geometries and geographies are indexed and joined.
 */
#include <float.h>

#include "base/minmax.h"
#include "types/extensions/postgis/index/index.h"
#include "types/extensions/postgis/library/library.h"
#include "types/extensions/postgis/measures/measures.h"
#include "types/opclass/box_keys.h"

#define NO_RECT ((Rect){{1, 1}, {0, 0}})
/* Two rows: the strategies if the indexed value is the first argument, and if it is the second. */
#define EITHER(kernel, first, second)                                                                                  \
    {"gis_" kernel, 0, first},                                                                                         \
    {                                                                                                                  \
        "gis_" kernel, 1, second                                                                                       \
    }
#define SYMMETRIC(kernel, strategy) EITHER(kernel, strategy, strategy)

/* ---- geometry ---- */

static double within_floats(double v)
{
    const double most = FLT_MAX;
    return v > most ? most : MAX(-most, v);
}

/*
 * Computes the rectangle under which a geometry is indexed. A point keeps its own coordinates, so that all points are
 * in one size class. The margin allows for its float box.
 */
static Status geometry_rect(FnCtx *fx, Oid type, const void *value, Rect *out)
{
    const Str stored = strview_str(value);
    const Ordinate *point = stored_point(stored);
    FloatBox box = {0};
    (void)fx, (void)type;
    *out = NO_RECT;
    if (point == NULL && !float_box_of(stored, &box)) {
        return ST_OK;
    }
    for (unsigned d = 0; d < AXES; d++) {
        out->low[d] = within_floats(point != NULL ? point[d] : (double)box.low[d]);
        out->high[d] = within_floats(point != NULL ? point[d] : (double)box.high[d]);
    }
    return ST_OK;
}

static const BoxClass GEOMETRY_BOXES = {.rect = geometry_rect, .margin = FLT_MIN, .relative_margin = 3 * FLT_EPSILON};

static Status geometry_keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    return box_keys(&GEOMETRY_BOXES, fx, t, value, out_keys);
}

static Status geometry_search(IndexSearch *s, KeyTest **out_test)
{
    return box_search(&GEOMETRY_BOXES, s, out_test);
}

static const IndexOperator geometry_operators[] = {
    SYMMETRIC("boxes_overlaps", BOX_OVERLAPS),
    SYMMETRIC("intersects", BOX_OVERLAPS),
    SYMMETRIC("dwithin", BOX_NEAR),
    EITHER("contains", BOX_CONTAINS, BOX_CONTAINED),
    EITHER("within", BOX_CONTAINED, BOX_CONTAINS),
    EITHER("containsproperly", BOX_CONTAINS, BOX_CONTAINED),
    EITHER("covers", BOX_CONTAINS, BOX_CONTAINED),
    EITHER("coveredby", BOX_CONTAINED, BOX_CONTAINS),
    SYMMETRIC("touches", BOX_OVERLAPS),
    SYMMETRIC("crosses", BOX_OVERLAPS),
    SYMMETRIC("overlaps", BOX_OVERLAPS),
    SYMMETRIC("equals", BOX_SAME),
    SYMMETRIC("boxes_overlaps_nd", BOX_OVERLAPS),
    SYMMETRIC("boxes_same", BOX_SAME),
    EITHER("boxes_contains", BOX_CONTAINS, BOX_CONTAINED),
    EITHER("boxes_within", BOX_CONTAINED, BOX_CONTAINS),
    EITHER("boxes_left", BOX_BEFORE + AXIS_X, BOX_AFTER + AXIS_X),
    EITHER("boxes_right", BOX_AFTER + AXIS_X, BOX_BEFORE + AXIS_X),
    EITHER("boxes_below", BOX_BEFORE + AXIS_Y, BOX_AFTER + AXIS_Y),
    EITHER("boxes_above", BOX_AFTER + AXIS_Y, BOX_BEFORE + AXIS_Y),
    {"gis_boxes_overleft", 0, BOX_NOT_BEYOND_END + AXIS_X},
    {"gis_boxes_overright", 0, BOX_NOT_BEYOND_START + AXIS_X},
    {"gis_boxes_overbelow", 0, BOX_NOT_BEYOND_END + AXIS_Y},
    {"gis_boxes_overabove", 0, BOX_NOT_BEYOND_START + AXIS_Y},
};
static const IndexOperator geometry_distances[] = {SYMMETRIC("distance_knn", 0), SYMMETRIC("boxes_distance", 0)};

const IndexClass INDEX_CLASS_GEOMETRY = {.keys = geometry_keys,
                                         .search = geometry_search,
                                         .operators = geometry_operators,
                                         .n_operators = ARRAY_LEN(geometry_operators),
                                         .distances = geometry_distances,
                                         .n_distances = ARRAY_LEN(geometry_distances),
                                         .boxes = &GEOMETRY_BOXES,
                                         .one_key = true};

/* ---- geography ---- */

/*
 * Rounds down by up to 15 cm. A key must not depend on the last bits of sin and atan2, which differ between C
 * libraries, so the steps are coarse and lie at no round number.
 */
static double grid_below(double degrees)
{
    const double steps = 0x1p20;
    return floor(degrees * steps - M_1_PI) / steps;
}

static Status geography_rect(FnCtx *fx, Oid type, const void *value, Rect *out)
{
    const Str stored = strview_str(value);
    const Ordinate *point = stored_point(stored);
    (void)type;
    if (point != NULL || stored_is_empty(stored)) {
        *out = point != NULL ? (Rect){{point[0], point[1]}, {point[0], point[1]}} : NO_RECT;
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(fx->arena);
    Geom g;
    TRY(geom_read(&(RowCall){.cx = fx->cx, .arena = fx->arena}, stored, &g));
    const GeomBox box = sphere_box(&g);
    arena_rewind(fx->arena, mark);
    *out = (Rect){{fmax(-180, grid_below(box.low[0])), grid_below(box.low[1])},
                  {-grid_below(-box.high[0]), -grid_below(-box.high[1])}};
    return ST_OK;
}

/* A spheroid curves most along the meridian at the equator. */
static Status least_radius(FnCtx *fx, const void *value, double *out)
{
    Spheroid s;
    TRY(srid_spheroid(&(RowCall){.fx = fx, .cx = fx->cx, .arena = fx->arena}, stored_srid(strview_str(value)), &s));
    *out = s.radius * (1 - s.flattening) * (1 - s.flattening);
    return ST_OK;
}

static const BoxClass GEOGRAPHY_BOXES = {.rect = geography_rect, .margin = 1e-7, .globe_radius = least_radius};

static Status geography_keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    return box_keys(&GEOGRAPHY_BOXES, fx, t, value, out_keys);
}

static Status geography_search(IndexSearch *s, KeyTest **out_test)
{
    return box_search(&GEOGRAPHY_BOXES, s, out_test);
}

static const IndexOperator geography_operators[] = {
    SYMMETRIC("geography_dwithin", BOX_NEAR),        SYMMETRIC("geography_overlaps", BOX_OVERLAPS),
    SYMMETRIC("geography_intersects", BOX_OVERLAPS), SYMMETRIC("geography_covers", BOX_OVERLAPS),
    SYMMETRIC("geography_coveredby", BOX_OVERLAPS),
};
static const IndexOperator geography_distances[] = {SYMMETRIC("geography_distance_knn", 0)};

const IndexClass INDEX_CLASS_GEOGRAPHY = {.keys = geography_keys,
                                          .search = geography_search,
                                          .operators = geography_operators,
                                          .n_operators = ARRAY_LEN(geography_operators),
                                          .distances = geography_distances,
                                          .n_distances = ARRAY_LEN(geography_distances),
                                          .boxes = &GEOGRAPHY_BOXES,
                                          .one_key = true};

/* At a pole all longitudes meet. */
static bool meet_on_globe(const Rect *a, const Rect *b)
{
    const double south = fmax(a->low[1], b->low[1]), north = fmin(a->high[1], b->high[1]);
    bool meet = south <= -90 || north >= 90;
    for (int turn = -360; turn <= 360; turn += 360) {
        meet |= a->low[0] + turn <= b->high[0] && b->low[0] <= a->high[0] + turn;
    }
    return meet && south <= north && rect_exists(a) && rect_exists(b);
}

/* The box of a constant is computed once for the batch. */
KERNEL_FN(k_geography_overlaps)
{
    Rect rects[2] = {NO_RECT, NO_RECT};
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        for (unsigned k = 0; k < 2; k++) {
            if (i == 0 || args[k]->kind != VEC_CONSTANT) {
                FAIL_IF(geography_rect(fx, OID_GEOGRAPHY, vec_at(args[k], row), &rects[k]));
            }
        }
        ((uint8_t *)out->data)[row] = meet_on_globe(&rects[0], &rects[1]);
    }
    return ST_OK;
}

KERNEL_LIST(gis_classes_kernels, K("gis_geography_overlaps", k_geography_overlaps))
