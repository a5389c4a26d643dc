/*
 * import/survey.c: the first reading of the file. Its start tells the format; all of it tells what each column holds.
 */
#include "import/data_set_int.h"
#include "import/totals_int.h"

enum { SAMPLE_BYTES = 256 * 1024, SAMPLE_RECORDS_MIN = 3, TEXT_VALUES_ENOUGH = 100 };

Status survey_add_column(Import *im, Str heading)
{
    const char *copy = arena_strndup(&im->arena, heading.p, heading.len);
    if (copy == NULL || !VEC_RESERVE(&im->columns, 1)) {
        return ctx_nomem(im->cx, sizeof(Column));
    }
    im->columns.v[im->columns.n++] = (Column){.heading = {copy, heading.len}, .remark = ""};
    return ST_OK;
}

/* ---- the start ---- */

static bool has_json_extension(const char *name)
{
    const char *end = name + strlen(name), *dot = strrchr(name, '.');
    if (dot != NULL && is_one_of(str_from(dot), ".gz .zst .zstd ")) {
        end = dot;
        dot = memrchr(name, '.', (size_t)(end - name));
    }
    return dot != NULL && is_one_of((Str){dot, (size_t)(end - dot)}, ".jsonl .ndjson .json ");
}

/* {"key" or [{  */
static bool begins_as_json(Str text)
{
    text = str_trim(text);
    Str rest = text.len > 0 ? str_trim((Str){text.p + 1, text.len - 1}) : text;
    return rest.len > 0 &&
           ((text.p[0] == '{' && (rest.p[0] == '"' || rest.p[0] == '}')) || (text.p[0] == '[' && rest.p[0] == '{'));
}

/* Line ends outside double quotes, roughly: enough to see that a sample is more than the start of one huge record. */
static bool has_records(Str text)
{
    unsigned ends = 0;
    bool quoted = false;
    for (size_t i = 0; i < text.len && ends < 2 * SAMPLE_RECORDS_MIN; i++) {
        bool opens = i == 0 || strchr("\t,;|\r\n\" ", text.p[i - 1]) != NULL;
        quoted = text.p[i] == '"' ? !quoted && opens : quoted;
        ends += !quoted && (text.p[i] == '\n' || text.p[i] == '\r');
    }
    return ends == 2 * SAMPLE_RECORDS_MIN;
}

Status survey_fill_sample(TextReader *text)
{
    for (;;) {
        Str window = text_window(text);
        if (text->last || window.len >= IMPORT_RECORD_BYTES_MAX ||
            (window.len >= SAMPLE_BYTES && (begins_as_json(window) || has_records(window)))) {
            return ST_OK;
        }
        TRY(text_more(text));
    }
}

/* Takes the line "sep=;", which some programs write first to tell Excel the separator. Returns that, or 0. */
static char take_separator_line(TextReader *text)
{
    Str w = text_window(text);
    if (w.len < 6 || !str_eq_ascii_nocase((Str){w.p, 4}, STR_LIT("sep=")) || strchr("\r\n\"", w.p[4]) != NULL ||
        (w.p[5] != '\r' && w.p[5] != '\n')) {
        return '\0';
    }
    text_take(text, w.p[5] == '\r' && w.len > 6 && w.p[6] == '\n' ? 7 : 6, 1);
    return w.p[4];
}

static bool has_other_files(const Import *im)
{
    return im->set != NULL && im->set->whole->files->n > 1;
}

static Status detect_table(Import *im, TextReader *text)
{
    char separator = take_separator_line(text);
    Sample sample = {text_window(text), text->last, text->line, NULL};
    sample.scratch = mem_alloc(im->cx->budget, sample.text.len + 1);
    if (sample.scratch == NULL) {
        return ctx_nomem(im->cx, sample.text.len);
    }
    Status st = (has_other_files(im) ? part_detect_shape : dialect_detect)(im, &sample, separator);
    st = st == ST_OK && !has_other_files(im) ? header_detect(im, &sample) : st;
    mem_free(im->cx->budget, sample.scratch, sample.text.len + 1);
    return st;
}

const char *survey_delimited_option(const ImportOptions *o)
{
    return o->separator != 0                   ? "--separator"
           : o->quote != 0                     ? "--quote"
           : o->escape != 0                    ? "--escape"
           : o->header != IMPORT_HEADER_DETECT ? "--header and --no-header"
           : o->has_units                      ? "--units"
           : o->pad                            ? "--pad"
                                               : NULL;
}

static Status read_start(Import *im, TextReader *text)
{
    const ImportOptions *o = im->options;
    Status st = ST_OK;
    Str unused;
    while (st == ST_OK && text->line <= o->skip) {
        st = text_line(text, &unused);
    }
    TRY(st == ST_END ? ST_OK : st);
    TRY(survey_fill_sample(text));
    im->is_json = o->format == IMPORT_FORMAT_DETECT && im->content.packing != PACKED_SHEET
                      ? has_json_extension(im->content.name) || begins_as_json(text_window(text))
                      : o->format == IMPORT_FORMAT_JSONL;
    if (!im->is_json) {
        return detect_table(im, text);
    }
    im->shape.skip = o->skip;
    im->layout = json_layout_of(text_window(text));
    if (survey_delimited_option(o) != NULL) {
        (void)err_set(im->cx->err, ST_INVALID_PARAMETER_VALUE, "JSON has no use for %s", survey_delimited_option(o));
        err_hint(im->cx->err, "If the file is not JSON, use --format csv.");
        return ST_INVALID_PARAMETER_VALUE;
    }
    return ST_OK;
}

/* ---- the rows ---- */

static void keep_examples(Column *c, Traits fresh, const Field *field, uint64_t line)
{
    Str text = str_trim(field->text);
    for (; fresh != 0; fresh &= fresh - 1) {
        Example *example = &c->examples[lowest_trait(fresh)];
        example->line = line;
        example->len = (uint8_t)utf8_clip(text.p, text.len, sizeof example->text);
        memcpy(example->text, text.p, example->len);
    }
}

static void look_at_row(Import *im, const Record *record)
{
    /* A new table's column that is mostly text is settled. Of an existing table the types are not matched yet. */
    const bool may_settle = !im->table->exists && !im->is_json && im->options->types.n == 0;
    for (uint32_t i = 0; i < record->n; i++) {
        Column *c = &im->columns.v[i];
        const bool is_mostly_text = c->n_text - c->n_null_words > TEXT_VALUES_ENOUGH + c->n_typed;
        if (may_settle && is_mostly_text) {
            continue;
        }
        Traits traits = field_traits(&record->fields[i], im->options);
        if ((traits & HAS(TEXT)) && !is_mostly_text && may_mean_null(record->fields[i].text)) {
            traits |= HAS(NULL_WORD);
            c->n_null_words++;
        }
        if ((traits & ~c->traits) != 0) {
            keep_examples(c, traits & ~c->traits, &record->fields[i], record->line);
            c->traits |= traits;
        }
        c->n_text += (traits & HAS(TEXT)) != 0;
        c->n_typed += (traits & CLASS_TRAITS & ~HAS(TEXT)) != 0;
    }
}

static Status look_at_rows(Import *im)
{
    const Record *record;
    Totals totals = {0};
    Status st;
    while ((st = rows_next(im, &record)) == ST_OK) {
        while (im->columns.n < record->n) {
            TRY(survey_add_column(im, im->keys.names.v[im->columns.n]));
        }
        look_at_row(im, record);
        totals_note(im, &totals, record);
    }
    if (st != ST_END) {
        return st;
    }
    TRY(quoting_check(im));
    return totals_check(im, &totals);
}

Status survey_values(Import *im)
{
    TRY(rows_open(im, UINT64_MAX));
    return look_at_rows(im);
}

/* With --footer, an extra pass counts the rows, by taking them all for the footer. */
static Status find_row_limit(Import *im, uint64_t *out_limit)
{
    const Record *unused;
    *out_limit = UINT64_MAX;
    if (im->options->footer == 0) {
        return ST_OK;
    }
    TRY(rows_open(im, 0));
    Status st = rows_next(im, &unused);
    uint64_t all = im->rows.footer.count;
    *out_limit = all > im->options->footer ? all - im->options->footer : 0;
    return st == ST_END ? ST_OK : st;
}

static Status survey_in_charset(Import *im)
{
    TextReader text;
    uint64_t limit;
    im->shape = (Shape){0};
    im->columns.n = 0;
    nameset_done(&im->keys);
    nameset_init(&im->keys, im->cx->budget);
    Status st = text_open(&text, im->cx, &im->content, &im->charset);
    st = st == ST_OK ? read_start(im, &text) : st;
    text_done(&text);
    TRY(st);
    if (!im->is_json && im->columns.n == 0) {
        im->shape.width = 0; /* the first record is malformed, or there is none */
    }
    TRY(find_row_limit(im, &limit));
    TRY(totals_lower_limit(im, &limit));
    TRY(rows_open(im, limit));
    return look_at_rows(im);
}

static Status check_sheet_options(const Import *im)
{
    const ImportOptions *o = im->options;
    const bool is_sheet = im->content.packing == PACKED_SHEET;
    if (o->format != IMPORT_FORMAT_DETECT && is_sheet != (o->format == IMPORT_FORMAT_XLSX)) {
        (void)err_set(im->cx->err, ST_INVALID_PARAMETER_VALUE, "--format is wrong: the file is %s workbook (.xlsx)",
                      is_sheet ? "a" : "no");
        if (is_sheet) {
            err_hint(im->cx->err, "Use --format xlsx, or in a query read_csv(path, '{\"format\": \"xlsx\"}').");
        }
        return ST_INVALID_PARAMETER_VALUE;
    }
    if (is_sheet && (o->encoding != NULL || o->separator != 0 || o->quote != 0 || o->escape != 0)) {
        return err_set(im->cx->err, ST_INVALID_PARAMETER_VALUE, "a workbook has no use for %s",
                       o->encoding != NULL ? "--encoding" : survey_delimited_option(o));
    }
    return ST_OK;
}

Status survey_run(Import *im)
{
    TRY(content_open(&im->content, im->cx, im->source, im->options));
    TRY(check_sheet_options(im));
    TRY(parquet_rows_detect(im));
    if (im->parquet != NULL) {
        return parquet_rows_hash(im, &im->hash);
    }
    TRY(charset_begin(im->cx, &im->content, im->options->encoding, &im->charset));
    Status st = survey_in_charset(im);
    if (st == ST_CHARACTER_NOT_IN_REPERTOIRE && im->charset.assumed) {
        err_clear(im->cx->err);
        TRY(has_other_files(im) ? part_detect_charset(im)
                                : charset_detect(im->cx, &im->content, STR_LIT(""), &im->charset));
        st = survey_in_charset(im);
    }
    TRY(st);
    im->report.rows = im->rows.count;
    im->hash = bytes_hash(im->rows.text.bytes);
    return ST_OK;
}

Status survey_check_columns(const Import *im)
{
    if (im->columns.n == 0) {
        return err_set(im->cx->err, ST_BAD_COPY_FILE_FORMAT, "the file has no data%s",
                       im->options->skip > 0 ? " below the lines that --skip leaves out" : "");
    }
    return ST_OK;
}
