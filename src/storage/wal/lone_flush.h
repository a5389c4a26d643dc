/*
 * storage/wal/lone_flush.h: a commit flushes the WAL on its own thread if no other flush is under way or requested.
 * That saves waking the flusher and being woken by it.
 */
#ifndef RDB_STORAGE_WAL_LONE_FLUSH_H
#define RDB_STORAGE_WAL_LONE_FLUSH_H

#include "storage/storage.h"

/*
 * Claims the next flush for the calling thread. Returns true if no flush is under way or requested and the log is not
 * replicated. The caller must then call wal_lone_flush.
 */
MUST_CHECK bool wal_claim_lone_flush(Store *s);
/*
 * Flushes once, and calls the functions of wal_on_durable; the caller holds no lock. `lsn` need not be durable
 * afterwards: the caller asks wal_durable, and learns of a failure when it waits as usual.
 */
void wal_lone_flush(Store *s, Lsn lsn);

#endif
