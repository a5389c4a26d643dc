/*
 * distributed/link/hooks.h: what this folder gives to the engine's part (../part.c) and to the table of
 * session/cluster/distribution.h, which has the contracts. Private to distributed.
 */
#ifndef RDB_DISTRIBUTED_LINK_HOOKS_H
#define RDB_DISTRIBUTED_LINK_HOOKS_H

#include "distributed/remote.h"
#include "session/cluster/distribution.h"

/* ---- engines ---- */

/* Once the settings are read: sets e->links, and makes e->participants if there are any links. */
STATUS links_prepare(Engine *e, const EngineOptions *o, Error *err);
/* For debug_groups. The first is a step of initialising a directory; the second opens the other engines once this one can serve. */
STATUS local_groups_found(Ctx *cx, Engine *e);
STATUS local_groups_open(Ctx *cx, Engine *e);
void local_groups_close(Engine *e, bool checkpoint); /* before the engine stops serving */
uint64_t local_groups_log_bytes(Engine *e);          /* the sum of the ends of the logs of those that run */
void links_done(Engine *e);                          /* when none of its threads can use a channel any more */

/* ---- transactions ---- */

void remote_before_statement(Session *s);
bool remote_has_written(const Session *s);
STATUS remote_note_temporaries(Session *s);
STATUS remote_before_commit(Session *s, bool *out_is_shared);
STATUS remote_refuse_prepare(Session *s);
void remote_roll_back_to(Session *s, uint32_t savepoint);
void remote_transaction_ended(Session *s, bool committed);
void remote_rest(Session *s);
void remote_done(Session *s); /* with a session that has own->coordinator */

void participant_close_runs(Session *s);
void participant_note_undo(Session *s, uint32_t savepoint);
bool participant_keeps_event_order(const Session *s);
void participant_place_temporaries(Session *s, uint32_t place);

/* ---- snapshots and executions ---- */

STATUS remote_first_snapshot(Session *s, const Portal *running);
STATUS remote_import_snapshot(Session *s);
STATUS remote_export_snapshot(Session *s);
STATUS remote_view_begin(Session *s, const Plan *p, const void *owner, TxnNewerRows newer, ExecEnv *env);
void remote_view_end(Session *s, const void *owner);

#endif
