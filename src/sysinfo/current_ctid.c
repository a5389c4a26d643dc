/*
 * sysinfo/current_ctid.c: currtid2, by which the updatable cursors of ODBC find a row again after it has changed.
 */
#include "access/ctid.h"
#include "catalog/watched_ctids.h"
#include "storage/object/page_owner.h"
#include "sysinfo/sysinfo_int.h"
#include "txn/ctid/watch.h"
#include "txn/purge/page_tids.h"

static Status check_relation(SysRow *r, const CatRelation *rel)
{
    TRY(catalog_may_use(r->cx, r->view, rel, ACL_SELECT));
    if (rel->placement != NULL) {
        return err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED,
                       "currtid2 does not support distributed or reference table \"%s\"", rel->name);
    }
    if (rel->table == NULL || rel->partitioning != NULL) {
        return err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED, "cannot look at latest visible tid for relation \"%s\"",
                       rel->name);
    }
    return ST_OK;
}

/* Finds the row, visible or not, in the slot that the ctid names. *out_tid is TID_NONE if no row can lie there. */
static Status find_row(SysRow *r, const CatRelation *rel, uint64_t ctid, Tid *out_tid)
{
    StoreObject *table = txn_table_object(rel->table);
    unsigned offset = ctid_offset(ctid);
    PageId page = PAGE_NONE;
    bool has_page = false;
    uint32_t n = 0;
    if (ctid_has_marked_offset(ctid)) {
        offset -= CTID_MARK;
        page = marked_ctid_page(ctid);
        has_page = object_has_page(table, page);
    } else if (offset > 0 && ctid >> CTID_OFFSET_BITS < object_page_count(table)) {
        has_page = object_page_at(table, ctid_ordinal(ctid), &page);
    } else {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "tid (%llu, %u) is not valid for relation \"%s\"",
                       (unsigned long long)(ctid >> CTID_OFFSET_BITS), offset, rel->name);
    }
    if (!has_page || offset >= CTID_NO_ROW) {
        *out_tid = TID_NONE;
        return ST_OK;
    }
    *out_tid = tid_make(page, ctid_slot(ctid), 0); /* An empty slot may still be the source of a recent move. */
    return txn_page_tids(r->cx, r->view->txn, rel->table, page, ctid_slot(ctid), 1, out_tid, &n);
}

/* Follows the row to the place at which the snapshot sees it. *io_tid becomes TID_NONE if there is none. */
static Status follow_moves(SysRow *r, const CatRelation *rel, Tid *io_tid)
{
    MovedRow row = {.tid = *io_tid};
    while (!tid_eq(row.tid, TID_NONE)) {
        bool is_visible = false;
        uint32_t stamp = 0;
        Tid next = TID_NONE;
        TRY(ctx_poll(r->cx));
        TRY(txn_fetch_stamped(r->cx, r->view->txn, rel->table, NULL, row.tid, NULL, 0, NULL, &stamp, &is_visible));
        if (is_visible && (row.stamp == 0 || row.stamp == stamp)) {
            break;
        }
        if (!ctid_follow_move(rel->table, &row)) {
            if (row.stamp == 0) {
                TRY(txn_went_to(r->cx, r->view->txn, rel->table, row.tid, &next));
            }
            row = (MovedRow){.tid = next};
        }
    }
    *io_tid = row.tid;
    return ST_OK;
}

/* The result has the form of the argument, plain or marked. It is the argument itself if the row is gone. */
static Status find_current(SysRow *r, const CatRelation *rel, uint64_t ctid)
{
    Tid tid = TID_NONE;
    TRY(check_relation(r, rel));
    TRY(find_row(r, rel, ctid, &tid));
    TRY(follow_moves(r, rel, &tid));
    if (tid_eq(tid, TID_NONE)) {
        r->value.i64 = (int64_t)ctid;
        return ST_OK;
    }
    const uint32_t ordinal = object_page_ordinal(txn_table_object(rel->table), tid_page(tid));
    uint64_t current = ctid_has_marked_offset(ctid) ? marked_ctid_make(tid_page(tid), tid_slot(tid) + 1)
                                                    : ctid_make(ordinal, tid_slot(tid) + 1);
    TRY(cat_watch_ctids(r->cx, r->view->catalog, r->view->txn, rel));
    TRY(ctid_add_aliases(r->cx, &(CtidReader){.txn = r->view->txn, .shows = true}, rel->table, &rel->shape, &tid, 1,
                         &current));
    r->value.i64 = (int64_t)current;
    return ST_OK;
}

SYS_FN(current_ctid)
{
    const ValueType regclass = value_type_of(OID_REGCLASS);
    CatRelation *rel = NULL;
    Oid oid = 0;
    TRY(type_in(r->fx, &regclass, sys_str(r, 0), r->fx->arena, &oid));
    TRY(catalog_open_oid(r->cx, r->view, oid, LOCK_ACCESS_SHARE, &rel));
    const Status st = find_current(r, rel, (uint64_t)sys_i64(r, 1));
    catalog_release(rel);
    return st;
}

static const KernelDef kernels[] = {SYS("currtid_byrelname", current_ctid, FN_READS_SESSION, .since_format = 7)};

const SysList sys_current_ctid_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
