/*
 * distributed/database_move/tasks.h: what the partition manager does for the moves of databases. Private to the two.
 */
#ifndef RDB_DISTRIBUTED_DATABASE_MOVE_TASKS_H
#define RDB_DISTRIBUTED_DATABASE_MOVE_TASKS_H

#include "distributed/move/partitioner_int.h"

/*
 * Ends the jobs that have reached their goal or cannot reach it, and returns the next task: TASK_DROP_COPY,
 * TASK_MOVE_DATABASE or TASK_NONE. It brings *io_roster up to date, and has made its changes durable on return.
 */
STATUS database_jobs_settle(Partitioner *p, const ShardLayout *layout, Roster **io_roster, PartitionTask *out_task);

/* Carries out such a task. A failure that another attempt would meet again ends the job instead of being returned. */
STATUS database_jobs_do(Partitioner *p, const PartitionTask *task);

/* Sets *out_has to whether a group may have a hidden copy of a database. It works on a follower too. */
STATUS database_copies_exist(Ctx *cx, Engine *e, bool *out_has);

#endif
