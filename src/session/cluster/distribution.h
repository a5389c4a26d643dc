/*
 * session/cluster/distribution.h: the hooks through which transactions and statements reach the other Raft groups of a
 * cluster. The module `distributed` fills the table. Private to session and to that module.
 *
 * Each section names a condition that callers test first, so a session that uses no other group pays only for a
 * comparison.
 */
#ifndef RDB_SESSION_CLUSTER_DISTRIBUTION_H
#define RDB_SESSION_CLUSTER_DISTRIBUTION_H

#include "exec/shard/write_hooks.h"
#include "session/cluster/links.h"
#include "session/core.h"
#include "sysinfo/groups.h"

struct Invocation;

typedef struct Distribution {
    /* ---- transactions of sessions with own->cluster.coordinator ---- */

    /* Raises the command number past those used in other groups, before a new statement takes its own. */
    void (*before_statement)(Session *s);
    /* Returns whether the transaction has written in another group. */
    bool (*has_written)(const Session *s);
    /*
     * Notes the temporary tables before ON COMMIT drops any, because the participants' deferred triggers must still
     * know of them.
     */
    Status (*note_temporaries)(Session *s);
    /*
     * Prepares the other groups for the commit, and sets *out_is_shared if `commit` must commit the transaction. No
     * statement may run afterwards.
     */
    Status (*before_commit)(Session *s, bool *out_is_shared);
    /*
     * Commits the transaction in all groups or in none, in place of catalog_commit. On failure the caller rolls back.
     * Fails with 08007 if the outcome is not known; if s->txn is NULL then, the caller ends it as one that has
     * committed.
     */
    Status (*commit)(Session *s, Lsn *out_gate);
    /* Fails with 0A000 if the transaction has used other groups. */
    Status (*refuse_prepare)(Session *s);
    /* Rolls the participants back to a savepoint. It preserves the session's error, and cannot be interrupted. */
    void (*roll_back_to)(Session *s, uint32_t savepoint);
    /* Ends the transaction in the participants. It preserves the session's error, and cannot be interrupted. */
    void (*transaction_ended)(Session *s, bool committed);
    /*
     * Extends an exported snapshot to the other groups. It is called at the end of a statement that may have exported
     * one.
     */
    Status (*export_snapshot)(Session *s);
    /* Releases what view_begin has set up for `owner`. */
    void (*view_end)(Session *s, const void *owner);
    /* Releases what the coordinator of an idle session does not need (session_rest). */
    void (*rest)(Session *s);

    /* ---- sessions with own->cluster.participant ---- */

    /* Closes the participant's running executions, before its transaction ends. */
    void (*close_runs)(Session *s);
    /* Notes that the participant rolls back to the savepoint of this number. */
    void (*note_undo)(Session *s, uint32_t savepoint);
    /* Implements session_need_client. */
    Status (*need_client)(Session *s);
    /* Returns the coordinator's value of references_keep_order. */
    bool (*keeps_event_order)(const Session *s);
    /* Notes that `place` schemas come before the temporary one. It is called whenever the search path is computed. */
    void (*place_temporaries)(Session *s, uint32_t place);

    /* ---- sessions with own->cluster.shard_writes, which have changed a reference table or another group ---- */

    /* Sends the pending changes of reference tables to the other groups, before a nested statement or a savepoint. */
    Status (*writes_send)(Session *s);
    /*
     * Sends the pending changes at the end of a statement, and has the groups process one generation of the events that
     * it has queued there.
     */
    Status (*writes_settle)(Session *s, bool *out_has_more);
    /* Passes SET CONSTRAINTS on to the other groups. `checks` says that some constraints have become immediate. */
    Status (*writes_modes_set)(Session *s, bool checks);
    /* Discards pending changes after a rollback to a savepoint, or at the end of the transaction (`ends`). */
    void (*writes_back)(Session *s, bool ends);
    /* Frees the session's shard_writes. */
    void (*writes_done)(Session *s);

    /* ---- engines with links ---- */

    /* Reports that a transaction above READ COMMITTED has taken its snapshot. `running` may be NULL. */
    Status (*first_snapshot)(Session *s, const Portal *running);
    /* Reports that a transaction above READ COMMITTED has imported its snapshot. */
    Status (*import_snapshot)(Session *s);
    /* Implements remote_plan_begins. */
    Status (*view_begin)(Session *s, const Plan *p, const void *owner, TxnNewerRows newer, ExecEnv *env);
    /*
     * Keeps all shards of the statement's tables in their groups until the transaction ends. *out_is_current is false
     * if shards have moved since the statement was bound.
     */
    Status (*lock_shards)(Session *s, const LogicalStatement *l, bool *out_is_current);
    /* Keeps all shards of one table in their groups until the transaction ends. */
    Status (*lock_shards_of)(Session *s, const CatRelation *rel);
    /* Fails unless a client's session may run in this group, which is not the home group. */
    Status (*admit_client)(Session *s);
    /*
     * Prepares a user's transaction outside the home group, as catalog_prepare does. It then keeps the group from
     * retiring.
     */
    Status (*prepare_here)(Session *s, Str gid, StrBuf *sections);
    /*
     * Runs COMMIT PREPARED or ROLLBACK PREPARED of the parts of a distributed transaction, or of a user's transaction
     * in a draining group. *out_is_found is false if neither has that name.
     */
    Status (*end_elsewhere)(Session *s, Str name, bool commits, bool *out_is_found);
    /*
     * Ends a prepared transaction whose changes the home group must record, as two_phase_end_claimed does. The session
     * is in a transaction at READ COMMITTED that has done nothing, and the caller rolls back what is left of that.
     */
    Status (*end_prepared)(Session *s, Txn **io_txn, bool commits);
    /*
     * Sets *io_role to the login role of the session that has this pid in another group, or to 0 if there is none. With
     * `bits` it interrupts that session, but only if *io_role has named its role already.
     */
    Status (*signal_elsewhere)(Session *s, int32_t pid, uint32_t bits, Oid *io_role);
    /* Runs a routine that the client's own statement calls (routine_invoke), possibly in another group. */
    Status (*invoke)(Session *s, const struct Invocation *call);
    const SysGroups *sys_groups;
    const struct WideOps *wide; /* cluster/cluster_wide.h */

    /* ---- clients' sessions outside home, whose notifications pass through home ---- */

    /* Checks that LISTEN or NOTIFY can be used in this session. */
    Status (*admit_notify)(Session *s, const char *command);
    /* Starts listening on the channel in the home group. */
    Status (*subscribe)(Session *s, const char *channel);
    /* Stops listening on the channel in the home group. */
    void (*unsubscribe)(Session *s, const char *channel);
    /*
     * Takes the next notification, as session_next_notification does. It may be of a channel that the session has left.
     */
    bool (*next_notification)(Session *s, SessionNotification *out);

    /* ---- all engines ---- */

    /*
     * Calls `run` for a statement that defines something, and repeats the definition in the other groups. `name` is for
     * errors.
     */
    Status (*define)(Session *s, const char *name, const AstNode *tree, Str text, Status (*run)(Session *s, void *arg),
                     void *arg);
    /* Extends a LOCK TABLE to the other groups, if the table has rows there and the mode excludes writers. */
    Status (*lock_table)(Session *s, const CatRelation *rel, LockMode mode, LockWait wait);
    const ExecShardWrites *write_hooks;
    /* Calls `fn` for each row that the other nodes have in the leader's pg_stat_activity. */
    Status (*each_sender)(Engine *e, Status (*fn)(void *arg, const SysActivity *a), void *arg);
    /* Returns the longest lag of the archive of another group. */
    int64_t (*archives_lag_us)(Ctx *cx, Engine *e);
} Distribution;

/* Returns the engine's table of hooks. */
static inline const Distribution *distribution(const Session *s)
{
    return s->engine->modules->distribution;
}

/* Returns whether the transaction has written in another group. It may be called for any session. */
static inline bool session_wrote_remotely(const Session *s)
{
    return UNLIKELY(s->own->cluster.coordinator != NULL) && distribution(s)->has_written(s);
}

/*
 * Prepares a plan's execution in other groups: agrees on the snapshot with the groups that it reads, locks the shards
 * that its parameters name, and sets env->remote. The statement has taken its snapshot, and the parameters in `env` are
 * set. The effect lasts until remote_plan_ends for the same `owner`, a portal or a frame. If shards have moved since
 * planning, it fails with 40001; for a PORTAL_PLANNED portal it returns ST_RETRY instead, with no error recorded. In a
 * participant it may return ST_END for such a portal, which means that the coordinator has run the statement and the
 * portal has its rows.
 */
static inline Status remote_plan_begins(Session *s, const Plan *p, const void *owner, TxnNewerRows newer, ExecEnv *env)
{
    const bool is_alone = s->engine->links == NULL && p->physical->statement->split == NULL;
    return LIKELY(is_alone) ? ST_OK : distribution(s)->view_begin(s, p, owner, newer, env);
}

/*
 * Locks the plan's shards early, for a caller that cannot replace the plan once it is about to run. If *out_is_current
 * is false, shards have moved, and the caller must make or check the plan again.
 */
static inline Status plan_lock_shards(Session *s, const Plan *p, bool *out_is_current)
{
    *out_is_current = true;
    return LIKELY(s->engine->links == NULL) ? ST_OK : distribution(s)->lock_shards(s, p->logical, out_is_current);
}

/* Releases what remote_plan_begins has set up for `owner`. */
static inline void remote_plan_ends(Session *s, const void *owner)
{
    if (UNLIKELY(s->own->cluster.coordinator != NULL)) {
        distribution(s)->view_end(s, owner);
    }
}

/* A marker in env->remote of a portal, which tells it to execute Plan.uncut. */
extern const struct ExecRemote REMOTE_UNNEEDED;

/*
 * Builds p->uncut unless it exists: a local plan of the whole statement over the rows that this group owns. It has the
 * same output as `p`, and lives as long. *out_has is false if no such plan suits this execution.
 */
STATUS plan_uncut(Session *s, Plan *p, bool *out_has);

/*
 * Checks that this is the client's own session, before an action that needs it. In a call that was shipped to a
 * participant it fails, and the coordinator then runs the call itself.
 */
static inline Status session_need_client(Session *s)
{
    return UNLIKELY(s->own->cluster.participant != NULL) ? distribution(s)->need_client(s) : ST_OK;
}

/* Fails with 0A000, "cannot <action> ...", if the session is a participant. */
STATUS participant_refuse(Session *s, const char *action);

/* ---- what `distributed` needs of the session beyond core.h ---- */

/* Queues a participant's notice for the client (notice.c). `severity` must be a static string. */
void notice_pass_on(Session *s, const char *severity, const Error *notice);

/* Calls `fn` for each notification that the transaction has sent, and then discards them (notify.c). */
STATUS notify_hand_over(Session *s, Status (*fn)(void *arg, Str channel, Str payload), void *arg);

/* Starts or stops listening on a channel at once, whatever becomes of the transaction. It is only for participants. */
STATUS notify_set_listening(Session *s, Str channel, bool listens);

/* Calls `run` in a frame for DDL, and then invalidates what the session has cached about names (command.c). */
STATUS command_define_with(Session *s, Status (*run)(Session *s, void *arg), void *arg);

/*
 * Runs or queues the foreign-key checks and actions of the distributed tables that reference a changed row, in this
 * group's copy of a reference table. `arg` is the session.
 */
Status references_copy_changed(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row);

/* Appends, in serialized form, the modes that SET CONSTRAINTS has set in this transaction. */
void deferred_put_modes(const Session *s, StrBuf *out);

/*
 * Applies the output of deferred_put_modes in a participant, and runs the checks that have become immediate. Fails with
 * 08P01 if it is malformed.
 */
STATUS deferred_take_modes(Session *s, Str modes);

#endif
