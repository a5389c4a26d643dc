/*
 * bind/modify/rule.c: the products of a statement whose target has rules, or is a catalog (see rewrite.h).
 *
 * An action is a statement with one more item at the start of its FROM: the rows that the written statement would change,
 * as OLD and NEW. As in PostgreSQL each product reads those rows anew, and computes a volatile new value anew.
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
    RangeItem *items[ROW_KINDS]; /* NULL: the command has no such row */
} ChangedRows;

typedef struct RuleRows {
    ChangedRows rows;
    const AstList *from; /* where they belong in the action; NULL once they are there */
    uint32_t depth;      /* of the action */
    Oid rule;            /* 0 while it is being defined */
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

static bool is_definition(const Binder *b)
{
    return b->rule_rows != NULL && b->rule_rows->rule == 0;
}

/* ---- targets ---- */

/* The action of a rule that is being defined may change a view whose own rules a dump defines later. */
bool modify_is_replaced(const Modify *m, const CatRelation *rel, LogicalModifyKind kind)
{
    bool is = is_definition(m->b) && rel->kind == 'v';
    for (const CatRule *rule = rel->rules; rel->n_rules > 0 && rule < rel->rules + rel->n_rules; rule++) {
        is |= fires(m->b, rule, kind) && rule->is_instead && rule->condition == NULL;
    }
    return is && kind != LOGICAL_MERGE;
}

Status modify_refuse_view_rules(Modify *m, const CatRelation *view, LogicalModifyKind kind)
{
    if (m->b->env->rewrite != NULL) {
        m->b->env->rewrite->has_rules |= view->n_rules > 0;
    }
    if (!any_fires(m->b, view, kind)) {
        return ST_OK;
    }
    const Status st = bind_error(m->b, -1, ST_FEATURE_NOT_SUPPORTED, "cannot change view \"%s\"", view->name);
    err_detail(m->b->cx->err, "Views with rules for the command are not automatically updatable.");
    err_hint(m->b->cx->err, "Provide an INSTEAD OF trigger or an unconditional DO INSTEAD rule.");
    return st;
}

/* Rows of catalogs change through the catalog module alone: its cache must know. ddl/catalog_write.c does that for these. */
static bool is_writable_catalog(const CatRelation *rel)
{
    static const CatTableNo tables[] = {CAT_pg_attribute, CAT_pg_constraint, CAT_pg_database, CAT_pg_depend,
                                        CAT_pg_enum};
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
    if (!any_fires(b, m->rel, kind)) {
        return ST_OK;
    }
    if (kind == LOGICAL_MERGE) {
        const Status st =
            bind_error(b, -1, ST_FEATURE_NOT_SUPPORTED, "cannot execute MERGE on relation \"%s\"", m->rel->name);
        err_detail(b->cx->err, "MERGE is not supported for relations with rules.");
        return st;
    }
    const uint32_t depth = b->rule_rows != NULL ? b->rule_rows->depth : 0;
    if (b->env->params_are_rows) {
        return bind_unsupported(b, -1, "adding rows to an INSERT whose table has rules");
    }
    return stands_alone && (is_definition(b) || b->changed.n == depth + 1)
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
            TRY(modify_stored_expr(b, s, m->rel->owner, c->default_text, PLACE_GENERATED, &value));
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

static Status enter_rule(Binder *b, const CatRelation *rel, Outside *out)
{
    out->author = b->author;
    TRY(author_enter(b, rel->owner, WRITTEN_BY_ADMINISTRATORS));
    out->reader = bind_stored_begin(b, rel->owner);
    out->rule_text = b->rule_text;
    b->rule_text = b->stored + 1;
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
    TRY(enter_rule(b, m->rel, &outside));
    const Status st = parse_expr(&parse_stored, b->cx, rule->condition, strlen(rule->condition), &node);
    return leave_rule(b, &outside, st == ST_OK ? bind_over(b, rows, node, out) : st);
}

/* Makes OLD and NEW columns of the level `s`, which may be NULL. A sequence's next value stays where it is named. */
static Status project_rows(Binder *b, Scope *s, const ChangedRows *rows, Rows *out)
{
    Targets values = {0};
    BIND_VEC(RangeColumn *) projected = {0};
    BIND_VEC(RangeItem *) items = {0};
    for (unsigned which = 0; which < ROW_KINDS; which++) {
        RangeItem *item = rows->items[which];
        for (uint32_t i = 0; item != NULL && i < item->n_columns; i++) {
            RangeColumn *r = &item->columns[i];
            if (s == NULL ||
                (r->expr->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_COLUMN | EXPR_HAS_SUBLINK)) != EXPR_HAS_VOLATILE) {
                TRY(PUSH(b, &values, ((Target){.expr = r->expr, .name = r->name})));
                TRY(PUSH(b, &projected, r));
                TRY(PUSH(b, &items, item));
            }
        }
    }
    TRY(bind_project(b, rows->root, &values, out));
    for (uint32_t i = 0; i < projected.n; i++) {
        const LogicalColumn *c = &out->columns[i];
        b->owners.v[c->id] = (ColumnOwner){.scope = s, .item = items.v[i], .name = c->name};
        TRY(expr_column(&b->c.b, c->id, &c->type, -1, &projected.v[i]->expr));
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
    b->env->rewrite->command = (AstTag)action->tag;
    if (action->tag == AST_NOTIFY_STMT) {
        return notify(b, (const AstNotifyStmt *)action, out);
    }
    r->from = place_of_rows(action);
    r->outer = b->rule_rows;
    r->depth = r->outer != NULL ? r->outer->depth + 1 : 1;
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

/* The statement's own list over a row of its relation. */
static Status bind_returned(Modify *m, RangeItem *row, const AstList *returning, Logical *child, Rows *out)
{
    Binder *b = m->b;
    const Expr **conditions = ARENA_ARRAY(b->c.b.arena, const Expr *, modify_views(m) + 1U);
    Scope *s = scope_new(b, NULL);
    ScopeEntry e = {.table_visible = true, .columns_visible = true};
    Targets t = {0};
    if (conditions == NULL || s == NULL) {
        return ctx_nomem(b->cx, sizeof *s);
    }
    row->name = m->target->name;
    for (uint32_t i = 0; i < row->n_columns; i++) {
        row->columns[i].table = m->rel->oid;
    }
    TRY(modify_over_views(m, row, m->target->name, &e.item, conditions));
    TRY(PUSH(b, &s->names, e));
    s->ctes = m->s->ctes;
    TRY(bind_targets(b, s, returning, PLACE_RETURNING, &t));
    for (uint32_t i = 0; i < t.n; i++) {
        TRY(coerce_known(&b->c, t.v[i].expr, &t.v[i].expr));
    }
    return bind_project(b, child, &t, out);
}

/* The action returns rows of the relation. The statement's list over those takes the place of the action's. */
static Status pass_on_returned(Modify *m, const AstList *returning, Rows *io)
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
    TRY(bind_returned(m, row, returning, NULL, &own));
    *outputs_of(root) = own.root->u.project;
    root->columns = own.root->columns;
    *io = own;
    io->root = root;
    return ST_OK;
}

/* ---- products ---- */

static Status follow(Modify *m, const RewriteStep *step, const AstList *returning, Rows *out)
{
    Binder *b = m->b;
    const CatRule *rule = m->rel->rules, *end = rule + m->rel->n_rules;
    RuleRows r = {.rule = step->rule};
    AstStmtList *actions = NULL;
    const Expr *condition = NULL;
    Outside outside;
    while (rule < end && rule->oid != step->rule) {
        rule++;
    }
    TRY(rule < end ? actions_of(b, rule, &actions) : ST_OK);
    if (actions == NULL || step->action >= actions->count) {
        return bind_error(b, -1, ST_OBJECT_IN_USE, "the rules of \"%s\" have changed while they ran", m->rel->name);
    }
    AstNode *action = actions->items[step->action].stmt;
    AstList *returned = returning_of(action);
    if (returned != NULL && returning->count == 0) {
        returned->count = 0;
    }
    TRY(changed_rows(m, &r.rows));
    TRY(rule->condition != NULL ? condition_of(m, rule, &r.rows, &condition) : ST_OK);
    TRY(condition != NULL ? filter(b, condition, &r.rows.root) : ST_OK);
    TRY(enter_rule(b, m->rel, &outside));
    TRY(leave_rule(b, &outside, bind_action(b, &r, action, out)));
    return returned != NULL && returned->count > 0 ? pass_on_returned(m, returning, out) : ST_OK;
}

static Status do_nothing(Modify *m, const AstList *returning, Rows *out)
{
    ChangedRows rows;
    const Expr *never = NULL;
    m->b->env->rewrite->is_replaced = true;
    TRY(changed_rows(m, &rows));
    TRY(expr_const_bool(&m->b->c.b, false, &never));
    TRY(filter(m->b, never, &rows.root));
    return bind_returned(m, rows.items[rows.items[NEW] != NULL ? NEW : OLD], returning, rows.root, out);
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

/* *out_returns: one of the actions has RETURNING. */
static Status find_steps(Modify *m, bool is_replaced, bool *out_returns)
{
    Binder *b = m->b;
    BIND_VEC(RewriteStep) steps = {0};
    for (const CatRule *rule = m->rel->rules; rule < m->rel->rules + m->rel->n_rules; rule++) {
        AstStmtList *actions = NULL;
        if (!fires(b, rule, m->l->u.modify.kind)) {
            continue;
        }
        TRY(refuse_recursion(m, rule));
        TRY(actions_of(b, rule, &actions));
        for (uint32_t i = 0; i < actions->count; i++) {
            const AstList *returned = returning_of(actions->items[i].stmt);
            *out_returns |= returned != NULL && returned->count > 0;
            TRY(PUSH(b, &steps, ((RewriteStep){rule->oid, i, rule->is_instead})));
        }
        TRY(rule->is_instead && !is_replaced ? leave_other_rows(m, rule) : ST_OK);
    }
    b->env->rewrite->steps = steps.v;
    b->env->rewrite->n_steps = steps.n;
    return ST_OK;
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
    const uint32_t depth = b->rule_rows != NULL ? b->rule_rows->depth : 0;
    const bool is_replaced = modify_is_replaced(m, m->rel, kind);
    bool returns = false, has_instead = false;
    out->root = NULL;
    if (m->rel->oid < OID_FIRST_NORMAL) {
        return rewrite_catalog(m, conflict, returning, out);
    }
    if (is_definition(b)) {
        return is_replaced ? do_nothing(m, returning, out) : ST_OK;
    }
    TRY(conflict != NULL ? refuse_conflict(m) : ST_OK);
    if (!any_fires(b, m->rel, kind)) {
        return ST_OK;
    }
    if (depth < b->env->rewrite->depth) {
        return follow(m, &b->env->rewrite->path[depth], returning, out);
    }
    for (uint32_t i = 0; i < m->rel->n_rules; i++) {
        has_instead |= fires(b, &m->rel->rules[i], kind) && m->rel->rules[i].is_instead;
    }
    TRY(find_steps(m, is_replaced, &returns));
    if (has_instead && returning->count > 0 && !returns) {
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

Status bind_rule_definition(Binder *b, const AstRuleStmt *q, Rows *out)
{
    RuleRows r = {.rule = 0};
    const Expr *condition = NULL;
    ASSERT(b->env->rewrite != NULL && b->env->rewrite->depth == 1);
    const uint32_t at = b->env->rewrite->path[0].action;
    b->rule_text = b->stored + 1;
    TRY(q->event != AST_CMD_INSERT ? scan_as(b, q, OLD, &r.rows) : ST_OK);
    TRY(q->event != AST_CMD_DELETE ? scan_as(b, q, NEW, &r.rows) : ST_OK);
    TRY(bind_over(b, &r.rows, q->where, &condition));
    TRY(condition != NULL ? filter(b, condition, &r.rows.root) : ST_OK);
    if (at >= q->actions.count) {
        return project_rows(b, NULL, &r.rows, out);
    }
    const AstList *returned = returning_of(q->actions.items[at]);
    TRY(bind_action(b, &r, q->actions.items[at], out));
    return returned != NULL && returned->count > 0
               ? check_returned(b, r.rows.items[q->event == AST_CMD_INSERT ? NEW : OLD], out)
               : ST_OK;
}
