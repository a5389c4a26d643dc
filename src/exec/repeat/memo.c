/*
 * exec/repeat/memo.c: see memo.h.
 */
#include "exec/repeat/memo.h"

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/collect.h"
#include "plan/cost/cost_model.h"

enum {
    ARENA_BYTES = 4096,
    BUCKETS_MIN = 64,
    KEY_BYTES_MAX = 64 * 1024,
    HOSTILE_ENTRIES = 4,
    CHEAP_RUNS_UNCACHED = 8, /* most statements end before a cheap subtree has run more often */
    FIRST_CREDIT = 300,      /* about a thousand small entries */
    FREE_RESULTS = 16,       /* the first ones are not charged by their size */
    RUN_SHARES = 64,         /* a run that was not saved earns one such share of its cost */
};

typedef struct Entry {
    struct Entry *next; /* in its bucket */
    uint64_t hash;
    union {
        ExprParam value;
        struct {
            uint64_t first, count; /* in Memo.rows */
        };
    };
    uint32_t key_bytes;
    bool is_complete;
    char key[];
} Entry;

typedef struct Account {
    double credit;
    double run_cost;    /* of the last run */
    uint64_t pages;     /* that the thread had used at the last memo_find */
    uint64_t runs;      /* that were not saved */
    uint64_t n_results; /* that were begun */
    bool has_run;       /* the last memo_find was followed by a run */
} Account;

struct Memo {
    Op *root;
    ExecNodeStats *stats;
    bool is_exact;
    double values; /* that the planner expects to repeat */
    Account account;
    uint64_t settings_serial; /* the session's settings under which the entries were made */

    Arena arena; /* of the entries and their strings */
    Entry **buckets;
    size_t n_buckets, n_entries;
    bool is_full;
    uint64_t hits_while_full, misses_while_full;
    StrBuf key;
    const Entry *found; /* by the last memo_find; NULL = none */
    Entry *open;        /* takes the result of the current run; NULL = none */

    RowStore *rows; /* NULL: no row was ever added */
    RowReader reader;
    Chunk *page;         /* the one that was read last; NULL: none, or rows have been added since */
    uint64_t page_first; /* the number of its first row */
    uint64_t next_row;   /* of `found` */
    Chunk part;          /* a selection of `page` */
    uint16_t *sel;
};

/* ---- life ---- */

static Account first_account(const Memo *m)
{
    return (Account){.credit = op_threshold(m->root, FIRST_CREDIT) + m->values * (COST_MEMO_PROBE + COST_MEMO_ENTRY)};
}

Status memo_new(Op *root, double values, Memo **out_memo)
{
    Exec *e = root->exec;
    Memo *m = ARENA_NEW(&e->arena, Memo);
    if (m == NULL) {
        return ctx_nomem(e->cx, sizeof *m);
    }
    m->root = root;
    m->stats = &e->ops[root->node->id]->stats;
    m->is_exact = values < 0;
    m->values = MAX(values, 0.0);
    m->account = first_account(m);
    arena_init(&m->arena, &e->budget, ARENA_BYTES);
    strbuf_init(&m->key, &e->budget);
    *out_memo = m;
    return ST_OK;
}

static void free_buckets(Memo *m)
{
    mem_free(&m->root->exec->budget, (void *)m->buckets, m->n_buckets * sizeof *m->buckets);
    m->buckets = NULL;
    m->n_buckets = 0;
}

void memo_clear(Memo *m)
{
    if (m == NULL || m->buckets == NULL) {
        return;
    }
    free_buckets(m);
    arena_reset(&m->arena);
    if (m->rows != NULL) {
        rows_clear(m->rows);
    }
    m->n_entries = m->hits_while_full = m->misses_while_full = 0;
    m->is_full = false;
    m->found = m->open = NULL;
    m->page = NULL;
}

void memo_renew(Memo *m)
{
    if (m != NULL) {
        memo_clear(m);
        m->account = first_account(m);
    }
}

void memo_end(Memo *m)
{
    if (m != NULL) {
        free_buckets(m);
        arena_done(&m->arena);
        strbuf_done(&m->key);
        rows_read_end(&m->reader);
        rows_free(m->rows);
    }
}

/* ---- the account ---- */

/* Credits the run since the last call, if there was one. Its estimate may be far too low, but its pages are counted. */
static void note_last_run(Memo *m)
{
    Account *a = &m->account;
    const PageMark mark = page_mark(m->root->exec->cx);
    const uint64_t pages = mark.hit + mark.read;
    if (a->has_run || a->runs == 0) {
        const double planned = m->root->node->cost.total;
        const double least = planned >= op_threshold(m->root, WORTH_KEPT_ANSWERS) ? planned : COST_LOOKUP;
        const uint64_t used = a->has_run && pages > a->pages ? pages - a->pages : 0;
        a->run_cost = MAX(least, (double)used * COST_PAGE_VISIT);
        a->credit += a->run_cost / RUN_SHARES;
    }
    a->pages = pages;
}

static bool may_search(const Memo *m)
{
    const Account *a = &m->account;
    return m->is_exact || a->run_cost >= WORTH_KEPT_ANSWERS ||
           (a->credit > 0 && a->runs + 1 >= op_threshold(m->root, CHEAP_RUNS_UNCACHED));
}

static void charge_bytes(Memo *m, uint64_t bytes)
{
    if ((double)m->account.n_results > FREE_RESULTS + m->values) {
        m->account.credit -= (double)bytes * COST_MEMO_BYTE;
    }
}

/* ---- memory ---- */

static void note_growth(Memo *m)
{
    const size_t keys = m->arena.total_bytes + 2 * m->n_buckets * sizeof *m->buckets;
    const size_t rows = m->rows != NULL ? rows_bytes(m->rows) : 0;
    const ExecEnv *env = m->root->exec->env;
    if (m->is_exact) {
        m->is_full = collect_is_full(m->root, keys, SIZE_MAX);
    } else {
        m->is_full = env->spill_always ? m->n_entries > HOSTILE_ENTRIES
                                       : collect_is_full(m->root, keys + rows, env->work_mem_bytes);
    }
}

/* Empties a full cache that misses more than it hits. It is judged after as many misses as filling it has taken. */
static void consider_eviction(Memo *m)
{
    if (++m->misses_while_full < m->n_entries) {
        return;
    }
    if (m->hits_while_full < m->misses_while_full) {
        COUNT_PATH(memo_evicts);
        memo_clear(m);
    }
    m->hits_while_full = m->misses_while_full = 0;
}

/* ---- keys ---- */

static void append_value(StrBuf *key, const Vector *v, uint32_t row)
{
    const bool is_null = vec_is_null(v, row);
    strbuf_putc(key, is_null ? 'n' : 'v');
    if (!is_null && v->phys == P_STR) {
        const StrView *s = vec_at(v, row);
        strbuf_append(key, &s->len, sizeof s->len);
        strbuf_append(key, strview_ptr(s), s->len);
    } else if (!is_null) {
        strbuf_append(key, vec_at(v, row), phys_bytes((PhysType)v->phys));
    }
}

/* Makes m->key, and returns false if that is too long or memory is short. */
static bool make_key(Memo *m, const Vector *const *keys, uint32_t n, uint32_t row)
{
    strbuf_reset(&m->key);
    for (uint32_t i = 0; i < n; i++) {
        if (keys[i]->phys == P_STR && !vec_is_null(keys[i], row) &&
            ((const StrView *)vec_at(keys[i], row))->len > KEY_BYTES_MAX) {
            return false;
        }
        append_value(&m->key, keys[i], row);
    }
    return !m->key.failed && m->key.len <= KEY_BYTES_MAX;
}

static uint64_t hash_of_key(const Memo *m)
{
    const ValueType bytea = value_type_of(OID_BYTEA);
    StrView bytes = strview_make(m->key.p, (uint32_t)m->key.len);
    uint64_t hash = 0;
    if (!m->root->exec->env->all_hashes_equal) {
        type_hash(&bytea, &(Vector){.phys = P_STR, .kind = VEC_CONSTANT, .capacity = 1, .data = &bytes}, NULL, 1, false,
                  &hash);
    }
    return hash;
}

static Entry *entry_of_key(const Memo *m, uint64_t hash)
{
    Entry *e = m->buckets != NULL ? m->buckets[hash & (m->n_buckets - 1)] : NULL;
    while (e != NULL && (e->hash != hash || e->key_bytes != m->key.len || memcmp(e->key, m->key.p, m->key.len) != 0)) {
        e = e->next;
    }
    return e;
}

static void link_entry(Entry **buckets, size_t n_buckets, Entry *e)
{
    Entry **bucket = &buckets[e->hash & (n_buckets - 1)];
    e->next = *bucket;
    *bucket = e;
}

static bool grow_buckets(Memo *m)
{
    const size_t n = MAX(BUCKETS_MIN, 2 * m->n_buckets);
    Entry **buckets = (Entry **)mem_alloc0(&m->root->exec->budget, n * sizeof *buckets);
    if (buckets == NULL) {
        return false;
    }
    for (size_t i = 0; i < m->n_buckets; i++) {
        for (Entry *e = m->buckets[i], *next; e != NULL; e = next) {
            next = e->next;
            link_entry(buckets, n, e);
        }
    }
    free_buckets(m);
    m->buckets = buckets;
    m->n_buckets = n;
    return true;
}

/* Adds an entry for m->key, and returns NULL if memory is short. */
static Entry *new_entry(Memo *m, uint64_t hash)
{
    const bool has_room = m->n_entries < m->n_buckets || grow_buckets(m);
    Entry *e = has_room ? arena_alloc(&m->arena, sizeof *e + m->key.len) : NULL;
    if (e != NULL) {
        *e = (Entry){.hash = hash, .key_bytes = (uint32_t)m->key.len};
        memcpy(e->key, m->key.p, m->key.len);
        link_entry(m->buckets, m->n_buckets, e);
        m->n_entries++;
        note_growth(m);
    }
    return e;
}

/* ---- searching ---- */

static void note_hit(Memo *m, const Entry *e)
{
    m->found = e;
    m->next_row = e->first;
    m->account.credit += m->account.run_cost;
    m->hits_while_full += m->is_full;
    m->stats->cache_hits++;
}

/* Opens an entry for the result of the coming run, if there is room and credit. `unended` has its key, or is NULL. */
static void note_miss(Memo *m, Entry *unended, uint64_t hash)
{
    m->stats->cache_misses++;
    if (m->is_full && !m->is_exact) {
        consider_eviction(m);
        return;
    }
    if (m->is_full || (!m->is_exact && m->account.credit <= 0)) {
        return;
    }
    m->open = unended != NULL ? unended : new_entry(m, hash);
    m->account.n_results++;
    m->account.credit -= COST_MEMO_ENTRY;
    if (m->open != NULL) {
        m->open->first = m->rows != NULL ? rows_count(m->rows) : 0;
        m->open->count = 0;
    }
}

static void search(Memo *m)
{
    const uint64_t hash = hash_of_key(m);
    Entry *e = entry_of_key(m, hash);
    if (e != NULL && e->is_complete) {
        note_hit(m, e);
    } else {
        note_miss(m, e, hash);
    }
    m->account.credit -= COST_MEMO_PROBE + (double)m->key.len * COST_MEMO_BYTE;
}

bool memo_find(Memo *m, const Vector *const *keys, uint32_t n, uint32_t row)
{
    m->found = m->open = NULL;
    if (!m->is_exact && m->settings_serial != m->root->exec->expr.settings_serial) { /* SET between two fetches */
        m->settings_serial = m->root->exec->expr.settings_serial;
        memo_clear(m);
    }
    note_last_run(m);
    COUNT_PATH_IF(memo_pauses, !m->is_exact && m->account.credit <= 0);
    if (may_search(m) && make_key(m, keys, n, row)) {
        search(m);
    }
    m->account.has_run = m->found == NULL;
    m->account.runs += m->found == NULL;
    return m->found != NULL;
}

/* ---- results that are one value ---- */

ExprParam memo_value(const Memo *m)
{
    ASSERT(m->found != NULL);
    return m->found->value;
}

void memo_keep_value(Memo *m, const ExprParam *value, PhysType phys)
{
    Entry *e = m->open;
    if (e == NULL) {
        return;
    }
    m->open = NULL;
    e->value = *value;
    e->is_complete = true;
    if (phys == P_STR && !value->is_null) {
        const StrView *text = &value->value.str;
        e->is_complete = heap_str(&m->arena, strview_ptr(text), text->len, &e->value.value.str);
        charge_bytes(m, text->len);
        note_growth(m);
    }
}

/* ---- results that are rows ---- */

static Status open_rows(Memo *m)
{
    Exec *e = m->root->exec;
    const Physical *node = m->root->node;
    m->sel = SCRATCH(&e->arena, uint16_t, e->env->vector_size);
    if (m->sel == NULL) {
        return ctx_nomem(e->cx, e->env->vector_size * sizeof *m->sel);
    }
    TRY(rows_new(m->root, node->types, node->n_columns, m->is_exact ? e->env->work_mem_bytes : SIZE_MAX, &m->rows));
    return rows_read_begin(m->rows, &m->reader);
}

Status memo_add_rows(Memo *m, const Chunk *rows)
{
    if (m->is_full && !m->is_exact) {
        m->open = NULL;
    }
    if (m->open == NULL) {
        return ST_OK;
    }
    if (m->rows == NULL) {
        TRY(open_rows(m));
    }
    const uint64_t before = rows_bytes(m->rows);
    m->page = NULL;
    m->open->count += chunk_rows(rows);
    TRY(rows_add(m->rows, rows));
    charge_bytes(m, rows_bytes(m->rows) - before);
    note_growth(m);
    return ST_OK;
}

void memo_end_rows(Memo *m)
{
    if (m->open != NULL) {
        m->open->is_complete = true;
        m->open = NULL;
    }
}

/* Makes m->page the page that has this row. */
static Status read_page_of(Memo *m, uint64_t row)
{
    if (m->page != NULL && row >= m->page_first && row < m->page_first + m->page->count) {
        return ST_OK;
    }
    m->page = NULL;
    m->page_first = rows_read_page_of(&m->reader, row);
    return rows_read(&m->reader, &m->page);
}

Status memo_read(Memo *m, Chunk **out_rows)
{
    ASSERT(m->found != NULL);
    const uint64_t end = m->found->first + m->found->count;
    *out_rows = NULL;
    if (m->next_row == end) {
        return ST_OK;
    }
    TRY(read_page_of(m, m->next_row));
    ASSERT(m->page != NULL);
    m->part = *m->page;
    m->part.sel = m->sel;
    m->part.sel_count = 0;
    for (; m->next_row < end && m->next_row < m->page_first + m->part.count; m->next_row++) {
        m->sel[m->part.sel_count++] = (uint16_t)(m->next_row - m->page_first);
    }
    *out_rows = &m->part;
    return ST_OK;
}
