/*
 * os/sim/sched_machine.h: several machines in one run of the deterministic scheduler. Only for scheduled threads; see sched.c.
 *
 * Each thread is on one machine, at first on that of the thread that started it. The first thread of a run is on machine 0.
 */
#ifndef RDB_OS_SCHED_MACHINE_H
#define RDB_OS_SCHED_MACHINE_H

#include <stdint.h>

enum { SCHED_MACHINES = 16 };

void sched_enter_machine(unsigned machine); /* moves the calling thread */
/* As SIGSTOP: its threads stand at their next scheduling point, with their locks, for that long from now. 0 ends a pause. */
void sched_pause_machine(unsigned machine, int64_t us);
/* From now on its os_wall_us is that far ahead of the true time, or behind. */
void sched_shift_wall_clock(unsigned machine, int64_t us);

#endif
