/*
 * session/notify/notify.c: LISTEN, UNLISTEN and NOTIFY as parts of a transaction (README.md).
 *
 * Key idea: the statements only append to two lists, which a rollback to a savepoint cuts. Before the commit everything that can fail is
 * done: new channels are subscribed to on trial, and room is reserved in the queue. After it, subscriptions are only confirmed or ended.
 */
#include <stdio.h>
#include <sys/queue.h>

#include "session/notify/notify_queue.h"
#include "session/replica/replica_int.h"
#include "session/cluster/distribution.h"

enum { WARNING_EVERY_US = 5 * 1000 * 1000 };

typedef enum ListenKind { LISTEN_ONE, UNLISTEN_ONE, UNLISTEN_ALL } ListenKind;

typedef struct ListenAction {
    ListenKind kind;
    char channel[NOTIFY_CHANNEL_BYTES];
} ListenAction;

/* A channel that the session listens on. */
typedef struct Listening {
    Named named;
    char channel[NOTIFY_CHANNEL_BYTES];
    bool wanted; /* false only while a transaction ends */
    NotifySubscription subscription;
    TAILQ_ENTRY(Listening) in_session;
} Listening;

struct SessionNotify {
    NotifyListener listener;
    NameTable channels;      /* of Listening */
    TAILQ_HEAD(, Listening) listenings; /* the same, oldest first */
    /* Of the current transaction. */
    VEC(ListenAction) actions;
    NotifyBatch batch;
    bool is_sending; /* the batch was handed to the commit: other publishers may write to it until ours has run */
};

static Listening *listening_find(const SessionNotify *n, const char *channel)
{
    return (Listening *)(void *)names_find(&n->channels, channel);
}

static const NotifySubscription *find_subscription(const NotifyListener *listener, const char *channel)
{
    STATIC_ASSERT(offsetof(SessionNotify, listener) == 0, "the listener leads to its session's state");
    const Listening *l = listening_find((const SessionNotify *)(const void *)listener, channel);
    return l != NULL ? &l->subscription : NULL;
}

/* Most sessions never listen or notify, and have none of this. */
static Status attach(Session *s)
{
    if (s->own->notify != NULL) {
        return ST_OK;
    }
    SessionNotify *n = mem_alloc0(&s->budget, sizeof *n);
    if (n == NULL) {
        return ctx_nomem(&s->cx, sizeof *n);
    }
    n->listener.pid = s->pid;
    n->listener.wake = s->own->options.notified;
    n->listener.owner = s->own->options.owner;
    n->listener.find = find_subscription;
    if (!notify_attach(&s->engine->notify, s->view.database, &n->listener)) {
        mem_free(&s->budget, n, sizeof *n);
        return ctx_nomem(&s->cx, sizeof *n);
    }
    notify_batch_init(&n->batch, &s->engine->notify, &s->budget, s->pid);
    n->actions.budget = &s->budget;
    u64map_init(&n->channels.map, &s->budget);
    TAILQ_INIT(&n->listenings);
    s->own->notify = n;
    return ST_OK;
}

/* Home has the queue. A participant hands its notifications to its coordinator. */
static bool goes_through_home(const Session *s)
{
    return !session_owns_database(s) && !session_is_participant(s);
}

/* ---- the session's channels ---- */

static Status listening_begin(Session *s, const ListenAction *a)
{
    SessionNotify *n = s->own->notify;
    Listening *l = mem_alloc0(&s->budget, sizeof *l);
    if (l == NULL) {
        return ctx_nomem(&s->cx, sizeof *l);
    }
    memcpy(l->channel, a->channel, sizeof l->channel);
    l->named.name = l->channel;
    bool named = names_add(&n->channels, &l->named);
    if (!named || !notify_subscribe(&n->listener, l->channel, &l->subscription)) {
        if (named) {
            names_remove(&n->channels, &l->named);
        }
        mem_free(&s->budget, l, sizeof *l);
        return ctx_nomem(&s->cx, sizeof *l);
    }
    TAILQ_INSERT_TAIL(&n->listenings, l, in_session);
    return goes_through_home(s) ? distribution(s)->subscribe(s, l->channel) : ST_OK;
}

static void listening_end(Session *s, Listening *l)
{
    SessionNotify *n = s->own->notify;
    if (goes_through_home(s)) {
        distribution(s)->unsubscribe(s, l->channel);
    }
    notify_unsubscribe(&l->subscription);
    names_remove(&n->channels, &l->named);
    TAILQ_REMOVE(&n->listenings, l, in_session);
    mem_free(&s->budget, l, sizeof *l);
}

Status notify_set_listening(Session *s, Str channel, bool listens)
{
    ListenAction a = {.kind = LISTEN_ONE};
    ASSERT(session_is_participant(s) && channel.len < sizeof a.channel);
    TRY(attach(s));
    memcpy(a.channel, channel.p, channel.len);
    Listening *l = listening_find(s->own->notify, a.channel);
    if (l != NULL && !listens) {
        listening_end(s, l);
    }
    return l == NULL && listens ? listening_begin(s, &a) : ST_OK;
}

Status notify_each_channel(Session *s, Status (*fn)(void *arg, Str channel), void *arg)
{
    const SessionNotify *n = s->own->notify;
    for (const Listening *l = n != NULL ? TAILQ_FIRST(&n->listenings) : NULL; l != NULL; l = TAILQ_NEXT(l, in_session)) {
        TRY(fn(arg, str_from(l->channel)));
    }
    return ST_OK;
}

/* ---- the statements ---- */

static Status add_action(Session *s, ListenKind kind, Str channel)
{
    ListenAction a = {.kind = kind};
    TRY(attach(s));
    (void)snprintf(a.channel, sizeof a.channel, "%.*s", (int)channel.len, channel.p); /* an identifier: it fits */
    return VEC_PUSH(&s->own->notify->actions, a) ? ST_OK : ctx_nomem(&s->cx, sizeof a);
}

Status notify_listen(Session *s, Str channel)
{
    TRY(replica_refuse(s, "LISTEN"));
    TRY(participant_refuse(s, "execute LISTEN"));
    TRY(goes_through_home(s) ? distribution(s)->admit_notify(s, "LISTEN") : ST_OK);
    return add_action(s, LISTEN_ONE, channel);
}

Status notify_unlisten(Session *s, Str channel)
{
    const SessionNotify *n = s->own->notify;
    TRY(participant_refuse(s, "execute UNLISTEN"));
    if (n == NULL || (TAILQ_EMPTY(&n->listenings) && n->actions.n == 0)) {
        return ST_OK;
    }
    return channel.p != NULL ? add_action(s, UNLISTEN_ONE, channel) : add_action(s, UNLISTEN_ALL, STR_LIT(""));
}

/* What would fit into the memory of the queue is allowed under any temp_file_limit. */
static Status check_temp_file_limit(Session *s, const NotifyBatch *b)
{
    const int64_t limit_bytes = s->own->temp_quota.limit_bytes;
    if (limit_bytes < 0 || b->end.bytes <= (uint64_t)limit_bytes || b->end.bytes <= b->hub->limit_bytes) {
        return ST_OK;
    }
    return err_set(&s->error, ST_CONFIGURATION_LIMIT, "temporary file size exceeds temp_file_limit (%lldkB)",
                   (long long)(limit_bytes / 1024));
}

Status notify_send(Session *s, Str channel, Str payload)
{
    const char *wrong = channel.len == 0                      ? "channel name cannot be empty"
                        : channel.len >= NOTIFY_CHANNEL_BYTES ? "channel name too long"
                        : payload.len >= NOTIFY_PAYLOAD_BYTES ? "payload string too long"
                                                              : NULL;
    if (wrong != NULL) {
        return err_set(&s->error, ST_INVALID_PARAMETER_VALUE, "%s", wrong);
    }
    TRY(replica_refuse(s, "NOTIFY"));
    TRY(sysinfo_refuse_in_live_query(&s->sys, &s->error, "NOTIFY"));
    TRY(goes_through_home(s) ? distribution(s)->admit_notify(s, "NOTIFY") : ST_OK);
    TRY(attach(s));
    TRY(check_temp_file_limit(s, &s->own->notify->batch));
    return notify_batch_add(&s->cx, &s->own->notify->batch, channel, payload);
}

/* ---- savepoints ---- */

NotifyMark notify_mark(const Session *s)
{
    const SessionNotify *n = s->own->notify;
    return n != NULL ? (NotifyMark){.n_actions = n->actions.n, .sent = n->batch.end} : (NotifyMark){0};
}

void notify_back_to(Session *s, NotifyMark mark)
{
    SessionNotify *n = s->own->notify;
    if (n == NULL) {
        return;
    }
    n->actions.n = mark.n_actions;
    notify_batch_back_to(&n->batch, mark.sent);
}

Status notify_hand_over(Session *s, Status (*fn)(void *arg, Str channel, Str payload), void *arg)
{
    SessionNotify *n = s->own->notify;
    if (n != NULL) {
        TRY(notify_batch_each(&s->cx, &n->batch, fn, arg));
        notify_batch_clear(&n->batch);
    }
    return ST_OK;
}

/* ---- the end of the transaction ---- */

bool notify_is_pending(const Session *s)
{
    NotifyMark now = notify_mark(s);
    return now.n_actions > 0 || now.sent.count > 0;
}

Status notify_make_distinct(Session *s)
{
    return s->own->notify != NULL ? notify_batch_make_distinct(&s->cx, &s->own->notify->batch) : ST_OK;
}

/* As in PostgreSQL, senders learn who holds the queue up before it is full. */
static void warn_if_filling(Session *s)
{
    NotifyHub *hub = &s->engine->notify;
    double usage = notify_hub_usage(hub);
    if (usage < 0.5) {
        return;
    }
    int64_t now_us = os_monotonic_us(), due_us = atomic_load(&hub->next_warning_us);
    if (now_us < due_us || !atomic_compare_exchange_strong(&hub->next_warning_us, &due_us, now_us + WARNING_EVERY_US)) {
        return;
    }
    char detail[100];
    int32_t pid = notify_hub_slowest(hub);
    (void)snprintf(detail, sizeof detail, "The server process with PID %d is among those with the oldest transactions.",
                   pid);
    session_notice(s, "WARNING", ST_WARNING, pid != 0 ? detail : NULL, "NOTIFY queue is %.0f%% full", usage * 100);
}

Status notify_before_commit(Session *s)
{
    SessionNotify *n = s->own->notify;
    for (size_t i = 0; i < n->actions.n; i++) {
        const ListenAction *a = &n->actions.v[i];
        if (a->kind == LISTEN_ONE && listening_find(n, a->channel) == NULL) {
            TRY(listening_begin(s, a));
        }
    }
    if (n->batch.end.count == 0) {
        return ST_OK;
    }
    TRY(block_need(s));
    TRY(notify_make_distinct(s));
    warn_if_filling(s);
    TRY(notify_batch_admit(&s->cx, &n->batch, n->listener.queue));
    n->is_sending = true;
    txn_set_commit_note(s->txn, &n->batch);
    return ST_OK;
}

/* Calls fn, in the order of the actions, for each channel that one is about; fn may end the channel. */
static void each_affected(Session *s, void (*fn)(Session *s, Listening *l, ListenKind kind))
{
    SessionNotify *n = s->own->notify;
    for (size_t i = 0; i < n->actions.n; i++) {
        const ListenAction *a = &n->actions.v[i];
        bool all = a->kind == UNLISTEN_ALL;
        for (Listening *l = all ? TAILQ_FIRST(&n->listenings) : listening_find(n, a->channel), *next; l != NULL; l = next) {
            next = all ? TAILQ_NEXT(l, in_session) : NULL;
            fn(s, l, a->kind);
        }
    }
}

static void decide(Session *s, Listening *l, ListenKind kind)
{
    (void)s;
    l->wanted = kind == LISTEN_ONE;
}

static void end_unless_wanted(Session *s, Listening *l, ListenKind kind)
{
    (void)kind;
    if (!l->wanted) {
        listening_end(s, l);
    }
}

void notify_end(Session *s, bool committed)
{
    SessionNotify *n = s->own->notify;
    if (committed && n->is_sending) {
        notify_publish(n->listener.queue);
        ASSERT(n->batch.queue == NULL);               /* the commit has called the hook */
        atomic_store(&s->cx.intr_masked, UINT32_MAX); /* S7 holds even if it has written nothing */
    }
    n->is_sending = false;
    if (committed) { /* in a pass of its own: UNLISTEN followed by LISTEN loses nothing that waits to be read */
        each_affected(s, decide);
    }
    each_affected(s, end_unless_wanted);
    notify_batch_withdraw(&n->batch);
    notify_batch_clear(&n->batch);
    VEC_DONE(&n->actions);
}

void notify_done(Session *s)
{
    SessionNotify *n = s->own->notify;
    if (n == NULL) {
        return;
    }
    ASSERT(!notify_is_pending(s));
    while (!TAILQ_EMPTY(&n->listenings)) {
        listening_end(s, TAILQ_FIRST(&n->listenings));
    }
    notify_detach(&n->listener);
    u64map_done(&n->channels.map);
    mem_free(&s->budget, n, sizeof *n);
    s->own->notify = NULL;
}

/* ---- receiving ---- */

static bool next_from_home(Session *s, SessionNotification *out)
{
    while (distribution(s)->next_notification(s, out)) {
        if (listening_find(s->own->notify, out->channel) != NULL) {
            return true;
        }
    }
    return false;
}

/* No statement runs, so only the end of the session interrupts it. A listener that goes on has missed nothing. */
static bool next_from_queue(Session *s, SessionNotification *out, Lsn *out_gate)
{
    Error err;
    Ctx cx;
    NotifyListener *l = &s->own->notify->listener;
    if (atomic_load(&l->oldest) == 0) {
        return false;
    }
    err_clear(&err);
    ctx_init(&cx, &err, &s->budget, NULL);
    cx.intr = &s->intr;
    atomic_store(&cx.intr_masked, ~(uint32_t)(INTR_TERMINATE | INTR_SHUTDOWN));
    cx.tally = s->cx.tally;
    cx.owner = s->cx.owner;
    cx.wait_begin = s->cx.wait_begin;
    cx.wait_end = s->cx.wait_end;
    const Status st = notify_take(&cx, l, out, out_gate);
    if (st != ST_OK && st != ST_END && (atomic_load(&s->intr) & (INTR_TERMINATE | INTR_SHUTDOWN)) == 0) {
        log_error(s->engine->log, LOG_ERROR, &err, "reading notifications for a listener, whose session ends");
        session_interrupt(s, INTR_TERMINATE);
    }
    return st == ST_OK;
}

bool session_next_notification(Session *s, SessionNotification *out)
{
    SessionPrivate *own = s->own;
    Lsn gate;
    if (LIKELY(own->notify == NULL) || own->block.begun) {
        return false;
    }
    if (goes_through_home(s)) {
        return next_from_home(s, out);
    }
    if (!next_from_queue(s, out, &gate)) {
        return false;
    }
    block_raise_gate(&own->block, gate); /* A2 */
    return true;
}
