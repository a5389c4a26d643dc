/*
 * exec/scan/ctids.h: keeps the ctids that a statement shows valid (txn/ctid/watch.h). It is private to exec/.
 */
#ifndef RDB_EXEC_SCAN_CTIDS_H
#define RDB_EXEC_SCAN_CTIDS_H

#include "exec/exec_int.h"

/* Watches the table if the statement shows ctids. Call it before one of the table's present pages is computed. */
STATUS ctids_watch(Exec *e, const CatRelation *rel);
/* Calls ctids_watch, and makes the plain or marked ctids of slots those of the versions that the snapshot sees there. */
STATUS ctids_name_versions(Exec *e, const CatRelation *rel, const Tid *tids, uint32_t n, uint64_t *io_ctids);

#endif
