/*
 * base/sort.c: a merge sort over runs that are short enough to be left to qsort.
 */
#include "base/sort.h"

#include <stdlib.h>
#include <string.h>

#include "base/try.h"
#include "base/work.h"

enum { RUN_ITEMS = 4096 };

typedef struct Sort {
    Ctx *cx;
    size_t item_bytes;
    SortCompare *compare;
    void *arg;
    char *spare; /* as large as the array */
} Sort;

/* Merges [items, middle) and [middle, end), which are in order. They change only when nothing can fail any more. */
static Status merge(const Sort *s, char *items, const char *middle, const char *end)
{
    const char *left = items, *right = middle;
    char *to = s->spare;
    while (left < middle) { /* what remains on the right is in its place */
        TRY(ctx_work(s->cx, WORK_CACHE_MISS));
        const char **from = right < end && s->compare(right, left, s->arg) < 0 ? &right : &left;
        memcpy(to, *from, s->item_bytes);
        *from += s->item_bytes;
        to += s->item_bytes;
    }
    memcpy(items, s->spare, (size_t)(to - s->spare));
    return ST_OK;
}

static Status sort_part(const Sort *s, char *items, size_t n)
{
    if (n <= RUN_ITEMS) {
        qsort_r(items, n, s->item_bytes, s->compare, s->arg);
        return ctx_work(s->cx, n * WORK_NODE);
    }
    char *middle = items + n / 2 * s->item_bytes;
    TRY(sort_part(s, items, n / 2));
    TRY(sort_part(s, middle, n - n / 2));
    return merge(s, items, middle, items + n * s->item_bytes);
}

Status sort_array(Ctx *cx, void *items, size_t n, size_t item_bytes, SortCompare *compare, void *arg)
{
    Sort s = {.cx = cx, .item_bytes = item_bytes, .compare = compare, .arg = arg};
    if (n <= RUN_ITEMS) {
        return n > 1 ? sort_part(&s, items, n) : ST_OK;
    }
    s.spare = mem_alloc(cx->budget, n * item_bytes);
    if (s.spare == NULL) {
        return ctx_nomem(cx, n * item_bytes);
    }
    Status st = sort_part(&s, items, n);
    mem_free(cx->budget, s.spare, n * item_bytes);
    return st;
}
