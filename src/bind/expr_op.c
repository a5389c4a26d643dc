/*
 * bind/expr_op.c: operators and what is written like one (transformAExprOp and its kin), row comparisons, sublinks.
 */
#include "base/work.h"
#include "bind/derive/collation.h"
#include "bind/routine/routine_int.h"
#include "bind/stored/query_text.h"
#include "bind/stored/repeated.h"
#include "catalog/objects/record_domain.h"

static Status bind_operator_pair(Binder *b, const char *name, const Expr **l, const Expr **r, int32_t location,
                                 OperChoice *out)
{
    TRY(overload_operator(&b->c, name, *l, *r, location, out));
    ValueType lt, rt;
    TRY(value_type(out->left, -1, b->cx->err, &lt));
    TRY(value_type(out->right, -1, b->cx->err, &rt));
    TRY(coerce_expr(&b->c, *l, &lt, COERCE_IMPLICIT, EXPR_FORM_CAST_IMPLICIT, (*l)->location, l));
    return coerce_expr(&b->c, *r, &rt, COERCE_IMPLICIT, EXPR_FORM_CAST_IMPLICIT, (*r)->location, r);
}

static Str schema_of(const AstNames *operator_name)
{
    return operator_name->count > 1 ? operator_name->items[operator_name->count - 2] : (Str){0};
}

/* ---- rows ---- */

typedef Status PairFn(Binder *b, const char *name, const Expr *l, const Expr *r, int32_t location, const Expr **out);

static Status compare_pair(Binder *b, const char *name, const Expr *l, const Expr *r, int32_t location,
                           const Expr **out)
{
    return bind_operator(&b->c, name, l, r, location, out);
}

Status bind_evaluate_once(Binder *b, const Expr **io)
{
    ColumnId id = 0;
    if (!((*io)->facts & EXPR_HAS_VOLATILE)) {
        return ST_OK;
    }
    TRY(bind_new_column(b, NULL, NULL, "?column?", &id));
    return expr_once(&b->c.b, *io, id, io);
}

/* For an operand that a CASE repeats, if it or the other operand is volatile. */
static Status repeatable(Binder *b, const Expr **io)
{
    TRY(b->inlines ? ST_OK : repeated_mark(b, io));
    return bind_evaluate_once(b, io);
}

/* With an operator of a user's: CASE WHEN l IS NULL OR r IS NULL THEN NOT (both are) ELSE NOT (l = r) END. */
static Status distinct_of(Binder *b, const OperRow *eq, const Expr *l, const Expr *r, bool is_not, int32_t location,
                          const Expr **out)
{
    const Expr *nulls[2], *parts[3];
    if (user_operator(eq) == NULL) {
        return expr_distinct(&b->c.b, eq, l, r, is_not, location, out);
    }
    const bool is_volatile = ((l->facts | r->facts) & EXPR_HAS_VOLATILE) != 0;
    TRY(is_volatile ? repeatable(b, &l) : ST_OK);
    TRY(is_volatile ? repeatable(b, &r) : ST_OK);
    TRY(expr_null_test(&b->c.b, l, false, &nulls[0]));
    TRY(expr_null_test(&b->c.b, r, false, &nulls[1]));
    /* Unlike OR, GREATEST evaluates both operands for all rows, which expr_once needs. */
    TRY(is_volatile ? expr_min_max(&b->c.b, false, nulls, 2, location, &parts[0])
                    : expr_or(&b->c.b, nulls, 2, &parts[0]));
    TRY(expr_and(&b->c.b, nulls, 2, &parts[1]));
    TRY(overload_call_user_operator(&b->c, eq, l, r, location, &parts[2]));
    TRY(expr_case(&b->c.b, false, parts, ARRAY_LEN(parts), location, out));
    return is_not ? ST_OK : expr_not(&b->c.b, *out, out);
}

static Status distinct_pair(Binder *b, const char *name, const Expr *l, const Expr *r, int32_t location,
                            const Expr **out)
{
    OperChoice choice;
    TRY(bind_operator_pair(b, name, &l, &r, location, &choice));
    return distinct_of(b, choice.oper, l, r, false, location, out);
}

static Status same_length(Binder *b, const Expr *l, const Expr *r, int32_t location)
{
    return l->nargs == r->nargs
               ? ST_OK
               : bind_error(b, location, ST_SYNTAX_ERROR, "unequal number of entries in row expressions");
}

/* Field by field, combined by AND or OR. */
static Status row_pairs(Binder *b, PairFn *fn, const char *name, bool any, const Expr *l, const Expr *r,
                        int32_t location, const Expr **out)
{
    TRY(same_length(b, l, r, location));
    const Expr **v = ARENA_ARRAY(b->c.b.arena, const Expr *, l->nargs + 1u);
    if (v == NULL) {
        return ctx_nomem(b->cx, sizeof *v);
    }
    for (uint32_t i = 0; i < l->nargs; i++) {
        TRY(fn(b, name, l->args[i], r->args[i], location, &v[i]));
    }
    return any ? expr_or(&b->c.b, v, l->nargs, out) : expr_and(&b->c.b, v, l->nargs, out);
}

static Status no_row_operator(Binder *b, const char *name, int32_t location)
{
    Status st = bind_error(b, location, ST_FEATURE_NOT_SUPPORTED,
                           "could not determine interpretation of row comparison operator %s", name);
    err_hint(b->cx->err, "Row comparison operators must be associated with btree operator families.");
    return st;
}

/* Rows are ordered by pairs of one type: the common one of those that the operator takes. */
static Status ordered_pair(Binder *b, const char *name, const Expr **l, const Expr **r, int32_t location,
                           OperChoice *out)
{
    Oid type;
    TRY(bind_operator_pair(b, name, l, r, location, out));
    const Expr *pair[2] = {*l, *r};
    TRY(coerce_common_type(&b->c, pair, 2, "ROW", &type));
    TRY(coerce_all(&b->c, pair, 2, type, "ROW"));
    *l = pair[0];
    *r = pair[1];
    TRY(bind_operator_pair(b, name, l, r, location, out));
    /* box has < but no order, and a user's operator is not that of the order. */
    const bool orders = type_compare(&(*l)->type) != NULL && (user_operator(out->oper) == NULL || b->stored > 0);
    return orders ? ST_OK : no_row_operator(b, name, location);
}

static Status row_order(Binder *b, const char *name, const Expr *l, const Expr *r, int32_t location, const Expr **out)
{
    TRY(same_length(b, l, r, location));
    const Expr **left = ARENA_ARRAY(b->c.b.arena, const Expr *, 2 * l->nargs + 1u);
    if (left == NULL) {
        return ctx_nomem(b->cx, sizeof *left);
    }
    const Expr **right = left + l->nargs;
    for (uint32_t i = 0; i < l->nargs; i++) {
        OperChoice choice;
        left[i] = l->args[i];
        right[i] = r->args[i];
        TRY(ordered_pair(b, name, &left[i], &right[i], location, &choice));
    }
    ExprRowOp op;
    return expr_row_op(name, &op) ? expr_row_compare(&b->c.b, op, left, right, l->nargs, location, out)
                                  : no_row_operator(b, name, location);
}

static Status row_compare(Binder *b, const char *name, const Expr *l, const Expr *r, int32_t location, const Expr **out)
{
    if (l->nargs == 0 && r->nargs == 0) {
        return bind_unsupported(b, location, "comparison of rows of zero length");
    }
    if (strcmp(name, "=") == 0 || strcmp(name, "<>") == 0) {
        return row_pairs(b, compare_pair, name, name[0] == '<', l, r, location, out);
    }
    return row_order(b, name, l, r, location, out);
}

/* ROW(...), compared field by field, with SQL's NULLs; whole rows and records from subqueries are compared as values. */
static bool is_row(const Binder *b, const Expr *e)
{
    return e->kind == EXPR_ROW && e->u.names == NULL && bind_record_item(b, e) == NULL;
}

/* Only what is written as ROW(...) on both sides is compared field by field. A cast, even to record, makes it a value. */
static bool are_rows(const AstNode *l, const AstNode *r)
{
    return l != NULL && l->tag == AST_ROW_EXPR && r->tag == AST_ROW_EXPR;
}

static Status compare(Binder *b, const char *name, bool by_fields, const Expr *l, const Expr *r, int32_t location,
                      const Expr **out)
{
    return by_fields ? row_compare(b, name, l, r, location, out) : bind_operator(&b->c, name, l, r, location, out);
}

/* ---- lists ---- */

static Status any_all(Binder *b, const char *name, bool all, const Expr *scalar, const Expr *array, int32_t location,
                      const Expr **out)
{
    /* A literal or parameter becomes an array of what the operator takes. */
    const Oid element = array->type.oid == OID_UNKNOWN ? OID_UNKNOWN : type_element(array->type.oid);
    if (element == 0) {
        return bind_error(b, location, ST_WRONG_OBJECT_TYPE, "op ANY/ALL (array) requires array on right side");
    }
    OperChoice choice;
    ValueType of_element = value_type_of(element);
    const Expr *stand_in;
    if (array->type.domain != 0) { /* A user's operator may be declared for the elements' own type. */
        TRY(bind_counterpart(b, &array->type, &of_element.domain));
    }
    TRY(expr_case_value(&b->c.b, &of_element, &stand_in));
    TRY(overload_operator(&b->c, name, scalar, stand_in, location, &choice));
    if (choice.result != OID_BOOL) {
        return bind_error(b, location, ST_WRONG_OBJECT_TYPE, "op ANY/ALL (array) requires operator to yield boolean");
    }
    if (element == OID_UNKNOWN && type_array(choice.right) == 0) {
        return bind_error(b, location, ST_UNDEFINED_OBJECT, "could not find array type for data type %s",
                          type_text(choice.right).s);
    }
    ValueType lt, rt;
    TRY(value_type(choice.left, -1, b->cx->err, &lt));
    TRY(value_type(type_array(choice.right) != 0 ? type_array(choice.right) : array->type.oid, -1, b->cx->err, &rt));
    TRY(coerce_expr(&b->c, scalar, &lt, COERCE_IMPLICIT, EXPR_FORM_CAST_IMPLICIT, location, &scalar));
    TRY(coerce_expr(&b->c, array, &rt, COERCE_IMPLICIT, EXPR_FORM_CAST_IMPLICIT, location, &array));
    if (user_operator(choice.oper) != NULL) {
        return routine_any_all(b, choice.oper, all, scalar, array, location, out);
    }
    return expr_any_all(&b->c.b, choice.oper, all, scalar, array, location, out);
}

/* One value while the rows of this level are looked at: columns of outer ones are. */
static Status stands_free(Binder *b, const Scope *s, const Expr *x, bool *out)
{
    bool names = bind_record_unguarded(b, x)->kind == EXPR_ROW;
    if (!names) {
        TRY(bind_names_columns(b, s, x, &names));
    }
    *out = !names;
    return ST_OK;
}

/*
 * Constants of one type become an array, which is looked at first; what names columns, or has no common type, is compared one by one,
 * and is not evaluated for what the others have decided.
 */
static Status in_list(Binder *b, Scope *s, const AstOpExpr *e, const Expr **out)
{
    const AstNodeList *list = AST_CAST(e->right, NodeList, NODE_LIST);
    uint32_t n = list->items.count;
    const char *name = e->name.items[e->name.count - 1].p;
    bool negated = name[0] == '<';
    const Expr **all = ARENA_ARRAY(b->c.b.arena, const Expr *, n);
    const Expr **v = ARENA_ARRAY(b->c.b.arena, const Expr *, n + 1u);
    const Expr **tests = ARENA_ARRAY(b->c.b.arena, const Expr *, n + 1u);
    bool *is_free = ARENA_ARRAY(b->c.b.arena, bool, n);
    if (all == NULL || v == NULL || tests == NULL || is_free == NULL) {
        return ctx_nomem(b->cx, n * sizeof *v);
    }
    const Expr *left;
    uint32_t n_free = 0, n_tests = 0;
    TRY(bind_expr(b, s, e->left, &left));
    for (uint32_t i = 0; i < n; i++) {
        TRY(bind_expr(b, s, list->items.items[i], &all[i]));
        if (n > 1 && all[i]->type.oid == OID_UNKNOWN && type_is_composite(&left->type)) {
            ValueType base = left->type;
            TRY(catalog_below_domains(b->cx, b->c.view, left->type.domain, &base.domain));
            TRY(coerce_cast(&b->c, all[i], &base, -1, &all[i]));
        }
        v[1 + n_free] = all[i];
        TRY(stands_free(b, s, all[i], &is_free[i]));
        n_free += is_free[i];
    }
    v[0] = left; /* of types that turn into each other, the first wins */
    Oid type = 0;
    bool as_array =
        n_free > 1 && coerce_common_type(&b->c, v, n_free + 1, "IN", &type) == ST_OK && type_array(type) != 0;
    if (n_free > 1 && type == 0) {
        err_clear(b->cx->err); /* no common type: each operator says what is wrong */
    }
    for (uint32_t i = 0; as_array && i <= n_free; i++) {
        as_array = coerce_possible(v[i]->type.oid, type, COERCE_IMPLICIT); /* citext and name meet only in text */
    }
    if (as_array) {
        TRY(coerce_all(&b->c, v + 1, n_free, type, "IN"));
        for (uint32_t i = 0; i < n_free; i += EXPR_ARRAY_MAX) {
            const Expr *array;
            uint32_t some = n_free - i < EXPR_ARRAY_MAX ? n_free - i : EXPR_ARRAY_MAX;
            TRY(expr_array(&b->c.b, type_array(type), v + 1 + i, some, v[1 + i]->location, &array));
            TRY(any_all(b, name, negated, left, array, e->node.location, &tests[n_tests++]));
        }
    }
    for (uint32_t i = 0; i < n; i++) {
        if (is_row(b, left) && is_row(b, all[i])) { /* even ROW(...)::t */
            TRY(row_compare(b, name, left, all[i], e->node.location, &tests[n_tests++]));
        } else if (!as_array || !is_free[i]) {
            TRY(bind_operator(&b->c, name, left, all[i], e->node.location, &tests[n_tests++]));
        }
    }
    /* PostgreSQL adds each to what it has, which the text of a view shows; folding makes that one list. */
    for (uint32_t i = 1; b->notes != NULL && i + 1 < n_tests; i++) {
        const Expr *pair[2] = {tests[i - 1], tests[i]};
        TRY(negated ? expr_and(&b->c.b, pair, 2, &tests[i]) : expr_or(&b->c.b, pair, 2, &tests[i]));
    }
    const uint32_t first = b->notes != NULL && n_tests > 2 ? n_tests - 2 : 0;
    return negated ? expr_and(&b->c.b, tests + first, n_tests - first, out)
                   : expr_or(&b->c.b, tests + first, n_tests - first, out);
}

static Status between_expr(Binder *b, Scope *s, const AstOpExpr *e, const Expr **out)
{
    const AstNodeList *bounds = AST_CAST(e->right, NodeList, NODE_LIST);
    bool symmetric = e->kind == AST_OP_BETWEEN_SYMMETRIC || e->kind == AST_OP_NOT_BETWEEN_SYMMETRIC;
    bool negated = e->kind == AST_OP_NOT_BETWEEN || e->kind == AST_OP_NOT_BETWEEN_SYMMETRIC;
    const Expr *x, *low, *high, *ways[2], *yes;
    TRY(bind_expr(b, s, e->left, &x));
    TRY(bind_expr(b, s, bounds->items.items[0], &low));
    const bool outside = negated && !symmetric; /* as PostgreSQL writes it: errors name < and > */
    const bool low_rows = are_rows(e->left, bounds->items.items[0]), high_rows = are_rows(e->left, bounds->items.items[1]);
    TRY(compare(b, outside ? "<" : ">=", low_rows, x, low, e->node.location, &ways[0]));
    /* That may have given a parameter its type: d BETWEEN $1 AND $1 + 7. */
    TRY(x->kind == EXPR_PARAM ? bind_expr(b, s, e->left, &x) : ST_OK);
    TRY(bind_expr(b, s, bounds->items.items[1], &high));
    TRY(compare(b, outside ? ">" : "<=", high_rows, x, high, e->node.location, &ways[1]));
    if (outside) {
        return expr_or(&b->c.b, ways, 2, out);
    }
    TRY(expr_and(&b->c.b, ways, 2, &yes));
    if (symmetric) {
        TRY(compare(b, ">=", high_rows, x, high, e->node.location, &ways[0]));
        TRY(compare(b, "<=", low_rows, x, low, e->node.location, &ways[1]));
        TRY(expr_and(&b->c.b, ways, 2, &ways[1]));
        ways[0] = yes;
        TRY(expr_or(&b->c.b, ways, 2, &yes));
    }
    *out = yes;
    return negated ? expr_not(&b->c.b, yes, out) : ST_OK;
}

static Status distinct(Binder *b, const AstOpExpr *e, const Expr *l, const Expr *r, const Expr **out)
{
    bool is_not = e->kind == AST_OP_NOT_DISTINCT;
    OperChoice choice;
    bool left = expr_is_null_const(l) && l->type.oid == OID_UNKNOWN; /* NULL::t is a value like others */
    if (left || (expr_is_null_const(r) && r->type.oid == OID_UNKNOWN)) {
        return expr_null_test(&b->c.b, left ? r : l, !is_not, out);
    }
    if (is_row(b, l) && is_row(b, r)) {
        TRY(row_pairs(b, distinct_pair, "=", true, l, r, e->node.location, out));
        return is_not ? expr_not(&b->c.b, *out, out) : ST_OK;
    }
    TRY(bind_operator_pair(b, "=", &l, &r, e->node.location, &choice));
    if (choice.result != OID_BOOL) {
        return bind_error(b, e->node.location, ST_DATATYPE_MISMATCH,
                          "IS DISTINCT FROM requires = operator to yield boolean");
    }
    return distinct_of(b, choice.oper, l, r, is_not, e->node.location, out);
}

static Status nullif(Binder *b, const AstOpExpr *e, const Expr *l, const Expr *r, const Expr **out)
{
    OperChoice choice;
    TRY(bind_operator_pair(b, "=", &l, &r, e->node.location, &choice));
    if (user_operator(choice.oper) != NULL) {
        TRY(l->facts & EXPR_HAS_VOLATILE ? repeatable(b, &l) : ST_OK);
        const Expr *parts[3] = {NULL, NULL, l};
        TRY(overload_call_user_operator(&b->c, choice.oper, l, r, e->node.location, &parts[0]));
        TRY(coerce_boolean(&b->c, parts[0], "NULLIF", &parts[0]));
        TRY(expr_const_null(&b->c.b, &l->type, &parts[1]));
        return expr_case(&b->c.b, false, parts, ARRAY_LEN(parts), e->node.location, out);
    }
    return expr_nullif(&b->c.b, choice.oper, l, r, e->node.location, out); /* NULLIF(1, 2.5) is numeric */
}

/* ---- sublinks ---- */

static Status sub_query(Binder *b, Scope *s, AstNode *query, LogicalQuery **out)
{
    Frame frame = {.parent = b->frame};
    Rows rows;
    bool lateral = s->lateral_active;
    b->frame = &frame;
    Status st = bind_select(b, s, query, true, &rows);
    b->frame = frame.parent;
    s->lateral_active = lateral;
    TRY(st);
    TRY(bind_query_of(b, &frame, &rows, out));
    return b->notes != NULL ? note_sublink(b, *out, query) : ST_OK;
}

static bool changes_or_locks(const Logical *l)
{
    return l != NULL && (l->kind == LOGICAL_LOCK || l->kind == LOGICAL_MODIFY || changes_or_locks(l->left) ||
                         changes_or_locks(l->right));
}

static Status note_volatile(void *arg, const Expr **e)
{
    *(bool *)arg |= ((*e)->facts & EXPR_HAS_VOLATILE) != 0;
    return ST_OK;
}

Status bind_is_volatile(Binder *b, const LogicalQuery *q, bool *io_yes)
{
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        TRY(bind_is_volatile(b, q->ctes[i].query, io_yes));
    }
    TRY(logical_each_expr(b, q->root, note_volatile, io_yes)); /* has found the stack deep enough, */
    *io_yes |= changes_or_locks(q->root);                      /* so this is not checked again */
    return ST_OK;
}

/* The operator for a field of the left side and a column of the rows; both are brought to its types. Where rows are ordered, that is one type. */
static Status sublink_pair(Binder *b, const char *name, bool ordered, const Expr **io_left, const Expr *right,
                           int32_t location, OperChoice *out)
{
    TRY(ordered ? ordered_pair(b, name, io_left, &right, location, out)
                : bind_operator_pair(b, name, io_left, &right, location, out));
    return out->result == OID_BOOL
               ? ST_OK
               : bind_error(b, location, ST_DATATYPE_MISMATCH,
                            "row comparison operator must yield type boolean, not type %s", type_text(out->result).s);
}

/* `text` is the whole sublink, with what it compares. One that is written again is equal to the first, unless volatile: GROUP BY (SELECT ...). */
static Status describe_sublink(Binder *b, Scope *s, const AstNode *text, LogicalQuery *q, ExprSublink *out)
{
    *out = (ExprSublink){.query = q};
    TRY(bind_is_volatile(b, q, &out->is_volatile));
    if (!bind_place_is_matched(s->place) || out->is_volatile) {
        return ST_OK;
    }
    TRY(ctx_work(b->cx, (size_t)s->sublinks.n * WORK_NODE));
    for (uint32_t i = 0; i < s->sublinks.n; i++) {
        AstDiff diff;
        TRY(ast_compare(s->sublinks.v[i].text, text, b->cx->err, &diff));
        if (diff.node == AST_NONE) {
            out->same_as = s->sublinks.v[i].query;
            return ST_OK;
        }
    }
    const SeenSublink seen = {text, q};
    return PUSH(b, &s->sublinks, seen);
}

/* A query whose rows are compared with the left side: ANY, ALL, or the one row of (a, b) = (SELECT ...). */
static Status test_sublink(Binder *b, Scope *s, ExprSublinkKind kind, const char *name, AstNode *left_side,
                           LogicalQuery *q, const AstNode *text, const Expr **out)
{
    const int32_t location = text->location;
    const Expr *test;
    ExprRowOp order;
    TRY(bind_expr(b, s, left_side, &test));
    bool row = is_row(b, test);
    uint32_t n = row ? test->nargs : 1;
    bool ordered = n > 1 && strcmp(name, "=") != 0 && strcmp(name, "<>") != 0;
    if (n != q->output.n) {
        return bind_error(b, location, ST_SYNTAX_ERROR,
                          n < q->output.n ? "subquery has too many columns" : "subquery has too few columns");
    }
    const OperRow **opers = ARENA_ARRAY(b->c.b.arena, const OperRow *, n + 1u);
    const Expr **left = ARENA_ARRAY(b->c.b.arena, const Expr *, n + 1u);
    ValueType *types = ARENA_ARRAY(b->c.b.arena, ValueType, n + 1u);
    if (opers == NULL || left == NULL || types == NULL) {
        return ctx_nomem(b->cx, n * sizeof *left);
    }
    const Coercer outer = b->c;
    if (text->tag == AST_SUB_LINK) {
        b->c.operator_schema = schema_of(&((const AstSubLink *)text)->op_name);
        b->c.in_stored_node = ((const AstSubLink *)text)->stored;
    }
    for (uint32_t i = 0; i < n; i++) {
        OperChoice choice;
        const Expr *r;
        left[i] = row ? test->args[i] : test;
        TRY(expr_column(&b->c.b, q->output.v[i].id, &q->output.v[i].type, -1, &r));
        TRY(sublink_pair(b, name, ordered, &left[i], r, location, &choice));
        opers[i] = choice.oper;
        TRY(value_type(choice.right, -1, b->cx->err, &types[i]));
        TRY(bind_common_collation(b, (const Expr *[]){left[i], r}, 2, true, &types[i]));
        TRY(bind_input_collation(b, oper_function(choice.oper), (const Expr *[]){left[i], r}, 2));
        TRY(expr_order_as(&b->c.b, left[i], &types[i], &left[i]));
    }
    b->c = outer;
    if (ordered && !expr_row_op(name, &order)) {
        return no_row_operator(b, name, location);
    }
    Rows rows = {.root = q->root, .columns = (LogicalColumn *)(uintptr_t)q->output.v, .n = q->output.n};
    TRY(bind_rows_as(b, &rows, types, "ANY"));
    q->root = rows.root;
    q->output = (LogicalColumns){rows.columns, rows.n};
    ExprSublink link;
    TRY(describe_sublink(b, s, text, q, &link));
    link.opers = opers;
    ValueType boolean = value_type_of(OID_BOOL);
    return expr_sublink(&b->c.b, kind, &link, left, n, &boolean, location, out);
}

/* (a, b) = (SELECT ...) */
static Status row_sublink(Binder *b, Scope *s, const AstOpExpr *e, const char *name, const Expr **out)
{
    LogicalQuery *q;
    TRY(sub_query(b, s, ((AstSubLink *)e->right)->query, &q));
    return test_sublink(b, s, EXPR_SUBLINK_ROW, name, e->left, q, &e->node, out);
}

static bool is_row_and_query(const AstOpExpr *e)
{
    return e->kind == AST_OP && e->left != NULL && e->left->tag == AST_ROW_EXPR && e->right->tag == AST_SUB_LINK &&
           ((const AstSubLink *)e->right)->kind == AST_SUBLINK_EXPR;
}

/* The query delivers its columns as one record. */
static Status as_record(Binder *b, LogicalQuery *q)
{
    ExprVec fields = {0};
    Target record = {.name = "row"};
    Targets targets = {0};
    Rows rows = {0};
    for (uint32_t i = 0; i < q->output.n; i++) {
        const Expr *field;
        TRY(expr_column(&b->c.b, q->output.v[i].id, &q->output.v[i].type, -1, &field));
        TRY(PUSH(b, &fields, field));
    }
    TRY(expr_row(&b->c.b, fields.v, NULL, fields.n, -1, &record.expr));
    TRY(PUSH(b, &targets, record));
    TRY(bind_project(b, q->root, &targets, &rows));
    q->root = rows.root;
    q->output = (LogicalColumns){rows.columns, rows.n};
    return ST_OK;
}

Status bind_sublink_columns(Binder *b, Scope *s, const AstSubLink *e, uint32_t n, ExprVec *out)
{
    LogicalQuery *q;
    const Expr *record, *field;
    ColumnId id;
    TRY(sub_query(b, s, e->query, &q));
    const LogicalColumns columns = q->output;
    if (columns.n != n) {
        return bind_error(b, e->node.location, ST_SYNTAX_ERROR, "number of columns does not match number of values");
    }
    TRY(as_record(b, q));
    ExprSublink link = {.query = q};
    TRY(bind_is_volatile(b, q, &link.is_volatile));
    TRY(expr_sublink(&b->c.b, EXPR_SUBLINK_SCALAR, &link, NULL, 0, &q->output.v[0].type, e->node.location, &record));
    TRY(bind_new_column(b, NULL, NULL, "row", &id));
    TRY(expr_once(&b->c.b, record, id, &record));
    *out = (ExprVec){0};
    for (uint32_t i = 0; i < n; i++) {
        /* Records hold numerics in variable form. */
        const ValueType type = columns.v[i].type.oid == OID_NUMERIC ? value_type_of(OID_NUMERIC) : columns.v[i].type;
        TRY(expr_field(&b->c.b, record, i, &type, e->node.location, &field));
        TRY(PUSH(b, out, field));
    }
    return ST_OK;
}

/* Where a definition may have none: what PostgreSQL calls the place; NULL: it may. */
static const char *place_without_subquery(BindPlace place)
{
    switch (place) {
    case PLACE_CHECK: return "check constraint";
    case PLACE_DEFAULT: return "DEFAULT expression";
    case PLACE_INDEX: return "index expression";
    case PLACE_INDEX_WHERE: return "index predicate";
    case PLACE_PARTITION_KEY: return "partition key expression";
    case PLACE_PARTITION_BOUND: return "partition bound";
    case PLACE_GENERATED: return "column generation expression";
    case PLACE_TRANSFORM: return "transform expression";
    case PLACE_CALL: return "CALL argument";
    case PLACE_EXECUTE: return "EXECUTE parameter";
    case PLACE_TRIGGER_WHEN: return "trigger WHEN condition";
    case PLACE_COPY_WHERE: return "COPY FROM WHERE condition";
    default: return NULL;
    }
}

Status bind_sublink(Binder *b, Scope *s, AstSubLink *e, const Expr **out)
{
    LogicalQuery *q;
    const char *without = place_without_subquery(s->place);
    if (without != NULL) {
        return bind_error(b, e->node.location, ST_FEATURE_NOT_SUPPORTED, "cannot use subquery in %s", without);
    }
    TRY(sub_query(b, s, e->query, &q));
    if (e->kind == AST_SUBLINK_ANY || e->kind == AST_SUBLINK_ALL) {
        return test_sublink(b, s, e->kind == AST_SUBLINK_ALL ? EXPR_SUBLINK_ALL : EXPR_SUBLINK_ANY,
                            e->op_name.count > 0 ? e->op_name.items[e->op_name.count - 1].p : "=", e->test, q, &e->node,
                            out);
    }
    ExprSublink link;
    TRY(describe_sublink(b, s, &e->node, q, &link));
    ValueType type = value_type_of(OID_BOOL);
    switch (e->kind) {
    case AST_SUBLINK_EXISTS:
        return expr_sublink(&b->c.b, EXPR_SUBLINK_EXISTS, &link, NULL, 0, &type, e->node.location, out);
    case AST_SUBLINK_EXPR:
    case AST_SUBLINK_ARRAY: break;
    default: return bind_unsupported(b, e->node.location, "this kind of subquery");
    }
    if (q->output.n != 1) {
        return bind_error(b, e->node.location, ST_SYNTAX_ERROR,
                          q->output.n == 0 ? "subquery must return a column" : "subquery must return only one column");
    }
    type = q->output.v[0].type;
    if (e->kind == AST_SUBLINK_EXPR) {
        return expr_sublink(&b->c.b, EXPR_SUBLINK_SCALAR, &link, NULL, 0, &type, e->node.location, out);
    }
    Oid array = type_array(type.oid) != 0 ? type_array(type.oid) : type_element(type.oid) != 0 ? type.oid : 0;
    if (array == 0) {
        return bind_error(b, e->node.location, ST_UNDEFINED_OBJECT, "could not find array type for data type %s",
                          type_text(type.oid).s);
    }
    const Expr *element;
    TRY(expr_column(&b->c.b, q->output.v[0].id, &type, -1, &element));
    type = value_type_of(array);
    type_copy_collation(&type, &element->type);
    TRY(coerce_shared_composite(&b->c, &element, 1, array, &type.domain));
    return expr_sublink(&b->c.b, EXPR_SUBLINK_ARRAY, &link, NULL, 0, &type, e->node.location, out);
}

/* ---- all of them ---- */

static Status op_expr(Binder *b, Scope *s, AstOpExpr *e, const Expr **out)
{
    const Expr *l = NULL;
    const Expr *r;
    const char *name = e->name.items[e->name.count - 1].p;
    switch (e->kind) {
    case AST_OP_IN: return in_list(b, s, e, out);
    case AST_OP_BETWEEN:
    case AST_OP_NOT_BETWEEN:
    case AST_OP_BETWEEN_SYMMETRIC:
    case AST_OP_NOT_BETWEEN_SYMMETRIC: return between_expr(b, s, e, out);
    default: break;
    }
    if (is_row_and_query(e)) {
        return row_sublink(b, s, e, name, out);
    }
    if (e->left != NULL) {
        TRY(bind_expr(b, s, e->left, &l));
    }
    TRY(bind_expr(b, s, e->right, &r));
    b->c.operator_schema = schema_of(&e->name);
    switch (e->kind) {
    case AST_OP_ANY:
    case AST_OP_ALL: return any_all(b, name, e->kind == AST_OP_ALL, l, r, e->node.location, out);
    case AST_OP_DISTINCT:
    case AST_OP_NOT_DISTINCT: return distinct(b, e, l, r, out);
    case AST_OP_NULLIF: return nullif(b, e, l, r, out);
    default: return compare(b, name, are_rows(e->left, e->right), l, r, e->node.location, out);
    }
}

Status bind_op_expr(Binder *b, Scope *s, AstOpExpr *e, const Expr **out)
{
    const bool was_stored = b->c.in_stored_node;
    b->c.in_stored_node = e->stored;
    const Status st = op_expr(b, s, e, out);
    b->c.in_stored_node = was_stored;
    b->c.operator_schema = (Str){0};
    return st;
}
