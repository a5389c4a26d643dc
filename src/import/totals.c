/*
 * import/totals.c: rows that sum up other rows, and would be summed with them if they were loaded.
 */
#include "import/totals_int.h"

/* A last row that begins with the word "Total" would be summed with the others. */
static bool is_total(const Record *record)
{
    for (uint32_t i = 0; i < record->n; i++) {
        Str text = str_trim(record->fields[i].text);
        if (text.len > 0) {
            text.len -= text.p[text.len - 1] == ':';
            return text.len >= 3 && text.len <= 11 && strchr("tTsSgG", text.p[0]) != NULL &&
                   (is_one_of(text, "total totals sum summe gesamt gesamtsumme totaal totale totalt suma summa ") ||
                    str_eq_ascii_nocase(text, STR_LIT("grand total")));
        }
    }
    return false;
}

static Status fail_total(Import *im, uint64_t line, const Shown *raw)
{
    (void)err_set(im->cx->err, ST_BAD_COPY_FILE_FORMAT,
                  "line %" PRIu64 ", the last, looks like a total rather than data", line);
    err_detail(im->cx->err, "The line is %s.", raw->text);
    err_hint(im->cx->err, "--footer 1 leaves it out, and --footer 0 loads it.");
    return ST_BAD_COPY_FILE_FORMAT;
}

void totals_note(const Import *im, Totals *t, const Record *record)
{
    if (t->row == 0 && !im->is_json && !im->options->has_footer && im->shape.width > 1 && is_total(record)) {
        *t = (Totals){im->rows.count, record->line, import_show(record->raw)};
    }
}

Status totals_check(Import *im, const Totals *t)
{
    return t->row > 1 && t->row == im->rows.count ? fail_total(im, t->line, &t->raw) : ST_OK;
}
