/*
 * txn/repair/salvage.c: what recovery has rebuilt must not act on pages that are newer than the log, nor on tables that a
 * repair replaces.
 */
#include "txn/repair/salvage.h"

#include <time.h>

#include "base/try.h"
#include "storage/salvage/salvage.h"
#include "txn/prepared/prepared_int.h"

enum { RECORD_BYTES_LEAST = 24 };

/* ---- prepared transactions ---- */

typedef bool TableTest(const void *arg, ObjId table);

static Status touches(Ctx *cx, Txn *t, TableTest *is_replaced, const void *arg, bool *out_touches)
{
    UndoWalk walk = undo_walk(t);
    UndoRec *r = (UndoRec *)(void *)t->buf;
    Status st = ST_OK;
    *out_touches = false;
    while (!*out_touches && (st = undo_walk_next(cx, &walk, r)) == ST_OK) {
        *out_touches = r->object != 0 && is_replaced(arg, (ObjId){r->object});
    }
    undo_walk_done(&walk);
    return st == ST_END ? ST_OK : st;
}

typedef struct Aborting {
    Ctx *cx;
    TxnSystem *ts;
    TableTest *is_replaced;
    const void *arg;
} Aborting;

static Status abort_if_in_the_way(void *arg, const PreparedInfo *info)
{
    const Aborting *a = arg;
    Txn *t;
    bool in_the_way;
    TRY(prepared_claim(a->cx, a->ts, str_from(info->gid), NULL, NULL, &t));
    Status st = touches(a->cx, t, a->is_replaced, a->arg, &in_the_way);
    if (st != ST_OK || !in_the_way) {
        prepared_unclaim(t);
        return st;
    }
    salvage_report(store_salvage(a->ts->store), FINDING_OTHER_LOSS,
                   "Prepared transaction \"%s\" is rolled back, because it has changed a table that is rebuilt.",
                   info->gid);
    return txn_abort(a->cx, t);
}

static bool is_table(const void *arg, ObjId table)
{
    return ((const ObjId *)arg)->v == table.v;
}

Status txn_salvage_release_table(Ctx *cx, TxnSystem *ts, ObjId table)
{
    return prepared_each(cx, ts, abort_if_in_the_way, &(Aborting){cx, ts, is_table, &table});
}

/* ---- a log that was cut ---- */

static void report_last_commit(TxnSystem *ts)
{
    const Salvage *salvage = store_salvage(ts->store);
    const uint64_t micros = atomic_load_explicit(&ts->published, memory_order_relaxed) >> TS_COUNTER_BITS;
    const time_t seconds = (time_t)(micros / 1000000);
    char text[32];
    struct tm utc;
    if (micros == 0 || gmtime_r(&seconds, &utc) == NULL || strftime(text, sizeof text, "%F %T", &utc) == 0) {
        salvage_report(salvage, FINDING_LOSS,
                       "Transactions that committed since the last checkpoint are lost, wholly or in part.");
    } else {
        salvage_report(salvage, FINDING_LOSS,
                       "Transactions that committed after %s.%06u UTC are lost, wholly or in part.", text,
                       (unsigned)(micros % 1000000));
    }
}

static bool has_newer_pages(const void *store, ObjId table)
{
    return salvage_has_newer(store, table);
}

/* An overflow chain that was due to be freed may have been freed and used again since. */
static void forget_cleanup_of_newer(TxnSystem *ts)
{
    size_t kept = 0;
    for (size_t i = ts->pending_head; i < ts->pending.n; i++) {
        if (ts->pending.v[i].chain.v != 0 && has_newer_pages(ts->store, ts->pending.v[i].object.id)) {
            ts->pending.v[i] = (PendingFree){.ts = 0};
        }
    }
    u64map_clear(&ts->sweep_index); /* it only avoids duplicates, which do no harm */
    for (size_t i = 0; i < ts->sweep.n; i++) {
        if (!has_newer_pages(ts->store, ts->sweep.v[i].object.id)) {
            ts->sweep.v[kept++] = ts->sweep.v[i];
        }
    }
    ts->sweep.n = kept;
}

Status txn_salvage_begin(Ctx *cx, TxnSystem *ts)
{
    const SalvagedLog log = salvage_log_state(ts->store);
    if (log == SALVAGED_LOG_CUT) {
        report_last_commit(ts);
        salvage_report(store_salvage(ts->store), FINDING_LOSS,
                       "Sequences may give numbers again that lost or kept rows had. Set them with setval().");
    }
    if (log != SALVAGED_LOG_WHOLE) {
        /* The counter may be lost. Each writer logs a record, so the length of the log bounds the ids that were given. */
        atomic_fetch_add_explicit(&ts->next_txn, wal_end(ts->store).v / RECORD_BYTES_LEAST, memory_order_relaxed);
        forget_cleanup_of_newer(ts);
        TRY(prepared_each(cx, ts, abort_if_in_the_way, &(Aborting){cx, ts, has_newer_pages, ts->store}));
    }
    salvage_admit_newer(ts->store);
    return ST_OK;
}
