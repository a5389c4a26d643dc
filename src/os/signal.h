/*
 * os/signal.h: signals for programs: waited for by a thread, never handled in between. The library does not use them.
 */
#ifndef RDB_OS_SIGNAL_H
#define RDB_OS_SIGNAL_H

#include <stdint.h>

typedef enum OsSignal {
    OS_SIGNAL_NONE,      /* timed out */
    OS_SIGNAL_TERMINATE, /* SIGTERM */
    OS_SIGNAL_INTERRUPT, /* SIGINT: Ctrl-C */
    OS_SIGNAL_RELOAD,    /* SIGHUP */
    OS_SIGNAL_ROTATE,    /* SIGUSR1 from another process: the log file was moved */
    OS_SIGNAL_OWN,       /* os_signal_raise */
} OsSignal;

/* The calling thread, and those it starts from now on, no longer receive them; SIGPIPE and SIGXFSZ are ignored. To be called first in main. */
void os_signals_take(void);
/* The next one; negative timeout: for ever. */
OsSignal os_signal_wait(int64_t timeout_us);
/* Wakes a waiter with OS_SIGNAL_OWN. Any thread. */
void os_signal_raise(void);
void os_signal_raise_reload(void); /* the same with OS_SIGNAL_RELOAD */

#endif
