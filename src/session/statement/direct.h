/*
 * session/statement/direct.h: what a driver in this process asks before it reuses, batches or pauses a statement.
 */
#ifndef RDB_SESSION_STATEMENT_DIRECT_H
#define RDB_SESSION_STATEMENT_DIRECT_H

#include "session/session.h"
#include "types/datetime/timezone.h"

/* Rises with every definition, and with every change of a setting by which texts are read or planned. */
uint64_t session_definitions(Session *s);
/* Has it a literal such as 'today', which means the time at which it was read? */
bool statement_names_a_time(const Statement *st);
/*
 * Would its text, prepared now, give the same statement? `definitions` is session_definitions from before it was
 * prepared. Locks its tables, as preparing does.
 */
STATUS session_statement_is_current(Session *s, Statement *st, uint64_t definitions, bool *out_is);
/* Does session_run_rows store what a run for each row would store, unless one of them fails? */
bool statement_rows_are_independent(const Statement *st);

/* *holder is the portal of a text's statement until the session closes it, and NULL from then on. */
void portal_set_holder(Portal *p, Portal **holder);
/* Would an end of the run at this point leave no change half made? */
bool portal_may_stop(const Portal *p);
/* That, and no timeout or queue counts the time until its next rows are asked for. */
bool portal_may_pause(const Portal *p);

/* Of a portal that is set aside: the tag that it has once its other rows are read. */
const char *portal_tag_when_read(Portal *p);

/* The settings by which values are written, for rows that are read after other statements have run. */
typedef struct ValueStyle {
    TimeZone zone;
    uint8_t date_style, date_order, interval_style;
    int8_t extra_float_digits;
    bool bytea_escape, dollar_currency;
} ValueStyle;
void session_value_style(const Session *s, ValueStyle *out_style);
/* Appends the text of a value, as session_write_value would have under these settings. */
STATUS session_write_styled(Session *s, const ValueStyle *style, const ValueType *type, const void *value, StrBuf *out);

#endif
