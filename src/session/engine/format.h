/*
 * session/engine/format.h: reads and raises the format version of a data directory, for a node of a cluster.
 *
 * A single server raises the format of its directory and upgrades its catalog when it opens. A replica does neither:
 * its node calls the functions here when all nodes can read the new format (cluster/node/format.c).
 */
#ifndef RDB_SESSION_ENGINE_FORMAT_H
#define RDB_SESSION_ENGINE_FORMAT_H

#include "session/engine/engine.h"

/* While this directory exists, a repair is exchanging files, and no engine opens the data directory. */
#define ENGINE_REPAIR_READY "repair.ready"

/* ---- the file rustdb.version: directory.c ---- */

/*
 * Reads the directory's format version. Fails with ST_FILE_NOT_FOUND, with ST_CORRUPTED, or with 0A000 for a format
 * that this program does not open.
 */
STATUS directory_read_format(Vfs *vfs, Budget *budget, Error *err, int *out_format);

/* Writes the directory's format version durably. Programs that lack this format refuse the directory from then on. */
STATUS directory_write_format(Vfs *vfs, int format, Error *err);

/* ---- the catalog of a replica: replica/upgrade.c ---- */

/* Returns the format that the catalog currently has (catalog_active_format). */
int engine_active_format(const Engine *e);

/* Returns whether the catalog has yet to be upgraded to what this program provides. */
bool engine_needs_upgrade(const Engine *e);

/* Rereads the active format on a follower, in case the leader has raised it. */
STATUS engine_follow_format(Engine *e, Error *err);

/*
 * Upgrades the catalog of a leader while its sessions go on. DDL and writers of reference tables wait meanwhile. Fails
 * with 55P03 if it has to wait long for one of them. It can be interrupted through `intr`, and can be repeated.
 */
STATUS engine_upgrade(Engine *e, _Atomic uint32_t *intr, Error *err);

#endif
