/*
 * import/totals_int.h: what a survey notes of rows that sum up other rows.
 */
#ifndef RDB_IMPORT_TOTALS_INT_H
#define RDB_IMPORT_TOTALS_INT_H

#include "import/import_int.h"

/* Zero-initialized before the first row of a file. */
typedef struct Totals {
    uint64_t row, line; /* of the first total; 0 if there is none */
    Shown raw;
} Totals;

void totals_note(const Import *im, Totals *t, const Record *record); /* for each row that rows_next delivers */
STATUS totals_check(Import *im, const Totals *t);                    /* after the last: asks about a total */

#endif
