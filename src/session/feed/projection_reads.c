/*
 * session/feed/projection_reads.c: see projection_reads.h.
 */
#include "session/feed/projection_reads.h"

#include "catalog/objects/projection.h"
#include "session/core.h"
#include "session/engine/paused_work.h"

/* The cause is not shown, because it may quote values that only the owner may read. */
static Status refuse_failed(Session *s, const CatRelation *rel)
{
    const Status st = err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                              "materialized view \"%s\" is not maintained since an error", rel->name);
    err_detail(&s->error, "The view rustdb_projections shows the error.");
    err_hint(&s->error, "Remove the cause. The view then recovers by itself, or at once by REFRESH MATERIALIZED VIEW.");
    return st;
}

static Status check_unfailed(Session *s, const CatRelation *rel, bool *out_is_projection)
{
    CatProjection p = {0};
    TRY(catalog_projection(&s->cx, &s->view, rel->oid, &p));
    *out_is_projection = p.view != 0;
    if (p.view != 0 && p.error.p == NULL && txn_isolation(s->txn) != TXN_READ_COMMITTED) {
        TRY(catalog_projection_seen(&s->cx, &s->view, rel->oid, &p));
    }
    return p.error.p != NULL ? refuse_failed(s, rel) : ST_OK;
}

Status projection_require_unfailed(Session *s, const CatRelation *rel)
{
    bool is_projection = false;
    return check_unfailed(s, rel, &is_projection);
}

Status projection_require_unpaused(Session *s, const CatRelation *rel)
{
    if (!background_is_paused(s->engine, BACKGROUND_PROJECTION, s->view.database, rel->oid)) {
        return ST_OK;
    }
    const Status st =
        err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "materialized view \"%s\" is paused", rel->name);
    if (crash_watch_pauses_all(s->engine->crash_watch)) {
        err_detail(&s->error, "The server runs in safe mode.");
    } else {
        err_detail(&s->error, "Its maintenance was running at two crashes in a row.");
        err_hint(&s->error, "An administrator can call rustdb_resume_work().");
    }
    return st;
}

Status projections_require_maintained(Session *s, const LogicalStatement *l)
{
    const FrameOptions *frame = &s->own->frame->options;
    if (frame->internal && frame->refreshed == 0) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < l->n_relations; i++) {
        const CatRelation *rel = l->relations[i];
        bool is_projection = false;
        if (rel->kind == 'm' && rel->oid != frame->refreshed) {
            const ArenaMark mark = arena_mark(s->cx.arena);
            TRY(check_unfailed(s, rel, &is_projection));
            arena_rewind(s->cx.arena, mark);
        }
        if (is_projection) {
            TRY(projection_require_unpaused(s, rel));
        }
    }
    return ST_OK;
}
