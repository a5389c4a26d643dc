/*
 * cli/restore/timeline.h: which history a restore follows if none is named.
 */
#ifndef RDB_CLI_RESTORE_TIMELINE_H
#define RDB_CLI_RESTORE_TIMELINE_H

#include "storage/archive/backup_label.h"
#include "storage/archive/restore.h"

/*
 * Finds the one history of target->archive that the target can mean: the backup's own, or one that began later. If
 * there are several, it lists them on stderr and fails with 22023.
 */
STATUS restore_choose_history(Ctx *cx, const Restore *target, const BackupLabel *label, HistoryId *out_history);

#endif
