/*
 * bind/stored/query_text.c: queries as SQL text again (query_text.h). Layout and order of clauses are those of PostgreSQL 15's ruleutils.c.
 */
#include <stdio.h>

#include "bind/routine/routine_int.h"
#include "bind/stored/forms.h"
#include "bind/stored/query_text_int.h"
#include "catalog/objects/record_domain.h"
#include "catalog/upgrade/features.h"
#include "expr/fold.h"
#include "types/ops.h"
#include "types/system_row.h"

#define VALUES_NAME "\"*VALUES*\"" /* what PostgreSQL calls the rows of VALUES */

/* ---- expressions ---- */

static Status put_record_call(Text *t, const RecordSet *set, StrBuf *out)
{
    StrBuf *outer = t->out;
    t->out = out;
    Status st = text_expr(t, set->call, EXPR_IS_TARGET);
    t->out = outer;
    return st;
}

/* (f(x)).field, of a function in the select list that delivers records, or (t.r).field, of a record that a subquery puts out. */
static Status put_field(Text *t, const Expr *column, const ColumnOwner *o, StrBuf *out)
{
    for (uint32_t i = 0; o->scope != NULL && i < o->scope->record_sets.n; i++) {
        const RecordSet *set = &o->scope->record_sets.v[i];
        for (uint32_t k = 0; k < set->n; k++) {
            if (set->columns[k].id == column->u.column) {
                strbuf_putc(out, '(');
                Status st = put_record_call(t, set, out);
                strbuf_puts(out, ").");
                catalog_quote(str_from(o->name), out);
                return st;
            }
        }
    }
    strbuf_putc(out, '(');
    if (!text_put_record(o->scope, column, out)) {
        return bind_unsupported(t->b, column->location, "this column in a view");
    }
    strbuf_puts(out, ").");
    catalog_quote(str_from(o->name), out);
    return ST_OK;
}

/* The column may have been taken out of a whole row, which depends on none. */
static Status depend_on_column(Binder *b, ColumnId id)
{
    while (b->owners.v[id].source != NULL && b->owners.v[id].source->kind == EXPR_COLUMN) {
        id = b->owners.v[id].source->u.column;
    }
    const RangeItem *item = b->owners.v[id].item;
    for (uint32_t i = 0; item != NULL && i < item->n_columns; i++) {
        const RangeColumn *c = &item->columns[i];
        if (c->expr->kind == EXPR_COLUMN && c->expr->u.column == id) {
            return bind_note_column(b, c);
        }
    }
    return ST_OK;
}

static Status put_column(void *arg, const Expr *column, StrBuf *out)
{
    Text *t = arg;
    const ColumnOwner *o = &t->b->owners.v[column->u.column];
    const char *name = text_column(o, column->u.column);
    if (o->scope != NULL && o->scope->merge_action != NULL && o->scope->merge_action->u.column == column->u.column) {
        strbuf_puts(out, "MERGE_ACTION()");
        return ST_OK;
    }
    if (t->form->stored) {
        TRY(depend_on_column(t->b, column->u.column));
    }
    if (name == NULL) {
        return put_field(t, column, o, out);
    }
    const char *qualifier = text_qualifier(t, o);
    if (qualifier != NULL) {
        catalog_quote(str_from(qualifier), out);
        strbuf_putc(out, '.');
    }
    catalog_quote(str_from(name), out);
    return ST_OK;
}

static Status put_subquery(void *arg, const Expr *sublink, int indent, StrBuf *out)
{
    Text *t = arg;
    StrBuf *outer = t->out;
    int outer_indent = t->indent;
    const AstNode *query = note_find(t->b->notes, sublink->u.sublink->query);
    if (query == NULL || query->tag != AST_SELECT_STMT) {
        return bind_unsupported(t->b, sublink->location, "this subquery in a view");
    }
    t->out = out;
    t->indent = indent;
    Status st = text_query(t, (const AstSelectStmt *)query, NULL, true);
    t->out = outer;
    t->indent = outer_indent;
    return st;
}

/* NULL: the item has no name. The alias behind USING has no text of its own. */
static const char *name_of_item(const Scope *s, const RangeItem *item)
{
    for (; item->text == NULL && item->merged != NULL && s != NULL; s = s->parent) {
        for (uint32_t i = 0; i < s->all.n; i++) {
            if (s->all.v[i]->merged == item->merged) {
                return s->all.v[i]->text->using_alias;
            }
        }
    }
    return item->text != NULL ? item->text->name : NULL;
}

/* t.*, where a function takes the whole row; f(x), for the record that a function delivers. */
static Status put_whole_row(void *arg, const Expr *row, StrBuf *out, bool *out_done)
{
    Text *t = arg;
    const Scope *s = t->query->scope;
    for (uint32_t i = 0; i < s->record_sets.n; i++) {
        if (s->record_sets.v[i].record == row) {
            *out_done = true;
            return put_record_call(t, &s->record_sets.v[i], out);
        }
    }
    const Expr *uncast = type_is_system_row(&row->type) ? note_find(t->b->notes, row->args) : NULL;
    if (uncast != NULL) { /* ROW(...) would not be NULL where an outer join lacks the row. */
        TRY(put_whole_row(t, uncast, out, out_done));
        if (*out_done) {
            strbuf_puts(out, "::");
            return expr_deparse_type(t->b->cx, &row->type, t->form->hooks, out);
        }
    }
    if (t->b->notes->is_change && note_find(t->b->notes, row) != NULL) {
        ASSERT(out == t->out);
        *out_done = true;
        return text_assigned_row(t, row);
    }
    const RangeItem *item = bind_record_item(t->b, row);
    const char *name = item != NULL ? name_of_item(s, item) : NULL;
    *out_done = name != NULL;
    if (*out_done) {
        catalog_quote(str_from(name), out);
        strbuf_puts(out, ".*");
    } else {
        *out_done = text_put_record(s, row, out);
    }
    return ST_OK;
}

static Status put_field_name(void *arg, const Expr *field, StrBuf *out)
{
    const Text *t = arg;
    TRY(bind_note_field(t->b, field));
    return bind_field_text(t->b, field, t->form->stored, out);
}

static Status attributes_of(void *arg, Oid composite, ExprAttributes *out)
{
    const Text *t = arg;
    return bind_attributes(t->b, composite, out);
}

/* For stored text that programs of format 4 cannot read. Of a change they get named text instead (change.h). */
static Status require_bound_writes(const Text *t, const char *what)
{
    const Binder *b = t->b;
    return b->notes->is_change || b->c.view == NULL
               ? ST_OK
               : catalog_require_format(b->c.view->catalog, feature_format(FEATURE_BOUND_WRITES), "a stored query with", what, b->cx->err);
}

static Status element_of(void *arg, Oid array, Oid *out_element)
{
    const Text *t = arg;
    const BindCatalog *c = t->b->env->catalog;
    TRY(require_bound_writes(t, "a literal array of composite values"));
    TRY(catalog_below_domains(t->b->cx, t->b->c.view, array, &array));
    return c->element_type(c->arg, t->b->cx, array, out_element);
}

static bool is_column_in_sight(const Scope *s, const char *table, const char *column)
{
    bool is = false;
    for (; s != NULL; s = s->parent) {
        for (uint32_t i = 0; i < s->all.n; i++) {
            const struct ItemText *x = s->all.v[i]->text;
            const bool is_table = x != NULL && x->name != NULL && strcmp(x->name, table) == 0;
            for (uint32_t k = 0; is_table && k < x->n_columns; k++) {
                is |= strcmp(x->columns[k], column) == 0;
            }
        }
    }
    return is;
}

/* Where columns are in sight, the routine's name keeps an argument from being read as one of them. */
static void put_argument(void *arg, uint32_t number, StrBuf *out)
{
    const Text *t = arg;
    const UserFn *u = t->form->routine;
    const RoutineParam *p = u->params;
    const Scope *s = t->query->scope;
    for (uint32_t left = number; !routine_mode_is_input(p->mode) || --left > 0;) {
        p++;
    }
    while (s != NULL && s->all.n == 0) {
        s = s->parent;
    }
    if (p->name == NULL || is_column_in_sight(s, u->row.name, p->name)) {
        strbuf_printf(out, "$%u", number);
        return;
    }
    if (s != NULL || t->b->notes->is_change) {
        catalog_quote(str_from(u->row.name), out);
        strbuf_putc(out, '.');
    }
    catalog_quote(str_from(p->name), out);
}

static Status put_window(void *arg, const Expr *call, StrBuf *out);

Status text_expr(Text *t, const Expr *e, ExprPlace place)
{
    const ExprNames names = {.arg = t,
                             .column = put_column,
                             .argument = t->form->routine != NULL ? put_argument : NULL,
                             .query = put_subquery,
                             .window = put_window,
                             .field = put_field_name,
                             .row = put_whole_row,
                             .attributes = t->form->stored ? attributes_of : NULL,
                             .element = element_of,
                             .hooks = t->form->hooks,
                             .facts = t->form->facts,
                             .exact = t->form->stored,
                             .place = place,
                             .indent = t->indent};
    return expr_deparse(t->b->cx, e, &names, t->form->pretty, t->out);
}

Status text_value(Text *t, const Expr *e, ExprPlace place)
{
    TRY(text_expr(t, e, place));
    const RangeItem *row = bind_record_item(t->b, place == EXPR_IS_CONDITION ? note_assigned_value(e) : e);
    if (row != NULL && row->rel != NULL && !t->form->stored) {
        strbuf_puts(t->out, "::");
        return text_relation(t, row->rel);
    }
    strbuf_puts(t->out, row != NULL ? "::record" : "");
    return ST_OK;
}

/* A key of the query `n`, or (NULL) of a window. A volatile item of the select list is stored by its position: its text may mean another. */
static Status put_key(Text *t, const QueryNote *n, const Expr *key)
{
    const bool by_position = n != NULL && t->form->stored && (key->facts & EXPR_HAS_VOLATILE);
    for (uint32_t i = 0; by_position && i < n->n_targets && !n->targets[i].hidden; i++) {
        if (n->targets[i].expr == key) {
            strbuf_printf(t->out, "%u", i + 1);
            return ST_OK;
        }
    }
    return text_expr(t, key, EXPR_IS_KEY);
}

static Status put_keys(Text *t, const QueryNote *query, const ExprVec *v)
{
    for (uint32_t i = 0; i < v->n; i++) {
        strbuf_puts(t->out, i > 0 ? ", " : "");
        TRY(put_key(t, query, v->v[i]));
    }
    return ST_OK;
}

static Status put_order(Text *t, const QueryNote *query, const LogicalSort *order, const uint32_t *columns, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        const LogicalSort *s = &order[i];
        strbuf_puts(t->out, i > 0 ? ", " : "");
        const bool is_column = columns != NULL && columns[i] != 0;
        if (is_column && t->query->cells != NULL && !t->form->stored) {
            strbuf_printf(t->out, VALUES_NAME ".column%u", columns[i]);
        } else if (is_column) {
            strbuf_printf(t->out, "%u", columns[i]);
        } else {
            TRY(put_key(t, query, s->key));
        }
        strbuf_puts(t->out, s->descending ? " DESC" : "");
        strbuf_puts(t->out, s->nulls_first == s->descending ? "" : s->nulls_first ? " NULLS FIRST" : " NULLS LAST");
    }
    return ST_OK;
}

/* ---- windows ---- */

static Status put_bound(Text *t, int32_t frame, bool end, const Expr *offset)
{
    const int32_t unbounded = end ? AST_FRAME_END_UNBOUNDED_FOLLOWING : AST_FRAME_START_UNBOUNDED_PRECEDING;
    const int32_t current = end ? AST_FRAME_END_CURRENT_ROW : AST_FRAME_START_CURRENT_ROW;
    const int32_t preceding = end ? AST_FRAME_END_OFFSET_PRECEDING : AST_FRAME_START_OFFSET_PRECEDING;
    if (frame & (unbounded | current)) {
        strbuf_puts(t->out, frame & current ? "CURRENT ROW" : end ? "UNBOUNDED FOLLOWING" : "UNBOUNDED PRECEDING");
        return ST_OK;
    }
    TRY(text_expr(t, offset, EXPR_IS_CONDITION));
    strbuf_puts(t->out, frame & preceding ? " PRECEDING" : " FOLLOWING");
    return ST_OK;
}

static Status put_frame(Text *t, const WindowClause *w)
{
    int32_t f = w->frame;
    strbuf_puts(t->out, f & AST_FRAME_ROWS ? "ROWS " : f & AST_FRAME_GROUPS ? "GROUPS " : "RANGE ");
    strbuf_puts(t->out, f & AST_FRAME_BETWEEN ? "BETWEEN " : "");
    TRY(put_bound(t, f, false, w->start_offset));
    if (f & AST_FRAME_BETWEEN) {
        strbuf_puts(t->out, " AND ");
        TRY(put_bound(t, f, true, w->end_offset));
    }
    strbuf_puts(t->out, f & AST_FRAME_EXCLUDE_CURRENT_ROW ? " EXCLUDE CURRENT ROW"
                        : f & AST_FRAME_EXCLUDE_GROUP     ? " EXCLUDE GROUP"
                        : f & AST_FRAME_EXCLUDE_TIES      ? " EXCLUDE TIES"
                                                          : "");
    return ST_OK;
}

static Status put_window_spec(Text *t, const WindowClause *w)
{
    const char *space = "";
    strbuf_putc(t->out, '(');
    if (w->base != NULL) {
        text_ident(t, w->base);
        space = " ";
    } else if (w->partition.n > 0) {
        strbuf_puts(t->out, "PARTITION BY ");
        TRY(put_keys(t, NULL, &w->partition));
        space = " ";
    }
    if (w->n_order > 0 && !w->takes_order) {
        strbuf_printf(t->out, "%sORDER BY ", space);
        TRY(put_order(t, NULL, w->order, NULL, w->n_order));
        space = " ";
    }
    if (w->frame & AST_FRAME_NONDEFAULT) {
        strbuf_puts(t->out, space);
        TRY(put_frame(t, w));
    }
    strbuf_putc(t->out, ')');
    return ST_OK;
}

/* The call's clause is one of the innermost query that is being written. */
static Status put_window(void *arg, const Expr *call, StrBuf *out)
{
    Text *t = arg;
    const WindowClause *w = &t->query->windows[call->u.aggregate->window];
    StrBuf *outer = t->out;
    Status st = ST_OK;
    t->out = out;
    if (w->name != NULL) {
        text_ident(t, w->name);
    } else {
        st = put_window_spec(t, w);
    }
    t->out = outer;
    return st;
}

/* WINDOW w AS (...): those that a call names; each once. */
static Status put_named_windows(Text *t, const AstSelectStmt *q, const QueryNote *n)
{
    const char *separator = NULL;
    for (uint32_t i = 0; i < q->windows.count; i++) {
        const char *name = ((const AstWindowDef *)q->windows.items[i])->name.p;
        const WindowClause *w = NULL;
        for (uint32_t k = 0; name != NULL && k < n->n_windows && w == NULL; k++) {
            w = n->windows[k].name != NULL && strcmp(n->windows[k].name, name) == 0 ? &n->windows[k] : NULL;
        }
        if (w == NULL) {
            continue;
        }
        if (separator == NULL) {
            text_line(t, " WINDOW ", -STEP, STEP, 1);
        }
        strbuf_puts(t->out, separator != NULL ? separator : "");
        separator = ", ";
        text_ident(t, name);
        strbuf_puts(t->out, " AS ");
        TRY(put_window_spec(t, w));
    }
    return ST_OK;
}

/* ---- lists that break into lines ---- */

/* Columns of text since the line began. */
static size_t line_length(const StrBuf *sb)
{
    size_t n = 0;
    while (n < sb->len && sb->p[sb->len - 1 - n] != '\n') {
        n++;
    }
    return n;
}

Status text_wrapped(Text *t, Status (*put)(Text *t, const void *item), const void *item, bool first, bool *io_lines)
{
    StrBuf text, *out = t->out;
    strbuf_init(&text, t->b->cx->budget);
    t->out = &text;
    Status st = put(t, item);
    t->out = out;
    bool begins = text.len > 0 && text.p[0] == '\n';
    if (st == ST_OK && t->form->wrap >= 0) {
        bool past = line_length(out) + text.len > (size_t)t->form->wrap || (io_lines != NULL && *io_lines);
        while (begins && out->len > 0 && out->p[out->len - 1] == ' ') {
            out->len--;
        }
        if (!begins && !first && past) {
            text_line(t, "", -STEP, STEP, ITEM_STEP);
        }
    }
    if (io_lines != NULL) {
        *io_lines = text.len > 0 && memchr(text.p + begins, '\n', text.len - begins) != NULL;
    }
    strbuf_append(out, text.p, text.len);
    out->failed |= text.failed;
    strbuf_done(&text);
    return st;
}

/* ---- the select list ---- */

typedef struct TargetItem {
    const Target *target;
    const char *name;
} TargetItem;

static Status put_target(Text *t, const void *item)
{
    const TargetItem *x = item;
    const Expr *e = x->target->expr;
    const char *own = t->unnamed ? "?column?" : NULL;
    if (e->kind == EXPR_COLUMN) {
        own = text_column(&t->b->owners.v[e->u.column], e->u.column);
    }
    TRY(text_value(t, e, EXPR_IS_TARGET));
    if (t->form->stored || own == NULL || strcmp(own, x->name) != 0) {
        strbuf_puts(t->out, " AS ");
        text_ident(t, x->name);
    }
    return ST_OK;
}

Status text_targets(Text *t, const QueryNote *n, const CatRelation *view)
{
    bool lines = false;
    uint32_t at = 0;
    for (uint32_t i = 0; i < n->n_targets; i++) {
        if (n->targets[i].hidden) {
            continue;
        }
        TargetItem item = {&n->targets[i], n->targets[i].name};
        if (view != NULL && at < view->n_columns) {
            item.name = view->columns[at].name;
        }
        strbuf_puts(t->out, at == 0 ? " " : ", ");
        TRY(text_wrapped(t, put_target, &item, at == 0, &lines));
        at++;
    }
    return ST_OK;
}

/* ---- GROUP BY ---- */

/* Takes the keys of the items in the order in which they were bound. */
static Status put_group(Text *t, const QueryNote *n, const AstNode *node, bool bare, uint32_t *io_at)
{
    static const char *const heads[] = {[AST_GROUPING_EMPTY] = "()",
                                        [AST_GROUPING_ROLLUP] = "ROLLUP(",
                                        [AST_GROUPING_CUBE] = "CUBE(",
                                        [AST_GROUPING_SETS] = "GROUPING SETS ("};
    const AstGroupingSet *set = (const AstGroupingSet *)node;
    if (node->tag == AST_GROUPING_SET) {
        strbuf_puts(t->out, heads[set->kind]);
        for (uint32_t i = 0; i < set->content.count; i++) {
            strbuf_puts(t->out, i > 0 ? ", " : "");
            TRY(put_group(t, n, set->content.items[i], set->kind != AST_GROUPING_SETS, io_at));
        }
        strbuf_puts(t->out, set->kind != AST_GROUPING_EMPTY ? ")" : "");
        return ST_OK;
    }
    const AstList *several = bind_group_list(node);
    uint32_t count = several != NULL ? several->count : 1;
    bool parens = !bare || count != 1;
    strbuf_puts(t->out, parens ? "(" : "");
    for (uint32_t i = 0; i < count; i++) {
        strbuf_puts(t->out, i > 0 ? ", " : "");
        TRY(put_key(t, n, n->group.v[(*io_at)++]));
    }
    strbuf_puts(t->out, parens ? ")" : "");
    return ST_OK;
}

static Status put_group_by(Text *t, const AstSelectStmt *q, const QueryNote *n)
{
    uint32_t at = 0;
    uint32_t count = n->one_set ? n->group.n : q->group_by.count;
    for (uint32_t i = 0; i < count; i++) {
        if (i == 0) {
            text_line(t, q->group_distinct ? " GROUP BY DISTINCT " : " GROUP BY ", -STEP, STEP, 1);
        }
        strbuf_puts(t->out, i > 0 ? ", " : "");
        TRY(n->one_set ? put_key(t, n, n->group.v[i]) : put_group(t, n, q->group_by.items[i], true, &at));
    }
    return ST_OK;
}

/* ---- one SELECT ---- */

Status text_clause(Text *t, const char *word, int plus, const Expr *e)
{
    if (e == NULL) {
        return ST_OK;
    }
    text_line(t, word, -STEP, STEP, plus);
    return text_expr(t, e, EXPR_IS_CONDITION);
}

static Status put_values(Text *t, const AstSelectStmt *q, const QueryNote *n)
{
    const uint32_t width = n->width;
    strbuf_puts(t->out, "VALUES ");
    for (uint32_t i = 0; i < q->values.count; i++) {
        strbuf_puts(t->out, i > 0 ? ", (" : "(");
        for (uint32_t k = 0; k < width; k++) {
            strbuf_puts(t->out, k > 0 ? "," : "");
            TRY(text_value(t, n->cells[i * width + k], EXPR_IS_CONDITION));
        }
        strbuf_putc(t->out, ')');
    }
    return ST_OK;
}

/* VALUES whose columns are called otherwise is shown as the query over it that it is. */
static Status put_renamed_values(Text *t, const AstSelectStmt *q, const QueryNote *n, const CatRelation *view)
{
    for (uint32_t i = 0; i < view->n_columns; i++) {
        strbuf_puts(t->out, i == 0 ? "SELECT " : ",");
        if (i > 0) {
            text_line(t, "", -STEP, STEP, ITEM_STEP);
        }
        strbuf_printf(t->out, VALUES_NAME ".column%u AS ", i + 1);
        text_ident(t, view->columns[i].name);
    }
    text_line(t, " FROM (", -STEP, STEP, 2);
    TRY(put_values(t, q, n));
    strbuf_puts(t->out, ") " VALUES_NAME);
    return ST_OK;
}

static bool is_renamed(const AstSelectStmt *q, const CatRelation *view)
{
    char name[32];
    for (uint32_t i = 0; q->values.count > 0 && view != NULL && i < view->n_columns; i++) {
        (void)snprintf(name, sizeof name, "column%u", i + 1);
        if (strcmp(name, view->columns[i].name) != 0) {
            return true;
        }
    }
    return false;
}

static Status put_simple(Text *t, const AstSelectStmt *q, const QueryNote *n, const CatRelation *view)
{
    strbuf_putc(t->out, ' ');
    t->indent += STEP;
    if (q->values.count > 0) {
        return is_renamed(q, view) ? put_renamed_values(t, q, n, view) : put_values(t, q, n);
    }
    strbuf_puts(t->out, q->distinct.count > 0 ? "SELECT DISTINCT" : "SELECT");
    if (n->on.n > 0) {
        strbuf_puts(t->out, " ON (");
        TRY(put_keys(t, n, &n->on));
        strbuf_putc(t->out, ')');
    }
    TRY(text_targets(t, n, view));
    TRY(text_from(t, " FROM ", &q->from));
    TRY(text_clause(t, " WHERE ", 1, n->where));
    TRY(put_group_by(t, q, n));
    TRY(text_clause(t, " HAVING ", 0, n->having));
    return put_named_windows(t, q, n);
}

/* ---- set operations ---- */

/* Is it a set operation that nothing else is said of? Then it is a part of the one around it. */
static bool is_part(const AstSelectStmt *q)
{
    return q->op != AST_SETOP_NONE && q->order_by.count == 0 && q->limit == NULL && q->offset == NULL &&
           q->locking.count == 0 && q->with == NULL;
}

static Status put_set_operation(Text *t, const AstSelectStmt *q, const CatRelation *view);

static Status put_set_part(Text *t, const AstSelectStmt *q, const CatRelation *view)
{
    TRY(bind_deeper(t->b));
    if (is_part(q)) {
        return put_set_operation(t, q, view);
    }
    bool parens =
        q->with != NULL || q->order_by.count > 0 || q->locking.count > 0 || q->limit != NULL || q->offset != NULL;
    strbuf_puts(t->out, parens ? "(" : "");
    TRY(text_query(t, q, view, t->unnamed));
    strbuf_puts(t->out, parens ? ")" : "");
    return ST_OK;
}

static Status put_set_operation(Text *t, const AstSelectStmt *q, const CatRelation *view)
{
    static const char *const words[] = {"", "UNION ", "INTERSECT ", "EXCEPT "};
    bool left = is_part(q->left) && (q->left->op != q->op || q->left->all != q->all), right = is_part(q->right);
    int step = left ? STEP : 0;
    strbuf_puts(t->out, left ? "(" : "");
    if (left) {
        text_line(t, "", step, 0, 0);
    }
    TRY(put_set_part(t, q->left, view));
    text_line(t, left ? ") " : "", -step, 0, 0);
    strbuf_puts(t->out, words[q->op]);
    strbuf_puts(t->out, q->all ? "ALL " : "");
    step = right ? STEP : 0;
    strbuf_puts(t->out, right ? "(" : "");
    text_line(t, "", step, 0, 0);
    bool unnamed = t->unnamed;
    t->unnamed = true; /* the names are those of the left side */
    TRY(put_set_part(t, q->right, view));
    t->unnamed = unnamed;
    t->indent -= step;
    if (right) {
        text_line(t, ")", 0, 0, 0);
    }
    return ST_OK;
}

/* ---- the whole query ---- */

static void put_names(Text *t, const char *before, const AstNames *names)
{
    for (uint32_t i = 0; i < names->count; i++) {
        strbuf_puts(t->out, i == 0 ? before : ", ");
        text_ident(t, names->items[i].p);
    }
}

static void put_search(Text *t, const AstCteSearch *c)
{
    put_names(t, c->breadth_first ? " SEARCH BREADTH FIRST BY " : " SEARCH DEPTH FIRST BY ", &c->columns);
    strbuf_puts(t->out, " SET ");
    text_ident(t, c->sequence_column.p);
}

static bool is_boolean(const AstNode *node, bool value)
{
    const AstConst *c = (const AstConst *)node;
    return node->tag == AST_CONST && c->kind == AST_CONST_BOOL && c->ival == value;
}

static Status put_quoted_expr(Text *t, const Expr *e)
{
    StrBuf text, *outer = t->out;
    TRY(require_bound_writes(t, "a cycle mark of a user's type"));
    strbuf_init(&text, t->b->cx->budget);
    t->out = &text;
    const Status st = text_expr(t, e, EXPR_IS_TARGET);
    t->out = outer;
    strbuf_puts(t->out, "pg_catalog.\"" QUOTED_EXPR_TYPE "\" ");
    text_string(t, strbuf_str(&text));
    t->out->failed |= text.failed;
    strbuf_done(&text);
    return st;
}

/* Before a string the grammar takes neither brackets nor the fields of an interval, which the value already obeys. */
static Status put_literal_type(Text *t, ValueType type)
{
    Binder *b = t->b;
    CatObject array, schema;
    if (type_element(type.oid) == 0) {
        type.typmod = type.oid == OID_INTERVAL ? -1 : type.typmod;
        return expr_deparse_type(b->cx, &type, t->form->hooks, t->out);
    }
    TRY(catalog_object(b->cx, b->c.view, CAT_TYPE, type_declared(&type), &array));
    TRY(catalog_object(b->cx, b->c.view, CAT_SCHEMA, array.schema, &schema));
    text_ident(t, schema.name);
    strbuf_putc(t->out, '.');
    text_ident(t, array.name);
    return ST_OK;
}

static bool is_shown_with_cast(const Expr *e)
{
    return e->kind != EXPR_CONST || e->u.value == NULL ||
           !(e->type.oid == OID_BOOL || (e->type.oid == OID_INT4 && e->u.value->i32 >= 0));
}

/* The grammar takes no cast here, but a string behind the name of its type. */
static Status put_mark(Text *t, const Expr *e)
{
    const Expr *written = note_assigned_value(e), *constant = written;
    const bool is_built_in = type_declared(&written->type) < OID_FIRST_NORMAL;
    while (constant->kind != EXPR_CONST && constant->kind != EXPR_ARRAY) {
        constant = constant->args[0];
    }
    if (!t->form->stored && !t->b->notes->is_change && is_built_in && !(text_is_for_dump(t) && is_shown_with_cast(e))) {
        return text_expr(t, e, EXPR_IS_CONDITION);
    }
    TRY(constant->kind == EXPR_ARRAY ? expr_fold_now(&t->b->c.b, t->b->c.facts, constant, &constant) : ST_OK);
    if (constant->u.value == NULL) {
        strbuf_puts(t->out, "NULL");
        return ST_OK;
    }
    if (t->form->stored && !is_built_in) {
        return put_quoted_expr(t, written);
    }
    StrBuf value;
    Arena *arena = t->b->c.b.arena;
    SessionFacts facts = session_facts_default;
    facts.names = t->form->hooks;
    FnCtx fx = {.cx = t->b->cx, .arena = arena, .facts = &facts, .site_arena = arena};
    TRY(put_literal_type(t, written->type));
    strbuf_init(&value, t->b->cx->budget);
    const Status st = type_out(&fx, &constant->type, constant->u.value, &value);
    strbuf_putc(t->out, ' ');
    text_string(t, strbuf_str(&value));
    t->out->failed |= value.failed;
    strbuf_done(&value);
    return st;
}

static Status put_cycle(Text *t, const AstCteCycle *c)
{
    const CycleMarks *marks = note_find(t->b->notes, c);
    put_names(t, " CYCLE ", &c->columns);
    strbuf_puts(t->out, " SET ");
    text_ident(t, c->mark_column.p);
    if (!is_boolean(c->mark_value, true) || !is_boolean(c->mark_default, false)) {
        strbuf_puts(t->out, " TO ");
        TRY(put_mark(t, marks->closed));
        strbuf_puts(t->out, " DEFAULT ");
        TRY(put_mark(t, marks->open));
    }
    strbuf_puts(t->out, " USING ");
    text_ident(t, c->path_column.p);
    return ST_OK;
}

Status text_with(Text *t, const AstWithClause *with)
{
    static const char *const materialize[] = {" AS (", " AS MATERIALIZED (", " AS NOT MATERIALIZED ("};
    if (with == NULL) {
        return ST_OK;
    }
    t->indent += STEP;
    strbuf_puts(t->out, with->recursive ? " WITH RECURSIVE " : " WITH ");
    for (uint32_t i = 0; i < with->ctes.count; i++) {
        const AstCommonTableExpr *c = AST_CAST(with->ctes.items[i], CommonTableExpr, COMMON_TABLE_EXPR);
        strbuf_puts(t->out, i > 0 ? ", " : "");
        text_ident(t, c->name.p);
        put_names(t, "(", &c->columns);
        strbuf_puts(t->out, c->columns.count > 0 ? ")" : "");
        strbuf_puts(t->out, materialize[c->materialize]);
        text_line(t, "", 0, 0, 0);
        TRY(text_statement(t, c->query));
        text_line(t, "", 0, 0, 0);
        strbuf_putc(t->out, ')');
        if (c->search != NULL) {
            put_search(t, c->search);
        }
        TRY(c->cycle != NULL ? put_cycle(t, c->cycle) : ST_OK);
    }
    t->indent -= STEP;
    text_line(t, "", 0, 0, 0);
    return ST_OK;
}

static Status put_limits(Text *t, const AstSelectStmt *q, const QueryNote *n)
{
    TRY(text_clause(t, " OFFSET ", 0, n->offset));
    if (q->limit == NULL) {
        return ST_OK;
    }
    if (n->limit == NULL) {
        text_line(t, " LIMIT ALL", -STEP, STEP, 0);
        return ST_OK;
    }
    bool ties = q->limit_kind == AST_LIMIT_WITH_TIES;
    text_line(t, ties ? " FETCH FIRST " : " LIMIT ", -STEP, STEP, 0);
    strbuf_puts(t->out, ties ? "(" : ""); /* the grammar takes no more than a constant there without them */
    TRY(text_expr(t, n->limit, EXPR_IS_CONDITION));
    strbuf_puts(t->out, ties ? ")" : "");
    strbuf_puts(t->out, ties ? " ROWS WITH TIES" : "");
    return ST_OK;
}

static Status put_locking(Text *t, const AstSelectStmt *q, const QueryNote *n)
{
    static const char *const strengths[] = {"", " FOR KEY SHARE", " FOR SHARE", " FOR NO KEY UPDATE", " FOR UPDATE"};
    static const char *const waits[] = {"", " SKIP LOCKED", " NOWAIT"};
    for (uint32_t i = 0; i < n->scope->all.n; i++) {
        const RangeItem *item = n->scope->all.v[i];
        const ItemLock lock = bind_item_lock(&q->locking, item);
        if (lock.strength != AST_LOCK_NONE) {
            text_line(t, strengths[lock.strength], -STEP, STEP, 0);
            strbuf_puts(t->out, " OF ");
            text_ident(t, item->text->name);
            strbuf_puts(t->out, waits[lock.wait]);
        }
    }
    return ST_OK;
}

static Status put_clauses(Text *t, const AstSelectStmt *q, const QueryNote *n, const CatRelation *view)
{
    TRY(text_names_begin(t, n, &q->from));
    TRY(text_with(t, q->with));
    TRY(q->op != AST_SETOP_NONE ? put_set_operation(t, q, view) : put_simple(t, q, n, view));
    if (n != NULL && n->n_order > 0) {
        text_line(t, " ORDER BY ", -STEP, STEP, 1);
        TRY(put_order(t, n, n->order, n->order_columns, n->n_order));
    }
    TRY(n != NULL ? put_limits(t, q, n) : ST_OK);
    TRY(n != NULL ? put_locking(t, q, n) : ST_OK);
    text_names_end(t, n);
    return ST_OK;
}

/* The step of a recursive query has no notes of the whole: nothing but its two sides can be said of it. */
Status text_query(Text *t, const AstSelectStmt *q, const CatRelation *view, bool unnamed)
{
    int indent = t->indent;
    bool outer_unnamed = t->unnamed;
    const QueryNote *outer = t->query;
    TRY(bind_deeper(t->b));
    t->query = note_find(t->b->notes, q);
    t->unnamed = unnamed;
    ASSERT(t->query != NULL || q->op != AST_SETOP_NONE);
    Status st = put_clauses(t, q, t->query, view);
    t->query = outer;
    t->indent = indent;
    t->unnamed = outer_unnamed;
    return st;
}

/* PostgreSQL's rules know the view's rows by these names, so no table of the query has them. */
static Status take_rule_names(Text *t)
{
    const char *ignored;
    TRY(text_take_name(t, &t->names, "old", &ignored));
    TRY(text_take_name(t, &t->names, "new", &ignored));
    for (uint32_t i = 0; i < t->b->notes->rows.n; i++) {
        RangeItem *row = t->b->notes->rows.v[i];
        TRY(text_name_row(t, row, row->name));
    }
    return ST_OK;
}

static Status put_whole(Text *t, const AstNode *node)
{
    TRY(take_rule_names(t));
    if (node->tag == AST_RULE_STMT) {
        t->query = note_find(t->b->notes, node);
        return text_expr(t, t->query->where, EXPR_IS_CONDITION);
    }
    return node->tag == AST_SELECT_STMT ? text_query(t, (const AstSelectStmt *)node, t->form->view, t->unnamed)
                                        : text_statement(t, node);
}

Status query_text(Binder *b, const AstNode *query, const QueryForm *form, StrBuf *out)
{
    Text t = {.b = b, .form = form, .out = out, .indent = form->indent, .unnamed = form->routine != NULL};
    u64map_init(&t.names, b->cx->budget);
    const Status st = put_whole(&t, query);
    u64map_done(&t.names);
    return st == ST_OK && out->failed ? ctx_nomem(b->cx, out->len) : st;
}
