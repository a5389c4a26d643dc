/*
 * exec/parallel/duplicates.c: see duplicates.h.
 *
 * Key idea: slots lie in the order of their tags (collect.h), so a range of tags, a *piece*, is a run of slots in each table.
 * A worker takes a piece of a few thousand slots at a time and chains them by tag, within its cache. It looks at rows only
 * where two tables have the same tag. No row moves, and no table grows.
 *
 * Invariant
 *  D1  Duplicates have equal tags, so all of them belong to one piece and to one worker.
 */
#include "exec/parallel/duplicates.h"

#include "base/cache.h"
#include "base/try.h"

enum { PIECE_ROWS = 4096, FORCED_PIECE_ROWS = 16, PIECE_BITS_MAX = 24, CHAIN_BITS = 13, AHEAD = 8 };

#define NO_ENTRY UINT32_MAX

typedef struct Search {
    const DuplicateTable *tables;
    uint32_t n_tables;
    DuplicateMeet *meet;
    uint32_t piece_bits; /* the upper bits of a tag that number its piece */
    _Atomic uint32_t next_piece;
} Search;

typedef struct Entry {
    uint32_t tag, row, table;
    uint32_t next; /* in its chain; while it waits to be compared, the entry that may be its duplicate */
} Entry;

typedef struct Piece {
    const Search *search;
    Worker *worker;
    Entry *entries;
    uint32_t n_entries, capacity;
    uint32_t *waiting; /* [capacity] entries whose tag another table has too */
    uint32_t n_waiting;
    uint32_t *chains; /* the first entry of each; only kept rows are chained */
    uint32_t chain_bits;
} Piece;

static Status make_room(Piece *p, uint64_t n)
{
    if (n <= p->capacity) {
        return ST_OK;
    }
    Ctx *cx = &p->worker->cx;
    Entry *entries = 2 * n < NO_ENTRY ? SCRATCH(cx->arena, Entry, 2 * n) : NULL;
    p->waiting = entries != NULL ? SCRATCH(cx->arena, uint32_t, 2 * n) : NULL;
    if (p->waiting == NULL) {
        return ctx_nomem(cx, 2 * n * sizeof *entries);
    }
    if (p->n_entries > 0) {
        memcpy(entries, p->entries, p->n_entries * sizeof *entries);
    }
    p->entries = entries;
    p->capacity = (uint32_t)(2 * n);
    return ST_OK;
}

/*
 * Appends to `p` the entries of one table whose hash tags belong to `piece`. They lie between the home slot of the
 * piece's first tag and the first empty slot after the home of its last.
 */
static Status add_slots(Piece *p, uint32_t table, uint32_t piece)
{
    const Groups *g = p->search->tables[table].rows;
    if (g->n_slots == 0) {
        return ST_OK;
    }
    const uint32_t shift = 32 - p->search->piece_bits, mask = g->n_slots - 1;
    const uint32_t first = groups_home((uint32_t)((uint64_t)piece << shift), g->n_slots);
    uint32_t n = groups_home((uint32_t)((((uint64_t)piece + 1) << shift) - 1), g->n_slots) - first + 1;
    while (n < g->n_slots && g->slots[(first + n) & mask] != 0) {
        n++;
    }
    TRY(make_room(p, (uint64_t)p->n_entries + n));
    ASSERT(p->entries != NULL);
    Entry *next = p->entries + p->n_entries;
    for (uint32_t i = 0; i < n; i++) {
        const uint64_t slot = g->slots[(first + i) & mask];
        *next = (Entry){.tag = (uint32_t)(slot >> 32), .row = (uint32_t)slot - 1, .table = table};
        next += (slot != 0) & (slot >> 32 >> shift == piece);
    }
    p->n_entries = (uint32_t)(next - p->entries);
    return ST_OK;
}

static uint32_t *chain_of(const Piece *p, const Entry *e)
{
    return &p->chains[e->tag << p->search->piece_bits >> (32 - p->chain_bits)];
}

/* The first entry from `at` on in a chain that may be a duplicate of e. */
static uint32_t next_candidate(const Piece *p, const Entry *e, uint32_t at)
{
    while (at != NO_ENTRY && (p->entries[at].tag != e->tag || p->entries[at].table == e->table)) {
        at = p->entries[at].next;
    }
    return at;
}

static void keep(Piece *p, uint32_t entry)
{
    uint32_t *chain = chain_of(p, &p->entries[entry]);
    p->entries[entry].next = *chain;
    *chain = entry;
}

static void chain_entries(Piece *p)
{
    memset(p->chains, 0xff, sizeof *p->chains << p->chain_bits);
    p->n_waiting = 0;
    for (uint32_t i = 0; i < p->n_entries; i++) {
        Entry *e = &p->entries[i];
        e->next = e->table == p->entries[0].table ? NO_ENTRY : next_candidate(p, e, *chain_of(p, e));
        if (e->next == NO_ENTRY) {
            keep(p, i);
        } else {
            p->waiting[p->n_waiting++] = i;
        }
    }
}

static char *row_of(const Piece *p, const Entry *e)
{
    return tuple_at(&p->search->tables[e->table].rows->tuples, e->row);
}

static const char *group_of(const Piece *p, const Entry *e)
{
    const DuplicateTable *table = &p->search->tables[e->table];
    return tuple_at(table->groups, load_u32(row_of(p, e) + table->rows->tuples.columns[0].at));
}

static bool are_duplicates(const Piece *p, const Entry *a, const Entry *b)
{
    const DuplicateTable *table = &p->search->tables[a->table];
    return tuples_rows_equal(&table->rows->tuples, row_of(p, a), row_of(p, b), table->groups != NULL) &&
           (table->groups == NULL || tuples_rows_equal(table->groups, group_of(p, a), group_of(p, b), 0));
}

/* Prefetches the entry's row or, if that `has_come` into the cache, the group and strings that it points to. */
static void prefetch(const Piece *p, const Entry *e, bool has_come)
{
    const DuplicateTable *table = &p->search->tables[e->table];
    const Tuples *t = &table->rows->tuples;
    const char *row = row_of(p, e);
    if (!has_come) {
        cache_prefetch(row);
        cache_prefetch(row + t->stride - 1);
        return;
    }
    if (table->groups != NULL) {
        cache_prefetch(group_of(p, e));
    }
    for (uint32_t i = 0; t->strings.total_bytes > 0 && i < t->n_columns; i++) {
        if (t->columns[i].type.phys == P_STR) {
            const StrView *v = (const StrView *)(const void *)(row + t->columns[i].at);
            cache_prefetch(v->len > STRVIEW_INLINE ? v->ptr : row);
        }
    }
}

static void prefetch_pair(const Piece *p, uint32_t waiting, bool has_come)
{
    if (waiting < p->n_waiting) {
        const Entry *e = &p->entries[p->waiting[waiting]];
        prefetch(p, e, has_come);
        prefetch(p, &p->entries[e->next], has_come);
    }
}

static Status compare_waiting(Piece *p)
{
    for (uint32_t i = 0; i < p->n_waiting; i++) {
        prefetch_pair(p, i + 2 * AHEAD, false);
        prefetch_pair(p, i + AHEAD, true);
        const Entry *e = &p->entries[p->waiting[i]];
        uint32_t duplicate = e->next;
        for (uint32_t from = *chain_of(p, e); duplicate != NO_ENTRY && !are_duplicates(p, e, &p->entries[duplicate]);) {
            duplicate = next_candidate(p, e, from); /* equal tags of other keys: the whole chain is searched */
            from = duplicate != NO_ENTRY ? p->entries[duplicate].next : NO_ENTRY;
        }
        if (duplicate == NO_ENTRY) {
            keep(p, p->waiting[i]);
            continue;
        }
        p->search->tables[e->table].dropped[e->row] = true;
        TRY(p->search->meet != NULL ? p->search->meet(p->worker, row_of(p, &p->entries[duplicate]), row_of(p, e))
                                    : ST_OK);
    }
    return ST_OK;
}

static Status search_pieces(Search *s, Worker *w)
{
    Piece p = {.search = s, .worker = w, .chain_bits = w->team->leader->env->parallel.forced ? 4 : CHAIN_BITS};
    p.chains = SCRATCH(w->cx.arena, uint32_t, (size_t)1 << p.chain_bits);
    if (p.chains == NULL) {
        return ctx_nomem(&w->cx, sizeof *p.chains << p.chain_bits);
    }
    for (;;) {
        /* Relaxed: a number is all that is handed over. */
        const uint32_t piece = atomic_fetch_add_explicit(&s->next_piece, 1, memory_order_relaxed);
        if (piece >> s->piece_bits != 0) {
            return ST_OK;
        }
        p.n_entries = 0;
        for (uint32_t i = 0; i < s->n_tables; i++) { /* duplicates stay in the first table, so the tables take turns */
            TRY(add_slots(&p, (piece + i) % s->n_tables, piece));
        }
        chain_entries(&p);
        TRY(compare_waiting(&p));
        TRY(ctx_poll(&w->cx));
    }
}

static Status search_task(void *arg, Worker *w)
{
    const ArenaMark mark = arena_mark(w->cx.arena);
    const Status st = search_pieces(arg, w);
    arena_rewind(w->cx.arena, mark);
    return st;
}

Status duplicates_drop(Team *t, const DuplicateTable *tables, DuplicateMeet *meet, bool *out_complete)
{
    Search s = {.tables = tables, .n_tables = t->n_workers, .meet = meet};
    const uint64_t piece_rows = t->leader->env->parallel.forced ? FORCED_PIECE_ROWS : op_threshold(t->top, PIECE_ROWS);
    uint64_t n_rows = 0;
    for (uint32_t i = 0; i < s.n_tables; i++) {
        n_rows += tables[i].rows->tuples.count;
    }
    while (n_rows >> s.piece_bits > piece_rows && s.piece_bits < PIECE_BITS_MAX) {
        s.piece_bits++;
    }
    return team_run(t, search_task, &s, out_complete);
}
