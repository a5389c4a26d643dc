/*
 * import/rows.c: one pass over the data rows: without titles, header, units, blank lines, totals and footer, all of one width.
 *
 * The survey, the load and the search for a refused row all read through here, so they agree on which row is which.
 */
#include "import/totals_int.h"

void rows_done(Import *im)
{
    Rows *r = &im->rows;
    if (r->text.cx != NULL) {
        jsonl_free(r->json);
        features_done(&r->features);
        strbuf_done(&r->scratch);
        text_done(&r->text);
    }
    parquet_rows_close(im);
    *r = (Rows){0};
}

static Status skip_to_data(Import *im)
{
    Rows *r = &im->rows;
    Str unused;
    CsvSplit split;
    while (r->text.line <= im->shape.skip) {
        TRY(text_line(&r->text, &unused));
    }
    if (!im->shape.has_header) {
        return ST_OK;
    }
    TRY(csv_next(&r->text, &im->shape.dialect, &r->scratch, &r->record, &split));
    quoting_note(im, &r->record, &split);
    return ST_OK;
}

Status rows_open(Import *im, uint64_t limit)
{
    Rows *r = &im->rows;
    rows_done(im);
    r->limit = limit;
    r->layout = im->layout;
    r->record.fields = im->fields;
    if (im->parquet != NULL) {
        return parquet_rows_open(im);
    }
    r->null_row = (Record){.fields = &r->null_field, .n = 1, .raw = STR_LIT("")};
    r->null_field.text = STR_LIT("");
    strbuf_init(&r->scratch, im->cx->budget);
    features_init(&r->features, im->cx->budget);
    TRY(text_open(&r->text, im->cx, &im->content, &im->charset));
    if (im->is_json) {
        TRY(jsonl_open(im->cx, &im->keys, &r->json));
    }
    Status st = skip_to_data(im);
    return st == ST_END ? ST_OK : st;
}

static Status next_json(Import *im, Record *out)
{
    Rows *r = &im->rows;
    return im->options->has_features ? features_next(&r->features, &r->text, out)
                                     : json_next_text(&r->layout, &r->text, out);
}

/* As in files that were joined with cat. */
static bool repeats_header(const Import *im, const Record *record)
{
    if (!im->shape.has_header || im->shape.width == 1 || record->n != im->shape.width) {
        return false;
    }
    for (uint32_t i = record->n; i-- > 0;) {
        if (!str_eq(without_mark(str_trim(record->fields[i].text)), im->columns.v[i].heading)) {
            return false;
        }
    }
    return true;
}

static Status fail_width(Import *im, const Record *record)
{
    Error *err = im->cx->err;
    const Shape *shape = &im->shape;
    (void)err_set(err, ST_BAD_COPY_FILE_FORMAT, "line %" PRIu64 " has %u field%s, but %s (line %" PRIu64 ") has %u",
                  record->line, record->n, plural(record->n), shape->has_header ? "the header" : "the first row",
                  shape->header_line, shape->width);
    err_detail(err, "The line is %s.", import_show(record->raw).text);
    if (record->n < shape->width && im->options->quote == 0 && im->rows.quoting.fields > 0) {
        err_hint(err,
                 "If quotes are ordinary characters in this file, use --quote none. --pad fills short rows up with "
                 "NULL, and --footer N leaves out the last N lines.");
    } else if (record->n > shape->width) {
        err_hint(err, "A value that contains the separator must stand in quotes. If the separator or the start of the "
                      "table was not recognized, use --separator or --skip. If quotes are ordinary characters, use "
                      "--quote none.");
    } else if (im->rows.text.last && str_trim(text_window(&im->rows.text)).len == 0) {
        err_hint(err, "The file may have been cut short. --footer 1 leaves its last line out, and --pad fills it up "
                      "with NULL.");
    } else {
        err_hint(err, "--pad fills short rows up with NULL. --footer N leaves out the last N lines.");
    }
    return ST_BAD_COPY_FILE_FORMAT;
}

static Status fit_width(Import *im, Record *record)
{
    if (record->n == im->shape.width) {
        return ST_OK;
    }
    if (record->n > im->shape.width || !im->options->pad) {
        return fail_width(im, record);
    }
    seen_note(&im->rows.padded, record->line);
    while (record->n < im->shape.width) {
        record->fields[record->n++] = (Field){.kind = FIELD_NULL, .text = STR_LIT("")};
    }
    return ST_OK;
}

static Status note_quoting(Import *im, const CsvSplit *split)
{
    Rows *r = &im->rows;
    if (split->breaks > 0) {
        seen_note(&r->multiline, r->record.line);
    }
    if (split->escaped_quote && im->options->escape == 0) {
        (void)err_set(im->cx->err, ST_BAD_COPY_FILE_FORMAT, "line %" PRIu64 " has a backslash before a quote",
                      r->record.line);
        err_detail(im->cx->err, "The line is %s.", import_show(r->record.raw).text);
        err_hint(im->cx->err, "If the backslash escapes the quote, use --escape '\\', otherwise --escape none.");
        return ST_BAD_COPY_FILE_FORMAT;
    }
    quoting_note(im, &r->record, split);
    return ST_OK;
}

/* Reads up to the next record that is data. */
static Status read_delimited(Import *im)
{
    Rows *r = &im->rows;
    for (;;) {
        CsvSplit split;
        TRY(csv_next(&r->text, &im->shape.dialect, &r->scratch, &r->record, &split));
        bool single = im->shape.width == 1;
        if (record_is_blank(&r->record) && !(single && split.quoted > 0)) {
            if (single) {
                r->held_blanks++;
            } else {
                seen_note(&r->blank, r->record.line);
            }
        } else if (repeats_header(im, &r->record)) {
            seen_note(&r->headers, r->record.line);
            r->below_header = 0;
        } else if (r->below_header < im->shape.n_units && str_eq(r->record.raw, im->shape.units[r->below_header])) {
            seen_note(&r->units, r->record.line);
            r->below_header++;
        } else {
            r->below_header = im->shape.n_units;
            return note_quoting(im, &split);
        }
    }
}

static Status next_delimited(Import *im, Record **out_record)
{
    Rows *r = &im->rows;
    if (!r->held) {
        TRY(read_delimited(im));
    }
    r->held = r->held_blanks > 0;
    r->null_row.line = r->record.line - r->held_blanks;
    r->held_blanks -= r->held;
    *out_record = r->held ? &r->null_row : &r->record;
    return ST_OK;
}

/* The footer is not parsed as JSON, and need not have the table's width. */
static Status next_in_footer(Import *im)
{
    Rows *r = &im->rows;
    Record *record = &r->record;
    if (!im->is_json) {
        TRY(next_delimited(im, &record));
    } else {
        TRY(next_json(im, record));
    }
    seen_note(&r->footer, record->line);
    return ST_OK;
}

Status rows_next(Import *im, const Record **out_record)
{
    Rows *r = &im->rows;
    Record *record = &r->record;
    while (r->count == r->limit && im->parquet == NULL) {
        TRY(next_in_footer(im));
    }
    if (im->parquet != NULL) {
        TRY(parquet_rows_next(im, record));
    } else if (im->is_json) {
        TRY(next_json(im, record));
        TRY(jsonl_parse(r->json, record));
    } else {
        TRY(next_delimited(im, &record));
        while (im->content.packing == PACKED_SHEET && totals_is_stated(im, record)) {
            seen_note(&r->totals, record->line);
            TRY(next_delimited(im, &record));
        }
        TRY(fit_width(im, record));
    }
    r->count++;
    *out_record = record;
    return ST_OK;
}
