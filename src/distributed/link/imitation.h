/*
 * distributed/link/imitation.h: what makes a participant behave like its coordinator: settings, roles and the clock.
 */
#ifndef RDB_DISTRIBUTED_LINK_IMITATION_H
#define RDB_DISTRIBUTED_LINK_IMITATION_H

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
uint64_t imitation_hash(uint64_t seed, Str text);

/* Appends STEP_SETTINGS, unless none was set or has changed since *io_serial (0 at first), which is brought up to date. */
void imitation_put_settings(Session *s, SettingsHistory *history, uint64_t *io_serial, StrBuf *out);
/* Appends STEP_CONTEXT. */
void imitation_put_context(const Session *s, StrBuf *out);

/* What a participant knows of the statement that its coordinator runs. */
typedef struct Imitated {
    Oid session_role, role;
    int64_t transaction_us, statement_us, lock_timeout_us;
    uint32_t last_command;
    bool is_read_only, is_confined;
    FrameOptions frame; /* for its fragments */
} Imitated;

/* For a new participant: takes away the limits that are its coordinator's business. */
STATUS imitation_begin(Session *s);
STATUS imitation_take_settings(Session *s, WireReader *r);
STATUS imitation_take_context(Session *s, WireReader *r, Imitated *out_imitated);
/* At the start of a request. */
void imitation_apply(Session *s, const Imitated *imitated);

#endif
