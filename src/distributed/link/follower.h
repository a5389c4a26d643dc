/*
 * distributed/link/follower.h: a session on a follower of home as a coordinator that only reads.
 *
 * Key idea: it reads home's rows in its own replica, and has participants at the leaders of the other groups. It lacks
 * two things that a leader has. Its table locks stop no DDL, so it locks in those groups too. And it knows no shared
 * timestamps, so home's leader gives it an aligned one (txn/shared/align.h).
 */
#ifndef RDB_DISTRIBUTED_LINK_FOLLOWER_H
#define RDB_DISTRIBUTED_LINK_FOLLOWER_H

#include "distributed/remote.h"

static inline bool follower_needs_others(const GroupList *groups)
{
    return groups->n > (group_list_has(groups, GROUP_HOME) ? 1u : 0u);
}

/* Empties the list of the other members under an older format, and in a database without distributed tables. */
STATUS follower_limit_groups(Session *s, GroupList *io_others);
/*
 * Locks the statement's tables in the other groups of the list, and then replays all that home has committed. DDL that
 * those groups had committed before conflicts with the session's own locks then, so the statement fails with 40001.
 */
STATUS follower_lock_tables(Session *s, const LogicalStatement *l, const GroupList *groups);
/*
 * txn_align at home's leader; afterwards this replica can read at that timestamp. Unless it `is_needed`, it does not
 * wait for home to elect a leader, nor long for a transaction in doubt or for the replay, but fails with class 08.
 */
STATUS follower_align(Session *s, Ts least, bool is_needed, Ts *out_aligned);
/* After the statement's snapshot has advanced: 40001 if shards have moved, which no lock prevents here. */
STATUS follower_check_map(Session *s, const LogicalStatement *l);

/* The handler of CALL_FOLLOWER. */
CallHandler follower_serve;

#endif
