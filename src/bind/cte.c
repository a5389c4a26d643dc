/*
 * bind/cte.c: WITH, recursive too (parse_cte.c).
 */
#include "bind/bind_int.h"
#include "bind/record_fields.h"

CteEntry *bind_find_cte(Scope *s, const AstRangeVar *rv)
{
    for (CteEntry *e = s->ctes; e != NULL && rv->schema.p == NULL; e = e->next) {
        if (strcmp(e->name, rv->name.p) == 0) {
            return e;
        }
    }
    return NULL;
}

Status bind_cte_scan(Binder *b, Scope *s, CteEntry *cte, const AstRangeVar *rv, RangeItem **out_item, Logical **out)
{
    RangeItem *item = ARENA_NEW(b->c.b.arena, RangeItem);
    uint32_t n = cte->columns.n;
    RangeColumn *names = ARENA_ARRAY(b->c.b.arena, RangeColumn, n + 1u);
    LogicalColumn *columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, n + 1u);
    ColumnId *attributes = ARENA_ARRAY(b->c.b.arena, ColumnId, n + 1u);
    if (item == NULL || names == NULL || columns == NULL || attributes == NULL) {
        return ctx_nomem(b->cx, n * sizeof *columns);
    }
    if (cte->returns_nothing && b->stored == 0) { /* an earlier release has accepted it in the body of a routine */
        return bind_error(b, rv->node.location, ST_FEATURE_NOT_SUPPORTED,
                          "WITH query \"%s\" does not have a RETURNING clause", cte->name);
    }
    if (cte->is_working && cte->n_added > 0 && s != cte->step) {
        return bind_error(b, -1, ST_FEATURE_NOT_SUPPORTED,
                          "with a SEARCH or CYCLE clause, the recursive reference to WITH query \"%s\" must be at the "
                          "top level of its right-hand SELECT",
                          cte->name);
    }
    *item = (RangeItem){.name = cte->name, .columns = names, .n_columns = n, .range = b->next_range++};
    TRY(bind_logical(b, LOGICAL_CTE_SCAN, NULL, NULL, out));
    for (uint32_t i = 0; i < n; i++) {
        columns[i] = cte->columns.v[i];
        columns[i].table = 0;
        columns[i].attribute = 0;
        attributes[i] = cte->columns.v[i].id;
        TRY(bind_new_column(b, s, item, columns[i].name, &columns[i].id));
        if (cte->is_working) {
            TRY(record_fields_pass_to_step(b, attributes[i], columns[i].id));
        } else {
            record_fields_pass(b, attributes[i], columns[i].id);
        }
        names[i] = (RangeColumn){.name = columns[i].name};
        if (!cte->is_working && !cte->recursive) { /* RowDescription names the origin, as through a subquery */
            names[i].table = cte->columns.v[i].table;
            names[i].attribute = cte->columns.v[i].attribute;
        }
        TRY(expr_column(&b->c.b, columns[i].id, &columns[i].type, -1, &names[i].expr));
        names[i].unlisted = cte->is_working && i >= n - cte->n_added;
        TRY(names[i].unlisted ? PUSH(b, &s->carried, names[i].expr) : ST_OK);
    }
    (*out)->columns = (LogicalColumns){columns, n};
    (*out)->u.cte_scan.number = cte->number;
    (*out)->u.cte_scan.attributes = attributes;
    TRY(bind_alias(b, item, rv->alias, -1));
    TRY(PUSH(b, &cte->scans, *out));
    s->reads_work |= cte->is_working;
    cte->once &= cte->outer.n == 0 || s == cte->owner;
    *out_item = item;
    return scope_add(b, s, item);
}

static Status name_columns(Binder *b, CteEntry *e, const AstCommonTableExpr *c, const Rows *rows)
{
    if (c->columns.count > rows->n) {
        return bind_error(b, c->node.location, ST_INVALID_COLUMN_REFERENCE,
                          "WITH query \"%s\" has %u columns available but %u columns specified", e->name, rows->n,
                          c->columns.count);
    }
    for (uint32_t i = 0; i < rows->n; i++) {
        LogicalColumn column = rows->columns[i];
        column.name = i < c->columns.count ? c->columns.items[i].p : column.name;
        TRY(PUSH(b, &e->columns, column));
    }
    return ST_OK;
}

/* How many digits the base's numbers have says nothing of later rounds. */
static void widen_numbers(ColumnVec *columns)
{
    const ValueType any = value_type_of(OID_NUMERIC);
    for (uint32_t i = 0; i < columns->n; i++) {
        ValueType *t = &columns->v[i].type;
        if (t->oid == OID_NUMERIC) {
            t->phys = any.phys;
            t->precision = any.precision;
            t->scale = any.scale;
        }
    }
}

static void put_type(const ValueType *t, StrBuf *out)
{
    if (t->domain == 0 && t->typmod >= 0) {
        type_format(t->oid, t->typmod, out);
    } else {
        strbuf_puts(out, type_text(type_declared(t)).s);
    }
}

static Status other_type_overall(Binder *b, const CteEntry *e, uint32_t column, const ValueType *overall)
{
    StrBuf sb;
    strbuf_init(&sb, b->cx->budget);
    put_type(&e->columns.v[column].type, &sb);
    strbuf_puts(&sb, " in non-recursive term but type ");
    put_type(overall, &sb);
    Status st = sb.failed
                    ? ctx_nomem(b->cx, sb.len)
                    : bind_error(b, -1, ST_DATATYPE_MISMATCH, "recursive query \"%s\" column %u has type %.*s overall",
                                 e->name, column + 1, (int)sb.len, sb.p);
    if (st == ST_DATATYPE_MISMATCH) {
        err_hint(b->cx->err, "Cast the output of the non-recursive term to the correct type.");
    }
    strbuf_done(&sb);
    return st;
}

/* The step was bound over the base's types, modifiers and domains: the union must have just these. */
static Status coerce_step(Binder *b, const CteEntry *e, const AstCommonTableExpr *c, const Rows *base, Rows *step)
{
    if (base->n != step->n) {
        return bind_error(b, c->node.location, ST_SYNTAX_ERROR,
                          "each UNION query must have the same number of columns");
    }
    ValueType *types = ARENA_ARRAY(b->c.b.arena, ValueType, base->n + 1u);
    if (types == NULL) {
        return ctx_nomem(b->cx, base->n * sizeof *types);
    }
    for (uint32_t i = 0; i < base->n; i++) {
        const ValueType *first = &base->columns[i].type, *later = &step->columns[i].type;
        const Expr *pair[2];
        Oid type;
        TRY(expr_column(&b->c.b, base->columns[i].id, first, -1, &pair[0]));
        TRY(expr_column(&b->c.b, step->columns[i].id, later, -1, &pair[1]));
        TRY(coerce_common_type(&b->c, pair, 2, "UNION", &type));
        TRY(coerce_target(&b->c, pair, 2, type, &types[i]));
        type_copy_collation(&types[i], first);
        const ValueType overall = first->oid == later->oid ? expr_common_rep(first, later) : types[i];
        /* A view was judged when it was made. The text of an older one may lack a cast that only drops a modifier. */
        const bool exact = type_declared(&overall) == type_declared(first) && overall.typmod == first->typmod;
        if (type != first->oid || (!exact && b->stored == 0)) {
            return other_type_overall(b, e, i, &overall);
        }
    }
    return bind_rows_as(b, step, types, "UNION");
}

static bool searches(const AstCommonTableExpr *c)
{
    return c->search != NULL || c->cycle != NULL;
}

static Status step_rows(Binder *b, Scope *outer, CteEntry *e, AstSelectStmt *q, Rows *out)
{
    Scope *s = scope_new(b, outer);
    if (s == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    TRY(bind_deeper(b));
    e->next = s->ctes;
    s->ctes = e;
    e->step = s;
    e->is_working = true;
    TRY(bind_select_in(b, s, q, false, out));
    e->is_working = false;
    return ST_OK;
}

static Status recursive(Binder *b, Scope *outer, CteEntry *e, const AstCommonTableExpr *c, Rows *out)
{
    AstSelectStmt *q = (AstSelectStmt *)c->query;
    Rows base, step;
    CycleMarks marks = {0};
    Logical *l;
    Scope *s = scope_new(b, outer);
    if (s == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    TRY(bind_with(b, s, q->with));
    TRY(bind_set_unlocked(b, q));
    TRY(bind_select(b, s, &q->left->node, true, &base));
    TRY(name_columns(b, e, c, &base));
    widen_numbers(&e->columns);
    TRY(searches(c) ? bind_search_base(b, s, e, c, &base, &marks) : ST_OK);
    TRY(step_rows(b, s, e, q->right, &step));
    TRY(coerce_step(b, e, c, &base, &step));
    LogicalColumn *columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, base.n + 1u);
    if (columns == NULL) {
        return ctx_nomem(b->cx, base.n * sizeof *columns);
    }
    for (uint32_t i = 0; i < base.n; i++) {
        columns[i] = base.columns[i];
        columns[i].type = e->columns.v[i].type;
        TRY(bind_new_column(b, NULL, NULL, e->columns.v[i].name, &columns[i].id));
        TRY(i < base.n - e->n_added ? record_fields_unite(b, base.columns[i].id, step.columns[i].id, columns[i].id) : ST_OK);
    }
    TRY(searches(c) ? bind_search_step(b, e, c, &marks, &step) : ST_OK);
    TRY(bind_logical(b, LOGICAL_RECURSIVE, base.root, step.root, &l));
    l->columns = (LogicalColumns){columns, base.n};
    l->u.recursive.cte = e->number;
    l->u.recursive.distinct = !q->all;
    /* Scans made so far read the work table, under the base's ids; all name columns by position from now on. */
    for (uint32_t k = 0; k < e->scans.n; k++) {
        ColumnId *a = (ColumnId *)(uintptr_t)e->scans.v[k]->u.cte_scan.attributes;
        for (uint32_t i = 0; i < base.n; i++) {
            a[i] = columns[i].id;
        }
    }
    for (uint32_t i = 0; i < base.n; i++) {
        e->columns.v[i].id = columns[i].id;
    }
    *out = (Rows){.root = l, .columns = columns, .n = base.n};
    return ST_OK;
}

/* ---- volatile queries ---- */

typedef struct Outside {
    Binder *b;
    ColumnId first; /* of the query's own columns */
    ExprVec *named;
} Outside;

/* An aggregate may be one of the outer query, whose columns can then stand nowhere else. */
static Status note_outside(void *arg, const Expr *e, uint32_t depth, const Expr **out)
{
    Outside *o = arg;
    (void)depth;
    *out = e->kind == EXPR_AGGREGATE ? e : NULL;
    return e->kind == EXPR_COLUMN && e->u.column < o->first ? PUSH(o->b, o->named, e) : ST_OK;
}

static Status find_outside(void *arg, const Expr **io)
{
    return bind_replace(((Outside *)arg)->b, note_outside, arg, io);
}

/*
 * Merged into its reader, a volatile query would run as often as that does. One that names outer columns must run for each outer row, so
 * it may be merged into the query that has the WITH clause (bind_cte_scan).
 */
static Status judge_volatility(Binder *b, CteEntry *e, ColumnId first)
{
    Outside outside = {b, first, &e->outer};
    bool is_volatile = false;
    TRY(bind_is_volatile(b, e->query, &is_volatile));
    TRY(is_volatile ? logical_each_expr(b, e->query->root, find_outside, &outside) : ST_OK);
    e->once &= !is_volatile || e->outer.n > 0;
    return ST_OK;
}

/* One row with one column, which has another value each time that it is computed for the columns `outer`. */
static Status new_run(Binder *b, ExprVec *outer, Logical **out, const Expr **out_column)
{
    LogicalColumn *column = ARENA_NEW(b->c.b.arena, LogicalColumn);
    const Expr **value = ARENA_NEW(b->c.b.arena, const Expr *);
    const Expr *unique = NULL;
    Logical *row = NULL;
    if (column == NULL || value == NULL) {
        return ctx_nomem(b->cx, sizeof *column);
    }
    TRY(bind_call(b, "gen_random_uuid", NULL, 0, -1, &unique));
    TRY(PUSH(b, outer, unique));
    TRY(expr_row(&b->c.b, outer->v, NULL, outer->n, -1, value));
    *column = (LogicalColumn){.type = (*value)->type, .name = "run"};
    TRY(bind_new_column(b, NULL, NULL, column->name, &column->id));
    TRY(bind_one_row(b, &row));
    TRY(bind_logical(b, LOGICAL_PROJECT, row, NULL, out));
    (*out)->columns = (LogicalColumns){column, 1};
    (*out)->u.project = (LogicalExprs){value, 1};
    return expr_column(&b->c.b, column->id, &column->type, -1, out_column);
}

/* Kept rows serve as long as the outer columns are equal. So the query gets one more to name, which never is. */
static Status run_each_time(Binder *b, CteEntry *e, Rows *io)
{
    Logical **rows = e->recursive ? &e->query->root->left : &e->query->root;
    Logical *run = NULL;
    const Expr *column = NULL;
    TRY(new_run(b, &e->outer, &run, &column));
    TRY(bind_logical(b, LOGICAL_FILTER, *rows, NULL, rows));
    TRY(expr_null_test(&b->c.b, column, true, &(*rows)->u.filter.condition));
    TRY(bind_logical(b, LOGICAL_JOIN, run, io->root, &io->root));
    io->root->u.join.kind = LOGICAL_INNER;
    io->root->u.join.lateral = true;
    return ST_OK;
}

Status bind_with_again(Binder *b, const Scope *s, Rows *io)
{
    for (CteEntry *e = s->ctes; e != NULL && e->owner == s; e = e->next) {
        TRY(e->outer.n > 0 && e->scans.n > (e->once ? 1u : 0u) ? run_each_time(b, e, io) : ST_OK);
    }
    return ST_OK;
}

/* ---- the clause ---- */

static Status one(Binder *b, Scope *s, const AstWithClause *with, const AstCommonTableExpr *c)
{
    CteEntry *e = ARENA_NEW(b->c.b.arena, CteEntry);
    Rows rows;
    Frame own = {.parent = b->frame};
    const ColumnId first = b->owners.n;
    if (e == NULL) {
        return ctx_nomem(b->cx, sizeof *e);
    }
    e->name = c->name.p;
    e->number = b->next_cte++;
    e->owner = s;
    TRY(with->recursive ? bind_recursion(b, c, &e->recursive) : ST_OK);
    if (searches(c) && !e->recursive) {
        return bind_error(b, c->node.location, ST_SYNTAX_ERROR, "WITH query is not recursive");
    }
    if (e->recursive) {
        b->frame = &own; /* WITH queries in its step may read the work table, so they cannot come before it */
        Status st = recursive(b, s, e, c, &rows);
        b->frame = own.parent;
        TRY(st);
    } else {
        bool select = c->query->tag == AST_SELECT_STMT;
        TRY(select ? bind_select(b, s, c->query, true, &rows) : bind_modify(b, s, c->query, &rows));
        TRY(name_columns(b, e, c, &rows));
        e->returns_nothing = !select && rows.n == 0;
        e->once = select && c->materialize != AST_MATERIALIZE_ALWAYS;
    }
    e->next = s->ctes;
    s->ctes = e;
    TRY(bind_query_of(b, &own, &rows, &e->query));
    TRY(judge_volatility(b, e, first));
    return PUSH(b, &b->frame->ctes, e);
}

Status bind_with(Binder *b, Scope *s, const AstWithClause *with)
{
    for (uint32_t i = 0; with != NULL && i < with->ctes.count; i++) {
        const AstCommonTableExpr *c = AST_CAST(with->ctes.items[i], CommonTableExpr, COMMON_TABLE_EXPR);
        TRY(c->query->tag == AST_MERGE_STMT ? bind_require_format(b, "MERGE in WITH") : ST_OK);
        if (c->query->tag != AST_SELECT_STMT && s->parent != NULL) {
            return bind_error(b, c->node.location, ST_FEATURE_NOT_SUPPORTED,
                              "WITH clause containing a data-modifying statement must be at the top level");
        }
        for (uint32_t k = 0; k < i; k++) {
            if (str_eq(((AstCommonTableExpr *)with->ctes.items[k])->name, c->name)) {
                return bind_error(b, c->node.location, ST_DUPLICATE_ALIAS,
                                  "WITH query name \"%s\" specified more than once", c->name.p);
            }
        }
    }
    AstList order = {0};
    TRY(with != NULL ? bind_with_order(b, with, &order) : ST_OK);
    for (uint32_t i = 0; i < order.count; i++) {
        TRY(one(b, s, with, (AstCommonTableExpr *)order.items[i]));
    }
    return ST_OK;
}
