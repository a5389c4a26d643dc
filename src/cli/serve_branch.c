/*
 * cli/serve_branch.c: `rustdb serve --temporary --from`: which directories can be branched, and with what settings.
 */
#include <string.h>
#include <strings.h>

#include "backup/groups.h"
#include "base/try.h"
#include "cli/serve.h"

/* They count as given on the command line, so neither the base's files nor ALTER SYSTEM override them. */
const BranchSetting BRANCH_SETTINGS[BRANCH_SETTINGS_COUNT] = {
    {"listen_addresses", "127.0.0.1", false},
    {"port", "5432", false},
    {"unix_socket_directories", "", false},
    {"log_file", "", false},
    {"logging_collector", "off", false},   /* the files are the base's */
    {"log_min_messages", "info", false},   /* the log must name the port */
    {"key_rotation_interval", "0", false}, /* a new key would rewrite every page */
    {"archive_directory", "", true},
    {"archive_command", "", true},
    {"backup_directory", "", true},
    {"backup_schedule", "", true},
    {"debug_groups", "1", true},
};

static Status check_set(const char *assignment, Error *err)
{
    for (const BranchSetting *s = BRANCH_SETTINGS; s < BRANCH_SETTINGS + BRANCH_SETTINGS_COUNT; s++) {
        const size_t len = strlen(s->name);
        if (s->is_fixed && strncasecmp(assignment, s->name, len) == 0 && assignment[len] == '=' &&
            strcmp(assignment + len + 1, s->value) != 0) {
            return err_set(err, ST_FEATURE_NOT_SUPPORTED, "parameter \"%s\" cannot be set in a branch", s->name);
        }
    }
    return ST_OK;
}

static Status refuse_group(void *err, const char *name)
{
    (void)name;
    const Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED, "a directory with several groups cannot be branched");
    err_hint(err, "Make a full copy with \"rustdb restore\".");
    return st;
}

static Status check_base(Vfs *base, Error *err)
{
    bool has_groups = false;
    if (is_node_directory(vfs_root(base)) || is_replica_directory(vfs_root(base))) {
        const Status st =
            err_set(err, ST_FEATURE_NOT_SUPPORTED, "the directory of a cluster's node cannot be branched");
        err_hint(err, "Take a backup with \"rustdb backup\", and branch from that.");
        return st;
    }
    TRY(vfs_exists(base, BACKUP_GROUPS_FOLDER, err, &has_groups));
    return has_groups ? vfs_list(base, BACKUP_GROUPS_FOLDER, refuse_group, err, err) : ST_OK;
}

Status serve_branch_check(const char *base, const OptionValues *sets, Error *err)
{
    Budget budget;
    Vfs *vfs = NULL;
    for (unsigned i = 0; i < sets->n; i++) {
        TRY(check_set(sets->v[i], err));
    }
    budget_init(&budget, "base", NULL, 0, 0);
    Status st = vfs_open_dir(&budget, base, false, err, &vfs);
    if (st == ST_OK) {
        st = check_base(vfs, err);
        vfs_free(vfs);
    }
    budget_done(&budget);
    return st;
}
