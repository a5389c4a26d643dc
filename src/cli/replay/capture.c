/*
 * cli/replay/capture.c: cuts a session's bytes into requests, and records each when its reply is complete.
 *
 * By then a request has got its locks, so a replay in this order seldom waits. The end of a transaction is recorded
 * when it is asked for, because a session that waited for it can be answered first.
 */
#include "cli/replay/proxy.h"
#include "parse/scan.h"

enum { COPY_PIECE_BYTES = 1024 * 1024, REPLY_MESSAGE_BYTES_MAX = 256 * 1024 };
enum { ENDS_TRANSACTION = 1, HAS_SECRET_VALUES = 2 };
static const char TOO_LONG[] = "a request is longer than 64 MB";

struct WireCapture {
    const Proxy *proxy;
    uint64_t session;
    StrBuf partial[SENDERS]; /* the start of a message */
    size_t skip_bytes;       /* of a long message of the server */
    U64Map special;          /* by the names of prepared statements: ENDS_TRANSACTION, HAS_SECRET_VALUES */

    StrBuf pending; /* the client's messages; those from `recorded` on are not in the recording yet */
    size_t recorded;
    char last_types[2];               /* of the newest two of them */
    bool ends_transaction, does_more; /* about the request that is arriving */
    bool has_emptied;                 /* values were left out since the last request was recorded */
    unsigned n_unanswered;            /* requests in `pending` that have their Query or Sync */
    unsigned n_recorded_early;        /* ReadyForQuery messages that belong to no pending request */

    /* About the oldest pending request. */
    bool is_copying, has_failed, is_query_recorded;
    unsigned flags;
    size_t n_keys;
    uint64_t keys[REPLY_VALUES_MAX];
};

static Str unrecorded(const WireCapture *c)
{
    return str_after(strbuf_str(&c->pending), c->recorded);
}

static void drop_front(StrBuf *b, size_t bytes)
{
    if (bytes == b->len) {
        strbuf_reset(b);
    } else if (bytes > 0) {
        memmove(b->p, b->p + bytes, b->len - bytes);
        b->len -= bytes;
    }
}

/* Records the oldest request as far as it has arrived. The data of a COPY follow a Query, but precede a Sync. */
static void record_request(WireCapture *c, unsigned flags)
{
    const Str all = unrecorded(c);
    bool has_end = c->is_query_recorded;
    size_t bytes = 0;
    ClientMessage m;
    for (Str rest = all; messages_next(&rest, &m) && (!has_end || is_type_in(m.type, "dcf"));) {
        has_end |= is_type_in(m.type, "QSF");
        bytes = all.len - rest.len;
    }
    const unsigned stored = c->has_emptied ? flags | TRAFFIC_EMPTIED : flags;
    recorder_add(
        c->proxy->recorder,
        &(Traffic){TRAFFIC_REQUEST, stored, c->session, {all.p, bytes}, {(const char *)c->keys, 8 * c->n_keys}});
    c->has_emptied = false;
    c->is_query_recorded = has_end && flags == TRAFFIC_CONTINUES;
    c->recorded += bytes;
    if (c->recorded >= c->pending.len / 2) {
        drop_front(&c->pending, c->recorded);
        c->recorded = 0;
    }
}

/* ---- from the client ---- */

static bool only_ends_transaction(Str sql)
{
    Scanner s = scan_begin(sql.p, sql.len);
    const ScanToken first = scan_next(&s);
    size_t end = 0;
    if (!is_word_in((Str){sql.p + first.begin, first.len}, "commit end rollback abort")) {
        return false;
    }
    (void)scan_split(sql.p, sql.len, &end);
    return str_trim(str_after(sql, end)).len == 0;
}

static void note_statement(WireCapture *c, uint64_t properties)
{
    *((properties & ENDS_TRANSACTION) != 0 ? &c->ends_transaction : &c->does_more) = true;
}

static uint64_t keep_sql(WireCapture *c, Str *io)
{
    const Str sql = message_string(io);
    const Secrets secrets = put_without_passwords(sql, &c->pending);
    c->has_emptied |= secrets.has_emptied_strings;
    strbuf_putc(&c->pending, '\0');
    return secrets.are_in_parameters ? HAS_SECRET_VALUES : only_ends_transaction(sql) ? ENDS_TRANSACTION : 0;
}

static uint64_t keep_name(WireCapture *c, Str *io)
{
    const Str name = message_string(io);
    messages_put_string(&c->pending, name);
    return key_of_bytes(name);
}

static void keep_parse(WireCapture *c, Str *io)
{
    const uint64_t name = keep_name(c, io), properties = keep_sql(c, io);
    if (properties == 0) {
        (void)u64map_remove(&c->special, name, NULL);
    } else if (!u64map_put(&c->special, name, properties)) {
        c->pending.failed = true;
    }
}

static void keep_bind(WireCapture *c, Str *io)
{
    uint64_t properties = 0;
    (void)keep_name(c, io);
    (void)u64map_get(&c->special, keep_name(c, io), &properties);
    note_statement(c, properties);
    if (properties == HAS_SECRET_VALUES) {
        (void)message_bytes(io, 2 * (size_t)message_u16(io));
        c->has_emptied |= message_u16(io) > 0;
        *io = STR_LIT("\0\0\0\0\0\0"); /* no formats and no values */
    }
}

static void keep_message(WireCapture *c, ClientMessage m)
{
    const size_t begin = messages_begin(&c->pending, m.type);
    if (m.type == 'Q') {
        note_statement(c, keep_sql(c, &m.body));
    } else if (m.type == 'P') {
        keep_parse(c, &m.body);
    } else if (m.type == 'B') {
        keep_bind(c, &m.body);
    } else if (m.type == 'C' && m.body.len >= 2 && m.body.p[0] == 'S') {
        (void)u64map_remove(&c->special, key_of_bytes((Str){m.body.p + 1, m.body.len - 2}), NULL);
    }
    strbuf_append(&c->pending, m.body.p, m.body.len);
    messages_end(&c->pending, begin);
    c->last_types[1] = c->last_types[0];
    c->last_types[0] = m.type;
}

/*
 * The server ignores the rest of a COPY that has failed, and a Flush or Sync while it waits for the data of one. A
 * Flush after a Query has no effect either, and would separate a COPY from its data.
 */
static bool is_ignored(const WireCapture *c, char type)
{
    if (is_type_in(type, "dcf")) {
        return !c->is_copying && unrecorded(c).len == 0;
    }
    if (type == 'S') {
        return c->is_copying && !c->has_failed && c->n_unanswered == 0 && is_type_in(c->last_types[0], "Ed");
    }
    return type == 'H' ? c->is_copying || c->last_types[0] == 'Q' : !is_type_in(type, "QPBDECF");
}

static void take_from_client(WireCapture *c, ClientMessage m)
{
    if (is_ignored(c, m.type)) {
        return;
    }
    keep_message(c, m);
    if (c->pending.failed || unrecorded(c).len > TRAFFIC_BYTES_MAX) {
        recorder_stop(c->proxy->recorder, c->pending.failed ? "out of memory" : TOO_LONG);
    } else if (m.type == 'd' && c->is_copying && unrecorded(c).len >= COPY_PIECE_BYTES) {
        record_request(c, TRAFFIC_CONTINUES);
    } else if (is_type_in(m.type, "QSF")) {
        if (c->ends_transaction && !c->does_more && c->n_unanswered == 0) {
            record_request(c, 0);
            c->n_recorded_early++;
        } else {
            c->n_unanswered++;
        }
        c->ends_transaction = c->does_more = false;
    }
}

/* ---- from the server ---- */

static void take_row(WireCapture *c, ClientMessage m)
{
    ReplyValues values;
    values.n = c->n_keys;
    reply_values_add(&values, m);
    for (; c->n_keys < values.n; c->n_keys++) {
        c->keys[c->n_keys] = key_of_value(values.v[c->n_keys]);
    }
    if (c->n_keys == REPLY_VALUES_MAX || m.type == 'd') {
        c->flags &= ~(unsigned)TRAFFIC_ALL_KEYS;
    }
}

static void begin_copy(WireCapture *c)
{
    c->is_copying = true;
    /* A Sync between Execute and the data gets no answer. */
    if (c->last_types[0] == 'S' && !is_type_in(c->last_types[1], "cf") && c->n_unanswered == 1 &&
        unrecorded(c).len >= MESSAGE_HEAD_BYTES) {
        c->pending.len -= MESSAGE_HEAD_BYTES;
        c->n_unanswered = 0;
    }
}

static void end_reply(WireCapture *c)
{
    if (c->n_recorded_early > 0) {
        c->n_recorded_early--;
    } else if (c->n_unanswered > 0) {
        c->n_unanswered--;
        record_request(c, c->flags);
    }
    c->is_copying = c->has_failed = false;
    c->flags = TRAFFIC_ALL_KEYS;
    c->n_keys = 0;
}

static void take_from_server(WireCapture *c, ClientMessage m)
{
    c->has_failed |= m.type == 'E';
    if (is_type_in(m.type, "DVd") && (c->flags & TRAFFIC_ALL_KEYS) != 0) {
        take_row(c, m);
    } else if (m.type == 'E' && is_word_in(messages_error_field(m.body, 'C'), "57014 40p01 55p03")) {
        c->flags |= TRAFFIC_CANCELLED;
    } else if (m.type == 'G') {
        begin_copy(c);
    } else if (m.type == 'Z') {
        end_reply(c);
    }
}

/* ---- bytes ---- */

void wire_capture_take(WireCapture *c, Sender sender, Str bytes)
{
    ASSERT(sender < SENDERS);
    if (c == NULL || recorder_failure(c->proxy->recorder) != NULL) {
        return;
    }
    Recorder *recorder = c->proxy->recorder;
    StrBuf *partial = &c->partial[sender];
    if (sender == SENT_BY_SERVER) {
        c->skip_bytes -= message_bytes(&bytes, c->skip_bytes).len;
    }
    strbuf_append(partial, bytes.p, bytes.len);
    Str rest = strbuf_str(partial);
    for (ClientMessage m; recorder_failure(recorder) == NULL && messages_next(&rest, &m);) {
        (sender == SENT_BY_CLIENT ? take_from_client : take_from_server)(c, m);
    }
    if (partial->failed || rest.len > TRAFFIC_BYTES_MAX) {
        recorder_stop(recorder, partial->failed ? "out of memory" : TOO_LONG);
    } else if (sender == SENT_BY_SERVER && rest.len > REPLY_MESSAGE_BYTES_MAX) {
        c->skip_bytes = (size_t)load_be32(rest.p + 1) + 1 - rest.len;
        c->flags &= ~(unsigned)TRAFFIC_ALL_KEYS;
        rest.len = 0;
    }
    drop_front(partial, partial->len - rest.len);
}

/* Leaves out the settings that mention a password. */
static void record_startup(WireCapture *c, Str pairs)
{
    while (pairs.len > 1) {
        const Str name = message_string(&pairs), value = message_string(&pairs);
        const size_t begin = c->pending.len;
        messages_put_string(&c->pending, name);
        messages_put_string(&c->pending, value);
        if (c->pending.failed || strcasestr(c->pending.p + begin, "password") != NULL ||
            strcasestr(c->pending.p + begin + name.len + 1, "password=") != NULL) {
            c->pending.len = begin;
        }
    }
    recorder_add(c->proxy->recorder,
                 &(Traffic){.kind = TRAFFIC_OPEN, .session = c->session, .data = strbuf_str(&c->pending)});
    strbuf_reset(&c->pending);
}

WireCapture *wire_capture_begin(const Proxy *proxy, uint64_t session, Str startup_pairs)
{
    const Str replication = startup_value(startup_pairs, "replication");
    if (replication.len > 0 && !is_word_in(replication, "false off no 0")) {
        return NULL;
    }
    WireCapture *c = mem_alloc(proxy->budget, sizeof *c);
    if (c == NULL) {
        recorder_stop(proxy->recorder, "out of memory");
        return NULL;
    }
    *c = (WireCapture){.proxy = proxy, .session = session, .n_recorded_early = 1 /* the end of the login */};
    strbuf_init(&c->partial[SENT_BY_CLIENT], proxy->budget);
    strbuf_init(&c->partial[SENT_BY_SERVER], proxy->budget);
    strbuf_init(&c->pending, proxy->budget);
    u64map_init(&c->special, proxy->budget);
    record_startup(c, startup_pairs);
    return c;
}

void wire_capture_end(WireCapture *c)
{
    if (c == NULL) {
        return;
    }
    recorder_add(c->proxy->recorder, &(Traffic){.kind = TRAFFIC_CLOSE, .session = c->session});
    strbuf_done(&c->partial[SENT_BY_CLIENT]);
    strbuf_done(&c->partial[SENT_BY_SERVER]);
    strbuf_done(&c->pending);
    u64map_done(&c->special);
    mem_free(c->proxy->budget, c, sizeof *c);
}
