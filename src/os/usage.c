/*
 * os/usage.c: the figures of the process, from the kernel.
 */
#include "os/usage.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

static int64_t microseconds(struct timeval t)
{
    return (int64_t)t.tv_sec * 1000000 + t.tv_usec;
}

static void read_memory(OsUsage *out)
{
    char line[128];
    FILE *f = fopen("/proc/self/statm", "re");
    if (f == NULL) {
        return;
    }
    if (fgets(line, sizeof line, f) != NULL) {
        const int64_t page_bytes = sysconf(_SC_PAGESIZE);
        char *rest = NULL;
        out->virtual_bytes = strtoll(line, &rest, 10) * page_bytes;
        out->resident_bytes = strtoll(rest, NULL, 10) * page_bytes;
    }
    (void)fclose(f);
}

int64_t os_open_descriptors(void)
{
    DIR *dir = opendir("/proc/self/fd");
    if (dir == NULL) {
        return -1;
    }
    int64_t n = 0;
    for (const struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        n += entry->d_name[0] != '.';
    }
    (void)closedir(dir);
    return n - 1; /* without the one of `dir` */
}

OsUsage os_usage(void)
{
    OsUsage usage = {.resident_bytes = -1, .virtual_bytes = -1};
    struct rusage self;
    if (getrusage(RUSAGE_SELF, &self) == 0) {
        usage.cpu_us = microseconds(self.ru_utime) + microseconds(self.ru_stime);
    }
    read_memory(&usage);
    return usage;
}

OsDiskSpace os_disk_space(const char *path)
{
    struct statvfs fs;
    if (statvfs(path, &fs) != 0) {
        return (OsDiskSpace){-1, -1};
    }
    return (OsDiskSpace){(int64_t)(fs.f_blocks * fs.f_frsize), (int64_t)(fs.f_bavail * fs.f_frsize)};
}

int64_t os_allocated_bytes(const char *path)
{
    enum { STAT_BLOCK_BYTES = 512 };
    struct stat status;
    return stat(path, &status) == 0 ? (int64_t)status.st_blocks * STAT_BLOCK_BYTES : -1;
}
