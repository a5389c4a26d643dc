/*
 * audit/audit.h: the writer of the audit log, a hash chain of records in the files of a data directory's audit/.
 *
 * All functions but audit_log_new and audit_log_free may be called from any thread. A failure to write is always
 * ST_IO_ERROR (58030), and the next call tries again.
 */
#ifndef RDB_AUDIT_AUDIT_H
#define RDB_AUDIT_AUDIT_H

#include "audit/record.h"
#include "base/observe/log.h"
#include "os/file.h"

#define AUDIT_DIRECTORY "audit"

typedef struct AuditLog AuditLog;

typedef struct AuditOptions {
    Vfs *vfs; /* of the data directory */
    Budget *budget;
    Log *log;
    bool background;     /* a thread calls audit_upkeep */
    uint64_t file_bytes; /* a file of this size is followed by a new one; 0 = the default */
    /* Returns the time before which records are really that old, whatever the clock has done. NULL trusts the clock. */
    int64_t (*cutoff_us)(void *arg, int64_t age_us);
    void *arg;
    int64_t period_us; /* of the limit on the records of logins; 0 = an hour */
} AuditOptions;

/* Creates the writer without touching a file. The log is opened, and repaired after a crash, when it is first used. */
STATUS audit_log_new(const AuditOptions *options, Error *err, AuditLog **out_log);
/* Makes all records durable, writes the head to the server's log, and frees the writer. */
void audit_log_free(AuditLog *log);
/* Returns the Vfs of the data directory, for a reader. */
Vfs *audit_log_vfs(const AuditLog *log);
/* Begins the upkeep of a log that is in use. May be called again, one call at a time. A retention of 0 is for ever. */
STATUS audit_log_start(AuditLog *log, int64_t retention_us, Error *err);
/* Removes no more files, until the next audit_log_start. */
void audit_log_keep_all(AuditLog *log);

/* How much of the log's reserve a record may use when the disk is full. */
typedef enum AuditShare {
    AUDIT_SHARE_NONE, /* refusals, which anybody can cause */
    AUDIT_SHARE_HALF,
    AUDIT_SHARE_ALL, /* records of superusers and of the server itself, who can make room */
} AuditShare;

/*
 * Writes the record to its file, where it survives the end of the process but not yet a power cut. The log chooses
 * seq, time_us and prev.
 */
STATUS audit_append(AuditLog *log, const AuditRecord *record, AuditShare share, Error *err, uint64_t *out_seq);
/*
 * Logins and refused clients each get AUDIT_SINGLES_PER_PERIOD records in a period. Beyond that, each client gets
 * AUDIT_SINGLES_PER_CLIENT more, and one record at the end of the period that counts its others (logins.c).
 */
enum { AUDIT_SINGLES_PER_PERIOD = 600, AUDIT_SINGLES_PER_CLIENT = 3, AUDIT_CLIENTS_PER_PERIOD = 200 };
/* Writes the record of a successful login as audit_append does, or only counts it. *out_seq is 0 in that case. */
STATUS audit_append_login(AuditLog *log, const AuditRecord *record, AuditShare share, Error *err, uint64_t *out_seq);
/*
 * Refusals are rate-limited by kind. Beyond AUDIT_REFUSALS_PER_SECOND they are only counted, and one record follows
 * when the second is over. A failure is reported to the server's log alone: the client is refused in any case.
 */
typedef enum AuditRefusalKind { AUDIT_REFUSED_CLIENT, AUDIT_REFUSED_STATEMENT, AUDIT_REFUSAL_KINDS } AuditRefusalKind;
enum { AUDIT_REFUSALS_PER_SECOND = 100 };
/*
 * Writes the record of a refusal as audit_append does, or only counts it if it exceeds the rate limit or cannot be
 * written.
 */
void audit_append_refusal(AuditLog *log, AuditRefusalKind kind, const AuditRecord *record);
/* Returns when the records up to `seq` are durable. Concurrent callers share a sync. */
STATUS audit_sync(AuditLog *log, uint64_t seq, Error *err);
/*
 * Gives the number and hash of the newest record, which is made durable first so that no crash can contradict the
 * answer.
 */
STATUS audit_head(AuditLog *log, Error *err, AuditHead *out_head);

/*
 * Performs the periodic work that is due: writes the counted refusals and logins, refills the reserved disk space, removes files
 * beyond the retention, syncs, and writes the head to the server's log.
 */
void audit_upkeep(AuditLog *log);

#endif
