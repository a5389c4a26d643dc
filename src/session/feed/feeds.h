/*
 * session/feed/feeds.h: gives sessions access to the event store, and emits logical messages.
 *
 * The functions that take a Session need its transaction, with a statement begun: they are called from a command or a
 * kernel, or between session_feed_begin and session_feed_end.
 */
#ifndef RDB_SESSION_FEED_FEEDS_H
#define RDB_SESSION_FEED_FEEDS_H

#include "feed/feed.h"
#include "session/engine/engine.h"
#include "session/session.h"

/* Returns the engine's event store. */
Feed *engine_feed(Engine *e);

/*
 * What the event store's functions take, for a server that reads the store in an idle session, outside any statement.
 */
typedef struct SessionFeed {
    Ctx *cx;
    CatView *view;
    FnCtx fx;
    Arena arena, *outer; /* private */
} SessionFeed;

/*
 * Starts a transaction for reading the event store in an idle session, and fills *out. Its arena lives until
 * session_feed_end, which must be called even after a failure.
 */
STATUS session_feed_begin(Session *s, SessionFeed *out);

/*
 * Ends the transaction of session_feed_begin. Returns `st`, the status of the work, or its own failure; session_error
 * has the details.
 */
STATUS session_feed_end(Session *s, SessionFeed *sf, Status st);

/*
 * Implements pg_logical_emit_message. The caller checks privileges. A transactional message is a change of the
 * session's transaction. Another one commits at once, in a transaction of its own. Nothing is stored unless the
 * database has a consumer of all its tables. *out_lsn is at or above the message's FeedChange.lsn.
 */
STATUS session_emit_message(Session *s, bool transactional, Str prefix, Str content, Lsn *out_lsn);

#endif
