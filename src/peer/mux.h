/*
 * peer/mux.h: many *mux streams* on one connection. A mux stream carries pieces in order and in both directions, as a
 * stream does, but has no socket and no thread of its own.
 *
 * Key idea: no thread stands between the connection and its users. At the dialing end, one of the threads that wait for
 * a piece reads for all. At the serving end, the worker that has read a piece serves it.
 *
 * M1  An end sends only what the other has given it credit for. So a mux stream that nobody reads holds up no other.
 * M2  While mux streams are served, another worker watches the connection. So a mux stream that waits holds up no other.
 * M3  When one end closes a mux stream, or the connection breaks, the other end learns of it, after all pieces that arrived.
 * M4  A mux stream is served by one worker at a time, and by none while it has no input.
 */
#ifndef RDB_PEER_MUX_H
#define RDB_PEER_MUX_H

#include "peer/peer.h"

enum { MUX_STREAMS_MAX = 65536 };

typedef struct Mux Mux;
typedef struct MuxStream MuxStream;

/* ---- either end; one thread at a time unless stated ---- */

/*
 * Sends one piece, the concatenation of `parts`, waiting for credit without a time limit. After a failure the mux
 * stream can only be closed.
 */
STATUS mux_stream_send(Ctx *cx, MuxStream *c, const Str *parts, unsigned part_count);
/*
 * Waits without a time limit for the next piece, which is valid until the next receive. After an interrupt it may be
 * called again. After any other failure the mux stream can only be closed.
 */
STATUS mux_stream_receive(Ctx *cx, MuxStream *c, Str *out_piece);
/*
 * Returns whether the mux stream has ended, although pieces may still be unread. Any thread may call it; it does not
 * wait.
 */
bool mux_stream_has_ended(MuxStream *c);

/* ---- the dialing end ---- */

/*
 * Takes the connection and the watch of a stream whose handler calls mux_serve. The stream must still be closed. The
 * functions of a Mux are for any thread.
 */
STATUS mux_new(PeerStream *s, Error *err, Mux **out_mux);
/* Closes the connection and frees the Mux, which may be NULL. Its mux streams must have been closed. */
void mux_free(Mux *m);
/*
 * Reads and writes what is due, without waiting. Call it a few times a second, for the times in which no mux stream
 * waits. False: the connection has broken.
 */
bool mux_tend(Mux *m);
/* Returns when the other end has accepted the mux stream; 08006 if it does not. */
STATUS mux_stream_open(Ctx *cx, Mux *m, MuxStream **out_stream);
/* Closes and frees a mux stream at the dialing end, and tells the other end. */
void mux_stream_close(MuxStream *c);

/* ---- the serving end ---- */

typedef struct MuxService {
    /*
     * Called on a worker when a piece has begun to arrive, or the mux stream has ended. It may wait for any time. `state`
     * belongs to the mux stream and is zero at first. False closes the mux stream, and must be returned when a receive has failed.
     */
    bool (*serve)(void *arg, Ctx *cx, MuxStream *c, void *state);
    void *arg;
    size_t state_bytes;
    bool (*accepts)(void *arg); /* a new mux stream; it may take only locks of RANK_LEAF. NULL: always */
} MuxService;

/*
 * Serves mux streams on the connection of `s` until it ends or `cx` is interrupted. It is called by a PeerHandler, and
 * takes over the stream's connection and watch. All mux streams are closed when it returns. The workers have the
 * interrupts of `cx`.
 */
STATUS mux_serve(Ctx *cx, PeerStream *s, const MuxService *service);
/* Ends the mux stream as if the dialer had closed it. Any thread. */
void mux_stream_end(MuxStream *c);

#endif
