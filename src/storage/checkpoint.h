/*
 * storage/checkpoint.h: checkpoints for a caller that wants a short recovery, and has little time.
 */
#ifndef RDB_STORAGE_CHECKPOINT_H
#define RDB_STORAGE_CHECKPOINT_H

#include "storage/storage.h"

/* store_checkpoint with a monotonic deadline. ST_WOULD_BLOCK, with no error: it has passed, and the checkpoint goes on. */
STATUS store_checkpoint_until(Ctx *cx, Store *s, int64_t deadline_us);

#endif
