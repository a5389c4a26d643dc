/*
 * exec/join/join_direct.c: the index of a hash join whose one key is an integer of a dense range (see join.h).
 *
 * The key itself says where the first of its tuples is noted, so a probe neither hashes nor compares.
 */
#include "base/cache.h"
#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "base/work.h"
#include "exec/join/join.h"
#include "os/thread.h"

enum {
    PLACES_PER_TUPLE = 8,       /* as much memory as slots may take, */
    PLACES_SPARE_MAX = 1 << 17, /* and more where many left rows pay for it */
    CACHED_PLACES_MAX = 1 << 15,
    AHEAD = 16,
};

static bool suits(const JoinState *s)
{
    return s->n_keys == 1 && runtime_keys_suit(&s->table.columns[0].type) && !s->spilled && s->table.count > 0 &&
           (s->node->null_equal == NULL || !s->node->null_equal[0]) && !s->op->exec->env->all_hashes_equal;
}

/* Links the tuples into the direct-address index, last first, so that matches are found in their input order. */
static Status link_tuples(Ctx *cx, JoinState *s)
{
    COUNT_PATH(join_direct);
    const Tuples *t = &s->table;
    JoinDirect *d = &s->direct;
    const size_t bytes = phys_bytes((PhysType)t->columns[0].type.phys);
    uint32_t any_next = 0;
    for (uint32_t i = t->count; i-- > 0;) {
        int64_t key;
        TRY(ctx_round(cx, i));
        if (i >= AHEAD && tuple_integer(t, 0, bytes, i - AHEAD, &key)) {
            cache_prefetch_to_write(&d->first[(uint64_t)key - d->min]);
        }
        if (tuple_integer(t, 0, bytes, i, &key)) {
            uint32_t *first = &d->first[(uint64_t)key - d->min];
            any_next |= tuple_head(t, i)->next = *first;
            *first = i + 1;
        }
    }
    d->is_unique = any_next == 0;
    return ST_OK;
}

Status join_direct_index(Ctx *cx, JoinState *s)
{
    if (!suits(s)) {
        return ST_OK;
    }
    const int64_t min = s->ranges[0].min, max = s->ranges[0].max;
    const double left_rows = s->op->node->left->cost.rows;
    const uint64_t spare = left_rows < PLACES_SPARE_MAX ? (uint64_t)left_rows : PLACES_SPARE_MAX;
    const uint64_t span = (uint64_t)max - (uint64_t)min;
    if (min > max || span >= (uint64_t)s->table.count * PLACES_PER_TUPLE + spare) {
        return ST_OK;
    }
    const size_t bytes = (span + 2) * sizeof *s->direct.first;
    s->direct = (JoinDirect){.first = table_alloc0(&s->budget, bytes), .min = (uint64_t)min, .n = span + 1};
    if (s->direct.first == NULL) {
        return ctx_nomem(cx, bytes);
    }
    SYNC_POINT("join.index");
    TRY(link_tuples(cx, s));
    SYNC_POINT("join.indexed");
    return ST_OK;
}

void join_direct_clear(JoinState *s)
{
    if (s->direct.first != NULL) {
        mem_free(&s->budget, s->direct.first, (s->direct.n + 1) * sizeof *s->direct.first);
    }
    s->direct = (JoinDirect){0};
}

/*
 * Looks the selected keys up in the direct-address index. Sets out_next[row] for each row, lists the rows that have a
 * match in `out_rows`, and returns their number. A large index takes two loops: nothing in the first depends on what it
 * reads, so the cache misses of many rows overlap.
 */
static inline __attribute__((always_inline)) uint32_t look_up(const JoinDirect d, const Vector *keys, size_t bytes,
                                                              const uint16_t *sel, uint32_t n, uint16_t *out_rows,
                                                              uint32_t *out_next)
{
    const char *values = keys->data;
    const uint32_t mask = vec_mask(keys);
    uint32_t found = 0;
    if (d.n <= CACHED_PLACES_MAX && sel == NULL && keys->kind == VEC_FLAT) {
        for (size_t row = 0; row < n; row++) {
            const uint64_t at = (uint64_t)key_filter_load(values + row * bytes, bytes) - d.min;
            const uint32_t next = out_next[row] = d.first[MIN(at, d.n)];
            out_rows[found] = (uint16_t)row;
            found += next != 0;
        }
        return found;
    }
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const uint64_t at = (uint64_t)key_filter_load(values + (row & mask) * bytes, bytes) - d.min;
        out_next[row] = d.first[MIN(at, d.n)];
    }
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        out_rows[found] = (uint16_t)row;
        found += out_next[row] != 0;
    }
    return found;
}

void join_direct_begin(JoinState *s)
{
    JoinBatch *b = &s->batch;
    const Vector *keys = b->keys[0];
    const uint16_t *sel = keys->nulls != NULL ? s->hits : b->sel;
    const uint32_t n = keys->nulls != NULL ? join_without_nulls(s, b->keys, b->sel, b->n, s->hits) : b->n;
    switch (keys->phys) {
    case P_I16: b->n_todo = look_up(s->direct, keys, sizeof(int16_t), sel, n, b->todo, b->next); break;
    case P_I32: b->n_todo = look_up(s->direct, keys, sizeof(int32_t), sel, n, b->todo, b->next); break;
    default: b->n_todo = look_up(s->direct, keys, sizeof(int64_t), sel, n, b->todo, b->next); break;
    }
}
