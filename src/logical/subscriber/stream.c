/*
 * logical/subscriber/stream.c: follows a slot: pgoutput's transactions, our commits, and what the publisher is told.
 *
 * Key idea: while the publisher has more to send, its transactions are gathered into a *group*, which is one transaction
 * here. PostgreSQL's manual has the messages: "Streaming Replication Protocol", "Logical Replication Message Formats".
 */
#include "base/minmax.h"
#include "logical/subscriber/apply.h"
#include "logical/subscriber/spool.h"
#include "os/crash_watch.h"
#include "session/origin.h"

enum {
    GROUP_CHANGES = 10000,
    GROUP_US = 50 * 1000,
    REPORT_US = 200 * 1000,   /* how often the publisher hears of progress */
    STORE_US = 1000 * 1000,   /* how often a position without changes is stored */
    CONFIRM_US = 1000 * 1000, /* how often the worker of a migration confirms a position */
    WAIT_MS = 100,
    GATHER_US = 500,
    PAUSE_US = 2000,
    CHANGES_PER_LOOK = 1024, /* at the clock, within a transaction */
};

typedef struct Follower {
    Attempt *attempt;
    Session *session;
    Applier applier;
    Spools spools;
    Publisher for_queries;   /* W7: a second connection, only for a migration */
    StreamProgress progress; /* its counts are of committed groups */
    bool is_eager;           /* each commit is reported at once */
    bool filters_origins;    /* for `origin = none`, because the publisher cannot */
    /* The publisher's transaction: */
    bool in_remote, skips;
    uint32_t xid;
    /* The group: */
    uint32_t n_transactions;
    uint64_t n_changes, end_lsn;
    int64_t begun_us;
    /* By the monotonic clock: */
    int64_t stored_us, told_us, silent_us, asked_us;
    uint64_t stored_lsn; /* W3: the publisher is told of no more than this */
    Lsn stored_gate;     /* stored_lsn is durable once our log is durable up to here */
    struct {
        uint64_t lsn;
        Lsn gate;
    } earlier; /* values of those two */
} Follower;

static Status violation(Follower *f, char type)
{
    return err_set(&f->session->error, ST_PROTOCOL_VIOLATION,
                   "the publisher sent a logical replication message of type %d that is malformed or out of place",
                   type);
}

static int64_t timestamp_now(void)
{
    return os_wall_us() - EPOCH_2000_US;
}

static void publish_progress(Follower *f)
{
    WorkerReport *report = worker_report(f->attempt->worker);
    report->stream = f->progress;
    if (report->error_lsn == 0 || f->progress.applied_lsn > report->error_lsn) {
        report->error[0] = '\0';
        report->error_lsn = 0;
    }
    workers_leave(f->session->engine);
}

/* ---- groups ---- */

static Status need_group(Follower *f)
{
    Session *s = f->session;
    if (s->txn != NULL) {
        return ST_OK;
    }
    f->begun_us = os_monotonic_us();
    TRY(worker_begin_txn(s, "applying changes"));
    return applier_begin(&f->applier);
}

static Status forget_skip(Follower *f)
{
    Attempt *a = f->attempt;
    Session *s = f->session;
    a->sub.skip_lsn = 0;
    return catalog_store_subscription(&s->cx, &s->view, &a->sub);
}

/* W1 */
static Status commit_group(Follower *f)
{
    Attempt *a = f->attempt;
    Session *s = f->session;
    ASSERT(!f->in_remote && f->end_lsn >= f->stored_lsn);
    TRY(need_group(f));
    TRY(applier_end(&f->applier, ST_OK));
    TRY(a->sub.skip_lsn != 0 && a->sub.skip_lsn < f->end_lsn ? forget_skip(f) : ST_OK);
    TRY(origin_store(s, a->origin, f->end_lsn));
    TRY(worker_commit_txn(s));
    f->stored_gate = wal_end(engine_store(s->engine)); /* an asynchronous commit does not raise the session's gate */
    f->progress.applied_lsn = f->stored_lsn = f->end_lsn;
    f->progress.transactions += f->n_transactions;
    f->progress.changes += (int64_t)f->n_changes;
    f->progress.missing_rows += f->applier.missing_rows;
    f->n_changes = f->n_transactions = 0;
    f->applier.missing_rows = 0;
    f->stored_us = os_monotonic_us();
    publish_progress(f);
    return ST_OK;
}

/* All that commits below the position has been received. */
static void note_position(Follower *f, uint64_t lsn)
{
    f->end_lsn = MAX(lsn, f->end_lsn);
    if (f->session->txn == NULL) {
        f->progress.applied_lsn = f->end_lsn;
    }
}

/* ---- telling the publisher ---- */

static Status send_positions(Follower *f, uint64_t durable_lsn, bool wants_reply)
{
    char message[1 + 4 * sizeof(uint64_t) + 1] = {'r'};
    store_be64(message + 1, f->progress.received_lsn);
    store_be64(message + 9, durable_lsn);
    store_be64(message + 17, durable_lsn);
    store_be64(message + 25, (uint64_t)f->progress.reported_us);
    message[33] = wants_reply;
    return client_send(f->attempt->publisher.client, 'd', message, sizeof message, &f->session->error);
}

/* W7. The slot advances only by a flush position, which would also release the commits that wait for a standby. */
static Status confirm_unless_synchronous(Follower *f, uint64_t durable_lsn)
{
    Attempt *a = f->attempt;
    const ArenaMark mark = arena_mark(&a->arena);
    ClientRows matching;
    if (durable_lsn == f->progress.reported_lsn || f->told_us - f->asked_us < CONFIRM_US) {
        return ST_OK;
    }
    f->asked_us = f->told_us;
    TRY(client_query(f->for_queries.client,
                     "SELECT WHERE current_setting('synchronous_standby_names') ~* '[*]|rustdb.migrate'", &a->arena,
                     &f->session->error, &matching));
    arena_rewind(&a->arena, mark);
    if (matching.n > 0) {
        return ST_OK;
    }
    f->progress.reported_lsn = durable_lsn;
    return send_positions(f, durable_lsn, false);
}

/* W3, W7 */
static Status send_status(Follower *f, uint64_t durable_lsn, bool wants_reply)
{
    const bool is_of_migration = f->attempt->worker->is_of_migration;
    f->told_us = os_monotonic_us();
    f->progress.reported_us = timestamp_now();
    if (is_of_migration) {
        TRY(confirm_unless_synchronous(f, durable_lsn));
    } else {
        f->progress.reported_lsn = durable_lsn;
    }
    publish_progress(f);
    return send_positions(f, is_of_migration ? 0 : durable_lsn, wants_reply);
}

static Status tell(Follower *f, bool wants_reply)
{
    Session *s = f->session;
    TRY(wal_wait(&s->cx, engine_store(s->engine), f->stored_gate));
    return send_status(f, f->stored_lsn, wants_reply);
}

/* While changes keep coming the worker does not wait for the disk: it reports an earlier commit, once that is durable. */
static Status tell_in_passing(Follower *f)
{
    Session *s = f->session;
    if (lsn_lt(wal_durable(engine_store(s->engine)), f->earlier.gate)) {
        return send_status(f, f->progress.reported_lsn, false);
    }
    const uint64_t lsn = MAX(f->earlier.lsn, f->progress.reported_lsn);
    f->earlier.lsn = f->stored_lsn;
    f->earlier.gate = f->stored_gate;
    wal_request(engine_store(s->engine), f->stored_gate);
    return send_status(f, lsn, false);
}

static Status tell_if_due(Follower *f)
{
    const int64_t since_us = os_monotonic_us() - f->told_us;
    const int64_t interval_us = worker_setting(f->attempt->worker, SETTING_wal_receiver_status_interval) * 1000 * 1000;
    const bool has_news = f->progress.reported_lsn != f->stored_lsn;
    const bool is_busy =
        f->in_remote || f->attempt->state == WORKER_PAUSED; /* it does not read the publisher's pings */
    const bool is_due = (has_news && f->is_eager) || ((has_news || is_busy) && since_us >= REPORT_US) ||
                        (interval_us > 0 && since_us >= interval_us);
    return !is_due ? ST_OK : f->is_eager || f->silent_us > 0 ? tell(f, false) : tell_in_passing(f);
}

/* Between transactions, when nothing more has come or the publisher wants to know. */
static Status settle(Follower *f, bool at_once)
{
    const bool stores = f->end_lsn > f->stored_lsn && (at_once || os_monotonic_us() - f->stored_us >= STORE_US);
    return !f->in_remote && (f->session->txn != NULL || stores) ? commit_group(f) : ST_OK;
}

static Status nothing_came(Follower *f, int waited_ms)
{
    const int64_t timeout_us = worker_setting(f->attempt->worker, SETTING_wal_receiver_timeout) * 1000;
    const bool was_recent = f->silent_us < timeout_us / 2;
    f->silent_us += (int64_t)waited_ms * 1000;
    TRY(settle(f, false));
    if (timeout_us > 0 && f->silent_us >= timeout_us) {
        return err_set(&f->session->error, ST_CONNECTION_FAILURE,
                       "terminating logical replication worker due to timeout");
    }
    return was_recent && f->silent_us >= timeout_us / 2 ? tell(f, true) : tell_if_due(f);
}

/* ---- the publisher's transactions ---- */

static Status await_resumption(Follower *f, uint64_t commit_lsn)
{
    note_position(f, commit_lsn);
    TRY(settle(f, true));
    publish_progress(f);
    attempt_set_state(f->attempt, WORKER_PAUSED);
    while (commit_lsn >= atomic_load(&f->attempt->worker->pause_lsn)) {
        TRY(ctx_poll(&f->session->cx));
        TRY(tell_if_due(f));
        os_sleep_us(PAUSE_US);
    }
    attempt_set_state(f->attempt, WORKER_FOLLOWING);
    return ST_OK;
}

static Status begin_remote(Follower *f, uint32_t xid, uint64_t commit_lsn)
{
    Attempt *a = f->attempt;
    char text[LSN_TEXT_BYTES];
    if (commit_lsn < f->end_lsn) { /* it would be applied twice */
        return violation(f, 'B');
    }
    TRY(commit_lsn >= atomic_load(&a->worker->pause_lsn) ? await_resumption(f, commit_lsn) : ST_OK);
    TRY(need_group(f));
    f->in_remote = true;
    f->xid = xid;
    f->applier.commit_lsn = commit_lsn;
    f->skips = commit_lsn == a->sub.skip_lsn;
    if (f->skips) {
        log_line(f->session->engine->log, LOG_WARNING, "subscription \"%s\" skips the transaction that finished at %s",
                 a->sub.name, lsn_to_text(commit_lsn, text));
    }
    return ST_OK;
}

static Status take_change(void *follower, char type, Str body)
{
    Follower *f = follower;
    switch (type) {
    case 'R': return applier_describe(&f->applier, body);
    case 'O': f->skips |= f->filters_origins; return ST_OK;
    case 'Y': /* types are found by the columns of our tables */
    case 'M': return ST_OK;
    case 'I':
    case 'U':
    case 'D':
    case 'T': break;
    default: return violation(f, type);
    }
    TRY(f->in_remote ? ctx_poll(&f->session->cx) : violation(f, type));
    if (++f->n_changes % CHANGES_PER_LOOK == 0) {
        TRY(block_statement(f->session, NULL));
        TRY(tell_if_due(f));
    }
    return f->skips ? ST_OK : applier_apply(&f->applier, type, body);
}

static Status end_remote(Follower *f, uint64_t end_lsn)
{
    f->in_remote = false;
    f->n_transactions++;
    note_position(f, end_lsn);
    if (f->n_changes >= GROUP_CHANGES || f->applier.commit_lsn <= f->attempt->worker->singly_up_to ||
        os_monotonic_us() - f->begun_us >= GROUP_US) {
        TRY(commit_group(f));
        TRY(tell_if_due(f));
    }
    return ST_OK;
}

static Status take_begin(Follower *f, Str body)
{
    const uint64_t commit_lsn = message_u64(&body);
    (void)message_u64(&body); /* its time */
    return begin_remote(f, message_u32(&body), commit_lsn);
}

/* `xid` 0: of the transaction that has begun; otherwise of one that was streamed. */
static Status take_commit(Follower *f, uint32_t xid, Str body)
{
    (void)message_byte(&body);
    const uint64_t commit_lsn = message_u64(&body), end_lsn = message_u64(&body);
    if (xid != 0) {
        TRY(begin_remote(f, xid, commit_lsn));
        TRY(spool_replay(&f->spools, xid, take_change, f));
    }
    return f->in_remote && commit_lsn == f->applier.commit_lsn && end_lsn > commit_lsn ? end_remote(f, end_lsn)
                                                                                       : violation(f, 'C');
}

static Status take_message(Follower *f, Str body)
{
    const char type = message_byte(&body);
    const bool has_xid = f->spools.open != NULL || type == 'S' || type == 'A' || type == 'c';
    const uint32_t xid = has_xid && type != 'O' ? message_u32(&body) : 0;
    if (f->spools.open != NULL) {
        return type == 'E' ? spool_close(&f->spools) : type == 'O' ? ST_OK : spool_append(&f->spools, xid, type, body);
    }
    if (f->in_remote && (has_xid || type == 'B')) {
        return violation(f, type);
    }
    switch (type) {
    case 'B': return take_begin(f, body);
    case 'C':
    case 'c': return take_commit(f, xid, body);
    case 'S': TRY(settle(f, false)); return spool_open(&f->spools, xid, message_byte(&body) == 1);
    case 'A': spool_forget(&f->spools, xid, message_u32(&body)); return ST_OK;
    default: return take_change(f, type, body);
    }
}

/* ---- the connection ---- */

static Status take_data(Follower *f, Str data)
{
    const char kind = message_byte(&data);
    const uint64_t lsn = message_u64(&data);
    (void)(kind == 'w' ? message_u64(&data) : 0);
    f->progress.sent_us = (int64_t)message_u64(&data);
    f->progress.receipt_us = timestamp_now();
    f->progress.received_lsn = MAX(lsn, f->progress.received_lsn);
    f->silent_us = 0;
    if (kind != 'k') {
        return kind == 'w' ? take_message(f, data) : violation(f, kind);
    }
    const bool wants_reply = message_byte(&data) != 0;
    if (!f->in_remote) {
        note_position(f, lsn);
        publish_progress(f);
    }
    TRY(settle(f, wants_reply));
    /* A publisher sends its next keepalive only once this one is answered. */
    return wants_reply ? tell(f, false) : tell_if_due(f);
}

/* W5 */
static Status check_slot(Follower *f)
{
    Attempt *a = f->attempt;
    Error *err = &f->session->error;
    char text[LSN_TEXT_BYTES];
    ClientRows slot;
    TRY(client_query(
        a->publisher.client,
        sql_format(&a->arena, "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = %L", a->sub.slot),
        &a->arena, err, &slot));
    const char *confirmed = rows_text(&slot, 0, 0);
    if (a->start_lsn == 0 || lsn_from_text(confirmed) <= a->start_lsn) {
        return ST_OK;
    }
    (void)err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                  "replication slot \"%s\" is at %s, but changes have been applied only up to %s", a->sub.slot,
                  confirmed, lsn_to_text(a->start_lsn, text));
    err_hint(err,
             "Subscribe anew. To do without the changes between, disable the subscription, call "
             "pg_replication_origin_advance('pg_%u', '%s'), and enable it.",
             a->sub.oid, confirmed);
    return ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
}

/* PostgreSQL 15 cannot leave out what has an origin, but names the origin at the beginning of a whole transaction. */
static Status choose_filter(Follower *f)
{
    Attempt *a = f->attempt;
    ClientRows ours;
    TRY(client_query(a->publisher.client, "SELECT to_regclass('pg_catalog.rustdb_subscriptions')", &a->arena,
                     &f->session->error, &ours));
    f->filters_origins = a->publisher.client->version < 16 && rows_value(&ours, 0, 0) == NULL;
    return ST_OK;
}

static Status start(Follower *f)
{
    Attempt *a = f->attempt;
    char text[LSN_TEXT_BYTES];
    TRY(publisher_open(f->session, &a->sub, true, &a->publisher));
    TRY(a->worker->is_of_migration ? publisher_open(f->session, &a->sub, false, &f->for_queries) : ST_OK);
    TRY(publisher_check_money(a));
    TRY(check_slot(f));
    TRY(a->sub.only_local ? choose_filter(f) : ST_OK);
    const bool is_13 = a->publisher.client->version == 13; /* It sends only whole transactions, as text. */
    TRY(client_copy_begin(
        a->publisher.client,
        sql_format(&a->arena, "START_REPLICATION SLOT %I LOGICAL %s (proto_version '%s', publication_names %R%s%s%s)",
                   a->sub.slot, lsn_to_text(a->start_lsn, text), is_13 ? "1" : "2",
                   publisher_name_list(&a->arena, &a->sub, "%I"), a->sub.binary && !is_13 ? ", binary 'true'" : "",
                   a->sub.streaming && !is_13 && !f->filters_origins ? ", streaming 'on'" : "",
                   a->sub.only_local && !f->filters_origins ? ", origin 'none'" : ""),
        &f->session->error));
    attempt_set_state(a, WORKER_FOLLOWING);
    return tell(f, true);
}

/*
 * PostgreSQL sends each message by itself. Reading each at once would cost both sides a wake-up, and a commit would follow
 * most transactions. So a worker whose input has run out sleeps a moment, unless the publisher may wait for its commit.
 */
static Status receive(Follower *f, int wait_ms, Str *out_data)
{
    Client *client = f->attempt->publisher.client;
    if (!f->is_eager && f->silent_us == 0) {
        const Status st = client_copy_next(client, 0, &f->session->error, out_data);
        if (st != ST_WOULD_BLOCK) {
            return st;
        }
        os_sleep_us(GATHER_US);
    }
    return client_copy_next(client, wait_ms, &f->session->error, out_data);
}

static Status follow(Follower *f)
{
    Session *s = f->session;
    TRY(start(f));
    for (;;) {
        const int wait_ms = s->txn != NULL && !f->in_remote ? 0 : WAIT_MS;
        Str data = {"", 0};
        TRY(ctx_poll(&s->cx));
        watched_work_set_idle(s->txn == NULL);
        const Status st = receive(f, wait_ms, &data);
        watched_work_set_idle(false);
        if (st == ST_END) {
            return err_set(&s->error, ST_CONNECTION_FAILURE, "data stream from publisher has ended");
        }
        TRY(st == ST_OK ? take_data(f, data) : st == ST_WOULD_BLOCK ? nothing_came(f, wait_ms) : st);
    }
}

static void note_failure(Follower *f)
{
    Attempt *a = f->attempt;
    char text[LSN_TEXT_BYTES];
    if (!f->in_remote && f->n_transactions == 0) {
        return;
    }
    a->failed_lsn = f->applier.commit_lsn;
    a->failed_in_group = f->n_transactions + f->in_remote > 1;
    frame_error_context(&f->session->error, "in transaction %u of the publisher, finished at %s", f->xid,
                        lsn_to_text(a->failed_lsn, text));
}

Status stream_follow(Attempt *a)
{
    Session *s = a->session;
    Follower f = {.attempt = a,
                  .session = s,
                  .is_eager = strcmp(a->sub.synchronous_commit, "off") != 0,
                  .end_lsn = a->start_lsn,
                  .stored_lsn = a->start_lsn,
                  .stored_gate = wal_end(engine_store(s->engine))};
    f.progress = worker_report(a->worker)->stream;
    workers_leave(s->engine);
    f.progress.received_lsn = f.progress.applied_lsn = a->start_lsn;
    applier_init(&f.applier, a);
    spools_init(&f.spools, s);
    const Status st = SESSION_GUARDED(s, follow(&f));
    ASSERT(st != ST_OK);
    (void)(s->error.status == ST_OK && err_set(&s->error, st, NULL));
    note_failure(&f);
    publisher_close(&f.for_queries);
    spools_done(&f.spools);
    applier_done(&f.applier, st);
    return st;
}
