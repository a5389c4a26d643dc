/*
 * types/sample.c: the condition or limit that TABLESAMPLE stands for (bind/range/sample.h).
 */
#include <math.h>

#include "base/rng.h"
#include "types/kernels.h"
#include "types/sample.h"

enum { TABLE, ADDRESS, BY_PAGE, PERCENT, SEED };
enum { CTID_SLOT_BITS = 16 };

static Status check_arguments(FnCtx *fx, const Vector *const *args, uint32_t row)
{
    if (vec_is_null(args[PERCENT], row)) {
        return err_set(fx->cx->err, ST_INVALID_TABLESAMPLE_ARGUMENT, "TABLESAMPLE parameter cannot be null");
    }
    if (vec_is_null(args[SEED], row)) {
        return err_set(fx->cx->err, ST_INVALID_TABLESAMPLE_REPEAT, "TABLESAMPLE REPEATABLE parameter cannot be null");
    }
    const float percent = *(const float *)vec_at(args[PERCENT], row);
    return percent >= 0 && percent <= 100
               ? ST_OK
               : err_set(fx->cx->err, ST_INVALID_TABLESAMPLE_ARGUMENT, "sample percentage must be between 0 and 100");
}

/* From 0 to below 1. `args` begin with TABLE and ADDRESS. */
static double rank_of(const Vector *const *args, const Vector *seeds, bool by_page, uint32_t row)
{
    const uint64_t ctid = *(const uint64_t *)vec_at(args[ADDRESS], row);
    uint64_t seed = 0;
    memcpy(&seed, vec_at(seeds, row), sizeof seed);
    const uint64_t of_table = mix64(mix64(seed) + *(const Oid *)vec_at(args[TABLE], row));
    const uint64_t hash = mix64(of_table ^ mix64(by_page ? ctid >> CTID_SLOT_BITS : ctid));
    return ldexp((double)(hash >> 11), -53);
}

KERNEL_FN(k_sample_rank)
{
    (void)fx;
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        ((double *)out->data)[row] = rank_of(args, args[ADDRESS + 1], false, row);
    }
    return ST_OK;
}

static bool is_sampled(const Vector *const *args, uint32_t row)
{
    const bool by_page = *(const uint8_t *)vec_at(args[BY_PAGE], row) != 0;
    return rank_of(args, args[SEED], by_page, row) < (double)*(const float *)vec_at(args[PERCENT], row) / 100;
}

KERNEL_FN(k_is_sampled)
{
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const Status st = check_arguments(fx, args, row);
        if (st != ST_OK) {
            return st;
        }
        ((uint8_t *)out->data)[row] = !vec_is_null(args[TABLE], row) && !vec_is_null(args[ADDRESS], row) &&
                                      !vec_is_null(args[BY_PAGE], row) && is_sampled(args, row);
    }
    return ST_OK;
}

KERNEL_FN(k_sample_size)
{
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        if (vec_is_null(args[0], row)) {
            return err_set(fx->cx->err, ST_INVALID_TABLESAMPLE_ARGUMENT, "TABLESAMPLE parameter cannot be null");
        }
        const int64_t size = *(const int64_t *)vec_at(args[0], row);
        if (size < 0) {
            return err_set(fx->cx->err, ST_INVALID_TABLESAMPLE_ARGUMENT, "sample size must not be negative");
        }
        ((int64_t *)out->data)[row] = size;
    }
    return ST_OK;
}

KERNEL_FN(k_sample_time)
{
    const double longest_us = 0x1p60;
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        if (vec_is_null(args[0], row)) {
            return err_set(fx->cx->err, ST_INVALID_TABLESAMPLE_ARGUMENT, "TABLESAMPLE parameter cannot be null");
        }
        const double time_ms = *(const double *)vec_at(args[0], row);
        if (time_ms < 0 || isnan(time_ms)) {
            return err_set(fx->cx->err, ST_INVALID_TABLESAMPLE_ARGUMENT, "sample collection time must not be negative");
        }
        ((int64_t *)out->data)[row] = sample_time_flip((int64_t)fmin(time_ms * 1000, longest_us));
    }
    return ST_OK;
}

KERNEL_LIST(sample_kernel_list, K("rustdb_is_sampled", k_is_sampled), K("rustdb_sample_rank", k_sample_rank),
            K("rustdb_sample_size", k_sample_size), K("rustdb_sample_time", k_sample_time, FN_READS_CLOCK))
