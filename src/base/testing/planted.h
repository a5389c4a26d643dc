/*
 * base/testing/planted.h: bugs that a test switches on, to prove that the checkers find them.
 *
 * PLANTED("name") is true in a build with slow checks whose environment has RDB_PLANT=name. In any other build it is
 * the constant false, and the compiler removes the bug.
 */
#ifndef RDB_BASE_PLANTED_H
#define RDB_BASE_PLANTED_H

#ifdef RDB_SLOW_CHECKS
#include <stdlib.h>
#include <string.h>

/* Returns whether the environment variable RDB_PLANT is `name`. */
static inline bool planted_is_on(const char *name)
{
    const char *wanted = getenv("RDB_PLANT");
    return wanted != NULL && strcmp(wanted, name) == 0;
}
#define PLANTED(name) planted_is_on(name)
#else
#define PLANTED(name) false
#endif

#endif
