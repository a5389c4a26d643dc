/*
 * txn/repair/damaged.c: rollback, recovery and purge go on past damaged pages.
 *
 * D1  An undo record is left out only if what it would undo can never be seen: its table page is set aside, or it only
 *     frees space. Index entries are the B+tree's business (btree_undo_insert).
 * D2  A record that is left out has a compensation like any other (B1), so replay never undoes it out of order.
 */
#include "txn/repair/damaged.h"

#include "base/try.h"
#include "txn/purge/purge.h"
#include "txn/replay/replay.h"

static bool is_readable(const Ctx *cx, TxnSystem *ts, PageId page, ObjId table)
{
    Error err;
    Ctx quiet;
    BufFrame *f;
    HeapPage p;
    err_clear(&err);
    ctx_init(&quiet, &err, cx->budget, NULL);
    Status st = buf_fix(&quiet, ts->store, page, table, LATCH_SHARED, &f);
    if (st == ST_OK) {
        st = heap_open(buf_page(f), NULL, &err, &p);
        buf_unfix(f);
    }
    return !status_is_damage(st);
}

static bool is_set_aside(const Ctx *cx, TxnSystem *ts, PageId page)
{
    Error err;
    Ctx quiet;
    BufFrame *f;
    err_clear(&err);
    ctx_init(&quiet, &err, cx->budget, NULL);
    if (buf_fix(&quiet, ts->store, page, OBJ_NONE, LATCH_SHARED, &f) != ST_OK) {
        return false;
    }
    const bool is_lost = page_header_const(buf_page(f))->type == PAGE_LOST;
    buf_unfix(f);
    return is_lost;
}

Status damaged_drop_versions(Ctx *cx, TxnSystem *ts, PageId page)
{
    BufFrame *f;
    TRY(buf_fix_versions(cx, ts->store, page, &f));
    PageVersions *v = page_versions(f);
    if (v != NULL) {
        while (v->n_deletes > 0) {
            atomic_store(&ts->deletes_have_versions, false); /* purge will list the page */
            versions_sub_delete(ts, v);
        }
        buf_set_versions(f, NULL);
        versions_free(ts, v);
    }
    buf_unfix_versions(f);
    return ST_OK;
}

Status damaged_list_deletes(Ctx *cx, TxnSystem *ts, PageId page)
{
    BufFrame *f;
    bool failed = false;
    TRY(buf_fix_versions(cx, ts->store, page, &f));
    const PageVersions *v = page_versions(f);
    const ObjectRef table = v != NULL && v->n_deletes > 0 ? v->object : (ObjectRef){0};
    buf_unfix_versions(f);
    if (table.id.v != 0) {
        mutex_lock(&ts->free_mutex);
        sweep_add(ts, table, page, &failed);
        mutex_unlock(&ts->free_mutex);
    }
    return failed ? ST_OUT_OF_MEMORY : ST_OK;
}

Status damaged_give_up_page(Ctx *cx, TxnSystem *ts, PageId page, ObjId table)
{
    ASSERT(status_is_damage(cx->err->status));
    if (txn_is_follower(ts)) { /* Only the leader gives up a page. Other damage is this replica's alone. */
        if (!is_set_aside(cx, ts, page)) {
            return cx->err->status;
        }
        err_clear(cx->err);
        return ST_OK;
    }
    if (!store_is_salvaged(ts->store) && is_readable(cx, ts, page, table)) {
        return cx->err->status;
    }
    TRY(page_set_aside(cx, ts->store, page, (ObjId){0})); /* undo names the page, so it is the table's in any case */
    return damaged_drop_versions(cx, ts, page);
}

Status damaged_skip_undo(Ctx *cx, Txn *t, const UndoRec *rec)
{
    const bool chain = rec->type == UNDO_OVERFLOW;
    uint8_t body[sizeof(uint64_t)];
    if (undo_is_of_rows(rec)) {
        TRY(damaged_give_up_page(cx, t->ts, undo_page(rec), (ObjId){rec->object}));
    } else if (rec->type == UNDO_INDEX_INSERT) {
        return cx->err->status; /* D1 */
    } else {
        log_error(t->ts->log, LOG_WARNING, cx->err, "rolling back; some pages are not freed");
        err_clear(cx->err);
    }
    if (rec->type == UNDO_LOCK || undo_is_unlogged(rec)) {
        return ST_OK; /* these have no compensation */
    }
    store_u64(body, chain ? rec->moved_to : rec->lsn);
    return log_record(cx, t->ts, true, WAL_TXN_SKIPPED, chain ? SKIPPED_CHAIN : 0, t->id, body, sizeof body);
}

Status damaged_leave_row(Ctx *cx, TxnSystem *ts, const DeadRow *row, bool *io_said)
{
    bool failed = false;
    if (!*io_said) {
        log_error(ts->log, LOG_WARNING, cx->err, "purging; the space of some deleted rows is not freed");
        *io_said = true;
    }
    err_clear(cx->err);
    mutex_lock(&ts->free_mutex);
    sweep_add(ts, row->table, tid_page(row->tid), &failed);
    mutex_unlock(&ts->free_mutex);
    if (failed) {
        return ctx_nomem(cx, sizeof(SweepPage));
    }
    return drop_entry(cx, ts, row->table, tid_page(row->tid), tid_slot(row->tid), row->ptr);
}
