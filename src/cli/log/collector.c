/*
 * cli/log/collector.c: see collector.h.
 */
#include "cli/log/collector.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/log/postgres_format.h"
#include "os/thread.h"

enum { RETRY_S = 1, BUSY_PAUSE_US = 1000 };

int log_file_open(const char *path, mode_t mode)
{
    const int flags = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC;
    const int fd = open(path, flags | O_EXCL, mode);
    if (fd < 0) {
        return open(path, flags, mode);
    }
    (void)fchmod(fd, mode); /* If it fails, the file is only more private. */
    return fd;
}

void collector_init(Collector *c, Log *log)
{
    *c = (Collector){.due_s = INT64_MAX, .log = log};
    for (unsigned i = 0; i < LOG_DESTINATIONS; i++) {
        atomic_init(&c->files[i].fd, -1);
    }
}

void collector_done(Collector *c)
{
    atomic_store(&c->options, NULL);
    for (unsigned i = 0; i < LOG_DESTINATIONS; i++) {
        const int fd = atomic_exchange(&c->files[i].fd, -1);
        if (fd >= 0) {
            close(fd);
        }
    }
}

static bool try_lock(Collector *c)
{
    return !atomic_exchange(&c->is_busy, true);
}

/* The holder only opens a few files. */
static void lock(Collector *c)
{
    while (!try_lock(c)) {
        os_sleep_us(BUSY_PAUSE_US);
    }
}

static void unlock(Collector *c)
{
    atomic_store(&c->is_busy, false);
}

static int64_t now_s(void)
{
    return os_wall_us() / 1000000;
}

static bool is_wanted(const CollectorOptions *o, unsigned destination)
{
    return o != NULL && (o->destinations & 1U << destination) != 0;
}

/* ---- rotation ---- */

/* Expands log_filename. The other formats put their own suffix in the place of ".log". Returns false if it is too long. */
static bool make_name(const CollectorOptions *o, unsigned destination, int64_t at_s, char out[NAME_MAX + 1])
{
    static const char *const suffixes[] = {[LOG_TO_STDERR] = "", [LOG_TO_CSV] = ".csv", [LOG_TO_JSON] = ".json"};
    const struct tm tm = log_local_time(o->zone, at_s);
    char name[NAME_MAX + 1];
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral" /* the operator's pattern is the format */
    size_t len = strftime(name, sizeof name, o->name_pattern, &tm);
#pragma GCC diagnostic pop
    if (destination != LOG_TO_STDERR && len > strlen(".log") && strcmp(name + len - strlen(".log"), ".log") == 0) {
        len -= strlen(".log");
    }
    return len > 0 && snprintf(out, NAME_MAX + 1, "%.*s%s", (int)len, name, suffixes[destination]) <= NAME_MAX;
}

/* Follows the links in a path whose last part may be missing. Returns false if more of it is missing. */
static bool resolve(const char *path, char out[PATH_MAX])
{
    char for_parent[PATH_MAX], for_name[PATH_MAX], parent[PATH_MAX];
    if (realpath(path, out) != NULL) {
        return true;
    }
    (void)snprintf(for_parent, sizeof for_parent, "%s", path);
    (void)snprintf(for_name, sizeof for_name, "%s", path);
    return realpath(dirname(for_parent), parent) != NULL &&
           snprintf(out, PATH_MAX, "%s/%s", parent, basename(for_name)) < PATH_MAX;
}

/* Returns whether a resolved folder is the data directory itself, or lies in one of the folders that the engine fills. */
static bool holds_data(const CollectorOptions *o, const char *folder)
{
    static const char *const of_engine[] = {"",        "audit",       "damaged", "group-audit", "groups",
                                            "samples", "repair.work", "temp",    "wal"};
    char home[PATH_MAX];
    const size_t len = o->home != NULL && realpath(o->home, home) != NULL ? strlen(home) : 0;
    if (len == 0 || strncmp(folder, home, len) != 0 || (folder[len] != '/' && folder[len] != '\0')) {
        return false;
    }
    const char *below = folder + len + (folder[len] == '/');
    for (size_t i = 0; i < ARRAY_LEN(of_engine); i++) {
        if (str_eq((Str){below, strcspn(below, "/")}, str_from(of_engine[i]))) {
            return true;
        }
    }
    return false;
}

/* Returns -1 with errno on failure. EPERM says that the file would lie among the data, which it could overwrite. */
static int open_in_directory(const CollectorOptions *o, const char *name)
{
    char path[PATH_MAX], resolved[PATH_MAX];
    if (snprintf(path, sizeof path, "%s/%s", o->path, name) >= (int)sizeof path) {
        errno = ENAMETOOLONG;
        return -1;
    }
    if (resolve(o->path, resolved) && !holds_data(o, resolved)) { /* open reports a failure */
        (void)mkdir(o->path, S_IRWXU | ((o->mode & S_IRGRP) != 0 ? S_IRGRP | S_IXGRP : 0));
    }
    if (resolve(path, resolved) && holds_data(o, dirname(resolved))) {
        errno = EPERM;
        return -1;
    }
    return log_file_open(path, o->mode);
}

/* Makes `fd` the file's descriptor, under the number that writers know. */
static void switch_to(CollectorFile *f, int fd)
{
    struct stat facts;
    const int known = atomic_load(&f->fd);
    atomic_store(&f->bytes, fstat(fd, &facts) == 0 ? facts.st_size : 0);
    if (known < 0) {
        atomic_store(&f->fd, fd);
    } else {
        (void)dup3(fd, known, O_CLOEXEC); /* both are open and differ, so it cannot fail */
        atomic_fetch_add(&f->n_switches, 1);
        close(fd);
    }
}

/* Opens the file that the pattern names at this time. After a failure the old one stays in use. */
static void open_locked(Collector *c, const CollectorOptions *o, unsigned destination, int64_t at_s, bool may_truncate)
{
    CollectorFile *f = &c->files[destination];
    char name[NAME_MAX + 1], reason[128];
    atomic_store(&f->retry_s, now_s() + RETRY_S); /* the pattern cannot give another name sooner */
    if (!make_name(o, destination, at_s, name)) {
        log_line(c->log, LOG_WARNING, "log_filename gives an empty name, or one that is too long");
        return;
    }
    const int fd = open_in_directory(o, name), cause = errno;
    if (fd < 0) {
        log_line(c->log, LOG_WARNING, "could not open log file \"%s/%s\": %s%s", o->directory, name,
                 strerror_r(cause, reason, sizeof reason),
                 cause == EPERM ? "; the log needs a folder apart from the database's files" : "");
        return;
    }
    if (may_truncate && o->truncates && strcmp(name, f->name) != 0 && ftruncate(fd, 0) != 0) {
        log_line(c->log, LOG_WARNING, "could not truncate log file \"%s/%s\": %s", o->directory, name,
                 strerror_r(errno, reason, sizeof reason));
    }
    switch_to(f, fd);
    memcpy(f->name, name, sizeof name);
    f->options = o;
}

/* Returns the last multiple of log_rotation_age in local time, so that a day's file begins at midnight. */
static int64_t period_start_s(const CollectorOptions *o, int64_t at_s)
{
    return at_s - (at_s + log_local_time(o->zone, at_s).tm_gmtoff) % o->age_s;
}

static void schedule_locked(Collector *c, const CollectorOptions *o, int64_t at_s)
{
    atomic_store(&c->due_s, o->age_s > 0 ? period_start_s(o, at_s) + o->age_s : INT64_MAX);
}

static bool is_full(const CollectorFile *f, const CollectorOptions *o, int64_t at_s)
{
    return o->size_bytes > 0 && atomic_load(&f->bytes) >= o->size_bytes && at_s >= atomic_load(&f->retry_s);
}

static void rotate_due_locked(Collector *c)
{
    const CollectorOptions *o = atomic_load(&c->options);
    const int64_t at_s = now_s();
    const bool by_age = at_s >= atomic_load(&c->due_s);
    for (unsigned i = 0; i < LOG_DESTINATIONS; i++) {
        if (is_wanted(o, i) && (by_age || is_full(&c->files[i], o, at_s))) {
            open_locked(c, o, i, by_age ? period_start_s(o, at_s) : at_s, by_age);
        }
    }
    if (by_age) {
        schedule_locked(c, o, at_s);
    }
}

void collector_configure(Collector *c, const CollectorOptions *o)
{
    lock(c);
    const CollectorOptions *before = atomic_load(&c->options);
    const int64_t at_s = now_s();
    for (unsigned i = 0; i < LOG_DESTINATIONS; i++) {
        const CollectorOptions *opened = c->files[i].options;
        if (is_wanted(o, i) && (!is_wanted(before, i) || opened == NULL || strcmp(opened->path, o->path) != 0 ||
                                strcmp(opened->name_pattern, o->name_pattern) != 0)) {
            open_locked(c, o, i, at_s, false);
        }
    }
    if (before == NULL || before->age_s != o->age_s || before->zone != o->zone) {
        schedule_locked(c, o, at_s);
    }
    atomic_store(&c->options, o);
    unlock(c);
}

bool collector_rotate(Collector *c)
{
    lock(c);
    const CollectorOptions *o = atomic_load(&c->options);
    rotate_due_locked(c);
    for (unsigned i = 0; i < LOG_DESTINATIONS; i++) {
        if (is_wanted(o, i)) {
            open_locked(c, o, i, now_s(), false);
        }
    }
    unlock(c);
    return o != NULL && o->destinations != 0;
}

/* ---- writing ---- */

bool collector_has(Collector *c, LogDestination destination)
{
    return is_wanted(atomic_load(&c->options), destination) && atomic_load(&c->files[destination].fd) >= 0;
}

/*
 * Removes the start of a message that a full disk has cut short, because readers would join it with the next one. The
 * writers share the file's offset, which stays at the end of that message while the disk takes no other.
 */
static void remove_torn_message(Collector *c, CollectorFile *f, uint64_t n_switches, off_t written)
{
    if (!try_lock(c)) {
        return;
    }
    const int fd = atomic_load(&f->fd);
    const off_t end = lseek(fd, 0, SEEK_CUR);
    if (atomic_load(&f->n_switches) == n_switches && end >= written && ftruncate(fd, end - written) != 0) {
        atomic_fetch_add(&f->bytes, written);
    }
    unlock(c);
}

bool collector_write(Collector *c, LogDestination destination, const char *message, size_t len)
{
    CollectorFile *f = &c->files[destination];
    const int64_t at_s = now_s();
    if ((at_s >= atomic_load(&c->due_s) || is_full(f, atomic_load(&c->options), at_s)) && try_lock(c)) {
        rotate_due_locked(c);
        unlock(c);
    }
    const uint64_t n_switches = atomic_load(&f->n_switches);
    const ssize_t written = write(atomic_load(&f->fd), message, len);
    if (written == (ssize_t)len) {
        atomic_fetch_add(&f->bytes, written);
    } else if (written > 0) {
        remove_torn_message(c, f, n_switches, written);
    }
    return written == (ssize_t)len;
}

bool collector_current_file(Collector *c, LogDestination destination, StrBuf *out)
{
    const CollectorFile *f = &c->files[destination];
    lock(c);
    rotate_due_locked(c);
    const bool has_file = collector_has(c, destination);
    if (has_file) {
        strbuf_printf(out, "%s/%s", f->options->directory, f->name);
    }
    unlock(c);
    return has_file;
}
