/*
 * types/text/hashtext.c: hashtext() and hashtextextended(), with which applications make advisory lock keys of names.
 *
 * The values are those of PostgreSQL on little-endian machines, as applications store them: Bob Jenkins' lookup3 (2006), with other start
 * values, and with a last block that is never full.
 */
#include "types/portable_hash.h"
#include "types/text/database_bytes.h"
#include "types/text/text_part.h"

enum { BLOCK_BYTES = 12 };

static uint32_t rotate_left(uint32_t v, unsigned n)
{
    return v << n | v >> (32 - n);
}

static void mix(uint32_t h[3])
{
    static const uint8_t rotations[] = {4, 6, 8, 16, 19, 4};
    for (unsigned i = 0; i < sizeof rotations; i++) {
        uint32_t *before = &h[(i + 2) % 3];
        h[i % 3] = (h[i % 3] - *before) ^ rotate_left(*before, rotations[i]);
        *before += h[(i + 1) % 3];
    }
}

static uint64_t finish(uint32_t h[3])
{
    static const uint8_t rotations[] = {14, 11, 25, 16, 4, 14, 24};
    for (unsigned i = 0; i < sizeof rotations; i++) {
        const uint32_t before = h[(i + 1) % 3];
        h[(i + 2) % 3] = (h[(i + 2) % 3] ^ before) - rotate_left(before, rotations[i]);
    }
    return (uint64_t)h[1] << 32 | h[2];
}

Status portable_hash_bytes(FnCtx *fx, Str s, uint64_t seed, uint64_t *out_hash)
{
    const uint32_t start = 0x9e3779b9 + (uint32_t)s.len + 3923095;
    uint32_t h[3] = {start + (uint32_t)(seed >> 32), start + (uint32_t)seed, start};
    char last[BLOCK_BYTES] = {0};
    if (seed != 0) {
        mix(h);
    }
    for (; s.len >= BLOCK_BYTES; s = (Str){s.p + BLOCK_BYTES, s.len - BLOCK_BYTES}) {
        for (unsigned i = 0; i < 3; i++) {
            h[i] += load_u32(s.p + 4 * i);
        }
        mix(h);
        CHECK_WORK(BLOCK_BYTES)
    }
    memcpy(last, s.p, s.len);
    h[0] += load_u32(last);
    h[1] += load_u32(last + 4);
    h[2] += load_u32(last + 8) << 8;
    *out_hash = finish(h);
    return ST_OK;
}

KERNEL1(k_hash_bytes, StrView, int32_t, uint64_t hash = 0; FAIL_IF(portable_hash_bytes(fx, strview_str(&a), 0, &hash));
        r = (int32_t)(uint32_t)hash;)
KERNEL2(k_hash_bytes_seeded, StrView, int64_t, int64_t, uint64_t hash = 0;
        FAIL_IF(portable_hash_bytes(fx, strview_str(&a), (uint64_t)b, &hash)); r = (int64_t)hash;)
KERNEL_ON_BYTES(k_hashtext, k_hash_bytes)
KERNEL_ON_BYTES(k_hashtext_seeded, k_hash_bytes_seeded)

KERNEL_LIST(hashtext_kernel_list, {.src = "hashtext", .kernel = k_hashtext},
            {.src = "hashtextextended", .kernel = k_hashtext_seeded}, K("hashmacaddr", k_hashtext),
            K("hashmacaddr8", k_hashtext), K("hashmacaddrextended", k_hashtext_seeded),
            K("hashmacaddr8extended", k_hashtext_seeded))
