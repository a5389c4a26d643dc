/*
 * session/resources/role_limits.h: enforces role_memory_limit and role_max_statements. A statement has a *turn* while
 * it counts towards the latter. Private to session.
 *
 * The sessions that have logged in as one role share counters, whatever SET ROLE says. Each compares them with its own
 * settings, and a session without a limit does not touch them.
 */
#ifndef RDB_SESSION_RESOURCES_ROLE_LIMITS_H
#define RDB_SESSION_RESOURCES_ROLE_LIMITS_H

#include <sys/queue.h>

#include "session/session.h"
#include "sysinfo/sysinfo.h"

typedef struct RoleUse RoleUse;

typedef enum RoleTurn {
    TURN_NONE,
    TURN_RUNS,    /* its statement is counted */
    TURN_YIELDED, /* its statement is not counted while it waits for a lock */
} RoleTurn;

/* A session's state for the limits. Only its own thread uses it, except for the last three fields. */
typedef struct RoleShare {
    RoleUse *use;            /* NULL until it has logged in, and for the engine's own sessions */
    uint32_t statements_max; /* 0 = any number; does not change while it is queued */
    RoleTurn turn;
    bool is_queued; /* guarded by the role's mutex, as are the links */
    TAILQ_ENTRY(RoleShare) in_queue;
    _Atomic uint32_t word; /* parked on */
} RoleShare;

/* Attaches the session to the shared counters of its login role, and applies its limits. Call it at login. */
STATUS role_limits_join(Session *s);

/* Releases the session's turn, and detaches it from its role's counters. The last session frees them. */
void role_limits_leave(Session *s);

/* Applies the current values of role_memory_limit and role_max_statements to the session. */
void role_limits_from_settings(Session *s);

/*
 * Waits until the role's limit lets the session's statement run, and takes a turn. The server can run another worker
 * meanwhile. It fails for an interrupt. The session must have a limit, and no turn.
 */
STATUS role_turn_await(Session *s);

/* Gives up the session's turn, and admits the next statement in the role's queue. */
void role_turn_release(RoleShare *share);

/*
 * Releases the session's turn, if it has one. Call it when the statement has ended, or waits for its client's next
 * request.
 */
static inline void role_turn_end(RoleShare *share)
{
    if (UNLIKELY(share->turn != TURN_NONE)) {
        role_turn_release(share);
    }
}

/*
 * Gives up the statement's turn during a wait for a lock, because the lock's holder may be queued for a turn.
 * Afterwards the statement goes on, even if that exceeds the limit.
 */
void role_turn_yield(RoleShare *share);

/* Takes the turn back after role_turn_yield, without waiting, even if that exceeds the limit. */
void role_turn_resume(RoleShare *share);

/* Wakes the session if it waits for a turn, so that it notices an interrupt. Any thread may call it. */
void role_turn_wake(RoleShare *share);

/* The most rows that role_limits_rows writes. */
enum { ROLE_ROWS_MAX = 2 };

/* Writes a row of rustdb_resources for each role limit that the session has, and returns their number. */
unsigned role_limits_rows(Session *s, SysResource out[ROLE_ROWS_MAX]);

#endif
