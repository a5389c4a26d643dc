/*
 * session/session.c: the life of a session, what every call begins and ends with, and the simple protocol.
 */
#include <stdio.h>

#include "parse/hide.h"
#include "session/access/hidden_rows.h"
#include "session/core.h"
#include "session/engine/part.h"
#include "session/log/shown_text.h"
#include "session/replica/replica_int.h"
#include "session/cluster/cluster_key.h"
#include "session/cluster/distribution.h"
#include "session/resources/governor.h"
#include "session/plan_cache/text_slots.h"
#include "session/resources/reclaim.h"
#include "txn/next.h"

enum { SESSION_QUANTUM = 16 * 1024, SESSION_ARENA_BYTES = 1024, SCRATCH_BYTES = 4096 };

/* ---- what calls begin and end with ---- */

void session_enter(Session *s)
{
    SessionPrivate *own = s->own;
    if (UNLIKELY(s->error.status != ST_OK)) {
        session_undo_failed(s);
        err_clear(&s->error);
    }
    if (UNLIKELY(interrupts_pending(s)) && !own->request.underway) {
        interrupts_forget(s);
    }
    if (UNLIKELY(own->config.serial != settings_serial(s->settings))) {
        facts_follow_settings(s);
    }
}

Status session_leave(Session *s, Status st)
{
    if (LIKELY(st == ST_OK || st == ST_END)) {
        return st;
    }
    if (s->error.status == ST_OK) {
        (void)err_set(&s->error, st, NULL);
    }
    st = hidden_rows_explain(s, st);
    st = UNLIKELY(interrupts_pending(s)) ? reclaim_name_error(s, replica_name_conflict(s, st)) : st;
    if (UNLIKELY(s->own->activity.has_hidden)) {
        hide_in_error(&s->error, (Str){s->own->activity.query, s->own->activity.query_len});
    }
    hide_tokens_in_error(&s->error);
    if (st == ST_QUERY_CANCELED) {
        s->error.position = 0; /* where in the text it happened to be says nothing */
    }
    stats_failed(s);
    statement_log_note_failure(s);
    frame_name_types(s); /* while the transaction can still be asked */
    s->own->audit.error_recorded = false;
    timer_disarm(&s->own->timers, TIMER_STATEMENT);
    s->own->request.undo_is_due = true;
    bool has_changes = s->txn != NULL && txn_id(s->txn).v != 0;
    if (!(st == ST_QUERY_CANCELED && has_changes && s->own->options.reports_before_undo)) {
        session_undo_failed(s);
    }
    return st;
}

bool session_undo_is_due(const Session *s)
{
    return s->own->request.undo_is_due;
}

void session_undo_failed(Session *s)
{
    if (!s->own->request.undo_is_due) {
        return;
    }
    s->own->request.undo_is_due = false;
    ctx_note_wait(&s->cx, WAIT_NONE);
    if (session_ends_with(s->error.status)) {
        session_note_end(s, session_end_by(s->error.status));
        frames_abandon(s);
        block_failed_whole(s);
    } else {
        block_failed(s);
    }
    session_idle(s); /* only now: rolling back may take a while */
}

void session_fail(Session *s, const Error *err)
{
    err_copy(&s->error, err);
    (void)session_leave(s, err->status);
}

const Error *session_error(const Session *s)
{
    return &s->error;
}

/* Call it once the session shows as active: a sampler that ends its interval meanwhile then sees the session. */
static inline void sampler_note_request(const Session *s)
{
    /* Relaxed: the session's activity_lock orders this after the sampler's store, or its census after the request. */
    if (UNLIKELY(atomic_load_explicit(&s->engine->stats.sampler_state, memory_order_relaxed) != SAMPLER_BUSY) &&
        !s->own->options.internal) {
        parts_clients_resume(s->engine);
    }
}

static void begin_running(Session *s)
{
    s->facts.statement_us = os_wall_us() - EPOCH_2000_US;
    stats_request_begins(&s->own->stats);
    interrupts_statement_begins(s);
}

static inline void change_state(struct Activity *a, bool active, int64_t now_us)
{
    if (a->active) {
        a->active_us += now_us - a->state_change_us;
    } else if (a->xact_start_us != 0) {
        a->idle_in_transaction_us += now_us - a->state_change_us;
    }
    a->active = active;
    a->state_change_us = now_us;
}

static void note_active(const Session *s, struct Activity *a)
{
    change_state(a, true, s->facts.statement_us);
    a->query_start_us = s->facts.statement_us;
    a->xact_start_us = s->own->block.begun ? s->facts.transaction_us : s->facts.statement_us;
}

/* ROLLBACK is how a session gives memory back, so it may draw on the reserves however much the session holds. */
static BudgetShare share_for(Str text)
{
    enum { ROLLBACK_BYTES_MAX = 128 };
    const Str word = STR_LIT("rollback");
    const bool rolls_back = text.len >= word.len && text.len <= ROLLBACK_BYTES_MAX && (text.p[0] | 0x20) == 'r' &&
                            str_eq_ascii_nocase((Str){text.p, word.len}, word);
    return rolls_back ? BUDGET_OF_CLIENTS : BUDGET_OF_CLIENT;
}

/* Returns whether the text has a password. */
static bool begin_with_text(Session *s, Str text, bool may_have_password)
{
    s->budget.share = share_for(text);
    SessionPrivate *own = s->own;
    struct Activity *a = &own->activity;
    begin_running(s);
    if (UNLIKELY(text.len > QUERY_TEXT_BYTES)) {
        statement_log_keep_text(s, text);
    }
    char shown[QUERY_TEXT_BYTES];
    size_t len = text.len < QUERY_TEXT_BYTES ? text.len : QUERY_TEXT_BYTES;
    bool hide = may_have_password && text_has_password((Str){text.p, len});
    if (UNLIKELY(hide)) {
        memcpy(shown, text.p, len);
        len = hide_passwords(shown, len);
        text.p = shown;
    }
    spin_lock(&own->activity_lock);
    a->shown++;
    memcpy(a->query, text.p, len);
    a->query_len = (uint32_t)len;
    a->has_hidden = hide;
    a->is_cut = text.len > QUERY_TEXT_BYTES;
    note_active(s, a);
    spin_unlock(&own->activity_lock);
    sampler_note_request(s);
    return hide;
}

void session_running(Session *s, Str text)
{
    (void)begin_with_text(s, text, true);
}

void session_running_prepared(Session *s, Statement *st)
{
    SessionPrivate *own = s->own;
    if (st->shown != own->activity.shown) {
        st->hides_nothing = !begin_with_text(s, st->text, !st->hides_nothing);
        st->shown = own->activity.shown;
        return;
    }
    begin_running(s);
    spin_lock(&own->activity_lock);
    note_active(s, &own->activity);
    spin_unlock(&own->activity_lock);
    sampler_note_request(s);
}

void session_busy(Session *s)
{
    struct Activity *a = &s->own->activity;
    spin_lock(&s->own->activity_lock);
    if (!a->active) {
        change_state(a, true, os_wall_us() - EPOCH_2000_US);
    }
    spin_unlock(&s->own->activity_lock);
    sampler_note_request(s);
}

void session_idle(Session *s)
{
    SessionPrivate *own = s->own;
    own->request.underway = false;
    role_turn_end(&own->role_share);
    timer_disarm(&own->timers, TIMER_STATEMENT);
    int64_t now_us = os_wall_us() - EPOCH_2000_US;
    spin_lock(&own->activity_lock);
    change_state(&own->activity, false, now_us);
    own->activity.block = session_status(s);
    own->activity.role = own->login.role; /* whatever SET ROLE says, as in PostgreSQL */
    own->activity.xact_start_us = own->block.begun ? s->facts.transaction_us : 0;
    spin_unlock(&own->activity_lock);
}

/* ---- hooks of the context ---- */

static void note_wait(SessionPrivate *own, bool waits)
{
    struct Activity *a = &own->activity;
    const int64_t now_us = os_wall_us() - EPOCH_2000_US;
    spin_lock(&own->activity_lock);
    a->waited_us += a->wait_start_us != 0 ? now_us - a->wait_start_us : 0;
    a->wait_start_us = waits && a->active ? now_us : 0;
    spin_unlock(&own->activity_lock);
}

/* lock_timeout: each wait for a lock has the whole of it. */
static void wait_begin(void *owner)
{
    Session *s = owner;
    SessionPrivate *own = s->own;
    /* Relaxed: ctx_wait_begin has just stored it. */
    const WaitEvent event = atomic_load_explicit(&own->tally.waits_for, memory_order_relaxed);
    const bool for_lock = wait_is_for_lock(event);
    note_wait(own, true);
    if (for_lock && own->config.lock_timeout_us != 0) {
        timer_arm(s->engine, &own->timers, TIMER_LOCK, own->config.lock_timeout_us);
    }
    if ((for_lock || event == WAIT_GROUP) && own->role_share.turn == TURN_RUNS) { /* the group may wait for a lock */
        role_turn_yield(&own->role_share);
    }
    if (own->options.wait_begin != NULL) {
        own->options.wait_begin(own->options.owner);
    }
}

static void wait_end(void *owner)
{
    Session *s = owner;
    SessionPrivate *own = s->own;
    timer_disarm(&own->timers, TIMER_LOCK);
    if (own->role_share.turn == TURN_YIELDED) {
        role_turn_resume(&own->role_share);
    }
    if (own->options.wait_end != NULL) {
        own->options.wait_end(own->options.owner);
    }
    note_wait(own, false);
}

static void polled(void *owner)
{
    const SessionOptions *o = &((Session *)owner)->own->options;
    o->poll_hook(o->owner);
}

/* ---- opening ---- */

static Status keep_options(Session *s, const SessionOptions *o)
{
    SessionPrivate *own = s->own;
    const char *address = o->client_address != NULL ? o->client_address : "";
    own->options = *o;
    own->options.settings = NULL;
    own->options.origin.method = o->internal ? LOGIN_INTERNAL : o->origin.method;
    own->options.user = arena_strdup(&own->arena, o->user);
    own->options.database = arena_strdup(&own->arena, o->database);
    own->options.client_address = arena_strdup(&own->arena, address);
    own->options.server_address = o->server_address != NULL ? arena_strdup(&own->arena, o->server_address) : NULL;
    if (o->tls != NULL) {
        NetTls *tls = ARENA_ARRAY(&own->arena, NetTls, 1);
        own->options.tls = tls;
        if (tls != NULL) {
            *tls = *o->tls;
        }
    }
    if (o->certificate.len > 0) {
        own->options.certificate.p = arena_strndup(&own->arena, o->certificate.p, o->certificate.len);
    }
    bool kept = (o->certificate.len == 0 || own->options.certificate.p != NULL) && own->options.user != NULL && own->options.database != NULL && own->options.client_address != NULL &&
                (o->tls == NULL || own->options.tls != NULL) &&
                (o->server_address == NULL || own->options.server_address != NULL);
    return kept ? ST_OK : ctx_nomem(&s->cx, SESSION_ARENA_BYTES);
}

static Session *session_new(Engine *e)
{
    Session *s = mem_alloc0(&e->budget, sizeof *s);
    SessionPrivate *own = mem_alloc0(&e->budget, sizeof *own);
    if (s == NULL || own == NULL) {
        mem_free(&e->budget, s, s != NULL ? sizeof *s : 0);
        mem_free(&e->budget, own, own != NULL ? sizeof *own : 0);
        return NULL;
    }
    s->engine = e;
    s->own = own;
    budget_init(&s->budget, "session", &e->budget, 0, SESSION_QUANTUM);
    s->budget.share = BUDGET_OF_CLIENT;
    arena_init(&own->arena, &s->budget, SESSION_ARENA_BYTES);
    arena_init(&own->scratch, &s->budget, SCRATCH_BYTES);
    err_clear(&s->error);
    ctx_init(&s->cx, &s->error, &s->budget, &own->scratch);
    s->cx.intr = own->timers.intr = &s->intr;
    s->cx.tally = &own->tally;
    own->guard = (GuardOwner){.log = session_log(s),
                              .statement = own->activity.query,
                              .statement_len = &own->activity.query_len,
                              .paths = s->engine->stats.paths,
                              .contains = guard_is_enabled()};
    s->cx.guard = &own->guard;
    s->cx.owner = s->cx.session = s;
    s->cx.wait_begin = wait_begin;
    s->cx.wait_end = wait_end;
    own->temp.ends.budget = &s->budget;
    block_init(s);
    statements_init(s);
    routines_init(s);
    strbuf_init(&own->report, &s->budget);
    spin_init(&own->activity_lock, RANK_LEAF);
    stats_session_init(s);
    return s;
}

/* Frees what session_new and keep_options have made. */
static void session_free(Session *s)
{
    Engine *e = s->engine;
    SessionPrivate *own = s->own;
    arena_done(&own->scratch);
    arena_done(&own->arena);
    budget_done(&s->budget);
    mem_free(&e->budget, own, sizeof *own);
    mem_free(&e->budget, s, sizeof *s);
}

/* Nothing fails before the login, because session_close needs all parts of the session. */
static Status open_session(Session *s, const SessionOptions *o)
{
    s->pid = o->pid;
    statement_log_init(s);
    s->cx.poll_hook = o->poll_hook != NULL ? polled : NULL;
    sys_init(s);
    frames_init(s);
    firewall_cache_init(s);
    references_init(s);
    table_changes_init(s);
    capture_init(s);
    session_running(s, STR_LIT(""));
    s->own->activity.backend_start_us = s->facts.statement_us;
    return GUARDED(&s->cx, session_login(s, o));
}

Status session_open(Ctx *cx, Engine *engine, const SessionOptions *options, Session **out_session)
{
    Session *s = session_new(engine);
    if (s == NULL) {
        return ctx_nomem(cx, sizeof *s);
    }
    if (keep_options(s, options) != ST_OK ||
        session_settings_new(&s->budget, engine->settings, &s->error, &s->settings) != ST_OK) {
        session_free(s);
        return ctx_nomem(cx, SESSION_ARENA_BYTES);
    }
    if (options->origin.protocol == CLIENT_WEBSOCKET) {
        /* The console shows both. A query for them would replace the user's statement in pg_stat_activity. */
        settings_report_role_and_path(s->settings);
    }
    Status st = audit_login(s, options, open_session(s, options));
    if (st != ST_OK) {
        if (cx->err->status == ST_OK) {
            err_copy(cx->err, &s->error);
        }
        session_close(s);
        return st;
    }
    stats_logged_in(s);
    s->own->options.carried = (Str){0};
    if (options->carried.len == 0) {
        cluster_key_check(s);
    }
    *out_session = s;
    return ST_OK;
}

static void drop_text(Session *s)
{
    source_release(s, s->own->simple.text);
    s->own->simple.text = NULL;
    s->own->simple.text_at = s->own->simple.n_values = 0;
}

void session_close(Session *s)
{
    if (s == NULL) {
        return;
    }
    Engine *e = s->engine;
    SessionPrivate *own = s->own;
    role_limits_leave(s); /* its limits must not keep it from cleaning up */
    frames_abandon(s);
    portals_close_all(s, NULL);
    block_abort(s, NULL);
    own->guard.failed = false; /* its temporary tables are dropped all the same */
    temp_end(s);
    parts_session_ends(s);
    block_done(s); /* its advisory locks are free before it is seen to have gone */
    notify_done(s);
    stats_session_rest(s);
    table_changes_rest(s);
    firewall_cache_done(s);
    drop_text(s);
    session_close_statement(s, "");
    statements_drop_all(s);
    text_slots_share(s);
    sessions_remove(e, s); /* by now: who no longer sees it in a database may copy or drop that */
    source_cache_clear(s);
    routines_done(s);
    in_use_reset(s);
    statements_done(s);
    u64map_done(&s->sys.sequences.values);
    references_done(s);
    capture_done(s);
    table_changes_rest(s);
    notices_done(s);
    facts_done(s);
    if (s->view.catalog != NULL) {
        cat_reads_done(&own->reads.set);
        catalog_view_done(&s->view);
    }
    session_settings_free(s->settings);
    strbuf_done(&own->report);
    strbuf_done(&own->log.long_text);
    session_free(s);
}

/* ---- small things ---- */

int32_t session_pid(const Session *s)
{
    return s->pid;
}

bool session_has_only_begun(const Session *s)
{
    return s->own->block.state == BLOCK_OPEN && s->txn == NULL && s->own->config.transaction_timeout_us == 0;
}

char session_status(const Session *s)
{
    BlockState state = s->own->block.state;
    return state == BLOCK_FAILED ? 'E' : state == BLOCK_OPEN ? 'T' : 'I';
}

Lsn session_gate(const Session *s)
{
    return s->txn != NULL ? lsn_max(s->own->block.gate, txn_gate(s->txn)) : s->own->block.gate;
}

bool session_next_report(Session *s, const char **out_name, const char **out_value)
{
    strbuf_reset(&s->own->report);
    bool more = settings_next_report(s->settings, out_name, &s->own->report);
    if (UNLIKELY(s->engine->cluster != NULL) && !more && cluster_map_has_changed(s, &s->own->report)) {
        *out_name = "rustdb_map_version";
        more = true;
    }
    *out_value = s->own->report.p;
    return more;
}

Ctx *session_ctx(Session *s)
{
    return &s->cx;
}

const SessionFacts *session_facts(const Session *s)
{
    return &s->facts;
}

bool session_keepalive(const Session *s, uint64_t *io_seen, SessionKeepalive *out)
{
    uint64_t serial = settings_serial(s->settings);
    if (LIKELY(*io_seen == serial)) {
        return false;
    }
    *io_seen = serial;
    *out = (SessionKeepalive){.idle_s = (int)setting_i64(s->settings, SETTING_tcp_keepalives_idle),
                              .interval_s = (int)setting_i64(s->settings, SETTING_tcp_keepalives_interval),
                              .count = (int)setting_i64(s->settings, SETTING_tcp_keepalives_count),
                              .user_timeout_ms = (int)setting_i64(s->settings, SETTING_tcp_user_timeout)};
    return true;
}

bool session_needs_client(const Session *s)
{
    return setting_i64(s->settings, SETTING_client_connection_check_interval) > 0;
}

void session_rest(Session *s)
{
    SessionPrivate *own = s->own;
    const bool is_short = budget_surplus(&s->budget) == 0 || governor_is_short(s->engine->governor);
    if (!is_short) {
        text_slots_share(s);
    }
    source_cache_clear(s);
    if (own->cluster.coordinator != NULL) {
        distribution(s)->rest(s);
    }
    plans_forget_rested(s);
    if (is_short) {
        routines_forget(s);
        kept_plans_drop_unused(s);
    }
    stats_session_rest(s);
    table_changes_rest(s);
    txn_rest_home(&own->block.last_txn);
    statements_free_spares(s);
    arena_done(&own->scratch);
    arena_init(&own->scratch, &s->budget, SCRATCH_BYTES);
    strbuf_done(&own->report);
    strbuf_init(&own->report, &s->budget);
    statement_log_forget_text(s);
    budget_trim(&s->budget);
}

/* ---- the simple protocol ---- */

static void begin_text(Session *s, Str text)
{
    session_settings_refresh(s->settings);
    session_enter(s);
    drop_text(s);
    session_running(s, text);
    session_close_statement(s, ""); /* as PostgreSQL does */
}

Status session_submit(Session *s, const char *text, size_t len)
{
    begin_text(s, (Str){text, len});
    const Status st = SESSION_GUARDED(s, source_cached(s, (Str){text, len}, &s->own->simple.text));
    return session_leave_parsed(s, (Str){text, len}, st);
}

Status session_submit_with(Session *s, const char *text, size_t len, SessionValue *values, uint32_t n_values)
{
    begin_text(s, (Str){text, len});
    s->own->simple.values = values;
    s->own->simple.n_values = n_values;
    const Status st = SESSION_GUARDED(s, source_parameterized(s, (Str){text, len}, &s->own->simple.text));
    return session_leave_parsed(s, (Str){text, len}, st);
}

bool portal_is_last(const Portal *p)
{
    return p->ends_text;
}

/* Data exceptions, errors of names and types, what is not supported: not those of locks, memory, interrupts. */
static bool is_about_the_text(const Error *err)
{
    return memcmp(err->sqlstate, "22", 2) == 0 || memcmp(err->sqlstate, "42", 2) == 0 ||
           memcmp(err->sqlstate, "0A", 2) == 0;
}

bool source_is_tried_plain(const Source *source, const Error *err)
{
    return source->n_params > 0 && is_about_the_text(err);
}

static Status next_statement(Session *s, Portal **out_portal)
{
    SessionPrivate *own = s->own;
    if (own->simple.portal != NULL) {
        portal_close(s, own->simple.portal);
    }
    if (own->simple.text == NULL || own->simple.text_at == own->simple.text->n) {
        return ST_END;
    }
    Statement *st = &own->simple.text->statements[own->simple.text_at++];
    if (own->simple.text_at > 1) {
        /* A text of several statements runs only once, and their plans together may be more than there is memory. */
        statement_forget_plan(s, st - 1);
        int64_t begun_us = s->facts.statement_us;
        session_running(s, st->text);
        s->facts.statement_us = begun_us; /* one time for the whole text */
    }
    if (own->simple.text->n > 1 && own->block.state == BLOCK_NONE) {
        own->block.state = BLOCK_IMPLICIT;
    }
    TRY(block_admits(s, st->tree));
    session_close_portal(s, ""); /* as PostgreSQL does, which runs a simple text in it */
    Status status = portal_open(s, NULL, st, own->simple.values, own->simple.n_values, out_portal);
    if (status == ST_PROTOCOL_VIOLATION && st->plan != NULL && own->simple.n_values == 0) { /* no Bind is to blame */
        err_clear(&s->error);
        return err_set(&s->error, ST_UNDEFINED_PARAMETER, "there is no parameter $%u", st->plan->logical->n_params);
    }
    if (status != ST_OK && source_is_tried_plain(own->simple.text, &s->error)) {
        /* What is wrong with a literal is said of the literal, where it stands. */
        err_clear(&s->error);
        TRY(source_plain(s, &own->simple.text));
        status = portal_open(s, NULL, &own->simple.text->statements[0], NULL, 0, out_portal);
    }
    TRY(status);
    own->simple.portal = *out_portal;
    own->simple.portal->ends_text = own->simple.text_at == own->simple.text->n;
    return ST_OK;
}

Status session_next_statement(Session *s, Portal **out_portal)
{
    session_enter(s);
    return session_leave(s, SESSION_GUARDED(s, next_statement(s, out_portal)));
}

Status session_end_of_batch(Session *s)
{
    SessionPrivate *own = s->own;
    BlockState state = own->block.state;
    Status st = ST_OK;
    session_enter(s);
    drop_text(s);
    if (own->simple.portal != NULL) {
        portal_close(s, own->simple.portal);
    }
    if (state == BLOCK_NONE || state == BLOCK_IMPLICIT) {
        st = own->block.begun ? SESSION_GUARDED(s, block_commit(s, NULL)) : ST_OK;
        own->block.state = BLOCK_NONE;
        portals_drop(s, 0, NULL);
    }
    arena_reset(&own->scratch);
    session_idle(s);
    return session_leave(s, st);
}
