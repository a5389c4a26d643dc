/*
 * ddl/publication/filter.c: which rows and columns of a table a publication carries.
 *
 * A filter is evaluated when a change is sent, perhaps after its table is gone. So it may use nothing that users define.
 */
#include <stdlib.h>

#include "bind/stored/row_condition.h"
#include "catalog/upgrade/features.h"
#include "ddl/publication/publication.h"
#include "ddl/trigger/table_part.h"

typedef struct Objection {
    const char *why;
    int32_t location;
} Objection;

/* Where its text begins. */
static int32_t location_of(const Expr *e)
{
    int32_t location = e->location;
    while (e->nargs > 0) {
        e = e->args[0];
        location = e->location >= 0 && (location < 0 || e->location < location) ? e->location : location;
    }
    return location;
}

static const char *objection_to(const Expr *e)
{
    const bool calls =
        e->kind == EXPR_CALL || e->kind == EXPR_DISTINCT || e->kind == EXPR_NULLIF || e->kind == EXPR_ANY_ALL;
    if (calls && e->u.call->oper >= OID_FIRST_NORMAL) {
        return "User-defined operators are not allowed.";
    }
    if (e->kind == EXPR_SUBLINK || e->kind == EXPR_SESSION || e->kind == EXPR_FIELD || e->kind == EXPR_PARAM) {
        return "Only columns, constants, built-in operators, built-in data types, built-in collations, and immutable "
               "built-in functions are allowed.";
    }
    if (type_declared(&e->type) >= OID_FIRST_NORMAL) {
        return "User-defined types are not allowed.";
    }
    return e->type.collation >= OID_FIRST_NORMAL ? "User-defined collations are not allowed." : NULL;
}

static ExprVisit judge(void *arg, const Expr *e)
{
    Objection *o = arg;
    o->why = objection_to(e);
    o->location = o->why != NULL ? location_of(e) : -1;
    return o->why != NULL ? EXPR_STOP : EXPR_DESCEND;
}

static bool names_system_column(const BindView *def)
{
    for (uint32_t i = 0; i < def->n_uses; i++) {
        if (def->uses[i].attribute < 0) {
            return true;
        }
    }
    return false;
}

Status publication_read_filter(Ddl *d, const CatRelation *rel, AstNode *where, BindView *out)
{
    AstRangeVar table;
    const Expr *expr = NULL;
    Objection o = {NULL, -1};
    TRY(table_part_range(d, rel, &table));
    TRY(bind_filter_definition(d->cx, &d->bind, &table, where, &expr, out));
    TRY(expr_walk(expr, judge, &o, d->cx->err));
    if (o.why == NULL && (out->n_routines > 0 || expr_volatility(expr) != 'i')) {
        o = (Objection){"User-defined or built-in mutable functions are not allowed.", location_of(expr)};
    } else if (o.why == NULL && names_system_column(out)) {
        o = (Objection){"System columns are not allowed.", location_of(expr)};
    }
    if (o.why == NULL) {
        return ST_OK;
    }
    const Status st = ddl_fail(d, o.location, ST_FEATURE_NOT_SUPPORTED, "invalid publication WHERE expression");
    err_detail(d->cx->err, "%s", o.why);
    return st;
}

static int by_number(const void *a, const void *b)
{
    return *(const int16_t *)a - *(const int16_t *)b;
}

Status publication_read_columns(Ddl *d, const CatRelation *rel, const AstNames *names, int16_t **out_columns)
{
    int16_t *columns = ARENA_ARRAY(d->cx->arena, int16_t, names->count);
    bool *listed = ARENA_ARRAY(d->cx->arena, bool, rel->n_columns + 1U);
    if (columns == NULL || listed == NULL) {
        return ctx_nomem(d->cx, names->count * sizeof *columns);
    }
    for (uint32_t i = 0; i < names->count; i++) {
        const Str name = names->items[i];
        const CatColumn *c = ddl_column(rel, name);
        if (c == NULL && !ddl_is_system_column(name)) {
            return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist", name.p,
                            rel->name);
        }
        if (c == NULL || c->generated == 'v' ||
            (c->generated != '\0' && !feature_is_active(d->v->catalog, FEATURE_DDL_OF_18))) {
            return ddl_fail(d, -1, ST_INVALID_COLUMN_REFERENCE,
                            "cannot use %s column \"%s\" in publication column list",
                            c == NULL ? "system" : "generated", name.p);
        }
        if (listed[c->attnum]) {
            return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "duplicate column \"%s\" in publication column list", name.p);
        }
        listed[c->attnum] = true;
        columns[i] = c->attnum;
    }
    qsort(columns, names->count, sizeof *columns, by_number);
    *out_columns = columns;
    return ST_OK;
}
