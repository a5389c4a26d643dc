/*
 * os/process.h: properties of the whole process: its processor, its file descriptors and its working directory.
 *
 * Descriptors. The kernel always hands out the lowest free number, so the highest numbers below RLIMIT_NOFILE stay free
 * as long as nobody keeps one. Each use of a descriptor therefore has a limit on the number that it may keep:
 *
 *     0 ... 2 | 3 ... lasting | ... statement | ... engine = RLIMIT_NOFILE
 *
 * This needs no counter, and it includes the descriptors of a host program and of other engines in the process.
 */
#ifndef RDB_OS_PROCESS_H
#define RDB_OS_PROCESS_H

#include "base/status.h"
#include "base/str.h"

/*
 * Fails with 0A000, naming the feature, if the processor lacks an instruction that the rest of the code is compiled
 * for. Call it before any other function.
 */
STATUS os_check_processor(Error *err);

typedef enum DescriptorUse {
    DESCRIPTOR_LASTING,   /* held for as long as a client likes: connections, temporary files that stay open */
    DESCRIPTOR_STATEMENT, /* held for one step of a statement: a COPY file, a time zone, one I/O of a temporary file */
    DESCRIPTOR_ENGINE,    /* log segments and the other files of a data directory */
} DescriptorUse;

/* Returns the number that a descriptor for this use must stay below. */
int os_descriptor_limit(DescriptorUse use);
/* Raises the soft limit of open files to the hard limit. For programs: a library leaves the limit to its host. */
void os_raise_descriptor_limit(void);
/*
 * Returns `fd`, or closes it and returns a duplicate above 2 if it is one of the standard streams, so that nothing
 * printed can end up in the file. Passes -1 and errno through, and returns -1 if no descriptor is free.
 */
int os_descriptor_above_standard(int fd);
/* Opens /dev/null as each standard stream that is closed. For programs, before they open anything. */
void os_open_standard_streams(void);

/*
 * Appends the path of `name`, which is absolute or relative to the directory `dir`; an empty name appends nothing. If
 * `dir` is the working directory and the process may not enter one of its ancestors, the path is relative.
 */
void os_resolve_path(Str dir, Str name, StrBuf *out);

#endif
