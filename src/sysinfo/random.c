/*
 * sysinfo/random.c: random, setseed, gen_random_uuid.
 *
 * The generator is PostgreSQL's, so that a seed gives the same numbers: xoroshiro128** (Blackman and Vigna), seeded through splitmix64.
 */
#include <math.h>

#include "os/thread.h"
#include "sysinfo/sysinfo_int.h"

static uint64_t rotate(uint64_t v, int by)
{
    return v << by | v >> (64 - by);
}

static uint64_t next(SysRandom *r)
{
    uint64_t s0 = r->state[0];
    uint64_t sx = r->state[1] ^ s0;
    uint64_t value = rotate(s0 * 5, 7) * 9;
    r->state[0] = rotate(s0, 24) ^ sx ^ (sx << 16);
    r->state[1] = rotate(sx, 37);
    return value;
}

static uint64_t split_mix(uint64_t *io_seed)
{
    uint64_t v = (*io_seed += UINT64_C(0x9e3779b97f4a7c15));
    v = (v ^ v >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    v = (v ^ v >> 27) * UINT64_C(0x94d049bb133111eb);
    return v ^ v >> 31;
}

SYS_FN(random)
{
    SysRandom *random = &r->session->random;
    while (random->state[0] == 0 && random->state[1] == 0) {
        os_random_bytes(random->state, sizeof random->state);
    }
    r->value.f64 = ldexp((double)(next(random) >> 12), -52);
    return ST_OK;
}

void sysinfo_seed(SysRandom *random, double seed)
{
    uint64_t mixed = (uint64_t)(int64_t)((double)((UINT64_C(1) << 52) - 1) * seed);
    random->state[0] = split_mix(&mixed);
    random->state[1] = split_mix(&mixed);
}

SYS_FN(setseed)
{
    double seed = *(const double *)r->args[0];
    if (!(seed >= -1 && seed <= 1)) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "setseed parameter %g is out of allowed range [-1,1]",
                       seed);
    }
    sysinfo_seed(&r->session->random, seed);
    return ST_OK;
}

/* Version 4 of RFC 4122. */
SYS_FN(random_uuid)
{
    uint8_t bytes[16];
    STATIC_ASSERT(sizeof r->value == sizeof bytes, "a value holds a uuid");
    os_random_bytes(bytes, sizeof bytes);
    bytes[6] = (bytes[6] & 0x0f) | 0x40;
    bytes[8] = (bytes[8] & 0x3f) | 0x80;
    memcpy(&r->value, bytes, sizeof bytes);
    return ST_OK;
}

static const KernelDef kernels[] = {
    SYS("drandom", random),
    SYS("setseed", setseed),
    SYS("gen_random_uuid", random_uuid),
};
const SysList sys_random_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
