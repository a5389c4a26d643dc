/*
 * distributed/events/events.h: home's event store gets the changes of all groups. README.md has the protocol.
 */
#ifndef RDB_DISTRIBUTED_EVENTS_EVENTS_H
#define RDB_DISTRIBUTED_EVENTS_EVENTS_H

#include "distributed/remote.h"
#include "feed/consumer.h"

/*
 * feed_consumer_start for a session. If the consumer may want a distributed table, all groups must be up: they learn of
 * the consumer, and their present writers are waited for too.
 */
STATUS events_start_consumer(Session *s, FeedConsumer *c);
/* In each member that runs a definition: a table has become distributed, or a distributed table has got a history. */
STATUS events_table_defined(Session *s, bool is_captured);

/* Moves the changes in the outboxes of the transaction to home. Does nothing in a session that uses no other group. */
STATUS events_gather(Session *s);
/* The same for the outbox of a claimed prepared transaction, which keeps it. Home joins the session's transaction. */
STATUS events_gather_prepared(Session *s, const Txn *t);

/* exec/shard/write_hooks.h has the contracts of these. */
STATUS events_learn_demand(void *session);
STATUS events_note_forwarded(void *session);

/* The handler of CALL_EVENTS. */
CallHandler events_serve;

#endif
