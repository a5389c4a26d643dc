/*
 * exec/write/batch_before.c: BEFORE row triggers on the one row of a batch (see batch.h).
 *
 * Key idea: a trigger may change any column, but an UPDATE should write only those that change. So a row that a trigger
 * has changed gets a BatchSet of its own: the statement's, plus the columns whose values differ. Their values are
 * numbered behind those of the generated columns, by attribute.
 */
#include "base/try.h"
#include "exec/shard/placed_rows.h"

typedef struct BatchBefore {
    const BatchSet *statement; /* what the statement itself sets */
    BatchSet set;
    Vector *columns;     /* by attribute: what the triggers have changed */
    HeapValue *proposed; /* the physical row as the first trigger gets it */
} BatchBefore;

STATUS batch_before_open(Op *op, Batch *b, uint32_t rows)
{
    const CatRelation *rel = b->writer->rel;
    const uint32_t n = rel->n_columns + 1u;
    Arena *a = &op->exec->arena;
    BatchBefore *t = ARENA_NEW(a, BatchBefore);
    Vector *columns = ARENA_ARRAY(a, Vector, n);
    const BatchSet set = {.attributes = ARENA_ARRAY(a, uint32_t, n),
                          .values = ARENA_ARRAY(a, uint32_t, n),
                          .physical = ARENA_ARRAY(a, uint16_t, n),
                          .value_of = ARENA_ARRAY(a, int32_t, n),
                          .updated = b->set->updated};
    if (t == NULL || columns == NULL || set.attributes == NULL || set.values == NULL || set.physical == NULL ||
        set.value_of == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *columns);
    }
    *t = (BatchBefore){.statement = b->set, .set = set, .columns = columns};
    b->before = t;
    for (uint32_t i = 0; i < rel->n_columns && b->kind != LOGICAL_DELETE; i++) {
        if (!vec_init(&columns[i], (PhysType)rel->columns[i].value_type.phys, rows, a)) {
            return ctx_nomem(op->exec->cx, rows * sizeof(uint64_t));
        }
    }
    return write_rows(b->writer, a, 1, &t->proposed);
}

void batch_before_end(Batch *b)
{
    for (uint32_t i = 0; b->before != NULL && i < b->writer->rel->n_columns; i++) {
        vec_done(&b->before->columns[i]);
    }
}

void batch_before_reset(Batch *b)
{
    b->set = b->before->statement;
    b->skipped = false;
}

const Vector *batch_before_value(const Batch *b, uint32_t attribute)
{
    return &b->before->columns[attribute];
}

/* Generated columns are NULL: they are computed after the triggers. */
static void propose(const Batch *b, HeapValue *out_row)
{
    const CatRelation *rel = b->writer->rel;
    for (uint32_t a = 0; a < rel->n_columns; a++) {
        const CatColumn *c = &rel->columns[a];
        if (!c->dropped) {
            out_row[c->physical] = c->generated != '\0' ? heap_null() : batch_heap_value(b, &b->row->columns[a], 0, a);
        }
    }
}

static void use_own_set(Batch *b)
{
    const BatchSet *from = b->before->statement;
    BatchSet *to = &b->before->set;
    memcpy(to->attributes, from->attributes, from->n * sizeof *to->attributes);
    memcpy(to->values, from->values, from->n * sizeof *to->values);
    memcpy(to->physical, from->physical, from->n * sizeof *to->physical);
    memcpy(to->value_of, from->value_of, b->writer->rel->n_columns * sizeof *to->value_of);
    to->n = from->n;
    to->keyed = from->keyed;
    to->unique = from->unique;
    to->linked = from->linked;
    b->set = to;
}

/* Copies into the batch each column that BEFORE triggers have changed in `row`, and adds it to the columns to set. */
static STATUS take_changes(Batch *b, const HeapValue *row)
{
    const CatRelation *rel = b->writer->rel;
    const HeapLayout *layout = heap_newest(&rel->shape);
    BatchBefore *t = b->before;
    for (uint32_t a = 0; a < rel->n_columns; a++) {
        const CatColumn *c = &rel->columns[a];
        if (c->dropped || c->generated != '\0') {
            continue;
        }
        const HeapValue *was = &t->proposed[c->physical], *is = &row[c->physical];
        bool is_same = heap_value_eq(layout->columns[c->physical].width, was, is);
        if (UNLIKELY(was->state == HEAP_OVERFLOW)) { /* a trigger that has read the value returns its bytes */
            TRY(batch_is_same_value(b, was, is, &is_same));
        }
        if (is_same) {
            continue;
        }
        if (b->set != &t->set) {
            use_own_set(b);
        }
        batch_set_put(b->writer, &t->set, a, b->n_values + b->plan->generated.n + a);
        const uint32_t number = batch_number(b, 0);
        const HeapValue shown =
            is->state == HEAP_OVERFLOW ? heap_value_of(&b->old_columns[a], number, &c->value_type) : *is;
        heap_value_show(&t->columns[a], number, &shown);
        vec_ref(&b->row->columns[a], &t->columns[a]);
    }
    return ST_OK;
}

STATUS batch_before_fire(Batch *b, Tid tid, bool *out_skip)
{
    const Writer *w = b->writer;
    const ExecTriggers *hooks = w->env->triggers;
    HeapValue *row = b->kind == LOGICAL_DELETE ? NULL : b->new_row;
    ASSERT(b->n == 1 && (b->kind == LOGICAL_INSERT) == (b->old == NULL));
    if (row != NULL) {
        propose(b, b->before->proposed);
        memcpy(row, b->before->proposed, w->n_physical * sizeof *row);
    }
    const RowChange change = {.rel = w->rel,
                              .target = w->target,
                              .event = trigger_event_of(b->kind),
                              .updated = b->kind == LOGICAL_UPDATE ? b->set->updated : NULL,
                              .old_row = b->old,
                              .new_row = row,
                              .old_version = b->old != NULL ? batch_old_version(b, 0, tid) : ROW_NOT_STORED};
    TRY(hooks->before_row(hooks->arg, &change, &b->arena, row, out_skip));
    if (row != NULL && !*out_skip) {
        TRY(take_changes(b, row));
    }
    if (UNLIKELY(w->here != 0) && b->kind == LOGICAL_INSERT && !*out_skip) {
        const uint16_t key = placed_key(w->rel)->physical;
        return placed_check_changed(b->writer, &b->before->proposed[key], &row[key]);
    }
    return ST_OK;
}
