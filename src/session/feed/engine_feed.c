/*
 * session/feed/engine_feed.c: the engine's event store: its size limit, its metrics, and reading it in an idle session.
 */
#include "session/feed/engine_feed.h"

#include "base/observe/metrics_text.h"
#include "feed/limit.h"
#include "os/usage.h"
#include "session/core.h"
#include "session/feed/feeds.h"
#include "storage/salvage/salvage.h"

enum { READING_ARENA_BYTES = 32 * 1024 };

Feed *engine_feed(Engine *e)
{
    return e->feed;
}

static uint64_t max_bytes(Engine *e)
{
    const int64_t wanted = engine_setting(e, "max_event_store_size");
    const int64_t quarter = e->owns_vfs ? os_disk_space(vfs_root(e->vfs)).size_bytes / 4 : 0;
    return (uint64_t)(quarter > 0 && quarter < wanted ? quarter : wanted);
}

Status engine_feed_open(Ctx *cx, Engine *e)
{
    const FeedConfig config = {.budget = &e->budget,
                               .log = e->log,
                               .catalog = e->catalog,
                               .background = e->has_threads,
                               .follows = engine_follows(e),
                               .max_bytes = max_bytes(e)};
    return feed_open(cx, &config, &e->feed);
}

Status engine_feed_mend(void *arg, Ctx *cx)
{
    Engine *e = arg;
    const FeedConfig config = {.budget = &e->budget, .log = e->log, .catalog = e->catalog, .max_bytes = UINT64_MAX};
    Feed *f = NULL;
    bool had_events = false;
    if (!salvage_has_changed_rows(store_salvage(engine_store(e)))) {
        return ST_OK;
    }
    Status st = feed_open(cx, &config, &f);
    if (st == ST_OK) {
        st = feed_start_over(cx, f, &had_events);
    }
    feed_free(f);
    if (had_events) {
        salvage_report(store_salvage(engine_store(e)), FINDING_LOSS,
                       "Rows have changed without events. So the history of all tables begins anew, replication "
                       "slots are lost, and projections are rebuilt.");
    }
    return st;
}

void engine_feed_reload(Engine *e)
{
    feed_set_max_bytes(e->feed, max_bytes(e));
}

void engine_feed_metrics(Engine *e, StrBuf *out)
{
    const FeedStats n = feed_stats(e->feed);
    metrics_write_gauge(out, "rustdb_event_store_bytes", "Size of the stored changes of rows.", (double)n.bytes);
    metrics_write_gauge(out, "rustdb_event_store_limit_bytes", "The limit of that size.", (double)n.max_bytes);
    metrics_write_counter(out, "rustdb_event_written_bytes_total", "Bytes of committed changes that were stored.",
                          (double)n.written_bytes);
    metrics_write_counter(out, "rustdb_event_transactions_total", "Commits whose changes were stored.",
                          (double)n.commits);
    metrics_write_gauge(out, "rustdb_event_consumers", "Replication slots, projections and live queries.",
                        (double)n.consumers);
    metrics_write_counter(out, "rustdb_event_consumers_lost_total",
                          "Consumers that lost their place to the size limit.", (double)n.consumers_lost);
    metrics_write_counter(out, "rustdb_event_history_cuts_total", "Times that the size limit has cut a history short.",
                          (double)feed_history_cuts(e->feed));
}

/* ---- reading in an idle session ---- */

static Status begin_reading(Session *s)
{
    TRY(session_begin_read_committed(s));
    return block_statement(s, NULL);
}

Status session_feed_begin(Session *s, SessionFeed *out)
{
    session_settings_refresh(s->settings);
    session_enter(s);
    ASSERT(s->own->block.state == BLOCK_NONE);
    *out = (SessionFeed){.cx = &s->cx, .view = &s->view, .outer = s->cx.arena};
    arena_init(&out->arena, &s->budget, READING_ARENA_BYTES);
    s->cx.arena = &out->arena;
    s->facts.statement_us = os_wall_us() - EPOCH_2000_US;
    out->fx = (FnCtx){.cx = &s->cx, .arena = &out->arena, .facts = &s->facts};
    return SESSION_GUARDED(s, begin_reading(s));
}

Status session_feed_end(Session *s, SessionFeed *sf, Status st)
{
    s->cx.arena = sf->outer;
    arena_done(&sf->arena);
    return st != ST_OK ? session_leave(s, st) : session_end_of_batch(s);
}
