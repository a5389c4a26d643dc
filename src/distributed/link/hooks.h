/*
 * distributed/link/hooks.h: the functions that this folder supplies to the engine (../part.c) and to the hook table of
 * session/cluster/distribution.h. It is private to distributed. The remote_ functions are for coordinators, and the
 * participant_ functions for participants.
 */
#ifndef RDB_DISTRIBUTED_LINK_HOOKS_H
#define RDB_DISTRIBUTED_LINK_HOOKS_H

#include "distributed/remote.h"
#include "session/cluster/distribution.h"

/* ---- engines ---- */

/*
 * Sets e->links from the options or from debug_groups, and creates e->participants if there are any links. Call it once
 * the settings are read.
 */
STATUS links_prepare(Engine *e, const EngineOptions *o, Error *err);

/*
 * Creates the other groups of debug_groups, and records all groups as members in each one's catalog. It is a step of
 * initializing a data directory, and does nothing without several local groups.
 */
STATUS local_groups_found(Ctx *cx, Engine *e);

/*
 * Opens the engines of the other groups of debug_groups, and starts the thread that supervises them. Call it once this
 * engine can serve. It does nothing without debug_groups.
 */
STATUS local_groups_open(Ctx *cx, Engine *e);

/*
 * Stops the threads of debug_groups and closes the other groups' engines, with a checkpoint if `checkpoint` is set.
 * Call it before this engine stops serving.
 */
void local_groups_close(Engine *e, bool checkpoint);

/* Returns whether the engine is the home group of a restore that has opened further groups. */
bool local_groups_are_restored(const Engine *e);

/* Returns the engine of a running group of debug_groups, or NULL. It lasts until the group is retired. */
Engine *local_groups_engine(Engine *e, uint32_t group);

/* Returns the sum of the WAL end positions of all running groups of debug_groups, which must be in use. */
uint64_t local_groups_log_bytes(Engine *e);

/* Frees e->participants and the state of debug_groups. No thread of the engine may use a channel any more. */
void links_done(Engine *e);

/* ---- transactions ---- */

/*
 * Raises the transaction's command number to the highest that its participants have used. It is called before a
 * statement takes its command number.
 */
void remote_before_statement(Session *s);

/* Returns whether the transaction may have written in another group. */
bool remote_has_written(const Session *s);

/*
 * Lists the session's temporary objects for its participants, if the transaction has written in another group. It is
 * called before ON COMMIT drops tables, which the participants' deferred triggers must still know of.
 */
STATUS remote_note_temporaries(Session *s);

/*
 * Runs the participants' deferred checks and triggers before a commit, again and again until they cause no more
 * callbacks. Sets *out_is_shared if the transaction needs the distributed commit. No statement may run afterwards.
 */
STATUS remote_before_commit(Session *s, bool *out_is_shared);

/* Fails with 0A000 if the transaction has used another group, since PREPARE TRANSACTION does not support that. */
STATUS remote_refuse_prepare(Session *s);

/*
 * Rolls all participants back to the savepoint with this number, and waits for those that have written. It keeps the
 * session's error and cannot be interrupted.
 */
void remote_roll_back_to(Session *s, uint32_t savepoint);

/*
 * Ends the transaction in all participants that are still in it, releases its views, and resets the coordinator's state
 * for the next one. It cannot be interrupted. It keeps the session's error, unless it must report that the outcome is
 * unknown.
 */
void remote_transaction_ended(Session *s, bool committed);

/* Frees the cached fragment plans and the large message buffers of an idle session (session_rest). */
void remote_rest(Session *s);

/*
 * Closes all links of a session that has a coordinator, and frees the coordinator. Usable channels are kept for reuse.
 */
void remote_done(Session *s);

/* Frees all runs of the participant and forgets its views. It is called before the participant's transaction ends. */
void participant_close_runs(Session *s);

/* Notes that the participant rolls back to the savepoint with this number, so that its coordinator can be told. */
void participant_note_undo(Session *s, uint32_t savepoint);

/* Returns the coordinator's value of references_keep_order, as it was sent with the last request. */
bool participant_keeps_event_order(const Session *s);

/*
 * Records that `place` schemas of the participant's search path come before the coordinator's temporary schema, and
 * invalidates cached plans if that matters. It is called whenever the search path is computed.
 */
void participant_place_temporaries(Session *s, uint32_t place);

/* ---- snapshots and executions ---- */

/*
 * Agrees with the other groups on the snapshot of a transaction above READ COMMITTED, which has just taken its own.
 * snapshot_scope.h decides which groups are asked; under cluster_single_group none is. `running` is the portal of the
 * first statement, or NULL.
 */
STATUS remote_first_snapshot(Session *s, const Portal *running);

/* Has the other groups import the snapshot that the transaction has just imported here. */
STATUS remote_import_snapshot(Session *s);

/*
 * Has the participants export the transaction's snapshot, if it has been exported here and they have not done so yet.
 * It is called at the end of a statement.
 */
STATUS remote_export_snapshot(Session *s);

/*
 * Prepares an execution of plan `p` that may use other groups: locks its shards, agrees on a snapshot with the groups
 * that it reads if necessary, and sets env->remote. `owner`, a portal or a frame, holds the view until remote_view_end.
 * remote_plan_begins in session/cluster/distribution.h lists the statuses.
 */
STATUS remote_view_begin(Session *s, const Plan *p, const void *owner, TxnNewerRows newer, ExecEnv *env);

/* Releases all views that `owner` holds. */
void remote_view_end(Session *s, const void *owner);

#endif
