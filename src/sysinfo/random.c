/*
 * sysinfo/random.c: random numbers, arrays in random order, and new UUIDs.
 *
 * The generator is PostgreSQL's, so that a seed gives the same numbers: xoroshiro128** (Blackman and Vigna), seeded through splitmix64.
 */
#include <math.h>

#include "os/thread.h"
#include "sysinfo/sysinfo_int.h"
#include "types/array/array_order.h"
#include "types/datetime/datetime.h"
#include "types/numeric/numeric.h"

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

static SysRandom *seeded(SysRow *r)
{
    SysRandom *random = &r->session->random;
    while (random->state[0] == 0 && random->state[1] == 0) {
        os_random_bytes(random->state, sizeof random->state);
    }
    return random;
}

static double next_fraction(SysRandom *random)
{
    return ldexp((double)(next(random) >> 12), -52);
}

/* From 0 to `most`, by rejection. */
static uint64_t next_up_to(SysRandom *random, uint64_t most)
{
    uint64_t value = 0;
    while (most > 0 && (value = next(random) >> __builtin_clzll(most)) > most) {
    }
    return value;
}

SYS_FN(random)
{
    r->value.f64 = next_fraction(seeded(r));
    return ST_OK;
}

/* Box and Muller. */
SYS_FN(random_normal)
{
    const double u = 1 - next_fraction(seeded(r)), v = 1 - next_fraction(seeded(r));
    r->value.f64 = *(const double *)r->args[1] * (sqrt(-2 * log(u)) * sin(2 * M_PI * v)) + *(const double *)r->args[0];
    return ST_OK;
}

static Status wrong_bounds(SysRow *r)
{
    return sys_fail(r, ST_INVALID_PARAMETER_VALUE, "lower bound must be less than or equal to upper bound");
}

/* From 0 to `most`, with as many digits after the point; its limbs are drawn one by one. */
static Status draw_number(SysRow *r, const Num *most, Num *out)
{
    const uint32_t n = (uint32_t)(most->weight + 1 + (most->dscale + NUM_BASE_DIGITS - 1) / NUM_BASE_DIGITS);
    const uint32_t last_unit =
        (uint32_t)pow10_i128[(NUM_BASE_DIGITS - most->dscale % NUM_BASE_DIGITS) % NUM_BASE_DIGITS];
    uint32_t *limbs = ARENA_ARRAY(r->cx->arena, uint32_t, n);
    if (limbs == NULL) {
        return ctx_nomem(r->cx, n * sizeof *limbs);
    }
    do { /* at least every second attempt succeeds */
        for (uint32_t i = 0; i < n; i++) {
            const uint32_t unit = i + 1 == n ? last_unit : 1;
            limbs[i] = unit * (uint32_t)next_up_to(seeded(r), (i == 0 ? most->limbs[0] : NUM_BASE - 1) / unit);
        }
        *out = (Num){NUM_POS, most->dscale, most->weight, n, limbs};
        for (; out->n > 0 && out->limbs[0] == 0; out->n--, out->weight--) {
            out->limbs++;
        }
        while (out->n > 0 && out->limbs[out->n - 1] == 0) {
            out->n--;
        }
        out->weight = out->n > 0 ? out->weight : 0;
    } while (num_cmp(out, most) > 0);
    return ST_OK;
}

static Status random_numeric(SysRow *r)
{
    Num low, high, width, step;
    TRY(num_from_view(r->cx, r->cx->arena, r->args[0], &low));
    TRY(num_from_view(r->cx, r->cx->arena, r->args[1], &high));
    if (num_is_special(&low) || num_is_special(&high)) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "%s bound cannot be %s",
                       num_is_special(&low) ? "lower" : "upper",
                       (num_is_special(&low) ? low : high).kind == NUM_NAN ? "NaN" : "infinity");
    }
    TRY(num_cmp(&low, &high) > 0 ? wrong_bounds(r) : num_sub(r->cx, r->cx->arena, &high, &low, &width));
    step = width;
    TRY(num_is_zero(&width) ? ST_OK : draw_number(r, &width, &step));
    TRY(num_add(r->cx, r->cx->arena, &low, &step, &high));
    r->is_view = true;
    return num_to_view(r->cx, r->heap, &high, &r->value.str);
}

SYS_FN(random_between)
{
    const Oid type = r->fx->call->result.oid;
    if (type == OID_NUMERIC) {
        return random_numeric(r);
    }
    const int64_t low = type == OID_INT4 ? sys_i32(r, 0) : sys_i64(r, 0);
    const int64_t high = type == OID_INT4 ? sys_i32(r, 1) : sys_i64(r, 1);
    TRY(low > high ? wrong_bounds(r) : ST_OK);
    r->value.i64 = (int64_t)((uint64_t)low + next_up_to(seeded(r), (uint64_t)high - (uint64_t)low));
    if (type == OID_INT4) {
        r->value.i32 = (int32_t)r->value.i64;
    }
    return ST_OK;
}

/* array_sample, and array_shuffle, which keeps the lower bound. Fisher and Yates. */
SYS_FN(sample)
{
    ArrayView a;
    uint32_t *order = NULL, n = 0;
    FnCtx scratch = *r->fx;
    scratch.arena = r->cx->arena;
    array_view(r->args[0], &a);
    TRY(array_slices(&scratch, &a, &order, &n));
    const int64_t wanted = r->n_args > 1 ? (int64_t)sys_i32(r, 1) : (int64_t)n;
    if (wanted < 0 || wanted > n) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "sample size must be between 0 and %u", n);
    }
    for (uint32_t i = 0; i < wanted; i++) {
        const uint32_t k = i + (uint32_t)next_up_to(seeded(r), n - 1 - i), drawn = order[k];
        order[k] = order[i];
        order[i] = drawn;
    }
    a.lower[0] = r->n_args > 1 ? 1 : a.lower[0];
    r->is_view = true;
    return array_of_slices(&scratch, &a, order, (uint32_t)wanted, r->heap, &r->value.str);
}

void sysinfo_seed(SysRandom *random, double seed)
{
    uint64_t mixed = (uint64_t)(int64_t)((double)((UINT64_C(1) << 52) - 1) * seed);
    random->state[0] = split_mix(&mixed);
    random->state[1] = split_mix(&mixed);
    random->has_given_seed = true;
}

SYS_FN(setseed)
{
    double seed = *(const double *)r->args[0];
    if (!(seed >= -1 && seed <= 1)) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "setseed parameter %g is out of allowed range [-1,1]",
                       seed);
    }
    TRY(r->session->holds_loan ? sysinfo_refuse_in_live_query(r->session, r->cx->err, "setseed()") : ST_OK);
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

/* Version 7 of RFC 9562. Twelve bits of a fraction follow the milliseconds, and those of one session always increase. */
SYS_FN(ordered_uuid)
{
    enum { TICK_BITS = 12, MS_BITS = 48 };
    const int64_t now_us = os_wall_us(), epoch_us = SECS_1970_TO_2000 * US_PER_SEC;
    const int64_t now = (now_us / 1000 << TICK_BITS) + (now_us % 1000 << TICK_BITS) / 1000;
    int64_t *last = &r->session->random.uuid_ticks;
    *last = now > *last ? now : *last + 1;
    int64_t at = (*last >> TICK_BITS) * 1000 - epoch_us;
    uint8_t bytes[16];
    TRY(r->n_args > 0 ? timestamp_add(r->fx, true, at, r->args[0], &at) : ST_OK);
    if (at < -epoch_us || at / 1000 + epoch_us / 1000 >= INT64_C(1) << MS_BITS) {
        return sys_fail(r, ST_DATETIME_FIELD_OVERFLOW, "timestamp out of range for UUID version 7");
    }
    os_random_bytes(bytes, sizeof bytes);
    store_be64(bytes, (uint64_t)((at + epoch_us) / 1000) << 16 | 0x7000 | ((uint64_t)*last & 0xfff));
    bytes[8] = (bytes[8] & 0x3f) | 0x80;
    memcpy(&r->value, bytes, sizeof bytes);
    return ST_OK;
}

static const KernelDef kernels[] = {
    SYS("random", random_between, FN_READS_SEED | FN_ANY_ROLE | FN_ANY_GROUP),
    SYS("random_normal", random_normal, FN_READS_SEED | FN_ANY_ROLE | FN_ANY_GROUP),
    SYS("array_sample", sample, FN_READS_SEED),
    SYS("array_shuffle", sample, FN_READS_SEED),
    SYS("uuidv4", random_uuid, FN_RANDOM | FN_ANY_GROUP),
    SYS("uuidv7", ordered_uuid, FN_RANDOM | FN_ANY_GROUP),
    SYS("drandom", random, FN_READS_SEED | FN_ANY_ROLE | FN_ANY_GROUP),
    SYS("setseed", setseed, FN_HAS_EFFECTS | FN_RUNS_RESTRICTED),
    SYS("gen_random_uuid", random_uuid, FN_RANDOM | FN_ANY_ROLE | FN_ANY_GROUP),
};
const SysList sys_random_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
