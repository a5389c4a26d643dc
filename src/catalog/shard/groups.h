/*
 * catalog/shard/groups.h: the Raft groups of a cluster. A group is one engine with its replicas.
 *
 * The shared table rdb_group has a row for each group but home, which always exists. Ids are never given twice.
 *
 *     FORMING --> ACTIVE <--> DRAINING --> RETIRED
 *        `------------------------------------^
 *
 * A group that is ACTIVE or DRAINING is a *member*: it has the whole schema, the shard map and the reference tables, and
 * takes part in every definition. Rows of members are the same in all members; the other rows count only in home.
 */
#ifndef RDB_CATALOG_SHARD_GROUPS_H
#define RDB_CATALOG_SHARD_GROUPS_H

#include "catalog/catalog.h"

typedef uint32_t GroupId;
enum { GROUP_HOME = 1, GROUPS_MAX = 32 }; /* at one time */

/* Ascending, without duplicates. */
typedef struct GroupList {
    uint32_t n;
    GroupId v[GROUPS_MAX];
} GroupList;

/* Returns whether the list contains the group. */
bool group_list_has(const GroupList *list, GroupId group);
/* Inserts the group in order, unless the list has it. The list must have room. */
void group_list_add(GroupList *list, GroupId group);
/* Removes the group from the list, if it is there. */
void group_list_remove(GroupList *list, GroupId group);

/* The numbers are stored. */
typedef enum GroupState { GROUP_FORMING = 1, GROUP_ACTIVE = 2, GROUP_DRAINING = 3, GROUP_RETIRED = 4 } GroupState;

typedef struct CatGroup {
    GroupId id;
    GroupState state;
    uint32_t founder; /* the node that has its first replica */
} CatGroup;

/* Lists all rows of rdb_group, ordered by id, in cx->arena. The home group has no row. */
STATUS catalog_groups(Ctx *cx, CatView *v, CatGroup **out_groups, uint32_t *out_n);
/* Inserts or replaces the group's row of rdb_group. */
STATUS catalog_put_group(Ctx *cx, CatView *v, const CatGroup *group);
/* Lists the home group and the other members. The answer is cached, so it may be asked for each statement. */
STATUS catalog_member_groups(Ctx *cx, CatView *v, GroupList *out_members);

/*
 * Locks the set of member groups until the transaction ends. DDL and writers of reference tables take the lock shared,
 * in the home group and before any other lock. A change of the members takes it exclusively.
 */
STATUS catalog_lock_members(Ctx *cx, CatView *v, bool is_exclusive);
/* Returns the tag of the lock that catalog_lock_members takes, in mode LOCK_SHARE or LOCK_EXCLUSIVE. */
LockTag catalog_members_tag(void);

#endif
