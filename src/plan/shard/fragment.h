/*
 * plan/shard/fragment.h: a part of a statement that runs in Raft groups.
 */
#ifndef RDB_PLAN_SHARD_FRAGMENT_H
#define RDB_PLAN_SHARD_FRAGMENT_H

#include "bind/logical.h"
#include "catalog/shard/placement.h"

/*
 * Rows that the coordinator computes and sends. The fragment reads them, any number of times, by a LOGICAL_INPUT of
 * this name.
 */
typedef struct FragmentInput {
    const char *name;
    const ValueType *types;
    uint32_t n_columns;
} FragmentInput;

/* Immutable; it lives as long as the plan that it is a part of. */
typedef struct Fragment {
    /*
     * A whole statement over the rows of one group. Its parameters are its own, its relations are among those that the
     * enclosing statement holds, and nobody is asked for privileges again.
     */
    const LogicalStatement *statement;
    const FragmentInput *inputs;
    uint32_t n_inputs;
    Str bytes;        /* ship_put_statement; p NULL: it can run only in the coordinator's own group */
    uint64_t hash;    /* of `bytes`: a group keeps its plan under it */
    bool is_harmless; /* computing rows that nobody asks for has no effect */
    bool calls_users; /* it is not harmless, and calls a function of a user */
} Fragment;

#endif
