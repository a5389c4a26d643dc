/*
 * exec/long_values/used_columns.h: result columns that their receiver never looks at.
 *
 * A routine keeps rows beyond the statement that has read them, so it cannot take references (L3). Instead it says
 * beforehand which columns it uses, and the long values of the others are not read.
 */
#ifndef RDB_EXEC_LONG_VALUES_USED_COLUMNS_H
#define RDB_EXEC_LONG_VALUES_USED_COLUMNS_H

#include "exec/exec.h"

/* The columns from n on are unused. */
typedef struct UsedColumns {
    bool *is_used;
    uint32_t n;
} UsedColumns;

/* `used` NULL: all are. */
static inline bool column_is_used(const UsedColumns *used, uint32_t column)
{
    return used == NULL || (column < used->n && used->is_used[column]);
}

/* Before the first exec_next of a run: an unused column may then come as NULL. `used` must last as long as the run. */
void exec_use_columns(Exec *e, const UsedColumns *used);

/* The fields of its records that the caller of a set-returning routine uses; NULL = all. */
static inline const UsedColumns *call_used_fields(const FnCall *call)
{
    return (const UsedColumns *)(intptr_t)call->aux[1];
}

/* For a function scan of one routine: replaces *io_call by a copy with call_used_fields, if the plan shows them. */
struct Op;
STATUS op_find_used_fields(const struct Op *scan, const FnCall **io_call);

#endif
