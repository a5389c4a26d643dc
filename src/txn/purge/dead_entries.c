/*
 * txn/purge/dead_entries.c: removing the index entries of a table's dead rows.
 *
 * Key idea: there are two ways, and both change each leaf once. When few rows are dead, their keys are made again and sorted. When many
 * are, every index is read through for their addresses, which needs neither rows nor keys.
 *
 * G3  Where a key that must be there is not found or cannot be made any more, the row is unsure, and that index is searched
 *     for its address before its slot is freed.
 */
#include "access/btree/btree_remove.h"
#include "base/try.h"
#include "storage/pool/damage.h"
#include "txn/purge/dead_rows.h"

/* ---- by addresses ---- */

/* For each page a bitmap of slots. The generation is left out: an entry with the slot of a row in use is that row's (N1). */
typedef struct Addresses {
    TxnSystem *ts;
    const U64Map *only; /* the object ids of the indexes to read; NULL = all */
    U64Map pages;       /* to the place of its bitmap << 8 | the number of its words */
    VEC(uint64_t) words;
} Addresses;

/* Rows come in ascending order, so only the last bitmap grows. */
static bool add_address(Addresses *a, Tid tid)
{
    const unsigned slot = tid_slot(tid);
    uint64_t place = a->words.n << 8;
    (void)u64map_get(&a->pages, tid_page(tid).v, &place);
    for (; (place & 0xff) <= slot / 64; place++) {
        if (!VEC_PUSH(&a->words, 0)) {
            return false;
        }
    }
    a->words.v[(place >> 8) + slot / 64] |= UINT64_C(1) << (slot % 64);
    return u64map_put(&a->pages, tid_page(tid).v, place);
}

static bool has_address(const void *arg, Tid tid)
{
    const Addresses *a = arg;
    const unsigned slot = tid_slot(tid);
    uint64_t place;
    return u64map_get(&a->pages, tid_page(tid).v, &place) && slot / 64 < (place & 0xff) &&
           (a->words.v[(place >> 8) + slot / 64] >> (slot % 64) & 1) != 0;
}

static Status sweep_index(void *arg, Ctx *cx, BTree *index)
{
    Addresses *a = arg;
    if (a->only != NULL) {
        if (!u64map_get(a->only, btree_ref(index).object.id.v, &(uint64_t){0})) {
            return ST_OK;
        }
        atomic_fetch_add_explicit(&a->ts->index_sweeps, 1, memory_order_relaxed);
        pace_batch_ignore(&a->ts->pace);
    }
    return btree_remove_by_tid(cx, index, has_address, a);
}

static bool is_confirmed(const DeadRow *row)
{
    return (row->state & DEAD_CONFIRMED) != 0;
}

static Status remove_by_addresses(Ctx *cx, const DeadTable *d, const U64Map *only)
{
    TxnSystem *ts = d->pg->ts;
    Addresses a = {.ts = ts, .only = only, .words = {.budget = ts->budget}};
    Status st = ST_OK;
    u64map_init(&a.pages, ts->budget);
    for (size_t i = 0; st == ST_OK && i < d->n; i++) {
        if (is_confirmed(&d->rows[i]) && !add_address(&a, d->rows[i].tid)) {
            st = ctx_nomem(cx, sizeof(uint64_t));
        }
    }
    if (st == ST_OK && a.words.n > 0 && ts->hooks.indexes != NULL) {
        st = ts->hooks.indexes(ts->hooks.arg, cx, sweep_index, &a);
    }
    u64map_done(&a.pages);
    VEC_DONE(&a.words);
    return st;
}

Status dead_entries_of_unsure(Ctx *cx, const DeadTable *d)
{
    const Status st = remove_by_addresses(cx, d, d->unsure);
    for (size_t i = 0; status_is_damage(st) && i < d->n; i++) {
        if (is_confirmed(&d->rows[i])) {
            TRY(dead_row_survive(cx, d, &d->rows[i], st));
        }
    }
    return status_is_damage(st) ? ST_OK : st;
}

/* ---- by keys ---- */

typedef struct IndexKeys {
    BTree *tree;
    EntryList list; /* marked: the entry must be found */
} IndexKeys;

typedef struct Keys {
    const DeadTable *d;
    DeadRow *row; /* whose keys are being made */
    VEC(IndexKeys) indexes;
    size_t last; /* the index that was named last; each row names them in the same order */
    size_t bytes;
} Keys;

static DeadRow *row_at(const DeadTable *d, Tid tid)
{
    size_t low = 0, high = d->n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (d->rows[middle].tid.v >> 8 < tid.v >> 8) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    while (low + 1 < d->n && d->rows[low + 1].tid.v >> 8 == tid.v >> 8 && d->rows[low].state == 0) {
        low++; /* of a row that is listed twice only one copy is confirmed */
    }
    ASSERT(low < d->n && d->rows[low].tid.v >> 8 == tid.v >> 8);
    return &d->rows[low];
}

static Status note_missing(Ctx *cx, const DeadTable *d, BTree *index, Tid tid, bool must_be_found)
{
    atomic_fetch_add_explicit(&d->pg->ts->missing_entries, 1, memory_order_relaxed);
    if (!must_be_found) {
        return ST_OK;
    }
    row_at(d, tid)->state |= DEAD_UNSURE;
    return u64map_put(d->unsure, btree_ref(index).object.id.v, (uintptr_t)index) ? ST_OK : ctx_nomem(cx, sizeof(ObjId));
}

/* An entry whose leaf is damaged keeps its row. */
static Status remove_from(Ctx *cx, const DeadTable *d, IndexKeys *x)
{
    const ListedEntry *entries = x->list.entries.v;
    entry_list_sort(&x->list);
    for (size_t at = 0; at < x->list.entries.n; at++) {
        size_t from = at;
        const Status st = btree_remove_listed(cx, x->tree, &x->list, &at);
        for (; from < at; from++) {
            if (!entries[from].found) {
                TRY(note_missing(cx, d, x->tree, entries[from].tid, entries[from].marked));
            }
        }
        TRY(st != ST_OK ? dead_row_survive(cx, d, row_at(d, entries[at].tid), st) : ST_OK);
    }
    entry_list_done(&x->list);
    return ST_OK;
}

static Status remove_listed(Ctx *cx, Keys *k)
{
    for (size_t i = 0; i < k->indexes.n; i++) {
        TRY(remove_from(cx, k->d, &k->indexes.v[i]));
    }
    k->bytes = 0;
    return ST_OK;
}

/* NULL: no memory. */
static EntryList *list_for(Keys *k, BTree *tree)
{
    for (size_t tried = 0; tried < k->indexes.n; tried++, k->last = (k->last + 1) % k->indexes.n) {
        if (k->indexes.v[k->last].tree == tree) {
            return &k->indexes.v[k->last].list;
        }
    }
    if (!VEC_RESERVE(&k->indexes, 1)) {
        return NULL;
    }
    IndexKeys *x = &k->indexes.v[k->indexes.n++];
    x->tree = tree;
    entry_list_init(&x->list, k->indexes.budget);
    return &x->list;
}

static Status list_key(void *arg, Ctx *cx, BTree *index, BTreeBytes key, bool must_be_found)
{
    Keys *k = arg;
    if (key.p == NULL || key.len > BTREE_ENTRY_MAX) {
        return note_missing(cx, k->d, index, k->row->tid, must_be_found);
    }
    EntryList *list = list_for(k, index);
    if (list == NULL || !entry_list_add(list, key, k->row->tid, must_be_found)) {
        TRY(remove_listed(cx, k)); /* that gives memory back */
        if (list == NULL || !entry_list_add(list, key, k->row->tid, must_be_found)) {
            return ctx_nomem(cx, entry_list_cost(key));
        }
    }
    k->bytes += entry_list_cost(key);
    return ST_OK;
}

static Status list_row(Ctx *cx, Keys *k)
{
    const TxnHooks *hooks = &k->d->pg->ts->hooks;
    DeadValues v;
    TRY(dead_row_read(cx, k->d, k->row, &v));
    if (!v.is_dead) {
        k->row->state = 0;
        return ST_OK;
    }
    const TxnPurgeRow row = {.table = k->d->table,
                             .tid = k->row->tid,
                             .values = v.values,
                             .n_columns = v.n,
                             .deleted_at = k->row->deleted_at};
    return hooks->purge_keys(hooks->arg, cx, &row, list_key, k);
}

static Status list_and_remove(Ctx *cx, Keys *k)
{
    const DeadTable *d = k->d;
    ReadWindow window = {0};
    for (k->row = d->rows; k->row < d->rows + d->n; k->row++) {
        dead_rows_read_ahead(cx, d, (size_t)(k->row - d->rows), &window);
        TRY(ctx_poll(cx));
        if (is_confirmed(k->row)) {
            TRY(dead_row_survive(cx, d, k->row, list_row(cx, k)));
        }
        TRY(k->bytes >= txn_batch_bytes(d->pg->ts) ? remove_listed(cx, k) : ST_OK);
    }
    return remove_listed(cx, k);
}

Status dead_entries_by_keys(Ctx *cx, const DeadTable *d)
{
    Keys k = {.d = d, .indexes = {.budget = d->pg->ts->budget}};
    const Status st = list_and_remove(cx, &k);
    for (size_t i = 0; i < k.indexes.n; i++) {
        entry_list_done(&k.indexes.v[i].list);
    }
    VEC_DONE(&k.indexes);
    return st;
}

/* ---- the choice ---- */

typedef struct IndexSizes {
    uint64_t indexes, pages;
} IndexSizes;

static Status measure_index(void *arg, Ctx *cx, BTree *index)
{
    IndexSizes *sizes = arg;
    (void)cx;
    sizes->indexes++;
    sizes->pages += object_page_count(btree_object(index));
    return ST_OK;
}

/* The hook names no index of a system catalog, so those always go by keys. */
Status dead_entries_by_addresses(Ctx *cx, const DeadTable *d, uint64_t entries_a_page)
{
    const TxnHooks *hooks = &d->pg->ts->hooks;
    IndexSizes sizes = {0};
    if (hooks->indexes != NULL && d->n >= entries_a_page * entries_a_page) { /* fewer are not worth asking */
        TRY(hooks->indexes(hooks->arg, cx, measure_index, &sizes));
    }
    if (sizes.indexes == 0 || d->n * sizes.indexes < sizes.pages * entries_a_page) {
        return ST_NOT_FOUND;
    }
    const Status st = remove_by_addresses(cx, d, NULL);
    if (!status_is_damage(st) && st != ST_OUT_OF_MEMORY) {
        return st;
    }
    err_clear(cx->err); /* by keys only the rows with an entry on the damaged page stay */
    return ST_NOT_FOUND;
}
