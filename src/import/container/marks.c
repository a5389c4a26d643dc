/*
 * import/container/marks.c: collects the marks of rows from tables, pivot tables, filters and panes.
 * The values can be read without them, so a malformed range is passed over.
 */
#include "base/try.h"
#include "import/container/workbook.h"

enum { TABLE_SHIFT = 32, TABLE_MARKS = MARK_TABLE_HEADER | MARK_TABLE_DATA | MARK_TABLE_TOTALS };

/* The low half has the marks, and the high half the number of the row's table, from 1. */
static uint64_t entry_of(const Workbook *w, uint64_t row)
{
    uint64_t entry = 0;
    return w != NULL && !w->hides_marks && u64map_get(&w->marks, row, &entry) ? entry : 0;
}

Status marks_add(Workbook *w, uint32_t row, uint64_t marks)
{
    const uint64_t old = entry_of(w, row), entry = old | (old >> TABLE_SHIFT != 0 ? (uint32_t)marks : marks);
    return row == 0 || u64map_put(&w->marks, row, entry) ? ST_OK : ctx_nomem(w->cx, sizeof entry);
}

static CellRange range_in(const Part *p, const char *attribute)
{
    Str text = xlsx_attribute(p, attribute);
    return range_take(&text);
}

Status marks_read_setting(SheetReader *r, const char *element)
{
    const Part *p = &r->part;
    if (p->depth == 2) {
        r->in_views = strcmp(element, "sheetViews") == 0; /* not those that a user has saved under a name */
        return strcmp(element, "autoFilter") == 0 ? marks_add(r->workbook, range_in(p, "ref").top, MARK_FILTER) : ST_OK;
    }
    if (r->in_views && strcmp(element, "sheetView") == 0) {
        const uint32_t top = range_in(p, "topLeftCell").top;
        r->rows_above_view = top > 0 ? top - 1 : 0;
    } else if (r->in_views && is_one_of(xlsx_attribute(p, "state"), "frozen frozenSplit ")) {
        const uint32_t rows = range_in(p, "ySplit").top;
        return marks_add(r->workbook, rows > 0 ? r->rows_above_view + rows : 0, MARK_FROZEN);
    }
    return strcmp(element, "tablePart") == 0 ? workbook_add_table(r->workbook, xlsx_attribute(p, "id")) : ST_OK;
}

/* With several fields down its side, a pivot table has subtotals among its rows, so its grand total is not all. */
static Status on_pivot_table(Part *p, SheetTable *table, const char *element)
{
    if (strcmp(element, "location") == 0) {
        const CellRange range = range_in(p, "ref");
        const size_t headings = xlsx_index(p, "firstDataRow");
        if (headings == 0 || headings > range.bottom - range.top) {
            return ST_END;
        }
        table->range = range;
        table->range.top += (uint32_t)headings - 1;
        table->has_header = true;
    }
    table->has_totals |= strcmp(element, "i") == 0 && str_eq(xlsx_attribute(p, "t"), STR_LIT("grand"));
    const bool is_nested = strcmp(element, "rowFields") == 0 && xlsx_index(p, "count") != 1;
    return is_nested || strcmp(element, "colItems") == 0 ? ST_END : ST_OK;
}

static Status on_table(Part *p, const char *element)
{
    SheetTable *table = p->arg;
    if (strcmp(element, "table") != 0) {
        return on_pivot_table(p, table, element);
    }
    table->range = range_in(p, "ref");
    table->has_header = !str_eq(xlsx_attribute(p, "headerRowCount"), STR_LIT("0"));
    table->has_totals = str_eq(xlsx_attribute(p, "totalsRowCount"), STR_LIT("1"));
    return ST_END;
}

/* The number of columns with values among the first `columns` of the sheet. */
static uint32_t fields_within(const Workbook *w, uint32_t columns)
{
    ASSERT(columns <= SHEET_COLUMNS_MAX);
    while (columns > 0 && w->places[columns - 1] == 0) {
        columns--;
    }
    return columns > 0 ? w->places[columns - 1] : 0;
}

Status marks_read_table(Workbook *w, size_t index)
{
    SheetTable *table = &w->tables.v[index];
    const uint64_t number = (uint64_t)(index + 1) << TABLE_SHIFT;
    TRY(workbook_read_optional(w, table->path, on_table, table));
    if (table->range.left == 0) {
        return ST_OK;
    }
    table->fields_begin = fields_within(w, table->range.left - 1);
    table->fields_end = fields_within(w, table->range.right);
    TRY(marks_add(w, table->range.top, number | (table->has_header ? MARK_TABLE_HEADER : MARK_TABLE_DATA)));
    return table->has_totals ? marks_add(w, table->range.bottom, number | MARK_TABLE_TOTALS) : ST_OK;
}

/* The table that the row begins or ends, unless the row has a value beside it. */
static const SheetTable *table_of(const Workbook *w, const Record *row)
{
    const uint64_t number = entry_of(w, row->line) >> TABLE_SHIFT;
    const SheetTable *table = number > 0 ? &w->tables.v[number - 1] : NULL;
    for (uint32_t i = 0; table != NULL && i < row->n; i++) {
        if ((i < table->fields_begin || i >= table->fields_end) && str_trim(row->fields[i].text).len > 0) {
            return NULL;
        }
    }
    return table;
}

unsigned marks_of(const Content *c, const Record *row)
{
    const unsigned marks = (uint32_t)entry_of(c->workbook, row->line);
    if (!(marks & TABLE_MARKS) || table_of(c->workbook, row) != NULL) {
        return marks;
    }
    return (marks & ~(unsigned)(TABLE_MARKS | MARK_SUM | MARK_SUBTOTAL)) |
           (marks & MARK_TABLE_HEADER ? MARK_FILTER : 0) | (marks & MARK_TABLE_TOTALS ? MARK_SUMMARY : 0);
}

uint64_t marks_table_end(const Content *c, const Record *first_row)
{
    const SheetTable *table = table_of(c->workbook, first_row);
    return table != NULL ? table->range.bottom : 0;
}
