/*
 * distributed/commit/parts.c: a participant's side of a commit. Its *part* is a marked, prepared transaction, whose gid names the decision.
 */
#include "base/testing/planted.h"
#include "distributed/commit/commit_int.h"
#include "distributed/home/home.h"
#include "session/transaction/two_phase.h"

static void raise_gate(Session *s, Lsn gate)
{
    block_raise_gate(&s->own->block, gate);
}

static Status reach(Session *s, Ts least)
{
    Lsn gate = LSN_NONE;
    TRY(txn_reach(&s->cx, s->engine->txns, least, &gate));
    raise_gate(s, gate);
    return ST_OK;
}

/* Fails if the participant's transaction is gone. Otherwise the commit would do nothing and report success. */
static Status need_transaction(Session *s)
{
    return s->txn != NULL && s->own->block.state != BLOCK_FAILED
               ? ST_OK
               : err_set(&s->error, ST_TRANSACTION_ROLLBACK, "the transaction has been rolled back in group %u",
                         session_group(s));
}

static Status read_key(Ctx *cx, Str request, size_t at, DecisionKey *out_key)
{
    *out_key = (DecisionKey){(GroupId)word_at(request, at), word_at(request, at + 1), word_at(request, at + 2)};
    return out_key->coordinator != 0 && out_key->coordinator == word_at(request, at) ? ST_OK : words_invalid(cx);
}

/* The term is random, so the parts of different coordinators do not meet. */
static uint64_t part_number(DecisionKey key)
{
    return (key.term + key.number) & INT64_MAX;
}

Status commit_serve_prepare(Session *s, Str request, StrBuf *answer)
{
    Decisions *d = NULL;
    DecisionKey key;
    char gid[PREPARED_GID_BYTES];
    Ts mark = TS_NONE;
    TRY(words_expect(&s->cx, request, 4, 0));
    TRY(read_key(&s->cx, request, 0, &key));
    TRY(decisions_of(s, &d));
    TRY(need_transaction(s));
    TRY(fault_at(&s->cx, d, "prepare"));
    key_to_gid(key, gid);
    const TxnMarking marking = {.least = {word_at(request, 3)},
                                .defines = s->own->block.defined || s->view.changed.count > 0};
    TRY(home_notifications_prepare(s, part_number(key)));
    const Status st = two_phase_prepare_marked(s, str_from(gid), &marking, &mark);
    if (st != ST_OK) {
        home_part_ended(s->engine, part_number(key));
    }
    block_abort(s, NULL); /* to its session a prepared transaction is like one that was rolled back */
    TRY(st);
    worker_wake(d, &d->resolver);
    TRY(reach(s, mark));
    return words_append(&s->cx, answer, WORDS(mark.v, marking.defines, txn_now(s->engine->txns).v));
}

Status commit_serve_raise(Session *s, Str request, StrBuf *answer)
{
    Decisions *d = NULL;
    (void)answer;
    TRY(words_expect(&s->cx, request, 1, 0));
    TRY(decisions_of(s, &d));
    TRY(fault_at(&s->cx, d, "raise"));
    return reach(s, (Ts){word_at(request, 0)});
}

/* ---- ending ---- */

/* The decision is durable, so nobody waits for this record: were it lost, the part would be in doubt and commit again. */
static Status commit_claimed(Ctx *cx, Engine *e, Session *s, Txn *t, Ts shared)
{
    txn_set_async_commit(t, true);
    Status st = txn_commit_at(cx, t, shared);
    st = st == ST_OK ? two_phase_commit_claimed(cx, e, s, t) : st;
    if (st != ST_OK) {
        prepared_unclaim(t);
        return st;
    }
    /* That bug shows only if this record outlasts the crash. */
    return PLANTED("tell_before_durable") ? txn_fence(cx, e->txns) : ST_OK;
}

Status part_finish(Ctx *cx, Engine *e, Session *s, DecisionKey key, uint64_t outcome)
{
    char gid[PREPARED_GID_BYTES];
    Txn *t = NULL;
    key_to_gid(key, gid);
    Status st = prepared_claim(cx, e->txns, str_from(gid), NULL, NULL, &t);
    if (st == ST_UNDEFINED_OBJECT || st == ST_OBJECT_NOT_IN_PREREQUISITE_STATE) {
        err_clear(cx->err);
        return ST_OK;
    }
    TRY(st);
    /* Relaxed, both: only this thread reads it. */
    const uint32_t masked = atomic_exchange_explicit(&cx->intr_masked, UINT32_MAX, memory_order_relaxed);
    home_part_ends(e, part_number(key), t);
    st = outcome == DECISION_ABORTED ? txn_abort(cx, t) : commit_claimed(cx, e, s, t, (Ts){outcome});
    if (st == ST_OK) {
        home_part_ended(e, part_number(key));
    }
    atomic_store_explicit(&cx->intr_masked, masked, memory_order_relaxed);
    if (e->links->here == GROUP_HOME) { /* the readers on its followers wait for this record */
        wal_request(engine_store(e), wal_end(engine_store(e)));
    }
    return st;
}

static Status commit_prepared(Session *s, const Decisions *d, Str request)
{
    DecisionKey key;
    TRY(words_expect(&s->cx, request, 6, 0));
    TRY(read_key(&s->cx, request, 1, &key));
    TRY(fault_at(&s->cx, d, "finish"));
    TRY(txn_raise_published(&s->cx, s->engine->txns, (Ts){word_at(request, 5)})); /* C7 */
    TRY(part_finish(&s->cx, s->engine, s, key, word_at(request, 4)));
    return fault_at(&s->cx, d, "finished");
}

static Status commit_alone(Session *s, const Decisions *d, Str request, StrBuf *answer)
{
    TRY(words_expect(&s->cx, request, 2, 0));
    TRY(need_transaction(s));
    TRY(txn_raise_published(&s->cx, s->engine->txns, (Ts){word_at(request, 1)}));
    home_notifications_commit(s);
    TRY(block_commit(s, NULL));
    home_notifications_end(s);
    TRY(fault_at(&s->cx, d, "committed"));
    return words_append(&s->cx, answer, WORDS(txn_published(s->engine->txns).v));
}

Status commit_serve_commit(Session *s, Str request, StrBuf *answer)
{
    Decisions *d = NULL;
    TRY(words_expect(&s->cx, request, 1, 1));
    TRY(decisions_of(s, &d));
    switch (word_at(request, 0)) {
    case COMMIT_ALONE: return commit_alone(s, d, request, answer);
    case COMMIT_PREPARED: return commit_prepared(s, d, request);
    case COMMIT_FOR_CLIENT: return draining_serve_end(s, request);
    default: return words_invalid(&s->cx);
    }
}

/* ---- listing ---- */

typedef struct Listing {
    Ctx *cx;
    Parts *parts;
} Listing;

static Status add_part(void *arg, const PreparedInfo *info)
{
    const Listing *l = arg;
    Part part = {.id = info->id, .database = info->database, .wall_us = info->wall_us};
    return !key_from_gid(info->gid, &part.key) || VEC_PUSH(l->parts, part) ? ST_OK : ctx_nomem(l->cx, sizeof part);
}

Status parts_list(Ctx *cx, Engine *e, Parts *out_parts)
{
    return prepared_each(cx, e->txns, add_part, &(Listing){cx, out_parts});
}
