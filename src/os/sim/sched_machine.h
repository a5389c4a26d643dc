/*
 * os/sim/sched_machine.h: several machines in one run of the deterministic scheduler. Only for scheduled threads; see
 * sched.c.
 *
 * Each thread is on one machine, at first on that of the thread that started it. The first thread of a run is on
 * machine 0.
 */
#ifndef RDB_OS_SCHED_MACHINE_H
#define RDB_OS_SCHED_MACHINE_H

#include <stdint.h>

enum { SCHED_MACHINES = 16 };

/* Moves the calling thread to `machine`. */
void sched_enter_machine(unsigned machine);
/*
 * Pauses a machine for `us` from now, like SIGSTOP: its threads stop at their next scheduling point and keep their
 * locks. 0 ends a pause.
 */
void sched_pause_machine(unsigned machine, int64_t us);
/* Makes os_wall_us on the machine run `us` ahead of the true time, or behind it if `us` is negative. */
void sched_shift_wall_clock(unsigned machine, int64_t us);

#endif
