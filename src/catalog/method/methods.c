/*
 * catalog/method/methods.c: the table of index methods.
 */
#include <stdlib.h>

#include "base/try.h"
#include "catalog/method/method.h"
#include "types/array/array.h"
#include "types/extensions/bloom/bloom.h"
#include "types/extensions/pgvector/embedding.h"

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
    {"hnsw", OID_HNSW_METHOD, 'W', .index_scan = true, .is_vector = true},
    {"ivfflat", OID_IVFFLAT_METHOD, 'V', .index_scan = true, .is_vector = true},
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

Status index_option(Ctx *cx, CatView *v, Oid index, const char *name, uint32_t *io_value)
{
    const HeapValue key = cat_oid(index);
    const size_t len = strlen(name);
    ArrayView options = {0};
    CatRow row;
    TRY(cat_find_one(cx, v, pg_class_oid_index, &key, 1, &row));
    if (row.values != NULL && row.values[pg_class_reloptions].state == HEAP_PRESENT) {
        array_view((const StrView *)(const void *)&row.values[pg_class_reloptions].view, &options);
    }
    for (uint32_t i = 0; i < options.n; i++) {
        StrView option;
        array_element(&options, i, &option);
        const char *text = arena_strndup(cx->arena, strview_ptr(&option), option.len);
        if (text == NULL) {
            return ctx_nomem(cx, option.len);
        }
        if (strncmp(text, name, len) == 0 && text[len] == '=') {
            *io_value = (uint32_t)strtoul(text + len + 1, NULL, 10);
        }
    }
    return ST_OK;
}
