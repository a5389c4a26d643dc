/*
 * import/totals_int.h: rows that sum up other rows.
 *
 * A *stated* total is one that a workbook leaves no doubt about. rows.c leaves it out, wherever it stands. The *tail*
 * is what may be no data at the end of a file: other totals, notes below any total, and rows below a declared table.
 */
#ifndef RDB_IMPORT_TOTALS_INT_H
#define RDB_IMPORT_TOTALS_INT_H

#include "import/import_int.h"

typedef enum TailCause { TAIL_NONE, TAIL_WORD, TAIL_FORMULA, TAIL_NOTE, TAIL_BELOW_TABLE } TailCause;

/* Zero-initialized before the first row of a file. */
typedef struct Totals {
    TailCause cause;           /* of the tail, if the file ended here */
    uint64_t rows_above, line; /* of the tail; stated totals count as rows */
    Shown raw;                 /* that line */
    bool has_digits;           /* in that line. Without any, the rows below "Total" are no notes. */
    Shown word;                /* the last one like "Total" that began a row */
    uint64_t last_line;        /* of the row before */
    uint64_t last_stated;      /* the stated totals above that row */
} Totals;

/* Returns whether the row may be a total, judging by its first word or a formula. */
bool totals_is_possible(const Import *im, const Record *record);
/* Returns whether the workbook leaves no doubt that the row is a total. With --footer 0 it returns false. */
bool totals_is_stated(const Import *im, const Record *record);
/* Lowers the number of rows above the footer by the stated totals among them. It may take a pass. */
STATUS totals_lower_limit(Import *im, uint64_t *io_limit);

/* Updates `t` with a row, to track where the tail begins. It is called for each row that rows_next delivers. */
void totals_note(Import *im, Totals *t, const Record *record);
/* Fails, with a hint to use --footer, if the file has a tail. It runs after the last row. */
STATUS totals_check(Import *im, const Totals *t);

#endif
