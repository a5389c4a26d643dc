/*
 * session/feed/subscriber.h: a session whose one request never ends: a subscription to changes or to a live query.
 *
 * Key idea: the request is many short transactions. Between them the session is idle and holds nothing, but its client
 * still waits for an answer, so a cancel request counts, and so does a change of the role's right to be connected.
 */
#ifndef RDB_SESSION_FEED_SUBSCRIBER_H
#define RDB_SESSION_FEED_SUBSCRIBER_H

#include "session/session.h"

/* ---- between transactions; a failure leaves session_error ---- */

/* Call it after each call of the session: cancel requests count from now on, although the session is idle. */
void subscriber_await(Session *s);
/* Fails with 57014 after a cancel request, and with 57P01 if the session was terminated. */
STATUS subscriber_poll(Session *s);
/* Fails with 28000 if the login role was dropped or has NOLOGIN, and with 42501 if it has lost CONNECT. */
STATUS subscriber_check_login(Session *s);

/* ---- a feed of tables; between session_feed_begin and session_feed_end ---- */

/*
 * The feed counts as a call of rustdb_changes: pg_stat_activity shows that, and the statement firewall must allow it.
 * `tables` are the names that the client gave, joined by commas.
 */
STATUS subscriber_admit_feed(Session *s, Str tables);
/* A round of the feed counts as a statement: statement_timeout runs, and it may wait for role_max_statements. */
STATUS subscriber_begin_round(Session *s);
/* Records the outcome `st` of opening the feed in the audit log. Returns `st`, or 58030. */
STATUS subscriber_audit_feed(Session *s, Str tables, Status st);

#endif
