/*
 * distributed/link/wire.h: the bytes between a coordinator and a participant. README.md lists the fields of steps and items.
 *
 * A message is cut into pieces, each of which begins with a byte that is 1 if more follow. Numbers are little-endian. A field is
 * its length in four bytes and its bytes; a length of all ones is NULL.
 */
#ifndef RDB_DISTRIBUTED_LINK_WIRE_H
#define RDB_DISTRIBUTED_LINK_WIRE_H

#include "session/cluster/links.h"

enum { LINK_FORMAT = 1 };
/* In the count of STEP_SAVEPOINT: it makes no new one. */
enum { SAVEPOINT_ONLY_RELEASES = 1 << 30 };

/* A coordinator's message is a list of steps. The numbers are sent. */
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
    STEP_HELD = 16, /* from a participant, also unasked: it has not begun the next request, and will hang up */
    /* This one ends its message. */
    STEP_RESUME = 17, /* the reply to a callback (callback.h) */
    /* The steps behind this one have one answer together. The first that fails ends the request. */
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
    START_CONFIRMS = 1u << 5,  /* the answer is to spare the coordinator its own round (confirm.h) */
};

enum { VIEW_OF_TRANSACTION = 0 };

static inline void wire_put_u8(StrBuf *out, unsigned n)
{
    strbuf_putc(out, (char)n);
}

static inline void wire_put_u32(StrBuf *out, uint32_t n)
{
    strbuf_append(out, &n, sizeof n);
}

static inline void wire_put_u64(StrBuf *out, uint64_t n)
{
    strbuf_append(out, &n, sizeof n);
}

static inline bool wire_is_step(Str message, Step step)
{
    return message.len == 1 && message.p[0] == (char)step;
}

/* Between transactions: frees a buffer that has grown large, with what is in it. */
void wire_shrink(StrBuf *buffer);
void wire_put_field(StrBuf *out, Str field);
/* Around the bytes of a field whose length is not known beforehand. */
size_t wire_field_begin(StrBuf *out);
void wire_field_end(StrBuf *out, size_t begin);
void wire_put_error(StrBuf *out, const Error *err);

/* After a read beyond its end it is broken, and gives zeros and empty fields. */
typedef struct WireReader {
    Str left;
    bool is_broken;
} WireReader;

uint8_t wire_take_u8(WireReader *r);
uint32_t wire_take_u32(WireReader *r);
uint64_t wire_take_u64(WireReader *r);
Str wire_take_field(WireReader *r);
Str wire_take_text(WireReader *r); /* a field in UTF-8 that is not NULL */
Str wire_take_rest(WireReader *r);
/* Records the error and returns its status, which is never one that would end the receiver's session. */
Status wire_take_error(WireReader *r, Error *out_err);
/* 08P01 if it is broken, or `is_valid` is false. */
STATUS wire_check(Ctx *cx, const WireReader *r, bool is_valid);

/* Sends the parts as one message, and counts it in the engine's metrics. */
enum { WIRE_PARTS_MAX = 6 };
STATUS wire_send(Ctx *cx, Engine *e, Channel *c, const Str *parts, unsigned n_parts);
/* Appends a message. After an interrupt, another call goes on with it. */
STATUS wire_receive(Ctx *cx, Channel *c, StrBuf *io_message);
/* Has a wait failed with `st` because `cx` was interrupted? */
bool wire_was_interrupted(Ctx *cx, Status st);

#endif
