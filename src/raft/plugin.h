/*
 * raft/plugin.h: the functions of rustdb-raft.so.
 */
#ifndef RDB_RAFT_PLUGIN_H
#define RDB_RAFT_PLUGIN_H

#include "base/status.h"
#include "raft/plugin/abi.h"

/*
 * Loads the plug-in as raft_plugin_load does, and gives its functions. It is never unloaded, since Go's runtime cannot
 * end.
 */
STATUS raft_plugin_open(Error *err, RaftPlugin *out_plugin);

#endif
