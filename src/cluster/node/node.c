/*
 * cluster/node/node.c: starting and stopping a node, and what its thread does between the steps of its loops.
 */
#include <limits.h>
#include <stdlib.h>

#include "auth/password.h"
#include "base/minmax.h"
#include "base/try.h"
#include "catalog/upgrade/upgrade.h"
#include "cluster/node/node_int.h"

enum { RESTING_REPORT_EVERY_US = 500 * 1000 };

/* ---- the thread ---- */

void node_context(ClusterNode *node, Error *err, Ctx *out_cx)
{
    ctx_init(out_cx, err, &node->budget, NULL);
    out_cx->intr = &node->intr;
}

void node_wake(ClusterNode *node)
{
    atomic_fetch_add(&node->events, 1);
    os_unpark(&node->events, UINT_MAX);
}

static void interrupt(ClusterNode *node)
{
    atomic_store(&node->intr, INTR_TERMINATE);
    node_wake(node);
}

void node_note_removal(ClusterNode *node)
{
    atomic_store(&node->is_removed, true);
    interrupt(node);
}

void node_set_phase(ClusterNode *node, NodePhase phase)
{
    if (cluster_node_phase(node) == phase) {
        return;
    }
    mutex_lock(&node->mutex);
    atomic_store(&node->phase, phase);
    mutex_unlock(&node->mutex);
    if (node->group != NULL) {
        node_report(node);
    } else {
        node_tell_entry(node, NULL);
    }
}

int64_t node_setting(ClusterNode *node, SettingId id)
{
    return setting_scaled(id, server_setting(node->settings, id).i);
}

NodeStep node_fail(ClusterNode *node, const Error *err)
{
    if (atomic_load(&node->intr) == 0) {
        err_copy(&node->failure, err);
    }
    return STEP_END;
}

int64_t node_next_pause_us(ClusterNode *node)
{
    const int64_t doubled_us = node->retry_us > 0 ? 2 * node->retry_us : NODE_RETRY_US;
    node->retry_us = MIN(doubled_us, NODE_RETRY_US_MAX);
    atomic_store(&node->keeps_failing, node->retry_us > NODE_RETRY_US);
    return node->retry_us;
}

static void reload(ClusterNode *node)
{
    const NodeHooks *hooks = &node->options.hooks;
    Error err;
    err_clear(&err);
    if (node_reload_settings(node, &err) != ST_OK && node->engine == NULL) { /* An engine logs the same error. */
        log_error(node->log, LOG_ERROR, &err, "reading rustdb.conf again; nothing was changed");
    }
    if (node->group != NULL) {
        raft_configure(node->group, node_setting(node, SETTING_cluster_election_timeout),
                       (uint64_t)node_setting(node, SETTING_cluster_log_retention));
    }
    if (node->engine != NULL) {
        engine_reload(node->engine);
        node_tend_seal(node);
    }
    if (hooks->reloaded != NULL) {
        hooks->reloaded(hooks->arg, node->engine);
    }
    groups_reload(node->groups);
}

void node_attend(ClusterNode *node, uint32_t seen)
{
    int64_t wait_us = NODE_REPORT_EVERY_US;
    const bool reloads = atomic_exchange(&node->wants_reload, false);
    if (reloads) {
        reload(node);
    }
    if (node->group != NULL) {
        node_remember_members(node);
        if (os_monotonic_us() - node->watch.published_us >= NODE_REPORT_EVERY_US) {
            node_report(node);
        }
        const int64_t every_us =
            raft_is_resting(node->group) && !reloads ? RESTING_REPORT_EVERY_US : NODE_REPORT_EVERY_US;
        wait_us = node->watch.published_us + every_us - os_monotonic_us();
    }
    os_park(&node->events, seen, wait_us > 0 ? wait_us : 1);
}

static void node_main(void *arg)
{
    ClusterNode *node = arg;
    const NodeHooks *hooks = &node->options.hooks;
    node_run(node);
    node_set_phase(node, NODE_ENDED);
    if (atomic_load(&node->stop) == STOP_NOT_ASKED && hooks->ended != NULL) {
        hooks->ended(hooks->arg);
    }
    if (hooks->releasing != NULL) {
        hooks->releasing(hooks->arg);
    }
}

/* ---- start and stop ---- */

static void node_free(ClusterNode *node)
{
    ASSERT(node->engine == NULL && node->group == NULL && node->entry_log == NULL && node->peers == NULL);
    groups_free(node->groups);
    if (node->lock != NULL) {
        vfs_unlock(node->lock);
    }
    server_settings_free(node->settings);
    if (node->vfs != NULL && node->options.engine.vfs == NULL) {
        vfs_free(node->vfs);
    } else if (node->vfs != NULL) {
        vfs_set_meter(node->vfs, NULL);
    }
    mutex_done(&node->monitor.mutex);
    mutex_done(&node->monitor.basis_mutex);
    cond_done(&node->switched);
    mutex_done(&node->mutex);
    budget_done(&node->budget);
    auth_wipe(&node->identity, sizeof node->identity);
    auth_wipe(&node->identity_file, sizeof node->identity_file);
    free(node);
}

static Status open_directory(ClusterNode *node, Error *err)
{
    const EngineOptions *o = &node->options.engine;
    EngineBasics basics = {0};
    node->vfs = o->vfs;
    TRY(node_is_further(node) ? replica_entry_open_directory(node->entry, &node->budget, err, &node->vfs) : ST_OK);
    TRY(node->vfs != NULL ? ST_OK : vfs_open_data_dir(&node->budget, o->dir, !o->must_exist, err, &node->vfs));
    node->identity_file = (IdentityFile){.vfs = node->vfs, .budget = &node->budget};
    TRY(engine_basics_read(node_settings_vfs(node), o, &node->budget, err, &basics));
    node->settings = basics.settings;
    basics.settings = NULL;
    engine_basics_done(&basics);
    return server_setting_set(node->settings, STR_LIT("data_directory"), str_from(vfs_root(node->vfs)),
                              SETTING_FROM_COMMAND_LINE, err);
}

/* NULL: no memory. */
static ClusterNode *node_new(const NodeOptions *options)
{
    ClusterNode *node = calloc(1, sizeof *node); /* It holds the budget itself. */
    if (node != NULL) {
        node->options = *options;
        node->log = options->engine.log;
        budget_init(&node->budget, "node", options->engine.budget, 0, 0);
        mutex_init(&node->mutex, RANK_LEAF);
        mutex_init(&node->monitor.mutex, RANK_NONE);
        mutex_init(&node->monitor.basis_mutex, RANK_LEAF);
        cond_init(&node->switched);
        err_clear(&node->failure);
        node->entry = options->entry;
        node->format.stored = CATALOG_FORMAT_OLDEST_ACTIVE;
        node_fill_table(node);
        if (node_is_further(node)) {
            node->options.engine.cluster = &node->table;
        }
    }
    return node;
}

static Status check_address(const char *address, Error *err)
{
    if (strlen(address) >= RAFT_ADDRESS_BYTES) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "the address of a node may have at most %d bytes",
                       RAFT_ADDRESS_BYTES - 1);
    }
    return peer_address_check(address, err);
}

static Status make_groups(ClusterNode *node, Error *err)
{
    return node_is_further(node) ? ST_OK : groups_new(node, &node->options, node->vfs, err, &node->groups);
}

static Status prepare(ClusterNode *node, Error *err)
{
    Ctx cx;
    node_context(node, err, &cx);
    TRY(open_directory(node, err));
    vfs_set_meter(node->vfs, monitor_meter(node));
    TRY(node_await_own_name(node, err));
    TRY(make_groups(node, err));
    node->entry = node->groups != NULL ? groups_home_entry(node->groups) : node->entry;
    TRY(node_prepare_directory(&cx, node));
    TRY(node_read_format(node, err));
    TRY(founder_resume(node, err));
    atomic_store(&node->id, node->identity.node);
    atomic_store(&node->phase, node->identity.node != 0 ? NODE_WAITING : NODE_JOINING);
    if (node->groups == NULL) {
        return ST_OK;
    }
    groups_know_nodes(node->groups, &node->identity);
    return groups_start(node->groups, err);
}

Status cluster_node_start(const NodeOptions *options, Error *err, ClusterNode **out_node)
{
    TRY(check_address(options->address, err));
    TRY(raft_plugin_load(err));
    ClusterNode *node = node_new(options);
    if (node == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    Status st = prepare(node, err);
    if (st != ST_OK) {
        node_free(node);
        return st;
    }
    *out_node = node; /* before the first hook */
    st = os_thread_start("node", node_main, node, err, &node->thread);
    if (st != ST_OK) {
        *out_node = NULL;
        node_free(node);
    }
    return st;
}

void cluster_node_begin_stop(ClusterNode *node, bool orderly)
{
    groups_begin_stop(node->groups, orderly);
    atomic_store(&node->stop, orderly ? STOP_ORDERLY : STOP_AT_ONCE);
    interrupt(node);
}

Status cluster_node_stop(ClusterNode *node, bool orderly, Error *err)
{
    cluster_node_begin_stop(node, orderly);
    os_thread_join(node->thread);
    const Status st = node->failure.status;
    if (st != ST_OK && err != NULL) {
        err_copy(err, &node->failure);
    }
    node_free(node);
    return st;
}

Status node_run_tool(const NodeOptions *options, NodeTool *tool, void *arg, Error *err)
{
    NodeOptions own = *options;
    own.engine.must_exist = true;
    ClusterNode *node = node_new(&own);
    if (node == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    Ctx cx;
    node_context(node, err, &cx);
    Status st = open_directory(node, err);
    st = st == ST_OK ? make_groups(node, err) : st;
    st = st == ST_OK ? tool(&cx, node, arg) : st;
    node_free(node);
    return st;
}

void cluster_node_reload(ClusterNode *node)
{
    atomic_store(&node->wants_reload, true);
    node_wake(node);
}

void cluster_node_engine_failed(ClusterNode *node)
{
    node_wake(node);
}

/* ---- parts ---- */

NodePhase cluster_node_phase(ClusterNode *node)
{
    return atomic_load(&node->phase);
}

uint64_t cluster_node_id(ClusterNode *node)
{
    return atomic_load(&node->id);
}

bool cluster_node_is_removed(ClusterNode *node)
{
    return atomic_load(&node->is_removed);
}

Groups *cluster_node_groups(ClusterNode *node)
{
    return node->groups;
}

Log *cluster_node_log(const ClusterNode *node)
{
    return node->log;
}

Budget *cluster_node_budget(ClusterNode *node)
{
    return &node->budget;
}

ServerSettings *cluster_node_settings(ClusterNode *node)
{
    return node->settings;
}

RaftGroup *cluster_node_group(ClusterNode *node)
{
    return node->group;
}

Peers *cluster_node_peers(ClusterNode *node)
{
    return node->peers;
}

EntryLog *cluster_node_entry_log(ClusterNode *node)
{
    return node->entry_log;
}

Router *cluster_node_router(ClusterNode *node)
{
    return node->router;
}
