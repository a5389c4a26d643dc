/*
 * cli/restore/groups.h: the target of a restore whose backup has several groups.
 */
#ifndef RDB_CLI_RESTORE_GROUPS_H
#define RDB_CLI_RESTORE_GROUPS_H

#include "backup/groups.h"
#include "storage/archive/restore.h"

/*
 * Makes *io_restore, which is home's, name a moment that all groups have in common. The end of the archive becomes the time up to
 * which it is complete for all; if that is before the end of the backup, the archive is closed and dropped. Fails with 0A000 for a
 * position in home's log and for another history.
 */
STATUS restore_choose_moment(Ctx *cx, Vfs *backup, const BackupLabel *home, const GroupNumbers *further,
                             Restore *io_restore);

#endif
