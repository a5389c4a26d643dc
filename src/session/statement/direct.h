/*
 * session/statement/direct.h: what an in-process driver asks before it reuses, batches or pauses a statement.
 */
#ifndef RDB_SESSION_STATEMENT_DIRECT_H
#define RDB_SESSION_STATEMENT_DIRECT_H

#include "session/session.h"
#include "types/datetime/timezone.h"

/* Returns a counter that rises with all DDL, and with every change of a setting that affects parsing or planning. */
uint64_t session_definitions(Session *s);

/* Returns whether the statement has a literal such as 'today', whose value depends on when it was parsed. */
bool statement_names_a_time(const Statement *st);

/*
 * Sets *out_is to whether preparing the statement's text now would give the same statement. `definitions` is
 * session_definitions from before it was prepared. It locks the statement's tables, as preparing does.
 */
STATUS session_statement_is_current(Session *s, Statement *st, uint64_t definitions, bool *out_is);

/*
 * Returns whether the statement is an INSERT for which session_run_rows stores the same as one execution for each row
 * would, provided that none fails.
 */
bool statement_rows_are_independent(const Statement *st);

/* Sets *holder to the portal, and has the session set it to NULL when it closes the portal. */
void portal_set_holder(Portal *p, Portal **holder);

/* Returns whether the portal can be abandoned now without leaving a change half made. */
bool portal_may_stop(const Portal *p);

/*
 * Returns whether the portal can wait between rows: portal_may_stop holds, and no timeout or role limit would count the
 * wait.
 */
bool portal_may_pause(const Portal *p);

/*
 * Returns the command tag that the portal will have once its remaining rows are read. Its execution must have ended,
 * with the rows stored.
 */
const char *portal_tag_when_read(Portal *p);

/* The settings by which values are written, for rows that are read after other statements have run. */
typedef struct ValueStyle {
    TimeZone zone;
    uint8_t date_style, date_order, interval_style;
    int8_t extra_float_digits;
    bool bytea_escape, dollar_currency;
} ValueStyle;

/* Copies the session's current settings for the output of values to *out_style. */
void session_value_style(const Session *s, ValueStyle *out_style);

/* Appends the text of a value, as session_write_value would have under these settings. */
STATUS session_write_styled(Session *s, const ValueStyle *style, const ValueType *type, const void *value, StrBuf *out);

#endif
