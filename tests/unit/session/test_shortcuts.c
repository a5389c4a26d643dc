/*
 * Shortcuts of the executor that show neither in an answer nor in EXPLAIN. Sync points count the steps that they save.
 */
#include "os/thread.h"
#include "sql_fixture.h"

static Sql q;
static SyncHooks *hooks;

static int setup(void **state)
{
    (void)state;
    sql_open(&q);
    SQL(&q, "CREATE TABLE t AS SELECT i AS a FROM generate_series(1, 300000) i", "SELECT 300000\n");
    SQL(&q, "VACUUM (FREEZE, ANALYZE) t", "VACUUM\n");
    hooks = sync_hooks_new();
    sync_hooks_enter(hooks);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    sync_hooks_enter(NULL);
    sync_hooks_free(hooks);
    sql_close(&q);
    return 0;
}

static void add_one(void *arg)
{
    ++*(int *)arg;
}

/* How often the query reaches a point that only the session's thread meets. */
static int count_steps(const char *point, const char *text, const char *answer)
{
    int steps = 0;
    sync_hooks_set(hooks, point, add_one, &steps);
    SQL(&q, text, answer);
    sync_hooks_set(hooks, point, NULL, NULL);
    return steps;
}

static void a_row_group_is_counted_in_one_step(void **state)
{
    (void)state;
    SQL(&q, "SET max_parallel_workers_per_gather = 0", "SET\n");
    const int decoding = count_steps("scan.page", "SELECT count(a + 0) FROM t", "300000\nSELECT 1\n");
    assert_in_range(count_steps("scan.page", "SELECT count(*) FROM t", "300000\nSELECT 1\n"), 1, decoding / 2);
}

static int count_chunks_of_groups(const char *clauses, const char *answer)
{
    char text[200];
    snprintf(text, sizeof text, "SELECT a / 4, min(a) FROM t GROUP BY 1 %s", clauses);
    return count_steps("groups.give", text, answer);
}

static void workers_drop_groups_for_the_operator_above(void **state)
{
    (void)state;
    SQL(&q, "SET max_parallel_workers_per_gather = 1; SET parallel_setup_cost = 0; SET work_mem = '64MB'",
        "SET\nSET\nSET\n");
    if (strstr(sql_answer(&q, "EXPLAIN ANALYZE SELECT sum(a) FROM t"), "Workers Launched") == NULL) {
        skip(); /* there is one processor */
    }
    const int all = count_chunks_of_groups("HAVING min(a) + 0 * random() = 8", "2|8\nSELECT 1\n");
    assert_in_range(count_chunks_of_groups("HAVING min(a) = 8", "2|8\nSELECT 1\n"), 1, all / 2);
    /* The first chunks give the sort a bound that few groups pass, whichever worker has made them. */
    assert_in_range(count_chunks_of_groups("ORDER BY min(a) * 7919::int8 % 300007 LIMIT 1", "61477|245908\nSELECT 1\n"),
                    1, all / 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_row_group_is_counted_in_one_step),
        cmocka_unit_test(workers_drop_groups_for_the_operator_above),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
