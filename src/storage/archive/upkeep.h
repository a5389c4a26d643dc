/*
 * storage/archive/upkeep.h: what commands do with an archive while they have no store. A server may be writing to it.
 */
#ifndef RDB_STORAGE_ARCHIVE_UPKEEP_H
#define RDB_STORAGE_ARCHIVE_UPKEEP_H

#include "base/map.h"
#include "storage/archive/backup_label.h"

typedef struct ArchivedHistory {
    HistoryId id, parent; /* the parent is 0 if there is none */
    Lsn fork;
    int64_t fork_us;
    uint64_t n_files;
    Lsn start, end;      /* of its log */
    int64_t complete_us; /* 0 = not known */
} ArchivedHistory;
typedef VEC(ArchivedHistory) ArchivedHistories;

/* Appends the histories, the oldest first. It reads the headers of two files of each. */
STATUS archive_describe(Ctx *cx, Vfs *archive, ArchivedHistories *io_histories);
/* One of them. Fails if the archive lacks it. */
STATUS archive_describe_history(Ctx *cx, Vfs *archive, HistoryId id, ArchivedHistory *out_history);

/*
 * Reads all files of a history. Fails with XX001, naming the file, if one is damaged, or if log is missing after its
 * oldest file. `progress` is called after each file.
 */
STATUS archive_verify(Ctx *cx, Vfs *archive, HistoryId id, void (*progress)(void *arg, uint64_t done, uint64_t total),
                      void *arg);

/*
 * Removes the log that ends before the backup starts, of its history and its ancestors, the oldest first. Other histories
 * stay, and so does an ancestor's log beyond the fork. With `dry_run` it only counts.
 */
STATUS archive_prune(Ctx *cx, Vfs *archive, const BackupLabel *oldest, bool dry_run, uint64_t *out_files);
/* The same, but the log of the ancestors stays too. */
STATUS archive_prune_own(Ctx *cx, Vfs *archive, const BackupLabel *oldest);

/* Gives the copy of a backup the archive's keyring of a history, unless its own has more keys. Before the store opens. */
STATUS archive_take_keyring(Ctx *cx, Vfs *archive, HistoryId id, const BackupLabel *label, Vfs *copy);

#endif
