/*
 * base/observe/backtrace.c: see backtrace.h.
 *
 * Names are not looked up here: nearly all functions are static or hidden, so only the debug information has them, and
 * a process that has just failed should not start to read that.
 */
#include "base/observe/backtrace.h"

#include <dlfcn.h>
#include <execinfo.h>
#include <inttypes.h>
#include <limits.h>
#include <link.h>
#include <stdio.h>
#include <unistd.h>

enum { FRAMES_MAX = 64, OFFSET_BYTES = sizeof " 0x0123456789abcdef" };

void backtrace_prepare(void)
{
    void *frame;
    (void)backtrace(&frame, 1);
}

/* The loaded object that has this address; NULL for code that was generated at run time. */
static const struct link_map *object_of(const void *address)
{
    Dl_info info;
    void *object = NULL;
    return dladdr1(address, &info, &object, RTLD_DL_LINKMAP) != 0 ? object : NULL;
}

static void log_run(Log *log, LogLevel level, const struct link_map *object, void *const *frames, int n)
{
    char offsets[FRAMES_MAX * OFFSET_BYTES] = "";
    char program[PATH_MAX] = "";
    size_t len = 0;
    for (int i = 0; i < n; i++) {
        /* A return address may belong to the next line already; the byte before it is part of the call. */
        const uintptr_t offset = (uintptr_t)frames[i] - 1 - (object != NULL ? object->l_addr : 0);
        len += (size_t)snprintf(offsets + len, sizeof offsets - len, " 0x%" PRIxPTR, offset);
    }
    const char *path = object != NULL ? object->l_name : "?";
    if (path[0] == '\0') { /* the loader has no name for the executable */
        path = readlink("/proc/self/exe", program, sizeof program - 1) > 0 ? program : "?";
    }
    log_line(log, level, "BACKTRACE: %s%s", path, offsets);
}

void backtrace_log(Log *log, LogLevel level)
{
    if (log == NULL) {
        return;
    }
    void *frames[FRAMES_MAX];
    const int n = backtrace(frames, FRAMES_MAX);
    for (int from = 0, to = 0; from < n; from = to) {
        const struct link_map *object = object_of(frames[from]);
        while (to < n && object_of(frames[to]) == object) {
            to++;
        }
        log_run(log, level, object, frames + from, to - from);
    }
}
