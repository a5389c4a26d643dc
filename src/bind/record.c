/*
 * bind/record.c: composite values, as far as they can be taken apart while binding.
 *
 * A record as one value has no names (types/array/record.h). Where they are asked for, a record is an EXPR_ROW whose field names the binder knows (its shape), so that (r).f is the
 * field's expression. A function in the select list that delivers records becomes a lateral item of FROM; a record that a subquery
 * puts out goes up as columns of its own.
 */
#include <stdio.h>

#include "bind/record_fields.h"
#include "bind/routine/routine_int.h"
#include "bind/stored/query_text.h"
#include "catalog/index_text.h"
#include "catalog/objects/record_domain.h"
#include "catalog/upgrade/features.h"
#include "types/srf.h"
#include "types/system_row.h"

Status bind_record(Binder *b, const Expr *const *fields, const char *const *names, uint32_t n, int32_t location,
                   const Expr **out)
{
    TRY(expr_row(&b->c.b, fields, names, n, location, out));
    RecordShape shape = {.row = *out, .names = names};
    return PUSH(b, &b->shapes, shape);
}

static const RecordShape *shape_of(const Binder *b, const Expr *record)
{
    const bool may_have = record->kind == EXPR_ROW || (record->kind == EXPR_CASE && record->type.oid == OID_RECORD);
    for (uint32_t i = b->shapes.n; i > 0 && may_have; i--) {
        if (b->shapes.v[i - 1].row == record) {
            return &b->shapes.v[i - 1];
        }
    }
    return NULL;
}

const char *const *bind_record_names(const Binder *b, const Expr *record)
{
    const RecordShape *shape = shape_of(b, record);
    return shape != NULL ? shape->names : NULL;
}

const RangeItem *bind_record_item(const Binder *b, const Expr *record)
{
    const RecordShape *shape = shape_of(b, record);
    return shape != NULL ? shape->item : NULL;
}

const Expr *bind_record_field(const Binder *b, const Expr *record, const char *name)
{
    const char *const *names = bind_record_names(b, record);
    for (uint32_t i = 0; names != NULL && i < record->nargs; i++) {
        if (strcmp(names[i], name) == 0) {
            return record->args[i];
        }
    }
    return NULL;
}

/* ---- records that may be NULL ---- */

/* A guard is CASE WHEN witness IS NOT NULL THEN row END. A shape without names tells it from a CASE that was written. */
enum { GUARD_TEST, GUARD_ROW, GUARD_ELSE, GUARD_ARGS };

Status bind_record_guard(Binder *b, const Expr *witness, const Expr **io)
{
    const Expr *args[GUARD_ARGS] = {[GUARD_ROW] = *io};
    TRY(expr_null_test(&b->c.b, witness, true, &args[GUARD_TEST]));
    TRY(expr_const_null(&b->c.b, &(*io)->type, &args[GUARD_ELSE]));
    TRY(expr_case(&b->c.b, false, args, GUARD_ARGS, (*io)->location, io));
    ASSERT((*io)->args[GUARD_ROW]->kind == EXPR_ROW);
    RecordShape shape = {.row = *io};
    return PUSH(b, &b->shapes, shape);
}

const Expr *bind_record_unguarded(const Binder *b, const Expr *e)
{
    return e->kind == EXPR_CASE && shape_of(b, e) != NULL ? e->args[GUARD_ROW] : e;
}

Status bind_record_nullable(Binder *b, const Expr **io)
{
    const RecordShape *shape = shape_of(b, *io);
    return shape != NULL && shape->witness != NULL ? bind_record_guard(b, shape->witness, io) : ST_OK;
}

/* ---- functions in the select list ---- */

/* The same call twice runs once: (f(x)).a, (f(x)).b. */
static Status known_set(Binder *b, Scope *s, const Expr *call, const Expr **out)
{
    *out = NULL;
    for (uint32_t i = 0; i < s->record_sets.n && !(call->facts & EXPR_HAS_VOLATILE); i++) {
        bool same;
        TRY(expr_equal(s->record_sets.v[i].call, call, b->cx->err, &same));
        if (same) {
            *out = s->record_sets.v[i].record;
            return ST_OK;
        }
    }
    return ST_OK;
}

Status bind_record_set(Binder *b, Scope *s, const Expr *call, const Expr **out)
{
    ValueType types[SRF_COLUMNS_MAX];
    Str names[SRF_COLUMNS_MAX] = {{0}};
    RecordSet set = {.call = call, .n = srf_columns(&call->u.call->call, types, names, SRF_COLUMNS_MAX)};
    const Expr *fields[SRF_COLUMNS_MAX];
    const char **texts = ARENA_ARRAY(b->c.b.arena, const char *, set.n);
    set.columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, set.n);
    if (texts == NULL || set.columns == NULL) {
        return ctx_nomem(b->cx, set.n * sizeof *set.columns);
    }
    TRY(known_set(b, s, call, out));
    if (*out != NULL) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < set.n; i++) {
        texts[i] = arena_strndup(b->c.b.arena, names[i].p, names[i].len);
        if (texts[i] == NULL) {
            return ctx_nomem(b->cx, names[i].len);
        }
        set.columns[i] = (LogicalColumn){.type = types[i], .name = texts[i]};
        TRY(bind_new_column(b, s, NULL, texts[i], &set.columns[i].id));
        TRY(expr_column(&b->c.b, set.columns[i].id, &types[i], call->location, &fields[i]));
    }
    TRY(bind_record(b, fields, texts, set.n, call->location, out));
    set.record = *out;
    return PUSH(b, &s->record_sets, set);
}

/* Nodes of format 3 cannot read LogicalFunctions.of_select_list. Volatile calls never travel to another node. */
static bool may_mark_select_list(const Binder *b, const Expr *const *calls, uint32_t n)
{
    bool may = b->c.view == NULL || feature_is_active(b->c.view->catalog, FEATURE_SELECT_LIST_RECORDS);
    for (uint32_t i = 0; i < n; i++) {
        may |= calls[i]->u.call->call.fn->volatility == 'v';
    }
    return may;
}

/* Runs them beside each other, as the select list does, for each row that WHERE let through. */
Status bind_record_sets(Binder *b, Scope *s, Logical **io, const Expr **out_number)
{
    uint32_t n = s->record_sets.n;
    Logical *functions;
    ColumnVec columns = {0};
    if (n == 0 || s->records_are_values) {
        return ST_OK;
    }
    const Expr **calls = ARENA_ARRAY(b->c.b.arena, const Expr *, n);
    uint32_t *widths = ARENA_ARRAY(b->c.b.arena, uint32_t, n);
    if (calls == NULL || widths == NULL) {
        return ctx_nomem(b->cx, n * sizeof *calls);
    }
    for (uint32_t i = 0; i < n; i++) {
        const RecordSet *set = &s->record_sets.v[i];
        calls[i] = set->call;
        widths[i] = set->n;
        for (uint32_t k = 0; k < set->n; k++) {
            TRY(PUSH(b, &columns, set->columns[k]));
        }
    }
    if (out_number != NULL) {
        LogicalColumn number = {.type = value_type_of(OID_INT8), .name = "ordinality"};
        TRY(bind_new_column(b, s, NULL, number.name, &number.id));
        TRY(PUSH(b, &columns, number));
        TRY(expr_column(&b->c.b, number.id, &number.type, -1, out_number));
    }
    TRY(bind_logical(b, LOGICAL_FUNCTIONS, NULL, NULL, &functions));
    functions->columns = (LogicalColumns){columns.v, columns.n};
    functions->u.functions = (LogicalFunctions){.calls = {calls, n},
                                                .widths = widths,
                                                .ordinality = out_number != NULL,
                                                .of_select_list = may_mark_select_list(b, calls, n),
                                                .alias = calls[0]->u.call->call.fn->name};
    TRY(bind_logical(b, LOGICAL_JOIN, *io, functions, io));
    (*io)->u.join.kind = LOGICAL_INNER;
    (*io)->u.join.lateral = true;
    return ST_OK;
}

/* ---- records that a subquery puts out ---- */

/* The project that makes a column; NULL: something between does more than pass it on. */
static Logical *project_of(Logical *l, ColumnId id, uint32_t *out_at)
{
    while (l->kind == LOGICAL_SORT || l->kind == LOGICAL_LIMIT || l->kind == LOGICAL_FILTER ||
           l->kind == LOGICAL_LOCK || l->kind == LOGICAL_DISTINCT || l->kind == LOGICAL_JOIN) {
        l = l->kind == LOGICAL_JOIN ? l->right : l->left; /* only bind_with_again puts a join above a select list */
    }
    for (uint32_t i = 0; l->kind == LOGICAL_PROJECT && i < l->columns.n; i++) {
        if (l->columns.v[i].id == id) {
            *out_at = i;
            return l;
        }
    }
    return NULL;
}

Status bind_record_column(Binder *b, Scope *s, Logical *root, ColumnId id, const Expr **out)
{
    uint32_t at = 0;
    Logical *l = project_of(root, id, &at);
    const Expr *record = l != NULL ? bind_record_unguarded(b, l->u.project.v[at]) : NULL;
    const char *const *names = record != NULL ? bind_record_names(b, record) : NULL;
    if (names == NULL || type_is_composite(&record->type)) { /* a composite type knows its names */
        return ST_OK;
    }
    uint32_t n = l->columns.n, total = n + record->nargs;
    LogicalColumn *columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, total);
    const Expr **exprs = ARENA_ARRAY(b->c.b.arena, const Expr *, total);
    const Expr **fields = ARENA_ARRAY(b->c.b.arena, const Expr *, record->nargs + 1u);
    if (columns == NULL || exprs == NULL || fields == NULL) {
        return ctx_nomem(b->cx, total * sizeof *columns);
    }
    memcpy(columns, l->columns.v, n * sizeof *columns);
    memcpy(exprs, l->u.project.v, n * sizeof *exprs);
    /* The record's own column remains: it is the witness, and ORDER BY or DISTINCT ON may read it. */
    const bool guarded = record != exprs[at];
    for (uint32_t i = 0; i < record->nargs; i++) {
        LogicalColumn *c = &columns[n + i];
        exprs[n + i] = record->args[i];
        *c = (LogicalColumn){.type = record->args[i]->type, .name = names[i]};
        TRY(bind_new_column(b, s, NULL, names[i], &c->id));
        b->owners.v[c->id].source = record->args[i];
        TRY(record_fields_of(b, record->args[i], &b->owners.v[c->id].fields));
        TRY(expr_column(&b->c.b, c->id, &c->type, -1, &fields[i]));
    }
    l->columns = (LogicalColumns){columns, total};
    l->u.project = (LogicalExprs){exprs, total};
    /* Stored text names repeated columns apart, but the value keeps their own names. */
    TRY(bind_record(b, fields, record->u.names != NULL ? record->u.names : names, record->nargs, -1, out));
    b->shapes.v[b->shapes.n - 1].names = names;
    TRY(expr_column(&b->c.b, id, &columns[at].type, -1, &b->shapes.v[b->shapes.n - 1].witness));
    return guarded ? bind_record_nullable(b, out) : ST_OK;
}

/* ---- composite types ---- */

static Status cannot_cast(Binder *b, const ValueType *to, int32_t location, const char *detail)
{
    Status st = bind_error(b, location, ST_CANNOT_COERCE, "cannot cast type record to %s", type_text(to->domain).s);
    err_detail(b->cx->err, "%s", detail);
    return st;
}

Status bind_composite_of(Binder *b, const ValueType *type, const Expr *const *fields, const char *const *names,
                         uint32_t n, int32_t location, const Expr **out)
{
    TRY(expr_composite(&b->c.b, type, fields, n, location, out));
    RecordShape shape = {.row = *out, .names = names};
    return PUSH(b, &b->shapes, shape);
}

/* The row type of a system relation has PostgreSQL 15's columns. Those that the item's later version lacks are NULL. */
static Status row_of_version_15(Binder *b, const RangeItem *item, const CatComposite *type, const Expr **io_row)
{
    const Expr **fields = ARENA_ARRAY(b->c.b.arena, const Expr *, type->n);
    if (fields == NULL) {
        return ctx_nomem(b->cx, type->n * sizeof *fields);
    }
    for (uint32_t i = 0; i < type->n; i++) {
        TRY(expr_const_null(&b->c.b, &type->types[i], &fields[i]));
        for (uint32_t k = 0; k < (*io_row)->nargs; k++) {
            fields[i] = strcmp(item->version_names[k], type->names[i]) == 0 ? (*io_row)->args[k] : fields[i];
        }
    }
    return expr_row(&b->c.b, fields, NULL, type->n, (*io_row)->location, io_row);
}

Status bind_composite(void *arg, const Expr *record, const ValueType *to, CoerceContext context, int32_t location,
                      const Expr **out)
{
    Binder *b = arg;
    const BindCatalog *c = b->env->catalog;
    CatComposite type;
    const Expr *row = bind_record_unguarded(b, record); /* as in PostgreSQL, a missing row becomes a row of NULLs */
    if (row->kind != EXPR_ROW) {
        return ST_NOT_FOUND;
    }
    int32_t at = location >= 0 ? location : row->location;
    TRY(c->composite(c->arg, b->cx, to->domain, &type));
    const RangeItem *item = bind_record_item(b, row);
    if (item != NULL && item->version != 0 && item->rel->row_type == to->domain) {
        TRY(row_of_version_15(b, item, &type, &row));
    }
    if (row->nargs != type.n) {
        return cannot_cast(b, to, at,
                           row->nargs < type.n ? "Input has too few columns." : "Input has too many columns.");
    }
    const Expr **fields = ARENA_ARRAY(b->c.b.arena, const Expr *, type.n + 1u);
    if (fields == NULL) {
        return ctx_nomem(b->cx, type.n * sizeof *fields);
    }
    for (uint32_t i = 0; i < type.n; i++) {
        const Expr *e = row->args[i];
        Status st = coerce_expr(&b->c, e, &type.types[i], context, EXPR_FORM_CAST_IMPLICIT, e->location, &fields[i]);
        if (st == ST_NOT_FOUND) {
            const char *detail =
                arena_printf(b->c.b.arena, "Cannot cast type %s to %s in column %u.",
                             type_text(type_declared(&e->type)).s, type_text(type_declared(&type.types[i])).s, i + 1);
            return detail == NULL ? ctx_nomem(b->cx, 64) : cannot_cast(b, to, at, detail);
        }
        TRY(st);
    }
    TRY(bind_composite_of(b, to, fields, type.names, type.n, row->location, out));
    if (context == COERCE_ASSIGNMENT) {
        TRY(note_part(b, *out, *out)); /* see text_assigned_row */
    }
    if (!type_is_system_row(to)) {
        return ST_OK;
    }
    /* In PostgreSQL the row of a system relation has this type already, so a missing one stays NULL. */
    TRY(note_part(b, (*out)->args, record)); /* see put_whole_row */
    return record->kind == EXPR_CASE ? bind_record_guard(b, record->args[GUARD_TEST]->args[0], out) : ST_OK;
}

Status bind_counterpart(void *arg, const ValueType *t, Oid *out_type)
{
    Binder *b = arg;
    const BindCatalog *c = b->env->catalog;
    Oid type = t->domain;
    TRY(t->oid == OID_RECORD_ARRAY ? catalog_below_domains(b->cx, b->c.view, type, &type) : ST_OK);
    return (type_is_composite(t) ? c->array_type : c->element_type)(c->arg, b->cx, type, out_type);
}

/* The fields of ROW(...) are called f1, f2 and so on. */
static Status number_fields(Binder *b, const Expr **io)
{
    const Expr *row = *io;
    const char *const *names = NULL;
    TRY(record_fields_number(b, row->nargs, &names));
    return bind_record(b, row->args, names, row->nargs, row->location, io);
}

Status bind_open_record(Binder *b, const Expr **io)
{
    const BindCatalog *c = b->env->catalog;
    *io = bind_record_unguarded(b, *io);
    const Expr *x = *io;
    CatComposite type;
    const RecordFields *known = NULL;
    TRY(x->kind != EXPR_ROW ? record_fields_of(b, x, &known) : ST_OK);
    if (known != NULL) {
        return routine_open_columns(b, known, io);
    }
    /* (ROW(...)::t).a stays that until it is folded: a view shows it, and grouping looks at all of it. */
    const bool written = x->kind == EXPR_ROW && bind_record_item(b, x) == NULL;
    if (x->kind == EXPR_ROW && !type_is_composite(&x->type) && bind_record_names(b, x) == NULL) {
        return number_fields(b, io);
    }
    if (!type_is_composite(&x->type) || (bind_record_names(b, x) != NULL && !written)) {
        return ST_OK;
    }
    TRY(c->composite(c->arg, b->cx, x->type.domain, &type));
    const Expr **fields = ARENA_ARRAY(b->c.b.arena, const Expr *, type.n + 1u);
    if (fields == NULL) {
        return ctx_nomem(b->cx, type.n * sizeof *fields);
    }
    for (uint32_t i = 0; i < type.n; i++) {
        TRY(expr_field(&b->c.b, x, i, &type.types[i], x->location, &fields[i]));
    }
    return bind_record(b, fields, type.names, type.n, x->location, io);
}

Status bind_field_text(const Binder *b, const Expr *field, bool stored, StrBuf *out)
{
    const BindCatalog *c = b->env->catalog;
    CatComposite type;
    const RecordFields *known = NULL;
    TRY(record_fields_of(b, field->args[0], &known));
    if (known != NULL) {
        catalog_quote(str_from(known->names[field->u.number]), out);
        return ST_OK;
    }
    if (c->composite == NULL || !type_is_composite(&field->args[0]->type)) {
        return err_set(b->cx->err, ST_FEATURE_NOT_SUPPORTED, "a field of this record is not supported in a definition");
    }
    TRY(c->composite(c->arg, b->cx, field->args[0]->type.domain, &type));
    if (stored) {
        strbuf_printf(out, "\"" STORED_FIELD "\"", type.attnums[field->u.number]);
    } else {
        catalog_quote(str_from(type.names[field->u.number]), out);
    }
    return ST_OK;
}

Status bind_stored_field(const Binder *b, Oid composite, const char **io_name)
{
    const BindCatalog *c = b->env->catalog;
    CatComposite type;
    TRY(c->composite(c->arg, b->cx, composite, &type));
    for (uint32_t i = 0; i < type.n; i++) {
        char stored[16];
        (void)snprintf(stored, sizeof stored, STORED_FIELD, type.attnums[i]);
        if (strcmp(stored, *io_name) == 0) {
            *io_name = type.names[i];
            break;
        }
    }
    return ST_OK;
}

/* ---- what cannot be compared ---- */

static Status incomparable_type(Binder *b, const ValueType *t, Oid *out)
{
    const BindCatalog *c = b->env->catalog;
    Oid element = type_element(t->oid);
    CatComposite type = {0};
    TRY(bind_deeper(b));
    if (element != 0) {
        const ValueType of = value_type_of(element);
        *out = type_compare(&of) == NULL ? t->oid : 0;
        return ST_OK;
    }
    if (!type_is_composite(t)) {
        *out = type_compare(t) == NULL ? t->oid : 0;
        return ST_OK;
    }
    TRY(c->composite(c->arg, b->cx, t->domain, &type));
    *out = 0;
    for (uint32_t i = 0; i < type.n && *out == 0; i++) {
        TRY(incomparable_type(b, &type.types[i], out));
    }
    return ST_OK;
}

Status bind_incomparable(Binder *b, const Expr *e, Oid *out)
{
    e = bind_record_unguarded(b, e);
    if (e->kind != EXPR_ROW && !(e->kind == EXPR_ARRAY && type_element(e->type.oid) == OID_RECORD)) {
        return incomparable_type(b, &e->type, out);
    }
    TRY(bind_deeper(b));
    *out = 0;
    for (uint32_t i = 0; i < e->nargs && *out == 0; i++) {
        TRY(bind_incomparable(b, e->args[i], out));
    }
    return ST_OK;
}

Status bind_check_comparable(Binder *b, const Expr *e)
{
    Oid type = 0;
    TRY(b->notes == NULL ? bind_incomparable(b, e, &type) : ST_OK);
    return type == 0 ? ST_OK
                     : bind_error(b, -1, ST_UNDEFINED_FUNCTION, "could not identify a comparison function for type %s",
                                  type_text(type).s);
}
