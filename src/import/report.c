/*
 * import/report.c: what the survey found, in words. Every line of the file that is not loaded is accounted for here.
 */
#include <stdio.h>

#include "import/data_set.h"
#include "import/import_int.h"

Status report_add(Import *im, const char *topic, const char *fmt, ...)
{
    StrBuf text;
    va_list ap;
    strbuf_init(&text, im->cx->budget);
    va_start(ap, fmt);
    strbuf_vprintf(&text, fmt, ap);
    va_end(ap);
    ImportFinding finding = {topic, text.failed ? NULL : arena_strdup(&im->arena, text.p)};
    strbuf_done(&text);
    return finding.text != NULL && VEC_PUSH(&im->findings, finding) ? ST_OK : ctx_nomem(im->cx, sizeof finding);
}

static Status report_encoding(Import *im)
{
    const Charset *c = &im->charset;
    if (c->line > 0) {
        return report_add(im, "encoding", "%s, in which line %" PRIu64 " has %s", charset_name(c), c->line,
                          c->example.text);
    }
    return report_add(im, "encoding", "%s%s", charset_name(c), c->mark_bytes > 0 ? " with a byte order mark" : "");
}

static Status report_format(Import *im)
{
    const Dialect *d = &im->shape.dialect;
    const char *packed = im->content.packing == PACKED_GZIP   ? ", compressed with gzip"
                         : im->content.packing == PACKED_ZSTD ? ", compressed with zstd"
                                                              : "";
    char separated[80] = "one column", quoted[48] = "";
    if (im->is_json) {
        return report_add(im, "format", "%s%s",
                          im->layout == JSON_LINES   ? "JSON Lines"
                          : im->layout == JSON_ARRAY ? "a JSON array"
                                                     : "JSON objects",
                          packed);
    }
    if (d->separator == '\t') {
        (void)snprintf(separated, sizeof separated, "separated by tabs");
    } else if (d->is_aligned) {
        (void)snprintf(separated, sizeof separated, "aligned by spaces");
    } else if (im->shape.aligned_width > 0) {
        (void)snprintf(separated, sizeof separated, "one column, which --separator spaces would split into %u",
                       im->shape.aligned_width);
    } else if (d->separator != IMPORT_NONE) {
        (void)snprintf(separated, sizeof separated, "separated by \"%c%s\"", d->separator, d->spaced ? " " : "");
    }
    if (im->rows.quoting.fields > 0) {
        (void)snprintf(quoted, sizeof quoted, ", quoted with %c%s", d->quote,
                       d->escape == '\\' ? ", escaped with \\" : "");
    }
    return report_add(im, "format", "%s%s%s", separated, quoted, packed);
}

static Status report_geojson(Import *im)
{
    uint32_t column;
    if (im->options->has_features || im->rows.count != 1 || !nameset_find(&im->keys, STR_LIT("type"), &column) ||
        !nameset_find(&im->keys, STR_LIT("features"), &column)) {
        return ST_OK;
    }
    return report_add(im, "note", "this looks like GeoJSON; --format geojson loads each feature as a row");
}

static Status report_start(Import *im)
{
    const Shape *shape = &im->shape;
    if (shape->skip > 0) {
        TRY(report_add(im, "left out", "%" PRIu64 " line%s above the table%s%s", shape->skip, plural(shape->skip),
                       shape->title.text[0] != '\0' ? ": " : "", shape->title.text));
    }
    if (im->is_json) {
        return report_geojson(im);
    }
    if (shape->numbered_line > 0) {
        TRY(report_add(im, IMPORT_TOPIC_NUMBERED,
                       "line %" PRIu64 " has consecutive numbers, which --skip %" PRIu64 " --header takes as headings",
                       shape->numbered_line, shape->numbered_line - 1));
    }
    if (shape->has_header && shape->is_doubtful_header) {
        return report_add(im, "header", "line %" PRIu64 ", by one word above numbers or dates; --no-header loads it",
                          shape->header_line);
    }
    return shape->has_header ? report_add(im, "header", "line %" PRIu64, shape->header_line)
                             : report_add(im, "header", "none");
}

static Status report_seen(Import *im, const char *topic, Seen seen, const char *noun, const char *rest)
{
    if (seen.count == 0) {
        return ST_OK;
    }
    return report_add(im, topic, "%" PRIu64 " %s%s%s (%sline %" PRIu64 ")", seen.count, noun, plural(seen.count), rest,
                      seen.count > 1 ? "first: " : "", seen.first_line);
}

Status report_file(Import *im)
{
    const Rows *r = &im->rows;
    const bool is_sheet = im->content.packing == PACKED_SHEET;
    if (im->parquet != NULL) {
        return report_add(im, "format", "Parquet");
    }
    if (im->content.archive != NULL) {
        TRY(report_add(im, is_sheet ? "sheet" : "member", "%s", import_show(str_from(im->content.name)).text));
    }
    if (!is_sheet) {
        TRY(report_encoding(im));
        TRY(report_format(im));
    }
    TRY(report_start(im));
    TRY(report_seen(im, "left out", r->units, "row", " of units below the header"));
    TRY(report_seen(im, "left out", r->blank, "line", " without values"));
    TRY(report_seen(im, "left out", r->headers, "repeated header", ""));
    TRY(report_seen(im, "left out", r->footer, "row", " at the end"));
    TRY(report_seen(im, "totals", r->totals, "row", " left out, which --footer 0 loads"));
    TRY(report_seen(im, "totals", r->loaded_totals, "row", " loaded that may sum up other rows"));
    TRY(report_seen(im, "note", r->padded, "short row", " filled up with NULL"));
    TRY(report_seen(im, "note", r->multiline, "row", " with a line break in quotes"));
    return report_seen(im, "note", r->quoting.strays, "row",
                       " with quotes around only a part of a value, which keeps them");
}

Status report_columns(Import *im)
{
    ImportColumn *columns = ARENA_ARRAY(&im->arena, ImportColumn, im->columns.n);
    Str *null_words = ARENA_ARRAY(&im->arena, Str, im->columns.n);
    if (columns == NULL || null_words == NULL) {
        return ctx_nomem(im->cx, im->columns.n * sizeof *columns);
    }
    for (size_t i = 0; i < im->columns.n; i++) {
        const Column *c = &im->columns.v[i];
        if (!c->ignored) {
            const bool is_inferred =
                !c->type_given && !im->table->exists && !im->options->all_text && c->stated_type == NULL;
            const Example *word = is_inferred ? infer_null_word(c) : NULL;
            null_words[im->report.n_columns] = word != NULL ? (Str){word->text, word->len} : STR_LIT("");
            columns[im->report.n_columns++] = (ImportColumn){c->name, c->type, c->remark};
        }
    }
    im->report.columns = columns;
    im->report.null_words = null_words;
    im->report.findings = im->findings.v;
    im->report.n_findings = (uint32_t)im->findings.n;
    return ST_OK;
}
