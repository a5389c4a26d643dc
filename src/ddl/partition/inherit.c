/*
 * ddl/partition/inherit.c: makes a table that exists the child of another, and takes that back.
 */
#include "bind/range/hierarchy.h"
#include "catalog/objects/trigger.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/table/history.h"
#include "ddl/table/not_null.h"
#include "parse/parse.h"

static Status bind_copy(Ddl *d, const CatRelation *table, const char *text, BindDefinition *out)
{
    BindEnv env = d->expressions;
    AstNode *node = NULL;
    env.text = NULL;
    TRY(parse_expr(&parse_stored, d->cx, text, strlen(text), &node));
    return bind_definition(d->cx, &env, table, NULL, node, out);
}

Status ddl_same_expression(Ddl *d, const CatRelation *table, const char *a, const char *b, bool *out)
{
    BindDefinition of_a, of_b;
    if (strcmp(a, b) == 0) {
        *out = true;
        return ST_OK;
    }
    TRY(bind_copy(d, table, a, &of_a));
    TRY(bind_copy(d, table, b, &of_b));
    *out = str_eq(of_a.text, of_b.text);
    /* The texts differ if only one of them has written an argument's default value. */
    return *out ? ST_OK : expr_equal(of_a.expr, of_b.expr, d->cx->err, out);
}

static Status adopt_column(Ddl *d, const CatColumn *c, const CatRelation *child, bool is_partition)
{
    const CatColumn *own = ddl_column(child, str_from(c->name));
    if (own == NULL) {
        return ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "child table is missing column \"%s\"", c->name);
    }
    const bool same_type = own->type == c->type && own->typmod == c->typmod;
    if (!same_type || own->collation != c->collation) {
        return ddl_fail(d, -1, same_type ? ST_COLLATION_MISMATCH : ST_DATATYPE_MISMATCH,
                        "child table \"%s\" has different %s for column \"%s\"", child->name,
                        same_type ? "collation" : "type", c->name);
    }
    bool is_same = false;
    if (c->generated != '\0' && own->generated == c->generated) {
        TRY(ddl_same_expression(d, child, c->default_text, own->default_text, &is_same));
    }
    const char *problem = c->not_null && !own->not_null ? "must be marked NOT NULL"
                          : c->generated == '\0'        ? NULL
                          : own->generated == '\0'      ? "must be a generated column"
                          : !is_same                    ? "has a conflicting generation expression"
                                                        : NULL;
    if (problem != NULL) {
        return ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "column \"%s\" in child table %s", c->name, problem);
    }
    return ddl_set_column_origin(d, child->oid, own->attnum, own->inherited + 1, own->is_local && !is_partition);
}

static Status adopt_check(Ddl *d, const CatConstraint *check, const CatRelation *child, bool is_partition)
{
    const CatConstraint *own = ddl_constraint_named(child, str_from(check->name));
    if (own == NULL || own->type != 'c') {
        return ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "child table is missing constraint \"%s\"", check->name);
    }
    bool is_same = false;
    TRY(ddl_same_expression(d, child, own->text, check->text, &is_same));
    if (!is_same) {
        return ddl_fail(d, -1, ST_DATATYPE_MISMATCH,
                        "child table \"%s\" has different definition for check constraint \"%s\"", child->name,
                        check->name);
    }
    if (own->no_inherit || (check->validated && !own->validated) || (own->not_enforced && !check->not_enforced)) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION,
                        "constraint \"%s\" conflicts with %s constraint on child table \"%s\"", check->name,
                        own->no_inherit     ? "non-inherited"
                        : own->not_enforced ? "NOT ENFORCED"
                                            : "NOT VALID",
                        child->name);
    }
    return ddl_set_check_origin(d, child->oid, own->oid, own->inherited + 1, own->is_local && !is_partition);
}

STATUS ddl_adopt_definitions(Ddl *d, const CatRelation *parent, const CatRelation *child)
{
    const bool is_partition = parent->partitioning != NULL;
    for (uint16_t i = 0; i < child->n_triggers; i++) {
        const CatTrigger *t = &child->triggers[i];
        if ((t->type & TRIGGER_ROW) != 0 && (t->old_table != NULL || t->new_table != NULL)) {
            return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "trigger \"%s\" prevents table \"%s\" from becoming %s",
                            t->name, child->name, is_partition ? "a partition" : "an inheritance child");
        }
    }
    for (uint16_t i = 0; i < parent->n_columns; i++) {
        TRY(parent->columns[i].dropped ? ST_OK : adopt_column(d, &parent->columns[i], child, is_partition));
    }
    for (uint16_t i = 0; i < parent->n_constraints; i++) {
        const CatConstraint *k = &parent->constraints[i];
        if (k->type == 'c' && !k->no_inherit && !not_null_is_met(parent, k, child)) {
            TRY(adopt_check(d, k, child, is_partition));
        }
    }
    return not_null_keep_names(d, child, child->oid);
}

STATUS ddl_release_child(Ddl *d, const CatRelation *parent, const CatRelation *child)
{
    TRY(not_null_keep_names(d, child, child->oid));
    for (uint16_t i = 0; i < child->n_columns; i++) {
        const CatColumn *c = &child->columns[i];
        if (!c->dropped && c->inherited > 0 && ddl_column(parent, str_from(c->name)) != NULL) {
            TRY(ddl_set_column_origin(d, child->oid, c->attnum, c->inherited - 1, c->is_local || c->inherited == 1));
        }
    }
    for (uint16_t i = 0; i < child->n_constraints; i++) {
        const CatConstraint *k = &child->constraints[i];
        const CatConstraint *origin = k->type == 'c' ? ddl_constraint_named(parent, str_from(k->name)) : NULL;
        if (origin != NULL && origin->type == 'c' && !origin->no_inherit && k->inherited > 0) {
            TRY(ddl_set_check_origin(d, child->oid, k->oid, k->inherited - 1, k->is_local || k->inherited == 1));
        }
    }
    TRY(ddl_note_reparenting(d, parent, child));
    return catalog_remove_parent(d->cx, d->v, child->oid, parent->oid);
}

static Status check_may_change_parents(Ddl *d, const CatRelation *child)
{
    return child->is_partition || child->partitioning != NULL
               ? ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot change inheritance of %s",
                          child->is_partition ? "a partition" : "partitioned table")
               : ST_OK;
}

STATUS ddl_add_inherit(Ddl *d, const CatRelation *child, const AstRangeVar *name)
{
    const CatRelation *parent = NULL;
    DdlTables below;
    TRY(check_may_change_parents(d, child));
    TRY(ddl_open_owned(d, name, LOCK_SHARE_UPDATE_EXCLUSIVE, &parent));
    TRY(ddl_own_table_or_foreign(d, parent));
    if (parent->persistence == 't' && child->persistence != 't') {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot inherit from temporary relation \"%s\"", parent->name);
    }
    if (parent->partitioning != NULL) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot inherit from partitioned table \"%s\"", parent->name);
    }
    if (parent->is_partition) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot inherit from a partition");
    }
    /* This mode keeps another transaction from closing a cycle at the same time. */
    TRY(ddl_subtree(d, child, LOCK_SHARE_UPDATE_EXCLUSIVE, &below));
    for (uint32_t i = 0; i < below.n; i++) {
        if (below.v[i]->oid == parent->oid) {
            const Status st = ddl_fail(d, -1, ST_DUPLICATE_TABLE, "circular inheritance not allowed");
            err_detail(d->cx->err, "\"%s\" is already a child of \"%s\".", parent->name, child->name);
            return st;
        }
    }
    if (hierarchy_has_parent(child, parent->oid)) {
        return ddl_fail(d, -1, ST_DUPLICATE_TABLE, "relation \"%s\" would be inherited from more than once",
                        parent->name);
    }
    TRY(ddl_adopt_definitions(d, parent, child));
    TRY(ddl_note_reparenting(d, parent, child));
    return catalog_add_parent(d->cx, d->v, child->oid, parent->oid);
}

STATUS ddl_drop_inherit(Ddl *d, const CatRelation *child, const AstRangeVar *name)
{
    const CatRelation *parent = NULL;
    TRY(child->is_partition ? check_may_change_parents(d, child) : ST_OK);
    TRY(ddl_open(d, name, LOCK_ACCESS_SHARE, &parent));
    return hierarchy_has_parent(child, parent->oid)
               ? ddl_release_child(d, parent, child)
               : ddl_fail(d, -1, ST_UNDEFINED_TABLE, "relation \"%s\" is not a parent of relation \"%s\"", parent->name,
                          child->name);
}
