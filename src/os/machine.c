/*
 * os/machine.c: reads /proc and the cgroup file systems, whose formats are in proc(5) and cgroups(7).
 */
#include "os/machine.h"

#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/minmax.h"
#include "os/thread.h"

enum { LINE_BYTES = 4096 };

static FILE *open_in(const char *dir, const char *name)
{
    char path[2 * MACHINE_PATH_BYTES];
    const int len = snprintf(path, sizeof path, "%s%s", dir, name);
    return len > 0 && (size_t)len < sizeof path ? fopen(path, "re") : NULL;
}

/* The next line without its line feed. Lines that do not fit, such as those of overlay mounts, are skipped. */
static bool next_line(FILE *f, char line[LINE_BYTES])
{
    bool skips = false;
    while (f != NULL && fgets(line, LINE_BYTES, f) != NULL) {
        const size_t len = strcspn(line, "\n");
        const bool ends = len < LINE_BYTES - 1;
        line[len] = '\0';
        if (ends && !skips) {
            return true;
        }
        skips = !ends;
    }
    return false;
}

static void close_file(FILE *f)
{
    if (f != NULL) {
        (void)fclose(f);
    }
}

/* ---- where the cgroups are ---- */

/* Is the word in a list with commas? The empty word is in the empty list only. */
static bool list_has(const char *list, const char *word)
{
    for (;;) {
        const size_t len = strcspn(list, ",");
        if (len == strlen(word) && memcmp(list, word, len) == 0) {
            return true;
        }
        if (list[len] == '\0') {
            return false;
        }
        list += len + 1;
    }
}

/* A line of /proc/self/cgroup is "id:controllers:path". The unified hierarchy has no controllers there. */
static bool find_own_cgroup(const char *root, const char *controller, char out[LINE_BYTES])
{
    char line[LINE_BYTES];
    bool found = false;
    FILE *f = open_in(root, "/proc/self/cgroup");
    while (!found && next_line(f, line)) {
        char *rest = line;
        (void)strsep(&rest, ":");
        const char *controllers = strsep(&rest, ":");
        found = rest != NULL && list_has(controllers, controller);
        if (found) {
            memcpy(out, rest, strlen(rest) + 1);
        }
    }
    close_file(f);
    return found;
}

/* Turns the kernel's octal escapes, such as \040, back into bytes. */
static void unescape(char *text)
{
    char *to = text;
    for (; *text != '\0'; text++) {
        if (text[0] == '\\' && strspn(text + 1, "01234567") >= 3) {
            *to++ = (char)((text[1] - '0') << 6 | (text[2] - '0') << 3 | (text[3] - '0'));
            text += 3;
        } else {
            *to++ = *text;
        }
    }
    *to = '\0';
}

typedef struct Mount {
    char *top; /* the cgroup that is mounted: in a container often not the hierarchy's root */
    char *point;
} Mount;

/* A line of mountinfo is "id parent device top point options [tags] - type source options". */
static bool read_mount(char *line, const char *controller, Mount *out)
{
    char *tail = strstr(line, " - ");
    if (tail == NULL) {
        return false;
    }
    *tail = '\0';
    tail += 3;
    for (int i = 0; i < 3; i++) {
        (void)strsep(&line, " ");
    }
    out->top = strsep(&line, " ");
    out->point = strsep(&line, " ");
    const char *type = strsep(&tail, " ");
    (void)strsep(&tail, " ");
    if (out->point == NULL || tail == NULL) {
        return false;
    }
    unescape(out->top);
    unescape(out->point);
    return controller[0] == '\0' ? strcmp(type, "cgroup2") == 0
                                 : strcmp(type, "cgroup") == 0 && list_has(tail, controller);
}

/* The part of `path` below `top`, "" or with a leading slash; NULL if it is not below. */
static const char *path_below(const char *path, const char *top)
{
    const size_t len = strcmp(top, "/") == 0 ? 0 : strlen(top);
    if (strncmp(path, top, len) != 0 || (path[len] != '\0' && path[len] != '/')) {
        return NULL;
    }
    return strcmp(path + len, "/") == 0 ? "" : path + len;
}

static void find_cgroup(const char *root, const char *controller, CgroupPath *out)
{
    char own[LINE_BYTES], line[LINE_BYTES];
    out->path[0] = '\0';
    FILE *f = find_own_cgroup(root, controller, own) ? open_in(root, "/proc/self/mountinfo") : NULL;
    while (out->path[0] == '\0' && next_line(f, line)) {
        Mount mount;
        const char *below = read_mount(line, controller, &mount) ? path_below(own, mount.top) : NULL;
        if (below == NULL) {
            continue;
        }
        out->mount_len = (unsigned)(strlen(root) + strlen(mount.point));
        if ((size_t)snprintf(out->path, sizeof out->path, "%s%s%s", root, mount.point, below) >= sizeof out->path) {
            out->path[0] = '\0';
        }
    }
    close_file(f);
}

void machine_find(Machine *m, const char *root)
{
    (void)snprintf(m->meminfo, sizeof m->meminfo, "%s/proc/meminfo", root);
    find_cgroup(root, "", &m->unified);
    find_cgroup(root, "memory", &m->memory_v1);
    find_cgroup(root, "cpu", &m->cpu_v1);
}

/* ---- what they say ---- */

/* The number that the text begins with, after blanks. "max" and -1, which mean no limit, give `otherwise`. */
static uint64_t number_of(const char *text, uint64_t otherwise)
{
    text += strspn(text, " \t");
    return *text >= '0' && *text <= '9' ? strtoull(text, NULL, 10) : otherwise;
}

/* The number behind `key` on the first line that begins with it. */
static uint64_t read_number(const char *dir, const char *name, const char *key, uint64_t otherwise)
{
    char line[LINE_BYTES];
    bool found = false;
    FILE *f = open_in(dir, name);
    while (!found && next_line(f, line)) {
        found = strncmp(line, key, strlen(key)) == 0;
    }
    close_file(f);
    return found ? number_of(line + strlen(key), otherwise) : otherwise;
}

static uint64_t least(uint64_t a, uint64_t b)
{
    return MIN(a, b);
}

/* The files of a memory controller, and the keys of the page cache in memory.stat. */
typedef struct MemoryFiles {
    const char *limit, *throttle, *usage, *active, *inactive;
    const char *inherited; /* the key of the ancestors' lowest limit, which a container may be unable to see */
} MemoryFiles;

static void limit_memory(const char *dir, const MemoryFiles *files, MachineState *io)
{
    uint64_t limit = read_number(dir, files->limit, "", UINT64_MAX);
    if (files->throttle != NULL) {
        limit = least(limit, read_number(dir, files->throttle, "", UINT64_MAX));
    }
    if (files->inherited != NULL) {
        limit = least(limit, read_number(dir, "/memory.stat", files->inherited, UINT64_MAX));
    }
    if (limit >= io->physical_bytes) {
        return;
    }
    uint64_t used = read_number(dir, files->usage, "", 0);
    used -= least(used, read_number(dir, "/memory.stat", files->active, 0));
    used -= least(used, read_number(dir, "/memory.stat", files->inactive, 0));
    io->limit_bytes = least(io->limit_bytes, limit);
    io->available_bytes = least(io->available_bytes, limit - least(limit, used));
}

static void limit_processors(uint64_t quota_us, uint64_t period_us, MachineState *io)
{
    if (quota_us > 0 && period_us > 0) {
        io->processors = (unsigned)least(io->processors, (quota_us - 1) / period_us + 1);
    }
}

static void read_unified(const char *dir, MachineState *io)
{
    static const MemoryFiles files = {.limit = "/memory.max",
                                      .throttle = "/memory.high",
                                      .usage = "/memory.current",
                                      .active = "active_file ",
                                      .inactive = "inactive_file "};
    char line[LINE_BYTES];
    limit_memory(dir, &files, io);
    FILE *f = open_in(dir, "/cpu.max");
    if (next_line(f, line)) {
        limit_processors(number_of(line, 0), number_of(line + strcspn(line, " "), 0), io);
    }
    close_file(f);
}

static void read_memory_v1(const char *dir, MachineState *io)
{
    static const MemoryFiles files = {.limit = "/memory.limit_in_bytes",
                                      .usage = "/memory.usage_in_bytes",
                                      .active = "total_active_file ",
                                      .inactive = "total_inactive_file ",
                                      .inherited = "hierarchical_memory_limit "};
    limit_memory(dir, &files, io);
}

static void read_cpu_v1(const char *dir, MachineState *io)
{
    limit_processors(read_number(dir, "/cpu.cfs_quota_us", "", 0), read_number(dir, "/cpu.cfs_period_us", "", 0), io);
}

static void read_upwards(CgroupPath cgroup, void (*read_one)(const char *dir, MachineState *io), MachineState *io)
{
    while (cgroup.path[0] != '\0') {
        read_one(cgroup.path, io);
        char *slash = strrchr(cgroup.path + cgroup.mount_len, '/');
        *(slash != NULL ? slash : cgroup.path) = '\0';
    }
}

/* That of the main thread, which is the one that `taskset -p` changes. */
static unsigned affinity_count(void)
{
    cpu_set_t set;
    return sched_getaffinity(getpid(), sizeof set, &set) == 0 ? (unsigned)CPU_COUNT(&set) : os_cpu_count();
}

MachineState machine_read(const Machine *m)
{
    MachineState state = {.processors = affinity_count()};
    state.physical_bytes = read_number(m->meminfo, "", "MemTotal:", 0) * 1024;
    if (state.physical_bytes == 0) {
        state.physical_bytes = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    }
    state.limit_bytes = state.physical_bytes;
    state.available_bytes = read_number(m->meminfo, "", "MemAvailable:", state.physical_bytes / 1024) * 1024;
    read_upwards(m->unified, read_unified, &state);
    read_upwards(m->memory_v1, read_memory_v1, &state);
    read_upwards(m->cpu_v1, read_cpu_v1, &state);
    return state;
}

uint64_t machine_address_limit(void)
{
    struct rlimit limit;
    return getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY ? limit.rlim_cur : UINT64_MAX;
}
