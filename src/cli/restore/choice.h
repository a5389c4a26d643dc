/*
 * cli/restore/choice.h: which backup a restore starts from.
 */
#ifndef RDB_CLI_RESTORE_CHOICE_H
#define RDB_CLI_RESTORE_CHOICE_H

#include "backup/series.h"
#include "storage/archive/restore.h"

/*
 * Opens the files of the backup at `location`. If that is a series, it takes the newest backup that ends before the
 * target. If the target is a transaction, whose time is not known, it takes the oldest. It fails with 22023 if the
 * timeline is ambiguous. If `exact_us` is not 0, it takes the backup that ends at that time. If the target
 * names a history without a backup, it takes one of an ancestor.
 */
STATUS restore_open_backup(Ctx *cx, const char *location, const Restore *target, int64_t exact_us, Vfs **out_files);

#endif
