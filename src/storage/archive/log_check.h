/*
 * storage/archive/log_check.h: finds how far the archived WAL of one history is intact and without gaps. It needs no
 * key, and writes nothing.
 *
 * A *run* is a sequence of intact files of which each continues the one before. A check remembers what it has read, so the next one
 * reads the new files, and a bounded share of the others in turn. It notices a missing file at once.
 */
#ifndef RDB_STORAGE_ARCHIVE_LOG_CHECK_H
#define RDB_STORAGE_ARCHIVE_LOG_CHECK_H

#include "storage/archive/archive_file.h"

enum { CHECK_REREAD_BYTES = 256 << 20 }; /* by one check, of each log and of the backups */

typedef struct CheckPass {
    uint64_t number;     /* selects the files that are read again; 0 = none */
    int64_t deadline_us; /* monotonic; after it, the check ends with ST_WOULD_BLOCK before it reads a new file */
} CheckPass;

typedef struct CheckedFile {
    ArchiveEntry entry;
    Status verdict; /* ST_OK, ST_CORRUPTED, S3_COLD, or ST_END: it has not been read */
    uint32_t bytes;
    Lsn start, end;
    uint64_t first_chain, last_checksum;
    int64_t complete_us;
} CheckedFile;
typedef VEC(CheckedFile) CheckedFiles;

/* The run that contains a given position. */
typedef struct LogRun {
    Lsn start;           /* LSN_MAX: there is none */
    int64_t complete_us; /* 0 = not known */
    bool is_behind;      /* the position is not archived yet */
    bool is_cut_off;     /* later log does not continue the position */
    bool follows_cold;   /* some of the log before it is in cold storage */
} LogRun;

typedef struct LogCheck {
    HistoryId history;
    Lsn oldest, position; /* the log from `oldest` on is checked */
    CheckedFiles files;   /* empty at first, with a budget; the caller frees it */
    LogRun run;           /* result, for `position` */
} LogCheck;

/*
 * Checks the archived WAL of io_check->history, and sets io_check->run. Damage does not fail the call: the first damage
 * found is stored in `io_damage`, unless that has an error already.
 */
STATUS log_check_run(Ctx *cx, Vfs *archive, CheckPass pass, LogCheck *io_check, Error *io_damage);

/*
 * Returns ST_OK if `st` means a damaged or missing file, after moving the error to `io_damage` unless that has one
 * already. Returns any other status unchanged.
 */
STATUS check_note_damage(Ctx *cx, Status st, Error *io_damage);

#endif
