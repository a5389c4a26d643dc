/*
 * txn/purge/waiting_rows.c: see waiting_rows.h.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "txn/purge/dead_rows.h"

enum {
    PAGES_PER_ROW = 12,
    US_PER_PAGE = 1000000, /* so the last rows of a table that has become idle go too */
    REST_PER_WORK = 9,     /* under load, small batches get a tenth of purge's time */
};

typedef struct WaitingTable {
    ObjectRef table;
    VEC(DeadRow) rows;
    U64Map indexes; /* the object ids of those that may have entries of the rows */
    uint64_t pages; /* of these indexes */
    int64_t since_us;
    struct WaitingTable *next_due;
} WaitingTable;

/* ---- the tables ---- */

static WaitingTable *find_table(const WaitingRows *w, ObjId table)
{
    uint64_t found = 0;
    return u64map_get(&w->tables, table.v, &found) ? (WaitingTable *)(uintptr_t)found : NULL;
}

static WaitingTable *next_table(const WaitingRows *w, size_t *io_cursor)
{
    uint64_t id = 0, found = 0;
    return u64map_next(&w->tables, io_cursor, &id, &found) ? (WaitingTable *)(uintptr_t)found : NULL;
}

static void free_table(WaitingTable *t, Budget *budget)
{
    VEC_DONE(&t->rows);
    u64map_done(&t->indexes);
    mem_free(budget, t, sizeof *t);
}

/* NULL: no memory. */
static WaitingTable *add_table(TxnSystem *ts, ObjectRef table)
{
    WaitingTable *t = mem_alloc(ts->budget, sizeof *t);
    if (t == NULL) {
        return NULL;
    }
    *t = (WaitingTable){.table = table, .rows = {.budget = ts->budget}, .since_us = os_monotonic_us()};
    u64map_init(&t->indexes, ts->budget);
    if (!u64map_put(&ts->waiting.tables, table.id.v, (uintptr_t)t)) {
        free_table(t, ts->budget);
        return NULL;
    }
    return t;
}

static void remove_table(TxnSystem *ts, WaitingTable *t)
{
    ASSERT(ts->waiting.n_rows >= t->rows.n);
    ts->waiting.n_rows -= t->rows.n;
    (void)u64map_remove(&ts->waiting.tables, t->table.id.v, NULL);
    free_table(t, ts->budget);
}

void waiting_rows_init(WaitingRows *w, Budget *budget)
{
    *w = (WaitingRows){.pages_per_row = PAGES_PER_ROW};
    u64map_init(&w->tables, budget);
}

void waiting_rows_done(WaitingRows *w, Budget *budget)
{
    size_t cursor = 0;
    for (WaitingTable *t = next_table(w, &cursor); t != NULL; t = next_table(w, &cursor)) {
        free_table(t, budget);
    }
    u64map_done(&w->tables);
}

/* ---- adding rows ---- */

static size_t rows_max(const TxnSystem *ts)
{
    return txn_batch_bytes(ts) / sizeof(DeadRow);
}

static uint32_t pages_in_use(StoreObject *o)
{
    uint32_t n = 0;
    for (uint32_t ordinal = 0; ordinal < object_page_count(o); ordinal++) {
        n += object_page_at(o, ordinal, &(PageId){0});
    }
    return n;
}

static bool add_indexes(WaitingTable *t, const U64Map *unsure)
{
    uint64_t id = 0, tree = 0;
    for (size_t cursor = 0; u64map_next(unsure, &cursor, &id, &tree);) {
        const size_t before = t->indexes.count;
        if (!u64map_put(&t->indexes, id, 0)) {
            return false;
        }
        if (t->indexes.count > before) {
            t->pages += pages_in_use(btree_object((BTree *)(uintptr_t)tree));
        }
    }
    return true;
}

bool waiting_rows_add(const DeadTable *d)
{
    TxnSystem *ts = d->pg->ts;
    for (size_t i = 0; i < d->n; i++) {
        ASSERT((d->rows[i].state & DEAD_UNSURE) != 0);
        if ((d->rows[i].state & DEAD_HAS_VERSION) == 0) { /* G7 */
            return false;
        }
    }
    if (ts->waiting.n_rows + d->n > rows_max(ts)) {
        return false;
    }
    WaitingTable *t = find_table(&ts->waiting, d->table.id);
    t = t != NULL ? t : add_table(ts, d->table);
    if (t == NULL || !add_indexes(t, d->unsure) || !VEC_RESERVE(&t->rows, d->n)) {
        return false;
    }
    memcpy(t->rows.v + t->rows.n, d->rows, d->n * sizeof *d->rows);
    t->rows.n += d->n;
    ts->waiting.n_rows += d->n;
    return true;
}

void waiting_rows_make_due(TxnSystem *ts, ObjId table)
{
    WaitingTable *t = find_table(&ts->waiting, table);
    if (t != NULL) {
        t->pages = 0;
    }
}

/* ---- freeing them ---- */

static bool is_due(const TxnSystem *ts, const WaitingTable *t, int64_t now_us)
{
    const WaitingRows *w = &ts->waiting;
    const uint64_t by_rows = t->rows.n * (now_us < w->rest_until_us ? 1 : w->pages_per_row);
    return by_rows + (uint64_t)(now_us - t->since_us) / US_PER_PAGE >= t->pages || w->n_rows > rows_max(ts) / 2;
}

Status waiting_rows_free(Ctx *cx, Purge *pg, SweepExtent extent)
{
    TxnSystem *ts = pg->ts;
    const int64_t began_us = os_monotonic_us();
    WaitingTable *due = NULL;
    size_t cursor = 0;
    for (WaitingTable *t = next_table(&ts->waiting, &cursor); t != NULL; t = next_table(&ts->waiting, &cursor)) {
        if (extent == SWEEP_ALL || is_due(ts, t, began_us)) {
            t->next_due = due;
            due = t;
        }
    }
    while (due != NULL) {
        WaitingTable *t = due;
        DeadTable d = {.pg = pg, .table = t->table, .rows = t->rows.v, .n = t->rows.n, .unsure = &t->indexes};
        ASSERT(!pg->only_forgets);
        due = t->next_due;
        TRY(dead_rows_free_waiting(cx, &d));
        remove_table(ts, t);
        const int64_t now_us = os_monotonic_us(), until_us = now_us + REST_PER_WORK * (now_us - began_us);
        ts->waiting.rest_until_us = MAX(until_us, ts->waiting.rest_until_us);
    }
    return ST_OK;
}

Status waiting_rows_forget(Ctx *cx, TxnSystem *ts, ObjId table)
{
    WaitingTable *t = find_table(&ts->waiting, table);
    if (t == NULL) {
        return ST_OK;
    }
    for (size_t i = 0; i < t->rows.n; i++) {
        const DeadRow *row = &t->rows.v[i];
        TRY(drop_entry(cx, ts, t->table, tid_page(row->tid), tid_slot(row->tid), row->ptr));
    }
    remove_table(ts, t);
    return ST_OK;
}
