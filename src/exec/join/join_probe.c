/*
 * exec/join/join_probe.c: joining a batch of left rows with the table of right rows (see join.h).
 *
 * In each round every left row that may have partners left is compared with one tuple, column by column. Pairs of one round are given
 * out without copying the left side: the output looks at the batch, and right values are put at the rows' places. Only when a
 * round leaves room (rows with many partners) those of several rounds are put together, and left values copied.
 *
 * SEMI and ANTI only note who has a partner; rows that have one do not look further, unless it is the right side's rows that count.
 * A SEMI `with_partner` gives out the pair by which a row has got its first one.
 */
#include "base/cache.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "base/work.h"
#include "exec/join/join.h"
#include "os/thread.h"

enum { SLOTS_MIN = 16, AHEAD = 16, SLOT_BITS = 8, SIFT_TRIAL = 16384, CACHED_TUPLES_MAX = 16384 };

/* ---- the table ---- */

static uint64_t slot_of(uint64_t hash, uint32_t number)
{
    return (hash >> 32 << 32) | (number + 1);
}

static size_t bits_bytes(const JoinState *s)
{
    return (size_t)s->n_slots * SLOT_BITS / 8;
}

static inline uint64_t *word_of(uint64_t *bits, uint32_t n_slots, uint64_t hash)
{
    return &bits[hash & (n_slots / (64 / SLOT_BITS) - 1)];
}

static inline uint64_t bits_of(uint64_t hash)
{
    return UINT64_C(1) << (hash >> 32 & 63) | UINT64_C(1) << (hash >> 38 & 63) | UINT64_C(1) << (hash >> 44 & 63);
}

/*
 * Tuples of one hash hang on one slot, the first one that has its upper half, seen from the lower half's place. From the last to the
 * first, so that partners are found in the order they came.
 */
static Status make_slots(Ctx *cx, JoinState *s)
{
    uint64_t n_slots = SLOTS_MIN;
    while (n_slots < s->table.count * UINT64_C(2)) {
        n_slots *= 2;
    }
    size_t bytes = n_slots * sizeof *s->slots;
    s->slots = n_slots <= UINT32_MAX ? table_alloc0(&s->budget, bytes) : NULL;
    if (s->slots == NULL) {
        return ctx_nomem(cx, bytes);
    }
    s->n_slots = (uint32_t)n_slots;
    s->bits = table_alloc0(&s->budget, bits_bytes(s));
    if (s->bits == NULL) {
        return ctx_nomem(cx, bits_bytes(s));
    }
    SYNC_POINT("join.index");
    s->n_probed = s->n_sifted = 0;
    uint32_t mask = s->n_slots - 1;
    for (uint32_t i = s->table.count; i-- > 0;) {
        TRY(ctx_round(cx, i));
        if (i >= AHEAD) {
            const uint64_t ahead = tuple_head(&s->table, i - AHEAD)->hash;
            cache_prefetch_to_write(&s->slots[(uint32_t)ahead & mask]);
            cache_prefetch_to_write(word_of(s->bits, s->n_slots, ahead));
        }
        TupleHead *head = tuple_head(&s->table, i);
        uint32_t at = (uint32_t)head->hash & mask;
        *word_of(s->bits, s->n_slots, head->hash) |= bits_of(head->hash);
        while (s->slots[at] != 0 && s->slots[at] >> 32 != head->hash >> 32) {
            at = (at + 1) & mask;
        }
        head->next = (uint32_t)s->slots[at];
        s->slots[at] = slot_of(head->hash, i);
    }
    SYNC_POINT("join.indexed");
    return ST_OK;
}

Status join_table_index(Ctx *cx, JoinState *s)
{
    TRY(join_direct_index(cx, s));
    if (s->direct.first == NULL) {
        TRY(make_slots(cx, s));
    }
    return s->node->extreme != NULL ? join_put_extremes_first(cx, s) : ST_OK;
}

bool join_table_is_unique(const JoinState *s)
{
    if (s->direct.first != NULL) {
        return s->direct.is_unique;
    }
    for (uint32_t i = 0; i < s->table.count; i++) {
        const TupleHead *head = tuple_head(&s->table, i);
        for (uint32_t next = head->next; next != 0; next = tuple_head(&s->table, next - 1)->next) {
            if (tuple_head(&s->table, next - 1)->hash == head->hash) {
                return false;
            }
        }
    }
    return true;
}

void join_table_clear(JoinState *s)
{
    join_direct_clear(s);
    mem_free(&s->budget, s->slots, s->n_slots * sizeof *s->slots);
    mem_free(&s->budget, s->bits, s->bits != NULL ? bits_bytes(s) : 0);
    s->slots = s->bits = NULL;
    s->n_slots = 0;
    tuples_clear(&s->table);
    key_ranges_clear(s->ranges, s->ranges != NULL ? s->n_keys : 0);
    for (uint32_t i = 0; i < s->n_workers_strings; i++) {
        arena_done(&s->workers_strings[i]);
    }
    mem_free(&s->budget, s->workers_strings, s->n_workers_strings * sizeof *s->workers_strings);
    s->workers_strings = NULL;
    s->n_workers_strings = 0;
}

uint32_t join_without_nulls(const JoinState *s, const Vector *const *keys, const uint16_t *sel, uint32_t n,
                            uint16_t *out)
{
    if (sel != NULL) {
        memmove(out, sel, n * sizeof *sel);
    }
    for (uint32_t i = 0; sel == NULL && i < n; i++) {
        out[i] = (uint16_t)i;
    }
    for (uint32_t k = 0; k < s->n_keys; k++) {
        if (keys[k]->nulls == NULL || (s->node->null_equal != NULL && s->node->null_equal[k])) {
            continue;
        }
        uint32_t kept = 0;
        for (uint32_t i = 0; i < n; i++) {
            uint16_t row = out[i];
            out[kept] = row;
            kept += !vec_is_null(keys[k], row);
        }
        n = kept;
    }
    return n;
}

/* ---- probing ---- */

Status join_probe_open(JoinState *s)
{
    Op *op = s->op;
    Arena *a = &op->exec->arena;
    uint32_t n = op->exec->env->vector_size;
    uint32_t n_columns = s->n_left + s->n_right;
    s->batch.matched = ARENA_ARRAY(a, uint64_t, vec_null_words(n));
    s->batch.todo = SCRATCH(a, uint16_t, n);
    s->batch.next = SCRATCH(a, uint32_t, n);
    s->batch.columns = ARENA_ARRAY(a, const Vector *, s->n_left);
    s->pair_rows = SCRATCH(a, uint16_t, n);
    s->pair_tuples = SCRATCH(a, uint32_t, n);
    s->sel = SCRATCH(a, uint16_t, n);
    s->hits = SCRATCH(a, uint16_t, n);
    s->misses = SCRATCH(a, uint16_t, n);
    s->tuple = SCRATCH(a, uint32_t, n);
    s->own_types = ARENA_ARRAY(a, ValueType, n_columns);
    s->own_at = ARENA_ARRAY(a, uint32_t, n_columns);
    Vector *columns = ARENA_ARRAY(a, Vector, n_columns);
    bool ok = s->batch.matched != NULL && s->batch.todo != NULL && s->batch.next != NULL && s->batch.columns != NULL &&
              s->pair_rows != NULL && s->pair_tuples != NULL && s->sel != NULL && s->hits != NULL &&
              s->misses != NULL && s->tuple != NULL && s->own_types != NULL && s->own_at != NULL && columns != NULL;
    for (uint32_t i = 0; i < n_columns && ok; i++) {
        const Physical *side = i < s->n_left ? op->node->left : op->node->right;
        const ValueType *type = &side->types[i < s->n_left ? i : i - s->n_left];
        columns[i].phys = type->phys;
        columns[i].capacity = n;
        if (s->needed[i]) {
            s->own_at[i] = s->n_own;
            s->own_types[s->n_own++] = *type;
        }
    }
    s->pairs = (Chunk){.columns = columns, .ncolumns = n_columns};
    return ok ? ST_OK : ctx_nomem(op->exec->cx, n * sizeof *s->tuple);
}

/* Room for pairs of a batch with so many rows. */
static STATUS pairs_room(JoinState *s, uint32_t rows)
{
    Status st = chunk_room(s->op, s->own_types, s->n_own, rows, &s->own);
    s->pairs.capacity = st == ST_OK ? s->own->capacity : 0;
    return st;
}

/*
 * Leaves out rows without a partner as their bits tell, without a branch; given up for good when a first part of the left side shows that most
 * rows have one.
 */
static uint32_t sift(JoinState *s, uint16_t *rows, uint32_t n)
{
    if (s->n_probed >= op_threshold(s->op, SIFT_TRIAL) && s->n_sifted < s->n_probed / 4) {
        return n;
    }
    const uint64_t *hashes = s->batch.hashes;
    COUNT_PATH(join_sifts_by_bits);
    uint64_t *bits = s->bits;
    uint32_t *passes = s->tuple; /* free until the first round */
    const uint32_t n_slots = s->n_slots;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n; i++) { /* on its own, so that the cache misses overlap */
        const uint64_t hash = hashes[rows[i]];
        passes[i] = (~*word_of(bits, n_slots, hash) & bits_of(hash)) == 0;
    }
    for (uint32_t i = 0; i < n; i++) {
        rows[kept] = rows[i];
        kept += passes[i];
    }
    if (s->n_probed < op_threshold(s->op, SIFT_TRIAL)) {
        s->n_probed += n;
        s->n_sifted += n - kept;
    }
    return kept;
}

/* Gives each of the rows its first tuple, and puts those that have one into todo. Returns their number. */
static uint32_t find_slots(const JoinState *s, const uint16_t *rows, uint32_t n)
{
    const JoinBatch b = s->batch; /* copies that the stores below cannot change */
    const Tuples table = s->table;
    const uint64_t *slots = s->slots;
    const uint32_t mask = s->n_slots - 1;
    uint32_t found = 0;
    for (uint32_t i = 0; i < n; i++) {
        cache_prefetch(&slots[(uint32_t)b.hashes[rows[i]] & mask]);
    }
    for (uint32_t i = 0; i < n; i++) {
        const uint64_t tag = b.hashes[rows[i]] >> 32;
        uint32_t at = (uint32_t)b.hashes[rows[i]] & mask;
        at = (at + ((slots[at] >> 32 != tag) & (slots[at] != 0))) & mask; /* the first step is hard to predict */
        while ((slots[at] >> 32 ^ tag) * (uint32_t)slots[at] != 0) { /* one branch for both ends of the search */
            at = (at + 1) & mask;
        }
        b.next[rows[i]] = (uint32_t)slots[at];
    }
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t next = b.next[rows[i]];
        b.todo[found] = rows[i];
        found += next != 0;
        cache_prefetch(tuple_at(&table, next - (next != 0)));
    }
    return found;
}

Status join_batch_begin(JoinState *s)
{
    JoinBatch *b = &s->batch;
    Status st = pairs_room(s, b->count);
    if (st != ST_OK) {
        return st;
    }
    b->rest_given = false;
    if (s->direct.first != NULL) {
        join_direct_begin(s);
        return ST_OK;
    }
    b->n_todo = find_slots(s, s->hits, sift(s, s->hits, join_without_nulls(s, b->keys, b->sel, b->n, s->hits)));
    return ST_OK;
}

static bool is_matched(const JoinBatch *b, uint32_t row)
{
    return b->matched[row / 64] >> (row % 64) & 1;
}

/* Each row of todo has exactly one partner. */
static uint32_t only_round(JoinState *s, uint32_t n_pairs)
{
    COUNT_PATH(join_unique_keys);
    JoinBatch *b = &s->batch;
    const uint32_t n = b->n_todo;
    const uint32_t *next = b->next;
    uint32_t *tuples = s->pair_tuples + n_pairs;
    uint16_t *rows = memcpy(s->pair_rows + n_pairs, b->todo, n * sizeof *b->todo);
    const Tuples table = s->table; /* a copy that the stores below cannot change */
    for (uint32_t i = 0; i < n; i++) {
        tuples[i] = next[rows[i]] - 1;
    }
    for (uint32_t i = 0; table.count > CACHED_TUPLES_MAX && i < n; i++) {
        cache_prefetch(tuple_at(&table, tuples[i]));
        cache_prefetch(tuple_at(&table, tuples[i]) + table.nulls_at - 1);
    }
    b->n_todo = 0;
    return n;
}

/* Compares each row of todo with its next tuple: equal ones are appended to the pairs. Rows without more tuples leave todo. */
static uint32_t one_round(JoinState *s, uint32_t n_pairs)
{
    JoinBatch *b = &s->batch;
    uint32_t n_hits = b->n_todo;
    uint32_t n_misses = 0;
    for (uint32_t i = 0; i < b->n_todo; i++) {
        uint16_t row = b->todo[i];
        s->hits[i] = row;
        s->tuple[row] = b->next[row] - 1;
    }
    for (uint32_t k = 0; k < s->n_keys && s->direct.first == NULL; k++) {
        bool null_equal = s->node->null_equal != NULL && s->node->null_equal[k];
        Vector keys = *b->keys[k];
        keys.nulls = null_equal ? keys.nulls : NULL; /* rows with a NULL have been left out */
        n_hits = tuples_match(&s->table, k, &keys, s->tuple, null_equal, s->hits, n_hits, s->misses, &n_misses);
    }
    for (uint32_t i = 0; i < n_hits; i++) {
        s->pair_rows[n_pairs + i] = s->hits[i];
        s->pair_tuples[n_pairs + i] = s->tuple[s->hits[i]];
    }
    uint32_t n_todo = 0;
    for (uint32_t i = 0; i < b->n_todo; i++) {
        uint16_t row = b->todo[i];
        uint32_t next = tuple_head(&s->table, s->tuple[row])->next;
        b->next[row] = next;
        b->todo[n_todo] = row;
        n_todo += next != 0;
        cache_prefetch(tuple_at(&s->table, next - (next != 0)));
    }
    b->n_todo = n_todo;
    return n_hits;
}

/* Columns of s->pairs. In place: at the left rows' places, which needs at most one pair a row; otherwise one after another. */
static void fill_columns(JoinState *s, uint32_t n, bool in_place)
{
    for (uint32_t i = 0; i < s->n_left + s->n_right; i++) {
        if (!s->needed[i]) {
            continue;
        }
        Vector *own = &s->own->columns[s->own_at[i]];
        if (i < s->n_left && in_place) {
            vec_ref(&s->pairs.columns[i], s->batch.columns[i]);
            continue;
        }
        vec_reset(own);
        if (i < s->n_left) {
            vec_gather(own, s->batch.columns[i], s->pair_rows, n);
        } else {
            tuples_get(&s->table, s->right_at[i - s->n_left], s->pair_tuples, n, in_place ? s->pair_rows : NULL, own);
        }
        vec_ref(&s->pairs.columns[i], own);
    }
}

static STATUS test_pairs(JoinState *s, uint32_t *io_n, bool in_place)
{
    s->pairs.count = in_place ? s->batch.count : *io_n;
    s->pairs.sel = in_place && *io_n < s->batch.count ? s->pair_rows : NULL;
    s->pairs.sel_count = *io_n;
    if (s->condition.state == NULL) {
        return ST_OK;
    }
    const uint32_t tested = *io_n;
    Status st = expr_filter(s->condition.state, &s->pairs, s->pairs.sel, tested, s->sel, io_n);
    s->op->stats.rows_removed += st == ST_OK ? tested - *io_n : 0;
    s->pairs.sel = s->sel;
    s->pairs.sel_count = *io_n;
    return st;
}

/*
 * Marks the tuple as matched, and returns whether it was already. Parallel workers mark the same table. Relaxed: a mark that
 * is seen late only costs work, and the result is read when all of them have ended.
 */
static bool mark_tuple(TupleHead *head)
{
    const bool was_marked = __atomic_load_n(&head->flags, __ATOMIC_RELAXED) == JOIN_MATCHED;
    if (!was_marked) {
        __atomic_store_n(&head->flags, JOIN_MATCHED, __ATOMIC_RELAXED);
    }
    return was_marked;
}

/*
 * Notes the partners of the pairs that are selected. Where only the keys decide which right rows have one, the left row that
 * marks a tuple goes on to mark the rest of its key. Others may then end there, unless further slices of the table follow.
 */
static void mark_pairs(JoinState *s, bool in_place)
{
    const bool ends_at_mark = s->node->right_only && s->condition.state == NULL && !s->spilled;
    uint32_t pair = 0;
    for (uint32_t i = 0; i < chunk_rows(&s->pairs); i++, pair++) {
        uint32_t at = sel_row(s->pairs.sel, i);
        while (in_place && s->pair_rows[pair] != at) {
            pair++;
        }
        pair = in_place ? pair : at;
        uint32_t row = s->pair_rows[pair];
        const bool was_marked = join_gives_right(s) && mark_tuple(tuple_head(&s->table, s->pair_tuples[pair]));
        s->batch.matched[row / 64] |= (uint64_t)(!s->node->right_only || (ends_at_mark && was_marked)) << (row % 64);
    }
}

/* Of the selected pairs of one round, keeps those whose tuple had no partner yet. */
static uint32_t first_pairs_of_tuples(JoinState *s)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < chunk_rows(&s->pairs); i++) {
        const uint32_t row = sel_row(s->pairs.sel, i);
        TupleHead *head = tuple_head(&s->table, s->tuple[row]);
        s->sel[n] = (uint16_t)row;
        n += !(head->flags & JOIN_MATCHED);
        head->flags |= JOIN_MATCHED;
    }
    s->pairs.sel = s->sel;
    s->pairs.sel_count = n;
    return n;
}

static void show(JoinState *s)
{
    Chunk *out = s->op->out;
    for (uint32_t i = 0; i < out->ncolumns; i++) {
        vec_ref(&out->columns[i], &s->pairs.columns[s->node->output[i]]);
    }
    out->count = s->pairs.count;
    out->sel = s->pairs.sel;
    out->sel_count = s->pairs.sel_count;
}

static void null_columns(JoinState *s, uint32_t first, uint32_t n)
{
    static const uint64_t is_null[1] = {1};
    static const uint64_t zero[2] VALUE_ALIGNED = {0, 0};
    for (uint32_t i = first; i < first + n; i++) {
        Vector *v = &s->pairs.columns[i];
        v->kind = VEC_CONSTANT;
        v->data = (void *)(uintptr_t)zero;
        v->nulls = (uint64_t *)(uintptr_t)is_null;
    }
}

/* Left rows that are given out for having, or not having, a partner. */
static uint32_t left_rest(JoinState *s)
{
    JoinBatch *b = &s->batch;
    bool wanted = s->kind == LOGICAL_SEMI;
    uint32_t n = 0;
    for (uint32_t i = 0; i < b->n; i++) {
        uint32_t row = sel_row(b->sel, i);
        s->sel[n] = (uint16_t)row;
        n += is_matched(b, row) == wanted;
    }
    for (uint32_t i = 0; i < s->n_left; i++) {
        if (s->needed[i]) {
            vec_ref(&s->pairs.columns[i], b->columns[i]);
        }
    }
    null_columns(s, s->n_left, s->n_right);
    s->pairs.count = b->count;
    s->pairs.sel = s->sel;
    s->pairs.sel_count = n;
    return n;
}

/* Rows that have a partner look no further. */
static void drop_matched(JoinBatch *b)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < b->n_todo; i++) {
        uint16_t row = b->todo[i];
        b->todo[n] = row;
        n += !is_matched(b, row);
    }
    b->n_todo = n;
}

static void set_right_null(JoinState *s, uint32_t row)
{
    for (uint32_t i = s->n_left; i < s->n_left + s->n_right; i++) {
        if (s->needed[i]) {
            vec_set_null(&s->own->columns[s->own_at[i]], row);
            vec_ref(&s->pairs.columns[i], &s->own->columns[s->own_at[i]]);
        }
    }
}

/* The whole batch at once, in its own order. The table is unique, so each row has room for its partner. */
static uint32_t pairs_in_order(JoinState *s)
{
    JoinBatch *b = &s->batch;
    uint32_t n_pairs = 0, n = 0;
    ASSERT(!s->spilled && s->condition.state == NULL && (s->kind == LOGICAL_INNER || s->kind == LOGICAL_LEFT));
    while (b->n_todo > 0) {
        n_pairs += s->direct.is_unique ? only_round(s, n_pairs) : one_round(s, n_pairs);
    }
    ASSERT(n_pairs <= b->n);
    fill_columns(s, n_pairs, true);
    for (uint32_t i = 0; i < n_pairs; i++) {
        b->matched[s->pair_rows[i] / 64] |= UINT64_C(1) << (s->pair_rows[i] % 64);
    }
    for (uint32_t i = 0; i < b->n; i++) {
        const uint32_t row = sel_row(b->sel, i);
        if (s->kind == LOGICAL_LEFT && !is_matched(b, row)) {
            set_right_null(s, row);
        }
        s->sel[n] = (uint16_t)row;
        n += s->kind == LOGICAL_LEFT || is_matched(b, row);
    }
    s->pairs.count = b->count;
    s->pairs.sel = s->sel;
    s->pairs.sel_count = n;
    b->rest_given = true;
    show(s);
    return n;
}

Status join_batch_next(JoinState *s, uint32_t *out_n)
{
    JoinBatch *b = &s->batch;
    const bool all_pairs = join_gives_all_pairs(s);
    const bool pairs_wanted = all_pairs || s->node->with_partner;
    if (s->keeps_order && pairs_wanted) {
        *out_n = b->rest_given ? 0 : pairs_in_order(s);
        return ST_OK;
    }
    while (b->n_todo > 0) {
        uint32_t n = 0;
        uint32_t rounds = 0;
        do {
            uint32_t hits = s->direct.is_unique && !s->node->with_partner ? only_round(s, n) : one_round(s, n);
            n += hits;
            rounds += hits > 0;
        } while (b->n_todo > 0 && n + b->n_todo <= s->pairs.capacity && all_pairs);
        bool in_place = rounds <= 1;
        if (pairs_wanted || s->condition.state != NULL) {
            fill_columns(s, n, in_place);
        }
        Status st = test_pairs(s, &n, in_place);
        if (st != ST_OK) {
            return st;
        }
        if (s->node->with_partner && s->node->right_only) {
            n = first_pairs_of_tuples(s);
        } else if (s->kind != LOGICAL_INNER) {
            mark_pairs(s, in_place);
        }
        if (!all_pairs) {
            drop_matched(b);
        }
        if (pairs_wanted && n > 0) {
            show(s);
            *out_n = n;
            return ctx_poll(s->op->exec->cx);
        }
    }
    *out_n = 0;
    bool gives_left = s->kind == LOGICAL_SEMI && !s->node->right_only && !pairs_wanted;
    if (!b->rest_given && (gives_left || (join_keeps_left(s) && s->last_slice))) {
        b->rest_given = true;
        *out_n = left_rest(s);
        show(s);
    }
    return ST_OK;
}

Status join_rest_next(JoinState *s, uint32_t *out_n)
{
    const uint32_t wanted = s->kind == LOGICAL_SEMI ? JOIN_MATCHED : 0;
    uint32_t n = 0;
    uint32_t left = s->table.count - s->rest_at;
    Status st = pairs_room(s, left < s->op->capacity ? left : s->op->capacity);
    if (st != ST_OK) {
        return st;
    }
    for (; s->rest_at < s->table.count && n < s->pairs.capacity; s->rest_at++) {
        s->pair_tuples[n] = s->rest_at;
        n += (tuple_head(&s->table, s->rest_at)->flags & JOIN_MATCHED) == wanted;
    }
    *out_n = n;
    if (n == 0) {
        return ST_OK;
    }
    null_columns(s, 0, s->n_left);
    for (uint32_t i = 0; i < s->n_right; i++) {
        if (s->needed[s->n_left + i]) {
            Vector *own = &s->own->columns[s->own_at[s->n_left + i]];
            vec_reset(own);
            tuples_get(&s->table, s->right_at[i], s->pair_tuples, n, NULL, own);
            vec_ref(&s->pairs.columns[s->n_left + i], own);
        }
    }
    s->pairs.count = n;
    s->pairs.sel = NULL;
    show(s);
    return ST_OK;
}
