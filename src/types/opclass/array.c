/*
 * types/opclass/array.c: the class of arrays. The keys of an array are its elements that are not NULL.
 */
#include "types/array/array.h"

#include "base/try.h"
#include "base/work.h"
#include "types/opclass/opclass.h"
#include "types/text/collator.h"

enum { ARRAY_OVERLAPS, ARRAY_CONTAINS, ARRAY_CONTAINED, ARRAY_EQUALS };

/* Only equality matters, and under a deterministic collation the bytes of a text decide that. */
static ValueType element_type(const ValueType *column, const ArrayView *array)
{
    ValueType t = type_of_elements(column, array->elem);
    t.collator = collator_is_deterministic(t.collator) ? NULL : t.collator;
    return t;
}

static Status array_keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    ArrayView array;
    array_view(value, &array);
    const ValueType type = element_type(t, &array);
    for (uint32_t i = 0; i < array.n; i++) {
        uint64_t element[2] VALUE_ALIGNED;
        TRY(ctx_work(fx->cx, WORK_CACHE_MISS));
        if (!array_is_null(&array, i)) {
            array_element(&array, i, element);
            index_keys_add_value(out_keys, &type, element);
        }
    }
    return ST_OK;
}

static Status array_search(IndexSearch *s, KeyTest **out_test)
{
    ArrayView array;
    bool any = false;
    array_view(s->query, &array);
    const ValueType type = element_type(s->column, &array);
    KeyTest *test = key_test(s, s->strategy == ARRAY_CONTAINS || s->strategy == ARRAY_EQUALS ? KEY_AND : KEY_OR);
    for (uint32_t i = 0; i < array.n; i++) {
        uint64_t element[2] VALUE_ALIGNED;
        TRY(ctx_work(s->fx->cx, WORK_NODE));
        if (!array_is_null(&array, i)) {
            array_element(&array, i, element);
            key_add(test, key_equal_value(s, &type, element));
            any = true;
        } else if (s->strategy == ARRAY_CONTAINS) { /* no array contains a NULL */
            key_add(test, key_test(s, KEY_NONE));
        }
    }
    if (s->strategy == ARRAY_CONTAINED || (s->strategy == ARRAY_EQUALS && !any)) {
        key_add(test, key_test(s, KEY_KEYLESS));
    }
    s->exact = s->strategy == ARRAY_OVERLAPS || s->strategy == ARRAY_CONTAINS;
    *out_test = test;
    return ST_OK;
}

static const IndexOperator operators[] = {
    {"arrayoverlap", 0, ARRAY_OVERLAPS},    {"arrayoverlap", 1, ARRAY_OVERLAPS},
    {"arraycontains", 0, ARRAY_CONTAINS},   {"arraycontains", 1, ARRAY_CONTAINED},
    {"arraycontained", 0, ARRAY_CONTAINED}, {"arraycontained", 1, ARRAY_CONTAINS},
    {"array_eq", 0, ARRAY_EQUALS},          {"array_eq", 1, ARRAY_EQUALS},
};

const IndexClass INDEX_CLASS_ARRAY = {
    .keys = array_keys, .search = array_search, .operators = operators, .n_operators = ARRAY_LEN(operators)};
