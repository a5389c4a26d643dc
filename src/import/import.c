/*
 * import/import.c: the steps of an import in their order, and its statements.
 */
#include <stdlib.h>

#include "import/data_set_int.h"
#include "parse/keywords.h"

enum { DATA_BYTES = 64 * 1024 };

static const size_t FIELDS_BYTES = (IMPORT_COLUMNS_MAX + 1) * sizeof(Field);

static Status plan(Import *im)
{
    ASSERT(im->table->n_columns <= IMPORT_COLUMNS_MAX);
    TRY(survey_run(im));
    TRY(survey_check_columns(im));
    TRY(report_file(im));
    TRY(columns_bind(im));
    TRY(im->parquet != NULL ? parquet_rows_settle(im) : ST_OK);
    TRY(infer_types(im, im));
    TRY(report_columns(im));
    rows_done(im);
    return ST_OK;
}

Status import_new(const Import *given, Import **out_import)
{
    Ctx *cx = given->cx;
    Import *im = *out_import = mem_alloc0(cx->budget, sizeof *im);
    if (im == NULL) {
        return ctx_nomem(cx, sizeof *im);
    }
    *im = *given;
    im->columns.budget = im->findings.budget = cx->budget;
    arena_init(&im->arena, cx->budget, 4096);
    nameset_init(&im->keys, cx->budget);
    strbuf_init(&im->data, cx->budget);
    im->fields = mem_alloc0(cx->budget, FIELDS_BYTES);
    return im->fields != NULL ? ST_OK : ctx_nomem(cx, FIELDS_BYTES);
}

Status import_hand_over(Import *im, Status st, Import **out_import)
{
    if (st != ST_OK) {
        import_free(im);
        return st;
    }
    *out_import = im;
    return ST_OK;
}

Status import_open(Ctx *cx, const ImportSource *source, const ImportOptions *options, const ImportTable *table,
                   Import **out_import)
{
    Import *im = NULL;
    const Status st = import_new(&(Import){.cx = cx, .source = source, .options = options, .table = table}, &im);
    return import_hand_over(im, st == ST_OK ? plan(im) : st, out_import);
}

void import_free(Import *im)
{
    if (im == NULL) {
        return;
    }
    rows_done(im);
    import_free(im->part);
    content_done(&im->content);
    strbuf_done(&im->data);
    VEC_DONE(&im->findings);
    VEC_DONE(&im->columns);
    nameset_done(&im->keys);
    arena_done(&im->arena);
    mem_free(im->cx->budget, im->fields, im->fields != NULL ? FIELDS_BYTES : 0);
    mem_free(im->cx->budget, im, sizeof *im);
}

const ImportReport *import_report(const Import *im)
{
    return &im->report;
}

static void put_columns(const Import *im, bool with_types, StrBuf *out)
{
    import_put_table(im->table, out);
    for (uint32_t i = 0; i < im->report.n_columns; i++) {
        strbuf_puts(out, i == 0 ? " (" : ", ");
        strbuf_put_ident(out, str_from(im->report.columns[i].name));
        if (with_types) {
            strbuf_printf(out, " %s", im->report.columns[i].type);
        }
    }
    strbuf_putc(out, ')');
}

void import_put_create(const Import *im, StrBuf *out)
{
    ASSERT(!im->table->exists);
    strbuf_puts(out, "CREATE TABLE ");
    put_columns(im, true, out);
}

void import_put_copy(const Import *im, StrBuf *out)
{
    strbuf_puts(out, "COPY ");
    put_columns(im, false, out);
    strbuf_puts(out, " FROM STDIN (ENCODING 'UTF8')");
}

static Status check_unchanged(const Import *im)
{
    uint64_t hash = im->parquet == NULL ? bytes_hash(im->rows.text.bytes) : 0;
    TRY(im->parquet != NULL ? parquet_rows_hash(im, &hash) : ST_OK);
    return hash == im->hash ? ST_OK : err_set(im->cx->err, ST_DATA_EXCEPTION, "the file has changed while it was read");
}

static Status next_of_file(Import *im, Str *out_data)
{
    const Record *record;
    Status st = im->rows.record.fields == NULL ? rows_open(im, im->report.rows) : ST_OK;
    strbuf_reset(&im->data);
    while (st == ST_OK && im->data.len < DATA_BYTES && (st = rows_next(im, &record)) == ST_OK) {
        st = convert_row(im, record, &im->data);
    }
    TRY(st == ST_END ? check_unchanged(im) : ST_OK);
    if (st != ST_OK && (st != ST_END || im->data.len == 0)) {
        return st;
    }
    *out_data = strbuf_str(&im->data);
    return ST_OK;
}

Status import_next(Import *im, Str *out_data)
{
    if (im->files == NULL) {
        return next_of_file(im, out_data);
    }
    Status st = im->part != NULL ? next_of_file(im->part, out_data) : ST_END;
    for (uint32_t i = im->part != NULL ? im->files->current + 1 : 0; st == ST_END && i < im->files->n; i++) {
        TRY(kept_enter(im, i));
        st = next_of_file(im->part, out_data);
    }
    im->files->current = st == ST_END ? im->files->n : im->files->current;
    return st;
}

/* Finds row number `row`, counted from 1. */
static Status find_row(Import *im, uint64_t row, const Record **out_record)
{
    if (im->files != NULL) {
        uint32_t file = 0;
        for (; row > im->parts[file].rows && file + 1 < im->files->n; file++) {
            row -= im->parts[file].rows;
        }
        TRY(kept_enter(im, file));
        im = im->part;
    }
    TRY(rows_open(im, im->report.rows));
    do {
        TRY(rows_next(im, out_record));
    } while (im->rows.count < row);
    return ST_OK;
}

/* The context of an error of COPY ends with "COPY table, line N", which ", column name: ..." may follow. */
static uint64_t parse_context(const Import *im, const char *context, Str *out_column)
{
    const char *p = context != NULL ? strstr(context, "COPY ") : NULL;
    size_t name_len = strlen(im->table->name);
    char *end;
    while (p != NULL &&
           (strncmp(p + 5, im->table->name, name_len) != 0 || strncmp(p + 5 + name_len, ", line ", 7) != 0)) {
        p = strstr(p + 5, "COPY "); /* The lines of a trigger or of JSON input come first. */
    }
    if (p == NULL) {
        return 0;
    }
    uint64_t row = strtoull(p + 5 + name_len + 7, &end, 10);
    *out_column = (Str){end, *end == ',' ? strcspn(end, ":") : 0};
    return row;
}

void import_locate_error(Import *im, const Error *copy_error, Error *out_error)
{
    Str column;
    const Record *record;
    uint64_t row = parse_context(im, copy_error->context, &column);
    if (row == 0 || strcmp(copy_error->sqlstate, status_sqlstate(ST_QUERY_CANCELED)) == 0 ||
        find_row(im, row, &record) != ST_OK) {
        err_copy(out_error, copy_error);
        return;
    }
    err_clear(out_error);
    (void)err_set(out_error, copy_error->status, "line %" PRIu64 "%.*s: %s", record->line, (int)column.len, column.p,
                  copy_error->message);
    memcpy(out_error->sqlstate, copy_error->sqlstate, sizeof out_error->sqlstate);
    if (copy_error->detail != NULL) {
        err_detail(out_error, "%s", copy_error->detail);
    } else if (im->parquet == NULL) {
        err_detail(out_error, "The line is %s.", import_show(record->raw).text);
    }
    if (copy_error->hint != NULL) {
        err_hint(out_error, "%s", copy_error->hint);
    }
}
