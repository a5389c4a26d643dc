/*
 * distributed/commit/faults.c: what tests do to the steps of a commit, in builds with slow checks.
 *
 * RDB_COMMIT_FAULTS names a directory. A step in group G looks there for these files, so a test changes its mind without a restart:
 *
 *   STEP.G.kill   the process removes the file and kills itself
 *   STEP.G.fail   the step fails with 08006
 *   STEP.G.hold   the step makes STEP.G.held, and waits until the first file has gone
 *
 * RDB_CLOCK_SKEW_MS sets the clock of group G ahead by G - 1 times as much, or behind.
 */
#include "distributed/commit/commit_int.h"

#ifdef RDB_SLOW_CHECKS

#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { HOLD_LOOK_US = 2000 };

void faults_init(Decisions *d)
{
    const char *skew_ms = getenv("RDB_CLOCK_SKEW_MS");
    d->faults = getenv("RDB_COMMIT_FAULTS");
    if (skew_ms != NULL) {
        txn_set_clock_offset(d->engine->txns, strtoll(skew_ms, NULL, 10) * 1000 * (d->here - 1));
    }
}

static const char *file_of(const Decisions *d, const char *step, const char *action, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/%s.%u.%s", d->faults, step, d->here, action);
    return path;
}

static Status hold(Ctx *cx, const Decisions *d, const char *step)
{
    char path[PATH_MAX];
    FILE *held = fopen(file_of(d, step, "held", path), "we");
    if (held != NULL) {
        (void)fclose(held);
    }
    Status st = ST_OK;
    ctx_wait_begin(cx, WAIT_SLEEP);
    while (st == ST_OK && access(file_of(d, step, "hold", path), F_OK) == 0) {
        os_sleep_us(HOLD_LOOK_US);
        st = ctx_interrupted(cx);
    }
    ctx_wait_end(cx);
    return st;
}

Status fault_at(Ctx *cx, const Decisions *d, const char *step)
{
    char path[PATH_MAX];
    if (d->faults == NULL) {
        return ST_OK;
    }
    TRY(access(file_of(d, step, "hold", path), F_OK) == 0 ? hold(cx, d, step) : ST_OK);
    if (unlink(file_of(d, step, "kill", path)) == 0) {
        (void)raise(SIGKILL);
    }
    return access(file_of(d, step, "fail", path), F_OK) == 0
               ? err_set(cx->err, ST_CONNECTION_FAILURE, "a test has failed the step \"%s\"", step)
               : ST_OK;
}

#else

void faults_init(Decisions *d)
{
    (void)d;
}

Status fault_at(Ctx *cx, const Decisions *d, const char *step)
{
    (void)cx;
    (void)d;
    (void)step;
    return ST_OK;
}

#endif
