/*
 * storage/archive/copies.h: keeps a copy of a cluster from the archive and the backups of its original.
 */
#ifndef RDB_STORAGE_ARCHIVE_COPIES_H
#define RDB_STORAGE_ARCHIVE_COPIES_H

#include "storage/storage.h"

/*
 * Fails with 55006 (object_in_use) if the store belongs to a cluster's node, and its directory is a copy. One node
 * cannot begin a history for all, as a single server does. The first call records the directory, so a follower makes it
 * too, once the node has an archive or a schedule.
 */
STATUS copy_check_node(Ctx *cx, Store *s);

#endif
