/*
 * exec/shard/write_hooks.h: what writers of distributed and reference tables need of the session (ExecCapture.shards).
 */
#ifndef RDB_EXEC_SHARD_WRITE_HOOKS_H
#define RDB_EXEC_SHARD_WRITE_HOOKS_H

#include "catalog/shard/groups.h"

/* `arg` is ExecCapture.arg. */
typedef struct ExecShardWrites {
    /*
     * Announces that a distributed or reference table is opened for writing. Sets *out_here to the session's group, or
     * to 0 if the statement is part of DDL, which every group runs on the rows that it has. Fails with 0A000 if the
     * session may not change this reference table.
     */
    Status (*opens)(void *arg, const CatRelation *rel, GroupId *out_here);
    /*
     * Returns the buffer to which one changed row of a reference table is to be appended (copies.h), or NULL if the
     * home group is the only member. `may_act` says that foreign keys in the groups may have to act on it. It may first
     * send the earlier rows.
     */
    Status (*copies)(void *arg, bool may_act, StrBuf **out_rows);
    /*
     * Announces that a change is about to start in another group. `waits` says that its checks and AFTER triggers are
     * left for the end of the statement.
     */
    Status (*changes_in)(void *arg, GroupId group, bool waits);
    /*
     * Returns the buffer to which a row that an UPDATE moves to another shard is to be appended (copies.h). Returns
     * NULL on a single server, where the row stays. It may first send the earlier rows.
     */
    Status (*relocations)(void *arg, StrBuf **out_rows);
    /* Acts as ExecReferences.changed for such a row, but only for the foreign keys that reference it. */
    Status (*relocated)(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row);
    /*
     * Learns which distributed tables are captured (feed/forward.h), by asking the home group if necessary. It is
     * called in other groups, before the session tests a table.
     */
    Status (*learn_demand)(void *arg);
    /* Records that the session forwards a change, so that the home group takes part in the commit. */
    Status (*note_forwarded)(void *arg);
} ExecShardWrites;

#endif
