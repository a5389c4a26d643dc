/*
 * txn/replay/rows.c: replaying changes of pages, together with what the leader keeps of them outside the log: the entries of version
 * tables, and the classes of free space.
 *
 * A record's undo is pushed, or popped, before the page is latched. Nobody finds it before it is linked under the latch (X2).
 */
#include "access/long/piece.h"
#include "storage/object/shrink.h"
#include "txn/purge/purge.h"
#include "txn/repair/damaged.h"
#include "txn/replay/replay_int.h"
#include "txn/undo/versions_spill.h"

enum {
    TABLES_MAX = 4096, /* handles that are kept open for hints */
    CLASS_STEP = 16,   /* a page's class is noted when it passes a multiple of this */
};

/* ---- free space ---- */

void replay_close_tables(Replayer *r)
{
    uint64_t id, object;
    for (size_t cursor = 0; u64map_next(&r->tables, &cursor, &id, &object);) {
        object_close((StoreObject *)(uintptr_t)object);
    }
    u64map_clear(&r->tables);
}

/* NULL if it cannot be had. */
static StoreObject *table_of(Ctx *cx, Replayer *r, ObjectRef table)
{
    uint64_t found;
    StoreObject *o;
    if (u64map_get(&r->tables, table.id.v, &found)) {
        return (StoreObject *)(uintptr_t)found;
    }
    if (r->tables.count >= TABLES_MAX) {
        replay_close_tables(r);
    }
    if (object_open(cx, r->ts->store, table, &o) != ST_OK) {
        err_clear(cx->err);
        return NULL;
    }
    if (!u64map_put(&r->tables, table.id.v, (uintptr_t)o)) {
        object_close(o);
        return NULL;
    }
    return o;
}

/* No latch is held. A failure loses a hint. */
static void note_space(Ctx *cx, Replayer *r, ObjectRef table, HeapSpace space)
{
    StoreObject *o = table_of(cx, r, table);
    if (o != NULL) {
        object_note_freed(cx, o, space.ordinal, space.space_class);
    }
}

static unsigned step_of(HeapSpace space)
{
    return (space.space_class + CLASS_STEP - 1) / CLASS_STEP + (space.space_class == SPACE_CLASS_EMPTY);
}

/* ---- pages without rows ---- */

/* Purge here may be behind the leader's, which had removed the page's versions before it freed the page. */
static Status forget_page(void *arg, Ctx *cx, PageId page)
{
    TxnSystem *ts = arg;
    /* Relaxed: only this thread makes tables. */
    return atomic_load_explicit(&ts->version_tables, memory_order_relaxed) > 0 ? damaged_drop_versions(cx, ts, page)
                                                                               : ST_OK;
}

/*
 * Q1: updates of a freed page's rows may still reserve bytes in its version table. They committed before the last HORIZON,
 * so no snapshot keeps purge from forgetting them.
 */
static Status await_purge(Ctx *cx, TxnSystem *ts, PageId page)
{
    for (uint64_t left = 0;; os_yield()) {
        BufFrame *f = NULL;
        TRY(buf_fix_versions(cx, ts->store, page, &f));
        const bool has_versions = page_versions(f) != NULL;
        buf_unfix_versions(f);
        if (!has_versions) {
            return ST_OK;
        }
        TRY(ctx_poll(cx));
        TRY(purge_pass(cx, ts, SWEEP_SLICE, &left));
    }
}

/* Does the record change a page that long values share? Its pages are latched. */
static bool find_pieces(const StoreReplay *replay, HeapSpace *out_space)
{
    const WalRecord *rec = replay->record;
    if (rec->type != HEAP_WAL_OVERFLOW_WRITE && rec->type != HEAP_WAL_OVERFLOW_FREE) {
        return false;
    }
    for (unsigned i = 0; i < rec->n_pages; i++) {
        if (piece_page_ok(buf_page(replay->frames[i]))) {
            *out_space = piece_space(buf_page(replay->frames[i]));
            return true;
        }
    }
    return false;
}

Status replay_pages(Ctx *cx, TxnSystem *ts, const WalRecord *rec)
{
    StoreReplay replay;
    HeapSpace space = {0};
    OverflowRecord overflow;
    if (rec->n_pages == 0) {
        store_replay_pass(ts->store, rec->end);
        return ST_OK;
    }
    TRY(store_replay_latch(cx, ts->store, rec, &replay));
    const Status st = store_replay_apply(cx, &replay);
    const bool has_pieces = st == ST_OK && find_pieces(&replay, &space);
    const unsigned type = page_header_const(buf_page(replay.frames[0]))->type;
    store_replay_unlatch(&replay);
    TRY(st);
    if (type == PAGE_LOST) {
        TRY(forget_page(ts, cx, rec->pages[0].id));
    } else if (type == PAGE_BLANK) {
        PERSIST(cx, ts->replayer, await_purge(cx, ts, rec->pages[0].id));
    }
    PERSIST(cx, ts->replayer, store_replay_settle(cx, &replay, forget_page, ts));
    if (has_pieces) {
        TRY(overflow_record(rec, cx->err, &overflow));
        note_space(cx, ts->replayer, overflow.object, space);
    }
    return ST_OK;
}

/* ---- version chains ---- */

typedef struct RowReplay {
    TxnSystem *ts;
    const WalRecord *rec;
    UndoPtr ptr;   /* the record that was pushed, or popped by a compensation; 0 for purge */
    UndoRec *undo; /* NULL unless it was pushed */
    UndoReader reader;
    ObjectRef table;
    StoreReplay pages;
} RowReplay;

static Status link_change(Ctx *cx, RowReplay *row, BufFrame *f)
{
    UndoRec *undo = row->undo;
    TRY(versions_reserve(cx, row->ts, f, row->table, undo_n_slots(undo)));
    PageVersions *v = page_versions(f);
    if (undo->type != UNDO_INSERT) { /* Relaxed: the latch publishes it. */
        atomic_store_explicit(&undo->prev_row, versions_head(v, undo_slot(undo, 0)), memory_order_relaxed);
    }
    for (unsigned i = 0; i < undo_n_slots(undo); i++) {
        versions_set(v, undo_slot(undo, i), row->ptr);
    }
    if (undo->type == UNDO_UPDATE) {
        v->reserved += undo->aux;
    } else if (undo->type == UNDO_DELETE) {
        versions_add_delete(row->ts, v);
    }
    return ST_OK;
}

static Status unlink_change(Ctx *cx, RowReplay *row, BufFrame *f)
{
    TxnSystem *ts = row->ts;
    const UndoRec *undo;
    UndoReader second;
    epoch_enter(ts->epoch);
    Status st = undo_head(cx, &ts->undo, &second, row->ptr, &undo); /* again: pruning may have changed prev_row */
    if (st == ST_OK) {
        ASSERT(undo != NULL && page_versions(f) != NULL);
        st = chain_unlink(cx, ts, &row->reader, f, undo_slot(undo, 0), row->ptr, atomic_load(&undo->prev_row));
    }
    if (st == ST_OK && undo->type == UNDO_UPDATE) {
        page_versions(f)->reserved -= undo->aux;
    } else if (st == ST_OK) {
        versions_sub_delete(ts, page_versions(f));
    }
    epoch_leave(ts->epoch);
    return st;
}

/* By the undo of their insert, or by purge. The entry of a purged row is that of its delete, unless purge here was first. */
static Status free_slots(Ctx *cx, const RowReplay *row, PageVersions *v)
{
    HeapChange change;
    HeapChangeRow freed;
    Status st = heap_change_begin(&change, &row->rec->pages[0], cx->err);
    while (st == ST_OK && (st = heap_change_row(&change, cx->err, &freed)) == ST_OK) {
        if (freed.slot >= HEAP_SLOTS_MAX || versions_head(v, freed.slot) == 0) {
            continue;
        }
        versions_remove(v, freed.slot);
        if (row->ptr == 0) {
            versions_sub_delete(row->ts, v);
        }
    }
    return st == ST_END ? ST_OK : st;
}

static Status change_versions(Ctx *cx, RowReplay *row, BufFrame *f)
{
    TRY(versions_load(cx, row->ts, page_versions(f)));
    if (row->rec->type == HEAP_WAL_FREE) {
        return free_slots(cx, row, page_versions(f));
    }
    return (row->rec->flags & REC_CLR) != 0 ? unlink_change(cx, row, f) : link_change(cx, row, f);
}

/* All that can fail for want of memory. On success the pages are latched. */
static Status latch_and_link(Ctx *cx, RowReplay *row)
{
    TRY(versions_make_room(cx, row->ts));
    TRY(store_replay_latch(cx, row->ts->store, row->rec, &row->pages));
    const Status st = change_versions(cx, row, row->pages.frames[0]);
    versions_trim(row->ts, row->pages.frames[0]);
    if (st != ST_OK) {
        store_replay_unlatch(&row->pages);
    }
    return st;
}

/* A record that was just pushed is in the last chunk of its lane, which stays in memory. */
static Status find_undo(Ctx *cx, RowReplay *row, const Txn *t)
{
    const WalRecord *rec = row->rec;
    const UndoRec *undo;
    if (t->replay_touched == 0) {
        return recover_bad_record(cx, rec);
    }
    epoch_enter(row->ts->epoch);
    Status st = undo_head(cx, &row->ts->undo, &row->reader, t->replay_touched, &undo);
    if (st == ST_OK && (!undo_is_of_rows(undo) || undo_page(undo).v != rec->pages[0].id.v)) {
        st = recover_bad_record(cx, rec);
    }
    if (st == ST_OK) {
        row->ptr = t->replay_touched;
        row->undo = (rec->flags & REC_CLR) == 0 ? (UndoRec *)(uintptr_t)undo : NULL;
        row->table = (ObjectRef){{undo->object}, {undo->object_header}};
    }
    epoch_leave(row->ts->epoch);
    return st;
}

static Status build_undo(Ctx *cx, RowReplay *row)
{
    TxnSystem *ts = row->ts;
    const WalRecord *rec = row->rec;
    const bool purges = rec->type == HEAP_WAL_FREE && (rec->flags & REC_PURGE) != 0;
    Txn *t = NULL;
    if (rec->n_pages == 0 || purges != (rec->txn.v == 0)) {
        return recover_bad_record(cx, rec);
    }
    if (!purges) {
        PERSIST(cx, ts->replayer, recover_txn(cx, ts, rec->txn, &t));
        t->replay_touched = 0;
    }
    PERSIST(cx, ts->replayer, ts->replayer->decode[rec->type](ts, cx, rec));
    if (purges) {
        row->table = get_object(rec->body + sizeof(uint64_t));
        return ST_OK;
    }
    return find_undo(cx, row, t);
}

Status replay_rows(Ctx *cx, TxnSystem *ts, const WalRecord *rec)
{
    RowReplay row;
    row.ts = ts;
    row.rec = rec;
    row.ptr = 0;
    row.undo = NULL;
    TRY(build_undo(cx, &row));
    PERSIST(cx, ts->replayer, latch_and_link(cx, &row));
    BufFrame *f = row.pages.frames[0];
    const bool changes_room = rec->type == HEAP_WAL_INSERT || rec->type == HEAP_WAL_FREE;
    const bool is_new = (rec->pages[0].flags & WAL_PAGE_INIT) != 0;
    const HeapSpace before = changes_room && !is_new ? space_after_free(f) : (HeapSpace){0};
    const Status st = store_replay_apply(cx, &row.pages);
    const HeapSpace after = changes_room && st == ST_OK ? space_after_free(f) : (HeapSpace){0};
    store_replay_unlatch(&row.pages);
    TRY(st);
    PERSIST(cx, ts->replayer, store_replay_settle(cx, &row.pages, forget_page, ts));
    if (step_of(before) != step_of(after)) {
        note_space(cx, ts->replayer, row.table, after);
    }
    return ST_OK;
}
