/*
 * os/stack.h: giving back the pages of a thread's stack.
 */
#ifndef RDB_OS_STACK_H
#define RDB_OS_STACK_H

/*
 * Gives unused pages of the calling thread's stack back to the system, if os_stack_ok has seen the thread far deeper in
 * its stack than it is now. Otherwise it costs one comparison. It is for threads that os_thread_start has started.
 */
void os_stack_release(void);

#endif
