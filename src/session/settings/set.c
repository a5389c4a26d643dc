/*
 * session/settings/set.c: SET, RESET, SHOW, DISCARD.
 *
 * Most parameters are the business of settings.c. Those of the transaction are the block's, and for time zones and roles it
 * takes an engine to say whether a value is one.
 */
#include <stdio.h>

#include "base/minmax.h"
#include "catalog/objects/search.h"
#include "catalog/objects/tablespace.h"
#include "catalog/upgrade/features.h"
#include "session/access/caller.h"
#include "session/access/restoring.h"
#include "session/access/setting_rights.h"
#include "session/access/authors.h"
#include "session/core.h"
#include "session/settings/zone.h"
#include "sysinfo/groups.h"
#include "settings/value.h"
#include "types/search/config.h"

/* ---- values ---- */

/* Any other name stays: it may be that of a user's configuration in the database where the value will be used. */
static Status canonical_search_config(Str *io_value, char buf[CANONICAL_BYTES])
{
    const char *name = ts_config_name(ts_config_of_setting(*io_value));
    if (name != NULL) {
        *io_value = (Str){buf, (size_t)snprintf(buf, CANONICAL_BYTES, "pg_catalog.%s", name)};
    }
    return ST_OK;
}

/* For SET. A user's configuration must exist, and gets its schema, so that the search path does not matter later. */
static Status qualify_search_config(Session *s, Str *io_value)
{
    Str qualified = {0};
    if (io_value->p == NULL || ts_config_of_setting(*io_value) != 0) {
        return ST_OK;
    }
    TRY(session_prepare(s));
    TRY(catalog_search_config_text(&s->cx, &s->view, *io_value, &qualified));
    if (qualified.p == NULL) {
        return err_set(&s->error, ST_INVALID_PARAMETER_VALUE,
                       "invalid value for parameter \"default_text_search_config\": \"%.*s\"", (int)io_value->len,
                       io_value->p);
    }
    *io_value = qualified;
    return ST_OK;
}

static Status check_tablespace(Session *s, Str name)
{
    Oid oid = 0;
    TRY(session_prepare(s));
    TRY(catalog_tablespace_named(&s->cx, &s->view, name, &oid));
    return oid != 0 || str_eq_ascii_nocase(name, STR_LIT("pg_default")) /* as release 0.5 reads it */
               ? ST_OK
               : err_set(&s->error, ST_INVALID_PARAMETER_VALUE,
                         "invalid value for parameter \"default_tablespace\": \"%.*s\"", (int)name.len, name.p);
}

/* The check of the setting shortens the name. Text that is not UTF-8 cannot be quoted in a notice. */
static void notify_long_name(Session *s, Str name)
{
    if (name.len > CAT_NAME_MAX && utf8_valid(name.p, name.len, NULL)) {
        session_notice(s, "NOTICE", ST_NAME_TOO_LONG, NULL, "identifier \"%.*s\" will be truncated to \"%.*s\"",
                       (int)name.len, name.p, (int)utf8_clip(name.p, name.len, CAT_NAME_MAX), name.p);
    }
}

/* A node of an earlier release could neither read the stored value nor take over a session that has it. */
static Status check_route(Session *s, Str route)
{
    return str_eq_ascii_nocase(route, STR_LIT("direct"))
               ? feature_require(s->engine->catalog, FEATURE_DIRECT_ROUTE, "direct", &s->error)
               : ST_OK;
}

static Status canonical_value(Session *s, SettingId id, Str *io_value, char buf[CANONICAL_BYTES])
{
    if (io_value->p == NULL) {
        return ST_OK;
    }
    switch (id) {
    case SETTING_application_name: notify_long_name(s, *io_value); return ST_OK;
    case SETTING_as_of: return as_of_canonical(s, io_value, buf);
    case SETTING_cluster_route: return check_route(s, *io_value);
    case SETTING_default_text_search_config: return canonical_search_config(io_value, buf);
    default: return zone_canonical(s->engine, id, io_value, buf, &s->error);
    }
}

Status setting_canonical(Session *s, Str name, Str *io_value, char buf[CANONICAL_BYTES])
{
    return canonical_value(s, setting_find(name), io_value, buf);
}

/* ---- roles ---- */

static bool names_a_role(Str name)
{
    return name.p != NULL && !str_eq(name, STR_LIT("none"));
}

/* May the session user assume the role? In a transaction. */
static Status check_role(Session *s, Str name, bool user_is_superuser)
{
    CatObject role;
    bool member = user_is_superuser;
    TRY(catalog_object_named(&s->cx, &s->view, CAT_ROLE, 0, name, &role));
    if (role.oid == 0) {
        return err_set(&s->error, ST_INVALID_PARAMETER_VALUE, "role \"%.*s\" does not exist", (int)name.len, name.p);
    }
    if (!member) {
        TRY(catalog_is_member(&s->cx, &s->view, s->session_role, role.oid, CAT_MEMBER, &member));
    }
    return member ? facts_know_role(s, &role)
                  : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "permission denied to set role \"%.*s\"",
                            (int)name.len, name.p);
}

static Status check_user(Session *s, Str name)
{
    CatObject role;
    if (name.p == NULL) {
        return ST_OK;
    }
    TRY(session_prepare(s));
    TRY(catalog_object_named(&s->cx, &s->view, CAT_ROLE, 0, name, &role));
    if (role.oid == 0) {
        return err_set(&s->error, ST_INVALID_PARAMETER_VALUE, "role \"%.*s\" does not exist", (int)name.len, name.p);
    }
    return role.oid == s->own->login.role || s->own->login.is_superuser
               ? facts_know_role(s, &role)
               : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "permission denied to set session authorization");
}

/* ---- one parameter ---- */

bool setting_of_transaction(SettingId id)
{
    return id == SETTING_transaction_isolation || id == SETTING_transaction_read_only ||
           id == SETTING_transaction_deferrable;
}

/* Only a parameter that needs a privilege costs a look at the catalog, for which `begin` makes a transaction. */
static Status has_privilege(Session *s, SettingId id, Status (*begin)(Session *s), bool *out_has)
{
    *out_has = s->superuser;
    if (*out_has || id == SETTING_COUNT ||
        (setting_defs[id].context != SETTING_SUSET && setting_defs[id].context != SETTING_SU_BACKEND)) {
        return ST_OK;
    }
    TRY(begin(s));
    return session_can_set(s, id, SETTING_FOR_SELF, out_has);
}

Status session_set(Session *s, Str name, Str value, bool is_local)
{
    char buf[CANONICAL_BYTES];
    SettingId id = setting_find(name);
    SettingHow how = is_local ? SETTING_LOCAL : SETTING_SET;
    TRY(restoring_refuse(s, "SET"));
    if (setting_of_transaction(id)) {
        return block_set_mode(s, id, value);
    }
    if (s->own->frame->user != 0 && (id == SETTING_role || id == SETTING_session_authorization)) {
        return err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "cannot set parameter \"%s\" within %s",
                       setting_defs[id].name, "security-definer function");
    }
    if (!is_local && authors_confine_setting(s, id)) {
        session_notice(s, "WARNING", ST_WARNING,
                       "A protected role has started code that another role can write (see code_privileges).",
                       "the change of parameter \"%s\" ends with the call", setting_defs[id].name);
        how = SETTING_LOCAL;
    }
    bool privileged;
    TRY(has_privilege(s, id, session_prepare, &privileged));
    TRY(id == SETTING_default_text_search_config ? qualify_search_config(s, &value) : ST_OK);
    TRY(id == SETTING_as_of ? as_of_pin(s, &value, buf) : canonical_value(s, id, &value, buf));
    if (id == SETTING_default_tablespace && value.len > 0) {
        TRY(check_tablespace(s, value));
    }
    if (id == SETTING_role && names_a_role(value)) {
        TRY(session_prepare(s));
        TRY(check_role(s, value, s->own->names.user_superuser));
    }
    if (id == SETTING_client_encoding) {
        TRY(client_encoding_may_set(s, value));
    }
    block_note_settings(s);
    if (id == SETTING_session_authorization) {
        TRY(check_user(s, value));
        TRY(setting_set(s->settings, STR_LIT("role"), STR_LIT("none"), how, true, &s->error));
    }
    TRY(setting_set(s->settings, name, value, how, privileged, &s->error));
    if (id == SETTING_search_path) {
        TRY(caller_note_path(s, is_local ? SETTING_LOCAL : SETTING_SET));
    }
    facts_follow_settings(s);
    if (id == SETTING_seed && value.p != NULL) {
        sysinfo_seed(&s->sys.random, setting_real(s->settings, SETTING_seed));
    }
    /* What the client is told of at once must be true. */
    return id == SETTING_role || id == SETTING_session_authorization ? session_prepare(s) : ST_OK;
}

Status session_set_at_login(Session *s, Str name, Str value, SettingHow how, bool superuser)
{
    ASSERT(how >= SETTING_EVERYWHERE);
    if (setting_find(name) == SETTING_role && names_a_role(value)) {
        TRY(block_need(s));
        TRY(check_role(s, value, s->own->login.is_superuser));
    }
    bool privileged = superuser;
    TRY(privileged ? ST_OK : has_privilege(s, setting_find(name), block_need, &privileged));
    return setting_set(s->settings, name, value, how, privileged, &s->error);
}

Status session_may_see(Session *s, Str name)
{
    SettingId id = setting_find(name);
    bool may = id == SETTING_COUNT || !setting_defs[id].secret;
    if (!may) {
        TRY(session_prepare(s));
        TRY(session_has_role(s, ROLE_READ_ALL_SETTINGS, &may));
    }
    return may ? ST_OK
               : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE,
                         "must be superuser or have privileges of pg_read_all_settings to examine \"%s\"",
                         setting_defs[id].name);
}

bool session_show(Session *s, Str name, StrBuf *out)
{
    const Block *b = &s->own->block;
    switch (setting_find(name)) {
    case SETTING_transaction_isolation: strbuf_puts(out, isolation_name(b->isolation)); return true;
    case SETTING_transaction_read_only: strbuf_puts(out, block_is_read_only(s) ? "on" : "off"); return true;
    case SETTING_transaction_deferrable: strbuf_puts(out, b->deferrable ? "on" : "off"); return true;
    default: return setting_show(s->settings, name, out);
    }
}

/* ---- SET ---- */

static void put_argument(StrBuf *out, const AstConst *c, bool quoted)
{
    if (c->kind == AST_CONST_INT) {
        strbuf_printf(out, "%d", c->ival);
    } else if (c->kind == AST_CONST_STRING && quoted) {
        catalog_quote(c->text, out);
    } else if (c->kind == AST_CONST_BOOL) {
        strbuf_puts(out, c->ival != 0 ? "true" : "false");
    } else {
        strbuf_append(out, c->text.p, c->text.len);
    }
}

/* The grammar gives an interval's fields and precision as integer constants. */
static Status interval_type(Session *s, const AstTypeName *name, ValueType *out)
{
    int32_t mods[2];
    const uint32_t n = MIN(name->typmods.count, (uint32_t)ARRAY_LEN(mods));
    *out = value_type_of(OID_INTERVAL);
    for (uint32_t i = 0; i < n; i++) {
        mods[i] = (int32_t)AST_CAST(name->typmods.items[i], Const, CONST)->ival;
    }
    return n > 0 ? type_typmod_in(type_by_oid(OID_INTERVAL), mods, n, &s->error, &out->typmod) : ST_OK;
}

/* INTERVAL '+01:00' HOUR TO MINUTE: the offset in hours. */
static Status put_interval(Session *s, const AstTypeCast *cast, StrBuf *out)
{
    char room[SETTING_TEXT_BYTES];
    ValueType type;
    Str hours = {0};
    TRY(interval_type(s, cast->type, &type));
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    TRY(zone_interval_hours(&fx, &type, AST_CAST(cast->arg, Const, CONST)->text, room, &hours));
    strbuf_append(out, hours.p, hours.len);
    return ST_OK;
}

/* The parameters that take several arguments, beside those whose items are quoted as identifiers. */
static bool is_plain_list(SettingId id)
{
    switch (id) {
    case SETTING_createrole_self_grant:
    case SETTING_DateStyle:
    case SETTING_listen_addresses:
    case SETTING_log_destination:
    case SETTING_restrict_nonsystem_relation_kind:
    case SETTING_shared_preload_libraries:
    case SETTING_synchronous_standby_names:
    case SETTING_unix_socket_directories: return true;
    default: return false;
    }
}

Status set_arguments(Session *s, const AstVariableSetStmt *stmt, StrBuf *out)
{
    SettingId id = setting_find(stmt->name);
    bool quoted = id == SETTING_search_path || id == SETTING_temp_tablespaces ||
                  id == SETTING_session_preload_libraries || id == SETTING_local_preload_libraries;
    if (stmt->args.count > 1 && !quoted && !is_plain_list(id)) {
        return err_set(&s->error, ST_INVALID_PARAMETER_VALUE, "SET %.*s takes only one argument", (int)stmt->name.len,
                       stmt->name.p);
    }
    for (uint32_t i = 0; i < stmt->args.count; i++) {
        const AstNode *arg = stmt->args.items[i];
        strbuf_puts(out, i > 0 ? ", " : "");
        if (arg->tag == AST_TYPE_CAST) {
            TRY(put_interval(s, (const AstTypeCast *)arg, out));
        } else {
            put_argument(out, AST_CAST(arg, Const, CONST), quoted);
        }
    }
    return out->failed ? ctx_nomem(&s->cx, out->len) : ST_OK;
}

static void warn_outside(Session *s, const char *command)
{
    if (s->own->block.state == BLOCK_NONE && !s->own->frame->in_routine) {
        session_notice(s, "WARNING", ST_NO_ACTIVE_SQL_TRANSACTION, NULL, "%s can only be used in transaction blocks",
                       command);
    }
}

static Status set_multi(Session *s, const AstVariableSetStmt *stmt)
{
    if (str_eq(stmt->name, STR_LIT("TRANSACTION SNAPSHOT"))) {
        if (stmt->is_local) {
            return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "SET LOCAL TRANSACTION SNAPSHOT is not implemented");
        }
        warn_outside(s, "SET TRANSACTION");
        return block_import_snapshot(s, AST_CAST(stmt->args.items[0], Const, CONST)->text);
    }
    bool is_session = str_eq(stmt->name, STR_LIT("SESSION CHARACTERISTICS"));
    if (!is_session) {
        warn_outside(s, "SET TRANSACTION");
    }
    return block_set_modes(s, &stmt->args, is_session);
}

static Status set_value(Session *s, const AstVariableSetStmt *stmt)
{
    StrBuf value;
    if (stmt->is_local) {
        warn_outside(s, "SET LOCAL");
    }
    strbuf_init(&value, &s->budget);
    Status st = set_arguments(s, stmt, &value);
    if (st == ST_OK) {
        st = session_set(s, stmt->name, strbuf_str(&value), stmt->is_local);
    }
    strbuf_done(&value);
    return st;
}

Status set_run(Session *s, const AstVariableSetStmt *stmt, char tag[TAG_BYTES])
{
    bool resets = stmt->kind == AST_SET_RESET || stmt->kind == AST_SET_RESET_ALL;
    const char *word = resets ? "RESET" : "SET";
    memcpy(tag, word, strlen(word) + 1);
    switch (stmt->kind) {
    case AST_SET_VALUE: return set_value(s, stmt);
    case AST_SET_MULTI: return set_multi(s, stmt);
    case AST_SET_DEFAULT:
    case AST_SET_RESET:
        if (stmt->is_local) {
            warn_outside(s, "SET LOCAL");
        } else if (setting_find(stmt->name) == SETTING_transaction_isolation) {
            warn_outside(s, "RESET TRANSACTION");
        }
        return session_set(s, stmt->name, (Str){0}, stmt->is_local);
    case AST_SET_RESET_ALL:
        block_note_settings(s);
        TRY(setting_reset_all(s->settings, &s->error));
        facts_from_settings(s);
        return ST_OK;
    case AST_SET_CURRENT: break; /* of functions alone */
    }
    return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "SET ... FROM CURRENT is not supported");
}

/* ---- SHOW ---- */

static bool shows_all(const AstVariableShowStmt *stmt)
{
    return str_eq_ascii_nocase(stmt->name, STR_LIT("all"));
}

Status show_columns(Session *s, const AstVariableShowStmt *stmt, Arena *arena, const LogicalColumns **out)
{
    if (shows_all(stmt)) {
        return text_columns(&s->cx, arena, (const char *const[]){"name", "setting", "description"}, 3, out);
    }
    SettingId id = setting_find(stmt->name);
    const char *name = id != SETTING_COUNT ? setting_defs[id].name : stmt->name.p;
    return text_columns(&s->cx, arena, &name, 1, out);
}

static Status show_all(Session *s, Portal *p)
{
    StrBuf value;
    Status st = ST_OK;
    uint32_t at = 0;
    Str name, text;
    bool sees_all;
    TRY(session_prepare(s));
    TRY(session_has_role(s, ROLE_READ_ALL_SETTINGS, &sees_all));
    strbuf_init(&value, &s->budget);
    for (unsigned i = 0; st == ST_OK && i < SETTING_COUNT; i++) {
        const SettingDef *d = &setting_defs[i];
        if (d->secret && !sees_all) {
            continue;
        }
        strbuf_reset(&value);
        (void)session_show(s, str_from(d->name), &value);
        st = value.failed
                 ? ctx_nomem(&s->cx, value.len)
                 : portal_add_row(p, (const Str[]){str_from(d->name), strbuf_str(&value), str_from(d->short_desc)});
    }
    while (st == ST_OK && setting_next_custom(s->settings, &at, &name, &text)) {
        st = portal_add_row(p, (const Str[]){name, text, {0}});
    }
    strbuf_done(&value);
    return st;
}

Status show_run(Session *s, const AstVariableShowStmt *stmt, Portal *p)
{
    StrBuf value;
    (void)snprintf(p->tag, sizeof p->tag, "SHOW");
    if (shows_all(stmt)) {
        return show_all(s, p);
    }
    TRY(session_may_see(s, stmt->name));
    if (setting_find(stmt->name) == SETTING_code_privileges) { /* a definition may have changed what auto means */
        TRY(session_prepare(s));
    }
    strbuf_init(&value, &s->budget);
    Status st = session_show(s, stmt->name, &value)
                    ? ST_OK
                    : err_set(&s->error, ST_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%.*s\"",
                              (int)stmt->name.len, stmt->name.p);
    if (st == ST_OK) {
        st = value.failed ? ctx_nomem(&s->cx, value.len) : portal_add_row(p, &(const Str){value.p, value.len});
    }
    strbuf_done(&value);
    return st;
}

/* ---- DISCARD ---- */

/* currval and lastval know nothing any more. */
static void discard_sequences(Session *s)
{
    u64map_clear(&s->sys.sequences.values);
    s->sys.sequences.last = 0;
}

static Status discard_all(Session *s)
{
    TRY(session_prevent_block(s, "DISCARD ALL"));
    portals_close_all(s, s->own->portals.running);
    TRY(block_need(s));
    TRY(sysinfo_advisory(&s->cx, &s->sys, &(AdvisoryRequest){.action = ADVISORY_UNLOCK_ALL}, &(bool){false}));
    TRY(session_set(s, STR_LIT("session_authorization"), (Str){0}, false));
    block_note_settings(s);
    TRY(setting_reset_all(s->settings, &s->error));
    facts_from_settings(s);
    session_close_statement(s, "");
    statements_drop_all(s);
    TRY(notify_unlisten(s, (Str){0}));
    discard_sequences(s);
    return ST_OK;
}

Status discard_run(Session *s, const AstDiscardStmt *stmt, char tag[TAG_BYTES])
{
    static const char *const names[] = {[AST_DISCARD_ALL] = "ALL",
                                        [AST_DISCARD_PLANS] = "PLANS",
                                        [AST_DISCARD_SEQUENCES] = "SEQUENCES",
                                        [AST_DISCARD_TEMP] = "TEMP"};
    (void)snprintf(tag, TAG_BYTES, "DISCARD %s", names[stmt->target]);
    source_cache_clear(s);
    if (stmt->target == AST_DISCARD_SEQUENCES) {
        discard_sequences(s);
    }
    TRY(stmt->target == AST_DISCARD_ALL ? discard_all(s) : ST_OK);
    return stmt->target == AST_DISCARD_ALL || stmt->target == AST_DISCARD_TEMP ? temp_drop_all(s) : ST_OK;
}
