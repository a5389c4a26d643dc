/*
 * replication/logical.h: the commands of logical replication. Slots and decoding are in the module `logical`.
 */
#ifndef RDB_REPLICATION_LOGICAL_H
#define RDB_REPLICATION_LOGICAL_H

#include "replication/run.h"

extern const ReplCommandDef CREATE_LOGICAL_SLOT, DROP_SLOT, START_LOGICAL;

/* Ends the snapshot that CREATE_REPLICATION_SLOT has exported, if any. It lasts until the connection's next command. */
void repl_end_export(Replication *r);

#endif
