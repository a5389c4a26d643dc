/*
 * os/shell.h: running a command of the operator's in the background of a server.
 */
#ifndef RDB_OS_SHELL_H
#define RDB_OS_SHELL_H

#include "base/ctx.h"

/*
 * Runs `command` by sh in `directory`, without input, and waits for it. *out_status is its exit status, or 128 plus the
 * signal that has ended it. An interrupt kills it with all its children.
 */
STATUS shell_run(Ctx *cx, const char *directory, const char *command, int *out_status);

typedef struct ShellOutput {
    char *buffer;
    size_t capacity;
    int64_t timeout_us;
    size_t len;     /* result */
    bool timed_out; /* result */
} ShellOutput;
/*
 * Runs a command as shell_run does, and reads its standard output into the buffer. The command is killed when that
 * fills the buffer, or when the time is up.
 */
STATUS shell_read(Ctx *cx, const char *directory, const char *command, ShellOutput *io_output, int *out_status);

#endif
