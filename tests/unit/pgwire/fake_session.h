/*
 * An engine and sessions without SQL behind the real headers, so that the server can be tested alone: statements are words that say
 * what is to happen, and the test moves the durable LSN.
 *
 *     rows N        N rows of (n int4, word text)        error         22012
 *     wide N BYTES  N rows of one long text              spin MS       computes, polling
 *     commit        its reply waits for the log          wait          waits until it is interrupted
 *     copyin        COPY FROM STDIN, tag COPY <bytes>    copyout N     N lines
 *     begin, end    transaction block                    notice, set   a notice; a reported setting
 *     (nothing)     an empty statement              hog           computes without a poll until fake_engine_end_hogs
 *     busy          computes, polling, until fake_engine_end_hogs
 */
#ifndef RDB_TESTS_NET_FAKE_SESSION_H
#define RDB_TESTS_NET_FAKE_SESSION_H

#include "session/session.h"

typedef struct FakeSetting {
    const char *name;
    int64_t value;
} FakeSetting;

Engine *fake_engine_new(void);
void fake_engine_free(Engine *e); /* asserts that no session and no memory is left */
void fake_engine_set(Engine *e, const char *name, int64_t value);
void fake_engine_password(Engine *e, const char *password); /* of every role */
void fake_engine_hold_log(Engine *e);                       /* commits wait ... */
void fake_engine_release_log(Engine *e, bool durable);      /* ... until here; false: the log has failed */
void fake_engine_end_hogs(Engine *e);
int fake_engine_waiting(Engine *e); /* statements that `wait` now */
int fake_engine_busy(Engine *e);    /* statements that have begun to be `busy` */
bool fake_engine_commit_waits(Engine *e); /* for the held log */
int fake_engine_resting(Engine *e); /* calls of session_rest */

#endif
