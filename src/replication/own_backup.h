/*
 * replication/own_backup.h: BASE_BACKUP in a session of the engine's own, with an Unpacker in place of a client.
 */
#ifndef RDB_REPLICATION_OWN_BACKUP_H
#define RDB_REPLICATION_OWN_BACKUP_H

#include "backup/unpack.h"
#include "session/session.h"

typedef struct OwnBackup {
    Ctx *cx; /* the unpacker's; it has an arena */
    Unpacker *unpacker;
    int32_t pid; /* for the session */
    bool is_incremental;
    bool is_recorded; /* result: rustdb_backups has its outcome */
} OwnBackup;

/*
 * Takes a base backup into the unpacker. It returns when the backup is stored, and only then does that count as done.
 */
STATUS own_backup_run(Engine *e, OwnBackup *io_backup);
/*
 * Makes all groups archive their log, in a session of the engine's own. An archive that does not work is no failure:
 * `out_problem` then names the first one, and otherwise has ST_OK.
 */
STATUS own_backup_flush_archives(Ctx *cx, Engine *e, int32_t pid, Error *out_problem);

#endif
