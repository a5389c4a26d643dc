/* Varints: known bytes, each length, and input that is cut short or too long. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/varint.h"

static void the_bytes_are_those_of_leb128(void **state)
{
    (void)state;
    const char expected[] = "\x00\x7f\x80\x01\xac\x02\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01";
    const uint64_t values[] = {0, 127, 128, 300, UINT64_MAX};
    Budget budget;
    budget_init(&budget, "test", NULL, 0, 0);
    StrBuf out;
    strbuf_init(&out, &budget);
    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        varint_append(&out, values[i]);
    }
    assert_int_equal(out.len, sizeof expected - 1);
    assert_memory_equal(out.p, expected, sizeof expected);
    strbuf_done(&out);
    budget_done(&budget);
}

static void check_round_trip(uint64_t value)
{
    char bytes[VARINT_BYTES_MAX + 1] = {0};
    const size_t len = (size_t)(varint_store(bytes, value) - bytes);
    assert_int_equal(len, varint_bytes(value));
    uint64_t read = 42;
    for (size_t cut = 0; cut < len; cut++) {
        Str part = {bytes, cut};
        assert_false(varint_take(&part, &read));
        assert_true(part.p == bytes && part.len == cut && read == 42);
    }
    Str in = {bytes, len + 1};
    assert_true(varint_take(&in, &read));
    assert_true(read == value && in.p == bytes + len && in.len == 1);
}

static void each_length_is_read_back_and_no_prefix_is(void **state)
{
    (void)state;
    for (unsigned bit = 0; bit < 64; bit++) {
        check_round_trip((UINT64_C(1) << bit) - 1);
        check_round_trip(UINT64_C(1) << bit);
    }
    check_round_trip(UINT64_MAX);
}

static void ten_bytes_are_the_most(void **state)
{
    (void)state;
    const char padded[] = "\x80\x81\x80\x80\x80\x80\x80\x80\x80\x80\x7e";
    Str eleven = {padded, 11}, ten = {padded + 1, 10};
    uint64_t value = 0;
    assert_false(varint_take(&eleven, &value));
    assert_true(varint_take(&ten, &value));
    assert_int_equal(value, 1);
}

static void zigzag_alternates_the_signs(void **state)
{
    (void)state;
    const int64_t values[] = {0, -1, 1, -2, INT64_MAX, INT64_MIN};
    const uint64_t codes[] = {0, 1, 2, 3, UINT64_MAX - 1, UINT64_MAX};
    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        assert_int_equal(zigzag_encode(values[i]), codes[i]);
        assert_true(zigzag_decode(codes[i]) == values[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_bytes_are_those_of_leb128),
        cmocka_unit_test(each_length_is_read_back_and_no_prefix_is),
        cmocka_unit_test(ten_bytes_are_the_most),
        cmocka_unit_test(zigzag_alternates_the_signs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
