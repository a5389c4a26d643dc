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

STATUS op_call_open(Op *op, const PhysicalCall *plan, OpCall *out_call);
/* Evaluates the values and computes the inputs, which may run other fragments. */
STATUS op_call_prepare(OpCall *c);
/* Feeds the group its rows of all inputs but those that are CALL_FED. `rel` has the shards of the keys. */
STATUS op_call_feed(const OpCall *c, const CatRelation *rel, GroupId group, RemoteRun *run);
/* The groups that get a row of an input that has a key. */
STATUS op_call_groups(const OpCall *c, const CatRelation *rel, uint32_t input, GroupList *out_groups);
void op_call_end(OpCall *c);

void param_of_vector(const Vector *v, ExprParam *out); /* of its first row */

#endif
