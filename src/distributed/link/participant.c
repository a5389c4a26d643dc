/*
 * distributed/link/participant.c: a session that serves the session of another group: its messages, its transaction and its calls.
 *
 * Key idea: a participant undoes nothing by itself. After a failed request it waits for the coordinator to name the savepoint, or to
 * end the transaction. So an error in rows that were computed ahead, and are never read, has no effect.
 */
#include "catalog/upgrade/features.h"
#include "distributed/home/home.h"
#include "distributed/link/callback.h"
#include "distributed/link/notifications.h"
#include "distributed/link/participant_int.h"
#include "session/cluster/served.h"
#include "session/replica/replica.h"
#include "session/worker.h"
#include "txn/distributed.h"
#include "txn/serial/serial.h"

Origin session_origin(const Session *s)
{
    const Participant *p = s->own->cluster.participant;
    if (p != NULL) {
        return (Origin){p->origin_group, p->origin_pid,
                        atomic_load_explicit(&p->origin_transaction_us, memory_order_relaxed)};
    }
    spin_lock(&s->own->activity_lock);
    const int64_t transaction_us = s->own->activity.xact_start_us;
    spin_unlock(&s->own->activity_lock);
    return (Origin){session_group(s), s->pid, transaction_us};
}

/* ---- the transaction ---- */

/* After the end of the transaction, whoever has ended it. Settings that its triggers have changed were never the coordinator's. */
static Status leave(Participant *p)
{
    Session *s = p->session;
    participant_close_runs(s);
    if (s->own->block.begun || s->own->block.state != BLOCK_NONE) {
        block_abort(s, NULL);
    }
    home_notifications_end(s);
    p->is_joined = p->has_been_called = false;
    spin_lock(&p->lock);
    p->exported = (Ts){0};
    spin_unlock(&p->lock);
    if (p->settings_serial != settings_serial(s->settings)) {
        TRY(setting_reset_all(s->settings, &s->error));
        p->settings_serial = settings_serial(s->settings);
    }
    return ST_OK;
}

/* Until the message is served, a switchover waits as if the transaction were open. Its end may still have to be confirmed and told. */
static void owe_answer(Participant *p)
{
    if (!p->owes_answer) {
        p->owes_answer = true;
        engine_owe_answer(p->engine);
    }
}

static bool can_say_held(const Participant *p)
{
    return feature_is_active(p->engine->catalog, FEATURE_SHARD_LOCKS);
}

/* Serves STEP_BEGIN: leaves any earlier transaction and begins the coordinator's, unless a switchover holds it back. */
static Status serve_begin(Participant *p, WireReader *r)
{
    Session *s = p->session;
    Block *b = &s->own->block;
    const unsigned isolation = wire_take_u8(r);
    const bool validates = wire_take_u8(r) != 0;
    TRY(wire_check(&s->cx, r, isolation <= ISOLATION_READ_UNCOMMITTED && p->takes_state));
    TRY(p->is_joined ? leave(p) : ST_OK);
    const bool says_held = can_say_held(p);
    session_enter(s);
    TRY(!says_held && engine_is_held(p->engine) ? session_await_admission(s) : ST_OK);
    block_begin(s);
    b->isolation = (Isolation)isolation;
    b->read_only = p->applied.is_read_only;
    b->state = BLOCK_OPEN;
    const Status st = block_need(s);
    /* Only now, when a switchover that begins later would see the transaction and wait for it. */
    p->is_held = says_held && engine_is_held(p->engine);
    if (p->is_held) {
        block_abort(s, NULL);
        return ST_CANNOT_CONNECT_NOW;
    }
    TRY(st);
    if (b->isolation == ISOLATION_SERIALIZABLE && !validates) {
        txn_forgo_validation(s->txn);
    }
    owe_answer(p);
    p->is_joined = true;
    p->joined_at = b->n_ended;
    return ST_OK;
}

static Status serve_end(Participant *p, WireReader *r)
{
    (void)r;
    return leave(p);
}

static Status release_down_to(Session *s, size_t n)
{
    while (s->own->block.savepoints.n > n) {
        TRY(block_inner_end(s, false, NULL));
    }
    return ST_OK;
}

static Status serve_savepoint(Participant *p, WireReader *r)
{
    Session *s = p->session;
    const uint32_t count = wire_take_u32(r);
    const size_t n_kept = p->kept_savepoints + (count & ~(uint32_t)SAVEPOINT_ONLY_RELEASES);
    TRY(wire_check(&s->cx, r, n_kept <= s->own->block.savepoints.n));
    TRY(release_down_to(s, n_kept));
    return (count & SAVEPOINT_ONLY_RELEASES) != 0 ? ST_OK : block_inner_begin(s);
}

/* The events of a change whose rows are still coming stay queued. */
static Status serve_rollback_to(Participant *p, WireReader *r)
{
    Session *s = p->session;
    const Block *b = &s->own->block;
    Frame *frame = s->own->frame;
    const uint64_t events_from = frame->events_from;
    const size_t at = p->kept_savepoints + wire_take_u32(r);
    TRY(wire_check(&s->cx, r, at < b->savepoints.n));
    TRY(release_down_to(s, at + 1));
    frame->events_from = b->savepoints.v[at].deferred.queued;
    atomic_store_explicit(&s->cx.intr_masked, UINT32_MAX, memory_order_relaxed); /* relaxed: own thread reads it */
    const Status st = block_inner_end(s, true, NULL);
    frame->events_from = events_from;
    return st;
}

static Status begin_statement(Participant *p)
{
    Session *s = p->session;
    p->flags |= ANSWER_SPOILED; /* if it fails */
    p->has_been_called = true;
    TRY(txn_await_definitions(&s->cx, s->engine->txns));
    TRY(session_prepare(s));
    return block_statement(s, NULL);
}

static Status serve_settle(Participant *p, WireReader *r)
{
    Session *s = p->session;
    (void)r;
    TRY(begin_statement(p));
    TRY(references_settle(s));
    TRY(references_settle_deferred(s));
    deferred_back_to(s, (DeferredMark){0}); /* no rollback to a savepoint can follow */
    return ST_OK;
}

/* ---- calls ---- */

/* What the handler has begun outside of the coordinator's transaction ends with the call. */
static Status end_own_transaction(Participant *p, Status st)
{
    Session *s = p->session;
    if (participant_is_joined(p) || !s->own->block.begun || s->own->guard.failed) {
        return st;
    }
    if (st == ST_OK) {
        return block_commit(s, NULL);
    }
    frame_name_types(s);
    block_abort(s, NULL);
    return st;
}

static Status serve_call(Participant *p, WireReader *r)
{
    Session *s = p->session;
    const unsigned kind = wire_take_u8(r);
    CallHandler *handler = call_handler(kind);
    const bool is_outside = (wire_take_u8(r) & CALL_OUTSIDE) != 0;
    const Str request = wire_take_rest(r);
    TRY(wire_check(&s->cx, r, handler != NULL && (is_outside || participant_is_joined(p))));
    ASSERT(handler != NULL);
    const bool was_joined = participant_is_joined(p);
    p->has_read |= call_needs_lead(kind);
    TRY(is_outside ? ST_OK : begin_statement(p));
    StrBuf answer;
    strbuf_init(&answer, &s->budget);
    Status st = handler(s, request, &answer);
    st = end_own_transaction(p, st == ST_OK && answer.failed ? ctx_nomem(&s->cx, answer.len) : st);
    p->flags |= was_joined && !participant_is_joined(p) ? ANSWER_SPOILED : 0u; /* if it has failed */
    if (st == ST_OK) {
        wire_put_u8(&p->items, ITEM_BYTES);
        strbuf_append(&p->items, answer.p, answer.len);
    }
    strbuf_done(&answer);
    return st;
}

static Status serve_cancel(Participant *p, WireReader *r)
{
    const uint64_t id = wire_take_u64(r), request = wire_take_u64(r);
    TRY(wire_check(&p->session->cx, r, request != 0));
    wire_put_u8(&p->items, ITEM_BYTES);
    wire_put_u8(&p->items, participants_cancel(p->engine, id, request));
    return ST_OK;
}

/* ---- steps ---- */

static Status serve_settings(Participant *p, WireReader *r)
{
    Session *s = p->session;
    if (p->is_nested) {
        return session_state_borrow_settings(s, r);
    }
    const bool was_in_step = p->settings_serial == settings_serial(s->settings);
    TRY(session_state_take_settings(s, r));
    p->settings_serial = was_in_step ? settings_serial(s->settings) : 0;
    return ST_OK;
}

static Status serve_text(Participant *p, WireReader *r)
{
    const Str text = wire_take_field(r);
    TRY(wire_check(&p->session->cx, r, text.p != NULL));
    session_running(p->session, text);
    session_awaits_request(p->session);
    return ST_OK;
}

static Status serve_context(Participant *p, WireReader *r)
{
    TRY(session_state_take_context(p->session, r, &p->applied));
    atomic_store_explicit(&p->origin_transaction_us, p->applied.transaction_us, memory_order_relaxed);
    p->takes_state = true;
    return ST_OK;
}

static Status serve_options(Participant *p, WireReader *r)
{
    p->calling.is_allowed = wire_take_u8(r) != 0 && participant_is_joined(p);
    p->session->sys.trigger_depth = (int32_t)(wire_take_u32(r) & INT16_MAX);
    return wire_check(&p->session->cx, r, true);
}

static const struct {
    StepHandler *serve;
    bool needs_transaction;
    bool is_never_nested;
} STEPS[STEP_KINDS] = {
    [STEP_SETTINGS] = {serve_settings, false, false},
    [STEP_TEXT] = {serve_text, false, false},
    [STEP_CONTEXT] = {serve_context, false, false},
    [STEP_BEGIN] = {serve_begin, false, true},
    [STEP_SNAPSHOT] = {serve_snapshot, true, true},
    [STEP_SAVEPOINT] = {serve_savepoint, true, false},
    [STEP_ROLLBACK_TO] = {serve_rollback_to, true, false},
    [STEP_END] = {serve_end, false, true},
    [STEP_FRAGMENT] = {serve_fragment, false, false},
    [STEP_CLOSE] = {serve_close, false, false},
    [STEP_DROP_VIEW] = {serve_drop_view, false, false},
    [STEP_TEMPORARIES] = {serve_temporaries, false, false},
    [STEP_CALL] = {serve_call, false, false},
    [STEP_FLOOR] = {serve_floor, true, false},
    [STEP_OPEN] = {serve_open, true, false},
    [STEP_FEED] = {serve_feed, true, false},
    [STEP_START] = {serve_start, true, false},
    [STEP_FETCH] = {serve_fetch, true, false},
    [STEP_SETTLE] = {serve_settle, true, true},
    [STEP_EXPORT] = {serve_export, true, false},
    [STEP_IMPORT] = {serve_import, true, false},
    [STEP_CANCEL] = {serve_cancel, false, false},
    [STEP_OPTIONS] = {serve_options, false, false},
};

/* Up to the end of the message, or to STEP_REQUEST or STEP_RESUME. */
static Status serve_steps(Participant *p, WireReader *r, bool in_request)
{
    while (r->left.len > 0 && (in_request || (r->left.p[0] != STEP_REQUEST && r->left.p[0] != STEP_RESUME))) {
        const uint8_t step = wire_take_u8(r);
        const bool is_known = step < STEP_KINDS && STEPS[step].serve != NULL && (step > STEP_REQUEST) == in_request &&
                              !(p->is_nested && STEPS[step].is_never_nested);
        TRY(wire_check(&p->session->cx, r, is_known && (!STEPS[step].needs_transaction || participant_is_joined(p))));
        ASSERT(is_known);
        TRY(STEPS[step].serve(p, r));
    }
    return ST_OK;
}

/* ---- requests ---- */

static void set_running(Participant *p, uint64_t request)
{
    spin_lock(&p->lock);
    p->running = request;
    if (request != 0 && p->cancelled == request) {
        atomic_fetch_or(&p->session->intr, INTR_CANCEL);
    }
    spin_unlock(&p->lock);
}

static Status take_request(Participant *p, WireReader *r, uint64_t *out_request)
{
    const bool is_request = wire_take_u8(r) == STEP_REQUEST;
    *out_request = wire_take_u64(r);
    return wire_check(&p->session->cx, r, is_request && *out_request != 0);
}

static Status serve_work(Participant *p, uint64_t request, WireReader *r)
{
    Session *s = p->session;
    p->has_work = r->left.len > 0;
    p->calling = (Calling){.first_savepoint = s->own->block.savepoints.n};
    s->sys.trigger_depth = 0;
    set_running(p, request);
    TRY(serve_steps(p, r, true));
    TRY(callback_finish(s));
    return p->items.failed ? ctx_nomem(&s->cx, p->items.len) : ST_OK;
}

static Status serve_request(Participant *p, WireReader *r)
{
    Session *s = p->session;
    uint64_t request = 0;
    p->has_begun_request = true;
    TRY(take_request(p, r, &request));
    session_enter(s);
    interrupts_statement_begins(s);
    session_busy(s);
    if (p->takes_state) {
        session_state_apply(s, &p->applied);
    } else {
        s->facts.statement_us = os_wall_us() - EPOCH_2000_US;
    }
    const Status st = serve_work(p, request, r);
    if (participant_is_joined(p)) {
        txn_statement_end(s->txn);
    }
    return st;
}

static Status put_notification(void *out, Str channel, Str payload)
{
    wire_put_u8(out, ITEM_NOTIFY);
    wire_put_field(out, channel);
    wire_put_field(out, payload);
    return ST_OK;
}

void participant_put_notices(Session *s, StrBuf *out)
{
    for (SessionNotice notice; session_next_notice(s, &notice);) {
        wire_put_u8(out, ITEM_NOTICE);
        wire_put_field(out, str_from(notice.severity));
        wire_put_error(out, &notice.error);
    }
}

/* During a callback the notifications stay, because the savepoints of the trigger count them. */
static void put_head(Participant *p, bool has_failed, StrBuf *out)
{
    Session *s = p->session;
    const bool is_joined = participant_is_joined(p);
    unsigned flags = has_failed ? p->flags | ANSWER_FINAL : p->flags & ~(unsigned)ANSWER_SPOILED;
    if (is_joined) {
        flags |=
            ANSWER_JOINED | (txn_id(s->txn).v != 0 ? ANSWER_WRITTEN : 0u) |
            (txn_has_reads(s->txn) ? ANSWER_HAS_READS : 0u) |
            (check_queue_end(&s->own->references.deferred.events) > 0 || capture_has_outbox(s) ? ANSWER_DEFERRED : 0u);
    }
    wire_put_u8(out, flags);
    wire_put_u32(out, is_joined ? txn_last_command(s->txn) : 0);
    const size_t begin = wire_field_begin(out);
    participant_put_notices(s, out);
    out->failed |= !p->is_nested && notify_hand_over(s, put_notification, out) != ST_OK;
    wire_field_end(out, begin);
}

/*
 * Waits until all that the answer reveals is durable, and has a majority confirm that this engine still leads. The
 * confirmation is needless if the transaction has written here, because its commit will prove the leadership. It is
 * also needless if the gate has become durable since the request arrived.
 */
static Status pass_gate(Participant *p, Lsn log_end, bool has_failed)
{
    Session *s = p->session;
    const ShardLinks *links = p->engine->links;
    const Lsn gate = session_gate(s);
    TRY(wal_wait(&s->cx, engine_store(p->engine), gate));
    const bool will_prove = participant_is_joined(p) && txn_id(s->txn).v != 0;
    const bool needs_proof = has_failed || ((p->has_read || p->has_read_alone) && !will_prove);
    if (!needs_proof || links->confirm_lead == NULL || !lsn_le(gate, log_end)) {
        return ST_OK;
    }
    const int64_t staleness_ms =
        has_failed || p->has_read ? 0 : setting_i64(s->settings, SETTING_cluster_max_staleness);
    return links->confirm_lead(links->arg, &s->cx, 1000 * staleness_ms);
}

static void put_failure(Participant *p, Status st)
{
    Session *s = p->session;
    if (s->error.status == ST_OK) {
        (void)err_set(&s->error, st, NULL);
    }
    if (s->txn != NULL) {
        frame_name_types(s);
    }
    if (p->items.failed) {
        strbuf_reset(&p->items);
    }
    wire_put_u8(&p->items, ITEM_ERROR);
    wire_put_error(&p->items, &s->error);
    err_clear(&s->error);
}

static Status answer(Participant *p, Ctx *cx, Status st, Lsn log_end, StrBuf *head)
{
    Session *s = p->session;
    set_running(p, 0);
    session_awaits_request(s);
    interrupts_forget(s);
    if (st != ST_OK) {
        put_failure(p, st);
    }
    TRY(p->has_work ? pass_gate(p, log_end, st != ST_OK) : ST_OK);
    if (!p->is_nested) { /* see put_head */
        TRY(participant_send_notifications(cx, p));
    }
    strbuf_reset(head);
    put_head(p, st != ST_OK, head);
    const Str parts[] = {strbuf_str(head), strbuf_str(&p->items)};
    TRY(head->failed || p->items.failed ? ctx_nomem(cx, head->len) : ST_OK);
    return wire_send(cx, p->engine, p->channel, parts, ARRAY_LEN(parts));
}

/* The coordinator takes the participant's end for the loss of its group. */
static bool ends_participant(Participant *p, Status st)
{
    return session_ends_with(st) || p->is_out_of_step || (st != ST_OK && engine_state(p->engine, NULL) != ST_OK);
}

/*
 * Tells the coordinator that a switchover holds the request back (STEP_HELD). If the request merely waited here, it
 * would be lost with the leadership, and the coordinator could not know that it had no effect.
 */
static Status say_held(const Participant *p)
{
    const char step = STEP_HELD;
    Error ignored;
    Ctx cx; /* without interrupts, because the participant may have been terminated already */
    err_clear(&ignored);
    ctx_init(&cx, &ignored, &p->engine->budget, NULL);
    return wire_send(&cx, p->engine, p->channel, &(Str){&step, 1}, 1);
}

static Status sit_out_switchover(Participant *p)
{
    err_clear(&p->session->error);
    if (say_held(p) == ST_OK) {
        (void)!session_await_admission(p->session); /* However the wait ends, the participant ends too. */
    }
    return ST_CONNECTION_FAILURE;
}

/* K4: a request may be on its way, or unread, when a deposed engine closes the channel. That request is held too. */
static void hold_unread_request(const Participant *p)
{
    if (engine_is_held(p->engine) && !p->is_held && !p->is_joined && !p->has_begun_request && can_say_held(p)) {
        (void)!say_held(p);
    }
}

static void begin_message(Participant *p)
{
    p->flags = 0;
    p->has_read = p->has_read_alone = p->has_work = false;
    strbuf_reset(&p->items);
}

/* A failure ends the participant. */
static Status serve_message(Participant *p, Ctx *cx, WireReader *r, StrBuf *head)
{
    Session *s = p->session;
    const Lsn log_end = wal_end(engine_store(p->engine));
    begin_message(p);
    if (p->is_joined) {
        owe_answer(p);
    }
    Status st = SESSION_GUARDED(s, serve_steps(p, r, false));
    if (p->is_held) {
        return sit_out_switchover(p);
    }
    if (st != ST_OK) {
        p->flags = ANSWER_FATAL;
    } else if (r->left.len > 0) {
        st = SESSION_GUARDED(s, serve_request(p, r));
    } else {
        return ST_OK;
    }
    TRY(p->is_out_of_step ? ST_CONNECTION_FAILURE : ends_participant(p, st) ? st : answer(p, cx, st, log_end, head));
    TRY((p->flags & ANSWER_FATAL) != 0 ? st : ST_OK);
    return p->is_joined && !participant_is_joined(p) ? SESSION_GUARDED(s, leave(p)) : ST_OK;
}

bool participant_keeps_event_order(const Session *s)
{
    return s->own->cluster.participant->applied.keeps_event_order;
}

/* ---- during a callback ---- */

/* It runs under the role that the coordinator names, and may settle the checks of earlier nested requests. */
static Status serve_nested_request(Participant *p, WireReader *r)
{
    Session *s = p->session;
    const FrameOptions options = {.snapshot = FRAME_VOLATILE, .role = p->applied.role, .becomes_user = true};
    Frame *frame = NULL;
    uint64_t request = 0;
    TRY(take_request(p, r, &request));
    interrupts_statement_begins(s);
    txn_raise_command(s->txn, p->applied.last_command);
    TRY(frame_push(s, &options, &frame));
    frame->events_from = frame->parent->events_from;
    frame->caller = p->applied.caller;
    return frame_pop(frame, serve_work(p, request, r));
}

static Status serve_nested(Participant *p, WireReader *r, StrBuf *head)
{
    const Lsn log_end = wal_end(engine_store(p->engine));
    begin_message(p);
    const Status st = SESSION_GUARDED(p->session, serve_nested_request(p, r));
    TRY(ends_participant(p, st) ? (st != ST_OK ? st : ST_CONNECTION_FAILURE) : ST_OK);
    return answer(p, p->cx, st, log_end, head);
}

static Status await_reply(Participant *p, StrBuf *inbox, StrBuf *head, WireReader *r)
{
    Session *s = p->session;
    TRY(wire_send(p->cx, p->engine, p->channel, &(Str){inbox->p, inbox->len}, 1));
    for (bool is_reply = false; !is_reply;) {
        strbuf_reset(inbox);
        TRY(wire_receive(p->cx, p->channel, inbox));
        *r = (WireReader){.left = strbuf_str(inbox)};
        TRY(serve_steps(p, r, false));
        is_reply = r->left.len > 0 && r->left.p[0] == STEP_RESUME;
        TRY(r->left.len > 0 && !is_reply ? serve_nested(p, r, head) : ST_OK);
    }
    (void)wire_take_u8(r);
    const uint64_t request = wire_take_u64(r);
    txn_raise_command(s->txn, wire_take_u32(r));
    TRY(wire_check(&s->cx, r, request != 0));
    interrupts_statement_begins(s);
    session_busy(s);
    set_running(p, request);
    return release_down_to(s, p->kept_savepoints);
}

/* What nested requests overwrite. */
typedef struct Suspended {
    AppliedState applied;
    StrBuf items;
    unsigned flags;
    bool has_read, has_read_alone, is_nested;
    Calling calling;
    size_t kept_savepoints;
    int32_t trigger_depth;
} Suspended;

static Suspended suspend(Participant *p)
{
    Session *s = p->session;
    const Suspended outer = {p->applied,   p->items,   p->flags,           p->has_read,         p->has_read_alone,
                             p->is_nested, p->calling, p->kept_savepoints, s->sys.trigger_depth};
    strbuf_init(&p->items, &s->budget);
    p->is_nested = p->has_been_called = true;
    p->kept_savepoints = s->own->block.savepoints.n;
    return outer;
}

static void resume(Participant *p, const Suspended *outer)
{
    strbuf_done(&p->items);
    p->applied = outer->applied;
    p->items = outer->items;
    p->flags = outer->flags | ANSWER_SPOILED; /* if it fails */
    p->has_read = outer->has_read;
    p->has_read_alone = outer->has_read_alone;
    p->has_work = true;
    p->calling = outer->calling;
    p->calling.has_told_savepoints = p->kept_savepoints > p->calling.first_savepoint;
    p->calling.undone = 0;
    p->is_nested = outer->is_nested;
    p->kept_savepoints = outer->kept_savepoints;
    p->session->sys.trigger_depth = outer->trigger_depth;
}

Status participant_call_back(Participant *p, StrBuf *io_message, WireReader *out_items)
{
    Session *s = p->session;
    StrBuf head;
    ASSERT(p->calling.is_allowed && participant_is_joined(p)); /* K6 */
    const Suspended outer = suspend(p);
    strbuf_init(&head, &s->budget);
    const Status st = p->is_out_of_step ? ST_CONNECTION_FAILURE : await_reply(p, io_message, &head, out_items);
    strbuf_done(&head);
    resume(p, &outer);
    p->is_out_of_step = st != ST_OK;
    if (st == ST_OK || session_ends_with(st)) {
        return st;
    }
    log_error(p->engine->log, LOG_DEBUG, s->error.status != ST_OK ? &s->error : p->cx->err, "calling back");
    err_clear(&s->error);
    return err_set(&s->error, ST_ADMIN_SHUTDOWN, NULL); /* which no exception block catches */
}

/* ---- life ---- */

static void interrupted(void *participant, uint32_t bits)
{
    Participant *p = participant;
    atomic_fetch_or(&p->intr, bits & (INTR_TERMINATE | INTR_SHUTDOWN));
    if (atomic_load(&p->intr) != 0 && p->end_channel != NULL) {
        p->end_channel(p->channel);
    }
}

typedef struct Login {
    Oid database;
    CatObject role, object;
} Login;

static Status find_names(void *login, Ctx *cx, CatView *v)
{
    Login *l = login;
    TRY(catalog_object(cx, v, CAT_ROLE, OID_ADMIN, &l->role));
    return l->database != 0 ? catalog_object(cx, v, CAT_DATABASE, l->database, &l->object) : ST_OK;
}

static Status open_session(Participant *p, Ctx *cx, Oid database)
{
    Login l = {.database = database};
    TRY(engine_transact(cx, p->engine, find_names, &l, NULL));
    if (database != 0 && l.object.oid == 0) { /* its creation may be decided, and not have arrived here */
        TRY(txn_await_definitions(cx, p->engine->txns));
        TRY(engine_transact(cx, p->engine, find_names, &l, NULL));
    }
    if (database != 0 && l.object.oid == 0) {
        return err_set(cx->err, ST_INVALID_CATALOG_NAME, "database with OID %u does not exist in group %u", database,
                       p->engine->links->here);
    }
    const SessionOptions o = {.user = l.role.name,
                              .database = database != 0 ? l.object.name : "",
                              .application_name = "group participant",
                              WORKER_SETTINGS("transaction_timeout", "0"), /* already during the login */
                              .pid = engine_new_pid(p->engine),
                              .owner = p,
                              .interrupted = interrupted,
                              .notified = home_listener_notified,
                              .internal = true};
    return session_open(cx, p->engine, &o, &p->session);
}

static Status serve_hello(Participant *p, Ctx *cx, WireReader *r)
{
    const bool is_hello = wire_take_u8(r) == STEP_HELLO && wire_take_u32(r) == LINK_FORMAT;
    p->id = wire_take_u64(r);
    p->origin_group = wire_take_u32(r);
    p->origin_pid = (int32_t)wire_take_u32(r);
    const Oid database = wire_take_u32(r);
    TRY(wire_check(cx, r, is_hello));
    TRY(open_session(p, cx, database));
    Session *s = p->session;
    ASSERT(s != NULL);
    mutex_lock(&p->engine->sessions_mutex); /* for session_origin */
    s->own->cluster.participant = p;
    mutex_unlock(&p->engine->sessions_mutex);
    u64map_init(&p->views, &s->budget);
    u64map_init(&p->runs, &s->budget);
    u64map_init(&p->temporaries.hashes, &s->budget);
    strbuf_init(&p->items, &s->budget);
    const Status st = session_state_begin(s);
    if (st != ST_OK) {
        err_copy(cx->err, &s->error);
        return st;
    }
    p->settings_serial = settings_serial(s->settings);
    return participants_add(p, cx->err);
}

static Status refuse_hello(Participant *p, Ctx *cx, Status st, StrBuf *out)
{
    wire_put_u8(out, ANSWER_FATAL | ANSWER_FINAL);
    wire_put_u32(out, 0);
    wire_put_field(out, STR_LIT(""));
    wire_put_u8(out, ITEM_ERROR);
    wire_put_error(out, cx->err);
    if (!out->failed && !ends_participant(p, st)) {
        (void)!wire_send(cx, p->engine, p->channel, &(Str){out->p, out->len}, 1);
    }
    return st;
}

static void set_idle(Participant *p, bool is_idle)
{
    spin_lock(&p->lock);
    p->is_idle = is_idle;
    spin_unlock(&p->lock);
}

/* Once the participant has a session, the watcher passes the caller's interrupts on. */
static void choose_interrupts(Participant *p)
{
    p->cx->intr = p->session != NULL && p->engine->has_threads ? &p->intr : p->stop;
}

/* Receives one message and serves it. Returns ST_END if the participant has ended and its channel is now a spare. */
static Status serve_next(Participant *p)
{
    Ctx *cx = p->cx;
    choose_interrupts(p);
    strbuf_reset(&p->inbox);
    TRY(wire_receive(cx, p->channel, &p->inbox));
    WireReader r = {.left = strbuf_str(&p->inbox)};
    if (p->session != NULL) {
        set_idle(p, false);
        TRY(ctx_interrupted(cx));
        TRY(wire_is_step(r.left, STEP_BYE) ? ST_END : ST_OK);
    } else if (wire_is_step(r.left, STEP_PING)) {
        TRY(engine_state(p->engine, cx->err)); /* A deposed engine must not pass the test. */
        return wire_send(cx, p->engine, p->channel, &r.left, 1);
    } else {
        const Status st = serve_hello(p, cx, &r);
        TRY(st != ST_OK ? refuse_hello(p, cx, st, &p->head) : ST_OK);
        ASSERT(p->session != NULL);
        choose_interrupts(p);
    }
    const Status st = serve_message(p, cx, &r, &p->head);
    if (p->owes_answer) {
        p->owes_answer = false;
        engine_note_answered(p->engine);
    }
    TRY(st);
    p->has_begun_request = false;
    arena_reset(&p->session->own->scratch);
    session_idle(p->session);
    if (!p->is_joined) {
        wire_shrink(&p->inbox);
        wire_shrink(&p->items);
    }
    set_idle(p, !p->is_joined);
    return ST_OK;
}

static void close_session(Participant *p)
{
    Session *s = p->session;
    participants_remove(p);
    frames_abandon(s);
    participant_close_runs(s);
    fragment_plans_done(s, &p->plans);
    u64map_done(&p->views);
    u64map_done(&p->runs);
    u64map_done(&p->temporaries.hashes);
    strbuf_done(&p->items);
    home_notifications_end(s);
    session_close(s);
    home_listener_free(p->engine, p->listener);
}

/* NULL: no memory. */
static Participant *participant_new(const ServedChannel *served, const _Atomic uint32_t *stop)
{
    Engine *e = served->engine;
    Participant *p = mem_alloc0(&e->budget, sizeof *p);
    if (p != NULL) {
        p->engine = e;
        p->channel = served->channel;
        p->end_channel = served->end;
        p->stop = stop;
        spin_init(&p->lock, RANK_LEAF);
        strbuf_init(&p->inbox, &e->budget);
        strbuf_init(&p->head, &e->budget);
    }
    return p;
}

void participant_end(ServedChannel *served)
{
    Participant *p = served->participant;
    if (p == NULL) {
        return;
    }
    if (p->session != NULL) {
        close_session(p);
    }
    strbuf_done(&p->head);
    strbuf_done(&p->inbox);
    mem_free(&served->engine->budget, p, sizeof *p);
    served->participant = NULL;
}

Status participant_serve_next(Ctx *cx, ServedChannel *served)
{
    Engine *e = served->engine;
    Participant *p = served->participant != NULL ? served->participant : participant_new(served, cx->intr);
    Ctx own;
    if (p == NULL) {
        return ctx_nomem(cx, sizeof *p);
    }
    ASSERT(e->participants != NULL && p->stop == cx->intr);
    served->participant = p;
    ctx_init(&own, cx->err, &e->budget, cx->arena);
    p->cx = &own;
    participants_thread_begins(e->participants);
    const Status st = serve_next(p);
    participants_thread_ends(e->participants);
    p->cx = NULL;
    if (st != ST_OK) {
        if (p->session != NULL && cx->err->status == ST_OK) {
            err_copy(cx->err, &p->session->error);
        }
        if (st != ST_END) {
            hold_unread_request(p);
        }
        participant_end(served);
    }
    return st == ST_END ? ST_OK : st;
}

Status participant_serve(Ctx *cx, Engine *e, Channel *c)
{
    ServedChannel served = {.engine = e, .channel = c};
    Status st = ST_OK;
    while ((st = participant_serve_next(cx, &served)) == ST_OK) {
        err_clear(cx->err);
    }
    if (st == ST_CONNECTION_FAILURE) { /* as every channel ends */
        err_clear(cx->err);
        return ST_OK;
    }
    return cx->err->status == ST_OK ? err_set(cx->err, st, NULL) : st;
}
