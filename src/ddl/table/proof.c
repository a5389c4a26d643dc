/*
 * ddl/table/proof.c: see proof.h.
 *
 * Key idea: a CHECK also passes when it is NULL, so all that is known of a row is that no check is false. A condition is
 * impossible if its being true makes some check false.
 */
#include "ddl/table/proof.h"

#include "catalog/objects/foreign.h"
#include "expr/refute.h"
#include "parse/parse.h"

/* Column i is attribute i + 1. */
static Status bind_text(Ddl *d, const CatRelation *table, const char *text, const Expr **out)
{
    static const Oid CATALOG_PATH[] = {OID_PG_CATALOG};
    const Oid *path = d->v->path;
    const unsigned n_path = d->v->n_path;
    BindEnv env = d->expressions;
    BindDefinition def;
    AstNode *node = NULL;
    env.text = NULL;
    TRY(parse_expr(&parse_stored, d->cx, text, strlen(text), &node));
    d->v->path = CATALOG_PATH;
    d->v->n_path = ARRAY_LEN(CATALOG_PATH);
    const Status st = bind_definition(d->cx, &env, table, NULL, node, &def);
    d->v->path = path;
    d->v->n_path = n_path;
    *out = def.expr;
    return st;
}

static Status prove(Ddl *d, const CatRelation *table, const char *condition, bool *out_impossible)
{
    const ExprBuilder b = {d->cx, d->cx->arena, d->exec.registry};
    const size_t n_max = (size_t)table->n_columns + table->n_constraints + 1;
    const Expr **checks = ARENA_ARRAY(b.arena, const Expr *, n_max), *e = NULL;
    uint32_t n = 0;
    if (checks == NULL) {
        return ctx_nomem(d->cx, n_max * sizeof(Expr *));
    }
    for (uint16_t i = 0; i < table->n_columns; i++) {
        if (table->columns[i].not_null && !table->columns[i].dropped) {
            TRY(expr_column(&b, i, &table->columns[i].value_type, -1, &e));
            TRY(expr_null_test(&b, e, true, &checks[n++]));
        }
    }
    for (uint16_t i = 0; i < table->n_constraints; i++) {
        const CatConstraint *k = &table->constraints[i];
        TRY(k->type == 'c' && k->validated ? bind_text(d, table, k->text, &checks[n++]) : ST_OK);
    }
    TRY(bind_text(d, table, condition, &e));
    return expr_refutes(&b, e, checks, n, out_impossible);
}

Status ddl_any_row_where(Ddl *d, Oid author, const CatRelation *table, const char *condition, bool *out_any)
{
    const char *name = NULL;
    bool is_impossible = false;
    if (cat_is_foreign(table)) {
        *out_any = false;
        return ST_OK;
    }
    const Status st = condition != NULL ? prove(d, table, condition, &is_impossible) : ST_OUT_OF_MEMORY;
    if (st == ST_INSUFFICIENT_PRIVILEGE) { /* for something that a check names, and the scan does not need */
        err_clear(d->cx->err);
    } else if (st != ST_OK || is_impossible) {
        *out_any = false;
        return st;
    }
    TRY(ddl_full_name(d, table, &name));
    return ddl_any_row_by(d, author, ddl_text(d, "SELECT 1 FROM ONLY %s WHERE %s LIMIT 1", name, condition), out_any);
}
