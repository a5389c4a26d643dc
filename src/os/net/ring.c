/*
 * os/net/ring.c: see ring.h. With MSG_DONTWAIT the kernel completes a request while it is submitted.
 */
#include "os/net/ring.h"

#include <liburing.h>
#include <unistd.h>

#include "os/process.h"
#include "os/thread.h"

enum { POLL_US = 50 };

struct NetRing {
    struct io_uring ring;
    Budget *budget;
};

NetRing *net_ring_new(Budget *budget)
{
    NetRing *r = mem_alloc0(budget, sizeof *r);
    if (r == NULL) {
        return NULL;
    }
    r->budget = budget;
    if (io_uring_queue_init(NET_RING_TRANSFERS_MAX, &r->ring, 0) != 0) {
        mem_free(budget, r, sizeof *r);
        return NULL;
    }
    const bool is_recent = (r->ring.features & IORING_FEAT_NATIVE_WORKERS) != 0; /* Linux 5.12 */
    if (!is_recent || r->ring.ring_fd <= STDERR_FILENO || r->ring.ring_fd >= os_descriptor_limit(DESCRIPTOR_LASTING)) {
        net_ring_free(r);
        return NULL;
    }
    return r;
}

void net_ring_free(NetRing *r)
{
    if (r != NULL) {
        io_uring_queue_exit(&r->ring);
        mem_free(r->budget, r, sizeof *r);
    }
}

static void prepare(NetRing *r, NetDirection direction, NetTransfer *t)
{
    struct io_uring_sqe *sqe = io_uring_get_sqe(&r->ring);
    ASSERT(sqe != NULL && t->bytes > 0 && t->done_bytes == 0);
    if (direction == NET_SEND) {
        io_uring_prep_send(sqe, t->fd, t->p, t->bytes, MSG_DONTWAIT | MSG_NOSIGNAL);
    } else {
        io_uring_prep_recv(sqe, t->fd, t->p, t->bytes, MSG_DONTWAIT);
    }
    io_uring_sqe_set_data(sqe, t);
}

/* It does not enter the ring, which the kernel might refuse while it still has a buffer. */
static void take_result(NetRing *r)
{
    struct io_uring_cqe *cqe;
    while (io_uring_peek_cqe(&r->ring, &cqe) != 0) {
        os_sleep_us(POLL_US);
    }
    NetTransfer *t = io_uring_cqe_get_data(cqe);
    t->done_bytes = cqe->res > 0 ? (size_t)cqe->res : 0;
    io_uring_cqe_seen(&r->ring, cqe);
}

bool net_ring_transfer(NetRing *r, NetDirection direction, NetTransfer *transfers, unsigned n)
{
    ASSERT(n <= NET_RING_TRANSFERS_MAX);
    for (unsigned i = 0; i < n; i++) {
        prepare(r, direction, &transfers[i]);
    }
    const int submitted = io_uring_submit(&r->ring);
    for (int i = 0; i < submitted; i++) {
        take_result(r);
    }
    return submitted == (int)n;
}
