/*
 * tests/fuzz/lib_fuzz_sql.c: any bytes as statements for a whole engine: parsed, bound, planned, and run for a few rows.
 *
 * Zero bytes separate them, so that an input can define what it asks about. They may fail, which ends the input, but never with an
 * internal error (class XX), and the transaction can always be rolled back.
 */
#include <stdbool.h>
#include <string.h>

#include "engine.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { ROWS = 50 };

static bool run(rdb_conn *conn, const char *text)
{
    if (rdb_exec(conn, "SET LOCAL statement_timeout = '200ms'") != RDB_OK) {
        return false;
    }
    rdb_stmt *stmt = rdb_prepare(conn, text);
    int state = stmt == NULL ? RDB_ERROR : rdb_step(stmt);
    for (int i = 1; i < ROWS && state == RDB_ROW; i++) {
        for (int c = 0; c < rdb_column_count(stmt); c++) {
            (void)rdb_text(stmt, c, NULL);
        }
        state = rdb_step(stmt);
    }
    if (state == RDB_ERROR) {
        fuzz_check(strncmp(rdb_last_error(conn)->sqlstate, "XX", 2) != 0, text, rdb_last_error(conn));
    }
    rdb_free(stmt);
    return state != RDB_ERROR;
}

/* Before a further statement: is the transaction still open? Then it gets a row that lets a COMMIT fail. */
static bool may_go_on(rdb_conn *conn)
{
    return rdb_exec(conn, "INSERT INTO public.doomed VALUES (1, 2) ON CONFLICT DO NOTHING") == RDB_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = malloc(size + 1);
    if (text == NULL) {
        return 0;
    }
    memcpy(text, data, size);
    text[size] = '\0';
    rdb_conn *conn = fuzz_begin();
    for (const char *at = text; run(conn, at);) {
        at += strlen(at) + 1;
        if (at >= text + size || !may_go_on(conn)) {
            break;
        }
    }
    free(text);
    (void)rdb_exec(conn, "ROLLBACK");
    return 0;
}
