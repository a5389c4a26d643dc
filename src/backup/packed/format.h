/*
 * backup/packed/format.h: what a packed backup stores. README.md has the tables.
 */
#ifndef RDB_BACKUP_PACKED_FORMAT_H
#define RDB_BACKUP_PACKED_FORMAT_H

#include "backup/packed/packed.h"

/* The three streams (volumes.h). */
#define BLOCKS_STREAM "blocks"
#define HASHES_STREAM "hashes"
#define INDEX_STREAM "index"

/* The stored blocks of a chunk are one zstd frame. A file's last block is filled with zeros. */
enum {
    CHUNK_BLOCKS = 64,
    CHUNK_BYTES = CHUNK_BLOCKS * BACKUP_BLOCK_BYTES,
    FRAME_BYTES_MAX = CHUNK_BYTES + CHUNK_BYTES / 64
};

typedef struct Descriptor {
    uint64_t magic;
    uint32_t format, n_files;
    BackupInfo info;
    uint64_t base_id;
    uint64_t volume_bytes, blocks_bytes, hashes_bytes, index_bytes;
    uint64_t index_hash;
} Descriptor;
STATIC_ASSERT(sizeof(Descriptor) == 136, "on-disk format");

typedef struct IndexFile {
    char path[BACKUP_PATH_BYTES];
    uint32_t n_chunks; /* that follow it in the index */
    uint64_t bytes;
} IndexFile;
STATIC_ASSERT(sizeof(IndexFile) == 112, "on-disk format");

/* A block in neither mask, or of a chunk that is not listed, is the base's. Where the base has none, it is zeros. */
typedef struct IndexChunk {
    uint32_t number, frame_bytes;
    uint64_t stored, zeroed; /* a bit for each block */
} IndexChunk;
STATIC_ASSERT(sizeof(IndexChunk) == 24, "on-disk format");

/* Returns a mask of the blocks that a file of `file_bytes` has in chunk `number`. */
static inline uint64_t chunk_blocks(uint64_t file_bytes, uint32_t number)
{
    const uint64_t start = (uint64_t)number * CHUNK_BYTES;
    const uint64_t n = file_bytes > start ? (file_bytes - start - 1) / BACKUP_BLOCK_BYTES + 1 : 0;
    return n >= CHUNK_BLOCKS ? UINT64_MAX : (UINT64_C(1) << n) - 1;
}

/* Sets magic and format, and adds its own size to info.stored_bytes. `base` is a location, or "". */
STATUS descriptor_write(Ctx *cx, Vfs *folder, Descriptor descriptor, const char *base);
/*
 * Reads a backup's descriptor, and the location of its base into `out_base`. For a plain backup only `info` is set. The
 * statuses are those of backup_read_info.
 */
STATUS descriptor_read(Ctx *cx, Vfs *folder, Descriptor *out_descriptor, StrBuf *out_base);
/* Fails with XX001, saying that `file` of the backup is missing or damaged. It replaces any earlier error. */
Status packed_damaged(Ctx *cx, const Vfs *folder, const char *file);

#endif
