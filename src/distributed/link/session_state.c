/*
 * distributed/link/session_state.c: see session_state.h.
 *
 * Key idea: a participant logs in as the administrator, and is then told who it is. Its settings are plain copies that no rollback
 * touches, because the coordinator sends those again that its own rollback has changed. What a trigger sets stands above the
 * copy, until the coordinator sends that setting again or the transaction ends.
 */
#include "distributed/link/session_state.h"

#include "base/rng.h"
#include "catalog/upgrade/features.h"
#include "session/access/code_privileges.h"
#include "session/access/setting_rights.h"
#include "session/constraint/generations.h"
#include "settings/copies.h"
#include "settings/value.h"
#include "txn/distributed.h"

enum {
    CONTEXT_READ_ONLY = 1u << 0,
    CONTEXT_CONFINED = 1u << 1,
    CONTEXT_CATALOG_PATH = 1u << 2,
    CONTEXT_DEFINES = 1u << 3,
    CONTEXT_WITHOUT_TRIGGERS = 1u << 4,
    CONTEXT_FORMER_OWNER = 1u << 5, /* an OID follows; no code is kept before all nodes have FEATURE_AUTHORS */
    CONTEXT_EVENT_ORDER = 1u << 6,  /* references_keep_order; earlier releases ignore it */
    CONTEXT_CALLER = 1u << 7,       /* an OID follows that of the former owner */
};

/* The coordinator enforces these, and a participant has these values. */
static const struct {
    SettingId id;
    const char *value;
} OWN_SETTINGS[] = {{SETTING_statement_timeout, "0"},
                    {SETTING_transaction_timeout, "0"},
                    {SETTING_client_encoding, "UTF8"},
                    {SETTING_as_of, ""}};

static bool travels(SettingId id)
{
    for (size_t i = 0; i < ARRAY_LEN(OWN_SETTINGS); i++) {
        if (id == OWN_SETTINGS[i].id) {
            return false;
        }
    }
    return (setting_defs[id].context >= SETTING_SU_BACKEND && !setting_of_transaction(id)) ||
           id == SETTING_is_superuser;
}

/* ---- the coordinator's side ---- */

uint64_t session_state_hash(uint64_t seed, Str text)
{
    uint64_t hash = seed;
    for (size_t i = 0; i < text.len; i++) {
        hash = mix64(hash + (uint8_t)text.p[i]);
    }
    return mix64(hash + text.len);
}

static void note(struct SettingSeen *seen, uint64_t hash, uint64_t serial)
{
    if (seen->serial == 0 || seen->hash != hash) {
        *seen = (struct SettingSeen){hash, serial};
    }
}

static void look_at_settings(const SessionSettings *v, SettingsHistory *history)
{
    history->serial = settings_serial(v);
    for (SettingId id = 0; id < SETTING_COUNT; id++) {
        const double real = setting_defs[id].type == SETTING_REAL ? setting_real(v, id) : 0;
        const uint64_t hash = setting_defs[id].type == SETTING_STRING ? session_state_hash(0, setting_str(v, id))
                              : setting_defs[id].type == SETTING_REAL ? load_u64(&real)
                                                                      : (uint64_t)setting_i64(v, id);
        note(&history->settings[id], hash, history->serial);
    }
}

/* Unlike setting_text it loses nothing. */
static void write_value(const SessionSettings *v, SettingId id, StrBuf *out)
{
    if (setting_defs[id].type == SETTING_REAL) {
        strbuf_printf(out, "%.17g", setting_real(v, id));
    } else if (setting_takes_auto(id) && setting_i64(v, id) == SETTING_AUTO) {
        strbuf_puts(out, "auto");
    } else {
        setting_text(v, id, out);
    }
}

static void put_setting(const SessionSettings *v, SettingId id, StrBuf *out)
{
    wire_put_field(out, str_from(setting_defs[id].name));
    const size_t begin = wire_field_begin(out);
    write_value(v, id, out);
    wire_field_end(out, begin);
}

/* It ends the list. */
static void put_custom_settings(const SessionSettings *v, uint64_t serial, StrBuf *out)
{
    Str name, value;
    for (uint32_t at = 0; setting_next_touched_custom(v, serial, &at, &name, &value);) {
        wire_put_field(out, name);
        wire_put_field(out, value.p != NULL ? value : STR_LIT(""));
    }
    wire_put_field(out, STR_LIT(""));
}

void session_state_put_settings(Session *s, SettingsHistory *history, uint64_t *io_serial, StrBuf *out)
{
    const SessionSettings *v = s->settings;
    if (LIKELY(*io_serial == settings_serial(v))) {
        return;
    }
    if (history->serial != settings_serial(v)) {
        look_at_settings(v, history);
    }
    wire_put_u8(out, STEP_SETTINGS);
    for (SettingId id = 0; id < SETTING_COUNT; id++) {
        if ((history->settings[id].serial <= *io_serial && !setting_touched_since(v, id, *io_serial)) || !travels(id)) {
            continue;
        }
        if (id == SETTING_role_memory_limit && session_role_limit(s, id) == 0) { /* a superuser may be exempt */
            wire_put_field(out, str_from(setting_defs[id].name));
            wire_put_field(out, STR_LIT("0"));
        } else {
            put_setting(v, id, out);
        }
    }
    put_custom_settings(v, *io_serial, out);
    *io_serial = history->serial;
}

Oid session_state_caller(const Session *s)
{
    const Oid caller = s->own->frame->caller;
    return caller != 0 && feature_is_active(s->view.catalog, FEATURE_CODE_PRIVILEGES) ? caller : 0;
}

void session_state_put_context(const Session *s, StrBuf *out)
{
    const Frame *f = s->own->frame;
    const unsigned flags = (block_is_read_only(s) ? CONTEXT_READ_ONLY : 0u) | (f->confined ? CONTEXT_CONFINED : 0u) |
                           (s->view.path != s->own->names.path.v ? CONTEXT_CATALOG_PATH : 0u) |
                           (f->defines && f->options.refreshed == 0 ? CONTEXT_DEFINES : 0u) |
                           (f->options.without_triggers ? CONTEXT_WITHOUT_TRIGGERS : 0u) |
                           (s->view.former_owner != 0 ? CONTEXT_FORMER_OWNER : 0u) |
                           (session_state_caller(s) != 0 ? CONTEXT_CALLER : 0u) |
                           (references_keep_order(s) ? CONTEXT_EVENT_ORDER : 0u);
    wire_put_u8(out, STEP_CONTEXT);
    wire_put_u8(out, flags);
    wire_put_u32(out, s->session_role);
    wire_put_u32(out, s->role);
    wire_put_u32(out, s->view.role);
    wire_put_u64(out, (uint64_t)s->facts.transaction_us);
    wire_put_u64(out, (uint64_t)s->facts.statement_us);
    wire_put_u32(out, (uint32_t)(s->own->config.lock_timeout_us / 1000));
    wire_put_u32(out, s->view.txn != NULL ? txn_last_command(s->view.txn) : 0);
    if ((flags & CONTEXT_FORMER_OWNER) != 0) {
        wire_put_u32(out, s->view.former_owner);
    }
    if ((flags & CONTEXT_CALLER) != 0) {
        wire_put_u32(out, f->caller);
    }
}

/* ---- the participant's side ---- */

Status session_state_begin(Session *s)
{
    role_limits_leave(s);
    for (size_t i = 0; i < ARRAY_LEN(OWN_SETTINGS); i++) {
        TRY(setting_put(s->settings, OWN_SETTINGS[i].id, str_from(OWN_SETTINGS[i].value), &s->error));
    }
    TRY(code_privileges_await_coordinator(s));
    TRY(setting_put(s->settings, SETTING_role, STR_LIT("none"), &s->error));
    TRY(setting_put(s->settings, SETTING_default_transaction_read_only, STR_LIT("off"), &s->error));
    TRY(setting_put(s->settings, SETTING_default_transaction_isolation, STR_LIT("read committed"), &s->error));
    facts_from_settings(s);
    return ST_OK;
}

/* A participant never follows a reload, so a value that it has already need not be stored. */
static Status take_setting(Session *s, Str name, Str value, StrBuf *scratch)
{
    const SettingId id = setting_find(name);
    TRY(setting_unset(s->settings, name, &s->error));
    if (id == SETTING_COUNT) { /* without a dot it is a parameter of a later version */
        return memchr(name.p, '.', name.len) != NULL
                   ? setting_set(s->settings, name, value, SETTING_CONNECT, true, &s->error)
                   : ST_OK;
    }
    strbuf_reset(scratch);
    write_value(s->settings, id, scratch);
    return !travels(id) || (!scratch->failed && str_eq(strbuf_str(scratch), value))
               ? ST_OK
               : setting_put(s->settings, id, value, &s->error);
}

typedef Status SettingTaker(Session *s, Str name, Str value, StrBuf *scratch);

static Status take_list(Session *s, WireReader *r, SettingTaker *take)
{
    Status st = ST_OK;
    StrBuf scratch;
    strbuf_init(&scratch, &s->budget);
    for (Str name = wire_take_text(r); st == ST_OK && name.len > 0; name = wire_take_text(r)) {
        const Str value = wire_take_text(r);
        st = r->is_broken ? ST_OK : take(s, name, value, &scratch);
    }
    strbuf_done(&scratch);
    return st == ST_OK ? wire_check(&s->cx, r, true) : st;
}

Status session_state_take_settings(Session *s, WireReader *r)
{
    return take_list(s, r, take_setting);
}

/* A request within a callback leaves it alone, because the code that has called back goes on afterwards. */
static void take_former_owner(Session *s, Oid role)
{
    if (s->view.former_owner != role && s->own->frame->parent == NULL) {
        s->view.former_owner = role;
        s->own->names.are_old = true;
        s->own->names.rights_serial++;
    }
}

/* Its memory counts for that role in this group. */
static Status take_login_role(Session *s, Oid role)
{
    SessionPrivate *own = s->own;
    if (own->login.role == role && own->role_share.use != NULL) {
        return ST_OK;
    }
    role_limits_leave(s);
    mutex_lock(&s->engine->sessions_mutex); /* sessions_login_role reads it */
    own->login.role = role;
    mutex_unlock(&s->engine->sessions_mutex);
    own->names.are_old = true;
    return role_limits_join(s);
}

Status session_state_take_context(Session *s, WireReader *r, AppliedState *out_applied)
{
    const unsigned flags = wire_take_u8(r);
    AppliedState i = {.is_read_only = (flags & CONTEXT_READ_ONLY) != 0,
                      .is_confined = (flags & CONTEXT_CONFINED) != 0,
                      .keeps_event_order = (flags & CONTEXT_EVENT_ORDER) != 0,
                      .frame = {.catalog_path = (flags & CONTEXT_CATALOG_PATH) != 0,
                                .defines = (flags & CONTEXT_DEFINES) != 0,
                                .without_triggers = (flags & CONTEXT_WITHOUT_TRIGGERS) != 0}};
    i.session_role = wire_take_u32(r);
    i.role = wire_take_u32(r);
    const Oid privileged = wire_take_u32(r);
    i.frame.role = privileged != i.role ? privileged : 0;
    i.transaction_us = (int64_t)wire_take_u64(r);
    i.statement_us = (int64_t)wire_take_u64(r);
    i.lock_timeout_us = (int64_t)wire_take_u32(r) * 1000;
    i.last_command = wire_take_u32(r);
    const Oid former_owner = (flags & CONTEXT_FORMER_OWNER) != 0 ? wire_take_u32(r) : 0;
    i.caller = (flags & CONTEXT_CALLER) != 0 ? wire_take_u32(r) : 0;
    TRY(wire_check(&s->cx, r, i.session_role != 0 && i.role != 0 && i.transaction_us >= 0 && i.statement_us >= 0));
    TRY(take_login_role(s, i.session_role));
    take_former_owner(s, former_owner);
    *out_applied = i;
    return ST_OK;
}

void session_state_apply(Session *s, const AppliedState *applied)
{
    SessionPrivate *own = s->own;
    if (own->root_frame.user != applied->role) {
        own->root_frame.user = applied->role;
        own->names.are_old = true;
    }
    own->root_frame.caller = applied->caller;
    s->facts.transaction_us = applied->transaction_us;
    s->facts.statement_us = applied->statement_us;
    own->config.lock_timeout_us = applied->lock_timeout_us;
    if (s->txn != NULL) {
        own->block.read_only = applied->is_read_only;
        txn_raise_command(s->txn, applied->last_command);
    }
}

/* ---- during a callback ---- */

/* The roles travel by their OIDs, and the seed is an action. */
static bool is_lent(SettingId id)
{
    return travels(id) && setting_defs[id].context >= SETTING_SUSET && id != SETTING_role &&
           id != SETTING_session_authorization && id != SETTING_seed;
}

void session_state_put_lent_settings(Session *s, uint64_t serial, StrBuf *out)
{
    for (SettingId id = 0; id < SETTING_COUNT; id++) {
        if (setting_touched_since(s->settings, id, serial) && is_lent(id)) {
            put_setting(s->settings, id, out);
        }
    }
    put_custom_settings(s->settings, serial, out);
}

static bool has_custom_value(const SessionSettings *v, Str name, Str value)
{
    Str own_name, own_value;
    for (uint32_t at = 0; setting_next_custom(v, &at, &own_name, &own_value);) {
        if (str_eq_ascii_nocase(own_name, name)) {
            return str_eq(own_value.p != NULL ? own_value : STR_LIT(""), value);
        }
    }
    return false;
}

static Status borrow_setting(Session *s, Str name, Str value, StrBuf *scratch)
{
    const SettingId id = setting_find(name);
    if (id == SETTING_COUNT) {
        if (memchr(name.p, '.', name.len) == NULL || has_custom_value(s->settings, name, value)) {
            return ST_OK;
        }
    } else {
        strbuf_reset(scratch);
        write_value(s->settings, id, scratch);
        if (!is_lent(id) || (!scratch->failed && str_eq(strbuf_str(scratch), value))) {
            return ST_OK;
        }
    }
    block_note_settings(s);
    return setting_set(s->settings, name, value, SETTING_LOCAL, true, &s->error);
}

Status session_state_borrow_settings(Session *s, WireReader *r)
{
    const uint64_t serial = settings_serial(s->settings);
    TRY(take_list(s, r, borrow_setting));
    if (serial != settings_serial(s->settings)) {
        facts_from_settings(s);
    }
    return ST_OK;
}
