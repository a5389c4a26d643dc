/*
 * catalog/partition/search.c: which partition takes a key.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "catalog/method/family.h"
#include "catalog/partition/partition.h"
#include "types/portable_hash.h"

uint32_t partition_range_above(const CatPartitioning *p, Str key)
{
    uint32_t low = 0, high = p->n_bounded;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (str_cmp(p->partitions[middle].upper, key) > 0) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

uint32_t partition_listed_from(const CatPartitioning *p, Str key)
{
    uint32_t low = 0, high = p->n_listed;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (str_cmp(p->listed[middle].key, key) >= 0) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

/* The first partition that is not before (modulus, remainder). */
static uint32_t hashed_from(const CatPartitioning *p, uint32_t modulus, uint32_t remainder)
{
    uint32_t low = 0, high = p->n_bounded;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        const PartitionBound *b = &p->partitions[middle].bound;
        if (b->modulus != modulus ? b->modulus > modulus : b->remainder >= remainder) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

/* Each modulus divides the next larger one, so there are at most 31 rounds. */
uint32_t partition_of_hash(const CatPartitioning *p, uint64_t hash)
{
    for (uint32_t first = 0; first < p->n_bounded;) {
        const uint32_t modulus = p->partitions[first].bound.modulus, remainder = (uint32_t)(hash % modulus);
        const uint32_t at = hashed_from(p, modulus, remainder);
        if (at < p->n_bounded && p->partitions[at].bound.modulus == modulus &&
            p->partitions[at].bound.remainder == remainder) {
            return at;
        }
        first = hashed_from(p, modulus + 1, 0);
    }
    return PARTITION_NONE;
}

static uint32_t listed_in(const CatPartitioning *p, Str key)
{
    const uint32_t at = partition_listed_from(p, key);
    return at < p->n_listed && str_eq(p->listed[at].key, key) ? p->listed[at].partition : PARTITION_NONE;
}

static uint32_t range_with(const CatPartitioning *p, Str key)
{
    const uint32_t at = partition_range_above(p, key);
    return at < p->n_bounded && str_cmp(p->partitions[at].lower, key) <= 0 ? at : PARTITION_NONE;
}

static Status hash_row(Ctx *cx, const CatPartitioning *p, const BoundValue *values, uint64_t *out_hash)
{
    *out_hash = 0;
    for (unsigned i = 0; i < p->key.n_keys; i++) {
        if (values[i].kind == BOUND_VALUE && opclass_is_of_user(p->key.columns[i].opclass)) {
            portable_hash_combine((uint64_t)values[i].value.i64, out_hash);
        } else if (values[i].kind == BOUND_VALUE) {
            TRY(portable_hash_add(cx, &p->key.columns[i].type, &values[i].value, out_hash));
        }
    }
    return ST_OK;
}

Status partition_find(Ctx *cx, const CatPartitioning *p, const BoundValue *values, StrBuf *scratch, uint32_t *out)
{
    if (p->strategy == PARTITION_HASH) {
        uint64_t hash = 0;
        TRY(hash_row(cx, p, values, &hash));
        *out = partition_of_hash(p, hash);
        return ST_OK;
    }
    strbuf_reset(scratch);
    for (unsigned i = 0; i < p->key.n_keys; i++) {
        if (values[i].kind == BOUND_NULL) {
            *out = p->takes_null != PARTITION_NONE ? p->takes_null : p->fallback;
            return ST_OK;
        }
        partition_key_append(p, i, &values[i], scratch);
    }
    if (scratch->failed) {
        return ctx_nomem(cx, scratch->len);
    }
    const Str key = strbuf_str(scratch);
    const uint32_t found = p->strategy == PARTITION_LIST ? listed_in(p, key) : range_with(p, key);
    *out = found != PARTITION_NONE ? found : p->fallback;
    return ST_OK;
}

/* ---- new bounds ---- */

static Status range_overlap(Ctx *cx, const CatPartitioning *p, const PartitionBound *bound, uint32_t *out)
{
    Str lower, upper;
    TRY(partition_key_of(cx, cx->arena, p, bound->values, p->key.n_keys, &lower));
    TRY(partition_key_of(cx, cx->arena, p, bound->values + p->key.n_keys, p->key.n_keys, &upper));
    const uint32_t at = partition_range_above(p, lower);
    *out = at < p->n_bounded && str_cmp(p->partitions[at].lower, upper) < 0 ? at : PARTITION_NONE;
    return ST_OK;
}

static Status list_overlap(Ctx *cx, const CatPartitioning *p, const PartitionBound *bound, uint32_t *out)
{
    for (uint32_t i = 0; i < bound->n_values && *out == PARTITION_NONE; i++) {
        Str key;
        if (bound->values[i].kind == BOUND_NULL) {
            *out = p->takes_null;
        } else {
            TRY(partition_key_of(cx, cx->arena, p, &bound->values[i], 1, &key));
            *out = listed_in(p, key);
        }
    }
    return ST_OK;
}

/* Of two moduli one divides the other. */
static uint32_t hash_overlap(const CatPartitioning *p, const PartitionBound *bound)
{
    for (uint32_t i = 0; i < p->n_bounded; i++) {
        const PartitionBound *other = &p->partitions[i].bound;
        const uint32_t modulus = MIN(other->modulus, bound->modulus);
        if (other->remainder % modulus == bound->remainder % modulus) {
            return i;
        }
    }
    return PARTITION_NONE;
}

Status partition_overlap(Ctx *cx, const CatPartitioning *p, const PartitionBound *bound, uint32_t *out)
{
    *out = bound->strategy == PARTITION_HASH ? hash_overlap(p, bound) : PARTITION_NONE;
    return bound->strategy == PARTITION_RANGE  ? range_overlap(cx, p, bound, out)
           : bound->strategy == PARTITION_LIST ? list_overlap(cx, p, bound, out)
                                               : ST_OK;
}

uint32_t partition_number(const CatPartitioning *p, Oid table)
{
    for (uint32_t i = 0; i < p->n_partitions; i++) {
        if (p->partitions[i].oid == table) {
            return i;
        }
    }
    return PARTITION_NONE;
}
