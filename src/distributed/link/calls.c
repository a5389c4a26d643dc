/*
 * distributed/link/calls.c: a session's calls to other groups, and CALL_SQL at both ends.
 */
#include "distributed/link/callback.h"
#include "distributed/link/participant_int.h"

/*
 * How long taking a snapshot waits for a group that the statement may not need. It does not wait at all for a group
 * that was down at the last attempt.
 */
enum { SNAPSHOT_PATIENCE_US = 3 * 1000 * 1000 };

/* ---- one request to several groups ---- */

typedef struct Round {
    Session *session;
    const Broadcast *what;
    Request requests[GROUPS_MAX];
    uint32_t n;
    Status failed; /* first, */
    Error error;   /* with this error */
} Round;

static bool is_needed(const Broadcast *b, GroupId group)
{
    return b->needed == NULL || group_list_has(b->needed, group);
}

static Status send_one(const Broadcast *b, Request *r)
{
    Link *link = r->link;
    Engine *e = link->session->engine;
    const int64_t patience_us = is_needed(b, link->group)        ? DIAL_PATIENCE_US
                                : group_was_down(e, link->group) ? 0
                                                                 : SNAPSHOT_PATIENCE_US;
    const bool dials = link->channel == NULL;
    const Status st = link_ready(r, patience_us);
    if (dials || st != ST_OK) {
        group_note_down(e, link->group, st == ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION);
    }
    TRY(st);
    TRY((b->how & SEND_USES) != 0 ? link_refuse_spoiled(link) : ST_OK);
    link->has_called_to_write |= b->writes;
    link_send(r, b->how, b->parts, ARRAY_LEN(b->parts));
    return (b->how & SEND_SERVES) != 0 ? callbacks_serve(r) : ST_OK; /* K6 */
}

static Status take_one(const Broadcast *b, Request *r)
{
    Str answer = {0};
    TRY(link_await(r));
    while (r->state == REQUEST_UNDELIVERED) { /* once for a stale channel, and once for each switchover */
        TRY(send_one(b, r));
        TRY(link_await(r));
    }
    TRY(link_read_bytes(r, &answer));
    return b->take != NULL ? b->take(b->arg, r->link, answer) : ST_OK;
}

/* Takes the session's error away, so that the next group can have its own. */
static void note_outcome(Round *round, GroupId group, Status st)
{
    Error *err = round->session->cx.err;
    if (st == ST_OK) {
        return;
    }
    const bool is_skipped = !is_needed(round->what, group) && memcmp(status_sqlstate(st), "08", 2) == 0;
    if (!is_skipped && round->failed == ST_OK) {
        round->failed = st;
        err_copy(&round->error, err);
    }
    err_clear(err);
}

static void send_all(Round *round)
{
    Session *s = round->session;
    const GroupList *groups = round->what->groups;
    for (uint32_t i = 0; i < groups->n && round->failed == ST_OK; i++) {
        Link *link = NULL;
        Status st = groups->v[i] != session_group(s) ? link_get(s, groups->v[i], &link) : ST_OK;
        if (link != NULL) {
            Request *r = &round->requests[round->n++];
            request_init(r, link);
            st = send_one(round->what, r);
        }
        note_outcome(round, groups->v[i], st);
        if (link != NULL && link->is_spoiled && (round->what->how & SEND_SERVES) != 0) {
            return; /* The triggers of later groups must not run after an error. */
        }
    }
}

Status link_broadcast(Session *s, const Broadcast *b)
{
    Round round;
    round.session = s;
    round.what = b;
    round.n = 0;
    round.failed = ST_OK;
    send_all(&round);
    for (uint32_t i = 0; i < round.n; i++) {
        Request *r = &round.requests[i];
        note_outcome(&round, r->link->group, r->state != REQUEST_IDLE ? take_one(b, r) : ST_OK);
        request_done(r);
    }
    if (round.failed != ST_OK) {
        err_copy(s->cx.err, &round.error);
    }
    return round.failed;
}

/* ---- calls ---- */

typedef struct Caller {
    CallAnswer *take;
    void *arg;
} Caller;

static Status take_answer(void *caller, Link *link, Str answer)
{
    const Caller *c = caller;
    return c->take(c->arg, link->group, answer);
}

/* The steps of a commit run no code of users, and must not read the catalog. */
static Status list_temporaries(Session *s, CallKind kind)
{
    Coordinator *co = s->own->cluster.coordinator;
    if ((kind != CALL_SQL && kind != CALL_DEFINE && kind != CALL_APPLY) || (co == NULL && s->view.temp == 0)) {
        return ST_OK;
    }
    TRY(coordinator_get(s, &co));
    return temporaries_list(s, &co->temporaries);
}

Status remote_call(Session *s, const GroupList *groups, CallKind kind, unsigned flags, Str request, CallAnswer *take,
                   void *arg)
{
    const bool is_outside = (flags & CALL_OUTSIDE) != 0, writes = !is_outside && (flags & CALL_WRITES) != 0;
    const char head[] = {STEP_CALL, (char)kind, (char)flags};
    const unsigned serves = (flags & CALL_FIRES_TRIGGERS) != 0 ? link_serving(s) : 0;
    /* A switchover does not wait for prepared parts, so the next leader may have to reach their timestamp. */
    const unsigned once = kind != CALL_RAISE ? SEND_ONCE : 0;
    Caller caller = {take, arg};
    TRY(is_outside ? ST_OK : block_need(s));
    TRY(is_outside || kind == CALL_HOME || kind == CALL_EVENTS ? ST_OK : snapshot_cover(s, groups));
    TRY(is_outside ? ST_OK : list_temporaries(s, kind));
    const Broadcast b = {.groups = groups,
                         .how = is_outside ? once : SEND_JOINS | SEND_USES | SEND_MAY_WRITE | serves,
                         .parts = {{head, sizeof head}, request},
                         .writes = writes,
                         .take = take != NULL ? take_answer : NULL,
                         .arg = &caller};
    return link_broadcast(s, &b);
}

/* A participant that has gone can be told nothing, so nobody is dialed. */
void remote_tell(Session *s, const GroupList *groups, CallKind kind, Str request)
{
    const char head[] = {STEP_CALL, (char)kind, CALL_OUTSIDE};
    const Str parts[] = {{head, sizeof head}, request};
    const Coordinator *co = s->own->cluster.coordinator;
    Quiet quiet;
    quiet_begin(s, &quiet);
    for (size_t i = 0; co != NULL && i < co->links.n; i++) {
        Link *link = co->links.v[i];
        if (group_list_has(groups, link->group) && link_drain(link) == ST_OK && link->channel != NULL) {
            Request r;
            request_init(&r, link);
            link_send(&r, SEND_ONCE | SEND_TELLS, parts, ARRAY_LEN(parts));
            request_done(&r);
        }
    }
    quiet_end(s, &quiet);
}

/* ---- CALL_SQL: the request is a text, and the answer has for each row a count and so many fields ---- */

typedef struct RowTaker {
    Session *session;
    FrameRow *row;
    void *arg;
} RowTaker;

static Status take_rows(void *taker, GroupId group, Str answer)
{
    const RowTaker *t = taker;
    Ctx *cx = &t->session->cx;
    WireReader r = {.left = answer};
    VEC(Str) values = {.budget = cx->budget};
    Status st = ST_OK;
    (void)group;
    while (st == ST_OK && r.left.len > 0) {
        const uint32_t n = wire_take_u32(&r);
        st = wire_check(cx, &r, n <= r.left.len / sizeof(uint32_t));
        st = st == ST_OK && !VEC_RESERVE(&values, n) ? ctx_nomem(cx, n * sizeof(Str)) : st;
        for (uint32_t i = 0; st == ST_OK && i < n; i++) {
            values.v[i] = wire_take_field(&r);
        }
        st = st == ST_OK ? wire_check(cx, &r, true) : st;
        st = st == ST_OK ? t->row(t->arg, values.v, n) : st;
    }
    VEC_DONE(&values);
    return st;
}

static Status put_row(void *answer, const Str *values, uint32_t n)
{
    wire_put_u32(answer, n);
    for (uint32_t i = 0; i < n; i++) {
        wire_put_field(answer, values[i]);
    }
    return ST_OK;
}

static Status query_here(Session *s, const char *sql, FrameRow *row, void *arg)
{
    return frame_query(s, &(FrameOptions){.stored_rows = true}, sql, row, arg, NULL);
}

Status remote_query(Session *s, GroupId group, unsigned flags, const char *sql, FrameRow *row, void *arg)
{
    if (group == session_group(s)) {
        return query_here(s, sql, row, arg);
    }
    const GroupList one = {1, {group}};
    RowTaker taker = {s, row, arg};
    return remote_call(s, &one, CALL_SQL, flags, (Str){sql, strlen(sql) + 1}, row != NULL ? take_rows : NULL, &taker);
}

/* frame_query takes that for granted. */
static Status check_plannable(Session *s, Str sql)
{
    Source *source = NULL;
    TRY(source_own(s, sql, &source));
    const Statement *only = source_only_statement(source);
    const bool is_plannable = only != NULL && tree_is_planned(only->tree);
    source_release(s, source);
    return wire_check(&s->cx, &(WireReader){0}, is_plannable);
}

Status serve_sql(Session *s, Str request, StrBuf *answer)
{
    const bool is_text = request.len > 0 && memchr(request.p, 0, request.len) == request.p + request.len - 1;
    TRY(wire_check(&s->cx, &(WireReader){0}, is_text && s->view.database != 0));
    TRY(check_plannable(s, (Str){request.p, request.len - 1}));
    if (s->txn == NULL) { /* CALL_OUTSIDE */
        TRY(session_prepare(s));
        TRY(block_statement(s, NULL));
    }
    return query_here(s, request.p, put_row, answer);
}
