/*
 * plan/explain/explain_put.c: properties of a plan's nodes, in all formats, and expressions in them. Columns are named by what computes them.
 */
#include "bind/range/source.h"
#include "expr/deparse.h"
#include "os/thread.h"
#include "plan/explain/explain_int.h"
#include "types/srf.h"

/* ---- writing ---- */

void explain_indent(const Explain *x)
{
    for (uint32_t i = 0; i < x->indent; i++) {
        strbuf_puts(x->out, "  ");
    }
}

/* ---- names of columns ---- */

static const Expr *aggregate_column(const LogicalAggregate *a, uint32_t i)
{
    const LogicalExprs *parts[] = {&a->keys, &a->aggregates, &a->groupings};
    uint32_t part = 0;
    for (; i >= parts[part]->n; part++) {
        i -= parts[part]->n;
    }
    return parts[part]->v[i];
}

static const Expr *computed_by(const Column *c, ColumnId id)
{
    const Logical *l = c->producer;
    if (c->alias != NULL && (c->alias->kind != EXPR_COLUMN || c->alias->u.column != id)) {
        return c->alias;
    }
    if (l == NULL) {
        return c->shown_as;
    }
    switch (l->kind) {
    case LOGICAL_PROJECT:
    case LOGICAL_SET_PROJECT: return l->u.project.v[c->index];
    case LOGICAL_AGGREGATE: return aggregate_column(&l->u.aggregate, c->index);
    case LOGICAL_WINDOW: return l->u.window.calls.v[c->index - l->left->columns.n];
    default: return NULL;
    }
}

static void put_qualifier(const Explain *x, const Logical *l, StrBuf *out)
{
    const char *alias = l->kind == LOGICAL_SCAN        ? l->u.scan.alias
                        : l->kind == LOGICAL_FUNCTIONS ? l->u.functions.alias
                        : l->kind == LOGICAL_SOURCE    ? l->u.source->alias
                                                       : NULL;
    if (x->qualify && alias != NULL) {
        catalog_quote(str_from(alias), out);
        strbuf_putc(out, '.');
    }
}

static Status put_id(Explain *x, ColumnId id, StrBuf *out)
{
    const Column *c = &x->plan->columns[id];
    const Expr *e = computed_by(c, id);
    if (e != NULL && e->kind == EXPR_COLUMN) {
        return put_id(x, e->u.column, out);
    }
    if (e != NULL) {
        bool own = c->producer == x->own;
        strbuf_puts(out, own ? "" : "(");
        TRY(explain_expr(x, e, out));
        strbuf_puts(out, own ? "" : ")");
        return ST_OK;
    }
    if (c->producer == NULL || c->producer->columns.n <= c->index) {
        strbuf_puts(out, "?");
        return ST_OK;
    }
    put_qualifier(x, c->producer, out);
    const char *name = c->producer->columns.v[c->index].name;
    catalog_quote(str_from(name[0] != '\0' ? name : "ctid"), out); /* ATTRIBUTE_ROW has none */
    return ST_OK;
}

static Status column_name(void *arg, const Expr *column, StrBuf *out)
{
    return put_id(arg, column->u.column, out);
}

static Status param_name(void *arg, const Expr *e, StrBuf *out)
{
    Explain *x = arg;
    if (e->kind == EXPR_SUBPLAN) {
        const PhysicalSubplan *s = &x->plan->subplans[e->u.number];
        strbuf_printf(out,
                      is_init(s)  ? "$%u"
                      : s->hashed ? "(hashed SubPlan %u)"
                                  : "(SubPlan %u)",
                      e->u.number + !is_init(s));
        return ST_OK;
    }
    if (x->plan->exec_columns[e->u.number] != NO_COLUMN) {
        Explain outer = *x;
        outer.qualify |= x->several; /* also in a scan's conditions: the column is another table's */
        return put_id(&outer, x->plan->exec_columns[e->u.number], out);
    }
    strbuf_printf(out, "$%u", e->u.number);
    return ST_OK;
}

/* In what a column further down computes: its subplan is shown there. */
static Status sublink_name(void *arg, const Expr *e, StrBuf *out)
{
    (void)arg;
    (void)e;
    strbuf_puts(out, "SubPlan");
    return ST_OK;
}

/* PostgreSQL does not say which. */
static Status window_name(void *arg, const Expr *e, StrBuf *out)
{
    (void)arg;
    (void)e;
    strbuf_puts(out, "(?)");
    return ST_OK;
}

/* Appends the name of an OUT argument of a built-in function. Returns false if `record` is no call of one. */
static bool put_out_argument(const Expr *record, uint32_t field, StrBuf *out)
{
    ValueType types[SRF_COLUMNS_MAX];
    Str names[SRF_COLUMNS_MAX];
    const FnRow *fn = record->kind == EXPR_CALL || record->kind == EXPR_SET ? record->u.call->call.fn : NULL;
    const uint32_t n = fn != NULL && fn_gives_rows(fn) ? srf_columns(&record->u.call->call, types, names, SRF_COLUMNS_MAX) : 0;
    if (n < 2 || field >= n) {
        return false;
    }
    catalog_quote(names[field], out);
    return true;
}

/* Those of other records without a type are numbered, as ROW numbers them. */
static Status field_name(void *arg, const Expr *e, StrBuf *out)
{
    const Explain *x = arg;
    const NameHooks *hooks = x->o->facts != NULL ? x->o->facts->names : NULL;
    const ValueType *row = &e->args[0]->type;
    if (put_out_argument(e->args[0], e->u.number, out)) {
        return ST_OK;
    }
    if (hooks == NULL || hooks->record_fields == NULL || !type_is_composite(row)) {
        strbuf_printf(out, "f%u", e->u.number + 1);
        return ST_OK;
    }
    FnCtx fx = {.cx = x->cx, .arena = x->cx->arena, .facts = x->o->facts};
    RecordFields fields;
    TRY(hooks->record_fields(hooks->arg, &fx, row->domain, &fields));
    if (e->u.number >= fields.n) {
        return err_set(x->cx->err, ST_UNDEFINED_COLUMN, "a field of a composite type was dropped meanwhile");
    }
    catalog_quote(str_from(fields.names[e->u.number]), out);
    return ST_OK;
}

Status explain_expr(Explain *x, const Expr *e, StrBuf *out)
{
    TRY(params_replace(&(ExprBuilder){.cx = x->cx, .arena = x->cx->arena}, x->o->values, e, &e));
    const ExprNames names = {.arg = x,
                             .column = column_name,
                             .sublink = sublink_name,
                             .param = param_name,
                             .window = window_name,
                             .field = field_name,
                             .facts = x->o->facts,
                             .hides_constants = x->o->hides_constants,
                             .hooks = x->o->facts != NULL ? x->o->facts->names : NULL};
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(x->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    return expr_deparse(x->cx, e, &names, false, out);
}

/* ---- properties ---- */

static void property_text(Explain *x, const char *label, const StrBuf *text)
{
    if (is_text(x)) {
        explain_indent(x);
        strbuf_printf(x->out, "%s: ", label);
        strbuf_append(x->out, text->p, text->len);
        strbuf_putc(x->out, '\n');
    } else {
        explain_text(x, label, text->p);
    }
}

typedef Status PutExpr(Explain *x, const Expr *e, StrBuf *out);

static Status put_condition(Explain *x, const char *label, PutExpr *put, const Expr *e)
{
    StrBuf text;
    if (e == NULL) {
        return ST_OK;
    }
    strbuf_init(&text, x->cx->budget);
    Status st = put(x, e, &text);
    x->out->failed |= text.failed;
    if (st == ST_OK) {
        property_text(x, label, &text);
    }
    strbuf_done(&text);
    return st;
}

Status explain_condition(Explain *x, const char *label, const Expr *e)
{
    return put_condition(x, label, explain_expr, e);
}

/* A test of a boolean column is shown with the key that the index looks up. */
static Status put_bound(Explain *x, const Expr *e, StrBuf *out)
{
    const bool is_test = e->kind == EXPR_BOOL_TEST && (e->op == EXPR_IS_TRUE || e->op == EXPR_IS_FALSE);
    const Expr *column = is_test || e->kind == EXPR_NOT ? e->args[0] : e;
    if (column->kind != EXPR_COLUMN) {
        return explain_expr(x, e, out);
    }
    const bool key = is_test ? e->op == EXPR_IS_TRUE : e == column;
    strbuf_putc(out, '(');
    TRY(explain_expr(x, column, out));
    strbuf_puts(out, key ? " = true)" : " = false)");
    return ST_OK;
}

static Status put_bounds(Explain *x, const Expr *e, StrBuf *out)
{
    if (e->kind != EXPR_AND) {
        return put_bound(x, e, out);
    }
    for (uint32_t i = 0; i < e->nargs; i++) {
        strbuf_puts(out, i > 0 ? " AND " : "(");
        TRY(put_bound(x, e->args[i], out));
    }
    strbuf_putc(out, ')');
    return ST_OK;
}

Status explain_index_condition(Explain *x, const char *label, const Expr *e)
{
    return put_condition(x, label, put_bounds, e);
}

Status explain_current_of(Explain *x, const char *cursor)
{
    StrBuf text;
    strbuf_init(&text, x->cx->budget);
    strbuf_append(&text, "CURRENT OF ", 11);
    catalog_quote(str_from(cursor), &text);
    x->out->failed |= text.failed;
    if (!text.failed) {
        property_text(x, "TID Cond", &text);
    }
    strbuf_done(&text);
    return ST_OK;
}

/* One of the texts that a property lists. */
typedef Status PutItem(Explain *x, const void *items, uint32_t i, StrBuf *out);

static Status put_list(Explain *x, const char *label, PutItem *put, const void *items, uint32_t n, bool nested)
{
    StrBuf text;
    Status st = ST_OK;
    if (n == 0 && !nested) {
        return ST_OK;
    }
    strbuf_init(&text, x->cx->budget);
    if (is_text(x)) {
        explain_indent(x);
        strbuf_printf(x->out, "%s: ", label);
    } else {
        explain_list(x, label, nested);
    }
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        strbuf_reset(&text);
        st = put(x, items, i, &text);
        x->out->failed |= text.failed;
        if (is_text(x)) {
            strbuf_puts(x->out, i > 0 ? ", " : "");
            strbuf_append(x->out, text.p, text.len);
        } else {
            explain_item(x, nested, i == 0, strbuf_str(&text));
        }
    }
    if (is_text(x)) {
        strbuf_puts(x->out, n == 0 ? "()\n" : "\n");
    } else {
        explain_list_end(x, label, nested);
    }
    strbuf_done(&text);
    return st;
}

typedef struct Keys {
    const PhysicalExprs *exprs;
    const PhysicalSortKey *order;
} Keys;

static Status put_key(Explain *x, const void *items, uint32_t i, StrBuf *out)
{
    const Keys *k = items;
    const Expr *e = k->exprs->exprs[i];
    /* PostgreSQL's sorts compute nothing, so it writes their keys as computed columns of the input. */
    const bool is_computed = k->order != NULL && expr_without_collate(e)->kind != EXPR_COLUMN;
    strbuf_puts(out, is_computed ? "(" : "");
    TRY(explain_expr(x, e, out));
    strbuf_puts(out, is_computed ? ")" : "");
    if (k->order != NULL) {
        strbuf_puts(out, k->order[i].descending ? " DESC" : "");
        if (k->order[i].nulls_first != k->order[i].descending) {
            strbuf_puts(out, k->order[i].nulls_first ? " NULLS FIRST" : " NULLS LAST");
        }
    }
    return ST_OK;
}

Status explain_keys(Explain *x, const char *label, const PhysicalExprs *e, uint32_t n, const PhysicalSortKey *order,
                    bool nested)
{
    return put_list(x, label, put_key, &(Keys){e, order}, n, nested);
}

static Status put_column(Explain *x, const void *items, uint32_t i, StrBuf *out)
{
    return put_id(x, ((const ColumnId *)items)[i], out);
}

Status explain_columns_of(Explain *x, const char *label, const ColumnId *ids, uint32_t n)
{
    return put_list(x, label, put_column, ids, n, false);
}

Status explain_first(Explain *x, const char *label, const PhysicalExprs *e)
{
    return explain_condition(x, label, e->n > 0 ? e->exprs[0] : NULL);
}

/* (a = b) AND (c = d), out of the two lists of keys. */
Status explain_join_keys(Explain *x, const char *label, const PhysicalJoin *j)
{
    StrBuf text;
    Status st = ST_OK;
    strbuf_init(&text, x->cx->budget);
    strbuf_puts(&text, j->left_keys.n > 1 ? "(" : "");
    for (uint32_t i = 0; i < j->left_keys.n && st == ST_OK; i++) {
        bool distinct = j->null_equal != NULL && j->null_equal[i];
        strbuf_puts(&text, i > 0 ? " AND (" : "(");
        st = explain_expr(x, j->left_keys.exprs[i], &text);
        strbuf_puts(&text, distinct ? " IS NOT DISTINCT FROM " : " = ");
        st = st != ST_OK ? st : explain_expr(x, j->right_keys.exprs[i], &text);
        strbuf_putc(&text, ')');
    }
    strbuf_puts(&text, j->left_keys.n > 1 ? ")" : "");
    x->out->failed |= text.failed;
    if (st == ST_OK) {
        property_text(x, label, &text);
    }
    strbuf_done(&text);
    return st;
}
