/*
 * exec/method/methods.c: the built-in index methods. btree has code of its own, and the others are inverted indexes.
 */
#include "exec/method/methods.h"

#include "access/copy/tree_copy.h"
#include "catalog/upgrade/features.h"
#include "exec/nearest/nearest.h"
#include "exec/write/build.h"

static bool includes_columns(const Catalog *c, unsigned n_included)
{
    return n_included > 0 && feature_is_active(c, FEATURE_INDEX_PAYLOADS);
}

static Status copy_keys(Ctx *cx, const CatIndex *x, BTree *from, TidMap *moved, BTree *to)
{
    (void)x;
    return tid_map_is_empty(moved) ? ST_OK : tree_copy(cx, from, moved, to);
}

/* clang-format off */
const IndexOps BTREE_OPS = {.build = build_btree, .insert = write_btree, .copy = copy_keys,
                            .row_keys = btree_row_keys, .gets_payloads = includes_columns};
const IndexOps INVERTED_OPS = {.build = build_inverted, .insert = write_inverted, .copy = copy_keys,
                               .row_keys = inverted_row_keys, .search_ordered = nearest_in_inverted};

#define FILLFACTOR {"fillfactor", OPTION_INT, 10, 100}

const IndexMethod BUILTIN_METHODS[] = {
    {"btree", METHOD_BTREE, &BTREE_OPS, INDEX_OPTIONS(FILLFACTOR, {"deduplicate_items", OPTION_BOOL, 0, 1}),
     .can_order = true, .can_unique = true, .can_multi_col = true, .can_exclude = true, .can_include = true,
     .clusterable = true, .index_scan = true, .backward_scan = true, .search_nulls = true, .returnable = true},
    {"hash", METHOD_HASH, &INVERTED_OPS, INDEX_OPTIONS(FILLFACTOR),
     .can_exclude = true, .index_scan = true, .backward_scan = true},
    {"gist", METHOD_GIST, &INVERTED_OPS, INDEX_OPTIONS(FILLFACTOR, {"buffering", OPTION_CLEANUP, 0, 0}),
     .can_multi_col = true, .can_exclude = true, .can_include = true, .clusterable = true, .index_scan = true,
     .search_nulls = true, .returnable = true, .joint = true},
    {"gin", METHOD_GIN, &INVERTED_OPS,
     INDEX_OPTIONS({"fastupdate", OPTION_BOOL, 0, 1}, {"gin_pending_list_limit", OPTION_INT, 64, INT32_MAX}),
     .can_multi_col = true},
    {"brin", METHOD_BRIN, &INVERTED_OPS,
     INDEX_OPTIONS({"pages_per_range", OPTION_INT, 1, 131072}, {"autosummarize", OPTION_BOOL, 0, 1}),
     .can_multi_col = true, .search_nulls = true},
    {"spgist", METHOD_SPGIST, &INVERTED_OPS, INDEX_OPTIONS(FILLFACTOR),
     .can_exclude = true, .can_include = true, .index_scan = true, .search_nulls = true, .returnable = true},
    {0},
};
/* clang-format on */
