/*
 * tests/fuzz/lib_fuzz_copy.c: any bytes as the data of COPY FROM STDIN.
 *
 * Byte 0 picks table, format and options, byte 1 the size of the pieces in which the rest arrives. The data are copied twice, whole and in
 * pieces: as many rows must come in, or the same error.
 */
#include <string.h>

#include "engine.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const copies[] = {
    "COPY t2 FROM STDIN",
    "COPY t1 FROM STDIN",
    "COPY t1 FROM STDIN (FORMAT csv)",
    "COPY t1 FROM STDIN (FORMAT binary)",
    "COPY t0 (c0, c1, c5, c7) FROM STDIN (FORMAT csv, HEADER, QUOTE '''', NULL 'x')",
    "COPY t2 FROM STDIN (FORMAT csv, ESCAPE '\\', FORCE_NOT_NULL (c1), DELIMITER ';')",
    "COPY t0 (c0, c2, c3, c6) FROM STDIN (FORMAT binary)",
    "COPY t1 (c0, c5, c6, c4) FROM STDIN (DELIMITER '|', HEADER match) WHERE c0 < 50",
};

typedef struct Outcome {
    int64_t rows;
    char sqlstate[8];
} Outcome;

static Outcome copy(const char *sql, const uint8_t *data, size_t size, size_t piece)
{
    Outcome out = {0};
    rdb_conn *conn = fuzz_begin();
    rdb_stmt *stmt = rdb_prepare(conn, sql);
    fuzz_check(stmt != NULL && rdb_step(stmt) == RDB_COPY_IN, sql, rdb_last_error(conn));
    int state = RDB_OK;
    for (size_t at = 0; at < size && state == RDB_OK; at += piece) {
        state = rdb_copy_write(stmt, data + at, size - at < piece ? size - at : piece);
    }
    state = state == RDB_OK ? rdb_copy_end(stmt, NULL) : state;
    state = state == RDB_OK ? rdb_step(stmt) : state;
    if (state == RDB_DONE) {
        out.rows = rdb_row_count(stmt);
    } else {
        memcpy(out.sqlstate, rdb_last_error(conn)->sqlstate, sizeof out.sqlstate);
        fuzz_check(strncmp(out.sqlstate, "XX", 2) != 0, sql, rdb_last_error(conn));
    }
    rdb_free(stmt);
    (void)rdb_exec(conn, "ROLLBACK");
    return out;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2) {
        return 0;
    }
    const char *sql = copies[data[0] % (sizeof copies / sizeof *copies)];
    Outcome whole = copy(sql, data + 2, size - 2, size);
    Outcome pieces = copy(sql, data + 2, size - 2, 1U + data[1]);
    if (whole.rows != pieces.rows || strcmp(whole.sqlstate, pieces.sqlstate) != 0) {
        (void)fprintf(stderr, "%s: %lld rows %s, in pieces %lld rows %s\n", sql, (long long)whole.rows, whole.sqlstate,
                      (long long)pieces.rows, pieces.sqlstate);
        abort();
    }
    return 0;
}
