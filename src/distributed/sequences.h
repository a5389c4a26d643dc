/*
 * distributed/sequences.h: sequences in a cluster with several Raft groups.
 *
 * Key idea: only home's copy of a sequence counts. Another group takes a *range* of numbers from it, and gives them out from
 * memory. Home counts the whole range as used. So a range that is lost with a leader leaves a gap, and no number is
 * repeated.
 */
#ifndef RDB_DISTRIBUTED_SEQUENCES_H
#define RDB_DISTRIBUTED_SEQUENCES_H

#include "distributed/remote.h"

/* Engine.ranges, if the engine needs them. Its links are set. */
STATUS sequence_ranges_open(Engine *e, Error *err);
void sequence_ranges_close(Engine *e); /* after all sessions */

/* The functions of SysGroups (sysinfo/groups.h). */
Status shard_sequence_next(void *session, Ctx *cx, const CatRelation *rel, int64_t *out_value);
Status shard_sequence_set(void *session, Ctx *cx, const CatRelation *rel, int64_t value, bool called);
Status shard_sequence_state(void *session, Ctx *cx, const CatRelation *rel, int64_t *out_last, bool *out_called);

/* The handler of CALL_SEQUENCE. */
CallHandler sequence_serve;

#endif
