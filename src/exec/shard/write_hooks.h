/*
 * exec/shard/write_hooks.h: what writers of distributed and reference tables need of the session (ExecCapture.shards).
 */
#ifndef RDB_EXEC_SHARD_WRITE_HOOKS_H
#define RDB_EXEC_SHARD_WRITE_HOOKS_H

#include "catalog/shard/groups.h"

/* `arg` is ExecCapture.arg. */
typedef struct ExecShardWrites {
    /*
     * A table with a placement is opened for writing. *out_here is the session's group; 0 if the statement is part of a definition,
     * which every group runs on the rows that it has. 0A000 if the session may not change this reference table.
     */
    Status (*opens)(void *arg, const CatRelation *rel, GroupId *out_here);
    /*
     * Where to append one changed row of a reference table (copies.h); NULL if home is the only member. `may_act`: foreign keys in the
     * groups may have something to do for it. May send the rows before it.
     */
    Status (*copies)(void *arg, bool may_act, StrBuf **out_rows);
    /* A change is about to start in another group. `waits`: its checks and AFTER triggers are left for the end of the statement. */
    Status (*changes_in)(void *arg, GroupId group, bool waits);
    /*
     * Where to append one row that an UPDATE takes to another shard (copies.h); NULL on a single server, where the row
     * stays. May send the rows before it.
     */
    Status (*relocations)(void *arg, StrBuf **out_rows);
    /* ExecReferences.changed for such a row: only for the keys that reference it. */
    Status (*relocated)(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row);
    /* Outside home, before the session asks whether a distributed table is captured (feed/forward.h). It may ask home. */
    Status (*learn_demand)(void *arg);
    /* The session forwards a change, so home must take part in the commit. */
    Status (*note_forwarded)(void *arg);
} ExecShardWrites;

#endif
