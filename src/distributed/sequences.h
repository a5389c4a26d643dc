/*
 * distributed/sequences.h: sequences in a cluster with several Raft groups.
 *
 * Key idea: only home's copy of a sequence counts. Another group takes a *range* of numbers from it, and gives them out
 * from memory. Home counts the whole range as used. So a range that is lost with a leader leaves a gap, and no number
 * is repeated.
 */
#ifndef RDB_DISTRIBUTED_SEQUENCES_H
#define RDB_DISTRIBUTED_SEQUENCES_H

#include "distributed/remote.h"

/* Creates Engine.ranges, the cache of sequence ranges, in a group other than home. The engine's links must be set. */
STATUS sequence_ranges_open(Engine *e, Error *err);

/* Frees Engine.ranges, after all sessions have ended. */
void sequence_ranges_close(Engine *e);

/*
 * Implements nextval. Outside home it takes a number from the cached range, and fetches a new range from home when that
 * is used up. This function and the next two serve SysGroups (sysinfo/groups.h).
 */
Status shard_sequence_next(void *session, Ctx *cx, const CatRelation *rel, int64_t *out_value);

/* Implements setval on home's copy of the sequence, and voids the ranges that other groups hold. */
Status shard_sequence_set(void *session, Ctx *cx, const CatRelation *rel, int64_t value, bool called);

/* Reads last_value and is_called from home's copy of the sequence. */
Status shard_sequence_state(void *session, Ctx *cx, const CatRelation *rel, int64_t *out_last, bool *out_called);

/* Serves another group's request about a sequence. It handles CALL_SEQUENCE. */
CallHandler sequence_serve;

#endif
