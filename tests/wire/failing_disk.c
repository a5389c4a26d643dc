/*
 * A disk that fails, preloaded into a server. While the file $FAIL_WHILE exists, it holds "CALL PATH [THREAD]": the call
 * ("sync" for fdatasync, "write" for pwrite) fails with EIO for files whose path contains PATH, in the threads of that name or
 * in all. With "hang" such a pwrite never returns. Each failure appends a line to the file $FAIL_REPORT, if that is set.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

static void report(const char *thread, const char *path)
{
    const char *name = getenv("FAIL_REPORT");
    const int fd = name != NULL ? open(name, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600) : -1;
    if (fd >= 0) {
        (void)dprintf(fd, "%s %s\n", thread, path);
        (void)close(fd);
    }
}

static bool fails(int fd, const char *call)
{
    char order[256] = "", wanted_call[16], wanted_path[128], wanted_thread[16] = "";
    char link[64], path[4096] = "", thread[16] = "";
    const char *flag = getenv("FAIL_WHILE");
    const int flag_fd = flag != NULL ? open(flag, O_RDONLY | O_CLOEXEC) : -1;
    if (flag_fd < 0) {
        return false;
    }
    const bool is_read = read(flag_fd, order, sizeof order - 1) > 0;
    (void)close(flag_fd);
    if (!is_read || sscanf(order, "%15s %127s %15[^\n]", wanted_call, wanted_path, wanted_thread) < 2) {
        return false;
    }
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    (void)prctl(PR_GET_NAME, thread);
    if (strcmp(call, wanted_call) != 0 || readlink(link, path, sizeof path - 1) < 0 ||
        strstr(path, wanted_path) == NULL || (wanted_thread[0] != '\0' && strcmp(thread, wanted_thread) != 0)) {
        return false;
    }
    report(thread, path);
    return true;
}

int fdatasync(int fd)
{
    static int (*real)(int);
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "fdatasync");
    }
    if (fails(fd, "sync")) {
        errno = EIO;
        return -1;
    }
    return real(fd);
}

/* With 64-bit offsets, as everything here is compiled, this is pwrite64. */
ssize_t pwrite(int fd, const void *p, size_t n, off_t at)
{
    static ssize_t (*real)(int, const void *, size_t, off_t);
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "pwrite64");
    }
    if (fails(fd, "hang")) {
        for (;;) {
            (void)pause();
        }
    }
    if (fails(fd, "write")) {
        errno = EIO;
        return -1;
    }
    return real(fd, p, n, at);
}
