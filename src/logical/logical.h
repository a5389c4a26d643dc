/*
 * logical/logical.h: the tables by which `boot` adds this module to an engine.
 */
#ifndef RDB_LOGICAL_LOGICAL_H
#define RDB_LOGICAL_LOGICAL_H

#include "session/engine/part.h"

extern const EnginePart LOGICAL_PART, SUBSCRIBER_PART;

#endif
