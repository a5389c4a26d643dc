/*
 * The caches of regular expressions, the choice of an engine, and both engines without memory or with an interrupt.
 * No clock: the tests look at what a call site holds.
 */
#include "types_test.h"

#include <stdlib.h>

#include "types/text/collator.h"
#include "types/text/regex_int.h"

enum { KB = 1024, MB = KB * KB, MANY = 5000 };

static TypesTest t;
static Budget of_cache;
static const Collator libc_locale = {.deterministic = true, .casing = CASING_SIMPLE, .has_postgres_regex = true};
static FnCall call;

static int setup(void **state)
{
    (void)state;
    types_test_open(&t);
    budget_init(&of_cache, "cache", NULL, (size_t)64 * MB, 0);
    assert_int_equal(regex_cache_new(&t.cx, &of_cache, &t.registry.regex_cache), ST_OK);
    call = (FnCall){.registry = &t.registry, .locale = &libc_locale};
    t.fx.call = &call;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    regex_cache_free(t.registry.regex_cache);
    budget_done(&of_cache);
    types_test_close(&t);
    return 0;
}

static Status try_match(Regex **io_re, const char *pattern, Str subject, bool *out_found)
{
    const Status st = regex_use(&t.fx, str_from(pattern), (RegexFlags){.whole = true}, io_re);
    return st == ST_OK ? regex_is_match(&t.fx, *io_re, subject, out_found) : st;
}

static bool matches(Regex **io_re, const char *pattern, Str subject)
{
    bool is_found = false;
    assert_int_equal(try_match(io_re, pattern, subject, &is_found), ST_OK);
    return is_found;
}

/* Uses the pattern with this number once. Returns how many subjects that compilation of it has had. */
static uint64_t use_numbered(Regex **io_re, unsigned number)
{
    char pattern[32], subject[32];
    (void)snprintf(pattern, sizeof pattern, "^item %u$", number);
    (void)snprintf(subject, sizeof subject, "item %u", number);
    assert_true(matches(io_re, pattern, str_from(subject)));
    return (*io_re)->pattern->n_subjects;
}

static Str repeated(char c, size_t times)
{
    char *p = arena_alloc(&t.arena, times);
    assert_non_null(p);
    memset(p, c, times);
    return (Str){p, times};
}

static void a_pattern_is_compiled_once_for_all_sites(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 4; round += 2) {
        Regex *re = NULL;
        for (unsigned i = 0; i < 200; i++) {
            assert_int_equal(use_numbered(&re, i % 100), round + 1 + i / 100);
        }
        regex_free(re);
    }
}

static void the_caches_are_bounded_and_still_hit(void **state)
{
    Regex *re = NULL;
    const size_t before = budget_used(&t.budget);
    unsigned n_hits = 0;
    (void)state;
    for (unsigned i = 0; i < 3 * MANY; i++) {
        n_hits += use_numbered(&re, i % MANY) > 1;
        assert_in_range(budget_used(&of_cache), 0, MB + 16 * KB);
        assert_in_range(budget_used(&t.budget) - before, 0, 4 * MB + 64 * KB);
    }
    assert_in_range(re->idle.count, 1, 2048);
    assert_in_range(n_hits, MANY / 3, 2 * MANY - 1); /* about MANY / 2, by the hashes; with LRU it would be 0 */
    regex_free(re);
    assert_int_equal(budget_used(&t.budget), before);
}

static void only_a_busy_pattern_gets_machine_code(void **state)
{
    Regex *re = NULL;
    uint32_t has_jit = 0;
    (void)state;
    (void)pcre2_config(PCRE2_CONFIG_JIT, &has_jit);
    (void)use_numbered(&re, 1);
    assert_false(re->pattern->direct.is_machine_code);
    for (unsigned i = 0; i < 1000; i++) {
        (void)use_numbered(&re, 1);
    }
    assert_int_equal(re->pattern->direct.is_machine_code, has_jit);
    assert_null(re->pattern->spencer);
    regex_free(re);
}

static void each_subject_gets_the_engine_that_suits_it(void **state)
{
    Regex *re = NULL;
    (void)state;
    assert_true(matches(&re, "^\\w+$", STR_LIT("größe")));
    assert_int_equal(re->route, ROUTE_QUICK_PCRE);
    assert_false(matches(&re, "^\\w+$", STR_LIT("m²")));
    assert_int_equal(re->route, ROUTE_LAST_SPENCER);
    assert_false(matches(&re, "\\w+[@#]", repeated('a', (size_t)100 * KB))); /* quadratic in PCRE2 */
    assert_int_equal(re->route, ROUTE_SPENCER);
    assert_false(matches(&re, "a*\\w*[@#]", repeated('a', 4000))); /* cubic */
    assert_int_equal(re->route, ROUTE_SPENCER);
    regex_free(re);
}

static void any_allocation_may_fail(void **state)
{
    static const char *const patterns[] = {"a+$", "(?<=a+)a$", "^(a|aa)*(?:b|$)", "(a*)*\\1$"};
    const Str subject = repeated('a', 5000);
    const size_t before = budget_used(&t.budget);
    (void)state;
    call.registry = NULL;
    for (size_t i = 0; i < ARRAY_LEN(patterns); i++) {
        bool has_failed = true;
        for (int64_t n = 1; has_failed; n++) {
            const uint64_t fired = atomic_load(&t.fault.fired);
            Regex *re = NULL;
            bool is_found = false;
            atomic_store(&t.fault.countdown, n);
            const Status st = try_match(&re, patterns[i], (Str){subject.p, i < 3 ? subject.len : 6}, &is_found);
            atomic_store(&t.fault.countdown, -1);
            has_failed = atomic_load(&t.fault.fired) != fired;
            assert_true(st == ST_OK ? is_found : has_failed && st == ST_OUT_OF_MEMORY);
            err_clear(&t.err);
            assert_true(matches(&re, patterns[i], STR_LIT("aa")));
            regex_free(re);
            assert_int_equal(budget_used(&t.budget), before);
        }
    }
}

static _Atomic uint32_t interrupts;
static uint32_t polls_awaited;

static void on_poll(void *owner)
{
    (void)owner;
    if (++t.polls == polls_awaited) {
        atomic_store(&interrupts, INTR_CANCEL);
    }
}

/* The search goes round in one state, where PostgreSQL itself would not look for an interrupt. */
static void every_poll_of_a_long_search_ends_it(void **state)
{
    const char *pattern = "[[.hyphen.]]b";
    const Str subject = repeated('a', (size_t)4 * MB);
    Regex *re = NULL;
    bool is_found = false;
    (void)state;
    t.cx.poll_hook = on_poll;
    t.cx.intr = &interrupts;
    assert_false(matches(&re, pattern, subject));
    const uint32_t of_decoding = (uint32_t)(subject.len / WORK_ROUNDS), of_all = t.polls;
    assert_in_range(of_all - of_decoding, 16, 64);
    for (polls_awaited = of_decoding; polls_awaited <= of_decoding + 16; polls_awaited += 4) {
        t.polls = 0;
        assert_int_equal(try_match(&re, pattern, subject, &is_found), ST_QUERY_CANCELED);
        assert_int_equal(t.polls, polls_awaited);
        atomic_store(&interrupts, 0);
        err_clear(&t.err);
    }
    regex_free(re);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_pattern_is_compiled_once_for_all_sites, setup, teardown),
        cmocka_unit_test_setup_teardown(the_caches_are_bounded_and_still_hit, setup, teardown),
        cmocka_unit_test_setup_teardown(only_a_busy_pattern_gets_machine_code, setup, teardown),
        cmocka_unit_test_setup_teardown(each_subject_gets_the_engine_that_suits_it, setup, teardown),
        cmocka_unit_test_setup_teardown(any_allocation_may_fail, setup, teardown),
        cmocka_unit_test_setup_teardown(every_poll_of_a_long_search_ends_it, setup, teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
