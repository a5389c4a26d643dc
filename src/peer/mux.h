/*
 * peer/mux.h: many *conduits* on one connection. A conduit carries pieces in order and in both directions, as a stream
 * does, but has no socket and no thread of its own.
 *
 * Key idea: no thread stands between the connection and its users. At the dialing end, one of the threads that wait for a
 * piece reads for all. At the serving end, the worker that has read a piece serves it.
 *
 * M1  An end sends only what the other has given it credit for. So a conduit that nobody reads holds up no other.
 * M2  While conduits are served, another worker watches the connection. So a conduit that waits holds up no other.
 * M3  When one end closes a conduit, or the connection breaks, the other end learns of it, after all pieces that arrived.
 * M4  A conduit is served by one worker at a time, and by none while it has no input.
 */
#ifndef RDB_PEER_MUX_H
#define RDB_PEER_MUX_H

#include "peer/peer.h"

enum { MUX_CONDUITS_MAX = 65536 };

typedef struct Mux Mux;
typedef struct Conduit Conduit;

/* ---- either end; one thread at a time unless stated ---- */

/*
 * Like peer_stream_send and peer_stream_receive, without a time limit. After an interrupted receive the conduit is still
 * good; after any other failure it can only be closed.
 */
STATUS conduit_send(Ctx *cx, Conduit *c, const Str *parts, unsigned part_count);
STATUS conduit_receive(Ctx *cx, Conduit *c, Str *out_piece);
/* Pieces may still be unread. Any thread, and no waiting. */
bool conduit_has_ended(Conduit *c);

/* ---- the dialing end ---- */

/*
 * Takes the connection and the watch of a stream whose handler calls mux_serve. The stream must still be closed. The
 * functions of a Mux are for any thread.
 */
STATUS mux_new(PeerStream *s, Error *err, Mux **out_mux);
void mux_free(Mux *m); /* its conduits are closed; NULL is allowed */
/*
 * Reads and writes what is due, without waiting. Call it a few times a second, for the times in which no conduit waits.
 * False: the connection has broken.
 */
bool mux_tend(Mux *m);
/* Returns when the other end has accepted the conduit; 08006 if it does not. */
STATUS conduit_open(Ctx *cx, Mux *m, Conduit **out_conduit);
void conduit_close(Conduit *c);

/* ---- the serving end ---- */

typedef struct MuxService {
    /*
     * Called on a worker when a piece has begun to arrive, or the conduit has ended. It may wait for any time. `state`
     * belongs to the conduit and is zero at first. False closes the conduit, and must be returned when a receive has failed.
     */
    bool (*serve)(void *arg, Ctx *cx, Conduit *c, void *state);
    void *arg;
    size_t state_bytes;
    bool (*accepts)(void *arg); /* a new conduit; it may take only locks of RANK_LEAF. NULL: always */
} MuxService;

/*
 * For a PeerHandler: takes the stream's connection and its watch, and serves conduits until the connection ends or `cx`
 * is interrupted. All are closed when it returns. The workers have the interrupts of `cx`.
 */
STATUS mux_serve(Ctx *cx, PeerStream *s, const MuxService *service);
/* Ends the conduit as if the dialer had closed it. Any thread. */
void conduit_end(Conduit *c);

#endif
