/*
 * exec/groups.c: numbering different keys (see collect.h).
 *
 * A batch is looked up in rounds. In each round every row that is still without a group goes on from its slot to the next one that is
 * empty or has its tag. An empty one it takes, as a new group; otherwise the group there is a candidate. Then the keys of the
 * new groups are stored, all at a time, and the candidates' keys compared, column by column. Rows whose candidate was
 * another key go into the next round; with 32 bits of tag beside the place that is rare.
 *
 * Invariant G1: in each round rows come in the order of the batch. Rows of equal keys walk the same slots in the same rounds, so the
 * first of them makes the group and all others find it.
 */
#include "base/work.h"
#include "exec/collect.h"
#include "os/thread.h"

enum { SLOTS_MIN = 256, HOSTILE_GROUPS = 5 };

Status groups_open(Groups *g, Op *op, Budget *budget, const ValueType *keys, uint32_t n_keys, size_t tail_bytes)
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
    Status st = ST_OK;
    for (uint32_t i = 0; i < n_keys && st == ST_OK; i++) {
        st = key_type_check(op, &keys[i]);
    }
    return st != ST_OK ? st : tuples_open(&g->tuples, op, budget, keys, n_keys, true, tail_bytes);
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

static uint64_t slot_of(uint64_t hash, uint32_t number)
{
    return (hash >> 32 << 32) | (number + 1);
}

/* Room for n more groups at a load of one half. */
static STATUS make_room(Groups *g, uint32_t n)
{
    uint64_t need = ((uint64_t)g->tuples.count + n) * 2;
    if (need <= g->n_slots) {
        return ST_OK;
    }
    uint64_t n_slots = g->n_slots == 0 ? SLOTS_MIN : g->n_slots;
    while (n_slots < need) {
        n_slots *= 2;
    }
    size_t bytes = n_slots * sizeof *g->slots;
    uint64_t *slots = n_slots <= UINT32_MAX ? mem_alloc0(g->tuples.budget, bytes) : NULL;
    if (slots == NULL) {
        return ctx_nomem(g->tuples.op->exec->cx, bytes);
    }
    SYNC_POINT("groups.grow");
    uint32_t mask = (uint32_t)n_slots - 1;
    for (uint32_t i = 0; i < g->tuples.count; i++) {
        Status st = ctx_round(g->tuples.op->exec->cx, i);
        if (st != ST_OK) {
            mem_free(g->tuples.budget, slots, bytes);
            return st;
        }
        uint64_t hash = tuple_head(&g->tuples, i)->hash;
        uint32_t at = (uint32_t)hash & mask;
        while (slots[at] != 0) {
            at = (at + 1) & mask;
        }
        slots[at] = slot_of(hash, i);
    }
    mem_free(g->tuples.budget, g->slots, g->n_slots * sizeof *g->slots);
    g->slots = slots;
    g->n_slots = (uint32_t)n_slots;
    return ST_OK;
}

/*
 * Moves the rows of todo to their next slots: made[] took an empty one, found[] have a candidate in groups[row]. Returns the new
 * number of groups; the keys of new ones are still to be stored.
 */
static uint32_t walk(Groups *g, const uint64_t *hashes, uint32_t n, uint32_t *n_made, uint32_t *n_found,
                     uint32_t *groups)
{
    uint32_t mask = g->n_slots - 1;
    uint32_t count = g->tuples.count;
    uint32_t made = 0;
    uint32_t found = 0;
    for (uint32_t i = 0; i < n; i++) {
        uint16_t row = g->todo[i];
        uint64_t tag = hashes[row] >> 32;
        uint32_t at = g->place[row];
        uint64_t slot = g->slots[at];
        while (slot != 0 && slot >> 32 != tag) {
            at = (at + 1) & mask;
            slot = g->slots[at];
        }
        g->place[row] = (at + 1) & mask; /* where to go on if this is not it */
        if (slot != 0) {
            groups[row] = (uint32_t)slot - 1;
            __builtin_prefetch(tuple_at(&g->tuples, groups[row])); /* the caller's state is mostly near */
            g->found[found++] = row;
        } else if (count < g->max) {
            g->slots[at] = slot_of(hashes[row], count);
            groups[row] = count++;
            g->made[made++] = row;
            g->fresh[row / 64] |= UINT64_C(1) << (row % 64);
        } else {
            groups[row] = GROUP_NONE;
        }
    }
    *n_made = made;
    *n_found = found;
    return count;
}

static STATUS store_keys(Groups *g, const Vector *const *keys, const uint64_t *hashes, uint32_t n_made)
{
    uint32_t first = g->tuples.count;
    Status st = tuples_add(&g->tuples, keys, g->made, n_made);
    for (uint32_t i = 0; i < n_made && st == ST_OK; i++) {
        tuple_head(&g->tuples, first + i)->hash = hashes[g->made[i]];
    }
    return st;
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

Status groups_find(Groups *g, const Vector *const *keys, const uint64_t *hashes, const uint16_t *sel, uint32_t n,
                   uint32_t *groups)
{
    memset(g->fresh, 0, vec_null_words(sel_bound(sel, n)) * sizeof *g->fresh);
    Status st = make_room(g, n);
    if (st != ST_OK) {
        return st;
    }
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        g->todo[i] = (uint16_t)row;
        g->place[row] = (uint32_t)hashes[row] & (g->n_slots - 1);
        __builtin_prefetch(&g->slots[g->place[row]]);
    }
    while (n > 0) {
        uint32_t n_made;
        uint32_t n_found;
        uint32_t count = walk(g, hashes, n, &n_made, &n_found, groups);
        st = n_made > 0 ? store_keys(g, keys, hashes, n_made) : ST_OK;
        if (st != ST_OK) {
            return st;
        }
        ASSERT(g->tuples.count == count);
        n = 0;
        for (uint32_t k = 0; k < g->tuples.n_columns && n_found > 0; k++) {
            n_found = tuples_match(&g->tuples, k, keys[k], groups, true, g->found, n_found, g->todo, &n);
        }
        if (n > 1 && g->tuples.n_columns > 1) {
            put_in_order(g, g->todo, n);
        }
    }
    return ST_OK;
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
