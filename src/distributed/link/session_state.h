/*
 * distributed/link/session_state.h: transferring the session state that makes a participant behave like its
 * coordinator: settings, roles and timestamps.
 */
#ifndef RDB_DISTRIBUTED_LINK_SESSION_STATE_H
#define RDB_DISTRIBUTED_LINK_SESSION_STATE_H

#include "session/core.h"
#include "distributed/link/wire.h"

/* Records when each of a coordinator's settings was last seen to change. It is all zero at first. */
typedef struct SettingsHistory {
    uint64_t serial; /* settings_serial at the last look */
    struct SettingSeen {
        uint64_t hash, serial;
    } settings[SETTING_COUNT];
} SettingsHistory;

/* Returns a hash of `text` and `seed` that is the same on all nodes. */
uint64_t session_state_hash(uint64_t seed, Str text);

/*
 * Appends STEP_SETTINGS with the settings that were set or have changed since *io_serial, which is 0 at first, and
 * updates *io_serial. It appends nothing if there are none.
 */
void session_state_put_settings(Session *s, SettingsHistory *history, uint64_t *io_serial, StrBuf *out);

/*
 * Appends STEP_CONTEXT: the session's roles, the start times of transaction and statement, lock_timeout, the last
 * command number and the flags of the current frame.
 */
void session_state_put_context(const Session *s, StrBuf *out);

/* What a participant knows of the statement that its coordinator runs. */
typedef struct AppliedState {
    Oid session_role, role;
    Oid caller; /* Frame.caller */
    int64_t transaction_us, statement_us, lock_timeout_us;
    uint32_t last_command;
    bool is_read_only, is_confined, keeps_event_order;
    FrameOptions frame; /* for its fragments */
} AppliedState;

/* Returns the role Frame.caller of the current frame, or 0 while the active format does not let other nodes read it. */
Oid session_state_caller(const Session *s);

/*
 * Sets up the session of a new participant: removes the limits that its coordinator enforces, and resets the role and
 * the defaults for transactions.
 */
STATUS session_state_begin(Session *s);

/* Reads the list of a STEP_SETTINGS and applies it to the participant's session. */
STATUS session_state_take_settings(Session *s, WireReader *r);

/*
 * Reads a STEP_CONTEXT into *out_applied, and adopts its session user and former owner. session_state_apply applies the
 * rest. Fails with 08P01 if the step is malformed.
 */
STATUS session_state_take_context(Session *s, WireReader *r, AppliedState *out_applied);

/*
 * Appends the list of the settings that have changed since settings_serial was `serial`, for a callback or its reply.
 */
void session_state_put_lent_settings(Session *s, uint64_t serial, StrBuf *out);

/*
 * Reads a list of settings, from session_state_put_lent_settings or STEP_SETTINGS, and applies it as SET LOCAL would.
 * The caller undoes that later.
 */
STATUS session_state_borrow_settings(Session *s, WireReader *r);

/*
 * Gives the participant's session the coordinator's current role, timestamps, lock timeout, read-only mode and command
 * number. It is called at the start of a request.
 */
void session_state_apply(Session *s, const AppliedState *applied);

#endif
