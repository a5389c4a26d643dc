/*
 * session/replica/apply.c: a follower does around each replayed transaction what the leader's session did around the original: it holds
 * its strongest locks, blocks its keys of the catalog cache, and tells sessions to look again. All of this runs on the replay thread.
 *
 * It keeps no state of its own, since a transaction carries its notes until it ends.
 */
#include "catalog/following.h"
#include "feed/store.h"
#include "session/invalidation.h"
#include "session/replica/replica_int.h"
#include "session/transaction/two_phase.h"
#include "txn/prepared/prepared.h"

static Status malformed(Ctx *cx, const ReplayNote *note)
{
    return err_set(cx->err, ST_CORRUPTED, "a note of kind %u in the log is malformed", note->kind);
}

/* Applies a note that WAL replay has read. It ignores unknown kinds, which a later version may add. */
static Status apply_note(void *arg, Ctx *cx, const ReplayNote *note)
{
    Replica *r = arg;
    LockTag tag = {0};
    switch (note->kind) {
    case NOTE_EXCLUSIVE: return replica_read_tag(note->body, &tag) ? conflicts_lock(cx, r, &tag) : malformed(cx, note);
    case NOTE_BARRIER:
        TRY(replica_read_tag(note->body, &tag) ? conflicts_lock(cx, r, &tag) : malformed(cx, note));
        (void)lock_release_session(&r->locks, &tag, LOCK_ACCESS_EXCLUSIVE);
        return ST_OK;
    case NOTE_ANNOUNCE: return note->body.len == 1 ? ST_OK : malformed(cx, note);
    case NOTE_DROP_DATABASE:
        return note->body.len == sizeof(Oid) ? conflicts_empty_database(cx, r, load_u32(note->body.p))
                                             : malformed(cx, note);
    default: return ST_OK;
    }
}

/* Calls fn with the cache keys of a commit, and returns its DID_* bits. A prepared transaction has both in its state. */
static unsigned each_key(Engine *e, const ReplayEnd *end, void (*fn)(Catalog *c, Str keys))
{
    unsigned did = 0;
    ReplayNote note;
    if (end->prepared) {
        const Str section = prepared_section(end->txn, PREPARED_SESSION);
        did = section.len > 0 ? (uint8_t)section.p[0] : 0;
        fn(e->catalog, prepared_section(end->txn, PREPARED_CATALOG));
    }
    for (size_t cursor = 0; txn_next_note(end->txn, &cursor, &note);) {
        if (note.kind == NOTE_INVALIDATE) {
            fn(e->catalog, note.body);
        }
        did |= note.kind == NOTE_ANNOUNCE ? (uint8_t)note.body.p[0] : 0;
    }
    return did;
}

static void raise_if(_Atomic uint64_t *counter, unsigned condition)
{
    if (condition != 0) {
        atomic_fetch_add(counter, 1);
    }
}

/* This and the next function keep the order of block_commit. */
static void committing(void *arg, const ReplayEnd *end)
{
    Engine *e = ((Replica *)arg)->engine;
    const unsigned did = end->txn != NULL ? each_key(e, end, catalog_block_keys) : 0;
    raise_if(&e->type_changes, did & DID_CHANGE_TYPES);
    if ((did & DID_DEFINE) != 0) {
        atomic_fetch_add(&e->definers, 1);
    }
}

static void committed(Replica *r, const ReplayEnd *end)
{
    Engine *e = r->engine;
    const unsigned did = end->txn != NULL ? each_key(e, end, catalog_unblock_keys) : 0;
    raise_if(&e->type_changes, did & DID_CHANGE_TYPES);
    engine_announce_definitions(e, did);
    raise_if(&e->credentials.revocations, did & DID_REVOKE);
    if ((did & DID_DEFINE) != 0) {
        atomic_fetch_sub(&e->definers, 1);
    }
    atomic_store_explicit(&r->last_commit, end->commit_ts.v, memory_order_relaxed); /* relaxed: it is only shown */
    if (end->has_events) {
        feed_replayed(e->feed);
    }
}

static void ended(void *arg, const ReplayEnd *end)
{
    Replica *r = arg;
    ReplayNote note;
    LockTag tag;
    if (end->commit_ts.v != TS_NONE.v) {
        committed(r, end);
    }
    for (size_t cursor = 0; end->txn != NULL && txn_next_note(end->txn, &cursor, &note);) {
        if (note.kind == NOTE_EXCLUSIVE && replica_read_tag(note.body, &tag)) {
            const bool was_held = lock_release_session(&r->locks, &tag, LOCK_ACCESS_EXCLUSIVE);
            ASSERT(was_held);
        }
    }
}

ReplayHooks replica_replay_hooks(Replica *r)
{
    return (ReplayHooks){.arg = r, .note = apply_note, .committing = committing, .ended = ended};
}
