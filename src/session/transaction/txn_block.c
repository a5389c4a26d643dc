/*
 * session/transaction/txn_block.c: transactions as SQL sees them: blocks, savepoints, modes. The diagram is in block_int.h.
 */
#include <stdio.h>

#include "catalog/objects/large_object.h"
#include "session/access/hidden_rows.h"
#include "session/cluster/ownership.h"
#include "session/core.h"
#include "session/engine/part.h"
#include "session/origin.h"
#include "session/replica/founding.h"
#include "session/replica/replica_int.h"
#include "session/cluster/distribution.h"
#include "session/plan_cache/validation.h"
#include "session/statement/foreign_tables.h"
#include "settings/value.h"
#include "session/transaction/two_phase.h"
#include "settings/compatibility.h"
#include "txn/freeze/freeze.h"
#include "txn/next.h"
#include "txn/serial/serial.h"
#include "txn/snapshot.h"

static const char *const isolation_names[] = {"serializable", "repeatable read", "read committed", "read uncommitted"};

const char *isolation_name(Isolation i)
{
    return isolation_names[i];
}

static TxnIsolation engine_isolation(Isolation i)
{
    return i == ISOLATION_SERIALIZABLE      ? TXN_SERIALIZABLE
           : i == ISOLATION_REPEATABLE_READ ? TXN_REPEATABLE_READ
                                            : TXN_READ_COMMITTED;
}

/* ---- begin ---- */

void block_init(Session *s)
{
    s->own->block.savepoints.budget = &s->budget;
}

void block_done(Session *s)
{
    txn_forget_home(&s->own->block.last_txn);
    ownership_done(s);
    VEC_DONE(&s->own->block.savepoints);
}

void block_begin(Session *s)
{
    SessionPrivate *own = s->own;
    Block *b = &own->block;
    if (b->begun) {
        return;
    }
    b->begun = true;
    b->serial++;
    b->isolation = own->config.default_isolation;
    b->read_only = own->config.default_read_only;
    b->deferrable = own->config.default_deferrable;
    s->facts.transaction_us = s->facts.statement_us;
    /* relaxed: own thread reads it */
    atomic_store_explicit(&s->cx.intr_masked, own->temp.ending ? UINT32_MAX : 0, memory_order_relaxed);
    if (UNLIKELY(s->engine->replica != NULL)) {
        replica_show_role(s);
    }
    if (UNLIKELY(own->config.transaction_timeout_us != 0)) {
        timer_arm(s->engine, &own->timers, TIMER_TRANSACTION, own->config.transaction_timeout_us);
    }
}

Status block_need(Session *s)
{
    const Block *b = &s->own->block;
    block_begin(s);
    if (s->txn != NULL) {
        return ST_OK;
    }
    TRY(UNLIKELY(s->engine->replica != NULL) ? replica_admit(s) : ST_OK);
    if (UNLIKELY(s->engine->links != NULL)) {
        TRY(ownership_begin(s));
    }
    TxnIsolation isolation = engine_isolation(b->isolation);
    /* What a read-only transaction may not change is refused above, as temporary tables are free. */
    TRY(txn_begin_next(&s->cx, s->engine->txns, isolation, false, s->pid, &s->own->block.last_txn, &s->txn));
    catalog_view_begin(&s->view, s->txn);
    return ST_OK;
}

static bool awaits_serializable_snapshot(const Session *s)
{
    return s->own->block.isolation == ISOLATION_SERIALIZABLE && txn_snapshot_ts(s->txn).v == 0;
}

/* With the first snapshot READ ONLY is final, unless a rollback to a savepoint can take it back. */
static void settle_validation(Session *s)
{
    const Block *b = &s->own->block;
    const bool deferrable = b->deferrable || !setting_has_behavior(s->settings, BEHAVIOR_failing_readers);
    txn_set_serial_modes(s->txn,
                         (TxnSerialModes){.read_only = b->read_only && b->savepoints.n == 0, .deferrable = deferrable});
    if (setting_on(s->settings, SETTING_debug_skip_validation)) {
        txn_forgo_validation(s->txn);
    }
}

Status block_statement(Session *s, const Portal *running)
{
    TRY(block_need(s));
    TRY(txn_check_commands(&s->cx, s->txn));
    portals_give_way(s, running);
    if (UNLIKELY(s->own->frame->read_only)) {
        const TxnView before = txn_view_swap(s->txn, s->own->frame->outer_view.view);
        (void)before;
        return ST_OK;
    }
    if (UNLIKELY(awaits_serializable_snapshot(s))) {
        settle_validation(s);
        TRY(txn_await_safe_snapshot(&s->cx, s->txn));
    }
    if (UNLIKELY(s->own->cluster.coordinator != NULL)) {
        distribution(s)->before_statement(s);
    }
    txn_statement(s->txn);
    const bool is_first = s->own->block.statements++ == 0;
    return UNLIKELY(s->engine->links != NULL) && is_first && txn_isolation(s->txn) != TXN_READ_COMMITTED
               ? distribution(s)->first_snapshot(s, running)
               : ST_OK;
}

void block_note_settings(Session *s)
{
    Block *b = &s->own->block;
    uint32_t level = b->begun ? 1 + b->savepoints_made : 0;
    if (b->settings_level != level) {
        settings_begin_level(s->settings, level);
        b->settings_level = level;
    }
}

/* ---- end ---- */

void session_types_changed(Session *s)
{
    s->own->block.types_changed = s->own->block.has_new_types = true;
    s->own->routines.is_stale = true; /* The statement may go on to call one, as for an index. */
    plan_cache_invalidate(s);
}

static void note_innermost(Session *s)
{
    const Block *b = &s->own->block;
    relation_tally_set_savepoint(&s->own->changes.tally,
                                 b->savepoints.n > 0 ? b->savepoints.v[b->savepoints.n - 1].number : 0);
}

static void forget_savepoints(Session *s, size_t keep)
{
    Block *b = &s->own->block;
    while (b->savepoints.n > keep) {
        char *name = b->savepoints.v[--b->savepoints.n].name;
        mem_free(&s->budget, name, strlen(name) + 1);
        note_innermost(s);
    }
}

static void settings_back_to(Session *s, uint32_t level)
{
    Block *b = &s->own->block;
    if (b->settings_level > level) {
        settings_rollback_to(s->settings, level);
        b->settings_level = level;
    }
}

static void ended(Session *s, bool committed)
{
    Block *b = &s->own->block;
    if (UNLIKELY(s->own->cluster.coordinator != NULL)) {
        distribution(s)->transaction_ended(s, committed);
    }
    if (UNLIKELY(b->foreign != NULL)) {
        b->foreign->ended(s);
    }
    forget_savepoints(s, 0);
    references_end(s);
    capture_end(s, committed);
    s->own->audit = (SessionAudit){0};
    if (UNLIKELY(s->own->notify != NULL)) {
        notify_end(s, committed);
    }
    atomic_store_explicit(&s->own->cluster.replica_use, USE_NONE, memory_order_release); /* its locks are free */
    if (UNLIKELY(s->own->cluster.ownership != NULL)) {
        ownership_end(s);
    }
    s->own->block.has_defined |= b->defined;
    s->own->cluster.used_groups = (UsedGroups){0};
    b->begun = b->defined = b->revoked = b->types_changed = b->has_new_types = false;
    b->n_untracked = 0;
    b->statements = b->only_bound = 0;
    b->savepoints_made = 0;
    b->n_ended++;
    b->pipelined = false;
    b->serial++;
    timer_disarm(&s->own->timers, TIMER_TRANSACTION);
}

/* The transaction goes; the block's state is the caller's. */
static void roll_back(Session *s)
{
    Block *b = &s->own->block;
    if (UNLIKELY(s->own->cluster.participant != NULL)) {
        distribution(s)->close_runs(s);
    }
    if (s->txn != NULL) {
        /* Nothing is to interrupt it, and it has no errors of its own but those of an engine that stopped, which the next call meets. */
        uint32_t masked = atomic_exchange_explicit(&s->cx.intr_masked, UINT32_MAX, memory_order_relaxed);
        Error kept;
        err_copy(&kept, &s->error);
        if (txn_id(s->txn).v != 0) {
            session_busy(s);
        }
        s->own->block.gate = session_gate(s); /* an error message, or currval later, may tell what it has met */
        audit_rolled_back(s, 0, "ROLLBACK");
        (void)catalog_abort(&s->cx, &s->view);
        ctx_count(&s->cx, COUNT_ROLLBACKS, s->own->stats.is_logged_in); /* a login ends its lookups so too */
        err_copy(&s->error, &kept);
        s->txn = NULL;
        table_changes_end(s, false);
        atomic_store_explicit(&s->cx.intr_masked, masked, memory_order_relaxed);
    }
    settings_back_to(s, 0);
    if (b->types_changed) { /* plans may have been made with them */
        plan_cache_invalidate(s);
    }
    if (b->defined) {
        session_own_definitions_undone(s, 0);
    }
    ended(s, false);
}

void block_abort(Session *s, const Portal *keep)
{
    portals_unhold(s);
    portals_drop(s, 0, keep);
    roll_back(s);
    s->own->block.state = BLOCK_NONE;
}

/* Followers announce to their sessions what this commit announces here. */
static Status note_announcement(Session *s)
{
    return s->txn != NULL ? replica_note_announcement(&s->cx, s->txn, session_announcement(s)) : ST_OK;
}

static bool awaits_confirmation(const Session *s)
{
    return UNLIKELY(s->engine->replica != NULL) && engine_is_unconfirmed(s->engine) && !session_is_automatic(s);
}

Status block_commit(Session *s, const Portal *keep)
{
    SessionPrivate *own = s->own;
    Block *b = &own->block;
    /* A function such as lo_create writes without a command that block_may_write has seen. */
    const bool is_refused = awaits_confirmation(s) && s->txn != NULL && txn_id(s->txn).v != 0;
    Status held = is_refused ? refuse_unconfirmed_write(&s->error) : references_settle(s);
    held = held == ST_OK ? references_settle_deferred(s) : held;
    held = held == ST_OK && UNLIKELY(own->origin.remote_lsn != 0) ? origin_before_commit(s) : held;
    held = held == ST_OK ? portals_hold(s) : held;
    held = held == ST_OK ? hidden_rows_check(s) : held;
    held = held == ST_OK && UNLIKELY(own->cluster.coordinator != NULL) ? distribution(s)->note_temporaries(s) : held;
    if (held == ST_OK) {
        portals_drop(s, 0, keep); /* first: ON COMMIT drops and empties tables that they may read */
        held = temp_before_commit(s);
    }
    if (UNLIKELY(s->engine->links != NULL) && held == ST_OK) {
        locality_count(s);
    }
    bool is_shared = false;
    if (UNLIKELY(own->cluster.participant != NULL)) {
        distribution(s)->close_runs(s);
    }
    held = held == ST_OK && UNLIKELY(own->cluster.coordinator != NULL) ? distribution(s)->before_commit(s, &is_shared)
                                                                       : held;
    own->capture.wrote_uncaptured |= is_shared && session_wrote_remotely(s); /* its events here are only a part */
    held = held == ST_OK ? capture_before_commit(s) : held;
    held = held == ST_OK ? audit_before_commit(s) : held;
    held = held == ST_OK && UNLIKELY(own->notify != NULL) ? notify_before_commit(s) : held;
    held = held == ST_OK && UNLIKELY(s->engine->replica != NULL) ? note_announcement(s) : held;
    held = UNLIKELY(own->guard.failed) ? guard_error(&s->cx) : held; /* of a destructor, which cannot report it */
    if (UNLIKELY(b->foreign != NULL) && held == ST_OK) {
        held = b->foreign->before_commit(s);
    }
    if (held != ST_OK) {
        block_abort(s, keep);
        return held;
    }
    if (b->types_changed) { /* before the locks go, for those who wait for them; */
        atomic_fetch_add_explicit(&s->engine->type_changes, 1, memory_order_release);
    }
    bool wrote = s->txn != NULL && (txn_id(s->txn).v != 0 || is_shared);
    /* Read now: the last statement may have changed it, and SET LOCAL ends below. A failover must lose no commit. */
    bool synchronous =
        wrote && (setting_i64(s->settings, SETTING_synchronous_commit) != SYNCHRONOUS_COMMIT_OFF || b->revoked || s->engine->replica != NULL);
    const bool defines = b->defined;
    const unsigned did = defines ? session_announcement(s) : 0;
    definer_enter(s->engine, defines);
    Status st = ST_OK;
    if (s->txn != NULL) {
        Lsn gate;
        txn_set_async_commit(s->txn, !synchronous);
        st = UNLIKELY(is_shared) ? distribution(s)->commit(s, &gate) : catalog_commit(&s->cx, &s->view, &gate);
        if (st != ST_OK && s->txn != NULL) { /* otherwise other sessions see the commit, and must be told of it */
            definer_leave(s->engine, defines);
            block_abort(s, keep);
            return st;
        }
        s->txn = NULL;
        ctx_count(&s->cx, COUNT_COMMITS, 1);
        table_changes_end(s, true);
        block_raise_gate(&own->block, gate);
        if (wrote) { /* it is done: nobody may be told otherwise. Until the next statement begins. */
            atomic_store_explicit(&s->cx.intr_masked, UINT32_MAX, memory_order_relaxed);
        }
    }
    if (b->settings_level > 0) {
        settings_commit(s->settings);
        b->settings_level = 0;
    }
    if (b->types_changed) { /* and after it, for plans that were made meanwhile */
        atomic_fetch_add_explicit(&s->engine->type_changes, 1, memory_order_release);
    }
    if (defines) {
        own->temp.has_objects = own->temp.will_have_objects;
        engine_announce_definitions(s->engine, did);
        definer_leave(s->engine, defines);
        parts_definitions_changed(s->engine);
    }
    if (b->revoked) {
        atomic_fetch_add(&s->engine->credentials.revocations, 1);
    }
    ended(s, true);
    b->state = BLOCK_NONE;
    if (synchronous && st == ST_OK) {
        store_after_commit(&s->cx, engine_store(s->engine));
        txn_freeze_for_tests(s->engine->txns);
    }
    return st;
}

/* ---- after errors ---- */

/* Undoes the changes since the savepoint, in all groups. The session forgets them even if the rollback fails. */
static Status undo_since(Session *s, const Savepoint *point)
{
    audit_rolled_back(s, point->audit_seq, "ROLLBACK TO SAVEPOINT");
    if (UNLIKELY(s->own->cluster.coordinator != NULL)) {
        distribution(s)->roll_back_to(s, point->number);
    }
    if (UNLIKELY(s->own->cluster.participant != NULL)) {
        distribution(s)->note_undo(s, point->number);
    }
    if (UNLIKELY(s->own->block.foreign != NULL)) {
        s->own->block.foreign->roll_back_to(s, point->number);
    }
    const Status st = txn_rollback_to(&s->cx, s->txn, &point->txn);
    catalog_rolled_back(&s->view);
    relation_tally_roll_back_to(&s->own->changes.tally, point->number);
    capture_back_to(s, &point->capture);
    large_objects_back_to(&s->view, point->number);
    references_back_to(s, point->deferred);
    return st;
}

void block_failed(Session *s)
{
    Block *b = &s->own->block;
    if (b->state != BLOCK_OPEN) {
        if (b->state != BLOCK_FAILED) {
            block_abort(s, NULL);
        }
        return;
    }
    size_t n = b->savepoints.n;
    b->state = BLOCK_FAILED;
    if (n > 0 && s->txn != NULL) {
        const Savepoint *last = &b->savepoints.v[n - 1];
        Error kept;
        err_copy(&kept, &s->error);
        portals_drop(s, last->number, NULL);
        uint32_t masked = atomic_exchange_explicit(&s->cx.intr_masked, UINT32_MAX, memory_order_relaxed);
        err_clear(&s->error);
        const Status st = undo_since(s, last);
        atomic_store_explicit(&s->cx.intr_masked, masked, memory_order_relaxed);
        err_copy(&s->error, &kept);
        settings_back_to(s, last->number);
        b->read_only = last->read_only;
        b->serial++;
        if (st == ST_OK) {
            return;
        }
    }
    /* No savepoint to go back to. The transaction's locks and changes are given up now, the block waits for its end. */
    portals_drop(s, 0, NULL);
    roll_back(s);
    b->begun = true;
}

void block_failed_whole(Session *s)
{
    Block *b = &s->own->block;
    bool in_block = b->state == BLOCK_OPEN || b->state == BLOCK_FAILED;
    block_abort(s, NULL);
    if (in_block) {
        b->state = BLOCK_FAILED;
        b->begun = true;
    }
}

Status block_admits(Session *s, const AstNode *tree)
{
    if (s->own->block.state != BLOCK_FAILED || tree == NULL) {
        return ST_OK;
    }
    if (tree->tag == AST_TRANSACTION_STMT) {
        AstTransactionKind kind = ((const AstTransactionStmt *)tree)->kind;
        if (kind == AST_TRANS_COMMIT || kind == AST_TRANS_ROLLBACK || kind == AST_TRANS_ROLLBACK_TO ||
            kind == AST_TRANS_PREPARE) {
            return ST_OK;
        }
    }
    TRY(replica_report_yield(s));
    return err_set(&s->error, ST_IN_FAILED_SQL_TRANSACTION,
                   "current transaction is aborted, commands ignored until end of transaction block");
}

/* ---- modes ---- */

/* The arguments of EXECUTE are evaluated under a snapshot before their statement begins. */
static bool has_queried(const Session *s)
{
    return s->own->block.statements > 0 || (s->txn != NULL && txn_snapshot_ts(s->txn).v != 0);
}

static Status set_isolation(Session *s, Isolation level)
{
    Block *b = &s->own->block;
    if (level == b->isolation) {
        return ST_OK;
    }
    if (has_queried(s)) {
        return err_set(&s->error, ST_ACTIVE_SQL_TRANSACTION,
                       "SET TRANSACTION ISOLATION LEVEL must be called before any query");
    }
    if (b->savepoints.n > 0) {
        return err_set(&s->error, ST_ACTIVE_SQL_TRANSACTION,
                       "SET TRANSACTION ISOLATION LEVEL must not be called in a subtransaction");
    }
    TRY(s->txn != NULL ? txn_set_isolation(&s->cx, s->txn, engine_isolation(level)) : ST_OK);
    b->isolation = level;
    return ST_OK;
}

static Status set_read_only(Session *s, bool read_only)
{
    Block *b = &s->own->block;
    if (!read_only && engine_follows(s->engine)) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "cannot set transaction read-write mode during recovery");
    }
    if (!read_only && b->read_only) {
        if (b->savepoints.n > 0) {
            return err_set(&s->error, ST_ACTIVE_SQL_TRANSACTION,
                           "cannot set transaction read-write mode inside a read-only transaction");
        }
        if (has_queried(s)) {
            return err_set(&s->error, ST_ACTIVE_SQL_TRANSACTION,
                           "transaction read-write mode must be set before any query");
        }
    }
    b->read_only = read_only;
    return ST_OK;
}

static Status set_deferrable(Session *s, bool deferrable)
{
    Block *b = &s->own->block;
    if (b->savepoints.n > 0) {
        return err_set(&s->error, ST_ACTIVE_SQL_TRANSACTION,
                       "SET TRANSACTION [NOT] DEFERRABLE cannot be called within a subtransaction");
    }
    if (has_queried(s)) {
        return err_set(&s->error, ST_ACTIVE_SQL_TRANSACTION,
                       "SET TRANSACTION [NOT] DEFERRABLE must be called before any query");
    }
    b->deferrable = deferrable;
    return ST_OK;
}

static Str mode_text(const AstDefElem *mode)
{
    if (mode->arg != NULL && mode->arg->tag == AST_STRING) {
        return ((const AstString *)mode->arg)->text;
    }
    const AstConst *c = AST_CAST(mode->arg, Const, CONST);
    return c->kind == AST_CONST_STRING ? c->text : c->ival != 0 ? STR_LIT("on") : STR_LIT("off");
}

Status block_set_mode(Session *s, SettingId id, Str value)
{
    const SettingDef *def = &setting_defs[id];
    SettingValue v;
    ASSERT(setting_of_transaction(id));
    TRY(setting_read(def, value.p != NULL ? value : str_from(def->boot), NULL, &s->error, &v));
    switch (id) {
    case SETTING_transaction_isolation: return set_isolation(s, (Isolation)v.i);
    case SETTING_transaction_read_only: return set_read_only(s, v.i != 0);
    default: return set_deferrable(s, v.i != 0);
    }
}

/* Returns the setting for one of the three names that the grammar gives to a transaction's modes. */
static SettingId setting_of_mode(Str name)
{
    if (str_eq(name, STR_LIT("transaction_isolation"))) {
        return SETTING_transaction_isolation;
    }
    return str_eq(name, STR_LIT("transaction_read_only")) ? SETTING_transaction_read_only : setting_find(name);
}

Status block_set_modes(Session *s, const AstList *modes, bool is_session)
{
    for (uint32_t i = 0; i < modes->count; i++) {
        const AstDefElem *mode = AST_CAST(modes->items[i], DefElem, DEF_ELEM);
        Str value = mode_text(mode);
        if (is_session) {
            char name[64];
            (void)snprintf(name, sizeof name, "default_%.*s", (int)mode->name.len, mode->name.p);
            TRY(session_set(s, str_from(name), value, false));
        } else {
            TRY(block_set_mode(s, setting_of_mode(mode->name), value));
        }
    }
    return ST_OK;
}

Status block_import_snapshot(Session *s, Str name)
{
    Block *b = &s->own->block;
    TRY(block_need(s));
    if (b->statements > 0 || b->savepoints.n > 0) {
        return err_set(&s->error, ST_ACTIVE_SQL_TRANSACTION,
                       "SET TRANSACTION SNAPSHOT must be called before any query");
    }
    if (txn_isolation(s->txn) == TXN_READ_COMMITTED) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                       "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ");
    }
    if (awaits_serializable_snapshot(s)) {
        settle_validation(s);
    }
    TRY(txn_import_snapshot(&s->cx, s->txn, s->view.database, name));
    b->statements++;
    return UNLIKELY(s->engine->links != NULL) ? distribution(s)->import_snapshot(s) : ST_OK;
}

bool block_is_read_only(const Session *s)
{
    return s->own->block.read_only || s->own->as_of.is_set || engine_follows(s->engine) || awaits_confirmation(s);
}

Status block_may_write(Session *s, const char *command)
{
    if (UNLIKELY(s->own->as_of.is_set)) {
        return as_of_refuse_write(s, command);
    }
    if (awaits_confirmation(s)) {
        return refuse_unconfirmed_write(&s->error);
    }
    return !block_is_read_only(s) ? ST_OK
                                    : err_set(&s->error, ST_READ_ONLY_SQL_TRANSACTION,
                                              "cannot execute %s in a read-only transaction", command);
}

Status block_may_change(Session *s, const LogicalStatement *l, const char *command)
{
    for (uint32_t i = 0; i < l->n_relations && block_is_read_only(s); i++) {
        if ((l->wanted[i] & ~(AclMode)ACL_SELECT) != 0 && l->relations[i]->persistence != 't') {
            return block_may_write(s, command);
        }
    }
    return ST_OK;
}

/* ---- savepoints ---- */

static Status must_be_open(Session *s, const char *command)
{
    return s->own->block.state == BLOCK_OPEN || s->own->block.state == BLOCK_FAILED
               ? ST_OK
               : err_set(&s->error, ST_NO_ACTIVE_SQL_TRANSACTION, "%s can only be used in transaction blocks", command);
}

static Status savepoint(Session *s, Str name)
{
    Block *b = &s->own->block;
    if (b->savepoints_made == UINT32_MAX - 1) {
        return err_set(&s->error, ST_PROGRAM_LIMIT_EXCEEDED,
                       "cannot have more than 2^32-1 subtransactions in a transaction");
    }
    Savepoint sp = {.name = mem_alloc(&s->budget, name.len + 1), .number = ++b->savepoints_made};
    if (sp.name == NULL) {
        return ctx_nomem(&s->cx, name.len + 1);
    }
    memcpy(sp.name, name.p, name.len);
    sp.name[name.len] = '\0';
    Status st = block_need(s);
    st = st == ST_OK ? capture_mark(s, &sp.capture) : st;
    if (st == ST_OK) {
        txn_savepoint(s->txn, &sp.txn);
        large_objects_savepoint(&s->view, sp.number);
        sp.read_only = b->read_only;
        sp.n_untracked = b->n_untracked;
        sp.notify = notify_mark(s);
        sp.deferred = deferred_mark(s);
        sp.audit_seq = s->own->audit.last_seq;
        st = VEC_PUSH(&b->savepoints, sp) ? ST_OK : ctx_nomem(&s->cx, sizeof sp);
        note_innermost(s);
    }
    if (st != ST_OK) {
        mem_free(&s->budget, sp.name, name.len + 1);
    }
    return st;
}

/* The newest of this name: its subscript. */
static Status find_savepoint(Session *s, Str name, size_t *out_at)
{
    const Block *b = &s->own->block;
    for (size_t i = b->savepoints.n; i > 0; i--) {
        if (str_eq(str_from(b->savepoints.v[i - 1].name), name)) {
            *out_at = i - 1;
            return ST_OK;
        }
    }
    return err_set(&s->error, ST_INVALID_SAVEPOINT, "savepoint \"%.*s\" does not exist", (int)name.len, name.p);
}

static Status release(Session *s, Str name)
{
    size_t at = 0;
    TRY(find_savepoint(s, name, &at));
    s->own->block.read_only = s->own->block.savepoints.v[at].read_only;
    forget_savepoints(s, at);
    return ST_OK;
}

static Status rollback_to(Session *s, Str name, const Portal *p)
{
    Block *b = &s->own->block;
    size_t at = 0;
    TRY(find_savepoint(s, name, &at));
    portals_drop(s, b->savepoints.v[at].number, p);
    TRY(undo_since(s, &b->savepoints.v[at]));
    notify_back_to(s, b->savepoints.v[at].notify);
    if (b->defined || b->types_changed) {
        session_own_definitions_undone(s, b->savepoints.v[at].n_untracked);
    }
    b->read_only = b->savepoints.v[at].read_only;
    forget_savepoints(s, at + 1);
    settings_back_to(s, b->savepoints.v[at].number);
    b->serial++; /* locks were given up */
    b->state = BLOCK_OPEN;
    return ST_OK;
}

Status block_inner_begin(Session *s)
{
    return savepoint(s, STR_LIT(""));
}

Status block_inner_end(Session *s, bool fails, const Portal *p)
{
    Block *b = &s->own->block;
    const BlockState state = b->state; /* an implicit transaction stays one */
    Status st = fails ? rollback_to(s, STR_LIT(""), p) : ST_OK;
    b->state = state;
    return st == ST_OK ? release(s, STR_LIT("")) : st;
}

/* ---- the statements ---- */

static Status begin(Session *s, const AstTransactionStmt *stmt)
{
    Block *b = &s->own->block;
    if (b->state == BLOCK_OPEN) {
        session_notice(s, "WARNING", ST_ACTIVE_SQL_TRANSACTION, NULL, "there is already a transaction in progress");
    }
    BlockState before = b->state;
    b->state = BLOCK_OPEN;
    Status st = block_set_modes(s, &stmt->options, false);
    b->state = st == ST_OK ? BLOCK_OPEN : before; /* a BEGIN that fails begins nothing */
    return st;
}

/* The next transaction of AND CHAIN has the modes of the last. */
static void chain(Session *s, const Block *last)
{
    Block *b = &s->own->block;
    block_begin(s);
    b->isolation = last->isolation;
    b->read_only = last->read_only;
    b->deferrable = last->deferrable;
    b->state = BLOCK_OPEN;
}

static Status end(Session *s, const AstTransactionStmt *stmt, const Portal *p, bool *out_committed)
{
    const Block last = s->own->block;
    bool commits = stmt->kind == AST_TRANS_COMMIT && last.state != BLOCK_FAILED;
    if (last.state == BLOCK_NONE || last.state == BLOCK_IMPLICIT) {
        if (stmt->chain) {
            return must_be_open(s, stmt->kind == AST_TRANS_COMMIT ? "COMMIT AND CHAIN" : "ROLLBACK AND CHAIN");
        }
        session_notice(s, "WARNING", ST_NO_ACTIVE_SQL_TRANSACTION, NULL, "there is no transaction in progress");
    }
    *out_committed = commits;
    if (commits) {
        TRY(block_commit(s, p));
    } else {
        block_abort(s, p);
    }
    if (stmt->chain) {
        chain(s, &last);
    }
    return ST_OK;
}

/* As COMMIT does, it rolls back a block that has failed, and only warns outside of one. */
static Status prepare(Session *s, Str gid, const Portal *p, bool *out_prepared)
{
    Block *b = &s->own->block;
    if (b->state == BLOCK_NONE || b->state == BLOCK_IMPLICIT) {
        session_notice(s, "WARNING", ST_NO_ACTIVE_SQL_TRANSACTION, NULL, "there is no transaction in progress");
    }
    if (b->state == BLOCK_NONE) {
        return ST_OK;
    }
    Status st = b->state != BLOCK_FAILED ? two_phase_prepare(s, gid, p) : ST_OK;
    *out_prepared = b->state != BLOCK_FAILED && st == ST_OK;
    if (*out_prepared && b->settings_level > 0) {
        settings_commit(s->settings);
        b->settings_level = 0;
    }
    /* Its SET commands apart, a prepared transaction is to its session like one that was rolled back. */
    block_abort(s, p);
    return st;
}

Status block_run(Session *s, const AstTransactionStmt *stmt, const Portal *p, char tag[TAG_BYTES])
{
    const char *done = "ROLLBACK";
    bool committed = false;
    switch (stmt->kind) {
    case AST_TRANS_BEGIN:
    case AST_TRANS_START:
        TRY(begin(s, stmt));
        done = stmt->kind == AST_TRANS_BEGIN ? "BEGIN" : "START TRANSACTION";
        break;
    case AST_TRANS_COMMIT:
    case AST_TRANS_ROLLBACK:
        TRY(end(s, stmt, p, &committed));
        done = committed ? "COMMIT" : "ROLLBACK";
        break;
    case AST_TRANS_SAVEPOINT:
        TRY(must_be_open(s, "SAVEPOINT"));
        TRY(savepoint(s, stmt->savepoint));
        done = "SAVEPOINT";
        break;
    case AST_TRANS_RELEASE:
        TRY(must_be_open(s, "RELEASE SAVEPOINT"));
        TRY(release(s, stmt->savepoint));
        done = "RELEASE";
        break;
    case AST_TRANS_ROLLBACK_TO:
        TRY(must_be_open(s, "ROLLBACK TO SAVEPOINT"));
        TRY(rollback_to(s, stmt->savepoint, p));
        break;
    case AST_TRANS_PREPARE:
        TRY(prepare(s, stmt->gid, p, &committed));
        done = committed ? "PREPARE TRANSACTION" : "ROLLBACK";
        break;
    case AST_TRANS_COMMIT_PREPARED:
    case AST_TRANS_ROLLBACK_PREPARED:
        committed = stmt->kind == AST_TRANS_COMMIT_PREPARED;
        TRY(two_phase_finish(s, stmt->gid, committed, p));
        done = committed ? "COMMIT PREPARED" : "ROLLBACK PREPARED";
        break;
    }
    memcpy(tag, done, strlen(done) + 1);
    return ST_OK;
}
