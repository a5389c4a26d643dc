/*
 * base/mem.h: budgets and arenas; the only way memory is taken.
 *
 * Key idea: every allocation is charged to a Budget, budgets form a tree (engine > session > statement > operator), a
 * charge that would pass the limit of any ancestor fails and the statement gets 53200. An Arena is a bump allocator
 * on a budget, freed as a whole; things that grow and shrink (caches, hash tables) use mem_alloc/mem_free directly.
 *
 * How a charge works: a budget has drawn bytes from its parent and keeps those not charged as a free balance; used =
 * drawn - unused. A charge that the balance covers is one compare-and-swap on the budget's own cache line. Otherwise
 * more is drawn, level by level: there `drawn` is raised first, never past the limit, and lowered again when the parent
 * refuses. So close to a limit a charge may be refused because of another one in the middle of failing, or because a
 * sibling holds part of a quantum; it is never granted wrongly.
 *
 * Sharing: a budget may have a reserve, the top of its limit. A child that serves clients (BudgetShare) draws on the
 * reserve only while it is modest, and not on the last quarter of it, which is left to the other children. So a
 * session that takes all it can get fails neither small statements nor the engine's own work. BUDGET_OF_CLIENTS may
 * take half of that quarter in draws of at most BUDGET_QUANTUM. The engine's work may leave nothing at all, so a budget
 * that must still report the shortage keeps a cushion: bytes charged in advance, which serve small charges that fail.
 *
 * Groups: budgets that are not parent and child may be limited together, as the sessions of one role are. Each member
 * adds what it draws to the group's counter, and compares the sum with the limit that it was given. The top sixteenth of
 * that limit is a reserve for modest members.
 *
 * Relief: a budget may have an owner who can make room in it. A charge that its limit refuses asks that owner, and tries again.
 *
 * Invariants
 *  M1  used(budget) >= sum of bytes of live allocations charged to it (leaf budgets take from their parent in quanta).
 *  M2  used <= drawn <= limit at every level, also under concurrent charges (while a limit lowered below `used` is being
 *      worked off: charges fail). The credit of a BudgetRelief counts as part of the limit.
 *  M3  budget_done asserts that nothing is charged any more: a leak is an abort in tests, not a slow death.
 *  M4  drawn(child), summed over children, <= used(parent), except that a shared block counts in each child that
 *      holds it (base/shared_block.h).
 *
 * Fault injection: a MemFault hung on a root budget fails the n-th allocation below it (see mem_alloc).
 *
 * Threads: a Budget may be charged from any thread. An Arena belongs to one thread at a time.
 */
#ifndef RDB_BASE_MEM_H
#define RDB_BASE_MEM_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/check.h"

/*
 * Fails allocations on purpose. `countdown` is decremented by each allocation; the one that brings it to zero fails,
 * and, if `persistent`, all later ones. A negative countdown is off. `fired` counts failures delivered.
 */
typedef struct MemFault {
    _Atomic int64_t countdown;
    bool persistent;
    _Atomic uint64_t fired;
} MemFault;

enum { BUDGET_SMALL_BYTES = 32 * 1024, BUDGET_QUANTUM = 64 * 1024, BUDGET_MODEST_BYTES = 2 * 1024 * 1024 };

/* When a budget may draw on its parent's reserve. */
typedef enum BudgetShare {
    BUDGET_ESSENTIAL,  /* always, and on all of it */
    BUDGET_OF_CLIENT,  /* while it holds at most BUDGET_MODEST_BYTES */
    BUDGET_OF_CLIENTS, /* for charges of at most BUDGET_MODEST_BYTES each */
} BudgetShare;

struct Budget;
typedef struct BudgetRelief {
    /*
     * Tries to get `bytes` and `leave_bytes` free in the budget. `b` is that budget, or the child that draws on it. It is
     * called with whatever locks the charging thread holds, and may wait for a bounded time. False: another attempt to
     * charge is useless.
     */
    bool (*make_room)(struct BudgetRelief *relief, const struct Budget *b, size_t bytes, size_t leave_bytes);
    /*
     * A thread that holds a lock or a latch (guard_hold) may pass the limit by so much: the owner may be waiting for it.
     * Other threads may pass it by half of that, unless they charge for a large client (base/small_client.h).
     */
    _Atomic size_t credit_bytes;
} BudgetRelief;

typedef struct Budget {
    const char *name;       /* static string, for messages and metrics */
    struct Budget *parent;  /* NULL for a root */
    struct Budget *root;    /* itself for a root */
    size_t quantum;         /* how much is taken from the parent at once; 0 for exact */
    _Atomic size_t limit;   /* bytes; SIZE_MAX = none of its own */
    _Atomic size_t drawn;   /* bytes taken from the parent (of a root: taken into use) */
    _Atomic size_t unused;  /* of those, the ones not charged */
    _Atomic size_t peak;    /* highest `used` noted; read it with budget_peak */
    _Atomic size_t lent;    /* of the cushion; releases fill it again first */
    size_t cushion;         /* changes only while nobody charges */
    _Atomic size_t reserve; /* bytes at the top of the limit; 0 = none */
    _Atomic size_t freed;   /* with bounds_resident: bytes given back since the allocator last released its pages */
    _Atomic bool bounds_resident;
    BudgetShare share;     /* changes only while nobody charges */
    MemFault *fault;       /* roots only; may be NULL. Set while nothing allocates */
    _Atomic bool leaky;    /* roots only: budget_expect_leaks has been called */
    _Atomic size_t *group; /* bytes that all members of its group have drawn; NULL = it is in none */
    size_t group_limit;
    _Atomic bool group_refused; /* the last attempt to draw failed for group_limit */
    BudgetRelief *_Atomic relief; /* may be NULL */
} Budget;

/* `limit` 0 is taken as SIZE_MAX (no limit of its own). The parent must outlive the child. */
void budget_init(Budget *b, const char *name, Budget *parent, size_t limit, size_t quantum);
void budget_done(Budget *b); /* asserts used == 0, gives all back to the parent */
/* Some allocations have lost their owner (base/guard.h). From now on budget_done, anywhere in b's tree, writes them off. */
void budget_expect_leaks(Budget *b);
bool budget_leaks_expected(const Budget *b);
MUST_CHECK bool budget_charge(Budget *b, size_t bytes);
void budget_release(Budget *b, size_t bytes);
/* Gives back to the parent what was drawn and is not used. */
void budget_trim(Budget *b);
void budget_set_limit(Budget *b, size_t limit); /* may be below used: charges fail until it shrinks */
void budget_set_reserve(Budget *b, size_t bytes);
/* `relief` must live as long as `b` is charged. */
void budget_set_relief(Budget *b, BudgetRelief *relief);
/* Charges a cushion for charges of at most BUDGET_SMALL_BYTES, until budget_done. Once, while nobody charges. */
MUST_CHECK bool budget_keep_cushion(Budget *b, size_t bytes);
/*
 * Moves the budget into a group, or out of it with NULL, while nobody charges it. That cannot fail: above the limit,
 * charges fail until the group shrinks.
 */
void budget_set_group(Budget *b, _Atomic size_t *group, size_t limit);
/* Was the last refusal at this budget or above it that of a group? */
bool budget_group_refused(const Budget *b);
/*
 * From now on the limit also bounds what the C allocator retains of blocks that were freed: before the two together
 * could pass it, the allocator is made to release its pages. That affects the whole process.
 */
void budget_bound_resident(Budget *b);
/* What is left below this budget's own limit for the calling thread, with reserve and credit. */
size_t budget_free(const Budget *b);
/* How much more can be charged without drawing on a reserve, at this budget or above it. */
size_t budget_room(const Budget *b);
/*
 * How much more can be charged before memory runs short, at this budget or above it. It runs short well before charges
 * fail, four reserves below a limit: work that can use files stops growing there.
 */
size_t budget_spare(const Budget *b);
/* Likewise eight reserves below a limit, which is half of it: what work may take only to be faster. */
size_t budget_surplus(const Budget *b);
/* Bytes charged. Exact while nobody charges, otherwise a moment's estimate. */
static inline size_t budget_used(const Budget *b)
{
    size_t unused = atomic_load_explicit(&b->unused, memory_order_relaxed); /* relaxed: statistics */
    size_t drawn = atomic_load_explicit(&b->drawn, memory_order_relaxed);
    return drawn > unused ? drawn - unused : 0;
}
/* The highest budget_used so far, approximate under concurrency. */
size_t budget_peak(const Budget *b);
/* Does the fault of b's root fail this allocation? For allocators outside mem.c; counts as one allocation. */
MUST_CHECK bool mem_fault_fires(const Budget *b);

/*
 * Charged to a budget; NULL when the budget, the fault or malloc says no. Sizes are given back at free time (no headers). All blocks are
 * 16-byte aligned; mem_alloc0 is zeroed. Freeing NULL with size 0 is allowed. mem_realloc may copy, and then needs both sizes; from 4 MiB
 * on it never does. On failure the old block is untouched; shrinking does not fail, unless it is from there to less.
 */
MUST_CHECK void *mem_alloc(Budget *b, size_t bytes);
MUST_CHECK void *mem_alloc0(Budget *b, size_t bytes);
MUST_CHECK void *mem_alloc_aligned(Budget *b, size_t bytes, size_t align);
MUST_CHECK void *mem_realloc(Budget *b, void *p, size_t old_bytes, size_t new_bytes);
void mem_free(Budget *b, void *p, size_t bytes);

/*
 * Bump allocator. Chunks double from `chunk_bytes` up to 1 MiB; objects over half a chunk get their own. arena_reset
 * keeps the first chunk for reuse. With RDB_ARENA_MALLOC every object is its own malloc, so that the sanitizers see it.
 */
typedef struct ArenaChunk ArenaChunk;
typedef struct Arena {
    Budget *budget;
    ArenaChunk *head;  /* newest chunk; chunks form a list to the oldest */
    ArenaChunk *large; /* likewise the objects with a chunk of their own */
    char *next;
    char *end;
    size_t chunk_bytes; /* size of the next chunk */
    size_t first_bytes;
    size_t total_bytes; /* charged */
} Arena;

typedef struct ArenaMark {
    ArenaChunk *chunk;
    ArenaChunk *large;
    char *next;
} ArenaMark;

void arena_init(Arena *a, Budget *budget, size_t chunk_bytes); /* allocates nothing */
void arena_done(Arena *a);
void arena_reset(Arena *a);
MUST_CHECK void *arena_alloc_slow(Arena *a, size_t bytes);
ArenaMark arena_mark(const Arena *a);
void arena_rewind(Arena *a,
                  ArenaMark mark); /* frees what was allocated after the mark, but for one chunk kept for what comes */

/* 16-byte aligned, uninitialised; NULL = 53200. Zero bytes give a valid unique pointer. */
MUST_CHECK static inline void *arena_alloc(Arena *a, size_t bytes)
{
#ifndef RDB_ARENA_MALLOC
    size_t n = (bytes + 15u) & ~(size_t)15u;
    if (LIKELY(n >= bytes && n != 0 && (size_t)(a->end - a->next) >= n)) {
        void *p = a->next;
        a->next += n;
        return p;
    }
#endif
    return arena_alloc_slow(a, bytes);
}
/* The object shrinks to new_bytes; the rest is used again if the object is the newest one. */
void arena_shrink(Arena *a, void *p, size_t old_bytes, size_t new_bytes);
MUST_CHECK void *arena_alloc0(Arena *a, size_t bytes);
MUST_CHECK void *arena_copy(Arena *a, const void *src, size_t bytes);
/* A zero-terminated copy of len bytes. */
MUST_CHECK char *arena_strndup(Arena *a, const char *s, size_t len);
MUST_CHECK char *arena_strdup(Arena *a, const char *s);
MUST_CHECK char *arena_printf(Arena *a, const char *fmt, ...) PRINTF_LIKE(2, 3);

#define ARENA_NEW(a, type) ((type *)arena_alloc0((a), sizeof(type)))
/* n zeroed elements; NULL also when their size does not fit a size_t. */
MUST_CHECK void *arena_array0(Arena *a, size_t n, size_t elem_bytes);
#define ARENA_ARRAY(a, type, n) ((type *)arena_array0((a), (size_t)(n), sizeof(type)))

#endif
