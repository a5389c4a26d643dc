/*
 * http/subscribe/changes.c: the source of /changes: a reader of the event store, behind the role's rights.
 *
 * A round is one short transaction. It may end within a committed transaction's changes, and the next one goes on there.
 */
#include "base/guard.h"
#include "base/try.h"
#include "feed/format.h"
#include "feed/reader.h"
#include "http/subscribe/source.h"
#include "logical/feed_access.h"
#include "session/feed/subscriber.h"
#include "types/json/json.h"
#include "types/registry.h"

enum {
    TABLES_MAX = 1000,
    CHANGES_PER_ROUND = 4096, /* of those that policies hide, too: they fill nothing that would end the round */
};

typedef struct Changes {
    Feed *feed;
    FeedReader *reader;
    FeedAccess *access;
    FeedWatch watch;
    /* The transaction that is being sent. */
    bool is_in_commit;
    bool has_sent; /* a change of it */
    Cursor position;
    TxnId xid;
    StrBuf time;
    /* Names, which are kept for one round. */
    Oid role, table;
    StrBuf role_name, table_name;
    StrBuf names; /* of the request's tables, joined by commas */
    StrBuf old_row, new_row;
} Changes;

static void each_buffer(Changes *c, void (*fn)(StrBuf *b, Budget *budget), Budget *budget)
{
    StrBuf *const all[] = {&c->time, &c->role_name, &c->table_name, &c->names, &c->old_row, &c->new_row};
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        fn(all[i], budget);
    }
}

static void free_buffer(StrBuf *b, Budget *budget)
{
    (void)budget;
    strbuf_done(b);
}

/* Runs `work` in a transaction of the session. */
static Status transact(Subscription *sub, Status (*work)(Subscription *sub, SessionFeed *sf))
{
    SessionFeed sf;
    Status st = session_feed_begin(sub->session, &sf);
    if (st == ST_OK) {
        st = GUARDED(sf.cx, work(sub, &sf));
    }
    const Status ended = session_feed_end(sub->session, &sf, st == ST_END ? ST_OK : st);
    return ended == ST_OK ? st : http_session_failed(sub->writer.x);
}

/* ---- opening ---- */

static Status find_tables(const SubscriptionRequest *request, SessionFeed *sf, Oid **out_tables)
{
    const ValueType regclass = value_type_of(OID_REGCLASS);
    Oid *tables = ARENA_ARRAY(sf->cx->arena, Oid, request->n_tables);
    if (tables == NULL) {
        return ctx_nomem(sf->cx, request->n_tables * sizeof *tables);
    }
    for (size_t i = 0; i < request->n_tables; i++) {
        TRY(type_in(&sf->fx, &regclass, request->tables[i], sf->cx->arena, &tables[i]));
    }
    *out_tables = tables;
    return ST_OK;
}

static Status find_start(Subscription *sub, Error *err, Lsn *out_after)
{
    const Str after = sub->request.after;
    if (after.len == 0 || str_eq(after, STR_LIT("oldest"))) {
        *out_after = after.len == 0 ? wal_end(subscription_store(sub)) : LSN_NONE;
        return ST_OK;
    }
    TRY(cursor_parse(subscription_store(sub), after, err, out_after));
    *out_after = lsn_max(*out_after, (Lsn){1}); /* to the reader, 0/0 would mean whatever is still kept */
    return ST_OK;
}

static Status open_reader(Subscription *sub, SessionFeed *sf)
{
    Changes *c = sub->source_state;
    FeedQuery query = {.n_tables = (uint32_t)sub->request.n_tables};
    Oid *tables = NULL;
    TRY(subscriber_admit_feed(sub->session, strbuf_str(&c->names)));
    TRY(find_tables(&sub->request, sf, &tables));
    query.tables = tables;
    TRY(feed_access_new(sub->session, tables, query.n_tables, &c->access));
    TRY(feed_access_check(c->access));
    TRY(find_start(sub, sf->cx->err, &query.after));
    TRY(feed_reader_new(sf->cx, c->feed, sf->view, &query, &c->reader));
    subscription_reach(sub, lsn_max(query.after, feed_reader_position(c->reader)));
    return ST_OK;
}

static Status open_audited(Subscription *sub, SessionFeed *sf)
{
    const Changes *c = sub->source_state;
    return subscriber_audit_feed(sub->session, strbuf_str(&c->names), open_reader(sub, sf));
}

static Status open_changes(Subscription *sub)
{
    Changes *c = sub->source_state;
    const SubscriptionRequest *request = &sub->request;
    Ctx *cx = http_ctx(sub->writer.x);
    each_buffer(c, strbuf_init, cx->budget);
    c->feed = engine_feed(server_engine(sub->server));
    c->watch = (FeedWatch){.wake = subscription_wake, .arg = sub};
    if (request->n_tables == 0) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "\"tables\" must name at least one table");
    }
    if (request->n_tables > TABLES_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "\"tables\" can name at most %d tables", TABLES_MAX);
    }
    for (size_t i = 0; i < request->n_tables; i++) {
        strbuf_append(&c->names, ",", i > 0);
        strbuf_append(&c->names, request->tables[i].p, request->tables[i].len);
    }
    TRY(c->names.failed ? ctx_nomem(cx, c->names.len) : transact(sub, open_audited));
    subscription_tell_position(sub); /* a client that loses its connection before the first commit resumes from here */
    return ST_OK;
}

static void close_changes(Subscription *sub)
{
    Changes *c = sub->source_state;
    feed_unwatch(c->feed, &c->watch);
    feed_reader_free(c->reader);
    feed_access_free(c->access);
    each_buffer(c, free_buffer, NULL);
}

/* ---- a round ---- */

/* p is NULL for an empty buffer. */
static Str text_or_null(const StrBuf *b)
{
    return b->len > 0 ? strbuf_str(b) : (Str){0};
}

static Str time_text(const Changes *c)
{
    return (Str){c->time.p + 1, c->time.len - 2}; /* without the quotes of JSON */
}

static Status name_role(Changes *c, SessionFeed *sf, Oid oid)
{
    CatObject role;
    if (oid == c->role) {
        return ST_OK;
    }
    TRY(catalog_object(sf->cx, sf->view, CAT_ROLE, oid, &role));
    strbuf_reset(&c->role_name);
    strbuf_puts(&c->role_name, role.oid != 0 ? role.name : "");
    c->role = oid;
    return c->role_name.failed ? ctx_nomem(sf->cx, sizeof role.name) : ST_OK;
}

static Status begin_commit(Subscription *sub, SessionFeed *sf, const FeedCommit *commit)
{
    Changes *c = sub->source_state;
    const ValueType timestamptz = value_type_of(OID_TIMESTAMPTZ);
    c->is_in_commit = true;
    c->has_sent = false;
    c->xid = commit->xid;
    cursor_make(subscription_store(sub), commit->position, &c->position);
    strbuf_reset(&c->time);
    TRY(json_put_value(&sf->fx, &timestamptz, &commit->time_us, false, &c->time));
    TRY(c->time.failed ? ctx_nomem(sf->cx, c->time.len) : ST_OK);
    return name_role(c, sf, commit->role);
}

static void end_commit(Subscription *sub)
{
    Changes *c = sub->source_state;
    c->is_in_commit = false;
    subscription_reach(sub, c->position.lsn);
    if (c->has_sent) {
        const CommitEvent event = {.cursor = &c->position, .xid = c->xid, .time = time_text(c)};
        sub->request.format->commit(&sub->writer, &event);
    }
}

/* As rustdb_changes names it: as regclass shows it today, or by its last name if it was a partition that is gone. */
static Status name_table(Changes *c, SessionFeed *sf, const FeedTable *table)
{
    bool found = false;
    if (table->oid == c->table) {
        return ST_OK;
    }
    strbuf_reset(&c->table_name);
    TRY(catalog_relation_text(sf->cx, sf->view, table->oid, &c->table_name, &found));
    if (!found) {
        catalog_quote(str_from(table->schema), &c->table_name);
        strbuf_putc(&c->table_name, '.');
        catalog_quote(str_from(table->name), &c->table_name);
    }
    c->table = table->oid;
    return ST_OK;
}

static Status send_change(Subscription *sub, SessionFeed *sf, const FeedChange *change)
{
    Changes *c = sub->source_state;
    FeedChange shown;
    bool is_visible = false;
    TRY(feed_access_filter(c->access, change, &shown, &is_visible));
    if (!is_visible) {
        return ST_OK;
    }
    TRY(name_table(c, sf, shown.table));
    TRY(feed_change_json(&sf->fx, &shown, false, &c->old_row));
    TRY(feed_change_json(&sf->fx, &shown, true, &c->new_row));
    if (c->table_name.failed || c->old_row.failed || c->new_row.failed) {
        return ctx_nomem(sf->cx, c->old_row.len + c->new_row.len);
    }
    const ChangeEvent event = {.lsn = cursor_lsn_text(&c->position),
                               .seq = shown.seq,
                               .xid = c->xid,
                               .time = time_text(c),
                               .role = text_or_null(&c->role_name),
                               .table = strbuf_str(&c->table_name),
                               .op = str_from(feed_op_name(shown.op)),
                               .old_row = text_or_null(&c->old_row),
                               .new_row = text_or_null(&c->new_row)};
    sub->request.format->change(&sub->writer, &event);
    strbuf_reset(&c->old_row); /* now, so that an idle feed keeps no large row */
    strbuf_reset(&c->new_row);
    c->has_sent = true;
    sub->n_rows++;
    return ST_OK;
}

/* ST_END: there is no further transaction. */
static Status next_commit(Subscription *sub, SessionFeed *sf)
{
    Changes *c = sub->source_state;
    const FeedCommit *commit = NULL;
    TRY(feed_next_commit(sf->cx, sf->view, c->reader, &commit));
    if (commit != NULL) {
        TRY(feed_access_check(c->access));
        return begin_commit(sub, sf, commit);
    }
    subscription_reach(sub, feed_reader_position(c->reader));
    feed_watch(c->feed, &c->watch, sub->cursor.lsn);
    return ST_END;
}

static Status send_events(Subscription *sub, SessionFeed *sf)
{
    Changes *c = sub->source_state;
    const StrBuf *out = http_out(sub->writer.x);
    c->role = c->table = 0;
    TRY(subscriber_begin_round(sub->session));
    TRY(feed_access_check(c->access));
    for (unsigned n = 0; n < CHANGES_PER_ROUND && !http_out_is_full(sub->writer.x) && !out->failed; n++) {
        const FeedChange *change = NULL;
        TRY(c->is_in_commit ? ST_OK : next_commit(sub, sf));
        TRY(feed_next_change(sf->cx, sf->view, c->reader, &change));
        if (change != NULL) {
            TRY(send_change(sub, sf, change));
            arena_reset(sf->cx->arena);
        } else {
            end_commit(sub);
        }
    }
    return ST_OK;
}

static Status send_audited(Subscription *sub, SessionFeed *sf)
{
    const Changes *c = sub->source_state;
    const Status st = send_events(sub, sf);
    return st == ST_INSUFFICIENT_PRIVILEGE ? subscriber_audit_feed(sub->session, strbuf_str(&c->names), st) : st;
}

static Status run_round(Subscription *sub)
{
    return transact(sub, send_audited);
}

const SubscriptionSource SOURCE_CHANGES = {.name = "changes",
                                           .state_bytes = sizeof(Changes),
                                           .open = open_changes,
                                           .round = run_round,
                                           .close = close_changes};
