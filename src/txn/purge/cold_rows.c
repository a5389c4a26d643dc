/*
 * txn/purge/cold_rows.c: putting off the dead rows whose pages have left the pool.
 *
 * Key idea: a row whose page is still in the pool is cheapest to free at once. Any other costs a read and a write of its
 * page and of a leaf in each index, and only in a large batch do rows share these. So such rows are collected for some
 * seconds. Meanwhile passes stay short, and find the newer rows in the pool.
 *
 * A table with many cold rows is far larger than the pool, which then lacks leaves of its indexes too. So its other rows
 * join the batch as well, except those of hot pages, whose dead versions every reader would meet.
 *
 * A cold row is as one on ts->dead: it keeps its version table entry (Y2), and no pending free is done before it (G6).
 */
#include "base/try.h"
#include "storage/pool/resident.h"
#include "txn/purge/purge.h"

enum { DENSE_ROWS = 8 };   /* of one page: they share it already */
enum { MANY_MISSES = 64 }; /* of one table's pages, since the last batch */

static size_t end_of_run(const DeadRows *rows, size_t from)
{
    size_t to = from + 1;
    while (to < rows->n && page_eq(tid_page(rows->v[to].tid), tid_page(rows->v[from].tid))) {
        to++;
    }
    return to;
}

static bool is_cold(TxnSystem *ts, const DeadRow *run, size_t n)
{
    ASSERT(run->ptr != 0); /* G4 */
    if (n >= DENSE_ROWS) {
        return false;
    }
    uint64_t misses = 0;
    (void)u64map_get(&ts->cold.misses, run->table.id.v, &misses);
    if (ts->cold.ignores_pool || !buf_resident(ts->store, tid_page(run->tid))) {
        return u64map_put(&ts->cold.misses, run->table.id.v, misses + 1);
    }
    return misses >= MANY_MISSES && !buf_is_reused(ts->store, tid_page(run->tid));
}

static void put_off(TxnSystem *ts)
{
    DeadRows *cold = &ts->cold.rows;
    size_t kept = 0;
    for (size_t from = 0, n = 0; from < ts->dead.n; from += n) {
        const DeadRow *run = &ts->dead.v[from];
        n = end_of_run(&ts->dead, from) - from;
        if (is_cold(ts, run, n) && VEC_RESERVE(cold, n)) {
            memcpy(cold->v + cold->n, run, n * sizeof *run);
            cold->n += n;
        } else {
            memmove(ts->dead.v + kept, run, n * sizeof *run);
            kept += n;
        }
    }
    ts->dead.n = kept;
}

/* Puts the cold rows on ts->dead. Without memory for both lists in one, it frees the other rows first. */
static Status take_back(Ctx *cx, Purge *pg)
{
    TxnSystem *ts = pg->ts;
    DeadRows *cold = &ts->cold.rows;
    if (!VEC_RESERVE(cold, ts->dead.n)) {
        TRY(dead_rows_free(cx, pg));
    }
    for (size_t i = 0; i < ts->dead.n; i++) {
        cold->v[cold->n++] = ts->dead.v[i];
    }
    VEC_DONE(&ts->dead);
    ts->dead = *cold;
    *cold = (DeadRows){.budget = ts->budget};
    u64map_clear(&ts->cold.misses);
    return ST_OK;
}

Status cold_rows_exchange(Ctx *cx, Purge *pg, SweepExtent extent)
{
    TxnSystem *ts = pg->ts;
    const bool is_due = extent == SWEEP_ALL || pace_lag_us(&ts->pace, os_monotonic_us()) >= ts->cold.wait_us ||
                        (ts->cold.rows.n + ts->dead.n) * sizeof(DeadRow) >= txn_batch_bytes(ts);
    if (!is_due) {
        put_off(ts);
    }
    return is_due && ts->cold.rows.n > 0 ? take_back(cx, pg) : ST_OK;
}
