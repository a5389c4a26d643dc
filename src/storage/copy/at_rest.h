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
StoreFormats store_formats(void); /* that this program opens; it writes the newest */

/* As store_copy_control and store_copy_start. It replaces the content of `control`. ST_CORRUPTED. */
STATUS store_control_at_rest(Ctx *cx, Vfs *vfs, StrBuf *control, Lsn *out_redo);
/* Term and vote of a node whose log is not open. ST_LOG_LOST. */
STATUS entry_log_stored_vote(Ctx *cx, Vfs *vfs, EntryVote *out_vote);

#endif
