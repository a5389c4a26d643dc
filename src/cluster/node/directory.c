/*
 * cluster/node/directory.c: what kind of directory a node starts on; founding a cluster, and forcing one.
 *
 *   rustdb.member       "ID member ADDRESS" or "ID removed ADDRESS" (MemberMark)
 *   rustdb.member.lock  locked as long as the node runs, also while it has no log open
 *
 * Founding takes three steps, each atomic: a clean stop as a single server, the conversion of the log, the identity. So a
 * directory with a converted log, one member and no identity is a founder's that was cut off.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "backup/groups.h"
#include "base/text/text_file.h"
#include "base/try.h"
#include "boot/boot.h"
#include "catalog/upgrade/features.h"
#include "cluster/node/node_int.h"
#include "settings/conf_file.h"

#define MARK_FILE "rustdb.member"
#define LOCK_FILE MARK_FILE ".lock"

enum { FOUNDER_ID = 1, SMALL_FILE_BYTES_MAX = 1 << 20, LOG_RING_BYTES = 16 << 20 };
enum { CONFIGURATION_WAIT_US = 5 * 1000 * 1000 };

/* ---- small files ---- */

Status node_read_file(Vfs *vfs, const char *name, StrBuf *out, Error *err)
{
    File *file = NULL;
    uint64_t size = 0;
    bool exists = false;
    TRY(vfs_exists(vfs, name, err, &exists));
    if (!exists) {
        return ST_OK;
    }
    TRY(vfs_open(vfs, name, FILE_READONLY, err, &file));
    Status st = file_size(file, err, &size);
    if (st == ST_OK && size > SMALL_FILE_BYTES_MAX) {
        st = err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "file \"%s\" is too large", name);
    }
    if (st == ST_OK && size > 0) {
        st = strbuf_reserve(out, size) ? file_read(file, out->p, size, 0, err) : err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    if (st == ST_OK && size > 0) {
        out->len = size;
        out->p[size] = '\0';
    }
    file_close(file);
    return st;
}

Status node_write_file(Vfs *vfs, const char *name, Str text, Error *err)
{
    char unfinished[64];
    File *file = NULL;
    (void)snprintf(unfinished, sizeof unfinished, "%s.new", name);
    TRY(vfs_open(vfs, unfinished, FILE_CREATE, err, &file));
    Status st = file_truncate(file, 0, err);
    st = st == ST_OK ? file_write(file, text.p, text.len, 0, err) : st;
    st = st == ST_OK ? file_sync(file, err) : st;
    file_close(file);
    TRY(st);
    TRY(vfs_rename(vfs, unfinished, name, err));
    return vfs_sync_dir(vfs, "", err);
}

Status node_remove_file(Vfs *vfs, const char *name, Error *err)
{
    bool exists = false;
    TRY(vfs_exists(vfs, name, err, &exists));
    TRY(exists ? vfs_unlink(vfs, name, err) : ST_OK);
    return vfs_sync_dir(vfs, "", err);
}

static bool parse_mark(const char *text, MemberMark *out)
{
    static const char member[] = " member ", removed[] = " removed ";
    char *rest = NULL;
    MemberMark mark = {.id = strtoull(text, &rest, 10)};
    mark.is_removed = strncmp(rest, removed, strlen(removed)) == 0;
    if (rest == text || (!mark.is_removed && strncmp(rest, member, strlen(member)) != 0)) {
        return false;
    }
    rest += strlen(mark.is_removed ? removed : member);
    const size_t len = strcspn(rest, "\n");
    if (len == 0 || len >= sizeof mark.address || rest[len] != '\n') {
        return false;
    }
    memcpy(mark.address, rest, len);
    *out = mark;
    return true;
}

/* A damaged file counts as a missing one, and is written again. */
static Status read_mark(ClusterNode *node, Error *err)
{
    StrBuf text;
    strbuf_init(&text, &node->budget);
    const Status st = node_read_file(node->vfs, MARK_FILE, &text, err);
    if (st == ST_OK && text.len > 0 && !parse_mark(text.p, &node->mark)) {
        log_line(node->log, LOG_WARNING, "file \"%s\" is damaged", MARK_FILE);
    }
    strbuf_done(&text);
    return st;
}

Status node_write_mark(ClusterNode *node, uint64_t id, bool is_removed, Error *err)
{
    MemberMark mark = {.id = id, .is_removed = is_removed};
    char text[sizeof mark.address + sizeof "18446744073709551615 removed \n"];
    if (node->mark.id == id && node->mark.is_removed == is_removed && node->mark.address[0] != '\0') {
        return ST_OK;
    }
    (void)snprintf(mark.address, sizeof mark.address, "%s", node->options.address);
    const int len =
        snprintf(text, sizeof text, "%" PRIu64 " %s %s\n", id, is_removed ? "removed" : "member", mark.address);
    TRY(node_write_file(node->vfs, MARK_FILE, (Str){text, (size_t)len}, err));
    node->mark = mark;
    return ST_OK;
}

static Status load_settings(ClusterNode *node, bool reload, Error *err)
{
    StrBuf conf, altered;
    strbuf_init(&conf, &node->budget);
    strbuf_init(&altered, &node->budget);
    Status st = node_read_file(node_settings_vfs(node), CONF_NAME, &conf, err);
    st = st == ST_OK ? text_file_decode(&conf, CONF_NAME, err) : st;
    st = st == ST_OK ? node_read_file(node_settings_vfs(node), AUTO_CONF_NAME, &altered, err) : st;
    st = st == ST_OK ? text_file_decode(&altered, AUTO_CONF_NAME, err) : st;
    if (st == ST_OK) {
        st = server_settings_load(node->settings, strbuf_str(&conf), strbuf_str(&altered), reload, NULL, NULL, err);
    }
    strbuf_done(&conf);
    strbuf_done(&altered);
    return st;
}

Status node_reload_settings(ClusterNode *node, Error *err)
{
    return load_settings(node, true, err);
}

/* Home names its active format once its engine serves. The wait is bounded, because home may lack a majority. */
void node_await_configuration(ClusterNode *node)
{
    const int format = feature_format(FEATURE_SHARED_CONFIG);
    const int64_t deadline_us = os_monotonic_us() + CONFIGURATION_WAIT_US;
    Error err;
    if (!node_is_further(node) || node->has_served || node->format.stored < format) {
        return;
    }
    while (replica_entry_active_format(node->entry) < format && os_monotonic_us() < deadline_us &&
           atomic_load(&node->intr) == 0) {
        node_attend(node, atomic_load(&node->events));
    }
    err_clear(&err);
    if (load_settings(node, false, &err) == ST_OK) { /* The engine reports an error. */
        raft_configure(node->group, node_setting(node, SETTING_cluster_election_timeout),
                       (uint64_t)node_setting(node, SETTING_cluster_log_retention));
    }
}

Status node_take_configuration(ClusterNode *node, Error *err)
{
    bool needs_restart = false;
    if (node->manager != NULL) {
        TRY(manager_configure(node->manager, node->engine, err, &needs_restart));
    }
    if (!needs_restart || node->has_served) {
        return ST_OK;
    }
    log_line(node->log, LOG_NOTICE, "opening the database again, for settings of the cluster that need a restart");
    TRY(load_settings(node, false, err));
    return ST_RETRY;
}

/* ---- the log ---- */

typedef Status LogAction(Ctx *cx, ClusterNode *node, const EntryLogConfig *config);

/* The master keys are in memory only for the call. */
static Status with_log_config(Ctx *cx, ClusterNode *node, LogAction *action)
{
    EngineBasics basics = {0};
    EntryLogConfig config;
    if (engine_basics_read(node_settings_vfs(node), &node->options.engine, &node->budget, cx->err, &basics) != ST_OK) {
        return ST_CONFIG_FILE_ERROR; /* A missing key file must not pass for a missing log. */
    }
    entry_log_config_default(&config);
    config.ring_bytes = LOG_RING_BYTES;
    config.retention_bytes = (uint64_t)node_setting(node, SETTING_cluster_log_retention);
    config.direct_io = node_setting(node, SETTING_direct_io) != 0;
    config.background = true;
    config.master_keys = basics.master_keys;
    const Status st = action(cx, node, &config);
    engine_basics_done(&basics);
    return st;
}

static Status open_log(Ctx *cx, ClusterNode *node, const EntryLogConfig *config)
{
    return entry_log_open(cx, node->vfs, &node->budget, node->log, config, &node->entry_log);
}

Status node_open_log(Ctx *cx, ClusterNode *node)
{
    return with_log_config(cx, node, open_log);
}

static Status convert_log(Ctx *cx, ClusterNode *node, const EntryLogConfig *config)
{
    EntryMembers members = {.n = 1, .v = {{.id = node->identity.node, .is_voter = 1}}};
    (void)snprintf(members.v[0].address, sizeof members.v[0].address, "%s", node->options.address);
    return entry_log_convert(cx, node->vfs, &node->budget, node->log, config, &members);
}

static Status dissolve_log(Ctx *cx, ClusterNode *node, const EntryLogConfig *config)
{
    return entry_log_dissolve(cx, node->vfs, &node->budget, node->log, config);
}

/* ---- founding ---- */

static Status take_lock(ClusterNode *node, Error *err)
{
    if (node->lock != NULL) {
        return ST_OK;
    }
    Status st = vfs_lock(node->vfs, LOCK_FILE, err, &node->lock);
    if (st == ST_OBJECT_IN_USE) {
        err_clear(err);
        st = err_set(err, st, "data directory \"%s\" is in use by another server", vfs_root(node->vfs));
        err_hint(err, "Stop the other one, or name another directory.");
    }
    return st;
}

/* Initialises, recovers or upgrades the directory, as it needs. A further group begins without keys, and then follows home's. */
static Status stop_cleanly(ClusterNode *node, Error *err)
{
    EngineOptions options = node->options.engine;
    Engine *engine = NULL;
    bool has_keyring = false;
    options.vfs = node->vfs;
    TRY(node_is_further(node) ? vfs_exists(node->vfs, KEYRING_FILE, err, &has_keyring) : ST_OK);
    if (node_is_further(node) && !has_keyring) {
        options.n_settings = replica_entry_settings_without_keys(node->entry);
    }
    TRY(engine_open(&options, err, &engine));
    engine_close(engine, true);
    return ST_OK;
}

static Status save_first_identity(ClusterNode *node, Error *err)
{
    bool has_keyring = false;
    TRY(vfs_exists(node->vfs, KEYRING_FILE, err, &has_keyring));
    TRY(has_keyring ? node_choose_seal(node, err) : ST_OK);
    return identity_file_save(&node->identity_file, &node->identity, err);
}

static Status convert(Ctx *cx, ClusterNode *node)
{
    TRY(stop_cleanly(node, cx->err));
    TRY(take_lock(node, cx->err));
    /* Both files can be left from a former cluster. */
    TRY(node_remove_file(node->vfs, PEER_REMOVED_FILE, cx->err));
    TRY(node_write_mark(node, node->identity.node, false, cx->err));
    TRY(with_log_config(cx, node, convert_log));
    return save_first_identity(node, cx->err);
}

static Status found(Ctx *cx, ClusterNode *node)
{
    TRY(peer_identity_found(FOUNDER_ID, cx->err, &node->identity));
    TRY(node_open_peers(node, cx->err)); /* An address that cannot be bound must not become the node's for good. */
    const Status st = founder_listen(cx, node);
    peers_close(node->peers);
    node->peers = NULL;
    TRY(st);
    TRY(convert(cx, node));
    log_line(node->log, LOG_NOTICE, "founded a cluster in data directory \"%s\"", vfs_root(node->vfs));
    return ST_OK;
}

static Status found_further(Ctx *cx, ClusterNode *node)
{
    node->identity = (PeerIdentity){.node = replica_entry_draw_id(node->entry)};
    TRY(convert(cx, node));
    log_line(node->log, LOG_NOTICE, "founded the group in directory \"%s\"", vfs_root(node->vfs));
    return ST_OK;
}

static Status finish_founding(Ctx *cx, ClusterNode *node)
{
    EntryMembers members;
    TRY(node_open_log(cx, node));
    entry_log_members(node->entry_log, &members);
    entry_log_close(node->entry_log);
    node->entry_log = NULL;
    if (members.n != 1) {
        const Status st = err_set(cx->err, ST_CORRUPTED, "file \"%s\" of data directory \"%s\" is missing",
                                  PEER_IDENTITY_FILE, vfs_root(node->vfs));
        err_hint(cx->err, "Remove the node from its cluster, and add it again with an empty directory. "
                          "If \"rustdb cluster force\" was interrupted, run it again.");
        return st;
    }
    node->mark = (MemberMark){0};
    (void)snprintf(node->mark.address, sizeof node->mark.address, "%.*s", RAFT_ADDRESS_BYTES - 1, members.v[0].address);
    TRY(peer_identity_found(members.v[0].id, cx->err, &node->identity));
    return save_first_identity(node, cx->err);
}

/* ---- joining ---- */

static Status refuse_other_file(void *has_restored_group, const char *name)
{
    const bool is_restored = *(const bool *)has_restored_group && strcmp(name, BACKUP_GROUPS_FOLDER) == 0;
    return is_restored || engine_tolerates_file(name) ? ST_OK : ST_FILE_EXISTS;
}

static Status prepare_to_join(ClusterNode *node, bool has_begun, Error *err)
{
    if (node->options.join_token == NULL) {
        const Status st = err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                  "data directory \"%s\" has begun to join a cluster", vfs_root(node->vfs));
        err_hint(err, "Start the node with --join and the same token.");
        return st;
    }
    TRY(join_token_check(str_from(node->options.join_token), err));
    bool has_restored_group = false;
    TRY(vfs_exists(node->vfs, RESTORED_GROUP_FILE, err, &has_restored_group));
    Status st = vfs_list(node->vfs, "", refuse_other_file, &has_restored_group, err);
    if (st == ST_FILE_EXISTS) {
        err_clear(err);
        st = err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                     "directory \"%s\" is not empty, so it cannot join a cluster", vfs_root(node->vfs));
        err_hint(err, "A node that joins gets its data from the cluster. Name an empty or a new directory.");
    }
    TRY(st);
    vfs_make_private(node->vfs, node->log);
    TRY(has_begun ? ST_OK : node_choose_seal(node, err));
    return take_lock(node, err);
}

/* ---- starting ---- */

Status node_refuse_removed(const ClusterNode *node, Status st, Error *err)
{
    const uint64_t id = node->identity.node;
    st = err_set(err, st, "node %" PRIu64 " was removed from the cluster", id);
    err_hint(err, "To add this machine again, call rustdb_add_node and start it with --join on an empty directory.");
    return st;
}

static Status check_mark(ClusterNode *node, Error *err)
{
    if (node->mark.is_removed) {
        return node_refuse_removed(node, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, err);
    }
    const bool may_have_rejoined =
        (node_is_further(node) || node->mark.id < node->identity.node) && node->identity.contact_count > 0;
    if (node->mark.id != 0 && node->mark.id != node->identity.node && !may_have_rejoined) { /* N3 */
        return err_set(err, ST_CORRUPTED, "files \"%s\" and \"%s\" of data directory \"%s\" name different nodes",
                       MARK_FILE, PEER_IDENTITY_FILE, vfs_root(node->vfs));
    }
    if (node->mark.address[0] != '\0' && strcmp(node->mark.address, node->options.address) != 0) {
        const Status st =
            err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "data directory \"%s\" belongs to the node at %s, not %s",
                    vfs_root(node->vfs), node->mark.address, node->options.address);
        err_hint(err, "A node keeps its address. To move it, add a node at the new address and remove this one.");
        return st;
    }
    return ST_OK;
}

Status node_prepare_directory(Ctx *cx, ClusterNode *node)
{
    bool has_identity = false, has_log = false;
    TRY(vfs_exists(node->vfs, PEER_IDENTITY_FILE, cx->err, &has_identity));
    TRY(entry_log_exists(node->vfs, cx->err, &has_log));
    if (!has_identity && !has_log && node_is_further(node)) {
        return node->options.founds ? found_further(cx, node) : take_lock(node, cx->err);
    }
    if (!has_identity && !has_log) {
        return node->options.join_token != NULL ? prepare_to_join(node, false, cx->err) : found(cx, node);
    }
    TRY(take_lock(node, cx->err));
    TRY(read_mark(node, cx->err));
    TRY(has_identity ? node_load_identity(node, cx->err) : finish_founding(cx, node));
    return node->identity.node == 0 ? prepare_to_join(node, true, cx->err) : check_mark(node, cx->err);
}

/* ---- forcing ---- */

/* A missing master key must be found before anything is changed. A damaged log is no obstacle. */
static Status try_keys(Ctx *cx, ClusterNode *node, const EntryLogConfig *config)
{
    const Status st = open_log(cx, node, config);
    entry_log_close(node->entry_log);
    node->entry_log = NULL;
    if (st == ST_LOG_LOST || st == ST_FILE_NOT_FOUND) {
        err_clear(cx->err);
        return ST_OK;
    }
    return st;
}

/* The identity goes first: with it and without its log, the node would return to the old cluster and discard its data. */
Status node_force(Ctx *cx, ClusterNode *node)
{
    bool has_log = false, has_data = false;
    TRY(read_mark(node, cx->err));
    TRY(entry_log_exists(node->vfs, cx->err, &has_log));
    const MemberMark former = node->mark;
    if (former.address[0] == '\0' && !has_log && node_is_further(node)) {
        return ST_OK; /* It has yet to found its group. */
    }
    if (former.address[0] == '\0' && !has_log) {
        return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "\"%s\" is not the data directory of a cluster's node", vfs_root(node->vfs));
    }
    TRY(take_lock(node, cx->err));
    TRY(base_copy_install(cx, node->vfs, node->log, &has_data));
    if (!has_data && former.id == 0) {
        return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the node in \"%s\" has not received its data yet",
                       vfs_root(node->vfs));
    }
    TRY(with_log_config(cx, node, try_keys));
    TRY(node_remove_file(node->vfs, PEER_IDENTITY_FILE, cx->err));
    TRY(founder_forget(node, cx->err));
    TRY(with_log_config(cx, node, dissolve_log));
    if (former.address[0] == '\0' ||
        node_is_further(node)) { /* The next start founds the cluster, with its own address. */
        return stop_cleanly(node, cx->err);
    }
    node->options.address = former.address;
    Status st = peer_identity_found(FOUNDER_ID, cx->err, &node->identity);
    st = st == ST_OK ? convert(cx, node) : st;
    node->options.address = NULL;
    return st;
}
