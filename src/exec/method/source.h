/*
 * exec/method/source.h: how a TID_SOURCE_METHOD is run. Private.
 */
#ifndef RDB_EXEC_METHOD_SOURCE_H
#define RDB_EXEC_METHOD_SOURCE_H

#include "exec/scan/tid_source.h"

extern const TidSourceClass METHOD_SOURCE;

#endif
