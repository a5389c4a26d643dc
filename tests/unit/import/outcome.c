#include <stdio.h>
#include <stdlib.h>

#include "outcome.h"

enum { TEXT_BYTES = 8192 };

static char loaded_text[TEXT_BYTES], said_text[TEXT_BYTES];

/* What does not fit is cut off. */
static void append(char *text, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void append(char *text, const char *fmt, ...)
{
    va_list ap;
    size_t len = strlen(text);
    va_start(ap, fmt);
    (void)vsnprintf(text + len, TEXT_BYTES - len, fmt, ap);
    va_end(ap);
}

static Status read_memory(void *arg, uint64_t offset, char *out, size_t bytes, Error *err)
{
    const Str *file = arg;
    (void)err;
    assert_true(offset + bytes <= file->len);
    memcpy(out, file->p + offset, bytes);
    return ST_OK;
}

typedef struct TwoFiles {
    Trial *trial;
    ImportSource source;
} TwoFiles;

static Status choose_file(void *arg, uint32_t file)
{
    TwoFiles *two = arg;
    Str *text = file == 0 ? &two->trial->file : &two->trial->next_file;
    two->source = (ImportSource){"part", text->len, text, read_memory};
    return ST_OK;
}

static void write_report(const ImportReport *r)
{
    for (uint32_t i = 0; i < r->n_findings; i++) {
        append(said_text, "%s: %s\n", r->findings[i].topic, r->findings[i].text);
    }
    for (uint32_t i = 0; i < r->n_columns; i++) {
        append(said_text, "%s: %s\n", r->columns[i].name, r->columns[i].remark);
        append(loaded_text, "%s %s%s", r->columns[i].name, r->columns[i].type, i + 1 < r->n_columns ? ", " : ": ");
    }
}

static Status write_rows(Import *im)
{
    size_t len = strlen(loaded_text);
    uint64_t rows = 0;
    Str data;
    Status st;
    while ((st = import_next(im, &data)) == ST_OK) {
        for (size_t i = 0; i < data.len; i++) {
            char c = data.p[i];
            rows += c == '\n';
            bool null = c == '\\' && data.p[i + 1] == 'N' && (i == 0 || data.p[i - 1] != '\\');
            i += null;
            if (len + 1 < TEXT_BYTES) {
                loaded_text[len++] = (char)(null ? '~' : c == '\t' ? '|' : c == '\n' ? '/' : c);
            }
        }
    }
    loaded_text[len] = '\0';
    assert_true(st != ST_END || rows == import_report(im)->rows);
    return st == ST_END ? ST_OK : st;
}

Outcome outcome_of(Trial trial)
{
    Budget budget;
    Error err;
    Ctx cx;
    Import *im = NULL;
    const ImportSource source = {"", trial.file.len, &trial.file, read_memory};
    ImportTable table = {.name = "t", .exists = trial.table != NULL, .columns = trial.table};
    while (table.exists && table.columns[table.n_columns].name != NULL) {
        table.n_columns++;
    }
    budget_init(&budget, "test", NULL, 0, 0);
    budget.fault = trial.fault;
    err_clear(&err);
    ctx_init(&cx, &err, &budget, NULL);
    loaded_text[0] = said_text[0] = '\0';
    Arena parts;
    arena_init(&parts, &budget, 256);
    TwoFiles two = {.trial = &trial};
    ImportFiles files = {.n = 2, .arg = &two, .source = &two.source, .choose = choose_file};
    Status st = trial.next_file.p != NULL ? import_open_files(&cx, &files, &trial.options, &table, &parts, &im)
                                          : import_open(&cx, &source, &trial.options, &table, &im);
    if (st == ST_OK) {
        trial.file = trial.changed.p != NULL ? trial.changed : trial.file;
        write_report(import_report(im));
        st = write_rows(im);
    }
    assert_int_equal(st, err.status);
    if (st != ST_OK) {
        said_text[0] = '\0';
        append(said_text, "%s\n%s\n%s", err.message, err.detail != NULL ? err.detail : "",
               err.hint != NULL ? err.hint : "");
    }
    import_free(im);
    arena_done(&parts);
    Outcome outcome = {st, loaded_text, said_text, budget_peak(&budget)};
    budget_done(&budget);
    return outcome;
}

void expect_loaded(Trial trial, const char *loaded, const char *said, const char *file, int line)
{
    Outcome o = outcome_of(trial);
    if (o.status != ST_OK || strcmp(o.loaded, loaded) != 0 || strstr(o.said, said) == NULL) {
        fail_msg("%s:%d: loaded %s\nand said %s", file, line, o.loaded, o.said);
    }
}

void expect_refused(Trial trial, const char *first, const char *second, const char *file, int line)
{
    Outcome o = outcome_of(trial);
    if (o.status == ST_OK || strstr(o.said, first) == NULL || strstr(o.said, second) == NULL) {
        fail_msg("%s:%d: loaded %s\nand said %s", file, line, o.loaded, o.said);
    }
}

Str repeated(const char *head, const char *row, size_t times, const char *tail)
{
    static char *text;
    free(text);
    text = malloc(strlen(head) + times * strlen(row) + strlen(tail) + 1);
    assert_non_null(text);
    char *end = stpcpy(text, head);
    for (size_t i = 0; i < times; i++) {
        end = stpcpy(end, row);
    }
    return (Str){text, (size_t)(stpcpy(end, tail) - text)};
}
