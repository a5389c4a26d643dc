/*
 * os/shell.c: a command in a process group of its own, with the default handling of signals.
 */
#include "os/shell.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "os/thread.h"

enum { PAUSE_US_LEAST = 200, PAUSE_US_MOST = 20000, SIGNALED = 128 };

/* Returns an errno. */
static int spawn(const char *directory, const char *command, pid_t *out_pid)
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

Status shell_run(Ctx *cx, const char *directory, const char *command, int *out_status)
{
    pid_t pid = 0, ended = 0;
    int status = 0;
    Status st = ST_OK;
    const int failure = spawn(directory, command, &pid);
    if (failure != 0) {
        return could_not(cx, "start", failure);
    }
    for (int64_t pause_us = PAUSE_US_LEAST; (ended = waitpid(pid, &status, WNOHANG)) == 0;) {
        if (st == ST_OK && (st = ctx_poll(cx)) != ST_OK) {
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
