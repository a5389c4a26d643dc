/*
 * logical/subscriber/spool.h: transactions that a publisher sends before their commit, in temporary files. Private.
 *
 * A file is a series of messages, each behind its length as a u32. A subtransaction that aborts cuts the file where its
 * first message stands: all that follows is its own or its children's.
 */
#ifndef RDB_LOGICAL_SUBSCRIBER_SPOOL_H
#define RDB_LOGICAL_SUBSCRIBER_SPOOL_H

#include "session/services.h"

typedef struct Spools {
    Session *session;
    U64Map by_xid;
    struct Spool *open; /* that spool_append writes to; NULL = none */
    StrBuf buffer;
} Spools;

/* Initialises an empty set of spool files. */
void spools_init(Spools *all, Session *s);
/* Frees all spool files. */
void spools_done(Spools *all);

/* Starts a block of streamed messages of transaction `xid`. With `is_first` it creates the file anew; otherwise the
 * transaction must be known. */
STATUS spool_open(Spools *all, uint32_t xid, bool is_first);
/* Appends a message to the open block. `xid` is that of the transaction or of one of its subtransactions. */
STATUS spool_append(Spools *all, uint32_t xid, char type, Str body);
/* Writes out the buffered messages and ends the open block. */
STATUS spool_close(Spools *all);

/* Forgets a subtransaction, or with sub_xid == xid the whole transaction. */
void spool_forget(Spools *all, uint32_t xid, uint32_t sub_xid);
/* Calls `take` for the messages of a transaction, in order, and forgets it. */
STATUS spool_replay(Spools *all, uint32_t xid, Status (*take)(void *arg, char type, Str body), void *arg);

#endif
