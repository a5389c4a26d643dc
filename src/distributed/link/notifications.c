/*
 * distributed/link/notifications.c: see notifications.h.
 */
#include "distributed/link/notifications.h"

#include "base/work.h"
#include "catalog/upgrade/features.h"
#include "session/notify/notify_batch.h"

enum { PART_BYTES = 256 * 1024 };

/* ---- the encoding ---- */

typedef struct Encoder {
    Session *session;
    uint8_t kind;
    size_t part_bytes;
    Status (*send)(void *arg, Str message);
    void *arg;
    StrBuf *message;
} Encoder;

static bool may_send_parts(const Session *s)
{
    return feature_is_active(s->engine->catalog, FEATURE_NOTIFICATION_PARTS);
}

static Status encode_one(void *encoder, Str channel, Str payload)
{
    const Encoder *e = encoder;
    if (e->message->len >= e->part_bytes) {
        TRY(e->send(e->arg, strbuf_str(e->message)));
        strbuf_reset(e->message);
        wire_put_u8(e->message, e->kind);
    }
    wire_put_field(e->message, channel);
    wire_put_field(e->message, payload);
    return e->message->failed ? ctx_nomem(&e->session->cx, e->message->len) : ST_OK;
}

Status notifications_encode(Session *s, uint8_t kind, Status (*send)(void *arg, Str message), void *arg,
                            StrBuf *io_message)
{
    Encoder e = {s, kind, may_send_parts(s) ? PART_BYTES : SIZE_MAX, send, arg, io_message};
    wire_put_u8(io_message, kind);
    return io_message->failed ? ctx_nomem(&s->cx, 1) : notify_hand_over(s, encode_one, &e);
}

Status notifications_decode(Ctx *cx, WireReader *r, NotifyBatch *batch)
{
    while (r->left.len > 0) {
        const Str channel = wire_take_text(r), payload = wire_take_text(r);
        TRY(wire_check(cx, r,
                       channel.len > 0 && channel.len < NOTIFY_CHANNEL_BYTES && payload.len < NOTIFY_PAYLOAD_BYTES));
        TRY(notify_batch_add(cx, batch, channel, payload));
    }
    return ST_OK;
}

/* ---- the participant ---- */

typedef struct Sender {
    Ctx *cx;
    const Participant *participant;
} Sender;

static Status send_to_coordinator(void *sender, Str message)
{
    const Sender *to = sender;
    return wire_send(to->cx, to->participant->engine, to->participant->channel, &message, 1);
}

Status participant_send_notifications(Ctx *cx, Participant *p)
{
    Session *s = p->session;
    Sender sender = {cx, p};
    StrBuf message;
    if (notify_mark(s).sent.bytes < PART_BYTES || !may_send_parts(s)) {
        return ST_OK;
    }
    strbuf_init(&message, &s->budget);
    Status st = notifications_encode(s, STEP_NOTIFICATIONS, send_to_coordinator, &sender, &message);
    if (st == ST_OK) {
        st = send_to_coordinator(&sender, strbuf_str(&message));
    }
    strbuf_done(&message);
    return st;
}

/* ---- the coordinator ---- */

/* An answer whose flags happen to equal the step cannot be mistaken for it: it would lack ANSWER_JOINED, yet have written. */
STATIC_ASSERT((STEP_NOTIFICATIONS & (ANSWER_JOINED | ANSWER_WRITTEN)) == ANSWER_WRITTEN, "no answer has these flags");

bool link_has_notifications(const Link *link)
{
    return link->inbox.len > 0 && link->inbox.p[0] == STEP_NOTIFICATIONS;
}

Status link_keep_notifications(Ctx *cx, Link *link)
{
    Session *s = link->session;
    Request *r = link->request;
    WireReader message = {.left = strbuf_str(&link->inbox)};
    (void)wire_take_u8(&message);
    if (r != NULL && r->notifications == NULL) {
        r->notifications = mem_alloc(&s->budget, sizeof *r->notifications);
        if (r->notifications == NULL) {
            return ctx_nomem(cx, sizeof *r->notifications);
        }
        notify_batch_init(r->notifications, &s->engine->notify, &s->budget, s->pid);
    }
    if (r != NULL) {
        TRY(notifications_decode(cx, &message, r->notifications));
    }
    strbuf_reset(&link->inbox);
    return ST_OK;
}

static Status pass_on_one(void *session, Str channel, Str payload)
{
    Session *s = session;
    TRY(ctx_work(&s->cx, WORK_NODE + payload.len));
    return notify_send(s, channel, payload);
}

Status link_pass_on_notifications(Request *r)
{
    Session *s = r->link->session;
    const Status st = r->notifications != NULL ? notify_batch_each(&s->cx, r->notifications, pass_on_one, s) : ST_OK;
    link_drop_notifications(r);
    return st;
}

void link_drop_notifications(Request *r)
{
    if (r->notifications != NULL) {
        notify_batch_clear(r->notifications);
        mem_free(&r->link->session->budget, r->notifications, sizeof *r->notifications);
        r->notifications = NULL;
    }
}
