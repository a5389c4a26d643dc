/*
 * session/cluster/distribution.h: where transactions and statements meet the other Raft groups of a cluster. The module
 * `distributed` fills the table. Private to session and to that module.
 *
 * The callers test what the comments name, so that a session which uses no other group pays a comparison.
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

    void (*before_statement)(Session *s);  /* before it takes its command number */
    bool (*has_written)(const Session *s); /* has the transaction written in another group? */
    /* Before ON COMMIT drops tables, which the participants' deferred triggers must still know of. */
    Status (*note_temporaries)(Session *s);
    /* No statement may run afterwards. *out_is_shared: `commit` is to commit the transaction. */
    Status (*before_commit)(Session *s, bool *out_is_shared);
    /*
     * In place of catalog_commit: commits the transaction everywhere, or nowhere. On failure the caller rolls back. 08007 if
     * the outcome is not known; if s->txn is NULL then, the caller ends it as one that has committed.
     */
    Status (*commit)(Session *s, Lsn *out_gate);
    Status (*refuse_prepare)(Session *s); /* 0A000 if the transaction has used other groups */
    /* These two keep the session's error, and cannot be interrupted. */
    void (*roll_back_to)(Session *s, uint32_t savepoint);
    void (*transaction_ended)(Session *s, bool committed);
    Status (*export_snapshot)(Session *s); /* at the end of a statement, which may have exported the snapshot */
    void (*view_end)(Session *s, const void *owner);
    void (*rest)(Session *s); /* session_rest */

    /* ---- sessions with own->cluster.participant ---- */

    void (*close_runs)(Session *s);                    /* before their transaction ends */
    void (*note_undo)(Session *s, uint32_t savepoint); /* they roll back to the savepoint of this number */
    Status (*need_client)(Session *s);
    bool (*keeps_event_order)(const Session *s); /* references_keep_order of the coordinator */
    /* Whenever their search path is made: so many of its schemas come before the temporary one. */
    void (*place_temporaries)(Session *s, uint32_t place);

    /* ---- sessions with own->cluster.shard_writes, which have changed a reference table or another group ---- */

    /* Before a nested statement or a savepoint: sends the changed rows of reference tables that wait. */
    Status (*writes_send)(Session *s);
    /* At the end of a statement: sends them too, and has the groups settle one generation of the events that it has left there. */
    Status (*writes_settle)(Session *s, bool *out_has_more);
    Status (*writes_modes_set)(Session *s, bool checks); /* after SET CONSTRAINTS; `checks`: some are immediate now */
    void (*writes_back)(Session *s, bool ends);          /* after a rollback to a savepoint, or the transaction's end */
    void (*writes_done)(Session *s);

    /* ---- engines with links ---- */

    /* A transaction above READ COMMITTED has taken its snapshot, or has imported it. */
    Status (*first_snapshot)(Session *s, const Portal *running); /* `running` may be NULL */
    Status (*import_snapshot)(Session *s);
    Status (*view_begin)(Session *s, const Plan *p, const void *owner, TxnNewerRows newer, ExecEnv *env);
    /*
     * These two keep all shards of the tables in their groups until the transaction ends. *out_is_current false: shards
     * have moved since the statement was bound.
     */
    Status (*lock_shards)(Session *s, const LogicalStatement *l, bool *out_is_current);
    Status (*lock_shards_of)(Session *s, const CatRelation *rel);
    Status (*admit_client)(Session *s); /* outside home: may a client's session run in this group? */
    /* Outside home: catalog_prepare for a user's transaction, which then keeps the group from retiring. */
    Status (*prepare_here)(Session *s, Str gid, StrBuf *sections);
    /*
     * COMMIT PREPARED or ROLLBACK PREPARED of the parts of a distributed transaction, or of a user's transaction in a
     * draining group. *out_is_found false: neither has that name.
     */
    Status (*end_elsewhere)(Session *s, Str name, bool commits, bool *out_is_found);
    /*
     * two_phase_end_claimed for a transaction with changes that home must record. The session is in a transaction at READ
     * COMMITTED that has done nothing, and the caller rolls back what is left of that.
     */
    Status (*end_prepared)(Session *s, Txn **io_txn, bool commits);
    /*
     * Sets *io_role to the login role of the session that has this pid in another group, or to 0 if there is none. With `bits` it
     * interrupts that session, but only if *io_role has named its role already.
     */
    Status (*signal_elsewhere)(Session *s, int32_t pid, uint32_t bits, Oid *io_role);
    /* routine_invoke, by the client's own statement. It may run the routine in another group. */
    Status (*invoke)(Session *s, const struct Invocation *call);
    const SysGroups *sys_groups;

    /* ---- clients' sessions outside home, whose notifications pass through home ---- */

    Status (*admit_notify)(Session *s, const char *command); /* before LISTEN and NOTIFY */
    Status (*subscribe)(Session *s, const char *channel);
    void (*unsubscribe)(Session *s, const char *channel);
    /* As session_next_notification. It may give one of a channel that the session has left. */
    bool (*next_notification)(Session *s, SessionNotification *out);

    /* ---- all engines ---- */

    /* Calls `run` for a statement that defines something, and repeats the definition in the other groups. `name` is for errors. */
    Status (*define)(Session *s, const char *name, const AstNode *tree, Str text, Status (*run)(Session *s, void *arg),
                     void *arg);
    /* LOCK TABLE has locked the table here. Locks it in the other groups too, if it has rows there and the mode keeps writers out. */
    Status (*lock_table)(Session *s, const CatRelation *rel, LockMode mode, LockWait wait);
    const ExecShardWrites *write_hooks;
    /* The rows that the other nodes have in the leader's pg_stat_activity. */
    Status (*each_sender)(Engine *e, Status (*fn)(void *arg, const SysActivity *a), void *arg);
    int64_t (*archives_lag_us)(Ctx *cx, Engine *e); /* the longest lag of the archive of another group */
} Distribution;

static inline const Distribution *distribution(const Session *s)
{
    return s->engine->modules->distribution;
}

/* Has the transaction written in another group? Any session may ask. */
static inline bool session_wrote_remotely(const Session *s)
{
    return UNLIKELY(s->own->cluster.coordinator != NULL) && distribution(s)->has_written(s);
}

/*
 * The statement has taken its snapshot and is about to start its plan with `env`, whose parameters are set. Agrees on the snapshot
 * with the groups that it reads, and sets env->remote. That lasts until remote_plan_ends for the same owner, a portal or a frame.
 * It locks the shards that the parameters name. If they have moved since the plan was made, it fails with 40001; but for a portal
 * of PORTAL_PLANNED it gives ST_RETRY, with no error recorded. In a participant it may give ST_END for such a portal: the
 * coordinator has run the statement, and the portal has its rows.
 */
static inline Status remote_plan_begins(Session *s, const Plan *p, const void *owner, TxnNewerRows newer, ExecEnv *env)
{
    const bool is_alone = s->engine->links == NULL && p->physical->statement->split == NULL;
    return LIKELY(is_alone) ? ST_OK : distribution(s)->view_begin(s, p, owner, newer, env);
}

/*
 * Locks the shards early, for a caller that cannot replace the plan once it is about to run. *out_is_current false: the
 * caller must make or check the plan again now.
 */
static inline Status plan_lock_shards(Session *s, const Plan *p, bool *out_is_current)
{
    *out_is_current = true;
    return LIKELY(s->engine->links == NULL) ? ST_OK : distribution(s)->lock_shards(s, p->logical, out_is_current);
}

static inline void remote_plan_ends(Session *s, const void *owner)
{
    if (UNLIKELY(s->own->cluster.coordinator != NULL)) {
        distribution(s)->view_end(s, owner);
    }
}

/* As env->remote of a portal: it is to execute Plan.uncut. */
extern const struct ExecRemote REMOTE_UNNEEDED;

/*
 * Makes p->uncut, the statement's plan over the rows that this group owns, unless it is there. That has the output of
 * `p`, and lives as long. *out_has false: there is none for this execution.
 */
STATUS plan_uncut(Session *s, Plan *p, bool *out_has);

/* Before what only the client's own session can do. In a shipped call it fails, and the coordinator runs the call. */
static inline Status session_need_client(Session *s)
{
    return UNLIKELY(s->own->cluster.participant != NULL) ? distribution(s)->need_client(s) : ST_OK;
}

/* 0A000 in a participant: "cannot <action> ...". */
STATUS participant_refuse(Session *s, const char *action);

/* ---- what `distributed` needs of the session beyond core.h ---- */

/* notice.c: queues a notice that a participant has sent. `severity` is static. */
void notice_pass_on(Session *s, const char *severity, const Error *notice);
/* notify.c: gives the notifications of the transaction to `fn`, and forgets them. */
STATUS notify_hand_over(Session *s, Status (*fn)(void *arg, Str channel, Str payload), void *arg);
/* LISTEN or UNLISTEN at once, whatever becomes of the transaction. */
STATUS notify_set_listening(Session *s, Str channel, bool listens);
/* command.c: runs `run` in the frame of a definition, and has the session forget what it knew of names. */
STATUS command_define_with(Session *s, Status (*run)(Session *s, void *arg), void *arg);
/* For a changed row in a copy of a reference table: the checks and actions of the distributed tables that reference it. */
Status references_copy_changed(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row);
/*
 * deferred_put_modes appends the modes that SET CONSTRAINTS has set in this transaction. deferred_take_modes applies
 * them in a participant, and fails with 08P01 if they are malformed.
 */
void deferred_put_modes(const Session *s, StrBuf *out);
STATUS deferred_take_modes(Session *s, Str modes);

#endif
