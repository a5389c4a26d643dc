/*
 * txn/stress/stress_frozen.c: the workload on frozen pages.
 *
 * Half of the seeds freeze whatever can be frozen, between transactions and beside those of other threads. Their table scans take
 * frozen pages from the row groups.
 */
#include "txn/stress/stress_int.h"

#include "base/try.h"
#include "storage/frozen/patch.h"
#include "storage/store_feature.h"
#include "txn/freeze/freeze.h"

static bool freezes(const Stress *s)
{
    return s->config.seed / 4 % 2 == 1;
}

/* Without the thread: the verifier wants the store to itself. */
void frozen_tune(const Stress *s, TxnSystem *ts)
{
    txn_stop_freezing(ts);
    txn_allow_freezing_again(ts);
    store_allow(txn_store(ts), STORE_PATCHES);
    txn_set_freeze_delay(ts, freezes(s) ? FREEZE_EVERYTHING : FREEZE_NEVER);
}

void frozen_housekeeping(Worker *w)
{
    if (freezes(w->s) && rng_below(&w->rng, 4) == 0) {
        txn_freeze_for_tests(w->s->ts);
    }
}

Status frozen_scan_page(Worker *w, GroupScan *g, const GroupQuery *query, uint32_t ordinal, bool *out_is_done)
{
    ScanBuffers *b = w->scan;
    GroupBatch batch = {.tids = b->tids, .strings = w->cx.arena};
    uint64_t pages = 0;
    *out_is_done = false;
    if (ordinal < GROUP_FIRST_ORDINAL || ordinal >= object_page_count(query->object)) {
        return ST_OK;
    }
    const unsigned index = ordinal - group_start(ordinal);
    if ((object_extent_view(query->object, group_start(ordinal)).scannable >> index & 1) == 0) {
        return ST_OK;
    }
    TRY(txn_enter_group(&w->cx, w->t, g, query, group_start(ordinal), &pages));
    const Status st =
        (pages >> index & 1) != 0 ? group_scan_next(&w->cx, g, index, 1, HEAP_SLOTS_MAX, &batch) : ST_RETRY;
    *out_is_done = st == ST_OK;
    b->batch.n_rows = batch.n_rows;
    memset(b->recheck, 0, sizeof b->recheck);
    return st == ST_RETRY ? ST_OK : st;
}
