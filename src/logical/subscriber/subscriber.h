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

/* Fails with 42809 unless changes can be applied to the relation: it must be a user's table that is not temporary. */
STATUS subscription_check_table(Session *s, const CatRelation *rel);

/* A connection to a publisher. Zeroed, it can be closed. */
typedef struct Publisher {
    ConnInfo info;
    Client *client;
    Log *log; /* for its warnings */
    char description[128];
} Publisher;

/* Validates a connection string without connecting. Fails with 42601 if it cannot be used; the error quotes no part of
 * it. */
STATUS publisher_check_connection(const char *connection, Error *err);
/* Connects to the subscription's publisher, in replication mode if `for_replication`. The session's interrupts end its
 * waits. Fails with 08006 if it cannot connect. The caller closes it, also after a failure. */
STATUS publisher_open(Session *s, const CatSubscription *sub, bool for_replication, Publisher *io_publisher);
/* Closes the connection, if any, and frees its parameters. */
void publisher_close(Publisher *p);
/* Returns the names of the subscription's publications, separated by commas and each quoted by `format` ("%L" or "%I"),
 * or NULL if out of memory. */
const char *publisher_name_list(Arena *arena, const CatSubscription *sub, const char *format);

#endif
