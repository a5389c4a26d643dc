/*
 * session/invalidation.c: see invalidation.h.
 */
#include "session/invalidation.h"

#include "session/core.h"
#include "session/plan_cache/validation.h"
#include "session/transaction/two_phase.h"

enum { SESSION_KEYS_MAX = 4096 };

void session_reads_reset(Session *s)
{
    SessionReads *reads = &s->own->reads;
    cat_reads_done(&reads->set);
    cat_reads_init(&reads->set, s->engine->catalog, &s->budget, SESSION_KEYS_MAX);
    reads->generation++;
}

uint64_t session_generation(Session *s)
{
    SessionReads *reads = &s->own->reads;
    /* Acquire: what was committed before the number rose has its stamps, and is found by the look-ups that follow. */
    const uint64_t definitions = atomic_load_explicit(&s->engine->definitions, memory_order_acquire);
    if (UNLIKELY(reads->definitions != definitions)) {
        reads->definitions = definitions;
        if (!cat_reads_are_valid(&reads->set, s->engine->catalog)) {
            session_reads_reset(s);
        }
    }
    return reads->generation;
}

CatReadSet *session_record_reads(Session *s)
{
    return catalog_record_reads(&s->view, &s->own->reads.set);
}

CatReadSet *session_record_routine_reads(Session *s)
{
    if (UNLIKELY(s->view.reads != &s->own->reads.set)) {
        catalog_note_scan(&s->view, CAT_pg_proc);
    }
    return session_record_reads(s);
}

/* Returns whether the session has made a change that no read set shows, and that Block.n_untracked does not count yet. */
static bool has_new_untracked(const Session *s)
{
    return s->view.has_untracked_change || s->own->block.has_new_types;
}

static bool is_tracked(const Session *s)
{
    return s->own->block.n_untracked == 0 && !has_new_untracked(s);
}

static void revalidate(Session *s, bool invalidates_all)
{
    SessionPrivate *own = s->own;
    if (invalidates_all) {
        session_reads_reset(s);
        plan_cache_invalidate(s); /* other sessions follow at the commit */
    }
    references_clear(s);
    own->reads.own_definitions++;
    own->reads.definitions = 0;
    own->names.are_old = true;
}

void session_own_definitions_changed(Session *s)
{
    Block *b = &s->own->block;
    const bool is_untracked = has_new_untracked(s);
    b->n_untracked += is_untracked;
    s->view.has_untracked_change = false;
    b->has_new_types &= s->own->frame->defines; /* an enclosing definition may still be changing the types */
    revalidate(s, is_untracked);
}

void session_own_definitions_undone(Session *s, uint64_t n_untracked)
{
    revalidate(s, has_new_untracked(s) || s->own->block.n_untracked != n_untracked);
}

/* A node of an earlier release has no read sets. */
void session_routines_changed(Session *s)
{
    if (s->facts.has_older_nodes) {
        session_types_changed(s);
    }
}

unsigned session_announcement(const Session *s)
{
    const Block *b = &s->own->block;
    return (b->defined ? DID_DEFINE : 0U) | (b->defined && is_tracked(s) ? DID_TRACK : 0U) |
           (b->types_changed ? DID_CHANGE_TYPES : 0U) | (b->revoked ? DID_REVOKE : 0U);
}

void engine_announce_definitions(Engine *e, unsigned did)
{
    if ((did & DID_DEFINE) == 0) {
        return;
    }
    if ((did & DID_TRACK) == 0) {
        catalog_invalidate_all(e->catalog);
    }
    atomic_fetch_add(&e->definitions, 1);
}
