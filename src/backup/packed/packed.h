/*
 * backup/packed/packed.h: backups that are compressed, are written front to back, and can build on an earlier one.
 *
 * A *plain* backup is a data directory with a manifest. A *packed* backup has the same files, cut into *blocks* of the
 * size of a page. An *incremental* one is a packed one that stores only the blocks which differ from those of its
 * *base*, a backup of any kind. With its base, the base of that and so on it forms a *chain*, which ends in a *full*
 * backup.
 *
 * P1  A block is left out only if it has the hash of the base's block at the same place. So nothing depends on LSNs, keys or nodes.
 * P2  The descriptor is written last, when all else is durable. A folder without it is no backup.
 * P3  A base is known by the hash of its manifest, so no other backup can take its place.
 */
#ifndef RDB_BACKUP_PACKED_PACKED_H
#define RDB_BACKUP_PACKED_PACKED_H

#include "backup/unpack.h"
#include "storage/archive/backup_label.h"

#define PACKED_DESCRIPTOR_FILE "packed_backup"

enum { BACKUP_DEPTH_MAX = 200, PACKED_VOLUME_BYTES = 1 << 30 };

typedef struct BackupInfo {
    BackupLabel label;
    uint64_t id;           /* P3 */
    uint64_t stored_bytes; /* without its bases; of a plain backup, with its holes */
    int64_t full_us;       /* label.stop_us of the full backup of its chain */
    uint32_t depth;        /* the number of its bases; 0 = it is full */
    uint32_t is_packed;
} BackupInfo;
STATIC_ASSERT(sizeof(BackupInfo) == 72, "on-disk format");

/*
 * Reads the summary of a backup of any kind. Returns ST_END, without an error, if the folder has no complete backup,
 * and fails with XX001 if it is damaged.
 */
STATUS backup_read_info(Ctx *cx, Vfs *folder, BackupInfo *out_info);

/*
 * Opens the files of a backup of any kind, to be read by one thread. The errors of a packed one are XX001 if it is
 * damaged, and 58P01 if a base is missing. `folder` stays the caller's.
 */
STATUS backup_open_files(Ctx *cx, Vfs *folder, Vfs **out_files);

typedef struct PackedCheck {
    size_t next_chunk; /* 0 at first, and again after the last */
    uint64_t base_id;  /* result */
} PackedCheck;

/*
 * Checks what a packed backup stores itself, without its bases: descriptor, index, the size of each volume, and the
 * checksums of the next chunks, until `bytes` are read or the monotonic `deadline_us` has passed. After XX001 the next
 * call meets the same chunk.
 */
STATUS packed_check(Ctx *cx, Vfs *folder, uint64_t bytes, int64_t deadline_us, PackedCheck *io_check);

/*
 * Creates a target that writes a packed backup into an empty folder, which must outlive it. `base` is the folder of the
 * base backup, or NULL for a full backup.
 */
STATUS packed_target_new(Ctx *cx, Vfs *folder, Vfs *base, uint64_t volume_bytes, UnpackTarget **out_target);

#endif
