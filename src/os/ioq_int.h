/*
 * os/ioq_int.h: the backends of an I/O queue.
 */
#ifndef RDB_OS_IOQ_INT_H
#define RDB_OS_IOQ_INT_H

#include "os/vfs_int.h"

typedef struct IoqBackend {
    const char *name;
    /* Starts a request; one of at most `depth`. Finished requests are handed to ioq_finished. */
    void (*start)(IoQueue *q, IoReq *req);
    /* Collects what has finished; with `wait` blocks until at least one has. Called with requests in flight only. */
    void (*collect)(IoQueue *q, bool wait);
    void (*free)(IoQueue *q); /* nothing is in flight */
    /* Starts the first of these requests together, and returns how many. May be NULL. */
    unsigned (*start_together)(IoQueue *q, IoReq *reqs, unsigned n);
} IoqBackend;

/* Used by one thread at a time, so nothing here is locked but the backends' own. */
struct IoQueue {
    Vfs *vfs;
    const IoqBackend *backend;
    unsigned depth;
    unsigned in_flight;
    bool failed;       /* the backend has stopped working: it is replaced when nothing is in flight */
    IoReq *done_first; /* finished, in order */
    IoReq *done_last;
    void *state; /* the backend's */
    /* For the IoMeter, which sees of an io_uring only the waits. */
    IoClass io_class;       /* of the last request */
    size_t unmetered_bytes; /* submitted since the last wait */
};

static inline IoClass ioq_class(const IoReq *req)
{
    return req->op == IO_READ ? IO_CLASS_READS : req->file->write_class;
}

static inline size_t ioq_bytes(const IoReq *req)
{
    return req->op == IO_SYNC ? 0 : req->len;
}

/* To be called by collect (or start) for each finished request, its status filled in. */
void ioq_finished(IoQueue *q, IoReq *req);
/* Executes a request in place and fills in its status. */
void ioq_execute(IoReq *req);

/* Set q->backend and q->state; false = not available here. */
bool ioq_use_uring(IoQueue *q);
bool ioq_use_pool(IoQueue *q);

#endif
