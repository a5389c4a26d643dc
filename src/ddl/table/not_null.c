/*
 * ddl/table/not_null.c: see not_null.h.
 */
#include "ddl/table/not_null.h"

#include "catalog/objects/foreign.h"
#include "catalog/objects/record_domain.h"
#include "catalog/upgrade/features.h"
#include "ddl/table/history.h"
#include "ddl/table/proof.h"
#include "parse/parse.h"
#include "settings/compatibility.h"

static bool stores_names(const Ddl *d)
{
    return feature_is_active(d->v->catalog, FEATURE_NAMED_NOT_NULL);
}

static bool is_version_18(const Ddl *d)
{
    return d->s->facts.postgres_version >= 18 && stores_names(d);
}

/* ---- names ---- */

static Status add_row(Ddl *d, Oid table, int16_t attnum, Str name, bool is_local)
{
    const CatConstraintNew row = {.name = name, .type = 'n', .keys = &attnum, .n_keys = 1};
    Oid oid = 0;
    TRY(feature_require(d->v->catalog, FEATURE_NAMED_NOT_NULL, name.p, d->cx->err));
    TRY(catalog_add_constraint(d->cx, d->v, table, &row, &oid));
    return is_local ? ST_OK : ddl_set_check_origin(d, table, oid, 0, false);
}

static Status drop_row(Ddl *d, const CatConstraint *row)
{
    CatAddress address = {CLASS_CONSTRAINT, row->oid, 0};
    return ddl_drop_objects(d, &address, 1, false);
}

/* Finds an implied or named constraint. *out_column is NULL if there is none. */
static Status find(Ddl *d, const CatRelation *rel, Str name, const CatColumn **out_column, NotNull *out)
{
    const CatConstraint *row = ddl_constraint_named(rel, name);
    *out_column = NULL;
    for (unsigned i = 0; i < rel->n_columns && (row == NULL || row->type == 'n'); i++) {
        TRY(catalog_not_null(d->cx, d->v, rel, &rel->columns[i], out));
        if (cat_is_table_or_foreign(rel) && out->oid != 0 && str_eq(name, str_from(out->name))) {
            *out_column = &rel->columns[i];
            break;
        }
    }
    return ST_OK;
}

Status not_null_store_name(Ddl *d, Str name, const CatRelation **io_rel)
{
    const CatColumn *c = NULL;
    NotNull found;
    TRY(find(d, *io_rel, name, &c, &found));
    if (c == NULL || found.row != NULL) {
        return ST_OK;
    }
    TRY(add_row(d, (*io_rel)->oid, c->attnum, name, found.is_local));
    return ddl_again(d, (*io_rel)->oid, io_rel);
}

Status not_null_keep_names(Ddl *d, const CatRelation *from, Oid table)
{
    const CatRelation *to = NULL;
    if (!is_version_18(d) || !cat_is_table_or_foreign(from)) {
        return ST_OK;
    }
    TRY(ddl_again(d, table, &to));
    for (const CatColumn *c = from->columns; c < from->columns + from->n_columns; c++) {
        const CatColumn *own = c->not_null ? ddl_column(to, str_from(c->name)) : NULL;
        NotNull now;
        if (own == NULL || cat_not_null_row(to, own->attnum, 'n') != NULL) {
            continue;
        }
        TRY(catalog_not_null(d->cx, d->v, from, c, &now));
        if (ddl_constraint_named(to, str_from(now.name)) == NULL) {
            TRY(add_row(d, table, own->attnum, str_from(now.name), now.is_local || from->oid != table));
        }
    }
    return ST_OK;
}

Status not_null_release_name(Ddl *d, Oid table, Str name)
{
    const CatRelation *rel = NULL;
    if (name.p == NULL || is_version_18(d)) {
        return ST_OK;
    }
    TRY(ddl_again(d, table, &rel));
    const CatConstraint *row = ddl_constraint_named(rel, name);
    return row != NULL && row->type == 'n' ? drop_row(d, row) : ST_OK;
}

Status not_null_rename(Ddl *d, const CatRelation *rel, const AstRenameStmt *q, bool *out_done)
{
    const CatColumn *c = NULL;
    NotNull found;
    DdlTables tables;
    TRY(find(d, rel, q->old_name, &c, &found));
    *out_done = c != NULL;
    if (c == NULL) {
        return ST_OK;
    }
    if (found.inherited > 0 || (!q->relation->inherit && rel->n_children > 0)) {
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                        "constraint \"%s\" can be renamed only in all tables that share it", found.name);
    }
    TRY(not_null_store_name(d, q->old_name, &rel));
    TRY(ddl_subtree(d, rel, LOCK_ACCESS_EXCLUSIVE, &tables));
    for (uint32_t i = 0; i < tables.n; i++) {
        const CatConstraint *row = ddl_constraint_named(tables.v[i], q->old_name);
        TRY(ddl_own_table_or_foreign(d, tables.v[i]));
        if (row != NULL && row->type == 'n') {
            TRY(catalog_rename_constraint(d->cx, d->v, tables.v[i]->oid, row->oid, q->new_name));
        }
    }
    return ST_OK;
}

/* ---- adding ---- */

/* SQL that tests the column. A record whose fields are all null IS NULL, but no null. */
static Status null_test(Ddl *d, const CatColumn *c, bool is_null, const char **out)
{
    StrBuf name;
    strbuf_init(&name, d->cx->budget);
    catalog_quote(str_from(c->name), &name);
    if (name.failed) {
        *out = NULL;
    } else if (type_is_composite(&c->value_type)) {
        *out = ddl_text(d, "0 %s pg_catalog.num_nulls(%s)", is_null ? "<" : "=", name.p);
    } else {
        *out = ddl_text(d, "%s IS %s", name.p, is_null ? "NULL" : "NOT NULL");
    }
    strbuf_done(&name);
    return *out != NULL ? ST_OK : ctx_nomem(d->cx, CAT_NAME_MAX);
}

static Status refuse_nulls(Ddl *d, const CatRelation *rel, const CatColumn *c)
{
    const char *test = NULL;
    bool any = false;
    Str schema;
    TRY(null_test(d, c, true, &test));
    TRY(ddl_any_row_where(d, 0, rel, test, &any));
    if (!any) {
        return ST_OK;
    }
    TRY(ddl_schema_text(d, rel->schema, &schema));
    const Status st = ddl_fail(d, -1, ST_NOT_NULL_VIOLATION, "column \"%s\" of relation \"%s\" contains null values",
                               c->name, rel->name);
    err_object(d->cx->err, schema.p, rel->name, c->name, NULL);
    return st;
}

Status not_null_set(Ddl *d, const CatRelation *rel, const CatColumn *c, bool rows)
{
    const CatConstraint *check = cat_not_null_row(rel, c->attnum, 'c');
    if (c->not_null) {
        return ST_OK;
    }
    if (rows) {
        TRY(refuse_nulls(d, rel, c));
    }
    if (check != NULL && !check->no_inherit) {
        TRY(catalog_promote_not_null(d->cx, d->v, rel->oid, check->oid));
    }
    return catalog_set_not_null(d->cx, d->v, rel->oid, c->attnum, true);
}

bool not_null_is_met(const CatRelation *parent, const CatConstraint *check, const CatRelation *child)
{
    return cat_is_not_null_check(check) &&
           ddl_column(child, str_from(parent->columns[check->keys[0] - 1].name))->not_null;
}

/* A column that has its constraint already gets an ordinary check. */
static Status add_checked(Ddl *d, const CatRelation *rel, const CatColumn *c, const AstConstraint *clause, bool rows)
{
    const bool is_first = !c->not_null && cat_not_null_row(rel, c->attnum, 'c') == NULL;
    AstConstraint check = *clause;
    const char *test = NULL;
    check.kind = AST_CONSTRAINT_CHECK;
    check.fk_match = is_first && stores_names(d) ? MATCH_NOT_NULL : '\0';
    if (check.name.p == NULL && is_version_18(d)) {
        TRY(ddl_choose_name(d, rel->schema, rel->name, c->name, "not_null", DDL_NAME_CONSTRAINT, &check.name));
    }
    if (rows && !check.skip_validation) {
        TRY(refuse_nulls(d, rel, c));
    }
    TRY(null_test(d, c, false, &test));
    ASSERT(test != NULL);
    TRY(parse_expr(&parse_stored, d->cx, test, strlen(test), &check.expr));
    return ddl_add_constraint(d, rel->oid, &check, (Str){0}, rows);
}

/* The clause repeats a constraint that has its row. */
static Status merge(Ddl *d, const CatRelation *rel, const CatColumn *c, const AstConstraint *clause, const NotNull *own)
{
    const bool is_renamed = own->is_local && clause->name.p != NULL && !str_eq(clause->name, str_from(own->name));
    if (is_renamed || clause->no_inherit != own->no_inherit || (!own->is_validated && !clause->skip_validation)) {
        return ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                        "column \"%s\" of relation \"%s\" already has the different NOT NULL constraint \"%s\"",
                        c->name, rel->name, own->name);
    }
    return own->row == NULL ? ST_OK : ddl_set_check_origin(d, rel->oid, own->oid, own->row->inherited, true);
}

Status not_null_add(Ddl *d, const CatRelation *rel, const AstConstraint *clause, Str column, bool rows)
{
    const Str column_name = column.len > 0 ? column : clause->keys.items[0];
    const CatColumn *c = ddl_column(rel, column_name);
    const bool is_checked = clause->no_inherit || (clause->skip_validation && rows);
    Str name = clause->name;
    NotNull own;
    if (c == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist", column_name.p,
                        rel->name);
    }
    TRY(catalog_not_null(d->cx, d->v, rel, c, &own));
    if (is_version_18(d) && (own.row != NULL || (is_checked && own.oid != 0))) {
        return merge(d, rel, c, clause, &own);
    }
    if (is_checked) {
        return add_checked(d, rel, c, clause, rows);
    }
    TRY(ddl_set_not_null(d, rel, c, rows));
    if (name.p == NULL && is_version_18(d) && own.inherited > 0) { /* only a row can say that it is also local */
        TRY(ddl_choose_name(d, rel->schema, rel->name, c->name, "not_null", DDL_NAME_CONSTRAINT, &name));
    }
    if (name.p == NULL || own.row != NULL || !stores_names(d) ||
        (!is_version_18(d) && ddl_constraint_named(rel, name) != NULL)) {
        return ST_OK;
    }
    return add_row(d, rel->oid, c->attnum, name, true);
}

/* ---- INHERIT and NO INHERIT ---- */

static Status begin_inheriting(Ddl *d, const CatRelation *rel, const CatColumn *c, const CatConstraint *check)
{
    DdlTables children;
    TRY(catalog_set_constraint(d->cx, d->v, rel->oid, check->oid, pg_constraint_connoinherit, cat_bool(false)));
    TRY(ddl_again(d, rel->oid, &rel));
    if (check->validated) {
        return ddl_set_not_null(d, rel, &rel->columns[c->attnum - 1], true);
    }
    TRY(ddl_children(d, rel, LOCK_ACCESS_EXCLUSIVE, &children));
    for (uint32_t i = 0; i < children.n; i++) {
        if (!not_null_is_met(rel, check, children.v[i])) {
            TRY(ddl_inherit_check(d, children.v[i]->oid, check, true));
        }
    }
    return ST_OK;
}

/* The children keep the constraint as their own. */
static Status release_children(Ddl *d, const CatRelation *rel, const CatColumn *c)
{
    DdlTables children;
    TRY(ddl_children(d, rel, LOCK_ACCESS_EXCLUSIVE, &children));
    for (uint32_t i = 0; i < children.n; i++) {
        const CatRelation *child = children.v[i];
        NotNull own;
        TRY(catalog_not_null(d->cx, d->v, child, ddl_column(child, str_from(c->name)), &own));
        if (own.row != NULL) {
            TRY(ddl_set_check_origin(d, child->oid, own.oid, own.row->inherited > 0 ? own.row->inherited - 1 : 0,
                                     true));
        } else if (own.oid != 0 && ddl_constraint_named(child, str_from(own.name)) == NULL) {
            TRY(add_row(d, child->oid, ddl_column(child, str_from(c->name))->attnum, str_from(own.name), true));
        }
    }
    return ST_OK;
}

static bool needs_attnotnull(const CatRelation *rel, const CatColumn *c)
{
    bool needs = c->identity != '\0';
    for (const CatIndex *x = rel->indexes; x < rel->indexes + rel->n_indexes; x++) {
        for (unsigned k = 0; k < x->n_keys; k++) {
            needs |= (x->primary || x->replica_identity) && x->columns[k].attnum == c->attnum;
        }
    }
    return needs;
}

/* Only the checked form can say NO INHERIT. */
static Status end_inheriting(Ddl *d, const CatRelation *rel, const CatColumn *c, const NotNull *own)
{
    const AstConstraint clause = {.node = {AST_CONSTRAINT, -1}, .name = str_from(own->name), .no_inherit = true};
    Str comment;
    TRY(release_children(d, rel, c));
    if (!c->not_null) {
        return catalog_set_constraint(d->cx, d->v, rel->oid, own->oid, pg_constraint_connoinherit, cat_bool(true));
    }
    if (needs_attnotnull(rel, c)) {
        return ddl_unsupported(d, -1, "NO INHERIT for the NOT NULL constraint of a key or identity column");
    }
    TRY(ddl_comment_of(d, (CatAddress){CLASS_CONSTRAINT, own->oid, 0}, &comment));
    TRY(not_null_drop(d, rel, c));
    TRY(ddl_again(d, rel->oid, &rel));
    TRY(add_checked(d, rel, &rel->columns[c->attnum - 1], &clause, false));
    TRY(ddl_again(d, rel->oid, &rel));
    const CatAddress check = {CLASS_CONSTRAINT, ddl_constraint_named(rel, clause.name)->oid, 0};
    return comment.len > 0 ? ddl_set_comment(d, check, comment) : ST_OK;
}

Status not_null_set_inherit(Ddl *d, const CatRelation *rel, Str name, bool inherits, bool *out_found)
{
    const CatConstraint *row = ddl_constraint_named(rel, name);
    const CatColumn *c = NULL;
    NotNull own;
    if (row != NULL && cat_is_not_null_check(row)) {
        c = &rel->columns[row->keys[0] - 1];
        TRY(catalog_not_null(d->cx, d->v, rel, c, &own));
    } else {
        TRY(find(d, rel, name, &c, &own));
    }
    *out_found = c != NULL;
    if (c == NULL || own.no_inherit != inherits) {
        return ST_OK;
    }
    TRY(feature_require(d->v->catalog, FEATURE_DDL_OF_18, "ALTER CONSTRAINT ... INHERIT", d->cx->err));
    if (inherits) {
        ASSERT(own.row != NULL);
        return begin_inheriting(d, rel, c, own.row);
    }
    if (rel->partitioning != NULL) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                        "not-null constraint \"%s\" on partitioned table \"%s\" cannot be NO INHERIT", own.name,
                        rel->name);
    }
    return own.inherited > 0
               ? ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                          "cannot alter inherited constraint \"%s\" on relation \"%s\"", own.name, rel->name)
               : end_inheriting(d, rel, c, &own);
}

/* ---- dropping and validating ---- */

Status not_null_drop(Ddl *d, const CatRelation *rel, const CatColumn *c)
{
    const CatConstraint *row = cat_not_null_row(rel, c->attnum, 'n');
    if (row != NULL) {
        TRY(drop_row(d, row));
    }
    return catalog_set_not_null(d->cx, d->v, rel->oid, c->attnum, false);
}

Status not_null_stays(Ddl *d, Oid child, Str column, bool *out_stays)
{
    const CatRelation *rel = NULL;
    NotNull own;
    *out_stays = false;
    if (is_version_18(d)) {
        TRY(ddl_again(d, child, &rel));
        TRY(catalog_not_null(d->cx, d->v, rel, ddl_column(rel, column), &own));
        *out_stays = own.inherited > 0 || (own.row != NULL && own.row->is_local && !rel->is_partition);
    }
    return ST_OK;
}

/*
 * Does DROP CONSTRAINT IF EXISTS pass over the constraint? Migrations for earlier versions often give a temporary check
 * the implied name. In release 0.4 only a NOT NULL that is stored as a check had a name at all.
 */
static bool is_spared(const Ddl *d, const NotNull *constraint)
{
    if (is_version_18(d)) {
        return false;
    }
    return constraint->row == NULL ||
           (constraint->row->type != 'c' && !setting_has_behavior(d->s->settings, BEHAVIOR_not_null_names));
}

static Status prepare_drop(Ddl *d, const CatRelation *rel, AstAlterTableCmd *io_cmd)
{
    const bool is_by_name = io_cmd->kind == AST_ALTER_DROP_CONSTRAINT;
    const CatColumn *c = ddl_column(rel, io_cmd->name);
    NotNull own = {0};
    if (is_by_name) {
        TRY(find(d, rel, io_cmd->name, &c, &own));
    } else if (c != NULL) {
        TRY(catalog_not_null(d->cx, d->v, rel, c, &own));
    }
    if (c == NULL || own.oid == 0 || (io_cmd->missing_ok && is_spared(d, &own))) {
        return ST_OK;
    }
    if (own.inherited > 0 && (is_by_name || is_version_18(d))) {
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                        "cannot drop inherited constraint \"%s\" of relation \"%s\"", own.name, rel->name);
    }
    const bool is_checked = own.row != NULL && own.row->type == 'c';
    io_cmd->kind = is_checked ? AST_ALTER_DROP_CONSTRAINT : AST_ALTER_DROP_NOT_NULL;
    io_cmd->name = str_from(is_checked ? own.row->name : c->name);
    return ST_OK;
}

/* Unlike SET NOT NULL, this takes no stronger lock on the children than the statement holds. */
static Status validate(Ddl *d, const DdlTables *tables, const CatRelation *rel, Str name, bool *out_done)
{
    const CatConstraint *check = ddl_constraint_named(rel, name);
    const CatColumn *c = NULL;
    NotNull found;
    if (check == NULL || !cat_is_not_null_check(check)) {
        TRY(find(d, rel, name, &c, &found));
        *out_done = c != NULL;
        return ST_OK;
    }
    c = &rel->columns[check->keys[0] - 1];
    if (check->no_inherit || (d->only && rel->n_children > 0)) {
        return refuse_nulls(d, rel, c); /* the rest is as for any check */
    }
    for (uint32_t i = 0; i < tables->n; i++) {
        TRY(ddl_again(d, tables->v[i]->oid, &rel));
        TRY(capture_alter(d->s, rel, 0));
        TRY(not_null_set(d, rel, ddl_column(rel, str_from(c->name)), true));
    }
    *out_done = true;
    return ST_OK;
}

Status not_null_alter(Ddl *d, const DdlTables *tables, const CatRelation *rel, AstAlterTableCmd *io_cmd, bool *out_done)
{
    *out_done = false;
    switch (io_cmd->kind) {
    case AST_ALTER_DROP_CONSTRAINT:
    case AST_ALTER_DROP_NOT_NULL: return prepare_drop(d, rel, io_cmd);
    case AST_ALTER_VALIDATE_CONSTRAINT: return validate(d, tables, rel, io_cmd->name, out_done);
    default: return ST_OK;
    }
}
