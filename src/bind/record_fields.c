/*
 * bind/record_fields.c: see record_fields.h.
 */
#include "bind/record_fields.h"

#include "bind/routine/routine_int.h"
#include "catalog/upgrade/features.h"
#include "types/srf_record.h"

bool record_fields_are_active(const Binder *b)
{
    return b->c.view == NULL || feature_is_active(b->c.view->catalog, FEATURE_RECORD_FIELDS);
}

Status record_fields_number(const Binder *b, uint32_t n, const char *const **out_names)
{
    const char **names = ARENA_ARRAY(b->c.b.arena, const char *, n + 1u);
    if (names == NULL) {
        return ctx_nomem(b->cx, n * sizeof *names);
    }
    for (uint32_t i = 0; i < n; i++) {
        names[i] = arena_printf(b->c.b.arena, "f%u", i + 1);
        if (names[i] == NULL) {
            return ctx_nomem(b->cx, sizeof "f1");
        }
    }
    *out_names = names;
    return ST_OK;
}

/* `types` and `names` are in the arena; NULL: there was no memory for them. */
static Status new_fields(const Binder *b, uint32_t n, const ValueType *types, const char *const *names,
                         const RecordFields **out)
{
    const RecordFields fields = {n, types, names};
    *out = types != NULL && names != NULL ? arena_copy(b->c.b.arena, &fields, sizeof fields) : NULL;
    return *out != NULL ? ST_OK : ctx_nomem(b->cx, n * sizeof *types);
}

static Status fields_of_row(const Binder *b, const Expr *row, const RecordFields **out)
{
    const char *const *names = bind_record_names(b, row) != NULL ? bind_record_names(b, row) : row->u.names;
    ValueType *types = ARENA_ARRAY(b->c.b.arena, ValueType, row->nargs + 1u);
    TRY(names == NULL ? record_fields_number(b, row->nargs, &names) : ST_OK);
    for (uint32_t i = 0; types != NULL && i < row->nargs; i++) {
        types[i] = row->args[i]->type;
        if (types[i].oid == OID_NUMERIC) { /* A record holds it in variable form. */
            types[i] =
                (ValueType){.oid = OID_NUMERIC, .typmod = types[i].typmod, .phys = P_STR, .domain = types[i].domain};
        }
    }
    return new_fields(b, row->nargs, types, names, out);
}

/* The OUT arguments of a built-in function, if it has several. */
static Status fields_of_call(const Binder *b, const FnCall *call, const RecordFields **out)
{
    ValueType types[SRF_COLUMNS_MAX];
    Str pieces[SRF_COLUMNS_MAX] = {{0}};
    const char *names[SRF_COLUMNS_MAX];
    const uint32_t n = srf_columns(call, types, pieces, SRF_COLUMNS_MAX);
    if (n < 2) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < n; i++) {
        names[i] = arena_strndup(b->c.b.arena, pieces[i].p, pieces[i].len);
        if (names[i] == NULL) {
            return ctx_nomem(b->cx, pieces[i].len);
        }
    }
    return new_fields(b, n, arena_copy(b->c.b.arena, types, n * sizeof *types),
                      arena_copy(b->c.b.arena, names, n * sizeof *names), out);
}

Status record_fields_of(const Binder *b, const Expr *e, const RecordFields **out)
{
    *out = routine_columns_of(b, e);
    if (*out != NULL || e->type.oid != OID_RECORD || type_is_composite(&e->type)) {
        return ST_OK;
    }
    e = bind_record_unguarded(b, e);
    if (e->kind == EXPR_SET || (e->kind == EXPR_CALL && fn_gives_one_record(e->u.call->call.fn))) {
        return fields_of_call(b, &e->u.call->call, out);
    }
    return e->kind == EXPR_ROW && record_fields_are_active(b) ? fields_of_row(b, e, out) : ST_OK;
}

void record_fields_pass(Binder *b, ColumnId from, ColumnId to)
{
    b->owners.v[to].fields = record_fields_are_active(b) ? b->owners.v[from].fields : NULL;
}

/* Gives the column `to` what `first` and `second` have in common. `second` is NULL if it may be any record. */
static Status give_common_fields(Binder *b, const RecordFields *first, const RecordFields *second, ColumnId to)
{
    if (first == NULL || (second != NULL && second->n < first->n) || !record_fields_are_active(b)) {
        return ST_OK;
    }
    ValueType *types = ARENA_ARRAY(b->c.b.arena, ValueType, first->n + 1u);
    for (uint32_t i = 0; types != NULL && i < first->n; i++) {
        /* A length or a domain that only one side has been checked against says nothing of the column. */
        const ValueType *other = second != NULL ? &second->types[i] : NULL;
        types[i] = first->types[i];
        if (other == NULL || other->typmod != types[i].typmod) {
            types[i].typmod = -1;
        }
        if (other == NULL || other->domain != types[i].domain) {
            if (type_is_composite_or_array(&types[i])) {
                return ST_OK; /* A value does not tell its composite type, so reading the field could not check it. */
            }
            types[i].domain = 0;
        }
    }
    return new_fields(b, first->n, types, first->names, &b->owners.v[to].fields);
}

Status record_fields_check(Binder *b, const ValueType *type, int32_t location, const Expr **io)
{
    TRY(type_is_composite_or_array(type) ? bind_domain(b, *io, type, EXPR_FORM_CAST_IMPLICIT, location, io) : ST_OK);
    return coerce_expr(&b->c, *io, type, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, location, io);
}

Status record_fields_unite(Binder *b, ColumnId left, ColumnId right, ColumnId to)
{
    return give_common_fields(b, b->owners.v[left].fields, b->owners.v[right].fields, to);
}

Status record_fields_pass_to_step(Binder *b, ColumnId from, ColumnId to)
{
    return give_common_fields(b, b->owners.v[from].fields, NULL, to);
}
