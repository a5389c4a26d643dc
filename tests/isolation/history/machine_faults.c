/*
 * A machine whose clock jumps and whose disk fills up or is slow, preloaded into a node. The file $MACHINE_FAULTS holds a
 * Faults, which the test changes while the node runs.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { DISK_HAS_ROOM, DISK_GIVES_NO_NEW_BLOCKS, DISK_TAKES_NO_WRITES /* as a full copy-on-write file system */ };

typedef struct Faults {
    _Atomic int64_t clock_offset_s;
    _Atomic int64_t disk;
    _Atomic int64_t sync_delay_us;
    /* These are for the files named `data`. A shorter $MACHINE_FAULTS leaves them 0. */
    _Atomic int64_t data_sync_delay_us, data_read_delay_us;
} Faults;

static Faults *faults;

__attribute__((constructor)) static void map_faults(void)
{
    const char *path = getenv("MACHINE_FAULTS");
    const int fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd >= 0) {
        void *mapped = mmap(NULL, sizeof *faults, PROT_READ, MAP_SHARED, fd, 0);
        faults = mapped != MAP_FAILED ? mapped : NULL;
        close(fd);
    }
}

static int lacks_room(int fd, off_t end)
{
    struct stat file;
    const int64_t disk = faults != NULL ? faults->disk : DISK_HAS_ROOM;
    return disk == DISK_TAKES_NO_WRITES || (disk != DISK_HAS_ROOM && fstat(fd, &file) == 0 && end > file.st_size);
}

/* The wait ends when the test lowers the delay. */
static void delay(const _Atomic int64_t *delay_us)
{
    enum { SLICE_US = 20 * 1000 };
    for (int64_t slept_us = 0; slept_us < *delay_us; slept_us += SLICE_US) {
        usleep(SLICE_US);
    }
}

static void delay_data_file(int fd, const _Atomic int64_t *delay_us)
{
    if (*delay_us == 0) {
        return;
    }
    char link[64], path[PATH_MAX] = "";
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    const char *name = readlink(link, path, sizeof path - 1) > 0 ? strrchr(path, '/') : NULL;
    if (name != NULL && strcmp(name, "/data") == 0) {
        delay(delay_us);
    }
}

/* The parameters of the C library's declarations have reserved names. */
/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */

int clock_gettime(clockid_t clock, struct timespec *out)
{
    static int (*real)(clockid_t, struct timespec *);
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
    }
    const int result = real(clock, out);
    if (result == 0 && faults != NULL && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) {
        out->tv_sec += faults->clock_offset_s;
    }
    return result;
}

/* With 64-bit offsets, as everything here is compiled, these are fallocate64, pwrite64 and so on. */
int fallocate(int fd, int mode, off_t at, off_t len)
{
    static int (*real)(int, int, off_t, off_t);
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "fallocate64");
    }
    if (mode == 0 && lacks_room(fd, at + len)) {
        errno = ENOSPC;
        return -1;
    }
    return real(fd, mode, at, len);
}

ssize_t pwrite(int fd, const void *p, size_t len, off_t at)
{
    static ssize_t (*real)(int, const void *, size_t, off_t);
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "pwrite64");
    }
    if (lacks_room(fd, at + (off_t)len)) {
        errno = ENOSPC;
        return -1;
    }
    return real(fd, p, len, at);
}

ssize_t pread(int fd, void *p, size_t n, off_t at)
{
    static ssize_t (*real)(int, void *, size_t, off_t);
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "pread64");
    }
    if (faults != NULL) {
        delay_data_file(fd, &faults->data_read_delay_us);
    }
    return real(fd, p, n, at);
}

ssize_t preadv(int fd, const struct iovec *p, int n, off_t at)
{
    static ssize_t (*real)(int, const struct iovec *, int, off_t);
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "preadv64");
    }
    if (faults != NULL) {
        delay_data_file(fd, &faults->data_read_delay_us);
    }
    return real(fd, p, n, at);
}

int fdatasync(int fd)
{
    static int (*real)(int);
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "fdatasync");
    }
    if (faults != NULL) {
        delay(&faults->sync_delay_us);
        delay_data_file(fd, &faults->data_sync_delay_us);
    }
    return real(fd);
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
