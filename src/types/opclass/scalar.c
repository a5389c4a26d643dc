/*
 * types/opclass/scalar.c: classes whose one key is the value itself: any type with an order, inet, and text by its bytes.
 */
#include "types/opclass/opclass.h"
#include "types/place.h"
#include "types/text/collator.h"

/* ---- any type with an order ---- */

Status scalar_class_keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    (void)fx;
    index_keys_add_value(out_keys, t, value);
    return ST_OK;
}

static KeyTest *compare_with_key(IndexSearch *s, int comparison, Str key)
{
    const KeyBound bound = {key, comparison == INDEX_LT || comparison == INDEX_GT}, open = {0};
    if (comparison == INDEX_EQ) {
        return key_equal(s, key);
    }
    return comparison < INDEX_EQ ? key_between(s, open, bound, NULL, NULL) : key_between(s, bound, open, NULL, NULL);
}

static KeyTest *compare_with_value(IndexSearch *s, int comparison, const ValueType *t, const void *value)
{
    StrBuf key;
    strbuf_init(&key, s->fx->cx->budget);
    type_key(t, value, &key);
    s->failed = s->failed || key.failed;
    KeyTest *test = compare_with_key(s, comparison, strbuf_str(&key));
    strbuf_done(&key);
    return test;
}

/* The query is of another type of the family, and may lie between two values of the column's (place.h). */
static KeyTest *compare_across_types(IndexSearch *s, int comparison)
{
    uint64_t value[2] VALUE_ALIGNED = {0};
    const TypeSide side = comparison < INDEX_EQ ? SIDE_UPPER : comparison > INDEX_EQ ? SIDE_LOWER : SIDE_BOTH;
    const TypePlace place = type_place(s->fx->facts->timezone, s->query_type, s->query, s->column->oid, side, value);
    if (place == PLACE_EQUAL) {
        return compare_with_value(s, comparison, s->column, value);
    }
    if (place == PLACE_ABOVE_ALL || side == SIDE_BOTH) {
        return key_test(s, side == SIDE_UPPER ? KEY_ALL : KEY_NONE);
    }
    return compare_with_value(s, side == SIDE_UPPER ? INDEX_LT : INDEX_GE, s->column, value);
}

Status scalar_class_search(IndexSearch *s, KeyTest **out_test)
{
    ASSERT(s->strategy >= INDEX_LT && s->strategy <= INDEX_GT);
    s->exact = !type_place_is_loose(s->query_type->oid, s->column->oid);
    if (!s->exact && s->strategy == INDEX_EQ) {
        *out_test = key_add(key_test(s, KEY_AND), compare_across_types(s, INDEX_GE));
        key_add(*out_test, compare_across_types(s, INDEX_LE));
    } else if (type_has_place(s->query_type->oid, s->column->oid)) {
        *out_test = compare_across_types(s, s->strategy);
    } else {
        ValueType t = *s->query_type;
        type_copy_collation(&t, s->column);
        *out_test = compare_with_value(s, s->strategy, &t, s->query);
    }
    return ST_OK;
}

const IndexClass INDEX_CLASS_SCALAR = {
    .keys = scalar_class_keys, .search = scalar_class_search, .one_key = true, .compares = true};

/* ---- inet: a key is the family, the network, the length of its prefix, and the address (types/inet.c) ---- */

enum { INET_WITHIN = 1, INET_AROUND = 2, INET_ADDRESS_BYTES_MAX = 16 };

/* The family and the address, with the bits behind the first `bits` all set to `fill`. */
static size_t put_network(Str inet, unsigned bits, bool fill, char *out_key)
{
    const size_t bytes = inet.len - 2;
    out_key[0] = inet.p[0];
    for (size_t i = 0; i < bytes; i++) {
        const unsigned host = bits >= 8 * (i + 1) ? 0 : bits <= 8 * i ? 0xffU : 0xffU >> (bits - 8 * i);
        const unsigned byte = (uint8_t)inet.p[2 + i];
        out_key[1 + i] = (char)(fill ? byte | host : byte & ~host);
    }
    return 1 + bytes;
}

static Status inet_search(IndexSearch *s, KeyTest **out_test)
{
    if (s->strategy < 0) {
        return scalar_class_search(s, out_test);
    }
    char low[INET_ADDRESS_BYTES_MAX + 2], high[INET_ADDRESS_BYTES_MAX + 2];
    const Str inet = strview_str(s->query);
    const unsigned bits = (uint8_t)inet.p[1];
    ASSERT(inet.len <= sizeof low);
    *out_test = key_test(s, KEY_OR);
    for (unsigned shorter = 0; (s->strategy & INET_AROUND) != 0 && shorter <= bits; shorter++) {
        const size_t len = put_network(inet, shorter, false, low);
        low[len] = (char)shorter;
        key_add(*out_test, key_prefix(s, (Str){low, len + 1}));
    }
    if ((s->strategy & INET_WITHIN) != 0) {
        const KeyBound from = {.bytes = {low, put_network(inet, bits, false, low)}};
        const KeyBound to = {.bytes = {high, put_network(inet, bits, true, high)}};
        key_add(*out_test, key_between(s, from, to, NULL, NULL));
    }
    return ST_OK;
}

static const IndexOperator inet_operators[] = {
    {"network_sub", 0, INET_WITHIN},
    {"network_sub", 1, INET_AROUND},
    {"network_subeq", 0, INET_WITHIN},
    {"network_subeq", 1, INET_AROUND},
    {"network_sup", 0, INET_AROUND},
    {"network_sup", 1, INET_WITHIN},
    {"network_supeq", 0, INET_AROUND},
    {"network_supeq", 1, INET_WITHIN},
    {"network_overlap", 0, INET_WITHIN | INET_AROUND},
    {"network_overlap", 1, INET_WITHIN | INET_AROUND},
};

const IndexClass INDEX_CLASS_INET = {.keys = scalar_class_keys,
                                     .search = inet_search,
                                     .operators = inet_operators,
                                     .n_operators = ARRAY_LEN(inet_operators),
                                     .one_key = true,
                                     .compares = true};

/* ---- text in the order of its bytes, which is what prefixes need ---- */

enum { TEXT_LT, TEXT_LE, TEXT_EQ, TEXT_GE, TEXT_GT, TEXT_STARTS_WITH, TEXT_LIKE };

static Status text_keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    const ValueType text = value_type_of(OID_TEXT);
    (void)t;
    return scalar_class_keys(fx, &text, value, out_keys);
}

static Status text_search(IndexSearch *s, KeyTest **out_test)
{
    const ValueType text = value_type_of(OID_TEXT);
    Str prefix = strview_str(s->query);
    if (!collator_is_deterministic(s->column->collator)) {
        *out_test = key_test(s, KEY_ALL);
        return ST_OK;
    }
    if (s->strategy <= TEXT_GT) {
        *out_test = compare_with_value(s, INDEX_LT + s->strategy, &text, s->query);
        return ST_OK;
    }
    for (size_t i = 0; s->strategy == TEXT_LIKE && i < prefix.len; i++) {
        if (prefix.p[i] == '%' || prefix.p[i] == '_' || prefix.p[i] == '\\') {
            prefix.len = i;
        }
    }
    *out_test = prefix.len > 0 ? key_prefix(s, prefix) : key_test(s, KEY_ALL);
    return ST_OK;
}

static const IndexOperator text_operators[] = {
    {"texteq", 0, TEXT_EQ},          {"texteq", 1, TEXT_EQ},
    {"text_pattern_lt", 0, TEXT_LT}, {"text_pattern_le", 0, TEXT_LE},
    {"text_pattern_ge", 0, TEXT_GE}, {"text_pattern_gt", 0, TEXT_GT},
    {"textlike", 0, TEXT_LIKE},      {"text_starts_with", 0, TEXT_STARTS_WITH},
};

const IndexClass INDEX_CLASS_TEXT = {.keys = text_keys,
                                     .search = text_search,
                                     .operators = text_operators,
                                     .n_operators = ARRAY_LEN(text_operators),
                                     .one_key = true};
