/*
 * cli/restore/choice.h: which backup a restore starts from.
 */
#ifndef RDB_CLI_RESTORE_CHOICE_H
#define RDB_CLI_RESTORE_CHOICE_H

#include "backup/series.h"
#include "storage/archive/restore.h"

/*
 * Opens the files of the backup at `location`. If that is a series, it takes the newest backup that ends before the target, and
 * for a transaction, whose time is not known, the oldest. It fails with 22023 if it would have to guess the history.
 * With `exact_us`, it takes the backup that ends then.
 */
STATUS restore_open_backup(Ctx *cx, const char *location, const Restore *target, int64_t exact_us, Vfs **out_files);

#endif
