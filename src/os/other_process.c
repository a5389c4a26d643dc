/*
 * os/other_process.c: see other_process.h, and proc(5).
 */
#include "os/other_process.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/minmax.h"

enum { PATH_BYTES = 64, TEXT_BYTES = 1024, NEW_PIDS_MAX = 500 };

/* The start of a file; "" if it cannot be read. */
static void read_text(const char *path, char out[TEXT_BYTES])
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t n = 0;
    if (fd >= 0) {
        n = read(fd, out, TEXT_BYTES - 1);
        close(fd);
    }
    out[MAX(n, 0)] = '\0';
}

static void read_of_process(uint32_t pid, const char *file, char out[TEXT_BYTES])
{
    char path[PATH_BYTES];
    (void)snprintf(path, sizeof path, "/proc/%u/%s", pid, file);
    read_text(path, out);
}

bool os_process_read(uint32_t pid, OsProcess *out_process)
{
    char text[TEXT_BYTES];
    OsProcess p = {0};
    int64_t user = 0, kernel = 0;
    read_of_process(pid, "stat", text);
    const char *name = strchr(text, '('), *end = strrchr(text, ')');
    if (name == NULL || end == NULL ||
        sscanf(end, ") %*c %u %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %" SCNd64 " %" SCNd64, &p.parent, &user,
               &kernel) != 3) {
        return false;
    }
    (void)snprintf(p.name, sizeof p.name, "%.*s", (int)(end - name - 1), name + 1);
    p.ended_children_us = (user + kernel) * 1000000 / sysconf(_SC_CLK_TCK);
    *out_process = p;
    return true;
}

bool os_process_title_has(uint32_t pid, const char *text)
{
    char title[TEXT_BYTES];
    read_of_process(pid, "cmdline", title);
    return strstr(title, text) != NULL;
}

/* 0 after the last, and then it closes the directory. */
static uint32_t next_pid(DIR *processes)
{
    if (processes == NULL) {
        return 0;
    }
    for (const struct dirent *e; (e = readdir(processes)) != NULL;) {
        const uint32_t pid = (uint32_t)strtoul(e->d_name, NULL, 10);
        if (pid != 0) {
            return pid;
        }
    }
    closedir(processes);
    return 0;
}

/* ---- sockets ---- */

static bool has_socket(uint32_t pid, uint64_t inode)
{
    char path[PATH_BYTES], wanted[PATH_BYTES], link[PATH_BYTES];
    const int len = snprintf(wanted, sizeof wanted, "socket:[%" PRIu64 "]", inode);
    (void)snprintf(path, sizeof path, "/proc/%u/fd", pid);
    DIR *descriptors = opendir(path);
    bool found = false;
    if (descriptors == NULL) {
        return false;
    }
    const int folder = dirfd(descriptors);
    ASSERT(folder >= 0);
    for (const struct dirent *e; !found && (e = readdir(descriptors)) != NULL;) {
        found = readlinkat(folder, e->d_name, link, sizeof link) == len && memcmp(link, wanted, (size_t)len) == 0;
    }
    closedir(descriptors);
    return found;
}

uint32_t os_socket_process(uint64_t inode, bool (*is_wanted)(const char *name))
{
    DIR *processes = opendir("/proc");
    OsProcess p;
    for (uint32_t pid; (pid = next_pid(processes)) != 0;) {
        ASSERT(processes != NULL);
        if (os_process_read(pid, &p) && is_wanted(p.name) && has_socket(pid, inode)) {
            closedir(processes);
            return pid;
        }
    }
    return 0;
}

/* ---- CPU time ---- */

static int64_t cpu_us(uint32_t pid)
{
    clockid_t clock;
    struct timespec t;
    return clock_getcpuclockid((pid_t)pid, &clock) == 0 && clock_gettime(clock, &t) == 0
               ? t.tv_sec * 1000000 + t.tv_nsec / 1000
               : -1;
}

static void add_if_child(OsFamily *f, uint32_t pid)
{
    OsProcess p;
    if (os_process_read(pid, &p) && p.parent == f->pid) {
        (void)VEC_PUSH(&f->children, pid);
    }
}

/* Process ids rise, so only those given out since the last call can be new children. */
static void find_children(OsFamily *f)
{
    char text[TEXT_BYTES];
    read_text("/proc/loadavg", text);
    const char *last = strrchr(text, ' ');
    const uint32_t newest = last != NULL ? (uint32_t)strtoul(last, NULL, 10) : 0;
    if (f->newest_pid != 0 && newest - f->newest_pid <= NEW_PIDS_MAX) {
        while (f->newest_pid < newest) {
            add_if_child(f, ++f->newest_pid);
        }
        return;
    }
    DIR *processes = opendir("/proc");
    f->children.n = 0;
    f->newest_pid = newest;
    for (uint32_t pid; (pid = next_pid(processes)) != 0;) {
        add_if_child(f, pid);
    }
}

static int by_number(const void *a, const void *b)
{
    return (int)*(const uint32_t *)a - (int)*(const uint32_t *)b;
}

/* Drops the children that have ended, and those that find_children has met twice. */
static int64_t children_cpu_us(OsFamily *f)
{
    int64_t sum = 0;
    size_t kept = 0;
    if (f->children.n > 1) {
        qsort(f->children.v, f->children.n, sizeof *f->children.v, by_number);
    }
    for (size_t i = 0; i < f->children.n; i++) {
        const uint32_t pid = f->children.v[i];
        const int64_t us = kept > 0 && f->children.v[kept - 1] == pid ? -1 : cpu_us(pid);
        if (us >= 0) {
            f->children.v[kept++] = pid;
            sum += us;
        }
    }
    f->children.n = kept;
    return sum;
}

int64_t os_family_cpu_us(OsFamily *f)
{
    OsProcess before, after;
    int64_t children;
    find_children(f);
    if (!os_process_read(f->pid, &after)) {
        return -1;
    }
    do { /* A child that ends meanwhile would count twice, or not at all. */
        before = after;
        children = children_cpu_us(f);
    } while (f->children.n > 0 && os_process_read(f->pid, &after) &&
             after.ended_children_us != before.ended_children_us);
    return cpu_us(f->pid) + children + after.ended_children_us;
}
