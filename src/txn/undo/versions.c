/*
 * txn/undo/versions.c: the version table of a page: slot -> newest undo record of the row.
 *
 * V1  A slot without an entry has one version, visible to all. A page without a table has only such slots, all durable.
 * V2  Entries change only under the page's exclusive latch; sorted by slot while sparse. A slot has an entry or a bit of the shared head, never both.
 */
#include "base/try.h"
#include "txn/carry.h"
#include "txn/undo/versions_spill.h"

enum { SPARSE_MAX = 256, SPARSE_FIRST = 4 };

/* Index of the slot, or of where it belongs. */
static unsigned sparse_find(const PageVersions *v, unsigned slot, bool *out_found)
{
    unsigned lo = 0;
    unsigned hi = v->n;
    while (lo < hi) {
        unsigned mid = (lo + hi) / 2;
        if (v->slots[mid] < slot) {
            lo = mid + 1;
        } else {
            hi = mid;
        }
    }
    *out_found = lo < v->n && v->slots[lo] == slot;
    return lo;
}

/* V3. Relaxed: the caller has loaded the entries, or seen them loaded. */
static bool is_loaded(const PageVersions *v)
{
    return !atomic_load_explicit(&v->spilled, memory_order_relaxed);
}

UndoPtr versions_head(const PageVersions *v, unsigned slot)
{
    if (v == NULL) {
        return 0;
    }
    ASSERT(is_loaded(v));
    if (versions_is_shared(v, slot)) {
        return v->shared->head;
    }
    if (v->dense != NULL) {
        return v->dense[slot];
    }
    bool found;
    unsigned i = sparse_find(v, slot, &found);
    return found ? v->heads[i] : 0;
}

static Budget *arrays_budget(TxnSystem *ts, const PageVersions *v)
{
    return v->overdrawn ? &ts->spill.overdraft : &ts->versions_budget;
}

static unsigned sparse_capacity(unsigned n)
{
    unsigned cap = SPARSE_FIRST;
    while (cap < n) {
        cap *= 2;
    }
    return cap;
}

static bool sparse_grow(TxnSystem *ts, PageVersions *v, unsigned cap)
{
    uint16_t *slots = mem_alloc(arrays_budget(ts, v), cap * sizeof *slots);
    UndoPtr *heads = slots != NULL ? mem_alloc(arrays_budget(ts, v), cap * sizeof *heads) : NULL;
    if (heads == NULL) {
        mem_free(arrays_budget(ts, v), slots, slots != NULL ? cap * sizeof *slots : 0);
        return false;
    }
    if (v->cap > 0) {
        memcpy(slots, v->slots, v->n * sizeof *slots);
        memcpy(heads, v->heads, v->n * sizeof *heads);
    }
    mem_free(arrays_budget(ts, v), v->slots, v->cap * sizeof *slots);
    mem_free(arrays_budget(ts, v), v->heads, v->cap * sizeof *heads);
    v->slots = slots;
    v->heads = heads;
    v->cap = (uint16_t)cap;
    return true;
}

static void free_entries(TxnSystem *ts, PageVersions *v)
{
    mem_free(arrays_budget(ts, v), v->slots, v->cap * sizeof *v->slots);
    mem_free(arrays_budget(ts, v), v->heads, v->cap * sizeof *v->heads);
    mem_free(arrays_budget(ts, v), v->dense, v->dense != NULL ? HEAP_SLOTS_MAX * sizeof *v->dense : 0);
    v->slots = NULL;
    v->heads = v->dense = NULL;
    v->cap = 0;
}

void versions_free_arrays(TxnSystem *ts, PageVersions *v)
{
    free_entries(ts, v);
    v->overdrawn = false;
}

bool versions_alloc_arrays(TxnSystem *ts, PageVersions *v, bool dense)
{
    ASSERT(v->cap == 0 && v->dense == NULL);
    if (!dense) {
        return sparse_grow(ts, v, sparse_capacity(v->n));
    }
    v->dense = mem_alloc0(arrays_budget(ts, v), HEAP_SLOTS_MAX * sizeof *v->dense);
    return v->dense != NULL;
}

static bool make_dense(TxnSystem *ts, PageVersions *v)
{
    UndoPtr *dense = mem_alloc0(arrays_budget(ts, v), HEAP_SLOTS_MAX * sizeof *dense);
    if (dense == NULL) {
        return false;
    }
    for (unsigned i = 0; i < v->n; i++) {
        dense[v->slots[i]] = v->heads[i];
    }
    free_entries(ts, v);
    v->dense = dense;
    return true;
}

Status versions_reserve(Ctx *cx, TxnSystem *ts, BufFrame *f, ObjectRef object, unsigned n)
{
    PageVersions *v = page_versions(f);
    if (v == NULL) {
        v = mem_alloc0(&ts->versions_budget, sizeof *v);
        if (v == NULL) {
            return txn_too_large(cx, sizeof *v);
        }
        if (!versioned_pages_set(&ts->versioned, ts->budget, buf_page_id(f))) {
            mem_free(&ts->versions_budget, v, sizeof *v);
            return txn_too_large(cx, sizeof *v);
        }
        v->object = object;
        buf_set_versions(f, &v->base);
        atomic_fetch_add_explicit(&ts->version_tables, 1, memory_order_relaxed);
    }
    TRY(versions_load(cx, ts, v));
    if (v->dense != NULL || v->n + n <= v->cap) {
        return ST_OK;
    }
    bool ok = v->n + n > SPARSE_MAX ? make_dense(ts, v) : sparse_grow(ts, v, sparse_capacity(v->n + n));
    versions_requeue(ts, v);
    return ok ? ST_OK : txn_too_large(cx, HEAP_SLOTS_MAX * sizeof(UndoPtr));
}

static bool clear_shared(PageVersions *v, unsigned slot)
{
    if (!versions_is_shared(v, slot)) {
        return false;
    }
    v->shared->slots[slot / 64] &= ~(UINT64_C(1) << (slot % 64));
    v->shared->head = --v->shared->n > 0 ? v->shared->head : 0;
    return true;
}

void versions_set(PageVersions *v, unsigned slot, UndoPtr head)
{
    ASSERT(head != 0 && slot < HEAP_SLOTS_MAX && is_loaded(v));
    v->copy.current = false;
    (void)clear_shared(v, slot);
    if (v->dense != NULL) {
        v->n = (uint16_t)(v->n + (v->dense[slot] == 0));
        v->dense[slot] = head;
        return;
    }
    bool found;
    unsigned i = sparse_find(v, slot, &found);
    if (!found) {
        ASSERT(v->n < v->cap);
        memmove(v->slots + i + 1, v->slots + i, (v->n - i) * sizeof *v->slots);
        memmove(v->heads + i + 1, v->heads + i, (v->n - i) * sizeof *v->heads);
        v->slots[i] = (uint16_t)slot;
        v->n++;
    }
    v->heads[i] = head;
}

void versions_remove(PageVersions *v, unsigned slot)
{
    ASSERT(is_loaded(v));
    v->copy.current = false;
    if (clear_shared(v, slot)) {
        return;
    }
    if (v->dense != NULL) {
        ASSERT(v->dense[slot] != 0);
        v->dense[slot] = 0;
        v->n--;
        return;
    }
    bool found;
    unsigned i = sparse_find(v, slot, &found);
    ASSERT(found);
    memmove(v->slots + i, v->slots + i + 1, (v->n - i - 1u) * sizeof *v->slots);
    memmove(v->heads + i, v->heads + i + 1, (v->n - i - 1u) * sizeof *v->heads);
    v->n--;
}

void versions_share(TxnSystem *ts, PageVersions *v, unsigned slot)
{
    const UndoPtr head = versions_head(v, slot);
    if (v->shared == NULL) {
        v->shared = mem_alloc0(&ts->versions_budget, sizeof *v->shared);
    }
    if (v->shared == NULL || (v->shared->n > 0 && v->shared->head != head)) {
        return;
    }
    versions_remove(v, slot);
    v->shared->head = head;
    v->shared->slots[slot / 64] |= UINT64_C(1) << (slot % 64);
    v->shared->n++;
    if (v->n == 0) {
        versions_free_arrays(ts, v);
        versions_requeue(ts, v);
    }
}

void versions_free(TxnSystem *ts, PageVersions *v)
{
    carried_free(ts, v);
    versions_free_arrays(ts, v);
    versions_requeue(ts, v);
    versions_drop_copy(ts, v);
    mem_free(&ts->versions_budget, v->shared, v->shared != NULL ? sizeof *v->shared : 0);
    mem_free(&ts->versions_budget, v, sizeof *v);
    atomic_fetch_sub_explicit(&ts->version_tables, 1, memory_order_relaxed);
}

void versions_trim(TxnSystem *ts, BufFrame *f)
{
    PageVersions *v = page_versions(f);
    if (v != NULL && v->n == 0 && (v->shared == NULL || v->shared->n == 0) && v->reserved == 0 && v->carried == NULL) {
        ASSERT(v->n_deletes == 0);
        versioned_pages_clear(&ts->versioned, v->base.page);
        buf_set_versions(f, NULL);
        versions_free(ts, v);
    }
}

static Status discard_page(Ctx *cx, TxnSystem *ts, ObjId owner, PageId page)
{
    BufFrame *f = NULL;
    TRY(buf_fix_versions(cx, ts->store, page, &f));
    PageVersions *v = page_versions(f);
    if (v != NULL && v->object.id.v == owner.v) { /* an earlier attempt may have freed the page */
        while (v->n_deletes > 0) {
            versions_sub_delete(ts, v);
        }
        versioned_pages_clear(&ts->versioned, page);
        buf_set_versions(f, NULL);
        versions_free(ts, v);
    }
    buf_unfix_versions(f);
    return ctx_poll(cx);
}

Status versions_discard(Ctx *cx, TxnSystem *ts, ObjectRef object)
{
    StoreObject *o = NULL;
    Status st = object_open(cx, ts->store, object, &o);
    for (uint32_t ordinal = 0; st == ST_OK && ordinal < object_page_count(o); ordinal++) {
        PageId page;
        if (object_page_at(o, ordinal, &page) && !versioned_pages_stayed_clear(&ts->versioned, page, UINT64_MAX)) {
            st = discard_page(cx, ts, object.id, page);
        }
    }
    object_close(o);
    return st;
}

/* ---- pages with deletes to purge ---- */

/* For statistics only: a row that finds no memory is not counted. */
static void count_delete_locked(TxnSystem *ts, ObjId table, bool is_added)
{
    uint64_t rows = 0;
    (void)u64map_get(&ts->deleted_rows, table.v, &rows);
    if (!is_added && rows <= 1) {
        (void)u64map_remove(&ts->deleted_rows, table.v, NULL);
    } else {
        (void)!u64map_put(&ts->deleted_rows, table.v, is_added ? rows + 1 : rows - 1);
    }
}

void versions_add_delete(TxnSystem *ts, PageVersions *v)
{
    spin_lock(&ts->marks_lock);
    count_delete_locked(ts, v->object.id, true);
    if (v->n_deletes++ == 0) {
        v->mark_next = ts->marks;
        v->mark_prev = NULL;
        if (ts->marks != NULL) {
            ts->marks->mark_prev = v;
        }
        ts->marks = v;
    }
    spin_unlock(&ts->marks_lock);
}

void versions_sub_delete(TxnSystem *ts, PageVersions *v)
{
    ASSERT(v->n_deletes > 0);
    spin_lock(&ts->marks_lock);
    count_delete_locked(ts, v->object.id, false);
    if (--v->n_deletes == 0) {
        if (v->mark_prev != NULL) {
            v->mark_prev->mark_next = v->mark_next;
        } else {
            ts->marks = v->mark_next;
        }
        if (v->mark_next != NULL) {
            v->mark_next->mark_prev = v->mark_prev;
        }
    }
    spin_unlock(&ts->marks_lock);
}
