/*
 * ddl/table/ddl_generated.c: what columns GENERATED ALWAYS AS (...) STORED say: as definitions; rows get their values from the binder
 * (bind/modify/generated.c). A VIRTUAL column is stored too: its expression is immutable, so readers get the same values.
 *
 * The expression stands where a default does, in pg_attrdef, and attgenerated tells them apart. It depends on the columns it reads and is a part
 * of its own, so that pg_depend leads from a column that is dropped to the generated one.
 */
#include "parse/parse.h"
#include "ddl/ddl_int.h"

STATUS ddl_store_generated(Ddl *d, const CatRelation *rel, const CatColumn *c, const BindDefinition *def)
{
    CatRow row;
    HeapValue key[2] = {cat_oid(rel->oid), cat_int2(c->attnum)};
    TRY(catalog_set_default(d->cx, d->v, rel->oid, c->attnum, def->text)); /* also NULL: it is what the column is */
    TRY(ddl_default_depends(d, rel->oid, c->attnum, def));
    TRY(cat_find_one(d->cx, d->v, pg_attrdef_adrelid_adnum_index, key, 2, &row));
    ASSERT(row.values != NULL);
    CatAddress object = {CLASS_DEFAULT, cat_get_oid(&row.values[pg_attrdef_oid]), 0};
    CatAddress column = {CLASS_RELATION, rel->oid, c->attnum};
    TRY(catalog_independent(d->cx, d->v, object, column));
    TRY(catalog_depend(d->cx, d->v, object, column, 'i'));
    for (uint32_t i = 0; i < def->n_attributes; i++) {
        TRY(catalog_depend(d->cx, d->v, object, (CatAddress){CLASS_RELATION, rel->oid, def->attributes[i]}, 'n'));
    }
    return ST_OK;
}

STATUS ddl_generated_value(Ddl *d, const CatRelation *rel, const CatColumn *c, AstNode *expr, const BindEnv *env,
                           BindDefinition *out)
{
    Status st = bind_row_value(d->cx, env, rel, c, expr, false, out);
    if (st == ST_NOT_FOUND) {
        char type[TYPE_NAME_BYTES], given[TYPE_NAME_BYTES];
        type_name_text(c->type, type);
        type_name_text(out->expr->type.oid, given);
        st = ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "column \"%s\" is of type %s but default expression is of type %s",
                      c->name, type, given);
        err_hint(d->cx->err, "You will need to rewrite or cast the expression.");
    }
    TRY(st);
    return out->immutable ? ST_OK
                          : ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "generation expression is not immutable");
}

STATUS ddl_set_generated(Ddl *d, Oid table, int16_t attnum, AstNode *expr)
{
    BindDefinition def;
    const CatRelation *rel = NULL;
    TRY(ddl_again(d, table, &rel));
    const CatColumn *c = &rel->columns[attnum - 1];
    TRY(ddl_generated_value(d, rel, c, expr, &d->expressions, &def));
    return ddl_store_generated(d, rel, c, &def);
}

STATUS ddl_drop_expression(Ddl *d, const CatRelation *rel, const CatColumn *c, bool missing_ok)
{
    if (c->generated != '\0') {
        TRY(catalog_set_default(d->cx, d->v, rel->oid, c->attnum, (Str){"", 0}));
        return catalog_set_generated(d->cx, d->v, rel->oid, c->attnum, '\0');
    }
    if (missing_ok) {
        session_notice(d->s, "NOTICE", ST_OK, NULL,
                       "column \"%s\" of relation \"%s\" is not a stored generated column, skipping", c->name,
                       rel->name);
        return ST_OK;
    }
    return ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                    "column \"%s\" of relation \"%s\" is not a stored generated column", c->name, rel->name);
}
