/*
 * backup/packed/chain_open.c: finds the bases of a backup, and reads their indexes.
 */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <zstd.h>

#include "backup/packed/chain.h"
#include "backup/verify.h"
#include "base/try.h"
#include "s3/location.h"

/* ---- the index ---- */

typedef struct IndexReader {
    Layer *layer;
    Str rest;
    uint64_t frame_at, hashes_at;
} IndexReader;

/* The functions of an IndexReader return ST_CORRUPTED without an error. */
static Status take(IndexReader *r, void *out, size_t len)
{
    if (r->rest.len < len) {
        return ST_CORRUPTED;
    }
    memcpy(out, r->rest.p, len);
    r->rest = (Str){r->rest.p + len, r->rest.len - len};
    return ST_OK;
}

static Status take_chunks(Ctx *cx, IndexReader *r, uint32_t n)
{
    for (int64_t before = -1; n > 0; n--) {
        LayerChunk chunk = {.frame_at = r->frame_at, .hashes_at = r->hashes_at};
        TRY(take(r, &chunk.listed, sizeof chunk.listed));
        TRY(chunk.listed.number > before && chunk.listed.frame_bytes <= FRAME_BYTES_MAX ? ST_OK : ST_CORRUPTED);
        TRY(VEC_PUSH(&r->layer->chunks, chunk) ? ST_OK : ctx_nomem(cx, sizeof chunk));
        before = chunk.listed.number;
        r->frame_at += chunk.listed.frame_bytes;
        r->hashes_at += (unsigned)__builtin_popcountll(chunk.listed.stored) * sizeof(BlockHash);
    }
    return ST_OK;
}

static Status take_files(Ctx *cx, IndexReader *r)
{
    const Descriptor *d = &r->layer->descriptor;
    TRY(backup_hash(r->rest) == d->index_hash ? ST_OK : ST_CORRUPTED);
    for (uint32_t i = 0; i < d->n_files; i++) {
        LayerFile file = {.first_chunk = r->layer->chunks.n};
        TRY(take(r, &file.listed, sizeof file.listed));
        const Str path = {file.listed.path, strnlen(file.listed.path, sizeof file.listed.path)};
        TRY(backup_path_is_safe(path) && file.listed.bytes / CHUNK_BYTES < UINT32_MAX ? ST_OK : ST_CORRUPTED);
        TRY(VEC_PUSH(&r->layer->files, file) ? ST_OK : ctx_nomem(cx, sizeof file));
        TRY(take_chunks(cx, r, file.listed.n_chunks));
    }
    return r->rest.len == 0 && r->frame_at == d->blocks_bytes && r->hashes_at == d->hashes_bytes ? ST_OK : ST_CORRUPTED;
}

static Status read_index(Ctx *cx, Layer *layer, Volumes *index)
{
    IndexReader r = {.layer = layer, .rest.len = index->bytes};
    TRY(volumes_read(cx, index, 0, r.rest.len, 0, &r.rest.p));
    const Status st = take_files(cx, &r);
    return st == ST_CORRUPTED ? volumes_damaged(cx, index, 0) : st;
}

static Status list_packed(Ctx *cx, Layer *layer)
{
    const Descriptor *d = &layer->descriptor;
    Volumes index;
    volumes_init(&layer->blocks, cx->budget, layer->folder, BLOCKS_STREAM, d->volume_bytes, d->blocks_bytes);
    volumes_init(&layer->hashes, cx->budget, layer->folder, HASHES_STREAM, d->volume_bytes, d->hashes_bytes);
    volumes_init(&index, cx->budget, layer->folder, INDEX_STREAM, d->volume_bytes, d->index_bytes);
    const Status st = read_index(cx, layer, &index);
    volumes_done(&index);
    return st;
}

static Status list_plain(Ctx *cx, Layer *layer)
{
    Manifest manifest;
    manifest_init(&manifest, cx->budget);
    Status st = backup_read_manifest(cx, layer->folder, &manifest);
    for (size_t i = 0; st == ST_OK && i < manifest.files.n; i++) {
        LayerFile file = {.listed.bytes = manifest.files.v[i].bytes};
        memcpy(file.listed.path, manifest.files.v[i].path, sizeof file.listed.path);
        st = VEC_PUSH(&layer->files, file) ? ST_OK : ctx_nomem(cx, sizeof file);
    }
    manifest_done(&manifest);
    return st;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const LayerFile *)a)->listed.path, ((const LayerFile *)b)->listed.path);
}

static Status list_files(Ctx *cx, Layer *layer)
{
    TRY(layer->descriptor.info.is_packed ? list_packed(cx, layer) : list_plain(cx, layer));
    if (layer->files.n > 1) {
        qsort(layer->files.v, layer->files.n, sizeof *layer->files.v, by_path);
    }
    return ST_OK;
}

/* ---- bases ---- */

/* ST_END: the base of `newer` is not there (P3). */
static Status look_for_base(Ctx *cx, const Layer *newer, const char *location, Layer *base)
{
    const BackupInfo *found = &base->descriptor.info;
    vfs_free(base->folder);
    base->folder = NULL;
    const Status st = location_open_like(cx, newer->folder, location, &base->folder);
    if (st == ST_FILE_NOT_FOUND) {
        err_clear(cx->err);
        return ST_END;
    }
    TRY(st);
    TRY(descriptor_read(cx, base->folder, &base->descriptor, &base->base));
    return found->id == newer->descriptor.base_id && found->depth + 1 == newer->descriptor.info.depth ? ST_OK : ST_END;
}

/* First beside the newer one, so that a chain can be moved or copied as a whole. */
static Status find_base(Ctx *cx, const Layer *newer, Layer *base)
{
    char own[PATH_MAX], beside[PATH_MAX];
    const char *root = location_absolute(newer->folder, own), *name = strrchr(newer->base.p, '/');
    const char *slash = strrchr(root + (location_is_bucket(newer->folder) ? strlen(S3_SCHEME) : 0), '/');
    Status st = ST_END;
    if (slash != NULL && name != NULL &&
        snprintf(beside, sizeof beside, "%.*s%s", (int)(slash - root), root, name) < PATH_MAX) {
        st = look_for_base(cx, newer, beside, base);
    }
    if (st == ST_END) {
        st = look_for_base(cx, newer, newer->base.p, base);
    }
    if (st != ST_END) {
        return st;
    }
    (void)err_set(cx->err, ST_FILE_NOT_FOUND,
                  "incremental backup \"%s\" needs its base \"%s\", which is missing or has been replaced",
                  vfs_root(newer->folder), newer->base.p);
    err_hint(cx->err, "Put the base there, or under the same name beside the incremental backup.");
    return ST_FILE_NOT_FOUND;
}

static Status add_layer(Ctx *cx, Chain *chain, Vfs *newest)
{
    Layer empty = {.files.budget = cx->budget, .chunks.budget = cx->budget};
    strbuf_init(&empty.base, cx->budget);
    TRY(VEC_PUSH(&chain->layers, empty) ? ST_OK : ctx_nomem(cx, sizeof empty));
    Layer *layer = &chain->layers.v[chain->layers.n - 1];
    if (chain->layers.n > 1) {
        TRY(find_base(cx, layer - 1, layer));
        return list_files(cx, layer);
    }
    TRY(location_open_folder(cx, newest, "", false, &layer->folder));
    const Status st = descriptor_read(cx, layer->folder, &layer->descriptor, &layer->base);
    TRY(st == ST_END ? err_set(cx->err, ST_CORRUPTED, "\"%s\" is not a complete backup", vfs_root(newest)) : st);
    return list_files(cx, layer);
}

Status chain_open_newest(Ctx *cx, Vfs *folder, Chain *chain)
{
    *chain =
        (Chain){.layers.budget = cx->budget, .zstd = ZSTD_createDCtx(), .unpacked = mem_alloc(cx->budget, CHUNK_BYTES)};
    TRY(chain->zstd != NULL && chain->unpacked != NULL ? ST_OK : ctx_nomem(cx, CHUNK_BYTES));
    return add_layer(cx, chain, folder);
}

Status chain_open(Ctx *cx, Vfs *folder, Chain *chain)
{
    TRY(chain_open_newest(cx, folder, chain));
    while (chain->layers.v[chain->layers.n - 1].descriptor.info.depth > 0) {
        TRY(add_layer(cx, chain, folder));
    }
    return ST_OK;
}

void chain_done(Chain *chain)
{
    for (size_t i = 0; i < chain->layers.n; i++) {
        Layer *layer = &chain->layers.v[i];
        file_close(layer->plain_file);
        volumes_done(&layer->blocks);
        volumes_done(&layer->hashes);
        VEC_DONE(&layer->chunks);
        VEC_DONE(&layer->files);
        strbuf_done(&layer->base);
        vfs_free(layer->folder);
    }
    if (chain->layers.budget != NULL) {
        ZSTD_freeDCtx(chain->zstd);
        mem_free(chain->layers.budget, chain->unpacked, chain->unpacked != NULL ? CHUNK_BYTES : 0);
        VEC_DONE(&chain->layers);
    }
}
