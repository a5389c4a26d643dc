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

STATUS readers_open(Ctx *cx, Store *s);
void readers_allow_threads(Store *s); /* they start at the first need */
void readers_stop(Store *s);          /* waits for their batches; from now on callers read their own */
void readers_close(Store *s);

/* Returns how many of the wanted frames a batch may take. read_batch releases those of the batch. */
uint32_t readers_admit(Store *s, uint32_t wanted);
void readers_release(Store *s, uint32_t n);

/* Gives a copy of the batch to a thread. False: none is free. */
MUST_CHECK bool readers_take(Store *s, const ReadBatch *batch);
/* Reads all its pages at one time, and unlatches each as it arrives. */
void read_batch(Store *s, const ReadBatch *batch);

#endif
