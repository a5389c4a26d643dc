/*
 * txn/table_versions.c: see table_versions.h.
 */
#include "txn/table_versions.h"

#include "base/try.h"
#include "txn/replay/replay.h"
#include "txn/txn_int.h"

Status txn_table_has_versions(Ctx *cx, TxnTable *tb, bool *out_has)
{
    bool has = false;
    for (uint32_t ordinal = 0; ordinal < object_page_count(tb->object) && !has; ordinal++) {
        BufFrame *f = NULL;
        PageId id;
        if (object_page_at(tb->object, ordinal, &id)) {
            TRY(buf_fix_versions(cx, tb->ts->store, id, &f));
            has = buf_versions(f) != NULL;
            buf_unfix_versions(f);
            TRY(ctx_poll(cx));
        }
    }
    *out_has = has;
    return ST_OK;
}

uint64_t txn_deleted_rows(TxnSystem *ts, ObjId table)
{
    uint64_t rows = 0;
    spin_lock(&ts->marks_lock);
    (void)u64map_get(&ts->deleted_rows, table.v, &rows);
    spin_unlock(&ts->marks_lock);
    return rows;
}

/* The clock is read first: a page goes on the sweep list before its version table is freed. */
VersionsMark txn_versions_mark(const TxnTable *tb)
{
    const uint64_t now = atomic_load(&tb->ts->versioned.clock);
    const bool is_known = atomic_load(&tb->ts->deletes_have_versions) && !txn_is_follower(tb->ts);
    return (VersionsMark){is_known ? now + 1 : 0};
}

/*
 * V5: a page that has had no version table since the mark had none when the entry was read. The entry then named
 * a row in use (N1), which had no delete mark (Y2) and was visible to all (V1). A later change of the row is younger than the snapshot.
 */
uint64_t txn_seen_by_all(const TxnTable *tb, VersionsMark mark, const Tid *tids, uint32_t n)
{
    ASSERT(n <= 64);
    if (mark.v == 0) {
        return 0;
    }
    SYNC_POINT("versions.after_entries");
    uint64_t seen = 0;
    for (uint32_t i = 0; i < n; i++) {
        seen |= (uint64_t)versioned_pages_stayed_clear(&tb->ts->versioned, tid_page(tids[i]), mark.v - 1) << i;
    }
    return seen;
}
