/*
 * tests/fuzz/plpgsql_fuzz_body.c: any bytes as the body of a DO block: compiled, and run for a moment.
 *
 * It may fail, but never with an internal error (class XX) that it has not raised itself.
 *
 * Canary: with RDB_FUZZ_CANARY set, a body that runs to its end is taken for a failure.
 */
#include <string.h>

#include "engine.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A body that catches query_canceled could loop for ever. */
static bool may_run(const char *text)
{
    return strcasestr(text, "query_canceled") == NULL && strcasestr(text, "operator_intervention") == NULL &&
           strstr(text, "570") == NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = malloc(2 * size + sizeof "DO ''");
    if (text == NULL) {
        return 0;
    }
    char *at = stpcpy(text, "DO '");
    for (size_t i = 0; i < size && data[i] != 0; i++) {
        if (data[i] == '\'') {
            *at++ = '\'';
        }
        *at++ = (char)data[i];
    }
    memcpy(at, "'", sizeof "'");
    rdb_conn *conn = fuzz_begin();
    if (may_run(text) && rdb_exec(conn, "SET LOCAL statement_timeout = '100ms'") == RDB_OK) {
        const bool ran = rdb_exec(conn, text) == RDB_OK;
        const rdb_error *error = rdb_last_error(conn);
        fuzz_check(ran ? getenv("RDB_FUZZ_CANARY") == NULL
                       : strncmp(error->sqlstate, "XX", 2) != 0 || strcasestr(text, "raise") != NULL,
                   text, error);
    }
    free(text);
    (void)rdb_exec(conn, "ROLLBACK");
    return 0;
}
