/*
 * bind/modify/rule.c: the products of a statement whose target has rules, or is a catalog (see rewrite.h).
 *
 * An action is a statement with one more item at the start of its FROM: the rows that the written statement would change,
 * as OLD and NEW. As in PostgreSQL each product reads those rows anew, and computes a volatile new value anew.
 * If neither the rule nor the statement's WHERE names the target's rows, the action is not joined with them.
 */
#include "catalog/objects/rule.h"

#include "bind/modify/modify_int.h"
#include "bind/modify/rewrite.h"
#include "bind/routine/authors.h"
#include "catalog/objects/trigger.h"

enum { OLD, NEW, ROW_KINDS };
static const char *const ROW_NAMES[ROW_KINDS] = {"old", "new"};

/* The rows that a statement would change. */
typedef struct ChangedRows {
    Logical *root;
    RangeItem *items[ROW_KINDS];   /* NULL: the command has no such row */
    BIND_VEC(RangeItem *) carried; /* the statement's FROM items, which its RETURNING may name */
} ChangedRows;

typedef struct RuleRows {
    ChangedRows rows;
    const AstList *from; /* where they belong in the action; NULL once they are there */
    uint32_t depth;      /* of the action */
    Oid rule;            /* 0 while it is being defined */
    bool has_inserted;   /* this action or a later one is an INSERT, which cannot return what is carried */
    bool is_silent;      /* this action or a later one has no RETURNING, so the product returns no rows */
    struct RuleRows *outer;
} RuleRows;

static char event_of(LogicalModifyKind kind)
{
    return kind == LOGICAL_INSERT ? RULE_INSERT : kind == LOGICAL_UPDATE ? RULE_UPDATE : RULE_DELETE;
}

static bool fires(const Binder *b, const CatRule *rule, LogicalModifyKind kind)
{
    const BindRewrite *rewrite = b->env->rewrite;
    return rewrite != NULL && (kind == LOGICAL_MERGE || rule->event == event_of(kind)) &&
           trigger_fires(rule->enabled, rewrite->is_replica);
}

static bool any_fires(const Binder *b, const CatRelation *rel, LogicalModifyKind kind)
{
    bool any = false;
    for (uint32_t i = 0; i < rel->n_rules; i++) {
        any |= fires(b, &rel->rules[i], kind);
    }
    return any;
}

/* Of the target, or of a view through which the statement changes it. */
static bool any_fires_on_the_way(const Modify *m, LogicalModifyKind kind)
{
    bool any = any_fires(m->b, m->rel, kind);
    for (const ViewTarget *v = m->views; v != NULL; v = v->above) {
        any |= any_fires(m->b, v->rel, kind);
    }
    return any;
}

static bool has_instead(const Binder *b, const CatRelation *rel, LogicalModifyKind kind, bool is_conditional)
{
    bool has = false;
    for (const CatRule *rule = rel->rules; rel->n_rules > 0 && rule < rel->rules + rel->n_rules; rule++) {
        has |= fires(b, rule, kind) && rule->is_instead && (rule->condition != NULL) == is_conditional;
    }
    return has && kind != LOGICAL_MERGE;
}

/* The step from the statement at hand towards the wanted product; NULL: it is that product. */
static const RewriteStep *next_step(const Binder *b)
{
    const uint32_t depth = b->rule_rows != NULL ? b->rule_rows->depth : 0;
    return b->env->rewrite != NULL && depth < b->env->rewrite->depth ? &b->env->rewrite->path[depth] : NULL;
}

/* NULL: the step leads to no rule of this relation. */
static const CatRule *rule_of_step(const CatRelation *rel, const RewriteStep *step)
{
    for (uint32_t i = 0; step != NULL && i < rel->n_rules; i++) {
        if (rel->rules[i].oid == step->rule) {
            return &rel->rules[i];
        }
    }
    return NULL;
}

/* ---- targets ---- */

bool modify_stops_at_view(const Modify *m, const CatRelation *rel, LogicalModifyKind kind)
{
    return has_instead(m->b, rel, kind, false) || rule_of_step(rel, next_step(m->b)) != NULL;
}

static Status refuse_merge(Binder *b, const CatRelation *rel)
{
    const Status st = bind_error(b, -1, ST_FEATURE_NOT_SUPPORTED, "cannot execute MERGE on relation \"%s\"", rel->name);
    err_detail(b->cx->err, "MERGE is not supported for relations with rules.");
    return st;
}

Status modify_refuse_view_rules(Modify *m, const CatRelation *view, LogicalModifyKind kind)
{
    if (m->b->env->rewrite != NULL) {
        m->b->env->rewrite->has_rules |= view->n_rules > 0;
    }
    TRY(kind == LOGICAL_MERGE && any_fires(m->b, view, kind) ? refuse_merge(m->b, view) : ST_OK);
    if (!has_instead(m->b, view, kind, true)) {
        return ST_OK;
    }
    const Status st =
        bind_error(m->b, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "cannot change view \"%s\"", view->name);
    err_detail(m->b->cx->err, "Views with conditional DO INSTEAD rules are not automatically updatable.");
    err_hint(m->b->cx->err, "Provide an INSTEAD OF trigger or an unconditional DO INSTEAD rule.");
    return st;
}

/* Rows of catalogs change through the catalog module alone: its cache must know. ddl/catalog_write.c does that for these. */
static bool is_writable_catalog(const CatRelation *rel)
{
    static const CatTableNo tables[] = {CAT_pg_attribute, CAT_pg_constraint,  CAT_pg_database,
                                        CAT_pg_depend,    CAT_pg_description, CAT_pg_enum};
    bool is = false;
    for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
        is |= cat_table_defs[tables[i]].oid == rel->oid;
    }
    return is;
}

Status modify_admit_target(Modify *m, LogicalModifyKind kind)
{
    Binder *b = m->b;
    const bool stands_alone = kind != LOGICAL_MERGE && m->s->parent == NULL && !b->env->params_are_rows;
    if (m->rel->oid < OID_FIRST_NORMAL) {
        return stands_alone && b->env->rewrite != NULL && b->rule_rows == NULL && m->views == NULL &&
                       b->changed.n == 1 && is_writable_catalog(m->rel)
                   ? ST_OK
                   : bind_error(b, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied: \"%s\" is a system catalog",
                                m->rel->name);
    }
    if (b->env->rewrite != NULL) {
        b->env->rewrite->has_rules |= m->rel->n_rules > 0;
    }
    if (!any_fires_on_the_way(m, kind)) {
        return ST_OK;
    }
    TRY(kind == LOGICAL_MERGE ? refuse_merge(b, m->rel) : ST_OK);
    const uint32_t depth = b->rule_rows != NULL ? b->rule_rows->depth : 0;
    if (b->env->params_are_rows) {
        return bind_unsupported(b, -1, "adding rows to an INSERT whose table has rules");
    }
    return stands_alone && b->changed.n == depth + 1
               ? ST_OK
               : bind_unsupported(b, -1, "a rule in a statement that changes rows in WITH");
}

/* ---- OLD and NEW ---- */

static Status new_row_item(Binder *b, const CatRelation *rel, const char *name, RangeItem **out)
{
    RangeItem *item = ARENA_NEW(b->c.b.arena, RangeItem);
    RangeColumn *columns = ARENA_ARRAY(b->c.b.arena, RangeColumn, rel->n_columns + 1U);
    if (item == NULL || columns == NULL) {
        (void)ctx_nomem(b->cx, rel->n_columns * sizeof *columns);
        return ST_OUT_OF_MEMORY;
    }
    *item = (RangeItem){.name = name, .rel = rel, .columns = columns};
    for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
        if (!c->dropped) { /* They belong to no table, since the rule may read what the statement's role may not. */
            columns[item->n_columns++] = (RangeColumn){.name = c->name, .attribute = c->attnum};
        }
    }
    *out = item;
    return ST_OK;
}

/* Generated columns are computed from the other new values. */
static Status generate(Modify *m, RangeItem *row)
{
    Binder *b = m->b;
    Scope *s = scope_new(b, NULL);
    const ScopeEntry entry = {.item = row, .table_visible = true, .columns_visible = true};
    TRY(s != NULL ? PUSH(b, &s->names, entry) : ST_OUT_OF_MEMORY);
    for (RangeColumn *r = row->columns; r < row->columns + row->n_columns; r++) {
        const CatColumn *c = &m->rel->columns[r->attribute - 1];
        const Expr *value = NULL;
        if (c->generated != '\0') {
            TRY(modify_stored_expr(b, s, m->rel, c->default_text, PLACE_GENERATED, &value));
            TRY(modify_assign(m, c, value, &r->expr));
        }
    }
    return ST_OK;
}

static Status row_of(Modify *m, unsigned which, RangeItem **out)
{
    const bool inserts = m->l->u.modify.kind == LOGICAL_INSERT;
    uint32_t next_set = 0;
    TRY(new_row_item(m->b, m->rel, ROW_NAMES[which], out));
    for (uint32_t i = 0; i < (*out)->n_columns; i++) {
        RangeColumn *r = &(*out)->columns[i];
        if (which == NEW && next_set < m->set.n && m->set.v[next_set].attribute == r->attribute) {
            r->expr = m->set.v[next_set++].value;
        } else if (inserts) {
            TRY(expr_const_null(&m->b->c.b, &m->rel->columns[r->attribute - 1].value_type, &r->expr));
        } else {
            r->expr = m->table->columns[i].expr;
        }
    }
    return which == NEW ? generate(m, *out) : ST_OK;
}

static Status changed_rows(Modify *m, ChangedRows *out)
{
    const LogicalModifyKind kind = m->l->u.modify.kind;
    *out = (ChangedRows){.root = m->l->left};
    TRY(kind != LOGICAL_INSERT ? row_of(m, OLD, &out->items[OLD]) : ST_OK);
    return kind != LOGICAL_DELETE ? row_of(m, NEW, &out->items[NEW]) : ST_OK;
}

static Status show_rows(Binder *b, Scope *s, const ChangedRows *rows, bool columns_visible)
{
    for (unsigned which = 0; which < ROW_KINDS; which++) {
        const ScopeEntry e = {.item = rows->items[which], .table_visible = true, .columns_visible = columns_visible};
        TRY(e.item != NULL ? PUSH(b, &s->names, e) : ST_OK);
    }
    return ST_OK;
}

static Status filter(Binder *b, const Expr *condition, Logical **io)
{
    TRY(bind_logical(b, LOGICAL_FILTER, *io, NULL, io));
    (*io)->u.filter.condition = condition;
    return ST_OK;
}

static Status bind_over(Binder *b, const ChangedRows *rows, AstNode *condition, const Expr **out)
{
    Scope *s = scope_new(b, NULL);
    TRY(s != NULL ? show_rows(b, s, rows, true) : ST_OUT_OF_MEMORY);
    return bind_condition(b, s, condition, PLACE_WHERE, "WHERE", out);
}

/* The relations in a rule are used with the rights of the table's owner. */
typedef struct Outside {
    Author author;
    Oid reader;
    uint32_t rule_text;
} Outside;

static Status enter_rule(Binder *b, const CatRelation *rel, const CatRule *rule, const ChangedRows *rows, Outside *out)
{
    for (unsigned which = 0; which < ROW_KINDS; which++) {
        if (rows->items[which] != NULL) {
            rows->items[which]->by_number = rule_is_bound(rule);
        }
    }
    out->author = b->author;
    TRY(author_enter_relation(b, rel, WRITTEN_BY_ADMINISTRATORS));
    out->reader = bind_stored_begin(b, rel->owner);
    out->rule_text = b->rule_text;
    b->rule_text = rule_is_bound(rule) ? 0 : b->stored + 1;
    return ST_OK;
}

static Status leave_rule(Binder *b, const Outside *outside, Status st)
{
    b->author = outside->author;
    b->rule_text = outside->rule_text;
    return bind_stored_end(b, outside->reader, st, -1);
}

static Status condition_of(Modify *m, const CatRule *rule, const ChangedRows *rows, const Expr **out)
{
    Binder *b = m->b;
    AstNode *node = NULL;
    Outside outside;
    TRY(enter_rule(b, m->rel, rule, rows, &outside));
    const Status st = parse_expr(&parse_stored, b->cx, rule->condition, strlen(rule->condition), &node);
    return leave_rule(b, &outside, st == ST_OK ? bind_over(b, rows, node, out) : st);
}

/* Makes OLD and NEW columns of the level `s`, which may be NULL. A sequence's next value stays where it is named. */
static Status project_rows(Binder *b, Scope *s, const ChangedRows *rows, Rows *out)
{
    Targets values = {0};
    BIND_VEC(const Expr **) projected = {0};
    BIND_VEC(RangeItem *) items = {0};
    for (unsigned which = 0; which < ROW_KINDS + rows->carried.n; which++) {
        RangeItem *item = which < ROW_KINDS ? rows->items[which] : rows->carried.v[which - ROW_KINDS];
        for (uint32_t i = 0; item != NULL && i < item->n_columns + item->n_later; i++) {
            RangeColumn *r = &item->columns[i];
            if (s == NULL ||
                (r->expr->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_COLUMN | EXPR_HAS_SUBLINK)) != EXPR_HAS_VOLATILE) {
                TRY(PUSH(b, &values, ((Target){.expr = r->expr, .name = r->name})));
                TRY(PUSH(b, &projected, &r->expr));
                TRY(PUSH(b, &items, item));
            }
        }
        if (item != NULL && item->witness != NULL) {
            TRY(PUSH(b, &values, ((Target){.expr = item->witness, .name = "?column?"})));
            TRY(PUSH(b, &projected, &item->witness));
            TRY(PUSH(b, &items, item));
        }
    }
    TRY(bind_project(b, rows->root, &values, out));
    for (uint32_t i = 0; i < projected.n; i++) {
        const LogicalColumn *c = &out->columns[i];
        b->owners.v[c->id] = (ColumnOwner){.scope = s, .item = items.v[i], .name = c->name};
        TRY(expr_column(&b->c.b, c->id, &c->type, -1, projected.v[i]));
    }
    return ST_OK;
}

Status bind_rule_rows(Binder *b, Scope *s, const AstList *from, Logical **out_rows)
{
    RuleRows *r = b->rule_rows;
    Rows projected;
    if (r == NULL || r->from != from) {
        return ST_OK;
    }
    r->from = NULL;
    TRY(project_rows(b, s, &r->rows, &projected));
    *out_rows = projected.root;
    return show_rows(b, s, &r->rows, false);
}

/* ---- actions ---- */

static AstList *returning_of(AstNode *action)
{
    switch (action->tag) {
    case AST_INSERT_STMT: return &((AstInsertStmt *)action)->returning;
    case AST_UPDATE_STMT: return &((AstUpdateStmt *)action)->returning;
    case AST_DELETE_STMT: return &((AstDeleteStmt *)action)->returning;
    default: return NULL;
    }
}

static const AstList *place_of_rows(AstNode *action)
{
    const AstInsertStmt *insert = (const AstInsertStmt *)action;
    const AstSelectStmt *select = (const AstSelectStmt *)action;
    switch (action->tag) {
    case AST_UPDATE_STMT: return &((AstUpdateStmt *)action)->from;
    case AST_DELETE_STMT: return &((AstDeleteStmt *)action)->using;
    case AST_INSERT_STMT: return insert->source != NULL ? place_of_rows(insert->source) : &insert->columns;
    default: return select->values.count > 0 ? &select->values : &select->from;
    }
}

/* It is sent once, also if no row changes. */
static Status notify(Binder *b, const AstNotifyStmt *q, Rows *out)
{
    const ValueType text = value_type_of(OID_TEXT);
    const Str texts[] = {q->channel, q->payload.p != NULL ? q->payload : STR_LIT("")};
    const Expr *args[ARRAY_LEN(texts)];
    Target call = {.name = "pg_notify"};
    Logical *one = NULL;
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        const StrView view = strview_make(texts[i].p, (uint32_t)texts[i].len);
        TRY(expr_const(&b->c.b, &text, &view, -1, &args[i]));
    }
    TRY(bind_call(b, "pg_notify", args, ARRAY_LEN(args), -1, &call.expr));
    TRY(bind_one_row(b, &one));
    return bind_project(b, one, &(Targets){&call, 1, 1}, out);
}

static Status bind_action(Binder *b, RuleRows *r, AstNode *action, Rows *out)
{
    r->outer = b->rule_rows;
    r->depth = r->outer != NULL ? r->outer->depth + 1 : 1;
    for (RuleRows *at = r; at != NULL; at = at->outer) {
        at->has_inserted |= action->tag == AST_INSERT_STMT;
        at->is_silent |= returning_of(action) == NULL || returning_of(action)->count == 0;
    }
    if (action->tag == AST_NOTIFY_STMT) {
        return notify(b, (const AstNotifyStmt *)action, out);
    }
    r->from = place_of_rows(action);
    b->rule_rows = r;
    const Status st =
        action->tag == AST_SELECT_STMT ? bind_select(b, NULL, action, true, out) : bind_modify(b, NULL, action, out);
    b->rule_rows = r->outer;
    TRY(st);
    return r->from == NULL ? ST_OK : bind_unsupported(b, -1, "a set operation or a sorted VALUES as a rule's action");
}

static Status actions_of(Binder *b, const CatRule *rule, AstStmtList **out)
{
    const char *text = rule->actions != NULL ? rule->actions : "";
    return parse_sql(&parse_stored, b->cx, text, strlen(text), out);
}

/* ---- RETURNING ---- */

static LogicalExprs *outputs_of(Logical *root)
{
    ASSERT(root->kind == LOGICAL_MODIFY || root->kind == LOGICAL_PROJECT);
    return root->kind == LOGICAL_MODIFY ? &root->u.modify.returning : &root->u.project;
}

/* The columns of the FROM items pass through the action, but not their system columns. */
static Status carry_from_items(Modify *m, ChangedRows *io)
{
    const RuleRows *outer = m->b->rule_rows;
    for (uint32_t i = 0; outer != NULL && !outer->has_inserted && i < outer->rows.carried.n; i++) {
        TRY(PUSH(m->b, &io->carried, outer->rows.carried.v[i]));
    }
    for (uint32_t i = 0; i < m->s->names.n; i++) {
        RangeItem *item = m->s->names.v[i].item;
        if (item != m->target) {
            TRY(item->nullable && item->side != NULL ? bind_witness(m->b, m->s, item) : ST_OK);
            item->scan = NULL;
            TRY(PUSH(m->b, &io->carried, item));
        }
    }
    return ST_OK;
}

/* The statement's own list over a row of its relation, and with `sees_from` over the carried items. */
static Status bind_returned(Modify *m, RangeItem *row, bool sees_from, const AstList *returning, Logical *child,
                            Rows *out)
{
    Binder *b = m->b;
    const Expr **conditions = ARENA_ARRAY(b->c.b.arena, const Expr *, modify_views(m) + 1U);
    Scope *s = scope_new(b, NULL);
    ScopeEntry e = {.table_visible = true, .columns_visible = true};
    Targets t = {0};
    if (conditions == NULL || s == NULL) {
        return ctx_nomem(b->cx, sizeof *s);
    }
    if (modify_renames_rows(returning)) {
        return bind_unsupported(b, -1, "RETURNING WITH through an INSTEAD rule");
    }
    row->name = m->target->name;
    row->by_number = m->by_number;
    for (uint32_t i = 0; i < row->n_columns; i++) {
        row->columns[i].table = m->rel->oid;
    }
    TRY(modify_over_views(m, row, m->target->name, &e.item, conditions));
    TRY(PUSH(b, &s->names, e));
    for (uint32_t i = 0; i < m->s->names.n; i++) {
        const ScopeEntry *other = &m->s->names.v[i];
        TRY(sees_from && other->item != m->target ? PUSH(b, &s->names, *other) : ST_OK);
    }
    s->ctes = m->s->ctes;
    TRY(bind_targets(b, s, returning, PLACE_RETURNING, &t));
    for (uint32_t i = 0; i < t.n; i++) {
        TRY(coerce_known(&b->c, t.v[i].expr, &t.v[i].expr));
    }
    return bind_project(b, child, &t, out);
}

/* The action returns rows of the relation. The statement's list over those takes the place of the action's. */
static Status pass_on_returned(Modify *m, bool sees_from, const AstList *returning, Rows *io)
{
    Logical *root = io->root;
    RangeItem *row = NULL;
    Rows own;
    TRY(new_row_item(m->b, m->rel, NULL, &row));
    if (row->n_columns != io->n) {
        return bind_error(m->b, -1, ST_INVALID_OBJECT_DEFINITION, "RETURNING list has too %s entries",
                          io->n < row->n_columns ? "few" : "many");
    }
    for (uint32_t i = 0; i < io->n; i++) {
        RangeColumn *r = &row->columns[i];
        TRY(modify_assign(m, &m->rel->columns[r->attribute - 1], outputs_of(root)->v[i], &r->expr));
    }
    TRY(bind_returned(m, row, sees_from, returning, NULL, &own));
    *outputs_of(root) = own.root->u.project;
    root->columns = own.root->columns;
    *io = own;
    io->root = root;
    return ST_OK;
}

/* ---- products ---- */

typedef struct RowSearch {
    const Modify *m;
    bool is_named;
} RowSearch;

/* In a bound rule no other item has these names, and all columns are qualified. */
static Status find_rule_row(void *search, AstNode *node)
{
    RowSearch *s = search;
    TRY(bind_deeper(s->m->b));
    for (unsigned which = 0; node->tag == AST_COLUMN_REF && which < ROW_KINDS; which++) {
        const AstNames *names = &((const AstColumnRef *)node)->names;
        s->is_named |= names->count > 0 && str_eq(names->items[0], str_from(ROW_NAMES[which]));
    }
    return ast_each_child(node, find_rule_row, search);
}

static Status find_target_column(void *search, const Expr *e, uint32_t depth, const Expr **out)
{
    RowSearch *s = search;
    (void)depth;
    (void)out;
    s->is_named |= e->kind == EXPR_COLUMN && s->m->b->owners.v[e->u.column].item == s->m->table;
    return ST_OK;
}

static Status rows_for_action(Modify *m, const CatRule *rule, AstNode *action, ChangedRows *out)
{
    Binder *b = m->b;
    RowSearch search = {m, m->l->u.modify.kind == LOGICAL_INSERT || m->is_filtered || !rule_is_bound(rule)};
    TRY(search.is_named ? ST_OK : find_rule_row(&search, action));
    TRY(search.is_named || m->where == NULL ? ST_OK : bind_replace(b, find_target_column, &search, &m->where));
    if (!search.is_named && rule->condition != NULL) {
        AstNode *condition = NULL;
        TRY(parse_expr(&parse_stored, b->cx, rule->condition, strlen(rule->condition), &condition));
        TRY(find_rule_row(&search, condition));
    }
    if (search.is_named) {
        return changed_rows(m, out);
    }
    *out = (ChangedRows){.root = m->others};
    TRY(out->root == NULL ? bind_one_row(b, &out->root) : ST_OK);
    return m->where != NULL ? filter(b, m->where, &out->root) : ST_OK;
}

static Status follow(Modify *m, const RewriteStep *step, const AstList *returning, Rows *out)
{
    Binder *b = m->b;
    const CatRule *rule = rule_of_step(m->rel, step);
    RuleRows r = {.rule = step->rule};
    AstStmtList *actions = NULL;
    const Expr *condition = NULL;
    Outside outside;
    TRY(rule != NULL ? actions_of(b, rule, &actions) : ST_OK);
    if (actions == NULL || step->action >= actions->count) {
        return bind_error(b, -1, ST_OBJECT_IN_USE, "the rules of \"%s\" have changed while they ran", m->rel->name);
    }
    AstNode *action = actions->items[step->action].stmt;
    AstList *returned = returning_of(action);
    TRY(rows_for_action(m, rule, action, &r.rows));
    if (returned != NULL && returning->count == 0) {
        returned->count = 0;
    }
    TRY(returned != NULL && returned->count > 0 ? carry_from_items(m, &r.rows) : ST_OK);
    TRY(rule->condition != NULL ? condition_of(m, rule, &r.rows, &condition) : ST_OK);
    TRY(condition != NULL ? filter(b, condition, &r.rows.root) : ST_OK);
    b->env->rewrite->command = (AstTag)action->tag;
    TRY(enter_rule(b, m->rel, rule, &r.rows, &outside));
    TRY(leave_rule(b, &outside, bind_action(b, &r, action, out)));
    return !r.is_silent ? pass_on_returned(m, !r.has_inserted, returning, out) : ST_OK;
}

static Status do_nothing(Modify *m, const AstList *returning, Rows *out)
{
    ChangedRows rows;
    const Expr *never = NULL;
    m->b->env->rewrite->is_replaced = true;
    TRY(changed_rows(m, &rows));
    TRY(expr_const_bool(&m->b->c.b, false, &never));
    TRY(filter(m->b, never, &rows.root));
    return bind_returned(m, rows.items[rows.items[NEW] != NULL ? NEW : OLD], true, returning, rows.root, out);
}

/* A conditional INSTEAD rule leaves the statement those rows for which its condition is not true. */
static Status leave_other_rows(Modify *m, const CatRule *rule)
{
    ChangedRows rows;
    const Expr *condition = NULL;
    TRY(changed_rows(m, &rows));
    TRY(condition_of(m, rule, &rows, &condition));
    TRY(expr_bool_test(&m->b->c.b, condition, EXPR_IS_NOT_TRUE, &condition));
    return filter(m->b, condition, &m->l->left);
}

static Status refuse_recursion(Modify *m, const CatRule *rule)
{
    const RuleRows *r = m->b->rule_rows;
    if (r != NULL && r->depth == REWRITE_DEPTH_MAX) {
        return bind_error(m->b, -1, ST_STATEMENT_TOO_COMPLEX, "rules are nested more than %d deep", REWRITE_DEPTH_MAX);
    }
    while (r != NULL && r->rule != rule->oid) {
        r = r->outer;
    }
    return r == NULL ? ST_OK
                     : bind_error(m->b, -1, ST_INVALID_OBJECT_DEFINITION,
                                  "infinite recursion detected in rules for relation \"%s\"", m->rel->name);
}

typedef struct Steps {
    BIND_VEC(RewriteStep) found;
    bool returns; /* one of the actions has RETURNING */
} Steps;

static Status add_steps(Modify *m, const CatRelation *rel, Steps *io)
{
    Binder *b = m->b;
    const bool is_replaced = has_instead(b, rel, m->l->u.modify.kind, false);
    for (const CatRule *rule = rel->rules; rel->n_rules > 0 && rule < rel->rules + rel->n_rules; rule++) {
        AstStmtList *actions = NULL;
        if (!fires(b, rule, m->l->u.modify.kind)) {
            continue;
        }
        TRY(refuse_recursion(m, rule));
        TRY(actions_of(b, rule, &actions));
        for (uint32_t i = 0; i < actions->count; i++) {
            const AstList *returned = returning_of(actions->items[i].stmt);
            io->returns |= returned != NULL && returned->count > 0;
            TRY(PUSH(b, &io->found, ((RewriteStep){rule->oid, i, rule->is_instead})));
        }
        TRY(rule->is_instead && !is_replaced ? leave_other_rows(m, rule) : ST_OK);
    }
    return ST_OK;
}

/* The actions of an INSERT run from the table up through the views, and all others from the top down. */
static Status find_steps(Modify *m, const CatRelation *rel, const ViewTarget *above, Steps *io)
{
    const bool inserts = m->l->u.modify.kind == LOGICAL_INSERT;
    TRY(inserts ? add_steps(m, rel, io) : ST_OK);
    TRY(above != NULL ? find_steps(m, above->rel, above->above, io) : ST_OK);
    return inserts ? ST_OK : add_steps(m, rel, io);
}

static Status refuse_returning(Modify *m)
{
    const LogicalModifyKind kind = m->l->u.modify.kind;
    const char *word = kind == LOGICAL_INSERT ? "INSERT" : kind == LOGICAL_UPDATE ? "UPDATE" : "DELETE";
    const Status st = bind_error(m->b, -1, ST_FEATURE_NOT_SUPPORTED, "cannot perform %s RETURNING on relation \"%s\"",
                                 word, m->rel->name);
    err_hint(m->b->cx->err, "You need an unconditional ON %s DO INSTEAD rule with a RETURNING clause.", word);
    return st;
}

static Status rewrite_catalog(Modify *m, const AstOnConflict *conflict, const AstList *returning, Rows *out)
{
    ChangedRows rows;
    m->b->env->rewrite->catalog = m->rel->oid;
    if (conflict != NULL || returning->count > 0) {
        return bind_unsupported(m->b, -1, "ON CONFLICT or RETURNING in a change of a system catalog");
    }
    if (m->b->env->rewrite->depth == 0) {
        return do_nothing(m, returning, out);
    }
    TRY(changed_rows(m, &rows));
    return project_rows(m->b, NULL, &rows, out);
}

static Status refuse_conflict(Modify *m)
{
    return any_fires(m->b, m->rel, LOGICAL_INSERT) || any_fires(m->b, m->rel, LOGICAL_UPDATE)
               ? bind_error(m->b, -1, ST_FEATURE_NOT_SUPPORTED,
                            "INSERT with ON CONFLICT clause cannot be used with table that has INSERT or UPDATE rules")
               : ST_OK;
}

Status modify_rewrite(Modify *m, const AstOnConflict *conflict, const AstList *returning, Rows *out)
{
    Binder *b = m->b;
    const LogicalModifyKind kind = m->l->u.modify.kind;
    const bool is_replaced = has_instead(b, m->rel, kind, false);
    Steps steps = {0};
    out->root = NULL;
    if (m->rel->oid < OID_FIRST_NORMAL) {
        return rewrite_catalog(m, conflict, returning, out);
    }
    if (next_step(b) != NULL && any_fires(b, m->rel, kind)) {
        return follow(m, next_step(b), returning, out);
    }
    TRY(conflict != NULL ? refuse_conflict(m) : ST_OK);
    if (!any_fires_on_the_way(m, kind)) {
        return ST_OK;
    }
    TRY(find_steps(m, m->rel, m->views, &steps));
    b->env->rewrite->steps = steps.found.v;
    b->env->rewrite->n_steps = steps.found.n;
    if ((is_replaced || has_instead(b, m->rel, kind, true)) && returning->count > 0 && !steps.returns) {
        return refuse_returning(m);
    }
    return is_replaced ? do_nothing(m, returning, out) : ST_OK;
}

/* ---- definitions ---- */

static Status scan_as(Binder *b, const AstRuleStmt *q, unsigned which, ChangedRows *io)
{
    Scope *s = scope_new(b, NULL);
    Logical *scan = NULL;
    TRY(s != NULL ? bind_table(b, s, q->relation, LOCK_ACCESS_SHARE, 0, &io->items[which], &scan) : ST_OUT_OF_MEMORY);
    io->items[which]->name = ROW_NAMES[which];
    io->items[which]->scan = NULL; /* no system columns */
    TRY(PUSH(b, &b->notes->rows, io->items[which]));
    if (io->root == NULL) {
        io->root = scan;
        return ST_OK;
    }
    TRY(bind_logical(b, LOGICAL_JOIN, io->root, scan, &io->root));
    io->root->u.join.kind = LOGICAL_INNER;
    return ST_OK;
}

static Status check_returned(Binder *b, const RangeItem *row, const Rows *returned)
{
    if (returned->n != row->n_columns) {
        return bind_error(b, -1, ST_INVALID_OBJECT_DEFINITION, "RETURNING list has too %s entries",
                          returned->n < row->n_columns ? "few" : "many");
    }
    for (uint32_t i = 0; i < returned->n; i++) {
        const RangeColumn *c = &row->columns[i];
        const Oid given = type_declared(&returned->columns[i].type), wanted = type_declared(&c->expr->type);
        if (given != wanted) {
            const Status st =
                bind_error(b, -1, ST_INVALID_OBJECT_DEFINITION,
                           "RETURNING list's entry %u has different type from column \"%s\"", i + 1, c->name);
            err_detail(b->cx->err, "RETURNING list entry has type %s, but column has type %s.", type_text(given).s,
                       type_text(wanted).s);
            return st;
        }
    }
    return ST_OK;
}

Status bind_rule_definition(Binder *b, const AstRuleStmt *q, AstNode *action)
{
    RuleRows r = {.rule = 0};
    Rows rows = {0};
    ASSERT(b->notes != NULL && b->env->rewrite == NULL);
    TRY(q->event != AST_CMD_INSERT ? scan_as(b, q, OLD, &r.rows) : ST_OK);
    TRY(q->event != AST_CMD_DELETE ? scan_as(b, q, NEW, &r.rows) : ST_OK);
    if (action == NULL) {
        Scope *s = scope_new(b, NULL);
        TRY(s != NULL ? note_query(b, s, &q->node) : ST_OUT_OF_MEMORY);
        return bind_over(b, &r.rows, q->where, &s->note->where);
    }
    const AstList *returned = returning_of(action);
    TRY(bind_action(b, &r, action, &rows));
    /* A stored rule can still be shown after its relation has got more columns. */
    return returned != NULL && returned->count > 0 && b->stored == 0
               ? check_returned(b, r.rows.items[q->event == AST_CMD_INSERT ? NEW : OLD], &rows)
               : ST_OK;
}
