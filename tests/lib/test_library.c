/*
 * The library from outside: only rustdb.h, linked with librustdb.so, on a directory of its own.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include <pthread.h>

#include <cmocka.h>

#include "rustdb.h"

static const char *const small[] = {"buffer_pool_size", "16MB", "max_connections", "20", NULL};
static const rdb_options options = {.settings = small};

static char directory[] = "/tmp/rustdb-lib-XXXXXX";
static rdb_engine *engine;
static rdb_conn *conn;

static void good(int answer)
{
    if (answer < 0) {
        const rdb_error *e = rdb_last_error(conn);
        fail_msg("%s: %s (%s)", e->sqlstate, e->message, e->detail);
    }
}

static void assert_error(int answer, const char *sqlstate)
{
    assert_int_equal(answer, RDB_ERROR);
    assert_string_equal(rdb_last_error(conn)->sqlstate, sqlstate);
}

static rdb_stmt *prepare(const char *sql)
{
    rdb_stmt *stmt = rdb_prepare(conn, sql);
    good(stmt != NULL ? RDB_OK : RDB_ERROR);
    return stmt;
}

/* The first value of the first row, as text. */
static void assert_answer(const char *sql, const char *expected)
{
    rdb_stmt *stmt = prepare(sql);
    good(rdb_step(stmt));
    const char *text = rdb_text(stmt, 0, NULL);
    if (expected == NULL) {
        assert_null(text);
    } else {
        assert_non_null(text);
        assert_string_equal(text, expected);
    }
    rdb_free(stmt);
}

static int open_all(void **state)
{
    rdb_error error;
    (void)state;
    engine = mkdtemp(directory) != NULL ? rdb_open(directory, &options, &error) : NULL;
    conn = engine != NULL ? rdb_connect(engine, NULL, NULL, &error) : NULL;
    if (conn == NULL) {
        fprintf(stderr, "%s: %s\n", error.sqlstate, error.message);
    }
    return conn == NULL;
}

static int close_all(void **state)
{
    (void)state;
    rdb_disconnect(conn);
    rdb_close(engine);
    char command[64];
    snprintf(command, sizeof command, "rm -rf %s", directory);
    return system(command);
}

/* ---- opening ---- */

static void test_open_says_what_is_wrong(void **state)
{
    static const rdb_options must_exist = {.must_exist = 1};
    static const char *const odd[] = {"work_mem", NULL};
    static const rdb_options no_value = {.settings = odd};
    rdb_error error;
    (void)state;
    assert_null(rdb_open("/tmp/rustdb-lib-is-not-there", &must_exist, &error));
    assert_true(strlen(error.sqlstate) == 5 && error.message[0] != '\0');
    assert_null(rdb_open("/tmp/rustdb-lib-is-not-there", &no_value, &error));
    assert_string_equal(error.sqlstate, "22023");
    assert_null(rdb_open(directory, NULL, &error)); /* open already */
    assert_string_equal(error.sqlstate, "55006");
    assert_null(rdb_open(directory, NULL, NULL));
    assert_null(rdb_connect(engine, "nobody", NULL, &error));
    assert_string_equal(error.sqlstate, "28000");
    assert_null(rdb_connect(engine, NULL, "nowhere", &error));
    assert_string_equal(error.sqlstate, "3D000");
}

static void test_two_engines(void **state)
{
    char other[] = "/tmp/rustdb-lib-XXXXXX", command[64];
    rdb_error error;
    (void)state;
    assert_non_null(mkdtemp(other));
    rdb_engine *second = rdb_open(other, &options, &error);
    assert_non_null(second);
    rdb_conn *c = rdb_connect(second, NULL, NULL, &error);
    assert_non_null(c);
    assert_int_equal(rdb_exec(c, "CREATE TABLE only_here ()"), RDB_OK);
    assert_error(rdb_exec(conn, "SELECT FROM only_here"), "42P01");
    /* In an order that nobody would choose. */
    rdb_stmt *stmt = rdb_prepare(c, "SELECT 1");
    assert_int_equal(rdb_step(stmt), RDB_ROW);
    rdb_close(second);
    rdb_disconnect(c);
    assert_int_equal(rdb_step(stmt), RDB_ERROR);
    assert_true(rdb_is_null(stmt, 0));
    assert_int_equal(rdb_column_count(stmt), 0);
    rdb_free(stmt);
    second = rdb_open(other, &options, &error); /* which shows that it was closed */
    assert_non_null(second);
    rdb_close(second);
    snprintf(command, sizeof command, "rm -rf %s", other);
    assert_int_equal(system(command), 0);
}

static void test_child_is_refused(void **state)
{
    (void)state;
    pid_t child = fork();
    if (child == 0) {
        bool refused = rdb_exec(conn, "SELECT 1") == RDB_ERROR &&
                       strcmp(rdb_last_error(conn)->sqlstate, "55000") == 0 &&
                       rdb_connect(engine, NULL, NULL, NULL) == NULL;
        rdb_disconnect(conn);
        rdb_close(engine);
        _exit(refused ? 0 : 1);
    }
    int status;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_answer("SELECT 'here'", "here");
}

/* ---- values ---- */

static void test_values_in_and_out(void **state)
{
    (void)state;
    rdb_stmt *s =
        prepare("SELECT $1::int4, $2::float8, $3::text, $4::bytea, $5::numeric(10,2), $6::bool, $7::date, $8::int8[]");
    size_t length;
    assert_int_equal(rdb_parameter_count(s), 8);
    assert_int_equal(rdb_parameter_type(s, 3), 25);
    assert_int_equal(rdb_parameter_type(s, 9), 0);
    assert_int_equal(rdb_column_count(s), 8);
    assert_int_equal(rdb_column_type(s, 4), 1700);
    good(rdb_bind_int64(s, 1, -5));
    good(rdb_bind_double(s, 2, 2.5));
    good(rdb_bind_text(s, 3, "a text longer than twelve bytes, cut here", 31));
    good(rdb_bind_binary(s, 4, "\0\1\2", 3));
    good(rdb_bind_text(s, 5, "-12.345", -1));
    good(rdb_bind_int64(s, 6, 1));
    good(rdb_bind_text(s, 7, "2000-01-31", -1));
    good(rdb_bind_text(s, 8, "{1,NULL}", -1));
    for (int run = 0; run < 3; run++) { /* they stay */
        assert_int_equal(rdb_step(s), RDB_ROW);
        assert_int_equal(rdb_int64(s, 0), -5);
        assert_true(rdb_double(s, 1) == 2.5);
        assert_int_equal(rdb_int64(s, 1), 2);
        assert_string_equal(rdb_text(s, 2, &length), "a text longer than twelve bytes");
        assert_int_equal(length, 31);
        assert_memory_equal(rdb_binary(s, 3, &length), "\0\1\2", 3);
        assert_int_equal(length, 3);
        assert_string_equal(rdb_text(s, 3, NULL), "\\x000102");
        assert_string_equal(rdb_text(s, 4, NULL), "-12.35");
        assert_int_equal(rdb_int64(s, 4), -12);
        assert_true(rdb_double(s, 4) == -12.35);
        assert_int_equal(rdb_int64(s, 5), 1);
        assert_int_equal(rdb_int64(s, 6), 30);
        assert_string_equal(rdb_text(s, 7, NULL), "{1,NULL}");
        assert_memory_equal(rdb_binary(s, 0, &length), "\xff\xff\xff\xfb", 4);
        assert_null(rdb_text(s, 8, NULL));
        assert_int_equal(rdb_step(s), RDB_DONE);
        assert_true(rdb_is_null(s, 0));
        assert_string_equal(rdb_tag(s), "SELECT 1");
    }
    good(rdb_bind_null(s, 1));
    assert_int_equal(rdb_step(s), RDB_ROW);
    assert_true(rdb_is_null(s, 0));
    assert_false(rdb_is_null(s, 1));
    rdb_free(s);
}

static void test_values_that_do_not_fit(void **state)
{
    (void)state;
    rdb_stmt *s = prepare("SELECT $1::int2, $2::text, $3::regclass, $4::float4, $5::timestamptz");
    assert_error(rdb_bind_int64(s, 1, 40000), "22003");
    assert_error(rdb_bind_double(s, 1, 1e300), "22003");
    assert_error(rdb_bind_text(s, 1, "many", -1), "22P02");
    assert_error(rdb_bind_text(s, 2, "\xff", -1), "22021");
    assert_error(rdb_bind_text(s, 3, "no_such_table", -1), "42P01");
    assert_error(rdb_bind_double(s, 4, 1e300), "22003");
    assert_error(rdb_bind_text(s, 5, "yesterday at tea", -1), "22007");
    assert_error(rdb_bind_int64(s, 0, 1), "22023");
    assert_error(rdb_bind_int64(s, 6, 1), "22023");
    good(rdb_bind_int64(s, 2, 42)); /* a text has digits */
    good(rdb_bind_text(s, 3, "pg_class", -1));
    assert_int_equal(rdb_step(s), RDB_ROW);
    assert_true(rdb_is_null(s, 0)); /* what did not fit left nothing */
    assert_string_equal(rdb_text(s, 1, NULL), "42");
    assert_string_equal(rdb_text(s, 2, NULL), "pg_class");
    rdb_free(s);
    assert_answer("SELECT 'infinity'::numeric", "Infinity");
}

static void test_times_out_of_range(void **state)
{
    (void)state;
    rdb_stmt *s = prepare("SELECT $1::time, $2::date, $3::timestamp, $4::timestamptz");
    assert_error(rdb_bind_int64(s, 1, -1), "22003");
    assert_error(rdb_bind_int64(s, 1, 86400000001), "22003");
    assert_error(rdb_bind_double(s, 1, 1e17), "22003");
    assert_error(rdb_bind_int64(s, 2, -2451546), "22003");
    assert_error(rdb_bind_int64(s, 3, INT64_MAX - 1), "22003");
    assert_error(rdb_bind_int64(s, 4, INT64_MIN + 1), "22003");
    good(rdb_bind_int64(s, 1, 86400000000));
    good(rdb_bind_int64(s, 2, -2451545));
    good(rdb_bind_int64(s, 3, INT64_MAX));
    good(rdb_bind_int64(s, 4, INT64_MIN));
    assert_int_equal(rdb_step(s), RDB_ROW);
    assert_string_equal(rdb_text(s, 0, NULL), "24:00:00");
    assert_string_equal(rdb_text(s, 1, NULL), "4714-11-24 BC");
    assert_string_equal(rdb_text(s, 2, NULL), "infinity");
    assert_string_equal(rdb_text(s, 3, NULL), "-infinity");
    rdb_free(s);
}

/* ---- several statements of a connection ---- */

/* To bind them sets aside the statement in whose row they lie. */
static void test_bytes_of_one_row_go_into_another(void **state)
{
    (void)state;
    good(rdb_exec(conn, "CREATE TABLE bytes (i int, b bytea)"));
    rdb_stmt *from =
        prepare("SELECT i, convert_to(repeat(chr(65 + i % 26), 100), 'UTF8') FROM generate_series(1, 5000) i");
    rdb_stmt *to = prepare("INSERT INTO bytes VALUES ($1, $2)");
    for (int i = 0; i < 30; i++) {
        size_t length;
        assert_int_equal(rdb_step(from), RDB_ROW);
        good(rdb_bind_int64(to, 1, rdb_int64(from, 0)));
        const void *bytes = rdb_binary(from, 1, &length);
        good(rdb_bind_binary(to, 2, bytes, length));
        assert_int_equal(rdb_step(to), RDB_DONE);
    }
    rdb_free(from);
    rdb_free(to);
    assert_answer("SELECT count(*) FROM bytes WHERE b = convert_to(repeat(chr(65 + i % 26), 100), 'UTF8')", "30");
}

static void test_columns_outlive_the_run(void **state)
{
    static const char *const texts[] = {"SHOW work_mem", "EXPLAIN SELECT 1", "SELECT 1 AS work_mem"};
    (void)state;
    for (int i = 0; i < 3; i++) {
        rdb_stmt *s = prepare(texts[i]);
        const char *before = rdb_column_name(s, 0);
        while (rdb_step(s) == RDB_ROW) {
            assert_string_equal(rdb_column_name(s, 0), before);
        }
        assert_ptr_equal(rdb_column_name(s, 0), before);
        assert_int_equal(rdb_column_count(s), 1);
        rdb_free(s);
    }
}

static void test_a_loop_may_run_others(void **state)
{
    (void)state;
    good(rdb_exec(conn, "CREATE TABLE t (a int PRIMARY KEY, b text); INSERT INTO t SELECT i, 'row ' || i FROM "
                        "generate_series(1, 5000) i"));
    rdb_stmt *all = prepare("SELECT a, b FROM t ORDER BY a");
    rdb_stmt *change = prepare("UPDATE t SET b = 'changed' WHERE a = $1 RETURNING a");
    int rows = 0;
    while (rdb_step(all) == RDB_ROW) {
        char expected[32];
        int64_t a = rdb_int64(all, 0);
        const char *before = rdb_text(all, 1, NULL);
        rows++;
        assert_int_equal(a, rows);
        if (a % 1000 == 0) {
            good(rdb_bind_int64(change, 1, a));
            assert_int_equal(rdb_step(change), RDB_ROW);
            assert_error(rdb_exec(conn, "INSERT INTO t VALUES (1)"), "23505"); /* nor do errors end the loop */
            assert_null(rdb_prepare(conn, "SELEC"));
            assert_int_equal(rdb_step(change), RDB_DONE);
            assert_int_equal(rdb_row_count(change), 1);
        }
        snprintf(expected, sizeof expected, "row %d", rows);
        assert_string_equal(before, expected); /* the row stays, as it was when the loop began */
        assert_string_equal(rdb_text(all, 1, NULL), expected);
    }
    assert_int_equal(rows, 5000);
    assert_answer("SELECT count(*) FROM t WHERE b = 'changed'", "5");
    rdb_free(all);
    rdb_free(change);
}

static void test_a_change_is_whole_after_one_step(void **state)
{
    (void)state;
    good(rdb_exec(conn, "CREATE TABLE w (a int)"));
    rdb_stmt *s = prepare("INSERT INTO w SELECT generate_series(1, 3000) RETURNING a, 'w'::regclass");
    assert_int_equal(rdb_step(s), RDB_ROW);
    assert_string_equal(rdb_text(s, 1, NULL), "w");
    rdb_reset(s);
    assert_answer("SELECT count(*) FROM w", "3000");
    rdb_conn *other = rdb_connect(engine, NULL, NULL, NULL);
    rdb_stmt *seen = rdb_prepare(other, "SELECT count(*) FROM w");
    assert_int_equal(rdb_step(seen), RDB_ROW);
    assert_int_equal(rdb_int64(seen, 0), 3000);
    rdb_disconnect(other);
    rdb_free(seen);
    rdb_free(s);
}

static void test_transactions(void **state)
{
    (void)state;
    good(rdb_exec(conn, "CREATE TABLE x (a int); INSERT INTO x SELECT generate_series(1, 3000)"));
    assert_int_equal(rdb_transaction_state(conn), 'I');
    good(rdb_exec(conn, "BEGIN; DELETE FROM x WHERE a > 2000"));
    assert_int_equal(rdb_transaction_state(conn), 'T');
    rdb_stmt *s = prepare("SELECT a FROM x");
    int rows = 0;
    while (rdb_step(s) == RDB_ROW) {
        if (++rows == 10) {
            assert_error(rdb_exec(conn, "SELECT 1/0"), "22012");
            assert_int_equal(rdb_transaction_state(conn), 'E');
            assert_error(rdb_exec(conn, "SELECT 1"), "25P02");
            good(rdb_exec(conn, "ROLLBACK"));
        }
    }
    assert_int_equal(rows, 2000);
    assert_answer("SELECT count(*) FROM x", "3000");
    assert_int_equal(rdb_step(s), RDB_ROW);
    good(rdb_exec(conn, "DISCARD ALL")); /* which closes every cursor */
    assert_true(rdb_is_null(s, 0));
    assert_error(rdb_step(s), "24000");
    assert_int_equal(rdb_step(s), RDB_ROW);
    rdb_free(s);
}

static void test_a_plan_follows_its_table(void **state)
{
    (void)state;
    good(rdb_exec(conn, "CREATE TABLE p (a int); INSERT INTO p VALUES (7)"));
    rdb_stmt *s = prepare("SELECT a FROM p");
    assert_int_equal(rdb_step(s), RDB_ROW);
    assert_int_equal(rdb_step(s), RDB_DONE);
    good(rdb_exec(conn, "ALTER TABLE p ADD b int; CREATE INDEX ON p (a)"));
    assert_int_equal(rdb_step(s), RDB_ROW);
    assert_int_equal(rdb_int64(s, 0), 7);
    good(rdb_exec(conn, "DROP TABLE p"));
    assert_int_equal(rdb_int64(s, 0), 7);
    rdb_reset(s);
    assert_error(rdb_step(s), "42P01");
    rdb_free(s);
}

static void test_rows_that_memory_cannot_hold(void **state)
{
    (void)state;
    static const char *const tight[] = {
        "buffer_pool_size", "16MB", "max_connections", "20", "memory_limit", "64MB", "temp_file_limit", "8MB", NULL};
    static const rdb_options little = {.settings = tight};
    char other[] = "/tmp/rustdb-lib-XXXXXX", command[64];
    assert_non_null(mkdtemp(other));
    rdb_engine *second = rdb_open(other, &little, NULL);
    assert_non_null(second);
    rdb_conn *c = rdb_connect(second, NULL, NULL, NULL);
    assert_non_null(c);
    rdb_stmt *many = rdb_prepare(c, "SELECT repeat('x', 1000) FROM generate_series(1, 1000000)");
    assert_int_equal(rdb_step(many), RDB_ROW);
    assert_int_equal(rdb_exec(c, "SELECT 1"), RDB_ERROR);
    assert_string_equal(rdb_last_error(c)->sqlstate, "53400");
    assert_int_equal(rdb_exec(c, "SELECT 1"), RDB_OK);
    assert_true(rdb_is_null(many, 0));
    assert_int_equal(rdb_step(many), RDB_ERROR);
    assert_string_equal(rdb_last_error(c)->sqlstate, "24000");
    rdb_free(many);
    rdb_disconnect(c);
    rdb_close(second);
    snprintf(command, sizeof command, "rm -rf %s", other);
    assert_int_equal(system(command), 0);
}

/* A run uses the operators of the last one: nothing of that may show. */
static void test_runs_are_new_each_time(void **state)
{
    (void)state;
    rdb_conn *other = rdb_connect(engine, NULL, NULL, NULL);
    good(rdb_exec(
        conn, "CREATE TABLE r (a int PRIMARY KEY, b text, c int); INSERT INTO r SELECT i, 'text number ' || i, i % 7"
              " FROM generate_series(1, 100) i"));
    rdb_stmt *one = prepare("SELECT b, 100 / c, b LIKE $2 FROM r WHERE a = $1");
    rdb_stmt *some = prepare("SELECT a FROM r WHERE a > $1 ORDER BY a LIMIT $2");
    rdb_stmt *change = prepare("UPDATE r SET b = $2, c = c + 1 WHERE a = $1");
    rdb_stmt *add = prepare("INSERT INTO r VALUES ($1, $2, 1) RETURNING a, b");
    for (int i = 1; i <= 30; i++) {
        char text[64];
        snprintf(text, sizeof text, "text number %d", i);
        good(rdb_bind_int64(one, 1, i));
        good(rdb_bind_text(one, 2, i % 2 == 0 ? "%number%" : "x%", -1));
        if (i % 7 == 0) {
            assert_error(rdb_step(one), "22012");
            continue;
        }
        assert_int_equal(rdb_step(one), RDB_ROW);
        assert_string_equal(rdb_text(one, 0, NULL), text);
        assert_int_equal(rdb_int64(one, 1), 100 / (i % 7));
        assert_int_equal(rdb_int64(one, 2), i % 2 == 0);
        snprintf(text, sizeof text, "UPDATE r SET b = 'by another' WHERE a = %d", i);
        assert_int_equal(rdb_exec(other, text), RDB_OK);
        rdb_reset(one);
        assert_int_equal(rdb_step(one), RDB_ROW);
        assert_string_equal(rdb_text(one, 0, NULL), "by another");
        good(rdb_bind_int64(change, 1, i));
        good(rdb_bind_text(change, 2, text, -1));
        assert_int_equal(rdb_step(change), RDB_DONE);
        assert_int_equal(rdb_row_count(change), 1);
        rdb_reset(one);
        assert_int_equal(rdb_step(one), RDB_ROW);
        assert_string_equal(rdb_text(one, 0, NULL), text);
        assert_int_equal(rdb_int64(one, 1), 100 / (i % 7 + 1));
        good(rdb_bind_int64(add, 1, i + 1000));
        good(rdb_bind_text(add, 2, text, -1));
        assert_int_equal(rdb_step(add), RDB_ROW);
        assert_int_equal(rdb_int64(add, 0), i + 1000);
        assert_string_equal(rdb_text(add, 1, NULL), text);
        assert_int_equal(rdb_step(add), RDB_DONE);
        assert_error(rdb_step(add), "23505");
        good(rdb_bind_int64(some, 1, i));
        good(rdb_bind_int64(some, 2, i % 3 + 1));
        for (int k = 1; k <= i % 3 + 1; k++) {
            assert_int_equal(rdb_step(some), RDB_ROW);
            assert_int_equal(rdb_int64(some, 0), i + k);
        }
        assert_int_equal(rdb_step(some), RDB_DONE);
    }
    rdb_free(one);
    rdb_free(some);
    rdb_free(change);
    rdb_free(add);
    rdb_disconnect(other);
}

/* ---- chunks ---- */

static void test_chunks(void **state)
{
    (void)state;
    rdb_stmt *s = prepare(
        "SELECT i::int8, CASE WHEN i % 3 = 0 THEN 'a text of some length ' || i END, 1.25::numeric(5,2), ARRAY[i]"
        " FROM generate_series(1, 10000) i WHERE i % 2 = 0");
    rdb_chunk c;
    int64_t next = 2;
    int answer = rdb_step(s);
    assert_int_equal(answer, RDB_ROW);
    assert_int_equal(rdb_int64(s, 0), next);
    next += 2;
    while ((answer = rdb_next_chunk(s, &c)) == RDB_ROW) { /* begins behind that row */
        const int64_t *numbers = c.columns[0].values;
        const rdb_string *texts = c.columns[1].values;
        assert_int_equal(c.column_count, 4);
        assert_int_equal(c.columns[0].format, RDB_INT64);
        assert_int_equal(c.columns[1].format, RDB_STRING);
        assert_int_equal(c.columns[2].format, RDB_INT64);
        assert_int_equal(c.columns[2].scale, 2);
        assert_int_equal(c.columns[3].format, RDB_OPAQUE);
        for (uint32_t i = 0; i < c.row_count; i++, next += 2) {
            uint32_t at = rdb_at(&c, 1, i);
            assert_int_equal(numbers[rdb_at(&c, 0, i)], next);
            assert_int_equal(rdb_is_null_at(&c.columns[1], at), next % 3 != 0);
            if (next % 3 == 0) {
                char expected[64];
                int n = snprintf(expected, sizeof expected, "a text of some length %d", (int)next);
                assert_int_equal(texts[at].length, n);
                assert_memory_equal(rdb_string_bytes(&texts[at]), expected, (size_t)n);
            }
            assert_int_equal(((const int64_t *)c.columns[2].values)[rdb_at(&c, 2, i)], 125);
        }
        char expected[16];
        snprintf(expected, sizeof expected, "{%d}", (int)next - 2);
        assert_string_equal(rdb_chunk_text(s, 3, c.row_count - 1, NULL), expected);
    }
    assert_int_equal(answer, RDB_DONE);
    assert_int_equal(next, 10002);
    assert_string_equal(rdb_tag(s), "SELECT 5000");
    rdb_free(s);
}

/* ---- texts, COPY, notices ---- */

typedef struct Seen {
    char text[256];
    int stop_at;
    int statements;
} Seen;

static int see(void *arg, rdb_stmt *stmt)
{
    Seen *seen = arg;
    if (++seen->statements == seen->stop_at) {
        return 77;
    }
    if (rdb_column_count(stmt) > 0) {
        assert_int_equal(rdb_step(stmt), RDB_ROW);
        strcat(seen->text, rdb_text(stmt, 0, NULL));
        assert_error(rdb_exec(conn, "SELECT 1"), "55006");
        assert_null(rdb_prepare(conn, "SELECT 1"));
    } else {
        good(rdb_step(stmt));
        strcat(seen->text, rdb_tag(stmt));
    }
    strcat(seen->text, ";");
    return RDB_OK;
}

static void test_texts(void **state)
{
    (void)state;
    Seen seen = {0};
    const char *sql = "CREATE TABLE many (a int); INSERT INTO many VALUES (1), (2); SELECT a FROM many; ;";
    good(rdb_exec_each(conn, sql, strlen(sql), see, &seen));
    assert_string_equal(seen.text, "CREATE TABLE;INSERT 0 2;1;");
    seen = (Seen){.stop_at = 2};
    sql = "DELETE FROM many; SELECT 1";
    assert_int_equal(rdb_exec_each(conn, sql, strlen(sql), see, &seen), 77);
    assert_answer("SELECT count(*) FROM many", "2"); /* rolled back */
    assert_error(rdb_exec(conn, "DELETE FROM many; SELECT 1/0"), "22012");
    assert_answer("SELECT count(*) FROM many", "2");
    good(rdb_exec(conn, ""));
    assert_error(rdb_exec(conn, "SELECT 'a' FROM many WHERE b = 1"), "42703");
    assert_int_equal(rdb_last_error(conn)->position, 28);
    assert_error(rdb_exec(conn, "COPY many FROM STDIN"), "57014");
    good(rdb_exec(conn, "COPY many TO STDOUT"));
}

/* Looks at nothing that its statements answer. */
static int careless(void *arg, rdb_stmt *stmt)
{
    ++*(int *)arg;
    while (rdb_step(stmt) == RDB_ROW) {
    }
    (void)rdb_column_name(stmt, 0);
    return RDB_OK;
}

static int regret(void *arg, rdb_stmt *stmt)
{
    (void)arg;
    assert_int_equal(rdb_step(stmt), RDB_DONE);
    return strcmp(rdb_tag(stmt), "INSERT 0 1") == 0 ? 5 : RDB_OK;
}

static void test_texts_that_fail(void **state)
{
    (void)state;
    int statements = 0;
    const char *sql = "INSERT INTO fails VALUES (1); SELECT 1 / a FROM fails; INSERT INTO fails VALUES (2)";
    good(rdb_exec(conn, "CREATE TABLE fails (a int); INSERT INTO fails VALUES (0)"));
    assert_error(rdb_exec_each(conn, sql, strlen(sql), careless, &statements), "22012");
    assert_int_equal(statements, 2);
    assert_answer("SELECT count(*) FROM fails", "1");
    /* The last statement, also when it is the only one, can still be taken back. */
    sql = "DELETE FROM fails; INSERT INTO fails VALUES (3)";
    assert_int_equal(rdb_exec_each(conn, sql, strlen(sql), regret, NULL), 5);
    sql = "INSERT INTO fails VALUES (4)";
    assert_int_equal(rdb_exec_each(conn, sql, strlen(sql), regret, NULL), 5);
    assert_answer("SELECT sum(a) FROM fails", "0");
    good(rdb_exec_each(conn, sql, strlen(sql), careless, &statements));
    assert_answer("SELECT sum(a) FROM fails", "4");
}

static void test_copy(void **state)
{
    (void)state;
    const char *data;
    size_t length;
    good(rdb_exec(conn, "CREATE TABLE copied (a int, b text)"));
    rdb_stmt *in = prepare("COPY copied FROM STDIN");
    assert_int_equal(rdb_step(in), RDB_COPY_IN);
    assert_error(rdb_exec(conn, "SELECT 1"), "55006"); /* and the COPY goes on */
    good(rdb_copy_write(in, "1\tone\n2\tt", 9));
    good(rdb_copy_write(in, "wo\n", 3));
    good(rdb_copy_end(in, NULL));
    assert_int_equal(rdb_step(in), RDB_DONE);
    assert_int_equal(rdb_row_count(in), 2);
    assert_int_equal(rdb_step(in), RDB_COPY_IN);
    good(rdb_copy_write(in, "3\tthree\n", 8));
    assert_error(rdb_copy_end(in, "I have changed my mind"), "57014");
    assert_error(rdb_copy_end(in, NULL), "55000");
    assert_int_equal(rdb_step(in), RDB_COPY_IN);
    assert_error(rdb_copy_write(in, "x\n", 2) < 0 ? RDB_ERROR : rdb_copy_end(in, NULL), "22P02");
    rdb_free(in);
    rdb_stmt *out = prepare("COPY copied TO STDOUT (FORMAT csv)");
    assert_int_equal(rdb_step(out), RDB_COPY_OUT);
    assert_int_equal(rdb_copy_read(out, &data, &length), RDB_ROW);
    assert_int_equal(length, 6);
    assert_memory_equal(data, "1,one\n", 6);
    assert_int_equal(rdb_copy_read(out, &data, &length), RDB_ROW);
    assert_int_equal(rdb_copy_read(out, &data, &length), RDB_DONE);
    assert_int_equal(rdb_step(out), RDB_DONE);
    rdb_free(out);
    assert_answer("SELECT count(*) FROM copied", "2");
}

static void write_lines(rdb_stmt *in, int n)
{
    assert_int_equal(rdb_step(in), RDB_COPY_IN);
    for (int i = 0; i < n; i++) {
        good(rdb_copy_write(in, "1\n", 2));
    }
}

/* More lines than are fed at once, and nobody says that they were all. */
static void test_copy_given_up(void **state)
{
    (void)state;
    good(rdb_exec(conn, "CREATE TABLE half (a int)"));
    rdb_stmt *in = prepare("COPY half FROM STDIN");
    write_lines(in, 5000);
    rdb_reset(in);
    assert_answer("SELECT count(*) FROM half", "0");
    good(rdb_exec(conn, "BEGIN"));
    write_lines(in, 5000);
    rdb_free(in);
    assert_int_equal(rdb_transaction_state(conn), 'E');
    good(rdb_exec(conn, "COMMIT"));
    assert_answer("SELECT count(*) FROM half", "0");
}

static void keep_notice(void *arg, const char *severity, const rdb_error *notice)
{
    snprintf(arg, 128, "%.20s %.100s", severity, notice->message);
}

static void interrupt_at_notice(void *arg, const char *severity, const rdb_error *notice)
{
    (void)severity;
    (void)notice;
    rdb_interrupt(arg);
}

static void test_notices(void **state)
{
    (void)state;
    char notice[128] = "";
    rdb_on_notice(conn, keep_notice, notice);
    good(rdb_exec(conn, "DROP TABLE IF EXISTS nothing"));
    assert_string_equal(notice, "NOTICE table \"nothing\" does not exist, skipping");
    rdb_on_notice(conn, interrupt_at_notice, conn); /* it comes while the statement runs */
    assert_int_equal(rdb_exec(conn, "DO $$ BEGIN RAISE NOTICE 'halfway'; PERFORM pg_sleep(30); END $$"), RDB_ERROR);
    rdb_on_notice(conn, NULL, NULL);
}

/* ---- threads ---- */

static void *interrupt(void *arg)
{
    /* Too early is too early: a request that meets no statement is forgotten. So it is repeated until somebody says that it was heard. */
    while (!__atomic_load_n((int *)arg, __ATOMIC_ACQUIRE)) {
        rdb_interrupt(conn);
        sched_yield();
    }
    return NULL;
}

static void test_interrupt(void **state)
{
    (void)state;
    int heard = 0;
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, interrupt, &heard), 0);
    assert_error(rdb_exec(conn, "SELECT count(*) FROM generate_series(1, 1000000000000)"), "57014");
    __atomic_store_n(&heard, 1, __ATOMIC_RELEASE);
    pthread_join(thread, NULL);
    assert_answer("SELECT 'goes on'", "goes on");
}

static void *notify(void *arg)
{
    rdb_conn *c = rdb_connect(engine, NULL, NULL, NULL);
    rdb_exec(c, arg);
    rdb_disconnect(c);
    return NULL;
}

static void test_notifications(void **state)
{
    (void)state;
    char sql[] = "NOTIFY jobs, 'one'; NOTIFY jobs, 'two'";
    rdb_notification n;
    pthread_t thread;
    int heard = 0;
    good(rdb_exec(conn, "LISTEN jobs"));
    assert_int_equal(rdb_next_notification(conn, 1, &n), RDB_DONE);
    assert_int_equal(pthread_create(&thread, NULL, notify, sql), 0);
    assert_int_equal(rdb_next_notification(conn, -1, &n), RDB_ROW);
    pthread_join(thread, NULL);
    assert_string_equal(n.channel, "jobs");
    assert_string_equal(n.payload, "one");

    good(rdb_exec(conn, "BEGIN"));
    assert_int_equal(rdb_next_notification(conn, -1, &n), RDB_DONE);
    good(rdb_exec(conn, "COMMIT"));
    assert_int_equal(rdb_next_notification(conn, 0, &n), RDB_ROW);
    assert_string_equal(n.payload, "two");

    assert_int_equal(pthread_create(&thread, NULL, interrupt, &heard), 0);
    assert_error(rdb_next_notification(conn, -1, &n), "57014");
    __atomic_store_n(&heard, 1, __ATOMIC_RELEASE);
    pthread_join(thread, NULL);
    assert_int_equal(rdb_next_notification(conn, 0, &n), RDB_DONE);
}

static void *work(void *arg)
{
    rdb_conn *c = rdb_connect(engine, NULL, NULL, NULL);
    rdb_stmt *s = rdb_prepare(c, "UPDATE counter SET n = n + 1");
    for (int i = 0; i < 200; i++) {
        if (rdb_step(s) != RDB_DONE) {
            *(int *)arg = 1;
        }
    }
    rdb_free(s);
    rdb_disconnect(c);
    return NULL;
}

static void test_connections_side_by_side(void **state)
{
    (void)state;
    pthread_t threads[4];
    int failed[4] = {0};
    good(rdb_exec(conn, "CREATE TABLE counter (n int); INSERT INTO counter VALUES (0)"));
    for (int i = 0; i < 4; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, work, &failed[i]), 0);
    }
    for (int i = 0; i < 4; i++) {
        pthread_join(threads[i], NULL);
        assert_int_equal(failed[i], 0);
    }
    assert_answer("SELECT n FROM counter", "800");
}

/* RETURNING's rows are read after the commit, and nobody has asked for these labels before. */
static void test_rows_outlive_their_transaction(void **state)
{
    (void)state;
    good(rdb_exec(conn, "CREATE TYPE shade AS ENUM ('dark'); CREATE TABLE shades AS SELECT 'dark'::shade AS s"));
    good(rdb_exec(conn, "ALTER TYPE shade ADD VALUE 'light'"));
    assert_answer("UPDATE shades SET s = s RETURNING s", "dark");
    assert_answer("DELETE FROM shades RETURNING ROW(1259::regclass)", "(pg_class)");
}

static void test_a_cursor_keeps_its_parameters(void **state)
{
    (void)state;
    good(rdb_exec(conn, "BEGIN"));
    rdb_stmt *stmt = prepare("DECLARE c CURSOR FOR SELECT $1 || '!'");
    good(rdb_bind_text(stmt, 1, "longer than a view takes", -1));
    good(rdb_step(stmt));
    good(rdb_bind_text(stmt, 1, "and another one in its place", -1));
    rdb_free(stmt);
    assert_answer("FETCH c", "longer than a view takes!");
    good(rdb_exec(conn, "COMMIT"));
}

static void test_a_statement_that_was_not_prepared(void **state)
{
    rdb_chunk chunk;
    const char *data;
    size_t length;
    (void)state;
    rdb_stmt *stmt = rdb_prepare(conn, "SELECT $1 FROM nowhere");
    assert_null(stmt);
    assert_error(rdb_bind_null(stmt, 1), "42P01");
    assert_error(rdb_bind_int64(stmt, 1, 1), "42P01");
    assert_error(rdb_bind_double(stmt, 1, 1), "42P01");
    assert_error(rdb_bind_text(stmt, 1, "a", -1), "42P01");
    assert_error(rdb_bind_binary(stmt, 1, "a", 1), "42P01");
    assert_error(rdb_step(stmt), "42P01");
    assert_error(rdb_next_chunk(stmt, &chunk), "42P01");
    assert_error(rdb_copy_write(stmt, "a", 1), "42P01");
    assert_error(rdb_copy_end(stmt, NULL), "42P01");
    assert_error(rdb_copy_read(stmt, &data, &length), "42P01");
    assert_int_equal(rdb_parameter_count(stmt), 0);
    assert_int_equal(rdb_parameter_type(stmt, 1), 0);
    assert_int_equal(rdb_column_count(stmt), 0);
    assert_int_equal(rdb_column_type(stmt, 0), 0);
    assert_null(rdb_column_name(stmt, 0));
    assert_true(rdb_is_null(stmt, 0));
    assert_int_equal(rdb_int64(stmt, 0), 0);
    assert_true(rdb_double(stmt, 0) == 0);
    assert_null(rdb_text(stmt, 0, NULL));
    assert_null(rdb_binary(stmt, 0, NULL));
    assert_null(rdb_chunk_text(stmt, 0, 0, NULL));
    assert_string_equal(rdb_tag(stmt), "");
    assert_int_equal(rdb_row_count(stmt), 0);
    rdb_reset(stmt);
    rdb_free(stmt);
}

static void test_an_encrypted_directory(void **state)
{
    static const char *const keyed[] = {"buffer_pool_size", "16MB", "encryption_key_command", "echo a passphrase", NULL};
    char path[sizeof directory + 16];
    rdb_error error;
    rdb_conn *usual = conn;
    (void)state;
    (void)snprintf(path, sizeof path, "%s/encrypted", directory);
    for (int i = 0; i < 2; i++) {
        rdb_engine *other = rdb_open(path, &(rdb_options){.settings = keyed}, &error);
        assert_non_null(other);
        conn = rdb_connect(other, NULL, NULL, &error);
        assert_answer("select state from rustdb_encryption", "on");
        rdb_disconnect(conn);
        conn = usual;
        rdb_close(other);
        assert_null(rdb_open(path, &options, &error));
        assert_string_equal(error.sqlstate, "F0000");
    }
}

/* Its first `rows_max` rows as one text. */
static void read_rows(rdb_stmt *stmt, int parameter, int rows_max, char *out, size_t bytes)
{
    size_t len = 0;
    int answer = RDB_ROW;
    out[0] = '\0';
    good(rdb_bind_int64(stmt, 1, parameter));
    for (int row = 0; row < rows_max && (answer = rdb_step(stmt)) == RDB_ROW; row++) {
        for (int i = 0; i < rdb_column_count(stmt); i++) {
            len += (size_t)snprintf(out + len, bytes - len, "%s,", rdb_is_null(stmt, i) ? "-" : rdb_text(stmt, i, NULL));
            assert_true(len < bytes);
        }
    }
    good(answer);
    rdb_reset(stmt);
}

static void test_operators_keep_nothing_of_the_last_run(void **state)
{
    static const char *const queries[] = {
        "SELECT a, b FROM kept WHERE a BETWEEN $1 AND $1 + 400 ORDER BY b DESC, a",
        "SELECT a FROM kept ORDER BY c * $1 % 11, a DESC LIMIT $1 % 5 + 1",
        "SELECT DISTINCT b FROM kept WHERE a BETWEEN $1 AND $1 + 30 ORDER BY b",
        "SELECT count(*), sum(c), max(b), count(DISTINCT c), string_agg(b, $1::int::text ORDER BY a) FROM kept WHERE a BETWEEN $1 AND 40",
        "SELECT percentile_disc($1::int / 100.0) WITHIN GROUP (ORDER BY a) FROM kept",
        "SELECT c, count(*), min(b) FROM kept WHERE a > $1 GROUP BY ROLLUP (c) ORDER BY 1, 2",
        "SELECT x.a, y.b FROM kept x LEFT JOIN kept y ON y.a = x.c * 9 WHERE x.a BETWEEN $1 AND $1 + 9 ORDER BY 1",
        "SELECT x.a, y.a FROM kept x JOIN kept y ON y.c < x.c AND y.a < 9 WHERE x.a = $1 ORDER BY 2",
    };
    enum { QUERIES = sizeof queries / sizeof queries[0] };
    rdb_stmt *kept[QUERIES];
    char again[4096], anew[sizeof again];
    (void)state;
    good(rdb_exec(conn, "CREATE TABLE kept (a int PRIMARY KEY, b text, c int);"
                        "INSERT INTO kept SELECT i, 'a long text, number ' || i % 13, i % 7 FROM generate_series(1, 600) i; ANALYZE kept"));
    for (int i = 0; i < QUERIES; i++) {
        kept[i] = prepare(queries[i]);
    }
    for (int run = 1; run <= 6; run++) {
        for (int i = 0; i < QUERIES; i++) {
            rdb_stmt *fresh = prepare(queries[i]);
            read_rows(kept[i], run * 17 % 60, run % 2 == 0 ? 1 : 40, again, sizeof again);
            read_rows(fresh, run * 17 % 60, run % 2 == 0 ? 1 : 40, anew, sizeof anew);
            assert_string_equal(again, anew);
            rdb_free(fresh);
        }
        good(rdb_exec(conn, "UPDATE kept SET c = (c + a) % 9, b = b || c WHERE a < 70"));
    }
    for (int i = 0; i < QUERIES; i++) {
        rdb_free(kept[i]);
    }
    good(rdb_exec(conn, "DROP TABLE kept"));
}

/* ---- added rows ---- */

static void bind_numbered_row(rdb_stmt *stmt, int i)
{
    char text[64];
    snprintf(text, sizeof text, i % 2 == 0 ? "%d" : "a text that is too long for a view, %d", i);
    good(rdb_bind_int64(stmt, 1, i));
    good(rdb_bind_text(stmt, 2, i % 7 == 0 ? NULL : text, -1));
    good(rdb_bind_double(stmt, 3, i / 8.0));
    good(rdb_bind_text(stmt, 4, i % 3 == 0 ? "sad" : "glad", -1));
    good(i % 5 == 0 ? rdb_bind_null(stmt, 5) : rdb_bind_int64(stmt, 5, i % 4));
}

static void assert_added_rows_equal_single_ones(int n)
{
    static const char row[] = " VALUES (DEFAULT, $1, $2, $3, $4, $5, (SELECT name FROM kinds WHERE kind = $5), $1 * 2)";
    char sql[256];
    good(rdb_exec(conn, "TRUNCATE single, added RESTART IDENTITY"));
    snprintf(sql, sizeof sql, "INSERT INTO single%s", row);
    rdb_stmt *single = prepare(sql);
    snprintf(sql, sizeof sql, "INSERT INTO added%s", row);
    rdb_stmt *added = prepare(sql);
    good(rdb_exec(conn, "BEGIN"));
    for (int i = 1; i <= n; i++) {
        bind_numbered_row(single, i);
        good(rdb_step(single));
        bind_numbered_row(added, i);
        good(rdb_add_row(added));
    }
    assert_answer("SELECT count(*) FROM added", "0");
    assert_int_equal(rdb_step(added), RDB_DONE);
    assert_int_equal(rdb_row_count(added), n);
    good(rdb_exec(conn, "COMMIT"));
    assert_answer("SELECT count(*) FROM ((TABLE single EXCEPT ALL TABLE added) UNION ALL (TABLE added EXCEPT ALL TABLE single)) d", "0");
    rdb_free(single);
    rdb_free(added);
}

static void test_added_rows_equal_single_ones(void **state)
{
    (void)state;
    good(rdb_exec(conn, "CREATE TYPE temper AS ENUM ('sad', 'glad'); CREATE TABLE kinds (kind smallint PRIMARY KEY, name text);"
                        "INSERT INTO kinds VALUES (0, 'none'), (1, 'one'), (2, NULL), (3, 'three');"
                        "CREATE TABLE single (serial int GENERATED ALWAYS AS IDENTITY, id int PRIMARY KEY, note varchar(60),"
                        " price numeric(10, 2), temper temper, kind smallint REFERENCES kinds, name text, twice bigint, rest text DEFAULT 'r');"
                        "CREATE TABLE added (LIKE single INCLUDING ALL)"));
    assert_added_rows_equal_single_ones(1);
    assert_added_rows_equal_single_ones(4200);
    good(rdb_exec(conn, "CREATE FUNCTION count_before() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN"
                        " EXECUTE format('SELECT count(*) FROM %I', TG_TABLE_NAME) INTO NEW.rest; RETURN NEW; END $$;"
                        "CREATE TRIGGER t BEFORE INSERT ON single FOR EACH ROW EXECUTE FUNCTION count_before();"
                        "CREATE TRIGGER t BEFORE INSERT ON added FOR EACH ROW EXECUTE FUNCTION count_before()"));
    assert_added_rows_equal_single_ones(20);
    good(rdb_exec(conn, "SET debug_execution = small_vectors"));
    assert_added_rows_equal_single_ones(9);
    good(rdb_exec(conn, "RESET debug_execution; DROP TABLE single, added, kinds; DROP TYPE temper; DROP FUNCTION count_before"));
}

static void add_numbers(rdb_stmt *stmt, int first, int last)
{
    for (int i = first; i <= last; i++) {
        good(rdb_bind_int64(stmt, 1, i));
        good(rdb_add_row(stmt));
    }
}

static void test_added_rows_are_one_statement(void **state)
{
    (void)state;
    good(rdb_exec(conn, "CREATE TABLE numbers (n int PRIMARY KEY CHECK (n > 0), seen int DEFAULT 1) PARTITION BY RANGE (n);"
                        "CREATE TABLE low PARTITION OF numbers FOR VALUES FROM (-9) TO (4); CREATE TABLE high PARTITION OF numbers DEFAULT"));
    rdb_stmt *add = prepare("INSERT INTO numbers VALUES ($1)");
    add_numbers(add, 1, 3000);
    add_numbers(add, 7, 7);
    assert_error(rdb_step(add), "23505");
    add_numbers(add, 0, 3);
    assert_error(rdb_step(add), "23514");
    add_numbers(add, 100, 200);
    rdb_reset(add);
    add_numbers(add, 1, 5);
    good(rdb_exec(conn, "ALTER TABLE numbers ADD other text DEFAULT 'o'"));
    good(rdb_bind_int64(add, 1, 6)); /* bound, but not added */
    assert_int_equal(rdb_step(add), RDB_DONE);
    assert_string_equal(rdb_tag(add), "INSERT 0 5");
    assert_int_equal(rdb_step(add), RDB_DONE);
    assert_answer("SELECT string_agg(n || other, '' ORDER BY n) FROM numbers", "1o2o3o4o5o6o");
    add_numbers(add, 100, 200);
    rdb_free(add);

    rdb_stmt *upsert = prepare("INSERT INTO numbers VALUES ($1) ON CONFLICT (n) DO UPDATE SET seen = numbers.seen + 1 RETURNING n, seen");
    add_numbers(upsert, 6, 8);
    for (int n = 6; n <= 7; n++) {
        assert_int_equal(rdb_step(upsert), RDB_ROW);
        assert_int_equal(rdb_int64(upsert, 0), n);
        assert_int_equal(rdb_int64(upsert, 1), n == 6 ? 2 : 1);
    }
    add_numbers(upsert, 9, 9); /* ends the run that has a row left */
    add_numbers(upsert, 9, 9);
    assert_error(rdb_step(upsert), "21000");
    rdb_free(upsert);
    assert_answer("SELECT count(*) FROM numbers", "8");
    good(rdb_exec(conn, "DROP TABLE numbers"));
}

static void test_where_rows_cannot_be_added(void **state)
{
    static const char *const refused[] = {"SELECT $1::int",
                                          "UPDATE refusing SET n = $1",
                                          "INSERT INTO refusing SELECT $1",
                                          "INSERT INTO refusing VALUES ($1), (2)",
                                          "INSERT INTO refusing VALUES (generate_series(1, $1))",
                                          "INSERT INTO refusing VALUES ($1) RETURNING $1",
                                          "WITH w AS (SELECT $1::int) INSERT INTO refusing VALUES ((TABLE w))"};
    (void)state;
    good(rdb_exec(conn, "CREATE TABLE refusing (n int)"));
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        rdb_stmt *stmt = prepare(refused[i]);
        add_numbers(stmt, 1, 2);
        assert_error(rdb_step(stmt), "0A000");
        rdb_free(stmt);
    }
    assert_int_equal(rdb_add_row(NULL), RDB_ERROR);
    rdb_stmt *constant = prepare("INSERT INTO refusing VALUES (4)");
    good(rdb_add_row(constant));
    good(rdb_add_row(constant));
    good(rdb_step(constant));
    rdb_free(constant);
    assert_answer("SELECT sum(n) FROM refusing", "8");
    good(rdb_exec(conn, "DROP TABLE refusing"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_open_says_what_is_wrong),
        cmocka_unit_test(test_two_engines),
        cmocka_unit_test(test_child_is_refused),
        cmocka_unit_test(test_values_in_and_out),
        cmocka_unit_test(test_values_that_do_not_fit),
        cmocka_unit_test(test_a_statement_that_was_not_prepared),
        cmocka_unit_test(test_times_out_of_range),
        cmocka_unit_test(test_a_loop_may_run_others),
        cmocka_unit_test(test_bytes_of_one_row_go_into_another),
        cmocka_unit_test(test_columns_outlive_the_run),
        cmocka_unit_test(test_a_change_is_whole_after_one_step),
        cmocka_unit_test(test_transactions),
        cmocka_unit_test(test_a_plan_follows_its_table),
        cmocka_unit_test(test_rows_that_memory_cannot_hold),
        cmocka_unit_test(test_runs_are_new_each_time),
        cmocka_unit_test(test_operators_keep_nothing_of_the_last_run),
        cmocka_unit_test(test_chunks),
        cmocka_unit_test(test_texts),
        cmocka_unit_test(test_texts_that_fail),
        cmocka_unit_test(test_rows_outlive_their_transaction),
        cmocka_unit_test(test_a_cursor_keeps_its_parameters),
        cmocka_unit_test(test_added_rows_equal_single_ones),
        cmocka_unit_test(test_added_rows_are_one_statement),
        cmocka_unit_test(test_where_rows_cannot_be_added),
        cmocka_unit_test(test_copy),
        cmocka_unit_test(test_copy_given_up),
        cmocka_unit_test(test_notices),
        cmocka_unit_test(test_an_encrypted_directory),
        cmocka_unit_test(test_interrupt),
        cmocka_unit_test(test_notifications),
        cmocka_unit_test(test_connections_side_by_side),
    };
    return cmocka_run_group_tests(tests, open_all, close_all);
}
