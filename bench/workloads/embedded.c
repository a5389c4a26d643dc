/*
 * Small statements in one's own process: the library beside SQLite (WAL, synchronous=FULL), both prepared, both durable at each commit.
 *
 *     embedded FOLDER [ROWS] [SECONDS] [TEXT]      only the cases with TEXT in their names
 *
 * Prints a line a case: name, system, microseconds an operation, microseconds of CPU (all threads) an operation, both medians, and then both for each of
 * the turns, of which each takes a fifth of the time.
 */
#include <inttypes.h>
#include <sqlite3.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

#include "rustdb.h"

enum { TURNS = 5, BATCH = 1000, VALUES_ROWS = 100 };

typedef struct Connection {
    rdb_conn *rdb;
    sqlite3 *sqlite;
} Connection;

typedef struct Statement {
    rdb_stmt *rdb;
    sqlite3_stmt *sqlite;
} Statement;

static Connection rustdb, sqlite;
static int64_t rows = 1000000, next_id;
static uint64_t seed = 88172645463325252u;

static void check(bool good, const Connection *c)
{
    if (!good) {
        fprintf(stderr, "embedded: %s\n", c->rdb != NULL ? rdb_last_error(c->rdb)->message : sqlite3_errmsg(c->sqlite));
        exit(1);
    }
}

static int64_t random_id(void)
{
    seed ^= seed << 13;
    seed ^= seed >> 7;
    seed ^= seed << 17;
    return (int64_t)(seed % (uint64_t)rows) + 1;
}

static void run(const Connection *c, const char *sql)
{
    check(c->rdb != NULL ? rdb_exec(c->rdb, sql) == RDB_OK
                         : sqlite3_exec(c->sqlite, sql, NULL, NULL, NULL) == SQLITE_OK,
          c);
}

static Statement prepare(const Connection *c, const char *sql)
{
    Statement s = {0};
    if (c->rdb != NULL) {
        s.rdb = rdb_prepare(c->rdb, sql);
    } else {
        sqlite3_prepare_v2(c->sqlite, sql, -1, &s.sqlite, NULL);
    }
    check(s.rdb != NULL || s.sqlite != NULL, c);
    return s;
}

static void finalize(Statement s)
{
    rdb_free(s.rdb);
    sqlite3_finalize(s.sqlite);
}

/* ---- cases: one operation each ---- */

static void do_select(const Connection *c, Statement s)
{
    int64_t id = random_id(), found;
    if (s.rdb != NULL) {
        rdb_bind_int64(s.rdb, 1, id);
        check(rdb_step(s.rdb) == RDB_ROW, c);
        found = rdb_int64(s.rdb, 0);
        rdb_reset(s.rdb);
    } else {
        sqlite3_bind_int64(s.sqlite, 1, id);
        check(sqlite3_step(s.sqlite) == SQLITE_ROW, c);
        found = sqlite3_column_int64(s.sqlite, 0);
        sqlite3_reset(s.sqlite);
    }
    if (found != id * 2) {
        fprintf(stderr, "embedded: wrong answer\n");
        exit(1);
    }
}

static void bind(Statement s, int parameter, int64_t id)
{
    if (s.rdb != NULL) {
        rdb_bind_int64(s.rdb, parameter, id);
    } else {
        sqlite3_bind_int64(s.sqlite, parameter, id);
    }
}

static void change(const Connection *c, Statement s, int parameter, int64_t id)
{
    bind(s, parameter, id);
    if (s.rdb != NULL) {
        check(rdb_step(s.rdb) == RDB_DONE, c);
    } else {
        check(sqlite3_step(s.sqlite) == SQLITE_DONE, c);
        sqlite3_reset(s.sqlite);
    }
}

static void do_insert(const Connection *c, Statement s)
{
    change(c, s, 1, next_id++);
}

/* One row of a statement of VALUES_ROWS, which runs with the last of them. */
static void do_insert_many(const Connection *c, Statement s)
{
    static int bound;
    if (++bound == VALUES_ROWS) {
        change(c, s, bound, next_id++);
        bound = 0;
    } else {
        bind(s, bound, next_id++);
    }
}

/* One row of BATCH, which RustDB inserts with the last of them. SQLite has no such call. */
static void do_add_row(const Connection *c, Statement s)
{
    static int added;
    if (s.rdb == NULL) {
        do_insert(c, s);
        return;
    }
    bind(s, 1, next_id++);
    check(rdb_add_row(s.rdb) == RDB_OK, c);
    if (++added == BATCH) {
        check(rdb_step(s.rdb) == RDB_DONE && rdb_row_count(s.rdb) == BATCH, c);
        added = 0;
    }
}

static void do_update(const Connection *c, Statement s)
{
    change(c, s, 1, random_id());
}

/* ---- measuring ---- */

typedef struct Case {
    const char *name;
    const char *sql;
    void (*once)(const Connection *c, Statement s);
    int batch; /* operations a transaction; 0 = each is one without BEGIN */
} Case;

static char insert_many[32 * VALUES_ROWS];

static void write_insert_many(void)
{
    char *at = insert_many;
    for (int i = 1; i <= VALUES_ROWS; i++) {
        at += sprintf(at, "%s ($%d, 0, 'new')", i == 1 ? "INSERT INTO kv VALUES" : ",", i);
    }
}

static const Case cases[] = {
    {"point select", "SELECT value FROM kv WHERE id = $1", do_select, 0},
    {"insert, one a transaction", "INSERT INTO kv VALUES ($1, 0, 'new')", do_insert, 0},
    {"insert, 1000 a transaction", "INSERT INTO kv VALUES ($1, 0, 'new')", do_insert, BATCH},
    {"insert, 1000 a transaction by rdb_add_row", "INSERT INTO kv VALUES ($1, 0, 'new')", do_add_row, BATCH},
    {"insert, 1000 a transaction and 100 a statement", insert_many, do_insert_many, BATCH},
    {"update, one a transaction", "UPDATE kv SET note = 'changed' WHERE id = $1", do_update, 0},
    {"update, 1000 a transaction", "UPDATE kv SET note = 'changed' WHERE id = $1", do_update, BATCH},
};

static double wall_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

static double cpu_us(void)
{
    struct rusage r;
    getrusage(RUSAGE_SELF, &r);
    return (double)(r.ru_utime.tv_sec + r.ru_stime.tv_sec) * 1e6 + (double)(r.ru_utime.tv_usec + r.ru_stime.tv_usec);
}

static void turn(const Case *k, const Connection *c, double turn_us, double *out_us, double *out_cpu_us)
{
    Statement s = prepare(c, k->sql);
    int step = k->batch > 0 ? k->batch : k->once == do_select ? 1000 : 10;
    double begin = wall_us(), cpu = cpu_us(), now;
    int64_t n = 0;
    do {
        if (k->batch > 0) {
            run(c, "BEGIN");
        }
        for (int i = 0; i < step; i++) {
            k->once(c, s);
        }
        if (k->batch > 0) {
            run(c, "COMMIT");
        }
        n += step;
        now = wall_us();
    } while (now - begin < turn_us);
    *out_us = (now - begin) / (double)n;
    *out_cpu_us = (cpu_us() - cpu) / (double)n;
    finalize(s);
}

static int compare(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

static void measure(const Case *k, double turn_us)
{
    const Connection *both[] = {&rustdb, &sqlite};
    double us[2][TURNS], cpu[2][TURNS];
    for (int i = 0; i < TURNS; i++) {
        for (int j = 0; j < 2; j++) {
            turn(k, both[j], turn_us, &us[j][i], &cpu[j][i]);
        }
    }
    for (int j = 0; j < 2; j++) {
        double turns[2][TURNS];
        memcpy(turns[0], us[j], sizeof us[j]);
        memcpy(turns[1], cpu[j], sizeof cpu[j]);
        qsort(us[j], TURNS, sizeof(double), compare);
        qsort(cpu[j], TURNS, sizeof(double), compare);
        printf("%s\t%s\t%.2f\t%.2f\t", k->name, j == 0 ? "RustDB" : "SQLite", us[j][TURNS / 2], cpu[j][TURNS / 2]);
        for (int i = 0; i < TURNS; i++) {
            printf("%.3f/%.3f%c", turns[0][i], turns[1][i], i == TURNS - 1 ? '\n' : ' ');
        }
        fflush(stdout);
    }
}

/* ---- the whole ---- */

static void fill(const Connection *c, const char *key_type)
{
    char sql[512];
    snprintf(sql, sizeof sql, "CREATE TABLE kv (id %s PRIMARY KEY, value bigint, note text)", key_type);
    run(c, sql);
    snprintf(sql, sizeof sql,
             "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %" PRId64 ")"
             " INSERT INTO kv SELECT i, i * 2, 'a note of some length that is there to be there, number ' || i FROM n",
             rows);
    run(c, sql);
}

int main(int argc, char **argv)
{
    static const char *const settings[] = {"buffer_pool_size", "512MB", NULL};
    static const rdb_options options = {.settings = settings};
    char path[1024];
    rdb_error error;
    double seconds = argc > 3 ? strtod(argv[3], NULL) : 10;
    if (argc < 2) {
        fprintf(stderr, "usage: embedded FOLDER [ROWS] [SECONDS] [TEXT]\n");
        return 2;
    }
    rows = argc > 2 ? strtoll(argv[2], NULL, 10) : rows;
    snprintf(path, sizeof path, "%s/rustdb", argv[1]);
    rdb_engine *engine = rdb_open(path, &options, &error);
    rustdb.rdb = engine != NULL ? rdb_connect(engine, NULL, NULL, &error) : NULL;
    if (rustdb.rdb == NULL) {
        fprintf(stderr, "embedded: %s\n", error.message);
        return 1;
    }
    snprintf(path, sizeof path, "%s/sqlite", argv[1]);
    check(sqlite3_open(path, &sqlite.sqlite) == SQLITE_OK, &sqlite);
    run(&sqlite, "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA cache_size = -524288");
    fill(&rustdb, "bigint");
    fill(&sqlite, "integer");
    next_id = rows + 1;
    write_insert_many();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        if (argc <= 4 || strstr(cases[i].name, argv[4]) != NULL) {
            measure(&cases[i], seconds * 1e6 / TURNS / 2);
        }
    }
    sqlite3_close(sqlite.sqlite);
    rdb_disconnect(rustdb.rdb);
    rdb_close(engine);
    return 0;
}
