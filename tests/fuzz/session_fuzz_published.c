/*
 * tests/fuzz/session_fuzz_published.c: any bytes as the stored publications of a table, and as pgoutput's publication_names.
 *
 * What is accepted has ascending attribute numbers, and names within their limit.
 */
#include <stdio.h>
#include <stdlib.h>

#include "logical/pgoutput.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(bool condition, const char *what)
{
    if (!condition) {
        (void)fprintf(stderr, "%s\n", what);
        abort();
    }
}

static void try_published(Ctx *cx, Str bytes)
{
    Published *all = NULL;
    uint32_t n = 0;
    const Status st = published_read(cx, cx->arena, bytes, &all, &n);
    check(st == ST_OK || n == 0, "a failure has results");
    for (uint32_t k = 0; k < n; k++) {
        const PublishedTable *as = &all[k].as;
        check(strlen(all[k].how.name) < bytes.len, "a name is longer than the input");
        for (uint16_t i = 0; i < as->n_columns; i++) {
            check(as->columns[i].attnum > (i > 0 ? as->columns[i - 1].attnum : 0), "columns are out of order");
        }
    }
}

static void try_names(Ctx *cx, Str bytes)
{
    const char *text = arena_strndup(cx->arena, bytes.p, bytes.len);
    Publications list = {0};
    if (text == NULL || !utf8_valid(text, strlen(text), NULL) ||
        pgoutput_split_names(cx, cx->arena, text, &list) != ST_OK) {
        return;
    }
    for (uint32_t i = 0; i < list.n; i++) {
        const size_t len = strlen(list.names[i]);
        check(len <= CAT_NAME_MAX && utf8_valid(list.names[i], len, NULL), "a name is invalid or too long");
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum { ARENA_BYTES = 1024 };
    const Str bytes = {size > 0 ? (const char *)data : "", size};
    Budget budget;
    Arena arena;
    Error err;
    Ctx cx;
    budget_init(&budget, "fuzz", NULL, 0, 0);
    arena_init(&arena, &budget, ARENA_BYTES);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, &arena);
    try_published(&cx, bytes);
    err_clear(&err);
    try_names(&cx, bytes);
    arena_done(&arena);
    budget_done(&budget);
    return 0;
}
