/*
 * cli/repair/workspace.h: the copy of a data directory that a repair works on, and the exchange of the two.
 *
 *   repair.work/new/    the copy. It means nothing after an interruption, and is removed.
 *   repair.ready/       the same, renamed once the operator has agreed. File by file, the original moves in here and its
 *                       replacement moves from new/ into the data directory. An interrupted exchange is resumed.
 *   before-repair-N/    the same at last, without new/: the originals and the report.
 *
 * W1  Until the rename to repair.ready nothing of the data directory has changed.
 * W2  As long as repair.ready/new has a file, the one of that name in the data directory, if any, is the original.
 */
#ifndef RDB_CLI_REPAIR_WORKSPACE_H
#define RDB_CLI_REPAIR_WORKSPACE_H

#include "base/str.h"
#include "maintenance/mend.h"
#include "storage/salvage/salvage.h"

typedef struct Workspace {
    Budget *budget;
    Vfs *directory; /* the data directory */
    File *lock;
    Vfs *copy;  /* NULL before workspace_copy */
    bool ready; /* an exchange has begun */
} Workspace;

/* Locks the data directory, and removes what an interrupted repair has left, unless that is `ready`. */
STATUS workspace_open(Workspace *w, Budget *budget, const char *path, Error *err);
/* Removes a copy that is not ready. Also after a failure of workspace_open. */
void workspace_close(Workspace *w);

/* Copies the data directory into the workspace. Sectors that cannot be read are zeros in the copy, and are reported. */
STATUS workspace_copy(Workspace *w, const Salvage *salvage, Error *err);
/*
 * Commits the repair: syncs the copy, writes `report`, and durably renames the work directory to repair.ready. After
 * that the exchange cannot be called off. No engine may have the copy open.
 */
STATUS workspace_make_ready(Workspace *w, ConfChanges changes, Str report, Error *err);

enum { WORKSPACE_NAME_BYTES = 32 };
/* Does or finishes the exchange. `out_originals` is the name of the directory that keeps the originals. */
STATUS workspace_exchange(Workspace *w, Error *err, char out_originals[WORKSPACE_NAME_BYTES]);

#endif
