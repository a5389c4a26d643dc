/*
 * backup/unpack.c: see unpack.h.
 *
 * Large files are written past the page cache, several pieces at a time. So the disk works while the next piece arrives,
 * the final sync has little to do, and a backup on the server's machine displaces nothing.
 */
#include "backup/unpack.h"

#include "backup/tar.h"
#include "base/try.h"
#include "os/vmem.h"
#include "storage/archive/side_file.h"

#define VERSION_FILE "rustdb.version"
#define VERSION_FILE_HELD "rustdb.version.new"

enum { PIECE_BYTES = 1 << 20, PIECES = 16 };

struct Unpacker {
    Ctx *cx;
    Vfs *directory;
    Manifest received; /* the last of its files is `file` */
    VEC(TarEntry) folders;
    bool has_ended, is_finished;

    char header[TAR_BLOCK_BYTES];
    size_t header_bytes;
    size_t padding_bytes; /* still to be skipped */

    File *file; /* NULL between files */
    uint64_t file_at;
    Checksum checksum;

    IoQueue *io;
    char *memory;
    IoReq writes[PIECES];
    IoReq *idle[PIECES]; /* the last is being filled */
    unsigned n_idle;
    size_t filled_bytes;
};

static const char *name_on_disk(const char *path)
{
    return strcmp(path, VERSION_FILE) == 0 ? VERSION_FILE_HELD : path;
}

static ManifestFile *current_file(const Unpacker *u)
{
    return &u->received.files.v[u->received.files.n - 1];
}

/* ---- writing ---- */

static Status await_idle(Unpacker *u, unsigned n)
{
    while (u->n_idle < n) {
        IoReq *done = ioq_next(u->io, true);
        u->idle[u->n_idle++] = done;
        TRY(done->status == ST_OK ? ST_OK : ioq_error(done, u->cx->err));
    }
    return ST_OK;
}

static Status write_piece(Unpacker *u)
{
    IoReq *req = u->idle[u->n_idle - 1];
    char *p = req->buf;
    const size_t len = u->filled_bytes;
    u->filled_bytes = 0;
    if (len == 0) {
        return ST_OK;
    }
    *req = (IoReq){.op = IO_WRITE, .file = u->file, .buf = p, .len = (uint32_t)len, .offset = u->file_at - len};
    u->n_idle--;
    ioq_submit(u->io, req);
    return await_idle(u, 1);
}

static Status end_file(Unpacker *u)
{
    TRY(write_piece(u));
    TRY(await_idle(u, PIECES));
    TRY(file_sync(u->file, u->cx->err));
    file_close(u->file);
    u->file = NULL;
    u->padding_bytes = tar_padding(u->file_at);
    return checksum_end(&u->checksum, u->cx->err, current_file(u)->checksum);
}

static Status begin_file(Unpacker *u, const TarEntry *entry)
{
    Error *err = u->cx->err;
    ManifestFile file = {.bytes = entry->bytes, .kind = CHECKSUM_CRC32C};
    const uint32_t flags = FILE_CREATE | FILE_EXCL | (entry->bytes % FILE_ALIGN_MAX == 0 ? FILE_DIRECT : 0);
    memcpy(file.path, entry->path, sizeof file.path);
    TRY(VEC_RESERVE(&u->received.files, 1) ? ST_OK : ctx_nomem(u->cx, sizeof file));
    TRY(vfs_open(u->directory, name_on_disk(file.path), flags, err, &u->file));
    u->received.files.v[u->received.files.n++] = file;
    u->file_at = 0;
    TRY(checksum_begin(&u->checksum, file.kind, err));
    if (file.bytes == 0) {
        return end_file(u);
    }
    /* A server counts on the blocks of its log. */
    const bool is_log = strncmp(file.path, "wal/", 4) == 0 || strstr(file.path, "/wal/") != NULL;
    return is_log ? file_allocate(u->file, 0, file.bytes, err) : file_truncate(u->file, file.bytes, err);
}

static Status make_folder(Unpacker *u, const TarEntry *entry)
{
    if (strcmp(entry->path, "pg_wal") == 0 || strcmp(entry->path, "pg_tblspc") == 0) {
        return ST_OK; /* they are there for pg_basebackup */
    }
    TRY(VEC_PUSH(&u->folders, *entry) ? ST_OK : ctx_nomem(u->cx, sizeof *entry));
    return vfs_mkdir(u->directory, entry->path, u->cx->err);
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
    const uint64_t left = current_file(u)->bytes - u->file_at, room = PIECE_BYTES - u->filled_bytes;
    const Str taken = take(io_bytes, left < room ? left : room);
    checksum_add(&u->checksum, taken);
    memcpy((char *)u->idle[u->n_idle - 1]->buf + u->filled_bytes, taken.p, taken.len);
    u->filled_bytes += taken.len;
    u->file_at += taken.len;
    if (taken.len == left) {
        return end_file(u);
    }
    return taken.len == room ? write_piece(u) : ST_OK;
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
        if (u->file != NULL) {
            TRY(take_contents(u, &bytes));
        } else if (u->padding_bytes > 0) {
            u->padding_bytes -= take(&bytes, u->padding_bytes).len;
        } else {
            TRY(take_header(u, &bytes));
        }
    }
    return ST_OK;
}

/* A piece begins at an aligned offset, so it has room up to the next one. */
static void fill_with_zeros(Unpacker *u, size_t n)
{
    ASSERT(n <= PIECE_BYTES - u->filled_bytes);
    memset((char *)u->idle[u->n_idle - 1]->buf + u->filled_bytes, 0, n);
    u->filled_bytes += n;
    u->file_at += n;
}

Status unpack_add_zeros(Unpacker *u, uint64_t n)
{
    if (u->file == NULL || n > current_file(u)->bytes - u->file_at) {
        return err_set(u->cx->err, ST_CORRUPTED, "the backup's archive has a hole outside of its files");
    }
    const uint64_t end = u->file_at + n, to_aligned = -u->file_at % FILE_ALIGN_MAX;
    checksum_add_zeros(&u->checksum, n);
    fill_with_zeros(u, (size_t)(n < to_aligned ? n : to_aligned));
    if (n >= to_aligned) {
        TRY(write_piece(u));
        u->file_at = end - end % FILE_ALIGN_MAX;
        fill_with_zeros(u, (size_t)(end - u->file_at));
    }
    return end == current_file(u)->bytes ? end_file(u) : ST_OK;
}

/* ---- beginning and end ---- */

Status unpack_open(Ctx *cx, Vfs *directory, Unpacker **out_unpacker)
{
    Unpacker *u = mem_alloc0(cx->budget, sizeof *u);
    if (u == NULL) {
        return ctx_nomem(cx, sizeof *u);
    }
    *u = (Unpacker){.cx = cx, .directory = directory, .folders.budget = cx->budget};
    manifest_init(&u->received, cx->budget);
    u->memory = vmem_alloc(cx->budget, (size_t)PIECES * PIECE_BYTES);
    const Status st =
        u->memory != NULL ? ioq_new(directory, PIECES, cx->err, &u->io) : ctx_nomem(cx, (size_t)PIECES * PIECE_BYTES);
    if (st != ST_OK) {
        unpack_close(u);
        return st;
    }
    for (; u->n_idle < PIECES; u->n_idle++) {
        u->writes[u->n_idle].buf = u->memory + (size_t)u->n_idle * PIECE_BYTES;
        u->idle[u->n_idle] = &u->writes[u->n_idle];
    }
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
    for (size_t i = 0; i < u->folders.n; i++) {
        TRY(vfs_sync_dir(u->directory, u->folders.v[i].path, err));
    }
    TRY(vfs_sync_dir(u->directory, "", err));
    TRY(side_file_write(u->cx, u->directory, MANIFEST_FILE, manifest_text));
    TRY(vfs_rename(u->directory, VERSION_FILE_HELD, VERSION_FILE, err));
    TRY(vfs_sync_dir(u->directory, "", err));
    u->is_finished = true;
    return ST_OK;
}

/* What cannot be removed is harmless by U1, and the caller has an error to report already. */
static void remove_file(const Unpacker *u, const char *path)
{
    const Status ignored = vfs_unlink(u->directory, path, NULL);
    (void)ignored;
}

static void remove_files(const Unpacker *u)
{
    remove_file(u, VERSION_FILE);
    remove_file(u, MANIFEST_FILE);
    remove_file(u, MANIFEST_FILE ".new");
    for (size_t i = 0; i < u->received.files.n; i++) {
        remove_file(u, name_on_disk(u->received.files.v[i].path));
    }
}

void unpack_close(Unpacker *u)
{
    if (u == NULL) {
        return;
    }
    Budget *budget = u->cx->budget;
    ioq_free(u->io);
    file_close(u->file);
    if (!u->is_finished && u->received.files.n > 0) {
        remove_files(u);
    }
    if (u->memory != NULL) {
        vmem_free(budget, u->memory, (size_t)PIECES * PIECE_BYTES);
    }
    checksum_done(&u->checksum);
    manifest_done(&u->received);
    VEC_DONE(&u->folders);
    mem_free(budget, u, sizeof *u);
}
