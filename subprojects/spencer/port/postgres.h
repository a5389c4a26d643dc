/*
 * postgres.h: the basic names that the engine expects, and its memory from the host.
 */
#ifndef RDB_SPENCER_POSTGRES_H
#define RDB_SPENCER_POSTGRES_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "spencer.h"

/* Of the call that this thread runs. */
extern _Thread_local const SpencerHost *spencer_host;

typedef unsigned Oid;
typedef struct Unused text;

#define FLEXIBLE_ARRAY_MEMBER
#define Assert(condition) ((void)0)
#define unlikely(condition) __builtin_expect((condition) != 0, 0)
#define malloc(bytes) spencer_host->resize(spencer_host->arg, NULL, bytes)
#define realloc(block, bytes) spencer_host->resize(spencer_host->arg, block, bytes)
#define free(block) spencer_host->release(spencer_host->arg, block)

#endif
