/*
 * plan/scan/late_fetch.h: late materialization: columns that a LIMIT fetches by row address, only for the rows that it
 * returns.
 *
 * Key idea: a column that only the nodes above a LIMIT use is *late*. Its scan delivers the row's address instead, so
 * rows that a sort or an OFFSET discards are never fully decoded.
 *
 * Invariants
 *   A1  Between the scan and the LIMIT no row is locked, changed or extended with NULLs. So each address leads to the
 *     version that the scan saw, which the snapshot keeps (fetch_row in exec/scan/late_rows.c).
 */
#ifndef RDB_PLAN_SCAN_LATE_FETCH_H
#define RDB_PLAN_SCAN_LATE_FETCH_H

#include "plan/ctid/forms.h"
#include "plan/physical.h"

/* An attribute with the same value as ATTRIBUTE_ROW, for a row that will only be read. */
enum { ATTRIBUTE_ADDRESS = ATTRIBUTE_MARKED_CTID - 1 };

/* A FROM item with late columns. */
typedef struct LateTable {
    struct LateTable *next;
    const Physical *scan; /* of a table, or a MEMBER_SCAN */
    uint32_t address;     /* column of the LIMIT's child; a ColumnId until that is laid out */
    int16_t *attributes;  /* by column of the LIMIT, as the named table numbers them; 0: not fetched from this table */
} LateTable;

typedef struct PhysicalLate {
    LateTable *tables;
    const uint32_t *from; /* by column of the LIMIT: the child's column, or a greater number for a late one */
} PhysicalLate;

#endif
