/*
 * feed/schema_event.c: one event for all that a DDL statement does to a captured table.
 *
 * Key idea: DDL notes each table before it alters it, and may do so freely. When the statement has ended, a table gets
 * an event if its description has changed, or if a flag says that something else has.
 */
#include "feed/capture_int.h"

#include "base/minmax.h"
#include "catalog/upgrade/features.h"

enum { STORED_FLAGS = 0xff };

Status feed_capture_alter(FeedCapture *c, const CatRelation *rel, unsigned flags)
{
    const CapturedTable *t = NULL;
    for (size_t i = c->unsettled.n; i > 0; i--) {
        if (c->unsettled.v[i - 1].table == rel->oid) {
            c->unsettled.v[i - 1].flags |= flags;
            return ST_OK;
        }
    }
    TRY(captured_table(c, rel, false, &t));
    if (t->description == NULL && flags == 0) {
        return ST_OK;
    }
    const Unsettled noted = {rel->oid, flags, t->description};
    return VEC_PUSH(&c->unsettled, noted) ? ST_OK : ctx_nomem(c->env.cx, sizeof noted);
}

static bool is_same(const Description *a, const Description *b)
{
    return a != NULL && description_has_same_schema((Str){a->bytes, a->len}, (Str){b->bytes, b->len});
}

/* A table that has just ceased to be captured gets a last event, by which readers notice it. */
static Status settle_table(FeedCapture *c, const Unsettled *u, const CatRelation *rel)
{
    const CapturedTable *t = NULL;
    TRY(captured_table(c, rel, u->before != NULL, &t));
    if (t->description == NULL || ((u->flags & ~(unsigned)CAPTURE_SILENT) == 0 && is_same(u->before, t->description))) {
        return ST_OK;
    }
    TRY(capture_event(c, t, FEED_SCHEMA, u->flags & STORED_FLAGS));
    const Rewrite rewrite = {rel->oid, c->note.n_batches};
    return (u->flags & FEED_REWRITTEN) == 0 || VEC_PUSH(&c->rewrites, rewrite) ? ST_OK
                                                                               : ctx_nomem(c->env.cx, sizeof rewrite);
}

bool feed_capture_has_rewritten(const FeedCapture *c, Oid table)
{
    bool has = false;
    for (size_t i = 0; i < c->rewrites.n; i++) {
        has |= c->rewrites.v[i].table == table;
    }
    return has;
}

Status feed_capture_settle(FeedCapture *c, size_t from)
{
    feed_capture_forget(c);
    for (size_t i = from; i < c->unsettled.n; i++) {
        const Unsettled u = c->unsettled.v[i];
        CatRelation *rel = NULL;
        Status st = u.table != 0 ? catalog_relation(c->env.cx, c->env.view, u.table, &rel) : ST_UNDEFINED_TABLE;
        st = st == ST_OK ? settle_table(c, &u, rel) : st == ST_UNDEFINED_TABLE ? ST_OK : st;
        catalog_release(rel);
        TRY(st);
    }
    c->unsettled.n = MIN(from, c->unsettled.n);
    return ST_OK;
}

size_t feed_capture_unsettled(const FeedCapture *c)
{
    return c->unsettled.n;
}

Status feed_capture_schema(FeedCapture *c, const CatRelation *rel, unsigned flags)
{
    const CapturedTable *t = NULL;
    for (size_t i = 0; i < c->unsettled.n; i++) { /* this event says it all */
        c->unsettled.v[i].table = c->unsettled.v[i].table == rel->oid ? 0 : c->unsettled.v[i].table;
    }
    TRY(captured_table(c, rel, false, &t));
    if (t->description == NULL) {
        return ST_OK;
    }
    if ((flags & FEED_DROPPED) != 0 && feature_is_active(c->env.view->catalog, FEATURE_DROPPED_TABLE_GRANTS)) {
        TRY(captured_table_with_grants(c, rel, &t));
    }
    return capture_event(c, t, FEED_SCHEMA, flags);
}

void feed_capture_forget(FeedCapture *c)
{
    c->generation++;
}
