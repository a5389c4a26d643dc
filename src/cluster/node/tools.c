/*
 * cluster/node/tools.c: `rustdb check` and `rustdb cluster force` on a stopped node: first home, then each further group.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/try.h"
#include "boot/boot.h"
#include "cluster/node/node_int.h"
#include "session/cluster/group_ops.h"

typedef Status EngineTool(Ctx *cx, Engine *engine, void *arg);

/* Opening the log may have sealed the keyring with a new master key. A damaged identity is no concern of a tool. */
static void follow_keyring(ClusterNode *node)
{
    Error ignored;
    err_clear(&ignored);
    if (node_read_format(node, &ignored) == ST_OK && node_load_identity(node, &ignored) == ST_OK) {
        node_tend_seal(node);
    }
}

static EngineOptions options_for_tool(const ClusterNode *node)
{
    EngineOptions options = node->options.engine;
    options.vfs = node->vfs;
    options.group = node->entry != NULL ? replica_entry_group(node->entry) : 0;
    return options;
}

/* Opens the engine as a follower, which writes no log. */
static Status with_engine(Ctx *cx, ClusterNode *node, EngineTool *tool, void *arg)
{
    EngineOptions options = options_for_tool(node);
    Engine *engine = NULL;
    TRY(node_open_log(cx, node));
    follow_keyring(node);
    options.entry_log = node->entry_log;
    Status st = engine_open(&options, cx->err, &engine);
    st = st == ST_OK ? tool(cx, engine, arg) : st;
    engine_close(engine, false);
    entry_log_close(node->entry_log);
    node->entry_log = NULL;
    return st;
}

static Status name_group(Status st, const NodeOptions *options, Error *err)
{
    if (st != ST_OK) {
        Error cause;
        err_copy(&cause, err);
        err_clear(err);
        st = err_set(err, st, "group %" PRIu32 ": %s", replica_entry_group(options->entry),
                     cause.message != NULL ? cause.message : status_text(st));
        if (cause.hint != NULL) {
            err_hint(err, "%s", cause.hint);
        }
    }
    return st;
}

/* ---- check ---- */

static Status check_engine(Ctx *cx, Engine *engine, void *check)
{
    return store_check(cx, engine_store(engine), check);
}

typedef struct GroupCheck {
    const StoreCheck *all;
    GroupId group;
} GroupCheck;

static void report_of_group(void *arg, const char *text)
{
    const GroupCheck *c = arg;
    char line[1024];
    (void)snprintf(line, sizeof line, "group %" PRIu32 ": %s", c->group, text);
    if (c->all->report != NULL) {
        c->all->report(c->all->arg, line);
    }
}

/* A replica that has yet to get its data has nothing to check. One that has yet to found its group has a single server's files. */
static Status check_further(Ctx *cx, ClusterNode *node, void *check)
{
    const EngineOptions options = options_for_tool(node);
    Engine *engine = NULL;
    bool has_log = false, has_data = false;
    TRY(entry_log_exists(node->vfs, cx->err, &has_log));
    if (has_log) {
        return with_engine(cx, node, check_engine, check);
    }
    TRY(vfs_exists(node->vfs, "data", cx->err, &has_data));
    TRY(has_data ? engine_open(&options, cx->err, &engine) : ST_OK);
    const Status st = has_data ? check_engine(cx, engine, check) : ST_OK;
    engine_close(engine, true);
    return st;
}

static Status check_replica(void *arg, const NodeOptions *options, Error *err)
{
    StoreCheck *all = arg;
    GroupCheck named = {all, replica_entry_group(options->entry)};
    StoreCheck own = {.report = report_of_group, .arg = &named};
    const Status st = node_run_tool(options, check_further, &own, err);
    all->pages += own.pages;
    all->problems += own.problems;
    return name_group(st, options, err);
}

static Status check_node(Ctx *cx, ClusterNode *node, void *check)
{
    TRY(with_engine(cx, node, check_engine, check));
    return node->groups != NULL ? groups_each_replica(node->groups, check_replica, check, cx->err) : ST_OK;
}

Status cluster_check(const EngineOptions *options, StoreCheck *check, Error *err)
{
    return node_run_tool(&(NodeOptions){.engine = *options}, check_node, check, err);
}

/* ---- force ---- */

static Status force_further(Ctx *cx, ClusterNode *node, void *forced)
{
    bool has_data = false, has_copy = false;
    TRY(vfs_exists(node->vfs, "data", cx->err, &has_data));
    TRY(vfs_exists(node->vfs, "rustdb.copy", cx->err, &has_copy));
    if (has_data || has_copy) {
        TRY(node_force(cx, node));
        group_list_add(forced, replica_entry_group(node->entry));
    }
    return ST_OK;
}

static Status force_replica(void *forced, const NodeOptions *options, Error *err)
{
    return name_group(node_run_tool(options, force_further, forced, err), options, err);
}

static Status refuse_missing(void *forced, Ctx *cx, const CatGroup *rows, uint32_t count)
{
    for (const CatGroup *g = rows; g < rows + count; g++) {
        if ((g->state == GROUP_ACTIVE || g->state == GROUP_DRAINING) && !group_list_has(forced, g->id)) {
            const Status st = err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                      "the node is a new cluster now, but it has no replica of group %" PRIu32, g->id);
            err_hint(cx->err,
                     "Copy the directory groups/%" PRIu32
                     " from a stopped node that has it, and run this command again. "
                     "Until then the shards of that group cannot be used.",
                     g->id);
            return st;
        }
    }
    return ST_OK;
}

static Status find_missing(Ctx *cx, Engine *engine, void *forced)
{
    Lsn gate;
    return cluster_read_groups(cx, engine, refuse_missing, forced, &gate);
}

/* Home goes first: within the old cluster, a forced replica would be a second group under the same number. */
static Status force_node(Ctx *cx, ClusterNode *node, void *arg)
{
    GroupList forced = {0};
    bool has_log = false;
    (void)arg;
    TRY(node_force(cx, node));
    if (node->groups == NULL) {
        return ST_OK;
    }
    TRY(groups_each_replica(node->groups, force_replica, &forced, cx->err));
    TRY(entry_log_exists(node->vfs, cx->err, &has_log));
    return has_log ? with_engine(cx, node, find_missing, &forced) : ST_OK;
}

Status cluster_force(const EngineOptions *options, Error *err)
{
    return node_run_tool(&(NodeOptions){.engine = *options}, force_node, NULL, err);
}
