/*
 * distributed/link/link.c: a session's channel to one group: dialing, sending a request, and taking its answer.
 *
 * Key idea: a link has at most one request underway (K1). Whoever needs the link first takes that answer and hands it to its
 * owner, so runs, cursors and calls share a channel without knowing of each other.
 */
#include "base/minmax.h"
#include "catalog/shard/database_owner.h"
#include "catalog/upgrade/features.h"
#include "distributed/home/home.h"
#include "distributed/link/link_int.h"
#include "distributed/link/notifications.h"
#include "txn/distributed.h"

void quiet_begin(Session *s, Quiet *q)
{
    err_clear(&q->err);
    q->outer = s->cx.err;
    s->cx.err = &q->err;
    /* Relaxed, as in quiet_end: only this thread reads it. */
    q->masked = atomic_exchange_explicit(&s->cx.intr_masked, UINT32_MAX, memory_order_relaxed);
}

void quiet_end(Session *s, const Quiet *q)
{
    s->cx.err = q->outer;
    atomic_store_explicit(&s->cx.intr_masked, q->masked, memory_order_relaxed);
}

/* ---- life ---- */

Status coordinator_get(Session *s, Coordinator **out_coordinator)
{
    if (s->own->cluster.coordinator == NULL) {
        Coordinator *co = mem_alloc0(&s->budget, sizeof *co);
        if (co == NULL) {
            return ctx_nomem(&s->cx, sizeof *co);
        }
        u64map_init(&co->by_group, &s->budget);
        u64map_init(&co->call_keys, &s->budget);
        strbuf_init(&co->temporaries.hashes, &s->budget);
        co->links.budget = co->holds.budget = &s->budget;
        s->own->cluster.coordinator = co;
    }
    *out_coordinator = s->own->cluster.coordinator;
    return ST_OK;
}

static Status refuse_in_participant(Session *s, GroupId group)
{
    const Status st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                              "a trigger or function that runs in group %u cannot use rows of group %u here",
                              session_group(s), group);
    err_hint(&s->error, "Use a plain SELECT, INSERT, UPDATE, DELETE or MERGE, in a function that is not IMMUTABLE.");
    return st;
}

Status link_get(Session *s, GroupId group, Link **out_link)
{
    Coordinator *co = NULL;
    uint64_t found = 0;
    ASSERT(group != session_group(s));
    TRY(session_is_participant(s) ? refuse_in_participant(s, group) : coordinator_get(s, &co));
    ASSERT(co != NULL);
    if (u64map_get(&co->by_group, group, &found)) {
        *out_link = (Link *)(uintptr_t)found;
        return ST_OK;
    }
    Link *link = VEC_RESERVE(&co->links, 1) ? mem_alloc0(&s->budget, sizeof *link) : NULL;
    if (link == NULL || !u64map_put(&co->by_group, group, (uintptr_t)link)) {
        mem_free(&s->budget, link, link != NULL ? sizeof *link : 0);
        return ctx_nomem(&s->cx, sizeof *link);
    }
    link->session = s;
    link->group = group;
    link->savepoints.budget = &s->budget;
    strbuf_init(&link->steps, &s->budget);
    strbuf_init(&link->inbox, &s->budget);
    co->links.v[co->links.n++] = link;
    *out_link = link;
    return ST_OK;
}

void link_left(Link *link)
{
    link->is_joined = link->is_used = link->is_spoiled = false;
    link->may_have_written = link->has_called_to_write = link->has_deferred = link->has_reads = false;
    link->snapshot = SNAPSHOT_NONE;
    link->savepoints.n = 0;
}

/* The participant rolls back. */
static void hang_up(Link *link)
{
    if (link->group == GROUP_HOME) {
        home_link_ends(link->session);
    }
    if (link->channel != NULL) {
        link->channel->ops->close(link->channel);
    }
    link->channel = NULL;
    link->n_requests = link->settings_serial = link->temporaries_digest = link->shown = link->definitions = 0;
    link->slots = (FragmentSlots){0};
    strbuf_reset(&link->steps);
    strbuf_reset(&link->inbox);
    const bool repeats = link->awaits_answer && link->may_repeat;
    if (link->request != NULL) {
        link->request->state = repeats ? REQUEST_UNDELIVERED : REQUEST_LOST;
    }
    link->request = NULL;
    link->awaits_answer = link->is_held = false;
    link->is_lost |= link->is_used && !repeats;
    const bool has_lost_writes = link->is_lost && link->may_have_written;
    link_left(link);
    link->may_have_written = has_lost_writes;
}

void link_free(Link *link)
{
    Session *s = link->session;
    Budget *budget = &s->budget;
    if (link->channel != NULL && link->n_requests > 0 && !link->awaits_answer) {
        link_keep_spare(&s->cx, s->engine, link->group, link->channel);
        link->channel = NULL;
    }
    hang_up(link);
    strbuf_done(&link->steps);
    strbuf_done(&link->inbox);
    VEC_DONE(&link->savepoints);
    mem_free(budget, link, sizeof *link);
}

void request_init(Request *r, Link *link)
{
    *r = (Request){.link = link, .shard = UINT32_MAX};
    strbuf_init(&r->answer, &link->session->budget);
}

void request_done(Request *r)
{
    link_drop_notifications(r);
    if (r->link->request == r) {
        r->link->request = NULL;
    }
    if (r->link->spoiler == r) {
        r->link->spoiler = NULL;
    }
    strbuf_done(&r->answer);
}

/* ---- errors ---- */

static Status refuse(const Request *r, Status code, const char *detail)
{
    Error *err = r->link->session->cx.err;
    const GroupId group = r->link->group;
    if (r->rel == NULL) {
        (void)err_set(err, code, "group %u is not available", group);
    } else if (r->shard == UINT32_MAX || !cat_is_distributed(r->rel)) {
        (void)err_set(err, code, "%s of table \"%s\" in group %u are not available",
                      cat_is_distributed(r->rel) ? "the shards" : "the rows", r->rel->name, group);
    } else {
        (void)err_set(err, code, "shard %u of table \"%s\" in group %u is not available",
                      r->rel->placement->colocation.first_shard + r->shard, r->rel->name, group);
    }
    err_detail(err, "%s", detail);
    err_hint(err, "Retry the transaction. The views rustdb_shards and rustdb_replicas show where the group runs.");
    return code;
}

Status link_refuse(const Request *r, const char *detail)
{
    return refuse(r, ST_CONNECTION_FAILURE, detail);
}

static Status refuse_lost(const Request *r)
{
    return link_refuse(r, "The connection to its leader was lost, and with it this transaction's work there.");
}

/* ---- answers ---- */

static void note_state(Link *link, unsigned flags, uint32_t last_command)
{
    Session *s = link->session;
    Coordinator *co = s->own->cluster.coordinator;
    if (!link->is_joined) { /* the answer belongs to a transaction that has ended */
        return;
    }
    co->last_command = MAX(last_command, co->last_command);
    if (s->view.txn != NULL) {
        txn_raise_command(s->view.txn, last_command);
    }
    if ((flags & ANSWER_JOINED) != 0) {
        link->may_have_written = link->has_called_to_write || (flags & ANSWER_WRITTEN) != 0;
        link->has_deferred = (flags & ANSWER_DEFERRED) != 0;
        link->has_reads = (flags & ANSWER_HAS_READS) != 0;
        link->is_spoiled |= (flags & ANSWER_SPOILED) != 0;
    } else if ((flags & ANSWER_SPOILED) != 0 && link->may_have_written) {
        link_left(link);
        link->is_lost = link->may_have_written = true; /* it has rolled back what it had written */
    } else {
        link_left(link);
    }
}

/*
 * Hands the answer in the inbox to its request, or drops it, and updates the link's state from its flags. A malformed
 * or fatal answer closes the channel.
 */
static void deliver(Link *link)
{
    WireReader head = {.left = strbuf_str(&link->inbox)};
    const unsigned flags = wire_take_u8(&head);
    const uint32_t last_command = wire_take_u32(&head);
    link->may_repeat = false;
    if (head.is_broken) {
        hang_up(link);
        return;
    }
    Request *r = link->request;
    link->request = NULL;
    link->awaits_answer = false;
    if (r != NULL) {
        const StrBuf spare = r->answer;
        r->answer = link->inbox;
        r->flags = flags;
        r->state = REQUEST_ANSWERED;
        link->inbox = spare;
        link->spoiler = (flags & ANSWER_SPOILED) != 0 ? r : link->spoiler;
    }
    strbuf_reset(&link->inbox);
    if ((flags & ANSWER_FATAL) != 0) {
        hang_up(link);
    } else {
        note_state(link, flags, last_command);
    }
}

void link_cancel(Link *link)
{
    Session *s = link->session;
    Quiet quiet;
    bool found = false;
    ASSERT(link->awaits_answer);
    quiet_begin(s, &quiet);
    if (link->is_held || link->channel->ops->is_broken(link->channel) ||
        ask_cancel(&s->cx, s->engine, link->group, link->id, link->n_requests, &found) != ST_OK || !found) {
        hang_up(link);
    }
    quiet_end(s, &quiet);
}

/* A request that was held has had no effect, so it goes to whichever engine leads the group after the switchover. */
static Status receive_answer(Ctx *cx, Link *link)
{
    TRY(wire_receive(cx, link->channel, &link->inbox));
    while (link_has_notifications(link)) {
        TRY(link_keep_notifications(cx, link));
        TRY(wire_receive(cx, link->channel, &link->inbox));
    }
    if (!wire_is_step(strbuf_str(&link->inbox), STEP_HELD)) {
        return ST_OK;
    }
    link->is_held = link->may_repeat = true;
    strbuf_reset(&link->inbox);
    return wire_receive(cx, link->channel, &link->inbox);
}

static bool is_callback(const Link *link)
{
    return link->inbox.len > 0 && (uint8_t)link->inbox.p[0] == ANSWER_CALLBACK;
}

/* The sender of the request no longer waits for it. link->steps is not sent, because it may close the running run. */
static Status refuse_callback(Ctx *cx, Link *link)
{
    StrBuf *reply = &link->inbox;
    Error canceled;
    Quiet quiet;
    err_clear(&canceled);
    (void)err_set(&canceled, ST_QUERY_CANCELED, NULL);
    link->may_repeat = false;
    strbuf_reset(reply);
    wire_put_u8(reply, STEP_RESUME);
    wire_put_u64(reply, link->n_requests);
    wire_put_u32(reply, 0);
    wire_put_u8(reply, ITEM_ERROR);
    wire_put_error(reply, &canceled);
    quiet_begin(link->session, &quiet);
    const bool is_sent =
        !reply->failed && wire_send(cx, link->session->engine, link->channel, &(Str){reply->p, reply->len}, 1) == ST_OK;
    quiet_end(link->session, &quiet);
    strbuf_reset(reply);
    return is_sent ? ST_OK : ST_CONNECTION_FAILURE;
}

/*
 * Waits for the outstanding answer, and delivers it. With `serves`, a callback stays in the inbox and its request stays
 * underway; otherwise callbacks are refused. A broken channel is closed, and only an interrupt is an error.
 */
static Status drain(Link *link, bool serves)
{
    Ctx *cx = &link->session->cx;
    if (link->awaits_answer && link->request == NULL && !link->is_told) {
        link->is_told = true;
        link_cancel(link);
    }
    if (!link->awaits_answer) {
        return ST_OK;
    }
    Error cause, *outer = cx->err;
    err_clear(&cause);
    cx->err = &cause;
    Status st = receive_answer(cx, link);
    while (st == ST_OK && is_callback(link) && !serves) {
        st = refuse_callback(cx, link);
        st = st == ST_OK ? receive_answer(cx, link) : st;
    }
    cx->err = outer;
    if (st == ST_OK) {
        if (!is_callback(link)) {
            deliver(link);
        }
    } else if (wire_was_interrupted(cx, st)) {
        return ctx_interrupted(cx);
    } else {
        log_error(link->session->engine->log, LOG_DEBUG, &cause, "waiting for another group");
        hang_up(link);
    }
    return ST_OK;
}

Status link_drain(Link *link)
{
    return drain(link, false);
}

Status link_await(Request *r)
{
    ASSERT(r->state != REQUEST_IDLE);
    TRY(r->state == REQUEST_UNDERWAY ? link_drain(r->link) : ST_OK);
    return r->state == REQUEST_LOST ? refuse_lost(r) : ST_OK;
}

static const char *known_severity(Str name)
{
    static const char *const severities[] = {"DEBUG", "LOG", "INFO", "NOTICE"};
    for (size_t i = 0; i < ARRAY_LEN(severities); i++) {
        if (str_eq(name, str_from(severities[i]))) {
            return severities[i];
        }
    }
    return "WARNING";
}

static Status pass_on(Session *s, WireReader *r)
{
    while (r->left.len > 0) {
        const uint8_t item = wire_take_u8(r);
        const Str name = wire_take_text(r);
        TRY(wire_check(&s->cx, r, item == ITEM_NOTICE || item == ITEM_NOTIFY));
        if (item == ITEM_NOTICE) {
            Error notice;
            (void)wire_take_error(r, &notice);
            notice_pass_on(s, known_severity(name), &notice);
        } else {
            const Str payload = wire_take_text(r);
            TRY(wire_check(&s->cx, r, true));
            TRY(notify_send(s, name, payload));
        }
    }
    return ST_OK;
}

Status link_read(Request *r, WireReader *out_items)
{
    Session *s = r->link->session;
    ASSERT(r->state == REQUEST_ANSWERED);
    r->state = REQUEST_IDLE;
    *out_items = (WireReader){.left = strbuf_str(&r->answer)};
    (void)wire_take_u8(out_items);
    (void)wire_take_u32(out_items);
    WireReader asides = {.left = wire_take_field(out_items)};
    TRY(wire_check(&s->cx, out_items, true));
    TRY(link_pass_on_notifications(r));
    return pass_on(s, &asides);
}

Status link_read_bytes(Request *r, Str *out_bytes)
{
    Session *s = r->link->session;
    WireReader items;
    TRY(link_read(r, &items));
    const uint8_t item = items.left.len > 0 ? wire_take_u8(&items) : ITEM_BYTES;
    if (item == ITEM_ERROR) {
        return wire_take_error(&items, s->cx.err);
    }
    *out_bytes = wire_take_rest(&items);
    return wire_check(&s->cx, &items, item == ITEM_BYTES);
}

/* ---- requests ---- */

void link_put_hello(StrBuf *out, uint64_t id, GroupId here, int32_t pid, Oid database)
{
    wire_put_u8(out, STEP_HELLO);
    wire_put_u32(out, LINK_FORMAT);
    wire_put_u64(out, id);
    wire_put_u32(out, here);
    wire_put_u32(out, (uint32_t)pid);
    wire_put_u32(out, database);
}

Status link_dial(Ctx *cx, Engine *e, GroupId group, int64_t patience_us, Channel **out_channel)
{
    return e->links != NULL ? e->links->dial(e->links->arg, cx, group, patience_us, out_channel)
                            : err_set(cx->err, ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION,
                                      "this server runs outside of its cluster");
}

/* No other group has a placed database, so its sessions reach only the shared catalogs there. */
static Oid database_for_participants(const Session *s)
{
    return catalog_view_is_placed(&s->view) ? 0 : s->view.database;
}

static Status dial(Request *r, int64_t patience_us)
{
    Link *link = r->link;
    Session *s = link->session;
    Error *err = s->cx.err;
    const Status st = link_dial_or_reuse(&s->cx, s->engine, link->group, patience_us, &link->channel);
    if (st != ST_OK && memcmp(status_sqlstate(st), "08", 2) == 0) {
        Error cause;
        err_copy(&cause, err);
        err_clear(err);
        return refuse(r, st, cause.message != NULL ? cause.message : status_text(st));
    }
    TRY(st);
    os_random_bytes(&link->id, sizeof link->id);
    link->id = link->id >> 1 | 1;
    link->database = database_for_participants(s);
    link_put_hello(&link->steps, link->id, session_group(s), s->pid, link->database);
    return ST_OK;
}

Status link_ready(Request *r, int64_t patience_us)
{
    Link *link = r->link;
    ASSERT(r->state != REQUEST_UNDERWAY);
    TRY(link_drain(link));
    if (link->channel != NULL && !link->is_used &&
        (link->channel->ops->is_broken(link->channel) || link->database != database_for_participants(link->session))) {
        hang_up(link);
    }
    if (link->is_lost) {
        return refuse_lost(r);
    }
    ASSERT_SLOW(link->channel != NULL || !link->is_used); /* K4 */
    return link->channel == NULL ? dial(r, patience_us) : ST_OK;
}

/* The participant reads whenever no answer is due, so this wait is short. An interrupt in it would cost the channel. */
static void transmit(Link *link, const Str *parts, unsigned n_parts)
{
    Session *s = link->session;
    Str all[WIRE_PARTS_MAX] = {strbuf_str(&link->steps)};
    Quiet quiet;
    ASSERT(n_parts < WIRE_PARTS_MAX);
    for (unsigned i = 0; i < n_parts; i++) {
        all[i + 1] = parts[i];
    }
    quiet_begin(s, &quiet);
    const Status st =
        link->steps.failed ? ST_OUT_OF_MEMORY : wire_send(&s->cx, s->engine, link->channel, all, n_parts + 1);
    if (st == ST_CONNECTION_FAILURE && link->awaits_answer) {
        (void)!receive_answer(&s->cx, link); /* The channel has ended, but STEP_HELD may be unread. */
    }
    quiet_end(s, &quiet);
    strbuf_reset(&link->steps);
    if (st != ST_OK) {
        hang_up(link);
    }
}

static void put_request(Link *link, Request *r)
{
    wire_put_u8(&link->steps, STEP_REQUEST);
    wire_put_u64(&link->steps, ++link->n_requests);
    link->awaits_answer = true;
    link->request = r;
    if (r != NULL) {
        link_drop_notifications(r); /* of an attempt that was lost */
    }
    link->is_told = r == NULL;
    locality_note_use(&link->session->own->cluster.used_groups, link->group);
}

static void put_session_state(Link *link)
{
    Session *s = link->session;
    const SessionPrivate *own = s->own;
    session_state_put_settings(s, &own->cluster.coordinator->settings, &link->settings_serial, &link->steps);
    temporaries_put(&own->cluster.coordinator->temporaries, &link->temporaries_digest, &link->steps);
    if (link->shown != own->activity.shown) { /* only this thread writes the text */
        wire_put_u8(&link->steps, STEP_TEXT);
        wire_put_field(&link->steps, (Str){own->activity.query, own->activity.query_len});
        link->shown = own->activity.shown;
    }
    session_state_put_context(s, &link->steps);
}

unsigned link_serving(const Session *s)
{
    return feature_is_active(s->engine->catalog, FEATURE_CALLBACKS) ? SEND_SERVES : 0;
}

static void put_options(Link *link, unsigned how)
{
    const Session *s = link->session;
    if ((how & SEND_SERVES) != 0 || (s->sys.trigger_depth > 0 && link_serving(s) != 0)) {
        wire_put_u8(&link->steps, STEP_OPTIONS);
        wire_put_u8(&link->steps, (how & SEND_SERVES) != 0);
        wire_put_u32(&link->steps, (uint32_t)s->sys.trigger_depth);
    }
}

void link_send(Request *r, unsigned how, const Str *parts, unsigned n_parts)
{
    Link *link = r->link;
    ASSERT(link->channel != NULL && !link->awaits_answer); /* K1 */
    link->may_repeat = link->n_requests > 0 && !link->is_used && (how & SEND_ONCE) == 0;
    put_session_state(link);
    if ((how & SEND_JOINS) != 0) {
        link_join(link, (how & SEND_USES) != 0);
    }
    link->is_used |= (how & SEND_USES) != 0;
    link->may_have_written |= (how & SEND_MAY_WRITE) != 0;
    r->state = (how & SEND_TELLS) != 0 ? REQUEST_IDLE : REQUEST_UNDERWAY;
    put_request(link, (how & SEND_TELLS) != 0 ? NULL : r);
    put_options(link, how);
    transmit(link, parts, n_parts);
}

void link_flush(Link *link, bool is_answered)
{
    ASSERT(link->channel != NULL && !link->awaits_answer); /* K1 */
    link->may_repeat = false;
    if (is_answered) {
        put_request(link, NULL);
    }
    transmit(link, NULL, 0);
}

/* ---- callbacks ---- */

Status link_await_callback(Request *r, StrBuf *io_message, LinkLevel *out_outer, bool *out_is_callback)
{
    Link *link = r->link;
    TRY(r->state == REQUEST_UNDERWAY ? drain(link, true) : ST_OK);
    *out_is_callback = r->state == REQUEST_UNDERWAY;
    if (*out_is_callback) {
        ASSERT(link->request == r && is_callback(link));
        const StrBuf spare = *io_message;
        *io_message = link->inbox;
        link->inbox = spare;
        strbuf_reset(&link->inbox);
        link->request = NULL;
        link->awaits_answer = link->may_repeat = false;
        out_outer->savepoints = link->savepoints;
        link->savepoints = (LinkSavepoints){.budget = &link->session->budget};
    }
    return ST_OK;
}

Status link_read_callback(Link *link, WireReader *r)
{
    Session *s = link->session;
    Coordinator *co = s->own->cluster.coordinator;
    (void)wire_take_u8(r);
    const uint32_t last_command = wire_take_u32(r);
    WireReader notices = {.left = wire_take_field(r)};
    TRY(wire_check(&s->cx, r, link->is_joined));
    co->last_command = MAX(last_command, co->last_command);
    txn_raise_command(s->txn, co->last_command);
    return pass_on(s, &notices);
}

/* The participant undoes a failed nested request: its trigger either fails too, or has an exception block. */
void link_resume(Request *r, const LinkLevel *outer, Str reply)
{
    Link *link = r->link;
    Session *s = link->session;
    Quiet quiet;
    ASSERT(r->state == REQUEST_UNDERWAY);
    quiet_begin(s, &quiet);
    const Status st = link_drain(link); /* a nested request whose rows were not wanted */
    ASSERT(st == ST_OK);                /* interrupts are masked */
    quiet_end(s, &quiet);
    VEC_DONE(&link->savepoints);
    link->savepoints = outer->savepoints;
    link->is_spoiled = link->is_told = link->may_repeat = false;
    link->may_have_written = link->awaits_answer = true;
    link->request = r;
    if (reply.p == NULL || link->channel == NULL || !link->is_joined) {
        link->is_used = true;
        hang_up(link);
        return;
    }
    wire_put_u8(&link->steps, STEP_RESUME);
    wire_put_u64(&link->steps, ++link->n_requests);
    wire_put_u32(&link->steps, txn_last_command(s->txn));
    transmit(link, &reply, 1);
}

void link_skip_settings(Link *link)
{
    Session *s = link->session;
    StrBuf unsent;
    strbuf_init(&unsent, &s->budget);
    if (link->channel != NULL) {
        session_state_put_settings(s, &s->own->cluster.coordinator->settings, &link->settings_serial, &unsent);
    }
    strbuf_done(&unsent);
}
