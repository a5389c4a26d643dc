/*
 * distributed/link/handlers.c: who serves each kind of call.
 */
#include "distributed/activity.h"
#include "distributed/backup/backup.h"
#include "distributed/call/call.h"
#include "distributed/commit/commit.h"
#include "distributed/databases/databases.h"
#include "distributed/database_move/database_move.h"
#include "distributed/define/definition.h"
#include "distributed/events/events.h"
#include "distributed/home/home.h"
#include "distributed/link/follower.h"
#include "distributed/link/participant_int.h"
#include "distributed/move/place.h"
#include "distributed/move/rows.h"
#include "distributed/samples.h"
#include "distributed/seed.h"
#include "distributed/sequences.h"
#include "distributed/sizes.h"
#include "distributed/wide/wide.h"
#include "distributed/write/write.h"

static CallHandler *const HANDLERS[CALL_KINDS] = {
    [CALL_SQL] = serve_sql,
    [CALL_DEFINE] = definition_serve,
    [CALL_PLACE] = place_serve,
    [CALL_APPLY] = shard_apply,
    [CALL_PREPARE] = commit_serve_prepare,
    [CALL_RAISE] = commit_serve_raise,
    [CALL_COMMIT] = commit_serve_commit,
    [CALL_RESOLVE] = commit_serve_resolve,
    [CALL_WAITS] = commit_serve_waits,
    [CALL_SEQUENCE] = sequence_serve,
    [CALL_SEED] = seed_serve,
    [CALL_MOVE] = move_serve,
    [CALL_DATABASE_MOVE] = database_move_serve,
    [CALL_BACKUP] = backup_serve,
    [CALL_STATISTICS] = sizes_serve,
    [CALL_ACTIVITY] = activity_serve,
    [CALL_HOME] = home_serve,
    [CALL_CLUSTER_WIDE] = wide_serve,
    [CALL_ROUTINE] = call_serve,
    [CALL_SAMPLE] = samples_serve,
    [CALL_EVENTS] = events_serve,
    [CALL_FOLLOWER] = follower_serve,
    [CALL_DATABASES] = databases_serve,
};

CallHandler *call_handler(unsigned kind)
{
    return kind < CALL_KINDS ? HANDLERS[kind] : NULL;
}

bool call_needs_lead(unsigned kind)
{
    return kind != CALL_RAISE && kind != CALL_COMMIT && kind != CALL_RESOLVE && kind != CALL_WAITS &&
           kind != CALL_ACTIVITY && kind != CALL_HOME;
}
