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

/* `bytes` is 0 for writing. `name` is static. */
void volumes_init(Volumes *v, Budget *budget, Vfs *folder, const char *name, uint64_t volume_bytes, uint64_t bytes);
void volumes_done(Volumes *v); /* a zeroed one is allowed */

STATUS volumes_append(Ctx *cx, Volumes *v, Str bytes);
STATUS volumes_finish(Ctx *cx, Volumes *v); /* makes the contents durable, but not the names */
/* Removes what has been written, and stops at the first failure. */
STATUS volumes_remove(Volumes *v);

/* *out_bytes is valid until the next call. While reads follow each other, it reads ahead more, up to `ahead_bytes_max`. XX001. */
STATUS volumes_read(Ctx *cx, Volumes *v, uint64_t offset, size_t len, size_t ahead_bytes_max, const char **out_bytes);
/* XX001 if a volume is missing or too short. A zeroed one is allowed. */
STATUS volumes_check(Ctx *cx, Volumes *v);
/* XX001, naming the volume that has this offset. */
Status volumes_damaged(Ctx *cx, const Volumes *v, uint64_t offset);

#endif
