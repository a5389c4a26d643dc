/*
 * logical/plugin.h: what an output plugin implements, and what it may call. Private to this folder.
 *
 * A plugin builds a message in Decoder.message and emits it. What it allocates from cx->arena is freed after the call.
 */
#ifndef RDB_LOGICAL_PLUGIN_H
#define RDB_LOGICAL_PLUGIN_H

#include "feed/dropped.h"
#include "feed/reader.h"
#include "logical/decoder.h"

typedef struct OutputPlugin {
    const char *name;
    size_t state_bytes; /* of Decoder.state, which is zeroed */
    Status (*start)(Decoder *d, const DecoderOption *options, uint32_t n);
    /* Any change of Decoder.commit. The plugin emits the transaction's first message when it sees fit. */
    Status (*change)(Decoder *d, const FeedChange *change);
    Status (*commit)(Decoder *d);
    void (*stop)(Decoder *d); /* also after a failed `start` */
    bool sends_only_published;
} OutputPlugin;

extern const OutputPlugin PGOUTPUT_PLUGIN, TEST_DECODING_PLUGIN, WAL2JSON_PLUGIN;
/* Returns the built-in output plugin of this name, or NULL. */
const OutputPlugin *output_plugin_named(Str name);

struct Decoder {
    Session *session;
    Ctx *cx;
    FnCtx fx;
    Arena arena; /* lives as long as the decoder */
    void *state;
    bool is_binary;           /* set by `start` */
    bool only_local;          /* likewise: changes that have a replication origin are left out */
    const FeedCommit *commit; /* NULL between transactions */
    Lsn first_lsn;            /* of the transaction's first change */
    StrBuf message;

    /* Private to decoder.c. */
    const OutputPlugin *plugin;
    Slot *slot;
    FeedReader *reader;
    Lsn position, change_lsn;
    Lsn until; /* of the request; LSN_MAX: no end */
    Status (*emit)(void *arg, const DecodedMessage *message);
    void *arg;
    bool superuser;
    U64Map rights; /* table -> TableRights */
    FeedDrops drops;
    SlotCounts counts;
};

/*
 * Emits Decoder.message, and empties it. `lsn` is LSN_NONE for a message that only describes something for the next
 * message, such as a relation.
 */
STATUS decoder_emit(Decoder *d, Lsn lsn);
/*
 * Applies the role's privileges on `table`, which is the changed table or an ancestor, and its policies to *io_change.
 * Fails with 42501 without SELECT, and if the policies hide a row. Only under slot_row_security can they alter the
 * change or make *out_visible false.
 */
STATUS decoder_authorize(Decoder *d, Oid table, FeedChange *io_change, bool *out_visible);
/* Parses a Boolean option; one without a value is true. Fails with 22023 for any other value. */
STATUS decoder_option_bool(Decoder *d, const DecoderOption *option, bool *out_value);

/* Returns whether an UPDATE or DELETE must send its old row: the table has a replica identity, and an UPDATE has
 * changed it or it is FULL. */
bool change_needs_old_row(const FeedChange *change);

/* Returns false only for a logical message that was emitted as not transactional. */
static inline bool change_is_transactional(const FeedChange *change)
{
    return change->op != FEED_MESSAGE || (change->flags & FEED_NOT_TRANSACTIONAL) == 0;
}

#endif
