/*
 * feed/forward.h: changes of distributed tables, from the group that makes them to home, which stores them.
 * distributed/events/README.md has the protocol.
 *
 * Terms
 *   demand     the tables that home's consumers want. Each other group keeps a copy in memory.
 *   forwarded  a distributed table outside home that is in the demand, or has `history`. Its changes go to
 *              CaptureEnv.forward.
 */
#ifndef RDB_FEED_FORWARD_H
#define RDB_FEED_FORWARD_H

#include "feed/capture.h"
#include "feed/consumer.h"

/* ---- in home ---- */

/* Appends the encoded set of tables that the consumers want, for feed_demand_set in another group. */
STATUS feed_demand_put(Ctx *cx, Feed *f, StrBuf *out);
/* Marks a consumer of a whole database as needing from other groups only the tables of publications. This is not
 * stored. */
void feed_consumer_want_published(FeedConsumer *c);
/*
 * Records forwarded changes as the transaction's own; those of tables that are not captured are dropped. It locks no
 * table: the transaction's locks in the other groups keep DDL from committing. 08P01 if the bytes are malformed.
 */
STATUS feed_capture_forwarded(FeedCapture *c, Str changes);

/* ---- in the other groups; any thread ---- */

/* Returns whether this group's copy of the demand is valid. If not, the caller fetches the demand and passes it to
 * feed_demand_set with *out_version. */
bool feed_demand_is_known(Feed *f, uint64_t *out_version);
/* Installs a demand fetched from home, unless it has been invalidated by feed_demand_forget since `version`. */
STATUS feed_demand_set(Ctx *cx, Feed *f, uint64_t version, Str demand);
/* Makes the demand unknown, if it was fetched at least `age_us` ago. Running statements go on with the old one. */
void feed_demand_forget(Feed *f, int64_t age_us);

#endif
