/*
 * types/opclass/geometry.c: the classes of box, point, polygon and circle. The last two count as the boxes around them.
 *
 * A box is an interval in each dimension (interval.h), and a point is a box of size zero. A key is the size class of the
 * longer side, the lower left corner in Z-order, and the upper right corner, unless the class is 0. A box with a NaN or
 * with its corners exchanged has no key, and is a candidate for every search.
 */
#include "types/geometry/geometry.h"

#include "base/try.h"
#include "types/opclass/interval.h"

enum { KEY_LOW_AT = 1, KEY_HIGH_AT = 17, KEY_BYTES = 33 };
/* How often the area of the lower left corners is halved. Each part is one run of keys. */
enum { POINT_SPLITS = 5, BOX_SPLITS = 3 };
/* The lowest bit of a strategy from BEFORE on is the dimension. */
enum { OVERLAPS, CONTAINS, CONTAINED, SAME, BEFORE = 4, AFTER = 6, NOT_BEYOND_END = 8, NOT_BEYOND_START = 10 };
enum { X, Y, DIMENSIONS };

static const double MARGIN = 4e-6; /* the tolerance of the operators, and more than their rounding adds to it */

/* ---- Z-order: the bits of x and y take turns ---- */

static uint64_t spread(uint64_t half)
{
    half = (half | half << 16) & UINT64_C(0x0000ffff0000ffff);
    half = (half | half << 8) & UINT64_C(0x00ff00ff00ff00ff);
    half = (half | half << 4) & UINT64_C(0x0f0f0f0f0f0f0f0f);
    half = (half | half << 2) & UINT64_C(0x3333333333333333);
    return (half | half << 1) & UINT64_C(0x5555555555555555);
}

static uint64_t gather(uint64_t word)
{
    word &= UINT64_C(0x5555555555555555);
    word = (word | word >> 1) & UINT64_C(0x3333333333333333);
    word = (word | word >> 2) & UINT64_C(0x0f0f0f0f0f0f0f0f);
    word = (word | word >> 4) & UINT64_C(0x00ff00ff00ff00ff);
    word = (word | word >> 8) & UINT64_C(0x0000ffff0000ffff);
    return (word | word >> 16) & UINT32_MAX;
}

static void put_corner(unsigned size, uint64_t x, uint64_t y, char *out_key)
{
    out_key[0] = (char)size;
    store_be64(out_key + KEY_LOW_AT, spread(x >> 32) << 1 | spread(y >> 32));
    store_be64(out_key + KEY_LOW_AT + 8, spread(x & UINT32_MAX) << 1 | spread(y & UINT32_MAX));
}

static uint64_t corner_of(Str key, unsigned dimension)
{
    const unsigned shift = dimension == X ? 1 : 0;
    return gather(load_be64(key.p + KEY_LOW_AT) >> shift) << 32 | gather(load_be64(key.p + KEY_LOW_AT + 8) >> shift);
}

/* ---- keys ---- */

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

static bool is_regular(const Box *box)
{
    return box->low.x <= box->high.x && box->low.y <= box->high.y;
}

static Status shape_keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    char key[KEY_BYTES];
    const Box box = box_of(t->oid, value);
    (void)fx;
    if (!is_regular(&box)) {
        return ST_OK;
    }
    const Extent x = {coordinate_of_double(box.low.x), coordinate_of_double(box.high.x)};
    const Extent y = {coordinate_of_double(box.low.y), coordinate_of_double(box.high.y)};
    const unsigned size = size_class((x.to - x.from) | (y.to - y.from));
    put_corner(size, x.from, y.from, key);
    store_be64(key + KEY_HIGH_AT, x.to);
    store_be64(key + KEY_HIGH_AT + 8, y.to);
    index_keys_add(out_keys, (Str){key, size > 0 ? KEY_BYTES : KEY_HIGH_AT});
    return ST_OK;
}

/* ---- search ---- */

static bool has_ends(const void *arg, Str key)
{
    const Ends *ends = arg;
    bool has = key.len == KEY_BYTES || key.len == KEY_HIGH_AT;
    for (size_t d = X; has && d < DIMENSIONS; d++) {
        const uint64_t low = corner_of(key, (unsigned)d);
        const uint64_t high = key.len == KEY_BYTES ? load_be64(key.p + KEY_HIGH_AT + 8 * d) : low;
        has = extent_has(ends[d].low, low) && extent_has(ends[d].high, high);
    }
    return has;
}

typedef struct Cover {
    IndexSearch *s;
    const Ends *ends; /* [DIMENSIONS] */
    unsigned size;
    KeyTest *any;
} Cover;

/*
 * The keys of an area lie between those of its two corners, with others among them. Halving the area at the first bit in
 * which these differ leaves out the longest run of others (Tropf and Herzog, 1981).
 */
static void cover_area(const Cover *c, Extent x, Extent y, unsigned splits)
{
    const uint64_t differ_x = x.from ^ x.to, differ_y = y.from ^ y.to;
    if (splits == 0 || (differ_x | differ_y) == 0) {
        char from[KEY_HIGH_AT], to[KEY_HIGH_AT];
        put_corner(c->size, x.from, y.from, from);
        put_corner(c->size, x.to, y.to, to);
        key_add(c->any, key_between(c->s, (KeyBound){.bytes = {from, sizeof from}},
                                    (KeyBound){.bytes = {to, sizeof to}}, has_ends, c->ends));
        return;
    }
    const unsigned bit = 63U - (unsigned)__builtin_clzll(differ_x | differ_y);
    const bool by_x = (differ_x >> bit & 1) != 0;
    const Extent whole = by_x ? x : y;
    const Extent upper = {whole.to >> bit << bit, whole.to}, lower = {whole.from, upper.from - 1};
    cover_area(c, by_x ? lower : x, by_x ? y : lower, splits - 1);
    cover_area(c, by_x ? upper : x, by_x ? y : upper, splits - 1);
}

static Extent near(double at)
{
    return (Extent){coordinate_of_double(at - MARGIN), coordinate_of_double(at + MARGIN)};
}

static Ends wanted_ends(int strategy, int dimension, Extent low, Extent high)
{
    Ends ends = ENDS_ANYWHERE;
    switch (strategy) {
    case OVERLAPS: return (Ends){{0, high.to}, {low.from, UINT64_MAX}};
    case CONTAINS: return (Ends){{0, low.to}, {high.from, UINT64_MAX}};
    case CONTAINED: return (Ends){{low.from, high.to}, {low.from, high.to}};
    case SAME: return (Ends){low, high};
    default: break;
    }
    if (strategy % DIMENSIONS != dimension) {
        return ends;
    }
    switch (strategy - dimension) {
    case BEFORE: ends.high.to = low.to; return ends;
    case AFTER: ends.low.from = high.from; return ends;
    case NOT_BEYOND_END: ends.high.to = high.to; return ends;
    default: ends.low.from = low.from; return ends;
    }
}

static Status shape_search(IndexSearch *s, KeyTest **out_test)
{
    const Box query = box_of(s->query_type->oid, s->query);
    const bool points = s->column->oid == OID_POINT;
    if (!is_regular(&query)) {
        *out_test = key_test(s, KEY_ALL);
        return ST_OK;
    }
    Ends *ends = ARENA_ARRAY(s->fx->arena, Ends, DIMENSIONS);
    if (ends == NULL) {
        return ctx_nomem(s->fx->cx, DIMENSIONS * sizeof *ends);
    }
    ends[X] = wanted_ends(s->strategy, X, near(query.low.x), near(query.high.x));
    ends[Y] = wanted_ends(s->strategy, Y, near(query.low.y), near(query.high.y));
    Cover cover = {.s = s, .ends = ends, .any = key_add(key_test(s, KEY_OR), key_test(s, KEY_KEYLESS))};
    for (; cover.size < (points ? 1 : SIZE_CLASSES); cover.size++) {
        const Extent x = lower_ends(&ends[X], cover.size), y = lower_ends(&ends[Y], cover.size);
        if (x.from <= x.to && y.from <= y.to) {
            cover_area(&cover, x, y, points ? POINT_SPLITS : BOX_SPLITS);
        }
    }
    *out_test = cover.any;
    return ST_OK;
}

/* ---- distance ---- */

/* From a number to the coordinates that differ from `corner` only in their `free` bits. */
static double gap(double at, uint64_t corner, uint64_t free)
{
    const uint64_t from = corner & ~free, to = corner | free;
    return fmax(0,
                fmax(double_of_coordinate(from - (from > 0)) - at, at - double_of_coordinate(to + (to < UINT64_MAX))));
}

/* The keys between two lie in the rectangle of their common first bits. */
static double point_least_distance(const void *query, Str low, Str high)
{
    const double rounding = 1e-12;
    const Point at = box_of(OID_POINT, query).low;
    if (low.len != KEY_HIGH_AT || high.len != KEY_HIGH_AT) {
        return 0;
    }
    const uint64_t x = corner_of(low, X), y = corner_of(low, Y), differ_x = x ^ corner_of(high, X);
    const uint64_t differ = differ_x | (y ^ corner_of(high, Y));
    const uint64_t free = differ != 0 ? UINT64_MAX >> __builtin_clzll(differ) : 0;
    return hypot(gap(at.x, x, differ_x > free / 2 ? free : free / 2), gap(at.y, y, free)) * (1 - rounding);
}

static const IndexOperator point_distances[] = {{"point_distance", 0, 0}, {"point_distance", 1, 0}};

/* clang-format off */
static const IndexOperator point_operators[] = {
    {"on_pb", 0, CONTAINED}, {"box_contain_pt", 1, CONTAINED}, {"point_eq", 0, SAME}, {"point_eq", 1, SAME},
    {"pt_contained_poly", 0, CONTAINED}, {"poly_contain_pt", 1, CONTAINED},
    {"pt_contained_circle", 0, CONTAINED}, {"circle_contain_pt", 1, CONTAINED},
    {"point_left", 0, BEFORE + X}, {"point_left", 1, AFTER + X}, {"point_right", 0, AFTER + X}, {"point_right", 1, BEFORE + X},
    {"point_below", 0, BEFORE + Y}, {"point_below", 1, AFTER + Y}, {"point_above", 0, AFTER + Y}, {"point_above", 1, BEFORE + Y},
};
#define AREA_OPERATORS(type, holds_point) \
    {type "_overlap", 0, OVERLAPS}, {type "_overlap", 1, OVERLAPS}, {type "_same", 0, SAME}, {type "_same", 1, SAME}, \
    {type "_contain", 0, CONTAINS}, {type "_contain", 1, CONTAINED}, {type "_contained", 0, CONTAINED}, {type "_contained", 1, CONTAINS}, \
    {type "_contain_pt", 0, CONTAINS}, {holds_point, 1, CONTAINS}, \
    {type "_left", 0, BEFORE + X}, {type "_left", 1, AFTER + X}, {type "_right", 0, AFTER + X}, {type "_right", 1, BEFORE + X}, \
    {type "_below", 0, BEFORE + Y}, {type "_below", 1, AFTER + Y}, {type "_above", 0, AFTER + Y}, {type "_above", 1, BEFORE + Y}, \
    {type "_overleft", 0, NOT_BEYOND_END + X}, {type "_overright", 0, NOT_BEYOND_START + X}, \
    {type "_overbelow", 0, NOT_BEYOND_END + Y}, {type "_overabove", 0, NOT_BEYOND_START + Y}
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
                                      .least_distance = point_least_distance,
                                      .one_key = true};
const IndexClass INDEX_CLASS_BOX = {.keys = shape_keys,
                                    .search = shape_search,
                                    .operators = box_operators,
                                    .n_operators = ARRAY_LEN(box_operators),
                                    .one_key = true};
