/*
 * exec/long_values/used_columns.h: result columns that their consumer never uses.
 *
 * A routine keeps rows after the statement that read them has ended, so it cannot accept references to long values.
 * Instead it declares beforehand which columns it uses, and the long values of the others are not read.
 */
#ifndef RDB_EXEC_LONG_VALUES_USED_COLUMNS_H
#define RDB_EXEC_LONG_VALUES_USED_COLUMNS_H

#include "exec/exec.h"

/* The columns from n on are unused. */
typedef struct UsedColumns {
    bool *is_used;
    uint32_t n;
} UsedColumns;

/* Returns whether `column` is used. If `used` is NULL, all columns are. */
static inline bool column_is_used(const UsedColumns *used, uint32_t column)
{
    return used == NULL || (column < used->n && used->is_used[column]);
}

/*
 * Declares which result columns the caller uses; the others may then be returned as NULL. Call it before the first
 * exec_next of a run. `used` must last as long as the run.
 */
void exec_use_columns(Exec *e, const UsedColumns *used);

/* Returns the fields of its records that the caller of a set-returning routine uses, or NULL if it may use all. */
static inline const UsedColumns *call_used_fields(const FnCall *call)
{
    return (const UsedColumns *)(intptr_t)call->aux[1];
}

struct Op;
/*
 * Finds which fields of a routine's records the operators above `scan` use. If the plan shows that, *io_call becomes a
 * copy for which call_used_fields returns them. `scan` must be a function scan of one function.
 */
STATUS op_find_used_fields(const struct Op *scan, const FnCall **io_call);

#endif
