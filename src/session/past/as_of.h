/*
 * session/past/as_of.h: the setting as_of, which makes a session read tables as they were
 * (docs/changes/TIME_TRAVEL.md).
 *
 * While it is set the session is read-only, and its plans scan the past of every permanent table of users. Code that
 * decides on behalf of another role does not follow its caller there, or the caller could choose a moment that suits
 * it: policies, triggers, SECURITY DEFINER functions and the checks of constraints read the present.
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

/*
 * Validates a value of as_of, and rewrites a timestamp into `buf` so that it does not depend on the time zone. Fails
 * with 22023.
 */
STATUS as_of_canonical(Session *s, Str *io_value, char buf[CANONICAL_BYTES]);

/*
 * Validates and rewrites a value for SET as_of, as as_of_canonical does. It also turns an interval into the timestamp
 * that it means now.
 */
STATUS as_of_pin(Session *s, Str *io_value, char buf[CANONICAL_BYTES]);

/* Parses the setting into the session's AsOf, and makes the session read-only while it is set. */
void as_of_from_settings(Session *s);

/* Returns whether a statement that is planned now reads the past. */
bool as_of_applies(const Session *s);

/* Returns the point in time that an execution which starts now reads. */
ExecMoment as_of_moment(const Session *s);

/* Fails with 25006, saying that `command` cannot run because the session reads the past. */
Status as_of_refuse_write(Session *s, const char *command);

/*
 * Makes the routine that is about to run read the present if `ignores` is true, unless it sets as_of itself. Returns
 * the previous state, which the caller passes to as_of_heed afterwards.
 */
ExecMoment as_of_ignore(Session *s, bool ignores);

/*
 * Makes a function that a query calls read the same point in time as that query, whatever has been set since it began,
 * or the present if `reads_present`. The caller passes *out_outer to as_of_heed afterwards. Fails with 55000 if the
 * query reads a past that is no longer set.
 */
STATUS as_of_follow_query(Session *s, const char *function, bool reads_present, ExecMoment *out_outer);

/* Restores the state from before as_of_ignore or as_of_follow_query, after the routine has run. */
void as_of_heed(Session *s, ExecMoment outer);

extern const struct ExecPast as_of_past; /* differences.c */

#endif
