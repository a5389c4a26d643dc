/*
 * session/engine/archiving.c: the archiver's settings and metrics, and what ends when a history begins.
 */
#include "session/engine/archiving.h"

#include "backup/groups.h"
#include "backup/packed/packed.h"
#include "base/minmax.h"
#include "base/observe/metrics_text.h"
#include "base/try.h"
#include "catalog/rights/credentials.h"
#include "s3/location.h"
#include "session/engine/engine_int.h"
#include "session/replica/engine_cluster.h"
#include "session/cluster/distribution.h"
#include "settings/value.h"
#include "storage/archive/archiver.h"
#include "storage/archive/backup_label.h"
#include "storage/archive/backup_status.h"
#include "storage/archive/copies.h"
#include "storage/archive/hold.h"
#include "storage/archive/restore.h"
#include "txn/clock_watch.h"

/*
 * Fails with 0A000 if the directory has recovery.signal, PostgreSQL's request for recovery to a target. PostgreSQL's
 * way to a target. Ignoring the file would turn the backup into a server as of its own end.
 */
static Status refuse_recovery_signal(Engine *e, Error *err)
{
    bool signaled = false;
    TRY(vfs_exists(e->vfs, "recovery.signal", err, &signaled));
    if (!signaled) {
        return ST_OK;
    }
    const Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED, "file \"recovery.signal\" is not supported");
    err_hint(err, "Remove it, and use \"rustdb restore\" with --archive.");
    return st;
}

/*
 * Fails with 55000 if a tool is about to open a backup. Opening a backup begins a history in it, after which no restore
 * can use it. Only a server does that in place.
 */
static Status refuse_backup(Engine *e, const EngineOptions *o, Error *err)
{
    bool labeled = false;
    TRY(vfs_exists(e->vfs, BACKUP_LABEL_FILE, err, &labeled));
    if (!labeled || o->serves || o->restore != NULL) {
        return ST_OK;
    }
    const Status st = err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                              "directory \"%s\" is a backup, which opening it would change", vfs_root(e->vfs));
    err_hint(err, "Run \"rustdb backup verify\" on it, or \"rustdb restore\" and use the result.");
    return st;
}

static Status refuse_packed_backup(Engine *e, Error *err)
{
    bool is_packed = false;
    TRY(vfs_exists(e->vfs, PACKED_DESCRIPTOR_FILE, err, &is_packed));
    return !is_packed
               ? ST_OK
               : err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                         "directory \"%s\" is a packed backup, which needs \"rustdb restore\"", vfs_root(e->vfs));
}

Status archiving_check_directory(Engine *e, const EngineOptions *o, Error *err)
{
    bool unfinished = false;
    TRY(vfs_exists(e->vfs, RESTORE_UNFINISHED_FILE, err, &unfinished));
    if (!unfinished || o->restore != NULL) {
        TRY(refuse_recovery_signal(e, err));
        TRY(refuse_packed_backup(e, err));
        return refuse_backup(e, o, err);
    }
    const Status st = err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                              "a restore into directory \"%s\" is not finished", vfs_root(e->vfs));
    err_hint(err, "Run \"rustdb restore\" again.");
    return st;
}

/* ---- a new history ---- */

/* EngineWork. A token may have been revoked after the moment that was restored. */
static Status end_tokens(void *arg, Ctx *cx, CatView *v)
{
    (void)arg;
    return catalog_end_all_tokens(cx, v);
}

static Status settle_history(Ctx *cx, Engine *e)
{
    Lsn gate;
    TRY(engine_transact(cx, e, end_tokens, NULL, &gate));
    TRY(wal_wait(cx, engine_store(e), gate));
    return history_settle(cx, engine_store(e));
}

/* ---- settings ---- */

/*
 * Appends the location of the engine's archive to `out`. A group other than home has a folder in its node's archive.
 * Returns the node's data directory.
 */
static Str name_archive(const Engine *e, Str named, StrBuf *out)
{
    const bool is_replica = e->cluster != NULL && e->cluster->further_group != 0;
    const GroupId group = is_replica ? e->cluster->further_group : e->links != NULL ? e->links->here : GROUP_HOME;
    Str node = str_from(vfs_root(is_replica ? e->cluster->node_vfs : e->vfs));
    if (!is_replica && group != GROUP_HOME) { /* it runs in home's process, in groups/ID of home's directory */
        const char *last = memrchr(node.p, '/', node.len);
        ASSERT(last != NULL && (size_t)(last - node.p) >= sizeof BACKUP_GROUPS_FOLDER);
        node.len = (size_t)(last - node.p) - sizeof BACKUP_GROUPS_FOLDER;
    }
    location_resolve(node, named, out);
    if (group != GROUP_HOME && out->len > 0) {
        strbuf_printf(out, "/" ARCHIVE_GROUP_PREFIX "%u", group);
    }
    return node;
}

/* ArchiverConfig.watch_clock */
static void watch_clock(void *txns, Ctx *cx)
{
    txn_watch_clock(cx, txns);
}

/* Creates the archiver from the current settings, or passes them to the existing one. */
static Status configure(Ctx *cx, Engine *e)
{
    const Str named = server_setting(e->settings, SETTING_archive_directory).s;
    const Str line = server_setting(e->settings, SETTING_archive_command).s;
    StrBuf directory, command;
    strbuf_init(&directory, &e->budget);
    strbuf_init(&command, &e->budget);
    S3Config s3 = s3_config_of_settings(e->settings, "");
    s3.directory = name_archive(e, named, &directory);
    strbuf_append(&command, line.p, s3_is_address(named) ? 0 : line.len);
    const bool is_further = e->links != NULL && e->links->here != GROUP_HOME;
    const bool is_in_file = server_setting_source(e->settings, SETTING_archive_directory) == SETTING_FROM_FILE;
    const ArchiverConfig config = {.directory = directory.p,
                                   .command = command.p,
                                   .s3 = s3,
                                   .timeout_us = engine_setting(e, "archive_timeout"),
                                   .may_give_up = e->serves,
                                   .is_turned_off = named.len == 0 && is_in_file,
                                   .watch_clock = watch_clock,
                                   .arg = e->txns,
                                   .is_folder = is_further};
    const Status st = directory.failed || command.failed ? ctx_nomem(cx, named.len + line.len)
                      : e->archiver == NULL              ? archiver_new(cx, engine_store(e), &config, &e->archiver)
                                                         : archiver_configure(cx, e->archiver, &config);
    if (is_further) { /* in home the partition manager knows */
        archiver_set_is_one_of_several(e->archiver, true);
    }
    strbuf_done(&directory);
    strbuf_done(&command);
    return st;
}

static void limit_holds(Engine *e)
{
    const int64_t megabytes = server_setting(e->settings, SETTING_max_slot_wal_keep_size).i;
    wal_holds_set_limit(engine_store(e), megabytes < 0 ? UINT64_MAX : (uint64_t)megabytes << 20);
}

/* A copy of the cluster may elect a node that has never led. Its archiver and its scheduler then report the error. */
void archiving_check_node(Ctx *cx, Engine *e)
{
    const bool writes_outside = server_setting(e->settings, SETTING_archive_directory).s.len > 0 ||
                                server_setting(e->settings, SETTING_backup_schedule).s.len > 0;
    if (writes_outside && e->serves && copy_check_node(cx, engine_store(e)) != ST_OK) {
        log_error(e->log, LOG_WARNING, cx->err, "checking whether this node may archive and take backups");
        err_clear(cx->err);
    }
}

Status archiving_start(Ctx *cx, Engine *e, const EngineOptions *o)
{
    limit_holds(e);
    TRY(history_is_unsettled(engine_store(e)) ? settle_history(cx, e) : ST_OK);
    return e->has_threads && !o->leaves_archive ? configure(cx, e) : ST_OK;
}

void archiving_reload(Engine *e)
{
    Ctx cx;
    Error err;
    err_clear(&err);
    ctx_init(&cx, &err, &e->budget, NULL);
    limit_holds(e);
    archiving_check_node(&cx, e);
    if (e->archiver != NULL && configure(&cx, e) != ST_OK) {
        log_error(e->log, LOG_ERROR, &err, "applying the settings of the archive");
    }
}

void archiving_stop(Engine *e, bool is_clean_stop)
{
    archiver_free(e->archiver, is_clean_stop);
    e->archiver = NULL;
}

void archiving_write_metrics(Ctx *cx, Engine *e, StrBuf *out)
{
    ArchiverStats n;
    const int64_t others_us = e->modules->distribution->archives_lag_us(cx, e);
    archiver_stats(e->archiver, &n);
    const int64_t own_us = n.complete_us != 0 ? os_wall_us() - n.complete_us : 0;
    metrics_write_counter(out, "rustdb_archive_files_total", "Files written to the archive.", (double)n.archived);
    metrics_write_counter(out, "rustdb_archive_failures_total", "Attempts to archive that have failed.",
                          (double)n.failed);
    metrics_write_gauge(out, "rustdb_archive_failing", "1 if the last attempt to archive has failed.",
                        backup_status(engine_store(e)).archive.is_failing != 0);
    metrics_write_gauge(out, "rustdb_archive_lag_seconds", "Time since the archive was last complete; 0 without one.",
                        (double)MAX(own_us, others_us) / 1e6);
    metrics_write_gauge(out, "rustdb_archive_pending_bytes", "Size of the full log segments that wait for the archive.",
                        (double)n.held_bytes);
}
