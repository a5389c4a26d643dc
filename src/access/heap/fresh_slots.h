/*
 * access/heap/fresh_slots.h: inserts that give no row the address of an earlier one.
 */
#ifndef RDB_ACCESS_HEAP_FRESH_SLOTS_H
#define RDB_ACCESS_HEAP_FRESH_SLOTS_H

#include "access/heap/heap.h"

/* Restricts a builder to the slots that have never had a row. Call it right after heap_insert_begin. */
static inline void heap_insert_only_fresh_slots(HeapInsert *b)
{
    ASSERT(b->n_rows == 0);
    b->next_slot = b->n_slots;
    b->free_slots = (uint16_t)(b->capacity - b->n_slots);
}

#endif
