/*
 * session/past/as_of.h: the setting as_of, which makes a session read tables as they were (docs/changes/TIME_TRAVEL.md).
 *
 * While it is set the session is read-only, and its plans scan the past of every permanent table of users. Code that
 * decides on behalf of another role does not follow its caller there, or the caller could choose a moment that suits it:
 * policies, triggers, SECURITY DEFINER functions and the checks of constraints read the present.
 */
#ifndef RDB_SESSION_PAST_AS_OF_H
#define RDB_SESSION_PAST_AS_OF_H

#include "session/services.h"

typedef struct AsOf {
    bool is_set;
    bool is_invalid;  /* the configuration file has a text that is no moment */
    bool is_relative; /* moment.value is added to the start of each transaction */
    ExecMoment moment;
    ExecMoment ignored; /* what the caller of the running routine has set, if the routine must not see it */
} AsOf;

/* Checks a value of the setting and rewrites a time so that it does not depend on the zone. 22023. */
STATUS as_of_canonical(Session *s, Str *io_value, char buf[CANONICAL_BYTES]);
/* The same for SET, which also turns an interval into the time that it means now. */
STATUS as_of_pin(Session *s, Str *io_value, char buf[CANONICAL_BYTES]);
void as_of_from_settings(Session *s);

/* Does a statement that is planned now read the past? */
bool as_of_applies(const Session *s);
/* The moment of an execution that starts now. */
ExecMoment as_of_moment(const Session *s);
/* Fails with 25006. */
Status as_of_refuse_write(Session *s, const char *command);
/*
 * To be called before a routine runs; the caller passes the result to as_of_heed afterwards. If `ignores`, the
 * routine's statements read the present, unless the routine sets as_of itself.
 */
ExecMoment as_of_ignore(Session *s, bool ignores);
/*
 * as_of_ignore for a function in a query. It reads the moment that the query reads, whatever has been set since that
 * began, or the present if it has `reads_present`. Fails with 55000 if the query reads a past that is no longer set.
 */
STATUS as_of_follow_query(Session *s, const char *function, bool reads_present, ExecMoment *out_outer);
void as_of_heed(Session *s, ExecMoment outer);

extern const struct ExecPast as_of_past; /* differences.c */

#endif
