/*
 * storage/archive/upkeep.h: inspects, verifies and prunes an archive without opening a store. A server may be writing
 * to the archive meanwhile.
 */
#ifndef RDB_STORAGE_ARCHIVE_UPKEEP_H
#define RDB_STORAGE_ARCHIVE_UPKEEP_H

#include "base/map.h"
#include "storage/archive/backup_label.h"

typedef struct ArchivedHistory {
    HistoryId id, parent; /* the parent is 0 if there is none */
    Lsn fork;
    int64_t fork_us;
    bool is_copy; /* a copy of the data directory has begun it, and no recovery */
    uint64_t n_files;
    Lsn start, end;      /* of its log */
    int64_t complete_us; /* 0 = not known */
} ArchivedHistory;
typedef VEC(ArchivedHistory) ArchivedHistories;

/* Appends a description of each history in the archive, the oldest first. It reads the headers of two files of each. */
STATUS archive_describe(Ctx *cx, Vfs *archive, ArchivedHistories *io_histories);
/* Describes one history of the archive. Fails if the archive lacks it. */
STATUS archive_describe_history(Ctx *cx, Vfs *archive, HistoryId id, ArchivedHistory *out_history);
/*
 * Describes the histories that may have succeeded that of a backup: those of the same data directory that have WAL,
 * and that descend from the backup or began after it. If there are any, the backup's own history comes first.
 */
STATUS archive_describe_successors(Ctx *cx, Vfs *archive, const BackupLabel *label, ArchivedHistories *io_histories);

/* The ancestors of a history and the history itself, each with the LSN up to which its WAL is part of that history. */
typedef struct HistoryStep {
    HistoryId id;
    Lsn until;
} HistoryStep;
typedef VEC(HistoryStep) HistoryPath;

/* Appends the path of a history to *io_path. Fails if the archive lacks the history. */
STATUS archive_read_path(Ctx *cx, Vfs *archive, HistoryId id, HistoryPath *io_path);
/* Returns whether the WAL of history `id` up to `end` is part of the path. */
bool history_path_has(const HistoryPath *path, HistoryId id, Lsn end);

/*
 * Reads all files of a history. Fails with XX001, naming the file, if one is damaged, or if log is missing after its
 * oldest file. `progress` is called after each file.
 */
STATUS archive_verify(Ctx *cx, Vfs *archive, HistoryId id, void (*progress)(void *arg, uint64_t done, uint64_t total),
                      void *arg);

/*
 * Removes the archived WAL that ends before backup `oldest` starts, in its history and that history's ancestors, the
 * oldest first. Other histories stay, and so does an ancestor's WAL beyond the fork. *out_files counts the files. With
 * `dry_run` it only counts.
 */
STATUS archive_prune(Ctx *cx, Vfs *archive, const BackupLabel *oldest, bool dry_run, uint64_t *out_files);
/* Removes the archived WAL that ends before backup `oldest` starts, in the backup's own history only. */
STATUS archive_prune_own(Ctx *cx, Vfs *archive, const BackupLabel *oldest);

/*
 * Copies the archive's keyring of history `id` into the copy of a backup, unless the copy's own keyring has more keys.
 * Call it before the store opens.
 */
STATUS archive_take_keyring(Ctx *cx, Vfs *archive, HistoryId id, const BackupLabel *label, Vfs *copy);

#endif
