/*
 * distributed/call/send.c: the coordinator's side of a shipped call.
 */
#include "base/minmax.h"
#include "base/testing/planted.h"
#include "bind/ship/ship.h"
#include "distributed/call/call_int.h"
#include "distributed/link/callback.h"
#include "distributed/link/confirm.h"
#include "distributed/write/write.h"
#include "txn/distributed.h"

typedef struct Shipment {
    Session *session;
    const Invocation *call;
    unsigned flags;
    Request request;
    StrBuf steps;
    Shipping shipping;
} Shipment;

/* After a function its statement goes on, and may fail. */
static unsigned flags_of(const Session *s, const Routine *r)
{
    const Portal *portal = s->own->portals.running;
    if (r->kind != 'p' || !link_is_whole_transaction(s, portal) || !link_is_transaction_empty(s)) {
        return 0;
    }
    return SHIP_COMMITS | (confirm_may_delegate(s, portal->plan) ? SHIP_CONFIRMS : 0u);
}

static Status put_request(Shipment *m)
{
    Session *s = m->session;
    const Routine *r = &m->call->routine->routine;
    ValueType types[FN_ARGS_MAX];
    call_input_types(r, types);
    strbuf_append(&m->steps, (const char[]){STEP_CALL, CALL_ROUTINE, 0}, 3);
    wire_put_u8(&m->steps, m->flags);
    wire_put_u32(&m->steps, r->oid);
    wire_put_u64(&m->steps, txn_published(s->engine->txns).v);
    wire_put_u64(&m->steps, (uint64_t)s->sys.random.uuid_ticks);
    TRY(ship_put_params(&s->cx, types, m->call->args, r->n_inputs, &m->steps));
    return m->steps.failed ? ctx_nomem(&s->cx, m->steps.len) : ST_OK;
}

static Status send_request(Shipment *m)
{
    Request *r = &m->request;
    const bool commits = (m->flags & SHIP_COMMITS) != 0, is_once = commits && !PLANTED("call_is_repeated"); /* P2 */
    TRY(link_ready(r, DIAL_PATIENCE_US));
    TRY(link_refuse_spoiled(r->link));
    link_send(r, SEND_JOINS | SEND_USES | SEND_MAY_WRITE | SEND_SERVES | (is_once ? SEND_ONCE : 0u),
              &(Str){m->steps.p, m->steps.len}, 1);
    TRY(commits ? link_await_commit(r) : callbacks_serve(r));
    return link_await(r);
}

static Status take_result(Shipment *m, WireReader *r)
{
    Ctx *cx = &m->session->cx;
    const ValueType *type = &m->call->routine->routine.result;
    ExprParam *out = m->call->out_value;
    TRY(ship_take_params(cx, type, 1, &r->left, out));
    if (out->is_null || type->phys != P_STR) {
        return ST_OK;
    }
    const StrView text = out->value.str;
    return heap_str(m->call->arena, strview_ptr(&text), text.len, &out->value.str) ? ST_OK : ctx_nomem(cx, text.len);
}

static Status take_answer(Shipment *m)
{
    Session *s = m->session;
    WireReader r = {0};
    TRY(link_read_bytes(&m->request, &r.left));
    TRY(take_result(m, &r));
    TRY(callback_take_sequences(s, &r));
    const int64_t uuid_ticks = (int64_t)wire_take_u64(&r);
    s->sys.random.uuid_ticks = MAX(uuid_ticks, s->sys.random.uuid_ticks);
    m->shipping = wire_take_u8(&r) != 0 ? SHIPPING_PAID : SHIPPING_WASTED;
    TRY(txn_raise_published(&s->cx, s->engine->txns, (Ts){wire_take_u64(&r)}));
    TRY(r.left.len > 0 && wire_take_u8(&r) == ITEM_DEFINITIONS ? confirm_take_definitions(m->request.link, &r) : ST_OK);
    return wire_check(&s->cx, &r, true);
}

static Status exchange(Shipment *m)
{
    Session *s = m->session;
    TRY(put_request(m));
    TRY(shard_write_hooks.changes_in(s, m->request.link->group, false));
    /* The arguments may hold numbers of a sequence, which a crash here must not give out again. */
    TRY((m->flags & SHIP_COMMITS) != 0 ? wal_wait(&s->cx, engine_store(s->engine), session_gate(s)) : ST_OK);
    do { /* once for a stale channel, and once for each switchover */
        TRY(send_request(m));
    } while (m->request.state == REQUEST_UNDELIVERED);
    return take_answer(m);
}

/* A call that was never sent may not need the group that is down. */
static bool is_given_back(const Link *link, Status st)
{
    return !link->session->own->cluster.coordinator->is_committed && !link->is_lost &&
           (st == ST_FEATURE_NOT_SUPPORTED ||
            (st == ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION && link->channel == NULL));
}

Status call_ship(Link *link, const Invocation *call, Shipping *out_shipping)
{
    Session *s = link->session;
    Shipment m = {.session = s, .call = call, .flags = flags_of(s, &call->routine->routine)};
    Frame *frame = NULL;
    TRY(frame_push(s, &(FrameOptions){.snapshot = FRAME_VOLATILE, .savepoint = true}, &frame));
    request_init(&m.request, link);
    strbuf_init(&m.steps, &s->budget);
    Status st = exchange(&m);
    strbuf_done(&m.steps);
    request_done(&m.request);
    if (is_given_back(link, st)) { /* P1 */
        m.shipping = SHIPPING_GIVEN_BACK;
        st = frame_undo(frame);
    }
    TRY(frame_pop(frame, st));
    *out_shipping = m.shipping;
    return ST_OK;
}
