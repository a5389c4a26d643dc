/*
 * types/search/query_fn.c: the SQL functions and operators of tsquery, and those that make one from a text.
 */
#include "types/search/search.h"

/* An empty query leaves the other one as it is. */
static Status join(TsCall *c, TsKind kind, int32_t distance)
{
    TsQuery left, right;
    TRY(ts_check_distance(c->fx, distance));
    TRY(ts_read_query(c->fx, ts_arg(c, 0), &left));
    TRY(ts_read_query(c->fx, ts_arg(c, 1), &right));
    if (left.root == NULL || right.root == NULL) {
        c->result = ts_arg(c, left.root == NULL);
        return ST_OK;
    }
    const TsNode root = {.kind = kind, .distance = (uint16_t)distance, .left = left.root, .right = right.root};
    return ts_make_query(c->fx, &root, &c->result);
}

TS_FUNCTION(both)
{
    return join(c, TS_AND, 0);
}

TS_FUNCTION(either)
{
    return join(c, TS_OR, 0);
}

TS_FUNCTION(followed)
{
    return join(c, TS_PHRASE, c->fx->call->nargs == 3 ? ts_int_arg(c, 2) : 1);
}

TS_FUNCTION(negated)
{
    TsQuery query;
    TRY(ts_read_query(c->fx, ts_arg(c, 0), &query));
    const TsNode root = {.kind = TS_NOT, .right = query.root};
    return ts_make_query(c->fx, query.root != NULL ? &root : NULL, &c->result);
}

/* What is left of a node if each negation counts as true; NULL = true. */
static Status drop_negations(FnCtx *fx, const TsNode *node, const TsNode **out)
{
    TsNode rest = *node;
    TRY(ts_descend(fx));
    if (node->kind == TS_OPERAND || node->kind == TS_NOT) {
        *out = node->kind == TS_OPERAND ? node : NULL;
        return ST_OK;
    }
    TRY(drop_negations(fx, node->left, &rest.left));
    TRY(drop_negations(fx, node->right, &rest.right));
    if (rest.left != NULL && rest.right != NULL) {
        return ts_new_node(fx, rest, out);
    }
    *out = node->kind == TS_OR ? NULL : rest.left != NULL ? rest.left : rest.right;
    return ST_OK;
}

TS_FUNCTION(query_tree)
{
    TsQuery query;
    const TsNode *rest = NULL;
    StrBuf text;
    TRY(ts_read_query(c->fx, ts_arg(c, 0), &query));
    TRY(query.root != NULL ? drop_negations(c->fx, query.root, &rest) : ST_OK);
    strbuf_init(&text, c->fx->cx->budget);
    strbuf_puts(&text, query.root != NULL && rest == NULL ? "T" : "");
    return ts_give_text(c, ts_put_query(c->fx, rest, &text), &text);
}

/* Does one query have all the lexemes of the other? */
static Status contains(TsCall *c, unsigned outer_arg)
{
    TsQuery outer, inner;
    TsWords words = {0};
    Str lexemes = {0};
    bool has_all = true;
    TRY(ts_read_query(c->fx, ts_arg(c, outer_arg), &outer));
    TRY(ts_read_query(c->fx, ts_arg(c, 1 - outer_arg), &inner));
    for (uint32_t i = 0; i < outer.n_operands; i++) {
        TRY(TS_ADD(c->fx, &words, (TsWord){.lexeme = outer.operands[i]->lexeme}));
    }
    TRY(ts_make_vector(c->fx, &words, TS_POSITIONS_MAX, &lexemes));
    for (uint32_t i = 0; i < inner.n_operands && has_all; i++) {
        const TsRange found = ts_find(lexemes, inner.operands[i]->lexeme, false);
        has_all = found.to > found.from;
    }
    *(uint8_t *)c->fixed = has_all;
    return ST_OK;
}

TS_FUNCTION(contains)
{
    return contains(c, 0);
}

TS_FUNCTION(contained)
{
    return contains(c, 1);
}

TS_FUNCTION(rewrite)
{
    return ts_rewrite(c->fx, ts_arg(c, 0), ts_arg(c, 1), ts_arg(c, 2), &c->result);
}

static Status from_text(TsCall *c, TsSyntax syntax)
{
    const TsLanguage *language = NULL;
    unsigned text_arg = 0;
    TRY(ts_call_language(c, &language, &text_arg));
    return ts_parse_query(c, language, syntax, ts_arg(c, text_arg), &c->result);
}

TS_FUNCTION(from_operators)
{
    return from_text(c, TS_SYNTAX_OPERATORS);
}

TS_FUNCTION(from_plain)
{
    return from_text(c, TS_SYNTAX_PLAIN);
}

TS_FUNCTION(from_phrase)
{
    return from_text(c, TS_SYNTAX_PHRASE);
}

TS_FUNCTION(from_web)
{
    return from_text(c, TS_SYNTAX_WEB);
}

TS_FUNCTION(send)
{
    StrBuf bytes;
    strbuf_init(&bytes, c->fx->cx->budget);
    return ts_give_text(c, TSQUERY_OPS.send(c->fx, NULL, vec_at(c->args[0], c->row), &bytes), &bytes);
}

KERNEL1(k_count_nodes, StrView, int32_t, r = (int32_t)ts_count(strview_str(&a));)
TS_ORDER_KERNELS(TSQUERY_OPS)

KERNEL_LIST(search_query_kernel_list, TS_ORDER_ROWS("tsquery"), K("tsquerysend", k_send), K("tsquery_and", k_both),
            K("tsquery_or", k_either), K("tsquery_phrase", k_followed), K("tsquery_phrase_distance", k_followed),
            K("tsquery_not", k_negated), K("tsquery_numnode", k_count_nodes), K("tsquerytree", k_query_tree),
            K("tsq_mcontains", k_contains), K("tsq_mcontained", k_contained),
            K("tsquery_rewrite", k_rewrite, .since_format = 7), TS_CONFIG_ROWS("to_tsquery", k_from_operators),
            TS_CONFIG_ROWS("plainto_tsquery", k_from_plain), TS_CONFIG_ROWS("phraseto_tsquery", k_from_phrase),
            TS_CONFIG_ROWS("websearch_to_tsquery", k_from_web))
