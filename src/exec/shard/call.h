/*
 * exec/shard/call.h: what an operator gives a fragment before each start: its parameters, and the rows of its inputs.
 */
#ifndef RDB_EXEC_SHARD_CALL_H
#define RDB_EXEC_SHARD_CALL_H

#include "exec/exec_int.h"
#include "exec/shard/remote.h"
#include "plan/shard/remote_plan.h"

typedef struct OpCall {
    Op *op;
    const PhysicalCall *plan;
    OpExprs values;
    ExprParam *params; /* [plan->values.n], from op_call_prepare to the next */
    /* For as long: */
    const Fragment *fragment; /* to run: the plan's, or its variant */
    struct LateErrors *late;  /* late_errors.h; NULL: nothing has failed */
    uint64_t n_written;
    Arena arena;
} OpCall;

/* Initializes *out_call for the fragment call `plan` of the operator `op`. */
STATUS op_call_open(Op *op, const PhysicalCall *plan, OpCall *out_call);
/*
 * Evaluates the fragment's parameters into c->params and computes its inputs, which may run other fragments. Errors are
 * deferred where possible (late_errors.h).
 */
STATUS op_call_prepare(OpCall *c);
/*
 * Feeds `run` the rows of each input that go to `group`, except for the inputs that are CALL_FED. Keys are mapped to
 * groups by the shards of `rel`.
 */
STATUS op_call_feed(const OpCall *c, const CatRelation *rel, GroupId group, RemoteRun *run);
/*
 * Sets *out_groups to the groups that get at least one row of input number `input`, which must have a key. If computing
 * the input has failed, that is all groups of `rel`.
 */
STATUS op_call_groups(const OpCall *c, const CatRelation *rel, uint32_t input, GroupList *out_groups);
/* Frees the call's resources. It may be zeroed. */
void op_call_end(OpCall *c);

/* Sets *out to the value in the first row of `v`. The bytes of a long string are not copied. */
void param_of_vector(const Vector *v, ExprParam *out);

#endif
