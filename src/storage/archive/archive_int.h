/*
 * storage/archive/archive_int.h: what the files of this folder share with the rest of storage. See README.md.
 */
#ifndef RDB_STORAGE_ARCHIVE_ARCHIVE_INT_H
#define RDB_STORAGE_ARCHIVE_ARCHIVE_INT_H

#include "storage/archive/backup_label.h"
#include "storage/archive/blocks.h"
#include "storage/archive/hold.h"

/* ---- history.c ---- */

typedef struct HistoryEntry {
    HistoryId id;
    Lsn fork;        /* where it leaves the entry before it; LSN_NONE for the first */
    WalPlace place;  /* of its first block */
    int64_t time_us; /* of the fork */
} HistoryEntry;
STATIC_ASSERT(sizeof(HistoryEntry) == 40, "on-disk format");

/* A history and its ancestors, the oldest first. */
typedef struct Lineage {
    uint8_t uuid[16];
    bool unsettled;
    VEC(HistoryEntry) entries;
} Lineage;

/* `name` is the file's, for errors. The lineage is empty and has a budget. ST_CORRUPTED. */
STATUS lineage_parse(Ctx *cx, Str bytes, const char *name, Lineage *io_lineage);
void lineage_write(const Lineage *lineage, StrBuf *out);
/* The index of the entry, or entries.n. */
size_t lineage_find(const Lineage *lineage, HistoryId id);

/* Begins a new history at the end of the log, whose next block goes to `place`. */
STATUS history_fork(Ctx *cx, Store *s, Lsn fork, WalPlace place);

/* Reads the lineage of a history from an archive. ST_FILE_NOT_FOUND, ST_CORRUPTED. */
STATUS lineage_read_archived(Ctx *cx, Vfs *archive, HistoryId id, Lineage *io_lineage);

/* ---- archive_state.c ---- */

typedef struct ArchiveState {
    HistoryId history;
    WalPlace next;  /* of the first block that is not archived; offset 0 = the segment's first; segment 0 = no state */
    uint64_t chain; /* of that block, unless the offset is 0 */
    uint64_t directory; /* a hash of the archive's path; 0 = nothing has been archived */
    uint64_t keyring;   /* the generation of the keyring that the archive has */
    uint64_t checksum;
} ArchiveState;
STATIC_ASSERT(sizeof(ArchiveState) == 56, "on-disk format");

/* Between analysis and wal_start_append, which would remove the segments that wait for the archive. */
STATUS archive_state_load(Ctx *cx, Store *s);
/* Holds all the log that there is. These three are called by one thread at a time. */
STATUS archive_state_begin(Ctx *cx, Store *s);
STATUS archive_state_save(Ctx *cx, Store *s, ArchiveState state);
STATUS archive_state_remove(Ctx *cx, Store *s);
/* The state in a directory's file; zero if it is missing or damaged. */
STATUS archive_state_read(Ctx *cx, Vfs *directory, ArchiveState *out_state);
/* For an error of a full disk: says so if the log cannot be recycled because archiving fails. */
void archive_hint_if_stuck(Store *s, Error *err);

/* ---- logged_state.c: the same in a cluster, where `next` is a stream_place ---- */

/* Logs the state, after making it *changed unless that is NULL. Does not wait for the record. */
STATUS archive_state_log(Ctx *cx, Store *s, const ArchiveState *changed);
STATUS archive_state_replay(void *store, Ctx *cx, const WalRecord *rec); /* a ReplayFn */
/*
 * Are the records of archive_state_log all that is not archived, up to `until`? Archiving them would log another such
 * record, without end.
 */
bool archive_state_is_idle(Store *s, Lsn until);
/* Holds the log that no checkpoint has given up, and returns its beginning. */
WalPlace archive_state_hold_all(Store *s);

/* ---- restore.c ---- */

/*
 * If the directory is a backup: completes its log, cuts it at the target, and grows the data file. *out_end is the
 * target, beyond which recovery ignores records; LSN_MAX for any other directory.
 */
STATUS restore_prepare(Ctx *cx, Store *s, Lsn *out_end);
/* After redo, before anything else is logged: gives a backup, or a node that was dissolved, a history of its own. */
STATUS restore_finish(Ctx *cx, Store *s);

/* ---- the store's state ---- */

struct Retention {
    Mutex mutex; /* RANK_ENGINE: down to `kept` */
    WalHold *holds;
    Lsn redo;             /* of the last complete checkpoint */
    Lsn kept;             /* what that checkpoint was told to keep; it may still be recycling */
    Lsn own_from, own_to; /* in a cluster: the last run of records that are all of archive_state_log; under `mutex` */
    _Atomic uint64_t unarchived; /* in a cluster: the LSN from which the archive needs the log; LSN_MAX = none */
    _Atomic uint64_t limit_bytes;
    _Atomic uint64_t archive_segment; /* the oldest that the archiver needs; 0 = none */
    _Atomic bool archive_fails;       /* the last attempt has */
    ArchiveState archive; /* the archiver's thread alone changes it; in a cluster replay too, under `mutex` */
    struct Archiver *_Atomic archiver;
    Lineage lineage;
    bool is_backup, was_node; /* from restore_prepare to restore_finish */
};

/* After the control file is read or made, before recovery. */
STATUS retention_open(Ctx *cx, Store *s);
void retention_close(Store *s);
STATUS history_load(Ctx *cx, Store *s);

/* ---- hold.c, for checkpoints ---- */

/* `redo`, or the earlier position that a hold wants replayed. */
Lsn holds_lower_redo(Store *s, Lsn redo);
/* The control file names `redo` now. Returns the position from which the log is kept, and ends holds above the limit. */
Lsn holds_keep_from(Store *s, Lsn redo);
/* Holds the oldest segment that no checkpoint has given up, and returns its number. */
uint64_t holds_keep_for_archive(Store *s);

#endif
