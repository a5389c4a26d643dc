/*
 * bind/modify/updatable.c: changes through views (view_query_is_auto_updatable, rewriteTargetView).
 *
 * Key idea: the target of the statement is the table at the bottom. The statement sees an item with the view's columns, which are expressions over
 * a row of that table, whichever row it is: the one that is there, the new one, the one of ON CONFLICT. So a view is laid over each of
 * them in the same way (modify_over_views), and neither planner nor executor know of it.
 */
#include "bind/modify/modify_int.h"
#include "bind/routine/authors.h"
#include "bind/routine/routine_int.h"
#include "bind/stored/query_text.h"
#include "bind/range/transition.h"
#include "catalog/objects/foreign.h"
#include "catalog/objects/rule.h"
#include "catalog/objects/user_trigger.h"

/* ---- which views can be changed ---- */

typedef struct Calls {
    Binder *b;
    Str table;      /* the name of the view's FROM item: in stored text no other has it, and columns are qualified */
    uint32_t depth; /* of subqueries */
    uint32_t own_columns, other_columns;
    bool aggregate, window, set;
} Calls;

static Status note_call(void *arg, AstNode *n);

/* An aggregate in a subquery is the view's if it names the view's columns alone. */
static Status note_function(Calls *c, AstFuncCall *f)
{
    const Calls before = *c;
    uint32_t first, rows = fn_by_name(f->name.items[f->name.count - 1], &first);
    TRY(ast_each_child(&f->node, note_call, c));
    const bool own = c->depth == 0 || (c->own_columns > before.own_columns && c->other_columns == before.other_columns);
    c->window |= c->depth == 0 && f->over != NULL;
    for (uint32_t i = 0; i < rows; i++) {
        const FnRow *fn = &fn_rows[fn_name_index[first + i]];
        c->aggregate |= own && fn->kind == 'a' && f->over == NULL;
        c->set |= c->depth == 0 && (fn->flags & FN_RETSET);
    }
    Visible of_users;
    TRY(routine_visible_functions(c->b, &f->name, true, &of_users));
    for (uint32_t i = 0; i < of_users.n; i++) {
        c->aggregate |= own && of_users.rows[i].fn->kind == 'a' && f->over == NULL;
        c->set |= c->depth == 0 && (of_users.rows[i].fn->flags & FN_RETSET);
    }
    return ST_OK;
}

static Status note_call(void *arg, AstNode *n)
{
    Calls *c = arg;
    if (n->tag == AST_FUNC_CALL) {
        return note_function(c, (AstFuncCall *)n);
    }
    if (n->tag == AST_COLUMN_REF) {
        const AstNames *names = &((const AstColumnRef *)n)->names;
        const bool own = names->count > 0 && str_eq(names->items[0], c->table);
        c->own_columns += own;
        c->other_columns += !own;
    }
    c->depth += n->tag == AST_SELECT_STMT;
    Status st = ast_each_child(n, note_call, c);
    c->depth -= n->tag == AST_SELECT_STMT;
    return st;
}

/* In PostgreSQL's words and order; NULL: its rows are those of the one relation in FROM. */
static Status why_not(Binder *b, const AstSelectStmt *q, const char **out)
{
    const AstNode *from = q->from.count == 1 ? q->from.items[0] : NULL;
    const AstAlias *alias = from != NULL && from->tag == AST_RANGE_VAR ? ((const AstRangeVar *)from)->alias : NULL;
    Calls calls = {.b = b, .table = alias != NULL ? alias->name : STR_LIT("")};
    TRY(bind_deeper(b));
    for (uint32_t i = 0; i < q->targets.count; i++) {
        TRY(note_call(&calls, q->targets.items[i]));
    }
    for (uint32_t i = 0; i < q->order_by.count; i++) {
        TRY(note_call(&calls, q->order_by.items[i]));
    }
    *out = q->distinct.count > 0     ? "Views containing DISTINCT are not automatically updatable."
           : q->group_by.count > 0   ? "Views containing GROUP BY are not automatically updatable."
           : q->having != NULL       ? "Views containing HAVING are not automatically updatable."
           : q->op != AST_SETOP_NONE ? "Views containing UNION, INTERSECT, or EXCEPT are not automatically updatable."
           : q->with != NULL         ? "Views containing WITH are not automatically updatable."
           : q->limit != NULL || q->offset != NULL ? "Views containing LIMIT or OFFSET are not automatically updatable."
           : calls.aggregate ? "Views that return aggregate functions are not automatically updatable."
           : calls.window    ? "Views that return window functions are not automatically updatable."
           : calls.set       ? "Views that return set-returning functions are not automatically updatable."
           : from == NULL || from->tag != AST_RANGE_VAR
               ? "Views that do not select from a single table or view are not automatically updatable."
               : NULL;
    return ST_OK;
}

static const char no_single_table[] =
    "Views that do not select from a single table or view are not automatically updatable.";

/* The query of a view, and why nothing can be changed through it. */
static Status parse_view(Binder *b, const char *text, size_t len, AstSelectStmt **out, const char **out_reason)
{
    AstStmtList *list;
    TRY(parse_sql(&parse_stored, b->cx, text, len, &list));
    *out = AST_CAST(list->items[0].stmt, SelectStmt, SELECT_STMT);
    return why_not(b, *out, out_reason);
}

/* The column of its relation that a target of a view is; 0: it is none that can be changed. */
static int16_t base_column(const AstSelectStmt *q, uint32_t i)
{
    const AstRangeVar *from = (const AstRangeVar *)q->from.items[0];
    const AstNode *value = AST_CAST(q->targets.items[i], ResTarget, RES_TARGET)->value;
    const AstNames *names = &((const AstColumnRef *)value)->names;
    for (uint32_t k = 0; value->tag == AST_COLUMN_REF && from->alias != NULL && k < from->alias->columns.count; k++) {
        if (str_eq(from->alias->columns.items[k], names->items[names->count - 1])) {
            return (int16_t)(k + 1);
        }
    }
    return 0;
}

Status bind_view_updatable(Ctx *cx, const BindEnv *env, Str text, const char **out_reason)
{
    AstSelectStmt *q;
    Binder b = {.cx = cx, .env = env};
    bool some = false;
    b.c = bind_coercer(&b);
    TRY(parse_view(&b, text.p, text.len, &q, out_reason));
    for (uint32_t i = 0; *out_reason == NULL && i < q->targets.count; i++) {
        some |= base_column(q, i) != 0;
    }
    if (*out_reason == NULL && !some) {
        *out_reason = "Views that have no updatable columns are not automatically updatable.";
    }
    return ST_OK;
}

static Status events_of(Binder *b, const CatRelation *rel, int16_t attribute, bool with_triggers, uint32_t *out);

/* Of the wrappers only postgres_fdw writes. The option of a table overrides that of its server. */
static Status foreign_events(Binder *b, const CatRelation *rel, uint32_t *out)
{
    ForeignTable table;
    ForeignServer server;
    TRY(catalog_foreign_table(b->cx, b->c.view, b->cx->arena, rel, &table));
    TRY(catalog_foreign_server(b->cx, b->c.view, b->cx->arena, table.server, &server));
    const char *own = foreign_option(table.options, "updatable");
    const char *option = own != NULL ? own : foreign_option(server.options, "updatable");
    const bool is_off = option != NULL && (str_eq_ascii_nocase(str_from(option), STR_LIT("false")) ||
                                           str_eq_ascii_nocase(str_from(option), STR_LIT("off")));
    const bool writes = server.handler != NULL && strcmp(server.handler, "postgres_fdw_handler") == 0;
    *out = writes && !is_off ? BIND_EVENTS_ALL : 0;
    return ST_OK;
}

/* What a relation allows to be done without triggers of its own, and (attribute not 0) to that column. */
static Status automatic_events(Binder *b, const CatRelation *rel, int16_t attribute, bool with_triggers, uint32_t *out)
{
    const BindCatalog *c = b->env->catalog;
    const CatRelation *below;
    const char *reason;
    AstSelectStmt *q;
    bool some = false;
    if (cat_is_foreign(rel)) {
        return foreign_events(b, rel, out);
    }
    *out = rel->kind == 'r' ? BIND_EVENTS_ALL : 0;
    if (rel->kind != 'v' || rel->view_text == NULL) {
        return ST_OK;
    }
    TRY(parse_view(b, rel->view_text, strlen(rel->view_text), &q, &reason));
    Oid oid = reason == NULL ? query_text_relation((const AstRangeVar *)q->from.items[0]) : 0;
    if (oid == 0) { /* a system view */
        return ST_OK;
    }
    int16_t base = 0;
    for (uint32_t i = 0; i < q->targets.count && i < rel->n_columns; i++) {
        bool wanted = attribute == 0 || attribute == (int16_t)(i + 1);
        base = wanted && base_column(q, i) != 0 ? base_column(q, i) : base;
        some |= wanted && base_column(q, i) != 0;
    }
    TRY(c->relation_by_oid(c->arg, b->cx, oid, 0, &below));
    Status st = events_of(b, below, attribute != 0 && some ? base : 0, with_triggers, out);
    c->release(c->arg, below);
    *out &= some ? BIND_EVENTS_ALL : BIND_EVENT_DELETE;
    return st;
}

static Status events_of(Binder *b, const CatRelation *rel, int16_t attribute, bool with_triggers, uint32_t *out)
{
    const unsigned instead = with_triggers ? rel->fires.instead : 0;
    TRY(automatic_events(b, rel, attribute, with_triggers, out));
    for (uint32_t i = 0; i < rel->n_rules; i++) {
        const CatRule *rule = &rel->rules[i];
        *out |= rule->is_instead && rule->condition == NULL ? 1U << (rule->event - '0') : 0;
    }
    *out |= (instead & TRIGGER_INSERT ? BIND_EVENT_INSERT : 0u) | (instead & TRIGGER_UPDATE ? BIND_EVENT_UPDATE : 0u) |
            (instead & TRIGGER_DELETE ? BIND_EVENT_DELETE : 0u);
    return ST_OK;
}

Status bind_updatable_events(Ctx *cx, const BindEnv *env, const CatRelation *rel, int16_t attribute, bool with_triggers,
                             uint32_t *out)
{
    Binder b = {.cx = cx, .env = env};
    b.c = bind_coercer(&b);
    return events_of(&b, rel, attribute, with_triggers, out);
}

/* ---- the target ---- */

static Status refuse(Modify *m, const CatRelation *rel, LogicalModifyKind kind, const char *reason)
{
    static const char *const words[][3] = {[LOGICAL_INSERT] = {"insert into", "inserting into", "INSERT"},
                                           [LOGICAL_UPDATE] = {"update", "updating", "UPDATE"},
                                           [LOGICAL_DELETE] = {"delete from", "deleting from", "DELETE"},
                                           [LOGICAL_MERGE] = {"merge into"}};
    const char *const *w = words[kind];
    Status st = bind_error(m->b, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "cannot %s view \"%s\"", w[0], rel->name);
    err_detail(m->b->cx->err, "%s", reason);
    if (kind == LOGICAL_MERGE) {
        return st;
    }
    err_hint(m->b->cx->err,
             "To enable %s the view, provide an INSTEAD OF %s trigger or an unconditional ON %s DO INSTEAD rule.", w[1],
             w[2], w[2]);
    return st;
}

static Status refuse_merge(Modify *m, const CatRelation *rel)
{
    Status st = bind_error(m->b, -1, ST_FEATURE_NOT_SUPPORTED, "cannot execute MERGE on relation \"%s\"", rel->name);
    err_detail(m->b->cx->err, "This operation is not supported for %s.",
               rel->kind == 'm' ? "materialized views" : rel->kind == 'f' ? "foreign tables" : "sequences");
    return st;
}

/* The relation that a view selects from becomes the target; *out_scan reads the table at the bottom. */
static Status open_below(Modify *m, const CatRelation *rel, AclMode want, LogicalModifyKind kind, Logical **out_scan)
{
    Binder *b = m->b;
    const char *reason;
    ViewTarget *v = ARENA_NEW(b->c.b.arena, ViewTarget);
    if (v == NULL) {
        return ctx_nomem(b->cx, sizeof *v);
    }
    TRY(bind_deeper(b));
    for (const ViewTarget *seen = m->views; seen != NULL; seen = seen->above) {
        if (seen->rel->oid == rel->oid) {
            return bind_error(b, -1, ST_INVALID_OBJECT_DEFINITION,
                              "infinite recursion detected in rules for relation \"%s\"", rel->name);
        }
    }
    TRY(modify_refuse_view_rules(m, rel, kind));
    if (rel->view_text == NULL) {
        return bind_unsupported(b, -1, "this view");
    }
    TRY(parse_view(b, rel->view_text, strlen(rel->view_text), &v->query, &reason));
    if (reason != NULL) {
        return refuse(m, rel, kind, reason);
    }
    v->rel = rel;
    v->reader = rel->oid < OID_FIRST_NORMAL ? READER_ANY : rel->security_invoker ? 0 : rel->owner;
    v->from = AST_CAST(v->query->from.items[0], RangeVar, RANGE_VAR);
    v->above = m->views;
    m->views = v;
    const Author author = b->author;
    TRY(author_enter_relation(b, rel, WRITTEN_BY_OWNER));
    v->author = b->author;
    Oid outer = bind_stored_begin(b, v->reader);
    Status st = modify_open(m, v->from, want, kind, out_scan);
    b->author = author;
    return bind_stored_end(b, outer, st, -1);
}

/* `want` has the privileges of MERGE's actions. Triggers must carry out all of them, or none. */
static Status merges_instead(Modify *m, const CatRelation *rel, AclMode want, bool *out_instead)
{
    const AclMode actions = want & (ACL_INSERT | ACL_UPDATE | ACL_DELETE);
    const AclMode triggered = (modify_is_instead(rel, LOGICAL_INSERT) ? ACL_INSERT : 0) |
                              (modify_is_instead(rel, LOGICAL_UPDATE) ? ACL_UPDATE : 0) |
                              (modify_is_instead(rel, LOGICAL_DELETE) ? ACL_DELETE : 0);
    *out_instead = triggered != 0 && (actions & ~triggered) == 0;
    if (*out_instead || (actions & triggered) == 0) {
        return ST_OK;
    }
    const Status st = bind_error(m->b, -1, ST_FEATURE_NOT_SUPPORTED, "cannot merge into view \"%s\"", rel->name);
    err_detail(m->b->cx->err, "MERGE is not supported for views with INSTEAD OF triggers for some actions but not all.");
    return st;
}

Status modify_open(Modify *m, const AstRangeVar *rv, AclMode want, LogicalModifyKind kind, Logical **out_scan)
{
    if (bind_find_transition(m->b, rv) != NULL) {
        return bind_error(m->b, -1, ST_FEATURE_NOT_SUPPORTED,
                          "relation \"%s\" cannot be the target of a modifying statement", rv->name.p);
    }
    TRY(bind_table(m->b, m->s, rv, LOCK_ROW_EXCLUSIVE, want, &m->table, out_scan));
    const CatRelation *rel = m->table->rel;
    if (kind == LOGICAL_MERGE && rel->kind != 'r' && rel->kind != 'v') {
        return refuse_merge(m, rel);
    }
    if (rel->kind == 'm' && m->views != NULL) {
        return refuse(m, m->views->rel, kind, no_single_table);
    }
    if (m->b->notes != NULL) {
        return ST_OK;
    }
    bool is_instead = modify_is_instead(rel, kind);
    TRY(kind == LOGICAL_MERGE ? merges_instead(m, rel, want, &is_instead) : ST_OK);
    if (is_instead || (rel->kind == 'v' && modify_stops_at_view(m, rel, kind))) {
        return modify_open_instead(m, rv, kind, out_scan);
    }
    return rel->kind == 'v' ? open_below(m, rel, want, kind, out_scan) : ST_OK;
}

/* ---- a view over a row ---- */

/* The item of the view over that of its relation, and its condition. */
static Status lay_over(Modify *m, const ViewTarget *v, const RangeItem *below, RangeItem **out, const Expr **out_where)
{
    Binder *b = m->b;
    Targets t = {0};
    Scope *s = scope_new(b, NULL);
    RangeItem *inner = arena_copy(b->c.b.arena, below, sizeof *below);
    RangeItem *item = ARENA_NEW(b->c.b.arena, RangeItem);
    if (s == NULL || inner == NULL || item == NULL) {
        return ctx_nomem(b->cx, sizeof *item);
    }
    inner->columns = arena_copy(b->c.b.arena, below->columns, (below->n_columns + 1u) * sizeof *below->columns);
    if (inner->columns == NULL) {
        return ctx_nomem(b->cx, below->n_columns * sizeof *below->columns);
    }
    if (query_text_relation(v->from) != 0) {
        query_text_names(v->from, inner);
    } else {
        TRY(bind_alias(b, inner, v->from->alias, -1));
    }
    ScopeEntry e = {.item = inner, .table_visible = true, .columns_visible = true};
    TRY(PUSH(b, &s->names, e));
    TRY(bind_targets(b, s, &v->query->targets, PLACE_SELECT, &t));
    b->filters_view = true;
    TRY(bind_condition(b, s, v->query->where, PLACE_WHERE, "WHERE", out_where));
    b->filters_view = false;
    RangeColumn *columns = ARENA_ARRAY(b->c.b.arena, RangeColumn, t.n + 1u);
    if (columns == NULL) {
        return ctx_nomem(b->cx, t.n * sizeof *columns);
    }
    *item = (RangeItem){.name = v->rel->name, .rel = v->rel, .columns = columns, .n_columns = t.n};
    for (uint32_t i = 0; i < t.n; i++) {
        const CatColumn *c = &v->rel->columns[i];
        columns[i] = (RangeColumn){.name = c->name, .table = v->rel->oid, .attribute = c->attnum};
        TRY(coerce_known(&b->c, t.v[i].expr, &columns[i].expr));
    }
    *out = item;
    return ST_OK;
}

uint32_t modify_views(const Modify *m)
{
    uint32_t n = 0;
    for (const ViewTarget *v = m->views; v != NULL; v = v->above) {
        n++;
    }
    return n;
}

Status modify_over_views(Modify *m, RangeItem *row, const char *name, RangeItem **out, const Expr **out_conditions)
{
    RangeItem *item = row;
    uint32_t n = 0;
    for (ViewTarget *v = m->views; v != NULL; v = v->above, n++) {
        const Author author = m->b->author;
        Oid outer = bind_stored_begin(m->b, v->reader);
        m->b->author = v->author;
        Status st = lay_over(m, v, item, &item, &out_conditions[n]);
        m->b->author = author;
        TRY(bind_stored_end(m->b, outer, st, -1));
        v->rows = row == m->table ? item : v->rows;
    }
    if (item != row) {
        item->name = name;
        item->by_number = m->by_number;
    }
    *out = item;
    return ST_OK;
}

/* ---- columns that the statement may name ---- */

static int16_t table_column(const RangeItem *table, const Expr *e)
{
    for (uint32_t i = 0; e->kind == EXPR_COLUMN && i < table->n_columns; i++) {
        if (table->columns[i].expr->u.column == e->u.column) {
            return table->columns[i].attribute;
        }
    }
    return 0;
}

/* Each view has its own defaults, before those of what is below it; as such counts that of a domain. */
static Status defaults_of_views(Modify *m, const CatColumn *of_table)
{
    Arena *a = m->b->c.b.arena;
    m->defaults = ARENA_ARRAY(a, const char *, m->rel->n_columns + 1u);
    m->default_sources = ARENA_ARRAY(a, struct DefaultSource, m->rel->n_columns + 1u);
    if (m->defaults == NULL || m->default_sources == NULL) {
        return ctx_nomem(m->b->cx, m->rel->n_columns * sizeof *m->defaults);
    }
    for (uint32_t i = 0; i < m->rel->n_columns; i++) {
        m->defaults[i] = of_table[i].default_text;
    }
    for (const ViewTarget *v = m->views; v != NULL; v = v->above) {
        for (uint32_t i = 0; i < v->rows->n_columns; i++) {
            const CatColumn *c = &v->rel->columns[i];
            int16_t attnum = table_column(m->table, v->rows->columns[i].expr);
            const char *text = c->default_text;
            if (text == NULL && attnum != 0 && type_has_domain(&c->value_type)) {
                TRY(bind_domain_default(m->b, c->value_type.domain, &text));
            }
            if (text != NULL && attnum != 0) {
                m->defaults[attnum - 1] = text;
                m->default_sources[attnum - 1] = (struct DefaultSource){v->rel, c};
            }
        }
    }
    return ST_OK;
}

/* Those of the view, each as the column of the table that it is; attnum 0: it cannot be changed. */
Status modify_view_columns(Modify *m)
{
    const CatRelation *view = m->target->rel;
    const CatColumn *of_table = m->columns;
    CatColumn *columns = ARENA_ARRAY(m->b->c.b.arena, CatColumn, view->n_columns + 1u);
    if (columns == NULL) {
        return ctx_nomem(m->b->cx, view->n_columns * sizeof *columns);
    }
    for (uint32_t i = 0; i < m->target->n_columns; i++) {
        int16_t attnum = table_column(m->table, m->target->columns[i].expr);
        columns[i] = attnum != 0 ? of_table[attnum - 1] : view->columns[i];
        columns[i].attnum = attnum;
        columns[i].name = view->columns[i].name;
        columns[i].default_text = view->columns[i].default_text;
    }
    m->columns = columns;
    m->n_columns = m->target->n_columns;
    return defaults_of_views(m, of_table);
}

Status modify_uses(Modify *m, int16_t attribute, AclMode mode)
{
    Binder *b = m->b;
    Oid outer = b->reader;
    Status st = ST_OK;
    for (const ViewTarget *v = m->views; st == ST_OK && v != NULL; v = v->above) {
        b->reader = v->above != NULL ? v->above->reader : outer;
        for (uint32_t i = 0; st == ST_OK && i < v->rows->n_columns; i++) {
            bool same = table_column(m->table, v->rows->columns[i].expr) == attribute;
            st = same ? bind_uses(b, v->rel->oid, v->rel->columns[i].attnum, mode) : ST_OK;
        }
    }
    b->reader = m->views != NULL ? m->views->reader : outer;
    st = st == ST_OK ? bind_uses(b, m->rel->oid, attribute, mode) : st;
    b->reader = outer;
    return st;
}

Status modify_check_column(const Modify *m, const CatColumn *c)
{
    if (c->attnum != 0) {
        return ST_OK;
    }
    Status st =
        bind_error(m->b, -1, ST_FEATURE_NOT_SUPPORTED, "cannot %s column \"%s\" of view \"%s\"",
                   m->l->u.modify.kind == LOGICAL_INSERT ? "insert into" : "update", c->name, m->target->rel->name);
    err_detail(m->b->cx->err, "View columns that are not columns of their base relation are not updatable.");
    return st;
}

/* ---- CHECK OPTION ---- */

/* A view's condition must hold when it says so, or when one above it says CASCADED; conditions[i] are those of the i-th from below. */
Status modify_view_checks(Modify *m, const Expr *const *conditions, struct LogicalCheck *checks, uint32_t *io_n)
{
    uint32_t n = 0;
    for (const ViewTarget *v = m->views; v != NULL; v = v->above, n++) {
        bool checked = v->rel->check_option != '\0';
        for (const ViewTarget *up = v->above; up != NULL; up = up->above) {
            checked |= up->rel->check_option == 'c';
        }
        if (checked && conditions[n] != NULL) {
            struct LogicalCheck *c = &checks[(*io_n)++];
            *c = (struct LogicalCheck){.name = v->rel->name, .view = true};
            TRY(expr_bool_test(&m->b->c.b, conditions[n], EXPR_IS_TRUE, &c->condition));
        }
    }
    return ST_OK;
}
