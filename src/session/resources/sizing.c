/*
 * session/resources/sizing.c: ceilings and steps of the automatic sizes. All results are whole megabytes.
 */
#include "session/resources/sizing.h"

#include "base/minmax.h"

enum {
    MB = 1 << 20,
    POOL_LEAST = 2 * MB, /* the least values of the two settings */
    MEMORY_LEAST = 64 * MB,
    POOL_START = 256 * MB,
    MEMORY_START = 1024 * MB,
    PRESSURE_PART = 16,
    KEPT_PART = 8,   /* The pool does not lend this part of its ceiling. */
    MARGIN_PART = 8, /* Growth leaves this part of the memory available. */
};

static size_t least(uint64_t a, uint64_t b)
{
    return (size_t)MIN(a, b);
}

static size_t most(size_t a, size_t b)
{
    return MAX(a, b);
}

static size_t less(size_t a, size_t b)
{
    return a > b ? a - b : 0;
}

static size_t whole(size_t bytes)
{
    return bytes / MB * MB;
}

static bool is_crowded(size_t used_bytes, size_t bytes)
{
    return used_bytes > bytes / 5 * 4;
}

static size_t affordable(const MachineState *m)
{
    return m->available_bytes - least(m->available_bytes, m->limit_bytes / MARGIN_PART);
}

bool sizing_under_pressure(const MachineState *m)
{
    return m->available_bytes < m->limit_bytes / PRESSURE_PART;
}

/* ---- the pool ---- */

size_t sizing_pool_capacity(const MachineState *m, uint64_t address_limit)
{
    return most(POOL_LEAST, whole(least(m->physical_bytes, address_limit / 4)));
}

size_t sizing_pool_ceiling(const MachineState *m, size_t capacity)
{
    return least(most(POOL_LEAST, whole(m->limit_bytes / 2)), capacity);
}

size_t sizing_pool_start(size_t ceiling)
{
    return least(POOL_START, ceiling);
}

size_t sizing_pool_step(const MachineState *m, size_t ceiling, PoolUse use, bool halve)
{
    const size_t bytes = least(use.bytes, ceiling);
    if (halve) {
        /* Below a quarter of the start, the machine would gain little and the server lose much. */
        const size_t floor_bytes = most(POOL_LEAST, whole(sizing_pool_start(ceiling) / 4));
        return least(bytes, most(whole(use.bytes / 2), floor_bytes));
    }
    if (!use.missed || !is_crowded(use.used_bytes, bytes)) {
        return bytes;
    }
    const size_t larger = whole(least(bytes + least(bytes, affordable(m)), ceiling));
    return larger == ceiling || larger >= bytes + bytes / 8 ? larger : bytes;
}

/* ---- other memory ---- */

size_t sizing_memory_ceiling(const MachineState *m, uint64_t address_limit)
{
    return most(MEMORY_LEAST, whole(least(m->limit_bytes, address_limit) / 4));
}

MemorySize sizing_memory_start(size_t ceiling)
{
    const size_t bytes = least(MEMORY_START, ceiling);
    return (MemorySize){bytes, bytes};
}

MemorySize sizing_memory_step(const MachineState *m, size_t ceiling, MemorySize now, size_t used_bytes, bool halve)
{
    size_t limit = now.limit_bytes;
    while (is_crowded(used_bytes, limit) && limit < now.reach_bytes) {
        limit = least(2 * limit, now.reach_bytes);
    }
    size_t wanted = least(limit, ceiling);
    if (halve) {
        const size_t floor_bytes = most(MEMORY_LEAST, whole(sizing_memory_start(ceiling).limit_bytes / 4));
        wanted = least(wanted, most(whole(limit / 2), floor_bytes));
    }
    limit = least(limit, most(wanted, whole(used_bytes + used_bytes / 4) + MB));
    const size_t reach = affordable(m) > 0 ? whole(least(ceiling, used_bytes + affordable(m))) : 0;
    return (MemorySize){limit, most(limit, reach)};
}

size_t sizing_work_mem(size_t memory_ceiling)
{
    return least(WORK_MEM_MOST_BYTES, most(WORK_MEM_SURE_BYTES, whole(memory_ceiling / 4)));
}

/* ---- loans ---- */

static size_t pool_kept(size_t ceiling)
{
    return most(POOL_LEAST, whole(ceiling / KEPT_PART));
}

size_t sizing_loan_most(size_t pool_ceiling, size_t memory_ceiling)
{
    return least(less(pool_ceiling, pool_kept(pool_ceiling)), less(MEMORY_START, memory_ceiling));
}

size_t sizing_loan_step(size_t loan_bytes, size_t most_bytes, size_t own_bytes, size_t needed_bytes)
{
    const size_t free_bytes = less(own_bytes + loan_bytes, needed_bytes);
    const bool stays = free_bytes >= own_bytes / 4 && free_bytes <= own_bytes / 2;
    return least(most_bytes, stays ? loan_bytes : whole(less(needed_bytes + own_bytes / 8 * 3, own_bytes)));
}

LoanParts sizing_loan_parts(const MachineState *m, size_t pool_ceiling, size_t pool_bytes, size_t loan_bytes,
                            size_t further_bytes)
{
    const size_t growth = least(less(pool_ceiling, loan_bytes + pool_bytes), affordable(m));
    const size_t of_growth = whole(least(further_bytes, growth));
    return (LoanParts){of_growth, whole(least(further_bytes - of_growth, less(pool_bytes, pool_kept(pool_ceiling))))};
}

size_t sizing_credit(const MachineState *m, size_t lendable_bytes)
{
    return least(lendable_bytes, least(m->limit_bytes / MARGIN_PART, m->available_bytes / 2));
}
