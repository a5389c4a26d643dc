/*
 * bind/record_values.c: see record_values.h.
 */
#include "bind/record_values.h"

#include "catalog/upgrade/features.h"

typedef struct Level {
    Binder *b;
    Scope *s;
    bool gives_many; /* the select list has a function that may return more or less than one row */
} Level;

/* The columns of one call have consecutive ids. */
static const RecordSet *set_of_column(const Scope *s, ColumnId id)
{
    for (uint32_t i = 0; i < s->record_sets.n; i++) {
        const RecordSet *set = &s->record_sets.v[i];
        if (id >= set->columns[0].id && id <= set->columns[set->n - 1].id) {
            return set;
        }
    }
    return NULL;
}

static bool is_of_set(void *scope, ColumnId id)
{
    return set_of_column(scope, id) != NULL;
}

static Status refuse_set_in(const Level *l, const Expr *e, const char *where)
{
    bool has_set = false;
    TRY(expr_uses_columns(e, is_of_set, l->s, l->b->cx->err, &has_set));
    return has_set ? bind_error(l->b, e->location, ST_FEATURE_NOT_SUPPORTED,
                                "%s cannot contain set-returning function calls", where)
                   : ST_OK;
}

static BindReplaceFn as_value;

static Status call_of(Level *l, const RecordSet *set, const Expr **out)
{
    Binder *b = l->b;
    const FnRow *fn = set->call->u.call->call.fn;
    const bool is_single = !(fn->flags & FN_RETSET);
    if (is_single && l->gives_many) { /* It runs as a set of one row, so it would end before the other sets. */
        return bind_unsupported(b, set->call->location,
                                "before format 8, a function that returns one record beside set-returning functions");
    }
    if (is_single && b->c.view != NULL && !feature_is_active(b->c.view->catalog, FEATURE_SELECT_LIST_RECORDS)) {
        return bind_unsupported(b, set->call->location,
                                "before format 7, a function that returns one record beside grouping");
    }
    if (b->c.view != NULL) {
        TRY(feature_require(b->c.view->catalog, FEATURE_SETS_OF_RECORDS, fn->name, b->cx->err));
    }
    *out = set->call;
    return bind_replace(b, as_value, l, out);
}

static Status as_value(void *arg, const Expr *e, uint32_t depth, const Expr **out)
{
    Level *l = arg;
    const Expr *first = e->kind == EXPR_ROW && e->nargs > 0 ? e->args[0] : e, *call = NULL;
    const RecordSet *set = first->kind == EXPR_COLUMN ? set_of_column(l->s, first->u.column) : NULL;
    if (depth > 0) {
        *out = e;
        return ST_OK;
    }
    if (e->kind == EXPR_AGGREGATE || e->kind == EXPR_WINDOW) {
        *out = e;
        return refuse_set_in(l, e, e->kind == EXPR_AGGREGATE ? "aggregate function calls" : "window function calls");
    }
    if (set == NULL || (e != first && e != set->record)) {
        return ST_OK;
    }
    if (e == set->record) {
        return call_of(l, set, out);
    }
    TRY(call_of(l, set, &call));
    return expr_field(&l->b->c.b, call, e->u.column - set->columns[0].id, &e->type, e->location, out);
}

static Status refuse_window_key(void *arg, const Expr *e, uint32_t depth, const Expr **out)
{
    (void)depth;
    *out = e;
    return refuse_set_in(arg, e, "the keys of a window");
}

Status record_values_choose(Binder *b, Scope *s, bool grouped)
{
    s->records_are_values = grouped || s->has_set;
    for (uint32_t i = 0; i < s->record_sets.n && !s->records_are_values; i++) {
        TRY(expr_uses_columns(s->record_sets.v[i].call, is_of_set, s, b->cx->err, &s->records_are_values));
    }
    return ST_OK;
}

Status record_values_apply(Binder *b, Scope *s, Targets *io_targets, ExprVec *io_keys)
{
    Level l = {.b = b, .s = s, .gives_many = s->has_set};
    if (!s->records_are_values || s->record_sets.n == 0) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < s->record_sets.n; i++) {
        l.gives_many |= (s->record_sets.v[i].call->u.call->call.fn->flags & FN_RETSET) != 0;
    }
    s->has_set = true;
    for (uint32_t i = 0; i < io_targets->n; i++) {
        TRY(bind_replace(b, as_value, &l, &io_targets->v[i].expr));
    }
    for (uint32_t i = 0; i < io_keys->n; i++) {
        TRY(bind_replace(b, as_value, &l, &io_keys->v[i]));
    }
    return bind_window_replace(b, s, refuse_window_key, &l);
}
