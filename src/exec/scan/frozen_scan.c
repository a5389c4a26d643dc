/*
 * exec/scan/frozen_scan.c: the part of a table scan that reads frozen pages from their row groups (frozen_scan.h).
 *
 * Any frozen page can also be read as a page. So that is the answer to a row group that has gone, and to one that is damaged: the page
 * path reports the damage, or passes over it.
 */
#include "exec/scan/frozen_scan.h"

#include "base/minmax.h"
#include "base/try.h"

PageSource frozen_scan_source(FrozenScan *f, StoreObject *table, uint32_t ordinal)
{
    if (ordinal < GROUP_FIRST_ORDINAL) {
        return SOURCE_PAGE;
    }
    if (f->start != group_start(ordinal)) {
        f->start = group_start(ordinal);
        const ExtentView view = object_extent_view(table, f->start);
        f->frozen = view.scannable;
        f->rowless = view.rowless;
        f->is_entered = false;
    }
    if ((f->frozen >> (ordinal - f->start) & 1) != 0) {
        return f->is_entered ? SOURCE_GROUP : SOURCE_NEW_GROUP;
    }
    return (f->rowless >> (ordinal - f->start) & 1) != 0 ? SOURCE_NONE : SOURCE_PAGE;
}

/* The length of the run of `pages`, a set of the extent at hand, that begins at `ordinal`. */
static uint32_t run_of(const FrozenScan *f, uint64_t pages, uint32_t ordinal, uint32_t end)
{
    const uint64_t others = ~(pages >> (ordinal - f->start));
    const uint32_t run = others == 0 ? GROUP_PAGES : (uint32_t)__builtin_ctzll(others);
    return MIN(run, end - ordinal);
}

uint32_t frozen_scan_rowless_run(const FrozenScan *f, uint32_t ordinal, uint32_t end)
{
    return run_of(f, f->rowless & ~f->frozen, ordinal, end);
}

static Status read_run(Op *op, FrozenScan *f, uint32_t ordinal, uint32_t end, GroupBatch *io_batch)
{
    const uint32_t run = run_of(f, f->frozen, ordinal, end);
    if (run > 0) {
        TRY(group_scan_next(op->exec->cx, f->group, ordinal - f->start, run, HEAP_SLOTS_MAX, io_batch));
        ctx_count(op->exec->cx, COUNT_ROWS_SCANNED, io_batch->n_covered);
    }
    return ST_OK;
}

Status frozen_scan_read(Op *op, FrozenScan *f, const GroupQuery *query, uint32_t ordinal, uint32_t end,
                        GroupBatch *io_batch)
{
    Exec *e = op->exec;
    Status st = ST_OK;
    io_batch->n_pages = io_batch->n_rows = io_batch->n_covered = io_batch->n_rejected = 0;
    TRY(f->group == NULL ? group_scan_new(e->cx, &e->budget, &f->group) : ST_OK);
    if (!f->is_entered) {
        f->is_entered = true;
        groups_prefetch(query->object, f->start);
        st = txn_enter_group(e->cx, e->env->txn, f->group, query, f->start, &f->frozen);
    }
    if (st == ST_OK) {
        st = read_run(op, f, ordinal, end, io_batch);
    }
    if (st == ST_RETRY || st == ST_CORRUPTED) {
        err_clear(e->cx->err);
        io_batch->n_pages = io_batch->n_rows = io_batch->n_covered = io_batch->n_rejected = 0;
        f->frozen = 0;
        return ST_OK;
    }
    return st;
}
