/*
 * exec/groups.c: numbering different keys (see collect.h).
 *
 * A batch is looked up in rounds. In each round every row that is still without a group goes on from its slot to the next one that is
 * empty or has its tag. An empty one it takes, as a new group; otherwise the group there is a candidate. Then the keys of the
 * new groups are stored, all at a time, and the candidates' keys compared, column by column. Rows whose candidate was
 * another key go into the next round; with a tag of 32 bits that is rare.
 *
 * Invariant G1: in each round rows come in the order of the batch. Rows of equal keys walk the same slots in the same rounds, so the
 * first of them makes the group and all others find it.
 */
#include "base/cache.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "base/work.h"
#include "exec/collect.h"
#include "os/thread.h"

enum { SLOTS_MIN = 256, SLOTS_LARGE = 1 << 14, SLOTS_DENSE = 1 << 20, HOSTILE_GROUPS = 5 };
enum { AHEAD = 24 }; /* rows between the prefetch of a slot and its use */

static STATUS open_batch(Groups *g, Op *op)
{
    Arena *a = &op->exec->arena;
    uint32_t n = op->exec->env->vector_size;
    *g = (Groups){
        .max = GROUP_NONE - 1,
        .todo = SCRATCH(a, uint16_t, n),
        .found = SCRATCH(a, uint16_t, n),
        .made = SCRATCH(a, uint16_t, n),
        .place = SCRATCH(a, uint32_t, n),
        .fresh = ARENA_ARRAY(a, uint64_t, vec_null_words(n)),
        .again = ARENA_ARRAY(a, uint64_t, vec_null_words(n)),
    };
    if (g->todo == NULL || g->found == NULL || g->made == NULL || g->place == NULL || g->fresh == NULL ||
        g->again == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *g->place);
    }
    return ST_OK;
}

Status groups_open(Groups *g, Op *op, Budget *budget, const ValueType *keys, uint32_t n_keys, size_t tail_bytes)
{
    Status st = open_batch(g, op);
    for (uint32_t i = 0; i < n_keys && st == ST_OK; i++) {
        st = key_type_check(op, &keys[i]);
    }
    return st != ST_OK ? st : tuples_open(&g->tuples, op, budget, keys, n_keys, false, tail_bytes);
}

void groups_clear(Groups *g)
{
    if (g->tuples.budget != NULL) {
        mem_free(g->tuples.budget, g->slots, g->n_slots * sizeof *g->slots);
        g->slots = NULL;
        g->n_slots = 0;
        g->max = GROUP_NONE - 1;
        tuples_clear(&g->tuples);
        group_cache_clear(g);
    }
}

void groups_limit(Groups *g, size_t memory_bytes)
{
    if (g->tuples.op->exec->env->spill_always) {
        g->max = g->tuples.count > HOSTILE_GROUPS ? g->tuples.count : HOSTILE_GROUPS;
    } else if (g->max > g->tuples.count && g->tuples.count > 0 &&
               collect_is_full(g->tuples.op, budget_used(g->tuples.budget), memory_bytes)) {
        g->max = g->tuples.count;
    }
}

/* It depends on all bits of the hash: the rows of a spilled part have some of them in common. */
static uint32_t tag_of(uint64_t hash)
{
    return (uint32_t)(hash * UINT64_C(0x9e3779b97f4a7c15) >> 32);
}

/* Both tables are in the order of tags, so they are read and written from start to end, and no row is looked at. */
static STATUS move_slots(const Groups *g, uint64_t *slots, uint32_t n_slots)
{
    uint64_t taken[SLOTS_MIN];
    for (uint32_t first = 0; first < g->n_slots; first += SLOTS_MIN) {
        uint32_t n = 0;
        for (uint32_t i = first; i < first + SLOTS_MIN; i++) {
            taken[n] = g->slots[i];
            n += g->slots[i] != 0;
        }
        for (uint32_t i = 0; i < n; i++) {
            uint32_t at = groups_home((uint32_t)(taken[i] >> 32), n_slots);
            while (slots[at] != 0) {
                at = (at + 1) & (n_slots - 1);
            }
            slots[at] = taken[i];
        }
        TRY(ctx_work(g->tuples.op->exec->cx, SLOTS_MIN));
    }
    return ST_OK;
}

/* Room for n more groups at a load of one half; of five eighths in a table whose size costs more than its collisions. */
static STATUS make_room(Groups *g, uint32_t n)
{
    const uint64_t most = (uint64_t)g->tuples.count + n;
    const uint64_t need = g->n_slots < op_threshold(g->tuples.op, SLOTS_DENSE) ? most * 2 : most * 8 / 5;
    if (need <= g->n_slots) {
        return ST_OK;
    }
    uint64_t n_slots = g->n_slots == 0 ? SLOTS_MIN : g->n_slots;
    while (n_slots < need) {
        n_slots *= 2;
    }
    size_t bytes = n_slots * sizeof *g->slots;
    uint64_t *slots = n_slots <= UINT32_MAX ? table_alloc0(g->tuples.budget, bytes) : NULL;
    if (slots == NULL) {
        return ctx_nomem(g->tuples.op->exec->cx, bytes);
    }
    SYNC_POINT("groups.grow");
    const Status st = move_slots(g, slots, (uint32_t)n_slots);
    if (st != ST_OK) {
        mem_free(g->tuples.budget, slots, bytes);
        return st;
    }
    mem_free(g->tuples.budget, g->slots, g->n_slots * sizeof *g->slots);
    g->slots = slots;
    g->n_slots = (uint32_t)n_slots;
    return ST_OK;
}

/* groups_find makes room for a batch even where it makes no group. */
Status groups_prepare_lending(Groups *lender)
{
    return make_room(lender, lender->tuples.op->exec->env->vector_size);
}

Status groups_borrow(Groups *g, Op *op, const Groups *lender)
{
    TRY(open_batch(g, op));
    g->tuples = lender->tuples;
    g->tuples.op = op;
    g->max = lender->tuples.count;
    g->slots = lender->slots;
    g->n_slots = lender->n_slots;
    return ST_OK;
}

/*
 * Moves the rows of todo to their next slots: made[] took an empty one, found[] have a candidate in groups[row]. Returns the new
 * number of groups; the keys of new ones are still to be stored. A table that `is_large` is in no cache.
 */
static inline __attribute__((always_inline)) uint32_t walk(Groups *g, bool is_large, const uint64_t *hashes, uint32_t n,
                                                           uint32_t *n_made, uint32_t *n_found, uint32_t *groups)
{
    const Groups table = *g; /* a copy that the stores below cannot change */
    const uint32_t mask = table.n_slots - 1;
    uint32_t count = table.tuples.count;
    uint32_t made = 0;
    uint32_t found = 0;
    for (uint32_t i = 0; is_large && i < n && i < AHEAD; i++) {
        cache_prefetch(&table.slots[table.place[table.todo[i]]]);
    }
    for (uint32_t i = 0; i < n; i++) {
        if (is_large && i + AHEAD < n) {
            const uint32_t ahead = table.place[table.todo[i + AHEAD]];
            cache_prefetch(&table.slots[ahead]);
            cache_prefetch(&table.slots[(ahead + 2) & mask]);
        }
        const uint16_t row = table.todo[i];
        const uint64_t tag = tag_of(hashes[row]);
        uint32_t at = table.place[row];
        uint64_t slot = table.slots[at];
        at = (at + ((slot >> 32 != tag) & (slot != 0))) & mask; /* the first step is hard to foretell */
        slot = table.slots[at];
        while (slot >> 32 != tag && slot != 0) {
            at = (at + 1) & mask;
            slot = table.slots[at];
        }
        table.place[row] = (at + 1) & mask; /* where to go on if this is not it */
        if (slot != 0) {
            groups[row] = (uint32_t)slot - 1;
            table.found[found++] = row;
            if (is_large) {
                /* An integer, because the group may not be stored yet, or have no bytes. */
                const uintptr_t row_at =
                    (uintptr_t)table.tuples.rows + (size_t)((uint32_t)slot - 1) * table.tuples.stride;
                cache_prefetch((const void *)row_at);
                cache_prefetch((const void *)(row_at + table.tuples.stride - 1)); /* the caller's state */
            }
        } else if (count < table.max) {
            table.slots[at] = tag << 32 | (count + 1);
            groups[row] = count++;
            table.made[made++] = row;
            table.fresh[row / 64] |= UINT64_C(1) << (row % 64);
        } else {
            groups[row] = GROUP_NONE;
        }
    }
    *n_made = made;
    *n_found = found;
    return count;
}

/* The bytes of long strings lie apart from their rows. */
static void prefetch_strings(const Groups *g, uint32_t column, const uint32_t *groups, uint32_t n_found)
{
    const char *base = g->tuples.rows + g->tuples.columns[column].at;
    for (uint32_t i = 0; i < n_found; i++) {
        const StrView *v = (const StrView *)(const void *)(base + (size_t)groups[g->found[i]] * g->tuples.stride);
        cache_prefetch(v->len > STRVIEW_INLINE ? v->ptr : base);
    }
}

/* Each column leaves its misses in order; those of several are brought together (G1). */
static void put_in_order(const Groups *g, uint16_t *rows, uint32_t n)
{
    uint64_t *set = g->again;
    uint32_t words = (uint32_t)vec_null_words(g->tuples.op->exec->env->vector_size);
    for (uint32_t i = 0; i < n; i++) {
        set[rows[i] / 64] |= UINT64_C(1) << (rows[i] % 64);
    }
    n = 0;
    for (uint32_t w = 0; w < words; w++) {
        for (; set[w] != 0; set[w] &= set[w] - 1) {
            rows[n++] = (uint16_t)(w * 64 + (uint32_t)__builtin_ctzll(set[w]));
        }
    }
}

/* Of n rows of the selection, from `first` on. */
static STATUS find_in_rounds(Groups *g, const Vector *const *keys, const uint64_t *hashes, const uint16_t *sel,
                             uint32_t first, uint32_t n, uint32_t *groups)
{
    Status st = make_room(g, n);
    if (st != ST_OK) {
        return st;
    }
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, first + i);
        g->todo[i] = (uint16_t)row;
        g->place[row] = groups_home(tag_of(hashes[row]), g->n_slots);
    }
    const bool is_large = g->n_slots >= op_threshold(g->tuples.op, SLOTS_LARGE);
    while (n > 0) {
        uint32_t n_made;
        uint32_t n_found;
        COUNT_PATH_IF(groups_large_table, is_large);
        uint32_t count = is_large ? walk(g, true, hashes, n, &n_made, &n_found, groups)
                                  : walk(g, false, hashes, n, &n_made, &n_found, groups);
        st = n_made > 0 ? tuples_add(&g->tuples, keys, g->made, n_made) : ST_OK;
        if (st != ST_OK) {
            return st;
        }
        ASSERT(g->tuples.count == count);
        n = 0;
        for (uint32_t k = 0; k < g->tuples.n_columns && n_found > 0; k++) {
            if (is_large && keys[k]->phys == P_STR && g->tuples.strings.total_bytes > 0) {
                prefetch_strings(g, k, groups, n_found);
            }
            n_found = tuples_match(&g->tuples, k, keys[k], groups, true, g->found, n_found, g->todo, &n);
        }
        if (n > 1 && g->tuples.n_columns > 1) {
            put_in_order(g, g->todo, n);
        }
    }
    return ST_OK;
}

Status groups_find(Groups *g, const Vector *const *keys, const uint64_t *hashes, const uint16_t *sel, uint32_t n,
                   uint32_t *groups)
{
    memset(g->fresh, 0, vec_null_words(sel_bound(sel, n)) * sizeof *g->fresh);
    uint32_t at = 0;
    do { /* No more rows at a time than there is room for: a later key must not take the last place from an earlier one. */
        const uint32_t room = g->max > g->tuples.count ? g->max - g->tuples.count : 0;
        const uint32_t some = room > 0 && room < n - at ? room : n - at;
        TRY(find_in_rounds(g, keys, hashes, sel, at, some, groups));
        at += some;
    } while (at < n);
    return ST_OK;
}

static bool is_of_last_group(const Groups *g, const Vector *const *keys, uint16_t row, uint32_t *groups)
{
    uint32_t n = g->tuples.count > 0, n_misses = 0;
    uint16_t miss;
    groups[row] = g->tuples.count - 1;
    for (uint32_t k = 0; k < g->tuples.n_columns && n > 0; k++) {
        n = tuples_match(&g->tuples, k, keys[k], groups, true, &row, n, &miss, &n_misses);
    }
    return n > 0;
}

static bool have_equal_keys(const Groups *g, const Vector *const *keys, uint32_t a, uint32_t b)
{
    for (uint32_t k = 0; k < g->tuples.n_columns; k++) {
        if (!tuple_values_equal(&g->tuples.columns[k], keys[k], a, keys[k], b)) {
            return false;
        }
    }
    return true;
}

Status groups_find_sorted(Groups *g, const Vector *const *keys, const uint16_t *sel, uint32_t n, uint32_t *groups)
{
    COUNT_PATH(groups_sorted);
    uint32_t count = g->tuples.count, group = count - 1, n_made = 0;
    ASSERT(g->n_slots == 0);
    memset(g->fresh, 0, vec_null_words(sel_bound(sel, n)) * sizeof *g->fresh);
    for (uint32_t i = 0; i < n; i++) {
        const uint16_t row = (uint16_t)sel_row(sel, i);
        if (!(i == 0 ? is_of_last_group(g, keys, row, groups) : have_equal_keys(g, keys, row, sel_row(sel, i - 1)))) {
            group = count < g->max ? count++ : GROUP_NONE;
            g->made[n_made] = row;
            n_made += group != GROUP_NONE;
            g->fresh[row / 64] |= (uint64_t)(group != GROUP_NONE) << (row % 64);
        }
        groups[row] = group;
    }
    return n_made > 0 ? tuples_add(&g->tuples, keys, g->made, n_made) : ST_OK;
}

uint32_t groups_fresh(const Groups *g, const uint16_t *sel, uint32_t n, uint16_t *out)
{
    uint32_t fresh = 0;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        out[fresh] = (uint16_t)row;
        fresh += (uint32_t)(g->fresh[row / 64] >> (row % 64) & 1);
    }
    return fresh;
}
