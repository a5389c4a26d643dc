/*
 * session/routine/used_columns.h: how a language keeps its statements from reading long values that nobody will use
 * (exec/long_values/used_columns.h).
 */
#ifndef RDB_SESSION_ROUTINE_USED_COLUMNS_H
#define RDB_SESSION_ROUTINE_USED_COLUMNS_H

#include "exec/long_values/used_columns.h"
#include "session/routine.h"
#include "session/statement/frame_statement.h"

/*
 * Returns whether a string-like value of type `from` can be assigned to `to` without a cast or a check, either of which
 * would read it.
 */
static inline bool is_assigned_unseen(const ValueType *from, const ValueType *to)
{
    return from->phys == P_STR && to->phys == P_STR && from->oid == to->oid && to->oid != OID_RECORD &&
           to->domain == 0 && (to->typmod == -1 || to->typmod == from->typmod);
}

/*
 * Runs a statement as frame_run does, but may skip reading the long values of unused columns. The sink's `begin` sets
 * *used, or leaves it NULL for all columns.
 */
STATUS frame_run_using(Frame *f, Statement *st, const FrameRun *how, const UsedColumns *const *used,
                       FrameCounts *out_counts);

/*
 * Tells an unnamed cursor which of its columns will be used, before its first row is fetched. `used` must last until it
 * is closed.
 */
void frame_cursor_use_columns(Portal *cursor, const UsedColumns *used);

/*
 * Returns whether the value that the routine returns in this column may be needed, by its caller or for a conversion
 * from `type`.
 */
bool routine_caller_uses(const RoutineCall *call, uint32_t column, const ValueType *type);

/*
 * Computes which columns are needed of a statement whose rows the routine returns. *out_used is in cx->arena, or NULL
 * if all are.
 */
STATUS routine_used_columns(Session *s, const RoutineCall *call, const LogicalColumns *columns,
                            const UsedColumns **out_used);

#endif
