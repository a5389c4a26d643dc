/*
 * session/transaction/two_phase.c: PREPARE TRANSACTION, COMMIT PREPARED and ROLLBACK PREPARED.
 *
 * Key idea: what a commit does beyond the transaction layer (telling the catalog cache, other sessions and the tables' counters) goes into
 * sections of the prepared state, and is done from there by the session that commits, before or after a restart alike.
 *
 * Every answer, a refusal too, waits until what it says is durable, whatever synchronous_commit is: a coordinator that hears "does not exist"
 * forgets the transaction.
 */
#include "session/transaction/two_phase.h"

#include "catalog/prepared.h"
#include "catalog/rights/shared_depend.h"
#include "feed/store.h"
#include "session/access/hidden_rows.h"
#include "session/engine/part.h"
#include "session/replica/replica_int.h"
#include "session/cluster/distribution.h"
#include "session/statement/foreign_tables.h"
#include "txn/snapshot.h"

static void gate_answer(Session *s)
{
    block_raise_gate(&s->own->block, prepared_gate(s->engine->txns));
}

/* S7: it is done, and nobody may be told otherwise. */
static void hold_interrupts(Session *s)
{
    atomic_store_explicit(&s->cx.intr_masked, UINT32_MAX, memory_order_relaxed); /* relaxed: own thread reads it */
}

/* ---- PREPARE TRANSACTION ---- */

static Status refuse(Session *s, const char *what)
{
    return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "cannot PREPARE a transaction that has %s", what);
}

/* What ties a transaction to its session. */
static Status may_prepare(Session *s)
{
    for (const Portal *p = s->own->portals.all; p != NULL; p = p->next) {
        if (p->holds && !p->held && !p->broken) {
            return refuse(s, "created a cursor WITH HOLD");
        }
    }
    if (s->view.used_temp && s->view.database != 0) { /* Without a database it has only copied those of others. */
        return refuse(s, "operated on temporary objects");
    }
    if (notify_is_pending(s)) {
        return refuse(s, "executed LISTEN, UNLISTEN, or NOTIFY");
    }
    if (s->own->origin.remote_lsn != 0) {
        return refuse(s, "a position of a replication origin");
    }
    if (txn_has_exports(s->txn)) {
        return refuse(s, "exported snapshots");
    }
    return s->own->cluster.coordinator != NULL ? distribution(s)->refuse_prepare(s) : ST_OK;
}

static void put_sections(Session *s, StrBuf *state)
{
    const Block *b = &s->own->block;
    size_t begin = prepared_section_begin(state, PREPARED_SESSION);
    strbuf_putc(state, (char)(session_announcement(s) | (b->revoked ? DID_DEFINE : 0U)));
    strbuf_putc(state, (char)s->own->audit.changed);
    prepared_section_end(state, begin);
    begin = prepared_section_begin(state, PREPARED_COUNTS);
    table_changes_save(s, state);
    prepared_section_end(state, begin);
}

/* `marking` is NULL for a user's transaction. */
static Status prepare(Session *s, Str gid, const Portal *keep, const TxnMarking *marking, Ts *out_mark)
{
    StrBuf sections;
    TRY(replica_refuse(s, "PREPARE TRANSACTION"));
    TRY(session_prepare(s));
    TRY(references_settle(s));
    TRY(references_settle_deferred(s));
    TRY(hidden_rows_check(s));
    TRY(may_prepare(s));
    if (s->own->block.foreign != NULL) {
        TRY(s->own->block.foreign->before_prepare(s));
    }
    TRY(marking == NULL ? audit_before_prepare(s) : audit_before_commit(s));
    portals_drop(s, 0, keep);
    strbuf_init(&sections, &s->budget);
    put_sections(s, &sections);
    Status st = capture_before_prepare(s, &sections);
    st = st == ST_OK && marking != NULL ? txn_mark(&s->cx, s->txn, marking, out_mark) : st;
    if (st == ST_OK) {
        st = marking == NULL && session_group(s) != GROUP_HOME
                 ? distribution(s)->prepare_here(s, gid, &sections)
                 : catalog_prepare(&s->cx, &s->view, gid, s->role, &sections);
    }
    strbuf_done(&sections);
    s->txn = s->view.txn; /* S1 */
    gate_answer(s);
    if (st == ST_OK) {
        table_changes_end(s, false);
        hold_interrupts(s);
    }
    return st;
}

Status two_phase_prepare(Session *s, Str gid, const Portal *keep)
{
    return prepare(s, gid, keep, NULL, NULL);
}

Status two_phase_prepare_marked(Session *s, Str gid, const TxnMarking *marking, Ts *out_mark)
{
    return prepare(s, gid, NULL, marking, out_mark);
}

/* ---- COMMIT PREPARED, ROLLBACK PREPARED ---- */

Status two_phase_may_finish(void *session, Ctx *cx, const PreparedInfo *info)
{
    const Session *s = session;
    Status st = ST_OK;
    if (gid_is_shared(info->gid)) {
        st = err_set(cx->err, ST_INSUFFICIENT_PRIVILEGE, "a distributed transaction is finished by its coordinator");
    } else if (info->owner != s->role && !s->superuser) {
        st = err_set(cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied to finish prepared transaction");
        err_hint(cx->err, "Must be superuser or the user that prepared the transaction.");
    } else if (info->database != s->view.database) {
        st = err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "prepared transaction belongs to another database");
        err_hint(cx->err, "Connect to the database where the transaction was prepared to finish it.");
    }
    return st;
}

static void announce(_Atomic uint64_t *changes, bool changed)
{
    if (changed) {
        atomic_fetch_add_explicit(changes, 1, memory_order_release); /* release: who sees it sees the commit */
    }
}

/* Other sessions are told in the order of block_commit. */
Status two_phase_commit_claimed(Ctx *cx, Engine *e, Session *s, Txn *t)
{
    const Str section = prepared_section(t, PREPARED_SESSION);
    const int did = section.len > 0 ? section.p[0] : 0;
    if (s != NULL) {
        table_changes_restore(s, prepared_section(t, PREPARED_COUNTS));
    }
    announce(&e->type_changes, (did & DID_CHANGE_TYPES) != 0);
    const bool has_events = capture_mark_prepared(t);
    const bool defines = (did & DID_DEFINE) != 0;
    definer_enter(e, defines);
    Status st = catalog_commit_prepared(cx, e->catalog, t);
    if (s != NULL) {
        table_changes_end(s, st == ST_OK);
    }
    if (st != ST_OK) {
        definer_leave(e, defines);
        return st;
    }
    announce(&e->type_changes, (did & DID_CHANGE_TYPES) != 0);
    engine_announce_definitions(e, (unsigned)did);
    definer_leave(e, defines);
    announce(&e->credentials.revocations, (did & DID_REVOKE) != 0);
    if (defines) {
        parts_definitions_changed(e);
    }
    if (has_events) {
        feed_committed(e->feed);
    }
    store_after_commit(cx, engine_store(e));
    return ST_OK;
}

Status two_phase_end_claimed(Session *s, Txn **io_txn, bool commits)
{
    Txn *t = *io_txn;
    const Str section = prepared_section(t, PREPARED_SESSION);
    TRY(audit_finish_prepared(s, section.len > 1 ? (AuditClasses)section.p[1] : 0, txn_id(t), commits));
    hold_interrupts(s);
    TRY(commits ? two_phase_commit_claimed(&s->cx, s->engine, s, t) : ST_OK);
    *io_txn = NULL;
    return commits ? ST_OK : txn_abort(&s->cx, t);
}

/* A transaction of the session carries the changes to home, and the decision. It reads nothing. */
static Status end_with_home(Session *s, Txn **io_txn, bool commits, const Portal *running)
{
    block_begin(s);
    s->own->block.isolation = ISOLATION_READ_COMMITTED;
    Status st = block_statement(s, running);
    st = st == ST_OK ? distribution(s)->end_prepared(s, io_txn, commits) : st;
    block_abort(s, running);
    return st;
}

/* An earlier release may have prepared the definitions. They have committed, so a failure is left to the next start. */
static void complete_shared_dependencies(Session *s)
{
    if (shared_depend_try_complete(&s->cx, s->engine->catalog) != ST_OK) {
        err_clear(&s->error);
    }
}

Status two_phase_end(Session *s, Str gid, bool commits, PreparedPermit *permit, void *arg, const Portal *running)
{
    Txn *t = NULL;
    bool has_changed_catalogs = false;
    Status st = prepared_claim(&s->cx, s->engine->txns, gid, permit, arg, &t);
    if (st == ST_OK) {
        has_changed_catalogs = prepared_section(t, PREPARED_CATALOG).len > 0;
        st = prepared_section(t, PREPARED_OUTBOX).len > 0 ? end_with_home(s, &t, commits, running)
                                                          : two_phase_end_claimed(s, &t, commits);
    }
    if (t != NULL) {
        prepared_unclaim(t);
    }
    if (st == ST_OK && commits && has_changed_catalogs) {
        complete_shared_dependencies(s);
    }
    gate_answer(s);
    if (st == ST_OK) {
        ctx_count(&s->cx, commits ? COUNT_COMMITS : COUNT_ROLLBACKS, 1);
    }
    return st;
}

Status two_phase_finish(Session *s, Str gid, bool commits, const Portal *running)
{
    TRY(replica_refuse(s, commits ? "COMMIT PREPARED" : "ROLLBACK PREPARED"));
    /* The statement's own transaction serves to find out who asks. It ends first, so that nothing is left that could fail afterwards. */
    TRY(session_prepare(s));
    TRY(block_statement(s, running));
    TRY(session_prevent_block(s, commits ? "COMMIT PREPARED" : "ROLLBACK PREPARED"));
    bool is_elsewhere = false;
    TRY(s->engine->links != NULL ? distribution(s)->end_elsewhere(s, gid, commits, &is_elsewhere) : ST_OK);
    TRY(block_commit(s, running));
    return is_elsewhere ? ST_OK : two_phase_end(s, gid, commits, two_phase_may_finish, s, running);
}
