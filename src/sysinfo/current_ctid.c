/*
 * sysinfo/current_ctid.c: currtid2, by which the updatable cursors of ODBC find a row again after it has changed.
 */
#include "access/ctid.h"
#include "storage/object/page_owner.h"
#include "sysinfo/sysinfo_int.h"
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

/* Finds the row, visible or not, that the ctid names. *out_tid is TID_NONE if its place is empty. */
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
    *out_tid = TID_NONE;
    return has_page ? txn_page_tids(r->cx, r->view->txn, rel->table, page, offset - 1, 1, out_tid, &n) : ST_OK;
}

/* Follows the row to the place at which the snapshot sees it. *io_tid becomes TID_NONE if there is none. */
static Status follow_moves(SysRow *r, const CatRelation *rel, Tid *io_tid)
{
    while (!tid_eq(*io_tid, TID_NONE)) {
        bool is_visible = false;
        TRY(ctx_poll(r->cx));
        TRY(txn_visible(r->cx, r->view->txn, rel->table, *io_tid, &is_visible));
        if (is_visible) {
            return ST_OK;
        }
        TRY(txn_went_to(r->cx, r->view->txn, rel->table, *io_tid, io_tid));
    }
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
    } else if (ctid_has_marked_offset(ctid)) {
        r->value.i64 = (int64_t)marked_ctid_make(tid_page(tid), tid_slot(tid) + 1);
    } else {
        const uint32_t ordinal = object_page_ordinal(txn_table_object(rel->table), tid_page(tid));
        r->value.i64 = (int64_t)ctid_make(ordinal, tid_slot(tid) + 1);
    }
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
