/*
 * backup/plain_target.c: writes a backup as a data directory.
 *
 * Large files are written past the page cache, several pieces at a time. So the disk works while the next piece arrives,
 * the final sync has little to do, and a backup on the server's machine displaces nothing.
 */
#include "backup/unpack.h"

#include "base/minmax.h"
#include "base/try.h"
#include "os/vmem.h"
#include "storage/archive/side_file.h"

#define VERSION_FILE "rustdb.version"
#define VERSION_FILE_HELD "rustdb.version.new"

enum { PIECE_BYTES = 1 << 20, PIECES = 16 };

typedef struct Plain {
    UnpackTarget head;
    Ctx *cx;
    Vfs *directory;
    VEC(TarEntry) made; /* files and folders */
    bool is_finished;

    File *file; /* NULL between files */
    uint64_t file_at;

    IoQueue *io;
    char *memory;
    IoReq writes[PIECES];
    IoReq *idle[PIECES]; /* the last is being filled */
    unsigned n_idle;
    size_t filled_bytes;
} Plain;

static const char *name_on_disk(const char *path)
{
    return strcmp(path, VERSION_FILE) == 0 ? VERSION_FILE_HELD : path;
}

/* ---- writing ---- */

static Status await_idle(Plain *p, unsigned n)
{
    while (p->n_idle < n) {
        IoReq *done = ioq_next(p->io, true);
        p->idle[p->n_idle++] = done;
        TRY(done->status == ST_OK ? ST_OK : ioq_error(done, p->cx->err));
    }
    return ST_OK;
}

static Status write_piece(Plain *p)
{
    IoReq *req = p->idle[p->n_idle - 1];
    char *piece = req->buf;
    const size_t len = p->filled_bytes;
    p->filled_bytes = 0;
    if (len == 0) {
        return ST_OK;
    }
    *req = (IoReq){.op = IO_WRITE, .file = p->file, .buf = piece, .len = (uint32_t)len, .offset = p->file_at - len};
    p->n_idle--;
    ioq_submit(p->io, req);
    return await_idle(p, 1);
}

/* A piece begins at an aligned offset, so it has room up to the next one. */
static void fill_with_zeros(Plain *p, size_t n)
{
    ASSERT(n <= PIECE_BYTES - p->filled_bytes);
    memset((char *)p->idle[p->n_idle - 1]->buf + p->filled_bytes, 0, n);
    p->filled_bytes += n;
    p->file_at += n;
}

/* ---- UnpackOps ---- */

static Status make_folder(UnpackTarget *target, const TarEntry *entry)
{
    Plain *p = (Plain *)target;
    if (strcmp(entry->path, "pg_wal") == 0 || strcmp(entry->path, "pg_tblspc") == 0) {
        return ST_OK; /* they are there for pg_basebackup */
    }
    TRY(VEC_PUSH(&p->made, *entry) ? ST_OK : ctx_nomem(p->cx, sizeof *entry));
    return vfs_mkdir(p->directory, entry->path, p->cx->err);
}

static Status begin_file(UnpackTarget *target, const TarEntry *entry)
{
    Plain *p = (Plain *)target;
    Error *err = p->cx->err;
    const uint32_t flags = FILE_CREATE | FILE_EXCL | (entry->bytes % FILE_ALIGN_MAX == 0 ? FILE_DIRECT : 0);
    TRY(VEC_RESERVE(&p->made, 1) ? ST_OK : ctx_nomem(p->cx, sizeof *entry));
    TRY(vfs_open(p->directory, name_on_disk(entry->path), flags, err, &p->file));
    p->made.v[p->made.n++] = *entry;
    p->file_at = 0;
    /* A server counts on the blocks of its log. */
    const bool is_log = strncmp(entry->path, "wal/", 4) == 0 || strstr(entry->path, "/wal/") != NULL;
    return is_log ? file_allocate(p->file, 0, entry->bytes, err) : file_truncate(p->file, entry->bytes, err);
}

static Status add(UnpackTarget *target, Str bytes)
{
    Plain *p = (Plain *)target;
    while (bytes.len > 0) {
        const size_t room = PIECE_BYTES - p->filled_bytes, len = MIN(bytes.len, room);
        memcpy((char *)p->idle[p->n_idle - 1]->buf + p->filled_bytes, bytes.p, len);
        p->filled_bytes += len;
        p->file_at += len;
        bytes = (Str){bytes.p + len, bytes.len - len};
        TRY(len == room ? write_piece(p) : ST_OK);
    }
    return ST_OK;
}

static Status add_zeros(UnpackTarget *target, uint64_t n)
{
    Plain *p = (Plain *)target;
    const uint64_t end = p->file_at + n, to_aligned = -p->file_at % FILE_ALIGN_MAX;
    fill_with_zeros(p, (size_t)MIN(n, to_aligned));
    if (n >= to_aligned) {
        TRY(write_piece(p));
        p->file_at = end - end % FILE_ALIGN_MAX;
        fill_with_zeros(p, (size_t)(end - p->file_at));
    }
    return ST_OK;
}

static Status end_file(UnpackTarget *target)
{
    Plain *p = (Plain *)target;
    TRY(write_piece(p));
    TRY(await_idle(p, PIECES));
    TRY(file_sync(p->file, p->cx->err));
    file_close(p->file);
    p->file = NULL;
    return ST_OK;
}

static Status finish(UnpackTarget *target, Str manifest_text)
{
    Plain *p = (Plain *)target;
    Error *err = p->cx->err;
    for (size_t i = 0; i < p->made.n; i++) {
        TRY(p->made.v[i].is_folder ? vfs_sync_dir(p->directory, p->made.v[i].path, err) : ST_OK);
    }
    TRY(vfs_sync_dir(p->directory, "", err));
    TRY(side_file_write(p->cx, p->directory, MANIFEST_FILE, manifest_text));
    TRY(vfs_rename(p->directory, VERSION_FILE_HELD, VERSION_FILE, err));
    TRY(vfs_sync_dir(p->directory, "", err));
    p->is_finished = true;
    return ST_OK;
}

/* What cannot be removed is harmless by U1, and the caller has an error to report already. */
static void remove_file(const Plain *p, const char *path)
{
    const Status ignored = vfs_unlink(p->directory, path, NULL);
    (void)ignored;
}

static void remove_files(const Plain *p)
{
    remove_file(p, VERSION_FILE);
    remove_file(p, MANIFEST_FILE);
    remove_file(p, MANIFEST_FILE ".new");
    for (size_t i = 0; i < p->made.n; i++) {
        if (!p->made.v[i].is_folder) {
            remove_file(p, name_on_disk(p->made.v[i].path));
        }
    }
}

static void close_plain(UnpackTarget *target)
{
    Plain *p = (Plain *)target;
    Budget *budget = p->cx->budget;
    ioq_free(p->io);
    file_close(p->file);
    if (!p->is_finished && p->made.n > 0) {
        remove_files(p);
    }
    if (p->memory != NULL) {
        vmem_free(budget, p->memory, (size_t)PIECES * PIECE_BYTES);
    }
    VEC_DONE(&p->made);
    mem_free(budget, p, sizeof *p);
}

static const UnpackOps PLAIN_OPS = {.make_folder = make_folder,
                                    .begin_file = begin_file,
                                    .add = add,
                                    .add_zeros = add_zeros,
                                    .end_file = end_file,
                                    .finish = finish,
                                    .close = close_plain};

Status unpack_open(Ctx *cx, Vfs *directory, Unpacker **out_unpacker)
{
    Plain *p = mem_alloc0(cx->budget, sizeof *p);
    if (p == NULL) {
        return ctx_nomem(cx, sizeof *p);
    }
    *p = (Plain){.head.ops = &PLAIN_OPS, .cx = cx, .directory = directory, .made.budget = cx->budget};
    p->memory = vmem_alloc(cx->budget, (size_t)PIECES * PIECE_BYTES);
    const Status st =
        p->memory != NULL ? ioq_new(directory, PIECES, cx->err, &p->io) : ctx_nomem(cx, (size_t)PIECES * PIECE_BYTES);
    if (st != ST_OK) {
        close_plain(&p->head);
        return st;
    }
    ASSERT(p->memory != NULL);
    for (; p->n_idle < PIECES; p->n_idle++) {
        p->writes[p->n_idle].buf = p->memory + (size_t)p->n_idle * PIECE_BYTES;
        p->idle[p->n_idle] = &p->writes[p->n_idle];
    }
    return unpack_open_target(cx, &p->head, out_unpacker);
}
