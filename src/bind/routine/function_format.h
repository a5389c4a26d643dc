/*
 * bind/routine/function_format.h: functions that a cluster's older nodes cannot run. In expr_call.c.
 */
#ifndef RDB_BIND_ROUTINE_FUNCTION_FORMAT_H
#define RDB_BIND_ROUTINE_FUNCTION_FORMAT_H

#include "bind/bind_int.h"

/*
 * Fails with 55000 if the function is newer than the active format. Stored text is not checked, since it has passed the
 * check before or belongs to a system view.
 */
STATUS bind_require_function_format(Binder *b, const FnRow *fn);

#endif
