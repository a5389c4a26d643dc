/*
 * How many rows the planner expects after ANALYZE: what PostgreSQL does (estimates.def).
 */
#include "sql_fixture.h"

static const char *const setups[] = {
#define SETUP(sql) sql,
#define ESTIMATE(sql, rows)
#include "estimates.def"
#undef SETUP
#undef ESTIMATE
};

static const struct Estimate {
    const char *sql;
    double rows;
} estimates[] = {
#define SETUP(sql)
#define ESTIMATE(sql, rows) {sql, rows},
#include "estimates.def"
};

static int setup(void **state)
{
    static Sql q;
    sql_open(&q);
    for (size_t i = 0; i < ARRAY_LEN(setups); i++) {
        const char *answer = sql_answer(&q, setups[i]);
        if (strncmp(answer, "ERROR", 5) == 0) {
            fail_msg("%s: %s", setups[i], answer);
        }
    }
    *state = &q;
    return 0;
}

static int teardown(void **state)
{
    sql_close(*state);
    return 0;
}

static void rows_are_expected_as_postgresql_does(void **state)
{
    unsigned wrong = 0;
    for (size_t i = 0; i < ARRAY_LEN(estimates); i++) {
        const struct Estimate *e = &estimates[i];
        char sql[512];
        snprintf(sql, sizeof sql, "EXPLAIN %s", e->sql);
        const char *rows = strstr(sql_answer(*state, sql), "rows=");
        assert_non_null(rows);
        double n = strtod(rows + 5, NULL);
        if (n < e->rows * 0.98 - 1 || n > e->rows * 1.02 + 1) {
            print_message("%s: %.0f rows, should be %.0f\n", e->sql, n, e->rows);
            wrong++;
        }
    }
    assert_int_equal(wrong, 0);
}

static void conditions_on_coerced_types_bound_their_index(void **state)
{
    static const char *const conditions[] = {"net = '10.1/16'", "net > '10.250.0.1/16'::inet",
                                             "name = 'pg_class'::regclass"};
    char query[200];
    (void)sql_answer(*state,
                     "CREATE TABLE coerced (net cidr PRIMARY KEY, name regclass UNIQUE); SET enable_seqscan = off");
    for (size_t i = 0; i < ARRAY_LEN(conditions); i++) {
        (void)snprintf(query, sizeof query, "EXPLAIN SELECT * FROM coerced WHERE %s", conditions[i]);
        assert_non_null(strstr(sql_answer(*state, query), "Index Cond"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(rows_are_expected_as_postgresql_does),
                                       cmocka_unit_test(conditions_on_coerced_types_bound_their_index)};
    return cmocka_run_group_tests(tests, setup, teardown);
}
