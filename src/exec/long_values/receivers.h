/*
 * exec/long_values/receivers.h: which operators take references to long values, and in which columns. Private.
 */
#ifndef RDB_EXEC_LONG_VALUES_RECEIVERS_H
#define RDB_EXEC_LONG_VALUES_RECEIVERS_H

#include "exec/exec_int.h"

/* What the receiver of a chunk does with one of its columns, from the least to the most. */
typedef enum ColumnUse {
    COLUMN_IGNORED,   /* It copies nothing, and what it evaluates it evaluates in slices of its own. */
    COLUMN_CARRIED,   /* It may copy the strings, references among them. */
    COLUMN_EVALUATED, /* Its expressions may read the values of the whole chunk at once. */
    COLUMN_READ,      /* It must get the bytes. */
} ColumnUse;

/* Fills out_uses, by column of the operator's chunks. */
STATUS receiver_uses(const Op *op, ColumnUse *out_uses);
/* Is it a column of the result that this run's caller does not use (used_columns.h)? */
bool receiver_drops(const Op *op, uint32_t column);

#endif
