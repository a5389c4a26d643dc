/*
 * session/cluster/carry.c: see carry.h. The state consists of numbers and fields, as in replica/offload_format.h:
 *
 *     login        user, database, their OIDs, the origin
 *     settings     for each its name, value, SettingHow and the OID of the role that it names; then an empty name
 *     statements   for each its name, text, kind, time, parameters and columns; then NULL
 *     sequences    for each its OID and value; then 0, and the OID for lastval
 *     random       the fields of SysRandom
 *
 * A statement is only parsed on arrival. Its first use plans it, as after DDL, and fails if its result type has changed.
 * So an arrival waits for no table's lock, and a statement whose table is gone does not end the session.
 */
#include "session/cluster/carry.h"

#include <stdio.h>

#include "base/testing/planted.h"
#include "catalog/upgrade/features.h"
#include "session/cluster/links.h"
#include "session/core.h"
#include "session/engine/part.h"
#include "session/replica/offload_format.h"
#include "settings/copies.h"
#include "settings/value.h"
#include "txn/next.h"

STATIC_ASSERT(sizeof(SessionOrigin) == 21, "it is sent as it lies in memory");
STATIC_ASSERT(SETTING_SET == 0 && SETTING_CONNECT == 6, "the numbers are sent");

/* ---- who may leave ---- */

bool engine_moves_sessions(const Engine *e)
{
    return feature_is_active(e->catalog, FEATURE_MOVING_SESSIONS);
}

bool engine_reuses_relays(const Engine *e)
{
    return feature_is_active(e->catalog, FEATURE_REUSED_RELAYS);
}

static Status stop_at_channel(void *arg, Str channel)
{
    (void)arg, (void)channel;
    return ST_END;
}

const char *session_why_pinned(const Session *s)
{
    const SessionPrivate *own = s->own;
    if (!engine_moves_sessions(s->engine)) {
        return "The cluster is being upgraded.";
    }
    if (!setting_on(s->settings, SETTING_cluster_move_sessions)) {
        return "The session has cluster_move_sessions = off.";
    }
    if (own->temp.has_objects || own->portals.all != NULL) {
        return own->temp.has_objects ? "The session has temporary objects." : "The session has a cursor WITH HOLD.";
    }
    if (notify_each_channel(own->root_frame.session, stop_at_channel, NULL) != ST_OK) {
        return "The session listens for notifications.";
    }
    return txn_home_has_locks(own->block.last_txn) || own->origin.id != 0 || parts_hold_session(s)
               ? "The session holds an advisory lock, a replication slot or a replication origin."
               : NULL;
}

/* Only a transaction can pin a session. */
void session_set_mobile(Session *s, bool may_leave)
{
    SessionPrivate *own = s->own;
    const bool was_mobile = session_is_mobile(s);
    const bool is_mobile =
        may_leave && ((was_mobile && own->cluster.mobile_at == own->block.n_ended) || session_why_pinned(s) == NULL);
    own->cluster.mobile_at = own->block.n_ended;
    if (is_mobile != was_mobile) {
        atomic_store(&own->cluster.is_mobile, is_mobile);
    }
}

bool session_is_mobile(const Session *s)
{
    return atomic_load(&s->own->cluster.is_mobile);
}

static void note_mobile(void *any, Session *s)
{
    *(bool *)any |= session_is_mobile(s);
}

bool engine_has_mobile_sessions(Engine *e)
{
    bool any = false;
    sessions_each(e, note_mobile, &any);
    return any;
}

bool session_needs_home(const Session *s)
{
    return s->own->options.origin.by_token || (s->own->block.has_defined && session_is_at_home(s));
}

bool session_is_at_home(const Session *s)
{
    return s->engine->links == NULL || s->engine->links->here == GROUP_HOME;
}

/* ---- writing ---- */

typedef struct Writer {
    const Session *session;
    StrBuf *out;
} Writer;

static void put_setting(void *writer, Str name, Str value, SettingHow how)
{
    const Writer *w = writer;
    const SettingId id = setting_find(name);
    const bool names_role = id == SETTING_role || id == SETTING_session_authorization;
    offload_put_field(w->out, name);
    offload_put_field(w->out, value);
    offload_put_number(w->out, how);
    offload_put_number(w->out, names_role && !PLANTED("move_forgets_role") ? facts_known_role(w->session, value) : 0);
}

/* Only Describe and the check of the result type read these columns. */
static void put_column(const LogicalColumn *c, StrBuf *out)
{
    const ValueType *t = &c->type;
    const int64_t numbers[] = {c->table,  c->attribute, t->oid,       t->domain, t->collation,
                               t->typmod, t->phys,      t->precision, t->scale};
    offload_put_field(out, str_from(c->name));
    strbuf_append(out, numbers, sizeof numbers);
}

static void put_statement(const char *name, const Statement *st, int64_t prepared_us, StrBuf *out)
{
    const Str own_text = {st->text.p, st->text.len + (st->text.p[st->text.len] == ';')}; /* as it is shown */
    offload_put_field(out, str_from(name));
    offload_put_field(out, st->from_sql ? own_text : st->source->text);
    offload_put_number(out, st->from_sql);
    offload_put_number(out, (uint64_t)prepared_us);
    offload_put_field(out,
                      st->n_params > 0 ? (Str){(const char *)st->params, st->n_params * sizeof(Oid)} : STR_LIT(""));
    offload_put_number(out, st->columns != NULL ? 1 + (uint64_t)st->columns->n : 0);
    for (uint32_t i = 0; st->columns != NULL && i < st->columns->n; i++) {
        put_column(&st->columns->v[i], out);
    }
}

static Status put_named_statement(void *out, const Named *named)
{
    const Prepared *p = (const Prepared *)(const void *)named;
    put_statement(p->name, p->statement, p->prepared_us, out);
    return ST_OK;
}

static void put_numbers(const SysSession *sys, StrBuf *out)
{
    size_t cursor = 0;
    for (uint64_t sequence = 0, value = 0; u64map_next(&sys->sequences.values, &cursor, &sequence, &value);) {
        offload_put_number(out, sequence);
        offload_put_number(out, value);
    }
    offload_put_number(out, 0);
    offload_put_number(out, sys->sequences.last);
    offload_put_number(out, sys->random.state[0]);
    offload_put_number(out, sys->random.state[1]);
    offload_put_number(out, (uint64_t)sys->random.uuid_ticks);
    offload_put_number(out, sys->random.has_given_seed);
}

void session_carry(const Session *s, StrBuf *out)
{
    const SessionPrivate *own = s->own;
    StrBuf scratch;
    ASSERT(s->txn == NULL && own->block.state == BLOCK_NONE && own->portals.all == NULL);
    offload_put_field(out, str_from(own->options.user));
    offload_put_field(out, str_from(own->options.database));
    offload_put_number(out, own->login.role);
    offload_put_number(out, s->view.database);
    offload_put_field(out, (Str){(const char *)&own->options.origin, sizeof(SessionOrigin)});

    strbuf_init(&scratch, out->budget);
    settings_each_own(s->settings, &scratch, put_setting, &(Writer){s, out});
    out->failed |= scratch.failed;
    strbuf_done(&scratch);
    offload_put_field(out, STR_LIT(""));

    if (own->statements.unnamed != NULL) {
        put_statement("", own->statements.unnamed, 0, out);
    }
    (void)!names_each(&own->statements.named, put_named_statement, out);
    offload_put_field(out, (Str){0});
    put_numbers(&s->sys, out);
}

/* ---- reading ---- */

static Status check(const OffloadReader *r, bool is_valid, Error *err)
{
    if (r->is_broken || !is_valid) {
        (void)err_set(err, ST_PROTOCOL_VIOLATION, "invalid state of a session from another node");
        return ST_PROTOCOL_VIOLATION;
    }
    return ST_OK;
}

static Status take_login(OffloadReader *r, Error *err, CarriedLogin *out)
{
    out->user = offload_take_field(r);
    out->database = offload_take_field(r);
    out->role = (Oid)offload_take_number(r);
    out->database_oid = (Oid)offload_take_number(r);
    const Str origin = offload_take_field(r);
    TRY(check(r, origin.len == sizeof out->origin, err));
    memcpy(&out->origin, origin.p, origin.len);
    return check(r, out->origin.protocol < CLIENT_PROTOCOLS && out->origin.method < LOGIN_INTERNAL, err);
}

Status carried_login(Str state, Error *err, CarriedLogin *out_login)
{
    return take_login(&(OffloadReader){.left = state}, err, out_login);
}

/*
 * Applies the carried settings. Privileges are not checked again, because ALTER ROLE or a SECURITY DEFINER function may
 * have set a value.
 */
static Status take_settings(Session *s, OffloadReader *r)
{
    for (Str name = offload_take_field(r); name.len > 0; name = offload_take_field(r)) {
        const Str value = offload_take_field(r);
        const uint64_t how = offload_take_number(r);
        CatObject role = {.oid = (Oid)offload_take_number(r)};
        TRY(check(r, how <= SETTING_CONNECT, &s->error));
        if (role.oid != 0 && value.p != NULL) { /* S10 */
            (void)snprintf(role.name, sizeof role.name, "%s", value.p);
            TRY(facts_know_role(s, &role));
        }
        TRY(setting_set(s->settings, name, value, (SettingHow)how, true, &s->error));
    }
    return ST_OK;
}

static void take_column(OffloadReader *r, LogicalColumn *out)
{
    *out = (LogicalColumn){.name = offload_take_field(r).p};
    r->is_broken |= out->name == NULL;
    out->table = (Oid)offload_take_number(r);
    out->attribute = (int16_t)offload_take_number(r);
    out->type.oid = (Oid)offload_take_number(r);
    out->type.domain = (Oid)offload_take_number(r);
    out->type.collation = (Oid)offload_take_number(r);
    out->type.typmod = (int32_t)offload_take_number(r);
    out->type.phys = (uint8_t)offload_take_number(r);
    out->type.precision = (uint8_t)offload_take_number(r);
    out->type.scale = (int16_t)offload_take_number(r);
}

/*
 * Restores a prepared statement's parameter types and result columns, as statement_analyse has found them at the first
 * engine.
 */
static Status take_analysis(Session *s, OffloadReader *r, Statement *st)
{
    const Str params = offload_take_field(r);
    const uint64_t count = offload_take_number(r);
    TRY(check(r, params.p != NULL && count <= r->left.len, &s->error));
    const ArenaMark mark = arena_mark(s->cx.arena);
    LogicalColumn *v = ARENA_ARRAY(s->cx.arena, LogicalColumn, count);
    const LogicalColumns columns = {v, count > 0 ? (uint32_t)count - 1 : 0};
    st->given = st->params = arena_copy(&st->source->arena, params.p, params.len);
    st->n_given = st->n_params = (uint32_t)(params.len / sizeof(Oid));
    st->analysed = true;
    if (st->params == NULL || v == NULL) {
        return ctx_nomem(&s->cx, params.len);
    }
    for (uint32_t i = 0; i < columns.n; i++) {
        take_column(r, &v[i]);
    }
    TRY(check(r, true, &s->error));
    TRY(count > 0 ? columns_copy(&s->cx, &st->source->arena, &columns, &st->columns) : ST_OK);
    arena_rewind(s->cx.arena, mark);
    return ST_OK;
}

/* Restores one carried prepared statement under `name`. The caller releases *out_source, also after a failure. */
static Status take_statement(Session *s, OffloadReader *r, const char *name, Source **out_source)
{
    const Str text = offload_take_field(r);
    const bool from_sql = offload_take_number(r) != 0;
    const int64_t prepared_us = (int64_t)offload_take_number(r);
    TRY(check(r, text.p != NULL, &s->error));
    TRY(source_new(s, text, out_source));
    if ((*out_source)->n == 0) { /* An empty statement needs no analysis. */
        source_release(s, *out_source);
        *out_source = NULL;
        TRY(statement_new(s, text, &(Oid){0}, 0, false, out_source));
    }
    Statement *st = &(*out_source)->statements[0];
    TRY(check(r, !from_sql || (st->tree != NULL && st->tree->tag == AST_PREPARE_STMT), &s->error));
    if (from_sql) {
        st->tree = ((AstPrepareStmt *)st->tree)->query;
    }
    st->from_sql = from_sql;
    TRY(take_analysis(s, r, st));
    if (name[0] != '\0') {
        TRY(statement_add(s, name, st, prepared_us));
    } else {
        session_close_statement(s, "");
        s->own->statements.unnamed = source_hold(st->source)->statements;
    }
    return ST_OK;
}

static Status take_statements(Session *s, OffloadReader *r)
{
    for (Str name = offload_take_field(r); name.p != NULL; name = offload_take_field(r)) {
        Source *source = NULL;
        const Status st = take_statement(s, r, name.p, &source);
        source_release(s, source);
        TRY(st);
    }
    return ST_OK;
}

static Status take_numbers(Session *s, OffloadReader *r)
{
    SysSession *sys = &s->sys;
    for (Oid sequence; (sequence = (Oid)offload_take_number(r)) != 0;) {
        if (!u64map_put(&sys->sequences.values, sequence, offload_take_number(r))) {
            return ctx_nomem(&s->cx, sizeof(uint64_t));
        }
    }
    sys->sequences.last = (Oid)offload_take_number(r);
    sys->random.state[0] = offload_take_number(r);
    sys->random.state[1] = offload_take_number(r);
    sys->random.uuid_ticks = (int64_t)offload_take_number(r);
    sys->random.has_given_seed = offload_take_number(r) != 0;
    return check(r, true, &s->error);
}

Status carry_restore(Session *s, Str state)
{
    OffloadReader r = {.left = state};
    CarriedLogin login;
    TRY(take_login(&r, &s->error, &login));
    if (login.role != s->own->login.role || login.database_oid != s->view.database) {
        return err_set(&s->error, ST_INVALID_AUTHORIZATION_SPECIFICATION,
                       "the role or the database of this session has been dropped or renamed");
    }
    TRY(take_settings(s, &r));
    TRY(take_statements(s, &r));
    return take_numbers(s, &r);
}

Status carry_check_roles(Session *s)
{
    const SessionPrivate *own = s->own;
    bool may = own->login.is_superuser;
    if (!may && s->session_role == own->login.role) {
        TRY(catalog_is_member(&s->cx, &s->view, own->login.role, s->role, CAT_MEMBER, &may));
    }
    return may ? ST_OK
               : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "permission denied to set role \"%s\"",
                         own->names.role_name);
}
