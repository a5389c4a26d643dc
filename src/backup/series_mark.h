/*
 * backup/series_mark.h: telling the directory of a series from the empty mount point below it.
 *
 * A directory that has had scheduled backups holds the empty file SERIES_MARK_FILE, also after they are all removed.
 * One that a release without the mark has written is recognised by its backups.
 */
#ifndef RDB_BACKUP_SERIES_MARK_H
#define RDB_BACKUP_SERIES_MARK_H

#include "backup/series.h"

#define SERIES_MARK_FILE ".rustdb-backups"

/* Writes the mark, unless the directory has it. */
STATUS series_mark(Ctx *cx, Vfs *directory);
/* Fails with 58P01 unless the directory has the mark, or `series`, which lists it, has a backup. */
STATUS series_require_mark(Ctx *cx, Vfs *directory, const Series *series);
/* Fails with 58P01, saying that the directory `path` has had backups and is not there now. */
STATUS series_refuse_absent(Ctx *cx, Str path);

#endif
