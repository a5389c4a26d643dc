/*
 * distributed/databases/owners.h: changes of a database's owner, as steps of the session's distributed transaction.
 *
 * The session is one of the home group, in another database than the one that changes. It has locked the members
 * (catalog_lock_members), at least in shared mode, before it calls anything here but databases_outwait.
 */
#ifndef RDB_DISTRIBUTED_DATABASES_OWNERS_H
#define RDB_DISTRIBUTED_DATABASES_OWNERS_H

#include "catalog/shard/database_owner.h"
#include "distributed/remote.h"

/* The numbers are sent. */
typedef enum HoldScope {
    HOLD_LEADER = 0,      /* Followers notice nothing, and a failover ends the hold. */
    HOLD_ALL_REPLICAS = 1 /* A change of the owner needs this (O2). */
} HoldScope;

typedef struct HoldTerms {
    HoldScope scope;
    int64_t patience_us; /* for the transactions at the leader, and as much again for those on followers */
} HoldTerms;

/*
 * Watches whether the transactions that use the database in these groups now end in time. It holds nobody up, and tells
 * whether databases_hold is likely to succeed on those terms.
 */
STATUS databases_outwait(Session *s, const GroupList *groups, Oid database, HoldTerms terms, bool *out_have_ended);

/*
 * Takes the database's ownership lock exclusively in these groups, until the transaction ends. New transactions of the
 * database wait meanwhile. *out_holds is false if a running one has not ended in time. The caller then rolls back at
 * once, because some groups may have the lock.
 */
STATUS databases_hold(Session *s, const GroupList *groups, Oid database, HoldTerms terms, bool *out_holds);

/*
 * Writes the database's row of rdb_database in all members. It fails with 3D000 if the database has been dropped, and
 * keeps it from being dropped until the transaction ends. If the owner changes, the caller holds the database.
 */
STATUS databases_put_owner(Session *s, const GroupList *members, const CatDatabaseOwner *row);

/*
 * Drops what these groups have of the database, if anything: its storage, events and counts. None of them may own it by
 * the rows that the transaction sees.
 */
STATUS databases_drop_copy(Session *s, const GroupList *groups, Oid database);

/*
 * Calls engine_evict_database in those of the groups that no longer may serve the database. Call it after the commit
 * that has changed the owner. A failure is ignored, because sessions also notice with their next request.
 */
void databases_evict(Session *s, const GroupList *groups, Oid database);

#endif
