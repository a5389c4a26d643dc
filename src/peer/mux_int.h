/*
 * peer/mux_int.h: a Mux and its mux streams from inside. Mux.mutex guards every field that has no other comment.
 */
#ifndef RDB_PEER_MUX_INT_H
#define RDB_PEER_MUX_INT_H

#include <sys/queue.h>

#include "peer/mux.h"
#include "peer/peer_int.h"

enum {
    MUX_PAYLOAD_BYTES_MAX = 64 * 1024 - 16, /* of one frame, which then fills four records of TLS */
    MUX_WINDOW_BYTES = 1 << 20,             /* the credit of a new mux stream, for frames with their headers */
    MUX_WORDS = 1024,
    MUX_WAKES_MAX = 32,
};

typedef enum MuxFrameType { MUX_OPEN = 1, MUX_CREDIT, MUX_PART, MUX_LAST_PART, MUX_CLOSE } MuxFrameType;

typedef struct MuxHeader {
    uint64_t stream;
    uint32_t bytes; /* of the payload of a part, or of the credit */
    uint32_t type;
} MuxHeader;
STATIC_ASSERT(sizeof(MuxHeader) == 16, "wire format");

typedef TAILQ_HEAD(MuxStreamQueue, MuxStream) MuxStreamQueue;

struct MuxStream {
    Mux *mux;              /* constant */
    uint64_t number;       /* constant; never used again on this connection */
    StrBuf inbox;          /* the parts that have arrived, with their headers */
    size_t taken_bytes;    /* of `inbox` */
    size_t credit_bytes;   /* that this end may send */
    size_t received_bytes; /* for which no new credit has been given */
    bool has_ended;
    bool is_parked, awaits_room;
    bool is_scheduled; /* it is in Mux.ready, or a worker serves it */
    TAILQ_ENTRY(MuxStream) in_parked, in_ready;

    /* Its user's own: */
    StrBuf piece;
    bool is_piece_whole;
    max_align_t state[];
};

struct Mux {
    /* Constant. */
    Budget *budget;
    Peers *peers; /* for statistics; may be NULL */
    Link *link;
    PeerWatch watch;
    const MuxService *service; /* NULL at the dialing end */

    Mutex mutex; /* RANK_IO; released by mux_unlock */
    U64Map streams;
    uint64_t last_number;
    const char *failure; /* "has ended", ...; NULL = the connection works */
    bool is_closing;     /* all mux streams have ended, and no new one is accepted */
    StrBuf queued;       /* frames */
    LinkEvents events;   /* that the link has not been told of */
    bool may_read, is_full;
    MuxStreamQueue parked, ready;
    unsigned polling_count, room_waiter_count;
    const MuxStream *polling;      /* at the dialing end, the one whose thread polls */
    const MuxStream *next_polling; /* and the one that was woken to do so, until it runs */

    /* Threads are woken after the mutex is released, or they would wait for it at once. */
    bool wakes_poller;
    unsigned wake_count;
    uint16_t wakes[MUX_WAKES_MAX];
    _Atomic uint32_t
        words[MUX_WORDS]; /* Mux streams park here, since a mux stream may be freed before it is unparked. */

    bool is_link_taken; /* The thread that has set it owns the link and the rest, also without the mutex. */
    StrBuf in, out;
    size_t written_bytes; /* of `out` */
};

/* ---- mux.c ---- */

/* Releases the mutex, and then wakes the threads whose wakeups were deferred while it was held. */
void mux_unlock(Mux *m);
/* Appends a header to `queued`, with room for its payload. False: the connection has broken. */
bool mux_queue_locked(Mux *m, MuxFrameType type, uint64_t stream, size_t bytes);
/*
 * Reads and writes what the link allows, or leaves that to the thread that does so now. Releases the mutex meanwhile.
 */
void mux_transfer_locked(Mux *m);
/* Waits for an event of the link, and transfers. Releases the mutex meanwhile. */
void mux_poll_locked(Mux *m, int64_t timeout_us);
/* Wakes another thread to serve the ready mux streams, or to poll in place of the caller, which is leaving. */
void mux_hand_over_locked(Mux *m);
/*
 * Checks the connection for silence. At the dialing end, if no thread polls, it also transfers what is due without
 * waiting.
 */
void mux_tend_locked(Mux *m);
/* Marks the connection as broken if its watch says that the other node is silent. */
void mux_check_silence_locked(Mux *m);
/* Ends all mux streams, and stops accepting new ones. */
void mux_end_streams_locked(Mux *m);
/* Marks a mux stream as ended, and notifies its user. */
void mux_end_stream_locked(MuxStream *c);

/* ---- mux_stream.c ---- */

/* Creates and registers the mux stream `number`. Returns NULL if memory runs out or there are too many. */
MuxStream *mux_stream_new_locked(Mux *m, uint64_t number);
/* Frees a mux stream and sends MUX_CLOSE for it. Releases the mutex meanwhile. */
void mux_stream_close_locked(MuxStream *c);
/* Frees the last piece if it was large. For the mux stream's user. */
void mux_stream_drop_piece(MuxStream *c);

#endif
