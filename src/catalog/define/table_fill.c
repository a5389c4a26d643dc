/*
 * catalog/define/table_fill.c: fills a new catalog table that nobody else sees yet: rows go in by the page, and each index is built from its
 * sorted keys when the last row is in.
 */
#include "catalog/catalog_int.h"

#include <stdlib.h>

#include "base/try.h"

enum { FILL_ROWS = 128 };

/* Most keys of catalogs fit the head, which decides most comparisons of the others. */
typedef struct FillEntry {
    uint8_t head[12]; /* the first bytes of the key, then zeros */
    uint32_t len;
    const uint8_t *whole; /* NULL: the head has it all */
    Tid tid;
} FillEntry;

typedef VEC(FillEntry) Entries;

struct TableFill {
    Catalog *catalog;
    Txn *txn;
    CatTable *table;
    CatTableNo no;
    const HeapValue *rows[FILL_ROWS];
    uint32_t n;
    Arena row_bytes; /* of `rows` */
    Arena key_bytes; /* of `entries` */
    StrBuf key;
    Entries entries[CAT_TABLE_INDEXES_MAX];
    Entries given[CAT_TABLE_INDEXES_MAX]; /* by fill_add_entry; apart, so that they need no sorting */
};

STATUS fill_new(Ctx *cx, Catalog *c, Txn *t, CatTable *table, CatTableNo no, TableFill **out)
{
    TableFill *f = mem_alloc0(cx->budget, sizeof *f);
    *out = f;
    if (f == NULL) {
        return ctx_nomem(cx, sizeof *f);
    }
    f->catalog = c;
    f->txn = t;
    f->table = table;
    f->no = no;
    arena_init(&f->row_bytes, cx->budget, PAGE_BYTES);
    arena_init(&f->key_bytes, cx->budget, PAGE_BYTES);
    strbuf_init(&f->key, cx->budget);
    for (unsigned x = 0; x < ARRAY_LEN(f->entries); x++) {
        f->entries[x].budget = f->given[x].budget = cx->budget;
    }
    return ST_OK;
}

void fill_free(Ctx *cx, TableFill *f)
{
    if (f == NULL) {
        return;
    }
    for (unsigned x = 0; x < ARRAY_LEN(f->entries); x++) {
        VEC_DONE(&f->entries[x]);
        VEC_DONE(&f->given[x]);
    }
    strbuf_done(&f->key);
    arena_done(&f->key_bytes);
    arena_done(&f->row_bytes);
    mem_free(cx->budget, f, sizeof *f);
}

static STATUS keep_entry(Ctx *cx, TableFill *f, BTreeBytes key, Tid tid, Entries *io_entries)
{
    TRY(VEC_PUSH(io_entries, ((FillEntry){.len = key.len, .tid = tid})) ? ST_OK : ctx_nomem(cx, sizeof(FillEntry)));
    FillEntry *e = &io_entries->v[io_entries->n - 1];
    if (key.len <= sizeof e->head) {
        memcpy(e->head, key.p, key.len);
        return ST_OK;
    }
    memcpy(e->head, key.p, sizeof e->head);
    e->whole = arena_copy(&f->key_bytes, key.p, key.len);
    return e->whole != NULL ? ST_OK : ctx_nomem(cx, key.len);
}

STATUS fill_add_entry(Ctx *cx, TableFill *f, unsigned index, BTreeBytes key, Tid tid)
{
    return keep_entry(cx, f, key, tid, &f->given[index]);
}

static STATUS add_entries(Ctx *cx, TableFill *f, const HeapValue *row, Tid tid)
{
    const CatShape *s = &f->catalog->shapes[f->no];
    for (unsigned x = 0; x < f->catalog->indexes[f->no].n; x++) {
        const CatIndexDef *d = &cat_index_defs[f->catalog->indexes[f->no].first + x];
        strbuf_reset(&f->key);
        for (unsigned k = 0; k < d->n_keys; k++) {
            cat_key_append(&s->keys[x][k], &row[s->keys[x][k].physical], &f->key);
        }
        const BTreeBytes key = {(const uint8_t *)f->key.p, (uint32_t)f->key.len};
        TRY(f->key.failed ? ctx_nomem(cx, key.len) : keep_entry(cx, f, key, tid, &f->entries[x]));
    }
    return ST_OK;
}

static STATUS write_rows(Ctx *cx, TableFill *f)
{
    Tid tids[FILL_ROWS];
    ArenaMark mark = arena_mark(cx->arena);
    Status st = txn_insert_many(cx, f->txn, f->table->heap, &f->catalog->shapes[f->no].shape, f->rows, f->n, tids);
    arena_rewind(cx->arena, mark);
    for (uint32_t i = 0; st == ST_OK && i < f->n; i++) {
        st = add_entries(cx, f, f->rows[i], tids[i]);
    }
    f->n = 0;
    arena_reset(&f->row_bytes);
    return st;
}

STATUS fill_add(Ctx *cx, TableFill *f, const HeapValue *values)
{
    unsigned n = f->catalog->columns[f->no].n;
    HeapValue *row = arena_copy(&f->row_bytes, values, n * sizeof *row);
    if (row == NULL) {
        return ctx_nomem(cx, n * sizeof *row);
    }
    for (unsigned i = 0; i < n; i++) {
        ASSERT(row[i].state != HEAP_NULL || !cat_column_defs[f->catalog->columns[f->no].first + i].not_null);
        if (f->catalog->shapes[f->no].columns[i].width != HEAP_STRING || row[i].state == HEAP_NULL ||
            row[i].view.len <= HEAP_VIEW_INLINE) {
            continue;
        }
        const char *p = arena_copy(&f->row_bytes, row[i].view.ptr, row[i].view.len);
        if (p == NULL) {
            return ctx_nomem(cx, row[i].view.len);
        }
        row[i].view = heap_view(p, row[i].view.len);
    }
    f->rows[f->n++] = row;
    return f->n == FILL_ROWS ? write_rows(cx, f) : ST_OK;
}

static const uint8_t *key_of(const FillEntry *e)
{
    return e->whole != NULL ? e->whole : e->head;
}

static inline int by_key(const void *a, const void *b)
{
    const FillEntry *x = a, *y = b;
    const size_t at = load_u64(x->head) != load_u64(y->head) ? 0 : sizeof x->head - sizeof(uint64_t);
    const uint64_t word_x = load_be64(x->head + at), word_y = load_be64(y->head + at);
    if (word_x != word_y) {
        return word_x < word_y ? -1 : 1;
    }
    const int c = str_cmp((Str){(const char *)key_of(x), x->len}, (Str){(const char *)key_of(y), y->len});
    return c != 0 ? c : (x->tid.v > y->tid.v) - (x->tid.v < y->tid.v);
}

/* Rows mostly come in the order of their OIDs, which is that of the first index. */
static void sort_entries(Entries *e)
{
    size_t i = 1;
    while (i < e->n && by_key(&e->v[i - 1], &e->v[i]) < 0) {
        i++;
    }
    if (i < e->n) {
        qsort(e->v, e->n, sizeof *e->v, by_key);
    }
}

typedef struct Merge {
    const Entries *a, *b;
    size_t at_a, at_b;
} Merge;

static Status next_entry(void *arg, Ctx *cx, BTreeEntry *out)
{
    Merge *m = arg;
    const bool has_a = m->at_a < m->a->n, has_b = m->at_b < m->b->n;
    (void)cx;
    if (!has_a && !has_b) {
        return ST_END;
    }
    const bool takes_a = has_a && (!has_b || by_key(&m->a->v[m->at_a], &m->b->v[m->at_b]) < 0);
    const FillEntry *e = takes_a ? &m->a->v[m->at_a++] : &m->b->v[m->at_b++];
    *out = (BTreeEntry){.key = {key_of(e), e->len}, .tid = e->tid};
    return ST_OK;
}

STATUS fill_finish(Ctx *cx, TableFill *f)
{
    TRY(f->n > 0 ? write_rows(cx, f) : ST_OK);
    for (unsigned x = 0; x < f->catalog->indexes[f->no].n; x++) {
        BTreeBuilt built;
        if (f->entries[x].n + f->given[x].n == 0) {
            continue;
        }
        sort_entries(&f->entries[x]);
        sort_entries(&f->given[x]);
        TRY(btree_build(cx, f->table->index[x], next_entry, &(Merge){.a = &f->entries[x], .b = &f->given[x]}, &built));
    }
    return ST_OK;
}
