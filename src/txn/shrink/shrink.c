/*
 * txn/shrink/shrink.c: see shrink.h.
 */
#include "txn/shrink/shrink.h"

#include "storage/object/shrink.h"
#include "txn/ctid/watch_int.h"

static unsigned class_of(void *ts, const uint8_t *page)
{
    HeapPage p;
    if (heap_open(page, NULL, NULL, &p) != ST_OK || (p.n_used == 0 && page_withholds_slots(ts, page))) {
        return 0;
    }
    if (p.n_used == 0) {
        return SPACE_CLASS_EMPTY;
    }
    const unsigned space_class = heap_space_class(&p, 0);
    return space_class < SPACE_CLASS_EMPTY ? space_class : SPACE_CLASS_EMPTY - 1;
}

Status shrinker_tick(Ctx *cx, TxnSystem *ts, Shrinker *io_shrinker)
{
    Store *s = ts->store;
    Lsn *notes = io_shrinker->notes;
    const ShrinkRule rule = {.cold = notes[0], .space_class = class_of, .arg = ts};
    if (os_monotonic_us() < io_shrinker->due_us) {
        return ST_OK;
    }
    memmove(notes, notes + 1, (SHRINK_DELAY_TICKS - 1) * sizeof *notes);
    notes[SHRINK_DELAY_TICKS - 1] = wal_end(s);
    Status st = watches_offer_space(cx, ts);
    if (st == ST_OK && rule.cold.v != 0) {
        st = store_shrink(cx, s, &rule);
    }
    io_shrinker->due_us = os_monotonic_us() + SHRINK_TICK_US;
    return st;
}

Status txn_shrink_all(Ctx *cx, TxnSystem *ts)
{
    return store_shrink(cx, ts->store,
                        &(ShrinkRule){.cold = LSN_MAX, .at_once = true, .space_class = class_of, .arg = ts});
}

Status txn_shrink_object(Ctx *cx, TxnSystem *ts, StoreObject *o, Lsn since)
{
    return object_shrink(cx, o, &(ShrinkRule){.cold = since, .at_once = true, .space_class = class_of, .arg = ts});
}
