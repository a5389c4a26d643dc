/*
 * cluster/join/install.c: the files of a base copy, from their arrival to their place.
 *
 * A file arrives as "rustdb.copy.NAME". The plan, "rustdb.copy", is written when all are synced; that is the moment at which the
 * copy counts (J3). Installing renames the files, makes the new log, and removes the plan. Each step may be repeated, and Raft does
 * not run while there is a plan. The files lie in the directory itself, because only a rename within one directory is atomic.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/try.h"
#include "cluster/join/join_int.h"
#include "peer/small_file.h"
#include "storage/archive/backup_label.h"
#include "storage/archive/history.h"
#include "storage/copy/at_rest.h"

#define PLAN_FILE "rustdb.copy"
#define STAGE_PREFIX "rustdb.copy."
#define PLAN_MAGIC UINT64_C(0x3159504f43424452) /* "RDBCOPY1" */
enum { PATH_BYTES = 320 };

/* Their places are part of the plan's format. Every copy has the first two. */
static const char *const COPY_STORE_FILES[] = {"control", "data", "doublewrite", KEYRING_FILE, HISTORY_FILE};
enum { NEEDED_FILES = 3 };

int copy_store_file(const char *name)
{
    for (int i = 0; i < (int)ARRAY_LEN(COPY_STORE_FILES); i++) {
        if (strcmp(name, COPY_STORE_FILES[i]) == 0) {
            return i;
        }
    }
    return -1;
}

/* ---- files ---- */

static Status remove_file(Vfs *vfs, const char *name, Error *err)
{
    bool exists = false;
    TRY(vfs_exists(vfs, name, err, &exists));
    return exists ? vfs_unlink(vfs, name, err) : ST_OK;
}

static Status remove_durably(Vfs *vfs, const char *name, Error *err)
{
    TRY(remove_file(vfs, name, err));
    return vfs_sync_dir(vfs, "", err);
}

typedef struct Search {
    const char *prefix;
    char found[PATH_BYTES];
} Search;

static Status note_match(void *arg, const char *name)
{
    Search *search = arg;
    if (search->found[0] == '\0' && strncmp(name, search->prefix, strlen(search->prefix)) == 0) {
        (void)snprintf(search->found, sizeof search->found, "%s", name);
    }
    return ST_OK;
}

/* Renames the staged files, or removes them. There are a handful, and the directory must not change while it is listed. */
static Status empty_stage(Vfs *vfs, bool installs, Error *err)
{
    for (;;) {
        Search search = {.prefix = STAGE_PREFIX};
        TRY(vfs_list(vfs, "", note_match, &search, err));
        if (search.found[0] == '\0') {
            return ST_OK;
        }
        TRY(installs ? vfs_rename(vfs, search.found, search.found + strlen(STAGE_PREFIX), err)
                     : vfs_unlink(vfs, search.found, err));
    }
}

/* ---- staging ---- */

Status copy_stage_file(Vfs *vfs, const char *name, Error *err, File **out_file)
{
    char path[PATH_BYTES];
    (void)snprintf(path, sizeof path, STAGE_PREFIX "%s", name);
    return vfs_open(vfs, path, FILE_CREATE | FILE_EXCL, err, out_file);
}

Status copy_stage_complete(Vfs *vfs, CopyPlan *plan, Error *err)
{
    if ((plan->sent_files & NEEDED_FILES) != NEEDED_FILES) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "the copy lacks the data file or the control file");
    }
    plan->magic = PLAN_MAGIC;
    TRY(vfs_sync_dir(vfs, "", err));
    return peer_file_write(vfs, PLAN_FILE, (Str){(const char *)plan, sizeof *plan}, err);
}

Status copy_stage_clear(Vfs *vfs, Error *err)
{
    TRY(remove_durably(vfs, PLAN_FILE, err));
    return empty_stage(vfs, false, err);
}

/* ---- installing ---- */

static Status read_plan(Vfs *vfs, Error *err, CopyPlan *out_plan)
{
    size_t len = 0;
    TRY(peer_file_read(vfs, PLAN_FILE, sizeof *out_plan, err, out_plan, &len));
    if (len != sizeof *out_plan || out_plan->magic != PLAN_MAGIC || out_plan->members.n > ENTRY_MEMBERS_MAX) {
        return err_set(err, ST_CORRUPTED, "file \"" PLAN_FILE "\" is damaged");
    }
    return ST_OK;
}

/* The old state file stays until the new one replaces it, so term and vote are on the disk at every moment. */
static Status install(Ctx *cx, Vfs *vfs, Log *log, bool has_log)
{
    CopyPlan plan;
    EntryVote vote = {0};
    TRY(read_plan(vfs, cx->err, &plan));
    TRY(vfs_sync_dir(vfs, "", cx->err)); /* a process that died may not have synced the plan's name */
    TRY(has_log ? entry_log_stored_vote(cx, vfs, &vote) : ST_OK);
    for (size_t i = 0; i < ARRAY_LEN(COPY_STORE_FILES); i++) {
        TRY((plan.sent_files >> i & 1) == 0 ? remove_file(vfs, COPY_STORE_FILES[i], cx->err) : ST_OK);
    }
    TRY(remove_file(vfs, ARCHIVE_STATE_FILE, cx->err));
    TRY(empty_stage(vfs, true, cx->err));
    TRY(vfs_mkdir(vfs, "wal", cx->err));
    TRY(vfs_sync_dir(vfs, "", cx->err));
    TRY(entry_log_create(cx, vfs, cx->budget, log, plan.base, vote, &plan.members));
    log_line(log, LOG_INFO, "installed the copy: the log goes on after entry %" PRIu64, plan.base.index);
    return remove_durably(vfs, PLAN_FILE, cx->err);
}

Status base_copy_install(Ctx *cx, Vfs *vfs, Log *log, bool *out_has_data)
{
    bool has_plan = false, has_log = false;
    TRY(vfs_exists(vfs, PLAN_FILE, cx->err, &has_plan));
    TRY(entry_log_exists(vfs, cx->err, &has_log));
    TRY(has_plan ? install(cx, vfs, log, has_log) : copy_stage_clear(vfs, cx->err));
    *out_has_data = has_plan || has_log;
    return ST_OK;
}

/* The segments of the log stay until the next copy is installed. */
Status base_copy_discard(Ctx *cx, Vfs *vfs)
{
    TRY(copy_stage_clear(vfs, cx->err));
    TRY(remove_durably(vfs, ENTRY_STATE_FILE, cx->err));
    for (size_t i = 0; i < ARRAY_LEN(COPY_STORE_FILES); i++) {
        TRY(remove_file(vfs, COPY_STORE_FILES[i], cx->err));
    }
    return vfs_sync_dir(vfs, "", cx->err);
}
