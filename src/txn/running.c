/*
 * txn/running.c: the transactions of this moment, as pg_stat_activity shows them. Copied under the mutex of their list, told with nothing
 * locked.
 */
#include "txn/writers.h"

/* `infos` has a place for each slot below `top`. */
static void copy_infos(TxnSystem *ts, TxnInfo *infos, uint32_t top)
{
    uint64_t oldest = UINT64_MAX;
    Writers writers = writers_open(ts);
    for (const Txn *t; (t = writers_next(&writers)) != NULL;) {
        oldest = t->id.v < oldest ? t->id.v : oldest;
        if (t->slot < top) {
            infos[t->slot] = (TxnInfo){.pid = t->locks.pid, .id = t->id};
        }
    }
    for (uint32_t i = 0; i < top; i++) {
        const SnapshotSlot *slot = &ts->slots[i];
        /* Relaxed, both: a moment's values, one of them may be of the snapshot before. */
        if (atomic_load_explicit(&slot->ts, memory_order_relaxed) != 0) {
            uint64_t next = atomic_load_explicit(&slot->next_txn, memory_order_relaxed);
            infos[i].pid = slot->pid;
            infos[i].oldest_unseen = (TxnId){oldest < next ? oldest : next};
        }
    }
    writers_close(&writers);
}

Status txn_each(Ctx *cx, TxnSystem *ts, void (*fn)(void *arg, const TxnInfo *info), void *arg)
{
    uint32_t top = atomic_load_explicit(&ts->slots_top, memory_order_relaxed); /* relaxed: later ones are missed */
    size_t bytes = top * sizeof(TxnInfo);
    TxnInfo *infos = mem_alloc0(cx->budget, bytes);
    if (infos == NULL) {
        return top == 0 ? ST_OK : ctx_nomem(cx, bytes);
    }
    copy_infos(ts, infos, top);
    for (uint32_t i = 0; i < top; i++) {
        if (infos[i].id.v != 0 || infos[i].oldest_unseen.v != 0) {
            fn(arg, &infos[i]);
        }
    }
    mem_free(cx->budget, infos, bytes);
    return ST_OK;
}
