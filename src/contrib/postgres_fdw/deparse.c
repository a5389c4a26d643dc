/*
 * contrib/postgres_fdw/deparse.c: a ForeignQuery as SQL for the remote server, whose search path is pg_catalog.
 *
 * Names are quoted, and constants are literals that read the same under either standard_conforming_strings.
 */
#include "contrib/postgres_fdw/postgres_fdw.h"
#include "expr/deparse.h"
#include "parse/keywords.h"

typedef struct Deparser {
    const ExprBuilder *b;
    const ForeignQuery *query;
    SessionFacts facts;
    NameHooks hooks;
    Status status;    /* of put_parameter */
    bool *is_untyped; /* becomes that of RemoteQuery */
    StrBuf sql;
} Deparser;

/* ---- names ---- */

Status pgfdw_put_table(Ctx *cx, const ForeignRelation *relation, StrBuf *out)
{
    const char *schema = foreign_option(relation->table.options, "schema_name");
    const char *table = foreign_option(relation->table.options, "table_name");
    CatObject own;
    if (schema == NULL) {
        TRY(catalog_object(cx, &cx->session->view, CAT_SCHEMA, relation->rel->schema, &own));
        schema = own.name;
    }
    strbuf_put_ident(out, str_from(schema));
    strbuf_putc(out, '.');
    strbuf_put_ident(out, str_from(table != NULL ? table : relation->rel->name));
    return ST_OK;
}

void pgfdw_put_column(const ForeignRelation *relation, int16_t attribute, StrBuf *out)
{
    if (attribute < 0) {
        strbuf_puts(out, attribute == ATTRIBUTE_CTID ? "ctid" : "tableoid");
        return;
    }
    const char *name = foreign_option(relation->table.column_options[attribute - 1], "column_name");
    strbuf_put_ident(out, str_from(name != NULL ? name : relation->rel->columns[attribute - 1].name));
}

static Status put_column(void *arg, const Expr *column, StrBuf *out)
{
    pgfdw_put_column(((const Deparser *)arg)->query->relation, foreign_attribute(column), out);
    return ST_OK;
}

static void put_parameter(void *arg, uint32_t number, StrBuf *out)
{
    Deparser *d = arg;
    const ValueType type = value_type_of(d->query->params.v[number - 1]->type.oid);
    strbuf_printf(out, "$%u", number);
    if (d->status == ST_OK && !d->is_untyped[number - 1]) {
        strbuf_puts(out, "::");
        d->status = expr_deparse_type(d->b->cx, &type, &d->hooks, out);
    }
}

/* Names the objects of extensions with their schemas. */
static Status put_object(void *arg, FnCtx *fx, Oid reg_type, Oid object, StrBuf *out, bool *out_found)
{
    static const Oid only_catalog[] = {OID_PG_CATALOG};
    Session *s = fx->cx->session;
    const Oid *path = s->view.path;
    const unsigned n_path = s->view.n_path;
    *out_found = false;
    if (object < OID_FIRST_NORMAL && (reg_type == OID_REGPROCEDURE || reg_type == OID_REGOPERATOR)) {
        return ST_OK;
    }
    s->view.path = only_catalog;
    s->view.n_path = ARRAY_LEN(only_catalog);
    const Status st = s->facts.names->reg_out(arg, fx, reg_type, object, out, out_found);
    s->view.path = path;
    s->view.n_path = n_path;
    return st;
}

/* ---- expressions ---- */

static bool is_value(const Expr *e)
{
    return expr_is_const(e) || e->kind == EXPR_PARAM;
}

/* The text does not show a change of representation. */
static bool shows_as_column(const Expr *e)
{
    return (e->kind == EXPR_CALL && e->op == EXPR_FORM_REP ? e->args[0] : e)->kind == EXPR_COLUMN;
}

static bool is_unquoted(Oid type)
{
    const char category = type_by_oid(type)->category; /* pgfdw_can_evaluate has found the type */
    return category == 'N' || category == 'B';
}

/* Returns the number of the value that an operator compares with a column of the same type, or -1. */
static int compared_value(const Expr *e)
{
    const bool is_operator = (e->kind == EXPR_CALL && e->op == EXPR_FORM_OPERATOR) || e->kind == EXPR_DISTINCT;
    if (!is_operator || e->nargs != 2 || e->type.oid != OID_BOOL || e->args[0]->type.oid != e->args[1]->type.oid ||
        is_unquoted(e->args[0]->type.oid)) {
        return -1;
    }
    return shows_as_column(e->args[0]) && is_value(e->args[1])   ? 1
           : is_value(e->args[0]) && shows_as_column(e->args[1]) ? 0
                                                                 : -1;
}

static Status untype_constant(Deparser *d, const Expr **io_constant)
{
    const ValueType unknown = value_type_of(OID_UNKNOWN);
    const Expr *constant = *io_constant;
    FnCtx fx = {.cx = d->b->cx, .arena = d->b->arena, .facts = &d->facts};
    ExprValue value = {0};
    StrBuf text;
    if (constant->u.value == NULL) {
        return expr_const(d->b, &unknown, NULL, -1, io_constant);
    }
    strbuf_init(&text, d->b->cx->budget);
    Status st = type_out(&fx, &constant->type, constant->u.value, &text);
    if (st == ST_OK && (text.failed || !heap_str(d->b->arena, text.p, text.len, &value.str))) {
        st = ctx_nomem(d->b->cx, text.len);
    }
    strbuf_done(&text);
    return st == ST_OK ? expr_const(d->b, &unknown, &value, -1, io_constant) : st;
}

/*
 * A remote enum or uuid is often declared here as text. A comparison works for both if the value shows no type. That
 * includes parameters, because the literals of a statement that is repeated become parameters.
 */
static Status untype_values(Deparser *d, const Expr *e, const Expr **out)
{
    *out = e;
    if (e->nargs == 0) {
        return ST_OK;
    }
    Expr *copy = arena_copy(d->b->arena, e, sizeof *e);
    const Expr **args = arena_copy(d->b->arena, e->args, e->nargs * sizeof *args);
    if (copy == NULL || args == NULL) {
        return ctx_nomem(d->b->cx, sizeof *e);
    }
    const int value = compared_value(e);
    for (uint32_t i = 0; i < e->nargs && value < 0; i++) {
        TRY(untype_values(d, e->args[i], &args[i])); /* pgfdw_can_evaluate has been this deep */
    }
    if (value >= 0 && args[value]->kind == EXPR_PARAM) {
        d->is_untyped[args[value]->u.number - 1] = true;
    } else if (value >= 0) {
        TRY(untype_constant(d, &args[value]));
    }
    copy->args = args;
    *out = copy;
    return ST_OK;
}

static Status put_expr(Deparser *d, const Expr *e, ExprPlace place)
{
    const ExprNames names = {.arg = d,
                             .column = put_column,
                             .argument = put_parameter,
                             .hooks = &d->hooks,
                             .facts = &d->facts,
                             .escapes_backslashes = true,
                             .place = place};
    TRY(untype_values(d, e, &e));
    TRY(expr_deparse(d->b->cx, e, &names, false, &d->sql));
    return d->status;
}

static Status put_list(Deparser *d, const char *word, LogicalExprs exprs, const char *separator)
{
    for (uint32_t i = 0; i < exprs.n; i++) {
        strbuf_puts(&d->sql, i == 0 ? word : separator);
        TRY(put_expr(d, exprs.v[i], EXPR_IS_TARGET));
    }
    return ST_OK;
}

/* ---- clauses ---- */

static Status put_outputs(Deparser *d, const char *word)
{
    const ForeignQuery *q = d->query;
    if (q->outputs.n == 0) { /* an aggregate gives its one row even if nobody reads it */
        strbuf_printf(&d->sql, "%s%s", word, q->is_grouped && q->group_keys.n == 0 ? "count(*)" : "NULL");
    }
    return put_list(d, word, q->outputs, ", ");
}

/*
 * ORDER BY takes a plain name for that of an output first, and the output of `lower(name)` is called "lower". So such
 * a key gets the name of the table where the outputs are expressions.
 */
static Status put_sort_key(Deparser *d, const Expr *key)
{
    const ForeignQuery *q = d->query;
    if (q->is_grouped && key->kind == EXPR_COLUMN) {
        TRY(pgfdw_put_table(d->b->cx, q->relation, &d->sql));
        strbuf_putc(&d->sql, '.');
    }
    return put_expr(d, key, EXPR_IS_TARGET);
}

static Status put_order(Deparser *d)
{
    const ForeignQuery *q = d->query;
    for (uint32_t i = 0; i < q->n_order; i++) {
        strbuf_puts(&d->sql, i == 0 ? " ORDER BY " : ", ");
        TRY(put_sort_key(d, q->order[i].key));
        strbuf_puts(&d->sql, q->order[i].descending ? " DESC" : " ASC");
        strbuf_puts(&d->sql, q->order[i].nulls_first ? " NULLS FIRST" : " NULLS LAST");
    }
    return ST_OK;
}

static Status put_select_tail(Deparser *d)
{
    static const char *const strengths[] = {"KEY SHARE", "SHARE", "NO KEY UPDATE", "UPDATE"};
    static const char *const waits[] = {[LOCK_WAIT] = "", [LOCK_NOWAIT] = " NOWAIT", [LOCK_TRY] = " SKIP LOCKED"};
    const ForeignQuery *q = d->query;
    TRY(put_list(d, " GROUP BY ", q->group_keys, ", "));
    TRY(put_list(d, " HAVING ", q->having, " AND "));
    TRY(put_order(d));
    TRY(put_list(d, " LIMIT ", (LogicalExprs){&q->limit, q->limit != NULL}, ""));
    TRY(put_list(d, " OFFSET ", (LogicalExprs){&q->offset, q->offset != NULL}, ""));
    if (q->lock != NULL) {
        strbuf_printf(&d->sql, " FOR %s%s", strengths[q->lock->strength], waits[q->lock->wait]);
    }
    return ST_OK;
}

/* The casts of an assignment are left to the server, whose column decides what is too long. */
static Status put_assignments(Deparser *d)
{
    const ForeignQuery *q = d->query;
    for (uint32_t i = 0; i < q->n_set; i++) {
        const Expr *value = q->set[i].value;
        strbuf_puts(&d->sql, i == 0 ? " SET " : ", ");
        pgfdw_put_column(q->relation, q->set[i].attribute, &d->sql);
        strbuf_puts(&d->sql, " = ");
        if (expr_is_const(value) && value->type.oid == OID_TEXT) { /* see untype_values */
            TRY(untype_constant(d, &value));
        }
        TRY(put_expr(d, value, EXPR_IS_CONDITION));
    }
    return ST_OK;
}

static Status put_query(Deparser *d, RemoteQuery *out)
{
    const ForeignQuery *q = d->query;
    if (q->command == FOREIGN_SELECT) {
        TRY(put_outputs(d, "SELECT "));
    }
    strbuf_puts(&d->sql, q->command == FOREIGN_SELECT   ? " FROM "
                         : q->command == FOREIGN_UPDATE ? "UPDATE "
                                                        : "DELETE FROM ");
    TRY(pgfdw_put_table(d->b->cx, q->relation, &d->sql));
    TRY(put_assignments(d));
    TRY(put_list(d, " WHERE ", q->conditions, " AND "));
    *out = (RemoteQuery){.head_bytes = d->sql.len, .has_where = q->conditions.n > 0, .is_untyped = d->is_untyped};
    if (q->command == FOREIGN_SELECT) {
        return put_select_tail(d);
    }
    return q->returns_rows ? put_outputs(d, " RETURNING ") : ST_OK;
}

Status pgfdw_plan(const ExprBuilder *b, const ForeignQuery *query, ForeignPlan *out_plan)
{
    const Session *s = b->cx->session;
    Deparser d = {.b = b, .query = query, .facts = pgfdw_transfer_facts(s), .hooks = *s->facts.names};
    RemoteQuery parts;
    d.is_untyped = ARENA_ARRAY(b->arena, bool, query->params.n + 1);
    if (d.is_untyped == NULL) {
        return ctx_nomem(b->cx, query->params.n);
    }
    d.hooks.reg_out = put_object;
    strbuf_init(&d.sql, b->cx->budget);
    Status st = put_query(&d, &parts);
    if (st == ST_OK) {
        *out_plan = (ForeignPlan){.label = "Remote SQL",
                                  .text = d.sql.failed ? NULL : arena_strndup(b->arena, d.sql.p, d.sql.len),
                                  .is_verbose = true,
                                  .own = arena_copy(b->arena, &parts, sizeof parts)};
    }
    if (st == ST_OK && (out_plan->text == NULL || out_plan->own == NULL)) {
        st = ctx_nomem(b->cx, d.sql.len);
    }
    strbuf_done(&d.sql);
    return st;
}
