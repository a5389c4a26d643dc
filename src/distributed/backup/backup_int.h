/*
 * distributed/backup/backup_int.h: the requests of CALL_BACKUP. Private.
 */
#ifndef RDB_DISTRIBUTED_BACKUP_BACKUP_INT_H
#define RDB_DISTRIBUTED_BACKUP_BACKUP_INT_H

#include "session/core.h"
#include "distributed/backup/backup.h"

/* The first of a request's three bytes. The numbers are sent. */
typedef enum BackupOp {
    OP_OPEN = 1, /* with a BackupStart, and whether pages are verified */
    OP_NEXT = 2, /* answers the size (u64) and the path of the next file, or nothing */
    OP_READ = 3, /* answers its next bytes */
    OP_HOLD = 4, /* holds back the group's commits */
    OP_STOP = 5, /* answers the size of its log (u64) */
    OP_RELEASE = 6,
    OP_CLOSE = 7,
    OP_ARCHIVE = 8, /* needs no backup; with whether the archive is flushed first. Answers its state */
    OP_SIZE = 9,    /* needs no backup; answers the size of its data (u64) */
} BackupOp;
enum { BACKUP_REQUEST_BYTES = 3 };

/*
 * Appends the state of this group's archive to the answer of OP_ARCHIVE. With `flushes` it first flushes the archive.
 */
STATUS archive_serve(Session *s, bool flushes, StrBuf *answer);

/* Reads the list of member groups, in a transaction of its own. */
STATUS backup_read_members(Ctx *cx, Engine *e, GroupList *out_members);

/* Reports 08P01 for an invalid message about a backup. */
static inline Status backup_malformed(Ctx *cx)
{
    return err_set(cx->err, ST_PROTOCOL_VIOLATION, "invalid message about a backup from another group");
}

#endif
