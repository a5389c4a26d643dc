/*
 * storage/entries/lend.c: the store that borrows the log: its opening and closing, its term as the leader, and its durable LSN.
 *
 *      lend            entry_log_lead              entry_log_end_term
 *     -----> FOLLOWS ------------------> LEADS ------------------------> STOPPED       take_back from each
 *
 * The ring, the waiters and the failure of the Wal belong to the store of the moment, and are reset for the next. A thread of
 * the log that calls into the store is a *visitor*, for which closing waits.
 */
#include "base/minmax.h"
#include "base/testing/planted.h"
#include "base/try.h"
#include "storage/archive/backup_label.h"
#include "storage/entries/entry_int.h"

static void raise_to(_Atomic uint64_t *position, Lsn lsn)
{
    uint64_t seen = atomic_load_explicit(position, memory_order_relaxed);
    while (seen < lsn.v &&
           !atomic_compare_exchange_weak_explicit(position, &seen, lsn.v, memory_order_seq_cst, memory_order_relaxed)) {
    }
}

static void visit_end(EntryLog *log)
{
    mutex_lock(&log->mutex);
    if (--log->visitors == 0 && !log->has_store) {
        cond_broadcast(&log->visit_cond);
    }
    mutex_unlock(&log->mutex);
}

/* ---- opening and closing ---- */

static Status belongs_to_node(Vfs *vfs, Error *err)
{
    const Status st = err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                              "data directory \"%s\" belongs to a node of a cluster", vfs_root(vfs));
    err_hint(err, "Start it with \"rustdb serve --cluster HOST:PORT\". If the cluster has lost its majority for good, "
                  "see \"rustdb cluster force\".");
    return st;
}

Status refuse_node_directory(Vfs *vfs, Error *err)
{
    bool is_node = false;
    TRY(entry_log_exists(vfs, err, &is_node));
    return is_node ? belongs_to_node(vfs, err) : ST_OK;
}

Status entry_log_refuse_node(Ctx *cx, Vfs *vfs, const Control *control)
{
    bool is_backup = false, is_dissolved = false;
    TRY(refuse_node_directory(vfs, cx->err));
    if (control->term == 0) {
        return ST_OK;
    }
    TRY(vfs_exists(vfs, BACKUP_LABEL_FILE, cx->err, &is_backup));
    TRY(vfs_exists(vfs, ENTRY_DISSOLVED_FILE, cx->err, &is_dissolved));
    return is_backup || is_dissolved ? ST_OK : belongs_to_node(vfs, cx->err);
}

static void reset_for_store(Wal *w, WalOwner owner)
{
    ASSERT(w->waiters == NULL);
    w->owner = owner;
    w->closing = false;
    err_clear(&w->error);
    atomic_store(&w->failed, false);
    atomic_store(&w->failure_told, false);
    wal_recall_leases(w);
    atomic_store(&w->undo_reserved, 0);
    atomic_store(&w->trims, false);
    atomic_store(&w->kept_released, false);
    wal_set_position(w, LSN_NONE);
}

Status entry_log_lend(Ctx *cx, EntryLog *log, WalOwner owner, Wal **out_wal)
{
    TRY(entry_log_state(log, cx->err));
    mutex_lock(&log->mutex);
    ASSERT(!log->has_store && log->visitors == 0);
    reset_for_store(log->wal, owner);
    log->has_store = true;
    mutex_unlock(&log->mutex);
    *out_wal = log->wal;
    return ST_OK;
}

/* Without Raft: a checkpoint and a page on disk prove that the entries up to theirs were committed. */
static Status find_end_alone(Ctx *cx, Store *s, Lsn *out_end)
{
    EntryLog *log = s->config.entry_log;
    TRY(marks_read(cx, s));
    TRY(dw_restore(cx, s));
    const Lsn needed = lsn_max(s->marks.log_reached, (Lsn){s->control.checkpoint_lsn});
    const EntryBounds bounds = entry_log_bounds(log);
    EntryPosition before = {0};
    if (lsn_lt(bounds.synced.end, needed)) {
        const Status st = err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                  "the node has not received the log of its base copy yet");
        err_hint(cx->err, "Start it, and let it catch up with the cluster.");
        return st;
    }
    if (lsn_lt(bounds.readable.end, needed)) {
        mutex_lock(&log->mutex);
        before.index = index_ending_by(&log->index, (Lsn){needed.v - 1});
        mutex_unlock(&log->mutex);
        entry_log_commit(log, before.index + 1);
    }
    *out_end = entry_log_bounds(log).readable.end;
    return ST_OK;
}

Status entry_log_begin_recovery(Ctx *cx, Store *s)
{
    EntryLog *log = s->config.entry_log;
    TRY(s->config.recovery_end.v == LSN_NONE.v ? find_end_alone(cx, s, &s->config.recovery_end) : ST_OK);
    const Lsn end = s->config.recovery_end;
    if (lsn_lt(entry_log_bounds(log).readable.end, end)) { /* L2 */
        return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "recovery cannot end at LSN %llu, beyond the committed log", (unsigned long long)end.v);
    }
    mutex_lock(&log->mutex);
    log->recovery_end = end;
    log->may_lead = true;
    mutex_unlock(&log->mutex);
    log->wal->opened_at = end.v;
    return ST_OK;
}

Status entry_log_verify_recovery_end(Ctx *cx, Store *s, Lsn end)
{
    const Lsn needed = lsn_max(s->marks.log_reached, (Lsn){s->control.checkpoint_lsn});
    if (lsn_le(needed, end)) {
        return ST_OK;
    }
    return err_set(cx->err, ST_CORRUPTED,
                   "the committed log ends at LSN %llu, but the data file was written up to LSN %llu",
                   (unsigned long long)end.v, (unsigned long long)needed.v);
}

void entry_log_take_back(EntryLog *log)
{
    mutex_lock(&log->mutex);
    log->ended_term = MAX(log->lead_term, log->ended_term);
    log->lead_term = 0;
    log->has_store = log->may_lead = false;
    while (log->visitors > 0) {
        cond_wait(&log->visit_cond, &log->mutex);
    }
    mutex_unlock(&log->mutex);
}

void entry_log_stop_store(EntryLog *log, const char *doing, const Error *why)
{
    Error err;
    mutex_lock(&log->mutex);
    const bool has_store = log->has_store;
    log->visitors += has_store;
    mutex_unlock(&log->mutex);
    if (has_store) {
        err_copy(&err, why);
        (void)wal_fail(log->wal, doing, &err);
        visit_end(log);
    }
}

/* ---- following ---- */

/* In the order of W1, so that whoever reads two of them finds them in order. */
void entry_log_follow(EntryLog *log, Lsn position)
{
    Wal *w = log->wal;
    if (lsn_le(position, wal_durable_lsn(w))) {
        return;
    }
    raise_to(&w->admitted, position);
    raise_to(&w->reserved, position);
    raise_to(&w->written, position);
    raise_to(&w->durable, position);
}

/* ---- leading ---- */

static const char *why_not_lead_locked(const EntryLog *log, uint64_t term)
{
    const EntryPosition readable = index_position(&log->index, readable_locked(log));
    if (!log->may_lead || wal_has_failed(log->wal)) {
        return "no store is open that could";
    }
    if (term <= log->ended_term || term != log->state.vote.term) {
        return "the term has ended";
    }
    const bool is_settled =
        readable.term == term && readable.end.v == index_end(&log->index, index_last(&log->index)).v;
    return is_settled ? NULL : "the term's first entry is not committed";
}

Status entry_log_lead(EntryLog *log, uint64_t term, Error *err)
{
    mutex_lock(&log->mutex);
    const char *why_not = why_not_lead_locked(log, term);
    if (why_not == NULL) {
        log->lead_term = term;
        log->may_lead = false;
        log->taken = index_end(&log->index, index_last(&log->index));
        entry_log_follow(log, log->taken);
    }
    mutex_unlock(&log->mutex);
    return why_not == NULL ? ST_OK
                           : err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                     "this node cannot write in term %llu: %s", (unsigned long long)term, why_not);
}

uint64_t entry_log_term_of_store(EntryLog *log)
{
    mutex_lock(&log->mutex);
    const uint64_t term = log->lead_term;
    mutex_unlock(&log->mutex);
    return term;
}

void entry_log_publish_and_unlock(EntryLog *log)
{
    Wal *w = log->wal;
    const Lsn end = index_end(&log->index, readable_locked(log));
    const bool rises = log->lead_term != 0 && !wal_has_failed(w) && lsn_lt(wal_durable_lsn(w), end); /* L2, L3 */
    if (rises) {
        ASSERT(lsn_le(end, log->taken));
        raise_to(&w->durable, end);
        log->visitors++;
    }
    cond_broadcast(&log->readable_cond);
    mutex_unlock(&log->mutex);
    if (rises) {
        wal_run_waiters(w);
        visit_end(log);
    }
}

void entry_log_end_term(EntryLog *log, uint64_t term)
{
    Error err;
    mutex_lock(&log->mutex);
    const uint64_t led = log->lead_term <= term ? log->lead_term : 0;
    log->ended_term = MAX(term, log->ended_term);
    if (led != 0) {
        log->lead_term = 0;
        log->visitors++;
    }
    mutex_unlock(&log->mutex);
    if (led == 0) {
        return;
    }
    if (PLANTED("durable_moves_after_term")) {
        raise_to(&log->wal->durable,
                 wal_reserved_lsn(log->wal)); /* as if the next leader's entries counted for this store */
    }
    err_clear(&err);
    (void)err_set(&err, ST_CRASH_SHUTDOWN, "this node is no longer the leader, as it was in term %llu",
                  (unsigned long long)led);
    (void)wal_fail(log->wal, "the engine stops", &err);
    visit_end(log);
}

/* ---- from the ring to entries ---- */

void entry_log_on_records(EntryLog *log, void (*wake)(void *arg), void *arg)
{
    Wal *w = log->wal;
    mutex_lock(&w->wait_mutex);
    w->on_request = wake;
    w->on_request_arg = arg;
    mutex_unlock(&w->wait_mutex);
}

/* The end of the records from `from` on that fit an entry. A record's length is a word, which never wraps. */
static uint64_t entry_end(const Wal *w, uint64_t from, uint64_t complete)
{
    if (complete - from <= ENTRY_RECORDS_BYTES) {
        return complete;
    }
    for (uint64_t end = from;;) {
        const uint64_t next = end + load_u32(w->ring + (end & (w->ring_bytes - 1)));
        ASSERT(next > end && next <= complete);
        if (next - from > ENTRY_RECORDS_BYTES) {
            return end > from ? end : next;
        }
        end = next;
    }
}

static void copy_entry(EntryLog *log, Lsn from)
{
    Wal *w = log->wal;
    const uint64_t end = entry_end(w, from.v, wal_complete(w).v);
    if (end == from.v || !strbuf_reserve(&log->peeked, ENTRY_HEAD_BYTES + end - from.v)) {
        os_yield(); /* somebody is between reserving and copying, which takes microseconds, or memory is short */
        wal_kick(w);
        return;
    }
    store_u64(log->peeked.p, from.v);
    wal_copy_out(w, from.v, (uint8_t *)log->peeked.p + ENTRY_HEAD_BYTES, end - from.v);
    log->peeked.len = ENTRY_HEAD_BYTES + end - from.v;
    log->peeked_end.v = end;
}

static bool is_wanted(const Wal *w, Lsn taken)
{
    return atomic_load_explicit(&w->requested, memory_order_seq_cst) > taken.v ||
           atomic_load_explicit(&w->requested_soon, memory_order_seq_cst) > taken.v;
}

Str entry_log_peek(EntryLog *log, uint64_t term)
{
    strbuf_reset(&log->peeked);
    mutex_lock(&log->mutex);
    const Lsn from = log->taken;
    const bool wanted = term != 0 && log->lead_term == term && !wal_has_failed(log->wal) && is_wanted(log->wal, from);
    log->visitors += wanted;
    mutex_unlock(&log->mutex);
    if (wanted) {
        copy_entry(log, from);
        visit_end(log);
    }
    return strbuf_str(&log->peeked);
}

void entry_log_taken(EntryLog *log)
{
    ASSERT(log->peeked.len > 0);
    mutex_lock(&log->mutex);
    log->taken = log->peeked_end;
    mutex_unlock(&log->mutex);
}
