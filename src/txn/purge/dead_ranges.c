/*
 * txn/purge/dead_ranges.c: remembering and skipping ranges of dead index entries (see dead_ranges.h).
 *
 * Key idea: a scan that meets dead entries learns their range, and an insert into a range cuts it. A learner announces itself before it
 * reads the index, and an insert looks for ranges and learners after it has changed the leaf: so one of the two sees the other.
 *
 * S1  By the time that anybody can see a row, no range covers an entry of it, unless a commit up to the range's timestamp has deleted it.
 *
 * Replay inserts entries without cutting ranges, so a follower remembers none.
 */
#include "txn/purge/dead_ranges.h"

#include "base/try.h"
#include "txn/purge/range_set.h"
#include "txn/replay/replay.h"
#include "txn/shrink/row_page.h"
#include "txn/snapshot.h"
#include "txn/txn_int.h"
#include "txn/undo/versions_spill.h"

enum { READ_FIRST = 4, READ_MAX = 64, LEARN_MAX = 4096 /* entries, before the ranges are asked again */ };
#define IDLE_TS (UINT64_C(1000000) << 12) /* after so long without a scan an index may lose its slot */

typedef struct IndexRanges {
    /* One scan at a time learns. It reads from `from` on, and must stop at `limit`, where an entry was inserted meanwhile. */
    bool is_learning, backward, has_limit;
    RangeEnd from, limit;
    RangeSet set;
} IndexRanges;

/* ---- the slots ---- */

void dead_ranges_init(TxnSystem *ts)
{
    for (unsigned i = 0; i < RANGE_SLOTS; i++) {
        mutex_init(&ts->ranges.slots[i].mutex, RANK_LEAF);
    }
    ts->ranges.learn_least = 4;
}

static void release_locked(TxnSystem *ts, RangeSlot *slot)
{
    atomic_fetch_and(&ts->ranges.taken, ~(UINT64_C(1) << (slot - ts->ranges.slots)));
    atomic_store(&slot->index, 0);
    mem_free(ts->budget, slot->ranges, slot->ranges != NULL ? sizeof *slot->ranges : 0);
    slot->ranges = NULL;
}

void dead_ranges_done(TxnSystem *ts)
{
    for (RangeSlot *slot = ts->ranges.slots; slot < ts->ranges.slots + RANGE_SLOTS; slot++) {
        release_locked(ts, slot);
        mutex_done(&slot->mutex);
    }
}

/* Locks the next slot of the index among *io_slots; NULL: there is none. Two scans may each have taken one. */
static RangeSlot *lock_next(TxnSystem *ts, ObjId index, uint64_t *io_slots)
{
    while (*io_slots != 0) {
        RangeSlot *slot = &ts->ranges.slots[__builtin_ctzll(*io_slots)];
        *io_slots &= *io_slots - 1;
        if (atomic_load(&slot->index) != index.v) {
            continue;
        }
        mutex_lock(&slot->mutex);
        if (atomic_load(&slot->index) == index.v) {
            return slot;
        }
        mutex_unlock(&slot->mutex);
    }
    return NULL;
}

/* A free slot, or else one that nobody has asked for lately; locked. NULL: there is none, or no memory. */
static RangeSlot *lock_new(TxnSystem *ts, ObjId index, uint64_t now)
{
    ASSERT(ts != NULL);
    const uint64_t vacant = ~atomic_load(&ts->ranges.taken);
    for (unsigned i = vacant != 0 ? (unsigned)__builtin_ctzll(vacant) : 0; i < RANGE_SLOTS; i++) {
        RangeSlot *slot = &ts->ranges.slots[i];
        mutex_lock(&slot->mutex);
        if (slot->ranges == NULL || (!slot->ranges->is_learning && slot->used_ts + IDLE_TS < now)) {
            slot->ranges = slot->ranges != NULL ? slot->ranges : mem_alloc(ts->budget, sizeof *slot->ranges);
            if (slot->ranges == NULL) {
                mutex_unlock(&slot->mutex);
                return NULL;
            }
            slot->ranges->is_learning = false;
            slot->ranges->set.n = 0;
            atomic_store(&slot->index, index.v);
            atomic_fetch_or(&ts->ranges.taken, UINT64_C(1) << i);
            return slot;
        }
        mutex_unlock(&slot->mutex);
    }
    return NULL;
}

void dead_ranges_expire(TxnSystem *ts, uint64_t horizon)
{
    for (uint64_t slots = atomic_load(&ts->ranges.taken); slots != 0; slots &= slots - 1) {
        RangeSlot *slot = &ts->ranges.slots[__builtin_ctzll(slots)];
        mutex_lock(&slot->mutex);
        if (slot->ranges != NULL) {
            range_set_expire(&slot->ranges->set, horizon);
        }
        if (slot->ranges != NULL && slot->ranges->set.n == 0 && !slot->ranges->is_learning) {
            release_locked(ts, slot);
        }
        mutex_unlock(&slot->mutex);
    }
}

/* ---- inserts ---- */

/* Does a scan in this direction come to `a` before `b`? */
static bool comes_before(bool backward, BTreePlace a, BTreePlace b)
{
    const int order = btree_place_cmp(a, b);
    return backward ? order > 0 : order < 0;
}

static void limit_learner(IndexRanges *x, BTreePlace entry)
{
    const BTreePlace near = {entry.key, x->backward ? entry.tid + 1 : entry.tid};
    if (comes_before(x->backward, near, range_end_place(&x->from)) ||
        (x->has_limit && !comes_before(x->backward, near, range_end_place(&x->limit)))) {
        return;
    }
    x->has_limit = true;
    if (!range_end_set(&x->limit, near)) {
        x->limit = x->from;
    }
}

void dead_ranges_cut(TxnSystem *ts, const BTree *index, BTreeBytes entries)
{
    uint64_t slots = atomic_load(&ts->ranges.taken); /* seq_cst: after the leaf's latch was released (S1) */
    for (RangeSlot *slot; slots != 0 && (slot = lock_next(ts, btree_ref(index).object.id, &slots)) != NULL;) {
        BTreeEntry e;
        for (BTreeBytes rest = entries; btree_entry_next(&rest, &e);) {
            range_set_cut(&slot->ranges->set, (BTreePlace){e.key, e.tid.v});
            if (slot->ranges->is_learning) {
                limit_learner(slot->ranges, (BTreePlace){e.key, e.tid.v});
            }
        }
        mutex_unlock(&slot->mutex);
    }
}

/* ---- is a row dead? ---- */

/*
 * Of a row with a delete mark. Inside an epoch. Own deletes do not count, since they may be rolled back. Others count from their arrival
 * on, since a range serves readers in log order too.
 */
static Status sees_delete(Ctx *cx, Txn *t, UndoPtr head, bool *out_dead)
{
    const UndoRec *r = NULL;
    UndoReader header;
    WriterEnd end = {.ts = 0};
    TRY(snapshot_valid(cx, t->ts, t->snapshot));
    TRY(head != 0 && !snapshot_sees_kept(t->ts, t->snapshot, head) ? undo_head(cx, &t->ts->undo, &t->reader, head, &r)
                                                                   : ST_OK);
    TRY(r != NULL && r->type == UNDO_DELETE ? chain_writer_end(cx, t->ts, &header, r->header, &end) : ST_OK);
    *out_dead = r == NULL || (end.ts != 0 && end.ts <= t->snapshot);
    txn_raise_gate(t, *out_dead ? end.gate : LSN_NONE);
    return ST_OK;
}

static Status is_dead_row(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, bool *out_dead)
{
    BufFrame *f;
    HeapPage p;
    unsigned slot;
    Status st = row_page_fix(cx, tb, tid_page(tid), LATCH_SHARED, &f);
    *out_dead = st == ST_NOT_FOUND;
    if (st != ST_OK) {
        return *out_dead ? ST_OK : st;
    }
    st = heap_open(buf_page(f), NULL, cx->err, &p);
    *out_dead = st == ST_OK && !heap_find(&p, tid, &slot); /* and its entry has gone since it was read */
    if (st == ST_OK && !*out_dead && heap_row(&p, slot).deleted) {
        epoch_enter(t->ts->epoch);
        st = sees_delete(cx, t, versions_head(page_versions(f), slot), out_dead);
        epoch_leave(t->ts->epoch);
    }
    buf_unfix(f);
    return st;
}

/* ---- scans ---- */

typedef struct Skipping {
    Txn *t;
    TxnTable *tb;
    BTreeCursor *cursor;
    bool backward;
    RangeEnd place;   /* all entries from the cursor's first place up to here are dead */
    uint64_t entries; /* read by this round */
    bool goes_on;     /* the next entry may be dead too */
    bool has_next, met_next;
    RangeEnd next; /* where the next range begins */
} Skipping;

/* Passes the entry if it is dead. */
static Status pass_entry(Ctx *cx, Skipping *s, BTreeEntry e)
{
    const BTreePlace behind = {e.key, s->backward ? e.tid.v : e.tid.v + 1};
    s->met_next = s->has_next && comes_before(s->backward, range_end_place(&s->next), behind);
    if (s->met_next) {
        s->place = s->next;
        return ST_OK;
    }
    TRY(is_dead_row(cx, s->t, s->tb, e.tid, &s->goes_on));
    s->goes_on = s->goes_on && range_end_set(&s->place, behind);
    s->entries += s->goes_on;
    return ST_OK;
}

static Status pass_entries(Ctx *cx, Skipping *s)
{
    Tid tids[READ_MAX];
    BTreeItem items[READ_MAX];
    uint8_t bytes[BTREE_ENTRY_MAX];
    BTreeBatch b = {.tids = tids, .items = items, .bytes = bytes, .max = READ_FIRST, .bytes_max = sizeof bytes};
    s->entries = 0;
    s->met_next = false;
    for (; s->goes_on && !s->met_next && s->entries < LEARN_MAX; b.max = b.max < READ_MAX ? 2 * b.max : b.max) {
        TRY(btree_cursor_next(cx, s->cursor, &b));
        s->goes_on = b.n > 0;
        for (uint32_t i = 0; s->goes_on && !s->met_next && i < b.n; i++) {
            TRY(pass_entry(cx, s, btree_batch_entry(&b, i)));
        }
    }
    return txn_snapshot_check(cx, s->t);
}

/* Jumps over what is known. Returns the slot if this scan is to learn what follows. */
static RangeSlot *begin_round(Skipping *s, ObjId index)
{
    TxnSystem *ts = s->t->ts;
    const uint64_t now = atomic_load_explicit(&ts->published, memory_order_relaxed); /* relaxed: a clock */
    uint64_t slots = atomic_load(&ts->ranges.taken);
    RangeSlot *slot = lock_next(ts, index, &slots);
    if (slot == NULL && (slot = lock_new(ts, index, now)) == NULL) {
        return NULL;
    }
    IndexRanges *x = slot->ranges;
    const bool learns = range_set_skip(&x->set, s->t->snapshot, s->backward, &s->place, &s->t->gate) && !x->is_learning;
    if (learns) {
        x->is_learning = true;
        x->backward = s->backward;
        x->has_limit = false;
        x->from = s->place;
        s->has_next = range_set_next(&x->set, s->backward, &s->place, &s->next);
    }
    slot->used_ts = now;
    mutex_unlock(&slot->mutex);
    return learns ? slot : NULL;
}

/* Few entries are not worth a range, unless they lead to the next one. */
static void end_round(Skipping *s, RangeSlot *slot, bool has_learned)
{
    TxnSystem *ts = s->t->ts;
    const uint64_t now = atomic_load_explicit(&ts->published, memory_order_relaxed); /* relaxed: a clock */
    mutex_lock(&slot->mutex);
    IndexRanges *x = slot->ranges;
    const bool is_limited =
        x->has_limit && comes_before(s->backward, range_end_place(&x->limit), range_end_place(&s->place));
    const RangeEnd *to = is_limited ? &x->limit : &s->place;
    if (has_learned && (s->met_next || s->entries >= ts->ranges.learn_least)) {
        const DeadRange range = {.low = s->backward ? *to : x->from,
                                 .high = s->backward ? x->from : *to,
                                 .ts = s->t->snapshot,
                                 .first_ts = s->t->snapshot,
                                 .entries = s->entries,
                                 .gate = s->t->gate};
        range_set_add(&x->set, range, s->backward, now);
    }
    x->is_learning = false;
    mutex_unlock(&slot->mutex);
}

Status txn_skip_dead(Ctx *cx, Txn *t, TxnTable *tb, BTree *index, BTreeCursor *cursor)
{
    Skipping s = {.t = t, .tb = tb, .cursor = cursor, .backward = btree_cursor_is_backward(cursor), .goes_on = true};
    BTreePlace place;
    if (txn_is_follower(t->ts) || !btree_cursor_place(cursor, &place) || !range_end_set(&s.place, place)) {
        return ST_OK;
    }
    if (!reads_in_log_order(t)) {
        note_commit_seen(t, t->snapshot); /* a range does not tell who has deleted its rows */
    }
    while (s.goes_on) {
        RangeSlot *slot = begin_round(&s, btree_ref(index).object.id);
        btree_cursor_move(cursor, range_end_place(&s.place));
        if (slot == NULL) {
            return ST_OK;
        }
        SYNC_POINT("dead_ranges.before_reading");
        const Status st = pass_entries(cx, &s);
        SYNC_POINT("dead_ranges.before_adding");
        end_round(&s, slot, st == ST_OK);
        TRY(st);
    }
    btree_cursor_move(cursor, range_end_place(&s.place));
    return ST_OK;
}
