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
/*
 * Does the same for one further group alone, with the target of `home`. The results are in *out_own, also with ST_END.
 * Its archive is NULL.
 */
STATUS recover_further_group(Ctx *cx, const Recovery *r, GroupId group, const Restore *home, RecoveredFn *fn, void *arg,
                             Restore *out_own);

#endif
