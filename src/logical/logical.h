/*
 * logical/logical.h: the table by which `boot` adds this module to an engine.
 */
#ifndef RDB_LOGICAL_LOGICAL_H
#define RDB_LOGICAL_LOGICAL_H

#include "session/engine/part.h"

extern const EnginePart LOGICAL_PART;

#endif
