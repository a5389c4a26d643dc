/*
 * exec/write/writer.c: physical rows out of vectors and tables, into tables and indexes (see writer.h).
 */
#include "exec/write/writer.h"

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "catalog/method/covering.h"
#include "catalog/method/long_key.h"
#include "catalog/partition/key_parts.h"
#include "exec/shard/placed_rows.h"
#include "expr/long_ref.h"
#include "storage/pool/page_stream.h"
#include "txn/commit_queue.h"
#include "txn/deferred.h"
#include "txn/wait_context.h"

enum { SCRATCH_BYTES = 4096 }; /* enough for one row that is inserted; it grows */
enum { SEARCH_BYTES = 128 * 1024 };

/* ---- a table to write to ---- */

static void note_references(Writer *w, bool *linked)
{
    const CatRelation *r = w->rel;
    w->tells_new = w->env->references != NULL && r->has_foreign_key;
    w->tells_old = w->env->references != NULL && r->n_references > 0;
    for (uint16_t i = 0; w->tells_new && cat_is_own_constraint(r, i); i++) {
        const CatConstraint *c = &r->constraints[i];
        for (uint16_t k = 0; k < c->n_keys && c->type == 'f'; k++) {
            linked[r->columns[c->keys[k] - 1].physical] = true;
        }
    }
    for (uint16_t x = 0; x < r->n_indexes && w->tells_old; x++) { /* only unique keys can be referenced */
        if (r->indexes[x].unique || r->indexes[x].is_temporal) {
            catalog_index_reads(r, &r->indexes[x], linked);
        }
    }
}

void write_set_target(Writer *w, const CatRelation *target)
{
    w->target = target;
    if (w->env->triggers != NULL) {
        w->before_events = w->rel->fires.before_row;
        w->after_events = w->rel->fires.after_row | target->fires.transition;
    }
}

static STATUS find_counts(Writer *w, Arena *arena)
{
    const CatRelation *rel = w->rel;
    w->counts = rel->table != NULL ? relation_tally_find(w->env->tally, rel->oid) : NULL;
    w->index_counts = ARENA_ARRAY(arena, RelationCounts *, rel->n_indexes + 1u);
    if (w->index_counts == NULL) {
        return ctx_nomem(w->env->cx, rel->n_indexes * sizeof *w->index_counts);
    }
    for (uint16_t x = 0; x < rel->n_indexes; x++) {
        w->index_counts[x] = relation_tally_find(w->env->tally, rel->indexes[x].oid);
    }
    return ST_OK;
}

STATUS write_open(Writer *w, const ExecEnv *env, Budget *budget, Arena *arena, const CatRelation *rel)
{
    *w = (Writer){.env = env, .rel = rel, .cx = *env->cx, .n_physical = rel->n_columns};
    if (rel->table != NULL) {
        w->n_physical = heap_newest(&rel->shape)->n_columns;
    }
    write_set_target(w, rel);
    arena_init(&w->scratch, budget, SCRATCH_BYTES);
    strbuf_init(&w->key, budget);
    cat_entries_init(&w->entries, budget);
    arena_init(&w->search, budget, SEARCH_BYTES);
    uint16_t *all = ARENA_ARRAY(arena, uint16_t, w->n_physical + 1u);
    bool *keyed = ARENA_ARRAY(arena, bool, w->n_physical + 1u);
    bool *linked = ARENA_ARRAY(arena, bool, w->n_physical + 1u);
    bool *unique = ARENA_ARRAY(arena, bool, w->n_physical + 1u);
    if (all == NULL || keyed == NULL || unique == NULL || linked == NULL) {
        return ctx_nomem(env->cx, w->n_physical);
    }
    for (uint16_t i = 0; i < w->n_physical; i++) {
        all[i] = i;
    }
    w->all = all;
    w->keyed = keyed;
    w->unique = unique;
    w->linked = linked;
    note_references(w, linked);
    for (uint16_t x = 0; x < rel->n_indexes; x++) {
        index_holds_columns(rel, &rel->indexes[x], keyed);
        if ((rel->indexes[x].unique && rel->indexes[x].computed == NULL) || rel->indexes[x].is_temporal) {
            catalog_index_reads(rel, &rel->indexes[x], unique);
        }
    }
    w->cx.arena = &w->scratch;
    TRY(find_counts(w, arena));
    if (env->capture != NULL && rel->table != NULL && rel->persistence != 't') {
        w->wrote_uncaptured = env->capture->wrote_uncaptured;
        TRY(env->capture->wants(env->capture->arg, rel, &w->records));
    }
    TRY(UNLIKELY(rel->placement != NULL) ? placed_open(w, keyed) : ST_OK);
    w->captures = w->records || w->copies;
    return catalog_keys_open(&w->cx, rel, &w->keys);
}

void write_rest(Writer *w)
{
    arena_reset(&w->scratch);
}

void write_done(Writer *w)
{
    if (w->env != NULL) {
        catalog_keys_close(&w->keys);
        strbuf_done(&w->key);
        cat_entries_done(&w->entries);
        arena_done(&w->search);
        arena_done(&w->scratch);
    }
}

/* ---- rows ---- */

STATUS write_rows(Writer *w, Arena *arena, uint32_t n, HeapValue **out_rows)
{
    size_t values = (size_t)n * w->n_physical;
    HeapValue *rows = ARENA_ARRAY(arena, HeapValue, values + 1);
    if (rows == NULL) {
        return ctx_nomem(w->env->cx, values * sizeof *rows);
    }
    for (size_t i = 0; i < values; i++) {
        rows[i].state = HEAP_NULL;
    }
    *out_rows = rows;
    return ST_OK;
}

static inline void put_value(HeapValue *to, const void *from, size_t bytes)
{
    to->view = (HeapView){.len = 0};
    memcpy(to->bytes, from, bytes);
    to->state = HEAP_PRESENT;
}

/* One loop for each width, so that the copies are single moves. */
#define PUT_ALL(bytes)                                                                                                 \
    for (uint32_t i = 0; i < n; i++, rows += stride) {                                                                 \
        uint32_t row = sel_row(sel, i) & mask;                                                                         \
        if (v->nulls != NULL && (v->nulls[row / 64] >> (row % 64) & 1)) {                                              \
            *rows = heap_null();                                                                                       \
        } else {                                                                                                       \
            put_value(rows, (const char *)v->data + (size_t)row * (bytes), bytes);                                     \
        }                                                                                                              \
    }

void write_put(const Writer *w, uint32_t attribute, const Vector *v, const uint16_t *sel, uint32_t n, HeapValue *rows)
{
    const CatColumn *c = &w->rel->columns[attribute];
    size_t stride = w->n_physical;
    uint32_t mask = vec_mask(v);
    ASSERT(v->phys == c->value_type.phys && c->physical < w->n_physical && !c->dropped);
    rows += c->physical;
    switch (phys_bytes((PhysType)v->phys)) {
    case 1: PUT_ALL(1) break;
    case 2: PUT_ALL(2) break;
    case 4: PUT_ALL(4) break;
    case 8: PUT_ALL(8) break;
    default: PUT_ALL(16) break;
    }
}

static Status keep_strings(Writer *w, Arena *arena, HeapValue *row)
{
    const HeapLayout *l = heap_newest(&w->rel->shape);
    for (uint16_t i = 0; i < w->n_physical; i++) {
        if (l->columns[i].width == HEAP_STRING && row[i].state == HEAP_PRESENT && row[i].view.len > HEAP_VIEW_INLINE) {
            const char *p = arena_copy(arena, row[i].view.ptr, row[i].view.len);
            if (p == NULL) {
                return ctx_nomem(w->env->cx, row[i].view.len);
            }
            row[i].view.ptr = p;
        }
    }
    return ST_OK;
}

STATUS write_fetch(Writer *w, Tid tid, TxnSeen *io_seen, Arena *arena, HeapValue *out_row, bool *out_found)
{
    return write_fetch_stamped(w, tid, io_seen, arena, out_row, NULL, out_found);
}

STATUS write_fetch_stamped(Writer *w, Tid tid, TxnSeen *io_seen, Arena *arena, HeapValue *out_row, uint32_t *out_xmin,
                           bool *out_found)
{
    Txn *t = w->env->txn;
    TxnTable *table = w->rel->table;
    const HeapShape *shape = &w->rel->shape;
    ArenaMark mark = arena_mark(&w->scratch);
    Status st;
    ASSERT(arena != &w->scratch);
    if (exec_records_reads(w->env, w->rel)) { /* the row's lock does not outlast a rollback to a savepoint */
        txn_read_row(t, table, tid, TXN_ALL_COLUMNS);
    }
    if (io_seen == NULL && out_xmin != NULL) {
        st = txn_fetch_stamped(&w->cx, t, table, shape, tid, w->all, w->n_physical, out_row, out_xmin, out_found);
    } else if (io_seen == NULL) {
        st = txn_fetch(&w->cx, t, table, shape, tid, w->all, w->n_physical, out_row, out_found);
    } else if (io_seen->ts.v == TS_NONE.v) {
        st = txn_fetch_newest(&w->cx, t, table, shape, tid, w->all, w->n_physical, out_row, out_found, io_seen);
    } else {
        st = txn_fetch_seen(&w->cx, t, table, shape, tid, w->all, w->n_physical, *io_seen, out_row, out_found);
    }
    if (st == ST_OK && *out_found) {
        st = keep_strings(w, arena, out_row);
    }
    if (st == ST_OK && *out_found && io_seen != NULL && out_xmin != NULL) {
        st = txn_stamp_seen(&w->cx, t, table, tid, *io_seen, out_xmin);
    }
    arena_rewind(&w->scratch, mark);
    return st;
}

STATUS write_fill(Writer *w, bool keyed_only, Arena *arena, HeapValue *io_row)
{
    Status st = ST_OK;
    for (uint16_t i = 0; i < w->n_physical && st == ST_OK; i++) {
        if (io_row[i].state == HEAP_OVERFLOW && (w->keyed[i] || !keyed_only)) {
            st = txn_fetch_overflow(&w->cx, w->env->txn, w->rel->table, &io_row[i], arena);
        }
    }
    return st;
}

/* ---- events ---- */

static STATUS capture_at(Writer *w, const HeapValue *old_row, const HeapValue *new_row, Lsn lsn)
{
    TRY(w->copies ? copies_add(w, old_row, new_row) : ST_OK);
    if (w->records) {
        return w->env->capture->row(w->env->capture->arg, w->rel, old_row, new_row, lsn);
    }
    *w->wrote_uncaptured = true;
    return ST_OK;
}

STATUS write_capture(Writer *w, const HeapValue *old_row, const HeapValue *new_row)
{
    if (w->captures) {
        return capture_at(w, old_row, new_row, txn_last_change(w->env->txn));
    }
    if (w->wrote_uncaptured != NULL) {
        *w->wrote_uncaptured = true;
    }
    return ST_OK;
}

static STATUS capture_inserted(Writer *w, const HeapValue *const *rows, const Lsn *lsns, uint32_t n)
{
    for (uint32_t i = 0; i < n && w->captures; i++) {
        TRY(capture_at(w, NULL, rows[i], lsns[i]));
    }
    return w->captures || n == 0 ? ST_OK : write_capture(w, NULL, NULL);
}

/* ---- foreign keys and AFTER triggers ---- */

static Status fill_linked(Writer *w, HeapValue *row)
{
    Status st = ST_OK;
    for (uint16_t i = 0; row != NULL && i < w->n_physical && st == ST_OK; i++) {
        if (w->linked[i] && row[i].state == HEAP_OVERFLOW) {
            st = txn_fetch_overflow(&w->cx, w->env->txn, w->rel->table, &row[i], &w->scratch);
        }
    }
    return st;
}

static STATUS tell_references(Writer *w, HeapValue *old_row, HeapValue *new_row)
{
    if (!(new_row != NULL && w->tells_new) && !(old_row != NULL && w->tells_old)) {
        return ST_OK;
    }
    Status st = fill_linked(w, old_row);
    st = st == ST_OK ? fill_linked(w, new_row) : st;
    return st == ST_OK ? w->env->references->changed(w->env->references->arg, w->rel, old_row, new_row) : st;
}

static STATUS expect_references(Writer *w, const HeapValue *const *rows, uint32_t n, uint32_t at, ReadWindow *io_window)
{
    const ExecReferences *r = w->env->references;
    const uint32_t ahead = read_window_next(&w->cx, object_store(txn_table_object(w->rel->table)), io_window, at, n);
    return ahead > 0 && r->expect != NULL ? r->expect(r->arg, w->rel, rows + at, ahead) : ST_OK;
}

static STATUS tell_triggers(Writer *w, uint8_t event, HeapValue *old_row, HeapValue *new_row)
{
    const bool *updated = event == TRIGGER_UPDATE ? w->updated : NULL;
    const RowChange change = {.rel = w->rel,
                              .target = w->target,
                              .event = event,
                              .updated = updated,
                              .old_row = old_row,
                              .new_row = new_row,
                              .moves = w->adopts,
                              .old_version = w->old_version,
                              .new_version = w->new_version};
    return w->env->triggers->after_row(w->env->triggers->arg, &change);
}

STATUS write_tell(Writer *w, HeapValue *old_row, HeapValue *new_row)
{
    const uint8_t event = old_row == NULL ? TRIGGER_INSERT : new_row == NULL ? TRIGGER_DELETE : TRIGGER_UPDATE;
    Status st = tell_references(w, old_row, new_row);
    return st == ST_OK && (w->after_events & event) != 0 ? tell_triggers(w, event, old_row, new_row) : st;
}

STATUS write_tell_inserted(Writer *w, HeapValue *row, Tid tid)
{
    w->new_version = (RowVersion){.tid = tid, .xmin = write_own_xid(w)};
    return write_tell(w, NULL, row);
}

/* ---- into table and indexes ---- */

STATUS write_key(Writer *w, unsigned index, const HeapValue *row, BTreeBytes *out_key, CatKeyKind *out_kind)
{
    Status st = catalog_index_key(&w->cx, &w->keys, index, row, &w->key, out_kind);
    *out_key = (BTreeBytes){(const uint8_t *)w->key.p, (uint32_t)w->key.len};
    return UNLIKELY(key_may_be_cut(w->key.len)) && st == ST_OK ? long_key_check(&w->cx, &w->keys, index, row) : st;
}

/* The entry is there already: of two transactions that insert the same key at least one sees both entries. */
static STATUS look_for_others(Writer *w, unsigned index, BTreeBytes key, Tid tid)
{
    const ExecReferences *r = w->env->references;
    bool contested = false;
    Status st =
        txn_index_contested(&w->cx, w->env->txn, w->rel->indexes[index].tree, w->rel->table, key, tid, &contested);
    return st == ST_OK && contested ? r->repeated(r->arg, w->rel, index, key, tid) : st;
}

static STATUS add_btree_entry(Writer *w, unsigned index, const HeapValue *row, Tid tid)
{
    const CatIndex *x = &w->rel->indexes[index];
    BTreeBytes key;
    CatKeyKind kind;
    Tid other;
    Status st = write_key(w, index, row, &key, &kind);
    if (st != ST_OK || kind == CAT_KEY_ABSENT) {
        return st;
    }
    BTreeEntry e;
    TRY(index_make_entry(&w->cx, x, row, tid, &w->key, &e));
    bool later = kind == CAT_KEY_ALONE && !x->immediate && w->env->references != NULL;
    st = txn_index_insert(&w->cx, w->env->txn, x->tree, w->rel->table, e.key, tid, e.payload,
                          kind == CAT_KEY_ALONE && !later, &other);
    if (st == ST_DEADLOCK_DETECTED || st == ST_LOCK_NOT_AVAILABLE) {
        txn_set_wait_context(&w->cx, "inserting index", w->rel->table, tid, x->name);
    }
    return st == ST_OK && later ? look_for_others(w, index, e.key, tid) : st;
}

STATUS write_btree(Writer *w, unsigned index, const HeapValue *const *rows, const Tid *tids, uint32_t n)
{
    return n == 1 ? add_btree_entry(w, index, rows[0], tids[0]) : write_btree_run(w, index, rows, tids, n);
}

/* An arbiter does not wait with its own row in place: two of them would wait for each other. */
static STATUS check_exclusion(Writer *w, unsigned index, const HeapValue *row, Tid tid)
{
    const ExecReferences *r = w->env->references;
    const bool arbitrates = w->arbiters != NULL && w->arbiters[index];
    Tid other = TID_NONE;
    bool own = false;
    if (!arbitrates && (w->rel->indexes[index].immediate || r == NULL)) {
        return write_exclusion(w, index, row, tid, EXCLUSION_CHECK, NULL, NULL);
    }
    TRY(write_exclusion(w, index, row, tid, EXCLUSION_GLANCE, &other, &own));
    if (other.v == 0) {
        return ST_OK;
    }
    return arbitrates ? ST_UNIQUE_VIOLATION : r->repeated(r->arg, w->rel, index, (BTreeBytes){(const uint8_t *)"", 0}, tid);
}

/*
 * A unique key that stays the same needs no check: until the transaction ends, the entry of the row's old version makes others wait. In an
 * index that is being built that entry may be missing.
 */
STATUS write_defer(Writer *w, Arena *arena, const uint16_t *changed, uint32_t n)
{
    COUNT_PATH(update_defers_entries);
    const CatRelation *rel = w->rel;
    bool *deferred = ARENA_ARRAY(arena, bool, rel->n_indexes + 1u);
    bool *reads = ARENA_ARRAY(arena, bool, w->n_physical + 1u);
    if (deferred == NULL || reads == NULL) {
        return ctx_nomem(w->env->cx, w->n_physical);
    }
    for (uint16_t i = 0; i < rel->n_indexes; i++) {
        const CatIndex *x = &rel->indexes[i];
        bool keeps_key = x->valid && x->immediate;
        memset(reads, 0, w->n_physical * sizeof *reads);
        catalog_index_reads(rel, x, reads);
        for (uint32_t k = 0; k < n; k++) {
            keeps_key &= !reads[changed[k]];
        }
        deferred[i] = x->ready && x->exclusion == NULL && x->ops->row_keys != NULL && (!x->unique || keeps_key);
    }
    w->deferred = deferred;
    return ST_OK;
}

static STATUS defer_entries(Writer *w, unsigned index, const HeapValue *row, Tid tid)
{
    TRY(catalog_index_whole_entries(&w->cx, &w->keys, index, row, &w->entries));
    for (size_t k = 0; k < w->entries.sorted.n; k++) {
        TRY(key_may_be_cut(w->entries.sorted.v[k].len) ? long_key_check(&w->cx, &w->keys, index, row) : ST_OK);
        TRY(txn_index_defer(&w->cx, w->env->txn, w->rel->indexes[index].tree, w->rel->table,
                            &(BTreeEntry){w->entries.sorted.v[k], tid, w->entries.payload}));
    }
    return ST_OK;
}

STATUS write_entry(Writer *w, unsigned index, const HeapValue *row, Tid tid)
{
    const CatIndex *x = &w->rel->indexes[index];
    if (!x->ready) {
        return ST_OK;
    }
    const PageMark pages = page_mark(&w->cx);
    TRY(x->ops->insert(w, index, &row, &tid, 1));
    write_count_index(w, index, pages);
    return x->exclusion != NULL ? check_exclusion(w, index, row, tid) : ST_OK;
}

/* With `others` only in the indexes that write_runs leaves. */
static STATUS add_entries(Writer *w, const HeapValue *row, Tid tid, bool others)
{
    Status st = ST_OK;
    for (uint16_t x = 0; st == ST_OK && x < w->rel->n_indexes; x++) {
        if (others && write_by_runs(&w->rel->indexes[x])) {
            continue;
        }
        st = w->deferred != NULL && w->deferred[x] ? defer_entries(w, x, row, tid) : write_entry(w, x, row, tid);
        if (st == ST_UNIQUE_VIOLATION) {
            return write_unique_error(w, x, row);
        }
    }
    return st;
}

STATUS write_entries(Writer *w, const HeapValue *row, Tid tid)
{
    return add_entries(w, row, tid, false);
}

STATUS write_refuse_references(Writer *w, const HeapValue *row)
{
    return long_refs_refuse(&w->cx, heap_newest(&w->rel->shape), w->all, row, w->n_physical);
}

STATUS write_insert(Writer *w, HeapValue *rows, uint32_t n, Tid *out_tids, uint32_t *out_done)
{
    const CatRelation *r = w->rel;
    *out_done = 0;
    const HeapValue **list = arena_alloc(&w->scratch, n * sizeof *list);
    Tid *tids = out_tids != NULL ? out_tids : arena_alloc(&w->scratch, n * sizeof *tids);
    Lsn *lsns = w->captures ? arena_alloc(&w->scratch, n * sizeof *lsns) : NULL;
    if (list == NULL || tids == NULL || (w->captures && lsns == NULL)) {
        return ctx_nomem(w->env->cx, n * sizeof *tids);
    }
    for (uint32_t i = 0; i < n; i++) {
        list[i] = write_row(w, rows, i);
        TRY(write_refuse_references(w, list[i]));
    }
    const PageMark pages = page_mark(&w->cx);
    Status st = txn_insert_many_at(&w->cx, w->env->txn, r->table, &r->shape, list, n, tids, lsns);
    write_count(w, RELATION_INSERTED, st == ST_OK ? n : 0, pages);
    bool others = false;
    if (st == ST_OK && n > 1) {
        st = write_runs(w, list, tids, n, &others);
    }
    for (uint32_t i = 0; i < n && st == ST_OK && r->n_indexes > 0; i++) {
        *out_done = i;
        st = add_entries(w, list[i], tids[i], others);
    }
    st = st == ST_OK ? capture_inserted(w, list, lsns, n) : st;
    const bool tells = w->tells_new || (w->after_events & TRIGGER_INSERT) != 0;
    ReadWindow window = {0};
    for (uint32_t i = 0; i < n && st == ST_OK && tells; i++) {
        *out_done = i;
        st = n > 1 && w->tells_new ? expect_references(w, list, n, i, &window) : ST_OK;
        st = st == ST_OK ? write_tell_inserted(w, write_row(w, rows, i), tids[i]) : st;
    }
    *out_done = st == ST_OK ? n : *out_done;
    return st;
}

/* ---- unique when somebody looks ---- */

static STATUS refuse_repeated(Writer *w, uint32_t index, Tid tid)
{
    HeapValue *row;
    bool found = false;
    Status st = write_rows(w, w->env->cx->arena, 1, &row);
    if (st == ST_OK) {
        TxnFresh fresh = txn_fresh_begin(w->env->txn); /* it may be of the statement that has just ended */
        st = write_fetch(w, tid, NULL, w->env->cx->arena, row, &found);
        txn_fresh_end(w->env->txn, fresh);
    }
    if (st == ST_OK && found) {
        st = write_fill(w, true, w->env->cx->arena, row);
    }
    if (st == ST_OK && w->rel->indexes[index].exclusion != NULL) {
        return found ? write_exclusion(w, index, row, tid, EXCLUSION_CHECK, NULL, NULL) : ST_OK;
    }
    return st == ST_OK ? write_unique_error(w, index, found ? row : NULL) : st;
}

STATUS exec_check_repeated(const ExecEnv *env, const CatRelation *table, uint32_t index, BTreeBytes key, Tid tid)
{
    const CatIndex *x = &table->indexes[index];
    bool repeated = x->exclusion != NULL;
    Writer w;
    Status st = repeated ? ST_OK : txn_index_repeated(env->cx, env->txn, x->tree, table->table, key, tid, &repeated);
    if (st != ST_OK || !repeated) {
        return st;
    }
    st = write_open(&w, env, env->cx->budget, env->cx->arena, table);
    st = st == ST_OK ? refuse_repeated(&w, index, tid) : st;
    write_done(&w);
    return st;
}
