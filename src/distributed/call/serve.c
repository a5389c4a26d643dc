/*
 * distributed/call/serve.c: the participant's side of a shipped call.
 */
#include "base/minmax.h"
#include "bind/ship/ship.h"
#include "distributed/call/call_int.h"
#include "distributed/commit/commit_int.h"
#include "distributed/link/callback.h"
#include "distributed/link/confirm.h"
#include "distributed/link/participant_int.h"
#include "plan/shard/split.h"

/* ---- giving the call back (P1) ---- */

/* The interrupt ends a routine that catches the error. */
static void give_back(Session *s, ShippedCall *call)
{
    call->is_given_back = true;
    atomic_fetch_or(&s->intr, INTR_CANCEL);
}

Status call_need_client(Session *s)
{
    ShippedCall *call = s->own->cluster.participant->calling.shipped;
    if (call == NULL) {
        return ST_OK;
    }
    give_back(s, call);
    return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "the routine needs the session of its client");
}

/* The coordinator might not meet these. A callback brings all its rows at once, so it may lack memory. */
static bool may_be_local_failure(const ShippedCall *call, Status st)
{
    return st == ST_FEATURE_NOT_SUPPORTED || (st == ST_OUT_OF_MEMORY && call->n_callbacks > 0);
}

void call_note_undo(Session *s)
{
    ShippedCall *call = s->own->cluster.participant->calling.shipped;
    if (call != NULL && may_be_local_failure(call, s->error.status)) {
        give_back(s, call);
    }
}

/*
 * A stable function would read other groups under a new snapshot. And no rollback takes back a notice that has been
 * passed on, or all that a routine can do in the client's session.
 */
Status call_note_callback(Session *s, const Portal *portal)
{
    ShippedCall *call = s->own->cluster.participant->calling.shipped;
    if (call == NULL) {
        return ST_OK;
    }
    const SplitStatement *split = portal != NULL ? portal->plan->physical->statement->split : NULL;
    call->n_callbacks++;
    return call->is_given_back || s->own->frame->read_only || s->own->notices.n > 0 ||
                   (split != NULL && split->calls_routines)
               ? call_need_client(s)
               : ST_OK;
}

static Status report_given_back(Session *s)
{
    for (SessionNotice dropped; session_next_notice(s, &dropped);) {
    }
    err_clear(&s->error);
    return call_need_client(s);
}

/* ---- running it ---- */

static Status invoke(Session *s, CachedRoutine *cached, WireReader *r, StrBuf *answer)
{
    const Routine *routine = &cached->routine;
    ValueType types[FN_ARGS_MAX];
    ExprParam args[FN_ARGS_MAX], result;
    TRY(wire_check(&s->cx, r, !routine->returns_set && !routine->is_trigger && !routine->is_polymorphic));
    call_input_types(routine, types);
    TRY(ship_take_params(&s->cx, types, routine->n_inputs, &r->left, args));
    TRY(routine_may_call(s, cached));
    TRY(routine_invoke_here(s, &(Invocation){cached, args, false, s->cx.arena, &result}));
    return ship_put_params(&s->cx, &routine->result, &result, 1, answer);
}

static Status invoke_in_frame(Session *s, Oid oid, WireReader *r, StrBuf *answer)
{
    CachedRoutine *routine = NULL;
    Frame *frame = NULL;
    TRY(frame_push(s, &(FrameOptions){.snapshot = FRAME_AS_CLIENT}, &frame));
    Status st = routine_get(s, oid, NULL, 0, &routine);
    st = st == ST_OK ? invoke(s, routine, r, answer) : st;
    routine_release(s, routine);
    return frame_pop(frame, st);
}

static bool can_commit(const Session *s, const ShippedCall *call, unsigned flags)
{
    return (flags & SHIP_COMMITS) != 0 && call->n_callbacks == 0 && !call->is_given_back && !notify_is_pending(s) &&
           !capture_has_outbox(s);
}

static Status commit(Participant *p)
{
    Session *s = p->session;
    Decisions *d = NULL;
    TRY(decisions_of(s, &d));
    TRY(block_commit(s, NULL));
    p->flags |= ANSWER_COMMITTED;
    p->is_out_of_step = fault_at(&s->cx, d, "called") != ST_OK;
    return ST_OK;
}

static Status serve(Participant *p, const ShippedCall *call, WireReader *r, StrBuf *answer)
{
    Session *s = p->session;
    const unsigned flags = wire_take_u8(r);
    const Oid oid = wire_take_u32(r);
    const Ts least = {wire_take_u64(r)};
    const int64_t uuid_ticks = (int64_t)wire_take_u64(r);
    TRY(wire_check(&s->cx, r,
                   participant_is_joined(p) && !p->is_nested && s->view.database != 0 && oid >= OID_FIRST_NORMAL));
    TRY(txn_raise_published(&s->cx, s->engine->txns, least));
    s->sys.random.uuid_ticks = MAX(uuid_ticks, s->sys.random.uuid_ticks);
    s->sys.sequences.statement_us = -1; /* The coordinator may have drawn later numbers in the same statement. */
    TRY(invoke_in_frame(s, oid, r, answer));
    TRY(can_commit(s, call, flags) ? references_settle_deferred(s) : ST_OK);
    TRY(call->is_given_back ? ST_FEATURE_NOT_SUPPORTED : callback_finish(s));
    callback_put_sequences(s, answer);
    wire_put_u64(answer, (uint64_t)s->sys.random.uuid_ticks);
    wire_put_u8(answer, 2 * call->n_callbacks <= call->n_statements + 2);
    const bool commits = can_commit(s, call, flags) && !answer->failed;
    TRY(commits ? commit(p) : ST_OK);
    wire_put_u64(answer, commits ? txn_published(s->engine->txns).v : 0);
    if (commits && (flags & SHIP_CONFIRMS) != 0) {
        confirm_put_definitions(s, answer);
    }
    return ST_OK;
}

Status call_serve(Session *s, Str request, StrBuf *answer)
{
    Participant *p = s->own->cluster.participant;
    ShippedCall call = {0};
    p->calling.shipped = &call;
    Status st = GUARDED(&s->cx, serve(p, &call, &(WireReader){.left = request}, answer));
    if ((call.is_given_back || may_be_local_failure(&call, st)) && !session_ends_with(st) && participant_is_joined(p)) {
        st = report_given_back(s);
    }
    p->calling.shipped = NULL;
    return st;
}
