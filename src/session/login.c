/*
 * session/login.c: how a session gets to its role, database and settings.
 *
 * A database is entered in PostgreSQL's order (InitPostgres): its lock, a look whether it is still there, a place in the table of
 * sessions, and only then the lock is let go. CREATE DATABASE (SHARE) and who drops or renames one (ACCESS EXCLUSIVE) first take the lock and
 * then count sessions: so either they find us, or we wait for them and see what they did.
 */
#include <stdio.h>

#include "catalog/objects/collation.h"
#include "catalog/rights/role_rights.h"
#include "session/cluster/carry.h"
#include "session/cluster/cluster_wide.h"
#include "session/cluster/ownership.h"
#include "session/core.h"
#include "session/trigger/event_trigger.h"

static Status may_replicate(Session *s, const CatObject *role)
{
    CatRow row;
    HeapValue key = cat_oid(role->oid);
    TRY(cat_find_one(&s->cx, &s->view, pg_authid_oid_index, &key, 1, &row));
    return role->superuser || (row.values != NULL && row.values[pg_authid_rolreplication].u8 != 0)
               ? ST_OK
               : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE,
                         "must be superuser or replication role to start walsender");
}

/* As in PostgreSQL, a client has the database's encoding unless some setting names another. */
static Status adopt_encoding(Session *s, Oid database)
{
    CatRow row;
    const HeapValue key = cat_oid(database);
    TRY(cat_find_one(&s->cx, &s->view, pg_database_oid_index, &key, 1, &row));
    s->facts.database_encoding = row.values != NULL ? catalog_database_spec(row.values).encoding : NULL;
    if (s->facts.database_encoding == NULL) {
        return ST_OK;
    }
    const Str name = str_from(encoding_name(byte_encoding_id(s->facts.database_encoding)));
    TRY(setting_put(s->settings, SETTING_server_encoding, name, &s->error));
    const bool is_named = server_setting_source(s->engine->settings, SETTING_client_encoding) != SETTING_FROM_DEFAULT;
    if (is_named || !s->own->options.converts_text) {
        return ST_OK;
    }
    return setting_set(s->settings, STR_LIT("client_encoding"), name, SETTING_EVERYWHERE, true, &s->error);
}

/* Who and where, read through a view of the shared catalogs. */
static Status find_login(Session *s, const SessionOptions *o, Oid *out_database)
{
    CatObject role, database;
    TRY(block_need(s));
    TRY(catalog_object_named(&s->cx, &s->view, CAT_ROLE, 0, str_from(o->user), &role));
    TRY(catalog_object_named(&s->cx, &s->view, CAT_DATABASE, 0, str_from(o->database), &database));
    if (role.oid == 0) {
        return err_set(&s->error, ST_INVALID_AUTHORIZATION_SPECIFICATION, "role \"%s\" does not exist", o->user);
    }
    TRY(o->origin.replication != REPLICATION_NONE ? may_replicate(s, &role) : ST_OK);
    if (o->origin.replication == REPLICATION_PHYSICAL || (o->internal && o->database[0] == '\0')) {
        database.oid = 0; /* it sees only the shared catalogs */
    } else if (database.oid == 0) {
        return err_set(&s->error, ST_INVALID_CATALOG_NAME, "database \"%s\" does not exist", o->database);
    }
    if (!o->fills_hidden_copy) {
        TRY(ownership_admit_login(&s->cx, &s->view, &database));
    }
    s->session_role = s->role = s->own->login.role = role.oid;
    s->superuser = s->own->login.is_superuser = role.superuser;
    *out_database = database.oid;
    TRY(facts_know_role(s, &role));
    TRY(adopt_encoding(s, database.oid));
    TRY(o->carried.len == 0 ? s->engine->ddl->apply_stored_settings(s, database.oid, role.oid) : ST_OK);
    return setting_put(s->settings, SETTING_session_authorization, str_from(role.name), &s->error);
}

/* ---- settings ---- */

static Status connect_setting(Session *s, const char *name, const char *text)
{
    char buf[CANONICAL_BYTES];
    Str value = str_from(text);
    if (!utf8_valid(name, strlen(name), NULL)) {
        return err_set(&s->error, ST_CHARACTER_NOT_IN_REPERTOIRE,
                       "invalid byte sequence for encoding \"UTF8\" in the name of a parameter");
    }
    /* application_name is cleaned instead: its user often cannot choose it. */
    if (!utf8_valid(value.p, value.len, NULL) && !str_eq_ascii_nocase(str_from(name), STR_LIT("application_name"))) {
        return err_set(&s->error, ST_CHARACTER_NOT_IN_REPERTOIRE,
                       "invalid byte sequence for encoding \"UTF8\" in the value of parameter \"%s\"", name);
    }
    TRY(setting_canonical(s, str_from(name), &value, buf));
    return session_set_at_login(s, str_from(name), value, SETTING_CONNECT, s->superuser);
}

/* "-c name=value --name=value", blanks in values escaped by a backslash. */
static Status command_line_settings(Session *s, const char *text)
{
    Status st = ST_OK;
    StrBuf word;
    strbuf_init(&word, &s->budget);
    while (st == ST_OK && *text != '\0') {
        strbuf_reset(&word);
        text += strspn(text, " \t\n");
        for (; *text != '\0' && strchr(" \t\n", *text) == NULL; text++) {
            text += *text == '\\' && text[1] != '\0';
            strbuf_putc(&word, *text);
        }
        const char *p = word.p;
        if (strcmp(p, "-c") == 0 || word.len == 0) {
            continue; /* the setting is the next word */
        }
        p += strncmp(p, "-c", 2) == 0 || strncmp(p, "--", 2) == 0 ? 2 : 0;
        const char *equals = strchr(p, '=');
        if (equals == NULL) {
            st = err_set(&s->error, ST_SYNTAX_ERROR, "invalid command-line argument for server process: %s", word.p);
            break;
        }
        char name[64];
        (void)snprintf(name, sizeof name, "%.*s", (int)(equals - p), p);
        for (char *c = name; *c != '\0'; c++) {
            *c = *c == '-' ? '_' : *c;
        }
        st = connect_setting(s, name, equals + 1);
    }
    if (st == ST_OK && word.failed) {
        st = ctx_nomem(&s->cx, word.len);
    }
    strbuf_done(&word);
    return st;
}

static Status connect_settings(Session *s, const SessionOptions *o)
{
    const bool has_application = o->application_name != NULL && o->application_name[0] != '\0';
    for (uint32_t i = 0; i < o->n_settings; i++) {
        const char *name = o->settings[2 * i], *value = o->settings[2 * i + 1];
        if (strcmp(name, "user") == 0 || strcmp(name, "database") == 0 || strcmp(name, "replication") == 0 ||
            (has_application && strcmp(name, "application_name") == 0)) {
            continue;
        }
        TRY(strcmp(name, "options") == 0 ? command_line_settings(s, value) : connect_setting(s, name, value));
    }
    if (has_application) {
        TRY(connect_setting(s, "application_name", o->application_name));
    }
    return ST_OK;
}

/* ---- the database ---- */

static Status show_locale(Session *s)
{
    CatRow row;
    HeapValue key = cat_oid(s->view.database);
    TRY(cat_find_one(&s->cx, &s->view, pg_database_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    const Str collate = cat_get_str(&row.values[pg_database_datcollate]);
    const Str ctype = cat_get_str(&row.values[pg_database_datctype]);
    TRY(str_eq(collate, STR_LIT("C")) ? ST_OK : setting_put(s->settings, SETTING_lc_collate, collate, &s->error));
    return str_eq(ctype, STR_LIT("C")) ? ST_OK : setting_put(s->settings, SETTING_lc_ctype, ctype, &s->error);
}

static Status read_role_limit(Session *s, int32_t *out)
{
    CatRow row;
    HeapValue key = cat_oid(s->own->login.role);
    TRY(cat_find_one(&s->cx, &s->view, pg_authid_oid_index, &key, 1, &row));
    *out = row.values != NULL ? (int32_t)row.values[pg_authid_rolconnlimit].u32 : -1;
    return ST_OK;
}

/* What is written in pg_database now that nobody can drop it. Superusers come in whatever it says. */
static Status may_enter(Session *s, SessionLimits *out)
{
    CatRow row;
    AclMode allowed;
    HeapValue key = cat_oid(s->view.database);
    const char *name = s->own->options.database;
    TRY(cat_find_one(&s->cx, &s->view, pg_database_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        Status st = err_set(&s->error, ST_INVALID_CATALOG_NAME, "database \"%s\" does not exist", name);
        err_detail(&s->error, "It seems to have just been dropped or renamed.");
        return st;
    }
    *out = (SessionLimits){-1, -1};
    if (s->own->login.is_superuser) {
        return ST_OK;
    }
    const HeapValue *r = row.values;
    out->of_database = (int32_t)r[pg_database_datconnlimit].u32;
    const CatSecured database = {'d', s->view.database, cat_get_oid(&r[pg_database_datdba]), &r[pg_database_datacl]};
    TRY(catalog_rights(&s->cx, &s->view, &database, s->own->login.role, ACL_CONNECT, &allowed, NULL));
    if (allowed == 0) {
        Status st = err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "permission denied for database \"%s\"", name);
        err_detail(&s->error, "User does not have CONNECT privilege.");
        return st;
    }
    return read_role_limit(s, &out->of_role);
}

/*
 * Takes the role's sessions in the other groups off its limit. A group that is down has none. Logins that reach different
 * groups at the same moment do not see each other.
 */
static Status share_role_limit(Session *s, int32_t *io_limit)
{
    const WideRequest request = {WIDE_ROLE_SESSIONS, WIDE_BRIEFLY, WIDE_BYTES(s->own->login.role)};
    GroupList others;
    TRY(wide_other_owners(&s->cx, s, &others));
    for (uint32_t i = 0; i < others.n && *io_limit > 0; i++) {
        uint64_t n = 0;
        const Status st = wide_ask_fixed(&s->cx, s->engine, others.v[i], &request, &n, sizeof n);
        if (!wide_is_unreachable(st)) {
            TRY(st);
        }
        err_clear(&s->error);
        *io_limit = n < (uint64_t)*io_limit ? *io_limit - (int32_t)n : 0;
    }
    return ST_OK;
}

/* The lock lasts until the caller ends the transaction. */
static Status enter_database(Session *s)
{
    SessionLimits limits = {-1, -1};
    LockTag tag = lock_tag_object(0, 1262 /* pg_database */, s->view.database);
    TRY(block_need(s));
    /* Nobody can interrupt who is not listed yet: so this wait has an end of its own. */
    int64_t patience_us = s->own->config.lock_timeout_us != 0 ? s->own->config.lock_timeout_us
                                                              : engine_setting(s->engine, "authentication_timeout");
    TRY(lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_ROW_SHARE, LOCK_WAIT, patience_us));
    TRY(s->view.database != 0        ? may_enter(s, &limits)
        : s->own->login.is_superuser ? ST_OK
                                     : read_role_limit(s, &limits.of_role));
    TRY(show_locale(s));
    session_idle(s); /* what others see of it is complete */
    /* The login's own transaction is not shown, since nothing would clear its time before the first request. */
    s->own->activity.xact_start_us = 0;
    const SessionOptions *o = &s->own->options;
    limits = o->carried.len == 0 ? limits : (SessionLimits){-1, -1}; /* it was admitted at its login */
    if (limits.of_role > 0 && !o->internal) {
        TRY(share_role_limit(s, &limits.of_role));
    }
    Status st = sessions_add(s->engine, s, &limits, &s->error);
    if (st == ST_TOO_MANY_CONNECTIONS && o->make_room != NULL) {
        err_clear(&s->error);
        o->make_room(o->owner);
        st = sessions_add(s->engine, s, &limits, &s->error);
    }
    TRY(st);
    if (session_is_automatic(s)) {
        facts_from_settings(s); /* it has no timeouts */
    } else {
        TRY(role_limits_join(s));
    }
    return session_prepare(s);
}

Status session_login(Session *s, const SessionOptions *o)
{
    Oid database = 0;
    facts_init(s);
    TRY(catalog_view_init(&s->cx, s->engine->catalog, 0, OID_ADMIN, &s->view));
    facts_from_settings(s);
    /* The login may yet override the server's. */
    s->own->config.transaction_timeout_us = s->own->config.lock_timeout_us = 0;
    Status st = find_login(s, o, &database);
    block_abort(s, NULL);
    TRY(st);
    catalog_view_done(&s->view);
    TRY(catalog_view_init(&s->cx, s->engine->catalog, database, s->role, &s->view));
    s->own->login.database = database;
    session_reads_reset(s);
    session_record_reads(s);
    st = o->carried.len == 0 ? connect_settings(s, o) : carry_restore(s, o->carried);
    if (st == ST_OK) {
        facts_from_settings(s);
        st = enter_database(s);
    }
    if (st == ST_OK && database != 0 && !o->internal && !session_is_automatic(s)) {
        st = o->carried.len == 0 ? event_triggers_login(s) : carry_check_roles(s);
    }
    block_abort(s, NULL);
    return st;
}
