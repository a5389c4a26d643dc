/*
 * backup/packed/volumes.h: a stream of bytes in the files NAME.0, NAME.1 and so on, since an object's size is limited.
 */
#ifndef RDB_BACKUP_PACKED_VOLUMES_H
#define RDB_BACKUP_PACKED_VOLUMES_H

#include "base/ctx.h"
#include "base/str.h"
#include "os/file.h"

/* It is either written or read. */
typedef struct Volumes {
    Vfs *folder;
    const char *name;
    uint64_t volume_bytes, bytes;
    File *file;      /* NULL = none is open */
    uint64_t number; /* of that volume, when reading */
    StrBuf window;   /* what was read last */
    uint64_t window_at;
} Volumes;

/* Initializes a stream of `bytes` bytes for reading, or with 0 for writing. `name` must be static. */
void volumes_init(Volumes *v, Budget *budget, Vfs *folder, const char *name, uint64_t volume_bytes, uint64_t bytes);
/* Closes the open volume and frees the read buffer. It accepts a zeroed stream. */
void volumes_done(Volumes *v);

/* Appends bytes to the stream. A volume that is full is synced, and the next one is created. */
STATUS volumes_append(Ctx *cx, Volumes *v, Str bytes);
/* Syncs and closes the current volume. That makes the contents durable, but not the names. */
STATUS volumes_finish(Ctx *cx, Volumes *v);
/* Removes what has been written, and stops at the first failure. */
STATUS volumes_remove(Volumes *v);

/*
 * Reads `len` bytes at `offset`; *out_bytes is valid until the next call. Sequential reads increase the read-ahead up
 * to `ahead_bytes_max`. Fails with XX001 if a volume is missing or too short.
 */
STATUS volumes_read(Ctx *cx, Volumes *v, uint64_t offset, size_t len, size_t ahead_bytes_max, const char **out_bytes);
/* Fails with XX001 if a volume is missing or too short. It accepts a zeroed stream. */
STATUS volumes_check(Ctx *cx, Volumes *v);
/* Fails with XX001, naming the volume that holds `offset`. */
Status volumes_damaged(Ctx *cx, const Volumes *v, uint64_t offset);

#endif
