/*
 * exec/shard/reach.c: which groups the keys of a fragment name, and which an execution will use (see remote.h).
 */
#include "base/try.h"
#include "exec/shard/call.h"
#include "exec/shard/gather.h"
#include "exec/shard/route.h"
#include "types/array/array.h"

uint32_t remote_key_groups(const PhysicalRemote *remote, uint32_t number, const ExprParam *value, GroupList *io_groups)
{
    const RemoteKey *key = &remote->logical->keys[number];
    const CatColocation *colocation = &key->relation->placement->colocation;
    const ValueType *type = &remote->call.values.exprs[key->value]->type;
    if (remote->logical->groups == REMOTE_OF_KEYS) {
        const uint32_t shard = shard_of_key(type, value->is_null ? NULL : &value->value, colocation->n_shards);
        group_list_add(io_groups, colocation->owners[shard]);
        return shard;
    }
    const ValueType element_type = type_of_elements(type, type_element(type->oid));
    ArrayView array = {0};
    if (!value->is_null) {
        array_view(&value->value.str, &array);
    }
    for (uint32_t i = 0; i < array.n && io_groups->n < colocation->groups.n; i++) {
        ExprValue element;
        if (!array_is_null(&array, i)) {
            array_element(&array, i, &element);
            group_list_add(io_groups, colocation->owners[shard_of_key(&element_type, &element, colocation->n_shards)]);
        }
    }
    return UINT32_MAX;
}

static void add_all(GroupList *to, const GroupList *groups)
{
    for (uint32_t i = 0; i < groups->n; i++) {
        group_list_add(to, groups->v[i]);
    }
}

static void add_key(const PhysicalRemote *remote, uint32_t number, const ExprParam *value, GroupList *io_groups,
                    ShardUse *io_shards)
{
    const uint32_t shard = remote_key_groups(remote, number, value, io_groups);
    if (shard == UINT32_MAX) {
        io_shards->is_keyed = false;
    } else {
        shard_use_add(io_shards, remote->logical->keys[number].relation->placement->colocation.first_shard + shard);
    }
}

static Status computed_groups(const ExecEnv *env, const PhysicalRemote *remote, Arena *arena, GroupList *io_groups,
                              ShardUse *io_shards)
{
    const ExprEnv values = {.facts = env->facts, .params = env->params, .nparams = env->n_params};
    const Vector **keys = ARENA_ARRAY(arena, const Vector *, remote->early_keys.n);
    ExprState *state = NULL;
    TRY(keys != NULL ? expr_state_new(env->cx, remote->early_keys.program, &values, 1, arena, &state)
                     : ctx_nomem(env->cx, remote->early_keys.n * sizeof *keys));
    const Status st = expr_project(state, NULL, NULL, 1, keys);
    for (uint32_t i = 0; i < remote->early_keys.n && st == ST_OK; i++) {
        ExprParam value;
        param_of_vector(keys[i], &value);
        add_key(remote, i, &value, io_groups, io_shards);
    }
    expr_state_free(state);
    return st;
}

/*
 * Adds the groups in which `remote` may run to `io_groups`: those of its keys if they are known before the run, and
 * otherwise all.
 */
static Status groups_of(const ExecEnv *env, const PhysicalRemote *remote, GroupList *io_groups, ShardUse *io_shards)
{
    enum { ARENA_BYTES = 2048 };
    const LogicalRemote *l = remote->logical;
    const Expr *key = remote->early_keys.n == 1 ? remote->early_keys.exprs[0] : NULL;
    if (l->groups == REMOTE_FIXED) {
        group_list_add(io_groups, l->group);
        return ST_OK;
    }
    if (key != NULL && key->kind == EXPR_PARAM) {
        add_key(remote, 0, &env->params[key->u.number - 1], io_groups, io_shards);
        return ST_OK;
    }
    if (remote->early_keys.n > 0) {
        Arena arena;
        arena_init(&arena, env->cx->budget, ARENA_BYTES);
        const Status st = computed_groups(env, remote, &arena, io_groups, io_shards);
        arena_done(&arena);
        const char *class = st != ST_OK ? status_sqlstate(st) : "";
        if (strncmp(class, "22", 2) != 0 && strncmp(class, "42", 2) != 0) {
            return st;
        }
        err_clear(env->cx->err); /* it is the statement's error only if the plan comes to the key */
    }
    io_shards->is_keyed = false;
    add_all(io_groups, &l->relation->placement->colocation.groups);
    return ST_OK;
}

Status exec_remote_reach(const ExecEnv *env, const PhysicalPlan *plan, RemoteReach *out_reach)
{
    const SplitStatement uncut = {.reads_here = true, .writes_here = !plan->statement->read_only};
    const SplitStatement *split = plan->statement->split != NULL ? plan->statement->split : &uncut;
    RemoteReach reach = {.is_open = split->is_open, .valid_from = split->valid_from};
    reach.shards.is_keyed = split->is_cut && !split->rests_on_map && !split->is_open;
    if (split->reads_here) {
        group_list_add(&reach.reads, env->remote->here);
    }
    if (split->writes_here) {
        group_list_add(&reach.writes, env->remote->here);
    }
    for (uint32_t i = 0; i < split->n_remotes; i++) {
        const Physical *node = split->remotes[i];
        GroupList groups = {0};
        if (node->kind == PHYSICAL_ROUTE) {
            TRY(route_reach(env, node, &reach));
            continue;
        }
        TRY(groups_of(env, node->u.remote, &groups, &reach.shards));
        add_all(&reach.reads, &groups);
        if (!node->u.remote->call.fragment->statement->read_only) {
            add_all(&reach.writes, &groups);
        }
    }
    *out_reach = reach;
    return ST_OK;
}
