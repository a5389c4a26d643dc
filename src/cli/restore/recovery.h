/*
 * cli/restore/recovery.h: opening the engine of a copied backup, which recovers it to a target.
 */
#ifndef RDB_CLI_RESTORE_RECOVERY_H
#define RDB_CLI_RESTORE_RECOVERY_H

#include "catalog/shard/groups.h"
#include "session/engine/engine.h"
#include "storage/archive/restore.h"

#define TEMPORARY_POOL_SIZE "256MB" /* the server may share the machine, and has taken the configured pool */

typedef struct Recovery {
    Vfs *directory;       /* the top of the copy */
    const char *key_file; /* may be NULL */
    bool is_temporary;    /* the pool has TEMPORARY_POOL_SIZE */
    bool is_discarded;    /* the engine is closed without a checkpoint */
    bool is_quiet;
} Recovery;

typedef Status RecoveredFn(void *arg, Ctx *cx, Engine *engine);

/*
 * Recovers the home group, with the further groups that the copy has, and calls `fn` before it closes the engine.
 * With Restore.finds_only it returns ST_END instead, and `fn` may be NULL.
 */
STATUS recover_home(Ctx *cx, const Recovery *r, Restore *io_restore, RecoveredFn *fn, void *arg);
/* Recovers one further group alone to the target of `home`, and sets *out_left_out to its first commit after that. */
STATUS recover_further_group(Ctx *cx, const Recovery *r, GroupId group, const Restore *home,
                             RestoreCommit *out_left_out);

#endif
