/*
 * exec/shard/remote.h: how operators run fragments in Raft groups. The session provides it, as ExecEnv.remote.
 *
 * A run is one execution of a fragment in one group, in the transaction and under the view of the statement that opens it.
 * The coordinator's own group is served alike, without a message.
 *
 *     open --> feed ... --> start --> next ... --> close
 *                ^---------------------' (after the end, if more_follow)
 *
 * `start` does not wait, so groups work at the same time if all are started before the first is read. Any number of runs may
 * be open in one group, also of enclosing statements and cursors.
 */
#ifndef RDB_EXEC_SHARD_REMOTE_H
#define RDB_EXEC_SHARD_REMOTE_H

#include "catalog/shard/shard_use.h"
#include "exec/exec.h"
#include "plan/shard/fragment.h"

typedef struct RemoteRun RemoteRun;

typedef struct RemoteStart {
    const ExprParam *params; /* of the fragment's statement; copied */
    /* The same change goes on with other input rows. Constraint checks and AFTER triggers wait for a start without it. */
    bool more_follow;
} RemoteStart;

typedef struct ExecRemote {
    void *arg;
    GroupId here;
    GroupId only; /* a fragment for all groups runs in this one alone; 0 = in all */
    /* `rel` and `shard` (from 0; UINT32_MAX = all of the group's) are for errors, such as a group that is down. `rel` may be NULL. */
    Status (*open)(void *arg, const Fragment *fragment, GroupId group, const CatRelation *rel, uint32_t shard,
                   RemoteRun **out_run);
    /* Adds the selected rows to an input of the next start. They are copied. */
    Status (*feed)(RemoteRun *run, uint32_t input, const Chunk *rows);
    Status (*start)(RemoteRun *run, const RemoteStart *how);
    /*
     * The next rows, at most VECTOR_SIZE, in the types of the fragment's output; NULL at the end. Valid until the next call for this
     * run. `wanted` is as for exec_want: a fragment that locks rows or is volatile computes no more. A change runs to its end
     * before its first row comes.
     */
    Status (*next)(RemoteRun *run, uint32_t wanted, Chunk **out_chunk);
    uint64_t (*changed)(const RemoteRun *run); /* rows of the last start, once `next` has given NULL */
    /* After a failure: which row of input 0, from 0, an INSERT has failed at; UINT64_MAX = not known. */
    uint64_t (*failed_row)(const RemoteRun *run);
    void (*close)(RemoteRun *run); /* at any point; NULL is allowed */
} ExecRemote;

/* ExecEnv.inputs: the rows of a FragmentInput, by its name. NULL: there are none. */
typedef struct ExecInputs {
    void *arg;
    ExecKept *(*rows)(void *arg, const char *name);
} ExecInputs;

/* What one execution of a plan will use, as far as its parameters tell before it starts. */
typedef struct RemoteReach {
    GroupList
        reads; /* whose rows it may read; the own group if the coordinator reads any table but a reference table */
    GroupList writes; /* where it may change or lock rows */
    bool is_open;     /* it calls routines that may read any table under its snapshot */
    Ts valid_from;    /* the newest of its colocations */
    ShardUse shards;
} RemoteReach;
STATUS exec_remote_reach(const ExecEnv *env, const PhysicalPlan *plan, RemoteReach *out_reach);

#endif
