/*
 * cli/run_as.h: a server that root starts continues as another user.
 *
 * That user is the one named by --run-as, or else the owner of the data directory. The change has two steps. After
 * run_as_begin the process acts as the user, but can take root's rights back to open a port or a file that only root
 * may open. After run_as_finish it cannot. If the process stays who it is, the functions do nothing.
 */
#ifndef RDB_CLI_RUN_AS_H
#define RDB_CLI_RUN_AS_H

#include <limits.h>
#include <sys/types.h>

#include "base/status.h"

typedef struct RunAs {
    bool only_reads; /* set by the caller: no file gets another owner */
    bool changes;
    uid_t uid;
    gid_t gid;
    char name[256];      /* the user's name, or the uid if it has none */
    const char *data;    /* the path under which the user reaches the data directory */
    char path[PATH_MAX]; /* holds `data` if that is not the path given */
} RunAs;

/*
 * Chooses the user and, if root runs the process, starts to act as that user. `name` is a user name, a uid, or NULL.
 * Creates the directory for the user if it is missing, and hands over what root owns in it. If the user may not enter
 * an ancestor of the directory, the directory becomes the working directory.
 */
STATUS run_as_begin(RunAs *r, const char *name, const char *data, Error *err);
/* Takes root's rights back, or gives them up again. False: the process does not change its user, or the call failed. */
bool run_as_root(const RunAs *r, bool root);
/* Gives up root's rights for good, by setting the real, effective and saved user and group ids. */
STATUS run_as_finish(const RunAs *r, Error *err);

#endif
