/*
 * bind/recursion.c: where a recursive WITH query may name itself, and in which order those of one WITH are bound.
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

static const AstWithClause *with_of(const AstNode *node)
{
    switch (node->tag) {
    case AST_SELECT_STMT: return ((const AstSelectStmt *)node)->with;
    case AST_INSERT_STMT: return ((const AstInsertStmt *)node)->with;
    case AST_UPDATE_STMT: return ((const AstUpdateStmt *)node)->with;
    case AST_DELETE_STMT: return ((const AstDeleteStmt *)node)->with;
    case AST_MERGE_STMT: return ((const AstMergeStmt *)node)->with;
    default: return NULL;
    }
}

static Status search(Search *s, AstNode *node)
{
    const AstWithClause *with = with_of(node);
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

static Status check_clauses(Binder *b, const AstSelectStmt *q)
{
    const AstNode *order = q->order_by.count > 0 ? ((const AstSortBy *)q->order_by.items[0])->expr : NULL;
    const struct {
        const AstNode *node;
        const char *name;
    } clauses[] = {{order, "ORDER BY"},
                   {q->offset, "OFFSET"},
                   {q->limit, "LIMIT"},
                   {q->locking.count > 0 ? q->locking.items[0] : NULL, "FOR UPDATE/SHARE"}};
    for (size_t i = 0; i < ARRAY_LEN(clauses); i++) {
        if (clauses[i].node != NULL) {
            return bind_error(b, clauses[i].node->location, ST_FEATURE_NOT_SUPPORTED,
                              "%s in a recursive query is not implemented", clauses[i].name);
        }
    }
    return ST_OK;
}

Status bind_recursion(Binder *b, const AstCommonTableExpr *c, bool *out_recursive)
{
    const AstSelectStmt *q = (const AstSelectStmt *)c->query;
    Search all = {.b = b, .name = c->name};
    Search head = {.b = b, .name = c->name, .judges = true, .within = "a subquery"};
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
        TRY(q->with != NULL ? search(&head, &q->with->node) : ST_OK);
        TRY(check_clauses(b, q));
        TRY(search(&base, &q->left->node));
        TRY(search(&step, &q->right->node));
    }
    *out_recursive = all.found > 0;
    return ST_OK;
}

typedef enum Visit { UNSEEN, ENTERED, LISTED } Visit;

/* Appends query `at` behind those that it names. */
static Status list_query(Binder *b, const AstList *ctes, uint32_t at, Visit *visits, AstList *io)
{
    const AstCommonTableExpr *c = (const AstCommonTableExpr *)ctes->items[at];
    if (visits[at] == ENTERED) {
        return bind_error(b, c->node.location, ST_FEATURE_NOT_SUPPORTED,
                          "mutual recursion between WITH items is not implemented");
    }
    visits[at] = ENTERED;
    for (uint32_t i = 0; i < ctes->count; i++) {
        Search other = {.b = b, .name = ((const AstCommonTableExpr *)ctes->items[i])->name};
        TRY(i != at && visits[i] != LISTED ? search(&other, c->query) : ST_OK);
        TRY(other.found > 0 ? list_query(b, ctes, i, visits, io) : ST_OK);
    }
    visits[at] = LISTED;
    io->items[io->count++] = ctes->items[at];
    return ST_OK;
}

Status bind_with_order(Binder *b, const AstWithClause *with, AstList *out)
{
    const uint32_t n = with->ctes.count;
    if (!with->recursive) {
        *out = with->ctes;
        return ST_OK;
    }
    AstList order = {ARENA_ARRAY(b->c.b.arena, AstNode *, n), 0};
    Visit *visits = ARENA_ARRAY(b->c.b.arena, Visit, n);
    if (order.items == NULL || visits == NULL) {
        return ctx_nomem(b->cx, n * sizeof *order.items);
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(visits[i] == UNSEEN ? list_query(b, &with->ctes, i, visits, &order) : ST_OK);
    }
    *out = order;
    return ST_OK;
}
