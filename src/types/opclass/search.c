/*
 * types/opclass/search.c: the classes of tsvector and tsquery. A key is a lexeme and a zero byte.
 *
 * Positions and weights are not in the index, so the rows for a phrase or a weighted operand are tested again.
 */
#include "types/search/search.h"

#include "types/opclass/opclass.h"

static Str terminated(Str lexeme, char out_key[TS_LEXEME_BYTES_MAX + 1])
{
    ASSERT(lexeme.len <= TS_LEXEME_BYTES_MAX);
    if (lexeme.len > 0) {
        memcpy(out_key, lexeme.p, lexeme.len);
    }
    out_key[lexeme.len] = '\0';
    return (Str){out_key, lexeme.len + 1};
}

static KeyTest *has_lexeme(IndexSearch *s, Str lexeme)
{
    char key[TS_LEXEME_BYTES_MAX + 1];
    return key_equal(s, terminated(lexeme, key));
}

/* ---- tsvector ---- */

static Status vector_keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    char key[TS_LEXEME_BYTES_MAX + 1];
    const Str vector = strview_str(value);
    (void)t;
    for (uint32_t i = 0; i < ts_count(vector); i++) {
        index_keys_add(out_keys, terminated(ts_entry(vector, i).lexeme, key));
    }
    return ctx_work(fx->cx, vector.len);
}

/* Within a phrase, NOT speaks of one position, and so says nothing about the lexemes that a document has. */
static Status test_of_node(IndexSearch *s, const TsNode *node, bool in_phrase, KeyTest **out_test)
{
    KeyTest *left = NULL, *right = NULL;
    TRY(ts_descend(s->fx));
    if (node->kind == TS_OPERAND) {
        KeyTest *test = node->is_prefix ? key_prefix(s, node->lexeme) : has_lexeme(s, node->lexeme);
        *out_test = node->weights != 0 ? key_loose(test) : test;
        return ST_OK;
    }
    if (node->kind == TS_NOT && in_phrase) {
        *out_test = key_loose(key_test(s, KEY_ALL));
        return ST_OK;
    }
    in_phrase = in_phrase || node->kind == TS_PHRASE;
    TRY(test_of_node(s, node->right, in_phrase, &right));
    if (node->kind == TS_NOT) {
        *out_test = key_not(s, right);
        return ST_OK;
    }
    TRY(test_of_node(s, node->left, in_phrase, &left));
    KeyTest *both = key_add(key_add(key_test(s, node->kind == TS_OR ? KEY_OR : KEY_AND), left), right);
    *out_test = in_phrase ? key_loose(both) : both;
    return ST_OK;
}

static Status vector_search(IndexSearch *s, KeyTest **out_test)
{
    TsQuery query;
    TRY(ts_read_query(s->fx, strview_str(s->query), &query));
    s->exact = true;
    if (query.root == NULL) {
        *out_test = key_test(s, KEY_NONE);
        return ST_OK;
    }
    return test_of_node(s, query.root, false, out_test);
}

static const IndexOperator vector_operators[] = {{"ts_match_vq", 0, 0}, {"ts_match_qv", 1, 0}};

const IndexClass INDEX_CLASS_TSVECTOR = {.keys = vector_keys,
                                         .search = vector_search,
                                         .operators = vector_operators,
                                         .n_operators = ARRAY_LEN(vector_operators)};

/* ---- tsquery: one contains another if it has all of its lexemes ---- */

enum { QUERY_CONTAINS, QUERY_CONTAINED };

static Status query_keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    char key[TS_LEXEME_BYTES_MAX + 1];
    TsQuery query;
    (void)t;
    TRY(ts_read_query(fx, strview_str(value), &query));
    for (uint32_t i = 0; i < query.n_operands; i++) {
        index_keys_add(out_keys, terminated(query.operands[i]->lexeme, key));
    }
    return ST_OK;
}

static Status query_search(IndexSearch *s, KeyTest **out_test)
{
    TsQuery query;
    TRY(ts_read_query(s->fx, strview_str(s->query), &query));
    KeyTest *test = key_test(s, s->strategy == QUERY_CONTAINS ? KEY_AND : KEY_OR);
    for (uint32_t i = 0; i < query.n_operands; i++) {
        key_add(test, has_lexeme(s, query.operands[i]->lexeme));
    }
    *out_test = s->strategy == QUERY_CONTAINS ? test : key_add(test, key_test(s, KEY_KEYLESS));
    return ST_OK;
}

static const IndexOperator query_operators[] = {
    {"tsq_mcontains", 0, QUERY_CONTAINS},
    {"tsq_mcontains", 1, QUERY_CONTAINED},
    {"tsq_mcontained", 0, QUERY_CONTAINED},
    {"tsq_mcontained", 1, QUERY_CONTAINS},
};

const IndexClass INDEX_CLASS_TSQUERY = {.keys = query_keys,
                                        .search = query_search,
                                        .operators = query_operators,
                                        .n_operators = ARRAY_LEN(query_operators)};
const IndexOption SIGNATURE_OPTIONS[] = {{"siglen", OPTION_INT, 1, 2024}, {0}};
