/*
 * distributed/sequences.c: ranges of sequences, and the calls that fetch and void them (see sequences.h).
 *
 * Invariants
 * N1  A range is durable in home before it is answered. Tested by `no_number_is_given_twice`.
 * N2  A range belongs to the storage that the sequence has in this group. Every definition that restarts or alters a
 *     sequence gives it new storage in all groups, and so voids the ranges. Tested by
 *     `setting_and_restarting_void_the_ranges`.
 * N3  Home locks the sequence while it gives a range. So none is given between a definition's reading the last number
 *     and its commit. Tested by `setting_and_restarting_void_the_ranges`.
 * N4  A range is kept only if the entry has not changed since it was asked for. So setval, which voids the entries
 *     after it has set the number, leaves no older range, and one group's numbers ascend. Tested by
 *     `setting_and_restarting_void_the_ranges`.
 * N5  A commit that uses a range has a later timestamp than home had when it logged the range. So a restore to a time
 *     repeats no number. Asserted in `shard_sequence_next`.
 */
#include "distributed/sequences.h"

#include "catalog/other_database.h"
#include "catalog/objects/sequence_range.h"
#include "catalog/shard/database_owner.h"
#include "catalog/shard/oid_tape.h"
#include "session/core.h"
#include "txn/distributed.h"

enum {
    RANGE_FIRST = 16,
    RANGE_MAX = 1024,   /* each is twice as long as the one before, up to this */
    RANGES_MAX = 16384, /* entries; at so many all are forgotten */
    FETCHES_MAX = 3,    /* of one nextval, while others change the entry */
    LEADER_WAIT_US = 10 * 1000 * 1000,
    LOCK_WAIT_US = 1000 * 1000,
};

/* The numbers are sent. */
typedef enum SequenceOp { OP_RANGE = 1, OP_SET = 2, OP_STATE = 3, OP_VOID = 4 } SequenceOp;

typedef struct SequenceCall {
    uint8_t op;
    uint8_t called;
    uint8_t is_own; /* the asking transaction has changed the sequence's definition */
    uint8_t unused;
    Oid database, sequence;
    uint32_t count; /* of a range: wanted, and in the answer given */
    int64_t value;  /* its first number; the last one of OP_SET and OP_STATE */
    uint64_t now;   /* in the answer: home's txn_now */
} SequenceCall;
STATIC_ASSERT(sizeof(SequenceCall) == 32, "it is sent, as request and as answer");

/* ---- the ranges of a group ---- */

typedef struct Range {
    uint64_t stamp; /* changes when the range is replaced or voided; never given twice */
    ObjId storage;
    int64_t next;
    uint32_t left;
    uint32_t length; /* to ask for next time */
} Range;

/* `mutex` (RANK_LEAF) guards the rest. */
typedef struct SequenceRanges {
    Mutex mutex;
    U64Map places; /* database and OID -> index in `ranges` */
    VEC(Range) ranges;
    uint64_t last_stamp;
} SequenceRanges;

Status sequence_ranges_open(Engine *e, Error *err)
{
    if (e->links == NULL || e->links->here == GROUP_HOME) {
        return ST_OK;
    }
    SequenceRanges *all = mem_alloc0(&e->budget, sizeof *all);
    if (all == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    mutex_init(&all->mutex, RANK_LEAF);
    u64map_init(&all->places, &e->budget);
    all->ranges.budget = &e->budget;
    e->ranges = all;
    return ST_OK;
}

void sequence_ranges_close(Engine *e)
{
    SequenceRanges *all = e->ranges;
    if (all != NULL) {
        VEC_DONE(&all->ranges);
        u64map_done(&all->places);
        mutex_done(&all->mutex);
        mem_free(&e->budget, all, sizeof *all);
        e->ranges = NULL;
    }
}

static uint64_t key_of(const SequenceCall *call)
{
    return (uint64_t)call->database << 32 | (call->sequence & INT32_MAX);
}

static Range *find_locked(SequenceRanges *all, uint64_t key)
{
    uint64_t place = 0;
    return u64map_get(&all->places, key, &place) ? &all->ranges.v[place] : NULL;
}

/* NULL: no memory. */
static Range *add_locked(SequenceRanges *all, uint64_t key)
{
    if (all->ranges.n == RANGES_MAX) {
        all->ranges.n = 0;
        u64map_clear(&all->places);
    }
    if (!VEC_RESERVE(&all->ranges, 1) || !u64map_put(&all->places, key, all->ranges.n)) {
        return NULL;
    }
    all->ranges.v[all->ranges.n] = (Range){0};
    return &all->ranges.v[all->ranges.n++];
}

/* Unsigned, because the step behind the last number may overflow. */
static int64_t after(int64_t value, const CatSequence *q)
{
    return (int64_t)((uint64_t)value + (uint64_t)q->increment);
}

/*
 * *out_seen is the entry as it was before the call. If it had a number left, the call has taken that number. False: no
 * memory.
 */
static bool take_number(SequenceRanges *all, uint64_t key, const CatRelation *rel, Range *out_seen)
{
    mutex_lock(&all->mutex);
    Range *r = find_locked(all, key);
    r = r != NULL ? r : add_locked(all, key);
    if (r != NULL) {
        if (r->storage.v != rel->object.id.v) {
            *r = (Range){.stamp = ++all->last_stamp, .storage = rel->object.id, .length = RANGE_FIRST};
        }
        *out_seen = *r;
        if (r->left > 0) {
            r->left--;
            r->next = after(r->next, rel->sequence);
        }
    }
    mutex_unlock(&all->mutex);
    return r != NULL;
}

/* Keeps all of the range but its first number, unless the entry has changed. */
static bool keep_range(SequenceRanges *all, const SequenceCall *given, const CatRelation *rel, uint64_t stamp)
{
    mutex_lock(&all->mutex);
    Range *r = find_locked(all, key_of(given));
    const bool keeps = r != NULL && r->stamp == stamp;
    if (keeps) {
        r->stamp = ++all->last_stamp;
        r->next = after(given->value, rel->sequence);
        r->left = given->count - 1;
        r->length = r->length < RANGE_MAX ? 2 * r->length : RANGE_MAX;
    }
    mutex_unlock(&all->mutex);
    return keeps;
}

static void void_range(SequenceRanges *all, uint64_t key)
{
    mutex_lock(&all->mutex);
    Range *r = find_locked(all, key);
    if (r != NULL) {
        *r = (Range){.stamp = ++all->last_stamp, .storage = r->storage, .length = RANGE_FIRST};
    }
    mutex_unlock(&all->mutex);
}

/* ---- calls ---- */

static Status malformed(Ctx *cx)
{
    return err_set(cx->err, ST_PROTOCOL_VIOLATION, "invalid message about a sequence from another group");
}

static Status ask(Ctx *cx, Engine *e, GroupId group, SequenceCall *io)
{
    StrBuf answer;
    strbuf_init(&answer, cx->budget);
    Status st =
        remote_ask(cx, e, group, 0, CALL_SEQUENCE, (Str){(const char *)io, sizeof *io}, LEADER_WAIT_US, &answer);
    if (st == ST_OK && answer.len != sizeof *io) {
        st = malformed(cx);
    } else if (st == ST_OK) {
        memcpy(io, answer.p, sizeof *io);
    }
    strbuf_done(&answer);
    return st;
}

static SequenceCall call_about(Session *s, SequenceOp op, const CatRelation *rel)
{
    return (SequenceCall){.op = (uint8_t)op,
                          .is_own = catalog_has_changed_relation(&s->view, rel->oid),
                          .database = s->view.database,
                          .sequence = rel->oid};
}

/* ---- in home ---- */

static Status set_and_void(Ctx *cx, Engine *e, CatView *v, const CatRelation *rel, int64_t value, bool called)
{
    GroupList members;
    TRY(catalog_sequence_set(cx, v, rel, value, called));
    TRY(catalog_database_groups(cx, v, &members));
    group_list_remove(&members, catalog_group(v->catalog));
    for (uint32_t i = 0; i < members.n; i++) {
        SequenceCall call = {.op = OP_VOID, .database = v->database, .sequence = rel->oid};
        const Status st = ask(cx, e, members.v[i], &call);
        if (st != ST_OK) {
            err_context(cx->err, "sequence \"%s\" has been set, but group %u may still give out older numbers",
                        rel->name, members.v[i]);
            return st;
        }
    }
    return ST_OK;
}

static Status refuse_own(Ctx *cx)
{
    err_clear(cx->err);
    const Status st =
        err_set(cx->err, ST_FEATURE_NOT_SUPPORTED,
                "a shard cannot use a sequence that the same transaction has created, altered or restarted");
    err_hint(cx->err, "Commit that change first.");
    return st;
}

/*
 * A deadlock is possible: DDL that holds the sequence's lock in home goes on to the asking group, where the asking
 * session holds that lock. This call is in no wait-for graph, so its wait has a timeout.
 */
static Status open_in_home(Ctx *cx, CatView *v, const SequenceCall *call, CatRelation **out_rel)
{
    const LockTag tag = lock_tag_table(call->database, call->sequence);
    Status st = lock_acquire(cx, txn_lock_owner(v->txn), &tag, LOCK_ROW_EXCLUSIVE,
                             call->is_own ? LOCK_NOWAIT : LOCK_WAIT, LOCK_WAIT_US);
    st = st == ST_OK ? catalog_relation(cx, v, call->sequence, out_rel) : st;
    if (call->is_own && (st == ST_LOCK_NOT_AVAILABLE || st == ST_UNDEFINED_TABLE)) {
        return refuse_own(cx);
    }
    if (st == ST_LOCK_NOT_AVAILABLE) {
        err_clear(cx->err);
        st = err_set(cx->err, ST_DEADLOCK_DETECTED, "deadlock detected");
        err_detail(cx->err, "Another transaction is changing the sequence with OID %u, and needs it in all groups.",
                   call->sequence);
    } else if (st == ST_UNDEFINED_TABLE) {
        st = err_set(cx->err, st, "relation with OID %u does not exist", call->sequence);
    }
    return st;
}

typedef struct HomeCall {
    Engine *engine;
    SequenceCall *call;
} HomeCall;

static Status answer_in_home(void *arg, Ctx *cx, CatView *v)
{
    const HomeCall *home = arg;
    SequenceCall *call = home->call;
    CatRelation *rel = NULL;
    bool called = call->called != 0;
    TRY(open_in_home(cx, v, call, &rel));
    ASSERT(rel != NULL);
    const Status st = rel->sequence == NULL  ? malformed(cx)
                      : call->op == OP_RANGE ? catalog_sequence_range(cx, v, rel, &call->count, &call->value)
                      : call->op == OP_SET   ? set_and_void(cx, home->engine, v, rel, call->value, called)
                                             : catalog_sequence_state(cx, v, rel, &call->value, &called);
    call->called = called;
    catalog_release(rel);
    return st;
}

static Status in_its_database(void *arg, Ctx *cx, CatView *v)
{
    return catalog_in_database(cx, v, ((const HomeCall *)arg)->call->database, answer_in_home, arg);
}

Status sequence_serve(Session *s, Str request, StrBuf *answer)
{
    Engine *e = s->engine;
    SequenceCall call = {0};
    Lsn gate = LSN_NONE;
    if (request.len == sizeof call) {
        memcpy(&call, request.p, sizeof call);
    }
    const bool is_for_home = call.op == OP_SET || call.op == OP_STATE || (call.op == OP_RANGE && call.count > 0);
    if (call.database == 0 || (e->ranges != NULL ? call.op != OP_VOID : !is_for_home)) {
        return malformed(&s->cx);
    }
    if (call.op == OP_VOID) {
        void_range(e->ranges, key_of(&call));
    } else {
        TRY(engine_transact(&s->cx, e, in_its_database, &(HomeCall){e, &call}, &gate));
        TRY(wal_wait(&s->cx, engine_store(e), gate)); /* N1 */
    }
    call.now = txn_now(e->txns).v;
    strbuf_append(answer, &call, sizeof call);
    return answer->failed ? ctx_nomem(&s->cx, sizeof call) : ST_OK;
}

/* ---- the functions ---- */

Status shard_sequence_next(void *session, Ctx *cx, const CatRelation *rel, int64_t *out_value)
{
    Session *s = session;
    SequenceRanges *all = s->engine->ranges;
    if (session_owns_database(s) || (tape_replays(&s->view) && s->view.oid_tape->lent_sequence == rel->oid)) {
        return catalog_sequence_next(cx, &s->view, rel, out_value);
    }
    for (unsigned fetches = 1;; fetches++) {
        SequenceCall call = call_about(s, OP_RANGE, rel);
        Range seen = {0};
        TRY(take_number(all, key_of(&call), rel, &seen) ? ST_OK : ctx_nomem(cx, sizeof seen));
        if (seen.left > 0) {
            *out_value = seen.next;
            return ST_OK;
        }
        call.count = seen.length;
        TRY(ask(cx, s->engine, GROUP_HOME, &call));
        TRY(call.count > 0 && call.count <= seen.length ? ST_OK : malformed(cx));
        TRY(txn_raise_published(cx, s->engine->txns, (Ts){call.now})); /* N5 */
        if (keep_range(all, &call, rel, seen.stamp) || fetches == FETCHES_MAX) {
            ASSERT(txn_published(s->engine->txns).v >= call.now); /* N5 */
            *out_value = call.value;
            return ST_OK;
        }
    }
}

Status shard_sequence_set(void *session, Ctx *cx, const CatRelation *rel, int64_t value, bool called)
{
    Session *s = session;
    if (session_owns_database(s)) {
        return set_and_void(cx, s->engine, &s->view, rel, value, called);
    }
    SequenceCall call = call_about(s, OP_SET, rel);
    call.value = value;
    call.called = called;
    return ask(cx, s->engine, GROUP_HOME, &call);
}

Status shard_sequence_state(void *session, Ctx *cx, const CatRelation *rel, int64_t *out_last, bool *out_called)
{
    Session *s = session;
    if (session_owns_database(s)) {
        return catalog_sequence_state(cx, &s->view, rel, out_last, out_called);
    }
    SequenceCall call = call_about(s, OP_STATE, rel);
    TRY(ask(cx, s->engine, GROUP_HOME, &call));
    *out_last = call.value;
    *out_called = call.called != 0;
    return ST_OK;
}
