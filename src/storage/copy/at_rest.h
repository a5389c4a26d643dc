/*
 * storage/copy/at_rest.h: what a base copy needs to know of a directory whose store is not open.
 */
#ifndef RDB_STORAGE_COPY_AT_REST_H
#define RDB_STORAGE_COPY_AT_REST_H

#include "base/str.h"
#include "storage/entries/entry_log.h"

typedef struct StoreFormats {
    uint32_t oldest, newest;
} StoreFormats;
/* Returns the range of store formats that this program opens. It writes the newest. */
StoreFormats store_formats(void);

/*
 * Reads the control file of a store that is not open, and gives what store_copy_control and store_copy_start give for a
 * running one. It replaces the content of `control`. Fails with ST_CORRUPTED.
 */
STATUS store_control_at_rest(Ctx *cx, Vfs *vfs, StrBuf *control, Lsn *out_redo);
/* Reads the Raft term and vote of a node whose log is not open. Fails with ST_LOG_LOST if they are damaged. */
STATUS entry_log_stored_vote(Ctx *cx, Vfs *vfs, EntryVote *out_vote);

#endif
