/*
 * cli/run_as.c: see run_as.h.
 */
#include "cli/run_as.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/try.h"
#include "os/installed.h"
#include "session/engine/engine.h"

enum { DEPTH_MAX = 4 }; /* of subdirectories in a data directory */

static Status failed(const RunAs *r, const char *doing, const char *path, Error *err)
{
    char text[128];
    Status st = err_set(err, ST_SYSTEM_ERROR, "could not %s \"%s\" for user \"%s\": %s", doing, path, r->name,
                        strerror_r(errno, text, sizeof text));
    err_hint(err, "With --run-as root the server keeps root's rights.");
    return st;
}

/* ---- who ---- */

/* The program has no other thread yet, so the plain getpw functions are safe. */
static void take_user(RunAs *r, uid_t uid, gid_t gid_if_unknown)
{
    const struct passwd *entry = getpwuid(uid);
    r->uid = uid;
    r->gid = entry != NULL ? entry->pw_gid : gid_if_unknown;
    if (entry != NULL) {
        (void)snprintf(r->name, sizeof r->name, "%s", entry->pw_name);
    } else {
        (void)snprintf(r->name, sizeof r->name, "%u", uid);
    }
}

static Status take_named_user(RunAs *r, const char *name, Error *err)
{
    const struct passwd *entry = getpwnam(name);
    char *end = NULL;
    unsigned long uid = entry != NULL ? entry->pw_uid : strtoul(name, &end, 10);
    if (entry == NULL && (end == name || *end != '\0' || uid >= (uid_t)-1)) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "--run-as: this machine has no user \"%s\"", name);
    }
    take_user(r, (uid_t)uid, (gid_t)uid);
    if (geteuid() != 0 && r->uid != geteuid()) {
        return err_set(err, ST_INSUFFICIENT_PRIVILEGE, "--run-as: only root can become user \"%s\"", name);
    }
    return ST_OK;
}

/* ---- the directory ---- */

static DIR *open_listing(int dir)
{
    int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *listing = fd >= 0 ? fdopendir(fd) : NULL;
    if (listing == NULL && fd >= 0) {
        close(fd);
    }
    return listing;
}

static const char *next_name(DIR *listing)
{
    const struct dirent *entry = readdir(listing);
    while (entry != NULL && (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)) {
        entry = readdir(listing);
    }
    return entry != NULL ? entry->d_name : NULL;
}

/* A mistyped path must not give a directory of the system away. */
static bool is_for_rustdb(int dir)
{
    if (faccessat(dir, "rustdb.version", F_OK, 0) == 0) {
        return true;
    }
    DIR *listing = open_listing(dir);
    if (listing == NULL) {
        return false;
    }
    const char *name = next_name(listing);
    while (name != NULL && engine_tolerates_file(name)) {
        name = next_name(listing);
    }
    closedir(listing);
    return name == NULL;
}

/*
 * Gives the file or the tree behind `fd` to the user, as far as root owns it. The user can put links there at any time,
 * so each name is opened before it is examined, and neither symbolic nor hard links are followed. Returns 0 or an errno.
 */
static int hand_over(const RunAs *r, int fd, unsigned depth)
{
    struct stat sb;
    if (fstat(fd, &sb) != 0) {
        return errno;
    }
    int failure = 0;
    DIR *listing = S_ISDIR(sb.st_mode) && depth < DEPTH_MAX ? open_listing(fd) : NULL;
    for (const char *name; listing != NULL && failure == 0 && (name = next_name(listing)) != NULL;) {
        int entry = strcmp(name, "lost+found") != 0 ? openat(fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC) : -1;
        if (entry >= 0) {
            failure = hand_over(r, entry, depth + 1);
            close(entry);
        }
    }
    if (listing != NULL) {
        closedir(listing);
    }
    bool is_plain = S_ISDIR(sb.st_mode) || (S_ISREG(sb.st_mode) && sb.st_nlink == 1);
    if (failure == 0 && is_plain && sb.st_uid == 0 && fchownat(fd, "", r->uid, r->gid, AT_EMPTY_PATH) != 0) {
        failure = errno;
    }
    return failure;
}

static Status claim_directory(const RunAs *r, int dir, Error *err)
{
    struct stat sb;
    if (fstat(dir, &sb) != 0) {
        return failed(r, "examine directory", r->path, err);
    }
    if (sb.st_uid != 0 && sb.st_uid != r->uid) {
        Status st = err_set(err, ST_INSUFFICIENT_PRIVILEGE, "directory \"%s\" belongs to uid %u, not to user \"%s\"",
                            r->path, sb.st_uid, r->name);
        err_hint(err, "Leave out --run-as to run as its owner, or change the owner with chown -R.");
        return st;
    }
    if (!is_for_rustdb(dir)) {
        Status st = err_set(err, ST_FILE_EXISTS, "directory \"%s\" exists but is not empty", r->path);
        err_hint(err, "Name an empty or a new directory, or one that RustDB has initialised.");
        return st;
    }
    errno = hand_over(r, dir, 0);
    return errno == 0 ? ST_OK : failed(r, "change the owner of directory", r->path, err);
}

static Status enter(RunAs *r, int dir, Error *err)
{
    if (!r->only_reads) {
        TRY(claim_directory(r, dir, err));
    }
    os_keep_installed_reachable();
    if (initgroups(r->name, r->gid) != 0 || !run_as_root(r, false)) {
        return failed(r, "give up root's rights on", r->path, err);
    }
    r->data = r->path;
    if (faccessat(AT_FDCWD, r->path, X_OK, AT_EACCESS) != 0) {
        r->data = ".";
        return fchdir(dir) == 0 ? ST_OK : failed(r, "enter directory", r->path, err);
    }
    return ST_OK;
}

/* ---- the change ---- */

/* Root's server has made this directory, so its keys, rules and links may be for root alone. */
static bool was_made_by_root(const char *data)
{
    char path[PATH_MAX];
    struct stat sb;
    (void)snprintf(path, sizeof path, "%s/rustdb.version", data);
    return lstat(path, &sb) == 0 && S_ISREG(sb.st_mode) && sb.st_uid == 0;
}

Status run_as_begin(RunAs *r, const char *name, const char *data, Error *err)
{
    struct stat sb;
    *r = (RunAs){.data = data, .only_reads = r->only_reads};
    if (name != NULL) {
        TRY(take_named_user(r, name, err));
    } else if (geteuid() == 0 && stat(data, &sb) == 0 && sb.st_uid != 0 && !was_made_by_root(data) &&
               setgroups(0, NULL) == 0) { /* That call fails in a container whose root cannot change its user. */
        take_user(r, sb.st_uid, sb.st_gid);
    }
    r->changes = geteuid() == 0 && r->uid != 0;
    if (!r->changes) {
        return ST_OK;
    }
    TRY(vfs_create_root(data, err));
    int dir = realpath(data, r->path) != NULL ? open(r->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (dir < 0) {
        return failed(r, "open directory", data, err);
    }
    Status st = enter(r, dir, err);
    close(dir);
    return st;
}

bool run_as_root(const RunAs *r, bool root)
{
    return r->changes && (root ? seteuid(0) == 0 : setegid(r->gid) == 0 && seteuid(r->uid) == 0);
}

Status run_as_finish(const RunAs *r, Error *err)
{
    if (!r->changes) {
        return ST_OK;
    }
    if (seteuid(0) != 0 || setresgid(r->gid, r->gid, r->gid) != 0 || setresuid(r->uid, r->uid, r->uid) != 0) {
        return failed(r, "give up root's rights on", r->path, err);
    }
    return ST_OK;
}
