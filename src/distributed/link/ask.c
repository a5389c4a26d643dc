/*
 * distributed/link/ask.c: calls of the engine itself, and the idle channels that it keeps for them and for new sessions.
 */
#include "distributed/link/link_int.h"
#include "distributed/link/participant_int.h"

enum { CANCEL_PATIENCE_US = 1000 * 1000 };

/* In place of a database: the channel has no participant. */
#define SPARE UINT32_MAX

typedef struct Question {
    GroupId group;
    Oid database;
    int64_t patience_us;
    Str parts[2]; /* its steps */
    bool may_repeat;
} Question;

/* ---- idle channels ---- */

static Channel *take_idle(Participants *all, const Question *q)
{
    Channel *found = NULL;
    mutex_lock(&all->idle_mutex);
    for (uint32_t i = all->n_idle; i-- > 0 && found == NULL;) {
        if (all->idle[i].group == q->group && all->idle[i].database == q->database) {
            found = all->idle[i].channel;
            all->n_idle--;
            memmove(&all->idle[i], &all->idle[i + 1], (all->n_idle - i) * sizeof all->idle[0]);
        }
    }
    mutex_unlock(&all->idle_mutex);
    return found;
}

/* The one that has been idle for the longest time makes room. */
static void keep_idle(Participants *all, const Question *q, Channel *c)
{
    Channel *oldest = NULL;
    mutex_lock(&all->idle_mutex);
    if (all->n_idle == IDLE_CHANNELS_MAX) {
        oldest = all->idle[0].channel;
        all->n_idle--;
        memmove(&all->idle[0], &all->idle[1], all->n_idle * sizeof all->idle[0]);
    }
    all->idle[all->n_idle++] = (IdleChannel){q->group, q->database, c};
    mutex_unlock(&all->idle_mutex);
    if (oldest != NULL) {
        oldest->ops->close(oldest);
    }
}

/* ---- spare channels, which save a new session the handshake of TLS ---- */

static Status send_step(Ctx *cx, Engine *e, Channel *c, Step step)
{
    const char byte = (char)step;
    return wire_send(cx, e, c, &(Str){&byte, 1}, 1);
}

void link_keep_spare(Ctx *cx, Engine *e, GroupId group, Channel *c)
{
    if (send_step(cx, e, c, STEP_BYE) == ST_OK) {
        keep_idle(e->participants, &(Question){.group = group, .database = SPARE}, c);
    } else {
        c->ops->close(c);
    }
}

/*
 * Tests a spare channel before it is used. A request that may commit cannot be repeated, so a broken channel must be
 * found before such a request is sent.
 */
static Status ping(Ctx *cx, Engine *e, Channel *c)
{
    StrBuf answer;
    TRY(send_step(cx, e, c, STEP_PING));
    strbuf_init(&answer, cx->budget);
    Status st = wire_receive(cx, c, &answer);
    st = st == ST_OK ? wire_check(cx, &(WireReader){0}, wire_is_step(strbuf_str(&answer), STEP_PING)) : st;
    strbuf_done(&answer);
    return st;
}

Status link_dial_or_reuse(Ctx *cx, Engine *e, GroupId group, int64_t patience_us, Channel **out_channel)
{
    const Question spare = {.group = group, .database = SPARE};
    for (Channel *c; e->participants != NULL && (c = take_idle(e->participants, &spare)) != NULL;) {
        const Status st = c->ops->is_broken(c) ? ST_CONNECTION_FAILURE : ping(cx, e, c);
        if (st == ST_OK) {
            *out_channel = c;
            return ST_OK;
        }
        c->ops->close(c);
        TRY(wire_was_interrupted(cx, st) ? st : ST_OK);
        err_clear(cx->err);
    }
    return link_dial(cx, e, group, patience_us, out_channel);
}

/* ---- one question ---- */

/* *out_is_sent: the participant may have got the question. */
static Status exchange(Ctx *cx, Engine *e, Channel *c, bool is_new, const Question *q, StrBuf *message,
                       bool *out_is_sent)
{
    strbuf_reset(message);
    if (is_new) {
        link_put_hello(message, 0, e->links->here, 0, q->database);
    }
    wire_put_u8(message, STEP_REQUEST);
    wire_put_u64(message, 1);
    const Str parts[] = {strbuf_str(message), q->parts[0], q->parts[1]};
    TRY(message->failed ? ctx_nomem(cx, message->len) : wire_send(cx, e, c, parts, ARRAY_LEN(parts)));
    *out_is_sent = true;
    strbuf_reset(message);
    TRY(wire_receive(cx, c, message));
    *out_is_sent = !wire_is_step(strbuf_str(message), STEP_HELD);
    return *out_is_sent ? ST_OK : err_set(cx->err, ST_CONNECTION_FAILURE, "group %u changes its leader", q->group);
}

static Status ask_on(Ctx *cx, Engine *e, Channel *c, bool is_new, const Question *q, StrBuf *message, bool *out_is_sent)
{
    const Status st = exchange(cx, e, c, is_new, q, message, out_is_sent);
    if (st == ST_OK && message->len > 0 && ((uint8_t)message->p[0] & ANSWER_FATAL) == 0) {
        keep_idle(e->participants, q, c);
    } else {
        c->ops->close(c);
    }
    return st;
}

static Status get_answer(Ctx *cx, Engine *e, const Question *q, StrBuf *message)
{
    Channel *c = NULL;
    bool is_sent = false;
    while (e->participants != NULL && (c = take_idle(e->participants, q)) != NULL && c->ops->is_broken(c)) {
        c->ops->close(c);
    }
    if (c != NULL) {
        const Status st = ask_on(cx, e, c, false, q, message, &is_sent);
        if (st != ST_CONNECTION_FAILURE || (is_sent && !q->may_repeat)) {
            return st;
        }
        err_clear(cx->err);
    }
    TRY(link_dial(cx, e, q->group, q->patience_us, &c));
    return ask_on(cx, e, c, true, q, message, &is_sent);
}

static Status read_answer(Ctx *cx, Str message, StrBuf *answer)
{
    WireReader r = {.left = message};
    (void)wire_take_u8(&r);
    (void)wire_take_u32(&r);
    (void)wire_take_field(&r); /* notices, for which there is no client */
    const uint8_t item = wire_take_u8(&r);
    if (item == ITEM_ERROR) {
        return wire_take_error(&r, cx->err);
    }
    TRY(wire_check(cx, &r, item == ITEM_BYTES));
    if (answer != NULL) {
        strbuf_append(answer, r.left.p, r.left.len);
    }
    return answer != NULL && answer->failed ? ctx_nomem(cx, r.left.len) : ST_OK;
}

static Status ask(Ctx *cx, Engine *e, const Question *q, StrBuf *answer)
{
    StrBuf message;
    strbuf_init(&message, cx->budget);
    Status st = get_answer(cx, e, q, &message);
    st = st == ST_OK ? read_answer(cx, strbuf_str(&message), answer) : st;
    strbuf_done(&message);
    return st;
}

Status remote_ask(Ctx *cx, Engine *e, GroupId group, Oid database, CallKind kind, Str request, int64_t timeout_us,
                  StrBuf *answer)
{
    const char head[] = {STEP_CALL, (char)kind, CALL_OUTSIDE};
    const Question q = {
        .group = group, .database = database, .patience_us = timeout_us, .parts = {{head, sizeof head}, request}};
    return ask(cx, e, &q, answer);
}

Status ask_cancel(Ctx *cx, Engine *e, GroupId group, uint64_t id, uint64_t request, bool *out_found)
{
    char step[1 + 2 * sizeof(uint64_t)] = {STEP_CANCEL};
    store_u64(step + 1, id);
    store_u64(step + 1 + sizeof id, request);
    const Question q = {
        .group = group, .patience_us = CANCEL_PATIENCE_US, .parts = {{step, sizeof step}}, .may_repeat = true};
    StrBuf answer;
    strbuf_init(&answer, cx->budget);
    const Status st = ask(cx, e, &q, &answer);
    *out_found = st == ST_OK && answer.len == 1 && answer.p[0] == 1;
    strbuf_done(&answer);
    return st;
}
