/*
 * base/shared_block.c: the table of shared blocks, by address. It is the process's, since an address names no engine.
 */
#include "base/shared_block.h"

#include <pthread.h>

#include "base/guard.h"
#include "base/mem_int.h"

typedef struct SharedBlock {
    struct SharedBlock *next; /* in its bucket */
    void *p;
    size_t bytes;
    Budget *owner; /* is charged for the bytes and for this struct */
    size_t n_holds;
} SharedBlock;

/* A gigabyte of the smallest blocks makes one for each bucket, and each look-up replaces the copy of a megabyte. */
enum { BUCKET_BITS = 10 };

/* Guards `buckets` and every SharedBlock. Nothing that may wait is called under it. */
static pthread_mutex_t table_mutex = PTHREAD_MUTEX_INITIALIZER;
static SharedBlock *buckets[1 << BUCKET_BITS];

static void lock_table(void)
{
    guard_hold();
    (void)pthread_mutex_lock(&table_mutex);
}

static void unlock_table(void)
{
    (void)pthread_mutex_unlock(&table_mutex);
    guard_release();
}

/* Returns the link that points to the block at `p`, or else the NULL at the end of its bucket. */
static SharedBlock **find_locked(const void *p)
{
    SharedBlock **link = &buckets[(uint64_t)(uintptr_t)p * UINT64_C(0x9E3779B97F4A7C15) >> (64 - BUCKET_BITS)];
    while (*link != NULL && (*link)->p != p) {
        link = &(*link)->next;
    }
    return link;
}

static Budget *owner_for(Budget *b)
{
    while (b->share == BUDGET_ESSENTIAL && b->parent != NULL) {
        b = b->parent;
    }
    return b;
}

/* Returns the nearest budget that is, or lies above, both `a` and `b`. NULL: they are in different trees. */
static Budget *common_ancestor(Budget *a, const Budget *b)
{
    for (; a != NULL; a = a->parent) {
        for (const Budget *other = b; other != NULL; other = other->parent) {
            if (other == a) {
                return a;
            }
        }
    }
    return NULL;
}

bool block_share(Budget *budget, void *p, size_t bytes, BlockHold *out_hold)
{
    Budget *owner = owner_for(budget);
    SharedBlock *block = mem_alloc(owner, sizeof *block);
    if (block == NULL) {
        return false;
    }
    *block = (SharedBlock){.p = p, .bytes = bytes, .owner = owner, .n_holds = 1};
    lock_table();
    SharedBlock **link = find_locked(p);
    ASSERT(*link == NULL);
    *link = block;
    unlock_table();
    *out_hold = (BlockHold){block, budget, owner, bytes};
    return true;
}

static bool hold_locked(Budget *budget, const void *p, size_t len, BlockHold *out_hold)
{
    SharedBlock *block = *find_locked(p);
    if (block == NULL || len < block->bytes - block->bytes / 8) {
        return false;
    }
    ASSERT(len <= block->bytes && block->n_holds > 0);
    Budget *top = common_ancestor(block->owner, budget);
    if (top == NULL || !budget_count_below(budget, top, block->bytes)) {
        return false;
    }
    budget_uncount_below(block->owner, top, block->bytes + sizeof *block);
    block->owner = top;
    block->n_holds++;
    *out_hold = (BlockHold){block, budget, top, block->bytes};
    return true;
}

bool block_hold(Budget *budget, const void *p, size_t len, BlockHold *out_hold)
{
    lock_table();
    const bool is_held = hold_locked(budget, p, len, out_hold);
    unlock_table();
    return is_held;
}

void block_release(BlockHold *hold)
{
    SharedBlock *block = hold->block;
    if (block == NULL) {
        return;
    }
    budget_uncount_below(hold->budget, hold->top, hold->bytes);
    *hold = (BlockHold){0};
    lock_table();
    const bool is_last = --block->n_holds == 0;
    if (is_last) {
        *find_locked(block->p) = block->next;
    }
    unlock_table();
    if (is_last) {
        mem_free(block->owner, block->p, block->bytes);
        mem_free(block->owner, block, sizeof *block);
    }
}

Str strbuf_share(StrBuf *b, BlockHold *out_hold)
{
    *out_hold = (BlockHold){0};
    char *fitted = b->len < SHARED_BYTES_MIN ? NULL : mem_realloc(b->budget, b->p, b->cap, b->len + 1);
    if (fitted == NULL) {
        return strbuf_str(b);
    }
    b->p = fitted;
    b->cap = b->len + 1;
    const Str text = strbuf_str(b);
    if (block_share(b->budget, b->p, b->cap, out_hold)) {
        strbuf_init(b, b->budget);
    }
    return text;
}
