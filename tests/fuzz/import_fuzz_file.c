/*
 * tests/fuzz/import_fuzz_file.c: any bytes as a file to import.
 *
 * Bytes 0 and 1 choose the options and whether the table exists. An import may fail with a message. If it does not, it
 * yields valid UTF-8 with as many rows and columns as it has announced. A new table's types must take every value.
 * Form feeds cut a text into the files of a data set.
 *
 * With the highest bit of byte 0, the rest is the parts of a workbook: names and contents, each ended by a zero byte. They
 * are packed here, since a changed archive would not get past its checksums.
 */
#include <stdio.h>
#include <stdlib.h>
#include <zlib.h>

#include "import/data_set.h"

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

static Str take_text(Str *io)
{
    const Str text = {io->p, strnlen(io->p, io->len)};
    const size_t bytes = text.len + (text.len < io->len);
    *io = (Str){io->p + bytes, io->len - bytes};
    return text;
}

static void put_number(StrBuf *out, uint64_t value, int bytes)
{
    for (; bytes > 0; bytes--, value >>= 8) {
        strbuf_putc(out, (char)value);
    }
}

/* What a member's header and its entry in the directory have in common. */
static void put_facts(StrBuf *out, Str name, Str content)
{
    put_number(out, 0, 10); /* version, flags, method, time */
    put_number(out, crc32_z(0, (const Bytef *)content.p, content.len), 4);
    put_number(out, content.len, 4);
    put_number(out, content.len, 4);
    put_number(out, (uint16_t)name.len, 4);
}

static Str pack(Str parts, StrBuf *zip)
{
    StrBuf directory;
    uint64_t n = 0;
    strbuf_init(&directory, zip->budget);
    for (; parts.len > 0; n++) {
        const Str name = take_text(&parts), content = take_text(&parts);
        strbuf_append(&directory, "PK\1\2\0\0", 6);
        put_facts(&directory, name, content);
        put_number(&directory, 0, 10); /* comment, disk, attributes */
        put_number(&directory, zip->len, 4);
        strbuf_append(&directory, name.p, name.len);
        strbuf_puts(zip, "PK\3\4");
        put_facts(zip, name, content);
        strbuf_append(zip, name.p, name.len);
        strbuf_append(zip, content.p, content.len);
    }
    const size_t directory_at = zip->len;
    strbuf_append(zip, directory.p, directory.len);
    strbuf_append(zip, "PK\5\6\0\0\0\0", 8);
    put_number(zip, n, 2);
    put_number(zip, n, 2);
    put_number(zip, directory.len, 4);
    put_number(zip, directory_at, 6);
    strbuf_done(&directory);
    return strbuf_str(zip);
}

typedef struct Parts {
    Str v[8];
    ImportSource source;
} Parts;

static Status choose_part(void *arg, uint32_t file)
{
    Parts *parts = arg;
    parts->source = (ImportSource){"part", parts->v[file].len, (void *)parts->v[file].p, read_memory};
    return ST_OK;
}

static ImportFiles cut(Str rest, Parts *out)
{
    uint32_t n = 0;
    for (const char *end; n + 1 < ARRAY_LEN(out->v) && (end = memchr(rest.p, '\f', rest.len)) != NULL; n++) {
        out->v[n] = (Str){rest.p, (size_t)(end - rest.p)};
        rest = (Str){end + 1, rest.len - out->v[n].len - 1};
    }
    out->v[n] = rest;
    return (ImportFiles){.n = n + 1, .arg = out, .source = &out->source, .choose = choose_part};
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
    const ImportTable table = {NULL, "t", exists, COLUMNS, exists ? ARRAY_LEN(COLUMNS) : 0};
    Budget budget;
    Error err;
    Ctx cx;
    StrBuf zip;
    Import *im = NULL;
    budget_init(&budget, "fuzz", NULL, 0, 0);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, NULL);
    strbuf_init(&zip, &budget);
    const Str rest = {(const char *)data + 2, size - 2}, file = data[0] & 128 ? pack(rest, &zip) : rest;
    const ImportSource source = {"", file.len, (void *)file.p, read_memory};
    Arena arena;
    Parts parts;
    ImportFiles files = cut(file, &parts);
    arena_init(&arena, &budget, 4096);
    Status st = files.n > 1 && !(data[0] & 128) ? import_open_files(&cx, &files, &options, &table, &arena, &im)
                                                : import_open(&cx, &source, &options, &table, &im);
    if (st == ST_OK) {
        st = check_rows(im);
        check(st == ST_OK || exists, err.message);
    }
    check(st == err.status && st != ST_END, "status and error differ");
    import_free(im);
    arena_done(&arena);
    strbuf_done(&zip);
    budget_done(&budget);
    return 0;
}
