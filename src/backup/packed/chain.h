/*
 * backup/packed/chain.h: a backup and its bases, open for reading. Each is a *layer*. One thread at a time uses a
 * chain.
 */
#ifndef RDB_BACKUP_PACKED_CHAIN_H
#define RDB_BACKUP_PACKED_CHAIN_H

#include "backup/packed/format.h"
#include "backup/packed/volumes.h"

typedef struct LayerFile {
    IndexFile listed;
    size_t first_chunk;
} LayerFile;

typedef struct LayerChunk {
    IndexChunk listed;
    uint64_t frame_at, hashes_at;
} LayerChunk;

typedef struct Layer {
    Vfs *folder;
    Descriptor descriptor;
    StrBuf base;            /* its location when this one was taken */
    VEC(LayerFile) files;   /* in the order of their paths */
    VEC(LayerChunk) chunks; /* none in a plain backup */
    Volumes blocks, hashes;
    File *plain_file; /* the last that was read; may be NULL */
} Layer;

typedef struct Chain {
    VEC(Layer) layers; /* the newest first */
    struct ZSTD_DCtx_s *zstd;
    char *unpacked; /* CHUNK_BYTES */
} Chain;

/* Reads the indexes. `folder` stays the caller's. `chain` is zero before, and needs chain_done after a failure too. */
STATUS chain_open(Ctx *cx, Vfs *folder, Chain *chain);
/* Opens a chain as chain_open does, but with only the backup in `folder` and none of its bases. */
STATUS chain_open_newest(Ctx *cx, Vfs *folder, Chain *chain);
/* Closes all layers and frees the chain's memory. It accepts a zeroed chain. */
void chain_done(Chain *chain);

/* Returns the number of the layer's files whose paths sort before `path`. */
size_t layer_seek(const Layer *layer, const char *path);
/* Returns the layer's file with that path, or NULL. */
const LayerFile *layer_find(const Layer *layer, const char *path);

/* Makes chain->unpacked the blocks that a packed layer stores of a chunk. XX001. */
STATUS layer_unpack(Ctx *cx, Chain *chain, Layer *layer, const LayerChunk *chunk);

/*
 * Reads chunk `number` of a file as the newest backup has it, taking unchanged blocks from the bases. What the backup
 * lacks reads as zeros, as does everything in a chain without layers.
 */
STATUS chain_read(Ctx *cx, Chain *chain, const char *path, uint32_t number, char out_bytes[CHUNK_BYTES]);
/* Returns the hashes of the blocks that chain_read would give for the same chunk. */
STATUS chain_hashes(Ctx *cx, Chain *chain, const char *path, uint32_t number, BlockHash out_hashes[CHUNK_BLOCKS]);

#endif
