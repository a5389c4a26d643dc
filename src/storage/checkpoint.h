/*
 * storage/checkpoint.h: checkpoints for a caller that wants a short recovery, and has little time.
 */
#ifndef RDB_STORAGE_CHECKPOINT_H
#define RDB_STORAGE_CHECKPOINT_H

#include "storage/storage.h"

/*
 * Runs a checkpoint as store_checkpoint does, but waits only until a deadline on the monotonic clock. Returns
 * ST_WOULD_BLOCK, with no error, if the deadline passes. The checkpoint then continues.
 */
STATUS store_checkpoint_until(Ctx *cx, Store *s, int64_t deadline_us);

#endif
