/*
 * copy/copy.h: COPY.
 */
#ifndef RDB_COPY_COPY_H
#define RDB_COPY_COPY_H

#include "session/command.h"

extern const CopyOps COPY_OPS;

#endif
