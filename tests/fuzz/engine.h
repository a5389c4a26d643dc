/*
 * tests/fuzz/engine.h: an engine for fuzzers that need all of it: opened once, in a folder below TMPDIR, with a table of every type.
 *
 * Each input runs in a transaction that is rolled back, as a user who may not reach outside of the database.
 */
#ifndef RDB_FUZZ_ENGINE_H
#define RDB_FUZZ_ENGINE_H

#include <stdio.h>
#include <stdlib.h>

#include "rustdb.h"

static const char fuzz_schema[] =
    "CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');"
    "CREATE DOMAIN small AS int CHECK (VALUE < 100);"
    "CREATE TYPE pair AS (a int, b text);"
    "CREATE TABLE t0 (c0 int PRIMARY KEY, c1 text, c2 numeric(10, 2), c3 timestamptz, c4 bool DEFAULT true, c5 int[], "
    "c6 mood, c7 pair,"
    " c8 bigint GENERATED ALWAYS AS (c0 * 2) STORED);"
    "INSERT INTO t0 SELECT i, 'text ' || i % 7, i / 4.0, timestamptz '2020-01-01' + i * interval '5 hours', i % 2 = 0, "
    "ARRAY[i, NULL],"
    " 'ok', ROW(i, 'x')::pair FROM generate_series(1, 100) i;"
    "CREATE TABLE t1 (c0 int REFERENCES t0 ON DELETE CASCADE, c1 small, c2 float8, c3 date, c4 interval, c5 text[], c6 "
    "json, c7 bytea,"
    " c8 uuid, c9 inet, c10 varchar(5), c11 char(3), c12 time, c13 numeric, c14 smallint, c15 real, c16 timestamp, c17 "
    "timetz,"
    " CHECK (c2 IS NULL OR c2 > -1000));"
    "INSERT INTO t1 (c0, c1, c2, c3, c4, c5, c10) SELECT i % 100 + 1, i % 9, i / 3.0, date '2021-01-01' + i, i * "
    "interval '1 day',"
    " ARRAY['a', NULL], 'b' || i % 4 FROM generate_series(1, 300) i;"
    "CREATE INDEX ON t1 (c0, c3); CREATE INDEX ON t1 (lower(c10)) WHERE c1 > 3;"
    "CREATE VIEW v0 AS SELECT c0, c1 FROM t0 WHERE c0 < 50 WITH CHECK OPTION;"
    "CREATE TABLE t2 (c0 int, c1 text); ANALYZE;"
    "CREATE ROLE fuzz; GRANT ALL ON ALL TABLES IN SCHEMA public TO fuzz; GRANT CREATE ON SCHEMA public TO fuzz;"
    "CREATE TABLE doomed (id int PRIMARY KEY, other int REFERENCES doomed INITIALLY DEFERRED);"
    "GRANT INSERT ON doomed TO fuzz;";

static inline void fuzz_check(int ok, const char *what, const rdb_error *error)
{
    if (!ok) {
        (void)fprintf(stderr, "%s: %s %s\n", what, error->sqlstate, error->message);
        abort();
    }
}

static inline rdb_engine *fuzz_open(void)
{
    static const char *const settings[] = {"buffer_pool_size", "16MB", "work_mem", "256kB", "fsync", "off", NULL};
    const char *base = getenv("TMPDIR");
    char folder[1024];
    rdb_error error = {0};
    rdb_options options = {.settings = settings};
    (void)snprintf(folder, sizeof folder, "%s/rustdb-fuzz-XXXXXX", base != NULL ? base : "/tmp");
    fuzz_check(mkdtemp(folder) != NULL, folder, &error);
    rdb_engine *engine = rdb_open(folder, &options, &error);
    fuzz_check(engine != NULL, "open", &error);
    rdb_conn *conn = rdb_connect(engine, NULL, NULL, &error);
    fuzz_check(conn != NULL, "connect", &error);
    fuzz_check(rdb_exec(conn, fuzz_schema) == RDB_OK, "schema", rdb_last_error(conn));
    rdb_disconnect(conn);
    return engine;
}

static rdb_engine *fuzz_engine;
static rdb_conn *fuzz_conn;

/* Closing asserts that nothing has leaked. The leak sanitizer cannot tell before: it does not look into the pool's frames. */
static inline void fuzz_close(void)
{
    rdb_disconnect(fuzz_conn);
    rdb_close(fuzz_engine);
}

/* A connection in a fresh transaction. An input may have ended the last one. */
static inline rdb_conn *fuzz_begin(void)
{
    rdb_error error = {0};
    if (fuzz_engine == NULL) {
        fuzz_engine = fuzz_open();
        (void)atexit(fuzz_close);
    }
    if (fuzz_conn != NULL && rdb_exec(fuzz_conn, "BEGIN") != RDB_OK) {
        rdb_disconnect(fuzz_conn);
        fuzz_conn = NULL;
    }
    if (fuzz_conn == NULL) {
        fuzz_conn = rdb_connect(fuzz_engine, "fuzz", "postgres", &error);
        fuzz_check(fuzz_conn != NULL, "connect", &error);
        fuzz_check(rdb_exec(fuzz_conn, "BEGIN") == RDB_OK, "begin", rdb_last_error(fuzz_conn));
    }
    return fuzz_conn;
}

#endif
