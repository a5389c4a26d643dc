/*
 * distributed/call/choose.c: which calls are shipped, and where.
 *
 * Key idea: the session observes a few calls of a routine. An argument that hashes to the shard of most of their
 * statements is its key. A wrong choice costs only time, and is given up.
 *
 * Any DDL or ANALYZE empties the cache of routines, with their profiles. So the coordinator remembers the keys.
 */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/minmax.h"
#include "catalog/upgrade/features.h"
#include "distributed/call/call_int.h"
#include "distributed/link/participant_int.h"
#include "plan/shard/split.h"

enum {
    KEY_ARGS_MAX = 16,
    OBSERVED_CALLS = 4,
    CLEAR_LEAD = 16,    /* an argument that has placed so many statements more than any other ends the observation */
    PAUSED_CALLS = 256, /* after which a routine without a key is observed again */
    MISS_COST = 4,      /* in calls that have paid */
    DEBT_MAX = 3 * MISS_COST,
};

typedef struct CallProfile {
    uint32_t n_paused, n_observed;
    uint64_t n_statements;
    struct Candidate {
        const ValueType *type;
        Oid table;
        uint64_t n_statements;
    } args[KEY_ARGS_MAX];
    const struct Candidate *key; /* NULL = none so far */
    uint32_t debt;
} CallProfile;

typedef struct ObservedCall {
    CallProfile *profile;
    const ExprParam *args;
} ObservedCall;

/* ---- finding the key ---- */

/* False: the value is no key of the table. */
static bool find_shard(const CatRelation *rel, const ValueType *type, const ExprParam *arg, uint32_t *out_shard)
{
    if (!cat_is_distributed(rel) || arg->is_null ||
        !shard_types_agree(type->oid, rel->placement->colocation.key_type)) {
        return false;
    }
    *out_shard = shard_of_key(type, &arg->value, rel->placement->colocation.n_shards);
    return true;
}

static void observe_statement(const ObservedCall *call, const CatRelation *rel, const ShardUse *shards)
{
    struct Candidate *args = call->profile->args;
    call->profile->n_statements++;
    for (uint32_t i = 0, shard = 0; shards->is_keyed && shards->n == 1 && i < KEY_ARGS_MAX && args[i].type != NULL;
         i++) {
        if (find_shard(rel, args[i].type, &call->args[i], &shard) &&
            shards->numbers[0] == rel->placement->colocation.first_shard + shard) {
            args[i].table = rel->oid;
            args[i].n_statements++;
        }
    }
}

/* NULL: any group can run the statement. */
static const CatRelation *placing_table(const LogicalStatement *l)
{
    for (uint32_t i = 0; i < l->n_relations; i++) {
        if (cat_is_distributed(l->relations[i]) || cat_is_home_table(l->relations[i])) {
            return l->relations[i];
        }
    }
    return NULL;
}

Status call_note_statement(Session *s, const Plan *p, const RemoteReach *reach)
{
    const SplitStatement *split = p->physical->statement->split;
    const ObservedCall *observed = s->own->cluster.coordinator != NULL ? s->own->cluster.coordinator->observed : NULL;
    ShippedCall *shipped = s->own->cluster.participant != NULL ? s->own->cluster.participant->calling.shipped : NULL;
    if (split == NULL || (observed == NULL && shipped == NULL)) {
        return ST_OK;
    }
    const CatRelation *rel = placing_table(p->logical);
    if (shipped != NULL) {
        shipped->n_statements += rel != NULL;
        return split->needs_client ? call_need_client(s) : ST_OK;
    }
    if (rel != NULL) {
        observe_statement(observed, rel, &reach->shards);
    }
    return ST_OK;
}

static void start_over(const Routine *r, uint32_t n_paused, CallProfile *profile)
{
    *profile = (CallProfile){.n_paused = n_paused};
    for (uint32_t i = 0, n = 0; i < r->n_params && n < KEY_ARGS_MAX; i++) {
        if (routine_mode_is_input(r->params[i].mode)) {
            profile->args[n++].type = &r->params[i].type;
        }
    }
}

/* In Coordinator.call_keys, whose values are a table and the place of an argument. */
static uint64_t name_of(const Routine *r)
{
    return XXH3_64bits(r->source.p, r->source.len) << 32 | r->oid;
}

static void recall_key(const Coordinator *co, const Routine *r, CallProfile *profile)
{
    uint64_t known = 0;
    if (co != NULL && u64map_get(&co->call_keys, name_of(r), &known) && known % KEY_ARGS_MAX < r->n_inputs) {
        profile->args[known % KEY_ARGS_MAX].table = (Oid)(known / KEY_ARGS_MAX);
        profile->key = &profile->args[known % KEY_ARGS_MAX];
    }
}

static void forget_key(Session *s, CachedRoutine *r, uint32_t n_paused)
{
    (void)u64map_remove(&s->own->cluster.coordinator->call_keys, name_of(&r->routine), NULL);
    start_over(&r->routine, n_paused, r->profile);
}

static void choose_key(Coordinator *co, const Routine *r, CallProfile *profile)
{
    uint32_t best = 0;
    uint64_t runner_up = 0;
    for (uint32_t i = 1; i < KEY_ARGS_MAX; i++) {
        const uint32_t lesser = profile->args[i].n_statements > profile->args[best].n_statements ? best : i;
        runner_up = MAX(profile->args[lesser].n_statements, runner_up);
        best = lesser == i ? best : i;
    }
    const struct Candidate *key = &profile->args[best];
    const bool is_last = ++profile->n_observed == OBSERVED_CALLS;
    if (2 * key->n_statements > profile->n_statements && (is_last || key->n_statements >= runner_up + CLEAR_LEAD)) {
        profile->key = key;
        /* Without memory the key is found again. */
        (void)!u64map_put(&co->call_keys, name_of(r), (uint64_t)key->table * KEY_ARGS_MAX + best);
    } else if (is_last) {
        start_over(r, PAUSED_CALLS, profile);
    }
}

static Status observe(Session *s, const Invocation *call)
{
    const ObservedCall observed = {call->routine->profile, call->args};
    Coordinator *co = NULL;
    TRY(coordinator_get(s, &co));
    co->observed = &observed;
    const Status st = GUARDED(&s->cx, routine_invoke_here(s, call));
    co->observed = NULL;
    choose_key(co, &call->routine->routine, observed.profile);
    return st;
}

/* ---- using it ---- */

/* The call waits here for a move of the shard, because a participant passes no barrier. */
static Status lock_owner_of(Session *s, CatRelation *rel, const Invocation *call, GroupId *io_group)
{
    const CallProfile *profile = call->routine->profile;
    uint32_t shard = 0;
    if (!find_shard(rel, profile->key->type, &call->args[profile->key - profile->args], &shard)) {
        return ST_OK;
    }
    const CatColocation *c = &rel->placement->colocation;
    *io_group = c->owners[shard];
    return *io_group != session_group(s) ? shards_lock_one(s, c, c->first_shard + shard) : ST_OK;
}

/* *out_link stays NULL if the call is to run here. */
static Status find_link(Session *s, const Invocation *call, Link **out_link)
{
    GroupId group = session_group(s);
    CatRelation *rel = NULL;
    Link *link = NULL;
    Status st = catalog_relation(&s->cx, &s->view, call->routine->profile->key->table, &rel);
    st = st == ST_OK ? lock_owner_of(s, rel, call, &group) : st;
    if (st == ST_UNDEFINED_TABLE || (st == ST_OK && !cat_is_distributed(rel))) {
        forget_key(s, call->routine, 0);
    }
    catalog_release(rel);
    TRY(st == ST_UNDEFINED_TABLE ? ST_OK : st); /* no error is recorded */
    TRY(group != session_group(s) ? link_get(s, group, &link) : ST_OK);
    if (link != NULL && (txn_isolation(s->txn) == TXN_READ_COMMITTED || link->snapshot != SNAPSHOT_NONE)) {
        *out_link = link;
    }
    return ST_OK;
}

static Status ship(Session *s, const Invocation *call)
{
    CallProfile *profile = call->routine->profile;
    Shipping shipping = SHIPPING_PAID;
    Link *link = NULL;
    TRY(find_link(s, call, &link));
    if (link == NULL) {
        return routine_invoke_here(s, call);
    }
    TRY(call_ship(link, call, &shipping));
    profile->debt = shipping != SHIPPING_PAID ? profile->debt + MISS_COST : profile->debt - (profile->debt > 0);
    if (profile->debt >= DEBT_MAX) {
        forget_key(s, call->routine, PAUSED_CALLS);
    }
    return shipping == SHIPPING_GIVEN_BACK ? routine_invoke_here(s, call) : ST_OK;
}

/* ---- which calls ---- */

/* The participant knows the routine by its OID alone. */
static bool is_shippable(const Routine *r)
{
    bool is = r->oid >= OID_FIRST_NORMAL && r->volatility == 'v' && r->n_inputs > 0 && !r->is_polymorphic &&
              (r->collation == 0 || r->collation == COLLATION_DEFAULT) &&
              (r->result.oid != OID_RECORD || r->n_outputs > 0 || type_is_composite(&r->result));
    for (uint32_t i = 0; is && i < r->n_params; i++) {
        is = r->params[i].type.oid != OID_RECORD || type_is_composite(&r->params[i].type);
    }
    return is;
}

/* Is somebody to learn of each statement of the routine, in this group? */
static bool is_watched(Session *s)
{
    return (engine_audit_classes(s->engine) & (AUDIT_BIT(AUDIT_WRITE) | AUDIT_BIT(AUDIT_READ))) != 0 ||
           setting_i64(s->settings, SETTING_statement_firewall) != 0 || s->own->stats.track == TRACK_ALL ||
           s->own->log.explains;
}

static bool may_ship(Session *s)
{
    const SessionPrivate *own = s->own;
    const Portal *portal = own->portals.running;
    return portal != NULL && portal->plan != NULL && portal->plan->logical->n_relations == 0 &&
           setting_on(s->settings, SETTING_cluster_ship_calls) && !own->options.internal && !own->temp.used &&
           !own->block.defined && !own->as_of.is_set && !s->sys.random.has_given_seed && !is_watched(s) &&
           !engine_follows(s->engine) && feature_is_active(s->engine->catalog, FEATURE_SHIPPED_CALLS);
}

Status call_invoke(Session *s, const Invocation *call)
{
    CachedRoutine *r = call->routine;
    if (!may_ship(s) || (r->profile == NULL && !is_shippable(&r->routine))) {
        return routine_invoke_here(s, call);
    }
    if (r->profile == NULL) {
        r->profile = ARENA_NEW(&r->arena, CallProfile);
        if (r->profile == NULL) {
            return ctx_nomem(&s->cx, sizeof *r->profile);
        }
        start_over(&r->routine, 0, r->profile);
        recall_key(s->own->cluster.coordinator, &r->routine, r->profile);
    }
    if (r->profile->n_paused > 0) {
        r->profile->n_paused--;
        return routine_invoke_here(s, call);
    }
    return r->profile->key != NULL ? ship(s, call) : observe(s, call);
}
