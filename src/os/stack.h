/*
 * os/stack.h: giving back the pages of a thread's stack.
 */
#ifndef RDB_OS_STACK_H
#define RDB_OS_STACK_H

/*
 * If os_stack_ok has seen the calling thread far deeper in its stack than it is now, gives the pages down there back to
 * the system. Otherwise it costs one comparison. For threads that os_thread_start has started.
 */
void os_stack_release(void);

#endif
