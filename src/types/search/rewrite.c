/*
 * types/search/rewrite.c: ts_rewrite, which replaces a part of a tsquery by another query.
 *
 * AND and OR are associative and commutative, so "a & c" occurs in "a & b & c". To find it, a chain of one of these
 * operators becomes a single term whose operands are sorted. The order, and the way in which a chain is nested again,
 * are PostgreSQL's, because they show in the text of the result.
 */
#include <stdlib.h>

#include "types/search/search.h"

typedef struct Term Term;
typedef TS_LIST(Term) Terms;
struct Term {
    const TsNode *node; /* gives the kind, and the lexeme or the distance */
    Terms operands;     /* of an operator, from right to left until they are sorted */
    int32_t checksum;   /* of the lexeme */
    bool is_substitute; /* it is not searched for the target */
};

typedef struct Rule {
    Term target;
    const TsNode *substitute; /* NULL: the target is removed */
} Rule;

static bool is_commutative(const TsNode *node)
{
    return node->kind == TS_AND || node->kind == TS_OR;
}

/* ---- from a tree to terms ---- */

static Status make_term(FnCtx *fx, const TsNode *node, bool joins_chains, Term *out);

static Status add_operand(FnCtx *fx, const TsNode *node, bool joins_chains, Term *parent)
{
    Term operand;
    TRY(ts_descend(fx));
    if (joins_chains && is_commutative(node) && node->kind == parent->node->kind) {
        TRY(add_operand(fx, node->right, joins_chains, parent));
        return add_operand(fx, node->left, joins_chains, parent);
    }
    TRY(make_term(fx, node, joins_chains, &operand));
    return TS_ADD(fx, &parent->operands, operand);
}

static Status make_term(FnCtx *fx, const TsNode *node, bool joins_chains, Term *out)
{
    *out = (Term){.node = node};
    if (node->kind == TS_OPERAND) {
        out->checksum = (int32_t)ts_checksum(node->lexeme);
        return ST_OK;
    }
    TRY(add_operand(fx, node->right, joins_chains, out));
    return node->kind != TS_NOT ? add_operand(fx, node->left, joins_chains, out) : ST_OK;
}

/* ---- order ---- */

static int descending(int64_t a, int64_t b)
{
    return (a < b) - (a > b);
}

/* Weights and the mark of a prefix do not count. It needs less stack than make_term, which checks the depth. */
static int compare_terms(const void *left, const void *right)
{
    const Term *a = left, *b = right;
    int order = descending(a->node->kind, b->node->kind);
    if (order == 0 && a->node->kind == TS_OPERAND) {
        order = descending(a->checksum, b->checksum);
        return order != 0 ? order : str_cmp(a->node->lexeme, b->node->lexeme);
    }
    order = order != 0 ? order : descending(a->operands.n, b->operands.n);
    for (uint32_t i = 0; order == 0 && i < a->operands.n; i++) {
        order = compare_terms(&a->operands.v[i], &b->operands.v[i]);
    }
    return order != 0 ? order : descending(a->node->distance, b->node->distance);
}

static Status sort_term(FnCtx *fx, Term *term)
{
    TRY(ts_descend(fx));
    for (uint32_t i = 0; i < term->operands.n; i++) {
        TRY(sort_term(fx, &term->operands.v[i]));
    }
    if (is_commutative(term->node)) {
        qsort(term->operands.v, term->operands.n, sizeof(Term), compare_terms);
    }
    return ST_OK;
}

static Status read_sorted(FnCtx *fx, Str value, Term *out)
{
    TsQuery query;
    TRY(ts_read_query(fx, value, &query));
    ASSERT(query.root != NULL);
    TRY(make_term(fx, query.root, true, out));
    return sort_term(fx, out);
}

/* ---- replacing: a removed term has no node ---- */

static Status make_substitute(FnCtx *fx, const Rule *rule, Term *out)
{
    *out = (Term){0};
    if (rule->substitute != NULL) {
        TRY(make_term(fx, rule->substitute, false, out));
    }
    out->is_substitute = true;
    return ST_OK;
}

/* Returns whether all of `wanted` are among `terms`. Both are sorted. */
static bool includes(const Terms *terms, const Terms *wanted)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < terms->n && found < wanted->n; i++) {
        found += compare_terms(&terms->v[i], &wanted->v[found]) == 0;
    }
    return found == wanted->n;
}

/* Replaces those operands of a chain that make up the target, which is a shorter chain of the same operator. */
static Status replace_operands(FnCtx *fx, const Rule *rule, Term *chain)
{
    const Terms *wanted = &rule->target.operands;
    Terms *operands = &chain->operands;
    uint32_t found = 0, kept = 0;
    for (uint32_t i = 0; i < operands->n; i++) {
        if (found < wanted->n && compare_terms(&operands->v[i], &wanted->v[found]) == 0) {
            found++;
        } else {
            operands->v[kept++] = operands->v[i];
        }
    }
    ASSERT(found == wanted->n && kept < operands->n);
    TRY(make_substitute(fx, rule, &operands->v[kept]));
    operands->n = kept + (rule->substitute != NULL);
    return sort_term(fx, chain);
}

static Status replace(FnCtx *fx, const Rule *rule, Term *term)
{
    Terms *operands = &term->operands;
    TRY(ts_descend(fx));
    if (term->is_substitute) {
        return ST_OK;
    }
    if (compare_terms(term, &rule->target) == 0) {
        return make_substitute(fx, rule, term);
    }
    if (term->node->kind == TS_OPERAND) {
        return ST_OK;
    }
    if (is_commutative(term->node) && term->node->kind == rule->target.node->kind &&
        includes(operands, &rule->target.operands)) {
        TRY(replace_operands(fx, rule, term));
    }
    uint32_t kept = 0;
    for (uint32_t i = 0; i < operands->n; i++) {
        TRY(replace(fx, rule, &operands->v[i]));
        operands->v[kept] = operands->v[i];
        kept += operands->v[i].node != NULL;
    }
    operands->n = kept;
    if (kept == 0) {
        *term = (Term){0};
    } else if (kept == 1 && term->node->kind != TS_NOT) {
        *term = operands->v[0];
    }
    return ST_OK;
}

/* ---- from terms to a tree ---- */

/* The first two operands of a chain are the innermost. The others follow from the last one backwards. */
static Status make_tree(FnCtx *fx, const Term *term, const TsNode **out)
{
    const Terms *operands = &term->operands;
    TsNode node = *term->node;
    TRY(ts_descend(fx));
    if (node.kind == TS_OPERAND) {
        *out = term->node;
        return ST_OK;
    }
    TRY(make_tree(fx, &operands->v[0], &node.right));
    if (node.kind != TS_NOT) {
        TRY(make_tree(fx, &operands->v[1], &node.left));
    }
    TRY(ts_new_node(fx, node, out));
    for (uint32_t i = operands->n - 1; i > 1; i--) {
        node.right = *out;
        TRY(make_tree(fx, &operands->v[i], &node.left));
        TRY(ts_new_node(fx, node, out));
    }
    return ST_OK;
}

static Status write_term(FnCtx *fx, const Term *term, Str *out)
{
    const TsNode *root = NULL;
    if (term->node != NULL) {
        TRY(make_tree(fx, term, &root));
    }
    return ts_make_query(fx, root, out);
}

Status ts_sort_query(FnCtx *fx, Str query, Str *out)
{
    Term term = {0};
    if (ts_count(query) > 0) {
        TRY(read_sorted(fx, query, &term));
    }
    return write_term(fx, &term, out);
}

Status ts_rewrite(FnCtx *fx, Str query, Str target, Str substitute, Str *out)
{
    Term term;
    Rule rule;
    TsQuery replacement;
    if (ts_count(query) == 0 || ts_count(target) == 0) {
        *out = query;
        return ST_OK;
    }
    TRY(read_sorted(fx, query, &term));
    TRY(read_sorted(fx, target, &rule.target));
    TRY(ts_read_query(fx, substitute, &replacement));
    rule.substitute = replacement.root;
    TRY(replace(fx, &rule, &term));
    return write_term(fx, &term, out);
}
