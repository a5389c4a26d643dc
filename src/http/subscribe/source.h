/*
 * http/subscribe/source.h: where the events of a subscription come from. Private.
 */
#ifndef RDB_HTTP_SUBSCRIBE_SOURCE_H
#define RDB_HTTP_SUBSCRIBE_SOURCE_H

#include "http/subscribe/subscription.h"

/* A failure of these functions is in http_error. */
typedef struct SubscriptionSource {
    const char *name;
    size_t state_bytes; /* of Subscription.source_state, zeroed */
    Status (*open)(Subscription *sub);
    /*
     * Writes events. ST_OK: there may be more, and it is called again when http_out has room. ST_END: it has caught up,
     * is between two events, and has seen to subscription_wake or Subscription.round_us.
     */
    Status (*round)(Subscription *sub);
    void (*close)(Subscription *sub); /* also after a failed open */
} SubscriptionSource;

extern const SubscriptionSource SOURCE_CHANGES, SOURCE_LIVE;

/* Makes the subscription `arg` run another round soon. It only signals, so any thread may call it. */
void subscription_wake(void *arg);
/* Moves the cursor forward, for an event that completes all up to `lsn`. */
void subscription_reach(Subscription *sub, Lsn lsn);
/* Writes the cursor as a `position` event. */
void subscription_tell_position(Subscription *sub);

/* Returns the Store of the subscription's engine. */
static inline Store *subscription_store(const Subscription *sub)
{
    return engine_store(server_engine(sub->server));
}

#endif
