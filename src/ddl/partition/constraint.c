/*
 * ddl/partition/constraint.c: passes new constraints on to children.
 *
 * All children get CHECK and NOT NULL. Only partitions get keys and foreign keys.
 */
#include "catalog/objects/constraint.h"
#include "catalog/upgrade/features.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/table/not_null.h"
#include "ddl/table_scope.h"
#include "parse/parse.h"

static Status must_reach_children(Ddl *d)
{
    return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION, "constraint must be added to child tables too");
}

/* ---- NOT NULL ---- */

STATUS ddl_pass_on_not_null(Ddl *d, const CatRelation *rel, const CatColumn *c, bool rows)
{
    DdlTables children;
    if (rel->n_children == 0 || (d->only && rel->partitioning == NULL)) {
        return ST_OK;
    }
    TRY(ddl_children(d, rel, d->only ? LOCK_ACCESS_SHARE : LOCK_ACCESS_EXCLUSIVE, &children));
    for (uint32_t i = 0; i < children.n; i++) {
        const CatRelation *child = children.v[i];
        const CatColumn *own = ddl_column(child, str_from(c->name));
        if (own == NULL || own->inherited == 0) {
            continue; /* ADD COLUMN has not come to this table yet */
        }
        if (d->only && !own->not_null) {
            const Status st = must_reach_children(d);
            err_detail(d->cx->err, "Column \"%s\" of relation \"%s\" is not already NOT NULL.", c->name, child->name);
            err_hint(d->cx->err, "Do not specify the ONLY keyword.");
            return st;
        }
        TRY(d->only ? ST_OK : ddl_set_not_null(d, child, own, rows));
    }
    return ST_OK;
}

/* ---- CHECK ---- */

static Status check_mergeable(Ddl *d, const CatRelation *rel, const CatConstraint *own, const char *text,
                              bool validated)
{
    bool is_same = false;
    TRY(own->type == 'c' ? ddl_same_expression(d, rel, own->text, text, &is_same) : ST_OK);
    if (!is_same) {
        return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "constraint \"%s\" for relation \"%s\" already exists", own->name,
                        rel->name);
    }
    return own->no_inherit || (validated && !own->validated && !own->not_enforced)
               ? ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION,
                          "constraint \"%s\" conflicts with %s constraint on relation \"%s\"", own->name,
                          own->no_inherit ? "non-inherited" : "NOT VALID", rel->name)
               : ST_OK;
}

static Status conflicts_in_enforcement(Ddl *d, const CatRelation *rel, const CatConstraint *own)
{
    return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION,
                    "constraint \"%s\" conflicts with NOT ENFORCED constraint on relation \"%s\"", own->name,
                    rel->name);
}

/* An inherited check that is NOT ENFORCED is merged with one that is enforced. */
static Status enforce_check(Ddl *d, const CatRelation *rel, const CatConstraint *own, bool rows)
{
    CatConstraint enforced = *own;
    DdlTables children;
    enforced.not_enforced = false;
    TRY(catalog_set_enforced(d->cx, d->v, rel->oid, own->oid, true));
    if (rows) {
        TRY(ddl_validate_constraint(d, rel->oid, &enforced));
    }
    TRY(ddl_children(d, rel, LOCK_ACCESS_EXCLUSIVE, &children));
    for (uint32_t i = 0; i < children.n; i++) {
        const CatConstraint *below = ddl_constraint_named(children.v[i], str_from(own->name));
        if (below != NULL && below->not_enforced) {
            TRY(enforce_check(d, children.v[i], below, true));
        }
    }
    return ST_OK;
}

static void note_merge(Ddl *d, const CatConstraint *own)
{
    session_notice(d->s, "NOTICE", ST_OK, NULL, "merging constraint \"%s\" with inherited definition", own->name);
}

STATUS ddl_inherit_check(Ddl *d, Oid child, const CatConstraint *check, bool rows)
{
    const CatRelation *rel = NULL;
    const Str name = str_from(check->name);
    TRY(not_null_release_name(d, child, name));
    TRY(ddl_again(d, child, &rel));
    const CatConstraint *own = ddl_constraint_named(rel, name);
    if (own != NULL) {
        TRY(check_mergeable(d, rel, own, check->text, check->validated));
        if (own->not_enforced && !check->not_enforced) {
            TRY(rows || own->is_local ? conflicts_in_enforcement(d, rel, own) : enforce_check(d, rel, own, false));
        }
        if (rows) {
            note_merge(d, own);
        }
        return ddl_set_check_origin(d, child, own->oid, own->inherited + 1, own->is_local && !rel->is_partition);
    }
    AstConstraint clause = {
        .node = {AST_CONSTRAINT, -1}, .kind = AST_CONSTRAINT_CHECK, .name = name, .skip_validation = !check->validated};
    clause.fk_match = check->match;
    clause.not_enforced = check->not_enforced;
    TRY(parse_expr(&parse_stored, d->cx, check->text, strlen(check->text), &clause.expr));
    TRY(ddl_add_constraint(d, child, &clause, (Str){0}, rows));
    TRY(ddl_again(d, child, &rel));
    return ddl_set_check_origin(d, child, ddl_constraint_named(rel, name)->oid, 1, false);
}

static Status prepare_check(Ddl *d, const CatRelation *rel, const AstConstraint *c, bool rows, bool *out_merged)
{
    BindDefinition def = {0};
    const CatConstraint *own = c->name.p != NULL ? ddl_constraint_named(rel, c->name) : NULL;
    if (c->no_inherit && rel->partitioning != NULL) {
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                        "cannot add NO INHERIT constraint to partitioned table \"%s\"", rel->name);
    }
    if (own == NULL || own->type != 'c' || own->is_local) {
        return d->only && rel->n_children > 0 && !c->no_inherit ? must_reach_children(d) : ST_OK;
    }
    TRY(bind_definition(d->cx, &d->expressions, rel, NULL, c->expr, &def));
    TRY(check_mergeable(d, rel, own, def.text.p, !c->skip_validation && !c->not_enforced));
    if (c->not_enforced != own->not_enforced) {
        TRY(c->not_enforced ? conflicts_in_enforcement(d, rel, own) : enforce_check(d, rel, own, rows));
    }
    if (c->no_inherit) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION,
                        "constraint \"%s\" conflicts with inherited constraint on relation \"%s\"", own->name,
                        rel->name);
    }
    note_merge(d, own);
    *out_merged = true;
    return ddl_set_check_origin(d, rel->oid, own->oid, own->inherited, !rel->is_partition);
}

/* ---- any constraint ---- */

STATUS ddl_prepare_constraint(Ddl *d, const CatRelation *rel, const AstConstraint *c, bool rows, bool *out_merged)
{
    DdlTables partitions;
    *out_merged = false;
    if (c->kind == AST_CONSTRAINT_CHECK) {
        return prepare_check(d, rel, c, rows, out_merged);
    }
    if (rel->partitioning == NULL) {
        return ST_OK;
    }
    if (c->kind == AST_CONSTRAINT_EXCLUSION) {
        return ddl_require_newest_format(d, "an exclusion constraint on the partitioned table", rel->name);
    }
    if (c->kind != AST_CONSTRAINT_FOREIGN) {
        return c->index_name.p != NULL
                   ? ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                              "ALTER TABLE / ADD CONSTRAINT USING INDEX is not supported on partitioned tables")
                   : ST_OK;
    }
    if (d->only || (c->skip_validation && rows && !feature_is_active(d->v->catalog, FEATURE_DDL_OF_18))) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE,
                        "cannot %s foreign key on partitioned table \"%s\" referencing relation \"%s\"",
                        d->only ? "use ONLY for" : "add NOT VALID", rel->name, c->fk_relation->name.p);
    }
    TRY(ddl_subtree(d, rel, LOCK_SHARE_ROW_EXCLUSIVE, &partitions)); /* before their rows are checked */
    for (uint32_t i = 0; i < partitions.n; i++) {
        TRY(ddl_may_have_foreign_key(d, partitions.v[i]));
    }
    return ST_OK;
}

static Status pass_on_check(Ddl *d, const CatRelation *rel, const CatConstraint *check, bool rows)
{
    DdlTables children;
    TRY(ddl_children(d, rel, LOCK_ACCESS_EXCLUSIVE, &children));
    for (uint32_t i = 0; i < children.n; i++) {
        if (!not_null_is_met(rel, check, children.v[i])) {
            const TableScope scope = table_scope_begin(d);
            TRY(ddl_inherit_check(d, children.v[i]->oid, check, rows));
            table_scope_end(d, scope);
        }
    }
    return ST_OK;
}

STATUS ddl_pass_on_constraint(Ddl *d, const CatRelation *before, bool rows)
{
    const CatRelation *now = NULL;
    TRY(ddl_pass_on_indexes(d, before, !d->only));
    TRY(ddl_again(d, before->oid, &now));
    for (uint16_t i = 0; i < now->n_constraints; i++) {
        const CatConstraint *c = &now->constraints[i];
        if (ddl_constraint_named(before, str_from(c->name)) == NULL) {
            return c->type == 'f'                     ? ddl_pass_on_foreign_key(d, now, c)
                   : c->type == 'c' && !c->no_inherit ? pass_on_check(d, now, c, rows)
                                                      : ST_OK;
        }
    }
    return ST_OK;
}
