/*
 * session/engine/format.h: the format of a data directory, as a node of a cluster steers it.
 *
 * A single server raises the format of its directory and upgrades its catalog when it opens. A replica does neither: its node
 * calls the functions here when all nodes can read the new format (cluster/node/format.c).
 */
#ifndef RDB_SESSION_ENGINE_FORMAT_H
#define RDB_SESSION_ENGINE_FORMAT_H

#include "session/engine/engine.h"

/* While this directory exists, a repair is exchanging files, and no engine opens the data directory. */
#define ENGINE_REPAIR_READY "repair.ready"

/* ---- the file rustdb.version: directory.c ---- */

/* ST_FILE_NOT_FOUND; ST_CORRUPTED; 0A000 for a format that this program does not open. */
STATUS directory_read_format(Vfs *vfs, Budget *budget, Error *err, int *out_format);
/* Durably. Programs that lack this format refuse the directory from then on. */
STATUS directory_write_format(Vfs *vfs, int format, Error *err);

/* ---- the catalog of a replica: replica/upgrade.c ---- */

int engine_active_format(const Engine *e); /* catalog_active_format */
bool engine_needs_upgrade(const Engine *e);
/* On a follower: notices that the leader has raised the format. */
STATUS engine_follow_format(Engine *e, Error *err);
/*
 * On a leader that needs it: upgrades the catalog while sessions go on. Definitions and writers of reference tables wait
 * meanwhile; it fails with 55P03 if it has to wait long for one of them. It heeds `intr`, and can be repeated.
 */
STATUS engine_upgrade(Engine *e, _Atomic uint32_t *intr, Error *err);

#endif
