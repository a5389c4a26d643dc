/*
 * backup/unpack.c: see unpack.h.
 */
#include "backup/unpack.h"

#include "base/try.h"
#include "storage/archive/side_file.h"

struct Unpacker {
    Ctx *cx;
    UnpackTarget *target;
    Manifest received;
    StrBuf manifest;
    bool has_ended, is_in_manifest;

    char header[TAR_BLOCK_BYTES];
    size_t header_bytes;
    size_t padding_bytes; /* still to be skipped */

    bool is_in_file; /* the last of `received` */
    uint64_t file_at;
    Checksum checksum;
};

static ManifestFile *current_file(const Unpacker *u)
{
    return &u->received.files.v[u->received.files.n - 1];
}

/* ---- files ---- */

static Status advance(Unpacker *u, uint64_t n)
{
    u->file_at += n;
    if (u->file_at < current_file(u)->bytes) {
        return ST_OK;
    }
    u->is_in_file = false;
    u->padding_bytes = tar_padding(u->file_at);
    TRY(u->target->ops->end_file(u->target));
    return checksum_end(&u->checksum, u->cx->err, current_file(u)->checksum);
}

static Status begin_file(Unpacker *u, const TarEntry *entry)
{
    ManifestFile file = {.bytes = entry->bytes, .kind = CHECKSUM_CRC32C};
    memcpy(file.path, entry->path, sizeof file.path);
    TRY(VEC_PUSH(&u->received.files, file) ? ST_OK : ctx_nomem(u->cx, sizeof file));
    TRY(checksum_begin(&u->checksum, file.kind, u->cx->err));
    TRY(u->target->ops->begin_file(u->target, entry));
    u->is_in_file = true;
    u->file_at = 0;
    return advance(u, 0);
}

static Status make_folder(Unpacker *u, const TarEntry *entry)
{
    return u->target->ops->make_folder != NULL ? u->target->ops->make_folder(u->target, entry) : ST_OK;
}

/* ---- the archive: each function takes what it can from the front of *io_bytes ---- */

static Str take(Str *io_bytes, uint64_t most)
{
    const Str taken = {io_bytes->p, most < io_bytes->len ? (size_t)most : io_bytes->len};
    *io_bytes = (Str){io_bytes->p + taken.len, io_bytes->len - taken.len};
    return taken;
}

static Status take_contents(Unpacker *u, Str *io_bytes)
{
    const Str taken = take(io_bytes, current_file(u)->bytes - u->file_at);
    checksum_add(&u->checksum, taken);
    TRY(u->target->ops->add(u->target, taken));
    return advance(u, taken.len);
}

static Status take_header(Unpacker *u, Str *io_bytes)
{
    TarEntry entry = {.bytes = 0};
    const Str taken = take(io_bytes, TAR_BLOCK_BYTES - u->header_bytes);
    memcpy(u->header + u->header_bytes, taken.p, taken.len);
    u->header_bytes = (u->header_bytes + taken.len) % TAR_BLOCK_BYTES;
    if (u->header_bytes != 0) {
        return ST_OK;
    }
    const Status st = tar_read_header(u->header, u->cx->err, &entry);
    u->has_ended = st == ST_END;
    if (st != ST_OK) {
        return u->has_ended ? ST_OK : st;
    }
    if (strcmp(entry.path, MANIFEST_FILE) == 0) { /* U1 */
        return err_set(u->cx->err, ST_CORRUPTED, "the backup's archive has a file \"" MANIFEST_FILE "\"");
    }
    return entry.is_folder ? make_folder(u, &entry) : begin_file(u, &entry);
}

Status unpack_add(Unpacker *u, Str bytes)
{
    while (bytes.len > 0 && !u->has_ended) {
        if (u->is_in_file) {
            TRY(take_contents(u, &bytes));
        } else if (u->padding_bytes > 0) {
            u->padding_bytes -= take(&bytes, u->padding_bytes).len;
        } else {
            TRY(take_header(u, &bytes));
        }
    }
    return ST_OK;
}

Status unpack_add_zeros(Unpacker *u, uint64_t n)
{
    if (!u->is_in_file || n > current_file(u)->bytes - u->file_at) {
        return err_set(u->cx->err, ST_CORRUPTED, "the backup's archive has a hole outside of its files");
    }
    checksum_add_zeros(&u->checksum, n);
    TRY(u->target->ops->add_zeros(u->target, n));
    return advance(u, n);
}

/* ---- messages ---- */

static Status refuse_message(const Unpacker *u)
{
    return err_set(u->cx->err, ST_PROTOCOL_VIOLATION, "the server has sent an invalid message");
}

/* The body is a length, of whole blocks that come next in a file. */
static Status count_blocks(const Unpacker *u, Str body, size_t *out_n)
{
    const uint64_t len = body.len == sizeof len ? load_be64(body.p) : UINT64_MAX;
    if (u->target->ops->hash_base == NULL || !u->is_in_file || (u->file_at | len) % BACKUP_BLOCK_BYTES != 0 ||
        len > current_file(u)->bytes - u->file_at || len / BACKUP_BLOCK_BYTES > BLOCKS_ASKED_MAX) {
        return refuse_message(u);
    }
    *out_n = len / BACKUP_BLOCK_BYTES;
    return ST_OK;
}

Status unpack_answer(Unpacker *u, Str question, BlockHash out_hashes[BLOCKS_ASKED_MAX], size_t *out_n)
{
    TRY(count_blocks(u, question, out_n));
    return u->target->ops->hash_base(u->target, *out_n, out_hashes);
}

/* The file's checksum can then only be compared when the backup is verified or restored. */
static Status keep_base(Unpacker *u, Str body)
{
    size_t n = 0;
    TRY(count_blocks(u, body, &n));
    TRY(u->target->ops->keep_base(u->target, n));
    current_file(u)->kind = CHECKSUM_NONE;
    return advance(u, n * BACKUP_BLOCK_BYTES);
}

static Status add_to_manifest(Unpacker *u, Str bytes)
{
    strbuf_append(&u->manifest, bytes.p, bytes.len);
    return u->manifest.failed || u->manifest.len > SIDE_FILE_BYTES_MAX ? ctx_nomem(u->cx, u->manifest.len) : ST_OK;
}

Status unpack_message(Unpacker *u, char kind, Str body)
{
    u->is_in_manifest |= kind == 'm';
    switch (kind) {
    case 'd': return u->is_in_manifest ? add_to_manifest(u, body) : unpack_add(u, body);
    case 'z': return body.len == sizeof(uint64_t) ? unpack_add_zeros(u, load_be64(body.p)) : refuse_message(u);
    case 'k': return keep_base(u, body);
    default: return ST_OK;
    }
}

Str unpack_manifest(const Unpacker *u)
{
    return strbuf_str(&u->manifest);
}

/* ---- beginning and end ---- */

static Status refuse_name(void *arg, const char *name)
{
    return strcmp(name, "lost+found") == 0 ? ST_OK : (*(bool *)arg = true, ST_END);
}

Status backup_require_empty(Vfs *backup, Error *err)
{
    bool is_occupied = false;
    const Status st = vfs_list(backup, "", refuse_name, &is_occupied, err);
    if (!is_occupied) {
        return st;
    }
    err_clear(err);
    return err_set(err, ST_FILE_EXISTS, "directory \"%s\" exists but is not empty", vfs_root(backup));
}

Status unpack_open_target(Ctx *cx, UnpackTarget *target, Unpacker **out_unpacker)
{
    Unpacker *u = mem_alloc0(cx->budget, sizeof *u);
    if (u == NULL) {
        target->ops->close(target);
        return ctx_nomem(cx, sizeof *u);
    }
    *u = (Unpacker){.cx = cx, .target = target};
    manifest_init(&u->received, cx->budget);
    strbuf_init(&u->manifest, cx->budget);
    *out_unpacker = u;
    return ST_OK;
}

static Status compare_files(const Unpacker *u, const Manifest *manifest)
{
    if (!u->has_ended || manifest->files.n != u->received.files.n) {
        return err_set(u->cx->err, ST_CORRUPTED, "the backup's archive does not have the files of its manifest");
    }
    for (size_t i = 0; i < u->received.files.n; i++) {
        const ManifestFile *found = &u->received.files.v[i], *listed = manifest_find(manifest, found->path);
        if (listed == NULL) {
            return err_set(u->cx->err, ST_CORRUPTED, "file \"%s\" is in the backup, but not in its manifest",
                           found->path);
        }
        TRY(manifest_compare(listed, found, u->cx->err));
    }
    return ST_OK;
}

Status unpack_finish(Unpacker *u, Str manifest_text)
{
    Error *err = u->cx->err;
    Manifest manifest;
    manifest_init(&manifest, u->cx->budget);
    Status st = manifest_parse(manifest_text, err, &manifest);
    st = st == ST_OK ? compare_files(u, &manifest) : st;
    manifest_done(&manifest);
    TRY(st);
    return u->target->ops->finish(u->target, manifest_text);
}

void unpack_close(Unpacker *u)
{
    if (u == NULL) {
        return;
    }
    u->target->ops->close(u->target);
    checksum_done(&u->checksum);
    manifest_done(&u->received);
    strbuf_done(&u->manifest);
    mem_free(u->cx->budget, u, sizeof *u);
}
