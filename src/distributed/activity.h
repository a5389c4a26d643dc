/*
 * distributed/activity.h: the sessions and locks of all groups, for pg_stat_activity, pg_locks, pg_blocking_pids and
 * signals.
 *
 * A participant is shown as its coordinator: it has no row of its own, and its locks and waits have the coordinator's
 * pid. Pids are unique across groups (engine_new_pid). A session on a follower, a participant, and any session while
 * format 3 is active see only their own engine. A group that does not answer is left out.
 */
#ifndef RDB_DISTRIBUTED_ACTIVITY_H
#define RDB_DISTRIBUTED_ACTIVITY_H

#include "distributed/remote.h"
#include "session/cluster/locality.h"
#include "sysinfo/groups.h"

/* Answers another group's question about sessions or locks, or delivers its signal. It handles CALL_ACTIVITY. */
CallHandler activity_serve;

/* Calls `fn` for each session of all groups, for pg_stat_activity. This function and the next two serve SysGroups. */
STATUS activity_sessions(void *session, Ctx *cx, Status (*fn)(void *arg, const SysActivity *a), void *arg);

/* Calls `fn` for each lock in all groups, for pg_locks. */
STATUS activity_locks(void *session, Ctx *cx, void (*fn)(void *arg, const LockInfo *info), void *arg);

/* Calls `fn` for each session that blocks session `pid` in any group, for pg_blocking_pids. */
STATUS activity_blockers(void *session, Ctx *cx, int32_t pid, void (*fn)(void *arg, int32_t blocker_pid), void *arg);

/* The callback of activity_locality, which gets the counts of one group. */
typedef Status LocalityTaker(void *arg, GroupId group, const uint64_t counts[REACHES]);

/* Calls `fn` with the counts of locality_read in each group. It needs FEATURE_LOCALITY. */
STATUS activity_locality(Session *s, Ctx *cx, LocalityTaker *fn, void *arg);

/*
 * Sets *io_role to the login role of session `pid` in another group, or to 0 if there is none. With `bits` it also
 * interrupts that session, but only if *io_role named its role already. It implements Distribution.signal_elsewhere.
 */
STATUS activity_signal(Session *s, int32_t pid, uint32_t bits, Oid *io_role);

#endif
