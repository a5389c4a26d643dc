/*
 * backup/groups.h: where a backup and an archive keep the further groups of a cluster.
 *
 * A backup has a folder groups/ID for each, which is a backup by itself but for the manifest. An archive has a folder
 * group-ID.
 */
#ifndef RDB_BACKUP_GROUPS_H
#define RDB_BACKUP_GROUPS_H

#include "base/map.h"
#include "storage/archive/backup_label.h"

#define BACKUP_GROUPS_FOLDER "groups"
#define ARCHIVE_GROUP_PREFIX "group-"
/* In a data directory that has one further group of a restore and nothing else: the history that home has begun. */
#define RESTORED_GROUP_FILE "rustdb.restored_group"

typedef VEC(uint32_t) GroupNumbers;

/* Fills an empty list with the numbers of the further groups in a backup, in ascending order. */
STATUS backup_list_groups(Ctx *cx, Vfs *backup, GroupNumbers *io_groups);
/* Fills an empty list with the numbers of the further groups that have a folder in an archive, in ascending order. */
STATUS archive_list_groups(Ctx *cx, Vfs *archive, GroupNumbers *io_groups);

/* Reads and parses the backup label of a further group. */
STATUS backup_read_group_label(Ctx *cx, Vfs *backup, uint32_t group, BackupLabel *out_label);
/*
 * Opens a group's folder in the archive. Without that folder it opens the archive itself, where archive_command may
 * have put the files of all groups.
 */
STATUS archive_open_group(Ctx *cx, Vfs *archive, uint32_t group, Vfs **out_archive);

/* Puts "group ID: " before the message of a failure. Returns `st`. */
Status backup_name_group(Status st, uint32_t group, Error *err);

#endif
