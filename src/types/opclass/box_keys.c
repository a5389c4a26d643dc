/*
 * types/opclass/box_keys.c: the keys of bounding boxes, and the search among them (see box_keys.h).
 *
 * In each size class the wanted lower left corners form a rectangle. A search is one range of keys: from a key outside
 * the rectangle it skips to where the Z-order enters it again, or to the next size class. So it spends nothing on
 * classes and areas that have no entries.
 */
#include "types/opclass/box_keys.h"

#include "base/try.h"
#include "types/geometry/geometry.h"
#include "types/opclass/interval.h"

enum { KEY_LOW_AT = 1, KEY_HIGH_AT = BOX_KEY_CORNER_BYTES, KEY_BYTES = 33 };
/* How often a search whose ranges are recorded halves the rectangle. Each part is one range. */
enum { POINT_SPLITS = 5, BOX_SPLITS = 3 };

/* ---- Z-order: the bits of x and y take turns ---- */

static uint64_t spread(uint64_t half)
{
    half = (half | half << 16) & UINT64_C(0x0000ffff0000ffff);
    half = (half | half << 8) & UINT64_C(0x00ff00ff00ff00ff);
    half = (half | half << 4) & UINT64_C(0x0f0f0f0f0f0f0f0f);
    half = (half | half << 2) & UINT64_C(0x3333333333333333);
    return (half | half << 1) & UINT64_C(0x5555555555555555);
}

static inline uint64_t gather(uint64_t word)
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

static inline uint64_t corner_of(Str key, unsigned dimension)
{
    const unsigned shift = dimension == AXIS_X ? 1 : 0;
    return gather(load_be64(key.p + KEY_LOW_AT) >> shift) << 32 | gather(load_be64(key.p + KEY_LOW_AT + 8) >> shift);
}

/*
 * The keys of a rectangle lie between those of its two corners, with others among them. Halving it at the first bit in
 * which these differ leaves out the longest run of others (Tropf and Herzog, 1981). *io keeps the lower half.
 */
static bool halve(Extent io[AXES], Extent out_upper[AXES])
{
    const uint64_t differ_x = io[AXIS_X].from ^ io[AXIS_X].to, differ = differ_x | (io[AXIS_Y].from ^ io[AXIS_Y].to);
    if (differ == 0) {
        return false;
    }
    const unsigned bit = 63U - (unsigned)__builtin_clzll(differ), axis = differ_x >> bit != 0 ? AXIS_X : AXIS_Y;
    memcpy(out_upper, io, AXES * sizeof *io);
    out_upper[axis].from = io[axis].to >> bit << bit;
    io[axis].to = out_upper[axis].from - 1;
    return true;
}

/* In Z-order: the axis with the higher differing bit decides. */
static bool comes_before(uint64_t x, uint64_t y, uint64_t other_x, uint64_t other_y)
{
    const uint64_t differ_x = x ^ other_x, differ_y = y ^ other_y;
    return differ_x < differ_y && differ_x < (differ_x ^ differ_y) ? y < other_y : x < other_x;
}

/* Cuts the rectangle so that it begins at its first point from (x, y) on. False: it has none. */
static bool cut_before(uint64_t x, uint64_t y, Extent io[AXES])
{
    Extent upper[AXES];
    if (comes_before(io[AXIS_X].to, io[AXIS_Y].to, x, y)) {
        return false;
    }
    if (extent_has(io[AXIS_X], x) && extent_has(io[AXIS_Y], y)) {
        io[AXIS_X].from = x;
        io[AXIS_Y].from = y;
    }
    while (comes_before(io[AXIS_X].from, io[AXIS_Y].from, x, y) && halve(io, upper)) {
        if (comes_before(io[AXIS_X].to, io[AXIS_Y].to, x, y)) {
            memcpy(io, upper, sizeof upper);
        }
    }
    return true;
}

/* ---- keys ---- */

Status box_keys(const BoxClass *class, FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    char key[KEY_BYTES];
    Rect r;
    TRY(class->rect(fx, t->oid, value, &r));
    if (!rect_exists(&r)) {
        return ST_OK;
    }
    const Extent x = {coordinate_of_double(r.low[AXIS_X]), coordinate_of_double(r.high[AXIS_X])};
    const Extent y = {coordinate_of_double(r.low[AXIS_Y]), coordinate_of_double(r.high[AXIS_Y])};
    const unsigned size = size_class((x.to - x.from) | (y.to - y.from));
    put_corner(size, x.from, y.from, key);
    store_be64(key + KEY_HIGH_AT, x.to);
    store_be64(key + KEY_HIGH_AT + 8, y.to);
    index_keys_add(out_keys, (Str){key, size > 0 ? KEY_BYTES : KEY_HIGH_AT});
    return ST_OK;
}

void box_corner_key(const Rect *r, char out_key[BOX_KEY_CORNER_BYTES])
{
    put_corner(0, coordinate_of_double(r->low[AXIS_X]), coordinate_of_double(r->low[AXIS_Y]), out_key);
}

/* The corners between two lie in the rectangle of their common first bits. */
Rect box_keys_between(Str low, Str high)
{
    Rect r = {{-HUGE_VAL, -HUGE_VAL}, {HUGE_VAL, HUGE_VAL}};
    const unsigned size = (uint8_t)low.p[0];
    if (low.p[0] != high.p[0] || size >= SIZE_CLASSES) {
        return r;
    }
    const uint64_t corner[AXES] = {corner_of(low, AXIS_X), corner_of(low, AXIS_Y)};
    uint64_t free[AXES] = {0, 0};
    if (low.p != high.p) {
        const uint64_t differ_x = corner[AXIS_X] ^ corner_of(high, AXIS_X);
        free[AXIS_Y] = UINT64_MAX >> __builtin_clzll(differ_x | (corner[AXIS_Y] ^ corner_of(high, AXIS_Y)) | 1);
        free[AXIS_X] = differ_x > free[AXIS_Y] / 2 ? free[AXIS_Y] : free[AXIS_Y] / 2;
    }
    for (size_t d = 0; d < AXES; d++) {
        const uint64_t from = corner[d] & ~free[d];
        uint64_t to = 0;
        if (low.p == high.p && low.len == KEY_BYTES) {
            to = load_be64(low.p + KEY_HIGH_AT + 8 * d);
        } else if (__builtin_add_overflow(corner[d] | free[d], size_class_max(size), &to)) {
            to = UINT64_MAX;
        }
        r.low[d] = double_of_coordinate(from - (from > 0));
        r.high[d] = double_of_coordinate(to + (to < UINT64_MAX));
    }
    return r;
}

/* ---- search ---- */

static bool has_ends(const void *arg, Str key)
{
    const Ends *ends = arg;
    bool has = key.len == KEY_BYTES || key.len == KEY_HIGH_AT;
    for (size_t d = AXIS_X; has && d < AXES; d++) {
        const uint64_t low = corner_of(key, (unsigned)d);
        const uint64_t high = key.len == KEY_BYTES ? load_be64(key.p + KEY_HIGH_AT + 8 * d) : low;
        has = extent_has(ends[d].low, low) && extent_has(ends[d].high, high);
    }
    return has;
}

/* Where the lower left corners of a size class are wanted. False: nowhere. */
static bool wanted_corners(const Ends ends[AXES], unsigned size, Extent out[AXES])
{
    out[AXIS_X] = lower_ends(&ends[AXIS_X], size);
    out[AXIS_Y] = lower_ends(&ends[AXIS_Y], size);
    return out[AXIS_X].from <= out[AXIS_X].to && out[AXIS_Y].from <= out[AXIS_Y].to;
}

static size_t skip_to_ends(const void *arg, Str key, char *out_next)
{
    ASSERT(key.len >= KEY_HIGH_AT);
    uint64_t x = corner_of(key, AXIS_X), y = corner_of(key, AXIS_Y);
    for (unsigned size = (uint8_t)key.p[0]; size < SIZE_CLASSES; size++, x = y = 0) {
        Extent corners[AXES];
        if (wanted_corners(arg, size, corners) && cut_before(x, y, corners)) {
            put_corner(size, corners[AXIS_X].from, corners[AXIS_Y].from, out_next);
            return KEY_HIGH_AT;
        }
    }
    return 0;
}

typedef struct Cover {
    IndexSearch *s;
    const Ends *ends; /* [AXES] */
    unsigned size;
    KeyTest *any;
} Cover;

/* Unless it is recorded, the range goes on through all larger size classes. */
static void cover_corners(const Cover *c, Extent corners[AXES], unsigned splits)
{
    Extent upper[AXES];
    char from[KEY_HIGH_AT], to[KEY_HIGH_AT];
    while (splits > 0 && halve(corners, upper)) {
        cover_corners(c, upper, --splits);
    }
    put_corner(c->size, corners[AXIS_X].from, corners[AXIS_Y].from, from);
    put_corner(c->size, corners[AXIS_X].to, corners[AXIS_Y].to, to);
    KeyTest *range = key_between(c->s, (KeyBound){.bytes = {from, sizeof from}},
                                 (KeyBound){.bytes = {to, c->s->is_recorded ? sizeof to : 0}}, has_ends, c->ends);
    range->skip = skip_to_ends;
    key_add(c->any, range);
}

static Extent near(const BoxClass *class, double at)
{
    const double margin = box_margin(class, at);
    return (Extent){coordinate_of_double(at - margin), coordinate_of_double(at + margin)};
}

static Ends wanted_ends(int strategy, int dimension, Extent low, Extent high)
{
    Ends ends = ENDS_ANYWHERE;
    switch (strategy) {
    case BOX_NEAR:
    case BOX_OVERLAPS: return (Ends){{0, high.to}, {low.from, UINT64_MAX}};
    case BOX_CONTAINS: return (Ends){{0, low.to}, {high.from, UINT64_MAX}};
    case BOX_CONTAINED: return (Ends){{low.from, high.to}, {low.from, high.to}};
    case BOX_SAME: return (Ends){low, high};
    default: break;
    }
    if (strategy % AXES != dimension) {
        return ends;
    }
    switch (strategy - dimension) {
    case BOX_BEFORE: ends.high.to = low.to; return ends;
    case BOX_AFTER: ends.low.from = high.from; return ends;
    case BOX_NOT_BEYOND_END: ends.high.to = high.to; return ends;
    default: ends.low.from = low.from; return ends;
    }
}

static Status add_ranges(const BoxClass *class, IndexSearch *s, const Rect *query, KeyTest *any)
{
    Ends *ends = ARENA_ARRAY(s->fx->arena, Ends, AXES);
    if (ends == NULL) {
        return ctx_nomem(s->fx->cx, AXES * sizeof *ends);
    }
    for (int d = 0; d < AXES; d++) {
        ends[d] = wanted_ends(s->strategy, d, near(class, query->low[d]), near(class, query->high[d]));
    }
    for (Cover c = {s, ends, 0, any}; c.size < (s->column->oid == OID_POINT ? 1 : SIZE_CLASSES); c.size++) {
        Extent corners[AXES];
        if (!wanted_corners(ends, c.size, corners)) {
            continue;
        }
        if (!s->is_recorded) {
            cover_corners(&c, corners, 0);
            break;
        }
        cover_corners(&c, corners, c.size == 0 ? POINT_SPLITS : BOX_SPLITS);
    }
    return ST_OK;
}

Status box_search(const BoxClass *class, IndexSearch *s, KeyTest **out_test)
{
    Rect query, turns[BOX_TURNS_MAX];
    TRY(box_reach(class, s->fx, s->query_type->oid, s->query, s->strategy == BOX_NEAR ? s->distance : 0, &query));
    if (!rect_exists(&query)) {
        *out_test = key_test(s, class->boxless_may_match ? KEY_ALL : s->strategy == BOX_SAME ? KEY_KEYLESS : KEY_NONE);
        return ST_OK;
    }
    *out_test = key_add(key_test(s, KEY_OR), key_test(s, class->boxless_may_match ? KEY_KEYLESS : KEY_NONE));
    for (unsigned i = box_turns(class, &query, turns); i-- > 0;) {
        TRY(add_ranges(class, s, &turns[i], *out_test));
    }
    return ST_OK;
}
