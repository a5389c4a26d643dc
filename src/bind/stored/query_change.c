/*
 * bind/stored/query_change.c: the text of INSERT, UPDATE, DELETE and MERGE (query_text.h), laid out as by PostgreSQL 15.
 *
 * The text has only what the statement says itself. Defaults, checks, policies, rules, arbiter indexes and the table below
 * a view are found each time that it is bound to run.
 */
#include "bind/derive/collation.h"
#include "bind/stored/query_text_int.h"

static const RangeItem *target_of(const Text *t)
{
    return t->query->scope->all.v[0];
}

static const Expr *noted_expr(const Text *t, const void *node)
{
    return node != NULL ? note_find(t->b->notes, node) : NULL;
}

/* ---- assignments ---- */

static Status put_subscript(Text *t, const AstIndices *x)
{
    strbuf_putc(t->out, '[');
    TRY(x->lower != NULL ? text_expr(t, noted_expr(t, x->lower), EXPR_IS_CONDITION) : ST_OK);
    strbuf_puts(t->out, x->is_slice ? ":" : "");
    TRY(x->upper != NULL ? text_expr(t, noted_expr(t, x->upper), EXPR_IS_CONDITION) : ST_OK);
    strbuf_putc(t->out, ']');
    return ST_OK;
}

static Status put_field(Text *t, const Expr *field)
{
    strbuf_putc(t->out, '.');
    TRY(bind_note_field(t->b, field));
    return bind_field_text(t->b, field, t->form->stored, t->out);
}

static Status put_destination(Text *t, const Assignment *a)
{
    if (t->form->stored) {
        strbuf_printf(t->out, "\"%c%d\"", STORED_MARK, a->column->attnum);
    } else {
        text_ident(t, a->column->name);
    }
    for (uint32_t i = 0; a->to != NULL && i < a->to->path.count; i++) {
        const AstNode *step = a->to->path.items[i];
        TRY(step->tag == AST_INDICES ? put_subscript(t, (const AstIndices *)step) : put_field(t, noted_expr(t, step)));
    }
    return ST_OK;
}

static Status put_destinations(Text *t, const Assignment *first, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        strbuf_puts(t->out, i == 0 ? "(" : ", ");
        TRY(put_destination(t, &first[i]));
    }
    strbuf_putc(t->out, ')');
    return ST_OK;
}

static Status put_value(Text *t, const Expr *value)
{
    strbuf_puts(t->out, value == NULL ? "DEFAULT" : "");
    return value != NULL ? text_value(t, note_assigned_value(value), EXPR_IS_CONDITION) : ST_OK;
}

Status text_assigned_row(Text *t, const Expr *row)
{
    ExprAttributes attributes;
    strbuf_puts(t->out, "ROW(");
    for (uint32_t i = 0; i < row->nargs; i++) {
        strbuf_puts(t->out, i > 0 ? ", " : "");
        TRY(put_value(t, row->args[i]));
    }
    strbuf_puts(t->out, t->form->stored ? ")::" : ")");
    if (!t->form->stored) {
        return ST_OK;
    }
    TRY(expr_deparse_type(t->b->cx, &row->type, t->form->hooks, t->out));
    TRY(bind_attributes(t->b, row->type.domain, &attributes));
    strbuf_putc(t->out, '(');
    for (uint32_t i = 0; i < attributes.n; i++) {
        strbuf_printf(t->out, "%d, ", attributes.numbers[i]);
    }
    strbuf_puts(t->out, "0)"); /* see stored_row.c */
    return ST_OK;
}

static Status put_row(Text *t, const Assignment *first, uint32_t n, const char *separator)
{
    strbuf_putc(t->out, '(');
    for (uint32_t i = 0; i < n; i++) {
        strbuf_puts(t->out, i > 0 ? separator : "");
        TRY(put_value(t, first[i].value));
    }
    strbuf_putc(t->out, ')');
    return ST_OK;
}

/* (a, b) = (1, 2) is written as two assignments. Only a subquery keeps its columns together. */
static Status put_set(Text *t, const AstList *list)
{
    const Assignments *all = note_find(t->b->notes, list);
    ASSERT(all != NULL && all->n == list->count);
    for (const Assignment *a = all->v; a < all->v + all->n; a++) {
        const AstMultiAssign *multi = (const AstMultiAssign *)a->to->value;
        strbuf_puts(t->out, a == all->v ? " SET " : ", ");
        if (a->to->value->tag == AST_MULTI_ASSIGN && multi->source->tag == AST_SUB_LINK) {
            const AstNode *query = ((const AstSubLink *)multi->source)->query;
            TRY(put_destinations(t, a, (uint32_t)multi->columns));
            strbuf_puts(t->out, " = (");
            TRY(text_query(t, AST_CAST(query, SelectStmt, SELECT_STMT), NULL, true));
            strbuf_putc(t->out, ')');
            a += multi->columns - 1;
        } else {
            TRY(put_destination(t, a));
            strbuf_puts(t->out, " = ");
            TRY(put_value(t, a->value));
        }
    }
    return ST_OK;
}

/* ---- what all changes have ---- */

static Status put_target(Text *t, const AstRangeVar *rv)
{
    const RangeItem *item = target_of(t);
    strbuf_puts(t->out, rv->inherit ? "" : "ONLY ");
    if (t->form->stored) {
        strbuf_printf(t->out, "\"%c%c%s\".\"%u\"", STORED_MARK, STORED_MARK, item->aliased ? "0" : "", item->rel->oid);
    } else {
        TRY(text_relation(t, item->rel));
    }
    if (t->form->stored || item->aliased || strcmp(item->text->name, item->rel->name) != 0) {
        strbuf_puts(t->out, " AS "); /* which an alias called "set" needs */
        text_ident(t, item->text->name);
    }
    return ST_OK;
}

static Status begin_change(Text *t, const AstWithClause *with, const char *command, const AstRangeVar *rv,
                           const AstList *from)
{
    t->query = note_find(t->b->notes, rv);
    ASSERT(t->query != NULL);
    TRY(text_names_begin(t, t->query, from));
    TRY(text_name_row(t, t->query->scope->all.v[0], target_of(t)->text->name));
    TRY(text_with(t, with));
    t->indent += STEP;
    strbuf_puts(t->out, command);
    return ST_OK;
}

static Status end_change(Text *t)
{
    if (t->query->n_targets > 0) {
        text_line(t, " RETURNING", -STEP, STEP, 1);
        TRY(text_targets(t, t->query, NULL));
    }
    text_names_end(t, t->query);
    return ST_OK;
}

static Status put_where(Text *t, const AstNode *where)
{
    if (where == NULL || where->tag != AST_CURRENT_OF) {
        return text_clause(t, " WHERE ", 1, noted_expr(t, where));
    }
    text_line(t, " WHERE CURRENT OF ", -STEP, STEP, 1);
    text_ident(t, ((const AstCurrentOf *)where)->cursor.p);
    return ST_OK;
}

/* ---- ON CONFLICT ---- */

static Status put_collation(Text *t, const AstNames *name)
{
    Oid oid = 0;
    bool found = false;
    FnCtx fx = {.cx = t->b->cx, .arena = t->b->c.b.arena, .facts = t->b->c.facts};
    strbuf_puts(t->out, " COLLATE ");
    TRY(bind_collation_oid(t->b, name, &oid));
    if (oid == 0) {
        return bind_error(t->b, -1, ST_UNDEFINED_OBJECT, "collation \"%s\" does not exist",
                          name->items[name->count - 1].p);
    }
    TRY(t->form->hooks->reg_out(t->form->hooks->arg, &fx, OID_REGCOLLATION, oid, t->out, &found));
    if (!found) {
        strbuf_printf(t->out, "pg_catalog.\"%c%u\"", STORED_MARK, oid);
    }
    return ST_OK;
}

static Status put_arbiter_key(Text *t, const AstIndexElem *element, const Assignment *key)
{
    if (key->column != NULL) {
        TRY(put_destination(t, key));
    } else {
        const bool is_bare = key->value->kind == EXPR_CALL && key->value->op == EXPR_FORM_FUNCTION;
        strbuf_puts(t->out, is_bare ? "" : "(");
        TRY(text_expr(t, key->value, EXPR_IS_CONDITION));
        strbuf_puts(t->out, is_bare ? "" : ")");
    }
    TRY(element->collation.count > 0 ? put_collation(t, &element->collation) : ST_OK);
    if (element->opclass.count > 0) {
        strbuf_putc(t->out, ' ');
        text_ident(t, element->opclass.items[element->opclass.count - 1].p);
    }
    return ST_OK;
}

static Status put_arbiter_keys(Text *t, const AstInferClause *c)
{
    const Assignments *keys = note_find(t->b->notes, &c->elements);
    t->unqualified = t->form->stored ? NULL : t->query;
    for (uint32_t i = 0; i < keys->n; i++) {
        strbuf_puts(t->out, i == 0 ? "(" : ", ");
        TRY(put_arbiter_key(t, AST_CAST(c->elements.items[i], IndexElem, INDEX_ELEM), &keys->v[i]));
    }
    strbuf_putc(t->out, ')');
    TRY(put_where(t, c->where));
    t->unqualified = NULL;
    return ST_OK;
}

/* Through a view it is a constraint of whichever table lies below, and keeps its name. */
static Status put_constraint(Text *t, Str name)
{
    const CatConstraint *k = query_text_constraint(target_of(t)->rel, name, target_of(t)->by_number);
    strbuf_puts(t->out, " ON CONSTRAINT ");
    if (k == NULL || !t->form->stored) {
        text_ident(t, k != NULL ? k->name : name.p);
        return ST_OK;
    }
    strbuf_printf(t->out, "\"%c%u\"", STORED_MARK, k->oid);
    return PUSH(t->b, &t->b->keys, k->oid);
}

static Status put_conflict(Text *t, const AstOnConflict *c)
{
    const bool updates = c->action == AST_CONFLICT_UPDATE;
    strbuf_puts(t->out, " ON CONFLICT");
    if (c->infer != NULL) {
        TRY(c->infer->constraint.p != NULL ? put_constraint(t, c->infer->constraint) : put_arbiter_keys(t, c->infer));
    }
    strbuf_puts(t->out, updates ? " DO UPDATE" : " DO NOTHING");
    TRY(updates ? put_set(t, &c->targets) : ST_OK);
    return put_where(t, c->where);
}

/* ---- the statements ---- */

/* `given` has `n_rows` values for each column; NULL: there is no column. */
static Status put_inserted_columns(Text *t, const Assignments *given, uint32_t n_rows, AstOverriding overriding)
{
    if (given == NULL) {
        return ST_OK;
    }
    strbuf_putc(t->out, ' ');
    TRY(put_destinations(t, given->v, given->n / n_rows));
    if (overriding != AST_OVERRIDING_NOT_SET) {
        strbuf_printf(t->out, " OVERRIDING %s VALUE", overriding == AST_OVERRIDING_USER ? "USER" : "SYSTEM");
    }
    return ST_OK;
}

static Status put_inserted_rows(Text *t, const Assignments *given, uint32_t n_rows)
{
    if (given == NULL) {
        strbuf_puts(t->out, "DEFAULT VALUES");
        return ST_OK;
    }
    if (n_rows == 1) {
        text_line(t, "VALUES ", -STEP, STEP, 2);
        return put_row(t, given->v, given->n, ", ");
    }
    const uint32_t width = given->n / n_rows;
    for (uint32_t at = 0; at < given->n; at += width) {
        strbuf_puts(t->out, at == 0 ? "VALUES " : ", ");
        TRY(put_row(t, &given->v[at], width, ","));
    }
    return ST_OK;
}

static Status put_insert(Text *t, const AstInsertStmt *q)
{
    const Assignments *given = note_find(t->b->notes, &q->columns);
    const AstSelectStmt *source = (const AstSelectStmt *)q->source;
    const bool is_query = source != NULL && note_find(t->b->notes, source) != NULL;
    const uint32_t n_rows = source == NULL || is_query ? 1 : source->values.count;
    TRY(begin_change(t, q->with, " INSERT INTO ", q->relation, &(AstList){0}));
    TRY(put_target(t, q->relation));
    TRY(put_inserted_columns(t, given, n_rows, q->overriding));
    strbuf_putc(t->out, ' ');
    TRY(is_query ? text_query(t, source, NULL, true) : put_inserted_rows(t, given, n_rows));
    return q->on_conflict != NULL ? put_conflict(t, q->on_conflict) : ST_OK;
}

static Status put_update(Text *t, const AstUpdateStmt *q)
{
    TRY(begin_change(t, q->with, " UPDATE ", q->relation, &q->from));
    TRY(put_target(t, q->relation));
    TRY(put_set(t, &q->targets));
    TRY(text_from(t, " FROM ", &q->from));
    return put_where(t, q->where);
}

static Status put_delete(Text *t, const AstDeleteStmt *q)
{
    TRY(begin_change(t, q->with, " DELETE FROM ", q->relation, &q->using));
    TRY(put_target(t, q->relation));
    TRY(text_from(t, " USING ", &q->using));
    return put_where(t, q->where);
}

static Status put_merge_insert(Text *t, const AstMergeWhen *w)
{
    const Assignments *given = note_find(t->b->notes, &w->targets);
    strbuf_puts(t->out, given != NULL ? "INSERT" : "INSERT DEFAULT VALUES");
    if (given == NULL) {
        return ST_OK;
    }
    TRY(put_inserted_columns(t, given, 1, w->overriding));
    text_line(t, " VALUES ", -STEP, STEP, 4);
    return put_row(t, given->v, given->n, ", ");
}

static Status put_when(Text *t, const AstMergeWhen *w)
{
    text_line(t, " WHEN ", -STEP, STEP, 2);
    strbuf_puts(t->out, w->match == AST_MERGE_NO_SOURCE   ? "NOT MATCHED BY SOURCE"
                        : w->match == AST_MERGE_NO_TARGET ? "NOT MATCHED"
                                                          : "MATCHED");
    TRY(text_clause(t, " AND ", 3, noted_expr(t, w->condition)));
    text_line(t, " THEN ", -STEP, STEP, 3);
    switch (w->command) {
    case AST_CMD_INSERT: return put_merge_insert(t, w);
    case AST_CMD_UPDATE: strbuf_puts(t->out, "UPDATE"); return put_set(t, &w->targets);
    default: strbuf_puts(t->out, w->command == AST_CMD_DELETE ? "DELETE" : "DO NOTHING"); return ST_OK;
    }
}

static Status put_merge(Text *t, const AstMergeStmt *q)
{
    AstNode *source = q->source;
    const AstList from = {&source, 1};
    TRY(begin_change(t, q->with, " MERGE INTO ", q->relation, &from));
    TRY(put_target(t, q->relation));
    TRY(text_from(t, " USING ", &from));
    TRY(text_clause(t, " ON ", 2, noted_expr(t, q->on)));
    for (uint32_t i = 0; i < q->whens.count; i++) {
        TRY(put_when(t, AST_CAST(q->whens.items[i], MergeWhen, MERGE_WHEN)));
    }
    return ST_OK;
}

static void put_notify(Text *t, const AstNotifyStmt *q)
{
    text_line(t, "NOTIFY ", 0, 0, 1);
    text_ident(t, q->channel.p);
    if (q->payload.p != NULL) {
        strbuf_puts(t->out, ", ");
        text_string(t, q->payload);
    }
}

Status text_statement(Text *t, const AstNode *statement)
{
    const QueryNote *outer = t->query;
    const int indent = t->indent;
    switch (statement->tag) {
    case AST_INSERT_STMT: TRY(put_insert(t, (const AstInsertStmt *)statement)); break;
    case AST_UPDATE_STMT: TRY(put_update(t, (const AstUpdateStmt *)statement)); break;
    case AST_DELETE_STMT: TRY(put_delete(t, (const AstDeleteStmt *)statement)); break;
    case AST_MERGE_STMT: TRY(put_merge(t, (const AstMergeStmt *)statement)); break;
    case AST_NOTIFY_STMT: put_notify(t, (const AstNotifyStmt *)statement); return ST_OK;
    default: return text_query(t, AST_CAST(statement, SelectStmt, SELECT_STMT), NULL, false);
    }
    TRY(end_change(t));
    t->query = outer;
    t->indent = indent;
    return ST_OK;
}
