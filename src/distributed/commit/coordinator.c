/*
 * distributed/commit/coordinator.c: committing a transaction that has used other groups.
 *
 * Key idea: the coordinator's own commit is the decision. It carries a row of rdb_decision, and a transaction without one has not
 * committed (presumed abort: Mohan, Lindsay, Obermarck, TODS 1986).
 *
 * It keeps C1, C3, C4, C7, C8 of the invariants in README.md.
 */
#include "base/guard.h"
#include "base/minmax.h"
#include "base/testing/planted.h"
#include "distributed/commit/commit_int.h"
#include "distributed/home/home.h"
#include "distributed/link/confirm.h"
#include "session/transaction/two_phase.h"

/* Relaxed, both: only the session's thread reads it. */
static uint32_t mask_interrupts(Session *s)
{
    return atomic_exchange_explicit(&s->cx.intr_masked, UINT32_MAX, memory_order_relaxed);
}

static void unmask_interrupts(Session *s, uint32_t masked)
{
    atomic_store_explicit(&s->cx.intr_masked, masked, memory_order_relaxed);
}

/* Replaces the session's error. */
static Status outcome_unknown(Session *s)
{
    Error cause;
    ASSERT(atomic_load(&s->cx.intr_masked) == UINT32_MAX); /* C4 */
    err_copy(&cause, &s->error);
    err_clear(&s->error);
    const Status st =
        err_set(&s->error, ST_TRANSACTION_RESOLUTION_UNKNOWN, "it is not known whether the transaction has committed");
    err_detail(&s->error, "The commit has met this error: %s.", cause.message);
    err_hint(&s->error, "It has committed in all groups or in none. Read its data before you repeat it.");
    return st;
}

/* ---- one other group ---- */

/* Could a channel, or the wait for the log, have given this error after the commit? */
static bool may_follow_commit(Status st)
{
    static const char classes[][3] = {"08", "25", "53", "57", "58", "XX"};
    for (size_t i = 0; i < ARRAY_LEN(classes) && st != ST_DISK_FULL; i++) {
        if (memcmp(status_sqlstate(st), classes[i], 2) == 0) {
            return true;
        }
    }
    return false;
}

static Status take_published(void *arg, GroupId group, Str answer)
{
    Session *s = arg;
    (void)group;
    TRY(words_expect(&s->cx, answer, 1, 0));
    return txn_raise_published(&s->cx, s->engine->txns, (Ts){word_at(answer, 0)});
}

/* The timestamps that go there and back keep the commits of one coordinator in order, whatever the clocks say. */
static Status commit_alone(Session *s, const GroupList *group, Lsn *out_gate)
{
    TRY(wal_wait(&s->cx, engine_store(s->engine), session_gate(s))); /* it may have stored what it has read here */
    TRY(confirm_before_commit(s));
    TRY(ctx_interrupted(&s->cx));
    const uint32_t masked = mask_interrupts(s);
    const uint64_t least = txn_published(s->engine->txns).v;
    Status st = remote_call(s, group, CALL_COMMIT, CALL_OUTSIDE, WORDS(COMMIT_ALONE, least), take_published, s);
    if (st != ST_OK && !may_follow_commit(st)) {
        unmask_interrupts(s, masked);
        return st;
    }
    if (st == ST_OK) {
        remote_ended(s, group);
        st = catalog_commit(&s->cx, &s->view, out_gate);
    }
    return st == ST_OK ? ST_OK : outcome_unknown(s);
}

Status commit_by_call(Session *s, const GroupList *group, Str request)
{
    TRY(ctx_interrupted(&s->cx));
    const uint32_t masked = mask_interrupts(s);
    const Status st = remote_call(s, group, CALL_COMMIT, CALL_OUTSIDE, request, NULL, NULL);
    if (st != ST_OK && !may_follow_commit(st)) {
        unmask_interrupts(s, masked);
        return st;
    }
    return st == ST_OK ? ST_OK : outcome_unknown(s);
}

/* ---- two phases ---- */

typedef struct Commit {
    Session *s;
    Decisions *decisions;
    Txn **prepared;    /* that of COMMIT PREPARED; NULL: the session commits its own transaction */
    DecisionRow row;   /* `shared` is the greatest mark so far, */
    GroupId at_shared; /* and this participant has it */
    bool defines;      /* in some participant */
    Ts latest;         /* the greatest txn_now that a participant has sent */
} Commit;

static Status take_mark(void *arg, GroupId group, Str answer)
{
    Commit *c = arg;
    TRY(words_expect(&c->s->cx, answer, 3, 0));
    if (word_at(answer, 0) > c->row.shared.v) {
        c->row.shared.v = word_at(answer, 0);
        c->at_shared = group;
    }
    c->latest.v = MAX(word_at(answer, 2), c->latest.v);
    c->defines |= word_at(answer, 1) != 0;
    return txn_raise_published(&c->s->cx, c->s->engine->txns, (Ts){word_at(answer, 2)}); /* C7 */
}

/*
 * The coordinator marks its transaction with a timestamp first, and each participant chooses a higher mark. So the
 * participant with the highest mark needs no CALL_RAISE, and often it is the only participant.
 */
static Status prepare(Commit *c)
{
    Session *s = c->s;
    const DecisionKey key = c->row.key;
    ASSERT_SLOW(decision_is_running(c->decisions, key)); /* C2 */
    TRY(c->prepared != NULL ? txn_mark_prepared(&s->cx, *c->prepared, &c->row.shared)
                            : txn_mark(&s->cx, s->txn, &(TxnMarking){.least = TS_NONE}, &c->row.shared));
    TRY(fault_at(&s->cx, c->decisions, "marked"));
    const Str request = WORDS(key.coordinator, key.term, key.number, c->row.shared.v);
    TRY(remote_call(s, &c->row.participants, CALL_PREPARE, CALL_OUTSIDE, request, take_mark, c));
    return fault_at(&s->cx, c->decisions, "prepared");
}

static Status raise_all(Commit *c)
{
    Session *s = c->s;
    GroupList behind = c->row.participants;
    group_list_remove(&behind, c->at_shared);
    if (behind.n > 0 && !PLANTED("no_raise_for_commit")) {
        TRY(remote_call(s, &behind, CALL_RAISE, CALL_OUTSIDE, WORDS(c->row.shared.v), NULL, NULL));
    }
    return fault_at(&s->cx, c->decisions, "raised");
}

/* C8. A prepared transaction can take no further row, so the session's own has committed the decision, which is still void. */
static Status commit_prepared_here(Commit *c, Lsn *out_gate)
{
    Session *s = c->s;
    s->txn = NULL;
    TRY(fault_at(&s->cx, c->decisions, "void"));
    TRY(two_phase_end_claimed(s, c->prepared, true));
    *out_gate = prepared_gate(s->engine->txns);
    return ST_OK;
}

/* The timestamp of the commit record is above the shared one, so this group needs no ceiling. */
static Status decide(Commit *c, Lsn *out_gate)
{
    Session *s = c->s;
    ASSERT_SLOW(decision_is_running(c->decisions, c->row.key)); /* C2 */
    ASSERT(txn_published(s->engine->txns).v >= c->latest.v);    /* C7 */
    TRY(txn_commit_at(&s->cx, c->prepared != NULL ? *c->prepared : s->txn, c->row.shared));
    TRY(decision_insert(&s->cx, &s->view, &c->row));
    txn_set_async_commit(s->txn, false);
    TRY(catalog_commit(&s->cx, &s->view, out_gate));
    return c->prepared != NULL ? commit_prepared_here(c, out_gate) : ST_OK;
}

/* A participant that misses this message asks for the outcome later, so a failure is not reported to the client. */
static void tell(Commit *c, uint64_t outcome, bool waits)
{
    Session *s = c->s;
    const DecisionKey key = c->row.key;
    const Str request =
        WORDS(COMMIT_PREPARED, key.coordinator, key.term, key.number, outcome, txn_now(s->engine->txns).v);
    Error kept;
    err_copy(&kept, &s->error);
    if (!waits) {
        remote_tell(s, &c->row.participants, CALL_COMMIT, request);
    } else if (remote_call(s, &c->row.participants, CALL_COMMIT, CALL_OUTSIDE, request, NULL, NULL) != ST_OK) {
        log_error(s->engine->log, LOG_INFO, &s->error, "telling the participants of a commit");
    }
    err_copy(&s->error, &kept);
}

static Status await_decision(Commit *c, Lsn gate)
{
    Session *s = c->s;
    if (PLANTED("tell_before_durable")) {
        tell(c, c->row.shared.v, true);
    }
    TRY(fault_at(&s->cx, c->decisions, "decided"));
    TRY(wal_wait(&s->cx, engine_store(s->engine), gate));
    return fault_at(&s->cx, c->decisions, "durable");
}

static Status run_phases(Commit *c, Lsn *out_gate)
{
    Session *s = c->s;
    Lsn gate = LSN_NONE;
    Status st = prepare(c);
    st = st == ST_OK ? raise_all(c) : st;
    st = st == ST_OK ? decide(c, &gate) : st;
    const uint32_t masked = mask_interrupts(s);
    if (st != ST_OK) {
        tell(c, DECISION_ABORTED, false);
        unmask_interrupts(s, masked);
        return st;
    }
    remote_ended(s, &c->row.participants);
    if (await_decision(c, gate) != ST_OK) {
        s->txn = NULL; /* it has committed here, as far as this engine will ever know */
        *out_gate = gate;
        return outcome_unknown(s);
    }
    ASSERT_SLOW(lsn_le(gate, wal_durable(engine_store(s->engine)))); /* C1 */
    /*
     * Catalogs and their caches ignore the marks of prepared transactions. So after DDL the coordinator waits for the
     * participants: the client's next session must find the definitions in every group.
     */
    tell(c, c->row.shared.v, c->defines || home_is_awaited(s));
    return ST_OK;
}

static Status commit_in_phases(Session *s, const GroupList *participants, Txn **prepared, Lsn *out_gate)
{
    Commit c = {.s = s, .prepared = prepared, .row = {.participants = *participants}};
    TRY(decisions_of(s, &c.decisions));
    TRY(decision_begin(s, c.decisions, prepared != NULL ? txn_id(*prepared) : TXN_NONE, &c.row.key));
    guard_hold(); /* the participants would wait for ever for a commit that stays running */
    const Status st = run_phases(&c, out_gate);
    guard_release();
    decision_end(c.decisions, c.row.key);
    return st;
}

Status shard_commit(Session *s, Lsn *out_gate)
{
    RemoteUse use;
    remote_use(s, &use);
    GroupList parts = use.writers;
    const bool writes_here = txn_id(s->txn).v != 0;
    for (uint32_t i = 0; i < use.readers.n && (writes_here || use.writers.n > 0); i++) {
        group_list_add(&parts, use.readers.v[i]);
    }
    if (parts.n == 0) {
        return catalog_commit(&s->cx, &s->view, out_gate);
    }
    if (parts.n == 1 && !writes_here && !txn_has_reads(s->txn)) {
        return commit_alone(s, &parts, out_gate);
    }
    *out_gate = LSN_NONE;
    return commit_in_phases(s, &parts, NULL, out_gate);
}

/* ---- a transaction that a user has prepared ---- */

static Status delete_void(void *prepared, Ctx *cx, CatView *v)
{
    return decisions_delete_of(cx, v, txn_id(prepared));
}

/* The deletion precedes the end of the transaction in the log, so nobody waits for it to be durable. */
Status shard_end_prepared(Session *s, Txn **io_txn, bool commits)
{
    RemoteUse use;
    Lsn gate = LSN_NONE;
    remote_use(s, &use);
    ASSERT(commits == (use.writers.n > 0) && txn_id(s->txn).v == 0);
    TRY(engine_transact(&s->cx, s->engine, delete_void, *io_txn, &gate)); /* C8 */
    if (!commits) {
        return two_phase_end_claimed(s, io_txn, false);
    }
    const Status st = commit_in_phases(s, &use.writers, io_txn, &gate);
    if (*io_txn != NULL) {
        txn_unmark_prepared(*io_txn);
    }
    return st;
}
