/*
 * Texts that come again with other literals: the same answers from a session that has kept their plans and from a new one.
 */
#include "sql_fixture.h"

static Sql fixture;

static int setup(void **state)
{
    sql_open(&fixture);
    SQL(&fixture,
        "CREATE TABLE t (a int PRIMARY KEY, b varchar(4), c date, d numeric(6,2), e smallint, f char(3), g bigint);"
        "INSERT INTO t VALUES (1, 'one', '2024-01-01', 1.5, 1, 'x', 1), (2, 'two', '2024-02-01', 2.25, 2, 'y', -2),"
        "(3, NULL, NULL, NULL, NULL, NULL, NULL), (4, '4', '2025-01-01', -4, -4, '', 4000000000)",
        "CREATE TABLE\nINSERT 0 4\n");
    SQL(&fixture,
        "SET my.ticks = ''; CREATE FUNCTION tick() RETURNS int"
        " RETURN length(set_config('my.ticks', concat(current_setting('my.ticks', true), 'x'), true))",
        "SET\nCREATE FUNCTION\n");
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    sql_close(*state);
    return 0;
}

/* %s is replaced by each value in turn. */
static const struct {
    const char *text;
    const char *values[8];
} cases[] = {
    {"SELECT a FROM t WHERE a = %s", {"1", "2", "-1", "- 1", "'2'", "99999999999", "1.0", "NULL"}},
    {"SELECT a, a + 1, 'x' FROM t WHERE b = %s AND a < 10",
     {"'one'", "'two'", "'it''s'", "E'o\\x6ee'", "$$two$$", "1", "''"}},
    {"SELECT a FROM t WHERE c > %s ORDER BY 1", {"'2024-01-15'", "'yesterday'", "'2024-13-01'", "'2023-01-01'", "5"}},
    {"SELECT a FROM t WHERE d * 2 = %s OR e = -2", {"3", "3.00", "4.5", "'3'", "'x'"}},
    {"SELECT a FROM t WHERE f = %s", {"'x'", "'x  '", "'xxxxxx'", "''", "'y'"}},
    {"SELECT a, %s FROM t WHERE a = 1", {"1", "2", "'x'", "'y'", "1.5", "NULL"}},
    {"SELECT a FROM t ORDER BY a LIMIT %s", {"1", "2", "1", "3"}},
    {"SELECT a FROM t ORDER BY %s", {"1", "1", "2", "1"}},
    {"SELECT a FROM t WHERE g = -%s", {"2", "2", "1", "9223372036854775808", "2147483648"}},
    {"SELECT a FROM t WHERE a BETWEEN 1 AND %s AND e IN (1, 2)", {"1", "2", "3", "2"}},
    {"SELECT count(*) FROM t WHERE 1 = %s", {"1", "0", "1", "2"}},
    {"SELECT a FROM t WHERE a - %s > 0 AND NOT a = 3", {"1", "2", "'3'", "2147483647", "-2147483647"}},
    {"BEGIN; SELECT a FROM t WHERE a = %s; ROLLBACK", {"1", "2", "3"}},
    {"INSERT INTO t (a, b) VALUES (10, %s) RETURNING a, b, g", {"'a'", "'b'", "'toolong'", "NULL", "5", "'c' || 'd'"}},
    {"INSERT INTO t (a, e) VALUES (10, %s) RETURNING e", {"1", "-2", "'3'", "40000", "1 + 1", "DEFAULT"}},
    {"UPDATE t SET b = %s, a = a + 10 WHERE a = 1 RETURNING a, b", {"'q'", "'r'", "'toolong'", "NULL", "1"}},
    {"UPDATE t SET d = d + %s WHERE a = 2 RETURNING d", {"1", "2", "0.005", "'3'", "100000"}},
    {"DELETE FROM t WHERE a > %s RETURNING a", {"1", "3", "2", "'x'"}},
    {"SELECT a, pg_typeof(%s), %s, d / %s FROM t WHERE a = 1", {"1.5", "2.50", "1e3", "0.0", "5000000000", "6000000000"}},
    {"SELECT pg_typeof(-%s), -%s::text::int8, 1 -%s FROM t", {"1", "2", "2147483648", "2147483649", "9223372036854775808"}},
    {"SELECT a FROM t WHERE d BETWEEN -%s AND 2.0 OR e IN (%s, 7)", {"4.0", "3.999", "2.0", "1e40", "1e999999"}},
    {"SELECT a, abs(d - %s) FROM t ORDER BY abs(d - %s), 1", {"1.0", "3.25", "-5.5", "-0.5"}},
    {"SELECT DISTINCT round(d, %s) FROM t ORDER BY round(d, %s)", {"1", "0", "2"}},
    {"SELECT round(d, %s), count(*) FROM t GROUP BY round(d, %s) ORDER BY 1", {"1", "0", "2"}},
    {"SELECT a, e FROM t ORDER BY %s", {"1", "2", "1", "3"}},
    {"SELECT 1.255::numeric(6, %s), %s::text FROM t WHERE a = 1", {"1", "2", "3"}},
    {"SELECT a * %s + tick() FROM t ORDER BY a * %s + tick()", {"1.5", "2.5", "3.5"}},
    {"INSERT INTO t (a, b, d, e) VALUES (10, %s, %s, %s) RETURNING *", {"1.50", "2.5", "1e3", "1e5", "0.005"}},
    {"UPDATE t SET (d, e) = (%s, 1), g = %s WHERE a = abs(%s) RETURNING *", {"1.0", "2.0", "2.5"}},
    {"SELECT '%s'::date - '2024-01-01'::date FROM t WHERE a = 1", {"2024-01-02", "2024-01-03", "x"}},
};

/* Both in a transaction that is rolled back, so that they find the same. */
static void answer_of(Sql *q, Session *s, const char *text, char *out, size_t bytes)
{
    (void)sql_answer_of(q, s, "BEGIN");
    (void)snprintf(out, bytes, "%s", sql_answer_of(q, s, text));
    (void)sql_answer_of(q, s, "ROLLBACK");
}

static void kept_equals_fresh(void **state)
{
    Sql *q = *state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        for (int round = 0; round < 3; round++) {
            for (int v = 0; v < 8 && cases[i].values[v] != NULL; v++) {
                char text[512], kept[1024], fresh[1024];
                (void)snprintf(text, sizeof text, "%s", cases[i].text);
                for (char *mark; (mark = strstr(text, "%s")) != NULL;) {
                    const size_t len = strlen(cases[i].values[v]);
                    memmove(mark + len, mark + 2, strlen(mark + 2) + 1);
                    memcpy(mark, cases[i].values[v], len);
                }
                answer_of(q, q->session, text, kept, sizeof kept);
                Session *s = sql_session(q);
                answer_of(q, s, text, fresh, sizeof fresh);
                session_close(s);
                if (strcmp(kept, fresh) != 0) {
                    fail_msg("%s: %sbut at first: %s", text, kept, fresh);
                }
            }
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(kept_equals_fresh)};
    return cmocka_run_group_tests(tests, setup, teardown);
}
