/*
 * session/feed/feeds.h: the event store as sessions use it: logical messages, and who may see a change.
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

/* ---- privileges and row-level security ---- */

typedef struct FeedAccess FeedAccess;

/* For a reader of these tables; they are copied. It lives across transactions, and must be freed before the session. */
STATUS feed_access_new(Session *s, const Oid *tables, uint32_t n_tables, FeedAccess **out_access);
void feed_access_free(FeedAccess *a);
/*
 * To be called at the start and before each transaction that is sent. Fails with 42501 unless the session's current
 * role has SELECT on each table as a whole, and with 42P01 if a table was dropped. It costs one comparison while no
 * DDL has committed and the role is the same.
 */
STATUS feed_access_check(FeedAccess *a);
/*
 * Applies the present SELECT policies of the table change->named to the old and the new row. *out_shown is the change
 * as the role may see it: an update of which only one row passes becomes an insert or a delete. *out_visible is false
 * if no row passes. Changes without rows are always visible. 72000 if the change lacks a value that this needs.
 */
STATUS feed_access_filter(FeedAccess *a, const FeedChange *change, FeedChange *out_shown, bool *out_visible);

#endif
