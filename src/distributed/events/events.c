/*
 * distributed/events/events.c: both ends of CALL_EVENTS (see events.h).
 */
#include "distributed/events/events.h"

#include "base/testing/planted.h"
#include "catalog/shard/database_owner.h"
#include "catalog/shard/whole.h"
#include "catalog/upgrade/features.h"
#include "distributed/link/link_int.h"
#include "distributed/link/participant_int.h"
#include "feed/forward.h"
#include "feed/writers.h"
#include "txn/shared/align.h"

/* The first byte of a request. The numbers are sent. */
typedef enum EventsRequest {
    EVENTS_DEMAND = 1,
    EVENTS_FORGET = 2,
    EVENTS_START = 3,
    EVENTS_TAKE = 4,
    EVENTS_RECORD = 5
} EventsRequest;

enum { RECORD_HEAD_BYTES = 5, ASK_ATTEMPTS = 3 };
/* A group that forwards changes fetches the demand again after this time, and so notices that a consumer has gone. */
enum { DEMAND_AGE_US = 2 * 1000 * 1000 };

static bool is_active(const Session *s)
{
    return feature_is_active(s->engine->catalog, FEATURE_GATHERED_CHANGES);
}

/* ---- the demand ---- */

/* The question has no effect, so it is repeated if home's leader changes meanwhile. */
static Status ask_demand(Session *s, StrBuf *answer)
{
    const char request = EVENTS_DEMAND;
    for (unsigned attempt = 1;; attempt++) {
        strbuf_reset(answer);
        const Status st =
            remote_ask(&s->cx, s->engine, GROUP_HOME, 0, CALL_EVENTS, (Str){&request, 1}, DIAL_PATIENCE_US, answer);
        if (st != ST_CONNECTION_FAILURE || attempt == ASK_ATTEMPTS) {
            return st;
        }
        err_clear(s->cx.err);
    }
}

Status events_learn_demand(void *session)
{
    Session *s = session;
    Feed *feed = s->engine->feed;
    for (uint64_t version = 0; !feed_demand_is_known(feed, &version) && is_active(s);) {
        StrBuf answer;
        strbuf_init(&answer, &s->budget);
        Status st = ask_demand(s, &answer);
        st = st == ST_OK ? feed_demand_set(&s->cx, feed, version, strbuf_str(&answer)) : st;
        strbuf_done(&answer);
        TRY(st);
    }
    return ST_OK;
}

static Status call_members(Session *s, EventsRequest kind, const Oid *tables, uint32_t n_tables)
{
    GroupList members;
    StrBuf request;
    TRY(catalog_database_groups(&s->cx, &s->view, &members));
    strbuf_init(&request, &s->budget);
    wire_put_u8(&request, kind);
    for (uint32_t i = 0; i < n_tables; i++) {
        wire_put_u32(&request, tables[i]);
    }
    const Status st = request.failed
                          ? ctx_nomem(&s->cx, request.len)
                          : remote_call(s, &members, CALL_EVENTS, CALL_OUTSIDE, strbuf_str(&request), NULL, NULL);
    strbuf_done(&request);
    return st;
}

/* Home's call fails if a member has yet to raise its format, and so would not forward. */
Status events_table_defined(Session *s, bool is_captured)
{
    if (session_group(s) != GROUP_HOME) {
        feed_demand_forget(s->engine->feed, 0);
        return ST_OK;
    }
    return is_captured && is_active(s) ? call_members(s, EVENTS_FORGET, NULL, 0) : ST_OK;
}

static Status wants_shards(Session *s, const FeedConsumerDef *def, bool *out_wants)
{
    *out_wants = false;
    for (uint32_t i = 0; i < def->n_tables && !*out_wants; i++) {
        CatRelation *rel = NULL;
        TRY(catalog_relation(&s->cx, &s->view, def->tables[i], &rel));
        *out_wants = cat_is_distributed(rel);
        catalog_release(rel);
    }
    return def->n_tables == 0 ? whole_database_is_spread(&s->cx, &s->view, out_wants) : ST_OK;
}

/* E2. The first wait lets a transaction end that is distributing one of the tables. */
static Status start_in_members(Session *s, const FeedConsumerDef *def)
{
    bool wants = false;
    TRY(wait_for_writers(&s->cx, &s->view, def->tables, def->n_tables));
    TRY(wants_shards(s, def, &wants));
    if (!wants || PLANTED("consumer_starts_in_home_alone")) {
        return ST_OK;
    }
    TRY(call_members(s, EVENTS_START, def->tables, def->n_tables));
    return txn_await_event_parts(&s->cx, s->engine->txns);
}

Status events_start_consumer(Session *s, FeedConsumer *c)
{
    const bool gathers = s->engine->links != NULL && session_group(s) == GROUP_HOME && is_active(s);
    TRY(gathers ? start_in_members(s, feed_consumer_def(c)) : ST_OK);
    return feed_consumer_start(&s->cx, &s->view, c);
}

/* ---- gathering ---- */

Status events_note_forwarded(void *session)
{
    Session *s = session;
    Coordinator *co = NULL;
    if (!session_is_participant(s)) {
        return coordinator_get(s, &co);
    }
    s->own->cluster.participant->has_been_called = true; /* so it does not commit by itself */
    return ST_OK;
}

static Status take_piece(Session *s, StrBuf *out)
{
    feed_demand_forget(s->engine->feed, DEMAND_AGE_US);
    return capture_take_outbox(s, OUTBOX_PIECE_BYTES, out);
}

typedef struct Piece {
    Session *session;
    StrBuf request; /* EVENTS_RECORD, the author and the changes */
} Piece;

static void begin_piece(Piece *p, Oid author)
{
    strbuf_reset(&p->request);
    wire_put_u8(&p->request, EVENTS_RECORD);
    wire_put_u32(&p->request, author);
}

static Status append_answer(void *piece, GroupId group, Str answer)
{
    Piece *p = piece;
    (void)group;
    strbuf_append(&p->request, answer.p, answer.len);
    return p->request.failed ? ctx_nomem(&p->session->cx, answer.len) : ST_OK;
}

static Status record_piece(Piece *p)
{
    Session *s = p->session;
    const Str request = strbuf_str(&p->request);
    ASSERT(request.len > RECORD_HEAD_BYTES);
    return session_group(s) == GROUP_HOME
               ? capture_forwarded(s, 0, (Str){request.p + RECORD_HEAD_BYTES, request.len - RECORD_HEAD_BYTES})
               : remote_call(s, &(GroupList){1, {GROUP_HOME}}, CALL_EVENTS, CALL_WRITES, request, NULL, NULL);
}

/* A participant has ANSWER_DEFERRED while its outbox is not empty. */
static GroupList list_outboxes(const Coordinator *co)
{
    GroupList groups = {0};
    for (size_t i = 0; i < co->links.n; i++) {
        if (co->links.v[i]->has_deferred && co->links.v[i]->group != GROUP_HOME) {
            group_list_add(&groups, co->links.v[i]->group);
        }
    }
    return groups;
}

/* Each round takes a piece from every outbox. */
static Status gather(Piece *p)
{
    Session *s = p->session;
    const char take = EVENTS_TAKE;
    for (;;) {
        const GroupList groups = list_outboxes(s->own->cluster.coordinator);
        if (groups.n == 0 && !capture_has_outbox(s)) {
            return ST_OK;
        }
        begin_piece(p, 0);
        TRY(capture_has_outbox(s) ? take_piece(s, &p->request) : ST_OK);
        TRY(groups.n > 0 ? remote_call(s, &groups, CALL_EVENTS, 0, (Str){&take, 1}, append_answer, p) : ST_OK);
        if (p->request.len == RECORD_HEAD_BYTES) { /* They have only deferred checks. */
            return ST_OK;
        }
        TRY(record_piece(p));
    }
}

Status events_gather(Session *s)
{
    const Coordinator *co = s->own->cluster.coordinator;
    if (co == NULL || s->txn == NULL || session_is_participant(s) || !is_active(s)) {
        return ST_OK;
    }
    for (size_t i = 0; i < co->links.n; i++) {
        TRY(co->links.v[i]->may_have_written ? link_drain(co->links.v[i]) : ST_OK);
    }
    Piece piece = {.session = s};
    strbuf_init(&piece.request, &s->budget);
    const Status st = gather(&piece);
    strbuf_done(&piece.request);
    return st;
}

static Status record_prepared(void *piece, Oid author, Str changes)
{
    begin_piece(piece, author);
    TRY(append_answer(piece, 0, changes));
    return record_piece(piece);
}

Status events_gather_prepared(Session *s, const Txn *t)
{
    Piece piece = {.session = s};
    ASSERT(session_group(s) != GROUP_HOME);
    strbuf_init(&piece.request, &s->budget);
    const Status st = capture_each_prepared(&s->cx, t, record_prepared, &piece);
    strbuf_done(&piece.request);
    return st;
}

/* ---- serving ---- */

static Status serve_forget(Session *s)
{
    TRY(feature_require(s->engine->catalog, FEATURE_GATHERED_CHANGES, "changes of shards", &s->error));
    feed_demand_forget(s->engine->feed, 0);
    return ST_OK;
}

static Status serve_consumer_start(Session *s, WireReader *r)
{
    const Str list = wire_take_rest(r);
    TRY(wire_check(&s->cx, r, list.len % sizeof(Oid) == 0 && s->view.database != 0));
    const Oid *tables = list.len > 0 ? arena_copy(s->cx.arena, list.p, list.len) : NULL;
    TRY(list.len == 0 || tables != NULL ? serve_forget(s) : ctx_nomem(&s->cx, list.len));
    TRY(block_need(s));
    return wait_for_writers(&s->cx, &s->view, tables, (uint32_t)(list.len / sizeof(Oid)));
}

static Status serve_record(Session *s, WireReader *r)
{
    const Oid author = wire_take_u32(r);
    TRY(wire_check(&s->cx, r, s->txn != NULL && s->view.database != 0 && session_group(s) == GROUP_HOME));
    return capture_forwarded(s, author, r->left);
}

Status events_serve(Session *s, Str request, StrBuf *answer)
{
    WireReader r = {.left = request};
    switch (wire_take_u8(&r)) {
    case EVENTS_DEMAND: return feed_demand_put(&s->cx, s->engine->feed, answer);
    case EVENTS_FORGET: return serve_forget(s);
    case EVENTS_START: return serve_consumer_start(s, &r);
    case EVENTS_TAKE: return take_piece(s, answer);
    case EVENTS_RECORD: return serve_record(s, &r);
    default: return wire_check(&s->cx, &r, false);
    }
}
