/*
 * cli/restore/recovery.c: see recovery.h.
 */
#include "cli/restore/recovery.h"

#include <inttypes.h>

#include "base/try.h"
#include "boot/boot.h"
#include "cli/cli_int.h"
#include "cli/key_option.h"
#include "distributed/backup/backup.h"
#include "storage/seal/keyring.h"

typedef struct Opening {
    const char *path;
    GroupId group;
    bool takes_keys;
    Restore *restore;
} Opening;

static Status run_engine(Ctx *cx, const Recovery *r, const Opening *opening, RecoveredFn *fn, void *arg)
{
    char key_path[PATH_MAX];
    const uint32_t skipped = !r->is_temporary;
    const char *const settings[] = {"buffer_pool_size",       TEMPORARY_POOL_SIZE,
                                    "key_rotation_interval",  "0",
                                    "encryption_key_file",    key_file_setting(r->key_file, key_path),
                                    "encryption_key_command", ""};
    ProgramLog log;
    Engine *engine = NULL;
    program_log_init(&log, r->is_quiet ? LOG_WARNING : LOG_INFO);
    const EngineOptions o = {.dir = opening->path,
                             .log = &log.log,
                             .settings = &settings[(size_t)2 * skipped],
                             .n_settings = (opening->takes_keys && r->key_file != NULL ? 4 : 2) - skipped,
                             .must_exist = true,
                             .restore = opening->restore,
                             .leaves_archive = true,
                             .group = opening->group};
    TRY(engine_open(&o, cx->err, &engine));
    const Status st = fn(arg, cx, engine);
    engine_close(engine, st == ST_OK && !r->is_discarded);
    return st;
}

Status recover_home(Ctx *cx, const Recovery *r, Restore *io_restore, RecoveredFn *fn, void *arg)
{
    ASSERT(fn != NULL || io_restore->finds_only);
    return run_engine(cx, r, &(Opening){vfs_root(r->directory), GROUP_HOME, true, io_restore}, fn, arg);
}

/* A further group can be younger than the cluster's encryption, and have no keys yet. */
Status recover_further_group(Ctx *cx, const Recovery *r, GroupId group, const Restore *home, RecoveredFn *fn, void *arg,
                             Restore *out_own)
{
    ASSERT(group > GROUP_HOME && (fn != NULL || home->finds_only));
    const char *folder = arena_printf(cx->arena, BACKUP_GROUPS_FOLDER "/%" PRIu32, group);
    const char *keyring = folder != NULL ? arena_printf(cx->arena, "%s/" KEYRING_FILE, folder) : NULL;
    const char *path = keyring != NULL ? arena_printf(cx->arena, "%s/%s", vfs_root(r->directory), folder) : NULL;
    if (path == NULL) {
        return ctx_nomem(cx, PATH_MAX);
    }
    Restore own = {0};
    Opening opening = {.path = path, .group = group, .restore = &own};
    TRY(restore_prepare_group(cx, home, group, path, &own));
    Status st = vfs_exists(r->directory, keyring, cx->err, &opening.takes_keys);
    if (st == ST_OK) {
        st = run_engine(cx, r, &opening, fn, arg);
    }
    vfs_free(own.archive);
    own.archive = NULL;
    *out_own = own;
    return st;
}
