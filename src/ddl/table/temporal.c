/*
 * ddl/table/temporal.c: see temporal.h.
 */
#include "ddl/table/temporal.h"

#include "catalog/index_state.h"
#include "catalog/upgrade/features.h"
#include "ddl/index/index.h"
#include "ddl/shard/place.h"
#include "ddl/tablespace/tablespace.h"

/* ---- keys ---- */

static Status check_key(Ddl *d, const CatRelation *rel, const AstConstraint *c, const CatIndexNew *x)
{
    const CatColumn *period = &rel->columns[x->columns[x->n_keys - 1].attnum - 1];
    const char kind = type_by_oid(period->value_type.oid)->kind;
    if (kind != 'r' && kind != 'm') {
        return ddl_fail(d, -1, ST_DATATYPE_MISMATCH,
                        "column \"%s\" in WITHOUT OVERLAPS is not a range or multirange type", period->name);
    }
    if (x->n_keys < 2) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "constraint using WITHOUT OVERLAPS needs at least two columns");
    }
    if (c->nulls_not_distinct) {
        return ddl_unsupported(d, c->node.location, "NULLS NOT DISTINCT together with WITHOUT OVERLAPS");
    }
    return feature_require(d->v->catalog, FEATURE_DDL_OF_18, "WITHOUT OVERLAPS", d->cx->err);
}

Status temporal_add_key(Ddl *d, const CatRelation *rel, const AstConstraint *c, const CatIndexNew *x, bool rows)
{
    int16_t attnums[CAT_INDEX_COLUMNS_MAX];
    Oid operators[CAT_INDEX_COLUMNS_MAX], index = 0, oid = 0;
    CatIndexNew gist = *x;
    ASSERT(x->unique && x->n_keys > 0);
    TRY(check_key(d, rel, c, x));
    gist.method = METHOD_GIST;
    gist.exclusion = true;
    TRY(ddl_make_index(d, rel->oid, &gist, &c->options, false, &index));
    TRY(tablespace_place(d, index, c->tablespace, 0));
    TRY(ddl_again(d, rel->oid, &rel));
    for (unsigned k = 0; k < x->n_keys; k++) {
        attnums[k] = x->columns[k].attnum;
        TRY(ddl_key_operator(d, catalog_index_of(rel, index), k, k + 1 < x->n_keys ? "=" : "&&", &operators[k]));
    }
    const CatConstraintNew key = {.name = x->name,
                                  .type = x->primary ? 'p' : 'u',
                                  .keys = attnums,
                                  .n_keys = x->n_keys,
                                  .operators = operators,
                                  .index = index,
                                  .deferrable = c->deferrable,
                                  .deferred = c->init_deferred};
    TRY(catalog_add_constraint(d->cx, d->v, rel->oid, &key, &oid));
    TRY(ddl_check_placement(d, rel->oid));
    return rows ? ddl_fill_index(d, rel->oid, index) : ST_OK;
}

/* ---- foreign keys ---- */

static Status one_sided(Ddl *d, bool is_referencing)
{
    return ddl_fail(d, -1, ST_INVALID_FOREIGN_KEY, "foreign key uses PERIOD on the %s table but not the %s table",
                    is_referencing ? "referencing" : "referenced", is_referencing ? "referenced" : "referencing");
}

Status temporal_check_clauses(Ddl *d, const AstConstraint *c)
{
    if (c->fk_ref_columns.count > 0 && c->has_period != c->fk_ref_period) {
        return one_sided(d, c->has_period);
    }
    if (c->has_period && (c->fk_update != 'a' || c->fk_delete != 'a')) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                        "unsupported ON %s action for foreign key constraint using PERIOD",
                        c->fk_update != 'a' ? "UPDATE" : "DELETE");
    }
    return ST_OK;
}

Status temporal_check_index(Ddl *d, const AstConstraint *c, const CatIndex *index)
{
    if (index->is_temporal == c->has_period) {
        return ST_OK;
    }
    return c->fk_ref_columns.count == 0
               ? one_sided(d, c->has_period)
               : ddl_fail(d, -1, ST_INVALID_FOREIGN_KEY,
                          "foreign key must use PERIOD when referencing a primary key using WITHOUT OVERLAPS");
}

static void put_column(const char *alias, const CatRelation *rel, int16_t attnum, StrBuf *sql)
{
    strbuf_printf(sql, "%s.", alias);
    catalog_quote(str_from(rel->columns[attnum - 1].name), sql);
}

void temporal_put_match(const CatRelation *child, const CatRelation *parent, const CatConstraint *c, StrBuf *sql)
{
    for (uint16_t i = 0; i < c->n_keys; i++) {
        strbuf_puts(sql, i == 0 ? "" : " AND ");
        put_column("pk", parent, c->ref_keys[i], sql);
        strbuf_puts(sql, c->has_period && i + 1 == c->n_keys ? " OPERATOR(pg_catalog.&&) " : " = ");
        put_column("fk", child, c->keys[i], sql);
        strbuf_puts(sql, references_cast(child, parent, c, i));
        references_put_collate(child, parent, c, i, sql);
    }
}

Status temporal_put_uncovered(Ddl *d, const CatRelation *child, const CatRelation *parent, const CatConstraint *c,
                              StrBuf *sql)
{
    const char *name = NULL;
    ASSERT(c->has_period);
    TRY(ddl_full_name(d, parent, &name));
    strbuf_putc(sql, '(');
    put_column("fk", child, c->keys[c->n_keys - 1], sql);
    strbuf_puts(sql, " OPERATOR(pg_catalog.<@) (SELECT pg_catalog.range_agg(");
    put_column("pk", parent, c->ref_keys[c->n_keys - 1], sql);
    strbuf_printf(sql, ") FROM %s%s pk WHERE ", parent->partitioning != NULL ? "" : "ONLY ", name);
    temporal_put_match(child, parent, c, sql);
    strbuf_puts(sql, ")) IS NOT TRUE");
    return ST_OK;
}
