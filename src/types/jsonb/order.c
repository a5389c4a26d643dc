/*
 * types/jsonb/order.c: order, hash and index key of jsonb.
 *
 * PostgreSQL's order is that of a walk: at each step the type decides, then a container's number of members or a
 * scalar's value. Types rank null < string < number < boolean < array < object, but an empty array that stands alone
 * ranks lowest. Keys and strings compare by the type's collator, which is the database's and so deterministic.
 */
#include "base/minmax.h"
#include "base/rng.h"
#include "types/jsonb/jsonb.h"
#include "types/text/collator.h"

enum { INTEGER_LIMBS = 3 };
/* The form, the head of the numeric and 15 limbs. */
enum { PREFIX_BYTES = 65, PREFIX_LIMBS = PREFIX_BYTES / 4 + INTEGER_LIMBS };

static int three_way(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

static int rank_of(Str v)
{
    static const uint8_t ranks[] = {[JSONB_NULL] = 1,  [JSONB_STRING] = 2, [JSONB_INTEGER] = 3, [JSONB_NUMBER] = 3,
                                    [JSONB_FALSE] = 4, [JSONB_TRUE] = 5,   [JSONB_ARRAY] = 6,   [JSONB_OBJECT] = 7};
    return ranks[jsonb_form(v)];
}

static int rank_in(const JsonbWalk *w)
{
    const bool is_lowest = w->depth == 0 && jsonb_form(w->value) == JSONB_ARRAY && jsonb_list(w->value).n == 0;
    return is_lowest ? 0 : rank_of(w->value);
}

/* ---- numbers, without an arena ---- */

static uint32_t limbs_of(Str v)
{
    return (uint32_t)(v.len / sizeof(uint32_t)) + INTEGER_LIMBS;
}

static StrView view_of(Str v)
{
    return strview_make(v.p + 1, (uint32_t)v.len - 1);
}

/* The limbs of a stored number are not aligned, so they are copied. `limbs` has room for limbs_of(v). */
static Num peek_number(Str v, uint32_t *limbs)
{
    Num number = {.kind = NUM_POS, .limbs = limbs};
    if (jsonb_form(v) == JSONB_NUMBER) {
        const StrView view = view_of(v);
        num_peek(&view, &number, limbs, limbs_of(v));
        return number;
    }
    const int64_t i = jsonb_integer(v);
    uint32_t from = INTEGER_LIMBS, to = INTEGER_LIMBS;
    for (uint64_t rest = i < 0 ? 0 - (uint64_t)i : (uint64_t)i; rest != 0; rest /= NUM_BASE) {
        limbs[--from] = (uint32_t)(rest % NUM_BASE);
    }
    while (to > from && limbs[to - 1] == 0) {
        to--;
    }
    number.kind = i < 0 ? NUM_NEG : NUM_POS;
    number.weight = i == 0 ? 0 : (int32_t)(INTEGER_LIMBS - 1 - from);
    number.n = to - from;
    number.limbs = limbs + from;
    return number;
}

/* The first limbs of a number, which are more than any integer has. The stack has no room for all of a long one. */
static Str prefix_of(Str v)
{
    return (Str){v.p, MIN(v.len, PREFIX_BYTES)};
}

static int compare_numbers(Str a, Str b)
{
    if (jsonb_form(a) == JSONB_NUMBER && jsonb_form(b) == JSONB_NUMBER) {
        const StrView x = view_of(a), y = view_of(b);
        return num_view_cmp(&x, &y);
    }
    uint32_t a_limbs[PREFIX_LIMBS], b_limbs[PREFIX_LIMBS];
    const Num x = peek_number(prefix_of(a), a_limbs), y = peek_number(prefix_of(b), b_limbs);
    return num_cmp(&x, &y);
}

static void key_number(Str v, StrBuf *out)
{
    uint32_t few[PREFIX_LIMBS];
    const size_t bytes = limbs_of(v) * sizeof *few;
    uint32_t *limbs = bytes <= sizeof few ? few : mem_alloc(out->budget, bytes);
    if (limbs == NULL) {
        out->failed = true;
        return;
    }
    const Num number = peek_number(v, limbs);
    num_key(&number, out);
    if (limbs != few) {
        mem_free(out->budget, limbs, bytes);
    }
}

/* ---- order ---- */

int jsonb_compare_scalars(Str a, Str b)
{
    if (rank_of(a) != rank_of(b)) {
        return three_way(rank_of(a), rank_of(b));
    }
    if (jsonb_form(a) == JSONB_INTEGER && jsonb_form(b) == JSONB_INTEGER) {
        return three_way(jsonb_integer(a), jsonb_integer(b));
    }
    return three_way(jsonb_is_number(a) ? compare_numbers(a, b) : str_cmp(jsonb_string(a), jsonb_string(b)), 0);
}

static int compare_texts(const Collator *order, Str a, Str b)
{
    return three_way(order == NULL || str_eq(a, b) ? str_cmp(a, b) : collator_compare(order, a, b), 0);
}

/* All before was equal, so both are at the same place of the same shape. */
static int compare_step(const Collator *order, const JsonbWalk *a, const JsonbWalk *b)
{
    if (a->value.p == NULL) {
        return 0;
    }
    const int by_key = a->key.p != NULL ? compare_texts(order, a->key, b->key) : 0;
    if (by_key != 0 || rank_in(a) != rank_in(b)) {
        return by_key != 0 ? by_key : three_way(rank_in(a), rank_in(b));
    }
    if (jsonb_form(a->value) == JSONB_STRING) {
        return compare_texts(order, jsonb_string(a->value), jsonb_string(b->value));
    }
    return jsonb_is_container(a->value) ? three_way(jsonb_list(a->value).n, jsonb_list(b->value).n)
                                        : jsonb_compare_scalars(a->value, b->value);
}

static int compare_under(const Collator *collator, const StrView *a, const StrView *b)
{
    JsonbWalk x, y;
    int order = 0;
    if (strview_eq(a, b)) {
        return 0;
    }
    jsonb_walk(&x, strview_str(a));
    jsonb_walk(&y, strview_str(b));
    while (order == 0 && jsonb_walk_next(&x) && jsonb_walk_next(&y)) {
        order = compare_step(collator, &x, &y);
    }
    return order;
}

int jsonb_compare(const ValueType *t, const void *a, const void *b)
{
    return compare_under(collator_order(t->collator), a, b);
}

/* ---- hash and key ---- */

static uint64_t mix_text(uint64_t h, Str text)
{
    for (size_t i = 0; i < text.len; i += 8) {
        h = mix64(h ^ load_few(text.p + i, MIN(text.len - i, 8)));
    }
    return mix64(h + text.len);
}

/* Equal numbers differ only in their heads, so what follows the prefix is hashed as bytes. */
static uint64_t mix_number(uint64_t h, Str v)
{
    uint32_t limbs[PREFIX_LIMBS];
    const Str prefix = prefix_of(v);
    const Num number = peek_number(prefix, limbs);
    return mix_text(h ^ num_hash(&number), (Str){v.p + prefix.len, v.len - prefix.len});
}

uint64_t jsonb_hash(const ValueType *t, const void *value)
{
    JsonbWalk w;
    uint64_t h = 0;
    (void)t;
    for (jsonb_walk(&w, strview_str(value)); jsonb_walk_next(&w);) {
        h = mix64(h + 1 + (w.value.p != NULL ? (uint64_t)rank_of(w.value) : 0));
        h = w.key.p != NULL ? mix_text(h, w.key) : h;
        if (w.value.p != NULL && !jsonb_is_container(w.value)) {
            h = jsonb_is_number(w.value) ? mix_number(h, w.value) : mix_text(h, jsonb_string(w.value));
        }
    }
    return h;
}

/* No string has a zero byte, so one ends it. */
static void key_text(const Collator *order, Str text, StrBuf *out)
{
    if (order != NULL) {
        collator_key(order, text, out);
        return;
    }
    strbuf_append(out, text.p, text.len);
    strbuf_putc(out, '\0');
}

void jsonb_sort_key(const ValueType *t, const void *value, StrBuf *out)
{
    const Collator *order = collator_order(t->collator);
    JsonbWalk w;
    for (jsonb_walk(&w, strview_str(value)); jsonb_walk_next(&w);) {
        if (w.value.p == NULL) {
            continue;
        }
        if (w.key.p != NULL) {
            key_text(order, w.key, out);
        }
        strbuf_putc(out, (char)rank_in(&w));
        if (jsonb_is_container(w.value)) {
            put_be32(out, jsonb_list(w.value).n);
        } else if (jsonb_is_number(w.value)) {
            key_number(w.value, out);
        } else if (jsonb_form(w.value) == JSONB_STRING) {
            key_text(order, jsonb_string(w.value), out);
        }
    }
}

KERNEL2(k_eq, StrView, StrView, uint8_t, r = compare_under(NULL, &a, &b) == 0;)
KERNEL2(k_ne, StrView, StrView, uint8_t, r = compare_under(NULL, &a, &b) != 0;)
KERNEL2(k_lt, StrView, StrView, uint8_t, r = jsonb_compare(&fx->call->args[0], &a, &b) < 0;)
KERNEL2(k_le, StrView, StrView, uint8_t, r = jsonb_compare(&fx->call->args[0], &a, &b) <= 0;)
KERNEL2(k_gt, StrView, StrView, uint8_t, r = jsonb_compare(&fx->call->args[0], &a, &b) > 0;)
KERNEL2(k_ge, StrView, StrView, uint8_t, r = jsonb_compare(&fx->call->args[0], &a, &b) >= 0;)
KERNEL2(k_cmp, StrView, StrView, int32_t, r = jsonb_compare(&fx->call->args[0], &a, &b);)

KERNEL_LIST(jsonb_order_kernel_list, K("jsonb_eq", k_eq), K("jsonb_ne", k_ne), K("jsonb_lt", k_lt), K("jsonb_le", k_le),
            K("jsonb_gt", k_gt), K("jsonb_ge", k_ge), K("jsonb_cmp", k_cmp))
