/*
 * distributed/link/snapshot_scope.c: see snapshot_scope.h.
 */
#include "distributed/link/snapshot_scope.h"

#include "catalog/shard/placement.h"
#include "distributed/batch.h"
#include "distributed/link/link_int.h"
#include "plan/shard/split.h"

/* The values of the setting cluster_snapshot_groups. */
typedef enum ScopeMode { MODE_ALL, MODE_AUTO, MODE_FIRST } ScopeMode;

void session_foresee_bind(Session *s, bool ends_batch)
{
    if (UNLIKELY(s->own->cluster.coordinator != NULL)) {
        s->own->cluster.coordinator->scope.bind_ends_batch = ends_batch;
    }
}

/* False: it is not known. An error in a key is left for the execution to report. */
static bool find_reach(Session *s, const Portal *portal, RemoteReach *out_reach)
{
    const Plan *p = portal->plan;
    if (portal->kind != PORTAL_PLANNED || p->is_rewritten) {
        return false;
    }
    const SplitStatement *split = p->physical->statement->split;
    if (split == NULL || split->is_open || split->calls_routines) {
        return false;
    }
    ExecEnv env = session_exec_env(s);
    env.params = portal->params;
    env.n_params = portal->n_params;
    env.remote = &(ExecRemote){.here = session_group(s)};
    Quiet quiet;
    quiet_begin(s, &quiet);
    const Status st = exec_remote_reach(&env, p->physical, out_reach);
    quiet_end(s, &quiet);
    return st == ST_OK;
}

/* A change may reach further groups through its triggers and foreign keys, and a user's code may read any table. */
static bool is_lone_query(const Session *s, const SnapshotScope *scope, const Portal *portal)
{
    const SplitStatement *split = portal->plan->physical->statement->split;
    return s->own->block.state == BLOCK_NONE && (portal->ends_text || scope->bind_ends_batch) &&
           portal->plan->logical->read_only && !split->needs_client && !split->may_run_user_code;
}

/* Otherwise a move could make the statement plan again, for a group that was not asked. No lock stops a move on a follower. */
static Status keep_shards(Session *s, const LogicalStatement *l, const ShardUse *shards, bool *out_will_stay)
{
    if (!engine_follows(s->engine)) {
        return shards_lock(s, l, shards, out_will_stay);
    }
    *out_will_stay = true;
    for (uint32_t i = 0; i < l->n_relations; i++) {
        *out_will_stay &= !cat_is_distributed(l->relations[i]);
    }
    return ST_OK;
}

static GroupList other_groups(const Session *s, const RemoteReach *reach)
{
    GroupList groups = reach->reads;
    for (uint32_t i = 0; i < reach->writes.n; i++) {
        group_list_add(&groups, reach->writes.v[i]);
    }
    group_list_remove(&groups, session_group(s));
    return groups;
}

Status scope_choose(Session *s, SnapshotScope *scope, const Portal *portal, GroupList *out_first,
                    ScopeChoice *out_choice)
{
    const ScopeMode mode = (ScopeMode)setting_i64(s->settings, SETTING_cluster_snapshot_groups);
    RemoteReach reach = {0};
    const bool knows_reach =
        portal != NULL && s->own->frame->depth == 0 && !s->own->options.internal && find_reach(s, portal, &reach);
    ScopeChoice choice = SCOPE_ALL;
    if (knows_reach && mode != MODE_ALL && is_lone_query(s, scope, portal)) {
        bool will_stay = false;
        TRY(keep_shards(s, portal->plan->logical, &reach.shards, &will_stay));
        choice = will_stay ? SCOPE_CERTAIN : SCOPE_ALL;
    } else if (knows_reach && mode == MODE_FIRST && reach.shards.is_keyed && !engine_follows(s->engine)) {
        choice = scope->has_misguessed ? SCOPE_ALL : SCOPE_GUESSED;
        scope->has_misguessed = false;
    }
    *out_first = other_groups(s, &reach);
    *out_choice = choice;
    return ST_OK;
}
