/*
 * exec/long_values/receivers.h: which operators take references to long values, and in which columns. Private.
 */
#ifndef RDB_EXEC_LONG_VALUES_RECEIVERS_H
#define RDB_EXEC_LONG_VALUES_RECEIVERS_H

#include "exec/exec_int.h"

/* What the consumer ("receiver") of a chunk does with one of its columns, from the least to the most. */
typedef enum ColumnUse {
    COLUMN_IGNORED,   /* It copies nothing, and what it evaluates it evaluates in slices of its own. */
    COLUMN_CARRIED,   /* It may copy the strings, references among them. */
    COLUMN_EVALUATED, /* Its expressions may read the values of the whole chunk at once. */
    COLUMN_READ,      /* It must get the bytes. */
} ColumnUse;

/* Sets out_uses[i] to what the consumer of `op` does with its output column i. */
STATUS receiver_uses(const Op *op, ColumnUse *out_uses);
/*
 * Returns whether `column` of `op` is a result column that the caller of this execution has declared unused
 * (used_columns.h).
 */
bool receiver_drops(const Op *op, uint32_t column);

#endif
