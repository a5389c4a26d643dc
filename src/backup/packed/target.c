/*
 * backup/packed/target.c: writes a packed backup, a chunk at a time.
 */
#include <limits.h>
#include <zstd.h>

#include "backup/packed/chain.h"
#include "base/minmax.h"
#include "base/try.h"
#include "os/thread.h"
#include "s3/location.h"
#include "storage/archive/side_file.h"

/* It holds the claim of the writer, and lets a bucket list the folder before the first volume is complete. */
#define UNFINISHED_FILE "unfinished"

enum { ZSTD_LEVEL = 1, CACHED_CHUNKS = BLOCKS_ASKED_MAX / CHUNK_BLOCKS + 1 };
STATIC_ASSERT(FRAME_BYTES_MAX >= ZSTD_COMPRESSBOUND(CHUNK_BYTES), "every frame fits");

typedef struct Packer {
    UnpackTarget head;
    Ctx *cx;
    Vfs *folder;
    Chain base; /* without layers for a full backup */
    Descriptor descriptor;
    Volumes blocks, hashes, index;
    StrBuf entries; /* of the index */
    ZSTD_CCtx *zstd;
    char claim[16]; /* random */
    bool has_claim, has_descriptor, is_finished;

    IndexFile file;
    size_t entry_at; /* of `file` in `entries` */
    uint64_t file_at;
    uint32_t n_hashed;                                  /* chunks of the base's file; the last ones are in: */
    BlockHash base_hashes[CACHED_CHUNKS][CHUNK_BLOCKS]; /* by their number */
    uint64_t unsent;                                    /* the blocks of `chunk` that the server has left out */
    char chunk[CHUNK_BYTES], frame[FRAME_BYTES_MAX];
} Packer;

/* ---- two writers that have both found the folder empty ---- */

static Status claim(Packer *p)
{
    File *file = NULL;
    os_random_bytes(p->claim, sizeof p->claim);
    TRY(vfs_open(p->folder, UNFINISHED_FILE, FILE_CREATE | (location_is_bucket(p->folder) ? 0 : FILE_EXCL), p->cx->err,
                 &file));
    p->has_claim = true;
    Status st = file_write(file, p->claim, sizeof p->claim, 0, p->cx->err);
    st = st == ST_OK ? file_sync(file, p->cx->err) : st;
    file_close(file);
    return st;
}

/* In a bucket the later claim replaces the earlier. Its writer must notice that before one of its volumes appears. */
static Status check_claim(Packer *p)
{
    StrBuf found;
    strbuf_init(&found, p->cx->budget);
    const Status st = side_file_read(p->cx, p->folder, UNFINISHED_FILE, &found);
    p->has_claim = st == ST_OK ? str_eq(strbuf_str(&found), (Str){p->claim, sizeof p->claim}) : st != ST_FILE_NOT_FOUND;
    strbuf_done(&found);
    if (p->has_claim) {
        return st;
    }
    err_clear(p->cx->err);
    return err_set(p->cx->err, ST_OBJECT_IN_USE, "another backup has taken \"%s\"", vfs_root(p->folder));
}

/* ---- a chunk ---- */

/* The server asks for a hash shortly before its block comes. */
static Status base_hash(Packer *p, uint64_t block, BlockHash *out_hash)
{
    const uint64_t number = block / CHUNK_BLOCKS;
    ASSERT(number + CACHED_CHUNKS >= p->n_hashed);
    for (; p->n_hashed <= number; p->n_hashed++) {
        TRY(chain_hashes(p->cx, &p->base, p->file.path, p->n_hashed, p->base_hashes[p->n_hashed % CACHED_CHUNKS]));
    }
    *out_hash = p->base_hashes[number % CACHED_CHUNKS][block % CHUNK_BLOCKS];
    return ST_OK;
}

/* P1. Moves the blocks that are to be stored to the front of the chunk. */
static Status select_blocks(Packer *p, IndexChunk *io_chunk, BlockHash out_hashes[CHUNK_BLOCKS])
{
    size_t n = 0;
    for (uint64_t bits = chunk_blocks(p->file.bytes, io_chunk->number) & ~p->unsent; bits != 0; bits &= bits - 1) {
        const size_t i = (size_t)__builtin_ctzll(bits);
        const BlockHash hash = block_hash(p->chunk + i * BACKUP_BLOCK_BYTES);
        BlockHash old = {0};
        TRY(base_hash(p, (uint64_t)io_chunk->number * CHUNK_BLOCKS + i, &old));
        if (block_hash_eq(hash, old)) {
            continue;
        }
        if (block_hash_eq(hash, (BlockHash){0})) {
            io_chunk->zeroed |= UINT64_C(1) << i;
            continue;
        }
        io_chunk->stored |= UINT64_C(1) << i;
        memmove(p->chunk + n * BACKUP_BLOCK_BYTES, p->chunk + i * BACKUP_BLOCK_BYTES, BACKUP_BLOCK_BYTES);
        out_hashes[n++] = hash;
    }
    return ST_OK;
}

static Status store_blocks(Packer *p, IndexChunk *io_chunk, const BlockHash *hashes)
{
    const size_t n = (size_t)__builtin_popcountll(io_chunk->stored);
    const size_t len = ZSTD_compress2(p->zstd, p->frame, sizeof p->frame, p->chunk, n * BACKUP_BLOCK_BYTES);
    TRY(ZSTD_isError(len) ? ctx_nomem(p->cx, CHUNK_BYTES) : ST_OK);
    io_chunk->frame_bytes = (uint32_t)len;
    TRY(p->blocks.bytes % p->blocks.volume_bytes + len >= p->blocks.volume_bytes ? check_claim(p) : ST_OK);
    TRY(volumes_append(p->cx, &p->blocks, (Str){p->frame, len}));
    return volumes_append(p->cx, &p->hashes, (Str){(const char *)hashes, n * sizeof *hashes});
}

/* The chunk ends at file_at. */
static Status end_chunk(Packer *p)
{
    const size_t len = (p->file_at - 1) % CHUNK_BYTES + 1;
    IndexChunk chunk = {.number = (uint32_t)((p->file_at - 1) / CHUNK_BYTES)};
    BlockHash hashes[CHUNK_BLOCKS];
    memset(p->chunk + len, 0, -len % BACKUP_BLOCK_BYTES);
    if (strcmp(p->file.path, BACKUP_LABEL_FILE) == 0) {
        TRY(backup_label_parse((Str){p->chunk, len}, p->cx->err, &p->descriptor.info.label));
    }
    TRY(select_blocks(p, &chunk, hashes));
    TRY(chunk.stored != 0 ? store_blocks(p, &chunk, hashes) : ST_OK);
    p->unsent = 0;
    if ((chunk.stored | chunk.zeroed) != 0) {
        strbuf_append(&p->entries, &chunk, sizeof chunk);
        p->file.n_chunks++;
    }
    return ST_OK;
}

static Status advance(Packer *p, size_t len)
{
    p->file_at += len;
    return p->file_at % CHUNK_BYTES == 0 || p->file_at == p->file.bytes ? end_chunk(p) : ST_OK;
}

/* ---- UnpackOps ---- */

static Status begin_file(UnpackTarget *target, const TarEntry *entry)
{
    Packer *p = (Packer *)target;
    p->file = (IndexFile){.bytes = entry->bytes};
    memcpy(p->file.path, entry->path, strlen(entry->path));
    p->file_at = p->n_hashed = 0;
    p->entry_at = p->entries.len;
    p->descriptor.n_files++;
    strbuf_append(&p->entries, &p->file, sizeof p->file);
    return ST_OK;
}

/* `bytes` NULL stands for zeros. */
static Status fill(Packer *p, const char *bytes, uint64_t n)
{
    for (uint64_t done = 0, len = 0; done < n; done += len) {
        const size_t at = p->file_at % CHUNK_BYTES;
        len = MIN(n - done, CHUNK_BYTES - at);
        if (bytes != NULL) {
            memcpy(p->chunk + at, bytes + done, len);
        } else {
            memset(p->chunk + at, 0, len);
        }
        TRY(advance(p, len));
    }
    return ST_OK;
}

static Status add(UnpackTarget *target, Str bytes)
{
    return fill((Packer *)target, bytes.p, bytes.len);
}

static Status add_zeros(UnpackTarget *target, uint64_t n)
{
    return fill((Packer *)target, NULL, n);
}

static Status hash_base(UnpackTarget *target, size_t n_blocks, BlockHash *out_hashes)
{
    Packer *p = (Packer *)target;
    for (size_t i = 0; i < n_blocks; i++) {
        TRY(base_hash(p, p->file_at / BACKUP_BLOCK_BYTES + i, &out_hashes[i]));
    }
    return ST_OK;
}

static Status keep_base(UnpackTarget *target, size_t n_blocks)
{
    Packer *p = (Packer *)target;
    for (size_t i = 0; i < n_blocks; i++) {
        p->unsent |= UINT64_C(1) << (p->file_at / BACKUP_BLOCK_BYTES % CHUNK_BLOCKS);
        TRY(advance(p, BACKUP_BLOCK_BYTES));
    }
    return ST_OK;
}

static Status end_file(UnpackTarget *target)
{
    Packer *p = (Packer *)target;
    ASSERT(p->file_at == p->file.bytes);
    TRY(p->entries.failed ? ctx_nomem(p->cx, p->entries.len) : ST_OK);
    memcpy(p->entries.p + p->entry_at, &p->file, sizeof p->file);
    return ST_OK;
}

static Status write_descriptor(Packer *p, Str manifest_text)
{
    char path[PATH_MAX];
    const Layer *base = p->base.layers.n > 0 ? &p->base.layers.v[0] : NULL;
    Descriptor *d = &p->descriptor;
    d->blocks_bytes = p->blocks.bytes;
    d->hashes_bytes = p->hashes.bytes;
    d->index_bytes = p->index.bytes;
    d->index_hash = backup_hash(strbuf_str(&p->entries));
    d->base_id = base != NULL ? base->descriptor.info.id : 0;
    d->info = (BackupInfo){.label = d->info.label,
                           .id = backup_hash(manifest_text),
                           .stored_bytes = d->blocks_bytes + d->hashes_bytes + d->index_bytes,
                           .full_us = base != NULL ? base->descriptor.info.full_us : d->info.label.stop_us,
                           .depth = (uint32_t)p->base.layers.n,
                           .is_packed = true};
    p->has_descriptor = true;
    return descriptor_write(p->cx, p->folder, *d, base != NULL ? location_absolute(base->folder, path) : "");
}

static Status finish(UnpackTarget *target, Str manifest_text)
{
    Packer *p = (Packer *)target;
    TRY(begin_file(target, &(TarEntry){.path = MANIFEST_FILE, .bytes = manifest_text.len}));
    TRY(add(target, manifest_text));
    TRY(end_file(target));
    TRY(check_claim(p));
    TRY(volumes_finish(p->cx, &p->blocks));
    TRY(volumes_finish(p->cx, &p->hashes));
    TRY(volumes_append(p->cx, &p->index, strbuf_str(&p->entries)));
    TRY(volumes_finish(p->cx, &p->index));
    const Status st = vfs_unlink(p->folder, UNFINISHED_FILE, p->cx->err);
    TRY(location_keeps_object(p->folder, st) ? ST_OK : st); /* only the descriptor counts */
    err_clear(p->cx->err);
    TRY(vfs_sync_dir(p->folder, "", p->cx->err));
    TRY(write_descriptor(p, manifest_text)); /* P2 */
    p->is_finished = true;
    return ST_OK;
}

/* It stops at the first failure: what is left is harmless by P2, and each call to a service that is down takes seconds. */
static Status remove_files(Packer *p)
{
    const Status st = p->has_descriptor ? vfs_unlink(p->folder, PACKED_DESCRIPTOR_FILE, NULL) : ST_OK;
    TRY(st == ST_FILE_NOT_FOUND ? ST_OK : st);
    TRY(volumes_remove(&p->blocks));
    TRY(volumes_remove(&p->hashes));
    TRY(volumes_remove(&p->index));
    return vfs_unlink(p->folder, p->has_descriptor ? PACKED_DESCRIPTOR_FILE ".new" : UNFINISHED_FILE, NULL);
}

static void close_packer(UnpackTarget *target)
{
    Packer *p = (Packer *)target;
    if (p->has_claim && !p->is_finished) {
        (void)remove_files(p);
    }
    volumes_done(&p->blocks);
    volumes_done(&p->hashes);
    volumes_done(&p->index);
    strbuf_done(&p->entries);
    chain_done(&p->base);
    ZSTD_freeCCtx(p->zstd);
    mem_free(p->cx->budget, p, sizeof *p);
}

static const UnpackOps PACKER_OPS = {.begin_file = begin_file,
                                     .add = add,
                                     .add_zeros = add_zeros,
                                     .hash_base = hash_base,
                                     .keep_base = keep_base,
                                     .end_file = end_file,
                                     .finish = finish,
                                     .close = close_packer};

/* ---- the beginning ---- */

static Status open_base(Packer *p, Vfs *base)
{
    TRY(chain_open(p->cx, base, &p->base));
    if (p->base.layers.n > BACKUP_DEPTH_MAX) {
        return err_set(p->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "at most %d incremental backups can follow a full one",
                       BACKUP_DEPTH_MAX);
    }
    for (size_t i = 0; i < p->base.layers.n; i++) {
        Layer *layer = &p->base.layers.v[i];
        TRY(volumes_check(p->cx, &layer->blocks));
        TRY(volumes_check(p->cx, &layer->hashes));
    }
    return ST_OK;
}

static Status begin(Packer *p, Vfs *base)
{
    p->zstd = ZSTD_createCCtx();
    TRY(p->zstd != NULL ? ST_OK : ctx_nomem(p->cx, CHUNK_BYTES));
    (void)ZSTD_CCtx_setParameter(p->zstd, ZSTD_c_compressionLevel, ZSTD_LEVEL);
    (void)ZSTD_CCtx_setParameter(p->zstd, ZSTD_c_checksumFlag, 1);
    TRY(claim(p));
    return base != NULL ? open_base(p, base) : ST_OK;
}

Status packed_target_new(Ctx *cx, Vfs *folder, Vfs *base, uint64_t volume_bytes, UnpackTarget **out_target)
{
    Packer *p = mem_alloc0(cx->budget, sizeof *p);
    if (p == NULL) {
        return ctx_nomem(cx, sizeof *p);
    }
    p->head.ops = &PACKER_OPS;
    p->cx = cx;
    p->folder = folder;
    p->descriptor.volume_bytes = volume_bytes;
    strbuf_init(&p->entries, cx->budget);
    volumes_init(&p->blocks, cx->budget, folder, BLOCKS_STREAM, volume_bytes, 0);
    volumes_init(&p->hashes, cx->budget, folder, HASHES_STREAM, volume_bytes, 0);
    volumes_init(&p->index, cx->budget, folder, INDEX_STREAM, volume_bytes, 0);
    const Status st = begin(p, base);
    if (st != ST_OK) {
        close_packer(&p->head);
        return st;
    }
    *out_target = &p->head;
    return ST_OK;
}
