/*
 * storage/archive/archive_int.h: what the files of this folder share with the rest of storage. See README.md.
 */
#ifndef RDB_STORAGE_ARCHIVE_ARCHIVE_INT_H
#define RDB_STORAGE_ARCHIVE_ARCHIVE_INT_H

#include "storage/archive/backup_label.h"
#include "storage/archive/backup_status.h"
#include "storage/archive/blocks.h"
#include "storage/archive/clock_log.h"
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
    uint16_t n_copies; /* so many of the last entries were begun by copies of the directory, and have lost no WAL */
    VEC(HistoryEntry) entries;
} Lineage;

/*
 * Parses a history file into *io_lineage, which must be empty and have a budget. `name` is the file's name, for errors.
 * Fails with ST_CORRUPTED.
 */
STATUS lineage_parse(Ctx *cx, Str bytes, const char *name, Lineage *io_lineage);
/* Writes the content of a history file, with its checksum, to `out`, which must be empty. */
void lineage_write(const Lineage *lineage, StrBuf *out);
/* Returns the index of the history in the lineage, or entries.n if it is not there. */
size_t lineage_find(const Lineage *lineage, HistoryId id);
/* Returns the LSN at which the lineage leaves its entry of that index, or LSN_MAX for the last. */
Lsn lineage_leaves_at(const Lineage *lineage, size_t index);

/* Begins a new history at `fork`, the end of the WAL, and saves the lineage. The next WAL block goes to `place`. */
STATUS history_fork(Ctx *cx, Store *s, Lsn fork, WalPlace place);

/* Does the same for a copy of the directory, at a position that the WAL has passed. Only the archiver calls it. */
STATUS history_fork_copy(Ctx *cx, Store *s, Lsn fork, WalPlace place);

/* Reads the lineage of a history from an archive. Fails with ST_FILE_NOT_FOUND or ST_CORRUPTED. */
STATUS lineage_read_archived(Ctx *cx, Vfs *archive, HistoryId id, Lineage *io_lineage);

/* ---- archive_state.c ---- */

/* How far the WAL has been archived. It is the content of ARCHIVE_STATE_FILE. */
typedef struct ArchiveState {
    HistoryId history;
    WalPlace next;  /* of the first block that is not archived; offset 0 = the segment's first; segment 0 = no state */
    uint64_t chain; /* of that block, unless the offset is 0 */
    uint64_t directory; /* a hash of the archive's path; 0 = nothing has been archived */
    uint64_t keyring;   /* the generation of the keyring that the archive has */
    uint64_t checksum;
} ArchiveState;
STATIC_ASSERT(sizeof(ArchiveState) == 56, "on-disk format");

/*
 * Loads the archiver's saved state, if there is one. Call it between the analysis pass of recovery and
 * wal_start_append, which would otherwise remove the segments that wait for the archive.
 */
STATUS archive_state_load(Ctx *cx, Store *s);
/*
 * Saves a first state, which retains all WAL that still exists for the archive. This and the next two functions are
 * called by one thread at a time.
 */
STATUS archive_state_begin(Ctx *cx, Store *s);
/* Makes `state` the store's archive state. It is saved in ARCHIVE_STATE_FILE, or in a cluster in the WAL. */
STATUS archive_state_save(Ctx *cx, Store *s, ArchiveState state);
/* Discards the archive state, so that WAL is no longer retained for the archive. */
STATUS archive_state_remove(Ctx *cx, Store *s);
/* Reads the archive state from a directory's file. It is all zero if the file is missing or damaged. */
STATUS archive_state_read(Ctx *cx, Vfs *directory, ArchiveState *out_state);
/* Adds a hint to a disk-full error, if the WAL cannot be recycled because archiving fails. */
void archive_hint_if_stuck(Store *s, Error *err);

/* ---- logged_state.c: the same in a cluster, where `next` is a stream_place ---- */

/*
 * Writes the archive state and the BackupStatus to the WAL, after replacing the state by *changed unless that is NULL.
 * Does not wait for the flush.
 */
STATUS archive_state_log(Ctx *cx, Store *s, const ArchiveState *changed);
/* Replays a record of archive_state_log, by adopting its state. Does nothing outside a cluster. It is a ReplayFn. */
STATUS archive_state_replay(void *store, Ctx *cx, const WalRecord *rec);
/*
 * Returns whether the unarchived WAL up to `until` has only records of archive_state_log. Archiving those would log
 * another such record, without end.
 */
bool archive_state_is_idle(Store *s, Lsn until);
/* Retains for the archive all WAL that no checkpoint has released, and returns the stream_place where it begins. */
WalPlace archive_state_hold_all(Store *s);

/* ---- copies.c: for the archiver, which alone changes the archive state ---- */

/* Begins a new history if a single server's directory is not the one that copy_record_directory has recorded. */
STATUS copy_check_directory(Ctx *cx, Store *s);
/* Records that this directory archives the store's history. Returns false if that fails, as on a full disk. */
bool copy_record_directory(Ctx *cx, Store *s);
/* Begins a new history at the end of the archived WAL of a single server, and logs `reason`. */
STATUS copy_begin_history(Ctx *cx, Store *s, const char *reason);

/* ---- clock_log.c ---- */

enum { CLOCK_JUMPS_MAX = 16 };

typedef struct ClockJump {
    int64_t before_us, after_us;
} ClockJump;

/* The body of WAL_CLOCK. Both lists have the oldest first. */
typedef struct ClockRecord {
    int64_t seen_us; /* the last reading of the clock; 0 = none */
    uint64_t n_jumps;
    ClockJump jumps[CLOCK_JUMPS_MAX];
    DoubtfulPeriods periods;
} ClockRecord;
STATIC_ASSERT(sizeof(ClockRecord) == 664, "on-disk format");

typedef struct ClockLog {
    ClockRecord record;
    bool is_running;           /* this process has made the last reading, */
    int64_t seen_boot_us;      /* at this os_boot_us */
    bool is_logged;            /* the WAL has a record, so it may get more */
    bool is_unlogged;          /* a period has changed since the last record */
    _Atomic bool is_unsettled; /* `is_unlogged`, or a period is open */
} ClockLog;

/* Logs the ClockRecord, if the store may. Does not wait for the flush. */
STATUS clock_log_write(Ctx *cx, Store *s);
/* Replays a record of clock_log_write, by adopting it. It is a ReplayFn. */
STATUS clock_log_replay(void *store, Ctx *cx, const WalRecord *rec);

/* ---- backup_status.c ---- */

/* Loads the status from its file, if there is an intact one. In a cluster, replay then replaces it. */
void backup_status_load(Store *s);

/* ---- restore.c ---- */

/*
 * Prepares a backup for recovery: completes its WAL, truncates it at the recovery target, and grows the data file.
 * *out_end is the target, beyond which recovery ignores records. For a directory that is no backup it is LSN_MAX.
 */
STATUS restore_prepare(Ctx *cx, Store *s, Lsn *out_end);
/*
 * Begins a new history if the directory is a backup or a dissolved node. Call it after redo, before anything is logged.
 */
STATUS restore_finish(Ctx *cx, Store *s);

/* ---- the store's state ---- */

/* The store's holds on the WAL, its archive state and its lineage. */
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
    BackupStatus status;  /* under `mutex` */
    ClockLog clock;       /* under `mutex` */
    struct Archiver *_Atomic archiver;
    Mutex lineage_mutex; /* RANK_LEAF. In an open store only the archiver changes `lineage`, and may read it without. */
    Lineage lineage;
    bool is_backup, was_node; /* from restore_prepare to restore_finish */
};

/*
 * Allocates s->retention and loads the store's lineage. Call it once the control file is read or made, before recovery.
 */
STATUS retention_open(Ctx *cx, Store *s);
/* Frees s->retention, if it exists, and detaches the holds that remain. */
void retention_close(Store *s);
/*
 * Loads the store's lineage from HISTORY_FILE. Without that file the store has one history, whose id comes from its
 * UUID. A salvage begins a new history without ancestors instead.
 */
STATUS history_load(Ctx *cx, Store *s);

/* ---- hold.c, for checkpoints ---- */

/* Returns the redo position for a checkpoint: `redo`, or the earlier position of a WAL_HOLD_REPLAYED hold. */
Lsn holds_lower_redo(Store *s, Lsn redo);
/*
 * Returns the position from which the WAL must be kept, once the control file names `redo`. It marks the holds that
 * exceed the limit as lost.
 */
Lsn holds_keep_from(Store *s, Lsn redo);
/* Retains for the archive the oldest segment that no checkpoint has released, and returns its number. */
uint64_t holds_keep_for_archive(Store *s);

#endif
