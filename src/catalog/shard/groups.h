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

bool group_list_has(const GroupList *list, GroupId group);
void group_list_add(GroupList *list, GroupId group);
void group_list_remove(GroupList *list, GroupId group);

/* The numbers are stored. */
typedef enum GroupState { GROUP_FORMING = 1, GROUP_ACTIVE = 2, GROUP_DRAINING = 3, GROUP_RETIRED = 4 } GroupState;

typedef struct CatGroup {
    GroupId id;
    GroupState state;
    uint32_t founder; /* the node that has its first replica */
} CatGroup;

/* All rows, by id, in cx->arena. */
STATUS catalog_groups(Ctx *cx, CatView *v, CatGroup **out_groups, uint32_t *out_n);
/* Inserts or replaces a row. */
STATUS catalog_put_group(Ctx *cx, CatView *v, const CatGroup *group);
/* Home and the other members. Cached, so it may be asked for each statement. */
STATUS catalog_member_groups(Ctx *cx, CatView *v, GroupList *out_members);

/*
 * Until the transaction ends, keeps the members as they are. Definitions and writers of reference tables take it shared, in
 * home and before any other lock of theirs; whoever changes the members takes it exclusively.
 */
STATUS catalog_lock_members(Ctx *cx, CatView *v, bool is_exclusive);
LockTag catalog_members_tag(void); /* of that lock: LOCK_SHARE, LOCK_EXCLUSIVE */

#endif
