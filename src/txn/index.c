/*
 * txn/index.c: index entries with their undo, and the unique check.
 *
 * N1  An entry is in the index before its transaction can commit and leaves it only by undo of the insert or by purge, both before
 *     the row's slot is freed: so under an index latch every entry's TID names a row in use. An entry that does not is
 *     counted (stale_tids) and is a bug.
 */
#include "access/btree/btree_ahead.h"
#include "base/try.h"
#include "txn/foreign_key.h"
#include "txn/index_merge.h"
#include "txn/rival.h"
#include "txn/serial/read_set.h"
#include "txn/shrink/row_page.h"
#include "txn/snapshot.h"
#include "txn/undo/versions_spill.h"

typedef struct UniqueCheck {
    Txn *t;
    TxnTable *tb;
    TxnId wait_for;
    UndoPtr wait_record;
    bool own;       /* result: this transaction inserted the row */
    bool unlatched; /* the entry may have gone since it was read, and its row with it */
} UniqueCheck;

/* Does the newest version decide? Page latched shared, inside an epoch. */
static Status judge(Ctx *cx, UniqueCheck *u, const BufFrame *f, const HeapPage *p, unsigned slot, BTreeVerdict *out)
{
    Txn *t = u->t;
    UndoPtr ptr = versions_head(page_versions(f), slot);
    bool deleted = heap_row(p, slot).deleted;
    *out = deleted ? BTREE_IGNORE : BTREE_CONFLICT;
    UndoReader hdr;
    while (ptr != 0) {
        const UndoRec *r;
        Status st = undo_head(cx, &t->ts->undo, &t->reader, ptr, &r);
        if (st != ST_OK) {
            return st;
        }
        if (r == NULL) {
            break;
        }
        if (r->type == UNDO_LOCK) {
            ptr = atomic_load_explicit(&r->prev_row, memory_order_acquire);
            continue;
        }
        if (r->txn != t->id.v) {
            uint64_t ts;
            Lsn lsn;
            st = chain_commit_ts(cx, t->ts, &hdr, r->header, &ts, &lsn);
            if (st != ST_OK) {
                return st;
            }
            txn_raise_gate(t, lsn);
            note_commit_seen(t, ts != COMMIT_ABORTED ? ts : 0);
            /* An unfinished insert or delete: its end decides. An unfinished update in place leaves keys alone. */
            if (ts == 0 && r->type != UNDO_UPDATE) {
                u->wait_for.v = r->txn;
                u->wait_record = ptr;
                *out = BTREE_WAIT;
            }
            if (ts != 0 || r->type != UNDO_UPDATE) {
                break;
            }
        } else if (r->type != UNDO_UPDATE) {
            u->own = true;
            break; /* own insert or delete: the page tells */
        }
        ptr = atomic_load_explicit(&r->prev_row, memory_order_acquire);
    }
    return ST_OK;
}

static Status check_tid(void *arg, Ctx *cx, Tid tid, BTreeVerdict *out_verdict)
{
    UniqueCheck *u = arg;
    BufFrame *f;
    HeapPage p;
    unsigned slot;
    *out_verdict = BTREE_IGNORE;
    Status st = u->unlatched ? row_page_fix(cx, u->tb, tid_page(tid), LATCH_SHARED, &f)
                             : buf_fix(cx, u->t->ts->store, tid_page(tid), u->tb->ref.id, LATCH_SHARED, &f);
    if (st != ST_OK) {
        return st == ST_NOT_FOUND ? ST_OK : st;
    }
    st = versions_load(cx, u->t->ts, page_versions(f)); /* not table_page_fix: index pages may be latched */
    st = st == ST_OK ? heap_open(buf_page(f), NULL, cx->err, &p) : st;
    if (st == ST_OK) {
        if (heap_find(&p, tid, &slot)) {
            epoch_enter(u->t->ts->epoch);
            st = judge(cx, u, f, &p, slot, out_verdict);
            epoch_leave(u->t->ts->epoch);
        } else if (!u->unlatched) {
            atomic_fetch_add_explicit(&u->t->ts->stale_tids, 1, memory_order_relaxed);
            log_line(u->t->ts->log, LOG_WARNING, "an index entry of table object %llu names a row that is not there",
                     (unsigned long long)u->tb->ref.id.v);
        }
    }
    buf_unfix(f);
    return st;
}

/* The entries that one record takes, and its undo: the record's own words. */
static Status insert_once(Ctx *cx, Txn *t, BTree *index, BTreeRun *io_run, BTreeUnique *unique)
{
    uint8_t data[BTREE_RUN_BYTES];
    BTreeWrite w;
    uint64_t most = io_run->n * (uint64_t)BTREE_ENTRY_HEAD_BYTES + io_run->bytes;
    TRY(versions_make_room(cx, t->ts)); /* unique checks load version tables */
    mutex_lock(&t->undo_mutex);
    Status st = undo_reserve(cx, &t->ts->undo, t->lane, most < BTREE_RUN_BYTES ? (uint32_t)most : BTREE_RUN_BYTES);
    if (st == ST_OK) {
        st = btree_insert(cx, index, t->id, io_run, data, unique, &w);
    }
    if (st == ST_OK && w.done) {
        BTreeRef ref = btree_ref(index);
        UndoNew n = {.type = UNDO_INDEX_INSERT,
                     .payload = data,
                     .payload_len = w.data_len,
                     .aux = w.undo_wal_bytes,
                     .moved_to = ref.root.v,
                     .object = ref.object,
                     .lsn = w.lsn};
        t->undo_wal += w.undo_wal_bytes;
        (void)undo_push(t, &n);
        dead_ranges_cut(t->ts, index, (BTreeBytes){data, w.data_len});
    }
    mutex_unlock(&t->undo_mutex);
    return st;
}

Status txn_index_insert(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, BTreeBytes key, Tid tid, BTreeBytes payload,
                        bool unique, Tid *out_other)
{
    UniqueCheck u = {.t = t, .tb = tb};
    BTreeUnique bu = {.check = check_tid, .arg = &u, .frames = 1};
    BTreeEntry e = {key, tid, payload};
    BTreeRun run;
    Status st = btree_run_begin(cx, &e, 1, &run);
    st = st == ST_OK ? txn_assign_id(cx, t) : st;
    while (st == ST_OK) {
        st = insert_once(cx, t, index, &run, unique ? &bu : NULL);
        if (st != ST_RETRY) {
            break;
        }
        st = wait_for_writer(cx, t, u.wait_for, u.wait_record);
        if (st == ST_OK) {
            st = ctx_poll(cx);
        }
    }
    if (st == ST_UNIQUE_VIOLATION && out_other != NULL) {
        *out_other = bu.found;
    }
    return st == ST_UNIQUE_VIOLATION && t->reads != NULL ? validate_duplicate(cx, t, tb, bu.found) : st;
}

Status txn_index_insert_many(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, const BTreeEntry *entries, uint32_t n,
                             bool unique)
{
    UniqueCheck u = {.t = t, .tb = tb};
    BTreeUnique bu = {.check = check_tid, .arg = &u, .frames = 1};
    BTreeRun run;
    Status st = btree_run_begin(cx, entries, n, &run);
    st = st == ST_OK ? txn_assign_id(cx, t) : st;
    TxnSavepoint before;
    txn_savepoint(t, &before);
    ReadWindow window = {0};
    while (st == ST_OK && run.n > 0) {
        btree_read_entries_ahead(cx, index, entries, n, n - run.n, &window);
        st = insert_once(cx, t, index, &run, unique ? &bu : NULL);
        st = st == ST_OK ? ctx_poll(cx) : st;
    }
    if ((st == ST_UNIQUE_VIOLATION || st == ST_RETRY) && t->last != before.undo) {
        Status undone = txn_rollback_to(cx, t, &before);
        st = undone == ST_OK ? st : undone;
    }
    return st;
}

/* ---- looking before inserting ---- */

/* The TIDs of a key; a first try has room for what is usual. */
static Status tids_of(Ctx *cx, BTree *index, BTreeBytes key, BTreeBatch *out)
{
    bool more = true;
    for (uint32_t max = 16; more; max *= 4) {
        *out = (BTreeBatch){.tids = arena_alloc(cx->arena, max * sizeof(Tid)), .max = max};
        if (out->tids == NULL) {
            return ctx_nomem(cx, max * sizeof(Tid));
        }
        Status st = btree_lookup(cx, index, key, out, &more);
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

/* The first row with the key, other than `except`. */
static Status find_once(Ctx *cx, UniqueCheck *u, BTree *index, BTreeBytes key, Tid except, Tid *out_tid,
                        BTreeVerdict *out_verdict)
{
    BTreeBatch b;
    *out_verdict = BTREE_IGNORE;
    TRY(versions_make_room(cx, u->t->ts));
    Status st = tids_of(cx, index, key, &b);
    for (uint32_t i = 0; st == ST_OK && i < b.n && *out_verdict == BTREE_IGNORE; i++) {
        u->own = false;
        st = tid_eq(b.tids[i], except) ? ST_OK : check_tid(u, cx, b.tids[i], out_verdict);
        *out_tid = b.tids[i];
    }
    return st;
}

static Status find(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, BTreeBytes key, Tid except, Tid *out_tid, bool *out_own)
{
    UniqueCheck u = {.t = t, .tb = tb, .unlatched = true};
    BTreeVerdict verdict = BTREE_WAIT;
    Tid tid = TID_NONE;
    Status st = ST_OK;
    while (st == ST_OK && verdict == BTREE_WAIT) {
        st = find_once(cx, &u, index, key, except, &tid, &verdict);
        if (st == ST_OK && verdict == BTREE_WAIT) {
            st = wait_for_writer(cx, t, u.wait_for, u.wait_record);
        }
        if (st == ST_OK) {
            st = ctx_poll(cx);
        }
    }
    if (st == ST_OK) {
        *out_tid = verdict == BTREE_CONFLICT ? tid : TID_NONE;
        *out_own = u.own;
    }
    if (st == ST_OK && verdict == BTREE_CONFLICT && t->reads != NULL) {
        txn_read_row(t, tb, tid, 0);
    }
    return st;
}

Status txn_index_find(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, BTreeBytes key, Tid *out_tid, bool *out_own)
{
    return find(cx, t, index, tb, key, TID_NONE, out_tid, out_own);
}

/* ---- deferred unique checks ---- */

Status txn_index_contested(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, BTreeBytes key, Tid tid, bool *out_contested)
{
    UniqueCheck u = {.t = t, .tb = tb, .unlatched = true};
    BTreeVerdict verdict = BTREE_IGNORE;
    Tid tids[64]; /* with more the later check decides: giving n rows one key must not cost n * n */
    BTreeBatch b = {.tids = tids, .max = ARRAY_LEN(tids)};
    bool more = false;
    Status st = btree_lookup(cx, index, key, &b, &more);
    for (uint32_t i = 0; st == ST_OK && !more && i < b.n && verdict == BTREE_IGNORE; i++) {
        st = tid_eq(tids[i], tid) ? ST_OK : check_tid(&u, cx, tids[i], &verdict);
    }
    if (st == ST_OK) {
        *out_contested = more || verdict != BTREE_IGNORE;
    }
    return st;
}

Status txn_index_repeated(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, BTreeBytes key, Tid tid, bool *out_repeated)
{
    UniqueCheck u = {.t = t, .tb = tb, .unlatched = true};
    BTreeVerdict verdict;
    Tid other = TID_NONE;
    bool own;
    Status st = check_tid(&u, cx, tid, &verdict);
    if (st == ST_OK && verdict != BTREE_IGNORE) {
        st = find(cx, t, index, tb, key, tid, &other, &own);
    }
    if (st == ST_OK && !tid_eq(other, TID_NONE) && t->reads != NULL) {
        st = validate_duplicate(cx, t, tb, other);
        st = st == ST_UNIQUE_VIOLATION ? ST_OK : st;
    }
    if (st == ST_OK) {
        *out_repeated = !tid_eq(other, TID_NONE);
    }
    return st;
}

/* ---- exclusion constraints ---- */

Status txn_judge_rival(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, TxnRival *out_rival)
{
    UniqueCheck u = {.t = t, .tb = tb, .unlatched = true};
    BTreeVerdict verdict = BTREE_IGNORE;
    TRY(versions_make_room(cx, t->ts));
    TRY(check_tid(&u, cx, tid, &verdict));
    *out_rival = (TxnRival){tid, verdict, u.own, u.wait_for, u.wait_record};
    return ST_OK;
}

Status txn_await_rival(Ctx *cx, Txn *t, const TxnRival *rival)
{
    ASSERT(rival->verdict == BTREE_WAIT);
    TRY(wait_for_writer(cx, t, rival->writer, rival->record));
    return ctx_poll(cx);
}

Status txn_met_rival(Ctx *cx, Txn *t, TxnTable *tb, const TxnRival *rival, bool refuses)
{
    if (t->reads == NULL) {
        return ST_OK;
    }
    txn_read_row(t, tb, rival->tid, 0);
    const Status st = refuses ? validate_duplicate(cx, t, tb, rival->tid) : ST_OK;
    return st == ST_UNIQUE_VIOLATION ? ST_OK : st;
}

/* ---- foreign keys ---- */

static Status lock_visible(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, BTreeBytes key, bool in_savepoint,
                           bool *out_locked)
{
    BTreeBatch b;
    TxnRowResult result = TXN_ROW_GONE;
    bool visible = false;
    TRY(tids_of(cx, index, key, &b));
    for (uint32_t i = b.n; i-- > 0 && !visible;) {
        Tid now;
        TRY(txn_visible(cx, t, tb, b.tids[i], &visible));
        if (!visible) {
            continue;
        }
        if (in_savepoint) {
            txn_read_row(t, tb, b.tids[i], 0);
        }
        TRY(txn_lock_row(cx, t, tb, b.tids[i], TXN_KEY_SHARE, LOCK_WAIT, (TxnSeen){TS_NONE}, &result, &now));
    }
    *out_locked = result == TXN_ROW_OK;
    return ST_OK;
}

Status txn_lock_key(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, BTreeBytes key, bool in_savepoint, bool *out_locked)
{
    TxnFresh saved = txn_fresh_begin_with(t, TXN_NEWER_HIDDEN);
    Status st = lock_visible(cx, t, index, tb, key, in_savepoint, out_locked);
    saved.last = t->last; /* a lock is no change: it uses up no command number */
    txn_fresh_end(t, saved);
    return st;
}

/* ---- entries of existing rows ---- */

/* Counts the rows that one snapshot, taken now, sees. */
static Status count_visible(Ctx *cx, Txn *t, TxnTable *tb, const BTreeBatch *rows, uint32_t *out_count)
{
    uint32_t count = 0;
    Status st = ST_OK;
    TxnFresh fresh = txn_fresh_begin(t);
    for (uint32_t i = 0; st == ST_OK && i < rows->n; i++) {
        bool visible = false;
        st = txn_visible(cx, t, tb, rows->tids[i], &visible);
        count += visible;
    }
    txn_fresh_end(t, fresh);
    *out_count = count;
    return st;
}

/*
 * The rows are judged one after the other, so a transaction that replaces the first by the second may commit in between. Only a
 * snapshot that sees both proves a duplicate. Every further round is caused by such a commit.
 */
static Status check_merged_key(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, BTreeBytes key)
{
    for (;;) {
        BTreeBatch rows;
        Tid first = TID_NONE, second = TID_NONE;
        bool own;
        uint32_t visible;
        TRY(tids_of(cx, index, key, &rows));
        TRY(rows.n > 1 ? find(cx, t, index, tb, key, TID_NONE, &first, &own) : ST_OK);
        TRY(first.v != 0 ? find(cx, t, index, tb, key, first, &second, &own) : ST_OK);
        if (second.v == 0) {
            return ST_OK;
        }
        TRY(count_visible(cx, t, tb, &rows, &visible));
        if (visible > 1) {
            return ST_UNIQUE_VIOLATION;
        }
    }
}

static Status note_equal_key(void *arg, Ctx *cx, Tid tid, BTreeVerdict *out_verdict)
{
    (void)cx;
    (void)tid;
    *(bool *)arg = true;
    *out_verdict = BTREE_IGNORE;
    return ST_OK;
}

/* Inserts what one leaf takes. If the snapshot was cancelled meanwhile, purge may have passed the rows already: the entries go again (N1). */
static Status merge_once(Ctx *cx, Txn *t, BTree *index, BTreeRun *io_run, BTreeUnique *unique)
{
    uint8_t data[BTREE_RUN_BYTES];
    BTreeWrite w;
    BTreeEntry e;
    TRY(txn_snapshot_check(cx, t));
    SYNC_POINT("index.merge.snapshot_checked");
    TRY(btree_insert(cx, index, TXN_NONE, io_run, data, unique, &w));
    op_release_undo(t->ts->store, w.undo_wal_bytes);
    dead_ranges_cut(t->ts, index, (BTreeBytes){data, w.data_len});
    Status st = txn_snapshot_check(cx, t);
    const BTreeDelete how = {.kind = BTREE_PURGE, .newest = {t->snapshot}};
    for (BTreeBytes added = {data, w.data_len}; st != ST_OK && btree_entry_next(&added, &e);) {
        TRY(btree_delete(cx, index, TXN_NONE, e.key, e.tid, &how, &w));
    }
    return st;
}

/*
 * An entry goes in whatever else has its key, because its own row may have been deleted since the snapshot. A writer that comes later meets
 * it in its unique check; the entry of one that came earlier is noticed here, under the same latch, and judged afterwards.
 */
Status txn_index_merge(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, const BTreeEntry *entries, uint32_t n, bool unique,
                       Tid *out_duplicate)
{
    BTreeRun run;
    ASSERT(t->snapshot != 0);
    TRY(btree_run_begin(cx, entries, n, &run));
    run.bulk = true;
    while (run.n > 0) {
        bool met_equal = false;
        BTreeUnique notice = {.check = note_equal_key, .arg = &met_equal};
        const BTreeEntry *e = run.entries;
        TRY(ctx_poll(cx));
        TRY(merge_once(cx, t, index, &run, unique ? &notice : NULL));
        for (; met_equal && e < run.entries; e++) {
            ArenaMark mark = arena_mark(cx->arena);
            Status st = check_merged_key(cx, t, index, tb, e->key);
            arena_rewind(cx->arena, mark);
            if (st == ST_UNIQUE_VIOLATION) {
                *out_duplicate = e->tid;
            }
            TRY(st);
        }
    }
    return ST_OK;
}
