/*
 * import/container/sheet.c: a pass over the cells of a sheet.
 */
#include "base/try.h"
#include "import/container/workbook.h"

enum { BOLD_ROWS_SOUGHT = 1000 };

static Status begin_row(SheetReader *r)
{
    uint32_t row;
    TRY(xlsx_number(&r->part, xlsx_attribute(&r->part, "r"), SHEET_ROWS_MAX, &row));
    if (row != 0 ? row <= r->row : r->row == SHEET_ROWS_MAX) {
        return xlsx_fail(&r->part, "rows out of order");
    }
    r->row = row != 0 ? row : r->row + 1;
    r->column = 0;
    return ST_OK;
}

static Status begin_cell(SheetReader *r)
{
    const Str address = xlsx_attribute(&r->part, "r"), type = xlsx_attribute(&r->part, "t");
    uint32_t column = address.len == 0 ? r->column + 1 : 0;
    for (size_t i = 0; i < address.len && address.p[i] >= 'A' && column <= SHEET_COLUMNS_MAX; i++) {
        column = column * 26 + (address.p[i] & 0x1f);
    }
    if (column <= r->column || column > SHEET_COLUMNS_MAX || r->row <= r->lines_ended) {
        return xlsx_fail(&r->part, "cells out of order");
    }
    r->column = column;
    r->type = (char)(type.len == 0 ? 'n' : str_eq(type, STR_LIT("str")) ? 'f' : type.p[0]);
    r->has_formula = r->in_copy = false;
    strbuf_reset(&r->part.text);
    return xlsx_number(&r->part, xlsx_attribute(&r->part, "s"), INT32_MAX, &r->style);
}

/* Ends the lines above the current row, and writes separators up to that place in it. */
static void move_to(SheetReader *r, uint32_t place)
{
    for (; r->lines_ended + 1 < r->row; r->lines_ended++) {
        strbuf_putc(&r->lines, '\n');
    }
    for (; r->place < place; r->place++) {
        strbuf_append(&r->lines, ",", r->place > 0);
    }
}

/* Sets *io_value, the index of a shared string, to the string. */
static Status find_string(const SheetReader *r, Str *io_value)
{
    const Workbook *w = r->workbook;
    uint32_t i;
    TRY(xlsx_number(&r->part, *io_value, INT32_MAX, &i));
    if (i >= w->string_ends.n) {
        return xlsx_fail(&r->part, "a cell whose string is missing");
    }
    const size_t begin = i > 0 ? w->string_ends.v[i - 1] : 0;
    *io_value = (Str){w->strings.p + begin, w->string_ends.v[i] - begin};
    return ST_OK;
}

static const CellFormat *format_of_cell(const SheetReader *r)
{
    static const CellFormat general;
    return r->style < r->workbook->styles.n ? &r->workbook->styles.v[r->style] : &general;
}

static Status put_cell(SheetReader *r, Str value)
{
    const Workbook *w = r->workbook;
    if (w->places[r->column - 1] <= r->place) {
        return xlsx_fail(&r->part, "cells out of order");
    }
    move_to(r, w->places[r->column - 1]);
    switch (r->type) {
    case 's': strbuf_append(&r->lines, value.p, value.len); break;
    case 'b': strbuf_puts(&r->lines, strchr("1tT", value.p[0]) != NULL ? "true" : "false"); break;
    case 'n':
        return cell_put_number(value, format_of_cell(r), w->counts_from_1904, &r->lines)
                   ? ST_OK
                   : xlsx_fail(&r->part, "an invalid number");
    default: cell_put_string(value, &r->lines);
    }
    return ST_OK;
}

static Status fail_formula(const SheetReader *r)
{
    Error *err = r->part.cx->err;
    (void)err_set(err, ST_DATA_EXCEPTION, "line %u, column %u has a formula whose result is not stored", r->row,
                  r->column);
    err_hint(err, "Open the workbook in a spreadsheet program and save it.");
    return ST_DATA_EXCEPTION;
}

static void note_cell(SheetReader *r)
{
    r->workbook->places[r->column - 1] = 1;
    r->facts.has_bold |= format_of_cell(r)->is_bold;
    r->facts.has_plain |= !format_of_cell(r)->is_bold;
    r->facts.has_constant |= (r->type == 'n' || r->type == 'b' || r->type == 'd') && !r->has_formula;
}

static void note_formula(SheetReader *r)
{
    StrBuf *text = &r->part.text;
    if (r->formula_at < text->len && r->column > 0) {
        const Str formula = {text->p + r->formula_at, text->len - r->formula_at};
        const unsigned marks = formula_marks(formula, r->column, r->row);
        r->facts.marks |= marks;
        r->facts.is_series |= marks != 0 && r->is_shared_down;
        r->facts.formulas += marks != 0 ? formula_hash(formula, r->row) : 0;
        text->len = r->formula_at;
    }
}

/* A number, date or boolean that somebody has typed beside a sum may be data. */
static Status mark_row(SheetReader *r)
{
    const struct RowFacts facts = r->facts;
    r->facts = (struct RowFacts){0};
    if (facts.has_plain) {
        TRY(marks_add(r->workbook, r->bold_row, MARK_BOLD));
        r->bold_row = 0;
    } else if (facts.has_bold) {
        r->bold_row = r->row <= BOLD_ROWS_SOUGHT ? r->row : 0;
    }
    if (facts.marks == 0) {
        return ST_OK;
    }
    const bool is_copy = r->formula_row + 1 == r->row && r->formulas == facts.formulas;
    r->formula_row = r->row;
    r->formulas = facts.formulas;
    TRY(is_copy ? marks_add(r->workbook, r->row - 1, MARK_SERIES) : ST_OK);
    const unsigned marks = facts.has_constant ? MARK_SUMMARY : facts.marks;
    return marks_add(r->workbook, r->row, is_copy || facts.is_series ? MARK_SERIES : marks);
}

static Status end_cell(SheetReader *r)
{
    Str value = r->type == 'f' || r->type == 'i' ? strbuf_str(&r->part.text) : str_trim(strbuf_str(&r->part.text));
    TRY(r->type == 's' && value.len > 0 ? find_string(r, &value) : ST_OK);
    if (r->column == 0 || (value.len == 0 && (!r->has_formula || r->type == 'f'))) {
        return ST_OK;
    }
    r->has_value = true;
    switch (r->pass) {
    case PASS_FIRST_VALUE: return ST_END;
    case PASS_COLUMNS: note_cell(r); return ST_OK;
    default: return value.len > 0 ? put_cell(r, value) : fail_formula(r);
    }
}

static void choose_text(SheetReader *r, const char *element)
{
    Part *p = &r->part;
    const bool is_inline = strcmp(element, "is") == 0;
    if (is_inline || strcmp(element, "v") == 0) {
        r->in_copy = is_inline != (r->type == 'i') && p->text.len > 0;
        p->text.len = r->in_copy ? p->text.len : 0;
    }
    p->in_text &= !r->in_copy;
    if (strcmp(element, "f") == 0) {
        r->has_formula = true;
        r->formula_at = p->text.len;
        p->in_text = r->pass == PASS_COLUMNS;
        Str sharers = xlsx_attribute(p, "ref");
        r->is_shared_down = range_take(&sharers).bottom > r->row;
    }
}

static Status on_begin(Part *p, const char *element)
{
    SheetReader *r = p->arg;
    if (!r->in_data) {
        r->in_data = strcmp(element, "sheetData") == 0;
        return r->pass == PASS_COLUMNS ? marks_read_setting(r, element) : ST_OK;
    }
    choose_text(r, element);
    return strcmp(element, "c") == 0 ? begin_cell(r) : strcmp(element, "row") == 0 ? begin_row(r) : ST_OK;
}

static Status on_end(Part *p, const char *element)
{
    SheetReader *r = p->arg;
    if (r->in_data && strcmp(element, "c") == 0) {
        return end_cell(r);
    }
    if (r->in_data && r->pass == PASS_COLUMNS) {
        TRY(strcmp(element, "row") == 0 ? mark_row(r) : ST_OK);
        if (strcmp(element, "f") == 0) {
            note_formula(r);
        }
    }
    if (r->place > 0 && strcmp(element, "row") == 0) {
        move_to(r, r->workbook->width);
        strbuf_putc(&r->lines, '\n');
        r->lines_ended++;
        r->place = 0;
    }
    r->in_data &= strcmp(element, "sheetData") != 0;
    return ST_OK;
}

static void start(SheetReader *r, Workbook *w, SheetPass pass)
{
    *r = (SheetReader){.workbook = w, .pass = pass, .part = {.cx = w->cx, .begin = on_begin, .end = on_end, .arg = r}};
    strbuf_init(&r->lines, w->cx->budget);
}

Status sheet_has_value(Workbook *w, const Sheet *sheet, bool *out_has)
{
    SheetReader r;
    start(&r, w, PASS_FIRST_VALUE);
    TRY(xlsx_read(&r.part, w->archive, sheet->path));
    *out_has = r.has_value;
    return ST_OK;
}

/* The range that a sheet states is often wrong, and counts cells that only have a format. */
Status sheet_find_columns(Workbook *w)
{
    SheetReader r;
    start(&r, w, PASS_COLUMNS);
    TRY(xlsx_read(&r.part, w->archive, w->chosen->path));
    for (size_t i = 0; i < SHEET_COLUMNS_MAX; i++) {
        w->places[i] = w->places[i] != 0 ? (uint16_t)++w->width : 0;
    }
    if (w->width > IMPORT_COLUMNS_MAX) {
        return err_set(w->cx->err, ST_TOO_MANY_COLUMNS, "the sheet has %u columns, but a table can have at most %d",
                       w->width, IMPORT_COLUMNS_MAX);
    }
    return ST_OK;
}

Status sheet_open(SheetReader *r, Workbook *w)
{
    start(r, w, PASS_TEXT);
    return xlsx_open(&r->part, w->archive, w->chosen->path);
}

Status sheet_next(SheetReader *r, Str *out_text)
{
    strbuf_reset(&r->lines);
    while (r->lines.len == 0 && !r->part.has_ended) {
        TRY(xlsx_step(&r->part));
        TRY(r->lines.failed ? ctx_nomem(r->part.cx, r->lines.len) : ST_OK);
    }
    *out_text = strbuf_str(&r->lines);
    return ST_OK;
}

void sheet_done(SheetReader *r)
{
    if (r->workbook != NULL) {
        xlsx_done(&r->part);
        strbuf_done(&r->lines);
    }
}
