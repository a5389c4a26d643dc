/*
 * os/shell.c: a command in a process group of its own, with the default handling of signals.
 */
#include "os/shell.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "os/thread.h"

enum { PAUSE_US_LEAST = 200, PAUSE_US_MOST = 20000, SIGNALED = 128 };

/* Returns an errno. `output` is the descriptor for its standard output, or -1. */
static int spawn(const char *directory, const char *command, int output, pid_t *out_pid)
{
    char *const argv[] = {(char[]){"sh"}, (char[]){"-c"}, (char *)(uintptr_t)command, NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none, all;
    sigemptyset(&none);
    sigfillset(&all);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setsigdefault(&attributes, &all);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP);
    posix_spawn_file_actions_init(&actions);
    int failure = posix_spawn_file_actions_addchdir_np(&actions, directory);
    if (failure == 0 && output >= 0) {
        failure = posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    }
    if (failure == 0) {
        failure = posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    }
    if (failure == 0) {
        failure = posix_spawn(out_pid, "/bin/sh", &actions, &attributes, argv, environ);
    }
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return failure;
}

static Status could_not(Ctx *cx, const char *what, int failure)
{
    char text[128];
    return err_set(cx->err, ST_SYSTEM_ERROR, "could not %s a command: %s", what,
                   strerror_r(failure, text, sizeof text));
}

/* Kills the command at an interrupt, and at `deadline_us`. */
static Status await(Ctx *cx, pid_t pid, int64_t deadline_us, int *out_status)
{
    pid_t ended = 0;
    int status = 0;
    Status st = ST_OK;
    for (int64_t pause_us = PAUSE_US_LEAST; (ended = waitpid(pid, &status, WNOHANG)) == 0;) {
        if (st == ST_OK && ((st = ctx_poll(cx)) != ST_OK || os_monotonic_us() >= deadline_us)) {
            (void)kill(-pid, SIGKILL);
        }
        os_sleep_us(pause_us);
        pause_us = pause_us < PAUSE_US_MOST ? 2 * pause_us : pause_us;
    }
    if (ended < 0) {
        return could_not(cx, "wait for", errno);
    }
    *out_status = WIFEXITED(status) ? WEXITSTATUS(status) : SIGNALED + WTERMSIG(status);
    return st;
}

Status shell_run(Ctx *cx, const char *directory, const char *command, int *out_status)
{
    pid_t pid = 0;
    const int failure = spawn(directory, command, -1, &pid);
    return failure == 0 ? await(cx, pid, INT64_MAX, out_status) : could_not(cx, "start", failure);
}

/* A daemon that the command starts may keep the pipe open, so the command's end ends the reading too. */
static void collect(Ctx *cx, pid_t pid, int from, int64_t deadline_us, ShellOutput *o)
{
    bool has_ended = false;
    while (o->len < o->capacity && os_monotonic_us() < deadline_us && ctx_poll(cx) == ST_OK) {
        siginfo_t info = {0};
        if (poll(&(struct pollfd){.fd = from, .events = POLLIN}, 1, has_ended ? 0 : PAUSE_US_MOST / 1000) > 0) {
            const ssize_t n = read(from, o->buffer + o->len, o->capacity - o->len);
            if (n == 0 || (n < 0 && errno != EINTR)) {
                return;
            }
            o->len += n > 0 ? (size_t)n : 0;
        } else if (has_ended) {
            return;
        } else {
            has_ended = waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid != 0;
        }
    }
}

Status shell_read(Ctx *cx, const char *directory, const char *command, ShellOutput *io_output, int *out_status)
{
    const int64_t deadline_us = os_monotonic_us() + io_output->timeout_us;
    pid_t pid = 0;
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return could_not(cx, "start", errno);
    }
    const int failure = spawn(directory, command, ends[1], &pid);
    close(ends[1]);
    io_output->len = 0;
    if (failure == 0) {
        collect(cx, pid, ends[0], deadline_us, io_output);
    }
    close(ends[0]);
    if (failure != 0) {
        return could_not(cx, "start", failure);
    }
    const Status st = await(cx, pid, io_output->len == io_output->capacity ? 0 : deadline_us, out_status);
    io_output->timed_out = os_monotonic_us() >= deadline_us;
    return st;
}
