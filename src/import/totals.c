/*
 * import/totals.c: rows that sum up other rows, and would be summed with them if they were loaded.
 */
#include "import/container/marks.h"
#include "import/totals_int.h"

static const char WORDS[] = "total totals subtotal sum summe gesamt gesamtsumme totaal totale totalt suma summa ";

/* The record's first value if that is a word such as "Total"; otherwise empty. */
static Str leading_word(const Record *record)
{
    for (uint32_t i = 0; i < record->n; i++) {
        Str text = str_trim(record->fields[i].text);
        if (text.len > 0) {
            text.len -= text.p[text.len - 1] == ':';
            const bool is_word = text.len >= 3 && text.len <= 11 && strchr("tTsSgG", text.p[0]) != NULL &&
                                 (is_one_of(text, WORDS) || str_eq_ascii_nocase(text, STR_LIT("grand total")));
            return is_word ? text : STR_LIT("");
        }
    }
    return STR_LIT("");
}

static bool mentions_total(Str text)
{
    for (size_t begin = 0, end = 0; end <= text.len; end++) {
        if (end == text.len || strchr(" :-", text.p[end]) != NULL) {
            if (is_one_of((Str){text.p + begin, end - begin}, WORDS)) {
                return true;
            }
            begin = end + 1;
        }
    }
    return false;
}

/* Formulas that are filled down compute data. A label may cast doubt on that: "Total men" above "Total women". */
static unsigned weighed_marks(const Import *im, const Record *record)
{
    const unsigned marks = marks_of(&im->content, record);
    if (!(marks & MARK_SERIES)) {
        return marks;
    }
    return (marks & ~(unsigned)MARKS_OF_FORMULAS) | (mentions_total(record->fields[0].text) ? MARK_SUMMARY : 0);
}

bool totals_is_possible(const Import *im, const Record *record)
{
    return (weighed_marks(im, record) & MARKS_OF_FORMULAS) != 0 || leading_word(record).len > 0;
}

/* A sum under a name of its own may be data, as the price of a set is below those of its parts. */
bool totals_is_stated(const Import *im, const Record *record)
{
    const unsigned marks = im->options->has_footer && im->options->footer == 0 ? 0 : weighed_marks(im, record);
    uint32_t labels = 0, names = 0;
    if ((marks & MARK_TABLE_TOTALS) || !(marks & (MARK_SUM | MARK_SUBTOTAL))) {
        return (marks & MARK_TABLE_TOTALS) != 0;
    }
    for (const Field *f = record->fields; f < record->fields + record->n; f++) {
        const bool is_label = f->kind == FIELD_JSON_STRING && str_trim(f->text).len > 0;
        labels += is_label;
        names += is_label && !mentions_total(f->text);
    }
    return marks & MARK_SUBTOTAL ? labels <= 1 : names == 0 && record->fields[0].kind != FIELD_JSON_NUMBER;
}

Status totals_lower_limit(Import *im, uint64_t *io_limit)
{
    const Record *unused;
    uint64_t rows = 0;
    if (im->options->footer == 0 || im->content.packing != PACKED_SHEET) {
        return ST_OK;
    }
    Status st = rows_open(im, UINT64_MAX);
    while (st == ST_OK && (st = rows_next(im, &unused)) == ST_OK && rows + im->rows.totals.count < *io_limit) {
        rows++;
    }
    *io_limit = rows;
    return st == ST_END ? ST_OK : st;
}

/* ---- the tail ---- */

static bool has_digit(Str text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (ascii_digit(text.p[i])) {
            return true;
        }
    }
    return false;
}

/* It has no number, and is half empty or stands apart. */
static bool is_note(const Import *im, const Record *record, bool is_apart)
{
    for (uint32_t i = 0; i < record->n; i++) {
        if (field_traits(&record->fields[i], im->options) & HAS(NUMBER)) {
            return false;
        }
    }
    return is_apart || 2 * record_filled(record) <= record->n;
}

/* Why a tail could begin or go on at this row, which follows `stated` totals. */
static TailCause cause_of(const Import *im, const Totals *t, const Record *record, uint64_t stated)
{
    const uint64_t table_end = im->shape.table_end;
    const bool is_apart = record->line > t->last_line + stated + 1 && im->rows.blank.count > 0;
    if (weighed_marks(im, record) & MARKS_OF_FORMULAS) {
        return TAIL_FORMULA;
    }
    /* Programs append rows without widening the table, and a second table with the same header continues the first. */
    if (table_end > 0 && t->last_line <= table_end && record->line > table_end && im->rows.headers.count == 0 &&
        (is_apart || stated > 0 || is_note(im, record, false))) {
        return TAIL_BELOW_TABLE;
    }
    if (im->shape.width > 1 && leading_word(record).len > 0) {
        return TAIL_WORD;
    }
    const bool is_in_tail = t->cause == TAIL_WORD ? t->has_digits : t->cause != TAIL_NONE;
    return (stated > 0 || is_in_tail) && is_note(im, record, is_apart) ? TAIL_NOTE : TAIL_NONE;
}

void totals_note(Import *im, Totals *t, const Record *record)
{
    Rows *r = &im->rows;
    if (im->is_json || t->cause == TAIL_BELOW_TABLE) {
        return;
    }
    const bool only_last = im->options->ignores_layout;
    if (only_last) {
        t->cause = TAIL_NONE;
    }
    const TailCause cause = cause_of(im, t, record, r->totals.count - t->last_stated);
    /* A word that comes again is a value of its column, as in statistics by sex: Male, Female, Total. */
    bool is_value = false;
    if (cause == TAIL_WORD) {
        const Shown word = import_show(leading_word(record));
        is_value = str_eq_ascii_nocase(str_from(word.text), str_from(t->word.text));
        is_value |= only_last && (t->word.text[0] != '\0' || is_one_of(leading_word(record), "subtotal "));
        t->word = word;
    }
    if (cause == TAIL_FORMULA || (cause == TAIL_WORD && im->content.packing == PACKED_SHEET)) {
        seen_note(&r->loaded_totals, record->line);
    }
    if (cause == TAIL_NONE || im->options->has_footer) {
        t->cause = TAIL_NONE;
    } else if (t->cause == TAIL_NONE && r->count > 1 && !is_value) {
        t->cause = cause;
        t->rows_above = r->count - 1 + t->last_stated;
        t->line = record->line;
        t->has_digits = has_digit(record->raw);
        t->raw = import_show(record->raw);
    }
    t->last_line = record->line;
    t->last_stated = r->totals.count;
}

Status totals_check(Import *im, const Totals *t)
{
    static const char *const doubts[] = {
        [TAIL_WORD] = "looks like a total rather than data",
        [TAIL_FORMULA] = "has a formula over its column, so it could be a total or data",
        [TAIL_NOTE] = "stands below a total, so it could be a note or data",
        [TAIL_BELOW_TABLE] = "stands below the table that the workbook declares",
    };
    const uint64_t rows = im->rows.count + im->rows.totals.count - t->rows_above;
    Error *err = im->cx->err;
    if (t->cause == TAIL_NONE) {
        return ST_OK;
    }
    (void)err_set(err, ST_BAD_COPY_FILE_FORMAT, "line %" PRIu64 "%s %s", t->line, rows == 1 ? ", the last," : "",
                  doubts[t->cause]);
    err_detail(err, "The line is %s.", t->raw.text);
    err_hint(err, "--footer %" PRIu64 " %s.", rows,
             rows == 1 ? "leaves it out, and --footer 0 loads it"
                       : "leaves it out with all below it, and --footer 0 loads every row");
    return ST_BAD_COPY_FILE_FORMAT;
}
