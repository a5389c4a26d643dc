/*
 * exec/method/postings.c: gathering, sorting and unpacking the TIDs of keys (see postings.h).
 */
#include "exec/method/postings.h"

#include "base/minmax.h"
#include "base/sort.h"
#include "base/try.h"
#include "base/work.h"
#include "exec/sort/sorter.h"

enum { COLUMN_KEY, COLUMN_FIRST, COLUMN_LIST, COLUMNS }; /* LIST: the TIDs behind the first */
enum { LIST_TIDS_MAX = 512, SLOTS_MIN = 1024, ARENA_BYTES = 16 * 1024 };
/* Beyond this the hash table and the lists leave the processor's cache, and gathering gets slower. */
enum { GATHERED_BYTES_MAX = 16 << 20 };

typedef struct Term {
    StrView key;
    uint32_t last_row; /* counted from 1 */
    uint32_t count;    /* of its rows; while lists are made, where its next TID goes */
} Term;

typedef struct Slot {
    uint32_t hash, term; /* the term is counted from 1; 0 = free */
} Slot;

typedef struct Row {
    Tid tid;
    size_t end; /* of its occurrences */
} Row;

struct Postings {
    Ctx *cx;
    size_t memory_bytes;
    Sorter sorter;
    Chunk lists;
    Arena keys;

    /* Gathering: */
    VEC(Term) terms;
    VEC(Slot) slots;
    VEC(uint32_t) occurrences; /* terms, row by row */
    VEC(Row) rows;
    VEC(Tid) tids; /* those of all terms; when reading, of one key, ascending from `next` on */

    /* Reading: */
    Chunk *page;
    uint32_t at; /* its first list that has not been taken */
    bool exhausted;
    StrBuf key;
    size_t next;
};

static const SorterKey sort_keys[] = {
    {.type = {.oid = OID_BYTEA, .typmod = -1, .phys = P_STR}, .never_null = true},
    {.type = {.oid = OID_INT8, .typmod = -1, .phys = P_I64}, .never_null = true},
};
static const ValueType list_types[COLUMNS] = {
    {.oid = OID_BYTEA, .typmod = -1, .phys = P_STR},
    {.oid = OID_INT8, .typmod = -1, .phys = P_I64},
    {.oid = OID_BYTEA, .typmod = -1, .phys = P_STR},
};

Status postings_open(Op *op, Postings **out_postings)
{
    Exec *e = op->exec;
    Postings *p = ARENA_NEW(op_arena(op), Postings);
    if (p == NULL) {
        return ctx_nomem(e->cx, sizeof *p);
    }
    *out_postings = p;
    p->cx = e->cx;
    const size_t bytes_max = op_threshold(op, GATHERED_BYTES_MAX);
    p->memory_bytes = MIN(e->env->work_mem_bytes / 2, bytes_max);
    p->terms.budget = p->slots.budget = p->occurrences.budget = p->rows.budget = p->tids.budget = &e->budget;
    arena_init(&p->keys, &e->budget, ARENA_BYTES);
    strbuf_init(&p->key, &e->budget);
    if (!chunk_init(&p->lists, list_types, COLUMNS, op->capacity, op_arena(op))) {
        return ctx_nomem(e->cx, op->capacity * sizeof(StrView));
    }
    return sorter_open(&p->sorter, op, list_types, COLUMNS, sort_keys, ARRAY_LEN(sort_keys), e->env->work_mem_bytes);
}

static void free_gathered(Postings *p)
{
    VEC_DONE(&p->terms);
    VEC_DONE(&p->slots);
    VEC_DONE(&p->occurrences);
    VEC_DONE(&p->rows);
    VEC_DONE(&p->tids);
}

void postings_end(Postings *p)
{
    if (p != NULL) {
        free_gathered(p);
        sorter_end(&p->sorter);
        chunk_done(&p->lists);
        arena_done(&p->keys);
        strbuf_done(&p->key);
    }
}

/* ---- from memory to the sorter ---- */

static int by_tid(const void *a, const void *b, void *arg)
{
    const uint64_t x = ((const Tid *)a)->v, y = ((const Tid *)b)->v;
    (void)arg;
    return (x > y) - (x < y);
}

static Status sort_tids(Postings *p, Tid *tids, size_t n)
{
    for (size_t i = 1; i < n; i++) {
        if (tids[i - 1].v > tids[i].v) {
            return sort_array(p->cx, tids, n, sizeof *tids, by_tid, NULL);
        }
    }
    return ST_OK;
}

/* Groups the collected TIDs by key with a counting sort. Afterwards each term's TIDs end at its `count`. */
static Status group_by_term(Postings *p)
{
    uint32_t at = 0;
    if (!VEC_RESERVE(&p->tids, p->occurrences.n)) {
        return ctx_nomem(p->cx, p->occurrences.n * sizeof(Tid));
    }
    for (size_t i = 0; i < p->terms.n; i++) {
        const uint32_t count = p->terms.v[i].count;
        p->terms.v[i].count = at;
        at += count;
    }
    for (size_t row = 0, i = 0; row < p->rows.n; row++) {
        for (; i < p->rows.v[row].end; i++) {
            p->tids.v[p->terms.v[p->occurrences.v[i]].count++] = p->rows.v[row].tid;
        }
    }
    return ST_OK;
}

static Status pass_lists(Postings *p)
{
    const Vector *columns[] = {&p->lists.columns[0], &p->lists.columns[1], &p->lists.columns[2]};
    const uint32_t n = p->lists.count;
    p->lists.count = 0;
    TRY(ctx_poll(p->cx));
    return n > 0 ? sorter_add(&p->sorter, columns, columns, NULL, n) : ST_OK;
}

static Status add_lists(Postings *p, const Term *term, Tid *tids, uint32_t n)
{
    TRY(sort_tids(p, tids, n));
    for (uint32_t at = 0; at < n; at += LIST_TIDS_MAX) {
        const uint32_t more = MIN(n - at, LIST_TIDS_MAX) - 1, row = p->lists.count++;
        ((StrView *)p->lists.columns[COLUMN_KEY].data)[row] = term->key;
        ((Tid *)p->lists.columns[COLUMN_FIRST].data)[row] = tids[at];
        ((StrView *)p->lists.columns[COLUMN_LIST].data)[row] =
            strview_make((const char *)(tids + at + 1), more * (uint32_t)sizeof(Tid));
        TRY(p->lists.count == p->lists.capacity ? pass_lists(p) : ST_OK);
    }
    return ST_OK;
}

static Status flush(Postings *p)
{
    TRY(group_by_term(p));
    for (uint32_t i = 0, from = 0; i < p->terms.n; from = p->terms.v[i++].count) {
        TRY(add_lists(p, &p->terms.v[i], p->tids.v + from, p->terms.v[i].count - from));
    }
    TRY(pass_lists(p));
    if (p->slots.n > 0) {
        memset(p->slots.v, 0, p->slots.n * sizeof *p->slots.v);
    }
    p->terms.n = p->occurrences.n = p->rows.n = 0;
    arena_reset(&p->keys);
    return ST_OK;
}

/* ---- gathering ---- */

static Slot *find_slot(const Postings *p, Str key, uint32_t hash)
{
    const size_t mask = p->slots.n - 1;
    Slot *slot = &p->slots.v[hash & mask];
    while (slot->term != 0 && (slot->hash != hash || !str_eq(strview_str(&p->terms.v[slot->term - 1].key), key))) {
        slot = &p->slots.v[(size_t)(slot - p->slots.v + 1) & mask];
    }
    return slot;
}

/* Reserves memory for a row with `more` keys, and grows the hash table so that it stays at most half full. */
static Status make_room(Postings *p, size_t more)
{
    size_t n_slots = p->slots.n > 0 ? p->slots.n : SLOTS_MIN;
    while (n_slots < 2 * (p->terms.n + more)) {
        n_slots *= 2;
    }
    if (!VEC_RESERVE(&p->terms, more) || !VEC_RESERVE(&p->occurrences, more) || !VEC_RESERVE(&p->rows, 1) ||
        !VEC_RESERVE(&p->slots, n_slots - p->slots.n)) {
        return ctx_nomem(p->cx, more * sizeof(Term));
    }
    if (n_slots > p->slots.n) {
        p->slots.n = n_slots;
        memset(p->slots.v, 0, n_slots * sizeof *p->slots.v);
        for (uint32_t i = 0; i < p->terms.n; i++) {
            const Str key = strview_str(&p->terms.v[i].key);
            const uint32_t hash = (uint32_t)index_hash(0, key);
            *find_slot(p, key, hash) = (Slot){hash, i + 1};
        }
    }
    return ST_OK;
}

static size_t gathered_bytes(const Postings *p)
{
    return p->terms.n * (sizeof(Term) + 2 * sizeof(Slot)) + p->occurrences.n * (sizeof(uint32_t) + sizeof(Tid)) +
           p->rows.n * sizeof(Row) + p->keys.total_bytes;
}

Status postings_add(Postings *p, const IndexKeys *keys, Tid tid, uint64_t *io_entries)
{
    const size_t before = p->occurrences.n;
    const uint32_t row = (uint32_t)p->rows.n + 1;
    TRY(make_room(p, keys->spans.n));
    for (size_t i = 0; i < keys->spans.n; i++) {
        const Str key = {keys->bytes.p + keys->spans.v[i].at, keys->spans.v[i].len};
        const uint32_t hash = (uint32_t)index_hash(0, key);
        Slot *slot = find_slot(p, key, hash);
        if (slot->term == 0) {
            Term *term = &p->terms.v[p->terms.n];
            *term = (Term){0};
            TRY(heap_str(&p->keys, key.p, key.len, &term->key) ? ST_OK : ctx_nomem(p->cx, key.len));
            *slot = (Slot){hash, (uint32_t)++p->terms.n};
        }
        Term *term = &p->terms.v[slot->term - 1];
        if (term->last_row != row) {
            term->last_row = row;
            term->count++;
            p->occurrences.v[p->occurrences.n++] = slot->term - 1;
        }
        TRY(ctx_round(p->cx, i));
    }
    p->rows.v[p->rows.n++] = (Row){tid, p->occurrences.n};
    *io_entries += p->occurrences.n - before;
    return gathered_bytes(p) > p->memory_bytes ? flush(p) : ST_OK;
}

Status postings_finish(Postings *p)
{
    TRY(flush(p));
    free_gathered(p);
    return sorter_finish(&p->sorter);
}

/* ---- reading ---- */

static const void *list_value(const Postings *p, unsigned column)
{
    return vec_at(&p->page->columns[column], sel_row(p->page->sel, p->at));
}

static Status look_at_next_list(Postings *p)
{
    while (!p->exhausted && (p->page == NULL || p->at == chunk_rows(p->page))) {
        TRY(sorter_read(&p->sorter, &p->page));
        p->at = 0;
        p->exhausted = p->page == NULL;
    }
    return ST_OK;
}

/* Merges the next list into the TIDs that are left. */
static Status take_list(Postings *p)
{
    const Str more = strview_str(list_value(p, COLUMN_LIST));
    const size_t left = p->tids.n - p->next, n = more.len / sizeof(Tid);
    if (left > 0) {
        memmove(p->tids.v, p->tids.v + p->next, left * sizeof(Tid));
    }
    p->tids.n = left;
    p->next = 0;
    if (!VEC_RESERVE(&p->tids, n + 1)) {
        return ctx_nomem(p->cx, more.len);
    }
    p->tids.v[left] = *(const Tid *)list_value(p, COLUMN_FIRST);
    memcpy(p->tids.v + left + 1, more.p, more.len);
    p->tids.n += n + 1;
    p->at++;
    return left > 0 ? sort_tids(p, p->tids.v, p->tids.n) : ST_OK;
}

/*
 * Loads posting lists until p->tids begins with the next TIDs in order, which are those below *out_limit. Two lists of
 * one key may overlap, because a table's pages are not always read in the order of their numbers.
 */
static Status prepare_tids(Postings *p, uint64_t *out_limit)
{
    for (;;) {
        TRY(look_at_next_list(p));
        *out_limit = UINT64_MAX;
        if (p->exhausted) {
            return ST_OK;
        }
        const Str key = strview_str(list_value(p, COLUMN_KEY));
        if (p->next == p->tids.n) {
            strbuf_reset(&p->key);
            strbuf_append(&p->key, key.p, key.len);
            TRY(p->key.failed ? ctx_nomem(p->cx, key.len) : ST_OK);
        } else if (!str_eq(key, strbuf_str(&p->key))) {
            return ST_OK;
        } else {
            *out_limit = ((const Tid *)list_value(p, COLUMN_FIRST))->v;
            if (p->tids.v[p->next].v < *out_limit) {
                return ST_OK;
            }
        }
        TRY(take_list(p));
    }
}

Status postings_read(Postings *p, uint32_t max, StrView *out_keys, Tid *out_tids, uint32_t *out_n)
{
    uint32_t n = 0;
    arena_reset(&p->keys);
    while (n < max) {
        uint64_t limit = 0;
        StrView key;
        TRY(prepare_tids(p, &limit));
        if (p->next == p->tids.n) {
            break;
        }
        TRY(heap_str(&p->keys, p->key.p, p->key.len, &key) ? ST_OK : ctx_nomem(p->cx, p->key.len));
        for (; n < max && p->next < p->tids.n && p->tids.v[p->next].v < limit; n++) {
            out_keys[n] = key;
            out_tids[n] = p->tids.v[p->next++];
        }
    }
    *out_n = n;
    return ST_OK;
}
