/*
 * ddl/table/history.c: turning a table's history on and off (see history.h).
 *
 * A table's descendants share its history. They are locked and marked as changed too, so every writer learns of it.
 */
#include "ddl/table/history.h"

#include "catalog/shard/placement.h"
#include "ddl/partition/hierarchy.h"
#include "distributed/events/events.h"
#include "feed/store.h"
#include "session/feed/feeds.h"

enum { WINDOW_YEARS_MAX = 1000 };

/* A month counts as 30 days, as when intervals are compared. */
static Status read_window(Ddl *d, const AstDefElem *option, int64_t *out_us)
{
    const Int128 day_us = INT64_C(86400000000);
    const ValueType type = value_type_of(OID_INTERVAL);
    FnCtx fx = {.cx = d->cx, .arena = d->cx->arena, .facts = &session_facts_default};
    Interval window = {0};
    Str text;
    TRY(ddl_option_text(d, option, &text));
    const Status st = type_in(&fx, &type, text, d->cx->arena, &window);
    const Int128 us = window.time_us + (window.days + (Int128)window.months * 30) * day_us;
    if (st == ST_OUT_OF_MEMORY) {
        return st;
    }
    if (st != ST_OK || us <= 0 || us > day_us * 360 * WINDOW_YEARS_MAX) {
        err_clear(d->cx->err);
        const Status bad =
            ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "invalid value for interval option \"history\": %s", text.p);
        err_detail(d->cx->err, "Valid values are positive intervals of up to %d years, such as '7 days'.",
                   WINDOW_YEARS_MAX);
        return bad;
    }
    *out_us = (int64_t)us;
    return ST_OK;
}

static Status has_history(Ddl *d, Oid table, bool *out_has)
{
    FeedHistory history;
    TRY(feed_history(d->cx, engine_feed(d->s->engine), d->v, table, &history));
    *out_has = history.window_us != 0;
    return ST_OK;
}

/* Where history begins, the event says that earlier rows are unknown. Where it ends, the event stops the readers. */
static Status note_tables(Ddl *d, const DdlTables *tables, bool begins)
{
    for (uint32_t i = 0; i < tables->n; i++) {
        bool had = false;
        TRY(has_history(d, tables->v[i]->oid, &had));
        TRY(begins != had ? capture_alter(d->s, tables->v[i], begins ? FEED_REWRITTEN : CAPTURE_ALWAYS) : ST_OK);
        TRY(catalog_touch_relation(d->cx, d->v, tables->v[i]->oid));
    }
    return ST_OK;
}

static Status set_window(Ddl *d, const CatRelation *rel, int64_t window_us)
{
    Feed *feed = engine_feed(d->s->engine);
    DdlTables tables;
    int64_t was_us = 0;
    TRY(feed_own_window(d->cx, d->v, rel->oid, &was_us));
    TRY(cat_is_distributed(rel) ? events_table_defined(d->s, window_us != 0) : ST_OK);
    if ((was_us != 0) != (window_us != 0)) {
        TRY(feed_activate(d->cx, feed));
        TRY(ddl_subtree(d, rel, LOCK_ACCESS_EXCLUSIVE, &tables));
        TRY(note_tables(d, &tables, window_us != 0));
    }
    return feed_set_history(d->cx, feed, d->v, rel->oid, window_us);
}

Status ddl_set_history(Ddl *d, Oid table, const AstList *options, bool reset)
{
    for (uint32_t i = 0; i < options->count; i++) {
        const AstDefElem *e = AST_CAST(options->items[i], DefElem, DEF_ELEM);
        const CatRelation *rel = NULL;
        int64_t window_us = 0;
        if (e->name_space.p != NULL || !str_eq(e->name, STR_LIT("history"))) {
            continue;
        }
        TRY(ddl_again(d, table, &rel));
        if (!reset && (rel->kind != 'r' || rel->persistence == 't')) {
            return ddl_unsupported(
                d, -1, rel->kind != 'r' ? "history of a materialized view" : "history of a temporary table");
        }
        TRY(reset ? ST_OK : read_window(d, e, &window_us));
        TRY(set_window(d, rel, window_us));
    }
    return ST_OK;
}

Status ddl_note_reparenting(Ddl *d, const CatRelation *parent, const CatRelation *child)
{
    DdlTables tables;
    bool is_captured = false;
    TRY(capture_is_on(d->s, parent, &is_captured));
    if (!is_captured) {
        return ST_OK;
    }
    TRY(capture_alter(d->s, parent, FEED_REWRITTEN));
    TRY(ddl_subtree(d, child, LOCK_ACCESS_EXCLUSIVE, &tables));
    for (uint32_t i = 0; i < tables.n; i++) {
        int64_t own_us = 0;
        TRY(feed_own_window(d->cx, d->v, tables.v[i]->oid, &own_us));
        TRY(capture_alter(d->s, tables.v[i], own_us != 0 ? CAPTURE_ALWAYS : FEED_REWRITTEN));
        TRY(catalog_touch_relation(d->cx, d->v, tables.v[i]->oid));
    }
    return ST_OK;
}
