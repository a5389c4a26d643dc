/*
 * storage/pool/readers.h: the threads and I/O queues that read the batches of page streams. Private to storage.
 *
 * A1  The frames of a batch are latched exclusively, and the thread that has the batch waits for nothing but the disk.
 * A2  A page that does not pass buf_verify leaves the pool again.
 * A3  All batches together hold at most an eighth of the pool, so that other reads find frames (readers_admit).
 */
#ifndef RDB_STORAGE_POOL_READERS_H
#define RDB_STORAGE_POOL_READERS_H

#include "storage/storage_int.h"

typedef struct ReadBatch {
    BufUse use;
    uint32_t n;
    BufFrame *frames[STREAM_BATCH_PAGES]; /* by ascending page; claimed, and after frame_hand_to_read */
} ReadBatch;

/* Allocates s->readers. It starts no thread. */
STATUS readers_open(Ctx *cx, Store *s);
/* Allows reader threads to run. Each starts when it is first needed. */
void readers_allow_threads(Store *s);
/* Waits for the reader threads to finish their batches, and stops them. Callers read their own batches from then on. */
void readers_stop(Store *s);
/* Frees s->readers and its I/O queues, if it exists. The threads must be stopped. */
void readers_close(Store *s);

/*
 * Reserves up to `wanted` frames of the pool's read-ahead quota, and returns how many. read_batch releases those of its
 * batch.
 */
uint32_t readers_admit(Store *s, uint32_t wanted);
/* Gives `n` reserved frames back to the read-ahead quota. */
void readers_release(Store *s, uint32_t n);

/* Hands a copy of the batch to a reader thread. Returns false if none is free. */
MUST_CHECK bool readers_take(Store *s, const ReadBatch *batch);
/* Reads all pages of the batch concurrently, and unlatches each as it arrives. */
void read_batch(Store *s, const ReadBatch *batch);

#endif
