/*
 * distributed/link/wire.h: the encoding of the messages between a coordinator and a participant. README.md lists the
 * fields of steps and items.
 *
 * A message is cut into pieces, each of which begins with a byte that is 1 if more follow. Numbers are little-endian. A
 * field is its length in four bytes and its bytes; a length of all ones is NULL.
 */
#ifndef RDB_DISTRIBUTED_LINK_WIRE_H
#define RDB_DISTRIBUTED_LINK_WIRE_H

#include "session/cluster/links.h"

enum { LINK_FORMAT = 1 };

/* A flag in the count of STEP_SAVEPOINT: the step only releases savepoints, and makes no new one. */
enum { SAVEPOINT_ONLY_RELEASES = 1 << 30 };

/* A coordinator's message is a list of steps. Their numbers are part of the protocol. */
typedef enum Step {
    /* These bring the participant up to date. They have no answer, and a failure ends the participant. */
    STEP_HELLO = 1,
    STEP_SETTINGS = 2,
    STEP_TEXT = 3,
    STEP_CONTEXT = 4,
    STEP_BEGIN = 5,
    STEP_SNAPSHOT = 6,
    STEP_SAVEPOINT = 7,
    STEP_ROLLBACK_TO = 8,
    STEP_END = 9,
    STEP_FRAGMENT = 10,
    STEP_CLOSE = 11,
    STEP_DROP_VIEW = 12,
    STEP_TEMPORARIES = 13,
    /* Each of these is a message of its own. */
    STEP_BYE = 14,  /* ends the participant, and leaves its channel spare */
    STEP_PING = 15, /* comes back on a spare channel */
    STEP_HELD = 16, /* from a participant, also unasked: it has not begun the next request, and will disconnect */
    /* This one ends its message. */
    STEP_RESUME = 17, /* the reply to a callback (callback.h) */
    /* This one is a message of its own, from a participant. */
    STEP_NOTIFICATIONS = 18, /* some of those that are too many for the answer that follows */
    /* The steps after STEP_REQUEST have one answer together. The first that fails ends the request. */
    STEP_REQUEST = 32,
    STEP_CALL = 33,
    STEP_FLOOR = 34,
    STEP_OPEN = 35,
    STEP_FEED = 36,
    STEP_START = 37,
    STEP_FETCH = 38,
    STEP_SETTLE = 39,
    STEP_EXPORT = 40,
    STEP_IMPORT = 41,
    STEP_CANCEL = 42,
    STEP_OPTIONS = 43,
    STEP_KINDS
} Step;

/* An answer is its flags, the last command number, a field of notices and notifications, and then the other items. */
typedef enum Item {
    ITEM_NOTICE = 1,
    ITEM_NOTIFY = 2,
    ITEM_BYTES = 3, /* all the rest */
    ITEM_ROWS = 4,
    ITEM_DONE = 5,
    ITEM_FAILED_ROW = 6,
    ITEM_ERROR = 7,
    ITEM_PUBLISHED = 8,    /* after a commit */
    ITEM_COUNTS = 9,       /* of one table, after START_COUNTS */
    ITEM_DRAWN = 10,       /* in the reply to a callback: the last number that it has taken from a sequence */
    ITEM_SETTINGS = 11,    /* likewise: those that its statement has changed */
    ITEM_DEFINITIONS = 12, /* after START_CONFIRMS */
} Item;

enum {
    ANSWER_JOINED = 1u << 0,    /* the participant is in the transaction */
    ANSWER_WRITTEN = 1u << 1,   /* which has changed or locked rows there */
    ANSWER_DEFERRED = 1u << 2,  /* and has checks or an outbox that wait for the commit */
    ANSWER_SPOILED = 1u << 3,   /* the request has failed, and only a rollback takes back what it has done */
    ANSWER_FINAL = 1u << 4,     /* the run has no more rows */
    ANSWER_FATAL = 1u << 5,     /* the participant ends */
    ANSWER_COMMITTED = 1u << 6, /* after START_COMMITS */
    ANSWER_HAS_READS = 1u << 7, /* txn_has_reads */
    ANSWER_CALLBACK = 0xFF,     /* No answer has all flags, so this marks a callback. */
};

/* Flags of STEP_START. */
enum {
    START_MORE_FOLLOW = 1u << 0,
    START_ENDS_VIEW = 1u << 1, /* no other run of the statement will come to this group */
    START_COMMITS = 1u << 2,   /* it is all that the transaction does */
    START_KEYED = 1u << 3,     /* it uses only the shards that the step lists */
    START_COUNTS = 1u << 4,    /* the answer is to say how many rows it has changed in each table, and how */
    START_CONFIRMS = 1u << 5,  /* the answer is to confirm leadership for the coordinator (confirm.h) */
};

enum { VIEW_OF_TRANSACTION = 0 };

/* Appends one byte. */
static inline void wire_put_u8(StrBuf *out, unsigned n)
{
    strbuf_putc(out, (char)n);
}

/* Appends a number of four bytes. */
static inline void wire_put_u32(StrBuf *out, uint32_t n)
{
    strbuf_append(out, &n, sizeof n);
}

/* Appends a number of eight bytes. */
static inline void wire_put_u64(StrBuf *out, uint64_t n)
{
    strbuf_append(out, &n, sizeof n);
}

/* Returns whether the message consists of exactly this one step, without fields. */
static inline bool wire_is_step(Str message, Step step)
{
    return message.len == 1 && message.p[0] == (char)step;
}

/*
 * Frees the buffer's memory and contents if it has grown large, and leaves it usable. It is called between
 * transactions.
 */
void wire_shrink(StrBuf *buffer);

/* Appends a field: its length and its bytes, or NULL if field.p is NULL. */
void wire_put_field(StrBuf *out, Str field);

/* Begins a field whose length is not known yet. Returns the offset of its bytes, to be passed to wire_field_end. */
size_t wire_field_begin(StrBuf *out);

/* Ends the field that began at offset `begin`, by filling in its length. */
void wire_field_end(StrBuf *out, size_t begin);

/* Appends an error: the name of its status, its SQLSTATE and its ten texts, each as a field. */
void wire_put_error(StrBuf *out, const Error *err);

/* Reads a message. After a read beyond its end it is *broken*, and returns zeros and empty fields. */
typedef struct WireReader {
    Str left;
    bool is_broken;
} WireReader;

/* Reads one byte. Returns 0 and marks the reader broken if none is left. */
uint8_t wire_take_u8(WireReader *r);

/* Reads a number of four bytes. Returns 0 and marks the reader broken if too few bytes are left. */
uint32_t wire_take_u32(WireReader *r);

/* Reads a number of eight bytes. Returns 0 and marks the reader broken if too few bytes are left. */
uint64_t wire_take_u64(WireReader *r);

/* Reads a field, and returns its bytes without copying them. For a NULL field, `p` is NULL. */
Str wire_take_field(WireReader *r);

/*
 * Reads a field that must be valid UTF-8, without zero bytes and not NULL. Otherwise it marks the reader broken and
 * returns an empty string.
 */
Str wire_take_text(WireReader *r);

/* Returns all remaining bytes, and leaves the reader at its end. */
Str wire_take_rest(WireReader *r);

/*
 * Reads an error that wire_put_error wrote into *out_err, and returns its status. A status that would end the
 * receiver's session becomes a connection failure, and a malformed error becomes 08P01.
 */
Status wire_take_error(WireReader *r, Error *out_err);

/* Fails with 08P01 (protocol_violation) if the reader is broken or `is_valid` is false. */
STATUS wire_check(Ctx *cx, const WireReader *r, bool is_valid);

enum { WIRE_PARTS_MAX = 6 };

/* Sends at most WIRE_PARTS_MAX parts as one message, cut into pieces, and counts it in the engine's metrics. */
STATUS wire_send(Ctx *cx, Engine *e, Channel *c, const Str *parts, unsigned n_parts);

/*
 * Waits for one whole message and appends it to *io_message. After an interrupt, another call continues that message.
 */
STATUS wire_receive(Ctx *cx, Channel *c, StrBuf *io_message);

/* Returns whether a wait failed with `st` because of a pending interrupt of `cx`, and not because of the channel. */
bool wire_was_interrupted(Ctx *cx, Status st);

#endif
