/*
 * backup/packed/chain_read.c: takes each block of a chunk, or its hash, from the newest layer that has it.
 */
#include <stdlib.h>
#include <zstd.h>

#include "backup/packed/chain.h"
#include "base/minmax.h"
#include "base/try.h"

/* The full backup reads so far ahead, and all others together. */
enum { AHEAD_BYTES = 6 << 20 };

/* One of the two results is wanted. */
typedef struct Request {
    Chain *chain;
    const char *path;
    uint32_t number;
    uint64_t missing; /* the blocks that no layer has given yet */
    char *bytes;
    BlockHash *hashes;
} Request;

size_t layer_seek(const Layer *layer, const char *path)
{
    size_t low = 0;
    for (size_t high = layer->files.n; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (strcmp(layer->files.v[middle].listed.path, path) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const LayerFile *layer_find(const Layer *layer, const char *path)
{
    const size_t at = layer_seek(layer, path);
    return at < layer->files.n && strcmp(layer->files.v[at].listed.path, path) == 0 ? &layer->files.v[at] : NULL;
}

/* `items` has one of `item_bytes` for each bit of `stored`. */
static void scatter(const char *items, size_t item_bytes, uint64_t stored, uint64_t wanted, char *out)
{
    for (; stored != 0; stored &= stored - 1, items += item_bytes) {
        const unsigned block = (unsigned)__builtin_ctzll(stored);
        if ((wanted >> block & 1) != 0) {
            memcpy(out + block * item_bytes, items, item_bytes);
        }
    }
}

/* ---- a plain layer ---- */

static Status read_plain(Ctx *cx, const Request *r, Layer *layer, const LayerFile *file)
{
    const uint64_t at = (uint64_t)r->number * CHUNK_BYTES, left = file->listed.bytes - at;
    const size_t len = MIN(left, CHUNK_BYTES);
    if (layer->plain_file == NULL || strcmp(file_path(layer->plain_file), r->path) != 0) {
        file_close(layer->plain_file);
        layer->plain_file = NULL;
        TRY(vfs_open(layer->folder, r->path, FILE_READONLY, cx->err, &layer->plain_file));
    }
    memset(r->chain->unpacked + len, 0, CHUNK_BYTES - len);
    return file_read(layer->plain_file, r->chain->unpacked, len, at, cx->err);
}

static Status take_plain(Ctx *cx, const Request *r, Layer *layer, const LayerFile *file)
{
    const Status st = read_plain(cx, r, layer, file);
    TRY(st == ST_END || st == ST_FILE_NOT_FOUND ? packed_damaged(cx, layer->folder, r->path) : st);
    if (r->bytes != NULL) {
        scatter(r->chain->unpacked, BACKUP_BLOCK_BYTES, UINT64_MAX, r->missing, r->bytes);
        return ST_OK;
    }
    for (uint64_t bits = r->missing; bits != 0; bits &= bits - 1) {
        const size_t block = (size_t)__builtin_ctzll(bits);
        r->hashes[block] = block_hash(r->chain->unpacked + block * BACKUP_BLOCK_BYTES);
    }
    return ST_OK;
}

/* ---- a packed layer ---- */

static size_t ahead_bytes(const Chain *chain, const Layer *layer)
{
    return AHEAD_BYTES / (layer->descriptor.info.depth == 0 ? 1 : chain->layers.n);
}

Status layer_unpack(Ctx *cx, Chain *chain, Layer *layer, const LayerChunk *chunk)
{
    const size_t n = (size_t)__builtin_popcountll(chunk->listed.stored);
    const char *frame = NULL;
    TRY(volumes_read(cx, &layer->blocks, chunk->frame_at, chunk->listed.frame_bytes, ahead_bytes(chain, layer),
                     &frame));
    const size_t len = ZSTD_decompressDCtx(chain->zstd, chain->unpacked, CHUNK_BYTES, frame, chunk->listed.frame_bytes);
    return len == n * BACKUP_BLOCK_BYTES ? ST_OK : volumes_damaged(cx, &layer->blocks, chunk->frame_at);
}

static Status take_stored(Ctx *cx, const Request *r, Layer *layer, const LayerChunk *chunk)
{
    const size_t n = (size_t)__builtin_popcountll(chunk->listed.stored);
    const char *bytes = NULL;
    if (r->bytes == NULL) {
        TRY(volumes_read(cx, &layer->hashes, chunk->hashes_at, n * sizeof(BlockHash), ahead_bytes(r->chain, layer),
                         &bytes));
        scatter(bytes, sizeof(BlockHash), chunk->listed.stored, r->missing, (char *)r->hashes);
        for (uint64_t bits = chunk->listed.stored & r->missing; bits != 0; bits &= bits - 1) {
            BlockHash *hash = &r->hashes[__builtin_ctzll(bits)];
            hash->low |= block_hash_eq(*hash, (BlockHash){0}); /* damaged, since no block of zeros is stored */
        }
        return ST_OK;
    }
    TRY(layer_unpack(cx, r->chain, layer, chunk));
    scatter(r->chain->unpacked, BACKUP_BLOCK_BYTES, chunk->listed.stored, r->missing, r->bytes);
    return ST_OK;
}

static int by_number(const void *number, const void *chunk)
{
    const uint32_t a = *(const uint32_t *)number, b = ((const LayerChunk *)chunk)->listed.number;
    return (a > b) - (a < b);
}

static Status take_packed(Ctx *cx, Request *r, Layer *layer, const LayerFile *file)
{
    const uint32_t n = file->listed.n_chunks;
    const LayerChunk *chunk =
        n > 0 ? bsearch(&r->number, layer->chunks.v + file->first_chunk, n, sizeof *chunk, by_number) : NULL;
    if (chunk != NULL) {
        TRY((chunk->listed.stored & r->missing) != 0 ? take_stored(cx, r, layer, chunk) : ST_OK);
        r->missing &= ~(chunk->listed.stored | chunk->listed.zeroed);
    }
    return ST_OK;
}

/* ---- all layers ---- */

static Status resolve(Ctx *cx, Request *r)
{
    for (size_t i = 0; i < r->chain->layers.n; i++) {
        Layer *layer = &r->chain->layers.v[i];
        const LayerFile *file = layer_find(layer, r->path);
        r->missing &= file != NULL ? chunk_blocks(file->listed.bytes, r->number) : 0;
        if (r->missing == 0) {
            break;
        }
        TRY(layer->descriptor.info.is_packed ? take_packed(cx, r, layer, file) : take_plain(cx, r, layer, file));
    }
    return ST_OK;
}

Status chain_read(Ctx *cx, Chain *chain, const char *path, uint32_t number, char out_bytes[CHUNK_BYTES])
{
    memset(out_bytes, 0, CHUNK_BYTES);
    return resolve(cx, &(Request){chain, path, number, UINT64_MAX, .bytes = out_bytes});
}

Status chain_hashes(Ctx *cx, Chain *chain, const char *path, uint32_t number, BlockHash out_hashes[CHUNK_BLOCKS])
{
    memset(out_hashes, 0, CHUNK_BLOCKS * sizeof *out_hashes);
    return resolve(cx, &(Request){chain, path, number, UINT64_MAX, .hashes = out_hashes});
}
