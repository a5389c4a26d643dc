/*
 * Lists of networks: what is refused, what they contain, and that a parsed set agrees with its list.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "os/net/cidr.h"

static NetAddr address_of(const char *text)
{
    NetAddr address = {.family = NET_UNIX};
    assert_true(text == NULL || net_addr_parse(text, &address));
    return address;
}

static void bad_items_are_named(void **state)
{
    static const char *const bad[] = {"10.0.0.0/33", "::/129", "10.0.0",      "localhost", "1.2.3.4/",
                                      "1.2.3.4/-1",  "/8",     "1.2.3.4/8/8", "::1 ::2",   "::ffff:1.2.3.4/95"};
    Str item;
    (void)state;
    assert_true(cidr_list_check(STR_LIT(""), &item));
    assert_true(cidr_list_check(STR_LIT(" 10.0.0.0/8 ,::1,0.0.0.0/0,"), &item));
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        assert_false(cidr_list_check(str_from(bad[i]), &item));
        assert_true(str_eq(item, str_from(bad[i])));
    }
}

static void lists_and_sets_contain_their_addresses(void **state)
{
    static const char nested[] = "10.1.0.0/16, 192.0.2.7, 10.0.0.0/8, fd00::/7, 10.2.0.0/16, 10.0.0.0/24";
    static const struct {
        const char *list, *address;
        bool has;
    } cases[] = {
        {"", "1.2.3.4", false},
        {nested, "10.255.255.255", true},
        {nested, "11.0.0.0", false},
        {nested, "9.255.255.255", false},
        {nested, "192.0.2.7", true},
        {nested, "192.0.2.8", false},
        {nested, "::ffff:10.3.0.1", true},
        {nested, "fc00::1", true},
        {nested, "fe00::", false},
        {nested, "a00::", false},
        {"::ffff:10.0.0.0/104", "10.9.9.9", true},
        {"::/0", "1.2.3.4", false},
        {"0.0.0.0/0", "::1", false},
        {"0.0.0.0/0,::/0", NULL, false},
    };
    Budget budget;
    (void)state;
    budget_init(&budget, "test", NULL, 0, 0);
    CidrSet set = {.budget = &budget};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const NetAddr address = address_of(cases[i].address);
        assert_true(cidr_set_parse(&set, str_from(cases[i].list)));
        assert_int_equal(cidr_list_has(str_from(cases[i].list), &address), cases[i].has);
        assert_int_equal(cidr_set_has(&set, &address), cases[i].has);
    }
    VEC_DONE(&set);
    budget_done(&budget);
}

static void a_client_is_an_ipv4_address_or_a_prefix(void **state)
{
    static const char *const cases[][2] = {
        {"192.0.2.7", "192.0.2.7"}, {"::ffff:192.0.2.7", "192.0.2.7"}, {"2001:db8:1:2:3::4", "2001:db8:1:2::/64"}};
    char text[SOCKET_ADDR_TEXT_BYTES];
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const NetAddr address = address_of(cases[i][0]);
        cidr_client_text(cidr_client_key(&address), text);
        assert_string_equal(text, cases[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bad_items_are_named),
        cmocka_unit_test(lists_and_sets_contain_their_addresses),
        cmocka_unit_test(a_client_is_an_ipv4_address_or_a_prefix),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
