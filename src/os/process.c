/*
 * os/process.c: see process.h.
 */
#include "os/process.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/auxv.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/check.h"
#include "base/minmax.h"

/* ---- the processor ---- */

#if defined(__x86_64__)
/* Compiled for any x86-64, unlike the code around it. */
__attribute__((target("arch=x86-64"))) Status os_check_processor(Error *err)
{
    __builtin_cpu_init();
    const char *missing = !__builtin_cpu_supports("ssse3")    ? "SSSE3"
                          : !__builtin_cpu_supports("sse4.1") ? "SSE4.1"
                          : !__builtin_cpu_supports("sse4.2") ? "SSE4.2"
                          : !__builtin_cpu_supports("popcnt") ? "POPCNT"
                                                              : NULL;
    if (missing == NULL) {
        return ST_OK;
    }
    return err_set(err, ST_FEATURE_NOT_SUPPORTED,
                   "RustDB needs an x86-64-v2 processor, and this one lacks %s; in a virtual machine, choose a newer "
                   "processor model, such as \"host\"",
                   missing);
}
#elif defined(__aarch64__)
Status os_check_processor(Error *err)
{
    if (getauxval(AT_HWCAP) & HWCAP_CRC32) {
        return ST_OK;
    }
    return err_set(err, ST_FEATURE_NOT_SUPPORTED, "RustDB needs an ARMv8 processor with the CRC32 instructions");
}
#else
Status os_check_processor(Error *err)
{
    (void)err;
    return ST_OK; /* The build asks for nothing beyond the architecture's baseline. */
}
#endif

/* ---- descriptors ---- */

/* Descriptors kept back for each of the two higher uses: this many, or this fraction of a small limit. */
enum { RESERVE_MAX = 32, RESERVE_FRACTION = 8 };

int os_descriptor_limit(DescriptorUse use)
{
    struct rlimit limit;
    int all = getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < INT_MAX ? (int)limit.rlim_cur : INT_MAX;
    int reserve = MIN(all / RESERVE_FRACTION, RESERVE_MAX);
    switch (use) {
    case DESCRIPTOR_LASTING: return all - 2 * reserve;
    case DESCRIPTOR_STATEMENT: return all - reserve;
    case DESCRIPTOR_ENGINE: return all;
    }
    UNREACHABLE();
}

void os_raise_descriptor_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &limit); /* If it fails, the soft limit is what everything is sized by. */
    }
}

int os_descriptor_above_standard(int fd)
{
    if (fd < 0 || fd > STDERR_FILENO) {
        return fd;
    }
    int moved = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    int saved = errno;
    close(fd);
    errno = saved;
    return moved;
}

void os_open_standard_streams(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        /* The lower ones are open, so open() returns this number. */
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) < 0) {
            return;
        }
    }
}

/* ---- paths ---- */

static bool is_unreachable_working_directory(Str dir)
{
    char cwd[PATH_MAX];
    return getcwd(cwd, sizeof cwd) != NULL && str_eq(dir, str_from(cwd)) &&
           faccessat(AT_FDCWD, cwd, X_OK, AT_EACCESS) != 0;
}

void os_resolve_path(Str dir, Str name, StrBuf *out)
{
    if (name.len > 0 && name.p[0] != '/') {
        Str base = is_unreachable_working_directory(dir) ? STR_LIT(".") : dir;
        strbuf_append(out, base.p, base.len);
        strbuf_putc(out, '/');
    }
    strbuf_append(out, name.p, name.len);
}
