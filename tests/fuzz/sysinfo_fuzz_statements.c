/*
 * tests/fuzz/sysinfo_fuzz_statements.c: any bytes as the file of pg_stat_statements.save. The table keeps its bounds,
 * and what it writes afterwards can be read again.
 *
 * Canary: with RDB_FUZZ_CANARY set, a file that gives an entry is taken for a failure.
 */
#include <stdlib.h>

#include "sysinfo/statement_stats/statement_table.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { ENTRIES_MAX = 100 };

static void check(bool ok)
{
    if (!ok) {
        abort();
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static Error err;
    Budget budget;
    Arena arena;
    Ctx cx;
    StatementTable table;
    StrBuf written;
    budget_init(&budget, "fuzz", NULL, 0, 0);
    arena_init(&arena, &budget, 4096);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, &arena);
    strbuf_init(&written, &budget);
    statement_table_init(&table, &budget, 0);
    const bool is_valid = statement_table_decode(&table, (Str){(const char *)data, size}, ENTRIES_MAX);
    check(!is_valid || table.entries.count == 0 || getenv("RDB_FUZZ_CANARY") == NULL);
    check(table.entries.count <= ENTRIES_MAX);
    check(statement_table_encode(&cx, &table, &written) == ST_OK);
    check(statement_table_decode(&table, strbuf_str(&written), ENTRIES_MAX));
    statement_table_done(&table);
    strbuf_done(&written);
    arena_done(&arena);
    budget_done(&budget);
    return 0;
}
