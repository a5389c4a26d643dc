/*
 * tests/fuzz/import_fuzz_file.c: any bytes as a file to import.
 *
 * Bytes 0 and 1 choose the options and whether the table exists. An import may fail with a message. If it does not, it
 * yields valid UTF-8 with as many rows and columns as it has announced. A new table's types must take every value.
 */
#include <stdio.h>
#include <stdlib.h>

#include "import/import.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const ImportColumn COLUMNS[] = {{"name", "text", ""}, {"n", "integer", ""}, {"d", "timestamp(0)", ""},
                                       {"j", "json", ""},    {"b", "real", ""},    {"c", "numeric(6,2)", ""}};

static void check(bool condition, const char *what)
{
    if (!condition) {
        (void)fprintf(stderr, "%s\n", what);
        abort();
    }
}

static Status read_memory(void *arg, uint64_t offset, char *out, size_t bytes, Error *err)
{
    (void)err;
    memcpy(out, (const char *)arg + offset, bytes);
    return ST_OK;
}

static ImportOptions options_of(uint8_t flags, uint8_t choices)
{
    static const char separators[] = {0, ' ', ';', IMPORT_NONE};
    static const char *const encodings[] = {NULL, "SJIS", "UTF-16", "LATIN1"};
    return (ImportOptions){
        .pad = (flags & 2) != 0,
        .keep_names = (flags & 4) != 0,
        .has_skip = (flags & 8) != 0,
        .skip = (flags & 8) != 0,
        .has_footer = (flags & 16) != 0,
        .footer = (flags & 16) != 0,
        .decimal = flags & 32 ? ',' : '\0',
        .escape = flags & 64 ? '\\' : '\0',
        .separator = separators[choices & 3],
        .encoding = encodings[choices >> 2 & 3],
        .date_order = (ImportDateOrder)(choices >> 4 & 3),
        .header = (ImportHeader)((choices >> 6) % 3),
    };
}

static Status check_rows(Import *im)
{
    const ImportReport *report = import_report(im);
    uint64_t rows = 0, tabs = 0;
    Str data;
    Status st;
    while ((st = import_next(im, &data)) == ST_OK) {
        check(utf8_valid(data.p, data.len, NULL) && memchr(data.p, 0, data.len) == NULL, "the data are not text");
        for (size_t i = 0; i < data.len; i++) {
            tabs += data.p[i] == '\t';
            rows += data.p[i] == '\n';
            check(data.p[i] != '\n' || tabs == rows * (report->n_columns - 1), "a row has another width");
        }
    }
    check(st != ST_END || rows == report->rows, "the survey has counted other rows");
    return st == ST_END ? ST_OK : st;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2) {
        return 0;
    }
    const bool exists = (data[0] & 1) != 0;
    const ImportOptions options = options_of(data[0], data[1]);
    const ImportSource source = {"", size - 2, (void *)(data + 2), read_memory};
    const ImportTable table = {NULL, "t", exists, COLUMNS, exists ? ARRAY_LEN(COLUMNS) : 0};
    Budget budget;
    Error err;
    Ctx cx;
    Import *im = NULL;
    budget_init(&budget, "fuzz", NULL, 0, 0);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, NULL);
    Status st = import_open(&cx, &source, &options, &table, &im);
    if (st == ST_OK) {
        st = check_rows(im);
        check(st == ST_OK || exists, err.message);
    }
    check(st == err.status && st != ST_END, "status and error differ");
    import_free(im);
    budget_done(&budget);
    return 0;
}
