/*
 * distributed/home/client.c: the side of a client's session (see home.h).
 */
#include "base/testing/planted.h"
#include "catalog/shard/whole.h"
#include "catalog/upgrade/features.h"
#include "distributed/home/home_int.h"
#include "distributed/link/notifications.h"
#include "distributed/link/link_int.h"

/* ---- life ---- */

static HomeClient *client_of(const Session *s)
{
    return s->own->cluster.coordinator != NULL ? s->own->cluster.coordinator->home : NULL;
}

Status home_admit(Session *s, const char *feature)
{
    Coordinator *co = NULL;
    ASSERT(!session_owns_database(s) && !session_is_participant(s));
    if (!feature_is_active(s->engine->catalog, FEATURE_HOME_CALLS)) {
        return whole_require_home(&s->cx, &s->view, feature);
    }
    TRY(coordinator_get(s, &co));
    if (co->home == NULL) {
        co->home = mem_alloc0(&s->budget, sizeof *co->home);
        if (co->home == NULL) {
            return ctx_nomem(&s->cx, sizeof *co->home);
        }
        co->home->session = s;
        strbuf_init(&co->home->fetched, &s->budget);
    }
    return ST_OK;
}

static void lose(HomeClient *c)
{
    watcher_remove(c);
    c->is_lost = true;
    watcher_end_session(c->session->engine, c->session->pid);
}

void home_link_ends(Session *s)
{
    HomeClient *c = client_of(s);
    if (c != NULL && c->watched != NULL) {
        lose(c);
    }
}

void home_session_ends(Session *s)
{
    HomeClient *c = client_of(s);
    if (c != NULL) {
        watcher_remove(c);
        strbuf_done(&c->fetched);
        mem_free(&s->budget, c, sizeof *c);
        s->own->cluster.coordinator->home = NULL;
    }
}

/* ---- calls ---- */

static Status refuse_if_lost(const HomeClient *c, Status st)
{
    if (!c->is_lost) {
        return st;
    }
    err_clear(c->session->cx.err);
    return err_set(c->session->cx.err, ST_ADMIN_SHUTDOWN,
                   "terminating connection because its advisory locks or channels in the home group were lost");
}

static Status call(HomeClient *c, unsigned flags, Str request, CallAnswer *take, void *arg)
{
    TRY(refuse_if_lost(c, ST_OK));
    return refuse_if_lost(c,
                          remote_call(c->session, &(GroupList){1, {GROUP_HOME}}, CALL_HOME, flags, request, take, arg));
}

/* H1. After each call that may have changed what the session has in home. */
static Status update_watch(HomeClient *c)
{
    Link *link = NULL;
    if ((!c->has_locks && !c->listens) || PLANTED("lock_outlives_link")) {
        watcher_remove(c);
    } else if (c->watched == NULL && (link_get(c->session, GROUP_HOME, &link) != ST_OK || link->channel == NULL ||
                                      watcher_add(c, link->channel) != ST_OK)) {
        lose(c);
    }
    return refuse_if_lost(c, ST_OK);
}

static Status take_byte(void *out_byte, GroupId group, Str answer)
{
    (void)group;
    *(uint8_t *)out_byte = wire_take_u8(&(WireReader){.left = answer});
    return ST_OK;
}

/* ---- advisory locks ---- */

/* A lock that home grants while its request is cancelled stays, as in PostgreSQL. So an unlock always asks home. */
static Status ask_for_lock(HomeClient *c, const AdvisoryRequest *q, bool *out_is_done)
{
    enum { HEAD_BYTES = 5 };
    char request[HEAD_BYTES + sizeof(uint64_t)] = {HOME_ADVISORY, (char)q->action,
                                                   (char)(q->scope == LOCK_SCOPE_SESSION),
                                                   (char)(q->mode == LOCK_SHARE), (char)q->tag.field[2]};
    const bool is_for_transaction = q->action <= ADVISORY_TRY && q->scope == LOCK_SCOPE_TXN;
    uint8_t answer = 0;
    store_u64(request + HEAD_BYTES, q->tag.field[1]);
    c->is_awaited |= is_for_transaction;
    TRY(call(c, is_for_transaction ? CALL_WRITES : 0, (Str){request, sizeof request}, take_byte, &answer)); /* H2 */
    *out_is_done = (answer & ADVISORY_IS_DONE) != 0;
    c->has_locks = (answer & ADVISORY_HAS_LOCKS) != 0;
    return update_watch(c);
}

Status home_advisory(void *session, Ctx *cx, const AdvisoryRequest *q, bool *out_is_done)
{
    Session *s = session;
    TRY(participant_refuse(s, "use an advisory lock"));
    if (session_owns_database(s) || (q->action >= ADVISORY_UNLOCK && client_of(s) == NULL)) {
        return sysinfo_advisory_here(cx, txn_lock_owner(s->txn), q, out_is_done);
    }
    TRY(home_admit(s, "an advisory lock"));
    return ask_for_lock(s->own->cluster.coordinator->home, q, out_is_done);
}

bool home_has_session_locks(const Session *s)
{
    return client_of(s) != NULL && client_of(s)->has_locks;
}

/* ---- the end of a transaction ---- */

static Status send_part(void *client, Str message)
{
    HomeClient *c = client;
    TRY(ctx_poll(&c->session->cx));
    return call(c, CALL_WRITES, message, NULL, NULL);
}

static Status send_notifications(HomeClient *c, StrBuf *request)
{
    TRY(notify_make_distinct(c->session));
    TRY(notifications_encode(c->session, HOME_NOTIFY_PART, send_part, c, request));
    request->p[0] = HOME_NOTIFY;
    return call(c, CALL_WRITES, strbuf_str(request), NULL, NULL);
}

Status home_before_commit(Session *s, bool *io_is_shared)
{
    HomeClient *c = client_of(s);
    if (LIKELY(c == NULL)) {
        return ST_OK;
    }
    const bool notifies = notify_mark(s).sent.count > 0;
    const bool writes = s->txn != NULL && (txn_id(s->txn).v != 0 || remote_has_written(s));
    if (!notifies && !(writes && c->has_locks)) { /* H2 */
        return ST_OK;
    }
    StrBuf request;
    strbuf_init(&request, &s->budget);
    const Status st = send_notifications(c, &request);
    strbuf_done(&request);
    c->is_awaited |= notifies;
    *io_is_shared = true;
    return st;
}

bool home_is_awaited(const Session *s)
{
    return client_of(s) != NULL && client_of(s)->is_awaited;
}

/* A client expects its own notifications before the end of the answer. */
void home_transaction_ended(Session *s)
{
    if (home_is_awaited(s)) {
        HomeClient *c = s->own->cluster.coordinator->home;
        atomic_store(&c->is_notified, true);
        c->is_awaited = false;
    }
}

/* ---- listening ---- */

static Status set_listening(HomeClient *c, HomeRequest kind, const char *channel)
{
    char request[1 + NOTIFY_CHANNEL_BYTES] = {(char)kind};
    const size_t len = strlen(channel);
    uint8_t listens = 0;
    ASSERT(c != NULL && len < NOTIFY_CHANNEL_BYTES);
    memcpy(request + 1, channel, len + 1);
    TRY(call(c, CALL_OUTSIDE, (Str){request, 1 + len}, take_byte, &listens));
    c->listens = listens != 0;
    TRY(update_watch(c));
    atomic_store(&c->is_notified, true); /* The watcher may have heard of the session before it knew it. */
    return ST_OK;
}

Status home_subscribe(Session *s, const char *channel)
{
    return set_listening(client_of(s), HOME_SUBSCRIBE, channel);
}

/* After a failure the session still fetches the channel's notifications, and drops them. */
void home_unsubscribe(Session *s, const char *channel)
{
    Quiet quiet;
    Link *link = NULL;
    quiet_begin(s, &quiet);
    if (client_of(s) != NULL && link_get(s, GROUP_HOME, &link) == ST_OK && link->channel != NULL) {
        (void)!set_listening(client_of(s), HOME_UNSUBSCRIBE, channel);
    }
    quiet_end(s, &quiet);
}

static Status take_fetched(void *client, GroupId group, Str answer)
{
    HomeClient *c = client;
    (void)group;
    strbuf_reset(&c->fetched);
    strbuf_append(&c->fetched, answer.p, answer.len);
    TRY(c->fetched.failed ? ctx_nomem(&c->session->cx, answer.len) : ST_OK);
    c->unread = (WireReader){.left = strbuf_str(&c->fetched)};
    if (answer.len >= HOME_FETCH_BYTES) {
        atomic_store(&c->is_notified, true);
    }
    return ST_OK;
}

static void fetch(HomeClient *c)
{
    static const char request = HOME_FETCH;
    Quiet quiet;
    quiet_begin(c->session, &quiet);
    c->unread.is_broken |=
        SESSION_GUARDED(c->session, call(c, CALL_OUTSIDE, (Str){&request, 1}, take_fetched, c)) != ST_OK;
    quiet_end(c->session, &quiet);
}

static void take_text(WireReader *r, char *out, size_t room)
{
    const Str text = wire_take_text(r);
    r->is_broken |= text.len >= room;
    if (!r->is_broken) {
        memcpy(out, text.p, text.len);
        out[text.len] = '\0';
    }
}

bool home_next_notification(Session *s, SessionNotification *out)
{
    HomeClient *c = client_of(s);
    if (c == NULL || c->is_lost) {
        return false;
    }
    if (c->unread.left.len == 0 && c->listens && atomic_exchange(&c->is_notified, false)) {
        fetch(c);
    }
    const bool has_one = c->unread.left.len > 0;
    if (has_one) {
        out->pid = (int32_t)wire_take_u32(&c->unread);
        take_text(&c->unread, out->channel, sizeof out->channel);
        take_text(&c->unread, out->payload, sizeof out->payload);
    }
    if (c->unread.is_broken) { /* H1: a listener that goes on has missed nothing */
        lose(c);
    }
    return has_one && !c->is_lost;
}
