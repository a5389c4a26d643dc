/*
 * distributed/move/conversions.c: the task that makes a database placed or common, as cluster_spread_databases says.
 *
 * A database may have a transaction that lasts for days. So the databases take turns, a failure is not the pass's
 * failure, and after a round without success the other tasks have the manager for a while.
 */
#include <stdio.h>

#include "base/minmax.h"
#include "distributed/databases/convert.h"
#include "distributed/move/partitioner_int.h"

enum { PATIENCE_US_MIN = 100 * 1000, PATIENCE_US_MAX = 1600 * 1000, REST_US = 1000 * 1000 };

static Status convert(Partitioner *p, Session *s, const PartitionTask *task)
{
    const CatDatabaseOwner *row = &task->database->row;
    const int64_t patience_us = MAX(p->conversions.patience_us, (int64_t)PATIENCE_US_MIN);
    return row->owner == OWNER_NONE ? database_make_placed(s, row->database, patience_us)
                                    : database_make_common(s, row->database, patience_us);
}

PartitionTask conversions_next(Partitioner *p, const ShardLayout *layout)
{
    Conversions *c = &p->conversions;
    const PartitionTask task = policy_convert(layout, c->last_database);
    if (task.kind == TASK_NONE && c->last_database != 0) { /* The round is over. */
        c->patience_us =
            c->has_failed ? MIN(2 * MAX(c->patience_us, (int64_t)PATIENCE_US_MIN), (int64_t)PATIENCE_US_MAX) : 0;
        c->rests_until_us = c->has_failed ? os_monotonic_us() + REST_US : 0;
        c->last_database = 0;
        c->has_failed = false;
    }
    return os_monotonic_us() >= c->rests_until_us ? task : (PartitionTask){.kind = TASK_NONE};
}

Status conversions_run(Partitioner *p, const PartitionTask *task)
{
    const CatDatabaseOwner *row = &task->database->row;
    char object[sizeof "database 4294967295"];
    (void)snprintf(object, sizeof object, "database %u", row->database);
    p->conversions.last_database = row->database;
    const Status st = partitioner_in_session(p, 0, convert, task);
    if (st == ST_OK) {
        partitioner_record(p, object,
                           row->owner == OWNER_NONE ? "belongs to group 1" : "has its catalog in all groups");
        return ST_OK;
    }
    if (p->conversions.patience_us == 0 && atomic_load(&p->intr) == 0) {
        log_line(p->engine->log, LOG_INFO, "shards: %s cannot follow cluster_spread_databases yet: %s", object,
                 p->error.message != NULL ? p->error.message : status_text(st));
    }
    p->conversions.has_failed = true;
    err_clear(&p->error);
    return ctx_poll(&p->cx);
}
