/*
 * os/fatal.h: what a program logs when SIGSEGV, SIGBUS, SIGILL, SIGFPE or SIGABRT ends it.
 *
 * The handler records the background work that ran (crash_watch.h).
 * It logs the signal, the statement of the thread and its backtrace (base/guard.h). Then the signal takes the
 * effect that it had before: a core dump, or the report of a sanitizer. The library installs no handler, because the
 * signals belong to the program that embeds it.
 */
#ifndef RDB_OS_FATAL_H
#define RDB_OS_FATAL_H

#include "base/observe/log.h"

/* Installs the handler. For the main thread of a program, once. `log` must live until os_fatal_signals_done. */
void os_fatal_signals_take(Log *log);
/* Restores the signal handlers that os_fatal_signals_take has replaced. */
void os_fatal_signals_done(void);

/*
 * Calls fn(arg) with an alternate signal stack, so that the handler can run when the thread's own stack has overflowed.
 */
void os_run_with_signal_stack(void (*fn)(void *arg), void *arg);

#endif
