/*
 * replication/backup.h: BASE_BACKUP, and the physical commands that pg_basebackup sends beside it.
 */
#ifndef RDB_REPLICATION_BACKUP_H
#define RDB_REPLICATION_BACKUP_H

#include "backup/checksum.h"
#include "backup/start.h"
#include "replication/run.h"

extern const ReplCommandDef REPL_BASE_BACKUP_DEF;
extern const ReplCommandDef REPL_CREATE_PHYSICAL_SLOT_DEF, REPL_DROP_PHYSICAL_SLOT_DEF, REPL_START_PHYSICAL_DEF;

/* ---- backup_options.c ---- */

typedef struct BackupOptions {
    const char *label;
    BackupStart start;
    bool reports_progress, verifies, is_discarded;
    bool has_manifest, encodes_paths;
    bool is_sparse; /* runs of zeros are sent as their length */
    bool is_delta;  /* so are runs of pages that the client has */
    ChecksumKind checksum;
    uint32_t max_bytes_per_s; /* 0 = no limit */
} BackupOptions;

/* Parses the options of BASE_BACKUP and fills in the defaults. Fails for repeated, invalid or conflicting options. */
STATUS backup_options_read(const ReplCommand *command, Error *err, BackupOptions *out_options);

/* ---- physical.c ---- */

/*
 * The log that pg_basebackup is told to stream for a backup that starts at `start`: PLACEHOLDER_BYTES from the result
 * on. The real log is among the backup's files.
 */
enum { PLACEHOLDER_BYTES = 8 };
/*
 * Returns the position from which pg_basebackup is told to stream, for a backup that starts at `start`. It is the start
 * of the next PostgreSQL segment.
 */
Lsn placeholder_position(Lsn start);

#endif
