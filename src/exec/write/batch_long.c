/*
 * exec/write/batch_long.c: the long values of the rows that a batch changes (see batch.h).
 *
 * Key idea: the only reference that a column of the new row may hold is that of the old row's value in the same column
 * (L4 of long_values/README.md). So a reference there means "unchanged", and no value gets a second owner.
 */
#include "base/try.h"
#include "exec/long_values/outlet.h"
#include "exec/write/batch.h"

static const HeapValue *old_value(const Batch *b, uint32_t i, uint32_t attribute)
{
    ASSERT(b->old != NULL);
    return &write_row(b->writer, b->old, i)[b->writer->rel->columns[attribute].physical];
}

static bool is_read(const Batch *b, uint32_t attribute)
{
    return expr_reads_column(b->checks.state, attribute) || expr_reads_column(b->generated.state, attribute) ||
           expr_reads_column(b->returning.state, attribute);
}

STATUS batch_show_long_value(Batch *b, uint32_t attribute, uint32_t number, HeapValue old, uint64_t *io_bytes)
{
    *io_bytes += is_read(b, attribute) ? old.view.len : 0;
    TRY(exec_refer(b->exec, b->writer->rel, &b->arena, &old));
    heap_value_show(&b->old_columns[attribute], number, &old);
    return ST_OK;
}

/* The old rows may be missing if a subquery among the new values has made the plan's first reference. */
static bool is_foreign(const Batch *b, const Vector *v, uint32_t i, uint32_t attribute)
{
    const uint32_t number = batch_number(b, i);
    return vec_is_long_ref(v, number) &&
           (b->old == NULL || !long_ref_names(vec_at(v, number), old_value(b, i, attribute)));
}

/*
 * Replaces *io_values by a copy in which references from other rows or columns are read. A row that keeps its own value
 * keeps its reference, even where other rows of the batch get another value.
 */
static STATUS read_foreign(Batch *b, uint32_t attribute, const Vector **io_values)
{
    const Vector *from = *io_values;
    Vector *own = ARENA_NEW(&b->arena, Vector);
    StrView *views = arena_alloc(&b->arena, b->row->count * sizeof *views);
    if (own == NULL || views == NULL) {
        return ctx_nomem(b->exec->cx, b->row->count * sizeof *views);
    }
    for (uint32_t i = 0; i < b->n; i++) {
        const uint32_t number = batch_number(b, i);
        Vector one = {.phys = P_STR, .kind = VEC_CONSTANT, .capacity = 1, .data = vec_at(from, number)};
        const Vector *value = &one;
        if (is_foreign(b, from, i, attribute)) {
            TRY(long_cache_read(&b->exec->long_values, &b->pins, &one, 1, NULL, 1, &value));
        }
        views[number] = *(const StrView *)value->data;
    }
    *own = (Vector){.phys = P_STR, .kind = VEC_FLAT, .capacity = b->row->capacity, .data = views};
    own->nulls = from->kind == VEC_FLAT ? from->nulls : NULL;
    *io_values = own;
    return ST_OK;
}

STATUS batch_read_new_values(Batch *b)
{
    const BatchSet *s = b->set;
    for (uint32_t k = 0; k < s->n; k++) {
        bool has_foreign = false;
        for (uint32_t i = 0; s->values[k] < b->n_values && i < b->n && !has_foreign; i++) {
            has_foreign = is_foreign(b, b->values.values[s->values[k]], i, s->attributes[k]);
        }
        if (has_foreign) {
            TRY(read_foreign(b, s->attributes[k], &b->values.values[s->values[k]]));
        }
    }
    return ST_OK;
}

HeapValue batch_unchanged_value(const Batch *b, uint32_t i, uint32_t attribute, const StrView *ref)
{
    const HeapValue *old = old_value(b, i, attribute);
    ASSERT(old->state == HEAP_PRESENT || long_ref_names(ref, old)); /* L4; the old value may have been read since */
    return *old;
}

STATUS batch_is_same_value(Batch *b, const HeapValue *stored, const HeapValue *value, bool *out_is_same)
{
    Writer *w = b->writer;
    HeapValue bytes = *stored;
    ASSERT(stored->state == HEAP_OVERFLOW);
    if (value->state != HEAP_PRESENT || value->view.len != stored->view.len) {
        *out_is_same = heap_value_eq(HEAP_STRING, stored, value);
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(&w->scratch);
    TRY(txn_fetch_overflow(&w->cx, w->env->txn, w->rel->table, &bytes, &w->scratch));
    *out_is_same = heap_value_eq(HEAP_STRING, &bytes, value);
    arena_rewind(&w->scratch, mark);
    return ST_OK;
}

STATUS batch_read_whole_row(Batch *b)
{
    const CatRelation *rel = b->writer->rel;
    const uint32_t number = batch_number(b, 0);
    ASSERT(b->n == 1 && b->shows_old);
    TRY(write_fill(b->writer, false, &b->arena, b->old));
    for (uint32_t a = 0; a < rel->n_columns; a++) {
        if (vec_is_long_ref(&b->row->columns[a], number)) {
            heap_value_show(&b->old_columns[a], number, old_value(b, 0, a));
            vec_ref(&b->row->columns[a], &b->old_columns[a]);
        }
    }
    return ST_OK;
}
