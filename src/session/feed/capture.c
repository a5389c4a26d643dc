/*
 * session/feed/capture.c: the session's side of capture (see capture.h).
 */
#include "catalog/shard/placement.h"
#include "feed/forward.h"
#include "feed/store.h"
#include "session/core.h"
#include "session/replica/replica_int.h"
#include "session/feed/feeds.h"
#include "session/cluster/distribution.h"
#include "txn/prepared/prepared.h"
#include "txn/shared/align.h"

static bool is_in_use(const Session *s)
{
    return feed_capture_serial(s->engine->feed) != 0;
}

/*
 * Returns the current role of the client's statement, whatever role the running code has, or the author of forwarded
 * changes.
 */
static Oid client_role(void *arg)
{
    const Session *s = arg;
    if (s->own->capture.author != 0) {
        return s->own->capture.author;
    }
    Oid role = s->role;
    for (const Frame *f = s->own->frame; f != NULL; f = f->parent) {
        if (f->starter != 0) {
            role = f->starter;
        }
        if (f->options.becomes_user) {
            role = f->outer.user;
        }
    }
    return role;
}

static bool has_origin(void *arg)
{
    const Session *s = arg;
    return atomic_load(&s->own->origin.id) != 0;
}

static Status forward(void *arg, Str change)
{
    Session *s = arg;
    const RefEvent event = {.entry = {(const uint8_t *)change.p, (uint32_t)change.len}};
    TRY(distribution(s)->write_hooks->note_forwarded(s));
    return check_queue_add(s, &s->own->capture.outbox, &event);
}

static Status need(Session *s)
{
    SessionCapture *c = &s->own->capture;
    if (LIKELY(c->feed != NULL)) {
        return ST_OK;
    }
    const CaptureEnv env = {.feed = s->engine->feed,
                            .cx = &s->cx,
                            .view = &s->view,
                            .definitions = &s->engine->definitions,
                            .wrote_uncaptured = &c->wrote_uncaptured,
                            .role = client_role,
                            .has_origin = has_origin,
                            .forward = forward,
                            .arg = s};
    return feed_capture_new(&env, &c->feed);
}

/* ---- rows ---- */

Status capture_is_on(Session *s, const CatRelation *rel, bool *out_is_on)
{
    *out_is_on = false;
    if (LIKELY(!is_in_use(s))) {
        return ST_OK;
    }
    TRY(need(s));
    return feed_capture_wants(s->own->capture.feed, rel, out_is_on);
}

static bool may_be_forwarded(const Session *s, const CatRelation *rel)
{
    return cat_is_distributed(rel) && session_group(s) != GROUP_HOME;
}

static Status wants(void *arg, const CatRelation *rel, bool *out_wants)
{
    Session *s = arg;
    TRY(may_be_forwarded(s, rel) ? distribution(s)->write_hooks->learn_demand(s) : ST_OK);
    return capture_is_on(s, rel, out_wants);
}

static Status row(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row, Lsn lsn)
{
    return feed_capture_row(((Session *)arg)->own->capture.feed, rel, old_row, new_row, lsn);
}

void capture_init(Session *s)
{
    SessionCapture *c = &s->own->capture;
    c->hooks = (ExecCapture){.arg = s,
                             .wants = wants,
                             .row = row,
                             .wrote_uncaptured = &c->wrote_uncaptured,
                             .shards = distribution(s)->write_hooks};
    check_queue_init(&c->outbox, &s->budget);
}

void capture_done(Session *s)
{
    feed_capture_free(s->own->capture.feed);
    check_queue_done(&s->own->capture.outbox);
}

Status session_emit_message(Session *s, bool transactional, Str prefix, Str content, Lsn *out_lsn)
{
    TRY(replica_refuse(s, "pg_logical_emit_message()"));
    TRY(sysinfo_refuse_in_live_query(&s->sys, &s->error, "pg_logical_emit_message()"));
    TRY(need(s));
    return feed_capture_message(s->own->capture.feed, transactional, prefix, content, out_lsn);
}

/* ---- changes of other groups ---- */

bool capture_has_outbox(const Session *s)
{
    return s->own->capture.taken < check_queue_end(&s->own->capture.outbox);
}

Status capture_take_outbox(Session *s, size_t bytes, StrBuf *out)
{
    SessionCapture *c = &s->own->capture;
    while (capture_has_outbox(s) && out->len < bytes && !out->failed) {
        const ArenaMark mark = arena_mark(s->cx.arena);
        RefEvent event;
        TRY(check_queue_read(s, &c->outbox, &c->taken, &event));
        strbuf_append(out, event.entry.p, event.entry.len);
        arena_rewind(s->cx.arena, mark);
    }
    return out->failed ? ctx_nomem(&s->cx, out->len) : ST_OK;
}

static Status put_outbox(Session *s, StrBuf *state)
{
    const size_t section = prepared_section_begin(state, PREPARED_OUTBOX);
    prepared_put_u64(state, s->role);
    while (capture_has_outbox(s)) {
        const size_t begin = state->len;
        prepared_put_u64(state, 0);
        TRY(capture_take_outbox(s, begin + OUTBOX_PIECE_BYTES, state));
        store_u64(state->p + begin, state->len - begin - sizeof(uint64_t));
    }
    prepared_section_end(state, section);
    return ST_OK;
}

Status capture_each_prepared(Ctx *cx, const Txn *t, Status (*take)(void *arg, Oid author, Str changes), void *arg)
{
    const Str saved = prepared_section(t, PREPARED_OUTBOX);
    size_t at = sizeof(uint64_t);
    while (at + sizeof(uint64_t) <= saved.len && load_u64(saved.p + at) <= saved.len - at - sizeof(uint64_t)) {
        const Str changes = {saved.p + at + sizeof(uint64_t), load_u64(saved.p + at)};
        TRY(take(arg, load_u32(saved.p), changes));
        at += sizeof(uint64_t) + changes.len;
    }
    return at == saved.len ? ST_OK
                           : err_set(cx->err, ST_CORRUPTED, "the changes of prepared transaction %llu are corrupted",
                                     (unsigned long long)txn_id(t).v);
}

Status capture_forwarded(Session *s, Oid author, Str changes)
{
    TRY(need(s));
    s->own->capture.author = author;
    s->own->capture.wrote_uncaptured = true; /* Those groups may have changed other tables too. */
    return feed_capture_forwarded(s->own->capture.feed, changes);
}

/* ---- DDL ---- */

static bool concerns(const Session *s, const CatRelation *rel)
{
    return is_in_use(s) && cat_is_table(rel) && rel->persistence != 't';
}

/* A group may learn only during a rewrite that it forwards the table, and must not forward the rewritten rows then. */
Status capture_alter(Session *s, const CatRelation *rel, unsigned flags)
{
    if (!concerns(s, rel) && !(may_be_forwarded(s, rel) && (flags & CAPTURE_SILENT) != 0)) {
        return ST_OK;
    }
    TRY(need(s));
    return feed_capture_alter(s->own->capture.feed, rel, flags);
}

Status capture_created(Session *s, Oid table)
{
    CatRelation *rel = NULL;
    if (!is_in_use(s)) {
        return ST_OK;
    }
    TRY(need(s));
    TRY(catalog_relation(&s->cx, &s->view, table, &rel));
    const Status st = concerns(s, rel) ? feed_capture_schema(s->own->capture.feed, rel, FEED_CREATED) : ST_OK;
    catalog_release(rel);
    return st;
}

Status capture_dropping(Session *s, const CatRelation *rel)
{
    if (!concerns(s, rel)) {
        return ST_OK;
    }
    TRY(need(s));
    TRY(feed_capture_schema(s->own->capture.feed, rel, FEED_DROPPED | FEED_REWRITTEN));
    return feed_set_history(&s->cx, s->engine->feed, &s->view, rel->oid, 0);
}

Status capture_truncating(Session *s, const CatRelation *const *tables, size_t n, unsigned flags)
{
    SessionCapture *c = &s->own->capture;
    for (size_t i = 0; i < n; i++) {
        bool is_on = false;
        TRY(capture_is_on(s, tables[i], &is_on));
        c->wrote_uncaptured |= !is_on && tables[i]->persistence != 't' && tables[i]->partitioning == NULL;
    }
    return c->feed != NULL ? feed_capture_truncate(c->feed, tables, n, flags) : ST_OK;
}

size_t capture_before_definition(const Session *s)
{
    return s->own->capture.feed != NULL ? feed_capture_unsettled(s->own->capture.feed) : 0;
}

Status capture_after_definition(Session *s, size_t before, Status st)
{
    FeedCapture *c = s->own->capture.feed;
    return st == ST_OK && c != NULL ? feed_capture_settle(c, before) : st;
}

/* ---- savepoints and the end ---- */

Status capture_mark(Session *s, CaptureMark *out_mark)
{
    const SessionCapture *c = &s->own->capture;
    *out_mark = (CaptureMark){
        .wrote_uncaptured = c->wrote_uncaptured, .outbox_end = check_queue_end(&c->outbox), .taken = c->taken};
    return c->feed != NULL ? feed_capture_mark(c->feed, &out_mark->feed) : ST_OK;
}

void capture_back_to(Session *s, const CaptureMark *mark)
{
    SessionCapture *c = &s->own->capture;
    c->wrote_uncaptured = mark->wrote_uncaptured;
    c->taken = mark->taken;
    check_queue_cut(&c->outbox, mark->outbox_end);
    if (c->feed != NULL) {
        feed_capture_back_to(c->feed, &mark->feed);
    }
    if (c->feed != NULL && s->own->block.defined) {
        feed_capture_forget(c->feed);
    }
}

/* E1 and E4 of distributed/events. */
static Status finish(Session *s, CommitNote *out_note)
{
    ASSERT(!capture_has_outbox(s)); /* E1 of distributed/events */
    TRY(feed_capture_finish(s->own->capture.feed, out_note));
    const bool is_ordered = out_note->n_batches > 0 && s->engine->links != NULL && session_group(s) == GROUP_HOME;
    return is_ordered ? txn_await_event_parts(&s->cx, s->engine->txns) : ST_OK;
}

Status capture_before_commit(Session *s)
{
    SessionCapture *c = &s->own->capture;
    CommitNote note = {0};
    if (LIKELY(c->feed == NULL) || s->txn == NULL) {
        return ST_OK;
    }
    TRY(finish(s, &note));
    c->has_events = note.n_batches > 0;
    if (c->has_events) {
        txn_mark_events(s->txn, &note);
    }
    return ST_OK;
}

Status capture_before_prepare(Session *s, StrBuf *state)
{
    FeedCapture *c = s->own->capture.feed;
    CommitNote note = {0};
    TRY(capture_has_outbox(s) && !session_is_participant(s) ? put_outbox(s, state) : ST_OK);
    TRY(c != NULL ? finish(s, &note) : ST_OK);
    if (note.n_batches > 0) {
        const size_t begin = prepared_section_begin(state, PREPARED_EVENTS);
        prepared_put_u64(state, (uint64_t)note.n_batches << 32 | note.database);
        prepared_put_u64(state, note.tables);
        prepared_put_u64(state, note.bytes);
        prepared_section_end(state, begin);
    }
    return ST_OK;
}

bool capture_mark_prepared(Txn *t)
{
    const Str saved = prepared_section(t, PREPARED_EVENTS);
    const bool has_events = saved.len >= 3 * sizeof(uint64_t);
    if (has_events) {
        txn_mark_events(t, &(CommitNote){.database = load_u32(saved.p),
                                         .n_batches = load_u32(saved.p + 4),
                                         .tables = load_u64(saved.p + 8),
                                         .bytes = load_u64(saved.p + 16)});
    }
    return has_events;
}

void capture_end(Session *s, bool committed)
{
    SessionCapture *c = &s->own->capture;
    c->wrote_uncaptured = false;
    if (LIKELY(c->feed == NULL)) {
        return;
    }
    feed_capture_end(c->feed);
    check_queue_cut(&c->outbox, 0);
    c->taken = 0;
    c->author = 0;
    if (s->own->block.defined) {
        feed_capture_forget(c->feed);
    }
    if (committed && c->has_events) {
        feed_committed(s->engine->feed);
    }
    c->has_events = false;
}
