/*
 * txn/undo/versioned_pages.c: see versioned_pages.h.
 */
#include "txn/undo/versioned_pages.h"

enum { WORD_BITS = 6, FANOUT_BITS = 8, FANOUT = 1 << FANOUT_BITS, INNER_LEVELS = 3 };

STATIC_ASSERT((uint64_t)SPACE_COUNT << PAGE_NO_BITS <= UINT64_C(1) << (WORD_BITS + (INNER_LEVELS + 1) * FANOUT_BITS),
              "the tree has a bit for every page");

typedef struct Word {
    _Atomic uint64_t pages, cleared_at;
} Word;

typedef void *_Atomic Link;

static size_t node_bytes(int level)
{
    return FANOUT * (level > 0 ? sizeof(Link) : sizeof(Word));
}

static void *add_node(Link *link, Budget *budget, int level)
{
    void *made = mem_alloc0(budget, node_bytes(level)), *other = NULL;
    if (made == NULL || atomic_compare_exchange_strong(link, &other, made)) {
        return made;
    }
    mem_free(budget, made, node_bytes(level));
    return other;
}

/* With a budget, missing nodes are made. NULL: one is missing. */
static Word *word_of(VersionedPages *v, Budget *budget, PageId page)
{
    Link *link = &v->root;
    for (int level = INNER_LEVELS;; level--) {
        const size_t at = (page.v >> (WORD_BITS + level * FANOUT_BITS)) % FANOUT;
        void *node = atomic_load(link);
        node = node == NULL && budget != NULL ? add_node(link, budget, level) : node;
        if (node == NULL || level == 0) {
            return node != NULL ? (Word *)node + at : NULL;
        }
        link = (Link *)node + at;
    }
}

static uint64_t bit_of(PageId page)
{
    return UINT64_C(1) << page.v % (1U << WORD_BITS);
}

bool versioned_pages_set(VersionedPages *v, Budget *budget, PageId page)
{
    Word *w = word_of(v, budget, page);
    if (w != NULL) {
        atomic_fetch_or(&w->pages, bit_of(page));
    }
    return w != NULL;
}

/* V5: the time is stored first and read last, so a reader that misses the bit sees the time. */
void versioned_pages_clear(VersionedPages *v, PageId page)
{
    Word *w = word_of(v, NULL, page);
    ASSERT(w != NULL && (atomic_load(&w->pages) & bit_of(page)) != 0);
    const uint64_t now = atomic_fetch_add(&v->clock, 1) + 1;
    uint64_t last = atomic_load(&w->cleared_at);
    while (last < now && !atomic_compare_exchange_weak(&w->cleared_at, &last, now)) {
    }
    atomic_fetch_and(&w->pages, ~bit_of(page));
}

bool versioned_pages_stayed_clear(VersionedPages *v, PageId page, uint64_t since)
{
    Word *w = word_of(v, NULL, page);
    return w == NULL || ((atomic_load(&w->pages) & bit_of(page)) == 0 && atomic_load(&w->cleared_at) <= since);
}

static void free_below(Link *link, Budget *budget, int level)
{
    void *node = atomic_exchange(link, NULL);
    for (size_t i = 0; node != NULL && level > 0 && i < FANOUT; i++) {
        free_below((Link *)node + i, budget, level - 1);
    }
    mem_free(budget, node, node != NULL ? node_bytes(level) : 0);
}

void versioned_pages_done(VersionedPages *v, Budget *budget)
{
    free_below(&v->root, budget, INNER_LEVELS);
}
