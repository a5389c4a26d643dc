/*
 * session/worker.c: see worker.h.
 */
#include "session/worker.h"

#include "session/access/code_privileges.h"
#include "session/core.h"

enum { ARENA_BYTES = 4096, OWN_SETTINGS_MAX = 16 };

static const char *const COMMON[][2] = {
    {"role", "none"},
    {"as_of", ""},
    {"row_security", "on"},
    {"restrict_nonsystem_relation_kind", ""},
    {"client_encoding", "UTF8"},
    {"lock_timeout", "0"},
    {"statement_timeout", "0"},
    {"transaction_timeout", "0"},
    {"idle_in_transaction_session_timeout", "0"},
    {"idle_session_timeout", "0"},
    {"default_transaction_read_only", "off"},
    {"default_transaction_isolation", "read committed"},
    {"cluster_single_group", "off"},
};

/*
 * Opens a worker's session in o.database, or if that is NULL in the database with this OID. Fails with 55006 if that
 * one is renamed or dropped meanwhile.
 */
static Status log_in(Ctx *cx, Engine *e, Oid database, SessionOptions o, Session **out_session)
{
    if (o.database != NULL) {
        TRY(o.user == NULL ? engine_admin_name(cx, e, &o.user) : ST_OK);
        return session_open(cx, e, &o, out_session);
    }
    EngineNames names;
    Session *s = NULL;
    TRY(engine_names(cx, e, database, &names));
    if (o.user == NULL) {
        o.user = names.admin;
    }
    o.database = names.database;
    if (names.database[0] == '\0') {
        return err_set(cx->err, ST_INVALID_CATALOG_NAME, "database %u is gone or takes no connections", database);
    }
    const Status st = session_open(cx, e, &o, &s);
    if (st == ST_OK && s->view.database == database) {
        *out_session = s;
        return ST_OK;
    }
    if (st == ST_OK) {
        session_close(s);
    } else if (st != ST_INVALID_CATALOG_NAME) {
        return st;
    }
    err_clear(cx->err);
    return err_set(cx->err, ST_OBJECT_IN_USE, "database \"%s\" has been renamed or dropped", names.database);
}

/* It closes the session if it fails. */
static Status impose_rule(Session *s, Error *err)
{
    const Status st = code_privileges_impose(s, SETTING_SET);
    if (st != ST_OK) {
        err_copy(err, &s->error);
        session_close(s);
    }
    return st;
}

Status session_open_worker(Engine *e, Oid database, const SessionOptions *own, Error *err, Session **out_session)
{
    const char *settings[2 * (ARRAY_LEN(COMMON) + OWN_SETTINGS_MAX)];
    ASSERT(own->n_settings <= OWN_SETTINGS_MAX);
    memcpy(settings, COMMON, sizeof COMMON);
    for (uint32_t i = 0; i < 2 * own->n_settings; i++) {
        settings[2 * ARRAY_LEN(COMMON) + i] = own->settings[i];
    }
    SessionOptions o = *own;
    o.settings = settings;
    o.n_settings += (uint32_t)ARRAY_LEN(COMMON);
    if (o.pid == 0) {
        o.pid = engine_new_pid(e);
    }
    o.internal = true;
    Arena arena;
    Ctx cx;
    arena_init(&arena, &e->budget, ARENA_BYTES);
    ctx_init(&cx, err, &e->budget, &arena);
    Session *s = NULL;
    const Status st = log_in(&cx, e, database, o, &s);
    arena_done(&arena);
    TRY(st);
    TRY(impose_rule(s, err));
    *out_session = s;
    return ST_OK;
}

Status session_worker_prefer_database(Session *s, const SessionOptions *own)
{
    TRY(s->engine->ddl->apply_stored_settings(s, s->view.database, 0));
    for (size_t i = 0; i < ARRAY_LEN(COMMON) + own->n_settings; i++) {
        const char *const *pair = i < ARRAY_LEN(COMMON) ? COMMON[i] : &own->settings[2 * (i - ARRAY_LEN(COMMON))];
        TRY(setting_set(s->settings, str_from(pair[0]), str_from(pair[1]), SETTING_CONNECT, true, &s->error));
    }
    facts_from_settings(s);
    return ST_OK;
}

Status engine_await_log(Ctx *cx, Engine *e, Lsn gate)
{
    enum { LOG_POLL_US = 1000 };
    Store *store = engine_store(e);
    while (lsn_lt(wal_durable(store), gate)) {
        TRY(ctx_poll(cx));
        TRY(engine_state(e, cx->err));
        wal_request(store, gate);
        ctx_wait_begin(cx, WAIT_LOG);
        os_sleep_us(LOG_POLL_US);
        ctx_wait_end(cx);
    }
    return ST_OK;
}
