/*
 * types/json/json_cast.h: a user's cast to json, applied to a value or within a record or an array.
 *
 * The kernels that write JSON call no user's function. So the binder first passes their argument through one call for each
 * cast that may apply. The call returns a value of the same shape, in which json stands for each value of the cast's type.
 * To the planner it is a stable call of the cast's function, which runs with the rights that it has anywhere.
 */
#ifndef RDB_TYPES_JSON_CAST_H
#define RDB_TYPES_JSON_CAST_H

#include "types/user_fn.h"

/* Returns the type that a value of type `t` has once the values of type `source` in it are json. Records lose their
 * declared type. */
Oid json_cast_result(Oid t, Oid source);
/* Builds the call that applies a user's cast to json within `arg` (user_fn_casts_parts). u->quantified is the cast's
 * function, and u->args[0] has its source type. Fails with 42804 if `arg` is not of that type, a record or an array. */
STATUS json_cast_resolve(const Registry *r, const UserFn *u, const ValueType *arg, Error *err, FnCall *out_call);

#endif
