/*
 * types/opclass/jsonb.c: the two classes of jsonb.
 *
 * Each scalar of a document has a key: a tag, 32 bits of the hash of the scalar, and 32 bits of the hash of the object
 * keys that lead to it. Arrays add nothing to a path. The scalar comes first, so that a prefix finds it under any path.
 * jsonb_ops also has a key for each text that `?` finds: a tag, the text and a zero byte.
 */
#include "types/array/array.h"
#include "types/jsonb/path.h"
#include "types/opclass/opclass.h"
#include "types/search/search.h"

enum { TAG_SCALAR = 's', TAG_NAME = 'n', SCALAR_PREFIX_BYTES = 5, SCALAR_KEY_BYTES = 9 };
enum { JSONB_CONTAINS, JSONB_HAS, JSONB_HAS_ANY, JSONB_HAS_ALL, JSONB_PATH_EXISTS, JSONB_PATH_MATCHES };

/* ---- keys ---- */

/* 1.0 has the hash of 1. */
static Status hash_number(FnCtx *fx, Str value, uint64_t *out_hash)
{
    int64_t integer = 0;
    Num number;
    if (jsonb_form(value) == JSONB_INTEGER) {
        integer = jsonb_integer(value);
    } else {
        TRY(jsonb_number(fx, value, &number));
        if (num_min_scale(&number) > 0 || !num_to_i64(&number, &integer)) {
            const uint64_t seed = (uint64_t)(uint32_t)number.weight << 8 | (uint64_t)number.kind;
            *out_hash = index_hash(seed, (Str){(const char *)number.limbs, number.n * sizeof *number.limbs});
            return ST_OK;
        }
    }
    *out_hash = index_hash(JSONB_INTEGER, (Str){(const char *)&integer, sizeof integer});
    return ST_OK;
}

static Status scalar_key(FnCtx *fx, Str value, uint64_t path, char out_key[SCALAR_KEY_BYTES])
{
    uint64_t hash = 0;
    if (jsonb_is_number(value)) {
        TRY(hash_number(fx, value, &hash));
    } else {
        hash = index_hash(jsonb_form(value), jsonb_string(value));
    }
    out_key[0] = TAG_SCALAR;
    store_u32(out_key + 1, (uint32_t)hash);
    store_u32(out_key + SCALAR_PREFIX_BYTES, (uint32_t)path);
    return ctx_work(fx->cx, WORK_CACHE_MISS + value.len);
}

/* Where the keys of a document go: into a row's, or into the AND that a contained document makes. */
typedef struct KeySink {
    IndexKeys *keys;
    IndexSearch *search;
    KeyTest *all;
} KeySink;

static void put_key(const KeySink *sink, Str key)
{
    if (sink->keys != NULL) {
        index_keys_add(sink->keys, key);
    } else {
        key_add(sink->all, key_equal(sink->search, key));
    }
}

static Status put_scalars(FnCtx *fx, Str document, const KeySink *sink)
{
    char key[SCALAR_KEY_BYTES];
    uint64_t paths[JSONB_DEPTH_MAX + 2]; /* of the containers that are open, by the depth of their members */
    JsonbWalk walk;
    paths[0] = 0;
    for (jsonb_walk(&walk, document); jsonb_walk_next(&walk);) {
        if (walk.value.p == NULL) {
            continue;
        }
        const uint64_t path = walk.key.p != NULL ? index_hash(paths[walk.depth], walk.key) : paths[walk.depth];
        if (jsonb_is_container(walk.value)) {
            paths[walk.depth + 1] = path;
        } else {
            TRY(scalar_key(fx, walk.value, path, key));
            put_key(sink, (Str){key, sizeof key});
        }
    }
    return ST_OK;
}

static Status name_key(FnCtx *fx, Str name, Str *out_key)
{
    char *key = arena_alloc(fx->arena, name.len + 2);
    if (key == NULL) {
        return ctx_nomem(fx->cx, name.len);
    }
    key[0] = TAG_NAME;
    memcpy(key + 1, name.p, name.len);
    key[name.len + 1] = '\0';
    *out_key = (Str){key, name.len + 2};
    return ctx_work(fx->cx, WORK_CACHE_MISS + name.len);
}

static Status put_name(FnCtx *fx, Str name, const KeySink *sink)
{
    Str key = {0};
    TRY(name_key(fx, name, &key));
    put_key(sink, key);
    return ST_OK;
}

static Status put_names(FnCtx *fx, Str document, const KeySink *sink)
{
    if (!jsonb_is_container(document)) {
        return jsonb_form(document) == JSONB_STRING ? put_name(fx, jsonb_string(document), sink) : ST_OK;
    }
    const JsonbList list = jsonb_list(document);
    for (uint32_t i = 0; i < list.n; i++) {
        const Str first = jsonb_key(&list, i); /* of an array, the element */
        if (list.n_keys > 0 || jsonb_form(first) == JSONB_STRING) {
            TRY(put_name(fx, list.n_keys > 0 ? first : jsonb_string(first), sink));
        }
    }
    return ST_OK;
}

static Status path_class_keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    (void)t;
    return put_scalars(fx, strview_str(value), &(KeySink){.keys = out_keys});
}

static Status default_class_keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    TRY(path_class_keys(fx, t, value, out_keys));
    return put_names(fx, strview_str(value), &(KeySink){.keys = out_keys});
}

/* ---- jsonpath: what must be in a document for a path to have items, or for a predicate to be true ---- */

/* Where the items of a chain are in the document. */
typedef struct Place {
    enum { PLACE_KNOWN, PLACE_SOMEWHERE, PLACE_COMPUTED } kind;
    uint64_t path;
} Place;

static Status test_of_predicate(IndexSearch *s, const PathNode *node, Place current, KeyTest **out_test);

/* Adds the conditions of the chain's filters to `all`. */
static Status follow_chain(IndexSearch *s, const PathNode *chain, Place current, KeyTest *all, Place *out_place)
{
    Place place =
        chain->op == PATH_CURRENT ? current : (Place){.kind = chain->op == PATH_ROOT ? PLACE_KNOWN : PLACE_COMPUTED};
    for (const PathNode *node = chain->next; node != NULL && place.kind != PLACE_COMPUTED; node = node->next) {
        KeyTest *filter = NULL;
        switch (node->op) {
        case PATH_KEY: place.path = index_hash(place.path, node->text); break;
        case PATH_INDEXES:
        case PATH_ANY_INDEX: break;
        case PATH_ANY_KEY:
        case PATH_DESCENDANTS: place.kind = PLACE_SOMEWHERE; break;
        case PATH_FILTER:
            TRY(test_of_predicate(s, node->left, place, &filter));
            key_add(all, filter);
            break;
        default: place.kind = PLACE_COMPUTED; break;
        }
    }
    *out_place = place;
    return ST_OK;
}

static bool is_literal(const PathNode *chain)
{
    return chain->op == PATH_LITERAL && chain->next == NULL;
}

static Status add_equality(IndexSearch *s, const PathNode *node, Place current, KeyTest *all)
{
    char key[SCALAR_KEY_BYTES];
    Place place = current;
    const PathNode *literal = is_literal(node->left) ? node->left : node->right;
    TRY(follow_chain(s, literal == node->left ? node->right : node->left, current, all, &place));
    if (is_literal(literal) && place.kind != PLACE_COMPUTED) {
        TRY(scalar_key(s->fx, literal->text, place.path, key));
        key_add(all, place.kind == PLACE_KNOWN ? key_equal(s, (Str){key, sizeof key})
                                               : key_prefix(s, (Str){key, SCALAR_PREFIX_BYTES}));
    }
    return ST_OK;
}

static Status test_of_predicate(IndexSearch *s, const PathNode *node, Place current, KeyTest **out_test)
{
    KeyTest *left = NULL, *right = NULL;
    TRY(ts_descend(s->fx));
    *out_test = key_test(s, node->op == PATH_OR && node->next == NULL ? KEY_OR : KEY_AND);
    if (node->next != NULL) { /* the predicate's value is worked on further */
        return ST_OK;
    }
    switch (node->op) {
    case PATH_AND:
    case PATH_OR:
        TRY(test_of_predicate(s, node->left, current, &left));
        TRY(test_of_predicate(s, node->right, current, &right));
        key_add(key_add(*out_test, left), right);
        return ST_OK;
    case PATH_EQUAL: return add_equality(s, node, current, *out_test);
    case PATH_EXISTS: return follow_chain(s, node->left, current, *out_test, &current);
    default: return ST_OK;
    }
}

static Status search_path(IndexSearch *s, KeyTest **out_test)
{
    Path path = {0};
    Place place = {.kind = PLACE_COMPUTED};
    Status st = path_parse(s->fx, strview_str(s->query), &path);
    if (st == ST_OK && s->strategy == JSONB_PATH_MATCHES) {
        st = test_of_predicate(s, path.chain, place, out_test);
    } else if (st == ST_OK) {
        *out_test = key_test(s, KEY_AND);
        st = follow_chain(s, path.chain, place, *out_test, &place);
    }
    path_done(&path);
    return st;
}

/* ---- the operators ---- */

static Status path_class_search(IndexSearch *s, KeyTest **out_test)
{
    if (s->strategy != JSONB_CONTAINS) {
        return search_path(s, out_test);
    }
    *out_test = key_test(s, KEY_AND);
    return put_scalars(s->fx, strview_str(s->query), &(KeySink){.search = s, .all = *out_test});
}

/* A member without scalars, as in {"a": {}}, is found by its name. */
static Status search_contained(IndexSearch *s, KeyTest **out_test)
{
    TRY(path_class_search(s, out_test));
    const KeySink sink = {.search = s, .all = *out_test};
    return sink.all->n_parts == 0 ? put_names(s->fx, strview_str(s->query), &sink) : ST_OK;
}

static Status search_names(IndexSearch *s, KeyTest **out_test)
{
    ArrayView names;
    const KeySink sink = {.search = s, .all = key_test(s, s->strategy == JSONB_HAS_ANY ? KEY_OR : KEY_AND)};
    s->exact = true;
    *out_test = sink.all;
    if (s->strategy == JSONB_HAS) {
        return put_name(s->fx, strview_str(s->query), &sink);
    }
    array_view(s->query, &names);
    for (uint32_t i = 0; i < names.n; i++) {
        StrView name;
        if (!array_is_null(&names, i)) {
            array_element(&names, i, &name);
            TRY(put_name(s->fx, strview_str(&name), &sink));
        }
    }
    return ST_OK;
}

static Status default_class_search(IndexSearch *s, KeyTest **out_test)
{
    return s->strategy == JSONB_CONTAINS  ? search_contained(s, out_test)
           : s->strategy <= JSONB_HAS_ALL ? search_names(s, out_test)
                                          : search_path(s, out_test);
}

enum { PATH_CLASS_OPERATORS = 4 }; /* the first ones */
static const IndexOperator operators[] = {
    {"jsonb_contains", 0, JSONB_CONTAINS},
    {"jsonb_contained", 1, JSONB_CONTAINS},
    {"jsonb_path_exists_opr", 0, JSONB_PATH_EXISTS},
    {"jsonb_path_match_opr", 0, JSONB_PATH_MATCHES},
    {"jsonb_exists", 0, JSONB_HAS},
    {"jsonb_exists_any", 0, JSONB_HAS_ANY},
    {"jsonb_exists_all", 0, JSONB_HAS_ALL},
};

const IndexClass INDEX_CLASS_JSONB = {.keys = default_class_keys,
                                      .search = default_class_search,
                                      .operators = operators,
                                      .n_operators = ARRAY_LEN(operators)};
const IndexClass INDEX_CLASS_JSONB_PATH = {
    .keys = path_class_keys, .search = path_class_search, .operators = operators, .n_operators = PATH_CLASS_OPERATORS};
