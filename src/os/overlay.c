/*
 * os/overlay.c: see overlay.h.
 *
 * A file is its real one, the *lower* file, and a sparse *upper* file with the blocks that were written. Only the names
 * that have been used are kept here; all others are as the real directory has them.
 *
 * The mutex is not held while a caller's bytes are read or written. That is sound because the lower file never changes,
 * a block is marked as copied only when the upper file has all of it, and no mark is ever cleared.
 */
#include "os/overlay.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/map.h"
#include "base/minmax.h"
#include "base/try.h"
#include "os/posix_int.h"

enum { NAME_BYTES = 320, BLOCK_BYTES = 4096 };

typedef struct Content {
    char lower_path[NAME_BYTES];
    uint64_t lower_bytes; /* that still show, unless they are in `copied`; 0 for a new file */
    uint64_t bytes;
    U64Map copied;     /* block / 64 -> a bit for each block that the upper file has */
    _Atomic int upper; /* -1 before the first write; set once */
    uint32_t refs;     /* its name and the open files */
} Content;

typedef struct Name {
    char path[NAME_BYTES];
    bool exists;
    Content *content; /* NULL for a directory */
} Name;

typedef VEC(Name) Names;

typedef struct Overlay {
    Vfs head;
    Vfs *lower;
    Mutex mutex; /* RANK_IO: `names` and each Content */
    Names names; /* sorted */
} Overlay;

typedef struct OverlayFile {
    File head;
    Content *content;
    File *lower;     /* NULL for a new file */
    File *root_lock; /* of vfs_lock */
} OverlayFile;

static Overlay *lock(Vfs *v)
{
    Overlay *o = (Overlay *)v;
    mutex_lock(&o->mutex);
    return o;
}

static Status unlock(Overlay *o, Status st)
{
    mutex_unlock(&o->mutex);
    return st;
}

static const char *upper_directory(void)
{
    const char *directory = secure_getenv("TMPDIR");
    return directory != NULL && directory[0] != '\0' ? directory : "/tmp";
}

/* ---- names ---- */

static void release_locked(Overlay *o, Content *c)
{
    if (c != NULL && --c->refs == 0) {
        if (c->upper >= 0) {
            close(c->upper);
        }
        u64map_done(&c->copied);
        mem_free(o->head.budget, c, sizeof *c);
    }
}

/* The index of the first name that is not before `path`. */
static size_t position_locked(const Overlay *o, const char *path)
{
    size_t low = 0, high = o->names.n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (strcmp(o->names.v[middle].path, path) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static Name *find_locked(const Overlay *o, const char *path)
{
    const size_t at = position_locked(o, path);
    return at < o->names.n && strcmp(o->names.v[at].path, path) == 0 ? &o->names.v[at] : NULL;
}

/* Takes a reference to `content`, which may be NULL. */
static Status set_locked(Overlay *o, const char *path, bool exists, Content *content, Error *err)
{
    const size_t at = position_locked(o, path);
    Name name = {.exists = exists, .content = content};
    Content *replaced = NULL;
    if (snprintf(name.path, sizeof name.path, "%s", path) >= NAME_BYTES) {
        return io_failed(err, &o->head, path, "name file", ENAMETOOLONG);
    }
    if (find_locked(o, path) != NULL) {
        replaced = o->names.v[at].content;
    } else if (VEC_RESERVE(&o->names, 1)) {
        memmove(&o->names.v[at + 1], &o->names.v[at], (o->names.n++ - at) * sizeof name);
    } else {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    o->names.v[at] = name;
    if (content != NULL) {
        content->refs++;
    }
    release_locked(o, replaced);
    return ST_OK;
}

static Status exists_locked(Overlay *o, const char *path, Error *err, bool *out_exists)
{
    const Name *name = find_locked(o, path);
    *out_exists = name != NULL && name->exists;
    return name != NULL ? ST_OK : vfs_exists(o->lower, path, err, out_exists);
}

static Status lower_size(Overlay *o, const char *path, Error *err, uint64_t *out_bytes)
{
    File *f = NULL;
    TRY(vfs_open(o->lower, path, FILE_READONLY, err, &f));
    const Status st = file_size(f, err, out_bytes);
    file_close(f);
    return st;
}

static Status add_content_locked(Overlay *o, const char *path, bool has_lower, Error *err)
{
    uint64_t bytes = 0;
    TRY(has_lower ? lower_size(o, path, err, &bytes) : ST_OK);
    Content *c = mem_alloc(o->head.budget, sizeof *c);
    if (c == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    *c = (Content){.lower_bytes = bytes, .bytes = bytes, .upper = -1, .refs = 1};
    (void)snprintf(c->lower_path, sizeof c->lower_path, "%s", has_lower ? path : "");
    u64map_init(&c->copied, o->head.budget);
    const Status st = set_locked(o, path, true, c, err);
    release_locked(o, c);
    return st;
}

/* The content of a file, as vfs_open would find or create it. No reference is taken. */
static Status content_locked(Overlay *o, const char *path, uint32_t flags, Error *err, Content **out_content)
{
    bool exists = false;
    TRY(exists_locked(o, path, err, &exists));
    if (exists && (flags & FILE_EXCL) != 0) {
        return err_set(err, ST_FILE_EXISTS, "could not open file \"%s/%s\": File exists", o->head.root, path);
    }
    if (!exists && (flags & FILE_CREATE) == 0) {
        return posix_missing_or_failed(err, &o->head, path, "open file", ENOENT);
    }
    TRY(exists && find_locked(o, path) != NULL ? ST_OK : add_content_locked(o, path, exists, err));
    *out_content = o->names.v[position_locked(o, path)].content;
    return *out_content != NULL ? ST_OK : io_failed(err, &o->head, path, "open file", EISDIR);
}

static Status overlay_exists(Vfs *v, const char *path, Error *err, bool *out_exists)
{
    Overlay *o = lock(v);
    return unlock(o, exists_locked(o, path, err, out_exists));
}

static Status overlay_mkdir(Vfs *v, const char *path, Error *err)
{
    Overlay *o = lock(v);
    bool exists = false;
    const Status st = exists_locked(o, path, err, &exists);
    return unlock(o, st != ST_OK || exists ? st : set_locked(o, path, true, NULL, err));
}

/* Only a name of the real directory is remembered as removed: temporary files have ever new ones. */
static Status remove_locked(Overlay *o, const char *path, Error *err)
{
    bool is_real = true;
    TRY(vfs_exists(o->lower, path, err, &is_real));
    TRY(set_locked(o, path, false, NULL, err));
    if (!is_real) {
        const size_t at = position_locked(o, path);
        memmove(&o->names.v[at], &o->names.v[at + 1], (--o->names.n - at) * sizeof(Name));
    }
    return ST_OK;
}

static Status rename_locked(Overlay *o, const char *from, const char *to, Error *err)
{
    Content *content = NULL;
    TRY(content_locked(o, from, 0, err, &content));
    TRY(set_locked(o, to, true, content, err));
    return strcmp(from, to) != 0 ? remove_locked(o, from, err) : ST_OK;
}

static Status overlay_rename(Vfs *v, const char *from, const char *to, Error *err)
{
    Overlay *o = lock(v);
    return unlock(o, rename_locked(o, from, to, err));
}

static Status overlay_unlink(Vfs *v, const char *path, Error *err)
{
    Overlay *o = lock(v);
    Content *content = NULL;
    const Status st = content_locked(o, path, 0, err, &content);
    return unlock(o, st == ST_OK ? remove_locked(o, path, err) : st);
}

/* ---- directories ---- */

typedef struct Listing {
    const Overlay *overlay;
    char prefix[NAME_BYTES];
    Names children;
    Error *err;
} Listing;

static Status list_lower_locked(void *arg, const char *child)
{
    Listing *l = arg;
    Name name = {0};
    const bool fits = snprintf(name.path, sizeof name.path, "%s%s", l->prefix, child) < NAME_BYTES;
    return !fits || find_locked(l->overlay, name.path) != NULL || VEC_PUSH(&l->children, name)
               ? ST_OK
               : err_set(l->err, ST_OUT_OF_MEMORY, NULL);
}

static Status list_locked(const Overlay *o, const char *path, Listing *l)
{
    const size_t len = strlen(l->prefix);
    for (size_t i = position_locked(o, l->prefix); i < o->names.n; i++) {
        const Name *name = &o->names.v[i];
        if (strncmp(name->path, l->prefix, len) != 0) {
            break;
        }
        if (name->exists && strchr(name->path + len, '/') == NULL && !VEC_PUSH(&l->children, *name)) {
            return err_set(l->err, ST_OUT_OF_MEMORY, NULL);
        }
    }
    return find_locked(o, path) != NULL ? ST_OK : vfs_list(o->lower, path, list_lower_locked, l, l->err);
}

/* `fn` may change the directory, so it walks a copy. */
static Status overlay_list(Vfs *v, const char *path, Status (*fn)(void *arg, const char *name), void *arg, Error *err)
{
    Overlay *o = lock(v);
    Listing l = {.overlay = o, .children = {.budget = v->budget}, .err = err};
    (void)snprintf(l.prefix, sizeof l.prefix, "%s%s", path, path[0] != '\0' ? "/" : "");
    Status st = unlock(o, list_locked(o, path, &l));
    for (size_t i = 0; st == ST_OK && i < l.children.n; i++) {
        st = fn(arg, l.children.v[i].path + strlen(l.prefix));
    }
    VEC_DONE(&l.children);
    return st;
}

static Status overlay_sync_dir(Vfs *v, const char *path, Error *err)
{
    (void)v, (void)path, (void)err;
    return ST_OK;
}

static Status overlay_free_bytes(Vfs *v, Error *err, uint64_t *out_bytes)
{
    struct statvfs disk;
    if (access(upper_directory(), W_OK) != 0 || statvfs(upper_directory(), &disk) != 0) {
        return vfs_free_bytes(((Overlay *)v)->lower, err, out_bytes);
    }
    *out_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    return ST_OK;
}

static Status overlay_open_tree(Vfs *v, const char *path, Error *err, Vfs **out_vfs)
{
    char root[PATH_MAX];
    (void)snprintf(root, sizeof root, "%s/%s", v->root, path);
    return vfs_open_overlay(v->budget, root, err, out_vfs);
}

static Status overlay_remove_tree(Vfs *v, const char *path, Error *err)
{
    bool exists = false;
    TRY(overlay_exists(v, path, err, &exists));
    return exists ? io_failed(err, v, path, "remove", EROFS) : ST_OK;
}

/* ---- opening files ---- */

static void overlay_close(File *file)
{
    OverlayFile *f = (OverlayFile *)file;
    Overlay *o = lock(file->vfs);
    release_locked(o, f->content);
    mutex_unlock(&o->mutex);
    file_close(f->lower);
    file_close(f->root_lock);
    file_done_head(file);
    mem_free(o->head.budget, f, sizeof *f);
}

static Status attach_locked(Overlay *o, OverlayFile *f, uint32_t flags, Error *err)
{
    TRY(content_locked(o, f->head.path, flags, err, &f->content));
    ASSERT(f->content != NULL);
    f->content->refs++;
    const char *path = f->content->lower_path;
    return path[0] != '\0' ? vfs_open(o->lower, path, FILE_READONLY, err, &f->lower) : ST_OK;
}

static Status overlay_open(Vfs *v, const char *path, uint32_t flags, Error *err, File **out_file)
{
    OverlayFile *f = mem_alloc0(v->budget, sizeof *f);
    if (f == NULL || !file_init_head(&f->head, v, path)) {
        mem_free(v->budget, f, f == NULL ? 0 : sizeof *f);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    Overlay *o = lock(v);
    const Status st = unlock(o, attach_locked(o, f, flags, err));
    if (st != ST_OK) {
        overlay_close(&f->head);
        return st;
    }
    f->head.is_readonly = (flags & FILE_READONLY) != 0;
    *out_file = &f->head;
    return ST_OK;
}

/* The directory is locked too, because a backup has no lock file. That comes first: see posix_lock. */
static Status overlay_lock(Vfs *v, const char *path, Error *err, File **out_lock)
{
    File *root_lock = NULL, *file = NULL;
    TRY(posix_share_root(((Overlay *)v)->lower, err, &root_lock));
    Status st = overlay_open(v, path, FILE_CREATE, err, &file);
    if (st != ST_OK) {
        file_close(root_lock);
        return st;
    }
    ASSERT(file != NULL);
    OverlayFile *f = (OverlayFile *)file;
    f->root_lock = root_lock;
    st = f->lower != NULL ? posix_take_lock(f->lower, err) : ST_OK;
    if (st != ST_OK) {
        overlay_close(file);
        return st;
    }
    *out_lock = file;
    return ST_OK;
}

/* ---- contents ---- */

static Status upper_failed(const OverlayFile *f, Error *err)
{
    const Status st = io_failed(err, f->head.vfs, f->head.path, "keep temporary changes of file", errno);
    err_hint(err, "They are kept in $TMPDIR, or in /tmp.");
    return st;
}

static int open_upper(void)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/rustdb-XXXXXX", upper_directory());
    const int fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0) {
        return memfd_create("rustdb", MFD_CLOEXEC);
    }
    (void)unlink(path);
    return fd;
}

static Status need_upper_locked(OverlayFile *f, Error *err)
{
    if (f->content->upper < 0) {
        f->content->upper = open_upper();
    }
    return f->content->upper >= 0 ? ST_OK : upper_failed(f, err);
}

static Status write_upper(OverlayFile *f, const uint8_t *buf, size_t len, uint64_t offset, Error *err)
{
    for (size_t done = 0; done < len;) {
        const ssize_t n = pwrite(f->content->upper, buf + done, len - done, (off_t)(offset + done));
        if (n < 0) {
            return upper_failed(f, err);
        }
        done += (size_t)n;
    }
    return ST_OK;
}

static Status mark_copied_locked(Content *c, size_t len, uint64_t offset, Error *err)
{
    const uint64_t end = MIN(offset + len, c->lower_bytes);
    for (uint64_t block = offset / BLOCK_BYTES; block * BLOCK_BYTES < end; block++) {
        uint64_t bits = 0;
        (void)u64map_get(&c->copied, block / 64, &bits);
        if (!u64map_put(&c->copied, block / 64, bits | UINT64_C(1) << block % 64)) {
            return err_set(err, ST_OUT_OF_MEMORY, NULL);
        }
    }
    return ST_OK;
}

/* The upper file may be shorter than the content, whose rest is zeros. */
static Status read_upper(const OverlayFile *f, uint8_t *buf, size_t len, uint64_t offset, Error *err)
{
    size_t done = 0;
    for (ssize_t n = 1; f->content->upper >= 0 && n > 0 && done < len; done += (size_t)n) {
        n = pread(f->content->upper, buf + done, len - done, (off_t)(offset + done));
        TRY(n >= 0 ? ST_OK : upper_failed(f, err));
    }
    memset(buf + done, 0, len - done);
    return ST_OK;
}

static bool is_lower_locked(const Content *c, uint64_t offset)
{
    const uint64_t block = offset / BLOCK_BYTES;
    uint64_t bits = 0;
    (void)u64map_get(&c->copied, block / 64, &bits);
    return offset < c->lower_bytes && (bits >> block % 64 & 1) == 0;
}

/* Where the bytes from `offset` on stop coming from the same file; `end` at the latest. */
static uint64_t run_end_locked(const Content *c, uint64_t offset, uint64_t end)
{
    const bool is_lower = is_lower_locked(c, offset);
    end = is_lower && c->lower_bytes < end ? c->lower_bytes : end;
    do {
        offset += BLOCK_BYTES - offset % BLOCK_BYTES;
    } while (offset < end && is_lower_locked(c, offset) == is_lower);
    return MIN(offset, end);
}

static Status read_lower(const OverlayFile *f, uint8_t *buf, size_t len, uint64_t offset, Error *err, int *out_errno)
{
    return f->lower->vfs->ops->read(f->lower, buf, len, offset, err, out_errno);
}

static Status overlay_read(File *file, void *buf, size_t len, uint64_t offset, Error *err, int *out_errno)
{
    const OverlayFile *f = (OverlayFile *)file;
    *out_errno = EIO;
    for (uint64_t at = offset; at < offset + len;) {
        uint8_t *to = (uint8_t *)buf + (at - offset);
        Overlay *o = lock(file->vfs);
        const bool is_lower = is_lower_locked(f->content, at);
        const size_t n = run_end_locked(f->content, at, offset + len) - at;
        TRY(unlock(o, offset + len > f->content->bytes ? ST_END : ST_OK));
        TRY(is_lower ? read_lower(f, to, n, at, err, out_errno) : read_upper(f, to, n, at, err));
        at += n;
    }
    return ST_OK;
}

/* Reads the first pieces, as far as they are unchanged. */
static unsigned overlay_read_pieces(File *file, void *const *bufs, unsigned n, size_t piece, uint64_t offset)
{
    const OverlayFile *f = (OverlayFile *)file;
    Overlay *o = lock(file->vfs);
    const bool is_lower = is_lower_locked(f->content, offset);
    const unsigned run = (unsigned)((run_end_locked(f->content, offset, offset + n * piece) - offset) / piece);
    mutex_unlock(&o->mutex);
    return is_lower && run > 0 ? o->lower->ops->read_pieces(f->lower, bufs, run, piece, offset) : 0;
}

/* A write that begins or ends at `edge`, within a block, needs the rest of that block in the upper file. */
static Status copy_up_locked(OverlayFile *f, uint64_t edge, Error *err, int *out_errno)
{
    uint8_t block[BLOCK_BYTES];
    const uint64_t begin = edge - edge % BLOCK_BYTES;
    if (begin == edge || !is_lower_locked(f->content, begin)) {
        return ST_OK;
    }
    const size_t len = run_end_locked(f->content, begin, begin + BLOCK_BYTES) - begin;
    TRY(read_lower(f, block, len, begin, err, out_errno));
    TRY(write_upper(f, block, len, begin, err));
    return mark_copied_locked(f->content, len, begin, err);
}

static Status prepare_write_locked(OverlayFile *f, size_t len, uint64_t offset, Error *err, int *out_errno)
{
    TRY(need_upper_locked(f, err));
    TRY(copy_up_locked(f, offset, err, out_errno));
    return copy_up_locked(f, offset + len, err, out_errno);
}

static Status write_through(OverlayFile *f, const void *buf, size_t len, uint64_t offset, Error *err, int *out_errno)
{
    Overlay *o = lock(f->head.vfs);
    TRY(unlock(o, prepare_write_locked(f, len, offset, err, out_errno)));
    TRY(write_upper(f, buf, len, offset, err));
    mutex_lock(&o->mutex);
    f->content->bytes = MAX(offset + len, f->content->bytes);
    return unlock(o, mark_copied_locked(f->content, len, offset, err));
}

static Status overlay_write(File *f, const void *buf, size_t len, uint64_t offset, Error *err, int *out_errno)
{
    const Status st = len > 0 ? write_through((OverlayFile *)f, buf, len, offset, err, out_errno) : ST_OK;
    *out_errno = st == ST_DISK_FULL ? ENOSPC : EIO;
    return st;
}

static Status overlay_size(File *f, Error *err, uint64_t *out_bytes)
{
    Overlay *o = lock(f->vfs);
    (void)err;
    *out_bytes = ((OverlayFile *)f)->content->bytes;
    return unlock(o, ST_OK);
}

static Status overlay_truncate(File *f, uint64_t bytes, Error *err)
{
    Overlay *o = lock(f->vfs);
    Content *c = ((OverlayFile *)f)->content;
    if (c->upper >= 0 && ftruncate(c->upper, (off_t)bytes) != 0) {
        return unlock(o, upper_failed((OverlayFile *)f, err));
    }
    c->bytes = bytes;
    c->lower_bytes = MIN(bytes, c->lower_bytes);
    return unlock(o, ST_OK);
}

static Status overlay_allocate(File *f, uint64_t offset, uint64_t len, Error *err)
{
    Overlay *o = lock(f->vfs);
    Content *c = ((OverlayFile *)f)->content;
    (void)err;
    c->bytes = MAX(offset + len, c->bytes);
    return unlock(o, ST_OK);
}

/* No hole is punched, as on a file system without them. */
static Status overlay_punch(File *f, uint64_t offset, uint64_t len, Error *err)
{
    (void)f, (void)offset, (void)len, (void)err;
    return ST_OK;
}

static Status overlay_sync(File *f, Error *err, int *out_errno)
{
    (void)f, (void)err;
    *out_errno = 0;
    return ST_OK;
}

/* ---- the whole ---- */

static void overlay_free(Vfs *v)
{
    Overlay *o = (Overlay *)v;
    for (size_t i = 0; i < o->names.n; i++) {
        release_locked(o, o->names.v[i].content);
    }
    VEC_DONE(&o->names);
    mutex_done(&o->mutex);
    vfs_free(o->lower);
    vfs_done_head(v);
    mem_free(v->budget, o, sizeof *o);
}

static const VfsOps OVERLAY_OPS = {
    .free = overlay_free,
    .open = overlay_open,
    .mkdir = overlay_mkdir,
    .rename = overlay_rename,
    .unlink = overlay_unlink,
    .exists = overlay_exists,
    .sync_dir = overlay_sync_dir,
    .list = overlay_list,
    .free_bytes = overlay_free_bytes,
    .lock = overlay_lock,
    .unlock = overlay_close,
    .open_tree = overlay_open_tree,
    .remove_tree = overlay_remove_tree,
    .close = overlay_close,
    .size = overlay_size,
    .read = overlay_read,
    .read_pieces = overlay_read_pieces,
    .write = overlay_write,
    .sync = overlay_sync,
    .truncate = overlay_truncate,
    .allocate = overlay_allocate,
    .punch = overlay_punch,
};

Status vfs_open_overlay(Budget *budget, const char *root, Error *err, Vfs **out_vfs)
{
    Vfs *lower = NULL;
    TRY(vfs_open_data_dir(budget, root, false, err, &lower));
    Overlay *o = mem_alloc0(budget, sizeof *o);
    if (o == NULL || !vfs_init_head(&o->head, &OVERLAY_OPS, budget, vfs_root(lower))) {
        mem_free(budget, o, o == NULL ? 0 : sizeof *o);
        vfs_free(lower);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    o->lower = lower;
    o->names.budget = budget;
    o->head.is_temporary = true;
    o->head.has_fds = true; /* batches go to threads: io_uring would need one descriptor for a file */
    o->head.size_limit_bytes = lower->size_limit_bytes;
    mutex_init(&o->mutex, RANK_IO);
    *out_vfs = &o->head;
    return ST_OK;
}

bool vfs_is_overlay(const Vfs *v)
{
    return v->ops == &OVERLAY_OPS;
}
