/*
 * Sets of join keys: the kernels against the test of one value, and that against the keys that were added.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "access/key_filter.h"

enum { VALUES = 1000, WORDS = (VALUES + 63) / 64, SPAN = 600, KEY_STEP = 3 };

static bool is_key(const KeyFilter *f, int64_t x)
{
    return x >= f->min && x <= f->max && (x - f->min) % KEY_STEP == 0;
}

static void check(size_t bytes, int64_t min, bool is_exact, uint64_t selected)
{
    uint64_t set[64] = {0}, fast[WORDS], portable[WORDS];
    char values[VALUES * sizeof(int64_t)];
    KeyFilter f = {.min = min, .max = min + SPAN, .words = set, .n_words = 64, .is_exact = is_exact};
    for (int64_t i = 0; i <= SPAN; i += KEY_STEP) {
        key_filter_add(&f, min + i);
    }
    for (unsigned i = 0; i < VALUES; i++) {
        const uint64_t x = (uint64_t)min + i - (VALUES - SPAN) / 2; /* wraps around at the ends of the type */
        memcpy(values + i * bytes, &x, bytes);
        fast[i / 64] = selected;
    }
    fast[WORDS - 1] &= UINT64_MAX >> (64 - VALUES % 64);
    memcpy(portable, fast, sizeof fast);
    key_filter_apply(&f, bytes, values, VALUES, fast);
    key_filter_apply_portable(&f, bytes, values, VALUES, portable);
    assert_memory_equal(fast, portable, sizeof fast);
    unsigned strangers = 0;
    for (unsigned i = 0; i < VALUES; i++) {
        const bool wanted = is_key(&f, key_filter_load(values + i * bytes, bytes)) && (selected >> (i % 64) & 1);
        const bool kept = fast[i / 64] >> (i % 64) & 1;
        assert_true(kept || !wanted);
        strangers += kept && !wanted;
    }
    assert_in_range(strangers, 0, is_exact ? 0 : VALUES / 50);
}

static void keys_pass_and_strangers_do_not(void **state)
{
    (void)state;
    for (size_t bytes = sizeof(int16_t); bytes <= sizeof(int64_t); bytes *= 2) {
        const int64_t max = INT64_MAX >> (64 - 8 * bytes);
        const int64_t mins[] = {-max - 1, -SPAN / 2, max - SPAN, INT32_MAX - SPAN / 2};
        for (size_t i = 0; i < sizeof mins / sizeof *mins; i++) {
            check(bytes, mins[i], true, UINT64_MAX);
            check(bytes, mins[i], true, UINT64_C(0x8100000000420001));
            check(bytes, mins[i], false, UINT64_MAX - 2);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(keys_pass_and_strangers_do_not)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
