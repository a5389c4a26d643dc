/*
 * session/resources/role_limits.h: role_memory_limit and role_max_statements. Private to session.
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
    TURN_YIELDED, /* it is not, while it waits for a lock */
} RoleTurn;

/* A session's part. Its own thread has all of it, but for the last three. */
typedef struct RoleShare {
    RoleUse *use;            /* NULL until it has logged in, and for the engine's own sessions */
    uint32_t statements_max; /* 0 = any number; does not change while it is queued */
    RoleTurn turn;
    bool is_queued; /* guarded by the role's mutex, as are the links */
    TAILQ_ENTRY(RoleShare) in_queue;
    _Atomic uint32_t word; /* parked on */
} RoleShare;

STATUS role_limits_join(Session *s); /* at login */
void role_limits_leave(Session *s);
void role_limits_from_settings(Session *s);

/* Waits until the session's statement may run; the server can run another worker meanwhile. Fails for an interrupt. */
STATUS role_turn_await(Session *s);
void role_turn_release(RoleShare *share);
/* The statement has ended, or waits for its client's next request. */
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
void role_turn_resume(RoleShare *share);
/* An interrupt has been set. Any thread. */
void role_turn_wake(RoleShare *share);

/* The rows of rustdb_resources for the limits that the session has. */
enum { ROLE_ROWS_MAX = 2 };
unsigned role_limits_rows(Session *s, SysResource out[ROLE_ROWS_MAX]);

#endif
