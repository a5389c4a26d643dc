/*
 * tests/support/counted_kill.c: lets a server that a test kills write its coverage counts. Only `make coverage` links it.
 *
 * gcov writes counts at exit, which SIGKILL skips, and most tests of clusters end their nodes so. They send SIGRTMIN first.
 * Writing is not async-signal-safe: if it hangs, the test's SIGKILL follows, and only the counts are lost.
 */
#include <signal.h>

void write_counts(void) __asm__("__gcov_dump");

static void write_and_die(int number)
{
    (void)number;
    write_counts();
    (void)raise(SIGKILL);
}

__attribute__((constructor)) static void await_signal(void)
{
    (void)sigaction(SIGRTMIN, &(struct sigaction){.sa_handler = write_and_die}, NULL);
}
