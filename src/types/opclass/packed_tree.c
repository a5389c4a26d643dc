/*
 * types/opclass/packed_tree.c: see packed_tree.h.
 */
#include "types/opclass/packed_tree.h"

#include "base/minmax.h"

bool packed_tree_build(PackedTree *t)
{
    t->level_at[0] = 0;
    for (t->top = 0;; t->top++) {
        ASSERT(t->top < PACKED_LEVELS_MAX);
        const size_t end = t->level_at[t->top + 1] = t->boxes.n;
        if (end - t->level_at[t->top] <= PACKED_FANOUT) {
            return true;
        }
        for (size_t first = t->level_at[t->top]; first < end; first += PACKED_FANOUT) {
            PackedBox parent = PACKED_NOWHERE;
            for (size_t i = first; i < end && i < first + PACKED_FANOUT; i++) {
                packed_widen(&parent, &t->boxes.v[i]);
            }
            if (!VEC_PUSH(&t->boxes, parent)) {
                return false;
            }
        }
    }
}

static void test_siblings(PackedSearch *s)
{
    const size_t first = s->tree->level_at[s->level] + s->first, rest = s->tree->level_at[s->level + 1] - first;
    unsigned met = 0;
    for (unsigned i = 0; i < MIN(rest, PACKED_FANOUT); i++) {
        met |= (unsigned)packed_meet(&s->tree->boxes.v[first + i], &s->wanted) << i;
    }
    s->unvisited[s->level] = (uint8_t)met;
}

void packed_search_begin(PackedSearch *s, const PackedTree *t, PackedBox wanted)
{
    *s = (PackedSearch){.tree = t, .wanted = wanted, .level = t->top};
    test_siblings(s);
}

bool packed_search_next(PackedSearch *s, size_t *out_leaf)
{
    for (;;) {
        for (; s->unvisited[s->level] == 0; s->level++) {
            if (s->level == s->tree->top) {
                return false;
            }
            s->first = s->first / PACKED_FANOUT / PACKED_FANOUT * PACKED_FANOUT;
        }
        const unsigned rest = s->unvisited[s->level];
        const size_t node = s->first + (size_t)__builtin_ctz(rest);
        s->unvisited[s->level] = (uint8_t)(rest & (rest - 1));
        if (s->level == 0) {
            *out_leaf = node;
            return true;
        }
        s->level--;
        s->first = node * PACKED_FANOUT;
        test_siblings(s);
    }
}
