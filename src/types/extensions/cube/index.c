/*
 * types/extensions/cube/index.c: gist_cube_ops. The key of a cube is that of its box in the first two dimensions.
 *
 * `a @> b` asks nothing of the dimensions that only `a` has. So a search allows for a `b` with fewer than two.
 */
#include <math.h>

#include "types/extensions/cube/cube.h"
#include "types/geometry/geometry.h"

enum { OVERLAPS, CONTAINS, CONTAINED, EQUALS };

static Box box_of(const Cube *c)
{
    return (Box){.high = {cube_high(c, 0), cube_high(c, 1)}, .low = {cube_low(c, 0), cube_low(c, 1)}};
}

/* A cube without dimensions has no key, so every search finds it. */
static Status keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    (void)t;
    const ValueType type = value_type_of(OID_BOX);
    Cube c;
    cube_load(value, &c);
    const Box box = box_of(&c);
    const StrView view = strview_make((const char *)&box, sizeof box);
    return c.n > 0 ? INDEX_CLASS_BOX.keys(fx, &type, &view, out_keys) : ST_OK;
}

/* Adds the test for `column function box`, which keeps nothing of the box. */
static Status add_search(IndexSearch *s, const char *function, Box box, KeyTest *any)
{
    const ValueType type = value_type_of(OID_BOX);
    const StrView view = strview_make((const char *)&box, sizeof box);
    const IndexSearch asked = *s;
    KeyTest *test = NULL;
    s->strategy = index_class_strategy(&INDEX_CLASS_BOX, function);
    s->query_type = &type;
    s->query = &view;
    const Status st = INDEX_CLASS_BOX.search(s, &test);
    s->strategy = asked.strategy;
    s->query_type = asked.query_type;
    s->query = asked.query;
    if (st == ST_OK) {
        key_add(any, test);
    }
    return st;
}

static Status search(IndexSearch *s, KeyTest **out_test)
{
    static const char *const functions[] = {"box_overlap", "box_contain", "box_contained", "box_same"};
    Cube query;
    cube_load(s->query, &query);
    Box box = box_of(&query);
    *out_test = key_test(s, query.n > 0 ? KEY_OR : KEY_ALL);
    if (query.n == 0) {
        return ST_OK;
    }
    if (s->strategy == CONTAINS && query.n == 1) {
        box.low.y = -INFINITY;
        box.high.y = INFINITY;
        return add_search(s, functions[OVERLAPS], box, *out_test);
    }
    TRY(add_search(s, functions[s->strategy], box, *out_test));
    if (s->strategy != CONTAINED || (box.low.y <= 0 && box.high.y >= 0)) {
        return ST_OK;
    }
    box.low.y = box.high.y = 0;
    return add_search(s, functions[CONTAINED], box, *out_test);
}

static const IndexOperator operators[] = {
    {"cube_overlap", 0, OVERLAPS},   {"cube_overlap", 1, OVERLAPS},    {"cube_contains", 0, CONTAINS},
    {"cube_contains", 1, CONTAINED}, {"cube_contained", 0, CONTAINED}, {"cube_contained", 1, CONTAINS},
    {"extension_eq", 0, EQUALS},     {"extension_eq", 1, EQUALS},
};

const IndexClass INDEX_CLASS_CUBE = {
    .keys = keys, .search = search, .operators = operators, .n_operators = ARRAY_LEN(operators), .one_key = true};
