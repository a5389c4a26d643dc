/*
 * types/table_source.c: what the readers of sources have in common.
 */
#include "types/table_source.h"

unsigned source_width(const ValueType *type)
{
    return type->phys == P_STR ? HEAP_STRING : HEAP_W1 + (unsigned)__builtin_ctzll(phys_bytes((PhysType)type->phys));
}

Vector source_view(const Vector *v)
{
    return (Vector){.phys = v->phys, .kind = v->kind, .capacity = v->capacity, .data = v->data, .nulls = v->nulls};
}

void source_select_all(uint32_t n, uint64_t *out_words)
{
    for (uint32_t first = 0; first < VECTOR_SIZE; first += 64) {
        out_words[first / 64] = n >= first + 64 ? UINT64_MAX : n > first ? (UINT64_C(1) << (n - first)) - 1 : 0;
    }
}

void source_set_selection(const uint64_t *words, Chunk *io_chunk)
{
    uint32_t n = 0;
    for (uint32_t w = 0; w < VECTOR_SIZE / 64; w++) {
        n += (uint32_t)__builtin_popcountll(words[w]);
    }
    uint16_t *to = io_chunk->sel = n < io_chunk->count ? io_chunk->sel_words : NULL;
    io_chunk->sel_count = n;
    for (uint32_t w = 0; to != NULL && w < VECTOR_SIZE / 64; w++) {
        for (uint64_t bits = words[w]; bits != 0; bits &= bits - 1) {
            *to++ = (uint16_t)(w * 64 + (uint32_t)__builtin_ctzll(bits));
        }
    }
}
