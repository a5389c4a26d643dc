/*
 * catalog/method/methods.c: the table of index methods.
 */
#include "catalog/method/method.h"
#include "types/extensions/extension.h"

/* clang-format off */
static const IndexMethod methods[] = {
    {"btree", METHOD_BTREE, 'i', .can_order = true, .can_unique = true, .can_multi_col = true, .can_exclude = true,
     .can_include = true, .clusterable = true, .index_scan = true, .backward_scan = true, .search_nulls = true,
     .returnable = true},
    {"hash", METHOD_HASH, 'H', .can_exclude = true, .index_scan = true, .backward_scan = true},
    {"gist", 783, 'G', .can_multi_col = true, .can_exclude = true, .can_include = true, .clusterable = true,
     .index_scan = true, .search_nulls = true, .returnable = true, .joint = true},
    {"gin", 2742, 'N', .can_multi_col = true},
    {"brin", 3580, 'B', .can_multi_col = true, .search_nulls = true},
    {"spgist", 4000, 'P', .can_exclude = true, .can_include = true, .index_scan = true, .search_nulls = true,
     .returnable = true},
    {"bloom", OID_BLOOM_METHOD, 'F', .can_multi_col = true},
};
/* clang-format on */

const IndexMethod *index_method(Oid oid)
{
    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        if (methods[i].oid == oid) {
            return &methods[i];
        }
    }
    return NULL;
}

const IndexMethod *index_method_named(Str name)
{
    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        if (str_eq(name, str_from(methods[i].name))) {
            return &methods[i];
        }
    }
    return NULL;
}
