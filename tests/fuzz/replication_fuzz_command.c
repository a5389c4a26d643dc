/*
 * tests/fuzz/replication_fuzz_command.c: any bytes as a replication command.
 *
 * What parses was recognized as a command, and its texts are valid UTF-8 within their limits.
 */
#include <stdio.h>
#include <stdlib.h>

#include "replication/command.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(bool condition, const char *what)
{
    if (!condition) {
        (void)fprintf(stderr, "%s\n", what);
        abort();
    }
}

static void check_text(const char *text, size_t bytes_max)
{
    check(strlen(text) <= bytes_max && utf8_valid(text, strlen(text), NULL), "a text is invalid or too long");
}

static void try_command(Str text, Arena *arena)
{
    ReplCommand command;
    Error err;
    err_clear(&err);
    if (repl_parse(text, arena, &err, &command) != ST_OK) {
        check(err.status != ST_OK && utf8_valid(err.message, strlen(err.message), NULL), "a refusal has no message");
        return;
    }
    check(repl_is_command(text) && command.kind < REPL_KINDS, "a command was taken for SQL");
    check_text(command.name, text.len);
    check_text(command.plugin, REPL_NAME_BYTES - 1);
    for (uint32_t i = 0; i < command.n_options; i++) {
        bool flag = false;
        uint32_t number = 0;
        check_text(command.options[i].name, REPL_NAME_BYTES - 1);
        check_text(command.options[i].value != NULL ? command.options[i].value : "", text.len + sizeof "nothing");
        const bool is_flag = repl_option_bool(&command.options[i], NULL, &flag) == ST_OK;
        const bool is_number = repl_option_number(&command.options[i], NULL, &number) == ST_OK;
        check(!is_flag || !is_number || number == flag, "a value has two meanings");
    }
}

/* Chance would seldom find a keyword, so the input is also tried behind each beginning. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const beginnings[] = {"",
                                             "SHOW ",
                                             "BASE_BACKUP (",
                                             "CREATE_REPLICATION_SLOT s ",
                                             "CREATE_REPLICATION_SLOT s LOGICAL p ",
                                             "START_REPLICATION ",
                                             "START_REPLICATION SLOT s LOGICAL 0/0 (",
                                             "TIMELINE_HISTORY "};
    Budget budget;
    Arena arena;
    StrBuf text;
    budget_init(&budget, "fuzz", NULL, 0, 0);
    arena_init(&arena, &budget, 4096);
    strbuf_init(&text, &budget);
    for (size_t i = 0; i < ARRAY_LEN(beginnings); i++) {
        strbuf_reset(&text);
        strbuf_puts(&text, beginnings[i]);
        strbuf_append(&text, data, size);
        try_command(strbuf_str(&text), &arena);
    }
    strbuf_done(&text);
    arena_done(&arena);
    budget_done(&budget);
    return 0;
}
