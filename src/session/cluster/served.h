/*
 * session/cluster/served.h: serves a channel one message at a time, so that an idle channel needs no thread.
 */
#ifndef RDB_SESSION_CLUSTER_SERVED_H
#define RDB_SESSION_CLUSTER_SERVED_H

#include "session/cluster/links.h"

typedef struct ServedChannel {
    Engine *engine;
    Channel *channel;
    /* Called on any thread when the participant is terminated. participant_serve_next must follow. May be NULL. */
    void (*end)(Channel *c);
    struct Participant *participant; /* NULL at first */
} ServedChannel;

/*
 * Receives one message and serves it. The calls may come from different threads, whose Ctx have the same interrupts.
 * After a failure the participant has ended, and the caller closes the channel; 08006 is the usual end.
 */
STATUS participant_serve_next(Ctx *cx, ServedChannel *served);

/* Ends the participant between two messages. Its transaction rolls back. */
void participant_end(ServedChannel *served);

#endif
