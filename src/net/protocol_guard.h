/*
 * net/protocol_guard.h: a failed assertion in a protocol ends one connection or request (base/guard.h).
 *
 *     ProtocolGuard guard;
 *     protocol_guard_init(&guard, server);
 *     if (GUARDED(&guard.cx, work()) == ST_ASSERTION_FAILED) ...
 *
 * What frees a protocol's state runs under guard_hold, because it cannot be done a second time.
 */
#ifndef RDB_NET_PROTOCOL_GUARD_H
#define RDB_NET_PROTOCOL_GUARD_H

#include "base/guard.h"
#include "net/protocol.h"

typedef struct ProtocolGuard {
    Ctx cx;
    GuardOwner owner;
    Error err; /* set by a failure */
} ProtocolGuard;

static inline void protocol_guard_init(ProtocolGuard *g, Server *s)
{
    g->owner = (GuardOwner){.log = server_log(s), .is_protocol = true, .contains = guard_is_enabled()};
    g->cx = (Ctx){.err = &g->err, .budget = server_budget(s), .guard = &g->owner};
}

#endif
