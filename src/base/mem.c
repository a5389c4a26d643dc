/*
 * base/mem.c: budgets and the blocks charged to them. How a charge works stands in mem.h; arenas are in arena.c.
 *
 * All counters are relaxed: they order nothing but themselves. The one rule that M2 rests on is that a byte is in one
 * place at a time: it leaves the parent's balance before it enters `unused`, and leaves `unused` before it is charged.
 */
#include "base/mem.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/allocator.h"
#include "base/guard.h"
#include "base/mem_int.h"
#include "base/small_client.h"

enum { MAPPED_ALIGN = 4096 };
enum { GROUP_RESERVE_PART = 16 }; /* This part of a group's limit is left to its modest members. */

static size_t load(const _Atomic size_t *p)
{
    return atomic_load_explicit(p, memory_order_relaxed);
}

void budget_init(Budget *b, const char *name, Budget *parent, size_t limit, size_t quantum)
{
    b->name = name;
    b->parent = parent;
    b->root = parent == NULL ? b : parent->root;
    b->quantum = quantum;
    atomic_init(&b->limit, limit == 0 ? SIZE_MAX : limit);
    atomic_init(&b->drawn, 0);
    atomic_init(&b->unused, 0);
    atomic_init(&b->peak, 0);
    atomic_init(&b->lent, 0);
    b->cushion = 0;
    atomic_init(&b->reserve, 0);
    atomic_init(&b->freed, 0);
    atomic_init(&b->bounds_resident, false);
    b->share = BUDGET_ESSENTIAL;
    b->fault = NULL;
    atomic_init(&b->leaky, false);
    b->group = NULL;
    b->group_limit = 0;
    atomic_init(&b->group_refused, false);
    atomic_init(&b->relief, NULL);
}

void budget_expect_leaks(Budget *b)
{
    atomic_store_explicit(&b->root->leaky, true, memory_order_relaxed);
}

bool budget_leaks_expected(const Budget *b)
{
    return atomic_load_explicit(&b->root->leaky, memory_order_relaxed);
}

static void give_back(Budget *b, size_t bytes);
static void note_peak(Budget *b);

void budget_done(Budget *b)
{
    if (b->cushion > 0) {
        budget_release(b, b->cushion);
        b->cushion = 0;
    }
    budget_trim(b);
    if (UNLIKELY(load(&b->drawn) != 0) && budget_leaks_expected(b)) {
        give_back(b, load(&b->drawn));
    }
    ASSERT(load(&b->drawn) == 0 && load(&b->unused) == 0); /* M3 */
}

/* Takes `bytes` from the balance if it covers them. */
static bool take_unused(Budget *b, size_t bytes)
{
    size_t unused = load(&b->unused);
    while (unused >= bytes) {
        if (atomic_compare_exchange_weak_explicit(&b->unused, &unused, unused - bytes, memory_order_relaxed,
                                                  memory_order_relaxed)) {
            return true;
        }
    }
    return false;
}

/* May it draw `bytes`, which b->drawn includes already, from a reserve? */
static bool is_modest(const Budget *b, size_t bytes)
{
    return budget_weight(b, bytes) <= BUDGET_MODEST_BYTES;
}

static bool raise_within(_Atomic size_t *counter, size_t bytes, size_t limit)
{
    size_t now = load(counter);
    do {
        if (now > limit || bytes > limit - now) {
            return false;
        }
    } while (
        !atomic_compare_exchange_weak_explicit(counter, &now, now + bytes, memory_order_relaxed, memory_order_relaxed));
    return true;
}

/* How far the calling thread may pass b's limit. Without a lock it gets half, so the rest is there for those with one. */
static size_t credit(const Budget *b)
{
    const BudgetRelief *relief = atomic_load(&b->relief);
    return relief == NULL ? 0 : load(&relief->credit_bytes) >> (guard_thread.holds > 0 ? 0 : 1);
}

/* The limit for a charge of the calling thread. */
static size_t limit_with_credit(const Budget *b)
{
    return load(&b->limit) + credit(b);
}

/* Raises drawn by `bytes` unless that passes the limit (M2). */
static bool raise_drawn(Budget *b, size_t bytes)
{
    if (!raise_within(&b->drawn, bytes, limit_with_credit(b))) {
        return false;
    }
    if (LIKELY(b->group == NULL)) {
        return true;
    }
    const size_t leave = is_modest(b, bytes) ? 0 : b->group_limit / GROUP_RESERVE_PART;
    const bool raised = raise_within(b->group, bytes, b->group_limit - leave);
    atomic_store_explicit(&b->group_refused, !raised, memory_order_relaxed);
    if (!raised) {
        atomic_fetch_sub_explicit(&b->drawn, bytes, memory_order_relaxed);
    }
    return raised;
}

static void lower_drawn(Budget *b, size_t bytes)
{
    size_t before = atomic_fetch_sub_explicit(&b->drawn, bytes, memory_order_relaxed);
    ASSERT(before >= bytes); /* more released than charged */
    if (UNLIKELY(b->group != NULL)) {
        atomic_fetch_sub_explicit(b->group, bytes, memory_order_relaxed);
    }
}

bool budget_count_below(Budget *b, const Budget *top, size_t bytes)
{
    for (Budget *level = b; level != top; level = level->parent) {
        if (!raise_drawn(level, bytes)) {
            budget_uncount_below(b, level, bytes);
            return false;
        }
    }
    return true;
}

void budget_uncount_below(Budget *b, const Budget *top, size_t bytes)
{
    for (; b != top; b = b->parent) {
        note_peak(b);
        lower_drawn(b, bytes);
    }
}

static size_t less(size_t a, size_t b)
{
    return a > b ? a - b : 0;
}

static size_t room(const Budget *b)
{
    return less(load(&b->limit), load(&b->drawn));
}

/* The part of the parent's reserve and credit that b may not take with a draw of `bytes`. */
static size_t left_to_others(const Budget *b, size_t bytes)
{
    const size_t reserve = load(&b->parent->reserve);
    if (b->share == BUDGET_OF_CLIENTS && bytes <= BUDGET_QUANTUM) {
        return reserve / 8; /* so a connection can be told that there is no memory for its session */
    }
    if (is_modest(b, bytes)) {
        return reserve / 4;
    }
    const bool may_use_credit = guard_thread.holds > 0 || budget_weight(b, bytes) <= BUDGET_SMALL_CLIENT_BYTES;
    return reserve + (may_use_credit ? 0 : credit(b->parent));
}

/*
 * After b has refused a charge for the n-th time: is another attempt worth while? Others may take the room first.
 * `asker` is the child that draws on b, or b itself.
 */
static bool is_relieved(const Budget *b, const Budget *asker, unsigned n, size_t bytes, size_t leave)
{
    enum { ATTEMPTS_MAX = 8 };
    BudgetRelief *relief = atomic_load(&b->relief);
    return relief != NULL && n < ATTEMPTS_MAX && relief->make_room(relief, asker, bytes, leave);
}

static bool charge_leaving(Budget *b, size_t bytes, size_t leave)
{
    if (less(budget_free(b), leave) < bytes || !budget_charge(b, bytes)) {
        return false;
    }
    if (budget_free(b) < leave) { /* another thread has charged between the look and the charge */
        budget_release(b, bytes);
        return false;
    }
    return true;
}

/* Charges the parent for `bytes` that b->drawn includes already, and leaves it what b may not take of its reserve. */
static bool charge_parent(Budget *b, size_t bytes)
{
    if (b->share == BUDGET_ESSENTIAL) {
        return budget_charge(b->parent, bytes);
    }
    for (unsigned n = 1; !charge_leaving(b->parent, bytes, left_to_others(b, bytes)); n++) {
        if (!is_relieved(b->parent, b, n, bytes, left_to_others(b, bytes))) {
            return false;
        }
    }
    return true;
}

static bool bounds_resident(const Budget *b)
{
    return atomic_load_explicit(&b->bounds_resident, memory_order_relaxed);
}

/*
 * `freed` overstates what the allocator retains, since it uses blocks again. A quarter of the reserve is tolerated, or
 * a budget at its limit would release pages at every charge.
 */
static void limit_retained(Budget *b)
{
    size_t freed = load(&b->freed);
    if (UNLIKELY(freed > room(b)) && freed > load(&b->reserve) / 4 &&
        atomic_compare_exchange_strong_explicit(&b->freed, &freed, 0, memory_order_relaxed, memory_order_relaxed)) {
        allocator_release_pages();
    }
}

/* Adds exactly `bytes` to the balance, taken from the parent. */
static bool draw(Budget *b, size_t bytes)
{
    for (unsigned n = 1; !raise_drawn(b, bytes); n++) {
        if (!is_relieved(b, b, n, bytes, 0)) {
            return false;
        }
    }
    if (b->parent != NULL && !charge_parent(b, bytes)) {
        lower_drawn(b, bytes);
        return false;
    }
    if (bounds_resident(b)) {
        limit_retained(b);
    }
    atomic_fetch_add_explicit(&b->unused, bytes, memory_order_relaxed);
    return true;
}

static void note_peak(Budget *b)
{
    size_t used = budget_used(b);
    size_t peak = load(&b->peak);
    while (used > peak &&
           !atomic_compare_exchange_weak_explicit(&b->peak, &peak, used, memory_order_relaxed, memory_order_relaxed)) {
    }
}

/* Gives `bytes` of drawn back to the parent; they are in nobody's balance any more. */
static void give_back(Budget *b, size_t bytes)
{
    lower_drawn(b, bytes);
    if (bounds_resident(b)) {
        atomic_fetch_add_explicit(&b->freed, bytes, memory_order_relaxed);
    }
    if (b->parent != NULL) {
        budget_release(b->parent, bytes);
    }
}

void budget_trim(Budget *b)
{
    note_peak(b);
    size_t unused = atomic_exchange_explicit(&b->unused, 0, memory_order_relaxed);
    if (unused > 0) {
        give_back(b, unused);
    }
}

static bool over_limit(const Budget *b)
{
    return load(&b->drawn) > load(&b->limit);
}

/*
 * The balance does not cover the charge, or the limit was lowered. Each turn either draws or fails; another thread may
 * take what was drawn, but then that thread got on.
 */
static bool charge_slow(Budget *b, size_t bytes)
{
    for (;;) {
        if (load(&b->drawn) > limit_with_credit(b)) {
            budget_trim(b);
            if (over_limit(b) && atomic_load(&b->relief) == NULL) { /* Otherwise `draw` decides. */
                return false;
            }
        }
        if (take_unused(b, bytes)) {
            return true;
        }
        size_t unused = load(&b->unused);
        if (unused >= bytes) {
            continue;
        }
        size_t missing = bytes - unused;
        bool drew = missing < b->quantum && draw(b, b->quantum);
        if (!drew && !draw(b, missing) && load(&b->unused) < bytes) {
            return false;
        }
    }
}

bool budget_charge(Budget *b, size_t bytes)
{
    if (LIKELY(!over_limit(b) && take_unused(b, bytes))) {
        return true;
    }
    return charge_slow(b, bytes) || (bytes <= BUDGET_SMALL_BYTES && b->cushion > 0 && raise_within(&b->lent, bytes, b->cushion));
}

/* Returns what is left of `bytes`. */
static size_t fill_cushion(Budget *b, size_t bytes)
{
    size_t lent = load(&b->lent);
    while (!atomic_compare_exchange_weak_explicit(&b->lent, &lent, less(lent, bytes), memory_order_relaxed, memory_order_relaxed)) {
    }
    return less(bytes, lent);
}

/* Keeps at most two quanta: one to serve what comes next, one so that a charge-release pair does not flutter. */
void budget_release(Budget *b, size_t bytes)
{
    if (UNLIKELY(load(&b->lent) != 0)) {
        bytes = fill_cushion(b, bytes);
    }
    note_peak(b);
    size_t unused = atomic_fetch_add_explicit(&b->unused, bytes, memory_order_relaxed) + bytes;
    if (UNLIKELY(over_limit(b))) {
        budget_trim(b);
    } else if (unused > 2 * b->quantum && take_unused(b, unused - b->quantum)) {
        give_back(b, unused - b->quantum);
    }
}

void budget_set_limit(Budget *b, size_t limit)
{
    atomic_store_explicit(&b->limit, limit == 0 ? SIZE_MAX : limit, memory_order_relaxed);
    if (over_limit(b)) {
        budget_trim(b);
    }
}

void budget_set_reserve(Budget *b, size_t bytes)
{
    atomic_store_explicit(&b->reserve, bytes, memory_order_relaxed);
}

void budget_set_relief(Budget *b, BudgetRelief *relief)
{
    atomic_store(&b->relief, relief);
}

bool budget_keep_cushion(Budget *b, size_t bytes)
{
    ASSERT(b->cushion == 0);
    b->cushion = budget_charge(b, bytes) ? bytes : 0;
    return b->cushion == bytes;
}

void budget_set_group(Budget *b, _Atomic size_t *group, size_t limit)
{
    b->group_limit = limit;
    if (group == b->group) {
        return;
    }
    if (b->group != NULL) {
        atomic_fetch_sub_explicit(b->group, load(&b->drawn), memory_order_relaxed);
    }
    if (group != NULL) {
        atomic_fetch_add_explicit(group, load(&b->drawn), memory_order_relaxed);
    }
    b->group = group;
    atomic_store_explicit(&b->group_refused, false, memory_order_relaxed);
}

bool budget_group_refused(const Budget *b)
{
    while (b != NULL && !atomic_load_explicit(&b->group_refused, memory_order_relaxed)) {
        b = b->parent;
    }
    return b != NULL;
}

void budget_bound_resident(Budget *b)
{
    atomic_store_explicit(&b->bounds_resident, true, memory_order_relaxed);
}

static size_t least_room(const Budget *b, size_t reserves)
{
    size_t least = SIZE_MAX;
    for (; b != NULL; b = b->parent) {
        const size_t spare = less(room(b), reserves * load(&b->reserve));
        least = spare < least ? spare : least;
        if (UNLIKELY(b->group != NULL)) {
            const size_t shared =
                less(b->group_limit, load(b->group) + reserves * (b->group_limit / GROUP_RESERVE_PART));
            least = shared < least ? shared : least;
        }
    }
    return least;
}

size_t budget_free(const Budget *b)
{
    return less(limit_with_credit(b), load(&b->drawn));
}

size_t budget_room(const Budget *b)
{
    return least_room(b, 1);
}

size_t budget_spare(const Budget *b)
{
    return least_room(b, 4);
}

size_t budget_surplus(const Budget *b)
{
    return least_room(b, 8);
}

size_t budget_peak(const Budget *b)
{
    size_t used = budget_used(b);
    size_t peak = load(&b->peak);
    return used > peak ? used : peak;
}

/* The countdown stands at 0 once it has fired; negative means off. */
static bool fault_fires(MemFault *f)
{
    int64_t left = atomic_load_explicit(&f->countdown, memory_order_relaxed);
    bool fires;
    do {
        if (left < 0 || (left == 0 && !f->persistent)) {
            return false;
        }
        fires = left <= 1;
    } while (left > 0 && !atomic_compare_exchange_weak_explicit(&f->countdown, &left, left - 1, memory_order_relaxed,
                                                                memory_order_relaxed));
    if (fires) {
        atomic_fetch_add_explicit(&f->fired, 1, memory_order_relaxed);
    }
    return fires;
}

bool mem_fault_fires(const Budget *b)
{
    MemFault *f = b->root->fault;
    return UNLIKELY(f != NULL) && fault_fires(f);
}

/*
 * jemalloc aligns blocks under 16 bytes to 8 only, so they are asked for as 16. With a sanitizer's malloc, which aligns
 * all, the size stays true to catch overruns.
 */
static size_t block_bytes(size_t bytes)
{
#ifdef RDB_ARENA_MALLOC
    return bytes == 0 ? 1 : bytes;
#else
    return bytes < 16 ? 16 : bytes;
#endif
}

/*
 * Blocks of this size and more are mapped, not taken from malloc: they grow by moving page tables, so that nothing is copied and the old
 * and the new block are never there together. The size tells which kind a block is. Not with a sanitizer's malloc, which could not
 * look after them.
 */
static bool is_mapped(size_t bytes)
{
#ifdef RDB_ARENA_MALLOC
    (void)bytes;
    return false;
#else
    return bytes >= ALLOCATOR_MAPPED_BYTES;
#endif
}

/* Maps a huge page more than is needed, and cuts off both ends. */
static void *map_aligned(size_t bytes, int protection)
{
    const size_t huge = ALLOCATOR_HUGE_PAGE_BYTES, page = (size_t)sysconf(_SC_PAGESIZE);
    const size_t length = (bytes + page - 1) / page * page;
    char *p = mmap(NULL, length + huge, protection, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (p == MAP_FAILED) {
        return NULL;
    }
    const size_t before = (huge - (uintptr_t)p % huge) % huge;
    if (before > 0) {
        (void)munmap(p, before);
    }
    (void)munmap(p + before + length, huge - before);
    return p + before;
}

static void *map_block(size_t bytes)
{
    return map_aligned(bytes, PROT_READ | PROT_WRITE);
}

/* Huge pages stay whole only if they move to an aligned place. */
static void *remap_block(void *p, size_t old_bytes, size_t new_bytes)
{
    void *moved = mremap(p, old_bytes, new_bytes, 0);
    void *place = moved == MAP_FAILED ? map_aligned(new_bytes, PROT_NONE) : NULL;
    if (place != NULL) {
        /* After a failure `place` may be another thread's already, so it is not unmapped. It holds no memory. */
        moved = mremap(p, old_bytes, new_bytes, MREMAP_MAYMOVE | MREMAP_FIXED, place);
    }
    return moved == MAP_FAILED ? NULL : moved;
}

static void free_block(void *p, size_t bytes)
{
    if (is_mapped(bytes)) {
        int rc = munmap(p, bytes);
        ASSERT(rc == 0);
    } else {
        free(p);
    }
}

/* Both sizes exist at a time, unless both are mapped. NULL: the old block is untouched. */
static void *move_block(void *p, size_t old_bytes, size_t new_bytes)
{
    if (!is_mapped(old_bytes) && !is_mapped(new_bytes)) {
        return realloc(p, block_bytes(new_bytes));
    }
    if (is_mapped(old_bytes) && is_mapped(new_bytes)) {
        return remap_block(p, old_bytes, new_bytes);
    }
    void *other = is_mapped(new_bytes) ? map_block(new_bytes) : malloc(block_bytes(new_bytes));
    if (other != NULL) {
        memcpy(other, p, old_bytes < new_bytes ? old_bytes : new_bytes);
        free_block(p, old_bytes);
    }
    return other;
}

/* No block is larger: such a size is a damaged number, and the sanitizers' malloc aborts on it. */
static const size_t BLOCK_MAX = (size_t)1 << 39;

static bool admit(Budget *b, size_t bytes)
{
    return bytes <= BLOCK_MAX && !mem_fault_fires(b) && budget_charge(b, bytes);
}

static void *or_release(Budget *b, void *p, size_t bytes)
{
    if (UNLIKELY(p == NULL)) {
        budget_release(b, bytes);
    }
    return p;
}

void *mem_alloc(Budget *b, size_t bytes)
{
    return !admit(b, bytes) ? NULL
                            : or_release(b, is_mapped(bytes) ? map_block(bytes) : malloc(block_bytes(bytes)), bytes);
}

void *mem_alloc0(Budget *b, size_t bytes)
{
    return !admit(b, bytes) ? NULL
                            : or_release(b, is_mapped(bytes) ? map_block(bytes) : calloc(1, block_bytes(bytes)), bytes);
}

void *mem_alloc_aligned(Budget *b, size_t bytes, size_t align)
{
    ASSERT(align >= sizeof(void *) && (align & (align - 1)) == 0);
    if (!admit(b, bytes)) {
        return NULL;
    }
    if (is_mapped(bytes)) {
        ASSERT(align <= MAPPED_ALIGN);
        return or_release(b, map_block(bytes), bytes);
    }
    void *p = NULL;
    int rc = posix_memalign(&p, align < 16 ? 16 : align, block_bytes(bytes));
    return or_release(b, rc == 0 ? p : NULL, bytes);
}

void *mem_realloc(Budget *b, void *p, size_t old_bytes, size_t new_bytes)
{
    if (p == NULL) {
        ASSERT(old_bytes == 0);
        return mem_alloc(b, new_bytes);
    }
    if (new_bytes <= old_bytes) {
        void *smaller = move_block(p, old_bytes, new_bytes);
        if (smaller == NULL && is_mapped(old_bytes) != is_mapped(new_bytes)) {
            return NULL;
        }
        budget_release(b, old_bytes - new_bytes);
        return smaller == NULL ? p : smaller;
    }
    size_t alone = is_mapped(old_bytes) ? old_bytes : 0; /* otherwise both blocks exist while one is copied */
    if (!admit(b, new_bytes - alone)) {
        return NULL;
    }
    void *larger = or_release(b, move_block(p, old_bytes, new_bytes), new_bytes - alone);
    if (larger != NULL) {
        budget_release(b, old_bytes - alone);
    }
    return larger;
}

void mem_free(Budget *b, void *p, size_t bytes)
{
    if (p != NULL) {
        free_block(p, bytes);
        budget_release(b, bytes);
    } else {
        ASSERT(bytes == 0);
    }
}
