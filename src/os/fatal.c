/*
 * os/fatal.c: see fatal.h.
 *
 * Formatting a log line is not async-signal-safe: the thread may have been stopped while it held a lock of the C
 * library. An alarm therefore ends the process if the report does not finish. Signal handlers belong to the process,
 * and so do the variables here.
 */
#include "os/fatal.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/observe/backtrace.h"
#include "base/guard.h"
#include "os/crash_watch.h"

enum { SIGNAL_STACK_BYTES = 128 * 1024, REPORT_SECONDS = 10 };

static const struct {
    int number;
    const char *name;
} fatal_signals[] = {
    {SIGSEGV, "SIGSEGV (segmentation fault)"}, {SIGBUS, "SIGBUS (bus error)"}, {SIGILL, "SIGILL (illegal instruction)"},
    {SIGFPE, "SIGFPE (arithmetic exception)"}, {SIGABRT, "SIGABRT (aborted)"},
};

static struct sigaction previous[ARRAY_LEN(fatal_signals)];
static Log *_Atomic fatal_log;

static void on_fatal_signal(int number, siginfo_t *info, void *context)
{
    (void)context;
    size_t i = 0;
    while (fatal_signals[i].number != number) {
        i++;
    }
    const bool is_fault = info->si_code > 0; /* raised by an instruction, not sent */
    char cause[160];
    if (is_fault) {
        (void)snprintf(cause, sizeof cause, "terminated by signal %s at address %p", fatal_signals[i].name,
                       info->si_addr);
    } else {
        (void)snprintf(cause, sizeof cause, "terminated by signal %s, sent by process %d", fatal_signals[i].name,
                       (int)info->si_pid);
    }
    alarm(REPORT_SECONDS);
    crash_watch_record(!is_fault && info->si_pid != getpid());
    guard_report_fatal(atomic_load(&fatal_log), cause);
    alarm(0);
    /* The instruction of a fault runs again after the return, so a core dump shows it as it was. */
    sigaction(number, &previous[i], NULL);
    if (!is_fault) {
        (void)raise(number);
    }
}

void os_fatal_signals_take(Log *log)
{
    static char main_stack[SIGNAL_STACK_BYTES];
    const stack_t stack = {.ss_sp = main_stack, .ss_size = sizeof main_stack};
    struct sigaction action = {.sa_sigaction = on_fatal_signal, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    sigemptyset(&action.sa_mask);
    backtrace_prepare();
    atomic_store(&fatal_log, log);
    sigaltstack(&stack, NULL);
    for (size_t i = 0; i < ARRAY_LEN(fatal_signals); i++) {
        sigaction(fatal_signals[i].number, &action, &previous[i]);
    }
}

void os_fatal_signals_done(void)
{
    for (size_t i = 0; i < ARRAY_LEN(fatal_signals); i++) {
        sigaction(fatal_signals[i].number, &previous[i], NULL);
    }
    atomic_store(&fatal_log, NULL);
}

/* The alternate stack lies at the start of the thread's own, and takes no memory until a signal touches it. */
void os_run_with_signal_stack(void (*fn)(void *arg), void *arg)
{
    char bytes[SIGNAL_STACK_BYTES];
    const stack_t stack = {.ss_sp = bytes, .ss_size = sizeof bytes};
    stack_t before; /* a sanitizer has one of its own, which it unmaps when the thread ends */
    const bool installed = sigaltstack(&stack, &before) == 0;
    fn(arg);
    if (installed) {
        sigaltstack(&before, NULL);
    }
}
