/*
 * distributed/link/snapshot_scope.c: see snapshot_scope.h.
 */
#include "distributed/link/snapshot_scope.h"

#include "distributed/batch.h"
#include "distributed/link/link_int.h"
#include "plan/shard/split.h"

enum { OBSERVED_TRANSACTIONS = 32, HISTORY_MAX = 1024 };

/* In the history: a transaction has used a further group. It is final, so that a retry succeeds. */
#define HAS_SPREAD UINT64_MAX

/* The values of the setting cluster_snapshot_groups. */
typedef enum ScopeMode { MODE_ALL, MODE_AUTO, MODE_FIRST } ScopeMode;

static ScopeMode mode_of(const Session *s)
{
    return (ScopeMode)setting_i64(s->settings, SETTING_cluster_snapshot_groups);
}

void session_foresee_bind(Session *s, bool ends_batch)
{
    if (UNLIKELY(s->own->coordinator != NULL)) {
        s->own->coordinator->scope.bind_ends_batch = ends_batch;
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

/* A change may reach further groups through its triggers and foreign keys. */
static bool is_lone_query(const Session *s, const SnapshotScope *scope, const Portal *portal)
{
    return s->own->block.state == BLOCK_NONE && (portal->ends_text || scope->bind_ends_batch) &&
           portal->plan->logical->read_only && !portal->plan->physical->statement->split->needs_client;
}

static uint64_t enter_history(SnapshotScope *scope, Statement *statement)
{
    const uint64_t fingerprint = statement_fingerprint(statement) >> 1 | 1; /* neither 0 nor all ones */
    uint64_t n_kept = 0;
    if (!u64map_get(&scope->history, fingerprint, &n_kept) &&
        (scope->history.count >= HISTORY_MAX || !u64map_put(&scope->history, fingerprint, 0))) {
        return HAS_SPREAD;
    }
    scope->fingerprint = fingerprint;
    return n_kept;
}

static void add_groups(GroupList *to, const GroupList *groups)
{
    for (uint32_t i = 0; i < groups->n; i++) {
        group_list_add(to, groups->v[i]);
    }
}

ScopeChoice scope_choose(Session *s, SnapshotScope *scope, const Portal *portal)
{
    const ScopeMode mode = mode_of(s);
    RemoteReach reach = {0};
    ASSERT(scope->first.n == 0 && scope->fingerprint == 0);
    if (mode == MODE_ALL || portal == NULL || s->own->frame->depth > 0 || s->own->options.internal) {
        return SCOPE_ALL;
    }
    const bool knows_reach = find_reach(s, portal, &reach);
    add_groups(&scope->first, &reach.reads);
    add_groups(&scope->first, &reach.writes);
    group_list_remove(&scope->first, session_group(s));
    if (knows_reach && is_lone_query(s, scope, portal)) {
        return SCOPE_CERTAIN;
    }
    const uint64_t n_kept = enter_history(scope, portal->statement);
    if (n_kept == HAS_SPREAD || (mode == MODE_AUTO && block_is_read_only(s))) {
        return SCOPE_ALL;
    }
    return n_kept >= OBSERVED_TRANSACTIONS || (mode == MODE_FIRST && reach.shards.is_keyed) ? SCOPE_PREDICTED
                                                                                            : SCOPE_ALL;
}

/* The transaction changes its entry once. Without memory, the session forgets all that it has observed. */
static void record(SnapshotScope *scope, uint64_t n_kept)
{
    if (!u64map_put(&scope->history, scope->fingerprint, n_kept)) {
        u64map_clear(&scope->history);
    }
    scope->fingerprint = 0;
}

void scope_note_use(SnapshotScope *scope, GroupId group)
{
    if (scope->fingerprint != 0 && !group_list_has(&scope->first, group)) {
        record(scope, HAS_SPREAD);
    }
}

/* Programs are ready to repeat a transaction that writes, but may count on one that only reads never to fail. */
void scope_note_commit(const Session *s, SnapshotScope *scope)
{
    uint64_t n_kept = 0;
    if (scope->fingerprint != 0 && u64map_get(&scope->history, scope->fingerprint, &n_kept) &&
        n_kept < OBSERVED_TRANSACTIONS &&
        (mode_of(s) == MODE_FIRST || txn_id(s->txn).v != 0 || remote_has_written(s))) {
        record(scope, n_kept + 1);
    }
}

void scope_transaction_ended(SnapshotScope *scope)
{
    scope->first.n = 0;
    scope->fingerprint = 0;
    scope->bind_ends_batch = false;
}
