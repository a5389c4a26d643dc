/*
 * exec/shard/remote.h: how operators run fragments in Raft groups. The session provides it, as ExecEnv.remote.
 *
 * A run is one execution of a fragment in one group, in the transaction and under the view of the statement that opens
 * it. The coordinator's own group is served alike, without a message.
 *
 *     open --> feed ... --> start --> next ... --> close
 *                ^---------------------' (after the end, if more_follow)
 *
 * `start` does not wait, so groups work at the same time if all are started before the first is read. Any number of
 * runs may be open in one group, also of enclosing statements and cursors.
 */
#ifndef RDB_EXEC_SHARD_REMOTE_H
#define RDB_EXEC_SHARD_REMOTE_H

#include "catalog/shard/shard_use.h"
#include "exec/exec.h"
#include "plan/shard/fragment.h"

typedef struct RemoteRun RemoteRun;

typedef struct RemoteStart {
    const ExprParam *params; /* of the fragment's statement; copied */
    /*
     * The same change goes on with other input rows. Constraint checks and AFTER triggers wait for a start without it.
     */
    bool more_follow;
} RemoteStart;

/* The session's functions for running fragments. */
typedef struct ExecRemote {
    void *arg;
    GroupId here;
    GroupId only; /* a fragment for all groups runs in this one alone; 0 = in all */
    /*
     * Opens a run of `fragment` in `group`. `rel`, which may be NULL, and `shard` (from 0; UINT32_MAX means all of the
     * group's) only serve error messages, such as that of a group that is down.
     */
    Status (*open)(void *arg, const Fragment *fragment, GroupId group, const CatRelation *rel, uint32_t shard,
                   RemoteRun **out_run);
    /* Adds the selected rows to an input of the next start. They are copied. */
    Status (*feed)(RemoteRun *run, uint32_t input, const Chunk *rows);
    /* Starts the fragment with the rows that were fed, without waiting for it. */
    Status (*start)(RemoteRun *run, const RemoteStart *how);
    /*
     * Returns the next rows, at most VECTOR_SIZE, in the types of the fragment's output, or NULL at the end. They are
     * valid until the next call for this run. `wanted` is as for exec_want: a fragment that locks rows or is volatile
     * computes no more. A change runs to its end before its first row is returned.
     */
    Status (*next)(RemoteRun *run, uint32_t wanted, Chunk **out_chunk);
    /* Returns how many rows the last start changed, once `next` has returned NULL. */
    uint64_t (*changed)(const RemoteRun *run);
    /* Returns the row of input 0, counted from 0, at which an INSERT has failed, or UINT64_MAX if that is not known. */
    uint64_t (*failed_row)(const RemoteRun *run);
    void (*close)(RemoteRun *run); /* ends the run at any point; NULL is allowed */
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
/*
 * Computes which groups and shards an execution of `plan` may read and write, from its parameters and without running
 * it.
 */
STATUS exec_remote_reach(const ExecEnv *env, const PhysicalPlan *plan, RemoteReach *out_reach);

#endif
