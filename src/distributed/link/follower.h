/*
 * distributed/link/follower.h: a session on a follower of the home group as a read-only coordinator.
 *
 * The session reads the home group's rows in its own replica, and has participants at the leaders of the other groups.
 * It lacks two things that a leader has. Its table locks stop no DDL, so it locks in those groups too. And it knows no
 * shared timestamps, so the home group's leader gives it an aligned one (txn/shared/align.h).
 */
#ifndef RDB_DISTRIBUTED_LINK_FOLLOWER_H
#define RDB_DISTRIBUTED_LINK_FOLLOWER_H

#include "distributed/remote.h"

/* Returns whether the list has any group besides the home group. */
static inline bool follower_needs_others(const GroupList *groups)
{
    return groups->n > (group_list_has(groups, GROUP_HOME) ? 1u : 0u);
}

/*
 * Empties `io_others`, the list of the other member groups, if the active format does not support follower reads or the
 * database has no distributed tables. Otherwise it leaves the list alone.
 */
STATUS follower_limit_groups(Session *s, GroupList *io_others);

/*
 * Locks the statement's tables in the listed groups other than the home group, and then waits until this replica has
 * replayed all that the home group has committed. DDL that those groups had committed earlier then conflicts with the
 * session's own locks, so the statement fails with 40001. It does nothing if no other group is listed.
 */
STATUS follower_lock_tables(Session *s, const LogicalStatement *l, const GroupList *groups);

/*
 * Obtains from the home group's leader an aligned timestamp that is not below `least` (txn_align), and waits until this
 * replica can read at it. Unless `is_needed` is set, it does not wait for the election of a leader, nor long for a
 * transaction in doubt or for replay, and fails with an error of class 08 instead.
 */
STATUS follower_align(Session *s, Ts least, bool is_needed, Ts *out_aligned);

/*
 * Fails with 40001 if the statement's shards have moved since it was bound, which no lock prevents on a follower. Call
 * it after the statement's snapshot has advanced.
 */
STATUS follower_check_map(Session *s, const LogicalStatement *l);

/*
 * Serves CALL_FOLLOWER on a leader: locks tables for a follower's session, or tells it the log position to replay to
 * and an aligned timestamp.
 */
CallHandler follower_serve;

#endif
