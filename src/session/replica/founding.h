/*
 * session/replica/founding.h: the last step of a single server's engine before its directory becomes a node's.
 */
#ifndef RDB_SESSION_REPLICA_FOUNDING_H
#define RDB_SESSION_REPLICA_FOUNDING_H

#include "session/engine/engine.h"

/* Stores what a single server stores at its first use, as a follower cannot. */
STATUS engine_prepare_founding(Ctx *cx, Engine *e);

#endif
