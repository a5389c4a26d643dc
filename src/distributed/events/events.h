/*
 * distributed/events/events.h: home's event store gets the changes of all groups. README.md has the protocol.
 */
#ifndef RDB_DISTRIBUTED_EVENTS_EVENTS_H
#define RDB_DISTRIBUTED_EVENTS_EVENTS_H

#include "distributed/remote.h"
#include "feed/consumer.h"

/*
 * Starts a feed consumer for a session, by feed_consumer_start. If the consumer may want a distributed table, all
 * groups must be up: they learn of the consumer, and their present writers are waited for too.
 */
STATUS events_start_consumer(Session *s, FeedConsumer *c);

/*
 * Makes the groups outside home forget which tables' changes home wants, so that they ask again. Each group that runs a
 * definition calls it when a table has become distributed, or a distributed table has got a history.
 */
STATUS events_table_defined(Session *s, bool is_captured);

/* Moves the changes in the outboxes of the transaction to home. Does nothing in a session that uses no other group. */
STATUS events_gather(Session *s);

/*
 * Sends the outbox of a claimed prepared transaction to home; that transaction keeps it. Home joins the session's
 * transaction.
 */
STATUS events_gather_prepared(Session *s, const Txn *t);

/* Asks home which tables' changes it wants, unless this group knows. See exec/shard/write_hooks.h. */
STATUS events_learn_demand(void *session);

/*
 * Notes that the transaction has changes to forward to home, so that it does not commit in this group alone. See
 * exec/shard/write_hooks.h.
 */
STATUS events_note_forwarded(void *session);

/* Serves another group's request about change events. It handles CALL_EVENTS. */
CallHandler events_serve;

#endif
