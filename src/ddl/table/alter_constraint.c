/*
 * ddl/table/alter_constraint.c: see alter_constraint.h.
 */
#include "ddl/table/alter_constraint.h"

#include "catalog/objects/constraint.h"
#include "catalog/upgrade/features.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/table/not_null.h"

static Status set_in_all(Ddl *d, Oid table, Oid constraint, unsigned column, bool value)
{
    TRY(ddl_set_in_parts(d, constraint, column, cat_bool(value)));
    return catalog_set_constraint(d->cx, d->v, table, constraint, column, cat_bool(value));
}

/* No writer of the table or its partitions may act on the old definition, and no check of ours may be pending. */
static Status keep_writers_out(Ddl *d, Oid table)
{
    const CatRelation *rel = NULL;
    DdlTables tables = {0};
    TRY(ddl_open_oid(d, table, LOCK_SHARE_ROW_EXCLUSIVE, &rel));
    if (rel->partitioning != NULL) {
        TRY(ddl_subtree(d, rel, LOCK_SHARE_ROW_EXCLUSIVE, &tables));
    }
    for (uint32_t i = 1; i < tables.n; i++) {
        TRY(ddl_not_in_use(d, tables.v[i], "ALTER TABLE"));
    }
    return ddl_not_in_use(d, rel, "ALTER TABLE");
}

/* Goes on to the parts of the key in and for partitions. */
static Status mark_enforced(Ddl *d, Oid table, Oid constraint, bool is_enforced)
{
    const HeapValue key = cat_oid(constraint);
    CatRowSet parts;
    TRY(catalog_set_enforced(d->cx, d->v, table, constraint, is_enforced));
    TRY(cat_find(d->cx, d->v, pg_constraint_conparentid_index, &key, 1, &parts));
    for (uint32_t i = 0; i < parts.n; i++) {
        const HeapValue *part = parts.rows[i].values;
        TRY(mark_enforced(d, cat_get_oid(&part[pg_constraint_conrelid]), cat_get_oid(&part[pg_constraint_oid]),
                          is_enforced));
    }
    return ST_OK;
}

static Status set_enforced(Ddl *d, const CatRelation *rel, const CatConstraint *key, bool is_enforced)
{
    TRY(feature_require(d->v->catalog, FEATURE_DDL_OF_18, "NOT ENFORCED", d->cx->err));
    TRY(keep_writers_out(d, rel->oid));
    TRY(keep_writers_out(d, key->ref_table));
    TRY(mark_enforced(d, rel->oid, key->oid, is_enforced));
    return ddl_check_foreign_key(d, rel->oid, key->oid);
}

static Status check_alterable(Ddl *d, const CatRelation *rel, const CatConstraint *k, const AstConstraint *clauses)
{
    if (k == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "constraint \"%s\" of relation \"%s\" does not exist",
                        clauses->name.p, rel->name);
    }
    if (k->type != 'f' && clauses->keeps_timing && clauses->sets_enforced) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE,
                        "cannot alter enforceability of constraint \"%s\" of relation \"%s\"", k->name, rel->name);
    }
    if (k->type != 'f' || clauses->sets_inherit) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "constraint \"%s\" of relation \"%s\" is not a %s constraint",
                        k->name, rel->name, clauses->sets_inherit ? "not-null" : "foreign key");
    }
    if (k->parent != 0) {
        const Status st = ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                   "cannot alter constraint \"%s\" on relation \"%s\"", k->name, rel->name);
        err_hint(d->cx->err, "You may alter the constraint it derives from, instead.");
        return st;
    }
    return ST_OK;
}

Status ddl_alter_constraint(Ddl *d, const CatRelation *rel, const AstConstraint *clauses)
{
    if (clauses->sets_inherit && clauses->keeps_timing && !clauses->sets_enforced) {
        bool is_not_null = false;
        TRY(not_null_set_inherit(d, rel, clauses->name, !clauses->no_inherit, &is_not_null));
        if (is_not_null) {
            return ST_OK;
        }
    }
    const CatConstraint *key = ddl_constraint_named(rel, clauses->name);
    TRY(check_alterable(d, rel, key, clauses));
    ASSERT(key != NULL);
    if (!clauses->keeps_timing) {
        TRY(set_in_all(d, rel->oid, key->oid, pg_constraint_condeferrable, clauses->deferrable));
        TRY(set_in_all(d, rel->oid, key->oid, pg_constraint_condeferred, clauses->init_deferred));
    }
    return clauses->sets_enforced && clauses->not_enforced != key->not_enforced
               ? set_enforced(d, rel, key, !clauses->not_enforced)
               : ST_OK;
}
