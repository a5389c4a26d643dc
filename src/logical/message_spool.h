/*
 * logical/message_spool.h: decoded messages that wait until a query reads them as rows.
 *
 * All messages are added before the first is read. The newest stay in memory, and the others go to a temporary file of
 * the session. So reading needs no further writes, and a full disk is noticed before a slot advances.
 */
#ifndef RDB_LOGICAL_MESSAGE_SPOOL_H
#define RDB_LOGICAL_MESSAGE_SPOOL_H

#include "logical/slots.h"

typedef struct MessageSpool MessageSpool;

typedef struct SpooledMessage {
    Lsn lsn;
    uint32_t xid;
    Str data;
} SpooledMessage;

/* Creates an empty spool, which must be freed before the session is reset or closed. */
STATUS message_spool_new(Session *s, MessageSpool **out_spool);
/* Frees the spool, which may be NULL, and removes its file. */
void message_spool_free(MessageSpool *spool);
/* Copies a message to the end. Fails with 53400 beyond temp_file_limit. */
STATUS message_spool_add(Ctx *cx, MessageSpool *spool, const SpooledMessage *message);
/* Reads the next message, whose data are valid until the next call. Returns ST_END after the last. */
STATUS message_spool_next(Ctx *cx, MessageSpool *spool, SpooledMessage *out_message);

#endif
