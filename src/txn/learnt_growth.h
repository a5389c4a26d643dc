/*
 * txn/learnt_growth.h: a cache that carries HeapTable.growth, the estimate of how much updates make rows grow, from one
 * handle of a table to the next. It is private to txn/.
 *
 * DDL and ANALYZE give a table a new handle, often just after the updates from which the estimate was learnt. Tables
 * whose ids collide displace each other. There is no lock: a race mixes two estimates, which costs only space.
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

/* Stores the table's growth estimates in the cache. It is called after an update has raised one. */
void learnt_growth_save(LearntGrowth *g, const HeapTable *t);

/*
 * Lowers the table's cached estimates to the handle's, where those have decayed but are not 0. It is called when a
 * handle is closed, so that the decay is not lost.
 */
void learnt_growth_lower(LearntGrowth *g, const HeapTable *t);

/* Copies the table's cached estimates into a new handle. It does nothing if the cache does not have the table. */
void learnt_growth_load(LearntGrowth *g, HeapTable *io_table);

#endif
