/*
 * replication/logical_stream.c: START_REPLICATION ... LOGICAL: sends a slot's transactions and takes acknowledgements.
 *
 * Each step decodes in a short transaction of its own until the output is full, so a slow client holds nothing but its
 * slot's position.
 *
 * A keepalive names only the decoder's position, and an acknowledgement counts only up to there. So whatever a client
 * acknowledges, the slot never passes a transaction that has not been sent.
 */
#include "base/try.h"
#include "os/thread.h"
#include "replication/logical.h"
#include "session/feed/feeds.h"
#include "logical/decoder.h"
#include "types/datetime/datetime.h"

enum {
    STEPS_MAX = 4096,     /* of the decoder in one step: unpublished changes fill no output */
    IDLE_US = 500 * 1000, /* how often an idle stream looks whether the log has grown */
    STATUS_BYTES = 34,    /* of a standby status update */
    DATA_HEAD_BYTES = 25, /* of XLogData */
    KEEPALIVE_BYTES = 18,
    SAMPLES_MAX = 64,
};
#define UNIX_TO_2000_US INT64_C(946684800000000)

/* A commit that was sent, to learn how long its acknowledgements take. */
typedef struct Sample {
    Lsn position;
    int64_t time_us;
} Sample;

typedef struct Stream {
    Slot *slot;
    Decoder *decoder;
    FeedWatch watch;
    SenderProgress progress;
    Lsn told;         /* the last position that the client was sent */
    int64_t now_us;   /* a timestamp, of the present step */
    int64_t heard_us; /* monotonic: the client's last message */
    bool has_pinged;  /* since then */
    bool owes_keepalive;
    Sample samples[SAMPLES_MAX]; /* a ring, by the counts below */
    uint64_t sampled, acknowledged[ACK_KINDS];
} Stream;

/* ---- sending ---- */

/* When the ring is full, the slowest kind of acknowledgement loses its oldest sample. */
static void take_sample(Stream *st, const FeedCommit *commit)
{
    st->samples[st->sampled++ % SAMPLES_MAX] = (Sample){commit->position, commit->time_us};
    for (unsigned i = 0; i < ACK_KINDS; i++) {
        st->acknowledged[i] += st->sampled - st->acknowledged[i] > SAMPLES_MAX;
    }
}

static Status send_message(void *arg, const DecodedMessage *m)
{
    Replication *r = arg;
    Stream *st = r->state;
    char head[DATA_HEAD_BYTES] = {'w'};
    const Lsn shown = m->only_describes ? LSN_NONE : m->lsn;
    store_be64(head + 1, shown.v);
    store_be64(head + 9, shown.v); /* not the end of the log: a subscriber takes it for received */
    store_be64(head + 17, (uint64_t)st->now_us);
    if (m->lsn.v == m->commit->position.v) {
        st->told = m->lsn;
        take_sample(st, m->commit);
    }
    return repl_send_data(r, (Str){head, sizeof head}, m->data);
}

static Status send_keepalive(Replication *r, bool wants_reply)
{
    Stream *st = r->state;
    char message[KEEPALIVE_BYTES] = {'k'};
    st->told = decoder_position(st->decoder);
    st->owes_keepalive = false;
    store_be64(message + 1, st->told.v);
    store_be64(message + 9, (uint64_t)st->now_us);
    message[17] = wants_reply ? 1 : 0;
    return repl_send_data(r, (Str){message, sizeof message}, (Str){NULL, 0});
}

/* Asks a silent client for a reply after half of wal_sender_timeout, and ends the connection after all of it. */
static Status watch_client(Replication *r)
{
    Stream *st = r->state;
    const int64_t timeout_us = setting_i64(r->session->settings, SETTING_wal_sender_timeout) * 1000;
    const int64_t silent_us = os_monotonic_us() - st->heard_us;
    st->now_us = os_wall_us() - UNIX_TO_2000_US;
    if (timeout_us > 0 && silent_us >= timeout_us && st->has_pinged) {
        return err_set(&r->session->error, ST_CONNECTION_FAILURE,
                       "terminating walsender process due to replication timeout");
    }
    if (timeout_us == 0 || silent_us < timeout_us / 2 || st->has_pinged) {
        return ST_OK;
    }
    st->has_pinged = true;
    st->heard_us += silent_us - timeout_us / 2; /* it gets the other half, however late it is asked */
    return send_keepalive(r, true);
}

static Status begin_reading(Session *s)
{
    TRY(session_begin_read_committed(s));
    txn_statement(s->txn);
    return ST_OK;
}

static Status decode_some(Replication *r, bool *out_caught_up)
{
    Stream *st = r->state;
    DecoderStep step = DECODER_INSIDE;
    TRY(begin_reading(r->session));
    for (unsigned i = 0; i < STEPS_MAX && step != DECODER_CAUGHT_UP && repl_has_room(r); i++) {
        TRY(decoder_step(st->decoder, &step));
    }
    *out_caught_up = step == DECODER_CAUGHT_UP;
    decoder_report(st->decoder);
    return session_commit(r->session);
}

static Status stream_step(Replication *r, ReplNext *out_next)
{
    Stream *st = r->state;
    Engine *e = r->session->engine;
    bool caught_up = false;
    if (r->client_is_done) {
        out_next->step = REPL_DONE;
        TRY(repl_end_copy(r));
        return repl_send_complete(r, "COPY 0");
    }
    TRY(watch_client(r));
    TRY(decode_some(r, &caught_up));
    st->progress.sent = decoder_position(st->decoder);
    st->progress.state = caught_up ? SENDER_STREAMING : st->progress.state;
    slot_show_progress(st->slot, &st->progress);
    TRY(st->owes_keepalive || (caught_up && lsn_lt(st->told, st->progress.sent)) ? send_keepalive(r, false) : ST_OK);
    if (caught_up) {
        wal_request_soon(engine_store(e), wal_end(engine_store(e))); /* so that it reaches pg_current_wal_lsn() */
        feed_watch(engine_feed(e), &st->watch, st->progress.sent);
        *out_next = (ReplNext){REPL_WAIT, IDLE_US};
    }
    return ST_OK;
}

/* ---- receiving ---- */

/* A client that has everything, and says so again, has no lag. */
static void note_acknowledgement(Stream *st, SenderAck kind, Lsn lsn)
{
    const int64_t now_us = os_wall_us() - UNIX_TO_2000_US;
    if (st->acknowledged[kind] == st->sampled && lsn.v == st->progress.acknowledged[kind].v) {
        st->progress.lag_us[kind] = 0;
    }
    for (; st->acknowledged[kind] < st->sampled; st->acknowledged[kind]++) {
        const Sample *sample = &st->samples[st->acknowledged[kind] % SAMPLES_MAX];
        if (lsn_lt(lsn, sample->position)) {
            break;
        }
        st->progress.lag_us[kind] = now_us > sample->time_us ? now_us - sample->time_us : 1;
    }
    st->progress.acknowledged[kind] = lsn;
}

static Status receive(Replication *r, Str message)
{
    Stream *st = r->state;
    const char type = message.len > 0 ? message.p[0] : '\0';
    st->heard_us = os_monotonic_us();
    st->has_pinged = false;
    if (type == 'h') { /* a standby's oldest snapshot, which means nothing to a logical slot */
        return ST_OK;
    }
    if (type != 'r' || message.len < STATUS_BYTES) {
        return err_set(&r->session->error, ST_PROTOCOL_VIOLATION, "%s",
                       type == 'r' ? "a standby status update is too short" : "unexpected standby message type");
    }
    for (unsigned i = 0; i < ACK_KINDS; i++) {
        note_acknowledgement(st, (SenderAck)i, (Lsn){load_be64(message.p + 1 + (size_t)8 * i)});
    }
    const int64_t reply_us = (int64_t)load_be64(message.p + 25);
    st->progress.reply_time_us = timestamp_in_range(reply_us) ? reply_us : 0;
    st->owes_keepalive |= message.p[33] != 0;
    feed_consumer_advance(slot_consumer(st->slot),
                          lsn_min(st->progress.acknowledged[ACK_FLUSH], decoder_position(st->decoder)));
    slot_show_progress(st->slot, &st->progress);
    return ST_OK;
}

/* ---- the command ---- */

static void wake(void *replication)
{
    repl_wake(replication);
}

static Status open_decoder(Replication *r)
{
    Stream *st = r->state;
    const ReplCommand *command = r->command;
    DecoderOption options[REPL_OPTIONS_MAX];
    DecoderRequest request = {
        .after = command->lsn, .options = options, .n_options = command->n_options, .emit = send_message, .arg = r};
    for (uint32_t i = 0; i < command->n_options; i++) {
        options[i] = (DecoderOption){command->options[i].name, command->options[i].value};
    }
    /* Some clients resume from the last position plus one. */
    request.after.v -= request.after.v == wal_end(engine_store(r->session->engine)).v + 1;
    return decoder_new(r->session, st->slot, &request, &st->decoder);
}

static Status begin_stream(Replication *r)
{
    Session *s = r->session;
    Stream *st = r->state;
    bool superuser = false;
    st->watch = (FeedWatch){.wake = wake, .arg = r};
    TRY(session_prevent_block(s, "START_REPLICATION"));
    TRY(begin_reading(s));
    TRY(slots_may_use(s, &superuser));
    TRY(slot_acquire(s, str_from(r->command->name), &st->slot));
    TRY(open_decoder(r));
    TRY(session_commit(s));
    st->progress.state = SENDER_CATCHUP;
    st->heard_us = os_monotonic_us();
    st->now_us = os_wall_us() - UNIX_TO_2000_US;
    TRY(repl_begin_copy(r, REPL_COPY_BOTH));
    return send_keepalive(r, false);
}

static void end_stream(Replication *r, Status outcome)
{
    Stream *st = r->state;
    (void)outcome;
    feed_unwatch(engine_feed(r->session->engine), &st->watch);
    decoder_free(st->decoder);
    slot_release(st->slot);
}

const ReplCommandDef START_LOGICAL = {.tag = "START_REPLICATION",
                                      .needs_database = true,
                                      .is_audited = true,
                                      .state_bytes = sizeof(Stream),
                                      .begin = begin_stream,
                                      .step = stream_step,
                                      .receive = receive,
                                      .watch = watch_client,
                                      .end = end_stream};
