/*
 * session/shard/link/hooks.h: where engines, transactions and statements meet their remote sessions. Private to session.
 *
 * The callers test what the comments name, so that a session which uses no other group pays a comparison.
 */
#ifndef RDB_SESSION_SHARD_LINK_HOOKS_H
#define RDB_SESSION_SHARD_LINK_HOOKS_H

#include "session/core.h"
#include "session/shard/remote.h"

/* ---- engines ---- */

/* Once the settings are read: sets e->links, and makes e->participants if there are any links. */
STATUS links_prepare(Engine *e, const EngineOptions *o, const SessionModules *modules, Error *err);
/* For debug_groups. The first is a step of initialising a directory; the second opens the other engines once this one can serve. */
STATUS local_groups_found(Ctx *cx, Engine *e);
STATUS local_groups_open(Ctx *cx, Engine *e);
void local_groups_close(Engine *e, bool checkpoint); /* before the engine stops serving */
uint64_t local_groups_log_bytes(Engine *e);          /* the sum of the ends of the logs of those that run */
void links_done(Engine *e);                          /* when none of its threads can use a conduit any more */

/* ---- transactions; for sessions with own->coordinator ---- */

/* Before a statement takes its command number. */
void remote_before_statement(Session *s);
/* Has the transaction written in another group? Any session may ask. */
bool remote_has_written(const Session *s);
/* Before ON COMMIT drops tables, which the participants' deferred triggers must still know of. */
STATUS remote_note_temporaries(Session *s);
/* No statement may run afterwards. *out_is_shared: shard_commit is to commit the transaction. */
STATUS remote_before_commit(Session *s, bool *out_is_shared);
/* 0A000 if the transaction has used other groups. */
STATUS remote_refuse_prepare(Session *s);
/* These two keep the session's error, and cannot be interrupted. */
void remote_roll_back_to(Session *s, uint32_t savepoint);
void remote_transaction_ended(Session *s, bool committed);
void remote_rest(Session *s); /* session_rest */
void remote_done(Session *s); /* with the session */

/* For sessions with own->participant, before their transaction ends. */
void participant_close_runs(Session *s);
/* For those too, whenever their search path is made: so many of its schemas come before the temporary one. */
void participant_place_temporaries(Session *s, uint32_t place);
/* 0A000 in a participant: "cannot <action> ...". */
STATUS participant_refuse(Session *s, const char *action);

/* notice.c: queues a notice that a participant has sent. `severity` is static. */
void notice_pass_on(Session *s, const char *severity, const Error *notice);
/* notify.c: gives the notifications of the transaction to `fn`, and forgets them. */
STATUS notify_hand_over(Session *s, Status (*fn)(void *arg, Str channel, Str payload), void *arg);

/* ---- snapshots; for engines with links ---- */

/* A transaction above READ COMMITTED has taken its snapshot, or has imported it. */
STATUS remote_first_snapshot(Session *s);
STATUS remote_import_snapshot(Session *s);
/* For sessions with own->coordinator, at the end of a statement, which may have exported the snapshot. */
STATUS remote_export_snapshot(Session *s);

/* ---- executions ---- */

STATUS remote_view_begin(Session *s, const Plan *p, const void *owner, TxnNewerRows newer, ExecEnv *env);
void remote_view_end(Session *s, const void *owner);

/*
 * The statement has taken its snapshot and is about to start its plan with `env`, whose parameters are set. Agrees on the snapshot
 * with the groups that it reads, and sets env->remote. That lasts until remote_plan_ends for the same owner, a portal or a frame.
 */
static inline Status remote_plan_begins(Session *s, const Plan *p, const void *owner, TxnNewerRows newer, ExecEnv *env)
{
    const bool is_alone = s->engine->links == NULL && p->physical->statement->split == NULL;
    return LIKELY(is_alone) ? ST_OK : remote_view_begin(s, p, owner, newer, env);
}

static inline void remote_plan_ends(Session *s, const void *owner)
{
    if (UNLIKELY(s->own->coordinator != NULL)) {
        remote_view_end(s, owner);
    }
}

#endif
