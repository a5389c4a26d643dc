/*
 * distributed/wide/function_call.h: a call of a built-in SQL function as bytes, and its execution from them. Private.
 *
 * Values travel in their physical form, each as a field. A call of a kernel has one result for each row of arguments.
 * A call of a set-returning function has one row of arguments, and each row of its result is a field of its own.
 */
#ifndef RDB_DISTRIBUTED_WIDE_FUNCTION_CALL_H
#define RDB_DISTRIBUTED_WIDE_FUNCTION_CALL_H

#include "distributed/link/wire.h"
#include "expr/expr.h"
#include "session/services.h"

/* The code that a function has in the module that defines it. Exactly one of the two is set. */
typedef struct OwnCode {
    const FnRow *fn;
    const KernelDef *kernel;
    const SrfDef *srf;
} OwnCode;

/* Appends a value of this type. `value` is NULL for SQL's NULL. */
void call_put_value(StrBuf *out, const ValueType *type, const void *value);

/* Reads a value into *room, whose string points into the message. Returns `room`, or NULL for SQL's NULL. */
const void *call_take_value(WireReader *r, const ValueType *type, ExprValue *room);

/* Appends who calls: the session's roles, whether it may write, and how its client has logged in. */
void call_put_caller(const Session *s, StrBuf *out);

/* Runs a set-returning function in this session, and appends its rows. fx->call is the call. */
STATUS call_put_rows(FnCtx *fx, const SrfDef *def, const void *const *args, StrBuf *out);

/*
 * Runs a function in a participant. `r` has the caller, the number of rows and their arguments. The answer is a field
 * with the changes that the caller must audit, each as a class and an object, and then the result.
 */
STATUS call_serve_function(Session *s, const OwnCode *code, WireReader *r, StrBuf *answer);

#endif
