/*
 * txn/learnt_growth.c: see learnt_growth.h.
 */
#include "txn/learnt_growth.h"

static uint64_t id_of(const HeapTable *t)
{
    return object_ref(t->object).id.v;
}

static struct TableGrowth *slot_of(LearntGrowth *g, const HeapTable *t)
{
    return &g->tables[id_of(t) % LEARNT_GROWTH_TABLES];
}

void learnt_growth_save(LearntGrowth *g, const HeapTable *t)
{
    struct TableGrowth *slot = slot_of(g, t);
    for (unsigned i = 0; i < HEAP_GROWING_COLUMNS; i++) {
        atomic_store_explicit(&slot->growth[i], t->growth[i], memory_order_relaxed); /* relaxed: an estimate */
    }
    slot->object = id_of(t);
}

/* An entry of 0 has never known a column, as in a handle that was opened before the updates. */
void learnt_growth_lower(LearntGrowth *g, const HeapTable *t)
{
    struct TableGrowth *slot = slot_of(g, t);
    for (unsigned i = 0; i < HEAP_GROWING_COLUMNS && slot->object == id_of(t); i++) {
        if (t->growth[i] != 0 && t->growth[i] < slot->growth[i]) {
            slot->growth[i] = t->growth[i];
        }
    }
}

void learnt_growth_load(LearntGrowth *g, HeapTable *io_table)
{
    const struct TableGrowth *slot = slot_of(g, io_table);
    for (unsigned i = 0; i < HEAP_GROWING_COLUMNS && slot->object == id_of(io_table); i++) {
        io_table->growth[i] = slot->growth[i];
    }
}
