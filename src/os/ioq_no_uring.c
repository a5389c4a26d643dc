/*
 * os/ioq_no_uring.c: takes the place of ioq_uring.c in a build without liburing. Queues then use threads.
 */
#include "os/ioq_int.h"

bool uring_works(void)
{
    return false;
}

bool ioq_use_uring(IoQueue *q)
{
    (void)q;
    return false;
}
