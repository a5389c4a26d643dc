/*
 * session/feed/feeds.h: the event store as sessions use it, and logical messages.
 *
 * The functions that take a Session need its transaction, with a statement begun: they are called from a command or a
 * kernel, or between session_feed_begin and session_feed_end.
 */
#ifndef RDB_SESSION_FEED_FEEDS_H
#define RDB_SESSION_FEED_FEEDS_H

#include "feed/feed.h"
#include "session/engine/engine.h"
#include "session/session.h"

Feed *engine_feed(Engine *e);

/*
 * For a server that reads the store in an idle session, outside of any statement. Begin starts a transaction and gives
 * what the store's functions take; cx->arena lives until the end. End is called after a failed begin too, with the
 * status of the work. It ends the transaction and returns that status, or its own; session_error has the details.
 */
typedef struct SessionFeed {
    Ctx *cx;
    CatView *view;
    FnCtx fx;
    Arena arena, *outer; /* private */
} SessionFeed;
STATUS session_feed_begin(Session *s, SessionFeed *out);
STATUS session_feed_end(Session *s, SessionFeed *sf, Status st);

/*
 * pg_logical_emit_message; the caller checks privileges. A transactional message is a change of the session's
 * transaction. Another one commits at once, in a transaction of its own. Nothing is stored unless the database has a
 * consumer of all its tables. *out_lsn is at or above the message's FeedChange.lsn.
 */
STATUS session_emit_message(Session *s, bool transactional, Str prefix, Str content, Lsn *out_lsn);

#endif
