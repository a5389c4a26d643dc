/*
 * logical/decoder.h: turns the transactions after a slot's position into the messages of its output plugin.
 *
 * A decoder holds no snapshot or lock between two steps, and may stop inside a transaction. Each call needs the session's
 * transaction with a statement begun, which may be another one each time. After a failure it can only be freed.
 */
#ifndef RDB_LOGICAL_DECODER_H
#define RDB_LOGICAL_DECODER_H

#include "logical/slots.h"

typedef struct Decoder Decoder;

typedef struct DecoderOption {
    const char *name;
    const char *value; /* NULL = none was given */
} DecoderOption;

typedef struct DecodedMessage {
    Lsn lsn;             /* of the change; a commit's position */
    bool only_describes; /* it precedes the message of that change */
    const FeedCommit *commit;
    Str data;
} DecodedMessage;

typedef struct DecoderRequest {
    /* The transactions whose commit records begin from `after` on, and below `until` (G6). */
    Lsn after; /* the slot's position counts if it is greater */
    Lsn until; /* LSN_NONE: no end */
    const DecoderOption *options;
    uint32_t n_options;
    Status (*emit)(void *arg, const DecodedMessage *message);
    void *arg;
} DecoderRequest;

typedef enum DecoderStep {
    DECODER_INSIDE,    /* a transaction goes on */
    DECODER_COMMITTED, /* a transaction has ended, with or without messages */
    DECODER_CAUGHT_UP, /* there is no further durable transaction now */
} DecoderStep;

/* Creates a decoder and starts the slot's output plugin. The slot must be acquired, and outlive the decoder. */
STATUS decoder_new(Session *s, Slot *slot, const DecoderRequest *request, Decoder **out_decoder);
/* Reports the remaining counts, stops the plugin and frees the decoder, which may be NULL. */
void decoder_free(Decoder *d);
/* Handles one change, or the end of a transaction. */
STATUS decoder_step(Decoder *d, DecoderStep *out_step);
/* Returns the durable position up to which all messages of all transactions have been emitted. */
Lsn decoder_position(const Decoder *d);
/* Returns whether the plugin's output is binary rather than text. */
bool decoder_is_binary(const Decoder *d);
/* Adds what was decoded since the last call to the slot's counts. decoder_free does so too. */
void decoder_report(Decoder *d);

#endif
