/*
 * cli/child.c: see child.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/child.h"

extern char **environ;

static int spawn(pid_t *out_pid, const char *command, int from, int to)
{
    char *const argv[] = {(char[]){"sh"}, (char[]){"-c"}, (char *)(uintptr_t)command, NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none, changed;
    sigemptyset(&none);
    sigemptyset(&changed);
    sigaddset(&changed, SIGPIPE);
    sigaddset(&changed, SIGXFSZ);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setsigdefault(&attributes, &changed);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    posix_spawn_file_actions_init(&actions);
    if (from >= 0) {
        posix_spawn_file_actions_adddup2(&actions, from, to);
    }
    int failure = posix_spawn(out_pid, "/bin/sh", &actions, &attributes, argv, environ);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return failure;
}

bool child_start(Child *c, const char *command, ChildStream stream)
{
    int ends[2] = {-1, -1};
    bool writes = stream == CHILD_WRITE;
    *c = (Child){0};
    fflush(stdout);
    if (stream != CHILD_OWN && pipe2(ends, O_CLOEXEC) != 0) {
        return false;
    }
    int failure = spawn(&c->pid, command, ends[writes ? 0 : 1], writes ? STDIN_FILENO : STDOUT_FILENO);
    if (stream != CHILD_OWN) {
        close(ends[writes ? 0 : 1]);
        c->stream = failure == 0 ? fdopen(ends[writes ? 1 : 0], writes ? "w" : "r") : NULL;
        if (c->stream == NULL) {
            close(ends[writes ? 1 : 0]);
        }
    }
    errno = failure;
    return failure == 0;
}

int child_end(Child *c)
{
    int status = 0;
    if (c->stream != NULL) {
        fclose(c->stream);
    }
    while (waitpid(c->pid, &status, 0) < 0 && errno == EINTR) {
    }
    *c = (Child){0};
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
