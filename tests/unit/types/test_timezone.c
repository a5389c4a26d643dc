/*
 * Time zones that need no file, and what the cache keeps.
 */
#include "types_test.h"

#include <stdio.h>
#include <sys/resource.h>

#include "types/datetime/timezone.h"

static int32_t offset_in_2012(const TimeZone *zone)
{
    enum { JUNE_2012 = 1338552000 };
    bool dst;
    const char *abbreviation;
    assert_non_null(zone);
    return tz_offset_at(zone, JUNE_2012, &dst, &abbreviation);
}

static const TimeZone *find(TzCache *cache, const char *name, TimeZone *room)
{
    const TimeZone *zone;
    assert_int_equal(tz_find(cache, str_from(name), NULL, room, &zone), ST_OK);
    return zone;
}

static void utc_and_rules_need_no_directory(void **state)
{
    (void)state;
    Budget budget;
    TzCache *cache;
    TimeZone room;
    const TimeZone *zone;
    budget_init(&budget, "test", NULL, 0, 0);
    assert_int_equal(tz_cache_new(&budget, "/no/such/directory", NULL, &cache), ST_OK);
    assert_string_equal(tz_name(find(cache, "utc", &room)), "UTC");
    assert_string_equal(tz_name(find(cache, "Gmt", &room)), "GMT");
    assert_int_equal(offset_in_2012(find(cache, "GMT", &room)), 0);
    assert_int_equal(offset_in_2012(find(cache, "CET-1CEST,M3.5.0,M10.5.0/3", &room)), 7200);
    assert_null(find(cache, "Europe/Berlin", &room));
    assert_int_equal(tz_of_abbreviation(cache, tz_abbreviation(STR_LIT("msk")), NULL, &room, &zone), ST_OK);
    assert_null(zone); /* the caller uses the offset of the table */
    tz_cache_free(cache);
    budget_done(&budget);
}

static void rules_take_no_memory(void **state)
{
    (void)state;
    Budget budget;
    TzCache *cache;
    TimeZone room;
    budget_init(&budget, "test", NULL, 0, 0);
    assert_int_equal(tz_cache_new(&budget, NULL, NULL, &cache), ST_OK);
    assert_int_equal(offset_in_2012(find(cache, "europe/berlin", &room)), 7200);
    const size_t used = budget_used(&budget);
    for (int minutes = 0; minutes < 600; minutes++) {
        char rule[32];
        (void)snprintf(rule, sizeof rule, "AAA%d:%02dBBB", minutes / 60, minutes % 60);
        assert_int_equal(offset_in_2012(find(cache, rule, &room)), 3600 - 60 * minutes);
    }
    assert_ptr_equal(find(cache, "Europe/Berlin", &room), find(cache, "EUROPE/BERLIN", &room));
    assert_int_equal(budget_used(&budget), used);
    tz_cache_free(cache);
    budget_done(&budget);
}

/* Raises the limit until the zone is found, so that each allocation on the way is refused once. */
static void refused_memory_is_no_unknown_zone(void **state)
{
    (void)state;
    Status st = ST_OUT_OF_MEMORY;
    for (size_t spare = 0; st == ST_OUT_OF_MEMORY; spare += 16) {
        Budget budget;
        TzCache *cache;
        const TimeZone *zone;
        budget_init(&budget, "test", NULL, 0, 0);
        assert_int_equal(tz_cache_new(&budget, NULL, NULL, &cache), ST_OK);
        budget_set_limit(&budget, budget_used(&budget) + spare);
        st = tz_find(cache, STR_LIT("Europe/Berlin"), NULL, &(TimeZone){0}, &zone);
        assert_true(st == ST_OUT_OF_MEMORY || offset_in_2012(zone) == 7200);
        tz_cache_free(cache);
        budget_done(&budget);
    }
}

static Status count_zone(void *count, const TimeZone *zone)
{
    (void)zone;
    ++*(int *)count;
    return ST_OK;
}

static void a_lack_of_descriptors_is_no_unknown_zone(void **state)
{
    (void)state;
    Budget budget;
    Error err;
    Ctx cx;
    TzCache *cache;
    TimeZone room;
    struct rlimit usual;
    budget_init(&budget, "test", NULL, 0, 0);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, NULL);
    assert_int_equal(tz_cache_new(&budget, NULL, NULL, &cache), ST_OK);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_non_null(find(cache, "Asia/Tokyo", &room)); /* opens the directory */

    const TimeZone *zone;
    int zones = 0;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, usual.rlim_max}), 0);
    const Status found = tz_find(cache, STR_LIT("Europe/Berlin"), NULL, &room, &zone);
    const Status listed = tz_each(&cx, cache, count_zone, &zones);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(found, ST_INSUFFICIENT_RESOURCES);
    assert_int_equal(listed, ST_INSUFFICIENT_RESOURCES);
    assert_int_equal(offset_in_2012(find(cache, "Europe/Berlin", &room)), 7200);
    tz_cache_free(cache);
    budget_done(&budget);
}

static void every_abbreviation_is_found(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < tz_abbreviation_count; i++) {
        assert_ptr_equal(tz_abbreviation(str_from(tz_abbreviations[i].name)), &tz_abbreviations[i]);
    }
    assert_null(tz_abbreviation(STR_LIT("")));
    assert_null(tz_abbreviation(STR_LIT("ES")));
    assert_null(tz_abbreviation(STR_LIT("ZULUS")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(utc_and_rules_need_no_directory),   cmocka_unit_test(rules_take_no_memory),
        cmocka_unit_test(refused_memory_is_no_unknown_zone), cmocka_unit_test(a_lack_of_descriptors_is_no_unknown_zone),
        cmocka_unit_test(every_abbreviation_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
