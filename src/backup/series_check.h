/*
 * backup/series_check.h: reads the scheduled backups and the archive back, and finds the span of time that they
 * restore.
 *
 * C1  A backup is *intact* if all that it and its bases store has been read with the right checksums.
 * C2  The span has the newest intact backup. Each backup in it is intact and has the same format and groups, and the log of each
 *     group is one run from the first backup to the end of the span.
 * C3  A check reads what is new and a bounded share of the rest, writes nothing, and needs no key.
 */
#ifndef RDB_BACKUP_SERIES_CHECK_H
#define RDB_BACKUP_SERIES_CHECK_H

#include "backup/series.h"
#include "storage/archive/log_check.h"

/* What earlier checks of the same folder and archive have read. Zero at first. */
typedef struct SeriesMemory {
    VEC(struct CheckedBackup) backups; /* in the order of the series */
    VEC(struct CheckedLog) logs;       /* in the order of the groups */
} SeriesMemory;

typedef struct SeriesCheck {
    Vfs *folder, *archive; /* the archive may be NULL */
    const Series *series;
    int64_t retained_us; /* as `since_us` of series_expire; 0 = nothing expires */
    bool log_may_leave;  /* archive_command may have moved it, so that what is missing is no damage */
    CheckPass pass;

    /* Results. */
    int64_t from_us, until_us; /* the span; 0 = there is none */
    uint32_t n_intact;
    bool is_behind;                /* the archive has not reached the newest intact backup */
    bool needs_backup, needs_full; /* without one, later commits cannot be restored */
    Error damage;                  /* the first that was found, or ST_OK */
} SeriesCheck;

/*
 * Checks the series and its archive, and sets the results in *io_check. Damage is a result, not a failure. Returns
 * ST_WOULD_BLOCK, without an error, if the deadline has passed; the next call goes on from there.
 */
STATUS series_check(Ctx *cx, SeriesMemory *memory, SeriesCheck *io_check);
/* Forgets what earlier checks have read, and frees all memory. */
void series_memory_reset(SeriesMemory *memory);

#endif
