/*
 * cli/restore/one_group.h: `rustdb restore --group`, which restores each group of a backup on a machine of its own.
 *
 * Key idea: all groups must end at the same moment, and only home can find it. So home is restored first, and prints a
 * *moment*: a text that names the backup, the target and home's new history. The other groups take no target but that.
 */
#ifndef RDB_CLI_RESTORE_ONE_GROUP_H
#define RDB_CLI_RESTORE_ONE_GROUP_H

#include "backup/groups.h"
#include "backup/manifest.h"
#include "catalog/shard/groups.h"
#include "storage/archive/history.h"
#include "storage/archive/restore.h"

typedef struct RestoreMoment {
    HistoryId begun;   /* by home */
    int64_t backup_us; /* when home's part of the backup has ended */
    int64_t time_us;   /* the target; 0 = the end of the backup */
    Ts before_ts;      /* as in Restore */
} RestoreMoment;

/* Returns the moment at which the restore of the home group has ended. Home must have reached its target. */
RestoreMoment restore_moment_of_home(const Restore *home, const BackupLabel *label, HistoryId begun);
/* Parses the value of --moment, as restore_moment_print has printed it. Fails with 22023 if it is malformed. */
STATUS restore_moment_parse(Ctx *cx, const char *text, RestoreMoment *out_moment);
/* Gives `io_home` the target that home has reached. Fails if the moment is of another backup, or needs an archive. */
STATUS restore_moment_apply(Ctx *cx, const RestoreMoment *moment, const BackupLabel *label, Restore *io_home);
/* Tells the operator how to go on with the other members. */
void restore_moment_print(const RestoreMoment *moment, const GroupList *further);

/* Fails with 22023 unless the group is home or one of the backup's further groups. */
STATUS require_group(Ctx *cx, const GroupNumbers *further, GroupId group);
/* Leaves only the files of one group in the manifest. Fails if the backup has no such group. */
STATUS manifest_keep_group(Ctx *cx, Manifest *manifest, const GroupNumbers *further, GroupId group);
/* Fails with 0A000 if one of the groups in `members` is not in the backup. */
STATUS require_members(Ctx *cx, const GroupList *members, const GroupNumbers *further);

#endif
