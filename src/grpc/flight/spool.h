/*
 * grpc/flight/spool.h: the messages of a result that waits for its DoGet: in memory if it is small, else in a file.
 */
#ifndef RDB_GRPC_FLIGHT_SPOOL_H
#define RDB_GRPC_FLIGHT_SPOOL_H

#include "base/ctx.h"
#include "base/str.h"
#include "os/temp.h"

/*
 * The messages are those in `file`, then those in `memory`. It does not move, and a zeroed one may be given to
 * spool_done.
 */
typedef struct Spool {
    Vfs *vfs;
    TempQuota quota;
    TempFile *file;
    uint64_t file_bytes, read_bytes;
    StrBuf memory;
} Spool;

/* Initializes an empty spool whose file may grow to `limit_bytes`. A negative limit allows any size. */
void spool_init(Spool *s, Budget *budget, Vfs *vfs, int64_t limit_bytes);
/* Frees the spool's memory, removes its file, and zeroes it. */
void spool_done(Spool *s);
/* Adds whole gRPC messages. Fails with 53400 beyond the limit. */
STATUS spool_add(Spool *s, Ctx *cx, Str messages);
/* Appends the next one or more whole messages. ST_END: none is left. */
STATUS spool_next(Spool *s, Ctx *cx, StrBuf *out);

#endif
