/*
 * os/signal.c: see signal.h.
 */
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <time.h>
#include <unistd.h>

#include "os/signal.h"

/*
 * Tells the program's own SIGUSR1 from that of another process. The sender's id could not: two pending signals merge
 * into one. It is process-wide, as signals are.
 */
static _Atomic bool raised;

static sigset_t taken(void)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGHUP);
    sigaddset(&set, SIGUSR1);
    sigaddset(&set, SIGUSR2);
    return set;
}

void os_signals_take(void)
{
    sigset_t set = taken();
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN);
}

OsSignal os_signal_wait(int64_t timeout_us)
{
    sigset_t set = taken();
    struct timespec timeout = {timeout_us / 1000000, timeout_us % 1000000 * 1000};
    switch (timeout_us < 0 ? sigwaitinfo(&set, NULL) : sigtimedwait(&set, NULL, &timeout)) {
    case SIGTERM: return OS_SIGNAL_TERMINATE;
    case SIGINT: return OS_SIGNAL_INTERRUPT;
    case SIGHUP: return OS_SIGNAL_RELOAD;
    case SIGUSR1: return atomic_exchange(&raised, false) ? OS_SIGNAL_OWN : OS_SIGNAL_ROTATE;
    default: return OS_SIGNAL_NONE; /* time is up, SIGUSR2, or a signal that we did not take */
    }
}

void os_signal_raise(void)
{
    atomic_store(&raised, true);
    kill(getpid(), SIGUSR1);
}

void os_signal_raise_reload(void)
{
    kill(getpid(), SIGHUP);
}
