/*
 * Division and square roots in machine integers give what the general arithmetic gives.
 */
#include "types_test.h"

#include "base/rng.h"
#include "types/numeric/num_limbs.h"
#include "types/numeric/num_small.h"

enum { ROUNDS = 20000 };

static TypesTest t;

/* Often all nines, or a power of ten: where the scale of a quotient changes. */
static NumSmall random_number(Rng *rng, unsigned digits_max)
{
    const Int128 power = pow10_i128[rng_below(rng, digits_max + 1)];
    const Int128 any = (Int128)(((UInt128)rng_next(rng) << 64 | rng_next(rng)) % (UInt128)power);
    const Int128 magnitude = rng_below(rng, 4) == 0 ? power - (Int128)rng_below(rng, 2) : any;
    return (NumSmall){rng_below(rng, 2) == 0 ? magnitude : -magnitude, (int)rng_below(rng, 21)};
}

/* By way of its text, which shares no code with num_small_unpack. */
static Num parsed(NumSmall x)
{
    StrBuf text;
    Num v;
    strbuf_init(&text, &t.budget);
    num_append_i128(x.coefficient, x.scale, &text);
    assert_int_equal(num_parse(&t.cx, &t.arena, strbuf_str(&text), &v), ST_OK);
    strbuf_done(&text);
    return v;
}

static void assert_same(NumSmall x, const Num *expected)
{
    StrView a, b;
    assert_int_equal(num_small_to_view(&t.cx, &t.arena, x, &a), ST_OK);
    assert_int_equal(num_to_view(&t.cx, &t.arena, expected, &b), ST_OK);
    assert_true(strview_eq(&a, &b));
}

static void views_are_those_of_the_text(void **state)
{
    (void)state;
    Rng rng;
    rng_seed(&rng, 1);
    for (int i = 0; i < ROUNDS; i++) {
        const NumSmall x = random_number(&rng, 38);
        const Num expected = parsed(x);
        assert_same(x, &expected);
        arena_reset(&t.arena);
    }
}

static void quotients_have_the_same_digits_and_scale(void **state)
{
    (void)state;
    Rng rng;
    int quick = 0;
    rng_seed(&rng, 2);
    for (int i = 0; i < ROUNDS; i++) {
        const NumSmall x = random_number(&rng, 19), y = random_number(&rng, 19);
        const Num top = parsed(x), below = parsed(y);
        NumSmall quotient;
        Num expected;
        if (num_small_divide(x, y, &quotient)) {
            assert_int_equal(num_div(&t.cx, &t.arena, &top, &below, &expected), ST_OK);
            assert_same(quotient, &expected);
            quick++;
        }
        arena_reset(&t.arena);
    }
    assert_true(quick > ROUNDS / 2);
}

static int compare_square(NumSmall root, const Num *x)
{
    const Num r = parsed(root);
    Num square;
    assert_int_equal(num_mul(&t.cx, &t.arena, &r, &r, &square), ST_OK);
    return num_cmp(&square, x);
}

static void roots_are_within_half_a_digit(void **state)
{
    (void)state;
    Rng rng;
    int quick = 0;
    rng_seed(&rng, 3);
    for (int i = 0; i < ROUNDS; i++) {
        NumSmall x = random_number(&rng, 38), root;
        x.coefficient = x.coefficient < 0 ? -x.coefficient : x.coefficient;
        const Num radicand = parsed(x);
        if (num_small_sqrt(x, (int)rng_below(&rng, 25), &root)) {
            assert_true(compare_square((NumSmall){root.coefficient * 10 + 5, root.scale + 1}, &radicand) > 0);
            assert_true(root.coefficient == 0 ||
                        compare_square((NumSmall){root.coefficient * 10 - 5, root.scale + 1}, &radicand) < 0);
            quick++;
        }
        arena_reset(&t.arena);
    }
    assert_true(quick > ROUNDS / 2);
}

static int setup(void **state)
{
    (void)state;
    types_test_open(&t);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    types_test_close(&t);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(views_are_those_of_the_text),
        cmocka_unit_test(quotients_have_the_same_digits_and_scale),
        cmocka_unit_test(roots_are_within_half_a_digit),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
