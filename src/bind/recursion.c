/*
 * bind/recursion.c: where a recursive WITH query may name itself.
 *
 * Key idea: each step sees only the rows of the step before. That gives the whole answer only if the query reads itself once, and where more rows
 * never take a result away. It is a matter of syntax alone, so it is looked at before anything is bound.
 */
#include "bind/bind_int.h"

typedef struct Search {
    Binder *b;
    Str name;
    bool judges;        /* false: references are only counted */
    const char *within; /* what forbids them here; NULL: nothing */
    uint32_t found;
} Search;

/* The children of one node. */
typedef struct Children {
    Search *s;
    const AstNode *parent;
} Children;

static Status search(Search *s, AstNode *node);

static const char *set_operation_forbids(const AstSelectStmt *q, const void *child)
{
    if (child != q->left && child != q->right) {
        return NULL;
    }
    if (q->op == AST_SETOP_EXCEPT && (q->all || child == q->right)) {
        return "EXCEPT";
    }
    return q->op == AST_SETOP_INTERSECT && q->all ? "INTERSECT" : NULL;
}

static bool may_be_missing(const AstJoinExpr *j, const AstNode *child)
{
    return (child == j->left && (j->kind == AST_JOIN_RIGHT || j->kind == AST_JOIN_FULL)) ||
           (child == j->right && (j->kind == AST_JOIN_LEFT || j->kind == AST_JOIN_FULL));
}

static const char *forbids(const AstNode *parent, const AstNode *child)
{
    switch (parent->tag) {
    case AST_SUB_LINK: return "a subquery";
    case AST_JOIN_EXPR: return may_be_missing((const AstJoinExpr *)parent, child) ? "an outer join" : NULL;
    case AST_SELECT_STMT: return set_operation_forbids((const AstSelectStmt *)parent, child);
    default: return NULL;
    }
}

static Status search_child(void *arg, AstNode *child)
{
    const Children *c = arg;
    const char *outer = c->s->within;
    c->s->within = outer != NULL ? outer : forbids(c->parent, child);
    Status st = search(c->s, child);
    c->s->within = outer;
    return st;
}

static Status reference(Search *s, const AstRangeVar *rv)
{
    if (rv->schema.p != NULL || !str_eq(rv->name, s->name)) {
        return ST_OK;
    }
    s->found++;
    if (!s->judges || (s->within == NULL && s->found == 1)) {
        return ST_OK;
    }
    return bind_error(s->b, rv->node.location, ST_INVALID_RECURSION,
                      "recursive reference to query \"%s\" must not appear %s %s", s->name.p,
                      s->within != NULL ? "within" : "more than", s->within != NULL ? s->within : "once");
}

/* Query number `at` of an inner WITH has the same name: ours is seen only up to there, and with RECURSIVE not at all. */
static Status search_until_hidden(Search *s, const AstWithClause *with, uint32_t at)
{
    for (uint32_t i = 0; i <= at && !with->recursive; i++) {
        TRY(search(s, with->ctes.items[i]));
    }
    return ST_OK;
}

static Status search(Search *s, AstNode *node)
{
    const AstWithClause *with = node->tag == AST_SELECT_STMT ? ((const AstSelectStmt *)node)->with : NULL;
    TRY(bind_deeper(s->b));
    if (node->tag == AST_RANGE_VAR) {
        return reference(s, (const AstRangeVar *)node);
    }
    for (uint32_t i = 0; with != NULL && i < with->ctes.count; i++) {
        if (str_eq(((const AstCommonTableExpr *)with->ctes.items[i])->name, s->name)) {
            return search_until_hidden(s, with, i);
        }
    }
    return ast_each_child(node, search_child, &(Children){s, node});
}

Status bind_recursion(Binder *b, const AstCommonTableExpr *c, bool *out_recursive)
{
    const AstSelectStmt *q = (const AstSelectStmt *)c->query;
    Search all = {.b = b, .name = c->name};
    Search base = {.b = b, .name = c->name, .judges = true, .within = "its non-recursive term"};
    Search step = {.b = b, .name = c->name, .judges = true};
    TRY(search(&all, c->query));
    if (all.found > 0) {
        if (c->query->tag != AST_SELECT_STMT || q->op != AST_SETOP_UNION) {
            return bind_error(
                b, c->node.location, ST_INVALID_RECURSION,
                "recursive query \"%s\" does not have the form non-recursive-term UNION [ALL] recursive-term",
                c->name.p);
        }
        TRY(search(&base, &q->left->node));
        TRY(search(&step, &q->right->node));
    }
    *out_recursive = all.found > 0;
    return ST_OK;
}
