/*
 * cli/import_file.c: a file or a pipe as the source of an import. Reading it shows progress and notices Ctrl-C.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/try.h"
#include "cli/import_int.h"

enum {
    SPOOL_BYTES = 64 * 1024,
    POLL_MS = 100,
    TERMINAL_EVERY_US = 250 * 1000,
    LOG_EVERY_US = 10 * 1000 * 1000, /* where standard error is no terminal, each report is a line */
};

static Status fail_errno(Error *err, const char *action, const char *name)
{
    Status st = errno == ENOENT ? ST_FILE_NOT_FOUND : errno == ENOSPC ? ST_DISK_FULL : ST_IO_ERROR;
    return err_set(err, st, "could not %s \"%s\": %s", action, name, strerror(errno));
}

static const char *name_of(const ImportFile *f)
{
    return f->source.name[0] != '\0' ? f->source.name : "standard input";
}

Status import_check_canceled(const Shell *s, Error *err)
{
    return s->stopped || atomic_load(&s->cancelled) ? err_set(err, ST_QUERY_CANCELED, COPY_ABANDONED) : ST_OK;
}

/* ---- progress ---- */

void import_file_activity(ImportFile *f, const char *activity)
{
    if (f->shown) {
        (void)fputs("\r\033[K", stderr);
    }
    f->shown = false;
    f->activity = activity;
    f->next_show_us = os_monotonic_us() + (f->on_terminal ? TERMINAL_EVERY_US : LOG_EVERY_US);
}

/* `total` is 0 if it is not known. */
static void show_progress(ImportFile *f, uint64_t done, uint64_t total)
{
    int64_t now_us = os_monotonic_us();
    if (f->activity == NULL || f->shell->quiet || now_us < f->next_show_us) {
        return;
    }
    const double mb = 1024 * 1024;
    char line[80];
    if (total > 0) {
        (void)snprintf(line, sizeof line, "%s: %u %% of %.1f MB", f->activity, (unsigned)(100 * done / total),
                       (double)total / mb);
    } else {
        (void)snprintf(line, sizeof line, "%s: %.1f MB", f->activity, (double)done / mb);
    }
    (void)fprintf(stderr, f->on_terminal ? "\r%s; Ctrl-C cancels\033[K" : "%s\n", line);
    f->shown = f->on_terminal;
    f->next_show_us = now_us + (f->on_terminal ? TERMINAL_EVERY_US : LOG_EVERY_US);
}

/* ---- reading ---- */

static Status read_exactly(void *arg, uint64_t offset, char *out, size_t bytes, Error *err)
{
    ImportFile *f = arg;
    TRY(import_check_canceled(f->shell, err));
    show_progress(f, offset, f->source.bytes);
    for (size_t done = 0; done < bytes;) {
        ssize_t n = pread(f->fd, out + done, bytes - done, (off_t)(f->start + offset + done));
        if (n == 0) {
            return err_set(err, ST_DATA_EXCEPTION, "the file has changed while it was read");
        }
        if (n < 0 && errno != EINTR) {
            return fail_errno(err, "read", name_of(f));
        }
        done += n > 0 ? (size_t)n : 0;
    }
    return ST_OK;
}

Status import_file_open(ImportFile *f, const char *path, Error *err)
{
    bool is_stdin = strcmp(path, "-") == 0;
    const char *home = strncmp(path, "~/", 2) == 0 ? getenv("HOME") : NULL;
    char full[PATH_MAX];
    *f = (ImportFile){.source = {.name = is_stdin ? "" : path, .arg = f, .read = read_exactly}, .fd = -1};
    f->on_terminal = isatty(STDERR_FILENO);
    if (home != NULL && (size_t)snprintf(full, sizeof full, "%s%s", home, path + 1) < sizeof full) {
        path = full;
    }
    /* Without O_NONBLOCK, opening a named pipe would wait for its writer where Ctrl-C cannot end the wait. */
    f->fd = is_stdin ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0) : open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    struct stat facts;
    if (f->fd >= 0 && fstat(f->fd, &facts) == 0 && S_ISDIR(facts.st_mode)) {
        size_t len = strlen(path);
        while (len > 1 && path[len - 1] == '/') {
            len--;
        }
        (void)snprintf(f->folder, sizeof f->folder, "%.*s", (int)len, path);
        f->source.name = f->folder;
    }
    return f->fd >= 0 ? ST_OK : fail_errno(err, "open", name_of(f));
}

Status import_file_switch(ImportFile *f, const char *path, Error *err)
{
    struct stat facts;
    import_file_close(f);
    f->source.name = path;
    f->fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (f->fd < 0 || fstat(f->fd, &facts) != 0) {
        return fail_errno(err, "open", path);
    }
    f->source.bytes = (uint64_t)facts.st_size;
    return ST_OK;
}

static Status write_all(int fd, Str data, const char *dir, Error *err)
{
    while (data.len > 0) {
        ssize_t n = write(fd, data.p, data.len);
        if (n < 0 && errno != EINTR) {
            return fail_errno(err, "write a temporary file in", dir);
        }
        data = n > 0 ? (Str){data.p + n, data.len - (size_t)n} : data;
    }
    return ST_OK;
}

static Status copy_input(ImportFile *f, int copy, const char *dir, Error *err)
{
    char block[SPOOL_BYTES];
    for (;;) {
        struct pollfd input = {.fd = f->fd, .events = POLLIN};
        TRY(import_check_canceled(f->shell, err));
        if (poll(&input, 1, POLL_MS) <= 0) {
            continue;
        }
        ssize_t n = read(f->fd, block, sizeof block);
        if (n == 0) {
            return ST_OK;
        }
        if (n < 0 && errno != EINTR && errno != EAGAIN) {
            return fail_errno(err, "read", name_of(f));
        }
        if (n > 0) {
            TRY(write_all(copy, (Str){block, (size_t)n}, dir, err));
            f->source.bytes += (uint64_t)n;
            show_progress(f, f->source.bytes, 0);
        }
    }
}

/* The default is /var/tmp because /tmp is often held in memory. */
static Status spool(ImportFile *f, Error *err)
{
    const char *dir = getenv("TMPDIR");
    char path[PATH_MAX];
    dir = dir != NULL && dir[0] != '\0' ? dir : access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp";
    (void)snprintf(path, sizeof path, "%s/rustdb-import-XXXXXX", dir);
    int copy = mkostemp(path, O_CLOEXEC);
    Status st = copy >= 0 && unlink(path) == 0 ? ST_OK : fail_errno(err, "create a temporary file in", dir);
    import_file_activity(f, isatty(f->fd) ? NULL : "Receiving");
    st = st == ST_OK ? copy_input(f, copy, dir, err) : st;
    if (st != ST_OK && st != ST_QUERY_CANCELED) {
        err_hint(err, "Input from a pipe is kept in a temporary file, to be read twice. $TMPDIR names its directory.");
    }
    (void)close(f->fd);
    f->fd = copy;
    return st;
}

Status import_file_prepare(ImportFile *f, Shell *shell, Error *err)
{
    struct stat facts;
    f->shell = shell;
    if (f->folder[0] != '\0') {
        return ST_OK;
    }
    off_t start = lseek(f->fd, 0, SEEK_CUR);
    if (fstat(f->fd, &facts) != 0 || !S_ISREG(facts.st_mode) || start < 0 || facts.st_size <= start) {
        return spool(f, err);
    }
    f->start = (uint64_t)start;
    f->source.bytes = (uint64_t)(facts.st_size - start);
    return ST_OK;
}

void import_file_close(ImportFile *f)
{
    if (f->fd >= 0) {
        (void)close(f->fd);
    }
    f->fd = -1;
}
