/*
 * os/ioq_batch.h: many requests of an I/O queue (file.h) by one system call.
 */
#ifndef RDB_OS_IOQ_BATCH_H
#define RDB_OS_IOQ_BATCH_H

#include "os/file.h"

/*
 * Submits `n` requests as ioq_submit does, waiting first until the queue has room for all. `n` must not exceed the
 * queue's depth.
 */
void ioq_submit_all(IoQueue *q, IoReq *reqs, unsigned n);

#endif
