/*
 * os/vfs_temporary.c: a Vfs whose files end with the process.
 *
 * The content of a file is in an unnamed file of the temporary directory, so its size is bounded by the disk and not by
 * memory, and the kernel frees it however the process ends. The names exist only here, in a sorted array. Nothing is synced.
 *
 * Each file keeps a descriptor for as long as it has a name or is open. A directory cannot be renamed.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/map.h"
#include "base/try.h"
#include "os/posix_int.h"

enum { NAME_BYTES = 120 };

typedef struct Content {
    int fd;
    uint32_t refs; /* its name and the open files */
    bool is_locked;
} Content;

typedef struct Name {
    char path[NAME_BYTES];
    Content *content; /* NULL for a directory */
} Name;

typedef VEC(Name) Names;

typedef struct TemporaryVfs {
    Vfs head;
    VfsOps ops;
    Vfs *place;  /* the temporary directory */
    Mutex mutex; /* RANK_IO: guards `names` and the members of each Content */
    Names names;
} TemporaryVfs;

typedef struct TemporaryFile {
    File head;
    Content *content;
} TemporaryFile;

/* ---- contents ---- */

/* For a file system without O_TMPFILE. The name exists between two system calls. */
static int open_and_unlink(int dir, DescriptorUse use)
{
    char name[32];
    unsigned long long number = 0;
    os_random_bytes(&number, sizeof number);
    (void)snprintf(name, sizeof name, "rustdb-%016llx", number);
    const int fd = posix_open_for(dir, name, O_RDWR | O_CREAT | O_EXCL, use);
    const int os_errno = errno;
    (void)unlinkat(dir, name, 0);
    errno = os_errno;
    return fd;
}

static Status content_new(TemporaryVfs *t, DescriptorUse use, Error *err, Content **out_content)
{
    const int dir = posix_root_fd(t->place);
    int fd = posix_open_for(dir, ".", O_RDWR | O_TMPFILE, use);
    if (fd < 0 && (errno == EOPNOTSUPP || errno == EISDIR)) {
        fd = open_and_unlink(dir, use);
    }
    if (fd < 0) {
        return io_failed(err, t->place, "", "create a temporary file in", errno);
    }
    Content *content = mem_alloc(t->head.budget, sizeof *content);
    if (content == NULL) {
        close(fd);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    *content = (Content){.fd = fd, .refs = 1};
    *out_content = content;
    return ST_OK;
}

/* The caller does not hold the mutex: closing a large file takes a while. NULL is allowed. */
static void content_release(TemporaryVfs *t, Content *content)
{
    mutex_lock(&t->mutex);
    const bool was_last = content != NULL && --content->refs == 0;
    mutex_unlock(&t->mutex);
    if (was_last) {
        close(content->fd);
        mem_free(t->head.budget, content, sizeof *content);
    }
}

/* ---- names ---- */

/* The index of the first name that is not before `path`. */
static size_t position_locked(const TemporaryVfs *t, const char *path)
{
    size_t low = 0;
    size_t high = t->names.n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (strcmp(t->names.v[middle].path, path) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static Name *find_locked(const TemporaryVfs *t, const char *path)
{
    const size_t at = position_locked(t, path);
    return at < t->names.n && strcmp(t->names.v[at].path, path) == 0 ? &t->names.v[at] : NULL;
}

/* The length of the part of `path` that names its directory. */
static size_t parent_len(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash != NULL ? (size_t)(slash - path) : 0;
}

static bool is_directory_locked(const TemporaryVfs *t, const char *path)
{
    const Name *name = find_locked(t, path);
    return path[0] == '\0' || (name != NULL && name->content == NULL);
}

/* Adds a name that does not exist. Returns 0 or an errno. */
static int add_locked(TemporaryVfs *t, const char *path, Content *content)
{
    Name name = {.content = content};
    if (strlen(path) >= sizeof name.path) {
        return ENAMETOOLONG;
    }
    memcpy(name.path, path, parent_len(path));
    if (!is_directory_locked(t, name.path)) {
        return ENOENT;
    }
    if (!VEC_RESERVE(&t->names, 1)) {
        return ENOMEM;
    }
    memcpy(name.path, path, strlen(path) + 1);
    const size_t at = position_locked(t, path);
    memmove(&t->names.v[at + 1], &t->names.v[at], (t->names.n++ - at) * sizeof name);
    t->names.v[at] = name;
    return 0;
}

static void remove_locked(TemporaryVfs *t, Name *name)
{
    t->names.n--;
    memmove(name, name + 1, (size_t)(t->names.v + t->names.n - name) * sizeof *name);
}

static Status outcome(const Vfs *v, const char *path, const char *doing, int os_errno, Error *err)
{
    switch (os_errno) {
    case 0: return ST_OK;
    case ENOMEM: return err_set(err, ST_OUT_OF_MEMORY, NULL);
    case EEXIST: return err_set(err, ST_FILE_EXISTS, "could not %s \"%s/%s\": File exists", doing, v->root, path);
    default: return posix_missing_or_failed(err, v, path, doing, os_errno);
    }
}

/* ---- files ---- */

/* Takes a reference to the content of `path`, which becomes `fresh` if the name is new. Returns 0 or an errno. */
static int attach(TemporaryVfs *t, const char *path, uint32_t flags, Content *fresh, Content **out_content)
{
    int os_errno = 0;
    mutex_lock(&t->mutex);
    const Name *name = find_locked(t, path);
    Content *content = name != NULL ? name->content : fresh;
    if (name != NULL) {
        os_errno = flags & FILE_EXCL ? EEXIST : content == NULL ? EISDIR : 0;
    } else {
        os_errno = fresh != NULL ? add_locked(t, path, fresh) : ENOENT;
    }
    if (os_errno == 0) {
        content->refs += name != NULL ? 1 : 2;
        *out_content = content;
    }
    mutex_unlock(&t->mutex);
    return os_errno;
}

static Status open_content(TemporaryVfs *t, const char *path, uint32_t flags, Error *err, Content **out_content)
{
    int os_errno = attach(t, path, flags, NULL, out_content);
    if (os_errno == ENOENT && (flags & FILE_CREATE)) {
        Content *fresh = NULL;
        TRY(content_new(t, flags & FILE_OF_STATEMENT ? DESCRIPTOR_LASTING : DESCRIPTOR_ENGINE, err, &fresh));
        os_errno = attach(t, path, flags, fresh, out_content);
        content_release(t, fresh);
    }
    return outcome(&t->head, path, "open file", os_errno, err);
}

static void temporary_close(File *f)
{
    TemporaryVfs *t = (TemporaryVfs *)f->vfs;
    content_release(t, ((TemporaryFile *)f)->content);
    file_done_head(f);
    mem_free(t->head.budget, f, sizeof(TemporaryFile));
}

static Status temporary_open(Vfs *v, const char *path, uint32_t flags, Error *err, File **out_file)
{
    TemporaryFile *f = mem_alloc0(v->budget, sizeof *f);
    if (f == NULL || !file_init_head(&f->head, v, path)) {
        mem_free(v->budget, f, f == NULL ? 0 : sizeof *f);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    const Status st = open_content((TemporaryVfs *)v, path, flags, err, &f->content);
    if (st != ST_OK) {
        temporary_close(&f->head);
        return st;
    }
    f->head.fd = f->content->fd;
    f->head.is_readonly = (flags & FILE_READONLY) != 0;
    *out_file = &f->head;
    return ST_OK;
}

static Status temporary_sync(File *f, Error *err, int *out_errno)
{
    (void)f, (void)err;
    *out_errno = 0;
    return ST_OK;
}

/* Returns whether the file was locked before. */
static bool exchange_lock(File *f, bool is_locked)
{
    ASSERT(f != NULL);
    TemporaryVfs *t = (TemporaryVfs *)f->vfs;
    Content *content = ((TemporaryFile *)f)->content;
    mutex_lock(&t->mutex);
    const bool was_locked = content->is_locked;
    content->is_locked = is_locked;
    mutex_unlock(&t->mutex);
    return was_locked;
}

static Status temporary_lock(Vfs *v, const char *path, Error *err, File **out_lock)
{
    File *f = NULL;
    TRY(temporary_open(v, path, FILE_CREATE, err, &f));
    if (exchange_lock(f, true)) {
        temporary_close(f);
        return err_set(err, ST_OBJECT_IN_USE, "lock file \"%s/%s\" is held by another engine", v->root, path);
    }
    *out_lock = f;
    return ST_OK;
}

static void temporary_unlock(File *lock)
{
    (void)exchange_lock(lock, false);
    temporary_close(lock);
}

/* ---- directories ---- */

static Status temporary_mkdir(Vfs *v, const char *path, Error *err)
{
    TemporaryVfs *t = (TemporaryVfs *)v;
    mutex_lock(&t->mutex);
    const Name *name = find_locked(t, path);
    const int os_errno = name == NULL ? add_locked(t, path, NULL) : name->content != NULL ? ENOTDIR : 0;
    mutex_unlock(&t->mutex);
    return outcome(v, path, "create directory", os_errno, err);
}

/* *out_replaced is the content that has lost the name `to`. Returns 0 or an errno. */
static int rename_locked(TemporaryVfs *t, const char *from, const char *to, Content **out_replaced)
{
    const Name *source = find_locked(t, from);
    Name *target = find_locked(t, to);
    if (source == NULL || source->content == NULL || (target != NULL && target->content == NULL)) {
        return source == NULL ? ENOENT : EISDIR;
    }
    if (source == target) {
        return 0;
    }
    const int os_errno = target == NULL ? add_locked(t, to, source->content) : 0;
    if (target != NULL) {
        *out_replaced = target->content;
        target->content = source->content;
    }
    if (os_errno == 0) {
        remove_locked(t, find_locked(t, from));
    }
    return os_errno;
}

static Status temporary_rename(Vfs *v, const char *from, const char *to, Error *err)
{
    TemporaryVfs *t = (TemporaryVfs *)v;
    Content *replaced = NULL;
    mutex_lock(&t->mutex);
    const int os_errno = rename_locked(t, from, to, &replaced);
    mutex_unlock(&t->mutex);
    content_release(t, replaced);
    return outcome(v, from, "rename file", os_errno, err);
}

static Status temporary_unlink(Vfs *v, const char *path, Error *err)
{
    TemporaryVfs *t = (TemporaryVfs *)v;
    mutex_lock(&t->mutex);
    Name *name = find_locked(t, path);
    Content *content = name != NULL ? name->content : NULL;
    const int os_errno = name == NULL ? ENOENT : content == NULL ? EISDIR : 0;
    if (os_errno == 0) {
        remove_locked(t, name);
    }
    mutex_unlock(&t->mutex);
    content_release(t, content);
    return outcome(v, path, "remove file", os_errno, err);
}

static Status temporary_exists(Vfs *v, const char *path, Error *err, bool *out_exists)
{
    TemporaryVfs *t = (TemporaryVfs *)v;
    (void)err;
    mutex_lock(&t->mutex);
    *out_exists = path[0] == '\0' || find_locked(t, path) != NULL;
    mutex_unlock(&t->mutex);
    return ST_OK;
}

static Status temporary_sync_dir(Vfs *v, const char *path, Error *err)
{
    (void)v, (void)path, (void)err;
    return ST_OK;
}

/* Returns 0 or an errno. The paths below a directory all begin with its own, so they stand together. */
static int copy_children_locked(const TemporaryVfs *t, const char *path, Names *out_children)
{
    const size_t len = strlen(path);
    for (size_t i = position_locked(t, path); i < t->names.n && strncmp(t->names.v[i].path, path, len) == 0; i++) {
        if (parent_len(t->names.v[i].path) == len && !VEC_PUSH(out_children, t->names.v[i])) {
            return ENOMEM;
        }
    }
    return is_directory_locked(t, path) ? 0 : ENOENT;
}

/* `fn` may change the directory, so it walks a copy. */
static Status temporary_list(Vfs *v, const char *path, Status (*fn)(void *arg, const char *name), void *arg, Error *err)
{
    TemporaryVfs *t = (TemporaryVfs *)v;
    Names children = {.budget = v->budget};
    mutex_lock(&t->mutex);
    const int os_errno = copy_children_locked(t, path, &children);
    mutex_unlock(&t->mutex);
    Status st = outcome(v, path, "open directory", os_errno, err);
    for (size_t i = 0; st == ST_OK && i < children.n; i++) {
        st = fn(arg, children.v[i].path + (path[0] != '\0' ? strlen(path) + 1 : 0));
    }
    VEC_DONE(&children);
    return st;
}

static Status temporary_free_bytes(Vfs *v, Error *err, uint64_t *out_bytes)
{
    return vfs_free_bytes(((TemporaryVfs *)v)->place, err, out_bytes);
}

/* ---- the whole ---- */

static void temporary_free(Vfs *v)
{
    TemporaryVfs *t = (TemporaryVfs *)v;
    for (size_t i = 0; i < t->names.n; i++) {
        content_release(t, t->names.v[i].content);
    }
    VEC_DONE(&t->names);
    mutex_done(&t->mutex);
    vfs_free(t->place);
    vfs_done_head(v);
    mem_free(v->budget, t, sizeof *t);
}

/* Reading, writing and sizing go by the descriptor, as for real files. */
static VfsOps temporary_ops(const Vfs *place)
{
    VfsOps ops = *place->ops;
    ops.free = temporary_free;
    ops.open = temporary_open;
    ops.mkdir = temporary_mkdir;
    ops.rename = temporary_rename;
    ops.unlink = temporary_unlink;
    ops.exists = temporary_exists;
    ops.sync_dir = temporary_sync_dir;
    ops.list = temporary_list;
    ops.free_bytes = temporary_free_bytes;
    ops.lock = temporary_lock;
    ops.unlock = temporary_unlock;
    ops.close = temporary_close;
    ops.sync = temporary_sync;
    return ops;
}

Status vfs_open_temporary(Budget *budget, Error *err, Vfs **out_vfs)
{
    const char *directory = secure_getenv("TMPDIR");
    Vfs *place = NULL;
    TRY(vfs_open_dir(budget, directory != NULL && directory[0] != '\0' ? directory : "/tmp", false, err, &place));
    TemporaryVfs *t = mem_alloc0(budget, sizeof *t);
    if (t == NULL || !vfs_init_head(&t->head, &t->ops, budget, VFS_TEMPORARY_ROOT)) {
        mem_free(budget, t, t == NULL ? 0 : sizeof *t);
        vfs_free(place);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    t->ops = temporary_ops(place);
    t->place = place;
    t->names.budget = budget;
    t->head.is_temporary = true;
    t->head.size_limit_bytes = place->size_limit_bytes;
    mutex_init(&t->mutex, RANK_IO);
    *out_vfs = &t->head;
    return ST_OK;
}
