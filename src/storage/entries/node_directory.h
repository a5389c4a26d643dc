/*
 * storage/entries/node_directory.h: lets programs that are not cluster nodes recognize a node's data directory.
 */
#ifndef RDB_STORAGE_ENTRIES_NODE_DIRECTORY_H
#define RDB_STORAGE_ENTRIES_NODE_DIRECTORY_H

#include "os/file.h"

/* What entry_log_dissolve leaves in place of ENTRY_STATE_FILE, until the store has begun a new history. */
#define ENTRY_DISSOLVED_FILE "raft.dissolved"

/* Fails with 55000 (object_not_in_prerequisite_state) if the directory has ENTRY_STATE_FILE. */
STATUS refuse_node_directory(Vfs *vfs, Error *err);

#endif
