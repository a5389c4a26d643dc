/*
 * audit/audit_int.h: what the files of audit/ share. README.md has the invariants.
 */
#ifndef RDB_AUDIT_AUDIT_INT_H
#define RDB_AUDIT_AUDIT_INT_H

#include "audit/audit.h"
#include "audit/reader.h"
#include "base/map.h"
#include "base/try.h"
#include "os/thread.h"

#define AUDIT_SECOND_US INT64_C(1000000)
#define AUDIT_DAY_US (86400 * AUDIT_SECOND_US)

/* The statement of the record that announces the removal of old files. Its object is the head of what is removed. */
#define AUDIT_PRUNED "removal of old records by audit_retention"

/* ---- SHA-256 (hash.c) ---- */

typedef struct AuditHasher AuditHasher; /* for one thread at a time */
/* Creates a reusable SHA-256 context. */
STATUS audit_hasher_new(Error *err, AuditHasher **out_hasher);
/* Frees a hasher, which may be NULL. */
void audit_hasher_free(AuditHasher *hasher);
/* Computes the SHA-256 of a line. */
STATUS audit_hash(AuditHasher *hasher, Str line, Error *err, AuditHash *out_hash);

/* ---- files (files.c, reader.c) ---- */

/* Writes the path, relative to the data directory, of the file whose first record is `first_seq`. */
void audit_file_path(uint64_t first_seq, char out_path[AUDIT_PATH_BYTES]);

/* Files by their first records, in ascending order. */
typedef struct AuditFiles {
    const uint64_t *first_seqs;
    size_t n;
} AuditFiles;
/* Lists the files of the audit log, in `arena`. The list is empty if the directory is missing. */
STATUS audit_files_list(Vfs *vfs, Arena *arena, Error *err, AuditFiles *out_files);
/* Creates a reader, in `arena`, of exactly these files. */
STATUS audit_reader_over(Vfs *vfs, AuditFiles files, Arena *arena, Error *err, AuditReader **out_reader);

/* What a file holds up to the first thing that a crash can have left: an incomplete last line, or a hole of zeros. */
typedef struct AuditFileFacts {
    uint64_t bytes; /* 0 = no line */
    AuditHead head;
    int64_t first_us, last_us; /* of its first and last line; 0 if that is not a record */
} AuditFileFacts;
/* Reads the file that begins with `first_seq`, and describes its intact part. */
STATUS audit_file_scan(const AuditOptions *o, uint64_t first_seq, Error *err, AuditFileFacts *out_facts);
/* Appends what the file has from `offset` on to a file of the same name with ".torn", and cuts it off. Both durably. */
STATUS audit_file_cut(const AuditOptions *o, File *file, uint64_t offset, uint64_t size, Error *err);
/* Writes the range again, which a failed sync has left in an unknown state. */
STATUS audit_file_rewrite(File *file, uint64_t from, uint64_t to, Error *err);

/* ---- the writer (log.c, logins.c, refusals.c, reserve.c, upkeep.c) ---- */

typedef struct RefusalName {
    char text[AUDIT_NAME_BYTES];
    size_t len;
} RefusalName;

/* The refusals of one kind in the current second. */
typedef struct Refusals {
    int64_t second_ends_us; /* monotonic */
    uint32_t written;
    uint64_t counted;
    /* Of the counted ones. A name is empty unless all of them have the same. */
    AuditClass cls;
    RefusalName role, address, protocol, database, sqlstate;
} Refusals;

/* The successful logins, or the refused clients, of the current period. */
typedef struct Logins {
    const char *noun;       /* in the record of a count */
    int64_t period_ends_us; /* monotonic */
    uint32_t written;       /* records, up to AUDIT_SINGLES_PER_PERIOD */
    U64Map clients;         /* the hash of a client -> ClientCount */
} Logins;

struct AuditLog {
    AuditOptions options;
    Mutex mutex; /* guards all but the last group of fields. It is not held during audit_sync's file_sync */
    Cond synced, work;
    AuditHasher *hasher;
    char *line; /* AUDIT_LINE_BYTES */

    bool is_open; /* `head` is that of the files */
    AuditHead head;
    uint64_t durable_seq;
    _Atomic uint64_t failures; /* relaxed: a count that publishes nothing */
    bool syncing;              /* a thread is in file_sync, so `file` must stay */
    bool failing;              /* the server's log has been told of a failure, and not yet that it is over */

    File *file; /* the newest; NULL = the next record begins a file */
    uint64_t file_seq, file_bytes, durable_bytes;
    int64_t file_begun_us;
    bool has_fragment;  /* a failed write may have left bytes beyond file_bytes */
    bool needs_rewrite; /* a sync has failed */
    bool reserve_is_whole;
    uint64_t reserve_bytes; /* when it was whole last; 0 = not since the start */

    Refusals refusals[AUDIT_REFUSAL_KINDS];
    Logins logins, refused_clients;
    int64_t retention_us;
    bool upkeep_sleeps, stopping;

    /* Of the one thread that does the upkeep. */
    OsThread *thread;
    uint64_t logged_seq;
    int64_t log_head_at_us; /* monotonic */
    int64_t oldest_us;      /* no file ends before this time */
};

/* Opens the log, and repairs it after a crash, unless it is open already. */
STATUS audit_open_locked(AuditLog *log, Error *err);
/*
 * Does the work of audit_append for a caller that holds the mutex. On a full disk it releases reserved space, as far as
 * `share` allows, and retries.
 */
STATUS audit_append_locked(AuditLog *log, const AuditRecord *record, AuditShare share, Error *err, uint64_t *out_seq);
/* Makes the newest file durable and closes it. May release the mutex for a while. */
STATUS audit_end_file_locked(AuditLog *log, Error *err);
/* Tells the upkeep that there is something to do within a second. */
void audit_wake_upkeep_locked(AuditLog *log);
/*
 * Writes the records of the seconds that are over, or with `all` of the current one too. True: some are still counted.
 */
bool audit_flush_refusals_locked(AuditLog *log, bool all);
/* Sets up the counts of logins and of refused clients. */
void audit_logins_init(AuditLog *log);
/* Begins a new period if one is due. Returns whether the period has room for another record, and takes that room. */
bool audit_logins_admit_locked(AuditLog *log, Logins *l);
/* Records or counts, by its client, an event that audit_logins_admit_locked has not admitted. *out_seq 0: it was counted. */
STATUS audit_logins_limit_locked(AuditLog *log, Logins *l, const AuditRecord *record, AuditShare share, Error *err,
                                 uint64_t *out_seq);
/* Writes the counts of the periods that are over, or with `all` of the current ones too, and frees them. */
void audit_flush_logins_locked(AuditLog *log, bool all);
/* Allocates the reserve, unless it is whole or the disk is nearly full. */
void audit_reserve_fill_locked(AuditLog *log);
/* Gives a part of the reserve back to the file system. False: nothing is left of that share. */
bool audit_reserve_release_locked(AuditLog *log, AuditShare share);
/* Ends the thread, and does the upkeep that must not be left undone. */
void audit_upkeep_stop(AuditLog *log);

#endif
