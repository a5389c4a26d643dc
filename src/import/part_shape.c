/*
 * import/part_shape.c: the encoding, dialect and header of one file among several.
 *
 * A part may have too few rows to show them. So the first part is judged together with the rows that follow in the next ones. A
 * later part repeats the last header, has a header with known names, or goes on with rows under the columns of the part before.
 */
#include "import/data_set_int.h"

enum { JOINED_LINES_MAX = 200, JOINED_BYTES_MAX = 256 * 1024 };

/* Whether a status says that a file can be read in several ways, or in none. */
static bool is_doubt(Status st)
{
    return st != ST_OK && strncmp(status_sqlstate(st), "22", 2) == 0;
}

/* Visits the parts from `first` to before `end`, or until `work` gives ST_END. Their faults are left to their own surveys. */
static Status look_at_others(Import *im, uint32_t first, uint32_t end, Status (*work)(Import *, void *), void *arg)
{
    Import *whole = im->set->whole;
    const uint32_t own = whole->files->current;
    Status st = ST_OK;
    for (uint32_t i = first; i < end && i < whole->files->n && st != ST_END; i++) {
        err_clear(im->cx->err);
        st = data_set_visit(im->set, i, work, arg);
        TRY(is_doubt(st) || st == ST_END ? ST_OK : st);
    }
    err_clear(im->cx->err);
    return data_set_choose(whole, own);
}

static Status open_content(Import *im)
{
    TRY(content_open(&im->content, im->cx, im->source, im->options));
    return charset_begin(im->cx, &im->content, im->options->encoding, &im->charset);
}

/* ---- the encoding ---- */

static Status add_legacy_lines(Import *im, void *lines)
{
    TRY(open_content(im));
    return im->charset.assumed ? charset_gather(im->cx, &im->content, lines) : ST_OK;
}

Status part_detect_charset(Import *im)
{
    StrBuf *lines = &im->set->legacy_lines;
    const Status st = charset_detect(im->cx, &im->content, STR_LIT(""), &im->charset);
    if (st != ST_CHARACTER_NOT_IN_REPERTOIRE) {
        return st;
    }
    TRY(look_at_others(im, 0, lines->len == 0 ? UINT32_MAX : 0, add_legacy_lines, lines));
    return charset_detect(im->cx, &im->content, strbuf_str(lines), &im->charset);
}

/* ---- records ---- */

/* Takes records off a sample, up to one that is not blank and begins on `line` or later. Its n is 0 if there is none. */
static Record take_record(const Import *im, const Dialect *d, uint64_t line, Sample *io)
{
    Record r = {.fields = im->fields, .line = io->line};
    CsvSplit split;
    while (io->text.len > 0 && csv_split(d, io->text, io->last, io->scratch, &r, &split) == CSV_RECORD &&
           r.n <= IMPORT_COLUMNS_MAX) {
        r.line = io->line;
        io->text = (Str){io->text.p + split.bytes, io->text.len - split.bytes};
        io->line += split.lines;
        if (r.line >= line && !record_is_blank(&r)) {
            return r;
        }
    }
    return (Record){.fields = im->fields, .raw = STR_LIT("")};
}

static Record record_at(const Import *im, const Dialect *d, uint64_t line, Sample sample)
{
    return take_record(im, d, line, &sample);
}

static Status learn_names(const Import *im, const Record *r, NameSet *io_names)
{
    for (uint32_t i = 0, unused; i < r->n; i++) {
        const Name name = name_simplified(r->fields[i].text);
        if (name.text[0] != '\0' && !nameset_find(io_names, str_from(name.text), &unused)) {
            TRY(nameset_add(im->cx, io_names, str_from(name.text)));
        }
    }
    return ST_OK;
}

/* The fields of a record that are not empty. */
typedef struct Words {
    uint32_t known, unknown;
    uint32_t values; /* unlike headings: numbers, dates, marks for what is missing, and the text of the field before */
} Words;

static Words words_of(const Import *im, const Record *r, const NameSet *names)
{
    Words w = {0};
    for (uint32_t i = 0, unused; i < r->n; i++) {
        const Str text = r->fields[i].text;
        const Traits traits = field_traits(&r->fields[i], im->options);
        const Name name = name_simplified(text);
        if ((traits & HAS(TEXT)) && nameset_find(names, str_from(name.text), &unused)) {
            w.known++;
        } else if ((traits & HAS(TEXT)) && !looks_missing(text) && (i == 0 || !str_eq(text, r->fields[i - 1].text))) {
            w.unknown++;
        } else {
            w.values += traits != 0;
        }
    }
    return w;
}

static Status detect_alone(Import *im, const Sample *sample, char separator)
{
    err_clear(im->cx->err);
    im->shape = (Shape){0};
    im->columns.n = 0;
    TRY(dialect_detect(im, sample, separator));
    return header_detect(im, sample);
}

/* ---- the first part ---- */

typedef struct Joined {
    const Import *first;
    const Sample *own;
    bool has_only_rows; /* as far as it shows alone */
    uint64_t top_line;  /* its first of the table's width, which may be the header */
    NameSet top_names;
    StrBuf text;
    uint64_t n_lines;
} Joined;

/* Lines that both parts begin with are titles or a header. A part whose header is only similar has other columns. */
static Status append_rows(Import *im, Joined *j, Sample sample)
{
    const Shape *shape = &j->first->shape;
    Sample own = *j->own;
    Record r, same;
    do {
        same = take_record(im, &shape->dialect, 0, &own);
        r = take_record(im, &shape->dialect, 0, &sample);
    } while (r.n > 0 && (str_eq(r.raw, same.raw) || (same.n > 0 && same.n != shape->width && r.n == same.n)));
    if (same.n > 0 && same.line <= j->top_line && words_of(im, &r, &j->top_names).known > 0) {
        return ST_OK;
    }
    for (; r.n == shape->width; r = take_record(im, &shape->dialect, 0, &sample)) {
        strbuf_append(&j->text, r.raw.p, r.raw.len);
        strbuf_putc(&j->text, '\n');
        if (++j->n_lines >= JOINED_LINES_MAX || j->text.len >= JOINED_BYTES_MAX) {
            return ST_END;
        }
    }
    return ST_OK;
}

static Status sample_of(Import *im, Str text, Sample *io)
{
    io->text = text;
    io->scratch = arena_alloc(&im->arena, text.len + 1);
    return io->scratch != NULL ? ST_OK : ctx_nomem(im->cx, text.len);
}

static Status read_start(Import *im)
{
    err_clear(im->cx->err);
    im->shape.skip = im->options->skip;
    TRY(rows_open(im, 0));
    return survey_fill_sample(&im->rows.text);
}

/* The rows only serve to tell text from numbers, so a wrong encoding does no harm. */
static Status join_part(Import *im, void *joined)
{
    const TextReader *text = &im->rows.text;
    const Encoding of_first = ((const Joined *)joined)->first->charset.encoding;
    TRY(open_content(im));
    Status st = read_start(im);
    if (st == ST_CHARACTER_NOT_IN_REPERTOIRE && im->charset.assumed) {
        im->charset = (Charset){.form = TEXT_UNMARKED, .encoding = of_first != ENC_UTF8 ? of_first : ENC_LATIN1};
        st = read_start(im);
    }
    TRY(st);
    Sample sample = {.last = text->last};
    TRY(sample_of(im, text_window(text), &sample));
    return append_rows(im, joined, sample);
}

static Status detect_joined(Import *im, Joined *j)
{
    const Str own = j->own->text;
    const uint32_t next = im->set->whole->files->current + 1;
    Sample sample = *j->own;
    Record top;
    do {
        top = take_record(im, &im->shape.dialect, 0, &sample);
    } while (top.n > 0 && top.n != im->shape.width);
    j->top_line = top.line;
    TRY(j->has_only_rows ? ST_OK : learn_names(im, &top, &j->top_names));
    strbuf_append(&j->text, own.p, own.len);
    strbuf_puts(&j->text, own.p[own.len - 1] != '\n' ? "\n" : "");
    sample = *j->own;
    const uint64_t end_line = sample.line + text_count_lines(strbuf_str(&j->text));
    TRY(look_at_others(im, next, next + JOINED_LINES_MAX, join_part, j));
    TRY(j->text.failed ? ctx_nomem(im->cx, j->text.len) : sample_of(im, strbuf_str(&j->text), &sample));
    TRY(detect_alone(im, &sample, im->shape.dialect.separator));
    return im->shape.header_line < end_line ? ST_OK : ST_BAD_COPY_FILE_FORMAT;
}

static Status detect_first(Import *im, const Sample *sample, char separator)
{
    Joined j = {.first = im, .own = sample, .n_lines = text_count_lines(sample->text)};
    const Status own = detect_alone(im, sample, separator);
    TRY(is_doubt(own) ? ST_OK : own);
    if (!sample->last || j.n_lines >= JOINED_LINES_MAX || str_trim(sample->text).len == 0 ||
        im->content.packing == PACKED_SHEET) {
        return own;
    }
    j.has_only_rows = own == ST_OK && !im->shape.has_header;
    err_clear(im->cx->err);
    TRY(dialect_detect(im, sample, separator));
    nameset_init(&j.top_names, im->cx->budget);
    strbuf_init(&j.text, im->cx->budget);
    const Status st = detect_joined(im, &j);
    strbuf_done(&j.text);
    nameset_done(&j.top_names);
    return is_doubt(st) ? detect_alone(im, sample, separator) : st;
}

/* ---- later parts ---- */

/* Starts over with that dialect, unless the sample needs other quoting. */
static Status take_dialect(Import *im, const Sample *sample, Dialect d)
{
    err_clear(im->cx->err);
    im->shape = (Shape){.skip = sample->line - 1, .header_line = sample->line};
    im->columns.n = 0;
    TRY(dialect_detect(im, sample, d.separator));
    im->shape.dialect = dialect_fits(im, sample, d) ? d : im->shape.dialect;
    return ST_OK;
}

static void inherit_units(Import *im)
{
    const Shape *before = &im->set->previous->shape;
    if (im->shape.n_units == 0) {
        im->shape.n_units = before->n_units;
        memcpy(im->shape.units, before->units, sizeof before->units);
    }
}

/* The record is the header. A row below it that may or may not have units is data, as it is in the middle of a file. */
static Status take_header(Import *im, const Sample *all, Dialect d, const Record *header)
{
    const ImportOptions *given = im->options;
    const Str rest = {header->raw.p, (size_t)(all->text.p + all->text.len - header->raw.p)};
    const Sample sample = {rest, all->last, header->line, all->scratch};
    ImportOptions o = *given;
    o.header = IMPORT_HEADER_YES;
    o.has_skip = true;
    TRY(take_dialect(im, &sample, d));
    im->options = &o;
    Status st = header_detect(im, &sample);
    if (is_doubt(st)) {
        err_clear(im->cx->err);
        o.has_units = true;
        st = header_detect(im, &sample);
    }
    im->options = given;
    inherit_units(im);
    return st;
}

static Status fail_unlike(Import *im, const Record *first, const char *problem, const char *hint)
{
    Error *err = im->cx->err;
    err_clear(err);
    (void)err_set(err, ST_BAD_COPY_FILE_FORMAT, "line %" PRIu64 " %s", first->line, problem);
    err_detail(err, "The line is %s. The file before is \"%s\".", import_show(first->raw).text,
               im->set->previous->name);
    err_hint(err, "%s", hint);
    return ST_BAD_COPY_FILE_FORMAT;
}

static Status inherit_columns(Import *im, const Record *first)
{
    const ImportSurvey *before = im->set->previous;
    if (im->set->has_other_headers && im->options->columns == NULL) {
        return fail_unlike(im, first, "is no header, and the headers of the files before differ",
                           "Give this file its header.");
    }
    im->columns.n = 0;
    im->shape.width = before->shape.width;
    inherit_units(im);
    for (size_t i = 0; i < before->n_columns; i++) {
        TRY(survey_add_column(im, before->columns[i].heading));
    }
    return ST_OK;
}

/* For a part that has no header with known names. `own` is the outcome of detect_alone. */
static Status follow(Import *im, const Sample *sample, const Record *top, Words words, Status own)
{
    const Shape *before = &im->set->previous->shape;
    const bool is_named = im->set->n_headers > 0, has_header = own == ST_OK && im->shape.has_header;
    const bool has_width = im->shape.width == before->width;
    const Dialect d =
        has_width && im->shape.dialect.separator != before->dialect.separator ? im->shape.dialect : before->dialect;
    const Record first = record_at(im, &d, 0, *sample);
    const bool is_padded = im->options->pad && first.n < before->width && (first.n > 1 || im->shape.width == 1);
    if (own == ST_OK && !has_header && has_width && first.line < top->line) { /* below titles */
        return inherit_columns(im, top);
    }
    if (first.n != before->width && !is_padded) {
        TRY(own);
        return has_header == is_named
                   ? ST_OK
                   : fail_unlike(im, top,
                                 has_header ? "is a header, but the files before have none"
                                            : "is no header, and does not have the fields of the file before",
                                 "Use --header if each file has a header, or read these files separately.");
    }
    const bool is_like_header = has_header && (words.values == 0 || im->set->has_values_in_header);
    if (has_header && before->has_header && (im->set->n_headers > 1 || (is_like_header && im->shape.is_clear_header))) {
        return ST_OK;
    }
    if (is_like_header && (before->has_header || !is_named)) {
        return fail_unlike(im, top, "could be a header with new names, or continue the rows of the file before",
                           "Use --header if each file has a header, and --no-header if none has. Otherwise give each "
                           "file its header.");
    }
    TRY(take_dialect(im, sample, d));
    return inherit_columns(im, &first);
}

static Status detect_later(Import *im, const Sample *sample, char separator)
{
    const DataSet *set = im->set;
    const Shape *before = &set->previous->shape;
    const uint64_t lines[] = {0, before->header_line};
    for (size_t i = 0; i < ARRAY_LEN(lines) && set->n_headers > 0; i++) {
        const Record r = record_at(im, &before->dialect, lines[i], *sample);
        if (str_eq(r.raw, strbuf_str(&set->header))) {
            return take_header(im, sample, before->dialect, &r);
        }
    }
    const Status own = detect_alone(im, sample, separator);
    TRY(is_doubt(own) ? ST_OK : own);
    const Dialect d = im->shape.dialect.separator != 0 ? im->shape.dialect : before->dialect;
    const Record top = record_at(im, &d, im->shape.header_line, *sample);
    const Words words = words_of(im, &top, &set->headings);
    if (top.n == 0 || im->options->header == IMPORT_HEADER_YES ||
        (im->shape.has_header && (words.known > 0 || d.is_typed))) {
        return own;
    }
    if (words.known > words.unknown && words.values == 0 && (own == ST_OK || im->shape.header_line > 0)) {
        return take_header(im, sample, d, &top);
    }
    return own != ST_OK && (words.known > 0 || set->n_headers > 1) ? own : follow(im, sample, &top, words, own);
}

static Status note_header(Import *im, const Sample *sample)
{
    DataSet *set = im->set;
    const ImportSurvey *before = set->previous;
    const Record r = record_at(im, &im->shape.dialect, im->shape.header_line, *sample);
    for (size_t i = 0; before != NULL && i < before->n_columns && i < im->columns.n; i++) {
        set->has_other_headers |= !str_eq_ascii_nocase(before->columns[i].heading, im->columns.v[i].heading);
    }
    set->n_headers++;
    set->has_values_in_header = words_of(im, &r, &set->headings).values > 0;
    strbuf_reset(&set->header);
    strbuf_append(&set->header, r.raw.p, r.raw.len);
    return set->header.failed ? ctx_nomem(im->cx, r.raw.len) : learn_names(im, &r, &set->headings);
}

Status part_detect_shape(Import *im, const Sample *sample, char declared_separator)
{
    const ImportSurvey *before = im->set->previous;
    const bool is_first = before == NULL || before->shape.dialect.is_typed != (im->content.packing == PACKED_SHEET);
    TRY((is_first ? detect_first : detect_later)(im, sample, declared_separator));
    return im->shape.has_header ? note_header(im, sample) : ST_OK;
}
