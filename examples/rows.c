/*
 * Inserts 100,000 rows through one prepared INSERT, a thousand at a time.
 *
 *     cc rows.c $(pkg-config --cflags --libs rustdb) -o rows && ./rows DIRECTORY
 */
#include <inttypes.h>
#include <rustdb.h>
#include <stdio.h>
#include <stdlib.h>

enum { ROWS = 100000, ROWS_AT_A_TIME = 1000 };

static rdb_conn *conn;

static void check(int answer)
{
    if (answer < 0) {
        const rdb_error *error = rdb_last_error(conn);
        fprintf(stderr, "%s: %s\n", error->sqlstate, error->message);
        exit(1);
    }
}

static int64_t insert_all(void)
{
    int64_t inserted = 0;
    rdb_stmt *insert = rdb_prepare(conn, "INSERT INTO visits (id, page) VALUES ($1, $2)");
    for (int i = 1; i <= ROWS; i++) {
        check(rdb_bind_int64(insert, 1, i));
        check(rdb_bind_text(insert, 2, i % 2 == 0 ? "/" : "/about", -1));
        check(rdb_add_row(insert));
        if (i % ROWS_AT_A_TIME == 0 || i == ROWS) {
            check(rdb_step(insert)); /* one statement for all rows that were added */
            inserted += rdb_row_count(insert);
        }
    }
    rdb_free(insert);
    return inserted;
}

int main(int argc, char **argv)
{
    rdb_error error;
    rdb_engine *engine = rdb_open(argc > 1 ? argv[1] : "data", NULL, &error);
    conn = engine != NULL ? rdb_connect(engine, NULL, NULL, &error) : NULL;
    if (conn == NULL) {
        fprintf(stderr, "%s: %s\n", error.sqlstate, error.message);
        return 1;
    }
    check(rdb_exec(conn, "DROP TABLE IF EXISTS visits; CREATE TABLE visits (id bigint PRIMARY KEY, page text)"));
    check(rdb_exec(conn, "BEGIN"));
    printf("%" PRId64 " rows\n", insert_all());
    check(rdb_exec(conn, "COMMIT"));
    rdb_disconnect(conn);
    rdb_close(engine);
    return 0;
}
