/*
 * distributed/wide/calls.c: both ends of CALL_CLUSTER_WIDE, and who serves each service.
 */
#include "distributed/link/link_int.h"
#include "distributed/link/participant_int.h"
#include "distributed/wide/wide.h"

enum { BRIEF_PATIENCE_US = 1000 * 1000, ATTEMPTS_MAX = 5, RETRY_PAUSE_US = 100 * 1000 };

/* ---- serving ---- */

static WideHandler *const HANDLERS[WIDE_SERVICES] = {
    [WIDE_FUNCTION] = wide_serve_function,
    [WIDE_ALTER_SYSTEM] = alter_system_serve,
    [WIDE_RELOAD] = reload_serve,
    [WIDE_TOKENS] = tokens_serve,
    [WIDE_ALLOWLIST] = statement_firewall_serve,
    [WIDE_ROLE_SESSIONS] = role_sessions_serve,
    [WIDE_LAST_LOGINS] = wide_serve_last_logins,
    [WIDE_DATABASE_COUNTS] = wide_serve_database_counts,
    [WIDE_NAMED_KEY] = wide_serve_named_key,
    [WIDE_SIZES] = wide_serve_sizes,
    [WIDE_STATEMENTS] = wide_serve_statements,
    [WIDE_RESET_STATEMENTS] = wide_serve_reset_statements,
};

static WideHandler *handler_of(const Engine *e, unsigned service)
{
    return service < WIDE_SERVICES && HANDLERS[service] != NULL ? HANDLERS[service] : wide_handler_of_part(e, service);
}

Status wide_serve(Session *s, Str request, StrBuf *answer)
{
    WireReader r = {.left = request};
    WideHandler *handler = handler_of(s->engine, wire_take_u8(&r));
    TRY(wire_check(&s->cx, &r, handler != NULL));
    ASSERT(handler != NULL);
    return handler(s, r.left, answer);
}

/* ---- sending ---- */

typedef struct Sending {
    Ctx *cx;
    Engine *engine;
    Session *session; /* NULL: it is a request of the engine */
    unsigned flags;   /* of a session's call */
    GroupId group;
    const WideRequest *request;
    StrBuf *answer;
} Sending;

static Status append_answer(void *sending, GroupId group, Str answer)
{
    const Sending *x = sending;
    (void)group;
    if (x->answer == NULL) {
        return ST_OK;
    }
    strbuf_append(x->answer, answer.p, answer.len);
    return x->answer->failed ? ctx_nomem(x->cx, answer.len) : ST_OK;
}

static Status send_once(Sending *x, Str message)
{
    if (x->session != NULL) {
        return remote_call(x->session, &(GroupList){1, {x->group}}, CALL_CLUSTER_WIDE, x->flags, message, append_answer,
                           x);
    }
    if (x->request->patience != WIDE_BRIEFLY) {
        return remote_ask(x->cx, x->engine, x->group, 0, CALL_CLUSTER_WIDE, message, DIAL_PATIENCE_US, x->answer);
    }
    const int64_t patience_us = group_was_down(x->engine, x->group) ? 0 : BRIEF_PATIENCE_US;
    const Status st = remote_ask(x->cx, x->engine, x->group, 0, CALL_CLUSTER_WIDE, message, patience_us, x->answer);
    group_note_down(x->engine, x->group, wide_is_unreachable(st));
    return st;
}

static Status send_patiently(Sending *x, Str message)
{
    for (unsigned attempt = 1;; attempt++) {
        const Status st = send_once(x, message);
        if (st != ST_CONNECTION_FAILURE || x->request->patience != WIDE_REPEATS || attempt == ATTEMPTS_MAX) {
            return st;
        }
        err_clear(x->cx->err);
        ctx_wait_begin(x->cx, WAIT_SLEEP);
        os_sleep_us(RETRY_PAUSE_US);
        ctx_wait_end(x->cx);
        TRY(ctx_poll(x->cx));
    }
}

static Status send_request(Sending *x)
{
    StrBuf message;
    ASSERT(x->engine->links != NULL && x->group != x->engine->links->here);
    strbuf_init(&message, x->cx->budget);
    wire_put_u8(&message, x->request->service);
    strbuf_append(&message, x->request->bytes.p, x->request->bytes.len);
    const Status st = message.failed ? ctx_nomem(x->cx, message.len) : send_patiently(x, strbuf_str(&message));
    strbuf_done(&message);
    return st;
}

static Status ask(Ctx *cx, Engine *e, GroupId group, const WideRequest *request, StrBuf *answer)
{
    return send_request(&(Sending){.cx = cx, .engine = e, .group = group, .request = request, .answer = answer});
}

static Status call_home(Session *s, const WideRequest *request, StrBuf *answer)
{
    return send_request(&(Sending){&s->cx, s->engine, s, CALL_OUTSIDE, GROUP_HOME, request, answer});
}

const WideOps WIDE_OPS = {.ask = ask, .call_home = call_home};

Status wide_call_to_write(Session *s, GroupId group, const WideRequest *request, StrBuf *answer)
{
    ASSERT(request->patience == WIDE_ONCE); /* W1 */
    wide_forget_keys(s);
    return send_request(&(Sending){&s->cx, s->engine, s, CALL_WRITES, group, request, answer});
}

Status wide_gather(Ctx *cx, Session *s, const GroupList *groups, const WideRequest *request, const char *what,
                   StrBuf *answers)
{
    for (uint32_t i = 0; i < groups->n; i++) {
        const Status st = ask(cx, s->engine, groups->v[i], request, answers);
        if (!wide_is_unreachable(st)) {
            TRY(st);
            continue;
        }
        err_clear(cx->err);
        session_notice(s, "WARNING", ST_WARNING, NULL, "group %u is not available, and its %s are left out",
                       groups->v[i], what);
    }
    return ST_OK;
}
