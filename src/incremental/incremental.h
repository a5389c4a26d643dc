/*
 * incremental/incremental.h: the table by which `boot` adds this module to an engine.
 */
#ifndef RDB_INCREMENTAL_INCREMENTAL_H
#define RDB_INCREMENTAL_INCREMENTAL_H

#include "session/engine/part.h"

extern const EnginePart INCREMENTAL_PART;

#endif
