/*
 * bind/target.c: select lists: expressions, output names (FigureColname), stars, and the project that computes them.
 */
#include "bind/json/json.h"
#include "bind/record_fields.h"
#include "bind/routine/routine_int.h"
#include "bind/xml/xml.h"

/* How good a name is: 2 beats a cast's type name, 1 does not. */
static int figure(const AstNode *node, const char **out);

static int figure_select(const AstNode *node, const char **out)
{
    const AstSelectStmt *q = (const AstSelectStmt *)node;
    while (q->node.tag == AST_SELECT_STMT && q->op != AST_SETOP_NONE) {
        q = q->left;
    }
    if (q->node.tag != AST_SELECT_STMT || (q->targets.count == 0 && q->values.count == 0)) {
        return 0;
    }
    if (q->values.count > 0) {
        *out = "column1";
        return 2;
    }
    const AstResTarget *t = (const AstResTarget *)q->targets.items[0];
    *out = t->name.p != NULL ? t->name.p : "?column?";
    if (t->name.p == NULL) {
        (void)figure(t->value, out);
    }
    return 2;
}

static int named(const char *name, const char **out)
{
    *out = name;
    return 2;
}

static int figure_path(const AstIndirection *n, const char **out)
{
    for (uint32_t i = n->path.count; i > 0; i--) {
        if (n->path.items[i - 1]->tag == AST_STRING) {
            return named(((const AstString *)n->path.items[i - 1])->text.p, out);
        }
    }
    return figure(n->arg, out);
}

static int figure(const AstNode *node, const char **out)
{
    static const char *const session[] = {"current_date",      "current_time",    "current_time",  "current_timestamp",
                                          "current_timestamp", "localtime",       "localtime",     "localtimestamp",
                                          "localtimestamp",    "current_role",    "current_user",  "user",
                                          "session_user",      "current_catalog", "current_schema"};
    int strength;
    if (node == NULL) {
        return 0;
    }
    switch (node->tag) {
    case AST_COLUMN_REF: {
        const AstNames *n = &((const AstColumnRef *)node)->names;
        return n->count > 0 ? named(n->items[n->count - 1].p, out) : 0;
    }
    case AST_INDIRECTION: return figure_path((const AstIndirection *)node, out);
    case AST_FUNC_CALL: {
        const AstNames *n = &((const AstFuncCall *)node)->name; /* A pinned call has its written name first. */
        return named(n->items[n->count == 3 && routine_stored_function(n) != 0 ? 0 : n->count - 1].p, out);
    }
    case AST_OP_EXPR: return ((const AstOpExpr *)node)->kind == AST_OP_NULLIF ? named("nullif", out) : 0;
    case AST_TYPE_CAST: {
        const AstTypeCast *c = (const AstTypeCast *)node;
        strength = figure(c->arg, out);
        if (strength <= 1) {
            *out = c->type->names.items[c->type->names.count - 1].p;
            return 1;
        }
        return strength;
    }
    case AST_COLLATE_CLAUSE: return figure(((const AstCollateClause *)node)->arg, out);
    case AST_GROUPING_FUNC: return named("grouping", out);
    case AST_SUB_LINK:
        switch (((const AstSubLink *)node)->kind) {
        case AST_SUBLINK_EXISTS: return named("exists", out);
        case AST_SUBLINK_ARRAY: return named("array", out);
        case AST_SUBLINK_EXPR: return figure_select(((const AstSubLink *)node)->query, out);
        default: return 0;
        }
    case AST_CASE_EXPR:
        strength = figure(((const AstCaseExpr *)node)->default_result, out);
        if (strength <= 1) {
            *out = "case";
            return 1;
        }
        return strength;
    case AST_ARRAY_EXPR: return named("array", out);
    case AST_ROW_EXPR: return named("row", out);
    case AST_XML_SERIALIZE: return named("xmlserialize", out);
    case AST_XML_EXPR: {
        const char *name = bind_xml_name((const AstXmlExpr *)node);
        return name != NULL ? named(name, out) : 0;
    }
    case AST_COALESCE_EXPR: return named("coalesce", out);
    case AST_MIN_MAX_EXPR: return named(((const AstMinMaxExpr *)node)->op == AST_LEAST ? "least" : "greatest", out);
    case AST_SQL_VALUE_FUNCTION: return named(session[((const AstSqlValueFunction *)node)->op], out);
    default: return bind_keyword_name(node) != NULL ? named(bind_keyword_name(node), out) : 0;
    }
}

const char *bind_output_name(const AstNode *node)
{
    const char *name = "?column?";
    (void)figure(node, &name);
    return name;
}

/* (record).*: each of its fields. *out_is false: the target is something else. */
static Status expand_record(Binder *b, Scope *s, AstNode *node, Targets *out, bool *out_is)
{
    const AstIndirection *e = (const AstIndirection *)node;
    const Expr *x;
    *out_is = node->tag == AST_INDIRECTION && e->path.count > 0 && e->path.items[e->path.count - 1]->tag == AST_STAR;
    if (!*out_is) {
        return ST_OK;
    }
    AstIndirection record = *e; /* the tree may be bound again */
    record.path.count--;
    TRY(bind_expr(b, s, record.path.count > 0 ? &record.node : e->arg, &x));
    TRY(bind_open_record(b, &x));
    const char *const *names = bind_record_names(b, x);
    if (names == NULL) {
        return bind_unsupported(b, expr_leftmost(x), "row expansion via \"*\" here");
    }
    for (uint32_t i = 0; i < x->nargs; i++) {
        Target target = {.expr = x->args[i], .name = names[i]};
        TRY(PUSH(b, out, target));
    }
    return ST_OK;
}

/* What the * of a subquery stands for is known only once it is bound. */
static const char *target_name(const AstNode *node, const Expr *e)
{
    const bool scalar =
        node->tag == AST_SUB_LINK && ((const AstSubLink *)node)->kind == AST_SUBLINK_EXPR && e->kind == EXPR_SUBLINK;
    const LogicalQuery *q = scalar ? e->u.sublink->query : NULL;
    return q != NULL ? q->output.v[0].name : bind_output_name(node);
}

Status bind_targets(Binder *b, Scope *s, const AstList *list, BindPlace place, Targets *out)
{
    BindPlace was = s->place;
    s->place = place;
    for (uint32_t i = 0; i < list->count; i++) {
        const AstResTarget *t = AST_CAST(list->items[i], ResTarget, RES_TARGET);
        Target target = {0};
        bool expanded;
        if (t->value->tag == AST_COLUMN_REF && ((AstColumnRef *)t->value)->star) {
            TRY(scope_star(b, s, (AstColumnRef *)t->value, out));
            continue;
        }
        TRY(expand_record(b, s, t->value, out, &expanded));
        if (expanded) {
            continue;
        }
        if (t->value->tag == AST_COLUMN_REF) {
            TRY(scope_column_ref(b, s, (AstColumnRef *)t->value, &target.expr, &target));
        } else {
            TRY(bind_expr(b, s, t->value, &target.expr));
        }
        target.name = t->name.p != NULL ? t->name.p : target_name(t->value, target.expr);
        TRY(PUSH(b, out, target));
    }
    s->place = was;
    return ST_OK;
}

Status bind_cell(Binder *b, Scope *s, AstNode *cell, BindPlace place, Targets *io)
{
    AstResTarget target = {.node = {AST_RES_TARGET, cell->location}, .value = cell};
    AstNode *item = &target.node;
    return bind_targets(b, s, &(AstList){&item, 1}, place, io);
}

Status bind_check_width(Binder *b, uint32_t n)
{
    return n <= ROW_COLUMNS_MAX
               ? ST_OK
               : bind_error(b, -1, ST_TOO_MANY_COLUMNS, "target lists can have at most %d entries", ROW_COLUMNS_MAX);
}

/* ---- sets within sets ---- */

static bool has_set_argument(const Expr *e)
{
    bool has = false;
    for (uint32_t i = 0; i < e->nargs; i++) {
        has |= (e->args[i]->facts & EXPR_HAS_SET) != 0;
    }
    return has;
}

static ExprVisit note_nested_set(void *found, const Expr *e)
{
    *(bool *)found |= e->kind == EXPR_SET && has_set_argument(e);
    return EXPR_DESCEND;
}

/* A projection below that of the select list. */
typedef struct InnerSets {
    ColumnVec columns;
    ExprVec exprs;
} InnerSets;

/* Moves the innermost sets of the expression to `inner`, and has that pass on whatever else reads the rows below. */
static Status move_inner_sets(Binder *b, const Expr *e, InnerSets *inner, const Expr **out)
{
    TRY(bind_deeper(b));
    if (!has_set_argument(e) && (e->kind == EXPR_SET || e->kind == EXPR_COLUMN || (e->facts & EXPR_HAS_SUBLINK) != 0)) {
        LogicalColumn column = {.type = e->type, .name = "?column?"};
        TRY(bind_new_column(b, NULL, NULL, column.name, &column.id));
        TRY(PUSH(b, &inner->columns, column));
        TRY(PUSH(b, &inner->exprs, e));
        return expr_column(&b->c.b, column.id, &e->type, e->location, out);
    }
    if (e->kind == EXPR_SUBLINK) {
        return bind_unsupported(b, e->location, "comparing a set with a subquery beside nested sets");
    }
    const Expr **args = ARENA_ARRAY(b->c.b.arena, const Expr *, e->nargs + 1U);
    if (args == NULL) {
        return ctx_nomem(b->cx, e->nargs * sizeof *args);
    }
    for (uint32_t i = 0; i < e->nargs; i++) {
        TRY(move_inner_sets(b, e->args[i], inner, &args[i]));
    }
    *out = e;
    return e->nargs > 0 ? expr_with_args(&b->c.b, e, args, out) : ST_OK;
}

Status bind_unnest_sets(Binder *b, const Expr **io_exprs, uint32_t n, Logical **io_child)
{
    while (b->notes == NULL) {
        InnerSets inner = {0};
        bool is_nested = false;
        for (uint32_t i = 0; i < n; i++) {
            TRY(expr_walk(io_exprs[i], note_nested_set, &is_nested, b->cx->err));
        }
        if (!is_nested) {
            break;
        }
        for (uint32_t i = 0; i < n; i++) {
            TRY(move_inner_sets(b, io_exprs[i], &inner, &io_exprs[i]));
        }
        TRY(bind_logical(b, LOGICAL_SET_PROJECT, *io_child, NULL, io_child));
        (*io_child)->columns = (LogicalColumns){inner.columns.v, inner.columns.n};
        (*io_child)->u.project = (LogicalExprs){inner.exprs.v, inner.exprs.n};
    }
    return ST_OK;
}

Status bind_project(Binder *b, Logical *child, const Targets *targets, Rows *out)
{
    Logical *l;
    bool sets = false;
    uint32_t visible = 0;
    LogicalColumn *columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, targets->n + 1u);
    const Expr **exprs = ARENA_ARRAY(b->c.b.arena, const Expr *, targets->n + 1u);
    if (columns == NULL || exprs == NULL) {
        return ctx_nomem(b->cx, targets->n * sizeof *columns);
    }
    for (uint32_t i = 0; i < targets->n; i++) {
        const Target *t = &targets->v[i];
        exprs[i] = t->expr;
        sets |= (t->expr->facts & EXPR_HAS_SET) != 0;
        visible += !t->hidden;
        columns[i] =
            (LogicalColumn){.type = t->expr->type, .name = t->name, .table = t->table, .attribute = t->attribute};
        TRY(bind_new_column(b, NULL, NULL, t->name, &columns[i].id));
        TRY(record_fields_of(b, t->expr, &b->owners.v[columns[i].id].fields));
    }
    TRY(sets ? bind_unnest_sets(b, exprs, targets->n, &child) : ST_OK);
    TRY(bind_logical(b, sets ? LOGICAL_SET_PROJECT : LOGICAL_PROJECT, child, NULL, &l));
    l->columns = (LogicalColumns){columns, targets->n};
    l->u.project = (LogicalExprs){exprs, targets->n};
    *out = (Rows){.root = l, .columns = columns, .n = visible};
    return ST_OK;
}
