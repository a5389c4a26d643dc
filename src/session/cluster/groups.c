/*
 * session/cluster/groups.c: which group a session runs in, and what is refused there.
 */
#include "catalog/shard/database_owner.h"
#include "exec/shard/remote.h"
#include "plan/shard/session_functions.h"
#include "session/cluster/distribution.h"
#include "session/cluster/group_ops.h"
#include "session/replica/engine_cluster.h"

const ExecRemote REMOTE_UNNEEDED = {0};

GroupId session_group(const Session *s)
{
    return s->engine->links != NULL ? s->engine->links->here : GROUP_HOME;
}

bool session_owns_database(const Session *s)
{
    return catalog_view_is_owner(&s->view);
}

bool session_is_participant(const Session *s)
{
    return s->own->cluster.participant != NULL;
}

Status participant_refuse(Session *s, const char *action)
{
    if (LIKELY(s->own->cluster.participant == NULL)) {
        return ST_OK;
    }
    const Status st =
        err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "cannot %s in a trigger or function that runs in a shard", action);
    err_hint(&s->error, "Do it in a statement of its own, or in a statement-level trigger.");
    return st;
}

bool participant_checks_expr(Session *s, const Expr *e)
{
    return session_is_participant(s) && expr_needs_client(&s->engine->registry, e);
}

Status cluster_require_home(Ctx *cx, const Engine *e, const char *feature)
{
    if (e->cluster == NULL || e->cluster->further_group == 0) {
        return ST_OK;
    }
    const Status st = err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "%s is not supported outside the home group", feature);
    err_hint(cx->err, "Connect with cluster_route = leader, or local.");
    return st;
}

Status session_plan_begins(Session *s, const Plan *p, ExecEnv *env)
{
    return remote_plan_begins(s, p, frames_portal(s), TXN_NEWER_HIDDEN, env);
}
