/*
 * types/extensions/ltree/index.c: gist_ltree_ops and gist__ltree_ops. The key of a path is its text and a zero byte.
 *
 * So the descendants of a path are one run of keys, and its ancestors are one look-up each. A pattern helps as far as
 * it fixes the first labels.
 */
#include "types/extensions/ltree/ltree.h"

/* The strategies: what the indexed path is to a path of the query. With a pattern either one means a match. */
enum { IS_ANCESTOR, IS_DESCENDANT };

static Status array_keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    (void)t;
    const ValueType ltree = value_type_of(OID_LTREE);
    ArrayView paths;
    array_view(value, &paths);
    for (uint32_t i = 0; i < paths.n; i++) {
        StrView path;
        if (!array_is_null(&paths, i)) {
            array_element(&paths, i, &path);
            index_keys_add_value(out_keys, &ltree, &path);
            TRY(ctx_work(fx->cx, path.len + WORK_CACHE_MISS));
        }
    }
    return ST_OK;
}

static void add_path(IndexSearch *s, Str path, KeyTest *any)
{
    const ValueType ltree = value_type_of(OID_LTREE);
    const StrView view = strview_make(path.p, (uint32_t)path.len);
    key_add(any, key_equal_value(s, &ltree, &view));
}

static Status add_ancestors(IndexSearch *s, Str path, KeyTest *any)
{
    for (size_t len = 0; len <= path.len; len++) {
        if (len == 0 || len == path.len || path.p[len] == '.') {
            add_path(s, (Str){path.p, len}, any);
            TRY(ctx_work(s->fx->cx, len + WORK_CACHE_MISS));
        }
    }
    return ST_OK;
}

static Status add_descendants(IndexSearch *s, Str path, KeyTest *any)
{
    if (path.len == 0) {
        key_add(any, key_test(s, KEY_ALL));
        return ST_OK;
    }
    char *prefix = arena_strndup(s->fx->arena, path.p, path.len);
    if (prefix == NULL) {
        return ctx_nomem(s->fx->cx, path.len);
    }
    prefix[path.len] = '.';
    add_path(s, path, any);
    key_add(any, key_prefix(s, (Str){prefix, path.len + 1}));
    return ctx_work(s->fx->cx, path.len + WORK_CACHE_MISS);
}

static Status add_matches(IndexSearch *s, Oid type, Str query, KeyTest *any)
{
    if (type == OID_LTREE) {
        return s->strategy == IS_ANCESTOR ? add_ancestors(s, query, any) : add_descendants(s, query, any);
    }
    return add_descendants(s, type == OID_LQUERY ? lquery_prefix(query) : STR_LIT(""), any);
}

static Status search(IndexSearch *s, KeyTest **out_test)
{
    const Oid element = type_element(s->query_type->oid);
    ArrayView queries;
    if (s->strategy < 0) {
        return scalar_class_search(s, out_test);
    }
    *out_test = key_test(s, KEY_OR);
    if (element == 0) {
        return add_matches(s, s->query_type->oid, strview_str(s->query), *out_test);
    }
    array_view(s->query, &queries);
    for (uint32_t i = 0; i < queries.n; i++) {
        const Str query = array_string(&queries, i);
        TRY(query.p != NULL ? add_matches(s, element, query, *out_test) : ST_OK);
    }
    return ST_OK;
}

static const IndexOperator operators[] = {
    {"ltree_ancestor", 0, IS_ANCESTOR},
    {"ltree_ancestor", 1, IS_DESCENDANT},
    {"ltree_matches", 0, IS_DESCENDANT},
    {"ltree_matches", 1, IS_ANCESTOR},
};

const IndexClass INDEX_CLASS_LTREE = {.keys = scalar_class_keys,
                                      .search = search,
                                      .operators = operators,
                                      .n_operators = ARRAY_LEN(operators),
                                      .one_key = true,
                                      .compares = true};
const IndexClass INDEX_CLASS_LTREE_ARRAY = {
    .keys = array_keys, .search = search, .operators = operators, .n_operators = ARRAY_LEN(operators)};
