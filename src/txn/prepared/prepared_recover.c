/*
 * txn/prepared/prepared_recover.c: prepared transactions at recovery. Replay rebuilds their undo records like those of every unfinished
 * transaction (recover.c) and collects their state. Instead of being rolled back they then get their locks, their reservations and
 * their entries in the pages' version tables again. On a follower that happens in two parts: their changes are linked like everybody's, and
 * their locks come with the promotion.
 */
#include "base/try.h"
#include "txn/repair/damaged.h"
#include "txn/prepared/prepared_int.h"
#include "txn/replay/replay.h"
#include "txn/undo/versions_spill.h"

/* ---- replay ---- */

static Prepared *find(const TxnSystem *ts, TxnId id)
{
    uint64_t p;
    return u64map_get(&ts->prepared.by_id, id.v, &p) ? (Prepared *)(uintptr_t)p : NULL;
}

static void forget(TxnSystem *ts, TxnId id)
{
    uint64_t p;
    mutex_lock(&ts->prepared.mutex); /* here and in begin_state: on a follower others read the table */
    const bool found = u64map_remove(&ts->prepared.by_id, id.v, &p);
    mutex_unlock(&ts->prepared.mutex);
    if (found) {
        prepared_free(ts, (Prepared *)(uintptr_t)p);
    }
}

static Status begin_state(Ctx *cx, TxnSystem *ts, TxnId id, Prepared **out_prepared)
{
    forget(ts, id); /* an earlier copy was cut off */
    Prepared *p = prepared_new(ts, id);
    if (p == NULL) {
        return ctx_nomem(cx, sizeof *p);
    }
    mutex_lock(&ts->prepared.mutex);
    const bool entered = u64map_put(&ts->prepared.by_id, id.v, (uintptr_t)p);
    mutex_unlock(&ts->prepared.mutex);
    if (!entered) {
        prepared_free(ts, p);
        return ctx_nomem(cx, sizeof(struct U64Slot));
    }
    *out_prepared = p;
    return ST_OK;
}

/* All copies of a state are equal, so the first whole one counts (P1). */
Status prepared_replay(Ctx *cx, TxnSystem *ts, const WalRecord *rec)
{
    if (rec->type == WAL_TXN_REVOKE) {
        forget(ts, rec->txn);
        return ST_OK;
    }
    Prepared *p = find(ts, rec->txn);
    if (p != NULL && p->in_log) {
        return ST_OK;
    }
    if ((rec->flags & UNDO_PIECE_FIRST) != 0) {
        TRY(begin_state(cx, ts, rec->txn, &p));
    }
    if (p == NULL) {
        return ST_OK; /* redo began in the middle of a copy; the checkpoint's own follows */
    }
    strbuf_append(&p->state, rec->body, rec->body_len);
    p->in_log = (rec->flags & UNDO_PIECE_LAST) != 0;
    return p->state.failed ? ctx_nomem(cx, p->state.len + rec->body_len) : ST_OK;
}

bool prepared_adopt(Txn *t)
{
    Prepared *p = find(t->ts, t->id);
    if (p == NULL || !p->in_log) {
        forget(t->ts, t->id);
        return false;
    }
    p->txn = t;
    t->prepared = p;
    return true;
}

/* It was promised that it can commit, so a limit that has been lowered since does not count. */
static Status publish(Ctx *cx, Txn *t)
{
    TRY(prepared_state_identify(cx, t));
    TRY(prepared_enter(cx, t->ts, t->prepared, SIZE_MAX));
    const Lsn replayed = txn_is_follower(t->ts) && !t->ts->recovering ? txn_replayed_lsn(t->ts) : LSN_NONE;
    mutex_lock(&t->ts->prepared.mutex);
    t->prepared->replayed_before = replayed;
    t->prepared->phase = PHASE_WAITING;
    mutex_unlock(&t->ts->prepared.mutex);
    return ST_OK;
}

Status prepared_replay_publish(Ctx *cx, Txn *t)
{
    const Prepared *p = find(t->ts, t->id);
    return t->prepared == NULL && p != NULL && p->in_log && prepared_adopt(t) ? publish(cx, t) : ST_OK;
}

void prepared_replay_forget(Txn *t)
{
    if (t->prepared != NULL) {
        prepared_withdraw(t);
    } else if (t->ts->prepared.by_id.count > 0) {
        forget(t->ts, t->id);
    }
}

/* ---- version chains ---- */

/*
 * The log does not say in which order locks and changes came to a row, and it does not matter, as none of them conflict. Chains are
 * rebuilt in layers from the bottom, each for all prepared transactions (P6): an insert has nothing below it, since its record serves many
 * rows, and a delete nothing above it, since purge looks for it at the head. Locks that have followed their rows stand in no chain.
 */
typedef enum Layer { LAYER_INSERTS, LAYER_LOCKS, LAYER_CHANGES, LAYER_CARRIED, LAYER_NONE } Layer;

static Layer layer_of(const TxnSystem *ts, const UndoRec *r)
{
    switch (r->type) {
    case UNDO_INSERT: return LAYER_INSERTS;
    case UNDO_LOCK: return places_of(ts, r) != NULL ? LAYER_CARRIED : LAYER_LOCKS;
    case UNDO_UPDATE:
    case UNDO_DELETE: return LAYER_CHANGES;
    default: return LAYER_NONE;
    }
}

static Status check_row(Ctx *cx, const Txn *t, const BufFrame *f, const HeapPage *page, unsigned slot)
{
    if (slot < page->n_slots && heap_row(page, slot).used) {
        return ST_OK;
    }
    return err_set(cx->err, ST_CORRUPTED, "row (%llu,%u) of prepared transaction %llu does not exist",
                   (unsigned long long)buf_page_id(f).v, slot + 1, (unsigned long long)t->id.v);
}

/* Makes the record point to the chain that begins at `head`. All that other transactions have in it are locks (K1). */
static Status put_above(Ctx *cx, Txn *t, const UndoRec *r, UndoPtr ptr, UndoPtr head)
{
    UndoArena *u = &t->ts->undo;
    const UndoRec *below;
    epoch_enter(t->ts->epoch);
    Status st = undo_head(cx, u, &t->reader, head, &below);
    bool foreign_locks = st == ST_OK && below != NULL && (below->txn != t->id.v || undo_has(below, UNDO_LOCKS_BELOW));
    epoch_leave(t->ts->epoch);
    if (foreign_locks) {
        st = undo_set_flags(cx, u, ptr, atomic_load(&r->flags) | UNDO_LOCKS_BELOW);
    }
    return st == ST_OK ? undo_set_prev(cx, u, ptr, head) : st;
}

/* Goes down from *io_below over all but an insert, and marks what it passes. *out_above: the last of those, or 0. Inside an epoch. */
static Status pass_changes(Ctx *cx, Txn *t, UndoPtr *io_below, UndoPtr *out_above)
{
    UndoArena *u = &t->ts->undo;
    const UndoRec *r;
    for (*out_above = 0; *io_below != 0 && !undo_is_purged(u, *io_below);) {
        TRY(undo_head(cx, u, &t->reader, *io_below, &r));
        if (r->type == UNDO_INSERT) {
            return ST_OK;
        }
        TRY(undo_set_flags(cx, u, *io_below, atomic_load(&r->flags) | UNDO_LOCKS_BELOW));
        *out_above = *io_below;
        *io_below = atomic_load(&r->prev_row);
    }
    *io_below = 0;
    return ST_OK;
}

/* At promotion the changes are in the chains already, so a lock is put into its layer from above. */
static Status put_below_changes(Ctx *cx, Txn *t, PageVersions *v, unsigned slot, UndoPtr ptr)
{
    UndoPtr below = versions_head(v, slot), above = 0;
    epoch_enter(t->ts->epoch);
    const Status st = pass_changes(cx, t, &below, &above);
    epoch_leave(t->ts->epoch);
    TRY(st);
    TRY(undo_set_prev(cx, &t->ts->undo, ptr, below));
    if (above != 0) {
        return undo_set_prev(cx, &t->ts->undo, above, ptr);
    }
    versions_set(v, slot, ptr);
    return ST_OK;
}

Status link_as_newest(Ctx *cx, Txn *t, PageVersions *v, const UndoRec *r, UndoPtr ptr)
{
    const UndoPtr head = r->type != UNDO_INSERT ? versions_head(v, undo_slot(r, 0)) : 0;
    TRY(head != 0 ? put_above(cx, t, r, ptr, head) : ST_OK);
    for (unsigned i = 0; i < undo_n_slots(r); i++) {
        versions_set(v, undo_slot(r, i), ptr);
    }
    if (r->type == UNDO_UPDATE) {
        v->reserved += r->aux;
    } else if (r->type == UNDO_DELETE) {
        versions_add_delete(t->ts, v);
    }
    return ST_OK;
}

static Status link_rows(Ctx *cx, Txn *t, BufFrame *f, const HeapPage *page, const UndoRec *r, UndoPtr ptr)
{
    for (unsigned i = 0; i < undo_n_slots(r); i++) {
        TRY(check_row(cx, t, f, page, undo_slot(r, i)));
    }
    if (r->type == UNDO_LOCK && t->ts->replayer != NULL) {
        return put_below_changes(cx, t, page_versions(f), undo_slot(r, 0), ptr);
    }
    return link_as_newest(cx, t, page_versions(f), r, ptr);
}

static Status link_record(Ctx *cx, Txn *t, const UndoRec *r, UndoPtr ptr)
{
    const ObjectRef table = {{r->object}, {r->object_header}};
    BufFrame *f;
    HeapPage page;
    TRY(table_page_fix(cx, t->ts, undo_page(r), table.id, LATCH_EXCLUSIVE, &f));
    Status st = heap_open(buf_page(f), NULL, cx->err, &page);
    if (st == ST_OK) {
        st = versions_reserve(cx, t->ts, f, table, undo_n_slots(r));
    }
    if (st == ST_OK) {
        st = link_rows(cx, t, f, &page, r, ptr);
    }
    versions_trim(t->ts, f);
    buf_unfix(f);
    return st;
}

static Status link_layer(Ctx *cx, Txn *t, Layer layer)
{
    UndoWalk walk = undo_walk(t);
    UndoRec *r = (UndoRec *)(void *)t->buf;
    Status st = ST_OK;
    mutex_lock(&t->undo_mutex); /* checkpoints have begun, and copy the records that change here */
    while (st == ST_OK && (st = undo_walk_next(cx, &walk, r)) == ST_OK) {
        if (layer_of(t->ts, r) == layer) {
            st = layer == LAYER_CARRIED ? places_restore(cx, t, r, walk.ptr) : link_record(cx, t, r, walk.ptr);
        }
        if (status_is_damage(st)) {
            st = damaged_give_up_page(cx, t->ts, undo_page(r), (ObjId){r->object});
        }
    }
    mutex_unlock(&t->undo_mutex);
    undo_walk_done(&walk);
    return st == ST_END ? ST_OK : st;
}

Status link_changes(Ctx *cx, Txn *t)
{
    TRY(link_layer(cx, t, LAYER_INSERTS));
    return link_layer(cx, t, LAYER_CHANGES);
}

/* ---- all of them ---- */

static Status link_all(Ctx *cx, TxnSystem *ts, Layer layer)
{
    Prepared *p;
    for (size_t cursor = 0; (p = prepared_next(ts, &cursor)) != NULL;) {
        TRY(link_layer(cx, p->txn, layer));
    }
    return ST_OK;
}

static Status restore_states(Ctx *cx, TxnSystem *ts)
{
    Prepared *p;
    for (size_t cursor = 0; (p = prepared_next(ts, &cursor)) != NULL;) {
        TRY(p->phase == PHASE_PREPARING ? publish(cx, p->txn) : ST_OK);
        TRY(prepared_state_restore(cx, p->txn));
        log_line(ts->log, LOG_INFO, "recovery: transaction %llu is prepared and keeps its locks",
                 (unsigned long long)p->info.id.v);
    }
    places_forget(ts);
    return ST_OK;
}

Status prepared_restore_all(Ctx *cx, TxnSystem *ts)
{
    for (Layer layer = LAYER_INSERTS; layer < LAYER_NONE; layer++) {
        TRY(link_all(cx, ts, layer));
    }
    return restore_states(cx, ts);
}

Status prepared_restore_promoted(Ctx *cx, TxnSystem *ts)
{
    TRY(link_all(cx, ts, LAYER_LOCKS));
    TRY(link_all(cx, ts, LAYER_CARRIED));
    return restore_states(cx, ts);
}
