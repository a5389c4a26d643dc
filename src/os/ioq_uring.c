/*
 * os/ioq_uring.c: a queue as an io_uring of its own, through liburing.
 *
 * Each request is submitted at once: a caller that computes between submit and next expects its read to run meanwhile.
 * Short transfers are continued, as file_read and file_write do.
 *
 * A system call filter or a lack of kernel memory can refuse io_uring_enter at any time. The queue is then marked as
 * failed and never enters the ring again, because the refused entry is still in it: that request runs in place, those
 * in flight are polled for, and ioq_submit changes to the thread pool once they have finished.
 */
#include <errno.h>
#include <liburing.h>
#include <unistd.h>

#include "base/check.h"
#include "os/ioq_int.h"

enum { SUBMIT_RETRIES_MAX = 100, POLL_US = 200 };

static bool submits(struct io_uring *ring)
{
    struct io_uring_cqe *cqe;
    io_uring_prep_nop(io_uring_get_sqe(ring));
    return io_uring_submit(ring) == 1 && io_uring_wait_cqe(ring, &cqe) == 0;
}

bool uring_works(void)
{
    struct io_uring ring;
    if (io_uring_queue_init(2, &ring, 0) != 0) {
        return false; /* no kernel support, or forbidden as container runtimes do */
    }
    struct io_uring_probe *probe = io_uring_get_probe_ring(&ring);
    bool works = probe != NULL && io_uring_opcode_supported(probe, IORING_OP_READ) &&
                 io_uring_opcode_supported(probe, IORING_OP_WRITE) && io_uring_opcode_supported(probe, IORING_OP_FSYNC);
    works = works && submits(&ring);
    if (probe != NULL) {
        io_uring_free_probe(probe);
    }
    io_uring_queue_exit(&ring);
    return works;
}

static void finish(IoQueue *q, IoReq *req, Status status, int os_errno)
{
    req->status = status;
    req->os_errno = os_errno;
    ioq_finished(q, req);
}

static void prepare(struct io_uring *ring, IoReq *req)
{
    struct io_uring_sqe *sqe = io_uring_get_sqe(ring);
    ASSERT(sqe != NULL); /* the ring has `depth` entries and each is submitted at once */
    unsigned left = req->len - req->done;
    char *at = (char *)req->buf + req->done;
    switch (req->op) {
    case IO_READ: io_uring_prep_read(sqe, req->file->fd, at, left, req->offset + req->done); break;
    case IO_WRITE: io_uring_prep_write(sqe, req->file->fd, at, left, req->offset + req->done); break;
    case IO_SYNC: io_uring_prep_fsync(sqe, req->file->fd, IORING_FSYNC_DATASYNC); break;
    }
    io_uring_sqe_set_data(sqe, req);
}

/* Fewer than n: the kernel has refused the others. A request's own failure comes as its completion. */
static unsigned submit(IoQueue *q, IoReq *reqs, unsigned n)
{
    unsigned taken = 0;
    for (unsigned i = 0; i < n && !q->failed; i++) {
        prepare(q->state, &reqs[i]);
        q->io_class = ioq_class(&reqs[i]);
        q->unmetered_bytes += ioq_bytes(&reqs[i]);
    }
    for (unsigned retries = 0; taken < n && !q->failed;) {
        const int rc = io_uring_submit(q->state);
        const bool may_pass = rc == -EINTR || rc == -EAGAIN || rc == -EBUSY;
        taken += rc > 0 ? (unsigned)rc : 0;
        q->failed = rc <= 0 && !(may_pass && retries++ < SUBMIT_RETRIES_MAX);
    }
    return taken;
}

static void uring_start(IoQueue *q, IoReq *req)
{
    if (submit(q, req, 1) == 0) {
        ioq_execute(req);
        ioq_finished(q, req);
    }
}

/* Continues a short transfer or finishes the request. */
static void complete(IoQueue *q, IoReq *req, int result)
{
    if (result == -EINTR || result == -EAGAIN) {
        if (req->op != IO_SYNC) {
            uring_start(q, req);
            return;
        }
    }
    if (result < 0) {
        finish(q, req, io_status(-result), -result);
        return;
    }
    req->done += (unsigned)result;
    if (req->op == IO_SYNC || req->done == req->len) {
        finish(q, req, ST_OK, 0);
    } else if (req->op == IO_READ && (result == 0 || (unsigned)result % req->file->alignment != 0)) {
        finish(q, req, ST_END, 0);
    } else if (result == 0) {
        finish(q, req, ST_IO_ERROR, EIO);
    } else {
        uring_start(q, req);
    }
}

static int await_completion(IoQueue *q, struct io_uring_cqe **out_cqe)
{
    const IoCall call = io_call_begin(q->vfs->meter, q->io_class);
    const int rc = io_uring_wait_cqe(q->state, out_cqe);
    io_call_end(&call, q->unmetered_bytes + 1); /* It is no sync. */
    q->unmetered_bytes = 0;
    return rc;
}

static void uring_collect(IoQueue *q, bool wait)
{
    struct io_uring *ring = q->state;
    struct io_uring_cqe *cqe;
    const IoReq *before = q->done_last;
    do {
        int rc = wait && !q->failed ? await_completion(q, &cqe) : io_uring_peek_cqe(ring, &cqe);
        if (rc == -EINTR) {
            continue;
        }
        if (rc != 0 && !wait) {
            return;
        }
        if (rc != 0) {
            q->failed = true;
            os_sleep_us(POLL_US);
            continue;
        }
        do {
            IoReq *req = io_uring_cqe_get_data(cqe);
            int result = cqe->res;
            io_uring_cqe_seen(ring, cqe);
            complete(q, req, result);
        } while (q->in_flight > 0 && io_uring_peek_cqe(ring, &cqe) == 0);
    } while (wait && q->done_last == before);
}

static void uring_free(IoQueue *q)
{
    io_uring_queue_exit(q->state);
    mem_free(q->vfs->budget, q->state, sizeof(struct io_uring));
}

static const IoqBackend URING = {"io_uring", uring_start, uring_collect, uring_free, submit};

bool ioq_use_uring(IoQueue *q)
{
    struct io_uring *ring = mem_alloc0(q->vfs->budget, sizeof *ring);
    if (ring == NULL) {
        return false;
    }
    bool made = io_uring_queue_init(q->depth, ring, 0) == 0;
    if (made && ring->ring_fd <= STDERR_FILENO) { /* The host program may yet reopen its standard streams. */
        io_uring_queue_exit(ring);
        made = false;
    }
    if (!made) {
        mem_free(q->vfs->budget, ring, sizeof *ring);
        return false;
    }
    q->state = ring;
    q->backend = &URING;
    return true;
}
