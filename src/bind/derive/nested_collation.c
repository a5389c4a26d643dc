/*
 * bind/derive/nested_collation.c: see nested_collation.h.
 */
#include "bind/derive/nested_collation.h"

#include "catalog/objects/nested_collation.h"
#include "types/earlier_results.h"

/* Returns the view that has the collations, or NULL if nested texts compare by their bytes. */
static CatView *collating_view(const Binder *b)
{
    CatView *v = b->env->catalog != NULL ? b->env->catalog->view : NULL;
    return v != NULL && wanted_results == RESULTS_CURRENT && catalog_has_nested_collations(v) ? v : NULL;
}

static bool is_anonymous(const ValueType *t)
{
    return type_holds_records(t->oid) && t->domain == 0;
}

Status bind_nested_collator(const Binder *b, const Expr *source, ValueType *io_type)
{
    CatView *v = collating_view(b);
    ASSERT(type_nests_texts(io_type->oid));
    if (v == NULL) {
        io_type->collator = NULL;
    } else if (is_anonymous(io_type) && source != NULL) {
        io_type->collator = source->type.collator;
    } else if (!is_anonymous(io_type) || io_type->collator == NULL) {
        TRY(catalog_nested_collator(b->cx, v, io_type, &io_type->collator));
    }
    return ST_OK;
}

static Status derive_row(const Binder *b, const Collator *locale, Expr *row)
{
    CollatorField *fields = ARENA_ARRAY(b->c.b.arena, CollatorField, row->nargs + 1);
    if (fields == NULL) {
        return ctx_nomem(b->cx, row->nargs * sizeof *fields);
    }
    for (uint32_t i = 0; i < row->nargs; i++) {
        fields[i] = collator_field_of(&row->args[i]->type, locale);
    }
    return collator_of_record(b->cx, locale, fields, row->nargs, &row->type.collator);
}

Status bind_nested_collator_of_node(const Binder *b, const Expr *source, Expr *e)
{
    const CatView *v = is_anonymous(&e->type) ? collating_view(b) : NULL;
    if (v != NULL && e->kind == EXPR_ROW) {
        return derive_row(b, catalog_locale_order(v), e);
    }
    if (v != NULL && e->kind == EXPR_FIELD) {
        e->type.collator = collator_in_record(e->args[0]->type.collator, e->u.number, &e->type);
        return ST_OK;
    }
    return bind_nested_collator(b, source, &e->type);
}

const Expr *bind_deciding_record(const Binder *b, const Expr *so_far, const Expr *e)
{
    if (!type_holds_records(e->type.oid)) {
        return so_far;
    }
    const CatView *v = collating_view(b);
    return so_far == NULL || (v != NULL && so_far->type.collator == catalog_locale_order(v)) ? e : so_far;
}
