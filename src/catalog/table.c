/*
 * catalog/table.c: rows of catalog tables, with their indexes.
 *
 * Everything reads by a snapshot of now (txn_fresh_begin), so that a lookup never finds an index entry whose row has moved
 * away meanwhile: both are judged at the same moment.
 */
#include "access/btree/btree_fill.h"
#include "catalog/extension/members.h"
#include "base/guard.h"
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/find_rows.h"
#include "catalog/narrow_key.h"
#include "catalog/partition/referencing.h"
#include "catalog/read_set.h"
#include "catalog/rights/shared_depend.h"
#include "catalog/shard/database_owner.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/shard/transfer/watch.h"
#include "storage/pool/damage.h"
#include "txn/snapshot.h"
#include "types/array/array.h"

/* ---- definitions ---- */

unsigned width_of_phys(unsigned phys)
{
    static const uint8_t widths[PHYS_COUNT] = {HEAP_W1, HEAP_W2, HEAP_W4,  HEAP_W8,
                                               HEAP_W4, HEAP_W8, HEAP_W16, HEAP_STRING};
    return phys < PHYS_COUNT ? widths[phys] : HEAP_STRING;
}

/* A type that is known by name only is stored as bytes; the catalogs hold nothing but NULL there. */
static ValueType column_type(const CatColumnDef *d)
{
    ValueType t;
    Error ignored;
    err_clear(&ignored);
    if (value_type(d->type, d->typmod, &ignored, &t) != ST_OK) {
        t = (ValueType){.oid = d->type, .typmod = -1, .phys = P_STR};
    }
    t.collation = d->collation;
    return t;
}

static void shape_init(Catalog *c, CatTableNo no)
{
    CatShape *s = &c->shapes[no];
    const CatColumnDef *cols = &cat_column_defs[c->columns[no].first];
    unsigned n = c->columns[no].n;
    ASSERT(n <= CAT_COLUMNS_MAX && c->indexes[no].n <= CAT_TABLE_INDEXES_MAX);
    for (unsigned i = 0; i < n; i++) {
        s->types[i] = column_type(&cols[i]);
        s->columns[i] = (HeapColumn){.width = (uint8_t)width_of_phys(s->types[i].phys), .fill = heap_null()};
    }
    s->layout = (HeapLayout){.id = 1, .n_columns = (uint16_t)n, .columns = s->columns};
    s->layouts[0] = &s->layout;
    s->shape = (HeapShape){.layouts = s->layouts, .n_layouts = 1};
    for (unsigned x = 0; x < c->indexes[no].n; x++) {
        const CatIndexDef *d = &cat_index_defs[c->indexes[no].first + x];
        for (unsigned k = 0; k < d->n_keys; k++) {
            uint16_t at = (uint16_t)(d->keys[k] - 1);
            s->keys[x][k] = (CatKeyColumn){.type = s->types[at], .attnum = (int16_t)(at + 1), .physical = at};
        }
    }
}

STATUS shapes_init(Catalog *c, Error *err)
{
    cat_spans(c->columns, c->indexes);
    for (unsigned t = 0; t < CAT_TABLE_COUNT; t++) {
        shape_init(c, (CatTableNo)t);
        for (unsigned x = 0; x < c->indexes[t].n; x++) {
            for (unsigned k = 0; k < cat_index_defs[c->indexes[t].first + x].n_keys; k++) {
                if (!type_has_key(c->shapes[t].keys[x][k].type.oid)) {
                    return err_set(err, ST_INTERNAL, "index %s has no key for type %u",
                                   cat_index_defs[c->indexes[t].first + x].name, c->shapes[t].keys[x][k].type.oid);
                }
            }
        }
    }
    return ST_OK;
}

/* ---- handles ---- */

/* Opens what is not open yet. Two threads may do it at once: the second one's handle is closed again. */
STATUS table_handles(Ctx *cx, Catalog *c, CatDatabase *db, CatTableNo no, CatTable **out_table)
{
    CatTable *tab = &db->tables[no];
    if (atomic_load_explicit(&tab->heap, memory_order_acquire) == NULL) {
        TxnTable *heap = NULL, *none = NULL;
        Status st = c->stale_format != 0 ? database_find_late(cx, c, db, no) : ST_OK;
        st = st == ST_OK ? txn_table_open(cx, c->ts, tab->storage.object, &heap) : st;
        if (st != ST_OK) {
            err_context(cx->err, "opening catalog table \"%s\"", cat_table_defs[no].name);
            return st;
        }
        txn_table_set_relation(heap, db->oid, cat_table_defs[no].oid, cat_table_defs[no].name);
        if (!atomic_compare_exchange_strong(&tab->heap, &none, heap)) {
            txn_table_close(heap);
        }
    }
    for (unsigned x = 0; x < c->indexes[no].n; x++) {
        if (atomic_load_explicit(&tab->index[x], memory_order_acquire) == NULL) {
            BTree *tree, *none = NULL;
            const char *name = cat_index_defs[c->indexes[no].first + x].name;
            Status st = btree_open(cx, txn_store(c->ts),
                                   (BTreeRef){tab->index_storage[x].object, tab->index_storage[x].root}, &tree);
            if (st != ST_OK) {
                err_context(cx->err, "opening catalog index \"%s\"", name);
                return st;
            }
            object_set_name(btree_object(tree), "index", name);
            if (c->shapes[no].keys[x][0].type.oid == OID_OID) { /* new objects have the highest OIDs */
                btree_expect_ascending(tree);
            }
            if (!atomic_compare_exchange_strong(&tab->index[x], &none, tree)) {
                btree_close(tree);
            }
        }
    }
    *out_table = tab;
    return ST_OK;
}

void database_free(Catalog *c, CatDatabase *db)
{
    if (db == NULL) {
        return;
    }
    for (unsigned t = 0; t < CAT_TABLE_COUNT; t++) {
        TxnTable *heap = atomic_load_explicit(&db->tables[t].heap, memory_order_relaxed);
        if (heap != NULL) {
            txn_table_close(heap);
        }
        for (unsigned x = 0; x < CAT_TABLE_INDEXES_MAX; x++) {
            btree_close(atomic_load_explicit(&db->tables[t].index[x], memory_order_relaxed));
        }
    }
    mem_free(c->budget, db, sizeof *db);
}

/* Reads inside a load share its snapshot (load_consistently). */
static TxnFresh view_fresh(CatView *v)
{
    return v->fresh == 0 ? txn_fresh_begin(v->txn) : (TxnFresh){0};
}

static void view_fresh_end(CatView *v, TxnFresh f)
{
    if (v->fresh == 0) {
        txn_fresh_end(v->txn, f);
    }
}

static STATUS view_table(Ctx *cx, CatView *v, CatTableNo no, CatTable **out_table)
{
    CatDatabase *db = cat_table_defs[no].shared ? v->catalog->shared : v->db;
    ASSERT(v->txn != NULL);
    if (db == NULL) { /* The session serves a client whose database is in another group. */
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "catalog %s cannot be used outside of its database's group",
                       cat_table_defs[no].name);
    }
    return table_handles(cx, v->catalog, db, no, out_table);
}

/* ---- keys ---- */

/* Stored keys of this type include its bounds, which do not count in comparisons. So no scan seeks by it (scan_bound.c). */
static void put_oidvector_key(const void *value, StrBuf *out)
{
    ArrayView vector;
    array_view(value, &vector);
    for (int shift = 24; shift >= 0; shift -= 8) {
        strbuf_putc(out, (char)(vector.n >> shift));
    }
    type_key(&(ValueType){.oid = OID_OID_ARRAY, .typmod = -1, .phys = P_STR}, value, out);
}

void cat_key_append(const CatKeyColumn *c, const HeapValue *value, StrBuf *out)
{
    if (value->state == HEAP_NULL) {
        strbuf_putc(out, c->nulls_first ? 0 : 2);
        return;
    }
    ASSERT(value->state == HEAP_PRESENT);
    if (UNLIKELY(c->narrow_bytes != 0)) {
        narrow_key_append(c, value, out);
        return;
    }
    strbuf_putc(out, 1);
    size_t from = out->len;
    uint64_t aligned[2] VALUE_ALIGNED; /* as types expects of every value; a HeapValue is aligned to 8 bytes only */
    memcpy(aligned, value->bytes, sizeof aligned);
    if (UNLIKELY(c->type.oid == OID_OIDVECTOR)) {
        put_oidvector_key(aligned, out);
    } else {
        type_key(&c->type, aligned, out);
    }
    for (size_t i = from; c->desc && !out->failed && i < out->len; i++) {
        out->p[i] = (char)~out->p[i];
    }
}

static STATUS make_key(Ctx *cx, const CatKeyColumn *cols, const HeapValue *const *values, unsigned n, StrBuf *sb)
{
    strbuf_reset(sb);
    for (unsigned k = 0; k < n; k++) {
        cat_key_append(&cols[k], values[k], sb);
    }
    return sb->failed ? ctx_nomem(cx, sb->len) : ST_OK;
}

static BTreeBytes bytes_of(const StrBuf *sb)
{
    return (BTreeBytes){(const uint8_t *)sb->p, (uint32_t)sb->len};
}

/* ---- reading ---- */

typedef struct RowList {
    VEC(CatRow) rows;
    Arena tmp; /* what one fetch needs: a page of room for strings */
    uint32_t last; /* of cat_find_last; 0 = all rows, forward */
    bool only_counts;
    const CatOids *ending_in; /* of cat_find_ending_in; NULL = all rows */
    CatRowVisit *visit;       /* of cat_find_each, which leaves `rows` empty */
    void *arg;
    uint64_t n_entries; /* of the index, whether their rows are visible or not */
} RowList;

/* Copies the strings of a row read with the scratch arena to where they are to live. */
static STATUS keep_row(Ctx *cx, Ctx *sub, Txn *t, TxnTable *heap, const CatShape *s, const HeapValue *from,
                       HeapValue **out)
{
    unsigned n = s->layout.n_columns;
    HeapValue *to = arena_alloc(cx->arena, n * sizeof *to);
    if (to == NULL) {
        return ctx_nomem(cx, n * sizeof *to);
    }
    memcpy(to, from, n * sizeof *to);
    for (unsigned i = 0; i < n; i++) {
        if (s->columns[i].width != HEAP_STRING || to[i].state == HEAP_NULL) {
            continue;
        }
        if (to[i].state == HEAP_OVERFLOW) {
            Status st = txn_fetch_overflow(sub, t, heap, &to[i], cx->arena);
            if (st != ST_OK) {
                return st;
            }
        } else if (to[i].view.len > HEAP_VIEW_INLINE) {
            char *p = arena_copy(cx->arena, to[i].view.ptr, to[i].view.len);
            if (p == NULL) {
                return ctx_nomem(cx, to[i].view.len);
            }
            to[i].view = heap_view(p, to[i].view.len);
        }
    }
    *out = to;
    return ST_OK;
}

static const uint16_t all_columns[CAT_COLUMNS_MAX] = {0,  1,  2,  3,  4,  5,  6,  7,  8,  9,  10, 11, 12, 13,
                                                      14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27,
                                                      28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39};

static STATUS fetch_row(Ctx *cx, CatView *v, CatTable *tab, const CatShape *s, Tid tid, Arena *tmp, CatRow *out,
                        bool *out_found)
{
    HeapValue values[CAT_COLUMNS_MAX];
    Ctx sub = *cx;
    sub.arena = tmp;
    ArenaMark mark = arena_mark(tmp);
    Status st = txn_fetch(&sub, v->txn, tab->heap, &s->shape, tid, all_columns, s->layout.n_columns, values, out_found);
    if (st == ST_OK && *out_found) {
        out->tid = tid;
        st = keep_row(cx, &sub, v->txn, tab->heap, s, values, &out->values);
    }
    arena_rewind(tmp, mark);
    return st;
}

enum { FIND_BATCH = 64 };

/* Adds the row of an index entry to the list or visits it, if the snapshot sees the row. */
static STATUS take_row(Ctx *cx, CatView *v, CatTable *tab, const CatShape *s, Tid tid, RowList *list)
{
    const ArenaMark mark = arena_mark(cx->arena);
    CatRow row;
    bool found;
    TRY(fetch_row(cx, v, tab, s, tid, &list->tmp, &row, &found));
    if (!found) {
        return ST_OK;
    }
    if (list->visit == NULL) {
        return VEC_PUSH(&list->rows, row) ? ST_OK : ctx_nomem(cx, sizeof row);
    }
    const Status st = list->visit(list->arg, cx, &row);
    arena_rewind(cx->arena, mark);
    return st;
}

static STATUS collect(Ctx *cx, CatView *v, CatTable *tab, const CatShape *s, BTreeCursor *cur, RowList *list)
{
    Tid tids[FIND_BATCH];
    for (;;) {
        BTreeBatch b = {.tids = tids, .max = FIND_BATCH};
        TRY(btree_cursor_next(cx, cur, &b));
        TRY(txn_snapshot_check(cx, v->txn));
        if (b.n == 0) {
            return ST_OK;
        }
        list->n_entries += b.n;
        for (uint32_t i = 0; i < b.n && !list->only_counts; i++) {
            TRY(take_row(cx, v, tab, s, tids[i], list));
            if (list->last > 0 && list->rows.n == list->last) {
                return ST_OK;
            }
        }
        TRY(ctx_poll(cx));
    }
}

/* Returns the last column of a key, which is an OID. */
static Oid last_oid(BTreeBytes key)
{
    ASSERT(key.len > sizeof(Oid));
    return load_be32(key.p + key.len - sizeof(Oid));
}

/* Returns the least of the OIDs that is not below `from`, or UINT64_MAX if there is none. */
static uint64_t next_among(const CatOids *oids, Oid from)
{
    uint64_t next = UINT64_MAX;
    for (unsigned i = 0; i < oids->n; i++) {
        if (oids->v[i] >= from && oids->v[i] < next) {
            next = oids->v[i];
        }
    }
    return next;
}

/*
 * Returns whether the entries after the batch are worth skipping: all of its own differ only in their last column, and
 * the last of them is not wanted. *out_lower is then where the scan goes on, and points into the batch.
 */
static bool find_skip(BTreeBatch *b, const CatOids *wanted, BTreeBound *out_lower)
{
    const BTreeBytes first = btree_batch_entry(b, 0).key, last = btree_batch_entry(b, b->n - 1).key;
    const uint32_t prefix_bytes = last.len - (uint32_t)sizeof(Oid);
    const uint64_t next = next_among(wanted, last_oid(last));
    const bool has_one_prefix = first.len == last.len && memcmp(first.p, last.p, prefix_bytes) == 0;
    if (b->n < b->max || !has_one_prefix || next == last_oid(last)) {
        return false;
    }
    if (next == UINT64_MAX) {
        *out_lower = (BTreeBound){.edge = BTREE_EXCLUSIVE, .prefix = true, .key = {last.p, prefix_bytes}};
    } else {
        store_be32(b->bytes + b->items[b->n - 1].key_at + prefix_bytes, (Oid)next);
        *out_lower = (BTreeBound){.edge = BTREE_INCLUSIVE, .key = last};
    }
    return true;
}

/* Collects the rows of list->ending_in. It replaces *io_cursor whenever it skips. */
static STATUS collect_ending_in(Ctx *cx, CatView *v, CatTable *tab, const CatShape *s, BTree *tree, BTreeRange range,
                                BTreeCursor **io_cursor, RowList *list)
{
    enum { SKIP_BATCH = 16 };
    Tid tids[SKIP_BATCH];
    BTreeItem items[SKIP_BATCH];
    uint8_t bytes[BTREE_ENTRY_MAX];
    for (;;) {
        BTreeBatch b = {.tids = tids, .items = items, .bytes = bytes, .max = SKIP_BATCH, .bytes_max = sizeof bytes};
        TRY(btree_cursor_next(cx, *io_cursor, &b));
        TRY(txn_snapshot_check(cx, v->txn));
        if (b.n == 0) {
            return ST_OK;
        }
        for (uint32_t i = 0; i < b.n; i++) {
            const Oid oid = last_oid(btree_batch_entry(&b, i).key);
            if (next_among(list->ending_in, oid) == oid) {
                TRY(take_row(cx, v, tab, s, tids[i], list));
            }
        }
        if (find_skip(&b, list->ending_in, &range.lower)) {
            btree_cursor_close(*io_cursor);
            *io_cursor = NULL;
            TRY(btree_cursor_open(cx, tree, &range, io_cursor));
        }
        TRY(ctx_poll(cx));
    }
}

static STATUS find_rows(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys, RowList *list)
{
    const CatIndexDef *d = &cat_index_defs[index];
    const CatShape *s = &v->catalog->shapes[d->table];
    unsigned x = (unsigned)index - v->catalog->indexes[d->table].first;
    const HeapValue *parts[CAT_KEYS_MAX];
    CatTable *tab;
    BTreeCursor *cur = NULL;
    StrBuf key;
    ASSERT(n_keys <= d->n_keys);
    note_rows_read(v, d, keys, list->last > 0 ? 1 : n_keys);
    strbuf_init(&key, cx->budget);
    for (unsigned k = 0; k < n_keys; k++) {
        parts[k] = &keys[k];
    }
    Status st = view_table(cx, v, (CatTableNo)d->table, &tab);
    if (st == ST_OK && list->last > 0) {
        st = make_key(cx, s->keys[x], parts, 1, &key);
    }
    const size_t first_key_bytes = key.len;
    if (st == ST_OK) {
        strbuf_reset(&key);
        st = make_key(cx, s->keys[x], parts, n_keys, &key);
    }
    if (st == ST_OK) {
        /* A key is no prefix of another one's, so all entries that begin with these bytes have these columns. */
        BTreeBound b = {.edge = n_keys > 0 ? BTREE_INCLUSIVE : BTREE_UNBOUNDED, .prefix = true, .key = bytes_of(&key)};
        BTreeRange range = {.lower = b, .upper = b, .backward = list->last > 0};
        range.lower.key.len = (uint32_t)(range.backward ? first_key_bytes : key.len);
        st = btree_cursor_open(cx, tab->index[x], &range, &cur);
        if (st == ST_OK) {
            st = list->ending_in != NULL ? collect_ending_in(cx, v, tab, s, tab->index[x], range, &cur, list)
                                         : collect(cx, v, tab, s, cur, list);
        }
    }
    btree_cursor_close(cur);
    strbuf_done(&key);
    return st;
}

STATUS cat_count_entries(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys, uint64_t *out_n)
{
    RowList list = {.only_counts = true};
    TxnFresh fresh = view_fresh(v);
    const Status st = find_rows(cx, v, index, keys, n_keys, &list);
    view_fresh_end(v, fresh);
    *out_n = list.n_entries;
    return st;
}

STATUS cat_find(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys, CatRowSet *out_rows)
{
    return cat_find_last(cx, v, index, keys, n_keys, 0, out_rows);
}

/* Runs the search that `list` describes. `out_rows` may be NULL. */
static STATUS search(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys, RowList *list,
                     CatRowSet *out_rows)
{
    list->rows.budget = cx->budget;
    arena_init(&list->tmp, cx->budget, 4 * PAGE_BYTES);
    TxnFresh fresh = view_fresh(v);
    Status st = find_rows(cx, v, index, keys, n_keys, list);
    view_fresh_end(v, fresh);
    if (st == ST_OK && out_rows != NULL) {
        const size_t bytes = list->rows.n * sizeof(CatRow);
        CatRow *rows = arena_copy(cx->arena, list->rows.v != NULL ? (void *)list->rows.v : (void *)"", bytes);
        if (rows == NULL) {
            st = ctx_nomem(cx, bytes);
        } else {
            *out_rows = (CatRowSet){rows, (uint32_t)list->rows.n};
        }
    }
    VEC_DONE(&list->rows);
    arena_done(&list->tmp);
    return st;
}

STATUS cat_find_last(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys, uint32_t limit,
                     CatRowSet *out_rows)
{
    return search(cx, v, index, keys, n_keys, &(RowList){.last = limit}, out_rows);
}

Status cat_find_each(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys, CatRowVisit *visit,
                     void *arg)
{
    return search(cx, v, index, keys, n_keys, &(RowList){.visit = visit, .arg = arg}, NULL);
}

Status cat_find_ending_in(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys, CatOids last,
                          CatRowSet *out_rows)
{
    const CatIndexDef *d = &cat_index_defs[index];
    ASSERT(n_keys < d->n_keys && v->catalog->shapes[d->table].types[d->keys[d->n_keys - 1] - 1].oid == OID_OID);
    return search(cx, v, index, keys, n_keys, &(RowList){.ending_in = &last}, out_rows);
}

STATUS cat_find_one(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys, CatRow *out_row)
{
    CatRowSet set;
    Status st = cat_find(cx, v, index, keys, n_keys, &set);
    if (st == ST_OK && set.n > 1) {
        return err_set(cx->err, ST_INDEX_CORRUPTED, "several rows of \"%s\" have the same key of \"%s\"",
                       cat_table_defs[cat_index_defs[index].table].name, cat_index_defs[index].name);
    }
    if (st == ST_OK) {
        *out_row = set.n == 1 ? set.rows[0] : (CatRow){.values = NULL};
    }
    return st;
}

/* The rows of one page; their TIDs are collected first, because `fn` may change the table. */
static STATUS page_tids(Ctx *cx, CatView *v, CatTable *tab, const CatShape *s, uint32_t ordinal, Tid *tids,
                        uint32_t *out_n, bool *out_more)
{
    HeapBatch b = {.strings = NULL};
    uint64_t recheck[HEAP_WORDS_MAX] = {0};
    Status st = txn_scan_page(cx, v->txn, tab->heap, &s->shape, ordinal, NULL, 0, NULL, 0, &b, tids, recheck, out_more);
    *out_n = b.n_rows;
    return st;
}

/* Visits the rows of the pages from `first` on and before `end`. */
static STATUS scan_pages(Ctx *cx, CatView *v, CatTableNo no, uint32_t first, uint32_t end, CatRowVisit *fn, void *arg,
                         bool *out_more)
{
    const CatShape *s = &v->catalog->shapes[no];
    CatTable *tab;
    Arena tmp;
    bool more = true;
    catalog_note_scan(v, no);
    Status st = view_table(cx, v, no, &tab);
    if (st != ST_OK) {
        return st;
    }
    arena_init(&tmp, cx->budget, 4 * PAGE_BYTES);
    Tid *tids = arena_alloc(&tmp, HEAP_SLOTS_MAX * sizeof *tids);
    st = tids != NULL ? ST_OK : ctx_nomem(cx, HEAP_SLOTS_MAX * sizeof *tids);
    TxnFresh fresh = view_fresh(v);
    for (uint32_t ordinal = first; st == ST_OK && more && ordinal < end; ordinal++) {
        uint32_t n = 0;
        st = page_tids(cx, v, tab, s, ordinal, tids, &n, &more);
        for (uint32_t i = 0; st == ST_OK && i < n; i++) {
            CatRow row;
            bool found;
            ArenaMark mark = arena_mark(cx->arena);
            st = fetch_row(cx, v, tab, s, tids[i], &tmp, &row, &found);
            if (st == ST_OK && found) {
                st = fn(arg, cx, &row);
            }
            arena_rewind(cx->arena, mark);
        }
        if (st == ST_OK) {
            st = ctx_poll(cx);
        }
    }
    view_fresh_end(v, fresh);
    arena_done(&tmp);
    *out_more = more;
    return st;
}

STATUS cat_scan(Ctx *cx, CatView *v, CatTableNo no, Status (*fn)(void *arg, Ctx *cx, const CatRow *row), void *arg)
{
    bool more = false;
    return scan_pages(cx, v, no, 0, UINT32_MAX, fn, arg, &more);
}

Status cat_scan_page(Ctx *cx, CatView *v, CatTableNo no, uint32_t page, CatRowVisit *visit, void *arg, bool *out_more)
{
    return scan_pages(cx, v, no, page, page + 1, visit, arg, out_more);
}

/* ---- writing ---- */

static STATUS insert_entries(Ctx *cx, Catalog *c, Txn *t, CatTable *tab, CatTableNo no, const HeapValue *values,
                             Tid tid)
{
    const CatShape *s = &c->shapes[no];
    Status st = ST_OK;
    StrBuf key;
    strbuf_init(&key, cx->budget);
    for (unsigned x = 0; st == ST_OK && x < c->indexes[no].n; x++) {
        const CatIndexDef *d = &cat_index_defs[c->indexes[no].first + x];
        const HeapValue *parts[CAT_KEYS_MAX];
        Tid other;
        for (unsigned k = 0; k < d->n_keys; k++) {
            parts[k] = &values[s->keys[x][k].physical];
        }
        st = make_key(cx, s->keys[x], parts, d->n_keys, &key);
        if (st == ST_OK) {
            st = txn_index_insert(cx, t, tab->index[x], tab->heap, bytes_of(&key), tid, (BTreeBytes){NULL, 0},
                                  d->unique, &other);
        }
        if (st == ST_UNIQUE_VIOLATION) {
            (void)err_set(cx->err, st, "duplicate key value violates unique constraint \"%s\"", d->name);
            err_object(cx->err, "pg_catalog", cat_table_defs[no].name, NULL, d->name);
            err_routine(cx->err, "_bt_check_unique");
        }
    }
    strbuf_done(&key);
    return st;
}

/* Inserts with index entries. No command change. */
static STATUS table_insert(Ctx *cx, Catalog *c, Txn *t, CatTable *tab, CatTableNo no, const HeapValue *values)
{
    Tid tid;
    for (unsigned i = 0; i < c->columns[no].n; i++) {
        ASSERT(values[i].state != HEAP_NULL || !cat_column_defs[c->columns[no].first + i].not_null);
    }
    Status st = txn_insert(cx, t, tab->heap, &c->shapes[no].shape, values, &tid);
    return st == ST_OK ? insert_entries(cx, c, t, tab, no, values, tid) : st;
}

/* Rows that are objects of the cache are noted here, whoever changes them; relations have parts in many tables: ddl_*.c. */
static STATUS note_object(Ctx *cx, CatView *v, CatTableNo no, const HeapValue *values, TapeWrite how)
{
    static const struct {
        uint8_t table, kind, name;
    } objects[] = {{CAT_pg_namespace, CAT_SCHEMA, pg_namespace_nspname},
                   {CAT_pg_authid, CAT_ROLE, pg_authid_rolname},
                   {CAT_pg_database, CAT_DATABASE, pg_database_datname},
                   {CAT_pg_type, CAT_TYPE, pg_type_typname}};
    if (UNLIKELY(catalog_view_is_placed(v)) && v->oid_tape == NULL) {
        TRY(catalog_check_local_write(cx, v, no));
    }
    Status told = v->observer != NULL ? v->observer->written(v->observer, cx, no, values, how == TAPE_INSERT) : ST_OK;
    told = told == ST_OK && v->oid_tape != NULL ? tape_note_row(cx, v, no, values, how) : told;
    told = told == ST_OK ? note_row_written(cx, v, no, values) : told;
    if (told != ST_OK) {
        return told;
    }
    if (no == CAT_pg_authid || no == CAT_pg_auth_members || no == CAT_rdb_membership) {
        const CatKey memberships = memberships_key();
        TRY(cat_changed(cx, v, &memberships));
    }
    if (no == CAT_pg_proc || no == CAT_pg_operator || no == CAT_pg_cast) {
        return routine_note_change(cx, v, no, values);
    }
    for (unsigned i = 0; i < ARRAY_LEN(objects); i++) {
        if (objects[i].table == no) {
            CatKind kind = (CatKind)objects[i].kind;
            Oid schema = kind == CAT_TYPE ? cat_get_oid(&values[pg_type_typnamespace]) : 0;
            CatKey by_oid = object_key(v, kind, cat_get_oid(&values[0]), (Str){NULL, 0});
            CatKey by_name = object_key(v, kind, schema, cat_get_str(&values[objects[i].name]));
            v->used_temp |= v->temp != 0 && v->temp == (kind == CAT_SCHEMA ? by_oid.oid : schema);
            Status st = cat_changed(cx, v, &by_oid);
            return st == ST_OK ? cat_changed(cx, v, &by_name) : st;
        }
    }
    return ST_OK;
}

STATUS cat_insert(Ctx *cx, CatView *v, CatTableNo no, const HeapValue *values)
{
    CatTable *tab;
    TRY(watch_note_write(cx, v, no, NULL, values));
    Status st = note_object(cx, v, no, values, TAPE_INSERT);
    if (st == ST_OK) {
        st = view_table(cx, v, no, &tab);
    }
    if (st == ST_OK) {
        TxnFresh fresh = txn_fresh_begin(v->txn);
        st = table_insert(cx, v->catalog, v->txn, tab, no, values);
        txn_next_command(v->txn);
        txn_fresh_end(v->txn, fresh);
    }
    TRY(st);
    TRY(shared_depend_follow(cx, v, no, NULL, values));
    return v->creating_extension != 0 ? members_note_insert(cx, v, no, values) : ST_OK;
}

static STATUS row_result(Ctx *cx, TxnRowResult r)
{
    return r == TXN_ROW_OK ? ST_OK : err_set(cx->err, ST_SERIALIZATION_FAILURE, "tuple concurrently updated");
}

static bool in_an_index(const Catalog *c, CatTableNo no, unsigned column)
{
    for (unsigned x = 0; x < c->indexes[no].n; x++) {
        const CatIndexDef *d = &cat_index_defs[c->indexes[no].first + x];
        for (unsigned k = 0; k < d->n_keys; k++) {
            if (d->keys[k] == column + 1) {
                return true;
            }
        }
    }
    return false;
}

/* Columns that differ, and whether the row can stay where it is. */
static unsigned changed_columns(const Catalog *c, CatTableNo no, const HeapValue *a, const HeapValue *b,
                                uint16_t *out_columns, HeapValue *out_values, bool *out_keyed)
{
    const CatShape *s = &c->shapes[no];
    unsigned n = 0;
    *out_keyed = false;
    for (uint16_t i = 0; i < s->layout.n_columns; i++) {
        bool same =
            a[i].state == b[i].state && (a[i].state == HEAP_NULL || heap_value_eq(s->columns[i].width, &a[i], &b[i]));
        if (!same) {
            out_columns[n] = i;
            out_values[n++] = b[i];
            *out_keyed = *out_keyed || in_an_index(c, no, i);
        }
    }
    return n;
}

static STATUS update_row(Ctx *cx, CatView *v, CatTable *tab, CatTableNo no, const CatRow *row, const HeapValue *values)
{
    const CatShape *s = &v->catalog->shapes[no];
    uint16_t columns[CAT_COLUMNS_MAX];
    HeapValue changed[CAT_COLUMNS_MAX];
    TxnRowResult r = TXN_ROW_OK;
    Tid tid;
    bool keyed, no_room = false;
    unsigned n = changed_columns(v->catalog, no, row->values, values, columns, changed, &keyed);
    if (n == 0) {
        return ST_OK;
    }
    if (!keyed) {
        Status st = txn_update(cx, v->txn, tab->heap, &s->shape, row->tid, columns, changed, n, (TxnSeen){TS_NONE}, &r,
                               &tid, &no_room);
        if (st != ST_OK || !no_room) {
            return st == ST_OK ? row_result(cx, r) : st;
        }
    }
    Status st = txn_move(cx, v->txn, tab->heap, &s->shape, row->tid, values, TXN_UPDATE, (TxnSeen){TS_NONE}, &r, &tid);
    if (st == ST_OK) {
        st = row_result(cx, r);
    }
    return st == ST_OK ? insert_entries(cx, v->catalog, v->txn, tab, no, values, tid) : st;
}

STATUS cat_update(Ctx *cx, CatView *v, CatTableNo no, const CatRow *row, const HeapValue *values)
{
    CatTable *tab;
    TRY(watch_note_write(cx, v, no, row->values, values));
    Status st = note_object(cx, v, no, row->values, TAPE_UPDATE);
    if (st == ST_OK) {
        st = note_object(cx, v, no, values, TAPE_UPDATE);
    }
    if (st == ST_OK) {
        st = view_table(cx, v, no, &tab);
    }
    if (st == ST_OK) {
        TxnFresh fresh = txn_fresh_begin(v->txn);
        st = update_row(cx, v, tab, no, row, values);
        txn_next_command(v->txn);
        txn_fresh_end(v->txn, fresh);
    }
    TRY(st);
    TRY(shared_depend_follow(cx, v, no, row->values, values));
    return v->creating_extension != 0 ? members_note_update(cx, v, no, row->values, values) : ST_OK;
}

STATUS cat_set(Ctx *cx, CatView *v, CatTableNo no, const CatRow *row, const CatSet *sets, unsigned n)
{
    HeapValue now[CAT_COLUMNS_MAX];
    memcpy(now, row->values, v->catalog->columns[no].n * sizeof *now);
    for (unsigned i = 0; i < n; i++) {
        now[sets[i].column] = sets[i].value;
    }
    return cat_update(cx, v, no, row, now);
}

STATUS cat_renew(Ctx *cx, CatView *v, CatTableNo no, CatIndexNo index, const HeapValue *keys, unsigned n_keys, unsigned column)
{
    CatRow row;
    HeapValue before[CAT_COLUMNS_MAX];
    TRY(cat_find_one(cx, v, index, keys, n_keys, &row));
    ASSERT(row.values != NULL && row.values[column].state != HEAP_NULL);
    const HeapValue *values = row.values;
    memcpy(before, values, v->catalog->columns[no].n * sizeof *before);
    before[column].state = HEAP_NULL; /* so that the column counts as changed */
    row.values = before;
    return cat_update(cx, v, no, &row, values);
}

void cat_blank(const CatView *v, CatTableNo no, HeapValue *out_values)
{
    for (unsigned i = 0; i < v->catalog->columns[no].n; i++) {
        bool nullable = !cat_column_defs[v->catalog->columns[no].first + i].not_null;
        out_values[i] = nullable ? heap_null() : cat_oid(0);
    }
}

STATUS cat_delete(Ctx *cx, CatView *v, CatTableNo no, const CatRow *row)
{
    CatTable *tab;
    TxnRowResult r;
    Tid tid;
    TRY(watch_note_write(cx, v, no, row->values, NULL));
    Status st = note_object(cx, v, no, row->values, TAPE_DELETE);
    if (st == ST_OK) {
        st = view_table(cx, v, no, &tab);
    }
    if (st == ST_OK) {
        TxnFresh fresh = txn_fresh_begin(v->txn);
        st = txn_delete(cx, v->txn, tab->heap, row->tid, (TxnSeen){TS_NONE}, &r, &tid);
        txn_next_command(v->txn);
        txn_fresh_end(v->txn, fresh);
        if (st == ST_OK) {
            st = row_result(cx, r);
        }
    }
    return st == ST_OK ? shared_depend_follow(cx, v, no, row->values, NULL) : st;
}

STATUS delete_where(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys)
{
    CatRowSet set;
    Status st = cat_find(cx, v, index, keys, n_keys, &set);
    for (uint32_t i = 0; st == ST_OK && i < set.n; i++) {
        st = cat_delete(cx, v, (CatTableNo)cat_index_defs[index].table, &set.rows[i]);
    }
    return st;
}

/* ---- transactions of the catalog's own ---- */

STATUS internal_begin(Ctx *cx, Catalog *c, Oid database, CatView *out_view)
{
    Txn *t;
    Status st = catalog_view_init(cx, c, database, OID_ADMIN, out_view);
    if (st != ST_OK) {
        return st;
    }
    st = txn_begin(cx, c->ts, TXN_READ_COMMITTED, false, 0, &t);
    if (st == ST_OK) {
        txn_statement(t);
        catalog_view_begin(out_view, t);
        guard_hold(); /* no session would roll this transaction back */
    }
    return st;
}

STATUS internal_end(Ctx *cx, CatView *v, Status so_far)
{
    Lsn gate;
    if (so_far == ST_OK) {
        so_far = catalog_commit(cx, v, &gate);
    }
    if (so_far != ST_OK && v->txn != NULL) {
        (void)catalog_abort(cx, v);
    }
    catalog_view_done(v);
    guard_release();
    return so_far;
}
