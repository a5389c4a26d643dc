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

/*
 * Marks the idle session as still serving a request, so that cancel requests take effect. Call it after each call of
 * the session.
 */
void subscriber_await(Session *s);

/* Checks for interrupts. Fails with 57014 after a cancel request, and with 57P01 if the session was terminated. */
STATUS subscriber_poll(Session *s);

/*
 * Checks that the login is still allowed. Fails with 28000 if its role was dropped or has NOLOGIN, and with 42501 if it
 * has lost CONNECT.
 */
STATUS subscriber_check_login(Session *s);

/* ---- a feed of tables; between session_feed_begin and session_feed_end ---- */

/*
 * Shows the feed in pg_stat_activity as a call of rustdb_changes, and checks that call against the statement firewall.
 * `tables` are the names that the client gave, joined by commas.
 */
STATUS subscriber_admit_feed(Session *s, Str tables);

/*
 * Begins one round of the feed as a statement: starts statement_timeout, and waits if role_max_statements is reached.
 */
STATUS subscriber_begin_round(Session *s);

/* Records the outcome `st` of opening the feed in the audit log. Returns `st`, or 58030. */
STATUS subscriber_audit_feed(Session *s, Str tables, Status st);

#endif
