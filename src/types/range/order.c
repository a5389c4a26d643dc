/*
 * types/range/order.c: order, hash and key of ranges and multiranges, and the comparison operators.
 *
 * Sets compare range by range, by lower and then upper bound. A set comes before those that it is the beginning of,
 * so the empty one is the least.
 */
#include "base/minmax.h"
#include "base/rng.h"
#include "types/kernels.h"
#include "types/numeric/numeric.h"
#include "types/range/range_int.h"

/* A numeric bound may lie at any address, so its limbs are copied before they are read: up to so many to the stack. */
enum { STACK_LIMBS = 64, STACK_NUMERIC_BYTES = (STACK_LIMBS + 1) * sizeof(uint32_t) };

int range_value_compare(const ValueType *t, const void *a, const void *b)
{
    const RangeSet x = range_set(t->oid, strview_str(a)), y = range_set(t->oid, strview_str(b));
    for (uint32_t i = 0; i < x.count && i < y.count; i++) {
        const Range p = range_set_at(&x, i), q = range_set_at(&y, i);
        const int order = range_compare(x.kind, &p, &q);
        if (order != 0) {
            return order;
        }
    }
    return (x.count > y.count) - (x.count < y.count);
}

/* Of a very long number only the leading digits count. */
static uint64_t hash_bound(const RangeKind *kind, const RangeBound *bound)
{
    if (bound->infinite || kind->bound_bytes != 0) {
        return (uint64_t)bound->integer;
    }
    if (kind->subtype != OID_NUMERIC) {
        const ValueType subtype = value_type_of(kind->subtype);
        uint64_t value[2] VALUE_ALIGNED, hash = 0;
        range_bound_value(kind, bound, value);
        type_hash(&subtype, &(Vector){.phys = subtype.phys, .kind = VEC_FLAT, .capacity = 1, .data = value}, NULL, 1,
                  false, &hash);
        return hash;
    }
    const size_t len = MIN(bound->bytes.len, STACK_NUMERIC_BYTES);
    const StrView leading = strview_make(bound->bytes.p, (uint32_t)len);
    uint32_t limbs[STACK_LIMBS];
    Num number;
    num_peek(&leading, &number, limbs, STACK_LIMBS);
    return num_hash(&number);
}

uint64_t range_value_hash(const ValueType *t, const void *value)
{
    const RangeSet set = range_set(t->oid, strview_str(value));
    uint64_t hash = mix64((uint64_t)set.count + 1);
    for (uint32_t i = 0; i < set.count; i++) {
        const Range range = range_set_at(&set, i);
        hash = mix64(hash + range_flags(&range));
        hash = mix64(hash ^ hash_bound(set.kind, &range.lower));
        hash = mix64(hash ^ hash_bound(set.kind, &range.upper));
    }
    return hash;
}

static void key_of_value(const RangeKind *kind, const RangeBound *bound, StrBuf *out)
{
    const ValueType subtype = value_type_of(kind->subtype);
    uint64_t value[2] VALUE_ALIGNED;
    if (bound->bytes.len <= STACK_NUMERIC_BYTES) {
        range_bound_value(kind, bound, value);
        type_key(&subtype, value, out);
        return;
    }
    char *aligned = mem_alloc(out->budget, bound->bytes.len);
    if (aligned == NULL) {
        out->failed = true;
        return;
    }
    memcpy(aligned, bound->bytes.p, bound->bytes.len);
    store_view(value, aligned, (uint32_t)bound->bytes.len);
    type_key(&subtype, value, out);
    mem_free(out->budget, aligned, bound->bytes.len);
}

/*
 * Keys are stored in indexes. A key is the bounds in order and then KEY_END. A finite bound is KEY_FINITE, the key of
 * its value, and 0 if it cuts below the value or 1 if above.
 */
enum { KEY_END, KEY_BELOW_ALL, KEY_FINITE, KEY_ABOVE_ALL };

static void key_of_bound(const RangeKind *kind, const RangeBound *bound, StrBuf *out)
{
    if (bound->infinite) {
        strbuf_putc(out, bound->is_upper ? KEY_ABOVE_ALL : KEY_BELOW_ALL);
        return;
    }
    strbuf_putc(out, KEY_FINITE);
    key_of_value(kind, bound, out);
    strbuf_putc(out, bound->inclusive == bound->is_upper ? 1 : 0);
}

void range_value_key(const ValueType *t, const void *value, StrBuf *out)
{
    const RangeSet set = range_set(t->oid, strview_str(value));
    for (uint32_t i = 0; i < set.count; i++) {
        const Range range = range_set_at(&set, i);
        key_of_bound(set.kind, &range.lower, out);
        key_of_bound(set.kind, &range.upper, out);
    }
    strbuf_putc(out, KEY_END);
}

#define ORDER range_value_compare(&fx->call->args[0], &a, &b)
KERNEL2(k_eq, StrView, StrView, uint8_t, r = ORDER == 0;)
KERNEL2(k_ne, StrView, StrView, uint8_t, r = ORDER != 0;)
KERNEL2(k_lt, StrView, StrView, uint8_t, r = ORDER < 0;)
KERNEL2(k_le, StrView, StrView, uint8_t, r = ORDER <= 0;)
KERNEL2(k_gt, StrView, StrView, uint8_t, r = ORDER > 0;)
KERNEL2(k_ge, StrView, StrView, uint8_t, r = ORDER >= 0;)
KERNEL2(k_cmp, StrView, StrView, int32_t, r = ORDER;)

#define BOTH(name) K("range_" #name, k_##name), K("multirange_" #name, k_##name)
KERNEL_LIST(range_order_kernel_list, BOTH(eq), BOTH(ne), BOTH(lt), BOTH(le), BOTH(gt), BOTH(ge), BOTH(cmp))
