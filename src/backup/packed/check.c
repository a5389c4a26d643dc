/*
 * backup/packed/check.c: reads one layer back, in as many steps as the caller likes.
 */
#include "backup/packed/chain.h"
#include "base/try.h"
#include "os/thread.h"

enum { HASHES_AHEAD_BYTES = 1 << 20 };

/* The hashes have no checksum of their own, so they are computed again. */
static Status check_chunk(Ctx *cx, Chain *chain, Layer *layer, const LayerChunk *chunk)
{
    const size_t n = (size_t)__builtin_popcountll(chunk->listed.stored);
    const char *stored = NULL;
    TRY(layer_unpack(cx, chain, layer, chunk));
    TRY(volumes_read(cx, &layer->hashes, chunk->hashes_at, n * sizeof(BlockHash), HASHES_AHEAD_BYTES, &stored));
    for (size_t i = 0; i < n; i++) {
        const BlockHash hash = block_hash(chain->unpacked + i * BACKUP_BLOCK_BYTES);
        if (memcmp(&hash, stored + i * sizeof hash, sizeof hash) != 0) {
            return volumes_damaged(cx, &layer->hashes, chunk->hashes_at + i * sizeof hash);
        }
    }
    return ST_OK;
}

static Status check_layer(Ctx *cx, Chain *chain, uint64_t bytes, int64_t deadline_us, PackedCheck *io_check)
{
    Layer *layer = chain->layers.v;
    io_check->base_id = layer->descriptor.base_id;
    TRY(volumes_check(cx, &layer->blocks));
    TRY(volumes_check(cx, &layer->hashes));
    for (uint64_t done = 0; io_check->next_chunk < layer->chunks.n; io_check->next_chunk++) {
        const LayerChunk *chunk = &layer->chunks.v[io_check->next_chunk];
        if (done > 0 && (done >= bytes || os_monotonic_us() > deadline_us)) {
            return ST_OK;
        }
        TRY(ctx_interrupted(cx));
        TRY(chunk->listed.stored != 0 ? check_chunk(cx, chain, layer, chunk) : ST_OK);
        done += chunk->listed.frame_bytes;
    }
    io_check->next_chunk = 0;
    return ST_OK;
}

Status packed_check(Ctx *cx, Vfs *folder, uint64_t bytes, int64_t deadline_us, PackedCheck *io_check)
{
    Chain chain = {0};
    Status st = chain_open_newest(cx, folder, &chain);
    st = st == ST_OK ? check_layer(cx, &chain, bytes, deadline_us, io_check) : st;
    chain_done(&chain);
    return st;
}
