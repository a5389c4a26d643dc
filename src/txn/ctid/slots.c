/*
 * txn/ctid/slots.c: which free slots of a watched table are withheld (see watch.h).
 *
 * Key idea: freeing a slot changes its page, so the page's LSN bounds the age of all its free slots. Nothing is stored
 * for a slot, and the rule holds after a restart.
 */
#include "storage/frozen/frozen.h"
#include "storage/frozen/patch.h"
#include "txn/ctid/watch_int.h"

static bool is_cold(const Watch *w, Lsn changed)
{
    bool is_refilled = false;
    for (unsigned i = 0; i < HEAP_INSERT_PAGES; i++) {
        is_refilled |= w->refilled[i].v == changed.v;
    }
    return lsn_le(changed, w->term.cold) || is_refilled;
}

bool page_withholds_slots(TxnSystem *ts, const uint8_t *page)
{
    const PageHeader *h = page_header_const(page);
    const PageId id = {h->id};
    Watch *w = watch_lock(ts, h->object);
    if (w == NULL) {
        return false;
    }
    if (w->replayed_to.v == LSN_MAX.v) {
        w->replayed_to = wal_end(ts->store);
    }
    const Watch now = *w;
    watch_unlock(ts);
    Lsn changed = {h->lsn};
    if (page_is_frozen(ts->store, id) && page_may_be_patched(ts->store, id)) {
        changed = lsn_max(changed, lsn_max(page_patched_at(ts->store, id), now.replayed_to));
    }
    return h->ordinal < now.n_pages && !is_cold(&now, changed);
}

void page_note_refilled(TxnSystem *ts, const uint8_t *page, uint32_t hint)
{
    const PageHeader *h = page_header_const(page);
    Watch *w = watch_lock(ts, h->object);
    if (w != NULL) {
        w->refilled[hint % HEAP_INSERT_PAGES].v = h->lsn;
        watch_unlock(ts);
    }
}

void ctid_watch_release(TxnTable *tb)
{
    const Lsn end = wal_end(tb->ts->store);
    Watch *w = watch_lock(tb->ts, tb->ref.id.v);
    if (w != NULL) {
        w->term.cold = end;
        w->replayed_to = LSN_NONE;
        watch_unlock(tb->ts);
    }
}

/* ---- offering what was withheld ---- */

typedef struct DueTables {
    U64Map ids;
    int64_t now_us;
} DueTables;

static void find_due(TxnSystem *ts, DueTables *due)
{
    size_t cursor = 0;
    uint64_t object, value;
    spin_lock(&ts->watches->lock);
    while (u64map_next(&ts->watches->by_object, &cursor, &object, &value)) {
        Watch *w = (Watch *)(uintptr_t)value;
        if ((w->has_space_to_offer || w->term.until_us <= due->now_us) && u64map_put(&due->ids, object, 0)) {
            w->has_space_to_offer = false;
        }
    }
    watch_unlock(ts);
}

static Status offer_if_due(void *arg, Ctx *cx, StoreObject *o)
{
    const DueTables *due = arg;
    return u64map_get(&due->ids, object_ref(o).id.v, &(uint64_t){0}) ? heap_offer_all(cx, o) : ST_OK;
}

Status watches_offer_space(Ctx *cx, TxnSystem *ts)
{
    DueTables due = {.now_us = os_wall_us()};
    u64map_init(&due.ids, ts->budget);
    find_due(ts, &due);
    watches_forget_ended(ts, due.now_us);
    const Status st = due.ids.count > 0 ? store_each_freezable(cx, ts->store, 0, offer_if_due, &due) : ST_OK;
    u64map_done(&due.ids);
    return st;
}
