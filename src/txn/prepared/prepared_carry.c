/*
 * txn/prepared/prepared_carry.c: KEY SHARE locks of prepared transactions on rows that others move (carry.h).
 *
 * The address in such a lock's undo record may be another row's by the time of a crash. So every further address of a lock, a *place*,
 * is logged when the lock is carried there, whether its holder is prepared yet or not, and again by each checkpoint. Replay forgets the
 * places in a slot when that is freed. This is invariant P7 of prepared/README.md.
 */
#include <stdlib.h>

#include "base/try.h"
#include "txn/repair/damaged.h"
#include "txn/prepared/prepared_int.h"
#include "txn/shrink/row_page.h"
#include "txn/undo/versions_spill.h"

enum { PLACES_PER_RECORD = 128 };
STATIC_ASSERT(sizeof(LockPlace) == 24, "the body of WAL_TXN_CARRIED is an array of them");

/* ---- logging ---- */

/* Appends the places of those locks that are in force. */
static Status add_places(Ctx *cx, TxnSystem *ts, const CarriedLock *locks, size_t n, LockPlaces *io_places)
{
    Status st = VEC_RESERVE(io_places, n) ? ST_OK : ctx_nomem(cx, n * sizeof(LockPlace));
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        UndoReader reader;
        const UndoRec *r = NULL;
        TxnId holder = TXN_NONE;
        epoch_enter(ts->epoch);
        st = chain_holder(cx, ts, locks[i].record, &holder);
        if (st == ST_OK && holder.v != 0) {
            st = undo_head(cx, &ts->undo, &reader, locks[i].record, &r);
        }
        if (st == ST_OK && r != NULL) {
            io_places->v[io_places->n++] = (LockPlace){holder, row_lock_name(r, locks[i].record), locks[i].tid};
        }
        epoch_leave(ts->epoch);
    }
    return st;
}

static Status add_all_places(Ctx *cx, TxnSystem *ts, LockPlaces *io_places)
{
    CarriedLocks all = {.budget = ts->budget};
    Status st = carried_copy_all(cx, ts, &all);
    if (st == ST_OK) {
        st = add_places(cx, ts, all.v, all.n, io_places);
    }
    VEC_DONE(&all);
    return st;
}

static Status log_places(Ctx *cx, TxnSystem *ts, const LockPlaces *places, bool is_undo)
{
    for (size_t at = 0; at < places->n; at += PLACES_PER_RECORD) {
        size_t n = places->n - at < PLACES_PER_RECORD ? places->n - at : PLACES_PER_RECORD;
        TRY(log_record(cx, ts, is_undo, WAL_TXN_CARRIED, 0, TXN_NONE, places->v + at,
                       (uint32_t)(n * sizeof(LockPlace))));
    }
    return ST_OK;
}

Status places_log(Ctx *cx, TxnSystem *ts, const CarriedLock *locks, size_t n, Tid tid)
{
    LockPlaces places = {.budget = ts->budget};
    Status st = add_places(cx, ts, locks, n, &places);
    for (size_t i = 0; i < places.n; i++) {
        places.v[i].tid = tid;
    }
    if (st == ST_OK) {
        st = log_places(cx, ts, &places, false);
    }
    VEC_DONE(&places);
    return st;
}

Status places_checkpoint(Ctx *cx, TxnSystem *ts)
{
    LockPlaces places = {.budget = ts->budget};
    Status st = add_all_places(cx, ts, &places);
    if (st == ST_OK) {
        st = log_places(cx, ts, &places, true);
    }
    VEC_DONE(&places);
    return st == ST_OK ? log_places(cx, ts, &ts->places, true) : st;
}

Status places_set_aside(Ctx *cx, TxnSystem *ts)
{
    return add_all_places(cx, ts, &ts->places);
}

/* ---- replay ---- */

/* The places in one slot: as many as transactions share the row's key. */
typedef struct SlotPlace {
    struct SlotPlace *next;
    LockPlace place;
    Lsn logged; /* last */
} SlotPlace;

static uint64_t slot_key(PageId page, unsigned slot)
{
    return tid_make(page, slot, 0).v;
}

static void free_list(TxnSystem *ts, uint64_t first)
{
    for (SlotPlace *p = (SlotPlace *)(uintptr_t)first, *next; p != NULL; p = next) {
        next = p->next;
        mem_free(ts->budget, p, sizeof *p);
    }
}

static Status note_place(Ctx *cx, TxnSystem *ts, LockPlace place, Lsn logged)
{
    const uint64_t key = slot_key(tid_page(place.tid), tid_slot(place.tid));
    uint64_t found;
    SlotPlace *first = u64map_get(&ts->replayed_places, key, &found) ? (SlotPlace *)(uintptr_t)found : NULL;
    for (SlotPlace *p = first; p != NULL; p = p->next) {
        if (memcmp(&p->place, &place, sizeof place) == 0) {
            p->logged = logged;
            return ST_OK;
        }
    }
    SlotPlace *p = mem_alloc(ts->budget, sizeof *p);
    if (p == NULL || !u64map_put(&ts->replayed_places, key, (uintptr_t)p)) {
        mem_free(ts->budget, p, p != NULL ? sizeof *p : 0);
        return ctx_nomem(cx, sizeof *p);
    }
    *p = (SlotPlace){first, place, logged};
    return ST_OK;
}

Status places_replay(Ctx *cx, TxnSystem *ts, const WalRecord *rec)
{
    LockPlace place;
    for (size_t at = 0; at + sizeof place <= rec->body_len; at += sizeof place) {
        memcpy(&place, rec->body + at, sizeof place);
        /* On a follower a holder that has logged nothing so far may yet be prepared. */
        if (ts->replayer != NULL || recover_may_lose(ts, place.holder)) {
            recover_note_id(ts, place.holder);
            TRY(note_place(cx, ts, place, rec->lsn));
        }
    }
    return ST_OK;
}

/* Frees the places of a list that were logged before `begin`, and returns the rest. */
static SlotPlace *expire_list(TxnSystem *ts, SlotPlace *first, Lsn begin)
{
    for (SlotPlace **link = &first, *p; (p = *link) != NULL;) {
        if (lsn_lt(p->logged, begin)) {
            *link = p->next;
            mem_free(ts->budget, p, sizeof *p);
        } else {
            link = &p->next;
        }
    }
    return first;
}

void places_expire(TxnSystem *ts, Lsn begin)
{
    U64Map left;
    uint64_t key, first;
    u64map_init(&left, ts->budget);
    if (ts->replayed_places.count == 0 || !u64map_reserve(&left, ts->replayed_places.count)) {
        return; /* without memory they stay until the next checkpoint */
    }
    for (size_t cursor = 0; u64map_next(&ts->replayed_places, &cursor, &key, &first);) {
        const SlotPlace *rest = expire_list(ts, (SlotPlace *)(uintptr_t)first, begin);
        const bool had_room = rest == NULL || u64map_put(&left, key, (uintptr_t)rest);
        ASSERT(had_room);
    }
    u64map_done(&ts->replayed_places);
    ts->replayed_places = left;
}

Status places_replay_free(Ctx *cx, TxnSystem *ts, const WalRecord *rec)
{
    HeapChange change;
    HeapChangeRow row;
    uint64_t first;
    if (ts->replayed_places.count == 0 || rec->n_pages == 0) {
        return ST_OK;
    }
    Status st = heap_change_begin(&change, &rec->pages[0], cx->err);
    while (st == ST_OK && (st = heap_change_row(&change, cx->err, &row)) == ST_OK) {
        if (u64map_remove(&ts->replayed_places, slot_key(rec->pages[0].id, row.slot), &first)) {
            free_list(ts, first);
        }
    }
    return st == ST_END ? ST_OK : st;
}

static int by_lock(const void *a, const void *b)
{
    const LockPlace *x = a, *y = b;
    if (x->holder.v != y->holder.v) {
        return x->holder.v < y->holder.v ? -1 : 1;
    }
    return (x->lock > y->lock) - (x->lock < y->lock);
}

Status places_replay_done(Ctx *cx, TxnSystem *ts)
{
    uint64_t key, first;
    for (size_t cursor = 0; u64map_next(&ts->replayed_places, &cursor, &key, &first);) {
        for (const SlotPlace *p = (const SlotPlace *)(uintptr_t)first; p != NULL; p = p->next) {
            TRY(VEC_PUSH(&ts->places, p->place) ? ST_OK : ctx_nomem(cx, sizeof p->place));
        }
    }
    if (ts->places.n > 1) {
        qsort(ts->places.v, ts->places.n, sizeof(LockPlace), by_lock);
    }
    return ST_OK;
}

void places_forget(TxnSystem *ts)
{
    uint64_t key, first;
    for (size_t cursor = 0; u64map_next(&ts->replayed_places, &cursor, &key, &first);) {
        free_list(ts, first);
    }
    u64map_done(&ts->replayed_places);
    u64map_init(&ts->replayed_places, ts->budget);
    mutex_lock(&ts->free_mutex);
    VEC_DONE(&ts->places);
    mutex_unlock(&ts->free_mutex);
}

/* ---- restoring ---- */

const LockPlace *places_of(const TxnSystem *ts, const UndoRec *lock)
{
    const LockPlace key = {.holder = {lock->txn}, .lock = lock->moved_to};
    const LockPlace *p = ts->places.n > 0 ? bsearch(&key, ts->places.v, ts->places.n, sizeof key, by_lock) : NULL;
    while (p != NULL && p > ts->places.v && by_lock(p - 1, &key) == 0) {
        p--;
    }
    return p;
}

/* Has an unfinished transaction inserted the row whose chain begins at `ptr`? */
static Status is_inserted(Ctx *cx, Txn *t, UndoPtr ptr, bool *out_inserted)
{
    const UndoRec *r;
    Status st = ST_OK;
    *out_inserted = false;
    epoch_enter(t->ts->epoch);
    while (ptr != 0 && !undo_is_purged(&t->ts->undo, ptr) && (st = undo_head(cx, &t->ts->undo, &t->reader, ptr, &r)) == ST_OK) {
        *out_inserted = r->type == UNDO_INSERT;
        ptr = atomic_load(&r->prev_row);
    }
    epoch_leave(t->ts->epoch);
    return st;
}

static Status carry_latched(Ctx *cx, Txn *t, BufFrame *f, ObjectRef table, CarriedLock lock, bool *io_committed)
{
    HeapPage page;
    unsigned slot;
    bool inserted;
    TRY(heap_open(buf_page(f), NULL, cx->err, &page));
    if (!heap_find(&page, lock.tid, &slot)) {
        return ST_OK; /* the move to here was rolled back */
    }
    const UndoPtr head = versions_head(page_versions(f), slot);
    if (head == 0 && heap_row(&page, slot).deleted) {
        return ST_OK; /* the row has moved on, and the sweep frees the slot */
    }
    TRY(is_inserted(cx, t, head, &inserted));
    *io_committed |= !inserted;
    return carried_add(cx, t->ts, f, table, lock);
}

/* Puts the lock on the address if the row is there. Sets *io_committed if that is the row's committed version. */
static Status carry(Ctx *cx, Txn *t, const UndoRec *r, UndoPtr ptr, Tid tid, bool *io_committed)
{
    const ObjectRef table = {{r->object}, {r->object_header}};
    BufFrame *f;
    if (row_page_is_gone(cx, t->ts, table, tid_page(tid))) {
        return ST_OK;
    }
    Status st = table_page_fix(cx, t->ts, tid_page(tid), table.id, LATCH_EXCLUSIVE, &f);
    if (st != ST_OK) {
        return status_is_damage(st) ? damaged_give_up_page(cx, t->ts, tid_page(tid), table.id) : st;
    }
    st = carry_latched(cx, t, f, table, (CarriedLock){ptr, t->header, tid}, io_committed);
    versions_trim(t->ts, f);
    buf_unfix(f);
    return st;
}

/* A row has one committed version. If that is at none of the places, it is still where the lock was taken. */
Status places_restore(Ctx *cx, Txn *t, const UndoRec *lock, UndoPtr ptr)
{
    const LockPlace *first = places_of(t->ts, lock), *end = t->ts->places.v + t->ts->places.n;
    bool committed = false;
    for (const LockPlace *p = first; p < end && by_lock(p, first) == 0; p++) {
        TRY(carry(cx, t, lock, ptr, p->tid, &committed));
    }
    return committed ? ST_OK : carry(cx, t, lock, ptr, (Tid){lock->tid}, &committed);
}
