/*
 * incremental/projection/functions.c: rustdb_wait, and the rows of rustdb_projections.
 */
#include "catalog/shard/whole.h"
#include "incremental/projection/projection_int.h"
#include "session/engine/paused_work.h"
#include "session/feed/projection_reads.h"
#include "session/replica/replica_int.h"
#include "txn/shared/align.h"

enum { OID_GET_PROJECTIONS = 15371, ARENA_BYTES = 4096 };

static Status session_of(FnCtx *fx, Session **out)
{
    *out = fx->cx->session;
    return *out != NULL ? ST_OK : err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "this function needs a session");
}

/* Where a projection stands. */
typedef struct Standing {
    bool is_held;      /* otherwise it waits to be rebuilt */
    Lsn position;      /* of its newest rows */
    FeedCommit missed; /* the first commit that they lack; its position is LSN_NONE if there is none */
} Standing;

static Status find_standing(Session *s, Oid view, CatProjection *out_stored, Standing *out)
{
    FeedConsumer *c = projection_consumer(s->engine, s->view.database, view);
    const Lsn held = c != NULL ? feed_consumer_position(c) : LSN_NONE; /* first, for it moves after the commit */
    Status st = catalog_projection(&s->cx, &s->view, view, out_stored);
    *out = (Standing){.is_held = projection_is_held_by(out_stored, c), .position = out_stored->position};
    if (st == ST_OK && out->is_held) {
        out->position = lsn_max(out->position, held);
        txn_raise_gate(s->txn, out->position); /* A position that a crash can take back must not be shown. */
        st = projection_next_commit(s, c, out->position, feed_last_position(engine_feed(s->engine)), &out->missed);
    }
    feed_consumer_release(c);
    if (st == ST_SNAPSHOT_TOO_OLD ||
        st == ST_OBJECT_NOT_IN_PREREQUISITE_STATE) { /* The worker has passed them meanwhile. */
        err_clear(&s->error);
        return ST_OK;
    }
    return st;
}

static bool is_paused(const Session *s, Oid view)
{
    return background_is_paused(s->engine, BACKGROUND_PROJECTION, s->view.database, view);
}

/* ---- rustdb_wait ---- */

static Status check_is_running(Session *s, const CatRelation *rel)
{
    CatProjection p = {0};
    TRY(catalog_projection(&s->cx, &s->view, rel->oid, &p));
    if (p.view == 0) {
        return err_set(&s->error, ST_WRONG_OBJECT_TYPE, "\"%s\" is not an incremental materialized view", rel->name);
    }
    if (rel->populated) {
        return projection_require_unpaused(s, rel);
    }
    const Status st = err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                              "materialized view \"%s\" has not been populated", rel->name);
    err_hint(&s->error, "Use the REFRESH MATERIALIZED VIEW command.");
    return st;
}

static bool keeps_out(Session *s, Oid relation, LockMode wanted)
{
    const LockTag tag = lock_tag_table(s->view.database, relation);
    for (LockMode mode = LOCK_SHARE; mode < LOCK_MODE_END; mode++) {
        if ((lock_conflicts(wanted) & lock_mask(mode)) != 0 && lock_held(txn_lock_owner(s->txn), &tag, mode)) {
            return true;
        }
    }
    return false;
}

/* Would the worker wait for this very transaction? */
static bool blocks_worker(Session *s, const CatProjection *p)
{
    bool blocks = keeps_out(s, p->view, LOCK_ROW_EXCLUSIVE) || (p->filler.v != 0 && p->filler.v == txn_id(s->txn).v);
    FeedConsumer *c = projection_consumer(s->engine, s->view.database, p->view);
    for (uint32_t i = 0; c != NULL && i < feed_consumer_def(c)->n_tables; i++) {
        blocks |= keeps_out(s, feed_consumer_def(c)->tables[i], LOCK_ACCESS_SHARE);
    }
    feed_consumer_release(c);
    return blocks;
}

static Status wait_for(Session *s, const CatRelation *rel, unsigned depth);

/* A projection that reads other projections reflects a commit only after they do, so this waits for them first. */
static Status wait_for_sources(Session *s, Oid view, unsigned depth)
{
    FeedConsumer *c = projection_consumer(s->engine, s->view.database, view);
    Status st = ST_OK;
    for (uint32_t i = 0; st == ST_OK && c != NULL && i < feed_consumer_def(c)->n_tables; i++) {
        CatProjection p = {0};
        CatRelation *source = NULL;
        st = catalog_projection(&s->cx, &s->view, feed_consumer_def(c)->tables[i], &p);
        st = st == ST_OK && p.view != 0 ? catalog_relation(&s->cx, &s->view, p.view, &source) : st;
        st = st == ST_OK && source != NULL ? wait_for(s, source, depth + 1) : st;
        catalog_release(source);
    }
    feed_consumer_release(c);
    return st;
}

static Status wait_for(Session *s, const CatRelation *rel, unsigned depth)
{
    CatProjection p = {0};
    Standing standing = {0};
    TRY(depth < DELTA_LEAVES_MAX ? ST_OK : err_set(&s->error, ST_STATEMENT_TOO_COMPLEX, NULL));
    TRY(check_is_running(s, rel));
    TRY(txn_await_event_parts(&s->cx, s->engine->txns));
    TRY(wait_for_sources(s, rel->oid, depth));
    const Lsn wanted = feed_last_position(engine_feed(s->engine));
    TRY(find_standing(s, rel->oid, &p, &standing));
    /* To start capture again, the worker waits for all writers of the tables. */
    const bool blocks = blocks_worker(s, &p) || (!standing.is_held && txn_id(s->txn).v != 0);
    if (!blocks) {
        TRY(projections_await(s, rel->oid)); /* A projection that has failed is tried again. */
        TRY(check_is_running(s, rel));
        TRY(find_standing(s, rel->oid, &p, &standing));
    }
    TRY(projection_require_unfailed(s, rel));
    const bool lacks_commit = standing.missed.position.v != LSN_NONE.v && lsn_le(standing.missed.position, wanted);
    if (!lacks_commit && (standing.is_held || !blocks)) {
        return ST_OK;
    }
    return blocks ? err_set(&s->error, ST_OBJECT_IN_USE,
                            "materialized view \"%s\" cannot catch up before this transaction ends", rel->name)
                  : err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                            "materialized view \"%s\" is not maintained while its database takes no connections",
                            rel->name);
}

/*
 * The waiting session does not lock the view. If it did, a REFRESH could queue behind the session and the worker behind
 * the REFRESH, so the worker would never run.
 */
static Status wait_one(Session *s, Oid view)
{
    CatRelation *rel = NULL;
    TRY(whole_require_owner(&s->cx, &s->view, "rustdb_wait"));
    Status st = catalog_relation(&s->cx, &s->view, view, &rel);
    if (st == ST_UNDEFINED_TABLE) {
        return err_set(&s->error, st, "relation with OID %u does not exist", view);
    }
    TRY(st);
    st = catalog_may_use_columns(&s->cx, &s->view, rel, ACL_SELECT, NULL, 0, 0);
    st = st == ST_OK ? wait_for(s, rel, 0) : st;
    catalog_release(rel);
    return st;
}

static Status k_wait(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    Session *s = NULL;
    Arena arena;
    TRY(session_of(fx, &s));
    TRY(replica_refuse(s, "rustdb_wait()"));
    TRY(replica_await_settled(s));
    Arena *outer = s->cx.arena;
    Status st = ST_OK;
    arena_init(&arena, &s->budget, ARENA_BYTES);
    s->cx.arena = &arena;
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        memset(vec_at(out, row), 0, phys_bytes((PhysType)out->phys));
        st = fn_fail(fx, row, wait_one(s, *(const Oid *)vec_at(args[0], row)));
        arena_reset(&arena);
    }
    s->cx.arena = outer;
    arena_done(&arena);
    return st;
}

/* ---- rustdb_projections ---- */

static Status add_row(FnCtx *fx, SrfState *state, Session *s, const CatRelation *rel, Str name)
{
    CatProjection seen = {0}, newest = {0};
    Standing standing = {0};
    bool owns = false;
    TRY(find_standing(s, rel->oid, &newest, &standing));
    TRY(catalog_projection_seen(&s->cx, &s->view, rel->oid, &seen));
    TRY(session_has_role(s, rel->owner, &owns));
    const bool is_maintained = rel->populated && newest.error.p == NULL;
    const bool sees_newest = seen.view == 0 || (seen.position.v == newest.position.v && seen.stamp == newest.stamp);
    const Lsn position = sees_newest ? standing.position : seen.position;
    const int64_t age_us = os_wall_us() - EPOCH_2000_US - standing.missed.time_us;
    const Interval lag = {.time_us = standing.missed.position.v != LSN_NONE.v && age_us > 0 ? age_us : 0};
    const char *word = !rel->populated                                 ? "unpopulated"
                       : !is_maintained                                ? "failed"
                       : is_paused(s, rel->oid)                        ? "paused"
                       : standing.is_held || engine_follows(s->engine) ? "active"
                                                                       : "rebuilding";
    const StrView texts[] = {strview_make(name.p, (uint32_t)name.len), strview_make(word, (uint32_t)strlen(word)),
                             strview_make(newest.error.p != NULL ? newest.error.p : "", (uint32_t)newest.error.len)};
    /* An error may quote values of the tables, which only the owner is known to be allowed to read. */
    const void *cells[] = {&texts[0], position.v != LSN_NONE.v ? &position.v : NULL,
                           is_maintained && standing.is_held ? &lag : NULL, &texts[1],
                           newest.error.p != NULL && owns ? &texts[2] : NULL};
    return newest.view != 0 ? srf_add(fx, state, cells) : ST_OK;
}

static Status add_projection(FnCtx *fx, SrfState *state, Session *s, Oid view)
{
    CatRelation *rel = NULL;
    StrBuf name;
    bool is_found = false;
    Status st = catalog_relation(&s->cx, &s->view, view, &rel);
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? ST_OK : st;
    }
    strbuf_init(&name, &s->budget);
    st = catalog_relation_text(&s->cx, &s->view, view, &name, &is_found);
    st = st == ST_OK && name.failed ? ctx_nomem(&s->cx, name.len) : st;
    st = st == ST_OK && is_found ? add_row(fx, state, s, rel, strbuf_str(&name)) : st;
    strbuf_done(&name);
    catalog_release(rel);
    return st;
}

static Status get_projections(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = NULL;
    const Oid *views = NULL;
    uint32_t n = 0;
    (void)values;
    TRY(session_of(fx, &s));
    TRY(catalog_projections(&s->cx, &s->view, &views, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(add_projection(fx, state, s, views[i]));
    }
    return ST_OK;
}

Status projections_register(Registry *registry, Error *err)
{
    static const KernelDef kernel = {.src = "rustdb_wait", .kernel = k_wait};
    static const SrfDef rows = {.fn = OID_GET_PROJECTIONS, .rows = get_projections, .flags = FN_READS_SESSION};
    registry_add_srfs(registry, &rows, 1);
    return registry_add_kernels(registry, &kernel, 1, err);
}
