/*
 * logical/subscriber/subscriber.h: what the statements on subscriptions need: their workers, and their publishers.
 */
#ifndef RDB_LOGICAL_SUBSCRIBER_SUBSCRIBER_H
#define RDB_LOGICAL_SUBSCRIBER_SUBSCRIBER_H

#include "catalog/objects/subscription.h"
#include "client/query.h"
#include "session/services.h"

/*
 * Locks a subscription of the session's database until the transaction ends. Under ACCESS EXCLUSIVE its worker has
 * rolled back and disconnected when this returns; it starts anew, from the catalog, when the lock is free.
 */
STATUS subscription_lock(Session *s, Oid subscription, LockMode mode);

/* 42809 unless changes can be applied to the relation. */
STATUS subscription_check_table(Session *s, const CatRelation *rel);

/* A connection to a publisher. Zeroed, it can be closed. */
typedef struct Publisher {
    ConnInfo info;
    Client *client;
    Log *log; /* for its warnings */
    char description[128];
} Publisher;

/* 42601 for a connection string that cannot be used. The error quotes no part of it. */
STATUS publisher_check_connection(const char *connection, Error *err);
/* The session's interrupts end its waits. The caller closes it, also after a failure. */
STATUS publisher_open(Session *s, const CatSubscription *sub, bool for_replication, Publisher *io_publisher);
void publisher_close(Publisher *p);
/* The names of its publications, separated by commas, each quoted by `format` ("%L" or "%I"). NULL: no memory. */
const char *publisher_name_list(Arena *arena, const CatSubscription *sub, const char *format);

#endif
