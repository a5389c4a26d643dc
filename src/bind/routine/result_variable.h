/*
 * bind/routine/result_variable.h: how the language SQL tells the binder what a statement's rows will become.
 *
 * The last statement of a function has a variable (variable.h) of this name. It has no value, and describes the result:
 * `type` and the fields are the type and the columns of BindReturn, and `in_parts` is its `is_procedure`.
 */
#ifndef RDB_BIND_ROUTINE_RESULT_VARIABLE_H
#define RDB_BIND_ROUTINE_RESULT_VARIABLE_H

#include "base/str.h"

#define BIND_RESULT_NAME STR_LIT("the result of the function, whose name is longer than any identifier")

#endif
