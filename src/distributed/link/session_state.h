/*
 * distributed/link/session_state.h: what makes a participant behave like its coordinator: settings, roles and the clock.
 */
#ifndef RDB_DISTRIBUTED_LINK_SESSION_STATE_H
#define RDB_DISTRIBUTED_LINK_SESSION_STATE_H

#include "session/core.h"
#include "distributed/link/wire.h"

/* When each of a coordinator's settings was last seen to change. All zero at first. */
typedef struct SettingsHistory {
    uint64_t serial; /* settings_serial at the last look */
    struct SettingSeen {
        uint64_t hash, serial;
    } settings[SETTING_COUNT];
} SettingsHistory;

/* The same on all nodes. */
uint64_t session_state_hash(uint64_t seed, Str text);

/* Appends STEP_SETTINGS, unless none was set or has changed since *io_serial (0 at first), which is brought up to date. */
void session_state_put_settings(Session *s, SettingsHistory *history, uint64_t *io_serial, StrBuf *out);
/* Appends STEP_CONTEXT. */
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

/* Frame.caller, or 0 while another node may not be able to read it. */
Oid session_state_caller(const Session *s);

/* For a new participant: removes the limits that its coordinator enforces. */
STATUS session_state_begin(Session *s);
STATUS session_state_take_settings(Session *s, WireReader *r);
STATUS session_state_take_context(Session *s, WireReader *r, AppliedState *out_applied);
/* For a callback and its reply: appends the list of settings that have been changed since this settings_serial. */
void session_state_put_lent_settings(Session *s, uint64_t serial, StrBuf *out);
/* Takes such a list, or that of STEP_SETTINGS, as SET LOCAL would. The caller undoes that. */
STATUS session_state_borrow_settings(Session *s, WireReader *r);
/* At the start of a request. */
void session_state_apply(Session *s, const AppliedState *applied);

#endif
