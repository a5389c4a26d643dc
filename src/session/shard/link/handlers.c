/*
 * session/shard/link/handlers.c: who serves each kind of call.
 */
#include "session/shard/backup/backup.h"
#include "session/shard/commit/commit.h"
#include "session/shard/define/definition.h"
#include "session/shard/link/participant_int.h"
#include "session/shard/move/place.h"
#include "session/shard/move/rows.h"
#include "session/shard/seed.h"
#include "session/shard/sequences.h"
#include "session/shard/sizes.h"
#include "session/shard/write/write.h"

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
    [CALL_BACKUP] = backup_serve,
    [CALL_STATISTICS] = sizes_serve,
};

CallHandler *call_handler(unsigned kind)
{
    return kind < CALL_KINDS ? HANDLERS[kind] : NULL;
}

bool call_needs_lead(unsigned kind)
{
    return kind != CALL_RAISE && kind != CALL_COMMIT && kind != CALL_RESOLVE && kind != CALL_WAITS;
}
