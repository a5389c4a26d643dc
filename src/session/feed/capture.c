/*
 * session/feed/capture.c: the session's side of capture (see capture.h).
 */
#include "feed/store.h"
#include "session/core.h"
#include "session/replica/replica_int.h"
#include "session/feed/feeds.h"
#include "session/cluster/distribution.h"
#include "txn/prepared/prepared.h"

static bool is_in_use(const Session *s)
{
    return feed_capture_serial(s->engine->feed) != 0;
}

/* The current role of the client's statement. */
static Oid client_role(void *arg)
{
    const Session *s = arg;
    Oid role = s->role;
    for (const Frame *f = s->own->frame; f != NULL; f = f->parent) {
        role = f->starter != 0 ? f->starter : role;
        role = f->options.becomes_user ? f->outer.user : role;
    }
    return role;
}

static bool has_origin(void *arg)
{
    const Session *s = arg;
    return atomic_load(&s->own->origin.id) != 0;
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

static Status wants(void *arg, const CatRelation *rel, bool *out_wants)
{
    return capture_is_on(arg, rel, out_wants);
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
}

void capture_done(Session *s)
{
    feed_capture_free(s->own->capture.feed);
}

Status session_emit_message(Session *s, bool transactional, Str prefix, Str content, Lsn *out_lsn)
{
    TRY(replica_refuse(s, "pg_logical_emit_message()"));
    TRY(sysinfo_refuse_in_live_query(&s->sys, &s->error, "pg_logical_emit_message()"));
    TRY(need(s));
    return feed_capture_message(s->own->capture.feed, transactional, prefix, content, out_lsn);
}

/* ---- DDL ---- */

static bool concerns(const Session *s, const CatRelation *rel)
{
    return is_in_use(s) && cat_is_table(rel) && rel->persistence != 't';
}

Status capture_alter(Session *s, const CatRelation *rel, unsigned flags)
{
    if (!concerns(s, rel)) {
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
    *out_mark = (CaptureMark){.wrote_uncaptured = c->wrote_uncaptured};
    return c->feed != NULL ? feed_capture_mark(c->feed, &out_mark->feed) : ST_OK;
}

void capture_back_to(Session *s, const CaptureMark *mark)
{
    SessionCapture *c = &s->own->capture;
    c->wrote_uncaptured = mark->wrote_uncaptured;
    if (c->feed != NULL) {
        feed_capture_back_to(c->feed, &mark->feed);
    }
    if (c->feed != NULL && s->own->block.defined) {
        feed_capture_forget(c->feed);
    }
}

Status capture_before_commit(Session *s)
{
    SessionCapture *c = &s->own->capture;
    CommitNote note;
    if (LIKELY(c->feed == NULL) || s->txn == NULL) {
        return ST_OK;
    }
    TRY(feed_capture_finish(c->feed, &note));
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
    TRY(c != NULL ? feed_capture_finish(c, &note) : ST_OK);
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
    if (s->own->block.defined) {
        feed_capture_forget(c->feed);
    }
    if (committed && c->has_events) {
        feed_committed(s->engine->feed);
    }
    c->has_events = false;
}
