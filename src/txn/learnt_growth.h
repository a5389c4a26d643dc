/*
 * txn/learnt_growth.h: carries HeapTable.growth from one handle of a table to the next. Private to txn/.
 *
 * DDL and ANALYZE give a table a new handle, and often just after the updates that it has learnt from. Tables whose ids
 * collide displace each other. There is no lock: a race mixes two estimates, which costs only room.
 */
#ifndef RDB_TXN_LEARNT_GROWTH_H
#define RDB_TXN_LEARNT_GROWTH_H

#include "access/heap/heap.h"

enum { LEARNT_GROWTH_TABLES = 127 };

typedef struct LearntGrowth {
    struct TableGrowth {
        _Atomic uint64_t object;
        _Atomic uint32_t growth[HEAP_GROWING_COLUMNS];
    } tables[LEARNT_GROWTH_TABLES];
} LearntGrowth;

/* After an update has raised the estimate. */
void learnt_growth_save(LearntGrowth *g, const HeapTable *t);
/* When a handle is closed: what it has forgotten does not come back. */
void learnt_growth_lower(LearntGrowth *g, const HeapTable *t);
void learnt_growth_load(LearntGrowth *g, HeapTable *io_table);

#endif
