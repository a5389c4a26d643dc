/*
 * session/routine/used_columns.h: how a language keeps its statements from reading long values that nobody will use
 * (exec/long_values/used_columns.h).
 */
#ifndef RDB_SESSION_ROUTINE_USED_COLUMNS_H
#define RDB_SESSION_ROUTINE_USED_COLUMNS_H

#include "exec/long_values/used_columns.h"
#include "session/routine.h"
#include "session/statement/frame_statement.h"

/* Can a string be assigned without a cast or a check, either of which would be a use? */
static inline bool is_assigned_unseen(const ValueType *from, const ValueType *to)
{
    return from->phys == P_STR && to->phys == P_STR && from->oid == to->oid && to->oid != OID_RECORD &&
           to->domain == 0 && (to->typmod == -1 || to->typmod == from->typmod);
}

/* frame_run for a sink whose `begin` sets *used, or leaves it NULL for all columns. */
STATUS frame_run_using(Frame *f, Statement *st, const FrameRun *how, const UsedColumns *const *used,
                       FrameCounts *out_counts);
/* For a cursor without a name, before its first row is fetched. `used` must last until it is closed. */
void frame_cursor_use_columns(Portal *cursor, const UsedColumns *used);

/* May it matter to the caller which value of this type the routine returns in this column? */
bool routine_caller_uses(const RoutineCall *call, uint32_t column, const ValueType *type);
/* The same for a statement whose rows the routine returns, in cx->arena. *out_used NULL = all. */
STATUS routine_used_columns(Session *s, const RoutineCall *call, const LogicalColumns *columns,
                            const UsedColumns **out_used);

#endif
