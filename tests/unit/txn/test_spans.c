/*
 * Sets of key ranges against a model: exact while they have room, never too small when they have not.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rng.h"
#include "txn/serial/spans.h"

typedef struct Key {
    uint8_t bytes[4];
    uint32_t len;
} Key;

typedef struct Added {
    uint64_t object;
    Key low, high;
    BTreeRange range;
    TxnColumns columns;
} Added;

/* Of few different bytes, the extremes among them; never 0xff alone, which no key follows. */
static BTreeBytes random_key(Rng *rng, Key *key)
{
    static const uint8_t bytes[] = {0, 1, 2, 0xfe, 0xff};
    key->len = 1 + (uint32_t)rng_below(rng, sizeof key->bytes);
    for (uint32_t i = 0; i < key->len; i++) {
        key->bytes[i] = bytes[rng_below(rng, sizeof bytes - (i == 0))];
    }
    return (BTreeBytes){key->bytes, key->len};
}

static BTreeBound random_bound(Rng *rng, Key *key)
{
    BTreeBound bound = {.key = random_key(rng, key)};
    bound.prefix = rng_below(rng, 2) == 0;
    bound.edge = rng_below(rng, 20) == 0 ? BTREE_UNBOUNDED : rng_below(rng, 2) == 0 ? BTREE_INCLUSIVE : BTREE_EXCLUSIVE;
    return bound;
}

/* `side` is 1 for a lower bound and -1 for an upper one. */
static bool within(BTreeBytes key, const BTreeBound *bound, int side)
{
    size_t len = bound->prefix && key.len > bound->key.len ? bound->key.len : key.len;
    int order = side * str_cmp((Str){(const char *)key.p, len}, (Str){(const char *)bound->key.p, bound->key.len});
    return bound->edge == BTREE_UNBOUNDED || order > 0 || (order == 0 && bound->edge == BTREE_INCLUSIVE);
}

static void compare(Rng *rng, const SpanSet *set, const Added *added, unsigned n, bool exact)
{
    Key buffer;
    BTreeBytes key = random_key(rng, &buffer);
    uint64_t object = rng_below(rng, 3);
    TxnColumns columns = 0;
    for (const Added *a = added; a < added + n; a++) {
        if (a->object == object && within(key, &a->range.lower, 1) && within(key, &a->range.upper, -1)) {
            columns |= a->columns;
        }
    }
    const KeySpan *span = spans_find(set, object, key);
    assert_true(span != NULL ? (columns & ~span->columns) == 0 : columns == 0);
    assert_true(!exact || span == NULL || columns != 0);
}

static void random_ranges(void **state)
{
    (void)state;
    Budget budget;
    budget_init(&budget, "test", NULL, 0, 0);
    for (uint64_t seed = 0; seed < 400; seed++) {
        const bool exact = seed % 2 == 0;
        Added added[60];
        SpanSet set;
        Rng rng;
        rng_seed(&rng, seed);
        spans_init(&set, &budget, exact ? 1 << 20 : 600);
        const unsigned n = 1 + (unsigned)rng_below(&rng, ARRAY_LEN(added));
        for (Added *a = added; a < added + n; a++) {
            a->object = rng_below(&rng, 3);
            a->columns = txn_column((uint16_t)rng_below(&rng, 100));
            a->range.lower = random_bound(&rng, &a->low);
            a->range.upper = rng_below(&rng, 6) == 0 ? random_bound(&rng, &a->high) : a->range.lower;
            assert_true(spans_add(&set, a->object, &a->range, a->columns));
        }
        spans_sort(&set);
        for (unsigned i = 0; i < 300; i++) {
            compare(&rng, &set, added, n, exact);
        }
        spans_done(&set);
    }
    budget_done(&budget);
}

static bool add_number(SpanSet *set, uint64_t object, uint64_t number)
{
    uint8_t key[8];
    store_be64(key, number);
    const BTreeBound at = {.edge = BTREE_INCLUSIVE, .key = {key, sizeof key}};
    return spans_add(set, object, &(BTreeRange){.lower = at, .upper = at}, 1);
}

static bool has_number(const SpanSet *set, uint64_t object, uint64_t number)
{
    uint8_t key[8];
    store_be64(key, number);
    return spans_find(set, object, (BTreeBytes){key, sizeof key}) != NULL;
}

static void a_large_read_stays_small_and_spares_the_others(void **state)
{
    (void)state;
    enum { LIMIT = 16384, KEYS = 100000 };
    Budget budget;
    SpanSet set;
    budget_init(&budget, "test", NULL, 4 * LIMIT, 0);
    spans_init(&set, &budget, LIMIT);
    assert_true(add_number(&set, 1, 10) && add_number(&set, 1, 12));
    for (uint64_t i = 1; i <= KEYS; i++) {
        assert_true(add_number(&set, 2, i));
    }
    spans_sort(&set);
    for (uint64_t i = 0; i <= KEYS + 1; i++) {
        assert_int_equal(has_number(&set, 1, i), i == 10 || i == 12);
        assert_int_equal(has_number(&set, 2, i), i >= 1 && i <= KEYS);
    }
    uint64_t object = 3;
    while (add_number(&set, object, 0)) {
        assert_true(++object < LIMIT);
    }
    spans_done(&set);
    budget_done(&budget);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_ranges),
        cmocka_unit_test(a_large_read_stays_small_and_spares_the_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
