/*
 * import/container/marks.h: what a workbook states about the rows of its chosen sheet, apart from their values.
 *
 * A mark is a fact of the file. header.c and totals.c weigh it against the values.
 */
#ifndef RDB_IMPORT_CONTAINER_MARKS_H
#define RDB_IMPORT_CONTAINER_MARKS_H

#include "import/record_int.h"

enum {
    MARK_TABLE_HEADER = 1 << 0, /* these three: of a declared table, beside which the row has no value */
    MARK_TABLE_DATA = 1 << 1,   /* the first row of a table without a header */
    MARK_TABLE_TOTALS = 1 << 2,
    MARK_FILTER = 1 << 3,      /* it has the buttons of a filter, or heads a table beside other values */
    MARK_FROZEN = 1 << 4,      /* the lowest row of a frozen pane */
    MARK_PRINT_TITLE = 1 << 5, /* the lowest row that each printed page repeats */
    MARK_BOLD = 1 << 6,        /* all its values are bold, unlike those of the next row with values */
    MARK_SUM = 1 << 7,         /* a formula only adds other cells of its own column */
    MARK_SUBTOTAL = 1 << 8,    /* a formula applies SUBTOTAL or AGGREGATE to such cells */
    MARK_SUMMARY = 1 << 9,     /* AVERAGE and its like; or any of the totals beside values that may be data */
    MARK_SERIES = 1 << 10,     /* those formulas are filled down over several rows, as for serial numbers */
    MARKS_OF_FORMULAS = MARK_SUM | MARK_SUBTOTAL | MARK_SUMMARY,
};

/* Returns the MARK_ flags of a row, or 0 if the file is not a workbook. */
unsigned marks_of(const Content *c, const Record *row);
/*
 * Returns the last line of the declared table that begins with `first_row`, or 0 if there is none or the file is not a
 * workbook.
 */
uint64_t marks_table_end(const Content *c, const Record *first_row);

#endif
