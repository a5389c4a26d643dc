/*
 * types/opclass/geometry.c: the classes of box, point, polygon and circle. The last two count as the boxes around them.
 *
 * A box with a NaN or with its corners exchanged has no key, and is a candidate for every search.
 */
#include "types/geometry/geometry.h"

#include "types/opclass/box_keys.h"

static Box box_of(Oid type, const void *value)
{
    Point point;
    switch (type) {
    case OID_BOX: return box_load(value);
    case OID_POLYGON: return path_bounds(path_load(value));
    case OID_CIRCLE: return circle_bounds(circle_load(value));
    default: memcpy(&point, value, sizeof point); return (Box){point, point};
    }
}

static Status shape_rect(FnCtx *fx, Oid type, const void *value, Rect *out)
{
    const Box box = box_of(type, value);
    (void)fx;
    *out = (Rect){{box.low.x, box.low.y}, {box.high.x, box.high.y}};
    return ST_OK;
}

/* The margins are the tolerance of the operators, and more than their rounding adds to it. */
static const BoxClass SHAPES = {
    .rect = shape_rect, .margin = 4e-6, .relative_margin = 1e-15, .boxless_may_match = true};

static Status shape_keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    return box_keys(&SHAPES, fx, t, value, out_keys);
}

static Status shape_search(IndexSearch *s, KeyTest **out_test)
{
    return box_search(&SHAPES, s, out_test);
}

static const IndexOperator point_distances[] = {{"point_distance", 0, 0}, {"point_distance", 1, 0}};
static const IndexOperator box_distances[] = {{"dist_bp", 0, 0},    {"dist_pb", 1, 0},     {"dist_polyp", 0, 0},
                                              {"dist_ppoly", 1, 0}, {"dist_cpoint", 0, 0}, {"dist_pc", 1, 0}};

/* clang-format off */
static const IndexOperator point_operators[] = {
    {"on_pb", 0, BOX_CONTAINED}, {"box_contain_pt", 1, BOX_CONTAINED}, {"point_eq", 0, BOX_SAME}, {"point_eq", 1, BOX_SAME},
    {"pt_contained_poly", 0, BOX_CONTAINED}, {"poly_contain_pt", 1, BOX_CONTAINED},
    {"pt_contained_circle", 0, BOX_CONTAINED}, {"circle_contain_pt", 1, BOX_CONTAINED},
    {"point_left", 0, BOX_BEFORE + AXIS_X}, {"point_left", 1, BOX_AFTER + AXIS_X}, {"point_right", 0, BOX_AFTER + AXIS_X}, {"point_right", 1, BOX_BEFORE + AXIS_X},
    {"point_below", 0, BOX_BEFORE + AXIS_Y}, {"point_below", 1, BOX_AFTER + AXIS_Y}, {"point_above", 0, BOX_AFTER + AXIS_Y}, {"point_above", 1, BOX_BEFORE + AXIS_Y},
};
#define AREA_OPERATORS(type, holds_point) \
    {type "_overlap", 0, BOX_OVERLAPS}, {type "_overlap", 1, BOX_OVERLAPS}, {type "_same", 0, BOX_SAME}, {type "_same", 1, BOX_SAME}, \
    {type "_contain", 0, BOX_CONTAINS}, {type "_contain", 1, BOX_CONTAINED}, {type "_contained", 0, BOX_CONTAINED}, {type "_contained", 1, BOX_CONTAINS}, \
    {type "_contain_pt", 0, BOX_CONTAINS}, {holds_point, 1, BOX_CONTAINS}, \
    {type "_left", 0, BOX_BEFORE + AXIS_X}, {type "_left", 1, BOX_AFTER + AXIS_X}, {type "_right", 0, BOX_AFTER + AXIS_X}, {type "_right", 1, BOX_BEFORE + AXIS_X}, \
    {type "_below", 0, BOX_BEFORE + AXIS_Y}, {type "_below", 1, BOX_AFTER + AXIS_Y}, {type "_above", 0, BOX_AFTER + AXIS_Y}, {type "_above", 1, BOX_BEFORE + AXIS_Y}, \
    {type "_overleft", 0, BOX_NOT_BEYOND_END + AXIS_X}, {type "_overright", 0, BOX_NOT_BEYOND_START + AXIS_X}, \
    {type "_overbelow", 0, BOX_NOT_BEYOND_END + AXIS_Y}, {type "_overabove", 0, BOX_NOT_BEYOND_START + AXIS_Y}
static const IndexOperator box_operators[] = {
    AREA_OPERATORS("box", "on_pb"),
    AREA_OPERATORS("poly", "pt_contained_poly"),
    AREA_OPERATORS("circle", "pt_contained_circle"),
};
/* clang-format on */

const IndexClass INDEX_CLASS_POINT = {.keys = shape_keys,
                                      .search = shape_search,
                                      .operators = point_operators,
                                      .n_operators = ARRAY_LEN(point_operators),
                                      .distances = point_distances,
                                      .n_distances = ARRAY_LEN(point_distances),
                                      .boxes = &SHAPES,
                                      .one_key = true};
const IndexClass INDEX_CLASS_BOX = {.keys = shape_keys,
                                    .search = shape_search,
                                    .operators = box_operators,
                                    .n_operators = ARRAY_LEN(box_operators),
                                    .distances = box_distances,
                                    .n_distances = ARRAY_LEN(box_distances),
                                    .boxes = &SHAPES,
                                    .one_key = true};
