/*
 * os/user_file.c: see user_file.h.
 */
#include "os/user_file.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/try.h"
#include "os/posix_int.h"

/* `path` may be NULL. */
static Status fail(const char *path, int os_errno, Error *err)
{
    char text[128];
    const char *cause = strerror_r(os_errno, text, sizeof text);
    const Status st = os_errno == ENOENT || os_errno == ENOTDIR  ? ST_FILE_NOT_FOUND
                      : os_errno == EACCES                       ? ST_INSUFFICIENT_PRIVILEGE
                      : os_errno == EMFILE || os_errno == ENFILE ? ST_INSUFFICIENT_RESOURCES
                                                                 : ST_IO_ERROR;
    return path != NULL ? err_set(err, st, "could not read \"%s\": %s", path, cause) : err_set(err, st, "%s", cause);
}

static UserFile file_of(const struct stat *s)
{
    const uint64_t written_ns = (uint64_t)s->st_mtim.tv_sec * 1000000000 + (uint64_t)s->st_mtim.tv_nsec;
    return (UserFile){(uint64_t)s->st_size, written_ns ^ __builtin_bswap64(s->st_ino), S_ISDIR(s->st_mode)};
}

Status user_file_stat(const char *path, Error *err, UserFile *out_file)
{
    struct stat s;
    if (stat(path, &s) != 0) {
        return fail(path, errno, err);
    }
    if (!S_ISREG(s.st_mode) && !S_ISDIR(s.st_mode)) {
        return err_set(err, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a regular file", path);
    }
    *out_file = file_of(&s);
    return ST_OK;
}

static Status walk(FTS *tree, UserFileVisitor *visit, void *arg, Error *err)
{
    for (FTSENT *entry; (entry = fts_read(tree)) != NULL;) {
        const int kind = entry->fts_info;
        if (kind == FTS_DNR || kind == FTS_ERR || (kind == FTS_NS && entry->fts_errno != ENOENT)) {
            return fail(entry->fts_path, entry->fts_errno, err);
        }
        if (entry->fts_level > FTS_ROOTLEVEL && (kind == FTS_F || kind == FTS_D)) {
            const UserFile file = file_of(entry->fts_statp);
            const Status st = visit(arg, entry->fts_path, &file);
            TRY(st == ST_END && fts_set(tree, entry, FTS_SKIP) == 0 ? ST_OK : st);
        }
    }
    return errno == 0 ? ST_OK : fail(NULL, errno, err);
}

Status user_file_walk(const char *folder, UserFileVisitor *visit, void *arg, Error *err)
{
    char *roots[] = {(char *)(uintptr_t)folder, NULL};
    FTS *tree = fts_open(roots, FTS_LOGICAL | FTS_NOCHDIR, NULL);
    if (tree == NULL) {
        return fail(folder, errno, err);
    }
    const Status st = walk(tree, visit, arg, err);
    fts_close(tree);
    return st;
}

/* A pipe may have taken the file's place, and must not block. A cursor can keep the descriptor for long. */
Status user_file_open(const char *path, Error *err, int *out_fd)
{
    const int fd = posix_open_for(AT_FDCWD, path, O_RDONLY | O_NONBLOCK | O_NOCTTY, DESCRIPTOR_LASTING);
    if (fd < 0) {
        return fail(NULL, errno, err);
    }
    *out_fd = fd;
    return ST_OK;
}

Status user_file_read(int fd, const UserFile *expected, uint64_t offset, char *out, size_t bytes, Error *err)
{
    struct stat s;
    size_t done = 0;
    for (ssize_t n = 1; done < bytes && n != 0; done += n > 0 ? (size_t)n : 0) {
        n = pread(fd, out + done, bytes - done, (off_t)(offset + done));
        if (n < 0 && errno != EINTR) {
            return fail(NULL, errno, err);
        }
    }
    if (fstat(fd, &s) != 0) {
        return fail(NULL, errno, err);
    }
    const UserFile now = file_of(&s);
    return done == bytes && now.bytes == expected->bytes && now.version == expected->version
               ? ST_OK
               : err_set(err, ST_IO_ERROR, "the file has changed while it was read");
}

Status user_file_read_next(int fd, char *out, size_t room, Error *err, size_t *out_bytes)
{
    ssize_t n = read(fd, out, room);
    while (n < 0 && errno == EINTR) {
        n = read(fd, out, room);
    }
    if (n < 0) {
        return fail(NULL, errno, err);
    }
    *out_bytes = (size_t)n;
    return ST_OK;
}

void user_file_close(int fd)
{
    close(fd);
}
