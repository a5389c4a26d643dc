/*
 * When a relay takes a request for open, and when the conversation for over.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "pgwire/relay_scan.h"

/* One message without a body for each letter, byte by byte. */
static void pass(RelayScan *scan, size_t (*fn)(RelayScan *, Str), const char *types)
{
    for (; *types != '\0'; types++) {
        const char message[] = {*types, 0, 0, 0, 4};
        for (size_t i = 0; i < sizeof message; i++) {
            fn(scan, (Str){message + i, 1});
        }
    }
}

static bool is_open_after(const char *requests, const char *answers)
{
    RelayScan scan = {.n_unanswered = 0};
    pass(&scan, relay_scan_requests, requests);
    pass(&scan, relay_scan_answers, answers);
    return relay_scan_is_open(&scan);
}

/* The first Z of the answers ends the login. */
static void a_request_is_open_until_its_ready_for_query(void **state)
{
    (void)state;
    assert_false(is_open_after("p", "RZ"));
    assert_true(is_open_after("pQ", "RZ"));
    assert_true(is_open_after("Q", "ZC"));
    assert_false(is_open_after("Q", "ZCZ"));
    assert_true(is_open_after("QQ", "ZCZ"));
    assert_true(is_open_after("PBESPBEH", "Z12CZ12C"));
    assert_false(is_open_after("PBESPBES", "Z12CZ12CZ"));
}

static void a_sync_within_copy_gets_no_answer(void **state)
{
    (void)state;
    assert_true(is_open_after("PBESddc", "Z12GC"));
    assert_false(is_open_after("PBESddcS", "Z12GCZ"));
    assert_true(is_open_after("Qddc", "ZGC"));
    assert_false(is_open_after("Qddc", "ZGCZ"));
}

static void only_a_fatal_error_ends_the_conversation(void **state)
{
    RelayScan scan = {.n_unanswered = 0};
    (void)state;
    relay_scan_answers(&scan, STR_LIT("E\0\0\0\x0cSERROR\0\0"));
    assert_false(scan.is_over);
    relay_scan_answers(&scan, STR_LIT("E\0\0\0\x0cSFATAL\0"));
    assert_false(scan.is_over);
    assert_int_not_equal(scan.answers.seen, 0);
    relay_scan_answers(&scan, STR_LIT("\0"));
    assert_true(scan.is_over);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_is_open_until_its_ready_for_query),
        cmocka_unit_test(a_sync_within_copy_gets_no_answer),
        cmocka_unit_test(only_a_fatal_error_ends_the_conversation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
