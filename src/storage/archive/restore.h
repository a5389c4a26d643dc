/*
 * storage/archive/restore.h: recovering the copy of a backup, with the log of an archive, to a target.
 *
 * With StoreConfig.restore, store_open appends the archive's blocks to the backup's log, finds the target, cuts the log
 * there and recovers as after a crash. It reaches the target or fails, and after a failure the copy is of no use.
 */
#ifndef RDB_STORAGE_ARCHIVE_RESTORE_H
#define RDB_STORAGE_ARCHIVE_RESTORE_H

#include "storage/archive/history.h"

/* While this file exists, the directory is a restore that has not reached its target, and no server opens it. */
#define RESTORE_UNFINISHED_FILE "restore.unfinished"

typedef enum RestoreTarget {
    RESTORE_TO_END,     /* of the archive, or of the backup if there is no archive */
    RESTORE_TO_TIME,    /* the commits up to and including `time_us` */
    RESTORE_TO_LSN,     /* the records that end at `lsn` or before */
    RESTORE_BEFORE_XID, /* all before the commit of `xid` */
} RestoreTarget;

typedef struct RestoreCommit {
    TxnId xid; /* TXN_NONE = there is none */
    int64_t time_us;
    Ts ts; /* with Restore.commit_ts */
} RestoreCommit;

/* The first tables that a transaction has changed, as far as the log shows them. */
typedef struct RestoreTables {
    uint32_t n;
    ObjId v[32];
} RestoreTables;

typedef struct Restore {
    Vfs *archive;      /* NULL = none */
    HistoryId history; /* to follow; 0 = the backup's own */
    RestoreTarget target;
    int64_t time_us; /* since 1970 */
    bool wants_all;  /* the time stands for the end of several logs, so commits far beyond it fail the restore */
    Ts before_ts; /* if it is set, RESTORE_TO_TIME also ends before the first commit with this timestamp or a later one */
    Lsn lsn;
    TxnId xid;
    /*
     * With RESTORE_BEFORE_XID: store_open only searches the log, reads no page, and returns ST_END. first_left_out is
     * zero unless the transaction commits after the backup.
     */
    bool finds_only;
    /* Is the record a commit, and when was it made? Storage does not know the records of transactions. */
    bool (*commit_time)(const WalRecord *record, int64_t *out_us);
    Ts (*commit_ts)(const WalRecord *record); /* of a commit; may be NULL */
    /* Does the record change rows, and in which table? Only finds_only needs it. */
    bool (*changed_table)(const WalRecord *record, ObjId *out_table);

    /* Results. */
    Lsn reached;
    int64_t complete_us;         /* for RESTORE_TO_END: the backup and the archive have all commits up to this time */
    RestoreCommit last_restored; /* among those that were replayed */
    RestoreCommit first_left_out;
    RestoreTables tables; /* of `xid`, with finds_only */
} Restore;

#endif
